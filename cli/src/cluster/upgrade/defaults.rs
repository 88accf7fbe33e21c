//! What the defaults of level 6 mean for the existing topics.

use std::collections::BTreeMap;

use highwater_client::admin::{complete, topics};
use highwater_client::{Client, Topic};
use highwater_core::balance::{Additions, Usage};
use highwater_core::metadata::DEFAULT_REPLICAS;
use highwater_core::wire::generated::update_features_request::GrowingTopic;
use serde::Serialize;

use crate::cluster::rebalance::{Goal, Inventory, inventory};
use crate::ops::configs::{self, Kind, Setting};
use crate::out::{Failure, Out, to_rows, warn};
use crate::units;

#[derive(Default)]
pub(super) struct Effects {
    /// The topics that have fewer replicas than the default.
    pub(super) short: Vec<ShortTopic>,
    /// Those of them to which the controller is to add replicas.
    pub(super) growing: Vec<GrowingTopic>,
    /// The topics that reject `acks=all`, and then `acks=1` too, as soon as one follower is down.
    pub(super) without_spare: Vec<String>,
}

#[derive(Serialize)]
pub(super) struct ShortTopic {
    topic: String,
    replicas: usize,
    wanted: usize,
    /// What the brokers that are up would copy.
    bytes: u64,
    action: &'static str,
}

impl Effects {
    pub(super) async fn read(client: &mut Client, keeps_replicas: bool) -> Result<Self, Failure> {
        let all = complete::topics(client, &warn).await?;
        let inventory = inventory(
            client,
            &all,
            Goal::Balance {
                ignore_racks: false,
            },
        )
        .await?;
        let mut settings = Vec::new();
        for id in client.brokers().await? {
            settings.extend(configs::read(client, Kind::Broker, &id.to_string(), false).await?);
        }
        let names = Vec::from_iter(all.iter().map(topics::name));
        let min_isrs = topics::numbers(client, &names, "min.insync.replicas").await;
        if min_isrs.len() < names.len() {
            warn(
                "cannot read min.insync.replicas of every topic, so more topics may have no replica to spare",
            );
        }
        let wanted = BTreeMap::from_iter(names.iter().map(|name| (*name, wanted(name, &settings))));
        let copies = copies(&inventory, &wanted);
        let mut effects = Self::default();
        for (topic, name) in all.iter().zip(names) {
            let (replicas, min_isr) = (fewest_replicas(topic), min_isrs.get(name));
            if replicas > 1 && !topic.is_internal && min_isr.is_some_and(|min| *min >= replicas) {
                effects.without_spare.push(name.to_owned());
            }
            let (wanted, is_chosen) = wanted[name];
            if replicas >= wanted as usize {
                continue;
            }
            let (bytes, fits) = copies.get(name).copied().unwrap_or((0, true));
            let action = match () {
                () if keeps_replicas => "keep",
                () if is_chosen => "keep, because default.replication.factor is set",
                () if !fits => "add when the disks have space",
                () if inventory.usable_brokers() <= replicas => "add when brokers join",
                () => "add",
            };
            if !keeps_replicas && !is_chosen {
                effects.growing.push(GrowingTopic {
                    topic_id: topic.topic_id,
                    replicas: wanted,
                });
            }
            effects.short.push(ShortTopic {
                topic: name.to_owned(),
                replicas,
                wanted: wanted as usize,
                bytes,
                action,
            });
        }
        Ok(effects)
    }

    pub(super) fn print(&self, out: &mut Out) -> Result<(), Failure> {
        if !self.without_spare.is_empty() {
            warn(&format!(
                "acks=1 now waits for the ISR. These topics have no replica to spare, so they reject it while one is down: {}",
                self.without_spare.join(", ")
            ));
        }
        if out.is_json() || self.short.is_empty() {
            return Ok(());
        }
        let columns = ["topic", "replicas", "wanted", "bytes", "action"];
        out.rows(&columns, &to_rows(&self.short))?;
        let added = self.short.iter().filter(|it| it.action.starts_with("add"));
        let bytes = units::bytes(added.map(|it| it.bytes).sum::<u64>().into());
        out.text(&format!(
            "{} topics get more replicas, with {bytes} to copy; `highwater cluster moves` shows the progress",
            self.growing.len()
        ))?;
        out.flush()
    }
}

impl Inventory {
    fn usable_brokers(&self) -> usize {
        let brokers = self.brokers.iter();
        brokers.filter(|it| it.usage == Usage::Balance).count()
    }
}

fn fewest_replicas(topic: &Topic) -> usize {
    let counts = topic.partitions.iter().map(|it| it.replica_nodes.len());
    counts.min().unwrap_or(usize::MAX)
}

/// Returns the replicas that a topic should have, and whether the operator has chosen its number. `settings` are those that brokers set.
fn wanted(topic: &str, settings: &[Setting]) -> (i16, bool) {
    let value = |key: &str| {
        let set = settings.iter().filter(|it| it.name == key);
        set.filter_map(|it| it.value.as_ref()?.parse::<i16>().ok())
            .min()
    };
    let internal = |key| (value(key).unwrap_or(DEFAULT_REPLICAS), false);
    match topic {
        "__consumer_offsets" => internal("offsets.topic.replication.factor"),
        "__transaction_state" => internal("transaction.state.log.replication.factor"),
        _ => value("default.replication.factor").map_or((DEFAULT_REPLICAS, false), |it| (it, true)),
    }
}

/// Returns for each topic the bytes to copy, and whether they fit. It plans as the controller will, with the smallest partitions first.
fn copies<'a>(
    inventory: &'a Inventory,
    wanted: &BTreeMap<&str, (i16, bool)>,
) -> BTreeMap<&'a str, (u64, bool)> {
    let replicas = inventory.partitions.iter().flat_map(|it| &it.replicas);
    let mut additions = Additions::new(&inventory.brokers, &inventory.disks, replicas.copied());
    let mut partitions = Vec::from_iter(inventory.names.iter().zip(&inventory.partitions));
    partitions.sort_by_key(|(_, it)| it.bytes);
    let mut copies = BTreeMap::new();
    for ((topic, ..), partition) in partitions {
        let ((wanted, is_chosen), present) = (wanted[topic.as_str()], partition.replicas.len());
        let is_candidate = |id: &i32| !partition.replicas.contains(id);
        let open = inventory
            .brokers
            .iter()
            .filter(|it| it.usage == Usage::Balance);
        let added = (open.map(|it| it.id).filter(is_candidate).count())
            .min((wanted as usize).saturating_sub(present));
        let (bytes, fits) = copies.entry(topic.as_str()).or_insert((0, true));
        *bytes += partition.bytes * added as u64;
        *fits &= is_chosen || additions.extend(partition, wanted as usize).len() == present + added;
    }
    copies
}
