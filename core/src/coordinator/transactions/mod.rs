//! The transactions of one partition of the transactions topic (KIP-98): which producer writes under a transactional id, and how far its
//! transaction is. [`commit`] ends a transaction.

mod commit;
mod last_commit;
mod overlap;
mod records;
mod transaction;

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use super::{Effects, Machine};
use crate::config::Config;
use crate::error::ErrorCode;
use crate::ids::{Epoch, LogId};
use crate::mutant;
use crate::names::TRANSACTIONS_TOPIC;
use crate::records::read::StoredRecord;
use crate::records::{Header, Marker};
use crate::time::TimerId;
use crate::turn::{Owner, Turn};
use crate::wire::Str;

pub(crate) use commit::BUMPED;
pub use transaction::{Phase, Transaction};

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
    /// epoch that it has already; `fresh`: a new producer id, if there is one. A new instance gets that in place of an id below
    /// `min_producer`, whose next epochs a partition may have seen before a recovery.
    ///
    /// # Errors
    /// Why it does not have it, or not yet; [`NO_ID`].
    pub(crate) fn init(
        &mut self,
        id: &Str,
        min_producer: i64,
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
            mutant!(T07EpochForEachAttempt => one.epoch = one.epoch.saturating_add(1));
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
            if one.epoch >= LAST_EPOCH || known.is_none() && one.producer < min_producer {
                one.become_another(fresh().ok_or(NO_ID)?);
            } else {
                one.epoch += 1;
            }
            one.before = known.map(|(_, epoch)| epoch);
            // Whoever was here before another came is told nothing.
            one.previous = one.previous.filter(|_| known.is_some());
        }
        one.timeout_ms = timeout_ms;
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
        mutant!(FencedSpeaks => who = Speaker { epoch: who.epoch.max(one.epoch), ..who });
        mutant!(T06LaterEpochSpeaks => who = Speaker { epoch: who.epoch.min(one.epoch), ..who });
        if who.epoch == one.epoch {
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
        // Partitions that the transaction already has are written again, so that the response waits for the ISR. A deposed coordinator
        // would otherwise take the first request of the producer's next transaction for a retry, and let its records into this one.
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

    /// It is to be looked, from now on, whether ids have expired.
    fn await_expiry(config: &Config, fx: &mut Effects) {
        let every = Duration::from_millis(config.transactional_id_check_ms.into());
        fx.arm(TimerId::Expiry(fx.log), every);
    }

    /// Forgets ids under which nobody has written for long (`transactional.id.expiration.ms`).
    fn expire(&mut self, config: &Config, fx: &mut Effects) {
        let since = fx
            .expiry_time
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
            Some((id, Some(mut one))) => {
                if let Some(earlier) = self.all.get_mut(&id) {
                    one.last_commit
                        .inherit(core::mem::take(&mut earlier.last_commit));
                }
                one.track_commit();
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
            let is_ending = one.is_ending();
            mutant!(DecidedNotCarriedOn => is_ending = false);
            let is_ongoing = one.phase == Phase::Ongoing;
            mutant!(NoTimeoutAfterLoad => is_ongoing = false);
            if is_ending {
                fx.awaited.push(id.clone());
            } else if is_ongoing {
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
