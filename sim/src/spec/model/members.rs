//! The members of a KIP-848 or a Streams group (KIP-1071). The assignor is free, so the model takes epochs and assignments from the
//! responses.

use std::collections::BTreeMap;

use highwater_core::ErrorCode::{
    FencedMemberEpoch, GroupIdNotFound, IllegalGeneration, StaleMemberEpoch, UnknownMemberId,
};
use highwater_core::wire::Str;

use super::{Facts, State, Step};
use crate::spec::PARTITIONS;
use crate::spec::request::{Member, Reply, Set, has};

pub(super) type Members = BTreeMap<Str, Membership>;

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(in crate::spec) struct Membership {
    pub(in crate::spec) epoch: i32,
    /// The epoch before, with which a member that has missed a response may send a heartbeat.
    previous: i32,
    pub(in crate::spec) assigned: Set,
    /// By partition that the member may still own: the earliest epoch in which it can have got it (KIP-1251).
    since: [Option<i32>; PARTITIONS],
    /// False if a heartbeat without a response may have raised the epoch, or changed the assignment.
    is_exact: bool,
}

impl State {
    pub(super) fn reconcile(&self, out: &mut Step<'_>, member: &Member, owned: Set) {
        let (id, epoch) = (&member.0, member.1);
        let mut next = self.clone();
        let old = match next.members.remove(id) {
            Some(_) if epoch < 0 => return out.allow(&Reply::Done, next),
            Some(old) => old,
            None if epoch == 0 => Membership::default(),
            None if epoch < 0 && self.members.is_empty() => {
                return out.reject(&[UnknownMemberId, GroupIdNotFound], self);
            }
            None => return out.reject(&[UnknownMemberId], self),
        };
        if epoch != 0 && (epoch != old.epoch || !old.is_exact) {
            out.reject(&[FencedMemberEpoch], self);
        }
        if epoch != 0 && (epoch < old.previous || epoch > old.epoch && old.is_exact) {
            return;
        }
        let mut new = old;
        new.is_exact = out.reply.is_some();
        if let Some(reply) = out.reply {
            let &Reply::Assigned(given, assigned) = reply else {
                return;
            };
            let mut others = next.members.values().filter(|other| other.is_exact);
            if given < old.epoch || others.any(|other| other.assigned & assigned != 0) {
                return;
            }
            let is_unsure = !old.is_exact && self.members.contains_key(id);
            let earliest = if is_unsure { old.epoch } else { given };
            for (partition, since) in new.since.iter_mut().enumerate() {
                let may_own = is_unsure || has(assigned | old.assigned | owned, partition);
                *since = may_own.then(|| since.unwrap_or(earliest));
            }
            if given > old.epoch {
                new.previous = old.epoch;
            }
            (new.epoch, new.assigned) = (given, assigned);
        }
        next.members.insert(id.clone(), new);
        out.next.push(next);
    }

    /// Allows the rejections of a member's commit. Returns true if it may succeed.
    pub(super) fn member_may_commit(
        &self,
        out: &mut Step<'_>,
        Member(id, epoch): &Member,
        partition: usize,
        is_transactional: bool,
    ) -> bool {
        let Some(it) = self.members.get(id) else {
            out.reject(&[UnknownMemberId], self);
            return false;
        };
        if *epoch != it.epoch || !it.is_exact {
            match is_transactional {
                true => out.reject(&[IllegalGeneration], self),
                false => out.reject(&[StaleMemberEpoch], self),
            }
        }
        let has_owned_since = it.since[partition].is_some_and(|since| since <= *epoch);
        match *epoch < it.epoch {
            true => has_owned_since,
            false => *epoch == it.epoch || !it.is_exact,
        }
    }

    pub(super) fn drift_members(&self, facts: &Facts, next: &mut Vec<Self>) {
        for id in self.members.keys().filter(|_| facts.may_expire) {
            next.push(self.with(|it| _ = it.members.remove(id)));
        }
    }
}
