//! Lists ACLs.

use highwater_client::{Client, Error, Whom};
use highwater_core::security::Resource;
use highwater_core::wire::Str;
use highwater_core::wire::generated::DescribeAclsRequest;
use highwater_core::wire::generated::create_acls_request::AclCreation;

/// In a filter: any value, and any pattern that applies to the name.
const ANY: i8 = 1;

const MATCH: i8 = 2;

/// Returns the ACLs that apply to these resources, or all ACLs if there are none.
pub(crate) async fn list(
    client: &mut Client,
    principal: Option<Str>,
    resources: Vec<(Resource, Str)>,
) -> Result<Vec<AclCreation>, Error> {
    let mut filters = Vec::from_iter(
        resources
            .into_iter()
            .map(|(resource, name)| (resource as i8, Some(name))),
    );
    if filters.is_empty() {
        filters.push((ANY, None));
    }
    let mut acls = Vec::new();
    for (resource_type_filter, resource_name_filter) in filters {
        let request = DescribeAclsRequest {
            resource_type_filter,
            resource_name_filter,
            pattern_type_filter: MATCH,
            principal_filter: principal.clone(),
            host_filter: None,
            operation: ANY,
            permission_type: ANY,
            ..Default::default()
        };
        let response = client
            .ask(Whom::Anyone, "list ACLs", &request, |response| {
                (response.error_code, response.error_message.clone())
            })
            .await?;
        for resource in response.resources {
            acls.extend(resource.acls.into_iter().map(|acl| AclCreation {
                resource_type: resource.resource_type,
                resource_name: resource.resource_name.clone(),
                resource_pattern_type: resource.pattern_type,
                principal: acl.principal,
                host: acl.host,
                operation: acl.operation,
                permission_type: acl.permission_type,
                ..Default::default()
            }));
        }
    }
    Ok(acls)
}
