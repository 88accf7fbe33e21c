//! The unfinished records among 256 consecutive offsets, and how they are stored.
//!
//! A stored block is a list of runs of records with equal state. A run is four bytes: its first slot, its length minus one, flags, and
//! the delivery count. If the flags say so, the earliest delivery time and the hash of the key follow, each as 8 big-endian bytes.

use alloc::vec::Vec;

use bytes::{Buf, BufMut, Bytes};

use crate::ids::Offset;
use crate::turn::Holder;
use crate::wire::generated::ShareProgress;
use crate::wire::generated::list_share_records_response::{ListedPartition, ListedRecord};
use crate::wire::{Message, Writer};

/// The offsets in a block.
pub(super) const BLOCK_LEN: i64 = 256;

const KIND: u8 = 0b11;
const WAITING: u8 = 0;
const ACQUIRED: u8 = 1;
const REJECTED: u8 = 2;
const EXHAUSTED: u8 = 3;
const HAS_TIME: u8 = 1 << 2;
const HAS_KEY: u8 = 1 << 3;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum State {
    Available,
    /// Becomes available at `Entry::time`.
    Delayed,
    /// An earlier record with the same key is unfinished.
    Blocked,
    /// Locked by `Entry::holder` until `Entry::time`.
    Acquired,
    /// A member rejected it, and its dead letter is not committed yet.
    Rejected,
    /// It reached the delivery limit, and its dead letter is not committed yet.
    Exhausted,
    /// Accepted or archived. The edit that sets this also removes the entry.
    Finished,
}

/// An unfinished record.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) struct Entry {
    /// While acquired, the end of the lock on the monotonic clock. Otherwise the earliest delivery on the wall clock, or 0.
    pub(super) time: i64,
    /// The hash of its key if the group orders by key, or 0.
    pub(super) key: u64,
    pub(super) holder: Holder,
    /// Its offset within the block.
    pub(super) slot: u8,
    /// How often it has been delivered.
    pub(super) count: u8,
    pub(super) state: State,
}

impl Entry {
    pub(super) fn offset(&self, block: i64) -> Offset {
        block * BLOCK_LEN + i64::from(self.slot)
    }

    pub(super) fn is_dead(&self) -> bool {
        matches!(self.state, State::Rejected | State::Exhausted)
    }

    /// Makes the record available at `time`.
    pub(super) fn wait_until(&mut self, time: i64, now: i64) {
        self.holder = 0;
        (self.state, self.time) = if time > now {
            (State::Delayed, time)
        } else {
            (State::Available, 0)
        };
    }

    /// Returns the kind, the count, the time and the key that are stored. Locks are not, because they end with the leader's epoch.
    fn stored(&self) -> (u8, u8, i64, u64) {
        let (kind, time) = match self.state {
            State::Acquired => (ACQUIRED, 0),
            State::Rejected => (REJECTED, 0),
            State::Exhausted => (EXHAUSTED, 0),
            _ => (WAITING, self.time),
        };
        (kind, self.count, time, self.key)
    }
}

pub(super) fn encode(entries: &[Entry]) -> Bytes {
    let mut out = Vec::new();
    for run in entries.chunk_by(|a, b| a.slot + 1 == b.slot && a.stored() == b.stored()) {
        let (kind, count, time, key) = run[0].stored();
        let flags =
            kind | if time == 0 { 0 } else { HAS_TIME } | if key == 0 { 0 } else { HAS_KEY };
        out.extend([run[0].slot, (run.len() - 1) as u8, flags, count]);
        if time != 0 {
            out.put_i64(time);
        }
        if key != 0 {
            out.put_u64(key);
        }
    }
    out.into()
}

/// Returns the entries of a stored block, or `None` if it is malformed. Waiting records are `Delayed`, whatever their time.
pub(super) fn decode(mut bytes: &[u8]) -> Option<Vec<Entry>> {
    let mut entries: Vec<Entry> = Vec::new();
    while !bytes.is_empty() {
        let [first, more, flags, count] = bytes.try_get_u32().ok()?.to_be_bytes();
        let time = if flags & HAS_TIME == 0 {
            0
        } else {
            bytes.try_get_i64().ok()?
        };
        let key = if flags & HAS_KEY == 0 {
            0
        } else {
            bytes.try_get_u64().ok()?
        };
        let state = match flags & KIND {
            WAITING => State::Delayed,
            ACQUIRED => State::Acquired,
            REJECTED => State::Rejected,
            _ => State::Exhausted,
        };
        if entries.last().is_some_and(|last| last.slot >= first) {
            return None;
        }
        let slots = first..=first.checked_add(more)?;
        entries.extend(slots.map(|slot| Entry {
            time,
            key,
            holder: 0,
            slot,
            count,
            state,
        }));
    }
    Some(entries)
}

/// The unfinished records of a partition that are listed at most.
const MAX_LISTED: usize = 600;

/// Lists the first unfinished records in a partition's stored blocks.
pub(crate) fn list_unfinished<'a>(
    partition: i32,
    progress: &ShareProgress,
    blocks: impl Iterator<Item = (i64, &'a [u8])>,
) -> ListedPartition {
    let entries = blocks.flat_map(|(index, bytes)| {
        decode(bytes)
            .into_iter()
            .flatten()
            .map(move |entry| (entry.offset(index), entry))
    });
    let entries =
        entries.filter(|(offset, _)| (progress.start_offset..progress.end_offset).contains(offset));
    let records = entries
        .take(MAX_LISTED)
        .map(|(offset, entry)| ListedRecord {
            offset,
            acquired: entry.state == State::Acquired,
            dead: entry.is_dead(),
            delivery_count: entry.count.into(),
            not_before: entry.time,
        });
    let records = Vec::from_iter(records);
    ListedPartition {
        partition,
        unread_offset: if records.len() < MAX_LISTED {
            progress.end_offset
        } else {
            -1
        },
        records,
    }
}

/// How many records are in each state, in a block or in all blocks.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Counts {
    pub(super) unfinished: u32,
    pub(super) available: u32,
    pub(super) acquired: u32,
    pub(super) delayed: u32,
    pub(super) dead: u32,
}

impl Counts {
    /// Updates the totals for a block whose counts have changed.
    pub(super) fn replace(&mut self, old: Self, new: Self) {
        self.unfinished = self.unfinished - old.unfinished + new.unfinished;
        self.available = self.available - old.available + new.available;
        self.acquired = self.acquired - old.acquired + new.acquired;
        self.delayed = self.delayed - old.delayed + new.delayed;
        self.dead = self.dead - old.dead + new.dead;
    }
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Block {
    /// In the order of their slots.
    pub(super) entries: Vec<Entry>,
    pub(super) counts: Counts,
    /// When the first delayed record becomes available.
    pub(super) next_due: Option<i64>,
    /// When the first lock expires.
    pub(super) next_expiry: Option<i64>,
}

impl Block {
    /// Makes a block of entries that are not finished.
    pub(super) fn new(mut entries: Vec<Entry>) -> Self {
        // One record that stays must not hold the memory of 256.
        if entries.capacity() > 2 * entries.len() {
            entries.shrink_to_fit();
        }
        let mut block = Self::default();
        let earlier = |next: Option<i64>, time: i64| Some(next.map_or(time, |next| next.min(time)));
        for entry in &entries {
            match entry.state {
                State::Available => block.counts.available += 1,
                State::Delayed => {
                    block.counts.delayed += 1;
                    block.next_due = earlier(block.next_due, entry.time);
                }
                State::Acquired => {
                    block.counts.acquired += 1;
                    block.next_expiry = earlier(block.next_expiry, entry.time);
                }
                State::Rejected | State::Exhausted => block.counts.dead += 1,
                State::Blocked | State::Finished => {}
            }
        }
        block.counts.unfinished = entries.len() as u32;
        Self { entries, ..block }
    }
}

/// Encodes a share partition's progress as its coordinator stores it: the version, and the message.
pub(crate) fn encode_progress(progress: &ShareProgress) -> Bytes {
    let mut w = Writer::new();
    w.i16(0);
    progress.encode(&mut w, 0).expect("it has no strings");
    w.into_parts().0
}

/// Returns `None` if the bytes are malformed. No bytes stand for a group that has not started.
pub(crate) fn decode_progress(progress: &Bytes) -> Option<ShareProgress> {
    if progress.is_empty() {
        return Some(ShareProgress::default());
    }
    let mut r = crate::wire::Reader::new(
        progress.clone(),
        progress.len().saturating_mul(64).saturating_add(4096),
    );
    let version = r.i16().ok()?;
    ShareProgress::decode(&mut r, version).ok()
}
