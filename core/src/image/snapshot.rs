//! The image as bytes: what a snapshot of the metadata log holds. A format for ever, as commands are, and
//! complete: an image that was read back goes on exactly as the one that was written.

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;

use bytes::Bytes;

use super::configs::ResourceType;
use super::eligible::Eligible;
use super::format0;
use super::lineage::Lineage;
use super::reassignment::Reassignment;
use super::remote::RemoteTopics;
use super::state::{Endpoint, Image, PartitionImage, Registration, Topic};
use crate::command::{RECOVERY_METADATA_VERSION, Record, is_known};
use crate::ids::{BrokerId, MetaIndex};
use crate::mutant;
use crate::security::Security;
use crate::wire::generated::image_snapshot::{
    ImageSnapshot, SnapshotBroker, SnapshotConfig, SnapshotEligibleLeaders, SnapshotEndpoint,
    SnapshotFeature, SnapshotName, SnapshotPartition, SnapshotProposal, SnapshotReassignment,
    SnapshotResource, SnapshotTopic,
};
use crate::wire::{Message, Reader, Str, Uuid, WireError, Writer};

/// Version in which snapshots are written.
const VERSION: i16 = 0;

impl Image {
    /// The image's bytes in a snapshot.
    ///
    /// # Errors
    /// If a string is too long for the format, which none that a command brought can be.
    pub fn encode(&self) -> Result<Bytes, WireError> {
        let snapshot = ImageSnapshot {
            index: self.index.0 as i64,
            term: self.term as i64,
            cluster_id: self.cluster_id.unwrap_or(Uuid::ZERO),
            next_producer_id: self.next_producer_id,
            brokers: self
                .brokers
                .iter()
                .map(|broker| SnapshotBroker {
                    min_insync_replicas: self
                        .eligible
                        .static_min_isr
                        .get(broker.0)
                        .copied()
                        .unwrap_or(1),
                    ..broker_out(broker)
                })
                .collect(),
            eligible_leaders: self.eligible.replicas.iter().map(eligible_out).collect(),
            topics: self.topics.iter().map(topic_out).collect(),
            names: self
                .names
                .iter()
                .map(|(&topic_id, name)| SnapshotName {
                    topic_id,
                    name: name.clone(),
                    ..SnapshotName::default()
                })
                .collect(),
            applied: self
                .applied
                .iter()
                .map(|(broker, &(boot, seq))| SnapshotProposal {
                    broker_id: broker.0,
                    boot: boot as i64,
                    sequence: seq as i64,
                    ..SnapshotProposal::default()
                })
                .collect(),
            configs: self
                .configs
                .iter()
                .flat_map(|((kind, resource), configs)| {
                    configs.iter().map(|(name, value)| SnapshotResource {
                        resource_type: *kind as i8,
                        resource_name: resource.clone(),
                        name: name.clone(),
                        value: value.clone(),
                        ..SnapshotResource::default()
                    })
                })
                .collect(),
            features: self
                .features
                .iter()
                .map(|(name, &level)| SnapshotFeature {
                    name: name.clone(),
                    level,
                    ..SnapshotFeature::default()
                })
                .collect(),
            reassignments: self.reassignments().map(reassignment_out).collect(),
            security_records: security_out(&self.security)?,
            remote_records: encode_records(self.remote.records())?,
            has_had_credentials: self.security.credentials.has_had_any,
            ..ImageSnapshot::default()
        };
        let mut w = Writer::new();
        w.i16(VERSION);
        snapshot.encode(&mut w, VERSION)?;
        if self.metadata_version() >= RECOVERY_METADATA_VERSION {
            self.extension().encode(&mut w, VERSION)?;
        }
        Ok(w.into_parts().0)
    }

    /// Reads an image back.
    ///
    /// # Errors
    /// If the bytes are malformed, or were written by a later version.
    pub fn decode(bytes: Bytes) -> Result<Self, WireError> {
        let reader = |bytes: Bytes| {
            let budget = bytes.len().saturating_mul(64).saturating_add(4096);
            Reader::new(bytes, budget)
        };
        Self::decode_current(reader(bytes.clone())).or_else(|error| {
            let converted = format0::convert_snapshot(&mut reader(bytes));
            let old = converted
                .and_then(|bytes| Self::decode_current(reader(bytes)))
                .ok();
            old.filter(|image| image.features.is_empty()).ok_or(error)
        })
    }

    fn decode_current(mut r: Reader) -> Result<Self, WireError> {
        let version = r.i16()?;
        let snapshot = ImageSnapshot::decode(&mut r, version)?;
        let features = snapshot.features.iter();
        let features: BTreeMap<Str, i16> = features
            .map(|entry| (entry.name.detach(), entry.level))
            .collect();
        if let Some((_, &level)) = features
            .iter()
            .find(|(name, level)| !is_known(name, **level))
        {
            return Err(WireError::Level(level));
        }
        let mut configs: BTreeMap<_, BTreeMap<Str, Str>> = BTreeMap::new();
        for entry in &snapshot.configs {
            if let Some(kind) = ResourceType::of(entry.resource_type) {
                let of = configs.entry((kind, entry.resource_name.detach()));
                of.or_default()
                    .insert(entry.name.detach(), entry.value.detach());
            }
        }
        let next_producer_id = snapshot.next_producer_id;
        mutant!(SnapshotForgetsProducerIds => next_producer_id = 0);
        let mut image = Self {
            configs,
            features,
            lineage: Lineage::default(),
            replication: Default::default(),
            reassignments: snapshot.reassignments.iter().map(reassignment_in).collect(),
            security: security_in(&snapshot)?,
            eligible: eligible_in(&snapshot),
            remote: remote_in(&snapshot)?,
            index: MetaIndex(snapshot.index as u64),
            term: snapshot.term as u64,
            cluster_id: (snapshot.cluster_id != Uuid::ZERO).then_some(snapshot.cluster_id),
            brokers: snapshot.brokers.iter().map(broker_in).collect(),
            topics: snapshot.topics.iter().map(topic_in).collect(),
            names: snapshot
                .names
                .iter()
                .map(|entry| (entry.topic_id, entry.name.detach()))
                .collect(),
            next_producer_id,
            applied: snapshot
                .applied
                .iter()
                .map(|entry| {
                    let latest = (entry.boot as u64, entry.sequence as u64);
                    (BrokerId(entry.broker_id), latest)
                })
                .collect(),
        };
        if image.metadata_version() >= RECOVERY_METADATA_VERSION {
            image.extend(&Message::decode(&mut r, version)?);
        }
        r.finish()?;
        Ok(image)
    }
}

fn encode_records(records: impl IntoIterator<Item = Record>) -> Result<Bytes, WireError> {
    let mut w = Writer::new();
    records
        .into_iter()
        .try_for_each(|record| record.encode(&mut w))?;
    Ok(w.into_parts().0)
}

fn decode_records(bytes: &Bytes, mut apply: impl FnMut(&Record)) -> Result<(), WireError> {
    let mut r = Reader::new(bytes.clone(), bytes.len().saturating_mul(64));
    while r.remaining() > 0 {
        apply(&Record::decode(&mut r, false)?);
    }
    Ok(())
}

fn remote_in(snapshot: &ImageSnapshot) -> Result<RemoteTopics, WireError> {
    let mut remote = RemoteTopics::default();
    decode_records(&snapshot.remote_records, |record| remote.apply(record))?;
    Ok(remote)
}

fn security_out(security: &Security) -> Result<Bytes, WireError> {
    let records = security.records();
    mutant!(SnapshotForgetsSecurity => records = Vec::new());
    encode_records(records)
}

fn security_in(snapshot: &ImageSnapshot) -> Result<Security, WireError> {
    let mut security = Security::default();
    decode_records(&snapshot.security_records, |record| {
        security.apply_record(record)
    })?;
    Arc::make_mut(&mut security.credentials).has_had_any = snapshot.has_had_credentials;
    Ok(security)
}

fn eligible_out(
    (&(topic_id, partition), ids): (&(Uuid, i32), &Vec<BrokerId>),
) -> SnapshotEligibleLeaders {
    SnapshotEligibleLeaders {
        topic_id,
        partition,
        brokers: ids.iter().map(|id| id.0).collect(),
        ..SnapshotEligibleLeaders::default()
    }
}

fn eligible_in(snapshot: &ImageSnapshot) -> Eligible {
    let sets = snapshot.eligible_leaders.iter();
    let brokers = snapshot
        .brokers
        .iter()
        .filter(|broker| broker.min_insync_replicas > 1);
    Eligible {
        clean_starts: Default::default(),
        last_known: Default::default(),
        replicas: sets
            .map(|row| {
                (
                    (row.topic_id, row.partition),
                    row.brokers.iter().copied().map(BrokerId).collect(),
                )
            })
            .collect(),
        static_min_isr: brokers
            .map(|broker| (BrokerId(broker.broker_id), broker.min_insync_replicas))
            .collect(),
    }
}

fn reassignment_out(
    ((topic_id, partition), moving): ((Uuid, i32), &Reassignment),
) -> SnapshotReassignment {
    SnapshotReassignment {
        topic_id,
        partition,
        original: moving.original.iter().map(|id| id.0).collect(),
        target: moving.target.iter().map(|id| id.0).collect(),
        leader_epoch: moving.leader_epoch,
        ..SnapshotReassignment::default()
    }
}

fn reassignment_in(row: &SnapshotReassignment) -> ((Uuid, i32), Reassignment) {
    let moving = Reassignment {
        original: row.original.iter().copied().map(BrokerId).collect(),
        target: row.target.iter().copied().map(BrokerId).collect(),
        leader_epoch: row.leader_epoch,
    };
    ((row.topic_id, row.partition), moving)
}

fn broker_out((id, broker): (&BrokerId, &Registration)) -> SnapshotBroker {
    let endpoint = |(name, at): (&Str, &Endpoint)| SnapshotEndpoint {
        name: name.clone(),
        host: at.host.clone(),
        port: at.port,
        ..SnapshotEndpoint::default()
    };
    SnapshotBroker {
        broker_id: id.0,
        incarnation: broker.incarnation,
        directory: broker.directory,
        epoch: broker.epoch,
        endpoints: broker.endpoints.iter().map(endpoint).collect(),
        rack: broker.rack.clone(),
        fenced: broker.fenced,
        ..SnapshotBroker::default()
    }
}

fn broker_in(broker: &SnapshotBroker) -> (BrokerId, Registration) {
    let id = BrokerId(broker.broker_id);
    let endpoint = |endpoint: &SnapshotEndpoint| {
        let (host, port) = (endpoint.host.detach(), endpoint.port);
        (endpoint.name.detach(), Endpoint { host, port })
    };
    let fenced = broker.fenced;
    mutant!(SnapshotForgetsFence => fenced = false);
    let broker = Registration {
        incarnation: broker.incarnation,
        directory: broker.directory,
        epoch: broker.epoch,
        endpoints: broker.endpoints.iter().map(endpoint).collect(),
        rack: broker.rack.as_ref().map(Str::detach),
        fenced,
    };
    (id, broker)
}

fn topic_out((name, topic): (&Str, &Arc<Topic>)) -> SnapshotTopic {
    SnapshotTopic {
        name: name.clone(),
        topic_id: topic.id,
        next_producer_id: topic.next_producer_id,
        partitions: topic.partitions.iter().map(partition_out).collect(),
        configs: topic
            .configs
            .iter()
            .map(|(name, value)| SnapshotConfig {
                name: name.clone(),
                value: value.clone(),
                ..SnapshotConfig::default()
            })
            .collect(),
        ..SnapshotTopic::default()
    }
}

fn topic_in(topic: &SnapshotTopic) -> (Str, Arc<Topic>) {
    let configs = topic.configs.iter();
    mutant!(SnapshotForgetsConfigs => configs = topic.configs[..0].iter());
    let image = Topic {
        id: topic.topic_id,
        next_producer_id: topic.next_producer_id,
        partitions: topic.partitions.iter().map(partition_in).collect(),
        configs: configs
            .map(|config| (config.name.detach(), config.value.detach()))
            .collect(),
    };
    (topic.name.detach(), Arc::new(image))
}

fn partition_out(partition: &PartitionImage) -> SnapshotPartition {
    let ids = |brokers: &[BrokerId]| brokers.iter().map(|id| id.0).collect::<Vec<_>>();
    SnapshotPartition {
        replicas: ids(&partition.replicas),
        isr: ids(&partition.isr),
        leader: partition.leader.map_or(-1, |id| id.0),
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        unclean_epoch: partition.unclean_epoch,
        last_in_sync: partition.last_in_sync.map_or(-1, |(id, _)| id.0),
        last_directory: partition.last_in_sync.map_or(Uuid::ZERO, |(_, at)| at),
        ..SnapshotPartition::default()
    }
}

fn partition_in(partition: &SnapshotPartition) -> PartitionImage {
    let brokers = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect::<Vec<_>>();
    PartitionImage {
        replicas: brokers(&partition.replicas),
        isr: brokers(&partition.isr),
        leader: (partition.leader >= 0).then_some(BrokerId(partition.leader)),
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        unclean_epoch: partition.unclean_epoch,
        last_in_sync: (partition.last_in_sync >= 0)
            .then_some((BrokerId(partition.last_in_sync), partition.last_directory)),
    }
}

#[cfg(test)]
mod tests {
    use alloc::string::String;

    use proptest::collection::{btree_map, vec};
    use proptest::option;
    use proptest::prelude::*;

    use super::*;
    use crate::command::METADATA_VERSION;

    fn name() -> impl Strategy<Value = Str> {
        any::<String>().prop_map(|text| Str::from(text.as_str()))
    }

    fn uuid() -> impl Strategy<Value = Uuid> {
        any::<[u8; 16]>().prop_map(Uuid)
    }

    fn broker_id() -> impl Strategy<Value = BrokerId> {
        prop_oneof![0..3, 0..i32::MAX].prop_map(BrokerId)
    }

    fn broker() -> impl Strategy<Value = Registration> {
        let endpoint = (name(), any::<u16>()).prop_map(|(host, port)| Endpoint { host, port });
        let place = (btree_map(name(), endpoint, 0..3), option::of(name()));
        (uuid(), uuid(), any::<i64>(), place, any::<bool>()).prop_map(
            |(incarnation, directory, epoch, (endpoints, rack), fenced)| Registration {
                incarnation,
                directory,
                epoch,
                endpoints,
                rack,
                fenced,
            },
        )
    }

    fn partition() -> impl Strategy<Value = PartitionImage> {
        let brokers = || vec(broker_id(), 0..4);
        let epochs = (any::<i32>(), any::<i32>(), any::<i32>());
        let last = option::of((broker_id(), uuid()));
        let ids = (brokers(), brokers(), option::of(broker_id()));
        (ids, epochs, last).prop_map(|((replicas, isr, leader), epochs, last_in_sync)| {
            let (leader_epoch, partition_epoch, unclean_epoch) = epochs;
            PartitionImage {
                replicas,
                isr,
                leader,
                leader_epoch,
                partition_epoch,
                unclean_epoch,
                last_in_sync,
            }
        })
    }

    fn topic() -> impl Strategy<Value = Topic> {
        let configs = btree_map(name(), name(), 0..4);
        (uuid(), any::<i64>(), vec(partition(), 0..4), configs).prop_map(
            |(id, next_producer_id, partitions, configs)| Topic {
                id,
                next_producer_id,
                partitions,
                configs,
            },
        )
    }

    fn image() -> impl Strategy<Value = Image> {
        let founded = uuid().prop_filter("all zeros stands for none", |id| *id != Uuid::ZERO);
        let scalars = (any::<u64>(), any::<u64>(), any::<i64>());
        let latest = (any::<u64>(), any::<u64>());
        (
            scalars,
            option::of(founded),
            btree_map(broker_id(), broker(), 0..4),
            btree_map(name(), topic().prop_map(Arc::new), 0..4),
            btree_map(uuid(), name(), 0..4),
            btree_map(broker_id(), latest, 0..4),
        )
            .prop_map(
                |(scalars, cluster_id, brokers, topics, names, applied)| Image {
                    features: BTreeMap::from([(METADATA_VERSION.into(), 1)]),
                    configs: BTreeMap::from([(
                        (ResourceType::Broker, "1".into()),
                        BTreeMap::from([("log.retention.ms".into(), "1".into())]),
                    )]),
                    reassignments: BTreeMap::new(),
                    eligible: Eligible::default(),
                    remote: RemoteTopics::default(),
                    lineage: Lineage::default(),
                    replication: Default::default(),
                    security: Security::default(),
                    index: MetaIndex(scalars.0),
                    term: scalars.1,
                    cluster_id,
                    brokers,
                    topics,
                    names,
                    next_producer_id: scalars.2,
                    applied,
                },
            )
    }

    proptest! {
        #[test]
        fn an_image_survives_its_snapshot(image in image()) {
            let bytes = image.encode().expect("every field fits");
            prop_assert_eq!(Image::decode(bytes), Ok(image));
        }

        #[test]
        fn a_cut_snapshot_is_refused(image in image(), cut in any::<prop::sample::Index>()) {
            let bytes = image.encode().expect("every field fits");
            let cut = bytes.slice(..cut.index(bytes.len()));
            prop_assert!(Image::decode(cut).is_err());
        }
    }
}
