//! A leader that goes, or is gone, is followed at once: nobody waits until it has been silent for an election timeout
//! (leadership transfer, section 3.10 of the Raft dissertation). That voters agree on one leader never rests on time.

use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;
use std::time::Duration;

use highwater_core::BrokerId;
use openraft::async_runtime::AsyncRuntime as _;
use openraft::{Raft, RaftMetrics};

use crate::machine::Machine;
use crate::network::Link;
use crate::promise::Promise;
use crate::runtime::{Instant, Runtime};
use crate::types::{LogId, NodeId, TransferRequest, Types, Vote, broker, node};

/// When this voter takes the place of a leader that seems to have died.
#[derive(Debug)]
pub(crate) struct Succession {
    me: BrokerId,
    heartbeat: Duration,
    suspect: Option<Suspect>,
    /// When each member was heard from last.
    heard: BTreeMap<BrokerId, Instant>,
    /// Another was asked to lead: until then this one decides nothing, for who has less of the log is not elected.
    yields_until: Option<Instant>,
}

/// Nobody listens any more where this leader was.
#[derive(Debug)]
struct Suspect {
    leader: BrokerId,
    /// What is heard of it before may have been on its way when it died.
    alive_from: Instant,
    /// It has until then to be heard of.
    last_chance: Instant,
}

impl Succession {
    pub(crate) fn new(me: BrokerId, heartbeat: Duration) -> Self {
        Self {
            me,
            heartbeat,
            suspect: None,
            heard: BTreeMap::new(),
            yields_until: None,
        }
    }

    /// Connections to the leader are refused. If it lives, a heartbeat will tell. If not, voters take turns: two that stand at
    /// the same time may split the votes.
    pub(crate) fn suspect(&mut self, voters: &BTreeSet<BrokerId>, leader: BrokerId, now: Instant) {
        let before = voters.range(..self.me).filter(|id| **id != leader).count();
        let turn = self.heartbeat * u32::try_from(before).unwrap_or(u32::MAX);
        let alive_from = now + self.heartbeat / 2;
        self.suspect.get_or_insert(Suspect {
            leader,
            alive_from,
            last_chance: alive_from + self.heartbeat + turn,
        });
    }

    /// A voter was heard of.
    pub(crate) fn heard(&mut self, from: BrokerId, now: Instant) {
        self.heard.insert(from, now);
        self.suspect
            .take_if(|suspect| suspect.leader == from && suspect.alive_from <= now);
    }

    /// Whether a heartbeat of this leader did not come.
    pub(crate) fn misses(&self, leader: BrokerId, now: Instant) -> bool {
        let heard = self.heard.get(&leader);
        heard.is_none_or(|at| *at + self.heartbeat * 5 / 4 < now)
    }

    /// When [`Succession::due`] has something to say.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        self.suspect.as_ref().map(|suspect| suspect.last_chance)
    }

    /// This voter asks another to lead.
    pub(crate) fn yields(&mut self, now: Instant) {
        self.yields_until = Some(now + self.heartbeat * 3);
    }

    /// Whether this voter waits for another to lead.
    pub(crate) fn is_yielding(&self, now: Instant) -> bool {
        self.yields_until.is_some_and(|until| now < until)
    }

    /// The leader whose place this voter is to take now.
    pub(crate) fn due(&mut self, now: Instant) -> Option<BrokerId> {
        let due = self.suspect.take_if(|suspect| suspect.last_chance <= now);
        due.map(|suspect| suspect.leader)
    }
}

/// Whom a leader that goes asks to take its place: who has most of the log, and was heard of last.
pub(crate) fn successor(metrics: &RaftMetrics<Types>, me: BrokerId) -> Option<BrokerId> {
    let (logs, heard) = (metrics.replication.as_ref()?, metrics.heartbeat.as_ref()?);
    let last = |id: &NodeId| heard.get(id).copied().flatten().map(|at| at.into_inner());
    let is_voter = |id: &NodeId| {
        metrics
            .membership_config
            .voter_ids()
            .any(|voter| voter == *id)
    };
    let others = logs
        .iter()
        .filter(|(id, _)| **id != node(me) && is_voter(id));
    let next = others.max_by_key(|(id, log)| (**log, last(id)))?;
    Some(broker(*next.0))
}

/// Takes the place of the leader whom this vote is for, if it is missed by a majority. Who is cut off from it alone, or from
/// everybody, would only depose a leader that does well.
pub(crate) fn succeed(
    raft: &Raft<Types, Machine>,
    may: Promise,
    leader: Vote,
    others: Vec<Link>,
    last: Option<LogId>,
) {
    // Of all voters, this one and the leader among them, half and this one are a majority.
    let missing = Rc::new(Cell::new((others.len() + 2) / 2));
    let next = Vote::new(leader.leader_id().term + 1, *raft.node_id());
    for other in others {
        let (raft, missing) = (raft.clone(), missing.clone());
        Runtime::spawn(async move {
            if other.supports(next, last).await {
                missing.set(missing.get().saturating_sub(1));
                if missing.get() == 0 {
                    stand(&raft, may, leader, None).await;
                }
            }
        });
    }
}

/// Stands for election in the place of the leader whom this vote is for, once the log goes as far as `last`. Others support it
/// though they heard that leader a moment ago.
pub(crate) async fn stand(
    raft: &Raft<Types, Machine>,
    may: Promise,
    leader: Vote,
    last: Option<LogId>,
) {
    if may == Promise::Nothing {
        return;
    }
    let request = TransferRequest::new(leader, *raft.node_id(), last);
    // Who has stopped, or knows a later leader, leaves it.
    let _ = raft.handle_transfer_leader(request).await;
}
