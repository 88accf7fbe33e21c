//! Makes bytes durable whose descriptor was closed before an fsync.
//!
//! An fsync through a new descriptor writes the pages that are still dirty. But it may miss an earlier write-back error, because the kernel
//! forgets that with the inode, or has reported it to another process. So the bytes are then read from the device and compared with their
//! CRC. The journal keeps its copy until they match.

use std::io::{self, ErrorKind};
use std::path::Path;

use highwater_core::SegmentId;

use super::log_files::LogFiles;
use super::sync_state::{Fsync, sync_file};
use crate::io::disk::{self, File, Open};

/// The bytes that are read at a time.
const PIECE_BYTES: u64 = 256 << 10;

/// A range of this size is not extended, so that the fsync timeout sees progress while a log is compared.
const MAX_BYTES: u64 = 8 << 20;

/// Consecutive bytes that were written to a segment.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClosedRange {
    pub(super) segment: SegmentId,
    start: u64,
    end: u64,
    crc: u32,
}

impl ClosedRange {
    /// Adds a write to the last of `ranges`, or as a new one.
    pub(super) fn add(ranges: &mut Vec<Self>, segment: SegmentId, position: u64, bytes: &[u8]) {
        let last = ranges.pop_if(|last| {
            (last.segment, last.end) == (segment, position) && last.end - last.start < MAX_BYTES
        });
        let (start, crc) = last.map_or((position, 0), |last| (last.start, last.crc));
        ranges.push(Self {
            segment,
            start,
            end: position + bytes.len() as u64,
            crc: crc32c::crc32c_append(crc, bytes),
        });
    }

    /// Fsyncs the segment unless `how` is `None`, and checks that the device has the bytes.
    ///
    /// # Errors
    /// If the log needs the bytes, and they may not be durable. Only after EMFILE may the call be repeated.
    pub(super) async fn sync(self, log: &LogFiles, how: Option<Fsync>) -> io::Result<()> {
        let path = log.directory.join(self.segment.to_string());
        let is_missing = match self.is_stored(&path, how).await {
            Ok(true) => return Ok(()),
            // On a full disk, the file of a deleted segment is renamed and emptied.
            Ok(false) => !disk::exists(&path).await?,
            Err(error) if error.kind() == ErrorKind::NotFound => true,
            Err(error) => return Err(error),
        };
        // A replay would drop the entries of a deleted segment or log too. But an operator may bring back the directory of an open log.
        if is_missing && disk::exists(&log.directory).await?
            || log.is_closed()
                && !disk::exists(&log.id_file.path).await?
                && !was_moved_away(log).await?
        {
            return Ok(());
        }
        let (path, Self { start, end, .. }) = (path.display(), self);
        Err(io::Error::other(format!(
            "{path} has lost the bytes that were written at {start}..{end}"
        )))
    }

    async fn is_stored(&self, path: &Path, how: Option<Fsync>) -> io::Result<bool> {
        let file = File::open_in_background(path, Open::Write).await?;
        if let Some(how) = how {
            sync_file(file.clone(), how).await?;
        }
        let mut crc = 0;
        for position in (self.start..self.end).step_by(PIECE_BYTES as usize) {
            let len = (self.end - position).min(PIECE_BYTES) as usize;
            let bytes = file.read_stored(position, len).await?;
            if bytes.len() < len {
                return Ok(false);
            }
            crc = crc32c::crc32c_append(crc, &bytes);
        }
        Ok(crc == self.crc)
    }
}

/// Returns true if a log's directory is missing, although the node has not removed it.
async fn was_moved_away(log: &LogFiles) -> io::Result<bool> {
    let Some(held) = log.held.get() else {
        return Ok(false);
    };
    Ok(!disk::exists(&log.directory).await? && disk::exists(held).await?)
}
