//! The options of `run`.

use std::path::PathBuf;
use std::time::Duration;

use clap::{ArgAction, Args, ValueEnum};
use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Workload {
    /// Idempotent acks=all producers, and consumers that seek and poll
    Queue,
    /// A group that commits after processing, with members that crash and pause
    AtLeastOnce,
    /// A group that commits before processing, with members that crash and pause
    AtMostOnce,
    /// Consume-transform-produce in transactions, with aborts and zombies
    Txn,
    /// Values and tombstones for a few keys in a compacted topic
    Compaction,
    /// A share group that accepts, releases and rejects records, with dead letters and with members that crash and pause
    Share,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum GroupProtocol {
    /// JoinGroup and SyncGroup, with eager rebalancing
    Classic,
    /// ConsumerGroupHeartbeat (KIP-848)
    Consumer,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum FaultKind {
    /// SIGKILL, then a restart
    Kill,
    /// SIGSTOP, then SIGCONT
    Pause,
    /// A complete, one-way or bridge partition between the nodes
    Partition,
    /// A node loses some of the packets that are sent to it
    Loss,
    /// A proxy holds whole requests back, and delivers them late
    Delay,
    /// The file system shuts down without a flush (needs root)
    Power,
    /// The file system has no free space (needs root)
    DiskFull,
    /// The file system is frozen, so writes block (needs root)
    DiskHang,
    /// One bit of a segment flips while the node is down
    Corrupt,
    /// The wall clock jumps (needs libfaketime)
    Clock,
    /// A node's listeners for clients, for brokers or for both lose all packets, in one direction or in both
    Firewall,
    /// Any segment of any node loses its end or has a bit flipped, while the node is down (needs --rounds)
    Damage,
    /// A node restarts with an empty data directory (needs --rounds)
    Replace,
    /// A voter is removed from the controller quorum, and added again (needs a dynamic quorum)
    Membership,
    /// Every partition of a topic is reassigned to randomly chosen nodes; use --nodes 4 or more to move replicas
    Reassign,
    /// A copy of a running node's data directory runs beside it, with the same node id
    Twin,
}

impl FaultKind {
    pub(crate) fn needs_image(self) -> bool {
        matches!(self, Self::Power | Self::DiskFull | Self::DiskHang)
    }

    /// Whether the fault destroys data on any node, so that the next must wait until all replicas are in sync.
    pub(crate) fn needs_rounds(self) -> bool {
        matches!(self, Self::Damage | Self::Replace)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Target {
    /// The program in --binary
    Highwater,
    /// Apache Kafka, from the jars in --classpath
    Kafka,
    /// The broker that --command starts
    Command,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum ClientKind {
    /// librdkafka, through the confluent-kafka package of --python
    Librdkafka,
    /// The Java client, from the jars in --classpath
    Java,
    /// The program that --client-command starts
    Command,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, ValueEnum)]
pub(crate) enum Victims {
    /// One node at a time
    One,
    /// All nodes at once
    All,
    /// One node, and one time in four all of them
    Mixed,
}

#[derive(Args, Debug)]
pub(crate) struct Options {
    /// The broker to start
    #[arg(long, default_value = "highwater")]
    pub target: Target,
    /// Test a running cluster instead, without faults. The run leaves topics named jepsen-* behind
    #[arg(long, value_name = "HOST:PORT,...", conflicts_with_all = ["target", "faults", "set", "nodes", "command", "binary"])]
    pub bootstrap: Option<String>,
    /// The number of nodes: 1, 3 or 5
    #[arg(long, default_value = "3", value_parser = nodes)]
    pub nodes: usize,
    /// The number of partitions of each topic
    #[arg(long, default_value_t = 3, value_parser = clap::value_parser!(u32).range(1..=1000))]
    pub partitions: u32,
    /// What the clients do
    #[arg(long, default_value = "queue")]
    pub workload: Workload,
    /// The group.protocol of the consumers
    #[arg(long, default_value = "classic")]
    pub group_protocol: GroupProtocol,
    /// The faults to inject, separated by commas [default: none]
    #[arg(long, value_delimiter = ',')]
    pub faults: Vec<FaultKind>,
    /// Which nodes kill, pause and power hit
    #[arg(long, default_value = "mixed")]
    pub victims: Victims,
    /// Inject each fault this many times, and wait for a full recovery after each. --time is then a minimum
    #[arg(long, requires = "faults", value_parser = clap::value_parser!(u16).range(1..))]
    pub rounds: Option<u16>,
    /// How long a fault lasts, in seconds. Short faults are as frequent as long ones [default: 1 to 8, evenly]
    #[arg(long, num_args = 2, value_names = ["MIN", "MAX"], action = ArgAction::Set, value_parser = seconds)]
    pub lasting: Vec<f64>,
    /// How long the workload runs, such as 60s or 5m
    #[arg(long, default_value = "60s", value_parser = duration)]
    pub time: Duration,
    /// How long each step of the recovery may take after the last fault, or after each with --rounds
    #[arg(long, default_value = "60s", value_parser = duration)]
    pub recovery: Duration,
    /// At the end, stop the brokers with SIGTERM, and report as broker-exit each that does not exit with code 0 within --recovery
    #[arg(long, conflicts_with = "bootstrap")]
    pub check_shutdown: bool,
    /// Decides the fault schedule and the clients' choices, but not the timing of real processes
    #[arg(long, default_value_t = 1)]
    pub seed: u64,
    /// The most operations per second of each client
    #[arg(long, default_value_t = 20, value_parser = clap::value_parser!(u32).range(1..=100_000))]
    pub rate: u32,
    /// A new or empty directory for the history, the logs and the report
    #[arg(long, value_name = "DIR")]
    pub out: PathBuf,
    /// A broker setting. Can be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = setting)]
    pub set: Vec<(String, String)>,
    /// A setting of the client library's producers. Can be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = client_setting)]
    pub set_producer: Vec<String>,
    /// A config of the topics. Can be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = setting)]
    pub topic_config: Vec<(String, String)>,
    /// A config of the group, such as share.ordering=key, which also enables the check of that order. Can be repeated
    #[arg(long, value_name = "KEY=VALUE", value_parser = setting)]
    pub group_config: Vec<(String, String)>,
    /// The client library
    #[arg(long, default_value = "librdkafka")]
    pub client: ClientKind,
    /// The highwater program
    #[arg(long, default_value = "highwater", value_name = "PATH")]
    pub binary: String,
    /// A shell command that runs a node in the foreground. {config} becomes the path of its server.properties
    #[arg(long, value_name = "TEMPLATE", required_if_eq("target", "command"))]
    pub command: Option<String>,
    /// A shell command that runs a client which speaks the line protocol
    #[arg(long, value_name = "COMMAND", required_if_eq("client", "command"))]
    pub client_command: Option<String>,
    /// A Python that has confluent-kafka
    #[arg(long, default_value = "python3", value_name = "PATH")]
    pub python: String,
    /// The class path of Kafka's jars, such as 'kafka/libs/*'
    #[arg(long, required_if_eq_any([("target", "kafka"), ("client", "java")]))]
    pub classpath: Option<String>,
    /// The namespaces of the process that started this one
    #[arg(long, hide = true)]
    pub parent_namespaces: Option<String>,
}

/// Returns the name that a value has on the command line.
pub(crate) fn name(value: &impl ValueEnum) -> String {
    value
        .to_possible_value()
        .map(|value| value.get_name().to_owned())
        .unwrap_or_default()
}

fn nodes(text: &str) -> Result<usize, &'static str> {
    text.parse()
        .ok()
        .filter(|count| [1, 3, 5].contains(count))
        .ok_or("expected 1, 3 or 5")
}

fn duration(text: &str) -> Result<Duration, &'static str> {
    [('s', 1), ('m', 60), ('h', 3600)]
        .into_iter()
        .find_map(|(unit, seconds)| {
            Some(u64::from(text.strip_suffix(unit)?.parse::<u16>().ok()?) * seconds)
        })
        .filter(|&seconds| seconds > 0)
        .map(Duration::from_secs)
        .ok_or("expected a number from 1 to 65535 and a unit, such as 90s, 5m or 1h")
}

fn seconds(text: &str) -> Result<f64, &'static str> {
    text.parse()
        .ok()
        .filter(|seconds| (0.001..=3600.0).contains(seconds))
        .ok_or("expected a number of seconds from 0.001 to 3600")
}

fn client_setting(text: &str) -> Result<String, &'static str> {
    if text.contains('=') && !text.contains(char::is_whitespace) {
        Ok(text.into())
    } else {
        Err("expected KEY=VALUE without spaces")
    }
}

fn setting(text: &str) -> Result<(String, String), &'static str> {
    match text.split_once('=') {
        Some((
            "log.dirs"
            | "log.dir"
            | "metadata.log.dir"
            | "node.id"
            | "listeners"
            | "advertised.listeners",
            _,
        )) => Err("the harness sets this key for each node"),
        Some((key, value))
            if !key.is_empty()
                && !key.contains(char::is_whitespace)
                && !value.contains(['\n', '\r']) =>
        {
            Ok((key.into(), value.into()))
        }
        _ => Err("expected KEY=VALUE on one line"),
    }
}
