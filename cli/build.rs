//! Sets `HIGHWATER_COMMIT`, the commit that `highwater --version` names.

use std::path::Path;
use std::process::Command;

fn git(arguments: &[&str]) -> Option<String> {
    let output = Command::new("git").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}

/// Returns the checked-out commit. A source archive has none, even if it is unpacked inside another repository.
fn commit() -> Option<String> {
    git(&["ls-files", "--error-unmatch", "build.rs"])?;
    // The reflog changes with every commit, also after the refs are packed.
    for name in ["HEAD", "logs/HEAD"] {
        let path = git(&["rev-parse", "--git-path", name])?;
        if Path::new(&path).exists() {
            println!("cargo::rerun-if-changed={path}");
        }
    }
    git(&["rev-parse", "--short=7", "HEAD"])
}

fn main() {
    println!("cargo::rerun-if-env-changed=HIGHWATER_COMMIT");
    let commit = std::env::var("HIGHWATER_COMMIT").ok().or_else(commit);
    println!(
        "cargo::rustc-env=HIGHWATER_COMMIT={}",
        commit.as_deref().unwrap_or("unknown")
    );
}
