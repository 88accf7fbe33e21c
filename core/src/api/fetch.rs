//! Fetch: plans for what can be read, or a place in the park until there is enough (KIP-74).

mod racks;
mod remote;
mod throttle;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use crate::api::once::fetch_once;
use crate::api::{Asked, Origin};
use crate::config::Config;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, ConnId, LogId, Offset, ReqId};
use crate::log::{Aborted, Log, ReadPlan, Unlisted};
use crate::metadata::Image;
use crate::mutant::{self, Mutant};
use crate::replica::{NEXT, Partition, Replicas, has_more, is_tail_unverifiable, parts};
use crate::time::TimerId;
use crate::turn::Turn;
use crate::waiting::{Parked, Watch, Watched};
use crate::wire::generated::fetch_request::FetchPartition;
use crate::wire::generated::fetch_response::{
    AbortedTransaction, EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch, PartitionData,
};
use crate::wire::generated::{FetchRequest, FetchResponse};
use crate::wire::{Message, Records, Uuid};
use racks::RackConsumer;
use remote::RemoteNeeds;
pub(crate) use remote::{RemoteReads, on_remote_chunk, on_remote_reads_timer};

/// The longest that a fetch waits, whatever it says. Clients wait for half a second, and it is not noticed before its end that one has gone which has
/// said more meanwhile.
const LONGEST_WAIT: Duration = Duration::from_secs(300);

/// The first version that tells who leads instead (KIP-951).
const TELLS_LEADER: i16 = 12;

/// The first version whose clients retry after KAFKA_STORAGE_ERROR.
const KNOWS_STORAGE_ERROR: i16 = 6;

/// `isolation_level` of who wants only what is committed.
pub(super) const READ_COMMITTED: i8 = 1;

/// An id that no broker has.
const NOBODY: i32 = i32::MAX;

/// A fetch's answer: a response in which `Records::External { token }` stands for the bytes that `plans[token]`
/// yields.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct FetchReply<R = FetchResponse> {
    /// The response, all but the record bytes.
    pub response: R,
    /// Where the record bytes are.
    pub plans: Vec<ReadPlan>,
    /// Record bytes at most, over all plans; a first batch may be larger.
    pub max_bytes: u32,
}

/// A response whose record bytes the driver reads from the logs.
pub trait RecordsResponse: Message {
    /// Returns the error code and the records of each partition.
    fn rows(&mut self) -> impl Iterator<Item = (&mut i16, &mut Option<Records>)>;

    /// Returns the response's `throttle_time_ms`.
    fn throttle_time_ms(&mut self) -> &mut i32;

    /// Makes the last changes, after the driver has set the errors and the lengths of the records.
    fn finish(&mut self, version: i16);
}

impl RecordsResponse for FetchResponse {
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

    fn finish(&mut self, version: i16) {
        for (code, _) in self.rows().filter(|_| version < KNOWS_STORAGE_ERROR) {
            if *code == ErrorCode::KafkaStorageError.code() {
                *code = ErrorCode::NotLeaderOrFollower.code();
            }
        }
    }
}

impl FetchReply {
    /// Tells of no partition, but perhaps why.
    fn nothing(code: ErrorCode) -> Self {
        let response = FetchResponse {
            error_code: code.code(),
            ..FetchResponse::default()
        };
        Self {
            response,
            plans: Vec::new(),
            max_bytes: 0,
        }
    }

    /// Lists aborted transactions that only files knew, by the numbers of the plans whose [`ReadPlan::unlisted`] led there.
    pub fn list(&mut self, found: &BTreeMap<usize, Vec<Aborted>>) {
        let topics = self.response.responses.iter_mut();
        for row in topics.flat_map(|topic| &mut topic.partitions) {
            if let Some(Records::External { token, .. }) = &row.records
                && let Some(aborted) = found.get(&(*token as usize))
            {
                let ReadPlan { from, unlisted, .. } = &self.plans[*token as usize];
                let counts = |one: &&Aborted| one.last >= *from && one.first < unlisted.upto;
                let listed = row.aborted_transactions.get_or_insert_default();
                listed.extend(aborted.iter().filter(counts).copied().map(passed_over));
                listed.sort_by_key(|one| one.first_offset);
            }
        }
    }
}

impl<R: RecordsResponse> FetchReply<R> {
    /// What these plans yield is not read: their partitions say the codes instead. The other plans move up.
    pub fn refuse(&mut self, refused: &BTreeMap<usize, ErrorCode>) {
        if refused.is_empty() {
            return;
        }
        let mut left = 0..;
        let number = |plan| {
            (!refused.contains_key(&plan))
                .then(|| left.next())
                .flatten()
        };
        let moved: Vec<Option<u32>> = (0..self.plans.len()).map(number).collect();
        for (error_code, records) in self.response.rows() {
            let Some(Records::External { token, .. }) = records else {
                continue;
            };
            let plan = *token as usize;
            match moved[plan] {
                Some(number) => *token = number,
                None => {
                    *error_code = refused[&plan].code();
                    *records = Some(Records::Inline(bytes::Bytes::new()));
                }
            }
        }
        let mut stays = moved.iter().map(Option::is_some);
        self.plans.retain(|_| stays.next() == Some(true));
    }
}

/// Record bytes that a client is given at most, whatever it asks for: Kafka's `fetch.max.bytes`.
pub(super) const MAX_RESPONSE_BYTES: i32 = 55 << 20;

/// A fetch that could be answered now.
struct Ready {
    reply: FetchReply,
    /// Bytes that it would carry, about.
    bytes: u64,
    /// Something in it must not wait: an error.
    urgent: bool,
    logs: Vec<Watch>,
    remote: RemoteNeeds,
}

impl Ready {
    /// Answers a consumer.
    fn send(self, turn: &mut Turn<'_>, replicas: &Replicas, id: ReqId) {
        self.remote.on_response(turn, replicas);
        turn.reply_fetch(id, self.reply);
    }

    /// True if a fetch that wants so many bytes is answered with it at once.
    fn is_enough(&self, min_bytes: i32) -> bool {
        self.urgent || self.bytes >= wanted(min_bytes)
    }
}

/// Bytes, as a request says them.
fn wanted(bytes: i32) -> u64 {
    bytes.max(0).unsigned_abs().into()
}

/// About how many bytes of a log there are for who asks so, and may read up to `limit`.
fn bytes_for(log: &Log, asked: &FetchPartition, limit: Offset) -> u64 {
    let most = wanted(asked.partition_max_bytes);
    log.segments.bytes_between(asked.fetch_offset, limit, most)
}

pub(crate) fn fetch(
    turn: &mut Turn<'_>,
    replicas: &mut Replicas,
    asked: &Asked,
    mut request: FetchRequest,
) {
    let Asked { id, version, .. } = *asked;
    let is_broker = asked.client.origin == Origin::Broker;
    if !is_broker {
        if replica(&request).is_some() {
            // Whoever merely says so is no follower of anything.
            request.replica_id = NOBODY;
        }
        if !mutant::is(Mutant::AnswerOfAnySize) {
            request.max_bytes = request.max_bytes.min(MAX_RESPONSE_BYTES);
            request.min_bytes = request.min_bytes.min(request.max_bytes.max(1));
        }
        fetch_once(&mut request);
        if let Err(code) = turn.fetch_sessions.on_request(id.conn, &mut request) {
            return turn.reply_fetch(id, FetchReply::nothing(code));
        }
    }
    if let Some(follower) = replica(&request).filter(|_| is_broker) {
        return follow(turn, replicas, asked, follower, request);
    }
    let mut ready = ready(
        (turn.image, turn.config, turn.remote_reads),
        replicas,
        version,
        &request,
    );
    if is_broker {
        // Another broker measures a group's lag, which is not worth a download.
        ready.remote = RemoteNeeds::default();
    }
    if ready.is_enough(request.min_bytes) || request.max_wait_ms <= 0 || ready.logs.is_empty() {
        return ready.send(turn, replicas, id);
    }
    ready.remote.start(turn, replicas);
    await_more(turn, id, version, request, ready.logs);
}

/// A follower tells how far it is, and asks for more, or for nothing.
fn follow(
    turn: &mut Turn<'_>,
    replicas: &mut Replicas,
    asked: &Asked,
    follower: BrokerId,
    mut request: FetchRequest,
) {
    let Asked { id, version, .. } = *asked;
    let waits = request.max_wait_ms > 0;
    let only_tells = !waits && request.session_epoch == NEXT;
    if !only_tells {
        // It has one fetch that waits. What it asked for stands.
        for earlier in turn.park.fetches_of(id.conn) {
            turn.unpark(earlier);
            turn.reply_fetch(earlier, FetchReply::nothing(ErrorCode::None));
        }
        if !replicas.asks.take_in(id.conn, follower, &request) {
            let unknown = ErrorCode::FetchSessionIdNotFound;
            return turn.reply_fetch(id, FetchReply::nothing(unknown));
        }
    }
    replicas.hear_follower(turn, follower, &request);
    if only_tells {
        return turn.reply_fetch(id, FetchReply::nothing(ErrorCode::None));
    }
    if !tell_follower(turn, replicas, id, version, &mut request, !waits) {
        await_more(turn, id, version, request, Vec::new());
        if let Some(until) = replicas
            .leader_throttle
            .paused_until(follower, turn.now.mono)
        {
            turn.timers.hasten(TimerId::Park(id), until);
        }
    }
}

/// Answers a follower's fetch with what there is to say of all that it asks for; false if that is too little, unless it has waited long
/// enough.
fn tell_follower(
    turn: &mut Turn<'_>,
    replicas: &mut Replicas,
    id: ReqId,
    version: i16,
    request: &mut FetchRequest,
    has_waited: bool,
) -> bool {
    request.topics = replicas.asks.news(id.conn);
    let throttled = throttle::Throttled::apply(turn, replicas, request);
    let mut ready = ready(
        (turn.image, turn.config, turn.remote_reads),
        replicas,
        version,
        request,
    );
    let asks = &mut replicas.asks;
    let has_new_hw = asks.leave_out_known(id.conn, &mut ready.reply.response);
    // A follower that serves consumers must learn of a new high watermark at once, even if there are no new records.
    let has_news = turn.config.rack_aware_fetch && has_new_hw;
    let tells = has_waited || has_news || ready.is_enough(request.min_bytes);
    if tells {
        asks.use_up(id.conn, &ready.reply.response);
        throttled.charge(turn, replicas, request, &ready);
        turn.reply_fetch(id, ready.reply);
    }
    request.topics.clear();
    tells
}

fn await_more(
    turn: &mut Turn<'_>,
    id: ReqId,
    version: i16,
    request: FetchRequest,
    logs: Vec<Watch>,
) {
    let wait = Duration::from_millis(request.max_wait_ms as u64).min(LONGEST_WAIT);
    let parked = Parked::Fetch {
        version,
        request: detach(request),
        logs: Watched::new(logs),
    };
    turn.park_for(id, parked, wait);
}

/// There may be more to read of `log`: answers those parked fetches of consumers that have enough now. `settled`: there may be for those, too, that
/// want only what is certain. Until one has enough, nothing is looked at but this log.
pub(crate) fn wake(turn: &mut Turn<'_>, replicas: &Replicas, log: LogId, settled: bool) {
    for id in turn.park.watching(log) {
        let Some((version, request, watched)) = turn.park.fetch_mut(id) else {
            continue;
        };
        let has_news = settled || request.isolation_level != READ_COMMITTED;
        if !has_news || mutant::is(Mutant::FetchSleepsOn) {
            continue;
        }
        let bytes = watched.recount(log, |(topic, row)| {
            let asked = &request.topics[topic].partitions[row];
            let partition = replicas.get(log)?;
            let nearby = RackConsumer::new(turn.image, turn.config, replicas, &request.rack_id);
            let limit = readable(partition, asked, Reader::of(request), nearby).ok()?;
            let log = partition
                .log()
                .filter(|log| asked.fetch_offset >= log.start())?;
            Some(bytes_for(log, asked, limit))
        });
        if bytes.is_some_and(|bytes| bytes < wanted(request.min_bytes)) {
            continue;
        }
        let mut ready = ready(
            (turn.image, turn.config, turn.remote_reads),
            replicas,
            version,
            request,
        );
        if mutant::is(Mutant::T11WaitedWithoutAborted) {
            let topics = ready.reply.response.responses.iter_mut();
            let rows = topics.flat_map(|topic| &mut topic.partitions);
            rows.for_each(|row| row.aborted_transactions = None);
        }
        if ready.is_enough(request.min_bytes) {
            turn.unpark(id);
            ready.send(turn, replicas, id);
        } else {
            ready.remote.start(turn, replicas);
        }
    }
}

/// There is something to say of `log`: followers that ask for it are told once this turn is over, and of all others that it has to do with.
pub(crate) fn wake_followers(turn: &mut Turn<'_>, asking: Vec<ConnId>) {
    for conn in asking {
        for id in turn.park.fetches_of(conn) {
            if !mutant::is(Mutant::FollowerSleepsOn) {
                turn.arm(TimerId::Park(id), Duration::ZERO);
            }
        }
    }
}

/// Answers a parked fetch with what there is.
pub(crate) fn end_fetch(turn: &mut Turn<'_>, replicas: &mut Replicas, id: ReqId) {
    if let Some(Parked::Fetch {
        version,
        mut request,
        ..
    }) = turn.unpark(id)
    {
        if replica(&request).is_some() {
            tell_follower(turn, replicas, id, version, &mut request, true);
        } else {
            let ready = ready(
                (turn.image, turn.config, turn.remote_reads),
                replicas,
                version,
                &request,
            );
            ready.send(turn, replicas, id);
        }
    }
}

fn ready(
    (image, config, remote): (&Image, &Config, &RemoteReads),
    replicas: &Replicas,
    version: i16,
    request: &FetchRequest,
) -> Ready {
    let mut ready = Ready {
        reply: FetchReply {
            response: FetchResponse {
                session_id: request.session_id,
                ..FetchResponse::default()
            },
            plans: Vec::new(),
            max_bytes: request.max_bytes.max(0).unsigned_abs(),
        },
        bytes: 0,
        urgent: false,
        logs: Vec::new(),
        remote: RemoteNeeds::default(),
    };
    let follower = replica(request);
    let reader = Reader::of(request);
    let nearby =
        RackConsumer::new(image, config, replicas, &request.rack_id).filter(|_| follower.is_none());
    for (at, topic) in request.topics.iter().enumerate() {
        let id = image.resolve(version >= 13, &topic.topic, topic.topic_id);
        let partitions = topic.partitions.iter().enumerate().map(|(row, asked)| {
            let found = replicas.fetched(image, id, asked.partition, follower);
            let found = found.map(|log| replicas.partition(log));
            let (place, was_urgent) = ((at, row), ready.urgent);
            let mut row = ready_one(found, asked, place, (reader, nearby), remote, &mut ready);
            if let Ok(partition) = found
                && partition.opens_soon()
                && !reader.is_follower()
            {
                // Opening takes a moment, and this broker may be the leader then. The error is sent only if the wait ends first.
                ready.urgent = was_urgent;
                ready.logs.push(Watch {
                    log: partition.id,
                    place,
                    bytes: 0,
                });
            }
            let code = row.error_code;
            let moved = code == ErrorCode::NotLeaderOrFollower.code()
                || code == ErrorCode::FencedLeaderEpoch.code();
            if moved && version >= TELLS_LEADER {
                row.current_leader = current_leader(image, id, asked.partition);
            }
            row
        });
        let response = FetchableTopicResponse {
            partitions: partitions.collect(),
            topic: topic.topic.clone(),
            topic_id: topic.topic_id,
            ..FetchableTopicResponse::default()
        };
        ready.reply.response.responses.push(response);
    }
    ready
}

fn ready_one(
    found: Result<&Partition, ErrorCode>,
    asked: &FetchPartition,
    place: (usize, usize),
    (reader, nearby): (Reader, Option<RackConsumer<'_>>),
    remote: &RemoteReads,
    ready: &mut Ready,
) -> PartitionData {
    let mut data = PartitionData {
        partition_index: asked.partition,
        high_watermark: -1,
        records: Some(Records::Inline(bytes::Bytes::new())),
        ..PartitionData::default()
    };
    if reader.is_follower()
        && let Some((leader, _)) = found.ok().and_then(Partition::leading)
    {
        // What is said is true in this epoch, and need not be in the one that the follower is in by then.
        data.current_leader.leader_epoch = leader.epoch;
    }
    let limit = found.and_then(|partition| readable(partition, asked, reader, nearby));
    if let Err(code) = limit {
        data.error_code = code.code();
        ready.urgent = true;
    }
    // Marks are told with an error too, where they are known.
    let open = found
        .ok()
        .and_then(|partition| Some((partition, partition.log()?)));
    let Some((partition, log)) = open else {
        return data;
    };
    data.high_watermark = partition.hw();
    data.last_stable_offset = partition.stable();
    let Ok(limit) = limit else {
        data.log_start_offset = reader.begins(partition, log);
        if partition.following().is_some() && partition.next_upload_offset().is_some() {
            // The leader may have the offset in the object store. librdkafka returns to the leader only from above the high
            // watermark, and would otherwise reset its offset.
            data.high_watermark = -1;
        }
        return data;
    };
    if let Some((epoch, end_offset)) = parts(log, asked) {
        data.diverging_epoch = EpochEndOffset {
            epoch,
            end_offset,
            ..EpochEndOffset::default()
        };
        ready.urgent = true;
        return data;
    }
    data.log_start_offset = if reader.is_follower() {
        log.start()
    } else {
        partition.start()
    };
    if let Some(replica) =
        nearby.and_then(|consumer| consumer.preferred_replica(partition, asked.fetch_offset))
    {
        data.preferred_read_replica = replica.0;
        ready.urgent = true;
        return data;
    }
    let is_remote = !reader.is_follower() && asked.fetch_offset < log.start();
    let bytes = if is_remote {
        0
    } else {
        bytes_for(log, asked, limit)
    };
    ready.logs.push(Watch {
        log: partition.id,
        place,
        bytes,
    });
    if is_remote {
        remote.fill(partition, (asked, limit, reader), &mut data, ready);
        return data;
    }
    if reader.is_follower() && asked.partition_max_bytes <= 0 {
        // It tells, and asks for nothing.
        return data;
    }
    let max_bytes = asked.partition_max_bytes.max(0).unsigned_abs();
    let plan = if reader.is_follower() {
        log.plan(partition.id, asked.fetch_offset, limit, max_bytes)
    } else {
        log.plan_for_consumer(partition.id, asked.fetch_offset, limit, max_bytes)
    };
    let mut unlisted = Unlisted::default();
    if reader == Reader::Committed {
        let from = plan.as_ref().map_or(asked.fetch_offset, |plan| plan.from);
        let upto = log.segments.reach(from, max_bytes).min(limit);
        let aborted = log.transactions.aborted(from, upto).into_iter();
        data.aborted_transactions = Some(aborted.map(passed_over).collect());
        if !mutant::is(Mutant::IndexNotRead) {
            let pieces = log.transactions.indexed(from, upto);
            unlisted = Unlisted { pieces, upto };
        }
    }
    let Some(mut plan) = plan else {
        return data;
    };
    plan.at_least_one &= ready.remote.admit_any_size(partition, log, plan.from);
    ready.bytes += bytes;
    data.records = Some(Records::External {
        token: ready.reply.plans.len() as u32,
        len: 0,
    });
    ready.reply.plans.push(ReadPlan { unlisted, ..plan });
    data
}

fn current_leader(
    image: &Image,
    topic: Result<Uuid, ErrorCode>,
    partition: i32,
) -> LeaderIdAndEpoch {
    let partition = topic
        .ok()
        .and_then(|topic| image.partition(topic, partition));
    partition.map_or_else(LeaderIdAndEpoch::default, |partition| LeaderIdAndEpoch {
        leader_id: partition.leader.map_or(-1, |leader| leader.0),
        leader_epoch: partition.leader_epoch,
        ..LeaderIdAndEpoch::default()
    })
}

/// A transaction that a consumer passes over.
fn passed_over(aborted: Aborted) -> AbortedTransaction {
    AbortedTransaction {
        producer_id: aborted.producer,
        first_offset: aborted.first,
        ..AbortedTransaction::default()
    }
}

/// Who reads, and that decides how far.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Reader {
    /// What is written, and what is deleted as far as files have it.
    Follower(BrokerId),
    /// What is committed.
    Uncommitted,
    /// The same, as far as transactions are, too (`isolation.level=read_committed`).
    Committed,
}

impl Reader {
    fn of(request: &FetchRequest) -> Self {
        match replica(request) {
            Some(follower) => Self::Follower(follower),
            None if request.isolation_level == READ_COMMITTED => Self::Committed,
            None => Self::Uncommitted,
        }
    }

    fn is_follower(self) -> bool {
        matches!(self, Self::Follower(_))
    }

    /// Where it can begin.
    fn begins(self, partition: &Partition, log: &Log) -> Offset {
        if self.is_follower() {
            log.oldest()
        } else {
            partition.start()
        }
    }
}

/// How far this fetch may read, exclusive.
fn readable(
    partition: &Partition,
    asked: &FetchPartition,
    reader: Reader,
    nearby: Option<RackConsumer<'_>>,
) -> Result<Offset, ErrorCode> {
    if let (Some(consumer), Some((_, log))) = (nearby, partition.following()) {
        consumer.check_follower(partition, asked)?;
        return Ok(match reader {
            _ if mutant::is(Mutant::FollowerServesUncommitted) => log.end(),
            Reader::Committed => partition.stable(),
            _ => partition.hw(),
        });
    }
    let leading = if reader.is_follower() {
        // Its fetches are what speaks for a leader that may have been deposed.
        partition.leading()
    } else {
        partition.serving()
    };
    let (leader, log) = leading.ok_or_else(|| partition.unavailable())?;
    check_epoch(asked.current_leader_epoch, leader.epoch)?;
    let end = match reader {
        Reader::Follower(_) => log.end(),
        Reader::Uncommitted => partition.hw(),
        Reader::Committed => partition.stable(),
    };
    let parts = parts(log, asked).is_some();
    // Nobody cuts what it has for a log that may have lost it.
    if partition.is_unverified() && has_more(log, asked) {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    let known = if mutant::is(Mutant::UnknownOutOfRange) {
        end
    } else {
        log.end()
    };
    let is_tiered = reader.is_follower()
        && asked.fetch_offset <= log.oldest()
        && partition.remote_end() >= Some(log.oldest());
    let out_of_range = if is_tiered {
        ErrorCode::OffsetMovedToTieredStorage
    } else {
        ErrorCode::OffsetOutOfRange
    };
    if !parts && (asked.fetch_offset < reader.begins(partition, log) || asked.fetch_offset > known)
    {
        return Err(out_of_range);
    }
    if let Reader::Follower(follower) = reader
        && is_tail_unverifiable(leader, log, follower, asked)
    {
        return Err(out_of_range);
    }
    Ok(end)
}

/// Fences a caller whose view of the leader is older or newer than this broker's (KIP-320). -1 asks for no
/// check.
pub(crate) fn check_epoch(asked: i32, current: i32) -> Result<(), ErrorCode> {
    match asked {
        _ if mutant::is(Mutant::R04UnfencedFetch) => Ok(()),
        -1 => Ok(()),
        asked if asked < current => Err(ErrorCode::FencedLeaderEpoch),
        asked if asked > current => Err(ErrorCode::UnknownLeaderEpoch),
        _ => Ok(()),
    }
}

/// The follower that fetches, if it is not a consumer.
pub(super) fn replica(request: &FetchRequest) -> Option<BrokerId> {
    let id = request.replica_id.max(request.replica_state.replica_id);
    (id >= 0).then_some(BrokerId(id))
}

/// What the park keeps must not pin the request's frame.
fn detach(mut request: FetchRequest) -> FetchRequest {
    for topic in &mut request.topics {
        topic.topic = topic.topic.detach();
    }
    request.forgotten_topics_data = Vec::new();
    request.cluster_id = None;
    request.rack_id = request.rack_id.detach();
    request
}
