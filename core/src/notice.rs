//! Events for logs that are newer than [`Note`](crate::Note), which is released and cannot grow.

use crate::ids::BrokerId;
use crate::wire::Str;

/// A condition that an operator should know of. It recurs for as long as it lasts, so a driver limits how often it logs one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
#[non_exhaustive]
pub enum Notice {
    /// The controller rejected a registration, because a running process has the broker id.
    #[non_exhaustive]
    DuplicateBroker {
        /// The broker id.
        broker: BrokerId,
        /// The first client address of the running process.
        running: Str,
        /// The first client address of the rejected process.
        rejected: Str,
    },
    /// A client needs an internal topic, and too few brokers can hold its replicas.
    #[non_exhaustive]
    InternalTopicWaits {
        /// The topic.
        topic: Str,
        /// The replicas that it must have.
        replication_factor: i16,
        /// The registered brokers that are not cordoned.
        brokers: usize,
    },
    /// The controller does not balance replicas, because only some brokers have a rack.
    MixedRacks,
}

/// A node keeps no more for a driver that does not take them.
pub(crate) const MAX_PENDING: usize = 64;
