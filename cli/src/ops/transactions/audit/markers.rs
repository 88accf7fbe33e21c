//! Looks for the markers of the latest commits in their partitions. An offset and a leader epoch identify one batch.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::{Client, Error, Topic, Whom};
use highwater_core::Offset;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::OffsetForLeaderEpochRequest;
use highwater_core::wire::generated::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};

use crate::ops::topics;
use crate::out::Failure;

/// By topic and partition: the offset and the producer ID of each marker.
type Markers<'a> = BTreeMap<&'a str, BTreeMap<i32, Vec<(Offset, i64)>>>;

/// Adds the IDs of the producers whose marker a leader lacks to `lost`. `reported` is [`highwater_core::health::COMMIT_MARKERS`].
///
/// # Errors
/// If one of `brokers` did not answer for all of its partitions.
pub(super) async fn find_lost(
    client: &mut Client,
    (brokers, topics): (&[i32], &[Topic]),
    reported: &[String],
    lost: &mut BTreeSet<i64>,
) -> Result<(), Failure> {
    let mut completeness = Ok(());
    for ((leader, leader_epoch), markers) in by_leader_and_epoch(topics, reported) {
        if !brokers.contains(&leader) {
            continue;
        }
        let row = |&partition: &i32| OffsetForLeaderPartition {
            partition,
            leader_epoch,
            ..OffsetForLeaderPartition::default()
        };
        let rows = markers
            .iter()
            .map(|(&topic, partitions)| OffsetForLeaderTopic {
                topic: topic.into(),
                partitions: partitions.keys().map(row).collect(),
            });
        let request = OffsetForLeaderEpochRequest {
            topics: rows.collect(),
            ..OffsetForLeaderEpochRequest::default()
        };
        for topic in client.once(Whom::Broker(leader), &request).await?.topics {
            for end in topic.partitions {
                // A deposed leader knows no end for a later epoch.
                if end.error_code != 0 || end.end_offset < 0 {
                    let what = format!("{}-{}", topic.topic, end.partition);
                    completeness = Err(match end.error_code {
                        0 => Failure::Said(format!("{what} has a new leader")),
                        code => Error::refused(what, code, None).into(),
                    });
                    continue;
                }
                let asked = markers
                    .get(&*topic.topic)
                    .and_then(|all| all.get(&end.partition));
                let missing = (asked.into_iter().flatten()).filter(|(offset, _)| {
                    end.leader_epoch != leader_epoch || end.end_offset <= *offset
                });
                lost.extend(missing.map(|(_, producer)| producer));
            }
        }
    }
    completeness
}

/// Groups the markers, because a request names one epoch per partition. Leaves out those of deleted topics.
fn by_leader_and_epoch<'a>(
    topics: &'a [Topic],
    reported: &[String],
) -> BTreeMap<(i32, i32), Markers<'a>> {
    let by_id = BTreeMap::from_iter(topics.iter().map(|topic| (topic.topic_id, topic)));
    let parse = |entry: &String| {
        let [id, number, offset, epoch, producer] = Vec::from_iter(entry.split(':'))[..] else {
            return None;
        };
        let (topic, number) = (*by_id.get(&Uuid::parse(id)?)?, number.parse::<i32>().ok()?);
        let placed = topic
            .partitions
            .iter()
            .find(|one| one.partition_index == number)?;
        let marker = (offset.parse().ok()?, producer.parse().ok()?);
        Some((
            (placed.leader_id, epoch.parse().ok()?),
            topics::name(topic),
            number,
            marker,
        ))
    };
    let mut groups = BTreeMap::<_, Markers<'a>>::new();
    for (key, topic, number, marker) in reported.iter().filter_map(parse) {
        let partitions = groups.entry(key).or_default().entry(topic).or_default();
        partitions.entry(number).or_default().push(marker);
    }
    groups
}
