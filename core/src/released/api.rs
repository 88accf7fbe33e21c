//! Kafka's APIs as a driver sees them: requests, responses, and which are served.

use bytes::Bytes;

use super::table::PEER_APIS;
use crate::wire::WireError;

pub use super::messages::{Reply, Request};
pub use super::table::{APIS, Body, Control, Response};
pub use crate::protocol::fetch::FetchReply;
pub use crate::protocol::{
    Api, Client, Origin, Produce, ProducePartition, ProduceTopic, RecordsResponse,
};

/// Returns the API with this key, if it is served on connections of this origin.
pub fn served(key: i16, origin: Origin) -> Option<Api> {
    let peers = PEER_APIS.iter().filter(|_| origin == Origin::Broker);
    APIS.iter().chain(peers).find(|api| api.key == key).copied()
}

/// Decodes a request's body. `frame` begins after the request header.
///
/// # Errors
/// If the API or the version is not served, or the bytes are malformed: Kafka closes the connection then.
pub fn decode(key: i16, version: i16, client: Client, frame: Bytes) -> Result<Request, WireError> {
    let is_node = client.origin == Origin::Broker;
    decode_from(key, version, client, frame, is_node)
}

/// As [`decode`], for a driver that knows whether the sender is a node. Any other sender has the limits of a client, on every listener.
///
/// # Errors
/// As [`decode`].
pub fn decode_from(
    key: i16,
    version: i16,
    client: Client,
    frame: Bytes,
    is_node: bool,
) -> Result<Request, WireError> {
    let unsupported = || WireError::Version {
        message: "request",
        version,
    };
    served(key, client.origin)
        .filter(|api| (api.min..=api.max).contains(&version))
        .ok_or_else(unsupported)?;
    let request = crate::live::decode_from(key, version, client, frame, is_node)?;
    request.try_into().map_err(|_| unsupported())
}

/// ApiVersions (KIP-35, KIP-511).
pub mod api_versions {
    use super::{Origin, Response, served};
    use crate::wire::Request as _;
    use crate::wire::generated::api_versions_response::ApiVersion;
    use crate::wire::generated::{ApiVersionsRequest, ApiVersionsResponse};

    /// Returns the response to an unknown version of ApiVersions. It goes out in version 0, and lists only the versions that are known.
    pub fn unsupported() -> Response {
        let row = served(ApiVersionsRequest::API_KEY, Origin::Client).map(|api| ApiVersion {
            api_key: api.key,
            min_version: api.min,
            max_version: api.max,
        });
        Response::ApiVersions(ApiVersionsResponse {
            error_code: crate::error::ErrorCode::UnsupportedVersion.code(),
            api_keys: row.into_iter().collect(),
            ..ApiVersionsResponse::default()
        })
    }
}
