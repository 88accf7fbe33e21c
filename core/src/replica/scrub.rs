//! The scrubber finds silent corruption. Nothing else would: recovery reads nothing below a checkpoint, and the broker sends
//! segment files to consumers without checking them.
//!
//! The scrubber slowly reads all committed records, one segment at a time. A corrupt replica is replicated again while the
//! other replicas still have all of the log.

use core::time::Duration;

use super::lifecycle::StepDown;
use super::partition::Partition;
use super::replicas::{Replicas, Slots};
use super::step_down::is_redundant;
use crate::ids::{LogId, Offset, SegmentId};
use crate::mutant::{self, Mutant};
use crate::output::{Note, Output, SegmentOp};
use crate::time::TimerId;
use crate::turn::Turn;

/// How long further read errors of a log are ignored after one was handled. Readers retry, and hit the same error each time.
const READ_ERROR_INTERVAL: Duration = Duration::from_secs(10);

/// Decides which segment is scrubbed next.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Scrubber {
    /// `None` between rounds.
    round: Option<Round>,
}

/// One pass over the logs.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Round {
    /// The number of slots when the round began. The round visits the slots `at..until`, modulo this number.
    slots: usize,
    at: usize,
    until: usize,
    /// The offsets of the current log that are still to be read. Later appends wait for the next round, because a busy log
    /// could otherwise keep the scrubber for ever.
    remaining: Option<(Offset, Offset)>,
    /// The total size of the logs that this round has decided to replicate again. The disk's free space may not show it yet.
    reserved_bytes: u64,
}

impl Scrubber {
    /// Ends the current round, and schedules the next one.
    fn schedule(&mut self, turn: &mut Turn<'_>) {
        self.round = None;
        let interval_ms = turn.config.scrub_interval_ms;
        if interval_ms > 0 && !mutant::is(Mutant::RotUnseen) {
            turn.arm(TimerId::Scrub, Duration::from_millis(interval_ms.into()));
        }
    }

    /// Starts a round over all logs.
    fn start_round(&mut self, turn: &mut Turn<'_>, partitions: &Slots) {
        let slots = partitions.len();
        // Start at an arbitrary log, because a broker with much data may always be restarted before a round ends.
        let at = turn.now.wall.0.unsigned_abs() as usize % slots.max(1);
        self.round = Some(Round {
            slots,
            at,
            until: at + slots,
            remaining: None,
            reserved_bytes: 0,
        });
        self.scrub_next(turn, partitions);
    }

    /// Starts a round over `offsets` of one log in place of the next scheduled round. Does nothing if none is scheduled.
    fn scrub_now(
        &mut self,
        turn: &mut Turn<'_>,
        partitions: &Slots,
        id: LogId,
        offsets: (Offset, Offset),
    ) {
        if !turn.timers.disarm(&TimerId::Scrub) {
            return;
        }
        self.round = Some(Round {
            slots: partitions.len(),
            at: id.index(),
            until: id.index() + 1,
            remaining: Some(offsets),
            reserved_bytes: 0,
        });
        self.scrub_next(turn, partitions);
    }

    /// Asks the driver to read the next segment, or ends the round.
    pub(super) fn scrub_next(&mut self, turn: &mut Turn<'_>, partitions: &Slots) {
        let Some(round) = self.round.as_mut().filter(|_| !turn.is_stopping()) else {
            return;
        };
        while round.at < round.until {
            let partition = partitions[round.at % round.slots].as_deref();
            let safe = partition.map_or(0, Partition::safe);
            let (from, end) = round.remaining.unwrap_or((0, safe));
            let next =
                partition.and_then(|one| Some((one.id, one.log()?.scrub(from, end.min(safe))?)));
            if let Some((id, scrub)) = next {
                round.remaining = Some((scrub.upto, end));
                return turn.push(Output::Segment(id, SegmentOp::Scrub(scrub)));
            }
            (round.at, round.remaining) = (round.at + 1, None);
        }
        self.schedule(turn);
    }

    /// Reserves disk space for a second copy of a log until the round ends. Returns false if `free_bytes` is not enough.
    fn try_reserve(&mut self, bytes: u64, free_bytes: u64) -> bool {
        let reserved = self.round.map_or(0, |round| round.reserved_bytes);
        let fits = reserved + bytes < free_bytes;
        if fits && let Some(round) = &mut self.round {
            round.reserved_bytes += bytes;
        }
        fits
    }
}

impl Replicas {
    /// Schedules the scrubber's next round.
    pub(crate) fn await_scrub(&mut self, turn: &mut Turn<'_>) {
        self.scrubber.schedule(turn);
    }

    /// Starts a round of the scrubber.
    pub(crate) fn on_scrub(&mut self, turn: &mut Turn<'_>) {
        self.scrubber.start_round(turn, &self.partitions);
    }

    /// Handles corruption that a reader found. Only the scrubber decides to replicate a log again, so it reads the log at
    /// once, unless a round is in progress.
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
        turn.arm(TimerId::Unreadable(id), READ_ERROR_INTERVAL);
        // Only the first time, because this postpones the next full round.
        if !partition.is_corrupt() {
            let offsets = (segment.base, partition.safe());
            self.scrubber.scrub_now(turn, &self.partitions, id, offsets);
        }
        self.on_corruption(turn, id, (segment, position), 0);
    }

    /// Handles corruption in a segment. The rest of the log is still good, so the replica steps down only if others can take
    /// over. `free_bytes` is the free disk space.
    pub(super) fn on_corruption(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        (segment, position): (SegmentId, u64),
        free_bytes: u64,
    ) {
        if !self.has_segment(id, segment) {
            return;
        }
        self.partition_mut(id).mark_corrupt(segment);
        self.once_corrupt.insert(id);
        // The controller must know before it removes another replica.
        turn.arm(TimerId::Heartbeat, Duration::ZERO);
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
        if partition.step_down_reason() == Some(StepDown::ToQuarantine) {
            return;
        }
        let size = partition.log().map_or(0, |log| log.segments.size());
        let is_leader = partition.leading().is_some();
        if is_redundant(turn, partition, image) && self.scrubber.try_reserve(size, free_bytes) {
            self.step_down(turn, id, StepDown::ToQuarantine);
        } else if is_leader && image.isr.len() > 1 {
            // Neither consumers nor lagging followers could read past the corruption.
            self.step_down(turn, id, StepDown::ToFollow);
        }
    }
}
