//! Moves a member towards its target, such that a partition never has two owners.
//!
//! | State | The member | It leaves the state when |
//! | --- | --- | --- |
//! | `Stable` | has the target of its epoch | there is a newer target |
//! | `Unrevoked` | stays in its epoch, and must give up partitions | it reports that it owns none of them |
//! | `Unreleased` | is in the target's epoch, and lacks partitions that others own | those members revoke them or are removed |

use super::edit::Edit;
use super::group::{Assignment, ConsumerGroup, Held, MemberState, Partitions};
use super::records::Change;
use crate::mutant;
use crate::wire::Str;

impl Edit<'_> {
    /// Advances a member by one step. `owned` is what it reports to own, if its request says so. Returns true if anything changed.
    pub(super) fn reconcile(&mut self, id: &Str, owned: Option<&Partitions>) -> bool {
        let Some(next) = self.group.next_assignment(id, owned) else {
            return false;
        };
        self.write(Change::Assignment(id.clone(), Some(next)));
        true
    }
}

impl ConsumerGroup {
    /// Returns the member's next assignment, or `None` if it stays as it is.
    pub(super) fn next_assignment(
        &self,
        id: &Str,
        owned: Option<&Partitions>,
    ) -> Option<Assignment> {
        let (current, target) = (self.assignment(id), self.target(id));
        let may_own_any = |held: &Held| {
            !held.is_empty() && owned.is_none_or(|owned| held.keys().any(|one| owned.contains(one)))
        };
        if self.is_reconciled(id) || may_own_any(&current.revoking) {
            return None;
        }
        let held = current
            .assigned
            .iter()
            .map(|(partition, epoch)| (*partition, *epoch));
        let (assigned, revoking): (Held, Held) = held.partition(|(one, _)| target.contains(one));
        let mut next = Assignment {
            epoch: current.epoch,
            previous_epoch: current.epoch,
            state: MemberState::Unrevoked,
            assigned,
            revoking,
        };
        if may_own_any(&next.revoking) {
            return Some(next);
        }
        (next.epoch, next.state) = (self.target_epoch(), MemberState::Stable);
        next.revoking.clear();
        for partition in target {
            let is_unreleased = self.is_owned_by_another(id, partition);
            mutant!(ConsumerAssignedBeforeRevoked => is_unreleased = false);
            if is_unreleased {
                next.state = MemberState::Unreleased;
            } else {
                next.assigned.entry(*partition).or_insert(next.epoch);
            }
        }
        let is_same = (next.epoch, next.state) == (current.epoch, current.state)
            && next.assigned == current.assigned;
        (!is_same).then_some(next)
    }
}
