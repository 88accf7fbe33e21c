//! The scrubber finds silent corruption. Nothing else would: recovery reads nothing below a checkpoint, and the broker sends
//! segment files to consumers without checking them.
//!
//! The scrubber slowly reads all committed records, one segment at a time. A corrupt replica is replicated again while the
//! other replicas still have all of the log.

use core::time::Duration;

use super::Maintenance;
use crate::effect::{Effect, SegmentOp};
use crate::event::CorruptRange;
use crate::ids::{LogId, Offset, SegmentId};
use crate::mutant;
use crate::notice::Notice;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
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
    /// The bytes that a pass over all logs has yet to read, in whole segments. `None` for the round after a read error.
    remaining_bytes: Option<u64>,
    /// The total size of the logs that this round has decided to replicate again. The disk's free space may not show it yet.
    reserved_bytes: u64,
}

impl Scrubber {
    /// Ends the current round, and schedules the next one.
    pub(super) fn schedule(&mut self, turn: &mut Turn<'_>) {
        self.round = None;
        let interval_ms = turn.config.scrub_interval_ms;
        mutant!(RotUnseen => interval_ms = 0);
        if interval_ms > 0 {
            turn.arm(TimerId::Scrub, Duration::from_millis(interval_ms.into()));
        }
    }

    /// Starts a round over all logs.
    fn start_round(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable) {
        let slots = table.slot_count();
        // Start at an arbitrary log, because a broker with much data may always be restarted before a round ends.
        let at = turn.now.wall.0.unsigned_abs() as usize % slots.max(1);
        self.round = Some(Round {
            slots,
            at,
            until: at + slots,
            remaining: None,
            remaining_bytes: Some(table.stored_bytes()),
            reserved_bytes: 0,
        });
        self.scrub_next(turn, table);
    }

    /// Starts a round over `offsets` of one log in place of the next scheduled round. Does nothing if none is scheduled.
    fn scrub_now(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        id: LogId,
        offsets: (Offset, Offset),
    ) {
        if !turn.timers.disarm(&TimerId::Scrub) {
            return;
        }
        self.round = Some(Round {
            slots: table.slot_count(),
            at: id.index(),
            until: id.index() + 1,
            remaining: Some(offsets),
            remaining_bytes: None,
            reserved_bytes: 0,
        });
        self.scrub_next(turn, table);
    }

    /// Asks the driver to read the next segment, or ends the round.
    fn scrub_next(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable) {
        let Some(round) = self.round.as_mut().filter(|_| !turn.is_stopping()) else {
            return;
        };
        while round.at < round.until {
            let partition = table.get(LogId((round.at % round.slots) as u32));
            let safe = partition.map_or(0, Partition::safe);
            let (from, end) = round.remaining.unwrap_or((0, safe));
            let end = end.min(safe);
            // A pass goes from new to old, because the oldest segments expire first.
            let from = if round.remaining_bytes.is_some() {
                end - 1
            } else {
                from
            };
            if let Some(partition) = partition
                && let Some(log) = partition.log()
                && let Some(scrub) = log.scrub(from, end)
            {
                let base = scrub.segment.base;
                round.remaining = Some(match &mut round.remaining_bytes {
                    Some(bytes) => {
                        *bytes = bytes.saturating_sub(log.segments.bytes_between(
                            base,
                            scrub.upto,
                            u64::MAX,
                        ));
                        (0, base)
                    }
                    None => (scrub.upto, end),
                });
                return turn.push(Effect::Segment(partition.id, SegmentOp::Scrub(scrub)));
            }
            (round.at, round.remaining) = (round.at + 1, None);
        }
        self.schedule(turn);
    }
}

impl ReplicaTable {
    pub(crate) fn stored_bytes(&self) -> u64 {
        self.iter()
            .filter_map(Partition::log)
            .map(|log| log.segments.size())
            .sum()
    }

    /// Makes the batches after corrupt ones readable. A read finds its batch by the lengths of the earlier ones, from an index entry on.
    pub(crate) fn index_after(&mut self, turn: &mut Turn<'_>, id: LogId, range: CorruptRange) {
        if let Some(partition) = self.get_mut(id)
            && let Some(log) = partition.log_mut()
        {
            (log.segments).index_boundary(range.segment, range.end, range.end_position);
            turn.notice(Notice::CorruptRange {
                partition: partition.folder().into(),
                start: range.start,
                end: range.end,
            });
        }
    }
}

impl Maintenance {
    /// Returns the bytes that the scrubber's pass has yet to read, or 0 between passes.
    pub(in crate::replica) fn unscrubbed_bytes(&self) -> u64 {
        self.scrubber
            .round
            .and_then(|round| round.remaining_bytes)
            .unwrap_or(0)
    }

    pub(in crate::replica) fn on_scrub_timer(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable) {
        self.scrubber.start_round(turn, table);
    }

    pub(in crate::replica) fn on_scrubbed(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable) {
        self.scrubber.scrub_next(turn, table);
    }

    /// Handles corruption that a reader found. Only the scrubber decides to replicate a log again, so it reads the log at once, unless a
    /// round is in progress. Returns false if the report is to be ignored.
    pub(in crate::replica) fn on_read_error(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        id: LogId,
        segment: SegmentId,
    ) -> bool {
        let partition = table.partition(id);
        if turn.timers.is_armed(&TimerId::Unreadable(id)) || !partition.has_segment(segment) {
            return false;
        }
        turn.arm(TimerId::Unreadable(id), READ_ERROR_INTERVAL);
        // Only the first time, because this postpones the next full round.
        if !partition.is_corrupt() {
            let offsets = (segment.base, partition.safe());
            self.scrubber.scrub_now(turn, table, id, offsets);
        }
        true
    }

    /// Reserves disk space for a second copy of a log until the scrubber's round ends. Returns false if `free_bytes` is not enough.
    pub(in crate::replica) fn reserve_for_copy(&mut self, bytes: u64, free_bytes: u64) -> bool {
        let reserved = self.scrubber.round.map_or(0, |round| round.reserved_bytes);
        let fits = reserved + bytes < free_bytes;
        if fits && let Some(round) = &mut self.scrubber.round {
            round.reserved_bytes += bytes;
        }
        fits
    }
}
