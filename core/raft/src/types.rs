//! What openraft is told of our types.

use std::fmt;
use std::sync::Arc;

use highwater_core::BrokerId;
use highwater_core::metadata::Command;
use openraft::impls::{BoxedErrorSource, InlineBatch, OneshotResponder, leader_id_std};
use openraft::vote::RaftLeaderId;
use openraft::{EntryPayload, RaftTypeConfig, alias};

use crate::membership::Member;
use crate::runtime::Runtime;

/// Our choice of types. Leader ids are those of the Raft paper: at most one leader in a term, because a command
/// carries nothing but its term to prove who decided it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Types;

impl RaftTypeConfig for Types {
    type D = Proposal;
    type R = ();
    type NodeId = NodeId;
    type Node = Member;
    type Term = u64;
    type LeaderId = leader_id_std::LeaderId<u64, NodeId>;
    type Vote = openraft::Vote<Self::LeaderId>;
    type Membership = Membership;
    type MembershipEdit = openraft::ChangeMembers<NodeId, Member>;
    type Payload = EntryPayload<Self::D, Membership>;
    type Entry = openraft::Entry<<Self::LeaderId as RaftLeaderId>::Committed, Self::Payload>;
    type AsyncRuntime = Runtime;
    type Responder<T: 'static> = OneshotResponder<Self, T>;
    type Batch<T: 'static> = InlineBatch<T>;
    type ErrorSource = BoxedErrorSource;
}

/// A broker id. The type is wider than `i32` because openraft's storage test suite needs `From<u64>`.
pub(crate) type NodeId = i128;
pub(crate) type LogId = alias::LogIdOf<Types>;
pub(crate) type Vote = alias::VoteOf<Types>;
pub(crate) type Entry = alias::EntryOf<Types>;
pub(crate) type Membership = openraft::Membership<NodeId, Member>;
pub(crate) type StoredMembership = alias::StoredMembershipOf<Types>;
pub(crate) type SnapshotMeta = alias::SnapshotMetaOf<Types>;
pub(crate) type AppendRequest = openraft::raft::AppendEntriesRequest<Types>;
pub(crate) type VoteRequest = openraft::raft::VoteRequest<Types>;
pub(crate) type VoteResponse = openraft::raft::VoteResponse<Types>;
pub(crate) type TransferRequest = openraft::raft::TransferLeaderRequest<Types>;
pub(crate) type SnapshotResponse = openraft::raft::SnapshotResponse<Types>;

/// A follower's response to an append, as the wire has it. Unlike openraft's result, it repeats no log id of the request.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum AppendResponse {
    Success,
    PartialSuccess(Option<LogId>),
    Conflict,
    HigherVote(Vote),
}

/// Returns the log id that a follower has once it has accepted all of `request`.
pub(crate) fn last_log_id(request: &AppendRequest) -> Option<LogId> {
    request
        .entries
        .last()
        .map(|entry| entry.log_id)
        .or(request.prev_log_id)
}

/// A command in the log.
#[derive(Clone, PartialEq, Debug)]
pub(crate) struct Proposal(pub(crate) Arc<Command>);

impl fmt::Display for Proposal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Command {
            id, term, records, ..
        } = &*self.0;
        write!(
            f,
            "{}-{}-{} of term {term}: {} records",
            id.broker,
            id.boot,
            id.seq,
            records.len()
        )
    }
}

/// Raft's name of a broker.
pub(crate) fn node(broker: BrokerId) -> NodeId {
    broker.0.into()
}

/// Returns the broker that Raft names so.
pub(crate) fn broker(node: NodeId) -> BrokerId {
    BrokerId(i32::try_from(node).expect("every node id is made from a broker id"))
}
