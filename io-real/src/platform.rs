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

use nix::errno::Errno;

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
