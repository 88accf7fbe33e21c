//! Decides every quarantine of the core, and reports every rollback, each with its [`Cause`].
//!
//! A replica normally discards whatever its leader, the remote log or the metadata lacks. That is wrong after an unclean election, a restore
//! or a recovery, when its log may be the last copy of acknowledged records. So the other parts ask this module first.
//!
//! | File | Asked when |
//! | --- | --- |
//! | `follower.rs` | A Fetch response would make a follower truncate or delete records |
//! | `leader.rs` | A replica is elected |
//! | `tiered.rs` | A log is compared with the remote log, or dropped to continue after it |
//! | `directories.rs` | A log has failed, or a replica is removed or added |
//!
//! `report.rs` has the effects. `docs/internals/history.md` lists the witnesses.

mod directories;
mod follower;
mod leader;
mod report;
mod tiered;

pub(crate) use directories::Removal;
pub(super) use directories::{may_delete_past_replica, open_replica, remove_directory};
pub(super) use report::report_broker_rollback;
pub(super) use tiered::ObjectEvidence;

use alloc::string::String;

use super::partition::Partition;
use crate::finding::Cause;
use crate::ids::Epoch;
use crate::image::{Image, PartitionImage};
use crate::log::Log;
use crate::turn::Turn;

/// Why a replica's log may have other records than its partition.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Provenance {
    // The broker's registration sets these three, and they hold until the log has been compared or appended to.
    /// The broker has run on another directory since this log was written, so a tail that the leader lacks may be acknowledged.
    was_put_back: bool,
    /// An earlier process has written the log, so an operator may have replaced it.
    predates_start: bool,
    /// `highwater recover` may have run since this log was written, whatever its epochs suggest.
    predates_join: bool,

    // These three are set again for each leader that the replica follows.
    /// The log may be of another history, which has used the same epochs. Cleared once it has been compared.
    may_have_forked: bool,
    /// The log has no batch left to compare, and its leader may have been rolled back to before its start.
    may_be_overtaken: bool,
    /// The log has been in the ISR since the last unclean election, so that election explains no difference.
    has_rejoined: bool,

    /// Why the log has failed with [`Fault::Overruled`](crate::Fault), until it is quarantined.
    overruled_by: Option<Cause>,
}

impl Provenance {
    /// Returns what the data directory's `bookmarks` show of the logs that the broker has at its registration.
    pub(super) fn at_start(bookmarks: &[String], was_put_back: bool) -> Self {
        Self {
            was_put_back,
            predates_start: !bookmarks.is_empty(),
            predates_join: bookmarks.iter().any(|it| it == Image::RECOVERED_BOOKMARK),
            ..Self::default()
        }
    }

    /// Records that the log agrees with its leader's, or is the leader's.
    pub(super) fn on_compared(&mut self) {
        (self.was_put_back, self.predates_start) = (false, false);
        (self.predates_join, self.may_have_forked) = (false, false);
    }

    /// Returns true if a follower must compare its last batch even if that is committed.
    pub(super) fn must_compare_last_batch(self) -> bool {
        self.may_have_forked
    }
}

/// What the metadata shows of the leaders since a replica was last in the ISR: see `hosting/continuity.rs`.
#[derive(Clone, Copy)]
pub(super) struct Succession {
    /// One of them has restarted, so it may have been rolled back.
    pub(super) is_interrupted: bool,
    pub(super) was_in_isr_since_unclean_election: bool,
}

impl Partition {
    /// Records that the replica follows a new leader, or in a new epoch.
    pub(super) fn on_new_leader(
        &mut self,
        turn: &Turn<'_>,
        placed: &PartitionImage,
        succession: Succession,
    ) {
        let is_emptied = |log: &Log| log.end() > 0 && log.start() == log.end();
        self.provenance = Provenance {
            may_have_forked: !placed.isr.contains(&turn.me()) && self.may_have_forked(placed),
            may_be_overtaken: succession.is_interrupted && self.log().is_some_and(is_emptied),
            has_rejoined: succession.is_interrupted
                && placed.unclean_epoch > 0
                && succession.was_in_isr_since_unclean_election,
            ..self.provenance
        };
    }

    /// Returns true if the log's last record was written before this process started, or before a recovery.
    pub(super) fn may_have_forked(&self, placed: &PartitionImage) -> bool {
        let last_epoch = self.log().and_then(Log::last_epoch);
        last_epoch.is_some_and(|epoch| {
            self.provenance.predates_start || placed.was_recovered_since(epoch)
        })
    }

    /// Returns the leader epoch of the partition's last unclean election, or 0. The first election after a recovery counts as one.
    pub(super) fn unclean_epoch(&self, turn: &Turn<'_>) -> Epoch {
        let placed = turn.image.partition(self.topic_id, self.number);
        placed.map_or(0, |placed| placed.unclean_epoch)
    }

    /// Returns true if the log's last record is from before the last unclean election.
    fn predates_unclean_election(&self, turn: &Turn<'_>) -> bool {
        let last_epoch = self.log().and_then(Log::last_epoch);
        last_epoch.is_some_and(|last| last < self.unclean_epoch(turn))
    }

    /// Returns the cause for a log that the last unclean election has overruled.
    fn election_cause(&self, turn: &Turn<'_>) -> Cause {
        let placed = turn.image.partition(self.topic_id, self.number);
        match placed.zip(self.log().and_then(Log::last_epoch)) {
            Some((placed, last)) if placed.was_recovered_since(last) => Cause::BeforeRecovery,
            _ => Cause::UncleanElection,
        }
    }
}
