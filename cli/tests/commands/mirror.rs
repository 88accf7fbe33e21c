//! `mirror`, between two nodes.

use std::fs;
use std::process::Command;

use serde_json::json;

use crate::node::{Node, column};
use crate::restores::while_stopped;

const QUIET: &str = "--quiet-period 100ms";

/// Writes two committed records and an aborted one, which take five offsets.
pub(crate) fn transact(node: &Node) {
    node.pipe("produce t -k : --transactional-id x", "k:a\nl:b\n");
    node.fails(
        "produce t -k : --transactional-id x",
        "k:c\nbad\n",
        "the transaction was aborted",
    );
    node.wait_for("transactions list --state completeabort", "x");
}

fn copy(mirror: &Node, link: &str, last_value: &str) {
    let _copier = mirror.spawn(&format!("mirror run {link} --interval 100ms"));
    mirror.wait_for("consume t --isolation-level read_uncommitted", last_value);
}

#[test]
fn a_topic_and_its_group_move_and_move_back_at_equal_offsets() {
    let (old, new) = (Node::start("move-old"), Node::start("move-new"));
    let link = format!("--source {}", old.address);
    old.ok("topics create t -c retention.ms=86400001");
    transact(&old);
    old.ok("consume t -g g -n 1");
    assert_eq!(new.json(&format!("mirror check {link}")), json!([]));
    copy(&new, &link, "c");
    new.fails("produce t", "no\n", "read-only mirror");
    old.pipe("produce t", "late\n");
    assert_eq!(
        column(&new.json(&format!("mirror status {link}")), "lag_records"),
        json!([1])
    );
    new.fails(
        &format!("mirror promote {link} {QUIET}"),
        "",
        "offsets 5 to 5 of t-0 are not copied",
    );
    copy(&new, &link, "late");
    assert_eq!(
        column(&new.json(&format!("mirror verify {link}")), "records"),
        json!([3])
    );
    new.ok(&format!("mirror promote {link} {QUIET}"));
    assert_eq!(new.ok("consume t -g g -n 2"), "b\nlate\n");

    transact(&new);
    new.ok(&format!("mirror back {link} --finish {QUIET}"));
    assert_eq!(old.ok("consume t -o json"), new.ok("consume t -o json"));
    assert_eq!(old.ok("consume t -g g -n 2"), "a\nb\n");
    old.pipe("produce t", "one\n");
    new.fails(
        &format!("mirror promote {link} {QUIET}"),
        "",
        "promoted already may lack records",
    );
    new.pipe("produce t", "other\n");
    new.fails(
        &format!("mirror back {link} --finish {QUIET}"),
        "",
        "t-0 first differs at offset 11",
    );
    assert_eq!(new.json("mirror release")["released"], json!(["t"]));
}

/// A fenced copier may still send records that were deleted meanwhile. Whatever fills their offsets must use up their sequence numbers.
#[test]
fn deleted_offsets_go_back_by_the_conditional_append() {
    let (old, new) = (Node::start("pad-old"), Node::start("pad-new"));
    let link = format!("--source {}", old.address);
    old.pipe("produce t", "first\n");
    copy(&new, &link, "first");
    new.ok(&format!("mirror promote {link} {QUIET}"));
    new.pipe("produce t", "1\n2\n3\n4\n");
    new.ok("topics delete-records t --before 4");
    new.ok(&format!("mirror back {link} --finish {QUIET}"));
    assert_eq!(old.ok("consume t --format %o=%v,"), "4=4,");
    assert_eq!(
        column(&old.json("transactions producers t"), "last_sequence"),
        json!([0, 3])
    );
}

#[test]
fn a_deleted_offset_that_may_have_ended_either_transaction_does_not_block_the_copy() {
    let (old, new) = (Node::start("gap-old"), Node::start("gap-new"));
    let link = format!("--source {}", old.address);
    let uncommitted = "consume t --isolation-level read_uncommitted";
    old.ok("topics create t");
    let [_ended, mut continued] = ["ended", "continued"].map(|id| {
        let mut producer = old.spawn(&format!("produce t --transactional-id {id}"));
        producer.write(&format!("{id}\n"));
        old.wait_for(uncommitted, id);
        producer
    });
    copy(&new, &link, "continued");
    old.ok("transactions fence ended");
    continued.write("aborted\n");
    old.wait_for(uncommitted, "aborted");
    old.ok("transactions fence continued");
    old.pipe("produce t --transactional-id continued", "committed\n");
    old.ok("topics delete-records t --before 3");
    let _copier = new.spawn(&format!("mirror run {link} --interval 100ms"));
    new.wait_for("consume t", "committed");
    assert_eq!(new.ok("consume t --format %o=%v,"), "5=committed,");
}

#[test]
fn a_source_that_lost_records_or_was_recreated_stops_the_copy() {
    let (old, new) = (Node::start("fork-old"), Node::start("fork-new"));
    let directory = old.directory.clone();
    old.pipe("produce t", "common\n");
    old.stop();
    assert!(
        Command::new("cp")
            .args(["-R", "data", "earlier"])
            .current_dir(&directory)
            .status()
            .unwrap()
            .success()
    );
    let old = Node::start_in(directory.clone());
    old.pipe("produce t", "lost\n");
    copy(&new, &format!("--source {}", old.address), "lost");
    old.stop();
    fs::remove_dir_all(directory.join("data")).unwrap();
    fs::rename(directory.join("earlier"), directory.join("data")).unwrap();
    // The restored node gives the lost record's leader epoch to others.
    let old = Node::start_in(directory);
    let link = format!("--source {}", old.address);
    old.pipe("produce t", "other\n");
    old.pipe("produce t", "next\n");
    let _copier = new.spawn(&format!("mirror run {link} --interval 100ms"));
    new.wait_for(
        &format!("mirror status {link}"),
        "the source has lost records of t-0",
    );
    assert!(
        new.run(&format!("mirror verify {link}"), "")
            .stdout
            .contains("first differs at offset 1")
    );
    old.ok("topics delete t");
    new.wait_for(&format!("mirror status {link}"), "orphaned");
    old.pipe("produce t", "1\n2\n3\n");
    new.fails(
        &format!("mirror promote {link} {QUIET}"),
        "",
        "created again",
    );
    new.ok(&format!("mirror promote {link} {QUIET} --force"));
    new.pipe("produce t", "mine\n");
    assert_eq!(new.ok("consume t"), "common\nlost\nmine\n");
}

#[test]
fn the_way_back_does_not_finish_after_copied_records_were_replaced() {
    let (old, new) = (Node::start("replaced-old"), Node::start("replaced-new"));
    let link = format!("--source {}", old.address);
    old.pipe("produce t", "first\n");
    copy(&new, &link, "first");
    new.ok(&format!("mirror promote {link} {QUIET}"));
    let new = while_stopped(new, "cp -a data/t-0 backup");
    new.pipe("produce t", "lost\n");
    let finish = format!("mirror back {link} --finish {QUIET}");
    new.ok(&finish);
    let new = while_stopped(new, "rm -r data/t-0; mv backup data/t-0");
    new.pipe("produce t", "other\n");
    new.fails(&finish, "", "t-0 first differs at offset 1");
}

#[test]
fn a_topic_that_is_no_mirror_or_has_more_partitions_does_not_pass() {
    let (old, new) = (Node::start("unlike-old"), Node::start("unlike-new"));
    let link = format!("--source {}", old.address);
    new.ok("topics create own");
    old.pipe("produce own", "missing\n");
    old.pipe("produce t", "first\n");
    copy(&new, &link, "first");
    let verified = new.run(&format!("mirror verify {link}"), "");
    assert!(verified.code == 1 && verified.stdout.contains("a topic of its own"));
    new.ok("topics add-partitions t 1");
    new.fails(
        &format!("mirror promote {link} {QUIET} --topics t"),
        "",
        "more partitions",
    );
}

#[test]
fn finishing_ends_a_killed_copiers_transaction_before_it_waits_for_others() {
    let (old, new) = (Node::start("killed-old"), Node::start("killed-new"));
    let link = format!("--source {}", old.address);
    old.pipe("produce t", "first\n");
    let cluster = new.json("cluster health")["cluster"].clone();
    copy(&new, &link, "first");
    new.ok(&format!("mirror promote {link} {QUIET}"));
    let copier = format!("highwater-mirror-back-{}", cluster.as_str().unwrap());
    for (node, id) in [(&old, copier.as_str()), (&new, "application")] {
        let mut producer = node.spawn(&format!("produce t --transactional-id {id}"));
        producer.write("open\n");
        node.wait_for("transactions list --state ongoing", id);
    }
    new.fails(
        &format!("mirror back {link} --finish {QUIET}"),
        "",
        "not finished",
    );
    assert!(
        !old.ok("transactions list --state ongoing")
            .contains(&copier)
    );
}
