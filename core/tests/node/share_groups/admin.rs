//! Membership, and what administrators do to a share group.

use highwater_core::wire::generated::alter_share_group_offsets_request::{
    AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
};
use highwater_core::wire::generated::create_partitions_request::CreatePartitionsTopic;
use highwater_core::wire::generated::join_group_request::JoinGroupRequestProtocol;
use highwater_core::wire::generated::{
    AlterShareGroupOffsetsRequest, ConsumerGroupHeartbeatRequest, CreatePartitionsRequest,
    DeleteGroupsRequest, JoinGroupRequest,
};

use super::*;
use crate::alone::{delete, delete_below, produce_of};

fn reset(alone: &mut Alone, start_offset: Offset) -> ErrorCode {
    let partitions = vec![AlterShareGroupOffsetsRequestPartition {
        partition_index: 0,
        start_offset,
    }];
    let topics = vec![AlterShareGroupOffsetsRequestTopic {
        topic_name: "t".into(),
        partitions,
    }];
    code(
        call!(
            alone,
            AlterShareGroupOffsets,
            0,
            AlterShareGroupOffsetsRequest {
                group_id: GROUP,
                topics
            }
        )
        .error_code,
    )
}

fn delete_group(alone: &mut Alone) -> ErrorCode {
    code(
        call!(
            alone,
            DeleteGroups,
            2,
            DeleteGroupsRequest {
                groups_names: vec![GROUP]
            }
        )
        .results[0]
            .error_code,
    )
}

fn stored_partitions(alone: &Alone) -> usize {
    let groups = alone
        .node
        .coordinators()
        .flat_map(|one| one.state.share_groups.values());
    groups.map(|group| group.partitions.len()).sum()
}

#[test]
fn an_assignment_is_sent_again_after_a_lost_response_and_after_a_failover() {
    let alone = &mut node_with(&[]);
    let epoch = heartbeat(alone, "a", 0).member_epoch;
    assert_eq!(heartbeat(alone, "a", epoch).assignment, None);
    heartbeat(alone, "b", 0);
    let (lost, again) = (heartbeat(alone, "a", epoch), heartbeat(alone, "a", epoch));
    assert!(
        lost.member_epoch > epoch
            && again.member_epoch == lost.member_epoch
            && again.assignment.is_some()
    );
    assert_eq!(
        code(heartbeat(alone, "a", 99).error_code),
        ErrorCode::FencedMemberEpoch
    );
    fail_over(alone);
    assert_eq!(
        heartbeat(alone, "a", again.member_epoch).assignment,
        again.assignment
    );
}

#[test]
fn a_silent_member_expires_after_a_failover_too() {
    let alone = &mut node_with(&[]);
    let epoch = heartbeat(alone, "a", 0).member_epoch;
    fail_over(alone);
    wait(alone, 45_000);
    assert_eq!(
        code(heartbeat(alone, "a", epoch).error_code),
        ErrorCode::UnknownMemberId
    );
}

#[test]
fn a_reset_reaches_a_leader_that_still_has_the_old_state() {
    let alone = &mut node_with(&[]);
    produce_plain(alone, 2);
    let mut a = Member::join(alone, "a");
    for (offset, _) in a.fetch(alone) {
        a.ack(alone, offset, AckType::Accept);
    }
    assert_eq!(
        [reset(alone, 1), delete_group(alone)],
        [ErrorCode::NonEmptyGroup; 2]
    );
    heartbeat(alone, "a", -1);
    assert_eq!(reset(alone, 1), ErrorCode::None);
    let mut b = Member::join(alone, "b");
    assert_eq!([b.fetch(alone), b.fetch(alone)].concat(), [(1, 1)]);
}

#[test]
fn the_state_is_deleted_with_its_topic_or_its_group() {
    for deletes_topic in [true, false] {
        let alone = &mut node_with(&[]);
        produce_plain(alone, 1);
        Member::join(alone, "a").fetch(alone);
        heartbeat(alone, "a", -1);
        assert_eq!(stored_partitions(alone), 1);
        if deletes_topic {
            alone.ask(5, delete("t"));
        } else {
            assert_eq!(
                [delete_group(alone), delete_group(alone)],
                [ErrorCode::None, ErrorCode::GroupIdNotFound]
            );
        }
        alone.elect("__consumer_offsets", 1);
        assert_eq!(stored_partitions(alone), 0);
    }
}

#[test]
fn consumers_of_other_protocols_cannot_join_a_share_group() {
    let alone = &mut node_with(&[]);
    Member::join(alone, "a");
    let join = JoinGroupRequest {
        group_id: GROUP,
        session_timeout_ms: 10_000,
        protocol_type: "consumer".into(),
        protocols: vec![JoinGroupRequestProtocol::default()],
        ..Default::default()
    };
    assert_eq!(
        code(call!(alone, JoinGroup, 5, join).error_code),
        ErrorCode::InconsistentGroupProtocol
    );
    let join = ConsumerGroupHeartbeatRequest {
        group_id: GROUP,
        member_id: "c".into(),
        rebalance_timeout_ms: 1,
        subscribed_topic_names: Some(vec![]),
        topic_partitions: Some(vec![]),
        ..Default::default()
    };
    assert_eq!(
        code(call!(alone, ConsumerGroupHeartbeat, 1, join.into()).error_code),
        ErrorCode::GroupIdNotFound
    );
}

#[test]
fn only_a_partition_that_is_added_later_ignores_the_offset_reset() {
    let alone = &mut node_with(&[("share.auto.offset.reset", "latest")]);
    let grow = |alone: &mut Alone, count| {
        let topics = vec![CreatePartitionsTopic {
            name: "t".into(),
            count,
            assignments: None,
        }];
        alone.ask(
            2,
            Body::from(CreatePartitionsRequest {
                topics,
                timeout_ms: 1_000,
                validate_only: false,
            }),
        );
    };
    grow(alone, 2);
    Member::join(alone, "a").fetch(alone);
    grow(alone, 4);
    fail_over(alone);
    for (member, number, expected) in [("b", 3, 1), ("c", 2, 1), ("d", 1, 0)] {
        alone.ask(
            9,
            produce_of(Default::default(), -1, 1_000, &[("t", number)]),
        );
        let fetched = Member::join(alone, member).fetch_with(alone, |request| {
            request.topics[0].partitions[0].partition_index = number
        });
        assert_eq!(fetched.len(), expected, "partition {number}");
    }
}

#[test]
fn a_deleted_record_holds_up_its_key_until_its_member_is_done() {
    for kind in [AckType::Accept, AckType::Release] {
        let alone = &mut node_with(&[("share.ordering", "key")]);
        produce_plain(alone, 2);
        let (mut a, mut b) = (Member::join(alone, "a"), Member::join(alone, "b"));
        assert_eq!(a.fetch(alone), [(0, 1)]);
        alone.ask(2, delete_below("t", 0, 1));
        assert_eq!(b.fetch(alone), []);
        assert_eq!(a.ack(alone, 0, kind), ErrorCode::None);
        assert_eq!(b.fetch(alone), [(1, 1)]);
    }
}
