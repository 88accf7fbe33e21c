//! `backup` and `restore`, with a directory.

use std::fs;
use std::os::unix::fs::MetadataExt;

use serde_json::json;

use crate::mirror::transact;
use crate::node::{Node, column};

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

/// `ci/tools/fixtures/write_backup.py` wrote the fixtures.
fn check_restore(name: &str) {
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
}
