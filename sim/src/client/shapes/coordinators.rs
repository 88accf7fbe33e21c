//! The shapes of requests that find coordinators and leaders, and of those that coordinators answer.

use highwater_core::ErrorCode;
use highwater_core::wire::Str;
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::offset_commit_request::OffsetCommitRequestPartition;
use highwater_core::wire::generated::offset_fetch_request::OffsetFetchRequestGroup;
use highwater_core::wire::generated::txn_offset_commit_request::TxnOffsetCommitRequestPartition;
use highwater_core::wire::generated::{
    AddPartitionsToTxnRequest, FindCoordinatorRequest, MetadataRequest, OffsetCommitRequest,
    OffsetFetchRequest, TxnOffsetCommitRequest,
};

use super::rows::{ABSENT, Entry, Freedom, Layout, Other, check_same, repeat_one};
use super::{Destination, Restore, Shape};
use crate::client::named::OFFSET_IDS;
use crate::library::draw;

const REPEATS: Freedom = Freedom {
    repeats: true,
    splits: false,
};

/// Groups that a seed may have. Their coordinators are often other brokers.
const GROUPS: [&str; 4] = ["absent", "group-0", "consumer-group", "spec.0.0"];

/// Adds some of `others` to a list of keys, repeats one, and shuffles it. Returns the original list.
fn vary_list<T: Clone + PartialEq>(list: &mut Vec<T>, others: Vec<T>) -> Vec<T> {
    let own = list.clone();
    list.extend(draw::subset(&others));
    repeat_one(list);
    draw::shuffle(list);
    own
}

/// Checks the rows of a response against the keys of its request, and keeps the first row for each of `own`.
fn restore_list<K: PartialEq + std::fmt::Debug, T: Clone>(
    rows: &mut Vec<T>,
    key: impl Fn(&T) -> K,
    (own, all): (&[K], &[K]),
) -> Result<(), String> {
    check_same(all, &Vec::from_iter(rows.iter().map(&key)))?;
    let first = |wanted: &K| rows.iter().find(|row| key(row) == *wanted).cloned();
    *rows = own.iter().filter_map(first).collect();
    Ok(())
}

impl Destination<'_> {
    /// Draws partitions for which a group may commit offset 0 without an effect on its workload: those of the topics that it does not read.
    fn draw_unread(&self, by_id: bool) -> Vec<Other> {
        let (mut others, own) = (self.draw_others(by_id), &self.client.topic.name);
        others.retain(|other| other.topic.as_ref().is_none_or(|it| it.name != *own));
        others
    }
}

impl Shape for MetadataRequest {
    fn vary(&mut self, to: Destination<'_>) -> Restore<Self> {
        let Some(topics) = &mut self.topics else {
            return Box::new(|_| Ok(()));
        };
        let names = to.client.world.topics.iter().map(|it| it.name.clone());
        let others = names.chain([ABSENT.0]).map(|name| MetadataRequestTopic {
            name: Some(name),
            ..MetadataRequestTopic::default()
        });
        let names = |topics: &[MetadataRequestTopic]| {
            Vec::from_iter(topics.iter().map(|topic| topic.name.clone()))
        };
        let own = names(&vary_list(topics, others.collect()));
        let all = names(topics);
        Box::new(move |response| {
            restore_list(&mut response.topics, |it| it.name.clone(), (&own, &all))
        })
    }
}

impl Shape for FindCoordinatorRequest {
    fn vary(&mut self, _: Destination<'_>) -> Restore<Self> {
        // Versions before 4 have one key.
        if self.coordinator_keys.is_empty() {
            return Box::new(|_| Ok(()));
        }
        let own = vary_list(&mut self.coordinator_keys, GROUPS.map(Str::from).into());
        let all = self.coordinator_keys.clone();
        Box::new(move |response| {
            restore_list(
                &mut response.coordinators,
                |it| it.key.clone(),
                (&own, &all),
            )
        })
    }
}

impl Shape for OffsetCommitRequest {
    fn vary(&mut self, to: Destination<'_>) -> Restore<Self> {
        let others = to.draw_unread(*to.version >= OFFSET_IDS);
        let layout = Layout::vary(&mut self.topics, REPEATS, others, |other| {
            let row = OffsetCommitRequestPartition {
                partition_index: other.partition(),
                ..Default::default()
            };
            Some((row, ()))
        });
        Box::new(move |response| layout.restore_rows(&mut response.topics, true))
    }
}

impl Shape for TxnOffsetCommitRequest {
    fn vary(&mut self, to: Destination<'_>) -> Restore<Self> {
        let layout = Layout::vary(&mut self.topics, REPEATS, to.draw_others(false), |other| {
            let row = TxnOffsetCommitRequestPartition {
                partition_index: other.partition(),
                ..Default::default()
            };
            Some((row, ()))
        });
        Box::new(move |response| layout.restore_rows(&mut response.topics, true))
    }
}

impl Shape for OffsetFetchRequest {
    fn vary(&mut self, to: Destination<'_>) -> Restore<Self> {
        let others = to.draw_others(*to.version >= OFFSET_IDS);
        let row = |other: &Other| Some((other.partition(), ()));
        // Versions before 8 have one group. A group with an error has no rows.
        let Some(group) = self.groups.first_mut() else {
            let topics = self.topics.as_mut();
            let layout = topics.map(|topics| Layout::vary(topics, REPEATS, others, row));
            return Box::new(move |response| match layout {
                Some(layout) => layout.restore_rows(&mut response.topics, response.error_code == 0),
                None => Ok(()),
            });
        };
        let topics = group.topics.as_mut();
        let layout = topics.map(|topics| Layout::vary(topics, REPEATS, others, row));
        let others = GROUPS.iter().filter(|name| group.group_id != **name);
        let others = Vec::from_iter(others.map(|name| OffsetFetchRequestGroup {
            group_id: (*name).into(),
            topics: None,
            ..Default::default()
        }));
        let ids = |groups: &[OffsetFetchRequestGroup]| {
            Vec::from_iter(groups.iter().map(|group| group.group_id.clone()))
        };
        let own = ids(&vary_list(&mut self.groups, others));
        let all = ids(&self.groups);
        Box::new(move |response| {
            restore_list(&mut response.groups, |it| it.group_id.clone(), (&own, &all))?;
            let group = &mut response.groups[0];
            layout.map_or(Ok(()), |layout| {
                layout.restore_rows(&mut group.topics, group.error_code == 0)
            })
        })
    }
}

impl Shape for AddPartitionsToTxnRequest {
    /// Adds partitions of the same topic. They get the transaction's marker, although it may write nothing to them.
    fn vary(&mut self, to: Destination<'_>) -> Restore<Self> {
        let topics = &mut self.v3_and_below_topics;
        let key = topics[0].key();
        let (_, count) = to.client.world.lasting_topic(&key.0).unwrap_or_default();
        let others = (0..count).filter(|_| draw::percent(50)).map(|it| Other {
            place: (key.clone(), it),
            topic: None,
        });
        let row = |other: &Other| Some((other.partition(), ()));
        let layout = Layout::vary(topics, REPEATS, others.collect(), row);
        Box::new(move |response| {
            let topics = &mut response.results_by_topic_v3_and_below;
            // The coordinator adds no partition if it does not know one of them yet.
            for row in topics.iter_mut().flat_map(Entry::rows) {
                if row.partition_error_code == ErrorCode::OperationNotAttempted.code() {
                    row.partition_error_code = ErrorCode::UnknownTopicOrPartition.code();
                }
            }
            layout.restore_rows(topics, true)
        })
    }
}
