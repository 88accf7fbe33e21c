//! The state of the failover model, its steps and its checks.

use highwater_core::replica::Partition;
use highwater_core::{BrokerId, Config, ConnId, Node, ReqId, TimerId};

use super::{BROKERS, Bounds, FIRST};
use crate::cluster::Cluster;
use crate::disk::PowerCut;
use crate::links::{FETCH, Link, WRITE_TXN_MARKERS};
use crate::rig::Rig;
use crate::transactions::client::{Client, Doing};
use crate::transactions::history::{History, Leaders};
use crate::transactions::{OFFSETS, TOPICS, TRANSACTION_STATE, ends};

const CONTROLLER: BrokerId = BrokerId(9);

/// The producer has one request in flight at a time.
const REQUEST: ReqId = ReqId {
    conn: ConnId(1),
    seq: 0,
};

/// How often the timers of transactions fire before a state counts as stuck.
const ROUNDS: usize = 6;

/// Steps that may follow at once from one action before the brokers count as spinning.
const MAX_STEPS: usize = 200;

/// The brokers, the producer and the consumer.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct World {
    pub(super) cluster: Cluster,
    client: Client,
    /// The broker whose response the producer waits for.
    awaited: Option<BrokerId>,
    pub(super) history: History,
    pub(super) left: Bounds,
}

fn config(id: BrokerId) -> Config {
    Config {
        offsets_partitions: 1,
        transactions_partitions: 1,
        min_insync_replicas: 2,
        ..Config::new(id, "h", 1)
    }
}

/// Returns the leader that the controller has chosen.
fn leader_of(cluster: &Cluster, topic: &str) -> BrokerId {
    let topic = cluster.image().topics.get(topic);
    let leader = topic.and_then(|topic| topic.partitions[0].leader);
    leader.expect("every partition of this model keeps a leader")
}

impl Leaders for Cluster {
    fn leader(&self, topic: &str) -> &Rig {
        self.rig(leader_of(self, topic))
    }
}

impl World {
    /// Returns a cluster in which the producer already has its id and epoch.
    pub(super) fn new(bounds: Bounds, modern: bool) -> Self {
        let mut cluster = Cluster::new(&BROKERS, &[CONTROLLER], config);
        cluster.create_topic(TRANSACTION_STATE, &BROKERS);
        let [first, second, third] = BROKERS;
        cluster.create_topic(OFFSETS, &[third, second, first]);
        cluster.create_topic(TOPICS[0], &[third, second, first]);
        cluster.create_topic(TOPICS[1], &[second, third, first]);
        let mut world = Self {
            cluster,
            client: Client::new(modern),
            awaited: None,
            history: History::default(),
            left: bounds,
        };
        world.observe();
        world.send(FIRST);
        world.deliver_all();
        assert_eq!(world.client.doing, Doing::Idle, "InitProducerId failed");
        world
    }

    pub(super) fn has_failed_over(&self) -> bool {
        leader_of(&self.cluster, TRANSACTION_STATE) != FIRST
    }

    /// Returns the brokers to which the producer may send its next request. A deposed coordinator is among them until it learns of that.
    pub(super) fn destinations(&self) -> impl Iterator<Item = BrokerId> + '_ {
        let mut next = self.client.clone();
        if next.doing == Doing::Idle && self.left.transactions > 0 {
            next.begin(0);
        }
        let has_request = !next.waits && !matches!(next.doing, Doing::Idle | Doing::Gone);
        BROKERS.into_iter().filter(move |id| {
            let replica = self.cluster.rig(*id).partition(next.destination());
            has_request && replica.and_then(Partition::serving).is_some()
        })
    }

    /// Sends the producer's next request, which may begin a transaction.
    pub(super) fn send(&mut self, to: BrokerId) {
        if self.client.doing == Doing::Idle {
            self.left.transactions -= 1;
            self.history.begin(&mut self.client);
        }
        if let Some((version, body)) = self.history.request(&mut self.client) {
            self.awaited = Some(to);
            self.cluster.send(to, REQUEST, version, body);
        }
    }

    pub(super) fn may_abort(&self) -> bool {
        self.left.aborts > 0 && self.client.doing == Doing::Ending(true)
    }

    /// Aborts the transaction. Returns false if the producer has already asked to commit it.
    pub(super) fn abort(&mut self, to: BrokerId) -> bool {
        if !self.client.abort() {
            return false;
        }
        self.left.aborts -= 1;
        self.send(to);
        true
    }

    pub(super) fn fail_over(&mut self) {
        if self.left.crashes {
            self.cluster.crash(FIRST, PowerCut::default());
            if self.awaited.take_if(|id| *id == FIRST).is_some() {
                self.client.lose();
            }
        }
        self.cluster.fire(CONTROLLER, TimerId::BrokerSession(FIRST));
    }

    /// Returns true if the response on a link is an action of the model: a marker's, or a fetch that brings a follower records of the
    /// first coordinator.
    fn takes_a_step(&self, link: Link) -> bool {
        let end = |id| {
            Some(
                self.cluster
                    .rig(id)
                    .partition(TRANSACTION_STATE)?
                    .log()?
                    .end(),
            )
        };
        link.2 != FETCH || (link.1 == FIRST && !self.has_failed_over() && end(link.0) < end(link.1))
    }

    /// Runs all that needs no action, gives the producer its response, and lets the consumer read.
    pub(super) fn observe(&mut self) {
        if (0..MAX_STEPS).all(|_| self.step_at_once()) {
            self.cluster.spins = true;
        }
        let response = self
            .awaited
            .and_then(|id| self.cluster.take_response(id, REQUEST));
        if response.is_some() {
            self.awaited = None;
            self.history.respond(&mut self.client, response);
        }
        self.history.consume(&self.cluster);
    }

    /// Takes one step that is no action of the model. Returns false if there is none.
    fn step_at_once(&mut self) -> bool {
        let may_lag = |id: &BrokerId| *id == FIRST && self.has_failed_over();
        let behind = self.cluster.behind().find(|id| !may_lag(id));
        let loading = self
            .cluster
            .rigs()
            .find(|(_, rig)| rig.reads().next().is_some());
        let unflushed = self.cluster.unflushed().next();
        let answered = self
            .cluster
            .links
            .answered()
            .find(|link| !self.takes_a_step(*link));
        if let Some(id) = behind {
            self.cluster.learn(id);
        } else if let Some((id, _)) = loading {
            self.cluster.read(id);
        } else if let Some(id) = unflushed {
            self.cluster.flush(id);
        } else if let Some(link) = answered {
            self.cluster.deliver_answers(link);
        } else {
            return false;
        }
        true
    }

    /// Delivers all metadata, requests and responses, except the requests of broken connections.
    fn deliver_all(&mut self) {
        self.cluster.spins |= !self.cluster.comes_to_rest();
        self.observe();
    }

    pub(super) fn is_right(&self) -> bool {
        self.history.is_right(&self.cluster) && self.history.is_stable(&self.cluster)
    }

    pub(super) fn is_sound(&self) -> bool {
        let is_sound = |(_, rig): (BrokerId, &Rig)| rig.is_sound() && !rig.refused;
        !self.cluster.spins && self.cluster.rigs().all(is_sound)
    }

    /// Returns true if all transactions end once the producer falls silent. The requests of broken connections never arrive, and a
    /// coordinator that has crashed stays down.
    pub(super) fn settles(&self) -> bool {
        let mut world = self.clone();
        for _ in 0..ROUNDS {
            world.deliver_all();
            if world.cluster.has_ended() {
                return world.is_right() && world.is_sound();
            }
            let coordinator = leader_of(&world.cluster, TRANSACTION_STATE);
            let armed = world
                .cluster
                .rig(coordinator)
                .node
                .iter()
                .flat_map(Node::armed);
            for timer in armed.filter(ends).collect::<Vec<_>>() {
                world.cluster.fire(coordinator, timer);
            }
        }
        false
    }

    /// Returns true if the last marker in `a`, whose leader never coordinates, is from the second coordinator.
    pub(super) fn has_remote_marker_of_successor(&self) -> bool {
        let log = self.cluster.partition(TOPICS[0]).and_then(Partition::log);
        let marker = log.and_then(|log| log.producers.marked(self.client.producer_id()));
        marker.is_some_and(|marker| marker.coordinator_epoch > 0)
    }

    /// Returns true if the first coordinator's marker is still on its way to `a`, where the second coordinator has ended that transaction
    /// and the producer has begun the next.
    pub(super) fn is_stale_marker_in_flight(&self) -> bool {
        let links = &self.cluster.links;
        let link = (
            FIRST,
            leader_of(&self.cluster, TOPICS[0]),
            WRITE_TXN_MARKERS,
        );
        let partition = self.cluster.partition(TOPICS[0]);
        (links.is_pending(link) || links.late().contains(&link))
            && self.has_remote_marker_of_successor()
            && partition.is_some_and(|partition| partition.stable() < partition.hw())
    }

    pub(super) fn has_first_truncated(&self) -> bool {
        let replica = self.cluster.rig(FIRST).partition(TRANSACTION_STATE);
        replica
            .and_then(Partition::log)
            .is_some_and(|log| log.generation().0 > 0)
    }
}
