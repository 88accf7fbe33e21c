//! The active controller: what it knows beyond the image, and how its decisions become commands.
//!
//! It decides on the image that its own proposals will make, not on the one that is committed. A command names that image,
//! and is void on any other: so every decision is made on the very state to which it is applied, even if the proposal
//! before it was refused.

mod auto_moves;
mod balance;
mod brokers;
mod changes;
mod configs;
mod corruption;
mod elections;
mod growth;
mod in_sync;
mod last_copies;
mod last_known;
mod placement;
mod processes;
mod racks;
mod reassignments;
mod remote;
mod sessions;
mod unclean;
mod upgrade;

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::sync::Arc;
use alloc::vec::Vec;

use crate::command::{Command, Record};
use crate::effect::Effect;
use crate::ids::{BrokerId, ConnId, MetaIndex, ProposalId};
use crate::image::Image;
use crate::protocol::Control;
use crate::quorum::QuorumRole;
use crate::time::{TimerId, Wall};
use crate::turn::Turn;
use crate::wire::Uuid;

pub(crate) use auto_moves::watch_broker;
pub(crate) use balance::watch_balance;
pub(crate) use changes::Changes;
pub(crate) use configs::{ConfigChange, plan_all_configs, plan_configs};
pub(crate) use elections::{elect_preferred, unregistered};
pub(crate) use growth::{follow_default, wanted_replicas};
pub(crate) use placement::{NewTopic, plan_partitions, plan_removal, plan_topic};
pub(crate) use sessions::{hasten_session, on_broker};

/// What the controller remembers beyond the image.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Controller {
    /// Who was the last to be active, as far as this broker knows.
    predecessor: Option<BrokerId>,
    /// Brokers that this controller has heard of since it is active: how much of the metadata they had, and when that was.
    heard: BTreeMap<BrokerId, Heard>,
    /// Brokers that were killed and have asked to register: the epoch of the run that is dead, and what registers the next.
    killed: BTreeMap<BrokerId, (i64, Record)>,
    /// Brokers that it has fenced for their silence, and not heard of since.
    silent: BTreeSet<BrokerId>,
    /// Partitions whose logs cannot be used there, as brokers said last. They tell of those for which it matters.
    offline: BTreeMap<BrokerId, BTreeSet<(Uuid, i32)>>,
    /// The replicas that are online with known corruption, by each broker's last heartbeat.
    corrupt: BTreeMap<BrokerId, BTreeSet<(Uuid, i32)>>,
    /// The replicas that have the records of a lost object, by each broker's last heartbeat.
    last_copies: BTreeMap<BrokerId, BTreeSet<(Uuid, i32)>>,
    log_ends: unclean::LogEnds,
    /// The object store that each broker's last heartbeat proposed.
    proposed_stores: BTreeMap<BrokerId, Uuid>,
    processes: processes::Processes,
    /// By broker and partition: how often it has given up leadership since it registered.
    step_downs: BTreeMap<BrokerId, BTreeMap<(Uuid, i32), u8>>,
    /// By broker: what a raise of the feature level must know of it.
    supported: BTreeMap<BrokerId, upgrade::Supported>,
    /// By broker: what the next additions of replicas are planned from.
    growth: BTreeMap<BrokerId, growth::Report>,
    /// Commands of this controller that are proposed and not yet committed, in order.
    in_flight: VecDeque<Arc<Command>>,
    /// The image that they will make.
    planned: Option<Arc<Image>>,
}

/// What a broker said of itself last. Equality and hash do not see it: only a timeout depends on it, and time stands still in the models.
#[derive(Clone, Copy, Debug)]
struct Heard {
    offset: i64,
    wall: Wall,
    /// When its process was first heard from.
    since: Wall,
}

impl PartialEq for Heard {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Heard {}

impl core::hash::Hash for Heard {
    fn hash<H: core::hash::Hasher>(&self, _: &mut H) {}
}

/// An answer of the controller, and the proposal that must be committed before it is given.
pub(crate) type Ruling<T> = (T, Option<ProposalId>);

impl Controller {
    /// A command is committed, or will never be.
    pub(crate) fn settled(&mut self, id: ProposalId, image: &Arc<Image>) {
        let before = self.in_flight.len();
        self.in_flight.retain(|command| command.id != id);
        let expected = image.index.0 + self.in_flight.len() as u64;
        if self.in_flight.is_empty() {
            self.planned = None;
        } else if self.in_flight.len() == before
            || self
                .planned
                .as_ref()
                .is_none_or(|planned| planned.index.0 != expected)
        {
            let mut planned = image.clone();
            for command in &self.in_flight {
                plan(&mut planned, command);
            }
            self.planned = Some(planned);
        }
    }

    /// A broker says how much of the metadata it has.
    fn hear(&mut self, turn: &Turn<'_>, id: BrokerId, offset: i64) {
        let wall = turn.now.wall;
        self.silent.remove(&id);
        let since = self.heard.get(&id).map_or(wall, |heard| heard.since);
        self.heard.insert(
            id,
            Heard {
                offset,
                wall,
                since,
            },
        );
    }

    /// How much of the metadata a broker had when it was last heard of, and when that was, in milliseconds.
    pub(crate) fn last_heard(&self, id: BrokerId) -> Option<(i64, i64)> {
        self.heard
            .get(&id)
            .map(|heard| (heard.offset, heard.wall.0))
    }

    /// True if a broker has said that its log of a partition cannot be used.
    pub(crate) fn is_offline(&self, id: BrokerId, topic: Uuid, number: i32) -> bool {
        let offline = self.offline.get(&id);
        offline.is_some_and(|logs| logs.contains(&(topic, number)))
    }

    /// Returns true if a broker's last heartbeat listed offline or corrupt logs, or last copies.
    pub(crate) fn has_faulty_logs(&self, id: BrokerId) -> bool {
        self.offline.get(&id).is_some_and(|logs| !logs.is_empty())
            || self.corrupt.contains_key(&id)
            || self.last_copies.contains_key(&id)
    }

    pub(crate) fn on_connection_lost(&mut self, conn: ConnId) {
        self.processes.on_connection_lost(conn);
    }

    /// The image on which the active controller decides; `image` is what is committed.
    pub(crate) fn planned<'a>(&'a self, image: &'a Image) -> &'a Image {
        self.planned.as_deref().unwrap_or(image)
    }

    /// Proposes a command, under the controller's term. If the feature level is below the lowest supported one, the command raises it first.
    pub(crate) fn propose(&mut self, turn: &mut Turn<'_>, mut records: Vec<Record>) -> ProposalId {
        records.splice(..0, upgrade::migration(turn, self.planned(turn.image)));
        let id = turn.next_proposal();
        let term = match turn.quorum {
            QuorumRole::Active { term } => term,
            QuorumRole::Follows { .. } | QuorumRole::Leaderless => turn.image.term,
        };
        let image = self.planned.get_or_insert_with(|| turn.image.clone());
        let command = Command {
            id,
            term,
            base: Some(image.index),
            records,
        };
        plan(image, &command);
        self.in_flight.push_back(Arc::new(command.clone()));
        assert_eq!(
            image.index.0,
            turn.image.index.0 + self.in_flight.len() as u64,
            "what is planned is what is applied, and what is in flight"
        );
        turn.push(Effect::Propose(id, command));
        id
    }

    /// Proposes what there is to change, if there is anything.
    pub(crate) fn maybe_propose(
        &mut self,
        turn: &mut Turn<'_>,
        records: Vec<Record>,
    ) -> Option<ProposalId> {
        (!records.is_empty()).then(|| self.propose(turn, records))
    }

    /// Another term begins, or another part in it: what was in flight is the business of whoever is active now. `before`: what
    /// this broker knew until now.
    pub(crate) fn on_quorum(&mut self, turn: &mut Turn<'_>, before: QuorumRole) {
        if let QuorumRole::Follows { controller } = before {
            self.predecessor = Some(controller);
        }
        self.heard.clear();
        self.killed.clear();
        self.processes.on_quorum();
        self.silent.clear();
        self.offline.clear();
        self.corrupt.clear();
        self.last_copies.clear();
        self.log_ends.clear();
        self.proposed_stores.clear();
        self.supported.clear();
        self.growth.clear();
        self.step_downs.clear();
        self.in_flight.clear();
        self.planned = None;
        self.begin_sessions(turn);
        turn.timers.disarm(&TimerId::Balance);
        balance::watch_all(turn);
        auto_moves::watch_all(turn);
    }

    /// The last proposal that is not committed yet.
    pub(crate) fn latest(&self) -> Option<ProposalId> {
        self.in_flight.back().map(|command| command.id)
    }

    /// True if a broker that is given work, and is to go on so, says that it is alive. It is answered at once: what is committed vouches for
    /// it, and if nothing more is for a while, it must not be taken for dead because its heartbeat waits here.
    pub(crate) fn only_lives(&self, image: &Image, request: &Control) -> bool {
        let Control::BrokerHeartbeat(request) = request else {
            return false;
        };
        let id = BrokerId(request.broker_id);
        !request.want_shut_down && image.is_alive(id) && self.planned(image).is_alive(id)
    }
}

fn plan(image: &mut Arc<Image>, command: &Command) {
    let next = MetaIndex(image.index.0 + 1);
    Arc::make_mut(image).apply_command(next, command);
}
