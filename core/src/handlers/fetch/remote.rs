//! Fetches of offsets that are only in the object store.
//!
//! A fetch never waits for the store as such. It starts a read, and is parked like one that has no records yet, so local partitions
//! answer it as usual. The result is held here for that fetch or the consumer's next, so a download outlives its request.
//!
//! A failure does not end the wait at once, because Java's consumer fetches again without a backoff. It goes out with the other
//! partitions' records, at the fetch's deadline, or after [`FAILURE_TICKS`].

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use super::{Reader, Ready, wake};
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::log::Log;
use crate::notice::Notice;
use crate::protocol::passed_over;
use crate::records::Header;
use crate::replica::{Partition, ReplicaTable, Replicas};
use crate::time::TimerId;
use crate::turn::{Chunk, FetchPosition, Owner, Read, RemoteReads, Turn, Wanted};
use crate::wire::Records;
use crate::wire::generated::fetch_request::FetchPartition;
use crate::wire::generated::fetch_response::PartitionData;

/// The positions that may have a read or a result. A further one is read for a later fetch.
const MAX_POSITIONS: usize = 4096;

/// How often held results and queued positions age.
const TICK: Duration = Duration::from_millis(500);

/// The age at which a result is dropped: its consumer may be gone. The shorter one applies while other reads wait.
const MAX_TICKS: u8 = 60;
const MAX_CONTENDED_TICKS: u8 = 2;

/// The age at which a failure ends the wait of a fetch.
const FAILURE_TICKS: u8 = 2;

/// What a fetch needs from the object store.
#[derive(Default)]
pub(super) struct RemoteNeeds {
    /// Positions without a result.
    wanted: Vec<FetchPosition>,
    /// Results in the response, with the consumer's next offset and the bytes that it gets.
    served: Vec<(FetchPosition, Option<Offset>, u64)>,
    /// The bytes of the response that remote records leave to the first local batch.
    reserved: u32,
}

impl RemoteReads {
    /// Fills in the row of a partition whose fetch offset is below its local log.
    pub(super) fn fill(
        &self,
        partition: &Partition,
        (asked, limit, reader): (&FetchPartition, Offset, Reader),
        row: &mut PartitionData,
        ready: &mut Ready,
    ) {
        let position = (partition.id, asked.fetch_offset);
        let has_no_object = partition
            .remote_end()
            .is_none_or(|end| asked.fetch_offset >= end);
        let wanted = self.0.get(&position);
        let result = wanted.and_then(|wanted| wanted.chunk.as_ref());
        let chunk = match result {
            _ if has_no_object => None,
            Some(chunk) => chunk.remote_end.map(|end| (chunk, end)),
            None => return ready.remote.wanted.push(position),
        };
        let Some((chunk, chunk_end)) = chunk else {
            // Clients take `KAFKA_STORAGE_ERROR` for a leader change, and retry without telling the application.
            let is_lost = partition.is_in_gap(asked.fetch_offset)
                || result.is_some_and(|chunk| chunk.is_lost);
            let code = if is_lost {
                ErrorCode::UnknownServerError
            } else {
                ErrorCode::KafkaStorageError
            };
            row.error_code = code.code();
            ready.urgent |= wanted.is_some_and(|wanted| wanted.ticks >= FAILURE_TICKS);
            return ready.remote.served.push((position, None, 0));
        };
        let max_bytes = asked
            .partition_max_bytes
            .max(0)
            .unsigned_abs()
            .min(ready.reply.max_bytes.saturating_sub(ready.remote.reserved));
        let (batches, end) = prefix(
            (&chunk.bytes, chunk_end),
            limit,
            max_bytes,
            ready.bytes == 0,
        );
        if batches.is_empty() {
            return;
        }
        if reader == Reader::Committed {
            row.aborted_transactions =
                Some(chunk.aborted.iter().copied().map(passed_over).collect());
        }
        let len = batches.len() as u32;
        // No more of the partition comes before the consumer asks for it, so `min_bytes` could not be waited for.
        ready.urgent = true;
        ready.bytes += u64::from(len);
        ready.reply.max_bytes = ready.reply.max_bytes.saturating_sub(len);
        ready.remote.served.push((position, Some(end), len.into()));
        row.records = Some(Records::Inline(batches));
    }
}

/// Returns the batches below `limit` that fit into `max_bytes`, and their end. `is_first` allows one batch of any size (KIP-74).
fn prefix(
    (all, all_end): (&Bytes, Offset),
    limit: Offset,
    max_bytes: u32,
    is_first: bool,
) -> (Bytes, Offset) {
    if all_end <= limit && all.len() <= max_bytes as usize {
        return (all.clone(), all_end);
    }
    let (mut len, mut end) = (0, 0);
    while let Some(header) = Header::parse(&all[len..]).filter(|header| header.base_offset < limit)
    {
        let next = len + header.len as usize;
        if next > all.len() || next > max_bytes as usize && !(is_first && len == 0) {
            break;
        }
        (len, end) = (next, header.end_offset());
    }
    (all.slice(..len), end)
}

impl RemoteNeeds {
    /// Returns true if the driver may send the first local batch from `from` on whatever its size, because no remote records precede
    /// it (KIP-74). Later remote records then leave it as many bytes as it can have.
    pub(super) fn admit_any_size(
        &mut self,
        partition: &Partition,
        log: &Log,
        from: Offset,
    ) -> bool {
        let is_first = self.served.iter().all(|(.., bytes)| *bytes == 0);
        if is_first && self.reserved == 0 {
            let max_batch = partition.settings.max_message_bytes.into();
            self.reserved = log.segments.bytes_between(from, log.end(), max_batch) as u32;
        }
        is_first
    }

    /// Starts or queues the reads that the fetch lacks.
    pub(super) fn start(&self, turn: &mut Turn<'_>, replicas: &ReplicaTable) {
        for &position in &self.wanted {
            want(turn, replicas, position);
        }
    }

    /// Releases the records that the response has, and starts the reads for the consumer's next fetch.
    pub(super) fn on_response(&self, turn: &mut Turn<'_>, replicas: &ReplicaTable) {
        // Partitions that got nothing come first.
        self.start(turn, replicas);
        // A request may name a partition twice, so all results are taken out before a remainder is put back.
        let all = &mut turn.remote_reads.0;
        let take = |(position, ..): &(FetchPosition, _, _)| {
            all.extract_if(*position..=*position, |_, one| one.chunk.is_some())
                .next()?
                .1
                .chunk
        };
        let taken = Vec::from_iter(self.served.iter().map(take));
        for (&((log, _), next, bytes), chunk) in self.served.iter().zip(taken) {
            turn.notice(Notice::RemoteFetched { log, bytes });
            let Some(mut rest) = chunk else {
                continue;
            };
            match next {
                // The cache may have evicted the chunk by the next fetch, which would then download it again.
                Some(next) if Some(next) != rest.remote_end && cancel_queued(turn, (log, next)) => {
                    rest.bytes = rest.bytes.slice(bytes as usize..);
                    rest.aborted.retain(|one| one.last >= next);
                    let wanted = Wanted {
                        read: rest.id,
                        chunk: Some(rest),
                        ticks: 0,
                    };
                    turn.remote_reads.0.insert((log, next), wanted);
                }
                _ => {
                    turn.reader.release(rest.id);
                    if let Some(next) = next {
                        want(turn, replicas, (log, next));
                    }
                }
            }
        }
    }
}

/// Cancels the queued read of a position. Returns false if the position has a running read or a result.
fn cancel_queued(turn: &mut Turn<'_>, position: FetchPosition) -> bool {
    let Some(read) = turn.remote_reads.reading(position) else {
        return true;
    };
    let is_queued = turn.reader.is_queued(read);
    if is_queued {
        turn.reader.release(read);
    }
    is_queued
}

fn want(turn: &mut Turn<'_>, replicas: &ReplicaTable, position @ (log, from): FetchPosition) {
    if let Some(wanted) = turn.remote_reads.0.get_mut(&position) {
        if wanted.chunk.is_none() {
            wanted.ticks = 0;
        }
    } else if turn.remote_reads.0.len() < MAX_POSITIONS
        && let Some(read) = replicas.read(
            turn,
            Read {
                owner: Owner::Fetch,
                log,
                from,
                limit: Offset::MAX,
            },
        )
    {
        (turn.remote_reads.0).insert(
            position,
            Wanted {
                read,
                chunk: None,
                ticks: 0,
            },
        );
        if !turn.timers.is_armed(&TimerId::RemoteReads) {
            turn.arm(TimerId::RemoteReads, TICK);
        }
    }
}

/// Drops the queued reads and the results that no consumer wants any more, and reports the failures that are due.
pub(crate) fn on_remote_reads_timer(turn: &mut Turn<'_>, replicas: &Replicas) {
    let (all, park, reader) = (&mut turn.remote_reads.0, &*turn.park, &mut *turn.reader);
    // The queued reads go first, because only those that stay make results expire early.
    for has_chunk in [false, true] {
        all.retain(|&(log, _), wanted| {
            if wanted.chunk.is_some() != has_chunk {
                return true;
            }
            wanted.ticks = wanted.ticks.saturating_add(1);
            let is_kept = wanted.ticks < MAX_CONTENDED_TICKS
                || match has_chunk {
                    true => wanted.ticks < MAX_TICKS && !reader.is_contended(wanted.read),
                    false => !reader.is_queued(wanted.read) || !park.watching(log).is_empty(),
                };
            if !is_kept {
                reader.release(wanted.read);
            }
            is_kept
        });
    }
    let due = all.iter().filter(|(_, wanted)| {
        wanted.ticks == FAILURE_TICKS
            && (wanted.chunk.as_ref()).is_some_and(|chunk| chunk.remote_end.is_none())
    });
    let due = BTreeSet::from_iter(due.map(|((log, _), _)| *log));
    if !all.is_empty() {
        turn.arm(TimerId::RemoteReads, TICK);
    }
    for log in due {
        wake(turn, replicas, log, true);
    }
}

/// Holds the result of a read, and answers the fetches that wait for it.
pub(crate) fn on_remote_chunk(turn: &mut Turn<'_>, replicas: &Replicas, chunk: Chunk) {
    let (read, position @ (log, from)) = (chunk.id, (chunk.read.log, chunk.read.from));
    if replicas
        .table()
        .get(log)
        .is_some_and(|partition| partition.start() <= from)
    {
        if chunk.remote_end.is_none() {
            // A failure has no records in memory, and must not keep other reads waiting.
            turn.reader.release(read);
        }
        (turn.remote_reads.0).insert(
            position,
            Wanted {
                read,
                chunk: Some(chunk),
                ticks: 0,
            },
        );
    } else {
        turn.remote_reads.0.remove(&position);
        turn.reader.release(read);
    }
    wake(turn, replicas, log, true);
}
