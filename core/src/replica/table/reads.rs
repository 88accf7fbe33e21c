//! Starts the reads of logs, from the local segments or from the object store. [`Reader`] queues and tracks them.

use alloc::vec::Vec;

use super::ReplicaTable;
use crate::ids::{Offset, ReadId};
use crate::log::{Log, Segment};
use crate::mutant;
use crate::notice::Notice;
use crate::read_plan::Unlisted;
use crate::remote::{RemoteDone, RemoteId, RemoteResult};
use crate::scan::{Scan, Scanned};
use crate::turn::{Chunk, Operation, Owner, Planned, Pool, Read, SHARE_OFFSETS, Turn};

/// The bytes of the batches whose headers one read returns. It bounds a partition's share of a share fetch.
const HEADERS_OF_BYTES: u32 = 4 << 20;

impl ReplicaTable {
    /// Starts a read, or queues it for a slot. Returns `None` if the log has nothing to read there.
    ///
    /// The owner of a fetch's or a share group's read must [release](Reader::release) it once the chunk is no longer in memory.
    pub(crate) fn read(&self, turn: &mut Turn<'_>, read: Read) -> Option<ReadId> {
        let planned = self.plan_read(turn, &read)?;
        Some(turn.submit(read, planned))
    }

    /// As [`Self::read`], for a read that no request waits for yet. It also returns `None` instead of queueing.
    pub(crate) fn read_ahead(&self, turn: &mut Turn<'_>, read: Read) -> Option<ReadId> {
        let planned = self.plan_read(turn, &read)?;
        turn.has_slot(planned.pool)
            .then(|| turn.submit(read, planned))
    }

    /// Gives the reader's free slots to queued reads.
    pub(crate) fn start_queued_reads(&self, turn: &mut Turn<'_>) {
        turn.start_queued_reads(|turn, read| self.plan_read(turn, read));
    }

    /// As [`Reader::complete`], for a read from the object store. After a failure the chunk is empty.
    pub(crate) fn on_remote_read(
        &self,
        turn: &mut Turn<'_>,
        id: RemoteId,
        result: RemoteResult,
    ) -> Option<Chunk> {
        let id = match id {
            RemoteId::Search(id) => id,
            RemoteId::Fetch(log, offset) => turn.remote_reads.reading((log, offset))?,
            _ => return None,
        };
        let mut chunk = turn.reader.complete(id, Scanned::default())?;
        match (result, self.get(chunk.read.log)) {
            (Ok(RemoteDone::Records(records)), _) => chunk.fill(records),
            // Retention may have deleted the object meanwhile, which is no failure.
            (Err(error), Some(partition)) if partition.start() <= chunk.read.from => {
                chunk.failure = Some(error.cause);
                turn.notice(Notice::RemoteFailed {
                    operation: "read",
                    folder: partition.folder(),
                    error,
                });
            }
            _ => {}
        }
        Some(chunk)
    }

    /// Returns `None` if the log has nothing to read there.
    fn plan_read(&self, turn: &Turn<'_>, read: &Read) -> Option<Planned> {
        let Read {
            log: id,
            from,
            limit,
            ..
        } = *read;
        let partition = self.get(id)?;
        let (log, max_bytes) = (partition.log()?, turn.config.read_back_bytes);
        let remote = |pool, min_timestamp| {
            let operation = Operation::Remote(
                id,
                partition.plan_remote_read(turn.image, from, min_timestamp)?,
            );
            Some(Planned { pool, operation })
        };
        let local = |pool, from, timestamp: Option<i64>| {
            let plan = log.plan(id, log.go_on(from), limit, max_bytes)?;
            let has_index_file = log
                .segments
                .get(plan.segment)
                .is_some_and(Segment::has_index_file);
            let operation = match timestamp.filter(|_| has_index_file) {
                Some(timestamp) => Operation::Search(plan, timestamp),
                None => Operation::Read(plan),
            };
            Some(Planned { pool, operation })
        };
        match read.owner {
            Owner::Groups(_) | Owner::Transactions(_) | Owner::Comparison { is_remote: false } => {
                local(Pool::LocalLoad, from, None)
            }
            Owner::Comparison { is_remote: true } => {
                let read = partition.plan_read_of_object(turn.image, from)?;
                Some(Planned {
                    pool: Pool::RemoteSearch,
                    operation: Operation::Remote(id, read),
                })
            }
            Owner::Search(search) => (partition.remote_end())
                .and_then(|_| remote(Pool::RemoteSearch, Some(search.timestamp)))
                .or_else(|| {
                    local(
                        Pool::LocalSearch,
                        from.max(near_time(log, search.timestamp)?),
                        Some(search.timestamp),
                    )
                }),
            Owner::Recheck { min_timestamp } => remote(Pool::RemoteSearch, min_timestamp),
            Owner::Fetch => remote(Pool::RemoteFetch, None),
            // A search by time is the kind of remote read whose batches are decompressed.
            Owner::Share { has_records, .. } if from < log.start() => {
                remote(Pool::RemoteShare, has_records.then_some(i64::MIN))
            }
            Owner::Share {
                has_records,
                is_read_committed,
                ..
            } => {
                let upto = limit.min(from.saturating_add(SHARE_OFFSETS));
                let mut plan = log.plan(
                    id,
                    from,
                    upto,
                    if has_records {
                        max_bytes
                    } else {
                        HEADERS_OF_BYTES
                    },
                )?;
                let mut aborted = Vec::new();
                if is_read_committed {
                    aborted = log.transactions.aborted(from, upto);
                    let pieces = log.transactions.indexed(from, upto);
                    plan.unlisted = Unlisted { pieces, upto };
                }
                let operation = Operation::Scan(Scan { plan, has_records }, aborted);
                Some(Planned {
                    pool: Pool::LocalShare,
                    operation,
                })
            }
        }
    }
}

/// Returns the index entry before a time, in the first segment that has that time or a later one.
fn near_time(log: &Log, timestamp: i64) -> Option<Offset> {
    let mut segments = log.segments.iter();
    mutant!(TimeInLaterSegment => segments.next());
    let entry = segments.find_map(|segment| segment.near_timestamp(timestamp))?;
    Some(entry.offset.max(log.start()))
}
