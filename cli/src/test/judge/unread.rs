//! Output that the test has not read, or has not compared. The program is not to blame for it.

use std::collections::BTreeSet;

use bytes::Bytes;
use highwater_testkit::{Event, quoted};

use super::{Finding, Judge, Stop};
use crate::test::matcher::mentions;

impl Judge<'_> {
    /// Fails if an output record cannot be decoded, and so has no known ID. A check needs all records decoded, whatever their IDs.
    pub(super) fn require_decoded(&self, is_for_check: bool) -> Result<(), Stop> {
        let feed = self.feed.state();
        let inputs = BTreeSet::from_iter(feed.records.iter().map(|fed| &fed.id));
        let is_known =
            |id: &Bytes| inputs.contains(id) || self.is_self_reported() || self.is_injected(id);
        let mut records = self.output.results().filter(|stored| {
            let is_needed = is_for_check
                || !self.options.writes.is_empty() && !stored.id.as_ref().is_some_and(is_known);
            is_needed
                && feed
                    .malformed
                    .iter()
                    .all(|fed| fed.record.value != stored.record.value)
        });
        let why = records.find_map(|stored| {
            let ((topic, partition), why) = (&stored.partition, self.output.codec.error(&stored.record)?);
            Some(format!(
                "the test cannot decode the record at {topic}-{partition} offset {}: {why}; identify records by a plain key or a header, with --match",
                stored.record.offset
            ))
        });
        why.map_or(Ok(()), |why| Err(Stop::Unknown(why)))
    }

    /// Describes a missing record that the brokers have acknowledged with `acks=all`.
    pub(super) fn acknowledged(&self, finding: &Finding) -> Option<String> {
        let (id, state) = (finding.id.as_ref()?, self.gateway.state());
        let (topic, _) = finding.topics.iter().find(|(topic, _)| {
            let sent = state
                .application
                .sent()
                .get(topic)
                .and_then(|sent| sent.get(id));
            let mut steps = state
                .history
                .of(id)
                .iter()
                .filter(|step| step.topic == *topic);
            sent.is_some_and(|sent| sent.is_acknowledged)
                && !steps.any(|step| {
                    matches!(
                        step.event,
                        Event::Discarded
                            | Event::Sent {
                                is_replicated: false,
                                ..
                            }
                    )
                })
        })?;
        Some(format!(
            "the brokers acknowledged {} in {topic}, but the test did not find it there: the topic may have been deleted, compacted or trimmed",
            quoted(id)
        ))
    }

    /// Returns the records without an output that went to a dead-letter topic after a fault had rejected them, each with that topic.
    /// The user need not name a topic that only faults fill.
    pub(super) fn dead_letters(&self) -> Vec<(Bytes, &str)> {
        let state = self.gateway.state();
        let Some(used_before) = &state.history.topics_before_rejection else {
            return Vec::new();
        };
        let topics = state.application.usage().iter().filter(|(topic, usage)| {
            // A retry topic has a consumer, and an audit topic gets records all the time.
            let is_for_failures = usage.groups.is_empty()
                && !used_before.contains(*topic)
                && !topic.to_lowercase().contains("retry");
            let is_named_so = ["dead", "dlq", "dlt"]
                .iter()
                .any(|word| topic.to_lowercase().contains(word));
            (is_for_failures || is_named_so)
                && !self.options.is_input(topic)
                && self.options.outputs().all(|output| output[0].0 != **topic)
        });
        let letters = Vec::from_iter(topics.flat_map(|(topic, _)| {
            self.output
                .records
                .iter()
                .filter(move |stored| stored.partition.0 == *topic)
        }));
        let rejected = state.history.steps.iter().filter(|(id, steps)| {
            !self.output.ids.contains(*id) && steps.iter().any(|step| step.is_rejection())
        });
        let find = |id: &Bytes| {
            // A dead letter often wraps its record.
            let letter = letters.iter().find(|stored| {
                stored.id.as_ref() == Some(id)
                    || stored
                        .record
                        .value
                        .as_ref()
                        .is_some_and(|value| mentions(value, id))
            })?;
            Some((id.clone(), letter.partition.0.as_str()))
        };
        rejected.filter_map(|(id, _)| find(id)).collect()
    }
}
