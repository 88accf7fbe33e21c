//! FindCoordinator: which broker answers for a group. The first to ask has the offsets topic created.

use crate::effect::Effect;
use crate::error::ErrorCode;
use crate::handlers::internal_topics::create_internal;
use crate::handlers::once::once;
use crate::ids::BrokerId;
use crate::mutant;
use crate::names::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC, partition_of};
use crate::protocol::{Asked, Body, Response};
use crate::replica::Replicas;
use crate::turn::Turn;
use crate::wire::generated::find_coordinator_response::Coordinator;
use crate::wire::generated::{FindCoordinatorRequest, FindCoordinatorResponse};
use crate::wire::{Str, Uuid};

/// `key_type` of a group; 2 is a share group's.
const GROUP: i8 = 0;

/// `key_type` of a transaction.
const TRANSACTION: i8 = 1;

pub(crate) fn find_coordinator(
    turn: &mut Turn<'_>,
    replicas: &Replicas,
    asked: &Asked,
    request: &FindCoordinatorRequest,
) {
    let wanted = topic_of(request.key_type);
    let missing = wanted.filter(|topic| !turn.image.topics.contains_key(topic));
    if let Some(topic) = missing {
        let kept = FindCoordinatorRequest {
            key: request.key.detach(),
            key_type: request.key_type,
            coordinator_keys: request.coordinator_keys.iter().map(Str::detach).collect(),
            ..FindCoordinatorRequest::default()
        };
        let (refused, _) = coordinators_of(turn, replicas, asked, &kept);
        let refused = Response::FindCoordinator(refused);
        return create_internal(turn, asked, topic, Body::FindCoordinator(kept), refused);
    }
    let (response, knows) = coordinators_of(turn, replicas, asked, request);
    turn.reply(asked.id, Response::FindCoordinator(response));
    // As with Metadata: who has a connection here would ask nobody else, and others may know.
    if !knows && !turn.park.produces(asked.id.conn) {
        turn.push(Effect::Close(asked.id.conn));
    }
}

/// The topic in whose partitions the coordinators of this kind live.
fn topic_of(key_type: i8) -> Option<Str> {
    match key_type {
        GROUP => Some(OFFSETS_TOPIC),
        TRANSACTION => Some(TRANSACTIONS_TOPIC),
        _ => None,
    }
}

/// Who answers for what is asked; false if this broker did, and others may have been elected in its place.
fn coordinators_of(
    turn: &Turn<'_>,
    replicas: &Replicas,
    asked: &Asked,
    request: &FindCoordinatorRequest,
) -> (FindCoordinatorResponse, bool) {
    let mut response = FindCoordinatorResponse::default();
    let mut knows = true;
    let mut row = |key: &Str| {
        let leader = coordinator_of(turn, request.key_type, key);
        let may_be_deposed = leader.is_ok_and(|(topic, number, leader)| {
            leader == turn.me() && replicas.may_be_replaced(turn, topic, number)
        });
        mutant!(DeposedCoordinates => may_be_deposed = false);
        if may_be_deposed {
            knows = false;
            let why = "this broker cannot confirm that it is still the coordinator; retry";
            return refused(key, ErrorCode::CoordinatorNotAvailable, why);
        }
        match leader {
            Ok((.., leader)) => coordinates(turn, asked.client.listener, key, leader),
            Err((code, why)) => refused(key, code, why),
        }
    };
    if asked.version >= 4 {
        let keys = once(&request.coordinator_keys, |key| *key);
        response.coordinators = keys.map(row).collect();
    } else {
        let row = row(&request.key);
        response.error_code = row.error_code;
        response.error_message = row.error_message;
        response.node_id = row.node_id;
        response.host = row.host;
        response.port = row.port;
    }
    (response, knows)
}

/// The partition whose leader answers for `key`, and that leader.
///
/// # Errors
/// Why nobody does.
fn coordinator_of(
    turn: &Turn<'_>,
    key_type: i8,
    key: &Str,
) -> Result<(Uuid, i32, BrokerId), (ErrorCode, &'static str)> {
    let unavailable = ErrorCode::CoordinatorNotAvailable;
    let Some(topic) = topic_of(key_type) else {
        let why = "unsupported key type: only groups and transactional ids have coordinators";
        return Err((unavailable, why));
    };
    if key.is_empty() && key_type == TRANSACTION {
        let why = "a transactional id cannot be empty";
        return Err((ErrorCode::InvalidRequest, why));
    }
    let leader = turn.image.topics.get(&topic).and_then(|topic| {
        let number = partition_of(key, topic.partitions.len());
        let leader = topic.partitions.get(number as usize)?.leader?;
        Some((topic.id, number, leader))
    });
    leader.ok_or((unavailable, "the coordinator's partition has no leader"))
}

/// A broker that answers for `key`.
fn coordinates(turn: &Turn<'_>, listener: u16, key: &Str, id: BrokerId) -> Coordinator {
    let Some(at) = turn.endpoint(id, listener) else {
        return refused(
            key,
            ErrorCode::CoordinatorNotAvailable,
            "the coordinator is not known yet",
        );
    };
    Coordinator {
        key: key.detach(),
        node_id: id.0,
        host: at.host.clone(),
        port: i32::from(at.port),
        ..Coordinator::default()
    }
}

fn refused(key: &Str, code: ErrorCode, why: &'static str) -> Coordinator {
    Coordinator {
        key: key.detach(),
        node_id: -1,
        port: -1,
        error_code: code.code(),
        error_message: Some(Str::from_static(why)),
        ..Coordinator::default()
    }
}
