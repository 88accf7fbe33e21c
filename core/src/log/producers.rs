//! Idempotent producers (KIP-98, KIP-360): what each wrote last, so that a retry is recognised and a gap
//! is refused.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::ops::Range;
use core::time::Duration;

use super::Transactions;
use crate::error::ErrorCode;
use crate::ids::{Epoch, Offset};
use crate::mutant;
use crate::records::{CommitNumber, Header, Marker};
use crate::time::Wall;

/// Batches remembered for each producer: as many as a client may have in flight, and the one before them. A crash may
/// take all that are in flight, and then the checkpoint must still tell where the producer was.
const REMEMBERED: usize = 5 + 1;

/// A log with more producers forgets idle ones before their expiration. Each costs about 300 bytes of memory and 45 bytes in every
/// checkpoint, and a client can invent producer ids.
pub(super) const USUAL_PRODUCERS: usize = 20_000;

/// A leader that knows this many producers accepts no new one.
pub(super) const MAX_PRODUCERS: usize = 200_000;

/// A producer may retry a batch for this long, so the limits do not make a log forget it earlier.
const RETRY_TIME: Duration = Duration::from_secs(15 * 60);

/// A batch that a producer wrote.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Sequenced {
    /// Sequence number of its first record.
    pub first: i32,
    /// Sequence number of its last record.
    pub last: i32,
    /// Offset of its first record.
    pub base_offset: Offset,
    /// Offset of its last record.
    pub last_offset: Offset,
    /// Its greatest timestamp, in milliseconds.
    pub timestamp: i64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Entry {
    /// How long it has been idle at least, or `None` if it has written since the last check.
    idle: Option<Duration>,
    epoch: i16,
    /// Oldest first.
    batches: Vec<Sequenced>,
    /// How its last transaction ended, as far as that is known.
    marked: Option<Marked>,
}

/// A marker that ended a transaction.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Marked {
    /// Its offset.
    pub offset: Offset,
    /// Epoch of the coordinator that had it written.
    pub coordinator_epoch: Epoch,
    /// Set for the commit of a producer that keeps its epoch.
    pub number: Option<CommitNumber>,
}

/// What the log knows of its producers.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Producers {
    entries: BTreeMap<i64, Entry>,
    forgetful: bool,
}

/// What is to be done with a batch.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Verdict {
    /// Append it.
    New,
    /// It is in the log already: answer as the first time.
    Duplicate(Sequenced),
    /// Refuse it.
    Refused(ErrorCode),
}

impl Producers {
    /// Judges a batch that a client sent to the leader. Followers and recovery take what they are given
    /// ([`Producers::record`]) and never judge.
    ///
    /// A producer that this log never saw must begin at sequence 0, unless it is older than the log and the leader has
    /// found out where it is ([`crate::replica::Strangers`]): when the first batch of a new producer was refused and the
    /// second, already in flight, arrives, it has to wait for the first.
    pub fn judge(&self, header: &Header) -> Verdict {
        if !header.has_producer() {
            return Verdict::New;
        }
        let Some(entry) = self.entries.get(&header.producer_id) else {
            mutant!(P05AnySequenceOfUnknown => return Verdict::New);
            return Self::in_order(header.base_sequence == 0);
        };
        let is_fenced = header.producer_epoch < entry.epoch;
        mutant!(FormerEpochTaken => is_fenced = false);
        if is_fenced {
            return Verdict::Refused(ErrorCode::InvalidProducerEpoch);
        }
        if header.producer_epoch != entry.epoch {
            return Self::in_order(header.base_sequence == 0);
        }
        let (first, last) = (header.base_sequence, header.last_sequence());
        let Some(newest) = entry.batches.last() else {
            return Self::in_order(first == 0);
        };
        mutant!(P08DuplicateByLastSequence => if last <= newest.last { return Verdict::Duplicate(*newest); });
        // A transaction log that was rolled back hands out an epoch again, and the new producer then repeats sequence numbers. No
        // producer waits for the retry of a batch whose transaction has ended, so a wrong guess is harmless.
        let is_other_batch = |seen: &Sequenced| {
            seen.timestamp != header.max_timestamp
                && (entry.marked).is_some_and(|marked| marked.offset > seen.last_offset)
        };
        if let Some(seen) = entry
            .batches
            .iter()
            .find(|seen| seen.first == first && seen.last == last && !is_other_batch(seen))
        {
            mutant!(P01RetryAppended => return Verdict::New);
            return Verdict::Duplicate(*seen);
        }
        Self::in_order(first == next(newest.last))
    }

    fn in_order(is: bool) -> Verdict {
        if is {
            Verdict::New
        } else {
            Verdict::Refused(ErrorCode::OutOfOrderSequenceNumber)
        }
    }

    /// Notes a batch that is in the log, and what it says if it is a marker.
    pub fn record(&mut self, header: &Header, marker: Option<Marker>) {
        if !header.has_producer() || (header.is_control() && marker.is_none()) {
            return;
        }
        let entry = self
            .entries
            .entry(header.producer_id)
            .and_modify(|entry| {
                mutant!(BusyExpire => return);
                entry.idle = None;
            })
            .or_insert_with(|| Entry {
                idle: None,
                epoch: header.producer_epoch,
                batches: Vec::new(),
                marked: None,
            });
        if entry.epoch != header.producer_epoch {
            entry.epoch = header.producer_epoch;
            entry.batches.clear();
        }
        if let Some(marker) = marker {
            entry.marked = Some(Marked {
                offset: header.base_offset,
                coordinator_epoch: marker.coordinator_epoch,
                number: CommitNumber::decode(header.base_sequence),
            });
            return;
        }
        mutant!(P02RememberOneBatch => entry.batches.clear());
        while entry.batches.len() >= REMEMBERED {
            entry.batches.remove(0);
        }
        entry.batches.push(Sequenced {
            first: header.base_sequence,
            last: header.last_sequence(),
            base_offset: header.base_offset,
            last_offset: header.last_offset(),
            timestamp: header.max_timestamp,
        });
    }

    /// Forgets everything from `end` on, a batch boundary. A producer of which nothing else is known is forgotten.
    pub fn truncate(&mut self, end: Offset) {
        mutant!(CutForgetsNoProducer => return);
        self.entries.retain(|_, entry| {
            entry.batches.retain(|batch| batch.base_offset < end);
            entry.marked = entry.marked.filter(|marked| marked.offset < end);
            !entry.batches.is_empty() || entry.marked.is_some()
        });
    }

    /// Forgets producers that have been idle for `expiration`, or for [`RETRY_TIME`] if there are unusually many. `elapsed` is the time
    /// since the last call.
    pub(super) fn expire(
        &mut self,
        elapsed: Duration,
        expiration: Duration,
        transactions: &Transactions,
    ) {
        let before = self.entries.len();
        self.entries.retain(|&id, entry| {
            let idle = entry.idle.map_or(Duration::ZERO, |idle| {
                idle.saturating_add(elapsed).min(expiration)
            });
            entry.idle = Some(idle);
            idle < expiration || transactions.is_open(id)
        });
        self.forgetful |= self.entries.len() < before;
        self.forget_oldest(USUAL_PRODUCERS, transactions, |entry| {
            entry.idle >= Some(RETRY_TIME)
        });
    }

    /// Bounds a log that is copied or recovered. It keeps as many as the leader could have known, and a margin makes the scan rare.
    pub(crate) fn enforce_limit(&mut self, transactions: &Transactions) {
        let limit = MAX_PRODUCERS + transactions.open_count();
        if self.entries.len() > limit + MAX_PRODUCERS / 10 {
            self.forget_oldest(limit, transactions, |_| true);
        }
    }

    /// Keeps a new leader from rejecting producers because of a long history. After a copy or a restart, only their timestamps show how
    /// long they have been idle. Clients choose those, so they count only near the limit.
    pub(super) fn forget_history(&mut self, now: Wall, transactions: &Transactions) {
        let since = now.0.saturating_sub(RETRY_TIME.as_millis() as i64);
        let is_old = |entry: &Entry| entry.batches.iter().all(|batch| batch.timestamp < since);
        self.forget_oldest(MAX_PRODUCERS / 2, transactions, is_old);
    }

    /// Forgets the producers that wrote longest ago, until `keep` are left. It spares those with an open transaction.
    fn forget_oldest(
        &mut self,
        keep: usize,
        transactions: &Transactions,
        may_forget: impl Fn(&Entry) -> bool,
    ) {
        let Some(excess @ 1..) = self.entries.len().checked_sub(keep) else {
            return;
        };
        let last_write = |entry: &Entry| {
            let batch = entry.batches.last().map(|batch| batch.base_offset);
            batch.max(entry.marked.map(|marked| marked.offset))
        };
        let idle = (self.entries.iter())
            .filter(|(id, entry)| may_forget(entry) && !transactions.is_open(**id));
        let mut idle = Vec::from_iter(idle.map(|(&id, entry)| (last_write(entry), id)));
        idle.sort_unstable();
        for (_, id) in idle.into_iter().take(excess) {
            self.entries.remove(&id);
            self.forgetful = true;
        }
    }

    /// Returns true if the batch is of a new producer, and the log has [`MAX_PRODUCERS`].
    pub(crate) fn is_full_for(&self, header: &Header) -> bool {
        self.entries.len() >= MAX_PRODUCERS
            && header.has_producer()
            && !self.entries.contains_key(&header.producer_id)
    }

    /// True if some producers were forgotten: one that is not known need not be new.
    pub fn is_forgetful(&self) -> bool {
        self.forgetful
    }

    /// The same, of a log whose producers may have been forgotten before.
    pub fn restored(self, forgetful: bool) -> Self {
        Self { forgetful, ..self }
    }

    /// True if a batch has a producer of which nothing is known, or no more than that a transaction of it has ended in this epoch: it need not have
    /// written in that, and goes on with the sequence numbers of an earlier one.
    pub fn is_strange(&self, header: &Header) -> bool {
        let entry = self.entries.get(&header.producer_id);
        let wrote = entry
            .is_some_and(|entry| entry.epoch != header.producer_epoch || !entry.batches.is_empty());
        header.has_producer() && !wrote
    }

    /// Every producer: its id, its epoch, and its last batches, oldest first.
    pub fn iter(&self) -> impl Iterator<Item = (i64, i16, &[Sequenced])> + '_ {
        self.entries
            .iter()
            .map(|(&id, entry)| (id, entry.epoch, entry.batches.as_slice()))
    }

    /// The greatest id of a producer that is known, of those in a range.
    pub fn last_of(&self, ids: Range<i64>) -> Option<i64> {
        self.entries.range(ids).next_back().map(|(&id, _)| id)
    }

    /// The epoch of a producer, if it is known.
    pub fn epoch(&self, id: i64) -> Option<i16> {
        self.entries.get(&id).map(|entry| entry.epoch)
    }

    /// Returns the offset of a producer's last record, if it is known.
    pub(crate) fn last_offset(&self, id: i64) -> Option<Offset> {
        Some(self.entries.get(&id)?.batches.last()?.last_offset)
    }

    /// How the last transaction of a producer ended, as far as that is known.
    pub fn marked(&self, id: i64) -> Option<Marked> {
        self.entries.get(&id)?.marked
    }

    /// Puts back a producer from a checkpoint.
    pub fn restore(
        &mut self,
        id: i64,
        epoch: i16,
        batches: Vec<Sequenced>,
        marked: Option<Marked>,
    ) {
        let entry = Entry {
            idle: None,
            epoch,
            batches,
            marked,
        };
        self.entries.insert(id, entry);
    }
}

/// The sequence number after `last`: numbers wrap from 2^31 - 1 to 0.
fn next(last: i32) -> i32 {
    let wraps = last == i32::MAX;
    mutant!(P07SequenceDoesNotWrap => wraps = false);
    if wraps { 0 } else { last.wrapping_add(1) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::records::build;

    const DAY: Duration = Duration::from_secs(86_400);

    fn header(id: i64) -> Header {
        let by = build::Producer {
            id,
            epoch: 0,
            sequence: 0,
        };
        let batch = build::transactional(&[build::NewRecord::default()], by);
        Header {
            base_offset: id,
            max_timestamp: id,
            ..*batch.header()
        }
    }

    /// The producers have written in the order of their ids, which are their timestamps too. The first has an open transaction.
    fn written_by(count: usize) -> (Producers, Transactions) {
        let (mut producers, mut transactions) = (Producers::default(), Transactions::default());
        let first = header(0);
        transactions.record(&first, None);
        for id in 0..count as i64 {
            let header = Header {
                producer_id: id,
                base_offset: id,
                max_timestamp: id,
                ..first
            };
            producers.record(&header, None);
            producers.enforce_limit(&transactions);
        }
        (producers, transactions)
    }

    #[test]
    fn a_crowded_log_forgets_the_oldest_producers_only_after_the_retry_time() {
        let (mut producers, transactions) = written_by(USUAL_PRODUCERS + 10);
        for _ in 0..3 {
            producers.expire(RETRY_TIME / 3, DAY, &transactions);
            assert!(matches!(producers.judge(&header(1)), Verdict::Duplicate(_)));
        }
        assert!(!producers.is_forgetful());
        producers.expire(RETRY_TIME / 3, DAY, &transactions);
        assert!(producers.is_forgetful());
        assert_eq!(
            [0, 10, 11].map(|id| producers.epoch(id)),
            [Some(0), None, Some(0)]
        );
    }

    #[test]
    fn a_copy_keeps_all_that_its_leader_could_know_and_accepts_new_producers_once_it_leads() {
        let count = MAX_PRODUCERS / 10 * 11 + 2;
        let (mut producers, transactions) = written_by(count);
        assert_eq!(producers.iter().count(), MAX_PRODUCERS + 1);
        let (oldest, new) = (header((count - MAX_PRODUCERS) as i64), header(count as i64));
        assert!(producers.is_full_for(&new) && !producers.is_full_for(&oldest));
        let now = oldest.max_timestamp + RETRY_TIME.as_millis() as i64;
        producers.forget_history(Wall(now), &transactions);
        assert!(producers.is_full_for(&new));
        producers.forget_history(Wall(2 * now), &transactions);
        assert!(!producers.is_full_for(&new));
        assert_eq!(producers.epoch(0), Some(0));
    }
}
