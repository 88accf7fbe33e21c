//! The reasons for which neither a pass nor a violation could be trusted. Each names the option that removes it.

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use highwater_testkit::delivery::{Entry, Kind};
use highwater_testkit::{Event, quoted};

use super::{Finding, Judge, Problem, Stop};
use crate::test::cause::Step;
use crate::test::options::{Guarantee, Topic, has_topic};
use crate::test::output::Stored;

/// A program that sends a record again may change its value, such as a timestamp. It does not do so for most of this many records.
const MIN_SAMPLE: usize = 50;

/// For this long after the start of a fault, a program may send a record again because of it.
const FAULT_EFFECT: Duration = Duration::from_secs(3);

impl Judge<'_> {
    /// Turns a finding into a verdict, once the program has had its time.
    pub(in crate::test) fn conclude(&self, finding: Finding) -> Stop {
        match self.require_evidence(&finding) {
            Ok(()) => Stop::Violation(finding),
            Err(unknown) => unknown,
        }
    }

    fn require_evidence(&self, finding: &Finding) -> Result<(), Stop> {
        self.require_decoded(finding.kind == Problem::Check)?;
        // A wrong option is more likely than a program that loses everything.
        self.require_traffic()?;
        let message = &finding.message;
        let why = match finding.kind {
            Problem::Delivery(Kind::Empty) => Some(message.clone()),
            Problem::Check if self.check_passed_at.is_none() && !self.options.is_source() => {
                Some(format!(
                    "{message}; it has never passed, and no fault had struck, so either --check or the program is broken"
                ))
            }
            Problem::Delivery(Kind::Lost) => self
                .acknowledged(finding)
                .or_else(|| self.waiting(finding))
                .or_else(|| self.diverted(finding)),
            _ => self.waiting(finding),
        };
        why.map_or(Ok(()), |why| Err(Stop::Unknown(why)))
    }

    /// Fails if a pass would not mean what it says.
    pub(super) fn require_coverage(&self) -> Result<(), Stop> {
        if self.options.expect != Guarantee::AtLeastOnce {
            // It could be a duplicate.
            self.require_decoded(false)?;
        }
        self.require_traffic()?;
        self.options.outputs().try_for_each(|output| {
            self.require_unique_ids(output, true)?;
            // Only its name tells a retry topic from a dead-letter topic with a listener. The latter gets a warning.
            if let Some((_, why)) = self
                .consumed_alternatives(output)
                .into_iter()
                .find(|(topic, _)| topic.to_lowercase().contains("retry"))
            {
                return Err(Stop::Unknown(why));
            }
            self.require_alternatives(output, false)
        })
    }

    pub(in crate::test) fn require_reads(&self) -> Result<(), Stop> {
        let application = &self.gateway.state().application;
        let unread = self.options.inputs().find(|(topic, _)| {
            application
                .usage()
                .get(topic)
                .is_none_or(|usage| usage.delivered == 0)
        });
        unread.map_or(Ok(()), |(topic, _)| {
            Err(Stop::Unknown(format!(
                "the program read nothing from {topic}: check --reads"
            )))
        })
    }

    /// Fails unless each program has connected, each input was read, and each required output has a matching record.
    fn require_traffic(&self) -> Result<(), Stop> {
        let mut programs = self.options.programs.iter();
        if let Some(program) =
            programs.find(|program| !program.is_spared() && !self.gateway.has_connected(program))
        {
            return Err(Stop::Unknown(format!(
                r#"{} never connected: give it {{bootstrap}}, or faults = ["none"] if it does not use Kafka"#,
                program.title()
            )));
        }
        self.require_reads()?;
        for output in self.options.outputs() {
            let topic = &output[0].0;
            if self.output.of(topic).next().is_none() {
                let written = Vec::from_iter(
                    self.topics()
                        .into_iter()
                        .filter(|topic| self.output.of(topic).next().is_some()),
                )
                .join(", ");
                let other = if written.is_empty() {
                    ""
                } else {
                    ", but wrote to "
                };
                return Err(Stop::Unknown(format!(
                    "the program wrote nothing to {topic}{other}{written}: give it records that it accepts with --input, or check --writes"
                )));
            }
            self.require_match(output, &self.expected(output))?;
        }
        Ok(())
    }

    /// Fails if an output has records, and its first topic has none with an expected ID.
    pub(super) fn require_match(&self, output: &[Topic], expected: &[Entry]) -> Result<(), Stop> {
        let topic = &output[0].0;
        let ids = self.output.ids_of(topic);
        if expected.iter().any(|entry| ids.contains(&entry.id)) {
            return Ok(());
        }
        let Some(first) = self
            .output
            .of(topic)
            .find(|stored| !stored.id.as_ref().is_some_and(|id| self.is_injected(id)))
        else {
            return Ok(());
        };
        self.require_decoded(false)?;
        let matcher = self.options.matcher(topic);
        let found = first.id.as_ref().map_or_else(
            || format!("has no {matcher}"),
            |id| format!("has the {matcher} {}", quoted(id)),
        );
        let example = expected
            .first()
            .map(|entry| format!(", such as {}", quoted(&entry.id)))
            .unwrap_or_default();
        Err(Stop::Unknown(format!(
            "no output record matches an input record{example}; the first one in {topic} {found}: say what identifies a record with --match or --match-output"
        )))
    }

    fn first_fault(&self) -> Duration {
        self.gateway
            .state()
            .timeline
            .faults()
            .first()
            .map_or(Duration::MAX, |(time, _)| *time)
    }

    /// Fails if different records share an ID, because one of them would then hide the loss of the others.
    pub(super) fn require_unique_ids(&self, output: &[Topic], is_final: bool) -> Result<(), Stop> {
        // An input record may have several outputs if the check judges them.
        if self.options.check.is_some()
            && !self.is_self_reported()
            && self.options.expect == Guarantee::AtLeastOnce
        {
            return Ok(());
        }
        for (topic, _) in output
            .iter()
            .filter(|(topic, _)| *topic == output[0].0 || self.is_self_reported())
        {
            let state = self.gateway.state();
            let (history, faults) = (&state.history, state.timeline.faults());
            let first_fault = faults.first().map_or(Duration::MAX, |(time, _)| *time);
            // A fault may explain a second value, such as a new timestamp. A program that only produces has no time before the faults.
            let is_undisturbed = |one: &Step, next: &Step| {
                let is_calm = self.is_self_reported()
                    && one.instance == next.instance
                    && history.end_after(one) > next.time
                    && next.time < one.time + FAULT_EFFECT
                    && faults
                        .iter()
                        .all(|(time, _)| *time + FAULT_EFFECT < one.time || *time > next.time);
                next.time < first_fault || is_calm
            };
            let mut shared = history.with_several_values(topic, is_undisturbed);
            if shared.is_empty() && is_final && self.output.of(topic).count() >= MIN_SAMPLE {
                shared = Some(history.with_several_values(topic, |_, _| true))
                    .filter(|ids| 2 * ids.len() > self.output.ids_of(topic).len())
                    .unwrap_or_default();
            }
            if let Some(id) = shared.first() {
                let advice = match self.is_self_reported() {
                    true => "choose a unique field with --match, such as json:id",
                    false => {
                        "choose a unique field with --match-output, or use --check instead of --writes if an input record has several outputs"
                    }
                };
                return Err(Stop::Unknown(format!(
                    "different records in {topic} have the {} {}, so one could hide the loss of another: {advice}",
                    self.options.matcher(topic),
                    quoted(id)
                )));
            }
        }
        Ok(())
    }

    /// Describes an ID that was sent with different values, if no input shows that IDs are unique.
    pub(super) fn doubtful_id(&self, output: &[Topic]) -> Option<String> {
        let history = &self.gateway.state().history;
        output
            .iter()
            .filter(|_| self.is_self_reported())
            .find_map(|(topic, _)| {
                let id = quoted(history.with_several_values(topic, |_, _| true).first()?);
                let advice = "if those are different records, choose a unique field with --match";
                Some(format!(
                    "{id} was sent to {topic} with different values: {advice}"
                ))
            })
    }

    /// Returns the alternatives that the program itself consumes and in which records have ended, each with a description.
    pub(super) fn consumed_alternatives<'a>(&self, output: &'a [Topic]) -> Vec<(&'a str, String)> {
        let application = &self.gateway.state().application;
        let consumed = output[1..].iter().filter(|(topic, _)| {
            application
                .usage()
                .get(topic)
                .is_some_and(|usage| !usage.groups.is_empty())
        });
        consumed
            .filter_map(|(topic, _)| {
                let others = output
                    .iter()
                    .filter(|(other, _)| other != topic)
                    .flat_map(|(other, _)| self.output.ids_of(other));
                let count = self
                    .output
                    .ids_of(topic)
                    .difference(&others.collect())
                    .count();
                let found =
                    format!("{count} records are only in {topic}, which the program also consumes");
                let advice = format!(
                    "if they must go on from there, use --topic {topic} instead of --writes"
                );
                (count > 0).then(|| (topic.as_str(), format!("{found}: {advice}")))
            })
            .collect()
    }

    /// Returns the alternatives that share records with an output's first topic, and those records.
    pub(super) fn overlaps<'a>(
        &'a self,
        output: &'a [Topic],
    ) -> impl Iterator<Item = (&'a str, BTreeSet<&'a Bytes>)> {
        let first = self.output.ids_of(&output[0].0);
        output[1..]
            .iter()
            .map(move |(topic, _)| (topic.as_str(), &first & &self.output.ids_of(topic)))
            .filter(|(_, ids)| !ids.is_empty())
    }

    /// Fails if the program writes a record to two alternatives without any fault, and that decides the verdict.
    pub(super) fn require_alternatives(
        &self,
        output: &[Topic],
        is_duplicate: bool,
    ) -> Result<(), Stop> {
        let (first, until) = (&output[0].0, self.first_fault());
        for (other, shared) in self.overlaps(output) {
            let history = &self.gateway.state().history;
            let is_early = |id: &Bytes, topic: &str| {
                history.of(id).iter().any(|step| {
                    step.time < until
                        && step.topic == topic
                        && matches!(step.event, Event::Sent { .. })
                })
            };
            let (ids, other_ids) = (self.output.ids_of(first), self.output.ids_of(other));
            let is_habit = shared
                .iter()
                .any(|id| is_early(id, first) && is_early(id, other))
                || shared.len() >= MIN_SAMPLE;
            // A retry topic shares its records with the main output, and hides no loss as long as that has them all.
            let is_retried = other_ids.is_subset(&ids)
                && shared.iter().any(|id| {
                    history
                        .of(id)
                        .iter()
                        .any(|step| step.topic == other && step.event == Event::Committed)
                });
            if is_habit && (is_duplicate || ids != other_ids && !is_retried) {
                return Err(Stop::Unknown(overlap_message(first, other, shared.len())));
            }
        }
        Ok(())
    }

    /// Says where the record of a finding may still wait: in a topic that the program has written, and has not yet consumed.
    pub(in crate::test) fn waiting(&self, finding: &Finding) -> Option<String> {
        let (feed, state) = (self.feed.state(), self.gateway.state());
        let inputs = BTreeSet::from_iter(feed.records.iter().map(|fed| &fed.id));
        let is_other = |id: &Bytes| {
            finding.kind != Problem::Check
                && finding.id.as_ref() != Some(id)
                && (inputs.contains(id) || self.is_self_reported())
        };
        let waits = |Stored {
                         id,
                         partition,
                         record,
                     }: &&Stored| {
            let is_consumed = state
                .application
                .usage()
                .get(&partition.0)
                .is_some_and(|usage| !usage.groups.is_empty());
            let committed = state
                .application
                .committed()
                .values()
                .filter_map(|offsets| offsets.get(partition));
            // Some clients fetch offsets even for a topic from which they only restore state.
            let is_unrelated = match id {
                Some(id) => !inputs.contains(id) && finding.id.as_ref() != Some(id),
                // Kafka Streams, Quix Streams and Faust all name their state's topics so.
                None => partition.0.contains("changelog"),
            };
            let is_state = is_unrelated
                && state
                    .application
                    .committed()
                    .values()
                    .flat_map(|offsets| offsets.keys())
                    .all(|(topic, _)| *topic != partition.0);
            is_consumed
                && !is_state
                && !has_topic(&finding.topics, &partition.0)
                && !id.as_ref().is_some_and(is_other)
                && committed.min() <= Some(&record.offset)
        };
        let Stored {
            id,
            partition: (topic, partition),
            record,
        } = self.output.records.iter().find(waits)?;
        let name = id.as_deref().map_or_else(|| "a record".to_owned(), quoted);
        Some(format!(
            "{name} waits in {topic}-{partition} offset {}, which the program has not committed; if it is delayed on purpose, raise --timeout above that delay",
            record.offset
        ))
    }

    /// Says where a missing record has gone, if that is a topic which the test does not compare, such as a dead-letter topic.
    fn diverted(&self, finding: &Finding) -> Option<String> {
        let (id, missing) = (finding.id.as_ref()?, BTreeSet::from_iter(self.missing()));
        let usage = self.gateway.state().application.usage().clone();
        let is_sink = |topic: &&String| {
            usage[*topic].groups.is_empty()
                && !has_topic(&finding.topics, topic)
                && self.options.outputs().all(|output| output[0].0 != **topic)
        };
        for topic in usage.keys().filter(is_sink) {
            let ids = self.output.ids_of(topic);
            // An audit topic or a changelog has the other records too.
            if ids.contains(id)
                && ids.iter().filter(|id| !missing.contains(**id)).count() * 2
                    < self.output.ids.len()
            {
                let option = match finding.topics == self.options.writes {
                    true => format!("add --writes {topic}"),
                    false => format!("write --also-writes {},{topic}", finding.topics[0].0),
                };
                return Some(format!(
                    "{}; it is in {topic}: if that is a valid outcome, {option}, and if it is retried from there, raise --quiet-time above the delay",
                    finding.message
                ));
            }
        }
        // A dead letter often wraps its record, which then has no ID under the output's rule.
        let (topic, _) = finding.topics[1..].iter().find(|(topic, _)| {
            self.output
                .of(topic)
                .filter(|stored| stored.id.is_none())
                .count()
                > self.feed.state().malformed.len()
        })?;
        Some(format!(
            "{}; it may be among the records of {topic} that have no {}: give that topic its own match in --config",
            finding.message,
            self.options.matcher(topic)
        ))
    }
}

pub(super) fn overlap_message(first: &str, other: &str, count: usize) -> String {
    format!(
        "{count} records are in both {first} and {other}, but a repeated --writes means either topic: use --also-writes {other} if both need every record, and otherwise --topic {other}"
    )
}
