//! The file that names the metadata for which a broker last opened a log.
//!
//! It is outside the metadata's directory. So it shows if only that directory was restored from an old copy, on all nodes, and the logs
//! that the metadata lacks are not those of deleted topics.

use std::path::{Path, PathBuf};

use highwater_core::metadata::Image;
use highwater_core::records::crc;
use tokio::sync::mpsc;

use crate::io::{disk, task};
use crate::storage::replace;

/// It is written in the background, so it must not share the temporary file of the `highwater.*` files.
const FILE: &str = "highwater-bookmark";

#[derive(Debug, Default)]
pub(crate) struct Bookmark {
    path: PathBuf,
    /// What an earlier process has written, until it is checked.
    earlier: Option<String>,
    /// The metadata has failed the check.
    pub(crate) is_lacking: bool,
    /// Set once the metadata has passed the check. Otherwise the file stays as it is, for the next start.
    writer: Option<mpsc::UnboundedSender<String>>,
}

impl Bookmark {
    /// Reads the file. One that is missing or corrupt proves nothing.
    pub(crate) async fn read(data: &Path) -> Self {
        let path = data.join(FILE);
        let bytes = disk::read_file(&path).await.unwrap_or_default();
        let first = str::from_utf8(&bytes).unwrap_or_default().lines().next();
        Self {
            earlier: (first.filter(|line| format(line).as_bytes() == bytes)).map(str::to_owned),
            path,
            ..Self::default()
        }
    }

    /// Looks for the earlier bookmark in metadata that is up to date. Unless that lacks it, the file is written from now on.
    pub(crate) fn check(&mut self, image: &Image) {
        self.is_lacking =
            (self.earlier.take()).is_some_and(|earlier| image.lacks_bookmark(&earlier));
        if self.is_lacking {
            return;
        }
        let ((writer, mut queue), path) = (mpsc::unbounded_channel::<String>(), self.path.clone());
        task::spawn(async move {
            while let Some(mut latest) = queue.recv().await {
                while let Ok(later) = queue.try_recv() {
                    latest = later;
                }
                // After a failure the earlier bookmark stays valid.
                let _ = replace(&path, format(&latest).as_bytes()).await;
            }
        });
        self.writer = Some(writer);
        self.advance(image);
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

fn format(bookmark: &str) -> String {
    format!("{bookmark}\ncrc={:08x}\n", crc(bookmark.as_bytes()))
}
