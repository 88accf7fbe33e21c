//! The other brokers: calls of their APIs, and the frames of the metadata quorum.

mod attempts;
pub(crate) mod cluster_id;
mod dial;
mod features;
mod frames;
mod line;
mod login;
mod lookup;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use highwater_core::api::{Body, Request};
use highwater_core::wire::Str;
use highwater_core::{BrokerId, CallId, Peer, QuorumMember};
use highwater_security::ClientSecurity;
use tokio::sync::mpsc;

use crate::config::settings::CONNECT_TIMEOUT_MS;
use crate::io::clock;
use crate::runtime::Sender;
use crate::transport::NetworkThreads;

pub(crate) use attempts::Attempts;
pub(crate) use cluster_id::ClusterId;
use dial::{Dial, Seen};
pub(crate) use frames::{Arrivals, FrameEvent, FrameLines};
use line::{Call, Line};
use lookup::Lookup;

/// Calls that may wait for one connection: there may be one for each producer that begins or ends a transaction. Further ones are lost at once, for
/// nobody who is away may grow memory.
const QUEUED: usize = 4096;

/// The result of a call. Each call has exactly one.
#[derive(Debug)]
#[allow(
    clippy::large_enum_variant,
    reason = "nearly all events are the large one, and a box would cost each an allocation"
)]
pub(crate) enum Event {
    Answered(Peer, CallId, highwater_core::Answer),
    /// No response will come.
    CallLost(Peer, CallId),
}

/// One address of a node.
#[derive(Clone, Debug)]
struct Target {
    lookup: Lookup,
    seen: Arc<Seen>,
}

impl Target {
    fn new(address: &str) -> Self {
        Self {
            lookup: Lookup::new(address),
            seen: Arc::default(),
        }
    }
}

/// Where the other brokers are, and who we are to them.
#[derive(Clone, Debug)]
pub(crate) struct Addresses {
    me: BrokerId,
    /// The name of our connections.
    client_id: Str,
    /// `controller.quorum.voters`. These addresses take precedence over the membership's, so that a node can be given its own route.
    configured: Arc<BTreeMap<BrokerId, Target>>,
    /// The addresses in the committed membership.
    members: Arc<Mutex<BTreeMap<BrokerId, Target>>>,
    connect_timeout: Duration,
    cluster_id: ClusterId,
    pub(crate) attempts: Attempts,
    security: ClientSecurity,
    workers: NetworkThreads,
}

impl Addresses {
    /// `HOST:PORT` of each broker; `me` may be among them.
    pub(crate) fn new(me: i32, brokers: &BTreeMap<i32, String>) -> Self {
        let brokers = brokers
            .iter()
            .map(|(&id, address)| (BrokerId(id), Target::new(address)));
        Self {
            me: BrokerId(me),
            client_id: Str::from(format!("highwater-{me}")),
            configured: Arc::new(brokers.collect()),
            members: Arc::default(),
            connect_timeout: Duration::from_millis(CONNECT_TIMEOUT_MS.into()),
            cluster_id: ClusterId::default(),
            attempts: Attempts::default(),
            security: ClientSecurity::default(),
            workers: NetworkThreads::default(),
        }
    }

    pub(crate) fn with_connect_timeout(self, connect_timeout: Duration) -> Self {
        Self {
            connect_timeout,
            ..self
        }
    }

    pub(crate) fn with_security(self, security: ClientSecurity, workers: NetworkThreads) -> Self {
        Self {
            security,
            workers,
            ..self
        }
    }

    pub(crate) fn with_cluster_id(self, cluster_id: ClusterId) -> Self {
        Self { cluster_id, ..self }
    }

    /// Replaces the addresses that the membership has.
    pub(crate) fn set_members(&self, members: &[QuorumMember]) {
        let mut known = self.members.lock().unwrap_or_else(PoisonError::into_inner);
        let targets = members
            .iter()
            .filter(|member| !member.address.is_empty())
            .map(|member| {
                let same = known
                    .get(&member.id)
                    .filter(|target| target.lookup.name() == member.address);
                (
                    member.id,
                    same.cloned()
                        .unwrap_or_else(|| Target::new(&member.address)),
                )
            });
        *known = targets.collect();
    }

    fn target(&self, broker: BrokerId) -> Option<Target> {
        let member = || {
            self.members
                .lock()
                .unwrap_or_else(PoisonError::into_inner)
                .get(&broker)
                .cloned()
        };
        self.configured.get(&broker).cloned().or_else(member)
    }

    fn dial(&self, target: Target) -> Dial {
        Dial::new(target.lookup, self.connect_timeout, target.seen)
            .with_security(self.security.clone())
    }

    /// Runs the task of a connection to another node.
    fn spawn(&self, future: impl Future<Output = ()> + Send + 'static) {
        self.workers.spawn(self.security.tls.is_some(), |_| future);
    }
}

/// Calls the other brokers.
#[derive(Debug)]
pub(crate) struct Peers {
    addresses: Addresses,
    /// Bytes of one answer.
    max_answer_bytes: u32,
    events: Sender<Event>,
    /// A connection for each broker and API: a call waits for none of another kind.
    lines: BTreeMap<(BrokerId, i16), (Arc<Seen>, mpsc::Sender<Call>)>,
    /// A call that is not answered for so long, beyond what it asked to wait, is lost.
    limit: Duration,
}

impl Peers {
    pub(crate) fn new(
        addresses: Addresses,
        max_answer_bytes: u32,
        limit: Duration,
        events: Sender<Event>,
    ) -> Self {
        Self {
            addresses,
            max_answer_bytes,
            events,
            lines: BTreeMap::new(),
            limit,
        }
    }

    /// Calls a broker. The shell is told once: of the answer, or that none comes.
    pub(crate) fn call(&mut self, peer: Peer, id: CallId, request: Request) {
        let wait_ms = match &request.body {
            Body::Fetch(fetch) => u64::try_from(fetch.max_wait_ms).unwrap_or(0),
            _ => 0,
        };
        let call = Call {
            peer,
            id,
            deadline: clock::mono() + self.limit + Duration::from_millis(wait_ms),
            request,
        };
        let refused = match self.line(peer.broker, call.request.key()) {
            Some(line) => line.try_send(call).is_err(),
            None => true,
        };
        if refused {
            tracing::debug!(event = "peer_request_dropped", broker = %peer.broker, "dropped a request to another broker: it could not be queued");
            let _ = self.events.send(Event::CallLost(peer, id));
        }
    }

    fn line(&mut self, broker: BrokerId, key: i16) -> Option<&mpsc::Sender<Call>> {
        let target = self.addresses.target(broker)?;
        // A node that has moved gets a new connection. Dropping the old one fails its calls.
        if self
            .lines
            .get(&(broker, key))
            .is_none_or(|(seen, _)| !Arc::ptr_eq(seen, &target.seen))
        {
            let seen = Arc::clone(&target.seen);
            let (calls_in, calls) = mpsc::channel(QUEUED);
            let line = Line::new(
                self.addresses.dial(target),
                self.addresses.client_id.clone(),
                self.max_answer_bytes,
                self.limit,
                self.events.clone(),
            );
            self.addresses.spawn(line.run(calls));
            self.lines.insert((broker, key), (seen, calls_in));
        }
        self.lines.get(&(broker, key)).map(|(_, line)| line)
    }
}
