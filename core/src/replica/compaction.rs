//! Topics that keep the latest record of each key. Every replica compacts its own log, one log at a time; which records may go
//! is the same everywhere, and when they do is nobody else's business.

use alloc::vec::Vec;
use core::time::Duration;

use super::logs::{SEGMENTS, checkpoint};
use super::partition::Partition;
use super::replicas::Replicas;
use super::retention::span;
use crate::ids::{Gen, LogId, Offset, SegmentId};
use crate::input::Lack;
use crate::log::{Aborted, Compaction, Segment};
use crate::mutant::{self, Mutant};
use crate::output::{Note, Output, SegmentOp};
use crate::time::TimerId;
use crate::turn::Turn;

/// How often it is looked whether a log is to be compacted.
pub(super) fn compaction_span(turn: &Turn<'_>) -> Duration {
    let at_the_start = turn.config.compaction_check_interval_ms;
    span(turn, "log.cleaner.backoff.ms", at_the_start)
}

impl Replicas {
    /// It is time to look whether a log is to be compacted.
    pub(crate) fn on_compaction(&mut self, turn: &mut Turn<'_>) {
        turn.arm(TimerId::Compaction, compaction_span(turn));
        self.compact_next(turn);
    }

    /// Begins with the next log that is due, if none is being compacted. They take turns.
    fn compact_next(&mut self, turn: &mut Turn<'_>) {
        if self.compacting || !turn.config.compaction || turn.is_stopping() {
            return;
        }
        let (from, count) = (self.compact_from, self.partitions.len());
        for at in (from..count).chain(0..from) {
            let Some(partition) = self.partitions[at].as_deref_mut() else {
                continue;
            };
            if let Some(compaction) = due(turn, partition) {
                self.compacting = true;
                self.compact_from = at + 1;
                let op = SegmentOp::Compact(compaction);
                turn.push(Output::Segment(partition.id, op));
                return;
            }
        }
    }

    /// A part of a log was rewritten. The old files go once a checkpoint names the new one, or the new one goes, if the log begins
    /// later by now.
    pub(super) fn on_rewritten(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        generation: Gen,
        mut gone: Vec<SegmentId>,
        (segment, aborted): (&Segment, &[Aborted]),
    ) {
        let partition = self.partition_mut(id);
        if partition.generation() != generation {
            // It was opened again since, and nothing was left of what no checkpoint names.
            return;
        }
        let Some(log) = partition.log_mut() else {
            return;
        };
        if !log.replace(&gone, segment, aborted) {
            gone = [segment.id()].into();
        }
        // Each checkpoint tells of all segments: where there are many, it is not worth its bytes for each that was rewritten.
        let many = log.segments.iter().count() / SEGMENTS;
        partition.replaced.append(&mut gone);
        if partition.replaced.len() > many
            || partition.thrifty
            || mutant::is(Mutant::CheckpointForEachRewritten)
        {
            checkpoint(turn, partition);
        }
    }

    /// True if a log still has this segment. Compaction may have replaced it.
    pub(crate) fn has_segment(&self, id: LogId, segment: SegmentId) -> bool {
        self.get(id).is_some_and(|one| one.has_segment(segment))
    }

    /// A compaction has ended.
    pub(super) fn on_compacted(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        generation: Gen,
        upto: Option<Offset>,
    ) {
        self.compacting = false;
        let partition = self.partitions[id.index()].as_deref_mut();
        let Some(partition) = partition.filter(|one| one.generation() == generation) else {
            return;
        };
        // There may have been no room for old files beside new ones: next time they go at once.
        partition.thrifty = upto.is_none();
        let compacted = upto.and_then(|upto| {
            let log = partition.log_mut()?;
            let is_news = log.on_compacted(upto);
            let sealed = log.segments.iter().filter(|segment| segment.end <= upto);
            is_news.then(|| (upto, sealed.map(|segment| segment.size).sum()))
        });
        if let Some((upto, bytes)) = compacted {
            turn.note(Note::LogCompacted {
                log: id,
                folder: partition.folder(),
                upto,
                bytes,
            });
        }
        if compacted.is_some() || !partition.replaced.is_empty() {
            // Or the next start would do it again.
            checkpoint(turn, partition);
        }
        if compacted.is_some() {
            self.compact_next(turn);
        }
    }
}

/// What is to be compacted of this log now, if anything is.
fn due(turn: &Turn<'_>, partition: &mut Partition) -> Option<Compaction> {
    let rules = partition.settings.compaction?;
    // On a full disk, room may come of it.
    if partition.indexing || !matches!(partition.suspension(), None | Some(Lack::Room)) {
        return None;
    }
    let image = turn.image.partition(partition.topic_id, partition.number)?;
    let all_in_sync = image.isr.len() == image.replicas.len();
    let forgets_deletions = all_in_sync || mutant::is(Mutant::ForgetDeletionsEarly);
    let (safe, wall) = (partition.safe(), turn.now.wall);
    let stable = safe.min(partition.stable());
    let log = partition.log_mut()?;
    if log.end() <= safe {
        log.seal_overdue(&rules, wall);
    }
    log.compaction(&rules, stable, wall, forgets_deletions)
}
