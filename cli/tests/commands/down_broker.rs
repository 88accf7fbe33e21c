//! Commands that meet a broker that is down, or that they cannot use.

use std::net::TcpListener;

use serde_json::json;

use crate::node::{Node, free_address};

#[test]
fn its_configs_are_changed_and_shown_through_another_broker() {
    const RATE: &str = "catchup.replication.throttled.rate";
    let address = free_address();
    let quorum =
        format!("controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@{address}\n");
    let settings = format!(
        "{quorum}process.roles=broker,controller\nlisteners=PLAINTEXT://127.0.0.1:0,CONTROLLER://{address}\n"
    );
    let node = Node::start_with("down-controller", &settings);
    let settings = format!("{quorum}node.id=2\nprocess.roles=broker\n");
    Node::start_with("down-broker", &settings).stop();
    node.wait_for("cluster -o json", r#""state":"fenced""#);

    node.ok(&format!("configs set broker 2 {RATE}=1000"));
    let shown = node.run("configs show broker 2 -o json", "");
    let expected = json!([{"config": RATE, "source": "broker", "value": "1000"}]);
    assert_eq!(shown.stdout.parse::<serde_json::Value>().unwrap(), expected);
    assert!(
        shown.stderr.contains("broker 2 is down"),
        "{}",
        shown.stderr
    );
    node.ok(&format!("configs unset broker 2 {RATE}"));
    assert!(!node.run("configs show broker 2", "").stdout.contains(RATE));

    let unknown = format!("configs set broker 3 {RATE}=1000");
    node.fails(&unknown, "", "broker '3' does not exist");
    node.fails("configs show broker 3", "", "does not exist");
}

#[test]
fn a_bootstrap_broker_that_never_responds_is_not_waited_for() {
    let node = Node::start("silent-bootstrap");
    node.pipe("produce t", "t\n");
    let silent = TcpListener::bind("127.0.0.1:0").unwrap();
    let addresses = format!("{},{}", silent.local_addr().unwrap(), node.address);
    for words in ["topics list", "consume t", "consume t --group g"] {
        let running = node.spawn(&format!("{words} -b {addresses} --timeout 1h"));
        assert!(!running.read_line().is_empty());
    }
}

#[test]
fn an_error_names_a_missing_login_or_the_advertised_address() {
    let settings = "listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT\nsasl.enabled.mechanisms=SCRAM-SHA-256\n";
    Node::start_with("needs-login", settings).fails("topics list --timeout 1s", "", "SASL");

    let (own, advertised) = (free_address(), free_address());
    let settings =
        format!("listeners=PLAINTEXT://{own}\nadvertised.listeners=PLAINTEXT://{advertised}\n");
    let node = Node::start_with("wrongly-advertised", &settings);
    let words = format!("produce t -b {own} --timeout 2s");
    node.fails(&words, "v\n", "advertised.listeners");
}
