//! News of logs: they open, their marks move on, they fail.

use super::lifecycle::State;
use super::replicas::Replicas;
use crate::error::ErrorCode;
use crate::ids::{Gen, LogId, Offset};
use crate::input::{Fault, Lack, LogEvent};
use crate::metadata::PartitionImage;
use crate::mutant::{self, Mutant};
use crate::output::{Note, Output, SegmentOp};
use crate::recovery::Recovered;
use crate::time::TimerId;
use crate::turn::{Change, Moved, Turn};

impl Replicas {
    pub(crate) fn on_log(&mut self, turn: &mut Turn<'_>, id: LogId, event: LogEvent) {
        match event {
            LogEvent::Compacted { generation, upto } => {
                self.on_compacted(turn, id, generation, upto)
            }
            LogEvent::Scrubbed => self.scrubber.scrub_next(turn, &self.partitions),
            LogEvent::FsyncProgress => self.on_fsync_progress(turn),
            // The topic was deleted while its log was at work.
            _ if self.get(id).is_none() => {}
            LogEvent::Opened(recovered) => self.on_opened(turn, id, recovered),
            LogEvent::Written { upto, generation } => self.on_written(turn, id, upto, generation),
            LogEvent::Flushed { upto, generation } => self.on_flushed(turn, id, upto, generation),
            LogEvent::Rewritten {
                generation,
                gone,
                segment,
                aborted,
            } => self.on_rewritten(turn, id, generation, gone, (&segment, &aborted)),
            LogEvent::Indexed {
                generation,
                segment,
                pieces,
            } => self.on_indexed(turn, id, generation, segment, pieces),
            LogEvent::IndexLost(segment) => self.on_index_lost(turn, id, segment),
            LogEvent::Unreadable { segment, position } => {
                self.on_unreadable(turn, id, (segment, position))
            }
            LogEvent::Rotten {
                segment,
                position,
                room,
            } => self.on_corruption(turn, id, (segment, position), room),
            LogEvent::Unwritten(_) if mutant::is(Mutant::LackFailsLog) => {
                self.fail(turn, id, Fault::Io)
            }
            LogEvent::Unwritten(lack) => self.on_unwritten(turn, id, lack),
            LogEvent::Writable => self.on_writable(turn, id),
            LogEvent::Failed(fault) => self.fail(turn, id, fault),
        }
    }

    fn on_opened(&mut self, turn: &mut Turn<'_>, id: LogId, recovered: Recovered) {
        let partition = self.partition_mut(id);
        if partition.is_failed() {
            // A read of the log before it has failed since.
            return;
        }
        assert!(
            partition.is_opening(),
            "{} was opened twice",
            partition.folder()
        );
        let (cut_bytes, committed) = (recovered.cut_bytes, recovered.committed);
        let covered = recovered.covered;
        let log = recovered.into_log();
        turn.note(Note::LogOpened {
            log: id,
            folder: partition.folder(),
            start: log.start(),
            end: log.end(),
            cut_bytes,
        });
        partition.opened(log, committed, covered);
        turn.timers.disarm(&TimerId::Flush(id));
        let (topic, number) = (partition.topic_id, partition.number);
        if partition.suspension() == Some(Lack::Sync) {
            // All of it is on stable storage.
            self.resume(turn, id);
            self.maybe_go_on(turn);
        }
        self.on_partition(turn, topic, number);
        self.judge_opened(turn, id);
        if let Some((follower, _)) = self.partition(id).following() {
            self.fetchers.add(turn, id, follower.leader);
        }
        // A start that had to read much need not do so again.
        self.maybe_checkpoint(turn, id);
        turn.tell(id, Change::Settled);
    }

    fn on_written(&mut self, turn: &mut Turn<'_>, id: LogId, upto: Offset, generation: Gen) {
        let partition = self.partition_mut(id);
        let before = partition.stored();
        let log = partition.log_mut();
        if !log.is_some_and(|log| log.on_written(upto, generation)) {
            return;
        }
        if partition.stored() > before {
            self.report_stored(turn, id);
        }
        self.await_flush(turn, id);
        self.marks_moved(turn, id, before, true);
    }

    fn on_flushed(&mut self, turn: &mut Turn<'_>, id: LogId, upto: Offset, generation: Gen) {
        let partition = self.partition_mut(id);
        let before = partition.stored();
        let log = partition.log_mut();
        if !log.is_some_and(|log| log.on_flushed(upto, generation)) {
            return;
        }
        self.report_stored(turn, id);
        self.on_flush(turn, id);
        self.marks_moved(turn, id, before, false);
        self.maybe_checkpoint(turn, id);
    }

    /// More of a log is written, or stored, or both: perhaps more is committed, too.
    fn marks_moved(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        stored_before: Offset,
        written: bool,
    ) {
        let (committed, settled) = self.advance_hw(turn, id);
        if committed {
            self.maybe_checkpoint(turn, id);
        }
        let moved = Moved {
            written,
            committed,
            settled,
            stored_before,
        };
        turn.tell(id, Change::Moved(moved));
    }

    /// Whether more of a log is committed, and whether of more of it is certain if it counts.
    fn advance_hw(&mut self, turn: &Turn<'_>, id: LogId) -> (bool, bool) {
        let partition = self.partition_mut(id);
        let stable = partition.stable();
        let committed = partition.advance_hw(turn.me());
        (committed, partition.stable() > stable)
    }

    /// Others have moved on, or there are other others: perhaps more is committed.
    pub(super) fn advance(&mut self, turn: &mut Turn<'_>, id: LogId) {
        self.maybe_prove(turn, id);
        let (committed, settled) = self.advance_hw(turn, id);
        if committed {
            let moved = Moved {
                written: false,
                committed,
                settled,
                stored_before: self.partition(id).stored(),
            };
            self.maybe_checkpoint(turn, id);
            turn.tell(id, Change::Moved(moved));
        }
    }

    /// A log cannot be used any more: whoever waits for it is told.
    pub(crate) fn fail(&mut self, turn: &mut Turn<'_>, id: LogId, fault: Fault) {
        let partition = self.partition_mut(id);
        partition.fail(fault);
        turn.note(Note::LogFailed {
            log: id,
            folder: partition.folder(),
            fault,
        });
        turn.timers.disarm(&TimerId::Flush(id));
        self.tell_offline(turn, id);
        self.resign(turn, id, ErrorCode::KafkaStorageError);
        turn.tell(id, Change::Settled);
        self.maybe_refill(turn, id);
        self.maybe_go_on(turn);
    }

    /// The controller is told at once: others lead what this broker led, and nobody waits for it.
    pub(super) fn tell_offline(&mut self, turn: &mut Turn<'_>, id: LogId) {
        self.offline.insert(id);
        turn.arm(TimerId::Heartbeat, core::time::Duration::ZERO);
    }

    /// One reason is gone to tell the controller of a log. There may be another.
    pub(super) fn maybe_online(&mut self, id: LogId) {
        if !self.partition(id).is_offline() {
            self.offline.remove(&id);
        }
    }

    /// A log that is damaged is fetched anew from those that have all of it. What is left of it is set aside, never deleted,
    /// and only once others lead and this broker counts as in sync no more: from then on it is as if its disk had been
    /// replaced, and leads nothing before it has caught up.
    pub(super) fn maybe_refill(&mut self, turn: &mut Turn<'_>, id: LogId) {
        let (me, image) = (turn.me(), turn.image);
        let in_sync_elsewhere = |image: &PartitionImage| {
            let left = !image.isr.contains(&me) && image.leader.is_some();
            left || mutant::is(Mutant::RefillInSync)
        };
        let partition = self.partition_mut(id);
        let overruled = matches!(partition.state(), State::Failed(Fault::Overruled { .. }));
        let topic_id = partition.topic_id;
        let now = image.partition(topic_id, partition.number);
        if !now.is_some_and(in_sync_elsewhere) || !partition.quarantine() {
            return;
        }
        let folder = partition.folder();
        self.offline.remove(&id);
        if !mutant::is(Mutant::AnewCountsAsBefore) {
            self.anew.insert(id);
        }
        turn.note(Note::LogRefilled {
            log: id,
            folder: folder.clone(),
        });
        let refill = SegmentOp::Refill {
            folder,
            topic_id,
            overruled,
        };
        turn.push(Output::Segment(id, refill));
    }
}
