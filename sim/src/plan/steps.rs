//! The clients and faults of a seed as a list, from which shrinking can remove any entry.

use std::time::Duration;

use highwater_io_sim::entropy::{self, Stream};
use serde::{Deserialize, Serialize};

use super::{Fault, Plan, Workload};
use crate::replay::Script;
use crate::{draw, timeline};

/// The indexes of the plan and of the list among a seed's streams.
const PLAN_STREAM: u64 = 1 << 61;
const STEPS_STREAM: u64 = PLAN_STREAM + 1;

/// The name of a full seed in its script.
const FULL: &str = "full";

/// An entry of the list. Each fault has the seed of its own stream, which decides its target and its details.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", deny_unknown_fields)]
pub(crate) enum Step {
    /// The plan's clients of this kind run. Each client draws its operations from its machine's stream.
    Clients(Clients),
    /// All disks fail now and then, at the plan's rates.
    DiskErrors,
    /// The nodes' wall clocks differ from the start.
    ClockSkew,
    /// `at_ms` is the sum of the pauses before all faults so far. It excludes the time that the faults themselves take.
    Fault { at_ms: u64, fault: Fault, seed: u64 },
    /// A fault of the recovery phases.
    Recovery(Recovery, u64),
}

/// The clients that a seed can do without.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Clients {
    Consumers,
    WeakAcks,
    Groups,
    Transactions,
    Topics,
    Admin,
    Application,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Recovery {
    /// A majority must recover while the other nodes stay away.
    IsolateMinority,
    /// A node of that majority restarts.
    RestartOne,
    /// One more fault hits the recovered cluster.
    Trial,
    RestartAll,
}

impl Clients {
    const ALL: [Self; 7] = [
        Self::Consumers,
        Self::WeakAcks,
        Self::Groups,
        Self::Transactions,
        Self::Topics,
        Self::Admin,
        Self::Application,
    ];

    /// Removes these clients from the plan. Returns true if it had any.
    fn remove(self, plan: &mut Plan) -> bool {
        use std::mem::take;
        match self {
            Self::Consumers => take(&mut plan.consumers) + take(&mut plan.watchers) > 0,
            Self::WeakAcks => !take(&mut plan.plain).is_empty() | take(&mut plan.quitter),
            Self::Groups => !take(&mut plan.groups).is_empty(),
            Self::Transactions => !take(&mut plan.ledgers).is_empty(),
            Self::Topics => take(&mut plan.reborn) > 0,
            Self::Admin => take(&mut plan.steward) | take(&mut plan.keeper),
            Self::Application => take(&mut plan.application),
        }
    }
}

fn draw_plan(seed: u64, workload: Option<Workload>) -> Plan {
    Stream::new(seed, PLAN_STREAM).scope(|| workload.map_or_else(Plan::draw, Plan::draw_short))
}

/// Draws the script of a short seed if there is a `workload`, and of a full seed otherwise.
pub(crate) fn draw_script(seed: u64, workload: Option<Workload>) -> Script<Step> {
    let steps = Stream::new(seed, STEPS_STREAM).scope(|| draw_steps(draw_plan(seed, workload)));
    Script::new(
        &workload.map_or_else(|| FULL.to_owned(), |workload| workload.to_string()),
        seed,
        steps,
    )
}

fn draw_steps(mut plan: Plan) -> Vec<Step> {
    let mut steps = Vec::from_iter(
        Clients::ALL
            .into_iter()
            .filter(|clients| clients.remove(&mut plan))
            .map(Step::Clients),
    );
    steps.extend(plan.has_disk_errors().then_some(Step::DiskErrors));
    steps.extend(plan.has_clock_skew().then_some(Step::ClockSkew));
    let mut at_ms = 0;
    while plan.slow.is_none() && Duration::from_millis(at_ms) < plan.safety {
        at_ms += draw::within(plan.fault_ms.clone());
        steps.push(Step::Fault {
            at_ms,
            fault: draw::pick(&plan.faults),
            seed: entropy::u64(),
        });
    }
    let chances = [
        (Recovery::IsolateMinority, 100),
        (Recovery::RestartOne, 30),
        (Recovery::Trial, 80),
        (Recovery::RestartAll, 50),
    ];
    for (fault, percent) in chances {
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
        );
        for clients in Clients::ALL
            .into_iter()
            .filter(|clients| !self.steps.contains(&Step::Clients(*clients)))
        {
            clients.remove(&mut plan);
        }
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
