//! What was written to the keyed topic, and what a read_committed consumer may therefore read.

use std::collections::BTreeMap;
use std::ops::Range;

use highwater_batches::{Records, UNPACKED};
use highwater_core::Offset;
use highwater_core::invariant::history::Violation;
use highwater_core::invariant::transactions::Fate;
use highwater_core::records::Batch;

/// A record of the keyed topic. Values are unique, and `None` is a tombstone.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Row {
    pub(super) key: u64,
    pub(super) value: Option<u64>,
}

/// Rows by offset.
pub(super) type Rows = BTreeMap<Offset, Row>;

/// Returns the rows of a batch.
pub(super) fn rows(batch: &Batch) -> Rows {
    let number = |bytes: bytes::Bytes| u64::from_be_bytes(bytes[..].try_into().expect("8 bytes"));
    let records = Records::of(batch, UNPACKED).expect("the batch is intact");
    let records = records.map(|record| record.expect("the batch is intact"));
    let rows = records.map(|record| {
        let key = number(record.key.expect("every row has a key"));
        let value = record.value.map(number);
        (record.offset, Row { key, value })
    });
    rows.collect()
}

/// What a consumer read of a range of offsets, without a break.
#[derive(Clone, Debug, Default)]
pub(super) struct Scan {
    pub(super) offsets: Range<Offset>,
    pub(super) rows: Rows,
}

/// How many committed records were missing from a scan because of compaction.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Compacted {
    pub(super) values: u64,
    pub(super) tombstones: u64,
}

#[derive(Debug, Default)]
pub(super) struct History {
    /// The outcome of each transaction, by its number. A batch outside a transaction counts as one.
    pub(super) fates: Vec<Fate>,
    /// Acknowledged rows and their transactions. A producer commits only once all its rows are acknowledged.
    pub(super) acked: BTreeMap<Offset, (Row, usize)>,
    /// The number of rows that were drawn.
    pub(super) drawn: u64,
    pub(super) may_be_compacted: bool,
    /// The log start at the end of the seed.
    pub(super) log_start: Offset,
}

impl History {
    pub(super) fn acked_end(&self) -> Offset {
        self.acked
            .last_key_value()
            .map_or(0, |(offset, _)| offset + 1)
    }

    /// Returns the acknowledged rows from `start` on that a consumer may see, with their outcome.
    fn visible(&self, start: Offset) -> impl DoubleEndedIterator<Item = (Offset, Row, Fate)> {
        let rows = self.acked.range(start..);
        let rows =
            rows.map(|(&offset, &(row, transaction))| (offset, row, self.fates[transaction]));
        rows.filter(|(.., fate)| *fate != Fate::Abandoned)
    }

    fn check_rows(&self, rows: &Rows) -> Result<(), Violation> {
        for (offset, row) in rows {
            let acked = self.acked.get(offset).filter(|(acked, _)| acked == row);
            if acked.is_none_or(|(_, transaction)| self.fates[*transaction] == Fate::Abandoned) {
                let what = format!("{row:?} at {offset} is aborted, or a duplicate");
                return Err(Violation {
                    property: "table-aborted-read",
                    what,
                });
            }
        }
        Ok(())
    }

    /// Checks that a scan has only committed rows, and lacks none that compaction must keep.
    pub(super) fn check_scan(&self, scan: &Scan) -> Result<Compacted, Violation> {
        self.check_rows(&scan.rows)?;
        let latest: BTreeMap<u64, Offset> = self
            .visible(scan.offsets.start)
            .map(|(offset, row, _)| (row.key, offset))
            .collect();
        let mut compacted = Compacted::default();
        for (offset, row, fate) in self.visible(scan.offsets.start) {
            if offset >= scan.offsets.end
                || fate != Fate::Committed
                || scan.rows.contains_key(&offset)
            {
                continue;
            }
            match row.value {
                None if self.may_be_compacted => compacted.tombstones += 1,
                Some(_) if self.may_be_compacted && latest[&row.key] > offset => {
                    compacted.values += 1
                }
                _ => {
                    let what = format!("a read of {:?} lacks {row:?} at {offset}", scan.offsets);
                    return Err(Violation {
                        property: "table-lost-record",
                        what,
                    });
                }
            }
        }
        Ok(compacted)
    }

    /// Checks that all rows from `start` on give each key its last committed value.
    pub(super) fn check_table(&self, start: Offset, rows: &Rows) -> Result<(), Violation> {
        self.check_rows(rows)?;
        let table: BTreeMap<u64, Option<u64>> =
            rows.values().map(|row| (row.key, row.value)).collect();
        // A transaction with an unknown outcome leaves a key more than one possible value.
        let mut allowed: BTreeMap<u64, Vec<Option<u64>>> = BTreeMap::new();
        for (_, row, fate) in self.visible(start) {
            let values = allowed.entry(row.key).or_insert_with(|| vec![None]);
            if fate == Fate::Committed {
                values.clear();
            }
            values.push(row.value);
        }
        for (key, values) in allowed {
            let value = table.get(&key).copied().flatten();
            if !values.contains(&value) {
                let what = format!("key {key} has the value {value:?}, not one of {values:?}");
                return Err(Violation {
                    property: "table-differs",
                    what,
                });
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Key 1 is written and deleted. Key 2 is written, and then written by an aborted and by an undecided transaction.
    fn history() -> History {
        let rows = [
            (1, Some(10), 0),
            (2, Some(11), 0),
            (1, None, 0),
            (2, Some(12), 1),
            (2, Some(13), 2),
        ];
        History {
            fates: vec![Fate::Committed, Fate::Abandoned, Fate::Unknown],
            acked: (0..)
                .zip(rows.map(|(key, value, txn)| (Row { key, value }, txn)))
                .collect(),
            may_be_compacted: true,
            ..History::default()
        }
    }

    fn rows_at(offsets: &[Offset]) -> Rows {
        offsets
            .iter()
            .map(|at| (*at, history().acked[at].0))
            .collect()
    }

    #[test]
    fn a_table_must_hold_the_last_committed_values() {
        for (offsets, violation) in [
            (&[0, 1, 2][..], None),
            (&[1], None),
            (&[4], None),
            (&[0, 1], Some("table-differs")),
            (&[], Some("table-differs")),
            (&[1, 3], Some("table-aborted-read")),
        ] {
            let checked = history().check_table(0, &rows_at(offsets));
            assert_eq!(
                checked.err().map(|violation| violation.property),
                violation,
                "{offsets:?}"
            );
        }
    }

    #[test]
    fn only_compaction_may_remove_a_committed_row() {
        let scan = Scan {
            offsets: 0..3,
            rows: rows_at(&[1]),
        };
        let mut history = history();
        assert_eq!(
            history.check_scan(&scan),
            Ok(Compacted {
                values: 1,
                tombstones: 1
            })
        );
        history.may_be_compacted = false;
        assert!(history.check_scan(&scan).is_err());
    }
}
