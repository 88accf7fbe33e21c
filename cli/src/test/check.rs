//! Runs the user's `--check` command.

use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_batches::Record;
use highwater_io_real::clock;
use highwater_testkit::Partition;

use super::Run;
use super::codec::Codec;
use super::judge::{Finding, Problem, Stop};
use super::process::{ProcessGroup, tail};
use crate::record_json;
use crate::sandbox::Variables;

/// Exit codes that say nothing about the program: the usual one for "trouble", and the shell's for a command that it cannot run.
const NO_VERDICT: [i32; 3] = [2, 126, 127];

/// A check that has failed.
#[derive(Clone, Debug)]
pub(super) struct Failed {
    pub(super) finding: Finding,
    /// Its last lines of output.
    pub(super) lines: Vec<String>,
}

/// Returns `None` if the check passes, or if there is none.
pub(super) async fn run(run: &mut Run<'_>) -> Result<Option<Failed>, Stop> {
    let Some(script) = &run.options.check else {
        return Ok(None);
    };
    let log = write_records(
        &run.report.out.join("check.log"),
        run.codec,
        std::iter::empty(),
    )?;
    let mut command = write_files(run)?.shell(script);
    let mut process = ProcessGroup::start(&mut command, &log)
        .map_err(|error| Stop::Unknown(format!("cannot run the check: {error}")))?;
    let deadline = clock::mono() + run.options.timeout;
    let status = loop {
        match process.status() {
            Some(status) => break status,
            None if clock::mono() > deadline => {
                return Err(Stop::Unknown(format!(
                    "the check did not finish within {:?}",
                    run.options.timeout
                )));
            }
            None => run.supervisor.sleep(Duration::from_millis(10)).await?,
        }
    };
    let lines = tail(&log);
    let message = format!(
        "the check failed ({status}): {}",
        lines
            .iter()
            .rfind(|line| !line.trim().is_empty())
            .map_or("it printed nothing", |line| line)
    );
    match status.code() {
        Some(0) => {
            run.judge.check_passed_at = Some(run.gateway.now());
            Ok(None)
        }
        // The check of a program that only produces cannot be tried before the faults, because the program has not finished then.
        _ if run.options.is_source() && has_crashed(&lines) => Err(Stop::Unknown(format!(
            "{message}; it ended with an uncaught exception, so mend --check"
        ))),
        // A shell reports a command that a signal has killed as 128 plus the signal.
        Some(code @ ..=128) if !NO_VERDICT.contains(&code) => Ok(Some(Failed {
            finding: Finding::new(Problem::Check, message, run.judge.named_record(&lines)),
            lines,
        })),
        _ => Err(Stop::Unknown(message)),
    }
}

/// Returns true if the output is that of an uncaught exception, other than a failed assertion, in Python, Node.js or Java.
fn has_crashed(lines: &[String]) -> bool {
    let is_frame = |line: &String| {
        ["  File \"", "    at ", "\tat "]
            .iter()
            .any(|start| line.starts_with(start))
    };
    lines.iter().any(is_frame) && !lines.iter().any(|line| line.contains("Assertion"))
}

/// Writes the records for the check, and returns the values that name their files.
fn write_files(run: &Run<'_>) -> Result<Variables, Stop> {
    let (out, feed, output) = (&run.report.out, run.feed.state(), &run.judge.output);
    let inputs = feed.records.iter().map(|fed| (&fed.partition, &fed.record));
    let input = write_records(&out.join("input.jsonl"), run.codec, inputs)?;
    let results = write_records(
        &out.join("output.jsonl"),
        run.codec,
        output
            .results()
            .map(|stored| (&stored.partition, &stored.record)),
    )?;
    let directory = input.with_file_name("topics");
    std::fs::create_dir_all(&directory).map_err(|error| {
        Stop::Unknown(format!("cannot create {}: {error}", directory.display()))
    })?;
    // A client can send any name, but no topic has a slash.
    for topic in run
        .judge
        .topics()
        .iter()
        .filter(|topic| !topic.contains('/'))
    {
        write_records(
            &directory.join(format!("{topic}.jsonl")),
            run.codec,
            run.judge.records_of(&feed, topic).into_iter(),
        )?;
    }
    Ok(run
        .supervisor
        .variables(&run.sandbox.bootstrap_servers())
        .with("{input}", "HIGHWATER_INPUT", input.display())
        .with("{output}", "HIGHWATER_OUTPUT", results.display())
        .with("{topics}", "HIGHWATER_TOPICS", directory.display()))
}

/// Writes records as `highwater consume --output json` does, and returns the file's absolute path.
fn write_records<'a>(
    path: &Path,
    codec: &Codec,
    records: impl Iterator<Item = (&'a Partition, &'a Record)>,
) -> Result<PathBuf, Stop> {
    let lines = records.map(|((topic, partition), record)| {
        let mut document = record_json::document(record);
        document.extend([
            ("topic".to_owned(), topic.as_str().into()),
            ("partition".to_owned(), (*partition).into()),
        ]);
        codec.decode(record).append_to(document) + "\n"
    });
    let written =
        std::fs::write(path, String::from_iter(lines)).and_then(|()| std::path::absolute(path));
    written.map_err(|error| Stop::Unknown(format!("cannot write {}: {error}", path.display())))
}
