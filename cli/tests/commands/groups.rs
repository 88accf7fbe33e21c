//! `groups`.

use serde_json::json;

use crate::node::{Node, column, numbers};

#[test]
fn offsets_are_reset_and_deleted() {
    let node = Node::start("reset");
    node.pipe("produce a", numbers(10));
    node.pipe("produce b", numbers(5));
    assert_eq!(node.ok("consume a b -g readers").lines().count(), 15);
    let committed = || column(&node.json("groups lag readers"), "committed");
    let backups = [
        node.ok("groups lag readers"),
        node.ok("groups lag readers -o json"),
    ];

    node.ok("groups reset readers --all-topics --shift-by -3");
    assert_eq!(committed(), json!([7, 2]));
    assert_eq!(node.json("groups describe readers")["total_lag"], 6);
    assert_eq!(
        node.json("groups lag --total"),
        json!([{"group": "readers", "partitions": 2, "total_lag": 6, "lag_bound": "exact", "is_stopped": true}])
    );

    node.ok("groups reset readers --all-topics --to-earliest --dry-run");
    node.fails(
        "groups reset readers -t a --to 1798265000000",
        "",
        "if it is a timestamp",
    );
    node.fails(
        "groups reset readers --from-file -",
        "a,0,1\nb,0,x\n",
        "line 2",
    );
    node.fails(
        "groups reset readers --from-file -",
        "a,0,1\nb,7,1\n",
        "no partition 7",
    );
    assert_eq!(committed(), json!([7, 2]));

    for backup in backups {
        node.ok("groups reset readers -t a:0 -t b --to earliest --execute");
        assert_eq!(committed(), json!([0, 0]));
        node.pipe("groups reset readers --from-file -", backup);
        assert_eq!(committed(), json!([10, 5]));
    }

    node.ok("groups delete-offsets readers -t a");
    assert_eq!(committed(), json!([5]));
    assert!(
        node.run("groups reset raeders -t a --to 0", "")
            .stderr
            .contains("did you mean 'readers'")
    );
}

#[test]
fn an_active_group_is_not_reset() {
    let node = Node::start("active");
    node.pipe("produce t", "x\n");
    let consumer = node.spawn("consume t -g g --follow");
    assert_eq!(consumer.read_line(), "x");
    assert!(
        node.run("groups reset g -t t --to 0 --dry-run", "")
            .stderr
            .contains("is active")
    );
    node.fails("groups reset g -t t --to 0", "", "stop its consumers");
}

#[test]
fn names_cannot_control_the_terminal() {
    let node = Node::start("escape");
    node.pipe("produce t", "x\n");
    for words in [
        "groups reset NAME -t t --to 0",
        "groups describe NAME",
        "groups list",
        "groups list -o json",
        "groups delete NAME",
        "groups delete NAME",
        "NAME",
    ] {
        let finished = node.run(&words.replace("NAME", "red\x1b[31m\u{202e}"), "");
        let printed = finished.stdout + &finished.stderr;
        assert!(
            printed.contains("202e") && !printed.contains(['\x1b', '\u{202e}']),
            "{words}: {printed:?}"
        );
    }
}

#[test]
fn offsets_are_not_lost_without_execute_or_force() {
    let node = Node::start("guarded-offsets");
    node.pipe("produce t", numbers(5));
    node.ok("consume t -g g -n 1");
    node.fails("groups reset-offsets g -t t --to-latest", "", "--execute");
    node.ok("groups reset-offsets g -t t --to-latest --dry-run");
    node.fails("topics delete t __consumer_offsets", "", "--force");
    assert_eq!(node.ok("consume t -g g -n 1"), "1\n");
    node.ok("groups reset-offsets g -t t --to-offset 4 --execute");
    assert_eq!(node.ok("consume t -g g"), "4\n");
    node.ok("topics delete __consumer_offsets --force");
}
