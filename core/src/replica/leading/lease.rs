//! Stops a leader that may have been replaced without its knowledge from serving clients.
//!
//! The broker's session at the controller is its leaders' lease. While the session is unconfirmed, followers can extend that lease. Only
//! an ISR member or an eligible leader replica can be elected, so none was while all of them keep fetching in the leader's epoch.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;

use super::Leading;
use super::leader::Leader;
use crate::error::ErrorCode;
use crate::ids::BrokerId;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::turn::{Change, Turn};

/// The lease of one leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Lease {
    /// The followers that have fetched since the count began. `None` while the session is confirmed.
    #[allow(
        clippy::box_collection,
        reason = "every partition has this field, and it is nearly always empty"
    )]
    fetched: Option<Box<BTreeSet<BrokerId>>>,
    /// A replica that can be elected has not fetched in time.
    is_expired: bool,
}

impl Lease {
    pub(super) fn on_fetch(&mut self, follower: BrokerId) {
        if let Some(fetched) = &mut self.fetched {
            fetched.insert(follower);
        }
    }
}

impl Leader {
    /// Starts to count the followers that fetch, because the broker's session may have expired.
    pub fn begin_doubt(&mut self) {
        self.lease.fetched = Some(Box::default());
    }

    /// Expires the lease, unless the whole maximal ISR has fetched since [`Self::begin_doubt`]. The `eligible` leader replicas can be
    /// elected too. Returns true if that changes [`Self::answers`].
    fn check_lease(&mut self, me: BrokerId, eligible: &[BrokerId]) -> bool {
        let fetched = self.lease.fetched.as_ref();
        let mut electable = self.in_sync.all().chain(eligible.iter().copied());
        let is_expired =
            !electable.all(|id| id == me || fetched.is_some_and(|ids| ids.contains(&id)));
        core::mem::replace(&mut self.lease.is_expired, is_expired) != is_expired
    }

    /// Renews the lease, because the controller has confirmed the session. Returns true if the lease had expired.
    pub fn end_doubt(&mut self) -> bool {
        core::mem::take(&mut self.lease).is_expired
    }

    /// Returns false if the lease has expired. The leader then serves only its followers.
    pub fn answers(&self) -> bool {
        !self.lease.is_expired
    }
}

/// What this broker knows of its session at the controller.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SessionState {
    Confirmed,
    /// It may expire soon.
    Unconfirmed,
    Expired,
}

impl Leading {
    /// Renews or checks the leases of all leaders.
    pub(in crate::replica) fn on_session(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        state: SessionState,
    ) {
        match state {
            SessionState::Confirmed => {
                self.is_session_expired = false;
                if !core::mem::take(&mut self.is_session_unconfirmed) {
                    return;
                }
                for partition in table.iter_mut() {
                    if partition.leader_mut().is_some_and(Leader::end_doubt) {
                        turn.tell(partition.id, Change::Serves);
                    }
                }
            }
            SessionState::Unconfirmed => {
                self.is_session_unconfirmed = true;
                self.sessions.request_all_fetches(None);
                let leaders = table.iter_mut().filter_map(Partition::leader_mut);
                leaders.for_each(Leader::begin_doubt);
            }
            SessionState::Expired => {
                self.is_session_expired = true;
                turn.notify_rack_consumers();
                for partition in table.iter_mut() {
                    self.check_lease(turn, partition);
                }
            }
        }
    }

    /// Checks a leader's lease if the session has expired, and reports a change.
    pub(in crate::replica) fn check_lease(&self, turn: &mut Turn<'_>, partition: &mut Partition) {
        let eligible = (turn.image).eligible_leaders(partition.topic_id, partition.number);
        if self.is_session_expired
            && let Some(leader) = partition.leader_mut()
            && leader.check_lease(turn.me(), eligible)
        {
            let change = if leader.answers() {
                Change::Serves
            } else {
                Change::Left(ErrorCode::NotLeaderOrFollower)
            };
            turn.tell(partition.id, change);
        }
    }

    pub(crate) fn is_session_unconfirmed(&self) -> bool {
        self.is_session_unconfirmed
    }

    pub(crate) fn is_session_expired(&self) -> bool {
        self.is_session_expired
    }
}
