//! What members of a group tell each other by way of the coordinator: subscriptions and assignments.

use bytes::Bytes;
use highwater_client::assign::{decode, encode};
use highwater_core::wire::Str;
use highwater_core::wire::generated::consumer_protocol_assignment::TopicPartition;
use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::join_group_response::JoinGroupResponseMember;
use highwater_core::wire::generated::sync_group_request::SyncGroupRequestAssignment;
use highwater_core::wire::generated::{ConsumerProtocolAssignment, ConsumerProtocolSubscription};

/// The name of the one assignor.
const ASSIGNOR: &str = "roundrobin";

/// What a member proposes.
pub(super) fn protocol(topic: &Str, user_bytes: usize) -> JoinGroupRequestProtocol {
    JoinGroupRequestProtocol {
        name: ASSIGNOR.into(),
        metadata: encode(&ConsumerProtocolSubscription {
            topics: vec![topic.clone()],
            user_data: Some(vec![7; user_bytes].into()),
            ..ConsumerProtocolSubscription::default()
        }),
    }
}

/// Deals the partitions out, beginning with another member in each generation so that they move.
///
/// # Errors
/// The member whose subscription did not come through.
pub(super) fn deal(
    name: &Str,
    members: &[JoinGroupResponseMember],
    generation: i32,
    partitions: i32,
) -> Result<Vec<SyncGroupRequestAssignment>, Str> {
    let mut hands: Vec<(Str, Vec<i32>)> = Vec::new();
    for member in members {
        let subscription: Option<ConsumerProtocolSubscription> = decode(&member.metadata);
        if subscription.is_none_or(|told| told.topics != [name.clone()]) {
            return Err(member.member_id.clone());
        }
        hands.push((member.member_id.clone(), Vec::new()));
    }
    let count = hands.len().max(1);
    for partition in 0..partitions {
        if let Some((_, hand)) = hands.get_mut((partition + generation) as usize % count) {
            hand.push(partition);
        }
    }
    let dealt = partitions as u8;
    let assignments = hands.into_iter().map(|(member_id, partitions)| {
        let topic = TopicPartition {
            topic: name.clone(),
            partitions,
        };
        SyncGroupRequestAssignment {
            member_id,
            assignment: encode(&ConsumerProtocolAssignment {
                assigned_partitions: vec![topic],
                user_data: Some(vec![dealt].into()),
            }),
        }
    });
    Ok(assignments.collect())
}

/// The partitions of an assignment; none if it is empty, and `None` if it makes no sense.
pub(super) fn partitions(assignment: &Bytes) -> Option<Vec<i32>> {
    if assignment.is_empty() {
        return Some(Vec::new());
    }
    let told: ConsumerProtocolAssignment = decode(assignment)?;
    let topics = told.assigned_partitions.into_iter();
    Some(topics.flat_map(|topic| topic.partitions).collect())
}

/// Returns the topic's partition count when the assignment was made.
pub(super) fn dealt(assignment: &Bytes) -> Option<i32> {
    let told: ConsumerProtocolAssignment = decode(assignment)?;
    Some((*told.user_data?.first()?).into())
}
