//! What this broker hosts, leads and follows: it follows from the metadata.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::follower::Follower;
use super::in_sync::Wish;
use super::moves::open_operation;
use super::partition::{Partition, folder};
use super::replicas::Replicas;
use super::settings::{Demands, Settings, min_insync_replicas};
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::metadata::{PartitionImage, Topic};
use crate::mutant::{self, Mutant};
use crate::output::{Cut, Note, Output, SegmentOp};
use crate::time::TimerId;
use crate::turn::{Change, Turn};
use crate::wire::{Str, Uuid};

impl Replicas {
    /// Every partition as the metadata has it now.
    pub(crate) fn on_all_partitions(&mut self, turn: &mut Turn<'_>) {
        let image = turn.image;
        for topic in image.topics.values() {
            for number in 0..topic.partitions.len() {
                self.on_partition(turn, topic.id, number as i32);
            }
        }
    }

    /// A partition was created or changed, or its log has opened: this broker leads it, or follows, or does neither.
    pub(crate) fn on_partition(&mut self, turn: &mut Turn<'_>, topic: Uuid, number: i32) {
        // Before this run is registered it is told the history. What it hosts is what the metadata says once all that
        // was committed before has been told: a topic that was may have the name, and the folder, of one that is.
        let joining = !turn.is_registered();
        if joining && !mutant::is(Mutant::HostHistory) {
            return self.note_past_replica(turn, topic, number);
        }
        let (me, image) = (turn.me(), turn.image);
        let Some((name, _)) = image.topic_by_id(topic) else {
            return;
        };
        let partition = image.partition(topic, number);
        let Some(partition) = partition.filter(|partition| partition.replicas.contains(&me)) else {
            return self.remove_moved(turn, topic, number);
        };
        let id = self.host(turn, name, topic, number);
        self.load_tier(turn, id);
        self.set_leaderless(turn, id, partition.leader.is_none());
        // A reassignment can change the replication factor, which limits `min.insync.replicas`.
        self.partition_mut(id).settings.min_insync_replicas =
            min_insync_replicas(&image.topics[name], number, image, turn.config);
        self.partition_mut(id)
            .on_isr_membership(partition.isr.contains(&me));
        if partition.isr.contains(&me) {
            self.fetchers.release(turn, id);
        }
        if !partition.isr.contains(&me) {
            // It is let in again only with all that is committed.
            self.partition_mut(id).mark_verified();
        }
        if self.offline.contains(&id) {
            // It may matter now, and have been no news before.
            self.tell_offline(turn, id);
        }
        if joining || self.partition(id).is_opening() {
            // It takes its part once its log is open.
            return self.resign(turn, id, ErrorCode::NotLeaderOrFollower);
        }
        if let Some(fault) = self.partition(id).beyond(partition.leader_epoch) {
            return self.fail(turn, id, fault);
        }
        let may_agree = partition.leader.is_some()
            && self.partition(id).may_agree_again(partition.leader_epoch)
            && !mutant::is(Mutant::DivergedForGood);
        if may_agree {
            // Nothing is cut: it is only opened again.
            self.offline.remove(&id);
            return self.cut(turn, id, Cut::To(Offset::MAX));
        }
        if self.continue_step_down(turn, id, partition) {
            return;
        }
        match partition.leader {
            // Its log has failed.
            _ if self.partition(id).log().is_none() => self.maybe_refill(turn, id),
            Some(leader)
                if leader == me && self.partition(id).lacks_remote_records(image, partition) =>
            {
                self.resign(turn, id, ErrorCode::NotLeaderOrFollower);
                self.restart_as_leader(turn, id);
            }
            Some(leader) if leader == me => {
                self.lead(turn, id, partition);
                self.advance_tier(turn, id);
            }
            Some(leader) => {
                let epoch = partition.leader_epoch;
                let is_in_isr = partition.isr.contains(&me);
                self.follow(turn, id, Follower { leader, epoch }, is_in_isr);
            }
            None => self.resign(turn, id, ErrorCode::NotLeaderOrFollower),
        }
    }

    /// Notes whether a partition lacks a working leader. An unclean election then needs this replica's log end.
    pub(super) fn set_leaderless(&mut self, turn: &mut Turn<'_>, id: LogId, is_leaderless: bool) {
        if !is_leaderless {
            self.leaderless.remove(&id);
        } else if self.leaderless.insert(id) && !turn.is_stopping() {
            turn.arm(TimerId::Heartbeat, core::time::Duration::ZERO);
        }
    }

    /// Makes sure that this broker's replica of a partition is open or opening.
    fn host(&mut self, turn: &mut Turn<'_>, name: &Str, topic_id: Uuid, number: i32) -> LogId {
        if let Some(&id) = self.logs.get(&topic_id).and_then(|logs| logs.get(&number)) {
            return id;
        }
        let id = self.next_log();
        let settings = Settings::of(&turn.image.topics[name], turn.image, turn.config);
        if !self.logs.contains_key(&topic_id) {
            demand(turn, topic_id, name, None, Some(&settings));
        }
        let partition = Partition::opening(id, topic_id, name.clone(), number, settings);
        let folder = partition.folder();
        turn.push(Output::Segment(
            id,
            open_operation(turn, folder, topic_id, number),
        ));
        if self.is_starting_lazily() {
            // The request that created it waits, and must not wait for all older logs.
            turn.push(Output::Segment(id, SegmentOp::Hurry));
        }
        self.partitions[id.index()] = Some(Box::new(partition));
        self.logs.entry(topic_id).or_default().insert(number, id);
        self.await_creation(turn, id);
        id
    }

    /// Configs have changed: of these topics, or of the broker, and then of all.
    pub(crate) fn on_configs(&mut self, turn: &mut Turn<'_>, topics: Option<&BTreeSet<Uuid>>) {
        let image = turn.image;
        if topics.is_none() {
            self.fetchers.reset_throttle();
            self.leader_throttle = Default::default();
        }
        let ids = self.logs.iter();
        let ids = ids.filter(|(topic, _)| topics.is_none_or(|topics| topics.contains(*topic)));
        let changed: Vec<(Uuid, Vec<LogId>)> = ids
            .map(|(&topic, logs)| (topic, logs.values().copied().collect()))
            .collect();
        for (topic_id, logs) in changed {
            let Some((name, topic)) = image.topic_by_id(topic_id) else {
                continue;
            };
            let settings = Settings::of(topic, image, turn.config);
            if let Some(&log) = logs.first() {
                let before = Some(&self.partition(log).settings);
                demand(turn, topic_id, name, before, Some(&settings));
            }
            for log in logs {
                let partition = self.partition_mut(log);
                let min_insync_replicas =
                    min_insync_replicas(topic, partition.number, image, turn.config);
                partition.settings = Settings {
                    min_insync_replicas,
                    ..settings
                };
                self.fetchers.release(turn, log);
                // With another `min.insync.replicas` more may be committed.
                if !mutant::is(Mutant::SettingsMoveNothing) {
                    self.advance(turn, log);
                }
            }
        }
    }

    /// The name of a log that this run has not had yet.
    pub(super) fn next_log(&mut self) -> LogId {
        let id = u32::try_from(self.partitions.len()).expect("fewer than 2^32 logs in a run");
        self.partitions.push(None);
        LogId(id)
    }

    /// A topic is gone, and its replicas here go with it. Before this run is registered that is history: an earlier run
    /// hosted them, and may not have come to removing them.
    pub(crate) fn remove_topic(&mut self, turn: &mut Turn<'_>, name: &Str, topic: &Topic) {
        let mut logs = self.logs.remove(&topic.id).unwrap_or_default();
        if let Some(&log) = logs.values().next() {
            let before = Some(&self.partition(log).settings);
            demand(turn, topic.id, name, before, None);
        }
        let me = turn.me();
        for (number, partition) in (0..).zip(&topic.partitions) {
            if !partition.replicas.contains(&me) {
                continue;
            }
            let id = logs.remove(&number).unwrap_or_else(|| self.next_log());
            self.close(turn, id, ErrorCode::UnknownTopicOrPartition);
            let (folder, topic_id) = (folder(name, number), topic.id);
            turn.push(Output::Segment(id, SegmentOp::Remove { folder, topic_id }));
        }
        self.maybe_go_on(turn);
        turn.note_news(Note::TopicRemoved { name: name.clone() });
    }

    /// Drops a replica from memory, and fails the requests that wait for it with `code`.
    pub(super) fn close(&mut self, turn: &mut Turn<'_>, id: LogId, code: ErrorCode) {
        if self.get(id).is_none() {
            return;
        }
        self.resign(turn, id, code);
        self.partitions[id.index()] = None;
        self.offline.remove(&id);
        self.anew.remove(&id);
        self.leaderless.remove(&id);
        turn.timers.disarm(&TimerId::Flush(id));
        // It may have been about to open.
        turn.tell(id, Change::Settled);
    }

    /// This broker leads `id`, or goes on leading it with another in-sync set.
    fn lead(&mut self, turn: &mut Turn<'_>, id: LogId, image: &PartitionImage) {
        let doubting = self.doubting;
        let partition = self.partition_mut(id);
        let place = (partition.topic_id, partition.number);
        let low = partition.low_watermark(turn.me());
        if let Some((leader, _)) = partition.leading()
            && leader.in_sync.members != image.isr
        {
            turn.note(Note::IsrChanged {
                folder: partition.folder(),
                from: leader.in_sync.members.clone(),
                to: image.isr.clone(),
            });
        }
        let begins = partition.lead(image, doubting);
        let moved = partition.low_watermark(turn.me()) > low;
        if moved && !mutant::is(Mutant::TrimUntold) {
            // Whoever had not deleted yet what is to go is not waited for any more.
            turn.tell(id, Change::Trimmed);
        }
        let Some((leader, log)) = partition.leading() else {
            return;
        };
        let insists = leader.in_sync.wish != Wish::None;
        if begins {
            turn.note(Note::LeaderStarted {
                topic_id: partition.topic_id,
                folder: partition.folder(),
                epoch: leader.epoch,
                end: log.end(),
            });
            self.fetchers.remove(turn, id);
        }
        if begins && insists {
            self.isr_changes.submit(turn, id);
        }
        // Who is not in sync any more may be again once it speaks.
        self.asks.unsettle(place, None);
        self.watch_followers(turn, id);
        if begins || !mutant::is(Mutant::I09ShrinkCommitsNothing) {
            self.advance(turn, id);
        }
        if begins {
            turn.tell(id, Change::Leads);
        }
    }

    /// This broker follows, or goes on following.
    fn follow(&mut self, turn: &mut Turn<'_>, id: LogId, follower: Follower, is_in_isr: bool) {
        if self.partition_mut(id).follow(follower) {
            self.partition_mut(id).epoch_check.restart(!is_in_isr);
            if mutant::is(Mutant::TruncateToHighWatermark) {
                self.cut_to(turn, id, self.partition(id).hw());
            }
            turn.tell(id, Change::Left(ErrorCode::NotLeaderOrFollower));
            self.fetchers.add(turn, id, follower.leader);
        }
    }

    /// This broker neither leads nor follows.
    pub(super) fn resign(&mut self, turn: &mut Turn<'_>, id: LogId, code: ErrorCode) {
        self.partition_mut(id).resign();
        // It may be gone by the time that others are told.
        self.on_news(id);
        self.fetchers.remove(turn, id);
        turn.tell(id, Change::Left(code));
    }
}

/// Says what a topic demands of the records in a batch, if that is news.
pub(super) fn demand(
    turn: &mut Turn<'_>,
    topic_id: Uuid,
    topic: &Str,
    before: Option<&Settings>,
    now: Option<&Settings>,
) {
    let validates = turn.config.validates_compressed_batches();
    let demands = |settings: &Settings| {
        let of_any_topic = Demands {
            compression: None,
            keys: false,
            max_bytes: settings.max_message_bytes,
        };
        settings
            .demands()
            .or_else(|| validates.then_some(of_any_topic))
    };
    let policy = |settings: &Settings| {
        let limit = settings.max_decompressed_bytes;
        Some((demands(settings)?, settings.compression_level, limit))
    };
    if now.and_then(policy) != before.and_then(policy) {
        turn.push(Output::Demand {
            topic_id,
            topic: topic.clone(),
            demands: now.and_then(demands),
        });
    }
}
