//! The kinds of finding. A description says what the subject is.

named! {
    /// What is wrong.
    Kind {
        // Brokers report these.
        WentBack = "went_back": "A node whose metadata went back in time.",
        LaterMetadata = "later_metadata": "A node with evidence of later metadata, which suspends retention and compaction.",
        ForeignNode = "foreign_node": "A node of another cluster that tries to join.",
        WrongClock = "wrong_clock": "A node whose clock differs from most of the others by over a minute.",
        DelayedRetention = "delayed_retention": "A broker that expires nothing by its own clock, because no other clock confirms it.",
        RolledBack = "rolled_back": "A partition, or `broker.ID`, that has lost committed records.",
        UnrecoveredCopy = "unrecovered_copy": "A quarantined directory that may have the only copy of committed records.",
        Quarantined = "quarantined": "A quarantined directory.",
        CorruptReplica = "corrupt_replica": "A partition whose replica is online with known corruption.",
        FailedReplica = "failed_replica": "A partition whose replica's log has failed.",
        SuspendedReplica = "suspended_replica": "A partition whose replica rejects writes until it has a resource again.",
        LostReplica = "lost_replica": "A partition whose only replica has started again empty.",
        ShortInternalTopic = "short_internal_topic": "An internal topic with fewer replicas than are configured.",
        LostObject = "lost_object": "A tiered partition with a missing or corrupt object.",
        UnreadableObject = "unreadable_object": "A tiered partition with an object that cannot be read, and the error.",
        UnrecoveredObjects = "unrecovered_objects": "A directory of the object store with objects that `highwater recover` has not seen.",
        OtherHistory = "other_history": "A marker of another history or cluster in the object store.",
        LaterHistory = "later_history": "A broker that finds a later history of its cluster in the object store.",
        FailingStore = "failing_store": "A broker that cannot use the object store.",
        WrongStore = "wrong_store": "A broker that has another object store than the cluster.",
        SkippedRecords = "skipped_records": "A `GROUP:TOPIC-PARTITION` that has resumed within the last hour, after its unread records were deleted.",
        // The health check finds these by asking several nodes.
        NoController = "no_controller": "The cluster, which has no active controller.",
        SilentVoter = "silent_voter": "A voter that the active controller does not hear from.",
        DeadBroker = "dead_broker": "A broker that is fenced, or not registered.",
        UnreachableBroker = "unreachable_broker": "A registered broker that does not respond.",
        OfflinePartition = "offline_partition": "A partition without a leader.",
        UnderReplicated = "under_replicated": "A partition whose ISR lacks a replica.",
        GroupBeyondEnd = "group_beyond_end": "A `GROUP:TOPIC-PARTITION` whose committed offset would skip records.",
        GroupBeforeStart = "group_before_start": "A `GROUP:TOPIC-PARTITION` in use whose unread records were deleted.",
        StaleGroupEpoch = "stale_group_epoch": "A `GROUP:TOPIC-PARTITION` whose committed leader epoch does not fit its offset.",
        HangingTransaction = "hanging_transaction": "A `TOPIC-PARTITION:OFFSET` where a transaction begins that no coordinator will end.",
        RolledBackProducer = "rolled_back_producer": "A transactional ID whose coordinator and partitions disagree.",
        DifferingDefault = "differing_default": "A `KEY=VALUE@BROKERS` on which the brokers differ.",
    }
}

impl Kind {
    /// Returns true if a broker can know this by itself.
    pub fn is_reported_by_brokers(self) -> bool {
        self < Self::NoController
    }
}
