//! An object that ends within a transaction keeps that transaction's outcome.
//!
//! `ci/tools/fixtures/write_outcomes.py` wrote the fixture, and describes its files.

use std::process::Command;

use serde_json::Value;

use super::{BINARY, Node, PLAINTEXT, eventually, prepare};

#[test]
fn lost_markers_are_written_again_from_the_objects_of_release_0_4_0() {
    let directory = prepare("outcomes-4", PLAINTEXT);
    let node = Node::start(&directory);
    let run = |arguments: String| {
        let output = Command::new(BINARY)
            .args(arguments.split(' '))
            .current_dir(&directory)
            .output()
            .unwrap();
        assert!(output.status.success(), "{arguments}: {output:?}");
        output.stdout
    };
    for (topic, marker, records) in [("committed", "COMMIT", "value\n"), ("aborted", "ABORT", "")] {
        run(format!(
            "topics restore {topic} --server-config server.properties --bootstrap {}",
            node.addresses[0]
        ));
        eventually("the marker follows the object", || {
            let described = node.json(&format!("topics describe {topic}"));
            (described["partitions"][0]["end"] == 2).then_some(())
        });
        let dump = run(format!("log dump data/{topic}-0 --records --output json"));
        let record: Value = serde_json::from_slice(&dump).unwrap();
        assert_eq!(record["meaning"]["marker"], marker, "{record}");
        assert_eq!(node.run(&format!("consume {topic}")), records);
    }
}
