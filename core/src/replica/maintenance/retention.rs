//! Deletes records by `retention.ms` and `retention.bytes`, and forgets idle producers. Only the leader applies retention. Its followers
//! take the log start offset from its Fetch responses.

use core::time::Duration;

use super::files::LogFiles;
use super::{Maintenance, dynamic_duration};
use crate::ids::Offset;
use crate::log::Log;
use crate::mutant;
use crate::records::HEADER_LEN;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::time::{TimerId, Wall};
use crate::turn::{Change, Turn};

impl Maintenance {
    /// Applies retention to all logs.
    pub(in crate::replica) fn on_retention_timer(turn: &mut Turn<'_>, table: &mut ReplicaTable) {
        arm_retention(turn);
        for partition in table.iter_mut() {
            // A clock that was years ahead for a moment must not stop retention for years.
            if let Some(log) = partition.log_mut() {
                (log.segments).reset_arrivals(turn.arrival_time(), |time| turn.is_in_future(time));
            }
            if partition.tier.is_none()
                && !partition.is_cleanup_suspended(turn)
                && let Some(start) = retained_start(
                    partition,
                    turn.expiry_time(),
                    turn.config.retention_counts_arrival,
                )
            {
                LogFiles::new(partition).delete_below(turn, start);
            }
            // The active segment may have only deleted records, after DeleteRecords or on a follower.
            let gone = partition.log_mut().map(Log::clear).unwrap_or_default();
            if !gone.is_empty() {
                LogFiles::new(partition).checkpoint_and_delete(turn, gone);
            }
            // Other logs may have freed some of the disk's reserved space.
            if partition.retry_reserve() && partition.leading().is_some() {
                turn.tell(partition.id, Change::Serves);
            }
        }
    }

    pub(super) fn arm_producer_check(&mut self, turn: &mut Turn<'_>) {
        self.producer_check_interval = producer_check_interval(turn);
        turn.arm(TimerId::Producers, self.producer_check_interval);
    }

    /// Forgets the producers that have been idle for `producer.id.expiration.ms`.
    pub(in crate::replica) fn on_producers_timer(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
    ) {
        let (elapsed, expiration) = (self.producer_check_interval, producer_expiration(turn));
        self.arm_producer_check(turn);
        for log in table.iter_mut().filter_map(Partition::log_mut) {
            log.expire_producers(elapsed, expiration);
        }
    }
}

pub(super) fn arm_retention(turn: &mut Turn<'_>) {
    let interval_ms = turn.config.retention_check_interval_ms;
    turn.arm(
        TimerId::Retention,
        Duration::from_millis(interval_ms.into()),
    );
}

fn producer_expiration(turn: &Turn<'_>) -> Duration {
    dynamic_duration(
        turn,
        "producer.id.expiration.ms",
        turn.config.producer_id_expiration_ms,
    )
}

pub(super) fn producer_check_interval(turn: &Turn<'_>) -> Duration {
    Duration::from_millis(turn.config.producer_id_check_ms.into()).min(producer_expiration(turn))
}

/// Returns the log start offset that retention demands of a leader, if it is a later one. It seals an active segment that has expired.
fn retained_start(partition: &mut Partition, wall: Wall, counts_arrival: bool) -> Option<Offset> {
    let (_, log) = partition.leading()?;
    // The records of an open transaction are kept.
    let limit = partition.safe().min(partition.stable());
    mutant!(RetentionBeyondStable => limit = partition.safe());
    mutant!(R17RetentionBeyondCommitted => limit = log.flushed());
    let (settings, log) = (partition.settings, partition.log_mut()?);
    let is_too_old = |timestamp: i64| {
        (settings.retention_ms)
            .is_some_and(|ms| timestamp >= 0 && timestamp < wall.0.saturating_sub(ms))
    };
    if is_too_old(log.segments.active().retained_since(counts_arrival)) && log.end() <= limit {
        log.seal();
    }
    let mut later_bytes = log.segments.size();
    let mut start = log.start();
    for segment in log.segments.iter() {
        later_bytes -= segment.size;
        let is_too_large = (settings.retention_bytes).is_some_and(|max| later_bytes >= max);
        // A segment with only a hole is deleted with the next one. It takes no space, and a consumer may be positioned in it.
        let is_hole = segment.revision > 0 && segment.size == HEADER_LEN as u64;
        // So is a segment without timestamps, which is at least as old as the next.
        let is_timeless = segment.max_timestamp < 0;
        let is_expired = segment.size > 0
            && (is_too_old(segment.retained_since(counts_arrival)) || is_too_large);
        if !(is_expired || is_hole || is_timeless) || segment.end > limit {
            break;
        }
        if is_expired {
            start = segment.end;
        }
    }
    (start > log.start()).then_some(start)
}
