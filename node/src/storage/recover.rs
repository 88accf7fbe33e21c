//! Recovers a log's directory: finds what its files hold, truncates them, and makes all of it durable.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, ErrorKind, IoSlice};
use std::path::{Path, PathBuf};

use bytes::Bytes;
use highwater_core::finding::Finding;
use highwater_core::log::Segment;
use highwater_core::mutant;
use highwater_core::probe;
use highwater_core::recovery::{Recovered, Recovery, SegmentFile, Step};
use highwater_core::wire::Uuid;
use highwater_core::{Fault, Offset, SegmentId, TXN_INDEX};

use super::checkpoint::{FILE as CHECKPOINT, read_mark, remove_mark};
use super::journal::JournalId;
use super::parallel::in_parallel;
use super::{compact, offset_index, replace, rollback, rolling, start_file};
use crate::io::disk::{self, File, Open};
use crate::io::{entropy, task};

/// A folder that is ready.
#[derive(Debug)]
pub(crate) struct OpenedFolder {
    pub(crate) folder: PathBuf,
    pub(crate) recovered: Recovered,
    /// The log may have been rolled back, and the report of that could not be stored.
    pub(super) unstored_loss: Option<Box<Finding>>,
    /// A log has none of its own, but `cp` puts a copy there if its target exists.
    pub(super) subdirectories: Vec<String>,
}

impl OpenedFolder {
    pub(super) fn new(folder: PathBuf, recovered: Recovered) -> Self {
        Self {
            folder,
            recovered,
            unstored_loss: None,
            subdirectories: Vec::new(),
        }
    }
}

pub(super) type Opened = Result<OpenedFolder, Fault>;

/// Brings a log's files to the state that can be relied on, or to the last batch boundary at or below `cut`. Calls `on_fsync` between
/// the steps that wait for the disk.
pub(super) async fn recover(
    folder: PathBuf,
    cut: Option<Offset>,
    piece: u32,
    mut on_fsync: impl FnMut(),
) -> io::Result<Opened> {
    let entries = disk::list(&folder).await?;
    let (mut files, starts) = (segments_among(&entries), start_file::offsets(&entries));
    let checkpoint = match disk::read_file(&folder.join(CHECKPOINT)).await {
        Ok(bytes) => Some(bytes),
        Err(error) if error.kind() == ErrorKind::NotFound => None,
        Err(error) => return Err(error),
    };
    let start = starts.last().copied().filter(|_| checkpoint.is_none());
    let mark = read_mark(&folder).await?;
    let recovery = match cut {
        Some(cut) => Recovery::cut(files.clone(), checkpoint, cut),
        None => Recovery::new(files.clone(), checkpoint),
    };
    let mut recovery = recovery.noted(mark.max(start)).in_pieces(piece);
    let from = recovery.vouched_to();
    let mut recovered = loop {
        match recovery.step() {
            Step::Read {
                segment,
                position,
                len,
            } => {
                let file = File::open(&folder.join(segment.to_string()), Open::Read).await?;
                recovery.feed(&file.read_at(position, len).await?);
                // Files are read on the calling thread, which others need as well.
                task::yield_now().await;
            }
            Step::Refused(fault) => return Ok(Err(fault)),
            Step::Done(recovered) => break recovered,
        }
    };
    // Before the files: a crash in between must leave a checkpoint that is true of them.
    if let Some(checkpoint) = recovery.replaced_checkpoint() {
        replace(&folder.join(CHECKPOINT), &checkpoint).await?;
        on_fsync();
    }
    if let Some(start) = start {
        recovered.advance_start(start);
    }
    // A truncation may have lowered the offset.
    start_file::retain(&folder, &starts, start.map(|_| recovered.start)).await?;
    let end = recovered.segments.end();
    mutant!(MarkOutlivesItsBatch => end = cut.unwrap_or(end));
    if mark.is_some_and(|mark| mark > end) {
        remove_mark(&folder).await?;
    }
    if cut.is_some() {
        rollback::lower(&folder, end).await;
        // Also if there was nothing to replace or remove: an attempt before may have done that, and got no further.
        disk::sync_dir(&folder).await?;
        on_fsync();
    }
    let mut unstored_loss = None;
    if cut.is_none() {
        let last_base = files.iter().map(|file| file.id.base).max().unwrap_or(0);
        let kept = take_later_segments(&mut files, &recovered, &entries);
        if !kept.is_empty() {
            let stored = rollback::on_gap(&folder, end, last_base).await;
            unstored_loss = stored.err().map(Box::new);
        }
        quarantine_segments(&folder, &kept, end).await?;
    }
    // A truncation has fsynced the log through the descriptors that wrote it. A rewrite would need space on a copy-on-write file system.
    let rewrite_piece = cut.is_none().then_some(piece);
    settle(&folder, &files, &recovered, from, rewrite_piece).await?;
    rolling::unmark_all(&folder, &entries).await?;
    Ok(Ok(OpenedFolder {
        folder,
        recovered,
        unstored_loss,
        subdirectories: (entries.into_iter())
            .filter_map(|it| it.dir.then_some(it.name))
            .collect(),
    }))
}

/// Takes the segments that may have records beyond a gap after the log's end, so that [`settle`] does not delete them.
///
/// Segments that Kafka compacted have such gaps, and so has a backup that was copied over a later log. Those may be a user's only copy.
/// The gap of a power loss has only [marked](rolling) segments after it.
fn take_later_segments(
    files: &mut Vec<SegmentFile>,
    recovered: &Recovered,
    entries: &[disk::Entry],
) -> Vec<SegmentFile> {
    let end = recovered.segments.end();
    probe!(SegmentBehindGap if files.iter().any(|file| file.len > 0 && file.id.base > end));
    if (files.iter()).all(|file| file.id.base <= end || rolling::is_marked(entries, file.id.base)) {
        return Vec::new();
    }
    let named = BTreeSet::from_iter(recovered.segments.iter().map(Segment::id));
    // Compaction merges segments, so one that the checkpoint does not know can reach beyond the end.
    let is_later = |id: SegmentId| (id.base >= end || id.revision > 0) && !named.contains(&id);
    files
        .extract_if(.., |file| file.len > 0 && is_later(file.id))
        .collect()
}

async fn quarantine_segments(folder: &Path, files: &[SegmentFile], end: Offset) -> io::Result<()> {
    for file in files {
        let kept = folder.join(format!("gap.{}.{}", Uuid(entropy::bytes16()), file.id));
        disk::rename(&folder.join(file.id.to_string()), &kept).await?;
        tracing::warn!(
            event = "segment_behind_gap",
            file = %kept.display(),
            end,
            "segment follows a gap in the offsets, and was renamed; with flush=os a power loss can cause that"
        );
    }
    Ok(())
}

/// Empties a log. It begins where `checkpoint` does, where no record of it has been.
pub(super) async fn begin_anew(folder: PathBuf, checkpoint: Bytes) -> io::Result<Opened> {
    let entries = disk::list(&folder).await?;
    // It counts on no file: from now on none of them is looked at.
    replace(&folder.join(CHECKPOINT), &checkpoint).await?;
    start_file::retain(&folder, &start_file::offsets(&entries), None).await?;
    for file in segments_among(&entries) {
        disk::remove_file(&folder.join(file.id.to_string())).await?;
    }
    let recovered = Recovered::from_checkpoint(checkpoint).expect("it describes an empty log");
    remove_strays(&folder, &recovered).await?;
    rolling::unmark_all(&folder, &entries).await?;
    disk::sync_dir(&folder).await?;
    Ok(Ok(OpenedFolder::new(folder, recovered)))
}

pub(super) async fn segment_files(folder: &Path) -> io::Result<Vec<SegmentFile>> {
    Ok(segments_among(&disk::list(folder).await?))
}

fn segments_among(entries: &[disk::Entry]) -> Vec<SegmentFile> {
    let indexes = entries
        .iter()
        .filter(|entry| entry.name.ends_with(TXN_INDEX));
    let indexes: BTreeMap<&str, u64> = indexes.map(|entry| (&*entry.name, entry.len)).collect();
    let segment = |entry: &disk::Entry| {
        let id = SegmentId::from_file_name(&entry.name)?;
        let index = indexes.get(&*id.index_name());
        Some(SegmentFile {
            index_len: index.copied().unwrap_or(0),
            ..SegmentFile::new(id, entry.len)
        })
    };
    entries.iter().filter_map(segment).collect()
}

/// Removes what a crash has left of files that were being written, and indexes that the log does not count on.
/// Also removes the journal id, so that no replay overwrites what is appended from now on.
async fn remove_strays(folder: &Path, recovered: &Recovered) -> io::Result<()> {
    let of_transactions = recovered
        .transactions
        .all_indexed()
        .map(|piece| piece.segment.index_name());
    let with_file = recovered.segments.iter().filter(|it| it.has_index_file());
    let indexes = BTreeSet::from_iter(
        of_transactions.chain(with_file.map(|it| offset_index::file_name(it.id()))),
    );
    for disk::Entry { name, dir, .. } in disk::list(folder).await? {
        let is_index = name.ends_with(TXN_INDEX) || name.ends_with(offset_index::SUFFIX);
        let stale = is_index && !indexes.contains(&name);
        // A checkpoint that is being written is nobody else's.
        let of_segment = name.starts_with(|first: char| first.is_ascii_digit());
        let unfinished =
            name.ends_with(compact::UNFINISHED) || of_segment && name.ends_with(".new");
        let is_journal_id = JournalId::is_file_name(&name);
        mutant!(JournalIdOutlivesRecovery => is_journal_id = false);
        if !dir && (stale || unfinished || is_journal_id) {
            disk::remove_file(&folder.join(name)).await?;
        }
    }
    Ok(())
}

/// Brings the files to the state that was recovered: what lies above is cut off, what follows removed, and the rest
/// on stable storage. With `rewrite_piece`, what is not known to be durable is written once more, because a sync does nothing for
/// pages that an earlier sync failed on.
async fn settle(
    folder: &Path,
    files: &[SegmentFile],
    recovered: &Recovered,
    from: (SegmentId, u64),
    rewrite_piece: Option<u32>,
) -> io::Result<()> {
    let active = recovered.segments.active().id();
    let named: BTreeSet<SegmentId> = recovered.segments.iter().map(Segment::id).collect();
    // Records that were deleted or compacted: a crash may have come before their files went.
    let (later, gone): (Vec<&SegmentFile>, Vec<&SegmentFile>) = files
        .iter()
        .filter(|file| !named.contains(&file.id))
        .partition(|file| file.id > active);
    if !gone.is_empty() {
        probe!(RecoveryRemovesSegments);
        // So may the process's end, before the checkpoint was durable that does without them.
        disk::sync_dir(folder).await?;
    }
    // Of what lies above the last one goes first, so that a crash in between leaves no gap.
    for file in gone.iter().chain(later.iter().rev()) {
        disk::remove_file(&folder.join(file.id.to_string())).await?;
    }
    if !later.is_empty() {
        // After a power loss they could otherwise return behind a shortened segment, which looks like an old copy of the log.
        disk::sync_dir(folder).await?;
    }
    remove_strays(folder, recovered).await?;
    let mut works = Vec::new();
    for segment in recovered.segments.iter().filter(|it| it.id() >= from.0) {
        if let Some(file) = files.iter().find(|file| file.id == segment.id()) {
            let vouched = if file.id == from.0 { from.1 } else { 0 };
            let start = vouched.max(durable_bytes(segment, recovered.committed));
            let path = folder.join(file.id.to_string());
            works.push(settle_file(
                path,
                file.len,
                start,
                segment.size,
                rewrite_piece,
            ));
        }
    }
    in_parallel(works).await?;
    disk::sync_dir(folder).await
}

/// Returns how many of a segment's bytes are known to lie below `committed`, which is recorded only after their fsync.
fn durable_bytes(segment: &Segment, committed: Offset) -> u64 {
    if segment.end <= committed {
        return segment.size;
    }
    let below = segment
        .index()
        .take_while(|entry| entry.offset <= committed);
    below.last().map_or(0, |entry| entry.position)
}

async fn settle_file(
    path: PathBuf,
    len: u64,
    start: u64,
    end: u64,
    rewrite_piece: Option<u32>,
) -> io::Result<()> {
    let file = File::open(&path, Open::Write).await?;
    if len > end {
        file.set_len(end).await?;
    } else if len == end {
        // Frees the blocks that were allocated for a tail. A failure only wastes them.
        let _ = file.set_len(end).await;
    }
    mutant!(TailNotRewritten => rewrite_piece = None);
    if let Some(piece) = rewrite_piece {
        rewrite(&file, start, end, piece).await?;
    }
    file.sync().await
}

async fn rewrite(file: &File, from: u64, end: u64, piece: u32) -> io::Result<()> {
    let mut position = from;
    while position < end {
        let len = (end - position).min(u64::from(piece)) as usize;
        let bytes = file.read_at(position, len).await?;
        if bytes.is_empty() {
            return Err(ErrorKind::UnexpectedEof.into());
        }
        file.write_at(position, &[IoSlice::new(&bytes)]).await?;
        position += bytes.len() as u64;
        task::yield_now().await;
    }
    Ok(())
}
