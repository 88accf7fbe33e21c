//! Reads a connection's requests, decodes them, and passes them on.

use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures_channel::mpsc::UnboundedSender;
use highwater_core::api::{Body, Client, Origin, api_versions};
use highwater_core::security::{CLUSTER_NAME, Forwarder, Identity, Operation, Resource};
use highwater_core::wire::generated::{
    ForwardedRequest, ListOffsetsRequest, ProduceRequest, RaftFrameRequest, RequestHeader,
};
use highwater_core::wire::{Message, Reader, Request as _, Str, WireError, frame};
use highwater_core::{BrokerId, ConnId, Notice, ReqId, api};
use tokio::sync::OwnedSemaphorePermit;

use super::idle::Idle;
use super::unwritten::Unwritten;
use super::{Admission, Entrance, Pending, quotas};
use crate::io::{clock, task};
use crate::network::response::{self, Answer, Asked};
use crate::network::security::{Audit, Mute, Session};
use crate::network::{Event, Holds};
use crate::telemetry::events::{self, NodeEvent};
use crate::transport::budget::Hold;
use crate::transport::framing::{Frames, invalid};

/// Requests of one connection that may be in work at a time.
pub(super) const PIPELINED: usize = 256;

/// A longer ListOffsets request waits for the earlier requests of its connection, because each of its rows may queue a read.
const PIPELINED_LIST_OFFSETS_BYTES: u32 = 512;

/// How long a client that says no more, or something senseless, is still answered what it asked before. Mostly it is gone.
pub(super) const LINGER: Duration = Duration::from_secs(2);

/// After this many bytes of requests, a connection lets the core's task run. That writes them while they are in the CPU's cache, and
/// frees their buffer for the next request.
const TURN_BYTES: u64 = 256 << 10;

/// The largest request of another node, if clients have a lower limit. A metadata snapshot must fit.
const NODE_REQUEST_BYTES: u32 = 256 << 20;

/// Bytes of a frame's length.
const LENGTH: u64 = 4;

/// The key of ApiVersions: the one API that is answered in any version.
const API_VERSIONS: i16 = 18;

const SASL_AUTHENTICATE: i16 = 36;

/// A frame that has its room in the budget for as long as anything of it is in use.
struct Held {
    frame: Bytes,
    _hold: Hold,
}

impl AsRef<[u8]> for Held {
    fn as_ref(&self) -> &[u8] {
        &self.frame
    }
}

/// Takes requests off a connection.
pub(super) struct Requests<'a> {
    pub(super) id: ConnId,
    pub(super) host: Str,
    pub(super) entrance: &'a Entrance,
    pub(super) pending: UnboundedSender<Box<Pending>>,
    pub(super) idle: &'a Idle,
    pub(super) mute: &'a Mute,
    pub(super) session: Session,
    pub(super) is_authenticated: &'a AtomicBool,
    /// Set on the controller listener.
    pub(super) admission: Option<Box<Admission>>,
    /// The peer has ClusterAction, and uses the controller listener.
    pub(super) is_node: bool,
    /// For [`Audit::of`].
    pub(super) logged_commits: u8,
    /// The number of the next request.
    pub(super) seq: u64,
    /// The API of the last request.
    pub(super) last: Option<i16>,
    /// Who sends frames of the metadata quorum on it.
    pub(super) quorum: Option<BrokerId>,
    pub(super) unwritten: Unwritten,
}

impl Requests<'_> {
    /// Reads until no more comes, and leaves time for the answers that are owed: a producer would send again what is stored.
    pub(super) async fn read_and_linger(&mut self, frames: &mut Frames) -> io::Result<()> {
        let ended = self.read(frames).await;
        let kind = ended.as_ref().err().map(io::Error::kind);
        let is_client_error = self.entrance.origin == Origin::Client
            && matches!(kind, None | Some(io::ErrorKind::InvalidData));
        if is_client_error || kind == Some(io::ErrorKind::PermissionDenied) {
            tokio::select! {
                biased;
                () = self.idle.all_answered() => {}
                () = clock::sleep(LINGER) => {}
            }
        }
        ended
    }

    async fn read(&mut self, frames: &mut Frames) -> io::Result<()> {
        let limits = &self.entrance.limits;
        let mut turn_bytes = 0;
        loop {
            self.is_authenticated
                .store(self.session.is_authenticated(), Ordering::Relaxed);
            self.is_node = self.is_node || self.has_cluster_action();
            let max_bytes =
                limits
                    .max_request_bytes
                    .max(if self.is_node { NODE_REQUEST_BYTES } else { 0 });
            frames.set_max_bytes(self.session.login_limit().unwrap_or(max_bytes));
            let len = tokio::select! {
                biased;
                len = frames.next_len() => len?,
                error = self.idle.over(), if !self.is_node => return Err(error),
            };
            let Some(len) = len else {
                return Ok(());
            };
            // The right may have been granted or revoked during the wait.
            self.is_node = self.has_cluster_action();
            if !self.is_node && len > limits.max_request_bytes {
                return Err(invalid("a request exceeds socket.request.max.bytes"));
            }
            if !Box::pin(self.read_request(frames, len)).await? {
                return Ok(());
            }
            turn_bytes += u64::from(len) + LENGTH;
            if turn_bytes >= TURN_BYTES {
                turn_bytes = 0;
                task::yield_now().await;
            }
        }
    }

    /// Returns true if the peer may act as a node.
    fn has_cluster_action(&self) -> bool {
        self.entrance.origin == Origin::Broker
            && self.session.is_authenticated()
            && (self.entrance.policy).is_node(self.session.identity(), &self.host)
    }

    /// Reads and passes on the request whose length was read. Returns false if the connection is closing.
    async fn read_request(&mut self, frames: &mut Frames, len: u32) -> io::Result<bool> {
        let limits = &self.entrance.limits;
        let budget = match (self.is_node, self.session.is_authenticated()) {
            (true, _) => &limits.node_budget,
            (false, true) => &limits.budget,
            (false, false) => &limits.login_budget,
        };
        if let Some(admission) = &mut self.admission
            && self.session.is_authenticated()
        {
            if !self.is_node && admission.is_pending() {
                quotas::pace_connection(self.entrance, admission.address()).await?;
            }
            admission.settle(self.is_node)?;
        }
        let mut unwritten = None;
        // Whoever does not take its answers is given no more of them. Another broker does, and must be heard meanwhile.
        if !self.is_node {
            let key = frames.key(len, budget).await?;
            self.idle.answers_sent().await;
            // A few bytes may ask for very much: one fetch at a time, as in Kafka. Nor is an answer made that would
            // have its room while it waits behind another: only who is being sent to is ever given up.
            let takes_room = key.is_some_and(response::takes_room);
            // As in Kafka, a request finds done what came before it. Only those of one kind are in work together, and keep their order.
            let is_other = std::mem::replace(&mut self.last, key) != key;
            let has_many_lookups =
                key == Some(ListOffsetsRequest::API_KEY) && len > PIPELINED_LIST_OFFSETS_BYTES;
            if is_other || takes_room || has_many_lookups {
                self.idle.all_answered().await;
            }
            if key == Some(ProduceRequest::API_KEY) {
                unwritten = self.unwritten.admit(len).await;
            }
            self.mute.wait().await;
        }
        // Nor does a request take room before it may be in work: its client may never let it.
        self.idle.unanswered_at_most(PIPELINED).await;
        let (frame, hold) = frames.take_within(len, budget).await?;
        let arrived = self.idle.note();
        let traffic = self.entrance.counts.of(self.entrance.origin);
        let received = u64::from(len) + LENGTH;
        traffic.received.fetch_add(received, Ordering::Relaxed);
        Ok(if self.session.expects_raw_message() {
            let reply =
                Box::pin(self.session.on_raw_message(&frame, &self.entrance.policy)).await?;
            let held = limits.unsent.hold(reply.len());
            let asked = Asked {
                key: SASL_AUTHENTICATE,
                version: 0,
                correlation_id: 0,
                throttle_time_ms: 0,
            };
            self.enqueue(Pending::new(
                asked,
                arrived,
                Some(Answer::Ready(reply, held)),
            ))
        } else {
            let (header, body) = head(frame, self.entrance.origin)?;
            self.session.check(header.request_api_key)?;
            match header.request_api_key {
                RaftFrameRequest::API_KEY => self.deliver(header.request_api_version, body).await?,
                _ => {
                    self.request(header, body, (hold, unwritten), arrived)
                        .await?
                }
            }
        })
    }

    /// Gives a request its place among the responses. Returns false if the connection is closing.
    fn enqueue(&mut self, request: Pending) -> bool {
        let seq = self.seq;
        self.seq += 1;
        self.idle.asked();
        let request = Box::new(Pending { seq, ..request });
        self.pending.unbounded_send(request).is_ok()
    }

    /// Hands a request to the shard; false if nobody takes it any more.
    async fn request(
        &mut self,
        header: RequestHeader,
        body: Bytes,
        (hold, unwritten): (Hold, Option<OwnedSemaphorePermit>),
        arrived: Duration,
    ) -> io::Result<bool> {
        let Entrance {
            origin,
            listener,
            ref policy,
            ..
        } = *self.entrance;
        let mut asked = Asked {
            key: header.request_api_key,
            version: header.request_api_version,
            correlation_id: header.correlation_id,
            throttle_time_ms: 0,
        };
        let known = api::served(asked.key, origin).is_some_and(|api| asked.version <= api.max);
        if asked.key == API_VERSIONS && !known {
            asked.version = 0;
            let answer = Answer::Body(api_versions::unsupported());
            return Ok(self.enqueue(Pending::new(asked, arrived, Some(answer))));
        }
        let client = Client {
            origin,
            listener,
            id: header.client_id.unwrap_or_default(),
            host: self.host.clone(),
            identity: self.session.identity().clone(),
        };
        let len = body.len() as u64;
        // A produce is held until its batches are written; of any other request nothing is needed once it is handled.
        let (body, hold) = if asked.key == ProduceRequest::API_KEY {
            let held = Held {
                frame: body,
                _hold: hold,
            };
            (Bytes::from_owner(held), None)
        } else {
            (body, Some(hold))
        };
        let mut request = decode(&mut asked, client, body, self.is_node).map_err(|error| {
            invalid(&format!(
                "api {} version {}: {error}",
                asked.key, asked.version
            ))
        })?;
        if matches!(
            request.body,
            Body::SaslHandshake(_) | Body::SaslAuthenticate(_)
        ) && let Some((response, error)) = Box::pin(self.session.on_request(
            &request.body,
            asked.version,
            policy,
        ))
        .await?
        {
            let is_open = self.enqueue(Pending::new(asked, arrived, Some(Answer::Body(response))));
            return error.map_or(Ok(is_open), Err);
        }
        if let Body::Produce(produce) = &mut request.body {
            let client = &request.client;
            let may_write = |topic: &str| {
                policy.with_access(&client.identity, &client.host, |access| {
                    access.allows(Operation::Write, Resource::Topic, topic)
                })
            };
            self.entrance.topics.see_to(produce, may_write).await;
        }
        let (throttle, fetch_quota) = match self.is_node || !self.session.is_authenticated() {
            true => (Duration::ZERO, None),
            false => quotas::on_request(policy, &mut request, len, arrived),
        };
        asked.throttle_time_ms = self.mute.extend(throttle);
        let id = ReqId {
            conn: self.id,
            seq: self.seq,
        };
        let pending = Pending {
            fetch_quota,
            audit: Audit::of(&request, &mut self.logged_commits),
            ..Pending::new(asked, arrived, None)
        };
        let holds = Holds {
            _memory: hold,
            unwritten,
        };
        Ok(self.enqueue(pending)
            && self
                .entrance
                .events
                .send(Event::Request(id, asked, request, holds))
                .is_ok())
    }

    /// Hands on a frame of the metadata quorum; false if the sender may not act as a node.
    async fn deliver(&mut self, version: i16, body: Bytes) -> io::Result<bool> {
        let Some(arrivals) = &self.entrance.arrivals else {
            return Err(invalid(
                "received a Raft message on a listener that is not the controller listener",
            ));
        };
        if !self.is_node {
            let denial =
                (self.entrance.policy).with_access(self.session.identity(), &self.host, |access| {
                    access.denial(Operation::ClusterAction, Resource::Cluster, CLUSTER_NAME)
                });
            let note = Notice::AccessDenied {
                api: RaftFrameRequest::API_KEY,
                denial,
            };
            self.entrance.counts.on_note(&note);
            events::report(NodeEvent::Core(&note));
            return Ok(false);
        }
        let budget = body.len() + 4096;
        let decoded = RaftFrameRequest::decode(&mut Reader::new(body, budget), version);
        let decoded =
            decoded.map_err(|error| invalid(&format!("invalid Raft message: {error}")))?;
        let from = BrokerId(decoded.from);
        arrivals.check_cluster(from, decoded.cluster_id)?;
        arrivals.arrived(from, decoded.frame).await;
        self.quorum = Some(from);
        Ok(true)
    }
}

/// Decodes a request. A forwarded request becomes the request inside it, with the connection's peer as its forwarder.
fn decode(
    asked: &mut Asked,
    client: Client,
    body: Bytes,
    is_node: bool,
) -> Result<api::Request, WireError> {
    if asked.key != ForwardedRequest::API_KEY {
        return api::decode_from(asked.key, asked.version, client, body, is_node);
    }
    let budget = body.len() + 4096;
    let inner = ForwardedRequest::decode(&mut Reader::new(body, budget), asked.version)?;
    (asked.key, asked.version) = (inner.api_key, inner.api_version);
    let forwarder = Some(Box::new(Forwarder {
        identity: client.identity,
        host: client.host,
    }));
    let identity = Identity {
        principal: inner.principal.detach(),
        scram: None,
        forwarder,
    };
    let client = Client {
        id: inner.client_id,
        host: inner.host.detach(),
        identity,
        ..client
    };
    let request = api::decode_from(asked.key, asked.version, client, inner.body, is_node)?;
    let is_for_controller = matches!(request.body, Body::Control(_));
    is_for_controller
        .then_some(request)
        .ok_or(WireError::Version {
            message: "forwarded request",
            version: asked.version,
        })
}

/// Splits a frame into header and body.
fn head(frame: Bytes, origin: Origin) -> io::Result<(RequestHeader, Bytes)> {
    let Some(start) = frame.get(..4) else {
        return Err(invalid("a request is shorter than its header"));
    };
    let key = i16::from_be_bytes([start[0], start[1]]);
    let version = i16::from_be_bytes([start[2], start[3]]);
    let is_internal = origin == Origin::Broker
        && matches!(key, RaftFrameRequest::API_KEY | ForwardedRequest::API_KEY);
    if !is_internal && api::served(key, origin).is_none() {
        return Err(invalid(&format!("API key {key} is not supported")));
    }
    let len = frame.len();
    let mut r = Reader::new(frame, 4096);
    // An ApiVersions of a later version has the header of the latest that is known.
    let header_version = frame::request_header_version(key, version).unwrap_or(2);
    let header = RequestHeader::decode(&mut r, header_version)
        .map_err(|error| invalid(&format!("request header of {len} bytes: {error}")))?;
    let rest = r.remaining();
    let body = r.take(rest).map_err(|error| invalid(&error.to_string()))?;
    Ok((header, body))
}
