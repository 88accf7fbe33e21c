//! What seeds have seen: which fault struck in which phase, and how often nodes said what they say when something rare
//! happens. What was never seen was not tested.

use std::{array, fmt};

use highwater_core::probe::Probe;
use highwater_io_sim::buggify;

use crate::aim::{self, PerProbe};
use crate::cpu::CpuTime;
use crate::events::{self, Counts, Kind};
use crate::exclusions;
use crate::plan::{FAULTS, Fault, Feature, Features, SITES};

/// What a cluster is about when a fault strikes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Phase {
    /// Nothing was acknowledged yet.
    Early,
    /// A node is down.
    Down,
    /// A node starts.
    Starting,
    /// Another fault goes on.
    Amid,
    /// All is well.
    Well,
}

const PHASES: [Phase; 5] = [
    Phase::Early,
    Phase::Down,
    Phase::Starting,
    Phase::Amid,
    Phase::Well,
];

/// A run of at least this many seeds must have no gap. Some events are too rare to expect in fewer.
pub(crate) const ENOUGH_SEEDS: u64 = 200;

/// By fault and phase.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Strikes([[u64; PHASES.len()]; FAULTS.len()]);

impl Strikes {
    pub(crate) fn total(&self) -> u64 {
        self.0.iter().flatten().sum()
    }

    pub(crate) fn count(&mut self, fault: Fault, phase: Phase) {
        let row = FAULTS.iter().position(|&one| one == fault);
        if let Some(row) = row {
            self.0[row][phase as usize] += 1;
        }
    }
}

/// What was seen, over one seed or many.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Coverage {
    strikes: Strikes,
    events: Counts,
    /// The seeds in which both features had an effect.
    pairs: [[u32; Feature::ALL.len()]; Feature::ALL.len()],
    /// How often each buggify site fired.
    sites: [u64; SITES.len()],
    /// The seeds that have reached each probe.
    probes: PerProbe,
    pub(crate) exclusions: exclusions::Counts,
    pub(crate) cpu: CpuTime,
    /// The seeds that have used up their events before the final checks.
    pub(crate) unfinished: u64,
}

impl Coverage {
    /// Returns the coverage of the seed that runs on this thread.
    pub(crate) fn of_seed(strikes: Strikes, features: Features) -> Self {
        let effects = events::effects().intersection(features);
        let has = |index: usize| effects.has(Feature::ALL[index]);
        Self {
            strikes,
            events: events::counts(),
            pairs: array::from_fn(|a| array::from_fn(|b| (has(a) && has(b)).into())),
            sites: SITES.map(|(site, _)| buggify::count(site)),
            probes: aim::reached(),
            exclusions: exclusions::Counts::of_seed(),
            ..Self::default()
        }
    }

    /// Returns each pair of features with its number of seeds.
    fn pairs(&self) -> impl Iterator<Item = (Feature, Feature, u32)> {
        Feature::ALL.iter().flat_map(move |&a| {
            Feature::ALL[..a as usize]
                .iter()
                .map(move |&b| (b, a, self.pairs[a as usize][b as usize]))
        })
    }

    pub(crate) fn unreached_probes(&self) -> impl Iterator<Item = Probe> {
        (self.probes.iter()).filter_map(|(probe, seeds)| (seeds == 0).then_some(probe))
    }

    pub(crate) fn add(&mut self, other: &Self) {
        self.probes.add(&other.probes);
        self.exclusions.add(&other.exclusions);
        self.cpu.add(&other.cpu);
        self.unfinished += other.unfinished;
        for (cell, more) in self
            .pairs
            .iter_mut()
            .flatten()
            .zip(other.pairs.iter().flatten())
        {
            *cell += more;
        }
        for (count, more) in self.sites.iter_mut().zip(other.sites) {
            *count += more;
        }
        let cells = self.strikes.0.iter_mut().flatten();
        for (cell, more) in cells.zip(other.strikes.0.iter().flatten()) {
            *cell += more;
        }
        for (count, more) in self.events.0.iter_mut().zip(other.events.0) {
            *count += more;
        }
    }

    /// What was not seen in so many seeds, and must have been: each fault while all was well and while something was not,
    /// each kind of event, each buggify site and, in full seeds, each pair of features.
    pub(crate) fn gaps(&self, seeds: u64, enough: u64, is_full: bool) -> Vec<String> {
        if seeds < enough {
            if seeds > 1 {
                eprintln!("sim: coverage gaps are checked only with at least {enough} seeds");
            }
            return Vec::new();
        }
        let mut gaps = Vec::new();
        for (fault, row) in FAULTS.iter().zip(&self.strikes.0) {
            let well = row[Phase::Well as usize];
            let amid = row[Phase::Down as usize..=Phase::Amid as usize]
                .iter()
                .sum::<u64>();
            if well == 0 {
                gaps.push(format!("{fault:?} in a healthy cluster"));
            }
            if amid == 0 && !fault.destroys_data() {
                gaps.push(format!("{fault:?} in a degraded cluster"));
            }
        }
        let unseen = Kind::ALL
            .iter()
            .zip(self.events.0)
            .filter(|(_, count)| *count == 0);
        gaps.extend(unseen.map(|(kind, _)| format!("the event {kind:?}")));
        let silent = SITES
            .iter()
            .zip(self.sites)
            .filter(|(_, count)| *count == 0);
        gaps.extend(silent.map(|((site, _), _)| format!("the buggify site {site}")));
        let unmet = self.pairs().filter(|(.., count)| is_full && *count == 0);
        gaps.extend(unmet.map(|(a, b, _)| format!("{a:?} together with {b:?}")));
        gaps
    }
}

impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:14}", "fault")?;
        for phase in PHASES {
            write!(f, " {:>8}", format!("{phase:?}"))?;
        }
        for (fault, row) in FAULTS.iter().zip(&self.strikes.0) {
            write!(f, "\n{:14}", format!("{fault:?}"))?;
            for count in row {
                write!(f, " {count:>8}")?;
            }
        }
        for (kind, count) in Kind::ALL.iter().zip(self.events.0) {
            write!(f, "\n{count:>8}  {kind:?}")?;
        }
        for ((site, _), count) in SITES.iter().zip(self.sites) {
            write!(f, "\n{count:>8}  buggify {site}")?;
        }
        for (probe, seeds) in self.probes.iter() {
            write!(f, "\n{seeds:>8}  seeds with the probe {probe:?}")?;
        }
        for (index, feature) in Feature::ALL.iter().enumerate() {
            write!(
                f,
                "\n{:>8}  seeds with {feature:?}",
                self.pairs[index][index]
            )?;
        }
        if let Some((a, b, count)) = self.pairs().min_by_key(|(.., count)| *count) {
            write!(
                f,
                "\n{count:>8}  seeds with the rarest pair, {a:?} and {b:?}"
            )?;
        }
        write!(f, "{}\n{}", self.exclusions, self.cpu)?;
        if !self.cpu.total.is_zero() {
            let rate = self.strikes.total() as f64 / self.cpu.total.as_secs_f64();
            write!(f, "\n{rate:.1} faults per CPU second")?;
        }
        Ok(())
    }
}
