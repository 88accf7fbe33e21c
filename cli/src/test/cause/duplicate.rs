//! Why a record has two outputs.

use std::collections::BTreeSet;

use highwater_testkit::Event;

use super::{Case, Cause, Step, cause};
use crate::test::options::has_topic;

impl Case<'_> {
    pub(super) fn duplicate(&self) -> Option<Cause> {
        let (steps, record) = (self.steps(), self.record());
        // In a chain, the first topic that has the record at two offsets shows which stage is at fault.
        let deliveries = || {
            steps
                .iter()
                .filter(|step| step.is_delivery() && !self.options.is_input(&step.topic))
        };
        let link = deliveries().find(|one| {
            deliveries().any(|other| one.topic == other.topic && one.event != other.event)
        });
        let is_wrong = |step: &&Step| {
            link.map_or_else(
                || has_topic(&self.finding.topics, &step.topic),
                |link| link.topic == step.topic,
            )
        };
        let sends = Vec::from_iter(steps.iter().filter(is_wrong).filter(|step| step.is_send()));
        let [first, .., last] = sends[..] else {
            return None;
        };
        let (actor, other, topic) = (self.actor(first), self.actor(last), &last.topic);
        let indexes = &self.options.program_of(last.instance).indexes;
        let mut sources = BTreeSet::new();
        let is_redelivered = steps
            .iter()
            .filter(|step| {
                step.is_delivery()
                    && step.time <= last.time
                    && indexes.contains(&step.instance)
                    && step.topic != *topic
            })
            .any(|step| !sources.insert(&step.topic));
        let is_transactional = steps
            .iter()
            .filter(is_wrong)
            .any(|step| step.event == Event::TransactionCommitted);
        let is_same_process =
            first.instance == last.instance && self.history.end_after(first) > last.time;
        Some(if is_redelivered && is_transactional {
            cause(
                "two-transactions",
                format!(
                    "{record} was delivered twice, and both {actor} and then {other} committed a transaction with its output"
                ),
                "Commit the offsets inside the transaction, and drop unfinished work when a partition is revoked or lost. The old owner must be fenced: by the group's generation if the client sends it (KIP-447), and otherwise by one transactional ID for each input partition.",
            )
        } else if is_redelivered {
            cause(
                "write-before-commit",
                format!(
                    "{actor} wrote {record} to {topic}, but its offset was not committed with that write, so {other} processed it too"
                ),
                "Write the output and commit the offset in one transaction. For at-most-once, commit before you write.",
            )
        } else if is_same_process
            && matches!(
                last.event,
                Event::Sent {
                    is_idempotent: false,
                    ..
                }
            )
        {
            cause(
                "retry-without-idempotence",
                format!(
                    "{actor} sent {record} to {topic} again without a sequence number, so the broker could not recognise the retry"
                ),
                "Use an idempotent producer if the client has one, and leave the retries to it.",
            )
        } else {
            cause(
                "resent",
                format!(
                    "{other} sent {record} to {topic} as a new record, although an earlier write by {actor} had succeeded"
                ),
                "A write may have succeeded in spite of a timeout or a crash. Leave retries to an idempotent producer. Across restarts, expect at-least-once and let the readers drop duplicates.",
            )
        })
    }
}
