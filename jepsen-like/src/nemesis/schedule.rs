//! Draws the fault schedule from the seed.

use std::time::Duration;

use crate::options::{FaultKind, Options, Victims, Workload};
use crate::random::Random;

#[derive(Clone, Copy, PartialEq, Debug)]
pub(super) enum Aim {
    Leader,
    Controller,
    GroupCoordinator,
    TransactionCoordinator,
    Any,
    All,
}

#[derive(PartialEq, Debug)]
pub(super) struct Step {
    pub quiet: Duration,
    pub kind: FaultKind,
    pub aim: Aim,
    pub lasts: Duration,
    /// Seeds the fault's own choices.
    pub seed: u64,
}

/// Every kind of fault occurs once before any occurs twice, so that a short mix covers the most.
pub(super) fn schedule(options: &Options) -> Vec<Step> {
    let mut random = Random::new(options.seed, 0);
    let mut aims = vec![Aim::Leader, Aim::Controller, Aim::Any];
    match options.workload {
        Workload::Queue | Workload::Compaction => {}
        Workload::AtLeastOnce | Workload::AtMostOnce | Workload::Share => {
            aims.push(Aim::GroupCoordinator)
        }
        Workload::Txn => aims.extend([Aim::GroupCoordinator, Aim::TransactionCoordinator]),
    }
    let (count, mut left) = match options.rounds {
        Some(rounds) => (usize::from(rounds) * options.faults.len(), Duration::MAX),
        None => (usize::MAX, options.time),
    };
    let (mut steps, mut unused) = (Vec::new(), Vec::new());
    while !options.faults.is_empty() && steps.len() < count {
        if unused.is_empty() {
            unused.clone_from(&options.faults);
        }
        let kind = unused.swap_remove(random.below(unused.len() as u64) as usize);
        let quiet = Duration::from_millis(match options.rounds {
            Some(_) => 500 + random.below(500),
            None => 3000 + random.below(4000),
        });
        let mut lasts = match options.lasting[..] {
            [min, max] => {
                Duration::from_secs_f64(min * (max / min).powf(random.below(1001) as f64 / 1000.0))
            }
            _ => Duration::from_millis(1000 + random.below(7000)),
        };
        // A node that returns at once is still in the ISR, although it has lost data.
        if kind.needs_rounds() && random.one_in(2) {
            lasts = Duration::ZERO;
        }
        let hits_all = matches!(kind, FaultKind::Kill | FaultKind::Pause | FaultKind::Power)
            && (options.victims == Victims::All
                || (options.victims == Victims::Mixed && random.one_in(4)));
        let aim = if hits_all {
            Aim::All
        } else {
            *random.pick(&aims)
        };
        let Some(rest) = left.checked_sub(quiet) else {
            break;
        };
        steps.push(Step {
            quiet,
            kind,
            aim,
            lasts: lasts.min(rest),
            seed: random.next(),
        });
        left = rest.saturating_sub(lasts);
    }
    steps
}

/// Returns the faults in `--faults` that the schedule does not reach.
pub(crate) fn unscheduled(options: &Options) -> impl Iterator<Item = &FaultKind> {
    let steps = schedule(options);
    let is_missing = move |kind: &&FaultKind| steps.iter().all(|step| step.kind != **kind);
    options.faults.iter().filter(is_missing)
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    fn drawn(arguments: &str) -> Vec<Step> {
        let line = format!("jepsen run --out x {arguments}");
        let crate::Action::Run(options) = crate::Arguments::parse_from(line.split(' ')).action
        else {
            panic!("not a run")
        };
        schedule(&options)
    }

    #[test]
    fn the_seed_decides_the_schedule() {
        assert_eq!(
            drawn("--faults kill,loss --seed 7"),
            drawn("--faults kill,loss --seed 7")
        );
        assert_ne!(
            drawn("--faults kill,loss --seed 7"),
            drawn("--faults kill,loss --seed 8")
        );
    }

    #[test]
    fn rounds_repeat_each_fault_whatever_the_time() {
        let steps = drawn("--faults pause,replace --rounds 20 --lasting 2 40 --time 1s");
        let (pauses, replacements): (Vec<_>, Vec<_>) =
            steps.iter().partition(|step| step.kind == FaultKind::Pause);
        assert_eq!((pauses.len(), replacements.len()), (20, 20));
        assert!(
            pauses
                .iter()
                .all(|step| (2..=40).contains(&step.lasts.as_secs()))
        );
        assert!(replacements.iter().any(|step| step.lasts.is_zero()));
        assert!(replacements.iter().all(|step| step.aim != Aim::All));
    }

    #[test]
    fn a_mix_uses_every_fault_and_fits_the_time() {
        let steps = drawn("--faults kill,loss,clock --time 45s --victims all");
        for kind in [FaultKind::Kill, FaultKind::Loss, FaultKind::Clock] {
            assert!(steps[..3].iter().any(|step| step.kind == kind));
        }
        assert!(
            steps
                .iter()
                .all(|step| (step.aim == Aim::All) == (step.kind == FaultKind::Kill))
        );
        assert!(
            steps
                .iter()
                .map(|step| step.quiet + step.lasts)
                .sum::<Duration>()
                <= Duration::from_secs(45)
        );
    }
}
