//! The remote logs in the image: which objects count, and where each tiered partition starts.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use super::state::{Delta, Image, partition_mut};
use crate::command::Record;
use crate::ids::{Epoch, MetaIndex, Offset};
use crate::mutant;
use crate::remote::segment::{RemoteSegment, UploadId};
use crate::remote::{ObjectName, RemoteObject, TopicDirectory};
use crate::wire::generated::remote_log_record::LateArrival;
use crate::wire::generated::{RemoteLogRecord, RemoteTopicRecord};
use crate::wire::{Str, Uuid};

/// The remote segments of a cluster, at most. A metadata snapshot with all of them must fit into one message.
pub(crate) const MAX_REMOTE_SEGMENTS: usize = 2_000_000;

/// The part of a partition that is in the object store.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct RemoteLog {
    /// Records below are deleted, in both tiers. With segments, `base <= start < segments[0].end`.
    start: Offset,
    /// Where the first segment starts. 0 without one.
    base: Offset,
    segments: Vec<RemoteSegment>,
    /// The sum of their sizes.
    size: u64,
    /// No upload up to this one can be committed any more.
    decided: UploadId,
    /// The segments below this offset are in the topic's source directory.
    restored_end: Offset,
    /// The uploads before each leader epoch are in the directory of a cluster that this one was recovered from. Oldest first.
    inherited: Vec<(Epoch, Uuid)>,
    /// The ranges whose records arrived long after their timestamps, in order.
    late_arrivals: Vec<LateArrival>,
}

static EMPTY: RemoteLog = RemoteLog {
    start: 0,
    base: 0,
    segments: Vec::new(),
    size: 0,
    decided: UploadId {
        epoch: 0,
        attempt: 0,
    },
    restored_end: 0,
    inherited: Vec::new(),
    late_arrivals: Vec::new(),
};

impl RemoteLog {
    /// Returns the offset below which records are deleted.
    pub fn start(&self) -> Offset {
        self.start
    }

    /// Returns the offset after the last segment, or the start if there is none.
    pub fn end(&self) -> Offset {
        self.segments.last().map_or(self.start, |last| last.end)
    }

    /// Returns the segments, oldest first.
    pub fn segments(&self) -> &[RemoteSegment] {
        &self.segments
    }

    /// Returns the bytes of all segments.
    pub fn size(&self) -> u64 {
        self.size
    }

    /// Returns when a segment's records arrived, if that was after their timestamps.
    pub(crate) fn late_arrival(&self, segment: &RemoteSegment) -> Option<i64> {
        let at = (self.late_arrivals).partition_point(|it| it.end_offset < segment.end);
        let range = (self.late_arrivals.get(at)).filter(|it| it.base_offset < segment.end)?;
        (0..range.time_ms)
            .contains(&segment.max_timestamp)
            .then_some(range.time_ms)
    }

    pub(crate) fn decided(&self) -> UploadId {
        self.decided
    }

    /// Returns the index of the first segment that ends after `offset`.
    pub(crate) fn find(&self, offset: Offset) -> usize {
        self.segments
            .partition_point(|segment| segment.end <= offset)
    }

    /// Returns the offset below which no listed object starts.
    pub(crate) fn first_base(&self) -> Offset {
        self.name(0).map_or(self.start, |first| first.base)
    }

    /// Returns the offsets of the segment at this index that are not deleted.
    pub(crate) fn retained(&self, at: usize) -> Option<Range<Offset>> {
        Some(self.name(at)?.base.max(self.start)..self.segments[at].end)
    }

    /// Returns the cluster that wrote the segment at this index, if this cluster was recovered from it.
    pub(crate) fn inherited_from(&self, at: usize) -> Option<Uuid> {
        let epoch = self.segments[at].upload.epoch;
        let former = self.inherited.iter().find(|(before, _)| epoch < *before);
        former.map(|(_, cluster_id)| *cluster_id)
    }

    /// Returns the listed objects that are in this cluster's directory.
    pub(crate) fn own_objects(&self) -> impl DoubleEndedIterator<Item = ObjectName> + '_ {
        (0..self.segments.len())
            .filter(|at| self.is_own(*at))
            .filter_map(|at| self.name(at))
    }

    /// Returns true if the segment at this index is in this cluster's directory.
    pub(crate) fn is_own(&self, at: usize) -> bool {
        !self.is_restored(at) && self.inherited_from(at).is_none()
    }

    fn name(&self, at: usize) -> Option<ObjectName> {
        let upload = self.segments.get(at)?.upload;
        let base = at
            .checked_sub(1)
            .map_or(self.base, |before| self.segments[before].end);
        Some(ObjectName { base, upload })
    }

    /// Returns true if the segment at this index was written by the cluster that the topic was restored from.
    pub(crate) fn is_restored(&self, at: usize) -> bool {
        self.segments[at].end <= self.restored_end
    }

    /// Returns true if an object is not in the log and never will be. That remains true in all later metadata, so a stale node may decide it.
    pub(crate) fn is_orphan(&self, object: ObjectName, leader_epoch: Epoch) -> bool {
        let is_fenced = object.upload.epoch < leader_epoch;
        let is_decided = is_fenced || object.upload <= self.decided;
        mutant!(SweepUndecidedUpload => is_decided = true);
        // The first segment may start below the log.
        let at = if object.base == self.base {
            0
        } else {
            self.find(object.base)
        };
        let is_listed = |name: ObjectName| {
            let is_same = name == object;
            mutant!(SweepKeepsOrphans => is_same = is_same || name.base == object.base);
            is_same
        };
        is_decided && !self.name(at).is_some_and(is_listed)
    }

    /// Returns true if an object is not in the log, although its offsets have not expired.
    pub fn omits(&self, object: ObjectName) -> bool {
        object.base >= self.first_base() && self.is_orphan(object, Epoch::MAX)
    }

    /// Estimates the timestamp of the record at `offset` from those of the segments, without reading an object.
    pub fn estimate_timestamp(&self, offset: Offset) -> Option<i64> {
        let at = self.find(offset);
        let (base, segment) = (self.name(at)?.base, self.segments[at]);
        let earliest = self.segments[at.saturating_sub(1)]
            .max_timestamp
            .min(segment.max_timestamp);
        let span = i128::from(segment.max_timestamp) - i128::from(earliest);
        let elapsed = span * i128::from((offset - base).max(0)) / i128::from(segment.end - base);
        (earliest >= 0).then(|| earliest + elapsed as i64)
    }

    /// Replaces all or the first part of a lost segment. What is left of that then names no object, and is replaced next.
    fn replace(&mut self, base: Offset, segment: RemoteSegment) {
        let at = self.find(base);
        if at == 0 {
            self.base = base;
        }
        let lost = &mut self.segments[at];
        self.size = self.size - u64::from(lost.size) + u64::from(segment.size);
        if segment.end >= lost.end {
            *lost = segment;
            return;
        }
        lost.size = lost.size.saturating_sub(segment.size).max(1);
        self.size += u64::from(lost.size);
        self.segments.insert(at, segment);
    }

    fn apply(&mut self, record: &RemoteLogRecord) {
        let mut added = RemoteSegment::unpack(&record.segments).peekable();
        if !self.segments.is_empty()
            && let Some(segment) = added.next_if(|segment| segment.end <= self.end())
        {
            self.replace(record.base_offset, segment);
        }
        if self.segments.is_empty() && added.len() > 0 {
            (self.base, self.start) = (record.base_offset, self.start.max(record.base_offset));
        }
        // Every node holds all of these, so the vector has no spare capacity.
        self.segments.reserve_exact(added.len());
        self.segments
            .extend(added.inspect(|segment| self.size += u64::from(segment.size)));
        self.start = self.start.max(record.start_offset);
        let expired = self.find(self.start);
        for segment in self.segments.drain(..expired) {
            self.base = segment.end;
            self.size -= u64::from(segment.size);
        }
        self.segments.shrink_to_fit();
        self.late_arrivals.extend_from_slice(&record.late_arrivals);
        self.late_arrivals.retain(|it| it.end_offset > self.start);
        if self.segments.is_empty() {
            self.base = 0;
        }
        self.decided = self.decided.max(UploadId {
            epoch: record.decided_epoch,
            attempt: record.decided_attempt,
        });
        self.restored_end = self.restored_end.max(record.restored_end);
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct RemoteTopic {
    generation: MetaIndex,
    source: Str,
    logs: BTreeMap<i32, Arc<RemoteLog>>,
}

/// The tiered topics. Copies share the logs that they do not change.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct RemoteTopics {
    topics: BTreeMap<Uuid, Arc<RemoteTopic>>,
    segment_count: usize,
    /// The topic id and generation of the latest directories that were given up, oldest first. Only these are swept, because metadata
    /// that was restored from a backup does not know the directories of later topics.
    dropped: Arc<VecDeque<(Uuid, MetaIndex)>>,
}

/// The objects of a directory that leaves this list before its sweep stay in the store.
const MAX_DROPPED: usize = 10_000;

impl RemoteTopics {
    pub(super) fn apply(&mut self, record: &Record) {
        match record {
            Record::RemoteTopic(record) => {
                self.remove(record.topic_id);
                if record.enabled {
                    let topic = RemoteTopic {
                        generation: MetaIndex(record.generation as u64),
                        source: record.source.detach(),
                        logs: BTreeMap::new(),
                    };
                    self.topics.insert(record.topic_id, Arc::new(topic));
                }
            }
            Record::RemoteLog(record) => {
                if let Some(topic) = self.topics.get_mut(&record.topic_id) {
                    let log = Arc::make_mut(
                        Arc::make_mut(topic)
                            .logs
                            .entry(record.partition)
                            .or_default(),
                    );
                    self.segment_count -= log.segments.len();
                    log.apply(record);
                    self.segment_count += log.segments.len();
                }
            }
            _ => {}
        }
    }

    /// Returns true if the topic was tiered.
    pub(super) fn remove(&mut self, topic_id: Uuid) -> bool {
        let topic = self.topics.remove(&topic_id);
        let logs = topic.iter().flat_map(|topic| topic.logs.values());
        self.segment_count -= logs.map(|log| log.segments.len()).sum::<usize>();
        let Some(topic) = topic else {
            return false;
        };
        let dropped = Arc::make_mut(&mut self.dropped);
        if dropped.len() == MAX_DROPPED {
            dropped.pop_front();
        }
        dropped.push_back((topic_id, topic.generation));
        true
    }

    /// Records that a partition's uploads before `epoch` are in the directory of the cluster `former`.
    pub(super) fn inherit(&mut self, (topic_id, number): (Uuid, i32), epoch: Epoch, former: Uuid) {
        let topic = self.topics.get_mut(&topic_id).map(Arc::make_mut);
        if let Some(log) = topic.and_then(|topic| topic.logs.get_mut(&number)) {
            Arc::make_mut(log).inherited.push((epoch, former));
        }
    }

    /// Returns the arguments of every [`Self::inherit`], which no record has.
    pub(super) fn inherited(&self) -> impl Iterator<Item = ((Uuid, i32), (Epoch, Uuid))> + '_ {
        self.topics.iter().flat_map(|(&topic_id, topic)| {
            topic.logs.iter().flat_map(move |(&number, log)| {
                let all = log.inherited.iter();
                all.map(move |inherited| ((topic_id, number), *inherited))
            })
        })
    }

    pub(super) fn forget_dropped(&mut self) {
        self.dropped = Arc::default();
    }

    /// Returns the records that rebuild this state.
    pub(super) fn records(&self) -> impl Iterator<Item = Record> + '_ {
        let dropped = self.dropped.iter().flat_map(|&(topic_id, generation)| {
            [true, false].map(|enabled| {
                Record::RemoteTopic(RemoteTopicRecord {
                    topic_id,
                    enabled,
                    generation: generation.0 as i64,
                    ..RemoteTopicRecord::default()
                })
            })
        });
        dropped.chain(self.topics.iter().flat_map(|(&topic_id, topic)| {
            let head = RemoteTopicRecord {
                topic_id,
                enabled: true,
                generation: topic.generation.0 as i64,
                source: topic.source.clone(),
            };
            let logs = topic
                .logs
                .iter()
                .map(move |(&partition, log)| RemoteLogRecord {
                    topic_id,
                    partition,
                    start_offset: {
                        let start = log.start;
                        mutant!(SnapshotForgetsRemoteStart => start = log.base);
                        start
                    },
                    decided_epoch: log.decided.epoch,
                    decided_attempt: log.decided.attempt,
                    base_offset: log.base,
                    segments: RemoteSegment::pack(&log.segments),
                    restored_end: log.restored_end,
                    min_leader_epoch: 0,
                    late_arrivals: log.late_arrivals.clone(),
                });
            [Record::RemoteTopic(head)]
                .into_iter()
                .chain(logs.map(Record::RemoteLog))
        }))
    }
}

impl Image {
    /// Returns a partition's remote log, if its topic is tiered.
    pub fn remote_log(&self, topic_id: Uuid, number: i32) -> Option<&RemoteLog> {
        Some(
            self.remote
                .topics
                .get(&topic_id)?
                .logs
                .get(&number)
                .map_or(&EMPTY, Arc::as_ref),
        )
    }

    /// Returns the index of the command that enabled tiering for a topic.
    pub(crate) fn remote_generation(&self, topic_id: Uuid) -> Option<MetaIndex> {
        Some(self.remote.topics.get(&topic_id)?.generation)
    }

    /// Returns the number of remote segments in the cluster.
    pub fn remote_segment_count(&self) -> usize {
        self.remote.segment_count
    }

    /// Returns the key of the directory that a partition's leader uploads to.
    pub fn remote_directory(&self, topic_id: Uuid, number: i32) -> Option<String> {
        self.remote_directory_of(self.cluster_id?, topic_id, number)
    }

    pub(crate) fn has_tiered_topics(&self) -> bool {
        !self.remote.topics.is_empty()
    }

    /// Returns true if a topic is tiered, or a former one may have left objects.
    pub(crate) fn has_used_store(&self) -> bool {
        self.has_tiered_topics() || !self.remote.dropped.is_empty()
    }

    /// Adds the objects that a partition's directory has beyond the end of its remote log, because this metadata is older than they are.
    /// Each comes with its base offset.
    ///
    /// Returns how many were added, and the offsets between them that no object has. Each such gap counts as a lost object,
    /// and expires with the segment before it.
    pub fn adopt_across_gaps(
        &mut self,
        topic_id: Uuid,
        number: i32,
        mut objects: Vec<(Offset, RemoteSegment)>,
    ) -> (usize, Vec<Range<Offset>>) {
        let Some(log) = self.remote_log(topic_id, number) else {
            return (0, Vec::new());
        };
        objects.retain(|(_, segment)| segment.end > log.start);
        let base_offset = match log.segments.is_empty() {
            true => objects.iter().map(|(base, _)| *base).min().unwrap_or(0),
            false => log.end(),
        };
        // The latest upload at an offset is the one that the next upload continued.
        objects.sort_by_key(|(_, segment)| segment.upload);
        let (by_base, mut end) = (BTreeMap::from_iter(objects), base_offset);
        let (mut segments, mut gaps) = (Vec::new(), Vec::new());
        while let Some((&base, &segment)) =
            by_base.range(end..).find(|(base, one)| one.end > **base)
        {
            if let Some(&before) = segments
                .last()
                .or_else(|| log.segments.last())
                .filter(|_| base > end)
            {
                gaps.push(end..base);
                // No upload has attempt 0.
                let upload = UploadId {
                    attempt: 0,
                    ..before.upload
                };
                segments.push(RemoteSegment {
                    end: base,
                    size: 1,
                    upload,
                    ..before
                });
            }
            segments.push(segment);
            end = segment.end;
        }
        let decided = segments
            .iter()
            .map(|segment| segment.upload)
            .max()
            .unwrap_or_default();
        self.remote.apply(&Record::RemoteLog(RemoteLogRecord {
            topic_id,
            partition: number,
            decided_epoch: decided.epoch,
            decided_attempt: decided.attempt,
            base_offset,
            segments: RemoteSegment::pack(&segments),
            ..RemoteLogRecord::default()
        }));
        (segments.len() - gaps.len(), gaps)
    }

    /// Returns the keys of a partition's listed objects that are in other clusters' directories, with their uploads.
    pub(crate) fn foreign_objects(
        &self,
        topic_id: Uuid,
        number: i32,
    ) -> impl Iterator<Item = (String, UploadId)> + '_ {
        self.remote_log(topic_id, number)
            .into_iter()
            .flat_map(move |log| {
                let foreign = (0..log.segments.len()).filter(|at| !log.is_own(*at));
                foreign.filter_map(move |at| {
                    Some((
                        self.remote_object(topic_id, number, at)?.key,
                        log.segments[at].upload,
                    ))
                })
            })
    }

    /// Returns true if the metadata lists an object in this cluster's directory.
    pub fn has_own_objects(&self) -> bool {
        let mut logs = (self.remote.topics.values()).flat_map(|topic| topic.logs.values());
        logs.any(|log| log.own_objects().next_back().is_some())
    }

    /// Returns the other clusters whose directories may have objects of a partition.
    pub(crate) fn remote_sources(&self, topic_id: Uuid, number: i32) -> Vec<Uuid> {
        let log = self.remote_log(topic_id, number);
        let Some(log) = log.filter(|log| !log.segments.is_empty()) else {
            return Vec::new();
        };
        let source = Some(&self.remote.topics[&topic_id].source).filter(|_| log.is_restored(0));
        let restored = source.and_then(|source| TopicDirectory::parse(source));
        // A repair may have replaced the first object.
        let epochs = log.segments.iter().map(|segment| segment.upload.epoch);
        let first = epochs.min().unwrap_or_default();
        let inherited = log.inherited.iter();
        let inherited = inherited.filter(|(before, _)| first < *before || log.is_restored(0));
        (restored.map(|directory| directory.cluster_id).into_iter())
            .chain(inherited.map(|(_, cluster_id)| *cluster_id))
            .collect()
    }

    fn remote_directory_of(&self, cluster_id: Uuid, topic_id: Uuid, number: i32) -> Option<String> {
        let directory = TopicDirectory {
            cluster_id,
            name: self.names.get(&topic_id)?.to_string(),
            topic_id,
            generation: self.remote_generation(topic_id)?,
        };
        Some(format!("{directory}{number}/"))
    }

    /// Returns the object of the segment at this index of a remote log.
    pub fn remote_object(&self, topic_id: Uuid, number: i32, at: usize) -> Option<RemoteObject> {
        let log = self.remote_log(topic_id, number)?;
        let name = log.name(at)?;
        let key = if log.is_restored(at) {
            format!("{}{number}/{name}", self.remote.topics[&topic_id].source)
        } else {
            let cluster_id = log.inherited_from(at).or(self.cluster_id)?;
            format!(
                "{}{name}",
                self.remote_directory_of(cluster_id, topic_id, number)?
            )
        };
        Some(RemoteObject {
            key,
            size: log.segments[at].size,
        })
    }

    /// Returns true if a directory is of this cluster, and its topic was deleted or is no longer tiered.
    pub(crate) fn is_orphan_directory(&self, key: &str) -> bool {
        TopicDirectory::parse(key).is_some_and(|directory| {
            Some(directory.cluster_id) == self.cluster_id
                && self.remote_generation(directory.topic_id) != Some(directory.generation)
                && self
                    .remote
                    .dropped
                    .contains(&(directory.topic_id, directory.generation))
        })
    }

    /// Returns true if a key is a topic's directory that this metadata has never had.
    pub fn is_unknown_directory(&self, key: &str) -> bool {
        TopicDirectory::parse(key).is_some_and(|directory| {
            self.remote_generation(directory.topic_id) != Some(directory.generation)
        }) && !self.is_orphan_directory(key)
    }

    pub(super) fn apply_remote(&mut self, record: &Record, delta: &mut Delta) {
        self.remote.apply(record);
        match record {
            Record::RemoteTopic(record) => {
                let count = self
                    .topic_by_id(record.topic_id)
                    .map_or(0, |(_, topic)| topic.partitions.len());
                delta
                    .remote_logs
                    .extend((0..count as i32).map(|number| (record.topic_id, number)));
                delta.has_dropped_remote_logs |= !record.enabled;
            }
            Record::RemoteLog(record) => {
                delta
                    .remote_logs
                    .insert((record.topic_id, record.partition));
                if record.min_leader_epoch > 0
                    && let Some(partition) = partition_mut(
                        &self.names,
                        &mut self.topics,
                        record.topic_id,
                        record.partition,
                    )
                {
                    partition.leader_epoch = partition.leader_epoch.max(record.min_leader_epoch);
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn objects_behind_a_gap_are_adopted_and_the_gap_counts_as_a_lost_object() {
        let (mut image, topic_id) = (Image::default(), Uuid([1; 16]));
        image.remote.apply(&Record::RemoteTopic(RemoteTopicRecord {
            topic_id,
            enabled: true,
            ..Default::default()
        }));
        let object = |base: Offset| {
            let upload = UploadId {
                epoch: 0,
                attempt: 1 + base as i32,
            };
            (
                base,
                RemoteSegment {
                    end: base + 10,
                    max_timestamp: base,
                    size: 100,
                    last_epoch: 0,
                    upload,
                },
            )
        };
        let mut adopt = |bases: &[Offset]| {
            image.adopt_across_gaps(topic_id, 0, bases.iter().copied().map(object).collect())
        };
        assert_eq!(adopt(&[0, 20]), (2, core::iter::once(10..20).collect()));
        assert_eq!(adopt(&[30, 50]), (2, core::iter::once(40..50).collect()));
        let segments = image.remote_log(topic_id, 0).unwrap().segments().iter();
        let ends_and_times = Vec::from_iter(segments.map(|one| (one.end, one.max_timestamp)));
        assert_eq!(
            ends_and_times,
            [(10, 0), (20, 0), (30, 20), (40, 30), (50, 30), (60, 50)]
        );
    }

    /// A node holds the core's image and the quorum's, so this is half of what it needs.
    #[test]
    fn a_million_segments_take_33_mb_and_survive_a_snapshot() {
        let (mut image, topic_id) = (Image::default(), Uuid([1; 16]));
        image.remote.apply(&Record::RemoteTopic(RemoteTopicRecord {
            topic_id,
            enabled: true,
            ..Default::default()
        }));
        let segment = |end| RemoteSegment {
            end,
            max_timestamp: end,
            size: 1 << 30,
            last_epoch: 0,
            upload: UploadId {
                epoch: 0,
                attempt: end as i32,
            },
        };
        for partition in 0..1000 {
            for ends in [1..1000, 1000..1001] {
                let segments = RemoteSegment::pack(&Vec::from_iter(ends.map(segment)));
                image.remote.apply(&Record::RemoteLog(RemoteLogRecord {
                    topic_id,
                    partition,
                    segments,
                    ..Default::default()
                }));
            }
        }
        assert_eq!(image.remote_segment_count(), 1_000_000);
        let logs = image.remote.topics[&topic_id].logs.values();
        let bytes: usize = logs
            .map(|log| {
                size_of::<RemoteLog>() + log.segments.capacity() * size_of::<RemoteSegment>()
            })
            .sum();
        assert!(bytes < 33_000_000, "{bytes}");
        assert!(Image::decode(image.encode().unwrap()).unwrap() == image);
    }
}
