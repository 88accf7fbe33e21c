//! Exhausts one bound of every model, and samples the others. `ci/test --long models` runs all bounds in full.
//!
//! These tests run the `highwater-models` command, because a mutant is selected per process.

use std::process::Command;

/// Runs the command, and returns its stdout. Panics with its output if it fails.
fn models(arguments: &[&str]) -> String {
    let output = Command::new(
        std::env::var_os("CARGO_BIN_EXE_highwater-models").expect("Cargo runs the test"),
    )
    .args(arguments)
    .output()
    .expect("the command starts");
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{arguments:?}\n{stderr}{stdout}");
    stdout
}

/// Checks that `bound` passes in full, with its reachability checks, and that it violates a property if `mutant` is enabled.
fn exhaust(bound: &str, mutant: &str) {
    let report = models(&[bound]);
    assert!(
        report.contains("models: explored=1 left_out=0 failed=0 "),
        "{report}"
    );
    let report = models(&["--mutant", mutant, bound]);
    assert!(
        report.contains(&format!("caught by model {bound} (")),
        "{report}"
    );
}

macro_rules! exhaustive {
    ($($test:ident: $bound:literal, $mutant:literal;)+) => {
        const EXHAUSTED: &[&str] = &[$($bound),+];
        $(
            #[test]
            fn $test() {
                exhaust($bound, $mutant);
            }
        )+
    };
}

exhaustive! {
    one_log: "one-log-small", "AckBeforeAppend";
    replicas: "replicas-small", "ElectOutOfSync";
    offsets: "offsets-small", "CommitBeforeHighWatermark";
    groups: "groups-small", "CommitOfAnybody";
    consumer_groups: "consumer-groups", "ConsumerAssignedBeforeRevoked";
    streams_groups: "streams-groups", "StreamsAssignedBeforeRevoked";
    share_groups: "share-groups-small", "ShareLockIgnored";
    transactions: "transactions-small", "T12StableBeyondFirst";
    tiering: "tiering", "LocalDeleteBeforeCommit";
    quorum: "quorum-small", "F07VoteBeforeStore";
    quorum_changes: "quorum-changes-small", "VoteWithoutJournal";
}

/// A bound's name starts with the name of its model.
#[test]
fn every_model_has_an_exhausted_bound() {
    for bound in models(&["--list"]).lines() {
        let is_of_model =
            |exhausted: &&str| bound.starts_with(exhausted.trim_end_matches("-small"));
        assert!(EXHAUSTED.iter().any(is_of_model), "{bound}");
    }
}

#[test]
fn a_few_walks_through_each_bound_violate_nothing() {
    let count = models(&["--list"]).lines().count();
    let report = models(&["--glance"]);
    let summary = format!("models: explored={count} left_out=0 failed=0 ");
    assert!(count > 0 && report.contains(&summary), "{report}");
}
