//! What a seed draws. It switches some features and faults on and the others off (swarm testing), because many runs with a few of them
//! find more bugs than runs with all.

use std::ops::Range;
use std::time::Duration;

use highwater_core::FlushPolicy;
use highwater_core::metadata::{LATEST_METADATA_VERSION, MIN_METADATA_VERSION};
use highwater_io_sim::fault::DiskKnobs;
use highwater_io_sim::store::StoreKnobs;

use crate::exclusions::Exclusion;
use crate::library::draw;
use crate::nemesis::SlowPlan;
use crate::topic::TopicPlan;
use crate::workload::consumer_protocol::ConsumerProtocolPlan;
use crate::workload::share::SharePlan;
use crate::workload::tiered;

mod faults;
mod features;
mod settings;
mod short;
pub(crate) mod steps;

pub(crate) use faults::{FAULTS, Fault, SITES};
pub(crate) use features::{Feature, Features};
pub(crate) use settings::rack;
pub(crate) use short::Workload;

/// Where followers leave the in-sync set sooner than this, a leader may be alone in it at any moment.
pub(crate) const MAY_LAG_MS: u32 = 2_000;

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
        let seats = draw::within(if draw::percent(1) { 12..30 } else { 1..4 });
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
    pub(crate) features: Features,
    /// A short seed's faults are brief, and its clients' timeouts short.
    pub(crate) is_dense: bool,
    /// The nodes have the shipped settings, apart from replication and what a feature needs.
    pub(crate) uses_defaults: bool,
    /// The feature level at which the cluster is founded: the lowest or the latest.
    pub(crate) initial_level: i16,
    /// When an operator begins to raise the level to the latest, if one does.
    pub(crate) upgrade_after: Option<Duration>,
    /// Nodes 1 to `brokers` are brokers. Dedicated controllers follow them.
    pub(crate) brokers: usize,
    /// The keyed topics, which exist if the seed has a feature of topics.
    pub(crate) topics: Vec<TopicPlan>,
    /// The size of the sectors that survive a power cut independently, or 0 if a prefix of the writes survives.
    pub(crate) sector_bytes: usize,
    pub(crate) partitions: i32,
    pub(crate) replication_factor: i16,
    pub(crate) offsets_replication_factor: i16,
    pub(crate) min_insync_replicas: i32,
    /// The brokers set the keys that give Kafka's behaviour for replication, retention, share groups and `acks=1`.
    pub(crate) has_kafka_settings: bool,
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
    /// Times in a hundred that a fault strikes just after a step of a node.
    pub(crate) timely_percent: u64,
    /// Faults begin once something was acknowledged.
    pub(crate) waits_for_acks: bool,
    /// Times in a hundred that a fault strikes whoever is in charge of something.
    pub(crate) aim_percent: u64,
    pub(crate) producers: u64,
    /// Producers, in a hundred, that are older than the topic.
    pub(crate) elder_percent: u64,
    pub(crate) consumers: u64,

    pub(crate) groups: Vec<GroupPlan>,
    /// Topics that are deleted and created again all the time.
    pub(crate) reborn: u64,
    /// The number of drivers of the specification.
    pub(crate) drivers: u64,
    pub(crate) consumer_group: ConsumerProtocolPlan,
    pub(crate) streams_group: ConsumerProtocolPlan,
    pub(crate) share: SharePlan,
    /// The expiry time of offsets, transactional ids, producer state and records, if it is seconds and not days.
    pub(crate) expiry: Option<Duration>,
    /// How the object store behaves until the faults end, for tiered topics and backups.
    pub(crate) store: StoreKnobs,
    /// `remote.log.delete.delay.ms`.
    pub(crate) object_delete_delay_ms: u32,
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
    /// Compressed topics get zstd too, so no client speaks a version from before it.
    pub(crate) uses_zstd: bool,
    /// A full disk fails even the writes to blocks that were allocated in advance.
    pub(crate) is_copy_on_write: bool,
    /// A small cache of objects evicts, and a large one keeps whatever is wrong with an entry.
    pub(crate) remote_cache_bytes: u32,
    /// How long faults go on.
    pub(crate) safety: Duration,
}

impl Plan {
    pub(crate) fn has(&self, feature: Feature) -> bool {
        self.features.has(feature)
    }

    pub(crate) fn nodes(&self) -> usize {
        self.brokers + if self.has(Feature::Roles) { 3 } else { 0 }
    }

    /// Returns true if the node with this id has the controller role.
    pub(crate) fn is_controller(&self, node: i32) -> bool {
        !self.has(Feature::Roles) || node as usize > self.brokers
    }

    /// Returns true if the scrubber finds latent corruption within the seed, and the ISR can spare a replica while it is copied again.
    pub(crate) fn mends_rot(&self) -> bool {
        let min = self.replication_factor.min(self.offsets_replication_factor);
        self.scrub_ms > 0 && !self.uses_defaults && min > 2 && self.min_insync_replicas < min.into()
    }

    /// True if a disk may be damaged while all are down: of two others one is back in time, even if the former controller is not waited for.
    pub(crate) fn outlives_blackouts(&self) -> bool {
        self.replication_factor.min(self.offsets_replication_factor) > 2
    }

    /// Returns true if a healthy cluster always has a second copy of each record.
    pub(crate) fn survives_disk_loss(&self) -> bool {
        let min = self.replication_factor.min(self.offsets_replication_factor);
        !Exclusion::LossOfLastCopy.applies_if(min < 2 || self.lag_ms < MAY_LAG_MS)
    }

    /// Draws a full seed, except for the features that `steps.rs` adds.
    pub(crate) fn draw() -> Self {
        // These two need settings under which the other clients cannot be judged.
        match draw::below(100) {
            0..2 => return Self::draw_short(Workload::Slow),
            2..5 => return Self::draw_short(Workload::Expiry),
            _ => {}
        }
        let mut features = draw::subset(Feature::OF_SWARM);
        // Sparse seeds are cheaper, and leave more of their faults to each feature.
        if draw::percent(50) {
            features = draw::subset(&features);
        }
        let mut plan = Self::draw_with(Features::of(&features));
        if draw::percent(25) {
            plan.use_defaults();
        }
        if draw::percent(3) {
            plan.add_load();
        }
        plan
    }

    /// Makes the seed longer and its traffic heavier.
    fn add_load(&mut self) {
        (self.producers, self.consumers) = (draw::within(1..5), draw::within(1..4));
        self.partitions = draw::within(1..5) as i32;
        self.groups
            .extend((0..draw::within(1..3)).map(|_| GroupPlan::draw()));
        if !self.uses_defaults {
            self.offsets_partitions = draw::pick(&[1, 2, 5]);
            self.transactions_partitions = draw::pick(&[1, 2, 5]);
        }
        self.fault_ms = draw::pick(&[self.fault_ms.clone(), 750..6_000]);
        self.drivers += draw::within(1..3);
        self.reborn = draw::within(1..4);
        self.record_bytes = draw::pick(&[100, 1_000, 10_000]);
        self.batch_records = draw::pick(&[1, 5, 30]);
        // The load lasts for the whole seed, so large batches come less often.
        self.pause_ms = 0..draw::pick(&[40, 100]).max(self.record_bytes * self.batch_records / 200);
        self.safety = draw::ms(3_000..draw::pick(&[20_000, 20_000, 60_000]));
    }

    /// Returns the kinds of fault, each as often as its weight.
    fn weighted_faults(&self) -> Vec<Fault> {
        let mut faults = self.faults.clone();
        let weight = faults.len().div_ceil(4);
        for (feature, fault) in FAULTS
            .into_iter()
            .filter_map(|fault| Some((fault.feature()?, fault)))
        {
            if self.has(feature) {
                faults.extend(vec![fault; weight]);
            } else {
                faults.retain(|other| *other != fault);
            }
        }
        if Exclusion::PowerLossWithoutFsync.applies_if(self.flush == FlushPolicy::Os) {
            faults.retain(|fault| !fault.takes_unsynced());
        }
        if !self.survives_disk_loss() {
            faults.retain(|fault| !fault.destroys_data());
        }
        faults.push(Fault::Kill);
        // Half of a short seed's faults are small ones, between the others.
        if self.is_dense {
            let small = [
                [Fault::HeldMessage; 3].as_slice(),
                &[Fault::HeldSync, Fault::DroppedMessage],
            ]
            .concat();
            faults.extend(small.repeat(faults.len().div_ceil(5)));
        }
        faults
    }

    /// Draws the details of every feature, whether it is on or not. Shrinking can then switch one off without changing the others.
    fn draw_with(features: Features) -> Self {
        let brokers = if features.has(Feature::Moves) {
            draw::pick(&[3, 4, 4, 5])
        } else if features.has_any(&[Feature::FollowerReads, Feature::VoterChanges]) {
            draw::pick(&[3, 3, 3, 3, 5])
        } else {
            draw::pick(&[1, 3, 3, 3])
        };
        let weighted = |fault| vec![fault; draw::within(1..5) as usize];
        let mut faults = Vec::from_iter(draw::subset(&FAULTS).into_iter().flat_map(weighted));
        // Durability is what matters most.
        for (fault, percent) in [(Fault::PowerCut, 80), (Fault::Damage, 30)] {
            if draw::percent(percent) {
                faults.extend(vec![fault; faults.len().div_ceil(6)]);
            }
        }
        let mut disk = disk();
        let flush = if !features.has(Feature::Journal) && draw::percent(24) {
            FlushPolicy::Os
        } else {
            FlushPolicy::Sync
        };
        if Exclusion::PowerLossWithoutFsync.applies_if(flush == FlushPolicy::Os) {
            disk.sync_fail_per_million = 0;
        }
        let (replication_factor, offsets_replication_factor) = (factor(brokers), factor(brokers));
        let least = replication_factor.min(offsets_replication_factor);
        let lag_ms = draw::pick(&[500, 2_000, 30_000]);
        let call_limit_ms = draw::pick(&[1_000, 5_000, 30_000]);
        // Cleaning and tiering work on sealed segments.
        let segment_sizes: &[u32] = if features.has_any(&[Feature::Compacted, Feature::Tiered]) {
            &[512, 512, 2 << 10]
        } else {
            &[512, 2 << 10, 16 << 10, 128 << 10, 4 << 20]
        };
        let recovery_piece_bytes = draw::pick(&[100, 5_000, 1 << 20]);
        // In smaller pieces no round would end.
        let scrubs =
            recovery_piece_bytes > 100 && (faults.contains(&Fault::Damage) || draw::percent(20));
        let fault_ms = draw::pick(&[50, 300, 1_000]);
        let pause_ms = draw::pick(&[80, 200, 400]);
        let session_ms = draw::pick(&[600, 1_200, 3_000]);
        let is_at_floor = draw::percent(30);
        Self {
            features,
            is_dense: false,
            uses_defaults: false,
            initial_level: if is_at_floor {
                MIN_METADATA_VERSION
            } else {
                LATEST_METADATA_VERSION
            },
            upgrade_after: (is_at_floor && draw::percent(70)).then(|| draw::ms(0..4_000)),
            brokers,
            topics: TopicPlan::draw_all(),
            sector_bytes: draw::pick(&[0, 64, 64, 512]),
            partitions: draw::within(1..3) as i32,
            replication_factor,
            offsets_replication_factor,
            min_insync_replicas: draw::pick(&[1, 2, 2, 3]).min(i32::from(least)),
            has_kafka_settings: draw::percent(30),
            session_ms,
            heartbeat_ms: session_ms / 6,
            lag_ms,
            call_limit_ms,
            fetch_wait_ms: draw::pick(&[100, 500, 500]).min(lag_ms.min(call_limit_ms) / 2),
            flush_limit_ms: draw::pick(&[500, 2_000, 60_000]),
            flush,
            skews_ms: draw::pick(&[&[0][..], &[0, 40, -40], &[0, 3_600_000, -1_800_000]]).to_vec(),
            timely_percent: draw::pick(&[30, 60, 90]),
            waits_for_acks: draw::percent(90),
            aim_percent: draw::pick(&[0, 50, 90]),
            producers: 1,
            elder_percent: draw::pick(&[0, 50, 100]),
            consumers: draw::within(1..3),
            groups: vec![GroupPlan::draw()],
            reborn: 1,
            drivers: draw::within(2..4),
            consumer_group: ConsumerProtocolPlan::draw(),
            streams_group: ConsumerProtocolPlan::draw_streams(),
            share: SharePlan::draw(),
            expiry: None,
            store: tiered::draw_store(),
            object_delete_delay_ms: draw::pick(&[0, 1_000, 3_000]),
            slow: None,
            leader_rebalance_ms: draw::pick(&[None, None, Some(300), Some(3_000)]),
            replica_fetch_bytes: draw::pick(&[2_000, 1 << 20, 1 << 20]),
            lazy_cleaner: draw::percent(30).then(|| draw::below(3) as usize),
            snapshot_entries: draw::pick(&[10, 100, 1_000]),
            metadata_batch_stores: draw::pick(&[1, 3, 1_024]),
            metadata_frame_bytes: draw::pick(&[1, 1_000, 8 << 20]),
            open_files: draw::pick(&[6, 16_384, 16_384]),

            journal_bytes: draw::pick(&[4 << 10, 4 << 10, 64 << 10, 1 << 20]),
            offsets_partitions: draw::pick(&[1, 1, 2, 3]),
            transactions_partitions: draw::pick(&[1, 1, 2, 3]),
            initial_delay_ms: draw::pick(&[0, 500, 3_000]),
            segment_bytes: draw::pick(segment_sizes),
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
            record_bytes: draw::pick(&[0, 100, 1_000]),
            batch_records: draw::pick(&[1, 5]),
            pause_ms: 0..pause_ms,
            faults,
            fault_ms: fault_ms / 4..fault_ms * 2,
            disk,
            safety: draw::ms(3_000..10_000),
            uses_zstd: draw::percent(50),
            is_copy_on_write: draw::percent(20),
            remote_cache_bytes: draw::pick(&[16 << 10, 64 << 20]),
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
