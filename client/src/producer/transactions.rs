//! The state machine of a transactional producer. The control task sends its requests.

use std::collections::VecDeque;

use highwater_core::ErrorCode;
use tokio::sync::oneshot;

use super::state::State;
use crate::background::{Waiter, stopped};
use crate::commit::Committed;
use crate::consumer::GroupMetadata;
use crate::error::Error;

pub(super) enum Phase {
    /// No transaction is open.
    Ready,
    Open,
    /// An operation of the transaction failed with this error.
    MustAbort(String),
    /// A commit waits for the transaction's records and offsets. An abort is still possible.
    Flushing,
    /// EndTxn is to be sent, once no request of the transaction is in flight.
    Ending {
        commit: bool,
    },
    /// The result waits here for a caller, so that a cancelled commit or abort can be repeated.
    Ended {
        commit: bool,
        result: Result<(), Error>,
    },
    /// The outcome of the commit is unknown.
    CommitFailed,
}

/// Offsets that wait to be added to the transaction.
pub(super) struct Offsets {
    pub(super) offsets: Committed,
    pub(super) group: GroupMetadata,
    pub(super) reply: oneshot::Sender<Result<(), Error>>,
}

pub(super) struct Transactions {
    pub(super) id: String,
    pub(super) phase: Phase,
    /// Counts the transactions, so that a slow call of one clone cannot affect a later transaction.
    number: u64,
    /// True if the next transaction must not use the current epoch. A failed batch leaves its partition's sequence number unknown.
    /// A request that got no response could arrive during the next transaction and, say, commit half of it (KAFKA-17754).
    pub(super) needs_epoch: bool,
    pub(super) is_epoch_requested: bool,
    pub(super) epoch_error: Option<Error>,
    pub(super) offsets: VecDeque<Offsets>,
}

impl Transactions {
    pub(super) fn new(id: &str) -> Self {
        Self {
            id: id.to_owned(),
            phase: Phase::Ready,
            number: 0,
            needs_epoch: true,
            is_epoch_requested: false,
            epoch_error: None,
            offsets: VecDeque::new(),
        }
    }

    pub(super) fn on_stop(&mut self, has_failed_records: bool) {
        self.offsets.clear();
        if std::mem::take(&mut self.is_epoch_requested) {
            self.epoch_error = Some(stopped());
        }
        self.needs_epoch = true;
        match self.phase {
            // The transaction can continue on another runtime.
            Phase::Open if !has_failed_records => {}
            Phase::Open | Phase::Flushing => self.phase = Phase::MustAbort(stopped().to_string()),
            Phase::Ending { commit } => {
                let result = Err(stopped());
                self.phase = Phase::Ended { commit, result };
            }
            _ => {}
        }
    }

    /// Returns the error for an operation that the phase does not allow.
    fn misuse(&self, operation: &str) -> Error {
        let why = match &self.phase {
            Phase::Ready => "no transaction is open: call begin_transaction first",
            Phase::Open => "a transaction is already open: commit or abort it first",
            Phase::MustAbort(cause) => &format!(
                "an operation of the transaction failed ({cause}): call abort_transaction, and if that fails too, create a new producer"
            ),
            Phase::Flushing
            | Phase::Ending { commit: true }
            | Phase::Ended { commit: true, .. } => {
                "a commit has begun: call commit_transaction for its outcome"
            }
            Phase::Ending { commit: false } | Phase::Ended { commit: false, .. } => {
                "an abort has begun: call abort_transaction for its outcome"
            }
            Phase::CommitFailed => {
                "the last commit failed: call commit_transaction again, or create a new producer and rewind the consumer"
            }
        };
        invalid_state(operation, why)
    }
}

fn invalid_state(operation: &str, why: &str) -> Error {
    Error::refused(operation, ErrorCode::InvalidTxnState.code(), Some(why))
}

fn end_operation(commit: bool) -> &'static str {
    match commit {
        true => "commit_transaction",
        false => "abort_transaction",
    }
}

impl State {
    pub(super) fn transactions(&mut self, operation: &str) -> Result<&mut Transactions, Error> {
        let why = "the producer is not transactional: create it with KafkaProducer::transactional";
        let transactions = self.transactions.as_mut();
        transactions.ok_or_else(|| invalid_state(operation, why))
    }

    /// Returns the number of the open transaction, or `None` if the producer is not transactional.
    pub(super) fn open_transaction(&self, operation: &str) -> Result<Option<u64>, Error> {
        match &self.transactions {
            None => Ok(None),
            Some(open) if matches!(open.phase, Phase::Open) => Ok(Some(open.number)),
            Some(other) => Err(other.misuse(operation)),
        }
    }

    /// Fails unless the transaction that [`Self::open_transaction`] has returned is still open.
    pub(super) fn expect_transaction(&self, number: Option<u64>) -> Result<(), Error> {
        if self.open_transaction("send")? == number {
            return Ok(());
        }
        let why = "the transaction ended before it could take the records or offsets";
        Err(invalid_state("send", why))
    }

    pub(super) fn is_current_transaction(&self, number: u64) -> bool {
        self.transactions.as_ref().map(|one| one.number) == Some(number)
    }

    /// A check for `Monitor::wait` that succeeds once the epoch is fit for a new transaction. With `begin`, it then opens one.
    pub(super) fn poll_epoch(
        &mut self,
        begin: bool,
        waiter: &mut Waiter,
    ) -> Option<Result<(), Error>> {
        let transactions = match self.transactions("begin_transaction") {
            Ok(transactions) => transactions,
            Err(error) => return Some(Err(error)),
        };
        if !matches!(transactions.phase, Phase::Ready) {
            return Some(Err(transactions.misuse("begin_transaction")));
        }
        if let Some(error) = transactions.epoch_error.take() {
            return Some(Err(error));
        }
        if transactions.needs_epoch {
            if !std::mem::replace(&mut transactions.is_epoch_requested, true) {
                waiter.notify();
            }
            return None;
        }
        if begin {
            transactions.phase = Phase::Open;
            transactions.number += 1;
            // `flush` must not report the records of an aborted transaction.
            self.failures.last = None;
        }
        Some(Ok(()))
    }

    /// Starts a commit or an abort, unless it has begun already. Returns the transaction's number.
    pub(super) fn start_end(&mut self, commit: bool) -> Result<u64, Error> {
        let end = self.start_flush();
        let is_flushed = self.is_flushed(end);
        let transactions = self.transactions(end_operation(commit))?;
        match (&transactions.phase, commit) {
            (Phase::Open | Phase::Flushing, true) => transactions.phase = Phase::Flushing,
            (Phase::CommitFailed, true) => transactions.phase = Phase::Ending { commit },
            (Phase::Open | Phase::Flushing | Phase::MustAbort(_), false) => {
                transactions.needs_epoch |= !is_flushed;
                transactions.phase = Phase::Ending { commit };
            }
            (Phase::Ending { commit: begun } | Phase::Ended { commit: begun, .. }, _)
                if *begun == commit => {}
            _ => return Err(transactions.misuse(end_operation(commit))),
        }
        let number = transactions.number;
        self.discard_if_aborting();
        Ok(number)
    }

    /// A check for `Monitor::wait` that returns the outcome of [`Self::start_end`].
    pub(super) fn poll_end(&mut self, commit: bool, number: u64) -> Option<Result<(), Error>> {
        let transactions = self.transactions.as_mut()?;
        if transactions.number != number {
            let why = "another clone of the producer has ended the transaction";
            return Some(Err(invalid_state(end_operation(commit), why)));
        }
        let result = match &mut transactions.phase {
            Phase::Flushing if commit => return None,
            Phase::Ending { commit: begun } if *begun == commit => return None,
            Phase::Ended {
                commit: begun,
                result,
            } if *begun == commit => std::mem::replace(result, Ok(())),
            _ => return Some(Err(transactions.misuse(end_operation(commit)))),
        };
        transactions.phase = match &result {
            Ok(()) => Phase::Ready,
            Err(_) if commit => Phase::CommitFailed,
            Err(error) => Phase::MustAbort(error.to_string()),
        };
        Some(result)
    }

    /// Prevents the commit of the current transaction, if there is one.
    pub(super) fn fail_transaction(&mut self, cause: &Error) {
        let Some(transactions) = &mut self.transactions else {
            return;
        };
        transactions.needs_epoch = true;
        if matches!(transactions.phase, Phase::Open | Phase::Flushing) {
            transactions.phase = Phase::MustAbort(cause.to_string());
        }
        self.discard_if_aborting();
    }

    /// Fails the records and offsets that have not been sent, if their transaction can only abort.
    pub(super) fn discard_if_aborting(&mut self) {
        let Some(transactions) = &mut self.transactions else {
            return;
        };
        let error = match transactions.phase {
            Phase::MustAbort(_) => transactions.misuse("send"),
            Phase::Ending { commit: false } => invalid_state("send", "the transaction was aborted"),
            _ => return,
        };
        for offsets in transactions.offsets.drain(..) {
            // The caller may have stopped waiting.
            let _ = offsets.reply.send(Err(error.duplicate()));
        }
        self.fail_batches(&|batch| !batch.is_in_flight, &error);
        self.failures.unhandled = None;
    }
}
