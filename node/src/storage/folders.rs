//! The folders of logs: whose they are, and how they go. A folder's name is for one topic after the other; whose it is, a
//! file in it says, and nothing is done to a folder that is another's.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use highwater_core::mutant;
use highwater_core::wire::Uuid;
use tokio::sync::oneshot;

use super::checkpoint::read_mark;
use super::exhaustion::with_descriptors;
use super::overlay::{rename_directory, rename_or_remove};
use super::recover::segment_files;
use super::replace;
use crate::io::disk::{self, File, Open};
use crate::io::entropy;

/// Kafka's name for the file that says which topic a folder belongs to.
pub(super) const TOPIC_FILE: &str = "partition.metadata";

/// The folder with a file for each log that is here: a folder that is gone must not be taken for one that never was, or this
/// node would lead with nothing where it is known to have all.
pub(crate) const HELD: &str = "highwater.held";

/// The extension of such a file once a recovery has left its log out. The log is restored if it is still quarantined, but may be gone.
const UNRECOVERED: &str = "unrecovered";

/// The extension of such a file while its log is being deleted. It tells an interrupted deletion from a directory that was put back.
const DELETING: &str = "deleting";

/// Ends of the names of folders that are being removed, and that are set aside.
const DELETED: &str = "-delete";
pub(super) const STRAY: &str = "-stray";
pub(super) const DAMAGED: &str = "-damaged";
pub(super) const OVERRULED: &str = "-overruled";

/// Bytes that a file's name may have.
const NAME_LEN: usize = 255;

/// Work on folders: on those of one name one after the other, in the order in which it was asked for.
#[derive(Clone, Debug, Default)]
pub(super) struct Turns(Arc<Mutex<Last>>);

#[derive(Debug, Default)]
struct Last {
    count: u64,
    /// By folder with work: the turn that was given out last, and its end.
    of: BTreeMap<String, (u64, oneshot::Receiver<Infallible>)>,
}

/// A turn at a folder. It ends when this is dropped.
#[derive(Debug)]
pub(super) struct Turn {
    turns: Turns,
    folder: String,
    number: u64,
    before: Option<oneshot::Receiver<Infallible>>,
    _end: oneshot::Sender<Infallible>,
}

impl Turns {
    /// The next turn at a folder, after all that were given out before.
    pub(super) fn next(&self, folder: &str) -> Turn {
        let (end, ended) = oneshot::channel();
        let mut last = self.last();
        last.count += 1;
        let number = last.count;
        let before = last.of.insert(folder.to_owned(), (number, ended));
        Turn {
            turns: self.clone(),
            folder: folder.to_owned(),
            number,
            before: before.map(|(_, ended)| ended),
            _end: end,
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.last().of.is_empty()
    }

    fn last(&self) -> MutexGuard<'_, Last> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Turn {
    /// Waits until all turns before this one have ended.
    pub(super) async fn come(&mut self) {
        if let Some(before) = self.before.take() {
            let Err(_) = before.await;
        }
    }

    /// Returns true if a later turn waits for this one.
    pub(super) fn is_awaited(&self) -> bool {
        let last = self.turns.last();
        (last.of.get(&self.folder)).is_some_and(|(number, _)| *number != self.number)
    }
}

impl Drop for Turn {
    fn drop(&mut self) {
        let mut last = self.turns.last();
        if last.of.get(&self.folder).map(|(number, _)| *number) == Some(self.number) {
            last.of.remove(&self.folder);
        }
    }
}

/// Whose a folder is.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Owner {
    /// It is not there, or says nothing.
    Nobody,
    Topic(Uuid),
    /// What it says makes no sense.
    Unknown,
}

pub(super) async fn owner(folder: &Path) -> io::Result<Owner> {
    owner_for(folder, None).await
}

/// As [`owner`], but a directory of the topic that `claims` it must also be that of the partition in its name.
async fn owner_for(folder: &Path, claims: Option<Uuid>) -> io::Result<Owner> {
    let bytes = match disk::read_file(&folder.join(TOPIC_FILE)).await {
        Err(error) if error.kind() == ErrorKind::NotFound => return Ok(Owner::Nobody),
        read => read?,
    };
    let text = String::from_utf8_lossy(&bytes);
    let field = |key: &str| text.lines().find_map(|line| line.strip_prefix(key));
    let id = field("topic_id: ").and_then(Uuid::parse);
    let named = folder
        .file_name()
        .and_then(|name| partition_number(name.to_str()?));
    // Earlier releases wrote no number.
    let is_misnamed = id == claims
        && field("partition: ")
            .zip(named)
            .is_some_and(|(written, named)| written != named);
    Ok(id
        .filter(|_| !is_misnamed)
        .map_or(Owner::Unknown, Owner::Topic))
}

/// Returns the partition that a log's directory records. Earlier releases wrote none.
pub(super) async fn recorded_partition(directory: &Path) -> Option<i32> {
    let bytes = disk::read_file(&directory.join(TOPIC_FILE)).await.ok()?;
    let mut lines = str::from_utf8(&bytes).ok()?.lines();
    lines.find_map(|line| line.strip_prefix("partition: ")?.parse().ok())
}

/// Returns true if the node gives this name to a directory other than that of a log in use.
pub(super) fn is_own_name(name: &str) -> bool {
    [HELD, super::journal::DIRECTORY].contains(&name)
        || name.starts_with("__cluster_metadata-")
        || [DELETED, STRAY, DAMAGED, OVERRULED]
            .iter()
            .any(|end| name.ends_with(end))
}

pub(super) fn partition_number(name: &str) -> Option<&str> {
    name.rsplit('-')
        .next()
        .filter(|number| number.parse::<u32>().is_ok())
}

/// The file that says that the log of this folder is here.
pub(super) fn held(data: &Path, name: &str, topic_id: Uuid) -> PathBuf {
    let number = name.rsplit('-').next().unwrap_or_default();
    data.join(HELD).join(format!("{topic_id}-{number}"))
}

/// Notes that a log is here. A power cut may take the note, and the next start makes it anew.
async fn hold(data: &Path, name: &str, topic_id: Uuid) -> io::Result<()> {
    let held = held(data, name, topic_id);
    if !disk::exists(&held).await? {
        disk::create_dir_all(&data.join(HELD)).await?;
        File::open(&held, Open::Create).await?;
    }
    Ok(())
}

/// True if logs are noted to be here.
pub(crate) async fn holds_logs(data: &Path) -> io::Result<bool> {
    match disk::list(&data.join(HELD)).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(false),
        listed => Ok(!listed?.is_empty()),
    }
}

/// From now on the log may be missing.
async fn let_go(data: &Path, name: &str, topic_id: Uuid) -> io::Result<()> {
    match disk::remove_file(&held(data, name, topic_id)).await {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(()),
        Err(error) => Err(error),
        Ok(()) => {
            // Its commit point must not return for a new replica. That would only cause a false report.
            let _ = disk::sync_dir(&data.join(HELD)).await;
            Ok(())
        }
    }
}

/// Returns true if a topic's directory has segments although this node has released it, as when an operator has restored it from a backup.
pub(super) async fn is_put_back(data: &Path, name: &str, topic_id: Uuid) -> io::Result<bool> {
    let (directory, held) = (data.join(name), held(data, name, topic_id));
    Ok(!disk::exists(&held).await?
        && !disk::exists(&held.with_extension(DELETING)).await?
        && owner(&directory).await? == Owner::Topic(topic_id)
        && !segment_files(&directory).await?.is_empty())
}

/// Returns true if [`claim`] has nothing to do but to make the directory's name durable.
pub(super) async fn is_claimed(data: &Path, name: &str, topic_id: Uuid) -> io::Result<bool> {
    Ok(
        owner_for(&data.join(name), Some(topic_id)).await? == Owner::Topic(topic_id)
            && matches!(disk::exists(&held(data, name, topic_id)).await, Ok(true)),
    )
}

/// Returns true if a log's directory has nothing to recover. It needs no fsync either, because the log's first write has one.
pub(super) async fn is_unused(directory: &Path) -> io::Result<bool> {
    let entries = disk::list(directory).await?;
    Ok(entries
        .iter()
        .all(|entry| [TOPIC_FILE, super::assignment::FILE].contains(&&*entry.name)))
}

/// Makes sure that the folder exists and belongs to the topic; false if that cannot be told, or if it was there and is gone. One that
/// belongs to another topic is what a deletion left behind: it is set aside.
pub(super) async fn claim(data: &Path, name: &str, topic_id: Uuid) -> io::Result<bool> {
    let folder = data.join(name);
    let owner = owner_for(&folder, Some(topic_id)).await?;
    let is_mine = match owner {
        Owner::Topic(id) => {
            mutant!(ClaimAnyFolder => id = topic_id);
            id == topic_id
        }
        Owner::Nobody | Owner::Unknown => false,
    };
    if is_mine {
        // That it is found does not make its name durable: the attempt that made it may have got no further.
        disk::sync_dir(data).await?;
        if let Ok(false) = disk::exists(&held(data, name, topic_id)).await {
            disk::sync_dir(&folder).await?;
        }
        if let Err(error) = hold(data, name, topic_id).await {
            // It is here all the same, and a full disk is read from.
            tracing::warn!(event = "log_marker_write_failed", folder = name, %error, "failed to record that this log exists, so its loss would go undetected; will retry at the next start");
        }
        return Ok(true);
    }
    match owner {
        Owner::Topic(_) => {
            let aside = aside(data, name, STRAY);
            tracing::warn!(event = "foreign_directory_quarantined", folder = %folder.display(), aside = %aside.display(), "directory belongs to another topic id; quarantining it; see docs/troubleshooting.md#quarantined-copies");
            rename_directory(&folder, &aside).await?;
        }
        Owner::Unknown => {
            tracing::error!(event = "topic_id_file_corrupt", folder = %folder.display(), file = TOPIC_FILE, "the topic id file is corrupt, or names another partition; replica is offline; see docs/troubleshooting.md#failed-replicas");
            return Ok(false);
        }
        Owner::Nobody => {
            if disk::exists(&folder).await? && !segment_files(&folder).await?.is_empty() {
                tracing::error!(event = "topic_id_file_missing", folder = %folder.display(), missing = TOPIC_FILE, "the topic id file is missing; replica is offline; see docs/troubleshooting.md#failed-replicas");
                return Ok(false);
            }
        }
    }
    let note = held(data, name, topic_id);
    let was_created = disk::exists(&note).await?;
    mutant!(LostFolderIsNew => was_created = false);
    let unrecovered = note.with_extension(UNRECOVERED);
    if (was_created || disk::exists(&unrecovered).await?)
        && let Some(stray) = stray(data, name, topic_id).await?
    {
        rename_directory(&stray, &folder).await?;
        disk::sync_dir(data).await?;
        hold(data, name, topic_id).await?;
        tracing::warn!(event = "stray_directory_restored", folder = %folder.display(), was = %stray.display(), "restored a quarantined directory, because its topic is in the metadata again");
        return Ok(true);
    }
    if was_created {
        tracing::error!(
            event = "log_directory_missing",
            folder = %folder.display(),
            note = %note.display(),
            "the partition's directory is missing; replica is offline; see docs/troubleshooting.md#corrupt-replicas"
        );
        return Ok(false);
    }
    if !disk::exists(data).await? {
        // What was in it is gone, too: nobody may take what is made anew for all that there was.
        let text = format!("data directory {} is missing", data.display());
        return Err(io::Error::new(io::ErrorKind::NotFound, text));
    }
    disk::create_dir_all(&folder).await?;
    let number = partition_number(name).unwrap_or_default();
    let mine = format!("version: 0\ntopic_id: {topic_id}\npartition: {number}\n");
    replace(&folder.join(TOPIC_FILE), mine.as_bytes()).await?;
    disk::sync_dir(data).await?;
    hold(data, name, topic_id).await?;
    Ok(true)
}

/// Renames the folder if it is the topic's, so that its name is free, and so that a crash leaves no folder that looks like
/// a log. Returns what is to be removed then.
pub(super) async fn take_away(
    data: &Path,
    name: &str,
    topic_id: Uuid,
) -> io::Result<Option<PathBuf>> {
    let held = held(data, name, topic_id);
    let deleting = held.with_extension(DELETING);
    match disk::rename(&held, &deleting).await {
        Ok(()) => _ = disk::sync_dir(&data.join(HELD)).await,
        Err(error) if error.kind() == ErrorKind::NotFound => {}
        // A rename can need space, and a deletion must work on a full disk.
        Err(_) => let_go(data, name, topic_id).await?,
    }
    let gone = rename_for_deletion(data, name, topic_id).await?;
    match disk::remove_file(&deleting).await {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(gone),
    }
}

async fn rename_for_deletion(
    data: &Path,
    name: &str,
    topic_id: Uuid,
) -> io::Result<Option<PathBuf>> {
    let folder = data.join(name);
    let owner = owner(&folder).await?;
    mutant!(RemoveByName => owner = if owner == Owner::Nobody { owner } else { Owner::Topic(topic_id) });
    // A crash while the log was being created leaves a directory without an owner.
    let is_unfinished = owner == Owner::Nobody
        && disk::exists(&folder).await?
        && segment_files(&folder).await?.is_empty();
    if owner != Owner::Topic(topic_id) && !is_unfinished {
        return Ok(None);
    }
    let gone = aside(data, name, DELETED);
    let is_renamed = rename_or_remove(&folder, &gone).await?;
    with_descriptors(|| disk::sync_dir(data)).await?;
    Ok(is_renamed.then_some(gone))
}

/// Removes what was kept of a topic's damaged log: who deletes a topic wants its records gone.
pub(super) async fn remove_damaged(data: &Path, name: &str, topic_id: Uuid) -> io::Result<()> {
    let kept = data.join(with_end(name, DAMAGED));
    if owner(&kept).await? == Owner::Topic(topic_id) {
        discard(data, name, &kept).await?;
    }
    Ok(())
}

/// Deletes the directories of this name that a failed removal has renamed and left behind.
pub(super) async fn remove_renamed(data: &Path, name: &str) -> io::Result<()> {
    for entry in disk::list(data).await? {
        if is_aside(&entry.name, name, DELETED) {
            disk::sync_dir(data).await?;
            disk::remove_dir_all(&data.join(&entry.name)).await?;
        }
    }
    Ok(())
}

/// Removes a folder of the log of this name, so that a start finishes what a crash has left of it.
pub(super) async fn discard(data: &Path, name: &str, folder: &Path) -> io::Result<()> {
    let gone = aside(data, name, DELETED);
    if !rename_or_remove(folder, &gone).await? {
        return Ok(());
    }
    with_descriptors(|| disk::sync_dir(data)).await?;
    with_descriptors(|| disk::remove_dir_all(&gone)).await
}

/// Renames a folder that is of no use, durably, so that its name is free. One that is gone is free already.
///
/// What was overruled is whole, and nobody else may have all of it: it is kept for good. Of damaged ones one is kept of each name, for somebody
/// may want to look at it. If there is one from before, that stays which knew more to be committed: the log was fetched anew since, and may have
/// been damaged again before it had as much.
pub(super) async fn set_aside(
    data: &Path,
    name: &str,
    topic_id: Uuid,
    overruled: bool,
) -> io::Result<()> {
    // First, or a crash after the rename would look like a lost directory, which a sole replica cannot fetch again.
    let_go(data, name, topic_id).await?;
    let folder = data.join(name);
    let aside = if overruled {
        aside(data, name, OVERRULED)
    } else {
        data.join(with_end(name, DAMAGED))
    };
    if disk::exists(&folder).await? && disk::exists(&aside).await? {
        mutant!(DamagedOnce => return Err(io::Error::other("a quarantined copy already exists")));
        let is_same = owner(&aside).await.ok() == Some(Owner::Topic(topic_id));
        let known = async |folder: &Path| read_mark(folder).await.unwrap_or_default();
        let had_more = is_same && known(&aside).await > known(&folder).await;
        let (better, worse) = if had_more {
            (&aside, &folder)
        } else {
            (&folder, &aside)
        };
        // After a rollback the two can be of different histories, and either can have the only copy of records.
        // An I/O error leaves that unknown, so both stay.
        if is_same
            && super::quarantined::have_diverged(better, worse)
                .await
                .unwrap_or(true)
        {
            rename_directory(worse, &self::aside(data, name, OVERRULED)).await?;
            disk::sync_dir(data).await?;
        } else {
            discard(data, name, worse).await?;
        }
    }
    if disk::exists(&folder).await? {
        rename_directory(&folder, &aside).await?;
        disk::sync_dir(data).await?;
        tracing::warn!(event = "log_quarantined", aside = %aside.display(), "quarantined the directory of a failed replica; see docs/troubleshooting.md#quarantined-copies");
    }
    Ok(())
}

/// Sets a folder aside whose topic was deleted while this node was away, if it is a log's. Nothing is removed: it may be the metadata that is
/// gone, or that was brought back from an old copy. So the note that it was here stays, and it is taken back if the topic is there again.
pub(super) async fn set_stray_aside(data: &Path, name: &str) -> io::Result<()> {
    if partition_number(name).is_none() {
        // It is aside already.
        return Ok(());
    }
    let folder = data.join(name);
    let Owner::Topic(_) = with_descriptors(|| owner(&folder)).await? else {
        return Ok(());
    };
    let aside = aside(data, name, STRAY);
    rename_directory(&folder, &aside).await?;
    with_descriptors(|| disk::sync_dir(data)).await?;
    tracing::warn!(event = "stray_directory_quarantined", aside = %aside.display(), "the metadata has no replica for this directory; quarantined it; see docs/troubleshooting.md#quarantined-copies");
    Ok(())
}

/// Lets a log that is about to be quarantined after a recovery start empty, if an operator removes it and adds its partition again.
pub(super) async fn mark_unrecovered(data: &Path, name: &str) -> io::Result<()> {
    if let Owner::Topic(topic_id) = owner(&data.join(name)).await? {
        let note = held(data, name, topic_id);
        disk::rename(&note, &note.with_extension(UNRECOVERED)).await?;
    }
    Ok(())
}

/// The log of this topic that was set aside when there was no such topic.
async fn stray(data: &Path, name: &str, topic_id: Uuid) -> io::Result<Option<PathBuf>> {
    for entry in disk::list(data).await? {
        let folder = data.join(&entry.name);
        if is_aside(&entry.name, name, STRAY) && owner(&folder).await? == Owner::Topic(topic_id) {
            return Ok(Some(folder));
        }
    }
    Ok(None)
}

/// Where a folder goes that is no log any more, as Kafka names it: no two names are alike.
fn aside(data: &Path, name: &str, end: &str) -> PathBuf {
    let end = format!(".{}{end}", Uuid(entropy::bytes16()));
    data.join(with_end(name, &end))
}

/// Returns true if [`aside`] can have made `entry` from this name and suffix.
fn is_aside(entry: &str, name: &str, suffix: &str) -> bool {
    let end = entry.rfind('.').map(|at| &entry[at..]);
    end.is_some_and(|end| end.ends_with(suffix) && with_end(name, end) == entry)
}

/// The name of a log's folder with something behind it. If that is too long for a file, the topic's name is shortened (KAFKA-4893), and the
/// partition's number stays.
pub(super) fn with_end(name: &str, end: &str) -> String {
    let (topic, number) = name.split_at(name.rfind('-').unwrap_or(name.len()));
    let room = NAME_LEN.saturating_sub(number.len() + end.len());
    let kept = topic.floor_char_boundary(room);
    format!("{}{number}{end}", &topic[..kept])
}

#[cfg(test)]
mod tests {
    use super::{DAMAGED, NAME_LEN, Turns, with_end};

    #[test]
    fn a_name_that_is_shortened_keeps_the_partitions_number() {
        assert_eq!(with_end("a-b-7", DAMAGED), "a-b-7-damaged");
        let long = with_end(&format!("{}-12", "t".repeat(249)), DAMAGED);
        assert_eq!(long.len(), NAME_LEN);
        assert!(long.ends_with("t-12-damaged"), "{long}");
    }

    #[test]
    fn a_turn_that_ends_takes_no_later_one_with_it() {
        let turns = Turns::default();
        let [first, second] = [(); 2].map(|()| turns.next("a"));
        drop(first);
        let third = turns.next("a");
        assert!(third.before.is_some(), "the second has not ended");
        drop((second, third));
        assert!(turns.next("a").before.is_none());
    }
}
