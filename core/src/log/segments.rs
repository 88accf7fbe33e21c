//! The segment table: which file holds which offsets, and a sparse index into each.

use alloc::vec::Vec;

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
    /// If there are holes in it ([`Header::is_hole`]): the offset from which there is nothing else, which may be its end.
    pub only_holes_from: Option<Offset>,
    index: Vec<IndexEntry>,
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
            only_holes_from: None,
            index: Vec::new(),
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
            mutant!(IndexGrows => is_full = false);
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
            only_holes_from,
            index,
            since_index,
            recent: Vec::new(),
        }
    }

    /// True if it holds records from so long before `timestamp`, in milliseconds, that another is to be begun.
    pub(super) fn is_older(&self, timestamp: i64, age_ms: i64) -> bool {
        self.begun >= 0 && timestamp.saturating_sub(self.begun) > age_ms
    }

    /// Its sparse index, in order.
    pub fn index(&self) -> impl Iterator<Item = &IndexEntry> + '_ {
        self.index.iter()
    }

    /// The segment up to its end, or else to the last index entry at or below `upto`, with `most` index entries or fewer: a long log
    /// has very many.
    fn outline(&self, upto: Offset, most: usize) -> Self {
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
        let stride = known.len().div_ceil(most).max(1);
        let index = known.iter().step_by(stride).copied().collect();
        let only_holes_from = self.only_holes_from.map(|from| from.min(end));
        Self::restore(self.id(), end, size, max_timestamp, only_holes_from, index)
    }

    /// Returns the offset and the position of the last batch at or below `offset` that the sparse index lists.
    pub(super) fn indexed_at(&self, offset: Offset) -> (Offset, u64) {
        let below = &self.index[..self.index.partition_point(|entry| entry.offset <= offset)];
        below
            .last()
            .map_or((self.base, 0), |entry| (entry.offset, entry.position))
    }

    /// Nothing is written to it any more.
    fn seal(&mut self) {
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
        let at = self.recent.partition_point(|&(base, _)| base <= offset);
        let recent = self.recent[..at].last();
        mutant!(MinBytesByIndex => recent = None);
        if let Some(&(_, position)) = recent {
            return position;
        }
        let at = self.index.partition_point(|entry| entry.offset <= offset);
        self.index[..at].last().map_or(0, |entry| entry.position)
    }

    /// Where `offset` is in the file: exactly so near the end, and else to the index's interval.
    fn position(&self, offset: Offset) -> u64 {
        if offset >= self.end {
            self.size
        } else {
            self.floor(offset)
        }
    }

    /// The last index entry at or before `position`.
    fn floor_position(&self, position: u64) -> Option<&IndexEntry> {
        let at = self
            .index
            .partition_point(|entry| entry.position <= position);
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

/// When a new segment is begun.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Roll {
    /// Before it would be larger, in bytes.
    pub bytes: u32,
    /// Once it is older, in milliseconds.
    pub age_ms: i64,
}

impl Roll {
    /// By its size alone.
    pub fn at(bytes: u32) -> Self {
        let age_ms = i64::MAX;
        Self { bytes, age_ms }
    }
}

/// Where an appended batch goes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Placement {
    /// Offset of its first record.
    pub base_offset: Offset,
    /// The segment.
    pub segment: SegmentId,
    /// Position in the segment file.
    pub position: u64,
    /// The segment is new: it has to be created first.
    pub rolled: bool,
}

/// All segments of a log, oldest first; the last is the active one.
#[derive(Clone, Debug)]
pub struct Segments(Vec<Segment>, Option<LastBatch>);

/// The identity of a log's last batch, apart from its leader epoch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct LastBatch {
    pub(crate) base_offset: Offset,
    crc: u32,
    may_be_compacted: bool,
}

impl LastBatch {
    /// Returns true if `other`, which has this batch's first offset, has other records.
    pub(crate) fn contradicts(self, other: &Header) -> bool {
        self != Self::of(other) && !self.may_be_compacted && !other.may_be_compacted()
    }

    pub(crate) fn of(header: &Header) -> Self {
        Self {
            base_offset: header.base_offset,
            crc: header.crc,
            may_be_compacted: header.may_be_compacted(),
        }
    }
}

/// Ignores the last batch, which recovery does not read if a checkpoint covers it.
impl PartialEq for Segments {
    fn eq(&self, other: &Self) -> bool {
        self.0 == other.0
    }
}

impl Eq for Segments {}

impl core::hash::Hash for Segments {
    fn hash<H: core::hash::Hasher>(&self, state: &mut H) {
        self.0.hash(state);
    }
}

impl Segments {
    /// A log with one empty segment at `base`.
    pub fn starting_at(base: Offset) -> Self {
        Self(alloc::vec![Segment::new(base)], None)
    }

    /// A table of existing segments.
    ///
    /// # Panics
    /// If there is none.
    pub fn from_parts(parts: Vec<Segment>) -> Self {
        assert!(!parts.is_empty(), "a log has at least one segment");
        Self(parts, None)
    }

    /// Records the last batch that recovery has read.
    pub(crate) fn ending_with(self, last: Option<LastBatch>) -> Self {
        Self(self.0, last)
    }

    /// Returns the last batch, unless the log was empty or covered by its checkpoint when it was opened, and has not grown since.
    pub(crate) fn last_batch(&self) -> Option<LastBatch> {
        self.1
    }

    pub(crate) fn set_last_batch(&mut self, last: LastBatch) {
        self.1 = Some(last);
    }

    /// Oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &Segment> + '_ {
        self.0.iter()
    }

    /// Bytes in all of them.
    pub fn size(&self) -> u64 {
        self.iter().map(|segment| segment.size).sum()
    }

    /// Adds a batch boundary to a segment's index, so that reads from `offset` on do not walk over the batches before it.
    pub(crate) fn index_boundary(&mut self, id: SegmentId, offset: Offset, position: u64) {
        let is_inside = |it: &&mut Segment| it.id() == id && offset < it.end && position < it.size;
        if let Some(segment) = self.0.iter_mut().find(is_inside)
            && let Err(at) = segment.index.binary_search_by_key(&offset, |it| it.offset)
            && at == segment.index.partition_point(|it| it.position < position)
        {
            // An upper bound, so that no search by time skips a record.
            let next = segment.index.get(at).map(|it| it.max_timestamp_before);
            let entry = IndexEntry {
                offset,
                position,
                max_timestamp_before: next.unwrap_or(segment.max_timestamp),
            };
            segment.index.insert(at, entry);
        }
    }

    /// The segment that is appended to.
    pub fn active(&self) -> &Segment {
        self.0.last().expect("a log has at least one segment")
    }

    /// Offset after the last record.
    pub fn end(&self) -> Offset {
        self.active().end
    }

    /// Appends a batch whose base offset is set, in a new segment if `roll` says so.
    pub fn append(&mut self, header: &Header, roll: Roll) -> Placement {
        let active = self.active();
        let is_full = active.size + u64::from(header.len) > u64::from(roll.bytes);
        let is_old = active.is_older(header.max_timestamp, roll.age_ms);
        // A mirror's holes can span any number of offsets in a few bytes.
        let is_wide = header.last_offset() - active.base > Offset::from(i32::MAX);
        let rolled = active.size > 0 && (is_full || is_old || is_wide);
        if rolled {
            self.seal();
        }
        self.1 = Some(LastBatch::of(header));
        let active = self.0.last_mut().expect("a log has at least one segment");
        let position = active.push(header);
        Placement {
            base_offset: header.base_offset,
            segment: active.id(),
            position,
            rolled,
        }
    }

    /// Begins a new segment at the end, if there is anything in the active one. Its file comes with its first batch.
    pub(super) fn seal(&mut self) {
        let active = self.0.last_mut().expect("a log has at least one segment");
        if active.size > 0 {
            active.seal();
            let end = active.end;
            self.0.push(Segment::new(end));
        }
    }

    /// Takes out the segments that hold nothing from `start` on, and returns them. The active one stays.
    pub(crate) fn begin_at(&mut self, start: Offset) -> Vec<SegmentId> {
        let active = self.0.len() - 1;
        let gone = self.0[..active].partition_point(|segment| segment.end <= start);
        self.0.drain(..gone).map(|segment| segment.id()).collect()
    }

    /// Puts `segment` in the place of these, if they are all here, side by side, and it holds what they hold.
    pub(super) fn replace(&mut self, gone: &[SegmentId], segment: &Segment) -> bool {
        let first = self
            .0
            .iter()
            .position(|one| Some(&one.id()) == gone.first());
        let Some(first) = first else {
            return false;
        };
        let last = first + gone.len() - 1;
        let there = self.0.get(first..=last).unwrap_or_default();
        let is_same = there.len() == gone.len()
            && there.iter().zip(gone).all(|(one, gone)| one.id() == *gone)
            && there[0].base == segment.base
            && there[there.len() - 1].end == segment.end;
        // The active segment is never among them.
        if !is_same || last + 1 == self.0.len() {
            return false;
        }
        let mut segment = segment.clone();
        segment.seal();
        self.0.splice(first..=last, [segment]);
        true
    }

    /// The segment that holds `offset`, or the first one.
    pub(super) fn holding(&self, offset: Offset) -> &Segment {
        let at = self.0.partition_point(|segment| segment.base <= offset);
        &self.0[at.saturating_sub(1)]
    }

    /// Returns true if the records from `from` to `limit` are in more than one segment.
    pub(crate) fn spans_several(&self, from: Offset, limit: Offset) -> bool {
        from < limit && self.holding(from).end < limit
    }

    /// Where a read goes on that would find nothing but holes in the segment of `from`, if another follows below `limit`.
    pub(super) fn past_holes(&self, mut from: Offset, limit: Offset) -> Offset {
        loop {
            let segment = self.holding(from);
            let is_emptied = segment.only_holes_from.is_some_and(|first| first <= from);
            if !is_emptied || segment.end <= from || segment.end >= limit {
                return from;
            }
            from = segment.end;
        }
    }

    /// For a read from `from` to `limit` of `max_bytes`: segment, near, jump and bound of the plan.
    pub(super) fn locate(
        &self,
        from: Offset,
        limit: Offset,
        max_bytes: u32,
    ) -> (SegmentId, u64, u64, u64) {
        let segment = self.holding(from);
        let near = segment.floor(from);
        let affordable = near + u64::from(max_bytes);
        let jump = if limit >= segment.end && affordable >= segment.size {
            segment.size
        } else {
            let by_offset = segment.floor(limit);
            let by_size = segment
                .floor_position(affordable)
                .map_or(0, |entry| entry.position);
            by_offset.min(by_size)
        };
        (segment.id(), near, jump, segment.size)
    }

    /// Returns the bytes of the batches that a plan yields, to within one interval of the index.
    pub(crate) fn bytes_of(&self, plan: &super::ReadPlan) -> u64 {
        let segment = self.holding(plan.from);
        let next = segment.index.get(
            segment
                .index
                .partition_point(|entry| entry.offset <= plan.from),
        );
        plan.jump
            .max(next.map_or(segment.size, |entry| entry.position))
            - plan.near
    }

    /// Up to which offset a read from `from` of `max_bytes` may go at most, in the segment that holds it.
    pub fn reach(&self, from: Offset, max_bytes: u32) -> Offset {
        let segment = self.holding(from);
        let at = segment.index.partition_point(|entry| entry.offset <= from);
        let Some(next) = segment.index.get(at) else {
            return segment.end;
        };
        let most = next.position + u64::from(max_bytes.max(1));
        let at = segment.index.partition_point(|entry| entry.position < most);
        segment
            .index
            .get(at)
            .map_or(segment.end, |entry| entry.offset)
    }

    /// How many bytes lie from `from` to `limit`, or `most` if there are more: exactly near the end, and else to the index's
    /// interval. 0 only if there are none.
    pub fn bytes_between(&self, from: Offset, limit: Offset, most: u64) -> u64 {
        if from >= limit {
            return 0;
        }
        let mut bytes = 0;
        let at = self
            .0
            .partition_point(|segment| segment.base <= from)
            .saturating_sub(1);
        for segment in &self.0[at..] {
            if segment.base >= limit || bytes >= most {
                break;
            }
            bytes += segment.position(limit) - segment.position(from);
        }
        bytes.min(most).max(1)
    }

    /// The table up to the last batch boundary that the sparse index knows at or below `flushed`, and that
    /// boundary. Each segment keeps `most` index entries or fewer.
    pub fn up_to(&self, flushed: Offset, most: usize) -> (Offset, Vec<Segment>) {
        let kept = self.0.iter().take_while(|segment| segment.base <= flushed);
        let kept: Vec<Segment> = kept.map(|segment| segment.outline(flushed, most)).collect();
        let end = kept.last().map_or(self.0[0].base, |last| last.end);
        (end, kept)
    }
}
