//! Prints the records of the library's consumer, and commits what was printed.

mod partitions;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::pin::pin;
use std::time::Duration;

use highwater_client::{
    Client, Committed, ConsumerRecord, Error, KafkaConsumer, Positions, Topic, about,
};
use highwater_core::{ErrorCode, Offset};
use highwater_io_real::{clock, process};
use tokio::sync::mpsc;

use super::Consume;
use super::printer::{Flushed, Printer};
use super::range::Range;
use super::rebalance::{Change, Listener, Rebalance};
use crate::out::{Failure, warn};

/// The longest wait for records. It is short if there is an end, because a poll does not return for a transaction marker.
const POLL_TIMEOUT: Duration = Duration::from_millis(500);
const POLL_TIMEOUT_WITH_END: Duration = Duration::from_millis(20);

/// How often the reader commits, and looks for partitions that are new or have a leader again.
const INTERVAL: Duration = Duration::from_secs(5);

/// How long a rebalance waits for a write to the output.
const REBALANCE_TIMEOUT: Duration = Duration::from_secs(300);

/// The size of one write. A member writes less, because a commit or a rebalance waits until a slow terminal or socket has taken it.
/// A pipe has its own limit, in records.
const WRITE_BYTES: usize = 256 << 10;
const MEMBER_WRITE_BYTES: usize = 4 << 10;

const NOT_COMMITTED: &str = "cannot commit offsets because the group has rebalanced; the group will read the last records again";

pub(super) struct Reader<'a> {
    command: &'a Consume,
    range: Range<'a>,
    /// Looks up metadata and offsets.
    client: Client,
    consumer: KafkaConsumer,
    rebalances: mpsc::UnboundedReceiver<Rebalance>,
    pub(super) printer: Printer,
    /// The topics as they were at startup.
    initial: BTreeMap<String, Topic>,
    /// False until the group has assigned partitions, and during a rebalance.
    has_assignment: bool,
    /// Assigned partitions that stay paused until their start offsets are known.
    unstarted: BTreeSet<(String, i32)>,
    /// Records that were polled and are not printed yet.
    backlog: VecDeque<ConsumerRecord>,
    /// At every await point, this covers only records that were printed, and that have left a group's pipe.
    next: Positions,
    /// Where to stop. A partition without an entry is followed.
    ends: Positions,
    /// The group's committed offsets, as far as this member knows.
    committed: Positions,
    should_warn_of_from: bool,
    remaining: u64,
    next_tick: Duration,
    last_poll: Duration,
    /// When the reader last had records, or no assignment.
    idle_since: Duration,
}

impl<'a> Reader<'a> {
    pub(super) fn new(command: &'a Consume) -> Result<Self, Failure> {
        let mut config = command.reach.config()?;
        config.isolation = command.isolation();
        config.strict_positions = true;
        config.max_poll_records = usize::MAX;
        config.max_poll_interval = Some(REBALANCE_TIMEOUT);
        let topics = Vec::from_iter(command.topics.iter().map(String::as_str));
        let mut consumer = match &command.group {
            Some(group) => KafkaConsumer::subscribe(&config, group, &topics)?,
            None => KafkaConsumer::without_group(&config)?,
        };
        let (listener, rebalances) = mpsc::unbounded_channel();
        consumer.set_rebalance_listener(Listener(listener));
        Ok(Self {
            command,
            range: Range::new(command)?,
            client: command.reach.client_with(&config)?,
            consumer,
            rebalances,
            printer: Printer::new(command)?,
            initial: BTreeMap::new(),
            has_assignment: command.group.is_none(),
            unstarted: BTreeSet::new(),
            backlog: VecDeque::new(),
            next: Positions::new(),
            ends: Positions::new(),
            committed: Positions::new(),
            should_warn_of_from: command.from.is_some() && command.front.is_none(),
            remaining: command.count.unwrap_or(u64::MAX),
            next_tick: clock::mono() + INTERVAL,
            last_poll: clock::mono(),
            idle_since: clock::mono(),
        })
    }

    /// Reads until a stop condition holds, or the process gets a signal.
    pub(super) async fn run(&mut self) -> Result<(), Failure> {
        let mut terminated = pin!(process::terminated());
        tokio::select! {
            biased;
            () = &mut terminated => return Ok(()),
            started = self.start() => started?,
        }
        while !self.is_finished() {
            self.printer.check_open()?;
            tokio::select! {
                biased;
                () = &mut terminated => break,
                polled = self.poll() => polled?,
            }
            // A signal must not interrupt a write, because it would be unknown what to commit.
            let is_idle = self.has_assignment && self.backlog.is_empty();
            self.print().await?;
            if !is_idle {
                self.idle_since = clock::mono();
            }
        }
        Ok(())
    }

    /// Returns true if a poll has ended without records after the front's idle timeout.
    fn has_timed_out(&self) -> bool {
        let timeout = self
            .command
            .front
            .as_ref()
            .and_then(|front| front.idle_timeout);
        timeout.is_some_and(|timeout| self.last_poll > self.idle_since + timeout)
    }

    fn is_finished(&self) -> bool {
        let is_at_end = |(key, next)| self.ends.get(key).is_some_and(|end| next >= end);
        self.has_assignment
            && (self.remaining == 0
                || self.has_timed_out()
                || !self.range.is_endless()
                    && self.unstarted.is_empty()
                    && self.next.iter().all(is_at_end))
    }

    /// Does what is due, and fills the backlog if it is empty.
    async fn poll(&mut self) -> Result<(), Failure> {
        if let Ok(rebalance) = self.rebalances.try_recv() {
            return self.on_rebalance(&rebalance).await;
        }
        if clock::mono() >= self.next_tick {
            self.commit().await?;
            self.discover_partitions().await?;
            self.next_tick = clock::mono() + INTERVAL;
        }
        if !self.backlog.is_empty() {
            return Ok(());
        }
        let timeout = match self.range.is_endless() {
            true => POLL_TIMEOUT,
            false => POLL_TIMEOUT_WITH_END,
        };
        let polled = tokio::select! {
            biased;
            Some(rebalance) = self.rebalances.recv() => return self.on_rebalance(&rebalance).await,
            polled = self.consumer.poll(timeout) => polled,
        };
        self.last_poll = clock::mono();
        match polled {
            Ok(records) => self.backlog = records.into(),
            Err(error) => self.recover(error).await?,
        }
        if self.range.take_passed_until() {
            self.read_ends().await?;
        }
        Ok(())
    }

    async fn on_rebalance(&mut self, rebalance: &Rebalance) -> Result<(), Failure> {
        if let Change::Assigned = rebalance.change {
            self.on_assigned().await?;
            self.idle_since = clock::mono();
            return Ok(());
        }
        self.commit().await?;
        if self.has_uncommitted() {
            warn(NOT_COMMITTED);
        }
        // Positions from an earlier assignment must never be committed again.
        (self.next, self.ends, self.committed) = Default::default();
        (self.backlog, self.unstarted, self.has_assignment) = Default::default();
        Ok(())
    }

    /// Returns the error of a poll, unless reading can continue without a silent gap.
    async fn recover(&mut self, error: Error) -> Result<(), Failure> {
        let is_retriable = match &error {
            Error::Refused { code, .. } => about(*code).passes,
            Error::Unreachable { .. } | Error::Unanswered { .. } => true,
            Error::Protocol(why) if why.to_string().contains("cannot read the batch") => {
                return Err(Failure::Said(format!("{why}; use --from to skip it")));
            }
            _ => false,
        };
        // This fails if a topic or the whole cluster is gone.
        self.client.set_retry_timeout(Duration::from_secs(1));
        let checked = self.check_topics().await;
        self.client.set_retry_timeout(self.command.reach.timeout());
        checked?;
        if error.code() == Some(ErrorCode::OffsetOutOfRange.code()) {
            return self.skip_deleted(error).await;
        }
        if !is_retriable || !self.range.is_endless() {
            return Err(error.into());
        }
        warn(&format!("still trying: {error}"));
        Ok(())
    }

    /// Prints a part of the backlog, and advances the positions after it is written.
    async fn print(&mut self) -> Result<(), Failure> {
        let max_bytes = match self.command.group {
            Some(_) if !self.printer.has_pipe() => MEMBER_WRITE_BYTES,
            _ => WRITE_BYTES,
        };
        let (window, mut unprintable) = (self.printer.window(), None);
        // The records of a partition come in runs. Each has its partition and its end, and each record the number of its run.
        let (mut runs, mut printed) = (Vec::<((String, i32), Offset)>::new(), Vec::new());
        while self.remaining > 0
            && unprintable.is_none()
            && (printed.len() as u64) < window
            && self.printer.buffered_bytes() < max_bytes
            && let Some(record) = self.backlog.pop_front()
        {
            let continues_run = (runs.last())
                .is_some_and(|(key, _)| key.1 == record.partition && key.0 == record.topic);
            if !continues_run {
                let key = (record.topic.clone(), record.partition);
                let end = self.ends.get(&key).copied().unwrap_or(Offset::MAX);
                runs.push((key, end));
            }
            let (run, offset) = (runs.len() - 1, record.offset);
            if offset < runs[run].1 {
                match self.printer.print(record, None).await {
                    Ok(is_selected) => {
                        printed.push((run, offset + 1));
                        self.remaining -= u64::from(is_selected);
                    }
                    Err(failure) => unprintable = Some(failure),
                }
            }
        }
        let flushed = self.flush().await?;
        // A group has no filters, so the printer has each of these records.
        printed.truncate(printed.len() - flushed.undelivered);
        if let Some(front) = &self.command.front {
            front.printed.update(|count| count + printed.len() as u64);
        }
        for records in printed.chunk_by(|a, b| a.0 == b.0) {
            let (run, next) = records[records.len() - 1];
            self.next.insert(runs[run].0.clone(), next);
        }
        if let Some(failure) = flushed.failure.or(unprintable) {
            // The records that were still in a closed socket have not been read, and their number is unknown.
            if matches!(failure, Failure::Closed) && !self.printer.has_pipe() {
                self.next.clear();
            }
            return Err(failure);
        }
        if !self.backlog.is_empty() {
            return Ok(());
        }
        // The consumer's positions are also past transaction markers and aborted records.
        for (key @ (topic, partition), next) in &mut self.next {
            let end = self.ends.get(key).copied().unwrap_or(Offset::MAX);
            let position = self.consumer.position(topic, *partition).unwrap_or(*next);
            *next = position.min(end).max(*next);
            match *next < end {
                true => self.consumer.resume(topic, *partition)?,
                false => self.consumer.pause(topic, *partition)?,
            }
        }
        Ok(())
    }

    /// Writes the output. If that is slow, it pauses all partitions and polls, so that the member stays in its group.
    async fn flush(&mut self) -> Result<Flushed, Failure> {
        let keep_polling = async {
            clock::sleep_until(self.last_poll + POLL_TIMEOUT).await;
            for (topic, partition) in self.next.keys() {
                self.consumer.pause(topic, *partition)?;
            }
            loop {
                // An error that lasts occurs again after the write.
                self.backlog
                    .extend(self.consumer.poll(INTERVAL).await.unwrap_or_default());
            }
        };
        tokio::select! {
            biased;
            flushed = self.printer.flush() => Ok(flushed),
            failed = keep_polling => failed,
        }
    }

    /// Commits the positions, if there is a group and they have changed. A rebalance can leave them uncommitted.
    async fn commit(&mut self) -> Result<(), Failure> {
        if !self.has_uncommitted() {
            return Ok(());
        }
        // A commit names its topics, so it would apply to a new topic of the same name.
        self.check_topics().await?;
        let mut offsets = Committed::new();
        for ((topic, partition), offset) in &self.next {
            offsets
                .entry(topic.clone())
                .or_default()
                .insert(*partition, *offset);
        }
        match self.consumer.commit_offsets(&offsets).await {
            Ok(()) => self.committed.clone_from(&self.next),
            Err(error) => match error.code().and_then(ErrorCode::from_code) {
                Some(
                    ErrorCode::RebalanceInProgress
                    | ErrorCode::UnknownMemberId
                    | ErrorCode::IllegalGeneration,
                ) => {}
                _ => return Err(error.into()),
            },
        }
        Ok(())
    }

    fn has_uncommitted(&self) -> bool {
        let is_new = |(key, next)| self.committed.get(key) != Some(next);
        let commits = self
            .command
            .front
            .as_ref()
            .is_none_or(|front| front.commits);
        commits && self.command.group.is_some() && self.next.iter().any(is_new)
    }

    /// Commits and leaves the group.
    pub(super) async fn close(mut self) -> Result<(), Failure> {
        // An interrupted request would block its connection.
        self.client.disconnect();
        let committed = self.commit().await;
        let has_uncommitted = self.has_uncommitted();
        drop(self.rebalances);
        // If this fails, the session timeout removes the member.
        let _ = self.consumer.close().await;
        committed?;
        if has_uncommitted {
            return Err(Failure::Said(NOT_COMMITTED.to_owned()));
        }
        Ok(())
    }
}
