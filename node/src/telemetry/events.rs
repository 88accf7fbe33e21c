//! Events of a node that a simulation observes as values.
//!
//! [`report`] writes each event to the log, and in a simulated build also passes it to the
//! observer. The simulator's checks therefore do not depend on the wording or the level of a log
//! line.

use std::io;
use std::path::Path;

use highwater_core::wire::Request as _;
use highwater_core::wire::generated::AlterPartitionRequest;
use highwater_core::{Effect, LogId, Notice, SegmentOp};
use highwater_raft::Newcomer;

/// Something that happened in a node.
#[derive(Clone, Copy, Debug)]
#[cfg_attr(
    not(simulated),
    expect(unreachable_pub, reason = "only the simulated build exports it")
)]
pub enum NodeEvent<'a> {
    /// An event of the core.
    Core(&'a Notice),
    /// A leader sent AlterPartition to the controller.
    IsrChangeRequested,
    /// The checkpoint of this log is about to be written.
    CheckpointStarted(LogId),
    /// The scrubber read a corrupt batch.
    BatchCorrupt {
        /// The segment file.
        file: &'a Path,
        /// The position of the batch in the file.
        position: u64,
    },
    /// A start has replayed a file of the write-ahead journal.
    JournalReplayed {
        /// The file.
        file: &'a Path,
        /// The number of logs that had entries in it.
        partitions: usize,
    },
    /// A snapshot is about to replace the metadata log.
    MetadataSnapshotStarted {
        /// The size of the snapshot.
        bytes: usize,
    },
    /// The metadata log was corrupt, and the node renamed it.
    MetadataLogQuarantined {
        /// What is wrong with the file.
        error: &'a io::Error,
        /// The file's new path.
        path: &'a Path,
    },
    /// The metadata log cannot be written because of ENOSPC or EMFILE.
    MetadataLogSuspended(&'a io::Error),
    /// The metadata log can be written again.
    MetadataLogResumed,
    /// Progress of a voter that started without a metadata log.
    Voter(&'a Newcomer),
}

/// Logs an event, and passes it to the observer if there is one.
pub(crate) fn report(event: NodeEvent<'_>) {
    super::notices::write(event);
    #[cfg(simulated)]
    if let Some(observer) = OBSERVER.get() {
        observer(event);
    }
}

/// Reports the event that an output of the core stands for, if any.
pub(crate) fn report_output(output: &Effect) {
    match output {
        Effect::Notice(note) => report(NodeEvent::Core(note)),
        Effect::Call(_, _, request) if request.key() == AlterPartitionRequest::API_KEY => {
            report(NodeEvent::IsrChangeRequested);
        }
        Effect::Segment(log, SegmentOp::Checkpoint(_) | SegmentOp::Trim { .. }) => {
            report(NodeEvent::CheckpointStarted(*log));
        }
        _ => {}
    }
}

#[cfg(simulated)]
thread_local! {
    static OBSERVER: std::cell::Cell<Option<fn(NodeEvent<'_>)>> = const { std::cell::Cell::new(None) };
}

/// Sets the observer of all nodes on this thread. A simulation runs all of its nodes on one thread.
#[cfg(simulated)]
pub fn observe(observer: fn(NodeEvent<'_>)) {
    OBSERVER.set(Some(observer));
}
