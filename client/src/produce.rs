//! Producing records. The default producer is idempotent (KIP-98), so a retry does not store a batch twice.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_batches::{Record, batch};
use highwater_core::Offset;
use highwater_core::records::build::{self, with_header};
use highwater_core::records::{Compression, HEADER_LEN, Header, TRANSACTIONAL};
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::produce_response::PartitionProduceResponse;
use highwater_core::wire::generated::{InitProducerIdRequest, ProduceRequest, ProduceResponse};

use crate::client::{Client, Verdict, Whom};
use crate::error::Error;
use crate::routing::Route;
use crate::transaction::Transaction;

/// The broker already has the batch, because the response to an earlier attempt was lost.
pub(crate) const DUPLICATE_SEQUENCE_NUMBER: i16 = 46;

/// A producer's `acks`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Acks {
    /// Wait for all replicas in the ISR.
    All = -1,
    /// Do not wait for a response. Errors go unnoticed.
    None = 0,
    /// Wait for the leader only.
    Leader = 1,
}

/// A producer's identity, and its next sequence number in each partition.
#[derive(Clone, Debug)]
pub struct Producer {
    pub(crate) id: i64,
    pub(crate) epoch: i16,
    pub(crate) transaction: Option<Transaction>,
    acks: Acks,
    sequences: BTreeMap<(String, i32), i32>,
}

impl Producer {
    pub(crate) fn new(id: i64, epoch: i16, transaction: Option<Transaction>) -> Self {
        Self {
            id,
            epoch,
            transaction,
            acks: Acks::All,
            sequences: BTreeMap::new(),
        }
    }

    /// Returns a producer that is not idempotent: a retry can store a batch twice. Idempotence requires [`Acks::All`].
    pub fn without_idempotence(acks: Acks) -> Self {
        Self {
            acks,
            ..Self::new(-1, -1, None)
        }
    }

    /// Returns the producer ID, or -1 without idempotence. The cluster assigns IDs consecutively.
    pub fn id(&self) -> i64 {
        self.id
    }

    /// Returns the producer fields of a batch that starts at `sequence`.
    pub(crate) fn stamp(&self, sequence: i32) -> build::Producer {
        match self.id {
            ..0 => build::Producer::NONE,
            id => build::Producer {
                id,
                epoch: self.epoch,
                sequence,
            },
        }
    }

    fn encode(&self, records: &[Record], sequence: i32, codec: Compression) -> Bytes {
        encode(
            records,
            self.stamp(sequence),
            self.transaction.is_some(),
            codec,
        )
    }
}

/// Builds a batch. `records` must not be empty.
pub(crate) fn encode(
    records: &[Record],
    stamp: build::Producer,
    is_transactional: bool,
    codec: Compression,
) -> Bytes {
    let bytes = batch(records, stamp, codec);
    if !is_transactional {
        return bytes;
    }
    let mut header = Header::parse(&bytes).expect("the batch was just built");
    header.attributes |= TRANSACTIONAL;
    with_header(&header, &bytes[HEADER_LEN..]).bytes().clone()
}

impl Client {
    /// Returns a new idempotent producer. Call it after the topic exists.
    ///
    /// # Errors
    /// If the cluster does not assign a producer ID.
    pub async fn producer(&mut self) -> Result<Producer, Error> {
        let request = InitProducerIdRequest {
            transactional_id: None,
            // Unused without transactions, but it must be valid.
            transaction_timeout_ms: 60_000,
            ..InitProducerIdRequest::default()
        };
        let what = "cannot get a producer ID, which needs an active controller and the right to write to a topic";
        let response = self
            .ask(Whom::Anyone, what, &request, |response| {
                (response.error_code, None)
            })
            .await?;
        Ok(Producer::new(
            response.producer_id,
            response.producer_epoch,
            None,
        ))
    }

    /// Writes records to a partition as one batch, and waits for the producer's [`Acks`]. Returns the offset of the first record,
    /// or `None` if no response reported it.
    ///
    /// After MESSAGE_TOO_LARGE the producer is still usable, so the caller can send the records in smaller batches.
    ///
    /// # Errors
    /// If the records were rejected, or the outcome is unknown.
    pub async fn produce(
        &mut self,
        producer: &mut Producer,
        (topic, partition): (&str, i32),
        records: &[Record],
        codec: Compression,
    ) -> Result<Option<Offset>, Error> {
        self.add_to_transaction(producer, topic, partition).await?;
        let key = (topic.to_owned(), partition);
        let sequence = producer.sequences.get(&key).copied().unwrap_or(0);
        let request = ProduceRequest {
            transactional_id: producer
                .transaction
                .as_ref()
                .map(|transaction| transaction.id.as_str().into()),
            acks: producer.acks as i16,
            timeout_ms: i32::try_from(self.patience.as_millis()).unwrap_or(i32::MAX),
            topic_data: vec![TopicProduceData {
                name: topic.into(),
                partition_data: vec![PartitionProduceData {
                    index: partition,
                    records: Some(producer.encode(records, sequence, codec).into()),
                }],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        let leader = Whom::Leader(topic, partition);
        if producer.acks == Acks::None {
            let address = self.find(Route::To(leader)).await?;
            return self.post(&address, &request).await.map(|()| None);
        }
        let first = match self
            .ask(leader, &format!("{topic}-{partition}"), &request, verdict)
            .await
        {
            Ok(response) => {
                if let Some(address) = self.leader(topic, partition).cloned() {
                    self.throttle(&address, response.throttle_time_ms);
                }
                result(&response).map(|result| result.base_offset)
            }
            Err(error) if error.code() == Some(DUPLICATE_SEQUENCE_NUMBER) => None,
            Err(error) => return Err(error),
        };
        // Sequence numbers wrap from 2^31 - 1 to 0.
        producer
            .sequences
            .insert(key, sequence.wrapping_add(records.len() as i32) & i32::MAX);
        Ok(first)
    }
}

fn result(response: &ProduceResponse) -> Option<&PartitionProduceResponse> {
    response.responses.first()?.partition_responses.first()
}

fn verdict(response: &ProduceResponse) -> Verdict {
    result(response).map_or((-1, None), |result| {
        (result.error_code, result.error_message.clone())
    })
}
