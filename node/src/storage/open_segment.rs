//! Reads a segment whose last bytes may be only in memory.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::SegmentId;

use super::tail::Tail;
use crate::io::disk::File;

/// A segment as its readers see it: its file, followed by the log's tail.
#[derive(Debug)]
pub(crate) struct OpenSegment {
    id: SegmentId,
    file: File,
    tail: Arc<Tail>,
}

impl OpenSegment {
    pub(super) fn new(id: SegmentId, file: File, tail: Arc<Tail>) -> Self {
        Self { id, file, tail }
    }

    /// Returns the file, which may lack the segment's [`Self::buffered`] bytes.
    pub(crate) fn file(&self) -> &File {
        &self.file
    }

    /// Returns the positions that are only in memory.
    pub(crate) fn buffered(&self) -> Option<std::ops::Range<u64>> {
        self.tail.range(self.id)
    }

    /// # Errors
    /// If the kernel cannot tell.
    pub(crate) fn len(&self) -> io::Result<u64> {
        self.buffered()
            .map_or_else(|| self.file.len(), |tail| Ok(tail.end))
    }

    /// Reads `len` bytes at `position`, or fewer where the segment ends.
    ///
    /// # Errors
    /// If the device has failed.
    pub(crate) async fn read_at(&self, position: u64, len: usize) -> io::Result<Bytes> {
        let Some((start, buffered)) = self.tail.read(self.id, position, len) else {
            return self.file.read_at(position, len).await;
        };
        if start == position {
            return Ok(buffered);
        }
        let written = self
            .file
            .read_at(position, (start - position) as usize)
            .await?;
        // A file that has lost its end must look short.
        let is_whole = position + written.len() as u64 == start;
        Ok(if is_whole {
            [written, buffered].concat().into()
        } else {
            written
        })
    }
}
