//! What a fetch waits for: bytes in any of its logs. There may be very many, so none is looked at but the one that something happens to.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::ids::LogId;

/// A log that a fetch reads.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Watch {
    pub(crate) log: LogId,
    /// Place in the request: topic, partition.
    pub(crate) place: (usize, usize),
    /// What there was to read when it was looked at last.
    pub(crate) bytes: u64,
}

/// The logs of a parked fetch, in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Watched {
    all: BTreeMap<LogId, Watch>,
    /// Of all together.
    bytes: u64,
}

impl Watched {
    pub(crate) fn new(all: Vec<Watch>) -> Self {
        let bytes = all.iter().map(|one| one.bytes).sum();
        let all = all.into_iter().map(|one| (one.log, one)).collect();
        Self { all, bytes }
    }

    pub(super) fn add(&mut self, one: Watch) {
        self.bytes += one.bytes;
        self.all.insert(one.log, one);
    }

    pub(crate) fn len(&self) -> usize {
        self.all.len()
    }

    pub(super) fn logs(&self) -> impl Iterator<Item = LogId> + '_ {
        self.all.keys().copied()
    }

    /// Has what there is of one log counted anew, by its place; returns the bytes of all. `None` if it cannot be counted.
    pub(crate) fn recount(
        &mut self,
        log: LogId,
        count: impl FnOnce((usize, usize)) -> Option<u64>,
    ) -> Option<u64> {
        let one = self.all.get_mut(&log)?;
        let now = count(one.place)?;
        self.bytes = self.bytes - core::mem::replace(&mut one.bytes, now) + now;
        Some(self.bytes)
    }
}
