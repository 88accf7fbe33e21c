//! A partition's log, without its bytes: ends and marks, the segment table, leader epochs and producer
//! state. Who leads is none of its business.

mod arrival;
mod compaction;
mod epochs;
mod offset_index;
mod outcomes;
mod producers;
mod scrub;
mod segment;
mod segments;
mod transactions;
mod txn_index;

use alloc::vec::Vec;
use core::time::Duration;

use crate::ids::{Epoch, Gen, Offset, SegmentId};
use crate::mutant;
use crate::records::{Batch, Header, Marker};

pub use arrival::Arrival;
pub use compaction::{Compaction, CompactionHistory, Rules, Source};
pub use epochs::Epochs;
pub use offset_index::OffsetIndex;
pub(crate) use outcomes::Outcomes;
pub use producers::{Marked, Producers, Sequenced, Verdict};
pub use scrub::Scrub;
pub use segment::{IndexEntry, Segment};
pub(crate) use segments::LastBatch;
pub use segments::{Placement, Roll, Segments};
pub use transactions::{Aborted, PassOver, Transactions, ending_within};
pub use txn_index::txn_index;

pub use crate::read_plan::{IndexPiece, ReadPlan, Unlisted, plans_of};

/// The state of a log. `start <= flushed <= written <= end` at all times.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Log {
    start: Offset,
    flushed: Offset,
    written: Offset,
    end: Offset,
    generation: Gen,
    compacted: Offset,
    history: CompactionHistory,
    /// The latest [`SegmentId::revision`] that was given out.
    revision: u32,
    /// The revision of the latest compaction that is of no use any more: some of what it was to replace stays.
    spoiled: u32,
    /// Where each leader epoch begins.
    pub epochs: Epochs,
    /// What idempotent producers wrote last.
    pub producers: Producers,
    /// Which transactions are open, and which were aborted.
    pub transactions: Transactions,
    /// Files and sparse indexes.
    pub segments: Segments,
}

impl Log {
    /// The log as recovery left it: everything in it is on stable storage.
    pub fn new(
        start: Offset,
        epochs: Epochs,
        producers: Producers,
        transactions: Transactions,
        segments: Segments,
    ) -> Self {
        let end = segments.end();
        assert!(start <= end, "a log starts at {start}, after its end {end}");
        let revisions = segments.iter().map(|segment| segment.revision);
        Self {
            compacted: start,
            history: CompactionHistory::default(),
            revision: revisions.max().unwrap_or(0),
            spoiled: 0,
            start,
            flushed: end,
            written: end,
            end,
            generation: Gen(0),
            epochs,
            producers,
            transactions,
            segments,
        }
    }

    /// First offset that can be read.
    pub fn start(&self) -> Offset {
        self.start
    }

    /// Where to go on for who reads piece by piece, and has come to `from`: what follows may have been deleted since.
    pub fn go_on(&self, from: Offset) -> Offset {
        mutant!(ReadWhatWasDeleted => return from);
        from.max(self.oldest())
    }

    /// Where the first segment begins: a batch does. What lies between here and [`Self::start`] is deleted, but followers copy it,
    /// for the start may lie within a batch.
    pub fn oldest(&self) -> Offset {
        mutant!(AnewWithinBatch => return self.start);
        let first = self.segments.iter().next();
        first.map_or(self.start, |segment| segment.base)
    }

    /// Log end offset: the next record gets this offset.
    pub fn end(&self) -> Offset {
        self.end
    }

    /// End of what the operating system has: a crash of the machine may still take it.
    pub fn written(&self) -> Offset {
        self.written
    }

    /// End of what is on stable storage.
    pub fn flushed(&self) -> Offset {
        self.flushed
    }

    /// The current generation.
    pub fn generation(&self) -> Gen {
        self.generation
    }

    /// The log with another generation: completions of an earlier one are void.
    pub fn of_generation(self, generation: Gen) -> Self {
        Self { generation, ..self }
    }

    /// The epoch of the last record.
    pub fn last_epoch(&self) -> Option<Epoch> {
        (self.end > self.start).then(|| self.epochs.at(self.end - 1))?
    }

    /// Returns the epoch of the last record that a checkpoint up to `safe` would cover, or 0.
    pub(crate) fn epoch_of_checkpoint(&self, safe: Offset) -> Epoch {
        let covered = if safe >= self.end {
            self.end
        } else {
            self.segments
                .holding(safe.max(self.oldest()))
                .indexed_at(safe)
                .0
        };
        self.epochs.at(covered - 1).unwrap_or(0)
    }

    /// Returns the base offset of the segment that has `offset`, and a position in its file at or before that offset.
    pub(crate) fn position_near(&self, offset: Offset) -> (Offset, u64) {
        let segment = self.segments.holding(offset.max(self.oldest()));
        (segment.base, segment.indexed_at(offset).1)
    }

    /// Appends a batch under `epoch`: decides its offset and where its bytes go.
    pub fn append(&mut self, batch: &Batch, epoch: Epoch, roll: Roll) -> Placement {
        let placed = Header {
            base_offset: self.end,
            leader_epoch: epoch,
            ..*batch.header()
        };
        self.place(&placed, Marker::of(batch), roll)
    }

    /// Appends a batch that the leader has placed: decides where its bytes go.
    ///
    /// # Panics
    /// If it does not follow the log's last record.
    pub fn take(&mut self, batch: &Batch, roll: Roll) -> Placement {
        self.place(batch.header(), Marker::of(batch), roll)
    }

    fn place(&mut self, placed: &Header, marker: Option<Marker>, roll: Roll) -> Placement {
        assert_eq!(placed.base_offset, self.end, "a batch leaves a gap");
        self.epochs.assign(placed.leader_epoch, placed.base_offset);
        self.producers.record(placed, marker);
        self.transactions.record(placed, marker);
        self.producers.enforce_limit(&self.transactions);
        let is_crowded = self.transactions.crowd(self.segments.active().base);
        let roll = if is_crowded { Roll::at(0) } else { roll };
        let placement = self.segments.append(placed, roll);
        self.end = placed.end_offset();
        placement
    }

    /// Bytes up to `upto` reached the operating system. Void if `generation` is not the current one.
    pub fn on_written(&mut self, upto: Offset, generation: Gen) -> bool {
        if generation != self.generation || upto <= self.written {
            return false;
        }
        assert!(
            upto <= self.end,
            "written to {upto}, but the log ends at {}",
            self.end
        );
        self.written = upto;
        true
    }

    /// Bytes up to `upto` are on stable storage. Void if `generation` is not the current one.
    pub fn on_flushed(&mut self, upto: Offset, generation: Gen) -> bool {
        if generation != self.generation || upto <= self.flushed {
            return false;
        }
        assert!(
            upto <= self.written,
            "flushed to {upto}, but written only to {}",
            self.written
        );
        self.flushed = upto;
        true
    }

    /// Forgets producers that have been idle for `expiration`. `elapsed` is the time since the last call.
    pub(crate) fn expire_producers(&mut self, elapsed: Duration, expiration: Duration) {
        self.producers
            .expire(elapsed, expiration, &self.transactions);
    }

    /// See [`Producers::forget_history`].
    pub(crate) fn forget_old_producers(&mut self, now: crate::time::Wall) {
        self.producers.forget_history(now, &self.transactions);
    }

    /// Of the first sealed segment below `safe` that has aborted transactions and no index for them: its name, and these.
    pub fn unindexed(&self, safe: Offset) -> Option<(SegmentId, Vec<Aborted>)> {
        let first = self.transactions.first_unindexed()?;
        let segment = self.segments.holding(first);
        let is_sealed = segment.id() != self.segments.active().id();
        (is_sealed && segment.end <= safe).then(|| {
            let aborted = self.transactions.unindexed(segment.base, segment.end);
            (segment.id(), aborted.to_vec())
        })
    }

    /// The aborted transactions of a segment stand in its index now. Of no use if the segment has gone meanwhile.
    pub fn on_indexed(&mut self, id: SegmentId, pieces: Vec<IndexPiece>) {
        if let Some(segment) = self.segments.iter().find(|one| one.id() == id) {
            let (from, upto) = (segment.base, segment.end);
            self.transactions.on_indexed(from, upto, pieces);
        }
    }

    /// Begins a new segment, so that the one before can go as a whole.
    pub fn seal(&mut self) {
        self.segments.seal();
    }

    /// Forgets the records below `start`, and returns the segments that hold no others.
    ///
    /// # Panics
    /// If some of them are not on stable storage: a crash could leave a log that ends before it begins.
    pub fn begin_at(&mut self, start: Offset) -> Vec<SegmentId> {
        assert!(
            start <= self.flushed,
            "a log that is synced up to {} is to begin at {start}",
            self.flushed
        );
        if start <= self.start {
            return Vec::new();
        }
        self.start = start;
        let gone = self.segments.begin_at(start);
        self.epochs.begin_at(self.oldest());
        // Compaction reads the first segment whole, and an aborted record must not supersede another there either.
        self.transactions.forget_aborted(self.oldest());
        mutant!(P05DeletedWithRecords => self.producers = Producers::default());
        gone
    }

    /// Takes out the segments in which nothing is left though the log begins where it did, and returns them. If that is true of the one that is
    /// written to, another is begun.
    pub fn clear(&mut self) -> Vec<SegmentId> {
        let is_emptied = self.end() <= self.start;
        if is_emptied {
            self.seal();
        }
        let gone = self.segments.begin_at(self.start);
        self.epochs.begin_at(self.oldest());
        gone
    }

    /// A plan to read from `from` up to `limit`, at most `max_bytes` (but a first batch of any size).
    /// `None` if nothing lies in between.
    pub fn plan(
        &self,
        log: crate::ids::LogId,
        from: Offset,
        limit: Offset,
        max_bytes: u32,
    ) -> Option<ReadPlan> {
        let limit = limit.min(self.written);
        if from < self.oldest() || from >= limit {
            return None;
        }
        let (segment, near, jump, bound) = self.segments.locate(from, limit, max_bytes);
        Some(ReadPlan {
            log,
            segment,
            from,
            near,
            jump,
            bound,
            limit,
            max_bytes,
            at_least_one: true,
            skips_holes: false,
            continues: false,
            is_throttled: false,
            unlisted: Unlisted::default(),
        })
    }

    /// Returns the plans that continue `first` in the following segments, as far as its `max_bytes` may reach.
    pub(crate) fn continuations(
        &self,
        first: &ReadPlan,
    ) -> impl Iterator<Item = ReadPlan> + use<'_> {
        let ReadPlan {
            log,
            from,
            limit,
            max_bytes,
            ..
        } = *first;
        let (mut previous, mut bytes) = (from, 0);
        core::iter::from_fn(move || {
            let next = self.segments.holding(previous).end;
            bytes += self.segments.bytes_between(previous, next, u64::MAX);
            previous = next;
            let plan = self.plan(log, next, limit, max_bytes)?;
            (bytes < u64::from(max_bytes)).then_some(ReadPlan {
                at_least_one: false,
                continues: true,
                ..plan
            })
        })
    }

    /// The same as [`Self::plan`] for a consumer, who gets gaps where the log has holes, as from Kafka. Some clients never get past an answer without
    /// records, and others fail at two empty batches in a row. Only where nothing follows is a hole sent: it leads to the end.
    pub fn plan_for_consumer(
        &self,
        log: crate::ids::LogId,
        from: Offset,
        limit: Offset,
        max_bytes: u32,
    ) -> Option<ReadPlan> {
        let from = self.segments.past_holes(from, limit.min(self.written));
        let segment = self.segments.holding(from);
        // The response lists aborted transactions up to the reach, which is only an estimate here.
        let is_estimated = segment.has_index_file() && self.transactions.are_any();
        mutant!(ReadBeyondEstimatedReach => is_estimated = false);
        let limit = match is_estimated {
            true => limit.min(segment.reach(from, max_bytes)),
            false => limit,
        };
        let mut plan = self.plan(log, from, limit, max_bytes)?;
        if segment.only_holes_from.is_some() {
            (plan.skips_holes, plan.jump) = (true, 0);
            // What is passed over takes no room in the answer, and aborted transactions are listed no further than this.
            plan.limit = plan.limit.min(self.segments.reach(from, max_bytes));
        }
        Some(plan)
    }
}

#[cfg(test)]
mod tests;
