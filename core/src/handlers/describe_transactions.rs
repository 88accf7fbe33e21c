//! What there is of transactions, for tools that look for one that hangs (KIP-664).

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::vec::Vec;

use crate::coordinator::{
    Coordinators, TopicPartition, Transaction, TransactionPhase, Transactions,
};
use crate::error::ErrorCode;
use crate::handlers::once::once;
use crate::ids::LogId;
use crate::log::Log;
use crate::pattern::Pattern;
use crate::protocol::Response;
use crate::replica::ReplicaTable;
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::describe_producers_response::{
    PartitionResponse, ProducerState, TopicResponse,
};
use crate::wire::generated::describe_transactions_response::{TopicData, TransactionState};
use crate::wire::generated::list_transactions_response::TransactionState as Listed;
use crate::wire::generated::{
    DescribeProducersRequest, DescribeProducersResponse, DescribeTransactionsRequest,
    DescribeTransactionsResponse, ListTransactionsRequest, ListTransactionsResponse,
};

/// The most [`Pattern::work`] of one request: about a second, during which other requests wait.
const MAX_WORK: usize = 1 << 28;

pub(crate) fn list_transactions(
    turn: &Turn<'_>,
    replicas: &ReplicaTable,
    transactions: &Coordinators<Transactions>,
    request: &ListTransactionsRequest,
) -> Response {
    let is_phase = |name: &&Str| TransactionPhase::named(name).is_some();
    let (known, unknown): (Vec<&Str>, Vec<&Str>) = request.state_filters.iter().partition(is_phase);
    let mut response = ListTransactionsResponse {
        unknown_state_filters: unknown.into_iter().map(Str::detach).collect(),
        ..ListTransactionsResponse::default()
    };
    if !transactions.can_list(turn, replicas) {
        response.error_code = ErrorCode::CoordinatorLoadInProgress.code();
        return Response::ListTransactions(response);
    }
    let pattern = request.transactional_id_pattern.as_ref();
    let pattern = pattern.filter(|pattern| !pattern.is_empty());
    let Some(mut pattern) =
        pattern.map_or(Some(None), |text| Pattern::new(text, 1 << 20).map(Some))
    else {
        response.error_code = ErrorCode::InvalidRegularExpression.code();
        return Response::ListTransactions(response);
    };
    let mut matches = |id: &Str| {
        pattern
            .as_mut()
            .is_none_or(|pattern| pattern.is_match_within(id, MAX_WORK))
    };
    // Each is looked up for every transaction.
    let known: BTreeSet<&str> = known.into_iter().map(|name| &**name).collect();
    let producers: BTreeSet<i64> = request.producer_id_filters.iter().copied().collect();
    let span = request.duration_filter;
    let is_wanted = |one: &Transaction| {
        let name = one.phase.name();
        let of_phase = request.state_filters.is_empty() || known.contains(name);
        let lasts = one
            .started
            .map_or(-1, |began| turn.write_time().0 - began.0);
        let of_producer = producers.is_empty() || producers.contains(&one.producer);
        of_phase && of_producer && (span < 0 || lasts > span)
    };
    let all = transactions.ready().flat_map(|one| &one.state.all);
    let wanted = all.filter(|(id, one)| is_wanted(one) && matches(id));
    response.transaction_states = wanted
        .map(|(id, one)| Listed {
            transactional_id: id.clone(),
            producer_id: one.producer,
            transaction_state: Str::from_static(one.phase.name()),
            ..Listed::default()
        })
        .collect();
    if pattern.is_some_and(|pattern| pattern.work() > MAX_WORK) {
        response.transaction_states.clear();
        response.error_code = ErrorCode::InvalidRegularExpression.code();
    }
    Response::ListTransactions(response)
}

pub(crate) fn describe_transactions(
    turn: &Turn<'_>,
    replicas: &ReplicaTable,
    transactions: &Coordinators<Transactions>,
    request: &DescribeTransactionsRequest,
) -> Response {
    let rows = once(&request.transactional_ids, |id| *id).map(|id| {
        let coordinator = transactions.of(turn, replicas, id);
        let state = coordinator.and_then(|one| {
            let known = one.state.all.get(id);
            known.ok_or(ErrorCode::TransactionalIdNotFound)
        });
        match state {
            Ok(one) => described(id, one),
            Err(code) => TransactionState {
                error_code: code.code(),
                transactional_id: id.detach(),
                ..TransactionState::default()
            },
        }
    });
    Response::DescribeTransactions(DescribeTransactionsResponse {
        transaction_states: rows.collect(),
        ..DescribeTransactionsResponse::default()
    })
}

fn described(id: &Str, one: &Transaction) -> TransactionState {
    let mut topics: Vec<TopicData> = Vec::new();
    for (topic, number) in one.open_partitions() {
        match topics.last_mut() {
            Some(last) if last.topic == *topic => last.partitions.push(*number),
            _ => topics.push(TopicData {
                topic: topic.clone(),
                partitions: Vec::from([*number]),
                ..TopicData::default()
            }),
        }
    }
    TransactionState {
        transactional_id: id.detach(),
        transaction_state: Str::from_static(one.phase.name()),
        transaction_timeout_ms: one.timeout_ms,
        transaction_start_time_ms: one.started.map_or(-1, |started| started.0),
        producer_id: one.producer,
        producer_epoch: one.epoch,
        topics,
        ..TransactionState::default()
    }
}

pub(crate) fn describe_producers(
    turn: &Turn<'_>,
    replicas: &ReplicaTable,
    request: &DescribeProducersRequest,
) -> Response {
    let log = |(topic, number): TopicPartition| -> Result<LogId, ErrorCode> {
        let known = turn.image.topics.get(&topic);
        let known = known.ok_or(ErrorCode::UnknownTopicOrPartition)?;
        let log = replicas.local(turn.image, known.id, number)?;
        let partition = replicas.partition(log);
        // A follower responds too, as in Kafka: tools compare the replicas to find a hanging transaction.
        let is_served = partition.serving().is_some() || partition.following().is_some();
        is_served
            .then_some(log)
            .ok_or_else(|| partition.unavailable())
    };
    let topics = once(&request.topics, |topic| &topic.name).map(|topic| {
        let rows = once(&topic.partition_indexes, |at| **at).map(|&partition_index| {
            let mut row = PartitionResponse {
                partition_index,
                ..PartitionResponse::default()
            };
            match log((topic.name.clone(), partition_index)) {
                Ok(log) => {
                    let state = replicas.partition(log).log();
                    row.active_producers = state.map(producers).unwrap_or_default();
                }
                Err(code) => {
                    let why =
                        format!("partition {partition_index} has no usable replica on this broker");
                    (row.error_code, row.error_message) = (code.code(), Some(why.into()));
                }
            }
            row
        });
        TopicResponse {
            name: topic.name.detach(),
            partitions: rows.collect(),
            ..TopicResponse::default()
        }
    });
    Response::DescribeProducers(DescribeProducersResponse {
        topics: topics.collect(),
        ..DescribeProducersResponse::default()
    })
}

fn producers(log: &Log) -> Vec<ProducerState> {
    let rows = log.producers.iter().map(|(producer_id, epoch, batches)| {
        let last = batches.last();
        let marked = log.producers.marked(producer_id);
        ProducerState {
            producer_id,
            producer_epoch: epoch.into(),
            last_sequence: last.map_or(-1, |last| last.last),
            last_timestamp: last.map_or(-1, |last| last.timestamp),
            coordinator_epoch: marked.map_or(-1, |marked| marked.coordinator_epoch),
            current_txn_start_offset: log.transactions.began(producer_id).unwrap_or(-1),
            ..ProducerState::default()
        }
    });
    rows.collect()
}
