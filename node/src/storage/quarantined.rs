//! Reads a quarantined directory: its size, its cause, and the records that the health check then looks for on the partition's leader.

use std::io;
use std::path::Path;

use highwater_core::finding::Cause;
use highwater_core::records::{Header, check_stored};
use highwater_core::{Offset, QuarantinedCopy, QuarantinedLog, StoredRecord, recovery};

use super::bookmark::Bookmark;
use super::checkpoint::{self, read_mark};
use super::findings::read_cause;
use super::folders::{DAMAGED, Owner, STRAY, owner, partition_number, recorded_partition};
use super::recover::segment_files;
use super::resync::Headers;
use crate::io::disk::{self, File, Open};

/// The health check compares 100 directories per broker, and says so if there are more.
const MAX_COPIES: usize = 101;

/// How many levels of a directory that the node has not created are searched for logs.
const MAX_DEPTH: usize = 3;

/// A longer batch is compared only by its leader epoch, because its length may be corrupt.
const MAX_CHECKED_BYTES: u32 = 16 << 20;

/// Adds the logs in a directory that an operator has left in the data directory, such as `orders-0.bak`, with their paths.
pub(super) async fn read_copies(
    data: &Path,
    path: &str,
    found: &mut Vec<(String, QuarantinedCopy)>,
) {
    let mut pending = vec![path.to_owned()];
    while let Some(path) = pending.pop().filter(|_| found.len() < MAX_COPIES) {
        // A log with such a name is in use, or is to be quarantined.
        let is_replica = !path.contains('/') && partition_number(&path).is_some();
        if !is_replica
            && let Ok(Some(mut log)) = read_log(data, &path).await
            && log.has_committed_records()
        {
            log.bookmarks = Some(match path.rsplit_once('/') {
                Some((parent, _)) => Bookmark::read(&data.join(parent)).await.earlier,
                None => Vec::new(),
            });
            let copy = QuarantinedCopy {
                // These separate the fields of a report.
                name: path.replace([',', ':', '@'], "?").into(),
                cause: Some(Cause::OperatorCopy),
                bytes: size(&data.join(&path)).await,
                is_unrecovered: false,
                log: Some(log),
            };
            found.push((path, copy));
        } else if path.split('/').count() < MAX_DEPTH {
            let entries = disk::list(&data.join(&path)).await.unwrap_or_default();
            let directories = entries.into_iter().filter(|entry| entry.dir);
            pending.extend(directories.map(|entry| format!("{path}/{}", entry.name)));
        }
    }
}

/// Reads `TOPIC-N-damaged` or `TOPIC-N.ID-SUFFIX`. One that cannot be read is unrecovered, unless that is why it was quarantined.
pub(super) async fn read(data: &Path, name: &str) -> QuarantinedCopy {
    let (directory, log) = (data.join(name), read_log(data, name).await);
    QuarantinedCopy {
        name: name.into(),
        // A broker that starts quarantines a stray directory without the core, which names the other causes.
        cause: (read_cause(&directory).await)
            .or_else(|| name.ends_with(STRAY).then_some(Cause::NotInMetadata)),
        bytes: size(&directory).await,
        is_unrecovered: log.is_err() && !name.ends_with(DAMAGED),
        log: log.unwrap_or_default(),
    }
}

async fn size(directory: &Path) -> u64 {
    let entries = disk::list(directory).await.unwrap_or_default();
    entries
        .iter()
        .filter(|entry| !entry.dir)
        .map(|entry| entry.len)
        .sum()
}

/// Returns `None` if the directory does not say which partition it is of.
async fn read_log(data: &Path, name: &str) -> io::Result<Option<QuarantinedLog>> {
    let directory = data.join(name);
    let log = (name.strip_suffix(DAMAGED)).or_else(|| Some(name.rsplit_once('.')?.0));
    let named = [log, Some(name)]
        .into_iter()
        .find_map(|log| log?.rsplit_once('-')?.1.parse().ok());
    let partition = recorded_partition(&directory).await.or(named);
    let (Some(partition), Owner::Topic(topic_id)) = (partition, owner(&directory).await?) else {
        return Ok(None);
    };
    let commit_point = read_mark(&directory).await?.unwrap_or(0);
    let (last, is_at_end) = walk(&directory, Offset::MAX).await?;
    let entries = disk::list(&directory).await?;
    let has_gap = entries.iter().any(|entry| entry.name.starts_with("gap."));
    let committed = match last {
        Some(last) if last.header.end_offset() > commit_point => {
            last_batch_below(&directory, commit_point).await?
        }
        last => last,
    };
    let committed_end = committed.map_or(0, |batch| batch.header.end_offset());
    let segments = segment_files(&directory).await?;
    let oldest = segments.iter().map(|segment| segment.id.base).min();
    let checkpoint = disk::read_file(&directory.join(checkpoint::FILE))
        .await
        .ok();
    // A batch's checksum does not cover its leader epoch, which may be the very corruption.
    let last_record = |batch: StoredBatch| {
        let record = batch.last_record();
        let checkpoint = checkpoint.clone().filter(|_| name.ends_with(DAMAGED));
        let epoch = checkpoint.and_then(|bytes| recovery::epoch_at(bytes, record.offset));
        StoredRecord {
            epoch: epoch.unwrap_or(record.epoch),
            ..record
        }
    };
    Ok(Some(QuarantinedLog {
        topic_id,
        partition,
        first: oldest
            .max(checkpoint.clone().and_then(recovery::log_start))
            .unwrap_or(0),
        last: last.map(last_record),
        has_unread_tail: has_gap || !is_at_end,
        committed: committed.map(last_record),
        missing_end: (name.ends_with(DAMAGED) && committed_end < commit_point)
            .then_some(commit_point),
        bookmarks: None,
        own_bookmark: super::history::read(&directory).await,
    }))
}

/// Returns true if the `longer` log has other records in place of the `shorter` one's last committed batch.
pub(super) async fn have_diverged(longer: &Path, shorter: &Path) -> io::Result<bool> {
    let committed = read_mark(shorter).await?.unwrap_or(0);
    let Some(own) = last_batch_below(shorter, committed).await? else {
        return Ok(false);
    };
    let Some(other) = last_batch_below(longer, own.header.end_offset()).await? else {
        return Ok(false);
    };
    let (are_original, own, other) = (
        own.is_original && other.is_original,
        own.header,
        other.header,
    );
    // The search stops early at corruption, so the other batch may be an earlier one.
    Ok(other.leader_epoch > own.leader_epoch
        || other.end_offset() > own.base_offset && are_original && other.crc != own.crc)
}

#[derive(Clone, Copy)]
struct StoredBatch {
    header: Header,
    /// It is neither corrupt nor compacted, so it is the same in every replica.
    is_original: bool,
}

impl StoredBatch {
    fn last_record(self) -> StoredRecord {
        StoredRecord {
            offset: self.header.last_offset(),
            epoch: self.header.leader_epoch,
            crc: self.is_original.then_some(self.header.crc),
        }
    }
}

async fn last_batch_below(directory: &Path, end: Offset) -> io::Result<Option<StoredBatch>> {
    Ok(walk(directory, end).await?.0)
}

/// Returns the last batch below `end`, and whether the search has read all bytes after it.
async fn walk(directory: &Path, end: Offset) -> io::Result<(Option<StoredBatch>, bool)> {
    let (mut segments, mut is_at_end) = (segment_files(directory).await?, true);
    segments.retain(|segment| segment.id.base < end);
    segments.sort_by_key(|segment| segment.id);
    for segment in segments.iter().rev() {
        let path = directory.join(segment.id.to_string());
        let file = File::open_in_background(&path, Open::Read).await?;
        let (last, position) = last_batch(&file, end).await?;
        is_at_end &= position == segment.len;
        if last.is_some() {
            return Ok((last, is_at_end));
        }
    }
    Ok((None, is_at_end))
}

/// Returns a segment's last batch below `end`, and the position at which the search has stopped.
async fn last_batch(file: &File, end: Offset) -> io::Result<(Option<StoredBatch>, u64)> {
    let (mut headers, mut position, mut last) = (Headers::new(file), 0, None);
    while let Some(header) = headers.at(position).await?
        && (0..end).contains(&header.base_offset)
        && header.end_offset() <= end
    {
        last = (!header.is_hole()).then_some((header, position)).or(last);
        position += u64::from(header.len);
    }
    let Some((header, at)) = last else {
        return Ok((None, position));
    };
    let is_original = header.len <= MAX_CHECKED_BYTES
        && !header.may_be_compacted()
        && check_stored(&file.read_at(at, header.len as usize).await?).is_some();
    Ok((
        Some(StoredBatch {
            header,
            is_original,
        }),
        position,
    ))
}
