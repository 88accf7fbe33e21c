//! Brokers that stop, or come back: what is waited for, and what is not.

use super::*;
use crate::alone::one_record;
use crate::waits::change;

/// What the other broker asks is decided, and not committed yet.
fn undecided(alone: &mut Alone, want_shut_down: bool) {
    let request = alone.heartbeat_of(OTHER, |request| request.want_shut_down = want_shut_down);
    alone.propose(2, request);
}

#[test]
fn nobody_is_told_that_it_may_stop_or_work_again_before_that_is_committed() {
    type Before = fn(&mut Alone);
    let cases: [(Before, bool); 3] = [
        (|_| {}, true),
        (|alone| undecided(alone, true), false),
        (
            |alone| {
                alone.fire(TimerId::BrokerSession(OTHER));
                undecided(alone, false);
            },
            false,
        ),
    ];
    for (at, (before, stops)) in cases.into_iter().enumerate() {
        let (mut alone, ..) = controller();
        before(&mut alone);
        alone.refuse = 1;
        let request = alone.heartbeat_of(OTHER, |request| request.want_shut_down = stops);
        alone.send_as_broker(2, request);
        let is_granted = alone.replies.iter().any(|(_, reply)| {
            matches!(reply, Reply::Body(Response::BrokerHeartbeat(told)) if told.error_code == 0)
        });
        assert!(!is_granted, "case {at}");
    }
}

#[test]
fn a_controller_that_stops_waits_for_no_successor_that_is_gone() {
    let (mut alone, ..) = controller();
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    alone.take(Event::Stop);
    assert!(alone.node.is_stopped());
}

#[test]
fn a_follower_that_stops_waits_for_no_leader_that_is_gone() {
    let (mut alone, ..) = controller();
    let third = BrokerId(3);
    alone.register(third);
    alone.create_topic("both", 1, 3);
    change(&mut alone, 0, &[ME, OTHER, third], Some(OTHER));
    let follows = QuorumRole::Follows { controller: third };
    alone.take(Event::Meta(MetaEvent::Role(follows)));
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    alone.take(Event::Stop);
    assert!(alone.node.is_stopped());
}

#[test]
fn who_stops_before_it_is_registered_has_nothing_to_hand_over() {
    let (mut alone, ..) = controller();
    led_here(&mut alone);
    let mut alone = alone.restart_as(QuorumRole::Follows { controller: OTHER });
    alone.take(Event::Stop);
    assert!(alone.node.is_stopped());
}

#[test]
fn a_controller_that_waits_for_its_last_sync_is_alive() {
    let (mut alone, ..) = controller();
    led_here(&mut alone);
    alone.slow = true;
    alone.send(9, one_record(Producer::NONE));
    alone.take(Event::Stop);
    alone.fire(TimerId::Heartbeat);
    assert!(armed(&alone).contains(&TimerId::Heartbeat));
    assert!(alone.node.image().is_alive(ME));
}
