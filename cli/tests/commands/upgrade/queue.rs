//! A queue keeps its configs, the state of each job, its dead letters and the progress of its redrive.
//!
//! `ci/tools/fixtures/write_queue.py` wrote the fixture, and describes its files.

use serde_json::{Value, json};

use super::{CLUSTER_ID, Node, PLAINTEXT, extends, prepare, read_reported};

/// Returns an array with the values of `keys` for each row.
fn columns(rows: &Value, keys: &[&str]) -> Value {
    let select = |row: &Value| Value::from_iter(keys.iter().map(|key| row[key].clone()));
    rows.as_array().unwrap().iter().map(select).collect()
}

fn records(node: &Node, command: &str) -> Value {
    let output = node.run(&format!("{command} --output json"));
    let parse = |line| serde_json::from_str::<Value>(line).unwrap();
    output.lines().map(parse).collect()
}

#[test]
fn a_queue_of_release_0_3_0_opens_whole() {
    check_queue("queue-3");
}

#[test]
fn a_queue_of_release_0_4_0_opens_whole() {
    check_queue("queue-4");
}

fn check_queue(fixture: &str) {
    let directory = prepare(fixture, PLAINTEXT);
    let reported = read_reported(&directory);
    // The second start reads what the first one replayed.
    for is_last_start in [false, true] {
        let node = Node::start(&directory);
        assert_eq!(node.cluster_id(), CLUSTER_ID);
        for (command, before) in reported.as_object().unwrap() {
            let now = node.json(command);
            assert!(extends(&now, before), "{command}\nis  {now}\nwas {before}");
        }
        assert_eq!(
            columns(
                &node.json("queues list"),
                &["queue", "backlog", "delayed", "dead_letters"]
            ),
            json!([["jobs", 4, 1, 2]])
        );
        assert_eq!(
            columns(
                &node.json("queues peek jobs"),
                &["offset", "value", "delivery_count"]
            ),
            json!([
                [1, "released", 1],
                [3, "delayed", 0],
                [4, "held", 1],
                [7, "redriven", 0]
            ])
        );
        assert_eq!(node.run("consume dlq.jobs"), "redriven\ndead\n");
        if is_last_start {
            check_deliveries(&node);
        }
    }
}

/// Checks that a redrive sends only the new dead letter, and that a worker gets neither a finished job nor the delayed one.
fn check_deliveries(node: &Node) {
    node.run("queues redrive jobs");
    let delivered = records(node, "consume jobs --share jobs --follow --count 4");
    assert_eq!(
        columns(&delivered, &["offset", "value", "delivery_count"]),
        json!([
            [1, "released", 2],
            [4, "held", 2],
            [7, "redriven", 1],
            [8, "dead", 1]
        ])
    );
    assert_eq!(
        columns(&node.json("queues peek jobs"), &["value", "state"]),
        json!([["delayed", "delayed"]])
    );
}
