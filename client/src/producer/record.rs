//! A record to send, and the outcome of sending it.

use std::pin::Pin;
use std::task::{Context, Poll};

use bytes::Bytes;
use highwater_batches::Header;
use highwater_core::Offset;
use tokio::sync::oneshot;

use crate::background::stopped;
use crate::error::Error;

/// A record for [`KafkaProducer::enqueue`](crate::KafkaProducer::enqueue) or
/// [`KafkaProducer::send_record`](crate::KafkaProducer::send_record).
///
/// ```
/// use highwater_client::ProducerRecord;
///
/// let record = ProducerRecord::new("orders", "3 apples").key("order-1").header("trace-id", "7f3a");
/// assert_eq!(record.headers.len(), 1);
/// ```
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ProducerRecord {
    /// The topic.
    pub topic: String,
    /// The partition. With `None`, the key decides as in Kafka's Java producer. Records without a key fill a batch for one partition,
    /// and then move on to the next partition.
    pub partition: Option<i32>,
    /// Milliseconds since the Unix epoch. With `None`, the producer uses the current time.
    pub timestamp: Option<i64>,
    /// The key.
    pub key: Option<Bytes>,
    /// The value. `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The headers.
    pub headers: Vec<Header>,
}

impl ProducerRecord {
    /// Returns a record without a key.
    pub fn new(topic: &str, value: impl Into<Bytes>) -> Self {
        Self {
            topic: topic.to_owned(),
            partition: None,
            timestamp: None,
            key: None,
            value: Some(value.into()),
            headers: Vec::new(),
        }
    }

    /// Returns a record without a value, which deletes `key` from a compacted topic.
    pub fn tombstone(topic: &str, key: impl Into<Bytes>) -> Self {
        Self {
            value: None,
            ..Self::new(topic, Bytes::new()).key(key)
        }
    }

    /// Sets the key.
    #[must_use]
    pub fn key(mut self, key: impl Into<Bytes>) -> Self {
        self.key = Some(key.into());
        self
    }

    /// Appends a header.
    #[must_use]
    pub fn header(mut self, name: impl Into<Bytes>, value: impl Into<Bytes>) -> Self {
        self.headers.push(Header {
            name: name.into(),
            value: Some(value.into()),
        });
        self
    }

    /// Sets the partition.
    #[must_use]
    pub fn partition(mut self, partition: i32) -> Self {
        self.partition = Some(partition);
        self
    }

    /// Sets the timestamp, in milliseconds since the Unix epoch.
    #[must_use]
    pub fn timestamp(mut self, timestamp: i64) -> Self {
        self.timestamp = Some(timestamp);
        self
    }
}

/// Where a record was written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RecordMetadata {
    /// The partition.
    pub partition: i32,
    /// The offset. `None` with `acks=0`, or if the broker recognised a retry and no longer knew the offset.
    pub offset: Option<Offset>,
}

/// The outcome of a record that [`KafkaProducer::enqueue`](crate::KafkaProducer::enqueue) has accepted.
///
/// The record is sent whether or not this is awaited. If the last clone of the producer is dropped first, the outcome is an error.
#[derive(Debug)]
pub struct DeliveryFuture(pub(super) oneshot::Receiver<Result<RecordMetadata, Error>>);

impl Future for DeliveryFuture {
    type Output = Result<RecordMetadata, Error>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Self::Output> {
        let outcome = Pin::new(&mut self.0).poll(context);
        outcome.map(|outcome| outcome.unwrap_or_else(|_| Err(stopped())))
    }
}
