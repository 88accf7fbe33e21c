//! Disks that lose or change what was on stable storage: one at a time, and only while every log is whole elsewhere, for
//! nothing that was acknowledged is safe on one disk alone.

use std::path::Path;
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_io_sim::{clock, fault};
use madsim::runtime::{Handle, NodeHandle};

use super::corruption::{Damage, last_segments, log_directory};
use super::{Nemesis, STOP};
use crate::exclusions::Exclusion;
use crate::inside::membership;
use crate::library::cluster::Machine;
use crate::library::draw;
use crate::plan::Feature;
use crate::workload::table;
use crate::{audit, events, rest};

/// The longest that a node which was killed may have been heard of for the last time before it.
pub(super) const LAST_WORDS: Duration = Duration::from_millis(300);

/// How long somebody tries to have a broker forgotten: longer than any session.
const FORGOTTEN: Duration = Duration::from_secs(6);

/// How long an operator takes to react.
const OPERATOR: Duration = Duration::from_secs(3);

impl Nemesis<'_> {
    /// Damages what a node has on its disk while it is down, and lets it come back, fast or once others have noticed.
    /// Then all must become whole by itself.
    pub(super) async fn damage(&self, node: &Machine) {
        if !self.prepare_damage().await {
            return;
        }
        if self.plan.outlives_blackouts() && draw::percent(20) {
            self.damage_in_blackout(node).await;
        } else {
            self.damage_alone(node).await;
        }
        self.await_repair().await;
    }

    /// Ends all other faults. Returns true if every replica is in the ISR, so that one of them may lose data.
    pub(super) async fn prepare_damage(&self) -> bool {
        let all = self.all();
        self.rest();
        self.heal(&all).await;
        let settled = self.settled(&all).await;
        if let Err(why) = &settled {
            // Whether that is as it should be is asked when all faults are over.
            self.world.note(format_args!("no damage now: {why}"));
        }
        settled.is_ok() && self.restore_voters().await
    }

    /// Waits until the cluster has repaired itself.
    pub(super) async fn await_repair(&self) {
        if let Err(what) = self.settled(&self.all()).await {
            self.world.violate("settles", what);
        }
    }

    /// All go down at once, and one comes back without the last bytes of its logs: no recovery can tell that from torn writes.
    async fn damage_in_blackout(&self, node: &Machine) {
        self.world.note(format_args!(
            "blackout, and node {} loses its tails",
            node.id()
        ));
        self.deeds.borrow_mut().damages += 1;
        self.set_back.borrow_mut().insert(node.broker);
        self.cluster.nodes.iter().for_each(|node| self.crash(node));
        clock::sleep(LAST_WORDS).await;
        for (path, len) in last_segments(node.id()) {
            Damage::Truncate(path, len.saturating_sub(draw::within(1..500))).apply(node.id());
        }
        self.cluster.nodes.iter().for_each(Machine::restart);
    }

    /// The others go on meanwhile.
    async fn damage_alone(&self, node: &Machine) {
        let removals = membership::removals(node);
        let orderly = draw::percent(30);
        if orderly {
            if !node.terminate(STOP).await {
                return;
            }
        } else if draw::percent(50) {
            self.crash(node);
        } else {
            self.kill(node);
        }
        clock::sleep(LAST_WORDS).await;
        let is_needed = Exclusion::LossOfLastCopy.applies_if(self.is_needed(node).await);
        let forget_percent = if self.plan.has(Feature::VoterChanges) {
            30
        } else {
            15
        };
        let Some(damage) = Damage::draw(node.id(), forget_percent).filter(|_| !is_needed) else {
            return node.restart();
        };
        self.world
            .note(format_args!("node {}: {damage:?}", node.id()));
        self.deeds.borrow_mut().damages += 1;
        self.set_back.borrow_mut().insert(node.broker);
        let unreplayed = damage.unreplayed_directories(node.id());
        damage.apply(node.id());
        let latent = damage.latent(node.id(), &unreplayed);
        if draw::percent(20) {
            self.unregister(node).await;
        }
        clock::sleep(draw::ms(1..draw::pick(&[100, 5_000]))).await;
        node.restart();
        if damage.loses_raft_state() {
            return self.check_rejoins(node, removals).await;
        }
        let Some(path) = damage.path() else {
            return;
        };
        if !latent.is_empty() {
            events::expect_corruption(Some(node.id()));
            self.elect_and_read().await;
        }
        for (segment, prefix) in &latent {
            if self.plan.mends_rot() {
                self.is_mended(node, segment, prefix).await;
            } else if let Some(directory) = log_directory(segment) {
                self.remove_replica(node, &directory).await;
            }
        }
        match log_directory(path) {
            Some(directory) if path.ends_with("partition.metadata") => {
                self.remove_replica(node, &directory).await
            }
            None => self.replace_disk_if_refused(node).await,
            _ => {}
        }
        events::expect_corruption(None);
    }

    /// Returns leadership to the restarted node, without waiting for the controller's interval, and reads the old records.
    async fn elect_and_read(&self) {
        _ = self.settled(&self.all()).await;
        let mut client = rest::client(
            &self.world,
            "administrator".to_owned(),
            &self.all(),
            FORGOTTEN,
        );
        _ = self
            .asker()
            .spawn(async move {
                _ = client.elect_preferred().await;
                for topic in client.world.topics.clone().iter() {
                    client.topic = topic.clone();
                    for partition in 0..topic.partition_count() {
                        table::scan(&mut client.sibling(), partition).await;
                    }
                }
            })
            .await;
    }

    /// Follows the runbook for a corrupt replica that the node does not repair, after clients have had time to meet it.
    async fn remove_replica(&self, node: &Machine, directory: &Path) {
        for attempt in 1.. {
            if attempt > 5 {
                return self.world.violate(
                    "settles",
                    format!("{} stays the only ISR member", node.name),
                );
            }
            clock::sleep(OPERATOR * attempt).await;
            self.terminate(node).await;
            clock::sleep(LAST_WORDS).await;
            if !self.is_needed(node).await {
                break;
            }
            node.restart();
        }
        // The topic may have been deleted, or the replica moved.
        _ = fault::lose(node.id(), directory);
        events::cover(events::Kind::OperatorRepaired);
        node.restart();
    }

    /// A node may refuse to start with a corrupt file of its own. The runbook then replaces its disk.
    async fn replace_disk_if_refused(&self, node: &Machine) {
        clock::sleep(OPERATOR).await;
        if node.is_down() {
            Damage::Replace.apply(node.id());
            events::cover(events::Kind::OperatorRepaired);
            node.restart();
        }
    }

    /// Waits until a node has found what has rotted, which nobody tells it.
    async fn is_mended(&self, node: &Machine, path: &Path, rotten: &[u8]) {
        // A flip in a torn write can happen to restore the right byte, and the journal's replay then restores the others.
        let is_right = |other: &&Machine| {
            other.id() != node.id()
                && fault::content(other.id(), path).is_ok_and(|it| it.starts_with(rotten))
        };
        if self.all().iter().any(is_right) {
            return;
        }
        let mended = async {
            // Nothing is set aside unless all are in sync.
            self.settled(&self.all()).await?;
            rest::comes_about(async || match fault::content(node.id(), path) {
                Ok(now) if now.starts_with(rotten) => {
                    Err(format!("node {} keeps {path:?}", node.id()))
                }
                _ => Ok(()),
            })
            .await
        };
        if let Err(what) = mended.await {
            self.world.violate("mends", what);
        }
    }

    /// Somebody thinks that a node which is down will not come back, and tells the cluster so.
    async fn unregister(&self, node: &Machine) {
        let others = self.cluster.nodes.iter();
        let others: Vec<&Machine> = others.filter(|other| other.id() != node.id()).collect();
        let name = "administrator".to_owned();
        let mut client = rest::client(&self.world, name, &others, FORGOTTEN);
        let (id, world) = (node.broker, self.world.clone());
        audit::on_unregister(node.id());
        let asking = self.asker().spawn(async move {
            let ends = clock::mono() + FORGOTTEN;
            while clock::mono() < ends {
                // As long as it counts as alive that is refused.
                let code = client.unregister(id).await;
                world.note(format_args!("broker {id} is to be forgotten: {code:?}"));
                if code.is_ok_and(|code| code == ErrorCode::None.code()) {
                    return;
                }
                clock::sleep(Duration::from_millis(200)).await;
            }
        });
        asking.await.expect("no fault hits a client's machine");
    }

    /// Waits until all is whole.
    pub(super) async fn settled(&self, nodes: &[&Machine]) -> Result<(), String> {
        let settled = rest::settle(&self.world, &self.asker(), &self.plan, nodes).await;
        settled.map(|_| ())
    }

    /// True unless all others say that somebody else is in sync wherever `node` is: then what was acknowledged is there,
    /// too.
    pub(super) async fn is_needed(&self, node: &Machine) -> bool {
        let others = self.cluster.nodes.iter();
        let others: Vec<&Machine> = others.filter(|other| other.id() != node.id()).collect();
        let told = rest::placements(&self.world, &self.asker(), &others).await;
        told.iter().any(|told| {
            let mut placed = told
                .iter()
                .flat_map(|told| told.partitions.values().chain(told.transient.values()));
            told.is_none() || placed.any(|placed| placed.isr.iter().all(|&id| id == node.broker))
        })
    }

    /// A machine on which nobody runs.
    pub(super) fn asker(&self) -> NodeHandle {
        let id = *self.clients.first().expect("there are clients");
        Handle::current()
            .get_node(id)
            .expect("no fault hits a client's machine")
    }
}
