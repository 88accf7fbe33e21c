//! What a driver tells the core. Events are facts: the core never asks whether they are true.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::command::Command;
use crate::error::{Fault, Lack};
use crate::finding::{Cause, Finding};
use crate::ids::{
    BrokerId, CallId, Epoch, Gen, LogId, MetaIndex, Offset, Peer, ProposalId, ReadId, ReqId,
    SegmentId,
};
use crate::image::Image;
use crate::log::{Aborted, Segment};
use crate::protocol::{Answer, Request};
use crate::quorum::{QuorumMember, QuorumRole, VoterChangeError};
use crate::read_plan::IndexPiece;
use crate::recovery::Recovered;
use crate::remote::{RemoteId, RemoteResult};
use crate::wire::{Str, Uuid};

/// What [`crate::Node::step`] takes.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Event {
    /// A client's request, decoded and with its batches checked.
    Request(ReqId, Request),
    /// Another broker has answered a call.
    Answered(Peer, CallId, Answer),
    /// The answer to a read: whole batches, or nothing if the plan's range was empty.
    Read(ReadId, Bytes),
    /// Something went away without a last word.
    Lost(Lost),
    /// News of a log.
    Log(LogId, LogEvent),
    /// News of the metadata log.
    Meta(MetaEvent),
    /// Stop in an orderly way: take checkpoints, then report [`crate::Node::is_stopped`].
    Stop,
    /// The completion of an [`Effect::Remote`](crate::effect::Effect::Remote).
    Remote(RemoteId, RemoteResult),
    /// As [`Self::Remote`] for a successful listing, with the length of each object. A sweep then finds truncated objects too.
    Listed(RemoteId, Vec<(String, u64)>),
    /// The completion of an [`Effect::Scan`](crate::effect::Effect::Scan).
    Scanned(ReadId, crate::scan::Scanned),
    /// The completion of a [`SegmentOp::Trim`](crate::SegmentOp::Trim): the [log start offset](crate::recovery::log_start) of its
    /// checkpoint, or `None` if that was not written. The core then retries at once, so the driver reports only the failure of a log's
    /// latest `Trim`, after a backoff.
    ///
    /// The driver reports nothing for a log that was closed meanwhile, and need not report a checkpoint that did not raise the
    /// [stored log start](crate::replica::Partition::stored_start).
    TrimEnded(LogId, Option<Offset>),
    /// An append has failed as for [`LogEvent::Unwritten`], but the log could not be reopened after a truncation yet. It can be read and
    /// trimmed, and the driver drops its appends. The event may be repeated, and `Unwritten` follows unless the log is truncated first.
    WritesBlocked(LogId, Lack),
    /// A [scrub](crate::SegmentOp::Scrub) has found intact batches after corrupt ones.
    CorruptRange(LogId, CorruptRange),
    /// The completion of an [`Effect::WriteOffsetIndex`](crate::effect::Effect::WriteOffsetIndex), with its segment if the file is durable.
    OffsetIndexWritten(LogId, crate::ids::Gen, Option<crate::ids::SegmentId>),
    /// A quota has removed all records from this connection's latest Fetch response. It precedes the connection's next Fetch.
    FetchThrottled(crate::ids::ConnId),
    /// Something for the health check. It replaces the last finding of its kind.
    Found(Sign),
    /// The data directory durably has a [bookmark](crate::metadata::Image::bookmark) of this index, and never loses it for an earlier one.
    Bookmarked(MetaIndex),
    /// The result of [`Effect::MeasureDisk`](crate::effect::Effect::MeasureDisk).
    DiskMeasured(crate::balance::DiskSpace),
    /// The node has applied all that the quorum's leader had committed at some moment since the node's start. A standby controller
    /// uses the stored users and ACLs from then on. A broker waits for its registration instead.
    CaughtUp,
    /// Fires the timers that are due by [`crate::Node::deadline`].
    TimersDue,
    /// Fires one armed timer, whether it is due or not, as a model does.
    Timer(crate::time::TimerId),
}

/// Corrupt batches in a segment.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct CorruptRange {
    /// The segment.
    pub segment: SegmentId,
    /// The first offset that cannot be read.
    pub start: Offset,
    /// The base offset of the next batch.
    pub end: Offset,
    /// That batch's position in the file.
    pub end_position: u64,
}

/// What went away.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Lost {
    /// A client's connection: no reply to it can be delivered any more.
    Connection(crate::ids::ConnId),
    /// A call of another broker: it may or may not have been carried out, and no answer will come.
    Call(Peer, CallId),
    /// Nobody listens where this broker's listener for other brokers should be: its process has ended, or something on
    /// the way refuses connections for it. May be told again and again.
    Listener(BrokerId),
}

/// News of a log. Completions are cumulative and carry the generation of the log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum LogEvent {
    /// The log is open, recovered, and all of it is on stable storage.
    Opened(alloc::boxed::Box<Recovered>),
    /// All appends below `upto` reached the operating system and can be read.
    Written {
        /// Exclusive.
        upto: Offset,
        /// Generation of the appends.
        generation: Gen,
    },
    /// All appends below `upto` are on stable storage.
    Flushed {
        /// Exclusive.
        upto: Offset,
        /// Generation of the appends.
        generation: Gen,
    },
    /// An fsync has completed, and the round of fsyncs that it belongs to goes on: the disk is slow, but does not hang.
    FsyncProgress,
    /// A response is being sent with this many bytes of a plan that [`is_throttled`](crate::log::ReadPlan::is_throttled).
    ThrottledBytesSent(u64),
    /// Segments were rewritten without the records that later ones have superseded: their files may go.
    Rewritten {
        /// Generation of the log that was to be compacted.
        generation: Gen,
        /// The segments that are to go, oldest first.
        gone: Vec<SegmentId>,
        /// What takes their place, on stable storage.
        segment: alloc::boxed::Box<Segment>,
        /// Aborted transactions that end there and stood in indexes ([`crate::log::Compaction::indexed`]), in the order of their markers.
        aborted: Vec<Aborted>,
    },
    /// A compaction could not decode a batch, and has kept it unchanged. Reported before [`Self::Compacted`].
    Undecoded,
    /// A compaction has ended, for good or ill.
    Compacted {
        /// Generation of the log that was to be compacted.
        generation: Gen,
        /// Below this offset no key occurs twice now. `None` if it did not come to its end.
        upto: Option<Offset>,
    },
    /// A segment was read once more, as far as that could be done.
    Scrubbed,
    /// A reader did not get a part of a segment. That may pass, or be of a log that was here before.
    Unreadable {
        /// Which one.
        segment: SegmentId,
        /// Where in its file, or soon behind.
        position: u64,
    },
    /// A scrub found that a part of a segment is not what was written, or that its device cannot read it. The log stays in use, unless the core has it set aside.
    Rotten {
        /// Which one.
        segment: SegmentId,
        /// Where in its file, or soon behind.
        position: u64,
        /// Bytes that a new copy of the log may take beside this one.
        room: u64,
    },
    /// The transaction index of a segment is written, or was not.
    Indexed {
        /// Generation of the log then.
        generation: Gen,
        /// The segment.
        segment: SegmentId,
        /// What is on stable storage now. `None` if it was not written.
        pieces: Option<Vec<IndexPiece>>,
    },
    /// The transaction index of a segment is gone, or was damaged. What is read of the log by who wants only what is committed may need it.
    IndexLost(SegmentId),
    /// Some of what was appended was not written, or not synced, for want of something that may come back. What was
    /// written before is sound, and can be read. The driver takes in no appends of the log until it was cut
    /// (`Effect::Truncate`), and says `Writable` once there is reason to try again. Or it is the log that cannot be opened
    /// for now: the driver goes on trying.
    Unwritten(Lack),
    /// What was lacking may be there again. Told once after `Unwritten`.
    Writable,
    /// The log cannot be used any more.
    Failed(Fault),
}

/// News of the metadata log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum MetaEvent {
    /// A committed command, in order, without gaps.
    Committed(MetaIndex, Arc<Command>),
    /// The whole image: at boot, or when the commands in between are gone.
    Restored(Arc<Image>),
    /// What became of a proposal. It may be lost, and the command committed all the same.
    Proposed(ProposalId, Outcome),
    /// This broker's part in the metadata quorum.
    Role(QuorumRole),
    /// The committed membership, in order of node id: at boot and after each change.
    Members(Arc<[QuorumMember]>),
    /// The result of an [`Effect::ChangeVoters`](crate::effect::Effect::ChangeVoters).
    VotersChanged(ProposalId, Result<(), VoterChangeError>),
    /// The nodes whose metadata is now known to have gone back in time, in order of id.
    WentBack(Arc<[BrokerId]>),
}

/// What became of a proposal.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Outcome {
    /// It is in the log at this index; `Committed` tells the rest.
    Accepted(MetaIndex),
    /// It will never be committed: another controller is active.
    Refused,
}

/// A sign that the cluster may lack records, which only the driver can see.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Sign {
    /// The data directory's logs are newer than the cluster's metadata. Its configs may be outdated, so retention and compaction stop.
    NewerLogs,
    /// Whether this node has evidence of later metadata than the cluster's, whose loss no operator has accepted. While any node has,
    /// retention and compaction stop on all brokers.
    LaterMetadata(bool),
    /// The nodes of another cluster that are trying to reach this one. They may be of its later history.
    ForeignNodes(Vec<BrokerId>),
    /// The directories in the object store with objects that arrived after this cluster's recovery.
    UnrecoveredObjects(Vec<String>),
    /// The lines of this node's report of later metadata.
    LaterMetadataReport(Vec<Str>),
    /// What the data directory has besides its logs. The driver sends it once its logs are open, and after each change.
    Quarantined {
        /// The stored findings of rolled-back logs and brokers.
        losses: Vec<Finding>,
        /// The directories of former replicas.
        copies: Vec<QuarantinedCopy>,
    },
}

/// A quarantined directory, or a copy of a log that an operator has left in the data directory.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct QuarantinedCopy {
    /// Its path in the data directory.
    pub name: Str,
    /// Why it was quarantined. Releases up to 0.4.0 did not record that.
    pub cause: Option<Cause>,
    /// The size of its files.
    pub bytes: u64,
    /// It fails the health check until an operator deletes it, whatever its partition has.
    pub is_unrecovered: bool,
    /// Its contents, if they can be read.
    pub log: Option<QuarantinedLog>,
}

/// What a [`QuarantinedCopy`] has.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct QuarantinedLog {
    /// The topic.
    pub topic_id: Uuid,
    /// The partition's number.
    pub partition: i32,
    /// Its log start offset.
    pub first: Offset,
    /// Its last record.
    pub last: Option<StoredRecord>,
    /// Corruption or a gap ends its log, and bytes follow that may be records.
    pub has_unread_tail: bool,
    /// The last record that it knew to be committed.
    pub committed: Option<StoredRecord>,
    /// The commit point of a damaged directory, if its records end before that.
    pub missing_end: Option<Offset>,
    /// For an operator's copy: the [bookmarks](crate::metadata::Image::bookmark) that were copied with it.
    pub bookmarks: Option<Vec<String>>,
    /// The bookmark in the directory itself.
    pub own_bookmark: Option<String>,
}

impl QuarantinedLog {
    /// Returns true if it shows that a record was committed.
    pub fn has_committed_records(&self) -> bool {
        self.committed.is_some() || self.missing_end.is_some()
    }
}

/// Identifies a record across the replicas of its partition.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct StoredRecord {
    /// Its offset.
    pub offset: Offset,
    /// Its leader epoch.
    pub epoch: Epoch,
    /// The checksum of its batch, unless that is corrupt or compacted. A restored cluster reuses epochs.
    pub crc: Option<u32>,
}
