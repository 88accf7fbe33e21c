//! What coordinators write, in Kafka's own formats, so that its tools can read the offsets topic.

use bytes::Bytes;

use super::classic::Classic;
use super::member::Member;
use super::offsets::Committed;
use crate::mutant;
use crate::notice::Phase;
use crate::records::build::NewRecord;
use crate::time::Wall;
use crate::wire::generated::group_metadata_value::MemberMetadata;
use crate::wire::generated::{
    GroupMetadataKey, GroupMetadataValue, OffsetCommitKey, OffsetCommitValue,
};
use crate::wire::{Message, Reader, Str, Writer};

/// Version of a group's value: the latest without tagged fields, which every Kafka reads.
const GROUP_VALUE: i16 = 3;

/// Version of an offset's value: the first that names the topic's id.
const OFFSET_VALUE: i16 = 4;

/// The kinds of keys: a key begins with its kind, which is its version in Kafka's words.
const OFFSET: i16 = 1;
const OLD_OFFSET: i16 = 0;
const GROUP: i16 = 2;

/// What a record says.
#[derive(Debug)]
pub(super) enum Entry {
    /// A committed offset, or `None` where it was deleted.
    Offset {
        group: Str,
        topic: Str,
        partition: i32,
        value: Option<Committed>,
    },
    /// A group, or `None` where it was deleted.
    Group {
        group: Str,
        value: Option<GroupMetadataValue>,
    },
}

impl Entry {
    /// A group, as it stands.
    pub(super) fn of(group: &Classic, wall: Wall) -> Self {
        let protocol = group.protocol.clone();
        let members = group.members.values().map(|member| MemberMetadata {
            member_id: member.id.clone(),
            group_instance_id: member.instance.clone(),
            client_id: member.client_id.clone(),
            client_host: member.client_host.clone(),
            rebalance_timeout: member.rebalance_timeout.as_millis() as i32,
            session_timeout: member.session_timeout.as_millis() as i32,
            subscription: member.metadata(protocol.as_deref().unwrap_or("")),
            assignment: member.assignment.clone(),
            ..MemberMetadata::default()
        });
        let value = GroupMetadataValue {
            protocol_type: group.protocol_type.clone().unwrap_or_default(),
            generation: group.generation,
            protocol: if group.phase == Phase::Empty {
                None
            } else {
                protocol.clone()
            },
            leader: group.leader.clone(),
            current_state_timestamp: wall.0,
            members: members.collect(),
            ..GroupMetadataValue::default()
        };
        Self::Group {
            group: group.name.clone(),
            value: Some(value),
        }
    }

    /// The record that says it. Without a value it is a tombstone.
    pub(super) fn record(&self, wall: Wall) -> NewRecord {
        let (key, value) = match self {
            Self::Offset {
                group,
                topic,
                partition,
                value,
            } => {
                let key = OffsetCommitKey {
                    group: group.clone(),
                    topic: topic.clone(),
                    partition: *partition,
                    ..OffsetCommitKey::default()
                };
                let value = value.as_ref().map(|committed| OffsetCommitValue {
                    offset: committed.offset,
                    leader_epoch: committed.leader_epoch,
                    metadata: committed.metadata.clone(),
                    commit_timestamp: committed.timestamp,
                    topic_id: committed.topic_id,
                    // Kafka falls back to version 1 for this, which has no topic id.
                    expires_at: committed.expires_at.unwrap_or(-1),
                    ..OffsetCommitValue::default()
                });
                let value = value.map(|value| bytes(OFFSET_VALUE, &value, OFFSET_VALUE));
                (bytes(OFFSET, &key, 0), value)
            }
            Self::Group { group, value } => {
                let key = GroupMetadataKey {
                    group: group.clone(),
                    ..GroupMetadataKey::default()
                };
                let value = value.as_ref();
                let value = value.map(|value| bytes(GROUP_VALUE, value, GROUP_VALUE));
                (bytes(GROUP, &key, 0), value)
            }
        };
        NewRecord {
            key: Some(key),
            value,
            timestamp: wall.0,
        }
    }

    /// Reads a record back; `None` if it is of a kind that this coordinator has no use for, such as the members of
    /// the newer group protocol.
    pub(super) fn read(key: Option<&Bytes>, value: Option<&Bytes>) -> Option<Self> {
        let (kind, mut r) = open(key?)?;
        match kind {
            OFFSET | OLD_OFFSET => {
                let key = OffsetCommitKey::decode(&mut r, 0).ok()?;
                let value = match value {
                    None => None,
                    Some(value) => Some(committed(value)?),
                };
                Some(Self::Offset {
                    group: key.group.detach(),
                    topic: key.topic.detach(),
                    partition: key.partition,
                    value,
                })
            }
            GROUP => {
                let key = GroupMetadataKey::decode(&mut r, 0).ok()?;
                let value = match value {
                    None => None,
                    Some(value) => {
                        let (version, mut r) = open(value)?;
                        Some(GroupMetadataValue::decode(&mut r, version).ok()?)
                    }
                };
                Some(Self::Group {
                    group: key.group.detach(),
                    value,
                })
            }
            _ => None,
        }
    }
}

fn committed(value: &Bytes) -> Option<Committed> {
    let (version, mut r) = open(value)?;
    let value = OffsetCommitValue::decode(&mut r, version).ok()?;
    Some(Committed {
        topic_id: value.topic_id,
        offset: value.offset,
        leader_epoch: value.leader_epoch,
        metadata: value.metadata.detach(),
        timestamp: value.commit_timestamp,
        expires_at: (value.expires_at >= 0).then_some(value.expires_at),
    })
}

impl Classic {
    /// A group, as it was when it was written.
    pub(super) fn read(name: Str, value: &GroupMetadataValue) -> Self {
        let protocol = value.protocol.clone().unwrap_or_default();
        let members = value.members.iter().map(|one| member(&protocol, one));
        let mut group = Self::new(name);
        group.members = members.map(|member| (member.id.clone(), member)).collect();
        group.generation = value.generation;
        group.protocol_type = Some(value.protocol_type.detach()).filter(|name| !name.is_empty());
        group.protocol = value.protocol.as_ref().map(Str::detach);
        group.leader = value.leader.as_ref().map(Str::detach);
        group.leader = group.leader.filter(|id| !id.is_empty());
        let empty = group.members.is_empty();
        group.emptied = empty.then_some(Wall(value.current_state_timestamp));
        mutant!(EmptiedForgotten => group.emptied = None);
        group.phase = if empty { Phase::Empty } else { Phase::Stable };
        group
    }

    /// True if another that was read back would be written as this one.
    pub(super) fn reads_as(&self, other: &Self) -> bool {
        let value = |group| Entry::of(group, Wall(0)).record(Wall(0)).value;
        self.emptied == other.emptied && value(self) == value(other)
    }
}

/// A member, as it was when its group was written.
fn member(protocol: &Str, written: &MemberMetadata) -> Member {
    let millis = |ms: i32| core::time::Duration::from_millis(ms.max(0) as u64);
    Member {
        id: written.member_id.detach(),
        instance: written.group_instance_id.as_ref().map(Str::detach),
        client_id: written.client_id.detach(),
        client_host: written.client_host.detach(),
        session_timeout: millis(written.session_timeout),
        rebalance_timeout: millis(written.rebalance_timeout),
        protocols: alloc::vec![(
            protocol.detach(),
            Bytes::copy_from_slice(&written.subscription)
        )],
        assignment: Bytes::copy_from_slice(&written.assignment),
        join: None,
        sync: None,
    }
}

/// The number that a key or a value begins with, and what follows it.
pub(super) fn open(bytes: &Bytes) -> Option<(i16, Reader)> {
    let budget = bytes.len().saturating_mul(64).saturating_add(4096);
    let mut r = Reader::new(bytes.clone(), budget);
    let first = r.i16().ok()?;
    Some((first, r))
}

/// Decodes a value. Returns `Some(None)` for a tombstone, and `None` for a value that cannot be read.
pub(super) fn decode_optional<M: Message, T>(
    value: Option<&Bytes>,
    convert: impl FnOnce(M) -> T,
) -> Option<Option<T>> {
    let Some(value) = value else {
        return Some(None);
    };
    let (version, mut reader) = open(value)?;
    Some(Some(convert(M::decode(&mut reader, version).ok()?)))
}

/// A key or a value that begins with this number.
pub(super) fn bytes<M: Message>(first: i16, message: &M, version: i16) -> Bytes {
    let mut w = Writer::new();
    w.i16(first);
    message
        .encode(&mut w, version)
        .expect("what a coordinator writes can be expressed");
    w.into_parts().0
}
