//! Which transactions may begin to write to a partition (KIP-890). A batch may come late, when its transaction has ended: taken in, it would
//! open one that its coordinator does not know, and that nobody will end. So the coordinator is asked before the first batch of each.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::replicas::Replicas;
use crate::error::ErrorCode;
use crate::ids::{CallId, Epoch, LogId};
use crate::lazy_map::LazyMap;
use crate::log::Log;
use crate::mutant::{self, Mutant};

/// What the coordinator of a producer has said, and has yet to say.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Word {
    /// Questions that are under way. The end of a transaction makes all of them void.
    asked: BTreeSet<CallId>,
    said: Option<ErrorCode>,
}

/// Producers whose transactions are about to begin to write, by id and epoch.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Admissions(LazyMap<(i64, i16), Word>);

/// A producer that wants to write to some partitions in a transaction, and the epochs in which they are led.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Admission {
    pub(crate) producer: i64,
    pub(crate) epoch: i16,
    pub(crate) logs: Vec<(LogId, Epoch)>,
}

impl Replicas {
    /// True if a producer (id and epoch) is about to begin a transaction in a log, and its coordinator has yet to say whether it may.
    pub(crate) fn lacks_word(&self, id: LogId, producer: (i64, i16)) -> bool {
        let leading = self.partition(id).leading();
        leading.is_some_and(|(leader, log)| {
            let word = leader.admissions.0.get(&producer);
            let said = word.and_then(|word| word.said);
            said.is_none() && !writes(log, producer)
        }) && !mutant::is(Mutant::T01NoAdmission)
    }

    /// Whether a producer (id and epoch) may write to a log, as far as transactions are concerned: in one that writes there already, or whose
    /// coordinator has said so, or in none.
    ///
    /// # Errors
    /// Why it may not.
    pub(crate) fn admits(
        &mut self,
        id: LogId,
        producer: (i64, i16),
        in_transaction: bool,
    ) -> Result<(), ErrorCode> {
        let partition = self.partition_mut(id);
        let log = partition.log();
        if !in_transaction {
            // What a producer writes while its transaction is open is part of it.
            let is_open = log.is_some_and(|log| log.transactions.is_open(producer.0));
            return (!is_open).then_some(()).ok_or(ErrorCode::InvalidTxnState);
        }
        let writes = log.is_some_and(|log| writes(log, producer));
        let Some(leader) = partition.leader_mut().filter(|_| !writes) else {
            return Ok(());
        };
        let word = leader.admissions.0.get(&producer);
        match word.and_then(|word| word.said) {
            Some(ErrorCode::None) => Ok(()),
            _ if mutant::is(Mutant::T01NoAdmission) => Ok(()),
            Some(code) => {
                leader.admissions.0.remove(&producer);
                Err(code)
            }
            // It has ended between the coordinator's word and now.
            None => Err(ErrorCode::TransactionAbortable),
        }
    }

    /// The coordinator of a producer is being asked.
    pub(crate) fn ask_admission(&mut self, call: CallId, admission: &Admission) {
        for &(id, _) in &admission.logs {
            if let Some(leader) = self.partition_mut(id).leader_mut() {
                let producer = (admission.producer, admission.epoch);
                let word = leader.admissions.0.entry(producer).or_default();
                word.asked.insert(call);
            }
        }
    }

    /// It has answered for one log, or nobody waits for that any more. Void if a transaction of the producer has ended since, or another
    /// broker has led.
    pub(crate) fn on_admission(
        &mut self,
        call: CallId,
        admission: &Admission,
        (id, epoch): (LogId, Epoch),
        said: Option<ErrorCode>,
    ) {
        let partition = self.partitions.get_mut(id.index());
        let partition = partition.and_then(Option::as_deref_mut);
        let leader = partition.and_then(|partition| partition.leader_mut());
        let Some(leader) = leader.filter(|leader| leader.epoch == epoch) else {
            return;
        };
        let producer = (admission.producer, admission.epoch);
        let words = &mut leader.admissions.0;
        if let Some(word) = words.get_mut(&producer)
            && word.asked.remove(&call)
        {
            word.said = said.or(word.said);
            if word.said.is_none() && word.asked.is_empty() {
                words.remove(&producer);
            }
        }
    }
}

/// True if a producer has a transaction open in a log, in this epoch: that of an earlier one has ended, and its marker is on its way.
fn writes(log: &Log, (producer, epoch): (i64, i16)) -> bool {
    let same = log.producers.epoch(producer) == Some(epoch);
    log.transactions.is_open(producer) && (same || mutant::is(Mutant::AdmittedByEarlier))
}

impl Admissions {
    /// A transaction of a producer has ended: what was said of it is void.
    pub(super) fn end(&mut self, producer: i64) {
        let all = (producer, i16::MIN)..=(producer, i16::MAX);
        let ended: Vec<(i64, i16)> = self.0.range(all).map(|(&key, _)| key).collect();
        for key in ended {
            self.0.remove(&key);
        }
    }
}
