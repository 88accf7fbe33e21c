//! Reads all topics and groups that a user may see, with a few requests to each broker. The lists are paged from the result.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_client::{Client, Committed, Error, Topic, When};
use highwater_core::wire::Uuid;
use highwater_core::{ErrorCode, Offset};
use highwater_io_real::clock;

use super::api::ApiError;
use crate::ops::figure::Figure;
use crate::ops::groups::{self, Described, Listed};
use crate::ops::lag::{self, Tracked};
use crate::ops::{log_dirs, share, topics};
use crate::out::warn;

/// The shortest time over which a rate is measured. An action can cause two surveys within milliseconds.
const MIN_RATE_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct Survey {
    /// Sorted by name.
    pub(super) topics: Vec<TopicRow>,
    /// Sorted by name.
    pub(super) groups: Vec<GroupRow>,
    /// False if a broker did not list its groups, or some have no coordinator.
    pub(super) has_all_groups: bool,
    /// When the end offsets in `end_sum` were read.
    at: Duration,
}

#[derive(Default)]
pub(super) struct TopicRow {
    pub(super) name: String,
    pub(super) is_internal: bool,
    /// `None` if its configs could not be read.
    pub(super) is_mirror: Option<bool>,
    pub(super) partitions: usize,
    pub(super) replicas: usize,
    pub(super) offline: usize,
    pub(super) short_of_replicas: usize,
    /// The offsets in its logs, which include transaction markers and the gaps of compaction.
    pub(super) records: Option<i64>,
    /// The sizes on the leaders, and in the object store.
    pub(super) bytes: Option<i64>,
    pub(super) remote_bytes: Option<i64>,
    /// Records per second since the previous survey.
    pub(super) rate: Option<f64>,
    pub(super) groups: usize,
    pub(super) max_lag: Figure,
    id: Uuid,
    end_sum: Option<i64>,
}

#[derive(Default)]
pub(super) struct GroupRow {
    pub(super) name: String,
    pub(super) kind: String,
    pub(super) state: String,
    pub(super) is_stopped: bool,
    /// The lag in each topic in which the group has offsets or assigned partitions.
    pub(super) topics: Vec<(String, Figure)>,
    /// Unknown if the group may have further partitions, and otherwise without a value.
    unseen: Figure,
    is_rebalancing: bool,
    pub(super) lagging_partitions: usize,
    /// The sum of its offsets, which shows when they move.
    pub(super) position: i128,
    /// The partition with the largest lag.
    pub(super) worst: Option<Behind>,
    pub(super) queue: Option<Queue>,
}

pub(super) struct Behind {
    pub(super) topic: String,
    pub(super) partition: i32,
    pub(super) offset: Offset,
    lag: i64,
}

/// What only a share group has. Apache Kafka reports none of it.
pub(super) struct Queue {
    pub(super) in_flight: Option<i64>,
    pub(super) delayed: Option<i64>,
    pub(super) dead_letters: Option<i64>,
}

impl Survey {
    pub(super) fn topic(&self, name: &str) -> Option<&TopicRow> {
        Some(&self.topics[find(&self.topics, name)?])
    }

    /// Returns true if the rate leaves out a topic, because a leader did not respond.
    pub(super) fn is_rate_partial(&self) -> bool {
        self.topics
            .iter()
            .any(|topic| !topic.is_internal && topic.records.is_none())
    }

    /// Returns the records per second that applications write.
    pub(super) fn rate(&self) -> Option<f64> {
        let mut topics = self
            .topics
            .iter()
            .filter(|topic| !topic.is_internal)
            .peekable();
        topics.peek()?;
        topics
            .filter_map(|topic| topic.rate)
            .reduce(|sum, rate| sum + rate)
    }
}

fn find(topics: &[TopicRow], name: &str) -> Option<usize> {
    topics
        .binary_search_by(|topic| topic.name.as_str().cmp(name))
        .ok()
}

impl GroupRow {
    pub(super) fn lag(&self) -> Figure {
        self.unseen
            .plus(self.topics.iter().map(|(_, lag)| *lag).sum())
    }

    /// Returns `None` if the group does not read the topic.
    pub(super) fn lag_in(&self, topic: &str) -> Option<Figure> {
        let found = self.topics.iter().find(|(name, _)| name == topic);
        found.map(|(_, lag)| self.unseen.plus(*lag))
    }

    /// Adds a partition. The partitions of a topic must come together.
    fn add(&mut self, topic: &str, partition: i32, offset: Offset, lag: Figure) {
        match self.topics.last_mut().filter(|(name, _)| name == topic) {
            Some((_, sum)) => *sum = sum.plus(lag),
            None => self.topics.push((topic.to_owned(), lag)),
        }
        self.position += i128::from(offset);
        let Some(lag) = lag.value() else {
            return;
        };
        self.lagging_partitions += usize::from(lag > 0);
        if lag > self.worst.as_ref().map_or(0, |worst| worst.lag) {
            let topic = topic.to_owned();
            self.worst = Some(Behind {
                topic,
                partition,
                offset,
                lag,
            });
        }
    }
}

/// A broker that fails leaves gaps and a warning, so that it cannot hide the others.
pub(super) async fn read(
    client: &mut Client,
    previous: Option<&Survey>,
) -> Result<Survey, ApiError> {
    let mut brokers = client.brokers().await?;
    let topics = topics::every(client).await?;
    let (mut groups, mut has_all_groups) = (Vec::new(), groups::has_all_coordinators(&topics));
    // Committed offsets are read before the end offsets, so that no lag is negative.
    for broker in brokers.clone() {
        match read_groups(client, broker).await {
            Ok(read) => groups.extend(read),
            Err(error) => {
                warn(&format!(
                    "the groups of broker {broker} are missing: {error}"
                ));
                has_all_groups = false;
                brokers.retain(|id| *id != broker || error.code().is_some());
            }
        }
    }
    let ends = lag::log_offsets(client, &brokers, &topics, When::End).await;
    let mut at = clock::mono();
    let starts = lag::log_offsets(client, &brokers, &topics, When::Start).await;
    let mut rows = Vec::from_iter(topics.iter().map(|topic| topic_row(topic, &starts, &ends)));
    add_sizes(client, &brokers, &topics, &mut rows).await;
    add_mirrors(client, &mut rows, previous).await;
    if let Some(previous) = previous {
        at = add_rates(&mut rows, previous, at);
    }
    let mut groups = Vec::from_iter(
        groups
            .into_iter()
            .map(|group| add_lags(group, &starts, &ends, &mut rows)),
    );
    groups.sort_by(|a, b| a.name.cmp(&b.name));
    // Two brokers list a group while its coordinator moves.
    groups.dedup_by(|a, b| a.name == b.name);
    if !has_all_groups {
        for row in &mut rows {
            row.max_lag = row.max_lag.max(Figure::unknown());
        }
    }
    Ok(Survey {
        topics: rows,
        groups,
        has_all_groups,
        at,
    })
}

/// A topic is a mirror from its creation or never, so an ordinary topic is asked for only once.
async fn add_mirrors(client: &mut Client, rows: &mut [TopicRow], previous: Option<&Survey>) {
    for row in &mut *rows {
        let earlier = previous
            .and_then(|survey| survey.topic(&row.name))
            .filter(|old| old.id == row.id);
        row.is_mirror = earlier
            .and_then(|old| old.is_mirror)
            .filter(|is_mirror| !is_mirror);
    }
    let unknown = rows.iter().filter(|row| row.is_mirror.is_none());
    let unknown = Vec::from_iter(unknown.map(|row| row.name.as_str()));
    for (name, is_mirror) in super::mirror::classify(client, &unknown).await {
        if let Some(index) = find(rows, &name) {
            rows[index].is_mirror = Some(is_mirror);
        }
    }
}

/// Returns each group with its partitions. A share group has none, because its coordinator reports its lag.
async fn read_groups(client: &mut Client, broker: i32) -> Result<Vec<(GroupRow, Tracked)>, Error> {
    let listed = Vec::from_iter(
        groups::on_broker(client, broker)
            .await?
            .iter()
            .map(|group| Listed::new(group, broker)),
    );
    let mut reports = lag::Reports::read(client, broker, &Vec::from_iter(&listed)).await?;
    let rows = listed.into_iter().map(|group| {
        let (offsets, described, share) = (
            reports.commits.remove(&group.name),
            // The assignment of a share group has no committed offsets.
            reports
                .running
                .get(&group.name)
                .filter(|_| !group.is_share()),
            reports.shares.get(&group.name),
        );
        let mut row = group_row(group, share);
        row.is_rebalancing = described.is_some_and(Described::is_rebalancing);
        let is_known = offsets.is_some() && (row.is_stopped || described.is_some());
        if !is_known && share.is_none() {
            row.unseen = Figure::unknown();
        }
        (row, lag::tracked(offsets.unwrap_or_default(), described))
    });
    Ok(rows.collect())
}

fn group_row(group: Listed, share: Option<&share::Offsets>) -> GroupRow {
    let mut row = GroupRow {
        is_stopped: group.is_stopped(),
        name: group.name,
        // Before Kafka 3.8 a group has no type.
        kind: group.kind.unwrap_or_else(|| "classic".to_owned()),
        state: group.state.unwrap_or_default(),
        ..GroupRow::default()
    };
    if let Some(share) = share {
        for (topic, partitions) in share {
            for one in partitions {
                let lag = (one.error_code == 0 && one.lag >= 0).then_some(one.lag);
                row.add(
                    topic,
                    one.partition_index,
                    one.start_offset,
                    Figure::new(lag),
                );
            }
        }
        let total = |field| share::total(share.values().flatten(), field);
        row.queue = Some(Queue {
            in_flight: total(|one| one.in_flight),
            delayed: total(|one| one.delayed),
            dead_letters: total(|one| one.dead_letters),
        });
    }
    row
}

fn add_lags(
    (mut group, tracked): (GroupRow, Tracked),
    starts: &Committed,
    ends: &Committed,
    topics: &mut [TopicRow],
) -> GroupRow {
    let count = |topic: &str| find(topics, topic).map_or(0, |index| topics[index].partitions);
    if lag::may_lack_partitions(group.is_rebalancing, &tracked, count) {
        group.unseen = Figure::unknown();
    }
    // Offsets in a deleted topic have no lag.
    for (topic, offsets) in tracked
        .iter()
        .filter(|(topic, _)| find(topics, topic).is_some())
    {
        for (&partition, &committed) in offsets {
            let [start, end] = [starts, ends].map(|all| all.get(topic)?.get(&partition).copied());
            let lag = lag::of_partition(committed, start, end);
            group.add(topic, partition, committed.or(start).unwrap_or(0), lag);
        }
    }
    for (topic, lag) in &group.topics {
        if let Some(index) = find(topics, topic) {
            topics[index].groups += 1;
            topics[index].max_lag = topics[index].max_lag.max(group.unseen.plus(*lag));
        }
    }
    group
}

fn topic_row(topic: &Topic, starts: &Committed, ends: &Committed) -> TopicRow {
    let (name, partitions) = (topics::name(topic), &topic.partitions);
    let sum = |offsets: &Committed| {
        let offsets = offsets
            .get(name)
            .filter(|offsets| offsets.len() == partitions.len())?;
        offsets
            .values()
            .try_fold(0_i64, |sum, offset| sum.checked_add(*offset))
    };
    TopicRow {
        name: name.to_owned(),
        is_internal: topic.is_internal,
        partitions: partitions.len(),
        replicas: partitions.first().map_or(0, |one| one.replica_nodes.len()),
        offline: partitions
            .iter()
            .filter(|one| topics::is_offline(one))
            .count(),
        short_of_replicas: partitions
            .iter()
            .filter(|one| one.isr_nodes.len() < one.replica_nodes.len())
            .count(),
        records: sum(ends)
            .zip(sum(starts))
            .map(|(end, start)| end.saturating_sub(start).max(0)),
        id: topic.topic_id,
        end_sum: sum(ends),
        ..TopicRow::default()
    }
}

/// Sets the rates, and returns the time from which the next ones are measured.
fn add_rates(rows: &mut [TopicRow], previous: &Survey, at: Duration) -> Duration {
    let elapsed = at.saturating_sub(previous.at);
    let is_too_soon = elapsed < MIN_RATE_INTERVAL;
    for row in rows {
        let before = previous
            .topic(&row.name)
            .filter(|before| before.id == row.id);
        let earlier_sum = before.and_then(|before| before.end_sum);
        if is_too_soon {
            (row.rate, row.end_sum) = (before.and_then(|before| before.rate), earlier_sum);
        } else if let Some((now, before)) = row.end_sum.zip(earlier_sum) {
            row.rate = Some(now.saturating_sub(before).max(0) as f64 / elapsed.as_secs_f64());
        }
    }
    if is_too_soon { previous.at } else { at }
}

/// Sets the sizes of the topics whose leaders all report them. `rows` are in the order of `topics`.
async fn add_sizes(client: &mut Client, brokers: &[i32], topics: &[Topic], rows: &mut [TopicRow]) {
    let mut sums = BTreeMap::<usize, (usize, i64, Option<i64>)>::new();
    for &broker in brokers {
        let directories = match log_dirs::read(client, broker).await {
            Ok(directories) => directories,
            // Most users may not describe the cluster, and need no warning about that on every page.
            Err(error) if error.code() == Some(ErrorCode::ClusterAuthorizationFailed.code()) => {
                return;
            }
            Err(error) => {
                warn(&error.to_string());
                continue;
            }
        };
        for topic in directories.iter().flat_map(|directory| &directory.topics) {
            let Some(index) = find(rows, &topic.name) else {
                continue;
            };
            for one in topic.partitions.iter().filter(|one| !one.is_future_key) {
                let partition = usize::try_from(one.partition_index)
                    .ok()
                    .and_then(|at| topics[index].partitions.get(at));
                if partition.is_some_and(|partition| partition.leader_id == broker) {
                    let (count, local, remote) = sums.entry(index).or_default();
                    *count += 1;
                    *local = local.saturating_add(one.partition_size);
                    if one.remote_size >= 0 {
                        *remote = Some(remote.unwrap_or(0).saturating_add(one.remote_size));
                    }
                }
            }
        }
    }
    for (index, (count, local, remote)) in sums {
        if count == rows[index].partitions {
            (rows[index].bytes, rows[index].remote_bytes) = (Some(local), remote);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lag_is_summed_over_the_partitions_with_a_known_end() {
        let mut topics = [TopicRow {
            name: "t".to_owned(),
            ..TopicRow::default()
        }];
        let group = GroupRow::default();
        let committed = Committed::from([
            ("deleted".to_owned(), [(0, 1)].into()),
            ("t".to_owned(), [(0, 4), (1, 2), (2, 99), (3, 0)].into()),
        ]);
        let ends = Committed::from([("t".to_owned(), [(0, 5), (1, 9), (2, 9)].into())]);
        let group = add_lags(
            (group, lag::tracked(committed, None)),
            &Committed::new(),
            &ends,
            &mut topics,
        );
        assert_eq!(
            (group.lag().value(), group.lagging_partitions),
            (Some(8), 2)
        );
        assert!(group.lag().is_partial(), "partition 3 has no leader");
        assert_eq!(
            group.worst.map(|worst| (worst.partition, worst.offset)),
            Some((1, 2))
        );
        assert_eq!((topics[0].groups, topics[0].max_lag.value()), (1, Some(8)));
    }

    #[test]
    fn a_survey_right_after_another_keeps_its_rate() {
        let row = |end_sum| TopicRow {
            end_sum: Some(end_sum),
            ..TopicRow::default()
        };
        let mut survey = Survey {
            topics: vec![row(0)],
            groups: Vec::new(),
            has_all_groups: true,
            at: Duration::ZERO,
        };
        for (ms, end_sum) in [(3000, 60), (3005, 60), (4000, 75), (5000, 100)] {
            let mut rows = vec![row(end_sum)];
            survey.at = add_rates(&mut rows, &survey, Duration::from_millis(ms));
            survey.topics = rows;
            assert_eq!(survey.rate(), Some(20.0), "at {ms} ms");
        }
    }
}
