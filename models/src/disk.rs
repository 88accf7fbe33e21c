//! The disk of a modelled node: for each log two marks, and a crash that keeps any prefix of what lies between.

use std::collections::{BTreeMap, VecDeque};

use bytes::{Bytes, BytesMut};
use highwater_batches::compaction;
use highwater_core::log::{Aborted, Compaction, IndexPiece, ReadPlan, ending_within, txn_index};
use highwater_core::records::{self, Walk};
use highwater_core::recovery::{self, Recovered, Recovery, SegmentFile, Step};
use highwater_core::{Append, Cut, Fault, Gen, LogEvent, Offset, SegmentId};

/// Room for the keys of any modelled log.
const KEY_BYTES: usize = 1 << 20;

/// A batch as it lies in a segment file, or a torn part of one.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Piece {
    segment: SegmentId,
    bytes: Bytes,
    /// Offset after it.
    end: Offset,
}

/// What a power cut leaves of what was on its way to the disk.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct PowerCut {
    /// So many of the batches that were not flushed, or all, if there are fewer.
    pub keep: usize,
    /// Half of the next.
    pub torn: bool,
    /// No checkpoint that was taken since the log was opened.
    pub late: bool,
}

/// One log's files.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct LogDisk {
    /// Appends that the writer has not taken yet.
    queue: VecDeque<Append>,
    /// What the operating system has, in order.
    written: Vec<Piece>,
    /// How many of these are on stable storage.
    flushed: usize,
    /// The log's latest checkpoint.
    checkpoint: Option<Bytes>,
    /// The one that it was opened with. Checkpoints are written beside everything else, if they can be, and each takes the place of the one
    /// before in one step, once it is on stable storage itself. So a power cut leaves an earlier one or the latest, whatever it leaves of
    /// segments.
    former: Option<Bytes>,
    /// Transaction indexes of segments.
    indexes: BTreeMap<SegmentId, Bytes>,
    /// What the log noted as committed.
    mark: Option<Offset>,
    generation: Gen,
    /// A sync that had ended when the log was cut: the log may yet hear of it, and must not take it for one of what was
    /// written since.
    late: Option<(Offset, Gen)>,
}

impl LogDisk {
    /// Takes an append into the writer's queue.
    pub fn append(&mut self, append: Append) {
        self.generation = append.generation;
        self.queue.push_back(append);
    }

    /// What waits to be written cannot be.
    pub fn drop_queue(&mut self) {
        self.queue.clear();
    }

    /// Replaces the checkpoint.
    pub fn set_checkpoint(&mut self, bytes: Bytes) {
        self.checkpoint = Some(bytes);
    }

    /// Replaces the checkpoint, and then removes the segments that do not occur in it any more. All at once: what a crash leaves in between
    /// is asked where files are.
    pub fn trim(&mut self, checkpoint: Bytes, gone: &[SegmentId]) {
        self.replace_checkpoint(checkpoint);
        let before = self.written.len();
        self.written.retain(|piece| !gone.contains(&piece.segment));
        self.flushed -= before - self.written.len();
        self.indexes.retain(|segment, _| !gone.contains(segment));
    }

    /// Replaces the checkpoint before anything else is done.
    fn replace_checkpoint(&mut self, bytes: Bytes) {
        self.checkpoint = Some(bytes);
        self.former = self.checkpoint.clone();
    }

    /// Writes the transaction index of a segment: what the core is to be told.
    pub fn index(&mut self, generation: Gen, segment: SegmentId, aborted: &[Aborted]) -> LogEvent {
        let (content, pieces) = txn_index(segment, aborted);
        self.indexes.insert(segment, content);
        LogEvent::Indexed {
            generation,
            segment,
            pieces: Some(pieces),
        }
    }

    /// What stands in a piece of an index.
    pub fn indexed(&self, piece: &IndexPiece) -> Vec<Aborted> {
        let index = &self.indexes[&piece.segment];
        let bytes = index.slice(piece.position as usize..piece.end() as usize);
        piece.read(bytes).expect("it is as it was written")
    }

    /// Rewrites segments, each of which is on stable storage then: what the core is to be told. The old ones are there until they are
    /// trimmed.
    pub fn compact(&mut self, plan: &Compaction) -> Vec<LogEvent> {
        let generation = plan.generation;
        let content = |segment| Bytes::from(self.content(segment));
        let indexed = plan.indexed.iter().flat_map(|piece| self.indexed(piece));
        let indexed: Vec<Aborted> = indexed.collect();
        let mut plan = plan.clone();
        plan.know(&indexed);
        let (made, upto) = compaction::in_memory(&plan, KEY_BYTES, content);
        let mut events = Vec::new();
        for (gone, segment, mut bytes) in made {
            let place = self.written.iter().position(|one| one.segment == gone[0]);
            let mut at = place.expect("what is rewritten is there");
            while let Some(batch) = records::check_stored(&bytes) {
                let piece = Piece {
                    segment: segment.id(),
                    bytes: bytes.split_to(batch.len() as usize),
                    end: batch.header().end_offset(),
                };
                self.written.insert(at, piece);
                self.flushed += 1;
                at += 1;
            }
            events.push(LogEvent::Rewritten {
                generation,
                gone,
                aborted: ending_within(&indexed, segment.base, segment.end).to_vec(),
                segment: Box::new(segment),
            });
        }
        events.push(LogEvent::Compacted { generation, upto });
        events
    }

    /// Notes what is committed.
    pub fn set_mark(&mut self, committed: Offset) {
        self.mark = Some(committed);
    }

    /// Appends that wait to be written.
    pub fn queued(&self) -> usize {
        self.queue.len()
    }

    /// Batches that a crash may take: written and not flushed.
    pub fn unflushed(&self) -> usize {
        self.written.len() - self.flushed
    }

    /// Writes the next append; the end of what is written, and its generation.
    pub fn write(&mut self) -> Option<(Offset, Gen)> {
        let append = self.queue.pop_front()?;
        let bytes = append.batch.placed(append.base_offset, append.leader_epoch);
        self.written.push(Piece {
            segment: append.segment,
            bytes,
            end: append.end(),
        });
        Some((append.end(), append.generation))
    }

    /// Syncs; the end of what is on stable storage.
    pub fn flush(&mut self) -> Option<(Offset, Gen)> {
        self.flushed = self.written.len();
        Some((self.written.last()?.end, self.generation))
    }

    /// The completion of a sync from before the last cut, once as much is written again: nobody would believe it sooner.
    pub fn take_late(&mut self) -> Option<(Offset, Gen)> {
        let end = self.written.last().map_or(0, |piece| piece.end);
        self.late.take_if(|(upto, _)| *upto <= end)
    }

    /// The end of what is on stable storage.
    pub fn synced(&self) -> Offset {
        let flushed = &self.written[..self.flushed];
        flushed.last().map_or(0, |piece| piece.end)
    }

    /// A checkpoint was taken since the log was opened, and need not be on stable storage.
    pub fn has_late_checkpoint(&self) -> bool {
        self.checkpoint != self.former
    }

    /// Loses power. The mark is not synced either: it goes if nothing of what was not flushed survives.
    pub fn crash(&mut self, cut: PowerCut) {
        let PowerCut { keep, torn, late } = cut;
        let keep = keep.min(self.unflushed());
        if late {
            self.checkpoint = self.former.clone();
        }
        if keep == 0 && self.unflushed() > 0 {
            self.mark = None;
        }
        self.queue.clear();
        self.late = None;
        let end = self.flushed + keep;
        let next = self.written.get(end).cloned().filter(|_| torn);
        self.written.truncate(end);
        self.written.extend(next.map(|piece| {
            let half = piece.bytes.slice(..piece.bytes.len() / 2);
            // Space that was allocated and never written reads as zeros.
            let mut bytes = BytesMut::from(&half[..]);
            bytes.resize(piece.bytes.len(), 0);
            Piece {
                bytes: bytes.freeze(),
                ..piece
            }
        }));
    }

    /// Loses what a disk must not lose: the last byte that was synced. `marked`: what was noted as committed is
    /// there; if not, the damage is too young for it.
    pub fn rot(&mut self, marked: bool) {
        let mark = self.mark.filter(|_| marked);
        self.crash(PowerCut::default());
        self.mark = mark;
        if let Some(piece) = self.written.last_mut() {
            piece.bytes.truncate(piece.bytes.len() - 1);
        }
    }

    /// Recovers the log as a node does at its start, and syncs what is left.
    ///
    /// # Errors
    /// If the log is refused.
    pub fn recover(&mut self) -> Result<Recovered, Fault> {
        self.former = self.checkpoint.clone();
        let recovery = Recovery::new(self.files(), self.checkpoint.clone());
        self.carry_on(recovery.noted(self.mark))
    }

    fn carry_on(&mut self, mut recovery: Recovery) -> Result<Recovered, Fault> {
        loop {
            match recovery.step() {
                Step::Read {
                    segment,
                    position,
                    len,
                } => {
                    let content = self.content(segment);
                    let from = (position as usize).min(content.len());
                    let end = (from + len).min(content.len());
                    recovery.feed(&content[from..end]);
                }
                Step::Refused(fault) => return Err(fault),
                Step::Done(recovered) => {
                    let end = recovered.segments.end();
                    self.written.retain(|piece| piece.end <= end);
                    self.flushed = self.written.len();
                    self.generation = Gen(0);
                    return Ok(recovered);
                }
            }
        }
    }

    /// Cuts the log at `to`, which begins a generation, and recovers what is left as the node's driver does: that is
    /// on stable storage then.
    ///
    /// # Errors
    /// If the log is refused.
    pub fn cut(&mut self, to: Cut, generation: Gen) -> Result<Recovered, Fault> {
        self.queue.clear();
        let kept = match to {
            Cut::To(to) => to,
            Cut::Anew(_) => 0,
        };
        let before = self.written.last().map(|piece| piece.end);
        self.late = before
            .filter(|end| *end > kept)
            .map(|end| (end, self.generation));
        let to = match to {
            Cut::To(to) => to,
            Cut::Anew(start) => {
                (self.written, self.flushed) = (Vec::new(), 0);
                self.replace_checkpoint(recovery::beginning_at(start));
                self.generation = generation;
                return Ok(Recovered::beginning_at(start));
            }
        };
        let recovery = Recovery::cut(self.files(), self.checkpoint.clone(), to);
        if let Some(bytes) = recovery.replaced_checkpoint() {
            self.replace_checkpoint(bytes);
        }
        self.mark = self.mark.filter(|mark| *mark <= to);
        let recovered = self.carry_on(recovery.noted(self.mark))?;
        self.generation = generation;
        Ok(recovered)
    }

    /// The batches below `end`, as a consumer is sent them.
    pub fn read(&self, end: Offset) -> impl Iterator<Item = &Bytes> + '_ {
        self.written
            .iter()
            .filter(move |piece| piece.end <= end)
            .map(|piece| &piece.bytes)
    }

    /// Carries out a read plan.
    pub fn carry_out(&self, plan: ReadPlan) -> Bytes {
        let content = Bytes::from(self.content(plan.segment));
        let max_bytes = plan.max_bytes;
        let mut walk = Walk::new(plan, max_bytes);
        loop {
            match walk.step() {
                records::Step::Done(range) => {
                    return content.slice(range.start as usize..range.end as usize);
                }
                records::Step::Read { position, len } => {
                    let from = (position as usize).min(content.len());
                    walk.feed(&content[from..(from + len).min(content.len())]);
                }
            }
        }
    }

    fn files(&self) -> Vec<SegmentFile> {
        let mut files: Vec<SegmentFile> = Vec::new();
        for piece in &self.written {
            match files.last_mut() {
                Some(file) if file.id == piece.segment => file.len += piece.bytes.len() as u64,
                _ => files.push(SegmentFile {
                    index_len: self.indexes.get(&piece.segment).map_or(0, Bytes::len) as u64,
                    ..SegmentFile::new(piece.segment, piece.bytes.len() as u64)
                }),
            }
        }
        files
    }

    fn content(&self, segment: SegmentId) -> Vec<u8> {
        let pieces = self.written.iter().filter(|piece| piece.segment == segment);
        pieces
            .flat_map(|piece| piece.bytes.iter().copied())
            .collect()
    }
}
