//! The consumer for applications: a member of a consumer group.

use std::cell::Cell;
use std::collections::VecDeque;
use std::io::{self, ErrorKind};
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::Header;
use highwater_core::{ErrorCode, Offset};

use crate::client::Client;
use crate::commit::Committed;
use crate::config::Config;
use crate::error::Error;
use crate::fetch::Fetched;
use crate::fetcher::{Fetcher, Positions};
use crate::io::clock;
use crate::member::Member;
use crate::offsets::When;

/// `fetch.max.wait.ms`.
const FETCH_MAX_WAIT: Duration = Duration::from_millis(500);

/// A record, and where it was read.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct ConsumerRecord {
    /// The topic.
    pub topic: String,
    /// The partition.
    pub partition: i32,
    /// The offset in the partition.
    pub offset: Offset,
    /// Milliseconds since the Unix epoch.
    pub timestamp: i64,
    /// The key.
    pub key: Option<Bytes>,
    /// The value. `None` is a tombstone.
    pub value: Option<Bytes>,
    /// The headers.
    pub headers: Vec<Header>,
}

impl Fetched {
    /// Returns the records from offset `from` on, and the offset to fetch next.
    ///
    /// # Errors
    /// If a batch is corrupt, or has an old message format.
    pub fn records(
        &self,
        topic: &str,
        from: Offset,
    ) -> Result<(Vec<ConsumerRecord>, Offset), Error> {
        let mut records = Vec::new();
        let next = self.for_each_record(
            from..Offset::MAX,
            |record| {
                records.push(ConsumerRecord {
                    topic: topic.to_owned(),
                    partition: self.partition,
                    offset: record.offset,
                    timestamp: record.timestamp,
                    key: record.key,
                    value: record.value,
                    headers: record.headers,
                });
                Ok(true)
            },
            |why| {
                Error::Protocol(io::Error::new(
                    ErrorKind::InvalidData,
                    format!("{topic}-{}: {why}", self.partition),
                ))
            },
        )?;
        Ok((records, next))
    }
}

/// A member of a consumer group, with the classic protocol and the range assignor.
///
/// It commits only when told to (`enable.auto.commit=false`). It reads a partition from the start if the group has no offset for it,
/// or if retention has deleted that offset (`auto.offset.reset=earliest`). After a rebalance it continues from the committed offsets.
///
/// ```no_run
/// # async fn example() -> Result<(), highwater_client::Error> {
/// use std::time::Duration;
/// use highwater_client::{Config, KafkaConsumer};
///
/// let mut consumer = KafkaConsumer::subscribe(&Config::new("localhost:9092"), "billing", &["orders"])?;
/// loop {
///     for record in consumer.poll(Duration::from_secs(1)).await? {
///         println!("{:?}", record.value);
///     }
///     consumer.commit().await?;
/// }
/// # }
/// ```
#[derive(Debug)]
pub struct KafkaConsumer {
    client: Client,
    pub(crate) member: Member,
    fetcher: Fetcher,
    max_poll_records: usize,
    /// True if the next poll must join the group and load its offsets.
    must_join: bool,
    /// The next offset to fetch in each assigned partition.
    fetch_positions: Positions,
    /// Fetched records that no poll has returned yet.
    buffer: VecDeque<ConsumerRecord>,
    /// The offset after the last returned record of each partition, since the last join.
    consumed: Committed,
    /// True if `consumed` has changed since it was last committed, or sent to a transaction.
    has_uncommitted: Cell<bool>,
    /// True if a rebalance has discarded such offsets. Their records will be returned again, here or to another member.
    has_lost_offsets: bool,
}

impl KafkaConsumer {
    /// Returns a consumer of `topics`. It joins the group at its first poll.
    ///
    /// # Errors
    /// If `bootstrap_servers` is malformed, or `topics` is empty.
    pub fn subscribe(config: &Config, group: &str, topics: &[&str]) -> Result<Self, Error> {
        if topics.is_empty() {
            return Err(Error::Missing(
                "a consumer must subscribe to at least one topic".to_owned(),
            ));
        }
        let topics = Vec::from_iter(topics.iter().map(|topic| (*topic).to_owned()));
        let mut member = Member::with_topics(group, &topics);
        member.session_timeout = config.session_timeout;
        Ok(Self {
            client: config.client()?,
            member,
            fetcher: Fetcher::new(config.isolation),
            max_poll_records: config.max_poll_records.max(1),
            must_join: true,
            fetch_positions: Positions::new(),
            buffer: VecDeque::new(),
            consumed: Committed::new(),
            has_uncommitted: Cell::new(false),
            has_lost_offsets: false,
        })
    }

    /// Returns the next records, or none after `timeout`. A rebalance or an unresponsive broker can make it take longer.
    ///
    /// # Errors
    /// On an error that is not retriable, or after the retry timeout. No record is skipped, and the next poll tries again.
    pub async fn poll(&mut self, timeout: Duration) -> Result<Vec<ConsumerRecord>, Error> {
        let deadline = clock::mono().saturating_add(timeout);
        loop {
            // Loading the offsets can outlast the session, so a heartbeat that is due follows each join.
            while self.must_join || !self.member.beat(&mut self.client).await? {
                self.join().await?;
            }
            if self.buffer.is_empty() {
                let left = deadline.saturating_sub(clock::mono());
                self.fetch(
                    left.min(FETCH_MAX_WAIT)
                        .min(self.member.heartbeat_interval()),
                )
                .await?;
            }
            if !self.buffer.is_empty() || clock::mono() >= deadline {
                break;
            }
        }
        let count = self.buffer.len().min(self.max_poll_records);
        let records = Vec::from_iter(self.buffer.drain(..count));
        for record in &records {
            let topic = self.consumed.entry(record.topic.clone()).or_default();
            topic.insert(record.partition, record.offset + 1);
            self.has_uncommitted.set(true);
        }
        Ok(records)
    }

    /// Commits the offsets of the records that polls have returned since the last rebalance. Does nothing if they are already committed.
    ///
    /// # Errors
    /// If the group has rebalanced without this consumer, or the coordinator does not respond. The next poll then continues from the
    /// group's committed offsets.
    pub async fn commit(&mut self) -> Result<(), Error> {
        if !self.has_uncommitted.get() {
            return Ok(());
        }
        self.has_lost_offsets = false;
        let offsets = self.offsets_to_commit()?;
        let (group, member_id, generation) = self.member.identity();
        self.must_join = true;
        self.client
            .commit_all(group, (member_id, generation), &offsets)
            .await?;
        self.must_join = false;
        Ok(())
    }

    /// Makes the next poll continue from the group's committed offsets. Call it after aborting a transaction, or after a failed commit.
    ///
    /// That poll joins the group again, which can rebalance the group.
    pub fn rewind(&mut self) {
        (self.must_join, self.has_lost_offsets) = (true, false);
        self.has_uncommitted.set(false);
    }

    /// Returns the assigned topics and partitions.
    pub fn assignment(&self) -> impl Iterator<Item = (&str, i32)> {
        self.fetch_positions
            .keys()
            .map(|(topic, partition)| (topic.as_str(), *partition))
    }

    /// Leaves the group without committing, so that the other members need not wait for the session timeout.
    ///
    /// # Errors
    /// If the coordinator does not respond.
    pub async fn close(mut self) -> Result<(), Error> {
        self.member.leave(&mut self.client).await
    }

    pub(crate) fn offsets_to_commit(&self) -> Result<Committed, Error> {
        if self.must_join || self.has_lost_offsets {
            let what = format!("offsets of group {}", self.member.identity().0);
            let why = "the assignment has changed since the records were polled: they will be returned again after KafkaConsumer::rewind";
            return Err(Error::refused(
                what,
                ErrorCode::RebalanceInProgress.code(),
                Some(why),
            ));
        }
        self.has_uncommitted.set(false);
        Ok(self.consumed.clone())
    }

    async fn join(&mut self) -> Result<(), Error> {
        self.must_join = true;
        self.has_lost_offsets |= self.has_uncommitted.take();
        self.fetch_positions.clear();
        self.buffer.clear();
        self.consumed.clear();
        let assignment = self.member.join_all(&mut self.client).await?;
        let committed = self
            .client
            .stable_offsets(self.member.identity().0, &assignment)
            .await?;
        for (topic, partitions) in assignment {
            for partition in partitions {
                let offset = committed
                    .get(&topic)
                    .and_then(|offsets| offsets.get(&partition));
                // If the log starts later, the first fetch is out of range and `reset` moves the position.
                self.fetch_positions
                    .insert((topic.clone(), partition), offset.copied().unwrap_or(0));
            }
        }
        self.must_join = false;
        Ok(())
    }

    async fn fetch(&mut self, wait: Duration) -> Result<(), Error> {
        let fetched = match self
            .fetcher
            .poll(&mut self.client, &self.fetch_positions, wait)
            .await
        {
            Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange.code()) => {
                return self.reset(error).await;
            }
            other => other?,
        };
        for (topic, fetched) in fetched {
            if let Some(position) = self
                .fetch_positions
                .get_mut(&(topic.clone(), fetched.partition))
            {
                let (records, next) = fetched.records(&topic, *position)?;
                self.buffer.extend(records);
                *position = next;
            }
        }
        Ok(())
    }

    /// Moves the positions that lie before their logs to the log start. Returns `error` if there is none.
    ///
    /// A position beyond the log end is not reset. A deposed leader can report that too, and the whole log would be processed again.
    async fn reset(&mut self, error: Error) -> Result<(), Error> {
        let mut result = Err(error);
        for ((topic, partition), position) in &mut self.fetch_positions {
            let starts = self
                .client
                .offsets_at_hand(topic, &[*partition], When::Start)
                .await;
            if let Some(start) = starts.get(partition).filter(|start| **start > *position) {
                (*position, result) = (*start, Ok(()));
            }
        }
        self.client.doubt();
        result
    }
}
