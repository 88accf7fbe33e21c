//! Share groups (KIP-932) on the group coordinator: their members, and the stored delivery state of their partitions.
//!
//! Members of a share group do not own partitions, so nothing is revoked, and the assignment is a function of the members and the
//! topics. It is not stored. The delivery state is written by partition leaders ([`crate::share`]), and is opaque here but for its
//! progress.

mod assignment;
mod heartbeat;
mod records;
mod state;
mod subscription;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;

use bytes::Bytes;

use super::expiry::unused_since;
use super::{Effects, Groups};
use crate::config::Config;
use crate::error::{ErrorCode, Reject};
use crate::ids::MetaIndex;
use crate::image::{Image, Topic};
use crate::records::read::StoredRecord;
use crate::replica::Settings;
use crate::time::Wall;
use crate::wire::{Str, Uuid};
use records::Change;

pub(crate) use heartbeat::share_heartbeat_refused;
pub use state::StoredPartition;
use subscription::Subscribed;

/// A share group.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ShareGroup {
    /// Rises when an assignment may have changed.
    pub epoch: i32,
    /// The members by id.
    pub members: BTreeMap<Str, ShareMember>,
    /// The delivery state by topic id and partition.
    pub partitions: BTreeMap<(Uuid, i32), StoredPartition>,
    /// What this coordinator has told each member. It is not stored, so a new coordinator sends every assignment again.
    told: BTreeMap<Str, Told>,
    /// The ids of each topic's subscribers, in order.
    subscribers: BTreeMap<Str, Vec<Str>>,
    last_member: LastMember,
}

/// What an empty group keeps of its last member, so that its subscription lasts while the workers are stopped.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct LastMember {
    left_at: i64,
    topics: BTreeSet<Str>,
}

/// A member of a share group.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
#[allow(missing_docs, reason = "the fields are those of ShareGroupDescribe")]
pub struct ShareMember {
    pub rack: Option<Str>,
    pub client_id: Str,
    pub client_host: Str,
    pub topics: BTreeSet<Str>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Told {
    epoch: i32,
    /// The epoch in the heartbeat that was answered with `epoch`. It stays valid in case the response was lost.
    previous_epoch: i32,
    assignment: Vec<(Uuid, Vec<i32>)>,
    /// The metadata that the assignment was computed from. It holds until that or the group epoch changes.
    metadata: MetaIndex,
}

impl ShareGroup {
    /// Returns the state as Kafka names it.
    pub fn state(&self) -> &'static str {
        if self.members.is_empty() {
            "Empty"
        } else {
            "Stable"
        }
    }

    /// Returns true if the group has lately become empty, and the topic's retention can delete the records that wait for it.
    ///
    /// The leaders report the deletions of a running group. A queue has no retention, so only a purge deletes its jobs.
    pub(crate) fn is_paused_in(
        &self,
        topic: &Topic,
        image: &Image,
        config: &Config,
        now: Wall,
    ) -> bool {
        self.members.is_empty()
            && self.last_member.left_at > unused_since(config, now).0.max(0)
            && Settings::of(topic, image, config).has_retention()
    }

    /// Returns the epoch that a member was last told.
    pub(crate) fn member_epoch(&self, member: &Str) -> i32 {
        self.told.get(member).map_or(self.epoch, |told| told.epoch)
    }

    /// Returns the partitions that this coordinator has last sent to a member.
    pub(crate) fn told_assignment(&self, member: &Str) -> &[(Uuid, Vec<i32>)] {
        self.told.get(member).map_or(&[], |told| &told.assignment)
    }

    fn is_stored_as(&self, other: &Self) -> bool {
        (
            self.epoch,
            &self.members,
            &self.partitions,
            &self.last_member,
        ) == (
            other.epoch,
            &other.members,
            &other.partitions,
            &other.last_member,
        )
    }

    fn apply(&mut self, change: Change) {
        match change {
            Change::Epoch(epoch) => (self.epoch, self.last_member) = epoch.unwrap_or_default(),
            Change::Member(id, Some(member)) => {
                self.subscribe(&id, &member.topics);
                self.members.insert(id, member);
            }
            Change::Member(id, None) => {
                self.subscribe(&id, &BTreeSet::new());
                self.members.remove(&id);
                self.told.remove(&id);
            }
            Change::Partition(key, header) => {
                self.edit_partition(key, |stored| stored.header = header)
            }
            Change::Block(key, index, records) => self.edit_partition(key, |stored| {
                // The copy does not keep a request's frame or a chunk of the log in memory.
                _ = match records {
                    Some(records) => stored
                        .blocks
                        .insert(index, Bytes::copy_from_slice(&records)),
                    None => stored.blocks.remove(&index),
                }
            }),
        }
    }

    fn edit_partition(&mut self, key: (Uuid, i32), edit: impl FnOnce(&mut StoredPartition)) {
        let stored = self.partitions.entry(key).or_default();
        edit(stored);
        if stored.header.is_none() && stored.blocks.is_empty() {
            self.partitions.remove(&key);
        }
    }
}

impl Groups {
    /// Applies a record from the log, if it is a share group's.
    pub(super) fn replay_share_group(&mut self, record: &StoredRecord) {
        if let Some((name, change)) = Change::read(record) {
            self.apply_to_share_group(&name, change);
        }
    }

    fn apply_to_share_group(&mut self, name: &Str, change: Change) {
        if !self.share_groups.contains_key(name) {
            self.share_groups
                .insert(name.detach(), ShareGroup::default());
        }
        if let Some(group) = self.share_groups.get_mut(name) {
            group.apply(change);
            if group.epoch == 0 && group.members.is_empty() && group.partitions.is_empty() {
                self.share_groups.remove(name);
            }
        }
    }

    /// Writes and applies all of the changes, or none.
    ///
    /// # Errors
    /// If a record does not fit into a batch.
    fn write_share(
        &mut self,
        name: &Str,
        changes: Vec<Change>,
        fx: &mut Effects,
    ) -> Result<(), Reject> {
        let records = Vec::from_iter(changes.iter().map(|change| change.record(name, fx.wall)));
        if !records.chunks(1).all(|record| fx.fits(record)) {
            return Err(Reject::new(
                ErrorCode::UnknownServerError,
                "a record of the group exceeds max.message.bytes of __consumer_offsets",
            ));
        }
        fx.records.extend(records);
        changes
            .into_iter()
            .for_each(|change| self.apply_to_share_group(name, change));
        Ok(())
    }

    /// Returns true if a group of another type has this id.
    fn is_other_than_share_group(&self, name: &Str) -> bool {
        self.groups.contains_key(name)
            || self.consumer_groups.contains_key(name)
            || self.streams_groups.contains_key(name)
            || self.has_offsets(name)
    }

    /// Returns a share group.
    ///
    /// # Errors
    /// `GROUP_ID_NOT_FOUND`.
    pub(crate) fn share_group(&self, name: &Str) -> Result<&ShareGroup, Reject> {
        self.share_groups.get(name).ok_or_else(|| {
            let why = if self.is_other_than_share_group(name) {
                "is not a share group"
            } else {
                "not found"
            };
            Reject::new(ErrorCode::GroupIdNotFound, format!("Group {name} {why}."))
        })
    }

    /// Returns the id of a share group that differs from the one in `other`.
    pub(super) fn differing_share_group<'a>(&'a self, other: &'a Self) -> Option<&'a Str> {
        self.share_groups
            .keys()
            .chain(other.share_groups.keys())
            .find(|name| {
                let both = self
                    .share_groups
                    .get(*name)
                    .zip(other.share_groups.get(*name));
                !both.is_some_and(|(group, written)| group.is_stored_as(written))
            })
    }
}
