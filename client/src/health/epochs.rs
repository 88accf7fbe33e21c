//! Asks leaders where their epochs end. That shows a lost record even after its offset was used again.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::Offset;
use highwater_core::wire::generated::OffsetForLeaderEpochRequest;
use highwater_core::wire::generated::offset_for_leader_epoch_request::{
    OffsetForLeaderPartition, OffsetForLeaderTopic,
};

use crate::admin::topics;
use crate::{Client, Topic, Whom};

/// A topic, a partition and a leader epoch.
pub(super) type PartitionEpoch<'a> = (&'a str, i32, i32);

/// Returns the leader's latest epoch up to each of `wanted`, and its end offset. Both are -1 for an epoch after the leader's own.
/// An entry is missing if its leader is not among `brokers`, or has failed to answer.
pub(super) async fn ends<'a>(
    client: &mut Client,
    (brokers, topics): (&[i32], &[Topic]),
    wanted: Vec<PartitionEpoch<'a>>,
) -> BTreeMap<PartitionEpoch<'a>, (i32, Offset)> {
    let mut leaders = BTreeMap::new();
    for topic in topics.iter().filter(|_| !wanted.is_empty()) {
        for one in topic
            .partitions
            .iter()
            .filter(|one| brokers.contains(&one.leader_id))
        {
            leaders.insert((topics::name(topic), one.partition_index), one.leader_id);
        }
    }
    // A request can name each partition once, so a leader gets one request per round.
    let mut requests = BTreeMap::<_, BTreeMap<&str, BTreeMap<i32, i32>>>::new();
    let wanted = Vec::from_iter(BTreeSet::from_iter(wanted));
    for of_partition in wanted.chunk_by(|one, next| (one.0, one.1) == (next.0, next.1)) {
        for (round, &(topic, partition, epoch)) in of_partition.iter().enumerate() {
            if let Some(&leader) = leaders.get(&(topic, partition)) {
                let request = requests.entry((leader, round)).or_default();
                request.entry(topic).or_default().insert(partition, epoch);
            }
        }
    }
    let mut found = BTreeMap::new();
    for ((leader, _), asked) in requests {
        let response = client.once(Whom::Broker(leader), &request(&asked)).await;
        for topic in response.unwrap_or_default().topics {
            for end in topic.partitions.iter().filter(|end| end.error_code == 0) {
                if let Some((&name, epochs)) = asked.get_key_value(&*topic.topic)
                    && let Some(&epoch) = epochs.get(&end.partition)
                {
                    found.insert(
                        (name, end.partition, epoch),
                        (end.leader_epoch, end.end_offset),
                    );
                }
            }
        }
    }
    found
}

fn request(epochs: &BTreeMap<&str, BTreeMap<i32, i32>>) -> OffsetForLeaderEpochRequest {
    let row = |(&partition, &leader_epoch): (&i32, &i32)| OffsetForLeaderPartition {
        partition,
        leader_epoch,
        ..OffsetForLeaderPartition::default()
    };
    let topics = epochs
        .iter()
        .map(|(&topic, partitions)| OffsetForLeaderTopic {
            topic: topic.into(),
            partitions: partitions.iter().map(row).collect(),
        });
    OffsetForLeaderEpochRequest {
        topics: topics.collect(),
        ..OffsetForLeaderEpochRequest::default()
    }
}
