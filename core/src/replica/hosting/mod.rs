//! [`Replicas`] passes each event to the parts that it concerns.

mod continuity;
mod directory;
mod failures;
mod forks;
mod log_events;
mod peer_ends;
mod removal;
mod replication;
mod roles;

use alloc::collections::BTreeSet;

use self::continuity::Continuity;
use self::forks::Comparisons;
use self::peer_ends::PeerEnds;
use super::disk_health::DiskHealth;
use super::following::Following;
use super::leading::Leading;
use super::maintenance::{LogFiles, Maintenance};
use super::partition::Partition;
use super::table::ReplicaTable;
use super::tiering::Tiering;
use crate::ids::{LogId, Offset};
use crate::image::Delta;
use crate::remote::{RemoteId, RemoteResult};
use crate::time::TimerId;
use crate::turn::Turn;

/// The replicas on this broker, and the work on them.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub struct Replicas {
    table: ReplicaTable,
    leading: Leading,
    following: Following,
    tiering: Tiering,
    maintenance: Maintenance,
    disk_health: DiskHealth,
    /// The logs whose partitions have no leader, or a leader with a failed log. Heartbeats report their ends.
    leaderless: BTreeSet<LogId>,
    continuity: Continuity,
    comparisons: Comparisons,
    peer_ends: PeerEnds,
}

impl Replicas {
    pub(crate) fn table(&self) -> &ReplicaTable {
        &self.table
    }

    pub(crate) fn table_mut(&mut self) -> &mut ReplicaTable {
        &mut self.table
    }

    pub(crate) fn leading(&self) -> &Leading {
        &self.leading
    }

    /// Returns what the handler of a follower's Fetch works with.
    pub(crate) fn leading_mut(&mut self) -> &mut Leading {
        &mut self.leading
    }

    /// Returns true if a follower's Fetch waits for the disk or for a throttle.
    pub(crate) fn is_fetch_waiting(&self) -> bool {
        self.following.is_waiting()
    }

    pub(crate) fn tiering(&self) -> &Tiering {
        &self.tiering
    }

    pub(crate) fn disk_health(&self) -> &DiskHealth {
        &self.disk_health
    }

    pub(crate) fn unscrubbed_bytes(&self) -> u64 {
        self.maintenance.unscrubbed_bytes()
    }

    /// Returns the replicas that have failed, are suspended or step down.
    pub(crate) fn offline(&self) -> impl Iterator<Item = &Partition> + '_ {
        self.disk_health.offline(&self.table)
    }

    /// Returns the replicas whose partitions have no working leader.
    pub(crate) fn leaderless(&self) -> impl Iterator<Item = &Partition> + '_ {
        self.leaderless.iter().filter_map(|id| self.table.get(*id))
    }

    /// Starts the periodic work, once the broker is registered.
    pub(crate) fn start_timers(&mut self, turn: &mut Turn<'_>) {
        self.maintenance.start(turn);
        self.tiering.start(turn, &self.table);
    }

    /// Handles one of the replicas' timers, and ignores any other.
    pub(crate) fn on_timer(&mut self, turn: &mut Turn<'_>, timer: &TimerId) {
        let table = &mut self.table;
        match *timer {
            TimerId::Lag(follower) => self.leading.on_lag_timer(turn, table, follower),
            TimerId::InSync => self.leading.send_alter_partition(turn, table),
            TimerId::Fetch(leader) => self.following.send_fetch(turn, table, leader),
            TimerId::Stored(leader) => self.following.send_stored(turn, table, leader),
            TimerId::Backpressure => self.following.on_backpressure_timer(turn, table),
            TimerId::Join(log, follower) => Leading::on_join_timer(turn, table, log, follower),
            TimerId::Retention => {
                turn.evidence.skips.expire(turn.now.mono);
                Maintenance::on_retention_timer(turn, table)
            }
            TimerId::Producers => self.maintenance.on_producers_timer(turn, table),
            TimerId::Compaction => {
                self.maintenance
                    .on_compaction_timer(turn, table, &self.following)
            }
            TimerId::Scrub => self.maintenance.on_scrub_timer(turn, table),
            TimerId::Flush(log) => {
                (self.disk_health).on_log_timeout(turn, table.partition_mut(log))
            }
            TimerId::Syncs => self.disk_health.on_disk_timeout(turn, table),
            TimerId::RemoteSweep => self.tiering.on_sweep_timer(turn, table),
            // Retries what has failed, and applies the retention of every tiered partition that this broker leads.
            TimerId::Tiering => {
                self.tiering.end_backoff(turn);
                for id in self.table.select(|partition| partition.tier.is_some()) {
                    if self.table.partition_mut(id).retry_restart() | self.comparisons.retry(id) {
                        self.retry_election(turn, id);
                    }
                    self.tiering.retry_partition(turn, &mut self.table, id);
                }
                self.tiering.start_work(turn, &mut self.table);
            }
            _ => {}
        }
    }

    /// Handles the end of an operation on the object store. Of the reads of records, it gets only those that miss an object.
    pub(crate) fn on_remote(&mut self, turn: &mut Turn<'_>, id: RemoteId, result: RemoteResult) {
        let (tiering, table) = (&mut self.tiering, &mut self.table);
        match id {
            RemoteId::Upload(log, generation, upload) => {
                tiering.on_uploaded(turn, table, log, (generation, upload), result)
            }
            RemoteId::Fetch(log, _) => tiering.on_object_missing(turn, table, log),
            RemoteId::Start(log, offset) => {
                if tiering.on_remote_checkpoint(turn, table, log, offset, result) {
                    self.retry_election(turn, log);
                }
            }
            RemoteId::Sweep(log) => tiering.on_sweep_step(turn, table, log, result),
            RemoteId::Verify(log, upload) => tiering.on_verified(turn, table, log, upload, result),
            RemoteId::Check => tiering.on_store_listed(turn, table, result),
            RemoteId::NameStore | RemoteId::Survey => {
                tiering.on_store_examined(turn, table, result)
            }
            RemoteId::Pin(source) => tiering.on_pinned(turn, source, result),
            // The next check finds the markers that are left.
            RemoteId::Prune => {}
            // The reader completes these.
            RemoteId::Search(_) => {}
        }
    }

    /// Handles the controller's error code for AlterRemoteLogs, or `None` if the call was lost.
    pub(crate) fn on_alter_remote_logs(&mut self, turn: &mut Turn<'_>, code: Option<i16>) {
        self.tiering.on_alter_remote_logs(turn, &self.table, code);
    }

    /// Records that this broker has all metadata that the controller had when it answered a heartbeat.
    pub(crate) fn on_metadata_confirmed(&mut self) {
        self.tiering.on_metadata_confirmed();
    }

    /// Applies a command's changes of remote logs.
    pub(crate) fn on_remote_logs(&mut self, turn: &mut Turn<'_>, delta: &Delta) {
        self.tiering.on_remote_logs(turn, &mut self.table, delta);
    }

    /// Deletes the records below `start`, from both tiers if the partition has two.
    pub(crate) fn delete_records(&mut self, turn: &mut Turn<'_>, id: LogId, start: Offset) {
        if self.table.partition(id).tier.is_some() {
            self.tiering
                .delete_records(turn, &mut self.table, id, start);
        } else {
            self.table.files(id).delete_below(turn, start);
        }
    }

    /// Takes the last checkpoints of a controlled shutdown.
    pub(crate) fn take_checkpoints(&mut self, turn: &mut Turn<'_>) {
        for partition in self.table.iter_mut() {
            LogFiles::new(partition).checkpoint_for_shutdown(turn);
        }
    }
}
