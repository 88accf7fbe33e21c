//! The binary opens data directories that earlier releases wrote. The scripts in `ci/tools/fixtures` made the fixtures.

mod features;
mod findings;
mod floor;
mod indexes;
mod lost;
mod markers;
mod mirror;
mod outcomes;
mod queue;
mod recovered;

use std::collections::BTreeMap;
use std::fs;
use std::io::{BufRead, BufReader};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

use bytes::Bytes;
use highwater_client::Connection;
use highwater_core::records::check_stored;
use highwater_core::wire::generated::produce_request::{PartitionProduceData, TopicProduceData};
use highwater_core::wire::generated::{MetadataRequest, ProduceRequest};
use highwater_core::wire::{Records, Request};
use serde_json::Value;

const BINARY: &str = env!("CARGO_BIN_EXE_highwater");
const TIMEOUT: Duration = Duration::from_secs(60);
const FEATURE: &str = "highwater.metadata.version";
/// The level to which the first start raises older data.
const FLOOR: i64 = 4;
const PLAINTEXT: &str = "listeners=PLAINTEXT://127.0.0.1:0\n";
/// The `cluster.id` with which some fixtures were founded. Their properties files do not have it.
const CLUSTER_ID: &str = "fixture-cluster";

/// Returns the contents of all files below `directory`, by relative path.
fn files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut found = BTreeMap::new();
    for entry in fs::read_dir(directory).unwrap().map(Result::unwrap) {
        let name = PathBuf::from(entry.file_name());
        if entry.path().is_dir() {
            let below = files(&entry.path()).into_iter();
            found.extend(below.map(|(path, content)| (name.join(path), content)));
        } else {
            found.insert(name, fs::read(entry.path()).unwrap());
        }
    }
    found
}

/// Returns the path of a directory of the test's own, which does not exist.
fn test_directory(test: &str) -> PathBuf {
    let directory = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("upgrade-{test}"));
    let _ = fs::remove_dir_all(&directory);
    directory
}

fn copy_files(fixture: &str, destination: &Path) {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures");
    for (path, content) in files(&source.join(fixture)) {
        let path = destination.join(path);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
    }
}

/// Copies a fixture to `data` in a directory of the test's own, beside a properties file. Returns that directory.
fn copy_fixture(fixture: &str, test: &str) -> PathBuf {
    let directory = test_directory(test);
    copy_files(fixture, &directory.join("data"));
    // The arrival must not hide that a fixture's old records would expire.
    let properties = "node.id=1\nlog.dirs=data\nlisteners=PLAINTEXT://127.0.0.1:0\nlog.retention.check.interval.ms=10\n\
                      log.retention.counts.arrival=false\n";
    fs::write(directory.join("server.properties"), properties).unwrap();
    directory
}

/// Copies a fixture that has its own properties file, and adds `properties` and the paths to that file. Returns the copy's directory.
fn prepare(fixture: &str, properties: &str) -> PathBuf {
    let directory = test_directory(fixture);
    copy_files(fixture, &directory);
    let (file, store) = (directory.join("server.properties"), directory.join("store"));
    let mut text = fs::read_to_string(&file).unwrap() + properties + "log.dirs=data\n";
    if store.exists() {
        text += &format!("remote.log.storage.url=file://{}\n", store.display());
    }
    fs::write(file, text).unwrap();
    directory
}

/// Returns what the release reported when it wrote the fixture.
fn read_reported(directory: &Path) -> Value {
    serde_json::from_slice(&fs::read(directory.join("reported.json")).unwrap()).unwrap()
}

/// Returns true if `now` equals `before`, apart from keys that a later release added.
fn extends(now: &Value, before: &Value) -> bool {
    match (now, before) {
        (Value::Object(now), Value::Object(before)) => before
            .iter()
            .all(|(key, before)| now.get(key).is_some_and(|now| extends(now, before))),
        (Value::Array(now), Value::Array(before)) => {
            now.len() == before.len() && now.iter().zip(before).all(|(a, b)| extends(a, b))
        }
        _ => now == before,
    }
}

/// Calls `poll` until it returns a value.
#[track_caller]
fn eventually<T>(what: &str, mut poll: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + TIMEOUT;
    loop {
        if let Some(value) = poll() {
            return value;
        }
        assert!(Instant::now() < deadline, "timed out waiting until {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

fn start_command(directory: &Path) -> Command {
    let mut command = Command::new(BINARY);
    command
        .args(["start", "--config", "server.properties"])
        .current_dir(directory);
    command
}

/// A running node. Dropping it kills it.
struct Node {
    process: Child,
    /// One for each listener. The first is plaintext.
    addresses: Vec<String>,
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Node {
    fn start(directory: &Path) -> Self {
        Self::spawn(start_command(directory), &directory.join("stderr"))
    }

    /// Runs a `start` command with its stderr in the file `log`, and waits until the node is ready.
    fn spawn(mut command: Command, log: &Path) -> Self {
        command
            .stdout(Stdio::piped())
            .stderr(fs::File::create(log).unwrap());
        let mut node = Self {
            process: command.spawn().unwrap(),
            addresses: Vec::new(),
        };
        let mut line = String::new();
        BufReader::new(node.process.stdout.as_mut().unwrap())
            .read_line(&mut line)
            .unwrap();
        let Some(addresses) = line.trim().strip_prefix("ready ") else {
            panic!(
                "the node did not start: {}",
                fs::read_to_string(log).unwrap()
            );
        };
        node.addresses = addresses.split(',').map(str::to_owned).collect();
        node
    }

    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(BINARY);
        command.args(arguments.split(' ')).args([
            "--bootstrap",
            &self.addresses[0],
            "--patience",
            "60",
        ]);
        command
    }

    /// Runs a command against the node, which may fail.
    fn output(&self, arguments: &str) -> Output {
        self.command(arguments).output().unwrap()
    }

    /// Runs a command against the node, and returns its stdout.
    fn run(&self, arguments: &str) -> String {
        let output = self.output(arguments);
        assert!(
            output.status.success(),
            "{arguments}: {}",
            String::from_utf8_lossy(&output.stderr)
        );
        String::from_utf8(output.stdout).unwrap()
    }

    fn json(&self, arguments: &str) -> Value {
        serde_json::from_str(&self.run(&format!("{arguments} --output json"))).unwrap()
    }

    /// Returns the JSON of `cluster health`, also if the cluster is not healthy.
    fn health(&self) -> Value {
        let output = self.output("cluster health --output json");
        serde_json::from_slice(&output.stdout).unwrap_or_else(|_| panic!("{output:?}"))
    }

    /// Returns the cluster's level of `highwater.metadata.version`.
    fn level(&self) -> i64 {
        let cluster = self.json("cluster");
        let mut features = cluster["features"].as_array().unwrap().iter();
        let feature = features.find(|row| row["feature"] == FEATURE).unwrap();
        feature["level"].as_i64().unwrap()
    }

    fn cluster_id(&self) -> String {
        let response = self.call(&MetadataRequest::default(), 12);
        response.cluster_id.unwrap().to_string()
    }

    fn call<R: Request>(&self, request: &R, version: i16) -> R::Response {
        highwater_io_real::process::run(async {
            let mut connection = Connection::open(&self.addresses[0], "test", TIMEOUT)
                .await
                .unwrap();
            let pending = connection.send(request, version, TIMEOUT).await.unwrap();
            pending.answer(TIMEOUT).await.unwrap()
        })
    }

    /// Produces a batch, and returns the error code and the base offset.
    fn produce(&self, topic: &str, batch: Bytes) -> (i16, i64) {
        let request = ProduceRequest {
            acks: -1,
            timeout_ms: TIMEOUT.as_millis() as i32,
            topic_data: vec![TopicProduceData {
                name: topic.into(),
                partition_data: vec![PartitionProduceData {
                    records: Some(Records::Inline(batch)),
                    ..PartitionProduceData::default()
                }],
                ..TopicProduceData::default()
            }],
            ..ProduceRequest::default()
        };
        let response = self.call(&request, 9);
        let partition = &response.responses[0].partition_responses[0];
        (partition.error_code, partition.base_offset)
    }

    /// Waits until the node has applied retention, which deletes `old_batch` from a topic with the default retention.
    fn await_retention(&self, topic: &str, old_batch: Bytes) {
        self.run(&format!("topics create {topic}"));
        assert_eq!(self.produce(topic, old_batch), (0, 0));
        let deadline = Instant::now() + TIMEOUT;
        while !self.run(&format!("consume {topic}")).is_empty() {
            assert!(Instant::now() < deadline, "retention does not run");
        }
    }
}

/// Returns the records of the fixtures, as `consume --key-separator =` prints them.
fn fixture_records() -> [String; 5] {
    let padding = "x".repeat(200);
    ["none", "gzip", "snappy", "lz4", "zstd"].map(|codec| format!("{codec}={codec} {padding}\n"))
}

/// Opens a fixture twice, because the second start reads what the first one migrated.
fn check_fixture(fixture: &str) {
    let directory = copy_fixture(fixture, fixture);
    let segment = fs::read(directory.join("data/in-log-0/00000000000000000000.log")).unwrap();
    let old_batch = check_stored(&segment.into()).unwrap().placed(0, -1);
    for start in 0..2 {
        let node = Node::start(&directory);
        match fixture {
            "format-0" => assert!(node.level() >= FLOOR),
            "format-5" => assert_eq!(node.level(), 5),
            _ => assert_eq!(node.level(), FLOOR),
        }
        node.await_retention(&format!("control-{start}"), old_batch.clone());

        let records = fixture_records();
        assert_eq!(
            node.run("consume in-snapshot --key-separator ="),
            records.concat()
        );
        // The producer's state survived: its batch is recognised as a duplicate.
        assert_eq!(node.produce("in-log", old_batch.clone()), (0, 0));
        assert_eq!(node.run("consume in-log --key-separator ="), records[0]);

        let lag = node.json("groups lag g");
        let offsets = lag
            .as_array()
            .unwrap()
            .iter()
            .map(|row| format!("{} {}", row["topic"], row["committed"]));
        assert_eq!(
            Vec::from_iter(offsets),
            [r#""in-log" 1"#, r#""in-snapshot" 3"#],
            "{lag}"
        );
        assert!(node.run("configs show topic in-snapshot").contains("54321"));
        assert!(
            node.run("configs show topic in-log")
                .contains("3155760000000")
        );

        let log = fs::read_to_string(directory.join("stderr")).unwrap();
        for event in ["topic_migrated", "retention_enforced"] {
            let is_migration = fixture == "format-0" && start == 0;
            assert_eq!(log.contains(event), is_migration, "{log}");
        }
    }
    let format = fs::read_to_string(directory.join("data/highwater.format"));
    assert_eq!(format.unwrap(), "format=4\n");
}

#[test]
fn format_0_of_release_de8bfa8_is_migrated() {
    check_fixture("format-0");
}

#[test]
fn format_1_of_release_5cb0c9f_opens() {
    check_fixture("format-1");
}

#[test]
fn format_2_opens() {
    check_fixture("format-2");
}

#[test]
fn format_3_opens() {
    check_fixture("format-3");
}

#[test]
fn cluster_reports_an_upgrade_until_the_level_is_raised() {
    let node = Node::start(&copy_fixture("format-3", "unfinished"));
    assert_eq!(node.level(), FLOOR);
    assert_eq!(node.json("cluster")["is_upgrade_unfinished"], true);
    let text = node.run("cluster");
    assert!(text.contains("run `highwater cluster upgrade`"), "{text}");
    node.run("cluster upgrade");
    assert_eq!(node.json("cluster")["is_upgrade_unfinished"], false);
    assert!(!node.run("cluster").contains("upgrade"));
}

#[test]
fn the_upgrade_to_level_6_lists_the_topics_with_too_few_replicas_once() {
    let node = Node::start(&copy_fixture("format-5", "short-topics"));
    for (flags, action, level) in [
        (" --dry-run --keep-replicas", Some("keep"), 5),
        ("", Some("add when brokers join"), 6),
        ("", None, 6),
    ] {
        let output = node.json(&format!("cluster upgrade{flags}"));
        let first = &output["topics_with_too_few_replicas"][0];
        assert_eq!((first["action"].as_str(), node.level()), (action, level));
    }
}

#[test]
fn format_4_opens() {
    check_fixture("format-4");
}

/// This directory is at level 5, but records format 4, because it has no index file yet. `indexes` has directories that do.
#[test]
fn format_5_opens() {
    check_fixture("format-5");
}

fn check_journal(fixture: &str) {
    let directory = copy_fixture(fixture, fixture);
    let segment = fs::read(directory.join("data/journaled-0/00000000000000000000.log")).unwrap();
    let first = check_stored(&segment.clone().into()).unwrap();
    assert_eq!(first.len() as usize, segment.len(), "has only one batch");
    assert_eq!(
        Node::start(&directory).run("consume journaled --key-separator ="),
        fixture_records().concat()
    );
}

#[test]
fn records_that_only_a_journal_of_format_2_has_are_recovered() {
    check_journal("journal-2");
}

#[test]
fn records_that_only_a_journal_of_format_3_has_are_recovered() {
    check_journal("journal-3");
}

#[test]
fn records_that_only_a_journal_of_format_4_has_are_recovered() {
    check_journal("journal-4");
}

#[test]
fn records_that_only_a_journal_of_format_5_has_are_recovered() {
    check_journal("journal-5");
}

#[test]
fn a_newer_format_is_refused_untouched() {
    let directory = copy_fixture("format-1", "newer");
    fs::write(directory.join("data/highwater.format"), "format=99\n").unwrap();
    let before = files(&directory);
    let output = start_command(&directory).output().unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && stderr.contains("data format 99"),
        "{stderr}"
    );
    assert!(files(&directory) == before, "files were changed");
}
