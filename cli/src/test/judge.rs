//! Compares the program's output with its input.

mod coverage;
mod doubts;
mod expected;
mod unread;

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::time::Duration;

use bytes::Bytes;
use highwater_client::Error;
use highwater_testkit::delivery::{Checker, Kind};
use highwater_testkit::{Warning, quoted};

pub(super) use coverage::Coverage;

use super::Options;
use super::feed::{Fed, Feed};
use super::gateway::Gateway;
use super::options::{Guarantee, Topic};
use super::output::Output;

/// The key of the marker that aborts a transaction. Some clients deliver it as a record.
pub(super) const ABORT_MARKER: &[u8] = &[0; 4];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Problem {
    Delivery(Kind),
    Aborted,
    Fencing,
    Check,
    Malformed,
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Delivery(kind) => kind.fmt(f),
            Self::Aborted => f.write_str("aborted records"),
            Self::Fencing => f.write_str("instances fence each other"),
            Self::Check => f.write_str("check failed"),
            Self::Malformed => f.write_str("blocked by a malformed record"),
        }
    }
}

/// Something that is wrong with the program's effects.
#[derive(Clone, Debug)]
pub(super) struct Finding {
    pub(super) kind: Problem,
    pub(super) message: String,
    /// The record that shows it.
    pub(super) id: Option<Bytes>,
    /// The topics of the output that is wrong, if it is one.
    pub(super) topics: Vec<Topic>,
}

impl Finding {
    pub(super) fn new(kind: Problem, message: String, id: Option<Bytes>) -> Self {
        Self {
            kind,
            message,
            id,
            topics: Vec::new(),
        }
    }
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
    feed: &'a Feed<'a>,
    pub(super) output: Output<'a>,
    /// When the user's check last passed.
    pub(super) check_passed_at: Option<Duration>,
    /// If set, only this many input records need an output. The later ones were written to push those out of a batch.
    pub(super) owed_records: Option<usize>,
    /// For a program that only produces: how many records it had sent to each topic when the faults ended.
    expected_counts: Option<BTreeMap<String, usize>>,
}

pub(super) fn names<'a>(topics: impl IntoIterator<Item = &'a Topic>, separator: &str) -> String {
    Vec::from_iter(topics.into_iter().map(|(topic, _)| topic.as_str())).join(separator)
}

impl<'a> Judge<'a> {
    pub(super) fn new(
        options: &'a Options,
        gateway: &'a Gateway,
        feed: &'a Feed<'a>,
        output: Output<'a>,
    ) -> Self {
        Self {
            options,
            gateway,
            feed,
            output,
            check_passed_at: None,
            owed_records: None,
            expected_counts: None,
        }
    }

    pub(super) fn has_skipped_record(&self) -> Result<bool, Stop> {
        Ok(self
            .compare()?
            .is_some_and(|finding| self.skipped(&finding).is_some()))
    }

    /// Returns the record of a finding if the program has gone past it: it has accepted or committed the record, or has started after it,
    /// and a later record of its partition has an output.
    pub(super) fn skipped(&self, finding: &Finding) -> Option<Fed> {
        if self.waiting(finding).is_some() {
            return None;
        }
        let ids = BTreeSet::from_iter(
            finding
                .topics
                .iter()
                .flat_map(|(topic, _)| self.output.ids_of(topic)),
        );
        let (feed, state) = (self.feed.state(), self.gateway.state());
        let fed = feed
            .records
            .iter()
            .rfind(|fed| Some(&fed.id) == finding.id.as_ref())
            .filter(|fed| fed.record.offset >= 0)?;
        let committed = state
            .application
            .committed()
            .values()
            .filter_map(|offsets| offsets.get(&fed.partition));
        let position = committed
            .min()
            .copied()
            .or_else(|| state.application.first_position(&fed.partition));
        let is_later = |other: &&Fed| {
            other.partition == fed.partition && other.record.offset > fed.record.offset
        };
        let is_overtaken = feed
            .records
            .iter()
            .filter(is_later)
            .any(|other| ids.contains(&other.id));
        (is_overtaken && (fed.topic().is_empty() || position > Some(fed.record.offset)))
            .then(|| fed.clone())
    }

    /// Returns what a program may call the record of a finding: its ID, or its position as Spring Kafka writes it.
    pub(super) fn names_in_logs(&self, finding: &Finding) -> Vec<Vec<u8>> {
        let feed = self.feed.state();
        let records = feed
            .records
            .iter()
            .filter(|fed| Some(&fed.id) == finding.id.as_ref());
        let positions = records.map(|fed| {
            format!("{}-{}@{}", fed.topic(), fed.partition.1, fed.record.offset).into_bytes()
        });
        positions
            .chain(finding.id.as_deref().map(Vec::from))
            .collect()
    }

    /// Compares the output so far with the input. Returns a finding that more output could still repair.
    ///
    /// # Errors
    /// If the verdict is certain.
    pub(super) fn compare(&self) -> Result<Option<Finding>, Stop> {
        if let Some(Warning { message, .. }) = self.gateway.state().application.repeated_fencing() {
            return Err(Stop::Violation(Finding::new(
                Problem::Fencing,
                message,
                None,
            )));
        }
        if let Some(finding) = self
            .aborted_output()
            .filter(|_| self.options.expect == Guarantee::ExactlyOnce)
        {
            return Err(Stop::Violation(finding));
        }
        let mut findings = Vec::new();
        for output in self.options.outputs() {
            findings.extend(self.compare_output(output)?);
        }
        // The latest records of one output are always on their way, and must not hide an old loss in another.
        Ok(findings
            .into_iter()
            .min_by_key(|(timestamp, _)| *timestamp)
            .map(|(_, finding)| finding))
    }

    /// Returns a finding with the timestamp of its record.
    fn compare_output(&self, output: &[Topic]) -> Result<Option<(i64, Finding)>, Stop> {
        let (mut expected, mut entries) = (self.expected(output), self.output.entries(output));
        self.require_unique_ids(output, false)?;
        let mut ids = BTreeSet::from_iter(expected.iter().map(|entry| entry.id.clone()));
        let feed = self.feed.state();
        let inputs = BTreeSet::from_iter(feed.records.iter().map(|fed| &fed.id));
        entries.retain(|entry| ids.contains(&entry.id) || !self.is_injected(&entry.id));
        if !feed.malformed.is_empty() {
            // A handler may invent an ID for the dead letter of a record that it cannot parse.
            let main = self.output.ids_of(&output[0].0);
            entries.retain(|entry| ids.contains(&entry.id) || main.contains(&entry.id));
        }
        // These may have an output but need none: a request without a response, a record that was sent after the faults, half of a join,
        // and the record of another input.
        let is_open = self.options.load.is_some() || self.is_self_reported();
        expected.extend(
            entries
                .iter()
                .filter(|entry| {
                    (is_open || inputs.contains(&entry.id)) && ids.insert(entry.id.clone())
                })
                .cloned(),
        );
        if self.options.load.is_none() {
            self.require_match(output, &expected)?;
        }
        let source = match names(
            self.options.inputs(),
            if self.options.join { " and " } else { " or " },
        ) {
            _ if self.options.load.is_some() => "the accepted records".to_owned(),
            inputs if inputs.is_empty() => "the program's records".to_owned(),
            inputs => inputs,
        };
        let mut checker = Checker::new(&source, &names(output, " or "));
        checker.forbids_loss = self.options.expect != Guarantee::AtMostOnce;
        checker.forbids_duplicates = self.options.expect != Guarantee::AtLeastOnce;
        checker.is_ordered = self.options.ordered;
        let Err(violation) = checker.check(&expected, &entries) else {
            return Ok(None);
        };
        let first = violation.evidence.first();
        let finding = Finding {
            kind: Problem::Delivery(violation.kind),
            message: violation.what,
            id: first.map(|entry| entry.id.clone()),
            topics: output.to_vec(),
        };
        match violation.kind {
            Kind::RepeatedInput => {
                let hint = match self.options.load {
                    Some(_) => "; --load must print nothing but IDs, and each only once",
                    None if self.options.reads.len() > 1 => {
                        "; if the program joins its inputs, add --join"
                    }
                    None => "",
                };
                Err(Stop::Unknown(format!(
                    "{}: each input record needs its own ID{hint}",
                    finding.message
                )))
            }
            Kind::Duplicated => {
                self.require_match(output, &self.expected(output))?;
                self.require_alternatives(output, true)?;
                Err(self
                    .doubtful_id(output)
                    .filter(|_| !self.options.has_matcher(&output[0].0))
                    .map(|why| why + ", and otherwise say --match key")
                    .map_or(Stop::Violation(finding), Stop::Unknown))
            }
            _ if violation.is_final => {
                self.require_decoded(false)?;
                Err(Stop::Violation(finding))
            }
            _ => Ok(Some((
                first.map_or(i64::MAX, |entry| entry.timestamp),
                finding,
            ))),
        }
    }

    /// Compares after the program has stopped for good.
    pub(super) fn compare_finally(&self) -> Result<(), Stop> {
        self.compare()?.map_or_else(
            || self.require_coverage(),
            |finding| Err(self.conclude(finding)),
        )
    }

    /// Returns true for the ID of a record that a fault has added to the input.
    fn is_injected(&self, id: &Bytes) -> bool {
        self.is_aborted(id)
            || self
                .feed
                .state()
                .malformed
                .iter()
                .any(|fed| fed.id == id || fed.record.key.as_ref() == Some(id))
    }

    fn is_aborted(&self, id: &Bytes) -> bool {
        let feed = self.feed.state();
        feed.aborted.contains(id)
            || feed.aborts > 0 && id == ABORT_MARKER && feed.records.iter().all(|fed| fed.id != id)
    }

    fn aborted_output(&self) -> Option<Finding> {
        let records = self
            .output
            .records
            .iter()
            .filter(|stored| self.options.is_output(&stored.partition.0));
        let aborted = records.filter_map(|stored| {
            Some((stored.id.as_ref().filter(|id| self.is_aborted(id))?, stored))
        });
        // A marker says more, because no setting mends it.
        let (id, stored) = aborted.min_by_key(|(id, _)| *id != ABORT_MARKER)?;
        let what = if id == ABORT_MARKER {
            "is a transaction marker"
        } else {
            "was only in an aborted transaction"
        };
        let message = format!(
            "{} {what}, but has an output at {}-{} offset {}",
            quoted(id),
            stored.partition.0,
            stored.partition.1,
            stored.record.offset
        );
        Some(Finding::new(Problem::Aborted, message, Some(id.clone())))
    }

    /// Returns the input record that a check's output names last. A bare number counts only in quotes, because it may be a sum.
    pub(super) fn named_record(&self, lines: &[String]) -> Option<Bytes> {
        let feed = self.feed.state();
        let ids = BTreeSet::from_iter(
            feed.records
                .iter()
                .map(|fed| &fed.id)
                .chain(&feed.aborted)
                .map(|id| &id[..]),
        );
        let words = lines.iter().rev().flat_map(|line| {
            line.split(|letter: char| letter.is_whitespace() || ",;=()[]{}".contains(letter))
        });
        let words = words
            .map(|word| word.trim_end_matches([':', '.']))
            .filter(|word| word.parse::<f64>().is_err());
        words
            .map(|word| word.trim_matches(['"', '\'']).as_bytes())
            .find(|word| ids.contains(word))
            .map(Bytes::copy_from_slice)
    }
}
