//! Who leads and who is in sync, once disks have failed, been damaged or replaced, or processes been killed.

use highwater_core::recovery::Recovered;
use highwater_core::replica::{Partition, State};
use highwater_core::wire::generated::broker_heartbeat_request::OfflineTopic;
use highwater_core::wire::generated::{
    BrokerRegistrationRequest, FetchRequest, PartitionChangeRecord,
};
use highwater_core::wire::{Request as _, Uuid};
use highwater_core::{Fault, FetchedPartition, Lack, LogEvent, MetaEvent, QuorumRole};

use super::*;
use crate::alone::{create, recovered};
use crate::waits::change;

#[test]
fn a_leader_whose_disk_fails_hands_over_to_who_is_in_sync() {
    let (mut alone, ..) = controller();
    let (log, number) = led_here(&mut alone);
    let before = image(&alone, number);
    assert_eq!(before.isr, [ME, OTHER]);
    alone.take(Event::Log(log, LogEvent::Failed(Fault::Io)));
    // Whatever becomes of the first word, it is said again.
    alone.refuse = 1;
    alone.fire(TimerId::Heartbeat);
    assert_eq!(image(&alone, number), before);
    alone.fire(TimerId::Heartbeat);
    let after = image(&alone, number);
    assert_eq!((after.leader, after.isr), (Some(OTHER), vec![OTHER]));
    assert_eq!(after.leader_epoch, before.leader_epoch + 1);
    assert_eq!(alone.node.offline().count(), 1, "it is not begun anew");
}

/// Nobody else has all of it, so that is for an administrator to decide.
#[test]
fn a_leader_whose_disk_fails_and_who_alone_is_in_sync_can_be_overruled() {
    let (mut alone, ..) = controller();
    let (log, number) = led_here(&mut alone);
    shrink(&mut alone, number, ME);
    let not_needed = ErrorCode::ElectionNotNeeded.code();
    assert_eq!(elect(&mut alone, number, true), not_needed);
    alone.take(Event::Log(log, LogEvent::Failed(Fault::Io)));
    alone.fire(TimerId::Heartbeat);
    assert_eq!(image(&alone, number).leader, Some(ME));
    report_log(&mut alone, OTHER, ("both", number), (-1, 0));
    assert_eq!(elect(&mut alone, number, true), 0);
    let now = image(&alone, number);
    assert_eq!((now.leader, now.isr), (Some(OTHER), vec![OTHER]));
    assert_eq!(elect(&mut alone, number, true), not_needed);
}

/// Or they would take turns, and one that has something would never be asked.
#[test]
fn no_broken_log_is_elected_in_the_place_of_another() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    shrink(&mut alone, number, OTHER);
    let is_it = |one: &&Partition| &*one.topic == "both" && one.number == number;
    let mine = alone.node.partitions().find(is_it).expect("it is here");
    let (log, topic_id) = (mine.id, mine.topic_id);
    alone.take(Event::Log(log, LogEvent::Failed(Fault::Io)));
    alone.fire(TimerId::Heartbeat);
    heartbeat_with(&mut alone, |beat| {
        beat.offline_logs = vec![OfflineTopic {
            topic_id,
            partitions: vec![number],
            ..OfflineTopic::default()
        }];
    });
    let nobody = ErrorCode::EligibleLeadersNotAvailable.code();
    assert_eq!(elect(&mut alone, number, true), nobody);
}

#[test]
fn who_stops_before_a_log_is_read_back_may_have_something_to_miss() {
    let mut alone = Alone::new();
    assert!(alone.node.stopped_epoch().is_some());
    alone.unread = true;
    alone.send(7, create("late", 1, 1));
    alone.take(Event::Stop);
    assert!(alone.node.is_stopped());
    assert_eq!(alone.node.stopped_epoch(), None);
}

#[test]
fn a_follower_whose_disk_fails_says_so() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let followed = alone.node.partitions().find(|p| p.following().is_some());
    let log = followed.expect("one of the two").id;
    alone.take(Event::Log(log, LogEvent::Failed(Fault::Io)));
    alone.fire(TimerId::Heartbeat);
    assert_eq!(image(&alone, number).isr, [OTHER]);
}

#[test]
fn a_follower_whose_disk_fails_is_let_go_at_once() {
    let (mut alone, ..) = controller();
    let (_, number) = led_here(&mut alone);
    let before = image(&alone, number);
    let offline = OfflineTopic {
        topic_id: alone.node.image().topics["both"].id,
        partitions: vec![number],
        ..OfflineTopic::default()
    };
    heartbeat_with(&mut alone, |request| request.offline_logs = vec![offline]);
    let after = image(&alone, number);
    assert_eq!((after.leader, after.isr), (Some(ME), vec![ME]));
    assert_eq!(after.leader_epoch, before.leader_epoch);
}

#[test]
fn a_damaged_log_is_begun_anew_once_others_lead_without_it() {
    let (mut alone, ..) = controller();
    let (log, number) = led_here(&mut alone);
    let damaged = Fault::Damaged {
        segment: 0,
        position: 0,
    };
    alone.take(Event::Log(log, LogEvent::Failed(damaged)));
    let state = |alone: &Alone| {
        let mut all = alone.node.partitions();
        all.find(|p| p.id == log)
            .expect("it is here")
            .state()
            .clone()
    };
    assert_eq!(state(&alone), State::Failed(damaged), "it is in sync");
    alone.fire(TimerId::Heartbeat);
    assert_eq!(image(&alone, number).isr, [OTHER]);
    assert!(matches!(state(&alone), State::Open(_)), "and empty");
    alone.answer_fetch(OTHER, fetched(&alone, number));
    alone.take(Event::Log(log, LogEvent::Failed(damaged)));
    assert!(matches!(state(&alone), State::Open(_)), "it had caught up");
    // Not before it has: a disk that damages what it is given is not given it for ever.
    alone.take(Event::Log(log, LogEvent::Failed(damaged)));
    alone.fire(TimerId::Heartbeat);
    assert_eq!(state(&alone), State::Failed(damaged));
}

/// Nobody else could fence its former self. Another machine with its number is no such case.
#[test]
fn a_controller_with_another_disk_takes_the_place_of_its_former_self() {
    let (mut alone, ..) = controller();
    let (_, number) = led_here(&mut alone);
    let duplicate = ErrorCode::DuplicateBrokerRegistration.code();
    assert_eq!(alone.register_as(ME, |_| {}), duplicate);
    let mut alone = alone.replaced();
    let after = image(&alone, number);
    assert_eq!((after.leader, after.isr), (Some(OTHER), vec![OTHER]));
    assert!(alone.node.image().is_alive(ME));
    // The other has died meanwhile, and is the one to wait for.
    alone.fire(TimerId::BrokerSession(OTHER));
    assert_eq!(image(&alone, number).isr, [OTHER]);
}

/// No checksum covers the epochs of batches.
#[test]
fn a_log_with_an_epoch_that_is_still_to_come_is_damaged() {
    for (epoch, is_damaged) in [(0, false), (1 << 16, true)] {
        let mut alone = Alone::new();
        alone.unread = true;
        alone.send(7, create("late", 1, 1));
        let late = |alone: &Alone| {
            let mut all = alone.node.partitions();
            let late = all.find(|p| &*p.topic == "late").expect("it is here");
            (late.id, late.state().clone())
        };
        let (id, _) = late(&alone);
        let opened = LogEvent::Opened(Box::new(recovered(placed(0, epoch).bytes())));
        alone.take(Event::Log(id, opened));
        let (_, state) = late(&alone);
        let damaged = state == State::Failed(Fault::Ahead { epoch, known: 0 });
        assert_eq!(damaged, is_damaged);
    }
}

#[test]
fn who_has_more_than_a_leader_had_goes_on_once_another_leads() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let nothing = fetched(&alone, number);
    let record = FetchedPartition {
        batches: vec![placed(0, 0)],
        high_watermark: 1,
        ..nothing.clone()
    };
    alone.answer_fetch(OTHER, record);
    let parts = FetchedPartition {
        diverging: Some((0, 0)),
        ..nothing
    };
    alone.answer_fetch(OTHER, parts);
    let state = |alone: &Alone| {
        let mut all = alone.node.partitions();
        let followed = all.find(|p| &*p.topic == "both" && p.number == number);
        followed.expect("it is here").state().clone()
    };
    assert!(matches!(
        state(&alone),
        State::Failed(Fault::Diverged { .. })
    ));
    alone.fire(TimerId::Heartbeat);
    alone.fire(TimerId::BrokerSession(OTHER));
    assert_eq!(image(&alone, number).leader, None);
    assert_eq!(elect(&mut alone, number, true), 0);
    assert_eq!(image(&alone, number).leader, Some(ME));
    let State::Open(log) = state(&alone) else {
        panic!("it leads");
    };
    assert_eq!(log.end(), 1);
}

/// Asked for again at once, it would keep two brokers busy for nothing.
#[test]
fn what_a_leader_has_damaged_is_asked_for_again_after_a_while() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let nothing = fetched(&alone, number);
    let part = |damaged, batches| FetchedPartition {
        damaged,
        batches,
        ..nothing.clone()
    };
    let mut goes_on = |part| {
        alone.answer_fetch(OTHER, part);
        alone.called.contains_key(&FetchRequest::API_KEY)
    };
    assert!(goes_on(part(false, vec![placed(0, 0)])));
    for _ in 0..3 {
        assert!(!goes_on(part(true, vec![])));
        assert!(!goes_on(part(false, vec![placed(1, 1 << 16)])));
    }
    assert!(goes_on(part(false, vec![placed(1, 0)])));
}

/// Producers with `acks=all` wait for it, and the follower's next fetch waits for them.
#[test]
fn a_leader_is_told_at_once_what_its_follower_has_stored() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    alone.slow = true;
    let record = FetchedPartition {
        batches: vec![placed(0, 0)],
        ..fetched(&alone, number)
    };
    alone.answer_fetch(OTHER, record);
    let waits = alone.take_call::<FetchRequest>();
    alone.flush();
    alone.expire();
    assert_ne!(alone.take_call::<FetchRequest>(), waits);
}

#[test]
fn a_damaged_log_of_which_nobody_else_has_all_is_kept() {
    let mut alone = Alone::new();
    let log = alone.node.partitions().next().expect("a log").id;
    let damaged = Fault::Damaged {
        segment: 0,
        position: 0,
    };
    alone.take(Event::Log(log, LogEvent::Failed(damaged)));
    alone.fire(TimerId::Heartbeat);
    let partition = alone.node.partitions().next().expect("a log");
    assert_eq!(*partition.state(), State::Failed(damaged));
}

#[test]
fn a_broker_that_was_killed_leaves_what_it_led_to_others() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let before = image(&alone, number);
    assert_eq!((before.leader, before.isr.len()), (Some(OTHER), 2));
    assert_eq!(alone.register_as(OTHER, again), 0);
    let after = image(&alone, number);
    assert_eq!((after.leader, after.isr), (Some(ME), vec![ME]));
    let followed = image(&alone, 1 - number);
    assert_eq!((followed.leader, followed.isr), (Some(ME), vec![ME]));
}

#[test]
fn a_broker_that_stopped_in_order_comes_back_in_sync() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let stopped = alone.node.image().broker_epoch(OTHER).expect("registered");
    let code = alone.register_as(OTHER, |request| {
        again(request);
        request.previous_broker_epoch = stopped;
    });
    assert_eq!(code, 0);
    let after = image(&alone, number);
    assert_eq!((after.leader, after.isr.len()), (Some(ME), 2));
}

#[test]
fn an_empty_disk_leads_nothing_that_another_ever_held() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    // This broker is let go, so that the other is the only one in sync; it dies, and comes back with an empty disk.
    shrink(&mut alone, number, OTHER);
    alone.fire(TimerId::BrokerSession(OTHER));
    let code = alone.register_as(OTHER, |request| {
        again(request);
        request.log_dirs = vec![Uuid([9; 16])];
    });
    assert_eq!(code, 0);
    let after = image(&alone, number);
    assert_eq!((after.leader, after.isr), (None, vec![]));
    // Nor is it later, by its own heartbeat or by another start.
    heartbeat(&mut alone);
    assert_eq!(image(&alone, number).leader, None);
    alone.register_as(OTHER, |request| {
        request.incarnation_id = Uuid([11; 16]);
        request.log_dirs = vec![Uuid([9; 16])];
    });
    assert_eq!(image(&alone, number).leader, None);
}

/// The other broker, which alone was in sync, has come back with another data folder.
fn replaced() -> (Alone, i32) {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    shrink(&mut alone, number, OTHER);
    alone.fire(TimerId::BrokerSession(OTHER));
    alone.register_as(OTHER, |request| {
        again(request);
        request.log_dirs = vec![Uuid([9; 16])];
    });
    assert_eq!(image(&alone, number).isr, []);
    (alone, number)
}

#[test]
fn who_comes_back_with_the_disk_that_was_in_sync_leads_again() {
    let (mut alone, number) = replaced();
    alone.fire(TimerId::BrokerSession(OTHER));
    alone.register_as(OTHER, |request| {
        request.incarnation_id = Uuid([10; 16]);
    });
    let after = image(&alone, number);
    assert_eq!((after.leader, &after.isr[..]), (Some(OTHER), &[OTHER][..]));
}

#[test]
fn an_empty_disk_is_the_last_that_an_administrator_has_lead() {
    let (mut alone, number) = replaced();
    assert_eq!(image(&alone, number).replicas, [OTHER, ME]);
    report_log(&mut alone, OTHER, ("both", number), (-1, 0));
    alone.fire(TimerId::Heartbeat);
    assert_eq!(elect(&mut alone, number, true), 0);
    assert_eq!(image(&alone, number).leader, Some(ME));
}

#[test]
fn who_was_killed_waits_until_it_is_known_who_else_lives() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    let third = BrokerId(3);
    alone.register(third);
    // Another term of this controller: it has heard of nobody yet.
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 2 })));
    let refused = alone.register_as(OTHER, again);
    assert_eq!(refused, 0, "all others in sync are known to live");
    assert_eq!(image(&alone, number).leader, Some(ME));

    alone.create_topic("three", 3, 3);
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 3 })));
    let later = |request: &mut BrokerRegistrationRequest| {
        request.incarnation_id = Uuid([12; 16]);
    };
    let refused = alone.register_as(OTHER, later);
    assert_eq!(refused, ErrorCode::BrokerNotAvailable.code());
    heartbeat_of(&mut alone, third, |_| {});
    assert_eq!(alone.register_as(OTHER, later), 0);
}

/// The next run of a broker, on the same data folder.
fn again(request: &mut BrokerRegistrationRequest) {
    request.incarnation_id = Uuid([8; 16]);
}

#[test]
fn a_leader_that_is_alone_in_sync_keeps_what_nobody_else_holds() {
    let (mut alone, ..) = controller();
    let (log, number) = led_here(&mut alone);
    // The other is fenced, leaves the in-sync set, and comes back without having caught up.
    alone.fire(TimerId::BrokerSession(OTHER));
    heartbeat(&mut alone);
    alone.take(Event::Log(log, LogEvent::Failed(Fault::Io)));
    alone.fire(TimerId::Heartbeat);
    let kept = image(&alone, number);
    assert_eq!((kept.leader, &kept.isr[..]), (Some(ME), &[ME][..]));

    // Nor could it say otherwise.
    let other = BrokerState {
        broker_id: OTHER.0,
        ..BrokerState::default()
    };
    let row = PartitionData {
        partition_index: number,
        leader_epoch: kept.leader_epoch,
        partition_epoch: kept.partition_epoch,
        new_isr_with_epochs: vec![other],
        ..PartitionData::default()
    };
    let topic = TopicData {
        topic_id: alone.node.image().topics["both"].id,
        partitions: vec![row],
        ..TopicData::default()
    };
    let request = AlterPartitionRequest {
        broker_id: ME.0,
        broker_epoch: alone
            .node
            .image()
            .broker_epoch(ME)
            .expect("it is registered"),
        topics: vec![topic],
        ..AlterPartitionRequest::default()
    };
    let Reply::Body(Response::AlterPartition(answer)) = alone.ask_as_broker(3, Body::from(request))
    else {
        panic!("an answer of the same kind");
    };
    let code = answer.topics[0].partitions[0].error_code;
    assert_eq!(code, ErrorCode::InvalidRequest.code());
}

/// Readers have seen it, and whoever has acknowledged it relies on it.
#[test]
fn what_is_noted_as_committed_is_so_after_a_restart() {
    let (mut alone, ..) = controller();
    alone.unread = true;
    alone.send(7, create("both", 2, 2));
    let logs = alone.node.partitions();
    let logs = logs.filter(|one| &*one.topic == "both").map(|one| one.id);
    for log in logs.collect::<Vec<_>>() {
        let opened = Recovered {
            committed: 1,
            ..recovered(placed(0, 0).bytes())
        };
        alone.take(Event::Log(log, LogEvent::Opened(Box::new(opened))));
    }
    let both = |alone: &Alone, leads: bool| {
        let mut all = alone.node.partitions();
        let found = all.find(|one| &*one.topic == "both" && one.leading().is_some() == leads);
        found.expect("each broker leads one").clone()
    };
    assert_eq!(
        both(&alone, true).hw(),
        1,
        "though no follower has come yet"
    );
    let followed = both(&alone, false);
    let parts = FetchedPartition {
        diverging: Some((0, 0)),
        ..fetched(&alone, followed.number)
    };
    alone.answer_fetch(OTHER, parts);
    let state = both(&alone, false).state().clone();
    assert!(matches!(state, State::Failed(Fault::Diverged { .. })));
}

/// The usual way to replace a broker whose disk has died: it is unregistered, and another machine takes its number.
#[test]
fn an_empty_disk_leads_nothing_though_its_broker_was_unregistered_before() {
    for is_unregistered in [false, true] {
        let (mut alone, ..) = controller();
        let number = led_there(&mut alone);
        shrink(&mut alone, number, OTHER);
        alone.fire(TimerId::BrokerSession(OTHER));
        if is_unregistered {
            let request = highwater_core::wire::generated::UnregisterBrokerRequest {
                broker_id: OTHER.0,
                ..Default::default()
            };
            alone.ask(0, Body::from(request));
        }
        alone.register_as(OTHER, |request| {
            request.incarnation_id = highwater_core::wire::Uuid([9; 16]);
            request.log_dirs = vec![highwater_core::wire::Uuid([9; 16])];
        });
        // This broker has a replica, and had all but the last records.
        let after = image(&alone, number);
        assert_eq!(
            (after.leader, after.isr),
            (None, vec![]),
            "unregistered: {is_unregistered}"
        );
    }
}

/// As long as this broker is alone in sync, its full disk is no news for the controller, which is its own.
#[test]
fn a_full_disk_matters_as_soon_as_another_could_lead() {
    let (mut alone, ..) = controller();
    let (log, number) = led_here(&mut alone);
    let in_sync = |alone: &mut Alone, isr: &[BrokerId]| {
        let change = PartitionChangeRecord {
            topic_id: alone.node.image().topics["both"].id,
            partition: number,
            isr: Some(isr.iter().map(|id| id.0).collect()),
            ..PartitionChangeRecord::default()
        };
        alone.learn_of(Record::PartitionChange(change));
    };
    in_sync(&mut alone, &[ME]);
    alone.take(Event::Log(log, LogEvent::Unwritten(Lack::Room)));
    (0..3).for_each(|_| alone.expire());
    assert_eq!(image(&alone, number).leader, Some(ME));
    in_sync(&mut alone, &[ME, OTHER]);
    alone.expire();
    let after = image(&alone, number);
    assert_eq!((after.leader, after.isr), (Some(OTHER), vec![OTHER]));
}

#[test]
fn who_has_begun_anew_and_is_elected_all_the_same_leads_on() {
    let (mut alone, ..) = controller();
    let (log, number) = led_here(&mut alone);
    let damaged = Fault::Damaged {
        segment: 0,
        position: 0,
    };
    alone.take(Event::Log(log, LogEvent::Failed(damaged)));
    alone.fire(TimerId::Heartbeat);
    change(&mut alone, number, &[ME], Some(ME));
    change(&mut alone, number, &[ME, OTHER], None);
    alone.fire(TimerId::Heartbeat);
    assert_eq!(image(&alone, number).leader, Some(ME));
}
