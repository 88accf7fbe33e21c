//! `highwater perf`. These tests check counts, never speed.

use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};

use highwater_sandbox::{Api, Sandbox};
use serde_json::{Value, json};

use crate::node::{BINARY, Node};

/// Returns the end offset of each partition.
fn end_offsets(bootstrap: &str, topic: &str) -> Vec<i64> {
    let offsets = highwater_io_real::process::run(async {
        let mut client = highwater_client::Config::new(bootstrap).client()?;
        let partitions = client.partitions(topic, &[]).await?;
        client
            .offsets(topic, &partitions, highwater_client::When::End)
            .await
    });
    offsets.unwrap().into_values().collect()
}

#[test]
fn a_schedule_is_sent_in_full_and_spread_evenly() {
    let node = Node::start("perf-schedule");
    // The larger batches are sent without a copy, and the smaller ones inside the frame.
    for (topic, options) in [
        ("large", "--record-size 1KiB --partitions-per-request 2"),
        ("small", "--record-size 10 --connections 2 --acks 1"),
        ("unacknowledged", "--acks 0"),
    ] {
        let result = node.json(&format!(
            "perf produce {topic} --partitions 4 --rate 2k --batch-records 10 --warmup 0 --duration 400ms --timeout 120 {options}"
        ));
        assert_eq!(result["records"], 800, "{result}");
        assert_eq!(result["errors"], json!([]));
        assert_eq!(result["latency_ms"].is_null(), topic == "unacknowledged");
        assert!(result["seconds"].as_f64().unwrap() >= 0.4);
        if topic == "unacknowledged" {
            // With acks=0 the high watermark can trail the command's exit.
            node.ok(&format!(
                "consume {topic} --from-beginning --follow --count 800"
            ));
        }
        assert_eq!(end_offsets(&node.address, topic), [200; 4]);
        let fetched = node.json(&format!("perf consume {topic} --connections 3"));
        assert_eq!(fetched["records"], 800);
        assert_eq!(fetched["bytes"], result["bytes"]);
    }
}

#[test]
fn acknowledged_records_equal_the_end_offsets_without_a_rate() {
    let node = Node::start("perf-unlimited");
    let result = node.json(
        "perf produce t --partitions 3 --partitions-per-request 2 --connections 2 --record-size 300 --warmup 200ms --duration 300ms --timeout 120",
    );
    let stored: i64 = end_offsets(&node.address, "t").iter().sum();
    assert_eq!(result["records_with_warmup"], stored);
    assert!(result["records"].as_i64().unwrap() <= stored);
    assert_eq!(result["latency_ms"], Value::Null);
    assert_eq!(node.json("perf consume t")["records"], stored);
}

#[test]
fn bad_options_and_rejected_batches_fail() {
    let node = Node::start("perf-errors");
    node.ok("topics create t --partitions 2");
    for (options, expected) in [
        ("missing", "add --partitions N"),
        ("t --partitions 3", "already exists with 2 partitions"),
        ("t --duration 0s", "at least 1ms"),
        ("t --record-size 100TB --batch-records 1M", "exceed 100 MiB"),
        ("t --rate 1", "does not fill one batch"),
        ("u --partitions 100k --connections 11", "at most 1000000"),
        (
            "t --record-size 100KB --duration 1d",
            "records failed with MESSAGE_TOO_LARGE",
        ),
    ] {
        node.fails(&format!("perf produce {options}"), "", expected);
    }
    for options in [
        "--rate 0",
        "--connections 1001",
        "--in-flight 0",
        "--warmup 8d",
    ] {
        assert_eq!(
            node.run(&format!("perf produce t {options}"), "").code,
            2,
            "{options}"
        );
    }
    assert_eq!(end_offsets(&node.address, "t"), [0, 0]);
    assert_eq!(node.json("perf consume t")["records"], 0);
    node.fails("perf consume missing", "", "UNKNOWN_TOPIC_OR_PARTITION");
}

#[test]
fn a_rate_that_is_out_of_reach_fails() {
    let node = Node::start("perf-overload");
    node.ok("topics create t");
    let finished = node.run("perf produce t --rate 1e9 --batch-records 1 --record-size 1 --warmup 0 --duration 1s --timeout 3 -o json", "");
    assert_eq!(finished.code, 1);
    assert!(
        finished.stderr.contains("--rate was not sustained"),
        "{}",
        finished.stderr
    );
    // Each scheduled record is acknowledged, failed or unsent.
    let result: Value = serde_json::from_str(&finished.stdout).unwrap();
    let count = |key: &str| result[key].as_i64().unwrap();
    assert_eq!(
        count("records") + failed(&result) + count("unsent_records"),
        1_000_000_000
    );
}

fn failed(result: &Value) -> i64 {
    let errors = result["errors"].as_array().unwrap().iter();
    errors.map(|error| error["records"].as_i64().unwrap()).sum()
}

fn produce(sandbox: &Sandbox, options: &str) -> Command {
    let mut command = Command::new(BINARY);
    command.args(["perf", "produce", "t", "-b", &sandbox.bootstrap_servers()]);
    command.args(format!("-o json --warmup 0 --timeout 120 {options}").split(' '));
    command.stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

#[test]
fn a_lost_connection_is_counted_and_replaced() {
    let sandbox = Sandbox::builder().nodes(1).topic("t", 1).start().unwrap();
    sandbox.drop_next_response(Api::Produce);
    let options = "--rate 100 --batch-records 10 --duration 1s --in-flight 1";
    let output = produce(&sandbox, options).output().unwrap();
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert_eq!(
        result["errors"],
        json!([{"code": 13, "name": "NETWORK_EXCEPTION", "records": 10}])
    );
    assert_eq!(result["records"], 90);
}

#[test]
fn the_load_follows_a_new_leader_and_ends_on_a_signal() {
    let sandbox = Sandbox::builder().nodes(3).topic("t", 1).start().unwrap();
    let mut child = produce(&sandbox, "--rate 200 --batch-records 10 --duration 2m")
        .spawn()
        .unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap())
        .lines()
        .map(Result::unwrap);
    let mut wait_for = |matches: fn(&str) -> bool| assert!(lines.any(|line| matches(&line)));
    let is_progress = |line: &str| line.contains("records/s") && !line.contains(" 0 records/s");
    wait_for(is_progress);
    sandbox.move_leader("t", 0).unwrap();
    wait_for(|line| line.starts_with("the leader of t-0 is now"));
    // The first line can still count acknowledgements of the old leader.
    wait_for(is_progress);
    wait_for(is_progress);
    let kill = Command::new("sh")
        .args(["-c", &format!("kill {}", child.id())])
        .status();
    assert!(kill.unwrap().success());
    let output = child.wait_with_output().unwrap();
    let result: Value = serde_json::from_slice(&output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(result["leader_changes"].as_i64().unwrap() >= 1);
    // A batch that failed during the change may be stored even so.
    let failed = failed(&result);
    let acknowledged = result["records"].as_i64().unwrap();
    let stored = end_offsets(&sandbox.bootstrap_servers(), "t")[0];
    assert!(
        (acknowledged..=acknowledged + failed).contains(&stored),
        "{stored}: {result}"
    );
}
