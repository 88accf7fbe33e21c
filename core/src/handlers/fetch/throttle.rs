//! Applies the leader's replication throttle to a follower's fetch.

use alloc::collections::BTreeSet;

use super::{Ready, replica, wanted};
use crate::ids::{BrokerId, LogId};
use crate::replica::{LeaderThrottle, ReplicaTable};
use crate::turn::Turn;
use crate::wire::Uuid;
use crate::wire::generated::FetchRequest;
use crate::wire::generated::fetch_request::FetchPartition;

/// The logs in a fetch whose records count against the throttle.
#[derive(Default)]
pub(super) struct Throttled {
    logs: BTreeSet<LogId>,
    rate: u64,
    /// `None` if no throttle is set.
    follower: Option<BrokerId>,
    is_paused: bool,
}

impl Throttled {
    pub(super) fn new(turn: &Turn<'_>, throttle: &LeaderThrottle, request: &FetchRequest) -> Self {
        let follower = replica(request).filter(|_| LeaderThrottle::is_set(turn));
        Self {
            follower,
            is_paused: follower
                .is_some_and(|id| throttle.paused_until(id, turn.now.mono).is_some()),
            ..Self::default()
        }
    }

    /// Returns false for a throttled partition while its follower is paused. It stays in the fetch session.
    pub(super) fn admit(
        &mut self,
        turn: &Turn<'_>,
        replicas: &ReplicaTable,
        topic: Uuid,
        asked: &FetchPartition,
    ) -> bool {
        if let Some(follower) = self.follower
            && let Ok(log) = replicas.local(turn.image, topic, asked.partition)
            && let Some(rate) =
                LeaderThrottle::rate(turn, replicas.partition(log), follower, asked.fetch_offset)
        {
            self.rate = rate;
            self.logs.insert(log);
            return !self.is_paused;
        }
        true
    }

    /// Counts the throttled records of the response that is sent.
    pub(super) fn charge(
        self,
        turn: &Turn<'_>,
        replicas: &ReplicaTable,
        throttle: &mut LeaderThrottle,
        request: &FetchRequest,
        ready: &Ready,
    ) {
        let Some(follower) = self.follower else {
            return throttle.on_unset();
        };
        let plans = (ready.reply.plans.iter()).filter(|plan| self.logs.contains(&plan.log));
        let mut sizes =
            plans.filter_map(|plan| throttle.bytes_of(follower, replicas.get(plan.log)?, plan));
        // Only the first batch can exceed the response's limit.
        let first = sizes.next().unwrap_or(0);
        let bytes = (first + sizes.sum::<u64>()).min(wanted(request.max_bytes).max(first));
        if bytes > 0 {
            throttle.charge(follower, turn.now.mono, bytes, self.rate);
        }
    }
}
