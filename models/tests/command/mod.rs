//! Runs the `highwater-models` command, because a mutant is selected per process.

use std::process::Command;

/// Runs the command, and returns its stdout. Panics with its output if it fails.
pub(crate) fn models(arguments: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_highwater-models"))
        .args(arguments)
        .output()
        .expect("the command starts");
    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{arguments:?}\n{stderr}{stdout}");
    stdout
}

/// Checks that `bound` passes in full, with its reachability checks, and that it violates a property if `mutant` is enabled.
pub(crate) fn exhaust(bound: &str, mutant: &str) {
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
