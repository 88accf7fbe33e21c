//! The list of ACLs.

use highwater_core::ErrorCode;
use serde_json::json;

use super::api::Outcome;
use super::routes::Call;
use crate::{acls, ops};

pub(super) async fn list(Call { client, params, .. }: Call<'_>) -> Outcome {
    let mut acls = match ops::acls::list(client, None, Vec::new()).await {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled.code()) => {
            return Ok(json!({"lacks_authorizer": true}));
        }
        listed => listed?,
    };
    let matches = params.filter();
    acls.retain(|acl| matches(&acl.principal) || matches(&acl.resource_name));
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
