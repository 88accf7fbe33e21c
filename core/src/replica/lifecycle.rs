//! The life of a replica as a state machine. [`Phase`] has the table of states and transitions.
//!
//! This module decides what a transition does to the replica, and produces no outputs. The callers in `Replicas` start the
//! file operations and notify the controller and the waiting requests.

use crate::ids::Offset;

use alloc::boxed::Box;
use alloc::collections::BTreeSet;

use super::following::Follower;
use super::partition::Partition;
use super::{InSync, Leader};
use crate::error::{ErrorCode, Fault, Lack};
use crate::ids::{Epoch, SegmentId};
use crate::image::PartitionImage;
use crate::log::Log;
use crate::mutant;

/// Where a replica is in its life. A replica is in exactly one phase, and starts in `Opening`.
///
/// | From | Transition | To | Cause |
/// | --- | --- | --- | --- |
/// | `Opening` | [`opened`](Partition::opened) | `Idle`, or still `Follower` or `SteppingDown` | Recovery has finished. |
/// | `Idle`, `Follower`, `Leader` | [`lead`](Partition::lead) | `Leader` | The metadata names this broker as leader. |
/// | `Idle`, `Follower`, `Leader` | [`follow`](Partition::follow) | `Follower` | The metadata names another leader. |
/// | `Follower`, `Leader` | [`resign`](Partition::resign) | `Idle` | The partition has no leader. |
/// | Any with an open log | `step_down` | `SteppingDown` | The log is corrupt, or lacks records that a follower has. |
/// | `SteppingDown` | `end_step_down` | `Idle` | The replica has left the ISR, or is its last member. |
/// | Any with an open log | [`close_for_truncation`](Partition::close_for_truncation) | `Opening` | Divergence, a failed write or a lost index. |
/// | Any | `fail` | `Failed` | See [`Fault`]. |
/// | `Failed` | [`close_for_truncation`](Partition::close_for_truncation) | `Opening` | The log had diverged, and there is a new leader epoch. |
/// | `Failed` | [`quarantine`](Partition::quarantine) | `Opening` | The log is corrupt or [overruled](Fault::Overruled), and the ISR no longer has it. |
///
/// Only a `Leader` serves clients. [`Partition::unavailable`] gives the error code for the other phases.
///
/// # Conditions
///
/// These conditions are not phases, because each has its own cause and end, and they can overlap. For example, an unverified
/// leader can run out of disk space, and remains unverified while its log is reopened. The reserve can only become exhausted
/// during a suspension, but stays exhausted if `fail` ends that suspension.
///
/// | Condition | Effect | Set by | Cleared by |
/// | --- | --- | --- | --- |
/// | [Suspended](Partition::suspension) | No appends, except urgent ones on a full disk. Reported as offline. | `suspend` | `resume`, `fail` |
/// | [Reserve exhausted](Partition::takes_urgent) | No urgent appends either. | `on_write_failed` | `resume`, `retry_reserve`, `on_write_failed` |
/// | Writes blocked | A shutdown does not wait for the log's appends. | `block_writes` | `opened` |
/// | [Unverified](Partition::is_unverified) | A leader serves only its followers. | `on_unclean_restart` | `mark_verified` |
/// | [Corrupt](Partition::is_corrupt) | Reported in the metrics. | `mark_corrupt` | `quarantine`, removal of the segment |
/// | Replacing a corrupt log | If recovery finds corruption again, the replica stays `Failed`. | `quarantine` | `on_caught_up` |
///
/// A leader also stops serving while it may have been replaced: see [`Leader::answers`].
///
/// # Invariants
///
/// - A `Failed` replica has no role, is not suspended, and is not stepping down.
/// - A replica that is stepping down has no role.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Phase {
    /// The log is being opened and recovered, at startup or after a truncation or a quarantine.
    Opening,
    /// The log is open, and the replica neither leads nor follows.
    Idle,
    /// The replica fetches from the leader.
    Follower,
    /// The replica is the partition's leader.
    Leader,
    /// The log is open, and the replica waits to be removed from the ISR, because another member has a better log.
    SteppingDown,
    /// The log cannot be used.
    Failed,
}

/// Whether a replica leads or follows.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Role {
    /// Neither. A restarted broker leads nothing until the metadata gives it a new leader epoch, because it may have lost
    /// records that were not fsynced.
    None,
    /// The replica leads.
    Leader(Leader),
    /// The replica follows.
    Follower(Follower),
}

impl Role {
    /// Returns the leader epoch in which the replica leads or follows.
    pub fn epoch(&self) -> Option<Epoch> {
        match self {
            Self::None => None,
            Self::Leader(leader) => Some(leader.epoch),
            Self::Follower(follower) => Some(follower.epoch),
        }
    }

    /// Returns the leader's state, if the replica leads.
    pub fn leader_mut(&mut self) -> Option<&mut Leader> {
        match self {
            Self::Leader(leader) => Some(leader),
            Self::None | Self::Follower(_) => None,
        }
    }
}

/// Whether a replica's log can be used.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum State {
    /// The files are being opened and recovered.
    Opening,
    /// The log can be used.
    Open(Log),
    /// The log cannot be used until it is reopened or quarantined, or the broker restarts.
    Failed(Fault),
}

/// Why a replica steps down.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum StepDown {
    /// To let another replica lead.
    ToFollow,
    /// To be quarantined and replicated again.
    ToQuarantine,
}

/// The private part of a replica's lifecycle state.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Lifecycle {
    step_down: Option<StepDown>,
    /// The leader epoch and the maximal ISR at the last resignation. A replica may lead again in the same epoch after its log
    /// is reopened, and must then still wait for the followers that it had asked the controller to add.
    resigned_isr: Option<Box<(Epoch, InSync)>>,
    /// The segments in which corruption was found.
    corrupt_segments: BTreeSet<SegmentId>,
    /// A log that failed recovery was quarantined, and its replacement has not caught up yet.
    is_replacing_corrupt_log: bool,
    /// The driver drops the log's appends, and the log has yet to be truncated to its last successful write.
    has_blocked_writes: bool,
}

/// Queries on the lifecycle.
impl Partition {
    /// Returns where the replica is in its life.
    pub fn phase(&self) -> Phase {
        match (&self.state, &self.role) {
            (State::Opening, _) => Phase::Opening,
            (State::Failed(_), _) => Phase::Failed,
            (State::Open(_), Role::Leader(_)) => Phase::Leader,
            (State::Open(_), Role::Follower(_)) => Phase::Follower,
            (State::Open(_), Role::None) if self.is_stepping_down() => Phase::SteppingDown,
            (State::Open(_), Role::None) => Phase::Idle,
        }
    }

    /// Returns the state of the log.
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Returns the replica's role. A follower keeps its role while its log is closed for a truncation.
    pub fn role(&self) -> &Role {
        &self.role
    }

    /// Returns the log, if it is open.
    pub fn log(&self) -> Option<&Log> {
        match &self.state {
            State::Open(log) => Some(log),
            State::Opening | State::Failed(_) => None,
        }
    }

    /// Returns the log, if it is open.
    pub fn log_mut(&mut self) -> Option<&mut Log> {
        match &mut self.state {
            State::Open(log) => Some(log),
            State::Opening | State::Failed(_) => None,
        }
    }

    /// Returns the leader's state, if the replica leads.
    pub fn leader_mut(&mut self) -> Option<&mut Leader> {
        self.role.leader_mut()
    }

    /// Returns the leader's state and the log, in [`Phase::Leader`].
    pub fn leading(&self) -> Option<(&Leader, &Log)> {
        match (&self.role, &self.state) {
            (Role::Leader(leader), State::Open(log)) => Some((leader, log)),
            _ => None,
        }
    }

    /// Returns the follower's state and the log, in [`Phase::Follower`].
    pub fn following(&self) -> Option<(Follower, &Log)> {
        match (&self.role, &self.state) {
            (Role::Follower(follower), State::Open(log)) => Some((*follower, log)),
            _ => None,
        }
    }

    /// As [`Self::leading`], but only if the leader may serve clients: no other broker can have been elected without its
    /// knowledge, and no ISR member can have a longer log.
    pub fn serving(&self) -> Option<(&Leader, &Log)> {
        self.leading()
            .filter(|(leader, _)| leader.answers() && !self.unproven)
    }

    /// Returns the error code for a request that the replica cannot serve.
    pub fn unavailable(&self) -> ErrorCode {
        match self.phase() {
            Phase::Failed => ErrorCode::KafkaStorageError,
            // The log is being truncated to its last successful write, and this broker may well remain the leader.
            Phase::Opening if self.is_suspended() => ErrorCode::KafkaStorageError,
            Phase::Opening
            | Phase::Idle
            | Phase::Follower
            | Phase::Leader
            | Phase::SteppingDown => ErrorCode::NotLeaderOrFollower,
        }
    }

    /// Returns true if the replica leads, and will serve once its followers have verified its log.
    pub(crate) fn awaits_followers(&self) -> bool {
        self.unproven && self.leading().is_some_and(|(leader, _)| leader.answers())
    }

    /// Returns true in [`Phase::Opening`].
    pub fn is_opening(&self) -> bool {
        self.phase() == Phase::Opening
    }

    /// Returns true if the log is being opened and is not waiting for a resource, so that a request can wait for it.
    pub fn opens_soon(&self) -> bool {
        let is_suspended = self.is_suspended();
        mutant!(WaitForLack => is_suspended = false);
        self.is_opening() && !is_suspended
    }

    /// Returns true in [`Phase::Failed`].
    pub fn is_failed(&self) -> bool {
        self.phase() == Phase::Failed
    }

    /// Returns true if the log failed because it diverged from a leader before `epoch`. The new leader may have the records.
    pub fn may_agree_again(&self, epoch: Epoch) -> bool {
        matches!(self.state, State::Failed(Fault::Diverged { epoch: before, .. }) if before < epoch)
    }

    /// Returns true if the controller should not count on the replica, temporarily or permanently.
    pub fn is_offline(&self) -> bool {
        self.is_failed() || self.is_suspended() || self.is_stepping_down()
    }

    /// Returns why the replica steps down, if it does. The reason is kept while the log is reopened.
    pub(super) fn step_down_reason(&self) -> Option<StepDown> {
        self.lifecycle.step_down
    }

    fn is_stepping_down(&self) -> bool {
        self.lifecycle.step_down.is_some()
    }

    /// Returns the resource whose shortage makes the replica reject appends for now. An open log can still be read.
    pub fn suspension(&self) -> Option<Lack> {
        self.suspended
    }

    /// Returns true if the replica rejects appends for now.
    pub fn is_suspended(&self) -> bool {
        self.suspended.is_some()
    }

    /// Returns true if the open log has appends that will never be written.
    pub(super) fn has_blocked_writes(&self) -> bool {
        self.lifecycle.has_blocked_writes
    }

    /// Returns true if the replica accepts [urgent](crate::Append::urgent) appends, which may use the disk's reserved space.
    pub fn takes_urgent(&self) -> bool {
        matches!(self.suspended, None | Some(Lack::Room)) && !self.crammed
    }

    /// Returns true if the replica stayed in the ISR through an unclean shutdown, and may lack committed records.
    pub fn is_unverified(&self) -> bool {
        self.unproven
    }

    /// Returns true if corruption was found in a segment that the log still has.
    pub fn is_corrupt(&self) -> bool {
        let mut segments = self.lifecycle.corrupt_segments.iter();
        segments.any(|segment| self.has_segment(*segment))
    }
}

/// Transitions between phases.
impl Partition {
    /// Takes the recovered log into use. This is the lifecycle's part of [`Self::opened`].
    pub(super) fn open_log(&mut self, log: Log) {
        self.state = State::Open(log);
        self.lifecycle.has_blocked_writes = false;
    }

    /// Closes the log until it is recovered again. This is the lifecycle's part of [`Self::close_for_truncation`].
    pub(super) fn close_log(&mut self) {
        self.state = State::Opening;
    }

    /// Becomes the leader, or takes the ISR from `image` if the replica already leads in that epoch. Returns true if it
    /// became the leader.
    ///
    /// `is_session_unconfirmed` says that the broker's session may have expired: see [`Leader::begin_doubt`].
    pub fn lead(&mut self, image: &PartitionImage, is_session_unconfirmed: bool) -> bool {
        epoch_rises(self, image.leader_epoch);
        if let Role::Leader(leader) = &mut self.role
            && leader.epoch == image.leader_epoch
        {
            leader
                .in_sync
                .on_change(image.isr.clone(), image.partition_epoch);
            return false;
        }
        let State::Open(log) = &mut self.state else {
            return false;
        };
        let (epoch, start) = (image.leader_epoch, log.end());
        log.epochs.truncate(start);
        log.epochs.assign(epoch, start);
        let (isr, partition_epoch) = (image.isr.clone(), image.partition_epoch);
        let resigned = self.lifecycle.resigned_isr.take().map(|boxed| *boxed);
        mutant!(ReopenedForgetsInSync => resigned = None);
        let in_sync = match resigned {
            Some((before, in_sync)) if before == epoch => in_sync.resumed(isr, partition_epoch),
            _ => InSync::new(isr, partition_epoch),
        };
        let mut leader = Leader::new(epoch, start, in_sync);
        if is_session_unconfirmed {
            leader.begin_doubt();
        }
        self.role = Role::Leader(leader);
        true
    }

    /// Becomes a follower. Returns false if the replica already follows this leader in this epoch.
    pub fn follow(&mut self, follower: Follower) -> bool {
        epoch_rises(self, follower.epoch);
        if self.role == Role::Follower(follower) {
            return false;
        }
        if let State::Open(log) = &mut self.state {
            // Forget an epoch in which this broker led but wrote nothing.
            let end = log.end();
            mutant!(R15KeepEmptyEpoch => end = Offset::MAX);
            log.epochs.truncate(end);
        }
        self.role = Role::Follower(follower);
        self.lifecycle.resigned_isr = None;
        true
    }

    /// Stops leading or following.
    pub fn resign(&mut self) {
        if let Role::Leader(leader) = core::mem::replace(&mut self.role, Role::None) {
            self.lifecycle.resigned_isr = Some(Box::new((leader.epoch, leader.in_sync)));
        }
    }

    /// Resigns, and counts as offline until [`Self::end_step_down`] or [`Self::fail`].
    pub(super) fn step_down(&mut self, reason: StepDown) {
        self.resign();
        self.lifecycle.step_down = Some(reason);
    }

    /// Allows the replica to lead or follow again.
    pub(super) fn end_step_down(&mut self) {
        self.lifecycle.step_down = None;
    }

    /// Resigns, and takes the log out of use.
    pub(super) fn fail(&mut self, fault: Fault) {
        self.resign();
        self.state = State::Failed(fault);
        self.suspended = None;
        self.lifecycle.step_down = None;
    }

    /// Gives up a failed log, so that an empty one can be opened in its place and replicated from the leader.
    ///
    /// Returns false, and changes nothing, unless the log is corrupt or [overruled](Fault::Overruled). Also returns false if the
    /// replacement of a log that failed recovery fails recovery too, before it has caught up.
    pub fn quarantine(&mut self) -> bool {
        match self.state {
            State::Failed(Fault::Damaged { .. } | Fault::Ahead { .. }) => {
                // A disk that corrupts the new copy as well would do so for ever.
                if core::mem::replace(&mut self.lifecycle.is_replacing_corrupt_log, true) {
                    return false;
                }
            }
            State::Failed(Fault::Overruled { .. } | Fault::Rotten) => {}
            _ => return false,
        }
        self.state = State::Opening;
        self.lifecycle.corrupt_segments.clear();
        self.reset_offsets();
        true
    }
}

/// Transitions of the conditions.
impl Partition {
    /// Rejects appends until [`Self::resume`]. Returns false if the replica was already suspended.
    pub(super) fn suspend(&mut self, lack: Lack) -> bool {
        self.suspended.replace(lack).is_none()
    }

    /// Records a failed write. Call this before [`Self::suspend`]: if the disk was already full, the write was an urgent one,
    /// and the reserved space is exhausted too.
    pub(super) fn on_write_failed(&mut self) {
        self.crammed = self.suspended == Some(Lack::Room);
    }

    /// Records that no append is written, not even an urgent one, until the log is reopened.
    pub(super) fn block_writes(&mut self) {
        (self.crammed, self.lifecycle.has_blocked_writes) = (true, true);
    }

    /// Lets urgent appends try the reserved space again. Returns true if it was exhausted.
    pub(super) fn retry_reserve(&mut self) -> bool {
        core::mem::take(&mut self.crammed)
    }

    /// Accepts appends again. Returns the cause of the suspension, if there was one.
    pub(super) fn resume(&mut self) -> Option<Lack> {
        self.crammed = false;
        self.suspended.take()
    }

    /// Records that the broker restarted without a controlled shutdown. The replica is unverified if it shares the ISR with
    /// another replica, whose log may be longer.
    pub(super) fn on_unclean_restart(&mut self, shares_isr: bool) {
        self.unproven = shares_isr;
    }

    /// Records that the log needs no more verification: it has every committed record, or the replica has left the ISR.
    pub(super) fn mark_verified(&mut self) {
        self.unproven = false;
    }

    /// Records that a reader or the scrubber found corruption in `segment`.
    pub(super) fn mark_corrupt(&mut self, segment: SegmentId) {
        let mut segments = core::mem::take(&mut self.lifecycle.corrupt_segments);
        segments.retain(|earlier| self.has_segment(*earlier));
        segments.insert(segment);
        self.lifecycle.corrupt_segments = segments;
    }

    /// Records that the follower has reached the leader's high watermark.
    pub(super) fn on_caught_up(&mut self) {
        self.lifecycle.is_replacing_corrupt_log = false;
    }
}

/// RISE: nobody goes back to an earlier epoch. Asked before a replica leads or follows in `epoch`.
fn epoch_rises(partition: &Partition, epoch: Epoch) {
    let before = partition.role().epoch();
    assert!(
        Some(epoch) >= before,
        "{}: epoch {epoch} after {before:?}",
        partition.folder()
    );
}

#[cfg(test)]
mod tests;
