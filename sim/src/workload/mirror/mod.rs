//! An exactly-once application moves to mirrors of its topics and back, while copiers are killed and run twice.
//!
//! The mirrors are in the same cluster, under a prefix. So every fault hits both sides, and their producer ids collide.
//! `docs/internals/mirroring.md` lists the invariants.

pub(super) mod application;
mod checks;
mod fork;

use std::sync::Arc;
use std::time::Duration;

use highwater_client::Config;
use highwater_client::mirror::{self, Kind, Mirror, Options, State, WayBack};
use highwater_io_sim::clock;
use madsim::runtime::NodeHandle;
use madsim::task::JoinHandle;

use super::Signal;
use super::application::create_topic;
use crate::events;
use crate::exclusions::Exclusion;
use crate::library::{draw, timeline};
use crate::plan::Feature;
use crate::world::World;
use application::Application;
use checks::Checker;

pub(super) const INPUT: &str = "mirror-input";
pub(super) const OUTPUT: &str = "mirror-output";
/// Written in long transactions, and either compacted or trimmed.
pub(crate) const STATE: &str = "mirror-state";
pub(super) const TOPICS: [&str; 3] = [INPUT, OUTPUT, STATE];
pub(super) const GROUP: &str = "mirror-processor";

/// The prefixes of the two sides.
const SOURCE: &str = "";
const COPY: &str = "copy.";

pub(super) const BACKOFF: Duration = Duration::from_millis(200);

/// Evaluates an attempt until it succeeds. If it never does, the check for progress fails the seed.
macro_rules! persist {
    ($attempt:expr) => {
        loop {
            let result: highwater_client::mirror::Result<_> =
                Box::pin(async { Ok($attempt) }).await;
            match result {
                Ok(value) => break value,
                Err(error) => {
                    $crate::library::timeline::note(format_args!("the workload retries: {error}"))
                }
            }
            highwater_io_sim::clock::sleep($crate::workload::mirror::BACKOFF).await;
        }
    };
}
pub(super) use persist;

fn options(config: &Config, topics: &'static [&'static str]) -> Options {
    Options {
        source: config.clone(),
        destination: config.clone(),
        topics: Arc::new(|name| topics.contains(&name)),
        groups: Some(Arc::new(|name| name == GROUP)),
        prefix: COPY.to_owned(),
        durability: mirror::Overrides::default(),
        pace: mirror::Pace::default(),
        interval: Duration::from_millis(draw::pick(&[300, 1_500])),
        fetch_bytes: draw::pick(&[1, 500, 1 << 20]),
        report: Arc::new(|text| timeline::note(format_args!("copier: {text}"))),
    }
}

/// Creates the application's topics. Returns true if the state topic is compacted.
pub(super) async fn create_topics(config: &Config, side: &str) -> bool {
    let is_compacted = draw::percent(60);
    for topic in TOPICS {
        let policy = if is_compacted && topic == STATE {
            "compact"
        } else {
            "delete"
        };
        let configs = [
            ("cleanup.policy", policy),
            ("delete.retention.ms", draw::pick(&["0", "1000", "3600000"])),
            ("segment.ms", draw::pick(&["100", "3600000"])),
        ];
        create_topic(config, &format!("{side}{topic}"), 1, -1, &configs).await;
    }
    is_compacted
}

/// Runs copiers one after another. Until the faults end, each is killed at some point, and the next may start late.
async fn run_copiers(options: Options, world: World) {
    loop {
        let life = if world.is_eased() {
            Duration::from_secs(3_600)
        } else {
            draw::ms(100..6_000)
        };
        _ = madsim::time::timeout(life, mirror::run(&options, &|_| {})).await;
        clock::sleep(draw::ms(1..draw::pick(&[100, 3_000]))).await;
    }
}

pub(crate) async fn run(
    world: World,
    mut config: Config,
    machines: Vec<NodeHandle>,
    finish: Signal,
) {
    config.retry_timeout = config.retry_timeout.min(Duration::from_secs(3));
    let fork = draw::percent(40)
        .then(|| machines[0].spawn(fork::run(world.clone(), config.clone(), finish.clone())));
    let is_compacted = create_topics(&config, SOURCE).await;
    let mut options = options(&config, &TOPICS);
    let mut application = Application::new(&world, &config, SOURCE, is_compacted);
    let has_backlog = draw::percent(35);
    if has_backlog {
        // Copied batch by batch, so that the input's mirror gets far ahead of the output's.
        application.run(SOURCE, 20).await;
        (options.fetch_bytes, options.interval) = (1, Duration::from_millis(300));
    }
    let steps = if has_backlog {
        0
    } else {
        draw::pick(&[2, 8, 20])
    };
    let checker = Checker::new(&world, &options, &application);
    let copiers = machines.iter().take(draw::within(1..3) as usize);
    let copiers = copiers
        .map(|machine| machine.spawn(run_copiers(options.clone(), world.clone())))
        .collect();
    let mirror = Mirror::new(&options).expect("the nodes' addresses are valid");
    Box::pin(
        Move {
            world,
            options,
            mirror,
            application,
            checker,
            machines,
            copiers,
            finish,
        }
        .run(steps),
    )
    .await;
    if let Some(fork) = fork {
        fork.await.expect("nothing aborts it");
    }
}

struct Move {
    world: World,
    options: Options,
    mirror: Mirror,
    application: Application,
    checker: Checker,
    machines: Vec<NodeHandle>,
    copiers: Vec<JoinHandle<()>>,
    finish: Signal,
}

impl Move {
    async fn run(mut self, steps: usize) {
        let observer = self.machines[1]
            .spawn(Checker::new(&self.world, &self.options, &self.application).observe());
        self.application.run(SOURCE, steps).await;
        if steps > 0 && draw::percent(40) {
            self.application.intrude().await;
        }
        let is_forced = draw::percent(30);
        if is_forced {
            self.application.open_transaction().await;
        } else {
            self.application.settle().await;
        }
        if draw::percent(50) && !is_forced {
            while !persist!(self.checker.has_no_lag().await?) {
                self.replace_stopped().await;
            }
        }
        let promotion = loop {
            self.replace_stopped().await;
            let promotion = persist!(self.mirror.prepare_promotion(draw::ms(1..1_500)).await?);
            timeline::note(format_args!("{promotion:?}"));
            if promotion.topics.len() == TOPICS.len()
                && (is_forced || promotion.obstacles.is_empty())
            {
                break promotion;
            }
        };
        observer.abort();
        persist!(self.mirror.promote(&promotion, true).await?);
        events::effect(Feature::Mirror);
        self.world.got_on();
        self.checker.check_appends_rejected().await;
        let is_planned = promotion.obstacles.is_empty();
        if is_planned {
            self.checker.check_equal("mirror-promotion").await;
        }
        self.application.settle().await;
        self.application.forget_writes();
        let back = Vec::from_iter(
            self.machines
                .iter()
                .filter(|_| is_planned && draw::percent(60))
                .map(|machine| machine.spawn(run_back(self.options.clone()))),
        );
        let calm_since = self.finish.is_told().then(clock::mono);
        self.application.run(COPY, draw::pick(&[2, 6])).await;
        self.application.drain(COPY).await;
        self.copiers.iter().for_each(JoinHandle::abort);
        self.checker.check_results(COPY, is_planned).await;
        if is_planned && self.move_back(&back, calm_since).await {
            self.checker.check_equal("mirror-back").await;
            self.application.run(SOURCE, 2).await;
            self.application.drain(SOURCE).await;
            self.checker.check_results(SOURCE, true).await;
        }
    }

    /// Does what the manual says for a mirror that has missed a tombstone. No other stop has a cause in this workload.
    async fn replace_stopped(&mut self) {
        clock::sleep(BACKOFF).await;
        for (topic, pair) in persist!(self.mirror.survey().await?).0 {
            match pair.state {
                State::Stopped(why) if topic == STATE && why.contains("tombstone") => {
                    self.checker
                        .delete_stale_state(self.mirror.destination.topics[STATE].id, &why)
                        .await;
                }
                State::Stopped(why) => self.world.violate("mirror-false-alarm", why),
                _ => {}
            }
        }
    }

    /// Returns false if a repeated marker has stopped the copy.
    async fn move_back(&mut self, others: &[JoinHandle<()>], calm_since: Option<Duration>) -> bool {
        loop {
            let mut way = persist!(WayBack::new(&self.options).await?);
            let result = Box::pin(way.finish(draw::ms(1..1_500))).await;
            timeline::note(format_args!("the way back: {result:?}"));
            others.iter().for_each(JoinHandle::abort);
            let has_diverged = result
                .as_ref()
                .is_err_and(|error| error.kind == Kind::Diverged);
            Exclusion::RepeatedMarker.applies_if(has_diverged);
            match result {
                Ok(left) if left.is_empty() && way.topics().len() == TOPICS.len() => return true,
                Err(error) if has_diverged => {
                    // The return to preferred leaders moves a coordinator even after the last fault.
                    let may_shift = calm_since.is_none_or(events::has_loaded_transactions_since);
                    self.checker
                        .check_shift(&error.to_string(), may_shift)
                        .await;
                    return false;
                }
                _ => clock::sleep(BACKOFF).await,
            }
        }
    }
}

/// Runs a few copiers of the way back, each until it is killed or fenced.
async fn run_back(options: Options) {
    for _ in 0..3 {
        let copier = async { WayBack::new(&options).await?.run().await };
        let ended = madsim::time::timeout(draw::ms(50..5_000), Box::pin(copier)).await;
        timeline::note(format_args!("a copier of the way back ends: {ended:?}"));
        clock::sleep(draw::ms(1..1_000)).await;
    }
}
