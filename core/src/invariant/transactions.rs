//! What transactions promised: judges over what the producers of one transactional id did, and what was read of it.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::vec::Vec;

use super::history::{Value, Violation};
use crate::ids::Offset;

/// What its producer knows of a transaction's end.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Fate {
    /// Nobody ever asked to commit it.
    #[default]
    Abandoned,
    /// Somebody asked to commit it, and did not hear what came of it.
    Unknown,
    /// It was committed.
    Committed,
}

/// A transaction, as its producer knows it. One without records is an offset that was committed outside of all transactions: it counts at once.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Written {
    /// How many records it wrote, by partition. Their values have the transaction's number, and count from 0.
    pub records: BTreeMap<i32, u64>,
    /// It committed an offset as well, which is its number.
    pub offset: bool,
    /// What became of it.
    pub fate: Fate,
}

/// All that happened under one transactional id. Each transaction has a greater number than those before it.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Ledger {
    /// By number.
    pub written: BTreeMap<u64, Written>,
    /// By partition: what is read in the end by who reads only what is committed.
    pub read: BTreeMap<i32, Vec<(Offset, Value)>>,
    /// By partition: what was read of it all along, and up to where.
    pub read_before: BTreeMap<i32, (Vec<(Offset, Value)>, Offset)>,
    /// Where the group is that offsets were committed for; -1 if it is nowhere.
    pub committed: Offset,
}

/// A judge.
pub type Property = fn(&Ledger) -> Result<(), Violation>;

/// All judges.
pub const EXACTLY_ONCE: [Property; 5] = [
    reads_what_counts,
    is_whole,
    keeps_order,
    reads_what_stays,
    moves_offsets,
];

/// Applies all judges.
///
/// # Errors
/// The first that finds something.
pub fn judge(ledger: &Ledger) -> Result<(), Violation> {
    EXACTLY_ONCE
        .iter()
        .try_for_each(|property| property(ledger))
}

fn violation(property: &'static str, what: alloc::string::String) -> Result<(), Violation> {
    Err(Violation { property, what })
}

/// The transactions of which something is read.
fn seen(ledger: &Ledger) -> BTreeSet<u64> {
    let read = ledger.read.values().flatten();
    read.map(|(_, value)| value.producer).collect()
}

/// Nothing is read that nobody asked to commit, and all is read that was committed.
///
/// # Errors
/// The first transaction that is not as its producer was told.
pub fn reads_what_counts(ledger: &Ledger) -> Result<(), Violation> {
    let seen = seen(ledger);
    for (number, written) in &ledger.written {
        if written.fate == Fate::Abandoned && seen.contains(number) {
            let what = format!("transaction {number} is visible, but was not committed");
            return violation("aborted-read", what);
        }
        if written.fate == Fate::Committed && !seen.contains(number) && !written.records.is_empty()
        {
            let what =
                format!("transaction {number} was committed, but none of its records is visible");
            return violation("committed-survive", what);
        }
    }
    match seen.iter().find(|one| !ledger.written.contains_key(one)) {
        Some(number) => violation(
            "aborted-read",
            format!("no producer wrote transaction {number}"),
        ),
        None => Ok(()),
    }
}

/// Of a transaction that is read everything is, once.
///
/// # Errors
/// The first of which something is missing, or there more than once.
pub fn is_whole(ledger: &Ledger) -> Result<(), Violation> {
    for number in seen(ledger) {
        let written = ledger.written.get(&number);
        for (partition, &count) in written.iter().flat_map(|written| &written.records) {
            let read = ledger.read.get(partition).into_iter().flatten();
            let of_this = read.filter(|(_, value)| value.producer == number);
            let numbers: Vec<u64> = of_this.map(|(_, value)| value.number).collect();
            if numbers != (0..count).collect::<Vec<_>>() {
                let what = format!(
                    "transaction {number} wrote {count} records to partition {partition}, but {numbers:?} are visible"
                );
                return violation("torn-transaction", what);
            }
        }
    }
    Ok(())
}

/// Transactions follow one another in each partition as they were begun: who was fenced writes nothing more.
///
/// # Errors
/// The first that comes behind a later one.
pub fn keeps_order(ledger: &Ledger) -> Result<(), Violation> {
    for (partition, read) in &ledger.read {
        for pair in read.windows(2) {
            let [(_, before), (offset, after)] = pair else {
                continue;
            };
            if after.producer < before.producer {
                let what = format!(
                    "partition {partition} at {offset}: transaction {} follows the later transaction {}",
                    after.producer, before.producer
                );
                return violation("fenced-writes", what);
            }
        }
    }
    Ok(())
}

/// What was once read is what is read in the end: nothing is shown before it is certain.
///
/// # Errors
/// The first partition in which something else was read.
pub fn reads_what_stays(ledger: &Ledger) -> Result<(), Violation> {
    for (partition, (before, upto)) in &ledger.read_before {
        let read = ledger.read.get(partition).into_iter().flatten();
        let now: Vec<_> = read.filter(|(offset, _)| offset < upto).copied().collect();
        if now != *before {
            let differs = now.iter().zip(before).find(|(now, before)| now != before);
            let what = format!(
                "partition {partition} below {upto}: {} records were read, but the final log has {}; first difference: {differs:?}",
                before.len(),
                now.len()
            );
            return violation("unstable-read", what);
        }
    }
    Ok(())
}

/// The group is where it was last put by what counts. An offset that was committed outside of transactions may come late if nobody answered.
///
/// # Errors
/// If it is elsewhere.
pub fn moves_offsets(ledger: &Ledger) -> Result<(), Violation> {
    let seen = seen(ledger);
    let counts = |(number, written): &(&u64, &Written)| {
        let alone = written.records.is_empty() && written.fate == Fate::Committed;
        written.offset && (alone || seen.contains(number))
    };
    let last = ledger.written.iter().rfind(counts);
    let last = last.map_or(-1, |(number, _)| *number as Offset);
    let may_be_late = |written: &Written| {
        written.offset && written.records.is_empty() && written.fate == Fate::Unknown
    };
    let here = ledger.written.get(&(ledger.committed as u64));
    if ledger.committed == last || here.is_some_and(may_be_late) {
        return Ok(());
    }
    let what = format!(
        "the group's offset is {}, but its last commit was {last}",
        ledger.committed
    );
    violation("torn-transaction", what)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(producer: u64, number: u64) -> Value {
        Value { producer, number }
    }

    /// Two committed transactions and an aborted one, over two partitions.
    fn good() -> Ledger {
        let written = |fate, offset| Written {
            records: [(0, 2), (1, 1)].into(),
            offset,
            fate,
        };
        let read: BTreeMap<i32, Vec<(Offset, Value)>> = [
            (
                0,
                Vec::from([
                    (0, value(1, 0)),
                    (1, value(1, 1)),
                    (7, value(3, 0)),
                    (8, value(3, 1)),
                ]),
            ),
            (1, Vec::from([(0, value(1, 0)), (4, value(3, 0))])),
        ]
        .into();
        Ledger {
            written: [
                (1, written(Fate::Committed, true)),
                (2, written(Fate::Abandoned, true)),
                (3, written(Fate::Unknown, false)),
            ]
            .into(),
            read_before: [(0, (read[&0][..2].to_vec(), 5))].into(),
            read,
            committed: 1,
        }
    }

    #[test]
    fn a_good_ledger_passes() {
        assert_eq!(judge(&good()), Ok(()));
    }

    #[test]
    fn planted_faults_are_flagged() {
        type Fault = fn(&mut Ledger);
        let faults: [(&str, Fault); 8] = [
            ("aborted-read", |ledger| {
                let row = (9, value(2, 0));
                ledger.read.entry(1).or_default().push(row);
            }),
            ("aborted-read", |ledger| drop(ledger.written.remove(&3))),
            ("committed-survive", |ledger| {
                let rows = ledger.read.values_mut();
                rows.for_each(|rows| rows.retain(|(_, value)| value.producer != 1));
            }),
            ("torn-transaction", |ledger| drop(ledger.read.remove(&1))),
            ("torn-transaction", |ledger| {
                let row = (9, value(3, 1));
                ledger.read.entry(0).or_default().push(row);
            }),
            ("fenced-writes", |ledger| {
                ledger.read.entry(1).or_default().reverse();
            }),
            ("unstable-read", |ledger| {
                ledger.read_before.entry(0).or_default().0.pop();
            }),
            ("torn-transaction", |ledger| ledger.committed = 3),
        ];
        for (property, fault) in faults {
            let mut ledger = good();
            fault(&mut ledger);
            let flagged = judge(&ledger).expect_err("a planted fault is flagged");
            assert_eq!(flagged.property, property, "{}", flagged.what);
        }
    }

    #[test]
    fn what_was_committed_outside_of_transactions_counts_at_once() {
        let alone = |fate| Written {
            offset: true,
            fate,
            ..Written::default()
        };
        let mut ledger = good();
        ledger.written.insert(4, alone(Fate::Committed));
        ledger.written.insert(5, alone(Fate::Unknown));
        for (committed, is_right) in [(1, false), (3, false), (4, true), (5, true)] {
            ledger.committed = committed;
            assert_eq!(moves_offsets(&ledger).is_ok(), is_right, "{committed}");
        }
    }
}
