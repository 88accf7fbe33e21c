//! The edits of a Streams group.
//!
//! The records of one edit can span several batches, and a failover can lose the later batches. So the order of the records makes
//! every prefix a valid group: the topology comes before any member, the group epoch before the change that raises it, the target
//! epoch after the targets, and a member's own record is written first and deleted last.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::group::{Assignment, Basis, Epoch, Member, Stored, StreamsGroup};
use super::records::Change;
use crate::coordinator::modern::{GroupChange, Members, STATIC_LEAVE_EPOCH};
use crate::coordinator::{Effects, Groups, modern};
use crate::notice::Notice;
use crate::records::build::NewRecord;
use crate::records::read::StoredRecord;
use crate::time::Wall;
use crate::wire::Str;

/// A group that is being changed.
pub(super) type Edit<'a> = modern::Edit<'a, Change>;

impl GroupChange for Change {
    type Group = StreamsGroup;

    const LARGE_PARTS: &'static str = "the topology, a member or its assignment";

    fn new_group(name: Str) -> StreamsGroup {
        StreamsGroup::new(name)
    }

    fn groups(all: &mut Groups) -> &mut BTreeMap<Str, StreamsGroup> {
        &mut all.streams_groups
    }

    fn is_deleted(group: &StreamsGroup) -> bool {
        group.stored == Stored::default()
    }

    fn decode(record: &StoredRecord) -> Option<(Str, Self)> {
        Self::read(record)
    }

    fn encode(&self, group: &Str, wall: Wall) -> NewRecord {
        self.record(group, wall)
    }

    fn apply_to(self, group: &mut StreamsGroup) -> Self {
        group.apply(self)
    }

    fn on_committed(group: &mut StreamsGroup, undo: Vec<Self>, fx: &mut Effects) {
        for change in undo {
            match change {
                Self::Member(id, _) if !group.has_member(&id) => {
                    fx.disarm(group.session_timer(fx.log, &id));
                    group.transient.progress.remove(&id);
                }
                Self::Assignment(id, _) => group.watch_revocation(&id, fx),
                _ => {}
            }
        }
        group.transient.endpoint_epoch = None;
        // The application has shut down, and may be started again.
        let mut members = group.stored.members.keys();
        if members.all(|id| group.assignment(id).epoch == STATIC_LEAVE_EPOCH) {
            group.transient.shutdown_by = None;
        }
        let (state, epoch) = (group.state(), group.epoch());
        let logged = group.transient.logged.replace((state, epoch));
        if group.stored.epoch.is_some() && logged != Some((state, epoch)) {
            fx.notes.push(Notice::StreamsGroupStateChanged {
                group: group.name.clone(),
                state,
                epoch,
                members: group.stored.members.len(),
            });
        }
    }

    fn on_rolled_back(group: &mut StreamsGroup, _: bool) {
        let members = &group.stored.members;
        (group.transient.progress).retain(|id, _| members.contains_key(id));
    }
}

impl Edit<'_> {
    /// Starts a group epoch with this basis. Within one edit the epoch rises only once.
    pub(super) fn begin_epoch(&mut self, basis: Basis) {
        let has_raised = core::mem::replace(&mut self.has_raised_epoch, true);
        if !has_raised || basis != self.group.basis() {
            self.write(Change::Epoch(Some(Epoch {
                number: self.group.epoch().saturating_add(i32::from(!has_raised)),
                began: self.wall,
                basis,
            })));
        }
    }

    /// Adds or updates a member. The group epoch rises if the assignor's input changes.
    pub(super) fn set_member(&mut self, id: &Str, new: Member) {
        let old = self.group.stored.members.get(id);
        if old == Some(&new) {
            return;
        }
        if old.is_none_or(|old| old.process != new.process) {
            self.begin_epoch(self.group.basis());
        }
        self.write(Change::Member(id.clone(), Some(new)));
    }

    /// Removes a member, which releases its tasks.
    pub(super) fn remove_member(&mut self, id: &Str) {
        if self.group.has_member(id) {
            self.begin_epoch(self.group.basis());
            self.erase_member(id);
        }
    }

    /// Gives a static member's tasks to its successor. The assignor runs, and moves nothing if both have the same process id.
    pub(super) fn replace_member(&mut self, old: &Str, new: &Str, member: Member) {
        let target = self.group.target(old).clone();
        let mut assignment = Assignment::default();
        // In another process, another thread may hold some of these tasks.
        let before = self.group.stored.members.get(old);
        if before.is_some_and(|before| before.process == member.process) {
            assignment.assigned = self.group.assignment(old).assigned.clone();
        }
        // If a failover loses the new member's target, the higher epoch makes the next coordinator compute it again.
        self.begin_epoch(self.group.basis());
        self.erase_member(old);
        self.write(Change::Member(new.clone(), Some(member)));
        self.write(Change::Target(new.clone(), Some(target)));
        self.write(Change::Assignment(new.clone(), Some(assignment)));
    }

    /// Deletes every record of an empty group.
    pub(super) fn erase(&mut self) {
        self.write(Change::TargetEpoch(None));
        self.write(Change::Topology(None));
        self.write(Change::Epoch(None));
    }

    fn erase_member(&mut self, id: &Str) {
        self.write(Change::Assignment(id.clone(), None));
        self.write(Change::Target(id.clone(), None));
        self.write(Change::Member(id.clone(), None));
    }
}
