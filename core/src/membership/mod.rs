//! This broker as a member of the cluster (KIP-631): it registers, says that it is alive, knows when others may have given it
//! up, and leaves in an orderly way.

mod gone;
mod session;
mod stop;

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use crate::command::{FEATURES, LATEST_METADATA_VERSION};
use crate::effect::Effect;
use crate::image::{MAX_GROWING_PARTITIONS, UNSET_MIN_ISR};
use crate::mutant;
use crate::protocol::Control;
use crate::replica::{Partition, Replicas};
use crate::time::TimerId;
use crate::turn::{Call, Turn};
use crate::wire::generated::broker_heartbeat_request::{
    CorruptLog, ElectableLog, GrowingLog, LastCopy, LeaderlessLog, OfflineTopic,
};
use crate::wire::generated::broker_registration_request::{Feature, Listener};
use crate::wire::generated::{BrokerHeartbeatRequest, BrokerRegistrationRequest};
use crate::wire::{Str, Uuid};

pub(crate) use gone::Gone;
pub(crate) use session::{Session, on_over as on_session_over};
pub(crate) use stop::{hand_over, leave, maybe_handed_over};

/// How long a broker waits before it announces itself again: a controller that was elected just now may not be active
/// yet.
pub(crate) const REGISTER_AGAIN: Duration = Duration::from_millis(100);

/// How often a controller-only node reports its progress.
const REPORT_INTERVAL: Duration = Duration::from_millis(500);

impl Session {
    /// Announces this broker to the active controller, or tells it that this broker is alive, and does so again
    /// after a while. Whoever is the active controller needs no heartbeat: if it were dead, it would not be active. But it
    /// may have been fenced by the one before it: `works` says whether it is given work, for all that is decided.
    pub(crate) fn announce(&mut self, turn: &mut Turn<'_>, replicas: &Replicas, works: bool) {
        turn.timers.disarm(&TimerId::Heartbeat);
        if turn.has_handed_over() && replicas.table().all_flushed() {
            return;
        }
        // While it was cut off, it may have been unregistered.
        let is_known = turn.image.brokers.contains_key(&turn.me());
        mutant!(RegisteredForEver => is_known = true);
        let registered = turn.is_registered() && is_known;
        // What was begun anew may be let in at any moment, by who has not heard of that.
        let is_whole = replicas
            .disk_health()
            .rebuilding(replicas.table())
            .next()
            .is_none();
        let well = registered
            && works
            && is_whole
            && self.unrecorded_bookmark(turn).is_none()
            && turn.unrecorded_later_metadata().is_none()
            && replicas
                .disk_health()
                .corrupt(replicas.table())
                .next()
                .is_none()
            && offline_logs(turn, replicas).is_empty()
            && replicas.leaderless().next().is_none()
            && last_copies(turn, replicas).is_empty()
            && replicas.tiering().proposed_store(turn.image).is_none()
            && turn.image.growing_partitions().next().is_none()
            && turn.image.eligible_for(turn.me()).next().is_none();
        if turn.is_controller() && well && !turn.is_stopping() {
            self.disk_space = None;
            return;
        }
        if registered {
            let every = Duration::from_millis(turn.config.broker_heartbeat_interval_ms.into());
            turn.arm(TimerId::Heartbeat, every);
            self.send_heartbeat(turn, replicas);
        } else {
            turn.arm(TimerId::Heartbeat, REGISTER_AGAIN);
            let Some(incarnations) = self.listed_incarnations(turn) else {
                return;
            };
            let request = registration(turn, incarnations, &self.earlier_bookmarks);
            turn.ask_controller(Call::Register, 4, Control::BrokerRegistration(request));
        }
    }

    /// Tells the active controller that this broker is alive, and whether it wants to stop.
    fn send_heartbeat(&mut self, turn: &mut Turn<'_>, replicas: &Replicas) {
        if turn.image.growing_partitions().next().is_some() {
            turn.push(Effect::MeasureDisk);
        }
        // A measurement is reported once, so that the controller never plans with an old one.
        let disk = self.disk_space.take();
        let request = BrokerHeartbeatRequest {
            is_min_isr_unset: turn.config.is_min_isr_unset(),
            free_bytes: disk.map_or(-1, |it| it.free.cast_signed()),
            total_bytes: disk.map_or(-1, |it| it.total.cast_signed()),
            growing_logs: growing_logs(turn, replicas),
            want_shut_down: turn.is_stopping(),
            offline_logs: offline_logs(turn, replicas),
            electable_logs: electable_logs(turn, replicas),
            corrupt_logs: corrupt_logs(replicas),
            last_copies: last_copies(turn, replicas),
            bookmark: self
                .unrecorded_bookmark(turn)
                .map_or(0, |index| index.0 as i64),
            leaderless_logs: leaderless_logs(turn, replicas),
            proposed_store_id: replicas
                .tiering()
                .proposed_store(turn.image)
                .unwrap_or_default(),
            ..heartbeat(turn, turn.own_epoch())
        };
        if !turn.calls.any(|call| *call == Call::Heartbeat) {
            self.on_heartbeat_sent(turn);
        }
        turn.ask_controller(Call::Heartbeat, 2, Control::BrokerHeartbeat(request));
    }
}

/// Sends the heartbeat of a controller-only node, which has no session. It only tells the active controller how far this node is.
pub(crate) fn report_progress(turn: &mut Turn<'_>) {
    if turn.is_controller()
        && turn.image.cluster_id.is_some()
        && turn.unrecorded_later_metadata().is_none()
    {
        turn.timers.disarm(&TimerId::Heartbeat);
        return;
    }
    turn.arm(TimerId::Heartbeat, REPORT_INTERVAL);
    let request = heartbeat(turn, -1);
    turn.ask_controller(Call::Heartbeat, 2, Control::BrokerHeartbeat(request));
}

/// Returns the fields that brokers and controller-only nodes both send.
fn heartbeat(turn: &Turn<'_>, broker_epoch: i64) -> BrokerHeartbeatRequest {
    let later_metadata = turn.unrecorded_later_metadata();
    BrokerHeartbeatRequest {
        broker_id: turn.me().0,
        broker_epoch,
        has_later_metadata: later_metadata == Some(true),
        has_no_later_metadata: later_metadata == Some(false),
        current_metadata_offset: turn.image.index.0 as i64,
        max_metadata_version: LATEST_METADATA_VERSION,
        time_ms: turn.now.wall.0,
        ..BrokerHeartbeatRequest::default()
    }
}

/// Returns where the open logs of the partitions without a working leader end, for an election that compares them.
fn leaderless_logs(turn: &Turn<'_>, replicas: &Replicas) -> Vec<LeaderlessLog> {
    let describe = |partition: &Partition| {
        let (log, placed) = (
            partition.log()?,
            turn.image.partition(partition.topic_id, partition.number)?,
        );
        Some(LeaderlessLog {
            topic_id: partition.topic_id,
            partition: partition.number,
            leader_epoch: placed.leader_epoch,
            last_epoch: log.last_epoch().unwrap_or(-1),
            end_offset: log.end(),
            high_watermark: partition.hw().min(log.end()),
            start_offset: partition.stored_start(),
            was_compacted: partition.was_compacted(),
            is_stored: partition.stored() >= log.end(),
            ..LeaderlessLog::default()
        })
    };
    replicas.leaderless().filter_map(describe).collect()
}

fn registration(
    turn: &Turn<'_>,
    incarnations: &[Uuid],
    bookmarks: &[String],
) -> BrokerRegistrationRequest {
    let listeners = turn.config.advertised.iter().map(|at| Listener {
        name: Str::from(at.listener.as_str()),
        host: Str::from(at.host.as_str()),
        port: at.port,
        ..Listener::default()
    });
    let features = FEATURES.iter().map(|known| Feature {
        name: Str::from_static(known.name),
        min_supported_version: *known.levels.start(),
        max_supported_version: *known.levels.end(),
        ..Feature::default()
    });
    BrokerRegistrationRequest {
        features: features.collect(),
        broker_id: turn.me().0,
        cluster_id: turn.config.cluster_id.clone().unwrap_or_default(),
        incarnation_id: Uuid(turn.boot.incarnation),
        listeners: listeners.collect(),
        rack: turn.config.rack.as_deref().map(Str::from),
        log_dirs: Vec::from([Uuid(turn.boot.directory)]),
        previous_incarnations: incarnations.to_vec(),
        bookmarks: bookmarks.iter().map(|it| it.as_str().into()).collect(),
        min_insync_replicas: match turn.config.is_min_isr_unset() {
            true => UNSET_MIN_ISR,
            false => turn.config.min_insync_replicas,
        },
        previous_broker_epoch: turn.boot.stopped_epoch.unwrap_or(-1),
        ..BrokerRegistrationRequest::default()
    }
}

/// Returns the leaderless partitions for which this broker is an eligible leader replica, and still has its log.
fn electable_logs(turn: &Turn<'_>, replicas: &Replicas) -> Vec<ElectableLog> {
    let offer = |(topic_id, partition)| {
        let placed = turn
            .image
            .partition(topic_id, partition)
            .filter(|placed| placed.leader.is_none())?;
        let replica = replicas.table().partition(
            replicas
                .table()
                .local(turn.image, topic_id, partition)
                .ok()?,
        );
        replica.has_kept_its_log().then(|| ElectableLog {
            topic_id,
            partition,
            partition_epoch: placed.partition_epoch,
            ..ElectableLog::default()
        })
    };
    turn.image
        .eligible_for(turn.me())
        .filter_map(offer)
        .collect()
}

/// Returns the sizes of the smallest partitions that this broker leads, and that are to get more replicas.
fn growing_logs(turn: &Turn<'_>, replicas: &Replicas) -> Vec<GrowingLog> {
    let table = replicas.table();
    let describe = |((topic_id, partition), _)| {
        let (_, log) = table
            .partition(table.local(turn.image, topic_id, partition).ok()?)
            .leading()?;
        let bytes = log.segments.size().cast_signed();
        Some(GrowingLog {
            topic_id,
            partition,
            bytes,
        })
    };
    let mut logs = Vec::from_iter(turn.image.growing_partitions().filter_map(describe));
    logs.sort_by_key(|it| it.bytes);
    logs.truncate(MAX_GROWING_PARTITIONS);
    logs
}

fn corrupt_logs(replicas: &Replicas) -> Vec<CorruptLog> {
    let report = |partition: &Partition| CorruptLog {
        topic_id: partition.topic_id,
        partition: partition.number,
        ..CorruptLog::default()
    };
    replicas
        .disk_health()
        .corrupt(replicas.table())
        .map(report)
        .collect()
}

fn last_copies(turn: &Turn<'_>, replicas: &Replicas) -> Vec<LastCopy> {
    let report = |partition: &Partition| LastCopy {
        topic_id: partition.topic_id,
        partition: partition.number,
    };
    let copies = (replicas.tiering()).last_copies(replicas.table(), turn.image);
    copies.map(report).collect()
}

/// Partitions for which this broker is not to count as in sync, as long as it does, for their logs cannot be used here, or were begun anew. And
/// those that hang on one replica or none, unless they merely take in nothing for now: if any replica is to lead, others come before this one. They are told
/// with every heartbeat, so that nothing depends on one of them getting through.
fn offline_logs(turn: &Turn<'_>, replicas: &Replicas) -> Vec<OfflineTopic> {
    let me = turn.me();
    let matters = |partition: &&Partition| {
        let image = turn.image.partition(partition.topic_id, partition.number);
        image.is_some_and(|image| {
            let in_sync = image.isr.contains(&me) && image.isr.len() > 1;
            let is_frail = image.leader.is_none() || image.isr.len() <= 1;
            in_sync || is_frail && !partition.is_suspended()
        })
    };
    let mut topics: BTreeMap<Uuid, Vec<i32>> = BTreeMap::new();
    let told = replicas
        .offline()
        .chain(replicas.disk_health().rebuilding(replicas.table()));
    for partition in told.filter(matters) {
        let numbers = topics.entry(partition.topic_id).or_default();
        numbers.push(partition.number);
    }
    let topics = topics
        .into_iter()
        .map(|(topic_id, partitions)| OfflineTopic {
            topic_id,
            partitions,
            ..OfflineTopic::default()
        });
    topics.collect()
}
