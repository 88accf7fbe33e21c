//! DeleteRecords: a partition begins later, on all of its in-sync replicas (KIP-107).

use alloc::collections::BTreeSet;
use core::time::Duration;

use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::mutant;
use crate::names::is_internal;
use crate::protocol::{Asked, Response};
use crate::replica::Replicas;
use crate::turn::{Mark, MarkKind, Parked, Turn};
use crate::wire::Str;
use crate::wire::generated::delete_records_request::DeleteRecordsPartition;
use crate::wire::generated::delete_records_response::{
    DeleteRecordsPartitionResult, DeleteRecordsTopicResult,
};
use crate::wire::generated::{DeleteRecordsRequest, DeleteRecordsResponse};

/// Stands for the high watermark.
const ALL: Offset = -1;

/// The least time that a leader without followers gets for its checkpoint. In Kafka the request's timeout is only for followers, so
/// clients expect success even with a timeout of 0.
const MIN_WAIT_ALONE: Duration = Duration::from_secs(5);

pub(crate) fn delete_records(
    turn: &mut Turn<'_>,
    replicas: &mut Replicas,
    asked: &Asked,
    request: &DeleteRecordsRequest,
) {
    let mut marks = BTreeSet::new();
    let mut response = DeleteRecordsResponse::default();
    for topic in &request.topics {
        let mut rows = topic.partitions.iter().map(|row| {
            let mut answer = DeleteRecordsPartitionResult {
                partition_index: row.partition_index,
                low_watermark: -1,
                ..DeleteRecordsPartitionResult::default()
            };
            match delete(turn, replicas, &topic.name, row) {
                Ok((log, start)) => {
                    answer.low_watermark = start;
                    if replicas.table().partition(log).low_watermark(turn.me()) < start {
                        let (kind, end) = (MarkKind::Deleted, start);
                        marks.insert(Mark { log, kind, end });
                    }
                }
                Err(code) => answer.error_code = code.code(),
            }
            answer
        });
        let rows = rows.by_ref().collect();
        response.topics.push(DeleteRecordsTopicResult {
            name: topic.name.detach(),
            partitions: rows,
            ..DeleteRecordsTopicResult::default()
        });
    }
    let response = Response::DeleteRecords(response);
    if marks.is_empty() {
        return turn.reply(asked.id, response);
    }
    let is_alone = marks.iter().all(|mark| {
        let partition = replicas.table().partition(mark.log);
        (turn.image.partition(partition.topic_id, partition.number))
            .is_some_and(|placed| placed.isr.len() == 1)
    });
    let mut wait = Duration::from_millis(request.timeout_ms.max(0) as u64);
    if is_alone {
        wait = wait.max(MIN_WAIT_ALONE);
    }
    let parked = Parked::Marked {
        marks,
        response,
        late: ErrorCode::RequestTimedOut,
        moved: ErrorCode::NotLeaderOrFollower,
    };
    turn.park_for(asked.id, parked, wait);
}

/// Has everything below an offset deleted: the log, and where it begins then.
fn delete(
    turn: &mut Turn<'_>,
    replicas: &mut Replicas,
    topic: &Str,
    asked: &DeleteRecordsPartition,
) -> Result<(LogId, Offset), ErrorCode> {
    if is_internal(topic) {
        return Err(ErrorCode::InvalidTopic);
    }
    let topic = turn.image.topics.get(topic);
    let topic = topic.ok_or(ErrorCode::UnknownTopicOrPartition)?;
    let id = replicas
        .table()
        .local(turn.image, topic.id, asked.partition_index)?;
    let partition = replicas.table().partition(id);
    partition.serving().ok_or_else(|| partition.unavailable())?;
    if turn.image.is_mirror(&partition.topic) {
        return Err(ErrorCode::PolicyViolation);
    }
    if !partition.settings.deletes && partition.settings.compaction.is_some() {
        // Of a compacted topic the latest of each key is to stay.
        return Err(ErrorCode::PolicyViolation);
    }
    let offset = asked.offset;
    mutant!(DeleteAll => offset = ALL);
    let start = match offset {
        ALL => partition.hw(),
        offset if (0..=partition.hw()).contains(&offset) => offset.max(partition.start()),
        _ => return Err(ErrorCode::OffsetOutOfRange),
    };
    replicas.delete_records(turn, id, start);
    Ok((id, start))
}
