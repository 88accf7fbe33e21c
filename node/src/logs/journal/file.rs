//! One file of the journal. It is overwritten in place, so that an fsync need not commit file system metadata.
//!
//! Writes bypass the page cache, because only a replay reads them. They block the calling thread.

use std::io::{self, ErrorKind, IoSlice};
use std::path::{Path, PathBuf};

use highwater_core::mutant::{self, Mutant};

use super::DIRECTORY;
use super::blocks::Blocks;
use super::format::FRAME_HEADER_LEN;
use crate::io::disk::{self, File, Open};
use crate::io::{buggify, entropy};
use crate::logs::room::spare;

/// The file grows by this many zeros at a time. Writing all of them at once would stall the first commit.
const GROWTH_BYTES: u64 = 1 << 20;

#[repr(align(4096))]
struct Aligned([u8; 16 << 10]);

static ZEROS: Aligned = Aligned([0; _]);

#[derive(Debug)]
pub(super) struct JournalFile {
    file: File,
    blocks: Blocks,
    path: PathBuf,
    capacity: u64,
    len: u64,
    position: u64,
    /// No record is stored from here on.
    erased_from: u64,
}

impl JournalFile {
    /// Creates an empty file that may grow to `capacity`, and makes its name durable. Calls `progress` after each fsync.
    pub(super) async fn create(
        data: &Path,
        capacity: u64,
        progress: &mut impl FnMut(),
    ) -> io::Result<Self> {
        check_free_space(data, capacity).await?;
        let directory = data.join(DIRECTORY);
        disk::create_dir_all(&directory).await?;
        disk::sync_dir(data).await?;
        progress();
        // Files of an earlier run may still be there, if their replay failed.
        let path = directory.join(format!("{:016x}.wal", entropy::u64()));
        let file = File::open(&path, Open::CreateNew).await?;
        let alignment = if buggify("direct-io-rejected") {
            1
        } else {
            file.bypass_cache()
        };
        let created = Self {
            blocks: Blocks::new(alignment),
            file,
            path,
            capacity,
            len: 0,
            position: 0,
            erased_from: 0,
        };
        if let Err(error) = disk::sync_dir(&directory).await {
            created.remove().await;
            return Err(error);
        }
        progress();
        Ok(created)
    }

    pub(super) fn fits(&self, len: usize) -> bool {
        self.position + len as u64 <= self.capacity
    }

    /// Appends a frame, and makes it durable. After an error the file must not be appended to again.
    pub(super) async fn append(&mut self, frame: &[u8]) -> io::Result<()> {
        let end = self.position + frame.len() as u64;
        if end > self.len {
            self.grow(end).await?;
        }
        let start = self.position - self.position % self.blocks.alignment() as u64;
        let parts = [IoSlice::new(self.blocks.append(frame))];
        self.file.write_at(start, &parts).await?;
        self.position = end;
        if !mutant::is(Mutant::JournalNotSynced) {
            self.file.sync_blocking().await?;
        }
        // No start would find entries in a file that was deleted or moved.
        if !disk::exists(&self.path).await? {
            let text = format!("{} is missing", self.path.display());
            return Err(io::Error::new(ErrorKind::NotFound, text));
        }
        Ok(())
    }

    async fn grow(&mut self, end: u64) -> io::Result<()> {
        check_free_space(&self.path, self.capacity).await?;
        let len = (end + GROWTH_BYTES.min(self.capacity / 8)).min(self.capacity);
        self.len += self
            .write_zeros(self.len, (len - self.len) as usize)
            .await?;
        Ok(())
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
    ///
    /// With `erases`, it overwrites all old entries, which may be those of a deleted topic.
    pub(super) async fn rewind(&mut self, erases: bool) -> io::Result<()> {
        self.erased_from = self.erased_from.max(std::mem::take(&mut self.position));
        self.blocks = Blocks::new(self.blocks.alignment());
        // This only saves the next start some work, so it needs no fsync: replaying the entries would change nothing.
        self.write_zeros(0, FRAME_HEADER_LEN).await?;
        if erases {
            // A crash must not leave the first entries without the later ones, which may supersede them.
            self.file.sync().await?;
            let len = std::mem::take(&mut self.erased_from);
            for start in (0..len).step_by(GROWTH_BYTES as usize) {
                let piece = (len - start).min(GROWTH_BYTES);
                self.write_zeros(start, piece as usize).await?;
            }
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
    if spare(disk::room(path).await?) < 2 * capacity && !mutant::is(Mutant::JournalTakesLastSpace) {
        let text = "the disk has less free space than log.journal.bytes";
        return Err(io::Error::new(ErrorKind::StorageFull, text));
    }
    Ok(())
}
