//! Records enter a log: what a leader is sent, and what a follower fetches. Each batch is placed here, and written by the driver.

use super::epoch_check::EpochCheck;
use super::follower::{Follower, parting};
use super::replicas::Replicas;
use crate::FlushPolicy;
use crate::calls::FetchedPartition;
use crate::coordinator::TRANSACTIONS_TOPIC;
use crate::error::ErrorCode;
use crate::ids::{Epoch, LogId, Offset};
use crate::input::Fault;
use crate::log::{Log, Placement, Verdict};
use crate::mutant::{self, Mutant};
use crate::output::{Append, Cut, Note, Output, SegmentOp};
use crate::records::build::{hole, with_header};
use crate::records::{Batch, Header};
use crate::turn::{Change, Turn};

/// Where a leader has put a batch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Appended {
    /// Offset of its first record.
    pub(crate) base_offset: Offset,
    /// Offset after its last record.
    pub(crate) end: Offset,
}

/// The batch, or as much of it as goes on at `end`, if its leader has compacted away what was there, and what came before: then this
/// log may end within it.
fn from_end(batch: Batch, end: Offset) -> Batch {
    let header = batch.header();
    let spans = header.base_offset < end && end < header.end_offset();
    if header.is_hole() && spans && !mutant::is(Mutant::HoleDoesNotFit) {
        let rest = hole(end, header.last_offset(), header.leader_epoch);
        with_header(
            &Header {
                attributes: header.attributes,
                ..*rest.header()
            },
            &[],
        )
    } else {
        batch
    }
}

impl Replicas {
    /// Appends a batch to a log that this broker leads; `None` if it does not.
    pub(crate) fn append(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        batch: Batch,
    ) -> Option<Appended> {
        let partition = self.partition_mut(id);
        let (leader, _) = partition.leading()?;
        let (epoch, roll) = (leader.epoch, partition.settings.roll());
        let log = partition.log_mut()?;
        let placement = log.append(&batch, epoch, roll);
        let end = log.end();
        self.write(turn, id, epoch, placement, batch);
        Some(Appended {
            base_offset: placement.base_offset,
            end,
        })
    }

    /// Has a batch written that the log has taken in, into a new segment if one begins with it.
    fn write(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        leader_epoch: Epoch,
        placement: Placement,
        batch: Batch,
    ) {
        let partition = self.partition_mut(id);
        partition.epoch_check = EpochCheck::DONE;
        partition.update_checkpoints(|state| state.on_append(batch.len(), &placement));
        // Nothing is deleted behind the first open transaction, which may be all that keeps a disk full.
        let ends = batch.header().is_control() || partition.topic == TRANSACTIONS_TOPIC;
        let urgent = ends && !mutant::is(Mutant::NoRoomForMarkers);
        if placement.rolled {
            turn.push(Output::Segment(id, SegmentOp::Roll(placement.segment)));
        }
        turn.push(Output::Append(Append {
            log: id,
            generation: partition.generation(),
            segment: placement.segment,
            position: placement.position,
            base_offset: placement.base_offset,
            leader_epoch,
            batch,
            urgent,
        }));
    }

    /// A follower takes in what its leader sent for one log; false if the leader refused it.
    pub(super) fn take_fetched(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        follower: Follower,
        part: FetchedPartition,
    ) -> bool {
        if self.check_epochs(turn, id, &part) {
            return true;
        }
        let overruled = self.lost_all_before(turn, id, &part);
        if let Some(end) = overruled.or_else(|| self.uncompared_end(turn, id, &part)) {
            let leader_end = part.log_start;
            self.fail(turn, id, Fault::Overruled { leader_end, end });
            return true;
        }
        if part.error_code == ErrorCode::OffsetOutOfRange.code() {
            return self.begin_anew(turn, id, part.log_start);
        }
        if part.error_code == ErrorCode::OffsetMovedToTieredStorage.code() {
            self.restart_as_follower(turn, id, part.log_start);
        }
        if part.error_code != ErrorCode::None.code() {
            return false;
        }
        if let Some((epoch, end)) = part.diverging {
            // The log parts from the leader's: its end is cut (KIP-101).
            if let Some((_, log)) = self.partition(id).following() {
                let to = parting(log, self.partition(id).hw(), epoch, end);
                match self.corrupt_epoch(turn, id, to, end) {
                    Some(fault) => self.fail(turn, id, fault),
                    None => self.cut_to(turn, id, to),
                }
            }
            return true;
        }
        if self.restart_mixed_copy(turn, id, follower, &part.batches) {
            return true;
        }
        let mut unfit = part.damaged;
        for batch in part.batches {
            let partition = self.partition_mut(id);
            if partition.is_suspended() {
                return true;
            }
            let roll = partition.settings.roll();
            let Some(log) = partition.log_mut() else {
                return true;
            };
            let batch = from_end(batch, log.end());
            let header = *batch.header();
            // An answer that overlaps with an earlier one, or that was asked for before a cut, does not fit.
            let fits = header.base_offset == log.end()
                && header.leader_epoch <= follower.epoch
                && log
                    .last_epoch()
                    .is_none_or(|last| last <= header.leader_epoch);
            let refused = mutant::is(Mutant::P03FollowerJudges)
                && matches!(log.producers.judge(&header), Verdict::Refused(_));
            if !fits || refused {
                unfit |= header.base_offset == log.end();
                break;
            }
            unfit = false;
            let placement = log.take(&batch, roll);
            if header.leader_epoch == follower.epoch {
                // With that it has all that its leader began with.
                partition.mark_verified();
            }
            self.write(turn, id, header.leader_epoch, placement, batch);
        }
        let partition = self.partition_mut(id);
        let hw = partition.hw();
        partition.follow_hw(part.high_watermark);
        if partition.hw() > hw && !turn.park.watching(id).is_empty() {
            turn.tell(id, Change::Readable);
        }
        let end = partition.log().map_or(0, Log::end);
        if end >= part.high_watermark {
            partition.on_caught_up();
            self.anew.remove(&id);
        }
        self.delete_local(turn, id, part.log_start.min(end));
        self.maybe_checkpoint(turn, id);
        if unfit && self.partition_mut(id).is_stuck() {
            turn.note(Note::LeaderDamaged {
                folder: self.partition(id).folder(),
                leader: follower.leader,
                offset: end,
            });
        }
        !unfit || mutant::is(Mutant::DamagedAtOnceAgain)
    }

    /// Returns the fault if this log diverges at a committed offset `to`, although an older epoch of the leader ends only at `leader_end`,
    /// after all of this log. A leader that has lost records writes newer epochs in their place, so the epoch here is corrupt.
    fn corrupt_epoch(
        &self,
        turn: &Turn<'_>,
        id: LogId,
        to: Offset,
        leader_end: Offset,
    ) -> Option<Fault> {
        let partition = self.partition(id);
        let (log, placed) = (
            partition.log()?,
            turn.image.partition(partition.topic_id, partition.number)?,
        );
        let is_corrupt = to < partition.hw()
            && leader_end >= log.end()
            && log.last_epoch() == partition.checkpoints().unchecked_epoch
            && log.last_epoch()? >= placed.unclean_epoch
            && partition.settings.flush == FlushPolicy::Sync;
        let at = log.plan(id, to, log.end(), 0).filter(|_| is_corrupt)?;
        Some(Fault::Damaged {
            segment: at.segment.base,
            position: at.near,
        })
    }

    /// The end of a log of which nothing is left, if there was an unclean election and its leader's log begins earlier. In which epoch it ended
    /// nobody can tell any more: what its leader has at these offsets, and before them, may be other records.
    fn lost_all_before(
        &self,
        turn: &Turn<'_>,
        id: LogId,
        part: &FetchedPartition,
    ) -> Option<Offset> {
        let codes = [ErrorCode::None.code(), ErrorCode::OffsetOutOfRange.code()];
        let image = turn.image.partition(part.topic_id, part.partition)?;
        let (_, log) = self.partition(id).following()?;
        let is_earlier = (0..log.start()).contains(&part.log_start);
        let concerned = codes.contains(&part.error_code)
            && image.unclean_epoch > 0
            && log.start() == log.end()
            && is_earlier
            // Every leader of a tiered partition continues its remote log.
            && turn.image.remote_log(part.topic_id, part.partition).is_none_or(|remote| log.start() > remote.end())
            && !mutant::is(Mutant::EmptiedKeepsItsPlace);
        concerned.then(|| log.end())
    }

    /// Returns the end of a log from before an unclean election that the leader can no longer compare with its own, because it has deleted
    /// or uploaded those offsets. The log may have acknowledged records that exist nowhere else, so it must not be dropped.
    fn uncompared_end(
        &self,
        turn: &Turn<'_>,
        id: LogId,
        part: &FetchedPartition,
    ) -> Option<Offset> {
        let codes = [
            ErrorCode::OffsetOutOfRange,
            ErrorCode::OffsetMovedToTieredStorage,
        ];
        if !codes.map(ErrorCode::code).contains(&part.error_code) {
            return None;
        }
        let unclean_epoch = turn
            .image
            .partition(part.topic_id, part.partition)?
            .unclean_epoch;
        let (_, log) = self.partition(id).following()?;
        let is_dropped = log.start() < log.end() && log.end() <= part.log_start;
        (is_dropped && log.last_epoch()? < unclean_epoch).then(|| log.end())
    }

    /// Drops the whole log and restarts it at `start`, if the leader has deleted everything that this log holds. Returns true
    /// if it did.
    fn begin_anew(&mut self, turn: &mut Turn<'_>, id: LogId, start: Offset) -> bool {
        let partition = self.partition(id);
        let is_deleted =
            |log: &Log| log.end() < start || log.end() == start && log.last_epoch().is_some();
        let Some((_, log)) = partition.following().filter(|(_, log)| is_deleted(log)) else {
            return false;
        };
        turn.note(Note::LogTruncated {
            log: id,
            folder: partition.folder(),
            from: log.end(),
            to: start,
        });
        self.cut(turn, id, Cut::Anew(start));
        true
    }

    /// Cuts the end of a follower's log. What is committed is never cut: if that is what it takes, one of the two logs has lost
    /// data, and this one is taken out of use; or an administrator has decided so, and it is set aside.
    pub(super) fn cut_to(&mut self, turn: &mut Turn<'_>, id: LogId, to: Offset) {
        let partition = self.partition_mut(id);
        let Some((follower, log)) = partition.following() else {
            return;
        };
        let (from, hw, epoch) = (log.end(), partition.hw(), follower.epoch);
        if to >= from {
            return;
        }
        let (topic, number, leader_end) = (partition.topic_id, partition.number, to);
        let elected = turn.image.partition(topic, number);
        let unclean = elected.map_or(0, |elected| elected.unclean_epoch);
        if log.last_epoch().is_some_and(|last| last < unclean) {
            // After a crash it need not know what of that is committed.
            let end = from;
            return self.fail(turn, id, Fault::Overruled { leader_end, end });
        }
        let keeps = partition.settings.flush == FlushPolicy::Sync;
        if to < hw && keeps && !mutant::is(Mutant::R23CutCommitted) {
            let fault = Fault::Diverged {
                epoch,
                leader_end,
                hw,
            };
            return self.fail(turn, id, fault);
        }
        turn.note(Note::LogTruncated {
            log: id,
            folder: partition.folder(),
            from,
            to,
        });
        self.cut(turn, id, Cut::To(to));
    }

    /// Has the end of a log cut, whatever its state. It is closed until then.
    pub(super) fn cut(&mut self, turn: &mut Turn<'_>, id: LogId, to: Cut) {
        let generation = self.partition_mut(id).close_for_truncation();
        self.await_truncation(turn, id);
        turn.push(Output::Truncate {
            log: id,
            generation,
            to,
        });
    }
}
