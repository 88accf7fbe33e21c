//! Reads a sealed segment from start to end, and verifies every batch.

use std::io::{self, ErrorKind};
use std::sync::{Arc, Weak};

use bytes::{Buf, Bytes, BytesMut};
use highwater_core::Offset;
use highwater_core::log::{IndexEntry, Source};
use highwater_core::records::{Batch, Header, check_stored};

use super::log_files::LogFiles;
use super::resync;
use super::table::OpenLog;
use crate::io::disk::{File, Open};

/// Opens the sealed segments of one log, from any thread.
#[derive(Debug)]
pub(crate) struct SegmentSource {
    pub(super) files: Arc<LogFiles>,
    /// Gone once the log is truncated or closed.
    pub(super) in_service: Weak<()>,
}

impl SegmentSource {
    pub(super) fn of(log: &OpenLog) -> Self {
        Self {
            files: Arc::clone(&log.files),
            in_service: Arc::downgrade(&log.in_service),
        }
    }

    /// Returns a reader that reads `piece` bytes at a time.
    pub(crate) async fn open(&self, source: &Source, piece: usize) -> io::Result<SegmentReader> {
        // A segment that was sealed by its age has no successor yet whose first write would have done this.
        if self.files.tail.range(source.id).is_some() {
            self.files.write_tail().await?;
        }
        let path = self.files.directory.join(source.id.to_string());
        Ok(SegmentReader {
            file: File::open(&path, Open::Read).await?,
            position: 0,
            offset: source.id.base,
            end: source.end,
            size: source.size,
            rest: Bytes::new(),
            piece,
            in_service: Weak::clone(&self.in_service),
        })
    }
}

/// Reads the batches of a segment.
#[derive(Debug)]
pub(crate) struct SegmentReader {
    file: File,
    /// Where to read on.
    position: u64,
    /// Where the next batch begins. No CRC covers that, and a wrong one must not go into a new segment.
    offset: Offset,
    end: Offset,
    size: u64,
    /// What was read and not taken.
    rest: Bytes,
    /// The bytes that are read at a time.
    piece: usize,
    /// Reading stops once this is gone.
    in_service: Weak<()>,
}

impl SegmentReader {
    /// Returns the position of the next batch.
    pub(crate) fn position(&self) -> u64 {
        self.position - self.rest.len() as u64
    }

    /// The next batch; `None` at the end.
    pub(crate) async fn next(&mut self) -> io::Result<Option<Batch>> {
        loop {
            if let Some(batch) =
                check_stored(&self.rest).filter(|batch| batch.header().base_offset == self.offset)
            {
                self.offset = batch.header().end_offset();
                self.rest.advance(batch.len() as usize);
                return Ok(Some(batch));
            }
            if self.rest.is_empty() && self.position == self.size {
                return Ok(None);
            }
            let missing = Header::parse(&self.rest).map_or(self.piece, |header| {
                (header.len as usize).saturating_sub(self.rest.len())
            });
            if missing == 0 || self.position == self.size {
                let text = "a batch is corrupt; the next scrub will report its position";
                return Err(io::Error::new(ErrorKind::InvalidData, text));
            }
            self.read(missing.max(self.piece)).await?;
        }
    }

    /// Goes on after the corrupt batch at which [`Self::next`] has failed. Returns the bytes up to the next batch, and that batch's offset.
    /// Without another batch, those are the segment's remaining bytes and its end.
    ///
    /// `index` is the segment's offset index. The search ends at its next entry, so the bytes have no batch that a read could reach.
    pub(crate) async fn skip_corrupt(
        &mut self,
        index: &[IndexEntry],
    ) -> io::Result<(Bytes, Offset)> {
        let start = self.position();
        let entry = index.iter().find(|entry| entry.position > start);
        let limit = entry.map_or((self.size, self.end), |entry| {
            (entry.position, entry.offset)
        });
        let found = resync::next_batch(&self.file, start..limit.0, self.offset..limit.1).await?;
        let (position, offset) = found.unwrap_or(limit);
        while self.position < position.min(self.size) {
            self.read((position - self.position) as usize).await?;
        }
        self.offset = offset;
        let len = self.rest.len().min((position - start) as usize);
        Ok((self.rest.split_to(len), offset))
    }

    async fn read(&mut self, len: usize) -> io::Result<()> {
        if self.in_service.strong_count() == 0 {
            return Err(ErrorKind::Interrupted.into());
        }
        let len = (self.size - self.position).min(len as u64) as usize;
        let more = self.file.read_at(self.position, len).await?;
        if more.is_empty() {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        self.position += more.len() as u64;
        let mut joined = BytesMut::with_capacity(self.rest.len() + more.len());
        joined.extend_from_slice(&self.rest);
        joined.extend_from_slice(&more);
        self.rest = joined.freeze();
        Ok(())
    }
}
