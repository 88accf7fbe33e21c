//! Kafka ignores plain files in its data directory, so volumes have a `.gitkeep` or a start script's cluster id. A node needs a
//! directory of its own, and then gets a subdirectory.

use std::fs;
use std::path::{Path, PathBuf};

/// The subdirectory's name, and the prefix of the files that identify a node's directory.
const NAME: &str = "highwater";
const MARKER: &str = "highwater.data";

pub(super) fn has_data(directory: &Path) -> bool {
    resolve(directory).join(MARKER).exists()
}

/// Returns `directory` or its subdirectory. Anything that may be a broker's data is left for the node to open or to refuse.
pub(super) fn resolve(directory: &Path) -> PathBuf {
    let inner = directory.join(NAME);
    let is_inner =
        !directory.join(MARKER).exists() && (inner.is_dir() || has_only_stray_files(directory));
    if is_inner {
        inner
    } else {
        directory.to_owned()
    }
}

fn has_only_stray_files(directory: &Path) -> bool {
    let entries = fs::read_dir(directory).into_iter().flatten().flatten();
    let mut entries = entries
        .filter(|entry| entry.file_name() != "lost+found" && entry.file_name() != ".lock")
        .peekable();
    entries.peek().is_some()
        && entries.all(|entry| {
            let (name, path) = (entry.file_name(), entry.path());
            let is_brokers = name == "meta.properties" || name.to_string_lossy().starts_with(NAME);
            !is_brokers
                && (path.is_file()
                    || fs::read_dir(path).is_ok_and(|mut inside| inside.next().is_none()))
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_stray_files_move_the_data_to_a_subdirectory() {
        for (files, is_inner) in [
            ("lost+found/1 .lock", false),
            ("lost+found/1 .gitkeep", true),
            ("highwater/highwater.data", true),
            ("clusterID highwater.data", false),
            ("clusterID highwater.format", false),
            ("clusterID meta.properties", false),
            ("clusterID data/highwater.data", false),
        ] {
            let temporary = tempfile::tempdir().expect("writable");
            let directory = temporary.path().to_owned();
            for file in files.split(' ').map(|file| directory.join(file)) {
                fs::create_dir_all(file.parent().expect("absolute")).expect("writable");
                fs::write(file, "").expect("writable");
            }
            assert_eq!(resolve(&directory) != directory, is_inner, "{files}");
        }
    }
}
