//! Transactional producers (KIP-98), and requests to a transaction coordinator.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_core::wire::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use highwater_core::wire::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    AddOffsetsToTxnRequest, AddPartitionsToTxnRequest, EndTxnRequest, InitProducerIdRequest,
    TxnOffsetCommitRequest,
};
use highwater_core::wire::{Request, Str};

use crate::client::{Client, Verdict, Whom};
use crate::commit::Committed;
use crate::error::Error;
use crate::produce::Producer;
use crate::routing::Route;

#[derive(Clone, Debug)]
pub(crate) struct Transaction {
    pub(crate) id: String,
    /// The partitions in the open transaction.
    partitions: BTreeSet<(String, i32)>,
    /// True once the coordinator has been asked to add anything to the transaction, even without a response.
    is_open: bool,
}

impl Client {
    /// Like [`Client::ask`], but sends the request to the coordinator of a transactional ID.
    ///
    /// # Errors
    /// If the coordinator does not respond, or rejects the request.
    pub async fn ask_transaction_coordinator<R: Request>(
        &mut self,
        id: &str,
        request: &R,
        verdict: impl Fn(&R::Response) -> Verdict,
    ) -> Result<R::Response, Error> {
        let what = format!("transactional ID {id}");
        self.ask_via(Route::TransactionCoordinator(id), &what, request, verdict)
            .await
    }

    /// Returns a transactional producer. This fences any earlier producer with the same `id` and aborts its open transaction.
    ///
    /// A transaction starts with the first [`Client::produce`]. The coordinator aborts it after `timeout`.
    ///
    /// # Errors
    /// If the coordinator does not assign a producer ID.
    pub async fn transactional_producer(
        &mut self,
        id: &str,
        timeout: Duration,
    ) -> Result<Producer, Error> {
        self.init_transactions(id, timeout, (-1, -1)).await
    }

    /// Gets the next epoch of a transactional ID. Given the producer's current ID and epoch, this fails instead of fencing a successor
    /// (KIP-360).
    pub(crate) async fn init_transactions(
        &mut self,
        id: &str,
        timeout: Duration,
        (producer_id, producer_epoch): (i64, i16),
    ) -> Result<Producer, Error> {
        let request = InitProducerIdRequest {
            producer_id,
            producer_epoch,
            transactional_id: Some(id.into()),
            transaction_timeout_ms: i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX),
            ..InitProducerIdRequest::default()
        };
        let response = self
            .ask_transaction_coordinator(id, &request, |response| (response.error_code, None))
            .await?;
        let transaction = Transaction {
            id: id.to_owned(),
            partitions: BTreeSet::new(),
            is_open: false,
        };
        Ok(Producer::new(
            response.producer_id,
            response.producer_epoch,
            Some(transaction),
        ))
    }

    /// Registers a partition with the coordinator before a transaction's first write to it.
    pub(crate) async fn add_to_transaction(
        &mut self,
        producer: &mut Producer,
        topic: &str,
        partition: i32,
    ) -> Result<(), Error> {
        let Some(transaction) = &mut producer.transaction else {
            return Ok(());
        };
        let key = (topic.to_owned(), partition);
        if transaction.partitions.contains(&key) {
            return Ok(());
        }
        transaction.is_open = true;
        let request = AddPartitionsToTxnRequest {
            v3_and_below_transactional_id: transaction.id.as_str().into(),
            v3_and_below_producer_id: producer.id,
            v3_and_below_producer_epoch: producer.epoch,
            v3_and_below_topics: vec![AddPartitionsToTxnTopic {
                name: topic.into(),
                partitions: vec![partition],
            }],
            ..AddPartitionsToTxnRequest::default()
        };
        self.ask_transaction_coordinator(&transaction.id, &request, |response| {
            let topic = response.results_by_topic_v3_and_below.first();
            let result = topic.and_then(|topic| topic.results_by_partition.first());
            (
                result.map_or(-1, |result| result.partition_error_code),
                None,
            )
        })
        .await?;
        transaction.partitions.insert(key);
        Ok(())
    }

    /// Adds a group member's offsets to the producer's transaction. The coordinator rejects a member of an old generation (KIP-447).
    #[doc(hidden)]
    pub async fn commit_in_transaction(
        &mut self,
        producer: &mut Producer,
        (group, member_id, generation): (&str, Str, i32),
        offsets: &Committed,
    ) -> Result<(), Error> {
        let transaction = producer
            .transaction
            .as_mut()
            .expect("the producer is transactional");
        transaction.is_open = true;
        let request = AddOffsetsToTxnRequest {
            transactional_id: transaction.id.as_str().into(),
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            group_id: group.into(),
        };
        self.ask_transaction_coordinator(&transaction.id, &request, |response| {
            (response.error_code, None)
        })
        .await?;
        let topics = offsets.iter().map(|(topic, offsets)| {
            let partitions =
                offsets
                    .iter()
                    .map(|(partition, offset)| TxnOffsetCommitRequestPartition {
                        partition_index: *partition,
                        committed_offset: *offset,
                        ..TxnOffsetCommitRequestPartition::default()
                    });
            TxnOffsetCommitRequestTopic {
                name: topic.as_str().into(),
                partitions: partitions.collect(),
                ..TxnOffsetCommitRequestTopic::default()
            }
        });
        let request = TxnOffsetCommitRequest {
            transactional_id: request.transactional_id,
            group_id: request.group_id,
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            generation_id_or_member_epoch: generation,
            member_id,
            group_instance_id: None,
            topics: topics.collect(),
        };
        let what = format!("offsets of group {group}");
        self.ask(Whom::Coordinator(group), &what, &request, |response| {
            let partitions = response.topics.iter().flat_map(|topic| &topic.partitions);
            let error = partitions.map(|one| one.error_code).find(|code| *code != 0);
            (error.unwrap_or(0), None)
        })
        .await?;
        Ok(())
    }

    /// Commits or aborts the producer's open transaction. Does nothing if it has none.
    ///
    /// # Errors
    /// If the coordinator rejects the request, or the outcome is unknown.
    pub async fn end_transaction(
        &mut self,
        producer: &mut Producer,
        commit: bool,
    ) -> Result<(), Error> {
        let open = producer
            .transaction
            .as_mut()
            .filter(|transaction| transaction.is_open);
        let Some(transaction) = open else {
            return Ok(());
        };
        let request = EndTxnRequest {
            transactional_id: transaction.id.as_str().into(),
            producer_id: producer.id,
            producer_epoch: producer.epoch,
            committed: commit,
        };
        self.ask_transaction_coordinator(&transaction.id, &request, |response| {
            (response.error_code, None)
        })
        .await?;
        transaction.partitions.clear();
        transaction.is_open = false;
        Ok(())
    }
}
