//! The fetch sessions of followers.
//!
//! A follower names a partition once, and the leader keeps its fetch offset until a response includes that partition. The next Fetch names
//! it again. So requests and responses have only the partitions with traffic. That is the aim of KIP-227, but neither side has to remember
//! what the other knows. A session ends with its connection.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::Bound::{Excluded, Unbounded};

use crate::ids::{BrokerId, ConnId};
use crate::mutant;
use crate::replica::partition::Partition;
use crate::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use crate::wire::generated::fetch_response::PartitionData;
use crate::wire::generated::{FetchRequest, FetchResponse};
use crate::wire::{Records, Uuid};

/// The `session_epoch` of a Fetch that starts a session.
pub(in crate::replica) const FULL_FETCH: i32 = 0;

/// The `session_epoch` of a Fetch that continues one.
pub(crate) const INCREMENTAL_FETCH: i32 = 1;

type TopicIdPartition = (Uuid, i32);

/// The sessions of all followers.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct FollowerSessions {
    by_connection: BTreeMap<ConnId, Session>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Session {
    follower: BrokerId,
    /// The partitions that no response has included since they were named.
    pending: BTreeMap<TopicIdPartition, FetchPartition>,
    /// Those of them that may have changed.
    changed: BTreeSet<TopicIdPartition>,
    /// Those whose fetch offset is below the high watermark. They have records to send, but no producer waits for that, so they go after
    /// `changed`, which does not have them.
    lagging: BTreeSet<TopicIdPartition>,
    /// Those that the next response includes in any case, because the leader needs another Fetch of them.
    forced: BTreeSet<TopicIdPartition>,
    /// The first partition of the last response. The next one starts after it, because a response may fill up.
    first: Option<TopicIdPartition>,
}

impl FollowerSessions {
    /// Adds the partitions of a Fetch to its session. Returns false if it continues an unknown session.
    pub(crate) fn on_request(
        &mut self,
        conn: ConnId,
        follower: BrokerId,
        request: &FetchRequest,
    ) -> bool {
        let is_full = request.session_epoch < INCREMENTAL_FETCH;
        if is_full {
            let session = Session {
                follower,
                pending: BTreeMap::new(),
                changed: BTreeSet::new(),
                lagging: BTreeSet::new(),
                forced: BTreeSet::new(),
                first: None,
            };
            self.by_connection.insert(conn, session);
        }
        let Some(session) = self.by_connection.get_mut(&conn) else {
            return false;
        };
        for topic in &request.topics {
            for row in &topic.partitions {
                let key = (topic.topic_id, row.partition);
                session.lagging.remove(&key);
                session.changed.insert(key);
                if is_full {
                    session.forced.insert(key);
                } else {
                    session.forced.remove(&key);
                }
                session.pending.insert(key, row.clone());
            }
        }
        true
    }

    pub(crate) fn close(&mut self, conn: ConnId) {
        self.by_connection.remove(&conn);
    }

    /// Chooses the first partition of the next response. Each has its turn, because only the first batch may exceed the limits (KIP-74).
    pub(crate) fn rotate(&mut self, conn: ConnId) {
        if let Some(session) = self.by_connection.get_mut(&conn) {
            let last = session.first;
            mutant!(SameLogsFirst => last = None);
            let next = [&session.changed, &session.lagging].map(|keys| after(keys, last).next());
            session.first = next
                .into_iter()
                .flatten()
                .min_by_key(|key| (Some(*key) <= last, *key));
        }
    }

    /// Returns the partitions of a session that may have changed, in the order in which they are served.
    pub(crate) fn changed(&self, conn: ConnId) -> impl Iterator<Item = (Uuid, &FetchPartition)> {
        self.by_connection
            .get(&conn)
            .into_iter()
            .flat_map(|session| {
                let first = session.first;
                let rest = after(&session.changed, first).chain(after(&session.lagging, first));
                let keys = first
                    .into_iter()
                    .chain(rest.filter(move |key| Some(*key) != first));
                keys.filter_map(|key| Some((key.0, session.pending.get(&key)?)))
            })
    }

    /// Returns the partitions that a full response lacks, and must include all the same.
    pub(crate) fn still_forced(
        &self,
        conn: ConnId,
        response: &FetchResponse,
    ) -> Vec<(Uuid, &FetchPartition)> {
        let Some(session) = self.by_connection.get(&conn) else {
            return Vec::new();
        };
        let mut keys = session.forced.clone();
        for topic in &response.responses {
            for row in &topic.partitions {
                keys.remove(&(topic.topic_id, row.partition_index));
            }
        }
        Vec::from_iter(
            keys.iter()
                .filter_map(|key| Some((key.0, session.pending.get(key)?))),
        )
    }

    /// Notes that `follower` fetches a partition from below the high watermark.
    pub(super) fn on_lagging(&mut self, key: TopicIdPartition, follower: BrokerId) {
        for session in self.sessions_of(Some(follower)) {
            if session.changed.remove(&key) {
                session.lagging.insert(key);
            }
        }
    }

    /// Removes the partitions from a response that have nothing new for the follower. Returns true if it lacks a high watermark.
    pub(crate) fn remove_unchanged(&mut self, conn: ConnId, response: &mut FetchResponse) -> bool {
        let Some(session) = self.by_connection.get_mut(&conn) else {
            return false;
        };
        let mut has_new_hw = false;
        for topic in &mut response.responses {
            let id = topic.topic_id;
            topic.partitions.retain(|row| {
                let key = (id, row.partition_index);
                let asked = session.pending.get(&key);
                has_new_hw |= asked.is_some_and(|asked| {
                    // A follower with a full disk asks for no records, and so can never take over the high watermark.
                    row.high_watermark > asked.high_watermark && asked.partition_max_bytes > 0
                });
                let is_kept =
                    session.forced.contains(&key) || asked.is_none_or(|asked| has_news(row, asked));
                if !is_kept {
                    session.changed.remove(&key);
                    session.lagging.remove(&key);
                }
                is_kept
            });
        }
        (response.responses).retain(|topic| !topic.partitions.is_empty());
        has_new_hw
    }

    /// Removes the partitions of a response that is sent from its session.
    pub(crate) fn on_response(&mut self, conn: ConnId, response: &FetchResponse) {
        let Some(session) = self.by_connection.get_mut(&conn) else {
            return;
        };
        for topic in &response.responses {
            for row in &topic.partitions {
                let key = (topic.topic_id, row.partition_index);
                session.pending.remove(&key);
                session.lagging.remove(&key);
                session.changed.remove(&key);
                session.forced.remove(&key);
            }
        }
    }

    /// Marks a partition as changed, and returns the connections that wait for its records. A follower with a full disk wants only the log
    /// start offset, and can wait.
    pub(crate) fn on_changed(&mut self, partition: &Partition) -> Vec<ConnId> {
        let key = (partition.topic_id, partition.number);
        let waiting = (self.by_connection.iter_mut()).filter_map(|(&conn, session)| {
            let waits = session.pending.get(&key)?.partition_max_bytes > 0;
            mutant!(NewsUnheard => return waits.then_some(conn));
            session.mark(key);
            waits.then_some(conn)
        });
        waiting.collect()
    }

    /// Returns the pending partitions that are not marked as changed.
    pub(crate) fn unchanged(
        &self,
    ) -> impl Iterator<Item = (TopicIdPartition, &FetchPartition)> + '_ {
        self.by_connection.values().flat_map(|session| {
            let pending = session.pending.iter();
            let unchanged = pending.filter(|(key, _)| {
                !session.changed.contains(key) && !session.lagging.contains(key)
            });
            unchanged.map(|(&key, row)| (key, row))
        })
    }

    /// Makes `follower`, or every follower, fetch a partition again.
    pub(super) fn request_fetch(&mut self, key: TopicIdPartition, follower: Option<BrokerId>) {
        for session in self.sessions_of(follower) {
            if session.pending.contains_key(&key) {
                session.forced.insert(key);
                session.mark(key);
            }
        }
    }

    /// As [`Self::request_fetch`], for all partitions.
    pub(super) fn request_all_fetches(&mut self, follower: Option<BrokerId>) {
        for session in self.sessions_of(follower) {
            session.forced = session.pending.keys().copied().collect();
            session.changed = &session.forced - &session.lagging;
        }
    }

    fn sessions_of(&mut self, follower: Option<BrokerId>) -> impl Iterator<Item = &mut Session> {
        self.by_connection.values_mut().filter(move |session| {
            let is_meant = follower.is_none_or(|id| id == session.follower);
            mutant!(SpokeOnceForAll => is_meant = false);
            is_meant
        })
    }
}

impl Session {
    fn mark(&mut self, key: TopicIdPartition) {
        if !self.lagging.contains(&key) {
            self.changed.insert(key);
        }
    }
}

/// Returns all keys, starting after `last` and wrapping around.
fn after(
    keys: &BTreeSet<TopicIdPartition>,
    last: Option<TopicIdPartition>,
) -> impl Iterator<Item = TopicIdPartition> {
    let later = keys.range((last.map_or(Unbounded, Excluded), Unbounded));
    later
        .chain(keys.iter().take_while(move |key| Some(**key) <= last))
        .copied()
}

/// Adds a partition to a Fetch. Consecutive partitions of a topic share its entry.
pub(in crate::replica) fn push_row(
    topics: &mut Vec<FetchTopic>,
    topic_id: Uuid,
    row: FetchPartition,
) {
    match topics.last_mut().filter(|last| last.topic_id == topic_id) {
        Some(last) => last.partitions.push(row),
        None => topics.push(FetchTopic {
            topic_id,
            partitions: Vec::from([row]),
            ..FetchTopic::default()
        }),
    }
}

/// Returns true if a response's row has something that the follower does not know.
fn has_news(row: &PartitionData, asked: &FetchPartition) -> bool {
    row.error_code != 0
        || row.diverging_epoch.end_offset >= 0
        || matches!(row.records, Some(Records::External { .. }))
        || row.high_watermark > asked.high_watermark
        || row.log_start_offset > asked.log_start_offset
}
