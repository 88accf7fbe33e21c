//! One seed, two processes, one story: byte for byte.

use std::path::Path;
use std::process::Command;

/// The trace of `seed`, and what was printed.
fn live(seed: u64, is_short: bool, trace: &Path) -> (Vec<u8>, Vec<u8>) {
    let ended =
        Command::new(std::env::var_os("CARGO_BIN_EXE_highwater-sim").expect("Cargo runs the test"))
            .args(is_short.then_some("--short"))
            .args(["--seed", &seed.to_string(), "--trace"])
            .arg(trace)
            .output()
            .expect("the simulation runs");
    assert!(
        ended.status.success(),
        "seed {seed}: {}",
        String::from_utf8_lossy(&ended.stderr)
    );
    let trace = std::fs::read(trace).expect("there is a trace");
    (trace, ended.stdout)
}

#[test]
fn a_seed_is_the_same_story_in_every_process() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let mut stories = Vec::new();
    // One full seed, and a short one of each workload.
    for seed in 12..21 {
        let first = live(seed, seed > 12, &folder.join(format!("first-{seed}")));
        let second = live(seed, seed > 12, &folder.join(format!("second-{seed}")));
        assert!(first.0.len() > 1_000, "seed {seed} has hardly a story");
        assert!(first == second, "seed {seed} is told in two ways");
        stories.push(first);
    }
    stories.dedup();
    assert_eq!(stories.len(), 9, "another seed is another story");
}
