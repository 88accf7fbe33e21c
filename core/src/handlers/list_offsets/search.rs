//! Searches logs for the first record at or after a time.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::reply;
use crate::error::ErrorCode;
use crate::ids::{Epoch, LogId, Offset, ReadId, ReqId};
use crate::mutant;
use crate::records::{Batch, RecordInfo, record_infos};
use crate::replica::{Partition, ReplicaTable};
use crate::turn::{Chunk, Owner, Parked, Read, Search, Searching, Turn};
use crate::wire::generated::ListOffsetsResponse;

/// Starts the searches of a request. Returns false if it has been answered, because none has anything to read.
pub(super) fn start(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    (id, version): (ReqId, i16),
    response: ListOffsetsResponse,
    wanted: Vec<Read>,
) -> bool {
    let start = |read: Read| match read.owner {
        Owner::Search(search) => Some((search.row, (read.log, replicas.read(turn, read)?))),
        _ => None,
    };
    let reads = BTreeMap::from_iter(wanted.into_iter().filter_map(start));
    if reads.is_empty() {
        turn.reply(id, reply(version, response));
        return false;
    }
    let logs = reads.values().map(|(log, _)| *log).collect();
    let searching = Searching {
        version,
        response,
        logs,
        reads,
    };
    turn.park.put(id, Parked::Search(Box::new(searching)));
    true
}

/// Ends a search with the first matching record in its chunk, or reads on.
pub(crate) fn on_searched(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    search: Search,
    chunk: &Chunk,
) {
    // The log may begin within a batch, and no consumer may be sent to the deleted part.
    let partition = replicas.get(chunk.read.log);
    let start = partition.map_or(0, Partition::start);
    // A read from the object store has no batches if it has skipped the rest of its object.
    let mut next = chunk.remote_end.filter(|_| chunk.bytes.is_empty());
    if chunk.is_obsolete() && partition.and_then(Partition::log).is_some() {
        next = Some(chunk.read.from.max(start));
    }
    let found = chunk.batches().find_map(|batch| {
        next = Some(batch.header().end_offset());
        first_at(&batch, start, search.timestamp)
    });
    let read = (next.filter(|_| found.is_none())).and_then(|from| {
        replicas.read(
            turn,
            Read {
                from,
                ..chunk.read.clone()
            },
        )
    });
    let Some(Parked::Search(searching)) = turn.park.get_mut(search.request) else {
        return;
    };
    let row = &mut searching.response.topics[search.row.0].partitions[search.row.1];
    match (found, next) {
        (Some(found), _) => (row.offset, row.timestamp, row.leader_epoch) = found,
        (None, None) if chunk.is_lost => row.error_code = ErrorCode::UnknownServerError.code(),
        // The read has failed, which is not the same as nothing found.
        (None, None) => row.error_code = ErrorCode::KafkaStorageError.code(),
        (None, Some(_)) => {}
    }
    match read {
        Some(read) => searching.reads.insert(search.row, (chunk.read.log, read)),
        None => searching.reads.remove(&search.row),
    };
    respond_if_done(turn, search.request);
}

/// Returns the offset, the timestamp and the leader epoch of a batch's first record from `start` on that is at or after `timestamp`.
fn first_at(batch: &Batch, start: Offset, timestamp: i64) -> Option<(Offset, i64, Epoch)> {
    let header = Some(batch.header())
        .filter(|header| header.max_timestamp >= timestamp && header.count != 0)?;
    let mut records = record_infos(batch).peekable();
    let is_opaque = records.peek().is_none() || header.base_timestamp < 0;
    mutant!(TimeOfBatch => is_opaque = true);
    if is_opaque {
        // The batch cannot be decompressed, or its records have no time. From its first offset a consumer misses nothing.
        return Some((
            header.base_offset.max(start),
            header.max_timestamp,
            header.leader_epoch,
        ));
    }
    let offset = |record: &RecordInfo| header.base_offset.saturating_add(record.offset_delta);
    let record = records.find(|record| offset(record) >= start && record.timestamp >= timestamp)?;
    Some((offset(&record), record.timestamp, header.leader_epoch))
}

/// Ends a request's searches in `log`, or in all logs, with an error.
pub(crate) fn fail_searches(turn: &mut Turn<'_>, id: ReqId, log: Option<LogId>, code: ErrorCode) {
    let Some(Parked::Search(searching)) = turn.park.get_mut(id) else {
        return;
    };
    let is_failed = |_: &_, (other, _): &mut (LogId, ReadId)| log.is_none_or(|log| log == *other);
    for ((topic, row), (_, read)) in searching.reads.extract_if(.., is_failed) {
        searching.response.topics[topic].partitions[row].error_code = code.code();
        turn.reader.release(read);
    }
    respond_if_done(turn, id);
}

fn respond_if_done(turn: &mut Turn<'_>, id: ReqId) {
    if matches!(turn.park.peek(id), Some(Parked::Search(searching)) if searching.reads.is_empty())
        && let Some(Parked::Search(searching)) = turn.unpark(id)
    {
        turn.reply(id, reply(searching.version, searching.response));
    }
}
