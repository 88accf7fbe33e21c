//! Why a log was reported as rolled back, or quarantined. `docs/internals/history.md` has the mechanism behind each cause.

named! {
    /// What shows a finding.
    Cause {
        // What the health check finds.
        BelowMinIsr = "below_min_isr": "the ISR is smaller than min.insync.replicas",
        OffsetBeyondEnd = "offset_beyond_end": "the committed offset is beyond the log end",
        EpochNotReached = "epoch_not_reached": "the partition has not reached the committed leader epoch",
        OtherEpoch = "other_epoch": "the record before the committed offset has another leader epoch",
        // What the data directory shows.
        BehindCommitPoint = "behind_commit_point": "the log ends before the offset that it had committed",
        SegmentGap = "segment_gap": "a segment does not continue the log",
        OtherHistory = "other_history": "the log was written under metadata that the cluster lacks",
        OldDirectory = "old_directory": "the broker has started on an old copy of its data directory",
        NotInMetadata = "not_in_metadata": "the metadata did not list this replica when the broker started",
        OperatorCopy = "operator_copy": "the broker has not created this directory",
        BelowLogStart = "below_log_start": "a directory that was put back has records below the log start",
        Corrupt = "corrupt": "the replica was corrupt",
    }
}
