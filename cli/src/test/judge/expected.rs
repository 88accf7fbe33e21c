//! Which records each output must have.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use highwater_testkit::delivery::Entry;

use super::Judge;
use crate::test::feed::Fed;
use crate::test::options::Topic;

impl Judge<'_> {
    /// Ends the list of records that a program which only produces must write.
    pub(in crate::test) fn close_expectations(&mut self) {
        let sent = self
            .gateway
            .state()
            .application
            .sent()
            .iter()
            .map(|(topic, sent)| (topic.clone(), sent.len()))
            .collect();
        self.expected_counts = Some(sent);
    }

    /// Returns true if only the program's own requests say which records it must write.
    pub(super) fn is_self_reported(&self) -> bool {
        self.options.is_source() && self.options.input.is_none()
    }

    /// Returns true if the records of an input need a record in this output.
    pub(super) fn feeds(&self, input: &str, output: &[Topic]) -> bool {
        let from = self
            .options
            .details
            .get(&output[0].0)
            .map_or(&[][..], |details| &details.from);
        from.is_empty() || from.iter().any(|topic| topic == input)
    }

    /// Returns the records that need a record in this output.
    pub(super) fn expected(&self, output: &[Topic]) -> Vec<Entry> {
        let mut entries = if self.is_self_reported() {
            self.sent()
        } else {
            self.fed(output)
        };
        let dead = BTreeMap::from_iter(self.dead_letters());
        entries.retain(|entry| !dead.contains_key(&entry.id));
        entries
    }

    fn fed(&self, output: &[Topic]) -> Vec<Entry> {
        let entry = |Fed {
                         id,
                         partition: (topic, partition),
                         record,
                     }: &Fed| {
            let (source, position) = match &self.options.load {
                _ if !topic.is_empty() => {
                    return Entry::record(
                        id.clone(),
                        record.key.clone(),
                        (topic, *partition, record.offset),
                        record.timestamp,
                    );
                }
                Some(_) => ("--load", "output"),
                None => ("--input", "file"),
            };
            keyed(
                Entry::new(
                    id.clone(),
                    source.to_owned(),
                    position.to_owned(),
                    record.timestamp,
                ),
                &record.key,
            )
        };
        let feed = self.feed.state();
        let sides = self
            .options
            .inputs()
            .filter(|(topic, _)| self.feeds(topic, output))
            .count();
        let mut counts: BTreeMap<&Bytes, usize> = BTreeMap::new();
        let records = feed
            .records
            .iter()
            .take(self.owed_records.unwrap_or(usize::MAX))
            .filter(|fed| self.feeds(fed.topic(), output));
        // The last record of an ID completes a join.
        records
            .filter(|fed| {
                !self.options.join
                    || fed.topic().is_empty()
                    || *counts
                        .entry(&fed.id)
                        .and_modify(|count| *count += 1)
                        .or_insert(1)
                        >= sides
            })
            .map(entry)
            .collect()
    }

    /// Returns the records that a program which only produces has sent, and so must write.
    fn sent(&self) -> Vec<Entry> {
        let mut entries = Vec::new();
        let state = self.gateway.state();
        // In a chain, the first program's records are the input of the next.
        let is_link = |topic: &str| {
            self.options.programs.len() > 1
                && !state.application.usage()[topic].groups.is_empty()
                && self
                    .output
                    .ids_of(topic)
                    .iter()
                    .any(|id| self.output.ids.contains(*id))
        };
        for (topic, sent) in state
            .application
            .sent()
            .iter()
            .filter(|(topic, _)| self.options.is_output(topic) || is_link(topic))
        {
            let count = self
                .expected_counts
                .as_ref()
                .map_or(usize::MAX, |counts| counts.get(topic).copied().unwrap_or(0));
            // With a check, the user says which records are owed, and only a broken acknowledgement is certainly wrong.
            let owed = sent.iter().filter(|(id, sent)| {
                sent.rank < count
                    && (sent.is_acknowledged
                        || self.options.check.is_none()
                        || self.output.ids.contains(*id))
            });
            entries.extend(owed.map(|(id, sent)| {
                let entry = Entry::new(
                    id.clone(),
                    format!("sent by {}", self.options.instance_name(sent.instance)),
                    format!("to {topic}"),
                    sent.timestamp,
                );
                (sent.rank, keyed(entry, &sent.key))
            }));
        }
        entries.sort_by(|(rank, entry), (other_rank, other)| {
            (rank, &entry.id).cmp(&(other_rank, &other.id))
        });
        // A record that was sent to two of the topics is one record.
        let mut seen = BTreeSet::new();
        entries
            .into_iter()
            .map(|(_, entry)| entry)
            .filter(|entry| seen.insert(entry.id.clone()))
            .collect()
    }

    /// Returns the IDs that an output lacks, once for each such output.
    pub(in crate::test) fn missing(&self) -> Vec<Bytes> {
        let of = |output: &Vec<Topic>| {
            let ids = BTreeSet::from_iter(
                output
                    .iter()
                    .flat_map(|(topic, _)| self.output.ids_of(topic)),
            );
            Vec::from_iter(
                self.expected(output)
                    .into_iter()
                    .map(|entry| entry.id)
                    .filter(|id| !ids.contains(id)),
            )
        };
        self.options.outputs().flat_map(of).collect()
    }

    pub(in crate::test) fn missing_count(&self) -> usize {
        self.missing().len()
    }

    /// For a program that only produces: counts the output records of the instances that have sent a missing record.
    pub(in crate::test) fn outputs_of_debtors(&self) -> usize {
        let missing = BTreeSet::from_iter(self.missing());
        let state = self.gateway.state();
        let sent = || state.application.sent().values().flatten();
        let debtors = BTreeSet::from_iter(
            sent()
                .filter(|(id, _)| missing.contains(*id))
                .map(|(_, sent)| sent.instance),
        );
        sent()
            .filter(|(id, sent)| debtors.contains(&sent.instance) && self.output.ids.contains(*id))
            .count()
    }

    /// Returns true if the output alone shows that the program has processed all of its input.
    pub(in crate::test) fn proves_completion(&self) -> bool {
        !self.options.writes.is_empty() && self.missing_count() == 0
    }
}

fn keyed(mut entry: Entry, key: &Option<Bytes>) -> Entry {
    entry.key.clone_from(key);
    entry
}
