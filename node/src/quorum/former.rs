//! Reports that this node has evidence of later metadata than the cluster's, until an operator accepts its loss.
//!
//! The files of this module are in the metadata's directory, so the next recovery moves them to its `former.*` directory.

use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_core::health::LATER_METADATA;
use highwater_core::metadata::Image;
use highwater_core::wire::Str;
use highwater_core::{BrokerId, Event, Sign};
use highwater_raft::Saved;

use super::journal::{FILE, FOLDER, read_intact, read_intact_file};
use crate::config::settings::Settings;
use crate::io::{clock, disk, task};
use crate::runtime::Sender;
use crate::storage::bookmark::{Bookmark, RECOVERED};
use crate::storage::replace;

/// Lists the metadata and the bookmarks that were compared. Without a report beside it, they were harmless, or an operator has accepted
/// their loss.
const COMPARED: &str = "former-compared";

/// Is written after a report, and tells one that an operator has removed from one that was lost with the directory.
const REPORTED: &str = "former-reported";

const UNKNOWN: &str = "unknown";

const MAX_LINES: usize = 100;
const MAX_LINE_BYTES: usize = 30_000;

/// How many levels of directories are searched.
const MAX_DEPTH: usize = 3;

/// How soon the health check follows an operator who removes the report.
const INTERVAL: Duration = Duration::from_secs(2);

/// Compares the data directory with metadata that is up to date, once per process.
pub(crate) struct Check {
    me: BrokerId,
    data: PathBuf,
    image: Image,
    bookmarks: Vec<String>,
    /// The lines of the report, even if it could not be written.
    findings: BTreeSet<String>,
    is_done: bool,
}

impl Check {
    pub(crate) fn new(settings: &Settings, image: &Image, bookmark: &Bookmark) -> Self {
        Self {
            me: settings.config.broker,
            data: settings.data.clone(),
            image: image.clone(),
            bookmarks: bookmark.earlier.clone(),
            findings: BTreeSet::new(),
            is_done: false,
        }
    }

    /// Completes the check in the background, and follows the report until an operator removes it.
    pub(crate) fn watch(mut self, events: Sender<Event>) {
        let send = move |sign| events.send(Event::Found(sign)).is_ok();
        task::spawn(async move {
            loop {
                let exists = self
                    .run()
                    .await
                    .ok()
                    .or_else(|| self.findings.first().map(|_| true));
                if exists == Some(true) {
                    let lines = read_report(&self.data.join(FOLDER)).await;
                    send(Sign::LaterMetadataReport(summary(
                        lines.union(&self.findings),
                    )));
                }
                if exists.is_some_and(|exists| !send(Sign::LaterMetadata(exists)) || !exists) {
                    return;
                }
                clock::sleep(INTERVAL).await;
            }
        });
    }

    /// Writes the report if the check finds anything new. Returns true if there is a report.
    pub(crate) async fn run(&mut self) -> io::Result<bool> {
        let (directory, report) = (self.data.join(FOLDER), self.data.join(LATER_METADATA));
        if !self.is_done {
            let formers = directories(&self.data).await?;
            let known = compared(&self.data, &formers).await?;
            let mut compared = known.clone();
            self.compare(&formers, &mut compared).await?;
            if self.image.later_metadata_nodes().contains(&self.me)
                && !disk::exists(&directory.join(REPORTED)).await?
            {
                self.on_later(UNKNOWN, None);
            }
            add_to_report(&self.data, self.findings.clone()).await?;
            if compared != known {
                // On a full disk the next start compares again.
                let _ = replace(
                    &directory.join(COMPARED),
                    Vec::from_iter(compared).join("\n").as_bytes(),
                )
                .await;
            }
            self.is_done = true;
        }
        disk::exists(&report).await
    }

    async fn compare(
        &mut self,
        formers: &[PathBuf],
        compared: &mut BTreeSet<String>,
    ) -> io::Result<()> {
        // Only a recovery ends this, so it is reported at every start.
        if self.image.lacks_any_bookmark(&self.bookmarks) {
            self.on_later(UNKNOWN, None);
        }
        let mut lost = self.bookmarks.clone();
        lost.retain(|it| self.image.has_never_passed(it) && compared.insert(it.clone()));
        // A recovery below feature level 4 keeps no history to compare with.
        let has_history = self.image.has_recovery_point();
        if !has_history && self.bookmarks.iter().any(|it| it == RECOVERED) {
            lost.clear();
        }
        for path in formers.iter().cloned().chain(self.copies(formers).await?) {
            let (name, is_former) = (path.to_string_lossy(), formers.contains(&path));
            // What is harmless for one recovery can be later than the next.
            if is_former
                && !compared.insert(format!(
                    "{name} in {}",
                    self.image.cluster_id.unwrap_or_default()
                ))
            {
                continue;
            }
            let read = match is_former {
                true => read_intact(&self.data.join(&path)).await,
                false => read_intact_file(&self.data.join(&path)).await,
            };
            let (saved, is_corrupt) = read.unwrap_or_else(|_| (Saved::default(), true));
            let other = saved.latest_image();
            lost.retain(|it| other.has_never_passed(it));
            let may_be_ancestor = !has_history
                && !formers.is_empty()
                && other.cluster_id != self.image.cluster_id
                && other.metadata_version() <= self.image.metadata_version();
            // An operator can use a name twice.
            if (self.image.lacks_history_of(&other) && !may_be_ancestor
                || is_corrupt && is_former && has_history)
                && compared.insert(format!("{name}@{}", other.bookmark().unwrap_or_default()))
            {
                self.on_later(
                    name.trim_end_matches(&format!("/{FILE}")),
                    (!is_corrupt).then_some(&other),
                );
            }
        }
        // The metadata of these bookmarks is gone, so nothing shows that its changes were harmless.
        if !lost.is_empty() {
            self.on_later(UNKNOWN, None);
        }
        Ok(())
    }

    /// Returns the metadata logs that an operator has left in the data directory, also under a name such as `journal.log.bak`.
    async fn copies(&self, formers: &[PathBuf]) -> io::Result<Vec<PathBuf>> {
        let is_partition = |name: &str| {
            (name.rsplit_once('-')).is_some_and(|(topic, number)| {
                number.parse::<u32>().is_ok() && self.image.topics.contains_key(topic)
            })
        };
        let (mut found, mut pending) = (Vec::new(), vec![(PathBuf::new(), 0)]);
        while let Some((directory, depth)) = pending.pop() {
            let entries = match disk::list(&self.data.join(&directory)).await {
                // Such as `lost+found`.
                Err(_) if depth > 0 => continue,
                listed => listed?,
            };
            let is_own = directory == Path::new(FOLDER) || formers.contains(&directory);
            for disk::Entry { name, dir, .. } in entries {
                if dir && depth < MAX_DEPTH && !is_partition(&name) {
                    pending.push((directory.join(name), depth + 1));
                } else if !dir && name.contains(FILE) && !(is_own && name == FILE) {
                    found.push(directory.join(name));
                }
            }
        }
        Ok(found)
    }

    fn on_later(&mut self, folder: &str, metadata: Option<&Image>) {
        let configs = metadata.map(|other| self.image.differing_configs(other).join("; "));
        let configs = configs.as_deref().unwrap_or(UNKNOWN);
        let objects = metadata.map(|other| match other.cluster_id {
            Some(id) if self.image.may_lack_objects_of(other) => {
                format!("{id}/")
            }
            _ => String::new(),
        });
        let objects = objects.as_deref().unwrap_or(UNKNOWN);
        if self.findings.insert(line(folder, configs, objects)) {
            tracing::error!(
                event = "metadata_rolled_back",
                folder,
                configs,
                objects,
                "the cluster lacks later metadata, so retention and compaction are suspended; see docs/troubleshooting.md#suspended-retention-and-compaction"
            );
        }
    }
}

/// Returns as much of a report as a response can carry, and says so if that is not all.
fn summary<'a>(mut lines: impl Iterator<Item = &'a String>) -> Vec<Str> {
    let shorten = |line: &String| match line.trim_end() {
        line if line.len() <= MAX_LINE_BYTES => line.into(),
        line => format!(
            "{} (the file has more)",
            &line[..line.floor_char_boundary(MAX_LINE_BYTES)]
        )
        .into(),
    };
    let mut summary = Vec::from_iter(lines.by_ref().take(MAX_LINES).map(shorten));
    summary.extend(lines.next().map(|_| "(the file has more)".into()));
    summary
}

fn line(folder: &str, configs: &str, objects: &str) -> String {
    format!("folder={folder:?} configs={configs:?} objects={objects:?}\n")
}

/// Returns the lines of the report in a metadata directory.
pub(super) async fn read_report(directory: &Path) -> BTreeSet<String> {
    let bytes = disk::read_file(&report_in(directory))
        .await
        .unwrap_or_default();
    String::from_utf8_lossy(&bytes)
        .split_inclusive('\n')
        .map(String::from)
        .collect()
}

/// Returns the line for a config that a recovery has found in a later object.
pub(super) fn config_line(config: &str) -> String {
    line(UNKNOWN, config, "")
}

async fn add_to_report(data: &Path, mut lines: BTreeSet<String>) -> io::Result<()> {
    if !lines.is_empty() {
        lines.extend(read_report(&data.join(FOLDER)).await);
    }
    write_report(data, lines).await.map(drop)
}

/// Returns the files that it has written, which are none for no lines.
pub(super) async fn write_report(data: &Path, lines: BTreeSet<String>) -> io::Result<Vec<PathBuf>> {
    if lines.is_empty() {
        return Ok(Vec::new());
    }
    let (report, reported) = (data.join(LATER_METADATA), data.join(FOLDER).join(REPORTED));
    replace(&report, String::from_iter(lines).as_bytes()).await?;
    replace(&reported, &[]).await?;
    Ok(vec![report, reported])
}

fn report_in(directory: &Path) -> PathBuf {
    directory.join(Path::new(LATER_METADATA).file_name().unwrap_or_default())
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

/// Returns what this cluster has compared, and what earlier ones have compared and no longer reported.
async fn compared(data: &Path, formers: &[PathBuf]) -> io::Result<BTreeSet<String>> {
    let mut directories = vec![data.join(FOLDER)];
    for former in formers.iter().map(|path| data.join(path)) {
        if matches!(disk::exists(&report_in(&former)).await, Ok(false)) {
            directories.push(former);
        }
    }
    let mut lines = BTreeSet::new();
    for directory in directories {
        match disk::read_file(&directory.join(COMPARED)).await {
            Err(error)
                if error.kind() == io::ErrorKind::NotFound || !directory.ends_with(FOLDER) => {}
            bytes => lines.extend(String::from_utf8_lossy(&bytes?).lines().map(String::from)),
        }
    }
    Ok(lines)
}
