//! Transaction verification (KIP-890): the leader asks the coordinator before it appends a transaction's first batch.
//!
//! A batch can arrive after its transaction has ended. It would open a transaction that the coordinator does not know, and never ends.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::Appender;
use crate::error::ErrorCode;
use crate::ids::{CallId, Epoch, LogId};
use crate::lazy_map::LazyMap;
use crate::log::Log;
use crate::mutant;
use crate::replica::table::ReplicaTable;

/// The verification of one producer.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Verification {
    /// The requests in flight. The end of a transaction makes all of them stale.
    calls: BTreeSet<CallId>,
    result: Option<ErrorCode>,
}

/// The verifications of transactions that are about to write to a partition, by producer id and epoch.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Admissions(LazyMap<(i64, i16), Verification>);

impl Admissions {
    fn result(&self, producer: (i64, i16)) -> Option<ErrorCode> {
        self.0.get(&producer)?.result
    }

    /// Forgets a producer's verifications, which were for the transaction that has ended.
    pub(super) fn on_transaction_ended(&mut self, producer: i64) {
        let all = (producer, i16::MIN)..=(producer, i16::MAX);
        let ended: Vec<(i64, i16)> = self.0.range(all).map(|(&key, _)| key).collect();
        for key in ended {
            self.0.remove(&key);
        }
    }
}

impl ReplicaTable {
    /// Returns true if a producer is about to open a transaction in a log, and the leader has no result from its coordinator.
    pub(crate) fn needs_verification(&self, id: LogId, producer: (i64, i16)) -> bool {
        let is_needed = self.partition(id).leading().is_some_and(|(leader, log)| {
            leader.admissions.result(producer).is_none() && !has_open_transaction(log, producer)
        });
        mutant!(T01NoAdmission => is_needed = false);
        is_needed
    }
}

impl Appender<'_> {
    /// Checks that a batch agrees with its producer's transaction. A transactional batch needs an open or a verified transaction, and
    /// any other batch needs none to be open.
    ///
    /// # Errors
    /// The error code for the producer.
    pub(crate) fn check_transaction(
        &mut self,
        producer: (i64, i16),
        is_transactional: bool,
    ) -> Result<(), ErrorCode> {
        let log = self.partition.log();
        if !is_transactional {
            let is_open = log.is_some_and(|log| log.transactions.is_open(producer.0));
            return (!is_open).then_some(()).ok_or(ErrorCode::InvalidTxnState);
        }
        let is_open = log.is_some_and(|log| has_open_transaction(log, producer));
        let Some(leader) = self.partition.leader_mut().filter(|_| !is_open) else {
            return Ok(());
        };
        let result = leader.admissions.result(producer);
        mutant!(T01NoAdmission => result = Some(ErrorCode::None));
        match result {
            Some(ErrorCode::None) => Ok(()),
            Some(code) => {
                leader.admissions.0.remove(&producer);
                Err(code)
            }
            // The transaction has ended since its verification.
            None => Err(ErrorCode::TransactionAbortable),
        }
    }

    /// Records that `call` asks the coordinator to verify a producer's transaction.
    pub(crate) fn on_verification_sent(&mut self, call: CallId, producer: (i64, i16)) {
        if let Some(leader) = self.partition.leader_mut() {
            let verification = leader.admissions.0.entry(producer).or_default();
            verification.calls.insert(call);
        }
    }

    /// Records the result of `call`, which was sent in `leader_epoch`. It is `None` if no request waits for it any more. The result is
    /// ignored if the leader epoch or the producer's transaction has ended since.
    pub(crate) fn on_verified(
        &mut self,
        call: CallId,
        producer: (i64, i16),
        leader_epoch: Epoch,
        result: Option<ErrorCode>,
    ) {
        let leader = self.partition.leader_mut();
        let Some(leader) = leader.filter(|leader| leader.epoch == leader_epoch) else {
            return;
        };
        let verifications = &mut leader.admissions.0;
        if let Some(verification) = verifications.get_mut(&producer)
            && verification.calls.remove(&call)
        {
            verification.result = result.or(verification.result);
            if verification.result.is_none() && verification.calls.is_empty() {
                verifications.remove(&producer);
            }
        }
    }
}

/// Returns true if a producer has an open transaction in this epoch. One of an earlier epoch has ended, and awaits its marker.
fn has_open_transaction(log: &Log, (producer, epoch): (i64, i16)) -> bool {
    let is_same_epoch = log.producers.epoch(producer) == Some(epoch);
    mutant!(AdmittedByEarlier => is_same_epoch = true);
    log.transactions.is_open(producer) && is_same_epoch
}
