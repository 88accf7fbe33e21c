//! Commands that meet a broker that is down, or that they cannot use.

use std::net::TcpListener;

use nix::sys::signal::Signal;
use serde_json::json;

use crate::node::{Node, Running, free_address};

/// Returns a controller that is broker 1, and broker 2.
fn two_nodes(test: &str) -> (Node, Node) {
    let address = free_address();
    let quorum =
        format!("controller.listener.names=CONTROLLER\ncontroller.quorum.voters=1@{address}\n");
    let settings = format!(
        "{quorum}process.roles=broker,controller\nlisteners=PLAINTEXT://127.0.0.1:0,CONTROLLER://{address}\n"
    );
    let first = Node::start_with(&format!("{test}-controller"), &settings);
    let settings = format!("{quorum}node.id=2\nprocess.roles=broker\n");
    (first, Node::start_with(test, &settings))
}

#[test]
fn a_listing_goes_on_without_a_broker_that_is_fenced_meanwhile() {
    let (node, second) = two_nodes("fenced-meanwhile");
    second.signal(Signal::SIGSTOP);
    let listings = ["groups", "transactions"]
        .map(|kind| node.spawn(&format!("{kind} list -o json --timeout 5s")));
    assert_eq!(listings.each_ref().map(Running::read_line), ["[]", "[]"]);
}

#[test]
fn its_configs_are_changed_and_shown_through_another_broker() {
    const RATE: &str = "catchup.replication.throttled.rate";
    let (node, second) = two_nodes("down-broker");
    second.stop();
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
    for words in ["produce t", "consume t --group g", "consume t --share s"] {
        let words = format!("{words} -b {own} --timeout 1s");
        node.fails(&words, "v\n", "advertised.listeners");
    }
}
