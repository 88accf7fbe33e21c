//! Reports that `highwater recover` has replaced later metadata on this node than the cluster was recovered from.
//!
//! Both files of this module are in the metadata's directory, so the next recovery moves them to its `former.*` directory.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_core::health::LATER_METADATA;
use highwater_core::live::{Event, Finding};
use highwater_core::metadata::Image;

use super::journal::{FOLDER, read_intact};
use crate::config::settings::Settings;
use crate::io::{clock, disk, task};
use crate::runtime::Sender;
use crate::storage::replace;

/// Lists the directories that were compared. Without a report beside it, they were harmless, or an operator has accepted their loss.
const COMPARED: &str = "former-compared";

/// How soon the health check follows an operator who removes the report.
const INTERVAL: Duration = Duration::from_secs(2);

/// Compares the former metadata with `image` in the background, once per recovery.
pub(crate) fn watch(settings: &Settings, image: &Image, events: Sender<Event>) {
    let (data, image) = (settings.data.clone(), image.clone());
    let report = data.join(LATER_METADATA);
    task::spawn(async move {
        while compare(&data, &image, &report).await.is_err() {
            clock::sleep(INTERVAL).await;
        }
        drop(image);
        loop {
            if let Ok(exists) = disk::exists(&report).await
                && (events
                    .send(Event::Found(Finding::LaterMetadata(exists)))
                    .is_err()
                    || !exists)
            {
                return;
            }
            clock::sleep(INTERVAL).await;
        }
    });
}

/// Returns the `former.*` directories, relative to the data directory.
pub(super) async fn directories(data: &Path) -> io::Result<Vec<PathBuf>> {
    let mut entries = disk::list(&data.join(FOLDER)).await?;
    entries.retain(|entry| entry.dir && entry.name.starts_with("former."));
    Ok(entries
        .iter()
        .map(|entry| Path::new(FOLDER).join(&entry.name))
        .collect())
}

async fn compare(data: &Path, image: &Image, report: &Path) -> io::Result<()> {
    let (mut paths, done) = (directories(data).await?, data.join(FOLDER).join(COMPARED));
    if paths.is_empty() || disk::exists(&done).await? {
        return Ok(());
    }
    let (mut accepted, mut compared) = (String::new(), String::new());
    for former in paths.iter().map(|path| data.join(path)) {
        if !disk::exists(&former.join(report.file_name().unwrap_or_default())).await? {
            accepted += &String::from_utf8_lossy(
                &disk::read_file(&former.join(COMPARED))
                    .await
                    .unwrap_or_default(),
            );
        }
    }
    // An operator may have left metadata under another name.
    for entry in disk::list(data).await? {
        if entry.dir && entry.name != FOLDER {
            paths.extend([Path::new(&entry.name).join(FOLDER), entry.name.into()]);
        }
    }
    for path in paths {
        let name = path.to_string_lossy();
        let former = match read_intact(&data.join(&path)).await {
            Ok((saved, _)) if saved.has_commands() => saved.latest_image(),
            Err(error)
                if path.starts_with(FOLDER) && error.kind() != io::ErrorKind::InvalidData =>
            {
                return Err(error);
            }
            _ => continue,
        };
        compared.extend([&*name, "\n"]);
        if !accepted.lines().any(|line| line == name) && image.was_recovered_before(&former) {
            tracing::error!(
                event = "metadata_rolled_back",
                folder = &*name,
                "the cluster was recovered from older metadata than this node had; see docs/operations.md#recover-a-cluster"
            );
            replace(report, &[]).await?;
        }
    }
    replace(&done, compared.as_bytes()).await
}
