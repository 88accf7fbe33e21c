//! Divides a search's time between the workloads of short seeds, and full seeds.

use std::collections::BTreeMap;
use std::time::Duration;

use clap::ValueEnum;

use highwater_io_sim::entropy::Stream;

use crate::library::draw;
use crate::plan::Workload;

/// The weight of full seeds, beside [`Workload::weight`].
const FULL_WEIGHT: u32 = 3;

/// Returns about the time of one seed.
fn typical(workload: Option<Workload>) -> Duration {
    Duration::from_millis(workload.map_or(3_000, |_| 300))
}

/// The time spent on each workload. `None` stands for full seeds.
#[derive(Debug)]
pub(crate) struct Search(BTreeMap<Option<Workload>, Duration>);

impl Search {
    /// Begins at a random point of the rotation, so that many brief searches have the same mix as a long one.
    pub(crate) fn new(seed: u64) -> Self {
        let short = Workload::value_variants().iter().copied().map(Some);
        let head_start = |workload| (workload, typical(workload) * draw::below(100) as u32 / 100);
        Stream::new(seed, 0).scope(|| Self(short.chain([None]).map(head_start).collect()))
    }

    /// Returns the workload that is furthest below its share.
    pub(crate) fn next(&self) -> Option<Workload> {
        let weight = |workload: Option<Workload>| workload.map_or(FULL_WEIGHT, Workload::weight);
        *self
            .0
            .iter()
            .min_by_key(|(it, spent)| **spent / weight(**it))?
            .0
    }

    pub(crate) fn on_ended(&mut self, workload: Option<Workload>, took: Duration) {
        *self.0.entry(workload).or_default() += took;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_workload_gets_time_and_full_seeds_less_than_a_tenth() {
        let mut search = Search::new(1);
        for _ in 0..2_000 {
            let workload = search.next();
            search.on_ended(workload, typical(workload));
        }
        assert!(search.0.values().all(|spent| spent.as_secs() > 3));
        let share = search.0[&None].div_duration_f64(search.0.values().sum());
        assert!((0.03..0.1).contains(&share), "{share}");
    }
}
