//! A classic group. A driver waits for each JoinGroup, so no other member joins that rebalance, and a generation has one member.

use highwater_core::ErrorCode::{IllegalGeneration, RebalanceInProgress, UnknownMemberId};
use highwater_core::wire::Str;

use super::{Facts, State, Step};
use crate::spec::request::{Member, Reply};

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(in crate::spec) struct Classic {
    /// The id that a new member has been given, and has not joined with yet.
    pub(in crate::spec) named: Option<Str>,
    /// The member of a generation without an assignment. Only the coordinator's memory has it.
    pub(in crate::spec) unsynced: Option<Member>,
    /// The member that the coordinator's log has.
    synced: Option<Member>,
    /// The last member has left or expired. Responses show that before the log has it.
    is_emptied: bool,
    /// The last generation that had an assignment.
    generation: i32,
    /// A JoinGroup or SyncGroup without a response has left the group in any state.
    pub(in crate::spec) is_unknown: bool,
}

impl Classic {
    pub(in crate::spec) fn member(&self) -> Option<&Member> {
        (self.unsynced.as_ref()).or_else(|| self.synced.as_ref().filter(|_| !self.is_emptied))
    }

    fn has(&self, id: &Str) -> bool {
        self.member().is_some_and(|member| member.0 == *id)
    }
}

impl State {
    pub(super) fn join(&self, out: &mut Step<'_>, id: &Str) {
        let old = &self.classic;
        let mut next = self.clone();
        let new = &mut next.classic;
        new.named = None;
        // A coordinator keeps an id that it has given out only in memory.
        if !id.is_empty() && (old.is_unknown || !old.has(id)) {
            out.reject(&[UnknownMemberId], &self.with(|it| it.classic.named = None));
        }
        let may_join = old.is_unknown || old.has(id) || old.named.as_ref() == Some(id);
        match out.reply {
            None => new.is_unknown = true,
            Some(Reply::Named(given)) if id.is_empty() => new.named = Some(given.clone()),
            Some(&Reply::Joined(generation, is_alone))
                if may_join && generation > old.generation && (is_alone || old.is_unknown) =>
            {
                (new.unsynced, new.is_unknown) = (Some(Member(id.clone(), generation)), !is_alone);
            }
            Some(_) => return,
        }
        out.next.push(next);
    }

    pub(super) fn sync(&self, out: &mut Step<'_>, member: &Member) {
        if !self.is_in_generation(out, member) {
            return;
        }
        let mut next = self.clone();
        let new = &mut next.classic;
        if out.reply.is_none() {
            // A coordinator that fails to store the assignment begins another rebalance.
            new.is_unknown = true;
        } else {
            (new.unsynced, new.synced) = (None, Some(member.clone()));
            (new.generation, new.is_emptied) = (member.1, false);
        }
        // The driver assigns the generation's number.
        out.allow(&Reply::Offset(member.1.into()), next);
    }

    pub(super) fn heartbeat(&self, out: &mut Step<'_>, member: &Member) {
        if self.is_in_generation(out, member) {
            out.allow(&Reply::Done, self.clone());
        }
    }

    pub(super) fn leave(&self, out: &mut Step<'_>, id: &Str) {
        if self.classic.is_unknown || !self.classic.has(id) {
            out.reject(&[UnknownMemberId], self);
        }
        if self.classic.is_unknown || self.classic.has(id) {
            out.allow(&Reply::Done, self.with(Self::remove_classic_member));
        }
    }

    /// Allows the rejections of a member's commit. Returns true if it may succeed.
    pub(super) fn classic_may_commit(
        &self,
        out: &mut Step<'_>,
        member: &Member,
        is_transactional: bool,
    ) -> bool {
        let must_wait = self.classic.unsynced.is_some() && !is_transactional;
        if must_wait {
            out.reject(&[RebalanceInProgress], self);
        }
        self.is_in_generation(out, member) && (!must_wait || self.classic.is_unknown)
    }

    pub(super) fn drift_classic(&self, facts: &Facts, next: &mut Vec<Self>) {
        let is_unsynced = self.classic.unsynced.is_some();
        if facts.has_reloaded {
            // A new coordinator has only what the log has.
            next.push(self.with(|it| (it.classic.unsynced, it.classic.is_emptied) = (None, false)));
        }
        // The rebalance timeout, within which a member must sync, is always short.
        if is_unsynced || facts.may_expire && self.classic.member().is_some() {
            next.push(self.with(Self::remove_classic_member));
        }
    }

    /// Allows the rejections of a request that names a generation. Returns true if it may succeed.
    fn is_in_generation(&self, out: &mut Step<'_>, member: &Member) -> bool {
        let it = &self.classic;
        if it.is_unknown {
            let codes = [UnknownMemberId, IllegalGeneration, RebalanceInProgress];
            out.reject(&codes, self);
        } else if !it.has(&member.0) {
            out.reject(&[UnknownMemberId], self);
        } else if it.member() != Some(member) {
            out.reject(&[IllegalGeneration], self);
        }
        it.is_unknown || it.member() == Some(member)
    }

    fn remove_classic_member(&mut self) {
        self.classic.unsynced = None;
        self.classic.is_emptied = self.classic.synced.is_some();
    }
}
