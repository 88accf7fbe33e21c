//! The requests and responses of the model, without the names and versions that the wire adds.

use highwater_core::ErrorCode;
use highwater_core::wire::Str;

use super::PARTITIONS;

/// What a transaction can write to: a partition of the topic, or [`GROUP`].
pub(super) type Place = usize;

/// The partition of `__consumer_offsets` that has the group.
pub(super) const GROUP: Place = PARTITIONS;

/// The timestamps with which ListOffsets asks for the end and for the start.
pub(super) const LATEST: i64 = -1;
pub(super) const EARLIEST: i64 = -2;

/// An offset that no log reaches.
pub(super) const BEYOND_END: i64 = 1 << 40;

/// A set of partitions or places, with a bit for each.
pub(super) type Set = u8;

pub(super) fn has(set: Set, place: Place) -> bool {
    set & (1 << place) != 0
}

/// A batch of the transactional or the idempotent producer. Its header determines its records.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Batch {
    pub(super) is_transactional: bool,
    pub(super) epoch: i16,
    pub(super) sequence: i32,
    pub(super) count: i32,
}

impl Batch {
    pub(super) fn next_sequence(self) -> i32 {
        self.sequence.wrapping_add(self.count) & i32::MAX
    }

    /// Returns the first record's timestamp, which may be before that of an earlier batch. The records are 1 ms apart.
    pub(super) fn timestamp(self, base: i64) -> i64 {
        base + (i64::from(self.sequence) * 7 + i64::from(self.epoch) * 3) % 40
    }
}

/// A member id, with a generation or a member epoch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Member(pub(super) Str, pub(super) i32);

/// The sender of a commit from outside the group.
pub(super) const NO_MEMBER: Member = Member(Str::from_static(""), -1);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Isolation {
    Uncommitted,
    Committed,
}

/// Each `usize` is a partition, and each `i16` a producer epoch.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Request {
    /// InitProducerId of a new producer, or of one that names its epoch (KIP-360).
    Init(Option<i16>),
    /// AddPartitionsToTxn or AddOffsetsToTxn.
    Add(i16, Place),
    /// EndTxn, which commits if the flag is set.
    End(i16, bool),
    Produce(usize, Batch),
    /// Fetch from an offset.
    Fetch(usize, i64, Isolation),
    /// ListOffsets for a timestamp.
    List(usize, i64, Isolation),
    DeleteRecords(usize, i64),
    /// OffsetCommit, or with an epoch TxnOffsetCommit.
    Commit(usize, i64, Member, Option<i16>),
    /// OffsetFetch, which requires a stable offset if the flag is set.
    FetchOffset(usize, bool),
    DeleteOffset(usize),
    DeleteGroup,
    /// JoinGroup. An empty member id asks for one (KIP-394).
    Join(Str),
    Sync(Member),
    Heartbeat(Member),
    Leave(Str),
    /// The heartbeat of a KIP-848 or Streams member, with the partitions that it owns. Epoch 0 joins, and -1 leaves.
    Reconcile(Member, Set),
}

impl Request {
    pub(super) fn is_read(&self) -> bool {
        matches!(
            self,
            Self::Fetch(..) | Self::List(..) | Self::FetchOffset(..) | Self::Heartbeat(_)
        )
    }

    /// Returns the Add that a write in a transaction depends on.
    pub(super) fn addition(&self) -> Option<Self> {
        match *self {
            Self::Produce(partition, batch) if batch.is_transactional => {
                Some(Self::Add(batch.epoch, partition))
            }
            Self::Commit(.., Some(epoch)) => Some(Self::Add(epoch, GROUP)),
            _ => None,
        }
    }

    /// Returns the property that a wrong response violates.
    pub(super) fn property(&self) -> &'static str {
        match self {
            Self::Init(_) | Self::Add(..) | Self::End(..) => "spec-transaction",
            Self::Produce(..) => "spec-produce",
            Self::Fetch(..) | Self::List(..) | Self::DeleteRecords(..) => "spec-read",
            Self::Commit(..) | Self::FetchOffset(..) | Self::DeleteOffset(_) => "spec-offsets",
            _ => "spec-group",
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Reply {
    Rejected(ErrorCode),
    Done,
    /// A producer id and epoch.
    Producer(i64, i16),
    Offset(i64),
    /// An offset and its timestamp.
    Found(i64, i64),
    Records(Records),
    /// MEMBER_ID_REQUIRED, with the id.
    Named(Str),
    /// The generation of a rebalance, and whether the member is its leader and its only member.
    Joined(i32, bool),
    /// A member epoch and an assignment.
    Assigned(i32, Set),
}

/// What a Fetch returns.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Records {
    /// The data batches of all producers.
    pub(super) batches: Vec<Fetched>,
    /// The offset after the last batch or marker.
    pub(super) end: i64,
    pub(super) last_stable_offset: i64,
    pub(super) high_watermark: i64,
}

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Fetched {
    pub(super) producer_id: i64,
    pub(super) batch: Batch,
    pub(super) offset: i64,
    /// False if the response lists its transaction as aborted.
    pub(super) is_visible: bool,
}
