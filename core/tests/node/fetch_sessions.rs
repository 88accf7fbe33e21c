//! Fetch sessions (KIP-227): a client names its partitions once, and is told what is news.

use bytes::Bytes;
use highwater_core::api::{Body, FetchReply, Reply};
use highwater_core::records::build::NewRecord;
use highwater_core::wire::generated::FetchRequest;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic, ForgottenTopic};
use highwater_core::{ConnId, ErrorCode, Event, Lost, ReqId};

use crate::alone::{Alone, produce_of};
use crate::fetch::fetch;

const VERSION: i16 = 11;

fn produce(alone: &mut Alone, index: i32) {
    let record = NewRecord {
        value: Some(Bytes::from_static(b"v")),
        ..NewRecord::default()
    };
    let produce = produce_of(record, -1, 1000, &[("many", index)]);
    alone.send(9, produce);
}

/// A request of session `id`, with these partitions and the offsets from which they are read.
fn request(id: i32, epoch: i32, partitions: &[(i32, i64)]) -> FetchRequest {
    let asked = |&(partition, fetch_offset): &(i32, i64)| FetchPartition {
        partition,
        current_leader_epoch: -1,
        fetch_offset,
        partition_max_bytes: 1 << 20,
        ..FetchPartition::default()
    };
    let topic = FetchTopic {
        topic: "many".into(),
        partitions: partitions.iter().map(asked).collect(),
        ..FetchTopic::default()
    };
    FetchRequest {
        session_id: id,
        session_epoch: epoch,
        topics: Vec::from_iter((!partitions.is_empty()).then_some(topic)),
        ..FetchRequest::default()
    }
}

fn ask(alone: &mut Alone, request: FetchRequest) -> FetchReply {
    ask_in(alone, VERSION, request)
}

fn ask_in(alone: &mut Alone, version: i16, request: FetchRequest) -> FetchReply {
    let Reply::Fetch(reply) = alone.ask(version, Body::Fetch(request)) else {
        panic!("a fetch is answered as one");
    };
    reply
}

/// The partitions that an answer names, in order, with how many bring records.
fn named(reply: &FetchReply) -> (Vec<i32>, usize) {
    let topics = reply.response.responses.iter();
    let rows = topics.flat_map(|topic| &topic.partitions);
    (
        rows.map(|row| row.partition_index).collect(),
        reply.plans.len(),
    )
}

/// The partitions that the answer to a fetch names which has waited.
fn told_late(alone: &Alone, id: ReqId) -> Vec<i32> {
    match alone.replies.iter().find(|(replied, _)| *replied == id) {
        Some((_, Reply::Fetch(reply))) => named(reply).0,
        other => panic!("records, not {other:?}"),
    }
}

/// A node with a topic of four partitions, and a session that reads all of them from the start.
fn opened() -> (Alone, i32) {
    let mut alone = Alone::new();
    alone.create_topic("many", 4, 1);
    let all = [(0, 0), (1, 0), (2, 0), (3, 0)];
    let reply = ask(&mut alone, request(0, 0, &all));
    assert_eq!(
        named(&reply),
        (vec![0, 1, 2, 3], 0),
        "all that was asked for"
    );
    assert_ne!(reply.response.session_id, 0);
    (alone, reply.response.session_id)
}

#[test]
fn only_news_is_told() {
    let (mut alone, id) = opened();
    assert_eq!(named(&ask(&mut alone, request(id, 1, &[]))), (vec![], 0));
    produce(&mut alone, 2);
    let reply = ask(&mut alone, request(id, 2, &[]));
    assert_eq!(
        (named(&reply), reply.response.session_id),
        ((vec![2], 1), id)
    );
    // It was not read: it comes again, behind the partition that has not been served yet.
    produce(&mut alone, 3);
    assert_eq!(
        named(&ask(&mut alone, request(id, 3, &[]))),
        (vec![3, 2], 2)
    );
    let read = [(2, 1), (3, 1)];
    assert_eq!(named(&ask(&mut alone, request(id, 4, &read))), (vec![], 0));
}

/// An answer may be full before all had their turn.
#[test]
fn who_was_read_last_comes_behind_the_others() {
    let (mut alone, id) = opened();
    (0..4).for_each(|partition| produce(&mut alone, partition));
    produce(&mut alone, 0);
    let read = request(id, 1, &[(0, 1)]);
    assert_eq!(named(&ask(&mut alone, read)), (vec![1, 2, 3, 0], 4));
    assert_eq!(
        named(&ask(&mut alone, request(id, 2, &[]))),
        (vec![2, 3, 0, 1], 4),
        "a partition in which the client does not advance starves no other"
    );
}

#[test]
fn a_partition_keeps_its_turn_if_a_quota_empties_the_response() {
    let (mut alone, id) = opened();
    (0..2).for_each(|partition| produce(&mut alone, partition));
    for epoch in 1..3 {
        assert_eq!(
            named(&ask(&mut alone, request(id, epoch, &[]))),
            (vec![0, 1], 2)
        );
        alone.take(Event::FetchThrottled(alone.conn));
    }
}

#[test]
fn partitions_come_and_go() {
    let (mut alone, id) = opened();
    let mut fewer = request(id, 1, &[]);
    fewer.forgotten_topics_data = vec![ForgottenTopic {
        topic: "many".into(),
        partitions: vec![0, 2],
        ..ForgottenTopic::default()
    }];
    ask(&mut alone, fewer);
    (0..4).for_each(|partition| produce(&mut alone, partition));
    assert_eq!(
        named(&ask(&mut alone, request(id, 2, &[]))),
        (vec![1, 3], 2)
    );
    let again = request(id, 3, &[(0, 0), (1, 1), (3, 1)]);
    assert_eq!(named(&ask(&mut alone, again)), (vec![0], 1));
    let unknown = ask(&mut alone, request(id, 4, &[(0, 1), (9, 0)]));
    assert_eq!(named(&unknown), (vec![9], 0));
    let unknown = ask(&mut alone, request(id, 5, &[]));
    assert_eq!(named(&unknown), (vec![9], 0), "an error is told each time");
}

#[test]
fn a_session_that_is_not_there_is_an_error() {
    let (mut alone, id) = opened();
    let code = |alone: &mut Alone, id, epoch| {
        let reply = ask(alone, request(id, epoch, &[]));
        assert_eq!(
            reply.response.session_id,
            if reply.response.error_code == 0 {
                id
            } else {
                0
            }
        );
        reply.response.error_code
    };
    let (unknown, other) = (
        ErrorCode::FetchSessionIdNotFound.code(),
        ErrorCode::InvalidFetchSessionEpoch.code(),
    );
    assert_eq!(code(&mut alone, id + 1, 1), unknown);
    assert_eq!(code(&mut alone, id, 2), other);
    assert_eq!(code(&mut alone, id, 1), 0);
    assert_eq!(code(&mut alone, id, 1), other, "a repeat");
    // A fetch without a session closes the one that it names, and names its partitions itself.
    let last = ask(&mut alone, request(id, -1, &[(1, 0)]));
    assert_eq!((named(&last), last.response.session_id), ((vec![1], 0), 0));
    assert_eq!(code(&mut alone, id, 2), unknown);
}

#[test]
fn a_session_cannot_change_between_topic_names_and_ids() {
    const FETCH_SESSION_TOPIC_ID_ERROR: i16 = 106;
    for (opened_in, same_kind, other_kind) in [(12, 11, 13), (13, 17, 12)] {
        let (mut alone, _) = opened();
        let mut full = request(0, 0, &[(0, 0)]);
        if opened_in == 13 {
            let topic = &mut full.topics[0];
            topic.topic_id = alone.node.image().topics[&std::mem::take(&mut topic.topic)].id;
        }
        let id = ask_in(&mut alone, opened_in, full).response.session_id;
        produce(&mut alone, 0);
        let rejected = ask_in(&mut alone, other_kind, request(id, 1, &[]));
        assert_eq!(rejected.response.error_code, FETCH_SESSION_TOPIC_ID_ERROR);
        let served = ask_in(&mut alone, same_kind, request(id, 1, &[]));
        assert_eq!(named(&served), (vec![0], 1));
    }
}

#[test]
fn a_session_ends_with_its_connection() {
    let (mut alone, id) = opened();
    let before = alone.node.clone();
    alone.take(Event::Lost(Lost::Connection(ConnId(1))));
    assert!(alone.node != before, "it leaves something behind");
    let reply = ask(&mut alone, request(id, 1, &[]));
    let gone = ErrorCode::FetchSessionIdNotFound.code();
    assert_eq!(reply.response.error_code, gone);
}

#[test]
fn names_that_no_topic_has_are_not_kept() {
    let long = |id, epoch, len| {
        let mut request = request(id, epoch, &[(0, 0)]);
        request.topics[0].topic = "x".repeat(len).into();
        request
    };
    let (mut alone, id) = opened();
    assert_eq!(ask(&mut alone, long(id, 1, 250)).response.session_id, 0);
    assert_eq!(ask(&mut alone, long(0, 0, 250)).response.session_id, 0);
    assert_ne!(ask(&mut alone, long(0, 0, 249)).response.session_id, 0);
}

#[test]
fn what_is_told_late_of_a_forgotten_partition_counts_for_no_other() {
    for (version, name, number) in [(VERSION, "many", 1), (VERSION, "t", 0), (13, "t", 0)] {
        let (mut alone, _) = opened();
        let ask = |alone: &mut Alone, request| ask_in(alone, version, request);
        let mut both = request(0, 0, &[(0, 0)]);
        both.topics.extend(fetch(name, number, 0, 0).topics);
        if version >= 13 {
            for one in &mut both.topics {
                one.topic_id = alone.node.image().topics[&std::mem::take(&mut one.topic)].id;
            }
        }
        let forgotten = ForgottenTopic {
            topic: both.topics[0].topic.clone(),
            topic_id: both.topics[0].topic_id,
            partitions: vec![0],
            ..ForgottenTopic::default()
        };
        let id = ask(&mut alone, both).response.session_id;
        let [mut waiting, mut fewer, next] = [1, 2, 3].map(|epoch| request(id, epoch, &[]));
        (waiting.min_bytes, waiting.max_wait_ms) = (1, 500);
        let waiting = alone.send(version, Body::Fetch(waiting));
        fewer.forgotten_topics_data = vec![forgotten];
        ask(&mut alone, fewer);
        produce(&mut alone, 0);
        assert_eq!(told_late(&alone, waiting).first(), Some(&0));
        assert_eq!(
            named(&ask(&mut alone, next)),
            (vec![], 0),
            "{name} in {version}"
        );
    }
}

#[test]
fn a_later_session_takes_nothing_from_the_first_answer_of_an_earlier_one() {
    let (mut alone, _) = opened();
    let both = [(0, 0), (1, 0)];
    let mut waiting = request(0, 0, &both);
    (waiting.min_bytes, waiting.max_wait_ms) = (1, 500);
    let waiting = alone.send(VERSION, Body::Fetch(waiting));
    ask(&mut alone, request(0, 0, &both));
    produce(&mut alone, 0);
    assert_eq!(told_late(&alone, waiting), [0, 1]);
}
