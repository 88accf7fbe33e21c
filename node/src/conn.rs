//! A connection: frames in, replies out, in the order of the requests.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::api::{self, Body, Client, Origin, api_versions};
use highwater_core::mutant::{self, Mutant};
use highwater_core::wire::generated::{ProduceRequest, RaftFrameRequest, RequestHeader};
use highwater_core::wire::{Message, Reader, Request as _, Str, frame};
use highwater_core::{BrokerId, ConnId, ReqId};
use tokio::sync::mpsc;

use crate::budget::{Budget, Hold};
use crate::counts::Counts;
use crate::demands::Topics;
use crate::framing::{Frames, invalid};
use crate::idle::Idle;
use crate::io::{clock, net};
use crate::outlet::Outlet;
use crate::peers::Arrivals;
use crate::ranges::{Ranges, Unreadable};
use crate::reply::{self, Answer, Asked};
use crate::shell::Event;
use crate::unsent::Unsent;

/// Requests of one connection that may be in work at a time.
const PIPELINED: usize = 256;

/// A broker that takes no bytes for so long is gone, and what waits for it would wait for ever.
const BROKER_STALL: Duration = Duration::from_secs(30);

/// How long a client that says no more, or something senseless, is still answered what it asked before. Mostly it is gone.
const LINGER: Duration = Duration::from_secs(2);

/// Bytes of a frame's length.
const LENGTH: u64 = 4;

/// The key of ApiVersions: the one API that is answered in any version.
const API_VERSIONS: i16 = 18;

/// Limits that all connections of a listener share.
#[derive(Clone, Debug)]
pub(crate) struct Limits {
    /// Room for the bytes of requests.
    pub(crate) budget: Budget,
    /// Bytes of one request.
    pub(crate) max_request_bytes: u32,
    /// Room for answers.
    pub(crate) unsent: Unsent,
    /// A connection on which nothing happens for so long is closed; `None`: never.
    pub(crate) max_idle: Option<Duration>,
}

/// Where a connection came in.
#[derive(Clone, Debug)]
pub(crate) struct Entrance {
    pub(crate) origin: Origin,
    /// Which of the listeners for clients it is.
    pub(crate) listener: u16,
    pub(crate) limits: Limits,
    pub(crate) shell: mpsc::UnboundedSender<Event>,
    /// Takes the frames of the metadata quorum; `None` where there are none.
    pub(crate) arrivals: Option<Arrivals>,
    pub(crate) counts: Arc<Counts>,
    pub(crate) topics: Topics,
}

/// A request that waits for its answer.
#[derive(Debug)]
struct Pending {
    seq: u64,
    asked: Asked,
    /// When all of it had arrived.
    arrived: Duration,
    /// An answer that needs no shard.
    answer: Option<Answer>,
}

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

/// Serves a connection to its end.
pub(crate) async fn serve(
    id: ConnId,
    reader: net::Reader,
    writer: net::Writer,
    peer: SocketAddr,
    entrance: Entrance,
) {
    let (answers_in, answers) = mpsc::unbounded_channel();
    let shell = entrance.shell.clone();
    let origin = entrance.origin;
    if shell
        .send(Event::Connected(id, origin, answers_in))
        .is_err()
    {
        return;
    }
    let (pending_in, pending) = mpsc::channel(PIPELINED);
    // A client that takes nothing of an answer is idle, too.
    let stall = match origin {
        Origin::Broker => Some(BROKER_STALL),
        Origin::Client => entrance.limits.max_idle,
    };
    let mut writer = Outlet::new(writer, stall);
    let mut frames = Frames::new("a request", reader, entrance.limits.max_request_bytes);
    let idle = Idle::new(entrance.limits.max_idle);
    let unsent = entrance.limits.unsent.clone();
    let counts = Arc::clone(&entrance.counts);
    let traffic = counts.of(origin);
    traffic.opened.fetch_add(1, Ordering::Relaxed);
    let mut requests = Requests {
        id,
        host: Str::from(format!("/{}", peer.ip())),
        entrance,
        pending: pending_in,
        idle: &idle,
        last: None,
        quorum: None,
    };
    let ended = tokio::select! {
        biased;
        ended = write_replies(&mut writer, pending, answers, &idle, &unsent, (&counts, origin), &shell) => ended,
        ended = requests.read_and_linger(&mut frames) => ended,
    };
    if let Err(error) = &ended
        && let Some(unreadable) = Unreadable::blamed(error)
    {
        let _ = shell.send(unreadable.event());
    }
    match ended {
        Ok(()) => tracing::trace!(event = "connection_closed", %peer, "connection closed"),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            tracing::warn!(event = "invalid_request", %peer, %error, "invalid request; closing connection")
        }
        Err(error) if error.kind() == io::ErrorKind::TimedOut => {
            tracing::info!(event = "connection_timed_out", %peer, %error, "connection timed out; closing it")
        }
        Err(error) => tracing::debug!(event = "connection_lost", %peer, %error, "connection lost"),
    }
    if let (Some(arrivals), Some(from)) = (&requests.entrance.arrivals, requests.quorum) {
        arrivals.lost(from).await;
    }
    writer.shutdown().await;
    traffic.closed.fetch_add(1, Ordering::Relaxed);
    let _ = shell.send(Event::Closed(id));
}

/// Takes requests off a connection.
struct Requests<'a> {
    id: ConnId,
    host: Str,
    entrance: Entrance,
    pending: mpsc::Sender<Pending>,
    idle: &'a Idle,
    /// The API of the last request.
    last: Option<i16>,
    /// Who sends frames of the metadata quorum on it.
    quorum: Option<BrokerId>,
}

impl Requests<'_> {
    /// Reads until no more comes, and leaves time for the answers that are owed: a producer would send again what is stored.
    async fn read_and_linger(&mut self, frames: &mut Frames) -> io::Result<()> {
        let ended = self.read(frames).await;
        let kind = ended.as_ref().err().map(io::Error::kind);
        if self.entrance.origin == Origin::Client
            && matches!(kind, None | Some(io::ErrorKind::InvalidData))
            && !mutant::is(Mutant::OwedAnswersDropped)
        {
            tokio::select! {
                biased;
                () = self.idle.all_answered() => {}
                () = clock::sleep(LINGER) => {}
            }
        }
        ended
    }

    async fn read(&mut self, frames: &mut Frames) -> io::Result<()> {
        let mut seq = 0;
        loop {
            let len = tokio::select! {
                biased;
                len = frames.next_len() => len?,
                error = self.idle.over() => return Err(error),
            };
            let Some(len) = len else {
                return Ok(());
            };
            // Whoever does not take its answers is given no more of them. Another broker does, and must be heard meanwhile.
            if self.entrance.origin == Origin::Client {
                let key = frames.key(len, &self.entrance.limits.budget).await?;
                self.idle.answers_sent().await;
                // A few bytes may ask for very much: one fetch at a time, as in Kafka. Nor is an answer made that would
                // have its room while it waits behind another: only who is being sent to is ever given up.
                let takes_room =
                    key.is_some_and(reply::takes_room) && !mutant::is(Mutant::RoomBehindAnother);
                // As in Kafka, a request finds done what came before it. Only those of one kind are in work together, and keep their order.
                let is_other = std::mem::replace(&mut self.last, key) != key
                    && !mutant::is(Mutant::RequestOvertakes);
                if is_other || takes_room {
                    self.idle.all_answered().await;
                }
            }
            // Nor does a request take room before it may be in work: its client may never let it.
            if self.pending.reserve().await.is_err() {
                return Ok(());
            }
            let limits = &self.entrance.limits;
            let (frame, hold) = frames.take_within(len, &limits.budget).await?;
            let arrived = self.idle.note();
            let traffic = self.entrance.counts.of(self.entrance.origin);
            let received = u64::from(len) + LENGTH;
            traffic.received.fetch_add(received, Ordering::Relaxed);
            let (header, body) = head(frame, self.entrance.origin)?;
            if header.request_api_key == RaftFrameRequest::API_KEY {
                self.deliver(header.request_api_version, body).await?;
            } else if self.request(seq, header, body, hold, arrived).await? {
                seq += 1;
            } else {
                return Ok(());
            }
        }
    }

    /// Hands a request to the shard; false if nobody takes it any more.
    async fn request(
        &self,
        seq: u64,
        header: RequestHeader,
        body: Bytes,
        hold: Hold,
        arrived: Duration,
    ) -> io::Result<bool> {
        let origin = self.entrance.origin;
        let (key, version) = (header.request_api_key, header.request_api_version);
        let asked = Asked {
            key,
            version,
            correlation_id: header.correlation_id,
        };
        let mut request = Pending {
            seq,
            asked,
            arrived,
            answer: None,
        };
        let known = api::served(key, origin).is_some_and(|api| version <= api.max);
        if key == API_VERSIONS && !known {
            request.asked.version = 0;
            request.answer = Some(Answer::Body(api_versions::unsupported()));
            self.idle.asked();
            return Ok(self.pending.send(request).await.is_ok());
        }
        let client = Client {
            origin,
            listener: self.entrance.listener,
            id: header.client_id.unwrap_or_default(),
            host: self.host.clone(),
        };
        // A produce is held until its batches are written; of any other request nothing is needed once it is handled.
        let (body, hold) = if key == ProduceRequest::API_KEY {
            let held = Held {
                frame: body,
                _hold: hold,
            };
            (Bytes::from_owner(held), None)
        } else {
            (body, Some(hold))
        };
        let mut decoded = api::decode(key, version, client, body)
            .map_err(|error| invalid(&format!("api {key} version {version}: {error}")))?;
        if let Body::Produce(produce) = &mut decoded.body {
            self.entrance.topics.see_to(produce).await;
        }
        let id = ReqId { conn: self.id, seq };
        self.idle.asked();
        Ok(self.pending.send(request).await.is_ok()
            && self
                .entrance
                .shell
                .send(Event::Request(id, asked, decoded, hold))
                .is_ok())
    }

    /// Hands on a frame of the metadata quorum.
    async fn deliver(&mut self, version: i16, body: Bytes) -> io::Result<()> {
        let Some(arrivals) = &self.entrance.arrivals else {
            return Err(invalid(
                "received a Raft message on a listener that is not the controller listener",
            ));
        };
        let budget = body.len() + 4096;
        let decoded = RaftFrameRequest::decode(&mut Reader::new(body, budget), version);
        let decoded =
            decoded.map_err(|error| invalid(&format!("invalid Raft message: {error}")))?;
        let from = BrokerId(decoded.from);
        arrivals.check_cluster(from, decoded.cluster_id)?;
        arrivals.arrived(from, decoded.frame).await;
        self.quorum = Some(from);
        Ok(())
    }
}

/// Splits a frame into header and body.
fn head(frame: Bytes, origin: Origin) -> io::Result<(RequestHeader, Bytes)> {
    let Some(start) = frame.get(..4) else {
        return Err(invalid("a request is shorter than its header"));
    };
    let key = i16::from_be_bytes([start[0], start[1]]);
    let version = i16::from_be_bytes([start[2], start[3]]);
    let quorum = origin == Origin::Broker && key == RaftFrameRequest::API_KEY;
    if !quorum && api::served(key, origin).is_none() {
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

async fn write_replies(
    writer: &mut Outlet,
    mut pending: mpsc::Receiver<Pending>,
    mut answers: mpsc::UnboundedReceiver<(u64, Answer)>,
    idle: &Idle,
    unsent: &Unsent,
    (counts, origin): (&Counts, Origin),
    shell: &mpsc::UnboundedSender<Event>,
) -> io::Result<()> {
    let mut early: BTreeMap<u64, Answer> = BTreeMap::new();
    let mut ranges = Ranges::default();
    loop {
        let next = tokio::select! {
            biased;
            next = pending.recv() => next,
            answer = answers.recv() => {
                let Some((seq, answer)) = answer else {
                    // The shard has closed the connection, which owes no answer.
                    return Ok(());
                };
                early.insert(seq, answer);
                continue;
            }
        };
        let Some(mut request) = next else {
            break;
        };
        let answer = match request.answer.take().or_else(|| early.remove(&request.seq)) {
            Some(answer) => answer,
            None => loop {
                match answers.recv().await {
                    Some((seq, answer)) if seq == request.seq => break answer,
                    Some((seq, answer)) => {
                        early.insert(seq, answer);
                    }
                    // The shard has closed the connection.
                    None => return Ok(()),
                }
            },
        };
        idle.answers();
        let sent = reply::send(writer, request.asked, answer, unsent, &mut ranges, shell).await?;
        counts.on_errors(request.asked.key, &sent.errors);
        if origin == Origin::Client {
            for (log, bytes) in sent.records {
                counts.on_fetched(log, bytes);
            }
        }
        let took = idle.answered().saturating_sub(request.arrived);
        counts
            .of(origin)
            .answered(request.asked.key, writer.take_sent(), took);
    }
    // The reader is gone, and ends the connection.
    std::future::pending().await
}

#[cfg(test)]
mod tests;
