//! DescribeCluster: who is there, without any topics (KIP-700).

use crate::error::ErrorCode;
use crate::handlers::metadata::controller_id;
use crate::handlers::operations;
use crate::protocol::{Asked, Origin, Response};
use crate::turn::Turn;
use crate::wire::Str;
use crate::wire::generated::describe_cluster_response::DescribeClusterBroker;
use crate::wire::generated::{DescribeClusterRequest, DescribeClusterResponse};

/// `EndpointType`: brokers, and controllers (KIP-919).
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

pub(crate) fn describe_cluster(
    turn: &Turn<'_>,
    asked: &Asked,
    request: &DescribeClusterRequest,
) -> Response {
    let refused = |code: ErrorCode, why: &'static str| {
        Response::DescribeCluster(DescribeClusterResponse {
            error_code: code.code(),
            error_message: Some(Str::from_static(why)),
            ..DescribeClusterResponse::default()
        })
    };
    match request.endpoint_type {
        BROKERS if turn.config.is_broker => {}
        BROKERS => {
            return refused(
                ErrorCode::MismatchedEndpointType,
                "the request asks for broker endpoints, but was sent to a controller",
            );
        }
        CONTROLLERS if asked.client.origin == Origin::Broker => return describe_controllers(turn),
        CONTROLLERS => {
            let why =
                "the request asks for controller endpoints, but was sent to a broker listener";
            return refused(ErrorCode::MismatchedEndpointType, why);
        }
        _ => {
            let why = "unsupported endpoint type: expected 1 (brokers) or 2 (controllers)";
            return refused(ErrorCode::UnsupportedEndpointType, why);
        }
    }
    let image = turn.image;
    let known = image.brokers.iter();
    let known = known.filter(|(_, broker)| !broker.fenced || request.include_fenced_brokers);
    let brokers = known.filter_map(|(&id, broker)| {
        let at = turn.endpoint(id, asked.client.listener)?;
        Some(DescribeClusterBroker {
            broker_id: id.0,
            host: at.host.clone(),
            port: i32::from(at.port),
            rack: broker.rack.clone(),
            is_fenced: broker.fenced && asked.version >= 2,
            ..DescribeClusterBroker::default()
        })
    });
    let mut response = DescribeClusterResponse {
        cluster_id: image.public_cluster_id().unwrap_or_default(),
        controller_id: controller_id(turn),
        brokers: brokers.collect(),
        ..DescribeClusterResponse::default()
    };
    if request.include_cluster_authorized_operations {
        response.cluster_authorized_operations = operations::CLUSTER;
    }
    Response::DescribeCluster(response)
}

/// Lists the voters, for tools that use `--bootstrap-controller`.
fn describe_controllers(turn: &Turn<'_>) -> Response {
    let voters = turn
        .members
        .iter()
        .filter(|member| member.is_voter)
        .filter_map(|voter| {
            let (host, port) = voter.endpoint()?;
            Some(DescribeClusterBroker {
                broker_id: voter.id.0,
                host: host.into(),
                port: port.into(),
                ..DescribeClusterBroker::default()
            })
        });
    Response::DescribeCluster(DescribeClusterResponse {
        endpoint_type: CONTROLLERS,
        cluster_id: turn.image.public_cluster_id().unwrap_or_default(),
        controller_id: turn.controller().map_or(-1, |id| id.0),
        brokers: voters.collect(),
        ..DescribeClusterResponse::default()
    })
}
