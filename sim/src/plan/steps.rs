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
use crate::probes::Aim;

/// The indexes of the plan and of the list among a seed's streams.
const PLAN_STREAM: u64 = 1 << 61;
const STEPS_STREAM: u64 = PLAN_STREAM + 1;

/// The share of long seeds that end with a disaster. They lack the final checks of their workloads.
const DISASTER_PERCENT: u64 = 5;

/// The share of seeds that keep their last faults for a while. Their groups have no further members afterwards.
const HOLD_PERCENT: u64 = 35;

/// The full seeds up to this one are the fixed work of CI and the long lane. They draw no mirror and no backup, which have seeds of their own.
const FIXED_SEEDS: u64 = 30;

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
    /// The fault phase is long.
    Long,
    /// A fault follows a probe, the first few times that a node reaches it.
    Aim(Aim),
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

fn draw_plan(seed: u64, workload: Option<Workload>, is_long: bool) -> Plan {
    Stream::new(seed, PLAN_STREAM).scope(|| {
        let mut plan =
            workload.map_or_else(Plan::draw, |workload| Plan::draw_short(workload, is_long));
        // Drawn last, so that the other draws of recorded seeds stay as they are.
        if workload.is_none() && plan.slow.is_none() && plan.expiry.is_none() && seed > FIXED_SEEDS
        {
            plan.features.set(Feature::Mirror, draw::percent(30));
            plan.features.set(Feature::Backup, draw::percent(30));
        }
        plan.features.set(Feature::Shapes, draw::percent(50));
        // The slow scenario is about the default settings.
        plan.features.set(
            Feature::DynamicConfigs,
            draw::percent(30) && plan.slow.is_none(),
        );
        if is_long {
            plan.lengthen();
        }
        plan
    })
}

/// What a script is drawn from.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Selection {
    pub(crate) seed: u64,
    /// `None` for a full seed.
    pub(crate) workload: Option<Workload>,
    pub(crate) is_long: bool,
    /// The seed ends with a disaster, even if it would not draw one.
    pub(crate) forces_disaster: bool,
    pub(crate) aim: Option<Aim>,
}

impl Selection {
    pub(crate) fn plain(seed: u64) -> Self {
        Self {
            seed,
            workload: None,
            is_long: false,
            forces_disaster: false,
            aim: None,
        }
    }

    pub(crate) fn draw_script(self) -> Script<Step> {
        let Self {
            seed,
            workload,
            is_long,
            forces_disaster,
            aim,
        } = self;
        let plan = draw_plan(seed, workload, is_long);
        let is_slow = plan.slow.is_some();
        let allows_disaster =
            !is_slow && !Exclusion::PowerLossWithoutFsync.applies_if(plan.flush == FlushPolicy::Os);
        let mut steps = Stream::new(seed, STEPS_STREAM).scope(|| {
            let mut steps = draw_steps(plan, is_long);
            let is_drawn = draw::percent(DISASTER_PERCENT) && is_long;
            let disaster = Step::Recovery(Recovery::Disaster, entropy::u64());
            steps.extend((allows_disaster && (is_drawn || forces_disaster)).then_some(disaster));
            let hold = Step::Recovery(Recovery::Hold, entropy::u64());
            steps.extend((draw::percent(HOLD_PERCENT) && !is_slow).then_some(hold));
            steps
        });
        steps.extend(
            is_long
                .then_some(Step::Long)
                .into_iter()
                .chain(aim.map(Step::Aim)),
        );
        let name = workload.map_or_else(|| FULL.to_owned(), |workload| workload.to_string());
        Script::new(&name, seed, steps)
    }
}

fn draw_steps(plan: Plan, is_long: bool) -> Vec<Step> {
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
    while plan.slow.is_none() && Duration::from_millis(at_ms) < plan.safety {
        at_ms += draw::within(plan.fault_ms.clone());
        // Without calm periods, a long seed would spend its time on elections, and its logs would stay short.
        if is_long && draw::below(8_000) < plan.fault_ms.end.min(2_000) {
            at_ms += draw::within(1_000..3_000);
        }
        steps.push(Step::Fault {
            at_ms,
            fault: draw::pick(&faults),
            seed: entropy::u64(),
        });
    }
    let chances = [
        (Recovery::IsolateMinority, 100),
        (Recovery::RestartOne, 30),
        (Recovery::StayDead, 50),
        (Recovery::Trial, 80),
        (Recovery::RestartAll, 50),
        (Recovery::Mistake, if plan.slow.is_none() { 30 } else { 0 }),
    ];
    for (fault, percent) in chances {
        // Every seed checks that the whole cluster recovers. Long ones leave more of their time to faults.
        let is_costly = matches!(
            fault,
            Recovery::IsolateMinority | Recovery::Trial | Recovery::Mistake
        );
        let percent = if is_long && is_costly {
            percent / 2
        } else {
            percent
        };
        steps.extend(draw::percent(percent).then(|| Step::Recovery(fault, entropy::u64())));
    }
    steps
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
            self.steps.contains(&Step::Long),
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
