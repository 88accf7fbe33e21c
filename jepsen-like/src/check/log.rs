//! Reconstructs the partitions from all offsets that clients were told, and checks what survived.

use std::collections::{BTreeMap, HashMap, HashSet};

use super::Anomalies;
use crate::history::{Function, History, NO_OFFSET, Op, Outcome, Record};
use crate::options::Workload;

/// A record, and the operation that wrote or read it.
pub(super) type Sighting<'a> = (&'a Record, &'a Op);

pub(super) struct Index<'a> {
    pub writers: HashMap<i64, Sighting<'a>>,
    /// The first read of each value.
    pub readers: HashMap<i64, Sighting<'a>>,
    /// The first claim to each partition and offset, by an acknowledgement or a read.
    pub log: BTreeMap<(u32, i64), Sighting<'a>>,
    /// The last attempt at a final read.
    pub final_read: Option<&'a Op>,
    /// The values in that read.
    pub surviving: HashSet<i64>,
}

pub(super) fn describe(record: &Record) -> String {
    format!(
        "value {} at offset {} of partition {}",
        record.value, record.offset, record.partition
    )
}

impl<'a> Index<'a> {
    /// Also reports values with two offsets, offsets with two values, and values that nobody sent.
    pub(super) fn build(history: &'a History, found: &mut Anomalies) -> Self {
        let ops = &history.ops;
        let writers: HashMap<_, _> = ops
            .iter()
            .flat_map(|op| {
                op.writes
                    .iter()
                    .map(move |write| (write.value, (write, op)))
            })
            .collect();
        let (mut readers, mut log) = (HashMap::new(), BTreeMap::new());
        let mut places: HashMap<i64, Sighting> = HashMap::with_capacity(writers.len());
        // Consumers read a record many times, and it should count as one anomaly.
        let mut reported = HashSet::new();
        for op in ops {
            for read in &op.reads {
                let is_first =
                    std::ptr::eq(readers.entry(read.value).or_insert((read, op)).0, read);
                let is_sent = || {
                    writers.get(&read.value).is_some_and(|(write, _)| {
                        (write.partition, write.key) == (read.partition, read.key)
                    })
                };
                if is_first && !is_sent() {
                    found.add("foreign-value", Some(read.value), &[op], || {
                        format!(
                            "{} was never sent there with key {}",
                            describe(read),
                            read.key
                        )
                    });
                }
            }
            // The offsets of an aborted transaction are no claim: nothing promises that its records stay.
            for record in op.acknowledged().chain(&op.reads) {
                let place = (record.partition, record.offset);
                let (other, other_op) = *log.entry(place).or_insert((record, op));
                if other.value != record.value && reported.insert((true, place)) {
                    found.add(
                        "inconsistent-offset",
                        Some(record.value),
                        &[other_op, op],
                        || format!("{} was value {} before", describe(record), other.value),
                    );
                }
                let (other, other_op) = *places.entry(record.value).or_insert((record, op));
                if (other.partition, other.offset) != place && reported.insert((false, place)) {
                    found.add(
                        "duplicate-write",
                        Some(record.value),
                        &[other_op, op],
                        || format!("{} is also at offset {}", describe(record), other.offset),
                    );
                }
            }
        }
        let final_read = ops.iter().rfind(|op| op.f == Function::FinalRead);
        let surviving = final_read
            .iter()
            .flat_map(|op| &op.reads)
            .map(|read| read.value)
            .collect();
        Self {
            writers,
            readers,
            log,
            final_read,
            surviving,
        }
    }
}

/// Every record that was acknowledged or read must be in the final read, unless compaction may remove it.
pub(super) fn survival(history: &History, index: &Index, found: &mut Anomalies) {
    let Some(last) = index.final_read else { return };
    if history.header.workload == Workload::Compaction {
        return compaction(history, index, last, found);
    }
    let reached: HashMap<_, _> = last
        .reads
        .iter()
        .map(|read| (read.partition, read.offset))
        .collect();
    let mut reported = HashSet::new();
    for op in &history.ops {
        for record in op.acknowledged().chain(&op.reads) {
            if index.surviving.contains(&record.value) || !reported.insert(record.value) {
                continue;
            }
            // A record that should never have been read is an aborted read, and is right to be gone.
            if index
                .writers
                .get(&record.value)
                .is_some_and(|writer| writer.1.outcome == Outcome::Fail)
            {
                continue;
            }
            if last.is_ok()
                || reached
                    .get(&record.partition)
                    .is_some_and(|&end| end >= record.offset)
            {
                found.add("lost-write", Some(record.value), &[op, last], || {
                    format!(
                        "{} was acknowledged or read, but the final read lacks it",
                        describe(record)
                    )
                });
            } else if !index.readers.contains_key(&record.value) {
                found.add("unseen-write", Some(record.value), &[op, last], || {
                    format!(
                        "{} was acknowledged, but no consumer got that far",
                        describe(record)
                    )
                });
            }
        }
    }
}

/// The final read must end each key with its latest known record, or with a later one.
fn compaction(history: &History, index: &Index, last: &Op, found: &mut Anomalies) {
    if !last.is_ok() {
        return;
    }
    let key = |record: &Record| (record.partition, record.key);
    let mut latest: BTreeMap<_, Sighting> = BTreeMap::new();
    let mut unknown_tombstones = HashSet::new();
    for op in history.ops.iter().filter(|op| op.line != last.line) {
        for record in op.acknowledged().chain(&op.reads) {
            let known = latest.entry(key(record)).or_insert((record, op));
            if record.offset > known.0.offset {
                *known = (record, op);
            }
        }
        // A tombstone that nobody saw may have deleted the key at any later time, and then expired.
        let is_unseen = |write: &&Record| {
            write.value < 0
                && write.offset == NO_OFFSET
                && !index.readers.contains_key(&write.value)
        };
        unknown_tombstones.extend(op.writes.iter().filter(is_unseen).map(key));
    }
    let survivors: HashMap<_, _> = last.reads.iter().map(|read| (key(read), read)).collect();
    for (key, (record, op)) in latest {
        let is_tombstone = record.value < 0;
        let is_right = match survivors.get(&key) {
            Some(survivor) => survivor.value == record.value || survivor.offset > record.offset,
            None => is_tombstone || unknown_tombstones.contains(&key),
        };
        if !is_right {
            let kind = if is_tombstone {
                "resurrected-key"
            } else {
                "lost-write"
            };
            found.add(kind, Some(record.value), &[op, last], || {
                let instead = survivors
                    .get(&key)
                    .map_or_else(|| "nothing".into(), |survivor| describe(survivor));
                format!(
                    "the latest record of key {} is {}, but the final read has {instead}",
                    record.key,
                    describe(record)
                )
            });
        }
    }
}
