//! Election backoff. An election takes two fsyncs and a round trip, which can be much longer than the election timeout.
//! Without backoff, each voter would start the next election before the current one can finish.
//!
//! On fast disks the first retry is not delayed.
//!
//! Over a long round trip, two voters also tend to pass the pre-vote at the same time and split the vote. So a voter
//! abandons its own pre-vote when it sees that of a voter with a lower id.

use std::time::Duration;

use highwater_core::mutant;

use crate::config::RaftConfig;
use crate::network::Calls;
use crate::runtime::{Executor, Instant};
use crate::storage::Journal;

/// The backoff grows for this many elections in a row, to 15 election timeouts.
const MAX_DOUBLINGS: u32 = 4;

/// Pre-votes that a voter abandons in one term. The other voter may be unable to win, for example because it receives nothing.
const MAX_DEFERRALS: u32 = 3;

/// Decides when this voter may start an election.
pub(crate) struct ElectionBackoff {
    election_min: Duration,
    slowest_fsync: Duration,
    /// Votes stored since this voter last knew a leader.
    elections: u32,
    until: Option<Instant>,
    /// Pre-votes abandoned since the last vote was stored.
    deferrals: u32,
}

impl ElectionBackoff {
    pub(crate) fn new(config: &RaftConfig) -> Self {
        Self {
            election_min: config.election_min,
            slowest_fsync: config.slowest_fsync(),
            elections: 0,
            until: None,
            deferrals: 0,
        }
    }

    /// Leaves the election to a voter with a lower id that has asked for a pre-vote.
    pub(crate) fn defer(&mut self, calls: &Calls) {
        if self.deferrals < MAX_DEFERRALS && calls.abandon_pre_votes() {
            self.deferrals += 1;
        }
    }

    /// Returns when the latest backoff ends.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.until
    }

    /// Returns true if this voter may start an election now.
    pub(crate) fn allows_election(&mut self, journal: &Journal, executor: &Executor) -> bool {
        if let Some((vote, fsync)) = journal.take_stored_vote() {
            self.deferrals = 0;
            if vote.committed {
                self.elections = 0;
            }
            let growth = (1 << self.elections.min(MAX_DOUBLINGS)) - 1;
            // This voter's own fsync is the best estimate of the others'.
            let wait = fsync.min(self.slowest_fsync) * 2 + self.election_min * growth;
            // Jitter separates two candidates that split the vote.
            let jitter = wait * (executor.draw() % 1024) as u32 / 1024;
            self.until = Some(executor.now() + wait + jitter);
            self.elections += u32::from(!vote.committed);
        }
        let waits = journal.votes() || self.until.is_some_and(|until| executor.now() < until);
        let may_stand = !waits;
        mutant!(NoElectionBackoff => may_stand = true);
        may_stand
    }
}
