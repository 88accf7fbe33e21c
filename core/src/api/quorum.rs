//! DescribeQuorum: who votes on the metadata, and how far each voter is (KIP-595). The active controller knows what brokers say of
//! themselves in their heartbeats.

use alloc::vec::Vec;

use crate::api::Decided;
use crate::api::once::once;
use crate::controller::{Controller, Ruling};
use crate::error::ErrorCode;
use crate::input::QuorumRole;
use crate::turn::Turn;
use crate::wire::generated::describe_quorum_response::{
    Node, PartitionData, ReplicaState, TopicData,
};
use crate::wire::generated::{DescribeQuorumRequest, DescribeQuorumResponse};

/// What Kafka calls the metadata log.
const METADATA_LOG: &str = "__cluster_metadata";

pub(crate) fn describe_quorum(
    controller: &Controller,
    turn: &Turn<'_>,
    request: &DescribeQuorumRequest,
) -> Ruling<DescribeQuorumResponse> {
    let mut response = request.unanswered(0);
    let end = turn.image.index.0 as i64;
    let term = match turn.quorum {
        QuorumRole::Active { term } => term as i32,
        QuorumRole::Follows { .. } | QuorumRole::Leaderless => -1,
    };
    // Every broker is a voter.
    let voters = turn.image.brokers.iter().map(|(&id, broker)| {
        let (offset, heard) = if id == turn.me() {
            (end, turn.now.wall.0)
        } else {
            controller.last_heard(id).unwrap_or((-1, -1))
        };
        ReplicaState {
            replica_id: id.0,
            replica_directory_id: broker.directory,
            log_end_offset: offset,
            last_fetch_timestamp: heard,
            last_caught_up_timestamp: if offset == end { heard } else { -1 },
            ..ReplicaState::default()
        }
    });
    let voters: Vec<ReplicaState> = voters.collect();
    for topic in &mut response.topics {
        let is_known = &*topic.topic_name == METADATA_LOG;
        for row in &mut topic.partitions {
            if !is_known || row.partition_index != 0 {
                row.error_code = ErrorCode::UnknownTopicOrPartition.code();
                continue;
            }
            row.leader_id = turn.me().0;
            row.leader_epoch = term;
            row.high_watermark = end;
            row.current_voters.clone_from(&voters);
        }
    }
    let nodes = voters.iter().map(|voter| Node {
        node_id: voter.replica_id,
        ..Node::default()
    });
    response.nodes = nodes.collect();
    (response, None)
}

impl Decided for DescribeQuorumRequest {
    fn unanswered(&self, _: i16) -> DescribeQuorumResponse {
        let topics = once(&self.topics, |topic| &topic.topic_name).map(|topic| {
            let rows = once(&topic.partitions, |row| row.partition_index);
            let rows = rows.map(|row| PartitionData {
                partition_index: row.partition_index,
                ..PartitionData::default()
            });
            TopicData {
                topic_name: topic.topic_name.detach(),
                partitions: rows.collect(),
                ..TopicData::default()
            }
        });
        DescribeQuorumResponse {
            topics: topics.collect(),
            ..DescribeQuorumResponse::default()
        }
    }
}
