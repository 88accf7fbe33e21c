//! Does a tiered partition keep its records and leave no orphan, whatever the order of uploads, commits, sweeps, a leader change and
//! DeleteRecords?
//!
//! Two brokers have replicated two records, each in its own segment, when tiering is enabled. A third node is the controller.

pub mod store_faults;

use std::collections::BTreeSet;

use highwater_core::api::Body;
use highwater_core::records::build::{NewRecord, Producer};
use highwater_core::records::check_stored;
use highwater_core::remote::{
    Cause, ObjectWriter, RemoteDone, RemoteError, RemoteOp, RemoteResult,
};
use highwater_core::wire::generated::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{DeleteRecordsRequest, IncrementalAlterConfigsRequest};
use highwater_core::{BrokerId, Config, ConnId, Offset, ReqId, TimerId};
use stateright::{Model, Property};

use crate::cluster::Cluster;
use crate::links::Link;
use crate::rig::{Rig, produce_request};
use crate::walk::Walked;
use highwater_core::Event;
use highwater_core::remote::RemoteId;

const TOPIC: &str = "t";
const FIRST_LEADER: BrokerId = BrokerId(1);
const BROKERS: [BrokerId; 2] = [FIRST_LEADER, BrokerId(2)];
const CONTROLLER: BrokerId = BrokerId(3);
const RECORDS: Offset = 2;
const OTHER_STORE: &str = "other:";
const COMMITS: Link = (FIRST_LEADER, CONTROLLER, 9002);

/// How often each thing may happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Tiering {
    /// Uploads that time out, and complete later.
    pub timeouts: u8,
    /// Firings of the timer that retries and applies retention.
    pub ticks: u8,
    /// Periodic sweeps.
    pub sweeps: u8,
    /// DeleteRecords requests.
    pub deletions: u8,
}

/// A step of the model.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Action {
    /// A broker's operation on the store succeeds.
    Complete(BrokerId, usize),
    /// An upload times out, and stays in flight.
    TimeOut(BrokerId, usize),
    /// Such an upload completes.
    Land,
    /// The first leader's commit reaches the controller.
    Deliver,
    /// A broker applies the committed metadata.
    Learn(BrokerId),
    /// A broker's tiering timer fires.
    Tick(BrokerId),
    /// A broker's sweep timer fires.
    Sweep(BrokerId),
    /// The controller fences the first leader, which does not know it yet.
    Depose,
    /// A client asks a broker to delete the first record.
    DeleteRecords(BrokerId),
}

/// A state of the model.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct World {
    cluster: Cluster,
    objects: BTreeSet<String>,
    in_flight: BTreeSet<String>,
    /// The empty objects by which brokers check the store.
    markers: BTreeSet<String>,
    /// The broker that has another store. Its keys start with [`OTHER_STORE`].
    misdirected: Option<BrokerId>,
    left: Tiering,
    is_deletion_requested: bool,
}

impl World {
    fn new(bounds: Tiering) -> Self {
        let config = |id| Config {
            segment_bytes: 1,
            has_remote_storage: true,
            ..Config::new(id, "h", 1)
        };
        let mut cluster = Cluster::new(&BROKERS, &[CONTROLLER], config);
        cluster.create_topic(TOPIC, &BROKERS);
        let mut this = Self {
            cluster,
            objects: BTreeSet::new(),
            in_flight: BTreeSet::new(),
            markers: BTreeSet::new(),
            misdirected: None,
            left: bounds,
            is_deletion_requested: false,
        };
        for conn in 1..=RECORDS as u64 {
            let record = NewRecord {
                timestamp: 1,
                ..NewRecord::default()
            };
            this.ask(
                FIRST_LEADER,
                conn,
                9,
                produce_request(TOPIC, &[record], Producer::NONE),
            );
            this.settle();
        }
        let set = |(name, value): (&'static str, &'static str)| AlterableConfig {
            name: name.into(),
            config_operation: 0,
            value: Some(value.into()),
        };
        let configs = [
            ("remote.storage.enable", "true"),
            ("local.retention.bytes", "0"),
        ]
        .map(set)
        .into();
        let resources = vec![AlterConfigsResource {
            resource_type: 2,
            resource_name: TOPIC.into(),
            configs,
        }];
        this.ask(
            CONTROLLER,
            8,
            1,
            IncrementalAlterConfigsRequest {
                resources,
                validate_only: false,
            }
            .into(),
        );
        this.cluster.settle();
        // The cluster adopts the store from the heartbeats of a majority, and the first upload starts.
        for timer in [TimerId::Tiering, TimerId::Heartbeat, TimerId::Tiering] {
            this.finish_checks();
            for broker in BROKERS {
                this.cluster.fire(broker, timer.clone());
            }
            this.cluster.settle();
        }
        this.finish_checks();
        this
    }

    fn ask(&mut self, broker: BrokerId, conn: u64, version: i16, body: Body) {
        self.cluster.send(
            broker,
            ReqId {
                conn: ConnId(conn),
                seq: 0,
            },
            version,
            body,
        );
        self.cluster.hang_up(broker, ConnId(conn));
    }

    /// Carries out a broker's operation. The model keeps only the keys of objects, because `ObjectWriter` checks their content.
    fn execute(&mut self, broker: BrokerId, at: usize) -> RemoteResult {
        let (rig, store) = (self.cluster.rig(broker), self.store_of(broker));
        let stored = |key: &str| format!("{store}{key}");
        match &rig.remote[at].1 {
            RemoteOp::Upload(upload) => {
                let mut writer = ObjectWriter::new(upload, &[], 1);
                for batch in rig
                    .disks()
                    .flat_map(|(_, disk)| disk.read(Offset::MAX))
                    .filter_map(check_stored)
                {
                    writer.push(&batch)?;
                }
                let (_, segment) = writer.finish()?;
                self.objects.insert(stored(&upload.index.key));
                Ok(RemoteDone::Uploaded(segment))
            }
            RemoteOp::List(directory) => Ok(self.list(store, directory)),
            RemoteOp::ReadCheckpoint(object) if self.objects.contains(&stored(&object.key)) => {
                Ok(RemoteDone::Checkpoint(Default::default()))
            }
            RemoteOp::ReadCheckpoint(_) => Err(RemoteError::new(Cause::Missing, "")),
            RemoteOp::Delete(keys) => {
                let keys = Vec::from_iter(keys.iter().map(|key| stored(key)));
                self.objects.retain(|key| !keys.contains(key));
                self.markers.retain(|key| !keys.contains(key));
                Ok(RemoteDone::Deleted)
            }
            other => unreachable!("no replica is behind, and there is no consumer: {other:?}"),
        }
    }

    /// Returns what the keys of a broker's store start with.
    fn store_of(&self, broker: BrokerId) -> &'static str {
        if self.misdirected == Some(broker) {
            OTHER_STORE
        } else {
            ""
        }
    }

    fn list(&self, store: &str, directory: &str) -> RemoteDone {
        let is_child = |key: &&str| {
            key.strip_prefix(directory)
                .is_some_and(|name| !name.contains('/'))
        };
        let keys = self.objects.union(&self.markers);
        let keys = keys.filter_map(|key| key.strip_prefix(store));
        RemoteDone::Listed(keys.filter(is_child).map(str::to_owned).collect())
    }

    /// Completes the brokers' checks of the store. They are no steps, because a store does not change during one.
    fn finish_checks(&mut self) {
        let is_check = |(id, _): &(RemoteId, RemoteOp)| {
            matches!(
                id,
                RemoteId::Check | RemoteId::Prune | RemoteId::Survey | RemoteId::Verify(..)
            )
        };
        let pending = |world: &Self| {
            let rigs = world.cluster.rigs();
            let mut checks = rigs.map(|(broker, rig)| {
                (
                    broker,
                    !rig.markers.is_empty(),
                    rig.remote.iter().position(is_check),
                )
            });
            checks.find(|(_, has_marker, at)| *has_marker || at.is_some())
        };
        while let Some((broker, _, at)) = pending(self) {
            if let Some(at) = at {
                let result = self.execute(broker, at);
                self.cluster.end_remote(broker, at, result);
            } else {
                let (id, key) = self.cluster.rig_mut(broker).markers.remove(0);
                let store = self.store_of(broker);
                self.markers.insert(format!("{store}{key}"));
                let listed = self.list(store, key.trim_end_matches(|c| c != '/'));
                self.cluster.tell(broker, Event::Remote(id, Ok(listed)));
            }
        }
    }

    fn step(&mut self, action: Action) {
        self.act(action);
        self.finish_checks();
    }

    fn act(&mut self, action: Action) {
        match action {
            Action::Complete(broker, at) => {
                let result = self.execute(broker, at);
                self.cluster.end_remote(broker, at, result);
            }
            Action::TimeOut(broker, at) => {
                self.left.timeouts -= 1;
                if let RemoteOp::Upload(upload) = &self.cluster.rig(broker).remote[at].1 {
                    self.in_flight.insert(upload.index.key.to_string());
                }
                self.cluster
                    .end_remote(broker, at, Err(RemoteError::new(Cause::Unavailable, "")));
            }
            Action::Land => self.objects.extend(self.in_flight.pop_first()),
            Action::Deliver => self.cluster.deliver_request(COMMITS),
            Action::Learn(broker) => self.cluster.learn(broker),
            Action::Tick(broker) => {
                self.left.ticks -= 1;
                self.cluster.fire(broker, TimerId::Tiering);
            }
            Action::Sweep(broker) => {
                self.left.sweeps -= 1;
                self.cluster.fire(broker, TimerId::RemoteSweep);
            }
            Action::Depose => self
                .cluster
                .fire(CONTROLLER, TimerId::BrokerSession(FIRST_LEADER)),
            Action::DeleteRecords(broker) => {
                self.left.deletions -= 1;
                self.is_deletion_requested = true;
                let partitions = vec![DeleteRecordsPartition {
                    partition_index: 0,
                    offset: 1,
                }];
                let topics = vec![DeleteRecordsTopic {
                    name: TOPIC.into(),
                    partitions,
                }];
                self.ask(
                    broker,
                    9,
                    2,
                    Body::DeleteRecords(DeleteRecordsRequest {
                        topics,
                        timeout_ms: 1,
                    }),
                );
            }
        }
    }

    fn leads(&self, broker: BrokerId) -> bool {
        self.cluster
            .rig(broker)
            .node
            .iter()
            .flat_map(|node| node.partitions())
            .any(|partition| partition.leading().is_some())
    }

    /// Ends all operations and calls.
    fn settle(&mut self) {
        loop {
            self.cluster.settle();
            let is_busy = |rig: &Rig| !(rig.remote.is_empty() && rig.markers.is_empty());
            let Some((broker, _)) = self.cluster.rigs().find(|(_, rig)| is_busy(rig)) else {
                return;
            };
            self.finish_checks();
            if !self.cluster.rig(broker).remote.is_empty() {
                self.step(Action::Complete(broker, 0));
            }
        }
    }

    fn listed(&self) -> BTreeSet<String> {
        let image = self.cluster.image();
        (0..)
            .map_while(|at| image.remote_object(image.topics[TOPIC].id, 0, at))
            .map(|object| object.key)
            .collect()
    }

    /// Every record that was not deleted is in a listed object that exists, or on both disks.
    fn keeps_records(&self) -> bool {
        let image = self.cluster.image();
        let remote = image
            .remote_log(image.topics[TOPIC].id, 0)
            .expect("the topic is tiered");
        let has_rest = |broker| {
            let batches = self
                .cluster
                .rig(broker)
                .disks()
                .flat_map(|(_, disk)| disk.read(Offset::MAX));
            batches
                .filter_map(check_stored)
                .filter(|batch| batch.header().base_offset >= remote.end())
                .count() as Offset
                == RECORDS - remote.end()
        };
        remote.start() <= Offset::from(self.is_deletion_requested)
            && self.listed().is_subset(&self.objects)
            && BROKERS.into_iter().all(has_rest)
    }

    /// Once nothing fails, the sealed segment is uploaded or deleted, and the store has only listed objects.
    fn converges(&self) -> bool {
        let mut world = self.clone();
        world.objects.append(&mut world.in_flight);
        world.settle();
        for timer in [TimerId::Tiering, TimerId::RemoteSweep] {
            BROKERS
                .into_iter()
                .for_each(|broker| world.cluster.fire(broker, timer.clone()));
            world.settle();
        }
        let image = world.cluster.image();
        world.objects == world.listed()
            && image
                .remote_log(image.topics[TOPIC].id, 0)
                .is_some_and(|remote| remote.end() == RECORDS - 1)
    }
}

impl Model for Tiering {
    type State = World;
    type Action = Action;

    fn init_states(&self) -> Vec<World> {
        vec![World::new(*self)]
    }

    fn actions(&self, world: &World, actions: &mut Vec<Action>) {
        let (cluster, left) = (&world.cluster, world.left);
        for broker in BROKERS {
            for (at, (_, op)) in cluster.rig(broker).remote.iter().enumerate() {
                actions.push(Action::Complete(broker, at));
                actions.extend(
                    (left.timeouts > 0 && matches!(op, RemoteOp::Upload(_)))
                        .then_some(Action::TimeOut(broker, at)),
                );
            }
            let of_leader = [
                (left.ticks, Action::Tick(broker)),
                (left.sweeps, Action::Sweep(broker)),
                (left.deletions, Action::DeleteRecords(broker)),
            ];
            actions.extend(
                of_leader
                    .into_iter()
                    .filter(|(left, _)| *left > 0 && world.leads(broker))
                    .map(|(_, action)| action),
            );
        }
        actions.extend(cluster.behind().map(Action::Learn));
        actions.extend(
            cluster
                .links
                .waiting()
                .any(|link| link == COMMITS)
                .then_some(Action::Deliver),
        );
        actions.extend((!world.in_flight.is_empty()).then_some(Action::Land));
        actions.extend(
            cluster
                .image()
                .is_alive(FIRST_LEADER)
                .then_some(Action::Depose),
        );
    }

    fn next_state(&self, world: &World, action: Action) -> Option<World> {
        let mut world = world.clone();
        // A link is slow only until its requests have arrived.
        world.cluster.links.slow_down(COMMITS);
        world.step(action);
        Some(world)
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("no node stops", |_, world: &World| {
                !world.cluster.spins && world.cluster.rigs().all(|(_, rig)| rig.is_sound())
            }),
            Property::always("retained records are readable", |_, world: &World| {
                world.keeps_records()
            }),
            Property::always("no orphan is left at rest", |_, world: &World| {
                world.converges()
            }),
            Property::sometimes("an upload is left as an orphan", |_, world: &World| {
                !world.listed().is_empty() && world.objects.len() > 1
            }),
        ]
    }
}

impl Walked for Tiering {
    fn is_fault(action: &Action) -> bool {
        matches!(
            action,
            Action::TimeOut(..) | Action::Depose | Action::DeleteRecords(_)
        )
    }
}
