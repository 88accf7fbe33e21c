//! The table of this broker's replicas.

mod reads;
mod startup;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::Range;

use super::append::Appender;
use super::maintenance::LogFiles;
use super::partition::Partition;
use super::settings::Settings;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Gen, LogId, SegmentId};
use crate::image::Image;
use crate::wire::Uuid;
use startup::Startup;

/// The replicas on this broker.
///
/// This is also the handle that coordinators, share groups and most request handlers get. Outside `replica`, it can look up a replica,
/// [read](Self::read) its log and [append](Self::appender) to it, and change nothing else.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct ReplicaTable {
    /// Indexed by [`LogId`]. The slot of a removed replica is `None`.
    slots: Vec<Option<Box<Partition>>>,
    /// By topic id and partition number.
    logs: BTreeMap<Uuid, BTreeMap<i32, LogId>>,
    startup: Startup,
}

/// Lookups.
impl ReplicaTable {
    pub(crate) fn iter(&self) -> impl Iterator<Item = &Partition> + '_ {
        self.iter_from(LogId(0))
    }

    pub(crate) fn len(&self) -> usize {
        self.logs.values().map(BTreeMap::len).sum()
    }

    /// Returns the replicas whose log ids are at least `id`.
    pub(crate) fn iter_from(&self, id: LogId) -> impl Iterator<Item = &Partition> + '_ {
        let slots = self.slots.get(id.index()..).unwrap_or_default();
        slots.iter().flatten().map(Box::as_ref)
    }

    /// Returns the replica with this log, unless it was removed.
    pub(crate) fn get(&self, id: LogId) -> Option<&Partition> {
        self.slots.get(id.index())?.as_deref()
    }

    /// Returns the replica with a log that was looked up in this turn.
    pub(crate) fn partition(&self, id: LogId) -> &Partition {
        self.get(id).expect("a log that was looked up is here")
    }

    /// Returns the log of this broker's replica of a partition.
    ///
    /// # Errors
    /// The error code for a client, if there is no such replica.
    pub(crate) fn local(
        &self,
        image: &Image,
        topic: Uuid,
        number: i32,
    ) -> Result<LogId, ErrorCode> {
        match self.find(topic, number) {
            Some(id) => Ok(id),
            None if image.partition(topic, number).is_some() => Err(ErrorCode::NotLeaderOrFollower),
            None => Err(ErrorCode::UnknownTopicOrPartition),
        }
    }

    /// As [`Self::local`], for a Fetch. A `follower` must have a replica of the partition.
    pub(crate) fn local_for_fetch(
        &self,
        image: &Image,
        topic: Result<Uuid, ErrorCode>,
        number: i32,
        follower: Option<BrokerId>,
    ) -> Result<LogId, ErrorCode> {
        let topic = topic?;
        let log = self.local(image, topic, number)?;
        let has_replica = |id| {
            image
                .partition(topic, number)
                .is_some_and(|partition| partition.replicas.contains(&id))
        };
        follower
            .is_none_or(has_replica)
            .then_some(log)
            .ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// Returns the settings of a topic that has a replica here.
    pub(crate) fn topic_settings(&self, topic: Uuid) -> Option<&Settings> {
        Some(&self.get(self.logs_of(topic).next()?)?.settings)
    }

    /// Returns the log of a new partition that this broker will lead as soon as the log is open.
    pub(crate) fn about_to_lead(
        &self,
        image: &Image,
        me: BrokerId,
        topic: Uuid,
        number: i32,
    ) -> Option<LogId> {
        let partition = self.get(self.find(topic, number)?)?;
        let is_new = partition.opens_soon() && partition.generation() == Gen::default();
        (is_new && image.partition(topic, number)?.leader == Some(me)).then_some(partition.id)
    }

    /// Returns true if this broker's replica of a partition has failed.
    pub(crate) fn has_failed(&self, topic: Uuid, number: i32) -> bool {
        let log = self.find(topic, number);
        log.is_some_and(|log| self.partition(log).is_failed())
    }

    /// Returns true if a log still has this segment. Compaction may have replaced it.
    pub(crate) fn has_segment(&self, id: LogId, segment: SegmentId) -> bool {
        self.get(id).is_some_and(|one| one.has_segment(segment))
    }

    /// Returns the greatest producer id in `ids` that any log knows.
    pub(crate) fn max_producer_id(&self, ids: Range<i64>) -> Option<i64> {
        let logs = self.iter().filter_map(Partition::log);
        logs.filter_map(|log| log.producers.last_of(ids.clone()))
            .max()
    }

    /// Returns true if every log is open, has failed, or waits for disk space or file descriptors, which may never come.
    pub(crate) fn are_open(&self) -> bool {
        !self.iter().any(Partition::opens_soon)
    }

    /// Returns true if every append is fsynced, or never will be.
    pub(crate) fn all_flushed(&self) -> bool {
        let writable = self.iter().filter(|one| !one.has_blocked_writes());
        let mut logs = writable.filter_map(Partition::log);
        logs.all(|log| log.flushed() == log.end())
    }

    /// Returns the local logs of `partitions` that will soon be open.
    pub(crate) fn opening(&self, partitions: &BTreeSet<(Uuid, i32)>) -> BTreeSet<LogId> {
        let local = (partitions.iter()).filter_map(|&(topic, number)| self.find(topic, number));
        local
            .filter(|id| self.partition(*id).opens_soon())
            .collect()
    }

    /// Returns the handle that appends to a log that was looked up in this turn.
    pub(crate) fn appender(&mut self, id: LogId) -> Appender<'_> {
        Appender::new(self.partition_mut(id))
    }
}

/// Access for the other parts of `replica`.
impl ReplicaTable {
    pub(super) fn find(&self, topic: Uuid, number: i32) -> Option<LogId> {
        self.logs.get(&topic)?.get(&number).copied()
    }

    /// Returns the ids of the topics that have a replica here.
    pub(super) fn topics(&self) -> impl Iterator<Item = Uuid> + '_ {
        self.logs.keys().copied()
    }

    pub(super) fn logs_of(&self, topic: Uuid) -> impl Iterator<Item = LogId> + '_ {
        let logs = self.logs.get(&topic).into_iter();
        logs.flat_map(|logs| logs.values().copied())
    }

    /// Returns the logs of the replicas for which `is_wanted` is true.
    pub(super) fn select(&self, is_wanted: impl Fn(&Partition) -> bool) -> Vec<LogId> {
        let wanted = self.iter().filter(|partition| is_wanted(partition));
        wanted.map(|partition| partition.id).collect()
    }

    /// Returns the number of log ids that were given out.
    pub(super) fn slot_count(&self) -> usize {
        self.slots.len()
    }

    pub(super) fn iter_mut(&mut self) -> impl Iterator<Item = &mut Partition> + '_ {
        self.slots.iter_mut().flatten().map(Box::as_mut)
    }

    pub(super) fn get_mut(&mut self, id: LogId) -> Option<&mut Partition> {
        self.slots.get_mut(id.index())?.as_deref_mut()
    }

    pub(super) fn partition_mut(&mut self, id: LogId) -> &mut Partition {
        self.get_mut(id).expect("a log that was looked up is here")
    }

    /// Returns the handle for the files of a log that was looked up in this turn.
    pub(super) fn files(&mut self, id: LogId) -> LogFiles<'_> {
        LogFiles::new(self.partition_mut(id))
    }

    /// Returns a log id that this process has not used.
    pub(super) fn next_log(&mut self) -> LogId {
        let id = u32::try_from(self.slots.len()).expect("a process has fewer than 2^32 logs");
        self.slots.push(None);
        LogId(id)
    }

    /// Adds a replica whose log id is from [`Self::next_log`].
    pub(super) fn insert(&mut self, partition: Partition) {
        let (id, logs) = (partition.id, self.logs.entry(partition.topic_id));
        logs.or_default().insert(partition.number, id);
        self.slots[id.index()] = Some(Box::new(partition));
    }

    pub(super) fn remove(&mut self, id: LogId) {
        if let Some(partition) = self.slots[id.index()].take()
            && let Some(logs) = self.logs.get_mut(&partition.topic_id)
        {
            logs.remove(&partition.number);
            if logs.is_empty() {
                self.logs.remove(&partition.topic_id);
            }
        }
    }
}
