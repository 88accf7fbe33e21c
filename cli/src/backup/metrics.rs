//! The time of the last successful run, as a file for the textfile collector of Prometheus's node exporter.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use crate::out::Failure;

const NAME: &str = "highwater_backup_last_success_timestamp_seconds";

/// Replaces the file atomically. Its name becomes a label, so that one machine can run several backups.
pub(super) fn write(path: &Path, time_ms: i64) -> Result<(), Failure> {
    let name = path
        .file_stem()
        .unwrap_or_default()
        .to_string_lossy()
        .replace(['"', '\\', '\n'], "_");
    let text = format!(
        "# HELP {NAME} When a backup last added a cut, or 0 if it never has.\n# TYPE {NAME} gauge\n{NAME}{{backup=\"{name}\"}} {}\n",
        time_ms / 1000
    );
    let temporary = path.with_added_extension("tmp");
    fs::write(&temporary, text)
        // The exporter runs as another user.
        .and_then(|()| fs::set_permissions(&temporary, Permissions::from_mode(0o644)))
        .and_then(|()| fs::rename(&temporary, path))
        .map_err(|error| Failure::Said(format!("{}: {error}", path.display())))
}
