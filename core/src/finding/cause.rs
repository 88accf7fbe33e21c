//! Why a log was reported as rolled back, or quarantined. `docs/internals/history.md` has the mechanism behind each cause.

named! {
    /// What shows a finding.
    Cause {
        // What the health check finds.
        BelowMinIsr = "below_min_isr": "the ISR is smaller than min.insync.replicas",
        OffsetBeyondEnd = "offset_beyond_end": "the committed offset is beyond the log end",
        EpochNotReached = "epoch_not_reached": "the partition has not reached the committed leader epoch",
        OtherEpoch = "other_epoch": "the record before the committed offset has another leader epoch",
        // What suspends a replica.
        DiskFull = "disk_full": "the disk is full",
        NoDescriptors = "no_descriptors": "the broker has too many open files",
        FsyncStalled = "fsync_stalled": "an fsync has stalled",
        // What the data directory shows.
        BehindCommitPoint = "behind_commit_point": "the log ends before the offset that it had committed",
        SegmentGap = "segment_gap": "a segment does not continue the log",
        OtherHistory = "other_history": "the log was written under metadata that the cluster lacks",
        OldDirectory = "old_directory": "the broker has started on an old copy of its data directory",
        NotInMetadata = "not_in_metadata": "the metadata did not list this replica when the broker started",
        OperatorCopy = "operator_copy": "the broker has not created this directory",
        BelowLogStart = "below_log_start": "a directory that was put back has records below the log start",
        Corrupt = "corrupt": "the replica was corrupt",
        // What the metadata shows.
        LostDirectory = "lost_directory": "the only replica has started again on another data directory, or on an old copy",
        PutBack = "put_back": "the broker has run on another data directory since it wrote this log",
        UnknownEpoch = "unknown_epoch": "the log has a later leader epoch than the metadata",
        UncleanElection = "unclean_election": "an unclean election has chosen a leader that may lack records of this log",
        BeforeRecovery = "before_recovery": "the log is from before a recovery, whose leader may lack some of its records",
        BehindElection = "behind_election": "the leader lacks records that the last unclean election had kept",
        NotInSnapshot = "not_in_snapshot": "a metadata snapshot lacks this replica, and is not known to continue the broker's history",
        MovedAway = "moved_away": "the replica has moved away, and could not be compared with the leader",
        AddedAgain = "added_again": "the replica is being added, and this directory may be from an earlier assignment",
        // What other replicas show.
        LeaderBehind = "leader_behind": "the leader lacks records that a follower knows to be committed",
        BehindPeer = "behind_peer": "the broker has restarted with less than another broker knows it to have stored",
        OtherRecords = "other_records": "the leader has other records at the same offsets",
        OutdatedConfigs = "outdated_configs": "outdated configs may have deleted or compacted records on only some replicas",
        // What the object store shows.
        BehindObjects = "behind_objects": "the leader's log ends before the records that were uploaded",
        DiffersFromObjects = "differs_from_objects": "the object store has other records at the same offsets",
        LostObject = "lost_object": "the log has the records of a missing or corrupt object",
        InconsistentObjects = "inconsistent_objects": "a restored log continues after objects that may have part of a transaction, or lack keys",
        LostMarker = "lost_marker": "the leader has lost the end of a transaction that was uploaded",
    }
}
