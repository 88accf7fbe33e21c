//! ListOffsets: where a log starts and ends, and where a time begins in it.

mod search;

use alloc::vec::Vec;
use core::time::Duration;

use crate::error::ErrorCode;
use crate::handlers::check_epoch;
use crate::handlers::fetch::READ_COMMITTED;
use crate::handlers::once::repeated;
use crate::ids::Offset;
use crate::image::{Image, RemoteLog};
use crate::mutant;
use crate::protocol::{Asked, Body, Response};
use crate::replica::{Partition, ReplicaTable};
use crate::time::TimerId;
use crate::turn::{Owner, Read, Search, Turn};
use crate::wire::generated::list_offsets_request::ListOffsetsPartition;
use crate::wire::generated::list_offsets_response::{
    ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
};
use crate::wire::generated::{ListOffsetsRequest, ListOffsetsResponse};

pub(crate) use search::{fail_searches, on_searched};

/// Timestamps that stand for a position (KIP-79, KIP-734, KIP-405, KIP-1005).
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;
const MAX_TIMESTAMP: i64 = -3;
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
const EARLIEST_PENDING_UPLOAD: i64 = -6;

/// The first version whose clients may ask for it: as in Kafka, older ones are told that they cannot.
fn known_since(timestamp: i64) -> Option<i16> {
    match timestamp {
        LATEST | EARLIEST | 0.. => Some(1),
        MAX_TIMESTAMP => Some(7),
        EARLIEST_LOCAL => Some(8),
        LATEST_TIERED => Some(9),
        EARLIEST_PENDING_UPLOAD => Some(11),
        _ => None,
    }
}

/// The first version that tells leader epochs.
const TELLS_EPOCHS: i16 = 4;

/// The first version whose clients know `OffsetNotAvailable`.
const TELLS_NOT_AVAILABLE: i16 = 5;

/// How long a request without a timeout of its own waits for the object store (KIP-1075).
const REMOTE_TIMEOUT: Duration = Duration::from_secs(30);

/// An answer that needs no read, or the time to search for.
enum Found {
    Known { offset: Offset, epoch: i32 },
    Search { timestamp: i64, limit: Offset },
}

pub(crate) fn list_offsets(
    turn: &mut Turn<'_>,
    replicas: &ReplicaTable,
    asked: &Asked,
    request: &ListOffsetsRequest,
) {
    let Asked { id, version, .. } = *asked;
    let mut response = ListOffsetsResponse::default();
    let mut wanted = Vec::new();
    let rows = request.topics.iter().flat_map(|topic| {
        let rows = topic.partitions.iter();
        rows.map(|row| (&topic.name, row.partition_index))
    });
    let repeated = repeated(rows);
    for (topic_at, topic) in request.topics.iter().enumerate() {
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for (partition_at, row) in topic.partitions.iter().enumerate() {
            let found = if repeated.contains(&(&topic.name, row.partition_index)) {
                Err(ErrorCode::InvalidRequest)
            } else {
                let topic = turn.image.topics.get(&topic.name).map(|topic| topic.id);
                let log = topic
                    .ok_or(ErrorCode::UnknownTopicOrPartition)
                    .and_then(|topic| replicas.local(turn.image, topic, row.partition_index));
                log.and_then(|log| {
                    let partition = replicas.partition(log);
                    let reader = (request.replica_id, request.isolation_level);
                    Ok((log, find(turn.image, partition, version, row, reader)?))
                })
            };
            let mut answer = ListOffsetsPartitionResponse {
                partition_index: row.partition_index,
                ..ListOffsetsPartitionResponse::default()
            };
            match found {
                Ok((_, Found::Known { offset, epoch })) => {
                    answer.offset = offset;
                    answer.leader_epoch = epoch;
                }
                Ok((log, Found::Search { timestamp, limit })) => {
                    let (row, from) = ((topic_at, partition_at), replicas.partition(log).start());
                    let owner = Owner::Search(Search {
                        request: id,
                        row,
                        timestamp,
                    });
                    wanted.push(Read {
                        owner,
                        log,
                        from,
                        limit,
                    });
                }
                Err(code) => answer.error_code = code.code(),
            }
            partitions.push(answer);
        }
        response.topics.push(ListOffsetsTopicResponse {
            name: topic.name.detach(),
            partitions,
            ..ListOffsetsTopicResponse::default()
        });
    }
    let opening = request.topics.iter().find_map(|topic| {
        let id = turn.image.topics.get(&topic.name)?.id;
        let mut rows = topic.partitions.iter();
        rows.find_map(|row| replicas.about_to_lead(turn.image, turn.me(), id, row.partition_index))
    });
    if let Some(log) = opening.filter(|_| !turn.park.logs_open_slowly) {
        let mut request = request.clone();
        for topic in &mut request.topics {
            topic.name = topic.name.detach();
        }
        return turn.await_new_log(asked, log, Body::ListOffsets(request));
    }
    let is_tiered = |read: &Read| replicas.partition(read.log).remote_end().is_some();
    let has_deadline = wanted.iter().any(is_tiered);
    if search::start(turn, replicas, (id, version), response, wanted) && has_deadline {
        let timeout = u64::try_from(request.timeout_ms).ok().filter(|ms| *ms > 0);
        turn.arm(
            TimerId::Park(id),
            timeout.map_or(REMOTE_TIMEOUT, Duration::from_millis),
        );
    }
}

/// What can be said of a partition at once.
fn find(
    image: &Image,
    partition: &Partition,
    version: i16,
    asked: &ListOffsetsPartition,
    (replica, isolation_level): (i32, i8),
) -> Result<Found, ErrorCode> {
    if known_since(asked.timestamp).is_none_or(|first| version < first) {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let (leader, log) = partition.serving().ok_or_else(|| partition.unavailable())?;
    check_epoch(asked.current_leader_epoch, leader.epoch)?;
    if replica == -1 && asked.timestamp != EARLIEST && partition.is_end_unknown() {
        // A new leader does not know yet how far the one before it told consumers that the log goes (KIP-207).
        return Err(if version >= TELLS_NOT_AVAILABLE {
            ErrorCode::OffsetNotAvailable
        } else {
            ErrorCode::LeaderNotAvailable
        });
    }
    // A consumer may see nothing above the high watermark, or what is certain; a replica, or a debugging consumer (-2), may.
    let limit = match replica {
        -1 if isolation_level == READ_COMMITTED => partition.stable(),
        -1 => partition.hw(),
        _ => log.end(),
    };
    mutant!(T20TimeBeyondStable => limit = if replica == -1 && asked.timestamp >= 0 { partition.hw() } else { limit });
    let known = |offset: Offset, epoch: i32| Found::Known { offset, epoch };
    // The epochs of offsets below the local log are only in the object store.
    let at = |offset: Offset| {
        known(
            offset,
            if offset < log.start() {
                -1
            } else {
                log.epochs.at(offset).unwrap_or(leader.epoch)
            },
        )
    };
    let remote = image
        .remote_log(partition.topic_id, partition.number)
        .map_or(&[][..], RemoteLog::segments);
    Ok(match asked.timestamp {
        LATEST => known(limit, leader.epoch),
        EARLIEST => at(partition.start()),
        EARLIEST_LOCAL => at(partition.start().max(log.start())),
        LATEST_TIERED => remote.last().map_or_else(
            || known(-1, -1),
            |last| known(last.end - 1, last.last_epoch),
        ),
        EARLIEST_PENDING_UPLOAD => partition
            .next_upload_offset()
            .map_or_else(|| known(-1, -1), at),
        MAX_TIMESTAMP => {
            let local = log.segments.iter().map(|segment| segment.max_timestamp);
            let greatest = local
                .chain(remote.iter().map(|segment| segment.max_timestamp))
                .max();
            match greatest.filter(|timestamp| *timestamp >= 0) {
                Some(timestamp) => Found::Search { timestamp, limit },
                None => known(-1, -1),
            }
        }
        timestamp => Found::Search { timestamp, limit },
    })
}

/// The reply as `version` can express it.
fn reply(version: i16, mut response: ListOffsetsResponse) -> Response {
    if version < TELLS_EPOCHS {
        let rows = response.topics.iter_mut().flat_map(|t| &mut t.partitions);
        rows.for_each(|row| {
            row.leader_epoch = ListOffsetsPartitionResponse::default().leader_epoch
        });
    }
    Response::ListOffsets(response)
}
