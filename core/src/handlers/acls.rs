//! DescribeAcls, CreateAcls and DeleteAcls.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::vec::Vec;

use super::unanswered;
use crate::controller::{Changes, Controller, Ruling};
use crate::error::{ErrorCode, Reject};
use crate::protocol::{Control, Decided, Response};
use crate::security::{
    Acl, AclFilter, CLUSTER_NAME, MAX_ENTRIES, MAX_NAME_BYTES, Resource, is_valid_host,
};
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::create_acls_request::AclCreation;
use crate::wire::generated::create_acls_response::AclCreationResult;
use crate::wire::generated::delete_acls_response::{DeleteAclsFilterResult, DeleteAclsMatchingAcl};
use crate::wire::generated::describe_acls_response::{AclDescription, DescribeAclsResource};
use crate::wire::generated::{
    AclRecord, CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse,
    DescribeAclsRequest, DescribeAclsResponse,
};

const NO_AUTHORIZER: Str =
    Str::from_static("no authorizer is configured: set authorizer.class.name on every node");

/// The most comparisons of a filter with an ACL, and the most matches, in one DeleteAcls. The controller does nothing else meanwhile.
const MAX_COMPARISONS: usize = 20_000_000;
const MAX_MATCHES: usize = 10_000;

/// Returns the response to a change of ACLs, if this node has no authorizer.
pub(crate) fn unavailable(turn: &Turn<'_>, request: &Control, version: i16) -> Option<Response> {
    let is_acl = matches!(request, Control::CreateAcls(_) | Control::DeleteAcls(_));
    if !is_acl || turn.config.authorizer.is_some() {
        return None;
    }
    let mut response = unanswered(request, version);
    response.refuse(ErrorCode::SecurityDisabled);
    let messages: Vec<_> = match &mut response {
        Response::CreateAcls(body) => body
            .results
            .iter_mut()
            .map(|row| &mut row.error_message)
            .collect(),
        Response::DeleteAcls(body) => body
            .filter_results
            .iter_mut()
            .map(|row| &mut row.error_message)
            .collect(),
        _ => Vec::new(),
    };
    messages
        .into_iter()
        .for_each(|message| *message = Some(NO_AUTHORIZER));
    Some(response)
}

pub(crate) fn describe_acls(turn: &Turn<'_>, request: &DescribeAclsRequest) -> Response {
    if turn.config.authorizer.is_none() {
        return Response::DescribeAcls(DescribeAclsResponse {
            error_code: ErrorCode::SecurityDisabled.code(),
            error_message: Some(NO_AUTHORIZER),
            ..Default::default()
        });
    }
    let filter = AclFilter {
        resource: request.resource_type_filter,
        pattern: request.pattern_type_filter,
        name: request.resource_name_filter.as_ref(),
        principal: request.principal_filter.as_ref(),
        host: request.host_filter.as_ref(),
        operation: request.operation,
        permission: request.permission_type,
    };
    let acls = Vec::from_iter(
        turn.image
            .security
            .acls
            .iter()
            .filter(|acl| filter.matches(acl)),
    );
    let resources =
        acls.chunk_by(|a, b| (a.resource, a.pattern, &a.name) == (b.resource, b.pattern, &b.name));
    Response::DescribeAcls(DescribeAclsResponse {
        resources: resources.map(described).collect(),
        ..Default::default()
    })
}

/// Describes the ACLs of one resource pattern.
fn described(acls: &[Acl]) -> DescribeAclsResource {
    let rows = acls.iter().map(|acl| AclDescription {
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation as i8,
        permission_type: acl.permission as i8,
        ..Default::default()
    });
    DescribeAclsResource {
        resource_type: acls[0].resource as i8,
        resource_name: acls[0].name.clone(),
        pattern_type: acls[0].pattern as i8,
        acls: rows.collect(),
        ..Default::default()
    }
}

pub(crate) fn create_acls(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    request: &CreateAclsRequest,
) -> Ruling<CreateAclsResponse> {
    let mut response = request.unanswered(0);
    let mut changes = Changes::new(false);
    let existing = &controller.planned(turn.image).security.acls;
    let mut added = BTreeSet::new();
    for (creation, row) in request.creations.iter().zip(&mut response.results) {
        (row.error_code, row.error_message) = changes.plan(|| {
            let acl =
                validate(creation).map_err(|why| Reject::new(ErrorCode::InvalidRequest, why))?;
            if existing.contains(&acl) {
                return Ok(Vec::new());
            }
            if existing.len() + added.len() >= MAX_ENTRIES {
                return Err(Reject::new(
                    ErrorCode::PolicyViolation,
                    format!("a cluster can have at most {MAX_ENTRIES} ACLs"),
                ));
            }
            Ok(Vec::from_iter(
                added.insert(acl.clone()).then(|| acl.to_record(false)),
            ))
        });
    }
    (response, controller.maybe_propose(turn, changes.records()))
}

fn validate(creation: &AclCreation) -> Result<Acl, &'static str> {
    let record = AclRecord {
        resource_type: creation.resource_type,
        pattern_type: creation.resource_pattern_type,
        resource_name: creation.resource_name.clone(),
        principal: creation.principal.clone(),
        host: creation.host.clone(),
        operation: creation.operation,
        permission_type: creation.permission_type,
        ..Default::default()
    };
    match Acl::from_record(&record)
        .ok_or("an ACL needs a specific resource type, pattern type, operation and permission")?
    {
        acl if acl.name.is_empty() => Err("the resource name is empty"),
        acl if acl.resource == Resource::Cluster && acl.name != CLUSTER_NAME => {
            Err("the only cluster resource is kafka-cluster")
        }
        acl if !acl.principal.contains(':') => Err("a principal has the form User:NAME"),
        acl if !is_valid_host(&acl.host) => {
            Err("the host must be *, an IP address or a network in CIDR notation")
        }
        acl if [&acl.name, &acl.principal, &acl.host]
            .iter()
            .any(|text| text.len() > MAX_NAME_BYTES) =>
        {
            Err("a name is longer than 1024 bytes")
        }
        acl => Ok(acl),
    }
}

impl Decided for CreateAclsRequest {
    fn unanswered(&self, _: i16) -> CreateAclsResponse {
        let rows = self.creations.iter().map(|_| AclCreationResult {
            error_message: None,
            ..Default::default()
        });
        CreateAclsResponse {
            results: rows.collect(),
            ..Default::default()
        }
    }
}

pub(crate) fn delete_acls(
    controller: &mut Controller,
    turn: &mut Turn<'_>,
    request: &DeleteAclsRequest,
) -> Ruling<DeleteAclsResponse> {
    let mut response = request.unanswered(0);
    let mut changes = Changes::new(false);
    let existing = Vec::from_iter(controller.planned(turn.image).security.acls.iter());
    let (mut comparisons, mut matches) = (0, 0);
    let invalid = |why: &str| Err(Reject::new(ErrorCode::InvalidRequest, why));
    for (wanted, row) in request.filters.iter().zip(&mut response.filter_results) {
        let filter = AclFilter {
            resource: wanted.resource_type_filter,
            pattern: wanted.pattern_type_filter,
            name: wanted.resource_name_filter.as_ref(),
            principal: wanted.principal_filter.as_ref(),
            host: wanted.host_filter.as_ref(),
            operation: wanted.operation,
            permission: wanted.permission_type,
        };
        let mut found: Vec<&Acl> = Vec::new();
        (row.error_code, row.error_message) = changes.plan(|| {
            if !filter.is_valid() { return invalid("the filter has an unknown resource type, pattern type, operation or permission"); }
            comparisons += existing.len();
            if comparisons > MAX_COMPARISONS { return invalid("the request has too many filters: split it into several requests"); }
            found.extend(existing.iter().filter(|acl| filter.matches(acl)));
            if matches + found.len() > MAX_MATCHES { return invalid("the request matches more than 10000 ACLs: use narrower filters"); }
            matches += found.len();
            Ok(found.iter().map(|&acl| acl.clone().to_record(true)).collect())
        });
        if row.error_code == 0 {
            row.matching_acls = found.into_iter().map(deleted).collect();
        }
    }
    (response, controller.maybe_propose(turn, changes.records()))
}

fn deleted(acl: &Acl) -> DeleteAclsMatchingAcl {
    DeleteAclsMatchingAcl {
        error_message: None,
        resource_type: acl.resource as i8,
        resource_name: acl.name.clone(),
        pattern_type: acl.pattern as i8,
        principal: acl.principal.clone(),
        host: acl.host.clone(),
        operation: acl.operation as i8,
        permission_type: acl.permission as i8,
        ..Default::default()
    }
}

impl Decided for DeleteAclsRequest {
    fn unanswered(&self, _: i16) -> DeleteAclsResponse {
        let rows = self.filters.iter().map(|_| DeleteAclsFilterResult {
            error_message: None,
            ..Default::default()
        });
        DeleteAclsResponse {
            filter_results: rows.collect(),
            ..Default::default()
        }
    }
}
