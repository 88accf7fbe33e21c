//! From the files of a log to its state: a pure walk that is fed the bytes it asks for.
//!
//! The checkpoint names the recovery point: everything below it was synced. What lies above may have been
//! torn by a crash, so the walk reads on from there and cuts at the first batch that is not whole, not
//! intact or not the next. A bad batch below the recovery point is damage, and is never cut: the log is
//! refused, so that nobody mistakes a damaged log for a short one (FAST'18, "protocol-aware recovery"). So is a log
//! that ends below what it once noted as committed ([`crate::SegmentOp::Mark`]).
//! A log that is to be cut goes the same way, no further than to the cut.

use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};

use crate::checkpoint::Checkpoint;
use crate::error::Fault;
use crate::ids::{Offset, SegmentId};
use crate::log::{
    CompactionHistory, Epochs, LastBatch, Log, Producers, Segment, Segments, Transactions,
};
use crate::mutant;
use crate::records::{HEADER_LEN, Header, Marker, check_stored};

/// Bytes asked for at a time, if nobody says otherwise.
const PIECE: u32 = 1 << 20;

/// A log as recovery found it. All of it must be on stable storage before it is handed to the core.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Recovered {
    /// First offset that can be read.
    pub start: Offset,
    /// Where each leader epoch begins.
    pub epochs: Epochs,
    /// What idempotent producers wrote last.
    pub producers: Producers,
    /// Which transactions are open, and which were aborted.
    pub transactions: Transactions,
    /// Files and sparse indexes.
    pub segments: Segments,
    /// Bytes of a torn tail that were cut.
    pub cut_bytes: u64,
    /// Everything below was committed when the log was last in use, as far as it was noted.
    pub committed: Offset,
    /// [`Log::compacted`].
    pub compacted: Offset,
    /// [`Log::compaction_history`].
    pub history: CompactionHistory,
    /// The log's checkpoint says all there is to know of what is below.
    pub covered: Offset,
}

impl Recovered {
    /// A log that never held anything.
    pub fn empty() -> Self {
        Self::beginning_at(0)
    }

    /// A log of which nothing is here, and that goes on at `start`: what came before is deleted everywhere.
    pub fn beginning_at(start: Offset) -> Self {
        Self {
            start,
            epochs: Epochs::default(),
            producers: Producers::default(),
            transactions: Transactions::default(),
            segments: Segments::starting_at(start),
            cut_bytes: 0,
            committed: start,
            compacted: start,
            history: CompactionHistory::default(),
            covered: start,
        }
    }

    /// Returns the empty log that a checkpoint describes, or `None` if the checkpoint is corrupt or counts on segments.
    pub fn from_checkpoint(checkpoint: Bytes) -> Option<Self> {
        let checkpoint =
            Checkpoint::decode(checkpoint).filter(|checkpoint| checkpoint.segments.is_empty())?;
        Some(Self {
            producers: checkpoint.producers,
            transactions: Transactions::default()
                .with_outcomes(checkpoint.transactions.outcomes().clone()),
            ..Self::beginning_at(checkpoint.start)
        })
    }

    /// Advances the log start offset to `start`, or to the log's end if that is lower, and drops the segments below it.
    pub fn advance_start(&mut self, start: Offset) {
        self.start = self.start.max(start.min(self.segments.end()));
        self.compacted = self.compacted.max(self.start);
        self.segments.begin_at(self.start);
        self.segments.set_inferred_start(0);
        let oldest = self
            .segments
            .iter()
            .next()
            .map_or(self.start, |first| first.base);
        self.epochs.begin_at(oldest);
        self.transactions.forget_aborted(oldest);
    }

    /// The log's state.
    pub fn into_log(self) -> Log {
        let (compacted, history) = (self.compacted, self.history);
        let log = Log::new(
            self.start,
            self.epochs,
            self.producers,
            self.transactions,
            self.segments,
        );
        log.compacted_to(compacted).with_compaction_history(history)
    }
}

/// The bytes of a checkpoint of `log`, as its flushed end allows.
pub fn checkpoint(log: &Log) -> Bytes {
    Checkpoint::encode(log, log.flushed())
}

/// The bytes of a checkpoint of a log of which nothing is here, and that goes on at `start`.
pub fn beginning_at(start: Offset) -> Bytes {
    Checkpoint::nothing(start).to_bytes()
}

/// Returns the log start offset of a checkpoint, or `None` if the checkpoint is corrupt.
pub fn log_start(checkpoint: Bytes) -> Option<Offset> {
    Some(Checkpoint::decode(checkpoint)?.start)
}

/// Returns the leader epoch of the record at `offset`, if the checkpoint is intact and covers it.
pub fn epoch_at(checkpoint: Bytes, offset: Offset) -> Option<crate::ids::Epoch> {
    let checkpoint = Checkpoint::decode(checkpoint)?;
    let covered = checkpoint.start..checkpoint.recovery_point;
    (checkpoint.epochs.at(offset)).filter(|_| covered.contains(&offset))
}

/// The segment that a checkpoint ends in. `None` if it cannot be read.
pub fn last_segment(checkpoint: Bytes) -> Option<SegmentId> {
    let checkpoint = Checkpoint::decode(checkpoint)?;
    let last = checkpoint.segments.last().map(Segment::id);
    Some(last.unwrap_or_else(|| SegmentId::new(checkpoint.start)))
}

/// A segment file: its name and its length.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct SegmentFile {
    /// From the file's name.
    pub id: SegmentId,
    /// Bytes.
    pub len: u64,
    /// Bytes of its transaction index ([`crate::log::txn_index`]).
    pub index_len: u64,
}

impl SegmentFile {
    /// A segment without a transaction index.
    pub fn new(id: SegmentId, len: u64) -> Self {
        let index_len = 0;
        Self { id, len, index_len }
    }
}

/// What recovery needs next.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// Feed it the bytes of this segment from `position` on, `len` of them unless the file ends before.
    Read {
        /// The segment.
        segment: SegmentId,
        /// Position in its file.
        position: u64,
        /// Bytes wanted.
        len: usize,
    },
    /// All is known. Files are to be brought to this state first: the active segment cut to its size, those that
    /// do not occur removed, the rest synced.
    Done(Recovered),
    /// The log must not be used.
    Refused(Fault),
}

/// A recovery in progress.
#[derive(Clone, Debug)]
pub struct Recovery {
    files: Vec<SegmentFile>,
    /// Bytes asked for at a time.
    piece: u32,
    /// The file that is being walked.
    file: usize,
    /// Position of the next batch in it.
    position: u64,
    /// Bytes of the file from `position` on.
    buffer: BytesMut,
    /// Below this offset everything was synced.
    recovery_point: Offset,
    /// [`Self::vouched_to`].
    vouched_to: (SegmentId, u64),
    /// Below this offset everything was synced and committed. Never below the recovery point but when that is not yet
    /// known to be committed.
    committed: Offset,
    /// The checkpoint could not be read: what is synced is unknown, so nothing may be cut.
    blind: bool,
    /// Batches that end above are to go.
    cut: Option<Offset>,
    /// The checkpoint that is true of the log before it is cut and after, if the one that it has is not.
    replaced: Option<Bytes>,
    start: Offset,
    compacted: Offset,
    history: CompactionHistory,
    epochs: Epochs,
    producers: Producers,
    transactions: Transactions,
    done: Vec<Segment>,
    current: Segment,
    last_batch: Option<LastBatch>,
    /// [`Segments::inferred_start`].
    inferred_start: Offset,
    outcome: Option<Result<u64, Fault>>,
}

/// Where a segment's file is among these, which are in order.
fn place(files: &[SegmentFile], id: SegmentId) -> Option<usize> {
    files.binary_search_by_key(&id, |file| file.id).ok()
}

/// True if a checkpoint counts on transaction indexes that are not there, or not whole.
fn lacks_index(checkpoint: &Checkpoint, files: &[SegmentFile]) -> bool {
    checkpoint
        .transactions
        .all_indexed()
        .any(|piece| place(files, piece.segment).is_none_or(|at| files[at].index_len < piece.end()))
}

impl Recovery {
    /// Begins the recovery of a log with these segment files and the bytes of its checkpoint, if it has one.
    pub fn new(files: Vec<SegmentFile>, checkpoint: Option<Bytes>) -> Self {
        Self::begin(files, checkpoint, None)
    }

    /// Begins the recovery of a log that is to end at the last batch boundary at or below `cut`: what lies above is
    /// not taken in, and goes like a torn tail. A log that begins above `cut` is left empty where it begins.
    pub fn cut(files: Vec<SegmentFile>, checkpoint: Option<Bytes>, cut: Offset) -> Self {
        Self::begin(files, checkpoint, Some(cut))
    }

    fn begin(mut files: Vec<SegmentFile>, checkpoint: Option<Bytes>, cut: Option<Offset>) -> Self {
        files.sort_by_key(|file| file.id);
        let had_checkpoint = checkpoint.is_some();
        let mut checkpoint = checkpoint.and_then(Checkpoint::decode);
        let blind = had_checkpoint && checkpoint.is_none();
        let base = files.first().map_or(0, |file| file.id.base);
        let mut replaced = None;
        if let Some(cut) = cut {
            let spans_cut = checkpoint.as_ref().is_some_and(|c| c.spans(cut));
            let is_unusable = blind || spans_cut;
            mutant!(SpanIgnored => is_unusable = false);
            if is_unusable {
                let shorter = checkpoint
                    .take()
                    .unwrap_or_else(|| Checkpoint::nothing(base));
                let shorter = shorter.cut(cut);
                replaced = Some(shorter.to_bytes());
                checkpoint = Some(shorter);
            }
        }
        let (mut vouched, mut vouched_to) = (base, None);
        if let Some(whole) = checkpoint.take_if(|checkpoint| lacks_index(checkpoint, &files)) {
            // What was aborted is in the log as well.
            vouched = whole.recovery_point;
            vouched_to = whole.segments.last().map(|last| (last.id(), last.size));
            checkpoint = Some(whole.anew());
        }
        let mut this = Self {
            files,
            piece: PIECE,
            file: 0,
            position: 0,
            buffer: BytesMut::new(),
            recovery_point: base,
            vouched_to: (SegmentId::new(base), 0),
            committed: base,
            blind,
            cut,
            replaced,
            start: base,
            compacted: base,
            history: CompactionHistory::default(),
            epochs: Epochs::default(),
            producers: Producers::default(),
            transactions: Transactions::default(),
            done: Vec::new(),
            current: Segment::new(base),
            last_batch: None,
            inferred_start: if had_checkpoint { 0 } else { base },
            outcome: None,
        };
        if let Some(checkpoint) = checkpoint {
            this.resume(checkpoint);
            this.committed = this.committed.max(vouched);
        } else if let Some(first) = this.successor(base, 0) {
            this.file = first;
            this.current = Segment::of(this.files[first].id);
        }
        if this.files.is_empty() && this.recovery_point == base {
            this.outcome = Some(Ok(0));
        }
        this.vouched_to = vouched_to.unwrap_or_else(|| this.resumes_at());
        this
    }

    /// Asks for `bytes` at a time, and for more only if a batch is larger.
    #[must_use]
    pub fn in_pieces(mut self, bytes: u32) -> Self {
        self.piece = bytes.max(1);
        self
    }

    /// Takes in what the log noted as committed and synced: a log that ends below has lost what was acknowledged, and is
    /// refused. If the log is to be cut below, which only a leader that lost an unsynced tail can ask for, the note goes
    /// no further than to the cut.
    #[must_use]
    pub fn noted(mut self, committed: Option<Offset>) -> Self {
        let committed = committed.unwrap_or(self.committed);
        let cut = self.cut.unwrap_or(Offset::MAX);
        self.committed = self.committed.max(committed.min(cut));
        if let Some(Ok(_)) = self.outcome {
            self.end(0);
        }
        self
    }

    /// Takes over what the checkpoint says of everything below the recovery point. Files that the
    /// checkpoint counts on must be there, whole.
    fn resume(&mut self, checkpoint: Checkpoint) {
        self.start = checkpoint.start;
        self.compacted = checkpoint.compacted;
        self.history = checkpoint.history;
        self.recovery_point = checkpoint.recovery_point;
        self.committed = checkpoint.recovery_point;
        self.epochs = checkpoint.epochs;
        self.producers = checkpoint.producers;
        self.transactions = checkpoint.transactions;
        let mut segments = checkpoint.segments;
        let current = segments.pop().unwrap_or_else(|| {
            let first = self.successor(self.start, 0).map(|at| self.files[at].id);
            let first = first.filter(|id| id.base == self.start);
            Segment::of(first.unwrap_or_else(|| SegmentId::new(self.start)))
        });
        for segment in segments.iter().chain([&current]) {
            let len = place(&self.files, segment.id()).map_or(0, |at| self.files[at].len);
            if len < segment.size {
                self.outcome = Some(Err(Fault::Damaged {
                    segment: segment.base,
                    position: len,
                }));
                return;
            }
        }
        self.done = segments;
        self.position = current.size;
        self.file = place(&self.files, current.id()).unwrap_or(self.files.len());
        self.current = current;
        if self.file == self.files.len() {
            self.outcome = Some(Ok(0));
        }
    }

    /// Segment and position from which it reads. To be asked at the start.
    pub fn resumes_at(&self) -> (SegmentId, u64) {
        (self.current.id(), self.position)
    }

    /// Segment and position up to which a checkpoint vouches for the files: what comes after need not be on stable storage.
    pub fn vouched_to(&self) -> (SegmentId, u64) {
        self.vouched_to
    }

    /// The checkpoint that must be on stable storage before any file is cut: the one that is there counts on bytes that
    /// are to go, or cannot be read, and a crash in between would leave a log that nobody may open. `None` if that one
    /// may stay. To be asked at the start.
    pub fn replaced_checkpoint(&self) -> Option<Bytes> {
        self.replaced.clone()
    }

    /// What is needed next.
    pub fn step(&self) -> Step {
        match self.outcome {
            Some(Err(fault)) => Step::Refused(fault),
            Some(Ok(cut_bytes)) => {
                // Without spare capacity, because most logs never get another segment.
                let segments = [&self.done[..], core::slice::from_ref(&self.current)].concat();
                let mut segments = Segments::from_parts(segments).ending_with(self.last_batch);
                segments.set_inferred_start(self.inferred_start);
                let compacted = self.compacted.min(self.current.end);
                Step::Done(Recovered {
                    // It may have begun within a batch that was cut.
                    start: self.start.min(self.current.end),
                    epochs: self.epochs.clone(),
                    producers: self.producers.clone(),
                    transactions: self.transactions.clone(),
                    segments,
                    cut_bytes,
                    committed: self.committed,
                    compacted,
                    history: self.history,
                    covered: self.recovery_point,
                })
            }
            None => {
                let file = self.files[self.file];
                let position = self.position + self.buffer.len() as u64;
                let piece = u64::from(self.piece);
                let wanted = match Header::parse(&self.buffer) {
                    Some(header) => (u64::from(header.len) - self.buffer.len() as u64).max(piece),
                    None => piece,
                };
                let len = wanted.min(file.len.saturating_sub(position)) as usize;
                Step::Read {
                    segment: file.id,
                    position,
                    len,
                }
            }
        }
    }

    /// Takes the bytes that were asked for.
    pub fn feed(&mut self, bytes: &[u8]) {
        let file = self.files[self.file];
        self.buffer.extend_from_slice(bytes);
        let at_end = self.position + self.buffer.len() as u64 >= file.len || bytes.is_empty();
        while self.outcome.is_none() {
            if self.buffer.is_empty() && at_end {
                self.next_file();
                return;
            }
            let whole = Header::parse(&self.buffer)
                .is_some_and(|header| header.len as usize <= self.buffer.len());
            if self.reaches_cut() {
                self.outcome = Some(Ok(0));
                return;
            }
            let ends = at_end || self.is_hopeless();
            mutant!(StraddleIsTorn => ends = ends || self.buffer.len() > HEADER_LEN);
            if !whole && !ends {
                return;
            }
            match self.take_batch() {
                Some(len) => {
                    self.position += len as u64;
                    let _ = self.buffer.split_to(len);
                }
                None if self.is_behind_gap() => self.refuse(),
                None => self.bad_batch(),
            }
        }
    }

    /// True if the next batch is beyond the cut. One that is not the next batch at all is judged as any other.
    fn reaches_cut(&self) -> bool {
        let header = Header::parse(&self.buffer);
        header.is_some_and(|header| {
            header.base_offset == self.current.end
                && self.cut.is_some_and(|cut| header.end_offset() > cut)
        })
    }

    /// Returns true if the buffer starts with an intact batch whose offset is beyond the log's end. Kafka's compaction leaves such
    /// gaps. A torn write does not, so the batch must not be truncated.
    fn is_behind_gap(&self) -> bool {
        let bytes = self
            .batch_len()
            .map(|len| Bytes::copy_from_slice(&self.buffer[..len]));
        let batch = bytes.as_ref().and_then(check_stored);
        let is_wanted = self.cut.is_none_or(|cut| self.current.end < cut);
        is_wanted && batch.is_some_and(|batch| batch.header().base_offset > self.current.end)
    }

    /// True if no further bytes can make the start of the buffer a batch.
    fn is_hopeless(&self) -> bool {
        self.buffer.len() >= HEADER_LEN
            && Header::parse(&self.buffer).is_none_or(|header| header.magic != 2)
    }

    /// Takes the batch at the start of the buffer into the state; `None` if it is not the next batch.
    fn take_batch(&mut self) -> Option<usize> {
        let bytes = Bytes::copy_from_slice(&self.buffer[..self.batch_len()?]);
        let batch = check_stored(&bytes);
        let header = batch.as_ref().map(|batch| *batch.header());
        mutant!(L17RecoveryBelievesLengths => header = Header::parse(&bytes));
        let header = header?;
        if header.base_offset != self.current.end {
            return None;
        }
        // No checksum covers the epoch, and no checkpoint is taken for the start of epoch 0.
        let falls = header.leader_epoch < self.epochs.latest().unwrap_or(0);
        mutant!(AnyEpochFollows => falls = false);
        if falls {
            return None;
        }
        let marker = batch.as_ref().and_then(Marker::of);
        self.producers.record(&header, marker);
        self.transactions.record(&header, marker);
        self.producers.enforce_limit(&self.transactions);
        self.current.push(&header);
        self.last_batch = Some(LastBatch::of(&header));
        mutant!(L08RecoveryForgetsEpochZero => if header.leader_epoch == 0 { return Some(header.len as usize) });
        self.epochs.assign(header.leader_epoch, header.base_offset);
        Some(header.len as usize)
    }

    fn batch_len(&self) -> Option<usize> {
        let len = Header::parse(&self.buffer)?.len as usize;
        (len <= self.buffer.len()).then_some(len)
    }

    /// The file ended at a batch boundary: go on with the next, which must begin where this one ends.
    fn next_file(&mut self) {
        let next = self.successor(self.current.end, self.file + 1);
        let at_cut = self.cut.is_some_and(|cut| self.current.end >= cut);
        mutant!(RecoveryEndsWithSegment => at_cut = true);
        let Some(at) = next.filter(|_| !at_cut) else {
            self.end(0);
            return;
        };
        let next = self.files[at];
        if next.id.base != self.current.end {
            self.bad_batch();
            return;
        }
        self.file = at;
        self.position = 0;
        self.buffer.clear();
        let full = core::mem::replace(&mut self.current, Segment::of(next.id));
        self.done.push(full);
        if next.len == 0 {
            self.next_file();
        }
    }

    /// The file that goes on at `end`, or else the first beyond, from place `at` on. When the process died, compaction may have left
    /// several for the same offsets, each of them whole. The oldest counts: in a later one the deletion of a key may be forgotten
    /// whose value is still there in an older one before it. Old files go in order, so that no such pair is left of them.
    fn successor(&self, end: Offset, at: usize) -> Option<usize> {
        let rest = self.files.get(at..).unwrap_or_default();
        let next = rest.iter().position(|file| file.id.base >= end)?;
        mutant!(LatestRevision => next = rest.iter().rposition(|file| file.id.base == rest[next].id.base)?);
        Some(at + next)
    }

    /// The next bytes are not the next batch: cut here if they were never synced, refuse the log if they were.
    fn bad_batch(&mut self) {
        if self.blind {
            self.refuse();
            return;
        }
        let rest = self.files[self.file].len - self.position;
        let later: u64 = self.files[self.file + 1..]
            .iter()
            .filter(|file| file.id.base >= self.current.end)
            .map(|file| file.len)
            .sum();
        self.end(rest + later);
    }

    /// The log ends here, but for `cut_bytes` that are to go; unless it has lost what is known to have been synced.
    fn end(&mut self, cut_bytes: u64) {
        let known = self.recovery_point.max(self.committed);
        mutant!(RecoveryForgetsCommitted => known = self.recovery_point);
        // The log begins no earlier than where it was synced and committed.
        let start = self.start;
        mutant!(StartVouchesForNothing => start = known);
        let known = known.max(start);
        // A cut below the recovery point has lowered it, but to a batch boundary that the sparse index knows.
        let known = known.min(self.cut.unwrap_or(Offset::MAX));
        if self.current.end < known {
            self.refuse();
        } else {
            self.outcome = Some(Ok(cut_bytes));
        }
    }

    fn refuse(&mut self) {
        let (segment, position) = (self.current.base, self.position);
        self.outcome = Some(Err(Fault::Damaged { segment, position }));
    }
}

#[cfg(test)]
mod tests;
