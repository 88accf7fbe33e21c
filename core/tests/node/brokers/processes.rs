//! Two processes with one broker id. `sim/tests/optimised/twins.rs` starts real copies.

use highwater_core::wire::Uuid;
use highwater_core::wire::generated::BrokerRecord;
use highwater_core::{ConnId, Notice};

use super::*;

/// Another process registers on its own connection, with the same directory id. Returns the error.
fn twin_registers(alone: &mut Alone, id: BrokerId, previous_broker_epoch: i64) -> ErrorCode {
    let directory = alone.node.image().brokers[&id].directory;
    alone.conn = ConnId(9);
    let code = alone.register_as(id, |request| {
        request.incarnation_id = Uuid([8; 16]);
        request.log_dirs = vec![directory];
        request.previous_broker_epoch = previous_broker_epoch;
    });
    alone.conn = ConnId(1);
    ErrorCode::from_code(code).unwrap()
}

#[test]
fn a_running_broker_keeps_its_id() {
    let (mut alone, ..) = controller();
    assert_eq!(
        twin_registers(&mut alone, OTHER, -1),
        ErrorCode::BrokerNotAvailable
    );
    assert_eq!(
        std::mem::take(&mut alone.notices),
        [],
        "it may have lost power"
    );
    heartbeat(&mut alone);
    for id in [OTHER, ME] {
        assert_eq!(
            twin_registers(&mut alone, id, -1),
            ErrorCode::DuplicateBrokerRegistration
        );
        let notices = std::mem::take(&mut alone.notices);
        assert!(matches!(notices[..], [Notice::DuplicateBroker { broker, .. }] if broker == id));
    }
}

#[test]
fn a_restart_needs_a_closed_connection_an_expired_session_or_a_clean_shutdown() {
    for proof in 0..3 {
        let (mut alone, ..) = controller();
        let mut stopped_epoch = -1;
        match proof {
            0 => alone.take(Event::Lost(Lost::Connection(ConnId(1)))),
            1 => alone.fire(TimerId::BrokerSession(OTHER)),
            _ => stopped_epoch = alone.node.image().broker_epoch(OTHER).unwrap(),
        }
        assert_eq!(
            twin_registers(&mut alone, OTHER, stopped_epoch),
            ErrorCode::None
        );
    }
}

#[test]
fn a_process_at_another_address_lets_the_registered_one_reconnect() {
    for does_reconnect in [false, true] {
        let (mut alone, session, _) = controller();
        let directory = alone.node.image().brokers[&OTHER].directory;
        let register = |alone: &mut Alone| {
            alone.conn = ConnId(9);
            let code = alone.register_as(OTHER, |request| {
                (request.incarnation_id, request.log_dirs) = (Uuid([8; 16]), vec![directory]);
                request.listeners[0].port += 1;
            });
            alone.conn = ConnId(2);
            code == 0
        };
        alone.take(Event::Lost(Lost::Connection(ConnId(1))));
        assert!(!register(&mut alone));
        if does_reconnect {
            heartbeat(&mut alone);
        }
        let mut retries = 0..session.as_millis() / 2 / 100;
        assert_eq!(retries.any(|_| register(&mut alone)), !does_reconnect);
    }
}

#[test]
fn a_replaced_process_does_nothing_more() {
    for is_snapshot in [false, true] {
        let (mut alone, ..) = controller();
        let successor = Record::Broker(BrokerRecord {
            broker_id: ME.0,
            incarnation: Uuid([8; 16]),
            ..BrokerRecord::default()
        });
        (alone.makeshift, alone.diary) = (true, Some(Vec::new()));
        match is_snapshot {
            true => alone.come_back(vec![successor]),
            false => alone.learn_of(successor),
        }
        assert!(alone.has_exited);
        alone.send(
            9,
            crate::alone::produce_of(NewRecord::default(), 1, 1000, &[("t", 0)]),
        );
        assert_eq!(alone.diary, Some(vec![highwater_core::Effect::Exit]));
    }
}

#[test]
fn the_loss_of_a_single_replica_is_reported() {
    let (alone, ..) = controller();
    let is_reported = |alone: Alone| {
        alone
            .noted
            .contains(&highwater_core::Notice::DataLost { broker: ME })
    };
    assert_eq!(
        [alone.restart(), alone.replaced()].map(is_reported),
        [false, true]
    );
}

#[test]
fn a_delayed_registration_of_an_earlier_process_changes_nothing_unless_it_is_repeated() {
    let mut alone = Alone::new();
    let register = |alone: &mut Alone, incarnation: u8| {
        alone.register_as(OTHER, |request| {
            request.incarnation_id = Uuid([incarnation; 16]);
            request.previous_incarnations = vec![Uuid([incarnation - 1; 16])];
        })
    };
    assert_eq!([7, 8, 9].map(|one| register(&mut alone, one)), [0; 3]);
    let before = alone.node.image().clone();
    for earlier in [8, 7] {
        assert_eq!(
            register(&mut alone, earlier),
            ErrorCode::BrokerNotAvailable.code()
        );
    }
    assert_eq!(*alone.node.image(), before);
    assert_eq!(register(&mut alone, 8), 0);
}

#[test]
fn a_later_controller_does_not_take_a_delayed_registration_for_an_old_copy() {
    let register = |alone: &mut Alone, incarnation: u8| {
        alone.register_as(OTHER, |request| {
            request.incarnation_id = Uuid([incarnation; 16]);
            request.previous_incarnations = vec![Uuid([incarnation - 1; 16])];
        })
    };
    let mut alone = Alone::new();
    assert_eq!([8, 9].map(|one| register(&mut alone, one)), [0; 2]);
    let mut alone = alone.restart();
    assert_eq!(register(&mut alone, 10), 0);
    let before = alone.node.image().clone();
    assert_ne!(register(&mut alone, 8), 0);
    assert_eq!(*alone.node.image(), before);
    assert_eq!(register(&mut alone, 8), 0);
}

#[test]
fn a_snapshot_deletes_a_topic_only_if_it_continues_the_nodes_history() {
    use highwater_core::wire::generated::RemoveTopicRecord;
    use highwater_core::{Effect, Event, MetaEvent, SegmentOp};

    for is_fork in [false, true] {
        let mut alone = Alone::new();
        let older = alone.node.image().clone();
        alone.create_topic("new", 1, 1);
        let topic_id = alone.node.image().topics["new"].id;
        alone.diary = Some(Vec::new());
        match is_fork {
            true => alone.take(Event::Meta(MetaEvent::Restored(older.into()))),
            false => alone.come_back(vec![Record::RemoveTopic(RemoveTopicRecord { topic_id })]),
        }
        let removals = alone
            .diary
            .iter()
            .flatten()
            .filter_map(|effect| match effect {
                Effect::Segment(_, SegmentOp::Remove { folder, .. }) => {
                    Some((folder.as_str(), false))
                }
                Effect::Quarantine { folder, .. } => Some((folder.as_str(), true)),
                _ => None,
            });
        assert_eq!(Vec::from_iter(removals), [("new-0", is_fork)]);
    }
}
