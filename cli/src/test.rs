//! `highwater test`: runs a program under faults, and gives a verdict.
//!
//! ```text
//! Feed -> input topic -> Gateway -> instances -> Gateway -> output topics -> Judge
//!                           ^           ^
//!                           +- faults --+
//! ```
//!
//! Each instance has its own ports in the gateway, which shows its requests to the `highwater_testkit::Application`.

mod brokers;
mod check;
mod drain;
mod faults;
mod feed;
mod gateway;
mod groups;
mod input;
mod judge;
mod matcher;
mod options;
mod output;
mod process;
mod report;
mod supervisor;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use highwater_client::{Client, Config};
use highwater_io_real::{clock, entropy, task};
use highwater_sandbox::Sandbox;
use highwater_testkit::Warning;

pub(crate) use options::Options;

use crate::out::{Failure, escape, warn};
use feed::Feed;
use gateway::Gateway;
use groups::Groups;
use input::Input;
use judge::{Judge, Stop};
use output::Output;
use report::Report;
use supervisor::Supervisor;

const NODES: i32 = 3;

/// Where the cluster differs from a sandbox's defaults. docs/test-command.md lists these too.
const SETTINGS: &[(&str, &str)] = &[
    ("min.insync.replicas", "2"),
    // The brokers choose the heartbeat interval of these groups, and each rebalance takes a few heartbeats.
    ("group.consumer.min.heartbeat.interval.ms", "300"),
    ("group.consumer.heartbeat.interval.ms", "300"),
    ("group.share.min.heartbeat.interval.ms", "300"),
    ("group.share.heartbeat.interval.ms", "300"),
    ("group.streams.min.heartbeat.interval.ms", "300"),
    ("group.streams.heartbeat.interval.ms", "300"),
    // Faults redeliver a record more often than production does.
    ("group.share.delivery.count.limit", "10"),
];

/// Instances that do not fetch within this time after the first one are taken for standbys.
const STANDBY_WAIT: Duration = Duration::from_secs(3);

/// The parts of a test. `faults` and `drain` have its two phases.
struct Run<'a> {
    options: &'a Options,
    seed: u64,
    sandbox: &'a Arc<Sandbox>,
    gateway: &'a Gateway,
    feed: &'a Feed,
    supervisor: Supervisor<'a>,
    groups: Groups<'a>,
    judge: Judge<'a>,
    report: Report,
    /// How long the program took to start. It is the measure of a slow machine or a slow program.
    startup: Duration,
}

pub(crate) fn test(options: Options) -> Result<(), Failure> {
    // Exit code 1 must always mean a violation.
    start(&options).map_err(|failure| match failure {
        Failure::Said(why) => {
            report::progress(&format!("highwater: {}", escape(&why)));
            Failure::Unknown
        }
        Failure::Closed => Failure::Unknown,
        other => other,
    })
}

fn start(options: &Options) -> Result<(), Failure> {
    options.validate()?;
    // Short enough to type, and exact as a JSON number.
    let seed = options.seed.unwrap_or_else(|| entropy::u64() >> 32);
    let input = Input::open(options)?;
    let out = output_directory(options)?;
    let mut builder = Sandbox::builder()
        .nodes(NODES)
        .timeout(options.timeout.max(Duration::from_secs(60)));
    builder = SETTINGS
        .iter()
        .fold(builder, |builder, (key, value)| builder.set(key, value));
    builder = options
        .set
        .iter()
        .fold(builder, |builder, (key, value)| builder.set(key, value));
    builder = options
        .topics()
        .fold(builder, |builder, (name, partitions)| {
            builder.topic(name, *partitions)
        });
    let sandbox = Arc::new(builder.start()?);
    sandbox.warnings().iter().for_each(|warning| warn(warning));
    crate::reach::run(async {
        let gateway = Gateway::start(options, &sandbox).await?;
        let feed = Feed::new(options, input, seed);
        let mut run = Run {
            options,
            seed,
            sandbox: &sandbox,
            gateway: &gateway,
            feed: &feed,
            supervisor: Supervisor::new(
                options,
                &gateway,
                &sandbox,
                &out,
                client(&sandbox, Duration::from_secs(10))?,
            )?,
            groups: Groups::new(
                options.reads.as_ref().map_or("", |(topic, _)| topic),
                &gateway,
                client(&sandbox, options.timeout)?,
            ),
            judge: Judge::new(
                options,
                &gateway,
                &feed,
                Output::new(options, client(&sandbox, options.timeout)?),
            ),
            report: Report::new(options, seed, out),
            startup: Duration::ZERO,
        };
        let result = tokio::select! {
            biased;
            () = highwater_io_real::process::terminated() => Err(Stop::Unknown("the test was interrupted".to_owned())),
            stop = feed.run(client(&sandbox, 2 * options.timeout)?, &gateway) => Err(stop),
            result = run.run() => result,
        };
        let Run {
            supervisor,
            judge,
            mut report,
            ..
        } = run;
        let last_output = supervisor.last_output();
        if let Some(index) = supervisor.hung {
            let message = format!(
                "{} stopped sending requests, and was restarted",
                gateway::instance_name(index)
            );
            report.warnings.push(Warning::new("stalled", message));
        }
        drop(supervisor);
        report.warnings.extend(judge.warnings());
        report.finish(
            result,
            &gateway,
            (feed.count(), judge.output.count()),
            &last_output,
        )
    })
}

fn client(sandbox: &Sandbox, retry_timeout: Duration) -> Result<Client, Failure> {
    let mut config = Config::new(&sandbox.bootstrap_servers());
    "highwater-test".clone_into(&mut config.client_id);
    (config.request_timeout, config.retry_timeout) = (Duration::from_secs(5), retry_timeout);
    Ok(config.client()?)
}

fn output_directory(options: &Options) -> Result<PathBuf, Failure> {
    let temporary =
        || std::env::temp_dir().join(format!("highwater-test-{:08x}", entropy::u64() as u32));
    let path = options.out.clone().unwrap_or_else(temporary);
    let created = if options.out.is_some() {
        std::fs::create_dir_all(&path)
    } else {
        std::fs::create_dir(&path)
    };
    created.map_err(|error| Failure::Said(format!("cannot create {}: {error}", path.display())))?;
    Ok(path)
}

impl Run<'_> {
    async fn run(&mut self) -> Result<(), Stop> {
        report::progress(&format!("testing with seed {}", self.seed));
        // The first request for a coordinator would otherwise wait for its internal topic.
        self.on_sandbox(|sandbox| {
            sandbox
                .group_coordinator("")
                .and_then(|_| sandbox.transaction_coordinator(""))
        })
        .await?;
        self.supervisor.start_all()?;
        if self.options.reads.is_some() {
            self.await_consumers().await?;
        }
        self.inject_faults().await?;
        self.note("waiting for the program to finish");
        self.drain().await?;
        // A program can also write while it shuts down.
        self.supervisor.stop_all().await?;
        self.judge.output.read().await?;
        self.judge.compare_finally()?;
        self.report.require_faults(self.options)
    }

    /// Waits until the instances fetch. Earlier input would never reach a consumer with `auto.offset.reset=latest`.
    async fn await_consumers(&mut self) -> Result<(), Stop> {
        let (began, mut first) = (clock::mono(), None);
        loop {
            self.supervisor.sleep(Duration::from_millis(20)).await?;
            let count = self
                .gateway
                .count_instances(|application, index| application.has_fetched(index));
            let waited = clock::mono() - began;
            if count > 0
                && (count == self.options.instances()
                    || waited > *first.get_or_insert(waited) * 2 + STANDBY_WAIT)
            {
                self.startup = waited;
                return Ok(());
            }
            if waited > self.options.timeout {
                return Err(self.never_started("fetch"));
            }
        }
    }

    fn never_started(&self, action: &str) -> Stop {
        let timeout = self.options.timeout;
        Stop::Unknown(match self.gateway.has_requests() {
            true => format!("the program connected, but did not {action} within {timeout:?}"),
            false => format!(
                "the program did not connect within {timeout:?}: give it {{bootstrap}} or KAFKA_BOOTSTRAP_SERVERS, and use PLAINTEXT"
            ),
        })
    }

    /// Makes a blocking call to the sandbox on another thread, so that the gateway keeps running.
    async fn on_sandbox<T: Send + 'static>(
        &self,
        call: impl FnOnce(&Sandbox) -> Result<T, highwater_sandbox::Error> + Send + 'static,
    ) -> Result<T, Stop> {
        let sandbox = Arc::clone(self.sandbox);
        task::compute(move || call(&sandbox))
            .await
            .map_err(|error| Stop::Unknown(format!("the test's cluster failed: {error}")))
    }

    fn note(&self, text: &str) {
        report::progress(&format!(
            "{:6.1} s  {}",
            self.gateway.now().as_secs_f64(),
            escape(text)
        ));
    }
}
