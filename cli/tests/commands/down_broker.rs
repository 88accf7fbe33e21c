//! Commands that name a broker that is down.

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
