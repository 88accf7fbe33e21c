//! The report of a loss keeps its cause and its offsets.
//!
//! `ci/tools/fixtures/write_findings.py` wrote the fixture, and describes its files.

use super::{Node, PLAINTEXT, eventually, extends, prepare, read_reported};

#[test]
fn a_loss_that_release_0_5_0_recorded_is_reported_until_it_is_accepted() {
    let directory = prepare("findings-5", PLAINTEXT);
    let reported = read_reported(&directory);
    let node = Node::start(&directory);
    assert_eq!(node.run("consume lost"), "kept\n");
    eventually(&format!("the health check reports {reported}"), || {
        extends(&node.health()["diagnoses"][0]["findings"], &reported).then_some(())
    });
    node.run("cluster accept-loss lost-0-rolled-back@1");
    node.run("cluster health");
}
