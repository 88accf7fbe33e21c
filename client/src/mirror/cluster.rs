//! One cluster's metadata, and requests for many partitions at once: one request to each leader.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::metadata_response::MetadataResponseTopic;
use highwater_core::wire::generated::{ListOffsetsRequest, MetadataRequest};
use highwater_core::wire::{Request, Str, Uuid};
use highwater_core::{ErrorCode, Offset};

use super::error::{Error, Result, check};
use super::pace::{Pace, Window};
use super::{Filter, Report};
use crate::connection::Pending;
use crate::routing::host_and_port;
use crate::{Client, Config};

/// The topics that hold a cluster's own state, apart from those that Metadata marks as internal.
const OWN_TOPICS: [&str; 2] = ["__remote_log_metadata", "__cluster_metadata"];

/// A topic, by its name in the source, and a partition.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Place(pub Str, pub i32);

impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.0, self.1)
    }
}

pub type Offsets = BTreeMap<Place, Offset>;

/// A result for each partition of a request.
pub(super) type Results<T> = BTreeMap<Place, Result<T>>;

/// Returns all values, or the first error.
pub(super) fn all<T>(results: Results<T>) -> Result<BTreeMap<Place, T>> {
    results
        .into_iter()
        .map(|(place, result)| Ok((place, result?)))
        .collect()
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Edge {
    Start,
    Stable,
    HighWatermark,
    /// The leader's log end, with the records that are not committed yet.
    LogEnd,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Leader {
    pub broker: i32,
    pub epoch: i32,
}

#[derive(Clone, Debug)]
pub struct Topic {
    pub id: Uuid,
    pub is_internal: bool,
    /// By partition.
    pub leaders: Vec<Leader>,
    /// The fewest replicas of a partition, because a reassignment adds some for a while.
    pub(super) replicas: i16,
    /// With the prefix.
    name: Str,
}

/// One partition of a request, as its broker knows it.
pub(super) struct Row<T> {
    pub(super) topic: Str,
    pub(super) id: Uuid,
    pub(super) partition: i32,
    pub(super) epoch: i32,
    pub(super) value: T,
}

pub(super) fn by_topic<T>(rows: &[Row<T>]) -> impl Iterator<Item = &[Row<T>]> {
    rows.chunk_by(|one, next| one.topic == next.topic)
}

/// How a response names a topic.
pub(super) enum Named {
    Name(Str),
    Id(Uuid),
}

/// A response's own error code, its throttle time, and the error code and value of each partition.
pub(super) type Parsed<U> = (i16, i32, Vec<(Named, i32, i16, U)>);

/// A cluster, in which only the topics and groups with a prefix exist. All names here are without that prefix.
///
/// No method retries after an error, and only [`Cluster::refresh`] changes the metadata. Requests in between therefore reach the same leaders.
pub struct Cluster {
    pub client: Client,
    pub id: String,
    pub topics: BTreeMap<Str, Topic>,
    names: BTreeMap<Uuid, Str>,
    /// Names the cluster in errors.
    pub role: &'static str,
    pub(super) prefix: String,
    pub(super) window: Window,
    pub pace: Pace,
    pub report: Report,
    refreshes: usize,
}

impl Cluster {
    pub const FETCH_BYTES: i32 = 16 << 20;

    pub fn new(config: &Config, role: &'static str, prefix: &str) -> Result<Self> {
        Ok(Self {
            client: config
                .client()
                .map_err(|error| Error::fatal(error.to_string()))?,
            id: String::new(),
            topics: BTreeMap::new(),
            names: BTreeMap::new(),
            role,
            prefix: prefix.to_owned(),
            window: Window::new(Self::FETCH_BYTES),
            pace: Pace::default(),
            report: Arc::new(|_| {}),
            refreshes: 0,
        })
    }

    pub fn retry_timeout(&self) -> Duration {
        self.client.retry_timeout
    }

    /// Returns how long a broker may wait, so that it responds before the client gives up.
    pub(super) fn timeout_ms(&self) -> i32 {
        i32::try_from(self.client.patience.as_millis() * 3 / 4).unwrap_or(i32::MAX)
    }

    pub(super) fn prefixed(&self, name: &str) -> Str {
        format!("{}{name}", self.prefix).into()
    }

    /// Returns the name of a topic in a response, unless the topic is unknown.
    pub(super) fn unprefixed(&self, name: &str) -> Option<Str> {
        self.topics
            .get_key_value(self.strip(name)?)
            .map(|(name, _)| name.clone())
    }

    fn strip<'a>(&self, name: &'a str) -> Option<&'a str> {
        match OFFSETS_TOPIC == name || TRANSACTIONS_TOPIC == name {
            true => Some(name),
            false => name.strip_prefix(&self.prefix),
        }
    }

    /// Reads the metadata of all topics. Each call asks another broker, because one that is cut off keeps serving old metadata.
    pub async fn refresh(&mut self) -> Result<()> {
        let client = &mut self.client;
        client.drop_closed_connections();
        client.doubt();
        self.refreshes += 1;
        let mut known = Vec::from_iter(client.brokers.values());
        if known.len() < 2 {
            known.extend(&client.bootstrap);
        }
        client.preferred = Some(known[self.refreshes % known.len()].clone());
        let request = MetadataRequest {
            topics: None,
            allow_auto_topic_creation: false,
            ..Default::default()
        };
        let response = client.once(crate::Whom::Anyone, &request).await?;
        let Some(id) = response
            .cluster_id
            .filter(|id| !id.is_empty() && !response.brokers.is_empty())
        else {
            return Err(Error::retriable(format!("{} is still starting", self.role)));
        };
        self.id = id.to_string();
        client.brokers = (response.brokers.iter())
            .map(|one| (one.node_id, host_and_port(&one.host, one.port)))
            .collect();
        let mut topics = BTreeMap::new();
        for mut topic in response.topics {
            let name = topic.name.unwrap_or_default().detach();
            let Some(short) = self.strip(&name).map(Str::from) else {
                continue;
            };
            if topic.partitions.is_empty() {
                return Err(Error::retriable(format!(
                    "{} does not list the partitions of {name}",
                    self.role
                )));
            }
            if topic.topic_id == Uuid::ZERO {
                return Err(self.too_old());
            }
            topic.partitions.sort_by_key(|one| one.partition_index);
            let mut leaders = Vec::from_iter(topic.partitions.iter().map(|one| Leader {
                broker: one.leader_id,
                epoch: one.leader_epoch,
            }));
            let before = self
                .topics
                .get(&short)
                .filter(|old| old.id == topic.topic_id);
            for (index, old) in before.iter().flat_map(|old| &old.leaders).enumerate() {
                match leaders.get_mut(index) {
                    Some(new) if new.epoch >= old.epoch => {}
                    Some(stale) => *stale = *old,
                    None => leaders.push(*old),
                }
            }
            let replicas = topic.partitions.iter().map(|one| one.replica_nodes.len());
            let is_internal = topic.is_internal || OWN_TOPICS.contains(&&*name);
            topics.insert(
                short,
                Topic {
                    id: topic.topic_id,
                    is_internal,
                    leaders,
                    replicas: replicas.min().unwrap_or(1).clamp(1, i16::MAX as usize) as i16,
                    name,
                },
            );
        }
        self.names = topics
            .iter()
            .map(|(name, topic)| (topic.id, name.clone()))
            .collect();
        self.topics = topics;
        Ok(())
    }

    fn too_old(&self) -> Error {
        Error::fatal(format!(
            "{} is too old: copying needs topic ids in fetches, which Kafka has from 3.1 on",
            self.role
        ))
    }

    /// Asks every broker for one topic, by its full name.
    pub(super) async fn describe_everywhere(
        &mut self,
        topic: Str,
    ) -> Result<Vec<MetadataResponseTopic>> {
        let request = MetadataRequest {
            topics: Some(vec![MetadataRequestTopic {
                name: Some(topic),
                ..Default::default()
            }]),
            allow_auto_topic_creation: false,
            ..Default::default()
        };
        let mut rows = Vec::new();
        for broker in Vec::from_iter(self.client.brokers.keys().copied()) {
            rows.extend(self.call(Some(broker), &request, None).await?.topics);
        }
        Ok(rows)
    }

    /// Fails unless the topic with this id is gone. A listing also lacks a topic if its broker lags, or if an ACL hides it.
    pub async fn confirm_deleted(&mut self, topic: &str, id: Uuid) -> Result<()> {
        for row in self.describe_everywhere(self.prefixed(topic)).await? {
            if row.error_code != ErrorCode::UnknownTopicOrPartition.code() {
                check(row.error_code, None, || format!("{topic} in {}", self.role))?;
            }
            if row.topic_id == id {
                return Err(Error::retriable(format!(
                    "only some brokers of {} list {topic}",
                    self.role
                )));
            }
        }
        Ok(())
    }

    /// Returns what identifies a topic among all clusters.
    pub fn identity(&self, topic: &str) -> Option<String> {
        Some(format!("{}/{}", self.id, self.topics.get(topic)?.id))
    }

    /// Returns the topics that match, without the internal ones.
    pub fn selected(&self, filter: &Filter) -> Vec<Str> {
        let selected = self
            .topics
            .iter()
            .filter(|(name, topic)| !topic.is_internal && filter(name));
        selected.map(|(name, _)| name.clone()).collect()
    }

    pub fn partition_count(&self, topic: &str) -> usize {
        self.topics
            .get(topic)
            .map_or(0, |topic| topic.leaders.len())
    }

    pub fn places(&self, topics: &[Str]) -> Vec<Place> {
        let of = |topic: &Str| {
            Vec::from_iter(
                (0..self.partition_count(topic)).map(|index| Place(topic.clone(), index as i32)),
            )
        };
        topics.iter().flat_map(of).collect()
    }

    pub fn leader(&self, place: &Place) -> Option<Leader> {
        self.topics
            .get(&place.0)?
            .leaders
            .get(place.1 as usize)
            .copied()
    }

    pub(super) fn address(&self, broker: i32) -> Result<String> {
        (self.client.brokers.get(&broker).cloned()).ok_or_else(|| {
            Error::retriable(format!("broker {broker} of {} is not available", self.role))
        })
    }

    async fn send<R: Request>(
        &mut self,
        address: &str,
        request: &R,
        version: Option<i16>,
    ) -> Result<Pending<R>> {
        self.client.reach(address).await?;
        if let Some(version) = version
            && !self.client.links[address].supports::<R>(version)
        {
            return Err(Error::fatal(format!(
                "{} lacks version {version} of {}, which Kafka has from 3.1 on",
                self.role,
                R::NAME
            )));
        }
        Ok(self.client.send_in(address, request, version).await?)
    }

    /// Sends one request to a broker, or to any broker.
    pub async fn call<R: Request>(
        &mut self,
        broker: Option<i32>,
        request: &R,
        version: Option<i16>,
    ) -> Result<R::Response> {
        let address = match broker {
            Some(broker) => self.address(broker)?,
            None => self.client.anyone().await?,
        };
        let pending = self.send(&address, request, version).await?;
        Ok(self
            .client
            .answer(&address, pending, self.client.patience)
            .await?)
    }

    /// Sends each leader its rows, in their order, and then waits for all. `build` also gets the number of leaders.
    pub(super) async fn scatter<T, U, R: Request>(
        &mut self,
        rows: Vec<(Place, T)>,
        version: Option<i16>,
        build: impl Fn(&[Row<T>], i32) -> R,
        parse: fn(R::Response) -> Parsed<U>,
    ) -> Results<U> {
        let (mut results, role) = (Results::new(), self.role);
        let mut led = BTreeMap::<String, (Vec<Place>, Vec<Row<T>>)>::new();
        for (place, value) in rows {
            let leader = self.leader(&place);
            let Some((address, epoch)) =
                leader.and_then(|one| Some((self.address(one.broker).ok()?, one.epoch)))
            else {
                let error = Error::retriable(format!("{place} has no leader in {role}"));
                results.insert(place, Err(error));
                continue;
            };
            let (topic, (places, rows)) = (&self.topics[&place.0], led.entry(address).or_default());
            rows.push(Row {
                topic: topic.name.clone(),
                id: topic.id,
                partition: place.1,
                epoch,
                value,
            });
            places.push(place);
        }
        let (count, mut sent) = (led.len() as i32, Vec::new());
        for (address, (places, rows)) in led {
            let request = build(&rows, count);
            sent.push((
                self.send(&address, &request, version).await,
                address,
                places,
            ));
        }
        for (pending, address, places) in sent {
            let response = match pending {
                Ok(pending) => (self
                    .client
                    .answer(&address, pending, self.client.patience)
                    .await)
                    .map_err(Error::from),
                Err(error) => Err(error),
            };
            let mut rows = response.and_then(|response| self.by_place(&address, parse(response)));
            for place in places {
                let missing = || {
                    Err(Error::retriable(format!(
                        "{role} left {place} out of its response"
                    )))
                };
                let result = match &mut rows {
                    Ok(rows) => rows.remove(&place).unwrap_or_else(missing),
                    Err(error) => Err(error.clone()),
                };
                results.insert(place, result);
            }
        }
        results
    }

    fn by_place<U>(
        &mut self,
        address: &str,
        (code, throttle_ms, rows): Parsed<U>,
    ) -> Result<Results<U>> {
        self.client.throttle(address, throttle_ms);
        check(code, None, || format!("{address} of {}", self.role))?;
        if throttle_ms > 0 {
            self.pace.on_throttle();
            (self.report)(&format!("throttled by a quota in {}", self.role));
            // Kafka responds to a throttled fetch without any partition.
            if rows.is_empty() {
                check(ErrorCode::ThrottlingQuotaExceeded.code(), None, || {
                    self.role.to_owned()
                })?;
            }
        }
        let rows = rows
            .into_iter()
            .filter_map(|(topic, partition, code, value)| {
                let topic = match topic {
                    Named::Name(name) => self.unprefixed(&name)?,
                    Named::Id(id) => self.names.get(&id)?.clone(),
                };
                let place = Place(topic, partition);
                let result = check(code, None, || format!("{place} in {}", self.role));
                Some((place, result.map(|()| value)))
            });
        Ok(rows.collect())
    }

    pub async fn offsets(&mut self, places: &[Place], edge: Edge) -> Result<Offsets> {
        all(self.each_offset(places, edge).await)
    }

    pub(super) async fn offset(&mut self, place: &Place, edge: Edge) -> Result<Offset> {
        Ok(self.offsets(std::slice::from_ref(place), edge).await?[place])
    }

    pub(super) async fn each_offset(&mut self, places: &[Place], edge: Edge) -> Results<Offset> {
        let partition = |row: &Row<()>| ListOffsetsPartition {
            partition_index: row.partition,
            current_leader_epoch: row.epoch,
            timestamp: if edge == Edge::Start { -2 } else { -1 },
        };
        let timeout_ms = self.timeout_ms();
        let build = |rows: &[Row<()>], _| ListOffsetsRequest {
            // Kafka's id for a debugging consumer, which may see past the high watermark.
            replica_id: if edge == Edge::LogEnd { -2 } else { -1 },
            isolation_level: (edge == Edge::Stable).into(),
            topics: by_topic(rows)
                .map(|rows| ListOffsetsTopic {
                    name: rows[0].topic.clone(),
                    partitions: rows.iter().map(partition).collect(),
                })
                .collect(),
            timeout_ms,
        };
        let rows = places.iter().map(|place| (place.clone(), ())).collect();
        self.scatter(rows, None, build, |response| {
            let rows = response.topics.iter().flat_map(|topic| {
                (topic.partitions.iter()).map(|row| {
                    (
                        Named::Name(topic.name.clone()),
                        row.partition_index,
                        row.error_code,
                        row.offset,
                    )
                })
            });
            (0, response.throttle_time_ms, rows.collect())
        })
        .await
    }
}
