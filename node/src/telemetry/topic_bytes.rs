//! The record bytes of each topic. They include the logs that have moved away, because a counter must not fall.

use std::collections::BTreeMap;

use highwater_core::LogId;
use highwater_core::wire::Str;

/// Record bytes from and to clients, without replication.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct RecordBytes {
    pub(crate) received: u64,
    pub(crate) sent: u64,
}

impl RecordBytes {
    fn add(&mut self, other: Self) {
        self.received += other.received;
        self.sent += other.sent;
    }
}

#[derive(Debug, Default)]
pub(super) struct TopicBytes {
    totals: BTreeMap<Str, RecordBytes>,
    /// The topic of each log at the last scrape.
    topics: BTreeMap<LogId, Str>,
}

impl TopicBytes {
    /// Adds the new bytes of each log to its topic, and returns the totals. A topic without a log is forgotten.
    pub(super) fn collect<'a>(
        &mut self,
        logs: impl Iterator<Item = (LogId, &'a Str)>,
        take_new: impl Fn(LogId) -> RecordBytes,
    ) -> BTreeMap<Str, RecordBytes> {
        let earlier = std::mem::take(&mut self.totals);
        self.topics = logs.map(|(log, topic)| (log, topic.clone())).collect();
        for (log, topic) in &self.topics {
            let before = || earlier.get(topic).copied().unwrap_or_default();
            let total = self.totals.entry(topic.clone()).or_insert_with(before);
            total.add(take_new(*log));
        }
        self.totals.clone()
    }

    pub(super) fn on_log_removed(&mut self, log: LogId, new: RecordBytes) {
        if let Some(topic) = self.topics.remove(&log) {
            self.totals.entry(topic).or_default().add(new);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_topic_keeps_the_bytes_of_a_removed_log() {
        let (mut bytes, [a, b]) = (TopicBytes::default(), ["a", "b"].map(Str::from));
        let new = RecordBytes {
            received: 10,
            sent: 1,
        };
        bytes.collect([(LogId(0), &a), (LogId(1), &a)].into_iter(), |_| new);
        bytes.on_log_removed(LogId(1), new);
        let totals = bytes.collect([(LogId(0), &a), (LogId(1), &b)].into_iter(), |_| new);
        assert_eq!((totals[&a].received, totals[&a].sent), (40, 4));
        assert_eq!(totals[&b].received, 10, "it has reused the log's id");
        assert!(bytes.collect([].into_iter(), |_| new).is_empty());
    }
}
