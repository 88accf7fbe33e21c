//! The stored delivery state of a share group's partitions: loads and writes by their leaders, resets and deletions.
//!
//! The records of one request can span several batches, and a failover can lose the later batches. A write has its blocks before its
//! progress, so the progress never covers records whose blocks are missing. A reset has the progress first, which hides the old blocks.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use bytes::Bytes;

use super::ShareGroup;
use super::records::Change;
use crate::coordinator::{Effects, Groups};
use crate::error::{ErrorCode, Reject};
use crate::ids::Offset;
use crate::image::Image;
use crate::mutant;
use crate::share::{decode_progress, encode_progress, list_unfinished};
use crate::wire::generated::list_share_records_response::ListedPartition;
use crate::wire::generated::share_state_request::ShareStateWrite;
use crate::wire::generated::share_state_response::{ShareBlockRead, ShareStateResult};
use crate::wire::generated::{SharePartitionValue, ShareProgress};
use crate::wire::{Str, Uuid};

/// The stored delivery state of one share group in one partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct StoredPartition {
    pub(super) header: Option<SharePartitionValue>,
    pub(super) blocks: BTreeMap<i64, Bytes>,
}

impl StoredPartition {
    /// Returns how far the group is, as of the leader's last write.
    pub fn progress(&self) -> ShareProgress {
        self.header
            .as_ref()
            .and_then(|header| decode_progress(&header.progress))
            .unwrap_or_default()
    }

    /// Returns the epoch of the last leader that has loaded the state, or -1.
    pub fn leader_epoch(&self) -> i32 {
        self.header
            .as_ref()
            .map_or(-1, |header| header.leader_epoch)
    }

    /// Lists the first unfinished records, as those of `partition`.
    pub(crate) fn list_unfinished(&self, partition: i32) -> ListedPartition {
        let blocks = self
            .blocks
            .iter()
            .map(|(index, bytes)| (*index, &bytes[..]));
        list_unfinished(partition, &self.progress(), blocks)
    }

    /// Returns the changes that replace the state by `header` alone.
    fn replace(
        &self,
        key: (Uuid, i32),
        header: Option<SharePartitionValue>,
    ) -> impl Iterator<Item = Change> + '_ {
        let blocks = self
            .blocks
            .keys()
            .map(move |&index| Change::Block(key, index, None));
        core::iter::once(Change::Partition(key, header)).chain(blocks)
    }
}

impl ShareGroup {
    /// Returns the changes that give the group a state in all of a topic's partitions.
    ///
    /// The highest partition with a state thus shows how many the group knew. Any later one was added while the group consumed the topic,
    /// and starts at its first offset whatever `share.auto.offset.reset` says, as in Kafka.
    fn track_partitions(&self, image: &Image, topic: Uuid) -> Vec<Change> {
        let count = image
            .topic_by_id(topic)
            .map_or(0, |(_, topic)| topic.partitions.len() as i32);
        let start = |number, offset| {
            let progress = ShareProgress {
                start_offset: offset,
                end_offset: offset,
                ..ShareProgress::default()
            };
            Change::unloaded((topic, number), &progress)
        };
        // Both orders stay right if a failover loses the later records.
        match self
            .partitions
            .range((topic, 0)..=(topic, i32::MAX))
            .next_back()
        {
            Some(((_, last), _)) => {
                let added = last + 1..count;
                mutant!(AddedPartitionIsReset => added = 0..0);
                added.map(|number| start(number, 0)).collect()
            }
            None => (0..count).rev().map(|number| start(number, -1)).collect(),
        }
    }
}

impl Groups {
    /// Handles a leader's load or write for one partition.
    pub(crate) fn share_state(
        &mut self,
        image: &Image,
        name: &Str,
        row: &ShareStateWrite,
        fx: &mut Effects,
    ) -> ShareStateResult {
        let result = if row.token < 0 {
            self.load_share_state(image, name, row, fx)
        } else {
            self.write_share_state(name, row, fx)
        };
        result.unwrap_or_else(|code| ShareStateResult {
            error_code: code.code(),
            ..ShareStateResult::default()
        })
    }

    /// Returns the state with a new token, which fences every earlier load.
    fn load_share_state(
        &mut self,
        image: &Image,
        name: &Str,
        row: &ShareStateWrite,
        fx: &mut Effects,
    ) -> Result<ShareStateResult, ErrorCode> {
        let (key, group) = (
            (row.topic_id, row.partition),
            self.share_groups
                .get(name)
                .ok_or(ErrorCode::GroupIdNotFound)?,
        );
        let topic = image
            .names
            .get(&row.topic_id)
            .ok_or(ErrorCode::UnknownTopicId)?;
        let stored = group.partitions.get(&key);
        if stored.is_none()
            && !group
                .members
                .values()
                .any(|member| member.topics.contains(topic))
        {
            return Err(ErrorCode::UnknownTopicOrPartition);
        }
        if stored.is_some_and(|stored| stored.leader_epoch() > row.leader_epoch) {
            return Err(ErrorCode::FencedLeaderEpoch);
        }
        // An abandoned load can arrive after its retry. A new token would make the leader drop locks that members rely on.
        let header = stored.and_then(|stored| stored.header.as_ref());
        if header.is_some_and(|last| {
            last.leader_epoch == row.leader_epoch && last.lost_loads > row.lost_loads
        }) {
            return Err(ErrorCode::FencedStateEpoch);
        }
        if stored.is_none() {
            // The leader retries until this broker knows the partition too.
            image
                .partition(row.topic_id, row.partition)
                .ok_or(ErrorCode::UnknownTopicOrPartition)?;
            let changes = group.track_partitions(image, row.topic_id);
            self.write_share(name, changes, fx)
                .map_err(|reject| reject.code)?;
        }
        let stored = self
            .share_groups
            .get(name)
            .and_then(|group| group.partitions.get(&key));
        let progress = stored
            .and_then(|stored| stored.header.as_ref())
            .map_or_else(Bytes::new, |header| header.progress.clone());
        let blocks = stored
            .iter()
            .flat_map(|stored| &stored.blocks)
            .map(|(&index, records)| ShareBlockRead {
                index,
                records: records.clone(),
            });
        // No two committed decisions of a coordinator start at the same offset.
        let result = ShareStateResult {
            error_code: 0,
            token: fx.end,
            progress: progress.clone(),
            blocks: blocks.collect(),
        };
        let header = SharePartitionValue {
            leader_epoch: row.leader_epoch,
            lost_loads: row.lost_loads,
            token: fx.end,
            sequence: 0,
            progress,
        };
        self.write_share(name, Vec::from([Change::Partition(key, Some(header))]), fx)
            .map_err(|reject| reject.code)?;
        Ok(result)
    }

    fn write_share_state(
        &mut self,
        name: &Str,
        row: &ShareStateWrite,
        fx: &mut Effects,
    ) -> Result<ShareStateResult, ErrorCode> {
        let key = (row.topic_id, row.partition);
        let stored = self
            .share_groups
            .get(name)
            .and_then(|group| group.partitions.get(&key));
        // A request that the leader has given up on can arrive after its successor.
        let is_current = |header: &SharePartitionValue| {
            let is_next = header.token == row.token && header.sequence < row.sequence;
            mutant!(ShareWriteNotFenced => is_next = true);
            is_next
        };
        let stored = stored
            .filter(|stored| stored.header.as_ref().is_some_and(is_current))
            .ok_or(ErrorCode::FencedStateEpoch)?;
        let blocks = row.blocks.iter().filter(|block| {
            stored.blocks.get(&block.index).map_or(&[][..], |old| old) != block.records
        });
        let blocks = blocks.map(|block| {
            Change::Block(
                key,
                block.index,
                (!block.records.is_empty()).then(|| block.records.clone()),
            )
        });
        let progress = Bytes::copy_from_slice(&row.progress);
        let header = SharePartitionValue {
            leader_epoch: row.leader_epoch,
            lost_loads: row.lost_loads,
            token: row.token,
            sequence: row.sequence,
            progress,
        };
        let changes = blocks
            .chain([Change::Partition(key, Some(header))])
            .collect();
        self.write_share(name, changes, fx)
            .map_err(|reject| reject.code)?;
        Ok(ShareStateResult::default())
    }

    /// Returns a share group that an administrator may change.
    pub(crate) fn empty_share_group(&self, name: &Str) -> Result<&ShareGroup, Reject> {
        let group = self.share_group(name)?;
        group
            .members
            .is_empty()
            .then_some(group)
            .ok_or_else(|| Reject::new(ErrorCode::NonEmptyGroup, "the group has members"))
    }

    /// Makes an empty group start at these offsets, and forgets its unfinished records there. It creates the group if necessary.
    pub(crate) fn reset_share_offsets(
        &mut self,
        image: &Image,
        name: &Str,
        offsets: &BTreeMap<(Uuid, i32), Offset>,
        fx: &mut Effects,
    ) -> Result<(), Reject> {
        let (new_group, new_partition) = (ShareGroup::default(), StoredPartition::default());
        let is_new = !self.share_groups.contains_key(name) && !self.is_other_than_share_group(name);
        let group = if is_new {
            &new_group
        } else {
            self.empty_share_group(name)?
        };
        let mut changes =
            Vec::from_iter((is_new && !offsets.is_empty()).then(|| group.next_epoch()));
        let mut topics = Vec::from_iter(offsets.keys().map(|(topic, _)| *topic));
        topics.dedup();
        changes.extend(
            topics
                .into_iter()
                .flat_map(|topic| group.track_partitions(image, topic)),
        );
        for (&key, &offset) in offsets {
            let stored = group.partitions.get(&key).unwrap_or(&new_partition);
            let ShareProgress {
                redeliveries,
                dead_letters,
                ..
            } = stored.progress();
            let progress = encode_progress(&ShareProgress {
                start_offset: offset,
                end_offset: offset,
                redeliveries,
                dead_letters,
                ..ShareProgress::default()
            });
            changes.extend(stored.replace(
                key,
                Some(SharePartitionValue {
                    leader_epoch: stored.leader_epoch(),
                    lost_loads: stored.header.as_ref().map_or(0, |last| last.lost_loads),
                    token: fx.end,
                    sequence: 0,
                    progress,
                }),
            ));
        }
        self.write_share(name, changes, fx)
    }

    /// Deletes a group's state in some topics.
    pub(crate) fn delete_share_state(
        &mut self,
        name: &Str,
        is_deleted: impl Fn(&Uuid) -> bool,
        fx: &mut Effects,
    ) {
        let partitions = self
            .share_groups
            .get(name)
            .into_iter()
            .flat_map(|group| &group.partitions);
        let changes = Vec::from_iter(
            partitions
                .filter(|((topic, _), _)| is_deleted(topic))
                .flat_map(|(&key, stored)| stored.replace(key, None)),
        );
        // Tombstones are smaller than the records that they delete.
        _ = self.write_share(name, changes, fx);
    }

    /// Deletes the state of all share groups in topics that no longer exist.
    pub(in crate::coordinator) fn forget_shared_topics(
        &mut self,
        is_gone: impl Fn(&Uuid) -> bool,
        fx: &mut Effects,
    ) {
        for name in Vec::from_iter(self.share_groups.keys().cloned()) {
            self.delete_share_state(&name, &is_gone, fx);
        }
    }

    pub(in crate::coordinator) fn delete_share_group(
        &mut self,
        name: &Str,
        fx: &mut Effects,
    ) -> Result<(), Reject> {
        self.empty_share_group(name)?;
        self.delete_share_state(name, |_| true, fx);
        self.write_share(name, Vec::from([Change::Epoch(None)]), fx)
    }
}
