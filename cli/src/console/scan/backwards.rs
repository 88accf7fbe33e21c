//! Scans from the newest records to the oldest. A log can only be read forwards, so this reads windows that move towards its start.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use highwater_client::{Client, Error, Record};
use highwater_core::records::Header;
use highwater_core::{ErrorCode, Offset};
use highwater_io_real::{clock, task};

use super::{
    BROWSE_FETCH_BYTES, FETCH_WAIT, MAX_BATCH_BYTES, MAX_TIME, PAGE_ROWS, SEARCH_FETCH_BYTES, Scan,
    Tally,
};
use crate::out::warn;
use crate::time;

/// A window has at most this many times the offsets of the one before it.
const GROWTH: Offset = 8;

/// The clocks and queues of producers differ by this much.
const TOLERATED_DISORDER_MS: i64 = 60_000;

/// The last offsets of a partition's range.
struct Window {
    start: Offset,
    /// The last matches, each with the tally up to and including it. One more than a page, so that the earlier ones stay in the range.
    matches: VecDeque<(Record, Tally)>,
    tally: Tally,
    /// The timestamp of the first record, whether or not it matches.
    timestamp: Option<i64>,
}

impl<T> Scan<'_, T> {
    /// As [`Scan::run`], for the last page. Afterwards each range ends after the last offset that was neither returned nor ruled out.
    pub(in crate::console) async fn run_backwards(
        &mut self,
        client: &mut Client,
        topic: &str,
    ) -> Result<Option<&'static str>, Error> {
        let (deadline, mut stopped) = (clock::mono() + MAX_TIME, None);
        let unbounded = self.ranges.keys().copied();
        let unbounded = Vec::from_iter(unbounded.filter(|one| !self.bounds.contains_key(one)));
        // Without these, every partition's last batch would have to be read before any record is known to be the newest.
        let newest = client.max_timestamps(topic, &unbounded).await;
        self.bounds.extend(&newest);
        // The size of each partition's next window, by its bound. The newest is read next.
        let bound = |partition| self.bounds.get(partition).copied().unwrap_or(i64::MAX);
        let mut open = BTreeMap::from_iter(self.ranges.keys().map(|one| ((bound(one), *one), 1)));
        while let Some(((lowest, partition), size)) = open.pop_last() {
            let range = self.ranges[&partition].clone();
            let is_too_old = self.found.len() == PAGE_ROWS
                && self.found.keys().next() >= Some(&(lowest, partition, range.end));
            if range.is_empty() || is_too_old || self.finished.contains(&partition) {
                continue;
            }
            let (before, end) = (self.bytes, range.end);
            let window = match self
                .read_window(client, (topic, partition), range, size, deadline)
                .await
            {
                Ok(Some(window)) => window,
                Ok(None) => {
                    // This partition ranks first among the unread ones, and may have records that are newer than these.
                    while self
                        .found
                        .keys()
                        .next()
                        .is_some_and(|rank| *rank < (lowest, partition, end))
                    {
                        self.put_back_oldest();
                    }
                    return Ok(Some(if self.bytes >= self.budget {
                        "budget"
                    } else {
                        "time"
                    }));
                }
                Err(error) if error.code() == Some(ErrorCode::TopicAuthorizationFailed.code()) => {
                    return Err(error);
                }
                Err(error) => {
                    warn(&format!(
                        "partition {partition} was not read to its start: {error}"
                    ));
                    stopped = Some("error");
                    continue;
                }
            };
            let offsets = end - window.start;
            let fitting = offsets.saturating_mul(self.window_bytes() as i64)
                / (self.bytes - before).max(1) as i64;
            let size = fitting.clamp(1, offsets.saturating_mul(GROWTH));
            open.insert((self.keep(partition, lowest, window), partition), size);
        }
        self.warn_of_hidden(&newest);
        Ok(stopped)
    }

    /// A partition is listed in the order of its offsets, so one old record at its end puts all before it on a later page.
    fn warn_of_hidden(&self, newest: &BTreeMap<i32, i64>) {
        let top = self
            .found
            .keys()
            .next_back()
            .filter(|_| !self.is_search() && self.ranges.len() > 1);
        for (partition, timestamp) in newest {
            if top.is_some_and(|top| timestamp.saturating_sub(top.0) > TOLERATED_DISORDER_MS)
                && !self.ranges[partition].is_empty()
            {
                warn(&format!(
                    "partition {partition} has timestamps up to {}, but ends with older ones; choose it under Partition to see its last records",
                    time::moment(*timestamp)
                ));
            }
        }
    }

    /// Returns the size to aim for. It is a part of the budget, because an interrupted window is read in vain.
    fn window_bytes(&self) -> u64 {
        (self.budget / 4).clamp(1, SEARCH_FETCH_BYTES)
    }

    /// Reads the last `size` offsets of `range`, and the rest of their first batch. Returns `None` if a limit interrupts that.
    async fn read_window(
        &mut self,
        client: &mut Client,
        partition: (&str, i32),
        range: Range<Offset>,
        size: Offset,
        deadline: Duration,
    ) -> Result<Option<Window>, Error> {
        let mut next = range.start.max(range.end - size);
        let mut window = Window {
            start: next,
            matches: VecDeque::new(),
            tally: Tally::default(),
            timestamp: None,
        };
        // A single batch is always read whole, so that every request makes progress.
        let max_bytes = match (size, self.is_search()) {
            (1, _) => 1,
            (_, false) => BROWSE_FETCH_BYTES,
            (_, true) => self.window_bytes(),
        };
        while next < range.end {
            if self.bytes >= self.budget || clock::mono() >= deadline {
                return Ok(None);
            }
            let fetched = client.fetch_partition(partition, next, max_bytes as i32, FETCH_WAIT);
            let Some(fetched) = fetched.await? else {
                continue;
            };
            if next == window.start
                && let Some(header) = Header::parse(&fetched.batches)
            {
                next = header.base_offset.clamp(range.start, next);
                window.start = next;
            }
            if let Some(decoding) = self.decoding {
                decoding.load(&fetched, next..range.end).await;
            }
            let before = self.bytes;
            let visit = |record: Record| {
                window.timestamp.get_or_insert(record.timestamp);
                window.tally = window.tally.plus(Tally::of(&record));
                if self.examine(&record) {
                    if window.matches.len() > PAGE_ROWS {
                        window.matches.pop_front();
                    }
                    window.matches.push_back((record, window.tally));
                }
                Ok(size == 1 || self.bytes < self.budget)
            };
            next = fetched.for_each_record_within(
                MAX_BATCH_BYTES,
                next..range.end,
                visit,
                Error::Missing,
            )?;
            self.bytes = self.bytes.max(before + fetched.batches.len() as u64);
            // Other users' requests run on this thread too.
            task::yield_now().await;
        }
        Ok(Some(window))
    }

    /// Adds a window's matches to the page. Returns the partition's lowest timestamp so far, which ranks its records in their order.
    fn keep(&mut self, partition: i32, mut lowest: i64, window: Window) -> i64 {
        self.ranges
            .entry(partition)
            .and_modify(|range| range.end = window.start);
        let tally = self.tallies.entry(partition).or_default();
        *tally = tally.plus(window.tally);
        let total = *tally;
        for (record, up_to_it) in window.matches.iter().rev() {
            lowest = lowest.min(record.timestamp);
            let found = ((self.render)(partition, record), total.minus(*up_to_it));
            self.found.insert((lowest, partition, record.offset), found);
            if self.found.len() > PAGE_ROWS && self.put_back_oldest() == Some(partition) {
                return lowest;
            }
        }
        lowest = lowest.min(window.timestamp.unwrap_or(lowest));
        self.bounds.insert(partition, lowest);
        lowest
    }

    /// Leaves the page's oldest record to the next page, and returns its partition.
    fn put_back_oldest(&mut self) -> Option<i32> {
        let (rank @ (_, partition, offset), (_, tally)) = self.found.pop_first()?;
        self.put_back(rank, tally).end = offset + 1;
        Some(partition)
    }
}
