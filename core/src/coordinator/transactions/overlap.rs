//! Lets a producer's next transaction be recorded while the markers of its commit are being written. That saves one fsync in series.
//!
//! | Fsync | The coordinator's log | The partition |
//! | --- | --- | --- |
//! | 1 | `PrepareCommit` | |
//! | 2 | `PrepareCommit` again, with the next transaction's partitions | The marker |
//! | 3 | `Ongoing` | The next transaction's first batch |
//!
//! The request that adds the partitions is answered after the second fsync, because a partition without its marker would take the batch
//! into the committed transaction. A failover can lose `Ongoing`. The new coordinator then sends the markers again, and begins the same
//! transaction. A leader must not let such a marker end the next transaction: it recognizes the marker by its bumped epoch, or by its
//! [`CommitNumber`](crate::records::CommitNumber).

use alloc::collections::BTreeSet;

use super::transaction::Phase;
use super::{Speaker, TopicPartition, Transaction, Transactions, records};
use crate::coordinator::Effects;
use crate::ids::{Offset, ReqId};
use crate::probe;
use crate::time::TimerId;
use crate::wire::Str;

/// What a transactional id knows of a transaction that was added before the previous one completed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Overlap {
    /// The partitions of the next transaction, during `PrepareCommit`. Only this field is stored.
    pub(super) partitions: BTreeSet<TopicPartition>,
    /// They were loaded from the log, so the previous coordinator may have begun that transaction.
    pub(super) may_have_begun: bool,
    /// The requests that have added them, and wait. Any other request needs a record of its own, which a deposed coordinator cannot commit.
    requests: BTreeSet<ReqId>,
    /// The transaction has begun, and a committed record lists all its partitions.
    is_committed: bool,
}

impl Overlap {
    pub(super) fn loaded(partitions: BTreeSet<TopicPartition>) -> Self {
        Self {
            may_have_begun: !partitions.is_empty(),
            partitions,
            ..Self::default()
        }
    }
}

impl Transactions {
    /// Records partitions for the next transaction, on behalf of a request that waits for a commit to complete. Does nothing unless
    /// one of them is new, because each record delays the completion.
    pub(crate) fn add_to_next(
        &mut self,
        sender: Speaker<'_>,
        request: ReqId,
        partitions: &[TopicPartition],
        fx: &mut Effects,
    ) {
        let Ok(transaction) = self.of(sender) else {
            return;
        };
        let known = &transaction.overlap.partitions;
        if transaction.phase != Phase::PrepareCommit
            || transaction.next.is_some()
            || partitions.iter().all(|it| known.contains(it))
        {
            return;
        }
        let mut stored = Transaction::clone(transaction);
        stored.places.extend(transaction.committing().cloned());
        stored.overlap.partitions.extend(partitions.iter().cloned());
        let record = records::state(sender.id, &stored, fx.wall);
        if fx.fits(core::slice::from_ref(&record)) {
            fx.records.push(record);
            transaction.overlap = stored.overlap;
            transaction.overlap.requests.insert(request);
            transaction.await_commit(sender.id, fx);
        }
    }

    /// Returns true, once, if a committed record has the partitions that `request` has added to the ongoing transaction.
    pub(crate) fn take_added(&mut self, sender: Speaker<'_>, request: ReqId) -> bool {
        self.of(sender).is_ok_and(|transaction| {
            transaction.phase == Phase::Ongoing && transaction.overlap.requests.remove(&request)
        })
    }

    /// Returns true if a committed record lists all partitions of an ongoing transaction, although its latest record may not be committed.
    pub(crate) fn has_committed_partitions(&self, id: &Str) -> bool {
        self.all.get(id).is_some_and(|it| it.overlap.is_committed)
    }
}

impl Transaction {
    /// Returns the partitions in which the producer may have an open transaction. A new coordinator may not have begun the next one yet.
    pub(crate) fn open_partitions(&self) -> impl Iterator<Item = &TopicPartition> {
        self.places.union(&self.overlap.partitions)
    }

    /// Makes the markers and the completion wait until the last of `fx.records` is committed.
    pub(super) fn await_commit(&mut self, id: &Str, fx: &mut Effects) {
        self.prepare_end = fx.end + fx.records.len() as Offset;
        // `send_due_markers` gets the id once the high watermark has passed the record.
        fx.awaited.push(id.detach());
    }

    /// Begins the next transaction in place of `CompleteCommit`, if it has partitions.
    pub(super) fn maybe_begin_next(&mut self, id: &Str, fx: &mut Effects) {
        if self.overlap.partitions.is_empty() {
            return;
        }
        probe!(TransactionsOverlap);
        self.places = core::mem::take(&mut self.overlap.partitions);
        self.overlap.is_committed = true;
        (self.phase, self.started) = (Phase::Ongoing, Some(fx.wall));
        self.await_end(id, fx);
        let (log, id) = (fx.log, id.detach());
        fx.disarm(TimerId::Markers { log, id });
    }

    /// Records that the ongoing transaction has a partition that only an uncommitted record may list.
    pub(super) fn on_added(&mut self) {
        self.overlap.is_committed = false;
    }

    /// Returns true if the record of this state stands for the completion of a commit.
    pub(super) fn completes_commit(&self) -> bool {
        self.phase == Phase::CompleteCommit || self.overlap.is_committed
    }
}
