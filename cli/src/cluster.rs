//! `highwater cluster`.

mod can_stop;
mod groups_ahead;
pub(crate) mod health;
pub(crate) mod log_dirs;
pub(crate) mod moves;
mod quarantined;
mod quorum;
pub(crate) mod rebalance;
mod reports;
mod upgrade;

use std::collections::BTreeSet;

use clap::{Args, Subcommand};
use highwater_client::{Client, Error, Topic, Whom};
use highwater_core::wire::generated::{
    ApiVersionsRequest, DescribeClusterRequest, UnregisterBrokerRequest,
};
use serde_json::{Value, json};

use crate::out::{Failure, Out, cell};
use crate::reach::Reach;
use quorum::Quorum;
use rebalance::Goal;

/// The resource type of a broker's configs.
const BROKER_RESOURCE: i8 = 4;

#[derive(Args, Debug)]
pub(crate) struct Cluster {
    #[command(flatten)]
    reach: Reach,
    #[command(subcommand)]
    command: Option<Command>,
}

#[derive(Subcommand, Debug)]
enum Command {
    /// Show the brokers, the controller, the metadata quorum and the feature levels (the default).
    #[command(visible_alias = "info")]
    Describe,
    /// Check the voters, brokers, partitions and replicas. Exits with status 1 if it finds a problem.
    Health(health::Health),
    /// Show each broker's log directories, with their size and free space.
    #[command(alias = "logdirs")]
    LogDirs(log_dirs::LogDirs),
    /// Even out replicas and preferred leaders over brokers and racks, with as few moves as possible.
    ///
    /// Prints the plan, starts it and shows its progress. The moves go on if this command is interrupted.
    Rebalance {
        #[command(flatten)]
        options: rebalance::Options,
        /// Plan as if no broker had a rack. This is needed if only some have one.
        #[arg(long)]
        ignore_racks: bool,
    },
    /// Cordon a broker, and move all of its replicas to other brokers.
    Decommission {
        /// The broker's ID.
        id: i32,
        #[command(flatten)]
        options: rebalance::Options,
    },
    /// List the reassignments in progress, with the bytes left and the reason if one is stuck.
    #[command(alias = "reassignments")]
    Moves(moves::Moves),
    /// Remove a stopped broker from the cluster's metadata. Decommission it first.
    Unregister {
        /// The broker's ID.
        id: i32,
    },
    /// Make a running controller a voter of the metadata quorum.
    AddVoter {
        /// The node's ID.
        id: i32,
    },
    /// Remove a voter from the metadata quorum. If it is still running, it goes on as an observer.
    RemoveVoter {
        /// The node's ID.
        id: i32,
    },
    /// Finish an upgrade by raising highwater.metadata.version. Older releases cannot start on the cluster's data afterwards.
    Upgrade,
}

pub(crate) async fn cluster(command: Cluster) -> Result<(), Failure> {
    let client = &mut command.reach.client()?;
    let out = &mut command.reach.out();
    match command.command {
        None | Some(Command::Describe) => describe(client, out).await,
        Some(Command::Health(command)) => health::show(client, out, &command).await,
        Some(Command::LogDirs(command)) => log_dirs::show(client, out, &command).await,
        Some(Command::Rebalance {
            options,
            ignore_racks,
        }) => rebalance::run(client, out, Goal::Balance { ignore_racks }, &options).await,
        Some(Command::Decommission { id, options }) => {
            rebalance::run(client, out, Goal::Drain(id), &options).await
        }
        Some(Command::Moves(command)) => moves::run(client, out, &command).await,
        Some(Command::Unregister { id }) => unregister(client, out, id).await,
        Some(Command::AddVoter { id }) => quorum::add_voter(client, out, id).await,
        Some(Command::RemoveVoter { id }) => quorum::remove_voter(client, out, id).await,
        Some(Command::Upgrade) => upgrade::run(client, out).await,
    }
}

async fn unregister(client: &mut Client, out: &mut Out, id: i32) -> Result<(), Failure> {
    let topics = crate::complete::topics(client).await?;
    let replicas = topics
        .iter()
        .flat_map(|topic| &topic.partitions)
        .filter(|partition| partition.replica_nodes.contains(&id))
        .count();
    if replicas > 0 {
        return Err(Failure::Said(format!(
            "broker {id} still has {replicas} replicas: run `highwater cluster decommission {id}` first"
        )));
    }
    let request = UnregisterBrokerRequest { broker_id: id };
    let what = format!("cannot unregister broker {id}");
    client
        .ask(Whom::Anyone, &what, &request, |response| {
            (response.error_code, response.error_message.clone())
        })
        .await?;
    out.say(
        &format!("unregistered broker {id}"),
        &json!({"unregistered": id}),
    )?;
    out.flush()
}

/// The brokers of a cluster, as rows.
struct Brokers {
    cluster_id: String,
    controller: Option<i32>,
    live: Vec<Value>,
    dead: Vec<Value>,
}

async fn brokers(client: &mut Client, topics: &[Topic]) -> Result<Brokers, Failure> {
    let mut request = DescribeClusterRequest {
        endpoint_type: 1,
        include_fenced_brokers: true,
        ..DescribeClusterRequest::default()
    };
    let mut response = loop {
        let asked = client.ask(
            Whom::Anyone,
            "cannot describe the cluster",
            &request,
            |response| (response.error_code, response.error_message.clone()),
        );
        match asked.await {
            // Before Kafka 4.0 the request has no such field (KIP-1073).
            Err(Error::Protocol(_)) if request.include_fenced_brokers => {
                request.include_fenced_brokers = false
            }
            other => break other?,
        }
    };
    response.brokers.sort_by_key(|broker| broker.broker_id);
    let partitions = topics.iter().flat_map(|topic| &topic.partitions);
    let mut unlisted: BTreeSet<i32> = partitions
        .flat_map(|partition| partition.replica_nodes.iter().copied())
        .collect();
    let (mut live, mut dead) = (Vec::new(), Vec::new());
    for broker in &response.brokers {
        unlisted.remove(&broker.broker_id);
        let rows = if broker.is_fenced {
            &mut dead
        } else {
            &mut live
        };
        rows.push(json!({
            "broker": broker.broker_id,
            "address": format!("{}:{}", broker.host, broker.port),
            "rack": broker.rack.as_deref(),
            "state": if broker.is_fenced { "fenced" } else { "up" },
        }));
    }
    dead.extend(
        unlisted
            .iter()
            .map(|id| json!({"broker": id, "address": null, "rack": null, "state": "down"})),
    );
    Ok(Brokers {
        cluster_id: response.cluster_id.to_string(),
        controller: (response.controller_id >= 0).then_some(response.controller_id),
        live,
        dead,
    })
}

async fn describe(client: &mut Client, out: &mut Out) -> Result<(), Failure> {
    let topics = crate::topics::every(client).await?;
    let brokers = brokers(client, &topics).await?;
    // Without a controller there is all the more reason to see which brokers are up.
    let (quorum, fault) = match quorum::describe(client).await {
        Ok(quorum) => (quorum, None),
        Err(fault) => (Quorum::default(), Some(Failure::from(fault))),
    };
    // To clients Kafka names any broker in the controller's place; the quorum knows better.
    let named = brokers.controller.filter(|_| fault.is_none());
    let features = features(client).await?;
    show(out, &brokers, quorum.leader.or(named), &quorum, &features)?;
    out.flush()?;
    fault.map_or(Ok(()), Err)
}

fn show(
    out: &mut Out,
    brokers: &Brokers,
    controller: Option<i32>,
    quorum: &Quorum,
    features: &[Value],
) -> Result<(), Failure> {
    let (voters, observers) = (
        quorum.rows("voter", &quorum.voters),
        quorum.rows("observer", &quorum.observers),
    );
    if out.is_json() {
        return out.json(&json!({
            "cluster": brokers.cluster_id,
            "controller": controller,
            "brokers": brokers.live,
            "dead_brokers": brokers.dead,
            "quorum": voters,
            "observers": observers,
            "features": features,
        }));
    }
    out.text(&format!(
        "cluster {}, controller {}",
        brokers.cluster_id,
        cell(&json!(controller))
    ))?;
    out.line("")?;
    out.rows(
        &["broker", "address", "rack", "state"],
        &[&brokers.live[..], &brokers.dead[..]].concat(),
    )?;
    for (columns, rows) in [
        (
            &["voter", "log_end", "behind", "last_contact_ms", "directory"][..],
            &voters[..],
        ),
        (
            &[
                "observer",
                "log_end",
                "behind",
                "last_contact_ms",
                "directory",
            ],
            &observers,
        ),
        (&["feature", "level"], features),
    ] {
        if !rows.is_empty() {
            out.line("")?;
            out.rows(columns, rows)?;
        }
    }
    Ok(())
}

/// At which levels the cluster uses what not every version can do (KIP-584).
pub(crate) async fn features(client: &mut Client) -> Result<Vec<Value>, Failure> {
    let request = ApiVersionsRequest {
        client_software_name: "highwater".into(),
        client_software_version: env!("CARGO_PKG_VERSION").into(),
        ..ApiVersionsRequest::default()
    };
    let answer = client
        .ask(
            Whom::Anyone,
            "cannot read the feature levels",
            &request,
            |answer| (answer.error_code, None),
        )
        .await?;
    let mut features = answer.finalized_features;
    features.sort_by(|a, b| a.name.cmp(&b.name));
    let features = features
        .iter()
        .map(|one| json!({"feature": one.name.as_str(), "level": one.max_version_level}));
    Ok(features.collect())
}
