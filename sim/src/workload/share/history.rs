//! What the clients of the share group have seen, and the properties that it must have.
//!
//! A client knows only that the broker acted between a request and its response. So each check compares the end of one such interval
//! with the start of another.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use highwater_core::Offset;
use highwater_core::records::read::StoredRecord;
use highwater_core::share::AckType;
use highwater_io_sim::clock;

use super::{MAX_SKEW_MS, SharePlan, UNROUTED_KEY};
use crate::world::World;

/// A partition and an offset.
type Position = (i32, Offset);

/// A record that a member has received.
#[derive(Clone, Debug)]
pub(super) struct Delivery {
    pub(super) partition: i32,
    pub(super) record: StoredRecord,
    /// When the fetch was sent, and when its response arrived.
    pub(super) requested: Duration,
    pub(super) received: Duration,
}

#[derive(Debug, Default)]
struct RecordHistory {
    /// Set if its producer got an acknowledgement.
    produced: Option<StoredRecord>,
    deliveries: Vec<Delivery>,
    is_accept_sent: bool,
    /// The confirmed accept or reject, and when it was confirmed.
    finished: Option<(AckType, Duration)>,
    /// When its last confirmed release was sent, and when it was confirmed.
    released: Option<(Duration, Duration)>,
    dead_letter: Option<StoredRecord>,
}

/// The history of every record.
#[derive(Clone, Debug, Default)]
pub(crate) struct History(Arc<Mutex<BTreeMap<Position, RecordHistory>>>);

impl Delivery {
    fn position(&self) -> Position {
        (self.partition, self.record.offset)
    }
}

impl History {
    fn records(&self) -> MutexGuard<'_, BTreeMap<Position, RecordHistory>> {
        self.0.lock().expect("no holder panics")
    }

    /// Returns the number of confirmed accepts and rejects.
    pub(crate) fn finished(&self) -> u64 {
        self.records()
            .values()
            .filter(|record| record.finished.is_some())
            .count() as u64
    }

    pub(super) fn produced(&self, partition: i32, base_offset: Offset, records: Vec<StoredRecord>) {
        for (offset, record) in (base_offset..).zip(records) {
            self.records()
                .entry((partition, offset))
                .or_default()
                .produced = Some(record);
        }
    }

    pub(super) fn delivered(
        &self,
        world: &World,
        plan: &SharePlan,
        delivery: &Delivery,
        time: i64,
    ) {
        let position = delivery.position();
        self.check_order(world, plan, delivery, delivery.requested);
        let mut records = self.records();
        let record = records.entry(position).or_default();
        if let Some((kind, confirmed)) = record
            .finished
            .filter(|(_, confirmed)| *confirmed < delivery.requested)
        {
            world.violate(
                "share-finished",
                format!(
                    "{position:?} is delivered after its {kind:?} was confirmed at {confirmed:?}"
                ),
            );
        }
        if plan.has_times && clock::wall_ms() + MAX_SKEW_MS < time {
            world.violate(
                "share-not-early",
                format!(
                    "{position:?} is delivered {} ms before its time",
                    time - clock::wall_ms()
                ),
            );
        }
        let backoff =
            Duration::from_millis(plan.backoff_ms.saturating_sub(2 * MAX_SKEW_MS as u64 + 1));
        if record.released.is_some_and(|(sent, confirmed)| {
            confirmed < delivery.requested && delivery.received < sent + backoff
        }) {
            world.violate(
                "share-not-early",
                format!("{position:?} is delivered during its backoff"),
            );
        }
        if plan.is_routed && is_unrouted(&delivery.record) {
            world.violate("share-routing", format!("{position:?} matches no pattern"));
        }
        record.deliveries.push(delivery.clone());
    }

    /// Checks that no later record of the key had been received when this one was known to be `unfinished`.
    fn check_order(
        &self,
        world: &World,
        plan: &SharePlan,
        delivery: &Delivery,
        unfinished: Duration,
    ) {
        let (records, (partition, offset)) = (self.records(), delivery.position());
        let mut later = records
            .range((partition, offset + 1)..(partition + 1, 0))
            .flat_map(|(_, record)| &record.deliveries);
        if let Some(other) = later.find(|other| {
            plan.is_ordered
                && other.record.key == delivery.record.key
                && other.received < unfinished
        }) {
            world.violate(
                "share-key-order",
                format!(
                    "{:?} was delivered before {:?} was finished",
                    other.position(),
                    delivery.position()
                ),
            );
        }
    }

    pub(super) fn acknowledging(&self, delivery: &Delivery, kind: AckType) {
        self.records()
            .entry(delivery.position())
            .or_default()
            .is_accept_sent |= kind == AckType::Accept;
    }

    /// Notes a confirmed acknowledgement. It proves that the member held the record from its delivery until `sent`.
    pub(super) fn acknowledged(
        &self,
        world: &World,
        plan: &SharePlan,
        delivery: &Delivery,
        kind: AckType,
        sent: Duration,
    ) {
        let position = delivery.position();
        self.check_order(world, plan, delivery, sent);
        let mut records = self.records();
        let record = records.entry(position).or_default();
        if record
            .deliveries
            .iter()
            .any(|other| other.requested > delivery.received && other.received < sent)
        {
            world.violate(
                "share-one-holder",
                format!("{position:?} was delivered while another member held it"),
            );
        }
        if kind == AckType::Release {
            record.released = Some((sent, clock::mono()));
        } else if let Some((earlier, _)) = record.finished.replace((kind, clock::mono())) {
            world.violate(
                "share-finished",
                format!("{position:?} has a confirmed {earlier:?} and a confirmed {kind:?}"),
            );
        }
    }

    pub(super) fn dead_lettered(&self, position: Position, letter: StoredRecord) {
        self.records().entry(position).or_default().dead_letter = Some(letter);
    }

    /// Checks that each produced record has been accepted or has a dead letter, and that this agrees with what was confirmed.
    pub(super) fn check_ends(&self, world: &World, plan: &SharePlan) {
        for (position, record) in self.records().iter() {
            let Some(produced) = record
                .produced
                .as_ref()
                .filter(|produced| !(plan.is_routed && is_unrouted(produced)))
            else {
                continue;
            };
            let is_same = |other: &StoredRecord| {
                (&other.key, &other.value) == (&produced.key, &produced.value)
            };
            let has_ended = match (record.finished.map(|(kind, _)| kind), &record.dead_letter) {
                (Some(AckType::Accept), letter) => letter.is_none(),
                (_, Some(letter)) => is_same(letter) || !plan.copies_dead_letters,
                (kind, None) => kind.is_none() && record.is_accept_sent,
            };
            if !has_ended
                || !record
                    .deliveries
                    .iter()
                    .all(|delivery| is_same(&delivery.record))
            {
                world.violate("share-record-ends", format!("{position:?}: {record:?}"));
            }
        }
    }
}

fn is_unrouted(record: &StoredRecord) -> bool {
    record.key.as_deref() == Some(UNROUTED_KEY.as_bytes())
}
