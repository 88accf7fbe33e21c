//! Fetches of offsets that are only in the object store.
//!
//! A fetch never waits for the store as such. It starts a read, and is parked like one that has no records yet, so local partitions
//! answer it as usual. The result is held here for that fetch or the consumer's next, so a download outlives its request.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use super::{Reader, Ready, wake};
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::log::Log;
use crate::output::{Note, Output};
use crate::records::Header;
use crate::remote::{RemoteDone, RemoteId, RemoteOp, RemoteRecords, RemoteResult};
use crate::replica::{Partition, Replicas};
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::Records;
use crate::wire::generated::fetch_request::FetchPartition;
use crate::wire::generated::fetch_response::{AbortedTransaction, PartitionData};
use crate::wire::generated::remote_segment_index::RemoteAborted;

/// The reads that may be running or held at a time. Each holds up to one chunk.
const MAX_READS: usize = 32;

/// The positions that may wait for one of those. A further one is queued by a later fetch.
const MAX_QUEUED: usize = 4096;

/// How often held results and queued positions age.
const TICK: Duration = Duration::from_millis(500);

/// The age at which a result is dropped: its consumer may be gone. The shorter one applies while other reads wait.
const MAX_TICKS: u8 = 60;
const MAX_CONTENDED_TICKS: u8 = 2;

/// A log, and the offset that a consumer fetches.
pub(super) type Position = (LogId, Offset);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Read {
    Running,
    /// `records` is `None` if the read failed.
    Ended {
        records: Option<RemoteRecords>,
        ticks: u8,
    },
}

/// The reads from the object store that consumers have asked for, or will.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct RemoteReads {
    reads: BTreeMap<Position, Read>,
    queue: BTreeMap<Position, Queued>,
    last_ticket: u64,
}

/// A position that waits for a read. The lowest ticket goes first.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Queued {
    ticket: u64,
    /// The ticks since a fetch last asked for it.
    ticks: u8,
}

/// What a fetch needs from the object store.
#[derive(Default)]
pub(super) struct RemoteNeeds {
    /// Positions without a result.
    wanted: Vec<Position>,
    /// Results in the response, with the consumer's next offset and the bytes that it gets.
    served: Vec<(Position, Option<Offset>, u64)>,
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
        let is_in_gap = partition
            .remote_end()
            .is_none_or(|end| asked.fetch_offset >= end);
        let records = match self.reads.get(&position) {
            _ if is_in_gap => &None,
            Some(Read::Ended { records, .. }) => records,
            Some(Read::Running) | None => return ready.remote.wanted.push(position),
        };
        let Some(records) = records else {
            row.error_code = ErrorCode::KafkaStorageError.code();
            ready.urgent = true;
            return ready.remote.served.push((position, None, 0));
        };
        let max_bytes = asked
            .partition_max_bytes
            .max(0)
            .unsigned_abs()
            .min(ready.reply.max_bytes.saturating_sub(ready.remote.reserved));
        let (batches, end) = prefix(records, limit, max_bytes, ready.bytes == 0);
        if batches.is_empty() {
            return;
        }
        if reader == Reader::Committed {
            let aborted = |one: &RemoteAborted| AbortedTransaction {
                producer_id: one.producer_id,
                first_offset: one.first_offset,
            };
            row.aborted_transactions = Some(records.aborted.iter().map(aborted).collect());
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
    records: &RemoteRecords,
    limit: Offset,
    max_bytes: u32,
    is_first: bool,
) -> (Bytes, Offset) {
    let all = &records.batches;
    if records.end <= limit && all.len() <= max_bytes as usize {
        return (all.clone(), records.end);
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
    pub(super) fn start(&self, turn: &mut Turn<'_>, replicas: &Replicas) {
        for &position in &self.wanted {
            turn.remote_reads.enqueue(position);
        }
        start_reads(turn, replicas);
    }

    /// Releases the records that the response has, and starts the reads for the consumer's next fetch.
    pub(super) fn on_response(&self, turn: &mut Turn<'_>, replicas: &Replicas) {
        // Partitions that got nothing come first.
        for &position in &self.wanted {
            turn.remote_reads.enqueue(position);
        }
        // A request may name a partition twice, so all results are taken out before a remainder is put back.
        let reads = &mut turn.remote_reads.reads;
        let taken = Vec::from_iter(
            self.served
                .iter()
                .map(|(position, ..)| reads.remove(position)),
        );
        for (&((log, _), next, bytes), read) in self.served.iter().zip(taken) {
            turn.note(Note::RemoteFetched { log, bytes });
            let all = &mut *turn.remote_reads;
            let (
                Some(Read::Ended {
                    records: Some(mut rest),
                    ..
                }),
                Some(next),
            ) = (read, next)
            else {
                continue;
            };
            if next == rest.end {
                all.enqueue((log, next));
                continue;
            }
            // The cache may have evicted the chunk by the next fetch, which would then download it again.
            rest.batches = rest.batches.slice(bytes as usize..);
            rest.aborted.retain(|one| one.last_offset >= next);
            all.queue.remove(&(log, next));
            all.reads.entry((log, next)).or_insert(Read::Ended {
                records: Some(rest),
                ticks: 0,
            });
        }
        start_reads(turn, replicas);
    }
}

impl RemoteReads {
    fn enqueue(&mut self, position: Position) {
        if let Some(queued) = self.queue.get_mut(&position) {
            queued.ticks = 0;
        } else if self.queue.len() < MAX_QUEUED && !self.reads.contains_key(&position) {
            self.last_ticket += 1;
            self.queue.insert(
                position,
                Queued {
                    ticket: self.last_ticket,
                    ticks: 0,
                },
            );
        }
    }
}

fn start_reads(turn: &mut Turn<'_>, replicas: &Replicas) {
    while turn.remote_reads.reads.len() < turn.options.limit(MAX_READS)
        && let Some((&position, _)) = turn
            .remote_reads
            .queue
            .iter()
            .min_by_key(|(_, queued)| queued.ticket)
    {
        turn.remote_reads.queue.remove(&position);
        let (log, offset) = position;
        if let Some(read) = replicas
            .get(log)
            .and_then(|partition| partition.plan_remote_read(turn.image, offset, None))
        {
            turn.remote_reads.reads.insert(position, Read::Running);
            turn.push(Output::Remote(
                RemoteId::Fetch(log, offset),
                RemoteOp::Read(Box::new(read)),
            ));
        }
    }
    if !turn.remote_reads.reads.is_empty() && !turn.timers.is_armed(&TimerId::RemoteReads) {
        turn.arm(TimerId::RemoteReads, TICK);
    }
}

/// Drops the results and the queued positions that no consumer wants any more.
pub(crate) fn on_remote_reads_timer(turn: &mut Turn<'_>, replicas: &Replicas) {
    let (all, park) = (&mut *turn.remote_reads, &*turn.park);
    all.queue.retain(|&(log, _), queued| {
        queued.ticks = queued.ticks.saturating_add(1);
        queued.ticks < MAX_CONTENDED_TICKS || !park.watching(log).is_empty()
    });
    let max_ticks = if all.queue.is_empty() {
        MAX_TICKS
    } else {
        MAX_CONTENDED_TICKS
    };
    all.reads.retain(|_, read| match read {
        Read::Running => true,
        Read::Ended { ticks, .. } => {
            *ticks += 1;
            *ticks < max_ticks
        }
    });
    start_reads(turn, replicas);
}

/// Holds the result of a read, and answers the fetches that wait for it.
pub(crate) fn on_remote_read(
    turn: &mut Turn<'_>,
    replicas: &Replicas,
    (log, offset): Position,
    result: RemoteResult,
) {
    // Retention may have deleted the object meanwhile, which is no failure.
    let Some(partition) = replicas
        .get(log)
        .filter(|partition| partition.start() <= offset)
    else {
        turn.remote_reads.reads.remove(&(log, offset));
        start_reads(turn, replicas);
        return wake(turn, replicas, log, true);
    };
    let records = match result {
        Ok(RemoteDone::Records(records)) => Some(records),
        Ok(_) => None,
        Err(error) => {
            turn.note(Note::RemoteFailed {
                operation: "read",
                folder: partition.folder(),
                error,
            });
            None
        }
    };
    turn.remote_reads
        .reads
        .insert((log, offset), Read::Ended { records, ticks: 0 });
    wake(turn, replicas, log, true);
}
