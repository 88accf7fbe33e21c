//! The partitions of one consumer's fetch session: which of them may have news, and in which order they are served.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::ids::{ConnId, LogId, Offset};
use crate::mutant;
use crate::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use crate::wire::generated::fetch_response::PartitionData;
use crate::wire::generated::{FetchRequest, FetchResponse};
use crate::wire::{Records, Str, Uuid};

/// A partition's position in its session. The lowest is served first.
pub(super) type Rank = u64;

/// The idle partitions of all sessions, by their logs.
pub(super) type IdleIndex = BTreeSet<(LogId, ConnId, Rank)>;

/// A partition, as requests name it.
type CacheKey = (i32, Uuid, Str);

/// A partition of a session.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct CachedPartition {
    pub(crate) topic: Str,
    pub(crate) topic_id: Uuid,
    /// Its row in the last request that named it.
    pub(crate) asked: FetchPartition,
    /// The high watermark, last stable offset and log start offset that the client knows.
    told: Option<[Offset; 3]>,
}

/// What the planning of a response found out, beyond its rows.
#[derive(Default)]
pub(crate) struct Coverage {
    /// The rows with nothing left to read, by their topic's and their own index in the response, in order.
    pub(crate) caught_up: Vec<((usize, usize), LogId)>,
    /// The response was full before all changed partitions were planned.
    pub(crate) is_partial: bool,
}

/// Each partition is in `ranks`, and in either `changed` or `idle`.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Partitions {
    conn: ConnId,
    ranks: BTreeMap<CacheKey, Rank>,
    changed: BTreeMap<Rank, Box<CachedPartition>>,
    idle: BTreeMap<Rank, (LogId, Box<CachedPartition>)>,
    last_rank: Rank,
    /// The former rank of the last partition, if it has moved there because the latest response began with it.
    served_from: Option<Rank>,
    /// The sum of all `partition_max_bytes`.
    capacity: i64,
}

impl Partitions {
    pub(super) fn new(conn: ConnId) -> Self {
        Self {
            conn,
            ranks: BTreeMap::new(),
            changed: BTreeMap::new(),
            idle: BTreeMap::new(),
            last_rank: 0,
            served_from: None,
            capacity: 0,
        }
    }

    pub(super) fn len(&self) -> usize {
        self.ranks.len()
    }

    pub(super) fn capacity(&self) -> i32 {
        self.capacity.try_into().unwrap_or(i32::MAX)
    }

    pub(super) fn changed(&self) -> impl Iterator<Item = &CachedPartition> {
        self.changed.values().map(Box::as_ref)
    }

    pub(super) fn idle(&self) -> impl Iterator<Item = (LogId, &CachedPartition)> {
        self.idle.values().map(|(log, one)| (*log, one.as_ref()))
    }

    pub(super) fn first_idle(&self) -> Option<Rank> {
        self.idle.keys().next().copied()
    }

    /// Marks a partition as changed. Returns it, with its log, if it was idle.
    pub(super) fn mark(
        &mut self,
        index: &mut IdleIndex,
        rank: Rank,
    ) -> Option<(LogId, &CachedPartition)> {
        let (log, one) = self.idle.remove(&rank)?;
        index.remove(&(log, self.conn, rank));
        Some((log, self.changed.entry(rank).or_insert(one)))
    }

    pub(super) fn mark_all(&mut self, index: &mut IdleIndex) {
        while let Some(rank) = self.first_idle() {
            self.mark(index, rank);
        }
    }

    /// Adds, updates and forgets the partitions that a request names.
    pub(super) fn on_request(&mut self, index: &mut IdleIndex, request: &FetchRequest) {
        self.served_from = None;
        let mut advanced = Vec::new();
        for topic in &request.topics {
            // One copy for all of its partitions.
            let name = topic.topic.detach();
            for asked in &topic.partitions {
                let key = (asked.partition, topic.topic_id, name.clone());
                let rank = *self.ranks.entry(key).or_insert_with(|| {
                    self.last_rank += 1;
                    self.last_rank
                });
                self.mark(index, rank);
                self.capacity += max_bytes(asked);
                if let Some(one) = self.changed.get_mut(&rank) {
                    let before = core::mem::replace(&mut one.asked, asked.clone());
                    self.capacity -= max_bytes(&before);
                    advanced.extend((before.fetch_offset != asked.fetch_offset).then_some(rank));
                } else {
                    let one = CachedPartition {
                        topic: name.clone(),
                        topic_id: topic.topic_id,
                        asked: asked.clone(),
                        told: None,
                    };
                    self.changed.insert(rank, Box::new(one));
                }
            }
        }
        advanced.sort_unstable();
        for rank in advanced {
            self.move_to_back(rank);
        }
        for topic in &request.forgotten_topics_data {
            for &number in &topic.partitions {
                self.forget(index, &(number, topic.topic_id, topic.topic.clone()));
            }
        }
    }

    fn forget(&mut self, index: &mut IdleIndex, key: &CacheKey) {
        if let Some(rank) = self.ranks.remove(key) {
            self.mark(index, rank);
            self.capacity -= self
                .changed
                .remove(&rank)
                .map_or(0, |one| max_bytes(&one.asked));
        }
    }

    /// Moves a changed partition behind all others, so that none starves while responses are full.
    fn move_to_back(&mut self, rank: Rank) {
        mutant!(SameFirst => return);
        self.last_rank += 1;
        self.change_rank(rank, self.last_rank);
    }

    /// Gives a partition its turn back. Otherwise a quota that empties every second response could starve it.
    pub(super) fn on_throttled(&mut self) {
        mutant!(SameFirst => return);
        if let Some(rank) = self.served_from.take() {
            self.change_rank(self.last_rank, rank);
        }
    }

    fn change_rank(&mut self, from: Rank, to: Rank) {
        if let Some(one) = self.changed.remove(&from) {
            let key = (one.asked.partition, one.topic_id, one.topic.clone());
            self.ranks.insert(key, to);
            self.changed.insert(to, one);
        }
    }

    /// Removes the rows that the client knows from a response, and makes the partitions idle in which it has caught up.
    pub(super) fn on_response(
        &mut self,
        index: &mut IdleIndex,
        response: &mut FetchResponse,
        coverage: &Coverage,
    ) {
        let mut caught_up = coverage.caught_up.iter().peekable();
        let mut first_served = None;
        for (at, topic) in response.responses.iter_mut().enumerate() {
            let (mut key, mut place) = ((0, topic.topic_id, topic.topic.clone()), (at, 0));
            topic.partitions.retain(|row| {
                let log = caught_up.next_if(|one| one.0 == place).map(|one| one.1);
                place.1 += 1;
                key.0 = row.partition_index;
                let Some(&rank) = self.ranks.get(&key) else {
                    return true;
                };
                let Some(one) = self.changed.get_mut(&rank) else {
                    // A later request has overtaken this one.
                    return self.idle.get(&rank).is_none_or(|(_, one)| one.is_news(row));
                };
                let is_news = one.is_news(row);
                one.told = offsets(row);
                if brings_records(row) {
                    first_served.get_or_insert(rank);
                } else if one.told.is_none() {
                    // The records of a topic that the client may not read count while planning, and could fill every response.
                    if coverage.is_partial {
                        self.move_to_back(rank);
                    }
                } else if let Some(log) = log
                    && let Some(one) = self.changed.remove(&rank)
                {
                    self.idle.insert(rank, (log, one));
                    index.insert((log, self.conn, rank));
                }
                is_news
            });
        }
        // The first partition with records is always served. It goes last, so that it starves no other
        // even if the client does not advance in it.
        if let Some(rank) = first_served {
            self.move_to_back(rank);
        }
        self.served_from = first_served;
        (response.responses).retain(|topic| !topic.partitions.is_empty());
    }
}

impl CachedPartition {
    /// Returns true if the client does not know what the row says.
    pub(crate) fn is_news(&self, row: &PartitionData) -> bool {
        self.told.is_none() || self.told != offsets(row) || brings_records(row)
    }

    /// Appends the partition to a request, and returns its topic's and its own index there.
    pub(crate) fn add_to(&self, topics: &mut Vec<FetchTopic>) -> (usize, usize) {
        let is_same =
            |last: &FetchTopic| last.topic_id == self.topic_id && last.topic == self.topic;
        if !topics.last().is_some_and(is_same) {
            topics.push(FetchTopic {
                topic: self.topic.clone(),
                topic_id: self.topic_id,
                ..FetchTopic::default()
            });
        }
        let at = topics.len() - 1;
        topics[at].partitions.push(self.asked.clone());
        (at, topics[at].partitions.len() - 1)
    }
}

/// Returns the offsets that a client learns from a row. It learns none from an error or a redirection, so the next row is news too.
fn offsets(row: &PartitionData) -> Option<[Offset; 3]> {
    let is_plain =
        row.error_code == 0 && row.diverging_epoch.epoch < 0 && row.preferred_read_replica < 0;
    is_plain.then_some([
        row.high_watermark,
        row.last_stable_offset,
        row.log_start_offset,
    ])
}

fn brings_records(row: &PartitionData) -> bool {
    match &row.records {
        Some(Records::Inline(bytes)) => !bytes.is_empty(),
        records => records.is_some(),
    }
}

fn max_bytes(asked: &FetchPartition) -> i64 {
    asked.partition_max_bytes.max(0).into()
}
