//! A bounded run of every model. `ci/test --long models` explores them in full.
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

#[test]
fn no_model_is_broken_at_a_glance() {
    let count = models(&["--list"]).lines().count();
    let report = models(&["--glance"]);
    let summary = format!("models: explored={count} left_out=0 failed=0 ");
    assert!(count > 0 && report.contains(&summary), "{report}");
}

#[test]
fn the_canary_mutant_is_caught() {
    let report = models(&["--mutant", "AckBeforeAppend", "one-log"]);
    assert!(report.contains("caught by model one-log"), "{report}");
}
