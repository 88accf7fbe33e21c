//! What a produce waits for: a mark for each batch. There may be very many, so none is looked at but those that something happens to.

use alloc::vec::Vec;
use core::ops::Range;

use super::park::Mark;
use crate::ids::LogId;
use crate::mutant;

/// A batch of a parked produce.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Slot {
    /// What is waited for.
    pub(crate) mark: Mark,
    /// Place in the response: topic, partition.
    pub(crate) place: (usize, usize),
    /// This broker has stored what was appended: only others are waited for.
    pub(crate) stored: bool,
    /// Still waited for.
    pub(crate) open: bool,
}

/// The batches of a parked produce, by their marks.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Slots {
    all: Vec<Slot>,
    /// How many are open.
    open: usize,
    /// How many of these are not stored here.
    unstored: usize,
}

impl Slots {
    /// All of these are waited for.
    pub(crate) fn new(mut all: Vec<Slot>) -> Self {
        all.sort_unstable_by_key(|slot| (slot.mark, slot.place));
        Self {
            open: all.iter().filter(|slot| slot.open).count(),
            unstored: all.iter().filter(|slot| slot.open && !slot.stored).count(),
            all,
        }
    }

    /// What is still waited for.
    pub(super) fn marks(&self) -> impl Iterator<Item = Mark> + '_ {
        let open = self.all.iter().filter(|slot| slot.open);
        open.map(|slot| slot.mark)
    }

    /// True if nothing is waited for any more.
    pub(super) fn are_done(&self) -> bool {
        let are_done = self.open == 0;
        mutant!(ParkAnySlot => are_done = are_done || self.open < self.all.len());
        are_done
    }

    /// True if all that is still waited for is stored on this broker.
    pub(crate) fn wait_for_others(&self) -> bool {
        self.unstored == 0
    }

    /// This broker has stored what has this mark; true if that is news.
    pub(super) fn store(&mut self, mark: Mark) -> bool {
        let mut news = false;
        for at in self.at(mark) {
            let slot = &mut self.all[at];
            if !slot.stored {
                self.unstored -= usize::from(slot.open);
                slot.stored = true;
                news = true;
            }
        }
        news
    }

    /// What has this mark is waited for no more.
    pub(super) fn reach(&mut self, mark: Mark) {
        for at in self.at(mark) {
            self.close(at);
        }
    }

    /// Nothing of `log` is waited for any more, or nothing at all: what was.
    pub(super) fn give_up(&mut self, log: Option<LogId>) -> Vec<Slot> {
        let all = match log {
            Some(log) => self.range(|mark| mark.log < log, |mark| mark.log <= log),
            None => 0..self.all.len(),
        };
        let open: Vec<usize> = all.filter(|&at| self.all[at].open).collect();
        open.into_iter().map(|at| self.close(at)).collect()
    }

    fn close(&mut self, at: usize) -> Slot {
        let slot = &mut self.all[at];
        if slot.open {
            self.open -= 1;
            self.unstored -= usize::from(!slot.stored);
            slot.open = false;
        }
        *slot
    }

    fn at(&self, mark: Mark) -> Range<usize> {
        self.range(|other| other < mark, |other| other <= mark)
    }

    /// Those whose marks are not `before` something, and still `within` it.
    fn range(&self, before: impl Fn(Mark) -> bool, within: impl Fn(Mark) -> bool) -> Range<usize> {
        let first = self.all.partition_point(|slot| before(slot.mark));
        let count = self.all[first..]
            .iter()
            .take_while(|slot| within(slot.mark));
        first..first + count.count()
    }
}
