//! Chooses when a fault strikes, and on which node.

use std::time::Duration;

use highwater_io_sim::clock;
use highwater_io_sim::fault::{self, DiskError, MessageFault};
use madsim::task::NodeId;
use madsim::time::timeout;

use super::Nemesis;
use crate::aim::{self, Wanted};
use crate::library::cluster::Machine;
use crate::library::draw;
use crate::plan::Fault;

/// The longest that a fault waits for the cluster to work again. It waits up to a third of that for a step.
const MAX_WAIT: Duration = Duration::from_millis(1_500);

/// The share of faults that wait for an acknowledgement. Without them, most faults would hit a cluster that is down anyway.
const AFTER_ACK_PERCENT: u64 = 15;

/// The share of a short seed's faults that follow the one before at once, so that they overlap.
const BURST_PERCENT: u64 = 30;

impl Nemesis<'_> {
    /// Waits for the moment of a fault, and returns its node. A fault of one message or one file operation strikes here.
    pub(super) async fn moment(&self, fault: Fault, pause: Duration) -> &Machine {
        let is_small = self.plan.follows_at_once(fault);
        if !is_small && draw::percent(AFTER_ACK_PERCENT) {
            let (acked, deadline) = (self.world.counts().0, clock::mono() + MAX_WAIT);
            while self.world.counts().0 == acked && clock::mono() < deadline {
                clock::sleep(Duration::from_millis(20)).await;
            }
        }
        let is_burst = self.plan.is_dense && draw::percent(BURST_PERCENT);
        clock::sleep(if is_burst { pause / 20 } else { pause }).await;
        let mut time = self.draw_duration(&[2_000, 8_000, 40_000]);
        // A brief delay only changes the order of events, and a long one also causes timeouts.
        if is_small && draw::percent(75) {
            time /= 20;
        }
        let message = |it| move |node| fault::intercept_next_message(node, it);
        match fault {
            Fault::HeldMessage => {
                self.at_step(Wanted::Message, message(MessageFault::Hold(time)))
                    .await
            }
            Fault::DroppedMessage => {
                self.at_step(Wanted::Message, message(MessageFault::Drop))
                    .await
            }
            Fault::HeldSync => {
                self.at_step(Wanted::DiskAccess, move |node| {
                    fault::hold_next_sync(node, time)
                })
                .await
            }
            Fault::FailedOperation => {
                let error =
                    draw::pick(&[DiskError::Io, DiskError::NoSpace, DiskError::NoDescriptors]);
                let skipped = draw::skewed(15);
                self.at_step(Wanted::DiskAccess, move |node| {
                    fault::fail_once(node, error, skipped)
                })
                .await
            }
            _ if !is_burst && draw::percent(self.plan.timely_percent) => {
                let node = self.at_step(Wanted::Any, |_| {}).await;
                if draw::percent(60) {
                    clock::sleep(Duration::from_millis(draw::skewed(63))).await;
                }
                if draw::percent(75) {
                    node
                } else {
                    self.victim()
                }
            }
            _ => self.victim(),
        }
    }

    /// Calls `act` on the node that takes a random step, or on any node if none does, and returns that node.
    async fn at_step(&self, wanted: Wanted, act: impl Fn(NodeId) + Copy + 'static) -> &Machine {
        // Most steps send a message or use the disk, unless the cluster is down.
        let is_brief = wanted != Wanted::Any && draw::percent(70);
        let limit = MAX_WAIT / if is_brief { 15 } else { 3 };
        let id = timeout(limit, aim::next(wanted, act)).await.ok();
        let chosen = self.cluster.nodes.iter().find(|node| Some(node.id()) == id);
        chosen.unwrap_or_else(|| {
            let node = self.victim();
            act(node.id());
            node
        })
    }
}
