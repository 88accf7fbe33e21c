//! `cargo test -- --nocapture` shows the reports of the versions that fail.

use std::time::Duration;

use highwater_sim::{Cluster, Fault, Guarantee, Remote, Simulation};
use orders::payments::{Cards, charge_orders};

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

struct FakeCards(Remote);

impl Cards for FakeCards {
    async fn charge(&self, order: &str, idempotency_key: Option<&str>) -> bool {
        self.0.call(order.to_owned(), idempotency_key).await.is_ok()
    }
}

async fn charge_and_check(cluster: Cluster, uses_keys: bool) {
    let cards = Remote::new("cards");
    let charges = cards.effects();
    cluster.spawn("payments", move |servers| {
        charge_orders(servers, FakeCards(cards.clone()), uses_keys)
    });
    order(&cluster);
    cluster
        .assert_effects(Guarantee::ExactlyOnce, "orders", charges)
        .await;
}

#[test]
#[should_panic(expected = "exactly-once (duplicated records)")]
fn without_an_idempotency_key_a_card_is_charged_twice() {
    simulation().run(async |cluster| charge_and_check(cluster, false).await);
}

#[test]
fn with_an_idempotency_key_each_card_is_charged_once() {
    simulation().run(async |cluster| charge_and_check(cluster, true).await);
}
