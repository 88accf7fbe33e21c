//! The transaction APIs (KIP-98): each finds its coordinator, lets it decide, or says why there is none.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use crate::coordinator::{
    Coordinators, NO_ID, Speaker, TopicPartition, Transactions, reply_committed,
};
use crate::error::ErrorCode;
use crate::handlers::ProducerIds;
use crate::handlers::internal_topics::create_internal;
use crate::ids::{ConnId, LogId, ReqId};
use crate::image::Image;
use crate::mutant;
use crate::names::{OFFSETS_TOPIC, partition_of};
use crate::protocol::{Asked, Body, Origin, Response};
use crate::replica::ReplicaTable;
use crate::turn::{Then, Turn, Until};
use crate::wire::Str;
use crate::wire::generated::add_partitions_to_txn_request::AddPartitionsToTxnTopic;
use crate::wire::generated::add_partitions_to_txn_response::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
};
use crate::wire::generated::{
    AddOffsetsToTxnRequest, AddOffsetsToTxnResponse, AddPartitionsToTxnRequest,
    AddPartitionsToTxnResponse, EndTxnRequest, EndTxnResponse,
};

/// The first versions of AddPartitionsToTxn, AddOffsetsToTxn and EndTxn whose clients know `ProducerFenced`.
const KNOWS_FENCED: i16 = 2;

/// The first version of AddPartitionsToTxn in which brokers ask, for several transactions at once.
const OF_BROKERS: i16 = 4;

/// The longest that a request waits for the end of the transaction before it. Kafka refuses it, and clients come again after a while.
const END_WAIT_MS: i32 = 1_000;

/// The same for what another broker asks: all that it asks for other producers is answered behind that.
const BROKER_WAIT_MS: i32 = 50;

/// The first version of EndTxn whose clients go on in another epoch (KIP-890).
const GOES_ON: i16 = 5;

/// What is said to who speaks a version from before `since`, the first of this request that knows the code.
pub(super) fn in_version(code: ErrorCode, version: i16, since: i16) -> ErrorCode {
    match code {
        ErrorCode::ProducerFenced if version < since => ErrorCode::InvalidProducerEpoch,
        ErrorCode::TransactionAbortable if version < since => ErrorCode::InvalidTxnState,
        code => code,
    }
}

/// Answers once what the logs hold is committed. If the transaction before is still ending, the request is handled again once it has ended.
pub(super) fn answer(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    asked: &Asked,
    logs: BTreeSet<LogId>,
    response: Response,
    waits: Option<(Str, Body)>,
) {
    match waits {
        Some((id, body)) => {
            let then = Then::again(asked.again(body), Some(response));
            let is_others = asked.client.origin == Origin::Broker && asked.id.conn != ConnId::OWN;
            let wait = if is_others {
                BROKER_WAIT_MS
            } else {
                END_WAIT_MS
            };
            turn.park_until(asked.id, Until::Ended(id), wait, then);
        }
        None => reply_committed(turn, replicas, asked.id, logs, response),
    }
}

pub(crate) fn add_partitions_to_txn(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    transactions: &mut Coordinators<Transactions>,
    asked: &Asked,
    request: AddPartitionsToTxnRequest,
) {
    let mut response = AddPartitionsToTxnResponse::default();
    let mut logs = BTreeSet::new();
    if asked.version < OF_BROKERS {
        let who = Speaker {
            id: &request.v3_and_below_transactional_id,
            producer: request.v3_and_below_producer_id,
            epoch: request.v3_and_below_producer_epoch,
        };
        let topics = &request.v3_and_below_topics;
        let add = |place: &[TopicPartition]| {
            add(
                turn,
                replicas,
                transactions,
                (asked.id, who),
                place,
                &mut logs,
            )
        };
        response.results_by_topic_v3_and_below = rows(topics, asked.version, add);
    }
    for one in &request.transactions {
        let who = Speaker {
            id: &one.transactional_id,
            producer: one.producer_id,
            epoch: one.producer_epoch,
        };
        let topic_results = rows(&one.topics, asked.version, |places| {
            if one.verify_only {
                verify(turn, replicas, transactions, who, places, &mut logs)
            } else {
                add(
                    turn,
                    replicas,
                    transactions,
                    (asked.id, who),
                    places,
                    &mut logs,
                )
            }
        });
        response
            .results_by_transaction
            .push(AddPartitionsToTxnResult {
                transactional_id: one.transactional_id.detach(),
                topic_results,
                ..AddPartitionsToTxnResult::default()
            });
    }
    let waits = ending(&response).then(|| {
        let kept = detach(request);
        let named = kept.transactions.first().map(|one| &one.transactional_id);
        let id = named.unwrap_or(&kept.v3_and_below_transactional_id).clone();
        (id, Body::AddPartitionsToTxn(kept))
    });
    let response = Response::AddPartitionsToTxn(response);
    answer(turn, replicas, asked, logs, response, waits);
}

/// True if one transaction was asked for, and the one before it is still ending.
fn ending(response: &AddPartitionsToTxnResponse) -> bool {
    let topics = match &response.results_by_transaction[..] {
        [] => &response.results_by_topic_v3_and_below,
        [one] => &one.topic_results,
        _ => return false,
    };
    let mut rows = topics.iter().flat_map(|topic| &topic.results_by_partition);
    rows.any(|row| row.partition_error_code == ErrorCode::ConcurrentTransactions.code())
}

/// What waits must not pin the request's frame.
fn detach(mut request: AddPartitionsToTxnRequest) -> AddPartitionsToTxnRequest {
    let id = &mut request.v3_and_below_transactional_id;
    *id = id.detach();
    for one in &mut request.transactions {
        one.transactional_id = one.transactional_id.detach();
    }
    let topics = request
        .transactions
        .iter_mut()
        .flat_map(|one| &mut one.topics);
    for topic in topics.chain(&mut request.v3_and_below_topics) {
        topic.name = topic.name.detach();
    }
    request
}

/// The answer's rows: `decide` has a code for each of the partitions.
pub(super) fn rows(
    topics: &[AddPartitionsToTxnTopic],
    version: i16,
    decide: impl FnOnce(&[TopicPartition]) -> Vec<ErrorCode>,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let places = topics.iter().flat_map(|topic| {
        let name = topic.name.detach();
        let numbers = topic.partitions.iter();
        numbers.map(move |&number| (name.clone(), number))
    });
    let places: Vec<TopicPartition> = places.collect();
    let mut codes = decide(&places).into_iter();
    let row = |topic: &AddPartitionsToTxnTopic| {
        let rows = topic.partitions.iter().zip(&mut codes);
        let rows = rows.map(
            |(&partition_index, code)| AddPartitionsToTxnPartitionResult {
                partition_index,
                partition_error_code: in_version(code, version, KNOWS_FENCED).code(),
                ..AddPartitionsToTxnPartitionResult::default()
            },
        );
        AddPartitionsToTxnTopicResult {
            name: topic.name.detach(),
            results_by_partition: rows.collect(),
            ..AddPartitionsToTxnTopicResult::default()
        }
    };
    topics.iter().map(row).collect()
}

/// Has a transaction write to partitions from now on: to all of them, or to none.
fn add(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    transactions: &mut Coordinators<Transactions>,
    (request, who): (ReqId, Speaker<'_>),
    places: &[TopicPartition],
    logs: &mut BTreeSet<LogId>,
) -> Vec<ErrorCode> {
    let image = turn.image;
    if !places.iter().all(|place| exists(image, place)) {
        let codes = places.iter().map(|place| {
            if exists(image, place) {
                ErrorCode::OperationNotAttempted
            } else {
                ErrorCode::UnknownTopicOrPartition
            }
        });
        return codes.collect();
    }
    let mut added = Ok(());
    let decided = transactions.decide(turn, replicas, who.id, |state, fx| {
        if state.take_added(who, request) {
            return;
        }
        logs.insert(fx.log);
        added = state.add(who, places.iter().cloned().collect(), fx);
        // An older release would not know of the next transaction, and could not recognize a repeated marker.
        if added == Err(ErrorCode::ConcurrentTransactions) && image.has_safe_defaults() {
            state.add_to_next(who, request, places, fx);
        }
    });
    let code = decided.and(added).err().unwrap_or(ErrorCode::None);
    places.iter().map(|_| code).collect()
}

/// Whether a transaction writes to each of these partitions.
fn verify(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    transactions: &mut Coordinators<Transactions>,
    who: Speaker<'_>,
    places: &[TopicPartition],
    logs: &mut BTreeSet<LogId>,
) -> Vec<ErrorCode> {
    let (mut codes, image) = (Vec::new(), turn.image);
    let decided = transactions.decide(turn, replicas, who.id, |state, fx| {
        codes.extend(
            places
                .iter()
                .map(|place| match state.writes_to(who, place) {
                    // Its leader knows more than this broker, which would take it for gone when the transaction ends, and have no marker written.
                    ErrorCode::None if !exists(image, place) => {
                        mutant!(VouchForUnknown => return ErrorCode::None);
                        ErrorCode::UnknownTopicOrPartition
                    }
                    code => code,
                }),
        );
        let is_verified = codes.iter().all(|code| *code == ErrorCode::None);
        if !(is_verified && state.has_committed_partitions(who.id)) {
            logs.insert(fx.log);
        }
    });
    if let Err(code) = decided {
        codes.extend(places.iter().map(|_| code));
    }
    codes
}

pub(super) fn exists(image: &Image, (topic, number): &TopicPartition) -> bool {
    let topic = image.topics.get(topic);
    topic.is_some_and(|topic| (*number as usize) < topic.partitions.len())
}

/// Has a transaction write to where a group's offsets are.
pub(crate) fn add_offsets_to_txn(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    transactions: &mut Coordinators<Transactions>,
    asked: &Asked,
    request: &AddOffsetsToTxnRequest,
) {
    let response = |code: ErrorCode| {
        Response::AddOffsetsToTxn(AddOffsetsToTxnResponse {
            error_code: in_version(code, asked.version, KNOWS_FENCED).code(),
            ..AddOffsetsToTxnResponse::default()
        })
    };
    if request.group_id.is_empty() {
        return turn.reply(asked.id, response(ErrorCode::InvalidGroupId));
    }
    let again = || {
        Body::AddOffsetsToTxn(AddOffsetsToTxnRequest {
            transactional_id: request.transactional_id.detach(),
            group_id: request.group_id.detach(),
            ..request.clone()
        })
    };
    let Some(topic) = turn.image.topics.get(&OFFSETS_TOPIC) else {
        let refused = response(ErrorCode::CoordinatorNotAvailable);
        return create_internal(turn, asked, OFFSETS_TOPIC, again(), refused);
    };
    let number = partition_of(&request.group_id, topic.partitions.len());
    let who = Speaker {
        id: &request.transactional_id,
        producer: request.producer_id,
        epoch: request.producer_epoch,
    };
    let places = [(OFFSETS_TOPIC, number)];
    let mut logs = BTreeSet::new();
    let codes = add(
        turn,
        replicas,
        transactions,
        (asked.id, who),
        &places,
        &mut logs,
    );
    let code = codes.first().copied().unwrap_or(ErrorCode::None);
    let waits = code == ErrorCode::ConcurrentTransactions;
    let waits = waits.then(|| (who.id.detach(), again()));
    answer(turn, replicas, asked, logs, response(code), waits);
}

pub(crate) fn end_txn(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    transactions: &mut Coordinators<Transactions>,
    ids: &mut ProducerIds,
    asked: &Asked,
    request: &EndTxnRequest,
) {
    let response = |result: Result<(i64, i16), ErrorCode>| {
        let code = result.err().unwrap_or(ErrorCode::None);
        let (producer_id, producer_epoch) = result.unwrap_or((-1, -1));
        Response::EndTxn(EndTxnResponse {
            error_code: in_version(code, asked.version, KNOWS_FENCED).code(),
            producer_id,
            producer_epoch,
            ..EndTxnResponse::default()
        })
    };
    let again = || {
        Body::EndTxn(EndTxnRequest {
            transactional_id: request.transactional_id.detach(),
            ..request.clone()
        })
    };
    let goes_on = asked.version >= GOES_ON;
    let who = Speaker {
        id: &request.transactional_id,
        producer: request.producer_id,
        epoch: request.producer_epoch,
    };
    let mut logs = BTreeSet::new();
    let mut ended = Err(ErrorCode::None);
    let decided = transactions.decide(turn, replicas, who.id, |state, fx| {
        logs.insert(fx.log);
        ended = if goes_on {
            state.end_with_bump(who, request.committed, || ids.next(), fx)
        } else {
            state.end(who, request.committed, fx).map(|()| (-1, -1))
        };
    });
    if ended == Err(NO_ID) {
        return ids.await_block(turn, replicas, asked, again(), response(ended));
    }
    let result = decided.and(ended);
    let waits = result == Err(ErrorCode::ConcurrentTransactions);
    let waits = waits.then(|| (who.id.detach(), again()));
    answer(turn, replicas, asked, logs, response(result), waits);
}
