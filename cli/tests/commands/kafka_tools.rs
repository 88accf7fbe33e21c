//! The binary under the names of Kafka's tools.

use std::os::unix::process::CommandExt;

use crate::node::{Node, Running, numbers};

/// Returns the exit code, and stdout followed by stderr.
fn call(node: &Node, tool: &str, words: &str) -> (i32, String) {
    call_with_input(node, tool, words, "")
}

fn call_with_input(node: &Node, tool: &str, words: &str, input: &str) -> (i32, String) {
    let stdin = node.directory.join("stdin");
    std::fs::write(&stdin, input).unwrap();
    let words = format!("{words} --bootstrap-server {}", node.address);
    let done = node
        .command(words.trim())
        .arg0(format!("/opt/kafka/bin/{tool}"))
        .stdin(std::fs::File::open(stdin).unwrap())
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
        ("--alter --topic ab --partitions 3", ""),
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
            "--alter --topic a --partitions 3 --config retention.ms=1",
            1,
            "`highwater topics --help`",
        ),
        ("--alter --topic a --partitions 3", 0, ""),
        ("--describe --topic a", 0, "\tPartitionCount: 3\t"),
    ] {
        let done = topics(words);
        assert!(done.0 == code && done.1.contains(part), "{words}: {done:?}");
    }
}

#[test]
fn kafka_topics_spares_internal_topics() {
    let node = Node::start("kafka-topics-internal");
    node.pipe("produce t", "a\n");
    node.ok("consume t -g g");
    let (code, text) = call(&node, "kafka-topics", "--delete --topic __consumer_offsets");
    assert!(code == 1 && text.contains("--force"), "{text}");
    assert_eq!(call(&node, "kafka-topics", "--delete --topic .*").0, 0);
    assert_eq!(
        call(&node, "kafka-topics", "--list").1,
        "__consumer_offsets\n"
    );
}

#[test]
fn the_console_tools_have_kafkas_formats() {
    let node = Node::start("kafka-console");
    let produce = |words: &str, input| {
        call_with_input(
            &node,
            "kafka-console-producer.sh",
            &format!("--topic t {words}"),
            input,
        )
    };
    let keyed =
        "--property parse.key=true --reader-property key.separator=: --property null.marker=-";
    assert_eq!(produce(keyed, "a:1:2\n-:-\n"), (0, String::new()));
    assert_eq!(
        produce(
            "--compression-codec --producer-property acks=1 --sync",
            "\0\0\x01\0\n"
        ),
        (0, String::new())
    );
    let (code, text) = produce("--property parse.headers=true", "h:1\tx\n");
    assert!(code == 1 && text.contains("parse.headers"), "{text}");
    let consume = |words: &str| call(&node, "kafka-console-consumer.sh", words);
    let columns = "--property print.key=true --formatter-property print.offset=true --property print.partition=true --property print.headers=true";
    let integer = "--value-deserializer org.apache.kafka.common.serialization.IntegerDeserializer";
    for (words, printed) in [
        ("--topic t --from-beginning --max-messages 2", "1:2\nnull\n"),
        (
            &format!("--include t|u --from-beginning --max-messages 1 {columns}"),
            "Partition:0\tOffset:0\tNO_HEADERS\ta\t1:2\n",
        ),
        (
            &format!("--topic t --partition 0 --offset 1 --max-messages 2 {integer}"),
            "null\n256\n",
        ),
        ("--topic t --timeout-ms 1", ""),
        (
            "--topic t --group g --from-beginning --max-messages 1 --consumer-property enable.auto.commit=false",
            "1:2\n",
        ),
        (
            "--topic t --group g --from-beginning --max-messages 1",
            "1:2\n",
        ),
        (
            "--topic t --consumer-property group.id=g --from-beginning --max-messages 1",
            "null\n",
        ),
    ] {
        let total = format!(
            "Processed a total of {} messages\n",
            printed.lines().count()
        );
        assert_eq!(consume(words), (0, printed.to_owned() + &total), "{words}");
    }
    assert_eq!(
        consume(&format!("--topic t --from-beginning {integer}")).0,
        1
    );
}

#[test]
fn the_console_consumer_can_start_before_its_topic() {
    let node = Node::start("kafka-console-early");
    let mut command = node.command(&format!(
        "--topic t --max-messages 1 --bootstrap-server {}",
        node.address
    ));
    let consumer = Running::spawn(command.arg0("kafka-console-consumer"));
    node.wait_for("topics list -o json", r#""t""#);
    node.pipe("produce t", "first\n");
    assert_eq!(consumer.read_line(), "first");
}

#[test]
fn kafka_consumer_groups_has_kafkas_output() {
    let node = Node::start("kafka-consumer-groups");
    node.pipe("produce t", numbers(5));
    node.ok("consume t -g g -n 2");
    node.ok("queues create jobs");
    let reset = |words| format!("--reset-offsets --group g --topic t {words}");
    for (words, code, part) in [
        ("--list --state empty --type", 0, "STATE\ng Classic Empty"),
        (
            "--describe --all-groups",
            0,
            "LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID\ng t 0 2 5 3 - - -\n",
        ),
        (
            "--describe --group g --state",
            0,
            "(1) - Empty 0\n\nConsumer group 'g' has no active members.",
        ),
        (
            "--describe --group none",
            0,
            "Error: Consumer group 'none' does not exist.",
        ),
        (&reset("--to-latest"), 1, "NEW-OFFSET\ng t 0 5\n"),
        (&reset("--by-duration P1D --dry-run"), 0, "g t 0 0"),
        (&reset("--to-current --dry-run --export"), 0, "t,0,2"),
        (&reset("--shift-by -1 --execute"), 0, "g t 0 1"),
        ("--describe --group g", 0, "g t 0 1 5 4"),
        (
            "--reset-offsets --group g --to-latest --execute",
            1,
            "--all-topics",
        ),
        ("--delete --group g --dry-run", 1, "--dry-run"),
        ("--delete --group jobs", 1, "not a consumer group"),
        ("--delete-offsets --group g --topic t", 0, "t 0 Successful"),
        (&reset("--to-offset 3 --execute"), 0, "g t 0 3"),
        (
            "--delete --all-groups",
            0,
            "Deletion of requested consumer groups ('g') was successful.",
        ),
        ("--delete --group g", 0, "* Group 'g' could not be deleted"),
    ] {
        let done = call(&node, "kafka-consumer-groups.sh", words);
        let lines = done
            .1
            .lines()
            .map(|line| Vec::from_iter(line.split_whitespace()).join(" "));
        let text = Vec::from_iter(lines).join("\n");
        assert!(done.0 == code && text.contains(part), "{words}: {done:?}");
    }
    let member = node.spawn("consume t -g live --follow");
    member.read_line();
    assert_eq!(call(&node, "kafka-consumer-groups", "--list").1, "live\n");
    let (code, text) = call(
        &node,
        "kafka-consumer-groups",
        "--reset-offsets --group live --topic t --to-latest --execute",
    );
    assert!(
        code == 1 && text.contains("current state is Stable"),
        "{text}"
    );
    let members = call(
        &node,
        "kafka-consumer-groups",
        "--describe --group live --members --verbose",
    );
    assert!(members.1.contains(" t:0 "), "{members:?}");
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
