//! What the producers were told, what a `read_committed` consumer has read, and the checks that compare the two.

use std::collections::BTreeMap;

use highwater_core::api::Reply;
use highwater_core::coordinator::{Pending, TransactionPhase};
use highwater_core::invariant::history::Value;
use highwater_core::invariant::transactions::{
    Fate, Ledger, Written, judge, keeps_order, reads_what_counts, reads_what_stays,
};
use highwater_core::log::PassOver;
use highwater_core::records::{check_stored, read};
use highwater_core::replica::Partition;
use highwater_core::wire::Str;
use highwater_core::{Node, Offset};

use super::client::{Asks, Client, Doing};
use super::{GROUP, LED, OFFSETS, TOPICS, TRANSACTION_STATE};
use crate::rig::Rig;

/// The records that a consumer gets from a partition, and the LSO at which it stops.
type Read = (Vec<(Offset, Value)>, Offset);

/// The brokers of a model, as its clients see them. Every topic has one partition.
pub(super) trait Leaders {
    /// Returns the broker to which clients turn for a topic.
    fn leader(&self, topic: &str) -> &Rig;

    /// Returns that broker's replica, if the broker runs.
    fn partition(&self, topic: &str) -> Option<&Partition> {
        self.leader(topic).partition(topic)
    }

    /// Returns true if a partition has a leader that serves it.
    fn is_led(&self, topic: &str) -> bool {
        self.partition(topic).and_then(Partition::serving).is_some()
    }

    /// Returns true if all partitions are served, and every decided transaction has its markers.
    fn is_at_rest(&self) -> bool {
        let node = self.leader(TRANSACTION_STATE).node.as_ref();
        let serving = node.filter(|node| node.is_serving());
        let coordinator = serving.and_then(|node| node.transactions().next());
        coordinator.is_some_and(|one| !one.state.all.values().any(|one| one.is_ending()))
            && LED.iter().all(|topic| self.is_led(topic))
    }

    /// Returns true if no coordinator or partition has an open transaction.
    fn has_ended(&self) -> bool {
        let mut partitions = LED.iter().filter_map(|topic| self.partition(topic));
        let mut groups = self
            .leader(OFFSETS)
            .node
            .iter()
            .flat_map(Node::coordinators);
        let node = self.leader(TRANSACTION_STATE).node.iter();
        let mut transactions = node
            .flat_map(Node::transactions)
            .flat_map(|one| one.state.all.values());
        self.is_at_rest()
            && partitions.all(|partition| partition.stable() >= partition.hw())
            && groups.all(|one| one.state.pending == Pending::default())
            && transactions.all(|one| one.phase != TransactionPhase::Ongoing)
    }
}

impl Leaders for Rig {
    fn leader(&self, _: &str) -> &Rig {
        self
    }
}

/// The history of one transactional id. A transaction's number is its index in `fates`.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct History {
    /// What its producer knows of each transaction's outcome.
    fates: Vec<Fate>,
    /// The numbers that stand for offset commits outside of any transaction.
    alone: Vec<usize>,
    /// What the consumer has read so far, by index in `TOPICS`.
    shown: BTreeMap<i32, Read>,
}

impl History {
    /// Returns the number of the next transaction.
    pub(super) fn next_number(&self) -> usize {
        self.fates.len()
    }

    /// Lets a producer begin the next transaction.
    pub(super) fn begin(&mut self, client: &mut Client) {
        client.begin(self.next_number());
        self.fates.push(Fate::Abandoned);
    }

    /// Records an offset commit outside of any transaction.
    pub(super) fn commit_alone(&mut self) {
        self.alone.push(self.next_number());
        self.fates.push(Fate::Committed);
    }

    /// Returns a producer's next request, whose response it then waits for.
    pub(super) fn request(&mut self, client: &mut Client) -> Option<Asks> {
        let request = client.next()?;
        if client.doing == Doing::Ending(true) {
            self.fates[client.number] = Fate::Unknown;
        }
        client.waits = true;
        Some(request)
    }

    /// Gives a producer its response, if there is one.
    pub(super) fn respond(&mut self, client: &mut Client, reply: Option<Reply>) {
        let number = client.number;
        if let Some(Reply::Body(response)) = reply
            && let Some(fate) = client.hear(&response)
        {
            self.fates[number] = fate;
        }
    }

    /// Lets the consumer read up to the LSO of each partition.
    pub(super) fn consume(&mut self, leaders: &impl Leaders) {
        for (number, topic) in TOPICS.iter().enumerate() {
            let stable = leaders.partition(topic).map_or(0, Partition::stable);
            let upto = self.shown.get(&(number as i32)).map_or(0, |shown| shown.1);
            if stable > upto
                && let Some((read, upto)) = read(leaders, number, upto)
            {
                let shown = self.shown.entry(number as i32).or_default();
                shown.0.extend(read);
                shown.1 = upto;
            }
        }
    }

    /// Returns what the producers know and a consumer reads now. If `sure`, every acknowledged commit must already be visible.
    fn ledger(&self, leaders: &impl Leaders, sure: bool) -> Ledger {
        let fate = |fate: &Fate| match fate {
            Fate::Committed if !sure => Fate::Unknown,
            fate => *fate,
        };
        let written = self.fates.iter().enumerate().map(|(number, known)| {
            let is_alone = self.alone.contains(&number);
            let topics = if is_alone { 0 } else { TOPICS.len() as i32 };
            let written = Written {
                records: (0..topics).map(|topic| (topic, 1)).collect(),
                offset: true,
                fate: fate(known),
                ..Written::default()
            };
            (number as u64, written)
        });
        let mut ledger = Ledger {
            written: written.collect(),
            committed: committed_offset(leaders),
            ..Ledger::default()
        };
        for number in 0..TOPICS.len() {
            let key = number as i32;
            if let Some((read, _)) = read(leaders, number, 0) {
                ledger.read.insert(key, read);
                let shown = self.shown.get(&key);
                ledger
                    .read_before
                    .extend(shown.map(|shown| (key, shown.clone())));
            }
        }
        ledger
    }

    /// Returns true if nothing aborted is read, and what was read stays. Once all markers are written, each transaction must also be read
    /// once and in full, or not at all.
    pub(super) fn is_right(&self, leaders: &impl Leaders) -> bool {
        if leaders.is_at_rest() {
            return judge(&self.ledger(leaders, true)).is_ok();
        }
        let ledger = self.ledger(leaders, false);
        let judges = [reads_what_counts, keeps_order, reads_what_stays];
        judges.iter().all(|judge| judge(&ledger).is_ok())
    }

    /// Returns true if no leader's LSO is below the consumer's position.
    pub(super) fn is_stable(&self, leaders: &impl Leaders) -> bool {
        self.shown.iter().all(|(number, (_, upto))| {
            let partition = leaders.partition(TOPICS[*number as usize]);
            let serving = partition.filter(|partition| partition.serving().is_some());
            serving.is_none_or(|partition| partition.stable() >= *upto)
        })
    }

    /// Returns the most transactions that the consumer has read from one partition.
    pub(super) fn transactions_read(&self) -> usize {
        let counts = self.shown.values().map(|(read, _)| read.len());
        counts.max().unwrap_or(0)
    }
}

/// Reads `TOPICS[number]` with `read_committed`, starting at `from`. Returns `None` if no broker serves it.
fn read(leaders: &impl Leaders, number: usize, from: Offset) -> Option<Read> {
    let rig = leaders.leader(TOPICS[number]);
    let partition = rig.partition(TOPICS[number])?;
    let (_, log) = partition.serving()?;
    let stable = partition.stable();
    let disk = rig.disk(&partition.folder())?;
    let indexed = log.transactions.indexed(0, stable);
    let indexed = indexed.iter().flat_map(|piece| disk.indexed(piece));
    let mut aborted = log.transactions.aborted(0, stable);
    aborted.extend(indexed);
    aborted.sort_by_key(|one| one.first);
    let mut aborted = PassOver::new(aborted);
    let mut all = Vec::new();
    for batch in disk.read(stable).filter_map(check_stored) {
        let header = batch.header();
        if aborted.is_aborted(header) || header.is_control() || header.base_offset < from {
            continue;
        }
        for record in read::Records::of(&batch).flatten() {
            let number = record.value.and_then(|value| value.first().copied());
            let value = Value {
                producer: number.map_or(u64::MAX, u64::from),
                number: 0,
            };
            all.push((record.offset, value));
        }
    }
    Some((all, stable))
}

/// Returns the group's committed offset, or -1.
fn committed_offset(leaders: &impl Leaders) -> Offset {
    let mut coordinators = leaders
        .leader(OFFSETS)
        .node
        .iter()
        .flat_map(Node::coordinators);
    let offsets = coordinators.find_map(|one| one.state.offsets.get(&GROUP));
    let one = offsets.and_then(|offsets| offsets.get(&(Str::from_static(TOPICS[0]), 0)));
    one.map_or(-1, |one| one.offset)
}
