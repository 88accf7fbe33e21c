//! Consumer groups of KIP-848 on a single node. `Alone` also checks after each input that the log says what the coordinator knows.

use std::time::Duration;

use highwater_core::api::{Body, Reply, Response};
use highwater_core::wire::Str;
use highwater_core::wire::generated::consumer_group_describe_response::DescribedGroup;
use highwater_core::wire::generated::consumer_group_heartbeat_request::TopicPartitions;
use highwater_core::wire::generated::{
    ConsumerGroupDescribeRequest, ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    FindCoordinatorRequest,
};
use highwater_core::{Config, ErrorCode, TimerId};

use crate::alone::Alone;

/// Sends a request, and returns the body of its response.
macro_rules! call {
    ($alone:expr, $api:ident, $version:expr, $request:expr) => {
        match $alone.ask($version, Body::$api($request)) {
            Reply::Body(Response::$api(response)) => response,
            other => panic!("{other:?}"),
        }
    };
}

mod admin;
mod members;
mod migration;
mod offsets;
mod streams;

const GROUP: Str = Str::from_static("g");
const TOPIC: &str = "four";

fn coordinator() -> Alone {
    coordinator_with(|_| {})
}

/// Returns a node with a ready coordinator and a topic of four partitions.
fn coordinator_with(change: impl FnOnce(&mut Config)) -> Alone {
    let mut alone = Alone::with(|config| {
        config.offsets_partitions = 1;
        config.group_initial_rebalance_delay_ms = 0;
        change(config);
    });
    alone.create_topic(TOPIC, 4, 1);
    let find = FindCoordinatorRequest {
        key: GROUP,
        ..FindCoordinatorRequest::default()
    };
    alone.ask(1, Body::FindCoordinator(find));
    alone
}

fn code(code: i16) -> ErrorCode {
    ErrorCode::from_code(code).expect("a known code")
}

/// A client. It takes on each assignment at once, and confirms that with its next heartbeat.
#[derive(Clone, Debug)]
struct Member {
    /// Its next heartbeat, with all fields.
    request: ConsumerGroupHeartbeatRequest,
}

impl Member {
    fn new(id: &str) -> Self {
        let request = ConsumerGroupHeartbeatRequest {
            group_id: GROUP,
            member_id: id.into(),
            rebalance_timeout_ms: 10_000,
            subscribed_topic_names: Some(vec![TOPIC.into()]),
            topic_partitions: Some(Vec::new()),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        Self { request }
    }

    fn with(mut self, change: impl FnOnce(&mut ConsumerGroupHeartbeatRequest)) -> Self {
        change(&mut self.request);
        self
    }

    fn epoch(&self) -> i32 {
        self.request.member_epoch
    }

    fn owned(&self) -> Vec<i32> {
        let topics = self.request.topic_partitions.iter().flatten();
        topics.flat_map(|topic| topic.partitions.clone()).collect()
    }

    /// Sends a heartbeat, and ignores the response, as if it were lost.
    fn send(&self, alone: &mut Alone) -> ConsumerGroupHeartbeatResponse {
        call!(
            alone,
            ConsumerGroupHeartbeat,
            1,
            self.request.clone().into()
        )
    }

    fn error(&self, alone: &mut Alone) -> ErrorCode {
        code(self.send(alone).error_code)
    }

    /// Sends a heartbeat that must succeed, and returns the partitions that the member then owns.
    fn beat(&mut self, alone: &mut Alone) -> Vec<i32> {
        let response = self.send(alone);
        assert_eq!(response.error_code, 0, "{response:?}");
        self.request.member_epoch = response.member_epoch;
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.into_iter();
            let topics = topics.map(|topic| TopicPartitions {
                topic_id: topic.topic_id,
                partitions: topic.partitions,
            });
            self.request.topic_partitions = Some(topics.collect());
        }
        self.owned()
    }

    fn leave(self, alone: &mut Alone, epoch: i32) {
        let response = self
            .with(|request| request.member_epoch = epoch)
            .send(alone);
        assert_eq!((response.error_code, response.member_epoch), (0, epoch));
    }
}

/// Returns two members that own partitions 0 and 1, and 2 and 3.
fn pair(alone: &mut Alone, mut a: Member) -> (Member, Member) {
    let mut b = Member::new("b");
    assert_eq!(a.beat(alone), [0, 1, 2, 3]);
    b.beat(alone);
    a.beat(alone);
    assert_eq!((a.beat(alone), b.beat(alone)), (vec![0, 1], vec![2, 3]));
    (a, b)
}

fn describe(alone: &mut Alone) -> DescribedGroup {
    let request = ConsumerGroupDescribeRequest {
        group_ids: vec![GROUP],
        ..ConsumerGroupDescribeRequest::default()
    };
    call!(alone, ConsumerGroupDescribe, 1, request)
        .groups
        .remove(0)
}

/// Lets time pass, and fires the timers of group coordinators that are then due.
fn wait(alone: &mut Alone, seconds: u64) {
    alone.pass(Duration::from_secs(seconds));
    let is_due = |alone: &Alone, timer: &TimerId| {
        let due = alone.node.due(timer);
        due.is_some_and(|due| due.as_micros() <= alone.now.mono.as_micros())
    };
    for timer in Vec::from_iter(alone.node.armed()) {
        if timer.coordinator().is_some() && is_due(alone, &timer) {
            alone.fire(timer);
        }
    }
}

/// Starts a new leader epoch, so that the coordinator drops its state and loads its log.
fn reload(alone: &mut Alone) {
    alone.elect("__consumer_offsets", 1);
}
