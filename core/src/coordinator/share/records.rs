//! The records of share groups in `__consumer_offsets`. Those of members are in Kafka's formats.

use bytes::Bytes;

use super::{LastMember, ShareMember};
use crate::coordinator::records::{bytes, decode_optional, open};
use crate::records::build::NewRecord;
use crate::records::read::StoredRecord;
use crate::share::encode_progress;
use crate::time::Wall;
use crate::wire::generated::{
    ShareBlockKey, ShareBlockValue, ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue,
    ShareGroupMetadataKey, ShareGroupMetadataValue, SharePartitionKey, SharePartitionValue,
    ShareProgress,
};
use crate::wire::{Message, Str, Uuid};

const MEMBER: i16 = 10;
const EPOCH: i16 = 11;
const PARTITION: i16 = 9000;
const BLOCK: i16 = 9001;

/// One record of a group. `None` is a tombstone.
#[derive(Clone, Debug)]
pub(super) enum Change {
    Epoch(Option<(i32, LastMember)>),
    Member(Str, Option<ShareMember>),
    Partition((Uuid, i32), Option<SharePartitionValue>),
    Block((Uuid, i32), i64, Option<Bytes>),
}

impl Change {
    /// Returns the state of a partition that no leader has loaded.
    pub(super) fn unloaded(key: (Uuid, i32), progress: &ShareProgress) -> Self {
        let header = SharePartitionValue {
            leader_epoch: -1,
            token: -1,
            lost_loads: 0,
            sequence: 0,
            progress: encode_progress(progress),
        };
        Self::Partition(key, Some(header))
    }

    pub(super) fn record(&self, group: &Str, wall: Wall) -> NewRecord {
        let group_id = group.clone();
        let (key, value) = match self.clone() {
            Self::Epoch(epoch) => {
                let value = epoch.map(|(epoch, last)| {
                    bytes(
                        0,
                        &ShareGroupMetadataValue {
                            epoch,
                            metadata_hash: 0,
                            emptied_at: last.left_at,
                            last_topics: last.topics.into_iter().collect(),
                        },
                        0,
                    )
                });
                (bytes(EPOCH, &ShareGroupMetadataKey { group_id }, 0), value)
            }
            Self::Member(member_id, member) => {
                let value = member.map(|member| ShareGroupMemberMetadataValue {
                    rack_id: member.rack,
                    client_id: member.client_id,
                    client_host: member.client_host,
                    subscribed_topic_names: member.topics.into_iter().collect(),
                });
                (
                    bytes(
                        MEMBER,
                        &ShareGroupMemberMetadataKey {
                            group_id,
                            member_id,
                        },
                        0,
                    ),
                    value.map(|value| bytes(0, &value, 0)),
                )
            }
            Self::Partition((topic_id, partition), value) => (
                bytes(
                    PARTITION,
                    &SharePartitionKey {
                        group_id,
                        topic_id,
                        partition,
                    },
                    0,
                ),
                value.map(|value| bytes(0, &value, 0)),
            ),
            Self::Block((topic_id, partition), index, records) => {
                let value = records.map(|records| bytes(0, &ShareBlockValue { records }, 0));
                (
                    bytes(
                        BLOCK,
                        &ShareBlockKey {
                            group_id,
                            topic_id,
                            partition,
                            index,
                        },
                        0,
                    ),
                    value,
                )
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
        let value = record.value.as_ref();
        Some(match kind {
            EPOCH => {
                let key = ShareGroupMetadataKey::decode(&mut key, 0).ok()?;
                (
                    key.group_id,
                    Self::Epoch(decode_optional(value, |value: ShareGroupMetadataValue| {
                        let last = LastMember {
                            left_at: value.emptied_at,
                            topics: value.last_topics.iter().map(Str::detach).collect(),
                        };
                        (value.epoch, last)
                    })?),
                )
            }
            MEMBER => {
                let key = ShareGroupMemberMetadataKey::decode(&mut key, 0).ok()?;
                let member =
                    decode_optional(value, |value: ShareGroupMemberMetadataValue| ShareMember {
                        rack: value.rack_id.as_ref().map(Str::detach),
                        client_id: value.client_id.detach(),
                        client_host: value.client_host.detach(),
                        topics: value
                            .subscribed_topic_names
                            .iter()
                            .map(Str::detach)
                            .collect(),
                    })?;
                (key.group_id, Self::Member(key.member_id.detach(), member))
            }
            PARTITION => {
                let key = SharePartitionKey::decode(&mut key, 0).ok()?;
                let header =
                    decode_optional(value, |value: SharePartitionValue| SharePartitionValue {
                        progress: Bytes::copy_from_slice(&value.progress),
                        ..value
                    })?;
                (
                    key.group_id,
                    Self::Partition((key.topic_id, key.partition), header),
                )
            }
            BLOCK => {
                let key = ShareBlockKey::decode(&mut key, 0).ok()?;
                let records = decode_optional(value, |value: ShareBlockValue| value.records)?;
                (
                    key.group_id,
                    Self::Block((key.topic_id, key.partition), key.index, records),
                )
            }
            _ => return None,
        })
    }
}
