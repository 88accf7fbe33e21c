//! Counts what the application does with each topic.

use std::collections::{BTreeMap, BTreeSet};

use crate::traffic::{Request, Response};

/// What the application has done with a topic.
#[derive(Clone, Default, Debug)]
#[non_exhaustive]
pub struct TopicUsage {
    /// True if an instance has fetched from it, with or without a result.
    pub is_fetched: bool,
    /// The records that the instances have received, including redeliveries.
    pub delivered: usize,
    /// The records that the instances have sent, including retries.
    pub sent: usize,
    /// The instances that have sent records.
    pub writers: BTreeSet<usize>,
    /// The groups that fetch or commit offsets for it. A topic that only restores state, such as a changelog, has none.
    pub groups: BTreeSet<String>,
}

#[derive(Default, Debug)]
pub(crate) struct Usage(pub(crate) BTreeMap<String, TopicUsage>);

impl Usage {
    fn of(&mut self, topic: &str) -> &mut TopicUsage {
        self.0.entry(topic.to_owned()).or_default()
    }

    pub(crate) fn on_request(&mut self, instance: usize, request: &Request) {
        for ((topic, _), _) in &request.positions {
            self.of(topic).is_fetched = true;
        }
        for batch in &request.writes {
            let usage = self.of(&batch.partition.0);
            usage.sent += batch.records.len();
            usage.writers.insert(instance);
        }
        for (group, topic) in &request.subscriptions {
            let usage = self.of(topic);
            usage.groups.insert(group.clone());
            usage.is_fetched |= request.api == "ShareFetch";
        }
    }

    pub(crate) fn on_response(&mut self, response: &Response) {
        for batch in &response.reads {
            self.of(&batch.partition.0).delivered += batch.records.len();
        }
    }

    /// Returns the latest of an instance's groups that consumes `topic`.
    pub(crate) fn group_for<'a>(&self, topic: &str, groups: &'a [String]) -> Option<&'a String> {
        let usage = self.0.get(topic)?;
        groups.iter().rfind(|group| usage.groups.contains(*group))
    }
}
