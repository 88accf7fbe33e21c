//! What is too old, or too much, goes; and what somebody has asked to be deleted. A leader decides, and its followers do as it
//! does: they are told where its log begins.

use alloc::vec::Vec;
use core::time::Duration;

use super::checkpoints::checkpoint_and_delete;
use super::compaction::compaction_interval;
use super::partition::Partition;
use super::replicas::Replicas;
use crate::config::FlushPolicy;
use crate::ids::{LogId, Offset};
use crate::log::Log;
use crate::mutant::{self, Mutant};
use crate::output::{Output, SegmentOp};
use crate::records::HEADER_LEN;
use crate::time::{TimerId, Wall};
use crate::turn::{Change, Turn};

/// A span of milliseconds that may be changed while the broker runs.
pub(super) fn span(turn: &Turn<'_>, key: &str, at_the_start: u32) -> Duration {
    let set = turn.image.dynamic_of_broker(turn.me(), key);
    let set: Option<u32> = set.and_then(|value| value.parse().ok());
    Duration::from_millis(set.unwrap_or(at_the_start).into())
}

/// How long an idle producer is remembered.
fn producer_expiration(turn: &Turn<'_>) -> Duration {
    let at_the_start = turn.config.producer_id_expiration_ms;
    span(turn, "producer.id.expiration.ms", at_the_start)
}

/// How often idle producers are looked for.
fn idle(turn: &Turn<'_>) -> Duration {
    Duration::from_millis(turn.config.producer_id_check_ms.into()).min(producer_expiration(turn))
}

impl Replicas {
    /// It is time to look at what is kept.
    pub(crate) fn on_retention(&mut self, turn: &mut Turn<'_>) {
        let every = turn.config.retention_check_interval_ms;
        turn.arm(TimerId::Retention, Duration::from_millis(every.into()));
        let wall = turn.now.wall;
        for at in 0..self.partitions.len() {
            let Some(partition) = self.partitions[at].as_deref_mut() else {
                continue;
            };
            let id = partition.id;
            if partition.tier.is_none()
                && let Some(start) = expired(partition, wall)
            {
                self.delete_below(turn, id, start);
            }
            self.clear(turn, id);
            self.uncram(turn, at);
        }
    }

    /// Files in which nothing is left go, though the log does not begin any later. A follower that was told to begin at its end has such a
    /// one, and so has who was asked to delete all.
    fn clear(&mut self, turn: &mut Turn<'_>, id: LogId) {
        let partition = self.partition_mut(id);
        let gone = partition.log_mut().map(Log::clear).unwrap_or_default();
        if !gone.is_empty() {
            checkpoint_and_delete(turn, partition, gone);
        }
    }

    /// What is urgent may look for room again: others may have left some.
    fn uncram(&mut self, turn: &mut Turn<'_>, at: usize) {
        let partition = self.partitions[at].as_deref_mut();
        if let Some(partition) = partition
            && partition.retry_reserve()
            && partition.leading().is_some()
        {
            turn.tell(partition.id, Change::Serves);
        }
    }

    /// Waits until it is to be looked which producers are idle.
    pub(crate) fn await_idle(&mut self, turn: &mut Turn<'_>) {
        self.idle = idle(turn);
        turn.arm(TimerId::Producers, self.idle);
    }

    /// Settings of the broker have changed: of all topics, and of how long it waits for what.
    pub(crate) fn on_broker_configs(&mut self, turn: &mut Turn<'_>) {
        self.on_configs(turn, None);
        self.on_store_id(turn);
        if turn.timers.is_armed(&TimerId::Producers) && self.idle != idle(turn) {
            self.await_idle(turn);
        }
        let next = turn.now.mono.after(compaction_interval(turn));
        turn.timers.hasten(TimerId::Compaction, next);
    }

    /// Producers that have been idle for so long are forgotten (`producer.id.expiration.ms`). Who comes back after all is met as a
    /// stranger.
    pub(crate) fn on_producers_idle(&mut self, turn: &mut Turn<'_>) {
        let (elapsed, expiration) = (self.idle, producer_expiration(turn));
        self.await_idle(turn);
        let logs = self.partitions.iter_mut().flatten();
        for log in logs.filter_map(|partition| partition.log_mut()) {
            log.expire_producers(elapsed, expiration);
        }
    }

    /// Deletes the records below `start`, from both tiers if the partition has two.
    pub(crate) fn delete_records(&mut self, turn: &mut Turn<'_>, id: LogId, start: Offset) {
        if self.partition(id).tier.is_some() {
            self.delete_tiered(turn, id, start);
        } else {
            self.delete_below(turn, id, start);
        }
    }

    /// Everything below `start` is to go.
    pub(crate) fn delete_below(&mut self, turn: &mut Turn<'_>, id: LogId, start: Offset) {
        self.partition_mut(id).doom(start);
        self.trim(turn, id);
    }

    /// What is to go goes, as far as it is committed and on stable storage. The files go once a checkpoint says where the log
    /// begins.
    pub(super) fn trim(&mut self, turn: &mut Turn<'_>, id: LogId) {
        let partition = self.partition_mut(id);
        let stored_start = partition.stored_start();
        let gone = partition.trim();
        let waits = partition.settings.flush == FlushPolicy::Os && partition.trims_once_synced();
        if waits && !mutant::is(Mutant::TrimWaitsForSync) {
            turn.push(Output::Segment(id, SegmentOp::Hurry));
        }
        if let Some(gone) = gone {
            if turn.options.reports_trims {
                partition.update_checkpoints(|state| state.stored_start = Some(stored_start));
            }
            checkpoint_and_delete(turn, partition, gone);
            turn.tell(id, Change::Trimmed);
        }
    }

    /// A checkpoint with the log start offset `stored` is on stable storage, or with `None` it was not written.
    pub(crate) fn on_trim_ended(&mut self, turn: &mut Turn<'_>, id: LogId, stored: Option<Offset>) {
        let Some(start) = self.get(id).and_then(Partition::log).map(Log::start) else {
            return;
        };
        let partition = self.partition_mut(id);
        let Some(stored) = stored else {
            // Also if the log start has not moved: on a full disk, the driver may have removed the previous checkpoint.
            if !turn.is_stopping() {
                checkpoint_and_delete(turn, partition, Vec::new());
            }
            return;
        };
        let Some(before) = partition.checkpoints().stored_start else {
            return;
        };
        let lagging = (stored < start).then(|| stored.max(before));
        partition.update_checkpoints(|state| state.stored_start = lagging);
        self.report_stored(turn, id);
        turn.tell(id, Change::Trimmed);
    }
}

/// Where the log is to begin by what the topic says, if that is news. Of a log whose last record is too old nothing is left, and
/// a new segment is begun for what comes.
fn expired(partition: &mut Partition, wall: Wall) -> Option<Offset> {
    // What a transaction has written is kept until it is certain whether it counts.
    let stable = if mutant::is(Mutant::RetentionBeyondStable) {
        partition.hw()
    } else {
        partition.stable()
    };
    let (settings, safe) = (partition.settings, partition.safe().min(stable));
    partition.leading()?;
    let log = partition.log_mut()?;
    let safe = if mutant::is(Mutant::R17RetentionBeyondCommitted) {
        log.flushed()
    } else {
        safe
    };
    let too_old = |timestamp: i64| {
        let kept_ms = settings.retention_ms;
        kept_ms.is_some_and(|ms| timestamp >= 0 && timestamp < wall.0.saturating_sub(ms))
    };
    if too_old(log.segments.active().max_timestamp) && log.end() <= safe {
        log.seal();
    }
    let mut size = log.segments.size();
    let mut start = log.start();
    for segment in log.segments.iter() {
        size -= segment.size;
        let too_much = settings.retention_bytes.is_some_and(|most| size >= most);
        // Compaction may have left nothing but the news that nothing is there, which goes with what follows it: by itself it takes no
        // room, and whoever has read so far is to find its place. Only the size tells: records may have no time.
        let is_empty = segment.revision > 0 && segment.size == HEADER_LEN as u64;
        // What has no time is at least as old as what follows it, and goes with that.
        let is_timeless = segment.max_timestamp < 0;
        let goes = segment.size > 0 && (too_old(segment.max_timestamp) || too_much);
        if !(goes || is_empty || is_timeless) || segment.end > safe {
            break;
        }
        if goes {
            start = segment.end;
        }
    }
    (start > log.start()).then_some(start)
}
