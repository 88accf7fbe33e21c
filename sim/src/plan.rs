//! What a seed's world is like. Each seed switches some faults on and others off (swarm testing): a world with every
//! fault at once shows fewer bugs than many worlds with some.

use std::ops::Range;
use std::time::Duration;

use highwater_core::FlushPolicy;
use highwater_io_sim::fault::DiskKnobs;
use highwater_io_sim::store::StoreKnobs;
use serde::{Deserialize, Serialize};

use crate::draw;
use crate::nemesis::SlowPlan;
use crate::workload::consumer_protocol::ConsumerProtocolPlan;
use crate::workload::share::SharePlan;
use crate::workload::table::TablePlan;

mod settings;
mod short;
pub(crate) mod steps;

pub(crate) use short::Workload;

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
    /// One connection between two brokers delivers nothing for a while, and then everything.
    Delay,
    /// A replica loses a log, and the partition's leader changes while the replica copies it again.
    Recopy,
    /// A leader is killed with records that no other replica has, and returns after the election.
    StrandTail,
    /// A partition is reassigned a few times, and a reassignment may be cancelled.
    Reassign,
    /// A node is removed from the voters, or added again.
    ChangeVoter,
}

pub(crate) const FAULTS: [Fault; 24] = [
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
    Fault::Delay,
    Fault::Recopy,
    Fault::StrandTail,
    Fault::Reassign,
    Fault::ChangeVoter,
];

/// Where followers leave the in-sync set sooner than this, a leader may be alone in it at any moment.
pub(crate) const MAY_LAG_MS: u32 = 2_000;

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
            Self::Delay => format!("delay connections of {node}"),
            Self::Reassign => "reassign a partition".to_owned(),
            Self::ChangeVoter => format!("remove {node} from the voters, or add it"),
            Self::Recopy => {
                "delete a follower's log, and restart the leader while the follower copies it"
                    .to_owned()
            }
            Self::StrandTail => {
                "isolate a leader, and crash it once it has records that no follower has".to_owned()
            }
        }
    }

    /// True if it takes away what was not synced: nothing that a node which does not sync has promised to keep.
    fn takes_unsynced(self) -> bool {
        matches!(self, Self::PowerCut | Self::Blackout | Self::FailedSyncs)
    }
}

/// A consumer group.
#[derive(Clone, Debug)]
pub(crate) struct GroupPlan {
    /// Members that it has at a time, while none is being replaced.
    pub(crate) seats: u64,
    /// Whether it commits after it has processed (at least once), or before (at most once).
    pub(crate) commits_after: bool,
    pub(crate) session_ms: i32,
    pub(crate) rebalance_ms: i32,
    /// How long a member lives, roughly, in milliseconds.
    pub(crate) life_ms: u64,
    /// Members, in a hundred, that have a `group.instance.id`.
    pub(crate) static_percent: u64,
    /// What each member has to tell the others: the group's record may be larger than segments, and than what is read back at a time.
    pub(crate) subscription_bytes: usize,
}

impl GroupPlan {
    fn draw() -> Self {
        let seats = draw::within(if draw::percent(4) { 12..30 } else { 1..5 });
        Self {
            seats,
            commits_after: draw::percent(50),
            session_ms: draw::pick(&[6_000, 8_000]),
            rebalance_ms: draw::pick(&[1_000, 3_000, 8_000]),
            life_ms: draw::pick(&[1_000, 4_000, 15_000]),
            static_percent: draw::pick(&[0, 30, 100]),
            subscription_bytes: draw::pick(&[0, 0, 100, 5_000]),
        }
    }
}

/// The draws of one seed.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) nodes: usize,
    pub(crate) partitions: i32,
    pub(crate) replication_factor: i16,
    pub(crate) offsets_replication_factor: i16,
    pub(crate) min_insync_replicas: i32,
    /// `broker.session.timeout.ms`.
    pub(crate) session_ms: u32,
    /// `replica.lag.time.max.ms`.
    pub(crate) lag_ms: u32,
    /// `replica.socket.timeout.ms`.
    pub(crate) call_limit_ms: u32,
    /// `replica.fetch.wait.max.ms`.
    pub(crate) fetch_wait_ms: u32,
    /// `log.flush.timeout.ms`.
    pub(crate) flush_limit_ms: u32,
    /// When a record counts as stored. Where it is before it is synced, nothing takes away what is not.
    pub(crate) flush: FlushPolicy,
    /// By how much nodes' wall clocks may be wrong.
    pub(crate) skews_ms: Vec<i64>,
    /// Times in a hundred that a fault strikes just after something has happened that leaves much undecided.
    pub(crate) timely_percent: u64,
    /// Faults begin once something was acknowledged.
    pub(crate) waits_for_acks: bool,
    /// Times in a hundred that a fault strikes whoever is in charge of something.
    pub(crate) aim_percent: u64,
    /// Times in a hundred that a node that is down stays so until another fault has struck.
    pub(crate) linger_percent: u64,
    pub(crate) producers: u64,
    /// Producers, in a hundred, that are older than the topic.
    pub(crate) elder_percent: u64,
    pub(crate) consumers: u64,
    pub(crate) watchers: u64,
    /// For each producer without sequence numbers, its acks.
    pub(crate) plain: Vec<i16>,
    pub(crate) groups: Vec<GroupPlan>,
    /// Topics that are deleted and created again all the time.
    pub(crate) reborn: u64,
    /// An administrator changes topics, and has leaders elected.
    pub(crate) steward: bool,
    /// An administrator commits offsets for groups without members, and deletes the groups.
    pub(crate) keeper: bool,
    /// A client vanishes in the middle of its requests.
    pub(crate) quitter: bool,
    /// For each transactional id: how many producers fight for it.
    pub(crate) ledgers: Vec<u64>,
    /// An application on `highwater-client` copies records in transactions.
    pub(crate) application: bool,
    /// A consumer group of KIP-848, if there is one.
    pub(crate) consumer_protocol: Option<ConsumerProtocolPlan>,
    /// A share group, if there is one.
    pub(crate) share: Option<SharePlan>,
    /// The keyed topic, if there is one.
    pub(crate) table: Option<TablePlan>,
    /// The expiry time of offsets, transactional ids, producer state and records, if it is seconds and not days.
    pub(crate) expiry: Option<Duration>,
    /// How the object store behaves until the faults end, if topics are tiered.
    pub(crate) store: Option<StoreKnobs>,
    /// How slow the machines are until the faults end, if they are.
    pub(crate) slow: Option<SlowPlan>,
    /// `broker.heartbeat.interval.ms`.
    pub(crate) heartbeat_ms: u32,
    /// How long the controller waits before it returns leadership to preferred replicas, if it does.
    pub(crate) leader_rebalance_ms: Option<u64>,
    /// `replica.fetch.max.bytes`.
    pub(crate) replica_fetch_bytes: u32,
    /// The index of a node whose cleaner runs rarely, so that its logs differ from the other replicas.
    pub(crate) lazy_cleaner: Option<usize>,
    /// Entries of the metadata log between snapshots.
    pub(crate) snapshot_entries: u64,
    /// Changes of the metadata log that are written together, at most.
    pub(crate) metadata_batch_stores: usize,
    /// Bytes of the metadata log that a voter is sent at a time, more or less.
    pub(crate) metadata_frame_bytes: usize,
    /// Files of segments that a node keeps open.
    pub(crate) open_files: u64,
    /// `num.network.threads` and `num.io.threads`.
    pub(crate) threads: usize,
    /// `log.journal.bytes`.
    pub(crate) journal_bytes: u64,
    pub(crate) offsets_partitions: i32,
    pub(crate) transactions_partitions: i32,
    /// `group.initial.rebalance.delay.ms`.
    pub(crate) initial_delay_ms: u32,
    pub(crate) segment_bytes: u32,
    /// `log.cleaner.backoff.ms`.
    pub(crate) compaction_ms: u32,
    /// `log.cleaner.min.cleanable.ratio`.
    pub(crate) compaction_ratio: &'static str,
    /// `log.cleaner.delete.retention.ms`.
    pub(crate) delete_retention_ms: i64,
    /// `log.cleaner.dedupe.buffer.size`.
    pub(crate) compaction_key_bytes: usize,
    pub(crate) checkpoint_bytes: u64,
    /// Bytes that are read back at a time, of a log that a coordinator is loaded from or a time is looked for in.
    pub(crate) read_back_bytes: u32,
    /// Bytes that recovery reads at a time.
    pub(crate) recovery_piece_bytes: u32,
    /// `log.scrub.interval.ms`.
    pub(crate) scrub_ms: u32,
    /// Inputs that a shard takes before it writes.
    pub(crate) turn_inputs: usize,
    pub(crate) in_flight_bytes: u32,
    /// `compression.type`.
    pub(crate) compression_type: &'static str,
    /// Bytes that records are padded with, at most.
    pub(crate) record_bytes: u64,
    /// Records of a batch, at most.
    pub(crate) batch_records: u64,
    /// Milliseconds between a producer's batches.
    pub(crate) pause_ms: Range<u64>,
    /// The faults that are on.
    pub(crate) faults: Vec<Fault>,
    /// Milliseconds between faults.
    pub(crate) fault_ms: Range<u64>,
    /// The disk between faults.
    pub(crate) disk: DiskKnobs,
    /// How long faults go on.
    pub(crate) safety: Duration,
}

impl Plan {
    /// True if the scrubber runs, and the ISR can spare any replica while it is copied again. The corrupt replica must not
    /// become the leader first, because a leader does not verify CRCs during a fetch.
    pub(crate) fn mends_rot(&self) -> bool {
        let least = self.replication_factor.min(self.offsets_replication_factor);
        self.scrub_ms > 0
            && self.leader_rebalance_ms.is_none()
            && least > 2
            && self.min_insync_replicas < least.into()
    }

    /// True if a disk may be damaged while all are down: of two others one is back in time, even if the former controller is not waited for.
    pub(crate) fn outlives_blackouts(&self) -> bool {
        self.replication_factor.min(self.offsets_replication_factor) > 2
    }

    /// True if there are topics of which nobody asks whether they are whole: no disk is replaced then.
    pub(crate) fn has_side_topics(&self) -> bool {
        self.reborn > 0
            || self.application
            || self.consumer_protocol.is_some()
            || self.share.is_some()
    }

    /// Draws a world.
    pub(crate) fn draw() -> Self {
        match draw::below(100) {
            // The other workloads cannot run with the settings of these two.
            0..4 => Self::draw_short(Workload::Slow),
            4..10 => Self::draw_short(Workload::Expiry),
            10..36 => Self::draw_for(1),
            36..91 => Self::draw_for(3),
            _ => Self::draw_for(5),
        }
    }

    fn draw_for(nodes: usize) -> Self {
        let mut faults: Vec<Fault> = FAULTS.into_iter().filter(|_| draw::percent(50)).collect();
        // Durability is the point of it all.
        if draw::percent(80) || faults.is_empty() {
            faults.push(Fault::PowerCut);
        }
        let mut disk = disk();
        let flush = if draw::percent(12) {
            faults.retain(|fault| !fault.takes_unsynced());
            faults.push(Fault::Kill);
            disk.sync_fail_per_million = 0;
            FlushPolicy::Os
        } else {
            FlushPolicy::Sync
        };
        let replication_factor = factor(nodes);
        let offsets_replication_factor = factor(nodes);
        let lag_ms = draw::pick(&[500, 2_000, 30_000]);
        let call_limit_ms = draw::pick(&[1_000, 5_000, 30_000]);
        let least = replication_factor.min(offsets_replication_factor);
        if least < 2 || lag_ms < MAY_LAG_MS {
            // What is on one disk alone is lost with it.
            faults.retain(|fault| !matches!(fault, Fault::Damage | Fault::Recopy));
        } else if faults.contains(&Fault::Damage) {
            faults.extend([Fault::Damage; 2]);
        }
        let recovery_piece_bytes = draw::pick(&[100, 5_000, 1 << 20]);
        // In smaller pieces no round would end.
        let scrubs =
            recovery_piece_bytes > 100 && (faults.contains(&Fault::Damage) || draw::percent(20));
        let fault_ms = draw::pick(&[50, 300, 1_000, 3_000]);
        let pause_ms = draw::pick(&[10, 40, 150]);
        let session_ms = draw::pick(&[600, 1_200, 3_000]);
        Self {
            nodes,
            partitions: draw::within(1..5) as i32,
            replication_factor,
            offsets_replication_factor,
            min_insync_replicas: draw::pick(&[1, 2, 2, 3]).min(i32::from(least)),
            session_ms,
            heartbeat_ms: session_ms / 6,
            lag_ms,
            call_limit_ms,
            fetch_wait_ms: draw::pick(&[100, 500, 500]).min(lag_ms.min(call_limit_ms) / 2),
            flush_limit_ms: draw::pick(&[500, 2_000, 60_000]),
            flush,
            skews_ms: draw::pick(&[&[0][..], &[0, 40, -40], &[0, 3_600_000, -1_800_000]]).to_vec(),
            timely_percent: draw::pick(&[0, 50, 90]),
            waits_for_acks: draw::percent(75),
            aim_percent: draw::pick(&[0, 50, 90]),
            linger_percent: draw::pick(&[0, 30]),
            producers: draw::within(1..5),
            elder_percent: draw::pick(&[0, 50, 100]),
            consumers: draw::within(1..4),
            watchers: draw::within(1..3),
            plain: (0..draw::below(3)).map(|_| draw::pick(&[0, 1])).collect(),
            groups: (0..draw::within(1..4)).map(|_| GroupPlan::draw()).collect(),
            reborn: draw::below(4),
            steward: draw::percent(50),
            keeper: true,
            quitter: draw::percent(30),
            ledgers: (0..draw::below(3)).map(|_| draw::within(1..3)).collect(),
            table: draw::percent(50).then(TablePlan::draw),
            application: draw::percent(30),
            consumer_protocol: None,
            share: None,
            expiry: None,
            store: None,
            slow: None,
            leader_rebalance_ms: draw::pick(&[None, None, Some(300), Some(3_000)]),
            replica_fetch_bytes: 1 << 20,
            lazy_cleaner: None,
            snapshot_entries: draw::pick(&[10, 100, 1_000]),
            metadata_batch_stores: draw::pick(&[1, 3, 1_024]),
            metadata_frame_bytes: draw::pick(&[1, 1_000, 8 << 20]),
            open_files: draw::pick(&[6, 16_384, 16_384]),
            threads: draw::pick(&[1, 2]),
            journal_bytes: draw::pick(&[0, 4 << 10, 4 << 10, 64 << 10, 1 << 20]),
            offsets_partitions: draw::pick(&[1, 2, 5]),
            transactions_partitions: draw::pick(&[1, 2, 5]),
            initial_delay_ms: draw::pick(&[0, 500, 3_000]),
            segment_bytes: draw::pick(&[512, 2 << 10, 16 << 10, 128 << 10, 4 << 20]),
            compaction_ms: draw::pick(&[50, 500, 5_000]),
            compaction_ratio: draw::pick(&["0", "0.5"]),
            delete_retention_ms: draw::pick(&[0, 1_000, 3_600_000]),
            compaction_key_bytes: draw::pick(&[500, 10_000, 1 << 20]),
            checkpoint_bytes: draw::pick(&[1, 1 << 10, 16 << 10, 256 << 10]),
            read_back_bytes: draw::pick(&[1, 500, 64 << 10]),
            recovery_piece_bytes,
            scrub_ms: if scrubs { 2_000 } else { 0 },
            turn_inputs: draw::pick(&[1, 8, 512]),
            in_flight_bytes: draw::pick(&[64 << 10, 64 << 20]),
            record_bytes: draw::pick(&[0, 100, 1_000, 10_000]),
            batch_records: draw::pick(&[1, 5, 30]),
            pause_ms: 0..pause_ms,
            compression_type: draw::pick(&["producer", "producer", "lz4"]),
            faults,
            fault_ms: fault_ms / 4..fault_ms * 2,
            disk,
            safety: draw::ms(3_000..draw::pick(&[20_000, 20_000, 20_000, 60_000])),
        }
    }
}

/// How many replicas a topic has: most often three, if there are so many nodes.
fn factor(nodes: usize) -> i16 {
    if nodes == 1 {
        return 1;
    }
    match draw::below(100) {
        0..70 => 3,
        70..92 => 2,
        _ => 1,
    }
}

fn disk() -> DiskKnobs {
    let slowest = draw::pick(&[2, 5, 20, 60]);
    let mut disk = DiskKnobs {
        sync_ms: 1..slowest,
        yield_per_million: draw::pick(&[0, 100_000, 500_000]),
        delay_per_million: draw::pick(&[0, 10_000, 50_000]),
        delay_ms: 1..draw::pick(&[2, 4, 20]),
        torn_per_million: draw::pick(&[0, 500_000, 1_000_000]),
        torn_at_sector_per_million: draw::pick(&[0, 500_000, 1_000_000]),
        torn_zeros_per_million: draw::pick(&[0, 200_000, 1_000_000]),
        ..DiskKnobs::default()
    };
    if draw::percent(20) {
        disk.sync_fail_per_million = draw::pick(&[100, 1_000, 5_000]);
    }
    if draw::percent(20) {
        disk.read_fail_per_million = draw::pick(&[100, 1_000]);
    }
    if draw::percent(20) {
        disk.write_fail_per_million = draw::pick(&[100, 1_000]);
    }
    disk
}
