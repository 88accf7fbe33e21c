//! The controller's rules for reassignments, preferred leaders and the metadata version. `sim/tests/scenarios/moves.rs` moves real logs.

use highwater_core::metadata::{Command, Image};
use highwater_core::wire::generated::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use highwater_core::wire::generated::{
    AlterPartitionReassignmentsRequest, ConfigRecord, ReassignmentRecord,
};

use highwater_core::wire::generated::create_topics_request::CreatableReplicaAssignment;

use highwater_core::wire::generated::broker_heartbeat_request::CorruptLog;

use super::*;

/// Brokers 1 to 5, and a partition with replicas [2, 3, 4] and `min.insync.replicas=2`.
fn cluster() -> Alone {
    cluster_with(|_| 1)
}

/// The same, with the `min.insync.replicas` that each of the other brokers registers.
pub(super) fn cluster_with(min_isr: impl Fn(i32) -> i32) -> Alone {
    let mut alone = Alone::with(|config| config.min_insync_replicas = 2);
    for id in 2..=5 {
        alone.register_as(BrokerId(id), |request| {
            request.min_insync_replicas = min_isr(id)
        });
    }
    let assignments = vec![CreatableReplicaAssignment {
        partition_index: 0,
        broker_ids: vec![2, 3, 4],
    }];
    let topic = CreatableTopic {
        name: "both".into(),
        num_partitions: -1,
        replication_factor: -1,
        assignments,
        configs: Vec::new(),
        ..CreatableTopic::default()
    };
    alone.ask(
        7,
        CreateTopicsRequest {
            topics: vec![topic],
            ..CreateTopicsRequest::default()
        }
        .into(),
    );
    assert_eq!(state(&alone), (vec![2, 3, 4], vec![2, 3, 4], 2));
    alone
}

/// Returns the replicas, the ISR and the leader.
pub(super) fn state(alone: &Alone) -> (Vec<i32>, Vec<i32>, i32) {
    let partition = image(alone, 0);
    let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect();
    (
        ids(&partition.replicas),
        ids(&partition.isr),
        partition.leader.map_or(-1, |id| id.0),
    )
}

fn reassign_with(
    alone: &mut Alone,
    targets: &[Option<&[i32]>],
    may_change_factor: bool,
) -> Vec<i16> {
    let rows = targets.iter().map(|target| ReassignablePartition {
        partition_index: 0,
        replicas: target.map(Vec::from),
    });
    let request = AlterPartitionReassignmentsRequest {
        topics: vec![ReassignableTopic {
            name: "both".into(),
            partitions: rows.collect(),
        }],
        allow_replication_factor_change: may_change_factor,
        ..AlterPartitionReassignmentsRequest::default()
    };
    let Reply::Body(Response::AlterPartitionReassignments(response)) = alone.ask(1, request.into())
    else {
        panic!("a response of the same API");
    };
    response.responses[0]
        .partitions
        .iter()
        .map(|row| row.error_code)
        .collect()
}

pub(super) fn reassign(alone: &mut Alone, target: &[i32]) -> i16 {
    reassign_with(alone, &[Some(target)], true)[0]
}

fn cancel(alone: &mut Alone) -> i16 {
    reassign_with(alone, &[None], true)[0]
}

/// The leader sends AlterPartition.
pub(super) fn set_isr(alone: &mut Alone, isr: &[i32]) {
    let now = image(alone, 0);
    let leader = now.leader.unwrap();
    let row = PartitionData {
        leader_epoch: now.leader_epoch,
        partition_epoch: now.partition_epoch,
        new_isr_with_epochs: isr
            .iter()
            .map(|id| BrokerState {
                broker_id: *id,
                ..BrokerState::default()
            })
            .collect(),
        ..PartitionData::default()
    };
    let request = AlterPartitionRequest {
        broker_id: leader.0,
        broker_epoch: alone.node.image().broker_epoch(leader).unwrap(),
        topics: vec![TopicData {
            topic_id: alone.node.image().topics["both"].id,
            partitions: vec![row],
        }],
    };
    alone.ask_as_broker(3, request.into());
}

fn is_moving(alone: &Alone) -> bool {
    alone.node.image().reassignments().next().is_some()
}

#[test]
fn a_reassignment_removes_nothing_until_its_new_replica_is_in_the_isr() {
    let mut alone = cluster();
    assert_eq!(reassign(&mut alone, &[5, 3, 4]), 0);
    assert_eq!(state(&alone), (vec![5, 3, 4, 2], vec![2, 3, 4], 2));
    set_isr(&mut alone, &[2, 3, 4, 5]);
    assert_eq!(
        (state(&alone), is_moving(&alone)),
        ((vec![5, 3, 4], vec![3, 4, 5], 5), false)
    );
}

#[test]
fn removing_a_follower_raises_the_leader_epoch() {
    let mut alone = cluster();
    assert_eq!(reassign(&mut alone, &[3, 2]), 0);
    assert_eq!(
        (state(&alone), image(&alone, 0).leader_epoch),
        ((vec![3, 2], vec![2, 3], 2), 1)
    );
}

/// KAFKA-19975.
#[test]
fn a_dead_replica_that_stays_does_not_block_a_reassignment() {
    let mut alone = cluster();
    alone.fire(TimerId::BrokerSession(BrokerId(4)));
    reassign(&mut alone, &[2, 5, 4]);
    set_isr(&mut alone, &[2, 3, 5]);
    assert_eq!(state(&alone), (vec![2, 5, 4], vec![2, 5], 2));
}

/// KAFKA-15665.
#[test]
fn a_reassignment_does_not_complete_below_the_minimum_isr() {
    let mut alone = cluster();
    set_isr(&mut alone, &[2, 3]);
    reassign(&mut alone, &[5, 4]);
    set_isr(&mut alone, &[2, 3, 5]);
    assert_eq!(state(&alone), (vec![5, 4, 2, 3], vec![2, 3, 5], 2));
    let lower = ConfigRecord {
        resource: "both".into(),
        name: "min.insync.replicas".into(),
        value: Some("1".into()),
        ..ConfigRecord::default()
    };
    alone.learn_of(Record::Config(lower));
    alone.fire(TimerId::Balance);
    assert_eq!(state(&alone), (vec![5, 4], vec![5], 5));
}

#[test]
fn cancelling_restores_the_original_replicas_even_after_a_new_target() {
    let mut alone = cluster();
    assert_eq!(
        cancel(&mut alone),
        ErrorCode::NoReassignmentInProgress.code()
    );
    reassign(&mut alone, &[5, 1, 4]);
    set_isr(&mut alone, &[2, 3, 4, 5]);
    reassign(&mut alone, &[1, 3, 4]);
    assert_eq!(cancel(&mut alone), 0);
    assert_eq!(
        (state(&alone), is_moving(&alone)),
        ((vec![2, 3, 4], vec![2, 3, 4], 2), false)
    );
    assert!(
        alone
            .node
            .partitions()
            .all(|partition| &*partition.topic != "both")
    );
}

#[test]
fn cancelling_is_refused_if_only_a_new_replica_has_all_records() {
    let mut alone = cluster();
    reassign(&mut alone, &[5, 1]);
    set_isr(&mut alone, &[2, 5]);
    alone.fire(TimerId::BrokerSession(BrokerId(2)));
    assert_eq!(
        cancel(&mut alone),
        ErrorCode::InvalidReplicaAssignment.code()
    );
    assert_eq!(state(&alone), (vec![5, 1, 2, 3, 4], vec![5], 5));
}

#[test]
fn no_replica_is_deleted_because_the_isr_shrinks_or_dies() {
    let mut alone = cluster();
    alone.fire(TimerId::BrokerSession(BrokerId(4)));
    reassign(&mut alone, &[2, 4]);
    set_isr(&mut alone, &[2]);
    alone.fire(TimerId::BrokerSession(BrokerId(2)));
    alone.fire(TimerId::Balance);
    assert_eq!(state(&alone), (vec![2, 4, 3], vec![2], -1));
}

#[test]
fn cancelling_does_not_take_the_isr_below_the_minimum() {
    let mut alone = cluster();
    reassign(&mut alone, &[5, 1]);
    set_isr(&mut alone, &[2, 5]);
    assert_eq!(
        cancel(&mut alone),
        ErrorCode::InvalidReplicaAssignment.code()
    );
}

#[test]
fn after_an_unclean_election_only_the_operator_drops_a_replica_that_is_away() {
    let mut alone = cluster();
    reassign(&mut alone, &[2]);
    reassign(&mut alone, &[5]);
    alone.fire(TimerId::BrokerSession(OTHER));
    report_log(&mut alone, BrokerId(5), ("both", 0), (0, 7));
    assert_eq!(elect(&mut alone, 0, true), 0);
    alone.fire(TimerId::Balance);
    assert_eq!(state(&alone), (vec![5, 2], vec![5], 5));
    reassign(&mut alone, &[5]);
    assert_eq!(state(&alone), (vec![5], vec![5], 5));
}

#[test]
fn a_replica_that_keeps_stepping_down_is_not_elected_again() {
    let mut alone = cluster();
    let topic_id = alone.node.image().topics["both"].id;
    let mut leaders = Vec::new();
    for _ in 0..3 {
        heartbeat_with(&mut alone, |request| {
            request.offline_logs = vec![OfflineTopic {
                topic_id,
                partitions: vec![0],
            }]
        });
        heartbeat(&mut alone);
        set_isr(&mut alone, &[2, 3, 4]);
        alone.fire(TimerId::Balance);
        leaders.push(state(&alone).2);
    }
    assert_eq!(leaders, [2, 2, 3]);
}

#[test]
fn invalid_targets_change_nothing() {
    let mut alone = cluster();
    let cordon = ConfigRecord {
        resource_type: 4,
        resource: "5".into(),
        name: "cordoned.log.dirs".into(),
        value: Some("*".into()),
        ..ConfigRecord::default()
    };
    alone.learn_of(Record::Config(cordon));
    for target in [&[][..], &[2, 2], &[2, 9], &[-1], &[2, 5]] {
        assert_eq!(
            reassign(&mut alone, target),
            ErrorCode::InvalidReplicaAssignment.code(),
            "{target:?}"
        );
    }
    assert_eq!(
        reassign_with(&mut alone, &[Some(&[2, 3])], false),
        [ErrorCode::InvalidReplicationFactor.code()]
    );
    assert_eq!(
        reassign_with(&mut alone, &[Some(&[2, 3, 4]), Some(&[2])], true),
        [0, ErrorCode::InvalidRequest.code()]
    );
    assert_eq!(state(&alone), (vec![2, 3, 4], vec![2, 3, 4], 2));
    alone.create_topic("new", 10, 4);
    assert!(
        alone.node.image().topics["new"]
            .partitions
            .iter()
            .all(|partition| !partition.replicas.contains(&BrokerId(5)))
    );
}

#[test]
fn a_reassignment_survives_a_snapshot_and_ends_with_its_topic() {
    let mut alone = cluster();
    reassign(&mut alone, &[5, 3, 4]);
    let command = alone.history.last().unwrap();
    assert_eq!(
        Command::decode(command.encode().unwrap()).unwrap().records,
        command.records
    );
    assert!(matches!(
        &command.records[..],
        [Record::Reassignment(ReassignmentRecord { done: false, .. })]
    ));
    assert_eq!(
        &Image::decode(alone.node.image().encode().unwrap()).unwrap(),
        alone.node.image()
    );
    alone.ask(5, delete("both"));
    assert!(!is_moving(&alone));
}

#[test]
fn leadership_returns_once_the_preferred_replica_is_in_the_isr() {
    let mut alone = cluster();
    let is_armed = |alone: &Alone| alone.node.armed().any(|timer| timer == TimerId::Balance);
    alone.fire(TimerId::BrokerSession(OTHER));
    heartbeat(&mut alone);
    assert!(state(&alone).2 == 3 && !is_armed(&alone));
    set_isr(&mut alone, &[3, 4, 2]);
    alone.fire(TimerId::Balance);
    assert_eq!(state(&alone).2, 2);
    alone.fire(TimerId::Balance);
    assert!(!is_armed(&alone));
}

/// A broker's heartbeat says whether its replica is corrupt.
fn report(alone: &mut Alone, id: i32, is_corrupt: bool) {
    let corrupt = CorruptLog {
        topic_id: alone.node.image().topics["both"].id,
        partition: 0,
    };
    heartbeat_of(alone, BrokerId(id), |request| {
        request.corrupt_logs = Vec::from_iter(is_corrupt.then_some(corrupt))
    });
}

#[test]
fn no_intact_replica_is_removed_while_all_that_stay_are_corrupt() {
    let mut alone = cluster();
    report(&mut alone, 3, true);
    assert_eq!(reassign(&mut alone, &[3]), 0);
    alone.fire(TimerId::Balance);
    assert_eq!((state(&alone).0, is_moving(&alone)), (vec![3, 2, 4], true));
    report(&mut alone, 3, false);
    alone.fire(TimerId::Balance);
    assert_eq!(state(&alone), (vec![3], vec![3], 3));
}

#[test]
fn a_corrupt_replica_is_removed_only_if_an_intact_one_stays() {
    let mut alone = cluster();
    (2..=4).for_each(|id| report(&mut alone, id, true));
    assert_eq!(reassign(&mut alone, &[3]), 0);
    alone.fire(TimerId::Balance);
    assert!(is_moving(&alone));
}

#[test]
fn a_new_controller_removes_no_replica_before_it_has_heard_from_one_that_stays() {
    let mut alone = cluster();
    for role in [QuorumRole::Leaderless, QuorumRole::Active { term: 3 }] {
        alone.take(Event::Meta(MetaEvent::Role(role)));
    }
    reassign(&mut alone, &[3]);
    assert!(is_moving(&alone));
    report(&mut alone, 3, false);
    alone.fire(TimerId::Balance);
    assert!(!is_moving(&alone));
}

#[test]
fn a_corrupt_replica_leads_only_if_no_isr_member_is_intact() {
    let mut alone = cluster();
    report(&mut alone, 3, true);
    report(&mut alone, 2, true);
    assert_eq!(state(&alone), (vec![2, 3, 4], vec![2, 3, 4], 4));
    alone.fire(TimerId::Balance);
    report(&mut alone, 4, true);
    assert_eq!(state(&alone).2, 4);
}

#[test]
fn partitions_that_are_added_during_a_move_get_its_target_factor() {
    let mut alone = cluster();
    reassign(&mut alone, &[2, 3, 4, 5]);
    let request = CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic {
            name: "both".into(),
            count: 2,
            assignments: None,
        }],
        ..CreatePartitionsRequest::default()
    };
    alone.ask(3, request.into());
    assert_eq!(image(&alone, 1).replicas.len(), 4);
}
