//! One controller and another broker: one of them may have died, or have lost its disk.

mod blackout;
mod catch_up;
mod compacted_copy;
mod compared;
mod decisions;
mod disks;
mod eligible;
mod epoch_check;
mod followed;
mod histories;
mod pipelines;
mod processes;
mod racks;
mod reassignments;
mod scrub;
mod stops;
mod unclean;

use std::time::Duration;

use highwater_core::api::{Body, Reply, Response};
use highwater_core::metadata::{PartitionImage, Record};
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::records::{Batch, check_stored};
use highwater_core::wire::generated::alter_partition_request::{
    BrokerState, PartitionData, TopicData,
};
use highwater_core::wire::generated::broker_heartbeat_request::LeaderlessLog;
use highwater_core::wire::generated::broker_heartbeat_request::OfflineTopic;
use highwater_core::wire::generated::broker_registration_request::Listener;
use highwater_core::wire::generated::create_partitions_request::CreatePartitionsTopic;
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::elect_leaders_request::TopicPartitions;
use highwater_core::wire::generated::{
    AlterPartitionRequest, BrokerChangeRecord, BrokerHeartbeatRequest, BrokerRegistrationRequest,
    CreatePartitionsRequest, CreateTopicsRequest, ElectLeadersRequest,
};
use highwater_core::wire::{self};
use highwater_core::{
    BrokerId, Config, ErrorCode, Event, FetchedPartition, Lack, LogEvent, LogId, Lost, MetaEvent,
    Offset, QuorumRole, Time, TimerId,
};

use crate::alone::{Alone, delete};

const ME: BrokerId = BrokerId(1);
const OTHER: BrokerId = BrokerId(2);

/// A controller that another broker has just announced itself to; sessions, and the time between heartbeats.
fn controller() -> (Alone, Duration, Duration) {
    let mut alone = Alone::new();
    alone.register(OTHER);
    let config = Config::new(BrokerId(1), "localhost", 9092);
    let millis = |ms: u32| Duration::from_millis(ms.into());
    (
        alone,
        millis(config.broker_session_timeout_ms),
        millis(config.broker_heartbeat_interval_ms),
    )
}

/// The other broker says that it is alive.
fn heartbeat(alone: &mut Alone) {
    heartbeat_with(alone, |_| {});
}

/// The other broker says that it is alive, and more.
fn heartbeat_with(alone: &mut Alone, change: impl FnOnce(&mut BrokerHeartbeatRequest)) {
    heartbeat_of(alone, OTHER, change);
}

fn heartbeat_of(alone: &mut Alone, id: BrokerId, change: impl FnOnce(&mut BrokerHeartbeatRequest)) {
    let request = alone.heartbeat_of(id, change);
    alone.ask_as_broker(2, request);
}

/// A broker reports its log of a partition without a leader: the last batch's epoch, and the end offset.
fn report_log(alone: &mut Alone, id: BrokerId, (topic, number): (&str, i32), end: (i32, Offset)) {
    let topic = &alone.node.image().topics[topic];
    let log = LeaderlessLog {
        topic_id: topic.id,
        partition: number,
        leader_epoch: topic.partitions[number as usize].leader_epoch,
        last_epoch: end.0,
        end_offset: end.1,
        ..LeaderlessLog::default()
    };
    heartbeat_of(alone, id, |request| request.leaderless_logs = vec![log]);
}

/// Timers that are armed, but for those that have nothing to do with sessions.
fn armed(alone: &Alone) -> Vec<TimerId> {
    let other = |timer: &TimerId| {
        use TimerId::{Compaction, Gone, Producers, Retention, Scrub};
        matches!(timer, Retention | Compaction | Scrub | Producers | Gone(_))
    };
    alone.node.armed().filter(|timer| !other(timer)).collect()
}

fn due(alone: &Alone) -> Option<Time> {
    assert_eq!(armed(alone), [TimerId::BrokerSession(OTHER)]);
    alone.node.deadline()
}

fn after(span: Duration) -> Option<Time> {
    Some(Time::from_micros(0).after(span))
}

#[test]
fn a_broker_whose_listener_is_gone_has_two_heartbeats_left() {
    let (mut alone, session, heartbeat) = controller();
    assert_eq!(due(&alone), after(session));
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    assert_eq!(due(&alone), after(heartbeat * 2));
    let before = alone.history.len();
    alone.fire(TimerId::BrokerSession(OTHER));
    let fenced = alone.history[before..]
        .iter()
        .flat_map(|command| &command.records);
    let fenced =
        fenced.filter(|record| matches!(record, Record::BrokerChange(change) if change.fenced));
    assert_eq!(fenced.count(), 1);
    // Who is fenced has no session to lose.
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    assert_eq!(armed(&alone), []);
}

#[test]
fn a_broker_that_is_heard_of_keeps_its_session_though_connections_to_it_are_refused() {
    let (mut alone, session, _) = controller();
    alone.take(Event::Lost(Lost::Listener(OTHER)));
    heartbeat(&mut alone);
    assert_eq!(due(&alone), after(session));
}

/// A partition of a new topic that this broker leads and the other follows: its log, and its number.
fn led_here(alone: &mut Alone) -> (LogId, i32) {
    alone.create_topic("both", 2, 2);
    let led = alone
        .node
        .partitions()
        .find(|partition| &*partition.topic == "both" && partition.leading().is_some());
    let led = led.expect("each broker leads one of two");
    (led.id, led.number)
}

/// A partition that the other broker leads and this one follows: its number.
fn led_there(alone: &mut Alone) -> i32 {
    let (_, here) = led_here(alone);
    1 - here
}

fn image(alone: &Alone, number: i32) -> PartitionImage {
    alone.node.image().topics["both"].partitions[number as usize].clone()
}

/// What the other broker answers to a fetch of a partition that it leads, if there is nothing new.
fn fetched(alone: &Alone, number: i32) -> FetchedPartition {
    FetchedPartition {
        topic_id: alone.node.image().topics["both"].id,
        partition: number,
        error_code: 0,
        epoch: 0,
        high_watermark: 0,
        log_start: 0,
        compacted_to: None,
        arrivals: Vec::new(),
        diverging: None,
        damaged: false,
        batches: vec![],
    }
}

/// A batch as it lies in a log, with this leader epoch.
fn placed(offset: Offset, epoch: i32) -> Batch {
    let batch = batch(&[NewRecord::default()], Producer::NONE);
    check_stored(&batch.placed(offset, epoch)).expect("it is whole")
}

/// The leader asks to be the only one in sync.
fn shrink(alone: &mut Alone, number: i32, leader: BrokerId) {
    ask_to_shrink(alone, number, leader);
    assert_eq!(image(alone, number).isr, [leader]);
}

/// The same, of who may only think that it leads.
fn ask_to_shrink(alone: &mut Alone, number: i32, leader: BrokerId) {
    let now = image(alone, number);
    let row = PartitionData {
        partition_index: number,
        leader_epoch: now.leader_epoch,
        partition_epoch: now.partition_epoch,
        new_isr_with_epochs: vec![BrokerState {
            broker_id: leader.0,
            ..BrokerState::default()
        }],
        ..PartitionData::default()
    };
    let topic = TopicData {
        topic_id: alone.node.image().topics["both"].id,
        partitions: vec![row],
        ..TopicData::default()
    };
    let epoch = alone.node.image().broker_epoch(leader).expect("registered");
    let request = AlterPartitionRequest {
        broker_id: leader.0,
        broker_epoch: epoch,
        topics: vec![topic],
        ..AlterPartitionRequest::default()
    };
    alone.ask_as_broker(3, Body::from(request));
}

#[test]
fn no_follower_says_who_is_in_sync() {
    let (mut alone, ..) = controller();
    let (_, number) = led_here(&mut alone);
    ask_to_shrink(&mut alone, number, OTHER);
    assert_eq!(image(&alone, number).isr, [ME, OTHER]);
}

/// Brokers are served one request at a time: one that waited here would hold up what it asks next.
#[test]
fn a_broker_does_not_wait_for_the_disk_of_the_controller() {
    let (mut alone, ..) = controller();
    alone.unread = true;
    let topic = CreatableTopic {
        name: "new".into(),
        num_partitions: 2,
        replication_factor: 2,
        ..CreatableTopic::default()
    };
    let create = alone.propose(
        7,
        Body::from(CreateTopicsRequest {
            topics: vec![topic],
            timeout_ms: 1000,
            ..CreateTopicsRequest::default()
        }),
    );
    // An answer was lost.
    let again = BrokerRegistrationRequest {
        broker_id: OTHER.0,
        incarnation_id: alone.node.image().brokers[&OTHER].incarnation,
        listeners: vec![Listener::default()],
        ..BrokerRegistrationRequest::default()
    };
    let registration = alone.send_as_broker(4, Body::from(again));
    assert!(alone.replies.is_empty(), "it rests on what is proposed");
    alone.learn(create);
    let answered: Vec<_> = alone.replies.iter().map(|(id, _)| *id).collect();
    assert_eq!(answered, [registration]);
}

/// Asks for the election of a leader: why there is none.
fn elect(alone: &mut Alone, number: i32, is_unclean: bool) -> i16 {
    let elect = ElectLeadersRequest {
        election_type: is_unclean.into(),
        topic_partitions: Some(vec![TopicPartitions {
            topic: "both".into(),
            partitions: vec![number],
            ..TopicPartitions::default()
        }]),
        timeout_ms: 1000,
        ..ElectLeadersRequest::default()
    };
    let Reply::Body(Response::ElectLeaders(answer)) = alone.ask(2, Body::from(elect)) else {
        panic!("an answer of the same kind");
    };
    answer.replica_election_results[0].partition_result[0].error_code
}

#[test]
fn nobody_is_elected_who_is_dead() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    shrink(&mut alone, number, OTHER);
    alone.fire(TimerId::BrokerSession(OTHER));
    let code = ErrorCode::PreferredLeaderNotAvailable.code();
    assert_eq!(elect(&mut alone, number, false), code);
    assert_eq!(image(&alone, number).leader, None);
    // Nor when another broker comes, which has leaders looked for.
    alone.register(BrokerId(3));
    assert_eq!(image(&alone, number).leader, None);
    // Once it is heard of, it leads what nobody else could.
    heartbeat(&mut alone);
    assert_eq!(image(&alone, number).leader, Some(OTHER));
}

/// The heartbeat came before the fence was committed, and may have been the last.
#[test]
fn who_is_let_in_again_must_be_heard_of_again() {
    let (mut alone, session, _) = controller();
    let broker_epoch = alone.node.image().broker_epoch(OTHER);
    for fenced in [true, false] {
        alone.learn_of(Record::BrokerChange(BrokerChangeRecord {
            broker_id: OTHER.0,
            broker_epoch: broker_epoch.expect("it is registered"),
            fenced,
            ..BrokerChangeRecord::default()
        }));
    }
    assert_eq!(due(&alone), after(session));
}

#[test]
fn who_was_in_sync_is_not_once_another_was_elected_who_lacks_records() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    shrink(&mut alone, number, OTHER);
    let not_needed = ErrorCode::ElectionNotNeeded.code();
    assert_eq!(elect(&mut alone, number, true), not_needed);
    alone.fire(TimerId::BrokerSession(OTHER));
    alone.fire(TimerId::Heartbeat);
    assert_eq!(elect(&mut alone, number, true), 0);
    heartbeat(&mut alone);
    let now = image(&alone, number);
    assert_eq!((now.leader, &now.isr[..]), (Some(ME), &[ME][..]));
    assert_eq!(now.unclean_epoch, now.leader_epoch);
}

#[test]
fn no_records_are_given_up_because_their_only_holder_has_no_room() {
    let (mut alone, ..) = controller();
    let (log, number) = led_here(&mut alone);
    shrink(&mut alone, number, ME);
    alone.take(Event::Log(log, LogEvent::Unwritten(Lack::Room)));
    alone.fire(TimerId::Heartbeat);
    let not_needed = ErrorCode::ElectionNotNeeded.code();
    assert_eq!(elect(&mut alone, number, true), not_needed);
}

/// Another controller may have heard since that the log works again.
#[test]
fn no_records_are_given_up_for_what_was_heard_in_an_earlier_term() {
    let (mut alone, ..) = controller();
    let number = led_there(&mut alone);
    shrink(&mut alone, number, OTHER);
    let failed = OfflineTopic {
        topic_id: alone.node.image().topics["both"].id,
        partitions: vec![number],
    };
    heartbeat_with(&mut alone, |request| request.offline_logs = vec![failed]);
    for role in [QuorumRole::Leaderless, QuorumRole::Active { term: 3 }] {
        alone.take(Event::Meta(MetaEvent::Role(role)));
    }
    let not_needed = ErrorCode::ElectionNotNeeded.code();
    assert_eq!(elect(&mut alone, number, true), not_needed);
}

#[test]
fn partitions_that_are_added_are_led_by_turns() {
    let (mut alone, ..) = controller();
    alone.create_topic("u", 1, 1);
    for (name, leaders) in [("t", [ME, OTHER]), ("u", [OTHER, ME])] {
        let topic = CreatePartitionsTopic {
            name: name.into(),
            count: 2,
            assignments: None,
        };
        let request = CreatePartitionsRequest {
            topics: vec![topic],
            ..CreatePartitionsRequest::default()
        };
        alone.ask(3, Body::from(request));
        let partitions = &alone.node.image().topics[name].partitions;
        assert_eq!([0, 1].map(|at| partitions[at].leader), leaders.map(Some));
    }
}

#[test]
fn topics_of_one_partition_are_led_by_turns() {
    let (mut alone, ..) = controller();
    for name in ["one", "two"] {
        alone.create_topic(name, 1, 1);
    }
    let topic = |name: &str| CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest {
        topics: ["three", "four"].map(topic).into(),
        ..CreateTopicsRequest::default()
    };
    alone.ask(7, Body::from(request));
    for names in [["one", "two"], ["three", "four"]] {
        let topics = &alone.node.image().topics;
        let mut leaders = names.map(|name| topics[name].partitions[0].leader);
        leaders.sort();
        assert_eq!(leaders, [Some(ME), Some(OTHER)]);
    }
}

#[test]
fn what_a_deposed_controller_has_proposed_is_void() {
    let mut alone = Alone::new();
    let mut late = alone.clone().propose(5, delete("t"));
    late.term -= 1;
    alone.learn(late);
    assert!(alone.node.image().topics.contains_key("t"));
}
