//! The features and faults of a seed as a list, from which shrinking can remove any entry.

use std::time::Duration;

use highwater_core::FlushPolicy;
use highwater_io_sim::buggify;
use highwater_io_sim::entropy::{self, Stream};
use serde::{Deserialize, Serialize};

use super::{Fault, Feature, Plan, SITES, Workload};
use crate::exclusions::Exclusion;
use crate::library::replay::Script;
use crate::library::{draw, timeline};

/// The indexes of the plan and of the list among a seed's streams.
const PLAN_STREAM: u64 = 1 << 61;
const STEPS_STREAM: u64 = PLAN_STREAM + 1;

/// The share of short seeds that have one of the long recovery phases.
const LONG_RECOVERY_PERCENT: u64 = 20;

/// The share of seeds that keep their last faults for a while. Their groups have no further members afterwards.
const HOLD_PERCENT: u64 = 35;

/// The full seeds up to this one are the fixed work of CI and the long lane. They draw no mirror and no backup, which have seeds of their own.
const FIXED_SEEDS: u64 = 30;

/// The waits for steps and acknowledgements leave no time for more faults than this.
const MAX_STEPS: usize = 200;

/// The name of a full seed in its script.
const FULL: &str = "full";

/// An entry of the list. Each fault has the seed of its own stream, which decides its target and its details.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Step {
    /// The feature is on. Each client draws its operations from its machine's stream.
    Feature(Feature),
    /// The buggify site with this index in [`SITES`] fires until the faults end.
    Buggify { site: usize, seed: u64 },
    /// All disks fail now and then, at the plan's rates.
    DiskErrors,
    /// The nodes' wall clocks differ from the start.
    ClockSkew,
    /// `at_ms` is the sum of the pauses before all faults so far. It excludes the time that the faults themselves take.
    Fault { at_ms: u64, fault: Fault, seed: u64 },
    /// A fault of the recovery phases.
    Recovery(Recovery, u64),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Recovery {
    /// The last faults stay in effect, and whatever they do not affect must make progress.
    Hold,
    /// A majority must recover while the other nodes stay away.
    IsolateMinority,
    /// A node of that majority restarts.
    RestartOne,
    /// The other nodes never return.
    StayDead,
    /// One more fault hits the recovered cluster.
    Trial,
    RestartAll,
    /// An operator makes a mistake in the recovered cluster.
    Mistake,
    /// The seed ends with something that may lose records, instead of a recovery.
    Disaster,
}

fn draw_plan(seed: u64, workload: Option<Workload>) -> Plan {
    Stream::new(seed, PLAN_STREAM).scope(|| {
        let mut plan = workload.map_or_else(Plan::draw, Plan::draw_short);
        // Drawn last, so that the other draws of recorded seeds stay as they are.
        if workload.is_none() && plan.slow.is_none() && plan.expiry.is_none() && seed > FIXED_SEEDS
        {
            plan.features.set(Feature::Mirror, draw::percent(30));
            plan.features.set(Feature::Backup, draw::percent(30));
        }
        // In the smallest pieces, a log of megabytes opens later than the checks wait, and a follower copies it no faster than it grows.
        if plan.record_bytes > 1_000 {
            plan.recovery_piece_bytes = plan.recovery_piece_bytes.max(5_000);
            plan.replica_fetch_bytes = plan.replica_fetch_bytes.max(1 << 20);
        }
        plan.features.set(Feature::Shapes, draw::percent(50));
        // The slow scenario is about the default settings.
        plan.features.set(
            Feature::DynamicConfigs,
            draw::percent(30) && plan.slow.is_none(),
        );
        plan
    })
}

/// What a script is drawn from.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Selection {
    pub(crate) seed: u64,
    /// `None` for a full seed.
    pub(crate) workload: Option<Workload>,
    /// The seed ends with a disaster, even if it would not draw one.
    pub(crate) forces_disaster: bool,
}

impl Selection {
    pub(crate) fn plain(seed: u64) -> Self {
        Self {
            seed,
            workload: None,
            forces_disaster: false,
        }
    }

    pub(crate) fn draw_script(self) -> Script<Step> {
        let Self {
            seed,
            workload,
            forces_disaster,
        } = self;
        let plan = draw_plan(seed, workload);
        let steps = Stream::new(seed, STEPS_STREAM).scope(|| {
            let mut steps = draw_steps(&plan);
            let phases = draw_recovery(&plan, forces_disaster).into_iter();
            steps.extend(phases.map(|phase| Step::Recovery(phase, entropy::u64())));
            steps
        });
        let name = workload.map_or_else(|| FULL.to_owned(), |workload| workload.to_string());
        Script::new(&name, seed, steps)
    }
}

fn draw_steps(plan: &Plan) -> Vec<Step> {
    let mut steps = Vec::from_iter(plan.features.iter().map(Step::Feature));
    for site in (0..SITES.len()).filter(|_| draw::percent(25) && plan.slow.is_none()) {
        steps.push(Step::Buggify {
            site,
            seed: entropy::u64(),
        });
    }
    let faults = plan.weighted_faults();
    steps.extend(plan.has_disk_errors().then_some(Step::DiskErrors));
    steps.extend(plan.has_clock_skew().then_some(Step::ClockSkew));
    let mut at_ms = 0;
    while plan.slow.is_none()
        && Duration::from_millis(at_ms) < plan.safety
        && steps.len() < MAX_STEPS
    {
        let fault = draw::pick(&faults);
        if !plan.follows_at_once(fault) {
            at_ms += draw::within(plan.fault_ms.clone());
        }
        steps.push(Step::Fault {
            at_ms,
            fault,
            seed: entropy::u64(),
        });
    }
    steps
}

/// Draws what follows the faults. Every seed checks that the whole cluster recovers.
fn draw_recovery(plan: &Plan, forces_disaster: bool) -> Vec<Recovery> {
    use Recovery as R;
    let draw_each = |chances: [(Recovery, u64); 4]| {
        let drawn = chances.into_iter().filter(|it| draw::percent(it.1));
        drawn.map(|it| it.0)
    };
    let mut phases = Vec::new();
    if !plan.is_dense {
        phases.extend(draw_each([
            (R::IsolateMinority, 70),
            (R::Trial, 70),
            (R::Mistake, 30),
            (R::Disaster, 5),
        ]));
    } else if draw::percent(LONG_RECOVERY_PERCENT) {
        let mut long = [R::IsolateMinority, R::Trial, R::Mistake].repeat(2);
        long.push(R::Disaster);
        phases.push(draw::pick(&long));
    }
    phases.extend(draw_each([
        (R::Hold, HOLD_PERCENT),
        (R::RestartOne, 30),
        (R::StayDead, 70),
        (R::RestartAll, 30),
    ]));
    // Two of the mistakes replace a disk, which these seeds can nearly always spare.
    if plan.is_dense && plan.faults.contains(&Fault::Damage) && !phases.contains(&R::Mistake) {
        phases.extend(draw::percent(40).then_some(R::Mistake));
    }
    phases.extend(forces_disaster.then_some(R::Disaster));
    phases.retain(|phase| match phase {
        R::Hold | R::Mistake | R::Disaster if plan.slow.is_some() => false,
        R::Disaster => !Exclusion::PowerLossWithoutFsync.applies_if(plan.flush == FlushPolicy::Os),
        _ => true,
    });
    phases
}

impl Script<Step> {
    /// Returns the workload of a short seed, or `None` for a full seed.
    pub(crate) fn workload(&self) -> Result<Option<Workload>, String> {
        match self.test.as_str() {
            FULL => Ok(None),
            name => clap::ValueEnum::from_str(name, false)
                .map(Some)
                .map_err(|_| format!("there is no workload {name:?}")),
        }
    }

    /// Returns the seed's plan without what the script lacks. Call it when the run starts.
    pub(crate) fn plan(&self) -> Plan {
        let mut plan = draw_plan(
            self.seed,
            self.workload()
                .expect("the script was checked when it was loaded"),
        );
        for &feature in Feature::ALL {
            plan.features
                .set(feature, self.steps.contains(&Step::Feature(feature)));
        }
        // The nodes must be super users, and so need another principal than the clients.
        plan.features.set(
            Feature::Sasl,
            plan.features.has_any(&[Feature::Sasl, Feature::Acls]),
        );
        if self.steps.contains(&Step::DiskErrors) {
            timeline::fault("all disks have occasional I/O errors".to_owned());
        } else {
            let disk = &mut plan.disk;
            (
                disk.sync_fail_per_million,
                disk.read_fail_per_million,
                disk.write_fail_per_million,
            ) = (0, 0, 0);
        }
        if self.steps.contains(&Step::ClockSkew) {
            timeline::fault("the nodes' wall clocks differ".to_owned());
        } else {
            plan.skews_ms = vec![0];
        }
        plan
    }

    /// Enables the script's buggify sites. Call it before the nodes start, because they pass some sites only then.
    pub(crate) fn enable_sites(&self) {
        for step in &self.steps {
            if let Step::Buggify { site, seed } = *step
                && let Some((site, per_million)) = SITES.get(site)
            {
                timeline::fault(format!("buggify {site}"));
                buggify::enable(site, per_million >> (seed % 4), Stream::new(seed, 0));
            }
        }
    }

    /// Returns the stream of a recovery fault, if the script has that fault.
    pub(crate) fn recovery(&self, wanted: Recovery) -> Option<Stream> {
        self.steps.iter().find_map(|step| match *step {
            Step::Recovery(fault, seed) if fault == wanted => Some(Stream::new(seed, 0)),
            _ => None,
        })
    }
}

impl Plan {
    /// Returns true for a fault that is so small that the cluster needs no time to recover from the one before.
    pub(crate) fn follows_at_once(&self, fault: Fault) -> bool {
        self.is_dense
            && matches!(
                fault,
                Fault::HeldMessage | Fault::DroppedMessage | Fault::HeldSync
            )
    }

    fn has_disk_errors(&self) -> bool {
        self.disk.sync_fail_per_million
            + self.disk.read_fail_per_million
            + self.disk.write_fail_per_million
            > 0
    }

    fn has_clock_skew(&self) -> bool {
        self.skews_ms.iter().any(|skew| *skew != 0)
    }
}
