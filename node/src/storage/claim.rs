//! The data folder: is it ours, and is it free.

use std::collections::BTreeSet;
use std::io::{self, ErrorKind};
use std::path::Path;

use highwater_core::wire::Uuid;

use crate::io::{disk, entropy};
use crate::storage::{HELD, data_format, replace};

const MARKER: &str = "highwater.data";
/// The marker while it is being written: what a crash in the first start leaves.
const NEW_MARKER: &str = "highwater.new";
const LOCK: &str = ".lock";
/// What Kafka writes into each of its data folders.
const KAFKAS_MARKER: &str = "meta.properties";
/// What a new volume has in it (ext4).
const LOST_AND_FOUND: &str = "lost+found";
/// Says that the run before stopped in an orderly way, and in which epoch of the broker.
const STOPPED: &str = "highwater.stopped";
/// Version of the layout of a data folder.
const LAYOUT: u32 = 1;
/// Key of the folder's own name.
const DIRECTORY: &str = "directory=";

/// A data folder that is ours.
#[derive(Debug)]
pub(crate) struct Claimed {
    /// Keeps other processes out.
    pub(crate) _lock: disk::Lock,
    /// The folder's own name, drawn when it was new.
    pub(crate) directory: [u8; 16],
    /// The broker epoch of the run before, if that stopped in an orderly way.
    pub(crate) stopped_epoch: Option<i64>,
    /// The folders in it.
    pub(crate) folders: BTreeSet<String>,
}

/// Looks whether another process has the data folder, and creates nothing.
///
/// # Errors
/// If one has.
pub(crate) async fn check_free(data: &Path) -> io::Result<()> {
    // What else is wrong with the folder is said when it is claimed.
    if matches!(disk::exists(&data.join(LOCK)).await, Ok(true)) {
        lock(data).await?;
    }
    Ok(())
}

/// Returns true if a node has claimed the directory before.
pub(crate) async fn is_founded(data: &Path) -> io::Result<bool> {
    disk::exists(&data.join(MARKER)).await
}

async fn lock(data: &Path) -> io::Result<disk::Lock> {
    let lock = disk::lock(&data.join(LOCK)).await;
    // Kafka's directory belongs to Kafka's user. A permission error would lead the operator to take it away from Kafka.
    if lock
        .as_ref()
        .is_err_and(|error| error.kind() == ErrorKind::PermissionDenied)
        && matches!(disk::exists(&data.join(KAFKAS_MARKER)).await, Ok(true))
        && matches!(disk::exists(&data.join(MARKER)).await, Ok(false))
    {
        return Err(belongs_to_kafka(data));
    }
    lock?.ok_or_else(|| {
        let shown = data.display();
        let why =
            format!("data directory {shown} is in use by another node: stop that node, or choose another directory");
        io::Error::new(ErrorKind::InvalidData, why)
    })
}

fn belongs_to_kafka(data: &Path) -> io::Error {
    let why = format!(
        "{} is an Apache Kafka data directory (it has {KAFKAS_MARKER}), which Highwater cannot open: choose an empty directory or a new \
         volume, and copy the topics with `highwater mirror` or MirrorMaker 2; see docs/moving-from-kafka.md",
        data.display()
    );
    io::Error::new(ErrorKind::InvalidData, why)
}

/// Takes the data folder for this process.
///
/// # Errors
/// If another process has it, if somebody else's files are in it, or if it belongs to another node.
pub(crate) async fn claim(data: &Path, node_id: i32) -> io::Result<Claimed> {
    let shown = data.display();
    let refused = |why: String| Err(io::Error::new(ErrorKind::InvalidData, why));
    disk::create_dir_all(data).await?;
    // Before the lock, which may create a file.
    let format = data_format::check(data).await?;
    let lock = lock(data).await?;
    let mine = format!("layout={LAYOUT}\nnode.id={node_id}\n");
    let directory = match disk::read_file(&data.join(MARKER)).await {
        Ok(bytes) => match named(&mine, &bytes) {
            Some(Some(directory)) => directory,
            // Written before folders had names.
            Some(None) => name(data, &mine).await?,
            None => {
                let theirs = String::from_utf8_lossy(&bytes).trim().replace('\n', ", ");
                let ours = mine.trim().replace('\n', ", ");
                return refused(format!(
                    "data directory {shown} belongs to '{theirs}', but this node is '{ours}': check log.dirs and node.id"
                ));
            }
        },
        Err(error) if error.kind() == ErrorKind::NotFound => {
            let foreign = disk::list(data)
                .await?
                .into_iter()
                .find(|entry| ![LOCK, NEW_MARKER, LOST_AND_FOUND].contains(&&*entry.name));
            if foreign.is_some() && disk::exists(&data.join(HELD)).await? {
                return refused(format!(
                    "data directory {shown} lacks the file {MARKER}, which identifies its node: restore the file from a backup"
                ));
            }
            if foreign.is_some() && disk::exists(&data.join(KAFKAS_MARKER)).await? {
                return Err(belongs_to_kafka(data));
            }
            if let Some(foreign) = foreign {
                return refused(format!(
                    "data directory {shown} contains '{}', which Highwater did not write: choose an empty directory",
                    foreign.name
                ));
            }
            // Before the marker, which says that this was done.
            keep_name(data).await?;
            name(data, &mine).await?
        }
        Err(error) => return Err(error),
    };
    data_format::record_at_start(data, format).await;
    let folders = sweep(data).await?;
    let stopped_epoch = take_stopped(data).await?;
    Ok(Claimed {
        _lock: lock,
        directory,
        stopped_epoch,
        folders,
    })
}

/// Checks that the directory is this node's or nobody's, and changes nothing.
///
/// # Errors
/// If it belongs to another node, or to a newer release.
pub(crate) async fn check_owner(data: &Path, node_id: i32) -> io::Result<()> {
    data_format::check(data).await?;
    match disk::read_file(&data.join(MARKER)).await {
        Ok(bytes) if named(&format!("layout={LAYOUT}\nnode.id={node_id}\n"), &bytes).is_some() => {
            Ok(())
        }
        Ok(_) => Err(io::Error::other(format!(
            "data directory {} does not belong to node {node_id}: check log.dirs and node.id",
            data.display()
        ))),
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
    }
}

/// Writes down that this run has stopped in an orderly way: all that it had is on stable storage.
pub(crate) async fn stopped(data: &Path, epoch: i64) -> io::Result<()> {
    replace(&data.join(STOPPED), epoch.to_string().as_bytes()).await
}

/// What the run before wrote down at its end. It is true of that run only, so it goes before this one begins.
async fn take_stopped(data: &Path) -> io::Result<Option<i64>> {
    let path = data.join(STOPPED);
    let said = match disk::read_file(&path).await {
        Ok(bytes) => bytes,
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(error),
    };
    disk::remove_file(&path).await?;
    disk::sync_dir(data).await?;
    Ok(std::str::from_utf8(&said)
        .ok()
        .and_then(|epoch| epoch.parse().ok()))
}

/// The folder's name in a marker that begins with `mine`, if it has one; `None` if the marker is not ours.
#[allow(clippy::option_option, reason = "not ours, ours without a name, ours")]
fn named(mine: &str, marker: &[u8]) -> Option<Option<[u8; 16]>> {
    let rest = std::str::from_utf8(marker).ok()?.strip_prefix(mine)?;
    if rest.is_empty() {
        return Some(None);
    }
    let directory = rest.strip_prefix(DIRECTORY)?.strip_suffix('\n')?;
    Some(Some(Uuid::parse(directory)?.0))
}

/// Draws a name for the folder and writes it down.
async fn name(data: &Path, mine: &str) -> io::Result<[u8; 16]> {
    let directory = entropy::bytes16();
    let marker = format!("{mine}{DIRECTORY}{}\n", Uuid(directory));
    replace(&data.join(MARKER), marker.as_bytes()).await?;
    Ok(directory)
}

/// Makes the folder's own name durable, and the names of the folders above it, which may be as new: a power cut would
/// take them, and all data with them.
async fn keep_name(data: &Path) -> io::Result<()> {
    for parent in data.ancestors().skip(1) {
        let here = parent.as_os_str().is_empty();
        match disk::sync_dir(if here { Path::new(".") } else { parent }).await {
            // This node did not create a directory that it cannot open, or that is on a file system without fsync
            // (EINVAL or EROFS: squashfs, autofs, procfs).
            Err(error)
                if matches!(
                    error.kind(),
                    ErrorKind::PermissionDenied
                        | ErrorKind::InvalidInput
                        | ErrorKind::ReadOnlyFilesystem
                ) => {}
            synced => synced?,
        }
    }
    Ok(())
}

/// Removes what deletions of topics left behind when they were cut short. Returns the other folders.
async fn sweep(data: &Path) -> io::Result<BTreeSet<String>> {
    let (mut folders, mut synced) = (Vec::new(), false);
    for entry in disk::list(data).await? {
        if entry.dir && entry.name.ends_with("-delete") {
            // Its name may not be durable: a power cut must not bring back a log's folder with half of its files.
            if !std::mem::replace(&mut synced, true) {
                disk::sync_dir(data).await?;
            }
            disk::remove_dir_all(&data.join(&entry.name)).await?;
        } else if entry.dir {
            folders.push(entry.name);
        }
    }
    Ok(BTreeSet::from_iter(folders))
}

#[cfg(test)]
mod tests {
    use super::*;

    use crate::io::process;
    use crate::testing::temporary;

    const MINE: &str = "layout=1\nnode.id=1\n";

    #[test]
    fn a_folder_of_kafkas_is_known_as_one() {
        process::run(async {
            let data = temporary();
            disk::create_dir_all(&data.join("a-0")).await.expect("made");
            let marker = data.join(KAFKAS_MARKER);
            replace(&marker, b"version=1\n").await.expect("written");
            let refused = claim(&data, 1).await.expect_err("not ours");
            assert!(refused.to_string().contains("Apache Kafka"), "{refused}");
            let _ = disk::remove_dir_all(&data).await;
        });
    }

    #[test]
    fn who_looks_whether_a_folder_is_free_neither_makes_nor_keeps_it() {
        process::run(async {
            let data = temporary();
            check_free(&data).await.expect("nobody has it");
            assert!(!disk::exists(&data).await.expect("a path"));
            let claimed = claim(&data, 1).await.expect("a new folder");
            let refused = check_free(&data).await.expect_err("it is taken");
            assert!(refused.to_string().contains("in use by another node"));
            drop(claimed);
            check_free(&data).await.expect("it is free again");
            claim(&data, 1).await.expect("our folder");
            let _ = disk::remove_dir_all(&data).await;
        });
    }

    #[test]
    fn a_folder_keeps_its_name_also_one_of_before_names() {
        process::run(async {
            let data = temporary();
            let first = claim(&data, 1).await.expect("a new folder").directory;
            assert_ne!(first, [0; 16]);
            let again = claim(&data, 1).await.expect("our folder").directory;
            assert_eq!(again, first);
            let marker = data.join(MARKER);
            replace(&marker, MINE.as_bytes()).await.expect("written");
            let named = claim(&data, 1).await.expect("our folder").directory;
            assert_ne!(named, first);
            let again = claim(&data, 1).await.expect("our folder").directory;
            assert_eq!(again, named);
            let refused = claim(&data, 2).await.expect_err("another's folder");
            assert!(
                refused
                    .to_string()
                    .contains("this node is 'layout=1, node.id=2'")
            );
            let _ = disk::remove_dir_all(&data).await;
        });
    }

    #[test]
    fn a_start_finishes_deletions_and_finds_the_other_folders() {
        process::run(async {
            let data = temporary();
            claim(&data, 1).await.expect("a new folder");
            for folder in ["a-0.x-delete/below", "a-delete-0"] {
                let made = disk::create_dir_all(&data.join(folder)).await;
                made.expect("a folder");
            }
            replace(&data.join("to-delete"), b"").await.expect("a file");
            let folders = claim(&data, 1).await.expect("our folder").folders;
            assert!(folders.iter().eq(["a-delete-0"]), "{folders:?}");
            let left = disk::exists(&data.join("a-0.x-delete")).await;
            assert!(!left.expect("a path"));
            let _ = disk::remove_dir_all(&data).await;
        });
    }

    #[test]
    fn an_orderly_stop_is_told_once() {
        process::run(async {
            let data = temporary();
            let epoch = async || claim(&data, 1).await.expect("our folder").stopped_epoch;
            assert_eq!(epoch().await, None);
            stopped(&data, 17).await.expect("written");
            assert_eq!(epoch().await, Some(17));
            assert_eq!(epoch().await, None, "a kill after it is none");
            let _ = disk::remove_dir_all(&data).await;
        });
    }

    #[test]
    fn a_marker_says_whose_folder_it_is_and_its_name() {
        let uuid = Uuid([7; 16]);
        let marker = format!("{MINE}directory={uuid}\n");
        assert_eq!(named(MINE, marker.as_bytes()), Some(Some([7; 16])));
        assert_eq!(named(MINE, MINE.as_bytes()), Some(None));
        assert_eq!(named("layout=1\nnode.id=2\n", marker.as_bytes()), None);
        assert_eq!(named(MINE, b"layout=1\nnode.id=1\ndirectory=x\n"), None);
        assert_eq!(named(MINE, b"layout=1\nnode.id=12\n"), None);
    }
}
