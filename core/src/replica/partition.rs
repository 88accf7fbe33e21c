//! One partition on this broker.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::follower::Follower;
use super::in_sync::InSync;
use super::leader::{Leader, Progress};
use super::make_way::MakesWay;
use super::settings::Settings;
use crate::config::FlushPolicy;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Epoch, Gen, LogId, Offset, SegmentId};
use crate::input::{Fault, Lack};
use crate::invariant::fast;
use crate::log::Log;
use crate::metadata::PartitionImage;
use crate::mutant::{self, Mutant};
use crate::wire::{Str, Uuid};

/// The part that this broker plays.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "the hot road goes through a leader: no pointer on it"
)]
pub enum Role {
    /// None yet: a restarted broker leads nothing until metadata gives it a new epoch, for it may have lost
    /// an unsynced tail.
    None,
    /// Leads.
    Leader(Leader),
    /// Follows.
    Follower(Follower),
}

impl Role {
    /// The leader epoch in which it is played.
    pub fn epoch(&self) -> Option<Epoch> {
        match self {
            Self::None => None,
            Self::Leader(leader) => Some(leader.epoch),
            Self::Follower(follower) => Some(follower.epoch),
        }
    }

    /// The leader's state, if this broker leads.
    pub fn leader_mut(&mut self) -> Option<&mut Leader> {
        match self {
            Self::Leader(leader) => Some(leader),
            Self::None | Self::Follower(_) => None,
        }
    }
}

/// Whether the log can be used.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "nearly all logs are open: no pointer on the hot road"
)]
pub enum State {
    /// Its files are being opened and recovered, at the start or after a cut.
    Opening,
    /// It can.
    Open(Log),
    /// It cannot, until the broker restarts.
    Failed(Fault),
}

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
    /// The log.
    pub state: State,
    /// The part that this broker plays.
    pub role: Role,
    /// Who was in sync, or may have been, when this broker stopped leading, and the epoch: it may lead on in the same.
    led: Option<(Epoch, InSync)>,
    /// High watermark: everything below is committed.
    hw: Offset,
    /// Generation that the log has once it is open.
    generation: Gen,
    /// Bytes appended since the last checkpoint.
    pub since_checkpoint: u64,
    /// The last checkpoint covers all of the log: a start need not read any of it.
    pub covered: bool,
    /// A segment was sealed at this offset, and no checkpoint covers it yet.
    pub sealed: Option<Offset>,
    /// Segments that compaction has replaced, and whose files go with the next checkpoint.
    pub replaced: Vec<SegmentId>,
    /// They go at once, for the last compaction could not be done.
    pub thrifty: bool,
    /// The transaction index of a segment is being written.
    pub indexing: bool,
    /// What the log has noted as committed and on stable storage.
    marked: Offset,
    /// Why the log takes in nothing for now, although it can be read.
    pub suspended: Option<Lack>,
    /// In which segment damage was last met.
    pub(super) rotten: Option<SegmentId>,
    /// It is in sync though its broker was killed, and nothing has shown yet that it lacks nothing.
    pub unproven: bool,
    /// Why it takes no part for now.
    pub(super) makes_way: Option<MakesWay>,
    /// Not even what is urgent has found room on the disk: see [`crate::output::Append::urgent`].
    pub crammed: bool,
    /// Everything below is to go, as soon as it is committed and on stable storage.
    doomed: Offset,
    /// Its damaged log was set aside, and the new one has not caught up yet.
    pub(super) refilled: bool,
    /// The leader epoch in which this follower began to copy into an empty log. Tracked for compacted topics, until a restart.
    pub(super) copied_in_epoch: Option<Epoch>,
    /// The end of the log, if what its leader sent last does not go on there, and whether that has been noted.
    stuck: Option<(Offset, bool)>,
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
            led: None,
            hw: 0,
            generation: Gen::default(),
            since_checkpoint: 0,
            covered: false,
            sealed: None,
            replaced: Vec::new(),
            thrifty: false,
            indexing: false,
            marked: 0,
            suspended: None,
            rotten: None,
            unproven: false,
            makes_way: None,
            crammed: false,
            doomed: 0,
            refilled: false,
            copied_in_epoch: None,
            stuck: None,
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

    /// The log, if it can be used.
    pub fn log(&self) -> Option<&Log> {
        match &self.state {
            State::Open(log) => Some(log),
            State::Opening | State::Failed(_) => None,
        }
    }

    /// The log, if it can be used.
    pub fn log_mut(&mut self) -> Option<&mut Log> {
        match &mut self.state {
            State::Open(log) => Some(log),
            State::Opening | State::Failed(_) => None,
        }
    }

    /// The leader's state and the log, if this broker leads and the log can be used.
    pub fn leading(&self) -> Option<(&Leader, &Log)> {
        match (&self.role, &self.state) {
            (Role::Leader(leader), State::Open(log)) => Some((leader, log)),
            _ => None,
        }
    }

    /// As [`Self::leading`], if clients are answered: nobody else can lead unbeknownst to this broker, and nobody in sync has more.
    pub fn serving(&self) -> Option<(&Leader, &Log)> {
        self.leading()
            .filter(|(leader, _)| leader.answers() && !self.unproven)
    }

    /// Returns true if this broker leads, and will serve once its followers have verified its log.
    pub(crate) fn awaits_followers(&self) -> bool {
        self.unproven && self.leading().is_some_and(|(leader, _)| leader.answers())
    }

    /// The fault, if the log ends with an epoch that is later than the latest that is `known`: no checksum covers it.
    pub fn beyond(&self, known: Epoch) -> Option<Fault> {
        let epoch = self.log()?.last_epoch()?;
        let is_beyond = epoch > known && !mutant::is(Mutant::AnyEpochFollows);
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

    /// True while its files are being opened and recovered.
    pub fn is_opening(&self) -> bool {
        matches!(self.state, State::Opening)
    }

    /// True while its files are being opened, and nothing is lacking for that: it will not be long.
    pub fn opens_soon(&self) -> bool {
        self.is_opening() && (self.suspended.is_none() || mutant::is(Mutant::WaitForLack))
    }

    /// True if it is out of use for what a leader lacked who leads no more: another may have it, or this broker leads.
    pub fn may_agree_again(&self, epoch: Epoch) -> bool {
        matches!(self.state, State::Failed(Fault::Diverged { epoch: before, .. }) if before < epoch)
    }

    /// True if the log cannot be used any more.
    pub fn is_failed(&self) -> bool {
        matches!(self.state, State::Failed(_))
    }

    /// True if its log is open, and this segment a part of it.
    pub(super) fn has_segment(&self, segment: SegmentId) -> bool {
        self.log()
            .is_some_and(|log| log.segments.iter().any(|one| one.id() == segment))
    }

    /// True if damage was met in a segment that it still has.
    pub fn is_rotten(&self) -> bool {
        self.rotten.is_some_and(|segment| self.has_segment(segment))
    }

    /// True if others are not to count on it, for good or for now.
    pub fn is_offline(&self) -> bool {
        self.is_failed() || self.suspended.is_some() || self.makes_way.is_some()
    }

    /// True if what is urgent may be appended.
    pub fn takes_urgent(&self) -> bool {
        matches!(self.suspended, None | Some(Lack::Room)) && !self.crammed
    }

    /// Why it cannot be served here.
    pub fn unavailable(&self) -> ErrorCode {
        match self.state {
            State::Failed(_) => ErrorCode::KafkaStorageError,
            // It is cut back to what was written, and this broker may well lead on.
            State::Opening if self.suspended.is_some() => ErrorCode::KafkaStorageError,
            State::Opening | State::Open(_) => ErrorCode::NotLeaderOrFollower,
        }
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

    fn raise_hw(&mut self, hw: Offset) {
        fast::watermark_rises(self, hw);
        self.hw = hw;
    }

    /// Tells the log of its high watermark, which has moved.
    fn settle(&mut self) {
        let (hw, safe) = (self.hw, self.safe());
        if let Some(log) = self.log_mut() {
            log.transactions.settle(hw, safe);
        }
    }

    /// What is on stable storage and committed: no crash and no cut of the log's end reaches below.
    pub fn safe(&self) -> Offset {
        self.log().map_or(0, |log| log.flushed().min(self.hw))
    }

    /// A checkpoint is taken, which covers what is safe.
    pub fn cover(&mut self) {
        let safe = self.safe();
        self.covered = self.log().is_some_and(|log| log.end() == safe);
        self.since_checkpoint = 0;
    }

    /// Everything below `start` is to go.
    pub fn doom(&mut self, start: Offset) {
        self.doomed = self.doomed.max(start);
    }

    /// Forgets what is to go and can go by now; `None` if there is nothing. The segments that are left with nothing are
    /// returned.
    pub fn trim(&mut self) -> Option<Vec<SegmentId>> {
        let start = if mutant::is(Mutant::TrimUnsynced)
            || mutant::is(Mutant::R17RetentionBeyondCommitted)
        {
            self.doomed
        } else {
            self.doomed.min(self.safe())
        };
        let log = self.log_mut()?;
        (start > log.start()).then(|| log.begin_at(start))
    }

    /// True if some of what is to go waits for nothing but a sync.
    pub fn trims_once_synced(&self) -> bool {
        let synced = self.log().map_or(0, Log::flushed);
        synced < self.doomed.min(self.hw)
    }

    /// What the log is to note as committed and on stable storage, if that has moved.
    pub fn take_mark(&mut self) -> Option<Offset> {
        let safe = self.safe();
        (safe > self.marked).then(|| {
            self.marked = safe;
            safe
        })
    }

    /// The end of what counts as stored on this broker.
    pub fn stored(&self) -> Offset {
        let Some(log) = self.log() else {
            return 0;
        };
        match self.settings.flush {
            FlushPolicy::Os => log.written(),
            FlushPolicy::Sync if mutant::is(Mutant::L02AckBeforeFlush) => log.written(),
            FlushPolicy::Sync => log.flushed(),
        }
    }

    /// The log was opened and recovered; everything below `committed` is known to be committed.
    pub fn opened(&mut self, log: Log, committed: Offset, covered: Offset) {
        self.covered = covered == log.end();
        let active = log.segments.active().base;
        self.sealed = (covered < active).then_some(active);
        if !mutant::is(Mutant::R10HighWatermarkStays) {
            let committed = if mutant::is(Mutant::RestartForgetsHw) {
                0
            } else {
                committed
            };
            self.hw = self.hw.max(committed).clamp(log.start(), log.end());
        }
        self.marked = self.marked.max(committed).min(log.end());
        self.state = State::Open(log.of_generation(self.generation));
        self.settle();
    }

    /// Begins to lead, or goes on leading with what `image` says of the in-sync set; true if it begins. `doubting`: whether
    /// followers are being counted ([`Leader::begin_doubt`]).
    pub fn lead(&mut self, image: &PartitionImage, doubting: bool) -> bool {
        fast::epoch_rises(self, image.leader_epoch);
        if let Role::Leader(leader) = &mut self.role
            && leader.epoch == image.leader_epoch
        {
            leader
                .in_sync
                .on_change(image.isr.clone(), image.partition_epoch);
            return false;
        }
        let State::Open(log) = &mut self.state else {
            return false;
        };
        let (epoch, start) = (image.leader_epoch, log.end());
        log.epochs.truncate(start);
        if !mutant::is(Mutant::R08NoEpochOfSilentLeader) {
            log.epochs.assign(epoch, start);
        }
        let (isr, partition_epoch) = (image.isr.clone(), image.partition_epoch);
        let in_sync = match self.led.take() {
            Some((before, in_sync))
                if before == epoch && !mutant::is(Mutant::ReopenedForgetsInSync) =>
            {
                in_sync.resumed(isr, partition_epoch)
            }
            _ => InSync::new(isr, partition_epoch),
        };
        let mut leader = Leader::new(epoch, start, in_sync);
        if doubting {
            leader.begin_doubt();
        }
        self.role = Role::Leader(leader);
        true
    }

    /// Begins to follow; true if that is news.
    pub fn follow(&mut self, follower: Follower) -> bool {
        fast::epoch_rises(self, follower.epoch);
        if self.role == Role::Follower(follower) {
            return false;
        }
        if let State::Open(log) = &mut self.state
            && !mutant::is(Mutant::R15KeepEmptyEpoch)
        {
            // An epoch in which this broker led and wrote nothing is not in the log.
            log.epochs.truncate(log.end());
        }
        self.role = Role::Follower(follower);
        self.led = None;
        true
    }

    /// Stops leading or following.
    pub fn resign(&mut self) {
        if let Role::Leader(leader) = core::mem::replace(&mut self.role, Role::None) {
            self.led = Some((leader.epoch, leader.in_sync));
        }
    }

    /// The log is to be cut and opened again: the generation that it has then.
    pub fn close_for_cut(&mut self) -> Gen {
        self.state = State::Opening;
        if !mutant::is(Mutant::GenerationNotRaised) {
            self.generation = Gen(self.generation.0 + 1);
        }
        self.sealed = None;
        // Opening it clears away what no checkpoint names.
        self.replaced.clear();
        self.generation
    }

    /// A log that is damaged, rotten or overruled is set aside, and an empty one opened in its place; false if it is none of these, or if it is damaged
    /// again before it has caught up.
    pub fn refill(&mut self) -> bool {
        let is_new = match self.state {
            // A disk that damages what was fetched anew would do so for ever.
            State::Failed(Fault::Damaged { .. } | Fault::Ahead { .. }) => {
                !core::mem::replace(&mut self.refilled, true)
            }
            State::Failed(Fault::Overruled { .. } | Fault::Rotten) => true,
            _ => false,
        };
        if !is_new {
            return false;
        }
        self.state = State::Opening;
        // What was known of the one that is gone.
        self.rotten = None;
        (self.hw, self.marked, self.since_checkpoint, self.sealed) = (0, 0, 0, None);
        if !mutant::is(Mutant::DoomOutlivesLog) {
            self.doomed = 0;
        }
        self.replaced.clear();
        true
    }

    /// The follower's state and its log, if this broker follows and the log can be used.
    pub fn following(&self) -> Option<(Follower, &Log)> {
        match (&self.role, &self.state) {
            (Role::Follower(follower), State::Open(log)) => Some((*follower, log)),
            _ => None,
        }
    }

    /// True if more is written than is on stable storage, where that counts.
    pub fn awaits_sync(&self) -> bool {
        let synced = |log: &Log| log.flushed() == log.written();
        self.settings.flush == FlushPolicy::Sync && !self.log().is_none_or(synced)
    }

    /// Takes over the leader's high watermark, as far as the log goes.
    pub fn follow_hw(&mut self, leaders: Offset) {
        if let (Role::Follower(_), State::Open(log)) = (&self.role, &self.state)
            && !mutant::is(Mutant::FollowerForgetsHw)
        {
            self.raise_hw(self.hw.max(leaders.min(log.end())));
            if !mutant::is(Mutant::FollowerKeepsUnstable) {
                self.settle();
            }
        }
    }

    /// Takes in what a follower's fetch said of itself.
    pub fn on_follower(&mut self, follower: BrokerId, progress: Progress) {
        if let Role::Leader(leader) = &mut self.role {
            leader.on_follower(follower, progress);
        }
    }

    /// The low watermark: what lies below is deleted on all in-sync replicas.
    pub fn low_watermark(&self, me: BrokerId) -> Offset {
        let low = |(leader, log): (&Leader, &Log)| leader.low_watermark(me, log.start());
        self.leading().map_or(0, low)
    }

    /// True if this broker leads, and fewer replicas are in sync than `min.insync.replicas`.
    pub fn is_under_min_isr(&self) -> bool {
        let least = self.settings.min_insync_replicas;
        self.leading()
            .is_some_and(|(leader, _)| leader.in_sync.members.len() < least)
    }

    /// Where the high watermark is to move, if this broker leads and more is committed. It does not move while the in-sync
    /// set is smaller than `min.insync.replicas` (KAFKA-15583).
    pub fn may_commit(&self, me: BrokerId) -> Option<Offset> {
        let (leader, log) = self.leading()?;
        if self.is_under_min_isr() && !mutant::is(Mutant::HighWatermarkBelowMinIsr) {
            return None;
        }
        let committed = leader.committed(me, self.stored());
        assert!(
            committed <= log.end().max(self.hw),
            "high watermark {committed} beyond the log's end {}",
            log.end()
        );
        (committed > self.hw).then_some(committed)
    }

    /// Moves the high watermark to what is committed; true if it moved.
    pub fn advance_hw(&mut self, me: BrokerId) -> bool {
        let committed = self.may_commit(me);
        if let Some(committed) = committed {
            self.raise_hw(committed);
            self.settle();
        }
        committed.is_some()
    }
}

/// The name of a partition's folder, as Kafka names it. It is for one topic after the other that has the name: whose it is
/// now, its content says.
pub fn folder(topic: &Str, number: i32) -> String {
    format!("{topic}-{number}")
}
