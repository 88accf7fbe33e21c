//! CreateTopics and DeleteTopics: decided by the active controller, answered once the topics can be used.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::config::Config;
use crate::controller::{Changes, Controller, NewTopic, Ruling, plan_removal, plan_topic};
use crate::error::{ErrorCode, Reject};
use crate::handlers::MutationQuota;
use crate::handlers::once::{once, refuse_repeated_topic, repeated};
use crate::image::DEFAULT_REPLICAS;
use crate::protocol::{Asked, Decided};
use crate::turn::{Call, Then, Turn, Until};
use crate::wire::generated::create_topics_request::CreatableTopic;
use crate::wire::generated::create_topics_response::{CreatableTopicConfigs, CreatableTopicResult};
use crate::wire::generated::delete_topics_response::DeletableTopicResult;
use crate::wire::generated::{
    CreateTopicsRequest, CreateTopicsResponse, DeleteTopicsRequest, DeleteTopicsResponse,
};
use crate::wire::{Str, Uuid};

/// The longest that a request waits for topics that it needs.
const CREATION_WAIT_MS: i32 = 10_000;

/// Topics in one request up to which each is told of all its configs, and not only of those that were set: a small request must not ask
/// for an answer of any size.
const TOLD_ALL: usize = 1000;

pub(crate) fn create_topics(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    quota: &mut MutationQuota<'_>,
    request: &CreateTopicsRequest,
) -> Ruling<CreateTopicsResponse> {
    let mut response = CreateTopicsResponse::default();
    let mut made = Changes::new(request.validate_only);
    let repeated = repeated(request.topics.iter().map(|topic| &topic.name));
    for (before, topic) in request.topics.iter().enumerate() {
        let mut row = CreatableTopicResult {
            name: topic.name.detach(),
            error_message: None,
            ..CreatableTopicResult::default()
        };
        let (code, why) = made.plan(|| {
            refuse_repeated_topic(&repeated, &&topic.name)?;
            let image = controller.planned(turn.image);
            let planned = plan_topic(image, turn, &new_topic(topic), before)?;
            quota.charge(planned.partitions as usize)?;
            row.topic_id = planned.id;
            row.num_partitions = planned.partitions;
            row.replication_factor = planned.replication_factor;
            Ok(planned.records)
        });
        response.topics.push(if code == 0 {
            row.configs = Some(configs(
                turn,
                topic,
                request.topics.len() <= TOLD_ALL,
                row.replication_factor,
            ));
            row
        } else {
            CreatableTopicResult {
                name: row.name,
                error_code: code,
                error_message: why,
                ..CreatableTopicResult::default()
            }
        });
    }
    (response, controller.maybe_propose(turn, made.records()))
}

pub(crate) fn delete_topics(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    version: i16,
    quota: &mut MutationQuota<'_>,
    request: &DeleteTopicsRequest,
) -> Ruling<DeleteTopicsResponse> {
    let mut response = DeleteTopicsResponse::default();
    let mut records = Vec::new();
    let rows = doomed(version, request);
    // A name and an id may stand for the same topic.
    let image = controller.planned(turn.image);
    let identify = |&(name, id): &(Option<&Str>, Uuid)| match name {
        Some(name) if id == Uuid::ZERO => match image.topics.get(name) {
            Some(topic) => (None, topic.id),
            None => (Some(name.clone()), id),
        },
        _ => (name.cloned(), id),
    };
    let repeated = repeated(rows.iter().map(identify));
    for (name, topic_id) in once(rows, |row| *row) {
        let mut row = DeletableTopicResult {
            name: name.map(Str::detach),
            topic_id,
            ..DeletableTopicResult::default()
        };
        let planned = check_deletion_enabled(turn.config, version).and_then(|()| {
            refuse_repeated_topic(&repeated, &identify(&(name, topic_id)))?;
            let removal = plan_removal(image, row.name.as_ref(), topic_id)?;
            quota.charge(
                image
                    .topics
                    .get(&removal.0)
                    .map_or(0, |topic| topic.partitions.len()),
            )?;
            Ok(removal)
        });
        match planned {
            Ok((name, topic_id, record)) => {
                row.name = Some(name);
                row.topic_id = topic_id;
                records.push(record);
            }
            Err(reject) => {
                row.error_code = reject.code.code();
                row.error_message = Some(Str::from(reject.message));
            }
        }
        response.responses.push(row);
    }
    (response, controller.maybe_propose(turn, records))
}

/// Fails if this controller was started with `delete.topic.enable=false`.
fn check_deletion_enabled(config: &Config, version: i16) -> Result<(), Reject> {
    if config.deletes_topics {
        return Ok(());
    }
    Err(Reject {
        // Clients know TOPIC_DELETION_DISABLED from version 3 on.
        code: if version < 3 {
            ErrorCode::InvalidRequest
        } else {
            ErrorCode::TopicDeletionDisabled
        },
        message: "topic deletion is disabled: delete.topic.enable=false".into(),
    })
}

/// Has topics created that somebody needs, here or by the active controller, and handles the request again once
/// they are there, or once it is known that they will not be.
pub(super) fn create_needed(
    turn: &mut Turn<'_>,
    asked: &Asked,
    topics: Vec<CreatableTopic>,
    then: Then,
) {
    let names: BTreeSet<Str> = topics.iter().map(|topic| topic.name.clone()).collect();
    let until = Until::Topics {
        created: names,
        removed: BTreeSet::new(),
    };
    turn.park_until(asked.id, until, CREATION_WAIT_MS, then);
    create(turn, asked, topics);
}

/// Has topics created, and waits for nothing.
pub(super) fn create(turn: &mut Turn<'_>, asked: &Asked, topics: Vec<CreatableTopic>) {
    let names: BTreeSet<Str> = topics.iter().map(|topic| topic.name.clone()).collect();
    let call = Call::Create(names.clone());
    if turn.calls.any(|other| *other == call) {
        return;
    }
    let request = CreateTopicsRequest {
        topics,
        timeout_ms: CREATION_WAIT_MS,
        ..CreateTopicsRequest::default()
    };
    if !turn.create_topics_for(&asked.client, call, request) {
        turn.not_created(&names);
    }
}

impl Decided for CreateTopicsRequest {
    fn unanswered(&self, _: i16) -> CreateTopicsResponse {
        let row = |topic: &CreatableTopic| CreatableTopicResult {
            name: topic.name.detach(),
            ..CreatableTopicResult::default()
        };
        CreateTopicsResponse {
            topics: self.topics.iter().map(row).collect(),
            ..CreateTopicsResponse::default()
        }
    }
}

impl Decided for DeleteTopicsRequest {
    fn unanswered(&self, version: i16) -> DeleteTopicsResponse {
        let row = |(name, topic_id): (Option<&Str>, Uuid)| DeletableTopicResult {
            name: name.map(Str::detach),
            topic_id,
            ..DeletableTopicResult::default()
        };
        DeleteTopicsResponse {
            responses: once(doomed(version, self), |row| *row).map(row).collect(),
            ..DeleteTopicsResponse::default()
        }
    }
}

/// The topics that a request wants deleted: by name or by id.
fn doomed(version: i16, request: &DeleteTopicsRequest) -> Vec<(Option<&Str>, Uuid)> {
    if version >= 6 {
        let rows = request.topics.iter();
        rows.map(|row| (row.name.as_ref(), row.topic_id)).collect()
    } else {
        let names = request.topic_names.iter();
        names.map(|name| (Some(name), Uuid::ZERO)).collect()
    }
}

fn new_topic(topic: &CreatableTopic) -> NewTopic {
    let rows = topic.assignments.iter();
    let assignments = rows.map(|row| (row.partition_index, row.broker_ids.clone()));
    let mut assignments: Vec<(i32, Vec<i32>)> = assignments.collect();
    assignments.sort_by_key(|(number, _)| *number);
    NewTopic {
        name: topic.name.detach(),
        partitions: topic.num_partitions,
        replication_factor: topic.replication_factor,
        wanted_replicas: topic.wanted_replicas,
        assignments,
        restore: (!topic.restore_source.is_empty())
            .then(|| (topic.restore_source.clone(), topic.restored_logs.clone())),
        configs: topic
            .configs
            .iter()
            .map(|row| (row.name.detach(), row.value.as_ref().map(Str::detach)))
            .collect(),
    }
}

/// What holds for a new topic (KIP-525): all of it, or what was set.
fn configs(
    turn: &Turn<'_>,
    topic: &CreatableTopic,
    all: bool,
    factor: i16,
) -> Vec<CreatableTopicConfigs> {
    let set = topic.configs.iter();
    let set: BTreeMap<Str, Str> = set
        .filter_map(|row| Some((row.name.detach(), row.value.as_ref()?.detach())))
        .collect();
    let is_raised = factor >= DEFAULT_REPLICAS
        && turn.image.has_safe_defaults()
        && turn.config.is_min_isr_unset();
    let held = turn
        .image
        .topic_configs(turn.config, &set, is_raised)
        .into_iter();
    let told = held.filter(|one| all || set.contains_key(&one.name));
    told.map(|one| CreatableTopicConfigs {
        config_source: one.source() as i8,
        value: one.normalized(),
        name: one.name,
        ..CreatableTopicConfigs::default()
    })
    .collect()
}
