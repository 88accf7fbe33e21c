//! Reads the partitions of a topic within a budget, and keeps one page of matching records in the order of their timestamps.

mod backwards;

use std::cell::LazyCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::time::Duration;

use highwater_client::{Client, Error, Fetched, Record};
use highwater_core::{ErrorCode, Offset};
use highwater_io_real::{clock, task};

use super::api::PAGE_ROWS;
use super::schemas::Decoding;
use super::search::Needle;
use crate::out::warn;
use crate::schema::Filter;

/// A batch that decompresses to more is unreadable.
pub(super) const MAX_BATCH_BYTES: usize = 64 << 20;

const MIN_RECORD_BYTES: u64 = 7;
pub(super) const MAX_TIME: Duration = Duration::from_secs(10);

/// The size of one fetch. A page needs little of each partition, and a search needs all.
const BROWSE_FETCH_BYTES: u64 = 32 << 10;
const SEARCH_FETCH_BYTES: u64 = 1 << 20;

const FETCH_WAIT: Duration = Duration::from_millis(500);

/// The highest timestamp so far in the partition, the partition, and the offset. Each partition's records thus keep their order.
type Rank = (i64, i32, Offset);

type Render<'a, T> = Box<dyn Fn(i32, &Record) -> T + 'a>;

/// The records that a scan has passed for good. Those that the next page reads again are not among them.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(super) struct Tally {
    pub(super) records: u64,
    pub(super) bytes: u64,
}

impl Tally {
    fn of(record: &Record) -> Self {
        Self {
            records: 1,
            bytes: size(record),
        }
    }

    fn plus(self, other: Self) -> Self {
        Self {
            records: self.records + other.records,
            bytes: self.bytes + other.bytes,
        }
    }

    fn minus(self, other: Self) -> Self {
        Self {
            records: self.records - other.records,
            bytes: self.bytes - other.bytes,
        }
    }
}

pub(super) struct Scan<'a, T> {
    /// What is left to read of each partition. Afterwards each start is the first offset that was neither returned nor ruled out.
    pub(super) ranges: BTreeMap<i32, Range<Offset>>,
    /// The timestamp at which each partition continues: no later record ranks before it, in the scan's direction.
    pub(super) bounds: BTreeMap<i32, i64>,
    /// Each with its partition's tally before it.
    found: BTreeMap<Rank, (T, Tally)>,
    tallies: BTreeMap<i32, Tally>,
    /// What counts against the budget.
    bytes: u64,
    pub(super) budget: u64,
    /// Keeps the last page of the ranges instead of the first.
    pub(super) keeps_newest: bool,
    /// Only records with this text in their key, value or headers match.
    pub(super) needle: Option<&'a Needle>,
    /// Only records that meet this condition match.
    pub(super) filter: Option<&'a Filter>,
    /// Whether any record had the filter's field.
    pub(super) has_seen_field: bool,
    pub(super) decoding: Option<&'a Decoding>,
    render: Render<'a, T>,
    /// The partitions that cannot contribute to this page any more.
    finished: BTreeSet<i32>,
}

fn parts(record: &Record) -> impl Iterator<Item = &[u8]> {
    let headers = record
        .headers
        .iter()
        .flat_map(|header| [Some(&*header.name), header.value.as_deref()]);
    [record.key.as_deref(), record.value.as_deref()]
        .into_iter()
        .chain(headers)
        .flatten()
}

/// Returns about the bytes that a record takes uncompressed. Empty records and headers take bytes too.
pub(super) fn size(record: &Record) -> u64 {
    MIN_RECORD_BYTES
        + 2 * record.headers.len() as u64
        + parts(record).map(|part| part.len() as u64).sum::<u64>()
}

impl<'a, T> Scan<'a, T> {
    pub(super) fn new(
        ranges: BTreeMap<i32, Range<Offset>>,
        budget: u64,
        render: impl Fn(i32, &Record) -> T + 'a,
    ) -> Self {
        Self {
            ranges,
            bounds: BTreeMap::new(),
            found: BTreeMap::new(),
            tallies: BTreeMap::new(),
            bytes: 0,
            budget,
            keeps_newest: false,
            needle: None,
            filter: None,
            has_seen_field: false,
            decoding: None,
            render: Box::new(render),
            finished: BTreeSet::new(),
        }
    }

    pub(super) fn tally(&self) -> Tally {
        let tallies = self.tallies.values().copied();
        tallies.fold(Tally::default(), Tally::plus)
    }

    /// Returns the page, oldest first.
    pub(super) fn into_found(self) -> Vec<T> {
        self.found.into_values().map(|(found, _)| found).collect()
    }

    /// Returns the limit that has stopped the scan early, if any. A partition that fails is left with a warning.
    pub(super) async fn run(
        &mut self,
        client: &mut Client,
        topic: &str,
    ) -> Result<Option<&'static str>, Error> {
        let (deadline, mut stopped) = (clock::mono() + MAX_TIME, None);
        let fetch_bytes = if self.is_search() {
            SEARCH_FETCH_BYTES
        } else {
            BROWSE_FETCH_BYTES
        };
        loop {
            let open = self.ranges.iter().filter(|(partition, range)| {
                !range.is_empty() && !self.finished.contains(partition)
            });
            let bound = |partition| self.bounds.get(partition).copied().unwrap_or(i64::MIN);
            let open = open.map(|(partition, range)| (bound(partition), *partition, range.start));
            // A partition that the previous page's budget did not reach comes first.
            let open = BTreeSet::from_iter(open);
            if open.is_empty() {
                return Ok(stopped);
            }
            for next @ (_, partition, offset) in open {
                if self.finished.contains(&partition) || self.is_for_later_page(next) {
                    self.finished.insert(partition);
                    continue;
                } else if self.bytes >= self.budget {
                    return Ok(Some("budget"));
                } else if clock::mono() >= deadline {
                    return Ok(Some("time"));
                }
                let max_bytes = fetch_bytes.min(self.budget - self.bytes) as i32;
                let fetched = client
                    .fetch_partition((topic, partition), offset, max_bytes, FETCH_WAIT)
                    .await;
                if let (Some(decoding), Ok(Some(fetched))) = (self.decoding, &fetched) {
                    decoding
                        .load(fetched, self.ranges[&partition].clone())
                        .await;
                }
                match fetched
                    .and_then(|fetched| fetched.map_or(Ok(()), |fetched| self.take(&fetched)))
                {
                    Ok(()) => {}
                    Err(error)
                        if error.code() == Some(ErrorCode::TopicAuthorizationFailed.code()) =>
                    {
                        return Err(error);
                    }
                    Err(error) => {
                        warn(&format!(
                            "partition {partition} was not read to its end: {error}"
                        ));
                        self.finished.insert(partition);
                        stopped = Some("error");
                    }
                }
                // Other users' requests run on this thread too.
                task::yield_now().await;
            }
        }
    }

    fn take(&mut self, fetched: &Fetched) -> Result<(), Error> {
        let partition = fetched.partition;
        let Some(range) = self.ranges.get(&partition).cloned() else {
            return Ok(());
        };
        let (before, mut next, mut is_wanted) = (self.bytes, range.start, true);
        let visit = |record: Record| {
            is_wanted = self.visit(partition, &record);
            next = record.offset.saturating_add(is_wanted.into());
            Ok(is_wanted && self.bytes < self.budget)
        };
        let read =
            fetched.for_each_record_within(MAX_BATCH_BYTES, range.clone(), visit, Error::Missing);
        // The budget bounds both the network and the decompressed bytes.
        self.bytes = self.bytes.max(before + fetched.batches.len() as u64);
        // The records before an unreadable batch are on this page, and must not be on the next.
        let next = read
            .as_ref()
            .ok()
            .filter(|_| is_wanted)
            .map_or(next, |end| *end);
        self.ranges.insert(partition, next..range.end);
        read.map(drop)
    }

    /// Counts a record against the budget, and returns true if it matches.
    fn examine(&mut self, record: &Record) -> bool {
        self.bytes += size(record);
        if !self.is_search() {
            return true;
        }
        let decoded = LazyCell::new(|| {
            self.decoding
                .map(|one| one.for_search(record))
                .unwrap_or_default()
        });
        if let Some(filter) = self.filter {
            let matches = filter.matches(record, &decoded);
            self.has_seen_field |= matches.is_some();
            if matches != Some(true) {
                return false;
            }
        }
        self.needle.is_none_or(|needle| {
            parts(record).any(|part| needle.is_in(part))
                || decoded
                    .decoded()
                    .any(|(_, json)| needle.is_in(json.as_bytes()))
        })
    }

    fn is_search(&self) -> bool {
        self.needle.is_some() || self.filter.is_some()
    }

    fn is_for_later_page(&self, rank: Rank) -> bool {
        self.found.len() == PAGE_ROWS
            && !self.keeps_newest
            && self.found.keys().next_back() < Some(&rank)
    }

    /// Returns false if the record belongs to a later page, as do all after it in its partition.
    fn visit(&mut self, partition: i32, record: &Record) -> bool {
        // One timestamp in the future must not rank all later records of its partition first.
        if self.keeps_newest && !self.tallies.contains_key(&partition) {
            self.bounds.remove(&partition);
        }
        let highest = self.bounds.entry(partition).or_insert(i64::MIN);
        *highest = record.timestamp.max(*highest);
        let rank = (*highest, partition, record.offset);
        if self.is_for_later_page(rank) {
            self.finished.insert(partition);
            return false;
        }
        let tally = self.tallies.entry(partition).or_default();
        let before = std::mem::replace(tally, tally.plus(Tally::of(record)));
        let (is_match, is_full) = (self.examine(record), self.found.len() == PAGE_ROWS);
        if !is_match || is_full && self.keeps_newest && self.found.keys().next() > Some(&rank) {
            return true;
        }
        self.found
            .insert(rank, ((self.render)(partition, record), before));
        if is_full && self.keeps_newest {
            self.found.pop_first();
        } else if is_full && let Some((rank, (_, tally))) = self.found.pop_last() {
            // It is in another partition, because this record ranks above all earlier ones of its own.
            self.put_back(rank, tally).start = rank.2;
        }
        true
    }

    /// Leaves a record that was on the page to the next one. Returns its partition's range, which the caller must extend to it.
    fn put_back(&mut self, (bound, partition, _): Rank, tally: Tally) -> &mut Range<Offset> {
        self.finished.insert(partition);
        self.bounds.insert(partition, bound);
        self.tallies.insert(partition, tally);
        self.ranges.entry(partition).or_default()
    }
}

#[cfg(test)]
mod tests {
    use highwater_core::records::Compression;
    use highwater_core::records::build::Producer;
    use serde_json::json;

    use super::*;

    const COUNT: Offset = 120;

    /// Returns a whole partition, whose timestamps overlap with the other's and are not in order.
    fn fetched(partition: i32) -> Fetched {
        let record = |offset: Offset| Record {
            timestamp: 1000 + offset * i64::from(partition + 1) - offset % 3 * 4,
            value: Some(format!("value {offset}").into()),
            ..Record::default()
        };
        let records = Vec::from_iter((0..COUNT).map(record));
        let batches = highwater_batches::batch(&records, Producer::NONE, Compression::None);
        Fetched {
            partition,
            batches,
            end: COUNT,
            aborted: Vec::new(),
        }
    }

    /// Returns the offsets of each partition on all pages, and the number of pages.
    fn read_all(budget: u64, needle: Option<&str>) -> ([Vec<Offset>; 2], usize) {
        let (mut ranges, mut seen, mut pages) = (
            BTreeMap::from([(0, 0..COUNT), (1, 0..COUNT)]),
            [vec![], vec![]],
            0,
        );
        let (needle, mut searched) = (needle.and_then(Needle::new), 0);
        while ranges.values().any(|range| !range.is_empty()) {
            let mut scan = Scan {
                needle: needle.as_ref(),
                ..Scan::new(ranges, budget, |_, _| json!(null))
            };
            for partition in [1, 0] {
                if scan.bytes < budget && !scan.ranges[&partition].is_empty() {
                    scan.take(&fetched(partition)).unwrap();
                }
            }
            assert!(scan.found.len() <= PAGE_ROWS);
            scan.found
                .keys()
                .for_each(|(_, partition, offset)| seen[*partition as usize].push(*offset));
            searched += scan.tally().records;
            (ranges, pages) = (scan.ranges, pages + 1);
        }
        assert_eq!(searched, 2 * COUNT as u64, "each record counts once");
        (seen, pages)
    }

    #[test]
    fn the_pages_have_each_record_once_and_in_order() {
        let all = Vec::from_iter(0..COUNT);
        assert_eq!(read_all(u64::MAX, None), ([all.clone(), all.clone()], 5));
        let (seen, pages) = read_all(100, None);
        assert!(seen == [all.clone(), all] && pages > 15, "{pages}");
    }

    #[test]
    fn a_search_continues_where_its_budget_ended() {
        let matching = Vec::from_iter([11].into_iter().chain(110..COUNT));
        assert_eq!(read_all(100, Some("ue 11")).0, [matching.clone(), matching]);
    }
}
