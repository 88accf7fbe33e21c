//! Elects a leader after the last ISR member has crashed, while other replicas may have records that it has lost (KIP-966).
//!
//! The member may have lost its tail, or be a restored snapshot, and neither it nor the controller can tell. So the controller compares its
//! log with theirs. A replica whose broker is down gets one session timeout to return. Waiting longer would leave the partition offline
//! after an ordinary crash, in which the member has lost nothing.
//!
//! With `min.insync.replicas=1` the member may have committed records alone, so another replica leads only if its log extends the member's.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::Controller;
use super::elections::change;
use super::sessions::arm_session;
use super::unclean::{Candidate, Key};
use crate::command::Record;
use crate::ids::BrokerId;
use crate::time::TimerId;
use crate::turn::Turn;

impl Controller {
    /// Starts the wait for the fenced brokers that the unverified logs of `members` are to be compared with.
    pub(super) fn await_last_known(&self, turn: &mut Turn<'_>, members: &[BrokerId]) {
        let image = self.planned(turn.image);
        let waiting = (image.unverified_members()).filter(|(_, member)| members.contains(member));
        let others = waiting.flat_map(|(key, _)| image.compared_after_crash(key));
        for id in BTreeSet::from_iter(others.filter(|id| !image.is_alive(*id))) {
            arm_session(turn, id);
        }
    }

    /// Returns the elections for which every log is reported, or no longer awaited.
    pub(super) fn elect_after_crash(&self, turn: &Turn<'_>) -> Vec<Record> {
        let elect = |(key, member): (Key, BrokerId)| {
            let leader = self.most_complete(turn, key, member)?;
            let isr = (leader != member).then(|| Vec::from([leader]));
            Some(change(key.0, key.1, isr, Some(Some(leader))))
        };
        let waiting = self.planned(turn.image).unverified_members();
        waiting.filter_map(elect).collect()
    }

    /// Returns `member`, unless another replica has a later log. Returns `None` while a report is awaited.
    fn most_complete(&self, turn: &Turn<'_>, key: Key, member: BrokerId) -> Option<BrokerId> {
        let image = self.planned(turn.image);
        let partition = image.partition(key.0, key.1)?;
        let candidates = self.candidates(image, key, partition);
        let state = |id| candidates.iter().find(|one| one.0 == id).map(|one| one.1);
        let own = match state(member)? {
            Candidate::Open(end) => end,
            // An eligible replica takes over from a failed leader, and clients get the log's error meanwhile.
            Candidate::Failed => return Some(member),
            Candidate::Down | Candidate::Unreported => return None,
        };
        let are_complete = image.complete_outside_isr(key).next().is_some();
        let mut best = (member, own);
        for id in image.compared_after_crash(key) {
            match state(id)? {
                Candidate::Unreported if are_complete || self.is_recent_process(turn, member) => {
                    return None;
                }
                Candidate::Down if turn.timers.is_armed(&TimerId::BrokerSession(id)) => {
                    return None;
                }
                // Electing this replica would hide the loss of what the member has committed alone. As a follower it keeps its log,
                // and fails the health check.
                Candidate::Open(end)
                    if !are_complete && end.proves_rollback_of(own, partition.unclean_epoch) =>
                {
                    return Some(member);
                }
                Candidate::Open(end)
                    if end.compare(best.1).is_gt()
                        && !self.is_corrupt(id, key)
                        && (are_complete || end.extends(own, partition.unclean_epoch)) =>
                {
                    best = (id, end)
                }
                _ => {}
            }
        }
        Some(best.0)
    }

    /// Returns true for two session timeouts after this controller has first heard from a broker's process. That limits the wait for a
    /// replica that is out of sync, and whose log does not open.
    fn is_recent_process(&self, turn: &Turn<'_>, id: BrokerId) -> bool {
        let limit = 2 * i64::from(turn.config.broker_session_timeout_ms);
        (self.heard.get(&id)).is_some_and(|heard| {
            (0..limit).contains(&turn.now.wall.0.saturating_sub(heard.since.0))
        })
    }
}
