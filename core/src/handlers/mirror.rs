//! MirrorAppend: the conditional append with which `highwater mirror` and `highwater restore` fill a mirror topic.

use alloc::collections::BTreeSet;
use core::time::Duration;

use super::once::once;
use crate::error::ErrorCode;
use crate::protocol::{Asked, Response};
use crate::replica::Replicas;
use crate::turn::{Mark, MarkKind, Parked, Turn};
use crate::wire::generated::mirror_append_request::MirrorAppendPartition;
use crate::wire::generated::mirror_append_response::{MirroredPartition, OpenTransaction};
use crate::wire::generated::{MirrorAppendRequest, MirrorAppendResponse};

pub(crate) fn mirror_append(
    turn: &mut Turn<'_>,
    replicas: &mut Replicas,
    asked: &Asked,
    request: &MirrorAppendRequest,
) {
    let mut marks = BTreeSet::new();
    let mut response = MirrorAppendResponse::default();
    for row in once(&request.partitions, |row| (row.topic_id, row.partition)) {
        let mut result = MirroredPartition {
            topic_id: row.topic_id,
            partition: row.partition,
            ..Default::default()
        };
        match append(turn, replicas, row, &mut result) {
            Ok(mark) => marks.extend(mark),
            Err(code) => result.error_code = code.code(),
        }
        response.partitions.push(result);
    }
    let response = Response::MirrorAppend(response);
    if marks.is_empty() {
        return turn.reply(asked.id, response);
    }
    let parked = Parked::Marked {
        marks,
        response,
        late: ErrorCode::RequestTimedOut,
        moved: ErrorCode::NotLeaderOrFollower,
    };
    turn.park_for(
        asked.id,
        parked,
        Duration::from_millis(request.timeout_ms.max(0) as u64),
    );
}

/// Appends to one partition, and describes its log in `result`. Returns the offset that must be committed before the response.
fn append(
    turn: &mut Turn<'_>,
    replicas: &mut Replicas,
    row: &MirrorAppendPartition,
    result: &mut MirroredPartition,
) -> Result<Option<Mark>, ErrorCode> {
    let log = replicas
        .table()
        .local(turn.image, row.topic_id, row.partition)?;
    let expected_end = (row.expected_end >= 0).then_some(row.expected_end);
    let end = replicas.table_mut().appender(log).append_copied(
        turn,
        expected_end,
        row.batches.clone(),
    )?;
    let partition = replicas.table().partition(log);
    // As with DeleteRecords, only committed records are deleted. The copier repeats the start until the response has it.
    let start = row.log_start_offset.min(partition.hw());
    if expected_end.is_some() && start > partition.start() {
        replicas.delete_records(turn, log, start);
    }
    let partition = replicas.table().partition(log);
    let open = partition
        .log()
        .into_iter()
        .flat_map(|log| log.transactions.open());
    result.open_transactions = open
        .map(|(producer_id, first_offset)| OpenTransaction {
            producer_id,
            first_offset,
        })
        .collect();
    (result.log_start_offset, result.end_offset) = (partition.low_watermark(turn.me()), end);
    Ok((end > partition.hw()).then_some(Mark {
        log,
        kind: MarkKind::Committed,
        end,
    }))
}
