//! One partition on this broker, and its offsets. [`Phase`](super::Phase) lists its states and transitions.

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use super::append::Pipelines;
use super::following::EpochCheck;
use super::history::Provenance;
use super::lifecycle::{Lifecycle, Role, State};
use super::maintenance::Checkpoints;
use super::settings::Settings;
use super::tiering::Tier;
use super::{Leader, Progress};
use crate::config::FlushPolicy;
use crate::error::{Fault, Lack};
use crate::ids::{BrokerId, Epoch, Gen, LogId, Offset, SegmentId};
use crate::log::{CompactionHistory, Log};
use crate::mutant;
use crate::names::folder;
use crate::wire::{Str, Uuid};

/// A partition on this broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Partition {
    /// Its log.
    pub id: LogId,
    /// Its topic's id.
    pub topic_id: Uuid,
    /// Its topic's name.
    pub topic: Str,
    /// Its number.
    pub number: i32,
    /// Settings of the topic.
    pub settings: Settings,
    /// The state of the log.
    pub(super) state: State,
    /// Whether the replica leads or follows.
    pub(super) role: Role,
    /// Why the replica rejects appends for now.
    pub(super) suspended: Option<Lack>,
    /// The replica stayed in the ISR through an unclean shutdown, and may lack committed records.
    pub(super) unproven: bool,
    /// Even an [urgent](crate::Append::urgent) append found no disk space.
    pub(super) crammed: bool,
    /// The rest of the state that [`Phase`](super::Phase) describes.
    pub(super) lifecycle: Lifecycle,
    /// High watermark: everything below is committed.
    hw: Offset,
    /// Generation that the log has once it is open.
    generation: Gen,
    /// What has changed since the last checkpoint.
    checkpoints: Checkpoints,
    /// The transaction index of a segment is being written.
    pub indexing: bool,
    /// Everything below is to go, as soon as it is committed and on stable storage.
    pub(super) requested_log_start: Offset,
    /// Tracked for compacted topics, until a restart.
    pub(super) junction: Option<Junction>,
    /// The end of the log, if what its leader sent last does not go on there, and whether that has been noted.
    stuck: Option<(Offset, bool)>,
    pub(super) epoch_check: EpochCheck,
    pub(super) provenance: Provenance,
    pub(super) pipelines: Pipelines,
    /// The log was quarantined since the broker started.
    was_rebuilt: bool,
    isr_history: IsrHistory,
    /// Set if the topic is tiered.
    pub(super) tier: Option<Box<Tier>>,
}

/// The point in a follower's log from which all records were fetched in one leader epoch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Junction {
    pub(super) epoch: Epoch,
    pub(super) offset: Offset,
    /// The follower has truncated its log to `offset`, to copy the rest again.
    pub(super) is_truncated: bool,
    /// The log's history during that truncation, because recovery finds only what the last checkpoint has.
    pub(super) history: Option<CompactionHistory>,
}

/// A replica's relation to the ISR since the broker started.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum IsrHistory {
    /// It was never a member, or left before its log was verified after an unclean shutdown.
    Unknown,
    Member,
    /// It had every committed record when it left.
    LeftComplete,
}

impl Partition {
    /// A partition whose log is about to be opened.
    pub fn opening(id: LogId, topic_id: Uuid, topic: Str, number: i32, settings: Settings) -> Self {
        Self {
            id,
            topic_id,
            topic,
            number,
            settings,
            state: State::Opening,
            role: Role::None,
            suspended: None,
            unproven: false,
            crammed: false,
            lifecycle: Lifecycle::default(),
            hw: 0,
            generation: Gen::default(),
            checkpoints: Checkpoints::default(),
            indexing: false,
            requested_log_start: 0,
            junction: None,
            stuck: None,
            epoch_check: EpochCheck::default(),
            provenance: Provenance::default(),
            was_rebuilt: false,
            isr_history: IsrHistory::Unknown,
            pipelines: Default::default(),
            tier: None,
        }
    }

    /// The name of its folder, as Kafka names it.
    pub fn folder(&self) -> String {
        folder(&self.topic, self.number)
    }

    /// The generation of its log: what was asked of an earlier one is void.
    pub fn generation(&self) -> Gen {
        self.generation
    }

    /// The fault, if the log ends with an epoch that is later than the latest that is `known`: no checksum covers it.
    pub fn beyond(&self, known: Epoch) -> Option<Fault> {
        let epoch = self.log()?.last_epoch()?;
        let is_beyond = epoch > known;
        mutant!(AnyEpochFollows => is_beyond = false);
        is_beyond.then_some(Fault::Ahead { epoch, known })
    }

    /// What the leader sent does not go on where the log ends. True if that is so for the second time: the first may be an
    /// answer that came late.
    pub fn is_stuck(&mut self) -> bool {
        let end = self.log().map_or(0, Log::end);
        let (again, told) = match self.stuck {
            Some((at, told)) if at == end => (true, told),
            _ => (false, false),
        };
        self.stuck = Some((end, again));
        again && !told
    }

    /// True if its log is open, and this segment a part of it.
    pub(super) fn has_segment(&self, segment: SegmentId) -> bool {
        self.log()
            .is_some_and(|log| log.segments.iter().any(|one| one.id() == segment))
    }

    /// High watermark: everything below is committed.
    pub fn hw(&self) -> Offset {
        self.hw
    }

    /// The last stable offset: of everything below it is certain whether it counts (KIP-98).
    pub fn stable(&self) -> Offset {
        let hw = self.hw;
        self.log().map_or(hw, |log| {
            log.transactions.stable(hw).max(log.start().min(hw))
        })
    }

    pub(super) fn raise_hw(&mut self, hw: Offset) {
        watermark_rises(self, hw);
        self.hw = hw;
    }

    /// Tells the log of its high watermark, which has moved.
    pub(super) fn settle(&mut self) {
        let (hw, safe) = (self.hw, self.safe());
        if let Some(log) = self.log_mut() {
            log.transactions.settle(hw, safe);
        }
    }

    /// What is on stable storage and committed: no crash and no cut of the log's end reaches below.
    pub fn safe(&self) -> Offset {
        self.log().map_or(0, |log| log.flushed().min(self.hw))
    }

    /// Returns what has changed since the last checkpoint.
    pub(super) fn checkpoints(&self) -> &Checkpoints {
        &self.checkpoints
    }

    pub(super) fn checkpoints_mut(&mut self) -> &mut Checkpoints {
        &mut self.checkpoints
    }

    /// A checkpoint is taken, which covers what is safe.
    pub fn cover(&mut self) {
        let safe = self.safe();
        let covers_log = self.log().is_some_and(|log| log.end() == safe);
        let epoch = self.log().map_or(0, |log| log.epoch_of_checkpoint(safe));
        self.checkpoints.on_taken(covers_log, epoch);
    }

    /// Everything below `start` is to go.
    pub fn doom(&mut self, start: Offset) {
        self.requested_log_start = self.requested_log_start.max(start);
    }

    /// Forgets what is to go and can go by now; `None` if there is nothing. The segments that are left with nothing are
    /// returned.
    pub fn trim(&mut self) -> Option<Vec<SegmentId>> {
        let start = self.requested_log_start.min(self.safe());
        mutant!(TrimUnsynced | R17RetentionBeyondCommitted => start = self.requested_log_start);
        let log = self.log_mut()?;
        (start > log.start()).then(|| log.begin_at(start))
    }

    /// True if some of what is to go waits for nothing but a sync.
    pub fn trims_once_synced(&self) -> bool {
        let synced = self.log().map_or(0, Log::flushed);
        synced < self.requested_log_start.min(self.hw)
    }

    /// What the log is to note as committed and on stable storage, if that has moved.
    pub fn take_mark(&mut self) -> Option<Offset> {
        let safe = self.safe();
        self.checkpoints.advance_commit_point(safe)
    }

    /// The end of what counts as stored on this broker.
    pub fn stored(&self) -> Offset {
        let Some(log) = self.log() else {
            return 0;
        };
        mutant!(L02AckBeforeFlush => return log.written());
        match self.settings.flush {
            FlushPolicy::Os => log.written(),
            FlushPolicy::Sync => log.flushed(),
        }
    }

    /// The log was opened and recovered; everything below `committed` is known to be committed.
    pub fn opened(&mut self, log: Log, committed: Offset, covered: Offset) {
        self.checkpoints.on_opened(&log, committed, covered);
        if self.generation == Gen::default() {
            self.epoch_check.on_recovered(covered);
        }
        mutant!(RestartForgetsHw => committed = 0);
        let hw = self.hw.max(committed).clamp(log.start(), log.end());
        mutant!(R10HighWatermarkStays => hw = self.hw);
        self.hw = hw;
        let kept = self.junction.as_mut().and_then(|it| it.history.take());
        let history = kept.unwrap_or_else(|| log.compaction_history());
        let log = log.with_compaction_history(history);
        self.open_log(log.of_generation(self.generation));
        self.settle();
    }

    /// Closes the log, so that it can be truncated and opened again. Returns the generation that it will have then.
    pub fn close_for_truncation(&mut self) -> Gen {
        self.close_log();
        self.epoch_check.restart(false);
        let generation = Gen(self.generation.0 + 1);
        mutant!(GenerationNotRaised => generation = self.generation);
        self.generation = generation;
        self.checkpoints.on_closed();
        self.generation
    }

    /// Returns true if the log is usable, and certainly has all that it had when this replica was last in the ISR.
    pub(crate) fn has_kept_its_log(&self) -> bool {
        self.isr_history == IsrHistory::LeftComplete
            && self.log().is_some()
            && !(self.was_rebuilt || self.is_suspended())
    }

    /// Notes whether the metadata lists this replica in the ISR.
    pub(super) fn on_isr_membership(&mut self, is_member: bool) {
        self.isr_history = match self.isr_history {
            _ if is_member => IsrHistory::Member,
            IsrHistory::Member if self.is_unverified() => IsrHistory::Unknown,
            IsrHistory::Member => IsrHistory::LeftComplete,
            unchanged => unchanged,
        };
    }

    /// Notes that the previous process, which stopped cleanly, had kept this eligible replica's log.
    pub(super) fn on_eligible_at_clean_start(&mut self) {
        self.isr_history = IsrHistory::LeftComplete;
    }

    /// Forgets the offsets of a log that was quarantined.
    pub(super) fn reset_offsets(&mut self) {
        self.hw = 0;
        self.was_rebuilt = true;
        mutant!(EligibleAfterRebuild => self.was_rebuilt = false);
        self.checkpoints.on_quarantined();
        mutant!(DoomOutlivesLog => return);
        self.requested_log_start = 0;
    }

    /// True if more is written than is on stable storage, where that counts.
    pub fn awaits_sync(&self) -> bool {
        let synced = |log: &Log| log.flushed() == log.written();
        self.settings.flush == FlushPolicy::Sync && !self.log().is_none_or(synced)
    }

    /// Takes over the leader's high watermark, as far as the log goes.
    pub fn follow_hw(&mut self, leaders: Offset) {
        if let Some((_, log)) = self.following() {
            mutant!(FollowerForgetsHw => return);
            self.raise_hw(self.hw.max(leaders.min(log.end())));
            mutant!(FollowerKeepsUnstable => return);
            self.settle();
        }
    }

    /// Takes in what a follower's fetch said of itself.
    pub fn on_follower(&mut self, follower: BrokerId, progress: Progress) {
        if let Some(leader) = self.leader_mut() {
            leader.on_follower(follower, progress);
        }
    }

    /// Returns the local log start offset that a restart would recover, or 0 if the log is not open.
    pub fn stored_start(&self) -> Offset {
        self.log().map_or(0, |log| {
            self.checkpoints
                .stored_start()
                .unwrap_or_else(|| log.start())
        })
    }

    /// The low watermark: what lies below is deleted on all in-sync replicas.
    pub fn low_watermark(&self, me: BrokerId) -> Offset {
        // The start of a tiered partition is in the metadata, but only the local starts remain if tiering is turned off.
        let low = |(leader, _): (&Leader, &Log)| {
            leader
                .low_watermark(me, self.stored_start())
                .min(self.start())
        };
        self.leading().map_or(0, low)
    }

    /// Returns true if this broker leads, and its high watermark may be below that of the previous leader (KIP-207).
    pub(crate) fn is_end_unknown(&self) -> bool {
        let is_unknown = self
            .leading()
            .is_some_and(|(leader, _)| self.hw() < leader.start);
        mutant!(R24EndBeforeKnown => is_unknown = false);
        is_unknown
    }

    /// True if this broker leads, and fewer replicas are in sync than `min.insync.replicas`.
    pub fn is_under_min_isr(&self) -> bool {
        let least = self.settings.min_insync_replicas;
        self.leading()
            .is_some_and(|(leader, _)| leader.in_sync.members.len() < least)
    }
}

/// RISE: as long as a log is open, what is committed stays so. Asked before its high watermark moves to `hw`.
fn watermark_rises(partition: &Partition, hw: Offset) {
    let before = partition.hw();
    assert!(
        hw >= before,
        "{}: the high watermark falls from {before} to {hw}",
        partition.folder()
    );
}
