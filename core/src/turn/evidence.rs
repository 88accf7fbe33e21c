//! What a node knows of lost history. The health check reports it, and some of it suspends retention and compaction.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;

use super::Turn;
use super::skips::Skips;
use crate::event::{QuarantinedCopy, Sign};
use crate::finding::Finding;
use crate::ids::BrokerId;
use crate::image::Image;
use crate::mirror::{BACKUP_SOURCE, SOURCE};
use crate::time::Wall;
use crate::wire::{Str, Uuid};

const MAX_DELETED_TOPICS: usize = 1000;

#[derive(Clone, Debug, Default)]
pub(crate) struct Evidence {
    /// What this node's own part of the quorum has seen.
    pub(crate) own: SuspectNodes,
    /// What the active controller has seen, by its last heartbeat response. No client can ask a controller-only node.
    pub(crate) relayed: SuspectNodes,
    /// When this broker last became the leader of a log from before an unclean election, such as a recovery's.
    pub(crate) last_unclean_election: Option<Wall>,
    /// The latest topics whose deletion this broker has applied. Any other unknown topic may be one of later metadata.
    pub(crate) deleted_topics: VecDeque<Uuid>,
    /// See [`Sign`] for the rest.
    pub(crate) has_newer_logs: bool,
    /// `None` until the driver has checked it, so a restart withdraws no report.
    has_later_metadata: Option<bool>,
    pub(crate) later_metadata_report: Vec<Str>,
    pub(crate) unrecovered_objects: Vec<String>,
    pub(crate) has_listed_directory: bool,
    pub(crate) losses: Vec<Finding>,
    pub(crate) copies: Vec<QuarantinedCopy>,
    pub(crate) skips: Skips,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SuspectNodes {
    /// The nodes whose metadata went back in time.
    pub(crate) went_back: Vec<i32>,
    /// The nodes of another cluster.
    pub(crate) foreign: Vec<i32>,
    /// The nodes that report [`Sign::LaterMetadata`], until the metadata has that.
    pub(crate) later_metadata: Vec<i32>,
}

impl Evidence {
    pub(crate) fn on_found(&mut self, sign: Sign) {
        match sign {
            Sign::NewerLogs => self.has_newer_logs = true,
            Sign::LaterMetadata(has_it) => self.has_later_metadata = Some(has_it),
            Sign::ForeignNodes(nodes) => self.own.foreign = ids(&nodes),
            Sign::UnrecoveredObjects(directories) => self.unrecovered_objects = directories,
            Sign::LaterMetadataReport(lines) => self.later_metadata_report = lines,
            Sign::Quarantined { losses, copies } => {
                (self.has_listed_directory, self.losses, self.copies) = (true, losses, copies)
            }
        }
    }

    pub(crate) fn has_own_later_metadata(&self) -> bool {
        self.has_later_metadata == Some(true)
    }

    /// Returns the nodes that report [`Sign::LaterMetadata`], some perhaps twice.
    pub(crate) fn later_metadata_nodes(
        &self,
        image: &Image,
        me: BrokerId,
    ) -> impl Iterator<Item = BrokerId> {
        let recorded = image.later_metadata_nodes().iter().copied();
        let heard = self.relayed.later_metadata.iter();
        recorded
            .chain(heard.copied().map(BrokerId))
            .chain(self.has_own_later_metadata().then_some(me))
    }

    pub(crate) fn on_topic_deleted(&mut self, id: Uuid) {
        self.deleted_topics.push_front(id);
        self.deleted_topics.truncate(MAX_DELETED_TOPICS);
    }

    pub(crate) fn on_went_back(&mut self, nodes: &[BrokerId]) {
        self.own.went_back = ids(nodes);
    }
}

impl Turn<'_> {
    /// Returns true if some node has evidence of later metadata than the cluster's.
    pub(crate) fn is_metadata_outdated(&self) -> bool {
        self.later_metadata_nodes().next().is_some() || self.evidence.has_newer_logs
    }

    /// Returns true for a mirror that later metadata may have promoted. Its copier would delete its new records, or make groups skip them.
    pub(crate) fn is_copy_suspended(&self, topic: &Str) -> bool {
        self.is_metadata_outdated()
            && (self.image.topics.get(topic))
                .and_then(|it| it.configs.get(SOURCE))
                .is_some_and(|it| !it.starts_with(BACKUP_SOURCE))
    }

    pub(crate) fn later_metadata_nodes(&self) -> impl Iterator<Item = BrokerId> {
        self.evidence.later_metadata_nodes(self.image, self.me())
    }

    /// Returns the reports that the active controller passes on in its heartbeat responses.
    pub(crate) fn later_metadata_to_relay(&self) -> Vec<i32> {
        let unrecorded = self
            .later_metadata_nodes()
            .filter(|id| self.image.is_later_metadata_unrecorded(*id, true));
        unrecorded.map(|id| id.0).collect()
    }

    /// Returns this node's [`Sign::LaterMetadata`], if the controller has yet to record it.
    pub(crate) fn unrecorded_later_metadata(&self) -> Option<bool> {
        (self.evidence.has_later_metadata)
            .filter(|has_it| self.image.is_later_metadata_unrecorded(self.me(), *has_it))
    }
}

fn ids(nodes: &[BrokerId]) -> Vec<i32> {
    nodes.iter().map(|id| id.0).collect()
}
