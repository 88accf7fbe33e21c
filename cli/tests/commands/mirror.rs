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

#[test]
fn a_consumer_moves_before_its_producer() {
    let (old, new) = (Node::start("first-old"), Node::start("first-new"));
    let link = format!("--source {}", old.address);
    let move_group = format!("mirror move-group g {link} {QUIET}");
    old.pipe("produce t", "a\n");
    copy(&new, &link, "a");
    old.pipe("produce t", "b\nc\n");
    old.ok("consume t -g g -n 2");
    new.fails(
        &format!("{move_group} --timeout 2"),
        "",
        "let the copier catch up",
    );
    let _copier = new.spawn(&format!("mirror run {link} --interval 100ms"));
    assert_eq!(column(&new.json(&move_group), "offset"), json!([2]));
    assert_eq!(new.ok("consume t -g g -n 1 --follow"), "c\n");
    new.fails(&move_group, "", "may have moved already");
    assert_eq!(
        new.json(&format!("mirror status {link}"))[0]["groups_ahead_here"],
        json!(["g"])
    );

    // A trial run under a real group's name must not pass for a move.
    new.ok("consume t -g tried -n 3");
    old.ok("consume t -g tried -n 1");
    let promote = format!("mirror promote {link} {QUIET}");
    new.fails(&promote, "", "group tried is at offset 1");
    new.ok(&format!("mirror move-group tried {link} {QUIET} --rewind"));
    new.ok(&promote);
    assert_eq!(new.ok("consume t -g tried -n 1"), "b\n");
}

#[test]
fn a_consumer_moves_after_its_producer_and_back() {
    let (old, new) = (Node::start("later-old"), Node::start("later-new"));
    let link = format!("--source {}", old.address);
    let move_group = format!("mirror move-group g {link} {QUIET}");
    old.pipe("produce t", "a\n");
    copy(&new, &link, "a");
    new.ok(&format!("mirror promote {link} {QUIET}"));
    new.pipe("produce t", "b\nc\nd\n");
    new.ok(&format!("mirror back {link} --finish {QUIET}"));
    old.ok("consume t -g g -n 2");
    assert_eq!(
        new.json(&format!("mirror status {link}"))[0]["groups_ahead_in_source"],
        json!(["g"])
    );
    new.ok(&move_group);
    assert_eq!(new.ok("consume t -g g -n 1"), "c\n");
    new.ok(&format!("{move_group} --back"));
    let member = old.spawn("consume t -g g --follow");
    assert_eq!(member.read_line().trim(), "d");
    new.fails(&move_group, "", "has members in the source");
}

#[test]
fn a_cut_outlasts_overlapping_transactions_and_a_deleted_topic() {
    let (old, new) = (Node::start("cut-old"), Node::start("cut-new"));
    let link = format!("--source {}", old.address);
    let status = format!("mirror status {link} -o json");
    let begin = |id: &str| {
        let mut producer = old.spawn(&format!("produce t --transactional-id {id}"));
        producer.write(&format!("{id}\n"));
        old.wait_for("consume t --isolation-level read_uncommitted", id);
        producer
    };
    old.ok("topics create scratch");
    old.pipe("produce t", "a\nb\n");
    old.ok("consume t -g billing -n 1");
    let _first = begin("first");
    let _copier = new.spawn(&format!("mirror run {link} --interval 100ms"));
    new.wait_for(&status, "a transaction stays open at offset 2 of t-0");
    let _second = begin("second");
    old.ok("topics delete scratch");
    old.ok("transactions fence first");
    new.wait_for(&status, "a transaction stays open at offset 3 of t-0");
    assert!(new.json(&format!("mirror status {link}"))[1]["offsets_age_seconds"].is_number());
    assert_eq!(new.ok("consume t -g billing -n 1"), "b\n");
}

#[test]
fn a_topic_in_the_way_and_a_lower_limit_are_named() {
    let old = Node::start_with("held-old", "transaction.max.timeout.ms=3600000\n");
    let new = Node::start_with("held-new", "log.message.timestamp.after.max.ms=60000\n");
    let link = format!("--source {}", old.address);
    new.ok("topics create own");
    old.ok("topics create own");
    old.ok("topics create t");
    let checked = new.run(&format!("mirror check {link}"), "");
    assert_eq!(checked.code, 1);
    for finding in [
        "transaction.max.timeout.ms",
        "timestamp.after.max.ms",
        "--exclude-topics own",
    ] {
        assert!(checked.stdout.contains(finding), "{}", checked.stdout);
    }
    let _copier = new.spawn(&format!("mirror run {link} --interval 100ms"));
    new.wait_for(
        &format!("mirror status {link} -o json"),
        "--exclude-topics own",
    );
    for command in ["status", "verify"] {
        new.fails(
            &format!("mirror {command} {link} --topics t"),
            "",
            "group offsets are held back",
        );
    }
}

#[test]
fn a_rewound_group_forgets_its_trial_and_is_copied_again_after_it_moves_back() {
    let (old, new) = (Node::start("trial-old"), Node::start("trial-new"));
    let link = format!("--source {}", old.address);
    let move_group = format!("mirror move-group g {link} {QUIET}");
    old.pipe("produce t", "a\n");
    old.ok("consume t -g g -n 1");
    old.ok("topics add-partitions t 1");
    old.pipe("produce t -p 1", "b\n");
    copy(&new, &link, "a");
    copy(&new, &link, "b");
    new.ok("groups reset g --topic t --to end");
    new.fails(&move_group, "", "at offset 1 of t-1");
    new.ok(&format!("{move_group} --rewind"));
    assert_eq!(new.ok("consume t -g g -n 1"), "b\n");
    new.ok(&format!("{move_group} --back"));
    old.pipe("produce t -p 0", "c\n");
    assert_eq!(old.ok("consume t -g g -n 1"), "c\n");
    copy(&new, &link, "c");
    new.ok(&format!("mirror promote {link} {QUIET}"));
}

#[test]
fn the_way_back_does_not_undo_the_reset_of_a_group_that_has_stayed() {
    let (old, new) = (Node::start("stayed-old"), Node::start("stayed-new"));
    let link = format!("--source {}", old.address);
    old.pipe("produce t", "a\n");
    old.ok("consume t -g stayed -n 1");
    copy(&new, &link, "a");
    new.ok(&format!("mirror promote {link} {QUIET}"));
    old.ok("groups reset stayed --topic t --to 0");
    new.pipe("produce t", "b\n");
    new.ok("consume t -g went -n 2");
    let _copier = new.spawn(&format!("mirror back {link}"));
    // Groups are sent in the order of their names.
    old.wait_for("groups list", "went");
    assert_eq!(old.ok("consume t -g stayed -n 1"), "a\n");
}

#[test]
fn an_application_that_reads_a_mirror_moves_back_only_with_both_its_group_and_its_output() {
    let (old, new) = (Node::start("both-old"), Node::start("both-new"));
    let link = format!("--source {} {QUIET}", old.address);
    old.ok("topics create out");
    old.pipe("produce t", "a\nb\nc\n");
    old.ok("consume t -g g -n 1");
    copy(&new, &format!("--source {}", old.address), "c");
    new.ok(&format!("mirror promote {link} --topics out"));
    new.ok(&format!("mirror move-group g {link}"));
    new.pipe("produce out", new.ok("consume t -g g -n 1"));
    let (move_back, finish) = (
        format!("mirror move-group g {link} --back"),
        format!("mirror back {link} --finish"),
    );
    new.fails(
        &format!("{move_back} --timeout 2"),
        "",
        "may have the group's output",
    );
    new.fails(&finish, "", "group g has read on in t-0");
    new.ok(&move_back);
    new.ok(&finish);
    assert_eq!(old.ok("consume t -g g -n 1"), "c\n");
}
