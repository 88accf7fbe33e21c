//! Who a connection's client is: the TLS handshake, SASL (KIP-43, KIP-152) and re-authentication (KIP-368).

use std::io;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use highwater_core::ErrorCode;
use highwater_core::api::{Body, Response};
use highwater_core::security::Identity;
use highwater_core::wire::generated::{
    ApiVersionsRequest, SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
    SaslHandshakeResponse,
};
use highwater_core::wire::{Request as _, Str};
use highwater_security::sasl::{Authenticated, Context, Exchange, Failure, Mechanism};
use highwater_security::tls::stream;

use super::Policy;
use super::refresh::await_signing_key;
use crate::config::security::{ListenerSecurity, Sasl};
use crate::io::{clock, entropy};
use crate::transport::{Reader, Writer};

/// The authentication state of one connection. An error of kind `PermissionDenied` is a failed login.
#[derive(Debug)]
pub(crate) struct Session {
    sasl: Option<Arc<Sasl>>,
    identity: Identity,
    /// The mechanism of the first successful exchange.
    mechanism: Option<Mechanism>,
    /// The exchange in progress.
    exchange: Option<Box<Exchange>>,
    /// After SaslHandshake v0, the messages of the exchange have no Kafka header.
    is_raw: bool,
    expires: Option<Duration>,
}

/// The response to a SASL request, and the error with which the connection closes after it.
pub(crate) type Outcome = (Response, Option<io::Error>);

fn denied(why: impl Into<String>) -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, why.into())
}

fn failed(mechanism: Mechanism, failure: &Failure) -> io::Error {
    let user = failure
        .user
        .as_ref()
        .map(|user| format!(" of {:?}", &user[..user.floor_char_boundary(256)]));
    denied(format!(
        "{} login{} failed: {}",
        mechanism.name(),
        user.unwrap_or_default(),
        failure.reason
    ))
}

impl Session {
    /// Does the TLS handshake, if the listener has one.
    pub(crate) async fn accept(
        listener: &ListenerSecurity,
        reader: &mut Reader,
        writer: &mut Writer,
    ) -> io::Result<Self> {
        let mut identity = Identity::default();
        if let Some(tls) = &listener.tls
            // Boxed, because the connection's task would otherwise keep the handshake's size for its whole life.
            && let Some(certificate) = Box::pin(stream::accept(tls, reader, writer)).await?
            && listener.sasl.is_none()
        {
            identity.principal = format!("User:{}", tls.user(&certificate)?).into();
        }
        Ok(Self {
            sasl: listener.sasl.clone(),
            identity,
            mechanism: None,
            exchange: None,
            is_raw: false,
            expires: None,
        })
    }

    pub(crate) fn identity(&self) -> &Identity {
        &self.identity
    }

    /// Returns the limit on a request's size while the client is authenticating, and `None` afterwards.
    pub(crate) fn login_limit(&self) -> Option<u32> {
        self.sasl
            .as_ref()
            .filter(|_| self.mechanism.is_none() || self.exchange.is_some())
            .map(|sasl| sasl.max_request_bytes)
    }

    pub(crate) fn is_authenticated(&self) -> bool {
        self.sasl.is_none() || self.mechanism.is_some()
    }

    pub(crate) fn expects_raw_message(&self) -> bool {
        self.is_raw && self.exchange.is_some()
    }

    /// Returns the failure of a client that disconnected instead of acknowledging it.
    pub(crate) fn unacknowledged_failure(&self) -> Option<io::Error> {
        let exchange = self.exchange.as_ref()?;
        Some(failed(exchange.mechanism(), exchange.failure()?))
    }

    /// Checks that the client may send a request of this API now.
    pub(crate) fn check(&self, key: i16) -> io::Result<()> {
        match key {
            SaslHandshakeRequest::API_KEY | SaslAuthenticateRequest::API_KEY => Ok(()),
            ApiVersionsRequest::API_KEY if !self.is_authenticated() => Ok(()),
            _ if self.login_limit().is_some() => Err(denied(format!(
                "the client sent API {key} before it authenticated; the listener needs SASL"
            ))),
            _ if self.expires.is_some_and(|expires| clock::mono() >= expires) => {
                Err(io::Error::new(
                    io::ErrorKind::TimedOut,
                    "the SASL session expired, and the client did not authenticate again",
                ))
            }
            _ => Ok(()),
        }
    }

    /// Handles a SASL request. Returns `None` for a request that the core answers. An error closes the connection without a response.
    pub(crate) async fn on_request(
        &mut self,
        body: &Body,
        version: i16,
        policy: &Policy,
    ) -> io::Result<Option<Outcome>> {
        let Some(sasl) = self.sasl.clone() else {
            return Ok(None);
        };
        let outcome = match body {
            // As in Kafka, only a session that expires can be renewed.
            _ if self.login_limit().is_none() && self.expires.is_none() => return Ok(None),
            Body::SaslHandshake(request) => self.handshake(&sasl, &request.mechanism, version),
            Body::SaslAuthenticate(request) if self.login_limit().is_some() => {
                await_signing_key(&sasl, &request.auth_bytes).await?;
                self.authenticate(&sasl, &request.auth_bytes, policy)
            }
            _ => return Ok(None),
        };
        if outcome.1.is_some() {
            clock::sleep(sasl.failure_delay).await;
        }
        Ok(Some(outcome))
    }

    /// Handles a message after SaslHandshake v0. That version has no way to report an error.
    pub(crate) async fn on_raw_message(
        &mut self,
        message: &[u8],
        policy: &Policy,
    ) -> io::Result<Bytes> {
        let sasl = self.sasl.clone().ok_or(io::ErrorKind::Unsupported)?;
        await_signing_key(&sasl, message).await?;
        let result = self.step(&sasl, message, policy);
        if result.is_err() {
            clock::sleep(sasl.failure_delay).await;
        }
        let (reply, _) = result.map_err(|(_, error)| error)?;
        Ok([&(reply.len() as u32).to_be_bytes()[..], &reply]
            .concat()
            .into())
    }

    fn handshake(&mut self, sasl: &Sasl, name: &str, version: i16) -> Outcome {
        let mechanisms = sasl
            .server
            .mechanisms()
            .iter()
            .map(|one| Str::from_static(one.name()))
            .collect();
        let respond = |code: ErrorCode| {
            Response::SaslHandshake(SaslHandshakeResponse {
                error_code: code.code(),
                mechanisms,
                ..Default::default()
            })
        };
        let (code, why) = match sasl.server.begin(name) {
            _ if self.exchange.is_some() => (
                ErrorCode::IllegalSaslState,
                "the client sent SaslHandshake twice".to_owned(),
            ),
            None => (
                ErrorCode::UnsupportedSaslMechanism,
                format!(
                    "the mechanism {:?} is not enabled",
                    &name[..name.floor_char_boundary(32)]
                ),
            ),
            Some(exchange)
                if self
                    .mechanism
                    .is_some_and(|first| first != exchange.mechanism())
                    || self.mechanism.is_some() && version == 0 =>
            {
                (
                    ErrorCode::IllegalSaslState,
                    "re-authentication needs the same mechanism and SaslHandshake v1".to_owned(),
                )
            }
            Some(exchange) => {
                (self.exchange, self.is_raw) = (Some(Box::new(exchange)), version == 0);
                return (respond(ErrorCode::None), None);
            }
        };
        (respond(code), Some(denied(why)))
    }

    fn authenticate(&mut self, sasl: &Sasl, message: &[u8], policy: &Policy) -> Outcome {
        let code = if self.exchange.is_some() {
            ErrorCode::SaslAuthenticationFailed
        } else {
            ErrorCode::IllegalSaslState
        };
        let (response, error) = match self.step(sasl, message, policy) {
            Ok((reply, lifetime)) => {
                let session_lifetime_ms =
                    lifetime.map_or(0, |lifetime| lifetime.as_millis() as i64);
                (
                    SaslAuthenticateResponse {
                        auth_bytes: reply.into(),
                        session_lifetime_ms,
                        error_message: None,
                        ..Default::default()
                    },
                    None,
                )
            }
            Err((message, error)) => (
                SaslAuthenticateResponse {
                    error_code: code.code(),
                    error_message: Some(message.into()),
                    ..Default::default()
                },
                Some(error),
            ),
        };
        (Response::SaslAuthenticate(response), error)
    }

    /// Returns the reply and the session's lifetime, or the message for the client and the error for the log.
    fn step(
        &mut self,
        sasl: &Sasl,
        message: &[u8],
        policy: &Policy,
    ) -> Result<(Vec<u8>, Option<Duration>), (String, io::Error)> {
        const NO_HANDSHAKE: &str = "the client sent SaslAuthenticate before SaslHandshake";
        let mut exchange = self
            .exchange
            .take()
            .ok_or_else(|| (NO_HANDSHAKE.to_owned(), denied(NO_HANDSHAKE)))?;
        let mechanism = exchange.mechanism();
        let fail = |failure: Failure| (failure.message(mechanism), failed(mechanism, &failure));
        let security = policy.security().unwrap_or_default();
        if let Some(id) = policy.cluster_id.get() {
            sasl.server.set_cluster_key(*id);
        }
        let context = Context {
            credentials: &security.credentials,
            nonce: entropy::bytes16(),
            now_ms: clock::wall_ms(),
        };
        let step = sasl
            .server
            .step(&mut exchange, message, context)
            .map_err(fail)?;
        let Some(client @ Authenticated { user, scram, .. }) = &step.authenticated else {
            self.exchange = Some(exchange);
            return Ok((step.reply, None));
        };
        if self.mechanism.is_some() && user != self.identity.user() {
            return Err(fail("re-authentication cannot change the user".into()));
        }
        self.identity = Identity {
            principal: format!("User:{user}").into(),
            scram: *scram,
            forwarder: None,
        };
        self.mechanism = Some(mechanism);
        let lifetime = sasl.server.lifetime(mechanism, client, context.now_ms);
        self.expires = lifetime.map(|lifetime| clock::mono() + lifetime);
        Ok((step.reply, lifetime))
    }
}
