//! Measures the active controller's core: one heartbeat, and the fencing of one broker. No I/O and no Raft are included.

use std::sync::Arc;
use std::time::{Duration, Instant};

use highwater_core::api::{Body, Client, Origin, Request};
use highwater_core::metadata::FEATURES;
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::broker_registration_request::{Feature, Listener};
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::{
    BrokerHeartbeatRequest, BrokerRegistrationRequest, CreateTopicsRequest,
};
use highwater_core::{
    Boot, BrokerId, Config, ConnId, Effect, Event, MetaEvent, MetaIndex, Node, Now, Outbox,
    QuorumRole, ReqId, Time, TimerId, Wall,
};

const PARTITIONS_PER_BROKER: i32 = 500;
const HEARTBEATS: i32 = 100_000;
const FAILOVERS: i32 = 3;
const NOW: Now = Now {
    mono: Time::from_micros(0),
    wall: Wall(0),
};

struct Controller {
    node: Node,
    requests: u64,
    /// The size of the last command.
    bytes: usize,
}

impl Controller {
    fn new() -> Self {
        let config = Config {
            is_broker: false,
            ..Config::new(BrokerId(0), "controller", 9093)
        };
        let boot = Boot {
            incarnation: [1; 16],
            new_cluster_id: [2; 16],
            directory: [3; 16],
            stopped_epoch: None,
        };
        let mut controller = Self {
            node: Node::start(config, boot, Vec::new(), None),
            requests: 0,
            bytes: 0,
        };
        controller.handle(Event::Meta(MetaEvent::Role(QuorumRole::Active { term: 1 })));
        controller
    }

    fn handle(&mut self, input: Event) {
        let mut out = Outbox::new();
        self.node.step(NOW, input, &mut out);
        self.commit(out);
    }

    fn commit(&mut self, out: Outbox) {
        for output in out {
            if let Effect::Propose(_, command) = output {
                self.bytes = command.encode().expect("it fits").len();
                let index = MetaIndex(self.node.image().index.0 + 1);
                self.handle(Event::Meta(MetaEvent::Committed(index, Arc::new(command))));
            }
        }
    }

    fn request(&mut self, version: i16, body: impl Into<Body>) {
        self.requests += 1;
        let client = Client {
            origin: Origin::Broker,
            ..Client::default()
        };
        self.handle(Event::Request(
            ReqId {
                conn: ConnId(1),
                seq: self.requests,
            },
            Request {
                version,
                client,
                body: body.into(),
            },
        ));
    }

    fn register(&mut self, id: i32) {
        let features = FEATURES.iter().map(|known| Feature {
            name: known.name.into(),
            min_supported_version: *known.levels.start(),
            max_supported_version: *known.levels.end(),
            ..Feature::default()
        });
        let request = BrokerRegistrationRequest {
            broker_id: id,
            incarnation_id: Uuid([id as u8; 16]),
            listeners: vec![Listener::default()],
            features: features.collect(),
            rack: Some(format!("rack-{}", id % 4).into()),
            ..BrokerRegistrationRequest::default()
        };
        self.request(4, request);
    }
}

fn measure(brokers: i32) {
    let mut controller = Controller::new();
    (1..=brokers).for_each(|id| controller.register(id));
    for number in 0..brokers {
        let topic = CreatableTopic {
            name: format!("t{number}").into(),
            num_partitions: PARTITIONS_PER_BROKER,
            replication_factor: 3,
            ..CreatableTopic::default()
        };
        controller.request(
            7,
            CreateTopicsRequest {
                topics: vec![topic],
                ..CreateTopicsRequest::default()
            },
        );
    }
    assert_eq!(controller.node.image().topics.len(), brokers as usize);
    let began = Instant::now();
    for broker_id in (0..HEARTBEATS).map(|number| number % brokers + 1) {
        let broker_epoch = controller
            .node
            .image()
            .broker_epoch(BrokerId(broker_id))
            .expect("it has registered");
        controller.request(
            2,
            BrokerHeartbeatRequest {
                broker_id,
                broker_epoch,
                ..BrokerHeartbeatRequest::default()
            },
        );
    }
    let (heartbeat, mut failover) = (began.elapsed() / HEARTBEATS.unsigned_abs(), Duration::ZERO);
    for id in (1..=FAILOVERS).map(BrokerId) {
        let (began, mut out) = (Instant::now(), Outbox::new());
        controller
            .node
            .step(NOW, Event::Timer(TimerId::BrokerSession(id)), &mut out);
        controller.commit(out);
        failover += began.elapsed() / FAILOVERS.unsigned_abs();
        assert!(!controller.node.image().is_alive(id));
    }
    let (partitions, snapshot) = (
        brokers * PARTITIONS_PER_BROKER,
        controller.node.image().encode().expect("it fits").len(),
    );
    let command = controller.bytes;
    println!(
        "{brokers} brokers, {partitions} partitions: heartbeat {heartbeat:.1?}, failover {failover:.1?} and {command} bytes, snapshot {snapshot} bytes"
    );
}

fn main() {
    [10, 100].into_iter().for_each(measure);
}
