//! Fetches from all leaders at once, and waits while a quota holds the records back.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::records::Header;
use highwater_core::wire::Records;
use highwater_core::wire::generated::FetchRequest;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::{ErrorCode, Offset};

use super::cluster::{Cluster, Edge, Named, Offsets, Place, Results, Row, by_topic};
use super::error::Result;
use super::pace::Fill;
use super::source::headers;
use crate::io::clock;

/// The first version of Fetch that names a topic by its id, and so cannot read a recreated topic (KIP-516).
const FETCH_BY_ID: i16 = 13;

const PEEK_PARTITIONS: usize = 200;
const PEEK_BYTES: i32 = 16 << 10;

#[derive(Clone, Debug)]
pub(super) struct Fetched {
    /// The last batch may be incomplete.
    pub(super) batches: Bytes,
    pub(super) start: Offset,
    pub(super) high_watermark: Offset,
    pub(super) aborted: Vec<(i64, Offset)>,
}

fn is_throttled(result: &Result<Fetched>) -> bool {
    result
        .as_ref()
        .is_err_and(|error| error.is(ErrorCode::ThrottlingQuotaExceeded))
}

fn first_rows(from: &Offsets) -> Vec<(Place, Offset)> {
    from.iter()
        .take(PEEK_PARTITIONS)
        .map(|(place, offset)| (place.clone(), *offset))
        .collect()
}

/// Returns a partition's limit for the next round. Highwater leaves out a larger batch unless it is the first of the response.
fn peek_size(fetched: &Results<Fetched>) -> i32 {
    let whole = fetched
        .values()
        .flatten()
        .filter_map(|one| headers(&one.batches).next());
    whole.fold(PEEK_BYTES, |size, (_, bytes)| size.max(bytes.len() as i32))
}

/// Returns the final results, and removes them from `from`. An empty partition may not have fitted, unless all are empty.
fn take_answered(from: &mut Offsets, mut fetched: Results<Fetched>) -> Results<Fetched> {
    let is_empty =
        |result: &Result<Fetched>| result.as_ref().is_ok_and(|one| one.batches.is_empty());
    if !fetched.values().all(is_empty) {
        fetched.retain(|_, result| !is_empty(result));
    }
    for place in fetched.keys() {
        from.remove(place);
    }
    fetched
}

impl Cluster {
    fn budget(&self) -> i32 {
        self.window.bytes().min(self.pace.max_fetch_bytes())
    }

    /// Fetches one round of a copy, which is as large as the window and the rate limit allow.
    pub(super) async fn fetch_round(&mut self, from: Vec<(Place, Offset)>) -> Results<Fetched> {
        if from.is_empty() {
            return Results::new();
        }
        self.window.begin_round(clock::mono(), self.client.patience);
        let results = self
            .fetch(from.clone(), Edge::HighWatermark, i32::MAX)
            .await;
        let (mut by_leader, mut is_withheld) = (BTreeMap::<_, usize>::new(), false);
        for (place, offset) in &from {
            if let (Ok(fetched), Some(leader)) = (&results[place], self.leader(place)) {
                *by_leader.entry(leader.broker).or_default() += fetched.batches.len();
                is_withheld |= fetched.batches.is_empty() && *offset < fetched.high_watermark;
            }
        }
        let share = self.budget() as usize / by_leader.len().max(1);
        self.window.fill = if by_leader.values().any(|bytes| *bytes > share / 2) {
            Fill::Full
        } else if is_withheld {
            Fill::Withheld
        } else {
            Fill::Partial
        };
        results
    }

    /// Fetches up to `limit`, which is [`Edge::Stable`] or [`Edge::HighWatermark`], without waiting for new records. Once a response is
    /// full, its remaining partitions are empty. A throttled fetch is repeated after the broker's pause, with no deadline.
    pub(super) async fn fetch(
        &mut self,
        mut from: Vec<(Place, Offset)>,
        limit: Edge,
        partition_max_bytes: i32,
    ) -> Results<Fetched> {
        let mut results = Results::new();
        if !self.pace.is_throttled() {
            self.window.on_unthrottled();
        }
        while !from.is_empty() {
            self.pace.wait().await;
            let fetched = self
                .try_fetch(from.clone(), limit, partition_max_bytes)
                .await;
            self.pace.charge(
                fetched
                    .values()
                    .flatten()
                    .map(|one| one.batches.len())
                    .sum(),
            );
            from.retain(|(place, _)| is_throttled(&fetched[place]));
            results.extend(fetched);
            if !from.is_empty() {
                self.window.on_throttle();
            }
        }
        results
    }

    async fn try_fetch(
        &mut self,
        from: Vec<(Place, Offset)>,
        limit: Edge,
        partition_max_bytes: i32,
    ) -> Results<Fetched> {
        // A caller that wants little of each partition gets a small response, which the connection keeps as its buffer.
        let budget = self.budget().min(partition_max_bytes.saturating_mul(32));
        let (partition_max_bytes, max_wait_ms) =
            (partition_max_bytes.min(budget), self.timeout_ms());
        let partition = |row: &Row<Offset>| FetchPartition {
            partition: row.partition,
            current_leader_epoch: row.epoch,
            fetch_offset: row.value,
            partition_max_bytes,
            ..Default::default()
        };
        let build = |rows: &[Row<Offset>], leaders: i32| FetchRequest {
            // With no minimum, only a read from tiered storage waits. Kafka 3.6 and 3.7 cancel it after this time (KIP-1018).
            max_wait_ms,
            min_bytes: 0,
            max_bytes: (budget / leaders).max(1),
            isolation_level: (limit == Edge::Stable).into(),
            topics: by_topic(rows)
                .map(|rows| FetchTopic {
                    topic_id: rows[0].id,
                    partitions: rows.iter().map(partition).collect(),
                    ..Default::default()
                })
                .collect(),
            ..Default::default()
        };
        self.scatter(from, Some(FETCH_BY_ID), build, |response| {
            let mut rows = Vec::new();
            for topic in response.responses {
                for row in topic.partitions {
                    let aborted = row.aborted_transactions.iter().flatten();
                    let fetched = Fetched {
                        aborted: aborted
                            .map(|one| (one.producer_id, one.first_offset))
                            .collect(),
                        batches: match row.records {
                            Some(Records::Inline(bytes)) if !bytes.is_empty() => bytes,
                            _ => Bytes::new(),
                        },
                        start: row.log_start_offset,
                        high_watermark: row.high_watermark,
                    };
                    rows.push((
                        Named::Id(topic.topic_id),
                        row.partition_index,
                        row.error_code,
                        fetched,
                    ));
                }
            }
            (response.error_code, response.throttle_time_ms, rows)
        })
        .await
    }

    pub(super) async fn fetch_one(
        &mut self,
        place: &Place,
        from: Offset,
        limit: Edge,
    ) -> Result<Fetched> {
        let mut results = self
            .fetch(vec![(place.clone(), from)], limit, 1 << 20)
            .await;
        results.remove(place).expect("each row has a result")
    }

    /// Returns the timestamps of the batches at these offsets, as far as they can be read in a short time and without a throttle.
    pub(super) async fn first_timestamps(&mut self, mut from: Offsets) -> Vec<(Place, i64)> {
        let (mut times, deadline) = (Vec::new(), clock::mono() + self.client.patience / 2);
        let mut size = PEEK_BYTES;
        while !from.is_empty() && !self.pace.is_throttled() && clock::mono() < deadline {
            let fetched = self
                .try_fetch(first_rows(&from), Edge::HighWatermark, size)
                .await;
            size = peek_size(&fetched);
            for (place, result) in take_answered(&mut from, fetched) {
                let header = result.ok().and_then(|one| Header::parse(&one.batches));
                times.extend(header.map(|header| (place, header.max_timestamp)));
            }
            if self.pace.is_limited() {
                break;
            }
        }
        times
    }

    /// Returns what `inspect` makes of the first batches from each offset on. It holds one round of fetches at a time.
    pub async fn peek<T>(
        &mut self,
        mut from: Offsets,
        inspect: impl Fn(&Place, &Bytes) -> T,
    ) -> BTreeMap<Place, Result<T>> {
        let (mut results, mut size) = (Results::new(), PEEK_BYTES);
        while !from.is_empty() {
            let fetched = self
                .fetch(first_rows(&from), Edge::HighWatermark, size)
                .await;
            size = peek_size(&fetched);
            for (place, result) in take_answered(&mut from, fetched) {
                let result = result.map(|one| inspect(&place, &one.batches));
                results.insert(place, result);
            }
        }
        results
    }
}
