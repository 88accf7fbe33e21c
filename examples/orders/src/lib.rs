//! A billing service in three versions. Each reads `orders`, and writes one invoice for each order to `invoices`.
//!
//! [`payments`] is a second service, with concurrent tasks and effects outside Kafka.

pub mod payments;

use std::time::Duration;

use highwater_client::{Config, ConsumerRecord, Error, KafkaConsumer, KafkaProducer};

const POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// Commits before it processes. A crash between the two steps loses orders.
pub async fn commit_before(bootstrap_servers: String) -> Result<(), Error> {
    let config = config(&bootstrap_servers);
    let mut consumer = KafkaConsumer::subscribe(&config, "billing", &["orders"])?;
    let mut producer = KafkaProducer::new(&config)?;
    loop {
        let orders = consumer.poll(POLL_TIMEOUT).await?;
        consumer.commit().await?;
        bill(&mut producer, orders).await?;
    }
}

/// Commits after it processes. A crash between the two steps bills orders twice.
pub async fn commit_after(bootstrap_servers: String) -> Result<(), Error> {
    let config = config(&bootstrap_servers);
    let mut consumer = KafkaConsumer::subscribe(&config, "billing", &["orders"])?;
    let mut producer = KafkaProducer::new(&config)?;
    loop {
        let orders = consumer.poll(POLL_TIMEOUT).await?;
        bill(&mut producer, orders).await?;
        consumer.commit().await?;
    }
}

/// Commits the invoices and the offsets in one transaction, so each order is billed exactly once.
///
/// After an error the process exits. Its successor uses the same transactional ID, which aborts the open transaction.
pub async fn transactional(bootstrap_servers: String) -> Result<(), Error> {
    let config = config(&bootstrap_servers);
    let mut producer = KafkaProducer::transactional(&config, "billing-1").await?;
    let mut consumer = KafkaConsumer::subscribe(&config, "billing", &["orders"])?;
    loop {
        let orders = consumer.poll(POLL_TIMEOUT).await?;
        if orders.is_empty() {
            continue;
        }
        producer.begin_transaction().await?;
        bill(&mut producer, orders).await?;
        producer.send_offsets_to_transaction(&consumer).await?;
        producer.commit_transaction().await?;
    }
}

async fn bill(producer: &mut KafkaProducer, orders: Vec<ConsumerRecord>) -> Result<(), Error> {
    for order in orders {
        // Stands for a call to a pricing service.
        highwater_client::sleep(Duration::from_millis(50)).await;
        let invoice = [b"invoice for ", &order.value.unwrap_or_default()[..]].concat();
        producer
            .send("invoices", order.key.unwrap_or_default(), invoice)
            .await?;
    }
    Ok(())
}

fn config(bootstrap_servers: &str) -> Config {
    let mut config = Config::new(bootstrap_servers);
    config.session_timeout = Duration::from_secs(6);
    config.request_timeout = Duration::from_secs(3);
    config.max_poll_records = 20;
    config
}
