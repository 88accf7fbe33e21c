//! Writes to an unmodified Kafka so that no offset is written twice, whatever other copiers and delayed requests do.
//!
//! - All copiers write records as one idempotent producer. Its sequence number makes each append conditional.
//! - An aborted transaction fills the offsets that have no committed record. The transactional id fences earlier copiers.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::records::build::with_header;
use highwater_core::records::{HEADER_LEN, Header, TRANSACTIONAL};
use highwater_core::wire::Str;
use highwater_core::wire::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use highwater_core::wire::generated::describe_producers_request::TopicRequest;
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, DescribeProducersRequest, EndTxnRequest,
    ProduceRequest, TxnOffsetCommitRequest,
};
use highwater_core::{ErrorCode, Offset};

use crate::Whom;
use crate::io::clock;
use crate::mirror::cluster::{Cluster, Named, Place, Results, Row, all, by_topic};
use crate::mirror::error::{Error, Result, check};
use crate::mirror::groups::{GroupOffsets, OFFSETS_PER_REQUEST};

/// The producer id of all copied records. Brokers count their ids up from 0, and never reach it.
const PRODUCER: i64 = (1 << 61) + 9005;

const TRANSACTION_TIMEOUT: Duration = Duration::from_secs(60);

fn stamp(
    batch: &Bytes,
    attributes: i16,
    (producer_id, producer_epoch): (i64, i16),
    sequence: &mut i32,
) -> Bytes {
    let header = Header::parse(batch).expect("a step has a whole batch");
    let attributes = attributes | header.compression().map_or(0, |codec| codec as i16);
    let header = Header {
        base_offset: 0,
        leader_epoch: -1,
        attributes,
        producer_id,
        producer_epoch,
        base_sequence: *sequence,
        ..header
    };
    *sequence = sequence.wrapping_add(header.count) & i32::MAX;
    with_header(&header, &batch[HEADER_LEN..]).bytes().clone()
}

/// Prepares a batch of committed records, and advances the partition's sequence number.
pub(super) fn stamp_records(batch: &Bytes, sequence: &mut i32) -> Bytes {
    stamp(batch, 0, (PRODUCER, 0), sequence)
}

/// Returns the next sequence number of the shared producer.
pub(super) async fn sequences(cluster: &mut Cluster, places: &[Place]) -> Results<i32> {
    let build = |rows: &[Row<()>], _| DescribeProducersRequest {
        topics: by_topic(rows)
            .map(|rows| TopicRequest {
                name: rows[0].topic.clone(),
                partition_indexes: rows.iter().map(|row| row.partition).collect(),
            })
            .collect(),
    };
    let rows = places.iter().map(|place| (place.clone(), ())).collect();
    cluster
        .scatter(rows, None, build, |response| {
            let rows = response.topics.iter().flat_map(|topic| {
                topic.partitions.iter().map(|row| {
                    let known = row
                        .active_producers
                        .iter()
                        .find(|one| one.producer_id == PRODUCER);
                    let next = known.map_or(0, |one| one.last_sequence.wrapping_add(1) & i32::MAX);
                    (
                        Named::Name(topic.name.clone()),
                        row.partition_index,
                        row.error_code,
                        next,
                    )
                })
            });
            (0, response.throttle_time_ms, rows.collect())
        })
        .await
}

/// Sends one batch to each partition, once, and returns the base offsets.
pub(super) async fn produce(
    cluster: &mut Cluster,
    transactional_id: Option<Str>,
    rows: Vec<(Place, Bytes)>,
) -> Results<Offset> {
    let timeout_ms = cluster.timeout_ms();
    let partition = |row: &Row<Bytes>| PartitionProduceData {
        index: row.partition,
        records: Some(row.value.clone().into()),
    };
    let build = |rows: &[Row<Bytes>], _| ProduceRequest {
        transactional_id: transactional_id.clone(),
        acks: -1,
        timeout_ms,
        topic_data: by_topic(rows)
            .map(|rows| TopicProduceData {
                name: rows[0].topic.clone(),
                partition_data: rows.iter().map(partition).collect(),
                ..Default::default()
            })
            .collect(),
    };
    cluster
        .scatter(rows, None, build, |response| {
            let rows = response.responses.iter().flat_map(|topic| {
                (topic.partition_responses.iter()).map(|row| {
                    (
                        Named::Name(topic.name.clone()),
                        row.index,
                        row.error_code,
                        row.base_offset,
                    )
                })
            });
            (0, response.throttle_time_ms, rows.collect())
        })
        .await
}

/// The transactional producer. It never repeats a request in the same epoch, because a delayed copy could add a marker.
pub(super) struct Transactions {
    id: Str,
    producer: (i64, i16),
    /// No transaction is open, and no request of this epoch is unanswered.
    pub(super) is_settled: bool,
    sequences: BTreeMap<Place, i32>,
}

impl Transactions {
    pub(super) fn new(id: Str) -> Self {
        Self {
            id,
            producer: (-1, -1),
            is_settled: false,
            sequences: BTreeMap::new(),
        }
    }

    /// Takes a new epoch, and waits for the markers of the earlier ones. Only the first call takes the id from another copier.
    pub(super) async fn fence(&mut self, cluster: &mut Cluster) -> Result<()> {
        self.is_settled = false;
        let producer = cluster
            .client
            .init_transactions(&self.id, TRANSACTION_TIMEOUT, self.producer)
            .await?;
        self.producer = (producer.id, producer.epoch);
        self.sequences.clear();
        self.await_markers(cluster).await
    }

    async fn await_markers(&mut self, cluster: &mut Cluster) -> Result<()> {
        let mut pause = Duration::from_millis(1);
        while cluster.unfinished(&self.id).await?.is_some() {
            if pause > cluster.client.patience {
                return Err(Error::retriable(format!(
                    "transaction {} does not complete",
                    self.id
                )));
            }
            clock::sleep(pause).await;
            pause = pause * 3 / 2;
        }
        self.is_settled = true;
        Ok(())
    }

    fn check(&self, mut codes: impl Iterator<Item = i16>) -> Result<()> {
        let code =
            codes.find(|code| *code != 0 && *code != ErrorCode::OperationNotAttempted.code());
        check(code.unwrap_or(0), None, || {
            format!("transactional ID {}", self.id)
        })
    }

    async fn end(&mut self, cluster: &mut Cluster, committed: bool) -> Result<()> {
        let request = EndTxnRequest {
            transactional_id: self.id.clone(),
            producer_id: self.producer.0,
            producer_epoch: self.producer.1,
            committed,
        };
        let code = cluster
            .call_coordinator(&self.id, &request)
            .await?
            .error_code;
        self.check([code].into_iter())?;
        self.await_markers(cluster).await
    }

    /// Appends an abort marker to each partition, after the batch of aborted records if it has one.
    pub(super) async fn fill(
        &mut self,
        cluster: &mut Cluster,
        rows: &[(Place, Option<Bytes>)],
    ) -> Result<()> {
        self.is_settled = false;
        let topics =
            rows.chunk_by(|one, next| one.0.0 == next.0.0)
                .map(|rows| AddPartitionsToTxnTopic {
                    name: rows[0].0.0.clone(),
                    partitions: rows.iter().map(|row| row.0.1).collect(),
                });
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: self.id.clone(),
            v3_and_below_producer_id: self.producer.0,
            v3_and_below_producer_epoch: self.producer.1,
            v3_and_below_topics: topics.collect(),
            ..Default::default()
        };
        let added = cluster
            .call_coordinator(&self.id, &request)
            .await?
            .results_by_topic_v3_and_below;
        self.check(
            added
                .iter()
                .flat_map(|topic| &topic.results_by_partition)
                .map(|row| row.partition_error_code),
        )?;
        let batches = rows.iter().filter_map(|(place, batch)| {
            Some((
                place.clone(),
                stamp(
                    batch.as_ref()?,
                    TRANSACTIONAL,
                    self.producer,
                    self.sequences.entry(place.clone()).or_default(),
                ),
            ))
        });
        let batches = batches.collect();
        all(produce(cluster, Some(self.id.clone()), batches).await)?;
        self.end(cluster, false).await
    }

    /// Commits a group's offsets in a transaction, so that a fenced copier cannot.
    pub(super) async fn commit(
        &mut self,
        cluster: &mut Cluster,
        group: &Str,
        offsets: &GroupOffsets,
    ) -> Result<()> {
        self.is_settled = false;
        let (producer_id, producer_epoch) = self.producer;
        let request = AddOffsetsToTxnRequest {
            transactional_id: self.id.clone(),
            producer_id,
            producer_epoch,
            group_id: group.clone(),
        };
        let code = cluster
            .call_coordinator(&self.id, &request)
            .await?
            .error_code;
        self.check([code].into_iter())?;
        for rows in Vec::from_iter(offsets).chunks(OFFSETS_PER_REQUEST) {
            let mut request = TxnOffsetCommitRequest {
                transactional_id: self.id.clone(),
                group_id: group.clone(),
                producer_id,
                producer_epoch,
                ..Default::default()
            };
            for rows in rows.chunk_by(|one, next| one.0.0 == next.0.0) {
                let partitions = rows.iter().map(|(place, (offset, metadata))| {
                    TxnOffsetCommitRequestPartition {
                        partition_index: place.1,
                        committed_offset: *offset,
                        committed_metadata: Some(metadata.clone()),
                        ..Default::default()
                    }
                });
                request.topics.push(TxnOffsetCommitRequestTopic {
                    name: rows[0].0.0.clone(),
                    partitions: partitions.collect(),
                    ..Default::default()
                });
            }
            let response = cluster
                .client
                .once(Whom::Coordinator(group), &request)
                .await?;
            self.check(
                response
                    .topics
                    .iter()
                    .flat_map(|topic| &topic.partitions)
                    .map(|row| row.error_code),
            )?;
        }
        self.end(cluster, true).await
    }
}
