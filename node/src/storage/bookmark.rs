//! The empty files whose names say for which metadata a broker last opened or wrote a log.
//!
//! They are outside the metadata's directory, and a copy of an older data directory does not overwrite them. So they show if the
//! metadata is older than the logs, on all nodes, and the logs that it lacks are not those of deleted topics. The controller records
//! their index too, which shows if the whole directory is older than the metadata.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use highwater_core::metadata::Image;
use highwater_core::{BrokerId, Event, MetaIndex, Node};
use tokio::sync::mpsc;

use super::Storage;
use crate::io::disk::{self, File, Open};
use crate::io::{clock, task};
use crate::runtime::Sender;

const PREFIX: &str = "highwater-bookmark.";

/// Contains the latest bookmark. A copy over the directory leaves the later empty files, but overwrites this one.
const POSITION: &str = "highwater-position";

/// Says that the broker has run on another directory, until all its replicas are in their ISRs again. The metadata shows that only until
/// the next bookmark.
const PUT_BACK: &str = "highwater-put-back";

/// Follows the cluster's id in an [`Image::bookmark`]. A file's name has a dot in its place.
const SEPARATOR: &str = "/markers/";

/// The bookmark that `highwater recover` leaves.
pub(crate) const RECOVERED: &str = Image::RECOVERED_BOOKMARK;

/// The time between two bookmarks for writes, per broker in the cluster. The controller thus records about one per second.
const INTERVAL: Duration = Duration::from_secs(1);

#[derive(Debug)]
struct Request {
    bookmark: String,
    index: MetaIndex,
    /// How long after the previous bookmark it is due.
    interval: Duration,
    is_put_back: bool,
}

#[derive(Debug, Default)]
pub(crate) struct Bookmark {
    data: PathBuf,
    /// What earlier processes have written, until it is checked.
    pub(crate) earlier: Vec<String>,
    position: String,
    /// The metadata has failed the check.
    pub(crate) is_lacking: bool,
    /// Set once the metadata has passed the check. Otherwise the files stay as they are, for the next start.
    writer: Option<mpsc::UnboundedSender<Request>>,
    requested: Option<MetaIndex>,
    /// A log was written since the last request.
    pub(crate) has_writes: bool,
    /// The directory has [`PUT_BACK`], or gets it with its next bookmark.
    pub(crate) is_put_back: bool,
    /// When the replicas are next checked for that, which visits every partition.
    replica_check_due: Duration,
}

impl Bookmark {
    /// Finds the files. Their absence proves nothing.
    pub(crate) async fn read(data: &Path) -> Self {
        let entries = disk::list(data).await.unwrap_or_default();
        let names = entries.iter().filter_map(|it| it.name.strip_prefix(PREFIX));
        let position = disk::read_file(&data.join(POSITION))
            .await
            .unwrap_or_default();
        Self {
            position: String::from_utf8_lossy(&position).into_owned(),
            data: data.to_path_buf(),
            is_put_back: entries.iter().any(|it| it.name == PUT_BACK),
            earlier: names.map(|name| name.replacen('.', SEPARATOR, 1)).collect(),
            ..Self::default()
        }
    }

    /// Returns the metadata index at which the directory was last used, if the cluster has been recovered since.
    pub(crate) fn recovered_at(&self) -> Option<u64> {
        let latest = self.earlier.iter().filter_map(|it| index(it)).max();
        latest.filter(|_| self.earlier.iter().any(|bookmark| bookmark == RECOVERED))
    }

    /// Returns true for a bookmark after [`POSITION`]. Either a crash has interrupted its creation, or the other files went back.
    fn is_ahead(&self, bookmark: &str) -> bool {
        let [own, other] = [&self.position, bookmark].map(|it| it.split(SEPARATOR).next());
        self.earlier.contains(&self.position)
            && own == other
            && index(bookmark) > index(&self.position)
    }

    /// Returns the bookmarks that the directory's other files are known to have reached.
    pub(crate) fn reached(&self) -> Vec<String> {
        // A copy may have left out empty files.
        if self.earlier.iter().all(|it| index(it).is_none()) && index(&self.position).is_some() {
            return self
                .earlier
                .iter()
                .chain([&self.position])
                .cloned()
                .collect();
        }
        self.earlier
            .iter()
            .filter(|it| !self.is_ahead(it))
            .cloned()
            .collect()
    }

    /// Returns true if the directory has a bookmark that neither its other files nor its metadata have reached.
    pub(crate) fn is_overwritten(&self, image: &Image) -> bool {
        self.earlier
            .iter()
            .any(|it| self.is_ahead(it) && image.lacks_bookmark(it))
    }

    /// Returns true if another copy of this directory has a later bookmark.
    pub(crate) fn is_behind(&self, other: &Self) -> bool {
        self.is_ahead(&other.position)
    }

    pub(crate) async fn copy_to(&self, directory: &Path) -> io::Result<()> {
        for bookmark in self.reached() {
            create(directory, &bookmark).await?;
        }
        Ok(())
    }

    /// Looks for the earlier bookmarks in metadata that is up to date. Unless that lacks one, new ones replace them from now on.
    /// Returns the files of the clusters that this one was recovered from, for [`super::unrecovered::watch`].
    pub(crate) fn check(&mut self, node: &Node, written: Sender<Event>) -> Vec<String> {
        let (image, is_marked) = (node.image(), self.is_put_back);
        self.is_put_back = node.was_put_back();
        let prefix = format!("{}{SEPARATOR}", image.cluster_id.unwrap_or_default());
        let (own, former): (Vec<_>, Vec<_>) =
            (self.earlier.drain(..)).partition(|bookmark| bookmark.starts_with(&prefix));
        self.is_lacking = image.lacks_any_bookmark(&own);
        if !self.is_lacking {
            let (writer, queue) = mpsc::unbounded_channel();
            task::spawn(write(self.data.clone(), own, is_marked, queue, written));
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

    /// Removes [`PUT_BACK`] once every replica has been compared with its leader or the remote log, and the results are on disk.
    pub(crate) fn follow_replicas(&mut self, node: &Node, me: BrokerId, storage: &Storage) {
        if !self.is_put_back || self.writer.is_none() || clock::mono() < self.replica_check_due {
            return;
        }
        self.replica_check_due = clock::mono() + INTERVAL;
        let image = node.image();
        let mut placed = image.topics.values().flat_map(|topic| &topic.partitions);
        if placed
            .all(|it| !it.replicas.contains(&me) || it.leader.is_some() && it.isr.contains(&me))
            && node.partitions().all(|it| it.role().epoch().is_some())
            && !storage.has_segments_to_keep()
            && storage.opener.is_idle()
        {
            self.is_put_back = false;
            self.advance(image);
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
                is_put_back: self.is_put_back,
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

fn index(bookmark: &str) -> Option<u64> {
    bookmark.split('.').nth(1)?.parse().ok()
}

fn file_name(bookmark: &str) -> String {
    format!("{PREFIX}{}", bookmark.replacen(SEPARATOR, ".", 1))
}

async fn write(
    data: PathBuf,
    mut stored: Vec<String>,
    mut is_marked: bool,
    mut queue: mpsc::UnboundedReceiver<Request>,
    written: Sender<Event>,
) {
    let (mut previous, mut failed, mut complete) = (clock::mono(), None, None);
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
        if is_marked && !latest.is_put_back {
            is_marked = disk::remove_file(&data.join(PUT_BACK)).await.is_err();
        }
        if complete == Some(latest.index) {
            continue;
        }
        // A failed attempt can leave its file too.
        stored.retain(|earlier| *earlier != latest.bookmark);
        stored.push(latest.bookmark.clone());
        let created = async {
            if latest.is_put_back {
                is_marked = true;
                create_empty(&data, PUT_BACK).await?;
            }
            create(&data, &latest.bookmark).await?;
            super::replace(&data.join(POSITION), latest.bookmark.as_bytes()).await
        }
        .await;
        previous = clock::mono();
        // The earlier bookmarks stay valid meanwhile.
        if created.is_err() {
            failed = Some(Request {
                interval: INTERVAL,
                ..latest
            });
            continue;
        }
        let _ = written.send(Event::Bookmarked(latest.index));
        complete = Some(latest.index);
        for earlier in stored.drain(..stored.len() - 1) {
            let _ = disk::remove_file(&data.join(file_name(&earlier))).await;
        }
    }
}

async fn create(data: &Path, bookmark: &str) -> io::Result<()> {
    create_empty(data, &file_name(bookmark)).await
}

async fn create_empty(data: &Path, name: &str) -> io::Result<()> {
    let file = File::open_in_background(&data.join(name), Open::Create).await?;
    file.sync().await?;
    disk::sync_dir(data).await
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bookmark_after_the_position_file_is_not_reached() {
        let earlier = Vec::from(
            [
                "a/markers/history.4.1.4",
                "b/markers/history.9.1.9",
                "a/markers/history.8.1.8",
            ]
            .map(String::from),
        );
        let incomplete = Bookmark {
            position: earlier[0].clone(),
            ..Bookmark::default()
        };
        assert_eq!(incomplete.reached(), earlier[..1]);
        for (position, count) in [
            (&*earlier[0], 2),
            (&earlier[2], 3),
            ("a/markers/history.1.corrupt", 3),
        ] {
            let bookmark = Bookmark {
                earlier: earlier.clone(),
                position: position.into(),
                ..Bookmark::default()
            };
            assert_eq!(bookmark.reached(), earlier[..count]);
        }
    }
}
