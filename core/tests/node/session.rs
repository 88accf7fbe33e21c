//! A broker whose session at the controller must be over: others may lead what it led, and it cannot hear of it.

use std::time::Duration;

use bytes::Bytes;
use highwater_core::api::{Body, Produce, ProducePartition, ProduceTopic, Reply, Response};
use highwater_core::metadata::Record;
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_core::wire::generated::{
    BrokerChangeRecord, BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest,
    BrokerRegistrationResponse, FetchRequest, FindCoordinatorRequest, ListOffsetsRequest,
    OffsetFetchRequest, PartitionChangeRecord, RemoveBrokerRecord,
};
use highwater_core::wire::{Request as _, Uuid};
use highwater_core::{
    BrokerId, Config, ErrorCode, Event, Lack, LogEvent, MetaEvent, Notice, QuorumRole, Time,
    TimerId,
};

use crate::alone::Alone;
use crate::waits::change;

const OTHER: BrokerId = BrokerId(2);
const THIRD: BrokerId = BrokerId(3);
const NOT_LEADER: i16 = ErrorCode::NotLeaderOrFollower as i16;

fn session() -> Duration {
    let config = Config::new(BrokerId(1), "localhost", 9092);
    Duration::from_millis(config.broker_session_timeout_ms.into())
}

/// A broker that leads a partition of topic `both`, of which others are in sync; the controller is elsewhere by now. And the
/// partition's number.
fn led(others: &[BrokerId]) -> (Alone, i32) {
    led_by(Alone::new(), others)
}

fn led_by(mut alone: Alone, others: &[BrokerId]) -> (Alone, i32) {
    for &id in others {
        alone.register(id);
    }
    let count = others.len() as i32 + 1;
    alone.create_topic("both", count, count as i16);
    let mut partitions = alone.node.partitions();
    let led = partitions.find(|p| &*p.topic == "both" && p.leading().is_some());
    let number = led.expect("each leads one").number;
    drop(partitions);
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Follows {
        controller: OTHER,
    })));
    (alone, number)
}

fn send(alone: &mut Alone, topic: &str, number: i32, acks: i16) {
    let record = NewRecord {
        value: Some(Bytes::from_static(b"v")),
        ..NewRecord::default()
    };
    let partition = ProducePartition {
        index: number,
        batch: Ok(batch(&[record], Producer::NONE)),
    };
    let produce = Produce {
        acks,
        timeout_ms: 1000,
        transactional_id: None,
        topics: vec![ProduceTopic {
            name: topic.into(),
            id: Uuid::ZERO,
            partitions: vec![partition],
        }],
    };
    alone.send(9, Body::Produce(produce));
}

fn fetch_request(alone: &Alone, topic: &str, number: i32) -> FetchRequest {
    let topic = &alone.node.image().topics[topic];
    FetchRequest {
        max_bytes: 1 << 20,
        topics: vec![FetchTopic {
            topic_id: topic.id,
            partitions: vec![FetchPartition {
                partition: number,
                current_leader_epoch: topic.partitions[number as usize].leader_epoch,
                partition_max_bytes: 1 << 20,
                ..FetchPartition::default()
            }],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}

/// The code of the last answer.
fn code(alone: &mut Alone) -> i16 {
    match alone.replies.pop().expect("an answer").1 {
        Reply::Body(Response::Produce(answer)) => {
            answer.responses[0].partition_responses[0].error_code
        }
        Reply::Body(Response::ListOffsets(answer)) => answer.topics[0].partitions[0].error_code,
        Reply::Fetch(answer) => answer.response.responses[0].partitions[0].error_code,
        other => panic!("of the kinds that are asked for, not {other:?}"),
    }
}

fn produce(alone: &mut Alone, topic: &str, number: i32) -> i16 {
    send(alone, topic, number, 1);
    code(alone)
}

fn fetch(alone: &mut Alone, topic: &str, number: i32) -> i16 {
    let request = fetch_request(alone, topic, number);
    alone.send(17, Body::Fetch(request));
    code(alone)
}

/// A follower has all that the leader has, and fetches.
fn follow(alone: &mut Alone, id: BrokerId, number: i32) -> i16 {
    follow_in(alone, id, "both", number)
}

fn follow_in(alone: &mut Alone, id: BrokerId, topic: &str, number: i32) -> i16 {
    let mut request = fetch_request(alone, topic, number);
    request.replica_state = ReplicaState {
        replica_id: id.0,
        replica_epoch: alone.node.image().broker_epoch(id).expect("registered"),
        ..ReplicaState::default()
    };
    let logs = alone.node.partitions();
    let mut ends = logs.filter(|p| &*p.topic == topic && p.number == number);
    let end = ends.find_map(|p| Some(p.log()?.end())).expect("it is open");
    drop(ends);
    let row = &mut request.topics[0].partitions[0];
    (row.fetch_offset, row.flushed_end, row.log_start_offset) = (end, end, 0);
    alone.send_as_broker(17, Body::Fetch(request));
    code(alone)
}

/// The controller answers the heartbeat that was sent last: so far goes the metadata.
fn answer(alone: &mut Alone, metadata_offset: i64) {
    let response = BrokerHeartbeatResponse {
        metadata_offset,
        is_fenced: false,
        ..BrokerHeartbeatResponse::default()
    };
    alone.answer::<BrokerHeartbeatRequest>(Response::BrokerHeartbeat(response));
}

fn index(alone: &Alone) -> i64 {
    alone.node.image().index.0 as i64
}

fn at(alone: &mut Alone, span: Duration) {
    alone.now.mono = Time::from_micros(0).after(span);
}

#[test]
fn who_may_have_been_deposed_answers_nobody() {
    let (mut alone, number) = led(&[OTHER]);
    assert_eq!(produce(&mut alone, "both", number), 0);
    // These wait: for the follower, and for more to read.
    send(&mut alone, "both", number, -1);
    let mut waits = fetch_request(&alone, "both", number);
    (waits.max_wait_ms, waits.min_bytes) = (500, 1);
    alone.send(17, Body::Fetch(waits));
    assert!(alone.replies.is_empty());
    alone.fire(TimerId::OwnSession);
    assert_eq!(code(&mut alone), NOT_LEADER);
    assert_eq!(code(&mut alone), NOT_LEADER);
    // Nor who comes later, whatever they want.
    let before = alone.appended.len();
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
    assert_eq!(alone.appended.len(), before);
    assert_eq!(fetch(&mut alone, "both", number), NOT_LEADER);
    let latest = ListOffsetsPartition {
        partition_index: number,
        timestamp: -1,
        ..ListOffsetsPartition::default()
    };
    let ends = ListOffsetsRequest {
        topics: vec![ListOffsetsTopic {
            name: "both".into(),
            partitions: vec![latest],
            ..ListOffsetsTopic::default()
        }],
        ..ListOffsetsRequest::default()
    };
    alone.send(5, Body::ListOffsets(ends));
    assert_eq!(code(&mut alone), NOT_LEADER);
}

#[test]
fn a_heartbeat_that_is_refused_vouches_for_nothing() {
    let (mut alone, number) = led(&[OTHER]);
    alone.fire(TimerId::OwnSession);
    let response = BrokerHeartbeatResponse {
        error_code: ErrorCode::NotController.code(),
        ..BrokerHeartbeatResponse::default()
    };
    alone.answer::<BrokerHeartbeatRequest>(Response::BrokerHeartbeat(response));
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
}

#[test]
fn who_is_alone_in_sync_cannot_be_deposed() {
    let (mut alone, _) = led(&[OTHER]);
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "t", 0), 0);
    assert_eq!(fetch(&mut alone, "t", 0), 0);
}

#[test]
fn a_leader_stops_serving_if_an_eligible_replica_may_have_replaced_it() {
    let mut alone = Alone::with(|config| config.min_insync_replicas = 2);
    alone.register_as(OTHER, |request| request.min_insync_replicas = 2);
    alone.create_topic("both", 2, 2);
    let topic = &alone.node.image().topics["both"];
    let is_led_here =
        |one: &highwater_core::metadata::PartitionImage| one.leader == Some(BrokerId(1));
    let number = topic.partitions.iter().position(is_led_here).unwrap() as i32;
    let change = PartitionChangeRecord {
        topic_id: topic.id,
        partition: number,
        isr: Some(vec![1]),
        ..PartitionChangeRecord::default()
    };
    alone.learn_of(Record::PartitionChange(change));
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Follows {
        controller: OTHER,
    })));
    assert_eq!(produce(&mut alone, "both", number), 0);
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
}

#[test]
fn whoever_may_have_been_let_in_may_lead() {
    let (mut alone, number) = led(&[OTHER]);
    // The follower lags, and the controller lets it go.
    let change = PartitionChangeRecord {
        topic_id: alone.node.image().topics["both"].id,
        partition: number,
        isr: Some(vec![1]),
        ..PartitionChangeRecord::default()
    };
    alone.learn_of(Record::PartitionChange(change));
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "both", number), 0);
    // It has caught up, and is asked for: nobody knows whether that was granted.
    alone.fire(TimerId::Doubt);
    follow(&mut alone, OTHER, number);
    alone.fire(TimerId::InSync);
    alone.fire(TimerId::Doubt);
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
}

#[test]
fn a_heartbeat_that_is_answered_vouches_once_the_metadata_is_there() {
    let (mut alone, number) = led(&[OTHER]);
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
    // It may have been deposed in what it has not heard of yet.
    let next = index(&alone) + 1;
    answer(&mut alone, next);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
    alone.elect("t", 1);
    assert_eq!(index(&alone), next);
    assert_eq!(produce(&mut alone, "both", number), 0);
    assert_eq!(fetch(&mut alone, "both", number), 0);
}

#[test]
fn a_heartbeat_vouches_though_all_metadata_comes_at_once() {
    let (mut alone, number) = led(&[OTHER]);
    alone.fire(TimerId::OwnSession);
    let next = index(&alone) + 1;
    answer(&mut alone, next);
    alone.come_back(Vec::new());
    assert_eq!(produce(&mut alone, "both", number), 0);
}

#[test]
fn a_log_that_is_opened_again_is_served_if_the_session_has_gone_on() {
    let (mut alone, number) = led(&[OTHER]);
    alone.fire(TimerId::OwnSession);
    let upto = index(&alone);
    answer(&mut alone, upto);
    alone.lack = Some(Lack::Descriptors);
    produce(&mut alone, "both", number);
    alone.lack = None;
    alone.take(Event::Log(alone.cuts[0].0, LogEvent::Writable));
    assert_eq!(produce(&mut alone, "both", number), 0);
}

#[test]
fn followers_vouch_for_who_was_elected_while_they_were_counted() {
    let (mut alone, number) = led(&[OTHER]);
    alone.fire(TimerId::Doubt);
    change(&mut alone, number, &[BrokerId(1), OTHER], Some(BrokerId(1)));
    follow(&mut alone, OTHER, number);
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "both", number), 0);
}

#[test]
fn a_session_counts_from_when_the_heartbeat_was_sent() {
    let (mut alone, number) = led(&[OTHER]);
    let second = Duration::from_secs(1);
    let upto = index(&alone);
    answer(&mut alone, upto);
    at(&mut alone, second);
    alone.fire(TimerId::Heartbeat);
    at(&mut alone, 2 * second);
    answer(&mut alone, upto);
    let micro = Duration::from_micros(1);
    at(&mut alone, second + session() - micro);
    assert_eq!(produce(&mut alone, "both", number), 0);
    // It need not have run in between.
    at(&mut alone, second + session());
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
    // What was answered too late says nothing.
    alone.fire(TimerId::Heartbeat);
    at(&mut alone, second + 2 * session());
    answer(&mut alone, upto);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
}

#[test]
fn followers_vouch_where_the_controller_is_away() {
    let (mut alone, number) = led(&[OTHER, THIRD]);
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
    // Followers are answered all the same.
    alone.fire(TimerId::Doubt);
    assert_eq!(follow(&mut alone, OTHER, number), 0);
    assert_eq!(follow(&mut alone, THIRD, number), 0);
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "both", number), 0);
    // Each that could lead has to, again and again.
    alone.fire(TimerId::Doubt);
    assert_eq!(follow(&mut alone, OTHER, number), 0);
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
}

#[test]
fn followers_are_counted_in_time_to_vouch() {
    let (mut alone, number) = led(&[OTHER]);
    let upto = index(&alone);
    answer(&mut alone, upto);
    // The controller answers no more. Half a session later somebody else has to speak for the leader.
    at(&mut alone, session() / 2);
    assert_eq!(produce(&mut alone, "both", number), 0);
    assert_eq!(follow(&mut alone, OTHER, number), 0);
    at(&mut alone, session());
    assert_eq!(produce(&mut alone, "both", number), 0);
}

#[test]
fn what_followers_said_before_a_long_sleep_is_void() {
    let (mut alone, number) = led(&[OTHER]);
    let half = session() / 2;
    for turn in 1..6 {
        assert_eq!(follow(&mut alone, OTHER, number), 0);
        at(&mut alone, half * turn);
        assert_eq!(produce(&mut alone, "both", number), 0);
    }
    assert_eq!(follow(&mut alone, OTHER, number), 0);
    at(&mut alone, half * 20);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
    // What waited for it to wake up may have been sent long before.
    assert_eq!(follow(&mut alone, OTHER, number), 0);
    at(&mut alone, half * 21);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
    assert_eq!(follow(&mut alone, OTHER, number), 0);
    at(&mut alone, half * 22);
    assert_eq!(produce(&mut alone, "both", number), 0);
}

#[test]
fn an_active_controller_needs_nobody_to_vouch_for_it() {
    let (mut alone, number) = led(&[OTHER]);
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 2 })));
    assert_eq!(produce(&mut alone, "both", number), 0);
    let armed = |alone: &Alone| alone.node.armed().any(|timer| timer == TimerId::OwnSession);
    assert!(!armed(&alone));
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Leaderless)));
    assert!(armed(&alone));
}

#[test]
fn a_controller_whose_commands_are_not_committed_may_be_none() {
    let mut alone = Alone::new();
    alone.register(OTHER);
    alone.create_topic("both", 2, 2);
    alone.register(THIRD);
    let mut partitions = alone.node.partitions();
    let led = partitions.find(|p| &*p.topic == "both" && p.leading().is_some());
    let number = led.expect("each leads one").number;
    drop(partitions);
    // It hears nobody: neither the other broker, nor voters.
    alone.refuse = 1;
    alone.fire(TimerId::BrokerSession(OTHER));
    assert_eq!(produce(&mut alone, "both", number), 0);
    // Whoever is deposed with it must not lead on by its word, either.
    let vouches = |alone: &mut Alone| {
        let heartbeat = alone.heartbeat_of(THIRD, |_| {});
        match alone.ask_as_broker(2, heartbeat) {
            Reply::Body(Response::BrokerHeartbeat(answer)) => answer.error_code == 0,
            other => panic!("an answer of the same kind, not {other:?}"),
        }
    };
    assert!(!vouches(&mut alone));
    // What another has proposed says nothing for this one.
    alone.elect("t", 1);
    assert!(!vouches(&mut alone));
    alone.fire(TimerId::OwnSession);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
    // What is committed says that it is the controller: the other is fenced, and this one alone in sync.
    alone.fire(TimerId::BrokerSession(OTHER));
    assert_eq!(produce(&mut alone, "both", number), 0);
    assert!(vouches(&mut alone));
    let armed = |timer| matches!(timer, TimerId::OwnSession | TimerId::Doubt);
    assert!(!alone.node.armed().any(armed));
}

#[test]
fn a_controller_confirms_its_leadership_if_the_broker_returns_after_a_refused_fence() {
    let mut alone = Alone::new();
    alone.register(OTHER);
    alone.refuse = 1;
    alone.fire(TimerId::BrokerSession(OTHER));
    for expected in [ErrorCode::NotController, ErrorCode::None] {
        let heartbeat = alone.heartbeat_of(OTHER, |_| {});
        let Reply::Body(Response::BrokerHeartbeat(response)) = alone.ask_as_broker(2, heartbeat)
        else {
            panic!("a response of another API");
        };
        assert_eq!(response.error_code, expected.code());
    }
}

#[test]
fn a_coordinator_goes_and_comes_with_its_leadership() {
    let alone = Alone::with(|config| {
        (config.offsets_partitions, config.offsets_replication_factor) = (2, 2);
    });
    let (mut alone, _) = led_with_groups(alone);
    let codes = |alone: &mut Alone| -> Vec<i16> {
        let ask = |number: i32| {
            let request = OffsetFetchRequest {
                group_id: format!("group {number}").into(),
                ..OffsetFetchRequest::default()
            };
            match alone.ask(5, Body::OffsetFetch(request)) {
                Reply::Body(Response::OffsetFetch(answer)) => answer.error_code,
                other => panic!("an answer of the same kind, not {other:?}"),
            }
        };
        (0..10).map(ask).collect()
    };
    let not_here = ErrorCode::NotCoordinator.code();
    let before = codes(&mut alone);
    assert!(before.contains(&0) && before.contains(&not_here));
    alone.fire(TimerId::OwnSession);
    assert_eq!(codes(&mut alone), [not_here; 10]);
    // Its follower speaks for it, or the controller does.
    let mut followed = alone.clone();
    followed.fire(TimerId::Doubt);
    for number in 0..2 {
        follow_in(&mut followed, OTHER, "__consumer_offsets", number);
    }
    followed.fire(TimerId::OwnSession);
    assert_eq!(codes(&mut followed), before);
    let upto = index(&alone);
    answer(&mut alone, upto);
    assert_eq!(codes(&mut alone), before);
}

fn led_with_groups(mut alone: Alone) -> (Alone, i32) {
    alone.register(OTHER);
    let find = FindCoordinatorRequest {
        key: "g".into(),
        ..FindCoordinatorRequest::default()
    };
    alone.ask(1, Body::FindCoordinator(find));
    led_by(alone, &[])
}

/// Its answer waited while this broker did not run, and is the first that it hears when it wakes up.
#[test]
fn an_answer_that_was_slept_over_does_not_end_the_end_of_a_session() {
    let (mut alone, number) = led(&[OTHER]);
    let upto = index(&alone);
    answer(&mut alone, upto);
    at(&mut alone, Duration::from_secs(1));
    alone.fire(TimerId::Heartbeat);
    at(&mut alone, session() * 10);
    answer(&mut alone, upto);
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
}

/// An administrator, or a script, has unregistered it while it was cut off.
#[test]
fn who_was_unregistered_and_lives_registers_anew() {
    let (mut alone, _) = led(&[OTHER]);
    // What else the controller decides then is of no interest here.
    alone.makeshift = true;
    let epoch = alone.node.image().broker_epoch(BrokerId(1));
    alone.learn_of(Record::BrokerChange(BrokerChangeRecord {
        broker_id: 1,
        broker_epoch: epoch.expect("it is registered"),
        fenced: true,
        ..BrokerChangeRecord::default()
    }));
    alone.learn_of(Record::RemoveBroker(RemoveBrokerRecord {
        broker_id: 1,
        ..RemoveBrokerRecord::default()
    }));
    for _ in 0..100 {
        if alone.called.contains_key(&BrokerHeartbeatRequest::API_KEY) {
            alone.answer::<BrokerHeartbeatRequest>(Response::BrokerHeartbeat(
                BrokerHeartbeatResponse {
                    error_code: ErrorCode::BrokerIdNotRegistered.code(),
                    is_fenced: true,
                    ..BrokerHeartbeatResponse::default()
                },
            ));
        }
        alone.pass(Duration::from_millis(100));
        alone.fire(TimerId::Heartbeat);
    }
    let registers = alone
        .called
        .contains_key(&BrokerRegistrationRequest::API_KEY);
    assert!(
        registers,
        "it says for ever that it is alive, to who does not know it"
    );
    let done = Response::BrokerRegistration(BrokerRegistrationResponse::default());
    alone.answer::<BrokerRegistrationRequest>(done);
    let refused = |note: &Notice| matches!(note, Notice::RegistrationRefused { .. });
    assert!(!alone.noted.iter().any(refused), "it was not");
}

/// Found by the simulation: a group was told offsets that it had left behind eight seconds before.
#[test]
fn a_controller_that_has_stood_still_answers_once_something_is_committed() {
    for is_deposed in [true, false] {
        let (mut alone, number) = led(&[OTHER]);
        alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 2 })));
        alone.pass(2 * session());
        alone.refuse = is_deposed.into();
        assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
        assert_eq!(produce(&mut alone, "t", 0), 0, "nobody else can lead that");
        assert_eq!(produce(&mut alone, "both", number) == 0, !is_deposed);
    }
}

#[test]
fn a_controller_knows_that_it_has_stood_still_though_its_timers_come_first() {
    let (mut alone, number) = led(&[OTHER]);
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 2 })));
    alone.pass(2 * session());
    alone.refuse = usize::MAX;
    alone.expire();
    assert_eq!(produce(&mut alone, "both", number), NOT_LEADER);
}
