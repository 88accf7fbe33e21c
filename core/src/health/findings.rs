//! Lists what this node knows to be wrong. The API and the metrics both read it here.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::ToString;
use alloc::vec::Vec;

use super::{copies, lost_replicas, short_internal_topics};
use crate::config::Config;
use crate::error::Lack;
use crate::finding::{Cause, Finding, Kind};
use crate::image::Image;
use crate::quorum::QuorumMember;
use crate::replica::{Partition, Replicas, State, Tiering};
use crate::turn::{Clocks, Evidence, Turn, is_alone};

/// The state in which a node has findings.
#[derive(Clone, Copy)]
pub(crate) struct Findings<'a> {
    pub(crate) image: &'a Image,
    pub(crate) config: &'a Config,
    pub(crate) evidence: &'a Evidence,
    pub(crate) clocks: &'a Clocks,
    pub(crate) members: &'a [QuorumMember],
    pub(crate) replicas: &'a Replicas,
}

impl<'a> Findings<'a> {
    pub(crate) fn new(turn: &'a Turn<'_>, replicas: &'a Replicas) -> Self {
        Self {
            image: turn.image,
            config: turn.config,
            evidence: turn.evidence,
            clocks: turn.clocks,
            members: turn.members,
            replicas,
        }
    }

    /// Returns the findings of one kind.
    pub(crate) fn of(self, kind: Kind) -> Vec<Finding> {
        let Self {
            image,
            config,
            evidence,
            clocks,
            members,
            replicas,
        } = self;
        let (table, tiering, me) = (replicas.table(), replicas.tiering(), config.broker);
        let (own, relayed) = (&evidence.own, &evidence.relayed);
        let of_me = |applies: bool| nodes(kind, applies.then_some(me.0));
        let is_alone = is_alone(me, members, image);
        match kind {
            Kind::WentBack => {
                let others = own.went_back.iter().chain(&relayed.went_back).copied();
                nodes(kind, others.chain(evidence.has_newer_logs.then_some(me.0)))
            }
            Kind::LaterMetadata => nodes(
                kind,
                evidence.later_metadata_nodes(image, me).map(|id| id.0),
            ),
            Kind::ForeignNode => nodes(kind, own.foreign.iter().chain(&relayed.foreign).copied()),
            Kind::WrongClock => nodes(kind, clocks.wrong(is_alone).iter().copied()),
            Kind::DelayedRetention => of_me(config.is_broker && clocks.is_expiry_delayed(is_alone)),
            Kind::SkippedRecords => evidence.skips.findings().collect(),
            Kind::RolledBack => evidence.losses.clone(),
            Kind::UnrecoveredCopy | Kind::Quarantined => (evidence.copies.iter())
                .filter(|copy| kind == Kind::Quarantined || copies::is_unrecovered(image, copy))
                .map(|copy| copies::finding(kind, copy))
                .collect(),
            Kind::CorruptReplica => partitions(kind, replicas.disk_health().corrupt(table)),
            Kind::FailedReplica => {
                let is_failed = |one: &&Partition| matches!(one.state(), State::Failed(_));
                partitions(kind, replicas.offline().filter(is_failed))
            }
            Kind::SuspendedReplica => replicas.offline().filter_map(suspension).collect(),
            Kind::LostReplica => partitions(kind, lost_replicas(image, replicas)),
            Kind::ShortInternalTopic => named(kind, short_internal_topics(image, config)),
            Kind::LostObject => partitions(kind, Tiering::with_lost_objects(table, image)),
            Kind::UnreadableObject => {
                let subject = |it: &Partition| {
                    it.read_failure()
                        .map(|cause| format!("{}:{}", it.folder(), cause.name()))
                };
                named(kind, table.iter().filter_map(subject))
            }
            Kind::UnrecoveredObjects if image.predecessors().next().is_none() => Vec::new(),
            Kind::UnrecoveredObjects => named(kind, evidence.unrecovered_objects.iter()),
            Kind::OtherHistory => named(kind, tiering.other_histories()),
            Kind::LaterHistory => of_me(tiering.history_order() == Some("behind")),
            Kind::FailingStore => of_me(tiering.is_store_failing(table)),
            Kind::WrongStore => of_me(tiering.has_wrong_store(table, image, config)),
            _ => {
                debug_assert!(!kind.is_reported_by_brokers());
                Vec::new()
            }
        }
    }
}

fn suspension(replica: &Partition) -> Option<Finding> {
    let cause = match replica.suspension()? {
        Lack::Room => Cause::DiskFull,
        Lack::Descriptors => Cause::NoDescriptors,
        Lack::Sync => Cause::FsyncStalled,
    };
    Some(Finding::new(Kind::SuspendedReplica, replica.folder()).because(cause))
}

fn named(kind: Kind, subjects: impl IntoIterator<Item = impl ToString>) -> Vec<Finding> {
    let subjects = subjects.into_iter();
    subjects
        .map(|it| Finding::new(kind, it.to_string()))
        .collect()
}

fn nodes(kind: Kind, ids: impl IntoIterator<Item = i32>) -> Vec<Finding> {
    named(kind, BTreeSet::from_iter(ids))
}

fn partitions<'a>(kind: Kind, replicas: impl Iterator<Item = &'a Partition>) -> Vec<Finding> {
    named(kind, replicas.map(Partition::folder))
}
