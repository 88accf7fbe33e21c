//! A fetch in a session looks only at the partitions that changed and that fit, and misses nothing for that.

use highwater_core::api::{Body, FetchReply, Reply};
use highwater_core::records::build::NewRecord;
use highwater_core::security::{Acl, Authorizer, Operation, Pattern, Permission, Resource};
use highwater_core::wire::generated::FetchRequest;
use highwater_core::wire::generated::fetch_request::FetchPartition;
use highwater_core::wire::generated::fetch_response::PartitionData;
use highwater_core::{BrokerId, ErrorCode, Event, FetchedPartition, ReqId};

use crate::alone::{Alone, delete, delete_below, produce_of};
use crate::fetch::{fence, fetch, follow};
use crate::waits::change;

/// The size of each batch.
const BATCH: i32 = 68;

fn produce(alone: &mut Alone, topic: &str, index: i32) {
    alone.send(
        9,
        produce_of(NewRecord::default(), 1, 1000, &[(topic, index)]),
    );
}

fn reply_to(alone: &mut Alone, id: ReqId) -> Option<FetchReply> {
    alone
        .replies
        .drain(..)
        .find_map(|(answered, reply)| match reply {
            Reply::Fetch(reply) if answered == id => Some(reply),
            _ => None,
        })
}

fn ask(alone: &mut Alone, request: FetchRequest) -> FetchReply {
    let id = alone.send(12, Body::Fetch(request));
    reply_to(alone, id).expect("it does not wait")
}

fn rows(reply: &FetchReply) -> impl Iterator<Item = &PartitionData> {
    reply
        .response
        .responses
        .iter()
        .flat_map(|topic| &topic.partitions)
}

fn numbers(reply: &FetchReply) -> Vec<i32> {
    rows(reply).map(|row| row.partition_index).collect()
}

/// A request of the node's first session, with topics, partitions and fetch offsets.
fn request(epoch: i32, partitions: &[(&str, i32, i64)]) -> FetchRequest {
    let topics = partitions
        .iter()
        .flat_map(|&(topic, number, at)| fetch(topic, number, at, 0).topics);
    FetchRequest {
        session_id: epoch.min(1),
        session_epoch: epoch,
        topics: topics.collect(),
        ..FetchRequest::default()
    }
}

fn denial(topic: &str) -> Acl {
    Acl {
        resource: Resource::Topic,
        pattern: Pattern::Literal,
        name: topic.into(),
        principal: "User:*".into(),
        host: "*".into(),
        operation: Operation::Read,
        permission: Permission::Deny,
    }
}

fn with_acls() -> Alone {
    Alone::with(|config| {
        config.authorizer = Some(Authorizer {
            allows_if_no_acl: true,
            ..Authorizer::default()
        })
    })
}

#[test]
fn every_change_of_an_idle_partition_reaches_the_consumer() {
    let mut idle = with_acls();
    produce(&mut idle, "t", 0);
    ask(&mut idle, request(0, &[("t", 0, 1)]));
    let after = |event: fn(&mut Alone)| {
        let mut alone = idle.clone();
        event(&mut alone);
        let reply = ask(&mut alone, request(1, &[]));
        rows(&reply)
            .next()
            .map(|row| (row.error_code, row.log_start_offset, row.high_watermark))
    };
    assert_eq!(after(|_| {}), None);
    assert_eq!(after(|alone| produce(alone, "t", 0)), Some((0, 0, 2)));
    assert_eq!(
        after(|alone| _ = alone.send(2, delete_below("t", 0, 1))),
        Some((0, 1, 1))
    );
    let fails =
        |code: ErrorCode, event| assert_eq!(after(event).map(|row| row.0), Some(code.code()));
    fails(ErrorCode::NotLeaderOrFollower, |alone| alone.elect("t", -1));
    fails(ErrorCode::UnknownTopicOrPartition, |alone| {
        _ = alone.send(5, delete("t"))
    });
    fails(ErrorCode::TopicAuthorizationFailed, |alone| {
        alone.learn_of(denial("t").to_record(false))
    });
    fails(ErrorCode::TopicAuthorizationFailed, |alone| {
        alone.come_back(vec![denial("t").to_record(false)])
    });
}

#[test]
fn the_bytes_of_partitions_that_were_idle_count_for_a_waiting_fetch() {
    let mut alone = Alone::new();
    alone.create_topic("u", 3, 1);
    ask(
        &mut alone,
        request(0, &[0, 1, 2].map(|number| ("u", number, 0))),
    );
    produce(&mut alone, "u", 1);
    let waiting = FetchRequest {
        min_bytes: 4 * BATCH,
        max_wait_ms: 500,
        ..request(1, &[])
    };
    let id = alone.send(12, Body::Fetch(waiting));
    for number in [2, 1, 0] {
        assert_eq!(reply_to(&mut alone, id), None);
        produce(&mut alone, "u", number);
    }
    assert_eq!(
        numbers(&reply_to(&mut alone, id).expect("it has enough")),
        [0, 1, 2]
    );
}

#[test]
fn a_consumer_gets_the_partitions_that_fit_in_turn() {
    let mut alone = Alone::new();
    alone.create_topic("u", 5, 1);
    ask(
        &mut alone,
        request(0, &[0, 1, 2, 3, 4].map(|number| ("u", number, 0))),
    );
    (0..5).for_each(|number| produce(&mut alone, "u", number));
    let mut read = Vec::new();
    for (epoch, expected) in (1..).zip([[0, 1], [2, 3], [4, 1]]) {
        let reply = ask(
            &mut alone,
            FetchRequest {
                max_bytes: 2 * BATCH,
                ..request(epoch, &read)
            },
        );
        assert_eq!((numbers(&reply), reply.plans.len()), (expected.into(), 2));
        read = expected.map(|number| ("u", number, 1)).into();
        expected
            .into_iter()
            .for_each(|number| produce(&mut alone, "u", number));
    }
}

#[test]
fn a_forbidden_topic_does_not_fill_every_response() {
    let mut alone = with_acls();
    alone.create_topic("u", 1, 1);
    ask(&mut alone, request(0, &[("t", 0, 0), ("u", 0, 0)]));
    produce(&mut alone, "t", 0);
    produce(&mut alone, "u", 0);
    alone.learn_of(denial("t").to_record(false));
    let plans = [1, 2].map(|epoch| {
        ask(
            &mut alone,
            FetchRequest {
                max_bytes: 1,
                ..request(epoch, &[])
            },
        )
        .plans
        .len()
    });
    assert_eq!(plans, [0, 1]);
}

#[test]
fn a_follower_that_catches_up_gets_what_fits_and_delays_no_producer() {
    let mut alone = Alone::new();
    alone.register(BrokerId(2));
    alone.create_topic("both", 12, 2);
    let partitions = (0..).zip(&alone.node.image().topics["both"].partitions);
    let led = Vec::from_iter(
        partitions.filter_map(|(number, one)| (one.leader == Some(BrokerId(1))).then_some(number)),
    );
    let in_sync = led[5];
    for &number in &led {
        if number != in_sync {
            change(&mut alone, number, &[BrokerId(1)], None);
        }
        produce(&mut alone, "both", number);
    }
    let mut named = led.clone();
    let mut next = |alone: &mut Alone, session_epoch| {
        let mut request = FetchRequest {
            session_epoch,
            max_bytes: 3 * BATCH,
            ..follow(alone, 0, 0)
        };
        let row = request.topics[0].partitions.remove(0);
        (request.topics[0].partitions).extend(named.iter().map(|&partition| FetchPartition {
            partition,
            ..row.clone()
        }));
        let id = alone.send_as_broker(18, Body::Fetch(request));
        let reply = reply_to(alone, id).expect("there are records");
        assert_eq!(reply.plans.len(), 3);
        named = numbers(&reply);
        named.clone()
    };
    assert_eq!(next(&mut alone, 0).len(), led.len());
    for at in 1..5 {
        assert_eq!(next(&mut alone, 1), [led[at], in_sync, led[(at + 1) % 5]]);
    }
    alone.makeshift = true;
    fence(&mut alone);
    let told = next(&mut alone, 1);
    assert!(
        led[1..4].iter().all(|number| told.contains(number)),
        "the leader needs the offsets again that the request did not name"
    );
}

#[test]
fn a_consumer_of_a_follower_learns_of_its_high_watermark_and_its_truncation() {
    let mut idle = Alone::new();
    idle.register(BrokerId(2));
    idle.create_topic("both", 1, 2);
    idle.elect("both", 1);
    (0..2).for_each(|_| produce(&mut idle, "both", 0));
    let topic = idle.node.image().topics["both"].clone();
    idle.elect("both", 2);
    let in_rack = |request| FetchRequest {
        rack_id: "a".into(),
        ..request
    };
    ask(&mut idle, in_rack(request(0, &[("both", 0, 0)])));
    assert!(numbers(&ask(&mut idle, in_rack(request(1, &[])))).is_empty());
    for (high_watermark, diverging) in [(1, None), (0, Some((topic.partitions[0].leader_epoch, 1)))]
    {
        let mut alone = idle.clone();
        let part = FetchedPartition {
            topic_id: topic.id,
            partition: 0,
            error_code: 0,
            epoch: 0,
            high_watermark,
            log_start: 0,
            diverging,
            damaged: false,
            compacted_to: None,
            arrivals: Vec::new(),
            batches: vec![],
        };
        alone.slow = true;
        alone.answer_fetch(BrokerId(2), part);
        assert_eq!(numbers(&ask(&mut alone, in_rack(request(2, &[])))), [0]);
    }
}

#[test]
fn one_record_answers_many_large_fetches_in_turns() {
    let mut alone = Alone::new();
    alone.create_topic("wide", 260, 1);
    let own = Vec::from_iter((0..260).map(|number| ("wide", number, 0)));
    let large = FetchRequest {
        max_wait_ms: 500,
        min_bytes: 1,
        session_id: 0,
        ..request(-1, &own)
    };
    let waiting = Vec::from_iter((0..50).map(|_| alone.send(12, Body::Fetch(large.clone()))));
    produce(&mut alone, "wide", 0);
    for expected in [0, 10_000_usize.div_ceil(own.len()), 50] {
        let answered = alone
            .replies
            .iter()
            .map(|(id, _)| *id)
            .filter(|id| waiting.contains(id));
        assert_eq!(Vec::from_iter(answered), waiting[..expected]);
        alone.pass(std::time::Duration::from_millis(1));
        alone.take(Event::TimersDue);
    }
    assert_eq!(reply_to(&mut alone, waiting[49]).unwrap().plans.len(), 1);
}
