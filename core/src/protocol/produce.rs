//! A Produce request, with its batches checked.

use alloc::vec::Vec;

use crate::error::ErrorCode;
use crate::records::{Batch, Compression, check_client};
use crate::wire::generated::ProduceRequest;
use crate::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use crate::wire::{Message, Records, Str, Uuid, WireError, Writer};

/// The first version that takes zstd (KIP-110): whoever speaks an older one may not be able to read it.
const TAKES_ZSTD: i16 = 7;

/// A produce request whose batches were checked.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Produce {
    /// 0: no answer; 1: once the leader has it; -1: once the in-sync set has it.
    pub acks: i16,
    /// The longest that the reply may wait.
    pub timeout_ms: i32,
    /// The transaction that it is part of, if it is.
    pub transactional_id: Option<Str>,
    /// What goes where.
    pub topics: Vec<ProduceTopic>,
}

/// The part of a request for one topic.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ProduceTopic {
    /// Name, up to version 12.
    pub name: Str,
    /// Id, from version 13 on.
    pub id: Uuid,
    /// Its partitions.
    pub partitions: Vec<ProducePartition>,
}

/// The part of a request for one partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct ProducePartition {
    /// Number of the partition.
    pub index: i32,
    /// The batch, or why it is refused.
    pub batch: Result<Batch, ErrorCode>,
}

impl Produce {
    /// Checks the batches of a request.
    pub fn from_request(version: i16, request: ProduceRequest) -> Self {
        let batch = |records: Option<Records>| match records {
            Some(Records::Inline(bytes)) => {
                let batch = check_client(&bytes)?;
                let zstd = batch.header().compression() == Some(Compression::Zstd);
                if zstd && version < TAKES_ZSTD {
                    return Err(ErrorCode::UnsupportedCompressionType);
                }
                Ok(batch)
            }
            _ => Err(ErrorCode::InvalidRecord),
        };
        let topics = request.topic_data.into_iter().map(|topic| ProduceTopic {
            name: topic.name,
            id: topic.topic_id,
            partitions: topic
                .partition_data
                .into_iter()
                .map(|partition| ProducePartition {
                    index: partition.index,
                    batch: batch(partition.records),
                })
                .collect(),
        });
        Self {
            acks: request.acks,
            timeout_ms: request.timeout_ms,
            transactional_id: request.transactional_id,
            topics: topics.collect(),
        }
    }

    /// Encodes a request that a broker sends.
    pub(super) fn encode(&self, w: &mut Writer, version: i16) -> Result<(), WireError> {
        let topics = self.topics.iter().map(|topic| {
            let rows = topic.partitions.iter().map(|row| PartitionProduceData {
                index: row.index,
                records: row
                    .batch
                    .as_ref()
                    .ok()
                    .map(|batch| Records::Inline(batch.bytes().clone())),
            });
            TopicProduceData {
                name: topic.name.clone(),
                topic_id: topic.id,
                partition_data: rows.collect(),
            }
        });
        let request = ProduceRequest {
            transactional_id: self.transactional_id.clone(),
            acks: self.acks,
            timeout_ms: self.timeout_ms,
            topic_data: topics.collect(),
        };
        request.encode(w, version)
    }
}
