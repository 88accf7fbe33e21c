//! Short seeds, the unit of the search: three brokers with a few features, short sessions and many brief faults. They use the same
//! clients and checks as full seeds.

use std::fmt;

use clap::ValueEnum;
use highwater_core::FlushPolicy;
use highwater_io_sim::fault::DiskKnobs;

use super::{Fault, Feature, Features, MAY_LAG_MS, Plan};
use crate::exclusions::Exclusion;
use crate::library::draw;
use crate::nemesis::{CatchUpPlan, FailoverPlan, SlowPlan};

/// The share of short seeds with three brokers and the default replication and flush settings. The others draw them as full seeds do.
const DEFAULTS_PERCENT: u64 = 80;

/// Clients that cost little beside a cluster. Any workload with faults has each of them in [`GUEST_PERCENT`] of its seeds.
const GUESTS: [Feature; 8] = [
    Feature::Consumers,
    Feature::Groups,
    Feature::ConsumerGroups,
    Feature::StreamsGroups,
    Feature::Transactions,
    Feature::WeakAcks,
    Feature::Topics,
    Feature::Admin,
];
const GUEST_PERCENT: u64 = 12;

/// The workload of a short seed. All but `Expiry` run beside one idempotent producer, whose records are read
/// back and checked at the end.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, ValueEnum)]
pub(crate) enum Workload {
    /// A second producer, a consumer and a ListOffsets client.
    Produce,
    /// Producers with acks=0 and acks=1, and a client that disconnects in mid-request.
    WeakAcks,
    /// A consumer group that commits offsets after it processes records.
    AtLeastOnce,
    /// A consumer group that commits offsets before it processes records.
    AtMostOnce,
    /// Requests of producers, transactions, readers and groups, drawn from a model that predicts each response.
    ExactlyOnce,
    /// A topic that is trimmed, deleted and created again.
    Topics,
    /// An administrator that alters configs, adds partitions and elects leaders.
    Admin,
    /// A consumer, while files on one of three replicas are corrupted, truncated or lost.
    Corruption,
    /// Transactional producers that pipeline and retry, on a keyed topic that is compacted and trimmed.
    Table,
    /// Offsets, transactional ids, producer state and records that expire after seconds.
    Expiry,
    /// A controller failover with default settings, while fsyncs, round trips and name lookups are slow.
    Slow,
    /// An application on highwater-client that copies records exactly once.
    Application,
    /// A consumer group and a compacted topic, while partitions move between nodes.
    Reassign,
    /// A consumer, while the voters change and disks are replaced.
    Membership,
    /// Consumers, ListOffsets and transactions on tiered topics, while the object store is slow and fails.
    Tiered,
    /// A consumer group of KIP-848, with zombies, classic members and a topic that grows.
    ConsumerProtocol,
    /// A share group with dead letters, delays and order by key, and members that die and freeze.
    Share,
    /// The same members and checks in a Streams group of KIP-1071, with standby tasks.
    StreamsProtocol,
    /// A producer of small records, while nodes crash and replay a write-ahead journal whose files are reused.
    Journal,
    /// An exactly-once application that moves to mirrors of its topics and back, while copiers are killed and run twice.
    Mirror,
    /// Backups of that application, their expiry and their restores, while the store fails and these commands are killed.
    Backup,
    /// A follower returns under a load that never pauses, over a long link or with a disk of limited rate.
    CatchUp,
}

impl Workload {
    fn features(self) -> &'static [Feature] {
        use Feature as F;
        match self {
            Self::Produce | Self::Corruption => &[F::Consumers],
            Self::WeakAcks => &[F::WeakAcks],
            Self::AtLeastOnce | Self::AtMostOnce => &[F::Groups],
            Self::ExactlyOnce => &[F::Transactions],
            Self::Topics => &[F::Topics],
            Self::Admin => &[F::Admin],
            Self::Table => &[F::Compacted, F::Transactional, F::Trimmed, F::Consumers],
            Self::Expiry | Self::Slow | Self::CatchUp => &[],
            Self::Application => &[F::Application],
            Self::Reassign => &[F::Moves, F::Groups, F::Compacted, F::Reconfigured],
            Self::Membership => &[F::VoterChanges, F::Consumers],
            Self::Tiered => &[F::Tiered, F::Consumers, F::Transactional, F::Reconfigured],
            Self::ConsumerProtocol => &[F::ConsumerGroups, F::Growing],
            Self::Share => &[F::ShareGroups],
            Self::StreamsProtocol => &[F::StreamsGroups],
            Self::Journal => &[F::Journal],
            Self::Mirror => &[F::Mirror],
            Self::Backup => &[F::Backup],
        }
    }

    /// Returns the features that meet the workload's own in the broker. A seed has each of them in a quarter of the cases.
    fn companions(self) -> &'static [Feature] {
        use Feature as F;
        match self {
            Self::Produce => &[
                F::Quotas,
                F::Compressed,
                F::FetchSessions,
                F::FollowerReads,
                F::Trimmed,
                F::Transactional,
            ],
            Self::AtLeastOnce | Self::AtMostOnce => &[F::Growing, F::Moves],
            Self::ExactlyOnce => &[F::Moves, F::Tiered],
            Self::Admin | Self::Topics => &[F::Roles],
            Self::Tiered => &[
                F::Trimmed,
                F::Trimmed,
                F::Compacted,
                F::Moves,
                F::FollowerReads,
            ],
            Self::Share => &[
                F::Acls,
                F::Transactional,
                F::Trimmed,
                F::Growing,
                F::Compacted,
                F::Tiered,
            ],
            _ => &[],
        }
    }

    /// Returns its share of a search's time, which follows the amount of code that only this workload runs.
    pub(crate) fn weight(self) -> u32 {
        match self {
            Self::ExactlyOnce | Self::Share => 6,
            Self::Tiered => 4,
            Self::Produce | Self::Corruption | Self::Journal | Self::Backup => 3,
            Self::Slow | Self::CatchUp | Self::Admin | Self::Application => 1,
            _ => 2,
        }
    }

    fn has_revocable_readers(self) -> bool {
        use Feature as F;
        Features::of(self.features()).has_any(&[
            F::Consumers,
            F::Groups,
            F::ConsumerGroups,
            F::ShareGroups,
        ])
    }

    /// Returns the workload that `--short` gives to a seed: each in turn.
    pub(crate) fn of_seed(seed: u64) -> Self {
        let all = Self::value_variants();
        all[(seed % all.len() as u64) as usize]
    }
}

impl fmt::Display for Workload {
    /// Writes the name that `--workload` takes.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let value = self.to_possible_value().expect("no workload is skipped");
        f.write_str(value.get_name())
    }
}

impl Plan {
    pub(crate) fn draw_short(workload: Workload) -> Self {
        let mut features = Features::of(workload.features());
        features.set(
            Feature::Journal,
            draw::percent(80) || features.has(Feature::Journal),
        );
        features.set(Feature::ThreadPools, draw::percent(50));
        features.set(
            Feature::Acls,
            draw::percent(20) && workload.has_revocable_readers(),
        );
        for &feature in workload.companions().iter().filter(|_| draw::percent(25)) {
            features.set(feature, true);
        }
        if !matches!(
            workload,
            Workload::Expiry | Workload::Slow | Workload::CatchUp
        ) {
            for guest in GUESTS.into_iter().filter(|_| draw::percent(GUEST_PERCENT)) {
                features.set(guest, true);
            }
        }
        let mut plan = Self::draw_with(features);
        plan.condense();
        match workload {
            Workload::Produce => {
                (plan.producers, plan.pause_ms) = (2, 0..draw::pick(&[60, 300]));
                // The journal takes no large writes, so both ways to commit alternate in one log.
                if draw::percent(20) {
                    (plan.record_bytes, plan.batch_records, plan.segment_bytes) =
                        (10_000, 30, 4 << 20);
                }
            }
            Workload::AtLeastOnce => plan.groups[0].commits_after = true,
            Workload::AtMostOnce => plan.groups[0].commits_after = false,
            Workload::Corruption => plan.favour_corruption(),
            Workload::Journal => plan.favour_replays(),
            Workload::Table => plan.favour_divergence(),
            // Their commands take seconds, and must get far enough to meet a fault.
            Workload::Mirror | Workload::Backup => {
                (plan.record_bytes, plan.fault_ms) = (0, 0..draw::pick(&[300, 2_000]));
                plan.safety = draw::ms(12_000..24_000);
            }
            Workload::Expiry => plan.shorten_expiry(),
            Workload::Slow => plan.slow_down(SlowPlan::Failover(FailoverPlan::draw())),
            Workload::CatchUp => plan.limit_follower(CatchUpPlan::draw()),
            Workload::Reassign => plan.favour_reassignments(),
            Workload::Membership => {
                plan.replicate_fully();
                plan.faults.extend(
                    [Fault::ChangeVoter, Fault::Damage].repeat(plan.faults.len().div_ceil(5)),
                );
            }
            _ => {}
        }
        plan
    }

    /// Makes the cluster small and quick, and the faults frequent.
    fn condense(&mut self) {
        self.is_dense = true;
        self.topics.truncate(1);
        if draw::percent(DEFAULTS_PERCENT) {
            self.brokers = 3 + usize::from(self.has(Feature::Moves));
            (self.replication_factor, self.offsets_replication_factor) = (3, 3);
            (self.min_insync_replicas, self.has_kafka_settings) = (2, false);
            self.flush = FlushPolicy::Sync;
        }
        self.session_ms = draw::pick(&[600, 600, 1_200]);
        self.heartbeat_ms = self.session_ms / 4;
        self.call_limit_ms = self.call_limit_ms.min(5_000);
        self.initial_delay_ms = self.initial_delay_ms.min(draw::pick(&[0, 500]));
        for group in &mut self.groups {
            group.session_ms = draw::pick(&[1_000, 2_000]);
            group.rebalance_ms = draw::pick(&[600, 1_000, 3_000]);
            group.life_ms = draw::pick(&[1_000, 4_000]);
        }
        // These wait until the cluster has healed.
        if draw::percent(85) {
            self.faults.retain(|fault| !fault.destroys_data());
        }
        self.faults
            .extend(vec![Fault::Partition; self.faults.len().div_ceil(8)]);
        self.fault_ms = 0..draw::pick(&[20, 100, 300]);
        self.safety = draw::ms(6_000..15_000);
        self.compaction_ms = self.compaction_ms.max(draw::pick(&[50, 250]));
        // Records and checkpoints take most of a seed's time, and a fault needs only a few of them.
        self.pause_ms = 0..draw::pick(&[200, 500, 500]);
        self.checkpoint_bytes = self
            .checkpoint_bytes
            .max(draw::pick(&[1, 1_000, 2_000, 2_000]));
    }

    /// Uses three replicas, of which one may lose its disk.
    fn replicate_fully(&mut self) {
        self.brokers = self.brokers.max(3);
        (self.replication_factor, self.offsets_replication_factor) = (3, 3);
        self.min_insync_replicas = 2;
        self.lag_ms = self.lag_ms.max(MAY_LAG_MS);
    }

    /// Gives the keyed topic the settings and faults that make its replicas differ: a cleaner that lags, a slow copy,
    /// and a leader that is cut off with records that only it has.
    fn favour_divergence(&mut self) {
        self.replicate_fully();
        let table = &mut self.topics[0];
        (table.partitions, table.is_quiet) = (1, draw::percent(50));
        self.features
            .set(Feature::Trimmed, table.is_quiet || draw::percent(30));
        let favoured = if table.is_quiet {
            Fault::StrandTail
        } else {
            Fault::Recopy
        };
        self.segment_bytes = 512;
        self.record_bytes = 0;
        (self.compaction_ms, self.compaction_ratio) = (draw::pick(&[50, 500]), "0");
        self.delete_retention_ms = draw::pick(&[0, 0, 1_000]);
        self.lazy_cleaner = Some(draw::below(3) as usize);
        self.replica_fetch_bytes = 100;
        self.aim_percent = 90;
        self.faults
            .extend(vec![favoured; self.faults.len().div_ceil(3)]);
    }

    /// Makes half of the faults crashes. The records have similar sizes, so new journal frames often end where stale ones begin.
    fn favour_replays(&mut self) {
        (self.record_bytes, self.batch_records, self.pause_ms) = (0, 1, 0..80);
        (self.journal_bytes, self.segment_bytes) = (4 << 10, 128 << 10);
        let crashes = [Fault::PowerCut, Fault::Kill].repeat(self.faults.len().div_ceil(2));
        self.faults.extend(crashes);
    }

    /// Makes a quarter of the faults reassignments. The keyed topic is compacted quickly, so that an old copy of it would differ.
    fn favour_reassignments(&mut self) {
        (self.groups[0].seats, self.record_bytes) = (1, 0);
        (
            self.compaction_ms,
            self.compaction_ratio,
            self.delete_retention_ms,
        ) = (50, "0", 0);
        self.faults
            .extend(vec![Fault::Reassign; self.faults.len().div_ceil(3)]);
    }

    /// Makes state expire after seconds. The usual producer is left out, because a fault may block it for longer than that.
    fn shorten_expiry(&mut self) {
        self.expiry = Some(draw::ms(12_000..16_000));
        (self.producers, self.waits_for_acks) = (0, false);
        (self.offsets_partitions, self.transactions_partitions) = (1, 1);
        self.skews_ms = vec![0, 30_000, -30_000];
        if Exclusion::ExpiryWithWrongClocks.applies_if(true) {
            self.faults.retain(|fault| *fault != Fault::ClockJump);
        }
        self.fault_ms = 0..1_000;
        self.safety = draw::ms(15_000..30_000);
    }

    /// Uses the default timeouts on slow machines.
    fn slow_down(&mut self, slow: SlowPlan) {
        let defaults = highwater::Settings::new(Default::default(), "");
        self.replicate_fully();
        (self.slow, self.is_dense) = (Some(slow), false);
        // Any election in the stable phase counts as a false alarm.
        self.leader_rebalance_ms = None;
        self.use_default_timeouts();
        self.metadata_batch_stores = defaults.metadata_batch_stores;
        self.metadata_frame_bytes = defaults.metadata_frame_bytes;
        self.snapshot_entries = defaults.metadata_snapshot_entries;
        self.open_files = defaults.open_files;
        self.journal_bytes = defaults.journal_bytes;
        self.segment_bytes = 128 << 10;
        self.partitions = draw::pick(&[3, 12]);
        self.disk = DiskKnobs::default();
    }

    /// Scales the sizes of fetches and of the journal to the follower's disk.
    fn limit_follower(&mut self, catch_up: CatchUpPlan) {
        self.replica_fetch_bytes = catch_up.fetch_bytes();
        self.slow_down(SlowPlan::CatchUp(catch_up));
        (self.partitions, self.journal_bytes) = (1, 256 << 10);
        (self.checkpoint_bytes, self.turn_inputs) = (256 << 10, 512);
        self.segment_bytes = draw::pick(&[128 << 10, 8 << 20, 8 << 20]);
        (self.record_bytes, self.pause_ms) = (0, 0..300);
    }

    /// Makes a quarter of the faults disk corruption, in a cluster that can repair it. Few full seeds draw all of these settings.
    fn favour_corruption(&mut self) {
        self.replicate_fully();
        self.scrub_ms = draw::pick(&[0, 2_000]);
        self.recovery_piece_bytes = self.recovery_piece_bytes.max(5_000);

        self.faults
            .extend(vec![Fault::Damage; self.faults.len().div_ceil(3)]);
    }
}
