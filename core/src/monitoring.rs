//! What a node shows to those who run it: how its partitions are, and how far groups are. Looking changes nothing, and is done
//! piece by piece: with thousands of partitions, clients would wait for the whole.

use alloc::vec::Vec;
use core::ops::Bound;

use crate::config::Config;
use crate::coordinator::Coordinators;
use crate::ids::{BrokerId, LogId, Offset};
use crate::image::Image;
use crate::mirror::NOTES_GROUP;
use crate::protocol::{Body, Request};
use crate::read_plan::ReadPlan;
use crate::replica::{Partition, ReplicaTable, Role, State};
use crate::time::Wall;
use crate::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use crate::wire::generated::{FetchRequest, ShareProgress};
use crate::wire::{Str, Uuid};

pub use crate::replica::TieredSizes;

/// This broker's place in the cluster.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Status {
    /// This broker believes that it is the active controller.
    pub is_controller: bool,
    /// The metadata says that this broker is fenced, or not registered.
    pub is_fenced: bool,
    /// The controller has not confirmed this broker's session in time, so other brokers may lead its partitions.
    pub is_session_expired: bool,
    /// Partitions whose leader is this broker according to the metadata, but whose log here has failed.
    pub failed_leaders: usize,
    /// Internal topics that have fewer replicas than are configured, although the cluster has more brokers.
    pub short_internal_topics: usize,
    /// Replicas that are the only ones of their partitions, and have lost their logs with a data directory.
    pub lost_replicas: usize,
    /// Tiered replicas that have found an object missing or corrupt.
    pub lost_objects: usize,
    /// Tiered partitions with a failed read of an object that has not succeeded since.
    pub unreadable_objects: usize,
    /// The object store is unreachable or full, or rejects this broker.
    pub is_store_failing: bool,
    /// This broker's object store is not the cluster's.
    pub has_wrong_store: bool,
    /// Markers that stop the deletion of objects, because another history or cluster may need them.
    pub other_histories: usize,
}

/// The whole cluster, as this broker's metadata shows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClusterSeen {
    /// Registered brokers that are not fenced.
    pub active_brokers: usize,
    /// Registered brokers that are fenced.
    pub fenced_brokers: usize,
    /// Partitions without a leader that is alive.
    pub offline_partitions: usize,
}

/// Counts brokers and offline partitions.
pub fn cluster(image: &Image) -> ClusterSeen {
    let active_brokers = image.alive().count();
    let partitions = image.topics.values().flat_map(|topic| &topic.partitions);
    let offline =
        partitions.filter(|partition| !partition.leader.is_some_and(|id| image.is_alive(id)));
    ClusterSeen {
        active_brokers,
        fenced_brokers: image.brokers.len() - active_brokers,
        offline_partitions: offline.count(),
    }
}

/// How a partition is on this broker.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Condition {
    /// This broker leads it.
    Leads,
    /// This broker follows another.
    Follows,
    /// It does neither: the partition has no leader, or this broker cannot confirm that it still leads.
    Waits,
    /// Its files are being opened and recovered.
    Opening,
    /// It takes in nothing for now, for want of room, of descriptors or of a sync that ends.
    Suspended,
    /// Its log cannot be used any more.
    Failed,
}

/// A partition on this broker.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct PartitionSeen {
    /// Its log: the next look begins after it.
    pub log: LogId,
    /// Its topic.
    pub topic: Str,
    /// Its number.
    pub number: i32,
    /// How it is here.
    pub condition: Condition,
    /// Its log, if this broker leads it.
    pub led: Option<LogSeen>,
    /// Some of its replicas are not in sync.
    pub is_lacking: bool,
    /// This broker leads it, and its ISR is smaller than `min.insync.replicas`.
    pub is_under_min_isr: bool,
    /// Nobody leads it.
    pub is_leaderless: bool,
    /// Its log is in use, though damage was met in it.
    pub is_rotten: bool,
    /// Set if its topic is tiered.
    pub tiered: Option<TieredSizes>,
}

impl Default for PartitionSeen {
    /// Returns a base for struct literals: a partition that is still opening, with no flag set.
    fn default() -> Self {
        Self {
            log: LogId(0),
            topic: Str::default(),
            number: 0,
            condition: Condition::Opening,
            led: None,
            is_lacking: false,
            is_under_min_isr: false,
            is_leaderless: false,
            is_rotten: false,
            tiered: None,
        }
    }
}

/// The log of a partition that this broker leads.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LogSeen {
    /// First offset that can be read.
    pub start: Offset,
    /// Offset that the next record gets.
    pub end: Offset,
    /// Everything below is committed, and is what consumers can read.
    pub hw: Offset,
    /// Everything below is part of no open transaction (KIP-98).
    pub stable: Offset,
    /// Bytes of its segments.
    pub bytes: u64,
}

/// Where a group is in a partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct OffsetSeen {
    /// The log of the coordinator that knows.
    pub coordinator: LogId,
    /// The group.
    pub group: Str,
    /// The topic.
    pub topic: Str,
    /// The partition's number.
    pub number: i32,
    /// The next record that the group has not processed.
    pub committed: Offset,
    /// The replica that this broker has of the partition, and where it is committed up to. Of what another broker leads, that is known
    /// as soon as it was told, which may be a moment later. `None` if there is no replica here, or if it cannot tell yet.
    pub replica: Option<(LogId, Offset)>,
    /// Where that replica's log starts.
    pub log_start: Option<Offset>,
    /// The broker that leads the partition and can be asked, and the topic's id, if there is no replica here.
    pub elsewhere: Option<(BrokerId, Uuid)>,
}

/// The partitions here from `from` on, at most `most`.
pub(crate) fn partitions(
    image: &Image,
    replicas: &ReplicaTable,
    from: LogId,
    most: usize,
) -> Vec<PartitionSeen> {
    let some = replicas.iter_from(from).take(most);
    some.map(|partition| seen(image, partition)).collect()
}

fn seen(image: &Image, partition: &Partition) -> PartitionSeen {
    let placed = image.partition(partition.topic_id, partition.number);
    let led = partition.leading().map(|(_, log)| LogSeen {
        start: partition.start(),
        end: log.end(),
        hw: partition.hw(),
        stable: partition.stable(),
        bytes: log.segments.size(),
    });
    PartitionSeen {
        log: partition.id,
        topic: partition.topic.clone(),
        number: partition.number,
        condition: condition(partition),
        led,
        is_lacking: placed
            .zip(image.topic_by_id(partition.topic_id))
            .is_some_and(|(placed, (_, topic))| {
                placed.isr.len() < image.replication_factor(topic, partition.number)
            }),
        is_under_min_isr: partition.is_under_min_isr(),
        is_leaderless: placed.is_some_and(|placed| placed.leader.is_none()),
        is_rotten: partition.is_corrupt(),
        tiered: partition.tiered_sizes(),
    }
}

fn condition(partition: &Partition) -> Condition {
    match (partition.state(), partition.role()) {
        (State::Failed(_), _) => Condition::Failed,
        _ if partition.is_suspended() => Condition::Suspended,
        (State::Opening, _) => Condition::Opening,
        (State::Open(_), Role::Leader(_)) if partition.serving().is_none() => Condition::Waits,
        (State::Open(_), Role::Leader(_)) => Condition::Leads,
        (State::Open(_), Role::Follower(_)) => Condition::Follows,
        (State::Open(_), Role::None) => Condition::Waits,
    }
}

/// Where the groups are that this broker coordinates, at most `most` partitions of them, after the one that `after` tells of.
/// It leaves out unused offsets, so that an abandoned group raises no alert.
pub(crate) fn offsets(
    (image, config, now): (&Image, &Config, Wall),
    replicas: &ReplicaTable,
    coordinators: &Coordinators,
    after: Option<&OffsetSeen>,
    most: usize,
) -> Vec<OffsetSeen> {
    let mut all = Vec::new();
    let first = after.map_or(LogId(0), |after| after.coordinator);
    for coordinator in coordinators.ready().filter(|one| one.log >= first) {
        let after = after.filter(|after| after.coordinator == coordinator.log);
        let group = after.map_or(Bound::Unbounded, |after| Bound::Included(&after.group));
        let groups = &coordinator.state.offsets;
        let groups = groups.range::<Str, _>((group, Bound::Unbounded));
        for (group, offsets) in groups.filter(|(group, _)| !group.starts_with(NOTES_GROUP)) {
            let after = after.filter(|after| after.group == *group);
            let after = after.map(|after| (after.topic.clone(), after.number));
            let after = after.map_or(Bound::Unbounded, Bound::Excluded);
            let offsets = offsets.range((after, Bound::Unbounded));
            let is_unused = coordinator.state.unused_by(group, config, now);
            let shown =
                offsets.filter(|((topic, _), it)| it.is_position(image) && !is_unused(topic, it));
            for ((topic, number), committed) in shown {
                if all.len() == most {
                    return all;
                }
                let partition = (topic, committed.topic_id, *number);
                all.push(offset_seen(
                    image,
                    replicas,
                    (coordinator.log, group),
                    partition,
                    committed.offset,
                ));
            }
        }
    }
    all
}

/// Where a share group is in a partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareSeen {
    /// Its `committed` is the oldest unfinished record.
    pub at: OffsetSeen,
    /// The counters of the partition leader's last write.
    pub progress: ShareProgress,
    /// Whether the group has lately become empty, in a topic with a retention.
    pub is_paused: bool,
    pub(crate) topic_id: Uuid,
}

pub(crate) fn offset_seen(
    image: &Image,
    replicas: &ReplicaTable,
    (coordinator, group): (LogId, &Str),
    (topic, topic_id, number): (&Str, Uuid, i32),
    committed: Offset,
) -> OffsetSeen {
    let log = replicas.local(image, topic_id, number).ok();
    let placed = image.partition(topic_id, number).filter(|_| log.is_none());
    OffsetSeen {
        coordinator,
        group: group.clone(),
        topic: topic.clone(),
        number,
        committed,
        replica: log.and_then(|log| readable(replicas.get(log)?)),
        log_start: log
            .and_then(|log| replicas.get(log))
            .filter(|it| it.log().is_some())
            .map(Partition::start),
        elsewhere: placed.and_then(|placed| Some((placed.leader?, topic_id))),
    }
}

/// The log of a partition, and where consumers can read it up to.
fn readable(partition: &Partition) -> Option<(LogId, Offset)> {
    partition.log()?;
    // A new leader may know less than its consumers were told by the one before it (KIP-207).
    let is_behind = |(leader, _): (&crate::replica::Leader, _)| partition.hw() < leader.start;
    let knows = !partition.leading().is_some_and(is_behind);
    knows.then_some((partition.id, partition.hw()))
}

/// The first batch from `from` on that consumers can read and that is not deleted, and its partition; `None` if there is none.
pub(crate) fn unread(
    replicas: &ReplicaTable,
    log: LogId,
    from: Offset,
) -> Option<(&Partition, ReadPlan)> {
    let partition = replicas.get(log)?;
    let state = partition.log()?;
    let from = from.max(state.start()).max(partition.start());
    Some((partition, state.plan(log, from, partition.hw(), 1)?))
}

/// Version of what brokers ask each other here: topics by id.
const FETCH: i16 = 17;

/// What to ask the leader of some partitions to learn how far they are committed, and what lies at an offset of each: its answer has
/// a row for each, in their order, and one batch at most, of the first that has any.
pub fn ask_leader(partitions: impl Iterator<Item = (Uuid, i32, Offset)>) -> Request {
    let topics = partitions.map(|(topic_id, partition, fetch_offset)| {
        let row = FetchPartition {
            partition,
            fetch_offset,
            partition_max_bytes: 1,
            ..FetchPartition::default()
        };
        FetchTopic {
            topic_id,
            partitions: Vec::from([row]),
            ..FetchTopic::default()
        }
    });
    let request = FetchRequest {
        max_wait_ms: 0,
        max_bytes: 1,
        topics: topics.collect(),
        ..FetchRequest::default()
    };
    Request::own(FETCH, Body::Fetch(request))
}
