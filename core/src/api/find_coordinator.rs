//! FindCoordinator: which broker answers for a group. The first to ask has the offsets topic created.

use alloc::string::ToString;
use alloc::vec::Vec;

use crate::api::once::once;
use crate::api::topics::create_needed;
use crate::api::{Asked, Body, Response};
use crate::config::Config;
use crate::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC, partition_of};
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::mutant::{self, Mutant};
use crate::output::Output;
use crate::replica::Replicas;
use crate::turn::Turn;
use crate::waiting::Then;
use crate::wire::generated::create_topics_request::{CreatableTopic, CreatableTopicConfig};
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
        turn.push(Output::Close(asked.id.conn));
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
        if let Ok((topic, number, leader)) = leader
            && leader == turn.me()
            && replicas.others_may_lead(turn, topic, number)
            && !mutant::is(Mutant::DeposedCoordinates)
        {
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

/// The topic of coordinators of this name, as it is to be created, whoever asks for it first; `None` if it is none.
pub(crate) fn internal_topic(config: &Config, name: &Str) -> Option<CreatableTopic> {
    let setting = |name: &'static str, value: Str| CreatableTopicConfig {
        name: Str::from_static(name),
        value: Some(value),
        ..CreatableTopicConfig::default()
    };
    let number = |name: &'static str, value: u32| setting(name, value.to_string().into());
    let mut configs = Vec::from([setting("cleanup.policy", Str::from_static("compact"))]);
    let (num_partitions, replication_factor, segment_bytes);
    if *name == OFFSETS_TOPIC {
        configs.push(setting("compression.type", Str::from_static("producer")));
        num_partitions = config.offsets_partitions;
        replication_factor = config.offsets_replication_factor;
        segment_bytes = config.offsets_segment_bytes;
    } else if *name == TRANSACTIONS_TOPIC {
        configs.push(setting(
            "compression.type",
            Str::from_static("uncompressed"),
        ));
        let least = config.transactions_min_insync_replicas.unsigned_abs();
        configs.push(number("min.insync.replicas", least));
        configs.push(setting(
            "unclean.leader.election.enable",
            Str::from_static("false"),
        ));
        num_partitions = config.transactions_partitions;
        replication_factor = config.transactions_replication_factor;
        segment_bytes = config.transactions_segment_bytes;
    } else {
        return None;
    }
    configs.extend(segment_bytes.map(|bytes| number("segment.bytes", bytes)));
    Some(CreatableTopic {
        name: name.clone(),
        num_partitions,
        replication_factor,
        configs,
        ..CreatableTopic::default()
    })
}

/// Has a topic of coordinators created; the request goes on once it is there. With fewer replicas than it is to have, it would have fewer for ever:
/// who asks is refused until there have been enough brokers.
pub(super) fn create_internal(
    turn: &mut Turn<'_>,
    asked: &Asked,
    name: Str,
    body: Body,
    refused: Response,
) {
    let mut topic = internal_topic(turn.config, &name);
    let known = turn.image.brokers.len();
    if mutant::is(Mutant::OffsetsOnWhoIsThere)
        && let Some(topic) = &mut topic
    {
        topic.replication_factor = topic.replication_factor.min(known as i16);
    }
    let Some(topic) = topic.filter(|topic| known >= topic.replication_factor as usize) else {
        return turn.reply(asked.id, refused);
    };
    let then = Then::again(asked.again(body), Some(refused));
    create_needed(turn, asked.id, Vec::from([topic]), then);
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
