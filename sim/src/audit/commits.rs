//! Whatever a response, a high watermark or a completed transaction relies on must be durable on enough replicas at that moment.
//!
//! The check takes the word of each replica's storage, which [`logs`](super::logs) verifies. It applies to `flush=sync`.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::api::{Body, Reply, Response};
use highwater_core::coordinator::TRANSACTIONS_TOPIC;
use highwater_core::records::read::{Records, StoredRecord};
use highwater_core::replica::Partition;
use highwater_core::wire::generated::TransactionLogValue;
use highwater_core::wire::{Message, Reader, Str, Uuid};
use highwater_core::{
    Append, BrokerId, Cut, Effect, Epoch, Event, FlushPolicy, LogEvent, Node, Offset, ReqId,
};

use super::{Checked, require};
use crate::exclusions::Exclusion;

/// Kafka's numbers for the states of a transaction.
const PREPARED: [i8; 2] = [2, 3];
const COMPLETED: [i8; 2] = [4, 5];

/// An offset of which each replica has stored its own, such as the log end.
#[derive(Debug, Default)]
struct Stored {
    by_broker: BTreeMap<BrokerId, Offset>,
    /// At index `n`: the greatest offset that `n + 1` replicas have had at one time.
    by_count: Vec<Offset>,
}

impl Stored {
    /// A replica that comes back with less has suffered an injected fault, which its leader cannot know yet.
    fn raise(&mut self, broker: BrokerId, offset: Offset) {
        let own = self.by_broker.entry(broker).or_default();
        *own = offset.max(*own);
        let mut offsets = Vec::from_iter(self.by_broker.values().copied());
        offsets.sort_unstable_by(|a, b| b.cmp(a));
        self.by_count.resize(offsets.len(), 0);
        for (greatest, offset) in self.by_count.iter_mut().zip(offsets) {
            *greatest = offset.max(*greatest);
        }
    }

    fn is_reached(&self, offset: Offset, replicas: usize) -> bool {
        offset <= self.by_count.get(replicas - 1).copied().unwrap_or(0)
    }
}

#[derive(Debug, Default)]
struct Replicas {
    ends: Stored,
    starts: Stored,
    high_watermark: Offset,
    /// The start that DeleteRecords has confirmed with a sufficient ISR, and the leader epoch in which it did so.
    deleted: (Offset, Epoch),
    /// The least `min.insync.replicas` that the partition has had. A response may rely on a write that was committed under any of them.
    least_copies: Option<usize>,
}

impl Replicas {
    fn note_minimum(&mut self, copies: usize) {
        self.least_copies = Some(self.required(copies.max(1)));
    }

    fn required(&self, copies: usize) -> usize {
        self.least_copies.map_or(copies, |least| least.min(copies))
    }
}

/// The records of a partition below `end`, which need `copies` replicas.
#[derive(Clone, Debug)]
struct Write {
    partition: (Uuid, i32),
    name: String,
    end: Offset,
    copies: usize,
}

impl Write {
    fn new(partition: &Partition, end: Offset) -> Option<Self> {
        let is_exempt =
            Exclusion::AckWithoutFsync.applies_if(partition.settings.flush != FlushPolicy::Sync);
        (!is_exempt).then(|| Self {
            partition: (partition.topic_id, partition.number),
            name: partition.folder(),
            end,
            copies: partition.settings.min_insync_replicas.max(1),
        })
    }
}

#[derive(Debug, Default)]
pub(super) struct Commits {
    partitions: BTreeMap<(Uuid, i32), Replicas>,
    /// The request of the present step.
    current: Option<ReqId>,
    /// What each unanswered request has made a broker append.
    requests: BTreeMap<(BrokerId, ReqId), Vec<Write>>,
    /// The Produce requests that do not wait for replicas.
    weak: BTreeSet<(BrokerId, ReqId)>,
    /// By producer id, from its prepare record on: the first marker in each of the transaction's partitions, once there is one.
    markers: BTreeMap<i64, BTreeMap<(Str, i32), Option<Write>>>,
}

impl Commits {
    fn of(&mut self, partition: &Partition) -> &mut Replicas {
        let key = (partition.topic_id, partition.number);
        self.partitions.entry(key).or_default()
    }

    pub(super) fn on_event(&mut self, me: BrokerId, node: &Node, event: &Event) {
        self.current = None;
        if let Event::Request(id, request) = event {
            self.current = Some(*id);
            // An earlier process may have had this id.
            self.requests.remove(&(me, *id));
            let waits_for_isr = |acks| acks == -1 || acks == 1 && node.serves_acks_one_as_all();
            match &request.body {
                Body::Produce(produce) if !waits_for_isr(produce.acks) => {
                    self.weak.insert((me, *id))
                }
                _ => self.weak.remove(&(me, *id)),
            };
        }
        let (Event::Log(log, _) | Event::TrimEnded(log, _)) = event else {
            return;
        };
        let Some(partition) = node.partition(*log) else {
            return;
        };
        match event {
            Event::Log(_, LogEvent::Opened(log)) => {
                self.of(partition).ends.raise(me, log.segments.end());
                self.of(partition).starts.raise(me, log.start);
            }
            Event::Log(_, LogEvent::Flushed { upto, generation })
                if *generation == partition.generation() =>
            {
                self.of(partition).ends.raise(me, *upto);
            }
            Event::TrimEnded(_, Some(start)) => self.of(partition).starts.raise(me, *start),
            _ => {}
        }
    }

    pub(super) fn on_effect(&mut self, me: BrokerId, node: &Node, effect: &Effect) -> Checked {
        match effect {
            Effect::Append(append) => match node.partition(append.log) {
                Some(partition) if partition.leading().is_some() => {
                    self.on_append(me, node, partition, append)
                }
                _ => Ok(()),
            },
            Effect::Truncate {
                log,
                to: Cut::To(to),
                ..
            } => {
                if let Some(partition) = node.partition(*log) {
                    let end = self.of(partition).ends.by_broker.entry(me).or_default();
                    *end = (*to).min(*end);
                }
                Ok(())
            }
            Effect::Reply(id, reply) => {
                let writes = self.requests.remove(&(me, *id)).unwrap_or_default();
                match reply {
                    Reply::Body(response) if !self.weak.remove(&(me, *id)) => {
                        self.on_response(node, response, &writes)
                    }
                    _ => Ok(()),
                }
            }
            _ => Ok(()),
        }
    }

    fn on_append(
        &mut self,
        me: BrokerId,
        node: &Node,
        partition: &Partition,
        append: &Append,
    ) -> Checked {
        let Some(write) = Write::new(partition, append.end()) else {
            return Ok(());
        };
        let header = append.batch.header();
        if let Some(id) = self.current {
            self.requests
                .entry((me, id))
                .or_default()
                .push(write.clone());
        }
        if header.is_control() {
            let markers = self.markers.get_mut(&header.producer_id);
            let key = (partition.topic.clone(), partition.number);
            if let Some(first) = markers.and_then(|markers| markers.get_mut(&key)) {
                first.take_if(|first| first.end > write.end);
                first.get_or_insert(write);
            }
        } else if partition.topic == TRANSACTIONS_TOPIC {
            for state in Records::of(&append.batch).flatten().filter_map(decode) {
                self.on_transaction_state(node, state)?;
            }
        }
        Ok(())
    }

    fn on_transaction_state(&mut self, node: &Node, state: TransactionLogValue) -> Checked {
        let markers = self.markers.remove(&state.producer_id).unwrap_or_default();
        if PREPARED.contains(&state.transaction_status) {
            let topics = state.transaction_partitions.into_iter().flatten();
            let partitions = topics.flat_map(|topic| {
                let numbers = topic.partition_ids.into_iter();
                numbers.map(move |number| ((topic.topic.clone(), number), None))
            });
            self.markers.insert(state.producer_id, partitions.collect());
        } else if COMPLETED.contains(&state.transaction_status) {
            for marker in markers.values().flatten() {
                self.check(node, marker, "the coordinator completes a transaction")?;
            }
        }
        Ok(())
    }

    fn on_response(&mut self, node: &Node, response: &Response, writes: &[Write]) -> Checked {
        let find = |name: &Str, id: Uuid, number: i32| {
            let id = node.image().topics.get(name).map_or(id, |topic| topic.id);
            (node.partitions()).find(|one| (one.topic_id, one.number) == (id, number))
        };
        match response {
            // A duplicate appends nothing, so the response says what it relies on.
            Response::Produce(response) => {
                for topic in &response.responses {
                    for row in topic
                        .partition_responses
                        .iter()
                        .filter(|row| row.error_code == 0)
                    {
                        let partition = find(&topic.name, topic.topic_id, row.index);
                        if let Some(write) =
                            partition.and_then(|it| Write::new(it, row.base_offset + 1))
                        {
                            self.check(node, &write, "Produce succeeds")?;
                        }
                    }
                }
                Ok(())
            }
            Response::DeleteRecords(response) => {
                for topic in &response.topics {
                    for row in topic.partitions.iter().filter(|row| row.error_code == 0) {
                        if let Some(partition) = find(&topic.name, Uuid::ZERO, row.partition_index)
                        {
                            self.check_start(node, partition, row.low_watermark)?;
                        }
                    }
                }
                Ok(())
            }
            _ => match successful_api(response) {
                Some(api) => (writes.iter())
                    .try_for_each(|it| self.check(node, it, &format!("{api} succeeds"))),
                None => Ok(()),
            },
        }
    }

    fn check(&mut self, node: &Node, write: &Write, what: &str) -> Checked {
        // The minimum may have been lowered in this very turn.
        let is_written = |one: &&Partition| (one.topic_id, one.number) == write.partition;
        if let Some(partition) = node.partitions().find(is_written) {
            self.of(partition)
                .note_minimum(partition.settings.min_insync_replicas);
        }
        let replicas = &self.partitions[&write.partition];
        let (ends, copies) = (&replicas.ends, replicas.required(write.copies));
        let is_durable = ends.is_reached(write.end, copies);
        require(is_durable, "acked-durable", || {
            let Write { name, end, .. } = write;
            format!(
                "{what} before {copies} replicas have fsynced {name} up to {end}: {:?}",
                ends.by_broker
            )
        })
    }

    fn check_start(&mut self, node: &Node, partition: &Partition, start: Offset) -> Checked {
        let key = (partition.topic_id, partition.number);
        // The start of a tiered partition is in the metadata.
        let remote_start = node.image().remote_log(key.0, key.1).map(|log| log.start());
        let in_sync = partition
            .leading()
            .map_or(1, |(leader, _)| leader.in_sync.members.len());
        let copies = partition.settings.min_insync_replicas.min(in_sync).max(1);
        let replicas = self.of(partition);
        if let Some((leader, _)) = partition
            .leading()
            .filter(|_| !partition.is_under_min_isr())
        {
            replicas.deleted = replicas.deleted.max((start, leader.epoch));
        }
        let starts = &replicas.starts;
        let is_stored = remote_start >= Some(start) || starts.is_reached(start, copies);
        require(is_stored, "acked-durable", || {
            format!(
                "DeleteRecords succeeds before {copies} replicas have stored that {} starts at {start}: {:?}",
                partition.folder(),
                starts.by_broker
            )
        })
    }

    /// Every member of the ISR has stored each confirmed start, and a high watermark rises only over what all of them have fsynced.
    pub(super) fn on_turn(&mut self, node: &Node) -> Checked {
        for partition in node.partitions() {
            let (Some((leader, _)), FlushPolicy::Sync) =
                (partition.leading(), partition.settings.flush)
            else {
                continue;
            };
            let (replicas, hw) = (self.of(partition), partition.hw());
            replicas.note_minimum(partition.settings.min_insync_replicas);
            let ((start, epoch), starts) = (replicas.deleted, &replicas.starts.by_broker);
            // A leader whose checkpoint was destroyed admits followers with its own, earlier start.
            if start > 0 && leader.epoch >= epoch && partition.start() >= start {
                let lacks_it = |member: &&BrokerId| starts.get(member) < Some(&start);
                let member = leader.in_sync.members.iter().find(lacks_it);
                require(member.is_none(), "acked-durable", || {
                    format!(
                        "{member:?} is in the ISR of {} without its start {start}: {starts:?}",
                        partition.folder()
                    )
                })?;
            }
            if hw <= replicas.high_watermark {
                continue;
            }
            replicas.high_watermark = hw;
            let (ends, members) = (&replicas.ends.by_broker, &leader.in_sync.members);
            let has_it = |member| ends.get(member).is_some_and(|end| *end >= hw);
            require(members.iter().all(has_it), "acked-durable", || {
                format!(
                    "the high watermark of {} rises to {hw} with the ISR {members:?}, which has fsynced {ends:?}",
                    partition.folder()
                )
            })?;
        }
        Ok(())
    }
}

fn decode(record: StoredRecord) -> Option<TransactionLogValue> {
    let mut reader = Reader::new(record.value?, 1 << 20);
    let version = reader.i16().ok()?;
    TransactionLogValue::decode(&mut reader, version).ok()
}

/// Returns the name of the API if the response confirms what a coordinator or a partition's leader has appended for it.
fn successful_api(response: &Response) -> Option<&'static str> {
    macro_rules! all_rows_succeed {
        ($topics:expr, $rows:ident, $code:ident) => {
            $topics
                .flat_map(|topic| &topic.$rows)
                .all(|row| row.$code == 0)
        };
    }
    let (api, has_succeeded) = match response {
        Response::OffsetCommit(it) => (
            "OffsetCommit",
            all_rows_succeed!(it.topics.iter(), partitions, error_code),
        ),
        Response::TxnOffsetCommit(it) => (
            "TxnOffsetCommit",
            all_rows_succeed!(it.topics.iter(), partitions, error_code),
        ),
        Response::WriteTxnMarkers(it) => {
            let topics = it.markers.iter().flat_map(|marker| &marker.topics);
            (
                "WriteTxnMarkers",
                all_rows_succeed!(topics, partitions, error_code),
            )
        }
        Response::InitProducerId(it) => ("InitProducerId", it.error_code == 0),
        Response::AddOffsetsToTxn(it) => ("AddOffsetsToTxn", it.error_code == 0),
        Response::EndTxn(it) => ("EndTxn", it.error_code == 0),
        Response::MirrorAppend(it) => ("MirrorAppend", it.error_code == 0),
        Response::SyncGroup(it) => ("SyncGroup", it.error_code == 0),
        Response::ConsumerGroupHeartbeat(it) => ("ConsumerGroupHeartbeat", it.error_code == 0),
        Response::StreamsGroupHeartbeat(it) => ("StreamsGroupHeartbeat", it.error_code == 0),
        Response::ShareState(it) => ("ShareState", it.error_code == 0),
        Response::AlterShareGroupOffsets(it) => (
            "AlterShareGroupOffsets",
            it.error_code == 0 && all_rows_succeed!(it.responses.iter(), partitions, error_code),
        ),
        _ => return None,
    };
    has_succeeded.then_some(api)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicBool, Ordering};

    use super::*;
    use crate::Simulation;

    /// The checker has last seen a minimum of 3, and the node that responds already has 2.
    fn check_with_lower_minimum(node: &Node) {
        let Some(partition) = node.partitions().find(|one| one.topic == "t") else {
            return;
        };
        let write = Write {
            copies: 3,
            ..Write::new(partition, 1).unwrap()
        };
        let mut commits = Commits::default();
        commits.of(partition).note_minimum(3);
        for (broker, is_durable) in [(1, false), (2, true)] {
            commits.of(partition).ends.raise(BrokerId(broker), 1);
            assert_eq!(commits.check(node, &write, "").is_ok(), is_durable);
        }
        commits.of(partition).note_minimum(3);
        assert_eq!(commits.of(partition).required(3), 2);
        CHECKED.store(true, Ordering::Relaxed);
    }

    static CHECKED: AtomicBool = AtomicBool::new(false);

    #[test]
    fn a_lowered_minimum_counts_from_its_own_turn_and_after_it_is_raised_again() {
        let simulation = Simulation::new().seeds(1).topic("t", 1);
        simulation
            .set("min.insync.replicas", "2")
            .configure(|settings| settings.witness = Some(check_with_lower_minimum))
            .run(async |cluster| _ = cluster.produce("t", "key", "value").await);
        assert!(CHECKED.load(Ordering::Relaxed));
    }
}
