//! What a log's checkpoint file holds: everything that a restart would otherwise have to read the whole log
//! for. Written when enough was flushed since the last one, and at an orderly stop.

use alloc::vec::Vec;

use bytes::Bytes;

use crate::ids::{Offset, SegmentId};
use crate::log::{
    Aborted, Arrival, CompactionHistory, Epochs, IndexEntry, Log, Marked, Outcomes, Producers,
    Segment, Segments, Sequenced, Transactions,
};
use crate::mutant;
use crate::read_plan::IndexPiece;
use crate::records::CommitNumber;
use crate::wire::generated::log_checkpoint::{
    CheckpointAborted, CheckpointEpoch, CheckpointIndexEntry, CheckpointIndexed, CheckpointMarked,
    CheckpointOpen, CheckpointProducer, CheckpointSegment, CheckpointSequenced, LogCheckpoint,
};
use crate::wire::{Message, Reader, Writer};

/// Version in which checkpoints are written.
const VERSION: i16 = 0;

/// A checkpoint, read back.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Checkpoint {
    /// First offset that can be read.
    pub(crate) start: Offset,
    /// Everything below was synced; a batch boundary.
    pub(crate) recovery_point: Offset,
    /// Epochs that begin below the recovery point.
    pub(crate) epochs: Epochs,
    /// Batches below the recovery point.
    pub(crate) producers: Producers,
    /// Transactions as they were at the recovery point.
    pub(crate) transactions: Transactions,
    /// Segments up to the recovery point; the last ends there.
    pub(crate) segments: Vec<Segment>,
    /// [`Log::compacted`].
    pub(crate) compacted: Offset,
    /// [`Log::compaction_history`].
    pub(crate) history: CompactionHistory,
    /// `transactions` omits those that were committed below this offset ([`Transactions::at`]). It is 0 unless the log is a partial copy of a
    /// compacted log, because no other log is truncated between its recovery point and its safe offset.
    safe: Offset,
}

impl Checkpoint {
    /// The bytes of a checkpoint of `log`. The recovery point is the last batch boundary that the sparse index knows at
    /// or below `safe`: what is on stable storage, and committed as well, so that a cut of the log's end hardly ever
    /// reaches below it.
    pub(crate) fn encode(log: &Log, safe: Offset) -> Bytes {
        let (recovery_point, segments) = log.segments.for_checkpoint(safe);
        let history = log.compaction_history();
        let may_lose_marker =
            history.source_compacted > recovery_point && log.transactions.are_any();
        let mut this = Self {
            start: log.start(),
            recovery_point,
            epochs: log.epochs.clone(),
            producers: log.producers.clone(),
            transactions: log.transactions.at(recovery_point),
            segments,
            compacted: log.compacted(),
            history,
            safe: if may_lose_marker { safe } else { 0 },
        };
        this.forget_above_recovery_point();
        this.to_bytes()
    }

    /// Vouches for nothing of a log that begins at `start`.
    pub(crate) fn nothing(start: Offset) -> Self {
        Self {
            start,
            recovery_point: start,
            epochs: Epochs::default(),
            producers: Producers::default(),
            transactions: Transactions::default(),
            segments: Vec::new(),
            compacted: start,
            history: CompactionHistory::default(),
            safe: 0,
        }
    }

    /// Describes an empty log that continues `log` at `start`, a batch boundary.
    pub(crate) fn continuing(log: &Log, start: Offset) -> Self {
        let mut this = Self {
            producers: log.producers.clone(),
            ..Self::nothing(start)
        };
        this.forget_above_recovery_point();
        this
    }

    pub(crate) fn with_outcomes(mut self, outcomes: Outcomes) -> Self {
        self.transactions = self.transactions.with_outcomes(outcomes);
        self
    }

    /// Returns true if the checkpoint relies on records at or above `cut`.
    pub(crate) fn spans(&self, cut: Offset) -> bool {
        self.recovery_point.max(self.safe) > cut
    }

    /// Lowers the recovery point to the last batch boundary that the sparse index knows at or below `cut`. If there have been
    /// transactions, all is to be read again: which were open there is not known any more.
    pub(crate) fn cut(mut self, cut: Offset) -> Self {
        // Recovery refuses a log that ends below its start.
        self.start = self.start.min(cut);
        if self.spans(cut) && !self.segments.is_empty() {
            if self.transactions.are_any() {
                return self.anew();
            }
            (self.recovery_point, self.segments) =
                Segments::from_parts(self.segments).for_checkpoint(cut);
            self.forget_above_recovery_point();
        }
        self
    }

    /// Vouches for nothing of the same log: all is to be read again.
    pub(crate) fn anew(&self) -> Self {
        let first = self.segments.first().map(|first| Segment::of(first.id()));
        Self {
            start: self.start,
            segments: first.iter().cloned().collect(),
            history: self.history,
            ..Self::nothing(first.map_or(self.start, |first| first.base))
        }
    }

    fn forget_above_recovery_point(&mut self) {
        self.epochs.truncate(self.recovery_point);
        // Of each producer more batches are known than it may have in flight, so that what lies below the recovery
        // point still tells where it was.
        self.producers.truncate(self.recovery_point);
    }

    /// A CRC-32C of what follows, then the record.
    pub(crate) fn to_bytes(&self) -> Bytes {
        let epochs = self.epochs.iter();
        let forgetful = self.producers.is_forgetful();
        mutant!(ForgetfulUntold => forgetful = false);
        let record = LogCheckpoint {
            start_offset: self.start,
            recovery_point: self.recovery_point,
            epochs: epochs
                .map(|(epoch, start_offset)| CheckpointEpoch {
                    epoch,
                    start_offset,
                    ..CheckpointEpoch::default()
                })
                .collect(),
            producers: self
                .producers
                .iter()
                .map(|(producer_id, epoch, batches)| CheckpointProducer {
                    producer_id,
                    epoch,
                    batches: batches.iter().map(sequenced_out).collect(),
                    marked: self
                        .producers
                        .marked(producer_id)
                        .map(|marked| CheckpointMarked {
                            offset: marked.offset,
                            coordinator_epoch: marked.coordinator_epoch,
                            commit_number: CommitNumber::encode(marked.number),
                            ..CheckpointMarked::default()
                        }),
                    ..CheckpointProducer::default()
                })
                .collect(),
            segments: self.segments.iter().map(segment_out).collect(),
            compacted_to: self.compacted,
            // Records above the recovery point can be replaced without a new checkpoint, also by a release that ignores this field.
            copied_end: self.history.below(self.recovery_point).copied_end,
            copied_compacted_to: self.history.source_compacted,
            undecoded: self.history.has_undecoded,
            safe_offset: self.safe,
            forgetful,
            transactional: self.transactions.are_any(),
            open: self.transactions.open().map(open_out).collect(),
            aborted: self.transactions.all_aborted().map(aborted_out).collect(),
            indexed: self.transactions.all_indexed().map(indexed_out).collect(),
            outcomes: self.transactions.outcomes().rows().collect(),
            ..LogCheckpoint::default()
        };
        let mut w = Writer::new();
        w.i16(VERSION);
        record
            .encode(&mut w, VERSION)
            .expect("every field exists in the version that is written");
        let (body, _) = w.into_parts();
        let mut out = Vec::with_capacity(body.len() + 4);
        out.extend_from_slice(&crc32c::crc32c(&body).to_be_bytes());
        out.extend_from_slice(&body);
        out.into()
    }

    /// Reads a checkpoint; `None` if it is damaged or of a later version.
    pub(crate) fn decode(mut bytes: Bytes) -> Option<Self> {
        if bytes.len() < 6 {
            return None;
        }
        let crc = bytes.split_to(4);
        if crc32c::crc32c(&bytes).to_be_bytes() != crc[..] {
            return None;
        }
        let budget = bytes.len().saturating_mul(32).saturating_add(4096);
        let mut r = Reader::new(bytes, budget);
        let version = r.i16().ok()?;
        let record = LogCheckpoint::decode(&mut r, version).ok()?;
        let mut epochs = Epochs::default();
        for entry in &record.epochs {
            epochs.assign(entry.epoch, entry.start_offset);
        }
        let mut producers = Producers::default();
        for entry in &record.producers {
            let batches = entry.batches.iter().map(sequenced_in).collect();
            let marked = entry.marked.as_ref().map(|marked| Marked {
                offset: marked.offset,
                coordinator_epoch: marked.coordinator_epoch,
                number: CommitNumber::decode(marked.commit_number),
            });
            producers.restore(entry.producer_id, entry.epoch, batches, marked);
        }
        let open = record
            .open
            .iter()
            .map(|one| (one.producer_id, one.first_offset));
        let aborted = record.aborted.iter().map(aborted_in).collect();
        let indexed = record.indexed.iter().map(indexed_in).collect();
        Some(Self {
            start: record.start_offset,
            recovery_point: record.recovery_point,
            epochs,
            producers: producers.restored(record.forgetful),
            transactions: Transactions::restore(record.transactional, open, aborted, indexed)
                .with_outcomes(Outcomes::from_rows(&record.outcomes)),
            segments: segments_in(&record.segments),
            // A truncation lowers only the recovery point, and the records above it may since have come from another leader.
            compacted: (record.compacted_to.min(record.recovery_point)).max(record.start_offset),
            history: CompactionHistory {
                copied_end: record.copied_end,
                source_compacted: record.copied_compacted_to,
                has_undecoded: record.undecoded,
            },
            safe: record.safe_offset,
        })
    }
}

fn sequenced_out(batch: &Sequenced) -> CheckpointSequenced {
    CheckpointSequenced {
        first_sequence: batch.first,
        last_sequence: batch.last,
        base_offset: batch.base_offset,
        last_offset: batch.last_offset,
        timestamp: batch.timestamp,
        ..CheckpointSequenced::default()
    }
}

fn sequenced_in(batch: &CheckpointSequenced) -> Sequenced {
    Sequenced {
        first: batch.first_sequence,
        last: batch.last_sequence,
        base_offset: batch.base_offset,
        last_offset: batch.last_offset,
        timestamp: batch.timestamp,
    }
}

fn open_out((producer_id, first_offset): (i64, Offset)) -> CheckpointOpen {
    CheckpointOpen {
        producer_id,
        first_offset,
        ..CheckpointOpen::default()
    }
}

fn aborted_out(one: &Aborted) -> CheckpointAborted {
    CheckpointAborted {
        producer_id: one.producer,
        first_offset: one.first,
        last_offset: one.last,
        last_stable_offset: one.stable,
        ..CheckpointAborted::default()
    }
}

fn aborted_in(one: &CheckpointAborted) -> Aborted {
    Aborted {
        producer: one.producer_id,
        first: one.first_offset,
        last: one.last_offset,
        stable: one.last_stable_offset,
    }
}

fn indexed_out(piece: &IndexPiece) -> CheckpointIndexed {
    CheckpointIndexed {
        base_offset: piece.segment.base,
        revision: piece.segment.revision as i32,
        position: piece.position as i64,
        count: piece.count as i32,
        crc: piece.crc as i32,
        first_offset: piece.first,
        last_offset: piece.last,
        last_stable_offset: piece.stable,
        ..CheckpointIndexed::default()
    }
}

fn indexed_in(piece: &CheckpointIndexed) -> IndexPiece {
    IndexPiece {
        segment: SegmentId {
            base: piece.base_offset,
            revision: piece.revision as u32,
        },
        position: piece.position as u64,
        count: piece.count as u32,
        crc: piece.crc as u32,
        first: piece.first_offset,
        last: piece.last_offset,
        stable: piece.last_stable_offset,
    }
}

/// The row of a segment with an index file lacks the entry of the first batch, which every other row has.
fn segment_out(segment: &Segment) -> CheckpointSegment {
    CheckpointSegment {
        base_offset: segment.base,
        revision: segment.revision as i32,
        only_holes_from: segment.only_holes_from.unwrap_or(-1),
        end_offset: segment.end,
        size: segment.size as i64,
        max_timestamp: segment.max_timestamp,
        arrival_ms: segment.arrival.0,
        index: segment
            .index()
            .filter(|entry| !segment.has_index_file() || entry.position > 0)
            .map(|entry| CheckpointIndexEntry {
                offset: entry.offset,
                position: entry.position as i64,
                max_timestamp_before: entry.max_timestamp_before,
                ..CheckpointIndexEntry::default()
            })
            .collect(),
        ..CheckpointSegment::default()
    }
}

fn segments_in(rows: &[CheckpointSegment]) -> Vec<Segment> {
    let segment = |(at, row)| segment_in(row, at + 1 < rows.len());
    rows.iter().enumerate().map(segment).collect()
}

fn segment_in(row: &CheckpointSegment, is_sealed: bool) -> Segment {
    let index = row.index.iter().map(|entry| IndexEntry {
        offset: entry.offset,
        position: entry.position as u64,
        max_timestamp_before: entry.max_timestamp_before,
    });
    let id = SegmentId {
        base: row.base_offset,
        revision: row.revision as u32,
    };
    let mut segment = Segment::restore(
        id,
        row.end_offset,
        row.size as u64,
        row.max_timestamp,
        Some(row.only_holes_from).filter(|from| *from >= 0),
        index.collect(),
    );
    segment.arrival = Arrival(row.arrival_ms);
    if is_sealed && row.size > 0 && row.index.first().is_none_or(|first| first.position > 0) {
        segment.on_index_file_written();
        for entry in &row.index {
            segment.index_boundary(entry.offset, entry.position as u64);
        }
    }
    segment
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_a_commit_marker_is_stored() {
        for number in [None, Some(CommitNumber::at(0)), Some(CommitNumber::at(7))] {
            let mut checkpoint = Checkpoint::nothing(9);
            let marked = Marked {
                offset: 8,
                coordinator_epoch: 1,
                number,
            };
            checkpoint.producers.restore(3, 0, Vec::new(), Some(marked));
            let read = Checkpoint::decode(checkpoint.to_bytes()).expect("it is intact");
            assert_eq!(read.producers.marked(3), Some(marked));
        }
    }

    #[test]
    fn a_truncated_log_does_not_start_beyond_its_end() {
        assert_eq!(Checkpoint::nothing(9).cut(4).start, 4);
        assert_eq!(Checkpoint::nothing(2).cut(4).start, 2);
    }
}
