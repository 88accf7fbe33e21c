//! The membership: which nodes replicate the metadata log, and which of them vote. It is stored in the log.
//!
//! A quorum is *static* until its voters first change. It then becomes *dynamic*: one entry pins every voter to its directory id
//! (KIP-853). The two kinds recover a voter's lost journal differently: see `promise.rs` and `reconfigure.rs`.

use std::collections::BTreeSet;
use std::sync::Arc;

use highwater_core::wire::Uuid;
use highwater_core::{BrokerId, QuorumMember};

use crate::config::Identity;
use crate::types::{Membership, broker, node};

/// What the log records about a node. A founding voter has the default until it reports its identity.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Member {
    pub(crate) directory: Uuid,
    pub(crate) address: String,
    pub(crate) is_controller: bool,
    /// A node with this id and another directory is not this member. False only for the voters of a static quorum.
    pub(crate) is_pinned: bool,
    /// The operator's intent, which the leader works towards. Meaningful only if pinned.
    pub(crate) should_vote: bool,
}

impl Member {
    /// Returns a pinned member.
    pub(crate) fn new(identity: &Identity, should_vote: bool) -> Self {
        Self {
            directory: identity.directory,
            address: identity.address.clone(),
            is_controller: identity.is_controller,
            is_pinned: true,
            should_vote,
        }
    }

    pub(crate) fn describes(&self, identity: &Identity) -> bool {
        (self.directory, &self.address, self.is_controller)
            == (
                identity.directory,
                &identity.address,
                identity.is_controller,
            )
    }

    /// Returns true if the node with this directory is another node than this member.
    pub(crate) fn excludes(&self, directory: Uuid) -> bool {
        self.is_pinned && self.directory != Uuid::ZERO && self.directory != directory
    }
}

/// One version of the membership. It is empty on a node that has no log yet.
#[derive(Clone, Debug, Default)]
pub(crate) struct Roster {
    membership: Arc<Membership>,
    voters: Arc<BTreeSet<BrokerId>>,
}

impl Roster {
    pub(crate) fn new(membership: &Membership) -> Self {
        Self {
            voters: Arc::new(membership.voter_ids().map(broker).collect()),
            membership: Arc::new(membership.clone()),
        }
    }

    pub(crate) fn voters(&self) -> &BTreeSet<BrokerId> {
        &self.voters
    }

    pub(crate) fn is_voter(&self, id: BrokerId) -> bool {
        self.voters.contains(&id)
    }

    pub(crate) fn is_only_voter(&self, id: BrokerId) -> bool {
        self.voters.len() == 1 && self.is_voter(id)
    }

    pub(crate) fn is_dynamic(&self) -> bool {
        self.voters
            .iter()
            .any(|id| self.get(*id).is_some_and(|voter| voter.is_pinned))
    }

    pub(crate) fn get(&self, id: BrokerId) -> Option<&Member> {
        self.membership.get_node(&node(id))
    }

    /// Returns the node's address, or an empty one if it is unknown.
    pub(crate) fn address(&self, id: BrokerId) -> &str {
        self.get(id).map_or("", |member| &member.address)
    }

    pub(crate) fn members(&self) -> impl Iterator<Item = (BrokerId, &Member)> {
        self.membership
            .nodes()
            .map(|(id, member)| (broker(*id), member))
    }

    pub(crate) fn for_core(&self) -> Arc<[QuorumMember]> {
        let describe = |(id, member): (BrokerId, &Member)| QuorumMember {
            id,
            directory: member.directory,
            address: member.address.clone(),
            is_controller: member.is_controller,
            is_voter: self.is_voter(id),
            is_pending_voter: member.should_vote && !self.is_voter(id),
        };
        self.members().map(describe).collect()
    }
}
