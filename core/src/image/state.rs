//! The image that commands build. `apply` is pure: equal commands make equal images on every node.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::configs::ResourceType;
use super::eligible::{Eligible, Logs};
use super::lineage::Lineage;
use super::reassignment::Reassignment;
use super::remote::RemoteTopics;
use super::replication::Replication;
use crate::command::{Command, RECOVERY_METADATA_VERSION, Record};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, Epoch, MetaIndex, ProposalId};
use crate::security::Security;
use crate::wire::generated::broker_record::BrokerEndpoint;
use crate::wire::generated::{BrokerRecord, ConfigRecord, PartitionChangeRecord, PartitionRecord};
use crate::wire::{Str, Uuid};
use crate::{mutant, older_releases};

/// Where clients reach a broker by one of its listeners.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Endpoint {
    /// A name or an address.
    pub host: Str,
    /// The port.
    pub port: u16,
}

/// A registered broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Registration {
    /// The run of the broker that registered.
    pub incarnation: Uuid,
    /// The data folder of the broker: who registers with it again is the same broker, restarted.
    pub directory: Uuid,
    /// Grows with every registration: the index of the command that made it.
    pub epoch: i64,
    /// Where clients reach it, by the name of the listener (KIP-103).
    pub endpoints: BTreeMap<Str, Endpoint>,
    /// `broker.rack`.
    pub rack: Option<Str>,
    /// Not to be given any work.
    pub fenced: bool,
}

/// A partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct PartitionImage {
    /// Where its replicas are, the preferred leader first.
    pub replicas: Vec<BrokerId>,
    /// The in-sync replicas.
    pub isr: Vec<BrokerId>,
    /// The leader, if one of the in-sync replicas is alive.
    pub leader: Option<BrokerId>,
    /// Grows with every leader.
    pub leader_epoch: Epoch,
    /// Grows with every change of the partition.
    pub partition_epoch: i32,
    /// The last epoch whose leader was not in sync when it was elected, as an administrator asked for (KIP-460); 0 if there was none. What was
    /// acknowledged before it may be lost.
    pub unclean_epoch: Epoch,
    /// Who was in sync last, if nobody is any more, and the data folder that it had then: another has taken its place. If it comes back with
    /// that one, all is there again.
    ///
    /// If that broker has returned on an old copy of its directory, the id is the incarnation of its last process on the current one.
    /// A partition with one replica has this although it has an ISR: see [`Self::has_restarted_empty`].
    pub last_in_sync: Option<(BrokerId, Uuid)>,
}

impl PartitionImage {
    /// Returns true if the only replica has lost its log, and no operator has accepted that yet.
    pub fn has_restarted_empty(&self) -> bool {
        self.last_in_sync.is_some() && !self.isr.is_empty()
    }
}

/// A topic.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Topic {
    /// Its id, never given to another.
    pub id: Uuid,
    /// The least producer id that no broker had been given when it was created: producers with smaller ones may be older
    /// than the topic, all others are younger. 0 if that is not known.
    pub next_producer_id: i64,
    /// Its partitions, by number.
    pub partitions: Vec<PartitionImage>,
    /// What was set for it alone.
    pub configs: BTreeMap<Str, Str>,
}

/// All metadata at one index.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Image {
    /// The last command in it.
    pub index: MetaIndex,
    /// Term of the latest controller whose command was applied.
    pub term: u64,
    /// The cluster's internal id, once it is founded. Clients see [`Image::public_cluster_id`].
    pub cluster_id: Option<Uuid>,
    /// What all brokers know, by name: the level that may be used.
    pub features: BTreeMap<Str, i16>,
    /// Registered brokers.
    pub brokers: BTreeMap<BrokerId, Registration>,
    /// Topics by name. The images before and after a command share those that it leaves as they are: a controller makes one for each decision.
    pub topics: BTreeMap<Str, Arc<Topic>>,
    /// What was set for other resources than topics, by their types and names.
    pub configs: BTreeMap<(ResourceType, Str), BTreeMap<Str, Str>>,
    /// Names by id.
    pub names: BTreeMap<Uuid, Str>,
    /// The next producer id that no broker was given.
    pub next_producer_id: i64,
    /// ACLs, SCRAM credentials and quotas.
    pub security: Security,
    /// The partitions that are being reassigned, by topic id and number.
    pub(super) reassignments: BTreeMap<(Uuid, i32), Reassignment>,
    pub(super) eligible: Eligible,
    pub(super) replication: Replication,
    pub(super) remote: RemoteTopics,
    pub(super) lineage: Lineage,
    /// The latest proposal of each broker that was applied: a repeat is void.
    pub(super) applied: BTreeMap<BrokerId, (u64, u64)>,
}

/// What a command changed.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Delta {
    /// False if the command was void: of a deposed controller, a repeat, or decided on another image.
    pub applied: bool,
    /// Brokers that registered or were fenced or unfenced.
    pub brokers: Vec<BrokerId>,
    /// Topics that were created.
    pub created: Vec<Str>,
    /// Topics that are gone, as they were.
    pub removed: Vec<(Str, Arc<Topic>)>,
    /// Partitions that were created or changed.
    pub partitions: BTreeSet<(Uuid, i32)>,
    /// Those of them whose reassignment began, changed or ended.
    pub reassigned: BTreeSet<(Uuid, i32)>,
    /// Topics of which a config was set or taken back.
    pub configured: BTreeSet<Uuid>,
    /// The same was done for a broker, or for all.
    pub broker_configured: bool,
    /// Configs that were set or deleted: the resource's type, its name, and the key.
    pub configs: Vec<(ResourceType, Str, Str)>,
    /// Partitions whose remote log was created, changed or dropped.
    pub remote_logs: BTreeSet<(Uuid, i32)>,
    /// A topic's remote logs were dropped, so its objects can be deleted.
    pub has_dropped_remote_logs: bool,
    /// The number of replicas that a topic is to reach has changed.
    pub has_wanted_replicas: bool,
    /// Producer ids that a broker was given: first and end.
    pub producer_ids: Vec<(BrokerId, i64, i64)>,
}

impl Image {
    /// Applies the command at `index`, which must be the next.
    ///
    /// # Panics
    /// If `index` is not the next: a gap in the metadata log is a bug of whoever delivers it.
    pub fn apply_command(&mut self, index: MetaIndex, command: &Command) -> Delta {
        assert_eq!(index.0, self.index.0 + 1, "the metadata log has a gap");
        let on_another = command.base.is_some_and(|base| base != self.index);
        mutant!(AnyBase => on_another = false);
        self.index = index;
        let mut delta = Delta::default();
        let deposed = command.term < self.term;
        let void = deposed || self.is_repeat(command.id);
        if void || on_another {
            return delta;
        }
        self.term = command.term;
        self.applied
            .insert(command.id.broker, (command.id.boot, command.id.seq));
        delta.applied = true;
        for record in older_releases::upgrade_records(&command.records).iter() {
            self.apply_record(record, &mut delta);
        }
        if self.metadata_version() >= RECOVERY_METADATA_VERSION {
            self.lineage.on_applied(command.id);
        }
        delta
    }

    fn is_repeat(&self, id: ProposalId) -> bool {
        self.applied
            .get(&id.broker)
            .is_some_and(|&(boot, seq)| boot == id.boot && id.seq <= seq)
    }

    pub(super) fn apply_record(&mut self, record: &Record, delta: &mut Delta) {
        match record {
            Record::Cluster(record) => {
                self.cluster_id = Some(record.cluster_id);
                if let Some(id) = &record.configured_id {
                    (self.lineage.public_id, self.lineage.is_id_configured) =
                        (Some(id.detach()), true);
                }
            }
            Record::LastCopyLost(record) => {
                if let Some(partition) = partition_mut(
                    &self.names,
                    &mut self.topics,
                    record.topic_id,
                    record.partition,
                ) {
                    partition.last_in_sync = Some((BrokerId(record.broker_id), record.holder));
                    self.lineage.on_last_copy_lost(BrokerId(record.broker_id));
                }
            }
            Record::ElectedEnd(record) => self.apply_elected_end(record),
            Record::LaterMetadata(record) => self.apply_later_metadata(record),
            Record::Bookmark(record) => {
                self.apply_bookmark(BrokerId(record.broker_id), MetaIndex(record.index as u64))
            }
            Record::FeatureLevel(record) => {
                let had_safe_defaults = self.has_safe_defaults();
                self.features.insert(record.name.detach(), record.level);
                if self.has_safe_defaults() && !had_safe_defaults {
                    self.start_safe_defaults(&record.brokers_without_min_isr, delta);
                }
            }
            Record::WantedReplicas(record) => self.apply_wanted_replicas(record, delta),
            Record::Broker(record) => {
                let logs = match (record.clean_start, record.old_copy) {
                    (_, true) => Logs::Lost,
                    (true, false) => Logs::Intact,
                    (false, false) => Logs::Unverified,
                };
                self.update_lost_directories(BrokerId(record.broker_id), record.directory);
                self.apply_broker(record, logs, delta);
            }
            Record::BrokerChange(record) => {
                let id = BrokerId(record.broker_id);
                if let Some(broker) = self.brokers.get_mut(&id)
                    && broker.epoch == record.broker_epoch
                {
                    broker.fenced = record.fenced;
                    delta.brokers.push(id);
                }
            }
            Record::Acl(_) | Record::ScramCredential(_) | Record::Quota(_) => {
                self.security.apply_record(record)
            }
            Record::RemoteTopic(_) | Record::RemoteLog(_) => self.apply_remote(record, delta),
            Record::Topic(record) => {
                let name = record.name.detach();
                let topic = Topic {
                    id: record.topic_id,
                    next_producer_id: record.next_producer_id,
                    partitions: Vec::new(),
                    configs: BTreeMap::new(),
                };
                self.names.insert(record.topic_id, name.clone());
                self.topics.insert(name.clone(), Arc::new(topic));
                delta.created.push(name);
            }
            Record::Partition(record) => self.apply_partition(record, delta),
            Record::PartitionChange(record) => {
                if record.new_leader && record.leader >= 0 {
                    (self.lineage.recovering).remove(&(record.topic_id, record.partition));
                }
                self.apply_change(record, delta);
            }
            Record::Reassignment(record) => {
                let key = (record.topic_id, record.partition);
                let was_replicated = self.is_replicated(key);
                self.apply_reassignment(record, delta);
                self.update_default_min_isr(key, was_replicated);
                self.update_eligible(key, &[], false);
                if record.done {
                    self.prune_wanted_replicas(key.0);
                }
            }
            Record::RemoveTopic(record) => {
                delta.has_dropped_remote_logs |= self.remote.remove(record.topic_id);
                self.forget_replication(record.topic_id);
                self.reassignments
                    .retain(|(topic, _), _| *topic != record.topic_id);
                Arc::make_mut(&mut self.lineage.elected_ends)
                    .retain(|(topic, _), _| *topic != record.topic_id);
                (self.lineage.recovering).retain(|(topic, _), _| *topic != record.topic_id);
                if let Some(name) = self.names.remove(&record.topic_id)
                    && let Some(topic) = self.topics.remove(&name)
                {
                    delta.removed.push((name, topic));
                }
                self.prune_eligible();
            }
            Record::RemoveBroker(record) => {
                let id = BrokerId(record.broker_id);
                self.brokers.remove(&id);
                self.lineage.bookmarks.remove(&id);
                self.lineage.later_metadata.remove(&id);
                self.reset_eligible_broker(id, 1, Logs::Lost);
                delta.brokers.push(id);
            }
            Record::Config(record) => {
                self.apply_config(record, delta);
                if &*record.name == "min.insync.replicas" {
                    self.prune_eligible();
                }
            }
            Record::ProducerIds(record) => {
                let first = self.next_producer_id;
                self.next_producer_id = first + i64::from(record.count);
                delta
                    .producer_ids
                    .push((BrokerId(record.broker_id), first, self.next_producer_id));
            }
        }
    }

    fn apply_config(&mut self, record: &ConfigRecord, delta: &mut Delta) {
        let Some(kind) = ResourceType::of(record.resource_type) else {
            return;
        };
        let key = (kind, record.resource.detach());
        delta
            .configs
            .push((kind, key.1.clone(), record.name.detach()));
        let configs = match kind {
            ResourceType::Topic => {
                let Some(topic) = self.topics.get_mut(&record.resource) else {
                    return;
                };
                let topic = Arc::make_mut(topic);
                delta.configured.insert(topic.id);
                &mut topic.configs
            }
            _ => {
                delta.broker_configured |= kind == ResourceType::Broker;
                self.configs.entry(key.clone()).or_default()
            }
        };
        match &record.value {
            Some(value) => configs.insert(record.name.detach(), value.detach()),
            None => configs.remove(&record.name),
        };
        if configs.is_empty() {
            self.configs.remove(&key);
        }
    }

    fn apply_broker(&mut self, record: &BrokerRecord, mut logs: Logs, delta: &mut Delta) {
        let id = BrokerId(record.broker_id);
        let endpoint = |endpoint: &BrokerEndpoint| {
            let (host, port) = (endpoint.host.detach(), endpoint.port);
            (endpoint.name.detach(), Endpoint { host, port })
        };
        let broker = Registration {
            incarnation: record.incarnation,
            directory: record.directory,
            epoch: self.index.0 as i64,
            endpoints: record.endpoints.iter().map(endpoint).collect(),
            rack: record.rack.as_ref().map(Str::detach),
            fenced: record.fenced,
        };
        let former = self.brokers.insert(id, broker);
        if former.is_none_or(|former| former.directory != record.directory) {
            self.lineage.on_directory_lost(id);
            logs = Logs::Lost;
        } else if record.old_copy
            && self.metadata_version() >= crate::command::TAGGED_FIELDS_METADATA_VERSION
        {
            self.lineage.on_directory_lost(id);
        }
        if logs == Logs::Lost {
            self.replace_bookmark(id);
        }
        self.reset_eligible_broker(id, record.min_insync_replicas, logs);
        delta.brokers.push(id);
    }

    fn apply_partition(&mut self, record: &PartitionRecord, delta: &mut Delta) {
        let brokers = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect::<Vec<_>>();
        let leader_epoch = self.first_epoch(record.topic_id);
        let Some(topic) = self
            .names
            .get(&record.topic_id)
            .and_then(|name| self.topics.get_mut(name))
            .map(Arc::make_mut)
        else {
            return;
        };
        if record.partition as usize != topic.partitions.len() {
            return;
        }
        topic.partitions.push(PartitionImage {
            replicas: brokers(&record.replicas),
            isr: brokers(&record.isr),
            leader: (record.leader >= 0).then_some(BrokerId(record.leader)),
            leader_epoch,
            partition_epoch: 0,
            unclean_epoch: 0,
            last_in_sync: None,
        });
        self.update_default_min_isr((record.topic_id, record.partition), false);
        delta.partitions.insert((record.topic_id, record.partition));
    }

    fn apply_change(&mut self, record: &PartitionChangeRecord, delta: &mut Delta) {
        let Some(partition) = partition_mut(
            &self.names,
            &mut self.topics,
            record.topic_id,
            record.partition,
        ) else {
            return;
        };
        let mut isr_before = None;
        if let Some(isr) = &record.isr {
            partition.last_in_sync = match partition.isr[..] {
                [last] if isr.is_empty() => {
                    self.lineage.on_last_copy_lost(last);
                    let broker = self.brokers.get(&last);
                    broker.map(|broker| (last, broker.directory))
                }
                _ => None,
            };
            isr_before = Some(core::mem::replace(
                &mut partition.isr,
                isr.iter().copied().map(BrokerId).collect(),
            ));
        }
        if record.new_leader {
            partition.leader = (record.leader >= 0).then_some(BrokerId(record.leader));
            let epoch = partition.leader_epoch + 1;
            mutant!(SameEpochElected => epoch = partition.leader_epoch);
            partition.leader_epoch = epoch;
            if record.unclean {
                partition.unclean_epoch = partition.leader_epoch;
            }
        }
        partition.partition_epoch += 1;
        if let Some(before) = isr_before {
            self.update_default_min_isr((record.topic_id, record.partition), true);
            self.update_eligible((record.topic_id, record.partition), &before, record.unclean);
        } else {
            self.prune_last_known((record.topic_id, record.partition));
        }
        delta.partitions.insert((record.topic_id, record.partition));
    }

    /// The id of a topic that a request names by name or by id.
    pub(crate) fn resolve(&self, by_id: bool, name: &Str, id: Uuid) -> Result<Uuid, ErrorCode> {
        if by_id {
            let known = self.names.contains_key(&id);
            return known.then_some(id).ok_or(ErrorCode::UnknownTopicId);
        }
        let topic = self.topics.get(name);
        topic
            .map(|topic| topic.id)
            .ok_or(ErrorCode::UnknownTopicOrPartition)
    }

    /// The topic with this id, and its name.
    pub fn topic_by_id(&self, id: Uuid) -> Option<(&Str, &Arc<Topic>)> {
        let name = self.names.get(&id)?;
        Some((name, self.topics.get(name)?))
    }

    /// The partition, by the id of its topic.
    pub fn partition(&self, topic: Uuid, partition: i32) -> Option<&PartitionImage> {
        let (_, topic) = self.topic_by_id(topic)?;
        topic.partitions.get(usize::try_from(partition).ok()?)
    }

    /// The broker's epoch: which of its runs is registered.
    pub fn broker_epoch(&self, id: BrokerId) -> Option<i64> {
        self.brokers.get(&id).map(|broker| broker.epoch)
    }

    /// True if the broker may be given work.
    pub fn is_alive(&self, id: BrokerId) -> bool {
        self.brokers.get(&id).is_some_and(|broker| !broker.fenced)
    }

    /// Brokers that may be given work.
    pub fn alive(&self) -> impl Iterator<Item = (BrokerId, &Registration)> + '_ {
        self.brokers
            .iter()
            .filter(|(_, broker)| !broker.fenced)
            .map(|(&id, broker)| (id, broker))
    }
}

/// Takes the image's fields apart, so that the caller can still use the others.
pub(super) fn partition_mut<'a>(
    names: &BTreeMap<Uuid, Str>,
    topics: &'a mut BTreeMap<Str, Arc<Topic>>,
    topic: Uuid,
    number: i32,
) -> Option<&'a mut PartitionImage> {
    Arc::make_mut(topics.get_mut(names.get(&topic)?)?)
        .partitions
        .get_mut(number as usize)
}
