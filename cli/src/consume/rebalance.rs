//! Passes a group's rebalances to the reader, which knows what has been printed.

use highwater_client::{Error, RebalanceContext, RebalanceListener};
use tokio::sync::{mpsc, oneshot};

pub(super) enum Change {
    Assigned,
    /// The partitions were revoked or lost.
    Removed,
}

/// A change of the assignment. The consumer waits until this is dropped.
pub(super) struct Rebalance {
    pub(super) change: Change,
    _done: oneshot::Sender<()>,
}

pub(super) struct Listener(pub(super) mpsc::UnboundedSender<Rebalance>);

impl Listener {
    async fn pass(&self, change: Change) -> Result<(), Error> {
        let (_done, handled) = oneshot::channel();
        // This fails once the reader has made its last commit, and then nothing is left to do.
        drop(self.0.send(Rebalance { change, _done }));
        let _ = handled.await;
        Ok(())
    }
}

impl RebalanceListener for Listener {
    async fn assigned(&mut self, _: &RebalanceContext, _: &[(String, i32)]) -> Result<(), Error> {
        self.pass(Change::Assigned).await
    }

    async fn revoked(&mut self, _: &RebalanceContext, _: &[(String, i32)]) -> Result<(), Error> {
        self.pass(Change::Removed).await
    }

    async fn lost(&mut self, _: &RebalanceContext, _: &[(String, i32)]) -> Result<(), Error> {
        self.pass(Change::Removed).await
    }
}
