//! Sorts the entries of a journal file by log. A file may be larger than the memory, so only the locations of its entries are kept.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::path::Path;
use std::sync::Arc;

use bytes::Bytes;
use highwater_core::SegmentId;
use highwater_core::records::{check_stored, crc};

use super::JournalId;
use super::format::{self, Decoder, Entry, FRAME_HEADER_LEN};
use crate::io::disk::{File, Open};

/// A journal file that is read in pieces.
#[derive(Debug)]
pub(super) struct Source {
    file: File,
    piece_bytes: usize,
    /// The first piece, which has all entries of a quiet node.
    head: Bytes,
}

/// The entries that one file has for one segment under one id, in order.
#[derive(Debug)]
pub(super) struct SegmentEntries {
    pub(super) id: JournalId,
    pub(super) segment: SegmentId,
    source: Arc<Source>,
    locations: Vec<Location>,
    last_position: u64,
}

/// An encoded entry in its file.
#[derive(Debug)]
struct Location {
    position: u64,
    len: u32,
    /// The frame's CRC covers only the first read.
    crc: u32,
}

impl Source {
    pub(super) async fn open(path: &Path, piece_bytes: usize) -> io::Result<Self> {
        let file = File::open(path, Open::Read).await?;
        let head = file.read_at(0, piece_bytes).await?;
        Ok(Self {
            file,
            piece_bytes,
            head,
        })
    }

    /// Calls `visit` with each entry, its position in the file, and its encoded bytes.
    pub(super) async fn scan(&self, mut visit: impl FnMut(Entry, u64, &[u8])) -> io::Result<()> {
        let (mut decoder, mut window, mut position) = (Decoder::default(), self.head.clone(), 0);
        loop {
            self.fill(&mut window, position, FRAME_HEADER_LEN).await?;
            let Some(len) = decoder.frame_len(&window) else {
                return Ok(());
            };
            self.fill(&mut window, position, len).await?;
            let Some(mut body) = decoder.take_frame(&mut window) else {
                return Ok(());
            };
            position += len as u64;
            while let rest = body.clone()
                && let Some(entry) = format::entry(&mut body)
            {
                visit(
                    entry,
                    position - rest.len() as u64,
                    &rest[..rest.len() - body.len()],
                );
            }
        }
    }

    /// Makes a window that starts at `position` at least `len` bytes long, unless the file ends first.
    async fn fill(&self, window: &mut Bytes, position: u64, len: usize) -> io::Result<()> {
        if window.len() < len {
            *window = self
                .file
                .read_at(position, len.max(self.piece_bytes))
                .await?;
        }
        Ok(())
    }

    /// Returns the entries by the name of their log's directory.
    pub(super) async fn index(self) -> io::Result<BTreeMap<Vec<u8>, Vec<SegmentEntries>>> {
        let (source, mut logs) = (Arc::new(self), BTreeMap::<_, Vec<SegmentEntries>>::new());
        let add = |entry: Entry, position, encoded: &[u8]| {
            debug_assert!(
                has_intact_batches(&entry),
                "the replay has read a torn frame"
            );
            let (len, crc) = (encoded.len() as u32, crc(encoded));
            let location = Location { position, len, crc };
            let log = logs.entry(entry.directory.to_vec()).or_default();
            let last = log.last_mut().filter(|last| last.id == entry.id);
            // Under one journal id, a log is only appended to.
            debug_assert!(
                last.as_ref()
                    .map(|last| (last.segment.base, last.last_position))
                    <= Some((entry.segment.base, entry.position)),
                "the replay has read a frame from an earlier use of the file"
            );
            match last.filter(|last| last.segment == entry.segment) {
                Some(last) => {
                    last.locations.push(location);
                    last.last_position = entry.position;
                }
                None => log.push(SegmentEntries {
                    id: entry.id,
                    segment: entry.segment,
                    source: Arc::clone(&source),
                    locations: vec![location],
                    last_position: entry.position,
                }),
            }
        };
        source.scan(add).await?;
        Ok(logs)
    }

    async fn read(&self, location: &Location) -> io::Result<Entry> {
        let end = location.position + u64::from(location.len);
        let mut bytes = if end <= self.head.len() as u64 {
            self.head.slice(location.position as usize..end as usize)
        } else {
            self.file
                .read_at(location.position, location.len as usize)
                .await?
        };
        let is_intact = crc(&bytes) == location.crc;
        let changed = || {
            io::Error::new(
                ErrorKind::InvalidData,
                "the journal has changed during its replay",
            )
        };
        format::entry(&mut bytes)
            .filter(|_| is_intact)
            .ok_or_else(changed)
    }
}

impl SegmentEntries {
    /// Reads a piece of entries from the one with the index `next` on, and advances `next`. Returns `None` after the last entry.
    pub(super) async fn read(&self, next: &mut usize) -> io::Result<Option<Vec<Entry>>> {
        let (mut entries, mut bytes) = (Vec::new(), 0);
        while bytes <= self.source.piece_bytes
            && let Some(location) = self.locations.get(*next)
        {
            entries.push(self.source.read(location).await?);
            bytes += location.len as usize + size_of::<Entry>();
            *next += 1;
        }
        Ok((bytes > 0).then_some(entries))
    }
}

fn has_intact_batches(entry: &Entry) -> bool {
    let mut bytes = entry.bytes.clone();
    while let Some(batch) = check_stored(&bytes) {
        bytes = bytes.slice(batch.len() as usize..);
    }
    bytes.is_empty()
}
