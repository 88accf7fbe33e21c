//! `highwater cluster`.

mod accept_loss;
mod health;
mod log_dirs;
mod moves;
mod quarantine;
mod quorum;
pub(crate) mod rebalance;
mod selection;
mod upgrade;

use clap::{Args, Subcommand};
use highwater_client::admin::complete;
use highwater_client::{Client, Whom};
use highwater_core::wire::generated::UnregisterBrokerRequest;
use serde_json::json;

use crate::ops::brokers::{self, Brokers, Feature, features};
use crate::ops::quorum::{Quorum, progress};
use crate::ops::upgrade::Upgrade;
use crate::out::{Failure, Out, cell, to_rows, warn};
use crate::reach::Reach;
use rebalance::Goal;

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
    /// Check the nodes, partitions, groups and the object store. Prints each problem with its remedy, and then exits with status 1.
    Health(health::Options),
    /// List and delete the quarantined copies of replicas, which retention never deletes.
    Quarantine(quarantine::Quarantine),
    /// Show reports of lost records or later metadata, and end them. A report of later metadata must be named, and retention resumes with the last one.
    AcceptLoss(selection::Selection),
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
    /// Remove a stopped broker from the cluster's metadata. Decommission it first. Waits until its session has ended.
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
    /// Finish an upgrade by raising highwater.metadata.version. This cannot be undone.
    ///
    /// Level 6 serves acks=1 as acks=all, and adds replicas to the topics that have fewer than three. The command first lists both effects.
    /// A node can go back to 0.5.0 until the level is raised beyond 5, the highest that 0.5.0 supports. See docs/upgrading.md.
    Upgrade(upgrade::Options),
}

pub(crate) async fn cluster(command: Cluster) -> Result<(), Failure> {
    let client = &mut command.reach.client()?;
    let out = &mut command.reach.out();
    match command.command {
        None | Some(Command::Describe) => describe(client, out).await,
        Some(Command::Health(command)) => health::show(client, out, &command).await,
        Some(Command::Quarantine(command)) => quarantine::run(client, out, command).await,
        Some(Command::AcceptLoss(selection)) => accept_loss::run(client, out, &selection).await,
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
        Some(Command::Upgrade(options)) => upgrade::run(client, out, &options).await,
    }
}

async fn unregister(client: &mut Client, out: &mut Out, id: i32) -> Result<(), Failure> {
    let topics = complete::topics(client, &warn).await?;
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
    brokers::await_stopped(client, |it| it == id).await?;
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

async fn describe(client: &mut Client, out: &mut Out) -> Result<(), Failure> {
    let topics = crate::ops::topics::every(client).await?;
    let brokers = brokers::list(client, &topics).await?;
    // Without a controller there is all the more reason to see which brokers are up.
    let (quorum, fault) = match crate::ops::quorum::describe(client).await {
        Ok(quorum) => (quorum, None),
        Err(fault) => (Quorum::default(), Some(Failure::from(fault))),
    };
    // To clients Kafka names any broker in the controller's place; the quorum knows better.
    let named = brokers.controller.filter(|_| fault.is_none());
    let features = features(client).await?;
    let upgrade = crate::ops::upgrade::check(client, &brokers, &quorum, &features).await;
    let controller = quorum.leader.or(named);
    show(
        out,
        &brokers,
        controller,
        &quorum,
        &features,
        upgrade.as_ref(),
    )?;
    out.flush()?;
    crate::ops::durability::warn_of_weak_topics(
        client,
        brokers.live.len() + brokers.dead.len(),
        &topics,
    )
    .await;
    fault.map_or(Ok(()), Err)
}

fn show(
    out: &mut Out,
    brokers: &Brokers,
    controller: Option<i32>,
    quorum: &Quorum,
    features: &[Feature],
    upgrade: Option<&Upgrade>,
) -> Result<(), Failure> {
    let (voters, observers) = (
        quorum::rows("voter", &progress(quorum, &quorum.voters)),
        quorum::rows("observer", &progress(quorum, &quorum.observers)),
    );
    if out.is_json() {
        return out.json(&json!({
            "cluster": brokers.cluster_id,
            "controller": controller,
            "brokers": brokers::rows(&brokers.live),
            "dead_brokers": brokers::rows(&brokers.dead),
            "quorum": voters,
            "observers": observers,
            "features": features,
            "is_upgrade_unfinished": upgrade.and_then(Upgrade::is_unfinished),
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
        &[brokers::rows(&brokers.live), brokers::rows(&brokers.dead)].concat(),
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
        (&["feature", "level"], &to_rows(features)),
    ] {
        if !rows.is_empty() {
            out.line("")?;
            out.rows(columns, rows)?;
        }
    }
    if let Some(notice) = upgrade.and_then(Upgrade::notice) {
        out.line("")?;
        out.text(&notice)?;
    }
    Ok(())
}
