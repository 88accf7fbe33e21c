//! Runs an application's test with many seeds.

use std::ops::Range;
use std::path::Path;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater::Settings;
use highwater_io_sim::entropy::Stream;
use highwater_io_sim::{clock, guest};

use crate::library::cluster::{Cluster, ClusterBuilder, lock};
use crate::library::random::{self, Fault, Step};
use crate::library::replay::isolate::{
    self, Outcome, Recording, catch_panic, number_from_environment,
};
use crate::library::replay::parallel::find_first;
use crate::library::replay::{Failure, Investigation, Report, Script, output_directory};
use crate::library::summary::Summary;
use crate::library::timeline;

/// The index of the fault list among a seed's streams.
const FAULT_STREAM: u64 = 1 << 62;

const MAX_TIME_LIMIT: Duration = Duration::from_secs(30 * 24 * 3600);

/// A test's body. With its type erased, an edit of the test does not compile the runner again.
type Body = Arc<dyn Fn(Cluster) -> Pin<Box<dyn Future<Output = ()>>> + Send + Sync>;

/// A test that runs once for each seed, against a new cluster in virtual time.
///
/// The cluster differs from a broker's defaults in ways that make tests cheap and safe. Topics have up to three replicas and
/// `min.insync.replicas=2` (from three nodes on), internal topics have two partitions, groups form without an initial delay, brokers send
/// two heartbeats a second, and topics are not created
/// automatically. [`Self::set`] changes any of this.
///
/// | Environment variable | Effect |
/// | --- | --- |
/// | `HIGHWATER_SEED=N` | Runs only seed N. |
/// | `HIGHWATER_SEEDS=N` | Runs N seeds in place of the test's own number. |
/// | `HIGHWATER_REPLAY=FILE` | Runs the shrunk run that a failure saved. |
/// | `HIGHWATER_TIMEOUT_SECONDS=N` | Sets the real time for which virtual time may stand still. The default is 300. |
/// | `HIGHWATER_OUTPUT_DIR=DIR` | Writes saved runs and timelines there, in place of `target/highwater-sim`. |
///
/// The [crate's documentation](crate) has an example.
#[derive(Clone, Debug)]
#[must_use = "a simulation does nothing until `run` is called"]
pub struct Simulation {
    cluster: ClusterBuilder,
    topics: Vec<(String, i32)>,
    /// Groups, names and values.
    group_configs: Vec<[String; 3]>,
    seeds: u64,
    faults: Vec<Fault>,
    fault_period: Duration,
    time_limit: Duration,
    shrink_runs: u64,
}

impl Default for Simulation {
    fn default() -> Self {
        Self::new()
    }
}

impl Simulation {
    /// Returns a simulation of three nodes, with 20 seeds and no random faults.
    pub fn new() -> Self {
        Self {
            cluster: ClusterBuilder::new(),
            topics: Vec::new(),
            group_configs: Vec::new(),
            seeds: 20,
            faults: Vec::new(),
            fault_period: Duration::ZERO,
            time_limit: Duration::from_secs(3_600),
            shrink_runs: 100,
        }
    }

    /// Sets the number of nodes. Their IDs count from 1.
    ///
    /// # Panics
    /// Unless `count` is from 1 to 100.
    #[track_caller]
    pub fn nodes(mut self, count: usize) -> Self {
        self.cluster = self.cluster.nodes(count);
        self
    }

    /// Sets a key of `server.properties` on every node. [`Self::run`] panics if a broker would reject or ignore the key.
    pub fn set(mut self, key: &str, value: &str) -> Self {
        self.cluster = self.cluster.set(key, value);
        self
    }

    /// Changes each node's [`Settings`], which include internal limits that have no key.
    #[doc(hidden)]
    pub fn configure(mut self, change: impl Fn(&mut Settings) + Send + Sync + 'static) -> Self {
        self.cluster = self.cluster.configure(change);
        self
    }

    /// Creates a topic before the test's body starts. For a topic with configs, use [`Cluster::create_topic`] instead.
    ///
    /// # Panics
    /// If the topic was already added, or `partitions` is below 1.
    #[track_caller]
    pub fn topic(mut self, name: &str, partitions: i32) -> Self {
        assert!(partitions > 0, "topic {name} needs at least one partition");
        assert!(
            self.topics.iter().all(|(other, _)| other != name),
            "topic {name} is added twice"
        );
        self.topics.push((name.to_owned(), partitions));
        self
    }

    /// Sets a config of a group before the test's body starts, as [`Cluster::set_group_config`] does.
    pub fn group_config(mut self, group: &str, name: &str, value: &str) -> Self {
        self.group_configs
            .push([group, name, value].map(str::to_owned));
        self
    }

    /// Runs the seeds from 1 to `count`.
    ///
    /// # Panics
    /// If `count` is 0.
    #[track_caller]
    pub fn seeds(mut self, count: u64) -> Self {
        assert!(count > 0, "a simulation with 0 seeds would test nothing");
        self.seeds = count;
        self
    }

    /// Injects faults of these kinds during the first `period` of the test's body. The seed decides their times and targets.
    ///
    /// All faults end within `period`, except for [`Fault::Aimed`]. [`Cluster::random_faults_ended`] waits for those too.
    ///
    /// The end of a random fault can also undo a fault that the test has injected into the same target.
    ///
    /// # Panics
    /// If `kinds` is empty, or `period` is shorter than 100 ms.
    #[track_caller]
    pub fn random_faults(mut self, kinds: &[Fault], period: Duration) -> Self {
        assert!(
            !kinds.is_empty(),
            "random_faults needs at least one kind of fault, such as Fault::ALL"
        );
        assert!(
            period >= Duration::from_millis(100),
            "random_faults needs a period of at least 100 ms"
        );
        (self.faults, self.fault_period) = (kinds.to_vec(), period);
        self
    }

    /// Sets the virtual time after which a seed fails as hung. The default is one hour, and the maximum 30 days.
    pub fn time_limit(mut self, limit: Duration) -> Self {
        self.time_limit = limit.min(MAX_TIME_LIMIT);
        self
    }

    /// Sets how many runs shrinking may use. The default is 100, and 0 turns shrinking off.
    pub fn shrink_runs(mut self, runs: u64) -> Self {
        self.shrink_runs = runs;
        self
    }

    /// Runs `body` once for each seed, with several seeds at a time. It starts when all nodes are ready and the topics exist.
    ///
    /// `body` must be deterministic, and must not keep state from one run to the next.
    ///
    /// # Panics
    /// With the [`Report`] of the first seed that fails. A seed fails if an assertion fails or anything in it panics.
    #[track_caller]
    pub fn run(self, body: impl AsyncFn(Cluster) + Send + Sync + 'static) {
        if let Err(report) = self.try_run(body) {
            panic!("{report}");
        }
    }

    /// Like [`Self::run`], but returns the report.
    ///
    /// # Errors
    /// The report of the first seed that fails.
    ///
    /// # Panics
    /// If the simulation's own settings or environment variables are invalid.
    #[track_caller]
    pub fn try_run(
        self,
        body: impl AsyncFn(Cluster) + Send + Sync + 'static,
    ) -> Result<(), Box<Report>> {
        let body = Arc::new(body);
        self.run_seeds(Arc::new(move |cluster| {
            let body = Arc::clone(&body);
            Box::pin(async move { body(cluster).await })
        }))
    }

    #[track_caller]
    fn run_seeds(mut self, body: Body) -> Result<(), Box<Report>> {
        assert!(
            !highwater_io_sim::is_simulation(),
            "simulations cannot be nested: call `run` from a plain #[test] function"
        );
        let (period, limit) = (self.fault_period, self.time_limit);
        assert!(
            period < limit,
            "the random faults last for {period:?}, beyond the time limit of {limit:?}"
        );
        self.cluster = with_test_defaults(self.cluster);
        // Reports a bad setting at the caller, before any seed runs.
        self.cluster.settings(1);
        let test = std::thread::current().name().unwrap_or("main").to_owned();
        let (seeds, replayed) = (self.chosen_seeds(), replayed_script(&test));
        let simulation = Arc::new(self);
        let run = |script: &Script<Step>, recording| -> Outcome<Summary> {
            let (simulation, body, steps) = (
                Arc::clone(&simulation),
                Arc::clone(&body),
                script.steps.clone(),
            );
            isolate::run(script, recording, async move || {
                simulation.run_once(&steps, body).await
            })
        };
        let script_of = |index| {
            replayed
                .clone()
                .unwrap_or_else(|| simulation.draw(&test, seeds.start + index))
        };
        let (count, summary) = (
            if replayed.is_some() {
                1
            } else {
                seeds.end - seeds.start
            },
            Mutex::new(Summary::default()),
        );
        let failed = find_first(count, |index| {
            let outcome = run(&script_of(index), Recording::default());
            lock(&summary).add(outcome.value);
            outcome.failure
        });
        let Some((index, failure)) = failed else {
            let is_vacuous =
                count > 1 && !simulation.faults.is_empty() && lock(&summary).faults == 0;
            assert!(
                !is_vacuous,
                "no random fault found a target in {count} seeds: process faults need a running Cluster::spawn"
            );
            eprintln!("{}", lock(&summary));
            return Ok(());
        };
        let script = script_of(index);
        let filter = if test == "main" {
            String::new()
        } else {
            format!(" -- --include-ignored --exact {test}")
        };
        let investigation = Investigation {
            shrink_runs: if replayed.is_some() {
                0
            } else {
                simulation.shrink_runs
            },
            path: output_directory().join(file_name(&test, script.seed)),
            replay_command: &|path| format!("HIGHWATER_REPLAY={path} {CARGO_TEST}{filter}"),
        };
        Err(Box::new(investigation.report(script, failure, run)))
    }

    #[track_caller]
    fn chosen_seeds(&self) -> Range<u64> {
        match (
            number_from_environment("HIGHWATER_SEED"),
            number_from_environment("HIGHWATER_SEEDS"),
        ) {
            (Some(seed), _) => seed..seed + 1,
            (None, Some(0)) => panic!("HIGHWATER_SEEDS=0 would test nothing"),
            (None, count) => 1..count.unwrap_or(self.seeds).saturating_add(1),
        }
    }

    fn draw(&self, test: &str, seed: u64) -> Script<Step> {
        if self.faults.is_empty() {
            return Script::new(test, seed, Vec::new());
        }
        let steps = Stream::new(seed, FAULT_STREAM)
            .scope(|| random::draw_steps(seed, &self.faults, self.fault_period));
        Script::new(test, seed, steps)
    }

    /// Returns what the run has exercised, and the failure.
    async fn run_once(self: Arc<Self>, steps: &[Step], body: Body) -> (Summary, Option<Failure>) {
        highwater::observe(timeline::on_node_event);
        let cluster = self.cluster.start();
        let (limit, steps, tested) = (self.time_limit, steps.to_vec(), cluster.clone());
        let test = cluster.shared.test_machine.spawn(async move {
            // The body's future need not be `Send`.
            madsim::task::spawn_local(async move {
                guest::run(catch_panic(self.run_body(&tested, &steps, &body))).await?
            })
            .await
        });
        let failure = tokio::select! {
            biased;
            failure = cluster.failure() => Some(failure),
            result = test => result.flatten().expect("no fault hits the test's machine").err(),
            () = clock::sleep(limit) => Some(Failure {
                property: "time-limit".to_owned(),
                what: format!("the test's body did not finish within {limit:?} of virtual time"),
            }),
        };
        (Summary::of(&cluster), failure)
    }

    async fn run_body(
        &self,
        cluster: &Cluster,
        steps: &[Step],
        body: &Body,
    ) -> Result<(), Failure> {
        cluster.ready().await;
        for (name, partitions) in &self.topics {
            cluster.create_topic(name, *partitions, &[]).await;
        }
        for [group, name, value] in &self.group_configs {
            cluster.set_group_config(group, name, value).await;
        }
        let start = clock::mono();
        random::inject(cluster, steps, self.fault_period);
        body(cluster.clone()).await;
        let (elapsed, period) = (clock::mono() - start, self.fault_period);
        if elapsed >= period {
            return Ok(());
        }
        let what = format!(
            "the test's body returned after {elapsed:.1?}, but the random faults last for {period:?}: await \
             Cluster::random_faults_ended or a delivery assertion before the body returns"
        );
        Err(Failure {
            property: "faults after the end".to_owned(),
            what,
        })
    }
}

/// The command that a replay needs. In Highwater's workspace a plain `cargo test` leaves out the second tier, and would pass without
/// running a test of it.
const CARGO_TEST: &str = if cfg!(highwater_workspace) {
    "cargo test --lib --test '*'"
} else {
    "cargo test"
};

fn with_test_defaults(cluster: ClusterBuilder) -> ClusterBuilder {
    let (replicas, min_isr) = (cluster.nodes.min(3), if cluster.nodes >= 3 { 2 } else { 1 });
    let defaults = [
        ("default.replication.factor", replicas),
        ("offsets.topic.replication.factor", replicas),
        ("transaction.state.log.replication.factor", replicas),
        ("min.insync.replicas", min_isr),
        ("transaction.state.log.min.isr", min_isr),
        ("offsets.topic.num.partitions", 2),
        ("transaction.state.log.num.partitions", 2),
        ("group.initial.rebalance.delay.ms", 0),
        ("broker.heartbeat.interval.ms", 500),
        // The application may be deployed on Kafka.
        ("offsets.retention.minutes", 10_080),
    ];
    let cluster = (cluster.set_default("auto.create.topics.enable", "false"))
        // The application may be deployed on Kafka.
        .set_default("acks.one.waits.for.isr", "false")
        .set_default("group.share.keep.dead.letters", "false")
        .set_default("group.share.start.at.subscription", "false");
    defaults.iter().fold(cluster, |cluster, (key, value)| {
        cluster.set_default(key, &value.to_string())
    })
}

#[track_caller]
fn replayed_script(test: &str) -> Option<Script<Step>> {
    let path = std::env::var_os("HIGHWATER_REPLAY").filter(|path| !path.is_empty())?;
    let script = match Script::load(Path::new(&path)) {
        Ok(script) => script,
        Err(error) => panic!("HIGHWATER_REPLAY: {error}"),
    };
    let saved = script.test.escape_debug();
    assert!(
        script.test == test,
        "HIGHWATER_REPLAY has a run of the test {saved}, not of {test}: run `{CARGO_TEST} -- --exact {saved}`"
    );
    Some(script)
}

/// Includes the test program's name, because two programs can have tests of the same name.
fn file_name(test: &str, seed: u64) -> String {
    let program = std::env::current_exe().unwrap_or_default();
    let program = program.file_stem().unwrap_or_default().to_string_lossy();
    // Cargo appends a hash to the name.
    let program = program.rsplit_once('-').map_or(&*program, |(name, _)| name);
    format!("{program}-{test}-seed-{seed}")
        .replace("::", "-")
        .replace(|c: char| !c.is_alphanumeric() && c != '_', "-")
}
