//! Metadata: brokers, topics, leaders. A topic that does not exist may be created on the way.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use crate::effect::Effect;
use crate::error::ErrorCode;
use crate::handlers::internal_topics::internal_topic;
use crate::handlers::once::once;
use crate::handlers::operations;
use crate::handlers::topics::{create, create_needed};
use crate::ids::BrokerId;
use crate::image::{Endpoint, PartitionImage, Topic, illegal_name, is_reserved};
use crate::membership::Gone;
use crate::mutant;
use crate::names::is_internal;
use crate::protocol::{Asked, Body, Response};
use crate::quorum::QuorumRole;
use crate::replica::Replicas;
use crate::turn::{Then, Turn};
use crate::wire::generated::create_topics_request::CreatableTopic;
use crate::wire::generated::metadata_response::{
    MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use crate::wire::generated::{MetadataRequest, MetadataResponse};
use crate::wire::{Str, Uuid};

/// The first version that says whether topics are to be created.
const SAYS_WHETHER_TO_CREATE: i16 = 4;

pub(crate) fn metadata(
    turn: &mut Turn<'_>,
    replicas: &Replicas,
    asked: &Asked,
    request: MetadataRequest,
) {
    if request.allow_auto_topic_creation || asked.version < SAYS_WHETHER_TO_CREATE {
        let missing = missing_topics(turn, &request);
        if !missing.is_empty() && asked.version >= SAYS_WHETHER_TO_CREATE {
            return create_missing(turn, asked, request, missing);
        }
        if !missing.is_empty() {
            // Clients of old want to know what there is, as Kafka tells them, and ask again if they need it.
            let topics = creatable(turn, missing);
            create(turn, asked, topics);
        }
    }
    let mut response = describe(turn, asked, &request);
    let knows = withhold_leaders(turn, replicas, &mut response);
    turn.reply(asked.id, Response::Metadata(response));
    // Who does not hear what became of its records sends them again, and it will ask again.
    if !knows && !turn.park.produces(asked.id.conn) {
        turn.push(Effect::Close(asked.id.conn));
    }
}

/// Names no leader that clients would come back from with nothing: another broker that seems to have died, and this one where it
/// may have been deposed or its log has failed. False if it may have been deposed: others may know who leads now, and a client that
/// has a connection here would ask nobody else.
fn withhold_leaders(turn: &Turn<'_>, replicas: &Replicas, response: &mut MetadataResponse) -> bool {
    let may_be_gone = |id: &BrokerId| Gone::may_be_gone(turn, *id);
    let gone: Vec<_> = turn
        .image
        .brokers
        .keys()
        .copied()
        .filter(may_be_gone)
        .collect();
    if gone.is_empty() && !replicas.may_any_be_replaced() {
        return true;
    }
    let me = turn.me();
    let mut knows = true;
    for topic in &mut response.topics {
        for partition in &mut topic.partitions {
            let leader = BrokerId(partition.leader_id);
            let deposed = leader == me
                && replicas.may_be_replaced(turn, topic.topic_id, partition.partition_index);
            if deposed || gone.contains(&leader) {
                name_no_leader(partition);
            }
            knows &= !deposed;
            tell_failed(turn, replicas, topic.topic_id, partition);
        }
    }
    knows
}

/// A replica whose log has failed here is offline and leads nothing, as in Kafka (KIP-112), though the metadata has it lead as long as
/// nobody else can. One that merely takes in nothing for now is named: it can be read.
pub(super) fn tell_failed(
    turn: &Turn<'_>,
    replicas: &Replicas,
    topic: Uuid,
    row: &mut MetadataResponsePartition,
) {
    let has_failed = replicas.table().has_failed(topic, row.partition_index);
    mutant!(FailedLooksLed => has_failed = false);
    if !has_failed {
        return;
    }
    let me = turn.me().0;
    if !row.offline_replicas.contains(&me) {
        row.offline_replicas.push(me);
    }
    if row.leader_id == me {
        name_no_leader(row);
    }
}

fn name_no_leader(row: &mut MetadataResponsePartition) {
    row.leader_id = -1;
    row.error_code = ErrorCode::LeaderNotAvailable.code();
}

/// Each but once, however often the request names it.
fn missing_topics(turn: &Turn<'_>, request: &MetadataRequest) -> BTreeSet<Str> {
    if !turn.config.auto_create_topics {
        return BTreeSet::new();
    }
    let topics = request.topics.iter().flatten();
    let names = topics.filter_map(|topic| topic.name.as_ref());
    let missing = |name: &&Str| {
        let may_be = illegal_name(name).is_none() && !is_reserved(name);
        may_be && !turn.image.topics.contains_key(*name)
    };
    names.filter(missing).map(Str::detach).collect()
}

/// Has the topics created, and handles the request again once they are there.
fn create_missing(
    turn: &mut Turn<'_>,
    asked: &Asked,
    mut request: MetadataRequest,
    missing: BTreeSet<Str>,
) {
    let topics = creatable(turn, missing);
    request.allow_auto_topic_creation = false;
    let again = asked.again(Body::Metadata(detach(request)));
    create_needed(turn, asked, topics, Then::again(again, None));
}

/// Returns the requests that create these topics automatically. As in Kafka, a default that this broker sets overrides the controller's.
fn creatable(turn: &mut Turn<'_>, names: BTreeSet<Str>) -> Vec<CreatableTopic> {
    let config = turn.config;
    let topic = |name: Str| {
        let internal = internal_topic(turn, &name);
        internal.unwrap_or_else(|| CreatableTopic {
            name,
            num_partitions: if config.sets_partitions {
                config.partitions
            } else {
                -1
            },
            replication_factor: if config.sets_replication_factor {
                config.replication_factor
            } else {
                -1
            },
            ..CreatableTopic::default()
        })
    };
    names.into_iter().map(topic).collect()
}

impl Turn<'_> {
    /// Where a broker is reached by who came in by this listener, if it has one of that name (KIP-103).
    pub(crate) fn endpoint(&self, broker: BrokerId, listener: u16) -> Option<&Endpoint> {
        let listener = self.config.advertised.get(usize::from(listener))?;
        let endpoints = &self.image.brokers.get(&broker)?.endpoints;
        endpoints.get(listener.listener.as_str())
    }
}

/// The answer, from the image as it is.
fn describe(turn: &Turn<'_>, asked: &Asked, request: &MetadataRequest) -> MetadataResponse {
    let (image, listener) = (turn.image, asked.client.listener);
    let brokers = image.alive().filter_map(|(id, broker)| {
        let at = turn.endpoint(id, listener)?;
        Some(MetadataResponseBroker {
            node_id: id.0,
            host: at.host.clone(),
            port: i32::from(at.port),
            rack: broker.rack.clone(),
            ..MetadataResponseBroker::default()
        })
    });
    let mut response = MetadataResponse {
        brokers: brokers.collect(),
        cluster_id: image.public_cluster_id(),
        controller_id: controller_id(turn),
        topics: describe_topics(turn, asked, request),
        ..MetadataResponse::default()
    };
    if request.include_cluster_authorized_operations {
        response.cluster_authorized_operations = operations::CLUSTER;
    }
    let asked = request.include_topic_authorized_operations;
    // Rights are to names, whether or not there is such a topic.
    let named = response
        .topics
        .iter_mut()
        .filter(|topic| topic.name.is_some());
    named
        .filter(|_| asked)
        .for_each(|topic| topic.topic_authorized_operations = operations::TOPIC);
    response
}

/// Whom admin clients turn to: the active controller if it is a broker, and otherwise this broker, which forwards to it. -1 if none is known.
pub(super) fn controller_id(turn: &Turn<'_>) -> i32 {
    match turn.quorum {
        QuorumRole::Active { .. } => turn.me().0,
        QuorumRole::Follows { controller } if turn.image.is_alive(controller) => controller.0,
        QuorumRole::Follows { .. } if turn.image.is_alive(turn.me()) => turn.me().0,
        QuorumRole::Follows { .. } | QuorumRole::Leaderless => -1,
    }
}

fn describe_topics(
    turn: &Turn<'_>,
    asked: &Asked,
    request: &MetadataRequest,
) -> Vec<MetadataResponseTopic> {
    let listener = asked.client.listener;
    let all = match &request.topics {
        None => true,
        Some(topics) => {
            asked.version == 0 && topics.is_empty() && !turn.admitted.has_denied_rows(asked.id)
        }
    };
    if all {
        return turn
            .image
            .topics
            .iter()
            .map(|(name, topic)| describe_topic(turn, listener, name, topic))
            .collect();
    }
    let asked = request.topics.iter().flatten();
    once(asked, |topic| (topic.name.as_ref(), topic.topic_id))
        .map(|topic| describe_asked(turn, listener, topic.name.as_ref(), topic.topic_id))
        .collect()
}

fn describe_asked(
    turn: &Turn<'_>,
    listener: u16,
    name: Option<&Str>,
    id: Uuid,
) -> MetadataResponseTopic {
    let unknown = |code: ErrorCode| MetadataResponseTopic {
        error_code: code.code(),
        name: name.cloned(),
        topic_id: id,
        ..MetadataResponseTopic::default()
    };
    // Java's admin client asks by id with an empty name.
    match name.filter(|_| id == Uuid::ZERO) {
        Some(name) => match turn.image.topics.get(name) {
            Some(topic) => describe_topic(turn, listener, name, topic),
            None if illegal_name(name).is_some() => unknown(ErrorCode::InvalidTopic),
            None => unknown(ErrorCode::UnknownTopicOrPartition),
        },
        None => match turn.image.topic_by_id(id) {
            Some((name, topic)) => describe_topic(turn, listener, name, topic),
            None => unknown(ErrorCode::UnknownTopicId),
        },
    }
}

fn describe_topic(
    turn: &Turn<'_>,
    listener: u16,
    name: &Str,
    topic: &Topic,
) -> MetadataResponseTopic {
    let partitions = topic.partitions.iter().enumerate();
    MetadataResponseTopic {
        name: Some(name.clone()),
        topic_id: topic.id,
        is_internal: is_internal(name),
        partitions: partitions
            .map(|(number, partition)| describe_partition(turn, listener, number, partition))
            .collect(),
        ..MetadataResponseTopic::default()
    }
}

pub(super) fn describe_partition(
    turn: &Turn<'_>,
    listener: u16,
    number: usize,
    partition: &PartitionImage,
) -> MetadataResponsePartition {
    let alive = |broker: &BrokerId| turn.image.is_alive(*broker);
    let leader = partition.leader.filter(alive);
    let reached = leader.filter(|leader| turn.endpoint(*leader, listener).is_some());
    let code = match (leader, reached) {
        (Some(_), Some(_)) => ErrorCode::None,
        // Whoever came in by this listener does not find it.
        (Some(_), None) => ErrorCode::ListenerNotFound,
        (None, _) => ErrorCode::LeaderNotAvailable,
    };
    MetadataResponsePartition {
        error_code: code.code(),
        partition_index: number as i32,
        leader_id: reached.map_or(-1, |leader| leader.0),
        leader_epoch: partition.leader_epoch,
        replica_nodes: partition.replicas.iter().map(|broker| broker.0).collect(),
        isr_nodes: partition.isr.iter().map(|broker| broker.0).collect(),
        offline_replicas: partition
            .replicas
            .iter()
            .filter(|b| !alive(b))
            .map(|broker| broker.0)
            .collect(),
        ..MetadataResponsePartition::default()
    }
}

/// What the park keeps must not pin the request's frame.
fn detach(mut request: MetadataRequest) -> MetadataRequest {
    for topic in request.topics.iter_mut().flatten() {
        topic.name = topic.name.as_ref().map(Str::detach);
    }
    request
}
