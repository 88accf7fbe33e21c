//! The consumer for queues: a member of a share group (KIP-932).

mod acknowledgements;
mod acquired;
mod membership;
mod session;
mod sessions;
mod worker;

use std::time::Duration;

use highwater_core::Offset;
use highwater_core::wire::Uuid;

pub use self::acknowledgements::AcknowledgeType;
use self::membership::Membership;
use self::sessions::Sessions;
use self::worker::{Operation, Slot, Worker};
use crate::client::Client;
use crate::config::Config;
use crate::consumer::ConsumerRecord;
use crate::error::Error;
use crate::io::clock;

/// A topic id and a partition index.
type PartitionId = (Uuid, i32);

/// The share session that holds a record, and the record's partition and offset.
type Lock = (u64, PartitionId, Offset);

/// A record that is locked for this consumer until it is acknowledged or the lock expires.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ShareRecord {
    /// The record, and where it was read.
    pub record: ConsumerRecord,
    /// How often the group has been given the record, including this time.
    pub delivery_count: i16,
    topic_id: Uuid,
    /// The share session that holds the lock.
    session: u64,
}

/// A member of a share group. Members read the same partitions, and acknowledge each record separately.
///
/// Acknowledgement is explicit (`share.acknowledgement.mode=explicit`): a record that is not acknowledged is delivered again when its
/// lock expires. The start offset, the isolation level and the lock duration are configs of the group, not of the consumer.
///
/// ```no_run
/// # async fn example() -> Result<(), highwater_client::Error> {
/// use std::time::Duration;
/// use highwater_client::{AcknowledgeType, Config, KafkaShareConsumer};
///
/// let mut consumer = KafkaShareConsumer::subscribe(&Config::new("localhost:9092"), "workers", &["jobs"])?;
/// loop {
///     for job in consumer.poll(Duration::from_secs(1)).await? {
///         println!("{:?}, attempt {}", job.record.value, job.delivery_count);
///         consumer.acknowledge(&job, AcknowledgeType::Accept);
///     }
///     consumer.commit().await?;
/// }
/// # }
/// ```
///
/// # Cancellation
/// Every call is safe to cancel. The consumer has no background task: it keeps an unfinished request with its timeout, and a later
/// call resumes it.
///
/// | Cancelled call | Effect |
/// | --- | --- |
/// | `poll`, `drain` | No record is lost, and a loop of cancelled polls makes progress. The locks of acquired records keep running. |
/// | `commit` | The acknowledgements may have taken effect. The next `commit`, `poll` or `close` completes them and returns any error. |
/// | `close` | The consumer is dropped. Records whose acknowledgements were not sent are delivered again. |
#[derive(Debug)]
pub struct KafkaShareConsumer {
    slot: Slot,
    /// Acknowledgements since the last commit began.
    acknowledgements: Vec<(Lock, AcknowledgeType)>,
    max_poll_records: usize,
}

impl KafkaShareConsumer {
    /// Returns a consumer of `topics`. It joins the group at its first poll.
    ///
    /// # Errors
    /// If `bootstrap_servers` is malformed, or `topics` is empty.
    pub fn subscribe(config: &Config, group: &str, topics: &[&str]) -> Result<Self, Error> {
        let mut consumer = Self::with_client(config.client()?, group, topics)?;
        consumer.set_max_poll_records(config.max_poll_records);
        Ok(consumer)
    }

    /// Like [`Self::subscribe`], with the addresses, security settings and timeouts of `client`.
    ///
    /// # Errors
    /// If `topics` is empty.
    #[doc(hidden)]
    pub fn with_client(client: Client, group: &str, topics: &[&str]) -> Result<Self, Error> {
        if topics.is_empty() {
            return Err(Error::Missing(
                "a consumer must subscribe to at least one topic".to_owned(),
            ));
        }
        let membership = Membership::new(group, topics);
        let worker = Worker {
            client,
            sessions: Sessions::new(membership.identity()),
            membership,
            routes: None,
            commit_error: None,
        };
        Ok(Self {
            slot: Slot::Free(Box::new(worker)),
            acknowledgements: Vec::new(),
            max_poll_records: 500,
        })
    }

    /// Limits the records that are acquired but not yet returned by a poll, over all brokers. 0 counts as 1.
    ///
    /// Acquiring a record uses up one of its delivery attempts, so ask for no more than will be processed. Kafka 4.1 ignores the limit
    /// within a batch.
    pub fn set_max_poll_records(&mut self, max: usize) {
        self.max_poll_records = max.max(1);
    }

    /// Commits the pending acknowledgements, and returns the next records, or none after `timeout`. Only this sends heartbeats.
    ///
    /// # Errors
    /// As [`Self::commit`], on an error that is not retriable, or after the retry timeout. The next poll tries again.
    pub async fn poll(&mut self, timeout: Duration) -> Result<Vec<ShareRecord>, Error> {
        let deadline = clock::mono().saturating_add(timeout);
        self.commit().await?;
        loop {
            let worker = self.slot.worker().await;
            if worker.sessions.has_records() {
                return Ok(worker.sessions.take_records());
            }
            let Some(routes) = worker.routes.take() else {
                self.slot.run(Operation::Route).await;
                continue;
            };
            let (client, sessions) = (&mut worker.client, &mut worker.sessions);
            sessions.start_fetches(client, routes?, self.max_poll_records);
            let until = deadline.min(worker.membership.next_heartbeat());
            sessions.await_response(client, until).await?;
            if clock::mono() >= deadline {
                return Ok(sessions.take_records());
            }
        }
    }

    /// Waits for the fetches that are in flight, starts no others, and returns their records.
    ///
    /// Call it before [`Self::close`] to process these records. Otherwise each loses a delivery attempt.
    ///
    /// # Errors
    /// If a broker responds with an error that is not retriable.
    pub async fn drain(&mut self) -> Result<Vec<ShareRecord>, Error> {
        let worker = self.slot.worker().await;
        worker.sessions.finish_fetches(&mut worker.client).await?;
        Ok(worker.sessions.take_records())
    }

    /// Records the outcome of a record. The next commit or poll sends it. Until then, another call for the record replaces it.
    pub fn acknowledge(&mut self, record: &ShareRecord, kind: AcknowledgeType) {
        let partition = (record.topic_id, record.record.partition);
        let lock = (record.session, partition, record.record.offset);
        self.acknowledgements.push((lock, kind));
    }

    /// Sends the pending acknowledgements, and waits until the brokers have confirmed them.
    ///
    /// # Errors
    /// The first error, after all brokers were tried. Acknowledgements are not retried, because a lock ends with its connection and
    /// its leader. The affected records may be delivered again, and the consumer remains usable.
    pub async fn commit(&mut self) -> Result<(), Error> {
        if self.acknowledgements.is_empty() && self.slot.operation() == Some(Operation::Route) {
            // The cancelled poll has committed everything, and its heartbeat may take long.
            return Ok(());
        }
        let mut worker = self.slot.worker().await;
        for (lock, kind) in self.acknowledgements.drain(..) {
            worker.sessions.acknowledge(lock, kind);
        }
        if worker.sessions.has_acknowledgements() {
            worker = self.slot.run(Operation::Commit).await;
        }
        worker.commit_error.take().map_or(Ok(()), Err)
    }

    /// Returns true if the group has assigned partitions to this member.
    pub fn has_assignment(&self) -> bool {
        self.slot.status().has_assignment
    }

    /// Returns true if there is an assignment, and the latest fetches of each assigned partition found nothing to deliver.
    ///
    /// The group may still have records that are delayed, or locked by other members.
    pub fn is_idle(&self) -> bool {
        self.slot.status().is_idle
    }

    /// Commits the pending acknowledgements, releases all other records, and leaves the group.
    ///
    /// # Errors
    /// As [`Self::commit`], or if the coordinator does not respond.
    pub async fn close(mut self) -> Result<(), Error> {
        let committed = self.commit().await;
        let worker = self.slot.worker().await;
        worker.sessions.close(&mut worker.client).await;
        let left = worker.membership.leave(&mut worker.client).await;
        committed.and(left)
    }
}
