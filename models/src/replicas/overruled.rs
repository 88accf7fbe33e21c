//! Elections in which records are lost: nobody is left who is in sync, and an administrator has another lead.

use highwater_core::replica::Partition;
use highwater_core::wire::Str;
use highwater_core::wire::generated::ElectLeadersRequest;
use highwater_core::wire::generated::elect_leaders_request::TopicPartitions;
use highwater_core::{BrokerId, FlushPolicy, Offset, TimerId};

use super::world::{FOLDER, TOPIC, World, request_id};
use super::{BROKERS, Bounds};
use crate::disk::{LogDisk, PowerCut};

impl World {
    /// See [`super::Begins::Bereft`].
    pub(super) fn bereft(bounds: Bounds, min_in_sync: usize) -> Self {
        let mut this = Self::new(bounds, min_in_sync, FlushPolicy::Sync);
        let [leader, others @ ..] = BROKERS;
        let controller = this.cluster.controller();
        this.send(leader);
        this.settle();
        for id in others {
            this.cluster.crash(id, PowerCut::default());
            this.cluster.fire(controller, TimerId::BrokerSession(id));
        }
        this.settle();
        this.send(leader);
        this.settle();
        this.cluster.crash(leader, PowerCut::default());
        let session = TimerId::BrokerSession(leader);
        this.cluster.fire(controller, session);
        for id in others {
            this.cluster.start(id);
        }
        this.settle();
        this
    }

    fn settle(&mut self) {
        self.cluster.settle();
        self.observe();
    }

    /// Nobody leads, and whoever was in sync is down: an administrator may have another lead.
    pub(super) fn nobody_is_left(&self) -> bool {
        let partition = self.partition();
        let is_down = |id: &BrokerId| self.cluster.rig(*id).node.is_none();
        partition.leader.is_none() && partition.isr.iter().all(is_down)
    }

    /// An administrator does so. What was acknowledged and what was read counts from then on as far as the new leader has it.
    pub(super) fn overrule(&mut self) {
        // The controller waits for the heartbeats that report the logs.
        for id in BROKERS {
            let node = self.cluster.rig(id).node.as_ref();
            if node.is_some_and(|node| node.due(&TimerId::Heartbeat).is_some()) {
                self.cluster.fire(id, TimerId::Heartbeat);
            }
        }
        let request = ElectLeadersRequest {
            election_type: 1,
            topic_partitions: Some(vec![TopicPartitions {
                topic: Str::from_static(TOPIC),
                partitions: vec![0],
                ..TopicPartitions::default()
            }]),
            timeout_ms: 1000,
            ..ElectLeadersRequest::default()
        };
        let (controller, id) = (self.cluster.controller(), request_id(u64::MAX / 2));
        self.cluster.send(controller, id, 2, request.into());
        self.cluster.hang_up(controller, id.conn);
        let Some(leader) = self.partition().leader else {
            return;
        };
        let disk = self.cluster.rig(leader).disk(FOLDER);
        let synced = disk.map_or(0, LogDisk::synced);
        let content = self.content(leader);
        let has = |offset: Offset, number: u64| {
            offset < synced
                && content
                    .get(&offset)
                    .is_some_and(|(_, there)| *there == number)
        };
        self.acked.retain(|number, offset| has(*offset, *number));
        let kept = (0..)
            .zip(&self.read)
            .take_while(|(at, number)| has(*at, **number));
        self.read.truncate(kept.count());
        self.best &= self.is_worth_it(leader);
    }

    /// It has something, or nobody does.
    fn is_worth_it(&self, leader: BrokerId) -> bool {
        let end = |partition: &Partition| partition.log().map_or(0, |log| log.end());
        let mut replicas = self.replicas();
        replicas.all(|(id, partition)| id != leader || end(partition) > 0)
            || self.replicas().all(|(_, partition)| end(partition) == 0)
    }

    /// Nobody was elected who has nothing, while another has something.
    pub(super) fn the_best_was_elected(&self) -> bool {
        self.best
    }

    pub(super) fn is_overruled(&self) -> bool {
        self.left.overrules < self.overrules
    }
}
