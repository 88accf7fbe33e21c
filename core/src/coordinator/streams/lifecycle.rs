//! Creation, loading, timeouts and deletion of Streams groups.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::edit::Edit;
use super::group::StreamsGroup;
use super::settings::GroupSettings;
use crate::coordinator::modern::Members;
use crate::coordinator::records::Entry;
use crate::coordinator::{Classic, Context, Effects, Groups, Join};
use crate::error::{ErrorCode, Reject};
use crate::mutant;
use crate::notice::Phase;
use crate::records::read::StoredRecord;
use crate::time::Wall;
use crate::wire::Str;

impl Groups {
    /// Creates a group by running `join` on it. It replaces an empty classic group, and keeps that group's offsets.
    pub(super) fn create_streams_group<T>(
        &mut self,
        name: &Str,
        fx: &mut Effects,
        join: impl FnOnce(&mut Edit<'_>) -> Result<T, Reject>,
    ) -> Result<T, Reject> {
        let is_in_use = |group: &Classic| group.phase != Phase::Empty || !group.pending.is_empty();
        if self.consumer_groups.contains_key(name)
            || self.share_groups.contains_key(name)
            || self.groups.get(name).is_some_and(is_in_use)
        {
            return Err(self.no_streams_group(name));
        }
        let first = fx.records.len();
        let value = Edit::run(self, name, fx, join)?;
        if self.groups.contains_key(name) {
            let (group, value) = (name.detach(), None);
            self.decide(Entry::Group { group, value }, fx);
            // The tombstone goes first, so that no prefix of the log has two groups with one id.
            fx.records[first..].rotate_right(1);
        }
        Ok(value)
    }

    /// Handles a JoinGroup for the id of a Streams group. An empty group becomes a classic group, and keeps its offsets.
    pub(in crate::coordinator) fn join_streams_group(&mut self, join: &Join<'_>, fx: &mut Effects) {
        let request = join.request;
        let Some(group) = self.streams_groups.get(&request.group_id) else {
            return;
        };
        let classic = Classic::new(group.name.clone());
        let code = match group.emptied() {
            _ if !join.has_valid_session_timeout() => ErrorCode::InvalidSessionTimeout,
            Some(_) if !request.member_id.is_empty() => ErrorCode::UnknownMemberId,
            Some(emptied) if classic.is_compatible(&request.protocol_type, &join.protocols) => {
                self.delete_streams_group(&classic.name, fx);
                self.decide(Entry::of(&classic, emptied), fx);
                return self.join(join, fx);
            }
            _ => ErrorCode::InconsistentGroupProtocol,
        };
        fx.now.push(join.refused(code, &request.member_id));
    }

    /// Returns the error for a request about a Streams group that does not exist.
    pub(crate) fn no_streams_group(&self, name: &Str) -> Reject {
        let is_of_another_type = self.groups.contains_key(name)
            || self.consumer_groups.contains_key(name)
            || self.share_groups.contains_key(name)
            || self.has_offsets(name);
        let why = if is_of_another_type {
            format!("Group {name} is not a streams group.")
        } else {
            format!("Group {name} not found.")
        };
        Reject::new(ErrorCode::GroupIdNotFound, why)
    }

    /// Applies a record from the log, if it is a Streams group's.
    pub(in crate::coordinator) fn replay_streams_group(&mut self, record: &StoredRecord) {
        Edit::replay(self, record);
    }

    /// Returns the id of a Streams group that differs from the one that the log has.
    pub(in crate::coordinator) fn stray_streams_group<'a>(
        &'a self,
        logged: &'a Self,
    ) -> Option<&'a Str> {
        let (ours, theirs) = (&self.streams_groups, &logged.streams_groups);
        ours.keys().chain(theirs.keys()).find(|name| {
            ours.get(*name).map(|one| &one.stored) != theirs.get(*name).map(|one| &one.stored)
        })
    }

    /// Starts the timeouts of all members after the log has been loaded.
    pub(in crate::coordinator) fn watch_streams_groups(
        &self,
        context: Context<'_>,
        fx: &mut Effects,
    ) {
        mutant!(StreamsNoTimeoutsAfterLoad => return);
        for (name, group) in &self.streams_groups {
            let settings = context.config.streams_groups.of_group(context.image, name);
            for id in group.stored.members.keys() {
                group.arm_session(settings, id, fx);
                group.watch_revocation(id, fx);
            }
        }
    }

    /// Removes a member whose session or rebalance timeout has expired.
    pub(in crate::coordinator) fn on_streams_timeout(
        &mut self,
        group: &Str,
        member: &Str,
        fx: &mut Effects,
    ) {
        Edit::shrink(self, group, fx, |edit| edit.remove_member(member));
    }

    /// Remembers why the controller did not create a group's internal topics, for the group's next responses.
    pub(crate) fn on_internal_topics_created(&mut self, group: &Str, error: Option<String>) {
        if let Some(group) = self.streams_groups.get_mut(group) {
            group.transient.creation_error = error;
        }
    }

    /// Handles a DeleteGroups for a Streams group.
    pub(in crate::coordinator) fn delete_streams_group_with_offsets(
        &mut self,
        name: &Str,
        fx: &mut Effects,
    ) -> ErrorCode {
        let is_empty = self
            .streams_groups
            .get(name)
            .is_some_and(StreamsGroup::is_empty);
        if !is_empty || self.pending.has_group(name) {
            return ErrorCode::NonEmptyGroup;
        }
        self.forget_offsets(Some(name), |_, _, _| true, fx);
        self.delete_streams_group(name, fx);
        ErrorCode::None
    }

    /// Deletes the Streams groups that have no offsets, and have been empty since before `since`.
    pub(in crate::coordinator) fn expire_streams_groups(&mut self, since: Wall, fx: &mut Effects) {
        let unused = self.streams_groups.iter().filter(|(name, group)| {
            group.emptied().is_some_and(|emptied| emptied < since) && !self.has_offsets(name)
        });
        for name in Vec::from_iter(unused.map(|(name, _)| name.clone())) {
            self.delete_streams_group(&name, fx);
        }
    }

    /// Deletes an empty Streams group, if it exists, but not its offsets or its internal topics.
    fn delete_streams_group(&mut self, name: &Str, fx: &mut Effects) {
        Edit::shrink(self, name, fx, |edit| edit.erase());
    }
}

impl StreamsGroup {
    pub(super) fn arm_session(&self, settings: GroupSettings, id: &Str, fx: &mut Effects) {
        let timeout = Duration::from_millis(settings.session_timeout_ms.into());
        fx.arm(self.session_timer(fx.log, id), timeout);
    }
}
