//! Who writes in a transaction is asked for its coordinator's word, once for each transaction and partition (KIP-890): see
//! [`crate::replica::Admissions`].

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::coordinator::Speaker;
use crate::error::ErrorCode;
use crate::ids::{CallId, LogId};
use crate::names::{TRANSACTIONS_TOPIC, partition_of};
use crate::protocol::{Asked, Body, Response};
use crate::replica::ReplicaTable;
use crate::turn::{Admission, Call, Then, Turn, Until};
use crate::wire::generated::add_partitions_to_txn_request::{
    AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction,
};
use crate::wire::generated::{AddPartitionsToTxnRequest, AddPartitionsToTxnResponse};

/// The version in which brokers ask: the first that tells a transaction which can be aborted from one that cannot go on.
const VERSION: i16 = 5;

/// The longest that a request waits for the coordinator's word.
const WAIT_MS: i32 = 5_000;

/// Asks the coordinator of a transaction whether it writes to these logs, and handles the request again then; `adds`: it does from now on, for
/// clients that do not say so themselves (KIP-890). `otherwise`: the answer if none comes.
pub(super) fn ask(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    asked: &Asked,
    (who, adds): (Speaker<'_>, bool),
    logs: &[LogId],
    (body, otherwise): (Body, Response),
) {
    let mut topics: BTreeMap<_, Vec<i32>> = BTreeMap::new();
    let mut led = Vec::with_capacity(logs.len());
    for &log in logs {
        let partition = replicas.partition(log);
        if let Some((leader, _)) = partition.leading() {
            led.push((log, leader.epoch));
            let numbers = topics.entry(partition.topic.clone()).or_default();
            numbers.push(partition.number);
        }
    }
    let coordinator = turn
        .image
        .topics
        .get(&TRANSACTIONS_TOPIC)
        .and_then(|topic| {
            let number = partition_of(who.id, topic.partitions.len());
            topic.partitions.get(number as usize)?.leader
        });
    let Some(coordinator) = coordinator else {
        let then = Then::again(asked.again(body), Some(otherwise));
        return turn.refuse(asked.id, then, ErrorCode::NotEnoughReplicas);
    };
    let topics = topics
        .into_iter()
        .map(|(name, partitions)| AddPartitionsToTxnTopic {
            name,
            partitions,
            ..AddPartitionsToTxnTopic::default()
        });
    let transaction = AddPartitionsToTxnTransaction {
        transactional_id: who.id.detach(),
        producer_id: who.producer,
        producer_epoch: who.epoch,
        verify_only: !adds,
        topics: topics.collect(),
        ..AddPartitionsToTxnTransaction::default()
    };
    let request = AddPartitionsToTxnRequest {
        transactions: Vec::from([transaction]),
        ..AddPartitionsToTxnRequest::default()
    };
    let producer = (who.producer, who.epoch);
    let call = Call::Admission(Admission {
        producer,
        logs: led,
    });
    let call = turn.ask(
        coordinator,
        call,
        VERSION,
        Body::AddPartitionsToTxn(request),
    );
    for &log in logs {
        replicas.appender(log).on_verification_sent(call, producer);
    }
    wait(turn, asked, Until::Call(call), (body, otherwise));
}

/// Has a request handled again once something is there; `otherwise`: the answer if it does not come.
pub(super) fn wait(
    turn: &mut Turn<'_>,
    asked: &Asked,
    until: Until,
    (body, otherwise): (Body, Response),
) {
    let then = Then::again(asked.again(body), Some(otherwise));
    turn.park_until(asked.id, until, WAIT_MS, then);
}

/// The coordinator has said whether a transaction writes to some partitions; `None`: no answer will come.
pub(crate) fn on_admission(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    call: CallId,
    admission: &Admission,
    answer: Option<&AddPartitionsToTxnResponse>,
) {
    let waiting = turn.park.on_until(&Until::Call(call));
    for &(log, leader_epoch) in &admission.logs {
        let Some(partition) = replicas.get(log) else {
            continue;
        };
        let result = answer.map_or(ErrorCode::NotEnoughReplicas, |answer| {
            said(answer, &partition.topic, partition.number)
        });
        let result = (!waiting.is_empty()).then_some(result);
        (replicas.appender(log)).on_verified(call, admission.producer, leader_epoch, result);
    }
    for (id, then) in waiting {
        turn.go_on(id, then);
    }
}

/// What an answer means for who writes to a partition.
fn said(answer: &AddPartitionsToTxnResponse, topic: &str, number: i32) -> ErrorCode {
    let rows = answer.results_by_transaction.iter();
    let mut rows = rows
        .flat_map(|transaction| &transaction.topic_results)
        .filter(|row| &*row.name == topic)
        .flat_map(|row| &row.results_by_partition);
    let row = rows.find(|row| row.partition_index == number);
    let code = row.map_or(answer.error_code, |row| row.partition_error_code);
    let is = |codes: &[ErrorCode]| codes.iter().any(|one| one.code() == code);
    if is(&[ErrorCode::None]) && row.is_some() {
        ErrorCode::None
    } else if is(&[ErrorCode::TransactionAbortable]) {
        ErrorCode::TransactionAbortable
    } else if is(&[ErrorCode::ProducerFenced, ErrorCode::InvalidProducerEpoch]) {
        ErrorCode::InvalidProducerEpoch
    } else if is(&[ErrorCode::InvalidProducerIdMapping]) {
        // The id has expired: Kafka Streams begins anew then, and ends at a state that makes no sense (KAFKA-16699).
        ErrorCode::InvalidProducerIdMapping
    } else if is(&[ErrorCode::InvalidTxnState]) {
        ErrorCode::InvalidTxnState
    } else {
        // As Kafka says it: the client is to try again.
        ErrorCode::NotEnoughReplicas
    }
}
