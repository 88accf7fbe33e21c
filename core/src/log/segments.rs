//! The segment table: which file holds which offsets.

use alloc::vec::Vec;

use super::segment::Segment;
use crate::ids::{Offset, SegmentId};
use crate::records::Header;

/// A checkpoint keeps this many index entries of a segment without an index file.
const CHECKPOINT_ENTRIES: usize = 256;

/// In the last two segments, a checkpoint keeps an entry for this many bytes, because their index files are yet to be written from it.
const CHECKPOINT_INTERVAL: u64 = 256 << 10;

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
pub struct Segments(Vec<Segment>, Edges);

/// What is known of a log's two ends, for the comparison with its leader.
#[derive(Clone, Copy, Debug, Default)]
struct Edges {
    last_batch: Option<LastBatch>,
    inferred_start: Offset,
}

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

/// Ignores the edges, which depend on whether recovery had a checkpoint.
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
        Self(alloc::vec![Segment::new(base)], Edges::default())
    }

    /// A table of existing segments.
    ///
    /// # Panics
    /// If there is none.
    pub fn from_parts(parts: Vec<Segment>) -> Self {
        assert!(!parts.is_empty(), "a log has at least one segment");
        Self(parts, Edges::default())
    }

    /// Records the last batch that recovery has read.
    pub(crate) fn ending_with(mut self, last: Option<LastBatch>) -> Self {
        self.1.last_batch = last;
        self
    }

    /// Returns the last batch, unless the log was empty or covered by its checkpoint when it was opened, and has not grown since.
    pub(crate) fn last_batch(&self) -> Option<LastBatch> {
        self.1.last_batch
    }

    pub(crate) fn set_last_batch(&mut self, last: LastBatch) {
        self.1.last_batch = Some(last);
    }

    /// Returns the start offset that recovery has taken from the first file's name, because nothing recorded one. Otherwise returns 0.
    pub(crate) fn inferred_start(&self) -> Offset {
        self.1.inferred_start
    }

    pub(crate) fn set_inferred_start(&mut self, start: Offset) {
        self.1.inferred_start = start;
    }

    /// Oldest first.
    pub fn iter(&self) -> impl Iterator<Item = &Segment> + '_ {
        self.0.iter()
    }

    pub(super) fn iter_mut(&mut self) -> impl DoubleEndedIterator<Item = &mut Segment> {
        self.0.iter_mut()
    }

    /// Bytes in all of them.
    pub fn size(&self) -> u64 {
        self.iter().map(|segment| segment.size).sum()
    }

    /// Adds a batch boundary to a segment's index, so that reads from `offset` on do not walk over the batches before it.
    pub(crate) fn index_boundary(&mut self, id: SegmentId, offset: Offset, position: u64) {
        if let Some(segment) = self.get_mut(id) {
            segment.index_boundary(offset, position);
        }
    }

    /// Returns the segment with this name.
    pub fn get(&self, id: SegmentId) -> Option<&Segment> {
        Some(self.holding(id.base)).filter(|segment| segment.id() == id)
    }

    pub(crate) fn get_mut(&mut self, id: SegmentId) -> Option<&mut Segment> {
        let at = self.0.binary_search_by_key(&id, Segment::id).ok()?;
        Some(&mut self.0[at])
    }

    /// Returns the first sealed segment below `safe` that has at least `min_bytes`, and its index in memory.
    pub(crate) fn without_index_file(&self, safe: Offset, min_bytes: u64) -> Option<&Segment> {
        let sealed = self.0[..self.0.len() - 1].iter();
        (sealed.take_while(|segment| segment.end <= safe))
            .find(|segment| !segment.has_index_file() && segment.size >= min_bytes)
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
        self.1.last_batch = Some(LastBatch::of(header));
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
        segment.arrival = self.arrival_between(segment.base, segment.end);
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
        let (near, jump) = segment.locate(from, limit, max_bytes);
        (segment.id(), near, jump, segment.size)
    }

    /// Up to which offset a consumer's read from `from` of `max_bytes` may go at most, in the segment that holds it.
    pub fn reach(&self, from: Offset, max_bytes: u32) -> Offset {
        self.holding(from).reach(from, max_bytes)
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
        self.outlines(flushed, |_| most)
    }

    /// As [`Self::up_to`], with the index entries that a checkpoint keeps.
    pub(crate) fn for_checkpoint(&self, safe: Offset) -> (Offset, Vec<Segment>) {
        let previous = self.holding(self.holding(safe).base - 1).base;
        self.outlines(safe, |segment| match segment.base >= previous {
            true => CHECKPOINT_ENTRIES.max((segment.size / CHECKPOINT_INTERVAL) as usize),
            false => CHECKPOINT_ENTRIES,
        })
    }

    fn outlines(&self, upto: Offset, most: impl Fn(&Segment) -> usize) -> (Offset, Vec<Segment>) {
        let kept = self.0.iter().take_while(|segment| segment.base <= upto);
        let kept = Vec::from_iter(kept.map(|segment| segment.outline(upto, most(segment))));
        let end = kept.last().map_or(self.0[0].base, |last| last.end);
        (end, kept)
    }
}
