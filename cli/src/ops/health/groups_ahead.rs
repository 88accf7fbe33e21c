//! Finds the groups whose committed offset is beyond the end of a log, or of its leader epoch. They would skip the next records.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::{Client, Committed, Error, Topic, When};
use highwater_core::Offset;
use highwater_core::wire::generated::offset_fetch_response::OffsetFetchResponseGroup;

use crate::ops::{epochs, groups, share, topics};
use crate::out::warn;

/// An offset that was committed with the leader epoch of the last record read.
struct EpochCommit {
    group: String,
    topic: String,
    partition: i32,
    epoch: i32,
    offset: Offset,
}

impl EpochCommit {
    fn add_all(group: &OffsetFetchResponseGroup, commits: &mut Vec<Self>) {
        for topic in &group.topics {
            let rows = (topic.partitions.iter())
                .filter(|row| row.error_code == 0 && row.committed_leader_epoch >= 0);
            commits.extend(rows.map(|row| Self {
                group: group.group_id.to_string(),
                topic: topic.name.to_string(),
                partition: row.partition_index,
                epoch: row.committed_leader_epoch,
                offset: row.committed_offset,
            }));
        }
    }

    fn is_later_than(&self, topics: &[Topic]) -> bool {
        let topic = topics.iter().filter(|it| topics::name(it) == self.topic);
        topic
            .flat_map(|it| &it.partitions)
            .any(|it| it.partition_index == self.partition && it.leader_epoch < self.epoch)
    }

    fn key(&self) -> epochs::PartitionEpoch<'_> {
        (&self.topic, self.partition, self.epoch)
    }
}

/// Returns them as `GROUP:TOPIC-PARTITION`, and whether it has checked all groups. It warns if not.
///
/// With `has_loss`, a committed epoch that the log lacks counts too: that group may have read another history. It is no evidence by itself,
/// because a client can commit the epoch of a leader that never writes.
pub(super) async fn find(
    client: &mut Client,
    brokers: &[i32],
    topics: &[Topic],
    pending: &[String],
    has_loss: bool,
) -> (Vec<String>, bool) {
    // The committed offsets are read first, because a group can pass an end that was read earlier.
    let (mut committed, mut unchecked) = (BTreeMap::new(), BTreeSet::new());
    let (mut has_all_brokers, mut with_epochs) = (true, Vec::new());
    for &broker in brokers {
        match committed_on(client, broker, &mut unchecked, &mut with_epochs).await {
            Ok(offsets) => committed.extend(offsets),
            Err(error) => {
                has_all_brokers = false;
                warn(&format!(
                    "cannot check the groups of broker {broker}: {error}"
                ));
            }
        }
    }
    for entry in pending {
        add_pending(&mut committed, entry);
    }
    let consumed = BTreeSet::from_iter(
        committed
            .values()
            .flat_map(Committed::keys)
            .map(String::as_str),
    );
    let topics = topics
        .iter()
        .filter(|topic| consumed.contains(topics::name(topic)));
    let topics = Vec::from_iter(topics.cloned());
    let mut ends = Committed::from_iter(
        topics
            .iter()
            .map(|topic| (topics::name(topic).to_owned(), BTreeMap::new())),
    );
    for &broker in brokers {
        // After a failure, the groups of this broker's partitions count as unchecked.
        let led = client.offsets_on_broker(broker, &topics, When::End).await;
        for (topic, offsets) in led.into_iter().flatten() {
            ends.entry(topic).or_default().extend(offsets);
        }
    }
    let counts = BTreeMap::from_iter(
        topics
            .iter()
            .map(|it| (topics::name(it), it.partitions.len() as i32)),
    );
    let mut found = Vec::new();
    for (group, topics) in &committed {
        // A deleted topic has no end.
        for (topic, offsets) in topics.iter().filter(|(topic, _)| ends.contains_key(*topic)) {
            for (partition, offset) in offsets {
                // A partition that a recovery has lost is empty when it is added again.
                let missing = (*partition >= counts[topic.as_str()]).then_some(&0);
                match ends[topic].get(partition).or(missing) {
                    Some(end) if offset > end => found.push(format!("{group}:{topic}-{partition}")),
                    Some(_) => {}
                    None => _ = unchecked.insert(group.clone()),
                }
            }
        }
    }
    // A log that has grown back has its new records in a later epoch.
    with_epochs.retain(|one| {
        ends.get(&one.topic)
            .and_then(|ends| ends.get(&one.partition))
            >= Some(&one.offset)
    });
    let wanted = with_epochs.iter().map(EpochCommit::key).collect();
    let epoch_ends = epochs::ends(client, (brokers, &topics), wanted).await;
    for one in &with_epochs {
        let Some(&(epoch, end)) = epoch_ends.get(&one.key()) else {
            unchecked.insert(one.group.clone());
            continue;
        };
        // The metadata was read before the offsets, so only the leader can confirm that an epoch has not begun.
        let is_future = epoch < 0 && one.is_later_than(&topics);
        let is_missing = (0..one.epoch).contains(&epoch);
        if (0..one.offset).contains(&end) || is_future || has_loss && is_missing {
            found.push(format!("{}:{}-{}", one.group, one.topic, one.partition));
        }
    }
    if !unchecked.is_empty() {
        let count = unchecked.len();
        warn(&format!(
            "cannot check the offsets of {count} group(s), because a coordinator or a leader is not available"
        ));
    }
    (found, has_all_brokers && unchecked.is_empty())
}

/// Adds an entry of [`highwater_core::health::PENDING_OFFSETS`].
fn add_pending(committed: &mut BTreeMap<String, Committed>, entry: &str) -> Option<()> {
    let [topic, partition, offset, group] = Vec::from_iter(entry.splitn(4, ':')).try_into().ok()?;
    let offsets = committed
        .entry(group.to_owned())
        .or_default()
        .entry(topic.to_owned())
        .or_default();
    let highest = offsets.entry(partition.parse().ok()?).or_default();
    *highest = (*highest).max(offset.parse().ok()?);
    Some(())
}

/// Returns the offsets of a broker's groups, and adds those for which it has returned an error to `unchecked`.
async fn committed_on(
    client: &mut Client,
    broker: i32,
    unchecked: &mut BTreeSet<String>,
    with_epochs: &mut Vec<EpochCommit>,
) -> Result<BTreeMap<String, Committed>, Error> {
    let listed = groups::on_broker(client, broker).await?;
    let names = |is_share: bool| {
        let chosen = (listed.iter())
            .filter(|group| group.group_type.eq_ignore_ascii_case("share") == is_share);
        Vec::from_iter(chosen.map(|group| group.group_id.as_str()))
    };
    let mut committed = client
        .committed_with_rows(broker, &names(false), |group| {
            EpochCommit::add_all(group, with_epochs)
        })
        .await?;
    for (group, offsets) in share::offsets_on_broker(client, broker, &names(true)).await? {
        if offsets.values().flatten().any(|one| one.error_code != 0) {
            continue;
        }
        let topics = offsets.into_iter().map(|(topic, rows)| {
            let rows = rows.iter().map(|one| {
                (
                    one.partition_index,
                    one.start_offset.max(one.read_beyond_end_to),
                )
            });
            (topic, rows.collect())
        });
        committed.insert(group, topics.collect());
    }
    let failed = (listed.iter().map(|group| group.group_id.as_str()))
        .filter(|name| !committed.contains_key(*name));
    unchecked.extend(failed.map(str::to_owned));
    Ok(committed)
}
