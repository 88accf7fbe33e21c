//! The nodes that replicate the metadata log, as the core sees them. Raft stores and changes the membership (`core/raft`).

use alloc::string::String;

use crate::ids::BrokerId;
use crate::wire::Uuid;

/// A node in the committed membership: a voter, or an observer that only follows the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct QuorumMember {
    /// `node.id`.
    pub id: BrokerId,
    /// The id of its data directory. Zero until the node has reported it.
    pub directory: Uuid,
    /// `HOST:PORT` of its listener for other nodes. Empty until the node has reported it.
    pub address: String,
    /// It has the controller role, so it may become a voter.
    pub is_controller: bool,
    /// It votes.
    pub is_voter: bool,
    /// It is an observer that becomes a voter once it has caught up.
    pub is_pending_voter: bool,
}

impl QuorumMember {
    /// Returns the host, without brackets, and the port of its address.
    pub fn endpoint(&self) -> Option<(&str, u16)> {
        let (host, port) = self.address.rsplit_once(':')?;
        Some((host.trim_matches(['[', ']']), port.parse().ok()?))
    }
}

/// An operator's request to add or remove one voter (KIP-853).
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct VoterChange {
    /// The node.
    pub id: BrokerId,
    /// True to add it, false to remove it.
    pub should_vote: bool,
    /// How long the change may take.
    pub timeout_ms: u32,
}

/// Why a [`VoterChange`] did not complete.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum VoterChangeError {
    /// This node does not lead the quorum. If it did before, the next leader may complete the change.
    NotLeader,
    /// Another change is in progress.
    Busy,
    /// The node is down or lags behind. Nothing was changed.
    NotCaughtUp,
    /// Too few of the resulting voters respond. Nothing was changed.
    NoMajority,
    /// The change is recorded, and the leader will complete it when it can.
    Unfinished,
}

/// This broker's part in the metadata quorum.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum QuorumRole {
    /// The active controller of this term: the only one that proposes.
    Active {
        /// The term.
        term: u64,
    },
    /// Knows who leads the quorum. That one may still be catching up with what earlier terms committed.
    Follows {
        /// The broker whose controller is active.
        controller: BrokerId,
    },
    /// Knows of no active controller.
    #[default]
    Leaderless,
}
