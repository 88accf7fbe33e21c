//! Decides which window a partition reads next, and takes the result.
//!
//! Most groups need only batch headers. Records are read, and decompressed, for groups that route, order by key or take a delivery time
//! from a header, for batches that lack some of their offsets, and for fetches that take few of a batch's records.

use core::ops::Range;

use super::Context;
use super::group::Group;
use super::partition::{RETRY_MS, SharePartition};
use super::window::Window;
use crate::ids::{LogId, Offset};
use crate::limit_cap::LimitCap;
use crate::notice::Notice;
use crate::probe;
use crate::replica::ReplicaTable;
use crate::turn::{Chunk, Owner, Read, SHARE_OFFSETS};
use crate::wire::Str;

/// After so many reads in a row without a batch, the broker logs that the partition is stalled.
const MAX_FAILED_READS: u8 = 20;

impl SharePartition {
    fn on_read_failed(&mut self, cx: &mut Context<'_, '_>, group: &Str, offset: Offset) {
        probe!(ShareReadFailed);
        self.retry_at = Some(cx.now.mono + RETRY_MS);
        self.failed_reads = self.failed_reads.saturating_add(1);
        if let Some(replica) = cx
            .replicas
            .get(self.log)
            .filter(|_| self.failed_reads >= MAX_FAILED_READS)
        {
            cx.turn.notice(Notice::ShareReadsFail {
                group: group.clone(),
                partition: replica.folder().into(),
                offset,
            });
        }
    }
}

impl Group {
    /// Starts the read for the next window, if a fetch needs one or soon will.
    pub(super) fn read_window(&mut self, cx: &mut Context<'_, '_>, log: LogId) {
        let Some(partition) = self.partitions.get(&log) else {
            return;
        };
        let Some(offsets) = self.next_window(cx.replicas, cx.turn.limit_cap, partition) else {
            return;
        };
        let is_awaited =
            (partition.sessions.iter()).any(|holder| self.fetching.contains_key(holder));
        // At the end of the log, a read before the next fetch would leave out what arrives until then.
        let has_backlog =
            offsets.end - offsets.start >= SHARE_OFFSETS && !partition.sessions.is_empty();
        if !is_awaited && (!has_backlog || cx.is_over_budget()) {
            return;
        }
        let from = offsets.start;
        let read = self.read_of(
            log,
            offsets,
            partition.wants_records || self.config.inspects_records(),
        );
        let Some(partition) = self.partitions.get_mut(&log) else {
            return;
        };
        partition.drop_window(cx);
        if is_awaited {
            partition.read = cx.replicas.read(cx.turn, read);
            if partition.read.is_none() {
                partition.has_unreported_loss =
                    (cx.replicas.get(log)).is_some_and(|replica| replica.is_in_gap(from));
                partition.on_read_failed(cx, &self.name, from);
            }
        } else {
            partition.read = cx.replicas.read_ahead(cx.turn, read);
        }
    }

    /// Returns the offsets to read next: those of the oldest available record, or else those that have not been admitted.
    pub(super) fn next_window(
        &self,
        replicas: &ReplicaTable,
        limit_cap: LimitCap,
        partition: &SharePartition,
    ) -> Option<Range<Offset>> {
        let (deliveries, limit) = (
            partition.deliverable()?,
            self.config.read_limit(partition.replica(replicas)?),
        );
        if partition.read.is_some()
            || partition.retry_at.is_some()
            || deliveries.in_flight() >= self.config.policy.max_locks
            || self.first_ready(replicas, partition).is_some()
        {
            return None;
        }
        let offsets = match deliveries.available(0..limit).next() {
            Some((offset, _)) => offset..limit.min(deliveries.end()),
            None if partition.may_admit(limit_cap) => deliveries.end()..limit,
            None => return None,
        };
        (!offsets.is_empty()).then_some(offsets)
    }

    pub(super) fn read_of(&self, log: LogId, offsets: Range<Offset>, has_records: bool) -> Read {
        let (group, is_read_committed) = (self.name.clone(), self.config.is_read_committed);
        let owner = Owner::Share {
            group,
            has_records,
            is_read_committed,
        };
        Read {
            owner,
            log,
            from: offsets.start,
            limit: offsets.end,
        }
    }

    pub(super) fn on_chunk(&mut self, cx: &mut Context<'_, '_>, chunk: &Chunk) {
        let log = chunk.read.log;
        self.touch(log);
        let Some((partition, replica)) = self.partitions.get_mut(&log).zip(cx.replicas.get(log))
        else {
            return cx.turn.reader.release(chunk.id);
        };
        let outline = chunk.outline(replica.hw());
        if partition.dead_letters.read() == Some(chunk.id) {
            cx.turn.reader.release(chunk.id);
            return self.on_dead_records_read(cx, chunk, outline.batches.len());
        }
        if partition.read.take_if(|read| *read == chunk.id).is_none() {
            return cx.turn.reader.release(chunk.id);
        }
        partition.has_unreported_loss = chunk.is_lost;
        let Some(window) = Window::new(chunk, outline.batches, outline.has_sparse_batch, cx.now)
        else {
            partition.on_read_failed(cx, &self.name, chunk.read.from);
            return cx.turn.reader.release(chunk.id);
        };
        (partition.failed_reads, partition.wants_records) = (0, window.has_sparse_batch);
        // A sparse batch is read again with its records. The group's isolation level can have changed during the read.
        if window.has_sparse_batch && !window.has_records
            || window.is_read_committed != self.config.is_read_committed
        {
            return cx.turn.reader.release(chunk.id);
        }
        // librdkafka acknowledges nothing for locked offsets without a record, so they would be delivered until the limit.
        for offsets in outline.absent {
            partition.deliveries.forget_compacted(offsets, cx.now);
        }
        partition.window = Some(window);
    }
}
