//! Producer ids, and what a log knows of who wrote in it.

use bytes::Bytes;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::log::Verdict;
use highwater_core::records::build::Producer;
use highwater_core::recovery::{Recovery, SegmentFile, Step};
use highwater_core::wire::generated::{AllocateProducerIdsRequest, InitProducerIdRequest};
use highwater_core::{BrokerId, ErrorCode, Event, LogEvent, SegmentId, TimerId};

use crate::alone::{Alone, by, create, one_batch, one_record, read_back};

/// What an idempotent producer asks first.
pub(crate) fn without_transactions() -> Body {
    Body::InitProducerId(InitProducerIdRequest {
        transactional_id: None,
        ..InitProducerIdRequest::default()
    })
}

/// Asks for a producer id.
fn producer_id(alone: &mut Alone) -> i64 {
    let reply = alone.ask(4, without_transactions());
    let Reply::Body(Response::InitProducerId(response)) = reply else {
        panic!("an init producer id is answered by its response");
    };
    assert_eq!(response.error_code, 0);
    response.producer_id
}

#[test]
fn no_run_gives_out_the_producer_ids_of_an_earlier_one() {
    let mut first = Alone::new();
    let given = producer_id(&mut first);
    let mut next = first.restart();
    assert!(producer_id(&mut next) > given);
}

#[test]
fn no_two_brokers_give_out_the_same_producer_ids() {
    let mut alone = Alone::new();
    let other = BrokerId(2);
    alone.register(other);
    let broker_epoch = alone.node.image().broker_epoch(other);
    let request = AllocateProducerIdsRequest {
        broker_id: other.0,
        broker_epoch: broker_epoch.expect("it is registered"),
        ..AllocateProducerIdsRequest::default()
    };
    let reply = alone.ask_as_broker(0, Body::from(request));
    let Reply::Body(Response::AllocateProducerIds(given)) = reply else {
        panic!("an answer of the same kind");
    };
    let theirs =
        given.producer_id_start..given.producer_id_start + i64::from(given.producer_id_len);
    assert!(!theirs.is_empty());
    assert!(!theirs.contains(&producer_id(&mut alone)));
}

/// A thousand producers that begin at once take no thousand blocks.
#[test]
fn who_asks_for_a_producer_id_while_a_block_is_on_its_way_has_one_of_it() {
    let mut alone = Alone::new();
    let block = alone.propose(4, without_transactions());
    let before = alone.history.len();
    alone.send(4, without_transactions());
    assert!(alone.replies.is_empty(), "none is left");
    alone.learn(block);
    assert_eq!(alone.history.len(), before + 1);
    let given = alone.replies.drain(..).map(|(_, reply)| match reply {
        Reply::Body(Response::InitProducerId(answer)) => answer.producer_id,
        other => panic!("an answer of the same kind, not {other:?}"),
    });
    let given: Vec<i64> = given.collect();
    assert!(matches!(given[..], [one, other] if one != other));
}

/// Whoever repeats a request because its answer is late must not have one sooner.
#[test]
fn a_repetition_waits_for_what_it_repeats() {
    let mut alone = Alone::new();
    alone.slow = true;
    for _ in 0..2 {
        alone.send(9, one_record(by(0)));
        assert!(alone.replies.is_empty(), "nothing is stored yet");
    }
    alone.flush();
    assert_eq!(alone.replies.len(), 2);
}

/// The metadata may have lost its end, or have been brought back from an old copy.
#[test]
fn nobody_gets_the_producer_id_of_another_that_a_log_knows() {
    for id in [7, 999] {
        let mut alone = Alone::new();
        alone.ask(9, one_record(Producer { id, ..by(0) }));
        assert_eq!(producer_id(&mut alone), id + 1);
    }
}

#[test]
fn a_crash_that_takes_all_that_was_in_flight_leaves_the_producer_where_it_was() {
    // A segment for each batch, so that the checkpoint reaches up to the flushed end.
    let mut alone = Alone::with(|config| {
        config.segment_bytes = 1;
        config.checkpoint_bytes = 1;
    });
    alone.slow = true;
    for sequence in 0..6 {
        alone.send(9, one_record(by(sequence)));
    }
    let partition = alone.node.partitions().next().expect("there is one");
    let (id, log) = (partition.id, partition.log().expect("it is open"));
    let flushed = LogEvent::Flushed {
        upto: 1,
        generation: log.generation(),
    };
    alone.take(Event::Log(id, flushed));

    // The crash leaves the first batch only.
    let first = SegmentFile::new(SegmentId::new(0), one_batch(by(0)).len().into());
    let Step::Done(recovered) = Recovery::new(vec![first], alone.checkpoint).step() else {
        panic!("the checkpoint says it all");
    };
    assert_eq!(recovered.clone().into_log().end(), 1);
    let judged = |sequence| {
        let batch = one_batch(by(sequence));
        recovered.producers.judge(batch.header())
    };
    assert!(matches!(judged(0), Verdict::Duplicate(_)));
    assert_eq!(judged(1), Verdict::New);
}

#[test]
fn a_producer_that_was_idle_for_long_goes_on_where_it_was() {
    let mut alone = Alone::with(|config| config.producer_id_check_ms = u32::MAX);
    let code = |alone: &mut Alone, sequence| {
        let Reply::Body(Response::Produce(response)) = alone.ask(9, one_record(by(sequence)))
        else {
            panic!("a produce is answered by a produce response");
        };
        response.responses[0].partition_responses[0].error_code
    };
    assert_eq!(code(&mut alone, 0), 0);
    alone.fire(TimerId::Producers);
    assert_eq!(code(&mut alone, 1), 0);
    let known = |alone: &Alone| {
        let mut partitions = alone.node.partitions();
        let log = partitions.next().and_then(|one| one.log());
        log.expect("it is open").producers.iter().count()
    };
    alone.fire(TimerId::Producers);
    assert_eq!(known(&alone), 1, "it wrote something since");
    alone.fire(TimerId::Producers);
    assert_eq!(known(&alone), 0, "it is forgotten");
    // What may have been refused before it comes first.
    assert_eq!(code(&mut alone, 2), ErrorCode::NotLeaderOrFollower.code());
    assert_eq!(code(&mut alone, 2), 0);
    assert_eq!(
        code(&mut alone, 4),
        ErrorCode::OutOfOrderSequenceNumber.code()
    );
}

#[test]
fn a_recovered_producer_is_forgotten_at_the_first_check_after_its_expiration() {
    let mut alone = Alone::with(|config| {
        (
            config.producer_id_expiration_ms,
            config.producer_id_check_ms,
        ) = (3_000, 1_000)
    });
    alone.unread = true;
    alone.send(7, create("late", 1, 1));
    let of_topic = |alone: &Alone| {
        let mut partitions = alone.node.partitions();
        let partition = partitions.find(|one| &*one.topic == "late").cloned();
        partition.expect("it is hosted")
    };
    let id = of_topic(&alone).id;
    alone.take(Event::Log(id, LogEvent::Opened(Box::new(read_back().1))));
    let known = |alone: &Alone| {
        let partition = of_topic(alone);
        let log = partition.log().expect("it is open");
        log.producers.iter().count()
    };
    for _ in 0..4 {
        assert_eq!(known(&alone), 1);
        alone.fire(TimerId::Producers);
    }
    assert_eq!(known(&alone), 0);
}

#[test]
fn a_log_knows_after_a_restart_that_it_has_forgotten_producers() {
    let mut alone = Alone::with(|config| config.producer_id_check_ms = u32::MAX);
    alone.ask(9, one_record(by(0)));
    for _ in 0..2 {
        alone.fire(TimerId::Producers);
    }
    alone.take(Event::Stop);
    let mut recovery = Recovery::new(vec![read_back().0], alone.checkpoint);
    recovery.feed(&Bytes::new());
    let Step::Done(recovered) = recovery.step() else {
        panic!("nothing is to be read");
    };
    assert_eq!(recovered.producers.iter().count(), 0);
    assert!(recovered.producers.is_forgetful());
}
