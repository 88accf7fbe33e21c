//! `cluster health` as text, `cluster quarantine` and `cluster accept-loss`.

use serde_json::json;

use crate::node::{Node, column, numbers};
use crate::restores::while_stopped;
use crate::tiering::{HEALTHY, wait_for_health};

fn health_text(node: &Node) -> String {
    String::from_utf8(node.command("cluster health").output().unwrap().stdout).unwrap()
}

#[test]
fn a_loss_keeps_its_offsets_and_its_cause_until_it_is_accepted() {
    let node = Node::start("accepted-loss");
    node.pipe("produce t", numbers(3));
    assert_eq!(
        health_text(&node),
        "healthy: brokers 1, topics 1, partitions 1, controller 1\n"
    );
    let node = while_stopped(node, "cp -a data/t-0 copy");
    node.pipe("produce t", numbers(4));
    let node = while_stopped(node, "rm -r data/t-0; mv copy data/t-0");
    wait_for_health(&node, "t-0-rolled-back@1");
    let node = while_stopped(node, "true");
    wait_for_health(
        &node,
        r#""cause":"behind_commit_point","end_offset":7,"first_offset":3,"#,
    );
    assert_eq!(
        health_text(&node),
        "unrecovered replicas
  t-0-rolled-back@1 (offsets from 3 up to 7; the log ends before the offset that it had committed)
  $ highwater cluster accept-loss t-0-rolled-back@1
  see docs/troubleshooting.md#unrecovered-replicas

"
    );
    node.fails(
        "cluster accept-loss u-0-rolled-back@1",
        "",
        "there is no u-0",
    );
    node.ok("cluster accept-loss --all --dry-run");
    node.fails("cluster health", "", "unrecovered replicas");
    node.ok("cluster accept-loss t-0-rolled-back@1");
    node.ok("cluster health");
    wait_for_health(&while_stopped(node, "true"), HEALTHY);
}

#[test]
fn later_metadata_shows_its_configs_before_retention_resumes() {
    let node = Node::start("accepted-metadata");
    node.ok("topics create t");
    let node = while_stopped(node, "cp -a data backup");
    node.ok("configs set topic t retention.ms=-1");
    let binary = env!("CARGO_BIN_EXE_highwater");
    let node = while_stopped(
        node,
        &format!("'{binary}' recover server.properties --from backup >recovered"),
    );
    node.wait_for(
        "cluster accept-loss --all --dry-run",
        "topic t retention.ms=-1",
    );
    node.ok("cluster accept-loss --all");
    node.fails("cluster health", "", "suspended retention and compaction");
    node.ok("cluster accept-loss __cluster_metadata-0/metadata-rolled-back@1");
    wait_for_health(&node, HEALTHY);
}

#[test]
fn a_copy_is_deleted_without_force_only_if_its_partition_has_all_its_records() {
    let node = Node::start("quarantine");
    for topic in ["whole", "short", "trimmed"] {
        node.pipe(&format!("produce {topic}"), numbers(3));
    }
    let node = while_stopped(node, "cp -a data earlier");
    node.pipe("produce short", numbers(2));
    node.pipe("produce later", numbers(2));
    let node = while_stopped(
        node,
        "for it in whole short trimmed later; do cp -a data/$it-0 earlier/$it-0.x-stray; done
         cp -a data/whole-0 earlier/own.bak; rm -r data; mv earlier data",
    );
    node.ok("topics delete-records trimmed --before 1");
    node.wait_for("cluster quarantine", "own.bak");
    let rows = node.json("cluster quarantine");
    assert_eq!(
        column(&rows, "copy"),
        json!([
            "later-0.x-stray@1",
            "own.bak@1",
            "short-0.x-stray@1",
            "trimmed-0.x-stray@1",
            "whole-0.x-stray@1"
        ])
    );
    assert_eq!(
        column(&rows, "verdict"),
        json!(["unknown", "redundant", "needed", "expired", "redundant"])
    );
    assert_eq!(column(&rows, "end_offset"), json!([2, 3, 5, 3, 3]));
    assert!(rows[0]["bytes"].as_u64() > Some(0));

    let count = || node.json("cluster quarantine").as_array().unwrap().len();
    node.fails(
        "cluster quarantine delete whole-0.x-stray@1 short-0.x-stray@1",
        "",
        "nothing was deleted",
    );
    node.fails(
        "cluster quarantine delete own.bak@1 --force",
        "",
        "has not created it",
    );
    node.fails(
        "cluster quarantine delete whole-0@1 --force",
        "",
        "there is no whole-0@1",
    );
    node.ok("cluster quarantine delete --all --force --dry-run");
    assert_eq!(count(), 5);
    node.ok("cluster quarantine delete --all");
    assert_eq!(count(), 4);
    assert!(!node.directory.join("data/whole-0.x-stray").exists());
    node.ok("cluster quarantine delete --all --force --verdict expired");
    assert_eq!(count(), 3);
    node.ok("cluster quarantine delete --all --force");
    assert_eq!(count(), 1);
    assert_eq!(node.ok("consume whole"), numbers(3));
    wait_for_health(&node, HEALTHY);
}

#[test]
fn an_equal_last_record_does_not_make_a_copy_with_other_evidence_redundant() {
    let node = Node::start("doubtful-copies");
    node.pipe("produce t", numbers(3));
    let node = while_stopped(
        node,
        "cd data; for it in cause gap tail; do cp -a t-0 t-0.$it-stray; done
         echo lost_object >t-0.cause-stray/highwater.cause; echo x >t-0.gap-stray/gap.1.log
         seq 100 >>t-0.tail-stray/00000000000000000000.log",
    );
    node.wait_for("cluster quarantine", "t-0.tail-stray");
    assert_eq!(
        column(&node.json("cluster quarantine"), "verdict"),
        json!(["unknown", "unknown", "unknown"])
    );
}

#[test]
fn health_warns_of_an_unfinished_upgrade_and_keeps_its_result() {
    let fixture = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/format-4");
    let node = while_stopped(
        Node::start("unfinished-upgrade"),
        &format!("rm -r data; cp -R '{fixture}' data"),
    );
    wait_for_health(&node, HEALTHY);
    let check = || ["cluster health", "cluster health --can-stop 1"].map(|it| node.run(it, ""));
    let before = check();
    node.ok("cluster upgrade");
    node.wait_for("cluster -o json", r#""is_upgrade_unfinished":false"#);
    assert_eq!(before[0].code, 0, "{}", before[0].stderr);
    for (before, after) in before.iter().zip(check()) {
        for part in [
            "warning: the upgrade is unfinished: highwater.metadata.version is 4",
            "run `highwater cluster upgrade`",
        ] {
            assert!(before.stderr.contains(part), "{}", before.stderr);
            assert!(!after.stderr.contains(part), "{}", after.stderr);
        }
        assert_eq!(before.code, after.code);
    }
}

#[test]
fn health_fails_for_bootstrap_addresses_of_two_clusters() {
    let [one, other] = ["cluster-one", "cluster-other"].map(Node::start);
    one.ok(&format!("cluster health -b {0},{0}", one.address));
    let health = one.run(
        &format!("cluster health -b {},{}", one.address, other.address),
        "",
    );
    assert_eq!(health.code, 1);
    let finding = format!("nodes of another cluster\n  {} (cluster ", other.address);
    assert!(health.stdout.starts_with(&finding), "{}", health.stdout);
}
