//! A leader dies with a tail that no other replica has, and returns after its successor has moved on.

use std::time::Duration;

use highwater_io_sim::clock;

use super::Nemesis;
use crate::library::cluster::{Machine, restore_link};
use crate::library::draw;
use crate::{copies, events};

impl Nemesis<'_> {
    /// Isolates a busy leader from the other brokers, kills it once it has appended, and restarts it later.
    pub(super) async fn strand_tail(&self, node: &Machine) {
        let partition = self.watched_partition();
        let max_wait = Duration::from_secs(if self.plan.is_dense { 1 } else { 15 });
        let nodes = &self.cluster.nodes;
        let leader = events::latest_leader(&partition);
        let leader = nodes
            .iter()
            .find(|one| Some(one.id()) == leader)
            .unwrap_or(node);
        await_append(leader, &partition, max_wait).await;
        clock::sleep(draw::ms(0..100)).await;
        let others = || {
            nodes
                .iter()
                .map(Machine::id)
                .filter(|other| *other != leader.id())
        };
        others().for_each(|other| leader.cut_link(leader.id(), other));
        await_append(leader, &partition, max_wait).await;
        clock::sleep(draw::ms(1..50)).await;
        self.kill(leader);
        others().for_each(|other| restore_link(leader.id(), other));
        self.restart_after(
            leader,
            Duration::from_secs(1) + self.draw_duration(&[5_000]),
        );
    }
}

/// Waits until the log's files grow, or for `max_wait`.
async fn await_append(node: &Machine, partition: &str, max_wait: Duration) {
    let deadline = clock::mono() + max_wait;
    let mut before = u64::MAX;
    while clock::mono() < deadline && !node.is_down() {
        let size = copies::size(node.id(), partition.to_owned()).await;
        if size > before {
            return;
        }
        before = size;
        clock::sleep(Duration::from_millis(10)).await;
    }
}
