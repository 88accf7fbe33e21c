//! A seed gives the same run in every process, with or without a recording, and whatever has run before it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

type Counters = BTreeMap<String, u64>;

/// The number of workloads that `--short` cycles through.
const WORKLOADS: u64 = 19;

fn run(arguments: &str, trace: Option<&Path>) -> Counters {
    let mut command = Command::new(env!("CARGO_BIN_EXE_highwater-sim"));
    command
        .args(arguments.split(' '))
        .args(["--output", "json"]);
    if let Some(path) = trace {
        command.arg("--trace").arg(path);
    }
    let output = command.output().expect("the simulator starts");
    assert!(
        output.status.success(),
        "{arguments}: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    serde_json::from_slice(&output.stdout).expect("the simulator prints its counters")
}

#[test]
fn a_seed_is_the_same_story_in_every_process() {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join("twice.trace");
    let mut traces = BTreeSet::new();
    for (kind, seeds) in [("--short ", WORKLOADS), ("", 2)] {
        let mut sums = Counters::new();
        for seed in 1..=seeds {
            let arguments = format!("{kind}--seed {seed}");
            let [first, second] = [(); 2].map(|()| {
                (
                    run(&arguments, Some(&path)),
                    std::fs::read(&path).expect("there is a trace"),
                )
            });
            assert!(
                first.1.len() > 1_000 && first == second,
                "{arguments} gives two traces, or none"
            );
            assert!(
                traces.insert(second.1),
                "{arguments} repeats another seed's trace"
            );
            for (name, count) in first.0 {
                *sums.entry(name).or_default() += count;
            }
        }
        assert_eq!(
            run(&format!("{kind}--seeds {seeds}"), None),
            sums,
            "the seeds differ when they share a process"
        );
    }
}
