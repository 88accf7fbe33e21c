//! Has the logs that a request needs opened first, while a broker that is starting already serves.

use crate::protocol::Body;
use crate::replica::ReplicaTable;
use crate::turn::Turn;
use crate::wire::{Str, Uuid};

/// Other requests get a retriable error until the log has had its turn.
pub(crate) fn hurry_logs(turn: &mut Turn<'_>, replicas: &ReplicaTable, version: i16, body: &Body) {
    if !replicas.is_starting_lazily() {
        return;
    }
    let mut hurry = |by_id: bool, name: &Str, id: Uuid, number: i32| {
        if let Ok(topic) = turn.image.resolve(by_id, name, id) {
            replicas.hurry_partition(turn, topic, number);
        }
    };
    match body {
        Body::Produce(request) => {
            for topic in &request.topics {
                for row in &topic.partitions {
                    hurry(version >= 13, &topic.name, topic.id, row.index);
                }
            }
        }
        // A follower names all its partitions, which would leave no priority to those of clients.
        Body::Fetch(request) if super::fetch::replica(request).is_none() => {
            for topic in &request.topics {
                for row in &topic.partitions {
                    hurry(version >= 13, &topic.topic, topic.topic_id, row.partition);
                }
            }
        }
        Body::ListOffsets(request) => {
            for topic in &request.topics {
                for row in &topic.partitions {
                    hurry(false, &topic.name, Uuid::default(), row.partition_index);
                }
            }
        }
        // A consumer validates its position with this request after a leader change, before it fetches.
        Body::OffsetForLeaderEpoch(request) => {
            for topic in &request.topics {
                for row in &topic.partitions {
                    hurry(false, &topic.topic, Uuid::default(), row.partition);
                }
            }
        }
        Body::WriteTxnMarkers(request) => {
            for topic in request.markers.iter().flat_map(|marker| &marker.topics) {
                for &number in &topic.partition_indexes {
                    hurry(false, &topic.name, Uuid::default(), number);
                }
            }
        }
        _ => {}
    }
}
