//! Leading a partition: what followers hold, who is in sync, and the high watermark.

use alloc::collections::BTreeMap;

use super::admissions::Admissions;
use super::doubt::Doubt;
use super::in_sync::InSync;
use super::strangers::Strangers;
use crate::ids::{BrokerId, Epoch, Offset};
use crate::lazy_map::LazyMap;
use crate::mutant::{self, Mutant};

/// How far a follower is, as its latest fetch said: two numbers, so that its next fetch need not wait for
/// its sync.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Progress {
    /// Its log end: what it asks for next.
    pub written: Offset,
    /// What it has on stable storage.
    pub flushed: Offset,
    /// Where its log begins.
    pub start: Offset,
}

/// The state of a leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Leader {
    /// Its epoch.
    pub epoch: Epoch,
    /// Where its epoch begins.
    pub start: Offset,
    /// The in-sync set, and what it is to be.
    pub in_sync: InSync,
    /// Followers that have fetched in this epoch. What they said in an earlier one counts for nothing: they
    /// may have to truncate (hachikuji's Kip320FirstTry).
    followers: BTreeMap<BrokerId, Progress>,
    /// Where a follower must be when its lag timer fires next.
    due: LazyMap<BrokerId, Offset>,
    /// Producers that it has yet to take up.
    pub strangers: Strangers,
    /// Producers whose transactions may begin to write here.
    pub admissions: Admissions,
    /// Whether it may have been deposed unbeknownst.
    doubt: Doubt,
}

impl Leader {
    /// Begins to lead at `start`.
    pub fn new(epoch: Epoch, start: Offset, in_sync: InSync) -> Self {
        Self {
            epoch,
            start,
            in_sync,
            followers: BTreeMap::new(),
            due: LazyMap::default(),
            strangers: Strangers::default(),
            admissions: Admissions::default(),
            doubt: Doubt::default(),
        }
    }

    /// Returns how far a follower is, if it has fetched in this epoch.
    pub(crate) fn progress(&self, follower: BrokerId) -> Option<Progress> {
        self.followers.get(&follower).copied()
    }

    /// Notes what a follower's fetch said. Its flushed end cannot be beyond its log end.
    pub fn on_follower(&mut self, follower: BrokerId, progress: Progress) {
        let flushed = progress.flushed.min(progress.written);
        self.doubt.hear(follower);
        self.followers.insert(
            follower,
            Progress {
                flushed,
                ..progress
            },
        );
    }

    /// The least durable end over the largest set that may be the in-sync set: everything below is committed. `own`
    /// is the leader's.
    pub fn committed(&self, me: BrokerId, own: Offset) -> Offset {
        let durable = |broker: &BrokerId| {
            let Some(progress) = self.followers.get(broker) else {
                return if *broker == me { own } else { 0 };
            };
            if mutant::is(Mutant::HighWatermarkByWritten) {
                progress.written
            } else {
                progress.flushed
            }
        };
        let in_sync = &self.in_sync;
        if mutant::is(Mutant::HighWatermarkByCommittedIsr) {
            return in_sync.members.iter().map(durable).min().unwrap_or(0);
        }
        in_sync.all().map(|id| durable(&id)).min().unwrap_or(0)
    }

    /// Where the logs of all in-sync replicas have begun, or beyond, of those too that may be in sync; `own` is the leader's.
    pub fn low_watermark(&self, me: BrokerId, own: Offset) -> Offset {
        let start = |id: BrokerId| match self.followers.get(&id) {
            Some(progress) => progress.start,
            None if id == me => own,
            None => 0,
        };
        self.in_sync.all().map(start).min().unwrap_or(0)
    }

    /// True if `follower` is in sync, and no fetch of it has been believed in this epoch.
    pub(super) fn awaits(&self, follower: BrokerId) -> bool {
        self.in_sync.members.contains(&follower) && !self.followers.contains_key(&follower)
    }

    /// True if it awaits nobody.
    pub(super) fn has_heard_all(&self, me: BrokerId) -> bool {
        let mut members = self.in_sync.members.iter();
        members.all(|id| *id == me || !self.awaits(*id))
    }

    /// Wants `follower` in the in-sync set, if its fetches show that it holds everything that is committed, this epoch's
    /// beginning included. True if that is news.
    pub fn welcome(&mut self, follower: BrokerId, hw: Offset) -> bool {
        let start = if mutant::is(Mutant::InSyncBelowEpochStart) {
            0
        } else {
            self.start
        };
        let progress = self.followers.get(&follower);
        progress.is_some_and(|progress| progress.flushed >= hw.max(start))
            && self.in_sync.welcome(follower)
    }

    /// The lag timer of `follower` fires: it must have reached by now where the log ended at the last time. If it has
    /// not, it is to leave the in-sync set; true if that is news.
    ///
    /// To a leader that is `unproven` it lags if it has said nothing, even of an empty log; but only once another has spoken, for recovery may take long.
    pub fn check_lag(&mut self, follower: BrokerId, end: Offset, unproven: bool) -> bool {
        if !self.in_sync.all().any(|id| id == follower) {
            self.due.remove(&follower);
            return false;
        }
        let flushed = self.followers.get(&follower).map_or(0, |progress| {
            if mutant::is(Mutant::LagByWritten) {
                progress.written
            } else {
                progress.flushed
            }
        });
        let due = self.due.insert(follower, end);
        let due = due.map(|due| {
            if mutant::is(Mutant::LagByPresentEnd) {
                end
            } else {
                due
            }
        });
        let has_spoken = |id| self.followers.contains_key(id);
        if unproven && !self.in_sync.members.iter().any(has_spoken) {
            return false;
        }
        let is_mute = unproven && !has_spoken(&follower);
        due.is_some_and(|due| flushed < due || is_mute) && self.in_sync.dismiss(follower)
    }

    /// Another run of `follower` registered, or it was fenced: what the one before said counts for nothing. True if the
    /// controller is to be asked whether it was let in, see [`InSync::on_refused`].
    pub fn forget(&mut self, follower: BrokerId) -> bool {
        if mutant::is(Mutant::StaleProgressCounts) {
            return false;
        }
        self.followers.remove(&follower);
        self.in_sync.may_have_joined(follower) && self.in_sync.insist()
    }

    /// This broker's session may be over: who fetches from now on speaks for this leader.
    pub fn begin_doubt(&mut self) {
        self.doubt.begin();
    }

    /// This broker's session is over: whether it may answer as the leader is what those have to say who may be in sync.
    /// True if that changes whether it answers.
    pub fn judge_doubt(&mut self, me: BrokerId) -> bool {
        self.judge_doubt_with(me, &[])
    }

    /// Like [`Self::judge_doubt`], for a partition whose `eligible` leader replicas can be elected too.
    pub(super) fn judge_doubt_with(&mut self, me: BrokerId, eligible: &[BrokerId]) -> bool {
        let electable = self.in_sync.all().chain(eligible.iter().copied());
        self.doubt.judge(electable.filter(|id| *id != me))
    }

    /// This broker's session goes on. True if the leader did not answer, and does from now on.
    pub fn end_doubt(&mut self) -> bool {
        self.doubt.end()
    }

    /// False if another may lead by now: nobody but followers is answered.
    pub fn answers(&self) -> bool {
        !self.doubt.is_silent()
    }
}
