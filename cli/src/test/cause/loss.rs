//! Why a record has no output.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_testkit::Event;

use super::{COMMIT_LATER, Case, Cause, Step, cause};
use crate::test::options::has_topic;
use crate::test::warm_up::FIRST_OUTPUT_WAIT;

const USE_OUTBOX: &str = "Respond only after the write is acknowledged, or store the record in an outbox first, and delete it there only after the acknowledgement.";
const CHECK_EACH_SEND: &str = "Wait for the result of each send before you commit. After a failure, send the record again, or exit without committing. A client with automatic commits usually also commits when it closes.";
const NEVER_GIVE_UP: &str = "When the retries are used up, keep trying, exit without committing, or write the record to a dead-letter topic. Spring Kafka's DefaultErrorHandler logs and commits a record after ten attempts, unless you give it an unlimited BackOff or a recoverer.";
const FILTER_HINT: &str =
    "If the program filters records on purpose, judge it with --check instead of --writes.";

impl Case<'_> {
    /// Returns true if the wrong output depends on this instance. Another program may read the same topic for another purpose.
    fn is_upstream(&self, instance: usize) -> bool {
        let indexes = &self.options.program_of(instance).indexes;
        let topics = BTreeSet::from_iter(
            self.history
                .steps
                .values()
                .flatten()
                .filter(|step| step.is_send() && indexes.contains(&step.instance))
                .map(|step| &step.topic),
        );
        self.options.programs.len() == 1 || topics.iter().any(|topic| self.leads_to_output(topic))
    }

    fn leads_to_output(&self, topic: &str) -> bool {
        self.finding.topics.is_empty()
            || has_topic(&self.finding.topics, topic)
            || self
                .history
                .steps
                .values()
                .flatten()
                .any(|step| step.topic == topic && step.event == Event::Committed)
    }

    pub(super) fn loss(&self) -> Option<Cause> {
        let (record, steps) = (
            self.record(),
            Vec::from_iter(
                self.steps()
                    .iter()
                    .filter(|step| self.is_upstream(step.instance)),
            ),
        );
        // The last stage that the record has reached is the topic whose first delivery is the latest.
        let mut reached = BTreeSet::new();
        let stages = Vec::from_iter(
            steps
                .iter()
                .filter(|step| step.is_delivery() && reached.insert(&step.topic)),
        );
        let commit_of = |stage: &Step| {
            steps
                .iter()
                .copied()
                .rfind(|step| step.event == Event::Committed && step.topic == stage.topic)
        };
        let commit = stages.last().and_then(|stage| commit_of(stage));
        let writes = Vec::from_iter(steps.iter().copied().filter(|step| {
            step.is_write() && !reached.contains(&step.topic) && self.leads_to_output(&step.topic)
        }));
        let last_send = writes.iter().rfind(|step| step.is_send());
        let is_redelivered = |stage: &Step, send: &Step| {
            (steps.iter()).any(|step| {
                step.is_delivery() && step.topic == stage.topic && step.time > send.time
            })
        };
        if let [first, .., last] = stages[..]
            && self.options.join
            && self.options.is_input(&last.topic)
            // A join cannot repeat a failed write if only one of its two records comes again.
            && last_send.is_none_or(|send| is_redelivered(last, send) && !is_redelivered(first, send))
            && let Some(early) = commit_of(first)
            && let Some(done) = commit
            && (early.instance != done.instance
                || self.history.end_after(early) < done.time
                || self.has_fault(early.time, done.time))
        {
            return Some(cause(
                "commit-before-join",
                format!(
                    "{} committed {record} from {} before it had written its join with the partner from {}, and never received it again",
                    self.actor(early),
                    first.topic,
                    last.topic
                ),
                "Keep an unmatched record in a store that outlasts restarts and rebalances, or commit it only after the joined record is acknowledged.",
            ));
        }
        if !writes.is_empty() {
            return self.failed_write(&writes, commit);
        }
        match (stages.last(), commit) {
            (Some(stage), Some(commit)) => Some(self.never_sent(stage, commit)),
            (Some(stage), None) => self.resumed_after(stage),
            (None, _) if self.options.load.is_some() => Some(cause(
                "accept-before-write",
                format!("the program accepted {record}, but never sent it"),
                USE_OUTBOX,
            )),
            (None, _) if self.options.is_source() => Some(cause(
                "never-sent",
                format!("the program never sent {record}"),
                "After a restart, continue after the last acknowledged record.",
            )),
            (None, _) => Some(self.never_delivered()),
        }
    }

    /// Explains a loss by a program that commits nothing to Kafka.
    fn resumed_after(&self, delivery: &Step) -> Option<Cause> {
        let (actor, record) = (self.actor(delivery), self.record());
        let text = format!(
            "{actor} received {record} and never sent it, and the program then resumed after it, from offsets that it stores itself"
        );
        let mut steps = self.history.steps.values().flatten();
        steps
            .all(|step| step.event != Event::Committed)
            .then(|| cause("commit-before-write", text, COMMIT_LATER))
    }

    fn never_delivered(&self) -> Cause {
        cause(
            "never-delivered",
            format!(
                "the consumer began to read after {}, and never received it",
                self.record()
            ),
            "Start at the earliest offset when a partition has no commit, and commit no more than the last processed offset plus one.",
        )
    }

    fn has_fault(&self, from: Duration, to: Duration) -> bool {
        self.faults
            .iter()
            .any(|(time, _)| (from..=to).contains(time))
    }

    /// Explains a record that was committed without any attempt to write it.
    fn never_sent(&self, delivery: &Step, commit: &Step) -> Cause {
        let (actor, record) = (self.actor(commit), self.record());
        let (from, to) = (
            &delivery.topic,
            self.finding
                .topics
                .first()
                .map_or("the output", |(topic, _)| topic),
        );
        let program = self.options.program_of(commit.instance);
        let sends = |steps: &[Step]| {
            steps
                .iter()
                .any(|step| step.is_send() && program.indexes.contains(&step.instance))
        };
        if self.options.programs.len() > 1
            && !self
                .history
                .steps
                .values()
                .any(|steps| sends(steps) && steps.iter().any(|step| step.topic == *from))
        {
            return cause(
                "unexplained",
                format!(
                    "{record} cannot be followed beyond {}, whose records have other IDs",
                    program.title()
                ),
                "Give the topic between the programs its own match in --config, to see which program loses the record.",
            );
        }
        let to = if self.options.programs.len() > 1
            && !self.history.steps.values().flatten().any(|step| {
                step.is_send() && step.topic == to && program.indexes.contains(&step.instance)
            }) {
            "the next topic"
        } else {
            to
        };
        let first_fault = self.faults.first().map_or(Duration::MAX, |(time, _)| *time);
        let is_later =
            |step: &Step| step.topic == *from && step.is_delivery() && step.time > commit.time;
        let is_early_result =
            |step: &Step| step.is_send() && step.topic == to && step.time < first_fault;
        let is_overtaken = self
            .history
            .steps
            .values()
            .any(|steps| steps.iter().any(is_later) && steps.iter().any(is_early_result));
        if self.faults.is_empty()
            || is_overtaken && commit.time + FIRST_OUTPUT_WAIT / 2 < first_fault
        {
            return cause(
                "skipped",
                format!(
                    "{actor} committed {record} from {from} without sending it to {to}, before any fault"
                ),
                format!(
                    "{FILTER_HINT} Otherwise look for a handler that swallows an error, or for a commit that does not wait for the work."
                ),
            );
        }
        cause(
            "commit-before-write",
            format!(
                "{actor} committed {record} from {from} without having written it to {to}, and never sent it"
            ),
            format!(
                "{COMMIT_LATER} A send can also fail inside the client, so never log an error and go on. {FILTER_HINT}"
            ),
        )
    }

    /// Explains a record by the outcome of its last write.
    pub(super) fn failed_write(&self, writes: &[&Step], commit: Option<&Step>) -> Option<Cause> {
        let (send, last) = (writes.iter().rfind(|step| step.is_send())?, writes.last()?);
        let (actor, record, topic) = (self.actor(send), self.record(), &send.topic);
        let is_unsafe = matches!(
            send.event,
            Event::Sent {
                is_replicated: false,
                ..
            }
        );
        let is_redelivered = |commit: &Step| {
            let since = if commit.instance == send.instance {
                self.history.end_after(send)
            } else {
                last.time
            };
            self.steps().iter().any(|step| {
                step.is_delivery()
                    && step.instance == commit.instance
                    && (since..commit.time).contains(&step.time)
            })
        };
        Some(match (&last.event, commit) {
            (Event::Discarded, _) => cause(
                "reused-sequence",
                format!(
                    "{actor} sent {record} with the sequence number of another batch, so the broker discarded it as a retry"
                ),
                "This is a bug in the client library. Upgrade it, and until then wait for each send before the next.",
            ),
            (Event::Written, _) if is_unsafe => cause(
                "unreplicated-write",
                format!(
                    "{actor} wrote {record} to {topic} without acks=all, and the leader failed before it was replicated"
                ),
                "Wait for all in-sync replicas (acks=all).",
            ),
            (Event::Written, _) if !has_topic(&self.finding.topics, topic) => {
                self.never_delivered()
            }
            (Event::Written | Event::TransactionCommitted, _) => return None,
            (_, Some(commit)) if is_redelivered(commit) => cause(
                "skipped-redelivery",
                format!(
                    "the write of {record} to {topic} did not succeed, and {} then received the record again, but committed it without sending it",
                    self.actor(commit)
                ),
                format!(
                    "If the program skips records that it has seen, store their output in an outbox in the same database transaction. {COMMIT_LATER}"
                ),
            ),
            (Event::TransactionAborted, _) => cause(
                "no-rewind",
                format!(
                    "the transaction in which {actor} wrote {record} was aborted, and the program went on without writing it again"
                ),
                "After an abort, go back to the last committed offsets or exit, and commit offsets only inside the transaction.",
            ),
            (Event::Rejected(error), _) if commit.is_some_and(|commit| commit.time > last.time) => {
                let attempts = writes
                    .iter()
                    .filter(|step| step.event == last.event)
                    .count();
                let (times, advice) = match attempts {
                    1 => (String::new(), CHECK_EACH_SEND),
                    _ => (format!(" {attempts} times"), NEVER_GIVE_UP),
                };
                cause(
                    "ignored-send-error",
                    format!(
                        "{} committed {record} although its write to {topic} had failed with {error}{times}",
                        self.actor(commit?)
                    ),
                    advice,
                )
            }
            (_, Some(commit)) => cause(
                "commit-before-write",
                format!(
                    "{} committed {record} before its write to {topic} was acknowledged",
                    self.actor(commit)
                ),
                format!(
                    "{COMMIT_LATER}{}",
                    if is_unsafe {
                        " Write with acks=all."
                    } else {
                        ""
                    }
                ),
            ),
            (event, None) => {
                let outcome = match event {
                    Event::Rejected(error) => format!("failed with {error}"),
                    _ => "was not acknowledged".to_owned(),
                };
                match self.options.load {
                    Some(_) => cause(
                        "accept-before-write",
                        format!(
                            "the program accepted {record}, but the write of {actor} to {topic} {outcome}, and was never repeated"
                        ),
                        USE_OUTBOX,
                    ),
                    None => cause(
                        "not-resent",
                        format!(
                            "the write of {record} by {actor} to {topic} {outcome}, and was never repeated"
                        ),
                        "Keep a record until its write is acknowledged, and send it again after an error or a restart. If the program reports the failure to its caller instead, say what it owes with --load, --input or --check.",
                    ),
                }
            }
        })
    }
}
