//! Compaction of one log: its old segments are read twice, once for their keys and once to write what stays. It runs on a thread of its
//! own, and no file that a checkpoint names is touched: what is new gets a name of its own, and the core says when the old may go.

use std::io::{self, ErrorKind, IoSlice};
use std::path::{Path, PathBuf};

use highwater_batches::compaction::{Keys, Rewrite, Stayed, groups};
use highwater_core::log::{Compaction, Epochs, Segment, Source, ending_within};
use highwater_core::{LogEvent, LogId, Offset};

use super::free_space::may_compact;
use super::sync_state::MAX_DEFERRED_BYTES;
use super::{Indexes, SegmentSource};
use crate::io::disk::{self, File, Open};
use crate::io::entropy;
use crate::runtime::Sender;
use crate::storage::Completion;

/// Ends of the names of files that are not whole yet.
pub(super) const UNFINISHED: &str = ".cleaned";

/// A log to be compacted.
#[derive(Debug)]
pub(super) struct Work {
    pub(super) folder: PathBuf,
    pub(super) plan: Compaction,
    /// The log's leader epochs. No CRC covers a batch's, and a wrong one must not go into a new segment.
    pub(super) epochs: Option<Epochs>,
    /// Bytes that are read or written at a time.
    pub(super) piece: usize,
    pub(super) max_decompressed_bytes: usize,
    pub(super) segments: SegmentSource,
}

impl super::Storage {
    /// Starts a compaction. Returns its result at once if the log is closed.
    pub(crate) fn compact(
        &self,
        id: LogId,
        plan: Compaction,
        epochs: Option<Epochs>,
    ) -> Option<LogEvent> {
        let Some(log) = self.logs.get(id) else {
            return Some(LogEvent::Compacted {
                generation: plan.generation,
                upto: None,
            });
        };
        let work = Work {
            folder: log.files.directory.clone(),
            plan,
            epochs,
            piece: self.opener.slow_piece(),
            max_decompressed_bytes: self.options.max_decompressed_bytes,
            segments: SegmentSource::of(log),
        };
        self.opener
            .compact(id, work, self.options.compaction_key_bytes);
        None
    }
}

impl Work {
    /// Does it, and tells the core what came of it.
    pub(super) async fn run(
        &mut self,
        log: LogId,
        key_bytes: usize,
        completions: &Sender<Completion>,
    ) {
        let generation = self.plan.generation;
        let upto = match self.compact(log, key_bytes, completions).await {
            Ok(upto) => upto,
            Err(_) if self.segments.in_service.strong_count() == 0 => None,
            Err(error) => {
                tracing::warn!(event = "compaction_failed", folder = %self.folder.display(), %error, "compaction failed; will retry");
                None
            }
        };
        let event = LogEvent::Compacted { generation, upto };
        let _ = completions.send(Completion::Log(log, event));
    }

    async fn compact(
        &mut self,
        log: LogId,
        key_bytes: usize,
        completions: &Sender<Completion>,
    ) -> io::Result<Option<Offset>> {
        let indexes = Indexes {
            log,
            folder: self.folder.clone(),
            pieces: self.plan.indexed.clone(),
            completions: completions.clone(),
        };
        let indexed = indexes.read().await?;
        self.plan.know(&indexed);
        let mut keys = Keys::new(&self.plan, &entropy::bytes16(), key_bytes)
            .with_max_decompressed_bytes(self.max_decompressed_bytes);
        let upto = self.learn(&mut keys).await?;
        if upto <= self.plan.from {
            tracing::warn!(
                event = "compaction_buffer_too_small",
                folder = %self.folder.display(),
                "cannot compact the log: one batch has more keys than fit in log.cleaner.dedupe.buffer.size; raise that setting"
            );
            return Ok(None);
        }
        let mut stayed = Stayed::default();
        for group in groups(&self.plan, upto) {
            let rewrite = Rewrite::new(&self.plan, (&keys, upto), &mut stayed, group);
            let segment = self.rewrite(rewrite, group).await?;
            let event = LogEvent::Rewritten {
                generation: self.plan.generation,
                gone: group.iter().map(|source| source.id).collect(),
                aborted: ending_within(&indexed, segment.base, segment.end).to_vec(),
                segment: Box::new(segment),
            };
            let _ = completions.send(Completion::Log(log, event));
        }
        if stayed.has_undecoded() {
            let _ = completions.send(Completion::Log(log, LogEvent::Undecoded));
        }
        Ok(Some(upto))
    }

    /// Learns the keys of what is new since the last time. Returns up to where there was room for them.
    async fn learn(&self, keys: &mut Keys) -> io::Result<Offset> {
        let from = self.plan.from;
        let mut upto = from;
        for source in self.plan.sources.iter().filter(|source| source.end > from) {
            let mut reader = self.segments.open(source, self.piece).await?;
            while let Some(batch) = reader.next().await? {
                let end = batch.header().end_offset();
                if end <= from {
                    continue;
                }
                if !keys.learn(&batch) {
                    return Ok(upto);
                }
                upto = end;
            }
        }
        Ok(upto)
    }

    /// Writes what stays of a group. It is on stable storage then, under its name.
    async fn rewrite(&self, rewrite: Rewrite<'_>, group: &[Source]) -> io::Result<Segment> {
        let path = self.folder.join(rewrite.id().to_string());
        let unfinished = path.with_added_extension(&UNFINISHED[1..]);
        let written = self.write(rewrite, group, &unfinished).await;
        let segment = match written {
            Ok(segment) => segment,
            Err(error) => {
                // Perhaps it is for want of room.
                let _ = disk::remove_file(&unfinished).await;
                return Err(error);
            }
        };
        disk::rename(&unfinished, &path).await?;
        if let Err(error) = disk::sync_dir(&self.folder).await {
            // The core never hears of it, and the next attempt has names of its own.
            let _ = disk::remove_file(&path).await;
            return Err(error);
        }
        Ok(segment)
    }

    async fn write(
        &self,
        mut rewrite: Rewrite<'_>,
        group: &[Source],
        path: &Path,
    ) -> io::Result<Segment> {
        let file = File::open(path, Open::Create).await?;
        file.set_len(0).await?;
        let (mut position, mut synced) = (0, 0);
        for source in group {
            let mut reader = self.segments.open(source, self.piece).await?;
            while let Some(batch) = reader.next().await? {
                let header = batch.header();
                if self.epochs.as_ref().is_some_and(|epochs| {
                    epochs.at(header.base_offset) != Some(header.leader_epoch)
                }) {
                    return Err(io::Error::new(
                        ErrorKind::InvalidData,
                        format!(
                            "the batch at offset {} has a wrong leader epoch",
                            header.base_offset
                        ),
                    ));
                }
                rewrite.take(&batch);
                if let Some(piece) = rewrite.written(self.piece) {
                    let end = position + piece.len() as u64;
                    if !may_compact(disk::room(&self.folder).await?, end) {
                        return Err(ErrorKind::StorageFull.into());
                    }
                    file.write_at(position, &[IoSlice::new(&piece)]).await?;
                    position = end;
                    if position - synced >= MAX_DEFERRED_BYTES {
                        file.sync().await?;
                        synced = position;
                    }
                }
            }
        }
        let (rest, segment) = rewrite.end();
        file.write_at(position, &[IoSlice::new(&rest)]).await?;
        file.sync().await?;
        Ok(segment)
    }
}
