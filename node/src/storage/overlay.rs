//! Renames a log's directory also on overlayfs, which refuses that with EXDEV for a directory of a lower layer.

use std::io::{self, ErrorKind, IoSlice};
use std::path::Path;

use super::folders::TOPIC_FILE;
use crate::io::disk::{self, File, Open};
use crate::io::task;

/// The bytes that are copied at a time.
const PIECE: usize = 1 << 20;

/// Renames a directory that must be kept. After a failure, `from` or `to` still has all files.
pub(super) async fn rename_directory(from: &Path, to: &Path) -> io::Result<()> {
    match disk::rename(from, to).await {
        Err(error) if error.kind() == ErrorKind::CrossesDevices => {
            if let Err(error) = copy(from, to).await {
                let _ = disk::remove_dir_all(to).await;
                return Err(error);
            }
            remove(from).await
        }
        renamed => renamed,
    }
}

/// Renames a directory that is to be deleted. Returns false if it has been deleted in place instead.
pub(super) async fn rename_or_remove(from: &Path, to: &Path) -> io::Result<bool> {
    match disk::rename(from, to).await {
        Err(error) if error.kind() == ErrorKind::CrossesDevices => {
            remove(from).await.map(|()| false)
        }
        renamed => renamed.map(|()| true),
    }
}

/// Lists the topic id last. After a crash, a partial copy then belongs to no topic, and a partly removed directory still to its own.
async fn files(directory: &Path) -> io::Result<Vec<disk::Entry>> {
    let mut entries = disk::list(directory).await?;
    entries.sort_by_key(|entry| entry.name == TOPIC_FILE);
    Ok(entries)
}

async fn copy(from: &Path, to: &Path) -> io::Result<()> {
    disk::create_dir_all(to).await?;
    for disk::Entry { name, len, .. } in files(from).await? {
        let source = File::open(&from.join(&name), Open::Read).await?;
        let target = File::open(&to.join(&name), Open::Create).await?;
        for position in (0..len).step_by(PIECE) {
            let bytes = source.read_at(position, PIECE).await?;
            target.write_at(position, &[IoSlice::new(&bytes)]).await?;
            task::yield_now().await;
        }
        target.sync().await?;
    }
    disk::sync_dir(to).await?;
    disk::sync_dir(to.parent().unwrap_or(to)).await
}

async fn remove(directory: &Path) -> io::Result<()> {
    for entry in files(directory).await? {
        disk::remove_file(&directory.join(entry.name)).await?;
    }
    disk::remove_dir_all(directory).await
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::process;
    use crate::storage::replace;
    use crate::testing::temporary;

    #[test]
    fn a_directory_is_copied_whole_and_removed_in_place() {
        process::run(async {
            let data = temporary();
            let (from, to) = (data.join("t-0"), data.join("t-0-stray"));
            disk::create_dir_all(&from).await.expect("space");
            let contents = [(TOPIC_FILE, vec![1; 9]), ("0.log", vec![2; PIECE + 1])];
            for (name, bytes) in &contents {
                replace(&from.join(name), bytes).await.expect("space");
            }
            copy(&from, &to).await.expect("space");
            remove(&from).await.expect("it exists");
            assert!(!disk::exists(&from).await.expect("a directory"));
            for (name, bytes) in &contents {
                assert!(disk::read_file(&to.join(name)).await.expect("a copy") == bytes[..]);
            }
            let _ = disk::remove_dir_all(&data).await;
        });
    }
}
