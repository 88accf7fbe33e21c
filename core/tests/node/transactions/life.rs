//! The life of a transactional id, written down: see [`crate::diaries`].

use std::time::Duration;

use highwater_core::wire::generated::WriteTxnMarkersRequest;

use super::markers::marked;
use super::offsets::{add_group, add_group_request, commit_in};
use super::*;
use crate::diaries::Diary;

const DAY: Duration = Duration::from_secs(24 * 60 * 60);

/// The leader of `both` says what became of the marker there.
fn told(alone: &mut Alone, code: ErrorCode) {
    let (peer, call) = alone.take_call::<WriteTxnMarkersRequest>();
    alone.take(marked(peer, call, code));
}

#[test]
fn a_transactional_id_and_what_becomes_of_it() {
    let mut alone = node_with(|config| config.keeps_offsets = false);
    alone.register(OTHER);
    alone.create_topic("both", 1, 2);
    alone.makeshift = true;
    alone.elect("both", OTHER.0);
    let places = &[("t", 0), ("both", 0)];
    let mut by = Producer::NONE;
    let mut diary = Diary::of(alone);
    diary.page("somebody wants to write under it", |alone| {
        by = init(alone).1;
    });
    diary.page("it is to write to two partitions", |alone| {
        add_to(alone, by, places);
    });
    diary.page("a record", |alone| {
        produce(alone, by, Some(ID));
    });
    diary.page("where a group is", |alone| {
        add_group(alone, by);
        commit_in(alone, by, 5);
    });
    diary.page("it ends", |alone| {
        end(alone, by, true);
    });
    diary.page("another broker does not lead any more", |alone| {
        told(alone, ErrorCode::NotLeaderOrFollower);
    });
    diary.page("it is told again", |alone| {
        fire(alone, |timer| matches!(timer, TimerId::Markers { .. }));
    });
    diary.page("all know", |alone| told(alone, ErrorCode::None));
    diary.page("the next takes too long", |alone| {
        add_to(alone, by, places);
        fire(alone, |timer| matches!(timer, TimerId::Transaction { .. }));
    });
    diary.page("who wrote in it comes back", |alone| {
        end(alone, by, true);
        told(alone, ErrorCode::None);
        by = init(alone).1;
    });
    diary.page("it writes, and does not say where to", |alone| {
        write(alone, by);
    });
    let mut next = by;
    diary.page("it ends, and goes on in the next epoch", |alone| {
        next = end_and_go_on(alone, by, false).1;
    });
    diary.page("it did not hear that", |alone| {
        end_and_go_on(alone, by, false);
    });
    diary.page("it thinks that it has committed", |alone| {
        end_and_go_on(alone, by, true);
    });
    diary.page("there is nothing to commit", |alone| {
        end_and_go_on(alone, next, true);
    });
    diary.page("another coordinator reads all that", |alone| {
        write(alone, next);
        for leader in [-1, 1] {
            alone.elect("__transaction_state", leader);
        }
    });
    diary.page("nobody writes for long", |alone| {
        alone.pass(8 * DAY);
        fire(alone, |timer| matches!(timer, TimerId::Expiry(_)));
        fire(alone, |timer| matches!(timer, TimerId::Transaction { .. }));
    });
    diary.page("the id is forgotten", |alone| {
        alone.pass(8 * DAY);
        let expiry = |timer: &TimerId| matches!(timer, TimerId::Expiry(_));
        let all: Vec<TimerId> = alone.node.armed().filter(expiry).collect();
        all.into_iter().for_each(|timer| alone.fire(timer));
    });
    diary.end("transaction");
}

/// So many days pass, and it is looked which ids have expired.
fn days_pass(alone: &mut Alone, days: u32) {
    alone.pass(days * DAY);
    alone.fire(TimerId::Expiry(partition(alone, "__transaction_state").id));
}

#[test]
fn an_id_is_forgotten_for_good_a_week_after_its_last_marker() {
    let mut alone = node();
    let by = writer(&mut alone);
    alone.makeshift = true;
    alone.elect("t", -1);
    assert_eq!(end(&mut alone, by, true), 0);
    days_pass(&mut alone, 8);
    assert_eq!(&*described(&mut alone).transaction_state, "PrepareCommit");
    alone.elect("t", 1);
    alone.expire();
    days_pass(&mut alone, 6);
    assert_eq!(&*described(&mut alone).transaction_state, "CompleteCommit");
    days_pass(&mut alone, 2);
    alone.elect("__transaction_state", 1);
    let unknown = ErrorCode::InvalidProducerIdMapping.code();
    assert_eq!(add(&mut alone, by), unknown);
    assert_eq!(end_and_go_on(&mut alone, by, false).0, unknown);
}

#[test]
fn nobody_is_told_that_it_has_committed_what_another_has() {
    let mut alone = node();
    let (_, former) = init(&mut alone);
    let by = writer(&mut alone);
    assert_eq!(end(&mut alone, by, true), 0);
    let fenced = ErrorCode::ProducerFenced.code();
    assert_eq!(end_and_go_on(&mut alone, former, true).0, fenced);
    assert_eq!(add(&mut alone, by), 0);
    assert_eq!(end_and_go_on(&mut alone, by, true).0, 0);
    let stranger = Producer { id: 77, ..by };
    let unknown = ErrorCode::InvalidProducerIdMapping.code();
    assert_eq!(end_and_go_on(&mut alone, stranger, true).0, unknown);
}

#[test]
fn a_transaction_that_no_batch_can_hold_does_not_begin() {
    let mut alone = node_with(|config| config.max_message_bytes = 300);
    let name = "n".repeat(249);
    alone.create_topic(&name, 1, 1);
    let (_, by) = init(&mut alone);
    assert_ne!(add_to(&mut alone, by, &[(&name, 0)]), [0]);
    assert_eq!(&*described(&mut alone).transaction_state, "Empty");
}

/// KIP-588.
#[test]
fn a_producer_of_old_is_fenced_in_words_that_it_knows() {
    let mut alone = node();
    let (_, former) = init(&mut alone);
    init(&mut alone);
    let answer = alone.ask(1, end_request(former, true));
    assert_eq!(
        code!(answer, EndTxn),
        ErrorCode::InvalidProducerEpoch.code()
    );
}

#[test]
fn who_comes_while_a_transaction_ends_waits_for_that() {
    let mut alone = node();
    let by = writer(&mut alone);
    alone.makeshift = true;
    alone.elect("t", -1);
    assert_eq!(end(&mut alone, by, true), 0);
    let waited = |body| {
        let mut alone = alone.clone();
        alone.send(2, body);
        alone.pass(Duration::from_millis(500));
        alone.expire();
        alone.elect("t", 1);
        fire(&mut alone, |timer| matches!(timer, TimerId::Markers { .. }));
        alone.expire();
        alone.replies.pop().expect("it has ended").1
    };
    assert_eq!(code!(waited(end_request(by, true)), EndTxn), 0);
    assert_eq!(code!(waited(add_group_request(by)), AddOffsetsToTxn), 0);
}

#[test]
fn who_adds_a_group_before_offsets_can_be_kept_is_to_try_again() {
    let mut alone = Alone::with(|config| config.offsets_replication_factor = 2);
    alone.create_topic("__transaction_state", 1, 1);
    let (_, by) = init(&mut alone);
    let code = code!(alone.ask(2, add_group_request(by)), AddOffsetsToTxn);
    assert_eq!(code, ErrorCode::CoordinatorNotAvailable.code());
}

/// KIP-890. Nobody else may ever ask this broker for an id.
#[test]
fn who_ends_its_last_epoch_goes_on_though_the_block_of_ids_is_used_up() {
    let mut alone = node();
    alone.makeshift = true;
    for _ in 1..i16::MAX {
        init(&mut alone);
    }
    let by = writer(&mut alone);
    let unused = alone.node.image().next_producer_id;
    for _ in by.id + 1..unused {
        let request = InitProducerIdRequest {
            transactional_id: None,
            ..InitProducerIdRequest::default()
        };
        alone.ask(4, Body::InitProducerId(request));
    }
    let (code, next) = end_and_go_on(&mut alone, by, true);
    assert_eq!((code, next.id, next.epoch), (0, unused, 0));
}
