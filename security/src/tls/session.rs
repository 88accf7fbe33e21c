//! The rustls state of one connection.

use std::io::{self, BufRead as _, Read as _, Write as _};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use bytes::{Buf as _, BytesMut};
use rustls::Connection;
use rustls::pki_types::CertificateDer;

use super::verify::explain;

/// The TLS state that both halves use. No half holds the lock while it waits.
#[derive(Clone, Debug)]
pub(super) struct Session(Arc<Mutex<Connection>>);

impl Session {
    pub(super) fn new(mut tls: Connection) -> Self {
        // `Writer` limits what is buffered.
        tls.set_buffer_limit(None);
        Self(Arc::new(Mutex::new(tls)))
    }

    fn lock(&self) -> MutexGuard<'_, Connection> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Passes some of `ciphertext` to rustls.
    pub(super) fn feed(&self, ciphertext: &mut BytesMut) -> io::Result<()> {
        let mut tls = self.lock();
        match tls.read_tls(&mut &ciphertext[..])? {
            // The peer has sent close_notify, and rustls takes nothing after it.
            0 => ciphertext.clear(),
            taken => ciphertext.advance(taken),
        }
        tls.process_new_packets()
            .map(drop)
            .map_err(|error| explain(&error))
    }

    /// Encrypts `plaintext`, and returns all that is waiting to be sent.
    pub(super) fn output(&self, plaintext: &[u8]) -> io::Result<Vec<u8>> {
        let mut tls = self.lock();
        tls.writer().write_all(plaintext)?;
        let mut ciphertext = Vec::with_capacity(plaintext.len() + plaintext.len() / 256 + 64);
        while tls.wants_write() {
            tls.write_tls(&mut ciphertext)?;
        }
        Ok(ciphertext)
    }

    /// Moves decrypted bytes into the spare capacity of `buffer`. Returns true at the end of the stream.
    pub(super) fn take_plaintext(&self, buffer: &mut BytesMut) -> io::Result<bool> {
        let mut tls = self.lock();
        let mut reader = tls.reader().take((buffer.capacity() - buffer.len()) as u64);
        while reader.limit() > 0 {
            let chunk = match reader.fill_buf() {
                Ok([]) => return Ok(true),
                Ok(chunk) => chunk,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => break,
                Err(error) => return Err(error),
            };
            buffer.extend_from_slice(chunk);
            let taken = chunk.len();
            reader.consume(taken);
        }
        Ok(false)
    }

    pub(super) fn is_handshaking(&self) -> bool {
        self.lock().is_handshaking()
    }

    pub(super) fn peer_certificate(&self) -> Option<CertificateDer<'static>> {
        self.lock().peer_certificates()?.first().cloned()
    }

    pub(super) fn send_close_notify(&self) {
        self.lock().send_close_notify();
    }
}
