//! Looks for the markers of the latest commits in their partitions. An offset and a leader epoch identify one batch.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::Offset;
use highwater_core::wire::generated::describe_findings_response::ExpectedMarker;

use super::epochs::{self, PartitionEpoch};
use crate::admin::topics;
use crate::{Client, Error, Topic};

/// Returns the IDs of the producers whose marker a leader lacks, and the reason if it has left a marker out.
pub(super) async fn find_lost(
    client: &mut Client,
    (brokers, topics): (&[i32], &[Topic]),
    reported: &[ExpectedMarker],
) -> (BTreeSet<i64>, Result<(), Error>) {
    let markers = locate(topics, reported);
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
                completeness = Err(Error::Missing(format!(
                    "the leader of {topic}-{partition} is not available"
                )))
            }
        }
    }
    (lost, completeness)
}

/// Returns each marker's position and producer ID. Leaves out the partitions that do not exist.
fn locate<'a>(
    topics: &'a [Topic],
    reported: &[ExpectedMarker],
) -> Vec<(PartitionEpoch<'a>, Offset, i64)> {
    let by_id = BTreeMap::from_iter(topics.iter().map(|topic| (topic.topic_id, topic)));
    let marker = |it: &ExpectedMarker| {
        let topic = *by_id.get(&it.topic_id)?;
        topic.partitions.get(it.partition as usize)?;
        Some((
            (topics::name(topic), it.partition, it.leader_epoch),
            it.offset,
            it.producer_id,
        ))
    };
    reported.iter().filter_map(marker).collect()
}
