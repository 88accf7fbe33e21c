//! When a follower truncates its log, and when it must not. [`reconcile`] goes through the cases for each Fetch response.
//!
//! A follower never truncates records that it knows to be committed, nor records from before an unclean election, which may exist nowhere
//! else. Its replica fails instead, as `history/follower.rs` decides. `leading/divergence.rs` has the leader's side.

use alloc::collections::BTreeMap;

use super::Follower;
use super::epoch_check::check_epochs;
use crate::config::FlushPolicy;
use crate::effect::Cut;
use crate::error::{ErrorCode, Fault};
use crate::ids::{Epoch, Offset};
use crate::log::Log;
use crate::mutant;
use crate::notice::Notice;
use crate::probe;
use crate::protocol::FetchedPartition;
use crate::records::{Batch, Marker};
use crate::replica::maintenance::LogFiles;
use crate::replica::partition::{Junction, Partition};
use crate::turn::Turn;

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
    partition.check_cleanup(turn, part)?;
    partition.check_start(turn, part)?;
    if let Some(next) = check_epochs(turn, partition, part)? {
        return Ok(next);
    }

    // 1. After an unclean election or a rollback, the two logs can no longer be compared.
    if partition.following().is_some() {
        partition.check_comparable(turn, part)?;
    }
    let Some((follower, log)) = partition.following() else {
        return Ok(NextStep::Fetch);
    };
    let is = |code: ErrorCode| part.error_code == code.code();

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
    if truncate_mixed_copy(turn, partition, follower, &part.batches) {
        return Ok(NextStep::Fetch);
    }
    Ok(NextStep::Append)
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
        && log.last_epoch()? >= partition.unclean_epoch(turn)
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
    let Some((follower, _)) = partition.following().filter(|(_, log)| to < log.end()) else {
        return Ok(());
    };
    partition.check_truncation(turn, follower.epoch, to)?;
    probe!(FollowerTruncates);
    LogFiles::new(partition).truncate_and_log(turn, Cut::To(to));
    Ok(())
}

/// Case 4: keeps a replica from combining parts of a compacted log that do not fit together. Returns true if it has truncated the log.
///
/// Each replica compacts its own log. It drops a tombstone or a transaction marker only while all replicas are in the ISR, and so have it.
/// That is not enough for a replica that is added later, or loses its data:
///
/// 1. Key `k` has a value at offset 0 and a tombstone at offset 9. Broker 2 has dropped both, and broker 1 has not compacted yet.
/// 2. Broker 3 gets an empty disk, and copies offsets 0 to 4 from broker 1.
/// 3. Broker 2 becomes leader. If broker 3 took the rest from there, it would have the value without the tombstone.
///
/// Compaction therefore flags the offsets from which it drops a deletion ([`DELETIONS_DROPPED`](crate::records::DELETIONS_DROPPED)). Before
/// a follower appends a flagged batch, it truncates the records from before the [`Junction`] that may need what was dropped. A follower that
/// has lost nothing is never sent such a batch, because it had those offsets before they were flagged.
fn truncate_mixed_copy(
    turn: &mut Turn<'_>,
    partition: &mut Partition,
    follower: Follower,
    batches: &[Batch],
) -> bool {
    let Some(log) = partition.log() else {
        return false;
    };
    let end = log.end();
    // A response from before a truncation does not continue the log, and nothing of it is appended.
    let continues = (batches.first()).is_some_and(|first| first.header().base_offset <= end);
    let new = (batches.iter()).filter(|batch| continues && batch.header().end_offset() > end);
    let flagged = new.clone().rfind(|it| it.header().has_dropped_deletions());
    let flagged_end = flagged.map(|batch| batch.header().end_offset());
    if flagged.is_none() && partition.settings.compaction.is_none() && partition.junction.is_none()
    {
        return false;
    }
    let junction = (partition.junction)
        .filter(|junction| junction.epoch == follower.epoch && junction.offset <= end)
        .unwrap_or(Junction {
            epoch: follower.epoch,
            offset: end,
            is_truncated: false,
            history: None,
        });
    let is_mixed = junction.offset > log.oldest();
    mutant!(CopyFromTwoLeaders => is_mixed = false);
    let to = flagged_end.filter(|_| is_mixed).and_then(|flagged_end| {
        let to = first_deletable(log, junction.offset, flagged_end)
            .or_else(|| first_without_marker(log, junction.offset, new));
        probe!(CompactedCopyContinued if to.is_none());
        // The records below the log start are deleted, and not worth keeping.
        to.map(|to| if to > log.start() { to } else { log.oldest() })
    });
    partition.junction = Some(junction);
    let Some(to) = to else {
        return false;
    };
    // A member of the ISR may be elected at any moment, so it must keep its log. It lacks such offsets only if it has lost committed
    // data, which `flush=os` allows.
    let image = turn.image.partition(partition.topic_id, partition.number);
    if image.is_some_and(|image| image.isr.contains(&turn.me())) {
        return false;
    }
    partition.junction = Some(Junction {
        offset: to,
        is_truncated: true,
        history: partition.log().map(Log::compaction_history),
        ..junction
    });
    turn.notice(Notice::CopyRestarted {
        folder: partition.folder(),
        end,
        to,
    });
    probe!(CompactedCopyRestarted);
    LogFiles::new(partition).truncate(turn, Cut::To(to));
    true
}

/// Returns the offset from which the records below `junction` may include a value that a tombstone below `flagged_end` deletes.
fn first_deletable(log: &Log, junction: Offset, flagged_end: Offset) -> Option<Offset> {
    let history = log.compaction_history();
    if flagged_end > history.source_compacted || history.copied_end <= log.oldest() {
        return Some(log.oldest());
    }
    if history.copied_end >= junction {
        return None;
    }
    // This replica's own compaction may have merged the batches around that offset, and a truncation needs a batch boundary.
    let segment = log.segments.iter().find(|it| it.end > history.copied_end);
    let rewritten = segment.filter(|it| it.revision > 0);
    Some(rewritten.map_or(history.copied_end, |it| it.base))
}

/// Returns the first offset of the oldest transaction that began below `junction`, and whose marker may have been dropped from `batches`.
///
/// The leader drops a marker once its own log has no records of the transaction. This log may still have some, and the producer's next
/// marker would then decide their outcome. Only a hole can stand for a marker, because a marker is a batch of its own.
fn first_without_marker<'a>(
    log: &Log,
    junction: Offset,
    batches: impl Iterator<Item = &'a Batch>,
) -> Option<Offset> {
    let open = log.transactions.open();
    let mut open = BTreeMap::from_iter(open.filter(|(_, first)| *first < junction));
    for batch in batches {
        let header = batch.header();
        if header.is_hole() && header.has_dropped_deletions() {
            return open.into_values().min();
        }
        if Marker::of(batch).is_some() {
            open.remove(&header.producer_id);
        }
    }
    None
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

    /// Returns true if this follower has truncated its copy of a compacted log, and has appended nothing since.
    pub(crate) fn is_starting_copy(&self) -> bool {
        self.following().is_some_and(|(follower, log)| {
            (self.junction).is_some_and(|junction| {
                junction.is_truncated
                    && junction.epoch == follower.epoch
                    && junction.offset == log.end()
            })
        })
    }
}
