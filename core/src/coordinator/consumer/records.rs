//! The records of consumer groups in `__consumer_offsets`, in Kafka's formats.

use alloc::vec::Vec;

use bytes::Bytes;

use super::group::{
    Assignment, ClassicClient, Held, Matches, MemberState, Partitions, Subscription,
};
use crate::coordinator::records::{bytes, decode_optional as decode, open};
use crate::protocol::by_topic;
use crate::records::build::NewRecord;
use crate::records::read::StoredRecord;
use crate::time::Wall;
use crate::wire::generated::consumer_group_current_member_assignment_value::TopicPartitions;
use crate::wire::generated::consumer_group_member_metadata_value::{
    ClassicMemberMetadata, ClassicProtocol,
};
use crate::wire::generated::consumer_group_target_assignment_member_value::TopicPartition;
use crate::wire::generated::{
    ConsumerGroupCurrentMemberAssignmentValue, ConsumerGroupMemberMetadataKey,
    ConsumerGroupMemberMetadataValue, ConsumerGroupMetadataKey, ConsumerGroupMetadataValue,
    ConsumerGroupRegularExpressionValue, ConsumerGroupTargetAssignmentMemberValue,
    ConsumerGroupTargetAssignmentMetadataValue,
};
use crate::wire::{Message, Str};

// The record types. The keys of `EPOCH` and `TARGET_EPOCH` are a group id. The others add one string, so they share a layout too.
const EPOCH: i16 = 3;
const MEMBER: i16 = 5;
const TARGET_EPOCH: i16 = 6;
const TARGET: i16 = 7;
const ASSIGNMENT: i16 = 8;
const REGEX: i16 = 16;

/// One record of a group. `None` is a tombstone.
#[derive(Clone, Debug)]
pub(super) enum Change {
    /// The group epoch, and the record's timestamp.
    Epoch(Option<(i32, Wall)>),
    TargetEpoch(Option<i32>),
    Member(Str, Option<Subscription>),
    Target(Str, Option<Partitions>),
    Assignment(Str, Option<Assignment>),
    Regex(Str, Option<Matches>),
}

impl Change {
    pub(super) fn record(&self, group: &Str, wall: Wall) -> NewRecord {
        let (kind, name, value) = match self {
            Self::Epoch(epoch) => {
                let value = epoch.map(|(epoch, _)| ConsumerGroupMetadataValue {
                    epoch,
                    ..Default::default()
                });
                (EPOCH, None, encode(value))
            }
            Self::TargetEpoch(epoch) => {
                let value = epoch.map(|epoch| ConsumerGroupTargetAssignmentMetadataValue {
                    assignment_epoch: epoch,
                    assignment_timestamp: wall.0,
                });
                (TARGET_EPOCH, None, encode(value))
            }
            Self::Member(id, member) => (MEMBER, Some(id), encode(member.as_ref().map(of_member))),
            Self::Target(id, target) => (TARGET, Some(id), encode(target.as_ref().map(of_target))),
            Self::Assignment(id, assignment) => {
                let value = assignment.as_ref().map(of_assignment);
                (ASSIGNMENT, Some(id), encode(value))
            }
            Self::Regex(regex, matches) => {
                let value = matches
                    .as_ref()
                    .map(|matches| ConsumerGroupRegularExpressionValue {
                        topics: matches.topics.iter().cloned().collect(),
                        timestamp: matches.resolved_at.0,
                        ..Default::default()
                    });
                (REGEX, Some(regex), encode(value))
            }
        };
        let group_id = group.clone();
        let key = match name.cloned() {
            None => bytes(kind, &ConsumerGroupMetadataKey { group_id }, 0),
            Some(member_id) => {
                let key = ConsumerGroupMemberMetadataKey {
                    group_id,
                    member_id,
                };
                bytes(kind, &key, 0)
            }
        };
        NewRecord {
            key: Some(key),
            value,
            timestamp: wall.0,
        }
    }

    /// Returns the group and the change in a record, or `None` if the record is of another type.
    pub(super) fn read(record: &StoredRecord) -> Option<(Str, Self)> {
        let (kind, mut key) = open(record.key.as_ref()?)?;
        let (group, name) = match kind {
            EPOCH | TARGET_EPOCH => {
                let key = ConsumerGroupMetadataKey::decode(&mut key, 0).ok()?;
                (key.group_id, Str::default())
            }
            MEMBER | TARGET | ASSIGNMENT | REGEX => {
                let key = ConsumerGroupMemberMetadataKey::decode(&mut key, 0).ok()?;
                (key.group_id, key.member_id.detach())
            }
            _ => return None,
        };
        let value = record.value.as_ref();
        let change = match kind {
            EPOCH => Self::Epoch(decode(value, |value: ConsumerGroupMetadataValue| {
                (value.epoch, Wall(record.timestamp))
            })?),
            TARGET_EPOCH => Self::TargetEpoch(decode(
                value,
                |value: ConsumerGroupTargetAssignmentMetadataValue| value.assignment_epoch,
            )?),
            MEMBER => Self::Member(name, decode(value, to_member)?),
            TARGET => Self::Target(name, decode(value, to_target)?),
            ASSIGNMENT => Self::Assignment(name, decode(value, to_assignment)?),
            _ => Self::Regex(name, decode(value, to_matches)?),
        };
        Some((group.detach(), change))
    }
}

fn encode(value: Option<impl Message>) -> Option<Bytes> {
    value.map(|value| bytes(0, &value, 0))
}

fn of_member(member: &Subscription) -> ConsumerGroupMemberMetadataValue {
    let classic = member.classic.as_ref().map(|classic| {
        let protocols = classic.protocols.iter().cloned();
        ClassicMemberMetadata {
            session_timeout_ms: classic.session_timeout_ms,
            supported_protocols: protocols
                .map(|(name, metadata)| ClassicProtocol { name, metadata })
                .collect(),
        }
    });
    ConsumerGroupMemberMetadataValue {
        instance_id: member.instance.clone(),
        rack_id: member.rack.clone(),
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        subscribed_topic_names: member.topics.iter().cloned().collect(),
        subscribed_topic_regex: member.regex.clone(),
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        server_assignor: member.assignor.clone(),
        classic_member_metadata: classic,
    }
}

fn to_member(value: ConsumerGroupMemberMetadataValue) -> Subscription {
    let detach = |text: Option<Str>| text.as_ref().map(Str::detach);
    // An absent tag decodes as a struct of defaults, but a classic member has at least one protocol.
    let classic = value.classic_member_metadata;
    let classic = classic.filter(|classic| !classic.supported_protocols.is_empty());
    let classic = classic.map(|classic| {
        let protocols = classic.supported_protocols.iter();
        ClassicClient {
            session_timeout_ms: classic.session_timeout_ms,
            protocols: protocols
                .map(|one| (one.name.detach(), Bytes::copy_from_slice(&one.metadata)))
                .collect(),
        }
    });
    Subscription {
        instance: detach(value.instance_id),
        rack: detach(value.rack_id),
        client_id: value.client_id.detach(),
        client_host: value.client_host.detach(),
        topics: value
            .subscribed_topic_names
            .iter()
            .map(Str::detach)
            .collect(),
        regex: detach(value.subscribed_topic_regex).filter(|regex| !regex.is_empty()),
        rebalance_timeout_ms: value.rebalance_timeout_ms,
        assignor: detach(value.server_assignor),
        classic,
    }
}

fn of_target(target: &Partitions) -> ConsumerGroupTargetAssignmentMemberValue {
    let topics = by_topic(target.iter().copied()).into_iter();
    let topics = topics.map(|(topic_id, partitions)| TopicPartition {
        topic_id,
        partitions,
    });
    ConsumerGroupTargetAssignmentMemberValue {
        topic_partitions: topics.collect(),
    }
}

fn to_target(value: ConsumerGroupTargetAssignmentMemberValue) -> Partitions {
    let topics = value.topic_partitions.iter();
    topics
        .flat_map(|topic| topic.partitions.iter().map(|&one| (topic.topic_id, one)))
        .collect()
}

fn of_assignment(assignment: &Assignment) -> ConsumerGroupCurrentMemberAssignmentValue {
    let rows = |held: &Held| {
        let held = held.iter();
        let topics = by_topic(held.map(|(&(topic, number), &epoch)| (topic, (number, epoch))));
        Vec::from_iter(topics.into_iter().map(|(topic_id, pairs)| {
            let (partitions, epochs) = pairs.into_iter().unzip();
            TopicPartitions {
                topic_id,
                partitions,
                assignment_epochs: Some(epochs),
            }
        }))
    };
    ConsumerGroupCurrentMemberAssignmentValue {
        member_epoch: assignment.epoch,
        previous_member_epoch: assignment.previous_epoch,
        state: assignment.state as i8,
        assigned_partitions: rows(&assignment.assigned),
        partitions_pending_revocation: rows(&assignment.revoking),
    }
}

fn to_assignment(value: ConsumerGroupCurrentMemberAssignmentValue) -> Assignment {
    let held = |rows: &[TopicPartitions]| {
        let mut held = Held::new();
        for row in rows {
            let mut epochs = row.assignment_epochs.iter().flatten().copied();
            for &number in &row.partitions {
                let epoch = epochs.next().unwrap_or_else(|| value.member_epoch.max(0));
                held.insert((row.topic_id, number), epoch);
            }
        }
        held
    };
    Assignment {
        epoch: value.member_epoch,
        previous_epoch: value.previous_member_epoch,
        state: match value.state {
            0 => MemberState::Stable,
            2 => MemberState::Unreleased,
            // For an unknown state this is the safe choice: the member must report what it owns.
            _ => MemberState::Unrevoked,
        },
        assigned: held(&value.assigned_partitions),
        revoking: held(&value.partitions_pending_revocation),
    }
}

fn to_matches(value: ConsumerGroupRegularExpressionValue) -> Matches {
    Matches {
        topics: value.topics.iter().map(Str::detach).collect(),
        resolved_at: Wall(value.timestamp),
    }
}
