//! Calls of one broker to another: the same APIs, seen from the side that asks. Here requests are encoded and their
//! answers decoded.

use alloc::vec::Vec;

use bytes::Bytes;

use super::{Body, EXPANSION, Response};
use crate::ids::{Epoch, Offset};
use crate::protocol::{Client, Request};
use crate::records::{Batch, check_stored};
use crate::wire::generated::fetch_response::SegmentArrival;
use crate::wire::generated::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use crate::wire::generated::{FetchRequest, FetchResponse, ListOffsetsRequest};
use crate::wire::{Message, Reader, Records, Request as _, Str, Uuid, WireError, Writer};

/// What answers a call.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Answer {
    /// A response.
    Body(Response),
    /// The answer to a fetch, its batches checked.
    Fetch(Fetched),
}

/// What a follower's fetch brought.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Fetched {
    /// An error that concerns the whole fetch; 0 if there is none.
    pub error_code: i16,
    /// What came, by partition.
    pub partitions: Vec<FetchedPartition>,
}

/// What a follower's fetch brought for one partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct FetchedPartition {
    /// Id of the topic.
    pub topic_id: Uuid,
    /// Number of the partition.
    pub partition: i32,
    /// 0 if there is none.
    pub error_code: i16,
    /// The leader's epoch: all of this is true in it, unless there is an error.
    pub epoch: Epoch,
    /// The leader's high watermark.
    pub high_watermark: Offset,
    /// Where the leader's log begins.
    pub log_start: Offset,
    /// The leader's [`Log::superseded_removed_to`](crate::log::Log::superseded_removed_to), if it has reported that.
    pub compacted_to: Option<Offset>,
    /// When the last record of each of the leader's segments arrived, for those that the batches are from. A leader of 0.5.0 has none.
    pub arrivals: Vec<SegmentArrival>,
    /// The logs part: the leader's largest epoch that is not above the follower's last one, and where it ends there
    /// (KIP-595).
    pub diverging: Option<(Epoch, Offset)>,
    /// Whole batches, as they lie in the leader's log.
    pub batches: Vec<Batch>,
    /// Something came, and it does not begin with a batch that is whole and intact.
    pub damaged: bool,
}

impl Fetched {
    /// Takes a response apart and checks its batches.
    pub fn from_response(response: FetchResponse) -> Self {
        let mut partitions = Vec::new();
        for topic in response.responses {
            for row in topic.partitions {
                let diverging = (row.diverging_epoch.end_offset >= 0)
                    .then_some((row.diverging_epoch.epoch, row.diverging_epoch.end_offset));
                let records = match row.records {
                    Some(Records::Inline(bytes)) => bytes,
                    _ => Bytes::new(),
                };
                let came = !records.is_empty();
                let batches = batches(records);
                partitions.push(FetchedPartition {
                    topic_id: topic.topic_id,
                    partition: row.partition_index,
                    error_code: row.error_code,
                    epoch: row.current_leader.leader_epoch,
                    high_watermark: row.high_watermark,
                    log_start: row.log_start_offset,
                    compacted_to: (row.compacted_to >= 0).then_some(row.compacted_to),
                    arrivals: row.arrivals.clone(),
                    diverging,
                    damaged: came && batches.is_empty(),
                    batches,
                });
            }
        }
        Self {
            error_code: response.error_code,
            partitions,
        }
    }
}

/// Splits record bytes into batches, up to the first that is not whole or not intact.
fn batches(mut bytes: Bytes) -> Vec<Batch> {
    let mut batches = Vec::new();
    while let Some(batch) = check_stored(&bytes) {
        let _ = bytes.split_to(batch.len() as usize);
        batches.push(batch);
    }
    batches
}

impl Request {
    /// A request that this broker makes in its own name.
    pub(crate) fn own(version: i16, body: Body) -> Self {
        Self {
            version,
            client: Client::default(),
            body,
        }
    }

    /// The key of its API.
    pub fn key(&self) -> i16 {
        self.body.key()
    }

    /// Encodes the body of a call.
    ///
    /// # Errors
    /// If brokers do not call this API, or a field cannot be expressed in the request's version.
    pub fn encode(&self, w: &mut Writer) -> Result<(), WireError> {
        self.body.encode(w, self.version)
    }
}

impl Answer {
    /// Decodes the answer to a call of this API in this version. `frame` begins after the response header.
    ///
    /// # Errors
    /// If brokers do not call this API, or the bytes are malformed.
    pub fn decode(key: i16, version: i16, frame: Bytes) -> Result<Self, WireError> {
        let budget = frame.len().saturating_mul(EXPANSION).saturating_add(4096);
        let r = &mut Reader::new(frame, budget);
        if key == FetchRequest::API_KEY {
            return Ok(Self::Fetch(Fetched::from_response(Message::decode(
                r, version,
            )?)));
        }
        let response = Response::decode(key, version, r)?;
        response.map(Self::Body).ok_or(WireError::Version {
            message: "answer",
            version,
        })
    }
}

/// Returns the version and the request by which a broker asks for the offsets of a timestamp, as a consumer would.
pub(crate) fn list_offsets_call(
    wanted: impl IntoIterator<Item = (Str, Vec<i32>)>,
    timestamp: i64,
    is_read_committed: bool,
) -> (i16, ListOffsetsRequest) {
    let topics = wanted.into_iter().map(|(name, numbers)| {
        let rows = numbers
            .into_iter()
            .map(|partition_index| ListOffsetsPartition {
                partition_index,
                current_leader_epoch: -1,
                timestamp,
            });
        ListOffsetsTopic {
            name,
            partitions: rows.collect(),
        }
    });
    let request = ListOffsetsRequest {
        replica_id: -1,
        isolation_level: is_read_committed.into(),
        topics: topics.collect(),
        ..ListOffsetsRequest::default()
    };
    (7, request)
}
