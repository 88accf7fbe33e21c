//! AlterPartitionReassignments and ListPartitionReassignments (KIP-455).

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;

use crate::command::Record;
use crate::controller::{Changes, Controller, Ruling, wanted_replicas};
use crate::error::{ErrorCode, Reject};
use crate::ids::BrokerId;
use crate::image::Image;
use crate::protocol::{Decided, Response};
use crate::turn::Turn;
use crate::wire::generated::alter_partition_reassignments_response::{
    ReassignablePartitionResponse, ReassignableTopicResponse,
};
use crate::wire::generated::list_partition_reassignments_response::{
    OngoingPartitionReassignment, OngoingTopicReassignment,
};
use crate::wire::generated::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
};
use crate::wire::{Str, Uuid};

pub(crate) fn alter_partition_reassignments(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    request: &AlterPartitionReassignmentsRequest,
) -> Ruling<AlterPartitionReassignmentsResponse> {
    let mut response = request.unanswered(0);
    let image = controller.planned(turn.image);
    let (mut changes, mut seen) = (Changes::new(false), BTreeSet::new());
    let fixed = request
        .fixed_topics
        .iter()
        .filter_map(|name| image.topics.get(name));
    let mut fixed = BTreeSet::from_iter(fixed.map(|topic| topic.id));
    for (topic, rows) in request.topics.iter().zip(&mut response.responses) {
        for (partition, row) in topic.partitions.iter().zip(&mut rows.partitions) {
            (row.error_code, row.error_message) = changes.plan(|| {
                let key = find(image, &topic.name, partition.partition_index)?;
                // The second row would be planned without the effect of the first.
                if !seen.insert(key) {
                    return Err(Reject::new(
                        ErrorCode::InvalidRequest,
                        "the partition appears more than once in the request",
                    ));
                }
                let records = match &partition.replicas {
                    None => controller.plan_cancellation((image, turn.config), key),
                    Some(target) => controller.plan_reassignment(
                        (image, turn.config),
                        key,
                        target,
                        request.allow_replication_factor_change,
                    ),
                }?;
                let present = image.target_replication_factor(&image.topics[&topic.name], key.1);
                if matches!(records.first(), Some(Record::Reassignment(it)) if it.target.len() != present) {
                    fixed.insert(key.0);
                }
                Ok(records)
            });
        }
    }
    // The controller must not undo an operator's choice of the number of replicas.
    let ended = fixed
        .into_iter()
        .filter(|id| image.wanted_replicas(*id).is_some());
    let records = Vec::from_iter(
        ended
            .map(|id| wanted_replicas(id, 0))
            .chain(changes.records()),
    );
    (response, controller.maybe_propose(turn, records))
}

fn find(image: &Image, name: &Str, number: i32) -> Result<(Uuid, i32), Reject> {
    let why = match image.topics.get(name) {
        Some(topic) if image.partition(topic.id, number).is_some() => {
            return Ok((topic.id, number));
        }
        Some(_) => format!("topic '{name}' has no partition {number}"),
        None => format!("topic '{name}' does not exist"),
    };
    Err(Reject::new(ErrorCode::UnknownTopicOrPartition, why))
}

impl Decided for AlterPartitionReassignmentsRequest {
    fn unanswered(&self, _: i16) -> AlterPartitionReassignmentsResponse {
        let topics = self.topics.iter().map(|topic| {
            let partitions =
                topic
                    .partitions
                    .iter()
                    .map(|partition| ReassignablePartitionResponse {
                        partition_index: partition.partition_index,
                        error_message: None,
                        ..ReassignablePartitionResponse::default()
                    });
            ReassignableTopicResponse {
                name: topic.name.detach(),
                partitions: partitions.collect(),
                ..ReassignableTopicResponse::default()
            }
        });
        AlterPartitionReassignmentsResponse {
            allow_replication_factor_change: self.allow_replication_factor_change,
            error_message: None,
            responses: topics.collect(),
            ..AlterPartitionReassignmentsResponse::default()
        }
    }
}

/// Lists the reassignments in this broker's image. Like Kafka, it omits partitions that do not exist.
pub(crate) fn list_partition_reassignments(
    image: &Image,
    request: &ListPartitionReassignmentsRequest,
) -> Response {
    let named: Option<BTreeSet<(&Str, i32)>> = request.topics.as_ref().map(|topics| {
        let topics = topics.iter();
        topics
            .flat_map(|topic| {
                topic
                    .partition_indexes
                    .iter()
                    .map(|number| (&topic.name, *number))
            })
            .collect()
    });
    let mut topics: BTreeMap<&Str, Vec<OngoingPartitionReassignment>> = BTreeMap::new();
    for ((id, number), moving) in image.reassignments() {
        let (name, topic) = image
            .topic_by_id(id)
            .expect("deleting a topic ends its reassignments");
        if named
            .as_ref()
            .is_some_and(|named| !named.contains(&(name, number)))
        {
            continue;
        }
        let replicas = &topic.partitions[number as usize].replicas;
        let except = |others: &[BrokerId]| {
            replicas
                .iter()
                .filter(|id| !others.contains(id))
                .map(|id| id.0)
                .collect()
        };
        topics
            .entry(name)
            .or_default()
            .push(OngoingPartitionReassignment {
                partition_index: number,
                replicas: except(&[]),
                // A replica that an earlier target added is only being removed.
                adding_replicas: moving
                    .target
                    .iter()
                    .filter(|id| !moving.original.contains(id))
                    .map(|id| id.0)
                    .collect(),
                removing_replicas: except(&moving.target),
                ..OngoingPartitionReassignment::default()
            });
    }
    let topics = topics
        .into_iter()
        .map(|(name, partitions)| OngoingTopicReassignment {
            name: name.clone(),
            partitions,
            ..OngoingTopicReassignment::default()
        });
    Response::ListPartitionReassignments(ListPartitionReassignmentsResponse {
        error_message: None,
        topics: topics.collect(),
        ..ListPartitionReassignmentsResponse::default()
    })
}
