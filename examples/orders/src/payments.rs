//! A payment service on tokio. It charges a card for each order in a task of its own, and stores the payment together with outbox rows.
//! A relay publishes those to `payments` and `ledger`.
//!
//! No Kafka transaction covers the card or the database, so each step must be safe to repeat. [`Bug`] switches on a typical mistake.

mod offsets;

use std::hash::{BuildHasher, RandomState};
use std::pin::pin;
use std::time::Duration;

use highwater_client::{Config, KafkaConsumer, KafkaProducer, ProducerRecord};
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, sleep, timeout};
use tracing::warn;

use offsets::Offsets;

/// Any error ends the process.
pub type Result<T> = std::result::Result<T, Box<dyn std::error::Error + Send + Sync>>;

/// A mistake that the tests must find.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Bug {
    /// The correct service.
    None,
    /// Each delivery of an order gets a new idempotency key.
    FreshKey,
    /// The highest finished offset is committed, although earlier orders are unfinished.
    HighestOffset,
    /// Nothing watches the relay's task, which ends at its first error.
    RelayDies,
    /// The relay deletes rows before the broker has acknowledged them.
    DeleteBeforeAck,
    /// A failed database write is logged, and the order counts as done.
    DbErrorSwallowed,
    /// After three failed calls the order is stored as declined.
    GivesUp,
}

/// A record that is still to be published.
#[derive(Clone, Debug)]
pub struct OutboxRow {
    /// The primary key.
    pub id: u64,
    /// The record's topic.
    pub topic: &'static str,
    /// The record's key.
    pub order: String,
    /// The record's value.
    pub status: &'static str,
}

/// In production this is a connection pool, and in tests a `highwater_sim::Store`.
pub trait Database: Clone + Send + Sync + 'static {
    /// Returns true if the order has a payment.
    fn is_settled(&self, order: &str) -> impl Future<Output = Result<bool>> + Send;
    /// Inserts the payment and its outbox rows in one transaction, unless the payment exists.
    fn settle(&self, order: &str, status: &'static str) -> impl Future<Output = Result<()>> + Send;
    /// Returns all rows, oldest first.
    fn outbox(&self) -> impl Future<Output = Result<Vec<OutboxRow>>> + Send;
    /// Deletes rows that are published.
    fn delete_from_outbox(&self, ids: &[u64]) -> impl Future<Output = Result<()>> + Send;
}

/// In production this is an HTTP client, and in tests a `highwater_sim::Remote`.
pub trait Cards: Clone + Send + Sync + 'static {
    /// The provider ignores a repeated idempotency key.
    fn charge(&self, order: &str, idempotency_key: &str)
    -> impl Future<Output = Result<()>> + Send;
}

/// Runs until `shutdown` completes. After an error the process exits, and its successor continues from the committed offsets.
pub async fn run(
    bootstrap_servers: String,
    database: impl Database,
    cards: impl Cards,
    bug: Bug,
    shutdown: impl Future<Output = ()>,
) -> Result<()> {
    let (config, offsets) = (Config::new(&bootstrap_servers), Offsets::default());
    let mut consumer = KafkaConsumer::subscribe(&config, "payments", &["orders"])?;
    consumer.set_rebalance_listener(offsets.clone());
    let mut relay = tokio::spawn(relay(KafkaProducer::new(&config)?, database.clone(), bug));
    let (mut payments, mut shutdown) = (JoinSet::new(), pin!(shutdown));
    let mut commits = interval(Duration::from_secs(1));
    commits.set_missed_tick_behavior(MissedTickBehavior::Delay);
    loop {
        tokio::select! {
            biased;
            () = &mut shutdown => break,
            ended = &mut relay, if bug != Bug::RelayDies => return ended?,
            Some(paid) = payments.join_next() => offsets.finish(paid??),
            _ = commits.tick() => offsets.commit(&consumer, bug).await,
            orders = consumer.poll(Duration::from_secs(1)) => for order in orders? {
                let work = offsets.begin(&order);
                let order = String::from_utf8_lossy(order.key.as_deref().unwrap_or_default()).into_owned();
                let payment = pay(order, database.clone(), cards.clone(), bug);
                payments.spawn(async move { payment.await.map(|()| work) });
            },
        }
    }
    offsets.commit(&consumer, bug).await;
    Ok(consumer.close().await?)
}

async fn pay(order: String, database: impl Database, cards: impl Cards, bug: Bug) -> Result<()> {
    if database.is_settled(&order).await? {
        return Ok(());
    }
    let key = match bug {
        Bug::FreshKey => RandomState::new().hash_one(()).to_string(),
        // Every attempt of every process has the same key.
        _ => format!("charge-{order}"),
    };
    let mut attempts = 0;
    let status = loop {
        if let Ok(Ok(())) = timeout(Duration::from_secs(2), cards.charge(&order, &key)).await {
            break "paid";
        }
        attempts += 1;
        warn!(order, attempts, "the charge failed");
        if bug == Bug::GivesUp && attempts == 3 {
            break "declined";
        }
        sleep(Duration::from_millis(250 << attempts.min(4))).await;
    };
    match database.settle(&order, status).await {
        Err(error) if bug == Bug::DbErrorSwallowed => {
            warn!(order, %error, "cannot store the payment");
            Ok(())
        }
        stored => stored,
    }
}

async fn relay(producer: KafkaProducer, database: impl Database, bug: Bug) -> Result<()> {
    loop {
        sleep(Duration::from_millis(500)).await;
        let (mut ids, mut deliveries) = (Vec::new(), Vec::new());
        for row in database.outbox().await? {
            ids.push(row.id);
            deliveries.push(
                producer
                    .enqueue(ProducerRecord::new(row.topic, row.status).key(row.order))
                    .await?,
            );
        }
        if bug != Bug::DeleteBeforeAck {
            for delivery in deliveries {
                delivery.await?;
            }
        }
        if !ids.is_empty() {
            database.delete_from_outbox(&ids).await?;
        }
    }
}
