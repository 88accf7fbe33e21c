//! Elections that compare logs, and registrations that show how current a data directory is.

use highwater_core::health::DESCRIBE_UNCLEAN_ELECTION;
use highwater_core::metadata::Image;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::ConfigRecord;

use super::reassignments::{cluster_with, set_isr, state};
use super::*;

/// A partition with replicas [2, 3, 4], whose only ISR member, broker 2, is down.
fn offline() -> Alone {
    let mut alone = cluster_with(|_| 1);
    set_isr(&mut alone, &[2]);
    alone.fire(TimerId::BrokerSession(BrokerId(2)));
    alone
}

fn report(alone: &mut Alone, broker: i32, end: (i32, Offset)) {
    report_log(alone, BrokerId(broker), ("both", 0), end);
}

#[test]
fn an_unclean_election_waits_for_all_live_logs_and_takes_the_latest() {
    for (third, fourth, leader) in [
        ((-1, 0), (0, 5), 4),
        ((0, 6), (0, 5), 3),
        ((0, 9), (1, 5), 4),
    ] {
        let mut alone = offline();
        report(&mut alone, 3, third);
        let early = ErrorCode::EligibleLeadersNotAvailable.code();
        assert_eq!(elect(&mut alone, 0, true), early);
        report(&mut alone, 4, fourth);
        assert_eq!(state(&alone).2, -1, "only an operator starts it");
        assert_eq!(elect(&mut alone, 0, true), 0);
        assert_eq!(state(&alone).2, leader);
    }
}

#[test]
fn a_described_election_names_the_loss_and_changes_nothing() {
    let mut alone = offline();
    report(&mut alone, 3, (0, 4));
    report(&mut alone, 4, (0, 5));
    let request = ElectLeadersRequest {
        election_type: DESCRIBE_UNCLEAN_ELECTION,
        topic_partitions: None,
        timeout_ms: 1000,
    };
    let Reply::Body(Response::ElectLeaders(response)) = alone.ask(2, request.into()) else {
        panic!("another response");
    };
    let result = &response.replica_election_results[0].partition_result[0];
    assert_eq!(
        result.error_message.as_deref().unwrap(),
        "broker 4 leads, and any acknowledged records from offset 5 on are lost \
         (broker 2 is down, broker 3 ends at offset 4 in epoch 0, broker 4 ends at offset 5 in epoch 0)"
    );
    assert_eq!(state(&alone).2, -1);
}

#[test]
fn the_topic_config_lets_the_controller_elect_by_itself() {
    let mut alone = offline();
    alone.learn_of(Record::Config(ConfigRecord {
        resource: "both".into(),
        name: "unclean.leader.election.enable".into(),
        value: Some("true".into()),
        ..ConfigRecord::default()
    }));
    report(&mut alone, 4, (0, 5));
    assert_eq!(state(&alone).2, -1);
    report(&mut alone, 3, (0, 4));
    assert_eq!(state(&alone).2, 4);
}

/// Restarts a broker. Its directory lists these earlier processes, and its first one was `[7; 16]`.
fn restart(alone: &mut Alone, id: i32, incarnation: u8, earlier: &[u8], is_clean: bool) {
    let epoch = alone.node.image().broker_epoch(BrokerId(id));
    if alone.node.image().is_alive(BrokerId(id)) {
        alone.fire(TimerId::BrokerSession(BrokerId(id)));
    }
    let code = alone.register_as(BrokerId(id), |request| {
        (request.incarnation_id, request.min_insync_replicas) = (Uuid([incarnation; 16]), 2);
        (request.log_dirs).extend(earlier.iter().map(|byte| Uuid([*byte; 16])));
        request.previous_broker_epoch = epoch.filter(|_| is_clean).unwrap_or(-1);
    });
    assert_eq!(code, 0);
}

#[test]
fn an_old_copy_of_the_last_isr_members_directory_does_not_lead() {
    let mut alone = offline();
    restart(&mut alone, 2, 8, &[7], false);
    (2..=4).for_each(|broker| report(&mut alone, broker, (0, 5)));
    assert_eq!(state(&alone).2, 2);
    restart(&mut alone, 2, 9, &[7], false);
    assert_eq!(state(&alone).2, -1, "the copy is from before process 8");
    restart(&mut alone, 2, 10, &[8], false);
    assert_eq!(state(&alone).2, 2, "the current directory is back");
}

#[test]
fn a_clean_restart_keeps_a_replica_eligible() {
    for is_clean in [false, true] {
        let mut alone = cluster_with(|_| 2);
        set_isr(&mut alone, &[2, 3]);
        set_isr(&mut alone, &[2]);
        restart(&mut alone, 3, 8, &[7], is_clean);
        let image = alone.node.image();
        assert_eq!(Image::decode(image.encode().unwrap()).unwrap(), *image);
        let eligible = image.eligible_leaders(image.topics["both"].id, 0);
        assert_eq!(eligible.contains(&BrokerId(3)), is_clean);
    }
}

/// Reports a log's last epoch, start, high watermark and end, and whether it is fsynced.
fn report_fully(
    alone: &mut Alone,
    broker: i32,
    (last_epoch, start_offset, high_watermark, end_offset, is_stored): (
        i32,
        Offset,
        Offset,
        Offset,
        bool,
    ),
) {
    let log = wire::generated::broker_heartbeat_request::LeaderlessLog {
        was_compacted: false,
        topic_id: alone.node.image().topics["both"].id,
        partition: 0,
        leader_epoch: image(alone, 0).leader_epoch,
        last_epoch,
        start_offset,
        high_watermark,
        end_offset,
        is_stored,
    };
    heartbeat_of(alone, BrokerId(broker), |request| {
        request.leaderless_logs = vec![log]
    });
}

#[test]
fn a_member_that_could_commit_alone_yields_only_to_a_log_that_extends_its_own() {
    for (case, other, leader) in [
        ("equal", (1, 2, 5, 7, true), 2),
        ("longer", (1, 2, 5, 9, true), 3),
        ("continued in a later epoch", (2, 2, 7, 9, true), 3),
        ("may have diverged", (2, 2, 6, 9, true), 2),
        ("an earlier epoch", (0, 2, 5, 9, true), 2),
        ("lacks a deletion", (1, 0, 5, 9, true), 2),
        ("not fsynced", (1, 2, 5, 9, false), 2),
        ("reports the rollback itself", (1, 2, 8, 9, true), 2),
    ] {
        let mut alone = offline();
        restart(&mut alone, 2, 8, &[7], false);
        report_fully(&mut alone, 2, (1, 2, 5, 7, true));
        report(&mut alone, 4, (0, 3));
        assert_eq!(state(&alone).2, -1);
        report_fully(&mut alone, 3, other);
        assert_eq!(
            state(&alone),
            (vec![2, 3, 4], vec![leader], leader),
            "{case}"
        );
    }
}

#[test]
fn a_replica_that_is_out_of_sync_and_never_reports_delays_an_election_only_briefly() {
    let (mut alone, (_, session, _)) = (offline(), controller());
    restart(&mut alone, 2, 8, &[7], false);
    for leader in [-1, 2] {
        alone.pass(session);
        report(&mut alone, 2, (0, 7));
        assert_eq!(state(&alone).2, leader);
    }
}
