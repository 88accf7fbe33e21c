//! Bounds what all share groups of a broker cost together: their memory, and the main thread's time in one stretch.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use super::Context;
use crate::ids::Offset;
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::Str;

/// The work that all partitions may do in one millisecond of the clock. A unit is about 25 ns: the admission of one plain record.
const WORK_PER_MS: usize = 80_000;

/// The work that a partition may do regardless, so that no group can starve another.
const MIN_WORK: usize = 4_096;

/// A smaller key index is freed at once.
const MIN_DISCARDED_KEYS: usize = 1_024;

/// Equality and hash ignore it: the memory follows from the partitions, and no model reaches either limit.
#[derive(Clone, Debug, Default)]
pub(super) struct Budget {
    /// The sum of the partitions' estimates.
    bytes: u64,
    /// The millisecond of the monotonic clock in which `work` was done.
    at: i64,
    work: usize,
    /// The key indexes of dropped partitions. Freeing millions of keys at once would take a tenth of a second.
    discarded: Vec<BTreeSet<(u64, Offset)>>,
}

impl Budget {
    /// Replaces the estimate of one partition.
    pub(super) fn account(&mut self, estimate: &mut u64, bytes: u64) {
        self.bytes = self.bytes - core::mem::replace(estimate, bytes) + bytes;
    }

    /// Frees a key index, in slices if it is large. The timer is that of the empty group id, which no group can have.
    pub(super) fn discard(&mut self, turn: &mut Turn<'_>, keys: BTreeSet<(u64, Offset)>) {
        if keys.len() >= MIN_DISCARDED_KEYS {
            self.discarded.push(keys);
            turn.arm(
                TimerId::ShareGroup(Str::default()),
                Duration::from_millis(1),
            );
        }
    }

    pub(super) fn free_slice(&mut self, turn: &mut Turn<'_>) {
        for _ in 0..WORK_PER_MS / 2 {
            let Some(keys) = self.discarded.last_mut() else {
                return;
            };
            if keys.pop_last().is_none() {
                self.discarded.pop();
            }
        }
        turn.arm(
            TimerId::ShareGroup(Str::default()),
            Duration::from_millis(1),
        );
    }
}

impl Context<'_, '_> {
    /// Returns true if the state has reached `group.share.max.state.bytes`.
    pub(super) fn is_over_budget(&self) -> bool {
        self.budget.bytes >= self.turn.config.share_groups.max_state_bytes
    }

    /// Returns true if a partition of this size must not grow. The last quarter is left to small ones, so that no group stalls others.
    pub(super) fn is_over_share(&self, estimate: u64) -> bool {
        let quarter = self.turn.config.share_groups.max_state_bytes / 4;
        let share = quarter / self.index.partitions.len().max(1) as u64;
        self.is_over_budget() || self.budget.bytes >= 3 * quarter && estimate >= share
    }

    /// Runs a slice of a partition's work. `slice` subtracts what it does from its argument, and stops once that is 0.
    pub(super) fn work<T>(&mut self, slice: impl FnOnce(&mut usize) -> T) -> T {
        if core::mem::replace(&mut self.budget.at, self.now.mono) != self.now.mono {
            self.budget.work = 0;
        }
        let granted =
            (self.turn.limit_cap).limit(WORK_PER_MS.saturating_sub(self.budget.work).max(MIN_WORK));
        let mut left = granted;
        let result = slice(&mut left);
        self.budget.work += granted - left;
        result
    }
}

impl PartialEq for Budget {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Budget {}

impl Hash for Budget {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
