//! Runs the user's `--check` command.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use highwater_batches::Record;
use highwater_io_real::clock;
use serde_json::Value;

use super::Run;
use super::judge::{Finding, Stop};
use super::process::{ProcessGroup, tail};
use crate::record_json;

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
    let (out, topic) = (
        &run.report.out,
        run.options.reads.as_ref().map_or("", |(name, _)| name),
    );
    let input = write_records(
        &out.join("input.jsonl"),
        run.feed
            .state()
            .records
            .iter()
            .map(|fed| (topic, fed.partition, &fed.record)),
    )?;
    let output = write_records(&out.join("output.jsonl"), run.judge.output.records())?;
    let log = write_records(&out.join("check.log"), std::iter::empty())?;
    let values = [
        (
            "{bootstrap}",
            "KAFKA_BOOTSTRAP_SERVERS",
            run.sandbox.bootstrap_servers().into(),
        ),
        ("{dir}", "HIGHWATER_DIR", run.supervisor.scratch.clone()),
        ("{input}", "HIGHWATER_INPUT", input),
        ("{output}", "HIGHWATER_OUTPUT", output),
    ];
    let script = values
        .iter()
        .fold(script.clone(), |script, (placeholder, _, value)| {
            script.replace(placeholder, &shell_quoted(&value.to_string_lossy()))
        });
    let mut command = Command::new("/bin/sh");
    command
        .args(["-c", &script])
        .envs(values.iter().map(|(_, name, value)| (name, value)));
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
        Some(0) => Ok(None),
        // A shell reports a command that a signal has killed as 128 plus the signal.
        Some(code @ ..=128) if !NO_VERDICT.contains(&code) => Ok(Some(Failed {
            finding: Finding {
                kind: "check failed".to_owned(),
                message,
                id: None,
            },
            lines,
        })),
        _ => Err(Stop::Unknown(message)),
    }
}

/// Writes records as `highwater consume --output json` does, and returns the file's absolute path.
fn write_records<'a>(
    path: &Path,
    records: impl Iterator<Item = (&'a str, i32, &'a Record)>,
) -> Result<PathBuf, Stop> {
    let lines = records.map(|(topic, partition, record)| {
        let mut document = record_json::document(record);
        document.extend([
            ("topic".to_owned(), topic.into()),
            ("partition".to_owned(), partition.into()),
        ]);
        Value::from(document).to_string() + "\n"
    });
    let written =
        std::fs::write(path, String::from_iter(lines)).and_then(|()| std::path::absolute(path));
    written.map_err(|error| Stop::Unknown(format!("cannot write {}: {error}", path.display())))
}

fn shell_quoted(word: &str) -> String {
    match word
        .chars()
        .all(|letter| letter.is_ascii_alphanumeric() || "/._-:,".contains(letter))
    {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}
