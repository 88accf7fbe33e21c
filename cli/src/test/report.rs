//! The result of a test, as text, JSON, JUnit XML and a timeline.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use highwater_testkit::{Action, Counts, Warning};
use serde_json::{Value, json};

use super::Options;
use super::cause::Cause;
use super::gateway::Gateway;
use super::judge::{Coverage, Stop};
use super::options::{FaultKind, name_of};
use super::plan::Planned;
use crate::out::{Failure, Format, Out, escape};

/// The text has at most this many lines of a record's story. The timeline has all.
const STORY_LINES: usize = 30;

#[derive(Debug)]
pub(super) struct Report {
    pub(super) out: PathBuf,
    pub(super) warnings: Vec<Warning>,
    pub(super) faults: Vec<(Duration, FaultKind, String)>,
    /// Faults whose request did not come.
    pub(super) unreached: Vec<Planned>,
    /// Faults for which the time or the input did not suffice.
    pub(super) untried: Vec<Planned>,
    /// What the program has logged about the record of a violation.
    pub(super) log_lines: Vec<String>,
    seed: u64,
    guarantee: String,
    program: String,
    /// How a fault that has not struck names each program.
    subjects: Vec<String>,
    format: Format,
    is_out_temporary: bool,
}

/// What is known only at the end.
struct Outcome<'a> {
    result: Result<(), Stop>,
    heading: String,
    message: String,
    time: Duration,
    story: Vec<(Duration, String)>,
    counts: Counts,
    commit_interval: Option<Duration>,
    coverage: Coverage,
    cause: Option<Cause>,
    last_output: &'a [(String, Vec<String>)],
}

impl Report {
    pub(super) fn new(options: &Options, seed: u64, out: PathBuf) -> Self {
        let guarantee = match options.writes.is_empty() {
            true => "the check".to_owned(),
            false => name_of(&options.expect) + if options.ordered { " in order" } else { "" },
        };
        Self {
            out,
            warnings: Vec::new(),
            faults: Vec::new(),
            unreached: Vec::new(),
            untried: Vec::new(),
            log_lines: Vec::new(),
            seed,
            guarantee,
            program: Vec::from_iter(
                options
                    .programs
                    .iter()
                    .map(|program| program.command.join(" ".as_ref()).display().to_string()),
            )
            .join(", "),
            subjects: options
                .programs
                .iter()
                .map(|program| program.name.as_deref().unwrap_or("an instance").to_owned())
                .collect(),
            format: options.output,
            is_out_temporary: options.out.is_none(),
        }
    }

    /// Fails if faults were wanted and none struck, because a pass would then mean nothing. Warns if essential ones are missing.
    pub(super) fn require_faults(&mut self, options: &Options) -> Result<(), Stop> {
        let missing = Vec::from_iter(
            self.unreached
                .iter()
                .chain(&self.untried)
                // The warning `early-commit` covers that fault.
                .filter(|planned| {
                    planned.aim.is_essential() && planned.aim.action != Action::KillAtEarlyCommit
                }),
        );
        let advice = if options.input.is_some() && !options.reads.is_empty() {
            "give it more records, or put {n} into them"
        } else {
            "give it more work"
        };
        if self.faults.is_empty()
            && options
                .fault_kinds(true)
                .any(|kind| kind != FaultKind::AbortedInput)
        {
            return Err(Stop::Unknown(format!(
                "no fault could strike before the program finished: {advice}, or choose other --faults"
            )));
        }
        let Some(first) = missing.first().map(|planned| self.describe(planned)) else {
            return Ok(());
        };
        let message = format!(
            "{} essential faults found no request to strike, such as \"{first}\": {advice}",
            missing.len()
        );
        self.warnings.push(Warning::new("few-faults", message));
        Ok(())
    }

    /// Writes the files and prints the result. Returns the failure that gives the exit code.
    pub(super) fn finish(
        mut self,
        result: Result<(), Stop>,
        gateway: &Gateway,
        mut coverage: Coverage,
        cause: Option<Cause>,
        last_output: &[(String, Vec<String>)],
    ) -> Result<(), Failure> {
        let mut codes = BTreeSet::new();
        self.warnings.retain(|warning| codes.insert(warning.code));
        let (heading, message) = match &result {
            Ok(()) => (format!("Passed: {}", self.guarantee), String::new()),
            Err(Stop::Violation(finding)) => (
                format!("Failed: {} ({})", self.guarantee, finding.kind),
                finding.message.clone(),
            ),
            Err(Stop::Unknown(why)) => ("Unknown".to_owned(), why.clone()),
        };
        let (time, state) = (gateway.now(), &mut *gateway.state());
        if let Err(Stop::Violation(finding)) = &result {
            finding.id.iter().for_each(|id| state.timeline.focus(id));
        }
        state
            .timeline
            .finish(time, result.is_err().then_some((&heading, &message)));
        coverage.gaps.extend(
            self.untried
                .first()
                .filter(|first| !first.aim.is_essential())
                .map(|_| {
                    format!(
                        "{} less likely faults; a longer --duration tries them",
                        self.untried.len()
                    )
                }),
        );
        let outcome = Outcome {
            result,
            heading,
            message,
            time,
            story: state.timeline.story(),
            counts: state.application.counts(),
            commit_interval: state.application.commit_interval(),
            coverage,
            cause,
            last_output,
        };
        let is_kept = outcome.result.is_err() || !self.is_out_temporary;
        let (lines, document) = (
            self.lines(&outcome, is_kept),
            self.document(&outcome, is_kept),
        );
        if is_kept {
            self.write("report.json", &format!("{document:#}\n"));
            self.write("junit.xml", &self.junit(&outcome, &lines));
            self.write(
                "timeline.html",
                &state.timeline.to_html(
                    &format!("{}, seed {}", self.program, self.seed),
                    "real time",
                ),
            );
        } else {
            let _ = std::fs::remove_dir_all(&self.out);
        }
        // The exit code is the verdict, even if nothing reads the output.
        let mut out = Out::new(self.format);
        let printed = if out.is_json() {
            out.json(&document)
        } else {
            lines.iter().try_for_each(|line| out.text(line))
        };
        let _ = printed.and_then(|()| out.flush());
        outcome.result.map_err(|stop| match stop {
            Stop::Violation(_) => Failure::Told,
            Stop::Unknown(_) => Failure::Unknown,
        })
    }

    fn describe(&self, planned: &Planned) -> String {
        planned.describe(&self.subjects[planned.program])
    }

    fn write(&self, name: &str, content: &str) {
        let path = self.out.join(name);
        if let Err(error) = std::fs::write(&path, content) {
            crate::out::warn(&format!("cannot write {}: {error}", path.display()));
        }
    }

    fn lines(&self, outcome: &Outcome<'_>, is_kept: bool) -> Vec<String> {
        let mut lines = vec![outcome.heading.clone()];
        if let Some(Cause { text, advice, .. }) = &outcome.cause {
            lines.extend([
                format!("  Cause: {text}."),
                format!("  Usual fix: {advice}"),
            ]);
        }
        lines.extend(
            outcome
                .result
                .is_err()
                .then(|| format!("  {}", outcome.message)),
        );
        lines.extend(
            outcome
                .story
                .iter()
                .take(STORY_LINES)
                .map(|(time, text)| format!("  {:8.3} s  {text}", time.as_secs_f64())),
        );
        if !self.log_lines.is_empty() {
            lines.push("The program's log about this record:".to_owned());
            lines.extend(self.log_lines.iter().map(|line| format!("  {line}")));
        }
        if let Err(Stop::Unknown(_)) = outcome.result {
            for (name, output) in outcome.last_output {
                lines.push(format!(
                    "Last output of {name}:{}",
                    if output.is_empty() { " none" } else { "" }
                ));
                lines.extend(
                    output
                        .iter()
                        .map(|line| format!("  {}", line.replace('\t', "    "))),
                );
            }
        }
        lines.extend(
            self.warnings
                .iter()
                .map(|warning| format!("Warning ({}): {}", warning.code, warning.message)),
        );
        lines.extend(self.figures(outcome));
        lines.extend(is_kept.then(|| format!("Logs: {}", self.out.join("*.log").display())));
        lines.extend(
            is_kept.then(|| format!("Timeline: {}", self.out.join("timeline.html").display())),
        );
        lines
    }

    fn figures(&self, outcome: &Outcome<'_>) -> Vec<String> {
        let (mut lines, coverage) = (Vec::new(), &outcome.coverage);
        let mut kinds: BTreeMap<FaultKind, usize> = BTreeMap::new();
        self.faults
            .iter()
            .for_each(|(_, kind, _)| *kinds.entry(*kind).or_default() += 1);
        let kinds = Vec::from_iter(
            kinds
                .iter()
                .map(|(kind, count)| format!("{count} {}", name_of(kind))),
        );
        let (
            Counts {
                restarts,
                assignments,
                redeliveries,
                errors,
                ..
            },
            (input, output),
        ) = (
            outcome.counts,
            (coverage.input_records, coverage.output_records),
        );
        lines.push(format!(
            "Faults: {}",
            if kinds.is_empty() {
                "none".to_owned()
            } else {
                kinds.join(", ")
            }
        ));
        lines.push(format!(
            "Records: {input} in, {output} out, {redeliveries} redelivered"
        ));
        lines.extend(coverage.topics.iter().map(|topic| {
            format!(
                "  {} ({}): {} records, {} received, {} sent",
                topic.name, topic.role, topic.records, topic.delivered, topic.sent
            )
        }));
        lines.push(format!(
            "Program: {restarts} restarts, {assignments} assignments, {errors} error responses"
        ));
        if outcome.result.is_ok() {
            lines.extend(coverage.gaps.iter().map(|gap| format!("Not tried: {gap}")));
        }
        lines.push(format!(
            "Seed {}, {:.0} s",
            self.seed,
            outcome.time.as_secs_f64()
        ));
        lines
    }

    fn document(&self, outcome: &Outcome<'_>, is_kept: bool) -> Value {
        let seconds = |time: &Duration| time.as_millis() as f64 / 1e3;
        let (verdict, violation) = match &outcome.result {
            Ok(()) => ("passed", None),
            Err(Stop::Violation(finding)) => ("violation", Some(finding)),
            Err(Stop::Unknown(_)) => ("unknown", None),
        };
        let story = Value::from_iter(
            outcome
                .story
                .iter()
                .map(|(time, text)| json!({"seconds": seconds(time), "text": text})),
        );
        let aims =
            |aims: &[Planned]| Value::from_iter(aims.iter().map(|planned| self.describe(planned)));
        json!({
            "verdict": verdict,
            "summary": outcome.heading,
            "seed": self.seed,
            "seconds": seconds(&outcome.time),
            "violation": violation.map(|finding| json!({
                "kind": finding.kind.to_string(),
                "cause": outcome.cause,
                "message": finding.message,
                "record": finding.id.as_deref().map(String::from_utf8_lossy),
                "story": story,
                "log": self.log_lines,
            })),
            "reason": (verdict == "unknown").then_some(&outcome.message),
            "warnings": Value::from_iter(self.warnings.iter().map(|warning| json!({"code": warning.code, "message": warning.message}))),
            "faults": Value::from_iter(self.faults.iter().map(|(time, kind, text)| json!({"seconds": seconds(time), "kind": name_of(kind), "text": text}))),
            "unreached_faults": aims(&self.unreached),
            "untried_faults": aims(&self.untried),
            "commit_interval_seconds": outcome.commit_interval.as_ref().map(seconds),
            "topics": outcome.coverage.topics,
            "not_tried": outcome.coverage.gaps,
            "counts": {
                "input_records": outcome.coverage.input_records,
                "output_records": outcome.coverage.output_records,
                "redeliveries": outcome.counts.redeliveries,
                "restarts": outcome.counts.restarts,
                "assignments": outcome.counts.assignments,
                "error_responses": outcome.counts.errors,
            },
            "last_output": Value::from_iter(outcome.last_output.iter().map(|(_, lines)| lines.clone())),
            "out": is_kept.then(|| self.out.to_string_lossy()),
        })
    }

    fn junit(&self, outcome: &Outcome<'_>, lines: &[String]) -> String {
        let (text, message) = (
            Vec::from_iter(lines.iter().map(|line| xml(line))).join("\n"),
            xml(&outcome.message),
        );
        let (failures, errors, body) = match &outcome.result {
            Ok(()) => (0, 0, format!("<system-out>{text}</system-out>")),
            Err(Stop::Violation(finding)) => (
                1,
                0,
                format!(
                    r#"<failure type="{}" message="{message}">{text}</failure>"#,
                    finding.kind
                ),
            ),
            Err(Stop::Unknown(_)) => (
                0,
                1,
                format!(r#"<error type="unknown" message="{message}">{text}</error>"#),
            ),
        };
        let (time, program, name) = (
            outcome.time.as_secs_f64(),
            xml(&self.program),
            xml(&self.guarantee),
        );
        format!(
            r#"<?xml version="1.0" encoding="UTF-8"?>
<testsuites>
  <testsuite name="highwater test" tests="1" failures="{failures}" errors="{errors}" time="{time:.3}">
    <testcase classname="{program}" name="{name}" time="{time:.3}">
      {body}
    </testcase>
  </testsuite>
</testsuites>
"#
        )
    }
}

/// Escapes text for XML, which has no way to represent control characters or U+FFFE and U+FFFF.
fn xml(text: &str) -> String {
    quick_xml::escape::escape(escape(text))
        .replace('\u{fffe}', "\\u{fffe}")
        .replace('\u{ffff}', "\\u{ffff}")
}
