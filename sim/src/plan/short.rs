//! Short seeds: one workload, light traffic and a few seconds of faults. They are cheap enough for
//! `cargo test` to run hundreds, and they use the same checks as full seeds.

use std::fmt;

use clap::ValueEnum;
use highwater_io_sim::fault::DiskKnobs;

use super::{Fault, GroupPlan, MAY_LAG_MS, Plan};
use crate::draw;
use crate::nemesis::SlowPlan;
use crate::workload::consumer_protocol::ConsumerProtocolPlan;
use crate::workload::share::{MAX_SKEW_MS, SharePlan};
use crate::workload::table::TablePlan;
use crate::workload::tiered;

/// The workload of a short seed. All but `Expiry` run beside one idempotent producer, whose records are read
/// back and checked at the end.
#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Workload {
    /// A second producer, a consumer and a ListOffsets client.
    Produce,
    /// Producers with acks=0 and acks=1, and a client that disconnects in mid-request.
    WeakAcks,
    /// A consumer group that commits offsets after it processes records.
    AtLeastOnce,
    /// A consumer group that commits offsets before it processes records.
    AtMostOnce,
    /// Transactions that write records and offsets, and a read_committed consumer.
    ExactlyOnce,
    /// A topic that is trimmed, deleted and created again.
    Topics,
    /// Administrators that alter configs, elect leaders and delete groups.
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
    /// A consumer group and a compacted topic, while partitions move between five nodes.
    Reassign,
    /// A consumer, while the voters change and disks are replaced.
    Membership,
    /// Consumers, ListOffsets and transactions on tiered topics, while the object store is slow and fails.
    Tiered,
    /// A consumer group of KIP-848, with zombies, classic members and a topic that grows. `--short` does not select it.
    ConsumerProtocol,
    /// A share group with dead letters, delays and order by key, and members that die and freeze. `--short` does not select it.
    Share,
    /// The same members and checks in a Streams group of KIP-1071, with standby tasks. `--short` does not select it.
    StreamsProtocol,
}

impl Workload {
    /// Returns the workload that `--short` gives to a seed: each in turn.
    pub(crate) fn of_seed(seed: u64) -> Self {
        let all = Self::value_variants().iter().copied();
        let all = Vec::from_iter(all.filter(|workload| {
            ![Self::ConsumerProtocol, Self::Share, Self::StreamsProtocol].contains(workload)
        }));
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
    /// Draws a short seed. Its cluster settings and kinds of fault are drawn as for a full seed.
    pub(crate) fn draw_short(workload: Workload) -> Self {
        let needs_replicas = matches!(
            workload,
            Workload::Corruption
                | Workload::Table
                | Workload::Slow
                | Workload::Reassign
                | Workload::Membership
        );
        let is_alone = !needs_replicas && draw::percent(15);
        let nodes = if workload == Workload::Reassign { 5 } else { 3 };
        let mut plan = Self::draw_for(if is_alone { 1 } else { nodes });
        plan.partitions = draw::within(1..3) as i32;
        plan.offsets_partitions = 1;
        plan.transactions_partitions = 1;
        plan.record_bytes = plan.record_bytes.min(1_000);
        plan.batch_records = plan.batch_records.min(5);
        plan.pause_ms = 0..draw::pick(&[40, 150]);
        plan.faults.push(Fault::Partition);
        plan.waits_for_acks = draw::percent(90);
        let fault_ms = draw::pick(&[50, 300, 1_000]);
        plan.fault_ms = fault_ms / 4..fault_ms * 2;
        plan.safety = draw::ms(3_000..10_000);
        plan.select(workload);
        plan
    }

    /// Removes all clients but those of `workload` and one producer.
    fn select(&mut self, workload: Workload) {
        let is = |other| workload == other;
        self.producers = 1 + u64::from(is(Workload::Produce));
        self.consumers =
            (is(Workload::Produce) || is(Workload::Corruption) || is(Workload::Membership)).into();
        self.watchers = is(Workload::Produce).into();
        self.quitter = is(Workload::WeakAcks);
        self.reborn = is(Workload::Topics).into();
        self.steward = is(Workload::Admin);
        self.keeper = is(Workload::Admin);
        self.application = is(Workload::Application);
        (self.plain, self.groups, self.ledgers, self.table) = Default::default();
        match workload {
            Workload::WeakAcks => self.plain = vec![0, 1],
            Workload::AtLeastOnce | Workload::AtMostOnce => self.groups.push(GroupPlan {
                seats: draw::within(1..3),
                commits_after: is(Workload::AtLeastOnce),
                life_ms: draw::pick(&[1_000, 4_000]),
                ..GroupPlan::draw()
            }),
            Workload::ExactlyOnce => self.ledgers.push(draw::within(1..3)),
            Workload::Corruption => self.favour_corruption(),
            Workload::Table => self.favour_divergence(),
            Workload::Expiry => self.shorten_expiry(),
            Workload::Slow => self.slow_down(),
            Workload::Tiered => self.tier(),
            Workload::ConsumerProtocol => {
                self.consumer_protocol = Some(ConsumerProtocolPlan::draw())
            }
            Workload::Share => {
                self.share = Some(SharePlan::draw());
                self.skews_ms = vec![0, MAX_SKEW_MS, -MAX_SKEW_MS];
                // Delivery times are checked against the clients' clocks.
                self.faults.retain(|fault| *fault != Fault::ClockJump);
            }
            Workload::StreamsProtocol => {
                self.consumer_protocol = Some(ConsumerProtocolPlan::draw_streams())
            }
            Workload::Reassign => self.favour_reassignments(),
            Workload::Membership => {
                self.replicate_fully();
                self.faults
                    .extend(vec![Fault::ChangeVoter; self.faults.len()]);
                self.faults.extend([Fault::Damage; 4]);
            }
            Workload::Produce | Workload::Topics | Workload::Admin | Workload::Application => {}
        }
    }

    /// Tiers the topics, with segments so small that most reads go to the object store.
    fn tier(&mut self) {
        self.store = Some(tiered::draw_store());
        (self.consumers, self.watchers) = (1, 1);
        self.ledgers.extend(draw::percent(50).then_some(1));
        (self.segment_bytes, self.record_bytes) =
            (draw::pick(&[512, 2 << 10]), self.record_bytes.min(100));
    }

    /// Uses three replicas, of which one may lose its disk.
    fn replicate_fully(&mut self) {
        (self.replication_factor, self.offsets_replication_factor) = (3, 3);
        self.min_insync_replicas = 2;
        self.lag_ms = self.lag_ms.max(MAY_LAG_MS);
    }

    /// Adds the keyed topic, with the settings and faults that make its replicas differ: a cleaner that lags, a slow copy,
    /// and a leader that is cut off with records that only it has.
    fn favour_divergence(&mut self) {
        self.replicate_fully();
        let table = self.table.insert(TablePlan::draw());
        let favoured = if table.is_quiet {
            Fault::StrandTail
        } else {
            Fault::Recopy
        };
        self.pause_ms = 0..150;
        self.segment_bytes = 512;
        self.record_bytes = 0;
        (self.compaction_ms, self.compaction_ratio) = (draw::pick(&[50, 500]), "0");
        self.delete_retention_ms = draw::pick(&[0, 0, 1_000]);
        self.lazy_cleaner = Some(draw::below(3) as usize);
        self.replica_fetch_bytes = 100;
        self.aim_percent = 90;
        self.faults.extend(vec![favoured; self.faults.len()]);
    }

    /// Makes half of the faults reassignments. The keyed topic is compacted quickly, so that an old copy of it would differ.
    fn favour_reassignments(&mut self) {
        self.groups.push(GroupPlan {
            seats: 1,
            ..GroupPlan::draw()
        });
        self.table = draw::percent(50).then(TablePlan::draw);
        (self.segment_bytes, self.record_bytes) = (self.segment_bytes.min(2 << 10), 0);
        (
            self.compaction_ms,
            self.compaction_ratio,
            self.delete_retention_ms,
        ) = (50, "0", 0);
        self.faults.extend(vec![Fault::Reassign; self.faults.len()]);
    }

    /// Makes state expire after seconds. The usual producer is left out, because a fault may block it for longer than that.
    fn shorten_expiry(&mut self) {
        self.expiry = Some(draw::ms(12_000..16_000));
        (self.producers, self.waits_for_acks) = (0, false);
        // Expiry goes by the wall clock.
        self.skews_ms = vec![0];
        self.faults.retain(|fault| *fault != Fault::ClockJump);
        self.fault_ms = 1_000..6_000;
        self.safety = draw::ms(15_000..30_000);
    }

    /// Uses the default timeouts on slow machines.
    fn slow_down(&mut self) {
        let defaults = highwater::Settings::new(Default::default(), "");
        self.replicate_fully();
        self.slow = Some(SlowPlan::draw());
        // Any election in the stable phase counts as a false alarm.
        self.leader_rebalance_ms = None;
        self.session_ms = defaults.config.broker_session_timeout_ms;
        self.heartbeat_ms = defaults.config.broker_heartbeat_interval_ms;
        self.lag_ms = defaults.config.replica_lag_time_max_ms;
        self.fetch_wait_ms = defaults.config.replica_fetch_wait_max_ms;
        self.flush_limit_ms = defaults.config.log_flush_timeout_ms;
        self.call_limit_ms = defaults.replica_socket_timeout_ms;
        self.metadata_batch_stores = defaults.metadata_batch_stores;
        self.metadata_frame_bytes = defaults.metadata_frame_bytes;
        self.snapshot_entries = defaults.metadata_snapshot_entries;
        self.open_files = defaults.open_files;
        self.journal_bytes = defaults.journal_bytes;
        self.segment_bytes = 128 << 10;
        self.partitions = draw::pick(&[3, 12]);
        self.disk = DiskKnobs::default();
    }

    /// Makes half of the faults disk corruption, in a cluster that can repair it. Few full seeds draw all of these settings.
    fn favour_corruption(&mut self) {
        self.replicate_fully();
        self.scrub_ms = 2_000;
        // See `Plan::mends_rot`.
        self.leader_rebalance_ms = None;
        self.recovery_piece_bytes = self.recovery_piece_bytes.max(5_000);
        self.checkpoint_bytes = self.checkpoint_bytes.min(1 << 10);
        self.faults.extend(vec![Fault::Damage; self.faults.len()]);
    }
}
