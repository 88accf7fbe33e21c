//! The markers in an object store keep their meaning: the store's id, the histories that use it, and since when an object is unused.
//!
//! `ci/tools/fixtures/write_markers.py` wrote the fixture, and describes its files.

use std::fs;

use serde_json::json;

use super::{Node, PLAINTEXT, eventually, prepare, read_reported};

#[test]
fn the_markers_of_release_0_3_0_are_understood() {
    check_markers("markers-3");
}

#[test]
fn the_markers_of_release_0_4_0_are_understood() {
    check_markers("markers-4");
}

fn check_markers(fixture: &str) {
    let directory = prepare(fixture, PLAINTEXT);
    let (reported, store) = (read_reported(&directory), directory.join("store"));
    let unused = store.join(reported["unused_object"].as_str().unwrap());
    let node = Node::start(&directory);
    assert_eq!(node.run("consume replaced"), "first\nsecond\n");
    let configs = node.run("configs show broker all");
    assert!(
        configs.contains(reported["store_id"].as_str().unwrap()),
        "{configs}"
    );

    // The node tells the markers of its two copies from its own.
    let health = eventually("the node has read the markers", || {
        Some(node.health()).filter(|health| health["other_histories"] != json!([]))
    });
    assert_eq!(health["other_histories"], reported["other_histories"]);
    assert_eq!(health["healthy"], true, "{health}");
    assert!(unused.exists(), "the copies may need the object");

    for key in reported["other_histories"].as_array().unwrap() {
        fs::remove_file(store.join(key.as_str().unwrap())).unwrap();
    }
    // Without the old marker, the deletion would be due only in a day.
    eventually("the unused object is deleted", || {
        (!unused.exists()).then_some(())
    });
    assert_eq!(node.run("consume tiered"), "kept\n");
}
