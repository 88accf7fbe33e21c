//! Cutting a log's end. The log is taken out of use, cut and recovered, and comes back as one that was just opened.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::mutant::{self, Mutant};
use highwater_core::recovery::Recovered;
use highwater_core::{Cut as Goes, LogEvent, LogId};
use tokio::sync::{Mutex, MutexGuard, OwnedRwLockReadGuard, RwLock};

use super::Logs;
use super::sync_state::SyncState;
use crate::io::clock;

/// How long a log that is to be cut waits for whoever goes on reading.
const GRACE: Duration = Duration::from_millis(500);

/// Files in use that must not be cut meanwhile: those of a read that may reach above the high watermark, of a sync,
/// of a checkpoint. Consumers need none, for what they read is never cut.
#[derive(Debug)]
pub(crate) struct InUse {
    _held: OwnedRwLockReadGuard<()>,
    of: Uses,
}

impl InUse {
    /// Of which log. One that was cut is another.
    pub(super) fn of(&self) -> &Uses {
        &self.of
    }
}

/// Resolves once one of these logs has waited to be cut for a while. Who reads it is a broker that takes this one for its leader, and may
/// read for as long as it likes; the log must come back into use.
pub(crate) async fn awaited(in_use: &[InUse]) {
    // Whoever waits for all who use the files comes before others that begin to.
    let waits = |one: &InUse| one.of.files.try_read().is_err();
    if in_use.is_empty() || mutant::is(Mutant::ReadersKeepTheLog) {
        return std::future::pending().await;
    }
    loop {
        clock::sleep(GRACE).await;
        if in_use.iter().any(waits) {
            return;
        }
    }
}

/// Counts who uses a log's files.
#[derive(Clone, Debug, Default)]
pub(super) struct Uses {
    files: Arc<RwLock<()>>,
    naming: Arc<Mutex<()>>,
    pub(super) segments: Arc<SyncState>,
}

impl Uses {
    /// Only a log that is out of use is ever being cut.
    pub(super) fn begin(&self) -> InUse {
        let held = self.files.clone().try_read_owned();
        InUse {
            _held: held.expect("a log in use is not being cut"),
            of: self.clone(),
        }
    }

    /// True if these are of the same log.
    pub(super) fn is(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.files, &other.files)
    }

    /// For as long as what it returns lives, nobody else gives a file the name of a segment that had none.
    pub(super) async fn naming(&self) -> MutexGuard<'_, ()> {
        self.naming.lock().await
    }

    /// Waits until nobody uses the files any more.
    pub(super) async fn ended(&self) {
        let _ = self.files.write().await;
    }
}

/// A log that is being cut.
#[derive(Debug, Default)]
pub(super) struct Cut {
    /// It failed meanwhile, and the core has been told.
    pub(super) failed: bool,
}

impl Logs {
    /// Cuts the log, to a batch boundary, or wholly. Reports the log as opened, later, or as failed.
    pub(crate) async fn truncate(&mut self, id: LogId, to: Goes) -> Option<LogEvent> {
        self.truncate_with(id, to, None).await
    }

    /// Empties the log, and starts it with `checkpoint`, which must describe an empty log. Otherwise as [`Self::truncate`].
    pub(crate) async fn restart(&mut self, id: LogId, checkpoint: Bytes) -> Option<LogEvent> {
        let start = Recovered::from_checkpoint(checkpoint.clone())
            .expect("the core has checked it")
            .start;
        self.truncate_with(id, Goes::Anew(start), Some(checkpoint))
            .await
    }

    async fn truncate_with(
        &mut self,
        id: LogId,
        to: Goes,
        checkpoint: Option<Bytes>,
    ) -> Option<LogEvent> {
        // Of what is queued a part may lie below the cut. What is not written for want of something is cut off, or asked for
        // again.
        if let Some(failed @ LogEvent::Failed(_)) = self.write_now(id).await {
            return Some(failed);
        }
        // A log that failed or was removed has nothing to cut; the core has been told.
        let log = self.open.remove(&id)?;
        self.files.close(id);
        self.dirty.remove(&id);
        self.checkpoints.forget(&log.folder);
        self.cuts.insert(id, Cut::default());
        self.opener.cut(id, log.folder, log.uses, to, checkpoint);
        None
    }

    /// Keeps the log from being cut for as long as what it returns lives; `None` if the log is out of use.
    pub(crate) fn hold(&self, id: LogId) -> Option<InUse> {
        self.open.get(&id).map(|log| log.uses.begin())
    }

    /// Takes a log out of use whose failure the core is told of. False if there is none: what has failed is one that was there before it.
    pub(crate) fn failed(&mut self, id: LogId) -> bool {
        let log = self.open.remove(&id);
        let was_open = log.is_some();
        if let Some(log) = log {
            log.uses.segments.release();
            self.abandon_write(id, log);
        }
        self.files.close(id);
        self.queued.remove(&id);
        self.dirty.remove(&id);
        let cut = self.cuts.get_mut(&id);
        let is_cut = cut.map(|cut| cut.failed = true).is_some();
        was_open || is_cut
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::process;

    #[test]
    fn a_log_that_is_to_be_cut_waits_for_no_slow_reader() {
        process::run(async {
            let logs = [Uses::default(), Uses::default()];
            let reads: Vec<InUse> = logs.iter().map(Uses::begin).collect();
            tokio::select! {
                biased;
                () = awaited(&reads) => panic!("nobody waits"),
                () = clock::sleep(GRACE * 3) => {}
            }
            let read = async {
                awaited(&reads).await;
                drop(reads);
            };
            tokio::select! {
                biased;
                _ = async { tokio::join!(logs[1].ended(), read) } => {}
                () = clock::sleep(GRACE * 3) => panic!("it is read for ever"),
            }
        });
    }
}
