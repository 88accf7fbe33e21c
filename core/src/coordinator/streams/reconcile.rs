//! Moves a member towards its target. The states are those of a member of a consumer group. Two rules hold at every step:
//!
//! - An active task has at most one owner.
//! - A process has a task on at most one thread, in either role, because its threads share the task's state directory.
//!
//! A task that only changes its role stays with the member throughout, so that the member does not lose its in-memory stores.

use super::edit::Edit;
use super::group::{Assignment, Held, StreamsGroup, Task, Tasks};
use super::records::Change;
use crate::coordinator::MemberState;
use crate::mutant;
use crate::wire::Str;

impl Edit<'_> {
    /// Advances a member by one step. `owned` is what it reports to own, if its request says so.
    pub(super) fn reconcile(&mut self, id: &Str, owned: Option<&Tasks>) {
        if let Some(next) = self.group.next_assignment(id, owned) {
            self.write(Change::Assignment(id.clone(), Some(next)));
        }
    }
}

impl StreamsGroup {
    /// Returns the member's next assignment, or `None` if it stays as it is.
    fn next_assignment(&self, id: &Str, owned: Option<&Tasks>) -> Option<Assignment> {
        let (current, target) = (self.assignment(id), self.target(id));
        if self.is_reconciled(id) || current.awaits_revocation(owned) {
            return None;
        }
        let mut next = current.restricted_to(target);
        if next.awaits_revocation(owned) {
            return Some(next);
        }
        (next.epoch, next.state) = (self.target_epoch(), MemberState::Stable);
        next.revoking = Held::default();
        let held = &mut next.assigned;
        for task in &target.active {
            if held.active.contains_key(task) {
                continue;
            }
            if self.is_active_elsewhere(id, task) || self.is_on_sibling(id, task) {
                next.state = MemberState::Unreleased;
            } else {
                held.standby.remove(task);
                held.active.insert(task.clone(), next.epoch);
            }
        }
        for task in &target.standby {
            if !held.standby.contains(task) && self.is_on_sibling(id, task) {
                next.state = MemberState::Unreleased;
            } else {
                held.standby.insert(task.clone());
            }
        }
        let is_same = (next.epoch, next.state) == (current.epoch, current.state)
            && next.assigned == current.assigned;
        (!is_same).then_some(next)
    }

    fn is_active_elsewhere(&self, id: &Str, task: &Task) -> bool {
        let mut others = self.holders(task).filter(|other| *other != id);
        let is_active = others.any(|other| self.assignment(other).active_since(task).is_some());
        mutant!(StreamsAssignedBeforeRevoked => is_active = false);
        is_active
    }

    /// Returns true if another thread of the member's process owns the task.
    fn is_on_sibling(&self, id: &Str, task: &Task) -> bool {
        let process = |id: &Str| self.stored.members.get(id).map(|member| &member.process);
        let mut others = self.holders(task).filter(|other| *other != id);
        let is_held = others.any(|other| process(other) == process(id));
        mutant!(StreamsTaskTwiceInProcess => is_held = false);
        is_held
    }
}

impl Assignment {
    /// Returns this assignment with everything that is not in `target` to be revoked.
    fn restricted_to(&self, target: &Tasks) -> Self {
        let (mut assigned, mut revoking) = (Held::default(), Held::default());
        for (task, &since) in &self.assigned.active {
            if target.active.contains(task) {
                assigned.active.insert(task.clone(), since);
            } else {
                revoking.active.insert(task.clone(), since);
                assigned.standby.extend(target.standby.get(task).cloned());
            }
        }
        for task in &self.assigned.standby {
            let is_kept = target.active.contains(task) || target.standby.contains(task);
            let into = if is_kept {
                &mut assigned
            } else {
                &mut revoking
            };
            into.standby.insert(task.clone());
        }
        Self {
            epoch: self.epoch,
            previous_epoch: self.epoch,
            state: MemberState::Unrevoked,
            assigned,
            revoking,
        }
    }

    /// Returns true unless the member is known to have given up all that it must revoke.
    fn awaits_revocation(&self, owned: Option<&Tasks>) -> bool {
        let mut revoking = self.revoking.active.keys().chain(&self.revoking.standby);
        revoking.any(|task| {
            owned.is_none_or(|owned| {
                owned.active.contains(task)
                    || owned.standby.contains(task) && !self.assigned.contains(task)
            })
        })
    }
}
