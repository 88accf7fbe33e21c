//! One open file.

use std::io::{self, IoSlice};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use bytes::{Bytes, BytesMut};

use super::inode::Change;
use super::{act, may_open, pause, sync_wait, tree};
use crate::errno::{self, error};
use crate::fault::DiskError;
use crate::machine::{self, Machine, Shared};
use crate::{clock, entropy, named, shadow};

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

/// An open file. Clones share it. It has no cursor: every access says where.
#[derive(Clone, Debug)]
pub struct File(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    machine: Shared,
    file: tree::FileRef,
    writable: bool,
    is_direct: AtomicBool,
    /// The inode's errors that precede this open file, or that it has reported.
    seen_errors: AtomicU64,
    path: PathBuf,
}

impl File {
    /// Opens the file at `path`. A created file is durable once its directory is synced.
    ///
    /// # Errors
    /// `NotFound`, `AlreadyExists` for [`Open::CreateNew`], or the disk is full.
    pub async fn open(path: &Path, how: Open) -> io::Result<Self> {
        let file = act("open", path, |machine| find_or_create(machine, path, how)).await?;
        let (writable, errors) = (how != Open::Read, tree::lock(&file).errors);
        Ok(Self(Arc::new(Inner {
            machine: machine::current(),
            file,
            writable,
            is_direct: AtomicBool::new(false),
            seen_errors: AtomicU64::new(errors),
            path: path.to_path_buf(),
        })))
    }

    /// As [`File::open`], but other tasks may run before the path is looked up.
    ///
    /// # Errors
    /// As [`File::open`].
    pub async fn open_in_background(path: &Path, how: Open) -> io::Result<Self> {
        pause(&machine::current()).await;
        Self::open(path, how).await
    }

    /// Length in bytes.
    ///
    /// # Errors
    /// None in the simulation.
    pub fn len(&self) -> io::Result<u64> {
        Ok(tree::lock(&self.0.file).len())
    }

    /// Whether the file has no bytes.
    ///
    /// # Errors
    /// As [`File::len`].
    pub fn is_empty(&self) -> io::Result<bool> {
        Ok(self.len()? == 0)
    }

    /// Whether no name is left for the file: what is in it, synced or not, is gone after a crash.
    ///
    /// # Errors
    /// None in the simulation.
    pub fn is_unlinked(&self) -> io::Result<bool> {
        let machine = machine::lock(&self.0.machine);
        Ok(!machine.tree.has_name(&self.0.file, &self.0.path))
    }

    /// Returns true if `path` names this file, and not a copy of it.
    ///
    /// # Errors
    /// Never.
    pub fn is_at(&self, path: &Path) -> io::Result<bool> {
        let machine = machine::lock(&self.0.machine);
        Ok((machine.tree.find_file(path)).is_ok_and(|named| self.is(&named)))
    }

    /// Reads `len` bytes at `position`; fewer, down to none, where the file ends.
    ///
    /// # Errors
    /// A seeded EIO.
    pub async fn read_at(&self, position: u64, len: usize) -> io::Result<Bytes> {
        let read = self.read_now(position, len);
        pause(&self.0.machine).await;
        read.map_err(|e| self.failed("read", e))
    }

    /// Reads only durable bytes, unlike [`File::read_at`], which also returns those whose fsync has failed.
    ///
    /// # Errors
    /// A seeded EIO.
    pub async fn read_stored(&self, position: u64, len: usize) -> io::Result<Bytes> {
        // For the faults and delays of a read.
        self.read_at(position, 0).await?;
        let inode = tree::lock(&self.0.file);
        let rest = inode.durable().get(position as usize..).unwrap_or_default();
        Ok(Bytes::copy_from_slice(&rest[..len.min(rest.len())]))
    }

    pub(super) fn is(&self, file: &tree::FileRef) -> bool {
        Arc::ptr_eq(&self.0.file, file)
    }

    fn read_now(&self, position: u64, len: usize) -> io::Result<Bytes> {
        let mut machine = machine::lock(&self.0.machine);
        if entropy::chance(machine.knobs.read_fail_per_million) || machine.is_due(DiskError::Io) {
            machine.counts.failed_accesses += 1;
            return Err(error(errno::EIO));
        }
        Ok(tree::lock(&self.0.file).read(position, len))
    }

    /// Writes `parts` one after another from `position` on, as one change; a gap before it reads as zeros. Durable
    /// after [`File::sync`].
    ///
    /// # Errors
    /// A seeded EIO, or the disk is full: a seeded part of the range is then written.
    pub async fn write_at(&self, position: u64, parts: &[IoSlice<'_>]) -> io::Result<()> {
        let overwrites_start = position == 0 && !self.is_empty()?;
        let written = self.write_now(position, parts);
        if overwrites_start {
            shadow::report(shadow::Change::Destructive(&self.0.path));
        }
        if self.0.is_direct.load(Ordering::Relaxed) {
            self.write_back().await;
        }
        pause(&self.0.machine).await;
        written.map_err(|e| self.failed("write", e))
    }

    /// Gives this file's new bytes to a disk with a limited rate, and waits until it has stored them.
    async fn write_back(&self) {
        let until = {
            let mut machine = machine::lock(&self.0.machine);
            let Some(rate) = machine.disk_rate.filter(|_| !shadow::is_active()) else {
                return;
            };
            let micros = tree::lock(&self.0.file).take_dirty_bytes() * 1_000_000 / rate.max(1);
            machine.disk_busy_until =
                machine.disk_busy_until.max(clock::mono()) + Duration::from_micros(micros);
            machine.disk_busy_until
        };
        clock::sleep_until(until).await;
    }

    fn write_now(&self, position: u64, parts: &[IoSlice<'_>]) -> io::Result<()> {
        if !self.0.writable {
            return Err(error(errno::EBADF));
        }
        let mut bytes = BytesMut::with_capacity(parts.iter().map(|part| part.len()).sum());
        for part in parts {
            bytes.extend_from_slice(part);
        }
        let mut bytes = bytes.freeze();
        let mut machine = machine::lock(&self.0.machine);
        let mut inode = tree::lock(&self.0.file);
        let has_blocks_to = match machine.voids_allocations && machine.knobs.full {
            true if self.0.is_direct.load(Ordering::Relaxed) => 0,
            true => inode.len(),
            false => inode.allocated_len(),
        };
        let grows = position + bytes.len() as u64 > has_blocks_to;
        let failure = if entropy::chance(machine.knobs.write_fail_per_million)
            || machine.is_due(DiskError::Io)
        {
            machine.counts.failed_accesses += 1;
            Some(errno::EIO)
        } else if grows && (machine.knobs.full || machine.is_due(DiskError::NoSpace)) {
            Some(errno::ENOSPC)
        } else {
            None
        };
        if failure.is_some() {
            bytes.truncate(
                usize::try_from(entropy::below(bytes.len() as u64 + 1))
                    .expect("at most the old length"),
            );
        }
        if !bytes.is_empty() {
            inode.change(Change::Write { position, bytes });
        }
        failure.map_or(Ok(()), |number| Err(error(number)))
    }

    /// Allocates disk blocks for `len` bytes at `position`, so that a write there cannot find the disk full. The file's length stays, and
    /// [`File::set_len`] frees the blocks beyond it. So does a power loss. Returns false if the file system cannot do it.
    ///
    /// # Errors
    /// If the disk is full, or the device has failed.
    pub async fn allocate(&self, position: u64, len: u64) -> io::Result<bool> {
        let allocated = {
            let mut machine = machine::lock(&self.0.machine);
            super::device(&mut machine).and_then(|()| {
                if machine.cannot_allocate {
                    return Ok(false);
                }
                if machine.knobs.full || machine.is_due(DiskError::NoSpace) {
                    return Err(error(errno::ENOSPC));
                }
                tree::lock(&self.0.file).allocate(position..position + len);
                Ok(true)
            })
        };
        pause(&self.0.machine).await;
        allocated.map_err(|e| self.failed("allocate", e))
    }

    /// Cuts the file, or extends it with zeros, to `len` bytes. Durable after [`File::sync`].
    ///
    /// # Errors
    /// If the file is not open for writing.
    pub async fn set_len(&self, len: u64) -> io::Result<()> {
        // What ftruncate(2) says of a descriptor that only reads.
        let done = if self.0.writable {
            super::device(&mut machine::lock(&self.0.machine))
        } else {
            Err(error(errno::EINVAL))
        };
        if done.is_ok() {
            let shortens = len < self.len()?;
            tree::lock(&self.0.file).change(Change::SetLen(len));
            if shortens {
                shadow::report(shadow::Change::Destructive(&self.0.path));
            }
        }
        pause(&self.0.machine).await;
        done.map_err(|e| self.failed("set length of", e))
    }

    /// Makes what was written before this call durable. Does not cover the file's name: see
    /// [`sync_dir`](super::sync_dir).
    ///
    /// # Errors
    /// A seeded EIO: what it covered can still be read, but is never durable, whatever a later sync says. Never try
    /// again over the same bytes. The next sync through each other file that was open then fails too.
    pub async fn sync(&self) -> io::Result<()> {
        let mark = tree::lock(&self.0.file).mark();
        self.write_back().await;
        let has_succeeded = sync_wait(&self.0.machine).await;
        let mut inode = tree::lock(&self.0.file);
        if has_succeeded {
            inode.synced(mark);
        } else {
            inode.sync_failed(mark);
        }
        match self.0.seen_errors.swap(inode.errors, Ordering::Relaxed) == inode.errors {
            true => Ok(()),
            false => Err(self.failed("sync", error(errno::EIO))),
        }
    }

    /// As [`File::sync`].
    ///
    /// # Errors
    /// As [`File::sync`].
    pub async fn sync_blocking(&self) -> io::Result<()> {
        self.sync().await
    }

    /// Returns the alignment for direct writes, which is small because simulated files are.
    pub fn bypass_cache(&self) -> usize {
        self.0.is_direct.store(true, Ordering::Relaxed);
        64
    }

    /// Returns the path with which the file was opened.
    pub fn path(&self) -> &Path {
        &self.0.path
    }

    fn failed(&self, doing: &str, error: io::Error) -> io::Error {
        named(doing, self.0.path.display(), error)
    }
}

fn find_or_create(machine: &mut Machine, path: &Path, how: Open) -> io::Result<tree::FileRef> {
    may_open(machine)?;
    match (machine.tree.find_file(path), how) {
        (Ok(_), Open::CreateNew) => Err(error(errno::EEXIST)),
        (Err(missing), Open::Create | Open::CreateNew)
            if missing.kind() == io::ErrorKind::NotFound =>
        {
            if machine.knobs.full || machine.is_due(DiskError::NoSpace) {
                Err(error(errno::ENOSPC))
            } else {
                machine.tree.create_file(path)
            }
        }
        (found, _) => found,
    }
}
