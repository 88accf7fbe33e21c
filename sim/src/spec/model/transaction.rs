//! The transaction coordinator (KIP-98, KIP-360, KIP-890).

use highwater_core::ErrorCode::{self, InvalidProducerEpoch, InvalidTxnState, ProducerFenced};

use super::{Facts, State, Step};
use crate::client::transactions::NOT_IN_TRANSACTION;
use crate::spec::request::{GROUP, Place, Reply, Set, has};

/// Old versions of the requests get the second code.
const FENCED: &[ErrorCode] = &[ProducerFenced, InvalidProducerEpoch];

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(in crate::spec) enum Phase {
    #[default]
    Empty,
    Ongoing,
    Committed,
    Aborted,
    /// The coordinator has aborted the transaction, and raised the epoch.
    Fenced,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(in crate::spec) struct Transaction {
    pub(in crate::spec) producer_id: Option<i64>,
    /// The last epoch that a response had.
    pub(in crate::spec) given: i16,
    /// The epoch that the last new producer got. Lower ones belong to producers that it has fenced.
    first: i16,
    /// The coordinator's epoch.
    epoch: i16,
    /// An InitProducerId without a response has raised the epoch beyond `epoch`.
    is_ahead: bool,
    pub(in crate::spec) phase: Phase,
    /// The places of the last transaction that may not have its marker yet.
    pub(in crate::spec) places: Set,
    /// The epoch in which the last transaction wrote.
    written_in: i16,
}

impl Transaction {
    pub(in crate::spec) fn is_current(&self, epoch: i16) -> bool {
        epoch == self.epoch && !self.is_ahead
    }

    /// Returns whether the last transaction has committed, if it has ended.
    pub(super) fn outcome(&self) -> Option<bool> {
        (self.phase != Phase::Ongoing).then_some(self.phase == Phase::Committed)
    }
}

impl State {
    pub(super) fn init(&self, out: &mut Step<'_>, named: Option<i16>) {
        let old = &self.transaction;
        let is_stale = named.is_some_and(|epoch| !old.is_current(epoch));
        if is_stale {
            out.reject(FENCED, self);
        }
        // A stale epoch of the latest producer may be that of a retry, or of a transaction that has timed out.
        if named.is_some_and(|epoch| epoch < old.first) {
            return;
        }
        let mut next = self.clone();
        if old.phase == Phase::Ongoing {
            next.decide(Phase::Fenced, true);
            // The coordinator can fail between this abort and the new epoch.
            out.next.extend(out.reply.is_none().then(|| next.clone()));
        }
        next.complete();
        match out.reply {
            None => next.transaction.is_ahead = true,
            Some(&Reply::Producer(id, epoch)) if old.producer_id.is_none_or(|it| it == id) => {
                let is_raised = epoch > old.epoch || old.producer_id.is_none();
                let is_repeated = is_stale && old.is_current(epoch) && old.outcome().is_some();
                if !is_raised && !is_repeated {
                    return;
                }
                let new = &mut next.transaction;
                (new.producer_id, new.is_ahead) = (Some(id), false);
                (new.epoch, new.given) = (epoch, epoch);
                new.first = if named.is_none() { epoch } else { old.first };
            }
            Some(_) => return,
        }
        next.transaction.phase = Phase::Empty;
        out.next.push(next);
    }

    pub(super) fn add(&self, out: &mut Step<'_>, epoch: i16, place: Place) {
        if !self.transaction.is_current(epoch) {
            return out.reject(FENCED, self);
        }
        let mut next = self.clone();
        if self.transaction.phase != Phase::Ongoing {
            next.complete();
        }
        let new = &mut next.transaction;
        (new.phase, new.written_in) = (Phase::Ongoing, epoch);
        new.places |= 1 << place;
        out.allow(&Reply::Done, next);
    }

    pub(super) fn end(&self, out: &mut Step<'_>, epoch: i16, commits: bool) {
        let (old, is_v2) = (&self.transaction, out.facts.is_v2);
        let wanted = if commits {
            Phase::Committed
        } else {
            Phase::Aborted
        };
        // In version 2 each end raises the epoch, so a retry has the one before.
        let after = epoch + i16::from(is_v2);
        let may_be_retry = old.is_current(after) && old.phase != Phase::Ongoing;
        let mut next = self.clone();
        if old.is_current(epoch) && old.phase == Phase::Ongoing {
            next.decide(wanted, is_v2);
        } else if old.is_current(epoch) && is_v2 && !commits {
            // The producer cannot know whether a write that failed has begun a transaction.
            next.complete();
            next.decide(wanted, true);
        } else if may_be_retry && old.phase == Phase::Fenced && !commits {
            out.reject(FENCED, self);
        } else if !may_be_retry || old.phase != wanted {
            if !old.is_current(epoch) {
                out.reject(FENCED, self);
            }
            if old.is_current(epoch) || may_be_retry {
                out.reject(&[InvalidTxnState], self);
            }
            return;
        }
        if !is_v2 {
            return out.allow(&Reply::Done, next);
        }
        if out.reply.is_some() {
            next.transaction.given = after;
        }
        out.allow(&Reply::Producer(old.producer_id.unwrap_or(-1), after), next);
    }

    /// Allows the rejection of a write that is not in an ongoing transaction. Returns true if the write may succeed.
    pub(super) fn admits(&self, out: &mut Step<'_>, epoch: i16, place: Place) -> bool {
        let it = &self.transaction;
        let is_open = has(it.places, place) && it.written_in == epoch;
        // In version 2 the broker adds the place, which is a step of its own.
        let is_valid =
            it.is_current(epoch) && (out.facts.is_v2 || is_open && it.outcome().is_none());
        if !is_valid {
            out.reject(NOT_IN_TRANSACTION, self);
        }
        // A late write that arrives before the marker shares the outcome of its transaction.
        is_open
    }

    pub(super) fn drift_transaction(&self, facts: &Facts, next: &mut Vec<Self>) {
        if self.transaction.phase != Phase::Ongoing {
            next.extend(has(self.transaction.places, GROUP).then(|| self.with(Self::mark_group)));
        } else if facts.may_time_out {
            next.push(self.with(|it| it.decide(Phase::Fenced, true)));
        }
    }

    fn decide(&mut self, phase: Phase, raises_epoch: bool) {
        self.transaction.phase = phase;
        self.transaction.epoch += i16::from(raises_epoch);
        for stored in self.logs.iter_mut().flatten().flatten() {
            stored.is_committed.get_or_insert(phase == Phase::Committed);
        }
    }

    /// Writes the remaining markers. The coordinator does so before it begins another transaction or epoch.
    fn complete(&mut self) {
        self.mark_group();
        self.transaction.places = 0;
    }
}
