//! Observes the typed events of nodes, which no client can see: a broker becomes leader, truncates
//! a log or finds it corrupt. The simulator counts these events for coverage, and checks them.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater::NodeEvent;
use highwater_core::coordinator::OFFSETS_TOPIC;
use highwater_core::invariant::history::Violation;
use highwater_core::replica::Partition;
use highwater_core::wire::Uuid;
use highwater_core::{BrokerId, Epoch, Fault, Notice, Offset};
use highwater_io_sim::clock;
use highwater_raft::Newcomer;
use madsim::task::NodeId;

use crate::library::cluster::ON_RESTART;
use crate::plan::{Feature, Features};

thread_local! {
    /// What the seed on this thread has observed.
    static OBSERVED: RefCell<Observed> = RefCell::default();
}

#[derive(Default)]
struct Observed {
    /// The number of truncations, and of the records that they removed.
    truncations: (u64, u64),
    /// The first node that acted as leader, by topic id, partition name and leader epoch.
    leaders: BTreeMap<(Uuid, String, Epoch), NodeId>,
    /// By partition name, then by leader epoch: which node became leader, and when.
    elections: BTreeMap<String, BTreeMap<Epoch, (NodeId, Duration)>>,
    expired_leases: BTreeMap<String, Duration>,
    loads: BTreeMap<String, Duration>,
    /// The partitions whose leader has yet to begin that load. It confirms every heartbeat meanwhile.
    awaiting_load: BTreeSet<String>,
    /// When each node last handled a request while one of its group coordinators was loading.
    loading: BTreeMap<NodeId, Duration>,
    /// The committed uploads that have yet to be checked, by leader.
    uploads: BTreeMap<NodeId, Vec<(String, Offset)>>,
    /// Describes two nodes that acted as leader in one epoch.
    two_leaders: Option<String>,
    /// Describes an event that reports lost data.
    data_loss: Option<String>,
    /// Nodes with a log that failed since the process started.
    failed: BTreeSet<NodeId>,
    /// Nodes that may vote.
    voters: BTreeSet<NodeId>,
    /// Copies of nodes, whose events are not the cluster's.
    ignored: BTreeSet<NodeId>,
    counts: Counts,
    /// The features that have had an effect.
    effects: Features,
    /// The node whose disk the nemesis has corrupted, until it is repaired.
    corrupted: Option<NodeId>,
    /// The directories whose journal entries the nemesis has made unusable.
    unreplayed: BTreeSet<(NodeId, PathBuf)>,
}

/// Declares the kinds once: as variants and as a list.
macro_rules! kinds {
    ($($kind:ident,)+) => {
        /// The kinds of event that a run of many seeds must cover.
        #[derive(Clone, Copy, PartialEq, Eq, Debug)]
        pub(crate) enum Kind { $($kind,)+ }

        impl Kind {
            pub(crate) const ALL: &[Self] = &[$(Self::$kind,)+];
        }
    };
}

kinds! {
    LeaderStarted,
    LogTruncated,
    LogTailTruncated,
    LogOpened,
    BrokerRegistered,
    BrokerFenced,
    LogIoFailed,
    LogCorrupt,
    LogRereplicating,
    LogSuspended,
    LogResumed,
    FsyncStalled,
    FsyncResumed,
    MetadataLogSuspended,
    MetadataLogResumed,
    VoterReady,
    CoordinatorLoading,
    IsrChangeRequested,
    CheckpointStarted,
    MetadataSnapshotStarted,
    LeaderLogShorter,
    BatchCorrupt,
    ReplicaRemoved,
    Reassigned,
    CorruptReplicaOffline,
    JournalReplayed,
    SegmentUploaded,
    RemoteRead,
    RestartedFromStore,
    // Workloads report the following with `cover`.
    SlowWorldFailedOver,
    ElrElected,
    VoterChanged,
    LevelRaised,
    DeadLetter,
    ShareOffsetsReset,
    RightRevoked,
    NodeStayedDead,
    OperatorRepaired,
    TwinRefused,
    DrillEnded,
    OldCopyRestored,
    VolumeMountedAgain,
    TieringSwitched,
    TablePolicyChanged,
    TableValueCompacted,
    TableTombstoneCompacted,
    TxnBatchesPipelined,
    TxnCommittedAfterRetry,
    ExpiryRenewed,
    OffsetsExpired,
    TransactionalIdExpired,
    ProducerExpired,
    RecordsExpired,
    ApplicationSendFailed,
    ApplicationAborted,
    ProgressAmidFaults,
}

/// How often each kind was observed, in the order of [`Kind::ALL`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Counts(pub(crate) [u64; Kind::ALL.len()]);

impl Default for Counts {
    fn default() -> Self {
        Self([0; Kind::ALL.len()])
    }
}

impl Kind {
    fn of(event: NodeEvent<'_>) -> Option<Self> {
        Some(match event {
            NodeEvent::Core(note) => return Self::of_note(note),
            NodeEvent::IsrChangeRequested => Self::IsrChangeRequested,
            NodeEvent::CheckpointStarted(_) => Self::CheckpointStarted,
            NodeEvent::BatchCorrupt { .. } => Self::BatchCorrupt,
            NodeEvent::MetadataSnapshotStarted { .. } => Self::MetadataSnapshotStarted,
            NodeEvent::MetadataLogSuspended(_) => Self::MetadataLogSuspended,
            NodeEvent::JournalReplayed { .. } => Self::JournalReplayed,
            NodeEvent::MetadataLogResumed => Self::MetadataLogResumed,
            NodeEvent::Voter(Newcomer::Knows) => Self::VoterReady,
            _ => return None,
        })
    }

    fn of_note(note: &Notice) -> Option<Self> {
        Some(match note {
            Notice::LeaderStarted { .. } => Self::LeaderStarted,
            Notice::LogTruncated { .. } => Self::LogTruncated,
            Notice::LogOpened { cut_bytes: 0, .. } => Self::LogOpened,
            Notice::LogOpened { .. } => Self::LogTailTruncated,
            Notice::Registered { .. } => Self::BrokerRegistered,
            Notice::BrokerFenced { .. } => Self::BrokerFenced,
            Notice::LogFailed { fault, .. } => match fault {
                Fault::Io => Self::LogIoFailed,
                Fault::Damaged { .. } | Fault::Ahead { .. } => Self::LogCorrupt,
                Fault::Rotten => Self::CorruptReplicaOffline,
                Fault::Diverged { .. } | Fault::Overruled { .. } => return None,
            },
            Notice::LogRefilled { .. } => Self::LogRereplicating,
            Notice::LogSuspended { .. } => Self::LogSuspended,
            Notice::LogResumed { .. } => Self::LogResumed,
            Notice::DiskHangs { .. } => Self::FsyncStalled,
            Notice::DiskGoesOn => Self::FsyncResumed,
            Notice::CoordinatorLoads { .. } => Self::CoordinatorLoading,
            Notice::ReplicaRemoved { .. } => Self::ReplicaRemoved,
            Notice::Reassigned { is_done: true, .. } => Self::Reassigned,
            Notice::SegmentUploaded { .. } => Self::SegmentUploaded,
            Notice::RemoteFetched { .. } => Self::RemoteRead,
            Notice::RestartedAtRemoteEnd { .. } => Self::RestartedFromStore,
            Notice::LogShorter { .. } => Self::LeaderLogShorter,
            _ => return None,
        })
    }
}

/// Starts to observe the nodes on this thread.
pub(crate) fn observe() {
    ON_RESTART.set(on_restart);
    highwater::observe(|event| {
        if highwater_io_sim::shadow::is_active() {
            return;
        }
        crate::library::timeline::on_node_event(event);
        let node = madsim::plugin::node();
        OBSERVED.with_borrow_mut(|observed| observed.record(node, event));
    });
}

/// Returns the number of log truncations, and of the records that they removed.
pub(crate) fn truncations() -> (u64, u64) {
    OBSERVED.with_borrow(|observed| observed.truncations)
}

/// Returns the partition name and the end offset of each upload of a node that was committed since the last call.
pub(crate) fn take_uploads(node: NodeId) -> Vec<(String, Offset)> {
    OBSERVED.with_borrow_mut(|observed| observed.uploads.remove(&node).unwrap_or_default())
}

/// Checks that at most one node acted as the leader of a partition in each epoch.
pub(crate) fn one_leader() -> Option<Violation> {
    let what = OBSERVED.with_borrow(|observed| observed.two_leaders.clone())?;
    Some(Violation {
        property: "one-leader",
        what,
    })
}

/// Checks that no node reported lost data.
pub(crate) fn nothing_lost() -> Option<Violation> {
    let what = OBSERVED.with_borrow(|observed| observed.data_loss.clone())?;
    Some(Violation {
        property: "said-lost",
        what,
    })
}

/// Counts something that a workload has achieved, for the coverage table.
pub(crate) fn cover(kind: Kind) {
    OBSERVED.with_borrow_mut(|observed| observed.counts.0[kind as usize] += 1);
}

/// Returns the node that became leader of the partition last.
pub(crate) fn latest_leader(partition: &str) -> Option<NodeId> {
    OBSERVED.with_borrow(|observed| observed.latest_leader(partition))
}

/// Returns the latest epoch in which the node has become leader of the partition.
pub(crate) fn last_epoch_of(node: NodeId, partition: &str) -> Option<Epoch> {
    OBSERVED.with_borrow(|observed| {
        let mut elections = observed.elections.get(partition)?.iter();
        Some(*elections.rfind(|(_, (leader, _))| *leader == node)?.0)
    })
}

/// Returns the greatest epoch in which a node has become leader of the partition.
pub(crate) fn latest_epoch(partition: &str) -> Option<Epoch> {
    OBSERVED.with_borrow(|observed| Some(*observed.elections.get(partition)?.last_key_value()?.0))
}

/// Notes the partitions that a node leads without serving them, because its session has expired.
pub(crate) fn observe_leases(node: &highwater_core::Node) {
    for replica in node.partitions() {
        if replica
            .leading()
            .is_some_and(|(leader, _)| !leader.answers())
        {
            OBSERVED.with_borrow_mut(|observed| {
                observed
                    .expired_leases
                    .insert(replica.folder(), clock::mono())
            });
        }
    }
}

/// Returns when a node last became leader of the partition, or its leader last had no lease. Both end the locks of share groups.
pub(crate) fn last_interruption(partition: &str) -> Option<Duration> {
    OBSERVED.with_borrow(|observed| {
        let elections = observed.elections.get(partition)?.values();
        let times = elections.map(|(_, at)| at);
        times
            .chain(observed.expired_leases.get(partition))
            .max()
            .copied()
    })
}

/// Returns when a coordinator last began to load the partition. That also happens without an election, when a log resumes.
pub(crate) fn last_load(partition: &str) -> Option<Duration> {
    OBSERVED.with_borrow(|observed| observed.loads.get(partition).copied())
}

pub(crate) fn is_awaiting_load(partition: &str) -> bool {
    OBSERVED.with_borrow(|observed| observed.awaiting_load.contains(partition))
}

/// Notes that the calling node is about to handle a request. A group coordinator counts as loading while its log opens too.
pub(crate) fn observe_loading(me: BrokerId, node: &highwater_core::Node) {
    let is_loaded = |log| node.coordinators().any(|it| it.log == log && it.has_read());
    let mut replicas = node.partitions().filter(|it| it.topic == OFFSETS_TOPIC);
    let leader = |it: &Partition| node.image().partition(it.topic_id, it.number)?.leader;
    if replicas.any(|it| leader(it) == Some(me) && !is_loaded(it.id)) {
        let machine = madsim::plugin::node();
        OBSERVED.with_borrow_mut(|observed| observed.loading.insert(machine, clock::mono()));
    }
}

/// Returns true if a group coordinator of the node can have been loading when it got a request that was sent at `time`.
pub(crate) fn was_loading_since(node: NodeId, time: Duration) -> bool {
    OBSERVED.with_borrow(|observed| observed.loading.get(&node).is_some_and(|at| *at >= time))
}

/// Returns true if a transaction coordinator has begun to load since `time`.
pub(crate) fn has_loaded_transactions_since(time: Duration) -> bool {
    OBSERVED.with_borrow(|observed| {
        (observed.loads.iter())
            .any(|(partition, at)| partition.starts_with("__transaction_state-") && *at >= time)
    })
}

/// Records that a feature has had its effect.
pub(crate) fn effect(feature: Feature) {
    OBSERVED.with_borrow_mut(|observed| observed.effects.set(feature, true));
}

pub(crate) fn effects() -> Features {
    OBSERVED.with_borrow(|observed| observed.effects)
}

pub(crate) fn counts() -> Counts {
    OBSERVED.with_borrow(|observed| observed.counts)
}

pub(crate) fn was_volume_mounted_again() -> bool {
    counts().0[Kind::VolumeMountedAgain as usize] > 0
}

/// Returns when another node became leader of a partition, in a later epoch than any
/// in which `node` led it.
pub(crate) fn deposed(node: NodeId, partition: &str) -> Option<Duration> {
    OBSERVED.with_borrow(|observed| {
        let elections = observed.elections.get(partition)?;
        let later = elections.values().rev().take_while(|(by, _)| *by != node);
        later.last().map(|(_, since)| *since)
    })
}

/// Returns true if a log of the node has failed since its process started.
pub(crate) fn has_failed(node: NodeId) -> bool {
    OBSERVED.with_borrow(|observed| observed.failed.contains(&node))
}

/// Returns true if the node may vote. A voter with an empty disk must first hear from all others.
pub(crate) fn may_vote(node: NodeId) -> bool {
    OBSERVED.with_borrow(|observed| observed.voters.contains(&node))
}

/// Sets the only node that may report a corrupt batch.
pub(crate) fn expect_corruption(node: Option<NodeId>) {
    OBSERVED.with_borrow_mut(|observed| observed.corrupted = node);
}

/// Lets the logs in a directory report corrupt batches, because a checkpoint can cover bytes that only its journal entries had on disk.
pub(crate) fn on_journal_damaged(node: NodeId, directory: &Path) {
    OBSERVED.with_borrow_mut(|observed| observed.unreplayed.insert((node, directory.to_owned())));
}

pub(crate) fn is_ignored(node: NodeId) -> bool {
    OBSERVED.with_borrow(|observed| observed.ignored.contains(&node))
}

pub(crate) fn ignore(node: NodeId) {
    OBSERVED.with_borrow_mut(|observed| observed.ignored.insert(node));
}

/// Records that the node's disk was replaced.
pub(crate) fn on_disk_replaced(node: NodeId) {
    OBSERVED.with_borrow_mut(|observed| observed.voters.remove(&node));
}

/// Records that the node's process starts again.
fn on_restart(node: NodeId) {
    OBSERVED.with_borrow_mut(|observed| observed.failed.remove(&node));
}

impl Observed {
    fn latest_leader(&self, partition: &str) -> Option<NodeId> {
        let (_, (node, _)) = self.elections.get(partition)?.last_key_value()?;
        Some(*node)
    }

    /// Checks and counts an event.
    fn record(&mut self, node: NodeId, event: NodeEvent<'_>) {
        if self.ignored.contains(&node) {
            return;
        }
        match event {
            NodeEvent::Core(
                Notice::DataLost { .. }
                | Notice::LogFailed {
                    fault: Fault::Diverged { .. },
                    ..
                },
            ) => {
                self.data_loss = Some(format!("{node}: {event:?}"));
            }
            NodeEvent::BatchCorrupt { file, .. }
                if self.corrupted != Some(node)
                    && !(self.unreplayed.iter())
                        .any(|(other, log)| *other == node && file.starts_with(log)) =>
            {
                self.data_loss = Some(format!("{node}: {event:?}"));
            }
            NodeEvent::Core(Notice::LeaderStarted {
                topic_id,
                folder,
                epoch,
                ..
            }) => {
                self.on_leader(node, *topic_id, folder, *epoch);
                if self.latest_leader(folder) == Some(node) {
                    self.awaiting_load.insert(folder.clone());
                }
            }
            NodeEvent::Core(Notice::CoordinatorLoads { folder }) => {
                self.loads.insert(folder.clone(), clock::mono());
                self.awaiting_load.remove(folder);
            }
            // A suspended log stops its coordinator.
            NodeEvent::Core(Notice::LogSuspended { folder, .. })
                if self.latest_leader(folder) == Some(node) =>
            {
                self.awaiting_load.insert(folder.clone());
            }
            NodeEvent::Core(Notice::SegmentUploaded { folder, end, .. }) => {
                let uploads = self.uploads.entry(node).or_default();
                uploads.push((folder.clone(), *end));
            }
            NodeEvent::Core(Notice::LogTruncated { from, to, .. }) => {
                self.truncations.0 += 1;
                self.truncations.1 += from.abs_diff(*to);
            }
            _ => {}
        }
        let Some(kind) = Kind::of(event) else {
            return;
        };
        self.counts.0[kind as usize] += 1;
        match kind {
            Kind::LogIoFailed | Kind::LogCorrupt => {
                self.failed.insert(node);
            }
            Kind::JournalReplayed => self.effects.set(Feature::Journal, true),
            Kind::SegmentUploaded => self.effects.set(Feature::Tiered, true),
            Kind::Reassigned => self.effects.set(Feature::Moves, true),
            Kind::VoterReady => {
                self.voters.insert(node);
            }
            _ => {}
        }
    }

    fn on_leader(&mut self, node: NodeId, topic_id: Uuid, partition: &str, epoch: Epoch) {
        let elections = self.elections.entry(partition.to_owned()).or_default();
        elections.insert(epoch, (node, clock::mono()));
        let key = (topic_id, partition.to_owned(), epoch);
        let first = *self.leaders.entry(key).or_insert(node);
        if first != node {
            self.two_leaders = Some(format!(
                "{first} and {node} both act as leader of {partition} in epoch {epoch}"
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use highwater_core::LogId;
    use madsim::runtime::Runtime;

    use super::*;

    /// Records the events in a fresh observer. The number before each event is its node, 0 or 1.
    /// Node 0 has a corrupt disk.
    fn observe_all(events: &[(usize, NodeEvent<'_>)]) -> (Option<Violation>, Option<Violation>) {
        let runtime = Runtime::new();
        let nodes = [(); 2].map(|()| runtime.create_node().build().id());
        OBSERVED.take();
        expect_corruption(Some(nodes[0]));
        runtime.block_on(async {
            for &(node, event) in events {
                OBSERVED.with_borrow_mut(|observed| observed.record(nodes[node], event));
            }
        });
        (one_leader(), nothing_lost())
    }

    #[test]
    fn a_leader_that_loses_its_lease_is_noted() {
        let simulation = crate::Simulation::new().seeds(1).topic("t", 1);
        let simulation = simulation.configure(|settings| settings.witness = Some(observe_leases));
        simulation.run(async |cluster| {
            let has_expired = || OBSERVED.with_borrow(|all| all.expired_leases.contains_key("t-0"));
            cluster.produce("t", "key", "value").await;
            assert!(!has_expired());
            cluster.partition(cluster.leader("t", 0).await);
            clock::sleep(Duration::from_secs(15)).await;
            assert!(has_expired());
        });
    }

    #[test]
    fn a_coordinator_that_loads_again_without_an_election_is_a_new_one() {
        Runtime::new().block_on(async {
            let mut plan = crate::plan::Plan::draw();
            plan.offsets_partitions = 1;
            let (world, node) = (crate::world::World::new(&plan), madsim::plugin::node());
            world.runs_on("node".to_owned(), node);
            let folder = "__consumer_offsets-0".to_owned();
            OBSERVED.with_borrow_mut(|all| all.on_leader(node, Uuid::ZERO, &folder, 1));
            let load = Notice::CoordinatorLoads { folder };
            let mut times = Vec::new();
            for _ in 0..2 {
                OBSERVED.with_borrow_mut(|all| all.record(node, NodeEvent::Core(&load)));
                clock::sleep(Duration::from_secs(1)).await;
                times.push(clock::mono());
                clock::sleep(Duration::from_secs(1)).await;
            }
            let since = |time| world.has_coordinated_since("node", "group", time);
            assert_eq!([since(times[0]), since(times[1])], [false, true]);

            let suspended = Notice::LogSuspended {
                log: highwater_core::LogId(0),
                folder: "__consumer_offsets-0".to_owned(),
                lack: highwater_core::Lack::Descriptors,
            };
            let elected = Notice::LeaderStarted {
                topic_id: Uuid::ZERO,
                folder: "__consumer_offsets-0".to_owned(),
                epoch: 2,
                end: 0,
            };
            for stop in [suspended, elected] {
                OBSERVED.with_borrow_mut(|all| all.record(node, NodeEvent::Core(&load)));
                clock::sleep(Duration::from_secs(1)).await;
                assert!(since(clock::mono()));
                OBSERVED.with_borrow_mut(|all| all.record(node, NodeEvent::Core(&stop)));
                assert!(!since(clock::mono()), "no coordinator runs after {stop:?}");
            }
        });
    }

    #[test]
    fn two_leaders_in_one_epoch_are_a_violation() {
        let notes = [1, 2].map(|epoch| Notice::LeaderStarted {
            topic_id: Uuid::ZERO,
            folder: "t-0".to_owned(),
            epoch,
            end: 0,
        });
        let [first, second] = notes.each_ref().map(NodeEvent::Core);
        assert_eq!(observe_all(&[(0, first), (1, second)]), (None, None));
        assert!(observe_all(&[(0, second), (1, second)]).0.is_some());
    }

    #[test]
    fn every_report_of_lost_data_is_a_violation() {
        let diverged = Notice::LogFailed {
            log: LogId(0),
            folder: "t-0".to_owned(),
            fault: Fault::Diverged {
                epoch: 1,
                leader_end: 3,
                hw: 5,
            },
        };
        let disk_lost = Notice::DataLost {
            broker: BrokerId(1),
        };
        let corrupt = NodeEvent::BatchCorrupt {
            file: Path::new("0.log"),
            position: 0,
        };
        for event in [
            NodeEvent::Core(&diverged),
            NodeEvent::Core(&disk_lost),
            corrupt,
        ] {
            assert!(observe_all(&[(1, event)]).1.is_some(), "{event:?}");
        }
        assert_eq!(observe_all(&[(0, corrupt)]), (None, None));
    }
}
