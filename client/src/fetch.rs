//! Reading partitions of a topic on from where one is.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::Offset;
use highwater_core::wire::Records;
use highwater_core::wire::generated::FetchRequest;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::fetch_response::PartitionData;

use crate::client::{Client, REST, Whom, passes};
use crate::error::Error;
use crate::io::clock;

/// Bytes of records in one answer, and of one partition in it; a first batch comes whole whatever its size (KIP-74).
pub(crate) const ANSWER_BYTES: i32 = 8 << 20;
pub(crate) const PARTITION_BYTES: i32 = 1 << 20;

/// `isolation_level` of who reads only what is certain to count.
pub(crate) const READ_COMMITTED: i8 = 1;

/// What came of one partition.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Fetched {
    /// The partition.
    pub partition: i32,
    /// Record batches from the one on that has the offset asked for; the last may be cut off.
    pub batches: Bytes,
    /// Offset after the last record that may be read.
    pub end: Offset,
    /// Transactions among them that were aborted: producer and first offset. Their records do not count.
    pub aborted: Vec<(i64, Offset)>,
}

impl Client {
    /// Reads on in a topic, in each partition from its offset on. If there is nothing yet, brokers wait up to `wait` for
    /// something to come; then the answer may be empty. Each call waits for all leaders; a [`crate::Fetcher`] does not.
    ///
    /// # Errors
    /// If a leader cannot be reached for as long as patience lasts, or refuses.
    pub async fn fetch(
        &mut self,
        topic: &str,
        from: &BTreeMap<i32, Offset>,
        wait: Duration,
    ) -> Result<Vec<Fetched>, Error> {
        let mut end = None;
        loop {
            let (fetched, failed) = self.fetch_once(topic, from, wait).await;
            let Some(error) = failed else {
                return Ok(fetched);
            };
            if !passes(Whom::Leader(topic, 0), &error) || !self.tries_again(&mut end) {
                return Err(error);
            }
            // What others have sent is not held up by one that is gone.
            if !fetched.is_empty() {
                return Ok(fetched);
            }
            clock::sleep(REST).await;
        }
    }

    /// Asks all leaders at the same time, once. Returns what has records, and the last thing that went wrong.
    async fn fetch_once(
        &mut self,
        topic: &str,
        from: &BTreeMap<i32, Offset>,
        wait: Duration,
    ) -> (Vec<Fetched>, Option<Error>) {
        let partitions: Vec<i32> = from.keys().copied().collect();
        let (mut asked, mut fetched) = (Vec::new(), Vec::new());
        let (leaders, mut failed) = self.by_leader(topic, &partitions).await;
        for (address, mut led) in leaders {
            // An answer may be full before all had their turn: those come first that were left out (KIP-74).
            let had_theirs = led.partition_point(|one| Some(one) <= self.served.get(&address));
            led.rotate_left(had_theirs);
            match self.send(&address, &request(topic, &led, from, wait)).await {
                Ok(pending) => asked.push((address, pending)),
                Err(error) => failed = Some(error),
            }
        }
        for (address, pending) in asked {
            match self
                .answer(&address, pending, self.patience.saturating_add(wait))
                .await
            {
                Ok(answer) if answer.error_code != 0 => {
                    failed = Some(Error::refused(topic, answer.error_code, None));
                }
                Ok(answer) => {
                    self.throttle(&address, answer.throttle_time_ms);
                    for one in answer
                        .responses
                        .into_iter()
                        .flat_map(|topic| topic.partitions)
                    {
                        match one.error_code {
                            0 => {
                                if let Some(one) = records(one) {
                                    self.served.insert(address.clone(), one.partition);
                                    fetched.push(one);
                                }
                            }
                            code => {
                                failed = Some(Error::refused(
                                    format!("{topic}-{}", one.partition_index),
                                    code,
                                    None,
                                ))
                            }
                        }
                    }
                }
                Err(error) => failed = Some(error),
            }
        }
        (fetched, failed)
    }
}

pub(crate) fn records(one: PartitionData) -> Option<Fetched> {
    match one.records {
        Some(Records::Inline(batches)) if !batches.is_empty() => Some(Fetched {
            partition: one.partition_index,
            batches,
            end: one.last_stable_offset,
            aborted: one
                .aborted_transactions
                .into_iter()
                .flatten()
                .map(|aborted| (aborted.producer_id, aborted.first_offset))
                .collect(),
        }),
        _ => None,
    }
}

fn request(topic: &str, led: &[i32], from: &BTreeMap<i32, Offset>, wait: Duration) -> FetchRequest {
    let partitions = led.iter().map(|partition| FetchPartition {
        partition: *partition,
        fetch_offset: from[partition],
        partition_max_bytes: PARTITION_BYTES,
        ..FetchPartition::default()
    });
    FetchRequest {
        max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
        min_bytes: 1,
        max_bytes: ANSWER_BYTES,
        isolation_level: READ_COMMITTED,
        topics: vec![FetchTopic {
            topic: topic.into(),
            partitions: partitions.collect(),
            ..FetchTopic::default()
        }],
        ..FetchRequest::default()
    }
}
