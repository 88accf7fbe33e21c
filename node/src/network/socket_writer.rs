//! The sending half of a connection, which may have to keep moving.

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use highwater_security::tls::stream;
use tokio::sync::Semaphore;

use crate::io::{net, task};
use crate::network::response_budget::Held;
use crate::runtime::time::within;
use crate::storage::OpenSegment;
use crate::transport::{Socket, Writer};

/// Bytes that a peer must take in the time that it is given.
const PIECE: usize = 256 * 1024;

/// The same for sendfile. Half as much costs a quarter more CPU per byte, and twice as much saves nothing.
const FILE_PIECE: u64 = 512 * 1024;

/// How long TLS's close_notify may wait for a peer that does not read.
const CLOSE_TIMEOUT: Duration = Duration::from_millis(100);

/// The pieces of clients' large responses that a thread sends before it polls its other sockets again.
const PIECES_PER_ROUND: usize = 8;

/// Lets a thread's large responses take turns. If each only yielded, a small request would wait for a piece of every one, at each of its steps.
/// The default has no limit.
#[derive(Clone, Debug, Default)]
pub(crate) struct SendTurns(Option<Arc<Semaphore>>);

impl SendTurns {
    pub(crate) fn limited() -> Self {
        Self(Some(Arc::new(Semaphore::new(PIECES_PER_ROUND))))
    }

    /// Yields, and waits for a turn. The permit ends before the write, so a client that does not read holds none.
    pub(super) async fn next(&self) {
        let _permit = match &self.0 {
            Some(permits) => permits.acquire().await.ok(),
            None => None,
        };
        task::yield_now().await;
    }
}

/// Where replies and calls go out.
#[derive(Debug)]
pub(crate) struct SocketWriter {
    writer: Writer,
    stall: Option<Duration>,
    pub(super) turns: SendTurns,
    /// Bytes that went since somebody asked.
    sent: u64,
    is_holding_back: bool,
    #[cfg(all(test, simulated))]
    pub(super) sends: usize,
}

impl SocketWriter {
    /// If a peer takes no bytes for `stall`, writes fail.
    pub(crate) fn new(writer: net::Writer, stall: Option<Duration>) -> Self {
        Self {
            writer: Writer::new(Socket(writer)),
            stall,
            turns: SendTurns::default(),
            sent: 0,
            is_holding_back: false,
            #[cfg(all(test, simulated))]
            sends: 0,
        }
    }

    pub(crate) fn with_turns(self, turns: SendTurns) -> Self {
        Self { turns, ..self }
    }

    /// Returns the connection's half, for the TLS handshake that precedes all responses.
    pub(crate) fn writer(&mut self) -> &mut Writer {
        &mut self.writer
    }

    /// While this is set, every write promises that another follows at once, so the kernel may hold back a partial packet.
    pub(crate) fn hold_back(&mut self, is_holding_back: bool) {
        self.is_holding_back = is_holding_back;
    }

    /// How many bytes went since this was asked last.
    pub(crate) fn take_sent(&mut self) -> u64 {
        std::mem::take(&mut self.sent)
    }

    /// Sends all of `bytes`, a part of the answer that is `held`; `more` promises that more follow at once. Not safe to
    /// cancel.
    ///
    /// # Errors
    /// If the connection broke or stalled; some bytes may have gone.
    pub(crate) async fn write_all(
        &mut self,
        bytes: &[u8],
        more: bool,
        held: &Held,
    ) -> io::Result<()> {
        let mut pieces = bytes.chunks(PIECE).peekable();
        while let Some(piece) = pieces.next() {
            let more = more || self.is_holding_back || pieces.peek().is_some();
            // Pinned here, because each wrapper would hold a future that it takes by value twice.
            let written = pin!(self.writer.write_all(piece, more));
            in_time(self.stall, pin!(held.during(written))).await?;
            self.sent += piece.len() as u64;
            #[cfg(all(test, simulated))]
            {
                self.sends += 1;
            }
            if pieces.peek().is_some() {
                // A fast reader never fills the socket, so other connections would wait for the whole response.
                self.turns.next().await;
            }
        }
        Ok(())
    }

    /// Sends the bytes `position .. position + len` of `file`, a part of the answer that is `held`. Not safe to cancel.
    ///
    /// # Errors
    /// If the connection broke or stalled, or the file cannot be read; some bytes may have gone.
    pub(crate) async fn send_file(
        &mut self,
        file: &OpenSegment,
        mut position: u64,
        len: u64,
        held: &Held,
    ) -> io::Result<()> {
        let end = position + len;
        while position < end {
            let in_file = file.buffered().map_or(end, |tail| tail.start.min(end));
            let piece = match self.writer.plaintext().filter(|_| position < in_file) {
                Some(Socket(socket)) => {
                    let piece = (in_file - position).min(FILE_PIECE);
                    in_time(
                        self.stall,
                        held.during(socket.send_file(file.file(), position, piece)),
                    )
                    .await?;
                    self.sent += piece;
                    #[cfg(all(test, simulated))]
                    {
                        self.sends += 1;
                    }
                    piece
                }
                // TLS encrypts in this process, and the log's tail is only in its memory.
                None => {
                    let piece = (end - position).min(stream::PIECE as u64);
                    let bytes = file.read_at(position, piece as usize).await?;
                    if (bytes.len() as u64) < piece {
                        return Err(io::ErrorKind::UnexpectedEof.into());
                    }
                    self.write_all(&bytes, position + piece < end, held).await?;
                    piece
                }
            };
            position += piece;
            if position < end {
                // The kernel may take all of it at once, and others have had to wait for that.
                self.turns.next().await;
            }
        }
        Ok(())
    }

    /// Tells the peer that no more bytes follow.
    pub(crate) async fn shutdown(&mut self) {
        if self.writer.plaintext().is_none() {
            let notify = async {
                self.writer.notify_close().await;
                Ok(())
            };
            let _ = within(CLOSE_TIMEOUT, notify).await;
        }
        self.writer.socket().0.shutdown().await;
    }
}

async fn in_time(
    stall: Option<Duration>,
    work: impl Future<Output = io::Result<()>>,
) -> io::Result<()> {
    match stall {
        Some(stall) => within(stall, work).await,
        None => work.await,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::io::process;
    use crate::network::response_budget::ResponseBudget;

    #[test]
    fn a_peer_that_takes_nothing_is_given_up() {
        process::run(async {
            let bound = net::bind("127.0.0.1:0").await.expect("an address");
            let address = bound.local_addr().expect("an address").to_string();
            let mut listener = bound.listen().expect("a listener");
            let (reader, _) = net::connect(&address).await.expect("a connection");
            let (_, writer, _) = listener.accept().await.expect("a connection");
            let mut outlet = SocketWriter::new(writer, Some(Duration::from_millis(100)));
            let more_than_any_buffer = vec![0; 64 << 20];
            let held = ResponseBudget::new(1, 1).hold(0);
            let stalled = outlet.write_all(&more_than_any_buffer, false, &held);
            let stalled = stalled.await;
            let error = stalled.expect_err("nobody reads");
            assert_eq!(error.kind(), io::ErrorKind::TimedOut);
            drop(reader);
        });
    }
}
