//! Detects journal entries that are older than their segment.
//!
//! A log invalidates its entries by removing a file. A copy of the data directory that does not propagate removals, such as a second pass
//! of `rsync` without `--delete`, brings that file and the journal back beside newer segments.

use std::io;

use highwater_core::records::{HEADER_LEN, Header, PREFIX_LEN, check_stored};

use super::format::Entry;
use super::index::SegmentEntries;
use crate::io::disk::File;

/// Returns true if a replay of a segment's `entries` would change an intact batch. Torn and corrupt batches do not count, because the
/// replay repairs them.
pub(super) async fn has_other_batches(file: &File, entries: &SegmentEntries) -> io::Result<bool> {
    let (mut next, mut walked_to) = (0, 0);
    while let Some(piece) = entries.read(&mut next).await? {
        if has_other_bytes(file, &piece).await?
            && changes_batch(file, &piece, &mut walked_to).await?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Compares `entries` with the batches from `walked_to` on. Advances that to the start of the last batch, which later entries may overlap.
async fn changes_batch(
    file: &File,
    mut entries: &[Entry],
    walked_to: &mut u64,
) -> io::Result<bool> {
    let (mut position, len) = (*walked_to, file.len()?);
    while !entries.is_empty()
        && let Some(header) = Header::parse(&file.read_at(position, HEADER_LEN).await?)
        && let end = position + u64::from(header.len)
        && end <= len
    {
        let (overlapping, _) = entries.split_at(entries.partition_point(|it| it.position < end));
        if !overlapping.is_empty() {
            let batch = file.read_at(position, header.len as usize).await?;
            // The offset and the leader epoch can be corrupt although the CRC matches.
            let (from, covered) = (position + PREFIX_LEN as u64, &batch[PREFIX_LEN..]);
            let differs = |entry: &Entry| overlap(entry, from, covered).any(|(a, b)| a != b);
            if overlapping.iter().any(differs) && check_stored(&batch).is_some() {
                return Ok(true);
            }
        }
        *walked_to = position;
        let is_passed = |entry: &Entry| entry.end() <= end;
        (position, entries) = (end, &entries[entries.partition_point(is_passed)..]);
    }
    Ok(false)
}

/// Returns false if the file has only the entries' bytes or zeros in their place, as after a crash. That spares a walk over the segment.
async fn has_other_bytes(file: &File, entries: &[Entry]) -> io::Result<bool> {
    for run in entries.chunk_by(|a, b| a.end() == b.position) {
        let (start, end) = (run[0].position, run[run.len() - 1].end());
        let stored = file.read_at(start, (end - start) as usize).await?;
        let differs = |entry: &Entry| {
            let stored = stored
                .get((entry.position - start) as usize..)
                .unwrap_or_default();
            !stored.starts_with(&entry.bytes)
                && overlap(entry, entry.position, stored)
                    .any(|(own, stored)| stored != 0 && stored != own)
        };
        if run.iter().any(differs) {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Pairs an entry's bytes with those of `stored`, which starts at `position` of the segment.
fn overlap<'a>(
    entry: &'a Entry,
    position: u64,
    stored: &'a [u8],
) -> impl Iterator<Item = (u8, u8)> + 'a {
    let own = (entry.bytes.iter()).skip(position.saturating_sub(entry.position) as usize);
    let stored = (stored.iter()).skip(entry.position.saturating_sub(position) as usize);
    own.copied().zip(stored.copied())
}
