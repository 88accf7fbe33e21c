//! The guards and limits of `highwater console`, over HTTP. `ci/lane console` tests its pages in a browser.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::process::Command;

use highwater_client::{Config, Member};
use highwater_io_real::process;
use serde_json::{Value, json};

use crate::node::{BINARY, Node, Running, column, numbers};

struct Console {
    _process: Running,
    address: String,
}

const JSON: &str = "Content-Type: application/json\r\n";

impl Console {
    fn start(node: &Node, options: &[&str]) -> Self {
        let words = ["console", "-b", &node.address, "--listen", "127.0.0.1:0"];
        let process = Running::spawn(Command::new(BINARY).args(words).args(options));
        Self {
            address: process.read_line().replace("console http://", ""),
            _process: process,
        }
    }

    /// Sends `request`, which is a method and a target, and returns the status code, the head and the body.
    fn send(&self, request: &str, headers: &str, body: &str) -> (u16, String, String) {
        let mut stream = TcpStream::connect(&self.address).unwrap();
        let host = match headers.contains("Host:") {
            true => String::new(),
            false => format!("Host: {}\r\n", self.address),
        };
        let length = body.len();
        write!(
            stream,
            "{request} HTTP/1.1\r\n{host}{headers}Content-Length: {length}\r\n\r\n{body}"
        )
        .unwrap();
        let mut response = String::new();
        stream.read_to_string(&mut response).unwrap();
        let (head, body) = response.split_once("\r\n\r\n").unwrap();
        (
            head[9..12].parse().unwrap(),
            head.to_lowercase(),
            body.to_owned(),
        )
    }

    fn get(&self, target: &str) -> Value {
        serde_json::from_str(&self.send(&format!("GET /api/{target}"), "", "").2).unwrap()
    }

    fn post(&self, route: &str, params: &Value) -> (u16, Value) {
        let (status, _, body) = self.send(&format!("POST /api/{route}"), JSON, &params.to_string());
        (status, serde_json::from_str(&body).unwrap())
    }
}

#[test]
fn requests_of_other_sites_and_bad_input_are_rejected() {
    let node = Node::start("console-guards");
    node.pipe("produce t", "a\n");
    let console = Console::start(&node, &["--allow-host", "console.test"]);
    let (create, records) = ("POST /api/create-topic", "POST /api/records");
    let origin = |origin: &str| format!("{JSON}Origin: {origin}\r\n");
    let own = origin(&format!("http://{}", console.address));
    let (long_head, long_body) = (
        format!("Cookie: {}\r\n", "x".repeat(40_000)),
        " ".repeat((1 << 20) + 1),
    );
    for (request, headers, body, status, message) in [
        ("GET /", "Host: console.test:443\r\n", "", 200, "<title>"),
        ("GET /", "Host: page.test\r\n", "", 403, "--allow-host"),
        (
            "GET /",
            "Host: localhost\r\nHost: page.test\r\n",
            "",
            403,
            "Host",
        ),
        (
            "GET /topics",
            "Sec-Fetch-Site: cross-site\r\n",
            "",
            200,
            "<title>",
        ),
        (
            "GET /api/topics",
            "Sec-Fetch-Site: same-site\r\n",
            "",
            403,
            "another site",
        ),
        (
            create,
            &origin("http://page.test"),
            r#"{"name":"u"}"#,
            403,
            "Origin",
        ),
        (
            create,
            &origin("http://127.0.0.1:1"),
            r#"{"name":"u"}"#,
            403,
            "Origin",
        ),
        (create, &origin("null"), r#"{"name":"u"}"#, 403, "Origin"),
        (
            create,
            "Content-Type: text/plain\r\n",
            r#"{"name":"u"}"#,
            403,
            "application/json",
        ),
        ("GET /api/create-topic?name=u", "", "", 405, "needs POST"),
        (
            create,
            &own,
            r#"{"name":"u","bootstrap":"127.0.0.1:1"}"#,
            400,
            "unknown parameter",
        ),
        (
            create,
            JSON,
            r#"{"name":"u","partitions":1}"#,
            400,
            "object of strings",
        ),
        (create, JSON, &long_body, 413, "1 MiB"),
        ("GET /", &long_head, "", 431, "32 KiB"),
        ("GET /assets/../Cargo.toml", "", "", 404, "<title>"),
        ("GET /api/topic?name=%ff", "", "", 400, "UTF-8"),
        ("GET /api/topic?name=u", "", "", 422, "UNKNOWN_TOPIC"),
        ("GET /api/topics?page=x", "", "", 400, "'page'"),
        (
            "GET /api/record?topic=t&partition=0&offset=9223372036854775807",
            "",
            "",
            404,
            "no record",
        ),
        (
            records,
            JSON,
            r#"{"topic":"t","partition":"7"}"#,
            422,
            "no partition 7",
        ),
        (
            records,
            JSON,
            r#"{"topic":"t","budget":"1GiB"}"#,
            400,
            "256 MiB",
        ),
        (
            records,
            JSON,
            r#"{"topic":"t","cursor":"0"}"#,
            400,
            "cursor",
        ),
        (
            records,
            JSON,
            r#"{"topic":"t","from":"soon"}"#,
            400,
            "an offset",
        ),
        (
            records,
            &own,
            r#"{"topic":"t","cursor":"0:-9223372036854775808"}"#,
            200,
            r#""offset":"0""#,
        ),
        (
            "POST /api/reset-offsets",
            JSON,
            r#"{"name":"g","confirm":"yes"}"#,
            400,
            "preview",
        ),
    ] {
        let (actual, head, text) = console.send(request, headers, body);
        assert!(
            actual == status && text.contains(message),
            "{request}: {actual} {text}"
        );
        assert!(
            head.contains("content-security-policy: default-src 'none'")
                && !head.contains("access-control"),
            "{head}"
        );
    }
    assert_eq!(node.json("topics list").as_array().unwrap().len(), 1);
}

#[test]
fn a_read_only_console_rejects_every_action() {
    let node = Node::start("console-read-only");
    node.pipe("produce t", "a\n");
    let console = Console::start(&node, &["--read-only"]);
    for route in [
        "create-topic",
        "delete-topic",
        "change-config",
        "produce",
        "reset-offsets",
        "redrive",
        "delete-group",
        "produce-again",
        "create-queue",
        "purge-queue",
        "delete-queue",
        "fault",
    ] {
        let rejection = (403, json!({"error": "the console is read-only"}));
        assert_eq!(
            console.post(route, &json!({"name": "t"})),
            rejection,
            "{route}"
        );
    }
    assert_eq!(
        console.post("records", &json!({"topic": "t"})).1["records"][0]["value"],
        "a"
    );
}

#[test]
fn an_address_other_than_loopback_needs_a_login_or_a_flag() {
    // The address is bound, but nothing ever listens on it.
    let words = ["console", "--listen", "0.0.0.0:0"];
    let output = Command::new(BINARY).args(words).output().unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(String::from_utf8_lossy(&output.stderr).contains("--no-login"));
}

#[test]
fn passwords_over_plain_http_need_loopback_or_consent() {
    let config = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("console-sasl.properties");
    std::fs::write(
        &config,
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=SCRAM-SHA-256\n",
    )
    .unwrap();
    let run = |words: &str| {
        let output = Command::new(BINARY)
            .args(words.split(' '))
            .arg(&config)
            .output()
            .unwrap();
        (
            output.status.success(),
            String::from_utf8(output.stderr).unwrap(),
        )
    };
    let (has_started, why) = run("console --listen 0.0.0.0:0 --command-config");
    assert!(!has_started && why.contains("--allow-plain-http"), "{why}");
    let node = "start --check --override listeners=SASL_PLAINTEXT://127.0.0.1:0 --override sasl.enabled.mechanisms=SCRAM-SHA-256";
    for (options, is_valid) in [
        ("127.0.0.1:0", true),
        ("0.0.0.0:0", false),
        ("0.0.0.0:0 --console-allow-plain-http", true),
    ] {
        let (is_accepted, why) = run(&format!("{node} --console {options} --console-config"));
        assert!(
            is_accepted == is_valid && why.contains("--console-allow-plain-http") != is_valid,
            "{options}: {why}"
        );
    }
}

#[test]
fn a_purge_spares_other_groups_unless_it_is_forced() {
    let node = Node::start("console-purge-spares");
    node.ok("queues create jobs");
    node.pipe("produce jobs", numbers(5));
    node.ok("consume jobs -g audit -n 2");
    let console = Console::start(&node, &[]);
    for (force, left) in [("false", "2\n3\n4\n"), ("true", "")] {
        let mut params = json!({"name": "jobs", "force": force});
        params["confirm"] = console.post("purge-queue", &params).1["confirm"].take();
        assert_eq!(console.post("purge-queue", &params).0, 200);
        assert_eq!(node.ok("consume jobs"), left);
    }
}

#[test]
fn a_nodes_console_needs_the_protocol_of_the_first_listener() {
    let words = ["start", "--check", "--console", "127.0.0.1:0"];
    let sasl = [
        "listeners=SASL_PLAINTEXT://127.0.0.1:0",
        "sasl.enabled.mechanisms=SCRAM-SHA-256",
    ];
    let mut command = Command::new(BINARY);
    assert!(command.args(words).output().unwrap().status.success());
    let output = command
        .args(sasl.iter().flat_map(|pair| ["--override", pair]))
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(
        !output.status.success() && stderr.contains("--console-config"),
        "{stderr}"
    );
}

#[test]
fn an_assigned_partition_without_a_commit_counts_as_lag() {
    let node = Node::start("uncommitted");
    node.ok("topics create t -p 3");
    for partition in 0..2 {
        node.pipe(&format!("produce t -p {partition}"), numbers(10));
    }
    node.ok("topics delete-records t --before 3 -p 1");
    process::run(async {
        let (client, mut member) = (
            &mut Config::new(&node.address).client().unwrap(),
            Member::new("g", "t"),
        );
        member.join(client).await.unwrap();
        assert!(member.commit(client, &[(0, 10)].into()).await.unwrap());
    });
    let rows = node.json("groups lag g");
    assert_eq!(column(&rows, "lag"), json!([0, 7, 0]));
    assert_eq!(
        column(&rows, "lag_bound"),
        json!(["exact", "at_most", "exact"])
    );
    assert!(node.ok("groups describe g").contains("total lag at most 7"));
    let console = Console::start(&node, &[]);
    for (shown, lag) in [
        (&console.get("group?name=g"), "total_lag"),
        (&console.get("groups")["rows"][0], "lag"),
        (&console.get("topics")["rows"][0], "max_lag"),
    ] {
        assert_eq!([&shown[lag], &shown["lag_bound"]], ["7", "at_most"]);
        assert!(shown["trend"].is_null(), "{shown}");
    }
}

#[test]
fn previews_name_their_effects() {
    let node = Node::start("console-previews");
    node.ok("queues create jobs -p 2");
    node.ok("queues redrive jobs");
    let console = Console::start(&node, &[]);
    let named = |name| json!({"name": name});
    let unset =
        |name, config| json!({"kind": "topic", "name": name, "config": config, "unset": "true"});
    let tombstone = json!({"topic": "jobs", "record": r#"{"key":"k","value":null}"#});
    for (route, params, status, expected) in [
        ("delete-topic", named("jobs"), 200, "all jobs of queue jobs"),
        ("delete-topic", named("dlq.jobs"), 200, "stay pending"),
        (
            "delete-group",
            named("jobs"),
            200,
            "every finished job again",
        ),
        (
            "delete-group",
            named("jobs.highwater-redrive"),
            200,
            "sends them all again",
        ),
        ("delete-queue", named("jobs"), 200, "topics: dlq.jobs, jobs"),
        (
            "delete-queue",
            json!({"name": "jobs", "confirm": "jobs"}),
            409,
            "out of date",
        ),
        (
            "create-queue",
            json!({"name": "q", "backoff": "5"}),
            400,
            "with a unit",
        ),
        (
            "change-config",
            unset("jobs", "retention.ms"),
            200,
            r#""after":"604800000""#,
        ),
        (
            "change-config",
            unset("__consumer_offsets", "cleanup.policy"),
            400,
            "compacted only",
        ),
        ("produce", tombstone, 200, "deletes nothing if"),
    ] {
        let (actual, response) = console.post(route, &params);
        assert!(
            actual == status && response.to_string().contains(expected),
            "{route}: {actual} {response}"
        );
    }
    assert!(
        node.ok("configs unset topic jobs retention.ms")
            .contains("is now 604800000")
    );
    let harmful = "configs append topic __consumer_offsets cleanup.policy=delete";
    node.fails(harmful, "", "--force");
}

#[test]
fn paging_backwards_returns_each_record_once_and_newest_first() {
    let node = Node::start("console-backwards");
    node.ok("topics create t -p 2 -c max.message.bytes=400 -c retention.ms=-1");
    // The timestamps of the partitions overlap, and are not in order.
    let lines = (0..240).map(|n| {
        json!({"value": format!("Value {n}"), "partition": n % 2, "timestamp": 1000 + n - n % 3 * 7}).to_string()
    });
    node.pipe("produce t -i json", Vec::from_iter(lines).join("\n"));
    node.fails(
        "produce t -k : --transactional-id x",
        "k:aborted\n".repeat(60) + "bad",
        "aborted",
    );
    node.wait_for("transactions list --state completeabort", "CompleteAbort");
    let console = Console::start(&node, &[]);
    for (search, budget) in [("", ""), ("", "500"), ("value 1", ""), ("value 1", "1")] {
        let mut params = json!({"topic": "t", "search": search, "budget": budget});
        let mut seen = Vec::<usize>::new();
        loop {
            let page = console.post("older-records", &params).1;
            for record in page["records"].as_array().unwrap().iter().rev() {
                seen.push(record["value"].as_str().unwrap()[6..].parse().unwrap());
            }
            if page["offsets_left"] == "0" {
                break;
            }
            assert_ne!(params["cursor"], page["cursor"]);
            params["cursor"] = page["cursor"].clone();
        }
        let mut expected = Vec::from_iter(
            (0..240)
                .rev()
                .filter(|n| format!("value {n}").contains(search)),
        );
        seen.sort_by_key(|n| n % 2);
        expected.sort_by_key(|n| n % 2);
        assert_eq!(seen, expected, "{params}");
    }
}
