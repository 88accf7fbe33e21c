//! Concludes from a record's history why it was lost or duplicated.
//!
//! A cause states only what the requests show. The advice names a behaviour, and a setting only as an example, because clients differ.

mod duplicate;
mod loss;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use highwater_testkit::delivery::Kind;
use highwater_testkit::{Event, quoted};

use super::Options;
use super::judge::{ABORT_MARKER, Finding, Problem};

const COMMIT_LATER: &str = "Commit an offset only after every write for its record is acknowledged, also at a shutdown or a rebalance. Automatic commits usually do not wait for that. With several workers, commit only up to the oldest unfinished record.";
const BE_IDEMPOTENT: &str = "Store the record's ID or offset atomically with its effect, skip a record that is already stored, and commit only after that. If the effect is missing and not repeated, the program has committed the record too early.";
const SKIP_ABORTED: &str = "If your input has no transactions, add --skip-faults aborted-input.";

#[derive(Debug)]
pub(super) struct Step {
    pub(super) time: Duration,
    pub(super) instance: usize,
    pub(super) topic: String,
    pub(super) event: Event,
}

impl Step {
    fn is_delivery(&self) -> bool {
        matches!(self.event, Event::Delivered(..))
    }

    fn is_send(&self) -> bool {
        matches!(self.event, Event::Sent { .. })
    }

    pub(super) fn is_rejection(&self) -> bool {
        matches!(self.event, Event::Rejected(_))
    }

    /// Returns true for a send, and for its outcome.
    fn is_write(&self) -> bool {
        !self.is_delivery() && self.event != Event::Committed
    }
}

#[derive(Default, Debug)]
pub(super) struct History {
    /// By record ID.
    pub(super) steps: BTreeMap<Bytes, Vec<Step>>,
    /// When the instances' processes ended.
    pub(super) exits: Vec<(Duration, usize)>,
    /// The topics that the program had written when a fault first rejected one of its records.
    pub(super) topics_before_rejection: Option<BTreeSet<String>>,
}

impl History {
    pub(super) fn of(&self, id: &[u8]) -> &[Step] {
        self.steps.get(id).map_or(&[], Vec::as_slice)
    }

    /// Returns the IDs that were sent to a topic with different values, although they were not redelivered or rejected. `counts` chooses among the
    /// pairs of consecutive sends.
    pub(super) fn with_several_values(
        &self,
        topic: &str,
        counts: impl Fn(&Step, &Step) -> bool,
    ) -> Vec<&Bytes> {
        let differs = |steps: &[Step]| {
            let until = redelivery(steps).map_or(Duration::MAX, |(_, again)| again.time);
            let rejection = steps.iter().find(|step| step.is_rejection());
            let until = rejection.map_or(until, |step| step.time.min(until));
            let sends = steps
                .iter()
                .filter(|step| step.is_send() && step.topic == topic && step.time < until);
            sends
                .clone()
                .zip(sends.skip(1))
                .any(|(one, next)| one.event != next.event && counts(one, next))
        };
        self.steps
            .iter()
            .filter(|(_, steps)| differs(steps))
            .map(|(id, _)| id)
            .collect()
    }

    /// Returns when the process that took a step ended.
    pub(super) fn end_after(&self, step: &Step) -> Duration {
        self.exits
            .iter()
            .find(|(time, instance)| *instance == step.instance && *time >= step.time)
            .map_or(Duration::MAX, |(time, _)| *time)
    }
}

/// Returns the first two deliveries of one offset.
fn redelivery(steps: &[Step]) -> Option<(&Step, &Step)> {
    let mut deliveries = steps
        .iter()
        .enumerate()
        .filter(|(_, step)| step.is_delivery());
    deliveries.find_map(|(index, again)| {
        Some((
            steps[..index]
                .iter()
                .find(|step| (&step.topic, &step.event) == (&again.topic, &again.event))?,
            again,
        ))
    })
}

#[derive(Debug, serde::Serialize)]
pub(super) struct Cause {
    /// A stable name, such as `commit-before-write`.
    pub(super) code: &'static str,
    pub(super) text: String,
    pub(super) advice: String,
}

fn cause(code: &'static str, text: String, advice: impl Into<String>) -> Cause {
    Cause {
        code,
        text,
        advice: advice.into(),
    }
}

/// A violation, and what is known about it.
pub(super) struct Case<'a> {
    pub(super) options: &'a Options,
    pub(super) history: &'a History,
    pub(super) finding: &'a Finding,
    pub(super) faults: &'a [(Duration, String)],
    pub(super) aborted: &'a BTreeSet<Bytes>,
    pub(super) check_passed_at: Option<Duration>,
}

impl Case<'_> {
    fn steps(&self) -> &[Step] {
        self.finding
            .id
            .as_ref()
            .map_or(&[], |id| self.history.of(id))
    }

    fn record(&self) -> String {
        self.finding
            .id
            .as_deref()
            .map_or_else(|| "a record".to_owned(), quoted)
    }

    fn actor(&self, step: &Step) -> String {
        self.options.instance_name(step.instance)
    }

    pub(super) fn explain(&self) -> Cause {
        let record = self.record();
        let found = match self.finding.kind {
Problem::Delivery(Kind::Lost) => self.loss(),
Problem::Delivery(Kind::Duplicated) => self.duplicate(),
Problem::Check => Some(self.failed_check()),
Problem::Aborted => Some(self.aborted_input()),
Problem::Delivery(Kind::Reordered) => Some(cause("reordered", format!("a later record with the same key was written before {record}"),
"Process the records of one key in turn, and do not let a write overtake an earlier one that is retried.")),
Problem::Delivery(_) => Some(cause("unknown-id", format!("the program wrote {record}, and no input record has that ID"),
"Keep the input's ID in the output. If the program writes other records on purpose, use --match-output or --check.")),
Problem::Fencing => Some(cause("shared-transactional-id", "running instances use one transactional ID, so each aborts the other's transactions".to_owned(),
"Use one ID for each instance if the client sends its group's generation with the offsets (KIP-447), and otherwise one for each input partition.")),
Problem::Malformed => Some(cause("poison-record", "the program exits on a record that it cannot parse, and receives that record again after each restart".to_owned(),
"Catch the error, write the record to a dead-letter topic or skip it, and commit its offset.")),
};
        found.unwrap_or_else(|| {
            cause(
                "unexplained",
                format!("the requests do not show what went wrong with {record}"),
                "Compare the record's story below with the program's own log.",
            )
        })
    }

    fn aborted_input(&self) -> Cause {
        match self.finding.id.as_deref() {
            Some(ABORT_MARKER) => cause(
                "transaction-marker",
                "the client library delivered a transaction marker as if it were a record"
                    .to_owned(),
                format!("Use a client, or a version, that supports transactions. {SKIP_ABORTED}"),
            ),
            _ => cause(
                "read-uncommitted",
                format!(
                    "the program received {} from an aborted transaction",
                    self.record()
                ),
                format!(
                    "Read with the isolation level read_committed, if the client supports it. {SKIP_ABORTED}"
                ),
            ),
        }
    }

    /// The test cannot see what a check looks at, so this says what was unusual.
    fn failed_check(&self) -> Cause {
        let (steps, record, since) = (
            self.steps(),
            self.record(),
            self.check_passed_at.unwrap_or_default(),
        );
        if self
            .finding
            .id
            .as_ref()
            .is_some_and(|id| self.aborted.contains(id))
        {
            return self.aborted_input();
        }
        let writes = Vec::from_iter(steps.iter().filter(|step| step.is_write()));
        let commit = steps.iter().rfind(|step| step.event == Event::Committed);
        let is_written = writes.iter().any(|step| step.event == Event::Written)
            && writes
                .last()
                .is_some_and(|step| step.event != Event::TransactionAborted);
        if !is_written && let Some(found) = self.failed_write(&writes, commit) {
            return found;
        }
        let delivered = self
            .history
            .steps
            .values()
            .filter(|steps| steps.iter().any(Step::is_delivery));
        let keeps_ids = 2 * delivered
            .clone()
            .filter(|steps| steps.iter().any(Step::is_send))
            .count()
            > delivered.count();
        if let Some(commit) = commit.filter(|_| keeps_ids && writes.is_empty()) {
            return cause(
                "commit-before-write",
                format!(
                    "the check fails for {record}, which {} committed without having written a record with that ID",
                    self.actor(commit)
                ),
                format!("{COMMIT_LATER} Keep state in a store that outlasts restarts."),
            );
        }
        let is_one_program = |(first, again): &(&Step, &Step)| {
            self.options
                .program_of(first.instance)
                .indexes
                .contains(&again.instance)
        };
        if let Some((first, again)) = redelivery(steps).filter(is_one_program) {
            return cause(
                "redelivered",
                format!(
                    "the check fails for {record}, which {} received, and which was delivered again to {}",
                    self.actor(first),
                    self.actor(again)
                ),
                BE_IDEMPOTENT,
            );
        }
        if let Some(commit) = commit {
            return cause(
                "committed-without-effect",
                format!(
                    "the check fails for {record}, which {} received and committed",
                    self.actor(commit)
                ),
                "Commit an offset only after the record's effect is durable, and restore any state in memory after a restart or a rebalance.",
            );
        }
        if self.aborted.iter().any(|id| {
            self.history
                .of(id)
                .iter()
                .any(|step| step.is_delivery() && step.time > since)
        }) {
            return self.aborted_input();
        }
        let repeated = self
            .history
            .steps
            .values()
            .filter(|steps| redelivery(steps).is_some_and(|(_, again)| again.time > since))
            .count();
        let faults = self.faults.iter().filter(|(time, _)| *time > since).count();
        let before = self
            .check_passed_at
            .map(|time| format!("passed at {:.1} s, and ", time.as_secs_f64()))
            .unwrap_or_default();
        cause(
            "check",
            format!(
                "the check {before}failed after {faults} faults, during which {repeated} records were delivered twice"
            ),
            "If an effect is repeated, store each record's ID or offset atomically with it. If one is missing, make it durable before the commit. Print the ID of a wrong record in the check to get its story.",
        )
    }
}
