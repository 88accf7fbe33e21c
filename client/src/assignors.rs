//! The assignors that the leader of a classic consumer group runs.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::coordinator::assign_uniformly;
use highwater_core::wire::Str;
use highwater_core::wire::generated::consumer_protocol_assignment::TopicPartition;
use highwater_core::wire::generated::join_group_response::JoinGroupResponseMember;
use highwater_core::wire::generated::sync_group_request::SyncGroupRequestAssignment;
use highwater_core::wire::generated::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};

use crate::assign::{decode, encode};

pub(crate) const RANGE: &str = "range";
pub(crate) const COOPERATIVE_STICKY: &str = "cooperative-sticky";

/// The index of a topic in the partition counts, and a partition number.
type Partition = (usize, i32);

/// A member whose subscription cannot be decoded subscribes to nothing.
pub(crate) fn subscription_of(member: &JoinGroupResponseMember) -> ConsumerProtocolSubscription {
    decode(&member.metadata).unwrap_or_default()
}

/// Assigns the partitions of the subscribed topics, whose numbers are in `counts`.
pub(crate) fn assign(
    assignor: &str,
    members: &[JoinGroupResponseMember],
    counts: &BTreeMap<Str, i32>,
) -> Vec<SyncGroupRequestAssignment> {
    let mut members = Vec::from_iter(members);
    // A static member keeps its place when it gets a new member ID.
    members.sort_by_key(|one| {
        (
            one.group_instance_id.is_none(),
            &one.group_instance_id,
            &one.member_id,
        )
    });
    let subscriptions = Vec::from_iter(members.iter().map(|member| subscription_of(member)));
    let topics = Vec::from_iter(counts.keys());
    let group = Group {
        counts: counts.values().copied().collect(),
        topics: &topics,
        subscriptions: &subscriptions,
    };
    let targets = match assignor {
        COOPERATIVE_STICKY => group.cooperative_sticky(),
        _ => group.range(),
    };
    let assignments = members.into_iter().zip(targets).map(|(member, target)| {
        let partitions = Vec::from_iter(target);
        let by_topic = partitions
            .chunk_by(|a, b| a.0 == b.0)
            .map(|run| TopicPartition {
                topic: topics[run[0].0].clone(),
                partitions: run.iter().map(|partition| partition.1).collect(),
            });
        SyncGroupRequestAssignment {
            member_id: member.member_id.clone(),
            assignment: encode(&ConsumerProtocolAssignment {
                assigned_partitions: by_topic.collect(),
                user_data: None,
            }),
        }
    });
    assignments.collect()
}

struct Group<'a> {
    /// Sorted.
    topics: &'a [&'a Str],
    counts: Vec<i32>,
    subscriptions: &'a [ConsumerProtocolSubscription],
}

impl Group<'_> {
    fn index_of(&self, topic: &Str) -> Option<usize> {
        self.topics.binary_search(&topic).ok()
    }

    fn subscribed_topics(&self) -> Vec<BTreeSet<usize>> {
        let members = self.subscriptions.iter();
        members
            .map(|one| {
                one.topics
                    .iter()
                    .filter_map(|topic| self.index_of(topic))
                    .collect()
            })
            .collect()
    }

    /// Gives each subscriber of a topic consecutive partitions.
    fn range(&self) -> Vec<BTreeSet<Partition>> {
        let subscribed = self.subscribed_topics();
        let mut targets = vec![BTreeSet::new(); subscribed.len()];
        for (topic, count) in self.counts.iter().enumerate() {
            let subscribers = Vec::from_iter(
                (0..subscribed.len()).filter(|member| subscribed[*member].contains(&topic)),
            );
            let (mut next, total) = (0, subscribers.len() as i32);
            for (place, member) in (0..).zip(subscribers) {
                let end = next + count / total + i32::from(place < count % total);
                targets[member].extend((next..end).map(|number| (topic, number)));
                next = end;
            }
        }
        targets
    }

    /// A partition that moves goes to nobody. Its owner gives it up and joins again, and that rebalance assigns it (KIP-429).
    fn cooperative_sticky(&self) -> Vec<BTreeSet<Partition>> {
        let mut by_generation = Vec::from_iter(self.subscriptions.iter().enumerate());
        // The claim from the latest generation holds.
        by_generation.sort_by_key(|(_, subscription)| subscription.generation_id);
        let mut owners = BTreeMap::new();
        for (member, subscription) in by_generation {
            for owned in &subscription.owned_partitions {
                if let Some(topic) = self.index_of(&owned.topic) {
                    owners.extend(
                        owned
                            .partitions
                            .iter()
                            .map(|number| ((topic, *number), member)),
                    );
                }
            }
        }
        let mut members = Vec::from_iter(
            self.subscribed_topics()
                .into_iter()
                .map(|topics| (topics, Vec::new())),
        );
        for (partition, member) in &owners {
            members[*member].1.push(*partition);
        }
        let mut targets = assign_uniformly(self.counts.clone(), members);
        for (member, target) in targets.iter_mut().enumerate() {
            target.retain(|partition| owners.get(partition).is_none_or(|owner| *owner == member));
        }
        targets
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::assign::{Share, share, subscription};

    fn member(id: &str, topic: &str, owned: &[i32], generation: i32) -> JoinGroupResponseMember {
        let owned = Share::from([(topic.to_owned(), owned.to_vec())]);
        JoinGroupResponseMember {
            member_id: id.into(),
            metadata: subscription(vec![topic.into()], &owned, generation),
            ..JoinGroupResponseMember::default()
        }
    }

    /// Returns the partitions of each member, in the order of `members`.
    fn run(assignor: &str, members: &[JoinGroupResponseMember]) -> Vec<Vec<i32>> {
        let assignments = assign(
            assignor,
            members,
            &BTreeMap::from([("x".into(), 5), ("y".into(), 1)]),
        );
        let of = |member: &JoinGroupResponseMember| {
            let one = assignments
                .iter()
                .find(|one| one.member_id == member.member_id);
            share(&one.unwrap().assignment)
                .into_values()
                .flatten()
                .collect()
        };
        members.iter().map(of).collect()
    }

    #[test]
    fn range_gives_consecutive_partitions_to_subscribers_and_static_members_come_first() {
        let mut members = [
            member("b", "x", &[], -1),
            member("a", "x", &[], -1),
            member("c", "y", &[], -1),
        ];
        assert_eq!(run(RANGE, &members), [vec![3, 4], vec![0, 1, 2], vec![0]]);
        members[0].group_instance_id = Some("z".into());
        assert_eq!(run(RANGE, &members), [vec![0, 1, 2], vec![3, 4], vec![0]]);
    }

    #[test]
    fn a_partition_moves_only_after_its_owner_has_given_it_up() {
        let first = run(
            COOPERATIVE_STICKY,
            &[
                member("a", "x", &[0, 1, 2, 3, 4], 1),
                member("b", "x", &[], -1),
            ],
        );
        assert_eq!((first[0].len(), first[1].len()), (3, 0));
        let second = run(
            COOPERATIVE_STICKY,
            &[member("a", "x", &first[0], 2), member("b", "x", &[], 2)],
        );
        assert_eq!((&second[0], second[1].len()), (&first[0], 2));
    }

    #[test]
    fn an_outdated_or_impossible_claim_does_not_count() {
        let members = [
            member("a", "x", &[0, 1, 2], 7),
            member("b", "x", &[-1, 0, 1, 9], 6),
        ];
        assert_eq!(
            run(COOPERATIVE_STICKY, &members),
            [vec![0, 1, 2], vec![3, 4]]
        );
    }
}
