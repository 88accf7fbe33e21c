//! What a member of the model adds when its group is a Streams group (KIP-1071).
//!
//! Each topic is a stateful subtopology with one task, so a topic id also stands for a task. The member's partitions are its active tasks.

use std::collections::BTreeSet;

use highwater_core::api::Body;
use highwater_core::wire::generated::consumer_group_heartbeat_response::{
    Assignment, TopicPartitions,
};
use highwater_core::wire::generated::streams_group_heartbeat_request::{
    Subtopology, TaskIds, TopicInfo, Topology,
};
use highwater_core::wire::generated::{
    ConsumerGroupHeartbeatResponse, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    streams_group_heartbeat_response,
};
use highwater_core::wire::{Str, Uuid};

use super::client::Client;
use super::world::{GROUP, TOPICS};

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Thread {
    /// The ids of [`TOPICS`].
    topics: [Uuid; 2],
    pub(super) process: &'static str,
    /// The standby tasks in the coordinator's latest assignment.
    pub(super) assigned: BTreeSet<Uuid>,
    /// The standby tasks that it runs. They include tasks that it has yet to revoke.
    pub(super) owned: BTreeSet<Uuid>,
}

impl Thread {
    pub(super) fn new(topics: [Uuid; 2], process: &'static str) -> Self {
        Self {
            topics,
            process,
            assigned: BTreeSet::new(),
            owned: BTreeSet::new(),
        }
    }

    /// Returns a thread without tasks in `process`.
    pub(super) fn restarted_in(&self, process: &'static str) -> Self {
        Self::new(self.topics, process)
    }

    pub(super) fn heartbeat(&self, client: &Client, member_epoch: i32) -> Body {
        let rows = |tasks: &BTreeSet<Uuid>| {
            let all = TOPICS.into_iter().zip(self.topics);
            let rows = all.filter(|(_, id)| tasks.contains(id));
            let rows = rows.map(|(name, _)| TaskIds {
                subtopology_id: Str::from_static(name),
                partitions: vec![0],
            });
            Some(rows.collect())
        };
        Body::StreamsGroupHeartbeat(Box::new(StreamsGroupHeartbeatRequest {
            group_id: GROUP,
            member_id: client.id.clone(),
            member_epoch,
            instance_id: client.instance.clone(),
            process_id: Some(Str::from_static(self.process)),
            rebalance_timeout_ms: 10_000,
            topology: (member_epoch == 0).then(topology),
            active_tasks: rows(&client.owned),
            standby_tasks: rows(&self.owned),
            warmup_tasks: Some(Vec::new()),
            ..StreamsGroupHeartbeatRequest::default()
        }))
    }

    /// Takes on the standby tasks of a response, and returns the rest in the form of a consumer's response.
    fn on_response(
        &mut self,
        response: StreamsGroupHeartbeatResponse,
    ) -> ConsumerGroupHeartbeatResponse {
        let topics = self.topics;
        let ids = |rows: Vec<streams_group_heartbeat_response::TaskIds>| {
            let all = TOPICS.into_iter().zip(topics);
            let named =
                all.filter(move |(name, _)| rows.iter().any(|row| row.subtopology_id == *name));
            named.map(|(_, id)| id)
        };
        if let Some(rows) = response.standby_tasks {
            self.assigned = ids(rows).collect();
        }
        let partition = |topic_id| TopicPartitions {
            topic_id,
            partitions: vec![0],
        };
        ConsumerGroupHeartbeatResponse {
            error_code: response.error_code,
            member_epoch: response.member_epoch,
            assignment: response.active_tasks.map(|rows| Assignment {
                topic_partitions: ids(rows).map(partition).collect(),
            }),
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }
}

impl Client {
    pub(super) fn on_streams_response(&mut self, response: StreamsGroupHeartbeatResponse) {
        let Some(mut thread) = self.thread.take() else {
            return;
        };
        self.on_response(thread.on_response(response));
        // A task that is still active becomes a standby only when it is revoked.
        thread.owned = &(&thread.owned | &thread.assigned) - &self.owned;
        self.thread = Some(match self.epoch {
            0 => thread.restarted_in(thread.process),
            _ => thread,
        });
    }

    /// Returns true if both clients are threads of one process, and run the same task in any role.
    pub(super) fn shares_a_task_with(&self, other: &Self) -> bool {
        let threads = self.thread.as_ref().zip(other.thread.as_ref());
        threads.is_some_and(|(a, b)| {
            a.process == b.process
                && !(&self.owned | &a.owned).is_disjoint(&(&other.owned | &b.owned))
        })
    }
}

/// Each topic is its own changelog, as for a table that is read from it.
fn topology() -> Topology {
    let subtopologies = TOPICS.map(Str::from_static).map(|name| Subtopology {
        subtopology_id: name.clone(),
        source_topics: vec![name.clone()],
        state_changelog_topics: vec![TopicInfo {
            name,
            ..TopicInfo::default()
        }],
        ..Subtopology::default()
    });
    Topology {
        epoch: 0,
        subtopologies: subtopologies.into(),
    }
}
