//! The real tokio in a simulated process.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use highwater_client::{Config, Error, KafkaConsumer, RebalanceContext, RebalanceListener};
use highwater_sim::{Cluster, Simulation, now};
use tokio::task::{JoinSet, yield_now};
use tokio::time::{interval, sleep, timeout};

const MILLISECOND: Duration = Duration::from_millis(1);
const SECOND: Duration = Duration::from_secs(1);

fn simulation() -> Simulation {
    Simulation::new()
        .nodes(1)
        .topic("in", 1)
        .seeds(1)
        .time_limit(300 * SECOND)
}

#[test]
fn a_timer_is_never_early_and_little_late() {
    simulation().run(async |_| {
        for duration in [0, 1, 7, 100, 3_000, 60_000].map(Duration::from_millis) {
            let began = now();
            tokio::spawn(sleep(duration)).await.unwrap();
            let late = now() - began - duration;
            assert!(
                late <= (duration / 16).min(50 * MILLISECOND) + 3 * MILLISECOND,
                "{duration:?} and {late:?}"
            );
        }
        let mut tasks = JoinSet::new();
        for seconds in [3, 1, 2] {
            tasks.spawn(async move {
                (
                    seconds,
                    timeout(2_500 * MILLISECOND, sleep(seconds * SECOND))
                        .await
                        .is_ok(),
                )
            });
        }
        assert_eq!(tasks.join_all().await, [(1, true), (2, true), (3, false)]);
    });
}

#[test]
fn a_task_continues_as_soon_as_the_simulation_wakes_it() {
    simulation().run(async |_| {
        for duration in [4_001, 4_013, 4_027].map(Duration::from_millis) {
            let began = now();
            tokio::spawn(highwater_sim::sleep(duration)).await.unwrap();
            assert!(now() - began < duration + MILLISECOND);
        }
    });
}

#[test]
fn time_advances_while_tasks_yield() {
    simulation().run(async |_| {
        let busy = tokio::spawn(async {
            loop {
                yield_now().await;
            }
        });
        yield_now().await;
        sleep(5 * MILLISECOND).await;
        busy.abort();
    });
}

struct CountsDrop(Arc<AtomicU64>);

impl Drop for CountsDrop {
    fn drop(&mut self) {
        self.0.fetch_add(1_000, Ordering::Relaxed);
    }
}

#[test]
fn a_pause_and_a_crash_stop_the_tasks_without_their_destructors() {
    simulation().run(async |cluster| {
        let count = Arc::new(AtomicU64::new(0));
        let shared = Arc::clone(&count);
        cluster.spawn("counter", move |_| {
            let count = CountsDrop(Arc::clone(&shared));
            tokio::spawn(async move {
                let mut ticks = interval(SECOND);
                loop {
                    ticks.tick().await;
                    count.0.fetch_add(1, Ordering::Relaxed);
                }
            })
        });
        let after = async |duration| {
            sleep(duration).await;
            count.load(Ordering::Relaxed)
        };
        assert_eq!(after(SECOND * 5 / 2).await, 3);
        cluster.pause("counter");
        assert_eq!(after(2 * SECOND).await, 3);
        cluster.resume("counter");
        assert_eq!(after(SECOND / 10).await, 5);
        cluster.crash("counter");
        assert_eq!(after(5 * SECOND).await, 5);
    });
}

struct Sleeper;

impl RebalanceListener for Sleeper {
    async fn assigned(&mut self, _: &RebalanceContext, _: &[(String, i32)]) -> Result<(), Error> {
        sleep(SECOND).await;
        Ok(())
    }
}

#[test]
fn a_task_can_poll_and_its_listener_can_use_tokio() {
    simulation().run(async |cluster| {
        let mut consumer =
            KafkaConsumer::subscribe(&Config::new(&cluster.bootstrap_servers()), "group", &["in"])
                .unwrap();
        consumer.set_rebalance_listener(Sleeper);
        let polled = tokio::spawn(async move { consumer.poll(60 * SECOND).await.unwrap() });
        sleep(10 * SECOND).await;
        cluster.produce("in", "key", "").await;
        assert_eq!(timeout(SECOND, polled).await.unwrap().unwrap().len(), 1);
    });
}

#[test]
fn real_io_fails_with_what_to_use_instead() {
    fn failure(body: impl AsyncFn(Cluster) + Send + Sync + 'static) -> String {
        simulation().try_run(body).unwrap_err().failure.what
    }
    let socket = failure(async |_| drop(tokio::net::TcpListener::bind("127.0.0.1:0").await));
    assert!(socket.contains("no real sockets"), "{socket}");
    let thread = failure(async |_| drop(std::thread::spawn(|| ())));
    assert!(thread.contains("no threads"), "{thread}");
    let blocking = failure(async |_| drop(tokio::task::spawn_blocking(|| ()).await));
    assert!(blocking.contains("no threads"), "{blocking}");
}
