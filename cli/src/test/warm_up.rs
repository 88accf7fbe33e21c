//! Brings the program to the state in which faults mean something: it reads, it commits, and its check passes.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_io_real::clock;

use super::Run;
use super::faults::REQUEST_WAIT;
use super::gateway::Lane;
use super::judge::{Finding, Problem, Stop};
use super::options::{FaultKind, Topic};

const TICK: Duration = Duration::from_millis(20);

/// Instances that do not fetch within this time after the first one are taken for standbys.
const STANDBY_WAIT: Duration = Duration::from_secs(3);

/// How long the faults wait for the outputs of the first records. That shows what the program does without faults, such as filtering.
pub(super) const FIRST_OUTPUT_WAIT: Duration = Duration::from_secs(3);

/// The default of `commit.interval.ms` in Kafka Streams. Any other program without a commit may keep its offsets elsewhere.
const STREAMS_COMMIT_INTERVAL: Duration = Duration::from_secs(30);

/// The load runs for this many IDs before the first fault.
const FIRST_IDS: usize = 5;

/// A program that exits this often without passing a malformed record never will.
const MAX_CRASHES: usize = 12;

impl Run<'_> {
    pub(super) async fn warm_up(&mut self) -> Result<(), Stop> {
        if self.options.is_source() {
            return Ok(());
        }
        if self.options.check.is_none() {
            self.feed.begin_aborts();
        }
        if !self.options.reads.is_empty() {
            self.await_consumers().await?;
            self.await_first_commit().await?;
        }
        if self.options.load.is_some() {
            self.await_load().await?;
        }
        // In a chain, the later stages need their first commits too.
        if (self.options.check.is_some() || self.options.programs.len() > 1)
            && self.options.fault_kinds(true).next().is_some()
        {
            self.note("waiting for the program, to judge it once without faults");
            self.drain().await?;
            self.feed.begin_aborts();
            self.set_flowing(true);
        }
        self.await_first_outputs().await?;
        if self.options.has_fault(FaultKind::MalformedInput) {
            for topic in self.options.inputs() {
                self.try_malformed(topic).await?;
            }
        }
        Ok(())
    }

    /// Waits until the instances fetch. Earlier input would never reach a consumer with `auto.offset.reset=latest`.
    async fn await_consumers(&mut self) -> Result<(), Stop> {
        let (began, mut last) = (clock::mono(), (0, Duration::ZERO));
        loop {
            self.supervisor.sleep(TICK).await?;
            let count = self
                .gateway
                .count_instances(|application, index| application.has_fetched(index));
            let waited = clock::mono() - began;
            if count > last.0 {
                last = (count, waited);
            }
            let is_fetched = |(topic, _): &Topic| {
                self.gateway
                    .state()
                    .application
                    .usage()
                    .get(topic)
                    .is_some_and(|usage| usage.is_fetched)
            };
            let unread = self.options.inputs().find(|topic| !is_fetched(topic));
            // A program that only produces may connect at its first request.
            let is_starting =
                self.options.load.is_none()
                    && waited < self.options.timeout / 2
                    && self.options.programs.iter().any(|program| {
                        !program.is_spared() && !self.gateway.has_connected(program)
                    });
            if count > 0
                && unread.is_none()
                && !is_starting
                && (count == self.options.instances()
                    || waited > (last.1 * 2 + STANDBY_WAIT).min(self.options.timeout))
            {
                self.startup = waited;
                return Ok(());
            }
            if waited > self.options.timeout {
                return Err(self.never_started(&unread.map_or_else(
                    || "fetch".to_owned(),
                    |(topic, _)| format!("fetch from {topic}"),
                )));
            }
        }
    }

    /// Lets the input flow until the program has committed each partition, or for as long as that usually takes. An earlier fault would
    /// make a new group with `auto.offset.reset=latest` skip records.
    async fn await_first_commit(&mut self) -> Result<(), Stop> {
        self.groups.configure_share_groups().await?;
        self.set_flowing(true);
        self.feed.burst();
        let wait = REQUEST_WAIT + self.startup;
        if self.await_commits(wait).await? {
            return Ok(());
        }
        let is_streams = self.gateway.state().application.is_kafka_streams();
        if !is_streams {
            self.find_batch_size().await?;
        }
        if !self.groups.has_commits() && !self.gateway.state().application.groups().is_empty() {
            self.advise_on_commits(&format!("has not committed within {} s", wait.as_secs()));
            if is_streams {
                // A record that just missed the commit would cost another interval.
                self.set_flowing(false);
                self.await_commits(STREAMS_COMMIT_INTERVAL).await?;
                self.set_flowing(true);
            }
        }
        Ok(())
    }

    /// Returns true if each partition has a commit within `limit`.
    async fn await_commits(&mut self, limit: Duration) -> Result<bool, Stop> {
        let deadline = clock::mono() + limit;
        let partitions =
            Vec::from_iter(self.options.inputs().flat_map(|(topic, count)| {
                (0..*count).map(|partition| (topic.clone(), partition))
            }));
        while !partitions
            .iter()
            .all(|partition| self.groups.has_committed(partition, 0))
            && clock::mono() < deadline
        {
            self.supervisor.sleep(TICK).await?;
        }
        Ok(clock::mono() < deadline)
    }

    async fn await_first_outputs(&mut self) -> Result<(), Stop> {
        let (mut awaited, deadline) = (self.judge.missing(), clock::mono() + FIRST_OUTPUT_WAIT);
        while !awaited.is_empty() && clock::mono() < deadline {
            self.supervisor.sleep(5 * TICK).await?;
            self.judge.output.read().await?;
            let missing = BTreeSet::from_iter(self.judge.missing());
            awaited.retain(|id| missing.contains(id));
        }
        Ok(())
    }

    /// Waits until the program has accepted some requests, and has produced.
    async fn await_load(&mut self) -> Result<(), Stop> {
        self.set_flowing(true);
        let began = clock::mono();
        loop {
            self.supervisor.sleep(TICK).await?;
            let (accepted, waited) = (self.load.accepted.get(), clock::mono() - began);
            let (is_late, has_produced) = (
                waited > self.options.timeout,
                !self.gateway.state().application.sent().is_empty(),
            );
            let is_over = is_late || self.load.is_finished.get();
            if accepted == 0 && is_over {
                return Err(Stop::Unknown("the load command has printed no ID: the program must listen on {port}, and --load must print a line for each accepted ID".to_owned()));
            }
            if has_produced && (accepted >= FIRST_IDS || is_over) {
                self.startup = self.startup.max(waited);
                return Ok(());
            }
            if is_late {
                return Err(self.never_started("produce"));
            }
        }
    }

    /// Writes a malformed record, and waits until the program has passed it. No other fault strikes meanwhile.
    async fn try_malformed(&mut self, topic: &Topic) -> Result<(), Stop> {
        let exits = self.gateway.state().history.exits.len();
        self.record_fault(
            Lane::Test,
            FaultKind::MalformedInput,
            &format!("write a malformed record to {}", topic.0),
            0,
        );
        let fed = self.feed.write_malformed(&mut self.client, topic).await?;
        self.feed.burst();
        let place = format!(
            "the malformed record at {}-{} offset {}",
            topic.0, fed.partition.1, fed.record.offset
        );
        let deadline = clock::mono() + self.options.timeout + MAX_CRASHES as u32 * self.startup;
        while !self
            .groups
            .has_committed(&fed.partition, fed.record.offset + 1)
        {
            if self.gateway.state().history.exits.len() >= exits + MAX_CRASHES {
                return Err(Stop::Violation(Finding::new(
                    Problem::Malformed,
                    format!("the program exited {MAX_CRASHES} times without committing {place}"),
                    Some(fed.id),
                )));
            }
            if clock::mono() > deadline {
                // A program that keeps its offsets elsewhere is judged by its later output.
                return match self.groups.has_commits() && !self.feed.is_exhausted() {
                    true => Err(Stop::Unknown(format!(
                        "the program has not got past {place}: skip such a record or send it to a dead-letter topic, or raise --timeout if its retries do end"
                    ))),
                    false => Ok(()),
                };
            }
            self.supervisor.sleep(TICK).await?;
        }
        Ok(())
    }
}
