//! Random faults for an application's test: drawn from the seed as a list, then injected.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_io_sim::entropy::Stream;
use highwater_io_sim::{clock, fault};
use madsim::task::NodeId;
use serde::{Deserialize, Serialize};

use crate::library::aimed::Family;
use crate::library::cluster::{Cluster, Machine, lock, set_full};
use crate::library::{aimed, draw, timeline};

/// A kind of fault for [`Simulation::random_faults`](crate::Simulation::random_faults). Each is undone after a random time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Fault {
    /// A node is killed.
    Crash,
    /// A node loses power, and with it what was not fsynced.
    PowerLoss,
    /// A node is cut off from everything else.
    Partition,
    /// A node is frozen.
    Pause,
    /// A node's disk is full.
    FillDisk,
    /// A process of the application is killed.
    ProcessCrash,
    /// A process of the application is frozen.
    ProcessPause,
    /// A process of the application is cut off from everything else.
    ProcessPartition,
    /// The connections of a process are reset, so that requests and responses in flight are lost.
    ConnectionReset,
    /// Faults that are aimed at the steps of the application's processes, and taken in turn: kills, pauses and SIGTERM just before
    /// and after each request and [crash point](crate::crash_point), lost and delayed responses, error codes, outages, and aborted records in a
    /// [feed](crate::Cluster::feed). One that begins within the period can last for minutes, to outlast the client's timeouts.
    Aimed,
}

impl Fault {
    /// Every kind of fault.
    pub const ALL: &[Self] = &[
        Self::Crash,
        Self::PowerLoss,
        Self::Partition,
        Self::Pause,
        Self::FillDisk,
        Self::ProcessCrash,
        Self::ProcessPause,
        Self::ProcessPartition,
        Self::ConnectionReset,
        Self::Aimed,
    ];

    pub(crate) fn hits_process(self) -> bool {
        matches!(
            self,
            Self::ProcessCrash
                | Self::ProcessPause
                | Self::ProcessPartition
                | Self::ConnectionReset
        )
    }
}

/// One fault of a run.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Step {
    /// Counted from the start of the test's body.
    at_ms: u32,
    duration_ms: u32,
    fault: Fault,
    /// An index into the nodes or the processes, modulo their number. The processes are not known before the run.
    target: u16,
    /// Decides the details, such as which writes a power loss tears.
    seed: u32,
    /// The position of an aimed fault in its process's schedule.
    #[serde(default)]
    turn: u32,
    #[serde(default)]
    family: Family,
    /// True if the fault is skipped where an aimed fault could strike. It is for tests whose clients are not in processes, or use TLS.
    #[serde(default)]
    is_fallback: bool,
}

/// An aimed fault chooses among at least this many processes, so that each process gets as many faults however many others there are.
const AIMED_TARGETS: u16 = 6;

/// The mean time between the aimed faults of a process, unless they last longer.
const AIMED_GAPS_MS: [u64; 2] = [1_000, 2_000];

/// The delays of aimed faults. The long ones outlast the client's default request timeout and its retry timeout.
const DELAYS_MS: [u32; 4] = [4_000, 12_000, 40_000, 130_000];
const LONG_DELAY_WINDOW: Duration = Duration::from_secs(10);

/// A process whose backoff doubles without a limit resumes as long after an outage as that has lasted. So the longest must stay below
/// the time for which an assertion waits.
const OUTAGES_MS: [u32; 3] = [20_000, 35_000, 60_000];

/// An outage is due this long before the period ends, so that it can wait for the fault before it.
const OUTAGE_LEAD_MS: u64 = 7_000;

/// Draws the faults of a seed. If both aimed and other kinds are wanted, most seeds get only one of the two, because a broken cluster
/// keeps the application from reaching its steps.
pub(crate) fn draw_steps(seed: u64, kinds: &[Fault], period: Duration) -> Vec<Step> {
    let timed = Vec::from_iter(kinds.iter().copied().filter(|kind| *kind != Fault::Aimed));
    let is_aimed = kinds.contains(&Fault::Aimed) && (timed.is_empty() || !seed.is_multiple_of(4));
    let mut steps = if timed.is_empty() {
        Vec::new()
    } else {
        draw_timed(&timed, period)
    };
    if is_aimed {
        steps
            .iter_mut()
            .for_each(|step| step.is_fallback = seed % 4 != 3);
        steps.extend(draw_aimed(seed, period));
        // The number of earlier seeds with aimed faults.
        let earlier = (seed - if timed.is_empty() { 0 } else { seed / 4 }).saturating_sub(1);
        steps.extend(draw_families((earlier % (1 << 16)) as u32, period));
        steps.sort_by_key(|step| step.at_ms);
    }
    steps
}

fn draw_aimed(seed: u64, period: Duration) -> Vec<Step> {
    let period = period.as_millis() as u64;
    let gap = (draw::pick(&AIMED_GAPS_MS) / u64::from(AIMED_TARGETS)).min(period / 20);
    // Each seed continues in the schedule about where the seed before it ends, so that a few seeds cover all of it.
    let first_turn = (seed % (1 << 16)) as u32 * 3;
    // A process must first show its steps.
    let mut at = (period / 4).min(700);
    let steps = (0..).map_while(|number: u32| {
        at += 1 + draw::below(2 * gap);
        (at < period).then(|| Step {
            at_ms: at as u32,
            duration_ms: draw::pick(&DELAYS_MS),
            fault: Fault::Aimed,
            target: number as u16,
            seed: draw::below(1 << 32) as u32,
            turn: first_turn
                + number / u32::from(AIMED_TARGETS)
                + number % u32::from(AIMED_TARGETS) * 7,
            family: Family::Process,
            is_fallback: false,
        })
    });
    steps.collect()
}

/// Draws two faults of [`Family::Work`] and an outage for each group. `earlier` seeds have taken the turns before these.
fn draw_families(earlier: u32, period: Duration) -> Vec<Step> {
    let period = period.as_millis() as u64;
    let faults = [
        (Family::Work, 2 * earlier, period / 5),
        (Family::Work, 2 * earlier + 1, period * 2 / 5),
        (
            Family::Outage,
            earlier,
            period - OUTAGE_LEAD_MS.min(period / 2),
        ),
    ];
    let steps = faults.into_iter().map(|(family, turn, at)| Step {
        at_ms: at as u32,
        duration_ms: if family == Family::Outage {
            draw::pick(&OUTAGES_MS)
        } else {
            DELAYS_MS[0]
        },
        fault: Fault::Aimed,
        target: 0,
        seed: draw::below(1 << 32) as u32,
        turn,
        family,
        is_fallback: false,
    });
    steps.collect()
}

/// Draws faults that all end within `period`. Each seed uses only some of the kinds (swarm testing), because a mix of all kinds
/// keeps the application from making progress.
fn draw_timed(kinds: &[Fault], period: Duration) -> Vec<Step> {
    let mut chosen = Vec::from_iter(kinds.iter().copied().filter(|_| draw::percent(50)));
    if chosen.is_empty() {
        chosen.push(draw::pick(kinds));
    }
    let period = period.as_millis() as u64;
    let max_gap = draw::pick(&[2_000, 4_000, 8_000]).min(period / 2);
    let (mut steps, mut at) = (Vec::new(), 0);
    loop {
        at += 1 + draw::below(max_gap);
        if at >= period {
            return steps;
        }
        // The longest outlasts short session timeouts.
        let duration = draw::within(1..draw::pick(&[500, 3_000, 15_000]));
        steps.push(Step {
            at_ms: at as u32,
            duration_ms: duration.min(period - at) as u32,
            fault: draw::pick(&chosen),
            target: draw::below(1 << 16) as u16,
            seed: draw::below(1 << 32) as u32,
            turn: 0,
            family: Family::Process,
            is_fallback: false,
        });
    }
}

/// Schedules the faults, counting from now.
pub(crate) fn inject(cluster: &Cluster, steps: &[Step], period: Duration) {
    let start = clock::mono();
    // The margin lets a fault that ends with the period be undone first.
    *lock(&cluster.shared.faults_end) = start + period + Duration::from_millis(5);
    lock(&cluster.shared.observer).is_aiming = steps.iter().any(|step| step.fault == Fault::Aimed);
    let busy = Arc::new(Mutex::new(BTreeSet::new()));
    let (mut steps, injected) = (steps.to_vec(), cluster.clone());
    steps.sort_by_key(|step| step.at_ms);
    // A step gets its task only when it is due, so that removing it does not change the schedule before it. Shrinking relies on that.
    cluster.shared.test_machine.spawn(async move {
        for step in steps {
            clock::sleep_until(start + Duration::from_millis(step.at_ms.into())).await;
            for step in step.for_each_target(&injected) {
                let (cluster, busy) = (injected.clone(), Arc::clone(&busy));
                injected.shared.test_machine.spawn(async move {
                    Stream::new(step.seed.into(), 0)
                        .run(step.run(&cluster, &busy))
                        .await;
                });
            }
        }
    });
}

impl Step {
    /// A step of [`Family::Work`] or [`Family::Outage`] is for one process of each group.
    fn for_each_target(self, cluster: &Cluster) -> Vec<Self> {
        if self.family == Family::Process {
            return vec![self];
        }
        let observer = lock(&cluster.shared.observer);
        let targets =
            (0..observer.instances.len()).filter(|index| observer.represents_group(*index));
        targets
            .map(|index| Self {
                target: index as u16,
                ..self
            })
            .collect()
    }

    /// Injects the fault and undoes it. Skips it if the target is down, or `busy` with another fault.
    async fn run(&self, cluster: &Cluster, busy: &Mutex<BTreeSet<NodeId>>) {
        if self.fault == Fault::Aimed {
            return self.run_aimed(cluster, busy).await;
        }
        if self.is_fallback
            && !lock(&cluster.shared.observer)
                .application
                .points(None)
                .is_empty()
        {
            return;
        }
        let candidates = if self.fault.hits_process() {
            lock(&cluster.shared.processes).clone()
        } else {
            cluster.nodes.clone()
        };
        let Some(target) = candidates.get(usize::from(self.target) % candidates.len().max(1))
        else {
            return;
        };
        if target.is_down() || !lock(busy).insert(target.first_id()) {
            return;
        }
        *lock(&cluster.shared.random_faults) += 1;
        if self.fault == Fault::ConnectionReset {
            timeline::fault(format!("reset the connections of {}", target.name));
            for node in &cluster.nodes {
                fault::reset(target.id(), node.ip());
            }
        } else {
            self.run_lasting(target).await;
        }
        lock(busy).remove(&target.first_id());
    }

    /// Waits for the target's earlier faults, so that its schedule is taken in turn. Gives up at the end of the period.
    async fn run_aimed(&self, cluster: &Cluster, busy: &Mutex<BTreeSet<NodeId>>) {
        let processes = lock(&cluster.shared.processes).clone();
        let index = usize::from(self.target) % processes.len().max(AIMED_TARGETS.into());
        let Some(target) = processes.get(index) else {
            return;
        };
        let queue = lock(&cluster.shared.observer).queue(index);
        let _entered = match self.family {
            Family::Process => Some(queue.entrance.lock().await),
            _ => None,
        };
        let _turn = queue.turn.lock().await;
        let end = *lock(&cluster.shared.faults_end);
        while clock::mono() < end {
            if !target.is_down() && lock(busy).insert(target.first_id()) {
                // A long delay comes only towards the end, because no other fault can follow it.
                let delay =
                    if self.family == Family::Process && clock::mono() + LONG_DELAY_WINDOW < end {
                        DELAYS_MS[0]
                    } else {
                        self.duration_ms
                    };
                aimed::run(
                    cluster,
                    index,
                    (self.family, self.turn),
                    Duration::from_millis(delay.into()),
                )
                .await;
                lock(busy).remove(&target.first_id());
                return;
            }
            clock::sleep(Duration::from_millis(100)).await;
        }
    }

    async fn run_lasting(&self, target: &Machine) {
        type Action = fn(&Machine);
        let restart: Action = |target| {
            if target.is_down() {
                target.restart();
            }
        };
        let (words, begin, end): (&str, Action, Action) = match self.fault {
            Fault::Crash | Fault::ProcessCrash => ("crash", Machine::kill, restart),
            Fault::PowerLoss => ("power loss on", Machine::cut_power, restart),
            Fault::Pause | Fault::ProcessPause => ("pause", Machine::pause, Machine::resume),
            Fault::Partition | Fault::ProcessPartition => (
                "partition",
                |target| target.set_isolated(true),
                |target| target.set_isolated(false),
            ),
            Fault::FillDisk => (
                "fill the disk of",
                |target| set_full(target, true),
                |target| set_full(target, false),
            ),
            Fault::ConnectionReset | Fault::Aimed => unreachable!("`run` handles it"),
        };
        let duration = Duration::from_millis(self.duration_ms.into());
        timeline::fault(format!(
            "{words} {} for {:.3} s",
            target.name,
            duration.as_secs_f64()
        ));
        begin(target);
        clock::sleep(duration).await;
        end(target);
    }
}
