//! The metadata remembers which directory has a lost partition's last copy, and how each eligible leader replica (ELR) restarted.
//!
//! `ci/tools/fixtures/write_lost.py` wrote the fixture, and describes its files.

use std::path::Path;

use highwater_core::wire::generated::describe_quorum_request::{PartitionData, TopicData};
use highwater_core::wire::generated::describe_topic_partitions_request::TopicRequest;
use highwater_core::wire::generated::{DescribeQuorumRequest, DescribeTopicPartitionsRequest};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};

use super::{CLUSTER_ID, Node, eventually, prepare, start_command};

/// Starts a node on the data directory `data`, with these settings besides the fixture's.
fn start(directory: &Path, data: &str, settings: &[&str]) -> Node {
    let mut command = start_command(directory);
    for setting in settings.iter().chain([&&*format!("log.dirs={data}")]) {
        command.args(["--override", setting]);
    }
    Node::spawn(command, &directory.join(format!("{data}.stderr")))
}

/// Stops a broker with a controlled shutdown, so that the next one need not wait for its session to expire.
fn stop(mut broker: Node) {
    kill(Pid::from_raw(broker.process.id() as i32), Signal::SIGTERM).unwrap();
    assert!(broker.process.wait().unwrap().success());
}

/// Returns the address of the only voter's controller listener.
fn controller_address(node: &Node) -> String {
    let request = DescribeQuorumRequest {
        topics: vec![TopicData {
            topic_name: "__cluster_metadata".into(),
            partitions: vec![PartitionData::default()],
            ..TopicData::default()
        }],
        ..DescribeQuorumRequest::default()
    };
    let listener = &node.call(&request, 2).nodes[0].listeners[0];
    format!("{}:{}", listener.host, listener.port)
}

fn check_eligible_replicas(node: &Node) {
    let request = DescribeTopicPartitionsRequest {
        topics: vec![TopicRequest {
            name: "eligible".into(),
            ..TopicRequest::default()
        }],
        ..DescribeTopicPartitionsRequest::default()
    };
    let response = node.call(&request, 0);
    let partition = &response.topics[0].partitions[0];
    // If the kind of its restart were lost, broker 2 or 4 would be a last known ELR too.
    assert_eq!(partition.eligible_leader_replicas, Some(vec![4]));
    assert_eq!(partition.last_known_elr, Some(vec![3]));
}

#[track_caller]
fn await_lost_replicas(broker: &Node, expected: &Value) {
    eventually(&format!("the lost replicas are {expected}"), || {
        let health = broker.health();
        (health["unreachable_brokers"] == json!([]) && health["lost_replicas"] == *expected)
            .then_some(())
    });
}

#[test]
fn the_last_copies_that_release_0_3_0_lost_are_recognised() {
    check_lost("lost-3");
}

#[test]
fn the_last_copies_that_release_0_4_0_lost_are_recognised() {
    check_lost("lost-4-0.4.0");
}

/// A build before 0.4.0 wrote this fixture, so it has no bookmarks.
#[test]
fn the_last_copies_that_format_4_lost_are_recognised() {
    check_lost("lost-4");
}

fn check_lost(fixture: &str) {
    let directory = prepare(fixture, "");
    let voter = [
        "node.id=1",
        "process.roles=broker,controller",
        "listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0",
    ];
    let controller = start(&directory, "data", &voter);
    assert_eq!(controller.cluster_id(), CLUSTER_ID);
    check_eligible_replicas(&controller);

    let address = controller_address(&controller);
    let bootstrap = format!("controller.quorum.bootstrap.servers={address}");
    let settings = [
        "node.id=2",
        "process.roles=broker",
        "listeners=PLAINTEXT://127.0.0.1:0",
        &bootstrap,
    ];
    let broker = start(&directory, "old-copy", &settings);
    await_lost_replicas(&broker, &json!(["in-log-0@2", "in-snapshot-0@2"]));
    stop(broker);

    // Each loss ends when the directory with the last copy returns.
    let broker = start(&directory, "second-disk", &settings);
    await_lost_replicas(&broker, &json!(["in-snapshot-0@2"]));
    assert_eq!(
        broker.run("consume in-log"),
        "in-old-copy\non-second-disk\n"
    );
    stop(broker);

    let broker = start(&directory, "first-disk", &settings);
    await_lost_replicas(&broker, &json!(["in-log-0@2"]));
    assert_eq!(broker.run("consume in-snapshot"), "on-first-disk\n");
}
