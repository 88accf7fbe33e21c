//! OffsetForLeaderEpoch: where an epoch ended, for consumers that find out whether their log was cut (KIP-320).

use crate::error::ErrorCode;
use crate::handlers::check_epoch;
use crate::image::Image;
use crate::protocol::Response;
use crate::replica::ReplicaTable;
use crate::wire::Str;
use crate::wire::generated::offset_for_leader_epoch_request::OffsetForLeaderPartition;
use crate::wire::generated::offset_for_leader_epoch_response::{
    EpochEndOffset, OffsetForLeaderTopicResult,
};
use crate::wire::generated::{OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse};

pub(crate) fn offset_for_leader_epoch(
    image: &Image,
    replicas: &ReplicaTable,
    request: &OffsetForLeaderEpochRequest,
) -> Response {
    let topics = request.topics.iter().map(|topic| {
        let rows = topic.partitions.iter().map(|asked| {
            let found = end_of(image, replicas, &topic.topic, asked);
            let (epoch, end) = found.unwrap_or((-1, -1));
            EpochEndOffset {
                partition: asked.partition,
                error_code: found.err().unwrap_or(ErrorCode::None).code(),
                leader_epoch: epoch,
                end_offset: end,
                ..EpochEndOffset::default()
            }
        });
        OffsetForLeaderTopicResult {
            topic: topic.topic.detach(),
            partitions: rows.collect(),
            ..OffsetForLeaderTopicResult::default()
        }
    });
    Response::OffsetForLeaderEpoch(OffsetForLeaderEpochResponse {
        topics: topics.collect(),
        ..OffsetForLeaderEpochResponse::default()
    })
}

/// The largest epoch that is not above the one asked for, and where it ends; -1 if there is none.
///
/// An epoch that has not come yet is that of another log: the topic was deleted and created again. Its consumer is told nothing, as in
/// Kafka, and begins as its reset policy says, not somewhere in what is new to it. An epoch of which nothing is left ended where the log
/// begins.
fn end_of(
    image: &Image,
    replicas: &ReplicaTable,
    topic: &Str,
    asked: &OffsetForLeaderPartition,
) -> Result<(i32, i64), ErrorCode> {
    let topic = image.topics.get(topic);
    let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let partition = replicas.partition(replicas.local(image, topic.id, asked.partition)?);
    let (leader, log) = partition.serving().ok_or_else(|| partition.unavailable())?;
    check_epoch(asked.current_leader_epoch, leader.epoch)?;
    let epoch = asked.leader_epoch;
    if !(0..=leader.epoch).contains(&epoch) {
        return Ok((-1, -1));
    }
    let known = log.epochs.end_of(epoch, log.end());
    let first = || Some((epoch, log.epochs.iter().next()?.1));
    Ok(known.or_else(first).unwrap_or((-1, -1)))
}
