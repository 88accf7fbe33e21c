//! A node's side of joining: it finds the leader, and asks to be recorded in the membership with its address and directory id.
//!
//! A node without a journal makes no promise until the leader has admitted it. If every bootstrap server is new, the one with the lowest
//! id founds the cluster.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_core::BrokerId;
use highwater_core::wire::WireError;
use highwater_core::wire::generated::{RaftJoinRequest, RaftJoinResponse};

use crate::codec::{self, Malformed};
use crate::config::{Identity, RaftConfig};
use crate::frame::{self, Correlation};
use crate::history::History;
use crate::membership::Roster;
use crate::output::{Effect, Outbox};
use crate::routes::Routes;
use crate::runtime::Instant;
use crate::types::LogId;

/// The longest host name, a colon and a port.
const MAX_ADDRESS_BYTES: usize = 261;

/// Why the leader does not admit a node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum JoinRefusal {
    /// A running node has the same id, or a new broker has a voter's id.
    IdInUse,
    /// The cluster has the maximum number of nodes.
    TooManyNodes,
}

#[derive(Clone, Debug)]
pub(crate) struct JoinRequest {
    pub(crate) identity: Identity,
    /// False if the node is new or has lost its journal, and has not been admitted since.
    pub(crate) has_log: bool,
    pub(crate) is_static_voter: bool,
    /// What the node knows to be committed.
    pub(crate) history: Option<History>,
}

#[derive(Clone, Debug)]
pub(crate) enum JoinResponse {
    /// This committed entry was appended after the request arrived, and lists the node as an observer.
    Admitted(LogId),
    Leader(BrokerId, String),
    /// The responder is a controller that has never seen a cluster.
    New(Identity),
    /// With the responder's address, unless it runs an older release.
    NoLeader(String),
    Refused(JoinRefusal),
    /// The responder's committed history, which has forked from the one in the request.
    Forked(History),
}

impl JoinRequest {
    pub(crate) fn to_wire(&self) -> Result<RaftJoinRequest, WireError> {
        let history = self.history.as_ref().map(History::encode);
        Ok(RaftJoinRequest {
            history: history.transpose()?.unwrap_or_default(),
            directory: self.identity.directory,
            address: self.identity.address.as_str().into(),
            is_controller: self.identity.is_controller,
            has_log: self.has_log,
            is_static_voter: self.is_static_voter,
            ..RaftJoinRequest::default()
        })
    }

    pub(crate) fn from_wire(wire: &RaftJoinRequest) -> Result<Self, Malformed> {
        Ok(Self {
            identity: Identity {
                directory: wire.directory,
                address: address(&wire.address)?,
                is_controller: wire.is_controller,
            },
            has_log: wire.has_log,
            is_static_voter: wire.is_static_voter,
            history: History::decode(&wire.history)?,
        })
    }
}

impl JoinResponse {
    pub(crate) fn to_wire(&self) -> Result<RaftJoinResponse, WireError> {
        let mut wire = RaftJoinResponse::default();
        wire.result = match self {
            Self::Admitted(entry) => {
                (wire.last_term, wire.last_index) = codec::log_id_parts(Some(entry));
                0
            }
            Self::Leader(id, address) => {
                (wire.node_id, wire.address) = (id.0, address.as_str().into());
                1
            }
            Self::New(identity) => {
                (wire.directory, wire.address) =
                    (identity.directory, identity.address.as_str().into());
                2
            }
            Self::NoLeader(address) => {
                wire.address = address.as_str().into();
                3
            }
            Self::Refused(JoinRefusal::IdInUse) => 4,
            Self::Refused(JoinRefusal::TooManyNodes) => 6,
            Self::Forked(history) => {
                wire.history = history.encode()?;
                7
            }
        };
        Ok(wire)
    }

    pub(crate) fn from_wire(wire: &RaftJoinResponse) -> Result<Self, Malformed> {
        Ok(match wire.result {
            0 => Self::Admitted(codec::log_id(wire.last_term, wire.last_index)?),
            1 => Self::Leader(BrokerId(wire.node_id), address(&wire.address)?),
            2 => Self::New(Identity {
                directory: wire.directory,
                address: address(&wire.address)?,
                is_controller: true,
            }),
            3 => Self::NoLeader(address(&wire.address).unwrap_or_default()),
            4 => Self::Refused(JoinRefusal::IdInUse),
            6 => Self::Refused(JoinRefusal::TooManyNodes),
            7 => Self::Forked(
                History::decode(&wire.history)?
                    .ok_or(Malformed::Nonsense("the join response lacks its history"))?,
            ),
            _ => {
                return Err(Malformed::Nonsense(
                    "the join response has an unknown result code",
                ));
            }
        })
    }
}

fn address(text: &str) -> Result<String, Malformed> {
    let is_valid = (1..=MAX_ADDRESS_BYTES).contains(&text.len())
        && text.bytes().all(|byte| byte.is_ascii_graphic());
    is_valid
        .then(|| text.to_owned())
        .ok_or(Malformed::Nonsense("a node's address is invalid"))
}

/// What a response allows this node to do.
pub(crate) enum Progress {
    /// Follow leaders, and vote for candidates that have this entry.
    Admitted(LogId),
    /// Found a cluster as its only voter, and add these controllers when they join.
    Found(BTreeSet<BrokerId>),
}

/// Sends join requests and handles their responses.
pub(crate) struct Joiner {
    me: BrokerId,
    pub(crate) identity: Identity,
    is_static_voter: bool,
    static_voters: BTreeSet<BrokerId>,
    bootstrap_servers: Vec<String>,
    /// The same for all requests of one run, so that a response to an earlier run admits nothing.
    correlation: Correlation,
    interval: Duration,
    next_round: Instant,
    /// This round has followed a redirect. Two nodes that name each other as the leader must not cause a loop.
    is_redirected: bool,
    /// The bootstrap servers that reported no cluster in this round.
    new_servers: BTreeMap<BrokerId, Identity>,
    pub(crate) has_seen_cluster: bool,
    refusal: Option<JoinRefusal>,
    /// What the requests say is committed.
    pub(crate) history: Option<History>,
    outbox: Outbox,
}

impl Joiner {
    /// Returns `None` for a node that has no identity.
    pub(crate) fn new(
        config: &RaftConfig,
        correlation: Correlation,
        now: Instant,
        outbox: Outbox,
    ) -> Option<Self> {
        Some(Self {
            me: config.id,
            identity: config.identity.clone()?,
            is_static_voter: config.is_static_voter(),
            static_voters: config.voters.clone(),
            bootstrap_servers: config.bootstrap_servers.clone(),
            correlation,
            interval: config.heartbeat * 2,
            next_round: now,
            is_redirected: false,
            new_servers: BTreeMap::new(),
            has_seen_cluster: false,
            refusal: None,
            history: None,
            outbox,
        })
    }

    pub(crate) fn deadline(&self) -> Instant {
        self.next_round
    }

    /// Returns true, once per interval, when it is time to check whether this node must join.
    pub(crate) fn is_due(&mut self, now: Instant) -> bool {
        let is_due = self.next_round <= now;
        if is_due {
            self.next_round = now + self.interval;
        }
        is_due
    }

    pub(crate) fn request(&self, has_log: bool) -> JoinRequest {
        JoinRequest {
            identity: self.identity.clone(),
            has_log,
            is_static_voter: self.is_static_voter,
            history: self.history.clone(),
        }
    }

    /// Returns true if a response belongs to a request of this process.
    pub(crate) fn has_sent(&self, correlation: Correlation) -> bool {
        correlation == self.correlation
    }

    pub(crate) fn ask(&self, id: BrokerId, address: &str, has_log: bool) {
        if let Ok(frame) = frame::join_request(self.correlation, &self.request(has_log)) {
            self.outbox.send(id, address, frame);
        }
    }

    /// Asks every node that may be the leader or know it.
    pub(crate) fn ask_all(&mut self, roster: &Roster, routes: &Routes, has_log: bool) {
        self.is_redirected = false;
        self.new_servers.clear();
        let Ok(frame) = frame::join_request(self.correlation, &self.request(has_log)) else {
            return;
        };
        // A former single node has nothing but the recorded addresses.
        let knows_no_other =
            self.bootstrap_servers.is_empty() && self.static_voters.iter().all(|id| *id == self.me);
        for id in self
            .static_voters
            .union(roster.voters())
            .filter(|id| **id != self.me)
        {
            let address = match knows_no_other {
                true => roster.address(*id).to_owned(),
                false => routes.address(roster, *id),
            };
            self.outbox.send(*id, &address, frame.clone());
        }
        for server in &self.bootstrap_servers {
            self.outbox
                .push(Effect::SendTo(None, server.clone(), frame.clone()));
        }
    }

    pub(crate) fn on_response(
        &mut self,
        from: BrokerId,
        correlation: Correlation,
        response: JoinResponse,
        has_log: bool,
    ) -> Option<Progress> {
        if !self.has_sent(correlation) {
            return None;
        }
        self.has_seen_cluster |= !matches!(response, JoinResponse::New(_));
        match response {
            JoinResponse::Admitted(entry) => {
                return (!has_log).then_some(Progress::Admitted(entry));
            }
            JoinResponse::New(identity) => {
                if self.new_servers.len() < self.bootstrap_servers.len() {
                    self.new_servers.insert(from, identity);
                }
                return self.founders().filter(|_| !has_log).map(Progress::Found);
            }
            JoinResponse::Leader(id, address) => {
                if !std::mem::replace(&mut self.is_redirected, true) {
                    self.ask(id, &address, has_log);
                }
            }
            JoinResponse::Refused(why) => {
                if self.refusal.replace(why) != Some(why) {
                    self.outbox.push(Effect::JoinRefused(why));
                }
            }
            JoinResponse::NoLeader(_) | JoinResponse::Forked(_) => {}
        }
        None
    }

    /// Returns the ids of the bootstrap servers if all are new, and this node is the one with the lowest id.
    fn founders(&self) -> Option<BTreeSet<BrokerId>> {
        let are_all_new = self.static_voters.is_empty()
            && !self.has_seen_cluster
            && self.new_servers.len() == self.bootstrap_servers.len();
        let is_founder = self.new_servers.first_key_value() == Some((&self.me, &self.identity));
        (are_all_new && is_founder).then(|| self.new_servers.keys().copied().collect())
    }
}
