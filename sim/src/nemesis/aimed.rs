//! Injects a fault just after a node has reached a probe.

use std::convert::Infallible;

use highwater_io_sim::clock;
use highwater_io_sim::entropy::Stream;

use super::Nemesis;
use crate::library::{draw, timeline};
use crate::plan::steps::Step;
use crate::probes::{self, Aim};

/// A frequent probe would otherwise keep the cluster down.
const MAX_STRIKES: usize = 5;

impl Nemesis<'_> {
    /// Carries out the script's aim, if it has one. Until the first strike, the seed runs as it does without the aim.
    pub(super) async fn run_aimed(&self, steps: &[Step]) -> Infallible {
        for step in steps {
            if let Step::Aim(aim) = *step {
                let strikes = async {
                    for _ in 0..MAX_STRIKES {
                        self.strike_after(aim).await;
                    }
                };
                Stream::new(self.plan.safety.as_millis() as u64, aim.probe as u64)
                    .run(strikes)
                    .await;
            }
        }
        std::future::pending().await
    }

    async fn strike_after(&self, Aim { probe, fault }: Aim) {
        let (node, _exclusive) = loop {
            let id = probes::next(probe).await;
            let node = self.cluster.nodes.iter().find(|node| node.id() == id);
            if let Some(found) = node.zip(self.exclusive.try_lock().ok()) {
                break found;
            }
        };
        timeline::fault(format!("{} reaches the probe {probe:?}", node.name));
        if draw::percent(60) {
            clock::sleep(draw::ms(1..draw::pick(&[5, 50]))).await;
        }
        self.strike(fault, node).await;
        self.revive().await;
    }
}
