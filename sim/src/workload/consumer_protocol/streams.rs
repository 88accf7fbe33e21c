//! Lets a member of the workload speak StreamsGroupHeartbeat (KIP-1071). The topology has one subtopology, which reads the workload's
//! topic, so the member's partitions are its active tasks.

use std::collections::BTreeSet;
use std::io;

use highwater_core::wire::generated::consumer_group_heartbeat_response::{
    Assignment, TopicPartitions,
};
use highwater_core::wire::generated::streams_group_heartbeat_request::{
    Subtopology, TaskIds, TopicInfo, Topology,
};
use highwater_core::wire::generated::{
    ConsumerGroupHeartbeatResponse, StreamsGroupHeartbeatRequest, streams_group_heartbeat_response,
};

use super::Process;
use crate::exclusions::Exclusion;
use crate::library::draw;
use crate::plan::Feature;
use crate::topic::Topic;

/// What a seed draws for a Streams group.
#[derive(Clone, Copy, Debug)]
pub(crate) struct StreamsPlan {
    /// The tasks have a changelog topic, which the coordinator creates.
    pub(super) is_stateful: bool,
    pub(super) standby_replicas: u32,
    pub(super) initial_delay_ms: u32,
    /// The number of consecutive slots that have the same process id.
    threads: u64,
}

impl StreamsPlan {
    pub(super) fn draw() -> Self {
        Self {
            is_stateful: draw::percent(70),
            standby_replicas: draw::pick(&[0, 1, 1, 2]),
            initial_delay_ms: draw::pick(&[0, 500]),
            threads: draw::pick(&[1, 2]),
        }
    }

    /// Sends a heartbeat that reports the `active` and `standby` tasks. The member takes on the response's standby tasks at once.
    pub(super) async fn heartbeat(
        self,
        process: &mut Process<'_>,
        member_epoch: i32,
        active: &BTreeSet<i32>,
        standby: &mut BTreeSet<i32>,
    ) -> io::Result<ConsumerGroupHeartbeatResponse> {
        if member_epoch == 0 {
            standby.clear();
        }
        let rows = |tasks: &BTreeSet<i32>| {
            let row = TaskIds {
                subtopology_id: "0".into(),
                partitions: tasks.iter().copied().collect(),
            };
            Some(Vec::from_iter((!tasks.is_empty()).then_some(row)))
        };
        let request = StreamsGroupHeartbeatRequest {
            group_id: process.me.group.clone(),
            member_id: process.me.id.clone(),
            member_epoch,
            instance_id: process.me.instance.clone(),
            process_id: Some(format!("process-{}", process.slot / self.threads).into()),
            rebalance_timeout_ms: process.me.rebalance_ms,
            topology: (member_epoch == 0).then(|| self.topology(&process.client.topic)),
            active_tasks: rows(active),
            standby_tasks: rows(standby),
            warmup_tasks: Some(Vec::new()),
            ..StreamsGroupHeartbeatRequest::default()
        };
        let response = process
            .holder
            .send(process.client.streams_heartbeat(&request))
            .await?;
        let numbers = |rows: Vec<streams_group_heartbeat_response::TaskIds>| {
            rows.into_iter().flat_map(|row| row.partitions)
        };
        if let Some(rows) = response.standby_tasks {
            *standby = numbers(rows).collect();
        }
        Ok(ConsumerGroupHeartbeatResponse {
            error_code: response.error_code,
            error_message: response.error_message,
            member_epoch: response.member_epoch,
            heartbeat_interval_ms: response.heartbeat_interval_ms,
            assignment: response.active_tasks.map(|rows| Assignment {
                topic_partitions: vec![TopicPartitions {
                    topic_id: process.client.topic_id(),
                    partitions: numbers(rows).collect(),
                }],
            }),
            ..ConsumerGroupHeartbeatResponse::default()
        })
    }

    fn topology(self, topic: &Topic) -> Topology {
        let is_stateful = self.is_stateful
            && !Exclusion::GrowthUnderStreamsState.applies_if(topic.has(Feature::Growing));
        let changelog = TopicInfo {
            name: "assigned-changelog".into(),
            ..TopicInfo::default()
        };
        let subtopology = Subtopology {
            subtopology_id: "0".into(),
            source_topics: vec![topic.name.clone()],
            state_changelog_topics: Vec::from_iter(is_stateful.then_some(changelog)),
            ..Subtopology::default()
        };
        Topology {
            epoch: 0,
            subtopologies: vec![subtopology],
        }
    }
}
