//! `highwater cluster rebalance`, `cluster decommission` and `topics set-replicas`. `highwater_core::balance` makes the plan.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;

use clap::Args;
use highwater_client::admin::complete;
use highwater_client::health::Reports;
use highwater_client::{Client, Topic, Whom};
use highwater_core::balance::{self, Broker, DiskSpace, Partition, TooFewBrokers, Usage};
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{
    ElectLeadersRequest, IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse,
};
use serde_json::{Value, json};

use super::moves;
use crate::ops::brokers::{self, BROKER_RESOURCE, State};
use crate::ops::moves::{Order, fix_replicas, list, submit};
use crate::ops::{log_dirs, topics};
use crate::out::{Failure, Out, warn};
use crate::units;

#[derive(Args, Debug)]
pub(crate) struct Options {
    /// Print the plan, and change nothing.
    #[arg(long)]
    dry_run: bool,
    /// Start the moves, and do not wait for them.
    #[arg(long, conflicts_with = "dry_run")]
    no_wait: bool,
}

/// What a plan is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Goal<'a> {
    Balance {
        ignore_racks: bool,
    },
    /// Move all replicas off this broker.
    Drain(i32),
    /// Give this topic this replication factor.
    Replicas(&'a str, NonZeroUsize),
}

/// What the planner needs to know of a cluster.
pub(super) struct Inventory {
    pub(super) brokers: Vec<Broker>,
    /// The disk space of each broker that reports it.
    pub(super) disks: BTreeMap<i32, DiskSpace>,
    /// The topic, the number and the leader of each entry of `partitions`.
    pub(super) names: Vec<(String, i32, i32)>,
    pub(super) partitions: Vec<Partition>,
    /// For each entry of `partitions`, the replicas that are outside the ISR, corrupt or failed.
    unhealthy: Vec<Vec<i32>>,
}

/// Plans the reassignments for a goal, and runs them.
pub(crate) async fn run(
    client: &mut Client,
    out: &mut Out,
    goal: Goal<'_>,
    options: &Options,
) -> Result<(), Failure> {
    // The plan asks every broker that counts as running for its sizes.
    brokers::await_stopped(client, |_| true).await?;
    let topics = topics::every(client).await?;
    if let running @ 1.. = list(client, &topics).await?.len() {
        return Err(Failure::Said(format!(
            "{running} reassignments are in progress: wait with `highwater cluster moves --wait`, or cancel them with --cancel"
        )));
    }
    // Read again: a move may just have ended, and its old and new replicas would both count.
    let topics = match goal {
        Goal::Drain(_) => complete::topics(client, &warn).await?,
        _ => topics::every(client).await?,
    };
    let inventory = inventory(client, &topics, goal).await?;
    let changes = inventory.plan(goal)?;
    inventory.print(out, &changes)?;
    if options.dry_run {
        return Ok(());
    }

    let order = |(index, target): &(usize, Vec<i32>)| {
        (
            inventory.names[*index].0.clone(),
            inventory.names[*index].1,
            Some(target.clone()),
        )
    };
    let orders: Vec<Order> = changes.iter().map(order).collect();
    if let Goal::Replicas(topic, _) = goal {
        fix_replicas(client, topic).await?;
    }
    submit(client, &orders).await?;
    if let Goal::Drain(id) = goal {
        cordon(client, id).await?;
    }
    if options.no_wait {
        eprintln!("started; `highwater cluster moves --wait` shows the progress");
        return Ok(());
    }
    moves::wait(client, &orders).await?;
    match goal {
        Goal::Drain(id) => check_empty(client, id).await,
        Goal::Balance { .. } => elect_preferred(client).await,
        Goal::Replicas(..) => {
            eprintln!("done");
            Ok(())
        }
    }
}

pub(super) async fn inventory(
    client: &mut Client,
    topics: &[Topic],
    goal: Goal<'_>,
) -> Result<Inventory, Failure> {
    let described = brokers::list(client, topics).await?;
    let (mut brokers, mut disks, mut sizes) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
    for row in described.live.iter().chain(&described.dead) {
        let id = row.id;
        let mut usage = Usage::Keep;
        if row.state == State::Up {
            let directories = log_dirs::read(client, id).await?;
            for (topic, number, bytes) in directories.iter().flat_map(log_dirs::replicas) {
                let size: &mut u64 = sizes.entry((topic.to_owned(), number)).or_default();
                *size = bytes.unsigned_abs().max(*size);
            }
            let open = Vec::from_iter(
                directories
                    .iter()
                    .filter(|directory| !directory.is_cordoned && directory.error_code == 0),
            );
            let usable: Option<u64> = open
                .iter()
                .map(|directory| u64::try_from(directory.usable_bytes).ok())
                .sum();
            let total = open.iter().map(|it| it.total_bytes.unsigned_abs()).sum();
            disks.extend(usable.map(|free| (id, DiskSpace { free, total })));
            usage = if open.is_empty() {
                Usage::Keep
            } else {
                Usage::Balance
            };
        }
        let usage = if goal == Goal::Drain(id) {
            Usage::Drain
        } else {
            usage
        };
        brokers.push(Broker {
            id,
            rack: row
                .rack
                .as_deref()
                .filter(|_| goal != Goal::Balance { ignore_racks: true })
                .map(str::to_owned),
            usage,
        });
    }
    if let Goal::Drain(id) = goal
        && brokers.iter().all(|broker| broker.id != id)
    {
        return Err(Failure::Said(format!(
            "there is no broker {id}: `highwater cluster` lists the brokers"
        )));
    }
    let reports = match goal {
        Goal::Replicas(..) => {
            let live = client.brokers().await?;
            Reports::read(client, &live, &warn).await
        }
        _ => Reports::default(),
    };
    let (mut names, mut partitions, mut unhealthy) = (Vec::new(), Vec::new(), Vec::new());
    for topic in topics {
        for partition in &topic.partitions {
            let key = (topics::name(topic).to_owned(), partition.partition_index);
            partitions.push(Partition {
                replicas: partition.replica_nodes.clone(),
                bytes: sizes.get(&key).copied().unwrap_or(0),
            });
            let label = format!("{}-{}", key.0, key.1);
            let replicas = partition.replica_nodes.iter().copied();
            unhealthy.push(Vec::from_iter(replicas.filter(|id| {
                !partition.isr_nodes.contains(id) || reports.is_faulty(&label, *id)
            })));
            names.push((key.0, key.1, partition.leader_id));
        }
    }
    Ok(Inventory {
        brokers,
        disks,
        names,
        partitions,
        unhealthy,
    })
}

impl Inventory {
    fn name(&self, index: usize) -> String {
        format!("{}-{}", self.names[index].0, self.names[index].1)
    }

    /// Returns the target replicas of every partition.
    fn targets(&self, goal: Goal<'_>) -> Result<Vec<Vec<i32>>, String> {
        if let Goal::Replicas(topic, factor) = goal {
            let first = self.names.partition_point(|name| *name.0 < *topic);
            let chosen = first..self.names.partition_point(|name| *name.0 <= *topic);
            if chosen.is_empty() {
                return Err(format!(
                    "there is no topic {topic}: `highwater topics list --internal` lists the topics"
                ));
            }
            let mut partitions = self.partitions.clone();
            for index in chosen.clone() {
                let replicas = &mut partitions[index].replicas;
                let surplus = replicas.len().saturating_sub(factor.get());
                let dropped = &self.unhealthy[index][..surplus.min(self.unhealthy[index].len())];
                replicas.retain(|id| !dropped.contains(id));
            }
            return balance::plan_replication_factor(&self.brokers, &partitions, chosen, factor)
                .map_err(|TooFewBrokers { partition }| {
                    format!(
                        "cannot give {} {factor} replicas: too few brokers are up and not cordoned",
                        self.name(partition)
                    )
                });
        }
        let only_drain = matches!(goal, Goal::Drain(_));
        if !only_drain && balance::has_mixed_racks(&self.brokers) {
            return Err("only some brokers have a rack: set broker.rack on all of them, or pass --ignore-racks".to_owned());
        }
        let topic_sizes = Vec::from_iter(
            self.names
                .chunk_by(|one, next| one.0 == next.0)
                .map(<[_]>::len),
        );
        balance::plan_topics(&self.brokers, &self.partitions, &topic_sizes, only_drain).map_err(|TooFewBrokers { partition }| {
            format!(
                "cannot move {}: it has {} replicas, and no further broker is up and not cordoned; lower its replication factor with `highwater topics set-replicas`",
                self.name(partition),
                self.partitions[partition].replicas.len()
            )
        })
    }

    /// Returns the index and the target of each partition that changes, or why the plan cannot work.
    fn plan(&self, goal: Goal<'_>) -> Result<Vec<(usize, Vec<i32>)>, Failure> {
        let targets = self.targets(goal).map_err(Failure::Said)?;
        let changes = Vec::from_iter(
            targets
                .into_iter()
                .enumerate()
                .filter(|(index, target)| *target != self.partitions[*index].replicas),
        );
        let mut incoming: BTreeMap<i32, u64> = BTreeMap::new();
        for (index, target) in &changes {
            for id in self.added(*index, target) {
                if self.names[*index].2 < 0 {
                    return Err(Failure::Said(format!(
                        "cannot move {}: it has no leader to copy from",
                        self.name(*index)
                    )));
                }
                *incoming.entry(id).or_default() += self.partitions[*index].bytes;
            }
        }
        for (id, bytes) in incoming {
            if let Some(free) = self
                .disks
                .get(&id)
                .map(|it| it.free)
                .filter(|free| *free < bytes)
            {
                let [bytes, free] = [bytes, free].map(|bytes| units::bytes(bytes.into()));
                return Err(Failure::Said(format!(
                    "broker {id} would receive {bytes}, but has only {free} free: free space there, or cordon it"
                )));
            }
        }
        Ok(changes)
    }

    fn added<'a>(&'a self, index: usize, target: &'a [i32]) -> impl Iterator<Item = i32> + 'a {
        target
            .iter()
            .copied()
            .filter(move |id| !self.partitions[index].replicas.contains(id))
    }

    fn print(&self, out: &mut Out, changes: &[(usize, Vec<i32>)]) -> Result<(), Failure> {
        let (mut rows, mut copies, mut total) = (Vec::new(), 0, 0);
        for (index, target) in changes {
            let (Partition { replicas, bytes }, (topic, number, _)) =
                (&self.partitions[*index], &self.names[*index]);
            let added = self.added(*index, target).count() as u64;
            (copies, total) = (copies + added, total + added * bytes);
            rows.push(json!({"topic": topic, "partition": number, "from": replicas, "to": target, "bytes": added * bytes}));
        }
        if out.is_json() {
            out.json(&json!({"moves": Value::from(rows), "copies": copies, "bytes": total}))?;
        } else if rows.is_empty() {
            out.text("no replica needs to move")?;
        } else {
            out.rows(&["topic", "partition", "from", "to", "bytes"], &rows)?;
            out.text(&format!(
                "{} partitions change; {copies} replicas are copied, {} in all",
                rows.len(),
                units::bytes(total.into())
            ))?;
        }
        out.flush()
    }
}

async fn cordon(client: &mut Client, id: i32) -> Result<(), Failure> {
    let configs = vec![AlterableConfig {
        name: "cordoned.log.dirs".into(),
        config_operation: 0,
        value: Some("*".into()),
    }];
    let resources = vec![AlterConfigsResource {
        resource_type: BROKER_RESOURCE,
        resource_name: id.to_string().into(),
        configs,
    }];
    let request = IncrementalAlterConfigsRequest {
        resources,
        validate_only: false,
    };
    // Kafka wants a broker's own configs to be changed through that broker.
    let whom = if client.brokers().await?.contains(&id) {
        Whom::Broker(id)
    } else {
        Whom::Anyone
    };
    let verdict = |response: &IncrementalAlterConfigsResponse| {
        response.responses.first().map_or((-1, None), |row| {
            (row.error_code, row.error_message.clone())
        })
    };
    client
        .ask(
            whom,
            &format!("cannot cordon broker {id}"),
            &request,
            verdict,
        )
        .await?;
    Ok(())
}

/// A topic may have been created between the plan and the cordon.
async fn check_empty(client: &mut Client, id: i32) -> Result<(), Failure> {
    let has_replica = |topic: &&Topic| {
        topic
            .partitions
            .iter()
            .any(|partition| partition.replica_nodes.contains(&id))
    };
    if let Some(topic) = complete::topics(client, &warn)
        .await?
        .iter()
        .find(has_replica)
    {
        return Err(Failure::Said(format!(
            "broker {id} has got a replica of {} since the plan: run this command again",
            topics::name(topic)
        )));
    }
    eprintln!(
        "broker {id} is cordoned and has no replicas: run `highwater cluster remove-voter {id}` if it is a voter, stop it, and run \
         `highwater cluster unregister {id}`"
    );
    Ok(())
}

/// Partitions whose preferred replica is out of the ISR keep their leader.
async fn elect_preferred(client: &mut Client) -> Result<(), Failure> {
    let request = ElectLeadersRequest {
        topic_partitions: None,
        ..ElectLeadersRequest::default()
    };
    client
        .ask(
            Whom::Anyone,
            "cannot elect the preferred leaders",
            &request,
            |response| (response.error_code, None),
        )
        .await?;
    eprintln!("done");
    Ok(())
}
