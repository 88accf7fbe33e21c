//! Lending the files that a fetch is answered from. The connection does the rest by itself.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use highwater_core::api::{FetchReply, Origin, RecordsResponse};
use highwater_core::log::ReadPlan;
use highwater_core::{ErrorCode, LogId};

use super::{InUse, Indexes, Logs, lack};
use crate::ranges::Unreadable;
use crate::unsent::{Lent, Unsent};

/// What a fetch is answered from.
#[derive(Debug, Default)]
pub(crate) struct Files {
    /// The file of each plan.
    pub(crate) segments: Vec<Arc<Lent>>,
    /// What else is to be listed of aborted transactions: the plan's number, and where that stands.
    pub(crate) indexes: Vec<(usize, Indexes)>,
    /// What another broker is to get may not be cut.
    pub(crate) in_use: Vec<InUse>,
}

/// Why a fetch cannot be answered. Who asked may ask again.
#[derive(Debug)]
pub(crate) enum NotLent {
    /// A log went out of use since the answer was planned.
    OutOfUse,
    /// A segment of this log cannot be opened.
    Failed(LogId, io::Error),
}

impl Logs {
    /// The file of each plan of a reply, as far as there is `room` for them. Other plans are taken out of it.
    pub(crate) async fn lend(
        &mut self,
        reply: &mut FetchReply<impl RecordsResponse>,
        origin: Origin,
        room: &Unsent,
    ) -> Result<Files, NotLent> {
        let mut files = Files::default();
        if reply.plans.is_empty() {
            return Ok(files);
        }
        files.segments.reserve_exact(reply.plans.len());
        let mut may = room.files_for(origin);
        // What is left out looks as if the answer had as many bytes as it may. Who gets none at all is to come back a little later.
        let left_out = match may {
            0 => ErrorCode::KafkaStorageError,
            _ => ErrorCode::None,
        };
        let mut refused = BTreeMap::new();
        for (at, plan) in reply.plans.iter().enumerate() {
            let hold = self.hold(plan.log).ok_or(NotLent::OutOfUse)?;
            match self.lend_one(plan, room, &mut may).await {
                Ok(Some(lent)) => {
                    let indexes = self.unlisted(plan).into_iter();
                    let number = files.segments.len();
                    files.indexes.extend(indexes.map(|one| (number, one)));
                    files.segments.push(lent);
                    // Only brokers read above the high watermark, and nothing below is ever cut.
                    if origin == Origin::Broker {
                        files.in_use.push(hold);
                    }
                }
                Ok(None) => {
                    refused.insert(at, left_out);
                }
                Err(error) if lack(&error).is_some() => {
                    tracing::warn!(event = "segment_open_deferred", %error, "cannot open a segment; the client will retry the fetch");
                    refused.insert(at, ErrorCode::KafkaStorageError);
                }
                Err(error) if error.kind() == io::ErrorKind::NotFound => {
                    let _ = self.shell.send(Unreadable::at(plan).event());
                    refused.insert(at, ErrorCode::KafkaStorageError);
                }
                Err(error) => return Err(NotLent::Failed(plan.log, error)),
            }
        }
        reply.refuse(&refused);
        Ok(files)
    }

    /// The file of a plan, if others read it anyway, or one more `may` be lent.
    async fn lend_one(
        &mut self,
        plan: &ReadPlan,
        room: &Unsent,
        may: &mut usize,
    ) -> io::Result<Option<Arc<Lent>>> {
        let key = (plan.log, plan.segment);
        let shared = self.files.lent(key);
        if shared.is_some() || *may == 0 {
            return Ok(shared);
        }
        let lent = room.lend(self.file(plan.log, plan.segment).await?);
        self.files.note_lent(key, &lent);
        *may -= 1;
        Ok(Some(lent))
    }
}
