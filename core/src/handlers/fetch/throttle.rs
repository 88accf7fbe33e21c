//! Applies the leader's replication throttle to a follower's fetch.

use alloc::collections::BTreeSet;

use super::{bytes_for, replica};
use crate::ids::{BrokerId, LogId};
use crate::read_plan::ReadPlan;
use crate::replica::{Account, ReplicaTable, Throttle};
use crate::turn::Turn;
use crate::wire::Uuid;
use crate::wire::generated::FetchRequest;
use crate::wire::generated::fetch_request::FetchPartition;

/// The logs in a fetch whose records count against the throttle.
pub(super) struct Throttled {
    logs: BTreeSet<LogId>,
    /// `None` if no throttle is set.
    follower: Option<BrokerId>,
    /// What is left of the account's credit, by estimate. The driver reports the real bytes.
    credit: u64,
}

impl Throttled {
    pub(super) fn new(turn: &Turn<'_>, account: Account, request: &FetchRequest) -> Self {
        let rate = Throttle::Leader.rate(turn);
        Self {
            logs: BTreeSet::new(),
            follower: rate.and_then(|_| replica(request)),
            credit: rate.map_or(0, |rate| account.credit(turn.now.mono, rate)),
        }
    }

    /// Returns false for a throttled partition once the credit is used up. It stays in the fetch session.
    ///
    /// A follower that is joining the ISR is not throttled, because producers may wait for it.
    pub(super) fn admit(
        &mut self,
        turn: &Turn<'_>,
        replicas: &ReplicaTable,
        topic: Uuid,
        asked: &FetchPartition,
    ) -> bool {
        if let Some(follower) = self.follower
            && let Ok(id) = replicas.local(turn.image, topic, asked.partition)
            && let partition = replicas.partition(id)
            && let Some((leader, log)) = partition.leading()
            && asked.fetch_offset < partition.hw()
            && !leader.holds_for(follower)
            && Throttle::Leader.covers(turn, partition, follower)
        {
            if self.credit == 0 {
                return false;
            }
            self.credit = (self.credit).saturating_sub(bytes_for(log, asked, log.written()));
            self.logs.insert(id);
        }
        true
    }

    /// Marks the plans whose bytes the driver must report.
    pub(super) fn mark(&self, plans: &mut [ReadPlan]) {
        for plan in plans {
            plan.is_throttled = self.logs.contains(&plan.log);
        }
    }
}
