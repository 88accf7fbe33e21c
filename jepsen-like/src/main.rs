//! A black-box fault harness for any Kafka cluster.
//!
//! `run` drives other people's clients against real broker processes, injects faults, and records
//! a history. `check` and `report` read only that history. The package shares no code with the
//! broker, so that one mistake cannot be made on both sides.
//!
//! This crate is internal to Highwater. Any release may change it.

mod admin;
mod check;
mod client;
mod history;
mod nemesis;
mod options;
mod random;
mod report;
mod run;
mod system;
mod workload;

use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::sync::{Mutex, MutexGuard, PoisonError};

use clap::{Parser, Subcommand, ValueEnum};

use crate::history::History;

type Result<T, E = Box<dyn std::error::Error + Send + Sync>> = std::result::Result<T, E>;

const UNKNOWN: u8 = 2;

/// A black-box fault harness for any Kafka cluster
#[derive(Parser)]
#[command(
    version,
    after_help = "Exit code 0: valid. 1: an anomaly was found. 2: unknown, or the harness failed."
)]
struct Arguments {
    #[command(subcommand)]
    action: Action,
    /// The format of the verdict on stdout
    #[arg(long, global = true, default_value = "text")]
    output: Output,
}

#[derive(Subcommand)]
enum Action {
    /// Run a workload under faults, check its history, and write a report
    Run(Box<options::Options>),
    /// Check the history in DIR again
    Check { dir: PathBuf },
    /// Check the history in DIR, and write DIR/report.html
    Report { dir: PathBuf },
}

#[derive(Clone, Copy, ValueEnum)]
enum Output {
    Text,
    Json,
}

/// Locks a mutex even if a thread panicked with it, because cleaning up must still work then.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Writes a line to stderr. Unlike `eprintln!`, it does not panic once the terminal is gone.
fn say(text: &str) {
    let _ = writeln!(std::io::stderr(), "{}", report::printable(text));
}

fn conclude(directory: &Path, with_report: bool, output: Output) -> Result<u8> {
    let history = History::load(directory)?;
    let findings = check::check(&history);
    if with_report {
        let path = directory.join("report.html");
        std::fs::write(&path, report::html(&history, &findings))
            .map_err(|error| format!("cannot write {}: {error}", path.display()))?;
        say(&format!("report: {}", path.display()));
    }
    let text = match output {
        Output::Text => report::text(&findings),
        Output::Json => serde_json::to_string(&findings)?,
    };
    writeln!(std::io::stdout(), "{text}")?;
    Ok(findings.verdict as u8)
}

fn act(arguments: &Arguments) -> Result<u8> {
    match &arguments.action {
        Action::Check { dir } => conclude(dir, false, arguments.output),
        Action::Report { dir } => conclude(dir, true, arguments.output),
        Action::Run(options) => {
            run::run(options)?;
            if options.parent_namespaces.is_some() {
                // The parent process checks the history, once the cluster is gone.
                return Ok(0);
            }
            conclude(&options.out, true, arguments.output)
        }
    }
}

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    // A panic must give "unknown" like any other failure of the harness, not exit code 101.
    let result = std::panic::catch_unwind(|| act(&arguments));
    ExitCode::from(result.unwrap_or(Ok(UNKNOWN)).unwrap_or_else(|error| {
        say(&format!("error: {error}"));
        let is_child =
            matches!(&arguments.action, Action::Run(run) if run.parent_namespaces.is_some());
        if matches!(arguments.output, Output::Json) && !is_child {
            let verdict = serde_json::json!({"verdict": "unknown", "reason": error.to_string()});
            let _ = writeln!(std::io::stdout(), "{verdict}");
        }
        UNKNOWN
    }))
}
