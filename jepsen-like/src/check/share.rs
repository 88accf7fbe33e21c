//! Delivery, dead letters and order by key in the share group.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::Anomalies;
use super::log::{Index, describe};
use crate::history::{Function, History, Micros, Op, Outcome, Record};
use crate::options::Workload;

/// A partition and an offset.
type Place = (u32, i64);

/// The operations of the share group that name each record, in the order of the history.
struct Events<'a>(BTreeMap<Place, Vec<&'a Op>>);

impl<'a> Events<'a> {
    fn of(&self, place: Place) -> impl Iterator<Item = &'a Op> {
        self.0.get(&place).into_iter().flatten().copied()
    }

    fn confirmed(&self, place: Place, f: Function) -> Option<&'a Op> {
        self.of(place).find(|op| op.f == f && op.is_ok())
    }
}

fn place(record: &Record) -> Place {
    (record.partition, record.offset)
}

pub(super) fn check(
    history: &History,
    index: &Index,
    found: &mut Anomalies,
    allowed: &mut Anomalies,
) {
    if history.header.workload != Workload::Share {
        return;
    }
    let mut events = Events(BTreeMap::new());
    for op in history.ops.iter().filter(|op| op.is_share()) {
        for at in &op.offsets {
            events.0.entry(*at).or_default().push(op);
        }
    }
    let mut dead = BTreeMap::new();
    for op in &history.ops {
        for letter in &op.dead_letters {
            let is_first = dead.insert(place(letter), op).is_none();
            let original = index.log.get(&place(letter));
            if is_first && original.is_some_and(|(original, _)| *original != letter) {
                found.add("wrong-dead-letter", Some(letter.value), &[op], || {
                    format!("a dead letter claims to be {}", describe(letter))
                });
            }
        }
    }
    after_accept(&events, found);
    conflicts(&events, &dead, allowed);
    completion(history, index, &events, &dead, found);
    if history.header.is_ordered_by_key {
        key_order(index, &events, &dead, found);
    }
}

/// After a confirmed accept, no new fetch gets the record.
fn after_accept(events: &Events, found: &mut Anomalies) {
    for (&(partition, offset), ops) in &events.0 {
        let Some(accept) = events.confirmed((partition, offset), Function::Accept) else {
            continue;
        };
        for (at, delivery) in ops.iter().enumerate() {
            if delivery.f != Function::Acquire || delivery.start <= accept.end {
                continue;
            }
            // If the fetch may be older than the accept, a confirmed acknowledgement proves that the member held the record after it.
            let next = ops[at + 1..]
                .iter()
                .find(|op| op.process == delivery.process);
            let held = next.filter(|op| op.f != Function::Acquire && op.is_ok());
            if held.is_some() || delivery.fetched_after.unwrap_or(delivery.start) > accept.end {
                let proof = Vec::from_iter([accept, delivery].into_iter().chain(held.copied()));
                found.add("delivered-after-accept", None, &proof, || {
                    format!("offset {offset} of partition {partition} was accepted, and then delivered again")
                });
                break;
            }
        }
    }
}

/// A record has at most one confirmed accept or reject, and no dead letter after an accept.
///
/// Kafka breaks this, because it confirms any acknowledgement below the start offset, even if the member's lock has expired.
fn conflicts(events: &Events, dead: &BTreeMap<Place, &Op>, allowed: &mut Anomalies) {
    for &at in events.0.keys() {
        let is_final = |op: &&Op| matches!(op.f, Function::Accept | Function::Reject) && op.is_ok();
        let mut outcomes = Vec::from_iter(events.of(at).filter(is_final));
        if events.confirmed(at, Function::Accept).is_some() {
            outcomes.extend(dead.get(&at));
        }
        if outcomes.len() > 1 {
            allowed.add("conflicting-outcome", None, &outcomes, || {
                format!("offset {} of partition {} was finished twice", at.1, at.0)
            });
        }
    }
}

/// Every record up to the drain is accepted or has a dead letter, and no dead letter is lost.
fn completion(
    history: &History,
    index: &Index,
    events: &Events,
    dead: &BTreeMap<Place, &Op>,
    found: &mut Anomalies,
) {
    let drain = history.ops.iter().find(|op| op.f == Function::Drain);
    // Without these two, the recovery checker has reported why.
    let (Some(drain), Some(last)) = (drain, index.final_read.filter(|last| last.is_ok())) else {
        return;
    };
    let surviving: HashSet<_> = last.dead_letters.iter().map(place).collect();
    for &(partition, end) in &drain.offsets {
        for (at, &(record, witness)) in index.log.range((partition, 0)..=(partition, end.max(0))) {
            if surviving.contains(at) {
                continue;
            }
            // The drain need not wait for the dead letter of a later reject. A reject beside an accept is a conflict.
            let is_accepted = events.confirmed(*at, Function::Accept).is_some();
            let reject = events.confirmed(*at, Function::Reject);
            let reject = reject.filter(|reject| reject.end <= history.healed && !is_accepted);
            let may_accept = |op: &Op| op.f == Function::Accept && op.outcome != Outcome::Fail;
            if let Some(proof) = reject.or_else(|| dead.get(at).copied()) {
                found.add(
                    "lost-dead-letter",
                    Some(record.value),
                    &[proof, last],
                    || {
                        format!(
                            "the final read lacks the dead letter of {}",
                            describe(record)
                        )
                    },
                );
            } else if !events.of(*at).any(may_accept) {
                let proof = [witness, events.of(*at).last().unwrap_or(witness), drain];
                found.add("unfinished-record", Some(record.value), &proof, || {
                    format!(
                        "{} was not accepted, and has no dead letter",
                        describe(record)
                    )
                });
            }
        }
    }
}

/// Returns a time before which the record was certainly unfinished, with the operation that shows it.
fn unfinished_until<'a>(events: &Events<'a>, at: Place, is_dead: bool) -> (Micros, Option<&'a Op>) {
    let attempts = || {
        let ops = events.of(at).filter(|op| op.outcome != Outcome::Fail);
        ops.filter(|op| matches!(op.f, Function::Accept | Function::Reject))
    };
    let confirmed = attempts().filter(|op| op.is_ok()).min_by_key(|op| op.start);
    if confirmed.is_none() && is_dead {
        // It may have reached the delivery limit at any time after the start of its last confirmed release.
        let releases = events.of(at).filter(|op| op.f == Function::Release);
        let release = releases.filter(|op| op.is_ok()).max_by_key(|op| op.start);
        return (release.map_or(0, |op| op.start), release);
    }
    let first = confirmed.or_else(|| attempts().min_by_key(|op| op.start));
    (first.map_or(Micros::MAX, |op| op.start), first)
}

/// A record is not delivered while an earlier record with the same partition and key is unfinished.
fn key_order(index: &Index, events: &Events, dead: &BTreeMap<Place, &Op>, found: &mut Anomalies) {
    // By partition and key: of the earlier records, the one that was unfinished for longest.
    let mut blockers: HashMap<(u32, i64), (Micros, Option<&Op>, &Record)> = HashMap::new();
    for (at, &(record, _)) in &index.log {
        let deliveries = events.of(*at).filter(|op| op.f == Function::Acquire);
        let key = (record.partition, record.key);
        let blocker = blockers.get(&key).copied();
        if let (Some(delivery), Some((until, proof, earlier))) =
            (deliveries.min_by_key(|op| op.end), blocker)
            && delivery.end < until
        {
            let proof = [delivery, proof.unwrap_or(delivery)];
            found.add("key-disorder", Some(record.value), &proof, || {
                format!(
                    "{} was delivered while offset {} with the same key was unfinished",
                    describe(record),
                    earlier.offset
                )
            });
        }
        let (until, proof) = unfinished_until(events, *at, dead.contains_key(at));
        if blocker.is_none_or(|blocker| blocker.0 < until) {
            blockers.insert(key, (until, proof, record));
        }
    }
}

#[cfg(test)]
mod tests;
