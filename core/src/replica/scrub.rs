//! Disks change what they were given, and nobody would know: a start reads nothing below a checkpoint, and consumers are sent files unseen. So all
//! that is committed is read once more, slowly, one segment at a time, and a replica that has rotted is fetched anew while others have all of it.

use core::time::Duration;

use super::partition::{Partition, State};
use super::replicas::Replicas;
use crate::ids::{LogId, Offset, SegmentId};
use crate::input::Fault;
use crate::metadata::PartitionImage;
use crate::mutant::{self, Mutant};
use crate::output::{Note, Output, SegmentOp};
use crate::time::TimerId;
use crate::turn::Turn;

/// A round over all logs.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Round {
    /// How many logs there were when it began. It goes through `at..until`, modulo that.
    logs: usize,
    at: usize,
    until: usize,
    /// What is left of the log whose turn it is. What is appended meanwhile waits for the next round, or no other might ever have a turn.
    left: Option<(Offset, Offset)>,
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

    /// A part of a segment is lost. All else of the log is as good as before, so it makes way only where others are better: to be fetched anew, or
    /// so that another leads, for neither consumers nor replicas that catch up would get past it.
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
        let partition = self.partition(id);
        let (folder, segment) = (partition.folder(), segment.base);
        turn.note(Note::LogRotten {
            folder,
            segment,
            position,
        });
        let fits = partition
            .log()
            .is_some_and(|log| log.segments.size() < room);
        let (others, is_spare) = others_in_sync(turn, partition);
        if is_spare && fits || partition.leading().is_some() && others > 0 {
            self.fail(turn, id, Fault::Rotten { fits });
        }
    }
}

/// True if a log that made way for its rot is to be used again as it is: nobody has taken over after all, or it cannot be fetched anew for now.
pub(super) fn is_missed(turn: &Turn<'_>, partition: &Partition, image: &PartitionImage) -> bool {
    let State::Failed(Fault::Rotten { fits }) = partition.state else {
        return false;
    };
    let (others, is_spare) = others_in_sync(turn, partition);
    if image.isr.contains(&turn.me()) {
        others == 0 && !mutant::is(Mutant::RotStopsTheLast)
    } else {
        !(is_spare && fits)
    }
}

/// How many other replicas are in sync; and whether that is all of them, and enough for records to be committed without this one.
fn others_in_sync(turn: &Turn<'_>, partition: &Partition) -> (usize, bool) {
    let Some(image) = turn.image.partition(partition.topic_id, partition.number) else {
        return (0, false);
    };
    let others = image.isr.iter().filter(|id| **id != turn.me()).count();
    let least = partition.settings.min_insync_replicas;
    (
        others,
        image.leader.is_some() && others >= least.max(image.replicas.len() - 1),
    )
}
