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
mod cause;
mod check;
mod codec;
mod drain;
mod faults;
mod feed;
mod file;
mod gateway;
mod groups;
mod input;
mod judge;
mod load;
mod matcher;
mod options;
mod output;
mod pace;
mod plan;
mod process;
mod report;
mod supervisor;
mod warm_up;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use highwater_client::{Client, Config};
use highwater_io_real::{clock, entropy, task};
use highwater_sandbox::Sandbox;
use highwater_testkit::Warning;

pub(crate) use file::Arguments;

use crate::out::{Failure, escape, warn};
use crate::sandbox::say;
use cause::Case;
use codec::Codec;
use feed::Feed;
use gateway::Gateway;
use groups::Groups;
use judge::{Judge, Stop};
use load::Load;
use options::Options;
use output::Output;
use report::Report;
use supervisor::Supervisor;
use tempfile::TempDir;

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

/// The parts of a test. `warm_up`, `faults` and `drain` have its phases.
struct Run<'a> {
    options: &'a Options,
    seed: u64,
    sandbox: &'a Arc<Sandbox>,
    gateway: &'a Gateway,
    feed: &'a Feed<'a>,
    load: &'a Load<'a>,
    codec: &'a Codec,
    client: Client,
    supervisor: Supervisor<'a>,
    groups: Groups<'a>,
    judge: Judge<'a>,
    report: Report,
    /// How long the program took to start. It is the measure of a slow machine or a slow program.
    startup: Duration,
    has_reported_interval: bool,
    /// True once the check has passed while the program held offsets back. It then allows for that.
    is_holding_allowed: bool,
}

pub(crate) fn test(arguments: Arguments) -> Result<(), Failure> {
    // Exit code 1 must always mean a violation.
    start(&arguments).map_err(|failure| match failure {
        Failure::Said(why) => {
            say(&format!("highwater: {}", escape(&why)));
            Failure::Unknown
        }
        Failure::Closed => Failure::Unknown,
        other => other,
    })
}

fn start(arguments: &Arguments) -> Result<(), Failure> {
    let options = &arguments.resolve().map_err(Failure::Said)?;
    options.validate()?;
    // Short enough to type, and exact as a JSON number.
    let seed = options.seed.unwrap_or_else(|| entropy::u64() >> 32);
    let codec = Arc::new(Codec::start(options).map_err(Failure::Said)?);
    let feed = Feed::new(options, &codec, seed)?;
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
        let gateway = Gateway::start(options, &sandbox, Arc::clone(&codec)).await?;
        let load = Load::new(options, &gateway, &feed, &out);
        let client = |timeout| client(&sandbox, timeout);
        let output = Output::new(options, &gateway, &codec, client(options.timeout)?);
        let mut run = Run {
            options,
            seed,
            sandbox: &sandbox,
            gateway: &gateway,
            feed: &feed,
            load: &load,
            codec: &codec,
            client: client(options.timeout)?,
            supervisor: Supervisor::new(
                options,
                &gateway,
                &sandbox,
                &out,
                &codec.url,
                client(Duration::from_secs(10))?,
            )?,
            groups: Groups::new(options, &gateway, client(options.timeout)?),
            judge: Judge::new(options, &gateway, &feed, output),
            report: Report::new(options, seed, out),
            startup: Duration::ZERO,
            has_reported_interval: false,
            is_holding_allowed: false,
        };
        let result = tokio::select! {
            biased;
            () = highwater_io_real::process::terminated() => Err(Stop::Unknown("the test was interrupted".to_owned())),
            Err(stop) = feed.run(client(2 * options.timeout)?, &gateway) => Err(stop),
            Err(stop) = load.run(run.supervisor.variables(&sandbox.bootstrap_servers())) => Err(stop),
            result = run.run() => result,
        };
        if result.is_err() {
            // The counts of each topic should be current, but the cluster may be what has failed.
            tokio::select! {
                biased;
                _ = run.judge.output.read() => {}
                () = clock::sleep(Duration::from_secs(2)) => {}
            }
        }
        run.finish(result)
    })
}

fn client(sandbox: &Sandbox, retry_timeout: Duration) -> Result<Client, Failure> {
    let mut config = Config::new(&sandbox.bootstrap_servers());
    "highwater-test".clone_into(&mut config.client_id);
    (config.request_timeout, config.retry_timeout) = (Duration::from_secs(5), retry_timeout);
    Ok(config.client()?)
}

fn output_directory(options: &Options) -> Result<PathBuf, Failure> {
    let created = match &options.out {
        Some(path) => std::fs::create_dir_all(path).map(|()| path.clone()),
        // It gets the records and the program's output.
        None => tempfile::Builder::new()
            .prefix("highwater-test-")
            .permissions(std::os::unix::fs::PermissionsExt::from_mode(0o700))
            .tempdir()
            .map(TempDir::keep),
    };
    created.map_err(|error| {
        Failure::Said(match &options.out {
            Some(path) => format!("cannot create {}: {error}", path.display()),
            None => format!("cannot create a temporary directory: {error}"),
        })
    })
}

impl Run<'_> {
    async fn run(&mut self) -> Result<(), Stop> {
        say(&format!("testing with seed {}", self.seed));
        // The first request for a coordinator would otherwise wait for its internal topic.
        self.on_sandbox(|sandbox| {
            sandbox
                .group_coordinator("")
                .and_then(|_| sandbox.transaction_coordinator(""))
        })
        .await?;
        self.feed.write_tables(&mut self.client).await?;
        self.supervisor.start_all()?;
        self.warm_up().await?;
        self.inject_faults().await?;
        self.note("waiting for the program to finish");
        self.drain().await?;
        // A program can also write while it shuts down.
        self.supervisor.stop_all().await?;
        self.judge.output.read().await?;
        self.judge.compare_finally()?;
        self.report.require_faults(self.options)
    }

    fn finish(mut self, result: Result<(), Stop>) -> Result<(), Failure> {
        let mut last_output = self.supervisor.last_output();
        last_output.extend(
            self.options
                .load
                .as_ref()
                .map(|_| ("the load command".to_owned(), process::tail(&self.load.log))),
        );
        if let Some(index) = self.supervisor.hung {
            let message = format!(
                "{} stopped sending requests, and was restarted",
                self.options.instance_name(index)
            );
            self.report.warnings.push(Warning::new("stalled", message));
        }
        if let Err(Stop::Violation(finding)) = &result {
            self.report.log_lines = self
                .supervisor
                .lines_about(&self.judge.names_in_logs(finding));
        }
        drop(self.supervisor);
        self.report
            .warnings
            .extend(self.judge.warnings(result.is_ok()));
        let cause = match (&result, self.gateway.state()) {
            (Err(Stop::Violation(finding)), state) => {
                let case = Case {
                    options: self.options,
                    history: &state.history,
                    finding,
                    faults: state.timeline.faults(),
                    aborted: &self.feed.state().aborted,
                    check_passed_at: self.judge.check_passed_at,
                };
                Some(case.explain())
            }
            _ => None,
        };
        self.report.finish(
            result,
            self.gateway,
            self.judge.coverage(),
            cause,
            &last_output,
        )
    }

    /// Starts or stops the input and the load.
    fn set_flowing(&mut self, is_flowing: bool) {
        self.judge.owed_records = None;
        self.feed.set_flowing(is_flowing);
        self.load.is_wanted.set(is_flowing);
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
        say(&format!(
            "{:6.1} s  {}",
            self.gateway.now().as_secs_f64(),
            escape(text)
        ));
    }
}
