//! hyper's I/O traits for a connection whose halves have only `async` methods.

use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::BytesMut;
use hyper::rt::{Read, ReadBufCursor, Write};

use crate::io::clock;
use crate::runtime::time::within;
use crate::transport::Reader;

const READ_BYTES: usize = 8 << 10;

type PendingRead<'a> =
    Pin<Box<dyn Future<Output = (&'a mut Reader, io::Result<BytesMut>)> + Send + 'a>>;

/// Reads from the connection until a deadline, and collects what hyper writes. A response is in memory as a whole anyway.
pub(super) struct Stream<'a> {
    /// It has not started unless hyper is waiting for bytes.
    next_read: PendingRead<'a>,
    deadline: Duration,
    unread: BytesMut,
    /// The spaces read so far, up to the one that ends the request's target.
    spaces: u8,
    output: Vec<u8>,
}

fn read(reader: &mut Reader, deadline: Duration) -> PendingRead<'_> {
    Box::pin(async move {
        let mut buffer = BytesMut::with_capacity(READ_BYTES);
        let left = deadline.saturating_sub(clock::mono());
        let read = within(left, reader.read(&mut buffer, 0)).await;
        (reader, read.map(|_| buffer))
    })
}

impl<'a> Stream<'a> {
    pub(super) fn new(reader: &'a mut Reader, timeout: Duration) -> Self {
        let deadline = clock::mono() + timeout;
        Self {
            next_read: read(reader, deadline),
            deadline,
            unread: BytesMut::new(),
            spaces: 0,
            output: Vec::new(),
        }
    }

    /// Percent-encodes the characters that hyper rejects or drops in a target. A name that ends at a `#` could be another group's.
    fn push(&mut self, mut bytes: &[u8]) {
        while self.spaces < 2
            && let Some(&byte) = bytes.split_off_first()
        {
            self.spaces += u8::from(byte == b' ');
            if self.spaces == 1 && b"\"#<>".contains(&byte) {
                self.unread.extend(format!("%{byte:02X}").bytes());
            } else {
                self.unread.extend([byte]);
            }
        }
        self.unread.extend_from_slice(bytes);
    }

    pub(super) fn into_output(self) -> Vec<u8> {
        self.output
    }
}

impl Read for Stream<'_> {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        mut buffer: ReadBufCursor<'_>,
    ) -> Poll<io::Result<()>> {
        if self.unread.is_empty() {
            let (reader, bytes) = ready!(self.next_read.as_mut().poll(cx));
            self.next_read = read(reader, self.deadline);
            self.push(&bytes?);
        }
        let count = self.unread.len().min(buffer.remaining());
        buffer.put_slice(&self.unread.split_to(count));
        Poll::Ready(Ok(()))
    }
}

impl Write for Stream<'_> {
    fn poll_write(
        mut self: Pin<&mut Self>,
        _: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.output.extend_from_slice(bytes);
        Poll::Ready(Ok(bytes.len()))
    }

    /// Otherwise hyper would first copy the body behind the head.
    fn is_write_vectored(&self) -> bool {
        true
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }
}
