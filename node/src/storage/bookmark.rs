//! The empty files whose names say for which metadata a broker last opened a log.
//!
//! They are outside the metadata's directory, and a copy of an older data directory does not overwrite them. So they show if the
//! metadata is older than the logs, on all nodes, and the logs that it lacks are not those of deleted topics.

use std::io;
use std::path::{Path, PathBuf};

use highwater_core::metadata::Image;
use tokio::sync::mpsc;

use crate::io::disk::{self, File, Open};
use crate::io::task;

const PREFIX: &str = "highwater-bookmark.";

/// Follows the cluster's id in an [`Image::bookmark`]. A file's name has a dot in its place.
const SEPARATOR: &str = "/markers/";

/// The bookmark that `highwater recover` leaves.
const RECOVERED: &str = "recovered";

#[derive(Debug, Default)]
pub(crate) struct Bookmark {
    data: PathBuf,
    /// What earlier processes have written, until it is checked.
    pub(super) earlier: Vec<String>,
    /// The metadata has failed the check.
    pub(crate) is_lacking: bool,
    /// Set once the metadata has passed the check. Otherwise the files stay as they are, for the next start.
    writer: Option<mpsc::UnboundedSender<String>>,
}

impl Bookmark {
    /// Finds the files. Their absence proves nothing.
    pub(crate) async fn read(data: &Path) -> Self {
        let entries = disk::list(data).await.unwrap_or_default();
        let names = entries.iter().filter_map(|it| it.name.strip_prefix(PREFIX));
        Self {
            data: data.to_path_buf(),
            earlier: names.map(|name| name.replacen('.', SEPARATOR, 1)).collect(),
            ..Self::default()
        }
    }

    /// Returns the metadata index at which the directory was last used, if the cluster has been recovered since.
    pub(crate) fn recovered_at(&self) -> Option<u64> {
        let index = |bookmark: &String| bookmark.split('.').nth(1)?.parse().ok();
        let latest = self.earlier.iter().filter_map(index).max();
        latest.filter(|_| self.earlier.iter().any(|bookmark| bookmark == RECOVERED))
    }

    /// Looks for the earlier bookmarks in metadata that is up to date. Unless that lacks one, new ones replace them from now on.
    /// Returns the files of the clusters that this one was recovered from, for [`super::unrecovered::watch`].
    pub(crate) fn check(&mut self, image: &Image) -> Vec<String> {
        let prefix = format!("{}{SEPARATOR}", image.cluster_id.unwrap_or_default());
        let (own, former): (Vec<_>, Vec<_>) =
            (self.earlier.drain(..)).partition(|bookmark| bookmark.starts_with(&prefix));
        self.is_lacking = own.iter().any(|bookmark| image.lacks_bookmark(bookmark));
        if !self.is_lacking {
            let (writer, queue) = mpsc::unbounded_channel();
            task::spawn(write(self.data.clone(), own, queue));
            self.writer = Some(writer);
            self.advance(image);
        }
        former.iter().map(|bookmark| file_name(bookmark)).collect()
    }

    /// Records the image's position, in the background.
    pub(crate) fn advance(&self, image: &Image) {
        if let Some(writer) = &self.writer
            && let Some(bookmark) = image.bookmark()
        {
            let _ = writer.send(bookmark);
        }
    }
}

/// Leaves a bookmark of no cluster, so that the next start counts as the first after a recovery. Release 0.3.0 has written none.
/// Returns its file's name.
pub(crate) async fn mark_recovered(data: &Path) -> io::Result<String> {
    create(data, RECOVERED).await?;
    Ok(file_name(RECOVERED))
}

fn file_name(bookmark: &str) -> String {
    format!("{PREFIX}{}", bookmark.replacen(SEPARATOR, ".", 1))
}

async fn write(data: PathBuf, mut stored: Vec<String>, mut queue: mpsc::UnboundedReceiver<String>) {
    while let Some(mut latest) = queue.recv().await {
        while let Ok(later) = queue.try_recv() {
            latest = later;
        }
        // After a failure the earlier bookmarks stay valid.
        if stored.contains(&latest) || create(&data, &latest).await.is_err() {
            continue;
        }
        for earlier in std::mem::replace(&mut stored, vec![latest]) {
            let _ = disk::remove_file(&data.join(file_name(&earlier))).await;
        }
    }
}

async fn create(data: &Path, bookmark: &str) -> io::Result<()> {
    let path = data.join(file_name(bookmark));
    let file = File::open_in_background(&path, Open::Create).await?;
    file.sync().await?;
    disk::sync_dir(data).await
}
