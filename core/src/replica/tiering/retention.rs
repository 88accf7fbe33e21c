//! The two retentions of a tiered partition: `retention.*` deletes records, and `local.retention.*` only their local copies.

use super::rules::Limits;
use super::{Tiering, UploadState};
use crate::ids::{LogId, Offset};
use crate::image::RemoteLog;
use crate::mutant;
use crate::replica::Partition;
use crate::replica::table::ReplicaTable;
use crate::time::Wall;
use crate::turn::Turn;

/// Returns the end of the oldest segments that exceed `limits`, up to `max_end`. A segment is its end, its size, and the time from which it counts.
fn expired_end(
    segments: impl Iterator<Item = (Offset, u64, i64)>,
    mut size: u64,
    limits: Limits,
    max_end: Offset,
    now: Wall,
) -> Option<Offset> {
    let mut expired = None;
    for (end, bytes, max_timestamp) in
        segments.take_while(|&(end, bytes, _)| end <= max_end && bytes > 0)
    {
        size -= bytes;
        // A segment without a timestamp, such as one of holes, goes with the next.
        let timestamp = if max_timestamp < 0 {
            i64::MAX
        } else {
            max_timestamp
        };
        if limits.are_exceeded(timestamp, size, now) {
            expired = Some(end);
        } else if max_timestamp >= 0 {
            break;
        }
    }
    expired
}

impl Partition {
    /// Applies `retention.*`, and seals an active segment that has outlived either retention, or has the records of a lost object.
    pub(super) fn expire_tiered(&mut self, turn: &Turn<'_>) {
        let now = turn.expiry_time();
        let Some(((_, log), remote)) = self
            .leading()
            .zip(turn.image.remote_log(self.topic_id, self.number))
        else {
            return;
        };
        let (settings, newest) = (self.settings, log.segments.active().max_timestamp);
        let counts_arrival = turn.config.retention_counts_arrival;
        let retained_since = log.segments.active().retained_since(counts_arrival);
        let total = Limits {
            ms: settings.retention_ms,
            bytes: None,
        };
        let is_too_old = newest >= 0
            && (total.is_too_old(retained_since, now)
                || settings.tiering.local.is_too_old(newest, turn.now.wall));
        // Replicas roll at different offsets, and only a sealed segment is uploaded.
        let has_lost_object = (self.repairable(turn.image))
            .is_some_and(|lost| lost.start >= log.segments.active().base);
        if has_lost_object || is_too_old && log.end() <= self.safe().min(self.stable()) {
            self.log_mut().expect("it leads").seal();
        }
        if !self.is_cleanup_suspended(turn)
            && let Some(start) = self.retained_start(turn, remote)
        {
            self.request_remote_start(start);
        }
    }

    /// Returns where the partition should start by `retention.*`, if later than its first segment.
    fn retained_start(&self, turn: &Turn<'_>, remote: &RemoteLog) -> Option<Offset> {
        let (now, counts_arrival) = (turn.expiry_time(), turn.config.retention_counts_arrival);
        let (_, log) = self.leading()?;
        let uploaded = self.remote_end().unwrap_or(0);
        // A segment that is partly uploaded does not count, so that no byte counts twice.
        let local_from = uploaded;
        mutant!(UploadedBytesCountTwice => local_from = 0);
        let local = || (log.segments.iter()).filter(|segment| segment.base >= local_from);
        let size = remote.size() + local().map(|segment| segment.size).sum::<u64>();
        let remote = (remote.segments().iter()).map(|segment| {
            let late = remote
                .late_arrival(segment)
                .filter(|time| counts_arrival && !turn.is_in_future(*time));
            (
                segment.end,
                segment.size.into(),
                late.unwrap_or(segment.max_timestamp),
            )
        });
        let straddling = log
            .segments
            .iter()
            .find(|segment| segment.base < uploaded && uploaded < segment.end);
        let limits = Limits {
            ms: self.settings.retention_ms,
            bytes: self.settings.retention_bytes,
        };
        // Its size is unknown, but its age must still hold up the segments after it.
        let straddling =
            straddling.map(|segment| (segment.end, 1, segment.retained_since(counts_arrival)));
        let size = size + u64::from(straddling.is_some());
        let all = remote
            .chain(straddling)
            .chain(local().map(|it| (it.end, it.size, it.retained_since(counts_arrival))));
        expired_end(
            all,
            size,
            limits,
            self.safe()
                .min(self.stable())
                .min(log.segments.active().base)
                .max(uploaded),
            now,
        )
    }
}

impl Tiering {
    /// Deletes the local segments that the metadata has deleted, and the uploaded ones that exceed `local.retention.*`.
    pub(super) fn expire_local(
        &mut self,
        turn: &mut Turn<'_>,
        table: &mut ReplicaTable,
        id: LogId,
    ) {
        let partition = table.partition(id);
        let Some(((_, log), tier)) = partition.leading().zip(partition.tier.as_ref()) else {
            return;
        };
        let uploaded = tier.end.unwrap_or(0);
        mutant!(LocalDeleteBeforeCommit => uploaded = match tier.upload {
            UploadState::Uploaded { segment, .. } => segment.end,
            _ => uploaded,
        });
        let segments = log
            .segments
            .iter()
            .map(|segment| (segment.end, segment.size, segment.max_timestamp));
        let max_end = uploaded.min(log.segments.active().base);
        let expired = expired_end(
            segments,
            log.segments.size(),
            partition.settings.tiering.local,
            max_end,
            turn.now.wall,
        )
        .filter(|_| !partition.is_cleanup_suspended(turn));
        let start = tier.start.max(expired.unwrap_or(0));
        if start > log.start() {
            self.delete_local(turn, table, id, start);
        }
        // The local retention may have been raised while the objects were being verified.
        if let Some(tier) = &mut table.partition_mut(id).tier {
            tier.local_start = tier.local_start.min(start);
        }
    }
}
