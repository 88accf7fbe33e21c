//! What the harness builds around the brokers: namespaces, a network, disks and a proxy.

pub(crate) mod cluster;
pub(crate) mod disk;
pub(crate) mod network;
pub(crate) mod proxy;
pub(crate) mod sandbox;

use std::path::Path;
use std::process::{Command, Stdio};

use crate::Result;

/// Runs a command to its end, and returns its stdout.
pub(crate) fn output(command: &mut Command) -> Result<String> {
    let program = command.get_program().display().to_string();
    let done = command
        .output()
        .map_err(|error| format!("cannot run `{program}`: {error}"))?;
    if !done.status.success() {
        let stderr = String::from_utf8_lossy(&done.stderr);
        let lines: Vec<_> = stderr.lines().collect();
        let tail = lines[lines.len().saturating_sub(4)..].join("; ");
        Err(format!("`{program}` failed ({}): {tail}", done.status))?;
    }
    Ok(String::from_utf8_lossy(&done.stdout).trim().to_owned())
}

/// Returns a command whose words are separated by spaces.
pub(crate) fn command(line: &str) -> Command {
    let mut words = line.split(' ');
    let mut command = Command::new(words.next().unwrap_or_default());
    command.args(words).stdin(Stdio::null());
    command
}

pub(crate) fn is_installed(program: &str) -> bool {
    if program.contains('/') {
        return Path::new(program).is_file();
    }
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).any(|directory| directory.join(program).is_file())
}

/// Opens a log file for a child's output.
pub(crate) fn log_file(path: &Path) -> Result<std::fs::File> {
    Ok(std::fs::File::options()
        .create(true)
        .append(true)
        .open(path)?)
}
