//! Linux: zero-copy sends, and reads from the page cache that never block.

#[path = "inotify.rs"]
mod inotify;

use std::fs;
use std::io::{self, ErrorKind, IoSliceMut};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::LazyLock;

use nix::errno::Errno;
use nix::libc::{self, MSG_MORE};
use nix::sys::sendfile::sendfile64;
use nix::sys::socket::{MsgFlags, setsockopt, sockopt};
use nix::{setsockopt_impl, sockopt_impl};
use rustix::fs::{
    AtFlags, FallocateFlags, OFlags, StatxFlags, fallocate, fcntl_get_seals, fcntl_getfl,
    fcntl_setfl, statx,
};
use rustix::io::{Errno as Code, ReadWriteFlags, preadv2};
use tokio::io::Interest;
use tokio::net::TcpStream;

use super::{retried, send_copy};
use crate::disk::File;
pub(crate) use inotify::Watches;

/// The error of a file system that has detected its own corruption.
pub(crate) const CORRUPT_FILE_SYSTEM: Errno = Errno::EUCLEAN;

/// The error of accept(2) when the new connection's network is gone.
pub(crate) const NO_NETWORK: Errno = Errno::ENONET;

/// The highest soft RLIMIT_NOFILE to request.
pub(crate) const MAX_OPEN_FILES: u64 = u64::MAX;

/// Makes the file's data and length durable.
pub(crate) fn sync(file: &fs::File) -> io::Result<()> {
    file.sync_data()
}

/// Allocates blocks without changing the file's length. Returns false if the file system cannot.
pub(crate) fn allocate(file: &fs::File, position: u64, len: u64) -> io::Result<bool> {
    match fallocate(file, FallocateFlags::KEEP_SIZE, position, len) {
        Ok(()) => Ok(true),
        Err(Code::OPNOTSUPP | Code::NOSYS) => Ok(false),
        Err(error) => Err(error.into()),
    }
}

/// Turns O_DIRECT on or off. Returns true if that changed it.
pub(crate) fn set_direct(file: &fs::File, is_direct: bool) -> bool {
    fcntl_getfl(file).is_ok_and(|flags| {
        flags.contains(OFlags::DIRECT) != is_direct
            && fcntl_setfl(file, flags ^ OFlags::DIRECT).is_ok()
    })
}

/// Returns the number of the file's names, without asking for its times. After anybody has read those, Linux 6.13 and later give the next
/// write a new timestamp, which the file system must then log.
pub(crate) fn link_count(file: &fs::File) -> io::Result<u64> {
    match statx(file, c"", AtFlags::EMPTY_PATH, StatxFlags::NLINK) {
        Ok(stat) if stat.stx_mask & StatxFlags::NLINK.bits() != 0 => Ok(stat.stx_nlink.into()),
        // Old kernels and some sandboxes have no statx(2).
        _ => Ok(file.metadata()?.nlink()),
    }
}

/// Other file systems may give a directory a new inode number whenever the kernel has evicted it.
pub(crate) fn directory_id(path: &std::path::Path) -> Option<(u64, u64)> {
    let kind = rustix::fs::statfs(path).ok()?.f_type as u32;
    let stat = (inotify::LOCAL_FILE_SYSTEMS.contains(&kind)).then(|| fs::metadata(path).ok())??;
    Some((stat.dev(), stat.ino()))
}

/// Compares two inodes without asking for their times, like [`link_count`].
pub(crate) fn is_same_file(file: &fs::File, path: &std::path::Path) -> io::Result<bool> {
    let identity = |it: rustix::fs::Statx| (it.stx_dev_major, it.stx_dev_minor, it.stx_ino);
    let Ok(opened) = statx(file, c"", AtFlags::EMPTY_PATH, StatxFlags::INO) else {
        let (opened, named) = (file.metadata()?, fs::metadata(path)?);
        return Ok((opened.dev(), opened.ino()) == (named.dev(), named.ino()));
    };
    let named = statx(rustix::fs::CWD, path, AtFlags::empty(), StatxFlags::INO)?;
    Ok(identity(opened) == identity(named))
}

/// Returns the file's length, without asking for its times, like [`link_count`].
pub(crate) fn file_len(file: &fs::File) -> io::Result<u64> {
    match statx(file, c"", AtFlags::EMPTY_PATH, StatxFlags::SIZE) {
        Ok(stat) if stat.stx_mask & StatxFlags::SIZE.bits() != 0 => Ok(stat.stx_size),
        _ => Ok(file.metadata()?.len()),
    }
}

/// Reads from the page cache. Returns `None` if the read might wait for the device.
pub(crate) fn read_cached(file: &fs::File, buffer: &mut [u8], position: u64) -> Option<usize> {
    let parts = &mut [IoSliceMut::new(buffer)];
    loop {
        match preadv2(file, parts, position, ReadWriteFlags::NOWAIT) {
            Ok(read @ 1..) => return Some(read),
            Err(Code::INTR) => {}
            // Linux 5.9 and 5.10 may return 0 before the end of the file (readv(2)), and recovery would truncate the log there.
            Ok(0) => return (position >= file_len(file).ok()?).then_some(0),
            // tmpfs has no RWF_NOWAIT, but no device either. Only its files have seals, and unlike statfs(2), that asks no server.
            Err(Code::OPNOTSUPP | Code::INVAL) if fcntl_get_seals(file).is_ok() => {
                return file.read_at(parts[0].as_mut(), position).ok();
            }
            Err(_) => return None,
        }
    }
}

/// Returns true for a file system without RWF_NOWAIT, such as FUSE. It may bypass the page cache, so every read may block.
fn lacks_nowait(file: &File, position: u64) -> bool {
    let read = preadv2(
        file,
        &mut [IoSliceMut::new(&mut [0])],
        position,
        ReadWriteFlags::NOWAIT,
    );
    matches!(read, Err(Code::OPNOTSUPP | Code::INVAL))
}

/// Returns the flags for send(2). `more` holds back a partial packet for the next write.
pub(crate) fn send_flags(more: bool) -> MsgFlags {
    // nix has no name for MSG_MORE.
    MsgFlags::MSG_NOSIGNAL | MsgFlags::from_bits_retain(if more { MSG_MORE } else { 0 })
}

/// Sends up to `len` bytes of the file, and returns how many. 0 means that the file ends at `position`.
pub(crate) async fn send_file(
    stream: &TcpStream,
    file: &File,
    position: u64,
    len: usize,
) -> io::Result<usize> {
    let mut offset =
        i64::try_from(position).map_err(|error| io::Error::new(ErrorKind::InvalidInput, error))?;
    // sendfile(2) blocks this thread on a cache miss.
    if !file.is_cached(position, len as u64) {
        if lacks_nowait(file, position) {
            return send_copy(stream, file, position, len).await;
        }
        file.warm(position, len as u64).await?;
    }
    let send = || retried(|| sendfile64(stream, file, Some(&mut offset), len));
    stream.async_io(Interest::WRITABLE, send).await
}

/// Sets the idle time before the first keepalive probe, and TCP_USER_TIMEOUT.
pub(crate) fn set_keepalive_times(
    stream: &TcpStream,
    idle_s: u32,
    user_timeout_ms: u32,
) -> nix::Result<()> {
    setsockopt(stream, sockopt::TcpKeepIdle, &idle_s)?;
    setsockopt(stream, sockopt::TcpUserTimeout, &user_timeout_ms)
}

/// Sets SO_RCVLOWAT. Does nothing before Linux 4.18, where a reader could wait forever: the receive buffer did not grow to the mark, and
/// lowering the mark did not report the bytes that were queued.
pub(crate) fn set_low_water(stream: &TcpStream, bytes: usize) -> nix::Result<()> {
    sockopt_impl!(
        RcvLowat,
        SetOnly,
        libc::SOL_SOCKET,
        libc::SO_RCVLOWAT,
        usize
    );
    static IS_SAFE: LazyLock<bool> = LazyLock::new(|| {
        let release = fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        let mut numbers = release
            .split(|c: char| !c.is_ascii_digit())
            .map(|number| number.parse::<u32>().ok());
        (numbers.next().flatten(), numbers.next().flatten()) >= (Some(4), Some(18))
    });
    if *IS_SAFE {
        setsockopt(stream, RcvLowat, &bytes)
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn without_nowait_only_memory_is_read_on_this_thread() {
        let mut byte = [0];
        let in_procfs = fs::File::open("/proc/self/cmdline").unwrap();
        assert_eq!(read_cached(&in_procfs, &mut byte, 0), None);
        let in_tmpfs = fs::File::from(
            rustix::fs::memfd_create("test", rustix::fs::MemfdFlags::CLOEXEC).unwrap(),
        );
        in_tmpfs.write_all_at(b"x", 0).unwrap();
        assert_eq!(
            [0, 1].map(|at| read_cached(&in_tmpfs, &mut byte, at)),
            [Some(1), Some(0)]
        );
    }
}
