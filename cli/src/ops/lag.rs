//! How far a group is behind.

use std::collections::BTreeMap;

use highwater_client::{Client, Committed, Error, When};
use highwater_core::{ErrorCode, Offset};

use super::figure::Figure;
use super::groups::{self, Described, GroupType};
use super::share;
use crate::out::warn;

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

pub(crate) async fn read(client: &mut Client, name: &str) -> Result<GroupLag, Error> {
    let mut group = GroupLag {
        name: name.to_owned(),
        described: groups::describe(client, name).await?,
        partitions: Vec::new(),
        total: Figure::default(),
    };
    match group.described.kind {
        GroupType::Share => group.read_backlogs(client).await?,
        _ => group.read_offsets(client).await?,
    }
    let mut clients = BTreeMap::<_, Vec<String>>::new();
    for member in &group.described.members {
        for (topic, partitions) in &member.share {
            for partition in partitions {
                clients
                    .entry((topic.clone(), *partition))
                    .or_default()
                    .push(member.client.to_string());
            }
        }
    }
    for one in &mut group.partitions {
        one.clients = clients
            .remove(&(one.topic.clone(), one.partition))
            .unwrap_or_default();
        group.total = group.total.plus(one.lag);
    }
    Ok(group)
}

impl GroupLag {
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

    async fn read_offsets(&mut self, client: &mut Client) -> Result<(), Error> {
        let tracked = tracked(client.committed(&self.name).await?, Some(&self.described));
        let mut counts = BTreeMap::new();
        for (topic, offsets) in &tracked {
            // The offsets in a deleted topic are shown, but have no lag.
            let mut existing = match client.partitions(topic, &[]).await {
                Err(error) if error.code() == Some(ErrorCode::UnknownTopicOrPartition.code()) => {
                    Vec::new()
                }
                existing => existing?,
            };
            counts.insert(topic.as_str(), existing.len());
            existing.retain(|partition| offsets.contains_key(partition));
            let uncommitted = Vec::from_iter(
                existing
                    .iter()
                    .copied()
                    .filter(|one| offsets[one].is_none()),
            );
            let starts = client
                .offsets_at_hand(topic, &uncommitted, When::Start)
                .await;
            let ends = client.offsets_at_hand(topic, &existing, When::End).await;
            for (&partition, &committed) in offsets {
                let [start, end] = [&starts, &ends].map(|all| all.get(&partition).copied());
                let lag = match existing.binary_search(&partition) {
                    Ok(_) => of_partition(committed, start, end),
                    Err(_) => Figure::default(),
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
        if may_lack_partitions(self.described.is_rebalancing(), &tracked, |topic| {
            counts[topic]
        }) {
            self.total = Figure::unknown();
        }
        Ok(())
    }

    async fn read_backlogs(&mut self, client: &mut Client) -> Result<(), Error> {
        for (topic, partitions) in share::offsets(client, &self.name).await? {
            let indexes = Vec::from_iter(partitions.iter().map(|one| one.partition_index));
            let ends = client.offsets_at_hand(&topic, &indexes, When::End).await;
            for one in partitions {
                if one.error_code != 0 {
                    warn(&share::partition_error(&topic, &one).to_string());
                }
                // A broker reports -1 for what it does not know.
                let known = |value: i64| (value >= 0 && one.error_code == 0).then_some(value);
                self.partitions.push(PartitionLag {
                    topic: topic.clone(),
                    partition: one.partition_index,
                    committed: known(one.start_offset),
                    next: known(one.start_offset),
                    end: ends.get(&one.partition_index).copied(),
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
        Ok(())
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
