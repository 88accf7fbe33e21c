//! The state of the model, its steps and its checks.

use highwater_core::api::{Body, Produce, ProducePartition, ProduceTopic, Reply, Response};
use highwater_core::metadata::ResourceType;
use highwater_core::records::build::BatchBuilder;
use highwater_core::records::check_stored;
use highwater_core::records::read::{RecordHeaders, Records, StoredRecord};
use highwater_core::share::AckType;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{
    FindCoordinatorRequest, IncrementalAlterConfigsRequest, ShareGroupHeartbeatRequest,
};
use highwater_core::wire::{Str, Uuid};
use highwater_core::{BrokerId, Config, ConnId, Node, Offset, ReqId, TimerId};

use super::client::{Client, Request};
use super::{Action, Bounds};
use crate::rig::Rig;

pub(super) const GROUP: Str = Str::from_static("g");
pub(super) const TOPIC: &str = "t";
pub(super) const OFFSETS_TOPIC: &str = "__consumer_offsets";
const DEAD_LETTER_TOPIC: &str = "dlq.t";

/// The default lock duration.
const TICK_MS: u32 = 30_000;

/// The record that is due after the first tick. The two before it have one key.
const DELAYED: Offset = 2;

/// A set of offsets, one bit each.
pub(super) type Offsets = u8;
const ALL: Offsets = 0b111;

const SETUP: ReqId = ReqId {
    conn: ConnId(0),
    seq: 1,
};

/// A state of the model.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct World {
    pub(super) rig: Rig,
    pub(super) clients: [Client; 2],
    topic_id: Uuid,
    /// The records for which an accept or a reject has been sent, and those for which one has been confirmed.
    accepts_sent: Offsets,
    rejects_sent: Offsets,
    accepted: Offsets,
    rejected: Offsets,
    pub(super) was_redelivered: bool,
    pub(super) was_early: bool,
    pub(super) was_out_of_order: bool,
    pub(super) left: Bounds,
}

fn config() -> Config {
    let mut config = Config {
        offsets_partitions: 1,
        ..Config::new(BrokerId(1), "h", 1)
    };
    // No record reaches the limit, so only an acknowledgement finishes one.
    config.share_groups.delivery_count_limit.default = 100;
    config
}

fn configs(kind: ResourceType, name: Str, configs: &[(&str, &str)]) -> AlterConfigsResource {
    let configs = configs.iter().map(|&(name, value)| AlterableConfig {
        name: name.into(),
        value: Some(value.into()),
        ..Default::default()
    });
    AlterConfigsResource {
        resource_type: kind as i8,
        resource_name: name,
        configs: configs.collect(),
    }
}

fn produce_request() -> Body {
    let mut batch = BatchBuilder::new(0, usize::MAX);
    for (key, time) in [("x", 0), ("x", 0), ("y", TICK_MS)] {
        let record = StoredRecord {
            offset: 0,
            timestamp: 0,
            key: Some(key.into()),
            value: None,
        };
        batch.push(
            Some(&(record, RecordHeaders::default())),
            &[("at", time.to_string())],
        );
    }
    let partitions = vec![ProducePartition {
        index: 0,
        batch: Ok(batch.finish().expect("it has records")),
    }];
    Body::Produce(Produce {
        acks: -1,
        timeout_ms: 1000,
        transactional_id: None,
        topics: vec![ProduceTopic {
            name: TOPIC.into(),
            id: Uuid::ZERO,
            partitions,
        }],
    })
}

impl World {
    pub(super) fn new(bounds: Bounds) -> Self {
        let mut rig = Rig::standalone(&config());
        rig.create_topic(TOPIC);
        rig.create_topic(DEAD_LETTER_TOPIC);
        let topic_id = rig.node.as_ref().expect("it runs").image().topics[TOPIC].id;
        let mut world = Self {
            rig,
            clients: [Client::new(1), Client::new(2)],
            topic_id,
            accepts_sent: 0,
            rejects_sent: 0,
            accepted: 0,
            rejected: 0,
            was_redelivered: false,
            was_early: false,
            was_out_of_order: false,
            left: bounds,
        };
        let of_group = [
            ("share.auto.offset.reset", "earliest"),
            ("share.ordering", "key"),
            ("share.delivery.time.header", "at"),
            ("errors.deadletterqueue.topic.name", DEAD_LETTER_TOPIC),
        ];
        let resources = vec![
            configs(ResourceType::Group, GROUP, &of_group),
            configs(
                ResourceType::Topic,
                DEAD_LETTER_TOPIC.into(),
                &[("errors.deadletterqueue.group.enable", "true")],
            ),
        ];
        let join = ShareGroupHeartbeatRequest {
            group_id: GROUP,
            member_id: "1".into(),
            subscribed_topic_names: Some(vec![TOPIC.into()]),
            ..Default::default()
        };
        for (version, body) in [
            (
                1,
                Body::FindCoordinator(FindCoordinatorRequest {
                    key: GROUP,
                    ..Default::default()
                }),
            ),
            (
                1,
                Body::from(IncrementalAlterConfigsRequest {
                    resources,
                    ..Default::default()
                }),
            ),
            (1, Body::ShareGroupHeartbeat(join)),
            (9, produce_request()),
        ] {
            world.rig.send(SETUP, version, body);
            world.flush_all();
        }
        world
    }

    pub(super) fn apply(&mut self, action: Action) {
        if matches!(action, Action::Tick | Action::Bounce(_)) {
            self.clients
                .iter_mut()
                .for_each(|client| client.is_lock_certain = false);
        }
        match action {
            Action::Fetch(at) => {
                let body = self.clients[at].fetch(self.topic_id, self.accepted | self.rejected);
                self.rig.send(self.clients[at].request_id(), 2, body);
            }
            Action::Acknowledge(at, kind) => {
                let offset = self.clients[at].held.take().expect("it holds a record");
                self.accepts_sent |= u8::from(kind == AckType::Accept) << offset;
                self.rejects_sent |= u8::from(kind == AckType::Reject) << offset;
                let body = self.clients[at].acknowledge(self.topic_id, offset, kind);
                self.rig.send(self.clients[at].request_id(), 2, body);
            }
            Action::Deliver(at) => self.deliver(at),
            Action::Flush => {
                for log in Vec::from_iter(self.rig.disks().map(|(log, _)| log)) {
                    self.rig.flush(log);
                }
            }
            Action::Tick => {
                self.rig.clock_ms += TICK_MS;
                self.fire_due_timers();
            }
            Action::Break(at) => {
                self.clients[at].disconnect();
                self.rig.lose(self.clients[at].request_id().conn);
            }
            Action::Bounce(topic) => self.rig.bounce(topic),
            Action::Crash(cut) => {
                self.rig.crash(cut);
                self.rig.start(&config());
                self.clients.iter_mut().for_each(Client::disconnect);
            }
        }
        self.rig.settle();
    }

    fn fire_due_timers(&mut self) {
        let node = self.rig.node.as_ref().expect("it runs");
        let mut timers = Vec::from_iter(node.armed().filter(|timer| {
            matches!(
                timer,
                TimerId::Park(_) | TimerId::ShareGroup(_) | TimerId::SharePartition { .. }
            )
        }));
        timers.sort_by_key(|timer| node.due(timer).map(|due| due.as_micros()));
        for timer in timers {
            if self.rig.is_due(&timer) {
                self.rig.fire(timer);
            }
        }
    }

    fn deliver(&mut self, at: usize) {
        let client = &mut self.clients[at];
        let Some(reply) = self.rig.responses.remove(&client.request_id()) else {
            return;
        };
        match (client.request.take(), reply) {
            (Some(Request::Fetch(finished)), Reply::ShareFetch(reply)) => {
                client.held = reply.response.responses[0].partitions[0]
                    .acquired_records
                    .first()
                    .map(|run| run.first_offset);
                self.was_redelivered |= client
                    .held
                    .is_some_and(|offset| finished & 1 << offset != 0);
                self.was_early |= client.held == Some(DELAYED) && self.rig.clock_ms < TICK_MS;
                self.was_out_of_order |=
                    client.held == Some(1) && (self.accepts_sent | self.rejects_sent) & 1 == 0;
            }
            (
                Some(Request::Acknowledge(offset, kind)),
                Reply::Body(Response::ShareAcknowledge(response)),
            ) => {
                let is_confirmed = response.responses[0].partitions[0].error_code == 0;
                self.accepted |= u8::from(is_confirmed && kind == AckType::Accept) << offset;
                self.rejected |= u8::from(is_confirmed && kind == AckType::Reject) << offset;
            }
            other => panic!("{other:?}"),
        }
    }

    pub(super) fn has_unflushed(&self) -> bool {
        self.rig.disks().any(|(_, disk)| disk.unflushed() > 0)
    }

    pub(super) fn flush_all(&mut self) {
        self.rig.settle();
        while self.has_unflushed() && !self.rig.broken {
            self.apply(Action::Flush);
        }
    }

    pub(super) fn has_one_holder(&self) -> bool {
        let [a, b] = &self.clients;
        a.held.is_none() || a.held != b.held || !a.is_lock_certain || !b.is_lock_certain
    }

    /// Returns the records that have a committed dead letter.
    pub(super) fn dead_letters(&self) -> Offsets {
        let mut partitions = self.rig.node.iter().flat_map(Node::partitions);
        let partition = partitions.find(|partition| &*partition.topic == DEAD_LETTER_TOPIC);
        let plan = partition.and_then(|partition| {
            partition
                .log()?
                .plan(partition.id, 0, partition.hw(), u32::MAX)
        });
        let (mut bytes, mut offsets) = (
            plan.map(|plan| self.rig.read_plan(plan))
                .unwrap_or_default(),
            0,
        );
        while let Some(batch) = check_stored(&bytes) {
            for (_, headers) in Records::of(&batch).with_headers().flatten() {
                offsets |= headers
                    .last("__dlq.errors.offset")
                    .map_or(0, |digit| 1 << (digit[0] - b'0'));
            }
            _ = bytes.split_to(batch.len() as usize);
        }
        offsets
    }

    /// Returns true if a member that accepts everything finishes the group's work, and no record is then missing or both accepted and dead.
    pub(super) fn drains(&self) -> bool {
        let mut world = self.clone();
        world.apply(Action::Break(0));
        world.apply(Action::Break(1));
        for _ in 0..8 {
            world.flush_all();
            world.apply(Action::Tick);
            if world.clients[0].request.is_none() {
                world.apply(Action::Fetch(0));
            }
            world.flush_all();
            world.apply(Action::Deliver(0));
            if world.clients[0].held.is_some() {
                world.apply(Action::Acknowledge(0, AckType::Accept));
                world.flush_all();
                world.apply(Action::Deliver(0));
            }
        }
        let dead = world.dead_letters();
        world.accepts_sent | dead == ALL
            && world.rejected & !dead == 0
            && world.accepted & dead == 0
            && !world.was_redelivered
    }
}
