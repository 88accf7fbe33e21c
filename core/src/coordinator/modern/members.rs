//! Identifies members, times them out, and fences their offset commits and fetches by member epoch.

use core::time::Duration;

use crate::coordinator::{Committer, Effects, MemberState};
use crate::error::ErrorCode;
use crate::ids::LogId;
use crate::time::TimerId;
use crate::wire::Str;

/// The member epoch of a static member that has left and is expected back.
pub(in crate::coordinator) const STATIC_LEAVE_EPOCH: i32 = -2;

/// The first version of OffsetCommit that carries a member epoch.
const COMMIT_HAS_EPOCH: i16 = 9;

/// The first version of TxnOffsetCommit whose clients know `STALE_MEMBER_EPOCH` (KIP-1319).
const TXN_COMMIT_KNOWS_STALE: i16 = 6;

/// What both types of group know of a member.
pub(crate) struct MemberInfo<'a> {
    pub(crate) instance: Option<&'a Str>,
    /// It uses JoinGroup and SyncGroup.
    pub(crate) is_classic: bool,
    pub(crate) rebalance_timeout_ms: i32,
    pub(crate) epoch: i32,
    pub(crate) state: MemberState,
}

/// The members of a group.
pub(crate) trait Members {
    fn name(&self) -> &Str;

    fn member_ids(&self) -> impl Iterator<Item = &Str>;

    fn member_info(&self, id: &str) -> Option<MemberInfo<'_>>;

    /// Returns the id of the member with this `group.instance.id`.
    fn static_member(&self, instance: &Str) -> Option<&Str>;

    /// Returns the member that a request names.
    ///
    /// # Errors
    /// `FENCED_INSTANCE_ID` if another member has the instance id, otherwise `UNKNOWN_MEMBER_ID`.
    fn check_member(&self, id: &str, instance: Option<&Str>) -> Result<MemberInfo<'_>, ErrorCode> {
        match (self.member_info(id), instance) {
            (Some(member), _) if instance.is_none() || member.instance == instance => Ok(member),
            (_, Some(instance)) if self.static_member(instance).is_some() => {
                Err(ErrorCode::FencedInstanceId)
            }
            _ => Err(ErrorCode::UnknownMemberId),
        }
    }

    /// Checks a commit. `version` is that of the OffsetCommit or TxnOffsetCommit request. `owned_since` has, for each of its partitions,
    /// the epoch since which the member owns it.
    ///
    /// A commit can cross a heartbeat that raises the member's epoch. So an older epoch is accepted for partitions that the member has
    /// owned without a break since that epoch (KIP-1251).
    ///
    /// # Errors
    /// The code for all partitions of the request.
    fn fence_commit(
        &self,
        by: &Committer<'_>,
        version: i16,
        mut owned_since: impl Iterator<Item = Option<i32>>,
    ) -> Result<(), ErrorCode> {
        let epoch = by.generation;
        let names_no_member = epoch < 0 && by.member.is_empty() && by.instance.is_none();
        if epoch < 0 && self.member_ids().next().is_none() || by.in_transaction && names_no_member {
            return Ok(());
        }
        let member = self.check_member(by.member, None)?;
        if !by.in_transaction && !member.is_classic && version < COMMIT_HAS_EPOCH {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let is_current = epoch == member.epoch
            || epoch < member.epoch
                && owned_since.all(|since| since.is_some_and(|since| since <= epoch));
        if is_current {
            Ok(())
        } else if by.in_transaction && version < TXN_COMMIT_KNOWS_STALE {
            Err(ErrorCode::IllegalGeneration)
        } else {
            Err(member.stale_epoch_error())
        }
    }

    /// Checks an OffsetFetch. Admin clients and requests before version 9 name no member.
    ///
    /// # Errors
    /// The code for the group.
    fn check_fetch(&self, id: Option<&Str>, epoch: i32) -> Result<(), ErrorCode> {
        let id = id.map_or("", Str::as_str);
        if id.is_empty() && epoch < 0 {
            return Ok(());
        }
        let member = self.check_member(id, None)?;
        (epoch == member.epoch)
            .then_some(())
            .ok_or_else(|| member.stale_epoch_error())
    }

    /// Starts the rebalance timeout of a member that must revoke something, and otherwise cancels it.
    fn watch_revocation(&self, id: &Str, fx: &mut Effects) {
        let timer = self.rebalance_timer(fx.log, id);
        match self.member_info(id) {
            Some(member)
                if member.state == MemberState::Unrevoked && member.epoch != STATIC_LEAVE_EPOCH =>
            {
                fx.arm(
                    timer,
                    Duration::from_millis(member.rebalance_timeout_ms.max(0) as u64),
                );
            }
            _ => fx.disarm(timer),
        }
    }

    /// Returns every timer that the group may have armed.
    fn timers(&self, log: LogId) -> impl Iterator<Item = TimerId> {
        self.member_ids()
            .flat_map(move |id| [self.session_timer(log, id), self.rebalance_timer(log, id)])
    }

    fn session_timer(&self, log: LogId, member: &Str) -> TimerId {
        let (group, member) = (self.name().clone(), member.clone());
        TimerId::Session { log, group, member }
    }

    fn rebalance_timer(&self, log: LogId, member: &Str) -> TimerId {
        let (group, member) = (self.name().clone(), member.clone());
        TimerId::MemberRebalance { log, group, member }
    }
}

impl MemberInfo<'_> {
    fn stale_epoch_error(&self) -> ErrorCode {
        match self.is_classic {
            true => ErrorCode::IllegalGeneration,
            false => ErrorCode::StaleMemberEpoch,
        }
    }
}
