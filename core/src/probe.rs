//! Names for rare branches. The simulator counts them, and injects faults just after them.
//!
//! Probes are compiled only into builds that have [mutants](mod@crate::mutant).

macro_rules! probes {
    ($($(#[$doc:meta])* $name:ident,)+) => {
        /// A rare branch, which a long search must reach.
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub enum Probe {
            $($(#[$doc])* $name,)+
        }

        impl Probe {
            /// Every probe, in the order of its number.
            pub const ALL: &[Self] = &[$(Self::$name,)+];
        }
    };
}

probes! {
    /// A coordinator stops while it loads its log.
    CoordinatorLoadCancelled,
    /// A coordinator's load waits for records that are not written yet.
    CoordinatorAwaitsWrite,
    /// A transaction marker arrives while the group coordinator loads.
    MarkerWhileLoading,
    /// A timeout or a new producer aborts a transaction.
    TransactionFenced,
    /// EndTxn is retried after its transaction has completed.
    EndTxnRepeated,
    /// A WriteTxnMarkers request gets no response.
    MarkersLost,
    /// A response to WriteTxnMarkers arrives after its coordinator has stopped.
    MarkersOfFormerCoordinator,
    /// An AlterPartition request gets no response.
    IsrChangeLost,
    /// The controller rejects an ISR change, and the leader retries.
    IsrChangeRejected,
    /// A follower empties its log, which ends below the leader's start.
    FollowerBehindLogStart,
    /// A follower needs records that the leader has only in the object store.
    FollowerBehindLocalStart,
    /// A follower truncates its copy of a compacted log, after a restart or with a new leader.
    CompactedCopyRestarted,
    /// A replica that is behind waits for its disk before it fetches.
    CatchUpAwaitsDisk,
    /// A leader holds its high watermark back for a joining follower.
    HighWatermarkHeld,
    /// A follower keeps its copy of a compacted log, although the rest lacks tombstones or markers.
    CompactedCopyContinued,
    /// A follower truncates a tail that the leader lacks.
    FollowerTruncates,
    /// A follower finds that a batch differs from the leader's.
    EpochCheckDiffers,
    /// An upload fails.
    UploadFailed,
    /// An upload ends after its leader epoch.
    UploadOfFormerLeader,
    /// A replica does not find the object of a segment that it wants to delete.
    ObjectMissing,
    /// A check of the object store fails.
    StoreCheckFailed,
    /// A rewritten segment is discarded, because the log has changed meanwhile.
    CompactionDiscarded,
    /// Records that a share fetch has acquired are taken back before its response.
    ShareAcquisitionCancelled,
    /// An acknowledgement fails because its write is not committed in time.
    ShareAcknowledgementUncommitted,
    /// A write of a share group's state fails, and is retried.
    ShareStateWriteFailed,
    /// The coordinator fences a leader's copy of a share group's state.
    ShareStateFenced,
    /// A share group's read of the log fails.
    ShareReadFailed,
    /// Records are deleted before a share group has finished them.
    ShareRecordsDeleted,
    /// A trim removes the checkpoint, because the disk has no space for the new one.
    CheckpointOnFullDisk,
    /// Recovery finds a segment after a gap in the offsets.
    SegmentBehindGap,
    /// Recovery removes segments that a trim or a compaction has left.
    RecoveryRemovesSegments,
    /// Opening or truncating a log waits for disk space or file descriptors.
    LogOpenRetried,
    /// The removal of a log directory fails, and is retried.
    RemovalRetried,
    /// A read starts at an entry of an index file.
    OffsetIndexUsed,
    /// An index file is rebuilt from its segment.
    OffsetIndexRebuilt,
    /// The journal cannot commit an append, which then needs an fsync of its segment.
    JournalCommitRejected,
    /// A journal file is kept, because the fsync of one of its segments has failed.
    JournalFileKept,
    /// A journal file is ready to be overwritten.
    JournalFileReused,
    /// A replay of the journal fails for a log, and is retried when that log opens.
    JournalReplayFailed,
    /// A write of a log's tail fails.
    TailWriteFailed,
    /// A segment is fsynced while an earlier commit of its log is in flight.
    SegmentFsyncsOverlap,
    /// A transaction begins before the log shows that the previous one is complete.
    TransactionsOverlap,
}

cfg_select! {
    any(mutant, all(highwater_workspace, debug_assertions)) => {
        extern crate std;

        static OBSERVER: std::sync::OnceLock<fn(Probe)> = std::sync::OnceLock::new();

        /// Sets the observer of all probes in this process. Only the first call has an effect.
        pub fn observe(observer: fn(Probe)) {
            _ = OBSERVER.set(observer);
        }

        /// Passes a probe to the observer.
        pub fn reach(probe: Probe) {
            if let Some(observer) = OBSERVER.get() {
                observer(probe);
            }
        }
    }
    _ => {
        /// Does nothing, because this build has no probes.
        pub fn observe(_: fn(Probe)) {}

        /// Does nothing, because this build has no probes.
        #[inline(always)]
        pub fn reach(_: Probe) {}
    }
}

/// Marks a rare branch: `probe!(Name)`, or `probe!(Name if condition)`. A reader can skip the line.
#[macro_export]
macro_rules! probe {
    ($name:ident $(if $condition:expr)?) => {
        if $crate::mutant::COMPILED_IN $(&& ($condition))? {
            $crate::probe::reach($crate::probe::Probe::$name);
        }
    };
}
