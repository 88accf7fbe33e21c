//! ShareFetch and ShareAcknowledge on the wire: validation, and the responses. [`crate::share`] decides.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::ops::Range;
use core::time::Duration;

use bytes::Bytes;

use crate::api::fetch::MAX_RESPONSE_BYTES;
use crate::api::share_groups::{check_group, check_member, message_of};
use crate::api::{Asked, FetchReply, RecordsResponse, Reply, Response};
use crate::controller::Reject;
use crate::coordinator::by_topic;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Offset, ReqId};
use crate::output::Output;
use crate::replica::Replicas;
use crate::security::{Access, Operation, Resource};
use crate::share::{AckType, FetchLimits, ShareRequest, SharedPartition, Shares};
use crate::turn::Turn;
use crate::wire::generated::{
    ShareAcknowledgeRequest, ShareAcknowledgeResponse, ShareFetchRequest, ShareFetchResponse,
    share_acknowledge_response as ack, share_fetch_response as fetch,
};
use crate::wire::{Records, Str, Uuid};

/// The longest that a fetch waits for records.
const MAX_WAIT: Duration = Duration::from_secs(60);

/// The `share_acquire_mode` in which `max_records` is a strict limit.
const RECORD_LIMIT: i8 = 1;

/// The part of a response that is about one partition.
pub(crate) struct ShareRow {
    pub(crate) key: (Uuid, i32),
    pub(crate) error: ErrorCode,
    pub(crate) ack_error: ErrorCode,
    pub(crate) records: Option<(Records, Vec<fetch::AcquiredRecords>)>,
}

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
    replicas: &Replicas,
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
    replicas: &Replicas,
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
    replicas: &Replicas,
    shares: &mut Shares,
    asked: &Asked,
    fields: Fields<'_>,
) {
    let (group, member) = (
        fields.group.clone().unwrap_or_default(),
        fields.member.clone().unwrap_or_default(),
    );
    let mut seen = BTreeSet::new();
    let checked = check_group(turn.image, &group)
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
            share_refused(fields.fetch.is_some(), reject.code, message_of(reject)),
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

/// Returns the response that rejects a whole ShareFetch, or a whole ShareAcknowledge.
pub(crate) fn share_refused(
    is_fetch: bool,
    code: ErrorCode,
    error_message: Option<Str>,
) -> Response {
    let error_code = code.code();
    if is_fetch {
        Response::ShareFetch(ShareFetchResponse {
            error_code,
            error_message,
            ..Default::default()
        })
    } else {
        Response::ShareAcknowledge(ShareAcknowledgeResponse {
            error_code,
            error_message,
            ..Default::default()
        })
    }
}

/// Finds the leaders that a response points to (KIP-951).
struct Leaders<'a, 't> {
    turn: &'a Turn<'t>,
    listener: u16,
    named: BTreeSet<BrokerId>,
}

impl Leaders<'_, '_> {
    /// Returns the id and the epoch of a row's leader if that is another broker, and otherwise -1 for both.
    fn of(&mut self, row: &ShareRow) -> (i32, i32) {
        let has_moved = [row.error, row.ack_error].contains(&ErrorCode::NotLeaderOrFollower);
        let placed = self
            .turn
            .image
            .partition(row.key.0, row.key.1)
            .filter(|_| has_moved);
        let Some((leader, epoch)) = placed
            .and_then(|placed| Some((placed.leader?, placed.leader_epoch)))
            .filter(|(leader, _)| *leader != self.turn.me())
        else {
            return (-1, -1);
        };
        self.named.insert(leader);
        (leader.0, epoch)
    }

    fn endpoints<T>(&self, endpoint: fn(i32, Str, i32, Option<Str>) -> T) -> Vec<T> {
        let known = self.named.iter().filter_map(|&id| {
            Some((
                id,
                self.turn.endpoint(id, self.listener)?,
                self.turn.image.brokers.get(&id)?,
            ))
        });
        known
            .map(|(id, at, broker)| {
                endpoint(id.0, at.host.clone(), at.port.into(), broker.rack.clone())
            })
            .collect()
    }
}

/// Answers a ShareFetch. `rows` are in the order of their keys, and their records refer to the plans of `reply`.
pub(crate) fn reply_share_fetch(
    turn: &mut Turn<'_>,
    id: ReqId,
    listener: u16,
    lock_ms: i32,
    rows: Vec<ShareRow>,
    mut reply: FetchReply<ShareFetchResponse>,
) {
    let mut leaders = Leaders {
        turn,
        listener,
        named: BTreeSet::new(),
    };
    let rows = rows.into_iter().map(|row| {
        let (leader_id, leader_epoch) = leaders.of(&row);
        let (records, acquired_records) = row
            .records
            .unwrap_or((Records::Inline(Bytes::new()), Vec::new()));
        let data = fetch::PartitionData {
            partition_index: row.key.1,
            error_code: row.error.code(),
            acknowledge_error_code: row.ack_error.code(),
            current_leader: fetch::LeaderIdAndEpoch {
                leader_id,
                leader_epoch,
            },
            records: Some(records),
            acquired_records,
            ..Default::default()
        };
        (row.key.0, data)
    });
    reply.response = ShareFetchResponse {
        acquisition_lock_timeout_ms: lock_ms,
        responses: by_topic(rows)
            .into_iter()
            .map(
                |(topic_id, partitions)| fetch::ShareFetchableTopicResponse {
                    topic_id,
                    partitions,
                },
            )
            .collect(),
        node_endpoints: leaders.endpoints(|node_id, host, port, rack| fetch::NodeEndpoint {
            node_id,
            host,
            port,
            rack,
        }),
        ..Default::default()
    };
    turn.push(Output::Reply(id, Reply::ShareFetch(reply)));
}

/// Answers a ShareAcknowledge. `rows` are in the order of their keys.
pub(crate) fn reply_share_acknowledge(
    turn: &mut Turn<'_>,
    id: ReqId,
    listener: u16,
    lock_ms: i32,
    rows: &[ShareRow],
) {
    let mut leaders = Leaders {
        turn,
        listener,
        named: BTreeSet::new(),
    };
    let rows = rows.iter().map(|row| {
        let (leader_id, leader_epoch) = leaders.of(row);
        let current_leader = ack::LeaderIdAndEpoch {
            leader_id,
            leader_epoch,
        };
        (
            row.key.0,
            ack::PartitionData {
                partition_index: row.key.1,
                error_code: row.ack_error.code(),
                error_message: None,
                current_leader,
            },
        )
    });
    let response = ShareAcknowledgeResponse {
        acquisition_lock_timeout_ms: lock_ms,
        responses: by_topic(rows)
            .into_iter()
            .map(
                |(topic_id, partitions)| ack::ShareAcknowledgeTopicResponse {
                    topic_id,
                    partitions,
                },
            )
            .collect(),
        node_endpoints: leaders.endpoints(|node_id, host, port, rack| ack::NodeEndpoint {
            node_id,
            host,
            port,
            rack,
        }),
        ..Default::default()
    };
    turn.reply(id, Response::ShareAcknowledge(response));
}

impl RecordsResponse for ShareFetchResponse {
    fn rows(&mut self) -> impl Iterator<Item = (&mut i16, &mut Option<Records>)> {
        let rows = self
            .responses
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions);
        rows.map(|row| (&mut row.error_code, &mut row.records))
    }

    fn throttle_time_ms(&mut self) -> &mut i32 {
        &mut self.throttle_time_ms
    }

    /// A client would report acquired offsets without records as gaps, which would archive them. Their locks expire instead.
    fn finish(&mut self, _: i16) {
        for row in self
            .responses
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions)
        {
            if matches!(&row.records, Some(Records::Inline(bytes)) if bytes.is_empty())
                || matches!(row.records, Some(Records::External { len: 0, .. }))
            {
                row.acquired_records.clear();
            }
        }
    }
}
