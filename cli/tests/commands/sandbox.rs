//! `highwater sandbox` and its HTTP API.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::Command;
use std::time::{Duration, Instant};

use serde_json::{Value, json};

use crate::node::{BINARY, Running, TIMEOUT};

struct Sandbox {
    process: Running,
    api: String,
    directory: PathBuf,
}

impl Sandbox {
    fn start(words: &str) -> Self {
        let process = Running::spawn(
            Command::new(BINARY)
                .args(["sandbox", "-o", "json"])
                .args(words.split(' ')),
        );
        let printed: Value = serde_json::from_str(&process.read_line()).unwrap();
        Self {
            process,
            api: printed["api"].as_str().unwrap().replace("http://", ""),
            directory: printed["directory"].as_str().unwrap().into(),
        }
    }

    /// Sends `request`, which is a method and a target, and returns the status code and the body.
    fn send(&self, request: &str, headers: &str) -> (u16, Value) {
        let mut stream = TcpStream::connect(&self.api).unwrap();
        write!(
            stream,
            "{request} HTTP/1.1\r\nHost: {}\r\n{headers}\r\n",
            self.api
        )
        .unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        (
            head[9..12].parse().unwrap(),
            serde_json::from_str(body).unwrap(),
        )
    }

    #[track_caller]
    fn ok(&self, request: &str) -> Value {
        let (status, body) = self.send(request, "");
        assert_eq!(status, 200, "{request}: {body}");
        body
    }
}

#[test]
fn the_api_injects_faults() {
    let sandbox = Sandbox::start("--topic orders:2");
    for (get, post, query) in [
        ("leader", "move-leader", "topic=orders&partition=1"),
        ("coordinator", "move-coordinator", "group=a+group"),
        ("coordinator", "move-coordinator", "transactional-id=id"),
    ] {
        let old = sandbox.ok(&format!("GET /{get}?{query}"));
        assert_ne!(sandbox.ok(&format!("POST /{post}?{query}")), old);
    }
    for fault in [
        "kill?node=1",
        "partition?nodes=1,2",
        "isolate?node=2",
        "delay?node=3&ms=20",
        "drop-response?api=end-txn",
    ] {
        sandbox.ok(&format!("POST /{fault}"));
    }
    let status = sandbox.ok("GET /status");
    assert_eq!(status["nodes"][0]["running"], false);
    assert_eq!(status["nodes"][1]["isolated"], true);
    assert_eq!(status["nodes"][2]["delay_ms"], 20);
    assert_eq!(status["network_partitions"], json!([[1, 2]]));
    assert_eq!(status["pending_drops"], json!(["end-txn"]));
    for step in [
        "heal",
        "restart?node=1",
        "wait-until-stable",
        "create-topic?topic=new&partitions=1",
    ] {
        sandbox.ok(&format!("POST /{step}"));
    }
    assert_eq!(
        sandbox.ok("GET /status")["topics"]["new"][0]["isr"]
            .as_array()
            .unwrap()
            .len(),
        3
    );
}

#[test]
fn the_api_rejects_bad_requests() {
    let sandbox = Sandbox::start("--nodes 1");
    let long = format!("Cookie: {}\r\n", "x".repeat(20_000));
    for (request, headers, status, message) in [
        (
            "POST /kill?node=1",
            "Origin: http://page.test\r\n",
            403,
            "Origin",
        ),
        ("POST /kill?node=1", "Host: page.test\r\n", 403, "Host"),
        ("POST /kill?node=1", &long, 431, "8 KiB"),
        ("GET /kill?node=1", "", 405, "needs POST"),
        ("POST /crash", "", 404, "POST /kill"),
        ("POST /kill", "", 400, "'node' is missing"),
        ("POST /kill?node=one", "", 400, "not a valid number"),
        ("POST /kill?node=1&node=1", "", 400, "repeated"),
        ("POST /kill?node=2", "", 400, "unknown node 2"),
        (
            "POST /drop-response?api=fetch",
            "",
            400,
            "use one of produce",
        ),
        ("POST /restart?node=1", "", 409, "is running"),
    ] {
        let (actual, body) = sandbox.send(request, headers);
        assert_eq!(actual, status, "{request}: {body}");
        assert!(
            body["error"].as_str().unwrap().contains(message),
            "{request}: {body}"
        );
    }
    assert_eq!(sandbox.ok("GET /status")["nodes"][0]["running"], true);
}

#[test]
fn the_data_is_removed_however_the_process_ends() {
    for signal in ["INT", "TERM", "KILL"] {
        let mut sandbox = Sandbox::start("--nodes 1 --faults delay --seed 1");
        assert!(sandbox.directory.exists());
        let kill = format!("kill -{signal} {}", sandbox.process.child.id());
        assert!(
            Command::new("sh")
                .args(["-c", &kill])
                .status()
                .unwrap()
                .success()
        );
        assert_eq!(
            sandbox.process.child.wait().unwrap().success(),
            signal != "KILL"
        );
        let deadline = Instant::now() + TIMEOUT;
        // After SIGKILL another process removes it.
        while sandbox.directory.exists() {
            assert!(Instant::now() < deadline, "SIG{signal} left the directory");
            std::thread::sleep(Duration::from_millis(5));
        }
    }
}

#[test]
fn the_api_starts_and_stops_a_schedule() {
    let sandbox = Sandbox::start("--nodes 1");
    assert_eq!(
        sandbox.send("POST /start-schedule?faults=partition", "").0,
        400
    );
    assert_eq!(
        sandbox.ok("POST /start-schedule?faults=isolate&seed=7&interval-ms=5"),
        json!({"seed": 7})
    );
    assert_eq!(sandbox.send("POST /start-schedule", "").0, 409);
    let is_isolated = || sandbox.ok("GET /status")["nodes"][0]["isolated"] == true;
    let deadline = Instant::now() + TIMEOUT;
    while !is_isolated() {
        assert!(Instant::now() < deadline, "the schedule injects nothing");
    }
    assert!(sandbox.ok("POST /stop-schedule")["steps"].as_u64() >= Some(2));
    assert!(!is_isolated());
    assert_eq!(sandbox.ok("POST /stop-schedule"), json!({"steps": 0}));
}

#[test]
fn a_command_runs_beside_the_sandbox_and_decides_the_exit_code() {
    let script = r#""$0" topics list -b "$KAFKA_BOOTSTRAP_SERVERS" && [ {api} = "$HIGHWATER_API" ] && exit 7"#;
    let words = [
        "sandbox",
        "--nodes=1",
        "--topic=orders",
        "--",
        "sh",
        "-c",
        script,
        BINARY,
    ];
    let output = Command::new(BINARY).args(words).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(7), "{output:?}");
    assert!(
        text.contains("orders") && !text.contains("bootstrap"),
        "{text}"
    );
}
