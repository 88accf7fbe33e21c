//! The edits of a consumer group.
//!
//! The records of one edit can span several batches, and a failover can lose the later batches. So the order of the records makes
//! every prefix a valid group: the group epoch comes before the change that raises it, the target epoch after the targets, and a
//! member's subscription is written first and deleted last.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::group::{Checked, ConsumerGroup, Stored, Subscription};
use super::records::Change;
use crate::coordinator::modern::{GroupChange, Members};
use crate::coordinator::{Effects, Groups, modern};
use crate::notice::Notice;
use crate::records::build::NewRecord;
use crate::records::read::StoredRecord;
use crate::time::Wall;
use crate::wire::Str;

/// A group that is being changed.
pub(super) type Edit<'a> = modern::Edit<'a, Change>;

impl GroupChange for Change {
    type Group = ConsumerGroup;

    const LARGE_PARTS: &'static str = "a member's subscription or assignment";

    fn new_group(name: Str) -> ConsumerGroup {
        ConsumerGroup::new(name)
    }

    fn groups(all: &mut Groups) -> &mut BTreeMap<Str, ConsumerGroup> {
        &mut all.consumer_groups
    }

    fn is_deleted(group: &ConsumerGroup) -> bool {
        group.stored == Stored::default()
    }

    fn decode(record: &StoredRecord) -> Option<(Str, Self)> {
        Self::read(record)
    }

    fn encode(&self, group: &Str, wall: Wall) -> NewRecord {
        self.record(group, wall)
    }

    fn apply_to(self, group: &mut ConsumerGroup) -> Self {
        group.apply(self)
    }

    fn on_committed(group: &mut ConsumerGroup, undo: Vec<Self>, fx: &mut Effects) {
        for change in undo {
            let (Self::Member(id, _) | Self::Assignment(id, _)) = &change else {
                continue;
            };
            let Some(member) = group.members().get(id) else {
                fx.disarm(group.session_timer(fx.log, id));
                fx.disarm(group.rebalance_timer(fx.log, id));
                group.expected.remove(id);
                continue;
            };
            if member.classic.is_none() && matches!(change, Self::Assignment(..)) {
                group.watch_revocation(id, fx);
            }
        }
        let (state, epoch) = (group.state(), group.epoch());
        if group.stored.epoch.is_some() && group.logged.replace((state, epoch)) != group.logged {
            fx.notes.push(Notice::ConsumerGroupStateChanged {
                group: group.name.clone(),
                state,
                epoch,
                members: group.members().len(),
            });
        }
    }

    fn on_rolled_back(group: &mut ConsumerGroup, had_changes: bool) {
        if had_changes {
            group.checked = Checked::default();
        }
    }
}

impl Edit<'_> {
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
        if self.group.stored.regexes.is_empty() && self.group.checked.matching.is_empty() {
            return;
        }
        let members = self.group.stored.members.values();
        let used = BTreeSet::from_iter(members.filter_map(|member| member.regex.as_ref()));
        (self.group.checked.matching).retain(|regex, _| used.contains(regex));
        let regexes = self.group.stored.regexes.keys();
        for regex in Vec::from_iter(regexes.filter(|regex| !used.contains(regex)).cloned()) {
            self.group.checked.regexes.remove(&regex);
            self.group.checked.topic_changes.remove(&regex);
            self.write(Change::Regex(regex, None));
        }
    }
}
