//! The ISR and the high watermark, in the order in which a leader goes through them:
//!
//! 1. The metadata makes the replica the leader, and names the ISR.
//! 2. A follower's Fetch reports how much of its log is fsynced.
//! 3. The high watermark advances to the lowest fsynced offset in the maximal ISR.
//! 4. The leader proposes to add a follower that has caught up. It may hold the high watermark back for that (`joining.rs`).
//! 5. It proposes to remove a follower that lags.
//!
//! `alter_partition.rs` sends a proposal to the controller, and the new ISR arrives with the metadata, at step 1. The maximal ISR is the
//! ISR and every replica that a proposal may have added ([`InSync`]).
//!
//! After all ISR members have crashed, each may have lost another tail. The leader is then unverified: it serves no client until every
//! member has fetched, and steps down for one with a longer log. This stands in for the unclean recovery of KIP-966.

use core::time::Duration;

use super::Leading;
use super::divergence::{divergence, has_longer_log, is_tail_unverifiable};
use super::isr_state::Wish;
use super::joining::Candidate;
use super::leader::{Leader, Progress};
use crate::ids::{BrokerId, LogId, Offset};
use crate::image::PartitionImage;
use crate::mutant;
use crate::notice::Notice;
use crate::replica::maintenance::LogFiles;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::time::TimerId;
use crate::turn::{Change, Moved, Turn};
use crate::wire::generated::fetch_request::FetchPartition;

/// Step 1: the metadata.
impl Leading {
    /// Makes a replica the leader, or gives the leader a new ISR. Returns true if it became the leader.
    pub(in crate::replica) fn lead(
        &mut self,
        turn: &mut Turn<'_>,
        partition: &mut Partition,
        image: &PartitionImage,
    ) -> bool {
        let low_watermark = partition.low_watermark(turn.me());
        if let Some((leader, _)) = partition.leading()
            && leader.in_sync.members != image.isr
        {
            turn.notice(Notice::IsrChanged {
                folder: partition.folder(),
                from: leader.in_sync.members.clone(),
                to: image.isr.clone(),
            });
        }
        let is_elected = partition.lead(image, self.is_session_unconfirmed);
        if is_elected && let Some(log) = partition.log_mut() {
            log.forget_old_producers(turn.expiry_time());
        }
        // DeleteRecords does not wait for a replica that has left the ISR.
        let has_low_watermark_moved = partition.low_watermark(turn.me()) > low_watermark;
        mutant!(TrimUntold => has_low_watermark_moved = false);
        if has_low_watermark_moved {
            turn.tell(partition.id, Change::Trimmed);
        }
        let Some((leader, log)) = partition.leading() else {
            return false;
        };
        if is_elected {
            turn.notice(Notice::LeaderStarted {
                topic_id: partition.topic_id,
                folder: partition.folder(),
                epoch: leader.epoch,
                end: log.end(),
            });
            if leader.in_sync.wish != Wish::None {
                self.isr_changes.submit(turn, partition.id);
            }
        }
        // A follower that has left the ISR must fetch again to rejoin it.
        self.sessions
            .request_fetch((partition.topic_id, partition.number), None);
        for &follower in &leader.in_sync.members {
            if follower != turn.me() && !turn.timers.is_armed(&TimerId::Lag(follower)) {
                arm_lag_timer(turn, follower);
            }
        }
        mutant!(I09ShrinkCommitsNothing => if !is_elected { return false });
        advance_high_watermark(turn, partition);
        if is_elected {
            turn.tell(partition.id, Change::Leads);
        }
        is_elected
    }
}

/// One partition of a follower's Fetch.
pub(in crate::replica) struct FollowerFetch<'a> {
    pub(in crate::replica) follower: BrokerId,
    /// The Fetch has the broker epoch of the follower's current registration (KIP-903).
    pub(in crate::replica) is_registered: bool,
    pub(in crate::replica) row: &'a FetchPartition,
}

/// Step 2: a follower's Fetch.
impl Leading {
    /// Records a follower's position. Returns true if the leader must step down, because the follower has records that it lacks.
    pub(in crate::replica) fn on_follower_fetch(
        &mut self,
        turn: &mut Turn<'_>,
        partition: &mut Partition,
        fetch: &FollowerFetch<'_>,
    ) -> bool {
        let (follower, key) = (fetch.follower, (partition.topic_id, partition.number));
        if !fetch.is_valid(partition) {
            self.sessions.request_fetch(key, Some(follower));
            return fetch.outranks_leader(turn, partition);
        }
        let progress = Progress {
            written: fetch.row.fetch_offset,
            flushed: fetch.row.flushed_end,
            // It is -1 if the follower did not send it.
            start: fetch.row.log_start_offset.max(0),
        };
        let known_start = partition
            .leading()
            .and_then(|(leader, _)| Some(leader.progress(follower)?.start));
        let low_watermark =
            (known_start != Some(progress.start)).then(|| partition.low_watermark(turn.me()));
        partition.on_follower(follower, progress);
        if turn.config.rack_aware_fetch {
            // The follower may have become a consumer's preferred replica.
            turn.notify_consumers(partition.id);
        }
        let has_low_watermark_moved =
            low_watermark.is_some_and(|before| partition.low_watermark(turn.me()) != before);
        mutant!(TrimUntold => has_low_watermark_moved = false);
        if has_low_watermark_moved {
            turn.tell(partition.id, Change::Trimmed);
        }
        advance_high_watermark(turn, partition);
        self.maybe_expand_isr(turn, partition, fetch);
        let leader = partition.leading();
        // A follower that gets records fetches again in any case.
        let gets_records = fetch.row.partition_max_bytes > 0
            && leader.is_some_and(|(_, log)| progress.written < log.written());
        if !gets_records && !leader.is_some_and(|(leader, _)| leader.in_sync.is_settled(follower)) {
            self.sessions.request_fetch(key, Some(follower));
        }
        let is_awaited = leader.is_some_and(|(leader, _)| leader.holds_for(follower));
        if gets_records && progress.written < partition.hw() && !is_awaited {
            self.sessions.on_lagging(key, follower);
        }
        fetch.fills_gap(turn, partition)
    }
}

impl FollowerFetch<'_> {
    /// Returns true if the Fetch shows that the follower's log is a prefix of the leader's.
    fn is_valid(&self, partition: &Partition) -> bool {
        let Some((leader, log)) = partition.leading() else {
            return false;
        };
        let is_current_epoch = leader.epoch == self.row.current_leader_epoch;
        mutant!(R04UnfencedFetch => is_current_epoch = true);
        let is_within_log = self.row.fetch_offset <= log.end();
        mutant!(FollowerBeyondEnd => is_within_log = true);
        let has_diverged = divergence(log, self.row).is_some();
        mutant!(BelieveDivergedFollower => has_diverged = false);
        self.is_registered
            && is_current_epoch
            && is_within_log
            && !has_diverged
            && !is_tail_unverifiable(leader, log, self.follower, self.row)
    }

    /// Returns true, and logs it, if the leader is unverified and the follower is an ISR member with a longer log.
    fn outranks_leader(&self, turn: &mut Turn<'_>, partition: &Partition) -> bool {
        let Some((leader, log)) = partition.leading().filter(|_| partition.is_unverified()) else {
            return false;
        };
        let outranks = self.is_registered
            && leader.epoch == self.row.current_leader_epoch
            && leader.in_sync.members.contains(&self.follower)
            && has_longer_log(log, self.row);
        if outranks {
            turn.notice(Notice::LogShorter {
                folder: partition.folder(),
                end: log.end(),
                follower: self.follower,
                follower_end: self.row.fetch_offset,
            });
        }
        outranks
    }

    /// Returns true, and logs it, if the leader has a gap between the remote log and its own, and the follower is a complete ISR member
    /// without one.
    fn fills_gap(&self, turn: &mut Turn<'_>, partition: &Partition) -> bool {
        let (Some(remote_end), Some((leader, _))) = (partition.remote_end(), partition.leading())
        else {
            return false;
        };
        let fills_gap = partition.has_gap()
            && (0..=remote_end).contains(&self.row.log_start_offset)
            // After a power loss, an ISR member may have lost its tail.
            && self.row.fetch_offset >= partition.hw().max(leader.start)
            && leader.in_sync.members.contains(&self.follower);
        if fills_gap {
            turn.notice(Notice::GapHandedOver {
                partition: partition.folder().into(),
                follower: self.follower,
            });
        }
        fills_gap
    }
}

/// Step 3: advances the high watermark after a change of the followers' positions, of the ISR or of `min.insync.replicas`.
pub(in crate::replica) fn advance_high_watermark(turn: &mut Turn<'_>, partition: &mut Partition) {
    if let Some((leader, _)) = partition.leading().filter(|_| partition.is_unverified())
        && (leader.in_sync.members.iter()).all(|id| *id == turn.me() || !leader.awaits(*id))
    {
        partition.mark_verified();
        turn.tell(partition.id, Change::Serves);
    }
    let moved = commit(turn, partition, partition.stored(), false);
    if moved.committed {
        turn.tell(partition.id, Change::Moved(moved));
    }
}

/// As [`advance_high_watermark`], after a write or an fsync of the replica's own log. It may be a follower's.
pub(in crate::replica) fn on_log_advanced(
    turn: &mut Turn<'_>,
    partition: &mut Partition,
    stored_before: Offset,
    is_write: bool,
) {
    let moved = commit(turn, partition, stored_before, is_write);
    turn.tell(partition.id, Change::Moved(moved));
}

fn commit(
    turn: &mut Turn<'_>,
    partition: &mut Partition,
    stored_before: Offset,
    written: bool,
) -> Moved {
    let last_stable_offset = partition.stable();
    let committed = partition.advance_hw(turn.me());
    let settled = partition.stable() > last_stable_offset;
    if committed {
        LogFiles::new(partition).maybe_checkpoint(turn);
    }
    Moved {
        written,
        committed,
        settled,
        stored_before,
    }
}

impl Partition {
    /// Moves a leader's high watermark to what is committed. Returns true if it moved.
    pub fn advance_hw(&mut self, me: BrokerId) -> bool {
        let committed = self.may_commit(me);
        if let Some(committed) = committed {
            self.raise_hw(committed);
            self.settle();
        }
        committed.is_some()
    }

    /// Returns the offset to which a leader's high watermark can advance, if any. It does not advance while the ISR is smaller than
    /// `min.insync.replicas` (KAFKA-15583).
    pub fn may_commit(&self, me: BrokerId) -> Option<Offset> {
        let (leader, log) = self.leading()?;
        let is_frozen = self.is_under_min_isr();
        mutant!(HighWatermarkBelowMinIsr => is_frozen = false);
        if is_frozen {
            return None;
        }
        let committed = leader.committed(me, self.stored());
        assert!(
            committed <= log.end().max(self.hw()),
            "high watermark {committed} beyond the log's end {}",
            log.end()
        );
        let committed = leader
            .held_at()
            .map_or(committed, |held| committed.min(held));
        (committed > self.hw()).then_some(committed)
    }
}

impl Leader {
    /// Returns the lowest fsynced offset in the maximal ISR, below which everything is committed. `own` is the leader's.
    pub fn committed(&self, me: BrokerId, own: Offset) -> Offset {
        let flushed = |broker: BrokerId| match self.followers.get(&broker) {
            Some(progress) => {
                let flushed = progress.flushed;
                mutant!(HighWatermarkByWritten => flushed = progress.written);
                flushed
            }
            None if broker == me => own,
            None => 0,
        };
        let committed = self.in_sync.all().map(flushed).min();
        mutant!(HighWatermarkByCommittedIsr => committed = self.in_sync.members.iter().copied().map(flushed).min());
        committed.unwrap_or(0)
    }
}

/// Step 4: expanding the ISR.
impl Leading {
    fn maybe_expand_isr(
        &mut self,
        turn: &mut Turn<'_>,
        partition: &mut Partition,
        fetch: &FollowerFetch<'_>,
    ) {
        let (id, hw, follower) = (partition.id, partition.hw(), fetch.follower);
        // A follower that has all of an unverified log may still lack committed records.
        let may_join = turn.image.is_alive(follower) && !partition.is_unverified();
        // If the follower were elected with an earlier log start offset, deleted records would reappear.
        let start = partition.stored_start().min(partition.start());
        let Some(leader) = partition.leader_mut() else {
            return;
        };
        let progress = (leader.progress(follower)).filter(|it| may_join && start <= it.start);
        if progress.is_some() && leader.welcome(follower, hw) {
            self.isr_changes.submit(turn, id);
        }
        let in_sync = &leader.in_sync;
        let can_propose = in_sync.wish == Wish::None && in_sync.all().all(|id| id != follower);
        let candidate = progress.filter(|_| can_propose).map(|progress| Candidate {
            flushed: progress.flushed.max(0),
            required: hw.max(leader.start),
            asks_for_records: fetch.row.partition_max_bytes > 0,
        });
        if leader.advance_join(turn, (id, follower), candidate) {
            advance_high_watermark(turn, partition);
        }
    }

    /// Handles `TimerId::Join`, which may outlive the leader that armed it.
    pub(in crate::replica) fn on_join_timer(
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        log: LogId,
        follower: BrokerId,
    ) {
        if let Some(partition) = table.get_mut(log)
            && (partition.leader_mut()).is_some_and(|it| it.on_join_timer(turn, log, follower))
        {
            advance_high_watermark(turn, partition);
        }
    }
}

impl Leader {
    /// Proposes to add `follower` to the ISR if it has fsynced everything that may be committed. That includes all records of earlier
    /// epochs, because a new leader's high watermark can lag. Returns true if the proposal is new.
    pub fn welcome(&mut self, follower: BrokerId, hw: Offset) -> bool {
        let required = hw.max(self.start);
        mutant!(InSyncBelowEpochStart => required = hw);
        let progress = self.followers.get(&follower);
        progress.is_some_and(|progress| progress.flushed >= required)
            && self.in_sync.welcome(follower)
    }
}

/// Step 5: shrinking the ISR. The controller also removes a broker that it fences.
impl Leading {
    /// Checks a follower's lag in all partitions. Each follower has one timer for all of them.
    pub(in crate::replica) fn on_lag_timer(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        follower: BrokerId,
    ) {
        let mut is_in_any_isr = false;
        for partition in table.iter_mut() {
            let (id, is_unverified) = (partition.id, partition.is_unverified());
            let Some((leader, log)) = partition.leading() else {
                continue;
            };
            let end = log.end();
            if is_unverified && leader.awaits(follower) {
                let folder = partition.folder();
                turn.notice(Notice::FollowerAwaited { folder, follower });
            }
            is_in_any_isr |= leader.in_sync.all().any(|id| id == follower);
            if (partition.leader_mut())
                .is_some_and(|leader| leader.check_lag(follower, end, is_unverified))
            {
                self.isr_changes.submit(turn, id);
            }
        }
        if is_in_any_isr {
            arm_lag_timer(turn, follower);
        }
    }

    /// Forgets the positions of a follower that was fenced, or has registered again.
    pub(in crate::replica) fn forget_follower(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        follower: BrokerId,
    ) {
        self.sessions.request_all_fetches(Some(follower));
        for partition in table.iter_mut() {
            if (partition.leader_mut()).is_some_and(|leader| leader.forget(follower)) {
                self.isr_changes.submit(turn, partition.id);
            }
        }
    }
}

impl Leader {
    /// Proposes to remove `follower` from the ISR unless it has fsynced what the log had at the previous call. `end` is the log end offset.
    /// Returns true if the proposal is new.
    ///
    /// An `unproven` (unverified) leader also removes a follower that has not fetched at all, but only once another has, because recovery
    /// after a crash can take long.
    pub fn check_lag(&mut self, follower: BrokerId, end: Offset, unproven: bool) -> bool {
        if !self.in_sync.all().any(|id| id == follower) {
            self.lag_targets.remove(&follower);
            return false;
        }
        let progress = self.followers.get(&follower);
        let flushed = progress.map_or(0, |progress| progress.flushed);
        mutant!(LagByWritten => flushed = progress.map_or(0, |progress| progress.written));
        let target = self.lag_targets.insert(follower, end);
        let has_fetched = |id| self.followers.contains_key(id);
        if unproven && !self.in_sync.members.iter().any(has_fetched) {
            return false;
        }
        let is_silent = unproven && !has_fetched(&follower);
        target.is_some_and(|target| flushed < target || is_silent) && self.in_sync.dismiss(follower)
    }

    /// Forgets the position of a follower that was fenced, or has registered again. Returns true if the leader must find out whether a
    /// proposal has added that follower ([`InSync::insist`](super::InSync::insist)).
    pub fn forget(&mut self, follower: BrokerId) -> bool {
        mutant!(StaleProgressCounts => return false);
        self.followers.remove(&follower);
        self.in_sync.may_have_joined(follower) && self.in_sync.insist()
    }
}

fn arm_lag_timer(turn: &mut Turn<'_>, follower: BrokerId) {
    let max_lag = Duration::from_millis(turn.config.replica_lag_time_max_ms.into());
    turn.arm(TimerId::Lag(follower), max_lag);
}
