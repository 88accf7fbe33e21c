//! ApiVersions: what the node serves (KIP-35, KIP-511).

use alloc::vec::Vec;

use crate::command::{FEATURES, KAFKA};
use crate::error::ErrorCode;
use crate::protocol::{APIS, Api, Response};
use crate::wire::generated::api_versions_response::{
    ApiVersion, FinalizedFeatureKey, SupportedFeatureKey,
};
use crate::wire::generated::{
    ApiVersionsRequest, ApiVersionsResponse, ConsumerGroupDescribeRequest,
    ConsumerGroupHeartbeatRequest, ProduceRequest, StreamsGroupDescribeRequest,
    StreamsGroupHeartbeatRequest,
};
use crate::wire::{Request, Str};

/// The answer to a version of ApiVersions that is not known: in version 0, with just the row that tells
/// which versions are.
pub fn unsupported() -> Response {
    let itself = |api: &&Api| api.key == ApiVersionsRequest::API_KEY;
    Response::ApiVersions(ApiVersionsResponse {
        error_code: ErrorCode::UnsupportedVersion.code(),
        api_keys: APIS.iter().filter(itself).map(row).collect(),
        ..ApiVersionsResponse::default()
    })
}

/// Produce is announced from version 0, as Kafka does, because old librdkafka takes its absence as "no compression"
/// (KAFKA-18659).
fn row(api: &Api) -> ApiVersion {
    let is_produce = api.key == ProduceRequest::API_KEY;
    ApiVersion {
        api_key: api.key,
        min_version: if is_produce { 0 } else { api.min },
        max_version: api.max,
        ..ApiVersion::default()
    }
}

/// All that clients may ask, by key.
pub(crate) fn api_versions(
    turn: &crate::turn::Turn<'_>,
    version: i16,
    request: &ApiVersionsRequest,
) -> Response {
    let software = [
        &request.client_software_name,
        &request.client_software_version,
    ];
    if version >= 3 && !software.into_iter().all(|name| is_software(name)) {
        return Response::ApiVersions(ApiVersionsResponse {
            error_code: ErrorCode::InvalidRequest.code(),
            ..ApiVersionsResponse::default()
        });
    }
    let (config, image) = (turn.config, turn.image);
    let mut api_keys: Vec<ApiVersion> = APIS.iter().map(row).collect();
    // Some clients choose the consumer protocol because it is listed.
    let groups = &config.consumer_groups;
    if !groups.is_enabled {
        let keys = [
            ConsumerGroupHeartbeatRequest::API_KEY,
            ConsumerGroupDescribeRequest::API_KEY,
        ];
        api_keys.retain(|row| !keys.contains(&row.api_key));
    }
    let groups = &config.streams_groups;
    if !groups.is_enabled {
        let keys = [
            StreamsGroupHeartbeatRequest::API_KEY,
            StreamsGroupDescribeRequest::API_KEY,
        ];
        api_keys.retain(|row| !keys.contains(&row.api_key));
    }
    api_keys.sort_by_key(|row| row.api_key);
    let supported = FEATURES.iter().chain([&KAFKA]);
    // Java clients 3.3 to 3.7 throw on a minimum of 0. Version 4 of the request tells that a client accepts it (KAFKA-17011).
    let supported = supported.filter(|feature| version >= 4 || *feature.levels.start() > 0);
    let supported = supported.map(|feature| SupportedFeatureKey {
        name: Str::from_static(feature.name),
        min_version: *feature.levels.start(),
        max_version: *feature.levels.end(),
        ..SupportedFeatureKey::default()
    });
    let kafka = (Str::from_static(KAFKA.name), *KAFKA.levels.end());
    let finalized = image
        .features
        .iter()
        .map(|(name, level)| (name.clone(), *level));
    let finalized = finalized
        .chain([kafka])
        .filter(|(_, level)| *level > 0)
        .map(|(name, level)| FinalizedFeatureKey {
            name,
            min_version_level: level,
            max_version_level: level,
            ..FinalizedFeatureKey::default()
        });
    Response::ApiVersions(ApiVersionsResponse {
        api_keys,
        supported_features: supported.collect(),
        finalized_features_epoch: image.index.0 as i64,
        finalized_features: finalized.collect(),
        ..ApiVersionsResponse::default()
    })
}

/// KIP-511: letters, digits, `.` and `-`, with a letter or a digit at both ends.
fn is_software(name: &str) -> bool {
    let inner = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'.' || byte == b'-';
    let ends = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    let bytes = name.as_bytes();
    ends(bytes.first()) && ends(bytes.last()) && bytes.iter().all(|&byte| inner(byte))
}
