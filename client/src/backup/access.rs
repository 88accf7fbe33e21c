//! Reads and writes ACLs and quotas. The structs are a part of the backup format.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::ErrorCode;
use highwater_core::wire::generated::alter_client_quotas_request::{EntityData, EntryData, OpData};
use highwater_core::wire::generated::create_acls_request::AclCreation;
use highwater_core::wire::generated::{
    AlterClientQuotasRequest, CreateAclsRequest, DescribeAclsRequest, DescribeClientQuotasRequest,
};
use serde::{Deserialize, Serialize};

use crate::mirror::Result;
use crate::{Client, Whom};

const ROWS_PER_REQUEST: usize = 500;
const ANY: i8 = 1;
const DENY: i8 = 2;
const PREFIXED: i8 = 4;
const TOPIC_RESOURCE: i8 = 2;
const CLUSTER_RESOURCE: i8 = 4;

/// The numbers are those of Kafka's protocol.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Acl {
    permission: i8,
    resource_type: i8,
    pub resource: String,
    pattern: i8,
    pub principal: String,
    host: String,
    operation: i8,
}

impl Acl {
    /// Returns the topic on which this ACL denies something, and whether that name is a prefix.
    pub fn denied_topic(&self) -> Option<(&str, bool)> {
        (self.permission == DENY && self.resource_type == TOPIC_RESOURCE)
            .then_some((&self.resource, self.pattern == PREFIXED))
    }
}

#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Quota {
    /// `None` stands for the default of an entity type.
    entity: BTreeMap<String, Option<String>>,
    values: BTreeMap<String, f64>,
}

/// Returns all ACLs. A cluster without an authorizer has none.
pub async fn read_acls(client: &mut Client) -> Result<BTreeSet<Acl>> {
    let request = DescribeAclsRequest {
        resource_type_filter: ANY,
        resource_name_filter: None,
        pattern_type_filter: ANY,
        principal_filter: None,
        host_filter: None,
        operation: ANY,
        permission_type: ANY,
    };
    let resources = match client
        .ask(Whom::Anyone, "list ACLs", &request, |response| {
            (response.error_code, response.error_message.clone())
        })
        .await
    {
        Err(error) if error.code() == Some(ErrorCode::SecurityDisabled.code()) => Vec::new(),
        response => response?.resources,
    };
    let acls = resources.iter().flat_map(|resource| {
        resource.acls.iter().map(|acl| Acl {
            permission: acl.permission_type,
            resource_type: resource.resource_type,
            resource: resource.resource_name.to_string(),
            pattern: resource.pattern_type,
            principal: acl.principal.to_string(),
            host: acl.host.to_string(),
            operation: acl.operation,
        })
    });
    Ok(acls.collect())
}

pub async fn write_acls(client: &mut Client, acls: &BTreeSet<Acl>) -> Result<()> {
    // Denials come first, so that an interruption allows nothing extra. The cluster's ACLs come last, because they can lock this user out.
    let (cluster, others): (Vec<_>, Vec<_>) = acls
        .iter()
        .partition(|acl| acl.resource_type == CLUSTER_RESOURCE);
    for acls in others
        .chunks(ROWS_PER_REQUEST)
        .chain(cluster.chunks(ROWS_PER_REQUEST))
    {
        let creations = acls.iter().map(|acl| AclCreation {
            resource_type: acl.resource_type,
            resource_name: acl.resource.as_str().into(),
            resource_pattern_type: acl.pattern,
            principal: acl.principal.as_str().into(),
            host: acl.host.as_str().into(),
            operation: acl.operation,
            permission_type: acl.permission,
        });
        client
            .ask(
                Whom::Anyone,
                "add ACLs",
                &CreateAclsRequest {
                    creations: creations.collect(),
                },
                |response| {
                    let failed = response.results.iter().find(|row| row.error_code != 0);
                    failed.map_or((0, None), |row| (row.error_code, row.error_message.clone()))
                },
            )
            .await?;
    }
    Ok(())
}

pub async fn read_quotas(client: &mut Client) -> Result<Vec<Quota>> {
    let request = DescribeClientQuotasRequest::default();
    let response = client
        .ask(Whom::Anyone, "list quotas", &request, |response| {
            (response.error_code, response.error_message.clone())
        })
        .await?;
    let quotas = response.entries.into_iter().flatten().map(|entry| Quota {
        entity: entry
            .entity
            .iter()
            .map(|part| {
                (
                    part.entity_type.to_string(),
                    part.entity_name.as_deref().map(str::to_owned),
                )
            })
            .collect(),
        values: entry
            .values
            .iter()
            .map(|one| (one.key.to_string(), one.value.value()))
            .collect(),
    });
    Ok(quotas.collect())
}

pub async fn write_quotas(client: &mut Client, quotas: &[Quota]) -> Result<()> {
    for quotas in quotas.chunks(ROWS_PER_REQUEST) {
        let entries = quotas.iter().map(|quota| EntryData {
            entity: quota
                .entity
                .iter()
                .map(|(kind, name)| EntityData {
                    entity_type: kind.as_str().into(),
                    entity_name: name.as_deref().map(Into::into),
                })
                .collect(),
            ops: quota
                .values
                .iter()
                .map(|(key, &value)| OpData {
                    key: key.as_str().into(),
                    value: value.into(),
                    remove: false,
                })
                .collect(),
        });
        client
            .ask(
                Whom::Anyone,
                "set quotas",
                &AlterClientQuotasRequest {
                    entries: entries.collect(),
                    validate_only: false,
                },
                |response| {
                    let failed = response.entries.iter().find(|row| row.error_code != 0);
                    failed.map_or((0, None), |row| (row.error_code, row.error_message.clone()))
                },
            )
            .await?;
    }
    Ok(())
}
