//! Changes a group: all of a request's changes take effect and are written, or none.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;

use super::Members;
use crate::coordinator::{Effects, Groups};
use crate::error::{ErrorCode, Reject};
use crate::records::build::NewRecord;
use crate::records::read::StoredRecord;
use crate::time::Wall;
use crate::wire::Str;

/// One record of a type of group.
pub(in crate::coordinator) trait GroupChange: Sized {
    type Group: Members;

    /// What can make a record too large, for the error message.
    const LARGE_PARTS: &'static str;

    fn new_group(name: Str) -> Self::Group;

    fn groups(all: &mut Groups) -> &mut BTreeMap<Str, Self::Group>;

    /// Returns true if the log has no live record of the group.
    fn is_deleted(group: &Self::Group) -> bool;

    fn decode(record: &StoredRecord) -> Option<(Str, Self)>;

    fn encode(&self, group: &Str, wall: Wall) -> NewRecord;

    /// Applies the change, and returns the change that undoes it.
    fn apply_to(self, group: &mut Self::Group) -> Self;

    /// Updates the timers and the transient state after an edit. `undo` names what has changed.
    fn on_committed(group: &mut Self::Group, undo: Vec<Self>, fx: &mut Effects);

    /// Repairs the transient state after an edit was undone. `had_changes` says that it had written records.
    fn on_rolled_back(group: &mut Self::Group, had_changes: bool);
}

/// A group that is being changed.
pub(in crate::coordinator) struct Edit<'a, C: GroupChange> {
    pub(in crate::coordinator) group: &'a mut C::Group,
    pub(in crate::coordinator) wall: Wall,
    pub(in crate::coordinator) has_raised_epoch: bool,
    records: Vec<NewRecord>,
    undo: Vec<C>,
}

impl<'a, C: GroupChange> Edit<'a, C> {
    /// Runs `change` on a group, which is created if it does not exist.
    ///
    /// # Errors
    /// The error of `change`, or that a record is too large. The group is then as it was.
    pub(in crate::coordinator) fn run<T>(
        groups: &mut Groups,
        name: &Str,
        fx: &mut Effects,
        change: impl FnOnce(&mut Edit<'_, C>) -> Result<T, Reject>,
    ) -> Result<T, Reject> {
        Self::with_group(groups, name, |group| {
            let mut edit = Edit::new(group, fx.wall);
            let result = change(&mut edit).and_then(|value| edit.check_sizes(fx).map(|()| value));
            match result {
                Ok(_) => edit.commit(fx),
                Err(_) => edit.roll_back(),
            }
            result
        })
    }

    /// Runs a change that only removes things from a group, if that exists. It cannot fail, because tombstones are smaller than the
    /// records that they delete.
    pub(in crate::coordinator) fn shrink(
        groups: &mut Groups,
        name: &Str,
        fx: &mut Effects,
        change: impl FnOnce(&mut Edit<'_, C>),
    ) {
        if C::groups(groups).contains_key(name) {
            Self::with_group(groups, name, |group| {
                let mut edit = Edit::new(group, fx.wall);
                change(&mut edit);
                edit.commit(fx);
            });
        }
    }

    /// Applies a record from the log, if it is of this type of group.
    pub(in crate::coordinator) fn replay(groups: &mut Groups, record: &StoredRecord) {
        if let Some((name, change)) = C::decode(record) {
            Self::with_group(groups, &name, |group| change.apply_to(group));
        }
    }

    fn with_group<T>(groups: &mut Groups, name: &Str, step: impl FnOnce(&mut C::Group) -> T) -> T {
        let groups = C::groups(groups);
        let mut group = groups
            .remove(name)
            .unwrap_or_else(|| C::new_group(name.detach()));
        let result = step(&mut group);
        if !C::is_deleted(&group) {
            groups.insert(group.name().clone(), group);
        }
        result
    }

    fn new(group: &'a mut C::Group, wall: Wall) -> Self {
        Self {
            group,
            wall,
            has_raised_epoch: false,
            records: Vec::new(),
            undo: Vec::new(),
        }
    }

    pub(in crate::coordinator) fn write(&mut self, change: C) {
        self.records
            .push(change.encode(self.group.name(), self.wall));
        self.undo.push(change.apply_to(self.group));
    }

    fn check_sizes(&self, fx: &Effects) -> Result<(), Reject> {
        if self.records.chunks(1).all(|record| fx.fits(record)) {
            return Ok(());
        }
        let why = format!(
            "{} is larger than max.message.bytes of __consumer_offsets",
            C::LARGE_PARTS
        );
        Err(Reject::new(ErrorCode::UnknownServerError, why))
    }

    fn roll_back(self) {
        let had_changes = !self.undo.is_empty();
        for change in self.undo.into_iter().rev() {
            change.apply_to(self.group);
        }
        C::on_rolled_back(self.group, had_changes);
    }

    fn commit(self, fx: &mut Effects) {
        if !self.records.is_empty() {
            fx.records.extend(self.records);
            C::on_committed(self.group, self.undo, fx);
        }
    }
}
