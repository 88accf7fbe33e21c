//! The end of a transaction is told to each partition that it wrote to: its leader writes a marker. That goes on until all have one, under later
//! coordinators too, for nobody else will do it.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::time::Duration;

use super::transaction::Phase;
use super::{TopicPartition, Transactions};
use crate::api::Body;
use crate::calls::Call;
use crate::coordinator::Coordinators;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Epoch, LogId};
use crate::mutant::{self, Mutant};
use crate::replica::Replicas;
use crate::time::TimerId;
use crate::turn::Turn;
use crate::waiting::Until;
use crate::wire::Str;
use crate::wire::generated::write_txn_markers_request::{
    WritableTxnMarker, WritableTxnMarkerTopic,
};
use crate::wire::generated::{WriteTxnMarkersRequest, WriteTxnMarkersResponse};

/// The version in which brokers ask each other for markers: the first that tells those with a later epoch than their transactions.
const VERSION: i16 = 2;

/// `TransactionVersion` of markers that have a later epoch than what they end (KIP-890).
pub(crate) const BUMPED: i8 = 2;

/// How long partitions are left alone that could not take their markers, in milliseconds: others may lead them soon. A quarter of the time that has
/// passed since the end was decided, within these bounds, for there may be thousands of transactions that wait for one partition.
const REST_MS: (i64, i64) = (50, 1000);

/// Whose markers a call is about.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Marking {
    /// Partition of the coordinator.
    log: LogId,
    /// The epoch in which it asks.
    epoch: Epoch,
    /// The transactional id.
    id: Str,
}

impl Marking {
    /// The coordinator's partition, and the transactional id.
    pub(crate) fn whose(&self) -> (LogId, Str) {
        (self.log, self.id.clone())
    }
}

impl Coordinators<Transactions> {
    /// More of a coordinator's log is committed, or it has decided something: what is certain by now is carried out.
    pub(crate) fn carry_on(&mut self, turn: &mut Turn<'_>, replicas: &mut Replicas, log: LogId) {
        let Some(hw) = replicas.get(log).map(|partition| partition.hw()) else {
            return;
        };
        for id in self.take_committed(log, hw) {
            self.mark(turn, replicas, log, &id);
        }
    }

    /// Has the leaders of all partitions write a marker that do not have one yet.
    fn mark(&mut self, turn: &mut Turn<'_>, replicas: &mut Replicas, log: LogId, id: &Str) {
        let Some(coordinator) = self.get(log) else {
            return;
        };
        // Nothing is asked anew before all have answered, so that an answer is always about the transaction that it seems to be about.
        let waits = turn.calls.tell_end(log, id);
        let one = coordinator.state.all.get(id);
        let Some(one) = one.filter(|one| one.is_ending() && !waits) else {
            return;
        };
        let (epoch, image) = (coordinator.epoch, turn.image);
        let mut gone: Vec<TopicPartition> = Vec::new();
        let mut led: BTreeMap<BrokerId, BTreeMap<&Str, Vec<i32>>> = BTreeMap::new();
        for place in &one.places {
            let (topic, number) = place;
            let known = image.topics.get(topic);
            match known.and_then(|topic| topic.partitions.get(*number as usize)) {
                None if mutant::is(Mutant::MarkerOfGone) => {}
                None => gone.push(place.clone()),
                Some(partition) => {
                    if let Some(leader) = partition.leader {
                        let topics = led.entry(leader).or_default();
                        topics.entry(topic).or_default().push(*number);
                    }
                }
            }
        }
        let is_led = !led.is_empty();
        for (leader, topics) in led {
            let topics =
                topics
                    .into_iter()
                    .map(|(name, partition_indexes)| WritableTxnMarkerTopic {
                        name: name.clone(),
                        partition_indexes,
                        ..WritableTxnMarkerTopic::default()
                    });
            let marker = WritableTxnMarker {
                producer_id: one.producer,
                producer_epoch: one.epoch,
                transaction_result: one.phase == Phase::PrepareCommit,
                topics: topics.collect(),
                coordinator_epoch: epoch,
                transaction_version: if one.bumped { BUMPED } else { 0 },
                ..WritableTxnMarker::default()
            };
            let request = WriteTxnMarkersRequest {
                markers: Vec::from([marker]),
                ..WriteTxnMarkersRequest::default()
            };
            let id = id.clone();
            let call = Call::Markers(Marking { log, epoch, id });
            turn.ask(leader, call, VERSION, Body::WriteTxnMarkers(request));
        }
        if !gone.is_empty() || !is_led {
            self.on_marked(turn, replicas, log, id, &gone);
        }
    }

    /// A leader has written markers, or has not.
    pub(crate) fn on_markers(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut Replicas,
        marking: &Marking,
        answer: &WriteTxnMarkersResponse,
    ) {
        let topics = answer.markers.iter().flat_map(|marker| &marker.topics);
        let rows = topics.flat_map(|topic| {
            let name = topic.name.detach();
            let rows = topic.partitions.iter();
            rows.map(move |row| ((name.clone(), row.partition_index), row.error_code))
        });
        // Where its producer has a later epoch, the transaction has ended long since.
        let ended = [ErrorCode::None, ErrorCode::InvalidProducerEpoch].map(ErrorCode::code);
        let marked = rows.filter(|(_, code)| ended.contains(code));
        let marked: Vec<TopicPartition> = marked.map(|(place, _)| place).collect();
        // What was answered to an earlier coordinator may be about an earlier transaction.
        let own = self.get(marking.log);
        let is_own = own.is_some_and(|one| one.epoch == marking.epoch);
        let marked = if is_own || mutant::is(Mutant::T09AnswerToFormer) {
            &marked[..]
        } else {
            &[]
        };
        self.on_marked(turn, replicas, marking.log, &marking.id, marked);
    }

    /// No answer will come: markers may have been written, and are written once more.
    pub(crate) fn on_markers_lost(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut Replicas,
        marking: &Marking,
    ) {
        self.on_marked(turn, replicas, marking.log, &marking.id, &[]);
    }

    fn on_marked(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &mut Replicas,
        log: LogId,
        id: &Str,
        places: &[TopicPartition],
    ) {
        let waits = turn.calls.tell_end(log, id);
        let mut has_ended = false;
        self.decide_in(turn, replicas, log, |state, fx| {
            state.marked(id, places, fx);
            let one = state.all.get(id).filter(|one| one.is_ending());
            if let Some(one) = one.filter(|_| !waits) {
                let passed = fx.wall.0.saturating_sub(one.updated.0);
                let rest = (passed / 4).clamp(REST_MS.0, REST_MS.1).unsigned_abs();
                let id = id.clone();
                let timer = TimerId::Markers { log, id };
                fx.arm(timer, Duration::from_millis(rest));
            }
            has_ended = one.is_none();
        });
        if has_ended {
            turn.reached(&Until::Ended(id.clone()));
        }
    }
}
