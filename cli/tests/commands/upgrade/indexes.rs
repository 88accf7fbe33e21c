//! The offset indexes of sealed segments move from the checkpoint to files, which later releases read.
//!
//! `ci/tools/fixtures/write_indexes.py` wrote the fixtures, and describes them.

use std::fs;
use std::path::Path;

use super::{Node, PLAINTEXT, eventually, prepare};

fn index_files(directory: &Path) -> usize {
    let log = fs::read_dir(directory.join("data/sealed-0")).unwrap();
    log.filter(|file| {
        file.as_ref()
            .unwrap()
            .file_name()
            .to_string_lossy()
            .ends_with(".hwindex")
    })
    .count()
}

fn format(directory: &Path) -> String {
    fs::read_to_string(directory.join("data/highwater.format")).unwrap()
}

fn assert_records_are_found(node: &Node, directory: &Path) {
    for number in [0, 9, 13, 14, 27, 29] {
        for from in [number.to_string(), format!("2020-09-13T00:00:{number:02}Z")] {
            let record = node.run(&format!("consume sealed --from {from} --count 1"));
            assert!(
                record.trim() == format!("{number:02}").repeat(10_000),
                "{from}"
            );
        }
    }
    let log = fs::read_to_string(directory.join("stderr")).unwrap();
    assert!(!log.contains("offset_index"), "{log}");
}

#[test]
fn the_indexes_of_format_4_move_to_files_only_after_the_upgrade() {
    let directory = prepare("indexes-4", PLAINTEXT);
    let checkpoint = directory.join("data/sealed-0/highwater.checkpoint");
    let size = fs::metadata(&checkpoint).unwrap().len();
    let node = Node::start(&directory);
    assert_records_are_found(&node, &directory);
    assert_eq!(
        (index_files(&directory), &*format(&directory)),
        (0, "format=4\n")
    );

    node.run("cluster upgrade");
    eventually("the checkpoint is shorter", || {
        (fs::metadata(&checkpoint).unwrap().len() < size).then_some(())
    });
    assert_eq!(
        (index_files(&directory), &*format(&directory)),
        (2, "format=5\n")
    );
    drop(node);
    assert_records_are_found(&Node::start(&directory), &directory);
}

#[test]
fn the_index_files_of_format_5_are_read() {
    check_index_files("indexes-5");
}

#[test]
fn the_index_files_of_release_0_5_0_are_read() {
    check_index_files("indexes-5-0.5.0");
}

fn check_index_files(fixture: &str) {
    let directory = prepare(fixture, PLAINTEXT);
    assert_eq!(index_files(&directory), 2);
    assert_records_are_found(&Node::start(&directory), &directory);
}
