//! Disks change what they were given, and nobody would know: a start reads nothing below a checkpoint, and consumers are sent files unseen. So all
//! that is committed is read once more, slowly, one segment at a time, and a replica that has rotted is fetched anew while others have all of it.

use core::time::Duration;

use super::lifecycle::StepDown;
use super::partition::Partition;
use super::replicas::Replicas;
use super::step_down::is_redundant;
use crate::ids::{LogId, Offset, SegmentId};
use crate::mutant::{self, Mutant};
use crate::output::{Note, Output, SegmentOp};
use crate::time::TimerId;
use crate::turn::Turn;

/// Readers ask again and again for what they do not get: for so long that is no news.
const NO_NEWS: Duration = Duration::from_secs(10);

/// A round over all logs.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Round {
    /// How many logs there were when it began. It goes through `at..until`, modulo that.
    logs: usize,
    at: usize,
    until: usize,
    /// What is left of the log whose turn it is. What is appended meanwhile waits for the next round, or no other might ever have a turn.
    left: Option<(Offset, Offset)>,
    /// Bytes of the logs that it has had fetched anew: the disk may not show them yet.
    promised: u64,
}

impl Replicas {
    /// The next round begins after a while.
    pub(crate) fn await_scrub(&mut self, turn: &mut Turn<'_>) {
        self.scrubbing = None;
        let rest = turn.config.scrub_interval_ms;
        if rest > 0 && !mutant::is(Mutant::RotUnseen) {
            turn.arm(TimerId::Scrub, Duration::from_millis(rest.into()));
        }
    }

    /// It is time for a round.
    pub(crate) fn on_scrub(&mut self, turn: &mut Turn<'_>) {
        let logs = self.partitions.len();
        // With any log, for a broker that has much may be restarted before each round ends.
        let at = turn.now.wall.0.unsigned_abs() as usize % logs.max(1);
        self.scrubbing = Some(Round {
            logs,
            at,
            until: at + logs,
            left: None,
            promised: 0,
        });
        self.scrub_next(turn);
    }

    /// Has the next segment read, or ends the round.
    pub(super) fn scrub_next(&mut self, turn: &mut Turn<'_>) {
        let Some(round) = self.scrubbing.as_mut().filter(|_| !turn.is_stopping()) else {
            return;
        };
        while round.at < round.until {
            let partition = self.partitions[round.at % round.logs].as_deref();
            let safe = partition.map_or(0, Partition::safe);
            let (from, end) = round.left.unwrap_or((0, safe));
            let next =
                partition.and_then(|one| Some((one.id, one.log()?.scrub(from, end.min(safe))?)));
            if let Some((id, scrub)) = next {
                round.left = Some((scrub.upto, end));
                return turn.push(Output::Segment(id, SegmentOp::Scrub(scrub)));
            }
            (round.at, round.left) = (round.at + 1, None);
        }
        self.await_scrub(turn);
    }

    /// A reader met damage. Whether the log is fetched anew is left to a scrub, which looks at once unless a round is under way.
    pub(super) fn on_unreadable(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        (segment, position): (SegmentId, u64),
    ) {
        let partition = self.partition(id);
        if turn.timers.is_armed(&TimerId::Unreadable(id)) || !partition.has_segment(segment) {
            return;
        }
        turn.arm(TimerId::Unreadable(id), NO_NEWS);
        // Only the first time, for it puts off the next round.
        if !partition.is_corrupt() && turn.timers.disarm(&TimerId::Scrub) {
            self.scrubbing = Some(Round {
                logs: self.partitions.len(),
                at: id.index(),
                until: id.index() + 1,
                left: Some((segment.base, partition.safe())),
                promised: 0,
            });
            self.scrub_next(turn);
        }
        self.on_rotten(turn, id, (segment, position), 0);
    }

    /// A part of a segment is lost. All else of the log is as good as before, so it makes way only where others are better.
    pub(super) fn on_rotten(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        (segment, position): (SegmentId, u64),
        room: u64,
    ) {
        if !self.has_segment(id, segment) {
            return;
        }
        self.partition_mut(id).mark_corrupt(segment);
        let partition = self.partition(id);
        let (folder, segment) = (partition.folder(), segment.base);
        turn.note(Note::LogRotten {
            folder,
            segment,
            position,
        });
        let Some(image) = turn.image.partition(partition.topic_id, partition.number) else {
            return;
        };
        let size = partition.log().map_or(0, |log| log.segments.size());
        let promised = self.scrubbing.map_or(0, |round| round.promised);
        let way = if partition.step_down_reason() == Some(StepDown::ToQuarantine) {
            return;
        } else if is_redundant(turn, partition, image) && promised + size < room {
            if let Some(round) = &mut self.scrubbing {
                round.promised += size;
            }
            StepDown::ToQuarantine
        } else if partition.leading().is_some() && image.isr.len() > 1 {
            // Neither consumers nor replicas that catch up would get past the damage.
            StepDown::ToFollow
        } else {
            return;
        };
        self.step_down(turn, id, way);
    }
}
