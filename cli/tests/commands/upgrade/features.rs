//! ACLs, users, quotas, remote segments and groups survive an upgrade that follows a power loss.
//!
//! `ci/tools/fixtures/write_features.py` wrote the fixture, and describes its files.

use std::fs;
use std::path::Path;
use std::process::Command;

use highwater_core::records::check_stored;
use highwater_core::wire::generated::{
    ConsumerGroupHeartbeatRequest, HeartbeatRequest, ShareGroupHeartbeatRequest,
    StreamsGroupHeartbeatRequest,
};
use serde_json::{Value, json};

use super::{BINARY, Node, extends, prepare, read_reported};

const ORDERS: &str = "order-0\norder-1\norder-2\norder-3\norder-4\n";
const SASL: &str = "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0\n\
                    sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512\n";

/// Checks that the test depends on the journal and on the object store.
fn check_segments_are_incomplete(data: &Path) {
    for log in ["orders-0", "__consumer_offsets-0"] {
        let segment = fs::read(data.join(log).join("00000000000000000000.log")).unwrap();
        let first = check_stored(&segment.clone().into()).unwrap();
        assert_eq!(first.len() as usize, segment.len(), "{log} has one batch");
    }
    for offset in 0..2 {
        assert!(!data.join(format!("tiered-0/{offset:020}.log")).exists());
    }
}

fn check_reports(fixture: &str, node: &Node, reported: &Value) {
    for (command, before) in reported.as_object().unwrap() {
        let mut now = node.json(command);
        if fixture == "features-2" && command.starts_with("configs show group") {
            // Release 0.2.0 called what a group inherits from the broker's file a default, and so left it out.
            now.as_array_mut()
                .unwrap()
                .retain(|row| row["source"] != "config-file");
        }
        assert!(extends(&now, before), "{command}\nis  {now}\nwas {before}");
    }
}

/// Checks that each user's password works with both mechanisms, and that the user's ACLs are enforced.
fn check_users(node: &Node, directory: &Path) {
    let file = directory.join("client.properties");
    let consume = |topic| {
        Command::new(BINARY)
            .args(["consume", topic, "--bootstrap", &node.addresses[1]])
            .args(["--timeout", "60", "--command-config"])
            .arg(&file)
            .output()
            .unwrap()
    };
    for user in ["in-snapshot", "in-log"] {
        for mechanism in ["SCRAM-SHA-256", "SCRAM-SHA-512"] {
            let properties = format!(
                "security.protocol=SASL_PLAINTEXT\nsasl.mechanism={mechanism}\n\
                 sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required \
                 username=\"{user}\" password=\"password-{user}\";\n"
            );
            fs::write(&file, properties).unwrap();
            let allowed = consume("orders");
            assert_eq!(allowed.stdout, ORDERS.as_bytes(), "{allowed:?}");
        }
        let denied = String::from_utf8(consume("tiered").stderr).unwrap();
        assert!(denied.contains("TOPIC_AUTHORIZATION_FAILED"), "{denied}");
    }
}

/// Checks that each group accepts a heartbeat of its member at the old epoch, so that no member has to rejoin.
fn check_members(node: &Node, members: &Value) {
    macro_rules! heartbeat {
        ($group:literal, $request:ident, $epoch:ident) => {
            let request = $request {
                group_id: $group.into(),
                member_id: members[$group][0].as_str().unwrap().into(),
                $epoch: members[$group][1].as_i64().unwrap() as i32,
                ..$request::default()
            };
            assert_eq!(node.call(&request, 1).error_code, 0, $group);
        };
    }
    heartbeat!("classic", HeartbeatRequest, generation_id);
    heartbeat!("consumer", ConsumerGroupHeartbeatRequest, member_epoch);
    heartbeat!("share", ShareGroupHeartbeatRequest, member_epoch);
    heartbeat!("streams", StreamsGroupHeartbeatRequest, member_epoch);
}

/// Checks that the share group delivers the two released records for the second time, and skips the finished ones.
fn check_deliveries(node: &Node) {
    let output = node.run("consume orders --share share --count 2 --output json");
    let deliveries = output.lines().map(|line| {
        let record: Value = serde_json::from_str(line).unwrap();
        json!([record["value"], record["delivery_count"]])
    });
    assert_eq!(
        Value::from_iter(deliveries),
        json!([["order-1", 2], ["order-4", 2]])
    );
}

fn check_features(fixture: &str) {
    let directory = prepare(fixture, SASL);
    check_segments_are_incomplete(&directory.join("data"));
    let reported = read_reported(&directory);
    // The second start reads what the first one replayed.
    for is_last_start in [false, true] {
        let node = Node::start(&directory);
        assert_eq!(node.run("consume orders"), ORDERS);
        assert_eq!(node.run("consume tiered"), "in-snapshot\nin-log\n");
        check_reports(fixture, &node, &reported["commands"]);
        check_users(&node, &directory);
        // These two change the groups.
        if is_last_start {
            check_members(&node, &reported["members"]);
            check_deliveries(&node);
        }
    }
}

#[test]
fn every_feature_of_release_0_2_0_opens_whole() {
    check_features("features-2");
}

#[test]
fn every_feature_of_release_0_3_0_opens_whole() {
    check_features("features-3");
}

#[test]
fn every_feature_of_release_0_4_0_opens_whole() {
    check_features("features-4");
}
