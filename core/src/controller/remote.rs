//! The controller's part of tiered storage: it enables and restores topics, and commits what leaders upload and delete.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::{Controller, Ruling};
use crate::command::Record;
use crate::config::Config;
use crate::error::{ErrorCode, Reject};
use crate::ids::BrokerId;
use crate::image::{Image, MAX_REMOTE_SEGMENTS};
use crate::mutant;
use crate::names::is_internal;
use crate::remote::{RemoteSegment, TopicDirectory, UploadId};
use crate::replica::{TieringRules, is_compacted, is_set};
use crate::time::Wall;
use crate::turn::Turn;
use crate::wire::generated::alter_remote_logs_request::RemoteLogChange;
use crate::wire::generated::create_topics_request::RestoredLog;
use crate::wire::generated::remote_log_record::LateArrival;
use crate::wire::generated::{
    AlterRemoteLogsRequest, AlterRemoteLogsResponse, RemoteLogRecord, RemoteTopicRecord,
};
use crate::wire::{Str, Uuid};

const ENABLE: &str = "remote.storage.enable";

/// Offsets and epochs of restored segments are below these, so that the partition's own cannot overflow.
const MAX_RESTORED_OFFSET: i64 = 1 << 62;
const MAX_RESTORED_EPOCH: i32 = 1 << 30;

impl Controller {
    pub(crate) fn alter_remote_logs(
        &mut self,
        turn: &mut Turn<'_>,
        request: &AlterRemoteLogsRequest,
    ) -> Ruling<AlterRemoteLogsResponse> {
        let mut response = AlterRemoteLogsResponse::default();
        let leader = BrokerId(request.broker_id);
        if let Err(code) = self.check_broker(turn.image, leader, request.broker_epoch) {
            response.error_code = code.code();
            return (response, None);
        }
        if request.logs.is_empty() {
            // The broker has found another history in the store, and needs a position that only this one has.
            return (response, Some(self.propose(turn, Vec::new())));
        }
        let image = self.planned(turn.image);
        let is_full = image.remote_segment_count() >= MAX_REMOTE_SEGMENTS;
        if is_full && request.logs.iter().any(|change| !change.segment.is_empty()) {
            response.error_code = ErrorCode::PolicyViolation.code();
        }
        let mut seen = BTreeSet::new();
        let changes = request
            .logs
            .iter()
            .filter(|change| seen.insert((change.topic_id, change.partition)));
        let records = changes
            .filter_map(|change| plan_change(image, leader, change, is_full))
            .collect();
        (response, self.maybe_propose(turn, records))
    }

    /// Takes the store that a broker's heartbeat proposes. Returns the record that adopts it once most live brokers propose it.
    ///
    /// Another store replaces the adopted one only while that has no objects, and only if two brokers share it. One broker alone may
    /// have an unmounted volume.
    pub(super) fn adopt_store(
        &mut self,
        turn: &Turn<'_>,
        broker: BrokerId,
        id: Uuid,
    ) -> Option<Record> {
        if id == Uuid::ZERO {
            self.proposed_stores.remove(&broker);
            return None;
        }
        self.proposed_stores.insert(broker, id);
        let image = self.planned(turn.image);
        let agrees = |(other, _): &(BrokerId, _)| self.proposed_stores.get(other) == Some(&id);
        let count = image.alive().filter(agrees).count();
        let is_free = (image.store_id())
            .is_none_or(|adopted| adopted != id && count > 1 && !image.has_own_objects());
        (2 * count > image.alive().count() && is_free).then(|| Image::adopt_store(id))
    }
}

/// Returns the record for a leader's change, or `None` if the leader is fenced or nothing would change.
fn plan_change(
    image: &Image,
    leader: BrokerId,
    change: &RemoteLogChange,
    is_full: bool,
) -> Option<Record> {
    let (topic_id, number) = (change.topic_id, change.partition);
    let (partition, log) = (
        image.partition(topic_id, number)?,
        image.remote_log(topic_id, number)?,
    );
    let is_leader =
        partition.leader == Some(leader) && partition.leader_epoch == change.leader_epoch;
    mutant!(DeposedLeaderCommitsUpload => is_leader = true);
    if !is_leader || image.remote_generation(topic_id)?.0 != change.generation as u64 {
        return None;
    }
    let upload = UploadId {
        epoch: change.leader_epoch,
        attempt: change.attempt,
    };
    // At the limit an upload stays undecided, so that the leader does not repeat it.
    let decides =
        change.attempt > 0 && upload > log.decided() && (!is_full || change.segment.is_empty());
    let continues =
        change.base_offset == log.end() || log.segments().is_empty() && change.base_offset >= 0;
    let replaced = log.retained(log.find(change.base_offset));
    let segment = RemoteSegment::unpack(&change.segment)
        .next()
        .filter(|segment| {
            let repairs = replaced.is_some_and(|replaced| {
                replaced.start == change.base_offset && segment.end <= replaced.end
            });
            decides
                && (continues || repairs)
                && segment.upload == upload
                && segment.end > change.base_offset
        });
    let decided = if decides { upload } else { log.decided() };
    let record = RemoteLogRecord {
        topic_id,
        partition: number,
        start_offset: change.start_offset,
        decided_epoch: decided.epoch,
        decided_attempt: decided.attempt,
        base_offset: change.base_offset,
        segments: RemoteSegment::pack(segment.as_slice()),
        late_arrivals: (segment.filter(|_| continues)).map_or_else(Vec::new, |it| {
            late_arrivals(image, change.base_offset, it, change.arrival_ms)
        }),
        ..RemoteLogRecord::default()
    };
    (decides || change.start_offset > log.start()).then_some(Record::RemoteLog(record))
}

/// Returns the row for records up to the end of `last` that arrived at `time_ms`. It is omitted if their timestamps say the same, as they
/// usually do, so that ordinary objects take no more memory.
fn late_arrivals(
    image: &Image,
    base_offset: i64,
    last: RemoteSegment,
    time_ms: i64,
) -> Vec<LateArrival> {
    let is_late = time_ms > last.max_timestamp.saturating_add(1_000) && image.has_safe_defaults();
    Vec::from_iter(is_late.then_some(LateArrival {
        base_offset,
        end_offset: last.end,
        time_ms,
    }))
}

/// Checks the tiering configs that a topic is to have. Returns the record that enables or disables tiering, if they do either.
pub(super) fn plan_tiering(
    image: &Image,
    config: &Config,
    (name, topic_id): (&Str, Uuid),
    configs: &BTreeMap<Str, Str>,
) -> Result<Option<RemoteTopicRecord>, Reject> {
    let (was_enabled, enabled) = (
        image.remote_generation(topic_id).is_some(),
        is_set(configs, ENABLE),
    );
    let refusal = match (was_enabled, enabled) {
        (true, false) if !is_set(configs, "remote.log.delete.on.disable") => Some(format!(
            "{ENABLE}=false would delete the records that are only in the object store: set remote.log.delete.on.disable=true to allow that, or remote.log.copy.disable=true to only stop uploads"
        )),
        (_, false) => None,
        (true, true) => TieringRules::check(configs, image, config).err(),
        (false, true) => refuse_enabling(image, config, name, configs)
            .or_else(|| TieringRules::check(configs, image, config).err()),
    };
    if let Some(why) = refusal {
        return Err(Reject::new(ErrorCode::InvalidConfig, why));
    }
    // A command is applied only to the image that it was decided on.
    let generation = image.index.0 as i64 + 1;
    Ok((enabled != was_enabled).then(|| RemoteTopicRecord {
        topic_id,
        enabled,
        generation,
        ..RemoteTopicRecord::default()
    }))
}

fn refuse_enabling(
    image: &Image,
    config: &Config,
    name: &Str,
    configs: &BTreeMap<Str, Str>,
) -> Option<String> {
    let why = if !config.has_remote_storage {
        "the controller has no remote.log.storage.url: set it on every node"
    } else if is_internal(name) {
        "an internal topic cannot be tiered"
    } else if image.topics.get(name).is_some_and(|topic| {
        is_compacted(&topic.configs, image, config) || is_compacted(configs, image, config)
    }) {
        // One replica may have dropped a tombstone whose value another still has, and would upload.
        "a compacted topic can be tiered only from its creation on"
    } else {
        return None;
    };
    Some(format!("{ENABLE}=true: {why}"))
}

/// Returns the records that give a new tiered topic the objects of another cluster's topic.
pub(super) fn plan_restore(
    image: &Image,
    tiering: Option<RemoteTopicRecord>,
    (source, logs): (&Str, &[RestoredLog]),
    partitions: i32,
    now: Wall,
) -> Result<Vec<Record>, Reject> {
    let invalid = |why: &str| Reject::new(ErrorCode::InvalidRequest, why);
    let tiering =
        tiering.ok_or_else(|| invalid("a restored topic must have remote.storage.enable=true"))?;
    let directory = TopicDirectory::parse(source)
        .ok_or_else(|| invalid("the source is not a topic's directory"))?;
    if Some(directory.cluster_id) == image.cluster_id {
        return Err(invalid(
            "the objects belong to this cluster, and can only be restored into another one",
        ));
    }
    let topic_id = tiering.topic_id;
    let mut records = Vec::from([Record::RemoteTopic(RemoteTopicRecord {
        source: source.detach(),
        ..tiering
    })]);
    let (mut numbers, mut count) = (BTreeSet::new(), image.remote_segment_count());
    for log in logs {
        let segments = Vec::from_iter(RemoteSegment::unpack(&log.segments));
        let offsets = || {
            [log.base_offset]
                .into_iter()
                .chain(segments.iter().map(|segment| segment.end))
        };
        let last_epoch = segments
            .iter()
            .map(|segment| segment.last_epoch)
            .max()
            .unwrap_or(-1);
        let is_valid = (0..partitions).contains(&log.partition)
            && numbers.insert(log.partition)
            && (0..MAX_RESTORED_EPOCH).contains(&last_epoch)
            && offsets().is_sorted_by(|a, b| a < b)
            && offsets().all(|offset| (0..MAX_RESTORED_OFFSET).contains(&offset));
        count += segments.len();
        if !is_valid || count > MAX_REMOTE_SEGMENTS {
            return Err(invalid(if is_valid {
                "the cluster would have too many remote segments"
            } else {
                "a partition's list of segments is invalid"
            }));
        }
        records.push(Record::RemoteLog(RemoteLogRecord {
            topic_id,
            partition: log.partition,
            base_offset: log.base_offset,
            segments: RemoteSegment::pack(&segments),
            restored_end: offsets().last().unwrap_or(0),
            min_leader_epoch: last_epoch + 1,
            late_arrivals: segments.last().map_or_else(Vec::new, |last| {
                late_arrivals(
                    image,
                    log.base_offset,
                    RemoteSegment {
                        max_timestamp: 0,
                        ..*last
                    },
                    now.0,
                )
            }),
            ..RemoteLogRecord::default()
        }));
    }
    Ok(records)
}
