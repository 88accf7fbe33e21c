//! The state of a Streams group.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::layout::Layout;
use super::records::Change;
use super::topology::Topology;
use crate::coordinator::modern::{MemberInfo, Members, replace};
use crate::coordinator::{Committer, MemberState};
use crate::error::ErrorCode;
use crate::ids::MetaIndex;
use crate::mutant;
use crate::notice::GroupState;
use crate::time::Wall;
use crate::wire::Str;

/// A subtopology id and a partition number. The task reads that partition of each input topic of the subtopology.
pub(super) type Task = (Str, i32);

/// A member's target, or what it reports to own.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Tasks {
    pub(super) active: BTreeSet<Task>,
    pub(super) standby: BTreeSet<Task>,
}

/// Tasks that a member was given.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Held {
    /// Each with the member epoch in which the member got it.
    pub(super) active: BTreeMap<Task, i32>,
    pub(super) standby: BTreeSet<Task>,
}

/// What a member has told the coordinator about itself. A member is one stream thread.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Member {
    pub(super) instance: Option<Str>,
    pub(super) rack: Option<Str>,
    pub(super) client_id: Str,
    pub(super) client_host: Str,
    pub(super) rebalance_timeout_ms: i32,
    pub(super) topology_epoch: i32,
    /// The threads of one process share this id, and a state directory.
    pub(super) process: Str,
    /// The host and the port of `application.server`.
    pub(super) endpoint: Option<(Str, u16)>,
    pub(super) tags: Vec<(Str, Str)>,
}

/// The tasks that a member owns.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Assignment {
    pub(super) epoch: i32,
    /// The epoch before the last change. The member still uses it if the response was lost.
    pub(super) previous_epoch: i32,
    pub(super) state: MemberState,
    pub(super) assigned: Held,
    /// What the member must give up. It owns these tasks until it confirms that.
    pub(super) revoking: Held,
}

const NOTHING_HELD: Held = Held {
    active: BTreeMap::new(),
    standby: BTreeSet::new(),
};

static UNASSIGNED: Assignment = Assignment {
    epoch: 0,
    previous_epoch: 0,
    state: MemberState::Stable,
    assigned: NOTHING_HELD,
    revoking: NOTHING_HELD,
};

static NO_TASKS: Tasks = Tasks {
    active: BTreeSet::new(),
    standby: BTreeSet::new(),
};

/// What a target assignment depends on besides the members. It is stored, so a new coordinator notices what has changed meanwhile.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Basis {
    /// The topology's epoch, if all of its topics exist with the right partition counts.
    pub(super) validated_topology: Option<i32>,
    /// [`Layout::hash`], or 0 while no tasks are assigned.
    pub(super) layout_hash: i64,
    pub(super) standby_replicas: u32,
}

/// A group epoch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Epoch {
    pub(super) number: i32,
    pub(super) began: Wall,
    pub(super) basis: Basis,
}

/// What the records say, with one field for each type of record. No field depends on another, because compaction removes older records.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Stored {
    pub(super) epoch: Option<Epoch>,
    pub(super) topology: Option<Arc<Topology>>,
    pub(super) target_epoch: Option<i32>,
    pub(super) members: BTreeMap<Str, Member>,
    pub(super) targets: BTreeMap<Str, Tasks>,
    pub(super) assignments: BTreeMap<Str, Assignment>,
}

/// How far a member has read the changelogs of its tasks, and where they end.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Progress {
    pub(super) offsets: BTreeMap<Task, i64>,
    pub(super) end_offsets: BTreeMap<Task, i64>,
}

/// What a new coordinator does not know.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Transient {
    /// The layout, and the metadata that it was derived from.
    pub(super) layout: Option<(MetaIndex, Arc<Layout>)>,
    /// When the first member joined, until the initial rebalance delay is over.
    pub(super) first_join: Option<Wall>,
    /// The member that has asked the whole application to shut down.
    pub(super) shutdown_by: Option<Str>,
    /// Why the controller rejected the last attempt to create internal topics.
    pub(super) creation_error: Option<String>,
    /// Identifies the current map from endpoints to partitions, if a member has been sent it.
    pub(super) endpoint_epoch: Option<i32>,
    pub(super) progress: BTreeMap<Str, Progress>,
    /// The state and the epoch that were last logged.
    pub(super) logged: Option<(GroupState, i32)>,
}

/// A Streams group (KIP-1071).
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct StreamsGroup {
    pub(super) name: Str,
    pub(super) stored: Stored,
    /// Each task with the ids of the members that own it, in either role.
    holders: BTreeSet<(Task, Str)>,
    pub(super) transient: Transient,
}

impl StreamsGroup {
    pub(super) fn new(name: Str) -> Self {
        Self {
            name,
            ..Self::default()
        }
    }

    /// Returns the group epoch.
    pub fn epoch(&self) -> i32 {
        self.stored.epoch.map_or(0, |epoch| epoch.number)
    }

    /// Returns true if the group has a member with this id.
    pub fn has_member(&self, id: &str) -> bool {
        self.stored.members.contains_key(id)
    }

    /// Returns the group's state.
    pub fn state(&self) -> GroupState {
        let basis = self.basis();
        if self.is_empty() {
            GroupState::Empty
        } else if basis.validated_topology.is_none() {
            GroupState::NotReady
        } else if basis.layout_hash == 0 || self.epoch() > self.target_epoch() {
            GroupState::Assigning
        } else if self.stored.members.keys().all(|id| self.is_reconciled(id)) {
            GroupState::Stable
        } else {
            GroupState::Reconciling
        }
    }

    pub(in crate::coordinator) fn is_empty(&self) -> bool {
        self.stored.members.is_empty()
    }

    pub(super) fn basis(&self) -> Basis {
        self.stored.epoch.map(|one| one.basis).unwrap_or_default()
    }

    pub(super) fn target_epoch(&self) -> i32 {
        self.stored.target_epoch.unwrap_or(0)
    }

    pub(super) fn assignment(&self, member: &str) -> &Assignment {
        self.stored.assignments.get(member).unwrap_or(&UNASSIGNED)
    }

    pub(super) fn target(&self, member: &str) -> &Tasks {
        self.stored.targets.get(member).unwrap_or(&NO_TASKS)
    }

    pub(super) fn is_reconciled(&self, member: &str) -> bool {
        let assignment = self.assignment(member);
        assignment.state == MemberState::Stable && assignment.epoch == self.target_epoch()
    }

    /// Returns when the last member left, if the group is empty.
    pub(in crate::coordinator) fn emptied(&self) -> Option<Wall> {
        let since = self.stored.epoch.map_or(Wall(i64::MIN), |one| one.began);
        self.is_empty().then_some(since)
    }

    /// Returns the source and repartition topics, unless the group is empty.
    pub(in crate::coordinator) fn subscribed_topics(&self) -> BTreeSet<Str> {
        let topology = self.stored.topology.iter().filter(|_| !self.is_empty());
        topology.flat_map(|one| one.inputs()).cloned().collect()
    }

    /// Returns the ids of the members that own a task, in either role.
    pub(super) fn holders<'a>(&'a self, task: &'a Task) -> impl Iterator<Item = &'a Str> {
        let from = self.holders.range((task.clone(), Str::default())..);
        from.take_while(move |(one, _)| one == task)
            .map(|(_, id)| id)
    }

    /// Checks a commit for `partitions`, as [`Members::fence_commit`]. A member owns the partitions of its active tasks.
    pub(crate) fn check_commit<'a>(
        &self,
        by: &Committer<'_>,
        version: i16,
        partitions: impl Iterator<Item = (&'a Str, i32)>,
    ) -> Result<(), ErrorCode> {
        let since = |(topic, partition): (&Str, i32)| {
            let reader = self.stored.topology.as_ref()?.reader(topic)?;
            (self.assignment(by.member)).active_since(&(reader.clone(), partition))
        };
        let checked = self.fence_commit(by, version, partitions.map(since));
        mutant!(StreamsCommitOfAnyEpoch => if matches!(checked, Err(ErrorCode::StaleMemberEpoch | ErrorCode::IllegalGeneration)) { return Ok(()) });
        checked
    }

    /// Applies a change, and returns the change that undoes it.
    pub(super) fn apply(&mut self, change: Change) -> Change {
        let stored = &mut self.stored;
        match change {
            Change::Epoch(new) => Change::Epoch(core::mem::replace(&mut stored.epoch, new)),
            Change::Topology(new) => {
                self.transient.layout = None;
                Change::Topology(core::mem::replace(&mut stored.topology, new))
            }
            Change::TargetEpoch(new) => {
                Change::TargetEpoch(core::mem::replace(&mut stored.target_epoch, new))
            }
            Change::Member(id, new) => {
                let old = replace(&mut stored.members, &id, new);
                Change::Member(id, old)
            }
            Change::Target(id, new) => {
                let old = replace(&mut stored.targets, &id, new);
                Change::Target(id, old)
            }
            Change::Assignment(id, new) => {
                let old = replace(&mut stored.assignments, &id, new);
                for task in old.iter().flat_map(Assignment::owned) {
                    self.holders.remove(&(task.clone(), id.clone()));
                }
                let new = stored.assignments.get(&id).into_iter();
                let owned = new.flat_map(Assignment::owned);
                self.holders
                    .extend(owned.map(|task| (task.clone(), id.clone())));
                Change::Assignment(id, old)
            }
        }
    }
}

impl Members for StreamsGroup {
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
            is_classic: false,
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
    fn owned(&self) -> impl Iterator<Item = &Task> {
        let both = [&self.assigned, &self.revoking].into_iter();
        both.flat_map(|held| held.active.keys().chain(&held.standby))
    }

    /// Returns the epoch since which the member owns an active task, if it does.
    pub(super) fn active_since(&self, task: &Task) -> Option<i32> {
        let since = self.assigned.active.get(task);
        since.or_else(|| self.revoking.active.get(task)).copied()
    }
}

impl Held {
    pub(super) fn contains(&self, task: &Task) -> bool {
        self.active.contains_key(task) || self.standby.contains(task)
    }
}

/// Groups sorted tasks by their subtopology, and makes a row of each group.
pub(super) fn by_subtopology<'a, R>(
    tasks: impl IntoIterator<Item = &'a Task>,
    row: impl Fn(Str, Vec<i32>) -> R,
) -> Vec<R> {
    let mut groups: Vec<(&Str, Vec<i32>)> = Vec::new();
    for (id, partition) in tasks {
        match groups.last_mut() {
            Some((last, partitions)) if *last == id => partitions.push(*partition),
            _ => groups.push((id, Vec::from([*partition]))),
        }
    }
    let groups = groups.into_iter();
    groups
        .map(|(id, partitions)| row(id.clone(), partitions))
        .collect()
}
