//! Reads the log ahead of a group's fetches, and admits the records that it finds.
//!
//! Most groups need only batch headers. Records are read, and decompressed, for groups that route, order by key, or take a delivery
//! time from a header, and for dead letters that are copies.

use alloc::boxed::Box;
use alloc::vec::Vec;
use core::cmp::Ordering;
use core::ops::Range;

use bytes::Bytes;
use sha2::{Digest, Sha256};

use super::group::Group;
use super::partition::RETRY_MS;
use super::window::Window;
use super::{Admitted, Context, GroupConfig};
use crate::ids::{LogId, Offset, ReadId};
use crate::log::{Aborted, PassOver, ReadPlan, Unlisted};
use crate::mutant::Bug;
use crate::output::{Note, Output};
use crate::records::read::{RecordHeaders, Records, StoredRecord};
use crate::records::{Batch, HEADER_LEN, Header, check_stored};
use crate::remote::{RemoteDone, RemoteId, RemoteOp, RemoteResult};
use crate::replica::Partition;
use crate::turn::Turn;
use crate::wire::Str;

/// A read covers the batches that start within this many offsets.
const WINDOW_OFFSETS: i64 = 2048;

/// The bytes of batches whose headers one read returns. It bounds a partition's share of a response.
const WINDOW_BYTES: u32 = 4 << 20;

/// The offsets of one batch that a read admits. A compressed batch can claim billions.
const MAX_ADMITTED: usize = 1 << 17;

/// No more records are admitted while this many blocks wait for the coordinator.
const MAX_DIRTY_BLOCKS: usize = 64;

/// The local reads that may run at a time, and the chunks from the object store that may be read or held.
const MAX_LOCAL_READS: usize = 64;
const MAX_REMOTE_CHUNKS: usize = 32;

/// How soon a read that is over those limits is tried again.
const BUSY_RETRY_MS: i64 = 10;

/// A read of the batches that a plan yields, for a share group.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Scan {
    /// Which batches.
    pub plan: ReadPlan,
    /// Whole batches are wanted, decompressed as for [`Output::Read`]. Otherwise only the first [`HEADER_LEN`] bytes of each.
    pub has_records: bool,
}

impl Scan {
    /// Returns the result of this scan, for a driver that has the plan's uncompressed batches in memory.
    pub fn result_of(&self, mut batches: Bytes, aborted: Vec<Aborted>) -> Scanned {
        if self.has_records {
            return Scanned {
                bytes: batches,
                aborted,
            };
        }
        let headers = core::iter::from_fn(|| {
            check_stored(&batches)
                .map(|batch| batches.split_to(batch.len() as usize).slice(..HEADER_LEN))
        });
        Scanned {
            bytes: headers.flatten().collect(),
            aborted,
        }
    }
}

/// The result of a [`Scan`]. It is empty if the segment or a transaction index cannot be read for now.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Scanned {
    /// The batches or their headers, one after another.
    pub bytes: Bytes,
    /// The aborted transactions in the plan's [`ReadPlan::unlisted`] pieces.
    pub aborted: Vec<Aborted>,
}

impl Scanned {
    pub(super) fn of_remote(
        turn: &mut Turn<'_>,
        replica: Option<&Partition>,
        result: RemoteResult,
    ) -> Self {
        match (result, replica) {
            (Ok(RemoteDone::Records(records)), _) => {
                let aborted = records.aborted.iter().map(|one| Aborted {
                    producer: one.producer_id,
                    first: one.first_offset,
                    last: one.last_offset,
                    stable: 0,
                });
                return Self {
                    bytes: records.batches,
                    aborted: aborted.collect(),
                };
            }
            (Err(error), Some(replica)) => turn.note(Note::RemoteFailed {
                operation: "read",
                folder: replica.folder(),
                error,
            }),
            _ => {}
        }
        Self::default()
    }
}

/// A read in progress.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Read {
    pub(super) group: Str,
    pub(super) log: LogId,
    from: Offset,
    is_remote: bool,
    has_records: bool,
    /// The aborted transactions that were in memory when the read started. `None` if the group reads aborted records too.
    aborted: Option<Vec<Aborted>>,
}

impl Group {
    /// Starts the read for the next window, if a fetch needs one or soon will.
    pub(super) fn read_ahead(&mut self, cx: &mut Context<'_, '_>, log: LogId) {
        let wanted = self.next_window(cx, log);
        let Some(partition) = self.partitions.get_mut(&log) else {
            return;
        };
        if wanted.is_some() {
            partition.window = None;
        }
        if partition.read.is_none()
            && !partition.window.as_ref().is_some_and(Window::is_remote)
            && !cx.index.remote.is_empty()
        {
            cx.index.remote.remove(&(log, self.name.clone()));
        }
        let Some((from, limit)) = wanted else {
            return;
        };
        let has_records = from == partition.deliveries.end() && self.config.inspects_records();
        let read = self.start_read(cx, log, from, limit, has_records);
        if let Some(partition) = self.partitions.get_mut(&log) {
            partition.read = read;
            partition.retry_at = read.is_none().then_some(cx.now.mono + BUSY_RETRY_MS);
        }
    }

    /// Returns the offsets to read next: those of the oldest available record, or else those that have not been read.
    fn next_window(&self, cx: &Context<'_, '_>, log: LogId) -> Option<(Offset, Offset)> {
        let partition = self
            .partitions
            .get(&log)
            .filter(|one| one.read.is_none() && one.retry_at.is_none())?;
        let (deliveries, limit) = (
            partition.deliveries()?,
            self.config.read_limit(cx.replicas.get(log)?),
        );
        if deliveries.in_flight() >= self.config.policy.max_locks
            || self.first_ready(cx, partition).is_some()
        {
            return None;
        }
        let (from, limit) = match deliveries.available(0..limit).next() {
            Some((offset, _)) => (offset, limit.min(deliveries.end())),
            None if deliveries.is_full()
                || deliveries.dirty_blocks() >= cx.turn.options.limit(MAX_DIRTY_BLOCKS) =>
            {
                return None;
            }
            None => (deliveries.end(), limit),
        };
        // At the end of the log, a read before the next fetch would leave out what arrives until then.
        let has_backlog = limit - from >= WINDOW_OFFSETS && !partition.sessions.is_empty();
        let is_awaited = || {
            partition
                .sessions
                .iter()
                .any(|holder| self.fetching.contains_key(holder))
        };
        (from < limit && (has_backlog || is_awaited())).then_some((from, limit))
    }

    /// Starts a read at `from`, in either tier. Returns `None` if it cannot start now.
    pub(super) fn start_read(
        &self,
        cx: &mut Context<'_, '_>,
        log: LogId,
        from: Offset,
        limit: Offset,
        has_records: bool,
    ) -> Option<ReadId> {
        let replica = cx.replicas.get(log)?;
        let local = replica.log()?;
        let (id, is_remote) = (cx.turn.next_read(), from < local.start());
        let mut aborted = self.config.is_read_committed.then(Vec::new);
        if is_remote {
            let key = (log, self.name.clone());
            // A search by time is the kind of read whose batches are decompressed.
            let read =
                replica.plan_remote_read(cx.turn.image, from, has_records.then_some(i64::MIN))?;
            if cx.index.remote.len() >= cx.turn.options.limit(MAX_REMOTE_CHUNKS)
                && !cx.index.remote.contains(&key)
            {
                return None;
            }
            cx.index.remote.insert(key);
            cx.turn.push(Output::Remote(
                RemoteId::Search(id),
                RemoteOp::Read(Box::new(read)),
            ));
        } else {
            let max_bytes = if has_records {
                cx.turn.config.read_back_bytes
            } else {
                WINDOW_BYTES
            };
            let upto = limit.min(from.saturating_add(WINDOW_OFFSETS));
            let mut plan = local.plan(log, from, upto, max_bytes)?;
            if cx
                .index
                .reads
                .values()
                .filter(|read| !read.is_remote)
                .count()
                >= cx.turn.options.limit(MAX_LOCAL_READS)
            {
                return None;
            }
            if let Some(aborted) = &mut aborted {
                *aborted = local.transactions.aborted(from, upto);
                plan.unlisted = Unlisted {
                    pieces: local.transactions.indexed(from, upto),
                    upto,
                };
            }
            cx.turn
                .push(Output::Scan(id, Box::new(Scan { plan, has_records })));
        }
        cx.index.reads.insert(
            id,
            Read {
                group: self.name.clone(),
                log,
                from,
                is_remote,
                has_records,
                aborted,
            },
        );
        Some(id)
    }

    pub(super) fn on_read(
        &mut self,
        cx: &mut Context<'_, '_>,
        id: ReadId,
        read: Read,
        scanned: Scanned,
    ) {
        let log = read.log;
        self.touch(log);
        let Some((partition, replica)) = self.partitions.get_mut(&log).zip(cx.replicas.get(log))
        else {
            return;
        };
        let (headers, batches) = read.parse(scanned.bytes.clone(), replica.hw());
        if partition.dead_letters.is_reading(id) {
            return self.on_dead_records_read(cx, log, read.from, &batches);
        }
        if partition.read.take_if(|read| *read == id).is_none() {
            return;
        }
        partition.window = Window::new(&headers, read.is_remote.then_some(scanned.bytes), cx.now);
        let Some(end) = headers.last().map(Header::end_offset) else {
            partition.retry_at = Some(cx.now.mono + RETRY_MS);
            return;
        };
        // librdkafka reports no gap for the offsets of an empty or missing batch, so they would be delivered until the limit.
        let mut next = read.from;
        for header in &headers {
            let removed = next..if header.count == 0 {
                header.end_offset()
            } else {
                header.base_offset
            };
            if !removed.is_empty() {
                partition.deliveries.forget_compacted(removed, cx.now);
            }
            next = header.end_offset();
        }
        let (config, from) = (&self.config, partition.deliveries.end());
        let mut limits = headers
            .iter()
            .filter(|header| header.count > 0)
            .map(|header| {
                (
                    header.base_offset.max(from) + cx.turn.options.limit(MAX_ADMITTED) as i64,
                    header.end_offset(),
                )
            });
        let end = limits
            .find(|(limit, end)| limit < end)
            .map_or(end, |(limit, _)| limit);
        // The group's configs can have changed during the read.
        let is_usable = (read.has_records || !config.inspects_records())
            && read.aborted.is_some() == config.is_read_committed;
        if read.from != from || !is_usable {
            return;
        }
        let mut aborted = read
            .aborted
            .map_or_else(Vec::new, |known| [known, scanned.aborted].concat());
        aborted.retain(|one| one.last >= from);
        aborted.sort_by_key(|one| one.first);
        let mut aborted = PassOver::new(aborted);
        let data = headers.iter().enumerate().filter(|(_, header)| {
            !aborted.is_aborted(header) && !header.is_control() && header.count > 0
        });
        let records = data.flat_map(|(at, header)| {
            config.select(
                header,
                batches.get(at).filter(|_| config.inspects_records()),
                header.base_offset.max(from)..header.end_offset().min(end),
            )
        });
        partition.deliveries.admit(records, end, cx.now);
        self.writer.request(log);
    }
}

impl Read {
    /// Returns the headers of the batches that were read, and the batches if they are whole. It stops at the first that does not
    /// continue the log, because a header that is read alone has no checksum.
    fn parse(&self, mut bytes: Bytes, high_watermark: Offset) -> (Vec<Header>, Vec<Batch>) {
        let (mut headers, mut batches) = (Vec::<Header>::new(), Vec::new());
        while let Some(header) = Header::parse(&bytes) {
            let end = header
                .base_offset
                .saturating_add(i64::from(header.last_offset_delta) + 1);
            let next = headers.last().map_or(self.from, Header::end_offset);
            // Objects omit compaction's holes, and their chunks have a checksum.
            let may_skip = self.is_remote && !Bug::ShareStopsAtRemoteGap.is_enabled();
            let follows = end > next.max(header.base_offset)
                && match header.base_offset.cmp(&next) {
                    Ordering::Less => headers.is_empty(),
                    Ordering::Equal => true,
                    Ordering::Greater => may_skip,
                };
            let len = if self.has_records || self.is_remote {
                header.len as usize
            } else {
                HEADER_LEN
            };
            if !follows || end > high_watermark || len > bytes.len() {
                break;
            }
            if self.has_records {
                let Some(batch) = check_stored(&bytes) else {
                    break;
                };
                batches.push(batch);
            }
            headers.push(header);
            _ = bytes.split_to(len);
        }
        (headers, batches)
    }
}

impl GroupConfig {
    /// Returns the records of a batch, among `offsets`, that the group receives.
    ///
    /// Without the batch's contents, or if they cannot be read, that is every offset. The client reports those without a record as gaps.
    fn select(
        &self,
        header: &Header,
        batch: Option<&Batch>,
        offsets: Range<Offset>,
    ) -> impl Iterator<Item = Admitted> {
        let not_before = if self.delay_ms > 0 {
            header.max_timestamp.saturating_add(self.delay_ms)
        } else {
            0
        };
        let inspected = batch.and_then(|batch| {
            let (mut selected, mut next) = (Vec::new(), header.base_offset);
            for record in Records::of(batch).with_headers() {
                let (record, headers) = record
                    .ok()
                    .filter(|(record, _)| (next..header.end_offset()).contains(&record.offset))?;
                next = record.offset + 1;
                if record.offset >= offsets.end {
                    break;
                }
                if record.offset >= offsets.start {
                    selected.extend(self.inspect(&record, &headers, not_before));
                }
            }
            Some(selected)
        });
        let all = if inspected.is_some() { 0..0 } else { offsets };
        inspected
            .into_iter()
            .flatten()
            .chain(all.map(move |offset| Admitted {
                offset,
                not_before,
                key: 0,
            }))
    }

    fn inspect(
        &self,
        record: &StoredRecord,
        headers: &RecordHeaders,
        not_before: i64,
    ) -> Option<Admitted> {
        if let Some(routing) = &self.routing {
            let key = routing
                .header
                .as_ref()
                .map_or_else(|| record.key.clone(), |name| headers.last(name));
            if !routing.matches(&key.unwrap_or_default()) {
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
fn hash_key(key: &[u8]) -> u64 {
    Sha256::digest(key)[..8]
        .iter()
        .fold(0, |hash, &byte| hash << 8 | u64::from(byte))
        .max(1)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::build::{NewRecord, Producer, batch};

    #[test]
    fn only_batches_from_the_object_store_may_have_gaps() {
        let one = batch(&[NewRecord::default()], Producer::NONE);
        let bytes = Bytes::from([1, 3, 2].map(|offset| one.placed(offset, 0)).concat());
        for (is_remote, from, expected) in [(true, 0, 2), (false, 0, 0), (false, 1, 1)] {
            let read = Read {
                group: Str::default(),
                log: LogId(0),
                from,
                is_remote,
                has_records: true,
                aborted: None,
            };
            assert_eq!(read.parse(bytes.clone(), 9).0.len(), expected);
        }
    }
}
