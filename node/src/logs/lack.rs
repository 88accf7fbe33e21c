//! Waiting for what a log lacks: room on the disk, or file descriptors. What failed for want of it is tried again; nothing
//! is taken for damaged.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_core::mutant::{self, Mutant};
use highwater_core::{Lack, LogEvent, LogId};

use super::Logs;
use super::room::spare;
use crate::io::clock;
use crate::io::disk::{self, File, Open};
use crate::shell::Event;

/// How long whoever lacks something waits before it tries again.
pub(super) const PATIENCE: Duration = Duration::from_millis(500);

/// Bytes that are written to see whether there is room.
const PROBE: usize = 1 << 20;

/// The name of the file that is written to see whether there is room.
const PROBE_FILE: &str = "highwater.probe";

/// What the core calls what was lacking, if that is why an operation failed.
pub(crate) fn lack(error: &io::Error) -> Option<Lack> {
    disk::lack(error).map(|lack| match lack {
        disk::Lack::Room => Lack::Room,
        disk::Lack::Descriptors => Lack::Descriptors,
    })
}

/// Does a step of a removal, however long there is no descriptor for it: nobody would ask for it again. It waits for no room, for it may
/// hold up those that make some.
pub(super) async fn with_descriptors<T, W>(mut step: impl FnMut() -> W) -> io::Result<T>
where
    W: Future<Output = io::Result<T>>,
{
    loop {
        match step().await {
            Err(error)
                if lack(&error) == Some(Lack::Descriptors) && !mutant::is(Mutant::RemovedOnce) => {}
            done => return done,
        }
        clock::sleep(PATIENCE).await;
    }
}

impl Logs {
    /// A log has not taken in all that was appended. It takes in nothing more until it is cut.
    pub(super) fn unwritten(&mut self, id: LogId, lack: Lack, error: &io::Error) -> LogEvent {
        if let Some(log) = self.open.get_mut(&id)
            && !mutant::is(Mutant::GoOnAfterLack)
        {
            log.queue.clear();
            log.closed = true;
        }
        if self.lacking.is_empty() {
            // The first of many: what it lacks, all do.
            tracing::warn!(event = "write_resources_exhausted", %error, "out of disk space or file descriptors; rejecting writes; see docs/operations.md#disk-full");
            let wanted = self.room.wanted();
            self.opener
                .works
                .spawn(wait(self.data.clone(), wanted, self.shell.clone()));
        }
        self.lacking.insert(id);
        LogEvent::Unwritten(lack)
    }

    /// A log cannot be opened for now. That is tried again and again, and told once.
    pub(crate) fn not_opened(&mut self, id: LogId, error: &io::Error) -> Option<LogEvent> {
        // The shortage may last, and other logs may not need what this one lacks.
        self.opener.free_slot(id);
        let lack = lack(error)?;
        let is_news = self.opener.is_wanted(id) && !self.lacking.contains(&id);
        is_news.then(|| self.unwritten(id, lack, error))
    }

    /// What was lacking may be there again: the logs that lacked it.
    pub(crate) fn writable(&mut self) -> impl Iterator<Item = LogId> + use<> {
        std::mem::take(&mut self.lacking).into_iter()
    }
}

async fn wait(data: PathBuf, wanted: u64, shell: tokio::sync::mpsc::UnboundedSender<Event>) {
    loop {
        clock::sleep(PATIENCE).await;
        if probe(&data, wanted).await.is_ok() {
            let _ = shell.send(Event::Writable);
            return;
        }
    }
}

/// Whether a file can be opened, and written, and records may take as much as is wanted.
async fn probe(data: &Path, wanted: u64) -> io::Result<()> {
    if spare(disk::room(data).await?) < wanted {
        return Err(io::ErrorKind::StorageFull.into());
    }
    let path = data.join(PROBE_FILE);
    let file = File::open(&path, Open::Create).await?;
    let written = file.write_at(0, &[IoSlice::new(&vec![0; PROBE])]).await;
    drop(file);
    disk::remove_file(&path).await?;
    written
}
