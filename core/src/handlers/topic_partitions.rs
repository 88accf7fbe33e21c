//! DescribeTopicPartitions: topics in pieces, for clusters with more partitions than fit into one answer (KIP-966).

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use crate::error::ErrorCode;
use crate::handlers::metadata::{describe_partition, tell_failed};
use crate::handlers::operations;
use crate::image::illegal_name;
use crate::names::is_internal;
use crate::protocol::{Asked, Response};
use crate::replica::Replicas;
use crate::security::{Operation, Resource};
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::describe_topic_partitions_response::{
    Cursor, DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
};
use crate::wire::generated::{DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse};

/// Partitions in an answer at most (`max.request.partition.size.limit`).
const MOST: usize = 2000;

pub(crate) fn describe_topic_partitions(
    turn: &Turn<'_>,
    replicas: &Replicas,
    asked: &Asked,
    request: &DescribeTopicPartitionsRequest,
) -> Response {
    let mut response = DescribeTopicPartitionsResponse::default();
    let mut left = (request.response_partition_limit.max(1) as usize).min(MOST);
    let cursor = request.cursor.as_ref();
    if cursor.is_some_and(|cursor| is_invalid(cursor.partition_index, &cursor.topic_name, request))
    {
        let topics = request
            .topics
            .iter()
            .map(|topic| DescribeTopicPartitionsResponseTopic {
                error_code: ErrorCode::InvalidRequest.code(),
                name: Some(topic.name.detach()),
                ..DescribeTopicPartitionsResponseTopic::default()
            });
        response.topics = topics.collect();
        return Response::DescribeTopicPartitions(response);
    }
    let first = cursor.map(|cursor| &cursor.topic_name);
    let access = turn.access(&asked.client);
    for name in names(turn, request) {
        if first.is_some_and(|first| name < *first)
            || !access.allows(Operation::Describe, Resource::Topic, &name)
        {
            continue;
        }
        if left == 0 {
            response.next_cursor = Some(Cursor {
                topic_name: name,
                ..Cursor::default()
            });
            break;
        }
        let from = cursor.filter(|cursor| cursor.topic_name == name);
        let from = from.map_or(0, |cursor| cursor.partition_index.max(0) as usize);
        let topic = describe(turn, replicas, asked.client.listener, name, from, left);
        let (shown, next) = (topic.partitions.len(), from + topic.partitions.len());
        left -= shown;
        let all = turn.image.topics.get(topic.name.as_deref().unwrap_or(""));
        let is_cut = all.is_some_and(|all| next < all.partitions.len());
        if is_cut {
            response.next_cursor = Some(Cursor {
                topic_name: topic.name.clone().unwrap_or_default(),
                partition_index: next as i32,
                ..Cursor::default()
            });
        }
        response.topics.push(topic);
        if is_cut {
            break;
        }
    }
    Response::DescribeTopicPartitions(response)
}

/// Returns true if a cursor is negative, or names a topic that the request does not ask for.
fn is_invalid(partition: i32, topic: &Str, request: &DescribeTopicPartitionsRequest) -> bool {
    let is_asked = request.topics.is_empty() || request.topics.iter().any(|one| one.name == *topic);
    partition < 0 || !is_asked
}

/// The topics that are asked for, in order; all of them, if none is named.
fn names(turn: &Turn<'_>, request: &DescribeTopicPartitionsRequest) -> Vec<Str> {
    if request.topics.is_empty() {
        return turn.image.topics.keys().cloned().collect();
    }
    let named = request.topics.iter().map(|topic| topic.name.detach());
    let named: BTreeSet<Str> = named.collect();
    named.into_iter().collect()
}

fn describe(
    turn: &Turn<'_>,
    replicas: &Replicas,
    listener: u16,
    name: Str,
    from: usize,
    most: usize,
) -> DescribeTopicPartitionsResponseTopic {
    let Some(topic) = turn.image.topics.get(&name) else {
        let code = if illegal_name(&name).is_some() {
            ErrorCode::InvalidTopic
        } else {
            ErrorCode::UnknownTopicOrPartition
        };
        return DescribeTopicPartitionsResponseTopic {
            error_code: code.code(),
            name: Some(name),
            topic_authorized_operations: operations::TOPIC,
            ..DescribeTopicPartitionsResponseTopic::default()
        };
    };
    let rows = topic.partitions.iter().enumerate().skip(from).take(most);
    let partitions = rows.map(|(number, partition)| {
        let mut row = describe_partition(turn, listener, number, partition);
        tell_failed(turn, replicas, topic.id, &mut row);
        DescribeTopicPartitionsResponsePartition {
            error_code: row.error_code,
            partition_index: row.partition_index,
            leader_id: row.leader_id,
            leader_epoch: row.leader_epoch,
            replica_nodes: row.replica_nodes,
            isr_nodes: row.isr_nodes,
            offline_replicas: row.offline_replicas,
            // Java's client does not take what the schema allows to be null.
            eligible_leader_replicas: Some(
                turn.image
                    .eligible_leaders(topic.id, number as i32)
                    .iter()
                    .map(|id| id.0)
                    .collect(),
            ),
            last_known_elr: Some(
                (turn.image.last_known_elr((topic.id, number as i32)).iter())
                    .map(|id| id.0)
                    .collect(),
            ),
        }
    });
    DescribeTopicPartitionsResponseTopic {
        topic_id: topic.id,
        is_internal: is_internal(&name),
        partitions: partitions.collect(),
        name: Some(name),
        topic_authorized_operations: operations::TOPIC,
        ..DescribeTopicPartitionsResponseTopic::default()
    }
}
