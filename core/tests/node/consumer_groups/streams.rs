//! Streams groups of KIP-1071 on a single node. They share the helpers of consumer groups.

mod admin;
mod members;
mod topics;

use highwater_core::wire::generated::streams_group_describe_response::DescribedGroup;
use highwater_core::wire::generated::streams_group_heartbeat_request::{
    Subtopology, TaskIds, TopicInfo, Topology,
};
use highwater_core::wire::generated::{
    StreamsGroupDescribeRequest, StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    streams_group_heartbeat_response,
};

use super::*;

const CHANGELOG: &str = "g-changelog";

/// Returns a coordinator without an initial delay, on which the topics of [`Thread::new`] exist.
fn ready(standbys: u32) -> Alone {
    let mut alone = coordinator_with(|config| {
        config.streams_groups.initial_rebalance_delay_ms = 0;
        config.streams_groups.num_standby_replicas = standbys;
        config.keeps_offsets = false;
    });
    alone.create_topic(CHANGELOG, 4, 1);
    alone
}

/// A stream thread. It takes on each assignment at once, and confirms that with its next heartbeat.
#[derive(Clone, Debug)]
struct Thread {
    /// Its next heartbeat, with all fields.
    request: StreamsGroupHeartbeatRequest,
}

/// The partition numbers of active tasks, and of standby tasks.
type Owned = (Vec<i32>, Vec<i32>);

impl Thread {
    /// Returns a thread of an application with one stateful subtopology. The first letter of `id` is its process.
    fn new(id: &str) -> Self {
        let subtopology = Subtopology {
            subtopology_id: "0".into(),
            source_topics: vec![TOPIC.into()],
            state_changelog_topics: vec![TopicInfo {
                name: CHANGELOG.into(),
                ..TopicInfo::default()
            }],
            ..Subtopology::default()
        };
        let request = StreamsGroupHeartbeatRequest {
            group_id: GROUP,
            member_id: id.into(),
            process_id: Some(id[..1].into()),
            rebalance_timeout_ms: 10_000,
            topology: Some(Topology {
                epoch: 0,
                subtopologies: vec![subtopology],
            }),
            active_tasks: Some(Vec::new()),
            standby_tasks: Some(Vec::new()),
            warmup_tasks: Some(Vec::new()),
            ..StreamsGroupHeartbeatRequest::default()
        };
        Self { request }
    }

    fn with(mut self, change: impl FnOnce(&mut StreamsGroupHeartbeatRequest)) -> Self {
        change(&mut self.request);
        self
    }

    fn with_topology(self, change: impl FnOnce(&mut Topology)) -> Self {
        self.with(|request| change(request.topology.as_mut().expect("a join")))
    }

    fn epoch(&self) -> i32 {
        self.request.member_epoch
    }

    /// Sends a heartbeat, and ignores the response, as if it were lost.
    fn send(&self, alone: &mut Alone) -> StreamsGroupHeartbeatResponse {
        call!(alone, StreamsGroupHeartbeat, 1, self.request.clone().into())
    }

    fn error(&self, alone: &mut Alone) -> ErrorCode {
        code(self.send(alone).error_code)
    }

    /// Sends a heartbeat that must succeed, and acts on the response.
    fn exchange(&mut self, alone: &mut Alone) -> StreamsGroupHeartbeatResponse {
        let response = self.send(alone);
        assert_eq!(response.error_code, 0, "{response:?}");
        let owned = |rows: &Option<Vec<streams_group_heartbeat_response::TaskIds>>| {
            let rows = rows.iter().flatten().map(|row| TaskIds {
                subtopology_id: row.subtopology_id.clone(),
                partitions: row.partitions.clone(),
            });
            Some(rows.collect())
        };
        self.request.topology = None;
        self.request.member_epoch = response.member_epoch;
        self.request.endpoint_information_epoch = response.endpoint_information_epoch;
        self.request.active_tasks = owned(&response.active_tasks);
        self.request.standby_tasks = owned(&response.standby_tasks);
        response
    }

    fn beat(&mut self, alone: &mut Alone) -> Owned {
        self.exchange(alone);
        let numbers = |rows: &Option<Vec<TaskIds>>| {
            let rows = rows.iter().flatten();
            rows.flat_map(|row| row.partitions.clone()).collect()
        };
        let request = &self.request;
        (
            numbers(&request.active_tasks),
            numbers(&request.standby_tasks),
        )
    }

    fn active(&mut self, alone: &mut Alone) -> Vec<i32> {
        self.beat(alone).0
    }

    /// Sends a heartbeat, and returns the codes of its statuses.
    fn statuses(&mut self, alone: &mut Alone) -> Vec<i8> {
        let statuses = self.exchange(alone).status.into_iter().flatten();
        statuses.map(|status| status.status_code).collect()
    }

    fn leave(self, alone: &mut Alone, epoch: i32) {
        let leaving = self.with(|request| request.member_epoch = epoch);
        let response = leaving.send(alone);
        assert_eq!((response.error_code, response.member_epoch), (0, epoch));
    }
}

/// Returns two threads with the active tasks 0 and 1, and 2 and 3.
fn two(alone: &mut Alone, mut a: Thread, mut b: Thread) -> (Thread, Thread) {
    assert_eq!(a.active(alone), [0, 1, 2, 3]);
    b.beat(alone);
    a.beat(alone);
    assert_eq!((a.active(alone), b.active(alone)), (vec![0, 1], vec![2, 3]));
    (a, b)
}

fn described(alone: &mut Alone) -> DescribedGroup {
    let request = StreamsGroupDescribeRequest {
        group_ids: vec![GROUP],
        ..StreamsGroupDescribeRequest::default()
    };
    call!(alone, StreamsGroupDescribe, 1, request)
        .groups
        .remove(0)
}
