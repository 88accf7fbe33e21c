//! `highwater perf produce`: its options, the setup of a run, and its outcome.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use bytes::Bytes;
use clap::Args;
use highwater_client::{Acks, Client, When, about};
use highwater_core::ErrorCode;
use highwater_core::records::build::{self, NewRecord, Producer};
use highwater_io_real::{clock, entropy, process};
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{RngCore, SeedableRng};
use serde_json::json;
use tokio::sync::watch;

use super::router::Router;
use super::run::{End, Run};
use super::schedule::{self, Schedule};
use super::stats::{Cpu, Stats, Throughput, show_progress};
use super::timer::Timer;
use super::up_to;
use crate::out::{Failure, warn};
use crate::reach::Reach;
use crate::{time, units};

/// Kafka's default `socket.request.max.bytes`. A broker closes the connection after a larger request, without an error code.
const MAX_REQUEST_BYTES: u64 = 100 << 20;

/// Upper bounds for the bytes that a record adds to its value, and that a partition adds to its records.
const RECORD_OVERHEAD: u64 = 16;
const PARTITION_OVERHEAD: u64 = 128;

/// The limit on partitions times connections, which bounds memory.
const MAX_STREAMS: u64 = 1_000_000;

#[derive(Args, Debug)]
pub(super) struct Options {
    /// The topic. It must exist, unless --partitions is given.
    pub(super) topic: String,
    /// Create the topic with this many partitions if it does not exist.
    #[arg(long, value_name = "N", value_parser = up_to::<100_000>)]
    partitions: Option<u64>,
    /// The replication factor of a topic that is created [default: the broker's].
    #[arg(long, value_name = "N", value_parser = up_to::<32_767>, requires = "partitions")]
    replication_factor: Option<u64>,
    /// The size of each record's value, such as 100 or 1KiB.
    #[arg(long, value_name = "SIZE", value_parser = units::size, default_value = "1000")]
    record_size: u64,
    /// Records per batch.
    #[arg(long, value_name = "N", value_parser = up_to::<1_000_000>, default_value = "16")]
    batch_records: u64,
    /// The most partitions in one request, with one batch each.
    #[arg(long, value_name = "N", value_parser = up_to::<10_000>, default_value = "1")]
    pub(super) partitions_per_request: u64,
    /// Records per second over all partitions, such as 50k [default: as fast as --in-flight allows].
    #[arg(long, value_name = "N", value_parser = up_to::<1_000_000_000>)]
    rate: Option<u64>,
    /// How long to measure, after the warm-up.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "10s")]
    duration: Duration,
    /// How long to send before measuring. Errors count from the start.
    #[arg(long, value_name = "DURATION", value_parser = duration, default_value = "2s")]
    pub(super) warmup: Duration,
    /// Acknowledgements to wait for. With 0 there are no latencies, and a lost connection counts as one failed batch.
    #[arg(long, value_name = "all|1|0", value_parser = crate::produce::acks, default_value = "all", allow_negative_numbers = true)]
    pub(super) acks: Acks,
    /// Connections to each leader. Each writes to all partitions of that leader, as separate producers would.
    #[arg(long, value_name = "N", value_parser = up_to::<1000>, default_value = "1")]
    connections: u64,
    /// The most unacknowledged requests on one connection.
    #[arg(long, value_name = "N", value_parser = up_to::<10_000>, default_value = "5")]
    pub(super) in_flight: u64,
}

fn duration(text: &str) -> Result<Duration, String> {
    match text {
        "0" => Ok(Duration::ZERO),
        _ => Some(time::duration(text)?)
            .filter(|duration| *duration <= Duration::from_hours(7 * 24))
            .ok_or_else(|| "must be at most 7d".to_owned()),
    }
}

impl Options {
    fn check(&self) -> Result<(), Failure> {
        let request_bytes = (self.record_size + RECORD_OVERHEAD)
            .saturating_mul(self.batch_records)
            .saturating_add(PARTITION_OVERHEAD)
            .saturating_mul(self.partitions_per_request);
        let has_no_batch =
            |rate: u64| rate as f64 * self.duration.as_secs_f64() < self.batch_records as f64;
        let problem = if self.duration.is_zero() {
            "--duration must be at least 1ms"
        } else if request_bytes > MAX_REQUEST_BYTES {
            "a request would exceed 100 MiB: lower --record-size, --batch-records or --partitions-per-request"
        } else if self.rate.is_some_and(has_no_batch) {
            "--rate does not fill one batch within --duration: raise one of them, or lower --batch-records"
        } else {
            return Ok(());
        };
        Err(Failure::Said(problem.to_owned()))
    }

    /// Encodes the batch. Its values are random, so that a broker or a disk that compresses gains nothing.
    fn batch(&self) -> Bytes {
        let mut random = SplitMix64::seed_from_u64(entropy::u64());
        let timestamp = time::now();
        let records = (0..self.batch_records).map(|_| NewRecord {
            key: None,
            value: Some(
                (0..self.record_size)
                    .map(|_| random.next_u32() as u8)
                    .collect(),
            ),
            timestamp,
        });
        build::batch(&Vec::from_iter(records), Producer::NONE)
            .bytes()
            .clone()
    }

    /// Creates the topic if requested, waits until every partition has a leader that responds, and returns their addresses.
    async fn leaders(&self, client: &mut Client) -> Result<BTreeMap<i32, String>, Failure> {
        let topic = &self.topic;
        let is_missing = |code| code == Some(ErrorCode::UnknownTopicOrPartition.code());
        let partitions = match (client.partitions(topic, &[]).await, self.partitions) {
            (Err(error), Some(count)) if is_missing(error.code()) => {
                self.check_streams(count)?;
                let replication_factor = self.replication_factor.map_or(-1, |factor| factor as i16);
                client
                    .create_topic(topic, count as i32, replication_factor, &[])
                    .await?;
                (0..count as i32).collect()
            }
            (Err(error), None) if is_missing(error.code()) => {
                return Err(Failure::Said(format!(
                    "topic {topic} does not exist: add --partitions N to create it"
                )));
            }
            (partitions, _) => partitions?,
        };
        let count = partitions.len();
        if self.partitions.is_some_and(|wanted| wanted != count as u64) {
            return Err(Failure::Said(format!(
                "topic {topic} already exists with {count} partitions: omit --partitions, or use another topic"
            )));
        }
        self.check_streams(count as u64)?;
        // Metadata can name the leader of a new partition before that leader accepts requests. This call retries until it does.
        client.offsets(topic, &partitions, When::End).await?;
        let leaders = client.leader_addresses(topic).await?;
        match partitions
            .iter()
            .find(|partition| !leaders.contains_key(partition))
        {
            Some(partition) => Err(Failure::Said(format!("{topic}-{partition} has no leader"))),
            None => Ok(leaders),
        }
    }

    fn check_streams(&self, partitions: u64) -> Result<(), Failure> {
        match partitions * self.connections {
            ..=MAX_STREAMS => Ok(()),
            _ => Err(Failure::Said(format!(
                "partitions times --connections must be at most {MAX_STREAMS}"
            ))),
        }
    }
}

pub(super) async fn produce(reach: &Reach, options: Options) -> Result<(), Failure> {
    options.check()?;
    // Raises the limit on open files, for many connections.
    process::descriptors();
    let mut client = reach.client()?;
    let leaders = options.leaders(&mut client).await?;
    let mut by_leader = BTreeMap::<&String, Vec<i32>>::new();
    for (partition, address) in &leaders {
        by_leader.entry(address).or_default().push(*partition);
    }
    // Before the clock starts, so that handshakes do not count as latency.
    let mut pipelines = Vec::new();
    for &address in by_leader.keys() {
        for connection in 0..options.connections {
            pipelines.push((
                (address.clone(), connection),
                client.pipeline(address).await?,
            ));
        }
    }
    let mut streams = schedule::streams(
        &Vec::from_iter(by_leader.into_values()),
        options.connections,
        options.partitions_per_request as usize,
    );
    let (period, length) = (streams.len() as u64, options.warmup + options.duration);
    let schedule = options.rate.map(|rate| Schedule {
        rate,
        batch_records: options.batch_records,
        length,
    });
    let scheduled = streams
        .iter()
        .filter_map(|stream| Some(schedule?.remaining(stream.slot, period)));
    let run = Arc::new(Run {
        batch: options.batch(),
        options,
        schedule,
        period,
        timeout: reach.timeout(),
        timer: Timer::start()
            .map_err(|why| Failure::Said(format!("cannot start a thread: {why}")))?,
        stats: Mutex::new(Stats::new(scheduled.sum())),
        end: watch::Sender::new(None),
        start: clock::mono(),
    });
    streams.retain(|stream| run.has_batches(stream));
    let cpu = Cpu::start();
    let router = Router {
        run: Arc::clone(&run),
        client,
        leaders,
    };
    tokio::select! {
        biased;
        () = router.drive(pipelines, streams) => {}
        () = stop_in_time(&run, length) => {}
        () = show_progress(|| sample(&run)) => {}
    }
    report(reach, &run, &cpu)
}

/// Stops the run at its deadline or at Ctrl-C. Returns at the next Ctrl-C, to abandon the requests in flight.
async fn stop_in_time(run: &Run, length: Duration) {
    // Late batches are still sent after the schedule's end, because dropping them would drop the worst latencies.
    let grace = run.schedule.map_or(Duration::ZERO, |_| run.timeout);
    tokio::select! {
        biased;
        () = process::terminated() => run.stop(End::Interrupted),
        () = clock::sleep_until(run.start + length + grace) => run.stop(End::Deadline),
    }
    process::terminated_again().await;
}

fn sample(run: &Run) -> (u64, u64, String) {
    let (stats, batch_records) = (run.stats(), run.options.batch_records);
    let mut suffix = String::new();
    if let failed @ 1.. = stats.failed.values().sum::<u64>() {
        suffix += &format!(", {} records failed so far", failed * batch_records);
    }
    // The line covers the past second.
    if run
        .measured()
        .is_none_or(|time| time < Duration::from_millis(500))
        && !run.options.warmup.is_zero()
    {
        suffix += " (warm-up)";
    }
    (
        stats.total * batch_records,
        stats.total * run.batch.len() as u64,
        suffix,
    )
}

/// Prints the results, and fails if the load was not delivered in full.
fn report(reach: &Reach, run: &Run, cpu: &Cpu) -> Result<(), Failure> {
    let (stats, options, end) = (run.stats(), &run.options, run.end.borrow());
    let records = |batches: u64| batches * options.batch_records;
    let time = run.measured().unwrap_or_default();
    let (time, unsent) = match *end {
        // The last batch stands for the time until the schedule's end.
        Some(End::Complete) => (time.max(options.duration), 0),
        Some(End::Deadline) => (time, records(stats.unsent)),
        _ => (time, 0),
    };
    let throughput = Throughput {
        records: records(stats.measured),
        bytes: stats.measured * run.batch.len() as u64,
        time,
    };
    let verb = match options.acks {
        Acks::None => "sent without acknowledgement",
        _ => "acknowledged",
    };
    let (text, mut summary) = throughput.summary(&options.topic, verb, cpu);
    let (mut errors, mut problems) = (Vec::new(), Vec::new());
    for (&code, &batches) in &stats.failed {
        let (name, records) = (about(code).name, records(batches));
        errors.push(json!({"code": code, "name": name, "records": records}));
        problems.push(format!("{records} records failed with {name} ({code})"));
    }
    summary["errors"] = json!(errors);
    summary["records_with_warmup"] = json!(records(stats.total));
    summary["unsent_records"] = json!(unsent);
    summary["leader_changes"] = json!(stats.leader_changes);
    summary["throttled_responses"] = json!(stats.throttled);
    if stats.throttled > 0 {
        warn(&format!("a quota throttled {} responses", stats.throttled));
    }
    if unsent > 0 {
        problems.push(format!(
            "--rate was not sustained: {unsent} scheduled records were never sent, so the percentiles understate the latency"
        ));
    } else if run.schedule.is_some() && time > options.duration.mul_f64(1.05) {
        let late = (time - options.duration).as_secs_f64();
        warn(&format!(
            "--rate was not sustained: the run ended {late:.3} s behind its schedule"
        ));
    }
    if let Some(End::Failed(error)) = &*end {
        problems.push(format!("stopped early: {error}"));
    }
    let printed = stats.print(&mut reach.out(), &text, summary);
    match problems.is_empty() {
        true => printed,
        false => Err(Failure::Said(problems.join("; "))),
    }
}
