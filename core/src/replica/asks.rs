//! What followers ask for. A follower names a partition once, and what it asks stands until there is something to say of that
//! partition: the answer uses it up, and the follower's next fetch asks anew. So a fetch names, and an answer tells, only of partitions where
//! something happens, however many there are besides (the aim of KIP-227, for which both sides have to remember what the other knows).
//!
//! Asks stand as long as their connection.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::ids::{BrokerId, ConnId};
use crate::mutant::{self, Mutant};
use crate::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use crate::wire::generated::fetch_response::PartitionData;
use crate::wire::generated::{FetchRequest, FetchResponse};
use crate::wire::{Records, Uuid};

/// `session_epoch` of a fetch before which nothing was asked, or nothing that counts.
pub(super) const FIRST: i32 = 0;

/// The same of one that goes on: what was asked before it, and not answered, stands.
pub(crate) const NEXT: i32 = 1;

/// A partition: its topic, and its number.
type TopicIdPartition = (Uuid, i32);

/// What all followers ask for, by connection.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Asks {
    of: BTreeMap<ConnId, Standing>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Standing {
    follower: BrokerId,
    asked: BTreeMap<TopicIdPartition, FetchPartition>,
    /// Of these there may be something to say.
    news: BTreeSet<TopicIdPartition>,
    /// Of these the follower has to speak again, for its word did not settle whether it is in sync: it is told whatever there is to say.
    unsettled: BTreeSet<TopicIdPartition>,
    /// Where the last answer began, for one may be full before all had their turn.
    first: Option<TopicIdPartition>,
}

impl Asks {
    /// Takes in what a fetch asks for; false if it goes on from others that are not known here.
    pub(crate) fn take_in(
        &mut self,
        conn: ConnId,
        follower: BrokerId,
        request: &FetchRequest,
    ) -> bool {
        let begins = request.session_epoch < NEXT;
        if begins {
            let standing = Standing {
                follower,
                asked: BTreeMap::new(),
                news: BTreeSet::new(),
                unsettled: BTreeSet::new(),
                first: None,
            };
            self.of.insert(conn, standing);
        }
        let Some(standing) = self.of.get_mut(&conn) else {
            return false;
        };
        for topic in &request.topics {
            for asked in &topic.partitions {
                let place = (topic.topic_id, asked.partition);
                standing.news.insert(place);
                if begins {
                    standing.unsettled.insert(place);
                } else {
                    standing.unsettled.remove(&place);
                }
                standing.asked.insert(place, asked.clone());
            }
        }
        true
    }

    /// The connection is gone.
    pub(crate) fn forget(&mut self, conn: ConnId) {
        self.of.remove(&conn);
    }

    /// What there may be something to say of on a connection, as a request names it.
    pub(crate) fn news(&mut self, conn: ConnId) -> Vec<FetchTopic> {
        let mut topics: Vec<FetchTopic> = Vec::new();
        let Some(standing) = self.of.get_mut(&conn) else {
            return topics;
        };
        let mut places: Vec<TopicIdPartition> = standing.news.iter().copied().collect();
        let behind = places.partition_point(|place| Some(*place) <= standing.first);
        if behind < places.len() && !mutant::is(Mutant::SameLogsFirst) {
            places.rotate_left(behind);
        }
        standing.first = places.first().copied();
        for place in places {
            let Some(asked) = standing.asked.get(&place) else {
                continue;
            };
            name(&mut topics, place.0, asked.clone());
        }
        topics
    }

    /// Leaves out of an answer what the follower knows: there is no news of it until something happens. Returns true if the follower
    /// lacks a high watermark.
    pub(crate) fn leave_out_known(&mut self, conn: ConnId, answer: &mut FetchResponse) -> bool {
        let Some(standing) = self.of.get_mut(&conn) else {
            return false;
        };
        let mut has_new_hw = false;
        for topic in &mut answer.responses {
            let id = topic.topic_id;
            topic.partitions.retain(|row| {
                let place = (id, row.partition_index);
                let asked = standing.asked.get(&place);
                has_new_hw |= asked.is_some_and(|asked| {
                    // A follower with a full disk asks for no records, and so can never take over the high watermark.
                    row.high_watermark > asked.high_watermark && asked.partition_max_bytes > 0
                });
                let says = standing.unsettled.contains(&place)
                    || asked.is_none_or(|asked| says_more(row, asked));
                if !says {
                    standing.news.remove(&place);
                }
                says
            });
        }
        answer
            .responses
            .retain(|topic| !topic.partitions.is_empty());
        has_new_hw
    }

    /// An answer is given: what it tells of is asked for no more.
    pub(crate) fn use_up(&mut self, conn: ConnId, answer: &FetchResponse) {
        let Some(standing) = self.of.get_mut(&conn) else {
            return;
        };
        for topic in &answer.responses {
            for row in &topic.partitions {
                let place = (topic.topic_id, row.partition_index);
                standing.asked.remove(&place);
                standing.news.remove(&place);
                standing.unsettled.remove(&place);
            }
        }
    }

    /// Something has happened to a partition. Returns the connections on which its records are asked for: who has no room only wants to know where
    /// it begins, and that can wait.
    pub(crate) fn on_news(&mut self, place: TopicIdPartition) -> Vec<ConnId> {
        let asking = self.of.iter_mut().filter_map(|(&conn, standing)| {
            let asked = standing.asked.get(&place)?;
            if !mutant::is(Mutant::NewsUnheard) {
                standing.news.insert(place);
            }
            (asked.partition_max_bytes > 0).then_some(conn)
        });
        asking.collect()
    }

    /// What is asked for and seems to have no news.
    pub(crate) fn quiet(&self) -> impl Iterator<Item = (TopicIdPartition, &FetchPartition)> + '_ {
        self.of.values().flat_map(|standing| {
            let asked = standing.asked.iter();
            let quiet = asked.filter(|(place, _)| !standing.news.contains(place));
            quiet.map(|(&place, asked)| (place, asked))
        })
    }

    /// Whoever asks for a partition is to speak of it again, or `only` one follower.
    pub(crate) fn unsettle(&mut self, place: TopicIdPartition, only: Option<BrokerId>) {
        if mutant::is(Mutant::SpokeOnceForAll) {
            return;
        }
        for standing in self.of.values_mut() {
            let is_meant = only.is_none_or(|only| only == standing.follower);
            if is_meant && standing.asked.contains_key(&place) {
                standing.unsettled.insert(place);
                standing.news.insert(place);
            }
        }
    }

    /// The same, of all partitions.
    pub(crate) fn unsettle_all(&mut self, only: Option<BrokerId>) {
        if mutant::is(Mutant::SpokeOnceForAll) {
            return;
        }
        for standing in self.of.values_mut() {
            if only.is_none_or(|only| only == standing.follower) {
                standing.unsettled = standing.asked.keys().copied().collect();
                standing.news.clone_from(&standing.unsettled);
            }
        }
    }
}

/// Names a partition in a fetch. Those of a topic that come one after the other stand together.
pub(super) fn name(topics: &mut Vec<FetchTopic>, topic_id: Uuid, row: FetchPartition) {
    match topics.last_mut().filter(|last| last.topic_id == topic_id) {
        Some(last) => last.partitions.push(row),
        None => topics.push(FetchTopic {
            topic_id,
            partitions: Vec::from([row]),
            ..FetchTopic::default()
        }),
    }
}

/// True if a row tells what whoever asked so does not know.
fn says_more(row: &PartitionData, asked: &FetchPartition) -> bool {
    row.error_code != 0
        || row.diverging_epoch.end_offset >= 0
        || matches!(row.records, Some(Records::External { .. }))
        || row.high_watermark > asked.high_watermark
        || row.log_start_offset > asked.log_start_offset
}
