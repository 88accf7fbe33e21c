//! Keeps a second process from taking the broker id of a running one.
//!
//! A copy of a data directory has the same directory id, so its registration looks like a restart. But a process that has ended has closed
//! its connections. While the connection of the registered process is open, another one must wait until that process is fenced.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::format;
use core::hash::{Hash, Hasher};
use core::time::Duration;

use crate::error::ErrorCode;
use crate::ids::{BrokerId, ConnId};
use crate::image::{Image, Registration};
use crate::membership::REGISTER_AGAIN;
use crate::mutant;
use crate::notice::Notice;
use crate::turn::Turn;
use crate::wire::Uuid;
use crate::wire::generated::BrokerRegistrationRequest;

/// The most earlier incarnations that are remembered for one broker.
const MAX_SUPERSEDED: usize = 64;

/// What this controller knows of the brokers' processes.
///
/// Equality and hash ignore them, because they would multiply the states of every model. The model `twin` tells them apart itself.
#[derive(Clone, Debug, Default)]
pub(super) struct Processes {
    /// The registered processes whose connection is open.
    connected: BTreeMap<BrokerId, Process>,
    /// For a registered process without a connection: the incarnation that asks for its id from another address, and how long it has waited.
    reconnecting: BTreeMap<BrokerId, (Uuid, Duration)>,
    /// The brokers whose every registration this controller has decided, so that it knows their earlier incarnations.
    fully_known: BTreeSet<BrokerId>,
    /// The last process of each broker that this controller has registered.
    admitted: BTreeMap<BrokerId, Uuid>,
    /// The incarnations that may be earlier than the registered one, each with the connection on which it was refused since.
    superseded: BTreeMap<BrokerId, VecDeque<(Uuid, Option<ConnId>)>>,
}

#[derive(Clone, Debug)]
struct Process {
    /// The connection of its latest registration or heartbeat.
    conn: ConnId,
    /// The incarnation that last asked for its id, and whether this process has been heard from since the first such request.
    challenger: Option<(Uuid, bool)>,
}

impl Processes {
    /// The process that has the broker id has sent a request.
    pub(super) fn on_request(&mut self, id: BrokerId, conn: ConnId) {
        let challenger = self
            .connected
            .get(&id)
            .and_then(|process| process.challenger);
        let challenger = challenger.map(|(incarnation, _)| (incarnation, true));
        self.connected.insert(id, Process { conn, challenger });
        self.reconnecting.remove(&id);
    }

    /// Remembers the processes that ran on a directory before the one that has registered.
    pub(super) fn on_registered(&mut self, request: &BrokerRegistrationRequest, is_first: bool) {
        let id = BrokerId(request.broker_id);
        self.fully_known.extend(is_first.then_some(id));
        self.admitted.insert(id, request.incarnation_id);
        let incarnations = request.previous_incarnations.iter();
        for &earlier in incarnations.rev().take(MAX_SUPERSEDED) {
            self.supersede(id, earlier);
        }
    }

    /// Returns true if this controller has registered that process. The metadata cannot have been restored since.
    pub(super) fn has_admitted(&self, id: BrokerId, incarnation: Uuid) -> bool {
        self.admitted.get(&id) == Some(&incarnation)
    }

    /// A registration looks like an old copy's. If another controller has ever registered the broker, it may as well be a delayed one.
    pub(super) fn on_old_copy(&mut self, id: BrokerId, incarnation: Uuid) {
        let mut list = self.superseded.get(&id).into_iter().flatten();
        if !self.fully_known.contains(&id) && !list.any(|(earlier, _)| *earlier == incarnation) {
            self.supersede(id, incarnation);
        }
    }

    fn supersede(&mut self, id: BrokerId, earlier: Uuid) {
        let list = self.superseded.entry(id).or_default();
        list.retain(|(incarnation, _)| *incarnation != earlier);
        list.truncate(MAX_SUPERSEDED - 1);
        list.push_front((earlier, None));
    }

    /// Returns true if a registration may have been delayed in the network since its process ended. It would look like an old copy's.
    /// A process that still runs, because its successor is a copy, shows that by asking again on the same connection.
    fn may_be_stale(&mut self, id: BrokerId, incarnation: Uuid, conn: ConnId) -> bool {
        let mut list = self.superseded.get_mut(&id).into_iter().flatten();
        list.find(|(earlier, _)| *earlier == incarnation)
            .is_some_and(|(_, refused_on)| refused_on.replace(conn) != Some(conn))
    }

    /// Another controller may register brokers from now on.
    pub(super) fn on_quorum(&mut self) {
        self.fully_known.clear();
    }

    pub(super) fn on_connection_lost(&mut self, conn: ConnId) {
        self.connected.retain(|_, process| process.conn != conn);
    }

    /// Checks that no other running process has the broker id of a registration.
    ///
    /// # Errors
    /// `BROKER_NOT_AVAILABLE` while the other process may have lost power or the request may be stale, and
    /// `DUPLICATE_BROKER_REGISTRATION` once it is known to run.
    pub(super) fn check(
        &mut self,
        turn: &mut Turn<'_>,
        image: &Image,
        conn: ConnId,
        request: &BrokerRegistrationRequest,
    ) -> Result<(), ErrorCode> {
        let (id, incarnation) = (BrokerId(request.broker_id), request.incarnation_id);
        mutant!(TwinDisplacesBroker => return Ok(()));
        if self.may_be_stale(id, incarnation, conn) {
            return Err(ErrorCode::BrokerNotAvailable);
        }
        let is_running = if turn.is_own_broker(id) {
            if incarnation == Uuid(turn.boot.incarnation) {
                return Ok(());
            }
            true
        } else {
            let is_contested = image.brokers.get(&id).is_some_and(|broker| {
                !broker.fenced
                    && broker.incarnation != incarnation
                    && broker.epoch != request.previous_broker_epoch
            });
            if is_contested && !self.connected.contains_key(&id) {
                return self.await_reconnection(turn, &image.brokers[&id], request);
            }
            let process = self.connected.get_mut(&id);
            let Some(process) = process.filter(|process| is_contested && process.conn != conn)
            else {
                return Ok(());
            };
            process
                .challenger
                .take_if(|(other, _)| *other != incarnation);
            process.challenger.get_or_insert((incarnation, false)).1
        };
        if !is_running {
            return Err(ErrorCode::BrokerNotAvailable);
        }
        let running = image
            .brokers
            .get(&id)
            .and_then(|broker| broker.endpoints.values().next());
        let running = running.map(|at| format!("{}:{}", at.host, at.port));
        let rejected = request
            .listeners
            .first()
            .map(|at| format!("{}:{}", at.host, at.port));
        turn.notice(Notice::DuplicateBroker {
            broker: id,
            running: running.unwrap_or_default().into(),
            rejected: rejected.unwrap_or_default().into(),
        });
        Err(ErrorCode::DuplicateBrokerRegistration)
    }

    /// Gives the registered process half a session to connect again, because a new controller or a reset has no connection of it either. A
    /// restart at the same address does not wait.
    fn await_reconnection(
        &mut self,
        turn: &Turn<'_>,
        registered: &Registration,
        request: &BrokerRegistrationRequest,
    ) -> Result<(), ErrorCode> {
        let has_same_address = request.listeners.iter().any(|listener| {
            let endpoint = registered.endpoints.get(&listener.name);
            endpoint.is_some_and(|at| at.host == listener.host && at.port == listener.port)
        });
        if has_same_address {
            return Ok(());
        }
        let first = (request.incarnation_id, Duration::ZERO);
        let id = BrokerId(request.broker_id);
        let waiting = self.reconnecting.entry(id).or_insert(first);
        if waiting.0 != request.incarnation_id {
            *waiting = first;
        }
        // The core compares no times, so its retries measure the wait.
        waiting.1 += REGISTER_AGAIN;
        if waiting.1 <= Duration::from_millis(turn.config.broker_session_timeout_ms.into()) / 2 {
            return Err(ErrorCode::BrokerNotAvailable);
        }
        Ok(())
    }
}

impl PartialEq for Processes {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Processes {}

impl Hash for Processes {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
