//! What `cluster health` finds after a backup was restored.

use std::path::Path;
use std::process::Command;

use crate::node::Node;
use crate::tiering::{HEALTHY, TIERED, empty_store, start, wait_for_health};

fn shell(directory: &Path, script: &str) {
    let status = Command::new("sh")
        .args(["-ec", script])
        .current_dir(directory)
        .status();
    assert!(status.unwrap().success(), "{script}");
}

/// Stops a node, runs a script beside its data directory, and starts it again.
pub(crate) fn while_stopped(node: Node, script: &str) -> Node {
    let directory = node.directory.clone();
    node.stop();
    shell(&directory, script);
    Node::start_in(directory)
}

fn recover_backup(node: Node) -> Node {
    let binary = env!("CARGO_BIN_EXE_highwater");
    while_stopped(
        node,
        &format!("rm -r data; mv backup data; '{binary}' recover server.properties >recovered"),
    )
}

#[test]
fn a_later_log_in_the_data_directory_fails_health_under_any_name() {
    let node = Node::start("later-logs");
    node.pipe("produce t", "first\n");
    let node = while_stopped(node, "cp -a data backup");
    node.pipe("produce t", "lost\n");
    node.ok("topics add-partitions t 1");
    node.pipe("produce t -p 1", "lost\n");
    node.pipe("produce u", "lost\n");
    let node = while_stopped(
        node,
        "mv data later; cp -a backup data; cp -a backup data/harmless; cd later
         cp -a t-0 ../data/t-0; cp -a t-0 ../data/t-0-2027; cp -a t-1 ../data; cp -a u-0 ../data/u.bak",
    );
    // This record gets the offset and the epoch of a lost one.
    node.pipe("produce t", "new\n");
    for name in ["t-0/t-0@1", "t-0-2027.", "t-1.", "u.bak@1"] {
        wait_for_health(&node, name);
    }
    shell(
        &node.directory,
        "rm -r data/t-0/t-0 data/*-stray data/u.bak",
    );
    wait_for_health(&node, HEALTHY);
}

#[test]
fn a_recovery_reports_an_open_transaction_that_an_object_has_decided() {
    let node = start("lost-marker", &empty_store("lost-marker"));
    node.ok("topics create t -c remote.storage.enable=true -c segment.ms=1");
    let mut producer = node.spawn("produce t --transactional-id open");
    producer.write("open\n");
    node.ok("consume t --isolation-level read_uncommitted --follow -n 1");
    drop(producer);
    let node = while_stopped(node, "cp -a data backup");
    node.ok("transactions abort open");
    node.wait_for("topics describe t -o json", r#""end":2,"#);
    node.wait_for("topics describe t -o json", r#""upload_lag":0"#);
    wait_for_health(&recover_backup(node), "t-0-rolled-back@1");
}

#[test]
fn later_objects_are_reported_only_if_they_can_be_inconsistent() {
    let node = start("inconsistent", &empty_store("inconsistent"));
    node.ok(&format!("topics create plain {TIERED}"));
    // Its marker starts a segment that is not uploaded.
    node.ok("topics create txn -c remote.storage.enable=true -c segment.ms=1 -c retention.ms=-1");
    let node = while_stopped(node, "cp -a data backup");
    node.pipe("produce plain --transactional-id whole", "later\n");
    node.pipe(
        "produce txn --transactional-id torn --input json",
        r#"{"value": "later", "timestamp": 1}"#,
    );
    for (topic, uploaded) in [("plain", r#""bytes":0,"#), ("txn", r#""upload_lag":0"#)] {
        node.wait_for(&format!("topics describe {topic} -o json"), r#""end":2,"#);
        node.wait_for(&format!("topics describe {topic} -o json"), uploaded);
    }
    let node = recover_backup(node);
    node.wait_for("consume plain", "later");
    wait_for_health(&node, r#""unrecovered_replicas":["txn-0-rolled-back@1"]"#);
}

#[test]
fn a_partition_that_lacks_the_last_commit_fails_health_until_its_producer_is_fenced() {
    let node = Node::start("lost-commit");
    let commit = |node: &Node| {
        node.pipe("produce t --transactional-id app", "record\n");
        node.wait_for("transactions list --state completecommit", "app");
    };
    commit(&node);
    let node = while_stopped(node, "cp -a data backup");
    commit(&node);
    wait_for_health(&node, HEALTHY);
    let node = while_stopped(
        node,
        "for it in t-0 highwater.held; do rm -r data/$it; mv backup/$it data; done",
    );
    wait_for_health(&node, r#""rolled_back_producers":["app"]"#);
    node.ok("transactions fence app");
    wait_for_health(&node, HEALTHY);
}

#[test]
fn a_lost_commit_fails_health_although_no_epoch_shows_it_and_the_log_has_grown_back() {
    let node = Node::start("lost-first-commit");
    node.pipe("produce t", "plain\n");
    let node = while_stopped(node, "cp -a data backup");
    node.pipe("produce t --transactional-id app", "lost\n");
    node.wait_for("transactions list --state completecommit", "app");
    wait_for_health(&node, HEALTHY);
    let node = while_stopped(
        node,
        "for it in t-0 highwater.held; do rm -r data/$it; mv backup/$it data; done",
    );
    node.pipe("produce t", "1\n2\n3\n");
    wait_for_health(&node, r#""rolled_back_producers":["app"]"#);
    node.ok("transactions fence app");
    wait_for_health(&node, HEALTHY);
}

#[test]
fn a_recovery_that_leaves_out_later_metadata_fails_health_until_that_is_accepted() {
    let node = while_stopped(Node::start("later-metadata"), "cp -a data backup");
    let binary = env!("CARGO_BIN_EXE_highwater");
    let node = while_stopped(
        node,
        &format!("'{binary}' recover server.properties --from backup >recovered"),
    );
    wait_for_health(&node, "metadata-rolled-back@1\"");
    let node = while_stopped(node, "rm data/__cluster_metadata-0/*-rolled-back");
    wait_for_health(&node, HEALTHY);
}

#[test]
fn a_recovery_reports_later_metadata_of_which_only_a_bookmark_is_left() {
    let node = while_stopped(Node::start("later-bookmark"), "cp -a data backup");
    node.pipe("produce t", "first\n");
    let recover = format!(
        "'{}' recover server.properties >recovered",
        env!("CARGO_BIN_EXE_highwater")
    );
    let node = while_stopped(
        node,
        &format!("rm -r data/__cluster_metadata-0 data/t-0; {recover} --from backup"),
    );
    wait_for_health(&node, "metadata-rolled-back@1\"");
    let node = while_stopped(node, "rm data/__cluster_metadata-0/*-rolled-back");
    wait_for_health(&node, HEALTHY);
    wait_for_health(&while_stopped(node, &recover), HEALTHY);
}

#[test]
fn later_metadata_is_reported_without_a_recovery_and_the_next_recovery_keeps_the_report() {
    let recover = format!(
        "'{}' recover server.properties >recovered",
        env!("CARGO_BIN_EXE_highwater")
    );
    for restore in [
        "rm -r data/__cluster_metadata-0; mv backup/__cluster_metadata-0 data",
        "mv data/__cluster_metadata-0 backup/later.bak; rm -r data; mv backup data",
        "mv data/*/journal.log backup/__cluster_metadata-0/journal.log.bak; rm -r data; mv backup data",
    ] {
        let node = while_stopped(
            Node::start("unrecovered-metadata"),
            &format!("cp -a data backup; {recover}"),
        );
        wait_for_health(&node, HEALTHY);
        let node = while_stopped(node, restore);
        wait_for_health(&node, "metadata-rolled-back@1\"");
        let node = while_stopped(node, &format!("rm -rf data/later.bak; {recover}"));
        wait_for_health(&node, "metadata-rolled-back@1\"");
    }
}

#[test]
fn corrupt_former_metadata_counts_as_later() {
    let binary = env!("CARGO_BIN_EXE_highwater");
    let node = while_stopped(
        Node::start("corrupt-former"),
        &format!(
            "cp -a data backup; seq 100 >data/__cluster_metadata-0/journal.log; '{binary}' recover server.properties --from backup >recovered"
        ),
    );
    wait_for_health(&node, "metadata-rolled-back@1\"");
}

#[test]
fn recover_hides_its_files_from_other_users() {
    use std::os::unix::fs::PermissionsExt;

    let node = Node::start("recover-modes");
    let directory = node.directory.clone();
    node.stop();
    std::fs::create_dir(directory.join("new")).unwrap();
    let script = r#"umask 022 && "$0" recover --data new --from data"#;
    let mut recover = std::process::Command::new("sh");
    recover.args(["-c", script, crate::node::BINARY]);
    assert!(
        recover
            .current_dir(&directory)
            .output()
            .unwrap()
            .status
            .success()
    );
    let metadata = directory.join("new/__cluster_metadata-0");
    for path in [metadata.join("journal.log"), metadata] {
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o007, 0);
    }
}
