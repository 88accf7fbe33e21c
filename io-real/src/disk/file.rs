//! One open file.

use std::fs;
use std::io::{self, ErrorKind, IoSlice};
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use bytes::Bytes;
use nix::errno::Errno;
use nix::sys::uio::pwritev;

use crate::{blocking, named, platform};

/// Linux takes this many parts in one pwritev(2) (IOV_MAX).
const MAX_PARTS: usize = 1024;

/// Bytes that are read without asking first whether there are so many.
const UNASKED: usize = 16 * 1024;

/// The alignment that direct I/O needs on nearly all devices.
const DIRECT_ALIGNMENT: usize = 4096;

/// How to open a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Open {
    /// For reading; must exist.
    Read,
    /// For reading and writing; must exist.
    Write,
    /// For reading and writing; created empty if missing.
    Create,
    /// For reading and writing; must not exist.
    CreateNew,
}

/// An open file. Clones share it; it is closed with the last one. It has no cursor: every access says where.
#[derive(Clone, Debug)]
pub struct File(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    file: fs::File,
    path: PathBuf,
}

impl File {
    /// Opens the file at `path`. A created file is durable once its directory is synced.
    ///
    /// # Errors
    /// `NotFound`, `AlreadyExists` for [`Open::CreateNew`], or the kernel refuses.
    pub async fn open(path: &Path, how: Open) -> io::Result<Self> {
        Self::open_blocking(path, how)
    }

    /// As [`File::open`], but on another thread, because an open can wait for the device. Once polled, it is not undone by dropping it.
    ///
    /// # Errors
    /// As [`File::open`].
    pub async fn open_in_background(path: &Path, how: Open) -> io::Result<Self> {
        let path = path.to_path_buf();
        blocking::run(move || Self::open_blocking(&path, how)).await
    }

    fn open_blocking(path: &Path, how: Open) -> io::Result<Self> {
        let mut options = fs::OpenOptions::new();
        options.read(true);
        match how {
            Open::Read => &mut options,
            Open::Write => options.write(true),
            Open::Create => options.write(true).create(true).truncate(false),
            Open::CreateNew => options.write(true).create_new(true),
        };
        let file = options
            .open(path)
            .map_err(|e| named("open", path.display(), e))?;
        Ok(Self(Arc::new(Inner {
            file,
            path: path.to_path_buf(),
        })))
    }

    /// Length in bytes.
    ///
    /// # Errors
    /// If the kernel cannot tell.
    pub fn len(&self) -> io::Result<u64> {
        platform::file_len(&self.0.file).map_err(|e| self.failed("stat", e))
    }

    /// Whether the file has no bytes.
    ///
    /// # Errors
    /// As [`File::len`].
    pub fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Whether no name is left for the file (fstat(2)): what is in it, synced or not, goes once it is closed.
    ///
    /// # Errors
    /// If the kernel cannot tell.
    pub fn is_unlinked(&self) -> io::Result<bool> {
        Ok(platform::link_count(&self.0.file).map_err(|e| self.failed("stat", e))? == 0)
    }

    /// Returns true if `path` names this file, and not a copy of it.
    ///
    /// # Errors
    /// If the kernel cannot tell.
    pub fn is_at(&self, path: &Path) -> io::Result<bool> {
        match platform::is_same_file(&self.0.file, path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
            result => result.map_err(|e| self.failed("stat", e)),
        }
    }

    /// Reads `len` bytes at `position`; fewer, down to none, where the file ends.
    ///
    /// # Errors
    /// If the device failed.
    pub async fn read_at(&self, position: u64, len: usize) -> io::Result<Bytes> {
        // Readers may ask for far more than there is: do not allocate for it. For a little it is not worth the question.
        let len = if len > UNASKED {
            let there = self.len()?.saturating_sub(position);
            len.min(usize::try_from(there).unwrap_or(usize::MAX))
        } else {
            len
        };
        let mut bytes = vec![0; len];
        let mut filled = 0;
        while filled < len {
            match platform::read_cached(
                &self.0.file,
                &mut bytes[filled..],
                position + filled as u64,
            ) {
                Some(0) => break,
                Some(read) => filled += read,
                None => return self.read_device(bytes, filled, position).await,
            }
        }
        bytes.truncate(filled);
        Ok(bytes.into())
    }

    /// Reads the rest of `bytes`, of which so many are `filled`, and waits for the device on another thread.
    async fn read_device(
        &self,
        mut bytes: Vec<u8>,
        filled: usize,
        position: u64,
    ) -> io::Result<Bytes> {
        let inner = Arc::clone(&self.0);
        let reading = blocking::run(move || {
            let rest = position + filled as u64;
            let read = read_whole(&inner.file, &mut bytes[filled..], rest)?;
            bytes.truncate(filled + read);
            Ok(bytes.into())
        });
        let read: io::Result<Bytes> = reading.await;
        read.map_err(|e| self.failed("read", e))
    }

    /// Reads fsynced bytes from the device (O_DIRECT), on another thread. The page cache may still have bytes whose write-back has failed.
    /// Without direct I/O this is an ordinary read. The handle must not be used for anything else afterwards.
    ///
    /// # Errors
    /// If the device has failed.
    pub async fn read_stored(&self, position: u64, len: usize) -> io::Result<Bytes> {
        let inner = Arc::clone(&self.0);
        let read = blocking::run(move || read_direct(&inner.file, position, len)).await;
        read.map_err(|e| self.failed("read", e))
    }

    /// Returns true if both ends of a range are in the page cache.
    #[cfg_attr(
        any(not(target_os = "linux"), feature = "portable"),
        allow(dead_code, reason = "only sendfile needs it")
    )]
    pub(crate) fn is_cached(&self, position: u64, len: u64) -> bool {
        let is_cached = |at: u64| platform::read_cached(&self.0.file, &mut [0], at).is_some();
        is_cached(position) && is_cached(position + len.saturating_sub(1))
    }

    /// Reads a range into the page cache on another thread, so that sendfile(2) does not wait for the device on this one.
    #[cfg_attr(
        any(not(target_os = "linux"), feature = "portable"),
        allow(dead_code, reason = "only sendfile needs it")
    )]
    pub(crate) async fn warm(&self, position: u64, len: u64) -> io::Result<()> {
        let inner = Arc::clone(&self.0);
        let reading = blocking::run(move || {
            let mut scratch = vec![0; UNASKED];
            let (mut at, end) = (position, position + len);
            while at < end {
                match read_whole(&inner.file, &mut scratch, at)? {
                    0 => break,
                    read => at += read as u64,
                }
            }
            Ok(())
        });
        reading.await
    }

    /// Writes `parts` one after another from `position` on; a gap before it reads as zeros. Durable after
    /// [`File::sync`].
    ///
    /// # Errors
    /// If the device failed or is full: any part of the range may then have been written.
    pub async fn write_at(&self, position: u64, parts: &[IoSlice<'_>]) -> io::Result<()> {
        self.write_parts(position, parts)
            .map_err(|e| self.failed("write", write_error(e)))
    }

    fn write_parts(&self, mut position: u64, mut parts: &[IoSlice<'_>]) -> io::Result<()> {
        loop {
            let empty = parts.iter().take_while(|part| part.is_empty()).count();
            parts = &parts[empty..];
            if parts.is_empty() {
                return Ok(());
            }
            let at =
                i64::try_from(position).map_err(|e| io::Error::new(ErrorKind::InvalidInput, e))?;
            let mut written = match pwritev(&self.0.file, &parts[..parts.len().min(MAX_PARTS)], at)
            {
                Ok(0) => return Err(ErrorKind::WriteZero.into()),
                Ok(written) => written,
                Err(Errno::EINTR) => continue,
                // The device needs another alignment for direct I/O.
                Err(Errno::EINVAL) if platform::set_direct(&self.0.file, false) => continue,
                Err(errno) => return Err(errno.into()),
            };
            position += written as u64;
            while let Some(part) = parts.first()
                && written >= part.len()
            {
                written -= part.len();
                parts = &parts[1..];
            }
            // The kernel stopped inside a part, which is rare: finish that one by itself.
            if written > 0 {
                let rest = &parts[0][written..];
                self.0.file.write_all_at(rest, position)?;
                position += rest.len() as u64;
                parts = &parts[1..];
            }
        }
    }

    /// Allocates disk blocks for `len` bytes at `position`, so that a write there cannot find the disk full. The file's length stays, and
    /// [`File::set_len`] frees the blocks beyond it. Returns false if the file system cannot do this.
    ///
    /// # Errors
    /// If the disk is full, or the device has failed.
    pub async fn allocate(&self, position: u64, len: u64) -> io::Result<bool> {
        platform::allocate(&self.0.file, position, len).map_err(|e| self.failed("allocate", e))
    }

    /// Cuts the file, or extends it with zeros, to `len` bytes. Durable after [`File::sync`].
    ///
    /// # Errors
    /// If the kernel refuses.
    pub async fn set_len(&self, len: u64) -> io::Result<()> {
        self.0
            .file
            .set_len(len)
            .map_err(|e| self.failed("set length of", e))
    }

    /// Makes what was written before this call durable (fdatasync(2), on another thread). Does not cover the file's
    /// name: see [`sync_dir`](super::sync_dir).
    ///
    /// # Errors
    /// If the device failed. What was written since the last successful sync may then be lost though it can still be
    /// read, and a later sync may succeed without having saved it: never try again over the same bytes.
    pub async fn sync(&self) -> io::Result<()> {
        let inner = Arc::clone(&self.0);
        let done = blocking::run(move || platform::sync(&inner.file)).await;
        done.map_err(|e| self.failed("sync", e))
    }

    /// As [`File::sync`], but on the calling thread, whose other tasks wait.
    ///
    /// # Errors
    /// As [`File::sync`].
    pub async fn sync_blocking(&self) -> io::Result<()> {
        platform::sync(&self.0.file).map_err(|e| self.failed("sync", e))
    }

    /// Makes writes bypass the page cache (O_DIRECT), if the file system can. They then wait for the device, and still need an fsync.
    /// This handle must no longer be read from.
    ///
    /// Returns the alignment for the position, length and address of a write, which is at most 4096. A write that the kernel rejects as
    /// misaligned turns the page cache on again.
    pub fn bypass_cache(&self) -> usize {
        if platform::set_direct(&self.0.file, true) {
            DIRECT_ALIGNMENT
        } else {
            1
        }
    }

    /// Returns the path with which the file was opened.
    pub fn path(&self) -> &Path {
        &self.0.path
    }

    fn failed(&self, doing: &str, error: impl Into<io::Error>) -> io::Error {
        named(doing, self.0.path.display(), error)
    }
}

/// Reads until `buffer` is full or the file ends: how many bytes.
fn read_whole(file: &fs::File, buffer: &mut [u8], position: u64) -> io::Result<usize> {
    let mut filled = 0;
    while filled < buffer.len() {
        match file.read_at(&mut buffer[filled..], position + filled as u64) {
            Ok(0) => break,
            Ok(read) => filled += read,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            Err(error) => return Err(error),
        }
    }
    Ok(filled)
}

fn read_direct(file: &fs::File, position: u64, len: usize) -> io::Result<Bytes> {
    let skipped = (position % DIRECT_ALIGNMENT as u64) as usize;
    let padded = (skipped + len).next_multiple_of(DIRECT_ALIGNMENT);
    let mut buffer = vec![0; padded + DIRECT_ALIGNMENT];
    let start = buffer.as_ptr().addr().wrapping_neg() % DIRECT_ALIGNMENT;
    let (blocks, mut filled) = (&mut buffer[start..start + padded], 0);
    platform::set_direct(file, true);
    while filled < skipped + len {
        match file.read_at(
            &mut blocks[filled..],
            position - skipped as u64 + filled as u64,
        ) {
            Ok(0) => break,
            Ok(read) => filled += read,
            Err(error) if error.kind() == ErrorKind::Interrupted => {}
            // The device needs another alignment, or the file has ended inside a block.
            Err(error)
                if error.kind() == ErrorKind::InvalidInput && platform::set_direct(file, false) => {
            }
            Err(error) => return Err(error),
        }
    }
    Ok(Bytes::from(buffer).slice(start + skipped..start + filled.clamp(skipped, skipped + len)))
}

impl AsFd for File {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.file.as_fd()
    }
}

/// A full btrfs volume can answer a blocking write to preallocated space with EAGAIN. That must not count as a failed device.
fn write_error(error: io::Error) -> io::Error {
    match error.kind() {
        ErrorKind::WouldBlock => Errno::ENOSPC.into(),
        _ => error,
    }
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};

    use super::*;

    /// It may still be in memory: not every file system forgets on demand.
    #[test]
    fn what_is_not_in_memory_is_read_from_the_device() {
        let forget = |file: &File| {
            let advice = PosixFadviseAdvice::POSIX_FADV_DONTNEED;
            posix_fadvise(file, 0, 0, advice).expect("a file");
        };
        crate::process::run(async move {
            let directory = tempfile::tempdir().expect("a directory");
            let path = directory.path().join("cold");
            let file = File::open(&path, Open::Create).await.expect("a file");
            let content: Vec<u8> = (0..1_000_000u32).map(|at| (at / 1000) as u8).collect();
            let written = file.write_at(0, &[IoSlice::new(&content)]).await;
            written.expect("room for it");
            for (at, len) in [(0, 10), (5_000, 600_000), (999_999, 10), (2_000_000, 10)] {
                file.sync().await.expect("a sound disk");
                forget(&file);
                let read = file.read_at(at as u64, len).await.expect("a sound disk");
                let end = content.len().min(at + len);
                assert_eq!(read, content.get(at..end).unwrap_or_default());
                forget(&file);
                file.warm(at as u64, len as u64)
                    .await
                    .expect("a sound disk");
            }
        });
    }

    #[test]
    fn eagain_from_a_write_counts_as_a_full_disk() {
        for (returned, reported) in [(Errno::EAGAIN, Errno::ENOSPC), (Errno::EIO, Errno::EIO)] {
            assert_eq!(
                write_error(returned.into()).raw_os_error(),
                Some(reported as i32)
            );
        }
    }
}
