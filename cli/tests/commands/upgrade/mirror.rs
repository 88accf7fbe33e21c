//! A mirror keeps its records, its groups' offsets and its way back, and continues from its source.
//!
//! `ci/tools/fixtures/write_mirror.py` wrote the fixture, and describes its files.

use std::process::Command;

use super::{BINARY, Node, PLAINTEXT, eventually, extends, prepare, read_reported, start_command};
use crate::node::Running;

const ORDERS: &str = "consume orders --format %o=%v,";

fn committed(node: &Node, group: &str) -> Option<i64> {
    node.json(&format!("groups lag {group}"))[0]["committed"].as_i64()
}

#[test]
fn a_mirror_of_release_0_4_0_opens_whole_and_continues() {
    let directory = prepare("mirror-4", PLAINTEXT);
    let mirror = Node::start(&directory);
    for (command, before) in read_reported(&directory).as_object().unwrap() {
        let now = mirror.json(command);
        assert!(extends(&now, before), "{command}\nis  {now}\nwas {before}");
    }
    assert_eq!(mirror.run(ORDERS), "1=a,2=b,");
    assert_eq!(
        mirror.run(&format!("{ORDERS} --isolation-level read_uncommitted")),
        "1=a,2=b,4=aborted,6=open,"
    );
    assert_eq!(committed(&mirror, "copied"), Some(1));
    assert_eq!(committed(&mirror, "own"), Some(2));
    let refused = mirror.output("topics delete-records orders --before 2");
    assert!(
        String::from_utf8_lossy(&refused.stderr).contains("POLICY_VIOLATION"),
        "{refused:?}"
    );

    let mut start_source = start_command(&directory);
    start_source.args(["--override", "log.dirs=source"]);
    let source = Node::spawn(start_source, &directory.join("source.stderr"));
    let link = format!("--source {}", source.addresses[0]);
    let run = format!(
        "mirror run {link} --interval 100ms --bootstrap {}",
        mirror.addresses[0]
    );
    let copier = Running::spawn(Command::new(BINARY).args(run.split(' ')));
    eventually("the group's offset is copied", || {
        (committed(&mirror, "copied") == Some(7)).then_some(())
    });
    assert_eq!(mirror.run(ORDERS), "1=a,2=b,6=open,8=late,");
    drop(copier);
    assert_eq!(committed(&source, "own"), Some(7));
    assert_eq!(committed(&mirror, "own"), Some(2));
    mirror.run(&format!("mirror verify {link} --topics orders"));

    assert_eq!(source.run("consume promoted"), "before\n");
    mirror.run(&format!(
        "mirror back {link} --topics promoted --finish --quiet-period 100ms"
    ));
    assert_eq!(source.run("consume promoted"), "before\nafter\n");
}
