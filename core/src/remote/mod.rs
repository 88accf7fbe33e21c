//! Tiered storage (KIP-405): the object store's operations, and the names and the format of its objects.
//!
//! The metadata lists each partition's objects ([`crate::metadata::RemoteLog`]). The leader uploads, commits and sweeps them, in
//! `replica/tiering`. docs/internals/tiering.md has the design.

mod keys;
mod markers;
mod object;
mod restore;
pub(crate) mod segment;

use alloc::boxed::Box;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::ids::{LogId, MetaIndex, Offset, ReadId};
use crate::log::{Aborted, Source};
use crate::read_plan::IndexPiece;
use crate::wire::Uuid;
use crate::wire::generated::RemoteSegmentIndex;
use crate::wire::generated::remote_segment_index::RemoteAborted;

pub use keys::{ObjectName, TopicDirectory};
pub use markers::{Fork, marker_directory, successor_in, successor_marker};
pub(crate) use markers::{Marker, Position, Scope, Unused};
pub use object::{Chunk, FOOTER_LEN, ObjectIndex, ObjectWriter, index_len};
pub use restore::chain;
pub(crate) use segment::{RemoteSegment, UploadId};

/// The purpose of a [`RemoteOp`]. The driver returns it with the result.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RemoteId {
    /// An upload of a log's segment, in this generation of its topic's tiering.
    Upload(LogId, MetaIndex, UploadId),
    /// A consumer's read from this offset.
    Fetch(LogId, Offset),
    /// A search for a timestamp.
    Search(ReadId),
    /// The state with which a replica starts at this offset.
    Start(LogId, Offset),
    /// A sweep of a partition's directory, or of the cluster's.
    Sweep(Option<LogId>),
    /// A read of an object before its local copy is deleted. The driver must not answer it from a cache.
    Verify(LogId, UploadId),
    /// A listing of the cluster's markers.
    Check,
    /// The creation of the marker that identifies the store.
    NameStore,
    /// A search for the objects of an earlier release.
    Survey,
    /// The deletion of superseded markers.
    Prune,
    /// The search for, or the creation of, the marker that keeps another cluster from deleting its objects.
    Pin(Uuid),
}

/// An operation on the object store. Keys are relative to `remote.log.storage.url`, and a directory's ends with a slash.
///
/// Operations are not ordered. One that fails, or whose node crashes, may still take effect, even later.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum RemoteOp {
    /// Writes an object, whole or not at all. Returns [`RemoteDone::Uploaded`].
    Upload(Box<Upload>),
    /// Returns [`RemoteDone::Records`].
    Read(Box<RemoteRead>),
    /// Returns an object's [`RemoteDone::Checkpoint`].
    ReadCheckpoint(RemoteObject),
    /// Returns the keys of the objects and directories in a directory, as [`RemoteDone::Listed`].
    List(String),
    /// Deletes objects, and directories with all that they contain. Returns [`RemoteDone::Deleted`].
    Delete(Vec<String>),
}

/// A part of a sealed segment that is to become an object. [`ObjectWriter`] builds it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Upload {
    /// The log.
    pub log: LogId,
    /// The segment.
    pub source: Source,
    /// The upload's id.
    pub id: UploadId,
    /// The object's index, without its chunks and aborted transactions.
    pub index: RemoteSegmentIndex,
    /// The aborted transactions that are in memory.
    pub aborted: Vec<Aborted>,
    /// The parts of the log's transaction indexes that may have more of them.
    pub indexed: Vec<IndexPiece>,
}

/// An object that the metadata lists.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RemoteObject {
    /// Its key.
    pub key: String,
    /// The bytes of its batches. The index follows them.
    pub size: u32,
}

/// A read of one chunk.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RemoteRead {
    /// The object.
    pub object: RemoteObject,
    /// The object after it, which the driver may read ahead.
    pub next: Option<RemoteObject>,
    /// The first offset that is wanted.
    pub from: Offset,
    /// Set for a search: chunks with only earlier timestamps are skipped, and batches are decompressed as for [`crate::effect::Effect::Read`].
    pub min_timestamp: Option<i64>,
}

/// Whole batches from an object.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RemoteRecords {
    /// Empty only if a search skipped the rest of the object.
    pub batches: Bytes,
    /// The offset at which the next read starts.
    pub end: Offset,
    /// The aborted transactions with records among them.
    pub aborted: Vec<RemoteAborted>,
}

/// The result of a [`RemoteOp`] that succeeded.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs, reason = "`RemoteOp` describes them")]
pub enum RemoteDone {
    Uploaded(RemoteSegment),
    Records(RemoteRecords),
    Checkpoint(Bytes),
    Listed(Vec<String>),
    Deleted,
}

/// Why a [`RemoteOp`] failed.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct RemoteError {
    /// The kind of failure.
    pub cause: Cause,
    /// The details, for the operator.
    pub message: String,
}

/// The kinds of [`RemoteError`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Cause {
    /// The store cannot be reached, is too slow, or returns an error of its own.
    Unavailable,
    /// The store rejects the credentials or the operation.
    Denied,
    /// The store has no space.
    Full,
    /// The object or the bucket does not exist.
    Missing,
    /// The object fails its checks.
    Corrupt,
    /// The local segment cannot be read.
    Local,
    /// The metadata does not allow the upload.
    Metadata,
    /// The object is in an archive tier, and must be restored before it can be read.
    Archived,
}

impl Cause {
    /// Returns the name in log lines and metrics.
    pub fn name(self) -> &'static str {
        match self {
            Self::Unavailable => "unavailable",
            Self::Denied => "denied",
            Self::Full => "full",
            Self::Missing => "missing",
            Self::Corrupt => "corrupt",
            Self::Local => "local",
            Self::Metadata => "metadata",
            Self::Archived => "archived",
        }
    }
}

impl RemoteError {
    /// Returns an error with this cause.
    pub fn new(cause: Cause, message: impl Into<String>) -> Self {
        Self {
            cause,
            message: message.into(),
        }
    }
}

/// The completion of a [`RemoteOp`].
pub type RemoteResult = Result<RemoteDone, RemoteError>;
