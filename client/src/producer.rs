//! The producer for applications: idempotent or transactional.
//!
//! A call appends records to the queues in `state`. The `control` task looks up leaders and talks to the transaction coordinator.
//! One `sender` task for each leader takes batches from the queues.

mod batch;
mod calls;
mod control;
mod partition;
mod record;
mod sender;
mod state;
mod topic;
mod transactions;

use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use bytes::Bytes;
use highwater_batches::Record;
use highwater_core::ErrorCode;
use tokio::sync::{Semaphore, oneshot};

use self::batch::Call;
use self::calls::split;
pub use self::record::{DeliveryFuture, ProducerRecord, RecordMetadata};
use self::state::State;
use crate::background::{Background, stopped};
use crate::commit::Committed;
use crate::config::Config;
use crate::consumer::{GroupMetadata, KafkaConsumer};
use crate::error::Error;
use crate::io::clock;
use crate::produce::{Acks, Producer};

/// The limit on a batch and on the buffer. The protocol's lengths have 31 bits.
const MAX_SIZE: usize = 1 << 30;

/// A producer that batches, compresses and pipelines records. By default it uses `acks=all` and is idempotent, so its own retries
/// neither duplicate nor reorder the records of a partition.
///
/// [`send`](Self::send) waits for one record. For throughput, [`enqueue`](Self::enqueue) many records, or send from several tasks:
///
/// ```no_run
/// # async fn example() -> Result<(), highwater_client::Error> {
/// use highwater_client::{Config, KafkaProducer, ProducerRecord};
///
/// let mut producer = KafkaProducer::new(&Config::new("localhost:9092"))?;
/// let written = producer.send("orders", "order-1", "3 apples").await?;
/// println!("partition {}", written.partition);
///
/// for number in 0..1000 {
///     producer.enqueue(ProducerRecord::new("clicks", format!("click {number}"))).await?;
/// }
/// producer.flush().await?;
/// # Ok(()) }
/// ```
///
/// Clones share the connections, the buffer and the transaction. Background tasks do the I/O, on the runtime of the first call.
/// Dropping the last clone stops them and discards the unsent records, so [`flush`](Self::flush) first.
///
/// # Cancellation
/// Every call is safe to cancel, and the producer remains usable.
///
/// | Cancelled call | Effect |
/// | --- | --- |
/// | `send`, `send_record`, `send_batch` | The records may still be written, in order. An open transaction must be aborted. |
/// | `send_offsets_to_transaction`, `send_chosen_offsets_to_transaction` | The transaction must be aborted. |
/// | `enqueue` | The record is not sent. |
/// | `flush`, `partition_for`, `begin_transaction` | None. |
/// | `commit_transaction`, `abort_transaction` | It continues. Call it again for the outcome. |
/// | `transactional` | An earlier producer with the same ID may be fenced. |
#[derive(Debug, Clone)]
pub struct KafkaProducer {
    inner: Arc<Inner>,
    /// The producer's count of failed records at this clone's last flush.
    reported_failures: u64,
}

#[derive(Debug)]
struct Inner {
    background: Background<State>,
    /// One permit for each byte of `buffer_memory`. A panic cannot leave a semaphore inconsistent.
    memory: AssertUnwindSafe<Arc<Semaphore>>,
    capacity: usize,
}

impl KafkaProducer {
    /// Returns a producer without transactions. It connects when it first sends, so this call needs no runtime.
    ///
    /// # Errors
    /// If `bootstrap_servers` is malformed.
    pub fn new(config: &Config) -> Result<Self, Error> {
        Self::create(config, None)
    }

    /// As [`Self::new`], with an unused result of [`Client::producer`](crate::Client::producer) as the first producer ID.
    #[doc(hidden)]
    pub fn with_identity(config: &Config, identity: Producer) -> Result<Self, Error> {
        let producer = Self::new(config)?;
        producer.shared().lock().identity.get_or_insert(identity);
        Ok(producer)
    }

    /// Returns a transactional producer. This fences any earlier producer with the same ID, and aborts its open transaction.
    ///
    /// # Errors
    /// If `config` turns idempotence off, or the transaction coordinator does not assign a producer ID.
    pub async fn transactional(config: &Config, transactional_id: &str) -> Result<Self, Error> {
        if !config.enable_idempotence || config.acks != Acks::All {
            return Err(Error::Missing(
                "a transactional producer needs enable_idempotence and Acks::All".to_owned(),
            ));
        }
        let producer = Self::create(config, Some(transactional_id))?;
        producer.await_epoch(false).await?;
        Ok(producer)
    }

    fn create(config: &Config, transactional_id: Option<&str>) -> Result<Self, Error> {
        config.client()?;
        let mut config = config.clone();
        config.batch_size = config.batch_size.min(MAX_SIZE);
        let capacity = config.buffer_memory.clamp(1, Semaphore::MAX_PERMITS);
        Ok(Self {
            inner: Arc::new(Inner {
                background: Background::new(State::new(&config, transactional_id)),
                memory: AssertUnwindSafe(Arc::new(Semaphore::new(capacity))),
                capacity,
            }),
            reported_failures: 0,
        })
    }

    /// Writes one record to the partition that Kafka's Java producer would choose for `key`, and waits until it is acknowledged.
    ///
    /// # Errors
    /// See [`Self::send_batch`].
    pub async fn send(
        &mut self,
        topic: &str,
        key: impl Into<Bytes>,
        value: impl Into<Bytes>,
    ) -> Result<RecordMetadata, Error> {
        let record = ProducerRecord::new(topic, value).key(key);
        self.send_record(record).await
    }

    /// Writes one record, and waits until it is acknowledged.
    ///
    /// # Errors
    /// See [`Self::send_batch`].
    pub async fn send_record(&self, record: ProducerRecord) -> Result<RecordMetadata, Error> {
        let (destination, records) = split(record);
        self.deliver(destination, records, Call::Send).await
    }

    /// Writes records to one partition as one batch, with their headers and timestamps. Returns the position of the first.
    ///
    /// # Errors
    /// If the broker rejects the batch, or the retry timeout passes. After a timeout the batch may still be written, so sending it
    /// again can duplicate it. After any error a transaction must be aborted.
    pub async fn send_batch(
        &mut self,
        topic: &str,
        partition: i32,
        records: &[Record],
    ) -> Result<RecordMetadata, Error> {
        if records.is_empty() {
            return Err(Error::refused(
                "send_batch",
                ErrorCode::InvalidRecord.code(),
                Some("the batch has no records"),
            ));
        }
        let destination = (topic.to_owned(), Some(partition));
        self.deliver(destination, records.to_vec(), Call::SendBatch)
            .await
    }

    /// Adds a record to the buffer, and returns a future for its outcome. Waits only while [`Config::buffer_memory`] is used up.
    ///
    /// The records of a partition are written in the order in which they were added. A record that fails does not stop later ones,
    /// except in a transaction. A broker accepts or rejects a whole batch, so an invalid record also fails its neighbours.
    ///
    /// # Errors
    /// If a transactional producer has no open transaction. The future and [`Self::flush`] report the errors of [`Self::send_batch`].
    pub async fn enqueue(&self, record: ProducerRecord) -> Result<DeliveryFuture, Error> {
        let (destination, records) = split(record);
        self.submit(destination, records, Call::Enqueue).await
    }

    /// Sends the buffered records of all clones without lingering, and waits until each is acknowledged or has failed.
    ///
    /// # Errors
    /// If a record that any clone has [enqueued](Self::enqueue) has failed since this clone's last flush. So after `Ok` it is safe
    /// to commit the offsets of the input since that flush, even if no [`DeliveryFuture`] was awaited. A failure is reported once to
    /// each clone: send those records again, or rewind the consumer, before any later commit.
    // With `&self`, one task could take a failure that another has to see.
    pub async fn flush(&mut self) -> Result<(), Error> {
        let end = self.shared().update(State::start_flush);
        let flushed = self.inner.background.shared.wait(|state, _| {
            state.is_flushed(end).then(|| {
                let count = state.failures.count;
                let is_new = std::mem::replace(&mut self.reported_failures, count) < count;
                let failure = state.failures.last.as_ref().filter(|_| is_new);
                failure.map_or(Ok(()), |error| Err(error.duplicate()))
            })
        });
        flushed.await
    }

    /// Returns the partition for a key. The cluster creates a missing topic if `auto.create.topics.enable` is true.
    ///
    /// # Errors
    /// If the topic does not exist after the retry timeout.
    pub async fn partition_for(&mut self, topic: &str, key: &[u8]) -> Result<i32, Error> {
        let (reply, count) = oneshot::channel();
        self.request(|state| {
            let topic = state.topics.entry(topic.to_owned()).or_default();
            topic.request_count(reply, clock::mono());
        });
        let count = count.await.map_err(|_| stopped())??;
        let partitioner = self.shared().lock().config.partitioner;
        Ok(partitioner.partition(key, count).unwrap_or(0))
    }

    /// Begins a transaction.
    ///
    /// # Errors
    /// If the producer is not transactional, has an open transaction, or was fenced.
    pub async fn begin_transaction(&mut self) -> Result<(), Error> {
        self.await_epoch(true).await
    }

    /// Adds the consumer's position to the transaction, so that the group's offsets are committed together with the records.
    ///
    /// # Errors
    /// If the group has rebalanced since any of the records was polled, or the producer was fenced. Then abort the transaction, and
    /// call [`KafkaConsumer::rewind`].
    pub fn send_offsets_to_transaction<'a>(
        &'a mut self,
        consumer: &KafkaConsumer,
    ) -> impl Future<Output = Result<(), Error>> + use<'a> {
        self.add_offsets(consumer.offsets_for_transaction())
    }

    /// Adds chosen offsets to the transaction. Each is the offset of the next record to process.
    ///
    /// Get `group` from [`KafkaConsumer::group_metadata`] right after the poll that returned the transaction's first records.
    /// The coordinator then rejects the offsets if those records may have gone to another member since.
    ///
    /// # Errors
    /// As [`Self::send_offsets_to_transaction`].
    pub async fn send_chosen_offsets_to_transaction(
        &self,
        offsets: &Committed,
        group: &GroupMetadata,
    ) -> Result<(), Error> {
        self.add_offsets(Ok((offsets.clone(), group.clone()))).await
    }

    /// Waits for the transaction's records, and commits it.
    ///
    /// # Errors
    /// If one of its records or other operations failed. Then call [`Self::abort_transaction`].
    ///
    /// If the producer was fenced, or the outcome is unknown. Aborting is not possible then. After a timeout, call this again.
    /// Otherwise create a new producer, and call [`KafkaConsumer::rewind`], or the consumer would skip the transaction's input.
    pub async fn commit_transaction(&mut self) -> Result<(), Error> {
        self.end_transaction(true).await
    }

    /// Aborts the transaction, and fails its unsent records. To process the same input again, call [`KafkaConsumer::rewind`].
    ///
    /// # Errors
    /// If the producer was fenced, or the coordinator does not respond.
    pub async fn abort_transaction(&mut self) -> Result<(), Error> {
        self.end_transaction(false).await
    }
}
