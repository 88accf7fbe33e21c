//! Draws what happens to the disk of a stopped node. Any file can be hit.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use highwater_core::SegmentId;
use highwater_core::records::{HEADER_LEN, Header, PREFIX_LEN, check_stored};
use highwater_core::recovery::{Recovery, SegmentFile};
use highwater_io_sim::fault;
use madsim::task::NodeId;

use crate::events;
use crate::inside::deletions;
use crate::library::cluster::DATA;
use crate::library::draw;

const CHECKPOINT: &str = "highwater.checkpoint";

/// The position of the lowest byte of the leader epoch in a batch.
const EPOCH_LOW_BYTE: u64 = 15;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Damage {
    /// The bits of a mask flip in the byte at a position.
    Flip(PathBuf, u64, u8),
    Truncate(PathBuf, u64),
    /// A file or a directory is gone.
    Delete(PathBuf),
    /// The node gets an empty disk.
    Replace,
}

impl Damage {
    /// Returns `None` if the disk is empty. `forget_percent` is the chance that the node loses its Raft state.
    pub(super) fn draw(node: NodeId, forget_percent: u64) -> Option<Self> {
        if draw::percent(forget_percent) {
            return Some(draw::pick(&[
                Self::Replace,
                Self::Replace,
                Self::Delete(raft_journal()),
            ]));
        }
        if draw::percent(20) {
            return Self::shift_last_epoch(node);
        }
        // The kind comes first, so that the many segments do not hide the single files.
        let mut kinds: BTreeMap<_, Vec<_>> = BTreeMap::new();
        let wants_segment = draw::percent(60);
        for (path, len) in fault::files(node) {
            if !wants_segment || segment_of(&path).is_some() {
                let kind = if wants_segment {
                    path.parent().map(Path::as_os_str)
                } else {
                    path.extension().filter(|_| len > 0)
                };
                kinds
                    .entry((log_directory(&path).is_some(), kind.map(ToOwned::to_owned)))
                    .or_default()
                    .push((path, len));
            }
        }
        let files = kinds
            .values()
            .nth(draw::below(kinds.len() as u64) as usize)?;
        let (file, len) = if draw::percent(40) {
            files.iter().max()?.clone()
        } else {
            draw::pick(files)
        };
        Some(match draw::below(10) {
            _ if len == 0 => Self::Delete(file),
            0 => Self::Delete(file),
            1 => Self::Delete(log_directory(&file).unwrap_or(file)),
            2..4 => Self::Truncate(file, draw::below(len)),
            4..8 if segment_of(&file).is_some() => Self::flip_unprotected(node, file)?,
            _ => Self::Flip(file, draw::below(len), 1 << draw::below(8)),
        })
    }

    /// Flips a bit in the part of a batch that its CRC does not cover.
    fn flip_unprotected(node: NodeId, file: PathBuf) -> Option<Self> {
        let batches = batches(node, &file);
        let (position, _) = batches.get(draw::below(batches.len() as u64) as usize)?;
        let (byte, bits) = draw::pick(&[(EPOCH_LOW_BYTE, 2), (draw::below(PREFIX_LEN as u64), 8)]);
        Some(Self::Flip(file, position + byte, 1 << draw::below(bits)))
    }

    /// Gives the last batch of a log a neighbouring leader epoch, which no later batch contradicts.
    fn shift_last_epoch(node: NodeId) -> Option<Self> {
        let tails = last_segments(node);
        let (file, _) = tails.get(draw::below(tails.len() as u64) as usize)?;
        let (position, header) = batches(node, file).pop()?;
        let epoch = header.leader_epoch as u8;
        Some(Self::Flip(
            file.clone(),
            position + EPOCH_LOW_BYTE,
            epoch ^ epoch.wrapping_add_signed(draw::pick(&[1, 1, -1])),
        ))
    }

    pub(super) fn loses_raft_state(&self) -> bool {
        *self == Self::Replace || *self == Self::Delete(raft_journal())
    }

    pub(super) fn path(&self) -> Option<&Path> {
        match self {
            Self::Flip(path, ..) | Self::Truncate(path, _) | Self::Delete(path) => Some(path),
            Self::Replace => None,
        }
    }

    /// Returns each segment with a corrupt byte that recovery does not read, and its bytes up to there. Call it after [`Self::apply`].
    pub(super) fn latent(&self, node: NodeId, unreplayed: &[PathBuf]) -> Vec<(PathBuf, Bytes)> {
        let files = fault::files(node);
        let corrupt = match self {
            Self::Flip(path, position, _) if unreplayed.is_empty() => {
                vec![(path.clone(), *position)]
            }
            // A checkpoint may cover bytes that only the journal had.
            _ => (files.iter().map(|(path, _)| path))
                .filter(|path| {
                    unreplayed
                        .iter()
                        .any(|directory| path.starts_with(directory))
                })
                .filter_map(|path| Some((path.clone(), end_of_bad_batch(node, path)?)))
                .collect(),
        };
        let latent = |(path, position): (PathBuf, u64)| {
            let mut files = files.clone();
            files.retain(|(other, _)| other.parent() == path.parent());
            let start = (segment_of(&path)?, position);
            let is_latent = start < resumes_at(node, path.parent()?, &files);
            let bytes = fault::content(node, &path).ok().filter(|_| is_latent)?;
            Some((path, bytes.slice(..=position as usize)))
        };
        corrupt.into_iter().filter_map(latent).collect()
    }

    /// Returns the directories of the logs that the write-ahead journal may no longer restore. Call it before [`Self::apply`].
    pub(super) fn unreplayed_directories(&self, node: NodeId) -> Vec<PathBuf> {
        let Some(path) = self.path() else {
            return Vec::new();
        };
        if path.extension().is_none_or(|extension| extension != "wal") {
            let is_id = path.to_string_lossy().contains("/highwater.journal-id.");
            return Vec::from_iter(log_directory(path).filter(|_| is_id));
        }
        // Each entry has the name of its log's directory.
        let journal = fault::content(node, path).unwrap_or_default();
        let is_named = |directory: &PathBuf| {
            let name = directory.file_name().unwrap_or_default().as_encoded_bytes();
            journal.windows(name.len()).any(|bytes| bytes == name)
        };
        let directories = last_segments(node)
            .into_iter()
            .filter_map(|(file, _)| log_directory(&file));
        directories.filter(is_named).collect()
    }

    pub(super) fn apply(&self, node: NodeId) {
        if self.loses_raft_state() {
            events::on_disk_replaced(node);
        }
        for directory in self.unreplayed_directories(node) {
            events::on_journal_damaged(node, &directory);
        }
        let has_log_start = |path: &&Path| {
            path.ends_with(CHECKPOINT) || path.to_string_lossy().contains("/highwater.start.")
        };
        if let Some(path) = self.path().filter(has_log_start)
            && let Some((topic, number)) = partition_of(path)
        {
            deletions::on_checkpoint_lost(&topic.into(), number);
        }
        let applied = match self {
            Self::Flip(path, position, mask) => fault::flip_bits(node, path, *position, *mask),
            Self::Truncate(path, len) => fault::shorten(node, path, *len),
            Self::Delete(path) => fault::lose(node, path),
            Self::Replace => return fault::wipe(node),
        };
        applied.expect("the file was just listed");
    }
}

fn raft_journal() -> PathBuf {
    Path::new(DATA).join("__cluster_metadata-0/journal.log")
}

/// Returns the position and the header of each batch in a segment.
fn batches(node: NodeId, file: &Path) -> Vec<(u64, Header)> {
    let (bytes, mut batches, mut next) = (
        fault::content(node, file).unwrap_or_default(),
        Vec::new(),
        0,
    );
    while let Some(header) = bytes.get(next..).and_then(Header::parse) {
        batches.push((next as u64, header));
        next += header.len as usize;
    }
    batches
}

/// Returns the position of the last byte of a segment's first batch that is not intact, if it has one.
fn end_of_bad_batch(node: NodeId, file: &Path) -> Option<u64> {
    let bytes = segment_of(file).and_then(|_| fault::content(node, file).ok())?;
    let mut next = 0;
    while let Some(batch) = check_stored(&bytes.slice(next..)) {
        next += batch.len() as usize;
    }
    let len = Header::parse(&bytes[next..]).map_or(HEADER_LEN, |header| header.len as usize);
    (next < bytes.len()).then(|| (next + len).min(bytes.len()) as u64 - 1)
}

/// Returns the last segment that is not empty of each log, with its length.
pub(super) fn last_segments(node: NodeId) -> Vec<(PathBuf, u64)> {
    let mut files = fault::files(node);
    files.retain(|(path, len)| segment_of(path).is_some() && *len > 0);
    files.sort_by(|a, b| b.cmp(a));
    files.dedup_by_key(|(path, _)| log_directory(path));
    files
}

/// Returns the topic and the number of the partition that a file belongs to.
fn partition_of(path: &Path) -> Option<(&str, i32)> {
    let directory = path.parent()?.strip_prefix(DATA).ok()?;
    let (topic, number) = directory.to_str()?.rsplit_once('-')?;
    (topic != "__cluster_metadata").then_some((topic, number.parse().ok()?))
}

/// Returns the directory of the partition that a file belongs to.
pub(super) fn log_directory(path: &Path) -> Option<PathBuf> {
    partition_of(path)?;
    path.parent().map(Path::to_owned)
}

fn segment_of(path: &Path) -> Option<SegmentId> {
    log_directory(path)?;
    SegmentId::from_file_name(path.file_name()?.to_str()?)
}

/// Where recovery begins to read.
fn resumes_at(node: NodeId, directory: &Path, files: &[(PathBuf, u64)]) -> (SegmentId, u64) {
    let checkpoint: Option<Bytes> = fault::content(node, &directory.join(CHECKPOINT)).ok();
    let segments = files.iter().filter_map(|(path, len)| {
        let mut file = SegmentFile::new(segment_of(path)?, *len);
        // Without its transaction indexes, recovery would read the whole log.
        let index = directory.join(file.id.index_name());
        file.index_len = files
            .iter()
            .find(|(path, _)| *path == index)
            .map_or(0, |(_, len)| *len);
        Some(file)
    });
    let found = Vec::from_iter(segments);
    // After a power loss, the checkpoint may fit the last segment only once the journal has restored its end.
    let mut replayed = found.clone();
    if let Some(last) = replayed.iter_mut().max_by_key(|file| file.id) {
        last.len = u32::MAX.into();
    }
    let resumes_at = |files| Recovery::new(files, checkpoint.clone()).resumes_at();
    resumes_at(found).max(resumes_at(replayed))
}
