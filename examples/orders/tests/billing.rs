//! `cargo test -- --nocapture` shows the reports of the versions that fail.

use std::time::Duration;

use highwater_sim::{Cluster, Fault, Simulation};

fn simulation() -> Simulation {
    Simulation::new()
        .nodes(3)
        .topic("orders", 3)
        .topic("invoices", 3)
        .random_faults(Fault::ALL, Duration::from_secs(20))
        .seeds(8)
        .shrink_runs(25)
}

fn order(cluster: &Cluster) {
    let orders = (0..100).map(|number| (format!("order-{number}"), "3 apples"));
    cluster.feed("orders", Duration::from_millis(200), orders);
}

#[test]
#[should_panic(expected = "exactly-once (lost records)")]
fn committing_before_processing_loses_orders() {
    simulation().run(async |cluster| {
        cluster.spawn("billing", orders::commit_before);
        order(&cluster);
        cluster.assert_exactly_once("orders", "invoices").await;
    });
}

#[test]
#[should_panic(expected = "exactly-once (duplicated records)")]
fn committing_after_processing_duplicates_orders() {
    simulation().run(async |cluster| {
        cluster.spawn("billing", orders::commit_after);
        order(&cluster);
        cluster.assert_exactly_once("orders", "invoices").await;
    });
}

#[test]
fn a_transaction_bills_each_order_exactly_once() {
    simulation().run(async |cluster| {
        cluster.spawn("billing", orders::transactional);
        order(&cluster);
        cluster.assert_exactly_once("orders", "invoices").await;
    });
}
