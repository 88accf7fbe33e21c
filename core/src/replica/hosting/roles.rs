//! Creates replicas, and makes them lead or follow, as the metadata says.

use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::Replicas;
use super::directory::check_directory;
use crate::effect::{Cut, Effect, SegmentOp};
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset};
use crate::image::PartitionImage;
use crate::log::Log;
use crate::mutant;
use crate::records::demands::Demands;
use crate::replica::following::{Follower, truncate_to};
use crate::replica::history::{Provenance, Removal, Succession, open_replica};
use crate::replica::leading::advance_high_watermark;
use crate::replica::partition::Partition;
use crate::replica::settings::{Settings, min_insync_replicas};
use crate::time::TimerId;
use crate::turn::{Change, Turn};
use crate::wire::{Str, Uuid};

impl Replicas {
    /// Applies the metadata of every partition.
    pub(crate) fn on_all_partitions(&mut self, turn: &mut Turn<'_>) {
        let image = turn.image;
        for topic in image.topics.values() {
            for number in 0..topic.partitions.len() {
                self.on_partition(turn, topic.id, number as i32);
            }
        }
    }

    /// Applies the metadata of a partition that was created or changed, or whose log has opened.
    pub(crate) fn on_partition(&mut self, turn: &mut Turn<'_>, topic: Uuid, number: i32) {
        let (me, image) = (turn.me(), turn.image);
        let placed = image.partition(topic, number);
        if let Some(placed) = placed {
            let is_adding = image.is_adding(topic, number, me);
            (self.continuity).observe((me, image.term), (topic, number), placed, is_adding);
        }
        // Until its registration, the broker replays old metadata. A deleted topic there may have the directory of a present one.
        let is_replaying = !turn.is_registered();
        mutant!(HostHistory => is_replaying = false);
        if is_replaying {
            return;
        }
        let Some((name, topic_image)) = image.topic_by_id(topic) else {
            return;
        };
        let Some(placed) = placed.filter(|placed| placed.replicas.contains(&me)) else {
            return self.remove_moved(turn, topic, number, Removal::Recorded);
        };
        let id = self.host(turn, name, topic, number);
        // The ISR decides which replica serves a consumer's rack.
        turn.notify_consumers(id);
        self.tiering.load(turn, &mut self.table, id);
        self.set_leaderless(turn, id, placed.leader.is_none());
        let partition = self.table.partition_mut(id);
        self.peer_ends.on_partition(turn, partition, placed);
        // A reassignment can change the replication factor, which limits `min.insync.replicas`.
        partition.settings.min_insync_replicas =
            min_insync_replicas(topic_image, number, image, turn.config);
        partition.report_if_lost(turn, placed);
        partition.on_isr_membership(placed.isr.contains(&me));
        self.following.on_changed(turn, partition);
        if !placed.isr.contains(&me) {
            // It can rejoin the ISR only with every committed record.
            partition.mark_verified();
        }
        if self.disk_health.is_offline(id) {
            // Heartbeats leave out an offline replica that does not matter to its partition, and it may matter now.
            self.disk_health.report_offline(turn, id);
        }
        self.take_role(turn, id, placed);
    }

    /// Makes a replica lead or follow, if its log allows that.
    fn take_role(&mut self, turn: &mut Turn<'_>, id: LogId, placed: &PartitionImage) {
        let (me, partition) = (turn.me(), self.table.partition(id));
        if partition.is_opening() || !turn.is_registered() {
            return self.resign(turn, id, ErrorCode::NotLeaderOrFollower);
        }
        let key = (partition.topic_id, partition.number);
        if let Some(fault) = partition.beyond(turn.image.max_log_epoch(key, placed)) {
            return self.fail(turn, id, fault);
        }
        // Without a leader too, so that an election can compare its log.
        let may_agree = partition.may_agree_again(placed.leader_epoch);
        mutant!(DivergedForGood => may_agree = false);
        if may_agree {
            // This only reopens the log.
            self.disk_health.on_reopening(id);
            return self.table.files(id).truncate(turn, Cut::To(Offset::MAX));
        }
        if self.continue_step_down(turn, id, placed) {
            return;
        }
        if self.comparisons.awaits(turn, &self.table, id, placed) {
            return self.resign(turn, id, ErrorCode::NotLeaderOrFollower);
        }
        let partition = self.table.partition_mut(id);
        partition.report_if_behind_election(turn, placed);
        if placed.leader == Some(me) && partition.check_deleted_range(turn, placed) {
            return self.resign(turn, id, ErrorCode::NotLeaderOrFollower);
        }
        match placed.leader {
            _ if partition.log().is_none() => self.disk_health.maybe_quarantine(turn, partition),
            None => self.resign(turn, id, ErrorCode::NotLeaderOrFollower),
            Some(leader) if leader != me => {
                let follower = Follower {
                    leader,
                    epoch: placed.leader_epoch,
                };
                self.follow(turn, id, follower, placed);
            }
            Some(_) if partition.lacks_remote_records(turn.image, placed) => {
                self.resign(turn, id, ErrorCode::NotLeaderOrFollower);
                self.tiering.restart_as_leader(turn, &mut self.table, id);
            }
            Some(_) => {
                if self.leading.lead(turn, partition, placed) {
                    partition.report_if_marker_is_lost(turn, placed);
                    if partition
                        .log()
                        .and_then(Log::last_epoch)
                        .is_some_and(|epoch| epoch < placed.unclean_epoch)
                    {
                        turn.evidence.last_unclean_election = Some(turn.now.wall);
                    }
                    self.following.remove(turn, id);
                }
                self.tiering.advance(turn, &mut self.table, id);
            }
        }
    }

    /// Lets an elected leader of a tiered partition that waits for its restart try again. A follower tries with its next Fetch.
    pub(super) fn retry_election(&mut self, turn: &mut Turn<'_>, id: LogId) {
        let partition = self.table.partition(id);
        if partition.log().is_some() && partition.role().epoch().is_none() {
            self.on_partition(turn, partition.topic_id, partition.number);
        }
    }

    fn follow(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        follower: Follower,
        placed: &PartitionImage,
    ) {
        let partition = self.table.partition_mut(id);
        if partition.follow(follower) {
            (partition.epoch_check).restart(!placed.isr.contains(&turn.me()));
            let (continuity, key) = (&self.continuity, (partition.topic_id, partition.number));
            let succession = Succession {
                is_interrupted: continuity.is_interrupted(key),
                was_in_isr_since_unclean_election: continuity
                    .was_in_isr_since(key, placed.unclean_epoch),
            };
            partition.on_new_leader(turn, placed, succession);
            // What followers did before KIP-101, which loses committed records.
            mutant!(TruncateToHighWatermark => if let Err(fault) = truncate_to(turn, partition, partition.hw()) {
                self.fail(turn, id, fault)
            });
            turn.tell(id, Change::Left(ErrorCode::NotLeaderOrFollower));
            (self.following).add(turn, self.table.partition(id), follower.leader);
        }
    }

    /// Stops leading or following, and fails the requests that wait for the replica with `code`.
    pub(super) fn resign(&mut self, turn: &mut Turn<'_>, id: LogId, code: ErrorCode) {
        self.table.partition_mut(id).resign();
        // The replica may be gone when the change is passed on.
        self.notify_followers(id);
        self.following.remove(turn, id);
        turn.tell(id, Change::Left(code));
    }

    /// Records whether a partition lacks a working leader. An unclean election then needs this replica's log end.
    pub(super) fn set_leaderless(&mut self, turn: &mut Turn<'_>, id: LogId, is_leaderless: bool) {
        if !is_leaderless {
            self.leaderless.remove(&id);
        } else if self.leaderless.insert(id) && !turn.is_stopping() {
            turn.arm(TimerId::Heartbeat, Duration::ZERO);
        }
    }

    /// Returns the log of this broker's replica of a partition, and starts to open it if it is new.
    fn host(&mut self, turn: &mut Turn<'_>, name: &Str, topic_id: Uuid, number: i32) -> LogId {
        if let Some(id) = self.table.find(topic_id, number) {
            return id;
        }
        let id = self.table.next_log();
        let settings = Settings::of(&turn.image.topics[name], turn.image, turn.config);
        if self.table.topic_settings(topic_id).is_none() {
            report_demands(turn, topic_id, name, None, Some(&settings));
        }
        let partition = Partition::opening(id, topic_id, name.clone(), number, settings);
        let is_interrupted = self.continuity.is_interrupted((topic_id, number));
        open_replica(turn, &partition, is_interrupted);
        if self.table.is_starting_lazily() {
            // The request that created it waits, and must not wait for all older logs.
            turn.push(Effect::Segment(id, SegmentOp::Hurry));
        }
        self.table.insert(partition);
        self.disk_health.await_creation(turn, &mut self.table, id);
        id
    }

    /// Handles this process's registration, and opens the logs. After a crash, a replica that shares the ISR with another is unverified.
    /// `bookmarks` are what earlier processes have left in the data directory. It `was_put_back` if the broker has run on another since.
    pub(crate) fn on_registered(
        &mut self,
        turn: &mut Turn<'_>,
        bookmarks: &[String],
        was_put_back: bool,
    ) {
        check_directory(turn, bookmarks, &self.peer_ends);
        // If a restore was undone, the logs have records that no leader has seen.
        if was_put_back {
            self.continuity.on_directory_replaced();
        }
        self.on_all_partitions(turn);
        self.table.begin_startup(turn);
        self.remove_past_replicas(turn);
        let provenance = Provenance::at_start(bookmarks, was_put_back);
        for partition in self.table.iter_mut() {
            partition.provenance = provenance;
        }
        let (me, image) = (turn.me(), turn.image);
        if turn.boot.stopped_epoch.is_some() && image.has_started_cleanly(me) {
            for (topic, number) in image.eligible_for(me) {
                if let Some(id) = self.table.find(topic, number) {
                    self.table.partition_mut(id).on_eligible_at_clean_start();
                }
            }
            return;
        }
        mutant!(ShorterLogLeads | RestartedLeadsOn => return);
        for partition in self.table.iter_mut() {
            let placed = image.partition(partition.topic_id, partition.number);
            let shares_isr =
                placed.is_some_and(|placed| placed.isr.len() > 1 && placed.isr.contains(&me));
            partition.on_unclean_restart(shares_isr);
        }
    }

    /// Applies the broker's dynamic configs.
    pub(crate) fn on_broker_configs(&mut self, turn: &mut Turn<'_>) {
        self.following.reset_throttles(turn);
        self.leading.reset_throttle();
        for topic_id in Vec::from_iter(self.table.topics()) {
            self.on_topic_configs(turn, topic_id);
        }
        self.tiering.on_store_id(turn, &mut self.table);
        self.maintenance.on_broker_configs(turn);
    }

    /// Applies a topic's configs to its replicas.
    pub(crate) fn on_topic_configs(&mut self, turn: &mut Turn<'_>, topic_id: Uuid) {
        let image = turn.image;
        let Some(((name, topic), before)) =
            (image.topic_by_id(topic_id)).zip(self.table.topic_settings(topic_id))
        else {
            return;
        };
        let settings = Settings::of(topic, image, turn.config);
        report_demands(turn, topic_id, name, Some(before), Some(&settings));
        for id in Vec::from_iter(self.table.logs_of(topic_id)) {
            self.table.appender(id).end_orphaned_transactions(turn);
            let partition = self.table.partition_mut(id);
            partition.settings = Settings {
                min_insync_replicas: min_insync_replicas(
                    topic,
                    partition.number,
                    image,
                    turn.config,
                ),
                ..settings
            };
            self.following.on_changed(turn, partition);
            mutant!(SettingsMoveNothing => continue);
            // A lower `min.insync.replicas` may commit more.
            advance_high_watermark(turn, partition);
        }
    }
}

/// Tells the driver how to validate and recompress a topic's batches, if that has changed.
pub(super) fn report_demands(
    turn: &mut Turn<'_>,
    topic_id: Uuid,
    topic: &Str,
    before: Option<&Settings>,
    now: Option<&Settings>,
) {
    let validates = turn.config.validates_compressed_batches;
    let demands = |settings: &Settings| {
        let of_any_topic = Demands {
            compression: None,
            keys: false,
            max_bytes: settings.max_message_bytes,
        };
        (settings.demands()).or_else(|| validates.then_some(of_any_topic))
    };
    let policy = |settings: &Settings| {
        let limit = settings.max_decompressed_bytes;
        Some((demands(settings)?, settings.compression_level, limit))
    };
    if now.and_then(policy) != before.and_then(policy) {
        turn.push(Effect::Demand {
            topic_id,
            topic: topic.clone(),
            demands: now.and_then(demands),
        });
    }
}
