//! The list of ACLs.

use highwater_core::ErrorCode;
use serde_json::json;

use super::api::Outcome;
use super::routes::Call;
use crate::{acls, ops};

/// `PatternType` of DescribeAcls.
const PREFIXED: i8 = 4;

pub(super) async fn list(Call { client, params, .. }: Call<'_>) -> Outcome {
    let mut acls = match ops::acls::list(client, None, Vec::new()).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled.code()) => {
            return Ok(json!({"lacks_authorizer": true}));
        }
        listed => listed?,
    };
    let matches = params.filter();
    let typed = params.get("q").unwrap_or_default().trim();
    acls.retain(|acl| {
        // A rule also applies to a name that it does not contain.
        let applies = match typed.starts_with("User:") {
            true => acl.principal == "User:*",
            false if acl.resource_pattern_type == PREFIXED => {
                typed.starts_with(acl.resource_name.as_str())
            }
            false => acl.resource_name == "*",
        };
        applies || matches(&acl.principal) || matches(&acl.resource_name)
    });
    acls.sort_by_key(|acl| {
        (
            acl.principal.clone(),
            acl.resource_type,
            acl.resource_name.clone(),
            acl.operation,
        )
    });
    let (acls, mut page) = params.page("page", &acls)?;
    page["rows"] = acls.iter().map(acls::row).collect();
    Ok(page)
}
