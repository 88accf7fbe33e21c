//! A connection: frames in, replies out, in the order of the requests.

mod admission;
mod idle;
mod quotas;
mod replies;
mod requests;
mod unwritten;

use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures_channel::mpsc::unbounded;
use highwater_core::ConnId;
use highwater_core::api::Origin;
use highwater_core::wire::Str;

use super::Event;
use super::response::{Answer, Asked};
use super::response_budget::ResponseBudget;
use super::security::{Audit, Mute, Policy, Session};
use super::socket_writer::{SendTurns, SocketWriter};
use super::validation::Validator;
use crate::config::security::ListenerSecurity;
use crate::io::{clock, net};
use crate::peers::Arrivals;
use crate::runtime::Sender;
use crate::runtime::time::within;
use crate::storage::ranges::Unreadable;
use crate::telemetry::counts::Counts;
use crate::transport::LOGIN_TIMEOUT;
use crate::transport::budget::Budget;
use crate::transport::framing::Frames;
pub(crate) use admission::{Admission, PendingConnections};
use idle::Idle;
use quotas::FetchQuota;
use replies::write_replies;
use requests::Requests;
use unwritten::Unwritten;

/// A broker that takes no bytes for so long is gone, and what waits for it would wait for ever.
const BROKER_STALL: Duration = Duration::from_secs(30);

/// Limits that all connections of a listener share.
#[derive(Clone, Debug)]
pub(crate) struct Limits {
    /// Room for the bytes of requests.
    pub(crate) budget: Budget,
    /// The same for clients that have not authenticated, so that they cannot hold up the others.
    pub(crate) login_budget: Budget,
    /// The same for other nodes, because clients' requests may be waiting for theirs.
    pub(crate) node_budget: Budget,
    /// Bytes of one request of a client.
    pub(crate) max_request_bytes: u32,
    /// Room for answers.
    pub(crate) unsent: ResponseBudget,
    /// By thread number. Nodes have none.
    pub(crate) send_turns: Arc<[SendTurns]>,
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
    pub(crate) events: Sender<Event>,
    /// Takes the frames of the metadata quorum; `None` where there are none.
    pub(crate) arrivals: Option<Arrivals>,
    pub(crate) counts: Arc<Counts>,
    pub(crate) topics: Validator,
    pub(crate) security: ListenerSecurity,
    pub(crate) policy: Arc<Policy>,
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
    fetch_quota: Option<Box<FetchQuota>>,
    audit: Option<Box<Audit>>,
}

impl Pending {
    fn new(asked: Asked, arrived: Duration, answer: Option<Answer>) -> Self {
        Self {
            seq: 0,
            asked,
            arrived,
            answer,
            fetch_quota: None,
            audit: None,
        }
    }
}

/// Serves a connection to its end.
///
/// A future is as large as its largest state. So the steps that an idle connection is not in are boxed, and the arguments are
/// converted before the future is made.
pub(crate) fn serve(
    id: ConnId,
    reader: net::Reader,
    writer: net::Writer,
    peer: SocketAddr,
    entrance: Arc<Entrance>,
    admission: Option<Box<Admission>>,
    thread: usize,
) -> impl Future<Output = ()> {
    // A client that takes nothing of an answer is idle, too.
    let stall = match entrance.origin {
        Origin::Broker => Some(BROKER_STALL),
        Origin::Client => entrance.limits.max_idle,
    };
    let turns = entrance.limits.send_turns.get(thread);
    let mut writer =
        SocketWriter::new(writer, stall).with_turns(turns.cloned().unwrap_or_default());
    let mut frames = Frames::new("a request", reader, entrance.limits.max_request_bytes);
    async move {
        let traffic = entrance.counts.of(entrance.origin);
        traffic.opened.fetch_add(1, Ordering::Relaxed);
        let evicted = admission.as_ref().map(|one| Box::pin(one.evicted()));
        let ended = tokio::select! {
            biased;
            ended = run(id, &mut frames, &mut writer, &peer, &entrance, admission) => ended,
            Some(error) = async { Some(evicted?.await) } => Err(error),
        };
        report_end(ended, peer, &entrance);
        Box::pin(writer.shutdown()).await;
        traffic.closed.fetch_add(1, Ordering::Relaxed);
        let _ = entrance.events.send(Event::Closed(id));
    }
}

fn report_end(ended: io::Result<()>, peer: SocketAddr, entrance: &Entrance) {
    match ended {
        Ok(()) => tracing::trace!(event = "connection_closed", %peer, "connection closed"),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => {
            tracing::warn!(event = "invalid_request", %peer, %error, "invalid request; closing connection")
        }
        Err(error) if error.kind() == io::ErrorKind::TimedOut => {
            tracing::info!(event = "connection_timed_out", %peer, %error, "connection timed out; closing it")
        }
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {
            entrance
                .counts
                .failed_logins
                .fetch_add(1, Ordering::Relaxed);
            tracing::warn!(event = "authentication_failed", listener = &*entrance.security.name, %peer, %error, "authentication failed; closing connection")
        }
        Err(error) => tracing::debug!(event = "connection_lost", %peer, %error, "connection lost"),
    }
}

async fn run(
    id: ConnId,
    frames: &mut Frames,
    writer: &mut SocketWriter,
    peer: &SocketAddr,
    entrance: &Entrance,
    admission: Option<Box<Admission>>,
) -> io::Result<()> {
    let login_deadline = clock::mono() + LOGIN_TIMEOUT;
    let session = Box::pin(within(
        LOGIN_TIMEOUT,
        Session::accept(&entrance.security, frames.reader(), writer.writer()),
    ))
    .await?;
    let (answers_in, answers) = unbounded();
    if entrance
        .events
        .send(Event::Connected(id, entrance.origin, answers_in))
        .is_err()
    {
        return Ok(());
    }
    let (pending_in, pending) = unbounded();
    let (idle, mute) = (&Idle::new(entrance.limits.max_idle), &Mute::default());
    let is_authenticated = &AtomicBool::default();
    let mut requests = Requests {
        id,
        host: Str::from(format!("/{}", peer.ip())),
        entrance,
        pending: pending_in,
        idle,
        mute,
        session,
        is_authenticated,
        admission,
        is_node: false,
        logged_commits: 0,
        seq: 0,
        last: None,
        quorum: None,
        unwritten: Unwritten::default(),
    };
    // Not before the move, or the future would keep space for the session twice.
    is_authenticated.store(requests.session.is_authenticated(), Ordering::Relaxed);
    let ended = tokio::select! {
        biased;
        ended = write_replies(id, writer, pending, answers, (idle, mute), entrance) => ended,
        ended = requests.read_and_linger(frames) => ended,
        error = login_timeout(is_authenticated, login_deadline) => Err(error),
    };
    if let Err(error) = &ended
        && let Some(unreadable) = Unreadable::blamed(error)
    {
        let _ = entrance.events.send(Event::Unreadable(unreadable));
    }
    if let (Some(arrivals), Some(from)) = (&entrance.arrivals, requests.quorum) {
        Box::pin(arrivals.lost(from)).await;
    }
    requests.session.unacknowledged_failure().map_or(ended, Err)
}

/// Resolves if the client has not authenticated by `deadline`.
async fn login_timeout(is_authenticated: &AtomicBool, deadline: Duration) -> io::Error {
    if !is_authenticated.load(Ordering::Relaxed) {
        Box::pin(clock::sleep_until(deadline)).await;
    }
    if is_authenticated.load(Ordering::Relaxed) {
        return std::future::pending().await;
    }
    io::Error::new(
        io::ErrorKind::TimedOut,
        format!(
            "the client did not authenticate within {} s",
            LOGIN_TIMEOUT.as_secs()
        ),
    )
}

#[cfg(test)]
mod tests;
