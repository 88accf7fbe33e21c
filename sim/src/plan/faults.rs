//! The kinds of fault that a seed can draw.

use serde::{Deserialize, Serialize};

/// The driver's buggify sites, each with the highest rate per million at which a cluster still makes progress. A seed
/// divides the rate by 1, 2, 4 or 8.
pub(crate) const SITES: [(&str, u32); 17] = [
    ("journal-commit-refused", 250_000),
    ("late-journal-retirement", 500_000),
    ("late-fsync-completion", 50_000),
    ("late-share-read", 1_000_000),
    ("peer-response-lost", 30_000),
    ("closed-before-response", 30_000),
    ("late-trim-completion", 500_000),
    ("direct-io-rejected", 4_000_000),
    ("small-limits", 4_000_000),
    ("late-tail-write", 250_000),
    ("pause-after-slow-commit", 500_000),
    ("slow-main-thread", 100_000),
    ("descriptor-budget-spent", 2_000_000),
    ("watch-refused", 1_000_000),
    ("offset-index-corrupt", 4_000_000),
    ("offset-index-evicted", 250_000),
    ("batch-counts-as-large", 800_000),
];

/// A fault that the nemesis brings about.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Fault {
    /// The power goes.
    PowerCut,
    /// The process is killed.
    Kill,
    /// The process is told to stop.
    Terminate,
    /// Syncs fail for a while.
    FailedSyncs,
    /// Syncs are slow for a while.
    SlowSyncs,
    /// Writes fail for a while.
    FailedWrites,
    /// Reads fail for a while.
    FailedReads,
    /// The disk is slow for a while, and the node starts meanwhile.
    SlowStart,
    /// The disk is full for a while.
    DiskFull,
    /// The link of a client to the node, or back, or those of all clients, are cut for a while.
    Clog,
    /// A node's links to the others or to one of them, or back, are cut for a while, and with them perhaps those to clients.
    Partition,
    /// The power of all nodes goes.
    Blackout,
    /// The network is slow and loses packets for a while.
    BadNetwork,
    /// The process, or its machine, stands still for a while.
    Pause,
    /// The node's connections to another, or to a client, are reset.
    Reset,
    /// Syncs do not end for a while.
    HungSyncs,
    /// Nothing can be opened for a while, for want of descriptors.
    NoDescriptors,
    /// What a node has on its disk is damaged or gone, while all others are well.
    Damage,
    /// The node's wall clock is set forward or back.
    ClockJump,
    /// One message, and what follows it on its connection, arrives late.
    HeldMessage,
    /// One message is lost with its connection.
    DroppedMessage,
    /// One fsync completes late.
    HeldSync,
    /// One file operation fails.
    FailedOperation,
    /// A replica loses a log, and the partition's leader changes while the replica copies it again.
    Recopy,
    /// A leader is killed with records that no other replica has, and returns after the election.
    StrandTail,
    /// A partition is reassigned a few times, and a reassignment may be cancelled.
    Reassign,
    /// A node is removed from the voters, or added again.
    ChangeVoter,
    /// The node restarts with an object store of its own, until the faults end or this one repeats.
    WrongStore,
    /// The object store loses what is uploaded for a while.
    EmptiedStore,
}

pub(crate) const FAULTS: [Fault; 29] = [
    Fault::PowerCut,
    Fault::Kill,
    Fault::Terminate,
    Fault::FailedSyncs,
    Fault::SlowSyncs,
    Fault::FailedWrites,
    Fault::FailedReads,
    Fault::SlowStart,
    Fault::DiskFull,
    Fault::Clog,
    Fault::Partition,
    Fault::Blackout,
    Fault::BadNetwork,
    Fault::Pause,
    Fault::Reset,
    Fault::HungSyncs,
    Fault::NoDescriptors,
    Fault::Damage,
    Fault::ClockJump,
    Fault::HeldMessage,
    Fault::DroppedMessage,
    Fault::HeldSync,
    Fault::FailedOperation,
    Fault::Recopy,
    Fault::StrandTail,
    Fault::Reassign,
    Fault::ChangeVoter,
    Fault::WrongStore,
    Fault::EmptiedStore,
];

impl Fault {
    /// Describes the fault for a report, given the name of the node that it is aimed at.
    pub(crate) fn describe(self, node: &str) -> String {
        match self {
            Self::PowerCut => format!("power loss on {node}"),
            Self::Kill => format!("crash {node}"),
            Self::Terminate => format!("shut {node} down"),
            Self::FailedSyncs => format!("fsyncs fail on {node}"),
            Self::SlowSyncs => format!("fsyncs are slow on {node}"),
            Self::FailedWrites => format!("disk writes fail on {node}"),
            Self::FailedReads => format!("disk reads fail on {node}"),
            Self::SlowStart => format!("crash {node}, and restart it on a slow disk"),
            Self::DiskFull => format!("fill the disk of {node}"),
            Self::Clog => format!("partition {node} from clients"),
            Self::Partition => format!("partition {node} from other nodes"),
            Self::Blackout => "power loss on all nodes".to_owned(),
            Self::BadNetwork => "the network is slow and loses packets".to_owned(),
            Self::Pause => format!("pause {node}"),
            Self::Reset => format!("reset connections of {node}"),
            Self::HungSyncs => format!("fsyncs hang on {node}"),
            Self::NoDescriptors => format!("{node} runs out of file descriptors"),
            Self::Damage => {
                format!("stop {node} and corrupt its disk, if other replicas are complete")
            }
            Self::ClockJump => format!("the wall clock of {node} jumps"),
            Self::HeldMessage => format!("hold one message of {node}"),
            Self::DroppedMessage => format!("drop one message of {node}"),
            Self::HeldSync => format!("hold one fsync of {node}"),
            Self::FailedOperation => format!("one file operation fails on {node}"),
            Self::Reassign => "reassign a partition".to_owned(),
            Self::ChangeVoter => format!("remove {node} from the voters, or add it"),
            Self::WrongStore => format!("restart {node} with another object store"),
            Self::EmptiedStore => "new objects vanish from the store".to_owned(),
            Self::Recopy => {
                "delete a follower's log, and restart the leader while the follower copies it"
                    .to_owned()
            }
            Self::StrandTail => {
                "isolate a leader, and crash it once it has records that no follower has".to_owned()
            }
        }
    }

    /// Returns the feature without which this fault is not injected.
    pub(crate) fn feature(self) -> Option<super::Feature> {
        match self {
            Self::Reassign => Some(super::Feature::Moves),
            Self::ChangeVoter => Some(super::Feature::VoterChanges),
            Self::WrongStore | Self::EmptiedStore => Some(super::Feature::Tiered),
            _ => None,
        }
    }

    /// Returns true if it destroys fsynced data. All other faults are healed before such a fault.
    pub(crate) fn destroys_data(self) -> bool {
        matches!(self, Self::Damage | Self::Recopy)
    }

    /// True if it takes away what was not synced: nothing that a node which does not sync has promised to keep.
    pub(super) fn takes_unsynced(self) -> bool {
        matches!(
            self,
            Self::PowerCut | Self::Blackout | Self::FailedSyncs | Self::FailedOperation
        )
    }
}
