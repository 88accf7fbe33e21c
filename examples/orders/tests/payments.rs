//! The payment service on a simulated database and a simulated provider. `cargo test -- --nocapture` shows the report of each bug.

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_sim::{Fault, Guarantee, Remote, Report, Simulation, Store};
use orders::payments::{self, Bug, Cards, Database, OutboxRow, Result};

#[derive(Default)]
struct Tables {
    payments: BTreeMap<String, &'static str>,
    outbox: Vec<OutboxRow>,
    last_id: u64,
}

#[derive(Clone)]
struct FakeDatabase(Store<Tables>);

impl Database for FakeDatabase {
    async fn is_settled(&self, order: &str) -> Result<bool> {
        let select = |tables: &mut Tables| tables.payments.contains_key(order);
        Ok(self.0.try_transaction("select payment", select).await?)
    }

    async fn settle(&self, order: &str, status: &'static str) -> Result<()> {
        let insert = |tables: &mut Tables| {
            if tables.payments.contains_key(order) {
                return;
            }
            tables.payments.insert(order.to_owned(), status);
            for topic in ["payments", "ledger"] {
                tables.last_id += 1;
                let (id, order) = (tables.last_id, order.to_owned());
                tables.outbox.push(OutboxRow {
                    id,
                    topic,
                    order,
                    status,
                });
            }
        };
        Ok(self.0.try_transaction("insert payment", insert).await?)
    }

    async fn outbox(&self) -> Result<Vec<OutboxRow>> {
        let select = |tables: &mut Tables| tables.outbox.clone();
        Ok(self.0.try_transaction("select outbox", select).await?)
    }

    async fn delete_from_outbox(&self, ids: &[u64]) -> Result<()> {
        let delete = |tables: &mut Tables| tables.outbox.retain(|row| !ids.contains(&row.id));
        Ok(self.0.try_transaction("delete outbox", delete).await?)
    }
}

#[derive(Clone)]
struct FakeCards(Remote);

impl Cards for FakeCards {
    async fn charge(&self, order: &str, idempotency_key: &str) -> Result<()> {
        Ok(self.0.call(order.to_owned(), Some(idempotency_key)).await?)
    }
}

fn run(bug: Bug) -> std::result::Result<(), Box<Report>> {
    let simulation = Simulation::new()
        .topic("orders", 3)
        .topic("payments", 3)
        .topic("ledger", 3)
        .random_faults(Fault::ALL, Duration::from_secs(20))
        // These bugs are known, so shrinking would only cost time.
        .shrink_runs(0);
    simulation.try_run(async move |cluster| {
        let (database, cards) = (Store::new("db", Tables::default()), Remote::new("cards"));
        for name in ["payments-1", "payments-2"] {
            let fakes = (FakeDatabase(database.clone()), FakeCards(cards.clone()));
            cluster.spawn(name, move |servers| {
                let (database, cards) = fakes.clone();
                payments::run(servers, database, cards, bug, highwater_sim::terminated())
            });
        }
        let orders = (0..100).map(|number| (format!("order-{number}"), "12.50"));
        cluster.feed("orders", Duration::from_millis(200), orders);
        cluster
            .assert_effects(Guarantee::ExactlyOnce, "orders", cards.effects())
            .await;
        cluster.assert_at_least_once("orders", "payments").await;
        cluster.assert_at_least_once("orders", "ledger").await;
    })
}

/// Asserts that a seed finds the bug, and that its report has each of these parts.
fn assert_found(bug: Bug, parts: [&str; 2]) {
    let report = run(bug).expect_err("a seed finds the bug").to_string();
    println!("{report}");
    assert!(parts.iter().all(|part| report.contains(part)));
}

#[test]
fn each_order_is_charged_once_and_published() {
    run(Bug::None).unwrap_or_else(|report| panic!("{report}"));
}

#[test]
fn a_fresh_idempotency_key_charges_a_card_twice() {
    assert_found(Bug::FreshKey, ["duplicated records", "2 times in cards"]);
}

#[test]
fn committing_the_highest_offset_loses_an_unfinished_order() {
    assert_found(Bug::HighestOffset, ["lost records", "kill"]);
}

#[test]
fn an_unwatched_relay_stops_publishing() {
    assert_found(
        Bug::RelayDies,
        ["at-least-once (lost records)", "every instance"],
    );
}

#[test]
fn deleting_a_row_before_the_acknowledgement_loses_it() {
    assert_found(
        Bug::DeleteBeforeAck,
        ["at-least-once (lost records)", "sent by"],
    );
}

#[test]
fn a_swallowed_database_error_loses_a_payment() {
    assert_found(
        Bug::DbErrorSwallowed,
        ["at-least-once (lost records)", "reject"],
    );
}

#[test]
fn giving_up_in_an_outage_leaves_an_order_unpaid() {
    assert_found(
        Bug::GivesUp,
        [
            "exactly-once (lost records)",
            "reject cards for every instance",
        ],
    );
}
