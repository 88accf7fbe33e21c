//! Who writes in a transaction that another broker coordinates: that broker's word counts.

use highwater_core::metadata::Record;
use highwater_core::wire::generated::add_partitions_to_txn_request::AddPartitionsToTxnTransaction;
use highwater_core::wire::generated::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use highwater_core::wire::generated::txn_offset_commit_request::{
    TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    AddPartitionsToTxnResponse, PartitionChangeRecord, TxnOffsetCommitRequest,
};
use highwater_core::{CallId, Lost, MetaEvent, Peer, QuorumRole};

use super::*;

const WRITER: Producer = Producer {
    id: 70,
    epoch: 0,
    sequence: 0,
};

/// A node that was sent a record of a transaction, and asks another broker whether it may be taken.
fn asking() -> (Alone, ReqId, (Peer, CallId)) {
    let mut alone = Alone::with(|config| config.transactions_partitions = 2);
    alone.register(OTHER);
    let find = FindCoordinatorRequest {
        key: ID,
        key_type: 1,
        ..FindCoordinatorRequest::default()
    };
    assert_eq!(
        code!(alone.ask(1, Body::FindCoordinator(find)), FindCoordinator),
        0
    );
    let (sent, question) = send(&mut alone);
    (alone, sent, question)
}

/// Sends that record: the request, and the question that comes of it.
fn send(alone: &mut Alone) -> (ReqId, (Peer, CallId)) {
    // "a" lies in the second partition, and "b" in the first.
    let of_a = &alone.node.image().topics["__transaction_state"].partitions[1];
    let id = if of_a.leader == Some(OTHER) { "a" } else { "b" };
    let sent = alone.send(11, request(WRITER, Some(id.into())));
    assert!(alone.replies.is_empty());
    (sent, alone.take_call::<AddPartitionsToTxnRequest>())
}

/// The code that the producer is told.
fn told(alone: &mut Alone, sent: ReqId) -> i16 {
    let (id, reply) = alone.replies.pop().expect("it is answered");
    assert_eq!(id, sent);
    match reply {
        Reply::Body(Response::Produce(answer)) => {
            answer.responses[0].partition_responses[0].error_code
        }
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

#[test]
fn what_the_coordinator_says_is_told_in_words_that_producers_know() {
    use ErrorCode::{
        CoordinatorLoadInProgress, InvalidProducerEpoch, InvalidProducerIdMapping, InvalidTxnState,
        None as Fine, NotCoordinator, NotEnoughReplicas, ProducerFenced, TransactionAbortable,
    };
    let (alone, sent, (peer, call)) = asking();
    for (says, told_code) in [
        (Fine, Fine),
        (TransactionAbortable, TransactionAbortable),
        (ProducerFenced, InvalidProducerEpoch),
        (InvalidProducerEpoch, InvalidProducerEpoch),
        (InvalidProducerIdMapping, InvalidProducerIdMapping),
        (InvalidTxnState, InvalidTxnState),
        (NotCoordinator, NotEnoughReplicas),
        (CoordinatorLoadInProgress, NotEnoughReplicas),
    ] {
        for whole in [false, true] {
            let row = AddPartitionsToTxnPartitionResult {
                partition_error_code: says.code(),
                ..AddPartitionsToTxnPartitionResult::default()
            };
            let topic = AddPartitionsToTxnTopicResult {
                name: "t".into(),
                results_by_partition: vec![row],
                ..AddPartitionsToTxnTopicResult::default()
            };
            let of_one = AddPartitionsToTxnResult {
                transactional_id: ID,
                topic_results: vec![topic],
                ..AddPartitionsToTxnResult::default()
            };
            // An error may concern the request, and then there are no rows.
            let answer = AddPartitionsToTxnResponse {
                error_code: if whole { says.code() } else { 0 },
                results_by_transaction: if whole { vec![] } else { vec![of_one] },
                ..AddPartitionsToTxnResponse::default()
            };
            let answer = Answer::Body(Response::AddPartitionsToTxn(answer));
            let mut alone = alone.clone();
            alone.take(Event::Answered(peer, call, answer));
            // Who says nothing of the partition has not said that it may be written.
            let is_silent = whole && says == Fine;
            let code = if is_silent {
                NotEnoughReplicas
            } else {
                told_code
            };
            assert_eq!(told(&mut alone, sent), code.code(), "{says:?}, {whole}");
            let written = partition(&alone, "t").log().map(|log| log.end());
            assert_eq!(written, Some(i64::from(code == Fine)), "{says:?}, {whole}");
        }
    }
}

#[test]
fn a_coordinator_that_says_nothing_is_asked_again_by_who_writes() {
    let (mut alone, sent, (peer, call)) = asking();
    let mut late = alone.clone();
    alone.take(Event::Lost(Lost::Call(peer, call)));
    assert_eq!(told(&mut alone, sent), ErrorCode::NotEnoughReplicas.code());
    late.fire(TimerId::Park(sent));
    assert_eq!(told(&mut late, sent), ErrorCode::NotEnoughReplicas.code());
}

/// The coordinator says that the transaction writes to `t`.
fn admit(alone: &mut Alone, question: (Peer, CallId)) {
    admit_to(alone, question, ("t", 0));
}

/// The same, of any partition.
fn admit_to(alone: &mut Alone, (peer, call): (Peer, CallId), (name, partition_index): (&str, i32)) {
    let row = AddPartitionsToTxnPartitionResult {
        partition_index,
        ..AddPartitionsToTxnPartitionResult::default()
    };
    let topic = AddPartitionsToTxnTopicResult {
        name: name.into(),
        results_by_partition: vec![row],
        ..AddPartitionsToTxnTopicResult::default()
    };
    let of_one = AddPartitionsToTxnResult {
        topic_results: vec![topic],
        ..AddPartitionsToTxnResult::default()
    };
    let answer = AddPartitionsToTxnResponse {
        results_by_transaction: vec![of_one],
        ..AddPartitionsToTxnResponse::default()
    };
    let answer = Answer::Body(Response::AddPartitionsToTxn(answer));
    alone.take(Event::Answered(peer, call, answer));
}

/// KIP-890: the record would open a transaction that nobody ends.
#[test]
fn what_the_coordinator_said_before_a_marker_admits_nobody() {
    let (mut alone, sent, early) = asking();
    assert_eq!(markers::mark(&mut alone, WRITER, 0, 0), 0);
    alone.fire(TimerId::Park(sent));
    told(&mut alone, sent);
    // The answer comes while the same is asked again.
    let (sent, _) = send(&mut alone);
    admit(&mut alone, early);
    alone.fire(TimerId::Park(sent));
    assert_eq!(told(&mut alone, sent), ErrorCode::NotEnoughReplicas.code());
    let (sent, question) = send(&mut alone);
    admit(&mut alone, question);
    assert_eq!(told(&mut alone, sent), 0);
}

#[test]
fn an_open_transaction_admits_its_own_epoch_and_no_other() {
    let mut alone = node();
    let by = writer(&mut alone);
    alone.makeshift = true;
    // A new leader has asked nobody, and there is nobody to ask.
    alone.elect("t", 1);
    alone.elect("__transaction_state", -1);
    assert_eq!(
        produce(&mut alone, Producer { sequence: 1, ..by }, Some(ID)),
        0
    );
    let epoch = by.epoch + 1;
    let code = produce(&mut alone, Producer { epoch, ..by }, Some(ID));
    assert_eq!(code, ErrorCode::NotEnoughReplicas.code());
}

/// The leader of a partition asks whether a transaction writes there, as it does for clients that tell the coordinator themselves.
fn verify(alone: &mut Alone, by: Producer, topic: &str) -> i16 {
    let one = AddPartitionsToTxnTransaction {
        transactional_id: ID,
        producer_id: by.id,
        producer_epoch: by.epoch,
        verify_only: true,
        topics: vec![AddPartitionsToTxnTopic {
            name: topic.into(),
            partitions: vec![0],
            ..AddPartitionsToTxnTopic::default()
        }],
        ..AddPartitionsToTxnTransaction::default()
    };
    let request = AddPartitionsToTxnRequest {
        transactions: vec![one],
        ..AddPartitionsToTxnRequest::default()
    };
    match alone.ask_as_broker(5, Body::AddPartitionsToTxn(request)) {
        Reply::Body(Response::AddPartitionsToTxn(answer)) => {
            let of_topic = &answer.results_by_transaction[0].topic_results[0];
            of_topic.results_by_partition[0].partition_error_code
        }
        other => panic!("an answer of the same kind, not {other:?}"),
    }
}

/// A topic is deleted and made again inside a transaction. Its new leader knows, and the coordinator has heard of the deletion only.
#[test]
fn nobody_writes_to_a_topic_that_the_coordinator_does_not_know_yet() {
    let mut alone = node();
    alone.register(OTHER);
    alone.create_topic("both", 1, 2);
    let (_, by) = init(&mut alone);
    assert_eq!(add_to(&mut alone, by, &[("both", 0)]), [0]);
    alone.ask(5, delete("both"));
    // Its client tries again, until the coordinator knows the topic: it would have nobody told how the transaction ends.
    let unknown = ErrorCode::UnknownTopicOrPartition.code();
    assert_eq!(verify(&mut alone, by, "both"), unknown);
}

/// Who asks for no acknowledgement takes whatever comes for the answer to its next request.
#[test]
fn who_wants_no_answer_is_given_none_though_the_coordinator_is_silent() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    alone.makeshift = true;
    alone.elect("__transaction_state", -1);
    let Body::Produce(mut written) = request(by, Some(ID)) else {
        panic!("a produce");
    };
    written.acks = 0;
    let answer = alone.ask(9, Body::Produce(written));
    assert!(matches!(answer, Reply::Nothing), "{answer:?}");
}

/// Producers give up for good when they hear a code that Kafka never tells them here: each move of a coordinator would end them, as
/// in Kafka before apache/kafka#15559.
#[test]
fn who_commits_offsets_is_told_to_try_again_in_words_that_it_knows() {
    const LOG: &str = "__transaction_state";
    let mut alone = Alone::with(|config| {
        (config.offsets_partitions, config.transactions_partitions) = (1, 1);
        config.transactions_replication_factor = 2;
    });
    let find = |alone: &mut Alone, key: Str, key_type: i8| {
        let find = FindCoordinatorRequest {
            key,
            key_type,
            ..FindCoordinatorRequest::default()
        };
        let answer = alone.ask(1, Body::FindCoordinator(find));
        assert_eq!(code!(answer, FindCoordinator), 0);
    };
    find(&mut alone, GROUP, 0);
    alone.register(OTHER);
    find(&mut alone, ID, 1);
    alone.makeshift = true;
    let in_sync = |alone: &mut Alone, isr: &[i32], leader: i32| {
        let change = PartitionChangeRecord {
            topic_id: partition(alone, LOG).topic_id,
            isr: Some(isr.to_vec()),
            new_leader: true,
            leader,
            ..PartitionChangeRecord::default()
        };
        alone.learn_of(Record::PartitionChange(change));
    };
    in_sync(&mut alone, &[1], 1);
    let (_, by) = init(&mut alone);
    offsets::add_group(&mut alone, by);
    // The transaction's coordinator moves on.
    in_sync(&mut alone, &[1, OTHER.0], OTHER.0);
    let request = TxnOffsetCommitRequest {
        transactional_id: ID,
        group_id: GROUP,
        generation_id_or_member_epoch: -1,
        producer_id: by.id,
        producer_epoch: by.epoch,
        topics: vec![TxnOffsetCommitRequestTopic {
            name: "t".into(),
            partitions: vec![TxnOffsetCommitRequestPartition::default()],
            ..TxnOffsetCommitRequestTopic::default()
        }],
        ..TxnOffsetCommitRequest::default()
    };
    let sent = alone.send(3, Body::TxnOffsetCommit(request));
    let (peer, call): (Peer, _) = alone.take_call::<AddPartitionsToTxnRequest>();
    let loading = AddPartitionsToTxnResponse {
        error_code: ErrorCode::CoordinatorLoadInProgress.code(),
        ..AddPartitionsToTxnResponse::default()
    };
    let loading = Answer::Body(Response::AddPartitionsToTxn(loading));
    for said in [
        Event::Lost(Lost::Call(peer, call)),
        Event::Answered(peer, call, loading),
    ] {
        let mut alone = alone.clone();
        alone.take(said);
        let (id, reply) = alone.replies.pop().expect("it is answered");
        assert_eq!(id, sent);
        let Reply::Body(Response::TxnOffsetCommit(answer)) = reply else {
            panic!("an answer of the same kind, not {reply:?}");
        };
        let code = answer.topics[0].partitions[0].error_code;
        let known = [
            ErrorCode::CoordinatorNotAvailable,
            ErrorCode::CoordinatorLoadInProgress,
            ErrorCode::NotCoordinator,
        ];
        assert!(known.iter().any(|one| one.code() == code), "{code}");
    }
}

#[test]
fn the_word_of_a_coordinator_counts_whoever_is_controller_by_then() {
    let (mut alone, sent, question) = asking();
    let controller = BrokerId(3);
    alone.take(Event::Meta(MetaEvent::Role(QuorumRole::Follows {
        controller,
    })));
    admit(&mut alone, question);
    assert_eq!(told(&mut alone, sent), 0);
}

#[test]
fn who_coordinates_no_more_vouches_for_nobody() {
    let mut alone = node();
    let by = writer(&mut alone);
    alone.makeshift = true;
    alone.elect("__transaction_state", -1);
    assert_eq!(
        verify(&mut alone, by, "t"),
        ErrorCode::NotCoordinator.code()
    );
}

/// The next coordinator might not know of the partition, and have no marker written there.
#[test]
fn a_coordinator_vouches_only_for_what_it_cannot_lose() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    alone.slow = true;
    alone.send(2, add_request(by, &[("t", 0)]));
    alone.send(9, request(by, Some(ID)));
    assert!(alone.batches("t", 0).is_empty());
    alone.flush();
    assert_eq!(alone.batches("t", 0).len(), 1);
}

#[test]
fn a_transaction_writes_to_a_topic_that_is_named_by_its_id() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    let Body::Produce(mut written) = request(by, Some(ID)) else {
        panic!("a produce");
    };
    let topic = &mut written.topics[0];
    (topic.name, topic.id) = (Str::default(), partition(&alone, "t").topic_id);
    let sent = alone.send(13, Body::Produce(written));
    assert_eq!(told(&mut alone, sent), 0);
}

/// Only what another broker asks holds up others, and is refused sooner.
#[test]
fn who_writes_at_its_coordinator_waits_for_the_transaction_before_to_end() {
    let mut alone = node();
    alone.create_topic("u", 1, 1);
    let (_, by) = init(&mut alone);
    add_to(&mut alone, by, &[("u", 0)]);
    alone.makeshift = true;
    alone.elect("u", -1);
    let (_, next) = end_and_go_on(&mut alone, by, true);
    let sent = alone.send(12, request(next, Some(ID)));
    alone.now = at(500);
    alone.expire();
    alone.elect("u", 1);
    fire(&mut alone, |timer| matches!(timer, TimerId::Markers { .. }));
    alone.expire();
    assert_eq!(told(&mut alone, sent), 0);
}

#[test]
fn who_does_not_lead_sends_a_transaction_elsewhere() {
    let mut alone = node();
    let (_, by) = init(&mut alone);
    alone.makeshift = true;
    alone.elect("t", -1);
    // Nobody need be asked for that.
    alone.elect("__transaction_state", -1);
    assert_eq!(write(&mut alone, by), ErrorCode::NotLeaderOrFollower.code());
}

/// KIP-890: no marker would end what is written where the transaction is not.
#[test]
fn the_word_for_one_partition_admits_to_no_other() {
    for other in [("t", 1), ("u", 0)] {
        let (mut alone, sent, question) = asking();
        admit_to(&mut alone, question, other);
        assert_eq!(told(&mut alone, sent), ErrorCode::NotEnoughReplicas.code());
    }
}
