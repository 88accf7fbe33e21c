//! Fences offset commits and fetches by member epoch.

use super::group::StreamsGroup;
use crate::coordinator::Committer;
use crate::error::ErrorCode;
use crate::mutant::{self, Mutant};
use crate::wire::Str;

/// The first version of OffsetCommit that carries a member epoch.
const COMMIT_HAS_EPOCH: i16 = 9;

/// The first version of TxnOffsetCommit whose clients know `STALE_MEMBER_EPOCH` (KIP-1319).
const TXN_COMMIT_KNOWS_STALE: i16 = 6;

impl StreamsGroup {
    /// Checks a commit for `partitions`. `version` is that of the OffsetCommit or TxnOffsetCommit request.
    ///
    /// A commit can cross a heartbeat that raises the member's epoch. So an older epoch is accepted for partitions whose active task the
    /// member has owned without a break since that epoch.
    ///
    /// # Errors
    /// The code for all partitions of the request.
    pub(crate) fn check_commit<'a>(
        &self,
        by: &Committer<'_>,
        version: i16,
        mut partitions: impl Iterator<Item = (&'a Str, i32)>,
    ) -> Result<(), ErrorCode> {
        let epoch = by.generation;
        let names_no_member = epoch < 0 && by.member.is_empty() && by.instance.is_none();
        if epoch < 0 && self.is_empty() || by.in_transaction && names_no_member {
            return Ok(());
        }
        self.check_member(by.member, None)?;
        if !by.in_transaction && version < COMMIT_HAS_EPOCH {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let (current, topology) = (self.assignment(by.member), self.stored.topology.as_ref());
        let has_owned = |(topic, partition): (&Str, i32)| {
            let reader = topology.and_then(|topology| topology.reader(topic));
            let since = reader.and_then(|id| current.active_since(&(id.clone(), partition)));
            since.is_some_and(|since| since <= epoch)
        };
        if epoch == current.epoch
            || epoch < current.epoch && partitions.all(has_owned)
            || mutant::is(Mutant::StreamsCommitOfAnyEpoch)
        {
            Ok(())
        } else if by.in_transaction && version < TXN_COMMIT_KNOWS_STALE {
            Err(ErrorCode::IllegalGeneration)
        } else {
            Err(ErrorCode::StaleMemberEpoch)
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
        self.check_member(id, None)?;
        if epoch == self.assignment(id).epoch {
            Ok(())
        } else {
            Err(ErrorCode::StaleMemberEpoch)
        }
    }
}
