//! Runs seeds with the `highwater-sim` command, because a mutant is selected per process.

use std::collections::BTreeMap;
use std::process::{Command, Output};

const MIN_SEEDS_PER_RUN: u64 = 8;

fn run(arguments: &str) -> Output {
    Command::new(env!("CARGO_BIN_EXE_highwater-sim"))
        .args(arguments.split(' '))
        .output()
        .expect("the simulator starts")
}

/// Runs the simulator, and returns its stdout. Panics with its output if it fails.
pub(crate) fn simulate(arguments: &str) -> String {
    let output = run(arguments);
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.success(),
        "highwater-sim {arguments}\n{stderr}{stdout}"
    );
    stdout
}

/// Checks that some seed of `workload` fails `property` when `mutant` is enabled. Other seeds may fail other properties first.
pub(crate) fn check_caught(workload: &str, mutant: &str, property: &str) {
    // The rarest of these bugs needs about 100 seeds. The limit leaves a margin, because any change to a node changes every run.
    let (mut first, end) = (1001, 1801);
    while first < end {
        let seeds = end - first;
        let report = simulate(&format!(
            "--workload {workload} --first {first} --seeds {seeds} --mutant {mutant}"
        ));
        if report.contains(&format!("caught by {property} ")) {
            return;
        }
        let tried = report
            .rsplit(' ')
            .nth(1)
            .and_then(|count| count.parse::<u64>().ok());
        first += tried.expect("the report ends with the number of seeds");
    }
    panic!("no seed fails {property} with {mutant}");
}

/// Runs seeds that must all pass, and returns their counters.
pub(crate) fn pass(arguments: &str) -> BTreeMap<String, u64> {
    let json = simulate(&format!("{arguments} --output json"));
    serde_json::from_str(&json).expect("the simulator prints an object of counters")
}

/// Checks that `workload` passes until crashes, partitions, leader changes and the work that `counter` counts have each happened
/// `times` times. It runs at least that many seeds.
pub(crate) fn check_passes(workload: &str, counter: &str, times: u64) {
    let mut missing = BTreeMap::from(
        ["crashes", "partitions", "leader_changes", counter].map(|name| (name, times)),
    );
    // The coverage test runs the seeds from 1 on. Any change to the plan changes how many seeds these counts need.
    // A run also needs a mean number of acknowledged records, which a few quiet seeds in a row can miss.
    let seeds = times.max(MIN_SEEDS_PER_RUN);
    for first in (1001..1121).step_by(seeds as usize) {
        let totals = pass(&format!(
            "--workload {workload} --first {first} --seeds {seeds}"
        ));
        missing.retain(|name, left| {
            *left = left.saturating_sub(totals[*name]);
            *left > 0
        });
        if missing.is_empty() {
            break;
        }
    }
    assert!(missing.is_empty(), "too few of: {missing:?}");
}
