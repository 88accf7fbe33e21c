//! The binary under the names of Kafka's tools.

use std::os::unix::process::CommandExt;

use crate::node::Node;

/// Returns the exit code, and stdout followed by stderr.
fn call(node: &Node, tool: &str, words: &str) -> (i32, String) {
    let words = format!("{words} --bootstrap-server {}", node.address);
    let done = node
        .command(words.trim())
        .arg0(format!("/opt/kafka/bin/{tool}"))
        .output()
        .unwrap();
    (
        done.status.code().unwrap(),
        String::from_utf8([done.stdout, done.stderr].concat()).unwrap(),
    )
}

#[test]
fn kafka_topics_has_kafkas_output_and_exit_codes() {
    let node = Node::start("kafka-topics");
    let topics = |words| call(&node, "kafka-topics.sh", words);
    for (words, printed) in [
        ("--list", "\n"),
        (
            "--create --topic a --partitions 2 --replication-factor=1 --config cleanup.policy=compact,delete",
            "Created topic a.\n",
        ),
        ("-create -topic ab --partition 1", "Created topic ab.\n"),
        ("--create --topic a --if-not-exists", ""),
        ("--list", "a\nab\n"),
        ("--list --topic a", "a\n"),
        ("--delete --topic none --if-exists", ""),
        ("--delete --topic a.+,none", ""),
        ("--list", "a\n"),
    ] {
        assert_eq!(topics(words), (0, printed.to_owned()), "{words}");
    }
    for (words, code, part) in [
        (
            "--describe --topic a",
            0,
            "\tPartitionCount: 2\tReplicationFactor: 1\tConfigs: cleanup.policy=compact,delete",
        ),
        (
            "--describe",
            0,
            "\n\tTopic: a\tPartition: 1\tLeader: 1\tReplicas: 1\tIsr: 1\t",
        ),
        (
            "--create --topic a",
            1,
            "Error while executing topic command : Topic 'a' already exists.\n",
        ),
        (
            "--describe --topic b",
            1,
            "Topic 'b' does not exist as expected",
        ),
        ("--delete", 1, "--topic"),
        ("--delete --topic a --partitions 1", 1, "--partitions"),
        (
            "--alter --topic a --partitions 3",
            1,
            "`highwater topics --help`",
        ),
    ] {
        let done = topics(words);
        assert!(done.0 == code && done.1.contains(part), "{words}: {done:?}");
    }
}

#[test]
fn health_checks_describe_the_cluster() {
    let node = Node::start("kafka-health-checks");
    for (tool, words, code, part) in [
        (
            "kafka-broker-api-versions",
            "",
            0,
            "(id: 1 rack: null isFenced: false) -> (\n\tProduce(0): 0 to 13 [usable: 13],\n",
        ),
        ("kafka-cluster.sh", "cluster-id", 0, "Cluster ID: "),
        (
            "kafka-cluster.sh",
            "unregister",
            1,
            "`highwater cluster --help`",
        ),
        ("cub", "kafka-ready 1 60", 0, ""),
        ("cub", "kafka-ready 2 1", 1, "highwater: "),
    ] {
        let done = call(&node, tool, words);
        assert!(
            done.0 == code && done.1.contains(part),
            "{tool} {words}: {done:?}"
        );
    }
}
