//! Share groups: `consume --share`, `groups` and `groups redrive`.

use std::time::Instant;

use highwater_client::{AcknowledgeType, Config, KafkaShareConsumer, ShareRecord};
use highwater_io_real::process;
use serde_json::{Value, json};

use crate::node::{Node, TIMEOUT, column, numbers};

/// Creates the topic `jobs`, and the share group `workers` at its start.
fn queue(test: &str, configs: &str) -> Node {
    let node = Node::start(test);
    node.ok("topics create jobs");
    node.ok("topics create dlq.jobs --config errors.deadletterqueue.group.enable=true");
    node.ok(&format!(
        "configs set group workers share.auto.offset.reset=earliest errors.deadletterqueue.topic.name=dlq.jobs{configs}"
    ));
    node
}

fn subscribe(node: &Node) -> KafkaShareConsumer {
    KafkaShareConsumer::subscribe(&Config::new(&node.address), "workers", &["jobs"]).unwrap()
}

async fn take(consumer: &mut KafkaShareConsumer, count: usize) -> Vec<ShareRecord> {
    let mut records = Vec::new();
    while records.len() < count {
        consumer.set_max_poll_records(count - records.len());
        let polled = consumer.poll(TIMEOUT).await.unwrap();
        assert!(!polled.is_empty(), "only {} records", records.len());
        records.extend(polled);
    }
    records
}

/// Rejects the next records, and waits until their dead letters are written.
fn reject(node: &Node, count: usize) {
    process::run(async {
        let mut consumer = subscribe(node);
        for record in take(&mut consumer, count).await {
            consumer.acknowledge(&record, AcknowledgeType::Reject);
        }
        consumer.close().await.unwrap();
    });
    let deadline = Instant::now() + TIMEOUT;
    while node.json("groups describe workers")["total_lag"] != 0
        || partition(node)["pending_dead_letters"] != 0
    {
        assert!(Instant::now() < deadline, "dead letters are still pending");
    }
}

fn partition(node: &Node) -> Value {
    node.json("groups describe workers")["offsets"][0].clone()
}

fn records(node: &Node, words: &str) -> Value {
    let lines = node.ok(&format!("consume {words} -o json"));
    let parse = |line| serde_json::from_str::<Value>(line).unwrap();
    lines.lines().map(parse).collect()
}

#[test]
fn a_share_consumer_acquires_only_what_it_prints() {
    let node = queue("share", "");
    node.pipe("produce jobs", numbers(10));
    assert_eq!(node.ok("consume jobs --share workers -n 3"), numbers(3));
    let rest = records(&node, "jobs --share workers");
    assert_eq!(column(&rest, "offset"), json!([3, 4, 5, 6, 7, 8, 9]));
    assert_eq!(column(&rest, "delivery_count"), json!(vec![1; 7]));
    node.pipe("produce copy --input json", rest[0].to_string());
    assert_eq!(column(&node.json("groups list"), "type"), json!(["share"]));

    node.ok("groups reset workers --all-topics --shift-by -2");
    assert_eq!(column(&node.json("groups lag workers"), "lag"), json!([2]));
    assert_eq!(node.ok("consume jobs --share workers -n 2"), "8\n9\n");
    node.fails("groups delete-offsets workers -t jobs -p 0", "", "whole");
    node.ok("groups delete-offsets workers -t jobs");
    assert_eq!(node.json("groups lag workers"), json!([]));
    node.ok("groups delete workers");
    node.fails("groups describe workers", "", "GROUP_ID_NOT_FOUND");

    node.ok("groups reset late --share -t jobs --to 9");
    assert_eq!(node.ok("consume jobs --share late -n 1"), "9\n");
}

#[test]
fn describe_counts_what_the_members_did() {
    let node = queue("share-describe", "");
    let old = r#"{"value":"x","timestamp":"1h"}"#;
    node.pipe("produce jobs --input json", [old; 5].join("\n"));
    process::run(async {
        let mut consumer = subscribe(&node);
        let first = take(&mut consumer, 3).await;
        consumer.acknowledge(&first[0], AcknowledgeType::Accept);
        consumer.acknowledge(&first[1], AcknowledgeType::Release);
        consumer.acknowledge(&first[2], AcknowledgeType::Renew);
        let again = take(&mut consumer, 1).await.remove(0);
        assert_eq!((again.record.offset, again.delivery_count), (1, 2));

        let row = partition(&node);
        let counts = ["start_offset", "backlog", "in_flight", "redeliveries"];
        assert_eq!(counts.map(|key| row[key].clone()), [1, 4, 2, 1]);
        assert!(row["oldest_age_ms"].as_i64() >= Some(3_600_000), "{row}");
        node.fails("groups reset workers -t jobs --to 0", "", "NON_EMPTY");

        consumer.acknowledge(&first[0], AcknowledgeType::Accept);
        assert_eq!(consumer.commit().await.unwrap_err().code(), Some(121));
        consumer.close().await.unwrap();
    });
    assert_eq!(partition(&node)["in_flight"], 0);
}

#[test]
fn dead_letters_are_sent_back_once() {
    let job = r#"{"key":"k","value":"v","headers":{"trace":"7"}}"#;
    for copy in [true, false] {
        let configs = format!(" errors.deadletterqueue.copy.record.enable={copy}");
        let node = queue(&format!("redrive-{copy}"), &configs);
        node.pipe("produce jobs --input json", [job; 2].join("\n"));
        reject(&node, 2);
        let letter = records(&node, "dlq.jobs")[0].to_string();
        let foreign = letter.replace("workers", "others");
        node.pipe("produce dlq.jobs --input json", letter + "\n" + &foreign);

        assert_eq!(node.json("groups redrive workers --dry-run")["sent"], 2);
        let report = node.json("groups redrive workers");
        assert_eq!([&report["sent"], &report["duplicates"]], [2, 1]);
        assert_eq!(node.json("groups redrive workers")["sent"], 0);
        let all = records(&node, "jobs");
        for field in ["key", "value", "headers"] {
            assert_eq!(column(&all, field), json!(vec![&all[0][field]; 4]));
        }
    }
}

#[test]
fn redrive_stops_at_a_dead_letter_that_it_cannot_send() {
    let node = queue("redrive-failed", "");
    node.fails("groups redrive typo", "", "--dead-letter-topic");
    node.pipe("produce jobs", numbers(3));
    reject(&node, 3);
    node.ok("topics delete-records jobs --before 1");
    for _ in 0..2 {
        node.fails("groups redrive workers", "", "no longer in the log");
    }
    assert_eq!(node.ok("consume jobs --from 3"), "");
    let report = node.json("groups redrive workers --skip-failed");
    assert_eq!(column(&report["failed"], "offset"), json!([0]));
    assert_eq!(node.json("groups redrive workers")["sent"], 0);
    assert_eq!(node.ok("consume jobs --from 3"), "1\n2\n");
}

#[test]
fn redrive_trusts_neither_a_topics_name_nor_a_dead_letters_headers() {
    let node = queue("redrive-identity", "");
    node.pipe("produce jobs", "failed\n");
    reject(&node, 1);
    let forged = records(&node, "dlq.jobs")[0]
        .to_string()
        .replace(r#""jobs""#, r#""payments""#);
    node.pipe("produce dlq.jobs --input json", forged);
    node.ok("topics delete jobs");
    for topic in ["jobs", "payments"] {
        node.pipe(&format!("produce {topic}"), "unrelated\n");
    }
    let report = node.json("groups redrive workers --allow-topic jobs --skip-failed");
    let reasons = column(&report["failed"], "reason").to_string();
    assert!(
        reasons.contains("created again") && reasons.contains("--allow-topic"),
        "{report}"
    );
    assert_eq!(report["sent"], 0);
}

#[test]
fn a_queue_is_inspected_and_purged_while_a_worker_holds_a_job() {
    let node = Node::start("queue");
    node.ok("topics create taken");
    node.fails("queues create taken", "", "not part of a queue");
    node.fails("queues purge taken", "", "no queue");
    node.ok("queues create jobs --backoff 1h");
    node.fails("queues create jobs", "", "already exists");
    node.pipe("produce jobs", numbers(5));
    assert_eq!(column(&node.json("queues list"), "backlog"), json!([5]));
    process::run(async {
        let subscribe = || {
            KafkaShareConsumer::subscribe(&Config::new(&node.address), "jobs", &["jobs"]).unwrap()
        };
        let (mut busy, mut free) = (subscribe(), subscribe());
        let held = busy.poll(TIMEOUT).await.unwrap();
        assert_eq!(held.len(), 1);
        for kind in [AcknowledgeType::Accept, AcknowledgeType::Release] {
            let job = free.poll(TIMEOUT).await.unwrap().remove(0);
            free.acknowledge(&job, kind);
            free.commit().await.unwrap();
        }
        let jobs = node.json("queues peek jobs -n 3");
        assert_eq!(column(&jobs, "value"), json!(["0", "2", "3"]));
        assert_eq!(
            column(&jobs, "state"),
            json!(["in-flight", "delayed", "waiting"])
        );
        assert_eq!(node.json("queues purge jobs --finished")["records"], 0);
        assert_eq!(node.json("queues purge jobs")["waiting_jobs"], 3);
        busy.acknowledge(&held[0], AcknowledgeType::Accept);
        busy.commit().await.unwrap();
        assert_eq!(node.json("queues describe jobs")["total_lag"], 0);
        busy.close().await.unwrap();
        free.close().await.unwrap();
    });
    node.pipe("produce jobs", numbers(2));
    node.ok("queues purge jobs");
    assert_eq!(column(&node.json("queues list"), "backlog"), json!([0]));
}

#[test]
fn a_failed_creation_does_not_make_another_topic_a_queue() {
    let node = Node::start("queue-creation");
    node.fails("queues create jobs --replicas 3", "", "replica");
    assert_eq!(node.json("topics list"), json!([]));
    assert_eq!(node.json("configs show group jobs"), json!([]));
    // What a creation leaves if it is interrupted after its first step.
    node.ok("configs set group jobs errors.deadletterqueue.topic.name=dlq.jobs share.queue.job.timeout.ms=1h");
    node.pipe("produce jobs", numbers(1));
    node.fails("queues purge jobs", "", "no queue");
    node.fails("queues create jobs", "", "without retention.ms=-1");
    node.ok("configs set topic jobs retention.ms=-1");
    node.ok("queues create jobs");
    node.ok("topics add-partitions jobs 1");
    node.pipe("produce jobs --partition 1", numbers(2));
    assert_eq!(column(&node.json("queues list"), "backlog"), json!([3]));
}

#[test]
fn an_option_of_a_queue_is_applied_or_refused() {
    let node = Node::start("queue-options");
    for timeout in ["0s", "14s"] {
        node.fails(
            &format!("queues create jobs --job-timeout {timeout}"),
            "",
            "the job timeout",
        );
    }
    node.ok("queues create jobs --job-timeout 15s --backoff 1h");
    let configs = node.json("configs show group jobs");
    let limit =
        json!({"config": "share.retry.backoff.max.ms", "source": "group", "value": "3600000"});
    assert!(configs.as_array().unwrap().contains(&limit), "{configs}");
    node.pipe("produce jobs --input raw", b"\xff");
    assert!(node.ok("queues peek jobs").contains("base64:/w=="));

    node.ok("groups delete jobs");
    node.fails("queues create jobs -p 3", "", "exists with 1 partitions");
    node.fails("queues delete jobs", "", "no queue");
}

#[test]
fn a_deleted_queue_leaves_nothing_behind() {
    let node = Node::start("queue-delete");
    node.ok("queues create jobs --prefetch 3");
    node.pipe("produce jobs", numbers(3));
    process::run(async {
        let mut worker =
            KafkaShareConsumer::subscribe(&Config::new(&node.address), "jobs", &["jobs"]).unwrap();
        let jobs = take(&mut worker, 3).await;
        worker.acknowledge(&jobs[1], AcknowledgeType::Accept);
        worker.acknowledge(&jobs[2], AcknowledgeType::Reject);
        worker.commit().await.unwrap();
        node.wait_for("queues list -o json", r#""dead_letters":1"#);
        node.fails("queues delete jobs", "", "has workers");
        worker.close().await.unwrap();
    });
    let preview = node.ok("groups reset jobs --all-topics --to 0 --dry-run");
    assert!(
        preview.contains("skip 0 records, and read 2 again"),
        "{preview}"
    );
    assert_eq!(
        node.json("queues delete jobs --dry-run")["waiting_dead_letters"],
        1
    );
    node.ok("queues redrive jobs");
    let listed = &node.json("queues list")[0];
    assert_eq!(
        [&listed["dead_letters"], &listed["waiting_dead_letters"]],
        [1, 0]
    );

    node.ok("queues create other");
    node.ok("configs set group other errors.deadletterqueue.topic.name=dlq.jobs");
    assert_eq!(
        node.json("queues delete jobs --dry-run")["topics"],
        json!(["jobs"])
    );
    // This is how an interrupted deletion leaves a queue.
    node.ok("topics delete dlq.other other");
    node.ok("queues delete other");
    assert_eq!(node.json("queues delete jobs")["unfinished_jobs"], 2);
    for words in ["topics list", "groups list", "configs show group jobs"] {
        assert_eq!(node.json(words), json!([]), "{words}");
    }
}

#[test]
fn the_preview_of_a_deletion_names_other_readers() {
    let node = Node::start("queue-readers");
    node.ok("queues create jobs -p 1");
    node.pipe("produce jobs", numbers(3));
    node.ok("groups reset audit -t jobs --to 1");
    let warnings = node.run("queues delete jobs --dry-run", "").stderr;
    assert!(
        warnings.contains("group audit reads these topics too (unread records: 2)"),
        "{warnings}"
    );
}

#[test]
fn a_worker_with_a_wrong_registry_url_acquires_no_job() {
    use std::io::{BufRead, BufReader, Write};

    let node = Node::start("queue-registry");
    node.ok("queues create jobs -p 1");
    node.pipe("produce jobs", numbers(1));
    let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let command = format!(
        "consume jobs --share jobs --schema-registry http://{}",
        server.local_addr().unwrap()
    );
    std::thread::spawn(move || {
        let (mut stream, _) = server.accept().unwrap();
        BufReader::new(&stream)
            .lines()
            .map(Result::unwrap)
            .find(String::is_empty);
        stream
            .write_all(b"HTTP/1.1 404 Not Found\r\nContent-Length: 0\r\n\r\n")
            .unwrap();
    });
    node.fails(&command, "", "check the URL's path");
    assert_eq!(
        node.json("consume jobs --share jobs --follow -n 1")["delivery_count"],
        1
    );
}

#[test]
fn a_purge_spares_what_another_group_has_not_read() {
    let node = Node::start("purge-spares");
    node.ok("queues create jobs");
    node.pipe("produce jobs", numbers(100));
    node.ok("consume jobs -g audit -n 10");
    node.ok("consume jobs --share jobs --follow -n 60");
    let purge = |flags: &str| {
        let purged = node.json(&format!("queues purge jobs{flags}"));
        json!([
            purged["records"],
            purged["waiting_jobs"],
            purged["spared_records"],
            purged["spared_for"]
        ])
    };
    assert_eq!(purge(" --finished"), json!([10, 0, 50, ["audit"]]));
    assert_eq!(purge(""), json!([0, 40, 90, ["audit"]]));
    assert_eq!(node.ok("consume jobs --share jobs"), "");
    assert_eq!(node.ok("consume jobs -g audit -n 1"), "10\n");

    let worker = node.spawn("consume jobs --share jobs --follow");
    node.pipe("produce jobs", "new\n");
    assert_eq!(worker.read_line(), "new");
    node.fails(
        "queues purge jobs",
        "",
        "stop the workers first, or use --force",
    );
    assert_eq!(purge(" --force")[0], 91);
    assert_eq!(node.ok("consume jobs"), "");
}
