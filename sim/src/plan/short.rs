//! Short seeds: one workload, light traffic and a few seconds of faults. They are cheap enough for
//! `cargo test` to run hundreds, and they use the same checks as full seeds.

use std::fmt;

use clap::ValueEnum;

use super::{Fault, GroupPlan, MAY_LAG_MS, Plan};
use crate::draw;

/// The workload of a short seed. Each runs beside one idempotent producer, whose records are read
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
}

impl Workload {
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
    /// Draws a short seed. Its cluster settings and kinds of fault are drawn as for a full seed.
    pub(crate) fn draw_short(workload: Workload) -> Self {
        let is_alone = workload != Workload::Corruption && draw::percent(15);
        let mut plan = Self::draw_for(if is_alone { 1 } else { 3 });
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
        self.consumers = (is(Workload::Produce) || is(Workload::Corruption)).into();
        self.watchers = is(Workload::Produce).into();
        self.quitter = is(Workload::WeakAcks);
        self.reborn = is(Workload::Topics).into();
        self.steward = is(Workload::Admin);
        self.keeper = is(Workload::Admin);
        (self.plain, self.groups, self.ledgers) = Default::default();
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
            Workload::Produce | Workload::Topics | Workload::Admin => {}
        }
    }

    /// Makes half of the faults disk corruption, in a cluster that can repair it. Few full seeds draw all of these settings.
    fn favour_corruption(&mut self) {
        (self.replication_factor, self.offsets_replication_factor) = (3, 3);
        self.min_insync_replicas = 2;
        self.lag_ms = self.lag_ms.max(MAY_LAG_MS);
        self.scrub_ms = 2_000;
        self.recovery_piece_bytes = self.recovery_piece_bytes.max(5_000);
        self.checkpoint_bytes = self.checkpoint_bytes.min(1 << 10);
        self.faults.extend(vec![Fault::Damage; self.faults.len()]);
    }
}
