//! What was written to a topic, and what a reader may and must therefore get.
//!
//! A read is checked twice. Its rows must agree at once with all acknowledgements and other reads. What it lacks is judged at the end,
//! when the outcomes of transactions and the latest row of each key are known.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use highwater_core::Offset;
use highwater_core::invariant::history::{Value, Violation};
use highwater_core::invariant::transactions::Fate;
use highwater_io_sim::clock;

use super::{Row, Rows};
use crate::events::{self, Kind};
use crate::exclusions::Exclusion;
use crate::library::draw;
use crate::plan::{Feature, Features};

/// All that a reader got of a range of offsets.
#[derive(Clone, Debug, Default)]
pub(crate) struct Scan {
    pub(crate) offsets: Range<Offset>,
    pub(crate) rows: Rows,
    pub(crate) is_read_committed: bool,
}

#[derive(Clone, Copy, Debug)]
struct Sent {
    row: Row,
    partition: i32,
    transaction: Option<usize>,
    /// How many rows were sent before its batch.
    order: usize,
    offset: Option<Offset>,
    is_acked: bool,
}

/// A row that a reader must get if it passes its offset.
struct Requirement {
    row: Row,
    /// This holds for reads that end when at most so many rows have been sent.
    until_sent: usize,
}

type Requirements = BTreeMap<Offset, Requirement>;

#[derive(Debug, Default)]
pub(crate) struct Contents {
    features: Features,
    pub(crate) partition_count: i32,
    /// The greatest partition count that has been requested.
    pub(crate) requested_partitions: i32,
    /// The outcome of each transaction, by its number. A producer commits only once all its rows are acknowledged.
    pub(crate) fates: Vec<Fate>,
    /// A config lets the broker decide where the partitions start.
    pub(crate) has_retention: bool,
    /// `retention.ms`, if it lets records expire.
    pub(crate) retention_ms: Option<i64>,
    /// The greatest error of a broker's wall clock so far.
    pub(crate) max_skew_ms: i64,
    sent: BTreeMap<Value, Sent>,
    /// The rows whose partition and offset an acknowledgement or a read has shown.
    log: BTreeMap<(i32, Offset), Value>,
    /// Each with its partition, and the number of rows that had been sent at its end.
    scans: Vec<(i32, usize, Scan)>,
    /// By partition: the greatest offset in a DeleteRecords request.
    deleted_below: BTreeMap<i32, Offset>,
    /// The partitions and offsets at which a replica has started an empty log, without producer state.
    empty_starts: BTreeSet<(i32, Offset)>,
}

fn violation(property: &'static str, partition: i32, what: String) -> Result<(), Violation> {
    Err(Violation {
        property,
        what: format!("partition {partition}: {what}"),
    })
}

impl Contents {
    pub(super) fn new(features: Features, partition_count: i32) -> Self {
        Self {
            features,
            partition_count,
            requested_partitions: partition_count,
            ..Self::default()
        }
    }

    pub(crate) fn sent_count(&self) -> u64 {
        self.sent.len() as u64
    }

    pub(crate) fn on_send(&mut self, partition: i32, rows: &[Row], transaction: Option<usize>) {
        let order = self.sent.len();
        let sent = |row: &Row| {
            (
                row.id,
                Sent {
                    row: *row,
                    partition,
                    transaction,
                    order,
                    offset: None,
                    is_acked: false,
                },
            )
        };
        self.sent.extend(rows.iter().map(sent));
    }

    pub(crate) fn on_ack(
        &mut self,
        partition: i32,
        base: Offset,
        ids: &[Value],
    ) -> Result<(), Violation> {
        for (offset, id) in (base..).zip(ids) {
            let sent = self.sent.get_mut(id).expect("the producer has sent it");
            sent.is_acked = true;
            let row = sent.row;
            self.place(partition, offset, row)?;
        }
        Ok(())
    }

    pub(crate) fn on_read(&mut self, partition: i32, scan: Scan) -> Result<(), Violation> {
        if !scan.rows.is_sorted_by(|a, b| a.0 < b.0) {
            return violation("offsets-grow", partition, format!("{scan:?}"));
        }
        for &(offset, row) in &scan.rows {
            self.place(partition, offset, row)?;
            if let Some(number) = self.sent[&row.id]
                .transaction
                .filter(|_| scan.is_read_committed)
            {
                if self.fates[number] == Fate::Abandoned {
                    return violation(
                        "aborted-read",
                        partition,
                        format!("{row:?} at {offset} is not committed"),
                    );
                }
                // A transaction is atomic, so all readers must now get all of it.
                self.fates[number] = Fate::Committed;
            }
        }
        self.scans.push((partition, self.sent.len(), scan));
        Ok(())
    }

    fn place(&mut self, partition: i32, offset: Offset, row: Row) -> Result<(), Violation> {
        let Some(sent) = self
            .sent
            .get_mut(&row.id)
            .filter(|sent| (sent.partition, sent.row) == (partition, row))
        else {
            return violation(
                "foreign-value",
                partition,
                format!("{row:?} at {offset} was never sent"),
            );
        };
        let (id, other) = (
            row.id,
            *self.log.entry((partition, offset)).or_insert(row.id),
        );
        if other != id {
            return violation(
                "inconsistent-offsets",
                partition,
                format!("{other:?} and {id:?} are both at {offset}"),
            );
        }
        let first = *sent.offset.get_or_insert(offset);
        let (deleted, retried) = (first.min(offset), first.max(offset));
        let is_retry = first != offset
            && sent.transaction.is_none()
            && (self
                .empty_starts
                .range((partition, deleted + 1)..=(partition, retried))
                .next())
            .is_some();
        if Exclusion::RetryAcrossEmptyStart.applies_if(is_retry) {
            // Only the retry counts from now on.
            sent.offset = Some(retried);
            self.log.remove(&(partition, deleted));
        } else if first != offset {
            return violation(
                "duplicate",
                partition,
                format!("{id:?} is at {first} and at {offset}"),
            );
        }
        Ok(())
    }

    pub(crate) fn on_empty_start(&mut self, partition: i32, start: Offset) {
        self.empty_starts.insert((partition, start));
    }

    pub(crate) fn on_delete_records(&mut self, partition: i32, below: Offset) {
        let known = self.deleted_below.entry(partition).or_default();
        *known = below.max(*known);
    }

    /// Returns the offset below which records may have been deleted.
    pub(crate) fn max_start(&self, partition: i32) -> Offset {
        let requested = self.requested_start(partition);
        match self.retention_ms {
            _ if self.has_retention => Offset::MAX,
            None => requested,
            Some(retention_ms) => {
                let expired_before = clock::wall_ms() + self.max_skew_ms - retention_ms;
                // Once compaction has removed a row, the others of its segment decide.
                let mut rows = self.placed(partition, requested..Offset::MAX);
                rows.find(|it| it.1.row.timestamp >= expired_before && !self.may_be_compacted(it))
                    .map_or(Offset::MAX, |(offset, ..)| offset)
            }
        }
    }

    pub(crate) fn requested_start(&self, partition: i32) -> Offset {
        self.deleted_below.get(&partition).copied().unwrap_or(0)
    }

    pub(crate) fn check_start(&self, partition: i32, start: Offset) -> Result<(), Violation> {
        let is_known = self.requested_start(partition) == Offset::MAX || !self.has_retention;
        match self.max_start(partition) {
            _ if Exclusion::UnknownRetention.applies_if(!is_known) => Ok(()),
            max if start > max => violation(
                "log-start",
                partition,
                format!("it starts at {start}, but must keep the records from {max} on"),
            ),
            _ => Ok(()),
        }
    }

    fn placed(
        &self,
        partition: i32,
        offsets: Range<Offset>,
    ) -> impl Iterator<Item = (Offset, &Sent, Fate)> {
        let rows = self
            .log
            .range((partition, offsets.start)..(partition, offsets.end.max(offsets.start)));
        rows.map(|(&(_, offset), id)| {
            let sent = &self.sent[id];
            (
                offset,
                sent,
                sent.transaction
                    .map_or(Fate::Committed, |number| self.fates[number]),
            )
        })
    }

    fn may_be_compacted(&self, &(offset, sent, fate): &(Offset, &Sent, Fate)) -> bool {
        let supersedes = |other: &Sent| {
            (other.partition, other.row.key) == (sent.partition, sent.row.key)
                && other.offset.is_none_or(|at| at > offset)
        };
        self.features.has(Feature::Compacted)
            && (fate != Fate::Committed
                || sent.row.len.is_none()
                || self.sent.values().rev().any(supersedes))
    }

    /// Returns the rows that a reader must now get if it passes their offsets.
    pub(crate) fn required(
        &self,
        partition: i32,
        is_read_committed: bool,
    ) -> BTreeMap<Offset, Row> {
        let rows = self.requirements(partition, is_read_committed).into_iter();
        rows.filter(|(_, it)| self.sent.len() <= it.until_sent)
            .map(|(offset, it)| (offset, it.row))
            .collect()
    }

    fn requirements(&self, partition: i32, is_read_committed: bool) -> Requirements {
        let all = || self.placed(partition, 0..Offset::MAX);
        let visible = all().filter(|(.., fate)| *fate != Fate::Abandoned);
        let latest = BTreeMap::from_iter(visible.map(|(offset, sent, _)| (sent.row.key, offset)));
        let is_compacted = self.features.has(Feature::Compacted);
        let required = all().filter(|(offset, Sent { row, .. }, fate)| {
            if is_compacted {
                *fate == Fate::Committed && row.len.is_some() && latest[&row.key] == *offset
            } else {
                *fate == Fate::Committed || !is_read_committed
            }
        });
        // A row that was never acknowledged can supersede another, and then be deleted before anything reads it.
        let max_start = self.max_start(partition);
        let unseen = (self.sent.values())
            .filter(|it| it.partition == partition && it.offset.is_none())
            .filter(|it| is_compacted && it.transaction.is_none());
        let unseen = BTreeSet::from_iter(unseen.map(|it| (it.row.key, it.order)));
        let requirement = |(offset, &Sent { row, order, .. }, _)| {
            let mut later = unseen.range((row.key, order + 1)..(row.key, usize::MAX));
            let first = later.next().filter(|_| offset < max_start);
            let until_sent = first.map_or(usize::MAX, |(_, order)| *order);
            (offset, Requirement { row, until_sent })
        };
        required.map(requirement).collect()
    }

    /// Checks the order of each producer's rows, and that no read has skipped a row.
    pub(crate) fn check_reads(&self) -> Result<(), Violation> {
        for partition in 0..self.partition_count {
            let mut numbers = BTreeMap::new();
            for (
                offset,
                Sent {
                    row: Row { id, .. },
                    ..
                },
                _,
            ) in self.placed(partition, 0..Offset::MAX)
            {
                if numbers.insert(id.producer, id.number) > Some(id.number) {
                    return violation(
                        "reorder-in-producer",
                        partition,
                        format!("{id:?} at {offset} follows a later record"),
                    );
                }
            }
            let required = [false, true].map(|it| self.requirements(partition, it));
            for (_, sent_count, scan) in self.scans.iter().filter(|it| it.0 == partition) {
                let required = &required[usize::from(scan.is_read_committed)];
                self.check_scan(partition, scan, *sent_count, required)?;
            }
        }
        Ok(())
    }

    fn check_scan(
        &self,
        partition: i32,
        scan: &Scan,
        sent_count: usize,
        required: &Requirements,
    ) -> Result<(), Violation> {
        let Scan { offsets, rows, .. } = scan;
        for (offset, sent, fate) in self.placed(partition, offsets.clone()) {
            let is_required = (required.get(&offset)).is_some_and(|it| {
                !Exclusion::UnseenSuccessor.applies_if(sent_count > it.until_sent)
            });
            if rows.binary_search_by_key(&offset, |(at, _)| *at).is_ok() {
                continue;
            }
            if is_required {
                let property = if sent.is_acked {
                    "acked-survive"
                } else {
                    "read-survive"
                };
                return violation(
                    property,
                    partition,
                    format!("a read of {offsets:?} lacks {:?} at {offset}", sent.row),
                );
            }
            if fate == Fate::Committed {
                events::effect(Feature::Compacted);
                events::cover(if sent.row.len.is_some() {
                    Kind::TableValueCompacted
                } else {
                    Kind::TableTombstoneCompacted
                });
            }
        }
        let may_have_gaps = self
            .features
            .has_any(&[Feature::Compacted, Feature::Transactional]);
        if !may_have_gaps && rows.len() as i64 != offsets.end - offsets.start {
            return violation(
                "poll-skip",
                partition,
                format!("a read of {offsets:?} has {} records", rows.len()),
            );
        }
        Ok(())
    }

    /// Checks that a read_committed scan to the log's end misses no later row, and gives each key its last committed value.
    pub(crate) fn check_final(&mut self, partition: i32, scan: &Scan) -> Result<(), Violation> {
        // A broker can append a request without acknowledgement after the last reader has ended.
        for &(offset, row) in &scan.rows {
            self.place(partition, offset, row)?;
        }
        if let Some((offset, sent, _)) =
            self.placed(partition, scan.offsets.end..Offset::MAX).next()
        {
            return violation(
                "acked-survive",
                partition,
                format!(
                    "the log ends at {}, but had {sent:?} at {offset}",
                    scan.offsets.end
                ),
            );
        }
        let value = |row: &Row| row.len.map(|_| row.id);
        let table = BTreeMap::from_iter(scan.rows.iter().map(|(_, row)| (row.key, value(row))));
        // A transaction with an unknown outcome leaves a key more than one possible value.
        let mut allowed = BTreeMap::new();
        for (_, Sent { row, .. }, fate) in self.placed(partition, scan.offsets.clone()) {
            let values = allowed.entry(row.key).or_insert_with(|| vec![None]);
            match fate {
                Fate::Committed => *values = vec![value(row)],
                Fate::Unknown => values.push(value(row)),
                Fate::Abandoned => {}
            }
        }
        for (key, values) in allowed {
            let value = table.get(&key).copied().flatten();
            if !values.contains(&value) {
                return violation(
                    "table-differs",
                    partition,
                    format!("key {key} has the value {value:?}, not one of {values:?}"),
                );
            }
        }
        Ok(())
    }

    /// Returns the timestamp of a random row.
    pub(crate) fn draw_timestamp(&self) -> Option<i64> {
        let sent = self
            .sent
            .values()
            .nth(draw::below(self.sent_count()) as usize)?;
        Some(sent.row.timestamp)
    }

    /// Checks the timestamp and offset that a search for `time` has `found`. The leader had at least the records below `floor`.
    pub(crate) fn check_search(
        &self,
        partition: i32,
        floor: Offset,
        time: i64,
        found: Option<(i64, Offset)>,
    ) -> Result<(), Violation> {
        let passed = self.max_start(partition)..found.map_or(floor, |(_, offset)| offset);
        let matches = Vec::from_iter(
            self.placed(partition, passed)
                .filter(|it| it.1.row.timestamp >= time),
        );
        let has_missed = !matches.iter().all(|it| self.may_be_compacted(it));
        Exclusion::SupersededMatch.applies_if(!matches.is_empty() && !has_missed);
        let is_wrong = found.is_some_and(|(timestamp, offset)| {
            timestamp < time
                || self
                    .placed(partition, offset..offset + 1)
                    .any(|(_, sent, _)| sent.row.timestamp != timestamp)
        });
        if has_missed || is_wrong {
            return violation(
                "time-lookup",
                partition,
                format!("{found:?} is not the first record of {time} or later"),
            );
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
