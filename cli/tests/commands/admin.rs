//! Connection options, `topics`, `configs` and `cluster`.

use std::fs;

use serde_json::json;

use crate::node::{Node, column, numbers};

#[test]
fn ways_to_name_the_cluster() {
    let node = Node::start("connect");
    let address = &node.address;
    fs::create_dir(node.directory.join("highwater")).unwrap();
    fs::write(
        node.directory.join("highwater/profiles"),
        format!("test = {address}\n"),
    )
    .unwrap();
    for words in [
        format!("-b {address} -o json topics list"),
        format!("topics --bootstrap-server PLAINTEXT://{address} list -o json"),
        format!("topics list --brokers={address} --timeout 1m -o json"),
        "--profile test topics list -o json".to_owned(),
    ] {
        let output = node
            .command(&words)
            .env("HIGHWATER_BOOTSTRAP", "")
            .output()
            .unwrap();
        assert_eq!(output.stdout, b"[]\n", "{words}");
    }
    node.fails(
        &format!("topics list -b SSL://{address}"),
        "",
        "--command-config",
    );
    assert_eq!(node.ok("version"), node.ok("--version"));
}

#[test]
fn topics_are_created_described_and_deleted() {
    let node = Node::start("topics");
    assert_eq!(
        node.json("topics create a --replica-assignment 1,1 --if-not-exists")["created"],
        true
    );
    assert_eq!(
        node.json("topics create a --if-not-exists"),
        json!({"topic": "a", "partitions": 2, "replicas": 1, "created": false})
    );
    node.fails("topics create a", "", "TOPIC_ALREADY_EXISTS");
    node.ok("topics create b --replication-factor 1");
    assert_eq!(
        node.json("topics add-partitions b 1 --replica-assignment 1")["partitions"],
        2
    );
    assert_eq!(
        column(&node.json("topics describe"), "topic"),
        json!(["a", "b"])
    );
    assert_eq!(
        node.json("topics describe a b --under-replicated --offline"),
        json!([])
    );
    assert_eq!(
        node.json("topics elect --all"),
        json!([{"topic": "a", "elected": []}, {"topic": "b", "elected": []}])
    );
    assert_eq!(node.ok("topics elect a -p 1,1"), "no election was needed\n");
    assert_eq!(node.json("topics delete b --if-exists")["deleted"], true);
    assert_eq!(node.json("topics delete b --if-exists")["deleted"], false);

    for name in ["c", "d", "e"] {
        node.ok(&format!("topics create {name}"));
    }
    let stopped = node.run("topics delete a c typo d", "");
    assert_eq!(
        (stopped.code, &*stopped.stdout),
        (1, "deleted a\ndeleted c\n")
    );
    assert_eq!(node.ok("topics delete d e"), "deleted d\ndeleted e\n");
}

#[test]
fn records_are_deleted_only_as_asked() {
    let node = Node::start("delete-records");
    node.pipe("produce t", numbers(5));
    node.fails(
        "topics delete-records t --before 6",
        "",
        "nothing was deleted",
    );
    node.fails(
        "topics delete-records t --before 2999-01-01",
        "",
        "nothing was deleted",
    );
    assert_eq!(
        node.json("topics delete-records t --before end --dry-run")[0]["new_start"],
        5
    );
    assert_eq!(node.ok("consume t"), numbers(5));
    assert_eq!(
        node.json("topics delete-records t --before 3")[0]["new_start"],
        3
    );
    assert_eq!(node.ok("consume t"), "3\n4\n");
}

#[test]
fn list_configs_are_extended_and_reduced() {
    let node = Node::start("configs");
    node.ok("topics create t");
    let policy = || node.json("configs describe topic t")[0]["value"].clone();
    node.ok("configs alter topic t cleanup.policy=delete");
    node.ok("configs append topic t cleanup.policy=compact");
    assert_eq!(policy(), "delete,compact");
    node.ok("configs subtract topic t cleanup.policy=delete");
    assert_eq!(policy(), "compact");

    node.ok("configs set topic t retention.ms=3d retention.bytes=10GiB");
    let values = column(&node.json("configs show topic t"), "value");
    assert_eq!(values, json!(["compact", "10737418240", "259200000"]));
    node.fails("configs set topic t retention.ms=3x", "", "INVALID_CONFIG");
    let hint = "did you mean 'retention.ms'?";
    node.fails("configs set topic t retension.ms=1", "", hint);
    node.fails("topics create u -c retension.ms=1", "", hint);
}

#[test]
fn the_log_level_changes_without_a_restart() {
    let node = Node::start("log-level");
    let log = || fs::read_to_string(node.directory.join("stderr")).unwrap();
    node.fails("configs set broker-logger 1 root=LOUD", "", "DEBUG");
    node.fails("configs set broker-logger 1 x=INFO", "", "does not exist");
    assert!(!log().contains(" DEBUG "));
    node.ok("configs set broker-logger 1 root=debug");
    assert!(node.ok("configs show broker-logger 1").contains("DEBUG"));
    node.pipe("produce t", "opens a log\n");
    assert!(
        !node
            .ok("configs unset broker-logger 1 root")
            .contains("DEBUG")
    );
    assert!(!node.ok("configs show broker-logger 1").contains("DEBUG"));
    let path = node.directory.join("stderr");
    node.stop();
    assert!(fs::read_to_string(path).unwrap().contains(" DEBUG "));
}

#[test]
fn health_and_sizes() {
    let node = Node::start("cluster");
    node.pipe("produce t", numbers(100));
    let health = node.json("cluster health");
    assert_eq!(
        (&health["healthy"], &health["live_brokers"]),
        (&json!(true), &json!([1]))
    );
    assert_eq!(node.json("cluster")["dead_brokers"], json!([]));
    let batches = node.ok("log dump data/t-0 -o json");
    let size: u64 = batches
        .lines()
        .map(|line| {
            line.parse::<serde_json::Value>().unwrap()["bytes"]
                .as_u64()
                .unwrap()
        })
        .sum();
    assert_eq!(node.json("cluster log-dirs")[0]["bytes"], size);
    assert_eq!(node.json("cluster log-dirs --partitions")[0]["bytes"], size);
    assert_eq!(node.json("topics list --sizes")[0]["bytes"], size);
    assert_eq!(
        node.json("topics describe t --sizes")["partitions"][0]["bytes"],
        size
    );
    node.fails(
        "log dump data/__cluster_metadata-0/journal.log",
        "",
        "not a log segment",
    );
    node.fails(
        "log dump data/t-0/partition.metadata",
        "",
        "not a log segment",
    );
}

#[test]
fn a_single_node_can_neither_stop_safely_nor_hold_two_replicas() {
    let node = Node::start("can-stop");
    node.ok("topics create t");
    node.fails(
        "cluster health --can-stop 1",
        "",
        "the quorum would lose its majority, partitions would be unavailable",
    );
    node.fails("cluster health --can-stop 2", "", "there is no node 2");
    node.fails("topics set-replicas t 2", "", "too few brokers");
    node.fails("topics set-replicas u 1", "", "there is no topic u");
    assert_eq!(node.json("topics set-replicas t 1")["moves"], json!([]));
}

#[test]
fn a_safety_check_refuses_if_acls_hide_a_topic_or_a_transactional_id() {
    let settings = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nallow.everyone.if.no.acl.found=true\n";
    let node = Node::start_with("hidden", settings);
    node.ok("topics create t");
    node.pipe("produce t --transactional-id billing", "one\n");
    node.ok("transactions find-hanging");
    node.fails("cluster unregister 1", "", "still has");
    node.ok("acls add --principal other --transactional-id billing --operation all");
    node.fails(
        "transactions find-hanging",
        "",
        "ACLs hide some transactional IDs",
    );
    node.ok("acls add --principal other --topic t --operation all");
    node.fails("cluster unregister 1", "", "ACLs hide some topics");
}
