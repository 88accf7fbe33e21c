//! Fences offset commits and fetches by member epoch.

use super::group::{ConsumerGroup, Subscription};
use crate::coordinator::Committer;
use crate::error::ErrorCode;
use crate::mutant::{self, Mutant};
use crate::wire::{Str, Uuid};

/// The first version of OffsetCommit that carries a member epoch.
const COMMIT_HAS_EPOCH: i16 = 9;

/// The first version of TxnOffsetCommit whose clients know `STALE_MEMBER_EPOCH` (KIP-1319).
const TXN_COMMIT_KNOWS_STALE: i16 = 6;

impl ConsumerGroup {
    /// Checks a commit for `partitions`. `version` is that of the OffsetCommit or TxnOffsetCommit request.
    ///
    /// A commit can cross a heartbeat that raises the member's epoch. So an older epoch is accepted for partitions that the member has
    /// owned without a break since that epoch (KIP-1251).
    ///
    /// # Errors
    /// The code for all partitions of the request.
    pub(crate) fn check_commit(
        &self,
        by: &Committer<'_>,
        version: i16,
        mut partitions: impl Iterator<Item = (Uuid, i32)>,
    ) -> Result<(), ErrorCode> {
        let epoch = by.generation;
        let names_no_member = epoch < 0 && by.member.is_empty() && by.instance.is_none();
        if epoch < 0 && self.members().is_empty() || by.in_transaction && names_no_member {
            return Ok(());
        }
        let member = self.member(by.member, None)?;
        if !by.in_transaction && member.classic.is_none() && version < COMMIT_HAS_EPOCH {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let current = self.assignment(by.member);
        let has_owned = |partition| {
            let since = current.assigned.get(&partition);
            let since = since.or_else(|| current.revoking.get(&partition));
            since.is_some_and(|since| *since <= epoch)
        };
        if epoch == current.epoch
            || epoch < current.epoch && partitions.all(has_owned)
            || mutant::is(Mutant::ConsumerCommitOfAnyEpoch)
        {
            Ok(())
        } else if by.in_transaction && version < TXN_COMMIT_KNOWS_STALE {
            Err(ErrorCode::IllegalGeneration)
        } else {
            Err(stale(member))
        }
    }

    /// Checks an OffsetFetch. Admin clients and requests before version 9 name no member.
    ///
    /// # Errors
    /// The code for the group.
    pub(crate) fn check_fetch(&self, id: Option<&Str>, epoch: i32) -> Result<(), ErrorCode> {
        let id = id.map_or("", Str::as_str);
        if id.is_empty() && epoch < 0 {
            return Ok(());
        }
        let member = self.member(id, None)?;
        if epoch == self.assignment(id).epoch {
            Ok(())
        } else {
            Err(stale(member))
        }
    }
}

fn stale(member: &Subscription) -> ErrorCode {
    match member.classic {
        Some(_) => ErrorCode::IllegalGeneration,
        None => ErrorCode::StaleMemberEpoch,
    }
}
