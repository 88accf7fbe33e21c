//! `highwater acls`.

use clap::{ArgGroup, Args, Subcommand};
use highwater_client::{Client, Verdict, Whom};
use highwater_core::security::{CLUSTER_NAME, Operation, Pattern, Permission, Resource};
use highwater_core::wire::Str;
use highwater_core::wire::generated::create_acls_request::AclCreation;
use highwater_core::wire::generated::delete_acls_request::DeleteAclsFilter;
use highwater_core::wire::generated::{CreateAclsRequest, DeleteAclsRequest};
use serde_json::{Value, json};

use crate::ops::acls::list;
use crate::out::Failure;
use crate::reach::Reach;

const COLUMNS: [&str; 7] = [
    "principal",
    "permission",
    "operation",
    "resource",
    "pattern",
    "name",
    "host",
];

#[derive(Args, Debug)]
pub(crate) struct Acls {
    #[command(flatten)]
    reach: Reach,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// List ACLs. With a resource, list all that apply to it, including prefixed and wildcard ones.
    List {
        /// Only this principal's, such as User:alice or alice.
        #[arg(long, value_parser = principal)]
        principal: Option<Str>,
        #[command(flatten)]
        resources: Resources,
    },
    /// Add an ACL for each combination of operation and resource, and print them.
    Add(Selection),
    /// Remove exactly the ACLs that `add` adds with the same options, and print them.
    Remove(Selection),
}

#[derive(Args, Debug, Default)]
struct Resources {
    /// A topic, or * for all. Can be repeated.
    #[arg(long, value_name = "NAME")]
    topic: Vec<String>,
    /// A consumer group, or * for all. Can be repeated.
    #[arg(long, value_name = "NAME")]
    group: Vec<String>,
    /// A transactional ID, or * for all. Can be repeated.
    #[arg(long, value_name = "ID")]
    transactional_id: Vec<String>,
    /// The cluster.
    #[arg(long)]
    cluster: bool,
}

#[derive(Args, Debug)]
#[command(group(ArgGroup::new("operations").required(true).multiple(true).args(["operation", "producer", "consumer"])))]
#[command(group(ArgGroup::new("resource").required(true).multiple(true).args(["topic", "group", "transactional_id", "cluster"])))]
struct Selection {
    /// The principal, such as User:alice or alice. User:* is every user.
    #[arg(long, value_parser = principal)]
    principal: Str,
    /// Operations, such as read,write. Also all, create, delete, alter, describe, describe-configs, alter-configs, cluster-action.
    #[arg(long, value_delimiter = ',', value_parser = operation, value_name = "OPERATION,...")]
    operation: Vec<Operation>,
    /// What a producer needs: write on the topics and transactional IDs.
    #[arg(long, requires = "topic", conflicts_with = "deny")]
    producer: bool,
    /// What a consumer needs: read on the topics and groups.
    #[arg(long, requires = "topic", conflicts_with = "deny")]
    consumer: bool,
    #[command(flatten)]
    resources: Resources,
    /// The names are prefixes.
    #[arg(long, conflicts_with = "cluster")]
    prefixed: bool,
    /// Deny instead of allow. A deny overrides any allow.
    #[arg(long)]
    deny: bool,
    /// The client's IP address, or a network such as 10.0.0.0/8.
    #[arg(long, default_value = "*", value_parser = host)]
    host: String,
}

fn principal(text: &str) -> Result<Str, String> {
    match text {
        "" => Err("expected a user name".to_owned()),
        _ if text.contains(':') => Ok(text.into()),
        _ => Ok(format!("User:{text}").into()),
    }
}

/// A broker would accept a host name, and never match it.
fn host(text: &str) -> Result<String, String> {
    let is_address = text
        .split('/')
        .next()
        .is_some_and(|address| address.parse::<std::net::IpAddr>().is_ok());
    (text == "*" || is_address)
        .then(|| text.to_owned())
        .ok_or_else(|| "expected *, an IP address or a network".to_owned())
}

fn operation(text: &str) -> Result<Operation, String> {
    let found = Operation::ALL
        .iter()
        .find(|one| format!("{one:?}").eq_ignore_ascii_case(&text.replace(['-', '_'], "")));
    found
        .copied()
        .ok_or_else(|| format!("expected one of {:?}", Operation::ALL))
}

impl Resources {
    fn all(&self) -> Vec<(Resource, Str)> {
        let named = [
            (Resource::Topic, &self.topic),
            (Resource::Group, &self.group),
            (Resource::TransactionalId, &self.transactional_id),
        ];
        let named = named.into_iter().flat_map(|(resource, names)| {
            names
                .iter()
                .map(move |name| (resource, name.as_str().into()))
        });
        named
            .chain(
                self.cluster
                    .then(|| (Resource::Cluster, CLUSTER_NAME.into())),
            )
            .collect()
    }
}

impl Selection {
    fn acls(&self) -> Result<Vec<AclCreation>, Failure> {
        let mut acls = Vec::new();
        for (resource, name) in self.resources.all() {
            let mut operations = self.operation.clone();
            operations.extend(
                (self.producer && matches!(resource, Resource::Topic | Resource::TransactionalId))
                    .then_some(Operation::Write),
            );
            operations.extend(
                (self.consumer && matches!(resource, Resource::Topic | Resource::Group))
                    .then_some(Operation::Read),
            );
            if operations.is_empty() {
                return Err(Failure::Said(format!(
                    "no operation applies to the resource {name}: add --operation"
                )));
            }
            operations.sort();
            operations.dedup();
            acls.extend(operations.into_iter().map(|operation| AclCreation {
                resource_type: resource as i8,
                resource_name: name.clone(),
                resource_pattern_type: if self.prefixed {
                    Pattern::Prefixed
                } else {
                    Pattern::Literal
                } as i8,
                principal: self.principal.clone(),
                host: self.host.as_str().into(),
                operation: operation as i8,
                permission_type: if self.deny {
                    Permission::Deny
                } else {
                    Permission::Allow
                } as i8,
                ..Default::default()
            }));
        }
        Ok(acls)
    }
}

pub(crate) async fn acls(command: Acls) -> Result<(), Failure> {
    let client = &mut command.reach.client()?;
    let mut acls = match command.command {
        Command::List {
            principal,
            resources,
        } => list(client, principal, resources.all()).await?,
        Command::Add(selection) => add(client, selection.acls()?).await?,
        Command::Remove(selection) => remove(client, selection.acls()?).await?,
    };
    acls.sort_by_cached_key(|acl| (acl.principal.clone(), row(acl).to_string()));
    acls.dedup();
    let mut out = command.reach.out();
    out.rows(&COLUMNS, &Vec::from_iter(acls.iter().map(row)))?;
    out.flush()
}

pub(crate) fn row(acl: &AclCreation) -> Value {
    fn name(known: Option<impl std::fmt::Debug>) -> String {
        known.map_or_else(|| "Unknown".to_owned(), |known| format!("{known:?}"))
    }
    json!({
        "principal": acl.principal.as_str(),
        "permission": name(Permission::from_code(acl.permission_type)),
        "operation": name(Operation::from_code(acl.operation)),
        "resource": name(Resource::from_code(acl.resource_type)),
        "pattern": name(Pattern::from_code(acl.resource_pattern_type)),
        "name": acl.resource_name.as_str(),
        "host": acl.host.as_str(),
    })
}

/// Returns the first error of a response's rows.
pub(crate) fn first_error<'a>(mut rows: impl Iterator<Item = (i16, &'a Option<Str>)>) -> Verdict {
    rows.find(|(code, _)| *code != 0)
        .map_or((0, None), |(code, message)| (code, message.clone()))
}

async fn add(
    client: &mut Client,
    creations: Vec<AclCreation>,
) -> Result<Vec<AclCreation>, Failure> {
    let request = CreateAclsRequest {
        creations,
        ..Default::default()
    };
    client
        .ask(Whom::Anyone, "add ACLs", &request, |response| {
            first_error(
                response
                    .results
                    .iter()
                    .map(|row| (row.error_code, &row.error_message)),
            )
        })
        .await?;
    Ok(request.creations)
}

async fn remove(client: &mut Client, acls: Vec<AclCreation>) -> Result<Vec<AclCreation>, Failure> {
    let filters = acls.iter().cloned().map(|acl| DeleteAclsFilter {
        resource_type_filter: acl.resource_type,
        resource_name_filter: Some(acl.resource_name),
        pattern_type_filter: acl.resource_pattern_type,
        principal_filter: Some(acl.principal),
        host_filter: Some(acl.host),
        operation: acl.operation,
        permission_type: acl.permission_type,
        ..Default::default()
    });
    let request = DeleteAclsRequest {
        filters: filters.collect(),
        ..Default::default()
    };
    let response = client
        .ask(Whom::Anyone, "remove ACLs", &request, |response| {
            first_error(
                response
                    .filter_results
                    .iter()
                    .map(|row| (row.error_code, &row.error_message)),
            )
        })
        .await?;
    let removed = acls
        .into_iter()
        .zip(response.filter_results)
        .filter(|(_, result)| !result.matching_acls.is_empty());
    let removed = Vec::from_iter(removed.map(|(acl, _)| acl));
    // Success would suggest that access was revoked.
    if removed.is_empty() {
        return Err(Failure::Said(
            "no such ACL: see `highwater acls list`".to_owned(),
        ));
    }
    Ok(removed)
}
