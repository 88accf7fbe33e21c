//! The commits of one log that have begun. They may end in any order, but are reported in the order of their records.
//!
//! 1. Commit A has offsets 10 to 19, and commit B has 20 to 29. B ends first.
//! 2. The power fails, and A's bytes are lost. Recovery truncates the log at offset 10.
//!
//! So B must not be acknowledged before A has ended, and never if A has failed.

use std::collections::VecDeque;

use highwater_core::mutant;
use highwater_core::{Gen, Offset};

#[derive(Debug)]
struct Commit {
    end: (Offset, Gen),
    is_direct: bool,
    is_durable: bool,
}

/// A commit that has failed stays for ever. Its log is closed or truncated.
#[derive(Debug, Default)]
pub(in crate::storage) struct InFlight(VecDeque<Commit>);

impl InFlight {
    pub(super) fn begin(&mut self, end: (Offset, Gen), is_direct: bool) {
        self.0.push_back(Commit {
            end,
            is_direct,
            is_durable: false,
        });
    }

    /// Records that a commit has succeeded. Returns the end up to which the log is durable, if that has advanced.
    pub(super) fn on_durable(&mut self, end: (Offset, Gen)) -> Option<(Offset, Gen)> {
        self.0.iter_mut().find(|it| it.end == end)?.is_durable = true;
        let mut reported = None;
        while let Some(commit) = self.0.pop_front_if(|it| it.is_durable) {
            reported = Some(commit.end);
        }
        mutant!(CommitOvertakesEarlier => return reported.or(Some(end)));
        reported
    }

    /// Returns the number of commits that have begun in the direct lane, and have not succeeded.
    pub(super) fn direct(&self) -> usize {
        let pending = self.0.iter().filter(|it| it.is_direct && !it.is_durable);
        pending.count()
    }
}
