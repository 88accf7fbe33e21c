//! Waits for disk space (ENOSPC) or file descriptors (EMFILE). An operation that fails for lack of them is retried, and means no corruption.

use std::io::{self, IoSlice};
use std::path::Path;
use std::time::Duration;

use highwater_core::Lack;

use super::free_space::spare;
use crate::io::clock;
use crate::io::disk::{self, File, Open};

pub(super) const RETRY_BACKOFF: Duration = Duration::from_millis(500);

/// The size and the name of the file that tests whether the disk takes writes.
const PROBE_BYTES: usize = 1 << 20;
const PROBE_FILE: &str = "highwater.probe";

/// Returns the resource that was exhausted, if that is why an operation failed.
pub(crate) fn lack(error: &io::Error) -> Option<Lack> {
    disk::lack(error).map(|lack| match lack {
        disk::Lack::Room => Lack::Room,
        disk::Lack::Descriptors => Lack::Descriptors,
    })
}

/// Repeats a step of a removal until it gets a file descriptor, because the core requests a removal only once. It does not wait for disk
/// space, because it may delay the removals that free some.
pub(super) async fn with_descriptors<T, W>(mut step: impl FnMut() -> W) -> io::Result<T>
where
    W: Future<Output = io::Result<T>>,
{
    loop {
        match step().await {
            Err(error) if lack(&error) == Some(Lack::Descriptors) => {}
            done => return done,
        }
        clock::sleep(RETRY_BACKOFF).await;
    }
}

/// Resolves once a file can be created and written, and records may take `needed` bytes.
pub(super) async fn wait_until_writable(data: &Path, needed: u64) {
    loop {
        clock::sleep(RETRY_BACKOFF).await;
        if probe(data, needed).await.is_ok() {
            return;
        }
    }
}

async fn probe(data: &Path, needed: u64) -> io::Result<()> {
    if spare(disk::room(data).await?) < needed {
        return Err(io::ErrorKind::StorageFull.into());
    }
    let path = data.join(PROBE_FILE);
    let file = File::open(&path, Open::Create).await?;
    let zeros = vec![0; PROBE_BYTES];
    let written = file.write_at(0, &[IoSlice::new(&zeros)]).await;
    drop(file);
    disk::remove_file(&path).await?;
    written
}
