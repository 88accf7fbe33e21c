//! How far a group is behind.

mod fetch;

use std::collections::BTreeMap;

use highwater_client::Committed;
use highwater_core::Offset;

use super::figure::Figure;
use super::groups::Described;
use super::share;
use crate::out::warn;
use fetch::{Group, Logs, Progress};
pub(crate) use fetch::{Reports, log_offsets, read, read_listed};

pub(crate) struct GroupLag {
    pub(crate) name: String,
    pub(crate) described: Described,
    pub(crate) partitions: Vec<PartitionLag>,
    pub(crate) total: Figure,
}

pub(crate) struct PartitionLag {
    pub(crate) topic: String,
    pub(crate) partition: i32,
    /// The committed offset, or a share group's start offset.
    pub(crate) committed: Option<Offset>,
    /// Where the lag counts from: `committed`, or else the log start.
    pub(crate) next: Option<Offset>,
    pub(crate) end: Option<Offset>,
    /// Negative if the group is beyond the log end, because the log has lost records or was created again.
    pub(crate) lag: Figure,
    /// The client IDs of the members that read the partition.
    pub(crate) clients: Vec<String>,
    pub(crate) deliveries: Option<Deliveries>,
}

/// What only a share group has. Apache Kafka reports none of it.
pub(crate) struct Deliveries {
    pub(crate) in_flight: Option<i64>,
    pub(crate) delayed: Option<i64>,
    pub(crate) redeliveries: Option<i64>,
    pub(crate) dead_letters: Option<i64>,
    pub(crate) pending_dead_letters: Option<i64>,
}

/// The partitions that count for a group's lag, by topic, each with its committed offset if it has one.
pub(crate) type Tracked = BTreeMap<String, BTreeMap<i32, Option<Offset>>>;

/// Returns the partitions that have a committed offset, or are assigned to a member.
pub(crate) fn tracked(committed: Committed, described: Option<&Described>) -> Tracked {
    let mut tracked = Tracked::new();
    let members = described.iter().flat_map(|group| &group.members);
    for (topic, partitions) in members.flat_map(|member| &member.share) {
        let assigned = partitions.iter().map(|partition| (*partition, None));
        tracked.entry(topic.clone()).or_default().extend(assigned);
    }
    for (topic, offsets) in committed {
        let offsets = offsets
            .into_iter()
            .map(|(partition, offset)| (partition, Some(offset)));
        tracked.entry(topic).or_default().extend(offsets);
    }
    tracked
}

/// Returns the lag in one partition. Without a commit only the member knows its position, so the whole log counts.
pub(crate) fn of_partition(
    committed: Option<Offset>,
    start: Option<Offset>,
    end: Option<Offset>,
) -> Figure {
    let from = |offset: Option<Offset>| Some(end?.saturating_sub(offset?));
    match committed {
        // The log has lost records, so the group may not have read those that it has now.
        Some(_) if committed > end => Figure::at_least(from(committed)),
        Some(_) => Figure::new(from(committed)),
        None => Figure::at_most(from(start)),
    }
}

/// Returns true if a rebalance may hide partitions without a commit. `count` returns a topic's number of partitions.
pub(crate) fn may_lack_partitions(
    is_rebalancing: bool,
    tracked: &Tracked,
    count: impl Fn(&str) -> usize,
) -> bool {
    is_rebalancing
        && (tracked.is_empty()
            || tracked
                .iter()
                .any(|(topic, partitions)| partitions.len() < count(topic)))
}

impl GroupLag {
    fn new(read: Group, logs: &Logs) -> Self {
        let mut group = Self {
            name: read.name,
            described: read.described,
            partitions: Vec::new(),
            total: Figure::default(),
        };
        match &read.progress {
            Progress::Commits(tracked) => group.add_commits(tracked, logs),
            Progress::Share(offsets) => group.add_backlogs(offsets, logs),
        }
        let mut clients = BTreeMap::<_, Vec<String>>::new();
        for member in &group.described.members {
            for (topic, partitions) in &member.share {
                for partition in partitions {
                    clients
                        .entry((topic.as_str(), *partition))
                        .or_default()
                        .push(member.client.to_string());
                }
            }
        }
        for one in &mut group.partitions {
            let own = clients.get(&(one.topic.as_str(), one.partition));
            one.clients = own.cloned().unwrap_or_default();
            group.total = group.total.plus(one.lag);
        }
        group
    }

    pub(crate) fn is_stopped(&self) -> bool {
        self.described.members.is_empty()
    }

    /// Returns why the total is not exact.
    pub(crate) fn caveat(&self) -> Option<String> {
        let partial = self.partitions.iter().filter(|one| one.lag.is_partial());
        let (uncommitted, unknown): (Vec<_>, Vec<_>) =
            partial.partition(|one| one.lag.value().is_some());
        let (beyond, uncommitted): (Vec<&PartitionLag>, Vec<_>) = uncommitted
            .into_iter()
            .partition(|one| one.committed.is_some());
        let mut reasons = Vec::new();
        if !beyond.is_empty() {
            reasons.push(format!(
                "partitions with a commit beyond the log end: {}",
                beyond.len()
            ));
        }
        if !unknown.is_empty() {
            reasons.push(format!("partitions with an unknown lag: {}", unknown.len()));
        }
        if !uncommitted.is_empty() {
            reasons.push(format!(
                "partitions without a commit, counted from the log start: {}",
                uncommitted.len()
            ));
        }
        if self.described.is_rebalancing() {
            reasons.push("the group is rebalancing".to_owned());
        }
        let Self { name, total, .. } = self;
        total.is_partial().then(|| {
            format!(
                "the lag of group {name} is {total} ({})",
                reasons.join("; ")
            )
        })
    }

    fn add_commits(&mut self, tracked: &Tracked, logs: &Logs) {
        let count = |topic: &str| logs.counts.get(topic).copied().unwrap_or(0);
        for (topic, offsets) in tracked {
            let [starts, ends] = [&logs.starts, &logs.ends].map(|all| all.get(topic));
            let count = count(topic);
            for (&partition, &committed) in offsets {
                let [start, end] = [starts, ends].map(|all| all?.get(&partition).copied());
                // The offsets in a deleted topic are shown, but have no lag.
                let lag = match usize::try_from(partition).is_ok_and(|index| index < count) {
                    true => of_partition(committed, start, end),
                    false => Figure::default(),
                };
                self.partitions.push(PartitionLag {
                    topic: topic.clone(),
                    partition,
                    committed,
                    next: committed.or(start),
                    end,
                    lag,
                    clients: Vec::new(),
                    deliveries: None,
                });
            }
        }
        if may_lack_partitions(self.described.is_rebalancing(), tracked, count) {
            self.total = Figure::unknown();
        }
    }

    fn add_backlogs(&mut self, offsets: &share::Offsets, logs: &Logs) {
        for (topic, partitions) in offsets {
            let ends = logs.ends.get(topic);
            for one in partitions {
                if one.error_code != 0 {
                    warn(&share::partition_error(topic, one).to_string());
                }
                // A broker reports -1 for what it does not know.
                let known = |value: i64| (value >= 0 && one.error_code == 0).then_some(value);
                self.partitions.push(PartitionLag {
                    topic: topic.clone(),
                    partition: one.partition_index,
                    committed: known(one.start_offset),
                    next: known(one.start_offset),
                    end: ends
                        .and_then(|ends| ends.get(&one.partition_index))
                        .copied(),
                    lag: Figure::new(known(one.lag)),
                    clients: Vec::new(),
                    deliveries: Some(Deliveries {
                        in_flight: known(one.in_flight),
                        delayed: known(one.delayed),
                        redeliveries: known(one.redeliveries),
                        dead_letters: known(one.dead_letters),
                        pending_dead_letters: known(one.pending_dead_letters),
                    }),
                });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_commit_beyond_the_log_end_is_not_caught_up() {
        let bound = |committed| super::of_partition(Some(committed), Some(0), Some(10)).bound();
        assert_eq!([10, 99].map(bound), ["exact", "at_least"]);
    }
}
