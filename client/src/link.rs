//! A connection to a broker, with the API versions that the broker supports and its throttle state.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::wire::Request;
use highwater_core::wire::generated::{
    ApiVersionsRequest, SaslAuthenticateRequest, SaslHandshakeRequest,
};
use highwater_security::ClientSecurity;
use highwater_security::sasl::{Login, PROVIDER_UNAVAILABLE};

use crate::addresses;
use crate::connection::Connection;
use crate::error::{Error, Suspect};
use crate::io::{clock, entropy, task};
use crate::versions::version;

/// The first version of ApiVersions that names the client software, and the version that every broker supports.
const NAMED: i16 = 3;
const OLDEST: i16 = 0;

#[derive(Debug)]
pub(crate) struct Link {
    pub(crate) connection: Connection,
    /// The supported version range, by API key.
    versions: BTreeMap<i16, (i16, i16)>,
    /// A broker that enforces a quota does not read from the connection until this time (KIP-219).
    throttled_until: Duration,
    address: String,
    timeout: Duration,
    login: Option<Arc<Login>>,
    /// From when on the connection must authenticate before its next request (KIP-368).
    login_at: Duration,
}

impl Link {
    /// Connects to `address` and asks for its API versions. An error assumes that the cluster has advertised the address.
    pub(crate) async fn open(
        address: &str,
        client_id: &str,
        timeout: Duration,
        security: &ClientSecurity,
    ) -> Result<Self, Error> {
        // With its type erased, this adds no depth to the callers' futures, which could exceed the compiler's recursion limit.
        let connect: Pin<Box<dyn Future<Output = _> + Send>> = Box::pin(async {
            let resolved = addresses::resolve(address, timeout).await;
            let resolved = resolved.map_err(|why| unreachable_at(address, why))?;
            let attempts = resolved
                .iter()
                .map(|one| Self::negotiate(address, one, client_id, timeout, security));
            let attempts = Vec::from_iter(attempts);
            let mut link = addresses::first_success(attempts).await?;
            link.authenticate().await?;
            Ok(link)
        });
        connect.await.map_err(|error| match error {
            Error::Unreachable { why, .. } => {
                unreachable_at(address, Suspect::AdvertisedAddress.add_to(why))
            }
            other => other,
        })
    }

    async fn negotiate(
        address: &str,
        resolved: &str,
        client_id: &str,
        timeout: Duration,
        security: &ClientSecurity,
    ) -> Result<Self, Error> {
        let handshake =
            |version| Self::handshake(address, resolved, client_id, timeout, security, version);
        match handshake(NAMED).await {
            // An old broker rejects an unknown version with a response in version 0, which does not decode.
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                handshake(OLDEST).await.map_err(|_| Error::Protocol(error))
            }
            other => other.map_err(|why| login_error(address, why)),
        }
    }

    async fn handshake(
        address: &str,
        resolved: &str,
        client_id: &str,
        timeout: Duration,
        security: &ClientSecurity,
        version: i16,
    ) -> io::Result<Self> {
        let request = match version {
            OLDEST => ApiVersionsRequest::default(),
            _ => ApiVersionsRequest {
                client_software_name: software_name(client_id).into(),
                client_software_version: env!("CARGO_PKG_VERSION").into(),
                ..ApiVersionsRequest::default()
            },
        };
        let mut connection = Connection::open_at(
            address,
            resolved,
            client_id,
            timeout,
            security.tls.as_deref(),
        )
        .await?;
        let pending = connection.send(&request, version, timeout).await?;
        let response = pending.answer(timeout).await?;
        let apis = response.api_keys.iter();
        Ok(Self {
            connection,
            versions: apis
                .map(|api| (api.api_key, (api.min_version, api.max_version)))
                .collect(),
            throttled_until: Duration::ZERO,
            address: address.to_owned(),
            timeout,
            login: security.sasl.clone(),
            login_at: Duration::ZERO,
        })
    }

    /// Runs SASL if that is due.
    async fn authenticate(&mut self) -> Result<(), Error> {
        let started = clock::mono();
        let Some(login) = self.login.clone().filter(|_| started >= self.login_at) else {
            return Ok(());
        };
        let handshake = self
            .call(SaslHandshakeRequest {
                mechanism: login.mechanism().name().into(),
                ..Default::default()
            })
            .await?;
        let (nonce, now_ms) = (entropy::bytes16(), clock::wall_ms());
        let attempt = task::compute(move || login.begin(&handshake, nonce, now_ms)).await;
        let mut attempt = attempt.map_err(|why| match why.kind() {
            PROVIDER_UNAVAILABLE => unreachable_at(&self.address, why),
            _ => refused_login(&self.address, &why),
        })?;
        while let Some(auth_bytes) = attempt.message() {
            let response = self
                .call(SaslAuthenticateRequest {
                    auth_bytes,
                    ..Default::default()
                })
                .await?;
            attempt
                .on_response(&response)
                .map_err(|why| refused_login(&self.address, &why))?;
        }
        self.login_at = attempt
            .renew_after()
            .map_or(Duration::MAX, |after| started + after);
        Ok(())
    }

    pub(crate) async fn call<R: Request>(&mut self, request: R) -> Result<R::Response, Error> {
        let version = version::<R>(self.versions.get(&R::API_KEY).copied())?;
        let response = async {
            self.connection
                .send(&request, version, self.timeout)
                .await?
                .answer(self.timeout)
                .await
        }
        .await;
        response.map_err(|why| unreachable_at(&self.address, why))
    }

    /// Waits until throttling ends, so that the wait does not count against the request's timeout. Authenticates again if that is due.
    /// Returns the version to send.
    pub(crate) async fn ready<R: Request>(&mut self) -> Result<i16, Error> {
        let wait = self.throttled_until.saturating_sub(clock::mono());
        if !wait.is_zero() {
            clock::sleep(wait).await;
        }
        if self.login.is_some() {
            // Boxed, as in `open`.
            Box::pin(self.authenticate()).await?;
        }
        version::<R>(self.versions.get(&R::API_KEY).copied())
    }

    pub(crate) fn supports<R: Request>(&self, version: i16) -> bool {
        let range = self.versions.get(&R::API_KEY);
        range.is_some_and(|(min, max)| (min..=max).contains(&&version))
    }

    pub(crate) fn throttle(&mut self, throttle_time_ms: i32) {
        if let Ok(ms @ 1..) = u64::try_from(throttle_time_ms) {
            self.throttled_until = clock::mono() + Duration::from_millis(ms);
        }
    }
}

/// Classifies an I/O error of a request on an open connection.
pub(crate) fn request_error(address: &str, why: io::Error) -> Error {
    match why.kind() {
        ErrorKind::InvalidData | ErrorKind::InvalidInput => Error::Protocol(why),
        _ => Error::Unanswered {
            address: address.to_owned(),
            why,
        },
    }
}

/// Classifies an I/O error while a connection is set up.
fn login_error(address: &str, why: io::Error) -> Error {
    match why.kind() {
        ErrorKind::PermissionDenied => {
            Error::Missing(format!("cannot connect to {address}: {why}"))
        }
        _ => unreachable_at(address, why),
    }
}

fn refused_login(address: &str, why: &io::Error) -> Error {
    Error::refused(
        format!("connecting to {address}"),
        ErrorCode::SaslAuthenticationFailed.code(),
        Some(&why.to_string()),
    )
}

pub(crate) fn unreachable_at(addresses: &str, why: io::Error) -> Error {
    Error::Unreachable {
        addresses: addresses.to_owned(),
        why,
    }
}

/// Returns the client ID if it is a valid `client_software_name`. A broker rejects ApiVersions with an invalid one (KIP-511).
fn software_name(client_id: &str) -> &str {
    let is_valid = !client_id.is_empty()
        && client_id.trim_matches(['-', '.']) == client_id
        && client_id
            .chars()
            .all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '.');
    if is_valid {
        client_id
    } else {
        "highwater-client"
    }
}
