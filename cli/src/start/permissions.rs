//! Explains a data directory that the node's user cannot write to.

use std::io::{self, ErrorKind};
use std::os::unix::fs::MetadataExt;
use std::path::Path;

/// Returns the error's text. For a permission error in `data`, it adds the user id and the remedy.
pub(super) fn explain(error: &io::Error, data: &Path) -> String {
    let text = error.to_string();
    let owner = |path: &Path| path.metadata().ok().map(|found| found.uid());
    // A privileged port is denied too, and its error names no path.
    let is_about_data = data
        .ancestors()
        .any(|path| path.parent().is_some() && text.contains(&*path.to_string_lossy()));
    let user = owner(Path::new("/proc/self"));
    let Some(user) = user.filter(|_| error.kind() == ErrorKind::PermissionDenied && is_about_data)
    else {
        return text;
    };
    let shown = data.display();
    let remedy = if crate::image::is_inside() {
        let other = data
            .join(".lock")
            .ancestors()
            .filter_map(owner)
            .find(|owner| *owner != user)
            .unwrap_or(0);
        format!(
            "run `chown -R {user}` on the volume, run the container as the directory's owner (`user: \"{other}\"` in Compose), \
             or keep the data in a new volume at /var/lib/kafka/data; see docs/containers.md#volumes"
        )
    } else {
        format!(
            "as root, run `mkdir -p {shown} && chown -R {user} {shown}`, or choose another directory"
        )
    };
    format!(
        "{text}. The node runs as user {user}, which must be able to write to {shown}: {remedy}"
    )
}
