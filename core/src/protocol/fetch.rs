//! Responses whose record bytes the driver reads from the logs.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use crate::error::ErrorCode;
use crate::log::Aborted;
use crate::read_plan::ReadPlan;
use crate::wire::generated::fetch_response::AbortedTransaction;
use crate::wire::generated::{FetchResponse, ShareFetchResponse};
use crate::wire::{Message, Records};

/// The first version whose clients retry after KAFKA_STORAGE_ERROR.
const KNOWS_STORAGE_ERROR: i16 = 6;

/// A fetch's answer: a response in which `Records::External { token }` stands for the bytes that `plans[token]`
/// yields, followed by those of the plans that [continue](ReadPlan::continues) it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct FetchReply<R = FetchResponse> {
    /// The response, all but the record bytes.
    pub response: R,
    /// Where the record bytes are.
    pub plans: Vec<ReadPlan>,
    /// Record bytes at most, over all plans; a first batch may be larger.
    pub max_bytes: u32,
}

/// A response whose record bytes the driver reads from the logs.
pub trait RecordsResponse: Message {
    /// Returns the error code and the records of each partition.
    fn rows(&mut self) -> impl Iterator<Item = (&mut i16, &mut Option<Records>)>;

    /// Returns the response's `throttle_time_ms`.
    fn throttle_time_ms(&mut self) -> &mut i32;

    /// Makes the last changes, after the driver has set the errors and the lengths of the records.
    fn finish(&mut self, version: i16);
}

impl RecordsResponse for FetchResponse {
    fn rows(&mut self) -> impl Iterator<Item = (&mut i16, &mut Option<Records>)> {
        let rows = self
            .responses
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions);
        rows.map(|row| (&mut row.error_code, &mut row.records))
    }

    fn throttle_time_ms(&mut self) -> &mut i32 {
        &mut self.throttle_time_ms
    }

    fn finish(&mut self, version: i16) {
        for (code, _) in self.rows().filter(|_| version < KNOWS_STORAGE_ERROR) {
            if *code == ErrorCode::KafkaStorageError.code() {
                *code = ErrorCode::NotLeaderOrFollower.code();
            }
        }
    }
}

impl FetchReply<FetchResponse> {
    /// Tells of no partition, but perhaps why.
    pub(crate) fn nothing(code: ErrorCode) -> Self {
        let response = FetchResponse {
            error_code: code.code(),
            ..FetchResponse::default()
        };
        Self {
            response,
            plans: Vec::new(),
            max_bytes: 0,
        }
    }

    /// Lists aborted transactions that only files knew, by the numbers of the plans whose [`ReadPlan::unlisted`] led there.
    pub fn list(&mut self, found: &BTreeMap<usize, Vec<Aborted>>) {
        let topics = self.response.responses.iter_mut();
        for row in topics.flat_map(|topic| &mut topic.partitions) {
            if let Some(Records::External { token, .. }) = &row.records
                && let Some(aborted) = found.get(&(*token as usize))
            {
                let ReadPlan { from, unlisted, .. } = &self.plans[*token as usize];
                let counts = |one: &&Aborted| one.last >= *from && one.first < unlisted.upto;
                let listed = row.aborted_transactions.get_or_insert_default();
                listed.extend(aborted.iter().filter(counts).copied().map(passed_over));
                listed.sort_by_key(|one| one.first_offset);
            }
        }
    }
}

impl<R: RecordsResponse> FetchReply<R> {
    /// What these plans yield is not read: their partitions say the codes instead. The other plans move up. The plans that
    /// continue one of them must be among them.
    pub fn refuse(&mut self, refused: &BTreeMap<usize, ErrorCode>) {
        if refused.is_empty() {
            return;
        }
        let mut left = 0..;
        let number = |plan| {
            (!refused.contains_key(&plan))
                .then(|| left.next())
                .flatten()
        };
        let moved: Vec<Option<u32>> = (0..self.plans.len()).map(number).collect();
        for (error_code, records) in self.response.rows() {
            let Some(Records::External { token, .. }) = records else {
                continue;
            };
            let plan = *token as usize;
            match moved[plan] {
                Some(number) => *token = number,
                None => {
                    *error_code = refused[&plan].code();
                    *records = Some(Records::Inline(bytes::Bytes::new()));
                }
            }
        }
        let mut stays = moved.iter().map(Option::is_some);
        self.plans.retain(|_| stays.next() == Some(true));
    }
}

/// A transaction that a consumer passes over.
pub(crate) fn passed_over(aborted: Aborted) -> AbortedTransaction {
    AbortedTransaction {
        producer_id: aborted.producer,
        first_offset: aborted.first,
        ..AbortedTransaction::default()
    }
}

impl RecordsResponse for ShareFetchResponse {
    fn rows(&mut self) -> impl Iterator<Item = (&mut i16, &mut Option<Records>)> {
        let rows = self
            .responses
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions);
        rows.map(|row| (&mut row.error_code, &mut row.records))
    }

    fn throttle_time_ms(&mut self) -> &mut i32 {
        &mut self.throttle_time_ms
    }

    /// A client would report acquired offsets without records as gaps, which would archive them. Their locks expire instead, or,
    /// if they are long, end when the client opens its session again.
    fn finish(&mut self, _: i16) {
        for row in self
            .responses
            .iter_mut()
            .flat_map(|topic| &mut topic.partitions)
        {
            let is_empty = matches!(&row.records, Some(Records::Inline(bytes)) if bytes.is_empty())
                || matches!(row.records, Some(Records::External { len: 0, .. }));
            if is_empty
                && !core::mem::take(&mut row.acquired_records).is_empty()
                && i64::from(self.acquisition_lock_timeout_ms) > LONG_LOCK_MS
            {
                self.error_code = ErrorCode::InvalidShareSessionEpoch.code();
            }
        }
    }
}

/// Kafka's longest lock. A longer one is not left to expire if its member may not know of it.
pub(crate) const LONG_LOCK_MS: i64 = 60_000;
