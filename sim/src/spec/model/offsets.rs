//! A group's offsets, committed inside and outside transactions (KIP-447, KIP-496).

use highwater_core::ErrorCode::{
    GroupIdNotFound, GroupSubscribedToTopic, IllegalGeneration, NonEmptyGroup, UnknownMemberId,
    UnstableOffsetCommit,
};

use super::{Protocol, State, Step};
use crate::spec::request::{GROUP, Member, NO_MEMBER, Reply};

/// The group's offset in one partition.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Committed {
    offset: Option<i64>,
    /// The offset that takes effect with the commit marker. The later write wins, so a plain commit or a deletion clears it.
    pending: Option<i64>,
    /// A transaction has written an offset here, and its marker has not arrived.
    is_unstable: bool,
}

impl State {
    pub(super) fn commit(
        &self,
        out: &mut Step<'_>,
        partition: usize,
        offset: i64,
        member: &Member,
        epoch: Option<i16>,
    ) {
        let is_admitted = epoch.is_none_or(|epoch| self.admits(out, epoch, GROUP));
        let (may_be_empty, may_have_members) = self.occupancy();
        let is_allowed = if *member == NO_MEMBER {
            // A producer from before KIP-447 names no member.
            if may_have_members && epoch.is_none() {
                out.reject(&[UnknownMemberId], self);
            }
            may_be_empty || epoch.is_some()
        } else {
            if may_be_empty {
                // The group may not exist.
                out.reject(&[GroupIdNotFound, IllegalGeneration], self);
            }
            match out.facts.protocol {
                Protocol::Classic => self.classic_may_commit(out, member, epoch.is_some()),
                _ => self.member_may_commit(out, member, partition, epoch.is_some()),
            }
        };
        if is_admitted && is_allowed {
            let mut next = self.clone();
            let new = &mut next.offsets[partition];
            match epoch {
                Some(_) => (new.pending, new.is_unstable) = (Some(offset), true),
                None => (new.offset, new.pending) = (Some(offset), None),
            }
            out.allow(&Reply::Done, next);
        }
    }

    pub(super) fn fetch_offset(&self, out: &mut Step<'_>, partition: usize, is_stable: bool) {
        let it = self.offsets[partition];
        if is_stable && it.is_unstable {
            out.reject(&[UnstableOffsetCommit], self);
        }
        if !is_stable || it.pending.is_none() {
            out.allow(&Reply::Offset(it.offset.unwrap_or(-1)), self.clone());
        }
    }

    /// Deletes the offset of one partition, or the whole group.
    pub(super) fn delete_offsets(&self, out: &mut Step<'_>, partition: Option<usize>) {
        let (may_be_empty, may_have_members) = self.occupancy();
        if may_have_members {
            out.reject(&[NonEmptyGroup, GroupSubscribedToTopic], self);
        }
        if !may_be_empty {
            return;
        }
        let has_pending = self.offsets.iter().any(|it| it.pending.is_some());
        // Kafka would delete the pending offsets too: see `docs/compatibility.md`. A request shape may have added some in other topics.
        if partition.is_none() && self.offsets.iter().any(|it| it.is_unstable) {
            out.reject(&[NonEmptyGroup], self);
            if has_pending {
                return;
            }
        }
        if !has_pending && self.offsets.iter().all(|it| it.offset.is_none()) {
            out.reject(&[GroupIdNotFound], self);
        }
        let mut next = self.clone();
        for (index, it) in next.offsets.iter_mut().enumerate() {
            if partition.is_none_or(|partition| partition == index) {
                (it.offset, it.pending) = (None, None);
            }
        }
        if partition.is_none() {
            next.classic = Default::default();
        }
        out.allow(&Reply::Done, next);
    }

    /// Applies the marker of the transaction that has ended.
    pub(super) fn mark_group(&mut self) {
        let commits = self.transaction.outcome() == Some(true);
        self.transaction.places &= !(1 << GROUP);
        for it in &mut self.offsets {
            it.offset = it.pending.take().filter(|_| commits).or(it.offset);
            it.is_unstable = false;
        }
    }

    /// Returns whether the group may be empty, and whether it may have members.
    fn occupancy(&self) -> (bool, bool) {
        let has_members = self.classic.member().is_some() || !self.members.is_empty();
        let is_unknown = self.classic.is_unknown;
        (is_unknown || !has_members, is_unknown || has_members)
    }
}
