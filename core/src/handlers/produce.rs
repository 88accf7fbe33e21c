//! Produce: append, and park the reply until the records are as safe as was asked for.

use alloc::vec::Vec;
use core::time::Duration;

use crate::coordinator::Speaker;
use crate::effect::Effect;
use crate::error::ErrorCode;
use crate::handlers::admission;
use crate::handlers::transactions::in_version;
use crate::ids::LogId;
use crate::image::Image;
use crate::mutant;
use crate::protocol::{Asked, Body, Produce, ProducePartition, Reply, Response};
use crate::replica::{Accepted, Acks, Rejected, ReplicaTable};
use crate::time::TimerId;
use crate::turn::{Parked, Slot, Slots, Turn, Until};
use crate::wire::generated::ProduceResponse;
use crate::wire::generated::produce_response::{
    BatchIndexAndErrorMessage, LeaderIdAndEpoch, PartitionProduceResponse, TopicProduceResponse,
};
use crate::wire::{Str, Uuid};

/// The first version that tells who leads instead (KIP-951).
const TELLS_LEADER: i16 = 10;

/// The first version whose clients know `TransactionAbortable`.
const KNOWS_ABORTABLE: i16 = 11;

/// The first version whose clients leave it to the broker to tell their coordinator what they write to (KIP-890).
const ADDS_PARTITIONS: i16 = 12;

/// Explains the driver's refusal of a batch that was small enough as the client sent it.
const TOO_LARGE_INSIDE: &str = "the batch decompresses to more than the broker's log.decompressed.batch.max.bytes, or exceeds \
    max.message.bytes in the topic's compression.type";

const READ_ONLY: &str = "the topic is a read-only mirror until `highwater mirror promote`";

pub(crate) fn produce(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    asked: &Asked,
    request: Produce,
) {
    let Asked { id, version, .. } = *asked;
    if let Some(log) = awaited_log(turn, replicas, asked, &request) {
        return turn.await_new_log(asked, log, Body::Produce(request));
    }
    let Some(request) = admitted(turn, replicas, asked, request) else {
        return;
    };
    let waits_for_isr = turn.config.acks_one_waits_for_isr && turn.image.has_safe_defaults();
    let acks = Acks::parse(if request.acks == 1 && waits_for_isr {
        -1
    } else {
        request.acks
    });
    let is_named = request.transactional_id.is_some();
    let who = is_named.then(|| writer(&request)).flatten();
    let mut slots = Vec::new();
    let mut refused = false;
    let mut responses = Vec::with_capacity(request.topics.len());
    for (topic_at, topic) in request.topics.into_iter().enumerate() {
        let resolved = turn.image.resolve(version >= 13, &topic.name, topic.id);
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        slots.reserve(topic.partitions.len());
        for (partition_at, partition) in topic.partitions.into_iter().enumerate() {
            let index = partition.index;
            let is_too_large_inside = partition.batch == Err(ErrorCode::MessageTooLarge);
            let result = match (acks, in_transaction(&partition)) {
                (None, _) => Err(ErrorCode::InvalidRequiredAcks.into()),
                // As Kafka says it: nobody may write for a transaction that is not named.
                (_, Some(_)) if !is_named => {
                    Err(ErrorCode::TransactionalIdAuthorizationFailed.into())
                }
                (_, Some(by)) if Some(by) != who => Err(ErrorCode::InvalidProducerIdMapping.into()),
                (Some(acks), _) => produce_one(turn, replicas, resolved, partition, acks, version),
            };
            refused |= result.is_err();
            if let Ok(Accepted {
                wait_for: Some(mark),
                ..
            }) = result
            {
                slots.push(Slot {
                    mark,
                    place: (topic_at, partition_at),
                    stored: mark.end <= replicas.partition(mark.log).stored(),
                    open: true,
                });
            }
            let mut row = row(turn.image, version, resolved, index, result);
            if is_too_large_inside && row.error_code == ErrorCode::MessageTooLarge.code() {
                row.error_message = Some(Str::from_static(TOO_LARGE_INSIDE));
            }
            partitions.push(row);
        }
        // An answer that waits, be it for a client that does not read it, must not pin the request's frame.
        responses.push(TopicProduceResponse {
            name: topic.name.detach(),
            topic_id: topic.id,
            partition_responses: partitions,
            ..TopicProduceResponse::default()
        });
    }
    let response = ProduceResponse {
        responses,
        ..ProduceResponse::default()
    };
    mutant!(LaterTopicsNotAwaited => slots.retain(|slot| slot.place.0 == 0));
    let is_complete = slots.is_empty();
    mutant!(AckBeforeAppend => is_complete = true);
    if acks == Some(Acks::None) {
        if refused {
            // It would go on sending here what another broker takes.
            turn.refuse_in_silence(id);
        } else {
            turn.push(Effect::Reply(id, Reply::Nothing));
        }
    } else if is_complete {
        turn.reply(id, Response::Produce(response));
    } else {
        let wait = Duration::from_millis(request.timeout_ms.max(0) as u64);
        // As in Kafka, the timeout is for followers: it runs once this broker has stored what it is to store, and
        // what is stored here alone has none.
        let slots = Slots::new(slots);
        let has_timeout = slots.wait_for_others();
        if has_timeout {
            turn.arm(TimerId::Park(id), wait);
        }
        let parked = Parked::Produce {
            response,
            slots,
            wait,
        };
        turn.park.put(id, parked);
    }
}

/// Returns the log to wait for if the request writes only to topics whose logs are still being created: the metadata
/// already names this broker as leader. Later produces on the connection wait too, to keep their order.
fn awaited_log(
    turn: &Turn<'_>,
    replicas: &ReplicaTable,
    asked: &Asked,
    request: &Produce,
) -> Option<LogId> {
    if turn.park.awaits_new_log()
        && let Some(&Until::LogOpened(log)) = turn.park.unhandled_produce(asked.id)
    {
        return Some(log);
    }
    if turn.park.logs_open_slowly {
        return None;
    }
    // A request that also writes to an established topic does not wait, because that would delay healthy partitions.
    request.topics.iter().try_fold(None, |first, topic| {
        let id = turn
            .image
            .resolve(asked.version >= 13, &topic.name, topic.id)
            .ok()?;
        let mut partitions = topic.partitions.iter();
        let log = partitions
            .find_map(|row| replicas.about_to_lead(turn.image, turn.me(), id, row.index))?;
        Some(first.or(Some(log)))
    })?
}

/// The producer (id and epoch) of what is written to a partition, if that is part of a transaction.
fn in_transaction(partition: &ProducePartition) -> Option<(i64, i16)> {
    let header = partition.batch.as_ref().ok()?.header();
    let by = (header.producer_id, header.producer_epoch);
    header.is_transactional().then_some(by)
}

/// Who writes in the transaction of a request. That is one producer, as in Kafka, whoever else's batches are in it: its coordinator is asked once.
fn writer(request: &Produce) -> Option<(i64, i16)> {
    let partitions = request.topics.iter().flat_map(|topic| &topic.partitions);
    partitions.into_iter().find_map(in_transaction)
}

/// The request, if the coordinator has said of each partition whether its transaction writes there. Otherwise that is asked, and the request comes
/// again; and so do those behind it, for a producer's batches are taken in their order.
fn admitted(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    asked: &Asked,
    request: Produce,
) -> Option<Produce> {
    // Of what is refused anyway nobody is asked: the word would stay.
    let id = request.transactional_id.as_ref();
    let Some(id) = id
        .filter(|_| Acks::parse(request.acks).is_some())
        .map(Str::detach)
    else {
        return Some(request);
    };
    let before = turn.park.unhandled_produce(asked.id).cloned();
    let unheard = unheard(turn.image, replicas, asked.version, &request);
    if before.is_none() && unheard.is_none() {
        return Some(request);
    }
    let refused = refused(turn.image, asked.version, &request);
    let body = Body::Produce(Produce {
        transactional_id: Some(id.clone()),
        ..request
    });
    let request = (body, refused);
    match (before, unheard) {
        (None, Some(((producer, epoch), logs))) => {
            let who = Speaker {
                id: &id,
                producer,
                epoch,
            };
            let who = (who, asked.version >= ADDS_PARTITIONS);
            admission::ask(turn, replicas, asked, who, &logs, request);
        }
        (before, _) => admission::wait(turn, asked, before?, request),
    }
    None
}

/// A producer in the request of whom its coordinator has yet to say whether its transaction writes to these logs.
fn unheard(
    image: &Image,
    replicas: &ReplicaTable,
    version: i16,
    request: &Produce,
) -> Option<((i64, i16), Vec<LogId>)> {
    let who = writer(request)?;
    let mut unheard = Vec::new();
    for topic in &request.topics {
        let Ok(id) = image.resolve(version >= 13, &topic.name, topic.id) else {
            continue;
        };
        for partition in &topic.partitions {
            let log = replicas.local(image, id, partition.index);
            let by = in_transaction(partition);
            unheard.extend(
                log.ok()
                    .filter(|log| by == Some(who) && replicas.needs_verification(*log, who)),
            );
        }
    }
    (!unheard.is_empty()).then_some((who, unheard))
}

/// Returns the response that rejects every partition with `code`.
fn refused(image: &Image, version: i16, request: &Produce) -> Response {
    let topics = request.topics.iter().map(|topic| {
        let rows = topic.partitions.iter().map(|partition| {
            let code = ErrorCode::NotEnoughReplicas.into();
            let topic = image.resolve(version >= 13, &topic.name, topic.id);
            row(image, version, topic, partition.index, Err(code))
        });
        TopicProduceResponse {
            name: topic.name.detach(),
            topic_id: topic.id,
            partition_responses: rows.collect(),
            ..TopicProduceResponse::default()
        }
    });
    Response::Produce(ProduceResponse {
        responses: topics.collect(),
        ..ProduceResponse::default()
    })
}

/// Appends one partition's batch.
fn produce_one(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    topic: Result<Uuid, ErrorCode>,
    produced: ProducePartition,
    acks: Acks,
    version: i16,
) -> Result<Accepted, Rejected> {
    let id = replicas.local(turn.image, topic?, produced.index)?;
    replicas.appender(id).append_from_client(
        turn,
        produced.batch?,
        acks,
        version >= ADDS_PARTITIONS,
    )
}

fn row(
    image: &Image,
    version: i16,
    topic: Result<Uuid, ErrorCode>,
    index: i32,
    result: Result<Accepted, Rejected>,
) -> PartitionProduceResponse {
    let Rejected { code, records } = match result {
        Ok(produced) => {
            return PartitionProduceResponse {
                index,
                base_offset: produced.base_offset,
                log_start_offset: produced.log_start,
                log_append_time_ms: produced.append_time,
                ..PartitionProduceResponse::default()
            };
        }
        Err(refused) => refused,
    };
    let code = in_version(code, version, KNOWS_ABORTABLE);
    let mut response = PartitionProduceResponse {
        index,
        error_code: code.code(),
        base_offset: -1,
        error_message: (!records.is_empty()).then(|| Str::from_static(what_is_wrong(code))),
        record_errors: records.into_iter().map(at_fault).collect(),
        ..Default::default()
    };
    if code == ErrorCode::PolicyViolation {
        response.error_message = Some(Str::from_static(READ_ONLY));
    }
    let moved = code == ErrorCode::NotLeaderOrFollower && version >= TELLS_LEADER;
    let partition = topic.ok().and_then(|topic| image.partition(topic, index));
    if let Some(partition) = partition.filter(|_| moved) {
        response.current_leader = LeaderIdAndEpoch {
            leader_id: partition.leader.map_or(-1, |leader| leader.0),
            leader_epoch: partition.leader_epoch,
            ..LeaderIdAndEpoch::default()
        };
    }
    response
}

/// Says of a partition's answer what is wrong with the records that it names.
fn what_is_wrong(code: ErrorCode) -> &'static str {
    if code == ErrorCode::InvalidTimestamp {
        "a record timestamp is out of range: see the topic's message.timestamp.before.max.ms and message.timestamp.after.max.ms"
    } else {
        "a compacted topic cannot accept a record without a key"
    }
}

/// A record for which its batch is refused.
fn at_fault(batch_index: i32) -> BatchIndexAndErrorMessage {
    BatchIndexAndErrorMessage {
        batch_index,
        batch_index_error_message: None,
    }
}
