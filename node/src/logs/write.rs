//! Writes queued appends to their segments: small ones on the core's thread, and large ones on an I/O thread.

use std::io::{self, IoSlice};
use std::time::Duration;

use highwater_core::records::PREFIX_LEN;
use highwater_core::{Append, LogEvent, LogId, SegmentId};
use tokio::sync::oneshot;

use super::files::OpenFiles;
use super::journal::{self, Journal};
use super::{Logs, OS_FLUSH_BYTES, OpenLog};
use crate::io::clock;
use crate::io::disk::{File, Open};
use crate::shell::Event;
use crate::workers::Pool;

/// The shard waits for a write that has been on an I/O thread for this long. The core times only fsyncs, so a hung write must stop the
/// heartbeats, as it does on the core's own thread. The controller then moves the leaderships away.
const OVERDUE: Duration = Duration::from_secs(1);

/// The result of a write on an I/O thread.
pub(super) type Offloaded = oneshot::Receiver<(io::Result<()>, File, Vec<Append>)>;

impl Logs {
    /// Lets `threads` threads do the writes of `min_bytes` and more. One thread would gain nothing over the core's own.
    pub(crate) fn start_io_threads(&mut self, threads: usize, min_bytes: u64) {
        if threads > 1 {
            self.io_threads = Pool::start("io", threads);
            self.io_thread_min_bytes = min_bytes;
        }
    }

    /// Writes everything that is queued, or begins to. There is one write per log and segment.
    pub(crate) async fn write(&mut self) -> Vec<(LogId, LogEvent)> {
        let mut events = Vec::new();
        let is_overdue = |_: &LogId, began: &mut Duration| clock::mono() - *began >= OVERDUE;
        for (id, _) in Vec::from_iter(self.offloaded_at.extract_if(.., is_overdue)) {
            events.extend(self.write_now(id).await.map(|event| (id, event)));
        }
        while let Some(id) = self.queued.pop_first() {
            let may_offload = !self.io_threads.is_empty();
            if let Some(event) = self.write_queue(id, may_offload).await {
                events.push((id, event));
            }
        }
        events
    }

    /// Writes all appends of a log before it returns, for an operation that must come after them.
    pub(super) async fn write_now(&mut self, id: LogId) -> Option<LogEvent> {
        let mut event = None;
        if let Some(offloaded) = self.open.get_mut(&id)?.offloaded.take() {
            event = self.on_offloaded(id, offloaded.await.ok()?);
        }
        self.queued.remove(&id);
        // After a failure the queue is empty. Otherwise the later event covers the earlier one.
        self.write_queue(id, false).await.or(event)
    }

    /// Handles the end of a write on an I/O thread, unless [`Self::write_now`] has already.
    pub(crate) fn write_done(&mut self, id: LogId) -> Option<LogEvent> {
        let log = self.open.get_mut(&id)?;
        let done = log.offloaded.as_mut()?.try_recv().ok()?;
        log.offloaded = None;
        self.queued.insert(id);
        self.on_offloaded(id, done)
    }

    async fn write_queue(&mut self, id: LogId, may_offload: bool) -> Option<LogEvent> {
        let log = self.open.get_mut(&id)?;
        if log.offloaded.is_some() || log.queue.is_empty() {
            return None;
        }
        let queue = std::mem::take(&mut log.queue);
        let batches = queue.iter().map(|one| u64::from(one.batch.len()));
        let urgent = queue.iter().all(|one| one.urgent);
        if let Err((lack, error)) = self.room.take(&self.data, batches, urgent).await {
            return Some(self.unwritten(id, lack, &error));
        }
        let is_one_run = queue.iter().all(|one| one.segment == queue[0].segment);
        let written = if may_offload && is_one_run && bytes_of(&queue) >= self.io_thread_min_bytes {
            match log.file(id, queue[0].segment, &mut self.files).await {
                Ok(file) => return self.offload(id, file, queue),
                Err(error) => Err(error),
            }
        } else {
            log.write(id, &queue, &mut self.files, &mut self.journal)
                .await
        };
        self.on_written(id, written)
    }

    fn offload(&mut self, id: LogId, file: File, run: Vec<Append>) -> Option<LogEvent> {
        let log = self.open.get_mut(&id)?;
        let (result, offloaded) = oneshot::channel();
        log.offloaded = Some(offloaded);
        self.offloaded_at.insert(id, clock::mono());
        let (in_use, shell) = (log.uses.begin(), self.shell.clone());
        self.io_threads.spawn(async move {
            let written = write_run(&file, &run).await;
            let _ = result.send((written, file, run));
            let _ = shell.send(Event::WriteDone(id));
            drop(in_use);
        });
        None
    }

    fn on_offloaded(
        &mut self,
        id: LogId,
        (written, file, run): (io::Result<()>, File, Vec<Append>),
    ) -> Option<LogEvent> {
        self.offloaded_at.remove(&id);
        // The core was told that nothing more is written before the log is truncated.
        let log = self.open.get_mut(&id).filter(|log| !log.closed)?;
        let written = written.map(|()| log.record(file, &run, &mut self.journal));
        self.on_written(id, written)
    }

    fn on_written(&mut self, id: LogId, written: io::Result<()>) -> Option<LogEvent> {
        if let Err(error) = written {
            return Some(self.not_written(id, &error));
        }
        let log = self.open.get_mut(&id)?;
        let (upto, generation) = log.written?;
        let is_urgent = log.is_hurried || log.unsynced_bytes >= OS_FLUSH_BYTES;
        log.is_hurried &= !log.queue.is_empty();
        self.await_flush(id, is_urgent);
        Some(LogEvent::Written { upto, generation })
    }
}

impl OpenLog {
    /// Writes appends that follow one another.
    async fn write(
        &mut self,
        id: LogId,
        queue: &[Append],
        files: &mut OpenFiles,
        journal: &mut Option<Journal>,
    ) -> io::Result<()> {
        for run in queue.chunk_by(|a, b| a.segment == b.segment) {
            let file = self.file(id, run[0].segment, files).await?;
            write_run(&file, run).await?;
            self.record(file, run, journal);
        }
        Ok(())
    }

    /// Records that `run` was written to `file`, and copies it to the journal if the next round can commit the log there.
    fn record(&mut self, file: File, run: &[Append], journal: &mut Option<Journal>) {
        let (segment, position, bytes) = (run[0].segment, run[0].position, bytes_of(run));
        // The file may have been created earlier, but its name is fsynced with its first batch.
        self.new_entries |= position == 0;
        if let Some(journal) = journal
            && self.id_file.is_durable()
            && !self.new_entries
            && self.journaled_bytes == self.unsynced_bytes
            && self.unsynced_bytes + bytes <= journal::MAX_LOG_BYTES
        {
            let (log, prefixes) = ((self.id_file.id, &*self.folder), prefixes(run));
            if journal.add(log, (segment, position), &parts(run, &prefixes)) {
                self.journaled_bytes += bytes;
            }
        }
        self.unsynced.insert(segment, file);
        self.unsynced_bytes += bytes;
        self.written = run.last().map(|append| (append.end(), append.generation));
    }

    async fn file(&self, id: LogId, segment: SegmentId, files: &mut OpenFiles) -> io::Result<File> {
        let key = (id, segment);
        let unsynced = self.unsynced.get(&segment).cloned();
        if let Some(file) = unsynced.or_else(|| files.get(key)) {
            return Ok(file);
        }
        // The first segment of a new log is created with its first batch, unless a full disk has left it an emptied file.
        let _naming = self.uses.naming().await;
        match files.open(key, &self.folder, Open::Write).await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                files.open(key, &self.folder, Open::CreateNew).await
            }
            opened => opened,
        }
    }

    pub(super) async fn create(
        &mut self,
        id: LogId,
        segment: SegmentId,
        files: &mut OpenFiles,
    ) -> io::Result<()> {
        let file = files
            .open((id, segment), &self.folder, Open::CreateNew)
            .await?;
        self.new_entries = true;
        self.unsynced.insert(segment, file);
        Ok(())
    }
}

/// Writes consecutive appends of one segment.
async fn write_run(file: &File, run: &[Append]) -> io::Result<()> {
    let prefixes = prefixes(run);
    file.write_at(run[0].position, &parts(run, &prefixes)).await
}

fn prefixes(run: &[Append]) -> Vec<[u8; PREFIX_LEN]> {
    let prefix = |one: &Append| one.batch.prefix(one.base_offset, one.leader_epoch);
    run.iter().map(prefix).collect()
}

fn parts<'a>(run: &'a [Append], prefixes: &'a [[u8; PREFIX_LEN]]) -> Vec<IoSlice<'a>> {
    let parts = run.iter().zip(prefixes);
    parts
        .flat_map(|(one, prefix)| [IoSlice::new(prefix), IoSlice::new(one.batch.body())])
        .collect()
}

fn bytes_of(run: &[Append]) -> u64 {
    run.iter().map(|one| u64::from(one.batch.len())).sum()
}
