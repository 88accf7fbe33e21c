//! The format of an object: batches, then their index, then a footer with the index's length and CRC.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::vec::Vec;
use core::mem::take;

use bytes::{Buf, Bytes};

use super::segment::{RemoteSegment, UploadId};
use super::{Cause, RemoteError, RemoteRead, RemoteRecords, Upload};
use crate::checkpoint::Checkpoint;
use crate::ids::Offset;
use crate::log::{Aborted, Outcomes, Transactions};
use crate::mutant;
use crate::records::build::hole;
use crate::records::{Batch, Header, NO_TIMESTAMP};
use crate::wire::generated::RemoteSegmentIndex;
use crate::wire::generated::remote_segment_index::{RemoteAborted, RemoteChunk};
use crate::wire::{Message, Reader, Writer};

const VERSION: i16 = 0;
const MAGIC: &[u8; 8] = b"hwremote";

/// The bytes at the end of an object: the index's length, its CRC-32C, and the magic.
pub const FOOTER_LEN: usize = 16;

/// Returns the length of the index that precedes a footer.
pub fn index_len(footer: &[u8]) -> Option<u32> {
    let mut footer = footer.strip_suffix(MAGIC).filter(|rest| rest.len() == 8)?;
    Some(footer.get_u32())
}

/// Builds an object from the batches of a segment.
#[derive(Debug)]
pub struct ObjectWriter {
    index: RemoteSegmentIndex,
    id: UploadId,
    chunk_bytes: u32,
    /// The last chunk has a corrupt batch, and takes no other.
    is_chunk_closed: bool,
    /// The end of the last batch that was pushed.
    reached: Offset,
    /// The producers with records in the object that no marker in it has ended, each with its first such offset.
    open: BTreeMap<i64, Offset>,
    /// Starts as the upload's checkpoint has them.
    outcomes: Outcomes,
}

impl ObjectWriter {
    /// Starts an object. `indexed` is what the upload's transaction indexes contain. A chunk has up to `chunk_bytes`, or one batch.
    pub fn new(upload: &Upload, indexed: &[Aborted], chunk_bytes: u32) -> Self {
        let mut index = upload.index.clone();
        let overlaps =
            |one: &&Aborted| one.first < index.end_offset && one.last >= index.base_offset;
        let row = |one: &Aborted| RemoteAborted {
            producer_id: one.producer,
            first_offset: one.first,
            last_offset: one.last,
        };
        index.aborted = upload
            .aborted
            .iter()
            .chain(indexed)
            .filter(overlaps)
            .map(row)
            .collect();
        index.aborted.sort_by_key(|one| one.first_offset);
        let outcomes = Checkpoint::decode(index.checkpoint.clone())
            .map(|it| it.transactions.outcomes().clone());
        Self {
            index,
            outcomes: outcomes.unwrap_or_default(),
            id: upload.id,
            chunk_bytes,
            is_chunk_closed: false,
            reached: 0,
            open: BTreeMap::new(),
        }
    }

    /// Takes the segment's next batch. Returns true if the batch's bytes come next in the object.
    ///
    /// Holes are left out, because consumers do not get them. Every object ends with a batch, so every read finds one.
    ///
    /// # Errors
    /// If the batch's leader epoch, which no CRC covers, is not the log's.
    pub fn push(&mut self, batch: &Batch) -> Result<bool, RemoteError> {
        let (header, index) = (batch.header(), &mut self.index);
        self.reached = header.end_offset();
        // An older checkpoint may count an emptied batch as the end of the segment's data.
        if header.is_hole()
            || header.is_emptied() && header.end_offset() < index.end_offset
            || header.end_offset() <= index.base_offset
            || header.base_offset >= index.end_offset
        {
            return Ok(false);
        }
        let at = index
            .epochs
            .partition_point(|one| one.start_offset <= header.last_offset());
        if index.epochs[..at].last().map(|one| one.epoch) != Some(header.leader_epoch) {
            return Err(RemoteError::new(
                Cause::Local,
                format!(
                    "the batch at offset {} has a wrong leader epoch",
                    header.base_offset
                ),
            ));
        }
        if index
            .chunks
            .last()
            .is_none_or(|chunk| chunk.size.saturating_add(header.len) > self.chunk_bytes)
            | take(&mut self.is_chunk_closed)
        {
            index.chunks.push(RemoteChunk {
                max_timestamp: NO_TIMESTAMP,
                ..RemoteChunk::default()
            });
        }
        let chunk = index.chunks.last_mut().expect("there is an open chunk");
        chunk.end_offset = header.end_offset();
        chunk.size += header.len;
        chunk.crc = crc32c::crc32c_append(chunk.crc, batch.bytes());
        if header.count > 0 {
            chunk.max_timestamp = chunk.max_timestamp.max(header.max_timestamp);
        }
        if header.is_control() {
            self.open.remove(&header.producer_id);
            self.outcomes.remove(header.producer_id);
        } else if header.is_transactional() {
            self.open
                .entry(header.producer_id)
                .or_insert(header.base_offset);
        }
        Ok(true)
    }

    /// Takes the bytes of a corrupt batch, which precedes offset `end`. Returns true if they come next in the object.
    ///
    /// They get a chunk of their own with a wrong checksum, so they are kept, and only reads of that batch fail.
    pub fn push_corrupt(&mut self, bytes: &[u8], end: Offset) -> bool {
        let index = &mut self.index;
        let start = index
            .chunks
            .last()
            .map_or(index.base_offset, |last| last.end_offset);
        if end <= start || start >= index.end_offset {
            return false;
        }
        index.chunks.push(RemoteChunk {
            end_offset: end.min(index.end_offset),
            size: bytes.len() as u32,
            max_timestamp: NO_TIMESTAMP,
            crc: !crc32c::crc32c(bytes),
        });
        self.is_chunk_closed = true;
        true
    }

    /// Returns the object's last bytes, and its entry for the metadata.
    ///
    /// # Errors
    /// If the batches did not end where the upload does.
    pub fn finish(mut self) -> Result<(Bytes, RemoteSegment), RemoteError> {
        let filler = self.fill_end();
        self.complete_checkpoint();
        let incomplete = || {
            RemoteError::new(
                Cause::Local,
                "the segment does not have the offsets that the log lists",
            )
        };
        let mut w = Writer::new();
        w.i16(VERSION);
        self.index
            .encode(&mut w, VERSION)
            .expect("the metadata has no string that is too long");
        let segment = ObjectIndex::new(self.index)
            .ok_or_else(incomplete)?
            .segment(self.id);
        let mut bytes = Vec::from(w.into_parts().0);
        let (len, crc) = (bytes.len() as u32, crc32c::crc32c(&bytes));
        bytes.extend(
            len.to_be_bytes()
                .iter()
                .chain(&crc.to_be_bytes())
                .chain(MAGIC),
        );
        Ok(([filler, bytes].concat().into(), segment))
    }

    /// Records the transactions that go on after the object. A replica that restarts here does not open them, but a recovered cluster
    /// learns that the object ends within one.
    fn complete_checkpoint(&mut self) {
        let Some(mut checkpoint) = Checkpoint::decode(self.index.checkpoint.clone()) else {
            return;
        };
        let (open, mut outcomes) = (take(&mut self.open), take(&mut self.outcomes));
        open.keys().for_each(|id| outcomes.insert(*id, true));
        for one in self
            .index
            .aborted
            .iter()
            .filter(|one| one.last_offset >= self.index.end_offset)
        {
            outcomes.insert(one.producer_id, false);
        }
        checkpoint.transactions =
            Transactions::restore(!open.is_empty(), open.into_iter(), Vec::new(), Vec::new());
        self.index.checkpoint = checkpoint.with_outcomes(outcomes).to_bytes();
    }

    /// Returns a hole for the object's last offset, if compaction has emptied that. The replacement of a lost object cannot choose its end.
    fn fill_end(&mut self) -> Vec<u8> {
        let (end, index) = (self.index.end_offset, &mut self.index);
        let is_complete = index
            .chunks
            .last()
            .is_some_and(|last| last.end_offset >= end);
        let Some(last) = (index.epochs.last()).filter(|_| !is_complete && self.reached >= end)
        else {
            return Vec::new();
        };
        let bytes = hole(end - 1, end - 1, last.epoch).bytes().to_vec();
        index.chunks.push(RemoteChunk {
            end_offset: end,
            size: bytes.len() as u32,
            max_timestamp: NO_TIMESTAMP,
            crc: crc32c::crc32c(&bytes),
        });
        bytes
    }
}

/// The place of a chunk in its object.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Chunk {
    /// The position of its first byte.
    pub position: u64,
    /// Its length.
    pub size: u32,
}

/// An object's index, checked.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ObjectIndex {
    index: RemoteSegmentIndex,
    /// The position of each chunk, and of the index. There is at least one chunk.
    positions: Vec<u32>,
}

impl ObjectIndex {
    fn new(index: RemoteSegmentIndex) -> Option<Self> {
        let mut positions = Vec::from([0u32]);
        for chunk in &index.chunks {
            positions.push(positions.last()?.checked_add(chunk.size)?);
        }
        (index.chunks.last()?.end_offset == index.end_offset).then_some(Self { index, positions })
    }

    /// Decodes the index and footer of the object with this key.
    ///
    /// # Errors
    /// If they are corrupt, of a later version, or of another object.
    pub fn decode(key: &str, bytes: &[u8]) -> Result<Self, RemoteError> {
        let decoded = || {
            let (body, footer) = bytes.split_at(bytes.len().checked_sub(FOOTER_LEN)?);
            if index_len(footer)? as usize != body.len()
                || footer[4..8] != crc32c::crc32c(body).to_be_bytes()
            {
                return None;
            }
            let mut r = Reader::new(
                Bytes::copy_from_slice(body),
                body.len().saturating_mul(32).saturating_add(4096),
            );
            let version = r.i16().ok()?;
            Self::new(
                RemoteSegmentIndex::decode(&mut r, version)
                    .ok()
                    .filter(|index| &*index.key == key)?,
            )
        };
        decoded().ok_or_else(|| {
            RemoteError::new(Cause::Corrupt, format!("the index of {key} is corrupt"))
        })
    }

    /// Returns all of its fields.
    pub fn fields(&self) -> &RemoteSegmentIndex {
        &self.index
    }

    /// Returns the entry for the metadata of an object that `upload` wrote.
    pub fn segment(&self, upload: UploadId) -> RemoteSegment {
        RemoteSegment {
            end: self.index.end_offset,
            max_timestamp: self
                .index
                .chunks
                .iter()
                .map(|chunk| chunk.max_timestamp)
                .fold(NO_TIMESTAMP, i64::max),
            size: self.positions[self.index.chunks.len()],
            last_epoch: self.index.epochs.last().map_or(0, |last| last.epoch),
            upload,
        }
    }

    /// Returns the chunk with this number.
    pub fn chunk(&self, number: usize) -> Option<Chunk> {
        let size = self.index.chunks.get(number)?.size;
        Some(Chunk {
            position: self.positions[number].into(),
            size,
        })
    }

    /// Returns the number of the chunk that answers a read, or the answer if none does.
    ///
    /// # Errors
    /// With the answer.
    pub fn find(&self, read: &RemoteRead) -> Result<usize, RemoteRecords> {
        let chunks = &self.index.chunks;
        let first = chunks.partition_point(|chunk| chunk.end_offset <= read.from);
        let has_time = |number: &usize| {
            read.min_timestamp
                .is_none_or(|time| chunks[*number].max_timestamp >= time)
        };
        (first..chunks.len()).find(has_time).ok_or(RemoteRecords {
            batches: Bytes::new(),
            end: self.index.end_offset,
            aborted: Vec::new(),
        })
    }

    /// Returns an empty batch with the leader epoch of `offset`, which the index knows even if compaction has removed the record.
    pub fn placeholder(&self, offset: Offset) -> RemoteRecords {
        let epoch = (self.index.epochs.iter()).rfind(|one| one.start_offset <= offset);
        RemoteRecords {
            batches: epoch.map_or_else(Bytes::new, |one| {
                hole(offset, offset, one.epoch).bytes().clone()
            }),
            end: offset + 1,
            aborted: Vec::new(),
        }
    }

    /// Checks the bytes of a chunk.
    ///
    /// # Errors
    /// If they are not those that were uploaded.
    pub fn verify(&self, number: usize, bytes: &[u8]) -> Result<(), RemoteError> {
        let is_intact = crc32c::crc32c(bytes) == self.index.chunks[number].crc;
        mutant!(RemoteChunkNotVerified => is_intact = true);
        if is_intact {
            return Ok(());
        }
        Err(RemoteError::new(
            Cause::Corrupt,
            format!(
                "{} is corrupt in the chunk at byte {}",
                self.index.key, self.positions[number]
            ),
        ))
    }

    /// Returns the batches of a verified chunk from the one that has `from` on.
    pub fn records(&self, number: usize, mut batches: Bytes, from: Offset) -> RemoteRecords {
        while let Some(header) =
            Header::parse(&batches).filter(|header| header.end_offset() <= from)
        {
            batches.advance(batches.len().min(header.len as usize));
        }
        let end = self.index.chunks[number].end_offset;
        // A consumer that is told of a transaction whose marker it does not get would skip the producer's later ones too.
        let first = Header::parse(&batches).map_or(from, |header| header.base_offset);
        let begun = self
            .index
            .aborted
            .iter()
            .take_while(|one| one.first_offset < end);
        let aborted = begun.filter(|one| one.last_offset >= first).cloned();
        RemoteRecords {
            batches,
            end,
            aborted: aborted.collect(),
        }
    }
}
