//! One file of the journal. It is filled with zeros in advance and then overwritten, so that an fsync need not commit file system metadata.
//!
//! Writes bypass the page cache, because only a replay reads them. They block the calling thread.

use std::io::{self, ErrorKind, IoSlice};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_core::mutant;

use super::DIRECTORY;
use super::blocks::Blocks;
use super::format::{FRAME_HEADER_LEN, Frame};
use super::signals::Signals;
use crate::io::disk::{self, File, Open};
use crate::io::{buggify, clock, entropy};
use crate::storage::free_space::spare;

/// The size of a new file. Only a busy node needs the whole journal.
const INITIAL_BYTES: u64 = 1 << 20;

/// Zeros are written in steps with pauses between them, because the commits to the other file share the device.
const ZERO_STEP_BYTES: u64 = 256 << 10;
const ZERO_PAUSE: Duration = Duration::from_millis(4);

/// While appends extend the file, the free space is checked after this many bytes.
const CHECK_BYTES: u64 = 1 << 20;

#[repr(align(4096))]
struct Aligned([u8; 16 << 10]);

static ZEROS: Aligned = Aligned([0; _]);

#[derive(Debug)]
pub(super) struct JournalFile {
    file: File,
    blocks: Blocks,
    path: PathBuf,
    /// The length that the file may have whatever its logs.
    min_capacity: u64,
    /// Every block below this position has been written. An append beyond it makes its fsync slower.
    len: u64,
    /// The file may be extended to here without another look at the free space.
    checked_to: u64,
    position: u64,
    /// No record is stored from here on.
    erased_from: u64,
}

impl JournalFile {
    /// Creates a file for at least `min_capacity` bytes, and makes it durable.
    pub(super) async fn create(
        data: &Path,
        min_capacity: u64,
        signals: &Signals,
    ) -> io::Result<Self> {
        check_free_space(data, min_capacity).await?;
        let directory = data.join(DIRECTORY);
        disk::create_dir_all(&directory).await?;
        disk::sync_dir(data).await?;
        // Files of an earlier run may still be there, if their replay failed.
        let path = directory.join(format!("{:016x}.wal", entropy::u64()));
        let file = File::open(&path, Open::CreateNew).await?;
        let alignment = if buggify("direct-io-rejected") {
            1
        } else {
            file.bypass_cache()
        };
        let mut created = Self {
            blocks: Blocks::new(alignment),
            file,
            path,
            min_capacity,
            len: 0,
            checked_to: 0,
            position: 0,
            erased_from: 0,
        };
        let prepared = async {
            created
                .fill(INITIAL_BYTES.min(min_capacity / 8), signals)
                .await?;
            disk::sync_dir(&directory).await
        };
        if let Err(error) = prepared.await {
            created.remove().await;
            return Err(error);
        }
        Ok(created)
    }

    pub(super) fn len(&self) -> u64 {
        self.len
    }

    /// Returns the bytes that were appended since the file was created or rewound.
    pub(super) fn position(&self) -> u64 {
        self.position
    }

    /// Opens the file again, for an fsync beside others. Linux reports a write-back error once for each open file, and only to those that
    /// were open before another has seen it. So this must precede the append.
    pub(super) async fn reopen(&self) -> io::Result<File> {
        mutant!(JournalFsyncsShareDescriptor => return Ok(self.file.clone()));
        File::open(&self.path, Open::Write).await
    }

    /// Returns the file, for an fsync while no other is in flight.
    pub(super) fn file(&self) -> &File {
        &self.file
    }

    /// Appends a frame. After an error, or a failed fsync, the file must not be appended to again.
    pub(super) async fn append(&mut self, frame: &Frame<'_>, sequence: u64) -> io::Result<()> {
        let end = self.position + frame.len() as u64;
        if end > self.len.max(self.checked_to) {
            check_free_space(&self.path, self.min_capacity).await?;
            self.checked_to = end + CHECK_BYTES;
        }
        let start = self.position - self.position % self.blocks.alignment() as u64;
        let blocks = self
            .blocks
            .append(frame.len(), |bytes| frame.encode(sequence, bytes));
        self.file.write_at(start, &[IoSlice::new(blocks)]).await?;
        (self.position, self.len) = (end, self.len.max(start + blocks.len() as u64));
        Ok(())
    }

    /// Fails if the file was deleted, moved or replaced with a copy, so that no start would find its entries.
    pub(super) async fn check_presence(&self) -> io::Result<()> {
        if !disk::exists(&self.path).await? || !self.file.is_at(&self.path)? {
            let text = format!("{} is missing or was replaced", self.path.display());
            return Err(io::Error::new(ErrorKind::NotFound, text));
        }
        Ok(())
    }

    /// Extends the file to `len`. Ends early once the file is urgently needed. After an error the file must not be used again.
    pub(super) async fn grow(&mut self, len: u64, signals: &Signals) -> io::Result<()> {
        check_free_space(&self.path, len).await?;
        self.fill(len, signals).await
    }

    async fn fill(&mut self, len: u64, signals: &Signals) -> io::Result<()> {
        self.len = self.write_zeros_paced(self.len..len, signals).await?;
        self.file.sync_blocking().await
    }

    /// Returns the position up to which it has written, which is before the range's end if the file is urgently needed.
    async fn write_zeros_paced(&self, range: Range<u64>, signals: &Signals) -> io::Result<u64> {
        let mut position = range.start;
        while position < range.end && !signals.is_urgent() {
            let len = (range.end - position).min(ZERO_STEP_BYTES);
            position += self.write_zeros(position, len as usize).await?;
            if position < range.end {
                clock::sleep(ZERO_PAUSE).await;
            }
        }
        Ok(position)
    }

    /// Writes whole blocks of at least `len` zeros, and returns their length.
    async fn write_zeros(&self, mut position: u64, len: usize) -> io::Result<u64> {
        let (len, zeros) = (len.next_multiple_of(self.blocks.alignment()), &ZEROS.0);
        let part = |at: usize| IoSlice::new(&zeros[..zeros.len().min(len - at)]);
        let parts = Vec::from_iter((0..len).step_by(zeros.len()).map(part));
        // A large buffered write gets large page cache folios, which make every later small write to them expensive.
        let is_buffered = self.blocks.alignment() == 1;
        for parts in parts.chunks(if is_buffered { 1 } else { usize::MAX }) {
            self.file.write_at(position, parts).await?;
            position += (parts.len() * zeros.len()) as u64;
        }
        Ok(len as u64)
    }

    /// Prepares the file for reuse, once all its entries are durable in their segments.
    pub(super) async fn rewind(&mut self) -> io::Result<()> {
        self.erased_from = self.erased_from.max(std::mem::take(&mut self.position));
        self.blocks = Blocks::new(self.blocks.alignment());
        // This only saves the next start some work, so it needs no fsync: replaying the entries would change nothing.
        self.write_zeros(0, FRAME_HEADER_LEN).await.map(drop)
    }

    pub(super) fn is_longer_than(&self, len: u64) -> bool {
        self.len > len.next_multiple_of(self.blocks.alignment() as u64)
    }

    /// Frees the space that a rewound file has beyond `len`. After an error the file must not be used again.
    pub(super) async fn shrink(&mut self, len: u64) -> io::Result<()> {
        if self.is_longer_than(len) {
            // As for `erase`, the rewind must be durable first.
            self.file.sync_blocking().await?;
            self.len = len.next_multiple_of(self.blocks.alignment() as u64);
            (self.erased_from, self.checked_to) = (self.erased_from.min(self.len), 0);
            self.file.set_len(self.len).await?;
        }
        Ok(())
    }

    pub(super) fn is_erased(&self) -> bool {
        self.erased_from == 0
    }

    /// Overwrites the old entries of a rewound file, which may be those of a deleted topic. Ends early once the file is urgently needed.
    pub(super) async fn erase(&mut self, signals: &Signals) -> io::Result<()> {
        // A crash must not leave the first entries without the later ones, which may supersede them.
        self.file.sync_blocking().await?;
        if self.write_zeros_paced(0..self.erased_from, signals).await? >= self.erased_from {
            self.erased_from = 0;
        }
        Ok(())
    }

    /// Removes the file, once all its entries are durable in their segments. If that fails, the next start removes it.
    pub(super) async fn remove(self) {
        let _ = disk::remove_file(&self.path).await;
    }
}

/// The journal only saves time, so it does not take the last free space from records.
async fn check_free_space(path: &Path, capacity: u64) -> io::Result<()> {
    let is_low_on_space = spare(disk::room(path).await?) < 2 * capacity;
    if is_low_on_space {
        let text = "the disk has too little free space for the journal";
        return Err(io::Error::new(ErrorKind::StorageFull, text));
    }
    Ok(())
}
