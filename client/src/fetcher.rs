//! Fetches from each broker independently, so that an idle or slow broker does not delay the others.

use std::collections::{BTreeMap, BTreeSet};
use std::future::{Future, poll_fn};
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;
use std::{fmt, io};

use highwater_core::Offset;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::{FetchRequest, FetchResponse};

use crate::client::{Client, REST, UNKNOWN_TOPIC, Whom, passes};
use crate::error::Error;
use crate::fetch::{ANSWER_BYTES, Fetched, PARTITION_BYTES, records};
use crate::io::clock;
use crate::link::{Link, request_error};

const UNKNOWN_SERVER_ERROR: i16 = -1;
const LEADER_NOT_AVAILABLE: i16 = 5;
const UNKNOWN_TOPIC_ID: i16 = 100;
const INCONSISTENT_TOPIC_ID: i16 = 103;

/// The first version of Fetch that names topics by ID (KIP-516).
const FETCH_BY_ID: i16 = 13;

type Partition = (String, i32);

/// The next offset to read, by topic and partition.
pub type Positions = BTreeMap<(String, i32), Offset>;

/// A consumer's `isolation.level`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Isolation {
    /// Read up to the high watermark, including open and aborted transactions.
    ReadUncommitted = 0,
    /// Read up to the last stable offset (LSO).
    ReadCommitted = 1,
}

type Outcome = Result<(Link, FetchResponse), Error>;

struct InFlight {
    requested: Positions,
    response: Pin<Box<dyn Future<Output = Outcome> + Send>>,
}

/// Keeps one Fetch request in flight to each leader.
///
/// It has its own connections, because a broker handles a connection's requests in order: a heartbeat would wait behind a long poll.
pub struct Fetcher {
    isolation: Isolation,
    /// Connections without a request in flight, by address.
    idle: BTreeMap<String, Link>,
    in_flight: BTreeMap<String, InFlight>,
    /// The number of the response that last had records for each partition.
    last_served: BTreeMap<Partition, u64>,
    responses: u64,
    /// Partitions whose last fetch failed, and when to retry them.
    backoff: BTreeMap<Partition, Duration>,
    /// When retriable errors become fatal. Cleared when records arrive or all partitions have recovered.
    deadline: Option<Duration>,
    is_metadata_stale: bool,
    /// The ID that each topic had at its first fetch. `None` if topics are fetched by name.
    topic_ids: Option<BTreeMap<String, Uuid>>,
}

impl fmt::Debug for Fetcher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Fetcher")
            .field("in_flight", &self.in_flight.keys())
            .finish_non_exhaustive()
    }
}

impl Fetcher {
    /// Returns a fetcher without connections.
    pub fn new(isolation: Isolation) -> Self {
        Self {
            isolation,
            idle: BTreeMap::new(),
            in_flight: BTreeMap::new(),
            last_served: BTreeMap::new(),
            responses: 0,
            backoff: BTreeMap::new(),
            deadline: None,
            is_metadata_stale: false,
            topic_ids: None,
        }
    }

    /// Ties the positions to the topics' IDs, so that they never apply to a later topic of the same name.
    pub(crate) fn with_topic_ids(mut self, is_enabled: bool) -> Self {
        self.topic_ids = is_enabled.then(BTreeMap::new);
        self
    }

    /// Adds the topics' IDs to a request. Fails if the metadata has another ID than at the first fetch.
    fn add_topic_ids(&mut self, client: &Client, request: &mut FetchRequest) -> Result<(), Error> {
        let Some(first_ids) = &mut self.topic_ids else {
            return Ok(());
        };
        for topic in &mut request.topics {
            let Some(&current) = client.topic_ids.get(topic.topic.as_str()) else {
                continue;
            };
            topic.topic_id = *first_ids.entry(topic.topic.to_string()).or_insert(current);
            if topic.topic_id != current {
                let why = Some("it was deleted and created again");
                return Err(Error::refused(
                    format!("topic {}", topic.topic),
                    INCONSISTENT_TOPIC_ID,
                    why,
                ));
            }
        }
        Ok(())
    }

    /// Returns the records of the next response from any broker, with their topics, or nothing after about `wait`.
    ///
    /// `positions` may change between calls: records requested for an outdated position are discarded. Every result starts with a
    /// complete batch.
    ///
    /// # Errors
    /// On an error that is not retriable, or if retriable errors last for the client's timeout and no records arrive meanwhile.
    pub async fn poll(
        &mut self,
        client: &mut Client,
        positions: &Positions,
        wait: Duration,
    ) -> Result<Vec<(String, Fetched)>, Error> {
        self.backoff
            .retain(|partition, _| positions.contains_key(partition));
        if self.backoff.is_empty() {
            self.deadline = None;
        }
        self.send(client, positions, wait).await?;
        let wait = if self.backoff.is_empty() {
            wait
        } else {
            wait.min(REST)
        };
        let next = poll_fn(|context| {
            // Polling starts at another broker each time, so that a fast one cannot starve the rest.
            let mut fetches: Vec<_> = self.in_flight.iter_mut().collect();
            let first = self.responses as usize % fetches.len().max(1);
            fetches.rotate_left(first);
            for (address, fetch) in fetches {
                if let Poll::Ready(outcome) = fetch.response.as_mut().poll(context) {
                    return Poll::Ready((address.clone(), outcome));
                }
            }
            Poll::Pending
        });
        let (address, outcome) = tokio::select! {
            biased;
            next = next => next,
            () = clock::sleep(wait) => return Ok(Vec::new()),
        };
        self.responses += 1;
        let mut requested = self
            .in_flight
            .remove(&address)
            .expect("it was polled")
            .requested;
        requested.retain(|partition, offset| positions.get(partition) == Some(offset));
        let error = match outcome {
            Ok((link, response)) if response.error_code == 0 => {
                self.idle.insert(address, link);
                return self.receive(client, &requested, response);
            }
            Ok((_, response)) => {
                Error::refused(format!("fetch from {address}"), response.error_code, None)
            }
            Err(error) => {
                // The client's own connection to this broker is probably dead too.
                client.links.remove(&address);
                client.shunned = Some(address);
                error
            }
        };
        self.retry(client, requested.into_keys(), error)?;
        Ok(Vec::new())
    }

    /// Starts a fetch to every leader that has none in flight.
    async fn send(
        &mut self,
        client: &mut Client,
        positions: &Positions,
        wait: Duration,
    ) -> Result<(), Error> {
        let now = clock::mono();
        let is_due =
            |partition: &&Partition| self.backoff.get(*partition).is_none_or(|at| *at <= now);
        let due: Vec<&Partition> = positions.keys().filter(is_due).collect();
        let mut lookup_error = None;
        if self.is_metadata_stale
            || due
                .iter()
                .any(|(topic, index)| client.leader(topic, *index).is_none())
        {
            lookup_error = refresh_metadata(client, positions).await.err();
            self.is_metadata_stale = false;
        }
        let mut by_leader: BTreeMap<String, Vec<&Partition>> = BTreeMap::new();
        let mut leaderless = Vec::new();
        for partition in due {
            match client.leader(&partition.0, partition.1) {
                Some(address) if self.in_flight.contains_key(address) => {}
                Some(address) => by_leader
                    .entry(address.clone())
                    .or_default()
                    .push(partition),
                None => leaderless.push(partition.clone()),
            }
        }
        for (address, mut partitions) in by_leader {
            // A response can fill up, and only its first batch may exceed the size limits (KIP-74).
            partitions.sort_by_key(|partition| self.last_served.get(*partition));
            let mut request = request(&partitions, positions, self.isolation, wait);
            self.add_topic_ids(client, &mut request)?;
            let requested = partitions
                .into_iter()
                .map(|partition| (partition.clone(), positions[partition]));
            let link = self.idle.remove(&address);
            let response = exchange(
                link,
                address.clone(),
                client.name.clone(),
                client.security.clone(),
                request,
                client.patience.saturating_add(wait),
            );
            let fetch = InFlight {
                requested: requested.collect(),
                response: Box::pin(response),
            };
            self.in_flight.insert(address, fetch);
        }
        let Some((topic, index)) = leaderless.first() else {
            return Ok(());
        };
        let error = lookup_error.unwrap_or_else(|| {
            Error::refused(format!("{topic}-{index}"), LEADER_NOT_AVAILABLE, None)
        });
        self.retry(client, leaderless, error)
    }

    fn receive(
        &mut self,
        client: &Client,
        requested: &Positions,
        response: FetchResponse,
    ) -> Result<Vec<(String, Fetched)>, Error> {
        let mut fetched = Vec::new();
        let mut is_first = true;
        for topic in response.responses {
            for data in topic.partitions {
                let partition = (topic.topic.to_string(), data.partition_index);
                let name = || format!("{}-{}", partition.0, partition.1);
                let is_current = requested.contains_key(&partition);
                if data.error_code != 0 {
                    if is_current {
                        // The next metadata shows whether the topic is gone, or only new to this broker.
                        let code = match data.error_code {
                            UNKNOWN_TOPIC_ID | INCONSISTENT_TOPIC_ID => UNKNOWN_TOPIC,
                            code => code,
                        };
                        let why = (code == UNKNOWN_SERVER_ERROR).then(|| {
                            let offset = requested[&partition];
                            format!("the broker cannot read offset {offset}, which may be in a lost object of tiered storage")
                        });
                        let error = Error::refused(name(), code, why.as_deref());
                        self.retry(client, [partition], error)?;
                    }
                    continue;
                }
                self.backoff.remove(&partition);
                let Some(records) = records(data) else {
                    continue;
                };
                let is_complete = starts_with_complete_batch(&records.batches);
                if std::mem::take(&mut is_first) && !is_complete {
                    // Fetching again would return the same bytes for ever.
                    let why = format!("{}: the broker returned an incomplete record batch", name());
                    return Err(Error::Protocol(io::Error::new(
                        io::ErrorKind::InvalidData,
                        why,
                    )));
                }
                if is_complete && is_current {
                    self.deadline = None;
                    self.last_served.insert(partition.clone(), self.responses);
                    fetched.push((partition.0, records));
                }
            }
        }
        Ok(fetched)
    }

    /// Schedules another attempt for `partitions`, or returns `error` if there should be none.
    fn retry(
        &mut self,
        client: &Client,
        partitions: impl IntoIterator<Item = Partition>,
        error: Error,
    ) -> Result<(), Error> {
        let now = clock::mono();
        if !passes(Whom::Leader("", 0), &error)
            || now
                >= *self
                    .deadline
                    .get_or_insert_with(|| now.saturating_add(client.retry_timeout))
        {
            // If the caller polls again, the other partitions are fetched for another timeout.
            self.deadline = None;
            return Err(error);
        }
        self.is_metadata_stale = true;
        self.backoff.extend(
            partitions
                .into_iter()
                .map(|partition| (partition, now + REST)),
        );
        Ok(())
    }
}

async fn refresh_metadata(client: &mut Client, positions: &Positions) -> Result<(), Error> {
    let topics: BTreeSet<&str> = positions.keys().map(|(topic, _)| topic.as_str()).collect();
    let metadata = client.metadata(&Vec::from_iter(topics), false).await?;
    let Some(failed) = metadata.topics.iter().find(|topic| topic.error_code != 0) else {
        return Ok(());
    };
    let name = failed.name.as_deref().unwrap_or_default();
    Err(Error::refused(
        format!("topic {name}"),
        failed.error_code,
        None,
    ))
}

async fn exchange(
    link: Option<Link>,
    address: String,
    client_id: String,
    security: highwater_security::ClientSecurity,
    request: FetchRequest,
    timeout: Duration,
) -> Outcome {
    let mut link = match link {
        Some(link) => link,
        None => Link::open(&address, &client_id, timeout, &security).await?,
    };
    let mut version = link.ready::<FetchRequest>().await?;
    if link.supports::<FetchRequest>(FETCH_BY_ID)
        && request.topics.iter().all(|one| one.topic_id != Uuid::ZERO)
    {
        version = FETCH_BY_ID;
    }
    let failed = |why| request_error(&address, why);
    let pending = link
        .connection
        .send(&request, version, timeout)
        .await
        .map_err(failed)?;
    let mut response = pending.answer(timeout).await.map_err(failed)?;
    if version == FETCH_BY_ID {
        let names = BTreeMap::from_iter(
            request
                .topics
                .into_iter()
                .map(|one| (one.topic_id, one.topic)),
        );
        for topic in &mut response.responses {
            topic.topic = names.get(&topic.topic_id).cloned().unwrap_or_default();
        }
    }
    link.throttle(response.throttle_time_ms);
    Ok((link, response))
}

/// Every message format starts with an 8-byte offset and a 4-byte length.
fn starts_with_complete_batch(bytes: &[u8]) -> bool {
    let length = bytes.get(8..).and_then(|rest| rest.first_chunk());
    length.is_some_and(|length| u32::from_be_bytes(*length) as usize <= bytes.len() - 12)
}

fn request(
    partitions: &[&Partition],
    positions: &Positions,
    isolation: Isolation,
    wait: Duration,
) -> FetchRequest {
    let topics = partitions.chunk_by(|a, b| a.0 == b.0).map(|run| {
        let partitions = run.iter().map(|partition| FetchPartition {
            partition: partition.1,
            fetch_offset: positions[*partition],
            partition_max_bytes: PARTITION_BYTES,
            ..FetchPartition::default()
        });
        FetchTopic {
            topic: run[0].0.as_str().into(),
            partitions: partitions.collect(),
            ..FetchTopic::default()
        }
    });
    FetchRequest {
        max_wait_ms: i32::try_from(wait.as_millis()).unwrap_or(i32::MAX),
        min_bytes: 1,
        max_bytes: ANSWER_BYTES,
        isolation_level: isolation as i8,
        topics: topics.collect(),
        ..FetchRequest::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_is_complete_when_its_length_is_there() {
        let batch = [0, 0, 0, 0, 0, 0, 0, 7, 0, 0, 0, 2, 9, 9];
        assert!(starts_with_complete_batch(&batch));
        assert!((0..batch.len()).all(|len| !starts_with_complete_batch(&batch[..len])));
    }
}
