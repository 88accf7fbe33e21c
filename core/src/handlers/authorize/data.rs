//! The rules of the APIs that read or write partitions, or describe them.

use alloc::vec::Vec;

use super::{Guard, Verdict};
use crate::error::ErrorCode;
use crate::mutant;
use crate::protocol::{Produce, ProduceTopic, Response};
use crate::security::Operation::{ClusterAction, Create, Delete, Describe, Read, Write};
use crate::security::Resource::{Topic, TransactionalId};
use crate::wire::Uuid;
use crate::wire::generated::delete_records_response::{
    DeleteRecordsPartitionResult, DeleteRecordsTopicResult,
};
use crate::wire::generated::describe_producers_response::{PartitionResponse, TopicResponse};
use crate::wire::generated::describe_topic_partitions_response::DescribeTopicPartitionsResponseTopic;
use crate::wire::generated::list_offsets_response::{
    ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
};
use crate::wire::generated::metadata_request::MetadataRequestTopic;
use crate::wire::generated::metadata_response::MetadataResponseTopic;
use crate::wire::generated::offset_for_leader_epoch_response::{
    EpochEndOffset, OffsetForLeaderTopicResult,
};
use crate::wire::generated::produce_response::{PartitionProduceResponse, TopicProduceResponse};
use crate::wire::generated::{
    DeleteRecordsRequest, DeleteRecordsResponse, DescribeProducersRequest,
    DescribeProducersResponse, DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse,
    FetchRequest, ListOffsetsRequest, ListOffsetsResponse, MetadataRequest, MetadataResponse,
    OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse, ProduceResponse,
};

const DENIED: i16 = ErrorCode::TopicAuthorizationFailed as i16;

/// Write on each topic, and on the transactional id.
pub(in crate::handlers) fn produce(
    guard: &mut Guard<'_>,
    request: &mut Produce,
) -> Verdict<ProduceResponse> {
    let respond = |topics: &[ProduceTopic], code: ErrorCode| {
        let rows = topics.iter().map(|topic| {
            let rows = topic.partitions.iter().map(|row| PartitionProduceResponse {
                index: row.index,
                error_code: code.code(),
                base_offset: -1,
                ..Default::default()
            });
            TopicProduceResponse {
                name: topic.name.detach(),
                topic_id: topic.id,
                partition_responses: rows.collect(),
                ..Default::default()
            }
        });
        ProduceResponse {
            responses: rows.collect(),
            ..Default::default()
        }
    };
    let mut batches = request
        .topics
        .iter()
        .flat_map(|topic| &topic.partitions)
        .flat_map(|row| &row.batch);
    let may_transact = match &request.transactional_id {
        Some(id) => guard.check(Write, TransactionalId, id),
        None => !batches.any(|batch| batch.header().is_transactional()),
    };
    if !may_transact {
        return Verdict::Deny(respond(&request.topics, TransactionalId.denied()));
    }
    let by_id = guard.version >= 13;
    let denied = request
        .topics
        .extract_if(.., |topic| {
            !guard.check_topic(Write, by_id, &topic.name, topic.id)
        })
        .collect();
    Verdict::unless(denied, |topics| respond(&topics, Topic.denied()))
}

/// Read on each topic, and ClusterAction for a follower. A fetch session adds topics, and a fetch can wait, so the decision that
/// counts is made on the response.
pub(in crate::handlers) fn fetch(
    guard: &mut Guard<'_>,
    request: &mut FetchRequest,
) -> Verdict<Response> {
    let by_id = guard.version >= 13;
    let claims_to_follow = request.replica_id.max(request.replica_state.replica_id) >= 0;
    if claims_to_follow && !guard.check_cluster(ClusterAction) {
        request.max_wait_ms = 0;
        return Verdict::DenyPartitions;
    }
    let may_read_all = request
        .topics
        .iter()
        .all(|topic| guard.check_topic(Read, by_id, &topic.topic, topic.topic_id));
    mutant!(WaitingFetchUnchecked => if may_read_all { return Verdict::Allow });
    if !may_read_all {
        request.max_wait_ms = 0;
    }
    Verdict::Restrict(None)
}

/// Describe on each topic.
pub(in crate::handlers) fn list_offsets(
    guard: &mut Guard<'_>,
    request: &mut ListOffsetsRequest,
) -> Verdict<ListOffsetsResponse> {
    let denied = guard.remove_denied(&mut request.topics, Describe, Topic, |topic| &topic.name);
    let rows = denied.into_iter().map(|topic| {
        let rows = topic
            .partitions
            .iter()
            .map(|row| ListOffsetsPartitionResponse {
                partition_index: row.partition_index,
                error_code: DENIED,
                ..Default::default()
            });
        ListOffsetsTopicResponse {
            name: topic.name.detach(),
            partitions: rows.collect(),
            ..Default::default()
        }
    });
    Verdict::unless(rows.collect(), |topics| ListOffsetsResponse {
        topics,
        ..Default::default()
    })
}

/// Describe on each topic. Creating a missing topic needs Create on it or on the cluster.
pub(in crate::handlers) fn metadata(
    guard: &mut Guard<'_>,
    request: &mut MetadataRequest,
) -> Verdict<MetadataResponse> {
    let creates = guard.config.auto_create_topics
        && (request.allow_auto_topic_creation || guard.version < 4)
        && !guard.access.allows_cluster(Create);
    let mut is_allowed = |topic: &mut MetadataRequestTopic| {
        // The name beside an id is not authorized, so the handler must not see it.
        if topic.topic_id != Uuid::ZERO {
            topic.name = None;
        }
        match &topic.name {
            Some(name) => {
                guard.check(Describe, Topic, name)
                    && (!creates
                        || guard.image.topics.contains_key(name)
                        || guard.check(Create, Topic, name))
            }
            None => guard.check_topic(Describe, true, &Default::default(), topic.topic_id),
        }
    };
    let denied = request
        .topics
        .as_mut()
        .map(|topics| Vec::from_iter(topics.extract_if(.., |topic| !is_allowed(topic))));
    let rows = denied
        .into_iter()
        .flatten()
        .map(|topic| MetadataResponseTopic {
            error_code: DENIED,
            name: topic.name.map(|name| name.detach()),
            topic_id: topic.topic_id,
            ..Default::default()
        });
    Verdict::unless(rows.collect(), |topics| MetadataResponse {
        topics,
        ..Default::default()
    })
    .filtered()
}

/// Delete on each topic.
pub(in crate::handlers) fn delete_records(
    guard: &mut Guard<'_>,
    request: &mut DeleteRecordsRequest,
) -> Verdict<DeleteRecordsResponse> {
    let denied = guard.remove_denied(&mut request.topics, Delete, Topic, |topic| &topic.name);
    let rows = denied.into_iter().map(|topic| {
        let rows = topic
            .partitions
            .iter()
            .map(|row| DeleteRecordsPartitionResult {
                partition_index: row.partition_index,
                low_watermark: -1,
                error_code: DENIED,
                ..Default::default()
            });
        DeleteRecordsTopicResult {
            name: topic.name.detach(),
            partitions: rows.collect(),
            ..Default::default()
        }
    });
    Verdict::unless(rows.collect(), |topics| DeleteRecordsResponse {
        topics,
        ..Default::default()
    })
}

/// ClusterAction on the cluster, or Describe on each topic.
pub(in crate::handlers) fn offset_for_leader_epoch(
    guard: &mut Guard<'_>,
    request: &mut OffsetForLeaderEpochRequest,
) -> Verdict<OffsetForLeaderEpochResponse> {
    if guard.access.allows_cluster(ClusterAction) {
        return Verdict::Allow;
    }
    let denied = guard.remove_denied(&mut request.topics, Describe, Topic, |topic| &topic.topic);
    let rows = denied.into_iter().map(|topic| {
        let rows = topic.partitions.iter().map(|row| EpochEndOffset {
            partition: row.partition,
            error_code: DENIED,
            ..Default::default()
        });
        OffsetForLeaderTopicResult {
            topic: topic.topic.detach(),
            partitions: rows.collect(),
            ..Default::default()
        }
    });
    Verdict::unless(rows.collect(), |topics| OffsetForLeaderEpochResponse {
        topics,
        ..Default::default()
    })
}

/// Read on each topic.
pub(in crate::handlers) fn describe_producers(
    guard: &mut Guard<'_>,
    request: &mut DescribeProducersRequest,
) -> Verdict<DescribeProducersResponse> {
    let denied = guard.remove_denied(&mut request.topics, Read, Topic, |topic| &topic.name);
    let rows = denied.into_iter().map(|topic| {
        let rows = topic
            .partition_indexes
            .iter()
            .map(|&partition_index| PartitionResponse {
                partition_index,
                error_code: DENIED,
                ..Default::default()
            });
        TopicResponse {
            name: topic.name.detach(),
            partitions: rows.collect(),
            ..Default::default()
        }
    });
    Verdict::unless(rows.collect(), |topics| DescribeProducersResponse {
        topics,
        ..Default::default()
    })
}

/// Describe on each topic. The handler skips the other topics, because its cursor must not name one.
pub(in crate::handlers) fn describe_topic_partitions(
    guard: &mut Guard<'_>,
    request: &mut DescribeTopicPartitionsRequest,
) -> Verdict<DescribeTopicPartitionsResponse> {
    let denied = request
        .topics
        .iter()
        .filter(|topic| !guard.check(Describe, Topic, &topic.name));
    let rows = denied.map(|topic| DescribeTopicPartitionsResponseTopic {
        error_code: DENIED,
        name: Some(topic.name.detach()),
        ..Default::default()
    });
    Verdict::unless(rows.collect(), |topics| DescribeTopicPartitionsResponse {
        topics,
        ..Default::default()
    })
    .filtered()
}
