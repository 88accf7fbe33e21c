//! When a follower keeps its log, although the leader's response would have it truncated or deleted.
//!
//! The replica fails with [`Fault::Overruled`]. `directories.rs` quarantines its log once the ISR can do without it.

use crate::config::FlushPolicy;
use crate::error::{ErrorCode, Fault};
use crate::finding::Cause;
use crate::ids::{Epoch, Offset};
use crate::log::Log;
use crate::mutant;
use crate::protocol::FetchedPartition;
use crate::replica::partition::Partition;
use crate::turn::Turn;

/// Each check returns the fault with which the replica must fail.
impl Partition {
    /// Checks a log from before a recovery, if it or the leader's may have been trimmed or compacted with outdated configs.
    ///
    /// 1. An operator raises `retention.ms` from a day to a year. Brokers 1 and 2 have offsets 0 to 99.
    /// 2. Broker 1 runs on restored metadata, and deletes offsets 0 to 49.
    /// 3. The cluster is recovered. Both logs end at offset 100, and broker 1 is elected.
    /// 4. Broker 2 would take over its log start, and delete the last copy of offsets 0 to 49.
    ///
    /// If broker 2 is elected instead, broker 1 would join the ISR without those records.
    pub(in crate::replica) fn check_cleanup(
        &mut self,
        turn: &Turn<'_>,
        part: &FetchedPartition,
    ) -> Result<(), Fault> {
        let (image, key) = (turn.image, (self.topic_id, self.number));
        let is_due = self.provenance.may_have_forked
            && (image.partition(key.0, key.1)).is_some_and(|placed| placed.was_recovered_since(0))
            && part.error_code == ErrorCode::None.code()
            && part.log_start >= 0
            && self.predates_unclean_election(turn);
        let Some(log) = self.log().filter(|_| is_due) else {
            return Ok(());
        };
        let uploaded = self.uploaded_end(turn);
        let was_compacted = self.was_compacted() || image.elected_end(key).was_compacted;
        let has_other_start = log.start().max(uploaded) != part.log_start.max(uploaded);
        // A follower that was down has only missed the leader's retention.
        let has_expired =
            log.start() < part.log_start && self.has_expired(turn, log, part.log_start);
        let must_keep = match turn.later_metadata_nodes().next() {
            Some(_) => has_other_start || was_compacted,
            None => has_other_start && !has_expired,
        };
        match must_keep {
            true => Err(self.overrule(Cause::OutdatedConfigs, part.high_watermark)),
            false => Ok(()),
        }
    }

    /// Checks that a log which was opened without a checkpoint has not lost its first segments.
    ///
    /// 1. Broker 1 has offsets 0 to 9 in two segments, and crashes before the log's first checkpoint.
    /// 2. The first segment's file is lost, so the log seems to start at offset 5.
    /// 3. Broker 1 would join the ISR, and as leader have its followers delete offsets 0 to 4.
    pub(in crate::replica) fn check_start(
        &self,
        turn: &Turn<'_>,
        part: &FetchedPartition,
    ) -> Result<(), Fault> {
        let start = self.log().map_or(0, |log| log.segments.inferred_start());
        // After an unclean election the log may be intact, and of another history. The other checks keep such a log for good.
        let lacks_records = (0..start).contains(&part.log_start)
            && part.error_code == ErrorCode::None.code()
            && self.uploaded_end(turn) < start
            && self.unclean_epoch(turn) == 0;
        match lacks_records {
            true => Err(Fault::Damaged {
                segment: part.log_start,
                position: 0,
            }),
            false => Ok(()),
        }
    }

    fn uploaded_end(&self, turn: &Turn<'_>) -> Offset {
        let remote = turn.image.remote_log(self.topic_id, self.number);
        remote.map_or(0, |remote| remote.end())
    }

    /// Checks a log that has no offset in common with the leader's, so that leader epochs cannot show a divergence.
    pub(in crate::replica) fn check_comparable(
        &mut self,
        turn: &mut Turn<'_>,
        part: &FetchedPartition,
    ) -> Result<(), Fault> {
        let Some(log) = self.log() else {
            return Ok(());
        };
        let is_accepted = self.unclean_epoch(turn) > 0 && !self.provenance.has_rejoined;
        let cause = match self.is_emptied_and_overtaken(turn, log, part) {
            true if is_accepted => Some(self.election_cause(turn)),
            true => Some(Cause::LeaderBehind),
            false => self.uncomparable_cause(turn, log, part),
        };
        let Some(cause) = cause else {
            return Ok(());
        };
        let is_beyond_leader =
            part.error_code == ErrorCode::OffsetOutOfRange.code() && log.end() > part.log_start;
        // Unused objects may still have other records at its offsets, and the health check cannot read those.
        let is_passed = self.provenance.was_put_back
            && self.ends_before_remote(turn, log)
            && !self.has_expired(turn, log, log.end());
        if (is_beyond_leader || is_passed) && !is_accepted {
            let leader_end = part.high_watermark.max(part.log_start);
            self.report_rollback(turn, cause, leader_end, self.hw());
        }
        Err(self.overrule(cause, part.log_start))
    }

    /// Returns true if the timestamps of the segments that start below `offset` are older than `retention.ms`.
    ///
    /// This only explains what the leader has deleted. Retention's own rule would explain nothing just after a start, when no other node
    /// has confirmed the clock, and recovered records count as new.
    fn has_expired(&self, turn: &Turn<'_>, log: &Log, offset: Offset) -> bool {
        self.settings.retention_ms.is_some_and(|ms| {
            let mut segments = log.segments.iter().take_while(|it| it.base < offset);
            segments.all(|it| it.max_timestamp < turn.now.wall.0.saturating_sub(ms))
        })
    }

    /// Returns true for an empty log that starts after the leader's, which may have other records before it.
    ///
    /// 1. Retention deletes offsets 0 to 9 on brokers 1 and 2. Both logs are empty, and have no last epoch.
    /// 2. Broker 2 stops. Broker 1 restarts on a copy that ends at offset 5, and accepts new records at offsets 5 to 19.
    /// 3. Broker 2 would fetch from offset 10, and join the ISR without offsets 5 to 9.
    fn is_emptied_and_overtaken(
        &self,
        turn: &Turn<'_>,
        log: &Log,
        part: &FetchedPartition,
    ) -> bool {
        mutant!(EmptiedKeepsItsPlace => return false);
        let codes = [ErrorCode::None, ErrorCode::OffsetOutOfRange].map(ErrorCode::code);
        // Every leader of a tiered partition continues its remote log.
        let is_after_remote = || {
            let remote = turn.image.remote_log(self.topic_id, self.number);
            remote.is_none_or(|remote| log.start() > remote.end())
        };
        log.start() == log.end()
            && (0..log.start()).contains(&part.log_start)
            && codes.contains(&part.error_code)
            && (self.provenance.may_be_overtaken || self.unclean_epoch(turn) > 0)
            && is_after_remote()
    }

    /// Returns why a log may have other records than the leader had, if the leader has deleted or uploaded all of its offsets.
    ///
    /// 1. Broker 1 alone has the acknowledged offsets 5 to 9, and stops.
    /// 2. Broker 2 leads without them, writes other records at offsets 5 to 19, and deletes those below offset 15.
    /// 3. Broker 1 looks like a follower that has only fallen behind, and would drop its log.
    ///
    /// An unclean election, a recovery and a run on another directory can each lead to step 2.
    fn uncomparable_cause(
        &self,
        turn: &Turn<'_>,
        log: &Log,
        part: &FetchedPartition,
    ) -> Option<Cause> {
        let is = |code: ErrorCode| part.error_code == code.code();
        let is_before_leader = log.end() <= part.log_start
            && (is(ErrorCode::OffsetOutOfRange) || is(ErrorCode::OffsetMovedToTieredStorage));
        if !is_before_leader || log.last_epoch().is_none() {
            return None;
        }
        let known = self.provenance;
        if self.predates_unclean_election(turn) && !known.has_rejoined {
            return Some(self.election_cause(turn));
        }
        // Uploaded records are compared with their objects instead.
        let is_deleted = is(ErrorCode::OffsetOutOfRange) || self.ends_before_remote(turn, log);
        if known.was_put_back && is_deleted {
            return Some(Cause::PutBack);
        }
        (known.may_have_forked && known.predates_join).then_some(Cause::BeforeRecovery)
    }

    fn ends_before_remote(&self, turn: &Turn<'_>, log: &Log) -> bool {
        let remote = turn.image.remote_log(self.topic_id, self.number);
        remote.is_some_and(|remote| log.end() <= remote.start())
    }

    /// Checks that the records from offset `to` on, which the leader of `epoch` lacks, cannot have been acknowledged.
    pub(in crate::replica) fn check_truncation(
        &mut self,
        turn: &mut Turn<'_>,
        epoch: Epoch,
        to: Offset,
    ) -> Result<(), Fault> {
        let hw = self.hw();
        // The high watermark does not help here, because a crash can set it back.
        if self.predates_unclean_election(turn) {
            // 1. Broker 1 wins an unclean election with offsets 0 to 9, and broker 2 joins its ISR with the same records.
            // 2. Broker 1 restarts on a copy that ends at offset 5. The election has accepted no such loss.
            if self.provenance.has_rejoined && to < hw {
                self.report_rollback(turn, Cause::LeaderBehind, to, hw);
                return Err(self.overrule(Cause::LeaderBehind, to));
            }
            return Err(self.overrule(self.election_cause(turn), to));
        }
        // With `flush=os`, a power failure can take committed records from the leader.
        let is_committed = to < hw && self.settings.flush == FlushPolicy::Sync;
        mutant!(R23CutCommitted => is_committed = false);
        if is_committed {
            let leader_end = to;
            return Err(Fault::Diverged {
                epoch,
                leader_end,
                hw,
            });
        }
        // A leader on an old copy looks like one that lost power, so the records are kept. The replica needs no operator to rejoin.
        if to < hw && self.settings.flush == FlushPolicy::Os {
            self.report_rollback(turn, Cause::LeaderBehind, to, hw);
            return Err(self.overrule(Cause::LeaderBehind, to));
        }
        // 1. Broker 1 acknowledges offset 5, and stops before it has stored a high watermark above it.
        // 2. The partition's brokers run on older copies, and write another record at offset 5.
        // 3. Broker 1 gets its directory back. Its record looks like an ordinary uncommitted tail.
        match self.provenance.was_put_back {
            true => Err(self.overrule(Cause::PutBack, to)),
            false => Ok(()),
        }
    }

    /// Checks a log whose last batch, at `offset`, contradicts the leader's. Returns true if it may have forked, but only that batch is
    /// known to differ. The follower then truncates it, and compares the one before.
    ///
    /// 1. A backup and its original both write offsets 5 to 9 in leader epoch 3.
    /// 2. Broker 1 runs on the backup's directory, and broker 2 on the original's. Their leader epochs show no divergence.
    ///
    /// A single uncommitted batch of a new epoch can also be an ordinary tail whose epoch is corrupt.
    pub(in crate::replica) fn check_contradicted_batch(
        &mut self,
        turn: &Turn<'_>,
        offset: Offset,
    ) -> Result<bool, Fault> {
        let Some(log) = self.log().filter(|_| self.provenance.may_have_forked) else {
            return Ok(false);
        };
        let is_recovered = (turn.image.partition(self.topic_id, self.number))
            .is_some_and(|placed| placed.was_recovered_since(0));
        let may_be_corrupt_tail = !is_recovered
            && offset >= self.hw()
            && log.epochs.iter().any(|(_, start)| start == offset);
        match may_be_corrupt_tail {
            true => Ok(true),
            false => Err(self.overrule(Cause::OtherRecords, offset)),
        }
    }

    /// Returns the fault that leads to a quarantine, and keeps its cause until then.
    fn overrule(&mut self, cause: Cause, leader_end: Offset) -> Fault {
        self.provenance.overruled_by = Some(cause);
        let end = self.log().map_or(0, Log::end);
        Fault::Overruled { leader_end, end }
    }
}
