//! Pins the segment files of a fetch response. The connection opens and reads them.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::sync::Arc;

use highwater_core::api::{FetchReply, Origin, RecordsResponse};
use highwater_core::log::{ReadPlan, Scrub};
use highwater_core::{ErrorCode, Fault, LogEvent};
use tokio::sync::mpsc;

use super::{InUse, Indexes, Logs, lack};
use crate::ranges::Unreadable;
use crate::shell::Event;
use crate::unsent::{Lent, Unsent};

/// The files that a fetch response is sent from.
#[derive(Debug, Default)]
pub(crate) struct Files {
    /// The file of each plan.
    pub(crate) segments: Vec<Arc<Lent>>,
    /// The checks that batches must pass before they are sent, each with the number of its plan.
    pub(crate) checks: BTreeMap<usize, Scrub>,
    /// The indexes with further aborted transactions, each with the number of its plan.
    pub(crate) indexes: Vec<(usize, Indexes)>,
    /// Keeps the logs that another broker reads from being truncated.
    pub(crate) in_use: Vec<InUse>,
    /// The plans whose files are not open. Their logs are held, so that a failure is not attributed to a log that has replaced them.
    pub(crate) unopened: Vec<(usize, InUse)>,
}

impl Files {
    /// Opens the segments. Those that fail stay closed, and are reported to the shard.
    pub(crate) async fn open(&mut self, plans: &[ReadPlan], shell: &mpsc::UnboundedSender<Event>) {
        for (at, _in_use) in self.unopened.drain(..) {
            let (Err(error), plan) = (self.segments[at].file.open().await, &plans[at]) else {
                continue;
            };
            if lack(&error).is_some() {
                tracing::warn!(event = "segment_open_deferred", %error, "cannot open a segment; the client will retry the fetch");
            } else if error.kind() == ErrorKind::NotFound {
                // The core checks whether the segment is lost, or has only been replaced.
                let _ = shell.send(Unreadable::at(plan).event());
            } else {
                tracing::error!(event = "segment_open_failed", %error, log = plan.log.0, "cannot open a segment; replica is offline; see docs/operations.md#failed-log");
                let _ = shell.send(Event::Log(plan.log, LogEvent::Failed(Fault::Io)));
            }
        }
    }
}

impl Logs {
    /// Returns the file of each plan of a reply, and removes the plans that exceed the budget of descriptors. Returns `None` if a log
    /// went out of use since the reply was planned.
    pub(crate) fn lend(
        &self,
        reply: &mut FetchReply<impl RecordsResponse>,
        origin: Origin,
        unsent: &Unsent,
    ) -> Option<Files> {
        let mut files = Files::default();
        if reply.plans.is_empty() {
            return Some(files);
        }
        files.segments.reserve_exact(reply.plans.len());
        let mut budget = unsent.files_for(origin);
        // An omitted partition looks as if the response were full. A client that gets nothing at all must back off.
        let omitted = match budget {
            0 => ErrorCode::KafkaStorageError,
            _ => ErrorCode::None,
        };
        let mut refused = BTreeMap::new();
        for (at, plan) in reply.plans.iter().enumerate() {
            let (log, key) = (self.open.get(&plan.log)?, (plan.log, plan.segment));
            let lent = match self.files.lent(key) {
                Some(shared) => shared,
                None if budget == 0 => {
                    refused.insert(at, omitted);
                    continue;
                }
                None => {
                    budget -= 1;
                    let lent = unsent.lend(self.files.get(key, log));
                    self.files.note_lent(key, &lent);
                    lent
                }
            };
            let number = files.segments.len();
            files
                .indexes
                .extend(self.unlisted(plan).map(|one| (number, one)));
            if lent.file.get().is_none() {
                files.unopened.push((number, log.uses.begin()));
            }
            files.segments.push(lent);
            // Only brokers read above the high watermark, and nothing below it is truncated.
            if origin == Origin::Broker {
                files.in_use.push(log.uses.begin());
            }
        }
        reply.refuse(&refused);
        Some(files)
    }
}
