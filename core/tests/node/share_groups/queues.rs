//! Dead letters, delays, ordering and routing.

use highwater_core::Notice;
use highwater_core::records::check_stored;
use highwater_core::records::read::Records;
use highwater_core::wire::generated::share_state_request::{ShareBlockWrite, ShareStateWrite};
use highwater_core::wire::generated::{ListShareRecordsRequest, ShareStateRequest};

use super::*;
use crate::alone::{create_with, delete_below};

const DEAD_LETTERS: [(&str, &str); 2] = [
    ("errors.deadletterqueue.topic.name", "dlq.t"),
    ("errors.deadletterqueue.copy.record.enable", "true"),
];

fn create_dead_letter_topic(alone: &mut Alone, configs: &[(&str, &str)]) {
    alone.ask(
        7,
        create_with(
            "dlq.t",
            1,
            1,
            &[&[("errors.deadletterqueue.group.enable", "true")], configs].concat(),
        ),
    );
}

fn dead_letters(alone: &Alone) -> Vec<(StoredRecord, RecordHeaders)> {
    let batches = alone.batches("dlq.t", 0).into_iter();
    batches
        .flat_map(|bytes| Records::of(&check_stored(&bytes).unwrap()).with_headers())
        .map(Result::unwrap)
        .collect()
}

/// KAFKA-20672.
#[test]
fn a_rejected_record_waits_for_its_dead_letter_topic() {
    let alone = &mut node_with(&DEAD_LETTERS);
    produce(alone, &[("key", &[("trace", "7".into())])]);
    let mut a = Member::join(alone, "a");
    a.fetch(alone);
    assert_eq!(a.ack(alone, 0, AckType::Reject), ErrorCode::None);
    fail_over(alone);
    assert_eq!(a.fetch(alone), []);
    assert_eq!(
        (
            described(alone).start_offset,
            described(alone).pending_dead_letters
        ),
        (0, 1)
    );
    assert!(alone.noted.iter().any(|note| matches!(note, Notice::DeadLettersFailed { reason, .. } if reason.contains("dlq.t does not exist"))));
    create_dead_letter_topic(alone, &[]);
    wait(alone, 1_000);
    let [(record, headers)] = &dead_letters(alone)[..] else {
        panic!("one dead letter");
    };
    assert_eq!(
        (record.key.clone(), record.value.clone()),
        (Some("key".into()), Some("value".into()))
    );
    for (name, value) in [
        ("trace", "7"),
        ("__dlq.errors.topic", "t"),
        ("__dlq.errors.offset", "0"),
        ("__dlq.errors.group", "g"),
        ("__dlq.errors.delivery.count", "1"),
    ] {
        assert_eq!(headers.last(name), Some(value.into()), "{name}");
    }
    assert_eq!(
        (described(alone).start_offset, described(alone).dead_letters),
        (1, 1)
    );
}

#[test]
fn a_topic_that_has_not_agreed_gets_no_dead_letters() {
    let alone = &mut node_with(&DEAD_LETTERS);
    alone.create_topic("dlq.t", 1, 1);
    produce_plain(alone, 1);
    let mut a = Member::join(alone, "a");
    a.fetch(alone);
    a.ack(alone, 0, AckType::Reject);
    assert_eq!(
        (
            dead_letters(alone).len(),
            described(alone).pending_dead_letters
        ),
        (0, 1)
    );
}

#[test]
fn a_dead_letter_that_is_too_large_is_written_without_its_copy() {
    let alone = &mut node_with(&DEAD_LETTERS);
    create_dead_letter_topic(alone, &[("max.message.bytes", "500")]);
    produce(
        alone,
        &[("large", &[("padding", "x".repeat(500))]), ("small", &[])],
    );
    let mut a = Member::join(alone, "a");
    for (offset, _) in a.fetch(alone) {
        a.ack(alone, offset, AckType::Reject);
    }
    wait(alone, 1_000);
    assert_eq!(
        Vec::from_iter(
            dead_letters(alone)
                .into_iter()
                .map(|(record, _)| record.key)
        ),
        [None, Some("small".into())]
    );
    assert_eq!(described(alone).pending_dead_letters, 0);
}

#[test]
fn a_delayed_record_survives_a_failover_and_lets_others_pass() {
    let alone = &mut node_with(&[
        ("share.delivery.time.header", "at"),
        ("share.delivery.delay.ms", "100"),
    ]);
    produce(
        alone,
        &[
            ("a", &[("at", "5000".into())]),
            ("b", &[("at", "soon".into())]),
        ],
    );
    let mut a = Member::join(alone, "a");
    assert_eq!(a.fetch(alone), []);
    wait(alone, 100);
    assert_eq!(a.fetch(alone), [(1, 1)]);
    a.ack(alone, 1, AckType::Accept);
    fail_over(alone);
    wait(alone, 4_899);
    assert_eq!((a.fetch(alone), described(alone).delayed), (vec![], 1));
    wait(alone, 1);
    assert_eq!(a.fetch(alone), [(0, 1)]);
}

#[test]
fn one_record_of_a_key_is_in_flight() {
    let alone = &mut node_with(&[("share.ordering", "key")]);
    produce(alone, &[("x", &[]), ("x", &[]), ("y", &[])]);
    let (mut a, mut b) = (Member::join(alone, "a"), Member::join(alone, "b"));
    assert_eq!(
        (a.fetch(alone), b.fetch(alone)),
        (vec![(0, 1), (2, 1)], vec![])
    );
    a.ack(alone, 0, AckType::Release);
    assert_eq!(b.fetch(alone), [(0, 2)]);
    b.ack(alone, 0, AckType::Accept);
    assert_eq!(a.fetch(alone), [(1, 1)]);
}

#[test]
fn a_group_gets_only_the_records_that_its_patterns_match() {
    for (header, offset) in [("", 0), ("route", 1)] {
        let alone = &mut node_with(&[
            ("share.routing.patterns", "orders.*.eu"),
            ("share.routing.header", header),
        ]);
        produce(
            alone,
            &[
                ("orders.new.eu", &[]),
                ("orders.new.us", &[("route", "orders.paid.eu".into())]),
                ("other", &[]),
            ],
        );
        let mut a = Member::join(alone, "a");
        assert_eq!(a.fetch(alone), [(offset, 1)]);
        a.ack(alone, offset, AckType::Accept);
        assert_eq!(
            (described(alone).start_offset, described(alone).lag),
            (3, 0)
        );
    }
}

#[test]
fn invalid_configs_are_rejected() {
    let alone = &mut node_with(&[]);
    for (key, value) in [
        ("share.auto.offset.reset", "by_duration:1h"),
        ("share.delivery.count.limit", "11"),
        ("share.record.lock.duration.ms", "14999"),
        ("share.retry.backoff.ms", "-1"),
        ("share.ordering", "fifo"),
        ("share.routing.patterns", "orders*"),
        ("errors.deadletterqueue.topic.name", "dead"),
    ] {
        assert_eq!(
            configure(alone, key, value),
            ErrorCode::InvalidConfig,
            "{key}"
        );
    }
}

#[test]
fn a_dead_record_that_is_deleted_still_gets_its_dead_letter() {
    let alone = &mut node_with(&DEAD_LETTERS);
    produce_plain(alone, 1);
    let mut a = Member::join(alone, "a");
    a.fetch(alone);
    a.ack(alone, 0, AckType::Reject);
    alone.ask(2, delete_below("t", 0, 1));
    create_dead_letter_topic(alone, &[]);
    wait(alone, 1_000);
    assert_eq!(
        Vec::from_iter(
            dead_letters(alone)
                .into_iter()
                .map(|(record, _)| record.value)
        ),
        [None]
    );
}

#[test]
fn a_deleted_record_that_its_member_rejects_gets_a_dead_letter() {
    let alone = &mut node_with(&DEAD_LETTERS);
    create_dead_letter_topic(alone, &[]);
    produce_plain(alone, 1);
    let mut a = Member::join(alone, "a");
    a.fetch(alone);
    alone.ask(2, delete_below("t", 0, 1));
    assert_eq!(a.ack(alone, 0, AckType::Reject), ErrorCode::None);
    assert_eq!(dead_letters(alone).len(), 1);
}

#[test]
fn a_large_state_is_loaded_over_several_responses() {
    let alone = &mut node_with(&[]);
    alone.create_topic("wide", 2, 1);
    let join = ShareGroupHeartbeatRequest {
        group_id: GROUP,
        member_id: "a".into(),
        subscribed_topic_names: Some(vec!["wide".into()]),
        ..Default::default()
    };
    alone.ask(1, Body::ShareGroupHeartbeat(join));
    let topic_id = alone.node.image().topics["wide"].id;
    let mut send = |token, blocks: Vec<ShareBlockWrite>| {
        let rows = [0, 1].map(|partition| ShareStateWrite {
            topic_id,
            partition,
            token,
            sequence: 1,
            blocks: blocks.clone(),
            ..Default::default()
        });
        match alone.ask_as_broker(
            0,
            Body::ShareState(ShareStateRequest {
                group_id: GROUP,
                partitions: rows.into(),
            }),
        ) {
            Reply::Body(Response::ShareState(response)) => response.partitions,
            other => panic!("{other:?}"),
        }
    };
    let token = send(-1, vec![])[0].token;
    send(
        token,
        Vec::from_iter((0..256).map(|index| ShareBlockWrite {
            index,
            records: vec![1; 5_000].into(),
        })),
    );
    assert_eq!(
        Vec::from_iter(
            send(-1, vec![])
                .iter()
                .map(|row| (code(row.error_code), row.blocks.len()))
        ),
        [
            (ErrorCode::None, 256),
            (ErrorCode::CoordinatorLoadInProgress, 0)
        ]
    );
}

#[test]
fn unfinished_records_are_listed_and_a_negative_partition_is_rejected() {
    let alone = &mut node_with(&DEAD_LETTERS);
    produce_plain(alone, 3);
    let mut a = Member::join(alone, "a");
    a.fetch(alone);
    a.ack(alone, 0, AckType::Reject);
    a.ack(alone, 1, AckType::Accept);
    a.ack(alone, 2, AckType::Release);
    let request = ListShareRecordsRequest {
        group_id: "g".into(),
        topic_name: "t".into(),
        partitions: vec![0, 0, 7],
    };
    let Reply::Body(Response::ListShareRecords(response)) =
        alone.ask(0, Body::ListShareRecords(request))
    else {
        panic!("no response");
    };
    let [listed] = &response.partitions[..] else {
        panic!("{response:?}");
    };
    let records = listed
        .records
        .iter()
        .map(|record| (record.offset, record.dead, record.delivery_count));
    assert_eq!(
        (Vec::from_iter(records), listed.unread_offset),
        (vec![(0, true, 1), (2, false, 1)], 3)
    );

    let mut request = DescribeShareGroupOffsetsRequest {
        groups: vec![Default::default()],
    };
    request.groups[0].group_id = "g".into();
    let topics = request.groups[0].topics.insert(vec![Default::default()]);
    (topics[0].topic_name, topics[0].partitions) = ("t".into(), vec![-1]);
    let Reply::Body(Response::DescribeShareGroupOffsets(response)) =
        alone.ask(1, Body::DescribeShareGroupOffsets(request))
    else {
        panic!("no response");
    };
    let row = &response.groups[0].topics[0].partitions[0];
    assert_eq!(
        (row.partition_index, row.error_code),
        (-1, ErrorCode::InvalidRequest.code())
    );
}
