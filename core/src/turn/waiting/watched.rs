//! What a fetch waits for: bytes in any of its logs. There may be very many, so none is looked at but the one that something happens to.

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
    all: Vec<Watch>,
    /// Of all together.
    bytes: u64,
}

impl Watched {
    pub(crate) fn new(mut all: Vec<Watch>) -> Self {
        all.sort_unstable_by_key(|one| one.log);
        let bytes = all.iter().map(|one| one.bytes).sum();
        Self { all, bytes }
    }

    pub(super) fn logs(&self) -> impl Iterator<Item = LogId> + '_ {
        self.all.iter().map(|one| one.log)
    }

    /// Has what there is of one log counted anew, by its place; returns the bytes of all. `None` if it cannot be counted.
    pub(crate) fn recount(
        &mut self,
        log: LogId,
        count: impl FnOnce((usize, usize)) -> Option<u64>,
    ) -> Option<u64> {
        let at = self.all.binary_search_by_key(&log, |one| one.log).ok()?;
        let one = &mut self.all[at];
        let now = count(one.place)?;
        self.bytes = self.bytes - core::mem::replace(&mut one.bytes, now) + now;
        Some(self.bytes)
    }
}
