//! Adds replicas to the topics that follow the default replication factor, as brokers join.
//!
//! While a partition lacks replicas, each broker's heartbeats report its disk space and the sizes of such partitions that it leads. The
//! controller plans one batch from a report of every broker, and the next once no move is copying, because the reports do not show what a
//! move has yet to copy.

use alloc::collections::BTreeMap;
use alloc::string::ToString;
use alloc::vec::Vec;

use super::Controller;
use crate::balance::{Additions, Broker, DiskSpace, Partition, Usage};
use crate::command::Record;
use crate::config::Config;
use crate::ids::BrokerId;
use crate::image::{Image, MAX_GROWING_PARTITIONS, Topic};
use crate::names::TRANSACTIONS_TOPIC;
use crate::turn::Turn;
use crate::wire::generated::{BrokerHeartbeatRequest, ConfigRecord, WantedReplicasRecord};
use crate::wire::{Str, Uuid};

/// What a broker's last heartbeat has reported.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Report {
    disk: Option<DiskSpace>,
    /// The size, the topic id and the number of each partition.
    sizes: Vec<(u64, (Uuid, i32))>,
}

/// Returns the record by which a topic is to reach `replicas`. With 0 it keeps the replicas that it has.
pub(crate) fn wanted_replicas(topic_id: Uuid, replicas: i16) -> Record {
    Record::WantedReplicas(WantedReplicasRecord { topic_id, replicas })
}

/// Returns the records by which a topic from before level 6 is to reach `replicas`.
pub(crate) fn follow_default(
    config: &Config,
    name: &Str,
    topic: &Topic,
    replicas: i16,
) -> Vec<Record> {
    let mut records = Vec::from([wanted_replicas(topic.id, replicas)]);
    let key = Str::from_static("min.insync.replicas");
    // A single node has lowered it to the replication factor.
    if *name == TRANSACTIONS_TOPIC
        && config.wanted_transactions_min_isr > 1
        && topic.configs.get(&key).is_some_and(|value| **value == *"1")
    {
        records.push(Record::Config(ConfigRecord {
            resource: name.clone(),
            name: key,
            value: None,
            ..ConfigRecord::default()
        }));
    }
    records
}

impl Controller {
    /// Takes a heartbeat's report, and starts the next batch of additions if it is due.
    pub(super) fn maybe_add_replicas(
        &mut self,
        turn: &mut Turn<'_>,
        request: &BrokerHeartbeatRequest,
    ) {
        let image = self.planned(turn.image);
        // A move that waits for a dead broker must not hold up the others.
        let is_copying = || {
            let mut moves = image.reassignments();
            moves.any(|(_, it)| it.target.iter().all(|id| image.is_alive(*id)))
        };
        if image.growing_partitions().next().is_none() || is_copying() {
            return self.growth.clear();
        }
        let (free, total) = (
            request.free_bytes.try_into(),
            request.total_bytes.try_into(),
        );
        let sizes = request.growing_logs.iter().take(MAX_GROWING_PARTITIONS);
        let report = Report {
            disk: (free.ok().zip(total.ok())).map(|(free, total)| DiskSpace { free, total }),
            sizes: Vec::from_iter(
                sizes.map(|it| (it.bytes.unsigned_abs(), (it.topic_id, it.partition))),
            ),
        };
        self.growth.insert(BrokerId(request.broker_id), report);
        let image = self.planned(turn.image);
        if image.alive().all(|(id, _)| self.growth.contains_key(&id)) {
            let records = self.plan_additions(image, turn.config);
            self.growth.clear();
            self.maybe_propose(turn, records);
        }
    }

    fn plan_additions(&self, image: &Image, config: &Config) -> Vec<Record> {
        let brokers = Vec::from_iter(image.brokers.iter().map(|(&id, broker)| Broker {
            id: id.0,
            rack: broker.rack.as_ref().map(ToString::to_string),
            usage: match broker.fenced || image.is_cordoned(id) {
                true => Usage::Keep,
                false => Usage::Balance,
            },
        }));
        let disks = (self.growth.iter()).filter_map(|(id, it)| Some((id.0, it.disk?)));
        let partitions = image.topics.values().flat_map(|topic| &topic.partitions);
        let replicas = partitions.flat_map(|it| &it.replicas).map(|id| id.0);
        let mut additions = Additions::new(&brokers, &disks.collect(), replicas);
        let is_leader = |id, key: (Uuid, i32)| {
            (image.partition(key.0, key.1)).is_some_and(|it| it.leader == Some(id))
        };
        let mut sizes = Vec::from_iter(self.growth.iter().flat_map(|(id, report)| {
            (report.sizes.iter().copied()).filter(move |(_, key)| is_leader(*id, *key))
        }));
        // The smallest first, which include the internal topics.
        sizes.sort_unstable();
        let mut growing = BTreeMap::from_iter(image.growing_partitions());
        let planned = sizes.into_iter().filter_map(|(bytes, key)| {
            let wanted =
                (growing.remove(&key)).filter(|_| image.reassignment(key.0, key.1).is_none())?;
            let replicas = image.partition(key.0, key.1)?.replicas.iter();
            let replicas = Vec::from_iter(replicas.map(|id| id.0));
            let target = additions.extend(&Partition { replicas, bytes }, wanted);
            self.plan_reassignment((image, config), key, &target, true)
                .ok()
        });
        planned.flatten().take(MAX_GROWING_PARTITIONS).collect()
    }
}
