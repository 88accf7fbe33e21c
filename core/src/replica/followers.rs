//! The leader's view of its followers: whom to believe, whom to let into the in-sync set, and whom to let go.

use alloc::vec::Vec;
use core::time::Duration;

use super::follower::diverging;
use super::leader::Leader;
use super::leader::Progress;
use super::partition::Partition;
use super::replicas::Replicas;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Epoch, LogId, Offset};
use crate::log::Log;
use crate::metadata::Image;
use crate::mutant::{self, Mutant};
use crate::output::Note;
use crate::time::TimerId;
use crate::turn::{Change, Turn};
use crate::wire::Uuid;
use crate::wire::generated::FetchRequest;
use crate::wire::generated::fetch_request::FetchPartition;

impl Replicas {
    /// A follower's fetch says how far it is, in two numbers; the in-sync set's least flushed end is the
    /// high watermark. It is believed if it is of this run of the broker (KIP-903), of the leader's epoch, and if the two
    /// logs do not part.
    pub(crate) fn hear_follower(
        &mut self,
        turn: &mut Turn<'_>,
        follower: BrokerId,
        request: &FetchRequest,
    ) {
        let image = turn.image;
        let is_known = image.broker_epoch(follower) == Some(request.replica_state.replica_epoch);
        for topic in &request.topics {
            for asked in &topic.partitions {
                let fetched =
                    self.fetched(image, Ok(topic.topic_id), asked.partition, Some(follower));
                let Ok(log) = fetched else {
                    continue;
                };
                let place = (topic.topic_id, asked.partition);
                let partition = self.partition_mut(log);
                if !is_known || !is_believed(partition, follower, asked) {
                    self.asks.unsettle(place, Some(follower));
                    if is_known {
                        self.compare(turn, log, follower, asked);
                    }
                    continue;
                }
                let progress = Progress {
                    written: asked.fetch_offset,
                    flushed: asked.flushed_end,
                    // -1 stands for what is not said.
                    start: asked.log_start_offset.max(0),
                };
                let low = partition.low_watermark(turn.me());
                partition.on_follower(follower, progress);
                let moved = partition.low_watermark(turn.me()) != low;
                if moved && !mutant::is(Mutant::TrimUntold) {
                    turn.tell(log, Change::Trimmed);
                }
                self.advance(turn, log);
                self.maybe_welcome(turn, log, follower);
                let leader = self.partition(log).leading();
                if !leader.is_some_and(|(leader, _)| leader.in_sync.is_settled(follower)) {
                    self.asks.unsettle(place, Some(follower));
                }
            }
        }
    }

    /// The log that is fetched from. Only a broker that has a replica fetches as a follower: whoever merely says
    /// so is not believed, and leaves no trace.
    pub(crate) fn fetched(
        &self,
        image: &Image,
        topic: Result<Uuid, ErrorCode>,
        number: i32,
        follower: Option<BrokerId>,
    ) -> Result<LogId, ErrorCode> {
        let topic = topic?;
        let log = self.local(image, topic, number)?;
        let partition = image.partition(topic, number);
        let has_replica = |id| partition.is_some_and(|partition| partition.replicas.contains(&id));
        follower
            .is_none_or(has_replica)
            .then_some(log)
            .ok_or(ErrorCode::NotLeaderOrFollower)
    }

    /// A follower's fetch told how far it is: it may be let into the in-sync set.
    fn maybe_welcome(&mut self, turn: &mut Turn<'_>, log: LogId, follower: BrokerId) {
        // To have all of a log that is unproven proves nothing.
        if !turn.image.is_alive(follower) || self.partition(log).is_unverified() {
            return;
        }
        let partition = self.partition_mut(log);
        let hw = partition.hw();
        // If it were elected with an earlier log start, deleted records would reappear.
        let start = Some(partition.stored_start().min(partition.start()));
        let leader = partition
            .leader_mut()
            .filter(|leader| start <= leader.progress(follower).map(|progress| progress.start));
        if leader.is_some_and(|leader| leader.welcome(follower, hw)) {
            self.isr_changes.submit(turn, log);
        }
    }

    /// Followers of a partition that this broker begins to lead must catch up in time.
    pub(super) fn watch_followers(&self, turn: &mut Turn<'_>, log: LogId) {
        let Some((leader, _)) = self.partition(log).leading() else {
            return;
        };
        for &follower in &leader.in_sync.members {
            if follower != turn.me() && !turn.timers.is_armed(&TimerId::Lag(follower)) {
                arm_lag(turn, follower);
            }
        }
    }

    /// One lag timer for each follower, over all partitions: it must have reached by now where they ended last time.
    pub(crate) fn on_lag(&mut self, turn: &mut Turn<'_>, follower: BrokerId) {
        let mut watched = false;
        let mut lagging = Vec::new();
        for partition in self.partitions.iter_mut().flatten() {
            let Some(end) = partition.log().map(Log::end) else {
                continue;
            };
            let is_unverified = partition.is_unverified();
            if let Some((leader, _)) = partition.leading()
                && is_unverified
                && leader.awaits(follower)
            {
                let folder = partition.folder();
                turn.note(Note::FollowerAwaited { folder, follower });
            }
            if let Some(leader) = partition.leader_mut() {
                watched |= leader.in_sync.all().any(|id| id == follower);
                if leader.check_lag(follower, end, is_unverified) {
                    lagging.push(partition.id);
                }
            }
        }
        for log in lagging {
            self.isr_changes.submit(turn, log);
        }
        if watched {
            arm_lag(turn, follower);
        }
    }

    /// Another run of a broker registered, or it was fenced: what it said of its logs counts for nothing.
    pub(crate) fn forget_follower(&mut self, turn: &mut Turn<'_>, follower: BrokerId) {
        self.asks.unsettle_all(Some(follower));
        let mut asking = Vec::new();
        for partition in self.partitions.iter_mut().flatten() {
            let leader = partition.leader_mut();
            if leader.is_some_and(|leader| leader.forget(follower)) {
                asking.push(partition.id);
            }
        }
        for log in asking {
            self.isr_changes.submit(turn, log);
        }
    }
}

fn is_believed(partition: &Partition, follower: BrokerId, asked: &FetchPartition) -> bool {
    partition.leading().is_some_and(|(leader, log)| {
        (leader.epoch == asked.current_leader_epoch || mutant::is(Mutant::R04UnfencedFetch))
            // Who says that it has more than this log is not believed in anything.
            && (asked.fetch_offset <= log.end() || mutant::is(Mutant::FollowerBeyondEnd))
            && (parts(log, asked).is_none() || mutant::is(Mutant::BelieveDivergedFollower))
            && !is_tail_unverifiable(leader, log, follower, asked)
    })
}

/// Returns true if the follower's log ends exactly where the leader's begins, and may have diverged.
///
/// Example: broker 1 appends a transactional record at offset 1 and dies. Broker 2 writes the abort
/// marker at offset 1, and retention deletes everything below 2. Broker 1 returns with log end 2.
/// The leader has no record left to compare, and broker 1 would keep the transaction open for ever.
/// So the leader responds with OFFSET_OUT_OF_RANGE, and the follower drops its log and the state
/// that it derived from it.
///
/// A member of the ISR was verified before the records were deleted, and a record of the current
/// epoch came from this leader.
pub(crate) fn is_tail_unverifiable(
    leader: &Leader,
    log: &Log,
    follower: BrokerId,
    asked: &FetchPartition,
) -> bool {
    asked.fetch_offset == log.oldest()
        && (0..leader.epoch).contains(&asked.last_fetched_epoch)
        && !leader.in_sync.all().any(|member| member == follower)
        && !mutant::is(Mutant::TailAtLogStartBelieved)
}

/// Where the log of who fetches parts from this one, if it says with which epoch its log ends (KIP-595).
pub(crate) fn parts(log: &Log, asked: &FetchPartition) -> Option<(Epoch, Offset)> {
    (asked.last_fetched_epoch >= 0).then(|| {
        diverging(log, asked.last_fetched_epoch, asked.fetch_offset)
            .or_else(|| older_epoch(log, asked))
    })?
}

/// Returns this log's epoch of a follower's last record, and where it ends, if the follower has a later epoch there.
///
/// Replication never leads to that, but a flipped bit does, because no CRC covers a batch's leader epoch.
fn older_epoch(log: &Log, asked: &FetchPartition) -> Option<(Epoch, Offset)> {
    // A consumer sends no log start offset, and may name the epoch of its next record.
    if asked.log_start_offset < 0
        || asked.fetch_offset <= log.oldest()
        || mutant::Bug::EpochStartUnchecked.is_enabled()
    {
        return None;
    }
    let epoch = log
        .epochs
        .at(asked.fetch_offset - 1)
        .filter(|epoch| *epoch < asked.last_fetched_epoch)?;
    log.epochs.end_of(epoch, log.end())
}

fn arm_lag(turn: &mut Turn<'_>, follower: BrokerId) {
    let lag = Duration::from_millis(turn.config.replica_lag_time_max_ms.into());
    turn.arm(TimerId::Lag(follower), lag);
}
