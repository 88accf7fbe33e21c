//! The state of a consumer group.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use super::batching::Series;
use super::records::Change;
use crate::coordinator::Committer;
use crate::coordinator::assignor::RackSet;
use crate::coordinator::modern::{MemberInfo, Members, replace};
use crate::error::ErrorCode;
use crate::ids::MetaIndex;
use crate::mutant;
use crate::notice::GroupState;
use crate::time::Wall;
use crate::wire::{Str, Uuid};

/// Topic ids and partition numbers.
pub type Partitions = BTreeSet<(Uuid, i32)>;

/// Partitions, each with the member epoch in which the member got it (KIP-1251).
pub(super) type Held = BTreeMap<(Uuid, i32), i32>;

/// What a member has told the coordinator about itself.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Subscription {
    /// `group.instance.id` of a static member.
    pub instance: Option<Str>,
    /// `client.rack`.
    pub rack: Option<Str>,
    /// `client.id`.
    pub client_id: Str,
    /// Where it connects from.
    pub client_host: Str,
    /// The topics that it subscribes to by name.
    pub topics: BTreeSet<Str>,
    /// The pattern that it subscribes to, in addition. Never empty.
    pub regex: Option<Str>,
    /// How long it may take to revoke partitions.
    pub rebalance_timeout_ms: i32,
    /// `group.remote.assignor`.
    pub assignor: Option<Str>,
    /// Set if the member uses JoinGroup and SyncGroup.
    pub classic: Option<ClassicClient>,
}

/// What only a member with the classic protocol has.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ClassicClient {
    /// The `session.timeout.ms` of its JoinGroup.
    pub session_timeout_ms: i32,
    /// Its assignors and their metadata, in order of preference.
    pub protocols: Vec<(Str, Bytes)>,
}

/// How far a member is on the way to the target of its epoch. The numbers are Kafka's.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum MemberState {
    /// It has all of that target.
    #[default]
    Stable = 0,
    /// It must revoke partitions before its epoch advances.
    Unrevoked = 1,
    /// It waits for partitions that other members still own.
    Unreleased = 2,
}

/// The partitions that a member owns.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Assignment {
    /// The member epoch.
    pub epoch: i32,
    /// The epoch before the last change. The member still uses it if the response was lost.
    pub previous_epoch: i32,
    /// Its progress.
    pub state: MemberState,
    /// What it may consume, each with the epoch in which it got the partition.
    pub assigned: Held,
    /// What it must give up. It owns these partitions until it confirms that.
    pub revoking: Held,
}

static UNASSIGNED: Assignment = Assignment {
    epoch: 0,
    previous_epoch: 0,
    state: MemberState::Stable,
    assigned: Held::new(),
    revoking: Held::new(),
};

static NO_PARTITIONS: Partitions = Partitions::new();

/// The topics that a pattern matched.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Matches {
    pub(super) topics: BTreeSet<Str>,
    pub(super) resolved_at: Wall,
}

/// What the records say, with one field for each type of record.
///
/// No field depends on another, because compaction removes older records: a member's assignment can be read before its
/// subscription, and a partition's new owner before its old owner has released it (KAFKA-19862).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Stored {
    /// The group epoch, and when it began.
    pub(super) epoch: Option<(i32, Wall)>,
    pub(super) target_epoch: Option<i32>,
    pub(super) members: BTreeMap<Str, Subscription>,
    pub(super) targets: BTreeMap<Str, Partitions>,
    pub(super) assignments: BTreeMap<Str, Assignment>,
    pub(super) regexes: BTreeMap<Str, Matches>,
}

/// Which metadata the stored state was last checked against. Forgetting it only repeats the checks.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Checked {
    /// The ids and partition counts of the topics that the target assignment covers.
    pub(super) topics: Option<(MetaIndex, Vec<(Uuid, i32)>)>,
    /// The racks of those topics' replicas, if members have racks.
    pub(super) replica_racks: Vec<Vec<RackSet>>,
    /// For each pattern, a hash of the ids of all topics that it was matched against.
    pub(super) regexes: BTreeMap<Str, (MetaIndex, u64)>,
    pub(super) matching: BTreeMap<Str, super::regex::Matching>,
    /// The departures that the target assignment does not reflect yet.
    pub(super) departures: Option<Series>,
    /// For each pattern, the changes of topics that it was not matched against yet, with the latest hash of their ids.
    pub(super) topic_changes: BTreeMap<Str, (u64, Series)>,
}

/// The request that a classic member must send within its rebalance timeout.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Expected {
    Join,
    Sync,
}

/// A consumer group (KIP-848).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct ConsumerGroup {
    pub(super) name: Str,
    pub(super) stored: Stored,
    /// How many members own each partition. More than one only while the log is being loaded.
    owners: BTreeMap<(Uuid, i32), usize>,
    /// How many members and patterns name each topic.
    subscribers: BTreeMap<Str, usize>,
    pub(super) checked: Checked,
    pub(super) expected: BTreeMap<Str, Expected>,
    /// The state and the epoch that were last logged.
    pub(super) logged: Option<(GroupState, i32)>,
}

impl ConsumerGroup {
    pub(super) fn new(name: Str) -> Self {
        Self {
            name,
            ..Self::default()
        }
    }

    /// Returns the group epoch.
    pub fn epoch(&self) -> i32 {
        self.stored.epoch.map_or(0, |(epoch, _)| epoch)
    }

    /// Returns the group epoch for which the target assignment was computed.
    pub fn target_epoch(&self) -> i32 {
        self.stored.target_epoch.unwrap_or(0)
    }

    /// Returns the members by id.
    pub fn members(&self) -> &BTreeMap<Str, Subscription> {
        &self.stored.members
    }

    /// Returns what a member owns.
    pub fn assignment(&self, member: &str) -> &Assignment {
        self.stored.assignments.get(member).unwrap_or(&UNASSIGNED)
    }

    /// Returns what a member should own.
    pub fn target(&self, member: &str) -> &Partitions {
        self.stored.targets.get(member).unwrap_or(&NO_PARTITIONS)
    }

    /// Returns the group's state.
    pub fn state(&self) -> GroupState {
        if self.members().is_empty() {
            GroupState::Empty
        } else if self.epoch() > self.target_epoch() {
            GroupState::Assigning
        } else if self.members().keys().all(|id| self.is_reconciled(id)) {
            GroupState::Stable
        } else {
            GroupState::Reconciling
        }
    }

    pub(super) fn is_reconciled(&self, member: &str) -> bool {
        let assignment = self.assignment(member);
        assignment.state == MemberState::Stable && assignment.epoch == self.target_epoch()
    }

    /// Returns when the last member left, if the group is empty.
    pub(in crate::coordinator) fn emptied(&self) -> Option<Wall> {
        let since = self.stored.epoch.map_or(Wall(i64::MIN), |(_, since)| since);
        self.members().is_empty().then_some(since)
    }

    /// Returns the names of the topics that any member subscribes to, by name or by pattern.
    pub(in crate::coordinator) fn subscribed_topics(&self) -> impl Iterator<Item = &Str> + '_ {
        self.subscribers.keys()
    }

    /// Returns true if both groups would be written as the same records.
    pub(in crate::coordinator) fn is_stored_as(&self, other: &Self) -> bool {
        self.stored == other.stored
    }

    /// Returns true if a member other than `member` owns the partition.
    pub(super) fn is_owned_by_another(&self, member: &str, partition: &(Uuid, i32)) -> bool {
        let own = self.assignment(member);
        let is_own = own.assigned.contains_key(partition) || own.revoking.contains_key(partition);
        self.owners.get(partition).copied().unwrap_or(0) > usize::from(is_own)
    }

    /// Checks a commit for `partitions`, as [`Members::fence_commit`].
    pub(crate) fn check_commit(
        &self,
        by: &Committer<'_>,
        version: i16,
        partitions: impl Iterator<Item = (Uuid, i32)>,
    ) -> Result<(), ErrorCode> {
        let own = self.assignment(by.member);
        let since = |one| {
            own.assigned
                .get(&one)
                .or_else(|| own.revoking.get(&one))
                .copied()
        };
        let checked = self.fence_commit(by, version, partitions.map(since));
        mutant!(ConsumerCommitOfAnyEpoch => if matches!(checked, Err(ErrorCode::StaleMemberEpoch | ErrorCode::IllegalGeneration)) { return Ok(()) });
        checked
    }

    /// Applies a change, and returns the change that undoes it.
    pub(super) fn apply(&mut self, change: Change) -> Change {
        let stored = &mut self.stored;
        match change {
            Change::Epoch(new) => Change::Epoch(core::mem::replace(&mut stored.epoch, new)),
            Change::TargetEpoch(new) => {
                Change::TargetEpoch(core::mem::replace(&mut stored.target_epoch, new))
            }
            Change::Target(id, new) => {
                let old = replace(&mut stored.targets, &id, new);
                Change::Target(id, old)
            }
            Change::Member(id, new) => {
                count_in(
                    &mut self.subscribers,
                    new.iter().flat_map(|new| &new.topics),
                );
                let old = replace(&mut stored.members, &id, new);
                count_out(
                    &mut self.subscribers,
                    old.iter().flat_map(|old| &old.topics),
                );
                Change::Member(id, old)
            }
            Change::Regex(regex, new) => {
                count_in(
                    &mut self.subscribers,
                    new.iter().flat_map(|new| &new.topics),
                );
                let old = replace(&mut stored.regexes, &regex, new);
                count_out(
                    &mut self.subscribers,
                    old.iter().flat_map(|old| &old.topics),
                );
                Change::Regex(regex, old)
            }
            Change::Assignment(id, new) => {
                count_in(&mut self.owners, new.iter().flat_map(Assignment::owned));
                let old = replace(&mut stored.assignments, &id, new);
                count_out(&mut self.owners, old.iter().flat_map(Assignment::owned));
                mutant!(ConsumerReleaseForgetsNewOwner => {
                    let kept = stored.assignments.get(&id).unwrap_or(&UNASSIGNED);
                    for partition in old.iter().flat_map(Assignment::owned) {
                        if !kept.owned().any(|kept| kept == partition) {
                            self.owners.remove(partition);
                        }
                    }
                });
                Change::Assignment(id, old)
            }
        }
    }
}

impl Members for ConsumerGroup {
    fn name(&self) -> &Str {
        &self.name
    }

    fn member_ids(&self) -> impl Iterator<Item = &Str> {
        self.stored.members.keys()
    }

    fn member_info(&self, id: &str) -> Option<MemberInfo<'_>> {
        let (member, assignment) = (self.stored.members.get(id)?, self.assignment(id));
        Some(MemberInfo {
            instance: member.instance.as_ref(),
            is_classic: member.classic.is_some(),
            rebalance_timeout_ms: member.rebalance_timeout_ms,
            epoch: assignment.epoch,
            state: assignment.state,
        })
    }

    fn static_member(&self, instance: &Str) -> Option<&Str> {
        let mut members = self.stored.members.iter();
        Some(
            members
                .find(|(_, member)| member.instance.as_ref() == Some(instance))?
                .0,
        )
    }
}

impl Assignment {
    fn owned(&self) -> impl Iterator<Item = &(Uuid, i32)> + '_ {
        self.assigned.keys().chain(self.revoking.keys())
    }
}

impl Subscription {
    pub(super) fn rebalance_timeout(&self) -> Duration {
        millis(self.rebalance_timeout_ms)
    }
}

pub(super) fn millis(ms: i32) -> Duration {
    Duration::from_millis(ms.max(0) as u64)
}

fn count_in<'a, K: Ord + Clone + 'a>(
    counts: &mut BTreeMap<K, usize>,
    keys: impl Iterator<Item = &'a K>,
) {
    for key in keys {
        *counts.entry(key.clone()).or_default() += 1;
    }
}

fn count_out<'a, K: Ord + 'a>(counts: &mut BTreeMap<K, usize>, keys: impl Iterator<Item = &'a K>) {
    for key in keys {
        match counts.get_mut(key) {
            Some(count) if *count > 1 => *count -= 1,
            _ => _ = counts.remove(key),
        }
    }
}
