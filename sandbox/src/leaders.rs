//! Moves partition leaders, and thereby coordinators.
//!
//! ElectLeaders can only elect the preferred replica, and Highwater has no partition reassignment. So the sandbox sends the controller
//! a BrokerHeartbeat on behalf of the leader, which reports the leader's replica as offline. The controller removes that replica from
//! the ISR and elects another in-sync replica, as in a controlled shutdown. The old leader becomes a follower and rejoins the ISR.

use std::collections::BTreeMap;

use highwater_core::metadata::{Image, PartitionImage};
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::BrokerHeartbeatRequest;
use highwater_core::wire::generated::broker_heartbeat_request::OfflineTopic;
use highwater_core::{BrokerId, Epoch};

use crate::NodeId;
use crate::admin::Coordinator;
use crate::cluster::Cluster;
use crate::error::{Error, Result};
use crate::view::{Check, View};

/// A partition whose leader is to change, with the leader epoch that has to end.
struct Move {
    topic: Uuid,
    partition: i32,
    epoch: Epoch,
}

impl Cluster {
    pub(crate) fn leader(&self, topic: &str, partition: i32) -> Result<NodeId> {
        let leader = self.view()?.partition(topic, partition)?.leader;
        leader.map(|id| id.0).ok_or_else(|| {
            Error::InvalidState(format!(
                "{topic}-{partition} has no leader: all of its in-sync replicas are unavailable"
            ))
        })
    }

    /// Moves one leader, and returns the new one.
    pub(crate) fn move_leader(&self, topic: &str, partition: i32) -> Result<NodeId> {
        self.leader(topic, partition)?;
        self.wait_until_stable()?;
        let view = self.view()?;
        let image = view.partition(topic, partition)?;
        if !can_move(image, &view.majority()) {
            return Err(Error::InvalidState(format!(
                "cannot move the leader of {topic}-{partition}: that needs a reachable leader and a second reachable in-sync replica"
            )));
        }
        self.perform(&[Move {
            topic: view.topic(topic)?.id,
            partition,
            epoch: image.leader_epoch,
        }])?;
        self.leader(topic, partition)
    }

    /// Moves the leaders of the internal topics, or those of all other topics. Skips partitions whose leader cannot move.
    pub(crate) fn move_all_leaders(&self, of_internal_topics: bool) -> Result<()> {
        self.wait_until_stable()?;
        let view = self.view()?;
        let majority = view.majority();
        let internal = [Coordinator::Group, Coordinator::Transaction].map(Coordinator::topic);
        let mut moves = Vec::new();
        for (name, topic) in &view.image()?.topics {
            for (partition, image) in (0..).zip(&topic.partitions) {
                if internal.contains(name) == of_internal_topics && can_move(image, &majority) {
                    moves.push(Move {
                        topic: topic.id,
                        partition,
                        epoch: image.leader_epoch,
                    });
                }
            }
        }
        self.perform(&moves)
    }

    fn perform(&self, moves: &[Move]) -> Result<()> {
        self.wait_for("the election of new leaders", |view| {
            view.require_quorum()?;
            Ok(self.request_moves(view, moves))
        })?;
        self.wait_until_stable()
    }

    /// Requests the moves that have not happened yet. Succeeds if there are none.
    fn request_moves(&self, view: &View, moves: &[Move]) -> Check {
        let (_, controller) = view.controller()?;
        let remaining = by_leader(&controller.image, moves);
        if remaining.is_empty() {
            return Ok(());
        }
        let majority = view.majority();
        // A heartbeat for a node that was killed or cut off meanwhile would keep the controller from fencing it.
        for (leader, offline_logs) in remaining
            .into_iter()
            .filter(|(id, _)| majority.contains(&id.0))
        {
            let request = BrokerHeartbeatRequest {
                broker_id: leader.0,
                broker_epoch: controller.image.broker_epoch(leader).unwrap_or(-1),
                current_metadata_offset: view.running[&leader.0].image.index.0.cast_signed(),
                offline_logs,
                ..BrokerHeartbeatRequest::default()
            };
            self.request(controller.brokers_address, request, 2)?;
        }
        Err("the controller has not elected them".to_owned())
    }
}

fn can_move(partition: &PartitionImage, majority: &[NodeId]) -> bool {
    let is_reachable = |id: &BrokerId| majority.contains(&id.0);
    partition.leader.as_ref().is_some_and(is_reachable)
        && partition.isr.iter().filter(|id| is_reachable(id)).count() > 1
}

/// Groups the partitions that still have their old leader by that leader.
fn by_leader(image: &Image, moves: &[Move]) -> BTreeMap<BrokerId, Vec<OfflineTopic>> {
    let mut remaining = BTreeMap::<_, Vec<_>>::new();
    for one in moves {
        let partition = image.partition(one.topic, one.partition);
        let unmoved = partition.filter(|partition| partition.leader_epoch == one.epoch);
        if let Some(leader) = unmoved.and_then(|partition| partition.leader) {
            remaining.entry(leader).or_default().push(OfflineTopic {
                topic_id: one.topic,
                partitions: vec![one.partition],
                ..OfflineTopic::default()
            });
        }
    }
    remaining
}
