//! Faults as data, for schedules.

use std::fmt;
use std::str::FromStr;
use std::time::Duration;

use crate::NodeId;
use crate::error::Error;

/// A Kafka API whose response can be dropped.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
#[non_exhaustive]
pub enum Api {
    /// A producer writes records.
    Produce,
    /// A consumer commits offsets.
    OffsetCommit,
    /// A producer adds consumer offsets to its transaction.
    TxnOffsetCommit,
    /// A producer commits or aborts its transaction.
    EndTxn,
}

impl Api {
    /// All of these APIs.
    pub const ALL: &[Self] = &[
        Self::Produce,
        Self::OffsetCommit,
        Self::TxnOffsetCommit,
        Self::EndTxn,
    ];

    /// Returns the name that [`FromStr`] accepts, such as `offset-commit`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Produce => "produce",
            Self::OffsetCommit => "offset-commit",
            Self::TxnOffsetCommit => "txn-offset-commit",
            Self::EndTxn => "end-txn",
        }
    }
}

impl FromStr for Api {
    type Err = Error;

    fn from_str(name: &str) -> Result<Self, Error> {
        by_name(Self::ALL, Self::name, "API", name)
    }
}

/// Finds the element of `all` that is called `name`. The error lists the valid names.
pub(crate) fn by_name<T: Copy>(
    all: &[T],
    name_of: fn(T) -> &'static str,
    what: &str,
    name: &str,
) -> Result<T, Error> {
    let found = all.iter().copied().find(|one| name_of(*one) == name);
    found.ok_or_else(|| {
        let names = Vec::from_iter(all.iter().copied().map(name_of)).join(", ");
        Error::InvalidArgument(format!("unknown {what} '{name}': use one of {names}"))
    })
}

/// A fault, or the end of one. Each variant stands for the method of [`crate::Sandbox`] that it links to.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Fault {
    /// [`crate::Sandbox::kill`].
    Kill(NodeId),
    /// [`crate::Sandbox::restart`].
    Restart(NodeId),
    /// [`crate::Sandbox::partition`].
    Partition(Vec<NodeId>),
    /// [`crate::Sandbox::isolate`].
    Isolate(NodeId),
    /// [`crate::Sandbox::delay`].
    Delay(NodeId, Duration),
    /// [`crate::Sandbox::heal`].
    Heal,
    /// [`crate::Sandbox::move_leader`], for every partition of the application's topics that has a second in-sync replica.
    MoveLeaders,
    /// [`crate::Sandbox::move_group_coordinator`] and [`crate::Sandbox::move_transaction_coordinator`], for every coordinator that
    /// has a second in-sync replica.
    MoveCoordinators,
    /// [`crate::Sandbox::drop_next_response`].
    DropNextResponse(Api),
}

impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill(node) => write!(f, "kill node {node}"),
            Self::Restart(node) => write!(f, "restart node {node}"),
            Self::Partition(nodes) => write!(f, "partition nodes {nodes:?} from the other nodes"),
            Self::Isolate(node) => write!(f, "isolate node {node} from nodes and clients"),
            Self::Delay(node, delay) => write!(f, "delay the traffic of node {node} by {delay:?}"),
            Self::Heal => f.write_str("heal the network"),
            Self::MoveLeaders => f.write_str("move all partition leaders"),
            Self::MoveCoordinators => f.write_str("move all coordinators"),
            Self::DropNextResponse(api) => write!(f, "drop the next {api:?} response"),
        }
    }
}
