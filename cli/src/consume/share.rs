//! `highwater consume --share`: fetch, print, accept.

use std::pin::pin;
use std::time::Duration;

use highwater_client::{AcknowledgeType, Client, KafkaShareConsumer, ShareRecord, about, shell};
use highwater_core::ErrorCode;
use highwater_io_real::{clock, process};

use super::printer::{Flushed, Printer};
use super::{Consume, interrupted, unless_closed};
use crate::ops::{configs, share};
use crate::out::{Failure, warn};

const POLL_TIMEOUT: Duration = Duration::from_millis(100);

/// The most records that are locked at once.
const MAX_RECORDS: u64 = 500;

/// How often the locks are renewed while the output is blocked.
const RENEW_INTERVAL: Duration = Duration::from_secs(1);

struct Worker {
    consumer: KafkaShareConsumer,
    printer: Printer,
    remaining: u64,
    /// True if the broker did not confirm the records that were printed last.
    is_unconfirmed: bool,
}

pub(super) async fn consume(command: &Consume, group: &str) -> Result<(), Failure> {
    let printer = Printer::new(command)?;
    // Each run that fails after it has acquired records uses up one of their deliveries.
    printer.check_registry().await?;
    let mut client = command.reach.client()?;
    // A misspelled topic must be an error, and not a group that waits for ever.
    for topic in &command.topics {
        client.partitions(topic, &[]).await?;
    }
    super::reach_coordinator(&mut client, group).await?;
    warn_of_skipped_records(&mut client, group, &command.topics).await;
    let topics = Vec::from_iter(command.topics.iter().map(String::as_str));
    let mut worker = Worker {
        consumer: KafkaShareConsumer::with_client(client, group, &topics)?,
        printer,
        remaining: command.count.unwrap_or(u64::MAX),
        is_unconfirmed: false,
    };
    let work = async {
        let read = worker.run(command, group).await;
        let is_unconfirmed = worker.is_unconfirmed;
        let closed = worker.consumer.close().await;
        unless_closed(read)?;
        if is_unconfirmed {
            return Err(Failure::Told);
        }
        Ok(closed?)
    };
    tokio::select! {
        biased;
        () = interrupted() => Err(Failure::Said("interrupted; the group may deliver the last records again".to_owned())),
        done = work => done,
    }
}

/// Warns if the group is new to a topic and starts at its end, because `consume` otherwise starts at the beginning.
async fn warn_of_skipped_records(client: &mut Client, group: &str, topics: &[String]) {
    let reset = configs::group_value(client, group, "share.auto.offset.reset").await;
    if !reset.is_ok_and(|reset| reset.as_deref() == Some("latest")) {
        return;
    }
    let known = share::offsets(client, group).await.unwrap_or_default();
    for topic in topics.iter().filter(|topic| !known.contains_key(*topic)) {
        warn(&format!(
            "share group {group} starts at the end of {topic} (share.auto.offset.reset=latest); \
             to read earlier records, run: highwater groups reset --share --topic={topic} --to start {}",
            shell::last_argument(group)
        ));
    }
}

impl Worker {
    async fn run(&mut self, command: &Consume, group: &str) -> Result<(), Failure> {
        let mut terminated = pin!(process::terminated());
        let mut last_assigned = clock::mono();
        while self.remaining > 0 && (command.follow || !self.consumer.is_idle()) {
            // A record that is acquired and not printed would lose a delivery attempt.
            self.printer.check_open()?;
            let max = self.remaining.min(MAX_RECORDS).min(self.printer.window());
            self.consumer.set_max_poll_records(max as usize);
            let records = tokio::select! {
                biased;
                () = &mut terminated => break,
                records = self.consumer.poll(POLL_TIMEOUT) => records?,
            };
            self.print_and_accept(records).await?;
            if self.consumer.has_assignment() || command.follow {
                last_assigned = clock::mono();
            } else if clock::mono() > last_assigned + command.reach.timeout() {
                return Err(Failure::Said(format!(
                    "share group {group} has assigned no partitions to this consumer; try a longer --timeout"
                )));
            }
        }
        let records = self.consumer.drain().await?;
        self.print_and_accept(records).await
    }

    /// Flushes the output, and keeps `held` locked meanwhile. It adds the records of fetches in flight, whose locks would expire too.
    async fn flush_and_renew(&mut self, held: &mut Vec<ShareRecord>) -> Result<Flushed, Failure> {
        let mut flush = pin!(self.printer.flush());
        loop {
            tokio::select! {
                biased;
                flushed = &mut flush => return Ok(flushed),
                () = clock::sleep(RENEW_INTERVAL) => {}
            }
            held.extend(self.consumer.drain().await?);
            for record in &*held {
                self.consumer.acknowledge(record, AcknowledgeType::Renew);
            }
            // The group may forbid renewals. If a lock is lost, accepting its record reports that.
            if self.consumer.commit().await.is_err() {
                return Ok(flush.await);
            }
        }
    }

    /// Accepts records only after they are flushed, and have left the pipe. Closing the consumer releases any others.
    async fn print_and_accept(&mut self, mut records: Vec<ShareRecord>) -> Result<(), Failure> {
        let (mut printed, mut failure) = (0, None);
        while failure.is_none() {
            records.truncate(usize::try_from(self.remaining).unwrap_or(usize::MAX));
            if printed == records.len() {
                break;
            }
            for shared in &records[printed..] {
                self.printer
                    .print(shared.record.clone(), Some(shared.delivery_count))
                    .await?;
            }
            printed = records.len();
            let flushed = self.flush_and_renew(&mut records).await?;
            (printed, failure) = (printed - flushed.undelivered, flushed.failure);
        }
        self.accept(&records[..printed]).await?;
        failure.map_or(Ok(()), Err)
    }

    async fn accept(&mut self, records: &[ShareRecord]) -> Result<(), Failure> {
        self.remaining -= records.len() as u64;
        for record in records {
            self.consumer.acknowledge(record, AcknowledgeType::Accept);
        }
        let Err(error) = self.consumer.commit().await else {
            self.is_unconfirmed &= records.is_empty();
            return Ok(());
        };
        let is_fatal = |code| !about(code).passes && code != ErrorCode::InvalidRecordState.code();
        if error.code().is_some_and(is_fatal) {
            return Err(error.into());
        }
        if !records.is_empty() {
            warn(&format!(
                "the group may deliver the last records again: {error}"
            ));
            self.is_unconfirmed = true;
        }
        Ok(())
    }
}
