//! Transactions in a log (KIP-98): which are open, how far who wants only what is committed may read, and what they pass over.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::vec::Vec;

use super::Outcomes;
use crate::ids::{Offset, SegmentId};
use crate::mutant;
use crate::read_plan::IndexPiece;
use crate::records::{Header, Marker};

/// Aborted transactions that end in one segment, at most: memory holds them until it is sealed.
const CROWDED: usize = 1 << 16;

/// A transaction that was aborted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Aborted {
    /// Its producer's id.
    pub producer: i64,
    /// Offset of its first record.
    pub first: Offset,
    /// Offset of its marker.
    pub last: Offset,
    /// Where the first transaction began that was open then: those that are aborted later begin no earlier.
    pub stable: Offset,
}

/// Of these, which are in the order of their markers, those with markers from `from` on and below `upto`.
pub fn ending_within(aborted: &[Aborted], from: Offset, upto: Offset) -> &[Aborted] {
    let ended_by = |end| aborted.partition_point(|one| one.last < end);
    &aborted[ended_by(from)..ended_by(upto)]
}

/// A transaction whose marker is in the log, and may still be lost.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Completed {
    producer: i64,
    first: Offset,
    marker: Offset,
}

/// What a log knows of its transactions.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Transactions(
    /// `None` until the first transaction, which most logs never have.
    Option<Box<State>>,
);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct State {
    /// Where the open transaction of a producer begins.
    open: BTreeMap<i64, Offset>,
    /// The same offsets, in order.
    begun: BTreeSet<Offset>,
    /// Where those begin whose markers are not committed yet.
    ending: BTreeSet<Offset>,
    /// In the order of their markers, until those are committed and on stable storage.
    ended: VecDeque<Completed>,
    /// How many of them have markers that are committed.
    committed: usize,
    /// In the order of their markers.
    aborted: Vec<Aborted>,
    /// Where in transaction indexes the others stand that were aborted, in the order of their markers.
    indexed: Vec<IndexPiece>,
    /// There has been a transaction in this log.
    any: bool,
    outcomes: Outcomes,
}

static EMPTY: State = State {
    open: BTreeMap::new(),
    begun: BTreeSet::new(),
    ending: BTreeSet::new(),
    ended: VecDeque::new(),
    committed: 0,
    aborted: Vec::new(),
    indexed: Vec::new(),
    any: false,
    outcomes: Outcomes::EMPTY,
};

impl Transactions {
    fn state(&self) -> &State {
        self.0.as_deref().unwrap_or(&EMPTY)
    }

    fn state_mut(&mut self) -> &mut State {
        self.0.get_or_insert_default()
    }

    /// Takes in a batch that is in the log.
    pub(crate) fn record(&mut self, placed: &Header, marker: Option<Marker>) {
        if !placed.is_transactional() {
            return;
        }
        self.state_mut().any = true;
        // What compaction has emptied begins nothing: its marker may be gone.
        let says_nothing = placed.is_control() || placed.count == 0;
        if placed.count > 0 {
            (self.state_mut().outcomes).on_batch(placed.producer_id, placed.base_offset);
        }
        match marker {
            Some(marker) => self.end(placed, marker.committed),
            None if says_nothing || self.is_open(placed.producer_id) => {}
            None => self.begin(placed.producer_id, placed.base_offset),
        }
    }

    fn begin(&mut self, producer: i64, first: Offset) {
        let state = self.state_mut();
        state.open.insert(producer, first);
        state.begun.insert(first);
    }

    fn end(&mut self, marker: &Header, committed: bool) {
        let state = self.state_mut();
        let (producer, last) = (marker.producer_id, marker.base_offset);
        let Some(first) = state.open.remove(&producer) else {
            return;
        };
        state.begun.remove(&first);
        state.ending.insert(first);
        state.ended.push_back(Completed {
            producer,
            first,
            marker: last,
        });
        if !committed {
            let stable = state.begun.first().copied().unwrap_or(last + 1);
            state.aborted.push(Aborted {
                producer,
                first,
                last,
                stable,
            });
        }
    }

    /// True if a producer has a transaction open.
    pub fn is_open(&self, producer: i64) -> bool {
        self.state().open.contains_key(&producer)
    }

    pub(super) fn open_count(&self) -> usize {
        self.state().open.len()
    }

    /// Where the open transaction of a producer begins.
    pub fn began(&self, producer: i64) -> Option<Offset> {
        self.state().open.get(&producer).copied()
    }

    /// The last stable offset, if the high watermark is `hw`: of everything below it is certain whether it counts, and who wants only what
    /// does reads no further.
    pub fn stable(&self, hw: Offset) -> Offset {
        let state = self.state();
        mutant!(T12StableBeyondFirst => return state.begun.first().map_or(hw, |first| hw.min(first + 1)));
        let ending = state.ending.first();
        mutant!(StableBeforeMarker => ending = None);
        let unsettled = [state.begun.first(), ending];
        unsettled
            .into_iter()
            .flatten()
            .copied()
            .fold(hw, Offset::min)
    }

    /// What lies below `hw` is committed, and what lies below `safe` can neither be cut nor lost.
    pub fn settle(&mut self, hw: Offset, safe: Offset) {
        let Some(state) = &mut self.0 else {
            return;
        };
        while let Some(ended) = state.ended.get(state.committed)
            && ended.marker < hw
        {
            state.ending.remove(&ended.first);
            state.committed += 1;
        }
        while state.committed > 0 && state.ended.front().is_some_and(|one| one.marker < safe) {
            state.ended.pop_front();
            state.committed -= 1;
        }
    }

    /// Forgets what was aborted below an offset, for the records are gone.
    pub(crate) fn forget_aborted(&mut self, upto: Offset) {
        let Some(state) = &mut self.0 else {
            return;
        };
        let gone = state.aborted.partition_point(|one| one.last < upto);
        state.aborted.drain(..gone);
        let gone = state.indexed.partition_point(|piece| piece.last < upto);
        state.indexed.drain(..gone);
        state.outcomes.forget_below(upto);
    }

    /// Transactions that were aborted and have records from `from` on and below `upto`, in the order in which they begin. More may stand in
    /// [`Self::indexed`].
    pub fn aborted(&self, from: Offset, upto: Offset) -> Vec<Aborted> {
        let state = self.state();
        let at = state.aborted.partition_point(|one| one.last < from);
        let mut found = Vec::new();
        for one in &state.aborted[at..] {
            if one.first < upto {
                found.push(*one);
            }
            if one.stable >= upto {
                break;
            }
        }
        found.sort_by_key(|one| one.first);
        found
    }

    /// Where others stand of which the same is true.
    pub fn indexed(&self, from: Offset, upto: Offset) -> Vec<IndexPiece> {
        let state = self.state();
        let at = state.indexed.partition_point(|piece| piece.last < from);
        let mut found = Vec::new();
        for piece in &state.indexed[at..] {
            if piece.first < upto {
                found.push(*piece);
            }
            if piece.stable >= upto {
                break;
            }
        }
        found
    }

    /// The marker of the first that stands in no index.
    pub(super) fn first_unindexed(&self) -> Option<Offset> {
        self.state().aborted.first().map(|one| one.last)
    }

    /// Those with markers from `from` on and below `upto` that stand in no index, in the order of their markers.
    pub(super) fn unindexed(&self, from: Offset, upto: Offset) -> &[Aborted] {
        ending_within(&self.state().aborted, from, upto)
    }

    /// True if a segment that begins at `from`, the last one, holds as many markers of these as it may.
    pub(super) fn crowd(&self, from: Offset) -> bool {
        let state = self.state();
        let first = state.aborted.len().checked_sub(CROWDED);
        first.is_some_and(|at| state.aborted[at].last >= from)
    }

    /// Those with markers from `from` on and below `upto` stand in the index of their segment now.
    pub(super) fn on_indexed(&mut self, from: Offset, upto: Offset, pieces: Vec<IndexPiece>) {
        if self.0.is_none() && pieces.is_empty() {
            return;
        }
        let state = self.state_mut();
        state
            .aborted
            .retain(|one| !(from..upto).contains(&one.last));
        let at = state.indexed.partition_point(|piece| piece.last < from);
        state.indexed.splice(at..at, pieces);
    }

    /// Indexes of these segments go, in which stood what was aborted: it is remembered again.
    pub(super) fn remember(&mut self, gone: &[SegmentId], aborted: &[Aborted]) {
        if self.0.is_none() && aborted.is_empty() {
            return;
        }
        let state = self.state_mut();
        state.indexed.retain(|piece| !gone.contains(&piece.segment));
        state.aborted.extend_from_slice(aborted);
        state.aborted.sort_by_key(|one| one.last);
    }

    /// As it was when the log ended at `end`, for what comes after is taken in again. Of those that were committed meanwhile nothing is said:
    /// that they end is all that will be found of them.
    pub(crate) fn at(&self, end: Offset) -> Self {
        let Some(state) = &self.0 else {
            return Self::default();
        };
        let mut then = Self::default();
        let open = state
            .open
            .iter()
            .map(|(&producer, &first)| (producer, first));
        let ended = state.ended.iter().filter(|one| one.marker >= end);
        let ended = ended.map(|one| (one.producer, one.first));
        let later = state.aborted.partition_point(|one| one.last < end);
        let aborted = state.aborted[later..].iter();
        let aborted = aborted.map(|one| (one.producer, one.first));
        for (producer, first) in open.chain(ended).chain(aborted) {
            if first < end && !then.is_open(producer) {
                then.begin(producer, first);
            }
        }
        let kept = then.state_mut();
        kept.any = state.any;
        kept.outcomes = state.outcomes.at(end);
        kept.aborted = state.aborted[..later].to_vec();
        // These end in segments that are wholly below.
        kept.indexed.clone_from(&state.indexed);
        then
    }

    /// True if there has been a transaction in this log.
    pub(crate) fn are_any(&self) -> bool {
        self.state().any
    }

    /// Producers with open transactions, and where those begin.
    pub(crate) fn open(&self) -> impl Iterator<Item = (i64, Offset)> + '_ {
        self.state()
            .open
            .iter()
            .map(|(&producer, &first)| (producer, first))
    }

    /// Those that were aborted and stand in no index, in the order of their markers.
    pub(crate) fn all_aborted(&self) -> impl Iterator<Item = &Aborted> + '_ {
        self.state().aborted.iter()
    }

    /// Where the others stand, in the order of their markers.
    pub fn all_indexed(&self) -> impl Iterator<Item = &IndexPiece> + '_ {
        self.state().indexed.iter()
    }

    pub(crate) fn outcomes(&self) -> &Outcomes {
        &self.state().outcomes
    }

    pub(crate) fn with_outcomes(mut self, outcomes: Outcomes) -> Self {
        if *self.outcomes() != outcomes {
            self.state_mut().outcomes = outcomes;
        }
        self
    }

    /// Puts back what a checkpoint says.
    pub(crate) fn restore(
        any: bool,
        open: impl Iterator<Item = (i64, Offset)>,
        aborted: Vec<Aborted>,
        indexed: Vec<IndexPiece>,
    ) -> Self {
        let state = State {
            any,
            aborted,
            indexed,
            ..State::default()
        };
        let mut this = Self((state != EMPTY).then(|| Box::new(state)));
        open.for_each(|(producer, first)| this.begin(producer, first));
        this
    }
}

/// Tells which batches of a log belong to aborted transactions. It is shown all of them, in order.
#[derive(Clone, Debug)]
pub struct PassOver {
    /// Those that begin later, the next one last.
    later: Vec<Aborted>,
    /// Where the one ends that a producer is in.
    within: BTreeMap<i64, Offset>,
}

impl PassOver {
    /// `aborted`: in the order in which they begin.
    pub fn new(mut aborted: Vec<Aborted>) -> Self {
        aborted.reverse();
        Self {
            later: aborted,
            within: BTreeMap::new(),
        }
    }

    /// True if the next batch is part of an aborted transaction.
    pub fn is_aborted(&mut self, header: &Header) -> bool {
        let within = self.end(header).is_some_and(|end| header.base_offset < end);
        within && header.is_transactional() && !header.is_control()
    }

    /// True if the next batch is the marker of an aborted transaction.
    pub fn is_marker(&mut self, header: &Header) -> bool {
        self.end(header) == Some(header.base_offset)
    }

    /// Where the last aborted transaction ends that the batch's producer has begun.
    fn end(&mut self, header: &Header) -> Option<Offset> {
        while let Some(next) = self.later.pop_if(|next| next.first <= header.last_offset()) {
            self.within.insert(next.producer, next.last);
        }
        self.within.get(&header.producer_id).copied()
    }
}

#[cfg(test)]
mod tests;
