//! openraft's log storage: the state is in memory, and every change of it leaves as a store. A change is
//! acknowledged once its store and all before it were answered: as what a crash leaves is a prefix, a store that
//! was answered early says nothing yet.

mod history;

use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::fmt::Debug;
use std::io;
use std::ops::{Bound, RangeBounds};
use std::rc::Rc;
use std::time::Duration;

use highwater_core::{BrokerId, mutant};
use openraft::EntryPayload;
use openraft::async_runtime::{Oneshot as _, OneshotSender as _};
use openraft::storage::{IOFlushed, LogState, RaftLogReader, RaftLogStorage};

use crate::codec::Snapshot;
use crate::config::{RaftConfig, Start};
use crate::history::Stamps;
use crate::journal::{self, Record, Saved};
use crate::membership::Roster;
use crate::output::{Effect, Outbox, Ticket};
use crate::promise::Promise;
use crate::runtime::{Closed, Executor, Instant, Oneshot, Receiver, Sender};
use crate::types::{Entry, LogId, Proposal, Types, Vote};

/// The fsyncs of a rewrite: the new file, its directory, and the appends that are written with it.
const REWRITE_FSYNCS: u32 = 3;

/// The journal as openraft, the state machine and the peer share it.
#[derive(Clone)]
pub(crate) struct Journal(Rc<RefCell<State>>);

struct State {
    saved: Saved,
    /// `saved.roster()`, which would otherwise search the log.
    roster: Roster,
    next_ticket: u64,
    /// Stores that are not acknowledged yet, in order.
    in_flight: VecDeque<InFlight>,
    /// A vote is being stored: openraft does nothing else before that has ended.
    votes: bool,
    /// The last vote that was stored and how long that took, until it is taken.
    stored_vote: Option<(Vote, Duration)>,
    /// When a store last completed.
    progressed: Option<Instant>,
    /// The longest that a store may take.
    patience: Duration,
    /// Bytes of commands in a frame, more or less.
    frame_bytes: usize,
    /// From where entries were to be sent that are purged.
    missed: BTreeSet<u64>,
    outbox: Outbox,
    me: BrokerId,
    /// This process's number in the stamps of its terms.
    process: u64,
    /// The wall clock's time at the start of the process, in milliseconds.
    started: (Instant, i64),
    /// The stamp of this node's own term, until the feature level allows storing it.
    unstored: Stamps,
    /// The last entry that this process has applied.
    applied: Option<LogId>,
}

struct InFlight {
    ticket: Ticket,
    since: Instant,
    is_rewrite: bool,
    answered: bool,
    waiter: Waiter,
}

/// Who waits for a store.
enum Waiter {
    Nobody,
    Entries(IOFlushed<Types>),
    Task(Sender<()>),
}

impl Journal {
    pub(crate) fn new(saved: Saved, config: &RaftConfig, start: Start, outbox: Outbox) -> Self {
        Self(Rc::new(RefCell::new(State {
            roster: saved.roster(),
            saved,
            next_ticket: 0,
            in_flight: VecDeque::new(),
            votes: false,
            stored_vote: None,
            progressed: None,
            patience: config.store_patience,
            frame_bytes: config.frame_bytes,
            missed: BTreeSet::new(),
            outbox,
            me: config.id,
            process: config.seed,
            started: (start.mono.into(), start.wall_ms),
            unstored: Stamps::new(),
            applied: None,
        })))
    }

    /// True, once, if the entries from `index` on were to be sent, and are purged.
    pub(crate) fn has_missed(&self, index: u64) -> bool {
        self.0.borrow_mut().missed.remove(&index)
    }

    /// Whether a store takes longer than it may.
    pub(crate) fn stands_still(&self) -> bool {
        let now = Executor::current().now();
        self.stands_still_at().is_some_and(|at| at <= now)
    }

    /// Whether a vote is being stored.
    pub(crate) fn votes(&self) -> bool {
        self.0.borrow().votes
    }

    /// Returns the last vote that was stored and how long that took, once.
    pub(crate) fn take_stored_vote(&self) -> Option<(Vote, Duration)> {
        self.0.borrow_mut().stored_vote.take()
    }

    pub(crate) fn vote(&self) -> Option<Vote> {
        self.0.borrow().saved.vote
    }

    /// Returns when the journal counts as stalled, unless a store completes first. Time in the queue behind another
    /// store does not count.
    pub(crate) fn stands_still_at(&self) -> Option<Instant> {
        let state = self.0.borrow();
        let issued = state.in_flight.front()?.since;
        let started = state.progressed.map_or(issued, |at| at.max(issued));
        let has_rewrite = state.in_flight.iter().any(|store| store.is_rewrite);
        let fsyncs = if has_rewrite { REWRITE_FSYNCS } else { 1 };
        Some(started + state.patience * fsyncs)
    }

    pub(crate) fn snapshot(&self) -> Option<Snapshot> {
        self.0.borrow().saved.snapshot.clone()
    }

    /// Returns the latest membership in the log, committed or not.
    pub(crate) fn roster(&self) -> Roster {
        self.0.borrow().roster.clone()
    }

    /// Returns true once this node has stored a vote or an entry.
    pub(crate) fn is_founded(&self) -> bool {
        self.0.borrow().saved.is_founded()
    }

    /// Returns the index up to which to purge, so that the log keeps at most `bytes` of the commands up to `snapshot`.
    pub(crate) fn purge_point(&self, snapshot: u64, bytes: usize) -> Option<u64> {
        let (state, mut kept) = (self.0.borrow(), 0);
        let mut entries = state.saved.log.range(..=snapshot).rev();
        entries.find_map(|(&index, entry)| {
            if let EntryPayload::Normal(Proposal(command)) = &entry.payload {
                kept += command.weight();
            }
            (kept > bytes).then_some(index)
        })
    }

    /// The end of the log.
    pub(crate) fn last(&self) -> Option<LogId> {
        self.0.borrow().saved.last()
    }

    /// What this voter may promise.
    pub(crate) fn may(&self) -> Promise {
        self.0.borrow().saved.promise
    }

    /// Whether this journal took the place of a damaged one, and nobody has told yet what that bound the voter to.
    pub(crate) fn has_forgotten(&self) -> bool {
        let saved = &self.0.borrow().saved;
        saved.is_second && saved.promise == Promise::Nothing
    }

    /// From now on this is what the voter may promise. Whatever rests on it is stored after it. The answer comes when it is
    /// stored.
    pub(crate) fn promise(&self, promise: Promise) -> io::Result<Receiver<()>> {
        let (done, stored) = Oneshot::channel();
        self.store(vec![Record::Promise(promise)], Waiter::Task(done))?;
        Ok(stored)
    }

    fn store(&self, records: Vec<Record>, waiter: Waiter) -> io::Result<()> {
        let bytes = journal::encode(&records).map_err(io::Error::other)?;
        let mut state = self.0.borrow_mut();
        let changes_roster = records.iter().any(|record| match record {
            Record::Entry(entry) => matches!(entry.payload, EntryPayload::Membership(_)),
            _ => matches!(record, Record::Truncate(_)),
        });
        for record in records {
            state.saved.apply(record);
        }
        if changes_roster {
            state.roster = state.saved.roster();
        }
        let ticket = state.issue(waiter, false);
        state.outbox.push(Effect::Store(ticket, bytes));
        Ok(())
    }

    /// Replaces the journal by one that begins with `snapshot`. The answer comes when it is stored.
    pub(crate) fn rewrite(&self, snapshot: Snapshot) -> io::Result<Receiver<()>> {
        let (done, stored) = Oneshot::channel();
        let mut state = self.0.borrow_mut();
        state.saved.apply(Record::Snapshot(snapshot));
        state.roster = state.saved.roster();
        let bytes = journal::encode(&state.saved.rewritten()).map_err(io::Error::other)?;
        let ticket = state.issue(Waiter::Task(done), true);
        state.outbox.push(Effect::Rewrite(ticket, bytes));
        Ok(stored)
    }

    /// A store was answered.
    ///
    /// # Panics
    /// If there was no such store, or if it was answered before: the driver has lost count.
    pub(crate) fn stored(&self, ticket: Ticket, now: Instant) {
        let mut state = self.0.borrow_mut();
        let mut in_flight = state.in_flight.iter();
        let at = in_flight.position(|store| store.ticket == ticket && !store.answered);
        let at = at.expect("a store is answered once");
        state.in_flight[at].answered = true;
        mutant!(F24AnswerOvertakes => state.in_flight.swap(0, at));
        while state.in_flight.front().is_some_and(|store| store.answered) {
            state.progressed = Some(now);
            let first = state.in_flight.pop_front();
            match first.map_or(Waiter::Nobody, |store| store.waiter) {
                Waiter::Nobody => {}
                Waiter::Entries(flushed) => flushed.io_completed(Ok(())),
                // Who no longer waits need not know.
                Waiter::Task(task) => drop(task.send(())),
            }
        }
    }
}

impl State {
    fn issue(&mut self, waiter: Waiter, is_rewrite: bool) -> Ticket {
        let ticket = Ticket(self.next_ticket);
        self.next_ticket += 1;
        self.in_flight.push_back(InFlight {
            ticket,
            since: Executor::current().now(),
            is_rewrite,
            answered: false,
            waiter,
        });
        ticket
    }
}

/// Waits for a store.
pub(crate) async fn until(stored: Receiver<()>) -> io::Result<()> {
    stored
        .await
        .map_err(|Closed| io::Error::other("the Raft voter has stopped"))
}

impl RaftLogReader<Types> for Journal {
    async fn try_get_log_entries<RB: RangeBounds<u64> + Clone + Debug>(
        &mut self,
        range: RB,
    ) -> io::Result<Vec<Entry>> {
        let from = match range.start_bound() {
            Bound::Included(&index) => index,
            Bound::Excluded(&index) => index + 1,
            Bound::Unbounded => 0,
        };
        let state = self.0.borrow();
        let entries = state.saved.log.range(from..).map(|(_, entry)| entry);
        Ok(entries
            .take_while(|entry| range.contains(&entry.log_id.index))
            .cloned()
            .collect())
    }

    /// No more at a time than a frame should hold, but one at least; none if the first is purged.
    async fn limited_get_log_entries(&mut self, start: u64, end: u64) -> io::Result<Vec<Entry>> {
        let mut entries = self.try_get_log_entries(start..end).await?;
        let is_purged = entries
            .first()
            .is_none_or(|first| first.log_id.index != start);
        mutant!(SendBehindPurge => is_purged = false);
        if is_purged {
            self.0.borrow_mut().missed.insert(start);
            return Ok(Vec::new());
        }
        let (mut bytes, most) = (0, self.0.borrow().frame_bytes);
        let fit = entries.iter().take_while(|entry| {
            let fits = bytes < most;
            if let EntryPayload::Normal(Proposal(command)) = &entry.payload {
                bytes += command.weight();
            }
            fits
        });
        let fit = fit.count();
        entries.truncate(fit);
        Ok(entries)
    }

    async fn read_vote(&mut self) -> io::Result<Option<Vote>> {
        Ok(self.vote())
    }
}

impl RaftLogStorage<Types> for Journal {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let state = self.0.borrow();
        Ok(LogState {
            last_purged_log_id: state.saved.purged,
            last_log_id: state.saved.last(),
        })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &Vote) -> io::Result<()> {
        let (done, stored) = Oneshot::channel();
        self.store(vec![Record::Vote(*vote)], Waiter::Task(done))?;
        mutant!(F07VoteBeforeStore => return Ok(()));
        self.0.borrow_mut().votes = true;
        let began = Executor::current().now();
        let stored = until(stored).await;
        let mut state = self.0.borrow_mut();
        state.votes = false;
        state.stored_vote = Some((*vote, Executor::current().now() - began));
        stored
    }

    async fn append<I>(&mut self, entries: I, flushed: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = Entry>,
    {
        let entries = Vec::from_iter(entries);
        let stamp = entries.first().and_then(|first| self.stamp_own_term(first));
        let records = stamp
            .into_iter()
            .chain(entries.into_iter().map(Record::Entry))
            .collect();
        mutant!(F07EntryBeforeStore => {
            self.store(records, Waiter::Nobody)?;
            flushed.io_completed(Ok(()));
            return Ok(());
        });
        self.store(records, Waiter::Entries(flushed))
    }

    async fn truncate_after(&mut self, last: Option<LogId>) -> io::Result<()> {
        // Nobody need wait: what is appended next is stored after it.
        let from = last.map_or(0, |last| last.index + 1);
        // Below feature level 4, nothing else notices a fork.
        if self.0.borrow().applied.is_some_and(|id| id.index >= from) {
            return Err(io::Error::other(
                "the leader lacks metadata that this node has applied; see docs/disaster-recovery.md#a-node-ran-on-an-old-copy",
            ));
        }
        self.store(vec![Record::Truncate(from)], Waiter::Nobody)
    }

    async fn purge(&mut self, upto: LogId) -> io::Result<()> {
        if self.0.borrow().saved.purged >= Some(upto) {
            return Ok(());
        }
        // The snapshot that makes these entries superfluous is stored before it.
        self.store(vec![Record::Purge(upto)], Waiter::Nobody)
    }
}

#[cfg(test)]
mod tests;
