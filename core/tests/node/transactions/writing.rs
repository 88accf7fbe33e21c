//! Who may write in a transaction, and in which.

use highwater_core::replica::Admissions;
use highwater_core::wire::generated::ListTransactionsRequest;

use super::*;

#[test]
fn what_comes_after_the_end_opens_nothing() {
    let mut alone = node();
    let by = writer(&mut alone);
    assert_eq!(end(&mut alone, by, false), 0);
    let late = Producer { sequence: 1, ..by };
    let refused = ErrorCode::InvalidTxnState.code();
    assert_eq!(produce(&mut alone, late, Some(ID)), refused);
    assert_eq!(read(&mut alone).0, 2);
    // The next is its own again.
    assert_eq!(add(&mut alone, by), 0);
    assert_eq!(produce(&mut alone, late, Some(ID)), 0);
    assert_eq!(read(&mut alone).0, 2);
}

#[test]
fn nobody_writes_in_a_transaction_that_is_not_named() {
    let mut alone = node();
    let by = writer(&mut alone);
    let Body::Produce(mut unnamed) = request(by, Some(ID)) else {
        panic!("a produce");
    };
    unnamed.transactional_id = None;
    let answer = alone.ask(9, Body::Produce(unnamed));
    let Reply::Body(Response::Produce(response)) = answer else {
        panic!("an answer of the same kind");
    };
    let code = response.responses[0].partition_responses[0].error_code;
    assert_eq!(code, ErrorCode::TransactionalIdAuthorizationFailed.code());
    // And nobody writes beside its own.
    let beside = Producer { sequence: 1, ..by };
    let refused = ErrorCode::InvalidTxnState.code();
    assert_eq!(produce(&mut alone, beside, None), refused);
}

#[test]
fn the_next_producer_ends_what_the_one_before_had_begun() {
    let mut alone = node();
    let before = writer(&mut alone);
    let (code, by) = init(&mut alone);
    assert_eq!((code, by.id), (0, before.id));
    assert!(by.epoch > before.epoch);
    assert_eq!(read(&mut alone), (2, vec![(by.id, 0)]));
    let fenced = ErrorCode::ProducerFenced.code();
    assert_eq!(end(&mut alone, before, true), fenced);
    assert_eq!(add(&mut alone, before), fenced);
    let late = Producer {
        sequence: 1,
        ..before
    };
    let former = ErrorCode::InvalidProducerEpoch.code();
    assert_eq!(produce(&mut alone, late, Some(ID)), former);
    assert_eq!(add(&mut alone, by), 0);
    assert_eq!(produce(&mut alone, by, Some(ID)), 0);
    assert_eq!(end(&mut alone, by, true), 0);
    assert_eq!(read(&mut alone).0, 4);
}

/// Kafka Streams begins anew when it hears that, and ends when it hears of a state that makes no sense (KAFKA-16699).
#[test]
fn who_writes_under_an_id_that_has_expired_is_told_so() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    let unknown = Producer {
        id: by.id + 1,
        ..by
    };
    let expired = ErrorCode::InvalidProducerIdMapping.code();
    assert_eq!(produce(&mut alone, unknown, Some(ID)), expired);
}

#[test]
fn each_transaction_has_an_epoch_of_its_own() {
    let mut alone = node();
    let (_, first) = init(&mut alone);
    assert_eq!(write(&mut alone, first), 0);
    assert_eq!(read(&mut alone).0, 0);
    let (code, second) = end_and_go_on(&mut alone, first, true);
    assert_eq!((code, second.id), (0, first.id));
    assert_eq!(second.epoch, first.epoch + 1);
    assert_eq!(read(&mut alone), (2, vec![]));
    // It has not heard the answer.
    assert_eq!(end_and_go_on(&mut alone, first, true), (0, second));
    // What comes late of the first is not part of the second, and does not end it.
    let late = Producer {
        sequence: 1,
        ..first
    };
    assert_eq!(write(&mut alone, second), 0);
    let former = ErrorCode::InvalidProducerEpoch.code();
    assert_eq!(write(&mut alone, late), former);
    let fenced = ErrorCode::ProducerFenced.code();
    assert_eq!(end_and_go_on(&mut alone, first, true).0, fenced);
    assert_eq!(read(&mut alone).0, 2);
    let (code, third) = end_and_go_on(&mut alone, second, false);
    assert_eq!((code, third.epoch), (0, second.epoch + 1));
    assert_eq!(read(&mut alone), (4, vec![(first.id, 2)]));
    // There need not be anything to abort.
    let (code, fourth) = end_and_go_on(&mut alone, third, false);
    assert_eq!((code, fourth.epoch), (0, third.epoch + 1));
    let nothing = ErrorCode::InvalidTxnState.code();
    assert_eq!(end_and_go_on(&mut alone, fourth, true).0, nothing);
}

#[test]
fn batches_are_taken_in_their_order_though_the_first_waits_for_the_coordinator() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    alone.slow = true;
    let ids: Vec<ReqId> = (0..3)
        .map(|sequence| alone.send(12, request(Producer { sequence, ..by }, Some(ID))))
        .collect();
    alone.slow = false;
    (0..3).for_each(|_| alone.flush());
    let answers = std::mem::take(&mut alone.replies).into_iter();
    let answers = answers.map(|(id, reply)| match reply {
        Reply::Body(Response::Produce(response)) => {
            let row = &response.responses[0].partition_responses[0];
            (id, row.error_code, row.base_offset)
        }
        other => panic!("an answer of the same kind, not {other:?}"),
    });
    let expected = ids.into_iter().zip(0..).map(|(id, offset)| (id, 0, offset));
    assert!(answers.eq(expected));
}

#[test]
fn what_comes_in_the_next_epoch_is_not_part_of_what_is_open() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    assert_eq!(write(&mut alone, by), 0);
    let next = Producer {
        epoch: by.epoch + 1,
        ..by
    };
    // Its coordinator knows of no such epoch.
    let refused = ErrorCode::InvalidProducerEpoch.code();
    assert_eq!(write(&mut alone, next), refused);
    assert_eq!(end_and_go_on(&mut alone, by, true), (0, next));
    assert_eq!(read(&mut alone), (2, vec![]));
}

#[test]
fn ids_are_listed_by_a_pattern_that_matches_all_of_them() {
    let mut alone = node();
    writer(&mut alone);
    let long = InitProducerIdRequest {
        transactional_id: Some("a".repeat(30_000).into()),
        transaction_timeout_ms: 1000,
        ..InitProducerIdRequest::default()
    };
    alone.ask(4, Body::InitProducerId(long));
    for (pattern, found) in [
        ("i.", Ok(1)),
        ("i", Ok(0)),
        ("(", Err(())),
        ("i)|(b", Err(())),
        ("(a{999}){999}", Err(())),
        // It would take seconds.
        ("((a?){130}){130}", Err(())),
    ] {
        let request = ListTransactionsRequest {
            transactional_id_pattern: Some(pattern.into()),
            ..ListTransactionsRequest::default()
        };
        let answer = alone.ask(2, Body::ListTransactions(request));
        let Reply::Body(Response::ListTransactions(answer)) = answer else {
            panic!("an answer of the same kind");
        };
        let refused = ErrorCode::InvalidRegularExpression.code();
        assert!([0, refused].contains(&answer.error_code));
        let listed = (answer.error_code == 0).then_some(answer.transaction_states.len());
        assert_eq!(listed.ok_or(()), found, "{pattern}");
    }
}

#[test]
fn who_asks_for_an_unknown_acknowledgement_leaves_nothing_behind() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    let Body::Produce(mut odd) = request(by, Some(ID)) else {
        panic!("a produce");
    };
    odd.acks = 7;
    let answer = alone.ask(9, Body::Produce(odd));
    let Reply::Body(Response::Produce(response)) = answer else {
        panic!("an answer of the same kind");
    };
    let code = response.responses[0].partition_responses[0].error_code;
    assert_eq!(code, ErrorCode::InvalidRequiredAcks.code());
    let (leader, _) = partition(&alone, "t").leading().expect("it is led here");
    assert_eq!(leader.admissions, Admissions::default());
}

#[test]
fn a_request_writes_in_the_transaction_of_one_producer() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    let Body::Produce(mut first) = request(by, Some(ID)) else {
        panic!("a produce");
    };
    let other = Producer {
        id: by.id + 1,
        ..by
    };
    let Body::Produce(second) = request(other, Some(ID)) else {
        panic!("a produce");
    };
    first.topics.extend(second.topics);
    let answer = alone.ask(12, Body::Produce(first));
    let Reply::Body(Response::Produce(response)) = answer else {
        panic!("an answer of the same kind");
    };
    let topics = response.responses.iter();
    let codes: Vec<i16> = topics
        .map(|topic| topic.partition_responses[0].error_code)
        .collect();
    // Its coordinator was not asked about the other.
    assert_eq!(codes, [0, ErrorCode::InvalidProducerIdMapping.code()]);
}

#[test]
fn a_transaction_may_not_take_longer_than_the_operator_says() {
    let refused = ErrorCode::InvalidTransactionTimeout.code();
    let mut alone = node_with(|config| config.transaction_max_timeout_ms = 5000);
    for (timeout_ms, code) in [(5000, 0), (5001, refused), (0, refused)] {
        assert_eq!(init_within(&mut alone, timeout_ms).0, code);
    }
}

#[test]
fn a_transaction_writes_to_all_that_it_is_to_write_to_or_to_none() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    let codes = [
        ErrorCode::OperationNotAttempted,
        ErrorCode::UnknownTopicOrPartition,
    ];
    let codes = codes.map(ErrorCode::code);
    assert_eq!(add_to(&mut alone, by, &[("t", 0), ("t", 1)]), codes);
    // Nothing was begun.
    let refused = ErrorCode::InvalidTxnState.code();
    assert_eq!(end(&mut alone, by, true), refused);
}

#[test]
fn transactions_end_though_there_are_no_new_producer_ids() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    assert_eq!(write(&mut alone, by), 0);
    // No block of them can be had from now on, and one has a thousand.
    alone.refuse = usize::MAX;
    let is_given = |_: &i32| {
        let request = InitProducerIdRequest {
            transactional_id: None,
            ..InitProducerIdRequest::default()
        };
        let answer = alone.ask(4, Body::InitProducerId(request));
        code!(answer, InitProducerId) == 0
    };
    assert_eq!((0..2000).take_while(is_given).count(), 999);
    assert_eq!(end_and_go_on(&mut alone, by, true).0, 0);
    assert_eq!(init(&mut alone).0, 0);
}

#[test]
fn a_producer_says_anew_how_long_its_transactions_may_take() {
    let mut alone = node();
    for timeout_ms in [1000, 5000] {
        assert_eq!(init_within(&mut alone, timeout_ms).0, 0);
        assert_eq!(described(&mut alone).transaction_timeout_ms, timeout_ms);
    }
}

#[test]
fn sequences_start_at_zero_after_a_marker_that_bumps_the_epoch() {
    let mut alone = node();
    let (_, first) = init(&mut alone);
    assert_eq!(write(&mut alone, first), 0);
    let (_, second) = end_and_go_on(&mut alone, first, true);
    // After a deletion, as on a compacted topic, the log may have forgotten a producer.
    alone.ask(2, crate::alone::delete_below("t", 0, 1));
    let codes = [1, 1, 0].map(|sequence| write(&mut alone, Producer { sequence, ..second }));
    let out_of_order = ErrorCode::OutOfOrderSequenceNumber.code();
    assert_eq!(codes, [out_of_order, out_of_order, 0]);
}
