//! What a client asks as a transactional producer (KIP-98, KIP-890). Clients of old tell their coordinator what they write to; for others brokers
//! do that.

use std::io;

use highwater_core::ErrorCode;
use highwater_core::records::build::Producer as Identity;
use highwater_core::wire::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use highwater_core::wire::generated::fetch_request::FetchTopic;
use highwater_core::wire::generated::fetch_response::PartitionData;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::offset_fetch_request::{
    OffsetFetchRequestGroup, OffsetFetchRequestTopics,
};
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, FetchRequest,
    InitProducerIdRequest, OffsetCommitRequest, OffsetFetchRequest, ProduceRequest,
};
use highwater_core::wire::{Records, Str};

use super::groups::{Told, told};
use super::named::{WHOLE, fetch};
use super::{Client, Pending, Variable};

/// The retriable errors. A request that gets one may have had its effect.
pub(crate) const RETRIABLE: [ErrorCode; 11] = [
    ErrorCode::ConcurrentTransactions,
    ErrorCode::CoordinatorLoadInProgress,
    ErrorCode::CoordinatorNotAvailable,
    ErrorCode::NotCoordinator,
    ErrorCode::UnknownTopicOrPartition,
    ErrorCode::LeaderNotAvailable,
    ErrorCode::NotLeaderOrFollower,
    ErrorCode::NotEnoughReplicas,
    ErrorCode::OffsetNotAvailable,
    ErrorCode::RequestTimedOut,
    ErrorCode::KafkaStorageError,
];

/// What a write gets that is not part of an ongoing transaction.
pub(crate) const NOT_IN_TRANSACTION: &[ErrorCode] = &[
    ErrorCode::ProducerFenced,
    ErrorCode::InvalidProducerEpoch,
    ErrorCode::InvalidProducerIdMapping,
    ErrorCode::InvalidTxnState,
    ErrorCode::TransactionAbortable,
];

/// `key_type` of a transaction.
const TRANSACTION: i8 = 1;

/// The versions that clients speak who tell their coordinator what they write to, and others.
const PRODUCE: [i16; 2] = [11, 12];
const END: [i16; 2] = [3, 5];

/// Who writes in transactions, and how.
#[derive(Clone, Debug)]
pub(crate) struct Transactional {
    pub(crate) id: Str,
    pub(crate) me: Identity,
    /// It leaves it to brokers to tell its coordinator what it writes to, and goes on in another epoch after each transaction.
    pub(crate) modern: bool,
}

impl Client {
    /// Finds the coordinator of a transactional id, and goes there from now on.
    pub(crate) async fn find_transactions(&mut self, id: &Str) -> Told<()> {
        self.find_kind(id, TRANSACTION).await
    }

    async fn ask_as<R: Variable>(&mut self, request: &R, version: i16) -> io::Result<R::Response> {
        let address = self.coordinator();
        self.call_as(&address, request, version).await
    }

    /// Sends a request of this version to a node and waits for its answer.
    pub(crate) async fn call_as<R: Variable>(
        &mut self,
        address: &str,
        request: &R,
        version: i16,
    ) -> io::Result<R::Response> {
        self.reach(address).await?;
        let pending = self.send_as(address, request, version).await?;
        let limit = self.limit;
        self.answered(address, pending.answer(limit).await)
    }

    /// Asks for the right to write: the code, and who it is then.
    pub(crate) async fn init(&mut self, id: &Str, timeout_ms: i32) -> Told<Identity> {
        let request = InitProducerIdRequest {
            transactional_id: Some(id.clone()),
            transaction_timeout_ms: timeout_ms,
            ..InitProducerIdRequest::default()
        };
        let response = self.ask_as(&request, 4).await?;
        let me = Identity {
            id: response.producer_id,
            epoch: response.producer_epoch,
            sequence: 0,
        };
        Ok(told(response.error_code, me))
    }

    /// Adds a partition to the transaction, if the client's protocol version needs that.
    pub(crate) async fn add_partition(
        &mut self,
        by: &Transactional,
        (topic, partition): (&Str, i32),
    ) -> Told<()> {
        if by.modern {
            return Ok(Ok(()));
        }
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: by.id.clone(),
            v3_and_below_producer_id: by.me.id,
            v3_and_below_producer_epoch: by.me.epoch,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: topic.clone(),
                partitions: vec![partition],
                ..AddPartitionsToTxnTopic::default()
            }],
            ..AddPartitionsToTxnRequest::default()
        };
        let response = self.ask_as(&request, 3).await?;
        let rows = response.results_by_topic_v3_and_below.iter();
        let row = rows.flat_map(|topic| &topic.results_by_partition).next();
        Ok(told(
            row.ok_or(io::ErrorKind::InvalidData)?.partition_error_code,
            (),
        ))
    }

    /// As [`Client::add_partition`], but no request shape adds other partitions.
    pub(crate) async fn add_only(
        &mut self,
        by: &Transactional,
        partition: (&Str, i32),
    ) -> Told<()> {
        let shapes = std::mem::take(&mut self.shapes);
        let added = self.add_partition(by, partition).await;
        self.shapes = shapes;
        added
    }

    /// Sends a batch with acks=all, in the transaction if there is one, and does not wait for the response.
    pub(crate) async fn send_batch(
        &mut self,
        by: Option<&Transactional>,
        (topic, partition): (&Str, i32),
        address: &str,
        batch: bytes::Bytes,
    ) -> io::Result<Pending<ProduceRequest>> {
        let request = ProduceRequest {
            transactional_id: by.map(|by| by.id.clone()),
            acks: -1,
            timeout_ms: 1_000,
            topic_data: vec![TopicProduceData {
                name: topic.clone(),
                partition_data: vec![PartitionProduceData {
                    index: partition,
                    records: Some(Records::Inline(batch)),
                    ..PartitionProduceData::default()
                }],
                ..TopicProduceData::default()
            }],
        };
        self.reach(address).await?;
        let version = PRODUCE[usize::from(by.is_some_and(|by| by.modern))];
        self.send_as(address, &request, version).await
    }

    /// Waits for the response to [`Client::send_batch`], and returns the batch's base offset.
    pub(crate) async fn batch_acked(
        &mut self,
        address: &str,
        pending: Pending<ProduceRequest>,
    ) -> Told<i64> {
        let response = pending.answer(self.limit).await;
        let response = self.answered(address, response)?;
        let mut rows = response
            .responses
            .iter()
            .flat_map(|topic| &topic.partition_responses);
        let row = rows.next().ok_or(io::ErrorKind::InvalidData)?;
        Ok(told(row.error_code, row.base_offset))
    }

    /// The transaction writes to where a group's offsets are.
    pub(crate) async fn add_offsets(&mut self, by: &Transactional, group: &Str) -> Told<()> {
        let request = AddOffsetsToTxnRequest {
            transactional_id: by.id.clone(),
            producer_id: by.me.id,
            producer_epoch: by.me.epoch,
            group_id: group.clone(),
        };
        let response = self.ask_as(&request, 3).await?;
        Ok(told(response.error_code, ()))
    }

    /// Commits an offset in a topic's first partition outside of all transactions. To be asked of the group's coordinator.
    pub(crate) async fn commit_alone(&mut self, group: &Str, topic: &Str, offset: i64) -> Told<()> {
        let request = OffsetCommitRequest {
            group_id: group.clone(),
            generation_id_or_member_epoch: -1,
            topics: vec![OffsetCommitRequestTopic {
                name: topic.clone(),
                partitions: vec![OffsetCommitRequestPartition {
                    committed_offset: offset,
                    ..OffsetCommitRequestPartition::default()
                }],
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        };
        let response = self.ask_as(&request, 8).await?;
        let mut rows = response.topics.iter().flat_map(|topic| &topic.partitions);
        let code = rows.next().ok_or(io::ErrorKind::InvalidData)?.error_code;
        Ok(told(code, ()))
    }

    /// Ends the transaction: who goes on, if that is another.
    pub(crate) async fn end_transaction(
        &mut self,
        by: &Transactional,
        committed: bool,
    ) -> Told<Identity> {
        let request = EndTxnRequest {
            transactional_id: by.id.clone(),
            producer_id: by.me.id,
            producer_epoch: by.me.epoch,
            committed,
        };
        let response = self.ask_as(&request, END[usize::from(by.modern)]).await?;
        let next = if by.modern {
            Identity {
                id: response.producer_id,
                epoch: response.producer_epoch,
                sequence: 0,
            }
        } else {
            by.me
        };
        Ok(told(response.error_code, next))
    }

    /// Reads a partition from an offset on, up to its last stable offset.
    pub(crate) async fn read_committed(
        &mut self,
        address: &str,
        partition: (&Str, i32),
        at: i64,
    ) -> io::Result<PartitionData> {
        self.read(address, partition, at, 1, (100, WHOLE)).await
    }

    /// Reads a partition from an offset on.
    pub(crate) async fn read(
        &mut self,
        address: &str,
        (topic, partition): (&Str, i32),
        at: i64,
        isolation_level: i8,
        (max_wait_ms, max_bytes): (i32, i32),
    ) -> io::Result<PartitionData> {
        let topic = FetchTopic {
            topic: topic.clone(),
            ..FetchTopic::default()
        };
        let request = FetchRequest {
            isolation_level,
            max_bytes,
            ..fetch(topic, partition, at, max_wait_ms)
        };
        let response = self.call_as(address, &request, 12).await?;
        let mut rows = response.responses.into_iter().flat_map(|t| t.partitions);
        rows.next().ok_or_else(|| io::ErrorKind::InvalidData.into())
    }

    /// Returns a group's offset in a partition, or -1.
    pub(crate) async fn fetch_offset(
        &mut self,
        group: &Str,
        (topic, partition): (&Str, i32),
        require_stable: bool,
    ) -> Told<i64> {
        let request = OffsetFetchRequest {
            groups: vec![OffsetFetchRequestGroup {
                group_id: group.clone(),
                topics: Some(vec![OffsetFetchRequestTopics {
                    name: topic.clone(),
                    partition_indexes: vec![partition],
                    ..OffsetFetchRequestTopics::default()
                }]),
                ..OffsetFetchRequestGroup::default()
            }],
            topics: Some(vec![]),
            require_stable,
            ..OffsetFetchRequest::default()
        };
        let response = self.ask_as(&request, 8).await?;
        let group = response.groups.first().ok_or(io::ErrorKind::InvalidData)?;
        let mut rows = group.topics.iter().flat_map(|topic| &topic.partitions);
        let row = rows
            .next()
            .map(|row| (row.error_code, row.committed_offset));
        Ok(match row {
            Some((0, offset)) => Ok(offset),
            Some((code, _)) => Err(code),
            None => Err(group.error_code),
        })
    }
}
