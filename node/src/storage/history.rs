//! Detects a log that was written under metadata that the cluster lacks, as after a restore that has kept one partition's directory.
//!
//! Both histories use the same offsets and leader epochs, and can even have equal batches. So each log has a
//! [bookmark](Image::bookmark) of the last process that has committed records to it.

use std::io::IoSlice;
use std::path::Path;
use std::sync::{Arc, OnceLock};

use highwater_core::finding::{Cause, Finding};
use highwater_core::metadata::Image;
use highwater_core::records::crc;

use super::findings::{loss, try_store_loss};
use crate::io::disk::{self, File, Open};

const FILE: &str = "highwater.bookmark";

/// The metadata's history when this process opened its first log.
#[derive(Clone, Debug, Default)]
pub(crate) struct History(Arc<OnceLock<Option<Known>>>);

#[derive(Debug)]
struct Known {
    image: Image,
    /// The data directory's bookmarks that a recovery has left out. The report of later metadata covers those clusters' logs.
    left_out: Vec<String>,
}

impl History {
    /// Only the first call counts. If the metadata lacks one of the data directory's `bookmarks`, the whole node has its own report.
    pub(crate) fn begin(&self, image: &Image, bookmarks: &[String]) {
        self.0.get_or_init(|| {
            let is_current = !image.lacks_any_bookmark(bookmarks);
            let left_out = bookmarks.iter().filter(|it| image.has_never_passed(it));
            is_current.then(|| Known {
                image: image.history(),
                left_out: left_out.cloned().collect(),
            })
        });
    }

    fn known(&self) -> Option<&Known> {
        self.0.get()?.as_ref()
    }

    /// Writes a log's bookmark without an fsync, because a missing, earlier or incomplete one causes no false report.
    pub(super) async fn record(&self, directory: &Path) {
        if let Some(bookmark) = self.known().and_then(|it| it.image.bookmark())
            && let Ok(file) = File::open(&directory.join(FILE), Open::Create).await
        {
            let _ = file
                .write_at(0, &[IoSlice::new(line(&bookmark).as_bytes())])
                .await;
        }
    }

    /// Reports a log of another history, once. Returns the loss if it could not be stored.
    pub(super) async fn check(&self, data: &Path, folder: &str) -> Result<(), Finding> {
        let directory = data.join(folder);
        let found = self.known().zip(read(&directory).await);
        let Some((known, bookmark)) = found.filter(|(known, it)| known.image.has_never_passed(it))
        else {
            return Ok(());
        };
        let is_of_cluster = |other: &String| other.split('/').next() == bookmark.split('/').next();
        if known.image.is_foreign_bookmark(&bookmark) && !known.left_out.iter().any(is_of_cluster) {
            tracing::error!(
                event = "log_history_unknown",
                folder,
                "the log was written under metadata that the cluster lacks, so its replicas may differ; see docs/troubleshooting.md#unrecovered-replicas"
            );
            try_store_loss(data, loss(folder, Cause::OtherHistory)).await?;
        }
        self.record(&directory).await;
        Ok(())
    }
}

/// Returns the bookmark in a log's directory.
pub(super) async fn read(directory: &Path) -> Option<String> {
    parse(&disk::read_file(&directory.join(FILE)).await.ok()?).map(String::from)
}

fn line(bookmark: &str) -> String {
    format!("{bookmark} {:08x}\n", crc(bookmark.as_bytes()))
}

/// The rest of a longer, earlier line may follow.
fn parse(bytes: &[u8]) -> Option<&str> {
    let text = str::from_utf8(bytes).ok()?;
    let (bookmark, _) = text.split_once(' ')?;
    text.starts_with(&line(bookmark)).then_some(bookmark)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_intact_bookmark_counts() {
        let text = line("a/markers/history.4.1.4") + "rest\n";
        assert_eq!(parse(text.as_bytes()), Some("a/markers/history.4.1.4"));
        assert_eq!(parse(text.replace(".1.", ".3.").as_bytes()), None);
    }
}
