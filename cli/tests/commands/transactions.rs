//! Transactional `produce`, isolation levels, and `transactions`.

use serde_json::json;

use crate::node::{Node, column};

#[test]
fn input_is_committed_or_aborted_as_a_whole() {
    let node = Node::start("atomic");
    node.pipe("produce t -k : --transactional-id copy", "k:a\nk:b\n");
    node.fails(
        "produce t -k : --transactional-id copy",
        "k:c\nbad\n",
        "the transaction was aborted",
    );
    node.wait_for("transactions list --state completeabort", "copy");
    assert_eq!(node.ok("consume t"), "a\nb\n");
    assert_eq!(
        node.ok("consume t --isolation-level read_uncommitted"),
        "a\nb\nc\n"
    );
    // Markers and aborted records have offsets, but do not count as records.
    assert_eq!(node.ok("consume t --last 1"), "b\n");
    let dump = node.ok("log dump data/t-0 --records");
    assert!(
        dump.contains("marker=COMMIT") && dump.contains("marker=ABORT"),
        "{dump}"
    );
}

#[test]
fn an_open_transaction_is_shown_and_aborted() {
    let node = Node::start("open");
    node.ok("topics create t");
    let mut producer = node.spawn("produce t --transactional-id slow");
    producer.write("open\n");
    assert_eq!(
        node.ok("consume t --isolation-level read_uncommitted --follow -n 1"),
        "open\n"
    );
    node.pipe("produce t", "later\n");
    assert_eq!(node.ok("consume t"), "");

    let described = node.json("transactions describe slow");
    assert_eq!(
        (&described["state"], &described["partitions"]),
        (&json!("Ongoing"), &json!(["t-0"]))
    );
    assert_eq!(
        column(&node.json("transactions producers t"), "start_offset"),
        json!([0, null])
    );
    assert_eq!(
        node.json("transactions find-hanging --max-transaction-timeout 0s"),
        json!([])
    );
    node.fails(
        "transactions abort -t t -p 0 --start-offset 0",
        "",
        "not hanging",
    );
    node.fails(
        "transactions abort -t t -p 0 --start-offset 1",
        "",
        "no open transaction",
    );
    node.fails(
        "transactions abort unknown",
        "",
        "TRANSACTIONAL_ID_NOT_FOUND",
    );

    node.ok("transactions abort slow");
    assert_eq!(node.ok("consume t --follow -n 1"), "later\n");
    drop(producer.child.stdin.take());
    assert_eq!(
        producer.child.wait().unwrap().code(),
        Some(1),
        "a fenced producer cannot commit"
    );
}
