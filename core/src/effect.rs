//! What the core wants done. Each variant says which order drivers keep, which event answers it, and what
//! a crash may do to it: this is the contract that all drivers implement.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::command::Command;
use crate::finding::Finding;
use crate::ids::{
    CallId, ConnId, Epoch, Gen, LogId, Offset, Peer, ProposalId, ReadId, ReqId, SegmentId,
};
use crate::log::{Aborted, Compaction, Scrub};
use crate::notice::Notice;
use crate::protocol::{Reply, Request};
use crate::read_plan::ReadPlan;
use crate::records::{Batch, Demands};
use crate::remote::{RemoteId, RemoteOp};
use crate::wire::{Str, Uuid};

/// Effects in the order in which they were decided. The driver owns it, and may take many steps before
/// it drains it once: group commit falls out of that.
pub type Outbox = Vec<Effect>;

/// What [`crate::Node::step`] yields.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Effect {
    /// Answers a request. The connection sends replies in the order of their requests, so a reply may have
    /// to wait for an earlier one. Answered by nothing; a crash may lose it.
    Reply(ReqId, Reply),
    /// Calls an API of another broker, which sees `Event::Request`, as from any connection. Order is kept for each peer and
    /// API. Answered by `Answered`, or by `Lost`: by one of them, once. A crash may lose it, and nothing reorders it.
    Call(Peer, CallId, Request),
    /// Appends a batch. Order is kept for each log, together with `Truncate` and `Segment`. Answered by
    /// `Written` and later `Flushed`, both cumulative, by `Unwritten`, or by `Failed`. A crash may keep any prefix of
    /// what was not flushed, the last batch of it torn.
    Append(Append),
    /// Truncates the log and reopens it: what is left is recovered, as at a start. Kept in order with
    /// appends; waits for reads that are open above that offset. Answered by `Opened` or `Failed`; completions of the
    /// old generation may still come. A crash may leave it undone, never half done.
    Truncate {
        /// The log.
        log: LogId,
        /// The generation that begins.
        generation: Gen,
        /// What goes.
        to: Cut,
    },
    /// Creates, rolls, checkpoints or removes files. Kept in order with appends. `Open` and `Refill` are answered by
    /// `Opened` or `Failed`, and wait while disk space or file descriptors are exhausted;
    /// `Compact` by `Compacted`; `Index` by `Indexed`; the others by nothing. A crash may leave it undone, never half done.
    Segment(LogId, SegmentOp),
    /// Reads back log bytes. No order is kept. Answered by `Event::Read` with whole batches. The core looks inside
    /// them: those that are compressed are unpacked first, if they can be, and the last may be missing then. Of a segment whose file has
    /// gone meanwhile there is nothing. After an I/O error, `Failed` precedes an empty `Event::Read`, which frees the read's slot.
    Read(ReadId, ReadPlan),
    /// A topic's requirements on the records in a batch, which the core does not decompress. From now on the driver checks them before it
    /// passes in a produce. Answered by nothing; a crash loses it.
    Demand {
        /// The topic.
        topic_id: Uuid,
        /// Its name.
        topic: Str,
        /// What holds from now on; `None` if it demands nothing any more.
        demands: Option<Demands>,
    },
    /// What was set for this broker, or for all, while they run (KIP-226): all of it, the broker's own before that of all. Of what is
    /// the driver's it holds from now on; the rest is as it was at the start. Answered by nothing; a crash loses it.
    Configure(BTreeMap<Str, Str>),
    /// Proposes a command to the metadata log. Answered by `Proposed`, perhaps, and by `Committed`, perhaps:
    /// a crash or a new controller may lose either answer.
    Propose(ProposalId, Command),
    /// Another broker should be the active controller, if this one is: it stops, or can store nothing. Answered by the role that
    /// it has then, if it works.
    Yield,
    /// Reads the disk's free space. Answered by `Event::DiskMeasured`, unless that fails.
    MeasureDisk,
    /// Adds or removes a voter. Answered by `VotersChanged`; a crash loses the answer.
    ChangeVoters(ProposalId, crate::quorum::VoterChange),
    /// Closes a client's connection, once what was answered on it before is sent: nothing else tells a producer with
    /// `acks=0` that its request was rejected. Answered by `Lost`.
    Close(ConnId),
    /// Something to log or to count. The driver limits how often it logs a [recurring](Notice::is_recurring) one. Never changes behaviour.
    Notice(Notice),
    /// Uses the object store. Answered by `Event::Remote`, once; a crash loses the answer.
    Remote(RemoteId, RemoteOp),
    /// Empties the log, and starts it where the checkpoint does, with its producer state. Otherwise as `Truncate` with [`Cut::Anew`].
    Restart {
        /// The log.
        log: LogId,
        /// The generation that begins.
        generation: Gen,
        /// The checkpoint of an empty log: see [`Recovered::from_checkpoint`](crate::recovery::Recovered::from_checkpoint).
        checkpoint: Bytes,
    },
    /// As `Restart`, in a new directory. The former one is kept for good, as with an overruled [`SegmentOp::Refill`].
    QuarantineAndRestart {
        /// The log.
        log: LogId,
        /// The generation that begins.
        generation: Gen,
        /// The checkpoint of an empty log.
        checkpoint: Bytes,
        /// Recorded in the new directory.
        topic_id: Uuid,
    },
    /// Opens a replica that a reassignment is adding. If the driver has created its directory for the same `epoch`, this is a
    /// [`SegmentOp::Open`], and otherwise a [`SegmentOp::Refill`].
    OpenAdded {
        /// The log.
        log: LogId,
        /// The name of its directory.
        folder: String,
        /// Recorded in the directory.
        topic_id: Uuid,
        /// The leader epoch in which the reassignment began.
        epoch: crate::ids::Epoch,
        /// As for a `Refill`.
        overruled: bool,
    },
    /// Writes the [offset index](crate::log::OffsetIndex) of a sealed segment to its file. Answered by `Event::OffsetIndexWritten`.
    /// The driver then uses that file for each read of the segment, whose plan no longer has a position near its first offset.
    WriteOffsetIndex {
        /// The log.
        log: LogId,
        /// Its generation.
        generation: Gen,
        /// The segment.
        segment: SegmentId,
        /// The file's content.
        bytes: Bytes,
    },
    /// A `Read` of a segment with an index file. The driver may skip leading batches whose records are all older than this timestamp.
    Search(ReadId, ReadPlan, i64),
    /// Keeps the segments with records below this offset for an operator, before a later [`SegmentOp::Trim`] deletes them. Not answered.
    KeepSegments(LogId, Offset),
    /// Reads batches, or only their headers, for a share group. No order is kept. Answered by `Event::Scanned`, once; a crash loses the answer.
    Scan(ReadId, alloc::boxed::Box<crate::scan::Scan>),
    /// Creates an empty object with this key in the object store, and then lists its directory. Answered by `Event::Remote`, once, as
    /// a [`RemoteOp::List`] is.
    CreateMarker(RemoteId, String),
    /// Stores a finding, before any later effect changes the log that is its subject. It may repeat. Not answered.
    ///
    /// A [`Kind::RolledBack`](crate::finding::Kind) one is reported until an operator accepts the loss. A `Quarantined` one precedes the
    /// effect that quarantines its log, and stays with that directory.
    Report(alloc::boxed::Box<Finding>),
    /// Deletes these quarantined directories and stored findings, for an operator. Each is a name from the last
    /// [`Sign::Quarantined`](crate::Sign), or [`LATER_METADATA`](crate::health::LATER_METADATA). The next sign shows the result.
    Discard(Vec<Str>),
    /// As [`SegmentOp::Remove`], but renames the log's directory to a stray one, which is used again if its topic returns.
    Quarantine {
        /// The log.
        log: LogId,
        /// `topic-partition`.
        folder: String,
    },
    /// Another process has registered with this broker's id. The node ignores all further events, and the driver must exit.
    Exit,
}

/// A batch on its way into a log.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Append {
    /// The log.
    pub log: LogId,
    /// Its generation.
    pub generation: Gen,
    /// The segment.
    pub segment: SegmentId,
    /// Position in the segment file.
    pub position: u64,
    /// Offset of the first record: patched into the batch on its way.
    pub base_offset: Offset,
    /// Epoch of the leader: patched in as well.
    pub leader_epoch: Epoch,
    /// The batch, its record bytes untouched.
    pub batch: Batch,
    /// Room may come of it: on a full disk it takes of what other records leave free.
    pub urgent: bool,
}

impl Append {
    /// Offset after the last record.
    pub fn end(&self) -> Offset {
        self.base_offset + i64::from(self.batch.header().last_offset_delta) + 1
    }
}

/// What goes of a log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Cut {
    /// Everything from here on.
    To(Offset),
    /// Everything. It begins here, where no record of it has been.
    Anew(Offset),
}

/// Work on a log's files.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum SegmentOp {
    /// Opens the log in the folder of this name, creating it if need be, and recovers it. A folder that
    /// belongs to another topic id is set aside, never reused. Kept in order with all that concerns a folder of this name.
    Open {
        /// `topic-partition`.
        folder: String,
        /// Recorded in the folder.
        topic_id: Uuid,
    },
    /// Sets the folder of this name aside, which is of no use here, and opens an empty log in its place. Otherwise as `Open`.
    Refill {
        /// `topic-partition`.
        folder: String,
        /// Recorded in the new folder.
        topic_id: Uuid,
        /// It is whole, and may have what nobody else has any more: it is kept, whatever comes. Of damaged ones the driver keeps one of each
        /// name, that with more in it that is known to be committed.
        overruled: bool,
    },
    /// Announces the segment that the next appends go to. An append follows at once, and the driver may create the file with that.
    Roll(SegmentId),
    /// Replaces the log's checkpoint, atomically and durably.
    Checkpoint(Bytes),
    /// Replaces the log's checkpoint, as `Checkpoint` does, and then removes the files of these segments: nobody is sent to them
    /// any more, a read that has opened one of them continues, and any other finds nothing. Completed by
    /// `Event::TrimEnded`.
    Trim {
        /// The new checkpoint, in which they do not occur.
        checkpoint: Bytes,
        /// Which they are, oldest first.
        gone: Vec<SegmentId>,
    },
    /// Rewrites segments without the records that later ones have superseded. Beside everything else: appends and reads go on.
    /// For each piece of the log that is rewritten and on stable storage `Rewritten` is told, in order, and `Compacted` at the
    /// end, whatever came of it. What is told after the log was cut is void, and a crash may leave files that no checkpoint
    /// names: they go when the log is opened.
    Compact(Compaction),
    /// Feeds a scrub from its segment, slowly, beside everything else. `Rotten` is told if it finds damage, unless the log has been cut or set aside
    /// since; and `Scrubbed` at the end, whatever came of it.
    Scrub(Scrub),
    /// Writes the transaction index of a sealed segment ([`crate::log::txn_index`]), durably, in the place of what is there under its name.
    /// Beside everything else. Answered by `Indexed`, whatever came of it. It goes with its segment, or when the log is opened and no
    /// checkpoint counts on it.
    Index {
        /// The log's generation.
        generation: Gen,
        /// The segment.
        segment: SegmentId,
        /// What is to stand there, in this order.
        aborted: Vec<Aborted>,
    },
    /// Notes that everything below is committed, and on stable storage here, so that a restart knows what may neither
    /// be missing nor be cut. The latest counts; it may be written late, and a crash may leave an earlier one.
    Mark(Offset),
    /// Somebody waits for what is written to reach stable storage, though the log leaves that to the operating system: a sync is not put off.
    /// For a log that is not open yet: a request waits for it, so it is opened before the others.
    Hurry,
    /// Takes the log out of use, whatever its state, and removes the folder of this name if it belongs to this topic id.
    /// Kept in order with all that concerns a folder of this name. Of a log that was never opened, too: an earlier run may
    /// have left it.
    Remove {
        /// `topic-partition`.
        folder: String,
        /// What the folder must have recorded.
        topic_id: Uuid,
    },
}
