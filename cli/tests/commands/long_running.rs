//! `consume` and `produce` while their pipes block and their topics change, and the library's consumer without a group.

use std::io::{BufRead, BufReader, Read};
use std::net::TcpStream;
use std::process::Stdio;
use std::time::Instant;

use highwater_client::{Config, KafkaConsumer};
use highwater_io_real::process;

use crate::node::{Node, Running, TIMEOUT, numbers};

#[test]
fn a_consumer_without_a_group_skips_nothing_silently() {
    let node = Node::start("assign");
    node.pipe("produce t", numbers(5));
    node.ok("topics delete-records t --before 2");
    process::run(async {
        let mut config = Config::new(&node.address);
        config.strict_positions = true;
        let mut member = KafkaConsumer::subscribe(&config, "g", &["t"]).unwrap();
        assert!(member.assign("t", 0, 0).is_err());
        let mut consumer = KafkaConsumer::without_group(&config).unwrap();
        assert!(consumer.assign("t", 0, -1).is_err());
        consumer.assign("t", 0, 0).unwrap();
        assert_eq!(consumer.poll(TIMEOUT).await.unwrap_err().code(), Some(1));
        consumer.assign("t", 0, 4).unwrap();
        assert_eq!(Vec::from_iter(consumer.assignment()), [("t", 0)]);
        assert_eq!(consumer.poll(TIMEOUT).await.unwrap()[0].offset, 4);
        assert!(consumer.commit().await.is_err());

        node.ok("topics delete t");
        node.pipe("produce t", numbers(10));
        assert_eq!(consumer.poll(TIMEOUT).await.unwrap_err().code(), Some(103));
        consumer.close().await.unwrap();
    });
}

#[test]
fn a_group_commits_nothing_to_a_new_topic_of_the_same_name() {
    let node = Node::start("recreated");
    node.pipe("produce t", "old\n");
    let mut consumer = Running::spawn(
        node.command("consume t -g g --follow")
            .stderr(Stdio::null()),
    );
    assert_eq!(consumer.read_line(), "old");
    node.ok("topics delete t");
    node.pipe("produce t", numbers(5));
    assert_eq!(consumer.child.wait().unwrap().code(), Some(1));
    assert_eq!(node.ok("consume t -g g -n 2"), numbers(2));

    node.ok("topics delete-records t --before 4");
    let rest = node.run("consume t -g g", "");
    assert_eq!(rest.stdout, "4\n");
    assert!(rest.stderr.contains("offsets 2 to 3 were deleted"));
}

#[test]
fn a_rebalance_during_a_blocked_write_repeats_no_record() {
    let node = Node::start("blocked");
    let lines = Vec::from_iter((0..300).map(|number| format!("{number:01000}")));
    node.pipe("produce t", lines.join("\n"));
    let spawn = || {
        node.command("consume t -g g")
            .stdout(Stdio::piped())
            .spawn()
            .unwrap()
    };
    let mut first = spawn();
    let (mut pipe, mut printed) = (BufReader::new(first.stdout.take().unwrap()), String::new());
    pipe.read_line(&mut printed).unwrap();
    let second = spawn();
    node.wait_for("groups list", "preparingrebalance");
    pipe.read_to_string(&mut printed).unwrap();
    let second = second.wait_with_output().unwrap();
    assert!(first.wait().unwrap().success() && second.status.success());
    printed += str::from_utf8(&second.stdout).unwrap();
    assert!(printed.lines().eq(&lines));
}

#[test]
fn produce_follows_a_topic_that_is_replaced_and_grows() {
    let node = Node::start("produce-follows");
    let mut producer = node.spawn("produce t");
    producer.write("old\n");
    node.wait_for("consume t", "old");
    node.ok("topics delete t");
    node.ok("topics create t");
    producer.write("new\n");
    assert_eq!(node.ok("consume t --follow -n 1"), "new\n");
    node.ok("topics add-partitions t 1");
    let deadline = Instant::now() + TIMEOUT;
    while node.ok("consume t -p 1").is_empty() {
        assert!(Instant::now() < deadline, "the new partition stays empty");
        producer.write("more\n");
    }
}

#[test]
fn produce_without_acks_survives_an_idle_connection() {
    let node = Node::start_with("produce-idle", "connections.max.idle.ms=1000\n");
    let mut producer = node.spawn("produce t --acks 0");
    producer.write("first\n");
    node.wait_for("consume t", "first");
    // This connection is newer than the producer's, so the broker closes it later.
    let mut idle = TcpStream::connect(&node.address).unwrap();
    assert_eq!(idle.read(&mut [0]).unwrap(), 0);
    producer.write("second\n");
    drop(producer.child.stdin.take());
    assert!(producer.child.wait().unwrap().success());
    node.wait_for("consume t", "first\nsecond\n");
}

#[test]
fn the_batches_of_a_transaction_fit_the_topic() {
    let node = Node::start("transaction-batches");
    node.ok("topics create t -c max.message.bytes=1000");
    node.ok("produce t --transactional-id empty");
    node.pipe("produce t --transactional-id copy", numbers(500));
    assert_eq!(node.ok("consume t --follow -n 500"), numbers(500));
}

#[test]
fn produce_accepts_a_partition_that_was_just_added() {
    let node = Node::start("just-added");
    let mut producer = node.spawn("produce t --input json");
    producer.write("{\"value\": \"old\"}\n");
    node.wait_for("consume t", "old");
    node.ok("topics add-partitions t 1");
    producer.write("{\"value\": \"new\", \"partition\": 1}\n");
    assert!(producer.child.wait().unwrap().success());
    assert_eq!(node.ok("consume t -p 1"), "new\n");
}

#[test]
fn records_that_met_a_closed_pipe_are_not_committed() {
    let node = Node::start("closed-pipe");
    node.pipe("produce t", numbers(5));
    let (reader, writer) = std::io::pipe().unwrap();
    drop(reader);
    node.command("consume t -g g")
        .stdout(writer)
        .status()
        .unwrap();
    assert_eq!(node.ok("consume t -g g"), numbers(5));
}

#[test]
fn a_reader_that_ends_loses_and_repeats_no_record() {
    let node = Node::start("reader-ends");
    node.ok("queues create jobs --backoff 1ms");
    node.pipe("produce jobs", numbers(1000));
    for group in ["--group billing", "--share jobs"] {
        let mut seen = Vec::new();
        // One reader takes a byte at a time, as a shell's `read` does, and the others all that is there, as `head` does.
        for buffer_bytes in [1, 8192, 8192, 8192, 8192, 8192, 8192] {
            let mut command = node.command(&format!("consume jobs {group} --follow"));
            let mut child = command.stdout(Stdio::piped()).spawn().unwrap();
            let reader = BufReader::with_capacity(buffer_bytes, child.stdout.take().unwrap());
            seen.extend(reader.lines().take(3).map(Result::unwrap));
            assert!(child.wait().unwrap().success());
        }
        let rest = node.spawn(&format!("consume jobs {group} --follow -n 979"));
        seen.extend((0..979).map(|_| rest.read_line()));
        seen.sort_by_key(|line| line.parse::<u32>().unwrap());
        assert!(seen.iter().eq(numbers(1000).lines()), "{group}");
    }
}

#[test]
fn a_signal_does_not_commit_what_waits_in_the_pipe() {
    let node = Node::start("reader-stalls");
    node.pipe("produce t", numbers(5));
    let mut child = node
        .command("consume t -g g")
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut pipe = child.stdout.take().unwrap();
    // The first record, and a part of the second.
    pipe.read_exact(&mut [0; 3]).unwrap();
    let pid = nix::unistd::Pid::from_raw(child.id() as i32);
    nix::sys::signal::kill(pid, nix::sys::signal::Signal::SIGINT).unwrap();
    assert!(child.wait().unwrap().success());
    assert_eq!(node.ok("consume t -g g"), "1\n2\n3\n4\n");
}
