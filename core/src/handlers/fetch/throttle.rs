//! Applies the leader's replication throttle to a follower's fetch.

use alloc::collections::BTreeSet;

use super::{Ready, replica, wanted};
use crate::ids::LogId;
use crate::replica::{LeaderThrottle, ReplicaTable};
use crate::turn::Turn;
use crate::wire::live::FetchRequest;

/// The logs in a fetch whose records count against the throttle.
#[derive(Default)]
pub(super) struct Throttled {
    logs: BTreeSet<LogId>,
    rate: u64,
}

impl Throttled {
    /// Removes the throttled partitions from `request` while its follower is paused. They stay in its fetch session.
    pub(super) fn apply(
        turn: &Turn<'_>,
        replicas: &ReplicaTable,
        throttle: &LeaderThrottle,
        request: &mut FetchRequest,
    ) -> Self {
        let mut throttled = Self::default();
        let Some(follower) = replica(request).filter(|_| LeaderThrottle::is_set(turn)) else {
            return throttled;
        };
        let is_paused = throttle.paused_until(follower, turn.now.mono).is_some();
        for topic in &mut request.topics {
            topic.partitions.retain(|asked| {
                let Ok(log) = replicas.local(turn.image, topic.topic_id, asked.partition) else {
                    return true;
                };
                let partition = replicas.partition(log);
                let Some(rate) =
                    LeaderThrottle::rate(turn, partition, follower, asked.fetch_offset)
                else {
                    return true;
                };
                throttled.rate = rate;
                throttled.logs.insert(log);
                !is_paused
            });
        }
        throttled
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
        let plans = (ready.reply.plans.iter()).filter(|plan| self.logs.contains(&plan.log));
        let mut sizes =
            plans.filter_map(|plan| Some(replicas.get(plan.log)?.log()?.segments.bytes_of(plan)));
        // Only the first batch can exceed the response's limit.
        let first = sizes.next().unwrap_or(0);
        let bytes = (first + sizes.sum::<u64>()).min(wanted(request.max_bytes).max(first));
        if let Some(follower) = replica(request).filter(|_| bytes > 0) {
            throttle.charge(follower, turn.now.mono, bytes, self.rate);
        }
    }
}
