//! Queues and share groups in backups and mirrors.

use highwater_client::{AcknowledgeType, Config, KafkaShareConsumer};
use highwater_io_real::process;

use crate::node::{Node, TIMEOUT};

/// Takes the next record, and rejects it.
fn reject(node: &Node, group: &str, topic: &str) {
    process::run(async {
        let config = Config::new(&node.address);
        let mut consumer = KafkaShareConsumer::subscribe(&config, group, &[topic]).unwrap();
        consumer.set_max_poll_records(1);
        let records = consumer.poll(TIMEOUT).await.unwrap();
        consumer.acknowledge(&records[0], AcknowledgeType::Reject);
        consumer.close().await.unwrap();
    });
    node.wait_for(&format!("consume dlq.{group} -o json"), "__dlq");
}

/// The queue `jobs` has a finished job, a dead letter and a waiting job. So has the plain share group `readers` in `events`, whose dead
/// letter only points to its record. That group has never fetched from partition 1.
fn source(test: &str) -> Node {
    let node = Node::start(test);
    node.ok("queues create jobs --max-deliveries 7");
    node.ok("topics create events");
    node.ok("groups reset readers --share --topic events --to start");
    for (group, topic) in [("jobs", "jobs"), ("readers", "events")] {
        node.pipe(&format!("produce {topic}"), "done\ndead\n");
        node.ok(&format!("consume {topic} --share {group} -f -n 1"));
        reject(&node, group, topic);
        node.wait_for(
            &format!("groups describe {group} -o json"),
            r#""total_lag":0"#,
        );
        node.pipe(&format!("produce {topic}"), "waiting\n");
    }
    node.ok("topics add-partitions events 2");
    node.pipe("produce events -p 1", "added\n");
    node
}

fn check_copy(node: &Node) {
    assert!(node.ok("queues list").contains("jobs"));
    assert_eq!(
        node.json("configs show group jobs")
            .to_string()
            .matches(r#""7""#)
            .count(),
        1
    );
    assert_eq!(node.ok("consume jobs --share jobs -f -n 1"), "waiting\n");
    node.ok("queues redrive jobs");
    assert_eq!(node.ok("consume jobs --share jobs -f -n 1"), "dead\n");
    node.ok("groups redrive readers");
    let read = node.ok("consume events --share readers -f -n 3");
    let mut read = Vec::from_iter(read.lines());
    read.sort_unstable();
    assert_eq!(read, ["added", "dead", "waiting"]);
}

#[test]
fn a_restore_has_the_configs_dead_letters_and_unfinished_jobs() {
    let (old, new) = (source("queue-backed-up"), Node::start("queue-restored"));
    let location = old.directory.join("b").display().to_string();
    assert_eq!(old.json("backup create b")["warnings"].to_string(), "[]");
    assert!(
        new.ok(&format!("restore {location}"))
            .contains("topics 4, groups 2")
    );
    check_copy(&new);

    // Beside the original, whose dead-letter topic the copy must not use.
    old.ok("restore b --prefix r.");
    reject(&old, "r.jobs", "r.jobs");
    assert_eq!(old.ok("consume dlq.jobs"), "dead\n");
    let partial = old.json("restore b --prefix s. --topics jobs");
    assert!(
        partial["warnings"]
            .to_string()
            .contains("dlq.jobs is not selected")
    );
}

#[test]
fn a_promoted_mirror_has_the_configs_dead_letters_and_unfinished_jobs() {
    for (test, is_lost) in [("queue-moved", false), ("queue-failed-over", true)] {
        let (old, new) = (source(&format!("{test}-old")), Node::start(test));
        let link = format!("--source {}", old.address);
        assert_eq!(new.json(&format!("mirror check {link}")).to_string(), "[]");
        let copier = new.spawn(&format!("mirror run {link} --interval 100ms"));
        new.wait_for("groups list", "readers");
        drop(copier);
        if is_lost {
            old.stop();
            let promoted = new.run(&format!("mirror promote {link} --force --timeout 2"), "");
            assert!(promoted.code == 0 && promoted.stderr.contains("transactions may be partial"));
        } else {
            new.ok(&format!("mirror promote {link} --quiet-period 100ms"));
        }
        check_copy(&new);
    }
}
