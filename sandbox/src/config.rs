//! The broker settings of the nodes.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;

use highwater::{Properties, Settings};

use crate::NodeId;
use crate::error::{Error, Result};

/// Keys that identify or connect the nodes, and keys that cannot have the same value on all of them.
const RESERVED: &[&str] = &[
    "advertised.listeners",
    "broker.id",
    "controller.listener.names",
    "controller.quorum.bootstrap.servers",
    "controller.quorum.voters",
    "listeners",
    "log.dir",
    "log.dirs",
    "metrics.listen",
    "node.id",
];

/// Where the sandbox differs from a production broker. docs/sandbox.md lists these too.
const DEFAULTS: &[(&str, &str)] = &[
    // The data does not outlive the machine's page cache.
    ("flush", "os"),
    // A busy CI disk is not one of the faults under test.
    ("log.flush.timeout.ms", "60000"),
    ("num.io.threads", "1"),
    ("num.network.threads", "1"),
    // It would undo `move_leader`.
    ("auto.leader.rebalance.enable", "false"),
    ("group.initial.rebalance.delay.ms", "0"),
    // The application may be deployed on Kafka.
    ("acks.one.waits.for.isr", "false"),
    ("group.share.keep.dead.letters", "false"),
    ("group.share.start.at.subscription", "false"),
    ("offsets.retention.minutes", "10080"),
    ("offsets.topic.num.partitions", "3"),
    ("transaction.state.log.num.partitions", "3"),
];

/// The addresses that one node advertises and connects to. They all belong to proxies.
pub(crate) struct Addresses {
    pub(crate) advertised: SocketAddr,
    pub(crate) peers: BTreeMap<NodeId, SocketAddr>,
}

/// Returns the settings of one node, and warnings about those of `overrides` that have no effect.
pub(crate) fn settings(
    id: NodeId,
    directory: &Path,
    addresses: &Addresses,
    overrides: &[(String, String)],
) -> Result<(Settings, Vec<String>)> {
    let peers = addresses.peers.iter();
    let mut voters = Vec::from_iter(peers.map(|(peer, address)| format!("{peer}@{address}")));
    voters.push(format!("{id}@127.0.0.1:0"));
    let own = [
        ("node.id", id.to_string()),
        // Replaced below, because this key cannot hold a path with a comma or with bytes that are not UTF-8.
        ("log.dirs", "data".to_owned()),
        (
            "listeners",
            "PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0".to_owned(),
        ),
        (
            "advertised.listeners",
            format!("PLAINTEXT://{}", addresses.advertised),
        ),
        ("controller.listener.names", "CONTROLLER".to_owned()),
        ("controller.quorum.voters", voters.join(",")),
        (
            "default.replication.factor",
            voters.len().min(3).to_string(),
        ),
    ];
    let mut properties = Properties::default();
    for (key, value) in &own {
        properties.set(key, value, "sandbox default");
    }
    for (key, value) in DEFAULTS {
        properties.set(key, value, "sandbox default");
    }
    for (key, value) in overrides {
        if RESERVED.contains(&key.as_str()) {
            return Err(Error::InvalidArgument(format!(
                "{key} cannot be set: the sandbox manages the ids, addresses and directories of its nodes"
            )));
        }
        properties.set(key, value, "broker setting");
    }
    let (mut settings, warnings) = properties
        .into_settings("localhost")
        .map_err(|error| Error::InvalidArgument(error.to_string()))?;
    settings.data = directory.join(format!("node-{id}"));
    Ok((settings, warnings))
}
