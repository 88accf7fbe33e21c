//! Admits the records of a window into the delivery state, in slices, and applies the group's delays, ordering and routing to them.

use alloc::vec::Vec;

use sha2::{Digest, Sha256};

use super::group::Group;
use super::partition::{RETRY_MS, SharePartition};
use super::window::Window;
use super::{Admitted, Context, GroupConfig};
use crate::ids::{LogId, Offset};
use crate::limit_cap::LimitCap;
use crate::notice::Notice;
use crate::records::read::{RecordHeaders, Records, StoredRecord, frames};
use crate::turn::SHARE_OFFSETS;

/// No more records are admitted while this many blocks wait for the coordinator.
pub(super) const MAX_DIRTY_BLOCKS: usize = 64;

/// How many records may wait for their keys before the leader stops looking for other keys, while the members have work.
const MAX_BLOCKED: usize = 20_000;

/// The work of parsing one record, and the bytes of its key or headers that add one unit.
const INSPECTION_WORK: usize = 16;
const BYTES_PER_WORK: usize = 8;

impl SharePartition {
    /// Returns true if no limit keeps the partition from admitting more records now.
    pub(super) fn may_admit(&self, limit_cap: LimitCap) -> bool {
        let deliveries = &self.deliveries;
        self.admit_at.is_none()
            && !deliveries.is_full()
            && deliveries.dirty_blocks() < limit_cap.limit(MAX_DIRTY_BLOCKS)
            && !(deliveries.blocked() >= limit_cap.limit(MAX_BLOCKED) && deliveries.has_work())
    }
}

impl Group {
    /// Admits a slice of the partition's window. Returns true if another slice follows soon.
    pub(super) fn admit(&mut self, cx: &mut Context<'_, '_>, log: LogId) -> bool {
        let Some((partition, replica)) = self.partitions.get_mut(&log).zip(cx.replicas.get(log))
        else {
            return false;
        };
        let Some(from) = partition.deliverable().map(|deliveries| deliveries.end()) else {
            return false;
        };
        if from >= self.config.read_limit(replica) || !partition.may_admit(cx.turn.limit_cap) {
            return partition.admit_at.is_some_and(|at| at <= cx.now.mono + 1);
        }
        // Each partition may have one window of records, so that other groups cannot block it.
        if cx.is_over_share(partition.estimate)
            && i64::from(partition.deliveries.unfinished()) >= SHARE_OFFSETS
        {
            partition.admit_at = Some(cx.now.mono + RETRY_MS);
            cx.turn.notice(Notice::ShareBudgetReached {
                group: self.name.clone(),
            });
            return false;
        }
        let Some(window) = partition
            .window
            .as_mut()
            .filter(|window| self.config.can_admit(window, from))
        else {
            return false;
        };
        let (records, end) = cx.work(|work| self.config.select(window, from, work));
        partition.deliveries.admit(records.into_iter(), end, cx.now);
        self.writer.request(log);
        if end < window.span().end {
            window.renew(cx.now);
            partition.admit_at = Some(cx.now.mono + 1);
        }
        partition.admit_at.is_some()
    }
}

impl GroupConfig {
    /// Returns true if a window has all that is needed to admit the records at `from`.
    pub(super) fn can_admit(&self, window: &Window, from: Offset) -> bool {
        window.span().contains(&from)
            && (window.has_records || !(window.has_sparse_batch || self.inspects_records()))
    }

    /// Returns the group's records from `from` on, as far as `work` allows, and the offset at which it has stopped.
    ///
    /// Of a batch whose records cannot be read, that is every offset. The client reports those without a record as gaps.
    fn select(
        &self,
        window: &mut Window,
        from: Offset,
        work: &mut usize,
    ) -> (Vec<Admitted>, Offset) {
        let (mut selected, cursor) = (Vec::new(), window.cursor.take());
        for batch in window
            .batches_from(from)
            .iter()
            .filter(|batch| batch.count > 0)
        {
            let not_before = match self.delay_ms {
                0 => 0,
                delay_ms => batch.max_timestamp.saturating_add(delay_ms),
            };
            let plain = |offset| Admitted {
                offset,
                not_before,
                key: 0,
            };
            let Some((header, body)) = window.contents(batch) else {
                let start = batch.offsets.start.max(from);
                let end = batch.offsets.end.min(start + *work as i64);
                selected.extend((start..end).map(plain));
                *work -= (end - start) as usize;
                if end < batch.offsets.end {
                    return (selected, end);
                }
                continue;
            };
            let position =
                cursor.filter(|(offset, _)| *offset == from && batch.offsets.contains(offset));
            let records =
                frames(&header, &body, position.map_or(0, |(_, position)| position)).flatten();
            for (offset, bytes) in records.skip_while(|(offset, _)| *offset < from) {
                if *work == 0 {
                    window.cursor = Some((offset, bytes.start));
                    return (selected, offset);
                }
                let record = (self.inspects_records()).then(|| {
                    Records::within(&header, body.slice(bytes))
                        .with_headers()
                        .next()?
                        .ok()
                });
                let Some((record, headers)) = record.flatten() else {
                    selected.push(plain(offset));
                    *work -= 1;
                    continue;
                };
                let parsed = record.key.as_ref().map_or(0, |key| key.len()) + headers.len();
                *work = work.saturating_sub(INSPECTION_WORK + parsed / BYTES_PER_WORK);
                selected.extend(self.inspect(&record, &headers, not_before, work));
            }
        }
        (selected, window.span().end)
    }

    fn inspect(
        &self,
        record: &StoredRecord,
        headers: &RecordHeaders,
        not_before: i64,
        work: &mut usize,
    ) -> Option<Admitted> {
        if let Some(routing) = &self.routing {
            let key = routing
                .header
                .as_ref()
                .map_or_else(|| record.key.clone(), |name| headers.last(name));
            if !routing.matches(&key.unwrap_or_default(), work) {
                return None;
            }
        }
        let time = self.time_header.as_ref().and_then(|name| {
            core::str::from_utf8(&headers.last(name)?)
                .ok()?
                .trim()
                .parse()
                .ok()
        });
        Some(Admitted {
            offset: record.offset,
            not_before: not_before.max(time.unwrap_or(0)),
            key: record
                .key
                .as_deref()
                .filter(|_| self.is_ordered_by_key)
                .map_or(0, hash_key),
        })
    }
}

/// Returns a hash that is never 0. It is stored, so it must not change. Keys that collide only wait for each other.
pub(super) fn hash_key(key: &[u8]) -> u64 {
    Sha256::digest(key)[..8]
        .iter()
        .fold(0, |hash, &byte| hash << 8 | u64::from(byte))
        .max(1)
}
