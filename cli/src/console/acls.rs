//! The list of ACLs.

use super::api::Outcome;
use super::routes::Call;
use crate::acls;

pub(super) async fn list(Call { client, params, .. }: Call<'_>) -> Outcome {
    let (mut acls, matches) = (acls::every(client).await?, params.filter());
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
