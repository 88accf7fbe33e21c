//! The library as an application's tests use it. `examples/` checks the set-up from outside the workspace.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_client_sim::{Config, Error, KafkaConsumer, KafkaProducer};
use highwater_sim::{Cluster, Fault, Report, Simulation, sleep};
use madsim::time::timeout;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const SECOND: Duration = Duration::from_secs(1);

fn simulation() -> Simulation {
    Simulation::new().topic("in", 1).topic("out", 1).seeds(1)
}

fn config(servers: &str) -> Config {
    let mut config = Config::new(servers);
    config.session_timeout = 6 * SECOND;
    config.request_timeout = SECOND;
    config
}

async fn copy(servers: String, commits_first: bool) -> Result<(), Error> {
    let mut consumer = KafkaConsumer::subscribe(&config(&servers), "group", &["in"])?;
    let mut producer = KafkaProducer::new(&config(&servers))?;
    loop {
        let records = consumer.poll(SECOND).await?;
        if commits_first {
            consumer.commit().await?;
        }
        for record in records {
            sleep(SECOND / 10).await;
            producer.send("out", record.key.unwrap(), "").await?;
            sleep(SECOND / 10).await;
        }
        consumer.commit().await?;
    }
}

async fn feed(cluster: &Cluster, commits_first: bool) {
    cluster.spawn("copier", move |servers| copy(servers, commits_first));
    for number in 0..20 {
        cluster.produce("in", format!("key-{number}"), "").await;
        sleep(SECOND / 4).await;
    }
}

fn crashing() -> Simulation {
    simulation()
        .seeds(4)
        .random_faults(&[Fault::ProcessCrash, Fault::Crash], 5 * SECOND)
}

fn failure(body: impl AsyncFn(Cluster) + Send + Sync + 'static) -> Box<Report> {
    simulation().try_run(body).expect_err("the seed fails")
}

fn panic_of(work: impl FnOnce()) -> String {
    let payload = catch_unwind(AssertUnwindSafe(work)).expect_err("it panics");
    let text = payload
        .downcast_ref::<&str>()
        .map(|text| (*text).to_owned());
    text.unwrap_or_else(|| *payload.downcast().unwrap())
}

#[test]
fn each_order_of_commit_and_processing_keeps_its_own_guarantee() {
    crashing().run(async |cluster| {
        feed(&cluster, false).await;
        cluster.assert_at_least_once("in", "out").await;
    });
    crashing().run(async |cluster| {
        feed(&cluster, true).await;
        cluster.assert_at_most_once("in", "out").await;
    });
}

/// Also the subject of the next test, which runs it in other processes.
#[test]
fn a_loss_is_shrunk_to_one_crash() {
    let result = crashing().seeds(30).try_run(async |cluster| {
        feed(&cluster, true).await;
        cluster.assert_exactly_once("in", "out").await;
    });
    let report = result.expect_err("a crash loses a record");
    assert_eq!(report.failure.property, "exactly-once (lost records)");
    assert!(
        matches!(&report.faults[..], [(_, fault)] if fault.starts_with("crash copier")),
        "{report}"
    );
    let timeline = std::fs::read_to_string(&report.timeline).unwrap();
    println!(
        "\nresult {} {} {timeline:?}",
        report.seed,
        report.script.display()
    );
}

#[test]
fn a_seed_and_a_saved_run_replay_byte_for_byte_in_a_new_process() {
    let directory = std::path::Path::new(env!("CARGO_TARGET_TMPDIR")).join("replay");
    let run = |variable: &str, value: &str| {
        let output = Command::new(std::env::current_exe().unwrap())
            .args([
                "--exact",
                "library::a_loss_is_shrunk_to_one_crash",
                "--nocapture",
            ])
            .env("HIGHWATER_OUTPUT_DIR", &directory)
            .env(variable, value)
            .output()
            .unwrap();
        let stdout = String::from_utf8(output.stdout).unwrap();
        let result = stdout.lines().find(|line| line.starts_with("result "));
        result
            .unwrap_or_else(|| panic!("{stdout}{}", String::from_utf8_lossy(&output.stderr)))
            .to_owned()
    };
    let first = run("HIGHWATER_SEEDS", "30");
    let words = Vec::from_iter(first.splitn(4, ' '));
    assert!(
        run("HIGHWATER_SEED", words[1]) == first,
        "the seed ran differently"
    );
    assert!(
        run("HIGHWATER_REPLAY", words[2]) == first,
        "the saved run ran differently"
    );
}

#[test]
fn faults_of_a_leader_move_its_leadership_and_keep_its_records() {
    let faults: [fn(&Cluster, i32); 5] = [
        |cluster, node| cluster.crash(node),
        |cluster, node| cluster.power_loss(node),
        |cluster, node| cluster.pause(node),
        |cluster, node| cluster.partition(node),
        |cluster, node| cluster.fill_disk(node),
    ];
    for fault in faults {
        simulation().run(async move |cluster| {
            cluster.produce("in", "before", "").await;
            let leader = cluster.leader("in", 0).await;
            fault(&cluster, leader);
            cluster.produce("in", "during", "").await;
            assert_ne!(cluster.leader("in", 0).await, leader);
            cluster.recover();
            // The next write needs the recovered node in the ISR.
            sleep(30 * SECOND).await;
            cluster.crash(leader % 3 + 1);
            cluster.produce("in", "after", "").await;
            assert_eq!(cluster.records("in").await.len(), 3);
        });
    }
}

#[test]
fn only_a_power_loss_discards_what_was_not_fsynced() {
    for (is_power_loss, survivors) in [(false, 20..=20), (true, 0..=19)] {
        simulation()
            .nodes(1)
            .configure(|settings| settings.set_flush("os").unwrap())
            .run(async move |cluster| {
                for _ in 0..20 {
                    cluster.produce("in", "key", "value").await;
                }
                if is_power_loss {
                    cluster.power_loss(1)
                } else {
                    cluster.crash(1)
                }
                cluster.restart(1);
                assert!(survivors.contains(&cluster.records("in").await.len()));
            });
    }
}

#[test]
fn a_process_restarts_after_an_error_and_not_after_a_crash_or_success() {
    simulation().nodes(1).run(async |cluster| {
        let starts = Arc::new(AtomicU64::new(0));
        let counted = Arc::clone(&starts);
        cluster.spawn("flaky", move |_| {
            let start = counted.fetch_add(1, Ordering::Relaxed);
            async move { if start < 3 { Err("failed") } else { Ok(()) } }
        });
        sleep(SECOND * 3 / 2).await;
        cluster.crash("flaky");
        sleep(10 * SECOND).await;
        assert_eq!(starts.load(Ordering::Relaxed), 2);
        cluster.restart("flaky");
        sleep(10 * SECOND).await;
        assert_eq!(
            (starts.load(Ordering::Relaxed), cluster.exit_status("flaky")),
            (4, Some(Ok(())))
        );
    });
}

#[test]
fn a_partition_between_two_targets_blocks_only_them() {
    simulation().nodes(1).run(async |cluster| {
        cluster.spawn("copier", |servers| copy(servers, false));
        cluster.partition_between("copier", 1);
        cluster.produce("in", "key", "").await;
        sleep(20 * SECOND).await;
        assert!(cluster.records("out").await.is_empty());
        cluster.assert_exactly_once("in", "out").await;
    });
}

#[test]
fn a_madsim_tcp_stream_reaches_a_broker() {
    simulation().nodes(1).run(async |cluster| {
        let mut stream = madsim::net::TcpStream::connect(cluster.bootstrap_servers())
            .await
            .unwrap();
        // ApiVersions v0 with correlation ID 7.
        stream
            .write_all(&[0, 0, 0, 10, 0, 18, 0, 0, 0, 0, 0, 7, 255, 255])
            .await
            .unwrap();
        stream.flush().await.unwrap();
        stream.read_i32().await.unwrap();
        assert_eq!(stream.read_i32().await.unwrap(), 7);
    });
}

#[test]
fn the_record_after_a_send_with_an_unknown_outcome_is_not_taken_for_a_retry() {
    simulation().nodes(1).run(async |cluster| {
        let mut producer = KafkaProducer::new(&config(&cluster.bootstrap_servers())).unwrap();
        producer.send("in", "first", "").await.unwrap();
        cluster.pause(1);
        assert!(
            timeout(SECOND / 2, producer.send("in", "unknown", ""))
                .await
                .is_err()
        );
        cluster.resume(1);
        producer.send("in", "third", "").await.unwrap();
        assert_eq!(
            cluster.records("in").await.last().unwrap().key.as_deref(),
            Some(&b"third"[..])
        );
    });
}

#[test]
fn a_fenced_producer_cannot_commit_or_fence_its_successor() {
    simulation().nodes(1).run(async |cluster| {
        let config = config(&cluster.bootstrap_servers());
        let mut zombie = KafkaProducer::transactional(&config, "id").await.unwrap();
        assert!(
            zombie
                .send("out", "early", "")
                .await
                .unwrap_err()
                .to_string()
                .contains("call begin_transaction")
        );
        zombie.begin_transaction().await.unwrap();
        zombie.send("out", "zombie", "").await.unwrap();
        let mut successor = KafkaProducer::transactional(&config, "id").await.unwrap();
        successor.begin_transaction().await.unwrap();
        successor.send("out", "successor", "").await.unwrap();
        assert!(zombie.send("out", "zombie", "").await.is_err());
        assert!(zombie.commit_transaction().await.is_err());
        assert!(zombie.abort_transaction().await.is_err());
        assert!(zombie.begin_transaction().await.is_err());
        successor.commit_transaction().await.unwrap();
        sleep(SECOND).await;
        let keys = Vec::from_iter(
            cluster
                .records("out")
                .await
                .into_iter()
                .flat_map(|record| record.key),
        );
        assert_eq!(keys, ["successor"]);
    });
}

#[test]
fn records_from_before_a_rebalance_cannot_be_committed_in_a_transaction() {
    simulation().nodes(1).run(async |cluster| {
        let mut config = config(&cluster.bootstrap_servers());
        config.max_poll_interval = Some(6 * SECOND);
        let mut producer = KafkaProducer::transactional(&config, "id").await.unwrap();
        let mut consumer = KafkaConsumer::subscribe(&config, "group", &["in"]).unwrap();
        cluster.produce("in", "key", "").await;
        assert_eq!(consumer.poll(SECOND).await.unwrap().len(), 1);
        // The consumer leaves its group, so the next poll joins again and returns the same record.
        sleep(10 * SECOND).await;
        assert_eq!(consumer.poll(SECOND).await.unwrap().len(), 1);
        producer.begin_transaction().await.unwrap();
        assert!(
            producer
                .send_offsets_to_transaction(&consumer)
                .await
                .is_err()
        );
        producer.abort_transaction().await.unwrap();
        consumer.rewind();
        assert_eq!(consumer.poll(SECOND).await.unwrap().len(), 1);
        producer.begin_transaction().await.unwrap();
        producer
            .send_offsets_to_transaction(&consumer)
            .await
            .unwrap();
        // A send that fails before it has chosen a partition also prevents the commit.
        assert!(
            timeout(SECOND, producer.send("typo", "key", ""))
                .await
                .is_err()
        );
        assert!(producer.commit_transaction().await.is_err());
    });
}

#[test]
fn a_panic_fails_the_seed_with_its_location() {
    let in_body = failure(async |_| panic!("in the \x1b body"));
    let in_process = failure(async |cluster| {
        cluster.spawn("broken", async |_| -> Result<(), Error> {
            panic!("in a process")
        });
        sleep(SECOND).await;
    });
    let in_task = failure(async |_| {
        madsim::task::spawn(async { panic!("in a task") });
        sleep(SECOND).await;
    });
    for (report, message) in [
        (in_body, r"in the \u{1b} body"),
        (in_process, "in a process"),
        (in_task, "in a task"),
    ] {
        let text = report.to_string();
        assert!(
            text.contains("tests/optimised/library.rs")
                && text.contains(message)
                && text.contains("Timeline: "),
            "{text}"
        );
    }
}

#[test]
fn misuse_inside_a_run_is_explained() {
    let reports = [
        (
            failure(async |cluster| cluster.crash(7)),
            "there is no node 7: the node IDs are [1, 2, 3]",
        ),
        (
            failure(async |cluster| cluster.pause("nobody")),
            "there is no process \"nobody\"",
        ),
        (
            failure(async |cluster| drop(cluster.records("typo").await)),
            "cannot read typo",
        ),
        (
            failure(async |cluster| cluster.assert_exactly_once("in", "out").await),
            "in has no records",
        ),
        (
            crashing().try_run(async |_| {}).unwrap_err(),
            "but the random faults last for 5s",
        ),
        (
            simulation()
                .time_limit(9 * SECOND)
                .try_run(async |_| std::future::pending().await)
                .unwrap_err(),
            "within 9s of virtual time",
        ),
    ];
    for (report, expected) in reports {
        assert!(report.failure.what.contains(expected), "{report}");
    }
}

#[test]
fn misuse_outside_a_run_is_explained() {
    let escaped = Arc::new(Mutex::new(None));
    let kept = Arc::clone(&escaped);
    simulation().run(async move |cluster| *kept.lock().unwrap() = Some(cluster));
    let cluster = escaped.lock().unwrap().take().unwrap();
    let only_processes = simulation()
        .seeds(2)
        .random_faults(&[Fault::ProcessCrash], SECOND);
    let panics = [
        (panic_of(|| cluster.crash(1)), "simulation has ended"),
        (
            panic_of(|| {
                simulation()
                    .set("min.insync.replica", "2")
                    .run(async |_| {})
            }),
            "min.insync.replicas",
        ),
        (
            panic_of(|| simulation().set("node.id", "2").run(async |_| {})),
            "cannot set node.id",
        ),
        (
            panic_of(|| crashing().time_limit(SECOND).run(async |_| {})),
            "beyond the time limit",
        ),
        (
            panic_of(|| only_processes.run(async |cluster| cluster.random_faults_ended().await)),
            "no random fault found a target",
        ),
    ];
    for (message, expected) in panics {
        assert!(message.contains(expected), "{message}");
    }
}

#[test]
fn a_test_that_depends_on_earlier_runs_is_reported_as_not_deterministic() {
    static RUNS: AtomicU64 = AtomicU64::new(0);
    let report = failure(async |_| assert!(RUNS.fetch_add(1, Ordering::Relaxed) > 0));
    assert!(report.to_string().contains("not deterministic"), "{report}");
}
