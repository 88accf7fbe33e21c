//! The tail of a log: its last bytes, which are in memory and not yet in the segment file.
//!
//! The journal makes these bytes durable, and readers get them from here. They leave memory only once the file has them.
//!
//! A tail takes only bytes whose disk blocks are already allocated. Otherwise a full disk could leave acknowledged records without a
//! place, and their log could be neither truncated nor opened.

use std::collections::VecDeque;
use std::io::{self, IoSlice};
use std::sync::{Mutex, MutexGuard, PoisonError};

use bytes::{Bytes, BytesMut};
use highwater_core::SegmentId;

use super::lack;
use super::reservation::{Counter, Reservation};
use super::sync_state::SyncState;
use crate::io::disk::File;

/// The memory that a chunk takes beyond its bytes, roughly.
const CHUNK_OVERHEAD: u64 = 128;

#[derive(Debug, Default)]
pub(super) struct Tail {
    state: Mutex<State>,
    /// Held while the tail is being written.
    writing: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct State {
    /// The last segment for which blocks were allocated, and the position up to which it has them.
    allocated: Option<(SegmentId, u64)>,
    /// The file system cannot allocate blocks in advance.
    cannot_allocate: bool,
    buffered: Option<Buffered>,
}

/// Bytes that continue a segment file without a gap.
#[derive(Debug)]
struct Buffered {
    segment: SegmentId,
    file: File,
    /// Each with its position. There is at least one.
    chunks: VecDeque<(u64, Bytes)>,
    end: u64,
    memory: Reservation,
}

impl Buffered {
    fn start(&self) -> u64 {
        self.chunks[0].0
    }
}

impl Tail {
    pub(super) fn is_empty(&self) -> bool {
        self.state().buffered.is_none()
    }

    /// Returns the positions that the tail has of a segment.
    pub(super) fn range(&self, segment: SegmentId) -> Option<std::ops::Range<u64>> {
        let state = self.state();
        let buffered = state.buffered.as_ref().filter(|it| it.segment == segment)?;
        Some(buffered.start()..buffered.end)
    }

    /// Returns the tail's file, if the tail has bytes of this segment.
    pub(super) fn file(&self, segment: SegmentId) -> Option<File> {
        let state = self.state();
        let buffered = state.buffered.as_ref().filter(|it| it.segment == segment)?;
        Some(buffered.file.clone())
    }

    /// Returns the position up to which a segment's blocks are known to be allocated.
    pub(super) fn allocated_to(&self, segment: SegmentId) -> u64 {
        let allocated = self.state().allocated.filter(|(id, _)| *id == segment);
        allocated.map_or(0, |(_, end)| end)
    }

    pub(super) fn can_allocate(&self) -> bool {
        !self.state().cannot_allocate
    }

    /// Allocates a segment's blocks for a range. If that fails, appends only take the slower path to the file.
    pub(super) async fn allocate(
        &self,
        segment: SegmentId,
        file: &File,
        range: std::ops::Range<u64>,
    ) {
        let allocated = file.allocate(range.start, range.end - range.start).await;
        let mut state = self.state();
        match allocated {
            // A late allocation for an earlier segment must not replace that of the current one.
            Ok(true) => state.allocated = state.allocated.max(Some((segment, range.end))),
            Ok(false) => state.cannot_allocate = true,
            Err(_) => {}
        }
    }

    /// Forgets the allocation, because a new segment begins. Returns the segment that had it.
    pub(super) fn take_allocation(&self) -> Option<SegmentId> {
        self.state().allocated.take().map(|(segment, _)| segment)
    }

    /// Adds the next bytes of the log, for which blocks must be allocated. Returns the tail's length.
    pub(super) fn push(
        &self,
        (segment, file): (SegmentId, &File),
        position: u64,
        bytes: Bytes,
        memory: &Counter,
    ) -> u64 {
        let mut state = self.state();
        let buffered = state.buffered.get_or_insert_with(|| Buffered {
            segment,
            file: file.clone(),
            chunks: VecDeque::new(),
            end: position,
            memory: memory.reserve(0),
        });
        assert_eq!(
            (buffered.segment, buffered.end),
            (segment, position),
            "a tail has no gap"
        );
        buffered.end += bytes.len() as u64;
        buffered.memory.grow(bytes.len() as u64 + CHUNK_OVERHEAD);
        buffered.chunks.push_back((position, bytes));
        buffered.end - buffered.start()
    }

    /// Returns the part of `len` bytes at `position` that lies in the tail or beyond it, and the position at which that part begins. The
    /// file has the bytes before it. Returns `None` if the file has the whole range.
    pub(super) fn read(
        &self,
        segment: SegmentId,
        position: u64,
        len: usize,
    ) -> Option<(u64, Bytes)> {
        let state = self.state();
        let buffered = state.buffered.as_ref().filter(|it| it.segment == segment)?;
        let (start, end) = (
            position.max(buffered.start()),
            position.saturating_add(len as u64),
        );
        if start >= end {
            return None;
        }
        let end = end.min(buffered.end).max(start);
        let first = buffered.chunks.partition_point(|(at, _)| *at <= start) - 1;
        let mut copy = BytesMut::with_capacity((end - start) as usize);
        for (at, chunk) in buffered
            .chunks
            .range(first..)
            .take_while(|(at, _)| *at < end)
        {
            let within = |position: u64| (position.saturating_sub(*at) as usize).min(chunk.len());
            copy.extend_from_slice(&chunk[within(start)..within(end)]);
        }
        Some((start, copy.freeze()))
    }

    /// Writes the bytes that the tail has now, and adds their segment to `unsynced`.
    ///
    /// # Errors
    /// If the write fails. The tail then keeps its bytes.
    pub(super) async fn write(&self, unsynced: &SyncState) -> io::Result<()> {
        let _writing = self.writing.lock().await;
        let copy = |it: &Buffered| (it.segment, it.file.clone(), it.chunks.clone());
        let Some((segment, file, chunks)) = self.state().buffered.as_ref().map(copy) else {
            return Ok(());
        };
        let parts = Vec::from_iter(chunks.iter().map(|(_, chunk)| IoSlice::new(chunk)));
        match file.write_at(chunks[0].0, &parts).await {
            Ok(()) => unsynced.add(segment, &file),
            // A copy-on-write file system can be full in spite of the allocation. This descriptor must not keep a deleted file's space.
            Err(error) if lack(&error).is_some() && matches!(file.is_unlinked(), Ok(true)) => {}
            Err(error) => return Err(error),
        }
        let bytes: u64 = parts
            .iter()
            .map(|part| part.len() as u64 + CHUNK_OVERHEAD)
            .sum();
        let mut state = self.state();
        if let Some(buffered) = &mut state.buffered {
            buffered.chunks.drain(..chunks.len());
            buffered.memory.shrink(bytes);
        }
        state
            .buffered
            .take_if(|buffered| buffered.chunks.is_empty());
        Ok(())
    }

    /// Drops the bytes of a segment that is being deleted.
    pub(super) async fn discard(&self, segment: SegmentId) {
        let _writing = self.writing.lock().await;
        self.state()
            .buffered
            .take_if(|buffered| buffered.segment == segment);
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
