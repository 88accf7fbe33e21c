//! The timers `TimerId::Flush` and `TimerId::Syncs`. Every write arms one, so they have maps with small keys.

use alloc::collections::{BTreeMap, BTreeSet};

use super::TimerId;
use crate::ids::LogId;

/// Has the order of [`TimerId`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Key {
    Log(LogId),
    Disk,
}

impl Key {
    pub(super) fn of(id: &TimerId) -> Option<Self> {
        match id {
            TimerId::Flush(log) => Some(Self::Log(*log)),
            TimerId::Syncs => Some(Self::Disk),
            _ => None,
        }
    }

    pub(super) fn id(self) -> TimerId {
        match self {
            Self::Log(log) => TimerId::Flush(log),
            Self::Disk => TimerId::Syncs,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct FsyncTimeouts {
    /// A timer without a time is in `postponed`.
    due: BTreeMap<Key, Option<u64>>,
    /// Those that were armed since the last postponement.
    order: BTreeSet<(u64, Key)>,
    /// The others. They share one time, so that moving them again costs nothing.
    postponed: BTreeSet<Key>,
    postponed_to: u64,
}

impl FsyncTimeouts {
    pub(super) fn arm(&mut self, key: Key, at: u64) {
        match self.due.insert(key, Some(at)) {
            Some(old) if old == Some(at) => return,
            Some(old) => self.dequeue(key, old),
            None => {}
        }
        self.order.insert((at, key));
    }

    /// Returns true if it was armed.
    pub(super) fn disarm(&mut self, key: Key) -> bool {
        let armed = self.due.remove(&key);
        armed.map(|at| self.dequeue(key, at)).is_some()
    }

    fn dequeue(&mut self, key: Key, at: Option<u64>) {
        match at {
            Some(at) => self.order.remove(&(at, key)),
            None => self.postponed.remove(&key),
        };
    }

    /// Moves every armed timer to `at`.
    pub(super) fn postpone(&mut self, at: u64) {
        self.postponed_to = at;
        for (_, key) in core::mem::take(&mut self.order) {
            self.due.insert(key, None);
            self.postponed.insert(key);
        }
    }

    pub(super) fn due(&self, key: Key) -> Option<u64> {
        Some(self.due.get(&key)?.unwrap_or(self.postponed_to))
    }

    /// Returns the earliest timer.
    pub(super) fn first(&self) -> Option<(u64, Key)> {
        let postponed = self.postponed.first().map(|key| (self.postponed_to, *key));
        postponed
            .into_iter()
            .chain(self.order.first().copied())
            .min()
    }

    pub(super) fn armed(&self) -> impl Iterator<Item = Key> + '_ {
        self.due.keys().copied()
    }
}
