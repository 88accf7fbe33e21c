//! `cargo test -- --nocapture` shows the reports of the two versions that fail.

use std::time::Duration;

use highwater_sim::{Cluster, Fault, Simulation, sleep};

fn simulation() -> Simulation {
    Simulation::new()
        .nodes(3)
        .topic("orders", 3)
        .topic("invoices", 3)
        .random_faults(Fault::ALL, Duration::from_secs(30))
        .seeds(40)
}

async fn order_and_check(cluster: &Cluster) {
    for number in 0..150 {
        cluster
            .produce("orders", format!("order-{number}"), "3 apples")
            .await;
        sleep(Duration::from_millis(200)).await;
    }
    cluster.assert_exactly_once("orders", "invoices").await;
}

#[test]
#[should_panic(expected = "exactly-once (lost records)")]
fn committing_before_processing_loses_orders() {
    simulation().run(async |cluster| {
        cluster.spawn("billing", orders::commit_before);
        order_and_check(&cluster).await;
    });
}

#[test]
#[should_panic(expected = "exactly-once (duplicated records)")]
fn committing_after_processing_duplicates_orders() {
    simulation().run(async |cluster| {
        cluster.spawn("billing", orders::commit_after);
        order_and_check(&cluster).await;
    });
}

#[test]
fn a_transaction_bills_each_order_exactly_once() {
    simulation().run(async |cluster| {
        cluster.spawn("billing", orders::transactional);
        order_and_check(&cluster).await;
    });
}
