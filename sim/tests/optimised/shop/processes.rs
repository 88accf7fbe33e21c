//! What a crash, SIGTERM and a partition do to a process, and what a test can wait for.

use std::io::{BufWriter, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_client_sim::{Config, Error, KafkaConsumer};
use highwater_sim::{Cluster, Fault, Remote, Simulation, Store, crash_point, sleep, terminated};

const SECOND: Duration = Duration::from_secs(1);

fn simulation() -> Simulation {
    Simulation::new().nodes(1).seeds(1).shrink_runs(0)
}

#[derive(Clone, Default)]
struct Disk(Arc<Mutex<Vec<u8>>>);

impl Write for Disk {
    fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
        self.0.lock().unwrap().write(bytes)
    }

    fn flush(&mut self) -> std::io::Result<()> {
        Ok(())
    }
}

async fn write_without_flushing(disk: Disk) -> Result<(), Error> {
    let mut buffered = BufWriter::new(disk);
    buffered.write_all(b"unflushed").unwrap();
    loop {
        sleep(SECOND / 10).await;
    }
}

#[test]
fn a_crash_runs_no_destructor_in_any_task() {
    simulation().run(async |cluster| {
        let disk = Disk::default();
        let shared = disk.clone();
        cluster.spawn("writer", move |_| {
            madsim::task::spawn(write_without_flushing(shared.clone()));
            write_without_flushing(shared.clone())
        });
        let faults: [fn(&Cluster); 3] = [
            |cluster| cluster.crash("writer"),
            |cluster| cluster.power_loss("writer"),
            |cluster| cluster.restart("writer"),
        ];
        for fault in faults {
            sleep(SECOND).await;
            fault(&cluster);
            cluster.resume("writer");
            sleep(SECOND).await;
            cluster.recover();
        }
        sleep(SECOND).await;
        assert_eq!(*disk.0.lock().unwrap(), b"");
        // The test, the closure that starts the process, and two tasks in each of four processes.
        assert_eq!(Arc::strong_count(&disk.0), 2 + 2 * 4);
    });
}

async fn consume(servers: String, seen: Store<usize>) -> Result<(), Error> {
    let mut consumer = KafkaConsumer::subscribe(&Config::new(&servers), "group", &["in"])?;
    loop {
        for _ in consumer.poll(SECOND).await? {
            // Longer than the quiet time together, and without a request.
            sleep(30 * SECOND).await;
            seen.transaction("count", |count| *count += 1).await;
        }
        consumer.commit().await?;
    }
}

#[test]
fn a_partition_outlasts_a_restart_and_the_test_can_wait_for_the_group() {
    let partitions: [fn(&Cluster); 2] = [
        |cluster| cluster.partition("consumer"),
        |cluster| cluster.partition_between("consumer", 1),
    ];
    for partition in partitions {
        simulation().topic("in", 1).run(async move |cluster| {
            let seen = Store::new("seen", 0);
            let counted = seen.clone();
            cluster.spawn("consumer", move |servers| consume(servers, counted.clone()));
            partition(&cluster);
            cluster.restart("consumer");
            cluster.feed("in", SECOND, [("a", ""), ("b", ""), ("c", "")]);
            sleep(60 * SECOND).await;
            assert_eq!(seen.read(|count| *count), 0);
            cluster.wait_until_idle().await;
            assert_eq!(seen.read(|count| *count), 3);
        });
    }
}

#[test]
fn a_test_without_processes_gets_faults_in_seeds_that_would_be_aimed() {
    // `run` panics if no fault has found a target.
    let simulation = simulation()
        .seeds(2)
        .random_faults(&[Fault::Pause, Fault::Aimed], 10 * SECOND);
    simulation.run(async |cluster| cluster.random_faults_ended().await);
}

#[test]
fn a_partitioned_process_cannot_call_a_remote_service() {
    simulation().run(async |cluster| {
        let remote = Remote::new("remote");
        let called = remote.clone();
        cluster.spawn("caller", move |_| {
            let remote = called.clone();
            async move { remote.call("id", None).await }
        });
        cluster.partition("caller");
        sleep(5 * SECOND).await;
        assert!(remote.ids().is_empty());
        cluster.heal();
        sleep(5 * SECOND).await;
        assert_eq!(remote.ids(), ["id"]);
    });
}

#[test]
fn faults_strike_at_a_crash_point_and_a_process_can_handle_sigterm() {
    let (torn, shutdowns) = (Arc::new(Mutex::new(0)), Arc::new(Mutex::new(0)));
    let counters = (Arc::clone(&torn), Arc::clone(&shutdowns));
    simulation()
        .seeds(4)
        .random_faults(&[Fault::Aimed], 30 * SECOND)
        .run(async move |cluster| {
            let (torn, shutdowns) = counters.clone();
            cluster.spawn("mover", move |_| {
                let (torn, shutdowns) = (Arc::clone(&torn), Arc::clone(&shutdowns));
                async move {
                    while madsim::time::timeout(SECOND / 10, terminated())
                        .await
                        .is_err()
                    {
                        // No time passes between these, so only a fault at the crash point can separate them.
                        *torn.lock().unwrap() += 1;
                        crash_point("between the writes").await;
                        *torn.lock().unwrap() -= 1;
                    }
                    *shutdowns.lock().unwrap() += 1;
                    Ok::<_, Error>(())
                }
            });
            cluster.random_faults_ended().await;
        });
    assert!(*torn.lock().unwrap() > 0 && *shutdowns.lock().unwrap() > 0);
}
