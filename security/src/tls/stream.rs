//! The two halves of a connection, with or without TLS, over any socket.
//!
//! An idle TLS connection holds a few kilobytes. A busy one holds at most [`PIECE`] bytes of ciphertext in each direction.

use std::io;

use bytes::BytesMut;
use rustls_pki_types::CertificateDer;

use super::{Session, Tls};

/// The most bytes that are encrypted, or read for decryption, at a time.
pub const PIECE: usize = 128 * 1024;

/// The size of the read that waits for a peer's next message.
const IDLE_READ: usize = 2 * 1024;

/// The largest TLS record on the wire (RFC 5246, 6.2.3).
const MAX_RECORD: usize = 5 + (16 + 2) * 1024;

/// The receiving half of a socket.
pub trait Source: Send {
    /// Appends bytes to the spare capacity of `buffer`, and returns how many. 0 is the end of the stream. Safe to cancel.
    ///
    /// The peer's current message has at least `expected` more bytes, so the read may wait for them.
    fn read(
        &mut self,
        buffer: &mut BytesMut,
        expected: usize,
    ) -> impl Future<Output = io::Result<usize>> + Send;
}

/// The sending half of a socket.
pub trait Sink: Send {
    /// Sends all of `bytes`. `more` promises that another write follows at once.
    fn write_all(
        &mut self,
        bytes: &[u8],
        more: bool,
    ) -> impl Future<Output = io::Result<()>> + Send;
}

/// The receiving half of a connection.
#[derive(Debug)]
pub struct Reader<S> {
    socket: S,
    session: Option<Session>,
    /// Read from the socket, and not yet decrypted.
    ciphertext: BytesMut,
}

impl<S: Source> Reader<S> {
    /// A half without TLS, until [`accept`] or [`connect`] adds it.
    pub fn new(socket: S) -> Self {
        Self {
            socket,
            session: None,
            ciphertext: BytesMut::new(),
        }
    }

    /// As [`Source::read`].
    ///
    /// # Errors
    /// If the connection broke, or (`PermissionDenied`) TLS failed.
    pub async fn read(&mut self, buffer: &mut BytesMut, expected: usize) -> io::Result<usize> {
        let Some(session) = &self.session else {
            return self.socket.read(buffer, expected).await;
        };
        // rustls may already hold most of a record.
        let mut on_the_wire = expected.saturating_sub(MAX_RECORD);
        let before = buffer.len();
        loop {
            let is_closed = session.take_plaintext(buffer)?;
            let read = buffer.len() - before;
            if is_closed
                || buffer.len() == buffer.capacity()
                || read > 0 && self.ciphertext.is_empty()
            {
                return Ok(read);
            }
            if self.ciphertext.is_empty() {
                self.ciphertext = BytesMut::with_capacity((expected + IDLE_READ).min(PIECE));
                let expected = std::mem::take(&mut on_the_wire);
                // Kafka's messages carry their length, so an end without close_notify hides nothing.
                if self.socket.read(&mut self.ciphertext, expected).await? == 0 {
                    return Ok(0);
                }
            }
            session.feed(&mut self.ciphertext)?;
        }
    }
}

/// The sending half of a connection.
#[derive(Debug)]
pub struct Writer<S> {
    socket: S,
    session: Option<Session>,
}

impl<S: Sink> Writer<S> {
    /// A half without TLS, until [`accept`] or [`connect`] adds it.
    pub fn new(socket: S) -> Self {
        Self {
            socket,
            session: None,
        }
    }

    /// Returns the socket if bytes may go to it unencrypted, as with `sendfile`.
    pub fn plaintext(&mut self) -> Option<&mut S> {
        self.session.is_none().then_some(&mut self.socket)
    }

    /// As [`Sink::write_all`]. Not safe to cancel.
    ///
    /// # Errors
    /// If the connection broke.
    pub async fn write_all(&mut self, bytes: &[u8], more: bool) -> io::Result<()> {
        let Some(session) = &self.session else {
            return self.socket.write_all(bytes, more).await;
        };
        let mut pieces = bytes.chunks(PIECE).peekable();
        while let Some(piece) = pieces.next() {
            let ciphertext = session.output(piece)?;
            self.socket
                .write_all(&ciphertext, more || pieces.peek().is_some())
                .await?;
        }
        Ok(())
    }

    /// Sends close_notify if the connection has TLS. That waits while the peer does not read.
    pub async fn notify_close(&mut self) {
        if let Some(session) = &self.session {
            session.send_close_notify();
            if let Ok(ciphertext) = session.output(&[]) {
                // The peer may be gone already.
                let _ = self.socket.write_all(&ciphertext, false).await;
            }
        }
    }

    /// Returns the socket, to shut it down.
    pub fn socket(&mut self) -> &mut S {
        &mut self.socket
    }
}

/// Does the server's side of the handshake. Returns the client's certificate, if it presented one.
///
/// # Errors
/// If the connection broke, or (`PermissionDenied`) TLS failed.
pub async fn accept(
    tls: &Tls,
    reader: &mut Reader<impl Source>,
    writer: &mut Writer<impl Sink>,
) -> io::Result<Option<CertificateDer<'static>>> {
    let session = handshake(tls.accept()?, reader, writer).await?;
    Ok(session.peer_certificate())
}

/// Does the client's side of the handshake with the server at `address`, which is `HOST:PORT`.
///
/// # Errors
/// As [`accept`].
pub async fn connect(
    tls: &Tls,
    address: &str,
    reader: &mut Reader<impl Source>,
    writer: &mut Writer<impl Sink>,
) -> io::Result<()> {
    handshake(tls.connect(address)?, reader, writer)
        .await
        .map(drop)
}

async fn handshake(
    session: Session,
    reader: &mut Reader<impl Source>,
    writer: &mut Writer<impl Sink>,
) -> io::Result<Session> {
    let mut fed = Ok(());
    loop {
        // After a failure this is the alert that tells the peer why.
        let output = session.output(&[])?;
        let written = writer.socket.write_all(&output, false).await;
        fed.and(written)?;
        if !session.is_handshaking() {
            (reader.session, writer.session) = (Some(session.clone()), Some(session.clone()));
            return Ok(session);
        }
        if reader.ciphertext.is_empty() {
            reader.ciphertext.reserve(IDLE_READ);
            if reader.socket.read(&mut reader.ciphertext, 0).await? == 0 {
                let why =
                    "the connection closed during the TLS handshake: the peer may not be using TLS";
                return Err(io::Error::new(io::ErrorKind::UnexpectedEof, why));
            }
        }
        fed = session.feed(&mut reader.ciphertext);
    }
}
