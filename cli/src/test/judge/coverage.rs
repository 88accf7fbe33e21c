//! What a test has looked at, and what it has not.

use std::collections::BTreeSet;

use highwater_batches::Record;
use highwater_testkit::{Partition, Warning};
use serde::Serialize;

use super::Judge;
use super::doubts::overlap_message;
use crate::test::feed;
use crate::test::options::{FaultKind, Guarantee, name_of};

#[derive(Serialize)]
pub(in crate::test) struct TopicCounts {
    pub(in crate::test) name: String,
    pub(in crate::test) role: &'static str,
    /// Committed records.
    pub(in crate::test) records: usize,
    pub(in crate::test) delivered: usize,
    pub(in crate::test) sent: usize,
}

pub(in crate::test) struct Coverage {
    pub(in crate::test) input_records: usize,
    pub(in crate::test) output_records: usize,
    pub(in crate::test) topics: Vec<TopicCounts>,
    /// What was never exercised.
    pub(in crate::test) gaps: Vec<String>,
}

impl Judge<'_> {
    /// Returns the topics that the user has named, and then the others that the program has used.
    pub(in crate::test) fn topics(&self) -> Vec<String> {
        let (state, mut seen) = (self.gateway.state(), BTreeSet::new());
        let all = self
            .options
            .topics()
            .map(|(topic, _)| topic)
            .chain(state.application.usage().keys());
        all.filter(|topic| seen.insert(*topic)).cloned().collect()
    }

    /// Returns a topic's committed records, without the malformed input.
    pub(in crate::test) fn records_of<'a>(
        &'a self,
        feed: &'a feed::State,
        topic: &str,
    ) -> Vec<(&'a Partition, &'a Record)> {
        let fed = feed
            .tables
            .iter()
            .chain(&feed.records)
            .filter(|fed| fed.topic() == topic);
        let mut records = Vec::from_iter(fed.map(|fed| (&fed.partition, &fed.record)));
        // The program may write to its own input.
        let mut known = BTreeSet::from_iter(
            records
                .iter()
                .map(|(partition, record)| (*partition, record.offset)),
        );
        known.extend(
            feed.malformed
                .iter()
                .map(|fed| (&fed.partition, fed.record.offset)),
        );
        let written = self
            .output
            .of(topic)
            .map(|stored| (&stored.partition, &stored.record));
        records.extend(
            written.filter(|(partition, record)| !known.contains(&(partition, record.offset))),
        );
        records
    }

    fn counts(&self) -> Vec<TopicCounts> {
        let count = |name: String| {
            let usage = self
                .gateway
                .state()
                .application
                .usage()
                .get(&name)
                .cloned()
                .unwrap_or_default();
            let role = match () {
                () if self.options.is_lookup(&name) => "lookup",
                () if self.options.is_input(&name) => "input",
                () if self.options.outputs().any(|output| output[0].0 == name) => "output",
                () if self.options.is_output(&name) => "alternative",
                () => "other",
            };
            TopicCounts {
                role,
                records: self.records_of(&self.feed.state(), &name).len(),
                delivered: usage.delivered,
                sent: usage.sent,
                name,
            }
        };
        self.topics().into_iter().map(count).collect()
    }

    pub(in crate::test) fn coverage(&self) -> Coverage {
        let (options, topics, mut gaps) = (self.options, self.counts(), Vec::new());
        for TopicCounts {
            name,
            role,
            records,
            delivered,
            ..
        } in &topics
        {
            if *records == 0 {
                gaps.push(format!("the path through {name}, which stayed empty"));
            } else if options.check.is_some() {
                continue;
            } else if *role == "other" && *delivered == 0 {
                gaps.push(format!(
                    "comparing {name} with the input, which needs --also-writes or --check"
                ));
            } else if *role == "input" && !options.outputs().any(|output| self.feeds(name, output))
            {
                gaps.push(format!(
                    "comparing {name} with an output, because no `from` names it"
                ));
            }
        }
        let applies = |kind: &FaultKind| {
            !options.reads.is_empty()
                || !matches!(kind, FaultKind::AbortedInput | FaultKind::MalformedInput)
        };
        let unwritten = (options.has_fault(FaultKind::AbortedInput)
            && self.feed.state().aborts == 0)
            .then_some(FaultKind::AbortedInput);
        let list = |kinds: &mut dyn Iterator<Item = FaultKind>| {
            Some(Vec::from_iter(kinds.map(|kind| name_of(&kind))).join(", "))
                .filter(|list| !list.is_empty())
        };
        gaps.extend(
            list(&mut options.fault_kinds(false).chain(unwritten).filter(applies))
                .map(|kinds| format!("{kinds}; see --faults")),
        );
        for program in &options.programs {
            let mut spared = options
                .fault_kinds(true)
                .filter(|kind| *kind <= FaultKind::Errors && !program.allows(*kind));
            gaps.extend(list(&mut spared).map(|kinds| format!("{kinds} for {}", program.title())));
            let points = self
                .gateway
                .state()
                .application
                .points(Some(program.indexes.start));
            if program.indexes.len() == 1
                && points.iter().any(|point| {
                    point.name == "JoinGroup" || point.name.ends_with("GroupHeartbeat")
                })
            {
                gaps.push(format!(
                    "rebalances and zombies of {}, which need --instances 2",
                    program.title()
                ));
            }
        }
        if self.is_self_reported() && options.check.is_none() {
            gaps.push("records that the program drops before it sends them, which need --load, --input or --check".to_owned());
        }
        if !options.reads.is_empty() && self.gateway.state().application.committed().is_empty() {
            gaps.push("faults at commits, because the program made none".to_owned());
        }
        Coverage {
            input_records: self.feed.count(),
            output_records: self.output.results().count(),
            topics,
            gaps,
        }
    }

    pub(in crate::test) fn warnings(&self, has_passed: bool) -> Vec<Warning> {
        let mut warnings = self.gateway.state().application.warnings();
        let reads_aborted = self.feed.state().aborts > 0
            && warnings
                .iter()
                .any(|warning| warning.code == "read-uncommitted");
        let aborted = match self.aborted_output() {
            Some(finding) => {
                Some(finding.message).filter(|_| self.options.expect != Guarantee::ExactlyOnce)
            }
            None => (reads_aborted && self.options.check.is_some()).then(|| {
                "the program has received aborted records, which {input} does not have".to_owned()
            }),
        };
        warnings.extend(aborted.map(|what| Warning::new("aborted-input", format!("{what}; if your input has no transactions, remove aborted-input from --faults, or add it to --skip-faults"))));
        let unmatched = Vec::from_iter(
            self.output
                .results()
                .filter(|stored| stored.id.is_none() && !self.options.writes.is_empty()),
        );
        if let Some(first) = unmatched.first() {
            warnings.push(Warning::new(
                "unmatched",
                format!(
                    "{} output records {}have no {}, and were ignored",
                    unmatched.len(),
                    if self.require_decoded(false).is_ok() {
                        ""
                    } else {
                        "cannot be decoded or "
                    },
                    self.options.matcher(&first.partition.0)
                ),
            ));
        }
        if !has_passed {
            return warnings;
        }
        let early = self
            .gateway
            .state()
            .application
            .early_commits(0..self.options.instances());
        if early > 0 && self.options.expect != Guarantee::AtMostOnce {
            let message = format!(
                "{early} records were committed before their write was acknowledged. No fault lost one, but a crash can, unless the program stores them first, as in an outbox"
            );
            warnings.push(Warning::new("early-commit", message));
        }
        if let dead @ [(_, topic), ..] = &self.dead_letters()[..] {
            let message = format!(
                "{} records are only in a dead-letter topic such as {topic}, after a fault rejected their writes",
                dead.len()
            );
            warnings.push(Warning::new("dead-letters", message));
        }
        let empty = Vec::from_iter(
            self.counts()
                .into_iter()
                .filter(|topic| topic.records == 0)
                .map(|topic| topic.name),
        );
        if !empty.is_empty() {
            warnings.push(Warning::new("empty-topic", format!("no record went through {}: name an input with --reads, or add records for that path to --input", empty.join(", "))));
        }
        for output in self.options.outputs() {
            warnings.extend(
                self.doubtful_id(output)
                    .map(|why| Warning::new("shared-id", why)),
            );
            warnings.extend(
                self.consumed_alternatives(output)
                    .into_iter()
                    .map(|(_, why)| Warning::new("consumed-alternative", why)),
            );
            warnings.extend(self.overlaps(output).map(|(other, ids)| {
                Warning::new("overlap", overlap_message(&output[0].0, other, ids.len()))
            }));
        }
        warnings
    }
}
