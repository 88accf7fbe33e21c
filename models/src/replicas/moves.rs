//! Reassignments. The first leaves a broker without a replica, and the second gives it one again. Or one adds followers to a partition
//! that has none.

use highwater_core::wire::Str;
use highwater_core::wire::generated::AlterPartitionReassignmentsRequest;
use highwater_core::wire::generated::alter_partition_reassignments_request::{
    ReassignablePartition, ReassignableTopic,
};
use highwater_core::{BrokerId, FlushPolicy};

use super::world::{CONTROLLERS, TOPIC, World, request_id};
use super::{BROKERS, Bounds};
use crate::disk::PowerCut;

impl World {
    /// See [`super::Begins::Growing`].
    pub(super) fn growing(bounds: Bounds, min_in_sync: usize) -> Self {
        let (leader, flush) = (BROKERS[0], FlushPolicy::Sync);
        let mut this = Self::with_replicas(&[leader], CONTROLLERS, bounds, min_in_sync, flush);
        this.moves += 1;
        this.cluster.links.slow_in_sync = true;
        this.send(leader);
        this.reassign(Some(BROKERS.map(|id| id.0).into()));
        for id in BROKERS {
            this.cluster.learn(id);
        }
        this.replicate_without_fsync_on(leader);
        this.cluster.crash(leader, PowerCut::default());
        this.observe();
        this
    }

    pub(super) fn is_moving(&self) -> bool {
        self.cluster.image().reassignments().next().is_some()
    }

    /// Returns the brokers that the partition can move off, and `None` if its reassignment can be cancelled.
    pub(super) fn possible_moves(&self) -> impl Iterator<Item = Option<BrokerId>> + '_ {
        // The two followers of the first leader are alike.
        let is_new = |id: &&BrokerId| self.left.moves < self.moves || **id != BROKERS[1];
        let replicas = self.partition().replicas.iter().filter(is_new);
        replicas
            .map(|id| Some(*id))
            .chain(self.is_moving().then_some(None))
    }

    pub(super) fn move_off(&mut self, leaving: Option<BrokerId>) {
        let replicas = leaving.map(|leaving| {
            BROKERS
                .iter()
                .filter(|id| **id != leaving)
                .map(|id| id.0)
                .collect()
        });
        self.reassign(replicas);
    }

    /// Starts a reassignment to `replicas`, or cancels the one in progress.
    fn reassign(&mut self, replicas: Option<Vec<i32>>) {
        let partitions = vec![ReassignablePartition {
            partition_index: 0,
            replicas,
        }];
        let request = AlterPartitionReassignmentsRequest {
            topics: vec![ReassignableTopic {
                name: Str::from_static(TOPIC),
                partitions,
            }],
            ..AlterPartitionReassignmentsRequest::default()
        };
        let (controller, id) = (self.cluster.controller(), request_id(u64::MAX / 2));
        self.cluster.send(controller, id, 1, request.into());
        self.cluster.hang_up(controller, id.conn);
    }

    /// Returns true if the first leader was removed, was added again, and now has an acknowledged batch.
    pub(super) fn has_moved_back(&self) -> bool {
        let partition = self.partition();
        let is_back = partition.replicas.len() == 2
            && partition.isr.contains(&BROKERS[0])
            && partition.leader != Some(BROKERS[0]);
        is_back
            && self.left.moves == 0
            && !self.acked.is_empty()
            && !self.content(BROKERS[0]).is_empty()
    }
}
