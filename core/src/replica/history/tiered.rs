//! What the remote log and its objects show of a replica's log. `tiering/restart.rs` and `hosting/forks.rs` read the objects.

use bytes::Bytes;

use super::report::report_quarantine;
use crate::effect::Effect;
use crate::finding::Cause;
use crate::ids::Offset;
use crate::image::PartitionImage;
use crate::log::{LastBatch, Log};
use crate::records::Header;
use crate::recovery::beginning_at;
use crate::replica::maintenance::LogFiles;
use crate::replica::partition::Partition;
use crate::turn::Turn;

/// What the objects have shown of a log that is about to be dropped.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(in crate::replica) struct ObjectEvidence {
    /// An object with some of its offsets is missing or corrupt.
    pub(in crate::replica) has_lost_object: bool,
    /// A record that may be acknowledged differs from the uploaded one.
    pub(in crate::replica) has_other_records: bool,
    /// The inherited object that this leader continues ends within a transaction, or that is unknown.
    pub(in crate::replica) ends_in_transaction: bool,
}

impl Partition {
    /// Returns true if a last batch that differs from the uploaded one must be kept.
    ///
    /// With another epoch, it is an ordinary uncommitted tail, or the comparison of the last committed record finds it. But a log that was
    /// put back may have an acknowledged tail.
    pub(in crate::replica) fn keeps_differing_batch(&self, is_same_epoch: bool) -> bool {
        is_same_epoch || self.provenance.was_put_back
    }

    /// Returns true if the log's last batch is the `uploaded` one with a later leader epoch, which no checksum has covered. Such a log has
    /// no record that the object lacks.
    pub(in crate::replica) fn has_corrupt_epoch_of(&self, uploaded: &Header) -> bool {
        self.log().is_some_and(|log| {
            log.segments.last_batch() == Some(LastBatch::of(uploaded))
                && log.last_epoch() > Some(uploaded.leader_epoch)
                && log.last_epoch() == self.checkpoints().unchecked_epoch()
        })
    }

    /// Checks a log that is dropped to continue at `start`, after the uploaded records. Reports a leader that should have had those.
    /// Returns why the log must be quarantined.
    pub(in crate::replica) fn check_restart(
        &self,
        turn: &mut Turn<'_>,
        start: Offset,
        evidence: ObjectEvidence,
    ) -> Option<Cause> {
        let (log, is_compacted) = (self.log()?, self.settings.compaction.is_some());
        // Objects may end within a transaction, and compaction may have removed values for later ones that were not uploaded.
        let may_be_inconsistent =
            self.continues_inherited(turn, start) && (is_compacted || evidence.ends_in_transaction);
        let rollback = match may_be_inconsistent {
            true => Some(Cause::InconsistentObjects),
            false => self
                .is_rolled_back_leader(turn, log)
                .then_some(Cause::BehindObjects),
        };
        if let Some(cause) = rollback {
            self.report_rollback(turn, cause, log.end(), start);
        }
        let has_old_values = is_compacted && log.start() < log.end();
        (evidence
            .has_other_records
            .then_some(Cause::DiffersFromObjects))
        .or_else(|| evidence.has_lost_object.then_some(Cause::LostObject))
        .or_else(|| rollback.filter(|_| has_old_values))
    }

    /// Returns true for an elected leader whose log lacks records of the cluster that this one was recovered from, and restarts after them.
    pub(in crate::replica) fn continues_inherited(&self, turn: &Turn<'_>, start: Offset) -> bool {
        let (image, topic, number) = (turn.image, self.topic_id, self.number);
        let is_inherited = image.remote_log(topic, number).is_some_and(|remote| {
            let last = remote.find(start - 1);
            last < remote.segments().len()
                && !remote.is_restored(last)
                && remote.inherited_from(last).is_some()
        });
        is_inherited
            && image
                .partition(topic, number)
                .is_some_and(|placed| placed.leader == Some(turn.me()))
    }

    /// Returns true if this replica was elected as complete, although its log ends before the remote log. An unclean election, a recovery
    /// and a restored topic explain that only until the partition has new records, and a lost disk has its own report.
    fn is_rolled_back_leader(&self, turn: &Turn<'_>, log: &Log) -> bool {
        let (topic, number) = (self.topic_id, self.number);
        let Some((placed, remote)) =
            (turn.image.partition(topic, number)).zip(turn.image.remote_log(topic, number))
        else {
            return false;
        };
        let last = (remote.segments().len().checked_sub(1)).filter(|at| remote.is_own(*at));
        let upload_epoch = last.map(|at| remote.segments()[at].upload.epoch);
        // Without objects, any earlier leader has had the offsets below the log start.
        let earlier_epoch = remote
            .segments()
            .is_empty()
            .then_some(placed.leader_epoch - 1);
        placed.leader == Some(turn.me())
            && log.end() < remote.end()
            && upload_epoch.or(earlier_epoch).max(log.last_epoch()) >= Some(placed.unclean_epoch)
            && !placed.has_restarted_empty()
    }

    /// Reports a new leader with an open transaction among the uploaded records. Only decided transactions are uploaded, so its marker is
    /// lost, and it may now end differently than its object says.
    pub(in crate::replica) fn report_if_marker_is_lost(
        &self,
        turn: &mut Turn<'_>,
        placed: &PartitionImage,
    ) {
        let Some((log, remote)) = self
            .log()
            .zip(turn.image.remote_log(self.topic_id, self.number))
        else {
            return;
        };
        let is_overruled =
            log.last_epoch() < Some(placed.unclean_epoch) || placed.has_restarted_empty();
        // An unclean election has accepted the loss of its own cluster's records. A recovery promises to keep what was uploaded.
        let is_lost = |(_, first): (i64, Offset)| {
            (remote.start()..remote.end()).contains(&first)
                && !(is_overruled && remote.is_own(remote.find(first)))
        };
        if log.transactions.open().any(is_lost) {
            // Nothing shows the offset of the marker.
            self.report_rollback(turn, Cause::LostMarker, log.end(), log.end());
        }
    }

    /// Checks an elected leader for records below the remote log's start. Reports a log that was put back, and keeps those records.
    /// Quarantines one that would be dropped whole, and then returns true.
    ///
    /// 1. Broker 1 has the only copy of offsets 0 to 9, which are not uploaded yet.
    /// 2. It runs on an empty directory, writes other records at offsets 0 to 19, and deletes those below offset 15.
    /// 3. It gets its directory back. The remote log starts at offset 15, so it would delete its records as expired.
    pub(in crate::replica) fn check_deleted_range(
        &mut self,
        turn: &mut Turn<'_>,
        placed: &PartitionImage,
    ) -> bool {
        let is_due = self.leading().is_none();
        let remote = turn.image.remote_log(self.topic_id, self.number);
        let Some((log, remote)) = (self.log().zip(remote))
            .filter(|(log, remote)| is_due && log.start() < log.end().min(remote.start()))
        else {
            return false;
        };
        let is_dropped_whole = log.end() < remote.end() || log.end() == remote.start();
        if self.provenance.was_put_back {
            self.report_rollback(turn, Cause::BelowLogStart, log.end(), remote.end());
            match is_dropped_whole {
                true => self.quarantine_and_empty(turn, Cause::BelowLogStart),
                false => turn.push(Effect::KeepSegments(self.id, remote.start())),
            }
            return is_dropped_whole;
        }
        // A recovery has its own comparison, and a backup's records may simply have expired.
        let is_unclean = (log.last_epoch())
            .is_some_and(|last| last < placed.unclean_epoch && !placed.was_recovered_since(last));
        if is_unclean && is_dropped_whole {
            self.quarantine_and_empty(turn, Cause::UncleanElection);
        }
        is_unclean && is_dropped_whole
    }

    /// Quarantines the log of an elected leader that has other records than the remote log. The empty one then continues after the objects.
    pub(in crate::replica) fn on_leader_differs_from_objects(&mut self, turn: &mut Turn<'_>) {
        self.quarantine_and_empty(turn, Cause::DiffersFromObjects);
    }

    /// No segment may be left at the offset where the log continues, so the empty log begins where this one does.
    fn quarantine_and_empty(&mut self, turn: &mut Turn<'_>, cause: Cause) {
        if let Some(oldest) = self.log().map(Log::oldest) {
            self.quarantine_and_restart(turn, cause, beginning_at(oldest));
        }
    }

    /// Quarantines the log, and starts an empty one where `checkpoint` does.
    pub(in crate::replica) fn quarantine_and_restart(
        &mut self,
        turn: &mut Turn<'_>,
        cause: Cause,
        checkpoint: Bytes,
    ) {
        let generation = LogFiles::new(self).close(turn);
        report_quarantine(turn, cause, &self.folder());
        turn.push(Effect::QuarantineAndRestart {
            log: self.id,
            generation,
            checkpoint,
            topic_id: self.topic_id,
        });
    }
}
