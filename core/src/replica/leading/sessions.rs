//! The fetch sessions of followers.
//!
//! A follower names a partition once, and the leader keeps its fetch offset until a response includes that partition. The next Fetch names
//! it again. So requests and responses have only the partitions with traffic. That is the aim of KIP-227, but neither side has to remember
//! what the other knows. A session ends with its connection.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::ids::{BrokerId, ConnId};
use crate::mutant;
use crate::replica::partition::Partition;
use crate::wire::live::fetch_request::{FetchPartition, FetchTopic};
use crate::wire::live::fetch_response::PartitionData;
use crate::wire::live::{FetchRequest, FetchResponse};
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

    /// Returns the partitions of a session that may have changed, as a request would name them.
    pub(crate) fn changed(&mut self, conn: ConnId) -> Vec<FetchTopic> {
        let mut topics: Vec<FetchTopic> = Vec::new();
        let Some(session) = self.by_connection.get_mut(&conn) else {
            return topics;
        };
        let mut keys = Vec::from_iter(session.changed.iter().copied());
        let served = keys.partition_point(|key| Some(*key) <= session.first);
        mutant!(SameLogsFirst => served = 0);
        keys.rotate_left(served);
        session.first = keys.first().copied();
        for key in keys {
            if let Some(row) = session.pending.get(&key) {
                push_row(&mut topics, key.0, row.clone());
            }
        }
        topics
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
            session.changed.insert(key);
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
            let unchanged = pending.filter(|(key, _)| !session.changed.contains(key));
            unchanged.map(|(&key, row)| (key, row))
        })
    }

    /// Makes `follower`, or every follower, fetch a partition again.
    pub(super) fn request_fetch(&mut self, key: TopicIdPartition, follower: Option<BrokerId>) {
        for session in self.sessions_of(follower) {
            if session.pending.contains_key(&key) {
                session.forced.insert(key);
                session.changed.insert(key);
            }
        }
    }

    /// As [`Self::request_fetch`], for all partitions.
    pub(super) fn request_all_fetches(&mut self, follower: Option<BrokerId>) {
        for session in self.sessions_of(follower) {
            session.forced = session.pending.keys().copied().collect();
            session.changed.clone_from(&session.forced);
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
