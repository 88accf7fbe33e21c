//! Whom clients are sent to while it is open who leads, and who is to decide it.

use std::collections::BTreeSet;

use bytes::Bytes;
use highwater_core::api::{Body, Produce, ProducePartition, ProduceTopic, Reply, Response};
use highwater_core::metadata::Record;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::metadata_response::MetadataResponsePartition;
use highwater_core::wire::generated::{
    BrokerHeartbeatRequest, DescribeTopicPartitionsRequest, FetchRequest, FindCoordinatorRequest,
    MetadataRequest, PartitionChangeRecord,
};
use highwater_core::{
    Answer, BrokerId, ErrorCode, Event, Fault, Fetched, Lack, LogEvent, Lost, MetaEvent,
    QuorumMember, QuorumRole, TimerId,
};

use crate::alone::{Alone, one_record};

const ME: BrokerId = BrokerId(1);
const OTHER: BrokerId = BrokerId(2);

/// Two partitions, each led by one of two brokers.
fn both() -> Alone {
    let mut alone = Alone::new();
    alone.register(OTHER);
    alone.create_topic("both", 2, 2);
    alone
}

/// What clients are told of a topic.
fn partitions(alone: &mut Alone, name: &str) -> Vec<MetadataResponsePartition> {
    let request = Body::Metadata(MetadataRequest {
        topics: None,
        ..MetadataRequest::default()
    });
    let Reply::Body(Response::Metadata(answer)) = alone.ask(9, request) else {
        panic!("an answer of the same kind");
    };
    let mut topics = answer.topics.into_iter();
    let topic = topics.find(|topic| topic.name.as_deref() == Some(name));
    topic.expect("it is here").partitions
}

/// The leaders of topic `both` as clients are told, in order; -1 for none.
fn leaders(alone: &mut Alone) -> Vec<i32> {
    let partitions = partitions(alone, "both");
    let mut leaders: Vec<_> = partitions
        .iter()
        .map(|partition| {
            let none = partition.error_code == ErrorCode::LeaderNotAvailable.code();
            assert_eq!(none, partition.leader_id == -1);
            partition.leader_id
        })
        .collect();
    leaders.sort_unstable();
    leaders
}

fn follows() -> Event {
    Event::Meta(MetaEvent::Role(QuorumRole::Follows { controller: OTHER }))
}

#[test]
fn clients_are_not_sent_to_a_broker_where_nobody_listens() {
    let mut alone = both();
    assert_eq!(leaders(&mut alone), [1, 2]);
    assert!(alone.closed.is_empty(), "nobody knows better");
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    assert_eq!(leaders(&mut alone), [-1, 1]);
    // The controller had its time: the broker lives, whoever refuses connections for it, and however often.
    alone.fire(TimerId::Gone(OTHER));
    assert_eq!(leaders(&mut alone), [1, 2]);
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    assert_eq!(leaders(&mut alone), [1, 2]);
    // Its next life is another matter, and begins with nothing against it.
    let again = |alone: &mut Alone, incarnation| {
        alone.register_as(OTHER, |request| {
            request.incarnation_id = Uuid([incarnation; 16])
        });
    };
    again(&mut alone, 8);
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    assert!(
        alone
            .node
            .armed()
            .any(|timer| timer == TimerId::Gone(OTHER))
    );
    again(&mut alone, 9);
    assert!(
        !alone
            .node
            .armed()
            .any(|timer| timer == TimerId::Gone(OTHER))
    );
}

#[test]
fn a_refusal_at_a_brokers_former_address_does_not_hide_it() {
    let at = |address: &str| {
        let member = QuorumMember {
            id: OTHER,
            directory: Uuid([7; 16]),
            address: address.into(),
            is_controller: false,
            is_voter: false,
            is_pending_voter: false,
        };
        Event::Meta(MetaEvent::Members([member].into()))
    };
    let mut alone = both();
    alone.take(at("localhost:40001"));
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    alone.take(at("localhost:40001"));
    assert_eq!(leaders(&mut alone), [-1, 1]);
    alone.take(at("localhost:40002"));
    assert_eq!(leaders(&mut alone), [1, 2]);
    // A refusal at the new address counts, although the epoch is the same.
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    assert_eq!(leaders(&mut alone), [-1, 1]);
}

#[test]
fn a_leader_that_cannot_be_reached_from_here_is_named_to_clients() {
    let mut alone = both();
    let lose = |alone: &mut Alone| {
        alone.fire(TimerId::Fetch(OTHER));
        let (peer, id) = alone.take_call::<FetchRequest>();
        alone.take(Event::Lost(Lost::Call(peer, id)));
    };
    lose(&mut alone);
    assert_eq!(leaders(&mut alone), [-1, 1]);
    alone.fire(TimerId::Broken(OTHER));
    // Who has not been reached since is no more in doubt than before.
    lose(&mut alone);
    assert_eq!(leaders(&mut alone), [1, 2]);
    // Who has answered was there, and may have died after that.
    alone.fire(TimerId::Fetch(OTHER));
    let (peer, id) = alone.take_call::<FetchRequest>();
    let nothing = Fetched {
        error_code: 0,
        partitions: Vec::new(),
    };
    alone.take(Event::Answered(peer, id, Answer::Fetch(nothing)));
    lose(&mut alone);
    assert_eq!(leaders(&mut alone), [-1, 1]);
}

#[test]
fn who_may_have_been_deposed_sends_clients_to_others() {
    let mut alone = both();
    alone.take(follows());
    assert_eq!(leaders(&mut alone), [1, 2]);
    assert!(alone.closed.is_empty());
    alone.fire(TimerId::OwnSession);
    // A client that is connected here alone would ask nobody else.
    assert_eq!(leaders(&mut alone), [-1, 2]);
    assert_eq!(alone.closed.len(), 1);
}

/// It may have no room for the metadata either, and so never hear that another leads.
#[test]
fn a_leader_without_room_sends_clients_to_others_who_are_in_sync() {
    let mut alone = both();
    alone.take(follows());
    let mut all = alone.node.partitions();
    let led = all.find(|one| &*one.topic == "both" && one.leading().is_some());
    let log = led.expect("each broker leads one").id;
    drop(all);
    alone.take(Event::Log(log, LogEvent::Unwritten(Lack::Room)));
    assert_eq!(leaders(&mut alone), [-1, 2]);
    assert_eq!(alone.closed.len(), 1);
}

#[test]
fn who_may_have_been_deposed_sends_members_to_others() {
    let mut alone = Alone::with(|config| {
        (config.offsets_partitions, config.offsets_replication_factor) = (2, 2);
    });
    alone.register(OTHER);
    let find = |alone: &mut Alone| {
        let keys = (0..10).map(|key: i32| key.to_string().as_str().into());
        let request = FindCoordinatorRequest {
            coordinator_keys: keys.collect(),
            ..FindCoordinatorRequest::default()
        };
        let Reply::Body(Response::FindCoordinator(found)) =
            alone.ask(4, Body::FindCoordinator(request))
        else {
            panic!("an answer of the same kind");
        };
        for one in &found.coordinators {
            let none = one.error_code == ErrorCode::CoordinatorNotAvailable.code();
            assert_eq!(none, one.node_id == -1);
        }
        let told = found.coordinators.iter().map(|one| one.node_id);
        told.collect::<BTreeSet<i32>>()
    };
    assert_eq!(find(&mut alone), [1, 2].into());
    alone.take(follows());
    assert_eq!(find(&mut alone), [1, 2].into());
    assert!(alone.closed.is_empty());
    alone.fire(TimerId::OwnSession);
    assert_eq!(find(&mut alone), [-1, 2].into());
    assert_eq!(alone.closed.len(), 1);
    // Who does not hear what became of its records would send them again.
    alone.slow = true;
    alone.send(9, one_record(Producer::NONE));
    assert_eq!(find(&mut alone), [-1, 2].into());
    assert_eq!(alone.closed.len(), 1);
}

#[test]
fn a_log_that_has_failed_is_offline_and_one_without_room_is_not() {
    let leaderless = ErrorCode::LeaderNotAvailable.code();
    for (event, told) in [
        (LogEvent::Unwritten(Lack::Room), (0, ME.0, vec![])),
        (LogEvent::Failed(Fault::Io), (leaderless, -1, vec![ME.0])),
    ] {
        let mut alone = Alone::new();
        let log = alone.node.partitions().next().expect("one").id;
        alone.take(Event::Log(log, event));
        let row = partitions(&mut alone, "t").remove(0);
        assert_eq!((row.error_code, row.leader_id, row.offline_replicas), told);
        let request = Body::DescribeTopicPartitions(DescribeTopicPartitionsRequest::default());
        let Reply::Body(Response::DescribeTopicPartitions(mut answer)) = alone.ask(0, request)
        else {
            panic!("an answer of the same kind");
        };
        let row = answer.topics[0].partitions.remove(0);
        assert_eq!((row.error_code, row.leader_id, row.offline_replicas), told);
        assert!(alone.closed.is_empty(), "nobody else knows better");
    }
}

#[test]
fn who_stops_last_waits_for_nobody() {
    let mut alone = both();
    alone.take(follows());
    alone.take(Event::Stop);
    assert!(!alone.node.is_stopped(), "another could take over");
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    assert!(alone.node.is_stopped());
}

/// Leaders would wait for it with every record, until it is missed.
#[test]
fn who_stops_leaves_the_in_sync_sets_of_others() {
    let mut alone = both();
    let topic_id = alone.node.image().topics["both"].id;
    let partitions = alone.node.image().topics["both"].partitions.iter();
    let led = partitions.map(|partition| partition.leader);
    let led: Vec<_> = led.collect();
    let change = |number: usize, isr: &[BrokerId], leader: BrokerId| {
        Record::PartitionChange(PartitionChangeRecord {
            topic_id,
            partition: number as i32,
            isr: Some(isr.iter().map(|id| id.0).collect()),
            new_leader: led[number] != Some(leader),
            leader: leader.0,
            ..PartitionChangeRecord::default()
        })
    };
    for number in 0..2 {
        alone.learn_of(change(number, &[ME, OTHER], OTHER));
    }
    alone.take(follows());
    alone.take(Event::Stop);
    let (_, _) = alone.take_call::<BrokerHeartbeatRequest>();
    assert!(!alone.node.is_stopped(), "others count on it");
    for number in 0..2 {
        assert!(!alone.node.is_stopped());
        alone.learn_of(change(number, &[OTHER], OTHER));
    }
    assert!(alone.node.is_stopped());
}

#[test]
fn who_waits_for_records_is_not_sent_away() {
    let mut alone = both();
    alone.take(follows());
    alone.fire(TimerId::OwnSession);
    alone.slow = true;
    let record = NewRecord {
        value: Some(Bytes::from_static(b"v")),
        ..NewRecord::default()
    };
    let partition = ProducePartition {
        index: 0,
        batch: Ok(batch(&[record], Producer::NONE)),
    };
    let topic = ProduceTopic {
        name: "t".into(),
        id: Uuid::ZERO,
        partitions: vec![partition],
    };
    let produce = Produce {
        acks: -1,
        timeout_ms: 1000,
        transactional_id: None,
        topics: vec![topic],
    };
    let produced = alone.send(9, Body::Produce(produce));
    assert_eq!(leaders(&mut alone), [-1, 2]);
    assert!(alone.closed.is_empty());
    alone.flush();
    assert_eq!(alone.replies.pop().map(|(id, _)| id), Some(produced));
    assert_eq!(leaders(&mut alone), [-1, 2]);
    assert_eq!(alone.closed.len(), 1);
}

#[test]
fn a_controller_that_stops_waits_until_another_is_active() {
    let mut alone = both();
    alone.take(Event::Stop);
    assert_eq!(alone.yields, 1);
    assert!(!alone.node.is_stopped());
    alone.take(follows());
    assert!(alone.node.is_stopped());
    // There may be nobody who could be.
    let mut alone = both();
    alone.take(Event::Stop);
    alone.fire(TimerId::Yield);
    assert!(alone.node.is_stopped());
    let mut alone = Alone::new();
    alone.take(Event::Stop);
    assert!(alone.node.is_stopped() && alone.yields == 0);
    assert!(alone.node.image().is_alive(ME));
}

#[test]
fn a_stop_vouches_only_for_what_this_run_has_on_stable_storage() {
    let mut alone = Alone::new();
    let unregistered = alone.restart_as(QuorumRole::Leaderless);
    assert_eq!(unregistered.node.stopped_epoch(), None);
    alone.slow = true;
    alone.send(9, one_record(Producer::NONE));
    alone.take(Event::Stop);
    assert!(!alone.node.is_stopped());
    let mut failed = alone.clone();
    let log = failed.node.partitions().next().expect("one").id;
    failed.take(Event::Log(log, LogEvent::Failed(Fault::Io)));
    assert_eq!(failed.node.stopped_epoch(), None);
    alone.flush();
    assert!(alone.node.is_stopped() && alone.node.stopped_epoch().is_some());
}
