//! The part of a snapshot that is newer than `ImageSnapshot`, which is released and cannot grow.

use alloc::collections::VecDeque;
use alloc::sync::Arc;

use super::ElectedEnd;
use super::bookmarks::Bookmark;
use super::lineage::{FormerLog, Lineage, Recovering};
use super::recovery_point::RecoveryPoint;
use super::replication::Replication;
use super::state::Image;
use crate::ids::{BrokerId, MetaIndex};
use crate::wire::Str;
use crate::wire::generated::ImageExtension;
use crate::wire::generated::image_extension::{
    ExtensionBookmark, ExtensionCommand, ExtensionElectedEnd, ExtensionFormerCommand,
    ExtensionFormerLog, ExtensionInherited, ExtensionLastKnownElr, ExtensionLostDirectory,
    ExtensionNeverInSync, ExtensionRecovering, ExtensionWantedReplicas,
};

impl Image {
    pub(super) fn extension(&self) -> ImageExtension {
        let (mut extension, lineage) = (ImageExtension::default(), &self.lineage);
        extension.public_cluster_id = lineage.public_id.clone();
        extension.is_id_configured = lineage.is_id_configured;
        for &(boot, sequence) in lineage.earlier.iter().chain(&lineage.latest) {
            let mut row = ExtensionCommand::default();
            (row.boot, row.sequence) = (boot as i64, sequence as i64);
            extension.commands.push(row);
        }
        extension.clean_starts = self.eligible.clean_starts.iter().map(|id| id.0).collect();
        for (key, inherited) in self.remote.inherited() {
            let mut row = ExtensionInherited::default();
            (
                (row.topic_id, row.partition),
                (row.before_epoch, row.cluster_id),
            ) = (key, inherited);
            extension.inherited.push(row);
        }
        for (key, Recovering { complete, former }) in &lineage.recovering {
            let mut row = ExtensionRecovering::default();
            (row.topic_id, row.partition) = *key;
            row.replicas = complete.iter().map(|id| id.0).collect();
            extension.recovering.push(row);
            if let Some(former) = former {
                let mut row = ExtensionFormerLog::default();
                (row.topic_id, row.partition) = *key;
                (row.leader_epoch, row.min_end_offset) = (former.leader_epoch, former.min_end);
                extension.former_logs.push(row);
            }
        }
        for (key, replicas) in &self.eligible.last_known {
            let mut row = ExtensionLastKnownElr::default();
            (row.topic_id, row.partition) = *key;
            row.replicas = replicas.iter().map(|id| id.0).collect();
            extension.last_known_elr.push(row);
        }
        for (key, end) in lineage.elected_ends.iter() {
            let mut row = ExtensionElectedEnd::default();
            ((row.topic_id, row.partition), row.end_offset) = (*key, end.offset);
            row.last_epoch = end.last_epoch.unwrap_or(-1);
            row.was_compacted = end.was_compacted;
            extension.elected_ends.push(row);
        }
        for (directory, incarnation) in &lineage.lost_directories {
            let mut row = ExtensionLostDirectory::default();
            (row.directory, row.incarnation) = (*directory, *incarnation);
            extension.lost_directories.push(row);
        }
        for (broker, bookmark) in &lineage.bookmarks {
            let mut row = ExtensionBookmark::default();
            (row.broker_id, row.index) = (broker.0, bookmark.index.0 as i64);
            row.is_replaced = bookmark.is_replaced;
            row.lost_index = bookmark.lost.map_or(0, |index| index.0 as i64);
            extension.bookmarks.push(row);
        }
        extension.later_metadata_nodes = lineage.later_metadata.iter().map(|id| id.0).collect();
        if let Some(point) = &lineage.recovery_point {
            for &(boot, sequence) in &*point.runs {
                let mut row = ExtensionFormerCommand::default();
                (row.boot, row.sequence) = (boot as i64, sequence as i64);
                extension.former_commands.push(row);
            }
            extension.former_configs_crc = point.configs_crc as i32;
            extension.former_cluster_id = point.cluster_id;
            extension.former_index = point.index.0 as i64;
        }
        let replication = &self.replication;
        for (&topic_id, &replicas) in &replication.wanted {
            (extension.wanted_replicas).push(ExtensionWantedReplicas { topic_id, replicas });
        }
        extension.brokers_without_min_isr =
            replication.unset_min_isr.iter().map(|id| id.0).collect();
        for &(topic_id, partition) in &replication.never_in_sync {
            (extension.never_in_sync).push(ExtensionNeverInSync {
                topic_id,
                partition,
            });
        }
        extension
    }

    pub(super) fn extend(&mut self, extension: &ImageExtension) {
        let commands = extension.commands.iter();
        let mut runs =
            VecDeque::from_iter(commands.map(|row| (row.boot as u64, row.sequence as u64)));
        let recovering = extension.recovering.iter().map(|row| {
            let (complete, former) = (row.replicas.iter().copied().map(BrokerId).collect(), None);
            (
                (row.topic_id, row.partition),
                Recovering { complete, former },
            )
        });
        let ends = (extension.elected_ends.iter()).map(|row| {
            (
                (row.topic_id, row.partition),
                ElectedEnd::new(row.end_offset, row.last_epoch, row.was_compacted),
            )
        });
        let bookmarks = extension.bookmarks.iter().map(|row| {
            let (index, is_replaced) = (MetaIndex(row.index as u64), row.is_replaced);
            let lost = (row.lost_index > 0).then_some(MetaIndex(row.lost_index as u64));
            (
                BrokerId(row.broker_id),
                Bookmark {
                    index,
                    is_replaced,
                    lost,
                },
            )
        });
        self.lineage = Lineage {
            bookmarks: bookmarks.collect(),
            later_metadata: extension
                .later_metadata_nodes
                .iter()
                .copied()
                .map(BrokerId)
                .collect(),
            recovery_point: (extension.former_index > 0).then(|| RecoveryPoint {
                runs: extension
                    .former_commands
                    .iter()
                    .map(|row| (row.boot as u64, row.sequence as u64))
                    .collect(),
                configs_crc: extension.former_configs_crc as u32,
                cluster_id: extension.former_cluster_id,
                index: MetaIndex(extension.former_index as u64),
            }),
            lost_directories: extension
                .lost_directories
                .iter()
                .map(|row| (row.directory, row.incarnation))
                .collect(),
            elected_ends: Arc::new(ends.collect()),
            recovering: recovering.collect(),
            public_id: extension.public_cluster_id.as_ref().map(Str::detach),
            is_id_configured: extension.is_id_configured,
            latest: runs.pop_back(),
            earlier: Arc::new(runs),
        };
        for row in &extension.former_logs {
            if let Some(known) = (self.lineage.recovering).get_mut(&(row.topic_id, row.partition)) {
                known.former = Some(FormerLog {
                    leader_epoch: row.leader_epoch,
                    min_end: row.min_end_offset,
                });
            }
        }
        self.eligible.clean_starts = extension
            .clean_starts
            .iter()
            .copied()
            .map(BrokerId)
            .collect();
        for row in &extension.last_known_elr {
            let replicas = row.replicas.iter().copied().map(BrokerId).collect();
            (self.eligible.last_known).insert((row.topic_id, row.partition), replicas);
        }
        let (wanted, never_in_sync) = (
            extension.wanted_replicas.iter(),
            extension.never_in_sync.iter(),
        );
        self.replication = Replication {
            wanted: wanted.map(|row| (row.topic_id, row.replicas)).collect(),
            unset_min_isr: (extension
                .brokers_without_min_isr
                .iter()
                .copied()
                .map(BrokerId))
            .collect(),
            never_in_sync: never_in_sync
                .map(|row| (row.topic_id, row.partition))
                .collect(),
        };
        for row in &extension.inherited {
            let key = (row.topic_id, row.partition);
            self.remote.inherit(key, row.before_epoch, row.cluster_id);
        }
    }
}
