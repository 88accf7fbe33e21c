//! Turns a failing script into a report: shrinks it, saves it, and writes its timeline.

use std::fmt;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use serde::Serialize;

use super::isolate::{Outcome, Recording, STUCK};
use super::shrink::shrink;
use super::{Failure, Script};
use crate::library::timeline::printable;

/// The report lists at most this many faults. The timeline has all.
const LISTED_FAULTS: usize = 20;
const STORY_LINES: usize = 30;

/// A failed seed, after shrinking. Its `Display` is the text that a failing test prints.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Report {
    /// The first seed that failed.
    pub seed: u64,
    /// The property that does not hold, and the evidence.
    pub failure: Failure,
    /// The faults of the shrunk run, in words, with their virtual times.
    pub faults: Vec<(Duration, String)>,
    /// The saved run, for `HIGHWATER_REPLAY`.
    pub script: PathBuf,
    /// The timeline, an HTML file.
    pub timeline: PathBuf,
    /// What happened to the record that shows the failure.
    story: Vec<(Duration, String)>,
    /// The lines that follow the faults: how to replay the run, and anything that went wrong with the report.
    advice: Vec<String>,
    shrink_runs: u64,
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "seed {} failed: {}", self.seed, self.failure.property)?;
        writeln!(f, "  {}", printable(&self.failure.what))?;
        // A key that repeats has a long story, of which the part around the fault matters.
        let fault = self
            .story
            .iter()
            .position(|(_, text)| text.starts_with("fault: "));
        let omitted = self.story.len().saturating_sub(STORY_LINES);
        let first = fault
            .unwrap_or(0)
            .saturating_sub(STORY_LINES / 3)
            .min(omitted);
        for (time, text) in self.story.iter().skip(first).take(STORY_LINES) {
            writeln!(f, "  {:8.3} s  {}", time.as_secs_f64(), printable(text))?;
        }
        if omitted > 0 {
            writeln!(f, "  The timeline has {omitted} more lines of this key.")?;
        }
        match self.shrink_runs {
            0 => write!(f, "Faults:")?,
            runs => write!(f, "Faults that remain after shrinking ({runs} runs):")?,
        }
        if self.faults.is_empty() {
            write!(f, " none")?;
        }
        for (time, words) in self.faults.iter().take(LISTED_FAULTS) {
            write!(
                f,
                "\n  at {:.3} s: {}",
                time.as_secs_f64(),
                printable(words)
            )?;
        }
        if let more @ 1.. = self.faults.len().saturating_sub(LISTED_FAULTS) {
            write!(f, "\n  and {more} more")?;
        }
        self.advice
            .iter()
            .try_for_each(|line| write!(f, "\n{line}"))
    }
}

impl std::error::Error for Report {}

/// How to investigate a failure.
pub(crate) struct Investigation<'a> {
    pub(crate) shrink_runs: u64,
    /// The files are named after this path, with the extensions `json` and `html`.
    pub(crate) path: PathBuf,
    /// Returns the command that replays a saved script, given its shell-quoted path.
    pub(crate) replay_command: &'a dyn Fn(&str) -> String,
}

impl Investigation<'_> {
    pub(crate) fn report<S: Clone + Serialize + Sync, T>(
        self,
        script: Script<S>,
        failure: Failure,
        run: impl Fn(&Script<S>, Recording) -> Outcome<T> + Sync,
    ) -> Report {
        let mut report = Report {
            seed: script.seed,
            failure,
            faults: Vec::new(),
            script: self.path.with_added_extension("json"),
            timeline: self.path.with_added_extension("html"),
            story: Vec::new(),
            advice: Vec::new(),
            shrink_runs: 0,
        };
        // Each further run would block a thread for as long.
        let is_stuck = report.failure.property == STUCK;
        let is_same = |found: &Failure| found.is_like(&report.failure);
        let fails = |script: &Script<S>| {
            run(script, Recording::default())
                .failure
                .as_ref()
                .is_some_and(is_same)
        };
        let max_runs = if is_stuck { 0 } else { self.shrink_runs };
        if max_runs > 0 && !script.steps.is_empty() {
            let Failure { property, what } = &report.failure;
            announce(format_args!(
                "{} failed: {property}\n  {}\nShrinking it to the faults that matter.",
                printable(&script.title()),
                printable(what)
            ));
        }
        let mut printed = Instant::now();
        let (script, runs) = shrink(script, max_runs, fails, |runs, steps| {
            if printed.elapsed() > Duration::from_secs(10) {
                printed = Instant::now();
                announce(format_args!(
                    "shrinking seed {}: {steps} steps left after {runs} of at most {max_runs} runs",
                    report.seed
                ));
            }
        });
        report.shrink_runs = runs;
        let json =
            serde_json::to_string_pretty(&script).expect("a script has only string keys") + "\n";
        report.advice.push(match write(&report.script, &json) {
            Ok(()) => {
                let path = report.script.to_string_lossy();
                let word = shlex::try_quote(&path).expect("the path of a written file has no NUL");
                format!("Replay: {}", (self.replay_command)(&word))
            }
            Err(error) => error,
        });
        if is_stuck {
            return report;
        }
        let recorded = run(
            &script,
            Recording {
                timeline: true,
                trace: None,
            },
        );
        match recorded.failure.filter(|found| found.is_like(&report.failure)) {
            Some(failure) => report.failure = failure,
            None => report.advice.push(
                "Warning: the same run did not fail in this way again, so the timeline may not show the failure. The code under test is \
                 not deterministic: look for state that outlives a run, threads, real files or sockets, and `select!` without `--cfg tokio_unstable`."
                    .to_owned(),
            ),
        }
        if let Some(timeline) = recorded.timeline {
            let html = timeline.to_html(&script.title(), "virtual time");
            (report.faults, report.story) = (timeline.faults().to_vec(), timeline.story());
            let written = write(&report.timeline, &html);
            report.advice.push(
                written
                    .err()
                    .unwrap_or_else(|| format!("Timeline: {}", report.timeline.display())),
            );
        }
        report
    }
}

/// The test harness would keep what `eprintln!` prints until the test has ended.
fn announce(text: fmt::Arguments<'_>) {
    let _ = writeln!(std::io::stderr().lock(), "{text}");
}

fn write(path: &Path, text: &str) -> Result<(), String> {
    let written = path
        .parent()
        .map_or(Ok(()), std::fs::create_dir_all)
        .and_then(|()| std::fs::write(path, text));
    written.map_err(|error| format!("Cannot write {}: {error}", path.display()))
}

/// Returns `HIGHWATER_OUTPUT_DIR`, or else `highwater-sim` in the Cargo target directory of the running program.
pub(crate) fn output_directory() -> PathBuf {
    if let Some(directory) =
        std::env::var_os("HIGHWATER_OUTPUT_DIR").filter(|directory| !directory.is_empty())
    {
        return directory.into();
    }
    let program = std::env::current_exe().unwrap_or_default();
    let target = program
        .ancestors()
        .find(|directory| directory.join(".rustc_info.json").is_file());
    target
        .unwrap_or_else(|| Path::new("target"))
        .join("highwater-sim")
}
