//! What a search by time, a share request and a description of share groups have collected while they wait.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::time::Duration;

use bytes::Bytes;

use crate::error::ErrorCode;
use crate::ids::{LogId, ReadId};
use crate::turn::Turn;
use crate::turn::reader::Reader;
use crate::wire::generated::share_fetch_response::AcquiredRecords;
use crate::wire::generated::{
    DescribeShareGroupOffsetsResponse, ListOffsetsResponse, ShareProgress,
};
use crate::wire::{Str, Uuid};

/// A ListOffsets whose searches have not all ended.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Searching {
    pub(crate) version: i16,
    pub(crate) response: ListOffsetsResponse,
    /// All logs that it began to search.
    pub(crate) logs: BTreeSet<LogId>,
    /// The unfinished searches, by their rows in the response.
    pub(crate) reads: BTreeMap<(usize, usize), (LogId, ReadId)>,
}

/// A description that waits for the high watermarks from which its lag is computed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Describing {
    pub(crate) response: DescribeShareGroupOffsetsResponse,
    /// The rows of each topic and partition.
    pub(crate) rows: BTreeMap<(Str, i32), Vec<LagRow>>,
    /// The leaders that have not responded.
    pub(crate) calls: usize,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct LagRow {
    /// The indexes of the group, the topic and the partition in the response.
    pub(crate) place: [usize; 3],
    pub(crate) progress: ShareProgress,
}

/// Identifies a share session among those of its group on one broker.
pub type Holder = u32;

/// What a ShareFetch asks for.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct FetchLimits {
    pub(crate) max_wait: Duration,
    pub(crate) min_bytes: u32,
    pub(crate) max_bytes: u32,
    /// 0 if the request only acknowledges.
    pub(crate) max_records: u32,
    /// `max_records` may not be exceeded to complete a batch (KIP-1206).
    pub(crate) is_record_limit: bool,
}

/// A request that has not been answered.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Waiting {
    pub(crate) group: Str,
    pub(crate) holder: Holder,
    pub(crate) listener: u16,
    pub(crate) fetch: Option<FetchLimits>,
    /// The partitions to acquire from, in order. Empty once the request no longer waits for records.
    pub(crate) logs: Arc<[LogId]>,
    pub(crate) rows: BTreeMap<(Uuid, i32), Row>,
}

/// The outcome for one partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Row {
    pub(crate) error: Option<ErrorCode>,
    pub(crate) ack_error: Option<ErrorCode>,
    /// The write that stores the acknowledgements, or 0.
    pub(crate) ack_ticket: u64,
    pub(crate) acquisition: Option<Acquisition>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Acquisition {
    pub(crate) log: LogId,
    pub(crate) records: Vec<AcquiredRecords>,
    /// The batches, unless they are to be sent from their segment.
    pub(crate) batches: Option<Bytes>,
    /// The write that stores it.
    pub(crate) ticket: u64,
}

impl Searching {
    pub(crate) fn cancel(&self, turn: &mut Turn<'_>) {
        self.reads
            .values()
            .for_each(|(_, read)| turn.reader.release(*read));
    }

    pub(crate) fn is_reading(&self, reader: &Reader) -> bool {
        !self.reads.is_empty() && self.reads.values().all(|(_, read)| reader.has(*read))
    }
}
