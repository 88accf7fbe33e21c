//! Transactions on a node that is alone: what of them is read, who may write in them, and how they end.

use bytes::Bytes;
use highwater_core::api::{Body, Produce, ProducePartition, ProduceTopic, Reply, Response};
use highwater_core::records::build::{NewRecord, Producer, batch, transactional};
use highwater_core::records::{Batch, check_stored};
use highwater_core::replica::Partition;
use highwater_core::wire::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use highwater_core::wire::generated::describe_transactions_response::TransactionState;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::{
    AddPartitionsToTxnRequest, DescribeTransactionsRequest, EndTxnRequest, FetchRequest,
    FetchResponse, FindCoordinatorRequest, InitProducerIdRequest,
};
use highwater_core::wire::{Str, Uuid};
use highwater_core::{
    Answer, BrokerId, Config, ErrorCode, Event, FetchedPartition, Now, ReqId, Time, TimerId, Wall,
};

use crate::alone::{Alone, delete};

/// Another broker.
const OTHER: BrokerId = BrokerId(2);
const ID: Str = Str::from_static("id");
const GROUP: Str = Str::from_static("g");

/// Answers to EndTxn and the like.
macro_rules! code {
    ($reply:expr, $variant:ident) => {
        match $reply {
            Reply::Body(Response::$variant(response)) => response.error_code,
            other => panic!("an answer of the same kind, not {other:?}"),
        }
    };
}

// After the macro, which they use.
mod admission;
mod delayed_markers;
mod deposed;
mod forgotten;
mod kept;
mod life;
mod markers;
mod offsets;
mod overlap;
mod reading;
mod writing;

/// A node whose coordinators are there.
fn node() -> Alone {
    node_with(|_| {})
}

/// The same, with a changed configuration.
fn node_with(change: impl FnOnce(&mut Config)) -> Alone {
    let mut alone = Alone::with(|config| {
        (config.offsets_partitions, config.transactions_partitions) = (1, 1);
        change(config);
    });
    find(&mut alone);
    alone
}

/// Asks for the coordinators, which brings their logs about.
fn find(alone: &mut Alone) {
    for (key, key_type) in [(GROUP, 0), (ID, 1)] {
        let find = FindCoordinatorRequest {
            key,
            key_type,
            ..FindCoordinatorRequest::default()
        };
        let answer = alone.ask(1, Body::FindCoordinator(find));
        assert_eq!(code!(answer, FindCoordinator), 0);
    }
}

/// Asks for the right to write: the code, and who it is then.
fn init(alone: &mut Alone) -> (i16, Producer) {
    init_within(alone, 1000)
}

/// The same, of who wants its transactions to take so long at most.
fn init_within(alone: &mut Alone, transaction_timeout_ms: i32) -> (i16, Producer) {
    let request = InitProducerIdRequest {
        transactional_id: Some(ID),
        transaction_timeout_ms,
        ..InitProducerIdRequest::default()
    };
    let answer = alone.ask(4, Body::InitProducerId(request));
    let Reply::Body(Response::InitProducerId(response)) = answer else {
        panic!("an answer of the same kind");
    };
    let producer = Producer {
        id: response.producer_id,
        epoch: response.producer_epoch,
        sequence: 0,
    };
    (response.error_code, producer)
}

/// What the coordinator knows of the transaction.
fn described(alone: &mut Alone) -> TransactionState {
    let request = DescribeTransactionsRequest {
        transactional_ids: vec![ID],
        ..DescribeTransactionsRequest::default()
    };
    match alone.ask(0, Body::DescribeTransactions(request)) {
        Reply::Body(Response::DescribeTransactions(answer)) => answer.transaction_states[0].clone(),
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

/// A transaction writes to the first partition of `t` from now on.
fn add(alone: &mut Alone, by: Producer) -> i16 {
    add_to(alone, by, &[("t", 0)])[0]
}

fn add_request(by: Producer, places: &[(&str, i32)]) -> Body {
    let topics = places
        .iter()
        .map(|&(name, number)| AddPartitionsToTxnTopic {
            name: name.into(),
            partitions: vec![number],
            ..AddPartitionsToTxnTopic::default()
        });
    Body::AddPartitionsToTxn(AddPartitionsToTxnRequest {
        v3_and_below_transactional_id: ID,
        v3_and_below_producer_id: by.id,
        v3_and_below_producer_epoch: by.epoch,
        v3_and_below_topics: topics.collect(),
        ..AddPartitionsToTxnRequest::default()
    })
}

/// A transaction writes to these partitions from now on: a code for each.
fn add_to(alone: &mut Alone, by: Producer, places: &[(&str, i32)]) -> Vec<i16> {
    match alone.ask(2, add_request(by, places)) {
        Reply::Body(Response::AddPartitionsToTxn(response)) => {
            let topics = response.results_by_topic_v3_and_below.iter();
            let rows = topics.flat_map(|topic| &topic.results_by_partition);
            rows.map(|row| row.partition_error_code).collect()
        }
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

fn request(by: Producer, id: Option<Str>) -> Body {
    let record = NewRecord {
        key: Some(Bytes::from_static(b"k")),
        value: Some(Bytes::from_static(b"v")),
        ..NewRecord::default()
    };
    let batch = if id.is_some() {
        transactional(&[record], by)
    } else {
        batch(&[record], by)
    };
    Body::Produce(Produce {
        acks: -1,
        timeout_ms: 1000,
        transactional_id: id,
        topics: vec![ProduceTopic {
            name: "t".into(),
            id: Uuid::ZERO,
            partitions: vec![ProducePartition {
                index: 0,
                batch: Ok(batch),
            }],
        }],
    })
}

/// Writes a record, in a transaction if it has an id.
fn produce(alone: &mut Alone, by: Producer, id: Option<Str>) -> i16 {
    match alone.ask(9, request(by, id)) {
        Reply::Body(Response::Produce(response)) => {
            response.responses[0].partition_responses[0].error_code
        }
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

fn end_request(by: Producer, committed: bool) -> Body {
    Body::EndTxn(EndTxnRequest {
        transactional_id: ID,
        producer_id: by.id,
        producer_epoch: by.epoch,
        committed,
        ..EndTxnRequest::default()
    })
}

fn end(alone: &mut Alone, by: Producer, committed: bool) -> i16 {
    code!(alone.ask(2, end_request(by, committed)), EndTxn)
}

/// The first partition of a topic.
fn partition<'a>(alone: &'a Alone, topic: &str) -> &'a Partition {
    let mut partitions = alone.node.partitions();
    let found = partitions.find(|one| &*one.topic == topic && one.number == 0);
    found.expect("there is such a topic")
}

/// The other broker leads the first partition of a topic, and has these batches beyond what this one has.
fn copy(alone: &mut Alone, topic: &str, batches: impl Iterator<Item = Bytes>) {
    let batches: Vec<Batch> = batches
        .map(|bytes| check_stored(&bytes).expect("it is whole"))
        .collect();
    let part = FetchedPartition {
        damaged: false,
        compacted_to: None,
        arrivals: Vec::new(),
        topic_id: partition(alone, topic).topic_id,
        partition: 0,
        error_code: 0,
        epoch: 0,
        high_watermark: batches.last().map_or(0, |last| last.header().end_offset()),
        log_start: 0,
        diverging: None,
        batches,
    };
    alone.answer_fetch(OTHER, part);
}

/// A producer with a record in its transaction.
fn writer(alone: &mut Alone) -> Producer {
    let (code, by) = init(alone);
    assert_eq!(
        (code, add(alone, by), produce(alone, by, Some(ID))),
        (0, 0, 0)
    );
    by
}

fn fetch_request(min_bytes: i32) -> Body {
    Body::Fetch(FetchRequest {
        max_wait_ms: if min_bytes > 0 { 500 } else { 0 },
        min_bytes,
        max_bytes: 1000,
        isolation_level: 1,
        topics: vec![FetchTopic {
            topic: "t".into(),
            partitions: vec![FetchPartition {
                partition_max_bytes: 1000,
                current_leader_epoch: -1,
                ..FetchPartition::default()
            }],
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    })
}

/// How far who wants only what is committed may read, and what it passes over.
fn readable(response: &FetchResponse) -> (i64, Vec<(i64, i64)>) {
    let row = &response.responses[0].partitions[0];
    let aborted = row.aborted_transactions.as_ref().expect("what was aborted");
    let aborted = aborted
        .iter()
        .map(|one| (one.producer_id, one.first_offset));
    (row.last_stable_offset, aborted.collect())
}

fn read(alone: &mut Alone) -> (i64, Vec<(i64, i64)>) {
    match alone.ask(11, fetch_request(0)) {
        Reply::Fetch(mut reply) => {
            let plans = reply.plans.iter().enumerate();
            let found = plans.map(|(at, plan)| (at, alone.indexed(plan)));
            reply.list(&found.collect());
            let (stable, aborted) = readable(&reply.response);
            assert!(reply.plans.iter().all(|plan| plan.limit == stable));
            (stable, aborted)
        }
        other => panic!("records, not {other:?}"),
    }
}

/// Ends a transaction of who goes on in another epoch: the code, and who that is.
fn end_and_go_on(alone: &mut Alone, by: Producer, committed: bool) -> (i16, Producer) {
    let Reply::Body(Response::EndTxn(answer)) = alone.ask(5, end_request(by, committed)) else {
        panic!("an answer of the same kind");
    };
    let next = Producer {
        id: answer.producer_id,
        epoch: answer.producer_epoch,
        sequence: 0,
    };
    (answer.error_code, next)
}

/// Writes a record, as who tells no coordinator what it writes to.
fn write(alone: &mut Alone, by: Producer) -> i16 {
    match alone.ask(12, request(by, Some(ID))) {
        Reply::Body(Response::Produce(response)) => {
            response.responses[0].partition_responses[0].error_code
        }
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

/// Fires the first timer that is one of these.
fn fire(alone: &mut Alone, is: impl Fn(&TimerId) -> bool) {
    let timer = alone.node.armed().find(is);
    alone.fire(timer.expect("it is waited for"));
}

/// So many milliseconds after the beginning.
fn at(ms: u32) -> Now {
    Now {
        mono: Time::from_micros(u64::from(ms) * 1000),
        wall: Wall(ms.into()),
    }
}
