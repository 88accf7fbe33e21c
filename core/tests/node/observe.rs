//! What a node shows to those who run it.

use bytes::Bytes;
use highwater_core::api::{Body, Produce, ProducePartition, ProduceTopic};
use highwater_core::observe::{Condition, OffsetSeen};
use highwater_core::records::build::{NewRecord, Producer, batch};
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{FindCoordinatorRequest, OffsetCommitRequest};
use highwater_core::{BrokerId, Event, Fault, LogEvent, LogId, TimerId};

use crate::alone::{Alone, delete_below};

const GROUPS: [&str; 5] = ["a", "b", "c", "d", "e"];

/// A node with groups that have committed offset 1 in each partition of two topics.
fn with_groups() -> Alone {
    let mut alone = Alone::with(|config| config.offsets_partitions = 3);
    alone.create_topic("x", 3, 1);
    alone.create_topic("y", 2, 1);
    for group in GROUPS {
        let find = FindCoordinatorRequest {
            key: group.into(),
            ..FindCoordinatorRequest::default()
        };
        alone.ask(1, Body::FindCoordinator(find));
        let topic = |(name, partitions): (&str, i32)| OffsetCommitRequestTopic {
            name: name.into(),
            partitions: (0..partitions)
                .map(|partition_index| OffsetCommitRequestPartition {
                    partition_index,
                    committed_offset: 1,
                    ..OffsetCommitRequestPartition::default()
                })
                .collect(),
            ..OffsetCommitRequestTopic::default()
        };
        let commit = OffsetCommitRequest {
            group_id: group.into(),
            topics: [("x", 3), ("y", 2)].map(topic).into(),
            ..OffsetCommitRequest::default()
        };
        alone.ask(5, Body::OffsetCommit(commit));
    }
    alone
}

/// Records of one partition, each in a batch of its own.
fn produce(alone: &mut Alone, topic: &str, records: usize) {
    for _ in 0..records {
        let record = NewRecord {
            value: Some(Bytes::from_static(b"v")),
            ..NewRecord::default()
        };
        let partition = ProducePartition {
            index: 0,
            batch: Ok(batch(&[record], Producer::NONE)),
        };
        let produce = Produce {
            acks: -1,
            timeout_ms: 1000,
            transactional_id: None,
            topics: vec![ProduceTopic {
                name: topic.into(),
                id: Uuid::ZERO,
                partitions: vec![partition],
            }],
        };
        alone.ask(9, Body::Produce(produce));
    }
}

fn all_offsets(alone: &Alone, piece: usize) -> Vec<OffsetSeen> {
    let mut all: Vec<OffsetSeen> = Vec::new();
    loop {
        let seen = alone.node.offsets_seen(alone.now.wall, all.last(), piece);
        assert!(seen.len() <= piece);
        if seen.is_empty() {
            return all;
        }
        all.extend(seen);
    }
}

#[test]
fn pieces_show_everything_once() {
    let alone = with_groups();
    let whole = alone.node.offsets_seen(alone.now.wall, None, usize::MAX);
    assert_eq!(whole.len(), GROUPS.len() * 5);
    let coordinators: Vec<LogId> = whole.iter().map(|seen| seen.coordinator).collect();
    assert_ne!(
        coordinators.first(),
        coordinators.last(),
        "one would be too few to tell"
    );
    for piece in [1, 2, 3, 5, 7, 24, 25, 26] {
        assert_eq!(all_offsets(&alone, piece), whole, "in pieces of {piece}");
    }
    let partitions = alone.node.partitions_seen(LogId(0), usize::MAX);
    let rest = alone
        .node
        .partitions_seen(LogId(partitions[3].log.0 + 1), 2);
    assert_eq!(rest, partitions[4..6]);
    assert_eq!(partitions.len(), 1 + 3 + 2 + 3);
}

#[test]
fn what_a_group_has_not_read_is_found() {
    let mut alone = with_groups();
    produce(&mut alone, "x", 3);
    let seen = all_offsets(&alone, 100);
    let at = |topic: &str| {
        let mut found = seen.iter().filter(|seen| &*seen.topic == topic);
        found.next().expect("the group was there")
    };
    let (log, end) = at("x").replica.expect("it is here");
    assert_eq!((at("x").committed, end), (1, 3));
    let (partition, plan) = alone.node.unread(log, 1).expect("there are two more");
    assert_eq!(
        (partition.folder().as_str(), plan.from, plan.limit),
        ("x-0", 1, 3)
    );
    assert!(alone.node.unread(log, 3).is_none());
    alone.ask(2, delete_below("x", 0, 2));
    let (_, plan) = alone.node.unread(log, 1).expect("one is left");
    assert_eq!(plan.from, 2);
    assert_eq!(at("y").replica.map(|(_, end)| end), Some(0));
}

#[test]
fn a_partition_whose_log_failed_shows_it() {
    let mut alone = Alone::new();
    produce(&mut alone, "t", 2);
    let [seen] = &alone.node.partitions_seen(LogId(0), 9)[..] else {
        panic!("one partition");
    };
    assert_eq!(seen.condition, Condition::Leads);
    let led = seen.led.expect("it leads");
    assert_eq!((led.start, led.end, led.hw), (0, 2, 2));
    assert!(led.bytes > 0);
    alone.take(Event::Log(seen.log, LogEvent::Failed(Fault::Io)));
    let seen = &alone.node.partitions_seen(LogId(0), 9)[0];
    assert_eq!((seen.condition, seen.led), (Condition::Failed, None));
    assert_eq!(alone.node.offline().count(), 1);
}

#[test]
fn a_partition_lacks_replicas_when_one_is_not_in_sync() {
    const OTHER: BrokerId = BrokerId(2);
    let mut alone = Alone::new();
    alone.register(OTHER);
    alone.create_topic("both", 2, 2);
    let seen = |alone: &Alone| {
        let all = alone.node.partitions_seen(LogId(0), 10);
        let both = all.into_iter().filter(|one| &*one.topic == "both");
        both.map(|one| (one.is_lacking, one.is_leaderless))
            .collect::<Vec<_>>()
    };
    assert_eq!(seen(&alone), [(false, false); 2]);
    alone.fire(TimerId::BrokerSession(OTHER));
    assert_eq!(seen(&alone), [(true, false); 2]);
}
