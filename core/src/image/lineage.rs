//! Tells this cluster from its copies.
//!
//! A copy of the data directories has the same cluster id, and from its start on another history of commands. Each controller process
//! proposes under a random boot id, so a command's id identifies one point of one history. `history.rs` compares such points.

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::ToString;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::bookmarks::Bookmark;
use super::recovery_point::RecoveryPoint;
use super::state::{Image, PartitionImage, partition_mut};
use crate::command::{METADATA_VERSION, TAGGED_FIELDS_METADATA_VERSION};
use crate::config::Config;
use crate::ids::{BrokerId, Epoch, Offset, ProposalId};
use crate::names::TRANSACTIONS_TOPIC;
use crate::time::Wall;
use crate::wire::generated::ElectedEndRecord;
use crate::wire::{Str, Uuid};

/// The runs of commands that the image remembers.
pub(super) const MAX_RUNS: usize = 1_000;

/// Metadata that is recovered may be older than the logs. It skips this many leader epochs, and producer ids, that they may contain.
const SKIPPED_EPOCHS: i32 = 100_000;
const SKIPPED_PRODUCER_IDS: i64 = 1 << 32;

/// No checksum covers a batch's leader epoch, so one that more recoveries than these would have to explain counts as corrupt.
const MAX_UNKNOWN_RECOVERIES: i32 = 10;

/// The same metadata may be recovered again, so epochs and ids are also at least the seconds since this time, the start of 2025.
const CLOCK_ORIGIN_S: i64 = 1_735_689_600;

/// The boot id and the sequence number of a command.
pub(super) type CommandId = (u64, u64);

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Lineage {
    /// The id that clients see, if it is not [`Image::cluster_id`].
    pub(super) public_id: Option<Str>,
    pub(super) is_id_configured: bool,
    pub(super) latest: Option<CommandId>,
    /// The last command of each earlier run of commands from one controller process, oldest first.
    pub(super) earlier: Arc<VecDeque<CommandId>>,
    /// The partitions without a leader since a recovery.
    pub(super) recovering: BTreeMap<(Uuid, i32), Recovering>,
    /// The log end of the winner of each partition's last unclean election, if it had records.
    pub(super) elected_ends: Arc<BTreeMap<(Uuid, i32), ElectedEnd>>,
    /// The replaced data directories that have a partition's last copy, with the last incarnation that registered on each.
    pub(super) lost_directories: BTreeMap<Uuid, Uuid>,
    /// These three are kept from feature level 4 on.
    pub(super) bookmarks: BTreeMap<BrokerId, Bookmark>,
    pub(super) recovery_point: Option<RecoveryPoint>,
    /// The nodes that have evidence of later metadata.
    pub(super) later_metadata: BTreeSet<BrokerId>,
}

/// What the recovered metadata knew of a partition.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Recovering {
    /// The replicas that were complete, and have not changed their directory.
    pub(crate) complete: Vec<BrokerId>,
    /// From feature level 4 on.
    pub(crate) former: Option<FormerLog>,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(crate) struct FormerLog {
    pub(crate) leader_epoch: Epoch,
    /// The complete replicas had reached this offset: it was uploaded, or an unclean election had kept it.
    pub(crate) min_end: Offset,
}

/// Where the log ended that an unclean election has kept. Every later leader must have that log.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct ElectedEnd {
    pub(crate) offset: Offset,
    /// The leader epoch of the last record, unless there is none or it was deleted.
    pub(crate) last_epoch: Option<Epoch>,
    /// Outdated configs may have removed records that the other replicas have.
    pub(crate) was_compacted: bool,
}

impl ElectedEnd {
    /// A negative epoch means none.
    pub(crate) fn new(offset: Offset, last_epoch: Epoch, was_compacted: bool) -> Self {
        let last_epoch = (last_epoch >= 0).then_some(last_epoch);
        Self {
            offset,
            last_epoch,
            was_compacted,
        }
    }
}

impl Lineage {
    pub(super) fn on_directory_lost(&mut self, broker: BrokerId) {
        self.recovering
            .retain(|_, Recovering { complete, former }| {
                complete.retain(|id| *id != broker);
                // From feature level 4 on the entry stays, because it also prevents an automatic unclean election.
                !complete.is_empty() || former.is_some()
            });
    }

    pub(super) fn on_applied(&mut self, id: ProposalId) {
        let before = self.latest.replace((id.boot, id.seq));
        if let Some(ended) = before.filter(|(boot, _)| *boot != id.boot) {
            let earlier = Arc::make_mut(&mut self.earlier);
            if earlier.len() == MAX_RUNS {
                earlier.pop_front();
            }
            earlier.push_back(ended);
        }
    }
}

/// Raises an epoch to at least [`SKIPPED_EPOCHS`] beyond `used`. It does so in whole steps, so that two recoveries still differ by the
/// time between them.
pub(crate) fn skip_epochs(epoch: Epoch, used: Epoch) -> Epoch {
    let min = used.saturating_add(SKIPPED_EPOCHS);
    epoch.max(min.saturating_add(epoch.saturating_sub(min).rem_euclid(SKIPPED_EPOCHS)))
}

impl PartitionImage {
    /// Returns true if the cluster was recovered after this leader epoch, which may be somewhat later than the recovered metadata.
    pub(crate) fn was_recovered_since(&self, epoch: Epoch) -> bool {
        self.leader_epoch.saturating_sub(epoch) > SKIPPED_EPOCHS / 2
    }
}

impl Image {
    /// The [bookmark](Self::bookmark) that `highwater recover` leaves.
    pub const RECOVERED_BOOKMARK: &str = "recovered";

    /// Returns the cluster id that clients see.
    ///
    /// Nodes and the object store know the cluster by [`Image::cluster_id`], which is always random. So two clusters stay apart even if
    /// they were founded with the same `cluster.id`, or one was recovered from the other.
    pub fn public_cluster_id(&self) -> Option<Str> {
        let own = || Some(self.cluster_id?.to_string().into());
        self.lineage.public_id.clone().or_else(own)
    }

    /// Returns true if the cluster was founded with another `cluster.id` than this one. Earlier releases ignored that setting, so it
    /// excludes no cluster that was founded without it.
    pub fn excludes_cluster_id(&self, configured: &str) -> bool {
        self.lineage.is_id_configured && self.lineage.public_id.as_deref() != Some(configured)
    }

    /// Returns a partition that awaits its first leader after a recovery, if it had a complete replica.
    pub(crate) fn recovering(&self, partition: (Uuid, i32)) -> Option<&Recovering> {
        self.lineage.recovering.get(&partition)
    }

    /// Returns the greatest leader epoch that an intact log of a partition can have. An earlier recovery, of which this metadata knows
    /// nothing, may have skipped more epochs than this one. The first election goes beyond them.
    pub(crate) fn max_log_epoch(&self, key: (Uuid, i32), partition: &PartitionImage) -> Epoch {
        match self.recovering(key).is_some_and(|it| it.former.is_some()) {
            true => partition
                .leader_epoch
                .saturating_add(MAX_UNKNOWN_RECOVERIES * 2 * SKIPPED_EPOCHS),
            false => partition.leader_epoch,
        }
    }

    pub(super) fn apply_elected_end(&mut self, record: &ElectedEndRecord) {
        let end = ElectedEnd::new(record.end_offset, record.last_epoch, record.was_compacted);
        Arc::make_mut(&mut self.lineage.elected_ends)
            .insert((record.topic_id, record.partition), end);
        if record.raised_epoch > 0
            && let Some(partition) = partition_mut(
                &self.names,
                &mut self.topics,
                record.topic_id,
                record.partition,
            )
        {
            (partition.leader_epoch, partition.unclean_epoch) =
                (record.raised_epoch, record.raised_epoch);
        }
    }

    /// Returns the end of the log that a partition's last unclean election has kept, or that of an empty log.
    pub(crate) fn elected_end(&self, partition: (Uuid, i32)) -> ElectedEnd {
        let end = self.lineage.elected_ends.get(&partition);
        end.copied().unwrap_or_default()
    }

    /// Returns true if a directory is an earlier backup of a replaced one, and so may lack the last copies that it had.
    pub(crate) fn predates_lost_directory(&self, directory: Uuid, incarnations: &[Uuid]) -> bool {
        let last = self.lineage.lost_directories.get(&directory);
        !incarnations.is_empty() && last.is_some_and(|last| !incarnations.contains(last))
    }

    /// Remembers a broker's registration before the next one replaces it, and forgets the directories that no partition awaits.
    pub(super) fn update_lost_directories(&mut self, broker: BrokerId, new_directory: Uuid) {
        if self.metadata_version() >= TAGGED_FIELDS_METADATA_VERSION
            && let Some(old) = self
                .brokers
                .get(&broker)
                .filter(|old| old.directory != new_directory)
        {
            self.lineage
                .lost_directories
                .entry(old.directory)
                .or_insert(old.incarnation);
        }
        self.lineage.lost_directories.retain(|directory, _| {
            let mut partitions = self.topics.values().flat_map(|topic| &topic.partitions);
            partitions.any(|one| {
                one.last_in_sync
                    .is_some_and(|(_, holder)| holder == *directory)
            })
        });
    }

    /// Returns the lowest producer id that was given out since the last recovery, or 0. The transaction log may be older than the
    /// partitions, so a recovery treats it like a topic that is younger than all earlier producers.
    pub(crate) fn min_recovered_producer_id(&self) -> i64 {
        let topic = self.topics.get(&TRANSACTIONS_TOPIC);
        let recovered = topic.filter(|topic| self.first_epoch(topic.id) > 0);
        recovered.map_or(0, |topic| topic.next_producer_id)
    }

    /// Returns the first leader epoch of a partition that is added to a topic. If the topic was recovered, a broker may still have a log
    /// of that partition from the former cluster, so it skips the same epochs as the first partition.
    pub(super) fn first_epoch(&self, topic_id: Uuid) -> Epoch {
        let first = self.partition(topic_id, 0).map(|first| first.leader_epoch);
        let may_skip = self.metadata_version() >= TAGGED_FIELDS_METADATA_VERSION;
        (first.filter(|epoch| may_skip && *epoch >= SKIPPED_EPOCHS)).unwrap_or(0)
    }

    /// Records what is known of each partition's complete replicas. [`Self::recover`] does that too, but it must precede the adoption of
    /// later objects, which a consistent backup lacks.
    pub fn begin_recovery(&mut self) {
        let has_former = self.metadata_version() >= TAGGED_FIELDS_METADATA_VERSION;
        for topic in self.topics.values() {
            for (number, partition) in (0..).zip(&topic.partitions) {
                let key = (topic.id, number);
                let eligible = self.eligible.replicas.get(&key).into_iter().flatten();
                let complete = Vec::from_iter(partition.isr.iter().chain(eligible).copied());
                if complete.is_empty() || partition.last_in_sync.is_some() {
                    continue;
                }
                let uploaded = self.remote_log(topic.id, number).map_or(0, |log| log.end());
                let former = has_former.then_some(FormerLog {
                    leader_epoch: partition.leader_epoch,
                    min_end: uploaded.max(self.elected_end(key).offset),
                });
                (self.lineage.recovering.entry(key)).or_insert(Recovering { complete, former });
            }
        }
    }

    /// Turns metadata that may be out of date into that of a recovered cluster with the internal id `cluster_id`.
    ///
    /// No ISR is trusted: each partition waits until the controller has compared the logs of all its replicas. Objects stay in the
    /// former cluster's directory. Clients see the former id if `keeps_public_id`, and otherwise `config`'s or the internal one.
    pub fn recover(&mut self, cluster_id: Uuid, keeps_public_id: bool, config: &Config, now: Wall) {
        let configured = config.cluster_id.clone();
        self.begin_recovery();
        let recovering = core::mem::take(&mut self.lineage.recovering);
        let lost_directories = core::mem::take(&mut self.lineage.lost_directories);
        let bookmarks = core::mem::take(&mut self.lineage.bookmarks);
        // The nodes of an unaccepted report may never return, so the founder takes it over.
        let reporter = self.lineage.later_metadata.first().map(|_| config.broker);
        let recovery_point = self.as_recovery_point();
        let seconds = (now.0 / 1_000 - CLOCK_ORIGIN_S).clamp(0, 1 << 30);
        self.lineage = match keeps_public_id {
            true => Lineage {
                public_id: self.public_cluster_id(),
                is_id_configured: self.lineage.is_id_configured,
                ..Lineage::default()
            },
            false => Lineage {
                is_id_configured: configured.is_some(),
                public_id: configured,
                ..Lineage::default()
            },
        };
        let former = self.cluster_id.replace(cluster_id).unwrap_or_default();
        let level = self
            .metadata_version()
            .max(crate::command::MIN_METADATA_VERSION);
        self.features.insert(METADATA_VERSION.into(), level);
        self.next_producer_id = (self.next_producer_id + SKIPPED_PRODUCER_IDS).max(seconds << 24);
        if let Some(topic) = self.topics.get_mut(&TRANSACTIONS_TOPIC) {
            Arc::make_mut(topic).next_producer_id = self.next_producer_id;
        }
        for broker in self.brokers.values_mut() {
            broker.fenced = true;
        }
        for topic in self.topics.values_mut().map(Arc::make_mut) {
            for (number, partition) in (0..).zip(&mut topic.partitions) {
                partition.isr.clear();
                self.eligible.replicas.remove(&(topic.id, number));
                self.eligible.last_known.remove(&(topic.id, number));
                partition.leader = None;
                partition.leader_epoch = skip_epochs(seconds as i32, partition.leader_epoch);
                partition.partition_epoch += 1;
                self.remote
                    .inherit((topic.id, number), partition.leader_epoch, former);
            }
        }
        // A replica that was being added may have the longest log by now, so it stays.
        self.reassignments.clear();
        self.lineage.recovering = recovering;
        self.lineage.lost_directories = lost_directories;
        self.lineage.bookmarks = bookmarks;
        self.lineage.recovery_point = recovery_point;
        self.lineage.later_metadata.extend(reporter);
        self.forget_store();
    }

    /// Takes a recovered image's leader epochs beyond those of the node's `present` metadata, which may be an earlier attempt's.
    pub fn skip_epochs_of(&mut self, present: &Self) {
        for topic in self.topics.values_mut().map(Arc::make_mut) {
            for (number, partition) in (0..).zip(&mut topic.partitions) {
                let used = present
                    .partition(topic.id, number)
                    .map(|it| it.leader_epoch);
                if let Some(used) = used.filter(|used| *used > partition.leader_epoch) {
                    partition.leader_epoch = skip_epochs(partition.leader_epoch, used);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::{Command, Record};

    fn apply_records(image: &mut Image, boot: u64, seq: u64, records: Vec<Record>) {
        let command = Command {
            id: ProposalId {
                broker: BrokerId(1),
                boot,
                seq,
            },
            term: 1,
            base: None,
            records,
        };
        image.apply_command(crate::ids::MetaIndex(image.index.0 + 1), &command);
    }

    #[test]
    fn a_partition_that_is_added_after_a_recovery_skips_epochs_too() {
        use crate::wire::generated::{PartitionRecord, TopicRecord};

        let (mut image, topic_id) = (Image::default(), Uuid([1; 16]));
        (image.features).insert(METADATA_VERSION.into(), TAGGED_FIELDS_METADATA_VERSION);
        let topic = Record::Topic(TopicRecord {
            name: "t".into(),
            topic_id,
            ..TopicRecord::default()
        });
        let partition = |partition| {
            Record::Partition(PartitionRecord {
                topic_id,
                partition,
                ..PartitionRecord::default()
            })
        };
        apply_records(&mut image, 1, 1, [topic, partition(0), partition(1)].into());
        let epoch = |image: &Image, number| image.partition(topic_id, number).unwrap().leader_epoch;
        assert_eq!(epoch(&image, 1), 0);
        let config = Config::new(BrokerId(1), "localhost", 9092);
        image.recover(Uuid([2; 16]), true, &config, Wall(0));
        apply_records(&mut image, 2, 1, [partition(2)].into());
        assert_eq!(epoch(&image, 2), SKIPPED_EPOCHS);
    }

    #[test]
    fn a_lost_directory_is_known_after_a_recovery_and_a_snapshot() {
        let (mut image, [directory, earlier, last]) =
            (Image::default(), [1, 2, 3].map(|byte| Uuid([byte; 16])));
        (image.features).insert(METADATA_VERSION.into(), TAGGED_FIELDS_METADATA_VERSION);
        image.lineage.lost_directories.insert(directory, last);
        let config = Config::new(BrokerId(1), "localhost", 9092);
        image.recover(Uuid([4; 16]), true, &config, Wall(0));
        let image = Image::decode(image.encode().unwrap()).unwrap();
        assert_eq!(
            [earlier, last].map(|one| image.predates_lost_directory(directory, &[one])),
            [true, false]
        );
    }

    #[test]
    fn two_recoveries_of_recovered_metadata_use_different_epochs() {
        assert_eq!(skip_epochs(5_000_000, 3), 5_000_000);
        let attempts = [5_000_001, 5_000_060, 5_000_120].map(|now| skip_epochs(now, 5_000_003));
        assert_eq!(attempts, [5_200_001, 5_100_060, 5_100_120]);
    }
}
