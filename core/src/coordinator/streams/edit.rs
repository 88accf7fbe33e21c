//! Changes a Streams group: all of a request's changes take effect and are written, or none.
//!
//! The records of one edit can span several batches, and a failover can lose the later batches. So the order of the records makes
//! every prefix a valid group: the topology comes before any member, the group epoch before the change that raises it, the target
//! epoch after the targets, and a member's own record is written first and deleted last.

use alloc::vec::Vec;

use super::group::{Assignment, Basis, Epoch, Member, STATIC_LEAVE_EPOCH, Stored, StreamsGroup};
use super::records::Change;
use crate::controller::Reject;
use crate::coordinator::{Effects, Groups};
use crate::error::ErrorCode;
use crate::output::Note;
use crate::records::build::NewRecord;
use crate::time::Wall;
use crate::wire::Str;

/// A group that is being changed.
pub(super) struct Edit<'a> {
    pub(super) group: &'a mut StreamsGroup,
    pub(super) wall: Wall,
    records: Vec<NewRecord>,
    undo: Vec<Change>,
    has_raised_epoch: bool,
}

impl Groups {
    /// Runs `change` on a group, which is created if it does not exist.
    ///
    /// # Errors
    /// The error of `change`, or that a record is too large. The group is then as it was.
    pub(super) fn edit_streams_group<T>(
        &mut self,
        name: &Str,
        fx: &mut Effects,
        change: impl FnOnce(&mut Edit<'_>) -> Result<T, Reject>,
    ) -> Result<T, Reject> {
        let known = self.streams_groups.remove(name);
        let mut group = known.unwrap_or_else(|| StreamsGroup::new(name.detach()));
        let mut edit = Edit::new(&mut group, fx.wall);
        let result = change(&mut edit).and_then(|value| edit.check_sizes(fx).map(|()| value));
        match result {
            Ok(_) => edit.commit(fx),
            Err(_) => edit.roll_back(),
        }
        if group.stored != Stored::default() {
            self.streams_groups.insert(group.name.clone(), group);
        }
        result
    }

    /// Runs a change that only removes things. It cannot fail, because tombstones are smaller than the records that they delete.
    pub(super) fn shrink_streams_group(
        &mut self,
        name: &Str,
        fx: &mut Effects,
        change: impl FnOnce(&mut Edit<'_>),
    ) {
        let Some(group) = self.streams_groups.get_mut(name) else {
            return;
        };
        let mut edit = Edit::new(group, fx.wall);
        change(&mut edit);
        edit.commit(fx);
        if group.stored == Stored::default() {
            self.streams_groups.remove(name);
        }
    }
}

impl<'a> Edit<'a> {
    fn new(group: &'a mut StreamsGroup, wall: Wall) -> Self {
        Self {
            group,
            wall,
            records: Vec::new(),
            undo: Vec::new(),
            has_raised_epoch: false,
        }
    }

    pub(super) fn write(&mut self, change: Change) {
        self.records
            .push(change.record(&self.group.name, self.wall));
        self.undo.push(self.group.apply(change));
    }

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

    fn check_sizes(&self, fx: &Effects) -> Result<(), Reject> {
        if self.records.chunks(1).all(|record| fx.fits(record)) {
            return Ok(());
        }
        Err(Reject::new(
            ErrorCode::UnknownServerError,
            "the topology, a member or its assignment is larger than max.message.bytes of __consumer_offsets",
        ))
    }

    fn roll_back(self) {
        let group = self.group;
        for change in self.undo.into_iter().rev() {
            group.apply(change);
        }
        let members = &group.stored.members;
        let progress = &mut group.transient.progress;
        progress.retain(|id, _| members.contains_key(id));
    }

    /// Queues the records, and updates the timers and the transient state that depend on them.
    fn commit(self, fx: &mut Effects) {
        if self.records.is_empty() {
            return;
        }
        let group = self.group;
        fx.records.extend(self.records);
        for change in self.undo {
            match change {
                Change::Member(id, _) if !group.has_member(&id) => {
                    fx.disarm(group.session_timer(fx.log, &id));
                    group.transient.progress.remove(&id);
                }
                Change::Assignment(id, _) => group.watch_revocation(&id, fx),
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
            fx.notes.push(Note::StreamsGroupStateChanged {
                group: group.name.clone(),
                state,
                epoch,
                members: group.stored.members.len(),
            });
        }
    }
}
