//! A leader that may have been deposed without having heard of it: who still follows it.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;

use super::replicas::Replicas;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LogId};
use crate::mutant::{self, Mutant};
use crate::turn::{Change, Turn};
use crate::wire::Uuid;

/// What speaks for a leader whose broker the controller has not answered for a while. Only who is in sync can have been
/// elected in its place: as long as all of them go on fetching from it in its epoch, nobody was.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Doubt {
    /// Followers that have fetched in the leader's epoch since they were last counted, if they are counted.
    #[allow(
        clippy::box_collection,
        reason = "every partition has this field, and it is nearly always empty"
    )]
    heard: Option<Box<BTreeSet<BrokerId>>>,
    /// Somebody who may lead by now was not heard of in time: nobody is answered as by a leader.
    silent: bool,
}

impl Doubt {
    /// Counts anew who fetches.
    pub(super) fn begin(&mut self) {
        self.heard = Some(Box::default());
    }

    /// A follower has fetched.
    pub(super) fn hear(&mut self, follower: BrokerId) {
        if let Some(heard) = &mut self.heard {
            heard.insert(follower);
        }
    }

    /// Those who have to fetch are `others`: the leader is silent unless all have. True if that is news.
    pub(super) fn judge(&mut self, mut others: impl Iterator<Item = BrokerId>) -> bool {
        let heard = |id: BrokerId| self.heard.as_ref().is_some_and(|ids| ids.contains(&id));
        let silent = !others.all(heard);
        core::mem::replace(&mut self.silent, silent) != silent
    }

    /// The controller has answered: there is none. True if the leader was silent.
    pub(super) fn end(&mut self) -> bool {
        core::mem::take(self).silent
    }

    pub(super) fn is_silent(&self) -> bool {
        self.silent
    }
}

impl Replicas {
    /// This broker's session may be over: who fetches from now on speaks for the leaders here.
    pub(crate) fn begin_doubt(&mut self) {
        self.doubting = true;
        self.asks.unsettle_all(None);
        for leader in self.leaders() {
            leader.begin_doubt();
        }
    }

    /// The session is over: partitions whose followers have not all fetched lately are led by others, for all that is known.
    pub(crate) fn judge_doubt(&mut self, turn: &mut Turn<'_>) {
        self.is_over = true;
        let me = turn.me();
        for partition in self.partitions.iter_mut().flatten() {
            let eligible = turn
                .image
                .eligible_leaders(partition.topic_id, partition.number);
            let Some(leader) = partition.leader_mut() else {
                continue;
            };
            if leader.judge_doubt_with(me, eligible) {
                let change = if leader.answers() {
                    Change::Serves
                } else {
                    Change::Left(ErrorCode::NotLeaderOrFollower)
                };
                turn.tell(partition.id, change);
            }
        }
    }

    /// A log was opened that this broker leads, which is no news of the metadata: once the session is over, followers are to speak for this
    /// leader first.
    pub(super) fn judge_opened(&mut self, turn: &mut Turn<'_>, id: LogId) {
        let is_over = self.is_over && !mutant::is(Mutant::ReopenedForgetsSession);
        let me = turn.me();
        let partition = self.partition_mut(id);
        let eligible = turn
            .image
            .eligible_leaders(partition.topic_id, partition.number);
        let leader = partition.leader_mut();
        if leader.is_some_and(|leader| is_over && leader.judge_doubt_with(me, eligible)) {
            turn.tell(id, Change::Left(ErrorCode::NotLeaderOrFollower));
        }
    }

    /// The session goes on, and with it all leaderships.
    pub(crate) fn end_doubt(&mut self, turn: &mut Turn<'_>) {
        self.is_over = false;
        if !core::mem::take(&mut self.doubting) {
            return;
        }
        for partition in self.partitions.iter_mut().flatten() {
            let leader = partition.leader_mut();
            if leader.is_some_and(super::Leader::end_doubt) {
                turn.tell(partition.id, Change::Serves);
            }
        }
    }

    pub(crate) fn is_session_expired(&self) -> bool {
        self.is_over
    }

    /// True if [`Self::others_may_lead`] may be true of a partition.
    pub(crate) fn is_in_doubt(&self) -> bool {
        self.doubting || !self.offline.is_empty()
    }

    /// True if this broker does not do the work of the partition's leader that it is by its metadata, and others could have been
    /// elected by now: who cannot store a log may be unable to store metadata, too.
    pub(crate) fn others_may_lead(&self, turn: &Turn<'_>, topic: Uuid, number: i32) -> bool {
        let image = turn.image;
        let (Some(elected), Ok(log)) = (
            image.partition(topic, number),
            self.local(image, topic, number),
        ) else {
            return false;
        };
        let is_silent = |(leader, _): (&super::Leader, _)| !leader.answers();
        let other = |id: &BrokerId| *id != turn.me() && image.is_alive(*id);
        self.partition(log).leading().is_some_and(is_silent)
            || self.offline.contains(&log)
                && elected
                    .isr
                    .iter()
                    .chain(image.eligible_leaders(topic, number))
                    .any(other)
    }

    fn leaders(&mut self) -> impl Iterator<Item = &mut super::Leader> + '_ {
        let partitions = self.partitions.iter_mut().flatten();
        partitions.filter_map(|partition| partition.leader_mut())
    }
}
