//! The request headers that log in to a registry.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use super::PREFIX;
use crate::reach::ConfigFile;

pub(super) fn headers(config: &ConfigFile) -> Result<Vec<(&'static str, String)>, String> {
    let get = |key| {
        config
            .get(&format!("{PREFIX}{key}"))
            .or_else(|| config.get(key))
            .filter(|value| !value.is_empty())
    };
    for (key, supported) in [
        ("basic.auth.credentials.source", "USER_INFO"),
        ("bearer.auth.credentials.source", "STATIC_TOKEN"),
    ] {
        if get(key).is_some_and(|source| source != supported) {
            return Err(format!("{key}: only {supported} is supported"));
        }
    }
    for key in ["basic.auth.user.info", "bearer.auth.token"] {
        let after_start = get(key).and_then(|value| value.split_once("${"));
        if after_start
            .and_then(|(_, rest)| rest.split_once('}'))
            .is_some_and(|(inner, _)| inner.contains(':'))
        {
            return Err(format!("{key}: its placeholder cannot be resolved"));
        }
    }
    let authorization = match (get("basic.auth.user.info"), get("bearer.auth.token")) {
        (Some(_), Some(_)) => {
            return Err("set either basic.auth.user.info or bearer.auth.token".to_owned());
        }
        (Some(login), None) => Some(format!("Basic {}", BASE64_STANDARD.encode(login))),
        (None, token) => token.map(|token| format!("Bearer {token}")),
    };
    // Confluent Cloud needs these two beside an OAuth token.
    let cloud = [
        ("target-sr-cluster", "bearer.auth.logical.cluster"),
        ("Confluent-Identity-Pool-Id", "bearer.auth.identity.pool.id"),
    ];
    let cloud = cloud
        .into_iter()
        .filter_map(|(header, key)| Some((header, get(key)?.to_owned())));
    Ok(cloud
        .chain(authorization.map(|value| ("Authorization", value)))
        .collect())
}
