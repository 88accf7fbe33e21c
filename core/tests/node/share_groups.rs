//! Share groups on a single node, which leads the partition and coordinates the group.

use std::time::Duration;

use highwater_core::api::{Body, Reply, Response};
use highwater_core::metadata::ResourceType;
use highwater_core::records::build::BatchBuilder;
use highwater_core::records::read::{RecordHeaders, StoredRecord};
use highwater_core::share::AckType;
use highwater_core::wire::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use highwater_core::wire::generated::describe_share_group_offsets_response::DescribeShareGroupOffsetsResponsePartition;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::share_acknowledge_request::{
    AcknowledgePartition, AcknowledgeTopic, AcknowledgementBatch,
};
use highwater_core::wire::generated::share_fetch_request::{FetchPartition, FetchTopic};
use highwater_core::wire::generated::{
    DescribeShareGroupOffsetsRequest, FindCoordinatorRequest, IncrementalAlterConfigsRequest,
    ShareAcknowledgeRequest, ShareFetchRequest, ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse,
};
use highwater_core::wire::{Str, Uuid};
use highwater_core::{Config, ErrorCode, Offset, ReqId, TimerId};

use crate::alone::{Alone, produce_batch};

macro_rules! call {
    ($alone:expr, $api:ident, $version:expr, $request:expr) => {
        match $alone.ask($version, Body::$api($request)) {
            Reply::Body(Response::$api(response)) => response,
            other => panic!("{other:?}"),
        }
    };
}

mod admin;
mod bounds;
mod defaults;
mod delivery;
mod queues;

const GROUP: Str = Str::from_static("g");

/// Returns a node with a ready coordinator and topic `t`, whose group starts at the earliest offset and has these configs.
fn node_with(configs: &[(&str, &str)]) -> Alone {
    configured_node(configs, |_| {})
}

fn configured_node(configs: &[(&str, &str)], change: impl FnOnce(&mut Config)) -> Alone {
    let mut alone = Alone::with(|config| {
        config.offsets_partitions = 1;
        change(config);
    });
    alone.searches = true;
    alone.ask(
        1,
        Body::FindCoordinator(FindCoordinatorRequest {
            key: GROUP,
            ..Default::default()
        }),
    );
    for (key, value) in [("share.auto.offset.reset", "earliest")]
        .iter()
        .chain(configs)
    {
        assert_eq!(configure(&mut alone, key, value), ErrorCode::None, "{key}");
    }
    alone
}

fn configure(alone: &mut Alone, key: &str, value: &str) -> ErrorCode {
    let configs = vec![AlterableConfig {
        name: key.into(),
        value: Some(value.into()),
        ..Default::default()
    }];
    let resources = vec![AlterConfigsResource {
        resource_type: ResourceType::Group as i8,
        resource_name: GROUP,
        configs,
    }];
    match alone.ask(
        1,
        Body::from(IncrementalAlterConfigsRequest {
            resources,
            ..Default::default()
        }),
    ) {
        Reply::Body(Response::IncrementalAlterConfigs(response)) => {
            code(response.responses[0].error_code)
        }
        other => panic!("{other:?}"),
    }
}

fn code(code: i16) -> ErrorCode {
    ErrorCode::from_code(code).expect("a known code")
}

fn topic_id(alone: &Alone) -> Uuid {
    alone.node.image().topics["t"].id
}

/// Produces one batch to `t`, with a record for each key and its headers.
fn produce(alone: &mut Alone, records: &[(&'static str, &[(&str, String)])]) {
    let mut batch = BatchBuilder::new(alone.now.wall.0, usize::MAX);
    for &(key, headers) in records {
        let record = StoredRecord {
            offset: 0,
            timestamp: 0,
            key: Some(key.into()),
            value: Some("value".into()),
        };
        assert!(batch.push(Some(&(record, RecordHeaders::default())), headers));
    }
    let id = alone.send(9, produce_batch(batch.finish().unwrap()));
    assert!(take_reply(alone, id).is_some());
}

fn produce_plain(alone: &mut Alone, count: usize) {
    produce(alone, &vec![("key", &[][..]); count]);
}

fn take_reply(alone: &mut Alone, id: ReqId) -> Option<Reply> {
    let at = alone.replies.iter().position(|(other, _)| *other == id)?;
    Some(alone.replies.remove(at).1)
}

/// Lets time pass, and fires the timers of share groups that are then due.
fn wait(alone: &mut Alone, ms: u64) {
    alone.pass(Duration::from_millis(ms));
    for timer in Vec::from_iter(alone.node.armed()) {
        let is_due = alone
            .node
            .due(&timer)
            .is_some_and(|due| due.as_micros() <= alone.now.mono.as_micros());
        if is_due
            && matches!(
                timer,
                TimerId::Park(_)
                    | TimerId::ShareGroup(_)
                    | TimerId::SharePartition { .. }
                    | TimerId::Session { .. }
            )
        {
            alone.fire(timer);
        }
    }
}

fn heartbeat(alone: &mut Alone, member: &str, member_epoch: i32) -> ShareGroupHeartbeatResponse {
    let subscribed_topic_names = (member_epoch == 0).then(|| vec!["t".into()]);
    let request = ShareGroupHeartbeatRequest {
        group_id: GROUP,
        member_id: member.into(),
        member_epoch,
        rack_id: None,
        subscribed_topic_names,
    };
    call!(alone, ShareGroupHeartbeat, 1, request)
}

fn described(alone: &mut Alone) -> DescribeShareGroupOffsetsResponsePartition {
    let groups = vec![DescribeShareGroupOffsetsRequestGroup {
        group_id: GROUP,
        topics: None,
    }];
    let mut response = call!(
        alone,
        DescribeShareGroupOffsets,
        1,
        DescribeShareGroupOffsetsRequest { groups }
    );
    response
        .groups
        .remove(0)
        .topics
        .remove(0)
        .partitions
        .remove(0)
}

/// A member and its share session.
struct Member {
    id: &'static str,
    epoch: i32,
}

impl Member {
    fn join(alone: &mut Alone, id: &'static str) -> Self {
        assert_eq!(heartbeat(alone, id, 0).error_code, 0);
        Self { id, epoch: 0 }
    }

    fn next_epoch(&mut self) -> i32 {
        self.epoch += 1;
        self.epoch - 1
    }

    fn send_fetch(
        &mut self,
        alone: &mut Alone,
        change: impl FnOnce(&mut ShareFetchRequest),
    ) -> ReqId {
        let mut request = ShareFetchRequest {
            group_id: Some(GROUP),
            member_id: Some(self.id.into()),
            share_session_epoch: self.next_epoch(),
            max_bytes: 1 << 20,
            max_records: 500,
            topics: vec![FetchTopic {
                topic_id: topic_id(alone),
                partitions: vec![FetchPartition::default()],
            }],
            ..Default::default()
        };
        change(&mut request);
        alone.send(2, Body::ShareFetch(request.into()))
    }

    /// Fetches without waiting, and returns the offsets with their delivery counts.
    fn fetch_with(
        &mut self,
        alone: &mut Alone,
        change: impl FnOnce(&mut ShareFetchRequest),
    ) -> Vec<(Offset, i16)> {
        let id = self.send_fetch(alone, change);
        wait(alone, 0);
        acquired(take_reply(alone, id).expect("a response"))
    }

    fn fetch(&mut self, alone: &mut Alone) -> Vec<(Offset, i16)> {
        self.fetch_with(alone, |_| {})
    }

    fn send_ack(&mut self, alone: &mut Alone, offset: Offset, kind: AckType) -> ReqId {
        let acknowledgement_batches = vec![AcknowledgementBatch {
            first_offset: offset,
            last_offset: offset,
            acknowledge_types: vec![kind as i8],
        }];
        let request = ShareAcknowledgeRequest {
            group_id: Some(GROUP),
            member_id: Some(self.id.into()),
            share_session_epoch: self.next_epoch(),
            is_renew_ack: kind == AckType::Renew,
            topics: vec![AcknowledgeTopic {
                topic_id: topic_id(alone),
                partitions: vec![AcknowledgePartition {
                    partition_index: 0,
                    acknowledgement_batches,
                }],
            }],
        };
        alone.send(2, Body::ShareAcknowledge(request))
    }

    fn ack(&mut self, alone: &mut Alone, offset: Offset, kind: AckType) -> ErrorCode {
        let id = self.send_ack(alone, offset, kind);
        ack_error(take_reply(alone, id).expect("a response"))
    }
}

fn acquired(reply: Reply) -> Vec<(Offset, i16)> {
    let Reply::ShareFetch(reply) = reply else {
        panic!("{reply:?}");
    };
    let runs = &reply.response.responses[0].partitions[0].acquired_records;
    if let (Some(first), Some(last), [plan]) = (runs.first(), runs.last(), &reply.plans[..]) {
        assert_eq!(
            (plan.from, plan.limit),
            (first.first_offset, last.last_offset + 1)
        );
    }
    runs.iter()
        .flat_map(|run| {
            (run.first_offset..=run.last_offset).map(|offset| (offset, run.delivery_count))
        })
        .collect()
}

fn ack_error(reply: Reply) -> ErrorCode {
    let Reply::Body(Response::ShareAcknowledge(response)) = reply else {
        panic!("{reply:?}");
    };
    code(
        response
            .responses
            .first()
            .map_or(response.error_code, |topic| topic.partitions[0].error_code),
    )
}

/// Starts new leader epochs, so that the leader and the coordinator both load their state again.
fn fail_over(alone: &mut Alone) {
    for topic in ["t", "__consumer_offsets"] {
        alone.elect(topic, -1);
        alone.elect(topic, 1);
    }
}

#[test]
fn a_partial_join_and_a_member_without_a_group_must_join_again() {
    let alone = &mut node_with(&[]);
    for member_epoch in [0, 1] {
        let request = ShareGroupHeartbeatRequest {
            group_id: GROUP,
            member_id: "a".into(),
            member_epoch,
            ..Default::default()
        };
        let response = call!(alone, ShareGroupHeartbeat, 1, request);
        assert_eq!(code(response.error_code), ErrorCode::UnknownMemberId);
    }
}
