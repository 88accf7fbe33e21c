//! The commit or abort of a transaction, in the order in which it happens:
//!
//! 1. EndTxn, a timeout or a new producer ends an ongoing transaction.
//! 2. The coordinator appends `PrepareCommit` or `PrepareAbort` to its log. The outcome is final once that record is committed.
//! 3. Only then does it send WriteTxnMarkers to the leaders of the transaction's partitions.
//! 4. It retries until every partition has its marker. A new coordinator resumes from the prepare record.
//! 5. It appends `CompleteCommit` or `CompleteAbort`, and the producer can begin its next transaction. If that is
//!    [recorded already](super::overlap), it appends `Ongoing` instead.

use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use super::overlap::Overlap;
use super::transaction::Phase;
use super::{LAST_EPOCH, NO_ID, Speaker, TopicPartition, Transaction, Transactions};
use crate::coordinator::{Coordinators, Effects};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, LogId, Offset};
use crate::mutant;
use crate::probe;
use crate::protocol::Body;
use crate::records::CommitNumber;
use crate::replica::{Partition, ReplicaTable};
use crate::time::TimerId;
use crate::turn::{Call, Marking, Turn, Until};
use crate::wire::Str;
use crate::wire::generated::write_txn_markers_request::{
    WritableTxnMarker, WritableTxnMarkerTopic,
};
use crate::wire::generated::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};

/// The first version of WriteTxnMarkers that says whether a marker has a bumped epoch.
const VERSION: i16 = 2;

/// The `TransactionVersion` of a marker whose epoch is above that of its transaction (KIP-890).
pub(crate) const BUMPED: i8 = 2;

/// The bounds of the backoff before markers are sent again. It is a quarter of the time since the prepare record, because thousands of
/// transactions may wait for one partition.
const BACKOFF_MS: (i64, i64) = (50, 1000);

// Step 1: EndTxn.
impl Transactions {
    /// Ends the transaction of a producer that keeps its epoch, as before KIP-890.
    pub(crate) fn end(
        &mut self,
        sender: Speaker<'_>,
        commit: bool,
        fx: &mut Effects,
    ) -> Result<(), ErrorCode> {
        let transaction = self.of(sender)?;
        match (transaction.phase, commit) {
            (Phase::Ongoing, _) => {
                transaction.prepare(sender.id, commit, false, fx);
                Ok(())
            }
            // A retry, because the response was lost. On a deposed coordinator it can also be the end of a later transaction, so the
            // state is written again, and the response waits for the ISR.
            (Phase::CompleteCommit, true) | (Phase::CompleteAbort, false) => {
                transaction.write(sender.id, fx);
                Ok(())
            }
            (Phase::PrepareCommit, true) | (Phase::PrepareAbort, false) => {
                Err(ErrorCode::ConcurrentTransactions)
            }
            // It is the end of the next transaction.
            _ if !transaction.overlap.partitions.is_empty() => {
                Err(ErrorCode::ConcurrentTransactions)
            }
            _ => Err(ErrorCode::InvalidTxnState),
        }
    }

    /// Ends a transaction, and returns the producer id and epoch for the next (KIP-890). An abort needs no ongoing transaction.
    ///
    /// Fails with [`NO_ID`] if the epochs are used up and `new_producer_id` has none.
    pub(crate) fn end_with_bump(
        &mut self,
        sender: Speaker<'_>,
        commit: bool,
        new_producer_id: impl FnOnce() -> Option<i64>,
        fx: &mut Effects,
    ) -> Result<(i64, i16), ErrorCode> {
        let transaction = self.all.get_mut(sender.id);
        let transaction = transaction.ok_or(ErrorCode::InvalidProducerIdMapping)?;
        if transaction.is_next(sender.producer, sender.epoch) {
            return Err(ErrorCode::ConcurrentTransactions);
        }
        let is_retry = transaction.has_gone_on(sender.producer, sender.epoch);
        if transaction.producer != sender.producer && !is_retry {
            return Err(ErrorCode::InvalidProducerIdMapping);
        }
        if transaction.epoch != sender.epoch && !is_retry {
            return Err(ErrorCode::ProducerFenced);
        }
        match (transaction.phase, commit) {
            (Phase::Ongoing | Phase::Empty, _) if is_retry => Err(ErrorCode::ProducerFenced),
            (Phase::Ongoing, _) => {
                transaction.prepare_with_bump(sender.id, commit, new_producer_id, fx)
            }
            (Phase::PrepareCommit, true) | (Phase::PrepareAbort, false) => {
                Err(ErrorCode::ConcurrentTransactions)
            }
            // A retry, because the response was lost.
            (Phase::CompleteCommit, true) | (Phase::CompleteAbort, false) if is_retry => {
                probe!(EndTxnRepeated);
                if transaction.epoch > LAST_EPOCH {
                    // The transaction timed out, and fencing it used up the last epoch.
                    transaction.become_another(new_producer_id().ok_or(NO_ID)?);
                    transaction.write(sender.id, fx);
                }
                Ok(transaction.goes_on_as())
            }
            (Phase::Empty | Phase::CompleteCommit | Phase::CompleteAbort, false) if !is_retry => {
                transaction.prepare_with_bump(sender.id, false, new_producer_id, fx)
            }
            // The transaction timed out. Clients recover from this error, but not from INVALID_TXN_STATE (KAFKA-20785).
            (Phase::PrepareAbort | Phase::CompleteAbort, true) if is_retry => {
                Err(ErrorCode::ProducerFenced)
            }
            // The next transaction is about to begin, and may have done so on the previous coordinator.
            _ if !transaction.overlap.partitions.is_empty() => {
                Err(ErrorCode::ConcurrentTransactions)
            }
            _ => Err(ErrorCode::InvalidTxnState),
        }
    }
}

// Step 2: the prepare record.
impl Transaction {
    /// Aborts the transaction with the next epoch, so that partitions reject its producer's late batches (KAFKA-5231).
    pub(super) fn fence(&mut self, id: &Str, fx: &mut Effects) {
        probe!(TransactionFenced);
        mutant!(T04AbortInSameEpoch => {
            self.before = Some(self.epoch);
            return self.prepare(id, false, false, fx);
        });
        self.bump_epoch();
        self.prepare(id, false, true, fx);
    }

    /// Ends the transaction with the next epoch, so that none of its late requests can be taken for part of the next transaction.
    fn prepare_with_bump(
        &mut self,
        id: &Str,
        commit: bool,
        new_producer_id: impl FnOnce() -> Option<i64>,
        fx: &mut Effects,
    ) -> Result<(i64, i16), ErrorCode> {
        if self.epoch >= LAST_EPOCH {
            self.next = Some(new_producer_id().ok_or(NO_ID)?);
        }
        mutant!(T02SameEpoch => {
            self.before = Some(self.epoch);
            self.prepare(id, commit, false, fx);
            return Ok(self.goes_on_as());
        });
        self.bump_epoch();
        self.prepare(id, commit, true, fx);
        Ok(self.goes_on_as())
    }

    /// Keeps the previous epoch, so that its producer can recover unless another has taken the transactional id (KIP-588).
    fn bump_epoch(&mut self) {
        self.before = Some(self.epoch);
        self.epoch = self.epoch.saturating_add(1);
    }

    /// Takes the offset of the record with the present state. A bumped epoch already tells a commit from the producer's others.
    pub(super) fn number_commit(&mut self, offset: Offset) {
        let needs_number = self.phase == Phase::PrepareCommit && !self.bumped;
        self.commit_number = needs_number.then(|| CommitNumber::at(offset));
    }

    fn prepare(&mut self, id: &Str, commit: bool, is_bumped: bool, fx: &mut Effects) {
        (self.bumped, self.overlap) = (is_bumped, Overlap::default());
        self.phase = if commit {
            Phase::PrepareCommit
        } else {
            Phase::PrepareAbort
        };
        self.number_commit(fx.end + fx.records.len() as Offset);
        self.write(id, fx);
        self.await_commit(id, fx);
        let (log, id) = (fx.log, id.detach());
        fx.disarm(TimerId::Transaction { log, id });
    }
}

// Steps 3 and 4: the markers.
impl Coordinators<Transactions> {
    /// Sends the markers of the transactions in `log` whose prepare records are committed, or whose backoff has ended.
    pub(crate) fn send_due_markers(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        log: LogId,
    ) {
        let Some(hw) = replicas.get(log).map(|partition| partition.hw()) else {
            return;
        };
        for id in self.take_committed(log, hw) {
            self.send_markers(turn, replicas, log, &id);
        }
    }

    /// Sends a request to each leader of partitions that lack the transaction's marker.
    fn send_markers(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        log: LogId,
        id: &Str,
    ) {
        let Some(coordinator) = self.get(log) else {
            return;
        };
        // One round is in flight at a time. Otherwise a late response could be taken for that of the next transaction.
        let is_in_flight = turn.calls.has_markers_in_flight(log, id);
        let transaction = coordinator.state.all.get(id);
        let hw = replicas.get(log).map_or(0, Partition::hw);
        let is_due = |it: &&Transaction| it.is_ending() && it.prepare_end <= hw && !is_in_flight;
        let Some(transaction) = transaction.map(Box::as_ref).filter(is_due) else {
            return;
        };
        let (epoch, image) = (coordinator.epoch, turn.image);
        let mut deleted: Vec<TopicPartition> = Vec::new();
        // Without a bumped epoch, the leader needs more to recognize a delayed request: see `handlers/txn_markers.rs`.
        let is_same_epoch = !transaction.bumped;
        let mut by_leader: BTreeMap<BrokerId, BTreeMap<&Str, WritableTxnMarkerTopic>> =
            BTreeMap::new();
        for (name, number) in &transaction.places {
            let known = image.topics.get(name);
            let Some((topic_id, partition)) =
                known.and_then(|topic| Some((topic.id, topic.partitions.get(*number as usize)?)))
            else {
                mutant!(MarkerOfGone => continue);
                // Later metadata may bring the partition back, with the transaction still open.
                if !turn.is_metadata_outdated() {
                    deleted.push((name.clone(), *number));
                }
                continue;
            };
            if let Some(leader) = partition.leader {
                let topics = by_leader.entry(leader).or_default();
                let topic = topics.entry(name).or_default();
                topic.name = name.clone();
                topic.partition_indexes.push(*number);
                if is_same_epoch {
                    topic.topic_id = topic_id;
                    topic.leader_epochs.push(partition.leader_epoch);
                }
            }
        }
        let has_leaders = !by_leader.is_empty();
        for (leader, topics) in by_leader {
            let marker = WritableTxnMarker {
                producer_id: transaction.producer,
                producer_epoch: transaction.epoch,
                transaction_result: transaction.phase == Phase::PrepareCommit,
                topics: topics.into_values().collect(),
                coordinator_epoch: epoch,
                transaction_version: if transaction.bumped { BUMPED } else { 0 },
                commit_number: CommitNumber::encode(transaction.commit_number),
                next_may_be_open: transaction.overlap.may_have_begun,
                ..WritableTxnMarker::default()
            };
            let mut request = WriteTxnMarkersRequest {
                markers: Vec::from([marker]),
                ..WriteTxnMarkersRequest::default()
            };
            if is_same_epoch {
                request.sender_id = turn.me().0;
                request.sender_epoch = turn.own_epoch();
                request.lost_requests = turn.calls.lost_markers;
            }
            let id = id.clone();
            let call = Call::Markers(Marking { log, epoch, id });
            turn.ask(leader, call, VERSION, Body::WriteTxnMarkers(request));
        }
        if !deleted.is_empty() || !has_leaders {
            self.on_markers_written(turn, replicas, log, id, &deleted);
        }
    }

    pub(crate) fn on_markers_response(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        marking: &Marking,
        response: &WriteTxnMarkersResponse,
    ) {
        let topics = response.markers.iter().flat_map(|marker| &marker.topics);
        let rows = topics.flat_map(|topic| {
            let name = topic.name.detach();
            let rows = topic.partitions.iter();
            rows.map(move |row| ((name.clone(), row.partition_index), row.error_code))
        });
        // A response to an earlier coordinator may be about an earlier transaction.
        let is_current = self
            .get(marking.log)
            .is_some_and(|coordinator| coordinator.epoch == marking.epoch);
        mutant!(T09AnswerToFormer => is_current = true);
        probe!(MarkersOfFormerCoordinator if !is_current);
        self.decide_in(turn, replicas, marking.log, |state, _| {
            if let Some(transaction) = state.all.get_mut(&marking.id).filter(|_| is_current) {
                transaction.track_markers(response);
            }
        });
        // Where the producer has a later epoch, the transaction has already ended.
        let done = [ErrorCode::None, ErrorCode::InvalidProducerEpoch].map(ErrorCode::code);
        let written = rows.filter(|(_, code)| is_current && done.contains(code));
        let written = Vec::from_iter(written.map(|(partition, _)| partition));
        self.on_markers_written(turn, replicas, marking.log, &marking.id, &written);
    }

    /// Retries a request that gets no response. A second marker is harmless.
    pub(crate) fn on_markers_lost(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        marking: &Marking,
    ) {
        probe!(MarkersLost);
        turn.calls.lost_markers += 1;
        self.on_markers_written(turn, replicas, marking.log, &marking.id, &[]);
    }

    /// Completes the transaction if these were its last partitions. Otherwise the round's last response schedules a retry.
    fn on_markers_written(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut ReplicaTable,
        log: LogId,
        id: &Str,
        partitions: &[TopicPartition],
    ) {
        let is_in_flight = turn.calls.has_markers_in_flight(log, id);
        let hw = replicas.get(log).map_or(0, Partition::hw);
        let mut is_complete = false;
        self.decide_in(turn, replicas, log, |state, fx| {
            state.maybe_complete(id, partitions, hw, fx);
            let pending = state
                .all
                .get(id)
                .filter(|transaction| transaction.is_ending());
            if let Some(transaction) = pending.filter(|it| !is_in_flight && !it.places.is_empty()) {
                let elapsed = fx.wall.0.saturating_sub(transaction.updated.0);
                let backoff = (elapsed / 4)
                    .clamp(BACKOFF_MS.0, BACKOFF_MS.1)
                    .unsigned_abs();
                let id = id.clone();
                mutant!(MarkersRetriedLate => backoff = 20_000);
                fx.arm(TimerId::Markers { log, id }, Duration::from_millis(backoff));
            }
            is_complete = pending.is_none();
        });
        if is_complete {
            turn.reached(&Until::Ended(id.clone()));
        }
    }
}

// Step 5: the complete record.
impl Transactions {
    /// Notes that `written` have their markers, and completes the transaction once all partitions do, and `hw` has passed its records.
    pub(super) fn maybe_complete(
        &mut self,
        id: &Str,
        written: &[TopicPartition],
        hw: Offset,
        fx: &mut Effects,
    ) {
        let Some(transaction) = self
            .all
            .get_mut(id)
            .filter(|transaction| transaction.is_ending())
        else {
            return;
        };
        for partition in written {
            transaction.places.remove(partition);
        }
        let has_all_markers = transaction.places.is_empty();
        mutant!(OneMarkerIsAll => has_all_markers = has_all_markers || !written.is_empty());
        if !has_all_markers || hw < transaction.prepare_end {
            return;
        }
        transaction.phase = match transaction.phase {
            Phase::PrepareCommit => Phase::CompleteCommit,
            _ => Phase::CompleteAbort,
        };
        (transaction.started, transaction.commit_number) = (None, None);
        transaction.prepare_end = 0;
        if let Some(next) = transaction.next.take() {
            transaction.become_another(next);
        }
        transaction.maybe_begin_next(id, fx);
        transaction.write(id, fx);
    }
}
