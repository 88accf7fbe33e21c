//! Letting connections in: clients by one door, the other brokers by another.

use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use highwater_core::ConnId;
use highwater_core::api::Origin;
use highwater_core::security::Meters;
use tokio::sync::{Semaphore, mpsc};

use crate::config::security::ListenerSecurity;
use crate::config::settings::Settings;
use crate::io::{clock, net, task};
use crate::network::Event;
use crate::network::connection::{self, Entrance, Limits, PendingConnections};
use crate::network::connection_limits::ConnectionLimits;
use crate::network::response_budget::ResponseBudget;
use crate::network::security::Policy;
use crate::network::socket_writer::SendTurns;
use crate::network::validation::Validator;
use crate::peers::Arrivals;
use crate::runtime::Sender;
use crate::telemetry::counts::Counts;
use crate::transport::NetworkThreads;
use crate::transport::budget::Budget;

/// Bytes of requests, of each size, that a listener holds for clients that have not authenticated.
const LOGIN_BYTES: u32 = 8 << 20;

/// What all doors of a node have in common.
#[derive(Clone, Debug)]
pub(crate) struct Listeners {
    events: Sender<Event>,
    in_flight_bytes: u32,
    /// Room for the requests of all clients.
    budget: Budget,
    max_request_bytes: u32,
    unsent: ResponseBudget,
    topics: Validator,
    /// Of clients: brokers keep connections that they seldom use.
    max_idle: Option<Duration>,
    guests: ConnectionLimits,
    /// The number of the last connection.
    last: Arc<AtomicU64>,
    counts: Arc<Counts>,
    /// Of each client listener, in order.
    client_security: Vec<ListenerSecurity>,
    controller_security: ListenerSecurity,
    policy: Arc<Policy>,
    client_threads: NetworkThreads,
    peer_threads: NetworkThreads,
    /// Of the clients, by thread number.
    send_turns: Arc<[SendTurns]>,
}

/// Listeners that are open until this is dropped.
#[derive(Debug)]
struct Open(Vec<task::Handle>);

impl Drop for Open {
    fn drop(&mut self) {
        for listener in &self.0 {
            listener.abort();
        }
    }
}

impl Listeners {
    pub(crate) fn new(
        settings: &Settings,
        guests: ConnectionLimits,
        unsent: ResponseBudget,
        topics: Validator,
        events: Sender<Event>,
    ) -> Self {
        Self {
            events,
            in_flight_bytes: settings.in_flight_bytes,
            budget: Budget::new(settings.in_flight_bytes),
            max_request_bytes: settings.max_request_bytes,
            unsent,
            topics,
            max_idle: u64::try_from(settings.connections_max_idle_ms)
                .ok()
                .map(Duration::from_millis),
            guests,
            last: Arc::default(),
            counts: Arc::new(Counts::new()),
            client_security: settings
                .listeners
                .iter()
                .map(|listener| {
                    settings
                        .security
                        .clients
                        .get(&listener.name)
                        .cloned()
                        .unwrap_or_default()
                })
                .collect(),
            controller_security: settings.security.controller.clone(),
            policy: Policy::new(settings),
            client_threads: NetworkThreads::default(),
            peer_threads: NetworkThreads::default(),
            send_turns: (0..=settings.network_threads.max(1))
                .map(|_| SendTurns::limited())
                .collect(),
        }
    }

    /// Makes the listeners count their traffic in `counts`.
    pub(crate) fn with_counts(self, counts: Arc<Counts>) -> Self {
        Self { counts, ..self }
    }

    /// Makes the listeners use the shard's policy, and the node's network threads.
    pub(crate) fn with_security(
        self,
        policy: Arc<Policy>,
        client_threads: NetworkThreads,
        peer_threads: NetworkThreads,
    ) -> Self {
        Self {
            policy,
            client_threads,
            peer_threads,
            ..self
        }
    }

    /// Lets clients in by all their listeners, the place of each in the settings being its number, until one of them
    /// breaks; returns why it did.
    pub(crate) async fn clients(self, listeners: Vec<net::Listener>) -> io::Error {
        let (broken_in, mut broken) = mpsc::unbounded_channel();
        let mut open = Open(Vec::new());
        for (number, listener) in (0..).zip(listeners) {
            let (doors, broken_in) = (self.clone(), broken_in.clone());
            open.0.push(task::spawn(async move {
                let _ = broken_in.send(doors.accept(listener, number, Origin::Client, None).await);
            }));
        }
        drop(broken_in);
        let none = || io::Error::other("no client listener is configured");
        broken.recv().await.unwrap_or_else(none)
    }

    /// Lets other brokers in, until the listener breaks; returns why it did.
    pub(crate) async fn brokers(
        self,
        listener: net::Listener,
        arrivals: Option<Arrivals>,
    ) -> io::Error {
        self.accept(listener, 0, Origin::Broker, arrivals).await
    }

    async fn accept(
        self,
        mut listener: net::Listener,
        number: u16,
        origin: Origin,
        arrivals: Option<Arrivals>,
    ) -> io::Error {
        let security = match origin {
            Origin::Client => self.client_security[usize::from(number)].clone(),
            Origin::Broker => self.controller_security.clone(),
        };
        let has_tls = security.tls.is_some();
        let slots = security
            .max_connections
            .map(|limit| Arc::new(Semaphore::new(limit as usize)));
        let (rate, mut meters) = (security.max_connection_rate, Meters::default());
        let pending = PendingConnections::default();
        let (threads, send_turns) = match origin {
            Origin::Client => (&self.client_threads, self.send_turns.clone()),
            Origin::Broker => (&self.peer_threads, Arc::default()),
        };
        let is_moved = threads.moves(has_tls);
        let entrance = Arc::new(Entrance {
            origin,
            listener: number,
            limits: Limits {
                budget: self.budget.clone(),
                login_budget: Budget::new(LOGIN_BYTES),
                node_budget: Budget::new(self.in_flight_bytes),
                max_request_bytes: self.max_request_bytes,
                unsent: self.unsent.clone(),
                max_idle: self.max_idle,
                send_turns,
            },
            events: self.events.clone(),
            arrivals,
            counts: Arc::clone(&self.counts),
            topics: self.topics.clone(),
            security,
            policy: Arc::clone(&self.policy),
        });
        loop {
            let (reader, writer, peer) = match listener.accept().await {
                Ok(accepted) => accepted,
                Err(error) => return error,
            };
            let delay = match origin {
                Origin::Broker => Some(Duration::ZERO),
                Origin::Client => self.policy.connection_delay(peer.ip()),
            };
            if delay != Some(Duration::ZERO) {
                self.counts.throttles.fetch_add(1, Ordering::Relaxed);
            }
            let Some(delay) = delay else {
                continue;
            };
            let slot = match &slots {
                Some(slots) => Arc::clone(slots).acquire_owned().await.ok(),
                None => None,
            };
            let seat = match origin {
                Origin::Broker => None,
                Origin::Client => match self.guests.enter(peer.ip()) {
                    None => continue,
                    // Only now a place: a listener to which nobody comes must not keep one from the others.
                    Some(seat) => Some((seat, self.guests.place().await)),
                },
            };
            let id = ConnId(self.last.fetch_add(1, Ordering::Relaxed) + 1);
            let admission = match origin {
                Origin::Broker => Some(Box::new(
                    pending.add(id, peer.ip(), self.guests.clone()).await,
                )),
                Origin::Client => None,
            };
            let entrance = Arc::clone(&entrance);
            threads.spawn(has_tls, |thread| async move {
                if !delay.is_zero() {
                    clock::sleep(delay).await;
                }
                let halves = if is_moved {
                    net::adopt(reader, writer)
                } else {
                    Ok((reader, writer))
                };
                match halves {
                    Ok((reader, writer)) => {
                        // A new task, so that the connection does not keep the memory of this one.
                        let serving = Box::pin(connection::serve(
                            id, reader, writer, peer, entrance, admission, thread,
                        ));
                        task::spawn(async move {
                            serving.await;
                            drop((seat, slot));
                        });
                    }
                    Err(error) => {
                        tracing::debug!(event = "connection_lost", %peer, %error, "connection lost")
                    }
                }
            });
            if origin == Origin::Client {
                self.policy.pace_accepts().await;
            }
            if let Some(rate) = rate {
                clock::sleep(self.policy.accept_pause(&mut meters, rate)).await;
            }
        }
    }
}
