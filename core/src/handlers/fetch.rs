//! Fetch: plans for what can be read, or a place in the park until there is enough (KIP-74).

mod planner;
mod racks;
mod remote;
mod throttle;

use alloc::vec::Vec;
use core::time::Duration;

use crate::error::ErrorCode;
use crate::handlers::once::fetch_once;
use crate::ids::{BrokerId, ConnId, LogId, Offset, ReqId};
use crate::log::Log;
use crate::mutant;
use crate::protocol::{Asked, FetchReply, Origin, passed_over};
use crate::read_plan::{ReadPlan, Unlisted};
use crate::replica::{
    INCREMENTAL_FETCH, Partition, ReplicaTable, Replicas, divergence, has_longer_log,
    is_tail_unverifiable,
};
use crate::time::TimerId;
use crate::turn::{Coverage, Park, Parked, RemoteReads, Turn, Watch, Watched};
use crate::wire::Records;
use crate::wire::generated::FetchRequest;
use crate::wire::generated::fetch_request::FetchPartition;
use crate::wire::generated::fetch_response::SegmentArrival;
use crate::wire::generated::fetch_response::{EpochEndOffset, PartitionData};
use planner::{plan_for_consumer, plan_for_follower};
use racks::RackConsumer;
use remote::RemoteNeeds;

pub(crate) use planner::is_still_idle;
pub(crate) use remote::{on_remote_chunk, on_remote_reads_timer};

/// A fetch that watches more partitions is large.
const MAX_SMALL_FETCH: usize = 256;

/// A large fetch does not wait if this many partitions are watched already. Each takes about 300 bytes.
const MAX_WATCHES: usize = 500_000;

/// A follower's fetch continues into further segments only while its response has fewer plans. Each needs a file descriptor.
const MAX_PLANS: usize = 1_024;

/// The longest that a fetch waits, whatever it says. Clients wait for half a second, and it is not noticed before its end that one has gone which has
/// said more meanwhile.
const LONGEST_WAIT: Duration = Duration::from_secs(300);

/// `isolation_level` of who wants only what is committed.
pub(super) const READ_COMMITTED: i8 = 1;

/// An id that no broker has.
const NOBODY: i32 = i32::MAX;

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
    coverage: Coverage,
}

impl Ready {
    /// Answers a consumer.
    fn send(self, turn: &mut Turn<'_>, replicas: &ReplicaTable, id: ReqId) {
        self.remote.on_response(turn, replicas);
        turn.reply_to_consumer(id, self.reply, self.coverage);
    }

    fn watch(&mut self, log: LogId, place: (usize, usize), bytes: u64) {
        self.logs.push(Watch { log, place, bytes });
    }

    /// True if a fetch that wants so many bytes is answered with it at once.
    fn is_enough(&self, min_bytes: i32) -> bool {
        self.urgent || self.coverage.is_partial || self.bytes >= wanted(min_bytes)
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
        request.max_bytes = request.max_bytes.min(MAX_RESPONSE_BYTES);
        request.min_bytes = request.min_bytes.min(request.max_bytes.max(1));
        fetch_once(&mut request);
        if let Err(code) = turn.enter_fetch_session(asked, &mut request) {
            let mut reply = FetchReply::nothing(ErrorCode::None);
            reply.response.error_code = code.code();
            return turn.reply_fetch(id, reply);
        }
        // The response cannot have more than its partitions' limits allow.
        let rows = request.topics.iter().flat_map(|topic| &topic.partitions);
        let capacity = rows.fold(0i32, |sum, row| {
            sum.saturating_add(row.partition_max_bytes.max(0))
        });
        let capacity = turn.fetch_sessions.capacity(id).unwrap_or(capacity);
        request.min_bytes = request.min_bytes.min(capacity.max(1));
    }
    if let Some(follower) = replica(&request).filter(|_| is_broker) {
        return follow(turn, replicas, asked, follower, request);
    }
    let mut ready = plan_for_consumer(turn, replicas, id, version, &request);
    if is_broker {
        // Another broker measures a group's lag, which is not worth a download.
        ready.remote = RemoteNeeds::default();
    }
    let is_empty = ready.logs.is_empty() && turn.fetch_sessions.capacity(id).is_none();
    let is_excess = ready.logs.len() > MAX_SMALL_FETCH && turn.park.watch_count() >= MAX_WATCHES;
    if ready.is_enough(request.min_bytes) || request.max_wait_ms <= 0 || is_empty || is_excess {
        return ready.send(turn, replicas.table(), id);
    }
    ready.remote.start(turn, replicas.table());
    // The watches refer to the request's rows. The session adds an idle partition when it changes.
    let changed = turn.fetch_sessions.changed(id, request.session_epoch);
    for one in changed.into_iter().flatten() {
        one.add_to(&mut request.topics);
    }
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
    let only_tells = !waits && request.session_epoch == INCREMENTAL_FETCH;
    if !only_tells {
        // It has one fetch that waits. What it asked for stands.
        for earlier in Vec::from_iter(turn.park.fetches_of(id.conn)) {
            turn.unpark(earlier);
            turn.reply_fetch(earlier, FetchReply::nothing(ErrorCode::None));
        }
        if !replicas
            .leading_mut()
            .sessions_mut()
            .on_request(id.conn, follower, &request)
        {
            let unknown = ErrorCode::FetchSessionIdNotFound;
            return turn.reply_fetch(id, FetchReply::nothing(unknown));
        }
    }
    replicas.on_follower_fetch(turn, follower, &request);
    if only_tells {
        return turn.reply_fetch(id, FetchReply::nothing(ErrorCode::None));
    }
    if !tell_follower(turn, replicas, id, version, &request, !waits) {
        request.topics.clear();
        await_more(turn, id, version, request, Vec::new());
        if let Some(until) = replicas.leading().throttle().paused_until(turn.now.mono) {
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
    request: &FetchRequest,
    has_waited: bool,
) -> bool {
    replicas.leading_mut().sessions_mut().rotate(id.conn);
    let mut ready = plan_for_follower(turn, replicas, id.conn, version, request);
    let leading = replicas.leading_mut();
    let has_new_hw = leading
        .sessions_mut()
        .remove_unchanged(id.conn, &mut ready.reply.response);
    // A follower that serves consumers must learn of a new high watermark at once, even if there are no new records.
    let has_news = turn.config.rack_aware_fetch && has_new_hw;
    let tells = has_waited || has_news || ready.is_enough(request.min_bytes);
    if tells {
        leading
            .sessions_mut()
            .on_response(id.conn, &ready.reply.response);
        turn.reply_fetch(id, ready.reply);
    }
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

/// Returns the number of partitions in a consumer's parked fetch, if they are many. One record can complete hundreds of such fetches, so
/// only their timers answer them, a few at a time.
pub(crate) fn large_fetch_size(park: &Park, id: ReqId) -> Option<usize> {
    match park.peek(id)? {
        Parked::Fetch { logs, .. } if logs.len() > MAX_SMALL_FETCH => Some(logs.len()),
        _ => None,
    }
}

/// There may be more to read of `log`: answers those parked fetches of consumers that have enough now. `settled`: there may be for those, too, that
/// want only what is certain. Until one has enough, nothing is looked at but this log.
pub(crate) fn wake(turn: &mut Turn<'_>, replicas: &Replicas, log: LogId, settled: bool) {
    for id in turn.park.watching(log) {
        let Some((version, request, watched)) = turn.park.fetch_mut(id) else {
            continue;
        };
        let has_news = settled || request.isolation_level != READ_COMMITTED;
        if !has_news {
            continue;
        }
        let bytes = watched.recount(log, |(topic, row)| {
            let asked = &request.topics[topic].partitions[row];
            let partition = replicas.table().get(log)?;
            let nearby = RackConsumer::new(turn.image, turn.config, replicas, &request.rack_id);
            let limit = readable(partition, asked, Reader::of(request), nearby).ok()?;
            let log = partition
                .log()
                .filter(|log| asked.fetch_offset >= log.start())
                .filter(|log| !log.segments.spans_several(asked.fetch_offset, limit))?;
            Some(bytes_for(log, asked, limit))
        });
        if bytes.is_some_and(|bytes| bytes < wanted(request.min_bytes)) {
            continue;
        }
        if large_fetch_size(turn.park, id).is_some() {
            turn.timers.hasten(TimerId::Park(id), turn.now.mono);
            continue;
        }
        let Some(Parked::Fetch { request, .. }) = turn.park.peek(id) else {
            continue;
        };
        let mut ready = plan_for_consumer(turn, replicas, id, version, request);
        mutant!(T11WaitedWithoutAborted => {
            let topics = ready.reply.response.responses.iter_mut();
            let rows = topics.flat_map(|topic| &mut topic.partitions);
            rows.for_each(|row| row.aborted_transactions = None);
        });
        if ready.is_enough(request.min_bytes) {
            turn.unpark(id);
            ready.send(turn, replicas.table(), id);
        } else {
            ready.remote.start(turn, replicas.table());
        }
    }
}

/// There is something to say of `log`: followers that ask for it are told once this turn is over, and of all others that it has to do with.
pub(crate) fn wake_followers(turn: &mut Turn<'_>, asking: Vec<ConnId>) {
    for conn in asking {
        for id in turn.park.fetches_of(conn) {
            turn.timers.arm(TimerId::Park(id), turn.now.mono);
        }
    }
}

/// Answers a parked fetch with what there is.
pub(crate) fn end_fetch(turn: &mut Turn<'_>, replicas: &mut Replicas, id: ReqId) {
    if let Some(Parked::Fetch {
        version, request, ..
    }) = turn.unpark(id)
    {
        if replica(&request).is_some() {
            tell_follower(turn, replicas, id, version, &request, true);
        } else {
            let ready = plan_for_consumer(turn, replicas, id, version, &request);
            ready.send(turn, replicas.table(), id);
        }
    }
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
    if let (Ok(partition), Err(ErrorCode::OffsetNotAvailable)) = (found, limit) {
        // The error is sent only if the wait ends first. Not every client retries a Fetch after OFFSET_NOT_AVAILABLE.
        data.error_code = ErrorCode::NotLeaderOrFollower.code();
        ready.watch(partition.id, place, 0);
        return data;
    }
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
    if let Some((epoch, end_offset)) = divergence(log, asked) {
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
    ready.watch(partition.id, place, bytes);
    if is_remote {
        remote.fill(partition, (asked, limit, reader), &mut data, ready);
        return data;
    }
    if ready.reply.response.session_id != 0 && asked.fetch_offset >= limit {
        ready.coverage.caught_up.push((place, partition.id));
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
        let pieces = log.transactions.indexed(from, upto);
        unlisted = Unlisted { pieces, upto };
    }
    mutant!(IndexNotRead => unlisted = Unlisted::default());
    let Some(mut plan) = plan else {
        return data;
    };
    plan.at_least_one &= ready.remote.admit_any_size(partition, log, plan.from);
    if reader.is_follower() && log.superseded_removed_to() > plan.from.max(log.start()) {
        data.compacted_to = log.superseded_removed_to();
    }
    ready.bytes += bytes;
    // A consumer's response has records of only one segment of a partition, so new records could not add to it.
    ready.urgent |= log.segments.spans_several(asked.fetch_offset, limit);
    data.records = Some(Records::External {
        token: ready.reply.plans.len() as u32,
        len: 0,
    });
    let most =
        MAX_PLANS.saturating_sub(ready.reply.plans.len()) * usize::from(reader.is_follower());
    let continuations = log.continuations(&plan).take(most);
    let first = ready.reply.plans.len();
    ready.reply.plans.push(ReadPlan { unlisted, ..plan });
    ready.reply.plans.extend(continuations);
    if reader.is_follower() {
        let segments =
            (ready.reply.plans[first..].iter()).filter_map(|it| log.segments.get(it.segment));
        data.arrivals = Vec::from_iter(segments.map(|it| SegmentArrival {
            end_offset: it.end,
            time_ms: it.arrival.0,
        }));
    }
    data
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
        mutant!(FollowerServesUncommitted => return Ok(log.end()));
        return Ok(match reader {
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
    let has_diverged = divergence(log, asked).is_some();
    // Nobody cuts what it has for a log that may have lost it.
    if partition.is_unverified() && has_longer_log(log, asked) {
        return Err(ErrorCode::NotLeaderOrFollower);
    }
    let known = log.end();
    mutant!(UnknownOutOfRange => known = end);
    let is_tiered = reader.is_follower()
        && asked.fetch_offset <= log.oldest()
        && partition.remote_end() >= Some(log.oldest());
    let out_of_range = if is_tiered {
        ErrorCode::OffsetMovedToTieredStorage
    } else {
        ErrorCode::OffsetOutOfRange
    };
    if !has_diverged
        && (asked.fetch_offset < reader.begins(partition, log) || asked.fetch_offset > known)
    {
        return Err(out_of_range);
    }
    if let Reader::Follower(follower) = reader
        && is_tail_unverifiable(leader, log, follower, asked)
    {
        return Err(out_of_range);
    }
    // A consumer that reads to the end would stop early.
    if !reader.is_follower() && partition.is_end_unknown() && !has_diverged {
        return Err(ErrorCode::OffsetNotAvailable);
    }
    Ok(end)
}

/// Fences a caller whose view of the leader is older or newer than this broker's (KIP-320). -1 asks for no
/// check.
pub(crate) fn check_epoch(asked: i32, current: i32) -> Result<(), ErrorCode> {
    mutant!(R04UnfencedFetch => return Ok(()));
    match asked {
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
