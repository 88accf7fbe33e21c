//! A partition's log, as far as the episode's two producers have written it (KIP-98).

use highwater_core::ErrorCode::{InvalidProducerEpoch, OffsetOutOfRange, OutOfOrderSequenceNumber};

use super::{State, Step};
use crate::spec::request::{Batch, EARLIEST, Isolation, LATEST, Records, Reply};

/// The last batches of a producer whose retries a leader must recognise.
const REMEMBERED: usize = 5;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::spec) struct Stored {
    pub(in crate::spec) batch: Batch,
    /// `None` until a response has it. It cannot be predicted, because other episodes and repeated markers take offsets too.
    pub(in crate::spec) offset: Option<i64>,
    /// `None` while its transaction is ongoing.
    pub(super) is_committed: Option<bool>,
}

impl Stored {
    fn end(&self) -> Option<i64> {
        Some(self.offset? + i64::from(self.batch.count))
    }
}

/// Records the offset of one of a producer's batches. Returns false if it is known to be another, or is out of order.
fn locate(log: &mut [Stored], index: usize, offset: i64) -> bool {
    let is_same = *log[index].offset.get_or_insert(offset) == offset;
    let mut min = 0;
    is_same
        && log.iter().all(|stored| {
            let first = stored.offset.unwrap_or(min);
            std::mem::replace(&mut min, first + i64::from(stored.batch.count)) <= first
        })
}

impl State {
    pub(super) fn produce(&self, out: &mut Step<'_>, partition: usize, batch: Batch) {
        let producer = usize::from(batch.is_transactional);
        let log = &self.logs[partition][producer];
        let is_admitted = !batch.is_transactional || self.admits(out, batch.epoch, partition);
        let last = log.last().map(|stored| stored.batch);
        if last.is_some_and(|last| batch.epoch < last.epoch) {
            return out.reject(&[InvalidProducerEpoch], self);
        }
        let last = last.filter(|last| last.epoch == batch.epoch);
        let original = log.iter().rposition(|stored| stored.batch == batch);
        let is_next = batch.sequence == last.map_or(0, Batch::next_sequence);
        let is_remembered = original.is_some_and(|index| index + REMEMBERED >= log.len());
        if !is_next && !is_remembered {
            out.reject(&[OutOfOrderSequenceNumber], self);
        }
        let mut next = self.clone();
        let log = &mut next.logs[partition][producer];
        // A leader may let a producer begin anywhere if it has none of its batches, or only a marker in this epoch.
        let is_unknown = log.is_empty() || batch.is_transactional && last.is_none();
        let is_new = original.is_none() && is_admitted && (is_next || is_unknown);
        let Some(index) = original.or_else(|| is_new.then_some(log.len())) else {
            return;
        };
        log.extend(is_new.then_some(Stored {
            batch,
            offset: None,
            is_committed: match batch.is_transactional {
                true => self.transaction.outcome(),
                false => Some(true),
            },
        }));
        match out.reply {
            None => out.next.push(next),
            Some(&Reply::Offset(offset)) if locate(log, index, offset) => out.next.push(next),
            Some(_) => {}
        }
    }

    pub(super) fn fetch(&self, out: &mut Step<'_>, partition: usize, from: i64, level: Isolation) {
        let start = out.facts.starts[partition];
        if from < start {
            out.reject(&[OffsetOutOfRange], self);
        }
        let Some(Reply::Records(records)) = out.reply else {
            return;
        };
        let limit = match level {
            Isolation::Committed => records.last_stable_offset,
            Isolation::Uncommitted => records.high_watermark,
        };
        let mut next = self.clone();
        let ids = [Some(out.facts.idempotent_id), self.transaction.producer_id];
        let mut logs = next.logs[partition].iter_mut().zip(ids);
        if records.end <= limit.max(from)
            && records.last_stable_offset <= self.max_stable_offset(partition, start)
            && logs.all(|(log, id)| is_part_of(log, id, records, (start, from), level))
        {
            out.next.push(next);
        }
    }

    pub(super) fn list(&self, out: &mut Step<'_>, partition: usize, time: i64, level: Isolation) {
        let Some(&Reply::Found(offset, timestamp)) = out.reply else {
            return;
        };
        let start = out.facts.starts[partition];
        let mut stored = self.logs[partition].iter().flatten();
        let limit = match level {
            Isolation::Committed => self.max_stable_offset(partition, start),
            Isolation::Uncommitted => i64::MAX,
        };
        let is_right = match (time, level) {
            (EARLIEST, _) => (0..=start).contains(&offset),
            (LATEST, Isolation::Committed) => (0..=limit).contains(&offset),
            (LATEST, _) => stored.all(|it| it.end() <= Some(offset)),
            // Another episode's transaction may hide the record.
            (_, Isolation::Committed) if offset < 0 => true,
            _ => {
                let mut records = stored.flat_map(|it| {
                    let offsets = it.offset.unwrap_or(0)..it.end().unwrap_or(0);
                    offsets.zip(it.batch.timestamp(out.facts.base_timestamp)..)
                });
                let is_first = records.all(|(at, its_time)| match at == offset {
                    true => its_time == timestamp,
                    false => its_time < time || at < start || (0..at).contains(&offset),
                });
                is_first && offset < limit && (offset < 0 || timestamp >= time)
            }
        };
        out.next.extend(is_right.then(|| self.clone()));
    }

    pub(super) fn delete_records(&self, out: &mut Step<'_>, partition: usize, below: i64) {
        // A driver announces each deletion in `starts`, unless it is far beyond the end.
        let start = out.facts.starts[partition];
        if below > start {
            out.reject(&[OffsetOutOfRange], self);
        } else if matches!(out.reply, Some(Reply::Offset(it)) if (below..=start).contains(it)) {
            out.next.push(self.clone());
        }
    }

    /// Returns the first offset of the ongoing transaction that has not been deleted.
    fn max_stable_offset(&self, partition: usize, start: i64) -> i64 {
        let ongoing = (self.logs[partition][1].iter()).filter(|it| it.is_committed.is_none());
        let mut offsets = ongoing.filter_map(|it| it.offset);
        offsets.find(|it| *it >= start).unwrap_or(i64::MAX)
    }
}

/// Returns true if a fetch from `from` on has exactly the batches of this producer in its range, and shows only the committed ones.
fn is_part_of(
    log: &mut [Stored],
    producer_id: Option<i64>,
    records: &Records,
    (start, from): (i64, i64),
    level: Isolation,
) -> bool {
    // A late retry is stored again if a new replica has never seen the deleted original: see `docs/guarantees.md`.
    let may_be_forgotten = start > 0 && log.first().is_some_and(|it| it.offset < Some(start));
    let mut found = Vec::new();
    for fetched in (records.batches.iter()).filter(|it| Some(it.producer_id) == producer_id) {
        let index = log.iter().position(|it| it.batch == fetched.batch);
        match index.filter(|index| locate(log, *index, fetched.offset)) {
            Some(index) => {
                let is_shown_rightly = log[index].is_committed == Some(fetched.is_visible);
                let is_next = found.last().is_none_or(|last| last + 1 == index);
                if !is_next || level == Isolation::Committed && !is_shown_rightly {
                    return false;
                }
                found.push(index);
            }
            None if may_be_forgotten => {}
            None => return false,
        }
    }
    let is_in_range = |it: &Stored| it.end() > Some(from) && it.offset < Some(records.end);
    records.end == from || (0..log.len()).all(|at| !is_in_range(&log[at]) || found.contains(&at))
}
