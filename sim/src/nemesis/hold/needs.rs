//! Decides which work has the nodes and links that it needs.
//!
//! A node is *healthy* if it runs, and its disk and its object store work. It is *silent* if no other node hears from it, so that it will be
//! fenced. A node that is neither, such as one with a hung disk, may rightly delay whatever counts on it.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::invariant::progress::{Need, Work, pending};
use highwater_core::{BrokerId, Node};
use highwater_io_sim::store;

use crate::inside;
use crate::library::cluster::{Machine, is_cut};
use crate::nemesis::Nemesis;

/// The nodes at one moment.
pub(super) struct Survey<'a> {
    nemesis: &'a Nemesis<'a>,
    /// The state of the healthy nodes.
    nodes: BTreeMap<BrokerId, Node>,
    /// The active controller, if it is healthy and linked with a majority of healthy voters.
    controller: Option<BrokerId>,
}

fn is_healthy(node: &Machine) -> bool {
    !node.is_down() && !node.is_paused() && node.has_healthy_disk() && !store::is_private(node.id())
}

fn are_linked(one: &Machine, other: &Machine) -> bool {
    !is_cut(one.id(), other.id()) && !is_cut(other.id(), one.id())
}

impl Nemesis<'_> {
    /// Looks at the healthy nodes that take a turn within `limit`.
    pub(super) async fn survey(&self, limit: Duration) -> Survey<'_> {
        let mut healthy = self.all();
        healthy.retain(|node| is_healthy(node));
        let mut seen = inside::look_within(&healthy, limit).await;
        let state = |node: &&Machine| Some((BrokerId(node.broker), seen.remove(&node.id())??));
        let nodes = BTreeMap::from_iter(healthy.iter().filter_map(state));
        let controller = healthy.iter().find(|node| {
            let linked = healthy.iter().filter(|other| are_linked(node, other));
            (nodes.get(&BrokerId(node.broker))).is_some_and(|it| it.status().is_controller)
                && self.is_majority(&Vec::from_iter(linked.copied()))
        });
        Survey {
            nemesis: self,
            nodes,
            controller: controller.map(|node| BrokerId(node.broker)),
        }
    }
}

impl Survey<'_> {
    fn machine(&self, id: BrokerId) -> &Machine {
        let machine = self.nemesis.cluster.broker(id.0);
        machine.expect("the metadata names nodes of the cluster")
    }

    fn is_silent(&self, node: &Machine) -> bool {
        let mut others = self.nemesis.all();
        others.retain(|other| other.id() != node.id());
        node.is_down()
            || node.is_paused()
            || !others.is_empty() && others.iter().all(|other| is_cut(node.id(), other.id()))
    }

    /// Returns true if the broker is healthy, and linked with the controller and with `peer`.
    fn is_available(&self, id: BrokerId, peer: BrokerId) -> bool {
        let is_linked = |other| are_linked(self.machine(id), self.machine(other));
        self.nodes.contains_key(&id) && self.controller.is_some_and(is_linked) && is_linked(peer)
    }

    pub(super) fn has_faults(&self) -> bool {
        let all = self.nemesis.all();
        !(all.iter()).all(|one| is_healthy(one) && all.iter().all(|it| are_linked(one, it)))
    }

    /// Returns the work of the quorum and the controller.
    pub(super) fn failover(&self) -> Vec<Work> {
        let work = |what| Work::new(what, []);
        let Some(controller) = self.controller else {
            let mut heard = self.nemesis.all();
            heard.retain(|node| !self.is_silent(node));
            let is_usable =
                |one: &&Machine| is_healthy(one) && heard.iter().all(|it| are_linked(one, it));
            let can_elect = heard.iter().all(is_usable) && self.nemesis.is_majority(&heard);
            return Vec::from_iter(can_elect.then(|| work("no controller is active".to_owned())));
        };
        let image = self.nodes[&controller].image();
        let is_available = |id: &BrokerId| self.is_available(*id, controller);
        let mut all = Vec::new();
        for machine in &self.nemesis.cluster.nodes[..self.nemesis.plan.brokers] {
            let id = BrokerId(machine.broker);
            match image.is_alive(id) {
                true if self.is_silent(machine) => all.push(format!("broker {id} is not fenced")),
                false if is_available(&id) => all.push(format!("broker {id} stays fenced")),
                _ => {}
            }
        }
        for (name, topic) in &image.topics {
            for (number, placed) in topic.partitions.iter().enumerate() {
                // After a crash, the last ISR member waits to be compared with the other replicas.
                if placed.leader.is_none() && placed.replicas.iter().all(is_available) {
                    all.push(format!("{name}-{number} has no leader"));
                }
            }
        }
        all.into_iter().map(work).collect()
    }

    /// Returns the work of the available brokers that has what it needs.
    pub(super) fn ready_work(&self) -> Vec<Work> {
        let Some(controller) = self.controller else {
            return Vec::new();
        };
        let mut all = Vec::new();
        for (&id, node) in self
            .nodes
            .iter()
            .filter(|it| self.is_available(*it.0, controller))
        {
            let index = node.image().index;
            let works = match index < self.nodes[&controller].image().index {
                true => vec![Work::new(format!("the metadata stays at {index:?}"), [])],
                false => pending(node),
            };
            for mut work in works {
                if work.needs.iter().all(|need| self.is_met(id, need)) {
                    work.what = format!("node {id}: {}", work.what);
                    all.push(work);
                }
            }
        }
        all
    }

    fn is_met(&self, by: BrokerId, need: &Need) -> bool {
        let (Need::Leader(topic, number) | Need::Commit(topic, number)) = need;
        let topic = self.nodes[&by].image().topics.get(topic);
        let Some((topic, placed)) =
            topic.and_then(|topic| Some((topic, topic.partitions.get(*number as usize)?)))
        else {
            // Nothing may wait for a deleted partition.
            return true;
        };
        let Some(leader) = placed.leader.filter(|id| self.is_available(*id, by)) else {
            return false;
        };
        let has_isr = placed.isr.iter().all(|id| self.is_available(*id, leader));
        if let Need::Leader(..) = need {
            // After all replicas have crashed, the leader admits no follower until it has compared its log with those of the ISR.
            let mut replicas = self.nodes[&leader].partitions();
            return has_isr
                || !replicas.any(|it| {
                    (it.topic_id, it.number) == (topic.id, *number) && it.is_unverified()
                });
        }
        let settings = self.nodes[&leader].topic_settings(topic.id);
        has_isr && settings.is_some_and(|it| placed.isr.len() >= it.min_insync_replicas)
    }
}
