//! A follower that always trails the high watermark, under a load without pauses.

use highwater_core::{BrokerId, FlushPolicy, TimerId};

use super::world::World;
use super::{BROKERS, Bounds};
use crate::links::ALTER_PARTITION;

const SLOW: BrokerId = BROKERS[2];

/// The batches within which the follower must have joined: for a new leader, a truncation, a trial and a hold.
const ROUNDS: usize = 10;

impl World {
    /// See [`super::Begins::Trailing`].
    pub(super) fn trailing(bounds: Bounds, min_in_sync: usize) -> Self {
        let mut this = Self::new(bounds, min_in_sync, FlushPolicy::Sync);
        let leader = BROKERS[0];
        this.cluster.links.slow_in_sync = true;
        this.send(leader);
        for _ in 0..2 {
            this.cluster.fire(leader, TimerId::Lag(SLOW));
        }
        (this.cluster).deliver_request((leader, this.cluster.controller(), ALTER_PARTITION));
        this.cluster.links.slow_in_sync = false;
        this.run_without_slow_follower();
        this.deliver_to_slow_follower();
        this
    }

    pub(super) fn is_held(&self) -> bool {
        let mut leaders = self.replicas().filter_map(|(_, it)| it.leading());
        leaders.any(|(leader, _)| leader.held_at().is_some())
    }

    /// Returns true if the follower joins the ISR, although each of its responses and fsyncs ends only after the others have stored
    /// another batch. No timeout ends meanwhile, so it keeps up. A world in which it could not join in any case passes too.
    pub(super) fn joins_under_load(&self) -> bool {
        let mut world = self.clone();
        for _ in 0..ROUNDS {
            world.run_without_slow_follower();
            let partition = world.partition();
            let Some(leader) = partition.leader.filter(|_| !partition.isr.contains(&SLOW)) else {
                return true;
            };
            // After a hold has expired, the follower waits for the end of a backoff.
            if world.left.join_timeouts == 0 && !world.is_held() && world.sent == self.sent {
                let armed = world
                    .cluster
                    .rig(leader)
                    .node
                    .iter()
                    .flat_map(|it| it.armed());
                for timer in Vec::from_iter(armed.filter(|it| matches!(it, TimerId::Join(..)))) {
                    world.cluster.fire(leader, timer);
                }
            }
            world.send(leader);
            world.run_without_slow_follower();
            if world.cluster.unflushed().any(|id| id == SLOW) {
                world.cluster.flush(SLOW);
            }
            world.deliver_to_slow_follower();
        }
        false
    }

    /// Delivers the responses that wait for the slow follower now, and not those to its next requests.
    fn deliver_to_slow_follower(&mut self) {
        for link in Vec::from_iter(self.cluster.links.answered().filter(|link| link.0 == SLOW)) {
            self.cluster.deliver_answers(link);
        }
        self.observe();
    }

    /// Lets everything happen but the slow follower's responses and fsyncs.
    fn run_without_slow_follower(&mut self) {
        loop {
            let cluster = &mut self.cluster;
            let (behind, request) = (cluster.behind().next(), cluster.links.waiting().next());
            let answered = cluster.links.answered().find(|link| link.0 != SLOW);
            let unflushed = cluster.unflushed().find(|id| *id != SLOW);
            match (behind, request, answered, unflushed) {
                (Some(id), ..) => cluster.learn(id),
                (_, Some(link), ..) => cluster.deliver_request(link),
                (_, _, Some(link), _) => cluster.deliver_answers(link),
                (.., Some(id)) => cluster.flush(id),
                _ => return,
            }
            self.observe();
        }
    }
}
