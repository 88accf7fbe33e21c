//! A connection to a broker, with the API versions that the broker supports and its throttle state.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::time::Duration;

use highwater_core::wire::Request;
use highwater_core::wire::generated::ApiVersionsRequest;

use crate::connection::Connection;
use crate::error::Error;
use crate::io::clock;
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
}

impl Link {
    /// Connects to `address` and asks for its API versions.
    pub(crate) async fn open(
        address: &str,
        client_id: &str,
        timeout: Duration,
    ) -> Result<Self, Error> {
        match Self::handshake(address, client_id, timeout, NAMED).await {
            // An old broker rejects an unknown version with a response in version 0, which does not decode.
            Err(error) if error.kind() == ErrorKind::InvalidData => {
                Self::handshake(address, client_id, timeout, OLDEST)
                    .await
                    .map_err(|_| Error::Protocol(error))
            }
            other => other.map_err(|why| unreachable_at(address, why)),
        }
    }

    async fn handshake(
        address: &str,
        client_id: &str,
        timeout: Duration,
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
        let mut connection = Connection::open(address, client_id, timeout).await?;
        let pending = connection.send(&request, version, timeout).await?;
        let response = pending.answer(timeout).await?;
        let apis = response.api_keys.iter();
        Ok(Self {
            connection,
            versions: apis
                .map(|api| (api.api_key, (api.min_version, api.max_version)))
                .collect(),
            throttled_until: Duration::ZERO,
        })
    }

    /// Waits until throttling ends, so that the wait does not count against the request's timeout. Returns the version to send.
    pub(crate) async fn ready<R: Request>(&self) -> Result<i16, Error> {
        let wait = self.throttled_until.saturating_sub(clock::mono());
        if !wait.is_zero() {
            clock::sleep(wait).await;
        }
        version::<R>(self.versions.get(&R::API_KEY).copied())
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
