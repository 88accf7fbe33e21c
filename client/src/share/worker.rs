//! Makes a share consumer's requests survive the cancellation of the call that began them.
//!
//! An operation's future is stored, with its timeouts and any half-written request, and the next call resumes it. A background task
//! is not needed, because a share consumer must not acquire records while the application does not ask for them.

use std::fmt;
use std::future::pending;
use std::pin::Pin;

use super::membership::Membership;
use super::sessions::{Routes, Sessions};
use crate::client::Client;
use crate::error::Error;

/// The connections and the protocol state.
pub(super) struct Worker {
    pub(super) client: Client,
    pub(super) membership: Membership,
    pub(super) sessions: Sessions,
    /// The result of [`Operation::Route`], until a poll takes it.
    pub(super) routes: Option<Result<Routes, Error>>,
    /// The first error of [`Operation::Commit`] that no call has returned.
    pub(super) commit_error: Option<Error>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Operation {
    /// Sends a heartbeat if one is due, and finds the leaders of the assigned partitions.
    Route,
    /// Sends the pending acknowledgements.
    Commit,
}

impl Worker {
    async fn run(mut self: Box<Self>, operation: Operation) -> Box<Self> {
        match operation {
            Operation::Route => self.routes = Some(self.route().await),
            Operation::Commit => {
                let result = self.sessions.commit(&mut self.client).await;
                self.commit_error = self.commit_error.take().or_else(|| result.err());
            }
        }
        self
    }

    async fn route(&mut self) -> Result<Routes, Error> {
        self.membership.heartbeat_if_due(&mut self.client).await?;
        self.sessions
            .route(&mut self.client, &self.membership)
            .await
    }

    fn status(&self) -> Status {
        let assignment = self.membership.assignment();
        Status {
            has_assignment: !assignment.is_empty(),
            is_idle: !assignment.is_empty() && self.sessions.is_idle(assignment),
        }
    }
}

#[derive(Clone, Copy, Default, Debug)]
pub(super) struct Status {
    pub(super) has_assignment: bool,
    pub(super) is_idle: bool,
}

/// Holds the worker, or the operation that has borrowed it.
pub(super) enum Slot {
    Free(Box<Worker>),
    Busy {
        operation: Operation,
        future: Pin<Box<dyn Future<Output = Box<Worker>> + Send>>,
        /// The status when the operation began.
        status: Status,
    },
}

impl fmt::Debug for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Slot")
            .field("operation", &self.operation())
            .finish_non_exhaustive()
    }
}

impl Slot {
    /// Returns the unfinished operation.
    pub(super) fn operation(&self) -> Option<Operation> {
        match self {
            Self::Free(_) => None,
            Self::Busy { operation, .. } => Some(*operation),
        }
    }

    pub(super) fn status(&self) -> Status {
        match self {
            Self::Free(worker) => worker.status(),
            Self::Busy { status, .. } => *status,
        }
    }

    /// Finishes the unfinished operation, if there is one, and returns the worker.
    pub(super) async fn worker(&mut self) -> &mut Worker {
        loop {
            match self {
                Self::Free(worker) => return worker,
                Self::Busy { future, .. } => *self = Self::Free(future.await),
            }
        }
    }

    /// Runs `operation` after the unfinished one, and returns the worker.
    pub(super) async fn run(&mut self, operation: Operation) -> &mut Worker {
        let status = self.worker().await.status();
        let busy = |future| Self::Busy {
            operation,
            future,
            status,
        };
        // The placeholder only lets the worker move out of `self`.
        if let Self::Free(worker) = std::mem::replace(self, busy(Box::pin(pending()))) {
            *self = busy(Box::pin(worker.run(operation)));
        }
        self.worker().await
    }
}
