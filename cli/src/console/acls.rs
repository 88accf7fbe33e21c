//! The list of ACLs.

use super::api::Outcome;
use super::routes::Call;
use crate::{acls, ops};

pub(super) async fn list(Call { client, params, .. }: Call<'_>) -> Outcome {
    let (mut acls, matches) = (
        ops::acls::list(client, None, Vec::new()).await?,
        params.filter(),
    );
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
