//! The task that pipelines Produce requests to one broker.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use bytes::Bytes;
use highwater_core::Offset;
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::produce_response::PartitionProduceResponse;
use highwater_core::wire::generated::{MetadataRequest, ProduceRequest, ProduceResponse};
use highwater_core::wire::{Records, Str};
use tokio::sync::{Semaphore, mpsc};

use super::state::{Attempt, State};
use crate::background::{Monitor, stopped};
use crate::config::Config;
use crate::connection::Pending;
use crate::error::Error;
use crate::io::clock;
use crate::link::{Link, request_error};
use crate::produce::{Acks, DUPLICATE_SEQUENCE_NUMBER, encode};

/// A broker recognises a retry only among a producer's last five batches.
const MAX_IN_FLIGHT: usize = 5;

/// A batch of this size gets a write of its own, which costs less than a copy into the request.
const MIN_EXTERNAL_BYTES: usize = 64 << 10;

type InFlight = (Pending<ProduceRequest>, Vec<Attempt>);

struct Sender {
    shared: Arc<Monitor<State>>,
    address: String,
    config: Arc<Config>,
    transactional_id: Option<Str>,
    /// A broker that enforces a quota does not read from the connection until this time, in milliseconds (KIP-219).
    throttled_until: AtomicU64,
}

pub(super) async fn run(shared: Arc<Monitor<State>>, address: String) {
    let (config, transactional_id) = {
        let state = shared.lock();
        let id = state
            .transactions
            .as_ref()
            .map(|one| one.id.as_str().into());
        (Arc::clone(&state.config), id)
    };
    let sender = Sender {
        shared,
        address,
        config,
        transactional_id,
        throttled_until: AtomicU64::new(0),
    };
    let (shared, address) = (&sender.shared, &sender.address);
    loop {
        shared
            .wait(|state, waiter| (!state.ready(address, waiter).is_empty()).then_some(()))
            .await;
        let Err(error) = sender.serve_connection().await;
        shared.update(|state| state.on_connection_lost(address, &error, clock::mono()));
    }
}

impl Sender {
    async fn serve_connection(&self) -> Result<Infallible, Error> {
        let Config {
            client_id,
            request_timeout,
            security,
            ..
        } = &*self.config;
        let link = Link::open(&self.address, client_id, *request_timeout, security).await?;
        let window = Semaphore::new(self.config.max_in_flight.clamp(1, MAX_IN_FLIGHT));
        let (sent, in_flight) = mpsc::unbounded_channel();
        tokio::select! {
            biased;
            failed = self.read(in_flight, &window) => failed,
            failed = self.write(link, &sent, &window) => failed,
        }
    }

    async fn write(
        &self,
        mut link: Link,
        sent: &mpsc::UnboundedSender<InFlight>,
        window: &Semaphore,
    ) -> Result<Infallible, Error> {
        let timeout = self.config.request_timeout;
        let failed = |why| request_error(&self.address, why);
        loop {
            // Batches keep growing while the window is full.
            let slot = window.acquire().await.map_err(|_| stopped())?;
            let attempts = self.next_request().await;
            let (request, batches) = self.request(&attempts);
            let batches = Vec::from_iter(batches.iter().map(|batch| &batch[..]));
            let version = link.ready::<ProduceRequest>().await?;
            if self.config.acks == Acks::None {
                let posted = link
                    .connection
                    .post_with(&request, version, &batches, timeout);
                posted.await.map_err(failed)?;
                if self.config.waits_until_read {
                    // A broker reads a connection in order. It closes it after a rejection, which `acks=0` does not report.
                    let _ = link
                        .call(MetadataRequest {
                            topics: Some(Vec::new()),
                            ..MetadataRequest::default()
                        })
                        .await;
                }
                self.shared.update(|state| {
                    for attempt in &attempts {
                        state.on_outcome(attempt, Ok(None), clock::mono());
                    }
                });
            } else {
                let pending = link
                    .connection
                    .send_with(&request, version, &batches, timeout);
                let in_flight = (pending.await.map_err(failed)?, attempts);
                sent.send(in_flight).map_err(|_| stopped())?;
                slot.forget();
            }
        }
    }

    async fn next_request(&self) -> Vec<Attempt> {
        let next = self.shared.wait(|state, waiter| {
            let throttled_until = self.throttled_until.load(Ordering::Relaxed);
            if !waiter.is_due(Duration::from_millis(throttled_until)) {
                return None;
            }
            Some(state.start_request(&self.address, waiter)).filter(|all| !all.is_empty())
        });
        next.await
    }

    async fn read(
        &self,
        mut in_flight: mpsc::UnboundedReceiver<InFlight>,
        window: &Semaphore,
    ) -> Result<Infallible, Error> {
        loop {
            let (pending, attempts) = in_flight.recv().await.ok_or_else(stopped)?;
            let response = pending.answer(self.config.request_timeout).await;
            let response = response.map_err(|why| request_error(&self.address, why))?;
            let now = clock::mono();
            if let Ok(ms @ 1..) = u64::try_from(response.throttle_time_ms) {
                let until = now.as_millis() as u64 + ms;
                self.throttled_until.store(until, Ordering::Relaxed);
            }
            let results = results(&response);
            self.shared.update(|state| {
                for attempt in &attempts {
                    let result = results.get(&(attempt.topic.as_str(), attempt.partition));
                    state.on_outcome(attempt, outcome(attempt, result.copied()), now);
                }
            });
            window.add_permits(1);
        }
    }

    /// Returns a request, and the batches that its `Records::External` stand for.
    fn request(&self, attempts: &[Attempt]) -> (ProduceRequest, Vec<Bytes>) {
        let (is_transactional, codec) = (self.transactional_id.is_some(), self.config.compression);
        let mut external = Vec::new();
        let mut records = |one: &Attempt| {
            let batch = encode(&one.records, one.stamp, is_transactional, codec);
            if batch.len() < MIN_EXTERNAL_BYTES {
                return batch.into();
            }
            let (token, len) = (external.len() as u32, batch.len() as u32);
            external.push(batch);
            Records::External { token, len }
        };
        let topics = attempts.chunk_by(|a, b| a.topic == b.topic).map(|run| {
            let partitions = run.iter().map(|one| PartitionProduceData {
                index: one.partition,
                records: Some(records(one)),
            });
            TopicProduceData {
                name: run[0].topic.as_str().into(),
                partition_data: partitions.collect(),
                ..TopicProduceData::default()
            }
        });
        let request = ProduceRequest {
            transactional_id: self.transactional_id.clone(),
            acks: self.config.acks as i16,
            timeout_ms: i32::try_from(self.config.request_timeout.as_millis()).unwrap_or(i32::MAX),
            topic_data: topics.collect(),
            ..ProduceRequest::default()
        };
        (request, external)
    }
}

fn results(response: &ProduceResponse) -> BTreeMap<(&str, i32), &PartitionProduceResponse> {
    let mut results = BTreeMap::new();
    for topic in &response.responses {
        for result in &topic.partition_responses {
            results.insert((topic.name.as_str(), result.index), result);
        }
    }
    results
}

/// Returns the batch's base offset, if the broker knows it.
fn outcome(
    attempt: &Attempt,
    result: Option<&PartitionProduceResponse>,
) -> Result<Option<Offset>, Error> {
    let (code, message) = match result {
        Some(result) if result.error_code == 0 => {
            return Ok(Some(result.base_offset).filter(|offset| *offset >= 0));
        }
        Some(result) if result.error_code == DUPLICATE_SEQUENCE_NUMBER => return Ok(None),
        Some(result) => (result.error_code, result.error_message.as_deref()),
        None => (-1, Some("the response omits the partition")),
    };
    let what = format!("{}-{}", attempt.topic, attempt.partition);
    Err(Error::refused(what, code, message))
}
