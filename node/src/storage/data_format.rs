//! The format version of a data directory. docs/internals/compatibility.md describes the versions.

use std::io::{self, ErrorKind};
use std::path::Path;

use crate::io::disk;
use crate::storage::replace_through;

/// A file of its own, because release 5cb0c9f refuses a `highwater.data` with a line that it does not know.
const FILE: &str = "highwater.format";

/// The newest format that this release reads. It reads all older ones too.
const DATA_FORMAT: u32 = 5;

/// The format that a start records. It does not rise with [`DATA_FORMAT`], because an upgrade can be undone until the feature level is
/// raised.
const FORMAT_AT_START: u32 = 4;

/// The format in which a checkpoint can leave a segment's offset index to a file.
pub(crate) const INDEX_FILES_FORMAT: u32 = 5;

/// Returns the format that the directory records, or `None` if it records none: it is new, or from de8bfa8 or 5cb0c9f.
///
/// # Errors
/// If the format is newer than [`DATA_FORMAT`], or the file is not readable.
pub(crate) async fn check(data: &Path) -> io::Result<Option<u32>> {
    let path = data.join(FILE);
    let bytes = match disk::read_file(&path).await {
        // The caller reports a path that is not a directory.
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            return Ok(None);
        }
        read => read?,
    };
    let text = String::from_utf8_lossy(&bytes);
    let format = text.lines().find_map(|line| line.strip_prefix("format="));
    let why = match format.and_then(|format| format.trim().parse::<u32>().ok()) {
        Some(format) if format <= DATA_FORMAT => return Ok(Some(format)),
        Some(format) => format!(
            "{} has data format {format}, and this release reads formats up to {DATA_FORMAT}: start the newer release that wrote it. \
             Nothing was changed",
            data.display()
        ),
        None => format!(
            "{} has no line format=NUMBER: restore the file, or remove it if no newer release has used the directory",
            path.display()
        ),
    };
    Err(io::Error::new(ErrorKind::InvalidData, why))
}

/// Records the format that has index files. The cluster's feature level must allow it.
///
/// # Errors
/// If the file cannot be written.
pub(super) async fn record_index_files(data: &Path) -> io::Result<()> {
    record(data, INDEX_FILES_FORMAT).await
}

async fn record(data: &Path, format: u32) -> io::Result<()> {
    // A stop may write `highwater.stopped` meanwhile, through `highwater.new`.
    let new = data.join(format!("{FILE}.new"));
    replace_through(
        &new,
        &data.join(FILE),
        format!("format={format}\n").as_bytes(),
    )
    .await
}

/// Records [`FORMAT_AT_START`] in the directory, unless the `recorded` format is that or a newer one.
pub(crate) async fn record_at_start(data: &Path, recorded: Option<u32>) {
    if recorded >= Some(FORMAT_AT_START) {
        return;
    }
    // A node must start on a full disk. Without this file, an older release still stops at a feature level that it does not know.
    if let Err(error) = record(data, FORMAT_AT_START).await {
        tracing::warn!(event = "data_format_write_failed", %error, "failed to record the data format; the next start will retry");
    }
}
