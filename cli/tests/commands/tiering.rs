//! Tiered storage in a directory.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::json;

use crate::node::{Node, column, numbers};

const TIERED: &str = "-c remote.storage.enable=true -c local.retention.ms=1";

fn empty_store(test: &str) -> PathBuf {
    let store = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("store-{test}"));
    let _ = fs::remove_dir_all(&store);
    store
}

fn start(test: &str, store: &Path) -> Node {
    let settings = format!(
        "remote.log.storage.url=file://{}\nremote.log.manager.task.interval.ms=20\nflush=sync\n",
        store.display()
    );
    Node::start_with(test, &settings)
}

fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory).unwrap();
    let paths = entries.map(|entry| entry.unwrap().path());
    paths
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                vec![path]
            }
        })
        .collect()
}

#[test]
fn history_is_read_from_the_store_and_restored_into_a_new_cluster() {
    let store = empty_store("history");
    let old = start("tiering-old", &store);
    old.ok(&format!("topics create t -p 1 {TIERED}"));
    for _ in 0..2 {
        old.pipe("produce t", numbers(100));
        old.wait_for("topics describe t -o json", r#""bytes":0,"#);
    }
    let partition = &old.json("topics describe t")["partitions"][0];
    assert_eq!(
        [
            &partition["start"],
            &partition["end"],
            &partition["upload_lag"]
        ],
        [0, 200, 0]
    );
    assert!(partition["remote_bytes"].as_u64().unwrap() > 1_000);
    assert_eq!(old.ok("consume t"), numbers(100).repeat(2));
    let restore = "topics restore t --server-config server.properties";
    old.fails(&format!("{restore} --as u"), "", "belong to this cluster");
    old.fails(restore, "", "exists in this cluster");
    drop(old);

    let new = start("tiering-new", &store);
    new.fails(
        "topics restore u --server-config server.properties",
        "",
        "the store has no topic u",
    );
    assert_eq!(new.json(restore)["end_offsets"], json!({"0": 200}));
    new.pipe("produce t", numbers(100));
    new.wait_for("topics describe t -o json", r#""bytes":0,"#);
    assert_eq!(new.ok("consume t"), numbers(100).repeat(3));
}

#[test]
fn objects_of_version_0_are_read() {
    let (store, fixture) = (
        empty_store("fixture"),
        Path::new("tests/fixtures/objects-0"),
    );
    for file in files(fixture) {
        let copy = store.join(file.strip_prefix(fixture).unwrap());
        fs::create_dir_all(copy.parent().unwrap()).unwrap();
        fs::copy(file, copy).unwrap();
    }
    let node = start("tiering-fixture", &store);
    node.ok("topics restore history --server-config server.properties");
    assert_eq!(
        column(&node.json("topics describe history")["partitions"], "end"),
        json!([20, 0])
    );
    assert_eq!(node.ok("consume history"), numbers(10).repeat(2));
}

#[test]
fn a_topic_cannot_be_tiered_without_a_store_and_the_plan_splits_the_sizing() {
    let node = Node::start("tiering-none");
    node.fails(
        &format!("topics create t {TIERED}"),
        "",
        "remote.log.storage.url",
    );
    let plan = node.json("plan --rate 500000 --record 1KB --brokers 12 --local-retention 6h");
    assert_eq!(plan["bucket_bytes"], 500_000_000_u64 * 7 * 86_400);
    assert_eq!(
        plan["raw_bytes_per_broker"],
        500_000_000_u64 * 6 * 3_600 * 3 / 12
    );
}
