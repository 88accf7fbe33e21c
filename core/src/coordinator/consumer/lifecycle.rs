//! Loading, timeouts and deletion of consumer groups.

use alloc::vec::Vec;

use super::edit::Edit;
use super::group::{ConsumerGroup, millis};
use super::settings::Context;
use crate::coordinator::modern::Members;
use crate::coordinator::{Effects, Groups};
use crate::mutant;
use crate::records::read::StoredRecord;
use crate::wire::Str;

impl Groups {
    /// Applies a record from the log, if it is a consumer group's.
    pub(in crate::coordinator) fn replay_consumer_group(&mut self, record: &StoredRecord) {
        Edit::replay(self, record);
    }

    /// Starts the timeouts of all members after the log has been loaded.
    pub(in crate::coordinator) fn watch_consumer_groups(
        &self,
        context: Context<'_>,
        fx: &mut Effects,
    ) {
        mutant!(ConsumerNoTimeoutsAfterLoad => return);
        for group in self.consumer_groups.values() {
            for (id, member) in group.members() {
                group.arm_session(context, id, fx);
                if member.classic.is_none() {
                    group.watch_revocation(id, fx);
                }
            }
        }
    }

    /// Deletes the consumer groups whose id is also a classic group's.
    ///
    /// A migration writes the new form of a group before it deletes the old one, and a failover can interrupt that. The classic
    /// form is one record, so it is the one that is certain to be complete.
    pub(in crate::coordinator) fn drop_interrupted_migrations(&mut self, fx: &mut Effects) {
        let names = self.consumer_groups.keys();
        for name in Vec::from_iter(
            names
                .filter(|name| self.groups.contains_key(*name))
                .cloned(),
        ) {
            self.delete_consumer_group(&name, fx);
        }
    }

    /// Removes a member whose session or rebalance timeout has expired.
    pub(in crate::coordinator) fn on_consumer_timeout(
        &mut self,
        group: &Str,
        member: &Str,
        fx: &mut Effects,
    ) {
        Edit::shrink(self, group, fx, |edit| edit.remove_member(member));
    }

    /// Deletes a consumer group, if it exists, but not its offsets.
    pub(in crate::coordinator) fn delete_consumer_group(&mut self, name: &Str, fx: &mut Effects) {
        Edit::shrink(self, name, fx, |edit| edit.erase());
    }
}

impl ConsumerGroup {
    pub(super) fn arm_session(&self, context: Context<'_>, id: &Str, fx: &mut Effects) {
        if let Some((id, member)) = self.members().get_key_value(id) {
            let timeout = match &member.classic {
                Some(classic) => millis(classic.session_timeout_ms),
                None => context.session_timeout(&self.name),
            };
            fx.arm(self.session_timer(fx.log, id), timeout);
        }
    }
}
