//! `highwater test` with programs that get no verdict. `examples/python` and `ci/lane services` have those that get one.

use std::path::{Path, PathBuf};
use std::process::{Command, Output};

use serde_json::Value;

use crate::node::BINARY;

fn directory(name: &str) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("test-{name}"));
    let _ = std::fs::remove_dir_all(&path);
    std::fs::create_dir_all(&path).unwrap();
    path
}

fn test(directory: &Path, options: &str, script: &str) -> Output {
    let mut command = Command::new(BINARY);
    command
        .current_dir(directory)
        .args(["test", "--out", "out", "-o", "json"])
        .args(options.split(' '));
    let output = command.args(["--", "sh", "-c", script]).output().unwrap();
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    output
}

#[test]
fn a_program_that_never_connects_is_unknown_and_its_children_are_killed() {
    let directory = directory("never-connects");
    // The last command ends the test, as Ctrl-C would, once everything before it has happened.
    let script =
        r"sleep 600 & echo $! > child; printf '<b>&\033[2J {instance}\n'; kill $PPID; wait";
    let report: Value = serde_json::from_slice(
        &test(&directory, "--reads a --writes b --instances 1", script).stdout,
    )
    .unwrap();
    assert_eq!(
        (&report["verdict"], &report["last_output"][0][0]),
        (&"unknown".into(), &"<b>&\u{1b}[2J 1".into())
    );
    let junit = std::fs::read_to_string(directory.join("out/junit.xml")).unwrap();
    assert!(
        junit.contains(r#"errors="1""#) && junit.contains(r"&lt;b&gt;&amp;\u{1b}[2J 1"),
        "{junit}"
    );
    assert!(directory.join("out/timeline.html").is_file());
    let child = std::fs::read_to_string(directory.join("child")).unwrap();
    let has_ended = || {
        std::fs::read_to_string(format!("/proc/{}/stat", child.trim()))
            .map_or(true, |stat| stat.contains(") Z "))
    };
    let deadline = std::time::Instant::now() + crate::node::TIMEOUT;
    while !has_ended() {
        assert!(
            std::time::Instant::now() < deadline,
            "the program's child still runs"
        );
        std::thread::yield_now();
    }
}

#[test]
fn a_program_that_keeps_exiting_is_unknown() {
    let output = test(&directory("exits"), "--reads a --writes b", "exit 3");
    assert!(
        String::from_utf8_lossy(&output.stdout)
            .contains("exited (exit status: 3) without connecting"),
        "{output:?}"
    );
}

#[test]
fn wrong_input_is_explained_before_anything_starts() {
    let directory = directory("input");
    for (content, expected) in [
        (
            "{\"key\":\"a\",\"value\":1}\n\n{\"key\":\"a\",\"value\":2}",
            "line 3: the ID \"a\" repeats that of line 1",
        ),
        (
            "{\"key\":\"a\",\"value\":\"{n}\"}",
            "line 1: the ID \"a\" repeats",
        ),
        ("{\"id\":1}", "line 1: the record has no key"),
        (
            "{\"key\":\"a\",\"value\":1,\"partition\":4}",
            "a has no partition 4",
        ),
        ("order-1", "line 1: not JSON"),
        ("", "has no records"),
    ] {
        std::fs::write(directory.join("input.jsonl"), content).unwrap();
        let output = test(
            &directory,
            "--reads a --writes b --input input.jsonl",
            "true",
        );
        assert!(
            String::from_utf8_lossy(&output.stderr).contains(expected),
            "{content}: {output:?}"
        );
    }
}
