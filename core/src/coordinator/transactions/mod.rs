//! The transactions of one partition of the transactions topic (KIP-98): which producer writes under a transactional id, and how far its
//! transaction is. What was decided is carried out once it is committed ([`markers`]).

mod markers;
mod records;
mod transaction;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

pub(crate) use markers::{BUMPED, Marking};
pub use transaction::{Phase, Transaction};

use super::{Effects, Machine, TRANSACTIONS_TOPIC};
use crate::config::Config;
use crate::error::ErrorCode;
use crate::ids::{Epoch, LogId};
use crate::mutant::{self, Mutant};
use crate::reader::Owner;
use crate::records::read::StoredRecord;
use crate::records::{Header, Marker};
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::Str;

/// The greatest epoch that a producer is given: one more is left, to fence it.
const LAST_EPOCH: i16 = i16::MAX - 1;

/// There is no new producer id now, and one is needed.
pub(crate) const NO_ID: ErrorCode = ErrorCode::CoordinatorLoadInProgress;

/// A partition that a transaction writes to.
pub(crate) type TopicPartition = (Str, i32);

/// Who speaks of its transaction.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Speaker<'a> {
    /// Its transactional id.
    pub(crate) id: &'a Str,
    pub(crate) producer: i64,
    pub(crate) epoch: i16,
}

/// What the partition's records say.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Transactions {
    /// By transactional id. Boxed: nodes of the tree are half empty, and there may be hundreds of thousands that do nothing.
    pub all: BTreeMap<Str, Box<Transaction>>,
}

impl Transactions {
    /// Gives a producer the right to write under a transactional id, and takes it from the one before (KIP-360). `known`: the producer id and
    /// epoch that it has already; `fresh`: a new producer id, if there is one.
    ///
    /// # Errors
    /// Why it does not have it, or not yet; [`NO_ID`].
    pub(crate) fn init(
        &mut self,
        id: &Str,
        timeout_ms: i32,
        known: Option<(i64, i16)>,
        fresh: impl FnOnce() -> Option<i64>,
        fx: &mut Effects,
    ) -> Result<(i64, i16), ErrorCode> {
        let Some(one) = self.all.get_mut(id) else {
            let id = id.detach();
            let mut one = Transaction::new(fresh().ok_or(NO_ID)?, timeout_ms);
            one.write(&id, fx);
            let given = (one.producer, one.epoch);
            self.all.insert(id, one.into());
            return Ok(given);
        };
        if one.is_ending() {
            if mutant::is(Mutant::T07EpochForEachAttempt) {
                one.epoch = one.epoch.saturating_add(1);
            }
            return Err(ErrorCode::ConcurrentTransactions);
        }
        let is_late = known.is_some_and(|(_, epoch)| epoch != one.epoch) && one.epoch <= LAST_EPOCH;
        let is_another = known.is_some_and(|(producer, epoch)| !one.is_or_was(producer, epoch));
        // Who writes in its next epoch has heard of it, and what comes late must not end that.
        if is_another || is_late && one.phase == Phase::Ongoing {
            return Err(ErrorCode::ProducerFenced);
        }
        if one.phase == Phase::Ongoing {
            // Whoever began it is never heard again. The one who asks comes again once it has ended.
            one.fence(id, fx);
            return Err(ErrorCode::ConcurrentTransactions);
        }
        // It may have been given the next epoch, and not have heard of it.
        if !is_late {
            if one.epoch >= LAST_EPOCH {
                one.become_another(fresh().ok_or(NO_ID)?);
            } else {
                one.epoch += 1;
            }
            one.before = known.map(|(_, epoch)| epoch);
            // Whoever was here before another came is told nothing.
            one.previous = one.previous.filter(|_| known.is_some());
        }
        if !mutant::is(Mutant::TimeoutOfFormer) {
            one.timeout_ms = timeout_ms;
        }
        (one.phase, one.started) = (Phase::Empty, None);
        one.write(id, fx);
        Ok((one.producer, one.epoch))
    }

    /// The transaction of who speaks of it.
    fn of(&mut self, who: Speaker<'_>) -> Result<&mut Transaction, ErrorCode> {
        let one = self.all.get_mut(who.id);
        let one = one.ok_or(ErrorCode::InvalidProducerIdMapping)?;
        if one.producer != who.producer {
            return Err(if one.is_next(who.producer, who.epoch) {
                ErrorCode::ConcurrentTransactions
            } else {
                ErrorCode::InvalidProducerIdMapping
            });
        }
        let is_former = who.epoch < one.epoch && mutant::is(Mutant::FencedSpeaks);
        let is_later = who.epoch > one.epoch && mutant::is(Mutant::T06LaterEpochSpeaks);
        if who.epoch == one.epoch || is_former || is_later {
            Ok(one)
        } else {
            Err(ErrorCode::ProducerFenced)
        }
    }

    /// A transaction writes to these partitions from now on.
    ///
    /// # Errors
    /// Why it does not.
    pub(crate) fn add(
        &mut self,
        who: Speaker<'_>,
        places: BTreeSet<TopicPartition>,
        fx: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let one = self.of(who)?;
        if one.is_ending() {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        if one.phase == Phase::Ongoing && places.is_subset(&one.places) {
            return Ok(());
        }
        one.add(who.id, places, fx)
    }

    /// Whether a transaction writes to a partition (KIP-890): what comes late must not open one that nobody will end.
    pub(crate) fn writes_to(&mut self, who: Speaker<'_>, place: &TopicPartition) -> ErrorCode {
        match self.of(who) {
            Err(code) => code,
            Ok(one) if one.is_ending() => ErrorCode::ConcurrentTransactions,
            Ok(one) if one.phase == Phase::Ongoing && one.places.contains(place) => ErrorCode::None,
            Ok(_) => ErrorCode::TransactionAbortable,
        }
    }

    /// A transaction is to end. That is decided once it is committed.
    ///
    /// # Errors
    /// Why it does not end so.
    pub(crate) fn end(
        &mut self,
        who: Speaker<'_>,
        commit: bool,
        fx: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let one = self.of(who)?;
        match (one.phase, commit) {
            (Phase::Ongoing, _) => {
                one.decide(who.id, commit, false, fx);
                Ok(())
            }
            // It has not heard that it has ended.
            (Phase::CompleteCommit, true) | (Phase::CompleteAbort, false) => Ok(()),
            (Phase::PrepareCommit, true) | (Phase::PrepareAbort, false) => {
                Err(ErrorCode::ConcurrentTransactions)
            }
            _ => Err(ErrorCode::InvalidTxnState),
        }
    }

    /// The same for who goes on in another epoch after each transaction (KIP-890): who that is then. There need not be one to abort.
    ///
    /// # Errors
    /// Why it does not end so; [`NO_ID`].
    pub(crate) fn end_and_go_on(
        &mut self,
        who: Speaker<'_>,
        commit: bool,
        fresh: impl FnOnce() -> Option<i64>,
        fx: &mut Effects,
    ) -> Result<(i64, i16), ErrorCode> {
        let one = self.all.get_mut(who.id);
        let one = one.ok_or(ErrorCode::InvalidProducerIdMapping)?;
        if one.is_next(who.producer, who.epoch) {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        let has_ended = one.has_gone_on(who.producer, who.epoch);
        if one.producer != who.producer && !has_ended {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        if one.epoch != who.epoch && !has_ended {
            return Err(ErrorCode::ProducerFenced);
        }
        match (one.phase, commit) {
            (Phase::Ongoing | Phase::Empty, _) if has_ended => Err(ErrorCode::ProducerFenced),
            (Phase::Ongoing, _) => one.end(who.id, commit, fresh, fx),
            (Phase::PrepareCommit, true) | (Phase::PrepareAbort, false) => {
                Err(ErrorCode::ConcurrentTransactions)
            }
            // It has not heard that it has ended.
            (Phase::CompleteCommit, true) | (Phase::CompleteAbort, false) if has_ended => {
                if one.epoch > LAST_EPOCH {
                    // It took too long, and was fenced in the last epoch.
                    one.become_another(fresh().ok_or(NO_ID)?);
                    one.write(who.id, fx);
                }
                Ok(one.goes_on_as())
            }
            (Phase::Empty | Phase::CompleteCommit | Phase::CompleteAbort, false) if !has_ended => {
                one.end(who.id, false, fresh, fx)
            }
            // It took too long, and was fenced. Clients can go on after that, and not after a state that makes no sense (KAFKA-20785).
            (Phase::PrepareAbort | Phase::CompleteAbort, true) if has_ended => {
                Err(ErrorCode::ProducerFenced)
            }
            _ => Err(ErrorCode::InvalidTxnState),
        }
    }

    /// The end of a transaction is written in these partitions. Once it is in all of them, another can begin.
    fn marked(&mut self, id: &Str, places: &[TopicPartition], fx: &mut Effects) {
        let one = self.all.get_mut(id);
        if let Some(one) = one.filter(|one| one.is_ending()) {
            places.iter().for_each(|place| {
                one.places.remove(place);
            });
            if one.places.is_empty() || !places.is_empty() && mutant::is(Mutant::OneMarkerIsAll) {
                one.complete(id, fx);
            }
        }
    }

    /// It is to be looked, from now on, whether ids have expired.
    fn await_expiry(config: &Config, fx: &mut Effects) {
        let every = Duration::from_millis(config.transactional_id_check_ms.into());
        fx.arm(TimerId::Expiry(fx.log), every);
    }

    /// Forgets ids under which nobody has written for long (`transactional.id.expiration.ms`).
    fn expire(&mut self, config: &Config, fx: &mut Effects) {
        let since = fx
            .wall
            .0
            .saturating_sub(config.transactional_id_expiration_ms);
        let is_over = |one: &Transaction| {
            one.phase != Phase::Ongoing && !one.is_ending() && one.updated.0 < since
        };
        self.all.retain(|id, one| {
            let is_over = is_over(one);
            if is_over {
                fx.records.push(records::deletion(id, fx.wall));
            }
            !is_over
        });
    }
}

impl Machine for Transactions {
    const TOPIC: Str = TRANSACTIONS_TOPIC;
    const NAMELESS: Option<ErrorCode> = Some(ErrorCode::InvalidRequest);

    fn replay(&mut self, _: &Header, record: &StoredRecord) {
        match records::read(record) {
            Some((id, Some(one))) => {
                self.all.insert(id, one.into());
            }
            Some((id, None)) => {
                self.all.remove(&id);
            }
            None => {}
        }
    }

    /// No transaction writes here.
    fn on_marker(&mut self, _: i64, _: Marker) {}

    fn loaded(&mut self, turn: &Turn<'_>, fx: &mut Effects) {
        for (id, one) in &self.all {
            if one.is_ending() && !mutant::is(Mutant::DecidedNotCarriedOn) {
                fx.awaited.push(id.clone());
            } else if one.phase == Phase::Ongoing && !mutant::is(Mutant::NoTimeoutAfterLoad) {
                one.await_end(id, fx);
            }
        }
        Self::await_expiry(turn.config, fx);
    }

    fn on_timer(&mut self, config: &Config, timer: &TimerId, fx: &mut Effects) {
        match timer {
            TimerId::Expiry(_) => {
                self.expire(config, fx);
                Self::await_expiry(config, fx);
            }
            TimerId::Transaction { id, .. } => {
                let one = self.all.get_mut(id);
                if let Some(one) = one.filter(|one| one.phase == Phase::Ongoing) {
                    one.fence(id, fx);
                }
            }
            TimerId::Markers { id, .. } => fx.awaited.push(id.clone()),
            _ => {}
        }
    }

    fn timers(&self, log: LogId) -> Vec<TimerId> {
        let of_one = |id: &Str| {
            [
                TimerId::Transaction {
                    log,
                    id: id.clone(),
                },
                TimerId::Markers {
                    log,
                    id: id.clone(),
                },
            ]
        };
        let mut timers: Vec<TimerId> = self.all.keys().flat_map(of_one).collect();
        timers.push(TimerId::Expiry(log));
        timers
    }

    /// Nobody waits but for the log.
    fn reader(epoch: Epoch) -> Owner {
        Owner::Transactions(epoch)
    }

    fn strays(&self, said: &Self) -> Option<Str> {
        let written = |of: &Self, id: &Str| of.all.get(id).map(|one| one.as_written());
        let mut ids = self.all.keys().chain(said.all.keys());
        ids.find(|id| written(self, id) != written(said, id))
            .cloned()
    }
}

#[cfg(test)]
mod tests;
