//! Reads the program's output and its committed offsets, and compares the output with the input.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use highwater_batches::Record;
use highwater_client::{Client, Error, When};
use highwater_core::Offset;
use highwater_testkit::delivery::{Checker, Entry, Kind};
use highwater_testkit::{Protocol, Warning, quoted};

use super::Options;
use super::feed::{Fed, Feed};
use super::gateway::{Gateway, instance_name};
use super::options::Guarantee;
use crate::groups::share::start_offsets;

/// The output is kept in memory, up to these limits.
const MAX_RECORDS: usize = 1_000_000;
const MAX_BYTES: usize = 1 << 30;

/// What a share group needs to see the whole input and nothing else. They are configs of the group, which a program cannot set itself.
const SHARE_CONFIGS: [(&str, &str); 2] = [
    ("share.auto.offset.reset", "earliest"),
    ("share.isolation.level", "read_committed"),
];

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
    client: Client,
    positions: BTreeMap<(&'a str, i32), Offset>,
    /// The committed output.
    records: Vec<(&'a str, i32, Record)>,
    bytes: usize,
    /// The output records that have an ID.
    outputs: Vec<Entry>,
    ids: BTreeSet<Bytes>,
    /// For a program that only produces: how many records it had sent to each topic when the faults ended.
    expected_counts: Option<BTreeMap<String, usize>>,
    share_groups: BTreeSet<String>,
}

impl<'a> Judge<'a> {
    pub(super) fn new(
        options: &'a Options,
        gateway: &'a Gateway,
        feed: &'a Feed,
        client: Client,
    ) -> Self {
        let partitions = options.writes.iter().flat_map(|(topic, count)| {
            (0..*count).map(|partition| ((topic.as_str(), partition), 0))
        });
        let (records, outputs, ids, share_groups) = Default::default();
        Self {
            options,
            gateway,
            feed,
            client,
            positions: partitions.collect(),
            records,
            bytes: 0,
            outputs,
            ids,
            expected_counts: None,
            share_groups,
        }
    }

    pub(super) fn records(&self) -> impl Iterator<Item = (&str, i32, &Record)> {
        self.records
            .iter()
            .map(|(topic, partition, record)| (*topic, *partition, record))
    }

    pub(super) fn output_count(&self) -> usize {
        self.records.len()
    }

    pub(super) fn distinct_outputs(&self) -> usize {
        self.ids.len()
    }

    pub(super) async fn configure_share_groups(&mut self) -> Result<(), Stop> {
        let groups = self.gateway.state().application.groups().clone();
        for (group, _) in groups
            .into_iter()
            .filter(|(_, protocol)| *protocol == Protocol::Share)
        {
            if self.share_groups.insert(group.clone()) {
                self.client
                    .set_group_configs(&group, &SHARE_CONFIGS)
                    .await?;
            }
        }
        Ok(())
    }

    /// Reads the output topics up to their last stable offsets.
    pub(super) async fn read_output(&mut self) -> Result<(), Stop> {
        self.configure_share_groups().await?;
        let matcher = self.options.output_matcher();
        for (topic, count) in &self.options.writes {
            for (partition, end) in self
                .client
                .offsets(topic, &Vec::from_iter(0..*count), When::Stable)
                .await?
            {
                while let position = self.positions[&(topic.as_str(), partition)]
                    && position < end
                {
                    for fetched in self
                        .client
                        .fetch(
                            topic,
                            &BTreeMap::from([(partition, position)]),
                            Duration::from_millis(50),
                        )
                        .await?
                    {
                        let keep = |record: Record| {
                            if let Some(id) = matcher.id(&record) {
                                self.ids.insert(id.clone());
                                self.outputs.push(Entry::record(
                                    id,
                                    None,
                                    (topic, partition, record.offset),
                                    record.timestamp,
                                ));
                            }
                            self.bytes += [&record.key, &record.value]
                                .into_iter()
                                .flatten()
                                .map(Bytes::len)
                                .sum::<usize>();
                            self.records.push((topic, partition, record));
                            Ok(true)
                        };
                        let next =
                            fetched.for_each_record(position..Offset::MAX, keep, Stop::Unknown)?;
                        self.positions.insert((topic, partition), next);
                    }
                    if self.records.len() > MAX_RECORDS || self.bytes > MAX_BYTES {
                        return Err(Stop::Unknown(format!(
                            "the output is too large to compare: the limits are {MAX_RECORDS} records and 1 GiB"
                        )));
                    }
                }
            }
        }
        Ok(())
    }

    /// Returns the groups that have committed offsets of the input.
    fn committing_groups(&self) -> Vec<String> {
        let is_input = |topic: &String| self.options.reads.iter().any(|(name, _)| name == topic);
        let application = &self.gateway.state().application;
        let groups = application
            .committed()
            .iter()
            .filter(|(_, offsets)| offsets.keys().any(|(topic, _)| is_input(topic)));
        groups.map(|(group, _)| group.clone()).collect()
    }

    pub(super) fn has_commits(&self) -> bool {
        !self.committing_groups().is_empty()
    }

    /// Returns how many offsets of the input the program has not committed, or `None` while a transaction is open or input is being
    /// written. A program that never commits has processed the offsets below those at which it began to fetch.
    pub(super) async fn lag(&mut self) -> Result<Option<usize>, Stop> {
        let Some(ends) = self.feed.ends() else {
            return Ok(None);
        };
        let mut lag = 0;
        if let Some((topic, _)) = &self.options.reads {
            let behind = |offset: &dyn Fn(i32) -> Option<Offset>| -> i64 {
                ends.iter()
                    .map(|(partition, end)| end - offset(*partition).unwrap_or(0).clamp(0, *end))
                    .sum()
            };
            let groups = self.committing_groups();
            if groups.is_empty() {
                lag = behind(&|partition| {
                    self.gateway
                        .state()
                        .application
                        .first_position(&(topic.clone(), partition))
                });
            }
            for group in &groups {
                let committed = match self.share_groups.contains(group) {
                    true => start_offsets(&mut self.client, group)
                        .await
                        .unwrap_or_default(),
                    false => self.client.committed(group).await?,
                };
                lag = lag.max(behind(&|partition| {
                    committed.get(topic)?.get(&partition).copied()
                }));
            }
        }
        for (topic, count) in &self.options.writes {
            let partitions = Vec::from_iter(0..*count);
            let ends = self.client.offsets(topic, &partitions, When::End).await?;
            if self
                .client
                .offsets(topic, &partitions, When::Stable)
                .await?
                .iter()
                .any(|(partition, stable)| *stable < ends[partition])
            {
                return Ok(None);
            }
        }
        Ok(Some(lag as usize))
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
                self.ids.contains(*id)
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
            .filter(|entry| !self.ids.contains(&entry.id))
            .count()
    }

    /// Returns true if the output alone shows that the program has processed all of its input.
    pub(super) fn proves_completion(&self) -> bool {
        !self.options.writes.is_empty() && self.missing_count() == 0
    }

    /// Returns true if the program has committed an input record that has no output.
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
        Ok(offsets.peek().is_some() && offsets.all(|offset| *offset > fed.record.offset))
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
        if !self.records.is_empty()
            && !expected.iter().any(|entry| self.ids.contains(&entry.id))
            && self.ids.is_disjoint(aborted)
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
            self.outputs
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
        match self.options.writes.first() {
            // A wrong option is more likely than a program that loses everything.
            Some((topic, _))
                if self.records.is_empty()
                    && self.gateway.state().application.sent().is_empty() =>
            {
                Stop::Unknown(format!(
                    "the program wrote nothing to {topic}: check --reads, --writes and the input that it expects"
                ))
            }
            _ if finding.kind == Kind::Empty.to_string() => Stop::Unknown(finding.message),
            _ => Stop::Violation(finding),
        }
    }

    fn mismatch(&self) -> Stop {
        let matcher = self.options.output_matcher();
        let found = self.outputs.first().map_or_else(
            || format!("has no {matcher}"),
            |entry| format!("has the {matcher} {}", quoted(&entry.id)),
        );
        Stop::Unknown(format!(
            "no output record matches an input record; the first one {found}: say what identifies a record with --match or --match-output"
        ))
    }

    fn aborted_output(&self) -> Option<Entry> {
        let aborted = &self.feed.state().aborted;
        self.outputs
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
        if let ignored @ 1.. = self.records.len() - self.outputs.len() {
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
