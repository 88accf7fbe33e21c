//! The delivery state of one share group in one partition.
//!
//! Only unfinished records take memory. A record below [`Deliveries::end`] without an entry has been accepted, archived or filtered
//! out, so a record that is held or delayed does not limit how far the group gets behind it.
//!
//! | State | Left by | For |
//! | --- | --- | --- |
//! | blocked | the previous record of its key finishing | delayed or available |
//! | delayed | its time | available |
//! | available | a fetch | acquired |
//! | acquired | accept | finished |
//! | acquired | release, lock expiry, or the session's end | delayed or available; dead at the delivery limit |
//! | acquired | reject | dead |
//! | dead | the commit of its dead letter, or at once if the group has no dead letter topic | finished |

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::ops::{Range, RangeInclusive};

use bytes::Bytes;

use super::block;
use super::block::{BLOCK_LEN, Block, Counts, Entry, State};
use crate::error::ErrorCode;
use crate::ids::Offset;
use crate::mutant;
use crate::turn::Holder;
use crate::wire::generated::ShareProgress;
use crate::wire::generated::share_fetch_response::AcquiredRecords;

/// The unfinished records that one group may have in one partition, and the blocks that they may be spread over. At either limit, the
/// leader reads no further until some finish.
const MAX_UNFINISHED: u32 = 2_000_000;
const MAX_BLOCKS: usize = 65_536;

/// The memory of an entry, of an entry's key, and of a block with its indexes. Each includes the coordinator's copy.
const ENTRY_BYTES: usize = 36;
const KEY_BYTES: usize = 48;
const BLOCK_BYTES: usize = 400;

/// The work of adding or removing a record's key, in the units of [`super::budget`].
const KEY_WORK: usize = 12;

/// The group configs that decide what happens to a record.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Policy {
    /// `share.record.lock.duration.ms`.
    pub lock_ms: i64,
    /// `share.partition.max.record.locks`.
    pub max_locks: u32,
    /// `share.delivery.count.limit`.
    pub delivery_limit: u8,
    /// `share.retry.backoff.ms`.
    pub backoff_ms: i64,
    /// `share.retry.backoff.max.ms`.
    pub max_backoff_ms: i64,
    /// The group has a dead letter topic.
    pub has_dead_letters: bool,
}

/// The two clocks, in milliseconds.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Clocks {
    /// Times locks.
    pub mono: i64,
    /// Times delays, which must survive a restart.
    pub wall: i64,
}

/// A record that the leader has read from the log for the first time.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Admitted {
    /// Its offset.
    pub offset: Offset,
    /// Its earliest delivery on the wall clock.
    pub not_before: i64,
    /// The hash of its key, or 0 if it need not wait for other records.
    pub key: u64,
}

/// What a member says about a record. The numbers are the protocol's.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[allow(missing_docs, reason = "the names are the protocol's")]
pub enum AckType {
    /// The offset has no record.
    Gap = 0,
    Accept = 1,
    Release = 2,
    Reject = 3,
    Renew = 4,
}

/// A record whose dead letter has yet to be written.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct DeadRecord {
    /// Its offset.
    pub offset: Offset,
    /// How often it was delivered.
    pub delivery_count: u8,
    /// A member rejected it. Otherwise it reached the delivery limit.
    pub is_rejected: bool,
}

/// The delivery state of one share group in one partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Deliveries {
    end: Offset,
    blocks: BTreeMap<i64, Block>,
    counts: Counts,
    /// The blocks with available records, and those with dead records.
    available: BTreeSet<i64>,
    dead: BTreeSet<i64>,
    /// The blocks by [`Block::next_due`], and by [`Block::next_expiry`].
    due: BTreeSet<(i64, i64)>,
    expiries: BTreeSet<(i64, i64)>,
    /// The unfinished records that have a key. All but the first of each key are blocked.
    keys: BTreeSet<(u64, Offset)>,
    /// The blocks that differ from the stored ones.
    dirty: BTreeSet<i64>,
    redeliveries: i64,
    dead_letters: i64,
    /// The size of the latest delivery after which deliveries shrink.
    last_full_delivery: usize,
    /// Until the start is chosen: the time of the group's subscription, and the log end at that time.
    pub(super) subscribed_at: Option<i64>,
    pub(super) subscription_offset: Option<Offset>,
}

impl Deliveries {
    /// Sets where a group that has read nothing yet starts.
    pub fn start_at(&mut self, offset: Offset) {
        (self.end, self.subscribed_at, self.subscription_offset) = (offset, None, None);
    }

    /// Rebuilds the state from what the coordinator has stored. Returns `None` if a block is malformed.
    ///
    /// Blocks are written before the progress, so a failover can leave entries beyond its end. They are dropped, and read again.
    pub fn load<'a>(
        progress: &ShareProgress,
        blocks: impl Iterator<Item = (i64, &'a [u8])>,
        policy: &Policy,
        now: Clocks,
    ) -> Option<Self> {
        let mut loaded = Self::resume(progress);
        for block in blocks {
            loaded.load_block(block, progress.start_offset, policy, now, &mut 0)?;
        }
        Some(loaded)
    }

    /// Returns the state before any of its stored blocks is loaded.
    pub(super) fn resume(progress: &ShareProgress) -> Self {
        Self {
            redeliveries: progress.redeliveries,
            dead_letters: progress.dead_letters,
            end: progress.end_offset,
            subscribed_at: Some(progress.subscribed_at).filter(|time| *time >= 0),
            subscription_offset: Some(progress.subscription_offset).filter(|offset| *offset >= 0),
            ..Self::default()
        }
    }

    /// Adds the next stored block, without its records below `start`, and subtracts its cost from `work`.
    pub(super) fn load_block(
        &mut self,
        (index, bytes): (i64, &[u8]),
        start: Offset,
        policy: &Policy,
        now: Clocks,
        work: &mut usize,
    ) -> Option<()> {
        let mut entries =
            block::decode(bytes).filter(|_| (0..i64::MAX / BLOCK_LEN).contains(&index))?;
        let stored = entries.len();
        entries.retain(|entry| (start..self.end).contains(&entry.offset(index)));
        if entries.len() < stored {
            self.dirty.insert(index);
        }
        for entry in &mut entries {
            if entry.state == State::Acquired {
                // The response may never have left the previous leader, so this must not be the last delivery.
                entry.count = entry.count.min(policy.delivery_limit.saturating_sub(1));
            }
            mutant!(ShareDelayLostOnLoad => entry.time = 0);
            self.enqueue(entry, index, now);
        }
        *work = work.saturating_sub(block_work(&entries));
        self.edit(index, now, |block| *block = entries);
        Some(())
    }

    /// Returns how far into `offsets` the blocks can be removed with `work`, and subtracts their cost.
    pub(super) fn slice_end(&self, offsets: Range<Offset>, work: &mut usize) -> Offset {
        for (index, block) in self.blocks.range(block_indexes(&offsets)) {
            if *work == 0 {
                return index * BLOCK_LEN;
            }
            *work = work.saturating_sub(2 * block_work(&block.entries));
        }
        offsets.end
    }

    /// Returns an estimate of the bytes that the state takes.
    pub(super) fn memory(&self) -> usize {
        self.counts.unfinished as usize * ENTRY_BYTES
            + self.keys.len() * KEY_BYTES
            + self.blocks.len() * BLOCK_BYTES
    }

    /// Takes the index of keys out of a state that is being dropped.
    pub(super) fn take_keys(&mut self) -> BTreeSet<(u64, Offset)> {
        core::mem::take(&mut self.keys)
    }

    pub(super) fn unfinished(&self) -> u32 {
        self.counts.unfinished
    }

    pub(super) fn delayed(&self) -> u32 {
        self.counts.delayed
    }

    /// Returns the number of records that wait for an earlier record of their key.
    pub(super) fn blocked(&self) -> usize {
        let Counts {
            unfinished,
            available,
            acquired,
            delayed,
            dead,
        } = self.counts;
        (unfinished - available - acquired - delayed - dead) as usize
    }

    /// Returns true if a member has a record, or can get one.
    pub(super) fn has_work(&self) -> bool {
        self.counts.acquired > 0 || self.counts.available > 0
    }

    /// Returns true if an available record has failed before, and gets no delivery after its next.
    pub(super) fn is_last_delivery(&self, offset: Offset, policy: &Policy) -> bool {
        (self.entries(offset..offset + 1)).any(|(_, entry)| is_last(entry.count, policy))
    }

    /// Returns the first offset that has not been read from the log.
    pub fn end(&self) -> Offset {
        self.end
    }

    /// Returns the offset of the oldest unfinished record, or [`Self::end`].
    pub fn start(&self) -> Offset {
        self.entries(0..self.end)
            .next()
            .map_or(self.end, |(offset, _)| offset)
    }

    /// Returns true if no more records can be admitted.
    pub fn is_full(&self) -> bool {
        self.counts.unfinished >= MAX_UNFINISHED || self.blocks.len() >= MAX_BLOCKS
    }

    /// Returns the number of locked records.
    pub fn in_flight(&self) -> u32 {
        self.counts.acquired
    }

    /// Returns what is stored beside the blocks.
    pub fn progress(&self) -> ShareProgress {
        ShareProgress {
            start_offset: self.start(),
            end_offset: self.end,
            unfinished: self.counts.unfinished as i32,
            in_flight: self.counts.acquired as i32,
            delayed: self.counts.delayed as i32,
            pending_dead_letters: self.counts.dead as i32,
            redeliveries: self.redeliveries,
            dead_letters: self.dead_letters,
            subscribed_at: self.subscribed_at.unwrap_or(-1),
            subscription_offset: self.subscription_offset.unwrap_or(-1),
        }
    }

    /// Returns the number of blocks that have changed since [`Self::take_dirty`].
    pub fn dirty_blocks(&self) -> usize {
        self.dirty.len()
    }

    /// Returns the blocks that have changed, encoded. A block without unfinished records is empty.
    pub fn take_dirty(&mut self) -> Vec<(i64, Bytes)> {
        let encoded = |index| {
            self.blocks
                .get(&index)
                .map_or_else(Bytes::new, |block| block::encode(&block.entries))
        };
        core::mem::take(&mut self.dirty)
            .into_iter()
            .map(|index| (index, encoded(index)))
            .collect()
    }

    /// Marks blocks as changed again, because their write may have failed.
    pub fn mark_dirty(&mut self, blocks: impl IntoIterator<Item = i64>) {
        self.dirty.extend(blocks);
    }

    /// Adds the group's records from [`Self::end`] up to `end`, in offset order. Other offsets in between count as finished. It stops
    /// early if the state becomes full.
    pub fn admit(&mut self, records: impl Iterator<Item = Admitted>, end: Offset, now: Clocks) {
        let mut records = records.peekable();
        while let Some(first) = records.peek().map(|record| record.offset) {
            if self.is_full() {
                self.end = first;
                return;
            }
            let index = first / BLOCK_LEN;
            let mut new = Vec::with_capacity(BLOCK_LEN as usize);
            while let Some(record) = records.next_if(|record| record.offset / BLOCK_LEN == index) {
                let slot = (record.offset % BLOCK_LEN) as u8;
                let mut entry = Entry {
                    time: record.not_before,
                    key: record.key,
                    holder: 0,
                    slot,
                    count: 0,
                    state: State::Delayed,
                };
                self.enqueue(&mut entry, index, now);
                new.push(entry);
            }
            self.dirty.insert(index);
            self.edit(index, now, |entries| {
                entries.reserve_exact(new.len());
                entries.append(&mut new);
            });
        }
        self.end = self.end.max(end);
    }

    /// Decides the first state of a record that is new or has been loaded. All earlier records are known.
    fn enqueue(&mut self, entry: &mut Entry, index: i64, now: Clocks) {
        let (key, offset) = (entry.key, entry.offset(index));
        let is_blocked = key != 0 && self.keys.range((key, 0)..(key, offset)).next().is_some();
        if key != 0 {
            self.keys.insert((key, offset));
        }
        if entry.is_dead() {
            return;
        }
        entry.wait_until(entry.time, now.wall);
        mutant!(ShareKeyOvertakes => is_blocked = false);
        if is_blocked {
            entry.state = State::Blocked;
        }
    }

    /// Returns the available offsets in a range, and their delivery counts.
    pub fn available(&self, range: Range<Offset>) -> impl Iterator<Item = (Offset, u8)> + '_ {
        let indexes = self.available.range(block_indexes(&range));
        let entries = indexes.flat_map(|&index| {
            self.blocks[&index]
                .entries
                .iter()
                .map(move |entry| (entry.offset(index), entry))
        });
        entries
            .filter(move |(offset, entry)| {
                entry.state == State::Available && range.contains(offset)
            })
            .map(|(offset, entry)| (offset, entry.count))
    }

    /// Locks up to `max` available records in `range` for `holder`.
    pub fn acquire(
        &mut self,
        holder: Holder,
        range: Range<Offset>,
        max: u32,
        policy: &Policy,
        now: Clocks,
    ) -> Vec<AcquiredRecords> {
        let max = max.min(policy.max_locks.saturating_sub(self.counts.acquired));
        let Some(last) = self.last_to_acquire(range.clone(), max as usize, policy) else {
            return Vec::new();
        };
        let mut acquired: Vec<AcquiredRecords> = Vec::new();
        let mut redeliveries = 0;
        self.change(range.start..last + 1, now, |offset, entry| {
            if entry.state != State::Available {
                return false;
            }
            redeliveries += i64::from(entry.count > 0);
            entry.count = entry.count.saturating_add(1);
            let delivery_count = entry.count.into();
            match acquired.last_mut() {
                Some(run)
                    if run.last_offset + 1 == offset && run.delivery_count == delivery_count =>
                {
                    run.last_offset = offset
                }
                _ => acquired.push(AcquiredRecords {
                    first_offset: offset,
                    last_offset: offset,
                    delivery_count,
                }),
            }
            mutant!(ShareLockIgnored => return true);
            (entry.state, entry.holder, entry.time) =
                (State::Acquired, holder, now.mono + policy.lock_ms);
            true
        });
        self.redeliveries += redeliveries;
        if (acquired.iter()).any(|run| run.delivery_count == i16::from(shrink_threshold(policy))) {
            self.last_full_delivery = (acquired.iter())
                .map(|run| (run.last_offset - run.first_offset + 1) as usize)
                .sum();
        }
        acquired
    }

    /// Returns the last offset that a fetch gets.
    ///
    /// A record that crashes its consumer would take the rest of its fetch to the delivery limit too. So from half of the limit on,
    /// each delivery has half as many records, and the last delivery has one.
    fn last_to_acquire(&self, range: Range<Offset>, max: usize, policy: &Policy) -> Option<Offset> {
        let threshold = shrink_threshold(policy);
        let candidates = || self.available(range.clone()).take(max);
        let (first, count) = candidates().next()?;
        let last = if is_last(count, policy) {
            None
        } else if count < threshold {
            candidates()
                .take_while(|(_, count)| *count < threshold && !is_last(*count, policy))
                .last()
        } else {
            let alike = || candidates().take_while(|(_, other)| *other == count);
            let full = self.last_full_delivery.max(alike().count());
            alike()
                .take(
                    full.checked_shr((count - threshold + 1).into())
                        .unwrap_or(0),
                )
                .last()
        };
        Some(last.map_or(first, |(offset, _)| offset))
    }

    /// Takes back records that were acquired but never sent.
    pub fn cancel(&mut self, holder: Holder, acquired: &[AcquiredRecords], now: Clocks) {
        let mut redeliveries = 0;
        for run in acquired {
            self.change(run.first_offset..run.last_offset + 1, now, |_, entry| {
                let is_held = is_held(entry, holder);
                if is_held {
                    entry.count -= 1;
                    redeliveries += i64::from(entry.count > 0);
                    entry.wait_until(0, now.wall);
                }
                is_held
            });
        }
        self.redeliveries -= redeliveries;
    }

    /// Applies all of a member's acknowledgements, or none. The ranges are in order and do not overlap.
    ///
    /// # Errors
    /// `INVALID_RECORD_STATE` if the member does not hold one of the records.
    pub fn acknowledge(
        &mut self,
        holder: Holder,
        acks: &[(Range<Offset>, AckType)],
        policy: &Policy,
        now: Clocks,
    ) -> Result<(), ErrorCode> {
        for (range, kind) in acks {
            let held = self.entries(range.clone()).try_fold(0, |held, (_, entry)| {
                is_held(entry, holder).then_some(held + 1)
            });
            // A client may report a gap for offsets that it was not given.
            if held.is_none_or(|held| held != range.end - range.start && *kind != AckType::Gap) {
                return Err(ErrorCode::InvalidRecordState);
            }
        }
        for (range, kind) in acks {
            self.change(range.clone(), now, |_, entry| {
                match kind {
                    AckType::Gap | AckType::Accept => entry.state = State::Finished,
                    AckType::Release => retry(entry, true, policy, now),
                    AckType::Reject => give_up(entry, State::Rejected, policy),
                    AckType::Renew => entry.time = now.mono + policy.lock_ms,
                }
                *kind != AckType::Renew
            });
        }
        Ok(())
    }

    /// Releases all records of a session that has ended. After a first delivery they do not back off, because the member may only have
    /// been restarted.
    pub fn release_all(&mut self, holder: Holder, policy: &Policy, now: Clocks) {
        mutant!(ShareReleaseStopsAtOtherMember => {
            let mut has_stopped = false;
            for index in Vec::from_iter(self.expiries.iter().map(|(_, index)| *index)) {
                self.change(offsets_of(index), now, |_, entry| {
                    let is_held = is_held(entry, holder) && !has_stopped;
                    has_stopped |= entry.state == State::Acquired && !is_held;
                    if is_held {
                        retry(entry, entry.count > 1, policy, now);
                    }
                    is_held
                });
            }
            return;
        });
        for index in Vec::from_iter(self.expiries.iter().map(|(_, index)| *index)) {
            self.change(offsets_of(index), now, |_, entry| {
                let is_held = is_held(entry, holder);
                if is_held {
                    retry(entry, entry.count > 1, policy, now);
                }
                is_held
            });
        }
    }

    /// Returns the milliseconds until [`Self::on_time`] has work.
    pub fn next_timeout(&self, now: Clocks) -> Option<i64> {
        let expiry = self
            .expiries
            .first()
            .map(|(time, _)| time.saturating_sub(now.mono));
        let due = self
            .due
            .first()
            .map(|(time, _)| time.saturating_sub(now.wall));
        expiry.into_iter().chain(due).min()
    }

    /// Ends the locks and the delays whose time has come.
    pub fn on_time(&mut self, policy: &Policy, now: Clocks) {
        let mut work = usize::MAX;
        self.on_time_within(policy, now, &mut work);
    }

    /// As [`Self::on_time`], but ends only as many delays as `work` allows.
    pub(super) fn on_time_within(&mut self, policy: &Policy, now: Clocks, work: &mut usize) {
        while let Some(&(_, index)) = self.expiries.first().filter(|(time, _)| *time <= now.mono) {
            self.change(offsets_of(index), now, |_, entry| {
                let has_expired = entry.state == State::Acquired && entry.time <= now.mono;
                if has_expired {
                    retry(entry, true, policy, now);
                }
                has_expired
            });
        }
        while let Some(&(_, index)) = self
            .due
            .first()
            .filter(|(time, _)| *time <= now.wall && *work > 0)
        {
            *work = work.saturating_sub(BLOCK_LEN as usize / 2);
            self.change(offsets_of(index), now, |_, entry| {
                if entry.state == State::Delayed {
                    entry.wait_until(entry.time, now.wall);
                }
                false
            });
        }
    }

    /// Returns the records from `from` on that wait for their dead letters.
    pub fn dead(&self, from: Offset) -> impl Iterator<Item = DeadRecord> + '_ {
        let indexes = self.dead.range(from / BLOCK_LEN..);
        let entries = indexes.flat_map(|&index| self.entries(offsets_of(index)));
        entries
            .filter(move |(offset, entry)| entry.is_dead() && *offset >= from)
            .map(|(offset, entry)| DeadRecord {
                offset,
                delivery_count: entry.count,
                is_rejected: entry.state == State::Rejected,
            })
    }

    /// Archives the dead records at these offsets, which are in order. `has_dead_letters` says that those are committed.
    pub fn archive(&mut self, offsets: &[Offset], has_dead_letters: bool, now: Clocks) {
        for run in offsets.chunk_by(|a, b| a + 1 == *b) {
            self.finish_where(run[0]..run[run.len() - 1] + 1, now, Entry::is_dead);
        }
        if has_dead_letters {
            self.dead_letters += offsets.len() as i64;
        }
    }

    /// Forgets the records that the log does not have, and returns how many unfinished records were among them. A dead record below the
    /// log stays, because a dead letter without a copy can still be written. So does a locked one, because its member is still
    /// processing it, and the next record of its key must wait.
    pub fn limit_to(&mut self, log: Range<Offset>, now: Clocks) -> u32 {
        let before = self.counts.unfinished;
        for (gone, is_below) in [(0..log.start, true), (log.end..self.end, false)] {
            self.finish_where(gone, now, |entry| {
                !(is_below && (entry.is_dead() || entry.state == State::Acquired))
            });
        }
        self.end = self.end.min(log.end).max(log.start);
        before - self.counts.unfinished
    }

    /// Forgets the waiting records at offsets that have no record for the group, such as those that compaction has emptied.
    pub fn forget_compacted(&mut self, range: Range<Offset>, now: Clocks) {
        self.finish_where(range, now, |entry| {
            !entry.is_dead() && entry.state != State::Acquired
        });
    }

    fn finish_where(
        &mut self,
        range: Range<Offset>,
        now: Clocks,
        is_finished: impl Fn(&Entry) -> bool,
    ) {
        if !self
            .entries(range.clone())
            .any(|(_, entry)| is_finished(entry))
        {
            return;
        }
        self.change(range, now, |_, entry| {
            let is_finished = is_finished(entry);
            if is_finished {
                entry.state = State::Finished;
            }
            is_finished
        });
    }

    fn entries(&self, range: Range<Offset>) -> impl Iterator<Item = (Offset, &Entry)> {
        let blocks = self.blocks.range(block_indexes(&range));
        blocks.flat_map(move |(&index, block)| {
            let within = &block.entries[positions(&block.entries, index, &range)];
            within.iter().map(move |entry| (entry.offset(index), entry))
        })
    }

    /// Calls `change` on each entry in a range. It returns true if its change must be stored.
    fn change(
        &mut self,
        range: Range<Offset>,
        now: Clocks,
        mut change: impl FnMut(Offset, &mut Entry) -> bool,
    ) {
        if range.is_empty() {
            return;
        }
        for index in Vec::from_iter(
            self.blocks
                .range(block_indexes(&range))
                .map(|(index, _)| *index),
        ) {
            let mut is_dirty = false;
            self.edit(index, now, |entries| {
                let within = positions(entries, index, &range);
                for entry in &mut entries[within] {
                    is_dirty |= change(entry.offset(index), entry);
                }
            });
            if is_dirty {
                self.dirty.insert(index);
            }
        }
    }

    /// Changes a block, removes its finished records, and updates everything that is derived from it.
    fn edit(&mut self, index: i64, now: Clocks, edit: impl FnOnce(&mut Vec<Entry>)) {
        let mut old = self.blocks.remove(&index).unwrap_or_default();
        let mut entries = core::mem::take(&mut old.entries);
        edit(&mut entries);
        let mut finished_keys = Vec::new();
        entries.retain(|entry| {
            if entry.state == State::Finished && self.keys.remove(&(entry.key, entry.offset(index)))
            {
                finished_keys.push(entry.key);
            }
            entry.state != State::Finished
        });
        let new = Block::new(entries);
        self.counts.replace(old.counts, new.counts);
        for (set, count) in [
            (&mut self.available, new.counts.available),
            (&mut self.dead, new.counts.dead),
        ] {
            _ = if count > 0 {
                set.insert(index)
            } else {
                set.remove(&index)
            };
        }
        for (set, old, new) in [
            (&mut self.due, old.next_due, new.next_due),
            (&mut self.expiries, old.next_expiry, new.next_expiry),
        ] {
            if let Some(time) = old {
                set.remove(&(time, index));
            }
            set.extend(new.map(|time| (time, index)));
        }
        if !new.entries.is_empty() {
            self.blocks.insert(index, new);
        }
        self.unblock_first(&finished_keys, now);
    }

    /// Unblocks the first record of each key, with one edit of each block.
    fn unblock_first(&mut self, keys: &[u64], now: Clocks) {
        let first = |key: &u64| Some(self.keys.range((*key, 0)..=(*key, Offset::MAX)).next()?.1);
        let mut offsets = Vec::from_iter(keys.iter().filter_map(first));
        offsets.sort_unstable();
        for own in offsets.chunk_by(|a, b| a / BLOCK_LEN == b / BLOCK_LEN) {
            self.change(own[0]..own[own.len() - 1] + 1, now, |offset, entry| {
                if entry.state == State::Blocked && own.binary_search(&offset).is_ok() {
                    entry.wait_until(entry.time, now.wall);
                }
                false
            });
        }
    }
}

/// Returns the delivery count from which deliveries shrink, as in Kafka.
fn shrink_threshold(policy: &Policy) -> u8 {
    policy.delivery_limit.div_ceil(2).max(2)
}

fn is_last(count: u8, policy: &Policy) -> bool {
    count > 0 && count >= policy.delivery_limit.saturating_sub(1)
}

fn block_work(entries: &[Entry]) -> usize {
    32 + entries.len() + entries.iter().filter(|entry| entry.key != 0).count() * KEY_WORK
}

fn is_held(entry: &Entry, holder: Holder) -> bool {
    entry.state == State::Acquired && entry.holder == holder
}

/// Ends a delivery that did not finish the record.
fn retry(entry: &mut Entry, backs_off: bool, policy: &Policy, now: Clocks) {
    if entry.count >= policy.delivery_limit {
        return give_up(entry, State::Exhausted, policy);
    }
    let factor = 1i64 << entry.count.saturating_sub(1).min(62);
    let backoff = policy
        .backoff_ms
        .saturating_mul(factor)
        .min(policy.max_backoff_ms);
    entry.wait_until(
        if backs_off {
            now.wall.saturating_add(backoff)
        } else {
            0
        },
        now.wall,
    );
}

fn give_up(entry: &mut Entry, dead: State, policy: &Policy) {
    let is_kept = policy.has_dead_letters;
    mutant!(ShareArchivedWithoutDeadLetter => is_kept = false);
    (entry.state, entry.holder, entry.time) = (if is_kept { dead } else { State::Finished }, 0, 0);
}

fn offsets_of(index: i64) -> Range<Offset> {
    index * BLOCK_LEN..(index + 1) * BLOCK_LEN
}

fn block_indexes(range: &Range<Offset>) -> RangeInclusive<i64> {
    range.start / BLOCK_LEN..=range.end.saturating_sub(1).max(range.start) / BLOCK_LEN
}

/// Returns the positions of a block's entries whose offsets are in `range`.
fn positions(entries: &[Entry], index: i64, range: &Range<Offset>) -> Range<usize> {
    let below = |end: Offset| entries.partition_point(|entry| entry.offset(index) < end);
    below(range.start)..below(range.end.max(range.start))
}
