//! What the clients of the share group have seen, and the properties that it must have.
//!
//! A client knows only that the broker acted between a request and its response. So each check compares the end of one such interval
//! with the start of another.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::Duration;

use highwater_core::Offset;

use highwater_core::share::AckType;
use highwater_io_sim::clock;

use super::SharePlan;
use crate::client::Client;
use crate::events;
use crate::exclusions::Exclusion;
use crate::library::cluster::lock;
use crate::topic::Row;
use crate::world::World;

/// A partition and an offset.
type Position = (i32, Offset);

/// A record that a member has received.
#[derive(Clone, Debug)]
pub(super) struct Delivery {
    pub(super) partition: i32,
    pub(super) offset: Offset,
    pub(super) record: Row,
    /// When the fetch was sent, and when its response arrived.
    pub(super) requested: Duration,
    pub(super) received: Duration,
}

#[derive(Debug, Default)]
struct RecordHistory {
    deliveries: Vec<Delivery>,
    is_accept_sent: bool,
    /// The confirmed accept or reject, and when it was confirmed.
    finished: Option<(AckType, Duration)>,
    /// When its last confirmed release was sent, and when it was confirmed.
    released: Option<(Duration, Duration)>,
    /// Its dead letter, with the copy of the record if it has one.
    dead_letter: Option<Option<Row>>,
}

/// The history of every record.
#[derive(Clone, Debug, Default)]
pub(crate) struct History {
    records: Arc<Mutex<BTreeMap<Position, RecordHistory>>>,
    /// The partitions from this number on were added after the group had received a record.
    first_added: Arc<OnceLock<i32>>,
    /// The offset to which a partition was reset. After a reset with an unknown outcome, any record may come again, or never.
    resets: Arc<Mutex<BTreeMap<i32, Option<Offset>>>>,
    finished: Arc<AtomicU64>,
    /// When the first subscription was confirmed, if `latest` means that time.
    subscribed_at: Arc<OnceLock<i64>>,
}

impl Delivery {
    fn position(&self) -> Position {
        (self.partition, self.offset)
    }
}

impl History {
    fn records(&self) -> MutexGuard<'_, BTreeMap<Position, RecordHistory>> {
        self.records.lock().expect("no holder panics")
    }

    /// Returns the number of confirmed accepts and rejects.
    pub(crate) fn finished(&self) -> u64 {
        self.finished.load(Ordering::Relaxed)
    }

    /// Notes a confirmed subscription, and returns true for the first.
    pub(super) fn on_subscribed(&self) -> bool {
        self.subscribed_at.set(clock::wall_ms()).is_ok()
    }

    /// Notes a reset, during which no member ran.
    pub(super) fn on_reset(&self, partition: i32, start: Option<Offset>) {
        lock(&self.resets).insert(partition, start);
        self.records().retain(|(of, _), _| *of != partition);
    }

    pub(super) fn is_unknown(&self, partition: i32) -> bool {
        lock(&self.resets).get(&partition) == Some(&None)
    }

    pub(super) fn delivered(&self, client: &Client, plan: &SharePlan, delivery: &Delivery) {
        if Exclusion::UnknownShareReset.applies_if(self.is_unknown(delivery.partition)) {
            return;
        }
        self.first_added
            .get_or_init(|| client.topic.contents().requested_partitions);
        let (world, time) = (&client.world, delivery.record.deliver_at.unwrap_or(0));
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
        if plan.has_times && clock::wall_ms() + world.max_skew_ms() < time {
            world.violate(
                "share-not-early",
                format!(
                    "{position:?} is delivered {} ms before its time",
                    time - clock::wall_ms()
                ),
            );
        }
        let backoff = Duration::from_millis(
            plan.backoff_ms
                .saturating_sub(2 * world.max_skew_ms() as u64 + 1),
        );
        if record.released.is_some_and(|(sent, confirmed)| {
            confirmed < delivery.requested && delivery.received < sent + backoff
        }) {
            world.violate(
                "share-not-early",
                format!("{position:?} is delivered during its backoff"),
            );
        }
        if plan.is_routed && !delivery.record.is_routed() {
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

    pub(super) fn is_redelivered(&self, delivery: &Delivery) -> bool {
        let records = self.records();
        let last = records
            .get(&delivery.position())
            .and_then(|record| record.deliveries.last());
        last.is_some_and(|last| last.received > delivery.received)
    }

    pub(super) fn acknowledging(&self, delivery: &Delivery, kind: AckType) {
        self.records()
            .entry(delivery.position())
            .or_default()
            .is_accept_sent |= kind == AckType::Accept;
    }

    /// Checks that no other member has received a record between its delivery and `until`.
    fn check_one_holder(&self, world: &World, delivery: &Delivery, until: Duration) {
        let (records, position) = (self.records(), delivery.position());
        let mut others = records
            .get(&position)
            .into_iter()
            .flat_map(|record| &record.deliveries);
        if others.any(|other| other.requested > delivery.received && other.received < until) {
            world.violate(
                "share-one-holder",
                format!("{position:?} was delivered while another member held it"),
            );
        }
    }

    /// Notes that the broker has refused an acknowledgement in a session that it still has. The member has worked on the record until
    /// `sent`, and could rely on its lock unless the partition has had an election, an expired lease or a reset.
    pub(super) fn refused(
        &self,
        client: &Client,
        address: &str,
        plan: &SharePlan,
        delivery: &Delivery,
        sent: Duration,
    ) {
        let partition = format!("{}-{}", client.topic.name, delivery.partition);
        // A deposed leader still delivers, until its successor's load ends its locks.
        let could_rely = client.world.is_latest_leader(address, &partition)
            && self.could_rely_on_lock(delivery, events::last_interruption(&partition));
        if !Exclusion::LockInterrupted.applies_if(!could_rely) {
            let expiry = delivery.requested + Duration::from_millis(plan.lock_ms.into());
            self.check_one_holder(&client.world, delivery, sent.min(expiry));
        }
    }

    fn could_rely_on_lock(&self, delivery: &Delivery, interrupted: Option<Duration>) -> bool {
        !lock(&self.resets).contains_key(&delivery.partition)
            && interrupted.is_some_and(|at| at < delivery.requested)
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
        if Exclusion::LockInterrupted.applies_if(self.is_unknown(delivery.partition)) {
            self.finished.fetch_add(1, Ordering::Relaxed);
            return;
        }
        self.check_order(world, plan, delivery, sent);
        self.check_one_holder(world, delivery, sent);
        let mut records = self.records();
        let record = records.entry(position).or_default();
        if kind == AckType::Release {
            record.released = Some((sent, clock::mono()));
        } else if let Some((earlier, _)) = record.finished.replace((kind, clock::mono())) {
            world.violate(
                "share-finished",
                format!("{position:?} has a confirmed {earlier:?} and a confirmed {kind:?}"),
            );
        } else {
            self.finished.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(super) fn dead_lettered(&self, position: Position, letter: Option<Row>) {
        self.records().entry(position).or_default().dead_letter = Some(letter);
    }

    /// Checks that each record that the group must receive was accepted or has a dead letter, and that this agrees with what was confirmed.
    pub(super) fn check_ends(
        &self,
        client: &Client,
        plan: &SharePlan,
        partition: i32,
        log_start: Offset,
    ) {
        let mut records = self.records();
        let reset = lock(&self.resets).get(&partition).copied();
        let required = client
            .topic
            .contents()
            .required(partition, plan.is_read_committed);
        let start = if let Some(start) = reset {
            start.unwrap_or(Offset::MAX)
        } else if plan.starts_at_earliest
            || self
                .first_added
                .get()
                .is_some_and(|first| partition >= *first)
        {
            0
        } else {
            // The coordinator takes a log end up to a second after the subscription, and four clocks take part.
            let margin = 1_100 + 4 * client.world.max_skew_ms();
            let is_later = |row: &Row| {
                self.subscribed_at
                    .get()
                    .is_some_and(|at| row.timestamp > at + margin)
            };
            let first_later = required
                .iter()
                .find(|(_, row)| is_later(row))
                .map(|(offset, _)| *offset);
            let first_seen = records
                .range((partition, 0)..(partition + 1, 0))
                .next()
                .map(|((_, offset), _)| *offset);
            first_later
                .into_iter()
                .chain(first_seen)
                .min()
                .unwrap_or(Offset::MAX)
        };
        for (&offset, row) in required
            .range(start.max(log_start)..)
            .filter(|(_, row)| !plan.is_routed || row.is_routed())
        {
            let record = records.entry((partition, offset)).or_default();
            let is_copy = |letter: Row| {
                *row == Row {
                    timestamp: row.timestamp,
                    ..letter
                }
            };
            let has_ended = match (record.finished.map(|(kind, _)| kind), record.dead_letter) {
                // The letter may be from before the reset.
                (Some(AckType::Accept), letter) => letter.is_none() || reset.is_some(),
                (_, Some(letter)) => letter.is_some_and(is_copy) || !plan.copies_dead_letters,
                (kind, None) => kind.is_none() && record.is_accept_sent,
            };
            if !has_ended {
                return client.world.violate(
                    "share-record-ends",
                    format!(
                        "offset {offset} of {}-{partition}: {record:?}",
                        client.topic.name
                    ),
                );
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::invariant::history::Value;

    use super::*;

    #[test]
    fn an_election_or_a_reset_of_its_partition_may_end_a_lock() {
        let delivery = Delivery {
            partition: 0,
            offset: 0,
            record: Row {
                id: Value {
                    producer: 0,
                    number: 0,
                },
                key: 0,
                len: None,
                timestamp: 0,
                deliver_at: None,
            },
            requested: Duration::from_secs(5),
            received: Duration::from_secs(6),
        };
        let history = History::default();
        let holds =
            |elected| history.could_rely_on_lock(&delivery, Some(Duration::from_secs(elected)));
        history.on_reset(1, Some(0));
        assert_eq!([holds(4), holds(5)], [true, false]);
        history.on_reset(0, Some(0));
        assert!(!holds(4));
    }
}
