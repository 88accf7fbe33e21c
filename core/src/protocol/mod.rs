//! Requests and responses as the core takes and gives them. [`table`] lists the APIs.

mod calls;
pub(crate) mod fetch;
mod produce;
mod refusals;
mod table;
mod throttle;

pub(crate) use calls::list_offsets_call;
pub use calls::{Answer, Fetched, FetchedPartition};
pub use fetch::{FetchReply, RecordsResponse};
pub(crate) use fetch::{LONG_LOCK_MS, passed_over};
pub use produce::{Produce, ProducePartition, ProduceTopic};
pub use table::{APIS, Api, Body, Control, Response};
pub(crate) use table::{Decided, Refuse};

use alloc::vec::Vec;

use bytes::Bytes;

use crate::ids::ReqId;
use crate::security::Identity;
use crate::wire::{Reader, Str, Uuid, WireError};

/// The API with this key, if it is served to who asks.
pub fn served(key: i16, origin: Origin) -> Option<Api> {
    let peers = table::PEER_APIS.iter().filter(|_| origin == Origin::Broker);
    APIS.iter().chain(peers).find(|api| api.key == key).copied()
}

/// A request, decoded.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Request {
    /// Version of the API that it came in, and that its reply goes out in.
    pub version: i16,
    /// Who asks.
    pub client: Client,
    /// The request.
    pub body: Body,
}

/// Where a connection comes in. What it may say depends on it: only brokers are believed to be followers.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub enum Origin {
    /// The listener for clients.
    #[default]
    Client,
    /// The listener for the brokers of the cluster.
    Broker,
}

/// Who asks.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Client {
    /// Where the connection came in.
    pub origin: Origin,
    /// By which of the listeners for clients it came in: its place in [`crate::Config::advertised`].
    pub listener: u16,
    /// `client.id`.
    pub id: Str,
    /// Where the connection comes from, with a slash before it, as Kafka shows it.
    pub host: Str,
    /// Who the client has proved to be.
    pub identity: Identity,
}

impl Client {
    /// Returns a copy that does not keep the request's frame in memory.
    pub(crate) fn detach(&self) -> Self {
        Self {
            id: self.id.detach(),
            ..self.clone()
        }
    }

    /// Returns the client of a request that this broker sends to the controller in this client's name.
    pub(crate) fn forwarded(&self) -> Self {
        let mut client = self.detach();
        client.identity.forwarder = Some(Default::default());
        client
    }
}

/// A request, all but its body: who asks, and where the answer goes.
#[derive(Clone, Debug)]
pub(crate) struct Asked {
    pub(crate) id: ReqId,
    pub(crate) version: i16,
    pub(crate) client: Client,
}

impl Asked {
    /// The request once more, to be kept: without a hold on the frame that it came in. `body` must have none, either.
    pub(crate) fn again(&self, body: Body) -> Request {
        Request {
            version: self.version,
            client: self.client.detach(),
            body,
        }
    }
}

/// What answers a request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Reply {
    /// A response.
    Body(Response),
    /// A response with record bytes that the connection reads from the logs.
    Fetch(FetchReply),
    /// Nothing is sent (a produce with acks=0), but the request is done with.
    Nothing,
    /// As `Fetch`, for a share group.
    ShareFetch(FetchReply<crate::wire::generated::ShareFetchResponse>),
}

/// Bytes of decoded structures that one byte of a request may stand for. Generous for honest requests,
/// whose smallest elements take a few bytes on the wire and a few dozen in memory.
pub(crate) const EXPANSION: usize = 32;

/// The same of a whole request of a client: enough for 100,000 partitions. All of a request is handled in one turn, and others wait
/// meanwhile.
const MOST: usize = 16 << 20;

/// The elements of all arrays in a client's request: enough to assign the replicas of 100,000 partitions. A number takes four bytes
/// of [`MOST`], but its row in the response can take a hundred.
const MAX_ELEMENTS: usize = 1 << 19;

/// Decodes a request's body. `frame` begins after the request header.
///
/// # Errors
/// If the API or the version is not served, or the bytes are malformed: Kafka closes the connection then.
pub fn decode(key: i16, version: i16, client: Client, frame: Bytes) -> Result<Request, WireError> {
    let is_node = client.origin == Origin::Broker;
    decode_from(key, version, client, frame, is_node)
}

/// As [`decode`], for a driver that knows whether the sender is a node. Any other sender has the limits of a client, on every listener.
///
/// # Errors
/// As [`decode`].
pub fn decode_from(
    key: i16,
    version: i16,
    client: Client,
    frame: Bytes,
    is_node: bool,
) -> Result<Request, WireError> {
    let served = served(key, client.origin).filter(|api| (api.min..=api.max).contains(&version));
    let (most, elements) = if is_node {
        (usize::MAX, usize::MAX)
    } else {
        (MOST, MAX_ELEMENTS)
    };
    let budget = frame.len().saturating_mul(EXPANSION).saturating_add(4096);
    let budget = budget.min(most);
    let r = &mut Reader::new(frame, budget).with_max_elements(elements);
    let body = match served {
        Some(_) => Body::decode(key, version, r)?,
        None => None,
    };
    let body = body.ok_or(WireError::Version {
        message: "request",
        version,
    })?;
    Ok(Request {
        version,
        client,
        body,
    })
}

/// Groups sorted items by their topic id.
pub(crate) fn by_topic<T>(items: impl Iterator<Item = (Uuid, T)>) -> Vec<(Uuid, Vec<T>)> {
    let mut topics: Vec<(Uuid, Vec<T>)> = Vec::new();
    for (topic, item) in items {
        match topics.last_mut() {
            Some((last, items)) if *last == topic => items.push(item),
            _ => topics.push((topic, Vec::from([item]))),
        }
    }
    topics
}

/// The names of all topics of a subtopology. Requests and responses have different types with the same fields.
macro_rules! subtopology_topics {
    ($subtopology:expr) => {{
        let one = $subtopology;
        let internal = one.repartition_source_topics.iter();
        let internal = internal.chain(&one.state_changelog_topics);
        let named = one.source_topics.iter().chain(&one.repartition_sink_topics);
        named.chain(internal.map(|topic| &topic.name))
    }};
}

pub(crate) use subtopology_topics;
