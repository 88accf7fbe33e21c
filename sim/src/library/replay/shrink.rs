//! Removes steps from a failing script for as long as it still fails (delta debugging).
//!
//! Removing a fault changes the timing of everything after it, so a race can vanish although the fault was not its cause. Later
//! passes therefore try each removal again with other interleavings.

use super::Script;
use super::parallel::find_first;

/// Shrinking stops after this many passes in a row that remove nothing.
const IDLE_PASSES: u32 = 8;

/// Returns the shortest failing script that `budget` runs find, and the number of runs used.
pub(super) fn shrink<S: Clone + Sync>(
    mut best: Script<S>,
    budget: u64,
    fails: impl Fn(&Script<S>) -> bool + Sync,
    mut progress: impl FnMut(u64, usize),
) -> (Script<S>, u64) {
    let (mut runs, mut idle_passes) = (0, 0);
    while idle_passes < IDLE_PASSES && runs < budget && !best.steps.is_empty() {
        let before = best.steps.len();
        let mut size = before;
        while size > 0 {
            // From the back: with the same interleaving, the run up to the first removed step stays exactly as it was.
            let mut end = best.steps.len();
            while end > 0 && runs < budget {
                let candidate = |index: u64| {
                    let end = end - index as usize * size;
                    let mut script = best.clone();
                    script.steps.drain(end.saturating_sub(size)..end);
                    if idle_passes > 0 {
                        script.interleaving = runs + index + 1;
                    }
                    script
                };
                let count = (end.div_ceil(size) as u64).min(budget - runs);
                match find_first(count, |index| fails(&candidate(index)).then_some(())) {
                    Some((index, ())) => {
                        best = candidate(index);
                        end = end.saturating_sub((index as usize + 1) * size);
                        runs += index + 1;
                    }
                    None => (end, runs) = (0, runs + count),
                }
                progress(runs, best.steps.len());
            }
            size = if size == 1 {
                0
            } else {
                size.min(best.steps.len()).div_ceil(2)
            };
        }
        idle_passes = if best.steps.len() < before {
            0
        } else {
            idle_passes + 1
        };
    }
    (best, runs)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shrunk(budget: u64, fails: impl Fn(&Script<u32>) -> bool + Sync) -> (Vec<u32>, u64) {
        let (script, runs) = shrink(
            Script::new("", 1, (0..100).collect()),
            budget,
            &fails,
            |_, _| {},
        );
        assert!(fails(&script));
        (script.steps, runs)
    }

    fn has_all(script: &Script<u32>, steps: &[u32]) -> bool {
        steps.iter().all(|step| script.steps.contains(step))
    }

    #[test]
    fn only_the_needed_steps_remain() {
        for needed in [&[][..], &[0], &[99], &[3, 41, 77]] {
            assert_eq!(shrunk(1_000, |script| has_all(script, needed)).0, needed);
        }
    }

    #[test]
    fn a_race_is_found_again_with_another_interleaving() {
        let is_lucky =
            |script: &Script<u32>| script.steps.len() == 100 || script.interleaving % 3 == 1;
        assert_eq!(
            shrunk(1_000, |script| has_all(script, &[20]) && is_lucky(script)).0,
            [20]
        );
    }

    #[test]
    fn the_budget_is_respected() {
        assert_eq!(shrunk(7, |script| has_all(script, &[3, 41, 77])).1, 7);
    }
}
