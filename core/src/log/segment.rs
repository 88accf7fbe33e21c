//! One segment, and the sparse index into its file.
//!
//! The index of a sealed segment moves to a [file](super::offset_index). The core then knows only the segment's bounds, estimates
//! positions from those, and leaves it to the driver to find a read's first batch.

use alloc::vec::Vec;

use super::Arrival;
use crate::ids::{Offset, SegmentId};
use crate::mutant;
use crate::records::{Header, NO_TIMESTAMP};

/// Bytes between two index entries, as in Kafka (`index.interval.bytes`), as long as there are few.
const INDEX_INTERVAL: u64 = 4096;

/// The same in a segment that is no longer written to, where consumers read long stretches.
const SEALED_INDEX_INTERVAL: u64 = 64 * 1024;

/// Index entries of a segment at most. They are in memory: in a larger one they are farther apart.
const ENTRIES: usize = 8192;

/// Batches at the end of which all is known, at most; and index entries there that are never thinned out.
const RECENT: usize = 256;

/// A batch boundary in a segment.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct IndexEntry {
    /// Base offset of the batch that begins here.
    pub offset: Offset,
    /// Its position in the file.
    pub position: u64,
    /// Greatest timestamp of all batches of the segment before this one, in milliseconds.
    pub max_timestamp_before: i64,
}

/// One segment file.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Segment {
    /// Offset of its first record.
    pub base: Offset,
    /// [`SegmentId::revision`].
    pub revision: u32,
    /// Offset after its last record.
    pub end: Offset,
    /// Bytes in it.
    pub size: u64,
    /// Greatest timestamp in it, in milliseconds; -1 if it is empty.
    pub max_timestamp: i64,
    /// When its last record arrived.
    pub arrival: Arrival,
    /// If there are holes in it ([`Header::is_hole`]): the offset from which there is nothing else, which may be its end.
    pub only_holes_from: Option<Offset>,
    index: Vec<IndexEntry>,
    /// If set, `index` has only the first batch, and those that follow corrupt ones.
    has_index_file: bool,
    since_index: u64,
    /// Timestamp of its first batch, in milliseconds, as far as it is known.
    begun: i64,
    /// Base offset and position of the last batches, as far as they are known: consumers who wait for more wait here, and want to know exactly
    /// how much there is.
    recent: Vec<(Offset, u64)>,
}

impl Segment {
    /// An empty segment at the log's end.
    pub fn new(base: Offset) -> Self {
        Self::of(SegmentId::new(base))
    }

    /// An empty segment of this name.
    pub fn of(id: SegmentId) -> Self {
        let SegmentId { base, revision } = id;
        Self {
            base,
            revision,
            end: base,
            size: 0,
            max_timestamp: -1,
            arrival: Arrival::NONE,
            only_holes_from: None,
            index: Vec::new(),
            has_index_file: false,
            since_index: 0,
            begun: NO_TIMESTAMP,
            recent: Vec::new(),
        }
    }

    /// Its name.
    pub fn id(&self) -> SegmentId {
        SegmentId {
            base: self.base,
            revision: self.revision,
        }
    }

    /// Takes in a batch at the end; returns its position.
    pub fn push(&mut self, header: &Header) -> u64 {
        debug_assert!(!self.has_index_file, "only a sealed segment has one");
        let position = self.size;
        // What compaction has emptied is of no time.
        let timestamp = if header.count == 0 {
            NO_TIMESTAMP
        } else {
            header.max_timestamp
        };
        if self.begun == NO_TIMESTAMP {
            self.begun = timestamp;
        }
        if self.size == 0 || self.since_index >= INDEX_INTERVAL {
            let is_full = self.index.len() >= ENTRIES;
            if is_full {
                let last = self.index.split_off(self.index.len() - RECENT);
                self.thin(INDEX_INTERVAL);
                self.index.extend(last);
            }
            self.index.push(IndexEntry {
                offset: header.base_offset,
                position,
                max_timestamp_before: self.max_timestamp,
            });
            self.since_index = 0;
        }
        if self.recent.len() >= RECENT {
            self.recent.drain(..RECENT / 2);
        }
        self.recent.push((header.base_offset, position));
        self.size += u64::from(header.len);
        self.since_index += u64::from(header.len);
        self.end = header.end_offset();
        self.max_timestamp = self.max_timestamp.max(timestamp);
        self.arrival = Arrival::PENDING;
        self.only_holes_from = if header.is_emptied() {
            self.only_holes_from.or(Some(header.base_offset))
        } else {
            self.only_holes_from.and(Some(self.end))
        };
        position
    }

    /// A segment from a checkpoint.
    pub fn restore(
        id: SegmentId,
        end: Offset,
        size: u64,
        max_timestamp: i64,
        only_holes_from: Option<Offset>,
        index: Vec<IndexEntry>,
    ) -> Self {
        let since_index = index
            .last()
            .map_or(size, |entry| size.saturating_sub(entry.position));
        // The second entry tells what came before it: a few batches.
        let begun = index.get(1);
        Self {
            begun: begun.map_or(max_timestamp, |entry| entry.max_timestamp_before),
            base: id.base,
            revision: id.revision,
            end,
            size,
            max_timestamp,
            arrival: Arrival::NONE,
            only_holes_from,
            index,
            has_index_file: false,
            since_index,
            recent: Vec::new(),
        }
    }

    /// Returns the time from which retention counts: its greatest timestamp, or its arrival if that counts and is later. A segment without
    /// timestamps has a negative one.
    pub(crate) fn retained_since(&self, counts_arrival: bool) -> i64 {
        match counts_arrival && self.max_timestamp >= 0 {
            true => self.max_timestamp.max(self.arrival.0),
            false => self.max_timestamp,
        }
    }

    /// True if it holds records from so long before `timestamp`, in milliseconds, that another is to be begun.
    pub(super) fn is_older(&self, timestamp: i64, age_ms: i64) -> bool {
        self.begun >= 0 && timestamp.saturating_sub(self.begun) > age_ms
    }

    /// The entries of its sparse index that are in memory, in order. Of a segment with an index file, that may be only the first.
    pub fn index(&self) -> impl Iterator<Item = &IndexEntry> + '_ {
        self.index.iter()
    }

    /// Returns true if its index is in a file.
    pub fn has_index_file(&self) -> bool {
        self.has_index_file
    }

    /// Drops the index from memory, because a file has it.
    pub(crate) fn on_index_file_written(&mut self) {
        self.has_index_file = true;
        self.index = alloc::vec![IndexEntry {
            offset: self.base,
            position: 0,
            max_timestamp_before: -1,
        }];
    }

    /// The segment up to its end, or else to the last index entry at or below `upto`, with `most` index entries or fewer: a long log
    /// has very many.
    pub(super) fn outline(&self, upto: Offset, most: usize) -> Self {
        if self.has_index_file {
            return match upto < self.end {
                true => Self::of(self.id()),
                false => self.clone(),
            };
        }
        let (mut end, mut size, mut max_timestamp) = (self.end, self.size, self.max_timestamp);
        let mut known = &self.index[..];
        if upto < self.end {
            let at = known.partition_point(|entry| entry.offset <= upto);
            let cut = at.checked_sub(1).map(|at| known[at]);
            (end, size, max_timestamp) = cut.map_or((self.base, 0, -1), |cut| {
                (cut.offset, cut.position, cut.max_timestamp_before)
            });
            known = &known[..at.saturating_sub(1)];
        }
        let mut index = known.to_vec();
        if index.len() > most {
            // By position, because the entries of an active segment are denser towards its end.
            let cell = size.div_ceil(most as u64);
            index.dedup_by_key(|entry| entry.position / cell);
        }
        let only_holes_from = self.only_holes_from.map(|from| from.min(end));
        Self {
            arrival: self.arrival,
            ..Self::restore(self.id(), end, size, max_timestamp, only_holes_from, index)
        }
    }

    /// Adds a batch boundary to the index, unless it contradicts the entries.
    pub(crate) fn index_boundary(&mut self, offset: Offset, position: u64) {
        if offset < self.end
            && position < self.size
            && let Err(at) = self.index.binary_search_by_key(&offset, |it| it.offset)
            && at == self.index.partition_point(|it| it.position < position)
        {
            // An upper bound, so that no search by time skips a record.
            let next = self.index.get(at).map(|it| it.max_timestamp_before);
            let entry = IndexEntry {
                offset,
                position,
                max_timestamp_before: next.unwrap_or(self.max_timestamp),
            };
            self.index.insert(at, entry);
        }
    }

    /// Returns [`near`](super::ReadPlan::near) and [`jump`](super::ReadPlan::jump) for a read from `from` to `limit` of `max_bytes`.
    pub(super) fn locate(&self, from: Offset, limit: Offset, max_bytes: u32) -> (u64, u64) {
        let near = self.floor(from);
        let affordable = near + u64::from(max_bytes);
        if limit >= self.end && affordable >= self.size {
            return (near, self.size);
        }
        let by_size = self.floor_position(affordable).map_or(0, |it| it.position);
        (near, self.floor(limit).min(by_size))
    }

    /// See [`Segments::reach`](super::Segments::reach).
    pub(super) fn reach(&self, from: Offset, max_bytes: u32) -> Offset {
        if self.has_index_file {
            return self.estimated_reach(from, max_bytes);
        }
        let at = self.index.partition_point(|entry| entry.offset <= from);
        let Some(next) = self.index.get(at) else {
            return self.end;
        };
        let most = next.position + u64::from(max_bytes.max(1));
        let at = self.index.partition_point(|entry| entry.position < most);
        self.index.get(at).map_or(self.end, |entry| entry.offset)
    }

    /// Allows the offsets of twice `max_bytes` on average. However unevenly the records are sized, that limit adds at most half as many
    /// reads of the segment as `max_bytes` needs.
    fn estimated_reach(&self, from: Offset, max_bytes: u32) -> Offset {
        // One hole may cover all those offsets, and a consumer must get the batch after it.
        if self.only_holes_from.is_some() {
            return self.end;
        }
        let bytes = (2 * u64::from(max_bytes)).min(self.size);
        let offsets = (self.end - self.base) as u128 * u128::from(bytes) / u128::from(self.size);
        (from.saturating_add(offsets as i64 + 1)).min(self.end)
    }

    /// Returns the offset and the position of the last batch at or below `offset` that the sparse index lists.
    pub(super) fn indexed_at(&self, offset: Offset) -> (Offset, u64) {
        let below = &self.index[..self.index.partition_point(|entry| entry.offset <= offset)];
        below
            .last()
            .map_or((self.base, 0), |entry| (entry.offset, entry.position))
    }

    /// Nothing is written to it any more.
    pub(super) fn seal(&mut self) {
        self.thin(SEALED_INDEX_INTERVAL);
        self.index.shrink_to_fit();
        self.recent = Vec::new();
    }

    /// Keeps every entry that is far enough from the one before, and at `least` so many bytes.
    fn thin(&mut self, least: u64) {
        // One in each cell, which doubles as the segment grows: however often this is done, none is left without.
        let cell = (self.size / (ENTRIES as u64 / 2)).next_power_of_two();
        let mut kept: Option<u64> = None;
        self.index.retain(|entry| {
            let keep = kept.is_none_or(|last| {
                entry.position - last >= least && entry.position / cell > last / cell
            });
            if keep {
                kept = Some(entry.position);
            }
            keep
        });
    }

    /// Position of the last batch that is known to begin at or before `offset`.
    fn floor(&self, offset: Offset) -> u64 {
        let at = search_from_end(&self.recent, |&(base, _)| base <= offset);
        if let Some(&(_, position)) = self.recent[..at].last() {
            return position;
        }
        let at = self.index.partition_point(|entry| entry.offset <= offset);
        self.index[..at].last().map_or(0, |entry| entry.position)
    }

    /// Where `offset` is in the file: exactly so near the end, and else to the index's interval. With an index file, it is interpolated.
    pub(super) fn position(&self, offset: Offset) -> u64 {
        if offset >= self.end {
            self.size
        } else if self.has_index_file {
            let before = (offset - self.base).max(0) as u128;
            (u128::from(self.size) * before / (self.end - self.base) as u128) as u64
        } else {
            self.floor(offset)
        }
    }

    /// The last index entry at or before `position`.
    fn floor_position(&self, position: u64) -> Option<&IndexEntry> {
        let at = search_from_end(&self.index, |entry| entry.position <= position);
        self.index[..at].last()
    }

    /// An entry from which a record with a timestamp of at least `timestamp` is not far, if the segment
    /// has one.
    pub fn near_timestamp(&self, timestamp: i64) -> Option<&IndexEntry> {
        if self.max_timestamp < timestamp {
            return None;
        }
        mutant!(TimeBehindEqual => timestamp = timestamp + 1);
        let at = self
            .index
            .partition_point(|entry| entry.max_timestamp_before < timestamp);
        self.index[..at].last()
    }
}

/// As `partition_point`, but looks at the last few items first. Followers and most consumers read there, and the rest is not in the CPU's cache.
fn search_from_end<T>(items: &[T], is_before: impl Fn(&T) -> bool) -> usize {
    let (earlier, last) = items.split_at(items.len().saturating_sub(8));
    match last.partition_point(&is_before) {
        0 => earlier.partition_point(is_before),
        count => earlier.len() + count,
    }
}
