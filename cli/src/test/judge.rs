//! Compares the program's output with its input.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use highwater_client::Error;
use highwater_testkit::delivery::{Checker, Entry, Kind};
use highwater_testkit::{Warning, quoted};

use super::Options;
use super::feed::{Fed, Feed};
use super::gateway::{Gateway, instance_name};
use super::options::Guarantee;
use super::output::Output;

/// Something that is wrong with the program's effects.
#[derive(Clone, Debug)]
pub(super) struct Finding {
    pub(super) kind: String,
    pub(super) message: String,
    /// The record that shows it.
    pub(super) id: Option<Bytes>,
}

/// Why a test does not pass.
#[derive(Debug)]
pub(super) enum Stop {
    Violation(Finding),
    Unknown(String),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        Self::Unknown(format!("the test's own request failed: {error}"))
    }
}

pub(super) struct Judge<'a> {
    options: &'a Options,
    gateway: &'a Gateway,
    feed: &'a Feed,
    pub(super) output: Output<'a>,
    /// For a program that only produces: how many records it had sent to each topic when the faults ended.
    expected_counts: Option<BTreeMap<String, usize>>,
}

impl<'a> Judge<'a> {
    pub(super) fn new(
        options: &'a Options,
        gateway: &'a Gateway,
        feed: &'a Feed,
        output: Output<'a>,
    ) -> Self {
        Self {
            options,
            gateway,
            feed,
            output,
            expected_counts: None,
        }
    }

    /// Ends the list of records that a program which only produces must write.
    pub(super) fn close_expectations(&mut self) {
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

    /// Returns the records that need an output.
    fn expected(&self) -> Vec<Entry> {
        let entry = |fed: &Fed| match &self.options.reads {
            Some((topic, _)) => Entry::record(
                fed.id.clone(),
                fed.record.key.clone(),
                (topic, fed.partition, fed.record.offset),
                fed.record.timestamp,
            ),
            None => keyed(
                Entry::new(fed.id.clone(), "--input".to_owned(), "file".to_owned(), 0),
                &fed.record.key,
            ),
        };
        if self.options.reads.is_some() || self.options.input.is_some() {
            return self.feed.state().records.iter().map(entry).collect();
        }
        let mut entries = Vec::new();
        let state = self.gateway.state();
        for (topic, sent) in state.application.sent() {
            let count = self
                .expected_counts
                .as_ref()
                .map_or(usize::MAX, |counts| counts.get(topic).copied().unwrap_or(0));
            // With a check, the user says which records are owed, and only a broken acknowledgement is certainly wrong.
            let owed = sent.iter().filter(|(id, sent)| {
                self.output.ids.contains(*id)
                    || sent.rank < count && (sent.is_acknowledged || self.options.check.is_none())
            });
            entries.extend(owed.map(|(id, sent)| {
                let entry = Entry::new(
                    id.clone(),
                    format!("sent by {}", instance_name(sent.instance)),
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

    pub(super) fn missing_count(&self) -> usize {
        self.expected()
            .iter()
            .filter(|entry| !self.output.ids.contains(&entry.id))
            .count()
    }

    /// For a program that only produces: counts the output records of the instances that have sent a missing record.
    pub(super) fn outputs_of_debtors(&self) -> usize {
        let missing = BTreeSet::from_iter(
            self.expected()
                .into_iter()
                .map(|entry| entry.id)
                .filter(|id| !self.output.ids.contains(id)),
        );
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
    pub(super) fn proves_completion(&self) -> bool {
        !self.options.writes.is_empty() && self.missing_count() == 0
    }

    /// Returns true if the program has committed an input record that has no output, although a later one of its partition has.
    pub(super) fn has_skipped_record(&self) -> Result<bool, Stop> {
        let (Some((topic, _)), Some(Finding { id: Some(id), .. })) =
            (&self.options.reads, self.compare()?)
        else {
            return Ok(false);
        };
        let (feed, state) = (self.feed.state(), self.gateway.state());
        let Some(fed) = feed
            .records
            .iter()
            .find(|fed| fed.id == id && fed.record.offset >= 0)
        else {
            return Ok(false);
        };
        let mut offsets = state
            .application
            .committed()
            .values()
            .filter_map(|offsets| offsets.get(&(topic.clone(), fed.partition)))
            .peekable();
        let is_later = |other: &&Fed| {
            other.partition == fed.partition && other.record.offset > fed.record.offset
        };
        let is_overtaken = feed
            .records
            .iter()
            .filter(is_later)
            .any(|other| self.output.ids.contains(&other.id));
        Ok(is_overtaken
            && offsets.peek().is_some()
            && offsets.all(|offset| *offset > fed.record.offset))
    }

    /// Compares the output so far with the input. Returns a finding that more output could still repair.
    ///
    /// # Errors
    /// If the verdict is certain.
    pub(super) fn compare(&self) -> Result<Option<Finding>, Stop> {
        if let Some(Warning { message, .. }) = self.gateway.state().application.repeated_fencing() {
            return Err(Stop::Violation(Finding {
                kind: "instances fence each other".to_owned(),
                message,
                id: None,
            }));
        }
        if self.options.writes.is_empty() {
            return Ok(None);
        }
        let (expected, aborted) = (self.expected(), &self.feed.state().aborted);
        if self.output.count() > 0
            && !expected
                .iter()
                .any(|entry| self.output.ids.contains(&entry.id))
            && self.output.ids.is_disjoint(aborted)
        {
            return Err(self.mismatch());
        }
        if let Some(entry) = self
            .aborted_output()
            .filter(|_| self.options.expect == Guarantee::ExactlyOnce)
        {
            let message = format!(
                "{} was only in an aborted transaction, but has an output at {entry}",
                quoted(&entry.id)
            );
            return Err(Stop::Violation(Finding {
                kind: "aborted records".to_owned(),
                message,
                id: Some(entry.id),
            }));
        }
        let output = Vec::from_iter(self.options.writes.iter().map(|(topic, _)| topic.as_str()))
            .join(" or ");
        let mut checker = Checker::new(
            self.options
                .reads
                .as_ref()
                .map_or("the program's records", |(topic, _)| topic),
            &output,
        );
        checker.forbids_loss = self.options.expect != Guarantee::AtMostOnce;
        checker.forbids_duplicates = self.options.expect != Guarantee::AtLeastOnce;
        checker.is_ordered = self.options.ordered;
        let outputs = Vec::from_iter(
            self.output
                .entries
                .iter()
                .filter(|entry| !aborted.contains(&entry.id))
                .cloned(),
        );
        let Err(violation) = checker.check(&expected, &outputs) else {
            return Ok(None);
        };
        let finding = Finding {
            kind: violation.kind.to_string(),
            message: violation.what,
            id: violation.evidence.first().map(|entry| entry.id.clone()),
        };
        match violation.kind {
            Kind::RepeatedInput => Err(Stop::Unknown(format!(
                "{}: each input record needs its own ID",
                finding.message
            ))),
            _ if violation.is_final => Err(Stop::Violation(finding)),
            _ => Ok(Some(finding)),
        }
    }

    /// Compares after the program has stopped for good.
    pub(super) fn compare_finally(&self) -> Result<(), Stop> {
        self.compare()?
            .map_or(Ok(()), |finding| Err(self.conclude(finding)))
    }

    /// Turns a finding into a verdict, once the program has had its time.
    pub(super) fn conclude(&self, finding: Finding) -> Stop {
        let state = self.gateway.state();
        let written = Vec::from_iter(state.application.sent().keys().map(String::as_str));
        let is_output = |topic: &&str| self.options.writes.iter().any(|(name, _)| name == topic);
        match self.options.writes.first() {
            // A wrong option is more likely than a program that loses everything.
            Some((topic, _)) if !written.iter().any(is_output) => {
                let other = if written.is_empty() {
                    String::new()
                } else {
                    format!(", but wrote to {}", written.join(", "))
                };
                Stop::Unknown(format!(
                    "the program wrote nothing to {topic}{other}: check --reads, --writes and the input that it expects"
                ))
            }
            _ if finding.kind == Kind::Empty.to_string() => Stop::Unknown(finding.message),
            _ if finding.kind != Kind::Lost.to_string() => Stop::Violation(finding),
            _ => {
                let hint = match (&self.options.reads, &self.options.input) {
                    (None, None) => {
                        "; if the program need not send it again, say what it owes with --input or --check"
                    }
                    _ if state.timeline.faults().is_empty() => {
                        "; no fault had struck, so if the program filters records, judge it with --check alone"
                    }
                    _ => "",
                };
                Stop::Violation(Finding {
                    message: finding.message + hint,
                    ..finding
                })
            }
        }
    }

    fn mismatch(&self) -> Stop {
        let matcher = self.options.output_matcher();
        let found = self.output.entries.first().map_or_else(
            || format!("has no {matcher}"),
            |entry| format!("has the {matcher} {}", quoted(&entry.id)),
        );
        Stop::Unknown(format!(
            "no output record matches an input record; the first one {found}: say what identifies a record with --match or --match-output"
        ))
    }

    fn aborted_output(&self) -> Option<Entry> {
        let aborted = &self.feed.state().aborted;
        self.output
            .entries
            .iter()
            .find(|entry| aborted.contains(&entry.id))
            .cloned()
    }

    pub(super) fn warnings(&self) -> Vec<Warning> {
        let mut warnings = self.gateway.state().application.warnings();
        if let Some(entry) = self
            .aborted_output()
            .filter(|_| self.options.expect != Guarantee::ExactlyOnce)
        {
            let message = format!(
                "{} was only in an aborted transaction, but has an output at {entry}",
                quoted(&entry.id)
            );
            warnings.push(Warning::new("aborted-input", message));
        }
        if let ignored @ 1.. = self.output.count() - self.output.entries.len() {
            warnings.push(Warning::new(
                "unmatched",
                format!(
                    "{ignored} output records have no {}, and were ignored",
                    self.options.output_matcher()
                ),
            ));
        }
        warnings
    }
}

fn keyed(mut entry: Entry, key: &Option<Bytes>) -> Entry {
    entry.key.clone_from(key);
    entry
}
