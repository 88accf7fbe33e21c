//! The system calls that differ between Linux and other Unix systems.
//!
//! The feature `portable` selects the fallback on Linux too, so that the contract tests can run on it.

#[cfg_attr(
    all(target_os = "linux", not(feature = "portable")),
    path = "platform/linux.rs"
)]
#[cfg_attr(
    any(not(target_os = "linux"), feature = "portable"),
    path = "platform/portable.rs"
)]
mod calls;

use std::io;
use std::os::fd::AsRawFd;

use nix::errno::Errno;
use nix::sys::socket::send;
use tokio::io::Interest;
use tokio::net::TcpStream;

use crate::disk::File;

pub(crate) use calls::{
    CORRUPT_FILE_SYSTEM, MAX_OPEN_FILES, NO_NETWORK, Watches, allocate, directory_id, file_len,
    is_same_file, link_count, read_cached, send_file, send_flags, set_direct, set_keepalive_times,
    set_low_water, sync,
};

/// Repeats a system call that a signal interrupted.
pub(crate) fn retried(mut call: impl FnMut() -> nix::Result<usize>) -> io::Result<usize> {
    loop {
        match call() {
            Err(Errno::EINTR) => {}
            other => return Ok(other?),
        }
    }
}

/// Bytes that one call of [`send_copy`] holds in memory.
const SEND_BUFFER: usize = 64 * 1024;

/// As [`send_file`], through a buffer that the blocking pool fills.
async fn send_copy(
    stream: &TcpStream,
    file: &File,
    position: u64,
    len: usize,
) -> io::Result<usize> {
    let bytes = file.read_at(position, len.min(SEND_BUFFER)).await?;
    let write = || retried(|| send(stream.as_raw_fd(), &bytes, send_flags(false)));
    stream.async_io(Interest::WRITABLE, write).await
}
