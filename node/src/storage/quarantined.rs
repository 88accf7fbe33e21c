//! Finds the last committed record in a quarantined directory, which the health check then looks for on the partition's leader.

use std::io;
use std::path::Path;

use highwater_core::Offset;
use highwater_core::live::QuarantinedLog;
use highwater_core::records::Header;

use super::bookmark::Bookmark;
use super::checkpoint::read_mark;
use super::folders::{DAMAGED, Owner, is_own_name, owner, recorded_partition};
use super::recover::segment_files;
use super::resync::Headers;
use crate::io::disk::{self, File, Open};

/// The health check compares 100 directories per broker, and says so if there are more.
const MAX_COPIES: usize = 101;

/// How many levels of a directory that the node has not created are searched for logs.
const MAX_DEPTH: usize = 3;

/// Finds logs in directories that an operator has left in the data directory, such as `orders-0.bak`. Returns them with their paths.
pub(super) async fn read_copies(
    data: &Path,
    mut pending: Vec<String>,
) -> Vec<(String, QuarantinedLog)> {
    pending.retain(|name| !is_own_name(name));
    let mut found = Vec::new();
    while let Some(path) = pending.pop().filter(|_| found.len() < MAX_COPIES) {
        if let Ok(Some(mut log)) = read(data, &path).await {
            // These separate the fields of a report.
            log.name = path.replace([',', ':', '@'], "?").into();
            if let Some((parent, _)) = path.rsplit_once('/') {
                log.bookmarks = Bookmark::read(&data.join(parent)).await.earlier;
            }
            found.push((path, log));
        } else if path.split('/').count() < MAX_DEPTH {
            let entries = disk::list(&data.join(&path)).await.unwrap_or_default();
            let directories = entries.into_iter().filter(|entry| entry.dir);
            pending.extend(directories.map(|entry| format!("{path}/{}", entry.name)));
        }
    }
    found
}

/// Reads `TOPIC-N-damaged`, `TOPIC-N.ID-SUFFIX` or a copy of a log. Returns `None` if it shows no committed record.
pub(super) async fn read(data: &Path, name: &str) -> io::Result<Option<QuarantinedLog>> {
    let directory = data.join(name);
    let log = (name.strip_suffix(DAMAGED)).or_else(|| Some(name.rsplit_once('.')?.0));
    let named = [log, Some(name)]
        .into_iter()
        .find_map(|log| log?.rsplit_once('-')?.1.parse().ok());
    let partition = recorded_partition(&directory).await.or(named);
    let (Some(partition), Owner::Topic(topic_id), Some(committed)) = (
        partition,
        owner(&directory).await?,
        read_mark(&directory).await?,
    ) else {
        return Ok(None);
    };
    let mut segments = segment_files(&directory).await?;
    segments.retain(|segment| segment.id.base < committed);
    segments.sort_by_key(|segment| segment.id);
    let (mut offset, mut epoch, mut timestamp) = (-1, -1, None);
    for segment in segments.iter().rev() {
        let path = directory.join(segment.id.to_string());
        let file = File::open_in_background(&path, Open::Read).await?;
        if let Some(last) = last_batch(&file, committed).await? {
            (offset, epoch) = (last.last_offset(), last.leader_epoch);
            timestamp =
                (!is_own_name(name) && !last.may_be_compacted()).then_some(last.max_timestamp);
            break;
        }
    }
    let missing_end = (name.ends_with(DAMAGED) && offset + 1 < committed).then_some(committed);
    Ok(
        (offset >= 0 || missing_end.is_some()).then(|| QuarantinedLog {
            name: name.into(),
            topic_id,
            partition,
            offset,
            epoch,
            missing_end,
            timestamp,
            bookmarks: Vec::new(),
        }),
    )
}

/// Returns the header of a segment's last batch below `end`.
async fn last_batch(file: &File, end: Offset) -> io::Result<Option<Header>> {
    let (mut headers, mut position, mut last) = (Headers::new(file), 0, None);
    while let Some(header) = headers.at(position).await?
        && (0..end).contains(&header.base_offset)
        && header.end_offset() <= end
    {
        position += u64::from(header.len);
        last = Some(header).filter(|header| !header.is_hole()).or(last);
    }
    Ok(last)
}
