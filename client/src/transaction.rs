//! Transactional producers (KIP-98), and requests to a transaction coordinator.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_core::wire::Request;
use highwater_core::wire::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use highwater_core::wire::generated::{
    AddPartitionsToTxnRequest, EndTxnRequest, InitProducerIdRequest,
};

use crate::client::{Client, Verdict};
use crate::error::Error;
use crate::produce::Producer;
use crate::routing::Route;

#[derive(Clone, Debug)]
pub(crate) struct Transaction {
    pub(crate) id: String,
    /// The partitions in the open transaction. Empty if none is open.
    partitions: BTreeSet<(String, i32)>,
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
        let request = InitProducerIdRequest {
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
            .filter(|transaction| !transaction.partitions.is_empty());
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
        Ok(())
    }
}
