//! The delegation token APIs (KIP-48), which respond as Kafka does without `delegation.token.secret.key`.
//!
//! They are served because tools guess a broker's release from its list of APIs, and take one without these for Kafka 1.0.

use crate::error::ErrorCode;
use crate::protocol::Response;
use crate::security::{ANONYMOUS, Identity};
use crate::wire::Str;
use crate::wire::generated::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse, DescribeDelegationTokenResponse,
    ExpireDelegationTokenResponse, RenewDelegationTokenResponse,
};

const NO_TIMESTAMP: i64 = -1;
const USER: Str = Str::from_static("User");

fn error_code(identity: &Identity) -> i16 {
    if identity.principal == ANONYMOUS {
        ErrorCode::DelegationTokenRequestNotAllowed.code()
    } else {
        ErrorCode::DelegationTokenAuthDisabled.code()
    }
}

pub(crate) fn create(
    identity: &Identity,
    version: i16,
    request: CreateDelegationTokenRequest,
) -> Response {
    let requester = (USER, Str::from(identity.user()));
    let owner = match request.owner_principal_name.filter(|name| !name.is_empty()) {
        Some(name) => (request.owner_principal_type.unwrap_or(USER), name),
        None => requester.clone(),
    };
    let requester = if version >= 3 {
        requester
    } else {
        Default::default()
    };
    Response::CreateDelegationToken(CreateDelegationTokenResponse {
        error_code: error_code(identity),
        principal_type: owner.0,
        principal_name: owner.1,
        token_requester_principal_type: requester.0,
        token_requester_principal_name: requester.1,
        issue_timestamp_ms: NO_TIMESTAMP,
        expiry_timestamp_ms: NO_TIMESTAMP,
        max_timestamp_ms: NO_TIMESTAMP,
        ..Default::default()
    })
}

pub(crate) fn renew(identity: &Identity) -> Response {
    Response::RenewDelegationToken(RenewDelegationTokenResponse {
        error_code: error_code(identity),
        expiry_timestamp_ms: NO_TIMESTAMP,
        ..Default::default()
    })
}

pub(crate) fn expire(identity: &Identity) -> Response {
    Response::ExpireDelegationToken(ExpireDelegationTokenResponse {
        error_code: error_code(identity),
        expiry_timestamp_ms: NO_TIMESTAMP,
        ..Default::default()
    })
}

pub(crate) fn describe(identity: &Identity) -> Response {
    Response::DescribeDelegationToken(DescribeDelegationTokenResponse {
        error_code: error_code(identity),
        ..Default::default()
    })
}
