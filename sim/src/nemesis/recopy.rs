//! A replica copies a log from two leaders, which may have compacted it differently.

use std::path::Path;
use std::time::Duration;

use highwater_io_sim::{clock, fault};

use super::Nemesis;
use super::damage::LAST_WORDS;
use crate::library::cluster::{DATA, Machine};
use crate::library::draw;
use crate::world::{TABLE, TOPIC};
use crate::{copies, events};

/// How long the nemesis waits for the copy to begin.
const COPY_BEGINS: Duration = Duration::from_secs(10);

impl Nemesis<'_> {
    /// Returns the partition that scripted faults aim at: the keyed topic's, if the seed has one.
    pub(super) fn watched_partition(&self) -> String {
        format!(
            "{}-0",
            if self.world.topics.len() > 1 {
                TABLE
            } else {
                TOPIC
            }
        )
    }

    /// Deletes a follower's log, and restarts the partition's leader while the follower copies the log again. Sometimes the follower
    /// crashes then too.
    pub(super) async fn recopy(&self, node: &Machine) {
        if !self.prepare_damage().await {
            return;
        }
        let partition = self.watched_partition();
        // A follower, so that the copy begins with the leader that has led so far.
        let is_follower = |other: &&Machine| Some(other.id()) != events::latest_leader(&partition);
        let node = std::iter::once(node)
            .chain(&self.cluster.nodes)
            .find(is_follower)
            .unwrap_or(node);
        let size = || copies::size(node.id(), partition.clone());
        let copied = 1 + draw::below(size().await);
        self.kill(node);
        clock::sleep(LAST_WORDS).await;
        let is_lost = !self.is_needed(node).await
            && fault::lose(node.id(), &Path::new(DATA).join(&partition)).is_ok();
        node.restart();
        if is_lost {
            self.deeds.borrow_mut().damages += 1;
            let deadline = clock::mono() + COPY_BEGINS;
            while size().await < copied && clock::mono() < deadline {
                clock::sleep(Duration::from_millis(10)).await;
            }
            let leader = events::latest_leader(&partition);
            if let Some(leader) = self
                .cluster
                .nodes
                .iter()
                .find(|other| Some(other.id()) == leader)
            {
                self.terminate(leader).await;
                leader.restart();
            }
            if draw::percent(30) {
                self.kill(node);
                clock::sleep(LAST_WORDS).await;
                node.restart();
            }
        }
        self.await_repair().await;
    }
}
