//! Events for logs that are newer than [`Note`](crate::Note), which is released and cannot grow.

use alloc::vec::Vec;

use crate::ids::{BrokerId, Offset};
use crate::wire::Str;

/// A condition that an operator should know of. It recurs for as long as it lasts, so a driver limits how often it logs one.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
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
    /// The controller has elected a leader because of `unclean.leader.election.enable`.
    #[non_exhaustive]
    UncleanElection {
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// The new leader, and what is lost.
        outcome: Str,
    },
    /// A broker has registered with an old copy of its data directory.
    #[non_exhaustive]
    OutdatedDirectory {
        /// The broker id.
        broker: BrokerId,
    },
    /// This broker's object store is not the cluster's, so it uploads and deletes nothing.
    #[non_exhaustive]
    WrongStore {
        /// The id of the cluster's store. Empty if the store lacks the objects of an earlier release.
        expected: Str,
        /// The id of this broker's store.
        found: Str,
    },
    /// A copy of this cluster, or another cluster, uses this cluster's objects, so none is deleted.
    #[non_exhaustive]
    OtherHistory {
        /// The key of the marker that shows it.
        marker: Str,
    },
    /// The share groups of this broker have reached `group.share.max.state.bytes`, so a group reads no further.
    #[non_exhaustive]
    ShareBudgetReached {
        /// The group.
        group: Str,
    },
    /// A share group's reads of a partition keep returning no batch.
    #[non_exhaustive]
    ShareReadsFail {
        /// The group.
        group: Str,
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// Where the reads start.
        offset: Offset,
    },
    /// This broker has asked the controller for topics that a client's request creates implicitly. A driver logs each of these.
    #[non_exhaustive]
    TopicsRequested {
        /// The topics.
        topics: Vec<Str>,
        /// The client's principal.
        principal: Str,
        /// The client's address, as in [`crate::api::Client::host`].
        host: Str,
        /// The client's `client.id`.
        client_id: Str,
    },
    /// The leader of a tiered partition steps down, because it lacks records that a follower has and that are not uploaded yet.
    #[non_exhaustive]
    GapHandedOver {
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// The follower that has the records.
        follower: BrokerId,
    },
    /// A leader moves a tiered partition's start to that of its local log, because a deletion had reached only this replica.
    #[non_exhaustive]
    DeletionCompleted {
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// The new log start offset.
        start: Offset,
    },
    /// A cleanly elected leader lacks committed records, and the partition goes on. The remote log shows that, or this
    /// follower's log, or a lost replica is being reassigned. A driver records it for the health check, before it changes the log.
    #[non_exhaustive]
    LogRolledBack {
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// The first offset that the leader lacks.
        leader_end: Offset,
        /// The offsets below this one are known to have been committed.
        committed_end: Offset,
    },
    /// A broker has restarted with less than it had fsynced, and some partition relies on its replica. A driver records it for the
    /// health check.
    #[non_exhaustive]
    BrokerRolledBack {
        /// That broker.
        broker: BrokerId,
        /// The `TOPIC-PARTITION` that shows it to another broker, or one that relies on this broker.
        partition: Str,
    },
    /// A replica has corrupt batches, and intact ones after them.
    #[non_exhaustive]
    CorruptRange {
        /// `TOPIC-PARTITION`.
        partition: Str,
        /// The first offset that cannot be read.
        start: Offset,
        /// The next offset that can.
        end: Offset,
    },
}

/// A node keeps no more for a driver that does not take them.
pub(crate) const MAX_PENDING: usize = 64;
