//! When a follower truncates its log, and when it must not. [`reconcile`] goes through the cases for each Fetch response.
//!
//! A follower never truncates records that it knows to be committed, nor records from before an unclean election, which may exist nowhere
//! else. Its replica fails instead. `leading/divergence.rs` has the leader's side.

use super::Follower;
use super::epoch_check::check_epochs;
use crate::command::TAGGED_FIELDS_METADATA_VERSION;
use crate::config::FlushPolicy;
use crate::effect::Cut;
use crate::error::{ErrorCode, Fault};
use crate::ids::{Epoch, Offset};
use crate::log::Log;
use crate::mutant;
use crate::note::{Note, Notice};
use crate::probe;
use crate::protocol::FetchedPartition;
use crate::records::Batch;
use crate::replica::maintenance::LogFiles;
use crate::replica::partition::Partition;
use crate::turn::Turn;
use crate::wire::Uuid;

/// What a follower does with a Fetch response once its log agrees with the leader's, or is being truncated.
pub(in crate::replica) enum NextStep {
    Append,
    /// Ignore the rest of the response.
    Fetch,
    /// As `Fetch`, after a backoff.
    Backoff,
    /// Delete the local records below this offset, and ignore the rest.
    DeleteBelow(Offset),
    /// Continue after the records that the leader has only in the object store.
    RestartAfterRemote,
}

/// Truncates a follower's log if the response demands it.
///
/// # Errors
/// The fault with which the replica must fail.
pub(in crate::replica) fn reconcile(
    turn: &mut Turn<'_>,
    partition: &mut Partition,
    part: &FetchedPartition,
) -> Result<NextStep, Fault> {
    check_cleanup(turn, partition, part)?;
    if let Some(next) = check_epochs(turn, partition, part)? {
        return Ok(next);
    }
    let Some((follower, log)) = partition.following() else {
        return Ok(NextStep::Fetch);
    };
    let is = |code: ErrorCode| part.error_code == code.code();

    // 1. After an unclean election or a rollback, the two logs can no longer be compared.
    if is_emptied_and_overtaken(turn, partition, log, part)
        || is_uncomparable(turn, partition, log, part)
    {
        let (leader_end, end) = (part.log_start, log.end());
        let is_accepted = unclean_epoch(turn, part.topic_id, part.partition) > 0
            && !partition.epoch_check.has_rejoined;
        // Unused objects may still have other records at its offsets, and the health check cannot read those.
        let is_passed = partition.epoch_check.was_put_back && ends_before_remote(turn, log, part);
        if (is(ErrorCode::OffsetOutOfRange) && end > part.log_start || is_passed) && !is_accepted {
            report_rollback(turn, partition, part.high_watermark.max(leader_end));
        }
        return Err(Fault::Overruled { leader_end, end });
    }

    // 2. The leader has deleted or uploaded everything that the follower has.
    if is(ErrorCode::OffsetOutOfRange) {
        let start = part.log_start;
        if log.end() > start || log.end() == start && log.last_epoch().is_none() {
            return Ok(NextStep::Backoff);
        }
        probe!(FollowerBehindLogStart);
        LogFiles::new(partition).truncate_and_log(turn, Cut::Anew(start));
        return Ok(NextStep::Fetch);
    }
    if is(ErrorCode::OffsetMovedToTieredStorage) {
        probe!(FollowerBehindLocalStart);
        if let Some(leader_end) = partition.diverged_from_remote() {
            return Err(Fault::Diverged {
                epoch: follower.epoch,
                leader_end,
                hw: partition.hw(),
            });
        }
        return Ok(NextStep::RestartAfterRemote);
    }

    // 3. The logs diverge (KIP-101).
    if let Some((epoch, leader_end)) = part.diverging {
        let to = parting(log, partition.hw(), epoch, leader_end);
        if let Some(fault) = corrupt_epoch(turn, partition, to, leader_end) {
            return Err(fault);
        }
        truncate_to(turn, partition, to)?;
        return Ok(NextStep::Fetch);
    }

    // 4. The batches could bring deleted keys back.
    if restart_mixed_copy(turn, partition, follower, &part.batches) {
        return Ok(NextStep::Fetch);
    }
    Ok(NextStep::Append)
}

/// Fails a log from before a recovery if it or the leader's may have been trimmed or compacted with outdated configs. The follower would
/// otherwise delete the last copy of records, or join the ISR without records that the leader has.
fn check_cleanup(
    turn: &Turn<'_>,
    partition: &Partition,
    part: &FetchedPartition,
) -> Result<(), Fault> {
    let elected = unclean_epoch(turn, part.topic_id, part.partition);
    let is_due = partition.epoch_check.may_have_forked
        && (turn.image.partition(part.topic_id, part.partition))
            .is_some_and(|placed| placed.was_recovered_since(0))
        && part.error_code == ErrorCode::None.code()
        && part.log_start >= 0;
    let Some(log) = partition
        .log()
        .filter(|log| is_due && log.last_epoch().is_some_and(|last| last < elected))
    else {
        return Ok(());
    };
    let uploaded =
        (turn.image.remote_log(part.topic_id, part.partition)).map_or(0, |remote| remote.end());
    let was_compacted = partition.was_compacted()
        || turn
            .image
            .elected_end((part.topic_id, part.partition))
            .was_compacted;
    let has_other_start = log.start().max(uploaded) != part.log_start.max(uploaded);
    // A follower that was down has only missed the leader's retention.
    let has_expired = log.start() < part.log_start
        && partition.settings.retention_ms.is_some_and(|ms| {
            let mut deleted = log
                .segments
                .iter()
                .take_while(|it| it.base < part.log_start);
            deleted.all(|it| it.max_timestamp < turn.now.wall.0.saturating_sub(ms))
        });
    let must_keep = match turn.later_metadata_nodes().next() {
        Some(_) => has_other_start || was_compacted,
        None => has_other_start && !has_expired,
    };
    if must_keep {
        return Err(Fault::Overruled {
            leader_end: part.high_watermark,
            end: log.end(),
        });
    }
    Ok(())
}

/// Case 1, for an empty log that starts after the leader's. Its last epoch is unknown, and the leader may have other records before it.
fn is_emptied_and_overtaken(
    turn: &Turn<'_>,
    partition: &Partition,
    log: &Log,
    part: &FetchedPartition,
) -> bool {
    mutant!(EmptiedKeepsItsPlace => return false);
    let codes = [ErrorCode::None, ErrorCode::OffsetOutOfRange].map(ErrorCode::code);
    log.start() == log.end()
        && (0..log.start()).contains(&part.log_start)
        && codes.contains(&part.error_code)
        && (partition.epoch_check.may_be_overtaken || unclean_epoch(turn, part.topic_id, part.partition) > 0)
        // Every leader of a tiered partition continues its remote log.
        && (turn.image.remote_log(part.topic_id, part.partition)).is_none_or(|remote| log.start() > remote.end())
}

/// Case 1, for a log from before the election, the recovery or the restore whose offsets the leader has deleted or uploaded.
fn is_uncomparable(
    turn: &Turn<'_>,
    partition: &Partition,
    log: &Log,
    part: &FetchedPartition,
) -> bool {
    let codes = [
        ErrorCode::OffsetOutOfRange,
        ErrorCode::OffsetMovedToTieredStorage,
    ];
    let (check, elected) = (
        partition.epoch_check,
        unclean_epoch(turn, part.topic_id, part.partition),
    );
    // Uploaded records are compared with their objects instead.
    let is_deleted = ends_before_remote(turn, log, part)
        || part.error_code == ErrorCode::OffsetOutOfRange.code();
    codes.map(ErrorCode::code).contains(&part.error_code)
        && log.end() <= part.log_start
        && (log.last_epoch()).is_some_and(|last| {
            !check.has_rejoined && last < elected
                || check.may_have_forked && check.predates_join
                || check.was_put_back && is_deleted
        })
}

fn ends_before_remote(turn: &Turn<'_>, log: &Log, part: &FetchedPartition) -> bool {
    (turn.image.remote_log(part.topic_id, part.partition))
        .is_some_and(|remote| log.end() <= remote.start())
}

/// Returns the offset to which a follower truncates. `epoch` is the leader's largest that is not above the follower's last, and ends at `end`
/// there (KIP-279). `hw` is the follower's high watermark.
pub fn parting(log: &Log, hw: Offset, epoch: Epoch, end: Offset) -> Offset {
    // The leader has deleted all that they have in common, and starts at `end`, so it lacks no committed record.
    let is_deleted = epoch < 0 && hw <= end;
    mutant!(DeletedIsLacking => is_deleted = false);
    match log.epochs.end_of(epoch, log.end()) {
        Some((_, own_end)) => own_end.min(end).max(log.start()),
        None if is_deleted => hw.max(log.start()),
        None => log.start(),
    }
}

/// Returns the fault if the log diverges at a committed offset `to`, although an older epoch of the leader ends only at `leader_end`, after
/// all of this log. A leader that has lost records writes newer epochs in their place, so the epoch here is corrupt.
fn corrupt_epoch(
    turn: &Turn<'_>,
    partition: &Partition,
    to: Offset,
    leader_end: Offset,
) -> Option<Fault> {
    let log = partition.log()?;
    let is_corrupt = to < partition.hw()
        && leader_end >= log.end()
        && log.last_epoch() == partition.checkpoints().unchecked_epoch()
        && log.last_epoch()? >= unclean_epoch(turn, partition.topic_id, partition.number)
        && partition.settings.flush == FlushPolicy::Sync;
    let at = log
        .plan(partition.id, to, log.end(), 0)
        .filter(|_| is_corrupt)?;
    Some(Fault::Damaged {
        segment: at.segment.base,
        position: at.near,
    })
}

/// Case 3: truncates a follower's log to `to`.
///
/// # Errors
/// If the log must be kept: one of the two replicas has lost data, or an operator has accepted the loss.
pub(in crate::replica) fn truncate_to(
    turn: &mut Turn<'_>,
    partition: &mut Partition,
    to: Offset,
) -> Result<(), Fault> {
    let Some((follower, log)) = partition.following().filter(|(_, log)| to < log.end()) else {
        return Ok(());
    };
    let unclean_epoch = unclean_epoch(turn, partition.topic_id, partition.number);
    // The high watermark does not help here, because a crash can set it back.
    if log.last_epoch().is_some_and(|last| last < unclean_epoch) {
        if partition.epoch_check.has_rejoined && to < partition.hw() {
            report_rollback(turn, partition, to);
        }
        return Err(Fault::Overruled {
            leader_end: to,
            end: log.end(),
        });
    }
    // With `flush=os`, a power failure can take committed records from the leader.
    let is_committed = to < partition.hw() && partition.settings.flush == FlushPolicy::Sync;
    mutant!(R23CutCommitted => is_committed = false);
    if is_committed {
        return Err(Fault::Diverged {
            epoch: follower.epoch,
            leader_end: to,
            hw: partition.hw(),
        });
    }
    // A leader on an old copy looks like one that lost power, so the records are kept. The replica needs no operator to rejoin.
    if to < partition.hw()
        && partition.settings.flush == FlushPolicy::Os
        && turn.image.metadata_version() >= TAGGED_FIELDS_METADATA_VERSION
    {
        report_rollback(turn, partition, to);
        return Err(Fault::Overruled {
            leader_end: to,
            end: log.end(),
        });
    }
    if partition.epoch_check.was_put_back {
        return Err(Fault::Overruled {
            leader_end: to,
            end: log.end(),
        });
    }
    probe!(FollowerTruncates);
    LogFiles::new(partition).truncate_and_log(turn, Cut::To(to));
    Ok(())
}

/// Reports a loss of committed records that no operator has accepted, before the follower quarantines its log.
fn report_rollback(turn: &mut Turn<'_>, partition: &Partition, leader_end: Offset) {
    turn.notice(Notice::LogRolledBack {
        partition: partition.folder().into(),
        leader_end,
        committed_end: partition.hw(),
    });
}

/// Case 4: keeps a replica from copying one part of a compacted log from one leader and the rest from another. Returns true if it has
/// truncated the whole log.
///
/// Each replica compacts its own log. It drops a tombstone or a transaction marker only while all replicas are in the ISR, and so have it.
/// That is not enough for a replica that later loses its data:
///
/// 1. Key `k` has a value at offset 0 and a tombstone at offset 9. Broker 2 has dropped both, and broker 1 has not compacted yet.
/// 2. Broker 3 gets an empty disk, and copies offsets 0 to 4 from broker 1.
/// 3. Broker 2 becomes leader. If broker 3 took the rest from there, it would have the value without the tombstone.
///
/// Compaction therefore flags the offsets from which it drops a deletion ([`DELETIONS_DROPPED`](crate::records::DELETIONS_DROPPED)). A
/// follower appends a flagged batch only if all of its log comes from the current leader. A follower that has lost nothing is never sent
/// one, because it had those offsets before they were flagged.
fn restart_mixed_copy(
    turn: &mut Turn<'_>,
    partition: &mut Partition,
    follower: Follower,
    batches: &[Batch],
) -> bool {
    let Some((oldest, end)) = partition.log().map(|log| (log.oldest(), log.end())) else {
        return false;
    };
    let mut headers = batches.iter().map(Batch::header);
    let is_flagged =
        headers.any(|header| header.end_offset() > end && header.has_dropped_deletions());
    if oldest == end && (is_flagged || partition.settings.compaction.is_some()) {
        partition.copied_in_epoch = Some(follower.epoch);
    }
    let is_mixed = is_flagged && partition.copied_in_epoch != Some(follower.epoch);
    mutant!(CopyFromTwoLeaders => is_mixed = false);
    if !is_mixed {
        return false;
    }
    // A member of the ISR may be elected at any moment, so it must keep its log. It lacks such offsets only if it has lost committed
    // data, which `flush=os` allows.
    let image = turn.image.partition(partition.topic_id, partition.number);
    if image.is_some_and(|image| image.isr.contains(&turn.me())) {
        return false;
    }
    partition.copied_in_epoch = Some(follower.epoch);
    turn.note(Note::CopyRestarted {
        folder: partition.folder(),
        end,
    });
    probe!(CompactedCopyRestarted);
    LogFiles::new(partition).truncate(turn, Cut::To(oldest));
    true
}

impl Partition {
    /// Returns true if the log, or the one that it has copied, has been compacted, although its topic no longer is.
    pub(crate) fn was_compacted(&self) -> bool {
        self.settings.compaction.is_none()
            && self.log().is_some_and(|log| {
                log.compacted() > log.start()
                    || log.segments.iter().any(|it| it.only_holes_from.is_some())
            })
    }

    /// Returns true if this follower has begun a copy of a compacted log with its present leader, and has nothing of it yet.
    pub(crate) fn is_starting_copy(&self) -> bool {
        self.following().is_some_and(|(follower, log)| {
            self.copied_in_epoch == Some(follower.epoch) && log.end() == log.oldest()
        })
    }
}

/// Returns the leader epoch of a partition's last unclean election, or 0.
fn unclean_epoch(turn: &Turn<'_>, topic: Uuid, number: i32) -> Epoch {
    let partition = turn.image.partition(topic, number);
    partition.map_or(0, |partition| partition.unclean_epoch)
}
