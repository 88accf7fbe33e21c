//! DescribeQuorum: who votes on the metadata, and how far each voter is (KIP-595). The active controller knows what brokers say of
//! themselves in their heartbeats.

use alloc::vec::Vec;

use crate::controller::{Controller, Ruling};
use crate::error::ErrorCode;
use crate::handlers::once::once;
use crate::protocol::Decided;
use crate::quorum::{QuorumMember, QuorumRole};
use crate::turn::Turn;
use crate::wire::generated::describe_quorum_response::{
    Listener, Node, PartitionData, ReplicaState, TopicData,
};
use crate::wire::generated::{DescribeQuorumRequest, DescribeQuorumResponse};
use crate::wire::{Str, Uuid};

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
    let state = |member: &QuorumMember| {
        let id = member.id;
        let (offset, heard) = if id == turn.me() {
            (end, turn.now.wall.0)
        } else {
            controller.last_heard(id).unwrap_or((-1, -1))
        };
        ReplicaState {
            replica_id: id.0,
            replica_directory_id: match turn.image.brokers.get(&id) {
                Some(broker) if member.directory == Uuid::ZERO => broker.directory,
                _ => member.directory,
            },
            log_end_offset: offset,
            last_fetch_timestamp: heard,
            last_caught_up_timestamp: if offset == end { heard } else { -1 },
            ..ReplicaState::default()
        }
    };
    let states = |is_voter| {
        Vec::from_iter(
            turn.members
                .iter()
                .filter(|member| member.is_voter == is_voter)
                .map(state),
        )
    };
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
            row.current_voters = states(true);
            row.observers = states(false);
        }
    }
    let nodes = turn
        .members
        .iter()
        .filter(|member| member.is_voter)
        .map(|voter| Node {
            node_id: voter.id.0,
            listeners: Vec::from_iter(voter.endpoint().map(|(host, port)| Listener {
                name: Str::from_static("CONTROLLER"),
                host: host.into(),
                port,
                ..Listener::default()
            })),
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
