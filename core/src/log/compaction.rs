//! What of a log is to be compacted, and when: of each key the latest record is kept, and everything else may go
//! (`cleanup.policy=compact`). A compacted log has no gaps: where records were, an empty batch says so
//! ([`crate::records::build::hole`]), so that what is missing is never taken for what was removed.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::{Aborted, Log, Segment};
use crate::ids::{Gen, Offset, SegmentId};
use crate::mutant;
use crate::read_plan::IndexPiece;
use crate::time::Wall;

/// When a topic is compacted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Rules {
    /// `min.cleanable.dirty.ratio`, in millionths: the part of the log that must be new since the last time.
    pub dirty_millionths: u64,
    /// `min.compaction.lag.ms`: younger records are left alone.
    pub min_lag_ms: i64,
    /// `max.compaction.lag.ms`: a log with older ones is compacted, however little is new.
    pub max_lag_ms: i64,
    /// `delete.retention.ms`: how long the deletion of a key is kept once it was compacted.
    pub delete_retention_ms: i64,
    /// `segment.bytes`: small segments are put together up to this.
    pub segment_bytes: u32,
}

/// A segment that is to be read.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Source {
    /// Its name.
    pub id: SegmentId,
    /// Offset after its last record.
    pub end: Offset,
    /// Bytes in it.
    pub size: u64,
}

/// A compaction that is to be done.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Compaction {
    /// The log's generation.
    pub generation: Gen,
    /// [`SegmentId::revision`] of the segments that are made.
    pub revision: u32,
    /// All segments that may be rewritten, oldest first.
    pub sources: Vec<Source>,
    /// Below this offset no key occurs twice: those that do are looked for from here on.
    pub from: Offset,
    /// Bytes of a segment that is made, at most, unless one is larger already.
    pub segment_bytes: u32,
    /// The time now.
    pub now: Wall,
    /// [`Rules::delete_retention_ms`].
    pub delete_retention_ms: i64,
    /// Deletions may go whose time has come. Only while all replicas have them: one that comes back later would keep what was
    /// deleted for ever.
    pub forgets_deletions: bool,
    /// Base offsets of the batches that say where a producer was last: they stay, if only as empty ones.
    pub last_of_producers: BTreeSet<Offset>,
    /// Transactions that were aborted, in the order in which they begin: nothing of them stays, and it supersedes nothing.
    pub aborted: Vec<Aborted>,
    /// Where more of them stand, from when the topic was not compacted. They are to be added first ([`Self::know`]).
    pub indexed: Vec<IndexPiece>,
}

impl Compaction {
    /// Adds aborted transactions that only indexes knew.
    pub fn know(&mut self, aborted: &[Aborted]) {
        self.aborted.extend_from_slice(aborted);
        self.aborted.sort_by_key(|one| one.first);
    }
}

/// What a log knows about its superseded records, besides [`Log::compacted`]. The default knows nothing.
///
/// No record below `copied_end` is superseded by a record of the partition below `source_compacted`. That includes records which this log
/// has yet to copy, and tombstones which it will never receive. `copied_end <= Log::end`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct CompactionHistory {
    /// The end of the records that were copied from leaders which reported how far they were compacted.
    pub copied_end: Offset,
    /// The lowest [`Log::superseded_removed_to`] of those leaders.
    pub source_compacted: Offset,
    /// A compaction could not decode a batch, which may therefore have superseded records below [`Log::compacted`].
    pub has_undecoded: bool,
}

impl CompactionHistory {
    /// Returns what is known about the log's records below `end`.
    #[must_use]
    pub(crate) fn below(self, end: Offset) -> Self {
        let copied_end = self.copied_end.min(end);
        Self { copied_end, ..self }
    }
}

impl Log {
    /// Returns what the log knows about its superseded records.
    pub fn compaction_history(&self) -> CompactionHistory {
        self.history
    }

    /// Returns the log with the history that recovery has found.
    pub(crate) fn with_compaction_history(self, history: CompactionHistory) -> Self {
        let history = history.below(self.end);
        Self { history, ..self }
    }

    /// Returns an offset such that no record of this log is superseded by a record below that offset. A leader reports it to followers.
    pub fn superseded_removed_to(&self) -> Offset {
        let history = self.history;
        let inherited = history.source_compacted.min(history.copied_end);
        if history.has_undecoded {
            return inherited;
        }
        inherited.max(self.compacted)
    }

    /// Records that the batch at `base`, the log's last, came from a leader with this [`Self::superseded_removed_to`].
    pub(crate) fn on_copied(&mut self, base: Offset, source_compacted: Option<Offset>) {
        // A record is superseded only by later ones, so a lower offset says nothing about this batch.
        let Some(compacted) = source_compacted.filter(|compacted| *compacted > base) else {
            return;
        };
        let is_first = base == self.oldest();
        let history = &mut self.history;
        if is_first {
            (history.copied_end, history.source_compacted) = (self.end, compacted);
        } else if history.copied_end == base && history.source_compacted > base {
            history.copied_end = self.end;
            history.source_compacted = history.source_compacted.min(compacted);
        }
    }

    /// Records that a compaction could not decode a batch.
    pub(crate) fn on_undecoded(&mut self) {
        self.history.has_undecoded = true;
    }

    /// Below this offset no key occurs twice.
    pub fn compacted(&self) -> Offset {
        self.compacted
    }

    /// The log, compacted up to here.
    pub fn compacted_to(self, upto: Offset) -> Self {
        let compacted = upto.clamp(self.start, self.end);
        Self { compacted, ..self }
    }

    /// What is to be compacted now, of what lies below `safe`, if anything is.
    pub fn compaction(
        &mut self,
        rules: &Rules,
        safe: Offset,
        now: Wall,
        forgets_deletions: bool,
    ) -> Option<Compaction> {
        let too_young = |segment: &Segment| {
            rules.min_lag_ms > 0 && segment.max_timestamp > now.0.saturating_sub(rules.min_lag_ms)
        };
        mutant!(CompactUncommitted => safe = Offset::MAX);
        let may_go = |segment: &&Segment| segment.end <= safe;
        let active = self.segments.active().id();
        let sealed = self.segments.iter().take_while(|one| one.id() != active);
        let settled: Vec<&Segment> = sealed
            .take_while(may_go)
            .take_while(|segment| !too_young(segment))
            .collect();
        let size = |segments: &[&Segment]| segments.iter().map(|one| one.size).sum::<u64>();
        let clean = settled.partition_point(|segment| segment.end <= self.compacted);
        let (all, dirty) = (size(&settled), size(&settled[clean..]));
        let is_overdue = |segment: &&Segment| segment.is_older(now.0, rules.max_lag_ms);
        let due =
            u128::from(dirty) * 1_000_000 > u128::from(all) * u128::from(rules.dirty_millionths);
        if dirty == 0 || !(due || settled[clean..].iter().any(is_overdue)) {
            return None;
        }
        let sources = settled.iter().map(|segment| Source {
            id: segment.id(),
            end: segment.end,
            size: segment.size,
        });
        let sources: Vec<Source> = sources.collect();
        let end = sources.last().map_or(self.start, |source| source.end);
        self.revision += 1;
        // A new replica learns from these batches which retries are duplicates, and any of them may still be in flight.
        let last_of_producers = self.producers.iter().flat_map(|(id, _, batches)| {
            let marked = self.producers.marked(id).map(|marked| marked.offset);
            batches.iter().map(|batch| batch.base_offset).chain(marked)
        });
        Some(Compaction {
            generation: self.generation,
            revision: self.revision,
            sources,
            from: self.compacted,
            segment_bytes: rules.segment_bytes,
            now,
            delete_retention_ms: rules.delete_retention_ms,
            forgets_deletions,
            last_of_producers: last_of_producers.collect(),
            aborted: self.transactions.aborted(self.oldest(), end),
            indexed: self.transactions.indexed(self.oldest(), end),
        })
    }

    /// A new segment is begun if the active one has records that have waited too long to be compacted.
    pub fn seal_overdue(&mut self, rules: &Rules, now: Wall) {
        if self.segments.active().is_older(now.0, rules.max_lag_ms) {
            self.seal();
        }
    }

    /// Takes in a segment that was rewritten, in the place of these, whose indexes knew `aborted`. False if they are not the log's any
    /// more, and the new one is of no use.
    pub fn replace(&mut self, gone: &[SegmentId], segment: &Segment, aborted: &[Aborted]) -> bool {
        let is_spoiled = segment.revision == self.spoiled;
        let replaced = !is_spoiled && self.segments.replace(gone, segment);
        if replaced {
            self.transactions.remember(gone, aborted);
        } else if segment.end > self.start {
            // The log begins within these by now. What was to go from the rest is still there, and so must be what deletes it.
            self.spoiled = segment.revision;
        }
        replaced
    }

    /// Everything below `upto` was compacted. False if it was not, after all.
    pub fn on_compacted(&mut self, upto: Offset) -> bool {
        let is_spoiled = self.revision == self.spoiled;
        if !is_spoiled {
            self.compacted = self.compacted.max(upto.min(self.end));
            self.transactions.forget_aborted(upto);
        }
        !is_spoiled
    }
}
