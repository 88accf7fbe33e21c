//! Finds the groups whose committed offset is beyond the end of a log. They would skip the next records.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::{Client, Committed, Error, Topic, When};

use crate::ops::{groups, share, topics};
use crate::out::warn;

/// Returns them as `GROUP:TOPIC-PARTITION`, and whether it has checked all groups. It warns if not.
pub(super) async fn find(
    client: &mut Client,
    brokers: &[i32],
    topics: &[Topic],
    pending: &[String],
) -> (Vec<String>, bool) {
    // The committed offsets are read first, because a group can pass an end that was read earlier.
    let (mut committed, mut unchecked) = (BTreeMap::new(), BTreeSet::new());
    let mut has_all_brokers = true;
    for &broker in brokers {
        match committed_on(client, broker, &mut unchecked).await {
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
) -> Result<BTreeMap<String, Committed>, Error> {
    let listed = groups::on_broker(client, broker).await?;
    let names = |is_share: bool| {
        let chosen = (listed.iter())
            .filter(|group| group.group_type.eq_ignore_ascii_case("share") == is_share);
        Vec::from_iter(chosen.map(|group| group.group_id.as_str()))
    };
    let mut committed = client.committed_on_broker(broker, &names(false)).await?;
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
