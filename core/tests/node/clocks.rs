//! One wrong clock deletes nothing.

use std::time::Duration;

use highwater_core::api::{Reply, Response};
use highwater_core::finding::Kind;
use highwater_core::records::build::NewRecord;
use highwater_core::wire::generated::BrokerHeartbeatResponse;
use highwater_core::{BrokerId, TimerId};

use crate::alone::{Alone, produce_of};

const DAY_MS: i64 = 86_400_000;

/// Returns a node with one record of the present time, and with other registered brokers.
fn with_record(others: &[i32]) -> Alone {
    let mut alone = Alone::new();
    alone.pass_until(100 * DAY_MS);
    let record = NewRecord {
        timestamp: alone.now.wall.0,
        ..NewRecord::default()
    };
    alone.ask(9, produce_of(record, -1, 1000, &[("t", 0)]));
    others.iter().for_each(|id| alone.register(BrokerId(*id)));
    alone
}

fn report(alone: &mut Alone, broker: i32, time_ms: i64) -> BrokerHeartbeatResponse {
    let heartbeat = alone.heartbeat_of(BrokerId(broker), |request| request.time_ms = time_ms);
    match alone.ask(2, heartbeat) {
        Reply::Body(Response::BrokerHeartbeat(response)) => response,
        other => panic!("{other:?}"),
    }
}

fn keeps_record(alone: &mut Alone) -> bool {
    alone.fire(TimerId::Retention);
    let partition = alone.node.partitions().find(|it| &*it.topic == "t");
    let log = partition.and_then(|it| it.log()).expect("it is open");
    assert_eq!(log.end(), 1);
    log.start() == 0
}

fn findings(alone: &Alone) -> Vec<(Kind, usize)> {
    let (counts, _) = alone.node.finding_counts();
    Vec::from_iter(counts.into_iter().filter(|(_, count)| *count > 0))
}

#[test]
fn a_single_node_ignores_a_jump_of_its_clock() {
    let mut alone = with_record(&[]);
    alone.now.wall.0 += 8 * DAY_MS;
    assert!(keeps_record(&mut alone));
    assert_eq!(findings(&alone), [(Kind::DelayedRetention, 1)]);
    alone.pass(Duration::from_secs(8 * 86_400));
    assert!(!keeps_record(&mut alone));
}

#[test]
fn a_record_that_arrives_during_a_jump_is_kept_for_one_retention() {
    for jump_days in [-30, 3_000] {
        let mut alone = Alone::with(|config| config.retention_counts_arrival = true);
        alone.pass_until(100 * DAY_MS);
        alone.now.wall.0 += jump_days * DAY_MS;
        alone.ask(9, produce_of(NewRecord::default(), -1, 1000, &[("t", 0)]));
        alone.now.wall.0 -= jump_days * DAY_MS;
        for (day, is_kept) in [(100, true), (106, true), (108, false)] {
            alone.pass_until(day * DAY_MS);
            assert_eq!(keeps_record(&mut alone), is_kept, "{jump_days} {day}");
        }
    }
}

#[test]
fn a_record_expires_once_another_clock_has_reached_its_time() {
    let mut alone = with_record(&[2, 3]);
    alone.pass_until(108 * DAY_MS);
    assert!(keeps_record(&mut alone), "no other clock is known");
    assert_eq!(findings(&alone), [(Kind::DelayedRetention, 1)]);
    report(&mut alone, 2, 100 * DAY_MS);
    assert_eq!(report(&mut alone, 3, 100 * DAY_MS).wrong_clock_nodes, [1]);
    assert!(keeps_record(&mut alone));
    assert_eq!(
        findings(&alone),
        [(Kind::WrongClock, 1), (Kind::DelayedRetention, 1)]
    );
    assert_eq!(report(&mut alone, 3, 108 * DAY_MS).wrong_clock_nodes, [2]);
    assert!(!keeps_record(&mut alone));
}

#[test]
fn the_controller_does_not_confirm_a_brokers_clock_with_that_clock() {
    let mut alone = with_record(&[2]);
    for (time_ms, reached, not_passed) in [(108, 100, 108), (92, 92, 100)] {
        let response = report(&mut alone, 2, time_ms * DAY_MS);
        assert_eq!(response.reached_time_ms, reached * DAY_MS);
        assert_eq!(response.not_passed_time_ms, not_passed * DAY_MS);
        assert_eq!(response.wrong_clock_nodes.len(), 2);
    }
}

#[test]
fn a_broker_that_reports_no_clock_delays_nothing() {
    let mut alone = with_record(&[2]);
    alone.pass_until(108 * DAY_MS);
    report(&mut alone, 2, -1);
    assert!(!keeps_record(&mut alone));
    assert_eq!(findings(&alone), []);
}
