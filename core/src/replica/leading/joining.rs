//! Lets a follower that keeps up rejoin the ISR while writes never pause.
//!
//! A follower may join only once it has fsynced the high watermark. If it is farther away than the others, or its disk is slower, the high
//! watermark has always moved on by then. So the leader holds the high watermark back for one more Fetch. That delays acknowledgements,
//! so the follower must first pass a trial, in which the leader measures the same interval and holds nothing back.
//!
//! A hold only keeps the high watermark lower than it could be, so it cannot affect safety.

use core::time::Duration;

use super::leader::Leader;
use crate::ids::{BrokerId, LogId, Offset};
use crate::mutant;
use crate::probe;
use crate::time::TimerId;
use crate::turn::Turn;

/// The longest hold, and so the longest delay of an acknowledgement.
const HOLD: Duration = Duration::from_millis(950);

/// A little shorter, so that a hold seldom expires after a trial has passed.
const TRIAL: Duration = Duration::from_millis(850);

/// The time from an expired hold to the next trial.
const BACKOFF: Duration = Duration::from_secs(3);

/// How far a follower outside the ISR has come. `TimerId::Join` ends each state.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Join {
    /// The follower is to fsync up to `target`, of which it lacked `gap` offsets.
    Trial {
        target: Offset,
        gap: Offset,
    },
    /// It has done that in time. The hold begins with its next Fetch for records, because the response then leaves at once.
    Passed {
        gap: Offset,
    },
    /// The high watermark stays at or below this offset.
    Held(Offset),
    Backoff,
}

/// What a valid Fetch shows of a follower that may join the ISR, apart from its offset.
#[derive(Clone, Copy)]
pub(super) struct Candidate {
    pub(super) flushed: Offset,
    /// What it must have fsynced to join.
    pub(super) required: Offset,
    pub(super) asks_for_records: bool,
}

impl Leader {
    /// Returns the offset at which the high watermark is held for a joining follower, if it is.
    pub fn held_at(&self) -> Option<Offset> {
        self.joins.values().find_map(|join| match join {
            Join::Held(offset) => Some(*offset),
            _ => None,
        })
    }

    /// Returns true if the high watermark is held for `follower`.
    pub(crate) fn holds_for(&self, follower: BrokerId) -> bool {
        matches!(self.joins.get(&follower), Some(Join::Held(_)))
    }

    /// Returns the followers that are in a trial, a hold or a backoff.
    pub(crate) fn joining(&self) -> impl Iterator<Item = BrokerId> + '_ {
        self.joins.keys().copied()
    }

    /// Takes a follower's Fetch. It is no `candidate` if it needs no hold, or could not join after one. Returns true if a hold has ended.
    pub(super) fn advance_join(
        &mut self,
        turn: &mut Turn<'_>,
        (log, follower): (LogId, BrokerId),
        candidate: Option<Candidate>,
    ) -> bool {
        mutant!(JoinNeedsPause => return false);
        let (timer, before) = (
            TimerId::Join(log, follower),
            self.joins.get(&follower).copied(),
        );
        let Some(candidate) = candidate.filter(|it| it.flushed < it.required) else {
            if before.is_some() {
                self.joins.remove(&follower);
                turn.timers.disarm(&timer);
            }
            return matches!(before, Some(Join::Held(_)));
        };
        if let Some((join, limit)) = self.next_join(before, candidate) {
            probe!(HighWatermarkHeld if matches!(join, Join::Held(_)));
            self.joins.insert(follower, join);
            turn.arm(timer, limit);
        }
        false
    }

    fn next_join(&self, before: Option<Join>, candidate: Candidate) -> Option<(Join, Duration)> {
        let Candidate {
            flushed,
            required,
            asks_for_records,
        } = candidate;
        let passed_gap = match before {
            Some(Join::Trial { target, gap }) if flushed >= target && !asks_for_records => {
                return Some((Join::Passed { gap }, HOLD));
            }
            _ if !asks_for_records => return None,
            Some(Join::Trial { target, gap }) if flushed >= target => gap,
            Some(Join::Passed { gap }) => gap,
            Some(_) => return None,
            None => 0,
        };
        let gap = required - flushed;
        // A trial says nothing about a much larger gap. Two holds that overlap would add up.
        let may_hold = gap / 2 <= passed_gap && passed_gap > 0 && self.held_at().is_none();
        mutant!(HoldWithoutTrial => may_hold = self.held_at().is_none());
        Some(match may_hold {
            true => (Join::Held(required), HOLD),
            false => (
                Join::Trial {
                    target: required,
                    gap,
                },
                TRIAL,
            ),
        })
    }

    /// Ends a follower's trial, hold or backoff. Returns true if it was a hold.
    pub(super) fn on_join_timer(
        &mut self,
        turn: &mut Turn<'_>,
        log: LogId,
        follower: BrokerId,
    ) -> bool {
        let was_held = matches!(self.joins.remove(&follower), Some(Join::Held(_)));
        if was_held {
            self.joins.insert(follower, Join::Backoff);
            turn.arm(TimerId::Join(log, follower), BACKOFF);
        }
        was_held
    }
}
