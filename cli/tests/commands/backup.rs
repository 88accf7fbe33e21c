//! `backup` and `restore`, with a directory.

use std::fs;
use std::io::{BufRead, BufReader};
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

use highwater_core::records::crc;
use serde_json::{Value, json};

use crate::mirror::transact;
use crate::node::{Node, Running, column, numbers};

#[test]
fn each_cut_is_restored_and_a_corrupt_object_promotes_nothing() {
    let node = Node::start("backup");
    node.ok("topics create t");
    transact(&node);
    node.ok("consume t -g g -n 1");
    let first = node.json("backup create b");
    assert_eq!(
        fs::metadata(node.directory.join("b")).unwrap().mode() & 0o007,
        0
    );
    node.pipe("produce t", "later\n");
    let second = node.json("backup create b");
    assert!(second["added_bytes"].as_u64() < first["added_bytes"].as_u64());
    node.fails("restore b", "", "exists already");
    node.ok("restore b --cut 1 --prefix one.");
    assert_eq!(node.ok("consume one.t"), "a\nb\n");
    assert_eq!(node.ok("consume one.t -g one.g -n 1"), "b\n");

    let runs = fs::read_dir(node.directory.join("b/records")).unwrap();
    let object = runs.map(|run| run.unwrap().path()).max().unwrap().join("1");
    let intact = fs::read(&object).unwrap();
    // The base offset, which the batch's own checksum does not cover.
    fs::write(&object, [&intact[..7], &[9], &intact[8..]].concat()).unwrap();
    assert_eq!(node.run("backup verify b", "").code, 1);
    node.fails("restore b --prefix two.", "", "the object is corrupt");
    node.fails("backup expire b --older-than 1ms", "", "is corrupt");
    node.fails("produce two.t", "no\n", "read-only mirror");
    fs::remove_file(&object).unwrap();
    node.fails("backup create b", "", "the object is missing");
    node.fails(
        "backup expire b --older-than 1ms",
        "",
        "the object is missing",
    );
    fs::write(&object, intact).unwrap();
    assert_eq!(
        node.json("backup expire b --older-than 1ms"),
        json!({"cuts": [1], "bytes": 0})
    );
    node.ok("restore b --prefix two. --config retention.ms=987654321");
    assert!(node.ok("configs show topic two.t").contains("987654321"));
    assert_eq!(
        node.ok("consume two.t -o json").replace("two.", ""),
        node.ok("consume t -o json")
    );

    node.ok("backup create b --topics t --full");
    assert_eq!(
        node.json("backup expire b --older-than 1ms")["bytes"],
        second["bytes"]
    );
    assert_eq!(column(&node.json("backup verify b"), "cut"), json!([3]));
}

#[test]
fn a_backup_of_format_1_is_restored() {
    check_restore("backup-1");
}

#[test]
fn a_backup_of_release_0_4_0_is_restored() {
    check_restore("backup-1-0.4.0");
}

#[test]
fn a_backup_of_format_2_is_restored() {
    check_restore("backup-2");
}

#[test]
fn a_backup_of_release_0_5_0_is_restored() {
    check_restore("backup-2-0.5.0");
}

#[test]
fn a_backup_of_format_3_is_restored() {
    let node = check_restore("backup-3");
    assert_eq!(node.ok("consume jobs --share jobs -f -n 1"), "waiting\n");
    let values = |partition| node.ok(&format!("consume pairs -p {partition}"));
    assert!(!values(0).is_empty() && values(0) == values(1));
    let written = node.ok("consume pairs --isolation-level read_uncommitted");
    assert!(written.len() > 2 * values(0).len());
    assert_eq!(node.ok("consume receipts"), values(0));
}

/// `ci/tools/fixtures/write_backup.py` wrote the fixtures.
fn check_restore(name: &str) -> Node {
    let settings = "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n";
    let node = Node::start_with(name, settings);
    let fixture = format!("{}/tests/fixtures/{name}", env!("CARGO_MANIFEST_DIR"));
    assert!(
        node.command("restore --acls --quotas")
            .arg(fixture)
            .status()
            .unwrap()
            .success()
    );
    assert_eq!(node.ok("consume t --format %o=%v,"), "1=b,2=c,6=d,");
    assert_eq!(node.ok("consume t -g g -n 1"), "c\n");
    for (command, expected) in [
        ("configs show topic t", "54321"),
        ("acls list", "User:alice"),
        ("quotas list", "12345"),
    ] {
        assert!(node.ok(command).contains(expected), "{command}");
    }
    node
}

fn files(node: &Node, directory: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(node.directory.join(directory))
        .into_iter()
        .flatten();
    let mut paths = Vec::from_iter(entries.map(|entry| entry.unwrap().path()));
    paths.sort();
    paths
}

fn open_transaction(node: &Node) -> Running {
    let mut producer = node.spawn("produce sink --transactional-id job");
    producer.write("open\n");
    node.wait_for("consume sink --isolation-level read_uncommitted", "open");
    producer
}

/// Returns a run that has read the groups' offsets, and waits for a transaction.
fn waiting_run(node: &Node) -> Running {
    let mut run = Running::spawn(node.command("backup create b").stderr(Stdio::piped()));
    let mut lines = BufReader::new(run.child.stderr.as_mut().unwrap()).lines();
    assert!(lines.any(|line| line.unwrap().contains("waiting for the cut")));
    run
}

#[test]
fn a_backup_of_format_1_is_continued() {
    check_continued("backup-1-0.4.0", 1);
}

#[test]
fn a_backup_of_format_2_is_continued() {
    check_continued("backup-2-0.5.0", 2);
}

fn check_continued(name: &str, format: u8) {
    let node = Node::start(&format!("{name}-continued"));
    let fixture = &format!("{}/tests/fixtures/{name}", env!("CARGO_MANIFEST_DIR"));
    assert!(
        Command::new("cp")
            .args(["-r", fixture])
            .arg(node.directory.join("b"))
            .status()
            .unwrap()
            .success()
    );
    node.ok("restore b");
    // The node now has the fixture's records, so only the ids tell it from the fixture's cluster.
    node.ok("backup create ids");
    let read = |path: &PathBuf| -> Value {
        serde_json::from_str(
            fs::read_to_string(path)
                .unwrap()
                .split_once('\n')
                .unwrap()
                .1,
        )
        .unwrap()
    };
    let path = files(&node, "b/cuts").pop().unwrap();
    let (mut manifest, ids) = (read(&path), read(&files(&node, "ids/cuts")[0]));
    manifest["cluster_id"] = ids["cluster_id"].clone();
    manifest["topics"]["t"]["id"] = ids["topics"]["t"]["id"].clone();
    let sum = crc(manifest.to_string().as_bytes());
    fs::write(
        path,
        format!("highwater-backup {format} {sum:08x}\n{manifest}"),
    )
    .unwrap();

    assert_eq!(node.json("backup create b")["added_bytes"], 0);
    node.pipe("produce t", "e\n");
    node.ok("backup create b");
    node.ok("backup verify b");
    node.ok("backup expire b --older-than 1ms");
    node.ok("restore b --rename t=u");
    assert_eq!(node.ok("consume u --format %o=%v,"), "1=b,2=c,6=d,7=e,");
}

#[test]
fn each_extent_is_listed_once_and_its_index_expires_with_it() {
    let node = Node::start("backup-indexes");
    node.pipe("produce idle", "kept\n");
    for number in 0..12 {
        node.pipe("produce t", format!("{number}\n"));
        node.ok("backup create b");
    }
    for directory in ["b/cuts", "b/indexes"] {
        let len = |at: usize| fs::metadata(&files(&node, directory)[at]).unwrap().len();
        assert!(len(11) < len(1) + 20, "{directory}");
    }
    node.ok("topics delete-records t --before 10");
    node.ok("backup create b");
    node.ok("backup expire b --older-than 1d");
    node.ok("restore b --cut 11 --prefix early.");
    assert_eq!(node.ok("consume early.t"), numbers(11));

    fs::write(&files(&node, "b/indexes")[2], "corrupt").unwrap();
    let verified = serde_json::from_str(&node.run("backup verify b -o json", "").stdout).unwrap();
    let expected = (1..=13).map(|cut| !(3..=12).contains(&cut));
    assert_eq!(column(&verified, "intact"), Value::from_iter(expected));
    node.fails("backup expire b --older-than 1d", "", "index is corrupt");
    node.ok("backup expire b --older-than 1ms");
    assert_eq!(files(&node, "b/indexes").len(), 3);
    node.ok("restore b --prefix late.");
    assert_eq!(node.ok("consume late.t"), "10\n11\n");
    assert_eq!(node.ok("consume late.idle"), "kept\n");
}

#[test]
fn a_cut_outlasts_purges_and_deleted_topics() {
    let node = Node::start("backup-purged");
    for topic in ["purged", "copied", "deleted", "again"] {
        node.pipe(&format!("produce {topic}"), "a\nb\n");
        node.ok(&format!("consume {topic} -g g -n 1"));
    }
    let mut producer = open_transaction(&node);
    let mut run = waiting_run(&node);
    node.pipe("produce purged", "c\nd\n");
    node.pipe("produce output", "c\n");
    node.ok("topics delete-records purged --before 3");
    node.ok("topics delete-records copied --before 2");
    node.ok("topics delete deleted");
    node.ok("topics delete again");
    node.pipe("produce again", "new\n");
    drop(producer.child.stdin.take());
    assert!(run.child.wait().unwrap().success());

    let cut = node.json("backup describe b");
    assert_eq!(
        column(&cut["offsets"], "topic"),
        json!(["copied", "purged"])
    );
    assert_eq!(column(&cut["offsets"], "offset"), json!([1, 3]));
    assert_eq!(
        cut["warnings"],
        json!([
            "again was deleted during the backup, so its records are left out",
            "deleted was deleted during the backup, so its records are left out",
            "some records of purged were deleted before they were copied",
        ])
    );
    node.ok("restore b --prefix r.");
    for (topic, records) in [
        ("purged", "d\n"),
        ("copied", "a\nb\n"),
        ("output", "c\n"),
        ("again", "new\n"),
        ("sink", "open\n"),
    ] {
        assert_eq!(node.ok(&format!("consume r.{topic}")), records);
    }
}

#[test]
fn a_killed_or_failed_run_is_resumed() {
    let node = Node::start("backup-resumed");
    node.pipe("produce t", numbers(100));
    node.ok("backup create b");
    let mut producer = open_transaction(&node);
    node.pipe("produce t", numbers(100));
    drop(waiting_run(&node));
    assert_eq!(files(&node, "b/checkpoints").len(), 1);
    node.pipe("produce t", numbers(100));
    node.fails(
        "backup create b --transaction-wait 1ms --metrics-file b.prom",
        "",
        "the next run resumes",
    );
    let has_succeeded = || {
        !fs::read_to_string(node.directory.join("b.prom"))
            .unwrap()
            .ends_with(" 0\n")
    };
    assert!(!has_succeeded());
    node.ok("backup expire b --older-than 1ms");
    drop(producer.child.stdin.take());
    let marker_bytes = 78;
    assert_eq!(
        node.json("backup create b --metrics-file b.prom")["added_bytes"],
        marker_bytes
    );
    assert!(has_succeeded() && files(&node, "b/checkpoints").is_empty());
    node.ok("backup expire b --older-than 1ms");
    node.ok("restore b --prefix r.");
    assert_eq!(node.ok("consume r.t"), numbers(100).repeat(3));
}

#[test]
fn a_resumed_run_follows_a_wider_selection_and_a_deletion() {
    let node = Node::start("backup-resumed-later");
    node.pipe("produce other", "a\n");
    node.ok("backup create b");
    let _producer = open_transaction(&node);
    node.pipe("produce t", "private\nkept\n");
    node.fails(
        "backup create b --exclude-topics other --transaction-wait 1ms",
        "",
        "the next run resumes",
    );
    node.ok("topics delete-records t --before 1");
    let cut = node.json("backup create b --exclude-topics sink");
    assert_eq!(cut["added_bytes"], 0);
    assert!(cut["warnings"].to_string().contains("of t were deleted"));
    node.ok("restore b --prefix r.");
    assert_eq!(node.ok("consume r.t"), "kept\n");
    assert_eq!(node.ok("consume r.other"), "a\n");
}

#[test]
fn records_that_no_cut_has_are_warned_of() {
    let node = Node::start("backup-missed");
    let write_and_delete = |topic: &str, before: u8| {
        node.pipe(&format!("produce {topic}"), "a\n");
        node.ok(&format!("topics delete-records {topic} --before {before}"));
    };
    let missed =
        |topic: &str| format!("some records of {topic} were deleted before they were copied");
    node.ok("topics create empty");
    write_and_delete("old", 1);
    assert_eq!(node.json("backup create b")["warnings"], json!([]));
    write_and_delete("empty", 1);
    write_and_delete("new", 1);
    assert_eq!(
        node.json("backup create b")["warnings"],
        json!([missed("empty"), missed("new")])
    );
    write_and_delete("old", 2);
    assert_eq!(
        node.json("backup create b --full")["warnings"],
        json!([missed("old")])
    );
}

#[test]
fn a_deleted_topic_is_found_and_restored_under_another_name() {
    let node = Node::start("backup-renamed");
    node.pipe("produce t", "a\nb\n");
    node.ok("consume t -g g -n 1");
    node.ok("topics create other");
    node.ok("backup create b");
    node.ok("topics delete t");
    assert!(
        node.ok("backup create b -o json")
            .contains("cut 1 is the last that has it")
    );
    assert_eq!(
        column(&node.json("backup list b --topic t"), "cut"),
        json!([1])
    );
    node.fails("restore b --topics t", "", "--cut 1");
    node.fails("restore b --cut 1 --rename t=other", "", "two topics");
    node.fails("restore b --cut 1 --rename typo=u", "", "typo is not among");
    node.fails(
        "restore b --cut 1 --topics t --rename t=other",
        "",
        "exists already",
    );
    node.ok("restore b --cut 1 --topics t --rename t=u");
    assert_eq!(node.ok("consume u -g g -n 1"), "b\n");
}

#[test]
fn a_backup_is_private_and_no_error_repeats_a_secret() {
    let node = Node::start("backup-private");
    node.pipe("produce t", "a\n");
    fs::create_dir(node.directory.join("b")).unwrap();
    node.ok("backup create b");
    for path in ["b", "b/cuts", "b/indexes", "b/records"]
        .iter()
        .flat_map(|directory| files(&node, directory))
    {
        assert_eq!(fs::metadata(&path).unwrap().mode() & 0o007, 0, "{path:?}");
    }
    for location in [
        "s3://key:SECRET@b",
        "s3://key:a/SECRET@b/p",
        "az://b/p?sig=SECRET",
    ] {
        let stderr = node.run(&format!("backup list {location}"), "").stderr;
        assert!(
            stderr.contains("--store-config") && !stderr.contains("SECRET"),
            "{stderr}"
        );
    }
}
