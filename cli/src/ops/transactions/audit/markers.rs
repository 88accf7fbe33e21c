//! Looks for the markers of the latest commits in their partitions. An offset and a leader epoch identify one batch.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::{Client, Topic};
use highwater_core::Offset;
use highwater_core::wire::Uuid;

use crate::ops::epochs::{self, PartitionEpoch};
use crate::ops::topics;
use crate::out::Failure;

/// Returns the IDs of the producers whose marker a leader lacks, and the reason if it has left a marker out. `reported` is
/// [`highwater_core::health::COMMIT_MARKERS`].
pub(super) async fn find_lost(
    client: &mut Client,
    (brokers, topics): (&[i32], &[Topic]),
    reported: &[String],
) -> (BTreeSet<i64>, Result<(), Failure>) {
    let markers = parse(topics, reported);
    let wanted = markers.iter().map(|marker| marker.0).collect();
    let ends = epochs::ends(client, (brokers, topics), wanted).await;
    let (mut lost, mut completeness) = (BTreeSet::new(), Ok(()));
    for (key @ (topic, partition, epoch), offset, producer) in markers {
        // A deposed leader knows no end for a later epoch.
        match ends.get(&key).filter(|(_, end)| *end >= 0) {
            Some(&(known, end)) => {
                lost.extend((known != epoch || end <= offset).then_some(producer))
            }
            None => {
                completeness = Err(Failure::Said(format!(
                    "the leader of {topic}-{partition} is not available"
                )))
            }
        }
    }
    (lost, completeness)
}

/// Returns each marker's position and producer ID. Leaves out the partitions that do not exist.
fn parse<'a>(topics: &'a [Topic], reported: &[String]) -> Vec<(PartitionEpoch<'a>, Offset, i64)> {
    let by_id = BTreeMap::from_iter(topics.iter().map(|topic| (topic.topic_id, topic)));
    let marker = |entry: &String| {
        let [id, number, offset, epoch, producer] =
            Vec::from_iter(entry.split(':')).try_into().ok()?;
        let (topic, number) = (*by_id.get(&Uuid::parse(id)?)?, number.parse::<i32>().ok()?);
        topic.partitions.get(number as usize)?;
        Some((
            (topics::name(topic), number, epoch.parse().ok()?),
            offset.parse().ok()?,
            producer.parse().ok()?,
        ))
    };
    reported.iter().filter_map(marker).collect()
}
