//! Tiered storage in a directory.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::json;

use crate::node::{Node, column, numbers};

pub(crate) const TIERED: &str = "-c remote.storage.enable=true -c local.retention.ms=1";
pub(crate) const HEALTHY: &str = r#""healthy":true"#;

pub(crate) fn empty_store(test: &str) -> PathBuf {
    let store = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("store-{test}"));
    let _ = fs::remove_dir_all(&store);
    store
}

pub(crate) fn start(test: &str, store: &Path) -> Node {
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

#[test]
fn a_recovery_needs_the_clusters_store_and_then_watches_the_inherited_objects() {
    let store = empty_store("recovery");
    let node = start("tiering-recovery", &store);
    node.ok(&format!("topics create t -p 1 {TIERED}"));
    node.pipe("produce t", numbers(100));
    node.wait_for("topics describe t -o json", r#""bytes":0,"#);
    let mut mistyped = node.command("recover server.properties --override");
    mistyped.arg(format!(
        "remote.log.storage.url=file://{}",
        empty_store("mistyped").display()
    ));
    let (mut recover, directory) = (
        node.command("recover server.properties"),
        node.directory.clone(),
    );
    drop(node);
    let refused = mistyped.output().unwrap();
    assert!(
        String::from_utf8_lossy(&refused.stderr).contains("is not this cluster's"),
        "{refused:?}"
    );
    assert!(recover.output().unwrap().status.success());

    fs::remove_file(first_object(&store)).unwrap();
    wait_for_health(&Node::start_in(directory), r#""lost_objects":["t-0@1"]"#);
}

fn first_object(store: &Path) -> PathBuf {
    let is_object = |path: &PathBuf| path.extension().is_some_and(|end| end == "segment");
    // A slow producer's batches can end up in several objects.
    files(store).into_iter().filter(is_object).min().unwrap()
}

pub(crate) fn wait_for_health(node: &Node, text: &str) {
    let deadline = std::time::Instant::now() + std::time::Duration::from_secs(30);
    loop {
        let output = node.command("cluster health -o json").output().unwrap();
        if String::from_utf8_lossy(&output.stdout).contains(text) {
            return assert_eq!(output.status.success(), text == HEALTHY);
        }
        assert!(std::time::Instant::now() < deadline, "{output:?}");
    }
}

#[test]
fn health_fails_for_a_corrupt_object_once_it_is_read_and_for_a_truncated_one_at_once() {
    let store = empty_store("corrupt");
    let node = start("tiering-corrupt", &store);
    node.ok(&format!("topics create t -p 1 {TIERED}"));
    node.pipe("produce t", numbers(100));
    node.wait_for("topics describe t -o json", r#""bytes":0,"#);
    let object = first_object(&store);
    let intact = fs::read(&object).unwrap();

    fs::write(&object, [&[1], &intact[1..]].concat()).unwrap();
    node.fails("consume t", "", "t-0: the broker cannot read offset 0");
    wait_for_health(&node, r#""unreadable_objects":["t-0:corrupt@1"]"#);
    wait_for_health(&node, r#""lost_objects":["t-0@1"]"#);
    fs::write(&object, &intact).unwrap();
    wait_for_health(&node, HEALTHY);

    let directory = node.directory.clone();
    drop(node);
    fs::write(&object, &intact[..50]).unwrap();
    wait_for_health(&Node::start_in(directory), r#""lost_objects":["t-0@1"]"#);
}

#[test]
fn objects_that_arrive_after_a_recovery_fail_health_until_that_is_accepted() {
    let store = empty_store("late");
    let node = start("tiering-late", &store);
    node.ok(&format!("topics create t -p 1 {TIERED}"));
    node.pipe("produce t", numbers(10));
    node.wait_for("topics describe t -o json", r#""bytes":0,"#);
    let mut recover = node.command("recover server.properties");
    let directory = node.directory.clone();
    drop(node);
    assert!(recover.output().unwrap().status.success());
    wait_for_health(&Node::start_in(directory.clone()), HEALTHY);

    let object = first_object(&store);
    fs::copy(
        &object,
        object.with_file_name(format!("{:020}-0-7.segment", 10)),
    )
    .unwrap();
    let refusal = String::from_utf8(recover.output().unwrap().stderr).unwrap();
    assert!(
        refusal.contains("an earlier recovery has not seen"),
        "{refusal}"
    );
    let node = Node::start_in(directory);
    wait_for_health(&node, r#""unrecovered_objects":[""#);
    node.ok("configs unset broker all remote.log.predecessors");
    wait_for_health(&node, HEALTHY);

    node.pipe("produce t", numbers(10));
    node.wait_for("topics describe t -o json", r#""bytes":0,"#);
    let directory = node.directory.clone();
    drop(node);
    recover.args(["--override", "remote.log.storage.url="]);
    assert!(recover.output().unwrap().status.success());
    wait_for_health(&Node::start_in(directory), r#""unrecovered_objects":[""#);
}
