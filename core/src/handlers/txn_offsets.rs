//! TxnOffsetCommit: where a group is, as part of a producer's transaction (KIP-98, KIP-447).

use alloc::vec::Vec;

use super::offsets::{check_committer, check_topic, refuse_all, refused_topic};
use super::transactions::in_version;
use crate::coordinator::{Committer, Coordinators, Effects, Groups, Speaker};
use crate::error::ErrorCode;
use crate::handlers::admission;
use crate::protocol::{Asked, Body, Response};
use crate::records::build::Producer;
use crate::replica::ReplicaTable;
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use crate::wire::generated::offset_commit_response::OffsetCommitResponseTopic;
use crate::wire::generated::txn_offset_commit_request::TxnOffsetCommitRequestTopic;
use crate::wire::generated::txn_offset_commit_response::{
    TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
};
use crate::wire::generated::{TxnOffsetCommitRequest, TxnOffsetCommitResponse};

/// The first version of TxnOffsetCommit whose clients know `TransactionAbortable`.
const KNOWS_ABORTABLE: i16 = 4;

/// The first version of TxnOffsetCommit whose clients leave it to the broker to tell their coordinator of the group (KIP-890).
const ADDS_OFFSETS: i16 = 5;

/// The first version of TxnOffsetCommit in which topics have ids (KIP-1319).
const HAS_IDS: i16 = 6;

/// A version of OffsetCommit in which topics have names.
const BY_NAME: i16 = 9;

/// The first version of OffsetCommit in which topics have ids.
const BY_ID: i16 = 10;

/// Notes where a group is as part of a producer's transaction: it is there once that is committed (KIP-98, KIP-447).
pub(crate) fn txn_offset_commit(
    turn: &mut Turn<'_>,
    replicas: &mut ReplicaTable,
    coordinators: &mut Coordinators,
    asked: &Asked,
    request: TxnOffsetCommitRequest,
) {
    let producer = (request.producer_id, request.producer_epoch);
    let named: Vec<OffsetCommitRequestTopic> = request.topics.iter().map(named).collect();
    let log = coordinators.of(turn, replicas, &request.group_id);
    let admitted = log.map(|coordinator| coordinator.log).and_then(|log| {
        let state = replicas.partition(log).log();
        let known = state.and_then(|log| log.producers.epoch(producer.0));
        if known.is_some_and(|known| known > producer.1) {
            return Err(ErrorCode::InvalidProducerEpoch);
        }
        if replicas.needs_verification(log, producer) {
            return Ok(Some(log));
        }
        replicas
            .appender(log)
            .check_transaction(producer, true)
            .map(|()| None)
    });
    let refused = |code| {
        // That its coordinator is to be asked again is told to who produces in other words than here, where producers would give up for good.
        let code = match code {
            ErrorCode::NotEnoughReplicas => ErrorCode::CoordinatorNotAvailable,
            code => in_version(code, asked.version, KNOWS_ABORTABLE),
        };
        let topics = named.iter().map(|topic| refused_topic(topic, code));
        committed_in_transaction(topics.collect())
    };
    match admitted {
        Ok(None) => {}
        Ok(Some(log)) => {
            let otherwise = refused(ErrorCode::CoordinatorNotAvailable);
            let id = request.transactional_id.detach();
            let who = Speaker {
                id: &id,
                producer: producer.0,
                epoch: producer.1,
            };
            let body = Body::TxnOffsetCommit(detach(request));
            let who = (who, asked.version >= ADDS_OFFSETS);
            return admission::ask(turn, replicas, asked, who, &[log], (body, otherwise));
        }
        Err(code) => return turn.reply(asked.id, refused(code)),
    }
    let (image, most) = (turn.image, turn.config.offset_metadata_max_bytes as usize);
    let version = if asked.version < HAS_IDS {
        BY_NAME
    } else {
        BY_ID
    };
    let by = Committer {
        group: &request.group_id,
        member: &request.member_id,
        instance: request.group_instance_id.as_ref(),
        generation: request.generation_id_or_member_epoch,
        in_transaction: true,
    };
    let group = &request.group_id;
    let decided = coordinators.check_in_sync(turn, replicas, group);
    let decide = |groups: &mut Groups, fx: &mut Effects| {
        let code = check_committer(groups, image, &by, asked.version, &named, fx);
        if code != ErrorCode::None {
            fx.now.push((asked.id, refused(code)));
            return;
        }
        let mut offsets = Vec::new();
        let check = |topic| check_topic(image, version, topic, most, fx.wall, &mut offsets);
        let mut topics: Vec<_> = named.iter().map(check).collect();
        let producer = Producer {
            id: producer.0,
            epoch: producer.1,
            sequence: -1,
        };
        if !groups.commit_in(producer, &request.group_id.detach(), offsets, fx) {
            refuse_all(&mut topics, ErrorCode::InvalidCommitOffsetSize);
        }
        let response = committed_in_transaction(topics);
        fx.committed.push((asked.id, response));
    };
    let decided = decided.and_then(|()| coordinators.decide(turn, replicas, group, decide));
    if let Err(code) = decided {
        turn.reply(asked.id, refused(code));
    }
}

/// What a transaction commits in a topic, as if it were committed at once.
fn named(topic: &TxnOffsetCommitRequestTopic) -> OffsetCommitRequestTopic {
    let rows = topic.partitions.iter();
    let rows = rows.map(|row| OffsetCommitRequestPartition {
        partition_index: row.partition_index,
        committed_offset: row.committed_offset,
        committed_leader_epoch: row.committed_leader_epoch,
        committed_metadata: row.committed_metadata.clone(),
        ..OffsetCommitRequestPartition::default()
    });
    OffsetCommitRequestTopic {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: rows.collect(),
        ..OffsetCommitRequestTopic::default()
    }
}

/// Returns the response that rejects these topics.
pub(super) fn refused_topics(
    topics: &[TxnOffsetCommitRequestTopic],
    code: ErrorCode,
) -> TxnOffsetCommitResponse {
    response(
        topics
            .iter()
            .map(|topic| refused_topic(&named(topic), code))
            .collect(),
    )
}

fn committed_in_transaction(topics: Vec<OffsetCommitResponseTopic>) -> Response {
    Response::TxnOffsetCommit(response(topics))
}

fn response(topics: Vec<OffsetCommitResponseTopic>) -> TxnOffsetCommitResponse {
    let topics = topics.into_iter().map(|topic| {
        let rows = topic.partitions.iter();
        let rows = rows.map(|row| TxnOffsetCommitResponsePartition {
            partition_index: row.partition_index,
            error_code: row.error_code,
            ..TxnOffsetCommitResponsePartition::default()
        });
        TxnOffsetCommitResponseTopic {
            partitions: rows.collect(),
            name: topic.name,
            topic_id: topic.topic_id,
            ..TxnOffsetCommitResponseTopic::default()
        }
    });
    TxnOffsetCommitResponse {
        topics: topics.collect(),
        ..TxnOffsetCommitResponse::default()
    }
}

/// What waits must not pin the request's frame.
fn detach(mut request: TxnOffsetCommitRequest) -> TxnOffsetCommitRequest {
    for name in [
        &mut request.transactional_id,
        &mut request.group_id,
        &mut request.member_id,
    ] {
        *name = name.detach();
    }
    request.group_instance_id = request.group_instance_id.as_ref().map(Str::detach);
    for topic in &mut request.topics {
        topic.name = topic.name.detach();
        for row in &mut topic.partitions {
            row.committed_metadata = row.committed_metadata.as_ref().map(Str::detach);
        }
    }
    request
}
