//! The empty files whose names say for which metadata a broker last opened or wrote a log.
//!
//! They are outside the metadata's directory, and a copy of an older data directory does not overwrite them. So they show if the
//! metadata is older than the logs, on all nodes, and the logs that it lacks are not those of deleted topics. The controller records
//! their index too, which shows if the whole directory is older than the metadata.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_core::MetaIndex;
use highwater_core::metadata::Image;
use tokio::sync::mpsc;

use crate::io::disk::{self, File, Open};
use crate::io::{clock, task};
use crate::runtime::Sender;

const PREFIX: &str = "highwater-bookmark.";

/// Follows the cluster's id in an [`Image::bookmark`]. A file's name has a dot in its place.
const SEPARATOR: &str = "/markers/";

/// The bookmark that `highwater recover` leaves.
const RECOVERED: &str = "recovered";

/// The time between two bookmarks for writes, per broker in the cluster. The controller thus records about one per second.
const INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct Request {
    bookmark: String,
    index: MetaIndex,
    /// How long after the previous bookmark it is due.
    interval: Duration,
}

#[derive(Debug, Default)]
pub(crate) struct Bookmark {
    data: PathBuf,
    /// What earlier processes have written, until it is checked.
    pub(super) earlier: Vec<String>,
    /// The metadata has failed the check.
    pub(crate) is_lacking: bool,
    /// Set once the metadata has passed the check. Otherwise the files stay as they are, for the next start.
    writer: Option<mpsc::UnboundedSender<Request>>,
    requested: Option<MetaIndex>,
    /// A log was written since the last request.
    pub(crate) has_writes: bool,
    /// The metadata that `highwater recover` has replaced, until it is checked.
    pub(crate) former_metadata: Vec<Image>,
    /// The recovered metadata is older than that.
    pub(crate) has_later_metadata: bool,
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

    /// Returns the metadata index at which the directory was last used.
    pub(crate) fn last_index(&self) -> Option<u64> {
        let index = |bookmark: &String| bookmark.split('.').nth(1)?.parse().ok();
        self.earlier.iter().filter_map(index).max()
    }

    pub(crate) fn is_recovered(&self) -> bool {
        self.earlier.iter().any(|bookmark| bookmark == RECOVERED)
    }

    /// Returns [`Self::last_index`], if the cluster has been recovered since.
    pub(crate) fn recovered_at(&self) -> Option<u64> {
        self.last_index().filter(|_| self.is_recovered())
    }

    /// Looks for the earlier bookmarks in metadata that is up to date. Unless that lacks one, new ones replace them from now on.
    /// Returns the files of the clusters that this one was recovered from, for [`super::unrecovered::watch`].
    pub(crate) fn check(&mut self, image: &Image, written: Sender<MetaIndex>) -> Vec<String> {
        let prefix = format!("{}{SEPARATOR}", image.cluster_id.unwrap_or_default());
        let (own, former): (Vec<_>, Vec<_>) =
            (self.earlier.drain(..)).partition(|bookmark| bookmark.starts_with(&prefix));
        self.is_lacking = own.iter().any(|bookmark| image.lacks_bookmark(bookmark));
        // Only at the first start, because the operator may have accepted the loss since.
        let former_metadata = std::mem::take(&mut self.former_metadata);
        self.has_later_metadata = own.is_empty()
            && former_metadata
                .iter()
                .any(|former| image.was_recovered_before(former));
        if !self.is_lacking {
            let (writer, queue) = mpsc::unbounded_channel();
            task::spawn(write(self.data.clone(), own, queue, written));
            self.writer = Some(writer);
            self.advance(image);
        }
        former.iter().map(|bookmark| file_name(bookmark)).collect()
    }

    /// Records the image's position, in the background.
    pub(crate) fn advance(&mut self, image: &Image) {
        self.request(image, Duration::ZERO);
    }

    /// Records the position after writes, once it has moved. The controller's record of the previous bookmark moves it.
    pub(crate) fn follow_writes(&mut self, image: &Image) {
        if self.has_writes && self.requested != Some(image.index) {
            self.has_writes = false;
            self.request(image, INTERVAL * image.brokers.len() as u32);
        }
    }

    fn request(&mut self, image: &Image, interval: Duration) {
        if let Some(writer) = &self.writer
            && let Some(bookmark) = image.bookmark()
        {
            let index = *self.requested.insert(image.index);
            let _ = writer.send(Request {
                bookmark,
                index,
                interval,
            });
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

async fn write(
    data: PathBuf,
    mut stored: Vec<String>,
    mut queue: mpsc::UnboundedReceiver<Request>,
    written: Sender<MetaIndex>,
) {
    let (mut previous, mut failed) = (clock::mono(), None);
    loop {
        let Some(mut latest) = (match failed.take() {
            None => queue.recv().await,
            retry => retry,
        }) else {
            return;
        };
        let mut due = previous + latest.interval;
        loop {
            tokio::select! {
                biased;
                later = queue.recv() => match later {
                    Some(later) => (due, latest) = (due.min(previous + later.interval), later),
                    None if due > clock::mono() => return,
                    None => break,
                },
                () = clock::sleep(due.saturating_sub(clock::mono())) => break,
            }
        }
        if stored.contains(&latest.bookmark) {
            continue;
        }
        let created = create(&data, &latest.bookmark).await;
        previous = clock::mono();
        // The earlier bookmarks stay valid meanwhile.
        if created.is_err() {
            failed = Some(Request {
                interval: INTERVAL,
                ..latest
            });
            continue;
        }
        let _ = written.send(latest.index);
        for earlier in std::mem::replace(&mut stored, vec![latest.bookmark]) {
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
