//! Follows each record: delivered, sent, written, committed, and delivered again.

mod early;

use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::Range;

use bytes::Bytes;
use highwater_batches::Record;
use highwater_core::Offset;

use crate::quoted;
use crate::traffic::describe::error_name;
use crate::traffic::{Batch, Partition, Request, Response};

/// The number of acknowledged batches to remember for each partition. A broker remembers five for each producer.
const RECENT_BATCHES: usize = 64;

/// What has happened to a record.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Event {
    /// The instance has received it from this partition and offset.
    Delivered(i32, Offset),
    /// The instance has sent it.
    Sent {
        /// A hash of its value.
        digest: u64,
        /// True if its batch has a sequence number.
        is_idempotent: bool,
        /// True with `acks=all`.
        is_replicated: bool,
    },
    /// The broker has acknowledged it.
    Written,
    /// The broker has rejected it with the error of this name.
    Rejected(String),
    /// The broker has acknowledged it without writing it, because another batch had its sequence number.
    Discarded,
    /// The transaction that wrote it is committed.
    TransactionCommitted,
    /// The transaction that wrote it is aborted.
    TransactionAborted,
    /// The instance has committed its offset.
    Committed,
}

fn digest(value: impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    value.hash(&mut hasher);
    hasher.finish()
}

/// A line of a record's story.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Note {
    /// The instance that it happened to.
    pub instance: usize,
    /// The record's ID.
    pub id: Bytes,
    /// What happened. It continues a sentence that begins with the ID.
    pub text: String,
    /// The topic in which it happened.
    pub topic: String,
    /// What happened, for programs.
    pub event: Event,
}

impl fmt::Display for Note {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", quoted(&self.id), self.text)
    }
}

/// A record that the application has tried to write.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Sent {
    /// The number of records that were sent before this one.
    pub rank: usize,
    /// The record's key.
    pub key: Option<Bytes>,
    /// The record's timestamp.
    pub timestamp: i64,
    /// The instance that sent it first.
    pub instance: usize,
    /// True if the broker has acknowledged the record, and its transaction if it has one.
    pub is_acknowledged: bool,
}

/// Returns a record's ID, given its topic.
pub(crate) type Identify = Box<dyn Fn(&str, &Record) -> Option<Bytes> + Send>;

#[derive(Debug)]
struct Delivered {
    id: Bytes,
    is_committed: bool,
}

/// What an open transaction has done.
#[derive(Default, Debug)]
struct Transaction {
    /// Topics and IDs.
    writes: Vec<(String, Bytes)>,
    commits: Vec<(Partition, Range<Offset>)>,
}

pub(crate) struct Story {
    identify: Identify,
    /// By group, because each group gets every record.
    delivered: BTreeMap<(String, Partition), BTreeMap<Offset, Delivered>>,
    transactions: BTreeMap<String, Transaction>,
    /// The base offset, the sequence number and a hash of the records of the last acknowledged batches.
    recent: BTreeMap<Partition, VecDeque<(Offset, i32, u64)>>,
    /// By topic and ID.
    pub(crate) sent: BTreeMap<String, BTreeMap<Bytes, Sent>>,
    pub(crate) notes: Vec<Note>,
    pub(crate) redeliveries: u64,
    pub(crate) early: early::EarlyCommits,
}

/// The instance that a message belongs to.
#[derive(Clone, Copy)]
pub(crate) struct Actor<'a> {
    pub(crate) index: usize,
    pub(crate) name: &'a str,
    pub(crate) group: &'a str,
}

impl Story {
    pub(crate) fn new(identify: Identify) -> Self {
        Self {
            identify,
            delivered: BTreeMap::new(),
            transactions: BTreeMap::new(),
            recent: BTreeMap::new(),
            sent: BTreeMap::new(),
            notes: Vec::new(),
            redeliveries: 0,
            early: early::EarlyCommits::default(),
        }
    }

    /// Returns the records that have an ID, each with its index in the batch.
    fn identified<'a>(&self, batch: &'a Batch) -> Vec<(i64, Bytes, &'a Record)> {
        // A copy, so that an ID does not keep its whole frame in memory.
        let id = |record| {
            (self.identify)(&batch.partition.0, record).map(|id| Bytes::copy_from_slice(&id))
        };
        (0..)
            .zip(&batch.records)
            .filter_map(|(index, record)| Some((index, id(record)?, record)))
            .collect()
    }

    fn note(&mut self, actor: Actor<'_>, id: &Bytes, topic: &str, event: Event, text: String) {
        self.notes.push(Note {
            instance: actor.index,
            id: id.clone(),
            text,
            topic: topic.to_owned(),
            event,
        });
    }

    pub(crate) fn on_request(&mut self, actor: Actor<'_>, request: &Request) {
        for batch in &request.writes {
            let (topic, partition) = &batch.partition;
            self.sent.entry(topic.clone()).or_default();
            for (_, id, record) in self.identified(batch) {
                self.note(
                    actor,
                    &id,
                    topic,
                    Event::Sent {
                        digest: digest(&record.value),
                        is_idempotent: batch.sequence.is_some(),
                        is_replicated: request.acks == Some(-1),
                    },
                    format!("sent by {} to {topic}-{partition}", actor.name),
                );
                let sent = self.sent.entry(topic.clone()).or_default();
                let (rank, key) = (
                    sent.len(),
                    record.key.as_deref().map(Bytes::copy_from_slice),
                );
                let first = Sent {
                    rank,
                    key,
                    timestamp: record.timestamp,
                    instance: actor.index,
                    is_acknowledged: false,
                };
                sent.entry(id).or_insert(first).is_acknowledged |= request.acks == Some(0);
            }
        }
    }

    /// Returns the offsets that this response has committed.
    pub(crate) fn on_response(
        &mut self,
        actor: Actor<'_>,
        request: &Request,
        response: &Response,
    ) -> Vec<(Partition, Range<Offset>)> {
        response
            .reads
            .iter()
            .for_each(|batch| self.deliver(actor, batch));
        for (partition, result) in &response.written {
            for batch in request
                .writes
                .iter()
                .filter(|batch| batch.partition == *partition)
            {
                self.write(actor, request, batch, *result);
            }
        }
        let commits = match (&request.transactional_id, request.api) {
            _ if !response.errors.is_empty() => Vec::new(),
            (None, _) => request.commits.clone(),
            (Some(id), "EndTxn" | "InitProducerId") => {
                self.end_transaction(actor, id, request.is_commit)
            }
            (Some(id), _) => {
                self.transactions
                    .entry(id.clone())
                    .or_default()
                    .commits
                    .extend(request.commits.iter().cloned());
                Vec::new()
            }
        };
        commits
            .iter()
            .for_each(|(partition, offsets)| self.commit(actor, partition, offsets));
        commits
    }

    fn deliver(&mut self, actor: Actor<'_>, batch: &Batch) {
        let (topic, partition) = &batch.partition;
        for (_, id, &Record { offset, .. }) in self.identified(batch) {
            let delivered = self
                .delivered
                .entry((actor.group.to_owned(), batch.partition.clone()))
                .or_default();
            let is_again = delivered
                .insert(
                    offset,
                    Delivered {
                        id: id.clone(),
                        is_committed: false,
                    },
                )
                .is_some();
            self.early.on_delivery(topic, &id);
            self.redeliveries += u64::from(is_again);
            let again = if is_again { " again" } else { "" };
            self.note(
                actor,
                &id,
                topic,
                Event::Delivered(*partition, offset),
                format!(
                    "delivered{again} to {} from {topic}-{partition} offset {offset}",
                    actor.name
                ),
            );
        }
    }

    fn write(
        &mut self,
        actor: Actor<'_>,
        request: &Request,
        batch: &Batch,
        result: Result<Offset, i16>,
    ) {
        let (topic, partition) = &batch.partition;
        let event = match result {
            Err(code) => Event::Rejected(error_name(code)),
            Ok(base) if request.forged_response.is_none() && self.is_discarded(batch, base) => {
                Event::Discarded
            }
            Ok(_) => Event::Written,
        };
        for (index, id, _) in self.identified(batch) {
            let text = match (result, &request.transactional_id) {
                (Err(code), _) => {
                    format!("rejected by {topic}-{partition} with {}", error_name(code))
                }
                (Ok(_), _) if request.forged_response.is_some() => {
                    format!("acknowledged to {} but not replicated", actor.name)
                }
                (Ok(base), _) if event == Event::Discarded => format!(
                    "discarded by {topic}-{partition} as a retry: the batch at offset {base} has the same sequence number"
                ),
                (Ok(base), None) => format!(
                    "written by {} to {topic}-{partition} offset {}",
                    actor.name,
                    base + index
                ),
                (Ok(base), Some(_)) => format!(
                    "written by {} to {topic}-{partition} offset {} in a transaction",
                    actor.name,
                    base + index
                ),
            };
            self.note(actor, &id, topic, event.clone(), text);
            match (result, &request.transactional_id) {
                (Err(_), _) => {}
                (Ok(_), None) => self.acknowledge(actor, topic, &id),
                (Ok(_), Some(transaction)) => self
                    .transactions
                    .entry(transaction.clone())
                    .or_default()
                    .writes
                    .push((topic.clone(), id)),
            }
        }
    }

    /// Remembers an acknowledged batch. Returns true if other records were acknowledged with its offset and its sequence number.
    fn is_discarded(&mut self, batch: &Batch, base: Offset) -> bool {
        let Some(sequence) = batch.sequence else {
            return false;
        };
        let content = digest(Vec::from_iter(
            batch
                .records
                .iter()
                .map(|record| (&record.key, &record.value)),
        ));
        let recent = self.recent.entry(batch.partition.clone()).or_default();
        if let Some((.., first)) = recent
            .iter()
            .find(|other| (other.0, other.1) == (base, sequence))
        {
            return *first != content;
        }
        recent.push_front((base, sequence, content));
        recent.truncate(RECENT_BATCHES);
        false
    }

    fn acknowledge(&mut self, actor: Actor<'_>, topic: &str, id: &Bytes) {
        if let Some(sent) = self.sent.get_mut(topic).and_then(|sent| sent.get_mut(id))
            && !sent.is_acknowledged
        {
            sent.is_acknowledged = true;
            self.early.on_first_acknowledgement(actor, topic, id);
        }
    }

    /// Ends a transaction, and returns the offsets that this has committed.
    pub(crate) fn end_transaction(
        &mut self,
        actor: Actor<'_>,
        id: &str,
        is_commit: bool,
    ) -> Vec<(Partition, Range<Offset>)> {
        let transaction = self.transactions.remove(id).unwrap_or_default();
        for (topic, id) in &transaction.writes {
            self.note(
                actor,
                id,
                topic,
                if is_commit {
                    Event::TransactionCommitted
                } else {
                    Event::TransactionAborted
                },
                format!(
                    "in {topic}: its transaction is {}",
                    if is_commit { "committed" } else { "aborted" }
                ),
            );
            if is_commit {
                self.acknowledge(actor, topic, id);
            }
        }
        if is_commit {
            transaction.commits
        } else {
            Vec::new()
        }
    }

    fn commit(&mut self, actor: Actor<'_>, partition: &Partition, offsets: &Range<Offset>) {
        let Some(delivered) = self
            .delivered
            .get_mut(&(actor.group.to_owned(), partition.clone()))
            .filter(|_| !offsets.is_empty())
        else {
            return;
        };
        // Backwards, because an offset commit covers the whole partition, and only its last records are new.
        let new = delivered
            .range_mut(offsets.clone())
            .rev()
            .take_while(|(_, record)| !record.is_committed);
        let ids = Vec::from_iter(new.map(|(_, record)| {
            record.is_committed = true;
            record.id.clone()
        }));
        for id in &ids {
            let text = format!(
                "committed by {}: {}-{} up to offset {}",
                actor.name, partition.0, partition.1, offsets.end
            );
            self.note(actor, id, &partition.0, Event::Committed, text);
            self.check_commit(actor, &partition.0, id);
        }
    }
}
