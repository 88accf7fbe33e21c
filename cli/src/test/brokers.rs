//! The faults of the brokers, which come from the sandbox's own schedule.

use std::time::Duration;

use highwater_sandbox::{Fault, Step};
use highwater_testkit::timeline::Span;

use super::Run;
use super::faults::RECOVERY;
use super::gateway::Lane;
use super::judge::Stop;
use super::options::FaultKind;

impl Run<'_> {
    /// Injects a fault into the brokers, repairs it, and waits until the cluster and the program work again.
    pub(super) async fn fail_brokers(
        &mut self,
        steps: impl Iterator<Item = Step>,
    ) -> Result<(), Stop> {
        self.feed.burst();
        let mut span = None;
        for Step { pause, fault, .. } in steps {
            if let Some(span) = &span {
                self.supervisor.sleep(pause).await?;
                self.gateway.state().timeline.end(self.gateway.now(), span);
            } else {
                self.record_fault(Lane::Test, FaultKind::Broker, &fault.to_string(), 0);
                let lasting = match &fault {
                    Fault::Kill(node) => {
                        Some((Lane::Node(*node), Span::Down(Lane::Node(*node)), "killed"))
                    }
                    Fault::Partition(nodes) => nodes
                        .first()
                        .map(|node| Lane::Node(*node))
                        .map(|lane| (lane, Span::Link(lane, lane), "partitioned")),
                    _ => None,
                };
                if let Some((lane, lasting, text)) = lasting {
                    self.gateway.state().timeline.begin(
                        self.gateway.now(),
                        lane,
                        span.insert(lasting).clone(),
                        text,
                    );
                }
            }
            // A move is refused while a busy machine has shrunk an ISR, and is not worth a verdict of unknown.
            let moved = |error| {
                if matches!(error, highwater_sandbox::Error::InvalidState(_)) {
                    Ok(())
                } else {
                    Err(error)
                }
            };
            self.on_sandbox(move |sandbox| sandbox.inject(&fault).or_else(moved))
                .await?;
        }
        self.on_sandbox(|sandbox| sandbox.wait_until_stable())
            .await?;
        self.await_progress(if !self.options.is_source() {
            RECOVERY
        } else {
            Duration::ZERO
        })
        .await
    }
}
