//! The consumer for applications: a member of a consumer group, or a reader of chosen partitions.
//!
//! One background task runs `group` and `fetching`, each with its own connections. The calls only work on `state`.

mod assignment;
mod commits;
mod context;
mod fetching;
mod group;
mod listener;
mod record;
mod state;

use std::sync::Arc;
use std::time::Duration;

use highwater_core::Offset;

pub use self::commits::GroupMetadata;
pub use self::context::RebalanceContext;
use self::listener::Callbacks;
pub use self::listener::RebalanceListener;
pub use self::record::ConsumerRecord;
use self::state::{State, Step};
use crate::background::{Background, Monitor};
use crate::commit::Committed;
use crate::config::Config;
use crate::error::Error;
use crate::io::clock;
use crate::member::Member;
use crate::subscription::Subscription;

/// A poll without records waits at least this long, so that a loop of polls lets the background task run.
const MIN_POLL_TIMEOUT: Duration = Duration::from_millis(1);

/// The protocol's timeouts have 31 bits.
const MAX_REBALANCE_TIMEOUT: Duration = Duration::from_millis(i32::MAX as u64);

/// A member of a consumer group, with the classic protocol.
///
/// [`Self::without_group`] returns a consumer whose partitions the application assigns.
///
/// A member commits only when told to (`enable.auto.commit=false`). If the group has no offset for a partition,
/// [`Config::auto_offset_reset`] applies. If retention has deleted the offset, the member continues at the log start.
///
/// After a rebalance it continues from the committed offsets, except in the partitions that it keeps with
/// [`Assignor::CooperativeSticky`](crate::Assignor::CooperativeSticky). It returns no records during a rebalance.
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
///
/// A background task does the I/O, on the runtime of the first poll. It sends heartbeats while the application processes records,
/// for up to [`Config::max_poll_interval`]. Dropping the consumer stops the task without leaving the group.
///
/// # Cancellation
/// Every call is safe to cancel, and the consumer remains usable.
///
/// | Cancelled call | Effect |
/// | --- | --- |
/// | `poll` | No record is lost. A join, a fetch or a callback continues, so a loop of cancelled polls makes progress. |
/// | `commit`, `commit_offsets` | The commit continues, and later commits follow it. Call it again before the next poll for the outcome, which is reported once. |
/// | `close` | The consumer is dropped. If it has not left yet, the group waits for the session timeout. |
#[derive(Debug)]
pub struct KafkaConsumer {
    background: Background<State>,
    context: RebalanceContext,
    callbacks: Callbacks,
    /// A copy of the assigned partitions, which only a poll or `assign` changes.
    partitions: Vec<(String, i32)>,
}

/// Marks a poll as running, until it returns or is cancelled.
struct Polling<'a>(&'a Monitor<State>);

impl<'a> Polling<'a> {
    fn begin(shared: &'a Monitor<State>) -> Self {
        let mut state = shared.lock();
        (state.is_polling, state.last_poll) = (true, None);
        Self(shared)
    }
}

impl Drop for Polling<'_> {
    fn drop(&mut self) {
        self.0.update(|state| state.is_polling = false);
    }
}

impl KafkaConsumer {
    /// Returns a consumer of `topics`. It joins the group at its first poll, so this call needs no runtime.
    ///
    /// As in librdkafka, an entry that begins with `^` is a regular expression, such as `^orders-`. It is matched against all topics
    /// but the internal ones, every 15 s.
    ///
    /// # Errors
    /// If `bootstrap_servers` or a regular expression is malformed, or `topics` is empty.
    pub fn subscribe(config: &Config, group: &str, topics: &[&str]) -> Result<Self, Error> {
        let mut member = Member::subscribing(group, Subscription::new(topics)?);
        config.client()?;
        member.assignor = config.assignor;
        member.instance_id = config.group_instance_id.as_deref().map(Into::into);
        member.session_timeout = config.session_timeout;
        // The group must wait for a member that is still processing records.
        let max_poll_interval = config.max_poll_interval.unwrap_or_default();
        member.rebalance_timeout =
            max_poll_interval.clamp(member.rebalance_timeout, MAX_REBALANCE_TIMEOUT);
        Ok(Self::new(config, Some(member)))
    }

    /// Returns a consumer that joins no group, and reads the partitions that [`Self::assign`] gives it. It cannot commit or rewind,
    /// and calls no rebalance listener.
    ///
    /// # Errors
    /// If `bootstrap_servers` is malformed.
    pub fn without_group(config: &Config) -> Result<Self, Error> {
        config.client()?;
        Ok(Self::new(config, None))
    }

    fn new(config: &Config, member: Option<Member>) -> Self {
        let background = Background::new(State::new(config, member));
        Self {
            context: RebalanceContext {
                shared: Arc::clone(&background.shared),
            },
            background,
            callbacks: Callbacks::default(),
            partitions: Vec::new(),
        }
    }

    /// Adds a partition to a consumer without a group, and makes polls continue at `offset` in it.
    ///
    /// # Errors
    /// If the consumer belongs to a group, or the offset is negative.
    pub fn assign(&mut self, topic: &str, partition: i32, offset: Offset) -> Result<(), Error> {
        self.background.shared.update(|state| {
            if state.member.is_some() {
                let why = "the group assigns the partitions: see KafkaConsumer::without_group";
                return Err(Error::Missing(why.to_owned()));
            }
            state.assignment.insert(topic, partition, offset)?;
            // A fetch from the old position may have failed. Any other error occurs again.
            state.error = None;
            Ok(())
        })?;
        let key = (topic.to_owned(), partition);
        if let Err(index) = self.partitions.binary_search(&key) {
            self.partitions.insert(index, key);
        }
        Ok(())
    }

    /// Sets the callbacks for changes of the assignment. Call it before the first poll, or the listener misses the first assignment.
    pub fn set_rebalance_listener(&mut self, listener: impl RebalanceListener) {
        self.callbacks.set_listener(listener);
    }

    /// Returns the next records, or none after `timeout`. It waits for a rebalance to end, which can take longer.
    ///
    /// # Errors
    /// On an error that is not retriable, after the retry timeout, or if a callback fails. No record is skipped, and the next poll
    /// tries again.
    pub async fn poll(&mut self, timeout: Duration) -> Result<Vec<ConsumerRecord>, Error> {
        let deadline = clock::mono().saturating_add(timeout.max(MIN_POLL_TIMEOUT));
        let shared = &*self.background.shared;
        let _polling = Polling::begin(shared);
        self.background.start();
        loop {
            self.callbacks.finish(&self.context).await?;
            let step = shared.wait(|state, waiter| {
                let joins = state.joins;
                let step = state.poll(deadline, waiter);
                if state.joins != joins || matches!(step, Some(Step::Call(..))) {
                    self.partitions = state.assignment.partitions();
                }
                step
            });
            match step.await {
                Step::Call(event, partitions) => {
                    self.callbacks.start(event, partitions, &self.context)
                }
                Step::Return(result) => {
                    shared.lock().last_poll = Some(clock::mono());
                    return result;
                }
            }
        }
    }

    /// Commits the offsets of the records that polls have returned since their partitions were assigned. Does nothing if they are already committed.
    ///
    /// # Errors
    /// If the group has rebalanced without this consumer, or the coordinator does not respond. The next poll then continues from the
    /// group's committed offsets.
    pub async fn commit(&mut self) -> Result<(), Error> {
        self.background.start();
        self.context.commit().await
    }

    /// Commits chosen offsets of assigned partitions. Each is the offset of the next record to process: the last processed one plus 1.
    ///
    /// ```no_run
    /// # async fn example(mut consumer: highwater_client::KafkaConsumer) -> Result<(), highwater_client::Error> {
    /// for record in consumer.poll(std::time::Duration::from_secs(1)).await? {
    ///     let offsets = [(record.topic, [(record.partition, record.offset + 1)].into())];
    ///     consumer.commit_offsets(&offsets.into()).await?;
    /// }
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// If a partition is not assigned, an offset is negative, the group has rebalanced without this consumer, or the coordinator
    /// does not respond.
    pub async fn commit_offsets(&self, offsets: &Committed) -> Result<(), Error> {
        self.background.start();
        self.context.commit_offsets(offsets).await
    }

    /// Returns the consumer's identity in the current generation of its group.
    ///
    /// # Errors
    /// If the consumer has not joined the group, or has lost its partitions.
    pub fn group_metadata(&self) -> Result<GroupMetadata, Error> {
        self.context.group_metadata()
    }

    /// Makes the next poll continue from the group's committed offsets. Call it after aborting a transaction, or after a failed commit.
    ///
    /// That poll joins the group again, which can rebalance the group.
    pub fn rewind(&mut self) {
        self.background.shared.update(State::rewind);
    }

    /// Makes polls continue at `offset` in an assigned partition, until it is revoked.
    ///
    /// If polls have returned records of the partition, [`Self::commit`] now commits `offset` for it. An offset before the log start
    /// moves to the log start, and one beyond the log end makes polls fail.
    ///
    /// # Errors
    /// If the partition is not assigned, or the offset is negative.
    pub fn seek(&self, topic: &str, partition: i32, offset: Offset) -> Result<(), Error> {
        self.context.seek(topic, partition, offset)
    }

    /// Returns the offset at which polls continue in a partition, or `None` if it is not assigned.
    ///
    /// Without a committed offset it is 0, until the first fetch finds the log start.
    pub fn position(&self, topic: &str, partition: i32) -> Option<Offset> {
        self.context.position(topic, partition)
    }

    /// Stops returning and fetching the records of an assigned partition. Keep polling, so that the consumer stays in its group.
    ///
    /// A partition that is assigned again is no longer paused. [`RebalanceListener::assigned`] can pause it.
    ///
    /// # Errors
    /// If the partition is not assigned.
    pub fn pause(&self, topic: &str, partition: i32) -> Result<(), Error> {
        self.context.pause(topic, partition)
    }

    /// Undoes [`Self::pause`].
    ///
    /// # Errors
    /// If the partition is not assigned.
    pub fn resume(&self, topic: &str, partition: i32) -> Result<(), Error> {
        self.context.resume(topic, partition)
    }

    /// Returns the assigned topics and partitions.
    pub fn assignment(&self) -> impl Iterator<Item = (&str, i32)> {
        self.partitions
            .iter()
            .map(|(topic, partition)| (topic.as_str(), *partition))
    }

    /// Leaves the group without committing, so that the other members need not wait for the session timeout. A member with a
    /// [`Config::group_instance_id`] does not leave.
    ///
    /// It first calls the listener's `revoked` or `lost`, and waits for the commits that have begun.
    ///
    /// # Errors
    /// If a callback fails, or the coordinator does not respond.
    pub async fn close(mut self) -> Result<(), Error> {
        let shared = &*self.background.shared;
        if shared.lock().member.is_none() {
            return Ok(());
        }
        let _polling = Polling::begin(shared);
        self.background.start();
        let earlier = self.callbacks.finish(&self.context).await;
        if let Some(Step::Call(event, partitions)) = shared.update(State::revoke_all) {
            self.callbacks.start(event, partitions, &self.context);
        }
        let revoked = self.callbacks.finish(&self.context).await;
        shared.update(|state| state.is_closing = true);
        self.background.start();
        let left = shared.wait(|state, _| state.left.take()).await;
        earlier.and(revoked).and(left)
    }

    pub(crate) fn offsets_for_transaction(&self) -> Result<(Committed, GroupMetadata), Error> {
        self.background.shared.lock().offsets_for_transaction()
    }
}
