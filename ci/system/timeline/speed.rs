//! The runs that `ci/lane examples speed` measures. It adds this file to a copy of `examples/orders`.

use std::time::Duration;

use highwater_sim::{Fault, Simulation, now, sleep};

fn simulation() -> Simulation {
    Simulation::new()
        .nodes(3)
        .topic("orders", 3)
        .topic("invoices", 3)
}

/// Five orders a second through the transactional service, under faults.
#[test]
fn sixty_seconds() {
    let minute = Duration::from_secs(60);
    simulation()
        .random_faults(Fault::ALL, minute)
        .run(async move |cluster| {
            cluster.spawn("billing", orders::transactional);
            let end = now() + minute;
            while now() < end {
                cluster
                    .produce("orders", format!("{:?}", now()), "3 apples")
                    .await;
                sleep(Duration::from_millis(200)).await;
            }
        });
}

#[test]
#[should_panic(expected = "the end")]
fn a_million_events() {
    let faults = Duration::from_secs(600);
    simulation()
        .seeds(1)
        .shrink_runs(0)
        .random_faults(Fault::ALL, faults)
        .run(async |cluster| {
            cluster.spawn("billing", orders::transactional);
            for number in 0..80_000 {
                cluster
                    .produce("orders", format!("order-{number}"), "3 apples")
                    .await;
            }
            panic!("the end");
        });
}
