//! Frames of the metadata quorum: one way, over a connection of their own for each broker. Whatever is lost the quorum
//! repeats, so nothing is kept for a broker that is away.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use highwater_core::BrokerId;
use highwater_core::wire::generated::RaftFrameRequest;
use highwater_core::wire::{Message, Request as _, Str, Uuid};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use super::dial::Dial;
use super::line::framed;
use super::login::Connection;
use super::{Addresses, Target};
use crate::io::clock;
use crate::runtime::time::within;
use crate::transport::Writer;

/// Frames that may wait for one broker, and bytes of them. Further ones are dropped.
const QUEUED: usize = 256;
const QUEUED_BYTES: u32 = 32 << 20;

/// Beyond this many connections, those to nodes outside the membership are closed.
const MAX_LINES: usize = 1_024;

/// Frames that may wait for the quorum: connections are read no further meanwhile.
const ARRIVED: usize = 256;

/// A broker that takes no bytes for so long is gone.
const STALL: Duration = Duration::from_secs(10);

/// A connection that lived for longer was of use: who does not want us closes it at once.
const OF_USE: Duration = Duration::from_millis(100);

/// A node of another cluster is logged once in this time, and at most this many are.
const REPORT_INTERVAL: Duration = Duration::from_secs(10);
const MAX_REPORTED: usize = 100;

/// The version of the frame's request.
const VERSION: i16 = 0;

/// What the quorum hears of another broker.
#[derive(Debug)]
pub(crate) enum FrameEvent {
    /// It sent this.
    Arrived(BrokerId, Bytes),
    /// A connection from it or to it is gone, and what was on it may be too.
    Lost(BrokerId),
    /// The same, and nobody listens at its address any more.
    Refused(BrokerId),
    /// It belongs to another cluster, and its frame was rejected.
    Foreign(BrokerId),
}

/// Where frames arrive.
#[derive(Clone, Debug)]
pub(crate) struct Arrivals {
    addresses: Addresses,
    events: mpsc::Sender<FrameEvent>,
    /// The nodes of other clusters that were logged lately, and when.
    rejected: Arc<Mutex<BTreeMap<BrokerId, Duration>>>,
}

impl Arrivals {
    /// Also returns what the quorum listens to.
    pub(crate) fn new(addresses: Addresses) -> (Self, mpsc::Receiver<FrameEvent>) {
        let (events, arrived) = mpsc::channel(ARRIVED);
        let rejected = Arc::default();
        (
            Self {
                addresses,
                events,
                rejected,
            },
            arrived,
        )
    }

    /// Checks that a frame comes from this node's cluster.
    ///
    /// # Errors
    /// If it does not. The connection must be closed then.
    pub(crate) fn check_cluster(&self, from: BrokerId, cluster_id: Uuid) -> io::Result<()> {
        let voters = &self.addresses.configured;
        let may_be_voter = voters.is_empty() || voters.contains_key(&from);
        let Err(error) =
            (self.addresses.cluster_id).check(may_be_voter.then_some(from), cluster_id)
        else {
            return Ok(());
        };
        // If the queue is full, the node's next attempt is reported.
        let _ = self.events.try_send(FrameEvent::Foreign(from));
        let mut rejected = self.rejected.lock().unwrap_or_else(PoisonError::into_inner);
        rejected.retain(|_, at| clock::mono() < *at + REPORT_INTERVAL);
        if rejected.len() < MAX_REPORTED && !rejected.contains_key(&from) {
            rejected.insert(from, clock::mono());
            tracing::error!(
                event = "cluster_id_mismatch", broker = %from, %error,
                "rejected a node of another cluster; see docs/troubleshooting.md#nodes-of-another-cluster"
            );
        }
        // Not a failed login, which would be logged and counted as one.
        Err(io::Error::new(io::ErrorKind::ConnectionAborted, error))
    }

    /// Passes a frame to Raft, which decides whether it accepts the sender.
    pub(crate) async fn arrived(&self, from: BrokerId, frame: Bytes) {
        if let Some(target) = self.addresses.target(from) {
            target.seen.note();
        }
        self.addresses.attempts.on_received();
        // A copy, so that what the quorum keeps of it does not keep the whole of a receive buffer.
        let frame = Bytes::copy_from_slice(&frame);
        let _ = self.events.send(FrameEvent::Arrived(from, frame)).await;
    }

    /// The connection on which `from` sent frames is gone.
    pub(crate) async fn lost(&self, from: BrokerId) {
        let _ = self.events.send(FrameEvent::Lost(from)).await;
    }

    async fn refused(&self, by: BrokerId) {
        let _ = self.events.send(FrameEvent::Refused(by)).await;
    }
}

/// A frame, and the room that it takes in its queue.
type Queued = (Bytes, OwnedSemaphorePermit);

#[derive(Debug)]
struct Queue {
    address: String,
    frames: mpsc::Sender<Queued>,
    budget: Arc<Semaphore>,
}

/// Sends frames to the other nodes.
#[derive(Debug)]
pub(crate) struct FrameLines {
    addresses: Addresses,
    arrivals: Arrivals,
    nodes: BTreeMap<BrokerId, Queue>,
    /// By address: bootstrap servers, and nodes that use the id of a member at another address.
    others: BTreeMap<String, Queue>,
}

impl FrameLines {
    /// Connects to nobody yet. Losses are told where frames arrive.
    pub(crate) fn new(addresses: &Addresses, arrivals: &Arrivals) -> Self {
        let mut lines = Self {
            addresses: addresses.clone(),
            arrivals: arrivals.clone(),
            nodes: BTreeMap::new(),
            others: BTreeMap::new(),
        };
        for (id, target) in addresses
            .configured
            .iter()
            .filter(|(id, _)| **id != addresses.me)
        {
            lines
                .nodes
                .insert(*id, lines.open(Some(*id), target.clone()));
        }
        lines
    }

    fn open(&self, broker: Option<BrokerId>, target: Target) -> Queue {
        let (queue, frames) = mpsc::channel(QUEUED);
        let address = target.lookup.name().to_owned();
        let line = FrameLine {
            me: self.addresses.me,
            broker,
            client_id: self.addresses.client_id.clone(),
            dial: self.addresses.dial(target),
            arrivals: self.arrivals.clone(),
        };
        self.addresses.spawn(line.run(frames));
        Queue {
            address,
            frames: queue,
            budget: Arc::new(Semaphore::new(QUEUED_BYTES as usize)),
        }
    }

    /// Sends a frame to a node's configured or last used address. Drops it if there is none, if the node is down, or if its queue is full.
    pub(crate) fn send(&self, to: BrokerId, frame: Bytes) {
        if let Some(queue) = self.nodes.get(&to) {
            queue.push(frame);
        }
    }

    /// Sends a frame to `address`, unless the node has a configured one.
    pub(crate) fn send_to(&mut self, to: Option<BrokerId>, address: &str, frame: Bytes) {
        // A reply to a duplicate must not replace the connection to the member, which would then seem to be down.
        let is_duplicate = |id: &BrokerId| {
            !self.addresses.configured.contains_key(id)
                && self
                    .addresses
                    .target(*id)
                    .is_some_and(|member| member.lookup.name() != address)
        };
        let Some(id) = to.filter(|id| !is_duplicate(id)) else {
            if !self.others.contains_key(address) {
                if self.others.len() >= MAX_LINES {
                    self.others.clear();
                }
                self.others
                    .insert(address.to_owned(), self.open(None, Target::new(address)));
            }
            return self.others[address].push(frame);
        };
        if !self.addresses.configured.contains_key(&id)
            && self
                .nodes
                .get(&id)
                .is_none_or(|queue| queue.address != address)
        {
            if self.nodes.len() >= MAX_LINES {
                self.nodes
                    .retain(|id, _| self.addresses.target(*id).is_some());
            }
            let known = self
                .addresses
                .target(id)
                .filter(|target| target.lookup.name() == address);
            self.nodes.insert(
                id,
                self.open(to, known.unwrap_or_else(|| Target::new(address))),
            );
        }
        self.send(id, frame);
    }
}

impl Queue {
    fn push(&self, frame: Bytes) {
        let (queue, room) = (&self.frames, &self.budget);
        let bytes = u32::try_from(frame.len()).unwrap_or(u32::MAX);
        let room = Arc::clone(room).try_acquire_many_owned(bytes.min(QUEUED_BYTES));
        if let Ok(room) = room {
            let _ = queue.try_send((frame, room));
        }
    }
}

#[cfg(test)]
impl FrameLines {
    pub(super) fn queued_bytes(&self, to: BrokerId) -> usize {
        QUEUED_BYTES as usize - self.nodes[&to].budget.available_permits()
    }
}

struct FrameLine {
    me: BrokerId,
    /// `None` if a loss of the connection says nothing about a member.
    broker: Option<BrokerId>,
    client_id: Str,
    dial: Dial,
    arrivals: Arrivals,
}

impl FrameLine {
    /// Runs until nobody sends any more.
    async fn run(mut self, mut frames: mpsc::Receiver<Queued>) {
        let mut broken = false;
        loop {
            // Whoever was there a moment ago is looked for at once: if it has died, nobody else need wait to hear of it.
            let first = if std::mem::take(&mut broken) {
                None
            } else {
                match frames.recv().await {
                    Some(first) => Some(first),
                    None => return,
                }
            };
            // Frames are soon outdated: better none than one that waited.
            if !self.dial.is_rested() {
                continue;
            }
            let attempts = &self.arrivals.addresses.attempts;
            let error = match self.dial.connect().await {
                Ok(connection) => {
                    attempts.on_connected(self.dial.address());
                    let since = clock::mono();
                    let error = self.serve(connection, first, &mut frames).await;
                    self.dial.log_if_denied(&error);
                    // Nobody answers, so only time tells whether it was of use.
                    if clock::mono() - since > OF_USE {
                        self.dial.worked();
                        broken = true;
                    } else {
                        self.dial.failed();
                        attempts.on_rejected(self.dial.address());
                    }
                    error
                }
                Err(error) => {
                    attempts.on_connect_failed(self.dial.address(), &error);
                    error
                }
            };
            while frames.try_recv().is_ok() {}
            tracing::debug!(event = "raft_connection_failed", broker = self.broker.map(|id| id.0), address = self.dial.address(), %error, "cannot send Raft messages to a node");
            // The node has moved to another address, so this one says nothing about it.
            if frames.is_closed() && error.kind() == io::ErrorKind::ConnectionRefused {
                return;
            }
            match self.broker {
                Some(id) if error.kind() == io::ErrorKind::ConnectionRefused => {
                    self.arrivals.refused(id).await
                }
                Some(id) => self.arrivals.lost(id).await,
                None => {}
            }
        }
    }

    async fn serve(
        &self,
        mut connection: Connection,
        mut next: Option<Queued>,
        frames: &mut mpsc::Receiver<Queued>,
    ) -> io::Error {
        loop {
            let sent = tokio::select! {
                biased;
                sent = self.send(&mut connection.writer, connection.renew_at, &mut next, frames) => sent,
                // Nothing ever comes but the end, which writes alone would notice late.
                read = connection.frames.next_len() => read.and_then(|_| Err(io::ErrorKind::UnexpectedEof.into())),
            };
            if let Err(error) = async {
                sent?;
                connection.authenticate().await
            }
            .await
            {
                return error;
            }
        }
    }

    /// Returns `Ok` once the connection must authenticate again. `next` is the waiting frame then.
    async fn send(
        &self,
        writer: &mut Writer,
        renew_at: Duration,
        next: &mut Option<Queued>,
        frames: &mut mpsc::Receiver<Queued>,
    ) -> io::Result<()> {
        let mut sent = 0;
        loop {
            let frame = match next.take() {
                Some(frame) => Some(frame),
                None => frames.recv().await,
            };
            if frame.is_some() && clock::mono() >= renew_at {
                *next = frame;
                return Ok(());
            }
            let Some((frame, _room)) = frame else {
                return Err(io::Error::other("the node is stopping"));
            };
            let framed = framed(
                RaftFrameRequest::API_KEY,
                VERSION,
                sent,
                &self.client_id,
                |w| {
                    let (from, cluster_id) = (self.me.0, self.arrivals.addresses.cluster_id.get());
                    RaftFrameRequest {
                        from,
                        frame,
                        cluster_id,
                    }
                    .encode(w, VERSION)
                },
            );
            let bytes = framed.map_err(|error| io::Error::other(error.to_string()))?;
            within(STALL, writer.write_all(&bytes, false)).await?;
            sent = i32::wrapping_add(sent, 1);
        }
    }
}
