//! The group APIs: each finds its coordinator, lets it decide, or says why there is none.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;

use crate::coordinator::{
    Classic, Context, Coordinators, GroupLimits, Groups, Join, join_refused, reply_committed,
    sync_refused,
};
use crate::error::ErrorCode;
use crate::handlers::once::once;
use crate::handlers::operations;
use crate::notice::Phase;
use crate::protocol::{Asked, Response};
use crate::replica::ReplicaTable;
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::delete_groups_response::DeletableGroupResult;
use crate::wire::generated::describe_groups_response::{DescribedGroup, DescribedGroupMember};
use crate::wire::generated::list_groups_response::ListedGroup;
use crate::wire::generated::{
    DeleteGroupsRequest, DeleteGroupsResponse, DescribeGroupsRequest, DescribeGroupsResponse,
    HeartbeatRequest, HeartbeatResponse, JoinGroupRequest, LeaveGroupRequest, LeaveGroupResponse,
    ListGroupsRequest, ListGroupsResponse, SyncGroupRequest,
};

/// Bytes of a client's name that the ids of its members begin with: with all of one that is as long as a name may be, they would be longer.
const NAMED: usize = 255;

pub(crate) fn join_group(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &JoinGroupRequest,
) {
    let new_id = if request.member_id.is_empty() {
        // Assignors sort by member id, so a static member must keep its place after a restart.
        let prefix = request.group_instance_id.as_ref();
        let prefix = prefix.unwrap_or(&asked.client.id).as_str();
        let named = &prefix[..prefix.floor_char_boundary(NAMED)];
        Str::from(format!("{named}-{}", turn.next_id()))
    } else {
        Str::default()
    };
    let join = Join::new(asked, request, new_id, GroupLimits::of(turn.config));
    let context = Context::of(turn);
    let decided =
        coordinators.decide_for_member(turn, replicas, &request.group_id, |groups, fx| {
            groups.route_join(context, &join, fx)
        });
    if let Err(code) = decided {
        let refused = join_refused(asked.version, code, request.member_id.detach());
        turn.reply(asked.id, refused);
    }
}

pub(crate) fn sync_group(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &SyncGroupRequest,
) {
    let context = Context::of(turn);
    let decided =
        coordinators.decide_for_member(turn, replicas, &request.group_id, |groups, fx| {
            groups.route_sync(context, asked, request, fx)
        });
    if let Err(code) = decided {
        // Java consumers treat COORDINATOR_LOAD_IN_PROGRESS as fatal here, so Kafka replaces it too.
        let code = match code {
            ErrorCode::CoordinatorLoadInProgress => ErrorCode::RebalanceInProgress,
            code => code,
        };
        turn.reply(asked.id, sync_refused(code));
    }
}

pub(crate) fn heartbeat(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &HeartbeatRequest,
) {
    let context = Context::of(turn);
    let decided =
        coordinators.decide_for_member(turn, replicas, &request.group_id, |groups, fx| {
            groups.route_heartbeat(context, asked, request, fx)
        });
    if let Err(code) = decided {
        // A coordinator that is loading does not know its members yet: it asks them to go on (as Kafka does).
        let code = if code == ErrorCode::CoordinatorLoadInProgress {
            ErrorCode::None
        } else {
            code
        };
        let response = HeartbeatResponse {
            error_code: code.code(),
            ..HeartbeatResponse::default()
        };
        turn.reply(asked.id, Response::Heartbeat(response));
    }
}

pub(crate) fn leave_group(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &LeaveGroupRequest,
) {
    let decided =
        coordinators.decide_for_member(turn, replicas, &request.group_id, |groups, fx| {
            groups.route_leave(asked, request, fx)
        });
    if let Err(code) = decided {
        let response = LeaveGroupResponse {
            error_code: code.code(),
            ..LeaveGroupResponse::default()
        };
        turn.reply(asked.id, Response::LeaveGroup(response));
    }
}

pub(crate) fn list_groups(
    turn: &Turn<'_>,
    replicas: &ReplicaTable,
    coordinators: &Coordinators,
    request: &ListGroupsRequest,
) -> Response {
    if !coordinators.can_list(turn, replicas) {
        // Whoever were told of some would take the others for gone.
        return Response::ListGroups(ListGroupsResponse {
            error_code: ErrorCode::CoordinatorLoadInProgress.code(),
            ..ListGroupsResponse::default()
        });
    }
    let named = |filter: &[Str], value: &str| {
        let mut names = filter.iter();
        filter.is_empty() || names.any(|one| one.as_str().eq_ignore_ascii_case(value))
    };
    // There may be many names, and as many groups: it is looked once for each phase.
    let is_classic = named(&request.types_filter, "classic");
    let is_consumer = named(&request.types_filter, "consumer");
    let is_share = named(&request.types_filter, "share");
    let is_streams = named(&request.types_filter, "streams");
    let mut phases: BTreeMap<&str, bool> = BTreeMap::new();
    let mut wanted = |phase: &'static str| {
        let is_named = || named(&request.states_filter, phase);
        *phases.entry(phase).or_insert_with(is_named)
    };
    let mut groups = Vec::new();
    for coordinator in coordinators.ready() {
        let state = &coordinator.state;
        for (name, group) in &state.groups {
            let phase = group.phase.name();
            if is_classic && wanted(phase) {
                groups.push(ListedGroup {
                    group_id: name.clone(),
                    protocol_type: group.protocol_type.clone().unwrap_or_default(),
                    group_state: Str::from_static(phase),
                    group_type: Str::from_static("classic"),
                    ..ListedGroup::default()
                });
            }
        }
        for (name, group) in state.consumer_groups.iter().filter(|_| is_consumer) {
            let group_state = group.state().name();
            if wanted(group_state) {
                groups.push(ListedGroup {
                    group_id: name.clone(),
                    protocol_type: Str::from_static("consumer"),
                    group_state: Str::from_static(group_state),
                    group_type: Str::from_static("consumer"),
                    ..ListedGroup::default()
                });
            }
        }
        for (name, group) in state.share_groups.iter().filter(|_| is_share) {
            if wanted(group.state()) {
                groups.push(ListedGroup {
                    group_id: name.clone(),
                    protocol_type: Str::from_static("share"),
                    group_state: Str::from_static(group.state()),
                    group_type: Str::from_static("share"),
                    ..ListedGroup::default()
                });
            }
        }
        for (name, group) in state.streams_groups.iter().filter(|_| is_streams) {
            let group_state = group.state().name();
            if wanted(group_state) {
                groups.push(ListedGroup {
                    group_id: name.clone(),
                    protocol_type: Str::from_static("streams"),
                    group_state: Str::from_static(group_state),
                    group_type: Str::from_static("streams"),
                    ..ListedGroup::default()
                });
            }
        }
        // A group that only ever committed offsets has no members to speak of.
        let others = state.offsets.keys().chain(state.pending.groups());
        let others: BTreeSet<&Str> = others
            .filter(|name| !state.streams_groups.contains_key(*name))
            .filter(|name| {
                !state.groups.contains_key(*name) && !state.consumer_groups.contains_key(*name)
            })
            .collect();
        for name in others {
            if is_classic && wanted("Empty") {
                groups.push(ListedGroup {
                    group_id: name.clone(),
                    group_state: Str::from_static("Empty"),
                    group_type: Str::from_static("classic"),
                    ..ListedGroup::default()
                });
            }
        }
    }
    Response::ListGroups(ListGroupsResponse {
        groups,
        ..ListGroupsResponse::default()
    })
}

pub(crate) fn describe_groups(
    turn: &Turn<'_>,
    replicas: &ReplicaTable,
    coordinators: &Coordinators,
    version: i16,
    request: &DescribeGroupsRequest,
) -> Response {
    let groups = once(&request.groups, |name| *name).map(|name| {
        let state = coordinators.of(turn, replicas, name);
        let mut row = describe_group(version, name, state.map(|coordinator| &coordinator.state));
        if request.include_authorized_operations && row.error_code == 0 {
            row.authorized_operations = operations::GROUP;
        }
        row
    });
    Response::DescribeGroups(DescribeGroupsResponse {
        groups: groups.collect(),
        ..DescribeGroupsResponse::default()
    })
}

fn describe_group(version: i16, name: &Str, state: Result<&Groups, ErrorCode>) -> DescribedGroup {
    let refused = |code: ErrorCode| DescribedGroup {
        error_code: code.code(),
        group_id: name.detach(),
        ..DescribedGroup::default()
    };
    let state = match state {
        Ok(state) => state,
        Err(code) => return refused(code),
    };
    let is_of_another_type = state.consumer_groups.contains_key(name)
        || state.streams_groups.contains_key(name)
        || state.share_groups.contains_key(name);
    match state.groups.get(name) {
        Some(group) => described(group),
        None if is_of_another_type && version >= 6 => DescribedGroup {
            error_message: Some(Str::from_static("the group is not a classic group")),
            group_state: Str::from_static("Dead"),
            ..refused(ErrorCode::GroupIdNotFound)
        },
        None if state.has_offsets(name) && !is_of_another_type => DescribedGroup {
            group_id: name.detach(),
            group_state: Str::from_static("Empty"),
            ..DescribedGroup::default()
        },
        // KIP-1043: later versions tell a group that is not there from one that is empty.
        None if version >= 6 => DescribedGroup {
            error_message: Some(Str::from(format!("Group {name} not found."))),
            group_state: Str::from_static("Dead"),
            ..refused(ErrorCode::GroupIdNotFound)
        },
        None => DescribedGroup {
            group_state: Str::from_static("Dead"),
            ..refused(ErrorCode::None)
        },
    }
}

pub(crate) fn delete_groups(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: &DeleteGroupsRequest,
) {
    let mut response = DeleteGroupsResponse::default();
    let mut logs = BTreeSet::new();
    for name in once(&request.groups_names, |name| *name) {
        let mut code = ErrorCode::None;
        let decided = coordinators.decide(turn, replicas, name, |groups, fx| {
            code = groups.delete(name, fx);
            logs.insert(fx.log);
        });
        response.results.push(DeletableGroupResult {
            group_id: name.detach(),
            error_code: decided.map_or_else(ErrorCode::code, |()| code.code()),
            ..DeletableGroupResult::default()
        });
    }
    let response = Response::DeleteGroups(response);
    reply_committed(turn, replicas, asked.id, logs, response);
}

fn described(group: &Classic) -> DescribedGroup {
    let protocol = group.protocol.clone().unwrap_or_default();
    let settled = group.phase == Phase::Stable;
    let members = group.members.values().map(|member| DescribedGroupMember {
        member_id: member.id.clone(),
        group_instance_id: member.instance.clone(),
        client_id: member.client_id.clone(),
        client_host: member.client_host.clone(),
        member_metadata: if settled {
            member.metadata(&protocol)
        } else {
            bytes::Bytes::new()
        },
        member_assignment: if settled {
            member.assignment.clone()
        } else {
            bytes::Bytes::new()
        },
        ..DescribedGroupMember::default()
    });
    DescribedGroup {
        group_id: group.name.clone(),
        group_state: Str::from_static(group.phase.name()),
        protocol_type: group.protocol_type.clone().unwrap_or_default(),
        protocol_data: if settled {
            protocol.clone()
        } else {
            Str::default()
        },
        members: members.collect(),
        ..DescribedGroup::default()
    }
}
