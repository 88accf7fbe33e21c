//! Hands available records to the fetches that wait for them.

use alloc::vec::Vec;

use super::Context;
use super::group::Group;
use super::partition::SharePartition;
use super::window::Taken;
use crate::ids::{LogId, Offset, ReqId};
use crate::replica::ReplicaTable;
use crate::turn::{Acquisition, FetchLimits, Holder};
use crate::wire::Uuid;

impl Group {
    /// Serves the fetches that wait for a partition, the oldest first.
    pub(super) fn serve_fetches(&mut self, cx: &mut Context<'_, '_>, log: LogId) {
        let Some(partition) = self
            .partitions
            .get(&log)
            .filter(|partition| self.first_ready(cx.replicas, partition).is_some())
        else {
            return;
        };
        let mut fetches = Vec::from_iter(
            partition
                .sessions
                .iter()
                .filter_map(|holder| self.fetching.get(holder))
                .copied(),
        );
        fetches.sort_unstable();
        for (_, id) in fetches {
            if self
                .partitions
                .get(&log)
                .and_then(|partition| self.first_ready(cx.replicas, partition))
                .is_none()
            {
                return;
            }
            if self.has_min_bytes(cx, id) && self.acquire(cx, id) {
                self.await_commit(cx, id);
            }
        }
    }

    /// Returns the first record that a fetch can acquire without a read.
    pub(super) fn first_ready(
        &self,
        replicas: &ReplicaTable,
        partition: &SharePartition,
    ) -> Option<Offset> {
        let (deliveries, replica) = (partition.deliverable()?, partition.replica(replicas)?);
        let offsets = partition.window.as_ref()?.offsets(replica)?;
        let has_locks_left = deliveries.in_flight() < self.config.policy.max_locks;
        let mut available =
            deliveries.available(offsets.start..offsets.end.min(self.config.read_limit(replica)));
        has_locks_left
            .then(|| available.next())?
            .map(|(offset, _)| offset)
    }

    fn has_min_bytes(&self, cx: &Context<'_, '_>, id: ReqId) -> bool {
        let Some((waiting, limits)) = cx
            .turn
            .park
            .share(id)
            .and_then(|waiting| Some((waiting, waiting.fetch?)))
        else {
            return false;
        };
        let wanted = u64::from(limits.min_bytes);
        let bytes = |log: &LogId| {
            let (partition, replica) = self.partitions.get(log).zip(cx.replicas.get(*log))?;
            let (first, local) = (self.first_ready(cx.replicas, partition)?, replica.log()?);
            let is_remote = first < local.start();
            Some(if is_remote {
                wanted
            } else {
                local
                    .segments
                    .bytes_between(first, self.config.read_limit(replica), wanted)
            })
        };
        wanted <= 1 || waiting.logs.iter().filter_map(bytes).sum::<u64>() >= wanted
    }

    /// Acquires records for a fetch from all of its partitions that have some ready. Returns true if it got any.
    pub(super) fn acquire(&mut self, cx: &mut Context<'_, '_>, id: ReqId) -> bool {
        let rotation = self.next_number() as usize;
        let Some((holder, mut left, mut logs)) = cx
            .turn
            .park
            .share(id)
            .and_then(|one| Some((one.holder, one.fetch?, self.active_among(&one.logs))))
        else {
            return false;
        };
        if let Some(prefetch) = self.config.prefetch {
            (left.max_records, left.is_record_limit) = (left.max_records.min(prefetch), true);
        }
        // A busy partition must not use up every fetch. The multiplier keeps regular patterns of requests from skipping some.
        let first = (rotation.wrapping_mul(0x9E37_79B9) >> 16) % logs.len().max(1);
        logs.rotate_left(first);
        let mut has_records = false;
        for log in logs {
            if left.max_records == 0 {
                break;
            }
            let Some((key, acquisition)) =
                self.acquire_from(cx, log, holder, &mut left, !has_records)
            else {
                continue;
            };
            has_records = true;
            self.touch(log);
            if let Some(waiting) = cx.turn.park.share_mut(id) {
                waiting.rows.entry(key).or_default().acquisition = Some(acquisition);
            }
        }
        has_records
    }

    /// Acquires from one partition, and subtracts the result from `left`. `is_first` allows one batch of any size (KIP-74).
    fn acquire_from(
        &mut self,
        cx: &mut Context<'_, '_>,
        log: LogId,
        holder: Holder,
        left: &mut FetchLimits,
        is_first: bool,
    ) -> Option<((Uuid, i32), Acquisition)> {
        let first = self.first_ready(cx.replicas, self.partitions.get(&log)?)?;
        let partition = self.partitions.get_mut(&log)?;
        let (window, deliveries) = (partition.window.as_mut()?, &mut partition.deliveries);
        // A record that crashes its member on its last delivery must not take another one with it.
        let is_alone = deliveries.is_last_delivery(first, &self.config.policy);
        if is_alone && !is_first {
            return None;
        }
        let mut end = window
            .end_within(first, left.max_bytes, is_first)?
            .min(self.config.read_limit(cx.replicas.get(log)?));
        let mut max = left.max_records;
        if !left.is_record_limit {
            let (last, _) = deliveries.available(first..end).take(max as usize).last()?;
            (end, max) = (end.min(window.end_within(last, 0, true)?), u32::MAX);
        }
        let records = deliveries.acquire(holder, first..end, max, &self.config.policy, cx.now);
        let count = records
            .iter()
            .map(|run| (run.last_offset - run.first_offset + 1) as u32)
            .sum();
        let Some(Taken {
            len,
            batches,
            is_sparse,
        }) = window.take(&records, count)
        else {
            if !records.is_empty() {
                // Compaction removed them while they were locked. The next read forgets them.
                deliveries.cancel(holder, &records, cx.now);
                partition.drop_window(cx);
                self.touch(log);
            }
            return None;
        };
        left.max_records = if is_alone {
            0
        } else {
            left.max_records.saturating_sub(count)
        };
        left.max_bytes = left.max_bytes.saturating_sub(len);
        if !(window.remote).is_some_and(|read| cx.turn.reader.is_contended(read)) {
            window.renew(cx.now);
        }
        if is_sparse && !cx.is_over_budget() {
            partition.wants_records = true;
            if !window.has_records {
                partition.drop_window(cx);
            }
        }
        let ticket = self.writer.ticket(log);
        Some((
            (partition.topic_id, partition.number),
            Acquisition {
                log,
                records,
                batches,
                ticket,
            },
        ))
    }
}
