//! The states of groups.

/// How far a group is.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Phase {
    /// No members; it may have offsets.
    Empty,
    /// Waits for its members to join again.
    Preparing,
    /// Waits for the leader's assignment.
    Completing,
    /// Everyone knows what is theirs.
    Stable,
}

impl Phase {
    /// Kafka's name of the state.
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Preparing => "PreparingRebalance",
            Self::Completing => "CompletingRebalance",
            Self::Stable => "Stable",
        }
    }
}

/// The state of a group, as ListGroups and ConsumerGroupDescribe report it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum GroupState {
    /// It has no members.
    Empty,
    /// The next heartbeat computes a new target assignment.
    Assigning,
    /// Some member has not reached its target.
    Reconciling,
    /// Every member has its target.
    Stable,
    /// Topics of a Streams group are missing or have the wrong number of partitions.
    NotReady,
}

impl GroupState {
    /// Returns Kafka's name of the state.
    pub fn name(self) -> &'static str {
        match self {
            Self::Empty => "Empty",
            Self::Assigning => "Assigning",
            Self::Reconciling => "Reconciling",
            Self::Stable => "Stable",
            Self::NotReady => "NotReady",
        }
    }
}
