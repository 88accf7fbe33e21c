//! The producer for applications: idempotent or transactional.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::Record;
use highwater_core::records::Compression;
use highwater_core::{ErrorCode, Offset};

use crate::client::Client;
use crate::config::Config;
use crate::consumer::KafkaConsumer;
use crate::error::Error;
use crate::io::clock;
use crate::partitioner::partition_of;
use crate::produce::Producer;

/// How long a topic's partition count is cached: Kafka's default `metadata.max.age.ms`.
const METADATA_MAX_AGE: Duration = Duration::from_secs(300);

/// Where a record was written.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RecordMetadata {
    /// The partition.
    pub partition: i32,
    /// The offset, or `None` if the broker recognised a retry and no longer knew the offset.
    pub offset: Option<Offset>,
}

/// Each operation sets the state that a failure leaves before it awaits anything, so that dropping its future is a failure too.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    /// No transaction is open. An idempotent producer is always in this state.
    Ready,
    InTransaction,
    /// An operation of the transaction failed.
    MustAbort,
    /// The outcome of the commit is unknown.
    Committing,
}

/// A producer with `acks=all`. It is idempotent, so its own retries never write a record twice.
///
/// It sends one request at a time, and each call returns once its records are acknowledged.
///
/// ```no_run
/// # async fn example() -> Result<(), highwater_client::Error> {
/// use highwater_client::{Config, KafkaProducer};
///
/// let mut producer = KafkaProducer::new(&Config::new("localhost:9092"))?;
/// let written = producer.send("orders", "order-1", "3 apples").await?;
/// println!("partition {}", written.partition);
/// # Ok(()) }
/// ```
#[derive(Debug)]
pub struct KafkaProducer {
    client: Client,
    /// `None` until an idempotent producer's first send, and after a failed one.
    identity: Option<Producer>,
    /// `transactional.id` and `transaction.timeout.ms`.
    transactions: Option<(String, Duration)>,
    state: State,
    /// The client's count of unanswered requests when the current epoch began, or `None` if the epoch must not be used again.
    unanswered: Option<u64>,
    /// The partition count of each topic, and when it was looked up.
    partitions: BTreeMap<String, (usize, Duration)>,
}

impl KafkaProducer {
    /// Returns an idempotent producer. It connects when it first sends.
    ///
    /// # Errors
    /// If `bootstrap_servers` is malformed.
    pub fn new(config: &Config) -> Result<Self, Error> {
        Ok(Self {
            client: config.client()?,
            identity: None,
            transactions: None,
            state: State::Ready,
            unanswered: None,
            partitions: BTreeMap::new(),
        })
    }

    /// Returns a transactional producer. This fences any earlier producer with the same ID, and aborts its open transaction.
    ///
    /// # Errors
    /// If the transaction coordinator does not assign a producer ID.
    pub async fn transactional(config: &Config, transactional_id: &str) -> Result<Self, Error> {
        let mut producer = Self::new(config)?;
        producer.transactions = Some((transactional_id.to_owned(), config.transaction_timeout));
        producer.next_epoch().await?;
        Ok(producer)
    }

    /// Writes one record to the partition that Kafka's Java producer would choose for `key`.
    ///
    /// # Errors
    /// See [`Self::send_batch`].
    pub async fn send(
        &mut self,
        topic: &str,
        key: impl Into<Bytes>,
        value: impl Into<Bytes>,
    ) -> Result<RecordMetadata, Error> {
        let key = key.into();
        let state = self.state;
        if state == State::InTransaction {
            self.state = State::MustAbort;
        }
        let partition = self.partition_for(topic, &key).await?;
        self.state = state;
        let record = Record {
            timestamp: clock::wall_ms(),
            key: Some(key),
            value: Some(value.into()),
            ..Record::default()
        };
        self.send_batch(topic, partition, &[record]).await
    }

    /// Returns the partition for a key. The cluster creates a missing topic if `auto.create.topics.enable` is true.
    ///
    /// # Errors
    /// If the topic does not exist after the retry timeout.
    pub async fn partition_for(&mut self, topic: &str, key: &[u8]) -> Result<i32, Error> {
        let count = match self.partitions.get(topic) {
            Some(&(count, since)) if clock::mono() < since + METADATA_MAX_AGE => count,
            _ => {
                let count = self
                    .client
                    .await_topic(topic, true)
                    .await?
                    .partitions
                    .len()
                    .max(1);
                self.partitions
                    .insert(topic.to_owned(), (count, clock::mono()));
                count
            }
        };
        Ok(partition_of(key, count) as i32)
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
        let to = (topic, partition);
        let offset = if self.transactions.is_some() {
            let (client, identity) = self.operate("send")?;
            let offset = client
                .produce(identity, to, records, Compression::None)
                .await?;
            self.state = State::InTransaction;
            offset
        } else {
            // A failure discards the identity. The broker would take the next batch for a retry, because it has the same sequence.
            let mut identity = match self.identity.take() {
                Some(identity) => identity,
                None => {
                    // A send that was dropped may have left half a request on its connection.
                    self.client.disconnect();
                    self.client.producer().await?
                }
            };
            let offset = self
                .client
                .produce(&mut identity, to, records, Compression::None)
                .await?;
            self.identity = Some(identity);
            offset
        };
        Ok(RecordMetadata { partition, offset })
    }

    /// Begins a transaction.
    ///
    /// # Errors
    /// If the producer is not transactional, has an open transaction, or was fenced.
    pub async fn begin_transaction(&mut self) -> Result<(), Error> {
        self.expect("begin_transaction", &[State::Ready])?;
        // A request that got no response could arrive during this transaction and, say, commit half of it (KAFKA-17754).
        if self.unanswered != Some(self.client.unanswered) {
            self.next_epoch().await?;
        }
        self.state = State::InTransaction;
        Ok(())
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
        // A future that borrowed the consumer would not be `Send`.
        let (offsets, member) = (consumer.offsets_to_commit(), consumer.member.clone());
        async move {
            let (client, identity) = self.operate("send_offsets_to_transaction")?;
            let offsets = offsets?;
            if !offsets.is_empty() {
                client
                    .commit_in_transaction(identity, member.identity(), &offsets)
                    .await?;
            }
            self.state = State::InTransaction;
            Ok(())
        }
    }

    /// Commits the transaction.
    ///
    /// # Errors
    /// If the producer was fenced, or the outcome is unknown. Aborting is not possible then. After a timeout, call this again.
    /// Otherwise create a new producer, and call [`KafkaConsumer::rewind`], or the consumer would skip the transaction's input.
    pub async fn commit_transaction(&mut self) -> Result<(), Error> {
        self.expect(
            "commit_transaction",
            &[State::InTransaction, State::Committing],
        )?;
        self.state = State::Committing;
        let identity = self
            .identity
            .as_mut()
            .expect("a transactional producer has an identity");
        self.client.end_transaction(identity, true).await?;
        self.state = State::Ready;
        Ok(())
    }

    /// Aborts the transaction. To process the same input again, call [`KafkaConsumer::rewind`].
    ///
    /// # Errors
    /// If the producer was fenced, or the coordinator does not respond.
    pub async fn abort_transaction(&mut self) -> Result<(), Error> {
        self.expect(
            "abort_transaction",
            &[State::InTransaction, State::MustAbort],
        )?;
        if std::mem::replace(&mut self.state, State::MustAbort) == State::MustAbort {
            // A failed batch leaves the partition's sequence number unknown, and a dropped one may have left half a request.
            self.unanswered = None;
            self.client.disconnect();
        }
        let identity = self
            .identity
            .as_mut()
            .expect("a transactional producer has an identity");
        match self.client.end_transaction(identity, false).await {
            // The request that should have opened the transaction did not reach the coordinator.
            Err(error) if error.code() == Some(ErrorCode::InvalidTxnState.code()) => {
                self.unanswered = None
            }
            other => other?,
        }
        self.state = State::Ready;
        Ok(())
    }

    async fn next_epoch(&mut self) -> Result<(), Error> {
        let (id, timeout) = self
            .transactions
            .as_ref()
            .expect("the producer is transactional");
        let current = self
            .identity
            .as_ref()
            .map_or((-1, -1), |identity| (identity.id, identity.epoch));
        self.unanswered = None;
        self.identity = Some(self.client.init_transactions(id, *timeout, current).await?);
        self.unanswered = Some(self.client.unanswered);
        Ok(())
    }

    /// Starts an operation within the transaction. The caller restores the state if the operation succeeds.
    fn operate(&mut self, operation: &str) -> Result<(&mut Client, &mut Producer), Error> {
        self.expect(operation, &[State::InTransaction])?;
        self.state = State::MustAbort;
        let identity = self
            .identity
            .as_mut()
            .expect("a transactional producer has an identity");
        Ok((&mut self.client, identity))
    }

    fn expect(&self, operation: &str, allowed: &[State]) -> Result<(), Error> {
        let why = match self.state {
            _ if self.transactions.is_none() => {
                "the producer is not transactional: create it with KafkaProducer::transactional"
            }
            state if allowed.contains(&state) => return Ok(()),
            State::Ready => "no transaction is open: call begin_transaction first",
            State::InTransaction => "a transaction is already open: commit or abort it first",
            State::MustAbort => {
                "an operation of the transaction failed: call abort_transaction, and if that fails too, create a new producer"
            }
            State::Committing => {
                "the last commit failed: call commit_transaction again, or create a new producer and rewind the consumer"
            }
        };
        Err(Error::refused(
            operation,
            ErrorCode::InvalidTxnState.code(),
            Some(why),
        ))
    }
}
