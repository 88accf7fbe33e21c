//! The fallback for macOS and other Unix systems. It has the same durability as Linux, but copies fetched records
//! through the process, and reads on the blocking pool.

use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use nix::errno::Errno;
#[cfg(target_vendor = "apple")]
use nix::sys::socket::sockopt::TcpKeepAlive as TcpKeepIdle;
#[cfg(not(target_vendor = "apple"))]
use nix::sys::socket::sockopt::TcpKeepIdle;
use nix::sys::socket::{MsgFlags, setsockopt};
use tokio::net::TcpStream;

use crate::disk::File;

/// POSIX has no separate error for a corrupt file system.
pub(crate) const CORRUPT_FILE_SYSTEM: Errno = Errno::EIO;

/// The error of accept(2) when the new connection's network is gone.
pub(crate) const NO_NETWORK: Errno = Errno::ENETDOWN;

/// The highest soft RLIMIT_NOFILE to request. macOS reports an unlimited hard limit, but rejects more than OPEN_MAX.
pub(crate) const MAX_OPEN_FILES: u64 = 10_240;

/// Makes the file's data and length durable.
///
/// On macOS, fsync(2) leaves the data in the drive's cache. The standard library uses `fcntl(F_FULLFSYNC)` there.
pub(crate) fn sync(file: &fs::File) -> io::Result<()> {
    file.sync_all()
}

/// Returns false, because POSIX cannot allocate blocks beyond a file's end.
pub(crate) fn allocate(_: &fs::File, _: u64, _: u64) -> io::Result<bool> {
    Ok(false)
}

/// Returns false, because POSIX has no direct I/O.
pub(crate) fn set_direct(_: &fs::File, _: bool) -> bool {
    false
}

/// Returns `None`, because POSIX cannot tell whether a read would wait for the device.
pub(crate) fn read_cached(_: &fs::File, _: &mut [u8], _: u64) -> Option<usize> {
    None
}

/// Returns the flags for send(2). MSG_NOSIGNAL is not needed, because Rust programs ignore SIGPIPE.
pub(crate) fn send_flags(_more: bool) -> MsgFlags {
    MsgFlags::empty()
}

/// Sends up to `len` bytes of the file, and returns how many. 0 means that the file ends at `position`.
pub(crate) async fn send_file(
    stream: &TcpStream,
    file: &File,
    position: u64,
    len: usize,
) -> io::Result<usize> {
    super::send_copy(stream, file, position, len).await
}

/// Sets the idle time before the first keepalive probe. There is no portable TCP_USER_TIMEOUT, so request timeouts
/// detect a lost peer.
pub(crate) fn set_keepalive_times(
    stream: &TcpStream,
    idle_s: u32,
    _user_timeout_ms: u32,
) -> nix::Result<()> {
    setsockopt(stream, TcpKeepIdle, &idle_s)
}

/// Does nothing. Other kernels need not report the bytes that are already queued when the mark is lowered.
pub(crate) fn set_low_water(_: &TcpStream, _bytes: usize) -> nix::Result<()> {
    Ok(())
}

/// Returns the number of the file's names.
pub(crate) fn link_count(file: &fs::File) -> io::Result<u64> {
    Ok(file.metadata()?.nlink())
}

pub(crate) fn directory_id(_: &Path) -> Option<(u64, u64)> {
    None
}

pub(crate) fn is_same_file(file: &fs::File, path: &Path) -> io::Result<bool> {
    let (opened, named) = (file.metadata()?, fs::metadata(path)?);
    Ok((opened.dev(), opened.ino()) == (named.dev(), named.ino()))
}

/// Returns the file's length.
pub(crate) fn file_len(file: &fs::File) -> io::Result<u64> {
    Ok(file.metadata()?.len())
}

/// Has no values, because POSIX cannot watch directories.
#[derive(Debug)]
pub(crate) enum Watches {}

impl Watches {
    pub(crate) fn open() -> Option<Self> {
        None
    }

    #[allow(clippy::needless_pass_by_ref_mut, reason = "the signature is Linux's")]
    pub(crate) fn add(&mut self, _: &File) -> Option<u64> {
        match *self {}
    }

    pub(crate) fn changes(&self) -> Option<Vec<u64>> {
        match *self {}
    }
}
