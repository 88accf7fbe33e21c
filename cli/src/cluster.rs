//! `highwater cluster`.

use clap::Args;
use highwater_client::{Client, Error, Whom};
use highwater_core::wire::generated::describe_quorum_request::{PartitionData, TopicData};
use highwater_core::wire::generated::{
    ApiVersionsRequest, DescribeClusterRequest, DescribeClusterResponse, DescribeQuorumRequest,
};
use serde_json::{Value, json};

use crate::out::{Failure, Out, cell};
use crate::reach::Reach;

/// The log that the quorum keeps.
const METADATA: &str = "__cluster_metadata";

#[derive(Args, Debug)]
pub(crate) struct Cluster {
    #[command(flatten)]
    reach: Reach,
}

pub(crate) async fn cluster(command: Cluster) -> Result<(), Failure> {
    let client = &mut command.reach.client()?;
    let out = &mut command.reach.out();
    let request = DescribeClusterRequest {
        endpoint_type: 1,
        ..DescribeClusterRequest::default()
    };
    let answer = client
        .ask(Whom::Anyone, "the cluster", &request, |answer| {
            (answer.error_code, answer.error_message.clone())
        })
        .await?;
    // Without a controller there is all the more reason to see which brokers are up.
    let (quorum, fault) = match quorum(client).await {
        Ok(quorum) => (quorum, None),
        Err(fault) => ((None, Vec::new()), Some(fault)),
    };
    let (leader, voters) = quorum;
    // To clients Kafka names any broker in the controller's place; the quorum knows better.
    let named = (answer.controller_id >= 0 && fault.is_none()).then_some(answer.controller_id);
    let features = features(client).await?;
    show(out, &answer, leader.or(named), &voters, &features)?;
    out.flush()?;
    fault.map_or(Ok(()), Err)
}

fn show(
    out: &mut Out,
    answer: &DescribeClusterResponse,
    controller: Option<i32>,
    voters: &[Value],
    features: &[Value],
) -> Result<(), Failure> {
    let mut brokers: Vec<_> = answer.brokers.iter().collect();
    brokers.sort_by_key(|one| one.broker_id);
    let brokers = brokers.into_iter().map(|one| {
        json!({
            "broker": one.broker_id,
            "address": format!("{}:{}", one.host, one.port),
            "rack": one.rack.as_deref(),
        })
    });
    let brokers: Vec<Value> = brokers.collect();
    if out.is_json() {
        return out.json(&json!({
            "cluster": answer.cluster_id.as_str(),
            "controller": controller,
            "brokers": brokers,
            "quorum": voters,
            "features": features,
        }));
    }
    out.line(format!(
        "cluster {}, controller {}",
        answer.cluster_id,
        cell(&json!(controller))
    ))?;
    out.line("")?;
    out.rows(&["broker", "address", "rack"], &brokers)?;
    for (columns, rows) in [
        (&["voter", "log_end", "behind"][..], voters),
        (&["feature", "level"], features),
    ] {
        if !rows.is_empty() {
            out.line("")?;
            out.rows(columns, rows)?;
        }
    }
    Ok(())
}

/// Who leads the metadata quorum, and how far its voters are. Nothing, if the cluster has none, as when it is that old.
async fn quorum(client: &mut Client) -> Result<(Option<i32>, Vec<Value>), Failure> {
    let request = DescribeQuorumRequest {
        topics: vec![TopicData {
            topic_name: METADATA.into(),
            partitions: vec![PartitionData { partition_index: 0 }],
        }],
    };
    let asked = client.ask(Whom::Anyone, "the metadata quorum", &request, |answer| {
        let one = answer
            .topics
            .first()
            .and_then(|topic| topic.partitions.first());
        let inner = one.map_or((-1, None), |one| {
            (one.error_code, one.error_message.clone())
        });
        if answer.error_code == 0 {
            inner
        } else {
            (answer.error_code, answer.error_message.clone())
        }
    });
    let answer = match asked.await {
        Ok(answer) => answer,
        Err(Error::Versions { .. }) => return Ok((None, Vec::new())),
        Err(error) => return Err(error.into()),
    };
    let one = &answer.topics[0].partitions[0];
    let end = one
        .current_voters
        .iter()
        .map(|voter| voter.log_end_offset)
        .max()
        .unwrap_or(0);
    let voters = one.current_voters.iter().map(|voter| {
        json!({
            "voter": voter.replica_id,
            "log_end": voter.log_end_offset,
            "behind": end - voter.log_end_offset,
        })
    });
    Ok((
        (one.leader_id >= 0).then_some(one.leader_id),
        voters.collect(),
    ))
}

/// At which levels the cluster uses what not every version can do (KIP-584).
async fn features(client: &mut Client) -> Result<Vec<Value>, Failure> {
    let request = ApiVersionsRequest {
        client_software_name: "highwater".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    };
    let answer = client
        .ask(Whom::Anyone, "features", &request, |answer| {
            (answer.error_code, None)
        })
        .await?;
    let mut features = answer.finalized_features;
    features.sort_by(|a, b| a.name.cmp(&b.name));
    let features = features
        .iter()
        .map(|one| json!({"feature": one.name.as_str(), "level": one.max_version_level}));
    Ok(features.collect())
}
