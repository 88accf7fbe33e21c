//! ShareFetch and ShareAcknowledge on the wire: validates them for [`crate::share`], which decides and responds.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::ops::Range;
use core::time::Duration;

use crate::error::{ErrorCode, Reject};
use crate::handlers::fetch::MAX_RESPONSE_BYTES;
use crate::handlers::share_groups::{check_group, check_member};
use crate::ids::Offset;
use crate::protocol::Asked;
use crate::replica::ReplicaTable;
use crate::security::{Access, Operation, Resource};
use crate::share::{AckType, ShareRequest, SharedPartition, Shares, share_refused};
use crate::turn::{FetchLimits, Turn};
use crate::wire::generated::{ShareAcknowledgeRequest, ShareFetchRequest};
use crate::wire::{Str, Uuid};

/// The longest that a fetch waits for records.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// The `share_acquire_mode` in which `max_records` is a strict limit.
const RECORD_LIMIT: i8 = 1;

/// The fields that both requests have.
struct Fields<'a> {
    group: &'a Option<Str>,
    member: &'a Option<Str>,
    epoch: i32,
    partitions: Vec<SharedPartition>,
    forgotten: Vec<(Uuid, i32)>,
    fetch: Option<FetchLimits>,
}

pub(crate) fn share_fetch(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    shares: &mut Shares,
    asked: &Asked,
    request: &ShareFetchRequest,
) {
    let partitions = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|row| SharedPartition {
            key: (topic.topic_id, row.partition_index),
            acks: acks(
                row.acknowledgement_batches.iter().map(|one| {
                    (
                        one.first_offset,
                        one.last_offset,
                        &one.acknowledge_types[..],
                    )
                }),
                request.is_renew_ack,
            ),
        })
    });
    let partitions = Vec::from_iter(partitions);
    let has_acks = partitions
        .iter()
        .any(|one| !one.acks.as_ref().is_ok_and(Vec::is_empty));
    let limits = [
        request.max_wait_ms,
        request.min_bytes,
        request.max_bytes,
        request.max_records,
    ];
    let fault = if request.share_session_epoch == 0 && has_acks {
        Some("a request that opens a session cannot have acknowledgements")
    } else {
        (request.is_renew_ack && limits != [0; 4])
            .then_some("a request that renews locks cannot fetch records")
    };
    if let Some(why) = fault {
        return turn.reply(
            asked.id,
            share_refused(true, ErrorCode::InvalidRequest, Some(why.into())),
        );
    }
    let [max_wait_ms, min_bytes, max_bytes, max_records] =
        limits.map(|limit| limit.max(0).unsigned_abs());
    let max_bytes = max_bytes.min(MAX_RESPONSE_BYTES.unsigned_abs());
    let forgotten = request.forgotten_topics_data.iter().flat_map(|topic| {
        topic
            .partitions
            .iter()
            .map(|&number| (topic.topic_id, number))
    });
    let fetch = Some(FetchLimits {
        max_wait: Duration::from_millis(max_wait_ms.into()).min(MAX_WAIT),
        min_bytes: min_bytes.min(max_bytes),
        max_bytes,
        // As in Kafka, such a fetch does not even get a first batch.
        max_records: if max_bytes == 0 { 0 } else { max_records },
        is_record_limit: request.share_acquire_mode == RECORD_LIMIT,
    });
    let fields = Fields {
        group: &request.group_id,
        member: &request.member_id,
        epoch: request.share_session_epoch,
        partitions,
        forgotten: forgotten.collect(),
        fetch,
    };
    submit(turn, replicas, shares, asked, fields);
}

pub(crate) fn share_acknowledge(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    shares: &mut Shares,
    asked: &Asked,
    request: &ShareAcknowledgeRequest,
) {
    if request.share_session_epoch == 0 {
        return turn.reply(
            asked.id,
            share_refused(
                false,
                ErrorCode::InvalidShareSessionEpoch,
                Some("only ShareFetch opens a session".into()),
            ),
        );
    }
    let partitions = request.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|row| SharedPartition {
            key: (topic.topic_id, row.partition_index),
            acks: acks(
                row.acknowledgement_batches.iter().map(|one| {
                    (
                        one.first_offset,
                        one.last_offset,
                        &one.acknowledge_types[..],
                    )
                }),
                request.is_renew_ack,
            ),
        })
    });
    let fields = Fields {
        group: &request.group_id,
        member: &request.member_id,
        epoch: request.share_session_epoch,
        partitions: partitions.collect(),
        forgotten: Vec::new(),
        fetch: None,
    };
    submit(turn, replicas, shares, asked, fields);
}

fn submit(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    shares: &mut Shares,
    asked: &Asked,
    fields: Fields<'_>,
) {
    let (group, member) = (
        fields.group.clone().unwrap_or_default(),
        fields.member.clone().unwrap_or_default(),
    );
    let mut seen = BTreeSet::new();
    let checked = check_group(&group)
        .and_then(|()| check_member(&member))
        .and_then(|()| {
            let is_unique = fields.partitions.iter().all(|one| seen.insert(one.key));
            is_unique.then_some(()).ok_or_else(|| {
                Reject::new(
                    ErrorCode::InvalidRequest,
                    "the request names a partition twice",
                )
            })
        });
    if let Err(reject) = checked {
        return turn.reply(
            asked.id,
            share_refused(fields.fetch.is_some(), reject.code, reject.into_message()),
        );
    }
    let (config, image, client) = (turn.config, turn.image, &asked.client);
    let access = Access::new(
        config.authorizer.as_ref(),
        turn.has_caught_up.then_some(&image.security),
        &client.identity,
        &client.host,
    );
    let request = ShareRequest {
        id: asked.id,
        listener: client.listener,
        group: &group,
        member: &member,
        epoch: fields.epoch,
        partitions: fields.partitions,
        forgotten: fields.forgotten,
        fetch: fields.fetch,
        may_read: &|topic| access.allows(Operation::Read, Resource::Topic, topic),
    };
    shares.on_request(turn, replicas, request);
}

/// Converts acknowledgement batches, each with one type or one type per offset, into runs of one type.
fn acks<'a>(
    batches: impl Iterator<Item = (Offset, Offset, &'a [i8])>,
    may_renew: bool,
) -> Result<Vec<(Range<Offset>, AckType)>, ErrorCode> {
    let mut runs: Vec<(Range<Offset>, AckType)> = Vec::new();
    for (first, last, types) in batches {
        let is_in_order = runs.last().map_or(0, |(run, _)| run.end) <= first
            && first <= last
            && last < Offset::MAX;
        if !is_in_order || types.len() != 1 && types.len() as i64 != last - first + 1 {
            return Err(ErrorCode::InvalidRequest);
        }
        let mut start = first;
        for run in types.chunk_by(i8::eq) {
            let kind = match run[0] {
                0 => AckType::Gap,
                1 => AckType::Accept,
                2 => AckType::Release,
                3 => AckType::Reject,
                4 if may_renew => AckType::Renew,
                _ => return Err(ErrorCode::InvalidRequest),
            };
            let end = if types.len() == 1 {
                last + 1
            } else {
                start + run.len() as i64
            };
            runs.push((start..end, kind));
            start = end;
        }
    }
    Ok(runs)
}
