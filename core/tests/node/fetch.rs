//! Fetch, by Kafka's rules: when there is enough, and who is believed.

use std::time::Duration;

use bytes::Bytes;
use highwater_core::api::{Body, Reply};
use highwater_core::metadata::Record;
use highwater_core::records::build::NewRecord;
use highwater_core::wire::Records;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic, ReplicaState};
use highwater_core::wire::generated::{BrokerChangeRecord, FetchRequest};
use highwater_core::{
    BrokerId, ConnId, ErrorCode, Event, Lost, MetaEvent, QuorumRole, Time, TimerId,
};

use crate::alone::{Alone, delete, delete_below, produce_of};
use crate::waits::change;

/// Appends a record of so many bytes.
fn produce(alone: &mut Alone, topic: &str, index: i32, acks: i16, bytes: usize) {
    let record = NewRecord {
        value: Some(Bytes::from(vec![1; bytes])),
        ..NewRecord::default()
    };
    let produce = produce_of(record, acks, 1000, &[(topic, index)]);
    alone.send(9, produce);
}

/// A fetch that waits for so many bytes.
pub(crate) fn fetch(topic: &str, partition: i32, at: i64, min_bytes: i32) -> FetchRequest {
    let asked = FetchPartition {
        partition,
        current_leader_epoch: -1,
        fetch_offset: at,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    FetchRequest {
        max_wait_ms: 500,
        min_bytes,
        max_bytes: 1 << 20,
        topics: vec![FetchTopic {
            topic: topic.into(),
            partitions: vec![asked],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}

/// The same, by broker 2 in its registered run.
pub(crate) fn follow(alone: &Alone, partition: i32, at: i64) -> FetchRequest {
    let mut request = fetch("both", partition, at, 1);
    let epoch = alone.node.image().broker_epoch(BrokerId(2));
    request.replica_state = ReplicaState {
        replica_id: 2,
        replica_epoch: epoch.expect("it is registered"),
        ..ReplicaState::default()
    };
    request.topics[0].topic_id = alone.node.image().topics["both"].id;
    request.topics[0].partitions[0].current_leader_epoch = 0;
    request.topics[0].partitions[0].last_fetched_epoch = -1;
    request.topics[0].partitions[0].log_start_offset = 0;
    request
}

/// A node that leads a partition that broker 2 follows: its number.
fn followed(alone: &mut Alone) -> i32 {
    alone.register(BrokerId(2));
    alone.create_topic("both", 2, 2);
    let partitions = &alone.node.image().topics["both"].partitions;
    let led = partitions
        .iter()
        .position(|partition| partition.leader == Some(BrokerId(1)));
    led.expect("this broker leads one of the two") as i32
}

#[test]
fn a_fetch_waits_for_as_many_bytes_as_it_wants() {
    let mut alone = Alone::new();
    // Far less than there is from one index entry to the next.
    for _ in 0..20 {
        produce(&mut alone, "t", 0, -1, 100);
    }
    let len = alone.appended.last().expect("a batch").1 as i32;
    for (wanted, missing) in [
        (1, 1),
        (len, 1),
        (len + 1, 2),
        (20 * len, 20),
        (30 * len, 30),
    ] {
        alone.replies.clear();
        let end = alone.appended.len() as i64;
        let id = alone.send(11, Body::Fetch(fetch("t", 0, end, wanted)));
        for produced in 1..=missing {
            assert!(alone.replies.iter().all(|(answered, _)| *answered != id));
            produce(&mut alone, "t", 0, -1, 100);
            let answered = alone.replies.iter().any(|(answered, _)| *answered == id);
            assert_eq!(answered, produced == missing, "{wanted} after {produced}");
        }
        // What is there already is not asked for twice.
        alone.replies.clear();
        let again = fetch("t", 0, end, wanted);
        assert!(matches!(alone.ask(11, Body::Fetch(again)), Reply::Fetch(_)));
    }
}

#[test]
fn a_new_leader_reports_no_end_before_it_knows_what_was_committed() {
    let mut alone = Alone::new();
    produce(&mut alone, "t", 0, -1, 1);
    alone.slow = true;
    produce(&mut alone, "t", 0, 1, 1);
    alone.makeshift = true;
    for leader in [-1, 1] {
        alone.elect("t", leader);
    }
    let told = |reply: Reply| {
        let Reply::Fetch(reply) = reply else {
            panic!("{reply:?}");
        };
        let row = &reply.response.responses[0].partitions[0];
        (row.error_code, row.high_watermark)
    };
    for at in [0, 1] {
        let request = FetchRequest {
            max_wait_ms: 0,
            ..fetch("t", 0, at, 1)
        };
        assert_eq!(
            told(alone.ask(11, Body::Fetch(request))),
            (ErrorCode::NotLeaderOrFollower.code(), -1)
        );
    }
    let id = alone.send(11, Body::Fetch(fetch("t", 0, 0, 1)));
    assert!(alone.replies.iter().all(|(answered, _)| *answered != id));
    alone.flush();
    let reply = alone
        .replies
        .drain(..)
        .find(|(answered, _)| *answered == id);
    assert_eq!(told(reply.expect("the wait has ended").1), (0, 2));
}

#[test]
fn a_fetch_does_not_wait_for_bytes_that_its_response_could_not_take() {
    let mut alone = Alone::with(|config| config.segment_bytes = 1100);
    produce(&mut alone, "t", 0, -1, 1000);
    alone.replies.clear();
    let mut limited = fetch("t", 0, 0, 5000);
    limited.topics[0].partitions[0].partition_max_bytes = 500;
    alone.send(11, Body::Fetch(limited));
    assert_eq!(alone.replies.len(), 1, "the partition's limit is reached");

    alone.send(11, Body::Fetch(fetch("t", 0, 0, 5000)));
    assert_eq!(alone.replies.len(), 1);
    produce(&mut alone, "t", 0, -1, 100);
    assert_eq!(alone.replies.len(), 3, "the segment has rolled");
    alone.send(11, Body::Fetch(fetch("t", 0, 0, 5000)));
    assert_eq!(alone.replies.len(), 4);
}

#[test]
fn a_fetch_that_waits_ends_in_time_with_what_there_is() {
    let mut alone = Alone::new();
    produce(&mut alone, "t", 0, -1, 100);
    alone.replies.clear();
    let id = alone.send(11, Body::Fetch(fetch("t", 0, 0, 1000)));
    let at = |ms: u64| Time::from_micros(ms * 1000);
    let mut late = alone.clone();
    late.now.mono = at(499);
    late.expire();
    assert!(late.replies.is_empty());
    late.now.mono = at(500);
    late.expire();
    let (answered, reply) = late.replies.pop().expect("it has waited for long enough");
    let Reply::Fetch(reply) = reply else {
        panic!("records, not {reply:?}");
    };
    assert_eq!((answered, reply.plans.len()), (id, 1));
    // Who had enough before is told once.
    produce(&mut alone, "t", 0, -1, 1000);
    assert_eq!(alone.replies.len(), 2);
    alone.now.mono = at(500);
    alone.expire();
    assert_eq!(alone.replies.len(), 2);
    assert!(!alone.node.armed().any(|timer| timer == TimerId::Park(id)));
}

#[test]
fn a_partition_that_cannot_be_read_takes_no_bytes_of_another() {
    let mut alone = Alone::new();
    alone.create_topic("u", 1, 1);
    produce(&mut alone, "t", 0, -1, 100);
    produce(&mut alone, "u", 0, -1, 100);
    alone.replies.clear();
    let mut both = fetch("t", 0, 0, 1);
    both.topics.extend(fetch("u", 0, 0, 1).topics);
    let Reply::Fetch(mut reply) = alone.ask(12, Body::Fetch(both)) else {
        panic!("there are records");
    };
    let planned = reply.plans.clone();
    reply.refuse(&[(0, ErrorCode::KafkaStorageError)].into());
    assert_eq!(reply.plans, planned[1..]);
    let rows = reply.response.responses.iter().map(|topic| {
        let row = &topic.partitions[0];
        let token = match row.records {
            Some(Records::External { token, .. }) => Some(token),
            _ => None,
        };
        (row.error_code, token)
    });
    let refused = (ErrorCode::KafkaStorageError.code(), None);
    assert_eq!(rows.collect::<Vec<_>>(), [refused, (0, Some(0))]);
}

/// KIP-951: a client need not ask anybody else where to go on.
#[test]
fn who_asks_in_an_epoch_that_is_over_is_told_who_leads_now() {
    let mut alone = Alone::new();
    alone.elect("t", -1);
    alone.elect("t", 1);
    let mut request = fetch("t", 0, 0, 1);
    request.topics[0].partitions[0].current_leader_epoch = 0;
    let Reply::Fetch(reply) = alone.ask(12, Body::Fetch(request)) else {
        panic!("an answer of the same kind");
    };
    let row = &reply.response.responses[0].partitions[0];
    assert_eq!(row.error_code, ErrorCode::FencedLeaderEpoch.code());
    let epoch = alone.node.image().topics["t"].partitions[0].leader_epoch;
    let told = (
        row.current_leader.leader_id,
        row.current_leader.leader_epoch,
    );
    assert_eq!(told, (1, epoch));
}

#[test]
fn a_follower_that_says_it_has_more_than_its_leader_is_not_believed() {
    let mut alone = Alone::new();
    let led = followed(&mut alone);
    produce(&mut alone, "both", led, 1, 10);
    let mut committed = |at| {
        let mut request = follow(&alone, led, at);
        request.topics[0].partitions[0].flushed_end = at;
        alone.send_as_broker(17, Body::Fetch(request));
        let mut partitions = alone.node.partitions();
        let of = partitions.find(|one| &*one.topic == "both" && one.number == led);
        of.map(|one| one.hw())
    };
    assert_eq!(committed(100), Some(0));
    assert_eq!(committed(1), Some(1));
}

/// Another controller fences the follower.
pub(crate) fn fence(alone: &mut Alone) {
    let fence = BrokerChangeRecord {
        broker_id: 2,
        broker_epoch: alone.node.image().broker_epoch(BrokerId(2)).unwrap_or(-1),
        fenced: true,
        ..BrokerChangeRecord::default()
    };
    alone.learn_of(Record::BrokerChange(fence));
}

#[test]
fn a_follower_that_is_fenced_while_it_waits_is_woken_all_the_same() {
    let mut alone = Alone::new();
    alone.makeshift = true;
    let led = followed(&mut alone);
    let request = follow(&alone, led, 0);
    let id = alone.send_as_broker(17, Body::Fetch(request));
    fence(&mut alone);
    assert!(!alone.node.image().is_alive(BrokerId(2)));
    produce(&mut alone, "both", led, 1, 10);
    alone.fire(TimerId::Park(id));
    assert!(alone.replies.iter().any(|(answered, _)| *answered == id));
}

/// An answer may be full before all had their turn.
#[test]
fn a_follower_is_told_of_another_log_first_each_time() {
    let mut alone = Alone::new();
    alone.register(BrokerId(2));
    alone.create_topic("both", 6, 2);
    let partitions = &alone.node.image().topics["both"].partitions;
    let led = (0..).zip(partitions);
    let led = led.filter(|(_, partition)| partition.leader == Some(BrokerId(1)));
    let led: Vec<i32> = led.map(|(number, _)| number).collect();
    for &number in &led {
        produce(&mut alone, "both", number, 1, 10);
    }
    let mut first = Vec::new();
    for (epoch, _) in (0..).zip(&led) {
        let mut request = follow(&alone, led[0], 0);
        (request.session_epoch, request.max_wait_ms) = (epoch.min(1), 500);
        let topic = &mut request.topics[0];
        let row = topic.partitions[0].clone();
        let rows = led.iter().map(|&partition| FetchPartition {
            partition,
            ..row.clone()
        });
        topic.partitions = rows.collect();
        let Reply::Fetch(reply) = alone.ask_as_broker(18, Body::Fetch(request)) else {
            panic!("an answer of the same kind");
        };
        let rows = &reply.response.responses[0].partitions;
        assert_eq!(rows.len(), led.len());
        first.push(rows[0].partition_index);
    }
    first.sort_unstable();
    assert_eq!(first, led);
}

/// What a follower is told of when its fetch has waited long enough.
fn told(alone: &mut Alone, request: FetchRequest) -> (i16, Vec<i32>) {
    let id = alone.send_as_broker(18, Body::Fetch(request));
    alone.fire(TimerId::Park(id));
    let (_, reply) = alone.replies.pop().expect("an answer");
    let Reply::Fetch(reply) = reply else {
        panic!("an answer of the same kind");
    };
    let rows = reply.response.responses.iter();
    let rows = rows.flat_map(|topic| &topic.partitions);
    let rows = rows.map(|row| row.partition_index);
    (reply.response.error_code, rows.collect())
}

/// A fetch that goes on from those before it, and names nothing.
fn next(alone: &Alone) -> FetchRequest {
    let mut request = follow(alone, 0, 0);
    request.session_epoch = 1;
    request.topics.clear();
    request
}

#[test]
fn what_a_follower_asks_stands_until_there_is_something_to_say() {
    let mut alone = Alone::new();
    let led = followed(&mut alone);
    let goes_on = next(&alone);
    let unknown = ErrorCode::FetchSessionIdNotFound.code();
    assert_eq!(told(&mut alone, goes_on.clone()), (unknown, vec![]));
    let first = follow(&alone, led, 0);
    assert_eq!(told(&mut alone, first.clone()), (0, vec![led]));
    // It knows all, and says so once.
    let again = FetchRequest {
        session_epoch: 1,
        ..first
    };
    assert_eq!(told(&mut alone, again.clone()), (0, vec![]));
    assert_eq!(told(&mut alone, goes_on.clone()), (0, vec![]));
    produce(&mut alone, "both", led, 1, 10);
    assert_eq!(told(&mut alone, goes_on.clone()), (0, vec![led]));
    // That is used up.
    produce(&mut alone, "both", led, 1, 10);
    assert_eq!(told(&mut alone, goes_on), (0, vec![]));
    assert_eq!(told(&mut alone, again), (0, vec![led]));
}

/// A leader of one record whose follower has it and knows all, the partition's number, and what the follower has asked last.
fn at_rest() -> (Alone, i32, FetchRequest) {
    let mut alone = Alone::new();
    let led = followed(&mut alone);
    produce(&mut alone, "both", led, 1, 10);
    let mut request = follow(&alone, led, 1);
    let row = &mut request.topics[0].partitions[0];
    (row.flushed_end, row.high_watermark) = (1, 1);
    told(&mut alone, request.clone());
    request.session_epoch = 1;
    assert_eq!(told(&mut alone, request.clone()), (0, vec![]));
    alone.replies.clear();
    (alone, led, request)
}

#[test]
fn a_follower_speaks_again_when_its_word_counts_for_nothing() {
    let events: [fn(&mut Alone, i32); 5] = [
        |alone, _| fence(alone),
        |alone, led| change(alone, led, &[BrokerId(1)], None),
        |alone, led| change(alone, led, &[BrokerId(2)], Some(BrokerId(2))),
        |alone, _| drop(alone.ask(5, delete("both"))),
        |alone, _| {
            alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Leaderless)));
            alone.fire(TimerId::Doubt);
        },
    ];
    for (at, event) in events.into_iter().enumerate() {
        let (mut alone, led, _) = at_rest();
        alone.makeshift = true;
        let goes_on = next(&alone);
        event(&mut alone, led);
        assert_eq!(told(&mut alone, goes_on), (0, vec![led]), "case {at}");
    }
}

/// More might not fit into a frame.
#[test]
fn nobody_waits_for_more_than_would_be_taken() {
    let mut alone = Alone::new();
    produce(&mut alone, "t", 0, -1, 1_000);
    let mut modest = fetch("t", 0, 0, 10_000);
    modest.max_bytes = 500;
    assert!(matches!(
        alone.ask(11, Body::Fetch(modest)),
        Reply::Fetch(_)
    ));
}

#[test]
fn nobody_is_given_more_than_kafka_would_give() {
    let mut alone = Alone::new();
    (0..58).for_each(|_| produce(&mut alone, "t", 0, -1, 1_000_000));
    // Nor does anybody wait for more.
    let mut greedy = fetch("t", 0, 0, i32::MAX);
    greedy.max_bytes = i32::MAX;
    greedy.topics[0].partitions[0].partition_max_bytes = i32::MAX;
    let Reply::Fetch(reply) = alone.ask(11, Body::Fetch(greedy)) else {
        panic!("there are records");
    };
    assert_eq!(reply.max_bytes, 55 << 20);
}

#[test]
fn the_bytes_of_all_partitions_count_together() {
    let mut alone = Alone::new();
    alone.create_topic("u", 1, 1);
    produce(&mut alone, "t", 0, -1, 100);
    let len = alone.appended.last().expect("a batch").1 as i32;
    let mut request = fetch("u", 0, 0, 4 * len);
    request.topics.extend(fetch("t", 0, 0, 0).topics);
    let id = alone.send(11, Body::Fetch(request));
    for topics in [["u", "t", "u"], ["t", "u", "t"]] {
        let mut alone = alone.clone();
        for (topic, is_enough) in topics.into_iter().zip([false, false, true]) {
            produce(&mut alone, topic, 0, -1, 100);
            let answered = alone.replies.iter().any(|(answered, _)| *answered == id);
            assert_eq!(answered, is_enough, "{topics:?}");
        }
    }
}

/// Who deletes records waits for it, and nothing more may ever be written.
#[test]
fn a_follower_that_has_all_is_told_that_the_log_begins_later() {
    let (mut alone, led, _) = at_rest();
    alone.send(2, delete_below("both", led, 1));
    let goes_on = next(&alone);
    assert_eq!(told(&mut alone, goes_on), (0, vec![led]));
}

#[test]
fn a_follower_that_has_all_is_told_that_more_is_committed() {
    let (mut alone, led, mut request) = at_rest();
    request.topics[0].partitions[0].high_watermark = 0;
    assert_eq!(told(&mut alone, request), (0, vec![led]));
}

/// KIP-903. The leader may be the one that is behind, so the follower is to say it again.
#[test]
fn another_run_of_a_follower_is_not_believed() {
    let (mut alone, led, mut request) = at_rest();
    produce(&mut alone, "both", led, -1, 10);
    let row = &mut request.topics[0].partitions[0];
    (row.fetch_offset, row.flushed_end) = (2, 2);
    request.replica_state.replica_epoch += 1;
    assert_eq!(told(&mut alone, request), (0, vec![led]));
    assert!(alone.replies.is_empty(), "nothing is acknowledged");
}

/// KIP-841.
#[test]
fn a_follower_that_is_fenced_speaks_on_and_nobody_waits_for_it() {
    let (mut alone, led, request) = at_rest();
    change(&mut alone, led, &[BrokerId(1)], None);
    alone.makeshift = true;
    fence(&mut alone);
    assert_eq!(told(&mut alone, request), (0, vec![led]));
    produce(&mut alone, "both", led, -1, 10);
    assert_eq!(alone.replies.len(), 1);
}

#[test]
fn who_waits_in_an_epoch_is_told_at_once_that_it_is_over() {
    for (is_follower, isolation_level) in [(false, 0), (false, 1), (true, 0)] {
        let (mut alone, led, mut request) = at_rest();
        request.isolation_level = isolation_level;
        if is_follower {
            alone.send_as_broker(18, Body::Fetch(request));
        } else {
            // No follower has asked on its connection.
            alone.take(Event::Lost(Lost::Connection(ConnId(1))));
            (request.replica_state, request.session_epoch) = (ReplicaState::default(), -1);
            alone.send(18, Body::Fetch(request));
        }
        change(&mut alone, led, &[1, 2].map(BrokerId), Some(BrokerId(1)));
        alone.expire();
        let Some((_, Reply::Fetch(reply))) = alone.replies.pop() else {
            panic!("it waits on (a follower: {is_follower})");
        };
        let row = &reply.response.responses[0].partitions[0];
        assert_eq!(row.error_code, ErrorCode::FencedLeaderEpoch.code());
    }
}

#[test]
fn no_fetch_waits_longer_than_five_minutes() {
    let mut alone = Alone::new();
    let mut patient = fetch("t", 0, 0, 1);
    patient.max_wait_ms = i32::MAX;
    alone.send(11, Body::Fetch(patient));
    alone.pass(Duration::from_secs(300));
    alone.expire();
    assert_eq!(alone.replies.len(), 1);
}

#[test]
fn a_follower_that_only_tells_how_far_it_is_takes_nothing_from_its_fetch_that_waits() {
    let (mut alone, led, mut request) = at_rest();
    let waits = alone.send_as_broker(18, Body::Fetch(request.clone()));
    produce(&mut alone, "both", led, 1, 10);
    request.max_wait_ms = 0;
    let Reply::Fetch(reply) = alone.ask_as_broker(18, Body::Fetch(request)) else {
        panic!("an answer of the same kind");
    };
    assert_eq!((reply.response.error_code, reply.plans.len()), (0, 0));
    alone.expire();
    let Some((id, Reply::Fetch(reply))) = alone.replies.pop() else {
        panic!("there are records");
    };
    assert_eq!((id, reply.plans.len()), (waits, 1));
}

/// The log may begin within a batch.
#[test]
fn a_follower_copies_what_is_deleted_of_the_first_segment() {
    let (mut alone, led, _) = at_rest();
    produce(&mut alone, "both", led, 1, 10);
    alone.send(2, delete_below("both", led, 1));
    let request = follow(&alone, led, 0);
    let Reply::Fetch(reply) = alone.ask_as_broker(18, Body::Fetch(request)) else {
        panic!("an answer of the same kind");
    };
    let row = &reply.response.responses[0].partitions[0];
    assert_eq!((row.error_code, row.log_start_offset), (0, 1));
    assert_eq!(reply.plans[0].from, 0);
}
