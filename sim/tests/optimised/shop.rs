//! The README's settings find each typical bug of a service within their default seeds, and pass the correct services.
//!
//! `ci/lane shop` runs the ignored tests, and gives the correct services 500 seeds.

mod processes;
mod services;

use std::time::Duration;

use highwater_client_sim::{Config, Error};
use highwater_sim::Guarantee::{AtLeastOnce, AtMostOnce, ExactlyOnce};
use highwater_sim::{Delivery, Fault, Guarantee, Remote, Report, Simulation, Store};
use services::{Bug, Context, Tables};

/// Where a service's effects are.
#[derive(Clone, Copy)]
enum Output {
    Topic,
    Cards,
    Points,
}

fn run<F: Future<Output = Result<(), Error>> + 'static>(
    service: fn(Context) -> F,
    (guarantee, output): (Guarantee, Output),
    bug: Bug,
) -> Result<(), Box<Report>> {
    let simulation = Simulation::new()
        .topic("orders", 3)
        .topic("output", 3)
        .group_config("packers", "share.auto.offset.reset", "earliest")
        .random_faults(Fault::ALL, Duration::from_secs(20))
        .shrink_runs(0);
    simulation.try_run(async move |cluster| {
        let (database, cards) = (
            Store::new("database", Tables::default()),
            Remote::new("cards"),
        );
        for number in 1..=2 {
            let (database, cards) = (database.clone(), cards.clone());
            cluster.spawn(&format!("service-{number}"), move |servers| {
                service(Context {
                    config: Config::new(&servers),
                    bug,
                    number,
                    database: database.clone(),
                    cards: cards.clone(),
                })
            });
        }
        cluster.feed(
            "orders",
            Duration::from_millis(200),
            (0..100).map(|number| (format!("order-{number}"), "3 apples")),
        );
        match output {
            Output::Topic => {
                cluster
                    .assert_delivery(Delivery::new(guarantee, "orders", "output"))
                    .await
            }
            Output::Cards => {
                cluster
                    .assert_effects(guarantee, "orders", cards.effects())
                    .await
            }
            Output::Points => {
                let points =
                    database.effects(|tables| tables.points.values().flatten().cloned().collect());
                cluster.assert_effects(guarantee, "orders", points).await;
            }
        }
    })
}

/// Makes a test of the correct service, and one for each bug with the failure that it must cause.
macro_rules! service {
    ($service:ident, $expected:expr, $($test:ident: $bug:ident => $property:literal),+) => {
        mod $service {
            use super::*;

            #[test]
            #[ignore = "ci/lane shop runs it"]
            fn correct() {
                run(services::$service, $expected, Bug::None).unwrap_or_else(|report| panic!("{report}"));
            }

            $(#[test]
            #[ignore = "ci/lane shop runs it"]
            fn $test() {
                let report = run(services::$service, $expected, Bug::$bug).expect_err("a seed finds the bug");
                println!("{report}");
                assert!(report.failure.property.contains($property));
            })+
        }
    };
}

service!(mailer, (AtLeastOnce, Output::Topic),
    commit_before_the_worker_has_finished: CommitBeforeWorker => "lost",
    ignored_send_error: IgnoredSendError => "lost",
    acks_1: AcksOne => "lost");
service!(alerter, (AtMostOnce, Output::Topic),
    no_idempotence: NoIdempotence => "duplicated",
    resend_after_a_timeout: ResendAfterTimeout => "duplicated");
service!(payments, (ExactlyOnce, Output::Cards),
    deduplication_in_memory: DeduplicationInMemory => "duplicated",
    new_idempotency_key: NewIdempotencyKey => "duplicated");
service!(loyalty, (ExactlyOnce, Output::Points),
    check_then_act: CheckThenAct => "duplicated",
    state_across_a_rebalance: StateAcrossRebalance => "lost");
service!(shipping, (AtLeastOnce, Output::Topic),
    no_outbox: NoOutbox => "lost",
    outbox_row_deleted_before_the_send: OutboxDeletedFirst => "lost");
service!(invoicer, (ExactlyOnce, Output::Topic),
    no_rewind_after_an_abort: NoRewind => "lost",
    shared_transactional_id: SharedTransactionalId => "fence each other",
    offsets_outside_the_transaction: OffsetsOutsideTransaction => "duplicated",
    read_uncommitted: ReadUncommitted => "duplicated");
service!(packer, (AtLeastOnce, Output::Topic),
    accept_before_the_work: AcceptBeforeWork => "lost");
