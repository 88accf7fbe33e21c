//! What to read: an owned plan that the driver carries out after the core has returned.

use alloc::vec::Vec;

use crate::ids::{LogId, Offset, SegmentId};

/// A read of whole batches from one segment. [`crate::records::Walk`] turns it into an exact range.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ReadPlan {
    /// The log.
    pub log: LogId,
    /// The segment.
    pub segment: SegmentId,
    /// First offset wanted: the batch that contains it comes first, whole.
    pub from: Offset,
    /// Position of a batch at or before `from`.
    pub near: u64,
    /// Position of a batch boundary that `max_bytes` and `limit` allow; 0 if none is known.
    pub jump: u64,
    /// Position after the last batch of the segment that may be read.
    pub bound: u64,
    /// Only batches with a base offset below this one.
    pub limit: Offset,
    /// Bytes wanted at most.
    pub max_bytes: u32,
    /// A first batch larger than `max_bytes` is returned all the same (KIP-74).
    pub at_least_one: bool,
    /// Holes are left out, unless one is all there is. Each header is looked at then.
    pub skips_holes: bool,
    /// It continues the previous plan of a follower's response in the next segment. It yields bytes only if that plan has reached its
    /// `bound`, and shares that plan's `max_bytes`.
    pub continues: bool,
    /// The driver reports its bytes for the leader's replication throttle.
    pub is_throttled: bool,
    /// For who wants only what is committed.
    pub unlisted: Unlisted,
}

/// Returns the numbers of the plans that a response's `token` stands for.
pub fn plans_of(plans: &[ReadPlan], token: u32) -> core::ops::Range<usize> {
    let first = token as usize;
    let following = plans[first + 1..].iter();
    first..first + 1 + following.take_while(|plan| plan.continues).count()
}

/// Aborted transactions that the answer is to list, and that only files know.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Unlisted {
    /// Where they stand, among others.
    pub pieces: Vec<IndexPiece>,
    /// Those count that begin below, and end at the first offset wanted or later.
    pub upto: Offset,
}

/// A piece of the transaction index of a segment.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct IndexPiece {
    /// The segment.
    pub segment: SegmentId,
    /// Position in the index.
    pub position: u64,
    /// How many transactions there are in it.
    pub count: u32,
    /// Its CRC-32C: Kafka's format has none.
    pub crc: u32,
    /// Where the first of them begins.
    pub first: Offset,
    /// [`Aborted::last`](crate::log::Aborted::last) of the last.
    pub last: Offset,
    /// [`Aborted::stable`](crate::log::Aborted::stable) of the last.
    pub stable: Offset,
}
