//! Writes queued appends to their segments.
//!
//! The shard does a few small writes to open files by itself, which is cheaper than a thread switch. It offloads all others to a task,
//! which runs on an I/O thread if there are any. A log has at most one write in flight.

use std::io::{self, IoSlice};
use std::sync::Arc;
use std::time::Duration;

use highwater_core::mutant::{self, Mutant};
use highwater_core::records::PREFIX_LEN;
use highwater_core::{Append, Gen, LogEvent, LogId, Offset, SegmentId};
use tokio::sync::oneshot;

use super::files::LazyFile;
use super::journal::{self, Journal};
use super::room::Reservation;
use super::{InUse, Logs, OS_FLUSH_BYTES, OpenLog};
use crate::io::disk::File;
use crate::io::{clock, task};
use crate::shell::Event;
use crate::workers::Pool;

/// The shard waits for a write that has been offloaded for this long. The core times only fsyncs, so a hung write must stop the
/// heartbeats, as it does on the core's own thread. The controller then moves the leaderships away.
const OVERDUE: Duration = Duration::from_secs(1);

/// This many writes are worth a thread switch, however small they are.
const MIN_OFFLOADED_WRITES: usize = 8;

/// A task takes further writes until it has this many bytes, because each task may cost the shard a wake-up of a thread.
const TASK_BYTES: u64 = 256 << 10;

/// A write that has succeeded.
#[derive(Debug)]
pub(super) struct Written {
    file: File,
    segment: SegmentId,
    position: u64,
    bytes: u64,
    end: Option<(Offset, Gen)>,
    /// `None` if the appends are too large for the journal. The writing thread has then freed them, which saves the shard that work.
    run: Option<Vec<Append>>,
}

/// The result of an offloaded write.
pub(super) type Offloaded = oneshot::Receiver<io::Result<Written>>;

/// Consecutive appends to one segment.
struct Write {
    log: LogId,
    file: Arc<LazyFile>,
    run: Vec<Append>,
    in_use: InUse,
    _space: Reservation,
}

impl Write {
    async fn perform(self) -> io::Result<Written> {
        let position = self.run[0].position;
        let file = if position == 0 && self.file.get().is_none() {
            let _naming = self.in_use.of().naming().await;
            Box::pin(self.file.create()).await?
        } else {
            self.file.open().await?
        };
        let prefixes = prefixes(&self.run);
        file.write_at(position, &parts(&self.run, &prefixes))
            .await?;
        let bytes = bytes_of(&self.run);
        Ok(Written {
            file: file.clone(),
            segment: self.run[0].segment,
            position,
            bytes,
            end: self.run.last().map(|last| (last.end(), last.generation)),
            run: (bytes <= journal::MAX_LOG_BYTES).then_some(self.run),
        })
    }
}

impl Logs {
    /// Lets `threads` threads do the writes whenever `min_bytes` and more are queued. One thread would gain nothing over the core's own.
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
        while !self.queued.is_empty() {
            let mut writes = Vec::with_capacity(self.queued.len());
            while let Some(id) = self.queued.pop_first() {
                match self.next_write(id).await {
                    Ok(Some(write)) if write.file.get().is_none() => self.offload(vec![write]),
                    Ok(write) => writes.extend(write),
                    Err(event) => events.push((id, event)),
                }
            }
            if self.is_worth_offloading(&writes) {
                self.offload(writes);
                break;
            }
            for write in writes {
                let (id, written) = (write.log, write.perform().await);
                events.extend(self.on_written(id, written).map(|event| (id, event)));
            }
        }
        events
    }

    /// Writes all appends of a log before it returns, for an operation that must come after them.
    pub(super) async fn write_now(&mut self, id: LogId) -> Option<LogEvent> {
        let mut event = None;
        if let Some(offloaded) = self.open.get_mut(&id)?.offloaded.take() {
            event = self.on_written(id, offloaded.await.ok()?);
        }
        // After a failure the queue is empty. Otherwise a later event covers the earlier ones.
        loop {
            match self.next_write(id).await {
                Ok(Some(write)) => event = self.on_written(id, write.perform().await),
                Ok(None) => return event,
                Err(failure) => return Some(failure),
            }
        }
    }

    /// Handles the end of an offloaded write, unless [`Self::write_now`] has already.
    pub(crate) fn write_done(&mut self, id: LogId) -> Option<LogEvent> {
        let log = self.open.get_mut(&id)?;
        let written = log.offloaded.as_mut()?.try_recv().ok()?;
        log.offloaded = None;
        self.on_written(id, written)
    }

    /// Delays later work on the directory of a log that goes out of use until its write has ended, because that may create a file by path.
    pub(super) fn abandon_write(&mut self, id: LogId, log: OpenLog) {
        self.offloaded_at.remove(&id);
        if let Some(offloaded) = log.offloaded
            && !mutant::is(Mutant::RemovalOvertakesCreate)
        {
            let mut turn = self.opener.turn(&log.folder);
            task::spawn(async move {
                turn.come().await;
                let _ = offloaded.await;
            });
        }
    }

    /// Takes the first segment's appends from a log's queue. Fails with the event for the core if the disk is full.
    async fn next_write(&mut self, id: LogId) -> Result<Option<Write>, LogEvent> {
        let log = self.open.get_mut(&id);
        let Some(log) = log.filter(|log| log.offloaded.is_none() && !log.queue.is_empty()) else {
            return Ok(None);
        };
        let segment = log.queue[0].segment;
        let len = log.queue.partition_point(|one| one.segment == segment);
        let rest = log.queue.split_off(len);
        let run = std::mem::replace(&mut log.queue, rest);
        let batches = run.iter().map(|one| u64::from(one.batch.len()));
        let urgent = run.iter().all(|one| one.urgent);
        let space = match self.room.take(&self.data, batches, urgent).await {
            Ok(space) => space,
            Err((lack, error)) => return Err(self.unwritten(id, lack, &error)),
        };
        Ok(Some(Write {
            log: id,
            file: self.files.get((id, segment), log),
            run,
            in_use: log.uses.begin(),
            _space: space,
        }))
    }

    fn is_worth_offloading(&self, writes: &[Write]) -> bool {
        let bytes = || writes.iter().map(|write| bytes_of(&write.run)).sum::<u64>();
        !self.io_threads.is_empty()
            && (writes.len() >= MIN_OFFLOADED_WRITES || bytes() >= self.io_thread_min_bytes)
    }

    fn offload(&mut self, writes: Vec<Write>) {
        let (mut writes, now) = (writes.into_iter(), clock::mono());
        while writes.len() > 0 {
            let (mut share, mut bytes) = (Vec::new(), 0);
            while bytes < TASK_BYTES
                && let Some(write) = writes.next()
                && let Some(log) = self.open.get_mut(&write.log)
            {
                let (result, offloaded) = oneshot::channel();
                log.offloaded = Some(offloaded);
                self.offloaded_at.insert(write.log, now);
                bytes += bytes_of(&write.run);
                share.push((write, result));
            }
            let shell = self.shell.clone();
            self.io_threads.spawn(async move {
                let logs = share.iter().map(|(write, _)| write.log).collect();
                for (write, result) in share {
                    let _ = result.send(write.perform().await);
                }
                let _ = shell.send(Event::WritesDone(logs));
            });
        }
    }

    fn on_written(&mut self, id: LogId, written: io::Result<Written>) -> Option<LogEvent> {
        self.offloaded_at.remove(&id);
        // The core was told that nothing more is written to a closed log before it is truncated.
        let log = self.open.get_mut(&id).filter(|log| !log.closed)?;
        match written {
            Ok(written) => log.record(written, &mut self.journal),
            Err(error) => return Some(self.not_written(id, &error)),
        }
        let (upto, generation) = log.written?;
        let is_urgent = log.is_hurried || log.unsynced_bytes >= OS_FLUSH_BYTES;
        if log.queue.is_empty() {
            log.is_hurried = false;
        } else {
            self.queued.insert(id);
        }
        self.await_flush(id, is_urgent);
        Some(LogEvent::Written { upto, generation })
    }
}

impl OpenLog {
    /// Records a write, and copies it to the journal if the next round can commit the log there.
    fn record(&mut self, written: Written, journal: &mut Option<Journal>) {
        let (segment, position, bytes) = (written.segment, written.position, written.bytes);
        // The file may have been created earlier, but its name is fsynced with its first batch.
        self.new_entries |= position == 0;
        if let Some(journal) = journal
            && let Some(run) = &written.run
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
        self.unsynced.entry(segment).or_insert(written.file);
        self.unsynced_bytes += bytes;
        self.written = written.end;
    }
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
