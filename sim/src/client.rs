//! A small Kafka client: it connects when it must, follows leaders, speaks versions of its own choice, and gives up
//! waiting.

mod admin;
pub(crate) mod cluster;
mod consumer_groups;
pub(crate) mod groups;
mod named;
mod records;
mod routes;
mod sasl;
mod shapes;
mod topic;
pub(crate) mod transactions;

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use highwater_client::Connection;
use highwater_core::ErrorCode;
use highwater_core::wire::generated::{
    ApiVersionsRequest, ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest,
};
use highwater_core::wire::generated::{StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest};
use highwater_core::wire::{Message, Request};

use crate::library::draw;
use crate::plan::Feature;
use crate::topic::Topic;
use crate::world::World;

pub(crate) use named::Described;
pub(crate) use routes::Leader;
use routes::Routes;
use shapes::Shapes;
pub(crate) use shapes::{Pending, Variable};

/// The APIs of share groups, which are always sent in their latest version.
const SHARE_APIS: [i16; 7] = [76, 77, 78, 79, 90, 91, 92];

/// The first versions of Produce and of Fetch that allow zstd.
const ZSTD_VERSIONS: [(i16, i16); 2] = [(0, 7), (1, 10)];

/// A client with at most one connection to each node.
#[derive(Debug)]
pub(crate) struct Client {
    pub(crate) world: World,
    pub(crate) name: String,
    /// The topic that requests are about, unless they name one.
    pub(crate) topic: Topic,
    /// Where each node can be reached: whom to ask first.
    bootstrap: Vec<String>,
    /// Who is asked what every node can answer.
    anyone: String,
    /// Who is asked about the client's group.
    coordinator: Option<String>,
    /// The longest that the client waits for anything.
    pub(crate) limit: Duration,
    /// By address.
    connections: BTreeMap<String, Connection>,
    /// By api: the version that this client speaks. Drawn when it first hears what the brokers speak.
    versions: BTreeMap<i16, i16>,
    routes: Routes,
    shapes: Shapes,
}

impl Client {
    pub(crate) fn new(world: World, name: String, bootstrap: &[String], limit: Duration) -> Self {
        Self {
            topic: world.topics[0].clone(),
            shapes: Shapes::draw(&world),
            world,
            name,
            bootstrap: bootstrap.to_vec(),
            anyone: bootstrap[draw::below(bootstrap.len() as u64) as usize].clone(),
            coordinator: None,
            limit,
            connections: BTreeMap::new(),
            versions: BTreeMap::new(),
            routes: Routes::default(),
        }
    }

    /// Returns another client with the same name and topic, but its own connections and versions.
    pub(crate) fn sibling(&self) -> Self {
        Self {
            topic: self.topic.clone(),
            ..Self::new(
                self.world.clone(),
                self.name.clone(),
                &self.bootstrap,
                self.limit,
            )
        }
    }

    /// Drops all connections. What was asked on them stays unanswered.
    pub(crate) fn disconnect(&mut self) {
        self.connections.clear();
    }

    /// Drops the connection to one node. Whether it still leads what it led is in doubt, too.
    pub(crate) fn hang_up(&mut self, address: &str) {
        self.connections.remove(address);
        self.routes.doubt();
        if self.anyone == address {
            self.ask_another();
        }
    }

    /// Asks any of the nodes from now on.
    pub(crate) fn ask_another(&mut self) {
        let there = self
            .bootstrap
            .iter()
            .filter(|address| !self.world.is_away(address));
        self.anyone = draw::pick(&there.collect::<Vec<_>>()).clone();
    }

    /// The version of `R` that this client speaks, once it has been connected.
    pub(crate) fn version<R: Request>(&self) -> i16 {
        self.versions
            .get(&R::API_KEY)
            .copied()
            .unwrap_or(R::MIN_VERSION)
            .clamp(R::MIN_VERSION, <R as Message>::MAX_VERSION)
    }

    /// Connects to a node, if need be, and learns what it speaks.
    pub(crate) async fn reach(&mut self, address: &str) -> io::Result<()> {
        if self.connections.contains_key(address) {
            return Ok(());
        }
        let opened = Connection::open(address, &self.name, self.limit).await;
        let known = match opened {
            Ok(connection) => {
                self.connections.insert(address.to_owned(), connection);
                self.handshake(address).await
            }
            Err(error) => Err(error),
        };
        if known.is_err() {
            self.hang_up(address);
        }
        known
    }

    async fn handshake(&mut self, address: &str) -> io::Result<()> {
        let request = ApiVersionsRequest {
            client_software_name: "highwater-sim".into(),
            client_software_version: "0".into(),
            ..ApiVersionsRequest::default()
        };
        let version = draw::within(0..5) as i16;
        // Versions before 3 have no names to tell.
        let request = if version >= 3 {
            request
        } else {
            ApiVersionsRequest::default()
        };
        let pending = self.send_as(address, &request, version).await?;
        let response = pending.answer(self.limit).await?;
        if self.world.features.has(Feature::Sasl) {
            self.log_in(address).await?;
        }
        if self.versions.is_empty() {
            // These are always sent in their latest version.
            let fixed = [
                ConsumerGroupHeartbeatRequest::API_KEY,
                ConsumerGroupDescribeRequest::API_KEY,
                StreamsGroupHeartbeatRequest::API_KEY,
                StreamsGroupDescribeRequest::API_KEY,
            ];
            for api in response
                .api_keys
                .iter()
                .filter(|api| !fixed.contains(&api.api_key))
                .filter(|api| !SHARE_APIS.contains(&api.api_key))
            {
                let first_with_zstd = ZSTD_VERSIONS.iter().find(|(key, _)| *key == api.api_key);
                let min = match first_with_zstd.filter(|_| self.world.uses_zstd) {
                    Some((_, version)) => *version,
                    None => api.min_version,
                };
                let max = api.max_version;
                // Half of the clients are modern.
                let version = if draw::percent(50) {
                    max
                } else {
                    draw::within(min as u64..max as u64 + 1) as i16
                };
                self.versions.insert(api.api_key, version);
            }
        }
        Ok(())
    }

    /// Sends a request to a node.
    pub(crate) async fn send<R: Variable>(
        &mut self,
        address: &str,
        request: &R,
    ) -> io::Result<Pending<R>> {
        self.reach(address).await?;
        let version = self.version::<R>();
        self.send_as(address, request, version).await
    }

    /// Sends a request that is not answered to a node.
    pub(crate) async fn post<R: Request>(&mut self, address: &str, request: &R) -> io::Result<()> {
        self.reach(address).await?;
        let version = self.version::<R>();
        let Some(connection) = self.connections.get_mut(address) else {
            return Err(io::ErrorKind::NotConnected.into());
        };
        let sent = connection.post(request, version, self.limit).await;
        self.answered(address, sent)
    }

    /// Sends a request to a node and waits for its answer.
    pub(crate) async fn call_at<R: Variable>(
        &mut self,
        address: &str,
        request: &R,
    ) -> io::Result<R::Response> {
        let pending = self.send(address, request).await?;
        let limit = self.limit;
        self.answered(address, pending.answer(limit).await)
    }

    /// Sends a request that every node can answer, and waits for the answer.
    pub(crate) async fn call<R: Variable>(&mut self, request: &R) -> io::Result<R::Response> {
        let address = self.anyone.clone();
        self.call_at(&address, request).await
    }

    /// Looks at what became of a request: one that failed leaves the connection in doubt.
    pub(crate) fn answered<T>(&mut self, address: &str, answer: io::Result<T>) -> io::Result<T> {
        if let Err(error) = &answer {
            self.hang_up(address);
            if error.kind() == io::ErrorKind::InvalidData {
                self.world
                    .violate("malformed-answer", format!("{}: {error}", self.name));
            }
        }
        answer
    }

    /// Requests metadata before the next call.
    pub(crate) fn refresh_metadata(&mut self) {
        self.routes.doubt();
    }

    /// A node refused a request: perhaps because another leads now.
    pub(crate) fn refused(&mut self, address: &str, code: i16) {
        self.routes.doubt();
        if code == ErrorCode::KafkaStorageError.code() {
            self.world.went_offline(address);
        }
    }
}
