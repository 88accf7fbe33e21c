use std::time::Duration;

use highwater_sim::{Cluster, Fault, Simulation, sleep};

fn simulation(faults: &[Fault]) -> Simulation {
    Simulation::new()
        .topic("events", 1)
        .topic("mirror", 1)
        .random_faults(faults, Duration::from_secs(10))
}

async fn mirror_events(cluster: &Cluster) {
    cluster.spawn("mirror", mirror::mirror);
    for number in 0..200 {
        cluster
            .produce("events", format!("event-{number}"), "payload")
            .await;
        sleep(Duration::from_millis(30)).await;
    }
}

#[test]
fn no_event_is_lost() {
    simulation(Fault::ALL).run(async |cluster| {
        mirror_events(&cluster).await;
        cluster.assert_at_least_once("events", "mirror").await;
    });
}

#[test]
#[should_panic(expected = "exactly-once (duplicated records)")]
fn a_retry_without_idempotence_duplicates_events() {
    simulation(&[Fault::Crash]).seeds(100).run(async |cluster| {
        mirror_events(&cluster).await;
        cluster.assert_exactly_once("events", "mirror").await;
    });
}
