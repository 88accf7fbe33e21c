//! The driver's part of a share group's read.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::log::Aborted;
use crate::read_plan::ReadPlan;
use crate::records::{HEADER_LEN, check_stored};

/// A read of the batches that a plan yields, for a share group.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Scan {
    /// Which batches.
    pub plan: ReadPlan,
    /// Whole batches are wanted, decompressed as for [`Effect::Read`](crate::effect::Effect::Read). Otherwise only the first [`HEADER_LEN`] bytes of each.
    pub has_records: bool,
}

impl Scan {
    /// Returns the result of this scan, for a driver that has the plan's uncompressed batches in memory.
    pub fn result_of(&self, mut batches: Bytes, aborted: Vec<Aborted>) -> Scanned {
        if self.has_records {
            return Scanned {
                bytes: batches,
                aborted,
            };
        }
        let headers = core::iter::from_fn(|| {
            check_stored(&batches)
                .map(|batch| batches.split_to(batch.len() as usize).slice(..HEADER_LEN))
        });
        Scanned {
            bytes: headers.flatten().collect(),
            aborted,
        }
    }
}

/// The result of a [`Scan`]. It is empty if the segment or a transaction index cannot be read for now.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Scanned {
    /// The batches or their headers, one after another.
    pub bytes: Bytes,
    /// The aborted transactions in the plan's [`ReadPlan::unlisted`] pieces.
    pub aborted: Vec<Aborted>,
}
