//! Access control lists: nobody is asked who they are, so that there are none. Who asks for them is told so, as by a Kafka without an
//! authorizer.

use crate::api::Response;
use crate::error::ErrorCode;
use crate::wire::Str;
use crate::wire::generated::create_acls_response::AclCreationResult;
use crate::wire::generated::delete_acls_response::DeleteAclsFilterResult;
use crate::wire::generated::{
    CreateAclsRequest, CreateAclsResponse, DeleteAclsRequest, DeleteAclsResponse,
    DescribeAclsResponse,
};

const CODE: i16 = ErrorCode::SecurityDisabled as i16;
const WHY: Option<Str> = Some(Str::from_static(
    "no authorizer is configured: Highwater does not support ACLs",
));

pub(crate) fn describe_acls() -> Response {
    Response::DescribeAcls(DescribeAclsResponse {
        error_code: CODE,
        error_message: WHY,
        ..DescribeAclsResponse::default()
    })
}

pub(crate) fn create_acls(request: &CreateAclsRequest) -> Response {
    let refused = request.creations.iter().map(|_| AclCreationResult {
        error_code: CODE,
        error_message: WHY,
        ..AclCreationResult::default()
    });
    Response::CreateAcls(CreateAclsResponse {
        results: refused.collect(),
        ..CreateAclsResponse::default()
    })
}

pub(crate) fn delete_acls(request: &DeleteAclsRequest) -> Response {
    let refused = request.filters.iter().map(|_| DeleteAclsFilterResult {
        error_code: CODE,
        error_message: WHY,
        ..DeleteAclsFilterResult::default()
    });
    Response::DeleteAcls(DeleteAclsResponse {
        filter_results: refused.collect(),
        ..DeleteAclsResponse::default()
    })
}
