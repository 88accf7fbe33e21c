//! The state of one partition's leader.

use alloc::collections::BTreeMap;

use super::isr_state::InSync;
use super::joining::Join;
use super::lease::Lease;
use crate::ids::{BrokerId, Epoch, Offset};
use crate::lazy_map::LazyMap;
use crate::replica::{Admissions, Strangers};

/// A follower's position in its latest Fetch. It has two ends, so that the follower can fetch more before its fsync completes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Progress {
    /// Its log end offset.
    pub written: Offset,
    /// The end of what it has fsynced.
    pub flushed: Offset,
    /// Its log start offset.
    pub start: Offset,
}

/// The state of a leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Leader {
    /// The leader epoch.
    pub epoch: Epoch,
    /// The first offset of that epoch.
    pub start: Offset,
    /// The ISR, and the pending change of it.
    pub in_sync: InSync,
    /// The followers that have fetched in this epoch. A position from an earlier epoch does not count, because the follower may have to
    /// truncate (KIP-320).
    pub(super) followers: BTreeMap<BrokerId, Progress>,
    /// The offset that each follower must have fsynced when its lag timer fires next.
    pub(super) lag_targets: LazyMap<BrokerId, Offset>,
    /// The followers outside the ISR that trail the high watermark.
    pub(super) joins: LazyMap<BrokerId, Join>,
    /// The producers that the log does not know.
    pub strangers: Strangers,
    /// The transactions that are being verified, or were.
    pub admissions: Admissions,
    pub(super) lease: Lease,
}

impl Leader {
    /// Returns a leader whose epoch begins at `start`.
    pub fn new(epoch: Epoch, start: Offset, in_sync: InSync) -> Self {
        Self {
            epoch,
            start,
            in_sync,
            followers: BTreeMap::new(),
            lag_targets: LazyMap::default(),
            joins: LazyMap::default(),
            strangers: Strangers::default(),
            admissions: Admissions::default(),
            lease: Lease::default(),
        }
    }

    /// Returns a follower's position, if it has fetched in this epoch.
    pub(crate) fn progress(&self, follower: BrokerId) -> Option<Progress> {
        self.followers.get(&follower).copied()
    }

    /// Records the position in a follower's Fetch.
    pub fn on_follower(&mut self, follower: BrokerId, mut progress: Progress) {
        progress.flushed = progress.flushed.min(progress.written);
        self.lease.on_fetch(follower);
        self.followers.insert(follower, progress);
    }

    /// Returns the lowest log start offset in the maximal ISR. `own` is the leader's.
    pub fn low_watermark(&self, me: BrokerId, own: Offset) -> Offset {
        let start = |id: BrokerId| match self.followers.get(&id) {
            Some(progress) => progress.start,
            None if id == me => own,
            None => 0,
        };
        self.in_sync.all().map(start).min().unwrap_or(0)
    }

    /// Returns true if `follower` is in the ISR, and has sent no valid Fetch in this epoch.
    pub(super) fn awaits(&self, follower: BrokerId) -> bool {
        self.in_sync.members.contains(&follower) && !self.followers.contains_key(&follower)
    }
}
