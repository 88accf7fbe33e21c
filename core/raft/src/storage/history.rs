//! What the journal knows of the log's history: see [`crate::history`].

use std::io;

use highwater_core::BrokerId;
use highwater_core::metadata::TAGGED_FIELDS_METADATA_VERSION;
use openraft::EntryPayload;
use openraft::async_runtime::Oneshot as _;

use super::{Journal, State, Waiter};
use crate::history::{History, Stamp, Stamps};
use crate::journal::Record;
use crate::runtime::{Executor, Oneshot, Receiver};
use crate::types::{Entry, LogId, node};

impl State {
    fn history_of(&self, end: LogId) -> History {
        let mut known = self.saved.stamps.clone();
        known.extend(&self.unstored);
        History::of(end, &known)
    }
}

impl Journal {
    pub(crate) fn process(&self) -> u64 {
        self.0.borrow().process
    }

    /// Returns the latest entry that the journal records as committed. There is one from feature level 4 on.
    pub(crate) fn committed(&self) -> Option<LogId> {
        self.0.borrow().saved.committed
    }

    /// Returns true if the log, committed or not, has not reached feature level 4.
    pub(crate) fn predates_histories(&self) -> bool {
        let saved = &self.0.borrow().saved;
        saved.committed.is_none()
            && saved.latest_image().metadata_version() < TAGGED_FIELDS_METADATA_VERSION
    }

    pub(crate) fn on_applied(&self, id: LogId) {
        self.0.borrow_mut().applied = Some(id);
    }

    pub(crate) fn history_of(&self, end: LogId) -> History {
        self.0.borrow().history_of(end)
    }

    /// Returns the history of the term that this process leads. It includes the entries that the term has yet to get.
    ///
    /// A leader whose log predates histories has none to show, so no follower that asks for one follows it.
    pub(crate) fn leader_history(&self, term: u64) -> Option<History> {
        if self.predates_histories() {
            return None;
        }
        let history = self.history_of(LogId::new_term_index(term, i64::MAX as u64 - 1));
        (history.stamps.get(&term)?.process == self.process()).then_some(history)
    }

    /// Stamps a term if `entry` is the blank one with which this node begins to lead it. Returns the record to store before the entry.
    pub(super) fn stamp_own_term(&self, entry: &Entry) -> Option<Record> {
        let state = &mut *self.0.borrow_mut();
        let (leader, previous) = (*state.saved.vote?.leader_id(), state.saved.last()?);
        let is_own = matches!(entry.payload, EntryPayload::Blank)
            && (leader.term, leader.voted_for) == (entry.log_id.leader_id.term, node(state.me))
            && previous.leader_id.term < leader.term;
        if !is_own {
            return None;
        }
        let (started, started_ms) = state.started;
        let stamp = Stamp {
            process: state.process,
            elected_ms: started_ms + (Executor::current().now() - started).as_millis() as i64,
            previous,
            committed_index: state
                .saved
                .committed
                .max(state.applied)
                .map_or(0, |id| id.index),
        };
        let stamps = Stamps::from([(leader.term, stamp)]);
        if state.saved.committed.is_some() {
            return Some(Record::History(None, stamps));
        }
        state.unstored = stamps;
        None
    }

    /// Records that an entry is committed. Nothing waits for that, because a crash only loses the latest evidence.
    pub(crate) fn store_committed(&self, id: LogId) -> io::Result<()> {
        let stamps = std::mem::take(&mut self.0.borrow_mut().unstored);
        self.store(vec![Record::History(Some(id), stamps)], Waiter::Nobody)
    }

    /// Stores the stamps of a leader's history, before any of its entries.
    pub(crate) fn adopt(&self, mut stamps: Stamps) -> io::Result<()> {
        stamps.retain(|term, stamp| self.0.borrow().saved.stamps.get(term) != Some(stamp));
        match stamps.is_empty() {
            true => Ok(()),
            false => self.store(vec![Record::History(None, stamps)], Waiter::Nobody),
        }
    }

    /// Returns true once another node has proved that this history went back in time.
    pub(crate) fn has_gone_back(&self) -> bool {
        self.0.borrow().saved.fork_witness.is_some()
    }

    /// Records that proof. The answer comes when it is stored.
    pub(crate) fn store_fork(&self, witness: BrokerId) -> io::Result<Receiver<()>> {
        let (done, stored) = Oneshot::channel();
        self.store(vec![Record::Fork(witness)], Waiter::Task(done))?;
        Ok(stored)
    }
}
