//! Joins the small pieces of a fetch response, so that its partitions do not cost two system calls each.

use std::io;

use bytes::BytesMut;
use highwater_core::records::Range;

use super::response_budget::Held;
use super::socket_writer::SocketWriter;
use crate::storage::OpenSegment;
use crate::storage::ranges::Extent;

/// A partition's records are copied up to this size, because that is cheaper than further system calls.
pub(super) const COPIED: u64 = 16 * 1024;

/// The most bytes that are joined into one send.
pub(super) const JOINED: u64 = 64 * 1024;

/// Returns true if these records pass through memory. Holes may have only a few bytes between them, which are not worth a `sendfile`.
pub(super) fn is_copied(extent: &Extent) -> bool {
    extent.range.len() <= COPIED || !extent.holes.is_empty()
}

/// Writes one response. None of its methods is safe to cancel.
pub(super) struct JoinedWriter<'a> {
    writer: &'a mut SocketWriter,
    held: Held,
    buffer: BytesMut,
    capacity: usize,
    /// The bytes of the response that the socket does not have yet. The kernel may hold back a partial packet until they are 0.
    unsent: u64,
}

impl<'a> JoinedWriter<'a> {
    /// Begins a response of `len` bytes. `held` must include the buffer's `capacity`.
    pub(super) fn new(writer: &'a mut SocketWriter, len: u64, capacity: usize, held: Held) -> Self {
        Self {
            writer,
            held,
            buffer: BytesMut::with_capacity(capacity),
            capacity,
            unsent: len,
        }
    }

    pub(super) async fn write(&mut self, bytes: &[u8]) -> io::Result<()> {
        if !self.fits(bytes.len()) {
            self.flush().await?;
        }
        if bytes.len() <= self.capacity {
            self.buffer.extend_from_slice(bytes);
            return Ok(());
        }
        self.unsent -= bytes.len() as u64;
        self.writer
            .write_all(bytes, self.unsent > 0, &self.held)
            .await
    }

    pub(super) async fn write_records(
        &mut self,
        file: &OpenSegment,
        extent: &Extent,
    ) -> io::Result<()> {
        let all = extent.range;
        if !is_copied(extent) {
            self.flush().await?;
            self.unsent -= all.len();
            return self
                .writer
                .send_file(file, all.start, all.len(), &self.held)
                .await;
        }
        let step = self.capacity.max(1);
        for start in (all.start..all.end).step_by(step) {
            let part = Range {
                start,
                end: all.end.min(start + step as u64),
            };
            if start > all.start || !self.fits(part.len() as usize) {
                self.flush().await?;
                // A fast reader never fills the socket, so other connections would wait for the whole response.
                self.writer.turns.next().await;
            }
            extent.copy(file, part, &mut self.buffer).await?;
        }
        Ok(())
    }

    pub(super) async fn flush(&mut self) -> io::Result<()> {
        self.unsent -= self.buffer.len() as u64;
        self.writer
            .write_all(&self.buffer, self.unsent > 0, &self.held)
            .await?;
        self.buffer.clear();
        Ok(())
    }

    fn fits(&self, len: usize) -> bool {
        self.buffer.len() + len <= self.capacity
    }
}
