//! ListOffsets: where a log starts and ends, and where a time begins in it.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use bytes::Bytes;

use crate::api::fetch::READ_COMMITTED;
use crate::api::once::repeated;
use crate::api::{Asked, Body, Response, check_epoch};
use crate::error::ErrorCode;
use crate::ids::{ConnId, LogId, Offset, ReadId, ReqId};
use crate::metadata::{Image, RemoteLog};
use crate::mutant::{self, Mutant};
use crate::output::{Note, Output};
use crate::records::{Said, check_stored, said};
use crate::remote::{RemoteDone, RemoteId, RemoteOp, RemoteRead, RemoteResult};
use crate::replica::{Partition, Replicas};
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::generated::list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic};
use crate::wire::generated::list_offsets_response::{
    ListOffsetsPartitionResponse, ListOffsetsTopicResponse,
};
use crate::wire::generated::{ListOffsetsRequest, ListOffsetsResponse};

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

/// The searches that read from the object store at a time. Consumers keep the other connections.
const MAX_REMOTE_SEARCHES: usize = 8;

/// How long a request without a timeout of its own waits for the object store (KIP-1075).
const REMOTE_TIMEOUT: Duration = Duration::from_secs(30);

/// Searches for times in logs, and the requests that wait for them. Equality and hash see how many there are.
#[derive(Clone, Debug, Default)]
pub(crate) struct Searches {
    requests: BTreeMap<ReqId, Searching>,
    reads: BTreeMap<ReadId, TimeSearch>,
    /// Reads from the object store that have not started.
    queued: VecDeque<(ReadId, RemoteRead)>,
    running_remote: usize,
}

/// A request some of whose partitions are being searched: all its answers but those.
#[derive(Clone, Debug)]
struct Searching {
    version: i16,
    response: ListOffsetsResponse,
    left: usize,
}

/// A search in one log.
#[derive(Clone, Debug)]
struct TimeSearch {
    request: ReqId,
    log: LogId,
    timestamp: i64,
    limit: Offset,
    place: (usize, usize),
}

/// An answer that needs no read, or the time to search for.
enum Found {
    Known { offset: Offset, epoch: i32 },
    Search { timestamp: i64, limit: Offset },
}

pub(crate) fn list_offsets(
    turn: &mut Turn<'_>,
    replicas: &Replicas,
    searches: &mut Searches,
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
                Ok((log, Found::Search { timestamp, limit })) => wanted.push(TimeSearch {
                    request: id,
                    log,
                    timestamp,
                    limit,
                    place: (topic_at, partition_at),
                }),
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
    if wanted.is_empty() {
        return turn.reply(id, reply(version, response));
    }
    let left = wanted.len();
    let searching = Searching {
        version,
        response,
        left,
    };
    searches.requests.insert(id, searching);
    for search in wanted {
        let partition = replicas.partition(search.log);
        let from = if partition.remote_end().is_some() {
            let timeout = u64::try_from(request.timeout_ms).ok().filter(|ms| *ms > 0);
            turn.arm(
                TimerId::Park(id),
                timeout.map_or(REMOTE_TIMEOUT, Duration::from_millis),
            );
            partition.start()
        } else {
            search.start(replicas)
        };
        searches.go_on(turn, replicas, search, from);
    }
}

/// Returns the version and the request by which a broker asks for the offsets of a timestamp, as a consumer would.
pub(crate) fn list_offsets_call(
    wanted: impl IntoIterator<Item = (crate::wire::Str, Vec<i32>)>,
    timestamp: i64,
    is_read_committed: bool,
) -> (i16, ListOffsetsRequest) {
    let topics = wanted.into_iter().map(|(name, numbers)| {
        let rows = numbers
            .into_iter()
            .map(|partition_index| ListOffsetsPartition {
                partition_index,
                current_leader_epoch: -1,
                timestamp,
            });
        ListOffsetsTopic {
            name,
            partitions: rows.collect(),
        }
    });
    let request = ListOffsetsRequest {
        replica_id: -1,
        isolation_level: is_read_committed.into(),
        topics: topics.collect(),
        ..ListOffsetsRequest::default()
    };
    (7, request)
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
    if replica == -1
        && asked.timestamp != EARLIEST
        && partition.hw() < leader.start
        && !mutant::is(Mutant::R24EndBeforeKnown)
    {
        // A new leader does not know yet how far the one before it told consumers that the log goes (KIP-207).
        return Err(if version >= TELLS_NOT_AVAILABLE {
            ErrorCode::OffsetNotAvailable
        } else {
            ErrorCode::LeaderNotAvailable
        });
    }
    // A consumer may see nothing above the high watermark, or what is certain; a replica, or a debugging consumer (-2), may.
    let is_time = asked.timestamp >= 0 && mutant::is(Mutant::T20TimeBeyondStable);
    let limit = match replica {
        -1 if isolation_level == READ_COMMITTED && !is_time => partition.stable(),
        -1 => partition.hw(),
        _ => log.end(),
    };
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
            let all = log.segments.iter().map(|segment| segment.max_timestamp);
            let greatest = if mutant::is(Mutant::GreatestTimeOfLast) {
                all.last()
            } else {
                all.chain(remote.iter().map(|segment| segment.max_timestamp))
                    .max()
            };
            match greatest.filter(|timestamp| *timestamp >= 0) {
                Some(timestamp) => Found::Search { timestamp, limit },
                None => known(-1, -1),
            }
        }
        timestamp => Found::Search { timestamp, limit },
    })
}

impl TimeSearch {
    /// Where the search begins: the index entry of the first segment that has the time.
    fn start(&self, replicas: &Replicas) -> Offset {
        let Some(log) = replicas.partition(self.log).log() else {
            return Offset::MAX;
        };
        let entry = log
            .segments
            .iter()
            .skip(usize::from(mutant::is(Mutant::TimeInLaterSegment)))
            .find_map(|segment| segment.near_timestamp(self.timestamp));
        entry.map_or(Offset::MAX, |entry| entry.offset.max(log.start()))
    }
}

impl Searches {
    /// The requests that wait.
    pub(crate) fn requests(&self) -> impl Iterator<Item = ReqId> + '_ {
        self.requests.keys().copied()
    }

    /// Reads on from `from`, or ends the search if nothing is there.
    fn go_on(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &Replicas,
        search: TimeSearch,
        from: Offset,
    ) {
        let tiered = replicas
            .get(search.log)
            .filter(|partition| partition.remote_end().is_some());
        if let Some(remote) = tiered.and_then(|partition| {
            partition.plan_remote_read(turn.image, from, Some(search.timestamp))
        }) {
            let read = turn.next_read();
            self.reads.insert(read, search);
            self.queued.push_back((read, remote));
            return self.start_remote(turn);
        }
        let from = if tiered.is_some() {
            from.max(search.start(replicas))
        } else {
            from
        };
        let most = turn.config.read_back_bytes;
        let log = replicas.get(search.log).and_then(Partition::log);
        let plan = log.and_then(|log| log.plan(search.log, log.go_on(from), search.limit, most));
        match plan {
            Some(plan) => {
                let read = turn.next_read();
                self.reads.insert(read, search);
                turn.push(Output::Read(read, plan));
            }
            None => self.end(turn, &search, Ok(None)),
        }
    }

    /// Bytes for a search came: the first record at or after the time answers it.
    pub(crate) fn on_read(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &Replicas,
        read: ReadId,
        mut bytes: Bytes,
    ) {
        let Some(search) = self.reads.remove(&read) else {
            return;
        };
        if !self.requests.contains_key(&search.request) && !mutant::is(Mutant::SearchForNobody) {
            // Who asked has gone away.
            return;
        }
        // The log may begin within a batch: what is below is deleted, and no consumer may be sent there.
        let start = replicas.get(search.log).map_or(0, Partition::start);
        let mut next = None;
        while let Some(batch) = check_stored(&bytes) {
            let header = *batch.header();
            let _ = bytes.split_to(header.len as usize);
            next = Some(header.end_offset());
            if header.max_timestamp < search.timestamp || header.count == 0 {
                continue;
            }
            let mut records = said(&batch).peekable();
            let is_late = |record: &Said| {
                let offset = header.base_offset.saturating_add(record.offset_delta);
                offset >= start && record.timestamp >= search.timestamp
            };
            let is_timeless = header.base_timestamp < 0;
            let hit = if records.peek().is_none() || is_timeless || mutant::is(Mutant::TimeOfBatch)
            {
                // Where a batch could not be unpacked, or its records have no time, its first offset is the answer, from which a consumer
                // misses nothing.
                (header.base_offset.max(start), header.max_timestamp)
            } else if let Some(record) = records.find(is_late) {
                let offset = header.base_offset.saturating_add(record.offset_delta);
                (offset, record.timestamp)
            } else {
                continue;
            };
            let hit = (hit.0, hit.1, header.leader_epoch);
            return self.end(turn, &search, Ok(Some(hit)));
        }
        match next {
            Some(next) => self.go_on(turn, replicas, search, next),
            // Nothing where something must be is not the same as nothing found.
            None => self.end(turn, &search, Err(ErrorCode::KafkaStorageError)),
        }
    }

    fn start_remote(&mut self, turn: &mut Turn<'_>) {
        while self.running_remote < turn.options.limit(MAX_REMOTE_SEARCHES)
            && let Some((read, remote)) = self.queued.pop_front()
        {
            self.running_remote += 1;
            turn.push(Output::Remote(
                RemoteId::Search(read),
                RemoteOp::Read(Box::new(remote)),
            ));
        }
    }

    /// Drops the queued reads of requests that have ended.
    fn drop_unwanted(&mut self) {
        self.queued.retain(|(read, _)| {
            let is_wanted = self
                .reads
                .get(read)
                .is_some_and(|search| self.requests.contains_key(&search.request));
            if !is_wanted {
                self.reads.remove(read);
            }
            is_wanted
        });
    }

    pub(crate) fn is_waiting(&self, id: ReqId) -> bool {
        self.requests.contains_key(&id)
    }

    /// Fails the searches that a request still waits for.
    pub(crate) fn time_out(&mut self, turn: &mut Turn<'_>, id: ReqId) {
        let late = Vec::from_iter(self.reads.extract_if(.., |_, search| search.request == id));
        for (_, search) in &late {
            self.end(turn, search, Err(ErrorCode::RequestTimedOut));
        }
        self.drop_unwanted();
    }

    /// Continues a search with a chunk from the object store.
    pub(crate) fn on_remote_read(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &Replicas,
        read: ReadId,
        result: RemoteResult,
    ) {
        self.running_remote -= 1;
        self.start_remote(turn);
        match result {
            Ok(RemoteDone::Records(records)) if records.batches.is_empty() => {
                if let Some(search) = self.reads.remove(&read) {
                    self.go_on(turn, replicas, search, records.end);
                }
            }
            Ok(RemoteDone::Records(records)) => self.on_read(turn, replicas, read, records.batches),
            failed => {
                let partition = self
                    .reads
                    .get(&read)
                    .and_then(|search| replicas.get(search.log));
                if let (Err(error), Some(partition)) = (failed, partition) {
                    turn.note(Note::RemoteFailed {
                        operation: "read",
                        folder: partition.folder(),
                        error,
                    });
                }
                self.on_read(turn, replicas, read, Bytes::new());
            }
        }
    }

    /// This broker does not serve a log any more that is searched.
    pub(crate) fn give_up(&mut self, turn: &mut Turn<'_>, log: LogId, code: ErrorCode) {
        let reads = self.reads.iter().filter(|(_, search)| search.log == log);
        let reads: Vec<ReadId> = reads.map(|(&read, _)| read).collect();
        for read in reads {
            if let Some(search) = self.reads.remove(&read) {
                self.end(turn, &search, Err(code));
            }
        }
    }

    /// Nobody listens any more on this connection.
    pub(crate) fn forget(&mut self, turn: &mut Turn<'_>, conn: ConnId) {
        for (id, _) in self.requests.extract_if(.., |id, _| id.conn == conn) {
            turn.timers.disarm(&TimerId::Park(id));
        }
        self.drop_unwanted();
    }

    /// Notes the offset, timestamp and epoch of what was found, if anything was, or why it cannot be known.
    fn end(
        &mut self,
        turn: &mut Turn<'_>,
        search: &TimeSearch,
        hit: Result<Option<(Offset, i64, i32)>, ErrorCode>,
    ) {
        let Some(searching) = self.requests.get_mut(&search.request) else {
            return;
        };
        let row = &mut searching.response.topics[search.place.0].partitions[search.place.1];
        match hit {
            Ok(Some((offset, timestamp, epoch))) => {
                row.offset = offset;
                row.timestamp = timestamp;
                row.leader_epoch = epoch;
            }
            Ok(None) => {}
            Err(code) => row.error_code = code.code(),
        }
        searching.left -= 1;
        if searching.left == 0
            && let Some(done) = self.requests.remove(&search.request)
        {
            turn.timers.disarm(&TimerId::Park(search.request));
            turn.reply(search.request, reply(done.version, done.response));
        }
    }
}

impl PartialEq for Searches {
    fn eq(&self, other: &Self) -> bool {
        (self.requests.len(), self.reads.len()) == (other.requests.len(), other.reads.len())
    }
}

impl Eq for Searches {}

impl Hash for Searches {
    fn hash<H: Hasher>(&self, state: &mut H) {
        (self.requests.len(), self.reads.len()).hash(state);
    }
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
