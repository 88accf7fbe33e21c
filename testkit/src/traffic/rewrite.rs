//! Makes the messages that a fault or a proxy puts in place of the real ones.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::ErrorCode;
use highwater_core::wire::generated::offset_commit_response::{
    OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use highwater_core::wire::generated::produce_response::{
    PartitionProduceResponse, TopicProduceResponse,
};
use highwater_core::wire::generated::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use highwater_core::wire::generated::{
    ApiVersionsRequest, DescribeClusterResponse, EndTxnResponse, FetchResponse,
    FindCoordinatorResponse, MetadataResponse, OffsetCommitRequest, OffsetCommitResponse,
    ProduceRequest, ProduceResponse, ResponseHeader, ShareAcknowledgeResponse, ShareFetchResponse,
    TxnOffsetCommitRequest, TxnOffsetCommitResponse,
};
use highwater_core::wire::{Message, Request as _, Writer, frame};

use super::response::message;
use super::{Request, SIZE};

/// Returns a harmless request with the same correlation ID. Its response holds the place of a forged one, because the responses
/// on a connection must stay in order.
pub(crate) fn stand_in(request: &Request) -> Bytes {
    let mut writer = Writer::new();
    writer.i32(0);
    writer.i16(ApiVersionsRequest::API_KEY);
    writer.i16(0);
    writer.i32(request.correlation_id);
    // A null client ID.
    writer.i16(-1);
    framed(writer)
}

/// Returns a response with this error code for every partition, or `None` if the API is not supported here.
///
/// If `only` names a topic of a Produce, its other topics get a retriable error instead.
pub(crate) fn respond(request: &Request, error_code: i16, only: Option<&str>) -> Option<Bytes> {
    // The two APIs have the same fields in different types.
    macro_rules! commit {
        ($request:ty, $response:ident, $topic:ident, $partition:ident) => {{
            let topics = request
                .message::<$request>()
                .ok()?
                .topics
                .into_iter()
                .map(|topic| $topic {
                    name: topic.name,
                    topic_id: topic.topic_id,
                    partitions: topic
                        .partitions
                        .iter()
                        .map(|one| $partition {
                            partition_index: one.partition_index,
                            error_code,
                        })
                        .collect(),
                });
            encode(
                request,
                &$response {
                    topics: topics.collect(),
                    ..$response::default()
                },
            )
        }};
    }
    match request.api {
        "Produce" => {
            let mut codes = request.writes.iter().map(|batch| match only {
                Some(topic) if topic != batch.partition.0 => ErrorCode::NotEnoughReplicas.code(),
                _ => error_code,
            });
            let topics = request
                .message::<ProduceRequest>()
                .ok()?
                .topic_data
                .into_iter()
                .map(|topic| {
                    let partitions =
                        topic
                            .partition_data
                            .iter()
                            .zip(&mut codes)
                            .map(|(one, error_code)| PartitionProduceResponse {
                                index: one.index,
                                error_code,
                                base_offset: if error_code == 0 { 0 } else { -1 },
                                ..PartitionProduceResponse::default()
                            });
                    TopicProduceResponse {
                        name: topic.name,
                        topic_id: topic.topic_id,
                        partition_responses: partitions.collect(),
                    }
                });
            encode(
                request,
                &ProduceResponse {
                    responses: topics.collect(),
                    ..ProduceResponse::default()
                },
            )
        }
        "OffsetCommit" => commit!(
            OffsetCommitRequest,
            OffsetCommitResponse,
            OffsetCommitResponseTopic,
            OffsetCommitResponsePartition
        ),
        "TxnOffsetCommit" => commit!(
            TxnOffsetCommitRequest,
            TxnOffsetCommitResponse,
            TxnOffsetCommitResponseTopic,
            TxnOffsetCommitResponsePartition
        ),
        "EndTxn" => encode(
            request,
            &EndTxnResponse {
                error_code,
                ..EndTxnResponse::default()
            },
        ),
        _ => None,
    }
}

/// Returns the response with its brokers' ports replaced, or `None` if it names no broker.
pub(crate) fn replace_ports(
    request: &Request,
    frame: &Bytes,
    ports: &BTreeMap<i32, i32>,
) -> Option<Bytes> {
    let replace = |port: &mut i32| *port = ports.get(port).copied().unwrap_or(*port);
    macro_rules! replace_in {
        ($response:ty, $brokers:ident) => {{
            let mut response = message::<$response>(request, frame)
                .ok()
                .filter(|response| !response.$brokers.is_empty())?;
            response
                .$brokers
                .iter_mut()
                .for_each(|broker| replace(&mut broker.port));
            encode(request, &response)
        }};
    }
    match request.api {
        _ if ports.is_empty() => None,
        "Metadata" => replace_in!(MetadataResponse, brokers),
        "DescribeCluster" => replace_in!(DescribeClusterResponse, brokers),
        "Produce" => replace_in!(ProduceResponse, node_endpoints),
        "Fetch" => replace_in!(FetchResponse, node_endpoints),
        "ShareFetch" => replace_in!(ShareFetchResponse, node_endpoints),
        "ShareAcknowledge" => replace_in!(ShareAcknowledgeResponse, node_endpoints),
        "FindCoordinator" => {
            let mut response: FindCoordinatorResponse = message(request, frame).ok()?;
            replace(&mut response.port);
            response
                .coordinators
                .iter_mut()
                .for_each(|coordinator| replace(&mut coordinator.port));
            encode(request, &response)
        }
        _ => None,
    }
}

fn encode(request: &Request, response: &impl Message) -> Option<Bytes> {
    let mut writer = Writer::new();
    writer.i32(0);
    let header = ResponseHeader {
        correlation_id: request.correlation_id,
    };
    header
        .encode(
            &mut writer,
            frame::response_header_version(request.key, request.version)?,
        )
        .ok()?;
    response.encode(&mut writer, request.version).ok()?;
    Some(framed(writer))
}

fn framed(mut writer: Writer) -> Bytes {
    writer.patch_i32(0, (writer.len() - SIZE) as i32);
    writer.into_parts().0
}
