//! The driver's events of a log.

use super::Replicas;
use crate::error::Lack;
use crate::event::LogEvent;
use crate::ids::{Gen, LogId, Offset};
use crate::mutant;
use crate::notice::Notice;
use crate::recovery::Recovered;
use crate::replica::disk_health::DiskHealth;
use crate::replica::leading::on_log_advanced;
use crate::replica::maintenance::LogFiles;
use crate::time::TimerId;
use crate::turn::{Change, Turn};

impl Replicas {
    pub(crate) fn on_log(&mut self, turn: &mut Turn<'_>, id: LogId, event: LogEvent) {
        let table = &mut self.table;
        match event {
            LogEvent::Compacted { generation, upto } => {
                (self.maintenance).on_compacted(turn, table, &self.following, id, generation, upto)
            }
            LogEvent::Scrubbed => self.maintenance.on_scrubbed(turn, table),
            LogEvent::FsyncProgress => DiskHealth::on_fsync_progress(turn),
            LogEvent::ThrottledBytesSent(bytes) => self.leading.charge_throttle(turn, bytes),
            // The replica was removed while the driver worked on its log.
            _ if table.get(id).is_none() => {}
            LogEvent::Opened(recovered) => self.on_opened(turn, id, *recovered),
            LogEvent::Written { upto, generation } => self.on_written(turn, id, upto, generation),
            LogEvent::Flushed { upto, generation } => self.on_flushed(turn, id, upto, generation),
            LogEvent::Rewritten {
                generation,
                gone,
                segment,
                aborted,
            } => (table.files(id)).on_rewritten(turn, generation, gone, (&segment, &aborted)),
            LogEvent::Undecoded => {
                if let Some(log) = table.partition_mut(id).log_mut() {
                    log.on_undecoded();
                }
            }
            LogEvent::Indexed {
                generation,
                segment,
                pieces,
            } => (table.files(id)).on_txn_index_written(turn, generation, segment, pieces),
            LogEvent::IndexLost(segment) => self.on_txn_index_lost(turn, id, segment),
            LogEvent::Unreadable { segment, position } => {
                if self.maintenance.on_read_error(turn, table, id, segment) {
                    self.on_corruption(turn, id, (segment, position), 0);
                }
            }
            LogEvent::Rotten {
                segment,
                position,
                room,
            } => self.on_corruption(turn, id, (segment, position), room),
            LogEvent::Unwritten(lack) => self.on_write_failed(turn, id, lack),
            LogEvent::Writable => {
                if !matches!(table.partition(id).suspension(), None | Some(Lack::Sync)) {
                    (self.disk_health).resume(turn, table, &mut self.following, id);
                }
            }
            LogEvent::Failed(fault) => self.fail(turn, id, fault),
        }
    }

    fn on_opened(&mut self, turn: &mut Turn<'_>, id: LogId, recovered: Recovered) {
        let partition = self.table.partition_mut(id);
        if partition.is_failed() {
            // A read from before the truncation has failed meanwhile.
            return;
        }
        assert!(
            partition.is_opening(),
            "{} was opened twice",
            partition.folder()
        );
        let (cut_bytes, committed, covered) =
            (recovered.cut_bytes, recovered.committed, recovered.covered);
        let mut log = recovered.into_log();
        log.segments.on_recovered(turn.arrival_time());
        turn.notice(Notice::LogOpened {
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
            // Recovery has fsynced all of the log.
            (self.disk_health).resume(turn, &mut self.table, &mut self.following, id);
            self.maybe_end_hang(turn);
        }
        self.on_partition(turn, topic, number);
        let partition = self.table.partition_mut(id);
        if let Some((follower, _)) = partition.following() {
            self.following.add(turn, partition, follower.leader);
        }
        // No new metadata has made it the leader, so nothing shows that the broker's session is alive.
        let needs_lease = partition.leading().is_some();
        mutant!(ReopenedForgetsSession => needs_lease = false);
        if needs_lease {
            self.leading.check_lease(turn, partition);
        }
        // The next startup then need not read what this one has read.
        LogFiles::new(partition).maybe_checkpoint(turn);
        turn.tell(id, Change::Settled);
    }

    fn on_written(&mut self, turn: &mut Turn<'_>, id: LogId, upto: Offset, generation: Gen) {
        let partition = self.table.partition_mut(id);
        let stored_before = partition.stored();
        if !(partition.log_mut()).is_some_and(|log| log.on_written(upto, generation)) {
            return;
        }
        if partition.stored() > stored_before {
            self.following.on_stored(turn, partition);
        }
        DiskHealth::await_fsync(turn, partition);
        on_log_advanced(turn, partition, stored_before, true);
    }

    fn on_flushed(&mut self, turn: &mut Turn<'_>, id: LogId, upto: Offset, generation: Gen) {
        let partition = self.table.partition_mut(id);
        let stored_before = partition.stored();
        if !(partition.log_mut()).is_some_and(|log| log.on_flushed(upto, generation)) {
            return;
        }
        self.following.on_stored(turn, partition);
        (self.disk_health).on_fsynced(turn, &mut self.table, &mut self.following, id);
        on_log_advanced(turn, self.table.partition_mut(id), stored_before, false);
        self.table.files(id).maybe_checkpoint(turn);
    }

    /// Handles a checkpoint with the log start offset `stored` that is on stable storage, or with `None` one that was not written.
    pub(crate) fn on_trim_ended(&mut self, turn: &mut Turn<'_>, id: LogId, stored: Option<Offset>) {
        if let Some(partition) = self.table.get_mut(id)
            && LogFiles::new(partition).on_trim_ended(turn, stored)
        {
            self.following.report_stored(turn, partition);
        }
    }
}
