//! Consumers, who remember what they were told. What they have read may never have been acknowledged to anybody.

use std::collections::BTreeSet;

use highwater_core::Offset;
use highwater_core::api::{Body, Reply, Response};
use highwater_core::wire::Str;
use highwater_core::wire::generated::ListOffsetsRequest;
use highwater_core::wire::generated::list_offsets_request::{
    ListOffsetsPartition, ListOffsetsTopic,
};

use super::world::{TOPIC, World, request_id};

/// Asks where the log ends for consumers.
fn latest() -> Body {
    let partition = ListOffsetsPartition {
        timestamp: -1,
        ..ListOffsetsPartition::default()
    };
    let topic = ListOffsetsTopic {
        name: Str::from_static(TOPIC),
        partitions: vec![partition],
    };
    Body::ListOffsets(ListOffsetsRequest {
        replica_id: -1,
        topics: vec![topic],
        ..ListOffsetsRequest::default()
    })
}

impl World {
    /// Somebody reads what is new, whoever serves it.
    pub(super) fn consume(&mut self) {
        let known = self.read.len() as Offset;
        let serving = self
            .replicas()
            .filter(|(_, partition)| partition.serving().is_some());
        let furthest = serving.map(|(id, partition)| (partition.hw(), id)).max();
        if let Some((hw, id)) = furthest.filter(|(hw, _)| *hw > known) {
            let content = self.content(id);
            let new = content.range(known..hw).map(|(_, (_, number))| number);
            self.read.extend(new);
        }
    }

    /// The leader has all that was read, where it was.
    pub(super) fn reads_stay(&self) -> bool {
        self.leader_has((0..).zip(self.read.iter().copied()))
    }

    /// No batch is read twice, however often it was sent.
    pub(super) fn reads_once(&self) -> bool {
        let once: BTreeSet<&u64> = self.read.iter().collect();
        once.len() == self.read.len()
    }

    /// The leader names no end that lies below what was read (KIP-207). Only one that knows of less could.
    pub(super) fn ends_stay(&self) -> bool {
        let read = self.read.len() as Offset;
        let leader = self.leader();
        let mut behind = self
            .replicas()
            .filter(|(_, partition)| partition.hw() < read);
        let Some((leader, _)) = behind.find(|(id, _)| Some(*id) == leader) else {
            return true;
        };
        let mut rig = self.cluster.rig(leader).clone();
        let asked = request_id(self.sent);
        rig.send(asked, 5, latest());
        let Some(Reply::Body(Response::ListOffsets(response))) = rig.responses.remove(&asked)
        else {
            return false;
        };
        let row = &response.topics[0].partitions[0];
        row.error_code != 0 || row.offset >= read
    }
}
