//! Remembers a failed read of an object for the health check, and repeats it until it succeeds.
//!
//! A listing does not show that an object is archived, forbidden or corrupt, and the consumer that has found out may give up.

use super::Tiering;
use crate::ids::{LogId, Offset, ReadId};
use crate::image::Image;
use crate::remote::Cause;
use crate::replica::Partition;
use crate::replica::table::ReplicaTable;
use crate::turn::{Chunk, Owner, Read, Turn};

/// A partition keeps only one, so that clients cannot grow this state.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct FailedRead {
    from: Offset,
    min_timestamp: Option<i64>,
    cause: Cause,
    recheck: Option<ReadId>,
}

impl Partition {
    /// Returns the cause of a failed read of an object, unless that read has succeeded since or its records were deleted.
    pub(crate) fn read_failure(&self) -> Option<Cause> {
        let failed = self.tier.as_ref()?.failed_read?;
        (failed.from >= self.start()).then_some(failed.cause)
    }

    /// Returns true if neither an object nor the local log has an offset that lies between them.
    pub(crate) fn is_in_gap(&self, offset: Offset) -> bool {
        let gap = self.remote_end().zip(self.log());
        gap.is_some_and(|(end, log)| (end..log.start()).contains(&offset))
    }
}

impl Tiering {
    /// Returns true if a failed read shows that its object is lost. A broker that may have the wrong store proves nothing, because
    /// another leader may still find the object.
    pub(crate) fn proves_loss(&self, image: &Image, cause: Cause) -> bool {
        matches!(cause, Cause::Missing | Cause::Corrupt) && !self.may_be_wrong_store(image)
    }

    pub(in crate::replica) fn on_chunk(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        chunk: &Chunk,
    ) {
        let min_timestamp = match chunk.read.owner {
            Owner::Recheck { min_timestamp } => min_timestamp,
            _ if chunk.failure.is_none() => return,
            Owner::Search(search) => Some(search.timestamp),
            Owner::Fetch | Owner::Share { .. } => None,
            Owner::Groups(_) | Owner::Transactions(_) | Owner::Comparison { .. } => return,
        };
        let Some(partition) = table.get_mut(chunk.read.log) else {
            return;
        };
        let is_first = partition.read_failure().is_none();
        let Some(tier) = &mut partition.tier else {
            return;
        };
        if is_first || (tier.failed_read).is_some_and(|it| it.recheck == Some(chunk.id)) {
            tier.failed_read = chunk.failure.map(|cause| FailedRead {
                from: chunk.read.from,
                min_timestamp,
                cause,
                recheck: None,
            });
            if tier.failed_read.is_some() {
                self.schedule_retry(turn);
            }
        }
    }
}

/// Repeats a partition's failed read, unless the last repetition is still running.
pub(super) fn recheck(turn: &mut Turn<'_>, table: &mut ReplicaTable, log: LogId) {
    let partition = table.partition(log);
    let failed = partition.tier.as_ref().and_then(|tier| tier.failed_read);
    let Some(failed) = failed.filter(|it| it.recheck.is_none() && partition.log().is_some()) else {
        return;
    };
    let read = Read {
        owner: Owner::Recheck {
            min_timestamp: failed.min_timestamp,
        },
        log,
        from: failed.from.max(partition.start()),
        limit: Offset::MAX,
    };
    let recheck = table.read(turn, read);
    if let Some(tier) = &mut table.partition_mut(log).tier {
        tier.failed_read = recheck.map(|_| FailedRead { recheck, ..failed });
    }
}
