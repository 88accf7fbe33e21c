//! Changes a consumer group: all of a request's changes take effect and are written, or none.
//!
//! The records of one edit can span several batches, and a failover can lose the later batches. So the order of the records makes
//! every prefix a valid group: the group epoch comes before the change that raises it, the target epoch after the targets, and a
//! member's subscription is written first and deleted last.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::group::{Checked, ConsumerGroup, MemberState, STATIC_LEAVE_EPOCH, Stored, Subscription};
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
    pub(super) group: &'a mut ConsumerGroup,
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
    pub(super) fn edit<T>(
        &mut self,
        name: &Str,
        fx: &mut Effects,
        change: impl FnOnce(&mut Edit<'_>) -> Result<T, Reject>,
    ) -> Result<T, Reject> {
        let (name, mut group) = self.consumer_groups.remove_entry(name).unwrap_or_else(|| {
            let name = name.detach();
            (name.clone(), ConsumerGroup::new(name))
        });
        let mut edit = Edit {
            group: &mut group,
            wall: fx.wall,
            records: Vec::new(),
            undo: Vec::new(),
            has_raised_epoch: false,
        };
        let result = change(&mut edit).and_then(|value| edit.check_sizes(fx).map(|()| value));
        match result {
            Ok(_) => edit.commit(fx),
            Err(_) => edit.roll_back(),
        }
        if group.stored != Stored::default() {
            self.consumer_groups.insert(name, group);
        }
        result
    }

    /// Runs a change that only removes things. It cannot fail, because tombstones are smaller than the records that they delete.
    pub(super) fn edit_to_remove(
        &mut self,
        name: &Str,
        fx: &mut Effects,
        change: impl FnOnce(&mut Edit<'_>),
    ) {
        let Some(group) = self.consumer_groups.get_mut(name) else {
            return;
        };
        let mut edit = Edit {
            group,
            wall: fx.wall,
            records: Vec::new(),
            undo: Vec::new(),
            has_raised_epoch: false,
        };
        change(&mut edit);
        edit.commit(fx);
        if group.stored == Stored::default() {
            self.consumer_groups.remove(name);
        }
    }
}

impl Edit<'_> {
    pub(super) fn write(&mut self, change: Change) {
        self.records
            .push(change.record(&self.group.name, self.wall));
        self.undo.push(self.group.apply(change));
    }

    /// Raises the group epoch, at most once in an edit.
    pub(super) fn raise_epoch(&mut self) {
        if !core::mem::replace(&mut self.has_raised_epoch, true) {
            let epoch = self.group.epoch().saturating_add(1);
            self.write(Change::Epoch(Some((epoch, self.wall))));
            self.group.checked.topics = None;
        }
    }

    /// Adds or updates a member. The group epoch rises if the assignor's input changes.
    pub(super) fn subscribe(&mut self, id: &Str, new: Subscription) {
        let old = self.group.members().get(id);
        if old == Some(&new) {
            return;
        }
        let has_same_regex = old.is_some_and(|old| old.regex == new.regex);
        let is_same = |old: &Subscription| {
            old.topics == new.topics && old.assignor == new.assignor && old.rack == new.rack
        };
        if !(has_same_regex && old.is_some_and(is_same)) {
            self.raise_epoch();
        }
        self.write(Change::Member(id.clone(), Some(new)));
        if !has_same_regex {
            self.drop_unused_regexes();
        }
    }

    /// Removes a member, which releases its partitions.
    pub(super) fn remove_member(&mut self, id: &Str) {
        if self.group.members().contains_key(id) {
            self.raise_epoch();
            self.erase_member(id);
            self.drop_unused_regexes();
        }
    }

    /// Gives a static member's subscription and partitions to its next process, without a rebalance.
    pub(super) fn replace_member(&mut self, old: &Str, new: &Str) {
        let member = self.group.members().get(old).cloned();
        let target = self.group.target(old).clone();
        let mut assignment = self.group.assignment(old).clone();
        (assignment.epoch, assignment.previous_epoch) = (0, 0);
        self.erase_member(old);
        self.write(Change::Member(new.clone(), member));
        self.write(Change::Target(new.clone(), Some(target)));
        self.write(Change::Assignment(new.clone(), Some(assignment)));
    }

    /// Deletes every record of the group.
    pub(super) fn erase(&mut self) {
        for id in Vec::from_iter(self.group.members().keys().cloned()) {
            self.erase_member(&id);
        }
        self.drop_unused_regexes();
        self.write(Change::TargetEpoch(None));
        self.write(Change::Epoch(None));
    }

    fn erase_member(&mut self, id: &Str) {
        self.write(Change::Assignment(id.clone(), None));
        self.write(Change::Target(id.clone(), None));
        self.write(Change::Member(id.clone(), None));
    }

    fn drop_unused_regexes(&mut self) {
        if self.group.stored.regexes.is_empty() {
            return;
        }
        let members = self.group.members().values();
        let used = BTreeSet::from_iter(members.filter_map(|member| member.regex.as_ref()));
        let regexes = self.group.stored.regexes.keys();
        for regex in Vec::from_iter(regexes.filter(|regex| !used.contains(regex)).cloned()) {
            self.group.checked.regexes.remove(&regex);
            self.write(Change::Regex(regex, None));
        }
    }

    fn check_sizes(&self, fx: &Effects) -> Result<(), Reject> {
        if self.records.chunks(1).all(|record| fx.fits(record)) {
            return Ok(());
        }
        Err(Reject::new(
            ErrorCode::UnknownServerError,
            "a member's subscription or assignment is larger than max.message.bytes of __consumer_offsets",
        ))
    }

    fn roll_back(self) {
        if !self.undo.is_empty() {
            self.group.checked = Checked::default();
        }
        for change in self.undo.into_iter().rev() {
            self.group.apply(change);
        }
    }

    /// Queues the records, and updates the timers of the members that they change.
    fn commit(self, fx: &mut Effects) {
        if self.records.is_empty() {
            return;
        }
        let group = self.group;
        fx.records.extend(self.records);
        for change in self.undo {
            let (Change::Member(id, _) | Change::Assignment(id, _)) = &change else {
                continue;
            };
            let Some(member) = group.members().get(id) else {
                fx.disarm(group.session_timer(fx.log, id));
                fx.disarm(group.rebalance_timer(fx.log, id));
                group.expected.remove(id);
                continue;
            };
            if member.classic.is_none() && matches!(change, Change::Assignment(..)) {
                group.watch_revocation(id, fx);
            }
        }
        let (state, epoch) = (group.state(), group.epoch());
        if group.stored.epoch.is_some() && group.logged.replace((state, epoch)) != group.logged {
            fx.notes.push(Note::ConsumerGroupStateChanged {
                group: group.name.clone(),
                state,
                epoch,
                members: group.members().len(),
            });
        }
    }
}

impl ConsumerGroup {
    /// Starts the rebalance timeout of a member that must revoke partitions, and otherwise cancels it.
    pub(super) fn watch_revocation(&self, id: &Str, fx: &mut Effects) {
        let (timer, assignment) = (self.rebalance_timer(fx.log, id), self.assignment(id));
        let must_revoke =
            assignment.state == MemberState::Unrevoked && assignment.epoch != STATIC_LEAVE_EPOCH;
        match self.members().get(id).filter(|_| must_revoke) {
            Some(member) => fx.arm(timer, member.rebalance_timeout()),
            None => fx.disarm(timer),
        }
    }
}
