//! The records of Streams groups in `__consumer_offsets`, in Kafka's formats.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::ToString;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;

use super::group::{Assignment, Basis, Epoch, Held, Member, Task, Tasks, by_subtopology};
use super::topology::Topology;
use crate::coordinator::MemberState;
use crate::coordinator::records::{bytes, open};
use crate::records::build::NewRecord;
use crate::records::read::StoredRecord;
use crate::time::Wall;
use crate::wire::generated::streams_group_current_member_assignment_value::TaskIds as HeldIds;
use crate::wire::generated::streams_group_member_metadata_value::{Endpoint, KeyValue};
use crate::wire::generated::streams_group_metadata_value::LastAssignmentConfig;
use crate::wire::generated::streams_group_target_assignment_member_value::TaskIds as TargetIds;
use crate::wire::generated::{
    StreamsGroupCurrentMemberAssignmentValue, StreamsGroupMemberMetadataKey,
    StreamsGroupMemberMetadataValue, StreamsGroupMetadataKey, StreamsGroupMetadataValue,
    StreamsGroupTargetAssignmentMemberValue, StreamsGroupTargetAssignmentMetadataValue,
};
use crate::wire::{Message, Str};

// The record types. A key is a group id, followed by a member id for `MEMBER`, `TARGET` and `ASSIGNMENT`.
const EPOCH: i16 = 17;
const MEMBER: i16 = 19;
const TARGET_EPOCH: i16 = 20;
const TARGET: i16 = 21;
const ASSIGNMENT: i16 = 22;
const TOPOLOGY: i16 = 23;

const STANDBY_REPLICAS: Str = Str::from_static("num.standby.replicas");

/// One record of a group. `None` is a tombstone.
#[derive(Clone, Debug)]
pub(super) enum Change {
    Epoch(Option<Epoch>),
    Topology(Option<Arc<Topology>>),
    TargetEpoch(Option<i32>),
    Member(Str, Option<Member>),
    Target(Str, Option<Tasks>),
    Assignment(Str, Option<Assignment>),
}

impl Change {
    pub(super) fn record(&self, group: &Str, wall: Wall) -> NewRecord {
        let (kind, member, value) = match self {
            Self::Epoch(epoch) => (EPOCH, None, encode(epoch.map(of_epoch))),
            Self::Topology(topology) => {
                let value = topology.as_ref().map(|one| bytes(0, &one.value, 0));
                (TOPOLOGY, None, value)
            }
            Self::TargetEpoch(epoch) => {
                let value = epoch.map(|epoch| StreamsGroupTargetAssignmentMetadataValue {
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
        };
        let group_id = group.clone();
        let key = match member.cloned() {
            None => bytes(kind, &StreamsGroupMetadataKey { group_id }, 0),
            Some(member_id) => {
                let key = StreamsGroupMemberMetadataKey {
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
        let (group, id) = match kind {
            EPOCH | TOPOLOGY | TARGET_EPOCH => {
                let key = StreamsGroupMetadataKey::decode(&mut key, 0).ok()?;
                (key.group_id, Str::default())
            }
            MEMBER | TARGET | ASSIGNMENT => {
                let key = StreamsGroupMemberMetadataKey::decode(&mut key, 0).ok()?;
                (key.group_id, key.member_id.detach())
            }
            _ => return None,
        };
        let value = record.value.as_ref();
        let change = match kind {
            EPOCH => Self::Epoch(decode(value, |one| to_epoch(one, Wall(record.timestamp)))?),
            TOPOLOGY => Self::Topology(decode(value, |one| Arc::new(Topology::new(one)))?),
            TARGET_EPOCH => Self::TargetEpoch(decode(
                value,
                |one: StreamsGroupTargetAssignmentMetadataValue| one.assignment_epoch,
            )?),
            MEMBER => Self::Member(id, decode(value, to_member)?),
            TARGET => Self::Target(id, decode(value, to_target)?),
            _ => Self::Assignment(id, decode(value, to_assignment)?),
        };
        Some((group.detach(), change))
    }
}

fn encode(value: Option<impl Message>) -> Option<Bytes> {
    value.map(|value| bytes(0, &value, 0))
}

/// Returns `Some(None)` for a tombstone, and `None` for a value that cannot be read.
fn decode<M: Message, T>(value: Option<&Bytes>, convert: impl FnOnce(M) -> T) -> Option<Option<T>> {
    let Some(value) = value else {
        return Some(None);
    };
    // The decoded strings share this copy, and not the buffer of the whole read.
    let (version, mut reader) = open(&Bytes::copy_from_slice(value))?;
    Some(Some(convert(M::decode(&mut reader, version).ok()?)))
}

fn of_epoch(epoch: Epoch) -> StreamsGroupMetadataValue {
    let standbys = LastAssignmentConfig {
        key: STANDBY_REPLICAS,
        value: epoch.basis.standby_replicas.to_string().into(),
    };
    StreamsGroupMetadataValue {
        epoch: epoch.number,
        metadata_hash: epoch.basis.layout_hash,
        validated_topology_epoch: epoch.basis.validated_topology.unwrap_or(-1),
        last_assignment_configs: Some(Vec::from([standbys])),
        ..Default::default()
    }
}

fn to_epoch(value: StreamsGroupMetadataValue, began: Wall) -> Epoch {
    let mut configs = value.last_assignment_configs.iter().flatten();
    let standbys = configs.find(|config| config.key == STANDBY_REPLICAS);
    let basis = Basis {
        validated_topology: Some(value.validated_topology_epoch).filter(|epoch| *epoch >= 0),
        layout_hash: value.metadata_hash,
        standby_replicas: standbys.and_then(|one| one.value.parse().ok()).unwrap_or(0),
    };
    Epoch {
        number: value.epoch,
        began,
        basis,
    }
}

fn of_member(member: &Member) -> StreamsGroupMemberMetadataValue {
    let member = member.clone();
    let tags = member.tags.into_iter();
    StreamsGroupMemberMetadataValue {
        instance_id: member.instance,
        rack_id: member.rack,
        client_id: member.client_id,
        client_host: member.client_host,
        rebalance_timeout_ms: member.rebalance_timeout_ms,
        topology_epoch: member.topology_epoch,
        process_id: member.process,
        user_endpoint: member.endpoint.map(|(host, port)| Endpoint { host, port }),
        client_tags: tags.map(|(key, value)| KeyValue { key, value }).collect(),
    }
}

fn to_member(value: StreamsGroupMemberMetadataValue) -> Member {
    let tags = value.client_tags.into_iter();
    Member {
        instance: value.instance_id,
        rack: value.rack_id,
        client_id: value.client_id,
        client_host: value.client_host,
        rebalance_timeout_ms: value.rebalance_timeout_ms,
        topology_epoch: value.topology_epoch,
        process: value.process_id,
        endpoint: value.user_endpoint.map(|one| (one.host, one.port)),
        tags: tags.map(|tag| (tag.key, tag.value)).collect(),
    }
}

fn of_target(target: &Tasks) -> StreamsGroupTargetAssignmentMemberValue {
    let row = |subtopology_id, partitions| TargetIds {
        subtopology_id,
        partitions,
    };
    StreamsGroupTargetAssignmentMemberValue {
        active_tasks: by_subtopology(&target.active, row),
        standby_tasks: by_subtopology(&target.standby, row),
        warmup_tasks: Vec::new(),
    }
}

fn to_target(value: StreamsGroupTargetAssignmentMemberValue) -> Tasks {
    let set = |rows: &[TargetIds]| {
        let rows = rows.iter();
        BTreeSet::from_iter(rows.flat_map(|row| tasks(&row.subtopology_id, &row.partitions)))
    };
    Tasks {
        active: set(&value.active_tasks),
        standby: set(&value.standby_tasks),
    }
}

fn of_assignment(assignment: &Assignment) -> StreamsGroupCurrentMemberAssignmentValue {
    let row = |subtopology_id, partitions| HeldIds {
        subtopology_id,
        partitions,
        ..HeldIds::default()
    };
    let active = |held: &Held| {
        let mut rows = by_subtopology(held.active.keys(), row);
        let mut epochs = held.active.values().copied();
        for row in &mut rows {
            row.assignment_epochs = Some(epochs.by_ref().take(row.partitions.len()).collect());
        }
        rows
    };
    StreamsGroupCurrentMemberAssignmentValue {
        member_epoch: assignment.epoch,
        previous_member_epoch: assignment.previous_epoch,
        // Kafka numbers these states from 1, and those of consumer groups from 0.
        state: assignment.state as i8 + 1,
        active_tasks: active(&assignment.assigned),
        standby_tasks: by_subtopology(&assignment.assigned.standby, row),
        active_tasks_pending_revocation: active(&assignment.revoking),
        standby_tasks_pending_revocation: by_subtopology(&assignment.revoking.standby, row),
        ..Default::default()
    }
}

fn to_assignment(value: StreamsGroupCurrentMemberAssignmentValue) -> Assignment {
    let held = |active_rows: &[HeldIds], standby_rows: &[HeldIds]| {
        let mut active = BTreeMap::new();
        for row in active_rows {
            let epochs = row.assignment_epochs.iter().flatten().copied();
            let epochs = epochs.chain(core::iter::repeat(value.member_epoch.max(0)));
            active.extend(tasks(&row.subtopology_id, &row.partitions).zip(epochs));
        }
        let standby = standby_rows.iter();
        let standby = standby.flat_map(|row| tasks(&row.subtopology_id, &row.partitions));
        Held {
            active,
            standby: standby.collect(),
        }
    };
    Assignment {
        epoch: value.member_epoch,
        previous_epoch: value.previous_member_epoch,
        state: match value.state {
            1 => MemberState::Stable,
            3 => MemberState::Unreleased,
            // For an unknown state this is the safe choice: the member must report what it owns.
            _ => MemberState::Unrevoked,
        },
        assigned: held(&value.active_tasks, &value.standby_tasks),
        revoking: held(
            &value.active_tasks_pending_revocation,
            &value.standby_tasks_pending_revocation,
        ),
    }
}

/// Returns the tasks in a row of a record or a request.
pub(super) fn tasks<'a>(id: &'a Str, partitions: &'a [i32]) -> impl Iterator<Item = Task> + 'a {
    partitions.iter().map(|&partition| (id.clone(), partition))
}
