//! Secures a connection to another node's controller listener.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::wire::generated::{SaslAuthenticateRequest, SaslHandshakeRequest};
use highwater_core::wire::{Message, Reader, Request, Str};
use highwater_security::ClientSecurity;
use highwater_security::sasl::Login;
use highwater_security::tls::stream;

use super::line::framed;
use crate::io::{clock, entropy, net, task};
use crate::runtime::time::within;
use crate::transport::framing::{Frames, invalid};
use crate::transport::{LOGIN_TIMEOUT, Socket, Writer};

/// The last version of both SASL APIs whose response header is only the correlation id.
const VERSION: i16 = 1;

/// The limit on a response until the caller sets its own.
const MAX_RESPONSE_BYTES: u32 = 64 * 1024;

/// An authenticated connection.
#[derive(Debug)]
pub(super) struct Connection {
    pub(super) frames: Frames,
    pub(super) writer: Writer,
    /// From when on the connection must authenticate again before it sends a request (KIP-368).
    pub(super) renew_at: Duration,
    login: Option<Arc<Login>>,
}

impl Connection {
    pub(super) async fn secure(
        (reader, writer): (net::Reader, net::Writer),
        address: &str,
        security: &ClientSecurity,
    ) -> io::Result<Self> {
        let mut connection = Self {
            frames: Frames::new("a response", reader, MAX_RESPONSE_BYTES),
            writer: Writer::new(Socket(writer)),
            renew_at: Duration::MAX,
            login: security.sasl.clone(),
        };
        if let Some(tls) = &security.tls {
            within(
                LOGIN_TIMEOUT,
                stream::connect(
                    tls,
                    address,
                    connection.frames.reader(),
                    &mut connection.writer,
                ),
            )
            .await?;
        }
        connection.authenticate().await?;
        Ok(connection)
    }

    /// Runs SASL, if the listener has it. No response may be outstanding.
    pub(super) async fn authenticate(&mut self) -> io::Result<()> {
        let Some(login) = self.login.clone() else {
            return Ok(());
        };
        let exchange = async {
            let started = clock::mono();
            let handshake = self
                .call(
                    SaslHandshakeRequest {
                        mechanism: Str::from_static(login.mechanism().name()),
                        ..Default::default()
                    },
                    VERSION,
                )
                .await?;
            let (nonce, now_ms) = (entropy::bytes16(), clock::wall_ms());
            let begun = task::compute(move || login.begin(&handshake, nonce, now_ms)).await;
            // Only this kind is logged, and a failure to get an OAuth token must be.
            let mut attempt =
                begun.map_err(|error| io::Error::new(io::ErrorKind::PermissionDenied, error))?;
            while let Some(auth_bytes) = attempt.message() {
                let response = self
                    .call(
                        SaslAuthenticateRequest {
                            auth_bytes,
                            ..Default::default()
                        },
                        VERSION,
                    )
                    .await?;
                // SCRAM hashes the password thousands of times.
                attempt =
                    task::compute(move || attempt.on_response(&response).map(|()| attempt)).await?;
            }
            self.renew_at = attempt
                .renew_after()
                .map_or(Duration::MAX, |after| started + after);
            Ok(())
        };
        within(LOGIN_TIMEOUT, exchange).await
    }

    /// Sends a request whose response header is only the correlation id, and waits for the response.
    pub(super) async fn call<R: Request>(
        &mut self,
        request: R,
        version: i16,
    ) -> io::Result<R::Response> {
        let malformed = |error| invalid(&format!("{}: {error}", R::NAME));
        let frame = framed(R::API_KEY, version, 0, &Str::default(), |w| {
            request.encode(w, version)
        })
        .map_err(malformed)?;
        self.writer.write_all(&frame, false).await?;
        let len = self
            .frames
            .next_len()
            .await?
            .ok_or(io::ErrorKind::UnexpectedEof)?;
        let reader = &mut Reader::new(self.frames.take(len).await?, MAX_RESPONSE_BYTES as usize);
        reader
            .i32()
            .and_then(|_correlation_id| R::Response::decode(reader, version))
            .map_err(malformed)
    }
}
