//! Committed offsets: who may commit them, and when they are forgotten.

use alloc::vec::Vec;

use super::Effects;
use super::groups::Groups;
use super::records::Entry;
use crate::error::ErrorCode;
use crate::image::Image;
use crate::mutant;
use crate::notice::Phase;
use crate::records::build::Producer;
use crate::wire::{Str, Uuid};

/// Where a group is in a partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Committed {
    /// The topic's id: what was committed in a topic that is gone is nothing to its successor of the same name.
    pub topic_id: Uuid,
    /// The next record that the group has not processed.
    pub offset: i64,
    /// Epoch of the leader that the last processed record was read from, or -1.
    pub leader_epoch: i32,
    /// Whatever the client wanted kept.
    pub metadata: Str,
    /// When it was committed, in milliseconds.
    pub timestamp: i64,
    /// When it expires, in milliseconds, if the client set `retention_time_ms` (OffsetCommit v2 to v4). This replaces
    /// `offsets.retention.minutes`.
    pub expires_at: Option<i64>,
}

impl Default for Committed {
    /// Returns a base for struct literals. The offset and the leader epoch are -1, which means "none" in the protocol.
    fn default() -> Self {
        Self {
            topic_id: Uuid::default(),
            offset: -1,
            leader_epoch: -1,
            metadata: Str::default(),
            timestamp: 0,
            expires_at: None,
        }
    }
}

impl Committed {
    /// Returns false if the metadata lacks the offset's topic, although it may have another of the same name.
    pub(crate) fn is_visible(&self, image: &Image) -> bool {
        mutant!(OffsetsOutliveTopics => return true);
        image.names.contains_key(&self.topic_id)
    }

    /// Returns true if a consumer would continue here. Clients commit a negative offset to have none, as KafkaJS does for a reset.
    pub(crate) fn is_position(&self, image: &Image) -> bool {
        self.offset >= 0 && self.is_visible(image)
    }
}

/// Who commits offsets of a group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Committer<'a> {
    pub(crate) group: &'a Str,
    pub(crate) member: &'a Str,
    pub(crate) instance: Option<&'a Str>,
    pub(crate) generation: i32,
    /// As part of a producer's transaction.
    pub(crate) in_transaction: bool,
}

impl Groups {
    /// Whether this commit is one of the group's members, or of an administrator of a group without members.
    pub(crate) fn may_commit(&self, by: &Committer<'_>, fx: &mut Effects) -> ErrorCode {
        if self.share_groups.contains_key(by.group) {
            return ErrorCode::GroupIdNotFound;
        }
        let generation = by.generation;
        let Some(group) = self.groups.get(by.group) else {
            return if generation < 0 {
                ErrorCode::None
            } else {
                ErrorCode::IllegalGeneration
            };
        };
        if generation < 0 && group.phase == Phase::Empty {
            return ErrorCode::None;
        }
        let is_nobody = generation < 0 && by.member.is_empty() && by.instance.is_none();
        if by.in_transaction && is_nobody {
            // Producers of old do not say for whom they commit: whoever comes after them fences them by their transactional id.
            return ErrorCode::None;
        }
        let checked = group.check(by.member, by.instance);
        mutant!(CommitOfAnybody => checked = Ok(()));
        if let Err(code) = checked {
            return code;
        }
        let is_stale = generation != group.generation;
        mutant!(CommitOfAnyGeneration => is_stale = false);
        if is_stale {
            return ErrorCode::IllegalGeneration;
        }
        group.arm_session(&by.member.detach(), fx);
        let may_wait = !by.in_transaction;
        mutant!(CommitWhileCompleting => may_wait = false);
        match group.phase {
            Phase::Completing if may_wait => ErrorCode::RebalanceInProgress,
            _ => ErrorCode::None,
        }
    }

    /// Notes where the group is, in the log and here; false if that is too much for one batch, as in Kafka, and nothing is
    /// changed.
    pub(crate) fn commit(
        &mut self,
        group: &Str,
        offsets: Vec<((Str, i32), Committed)>,
        fx: &mut Effects,
    ) -> bool {
        let entry = |((topic, partition), committed)| Entry::Offset {
            group: group.clone(),
            topic,
            partition,
            value: Some(committed),
        };
        let entries: Vec<Entry> = offsets.into_iter().map(entry).collect();
        let records: Vec<_> = entries.iter().map(|entry| entry.record(fx.wall)).collect();
        let fits = fx.fits(&records);
        if fits {
            fx.records.extend(records);
            entries.into_iter().for_each(|entry| self.apply(entry));
        }
        fits
    }

    /// The same, in a transaction of this producer: it counts once that is committed.
    pub(crate) fn commit_in(
        &mut self,
        producer: Producer,
        group: &Str,
        offsets: Vec<((Str, i32), Committed)>,
        fx: &mut Effects,
    ) -> bool {
        let record = |((topic, partition), committed): &((Str, i32), Committed)| {
            let entry = Entry::Offset {
                group: group.clone(),
                topic: topic.clone(),
                partition: *partition,
                value: Some(committed.clone()),
            };
            entry.record(fx.wall)
        };
        let records: Vec<_> = offsets.iter().map(record).collect();
        if !fx.fits(&records) {
            return false;
        }
        fx.by = producer;
        for (at, ((topic, partition), committed)) in (fx.end..).zip(offsets) {
            let place = (group.clone(), topic, partition);
            self.pending.add(producer.id, place, at, committed);
        }
        fx.records = records;
        true
    }

    /// Commits offsets of format 0 again, with the id of the topic that they name. Without an id they would count as
    /// offsets of a deleted topic. That release never expired offsets, so their retention period starts now.
    pub(super) fn migrate_offsets(&mut self, image: &Image, fx: &mut Effects) {
        let mut entries = Vec::new();
        for (group, offsets) in &self.offsets {
            for ((topic, partition), committed) in offsets {
                if committed.topic_id == Uuid::ZERO
                    && let Some(known) = image.topics.get(topic)
                {
                    entries.push(Entry::Offset {
                        group: group.clone(),
                        topic: topic.clone(),
                        partition: *partition,
                        value: Some(Committed {
                            topic_id: known.id,
                            timestamp: fx.wall.0,
                            ..committed.clone()
                        }),
                    });
                }
            }
        }
        entries.into_iter().for_each(|entry| self.decide(entry, fx));
    }

    /// Deletes the offsets and share state of deleted topics.
    pub(super) fn forget_topics(&mut self, is_gone: impl Fn(&Uuid) -> bool, fx: &mut Effects) {
        mutant!(OffsetsOutliveTopics => return);
        self.forget_shared_topics(&is_gone, fx);
        self.forget_offsets(None, |_, _, committed| is_gone(&committed.topic_id), fx);
        for (group, topic, partition) in self.pending.in_topics(is_gone) {
            let entry = Entry::Offset {
                group,
                topic,
                partition,
                value: None,
            };
            self.decide(entry, fx);
        }
    }

    /// Deletes a group's offset in one partition, and any that an open transaction has committed there.
    pub(crate) fn forget_offset(
        &mut self,
        group: &Str,
        topic: &Str,
        number: i32,
        fx: &mut Effects,
    ) {
        let key = (topic.clone(), number);
        let is_committed = (self.offsets.get(group)).is_some_and(|it| it.contains_key(&key));
        if is_committed || self.pending.has(group, topic, number) {
            let entry = Entry::Offset {
                group: group.detach(),
                topic: topic.detach(),
                partition: number,
                value: None,
            };
            self.decide(entry, fx);
        }
    }

    /// Forgets where groups are, or this one is, as far as that is not about to change with a transaction.
    pub(super) fn forget_offsets(
        &mut self,
        of: Option<&Str>,
        is_gone: impl Fn(&Str, &Str, &Committed) -> bool,
        fx: &mut Effects,
    ) {
        let groups = match of {
            Some(group) => self.offsets.range::<Str, _>(group..=group),
            None => self.offsets.range::<Str, _>(..),
        };
        let all = groups.flat_map(|(group, offsets)| {
            let offsets = offsets.iter();
            offsets.map(move |((topic, partition), committed)| (group, topic, partition, committed))
        });
        let gone = all.filter(|(group, topic, partition, committed)| {
            is_gone(group, topic, committed) && !self.pending.has(group, topic, **partition)
        });
        let gone: Vec<Entry> = gone
            .map(|(group, topic, &partition, _)| Entry::Offset {
                group: group.clone(),
                topic: topic.clone(),
                partition,
                value: None,
            })
            .collect();
        gone.into_iter().for_each(|entry| self.decide(entry, fx));
    }

    /// True if it is known where a group is, or will be if a transaction commits.
    pub(crate) fn has_offsets(&self, name: &Str) -> bool {
        self.offsets.contains_key(name) || self.pending.has_group(name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::coordinator::Machine;
    use crate::records::build::batch;
    use crate::time::Wall;

    /// Compaction keeps a deletion for a while, and what it deletes no longer (KAFKA-17306).
    #[test]
    fn a_deletion_of_what_nobody_knows_is_borne() {
        let gone = Entry::Offset {
            group: "g".into(),
            topic: "t".into(),
            partition: 0,
            value: None,
        };
        let mut groups = Groups::default();
        groups.heed(&batch(&[gone.record(Wall(0))], Producer::NONE));
        assert_eq!(groups, Groups::default());
    }
}
