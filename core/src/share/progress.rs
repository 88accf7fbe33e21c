//! Lists the unfinished work of share groups, for the simulator's check of progress.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::Shares;
use crate::replica::{Partition, ReplicaTable};
use crate::turn::Park;
use crate::wire::Str;

/// Work that needs its group's coordinator.
pub(crate) struct Unfinished<'a> {
    pub(crate) group: &'a Str,
    /// Changes with any progress.
    pub(crate) what: String,
    /// The partition that the work also needs.
    pub(crate) partition: Option<&'a Partition>,
    /// How long members may hold a record.
    pub(crate) timeout: Duration,
    pub(crate) is_due: bool,
}

impl Shares {
    pub(crate) fn unfinished<'a>(
        &'a self,
        replicas: &'a ReplicaTable,
        park: &Park,
    ) -> Vec<Unfinished<'a>> {
        let mut all = Vec::new();
        for (name, group) in &self.groups {
            if (group.partitions.keys()).any(|log| group.writer.has_work_for(*log)) {
                let committed = group.writer.committed;
                all.push(Unfinished {
                    group: name,
                    what: format!("queue {name} stores nothing after its write {committed}"),
                    partition: None,
                    timeout: Duration::ZERO,
                    is_due: true,
                });
            }
            for (log, partition) in &group.partitions {
                let Some(replica) = partition.replica(replicas) else {
                    continue;
                };
                let deliveries = partition.deliveries();
                let start = deliveries.map(|it| it.start());
                if start >= Some(replica.stable()) {
                    continue;
                }
                let mut fetches = (group.fetching.values()).flat_map(|(_, id)| park.share(*id));
                // Producers choose the delays, and an administrator decides when dead letters are accepted.
                let is_held_back =
                    deliveries.is_some_and(|it| it.delayed() > 0 || it.dead(0).next().is_some());
                let policy = &group.config.policy;
                let locked_ms = policy.lock_ms.unsigned_abs() * u64::from(policy.delivery_limit);
                all.push(Unfinished {
                    group: name,
                    what: format!("queue {name} stays at {start:?} of {}", replica.folder()),
                    partition: Some(replica),
                    timeout: Duration::from_millis(locked_ms),
                    is_due: !is_held_back && fetches.any(|fetch| fetch.logs.contains(log)),
                });
            }
        }
        all
    }
}
