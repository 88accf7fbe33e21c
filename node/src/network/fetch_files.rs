//! Pins the segment files of a fetch response. The connection opens and reads them.

use std::collections::BTreeMap;
use std::io::ErrorKind;

use highwater_core::api::{FetchReply, Origin, RecordsResponse};
use highwater_core::log::ReadPlan;
use highwater_core::{ErrorCode, Fault, LogEvent};

use super::response_budget::{PinnedFile, ResponseBudget};
use crate::runtime::Sender;
use crate::storage::ranges::{Lookup, Unreadable};
use crate::storage::{Completion, InUse, Indexes, Storage, lack};

/// The files that a fetch response is sent from.
#[derive(Debug)]
pub(crate) struct Files {
    /// The file of each plan.
    pub(crate) segments: Vec<PinnedFile>,
    /// The index files and checks that batches need before they are sent, each with the number of its plan.
    pub(crate) lookups: BTreeMap<usize, Lookup>,
    /// The indexes with further aborted transactions, each with the number of its plan.
    pub(crate) indexes: Vec<(usize, Indexes)>,
    /// Keeps the logs that another broker reads from being truncated.
    pub(crate) in_use: Vec<InUse>,
    /// The plans whose files are not open. Their logs are held, so that a failure is not attributed to a log that has replaced them.
    unopened: Vec<(usize, InUse)>,
    /// Takes what could not be read.
    pub(crate) completions: Sender<Completion>,
}

impl Files {
    pub(crate) fn new(completions: Sender<Completion>) -> Self {
        Self {
            segments: Vec::new(),
            lookups: BTreeMap::new(),
            indexes: Vec::new(),
            in_use: Vec::new(),
            unopened: Vec::new(),
            completions,
        }
    }

    /// Returns the file of each plan of a reply, and removes the plans that exceed the budget of descriptors. Returns `None` if a log
    /// was closed since the reply was planned.
    pub(crate) fn pin(
        storage: &Storage,
        reply: &mut FetchReply<impl RecordsResponse>,
        origin: Origin,
        budget: &ResponseBudget,
    ) -> Option<Self> {
        let mut files = Self::new(storage.completions());
        if reply.plans.is_empty() {
            return Some(files);
        }
        files.segments.reserve_exact(reply.plans.len());
        let mut descriptors = budget.files_for(origin);
        // An omitted partition looks as if the response were full. A client that gets nothing at all must back off.
        let omitted = match descriptors {
            0 => ErrorCode::KafkaStorageError,
            _ => ErrorCode::None,
        };
        // One log's segments must not take the descriptors of the following logs.
        let reserved = descriptors / 2;
        let mut refused = BTreeMap::new();
        for (at, plan) in reply.plans.iter().enumerate() {
            if plan.continues && (descriptors <= reserved || refused.contains_key(&(at - 1)))
                || descriptors == 0 && !storage.is_pinned(plan.log, plan.segment)
            {
                refused.insert(at, omitted);
                continue;
            }
            let file = storage.file(plan.log, plan.segment)?;
            descriptors = descriptors.saturating_sub(usize::from(!file.is_pinned()));
            let number = files.segments.len();
            files
                .indexes
                .extend(storage.unlisted(plan).map(|one| (number, one)));
            if file.get().is_none() {
                files.unopened.push((number, storage.hold(plan.log)?));
            }
            files.segments.push(budget.pin(file));
            // Only brokers read above the high watermark, and nothing below it is truncated.
            if origin == Origin::Broker {
                files.in_use.push(storage.hold(plan.log)?);
            }
        }
        reply.refuse(&refused);
        Some(files)
    }

    /// Opens the segments. Those that fail stay closed, and are reported.
    pub(crate) async fn open(&mut self, plans: &[ReadPlan]) {
        for (at, _in_use) in self.unopened.drain(..) {
            let (Err(error), plan) = (self.segments[at].file.open().await, &plans[at]) else {
                continue;
            };
            if lack(&error).is_some() {
                tracing::warn!(event = "segment_open_deferred", %error, "cannot open a segment; the client will retry the fetch");
            } else if error.kind() == ErrorKind::NotFound {
                // The core checks whether the segment is lost, or has only been replaced.
                let _ = self.completions.send(Unreadable::at(plan).event());
            } else {
                tracing::error!(event = "segment_open_failed", %error, log = plan.log.0, "cannot open a segment; replica is offline; see docs/troubleshooting.md#failed-replicas");
                let _ = self
                    .completions
                    .send(Completion::Log(plan.log, LogEvent::Failed(Fault::Io)));
            }
        }
    }
}
