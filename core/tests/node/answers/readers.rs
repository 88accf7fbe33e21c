//! Who reads: clients, with and without a session, and followers.

use highwater_core::api::{Body, Reply};
use highwater_core::log::Aborted;
use highwater_core::records::build::Producer;
use highwater_core::wire::generated::fetch_request::{
    FetchPartition, FetchTopic, ForgottenTopic, ReplicaState,
};
use highwater_core::wire::generated::fetch_response::{
    EpochEndOffset, FetchableTopicResponse, PartitionData,
};
use highwater_core::wire::generated::{FetchRequest, FetchResponse};
use highwater_core::wire::{Message, Records, Request as _, Uuid, Writer};
use highwater_core::{Answer, BrokerId, ErrorCode};

use super::Asked;
use crate::alone::{Alone, create, one_batch, one_record, produce_of};

/// A partition by the name and the id of its topic, and the offset that is read from.
type Row<'a> = (&'a str, Uuid, i32, i64);

fn fetch(rows: &[Row<'_>]) -> FetchRequest {
    let topic = |&(name, topic_id, partition, fetch_offset): &Row<'_>| {
        let part = of!(FetchPartition {
            partition: partition,
            fetch_offset: fetch_offset,
            current_leader_epoch: -1,
            last_fetched_epoch: -1,
            partition_max_bytes: 1000
        });
        of!(FetchTopic {
            topic: name.into(),
            topic_id: topic_id,
            partitions: vec![part]
        })
    };
    of!(FetchRequest {
        max_bytes: 1000,
        session_epoch: -1,
        topics: rows.iter().map(topic).collect()
    })
}

#[test]
fn a_session_is_told_what_is_new() {
    let mut alone = Alone::new();
    alone.ask(7, create("u", 2, 1));
    alone.ask(9, one_record(Producer::NONE));
    let id = |alone: &Alone, name: &str| alone.node.image().topics[name].id;
    let (t, u) = (id(&alone, "t"), id(&alone, "u"));
    let mut asked = Asked::new(alone);
    let none = Uuid::ZERO;
    let all: &[Row<'_>] = &[("t", none, 0, 0), ("u", none, 0, 0), ("u", none, 1, 0)];
    let forgets_nothing: &[(&str, Uuid, i32)] = &[];
    for (why, version, id, epoch, rows, forgotten) in [
        ("all is new", 12, 0, 0, all, forgets_nothing),
        ("nothing is new but what was not read", 12, 1, 1, &[], &[]),
        ("it reads on", 12, 1, 2, &[("t", none, 0, 1)], &[]),
        ("one is forgotten", 12, 1, 3, &[], &[("u", none, 0)]),
        ("a record comes where it reads", 12, 1, 4, &[], &[]),
        (
            "it asks for what there is not",
            12,
            1,
            5,
            &[("x", none, 0, 0)],
            &[],
        ),
        ("an error is told each time", 12, 1, 6, &[], &[]),
        ("a request that was overtaken", 12, 1, 4, &[], &[]),
        ("a session that nobody has", 12, 9, 1, &[], &[]),
        ("its end", 12, 1, -1, all, &[]),
        ("it has ended", 12, 1, 7, &[], &[]),
        ("without one", 12, 0, -1, all, &[]),
        ("one of nothing", 12, 0, 0, &[], &[]),
        (
            "another, by ids",
            13,
            0,
            0,
            &[("", t, 0, 1), ("", u, 0, 0)],
            &[],
        ),
        ("it reads on, by ids", 13, 2, 1, &[("", t, 0, 2)], &[]),
        (
            "one is forgotten, by its id",
            13,
            2,
            2,
            &[("", t, 0, 1)],
            &[("", u, 0)],
        ),
        ("another in its place", 13, 0, 0, &[("", u, 1, 0)], &[]),
        ("the one before is gone", 13, 2, 3, &[], &[]),
    ] {
        if why.starts_with("a record comes") {
            let body = produce_of(Default::default(), -1, 1000, &[("u", 1)]);
            asked.alone.ask(9, body);
        }
        let forgotten = forgotten.iter().map(|&(name, topic_id, partition)| {
            of!(ForgottenTopic {
                topic: name.into(),
                topic_id: topic_id,
                partitions: vec![partition]
            })
        });
        let request = FetchRequest {
            session_id: id,
            session_epoch: epoch,
            forgotten_topics_data: forgotten.collect(),
            ..fetch(rows)
        };
        asked.ask(why, version, request);
    }
    asked.compare("sessions");
}

#[test]
fn each_reads_what_it_may() {
    // An id as any other.
    let other = BrokerId(0);
    let mut alone = Alone::new();
    alone.register(other);
    alone.create_topic("both", 2, 2);
    let both = &alone.node.image().topics["both"];
    let id = both.id;
    let leads = |broker| {
        both.partitions
            .iter()
            .position(|one| one.leader == Some(broker))
    };
    let here = leads(BrokerId(1)).expect("one of them") as i32;
    let there = leads(other).expect("the other") as i32;
    let epoch = alone.node.image().broker_epoch(other).expect("registered");
    for _ in 0..3 {
        alone.send(
            9,
            produce_of(Default::default(), 1, 1000, &[("both", here)]),
        );
    }
    alone.replies.clear();
    let mut asked = Asked::new(alone);
    for version in [11, 12, 13] {
        let name = if version < 13 { "both" } else { "" };
        for (why, partition) in [("led by another", there), ("led here", here)] {
            asked.ask(why, version, fetch(&[(name, id, partition, 0)]));
        }
    }
    for (why, max_bytes, partition_max_bytes, min_bytes) in [
        ("no bytes at all", 0, 0, 0),
        ("fewer than none", -1, -1, -1),
        ("no more than one batch", 1000, 1, 1),
    ] {
        let mut request = fetch(&[("both", id, here, 1)]);
        (request.max_bytes, request.min_bytes) = (max_bytes, min_bytes);
        request.topics[0].partitions[0].partition_max_bytes = partition_max_bytes;
        asked.ask(why, 12, request);
    }
    let mut request = fetch(&[("both", id, here, 0)]);
    request.replica_id = other.0;
    asked.ask("who only says that it is a follower", 12, request);
    for (why, replica_id, replica_epoch, offset, last_epoch, max_bytes) in [
        ("a follower that has nothing", 0, epoch, 0, -1, 1000),
        ("a follower that has one", 0, epoch, 1, 0, 1000),
        (
            "a follower that tells, and asks for nothing",
            0,
            epoch,
            2,
            0,
            0,
        ),
        ("a follower that has all", 0, epoch, 3, 0, 1000),
        ("a follower that has more", 0, epoch, 9, 0, 1000),
        ("a follower of another past", 0, epoch, 3, 7, 1000),
        ("an earlier run of it", 0, epoch - 1, 3, 0, 1000),
        ("who has no replica", 7, 0, 0, -1, 1000),
    ] {
        let mut request = fetch(&[("", id, here, offset), ("", id, there, offset)]);
        request.replica_state = of!(ReplicaState {
            replica_id: replica_id,
            replica_epoch: replica_epoch
        });
        for topic in &mut request.topics {
            let part = &mut topic.partitions[0];
            (part.current_leader_epoch, part.last_fetched_epoch) = (0, last_epoch);
            (part.partition_max_bytes, part.flushed_end) = (max_bytes, offset);
        }
        asked.ask_as_broker(why, 17, request);
    }
    asked.compare("readers");
}

/// Each of these is answered at once, though it would wait.
#[test]
fn nobody_waits_who_can_be_told_something() {
    let mut alone = Alone::new();
    for _ in 0..3 {
        alone.ask(9, produce_of(Default::default(), -1, 1000, &[("t", 0)]));
    }
    let mut asked = Asked::new(alone);
    let none = Uuid::ZERO;
    let (first, end): (&[Row<'_>], &[Row<'_>]) = (&[("t", none, 0, 1)], &[("t", none, 0, 3)]);
    for (why, rows, min_bytes, most, last_epoch) in [
        ("no bytes at all", first, 1, 0, -1),
        ("fewer than none", first, 1, -1, -1),
        ("nothing is enough", end, 0, 1000, -1),
        ("less than nothing, too", end, -1, 1000, -1),
        ("no partition", &[], 1, 1000, -1),
        (
            "a topic that there is not",
            &[("x", none, 0, 0)],
            1,
            1000,
            -1,
        ),
        ("who has another past", end, 1, 1000, 7),
    ] {
        let mut request = fetch(rows);
        (request.max_wait_ms, request.min_bytes) = (500, min_bytes);
        for topic in &mut request.topics {
            let part = &mut topic.partitions[0];
            (part.partition_max_bytes, part.last_fetched_epoch) = (most, last_epoch);
        }
        asked.ask(why, 12, request);
    }
    for epoch in [0, 1, 2] {
        let mut request = fetch(end);
        (request.session_id, request.session_epoch) = (epoch.min(1), epoch);
        request.topics[0].partitions[0].last_fetched_epoch = 7;
        asked.ask("another past, in a session", 12, request);
    }
    asked.compare("at-once");
}

#[test]
fn an_answer_is_changed_by_what_files_say() {
    let mut alone = Alone::new();
    alone.create_topic("u", 2, 1);
    for place in [("t", 0), ("u", 0), ("u", 1)] {
        alone.ask(9, produce_of(Default::default(), -1, 1000, &[place]));
    }
    let none = Uuid::ZERO;
    let mut request = fetch(&[("t", none, 0, 0), ("u", none, 0, 0), ("u", none, 1, 0)]);
    request.isolation_level = 1;
    let Reply::Fetch(reply) = alone.ask(12, Body::Fetch(request)) else {
        panic!("records");
    };
    let mut asked = Asked::new(alone);
    for lost in 0..3 {
        let mut reply = reply.clone();
        reply.refuse(&[(lost, ErrorCode::KafkaStorageError)].into());
        asked.note("one cannot be read", &reply);
    }
    let mut listed = reply;
    // The second is read from 10 on, and files know what was aborted below 20.
    (listed.plans[1].from, listed.plans[1].unlisted.upto) = (10, 20);
    let aborted = [(1, 0, 9), (2, 0, 10), (3, 19, 30), (4, 20, 30), (5, 5, 15)];
    let aborted = aborted.map(|(producer, first, last)| Aborted {
        producer,
        first,
        last,
        stable: 0,
    });
    listed.list(&[(1, aborted.into())].into());
    asked.note("files know what was aborted", &listed);
    asked.compare("read");
}

#[test]
fn a_follower_takes_an_answer_apart() {
    let batch = one_batch(Producer::NONE);
    let (one, two) = (batch.placed(4, 1), batch.placed(5, 1));
    let mut torn = two.to_vec();
    torn[30] ^= 1;
    let rows = [
        ("nothing", vec![]),
        ("two batches", [&one[..], &two].concat()),
        (
            "a batch, and a part of the next",
            [&one[..], &two[..20]].concat(),
        ),
        (
            "a batch, and one that was damaged",
            [&one[..], &torn].concat(),
        ),
        ("one that was damaged", torn),
    ];
    let mut asked = Asked::new(Alone::new());
    for (why, bytes) in rows {
        for (epoch, end_offset) in [(-1, -1), (1, 0)] {
            let diverging_epoch = EpochEndOffset {
                epoch,
                end_offset,
                ..EpochEndOffset::default()
            };
            let row = of!(PartitionData {
                partition_index: 3,
                high_watermark: 5,
                log_start_offset: 2,
                diverging_epoch: diverging_epoch,
                records: Some(Records::Inline(bytes.clone().into()))
            });
            let topic = of!(FetchableTopicResponse {
                topic_id: Uuid([7; 16]),
                partitions: vec![row]
            });
            let response = of!(FetchResponse {
                responses: vec![topic]
            });
            let w = &mut Writer::new();
            assert_eq!(response.encode(w, 17), Ok(()));
            let frame = std::mem::take(w).into_parts().0;
            asked.note(why, &Answer::decode(FetchRequest::API_KEY, 17, frame));
        }
    }
    asked.compare("fetched");
}
