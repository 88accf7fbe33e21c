//! The journal: everything that a voter must not forget, as one sequence of records that is only ever appended to,
//! or replaced as a whole. What the records of any prefix say is a state that the voter was in.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::wire::generated::{
    RaftForkRecord, RaftPromiseRecord, RaftPurgeRecord, RaftTruncateRecord, RaftVoteRecord,
};
use highwater_core::wire::{Reader, Uuid, WireError, Writer};
use highwater_core::{BrokerId, metadata, mutant};
use openraft::EntryPayload;

use crate::codec::{self, Malformed, Snapshot};
use crate::history::{self, MAX_TERMS, Stamps};
use crate::membership::Roster;
use crate::promise::Promise;
use crate::types::{Entry, LogId, Vote};

const VOTE: i16 = 0;
const ENTRY: i16 = 1;
const TRUNCATE: i16 = 2;
const PURGE: i16 = 3;
const SNAPSHOT: i16 = 4;
const PROMISE: i16 = 5;
const HISTORY: i16 = 6;
const FORK: i16 = 7;

/// One record of the journal.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Record {
    /// The vote replaces earlier ones.
    Vote(Vote),
    /// The log's next entry, or its first.
    Entry(Entry),
    /// Entries from this index on are void: another leader's take their place.
    Truncate(u64),
    /// Entries up to this one are gone, for the snapshot holds what they did.
    Purge(LogId),
    /// Replaces an earlier snapshot.
    Snapshot(Snapshot),
    /// What the voter may promise from here on.
    Promise(Promise),
    /// An entry that is committed, and terms to add to the known ones.
    History(Option<LogId>, Stamps),
    /// This node has proved that the journal's history went back in time.
    Fork(BrokerId),
}

impl Record {
    fn put(&self, w: &mut Writer) -> Result<(), WireError> {
        match self {
            Self::Vote(vote) => {
                w.i16(VOTE);
                let (term, candidate, committed) = codec::vote_parts(vote);
                codec::put(
                    w,
                    &RaftVoteRecord {
                        term,
                        candidate,
                        committed,
                        ..RaftVoteRecord::default()
                    },
                )
            }
            Self::Entry(entry) => {
                w.i16(ENTRY);
                codec::put_entry(w, entry)
            }
            Self::Truncate(from) => {
                w.i16(TRUNCATE);
                codec::put(
                    w,
                    &RaftTruncateRecord {
                        from_index: *from as i64,
                        ..RaftTruncateRecord::default()
                    },
                )
            }
            Self::Purge(upto) => {
                w.i16(PURGE);
                let (term, index) = codec::log_id_parts(Some(upto));
                codec::put(
                    w,
                    &RaftPurgeRecord {
                        term,
                        index,
                        ..RaftPurgeRecord::default()
                    },
                )
            }
            Self::Promise(promise) => {
                w.i16(PROMISE);
                let record = match promise {
                    Promise::Beyond { term, last } => {
                        let (last_term, last_index) = codec::log_id_parts(last.as_ref());
                        RaftPromiseRecord {
                            known: true,
                            term: *term as i64,
                            last_term,
                            last_index,
                            ..RaftPromiseRecord::default()
                        }
                    }
                    Promise::Nothing | Promise::Any => RaftPromiseRecord::default(),
                };
                codec::put(w, &record)
            }
            Self::Snapshot(snapshot) => {
                w.i16(SNAPSHOT);
                codec::put_snapshot(w, snapshot)
            }
            Self::History(committed, stamps) => {
                w.i16(HISTORY);
                codec::put(w, &history::to_wire(*committed, stamps))
            }
            Self::Fork(witness) => {
                w.i16(FORK);
                codec::put(
                    w,
                    &RaftForkRecord {
                        witness: witness.0,
                        ..RaftForkRecord::default()
                    },
                )
            }
        }
    }

    fn take(r: &mut Reader) -> Result<Self, Malformed> {
        Ok(match r.i16()? {
            VOTE => {
                let record: RaftVoteRecord = codec::take(r)?;
                Self::Vote(codec::vote(
                    record.term,
                    record.candidate,
                    record.committed,
                )?)
            }
            ENTRY => Self::Entry(codec::take_entry(r)?),
            TRUNCATE => {
                let record: RaftTruncateRecord = codec::take(r)?;
                Self::Truncate(codec::count(record.from_index)?)
            }
            PURGE => {
                let record: RaftPurgeRecord = codec::take(r)?;
                Self::Purge(codec::log_id(record.term, record.index)?)
            }
            SNAPSHOT => Self::Snapshot(codec::take_snapshot(r)?),
            HISTORY => {
                let (committed, stamps) = history::from_wire(&codec::take(r)?)?;
                Self::History(committed, stamps)
            }
            FORK => Self::Fork(BrokerId(codec::take::<RaftForkRecord>(r)?.witness)),
            PROMISE => {
                let record: RaftPromiseRecord = codec::take(r)?;
                Self::Promise(if record.known {
                    Promise::Beyond {
                        term: codec::count(record.term)?,
                        last: codec::opt_log_id(record.last_term, record.last_index)?,
                    }
                } else {
                    Promise::Nothing
                })
            }
            kind => return Err(WireError::UnknownKind(kind).into()),
        })
    }
}

/// Records as bytes.
pub(crate) fn encode(records: &[Record]) -> Result<Bytes, WireError> {
    let mut w = Writer::new();
    for record in records {
        record.put(&mut w)?;
    }
    Ok(w.into_parts().0)
}

/// What a journal holds. The same while it is written and when it is read back.
#[derive(Clone, PartialEq, Debug, Default)]
pub struct Saved {
    pub(crate) vote: Option<Vote>,
    /// Entries by index, without gaps.
    pub(crate) log: BTreeMap<u64, Entry>,
    /// The last entry that is gone.
    pub(crate) purged: Option<LogId>,
    pub(crate) snapshot: Option<Snapshot>,
    pub(crate) promise: Promise,
    /// There was another journal before this one.
    pub(crate) is_second: bool,
    /// The latest entry that is recorded as committed. There is one from feature level 4 on.
    pub(crate) committed: Option<LogId>,
    pub(crate) stamps: Stamps,
    /// The node that has proved that this history went back in time.
    pub(crate) fork_witness: Option<BrokerId>,
}

impl Saved {
    /// Whether there is nothing: the voter is new, or its disk is, or its journal was damaged.
    pub fn is_empty(&self) -> bool {
        let is_second = self.is_second;
        *self
            == Self {
                is_second,
                ..Self::default()
            }
    }

    /// The same, from a journal that took the place of a damaged one: whatever else is gone, the cluster is not new. To be said
    /// at each start, for no record does.
    pub fn second(self) -> Self {
        Self {
            is_second: true,
            ..self
        }
    }

    /// Whether a command was ever stored: the first of them makes the cluster.
    pub fn has_commands(&self) -> bool {
        let is_command = |entry: &Entry| matches!(entry.payload, EntryPayload::Normal(_));
        self.snapshot.is_some() || self.log.values().any(is_command)
    }

    /// Returns the cluster id, if the journal proves that it was committed.
    ///
    /// A snapshot is committed. A log proves it if the id is followed by a topic, which only a serving cluster creates, or by
    /// a later controller's command, because a controller first commits all earlier entries.
    pub fn cluster_id(&self) -> Option<Uuid> {
        if let Some(id) = self
            .snapshot
            .as_ref()
            .and_then(|snapshot| snapshot.image.cluster_id)
        {
            return Some(id);
        }
        let commands = self.log.values().filter_map(|entry| match &entry.payload {
            EntryPayload::Normal(proposal) => Some(&proposal.0),
            _ => None,
        });
        let (mut founded, mut is_proven) = (None, false);
        for (term, record) in
            commands.flat_map(|command| command.records.iter().map(|record| (command.term, record)))
        {
            match (record, founded) {
                (metadata::Record::Cluster(cluster), None) => {
                    founded = Some((cluster.cluster_id, term))
                }
                // One of the two commands was stale, and only applying the log tells which.
                (metadata::Record::Cluster(_), Some(_)) => return None,
                (_, Some((_, since))) => {
                    is_proven |= term > since || matches!(record, metadata::Record::Topic(_))
                }
                (_, None) => {}
            }
        }
        founded.filter(|_| is_proven).map(|(id, _)| id)
    }

    /// Whether the cluster is founded, as far as this voter goes.
    pub(crate) fn is_founded(&self) -> bool {
        self.vote.is_some() || self.last().is_some()
    }

    /// Replays the bytes of a store: one or more records.
    ///
    /// # Errors
    /// If they are malformed, or do not continue what was replayed before.
    pub fn replay(&mut self, bytes: Bytes) -> Result<(), Malformed> {
        let mut r = codec::reader(bytes);
        while !r.is_empty() {
            let record = Record::take(&mut r)?;
            if let Record::Entry(entry) = &record
                && self.last().map_or(0, |last| last.index + 1) != entry.log_id.index
            {
                return Err(Malformed::Nonsense("the metadata log has a gap"));
            }
            self.apply(record);
        }
        Ok(())
    }

    /// Whether two journals end with the same entry, and have the same wherever both have one: so it is among voters at rest.
    pub fn agrees_with(&self, other: &Self) -> bool {
        let same = |(index, entry)| other.log.get(index).is_none_or(|theirs| theirs == entry);
        self.last() == other.last() && self.log.iter().all(same)
    }

    /// The last entry that there is or was.
    pub(crate) fn last(&self) -> Option<LogId> {
        let last = self.log.last_key_value().map(|(_, entry)| entry.log_id);
        last.or(self.purged)
    }

    /// Returns the latest membership, committed or not.
    pub(crate) fn roster(&self) -> Roster {
        let in_log = self
            .log
            .values()
            .rev()
            .find_map(|entry| match &entry.payload {
                EntryPayload::Membership(membership) => Some(membership),
                _ => None,
            });
        let snapshot = self.snapshot.as_ref();
        let membership = in_log.or_else(|| Some(snapshot?.meta.last_membership.membership()));
        membership.map(Roster::new).unwrap_or_default()
    }

    pub(crate) fn apply(&mut self, record: Record) {
        match record {
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Promise(promise) => self.promise = promise,
            Record::History(committed, stamps) => {
                self.committed = self.committed.max(committed);
                self.stamps.extend(stamps);
                while self.stamps.len() > MAX_TERMS {
                    self.stamps.pop_first();
                }
            }
            Record::Fork(witness) => self.fork_witness = Some(witness),
            Record::Entry(entry) => {
                self.log.insert(entry.log_id.index, entry);
            }
            Record::Truncate(from) => {
                self.log.split_off(&from);
            }
            Record::Purge(upto) => self.purge(upto),
            Record::Snapshot(snapshot) => {
                // The log goes on from a snapshot that it contains; any other replaces the log (section 7 of the
                // Raft paper).
                if let Some(last) = snapshot.meta.last_log_id
                    && self.id_at(last.index) != Some(last)
                {
                    mutant!(SnapshotKeepsLog => {
                        self.purge(last);
                        self.snapshot = Some(snapshot);
                        return;
                    });
                    self.log.clear();
                    self.purge(last);
                }
                self.snapshot = Some(snapshot);
            }
        }
    }

    fn purge(&mut self, upto: LogId) {
        self.log = self.log.split_off(&(upto.index + 1));
        self.purged = self.purged.max(Some(upto));
    }

    fn id_at(&self, index: u64) -> Option<LogId> {
        let purged = self.purged.filter(|purged| purged.index == index);
        purged.or_else(|| self.log.get(&index).map(|entry| entry.log_id))
    }

    /// A new journal that says the same.
    pub(crate) fn rewritten(&self) -> Vec<Record> {
        let purge = self.purged.iter().copied().map(Record::Purge);
        let log = self.log.values().cloned().map(Record::Entry);
        let snapshot = self.snapshot.iter().cloned().map(Record::Snapshot);
        let vote = self.vote.iter().copied().map(Record::Vote);
        // The snapshot comes after what it keeps of the log, or it would replace that.
        let promise = Some(self.promise).filter(|promise| *promise != Promise::Any);
        let promise = promise.into_iter().map(Record::Promise);
        let log = purge.chain(log).chain(snapshot);
        let history = (self.committed).map(|id| Record::History(Some(id), self.stamps.clone()));
        let fork = self.fork_witness.map(Record::Fork);
        log.chain(vote)
            .chain(promise)
            .chain(history)
            .chain(fork)
            .collect()
    }
}

#[cfg(test)]
pub(crate) mod tests;
