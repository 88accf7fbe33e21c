//! Decides what a fresh search runs next: a full seed, a short one, or an earlier one again with a fault just after a rare probe.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::ValueEnum;
use highwater_core::probe::Probe;

use crate::coverage::Coverage;
use crate::plan::Workload;
use crate::plan::steps::Selection;
use crate::probes::Aim;

/// The most runs that wait for each probe.
const MAX_WAITING: usize = 30;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Kind {
    Short,
    Full,
    Aimed,
}

impl Kind {
    fn of(selection: &Selection) -> Self {
        match selection {
            Selection { aim: Some(_), .. } => Self::Aimed,
            Selection { workload: None, .. } => Self::Full,
            _ => Self::Short,
        }
    }

    /// Returns its share of the time, in percent.
    fn share(self) -> u32 {
        match self {
            Self::Short | Self::Full => 40,
            Self::Aimed => 20,
        }
    }
}

#[derive(Debug, Default)]
struct Candidates {
    /// The runs that have reached the probe, or have aimed at it.
    runs: u64,
    /// Each with the time that its seed took, the quickest last.
    waiting: Vec<(Duration, Selection)>,
}

#[derive(Debug, Default)]
pub(crate) struct Search {
    spent: BTreeMap<Kind, Duration>,
    probes: BTreeMap<Probe, Candidates>,
    /// The time of each workload's short seeds.
    workloads: BTreeMap<Workload, Duration>,
}

impl Search {
    /// Returns the next run. `fresh` is what would run without a search, and `may_be_short` lets the search give it a workload.
    pub(crate) fn next(&mut self, fresh: Selection, may_be_short: bool) -> Selection {
        let candidates = self.probes.values_mut().filter(|it| !it.waiting.is_empty());
        let rarest = candidates.min_by_key(|it| it.runs);
        let fresh_kind = Kind::of(&fresh);
        let kinds = [
            may_be_short.then_some(Kind::Short),
            Some(fresh_kind),
            rarest.as_ref().map(|_| Kind::Aimed),
        ];
        let used = |kind: &Kind| self.spent.get(kind).copied().unwrap_or_default() / kind.share();
        match (kinds.into_iter().flatten().min_by_key(used), rarest) {
            (Some(Kind::Aimed), Some(rarest)) => {
                rarest.runs += 1;
                rarest
                    .waiting
                    .pop()
                    .map_or(fresh, |(_, selection)| selection)
            }
            (Some(Kind::Short), _) if may_be_short => {
                let used = |workload: &Workload| {
                    self.workloads.get(workload).copied().unwrap_or_default() / workload.weight()
                };
                let all = Workload::value_variants().iter().copied();
                Selection {
                    workload: all.min_by_key(used),
                    ..fresh
                }
            }
            _ => fresh,
        }
    }

    /// Takes the result of a run.
    pub(crate) fn on_ended(&mut self, selection: Selection, took: Duration, coverage: &Coverage) {
        *self.spent.entry(Kind::of(&selection)).or_default() += took;
        if let (Some(workload), None) = (selection.workload, selection.aim) {
            *self.workloads.entry(workload).or_default() += took;
        }
        let reached = coverage.probes_amid_faults.iter();
        for (probe, _) in reached.filter(|(_, seeds)| *seeds > 0 && selection.aim.is_none()) {
            let candidates = self.probes.entry(probe).or_default();
            candidates.runs += 1;
            let aimed = |fault| {
                (
                    took,
                    Selection {
                        aim: Some(Aim { probe, fault }),
                        ..selection
                    },
                )
            };
            let waiting = &mut candidates.waiting;
            waiting.extend(Aim::FAULTS.map(aimed));
            waiting.sort_by_key(|(took, _)| std::cmp::Reverse(*took));
            waiting.drain(..waiting.len().saturating_sub(MAX_WAITING));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_kind_gets_its_share_and_the_rarest_probe_its_aims() {
        let (mut search, mut ran) = (Search::default(), Vec::new());
        for seed in 0..200 {
            let selection = search.next(Selection::plain(seed), true);
            let mut coverage = Coverage::default();
            coverage.probes_amid_faults.0[Probe::UploadFailed as usize] = 1;
            coverage.probes_amid_faults.0[Probe::MarkersLost as usize] = (seed == 50).into();
            search.on_ended(selection, Duration::from_secs(1), &coverage);
            ran.push(selection);
        }
        let count = |kind| ran.iter().filter(|one| Kind::of(one) == kind).count();
        assert_eq!(
            [Kind::Short, Kind::Full, Kind::Aimed].map(count),
            [80, 80, 40]
        );
        let aimed = ran[51..]
            .iter()
            .filter_map(|one| Some((one.seed, one.aim?.probe)));
        assert_eq!(Vec::from_iter(aimed.take(3)), [(50, Probe::MarkersLost); 3]);
    }
}
