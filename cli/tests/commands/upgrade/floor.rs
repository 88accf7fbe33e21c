//! The first start raises a cluster of feature level 1, 2 or 3 to level 4, without a command and without waiting for a dead broker.
//!
//! `ci/tools/fixtures/write_cluster.py` wrote the fixtures, and describes them. Their nodes start here on other ports.

use std::fs::{self, File};
use std::path::PathBuf;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use super::{FEATURE, FLOOR, Node, TIMEOUT, copy_files, eventually, start_command, test_directory};
use crate::node::free_address;

const NEWEST: i64 = 6;
const ALL: [usize; 3] = [1, 2, 3];

/// A copy of a fixture's three data directories.
struct Cluster {
    directory: PathBuf,
    /// The address of each node's client listener and of its controller listener.
    addresses: [(String, String); 3],
}

impl Drop for Cluster {
    fn drop(&mut self) {
        if std::thread::panicking() {
            for id in ALL {
                let log = fs::read_to_string(self.file(id, "stderr"));
                eprintln!("node {id}:\n{}", log.unwrap_or_default());
            }
        }
    }
}

impl Cluster {
    fn copy(level: u8, test: &str) -> Self {
        let directory = test_directory(&format!("cluster-{level}-{test}"));
        copy_files(&format!("cluster-{level}"), &directory);
        Self {
            directory,
            addresses: ALL.map(|_| (free_address(), free_address())),
        }
    }

    fn file(&self, id: usize, extension: &str) -> PathBuf {
        self.directory.join(format!("node-{id}.{extension}"))
    }

    /// Starts a node without waiting for it, because it needs a second voter to become ready.
    fn spawn(&self, id: usize) -> Node {
        let (client, controller) = &self.addresses[id - 1];
        let voters = ALL.map(|id| format!("{id}@{}", self.addresses[id - 1].1));
        let mut command = start_command(&self.directory);
        for setting in [
            format!("node.id={id}"),
            format!("log.dirs=node-{id}"),
            "process.roles=broker,controller".to_owned(),
            format!("listeners=PLAINTEXT://{client},CONTROLLER://{controller}"),
            format!("controller.quorum.voters={}", voters.join(",")),
        ] {
            command.args(["--override", &setting]);
        }
        let mut log = File::options();
        log.create(true).append(true);
        command
            .stdout(File::create(self.file(id, "stdout")).unwrap())
            .stderr(log.open(self.file(id, "stderr")).unwrap());
        Node {
            process: command.spawn().unwrap(),
            addresses: vec![client.clone()],
        }
    }

    fn is_ready(&self, id: usize) -> bool {
        let stdout = fs::read_to_string(self.file(id, "stdout")).unwrap();
        stdout.starts_with("ready ")
    }

    fn start<const N: usize>(&self, ids: [usize; N]) -> [Node; N] {
        let mut nodes = ids.map(|id| self.spawn(id));
        watch(&mut nodes, "the nodes are ready", || {
            ids.iter().all(|&id| self.is_ready(id))
        });
        nodes
    }

    /// Starts all nodes, and kills them as soon as `is_due` holds for one.
    fn crash_when(&self, what: &str, is_due: impl Fn(usize) -> bool) {
        let mut nodes = ALL.map(|id| self.spawn(id));
        watch(&mut nodes, what, || ALL.into_iter().any(&is_due));
        for node in &mut nodes {
            node.process.kill().unwrap();
        }
    }

    fn raft_journal(&self, id: usize) -> Vec<u8> {
        let path = format!("node-{id}/__cluster_metadata-0/journal.log");
        fs::read(self.directory.join(path)).unwrap()
    }

    /// Returns how often a node's Raft journal names the feature, as an entry that raises its level does.
    fn feature_mentions(&self, id: usize) -> usize {
        String::from_utf8_lossy(&self.raft_journal(id))
            .matches(FEATURE)
            .count()
    }
}

/// Waits until `condition` holds, and fails if a node exits. Polls often, because the steps of a start are only an fsync apart.
#[track_caller]
fn watch(nodes: &mut [Node], what: &str, condition: impl Fn() -> bool) {
    let deadline = Instant::now() + TIMEOUT;
    while !condition() {
        for node in &mut *nodes {
            let status = node.process.try_wait().unwrap();
            assert_eq!(status, None, "a node has exited before {what}");
        }
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// Checks the fixture's records, transactions and offsets, and that each partition ends with `added`.
fn check_data(node: &Node, added: &[&str]) {
    for partition in 0..3 {
        let committed = ["plain-1", "committed-1", "plain-2", "committed-2"];
        let all = [
            "plain-1",
            "aborted-1",
            "committed-1",
            "plain-2",
            "aborted-2",
            "committed-2",
        ];
        for (isolation, stored) in [
            ("read_committed", &committed[..]),
            ("read_uncommitted", &all[..]),
        ] {
            let expected = stored.iter().chain(added);
            assert_eq!(
                node.run(&format!(
                    "consume orders --partition {partition} --isolation-level {isolation}"
                )),
                String::from_iter(expected.map(|value| format!("{value}-{partition}\n"))),
            );
        }
    }
    let lag = node.json("groups lag billing");
    let offsets = lag.as_array().unwrap().iter();
    let offsets = Value::from_iter(offsets.map(|row| row["committed"].clone()));
    assert_eq!(offsets, json!([2, 2, 2]), "{lag}");
}

/// Writes the record `new-PARTITION` to each partition, in transactions of the fixture's producer.
fn write_records(cluster: &Cluster, node: &Node) {
    for partition in 0..3 {
        let file = cluster.directory.join("record");
        fs::write(&file, format!("new-{partition}\n")).unwrap();
        let output = node
            .command(&format!(
                "produce orders --partition {partition} --transactional-id checkout"
            ))
            .stdin(File::open(file).unwrap())
            .output()
            .unwrap();
        assert!(output.status.success(), "{output:?}");
    }
    // The coordinator writes a transaction's markers after it has responded.
    eventually("the transactions are complete", || {
        let records = node.run("consume orders --isolation-level read_committed");
        (records.matches("new-").count() == 3).then_some(())
    });
}

/// Checks that the running nodes have raised the level, and serve reads and writes.
fn check_raised(cluster: &Cluster, nodes: &[Node]) {
    for node in nodes {
        assert_eq!(node.level(), FLOOR);
    }
    check_data(&nodes[0], &[]);
    write_records(cluster, &nodes[0]);
}

/// Checks that all three nodes become healthy with all the data, and finishes the upgrade.
fn check_complete(cluster: &Cluster, node: &Node) {
    // Health fails until every replica is in its ISR.
    let health = eventually("the cluster is healthy", || {
        Some(node.output("cluster health")).filter(|output| output.status.success())
    });
    let warnings = String::from_utf8_lossy(&health.stderr);
    assert!(warnings.contains("highwater cluster upgrade"), "{health:?}");
    assert_eq!(node.level(), FLOOR);
    check_data(node, &["new"]);

    // A node that quarantines a log copies it again, so neither health nor a consumer would notice.
    for id in ALL {
        for entry in fs::read_dir(cluster.directory.join(format!("node-{id}"))).unwrap() {
            let name = entry.unwrap().file_name().into_string().unwrap();
            let is_quarantined = ["-damaged", "-overruled", "-stray"]
                .iter()
                .any(|suffix| name.ends_with(suffix));
            assert!(!is_quarantined, "node {id} has quarantined {name}");
        }
    }

    node.run("cluster upgrade");
    eventually("the level is the newest", || {
        (node.level() == NEWEST).then_some(())
    });
}

fn all_nodes_start(level: u8) {
    let cluster = Cluster::copy(level, "all");
    let nodes = cluster.start(ALL);
    check_raised(&cluster, &nodes);
    check_complete(&cluster, &nodes[2]);
}

fn nodes_crash_during_the_raise(level: u8) {
    let cluster = Cluster::copy(level, "crash");
    let sizes = ALL.map(|id| cluster.raft_journal(id).len());
    // Node 3 lags behind, so its journal also gains the entries that the others have already.
    let mentions = ALL.map(|id| cluster.feature_mentions(id)).into_iter().max();
    cluster.crash_when("a Raft journal grows", |id| {
        cluster.raft_journal(id).len() > sizes[id - 1]
    });
    cluster.crash_when("a Raft journal has the new level", |id| {
        Some(cluster.feature_mentions(id)) > mentions
    });
    cluster.crash_when("a node is ready", |id| cluster.is_ready(id));

    let nodes = cluster.start(ALL);
    check_raised(&cluster, &nodes);
    check_complete(&cluster, &nodes[2]);
}

/// Starts the nodes `first`, and the node `late` once they have raised the level and taken writes.
fn a_node_returns_later(level: u8, first: [usize; 2], late: usize) {
    let cluster = Cluster::copy(level, &format!("late-{late}"));
    let nodes = cluster.start(first);
    check_raised(&cluster, &nodes);
    let [late] = cluster.start([late]);
    check_complete(&cluster, &late);
}

macro_rules! tests_of_level {
    ($module:ident, $level:literal) => {
        mod $module {
            #[test]
            fn is_raised_when_all_nodes_start() {
                super::all_nodes_start($level);
            }

            #[test]
            fn is_raised_in_spite_of_crashes() {
                super::nodes_crash_during_the_raise($level);
            }

            #[test]
            fn is_raised_without_the_lagging_node() {
                super::a_node_returns_later($level, [1, 2], 3);
            }

            /// Unlike node 3, node 2 is not fenced in the stored metadata.
            #[test]
            fn is_raised_without_a_member_of_the_isrs() {
                super::a_node_returns_later($level, [1, 3], 2);
            }
        }
    };
}

tests_of_level!(level_1, 1);
tests_of_level!(level_2, 2);
tests_of_level!(level_3, 3);
