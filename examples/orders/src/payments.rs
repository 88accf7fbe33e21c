//! Charges a card for each order. No Kafka transaction covers the payment provider, so each charge needs an idempotency key.

use std::time::Duration;

use highwater_client::{Error, KafkaConsumer};

/// The payment provider. In production it is an HTTP client, and in tests a `highwater_sim::Remote`.
pub trait Cards {
    /// Charges the card of an order, and returns false if there is no response. The provider ignores a repeated idempotency key.
    fn charge(&self, order: &str, idempotency_key: Option<&str>) -> impl Future<Output = bool>;
}

/// Without idempotency keys, a lost response or a redelivered order charges the card twice.
pub async fn charge_orders(
    bootstrap_servers: String,
    cards: impl Cards,
    uses_keys: bool,
) -> Result<(), Error> {
    let mut consumer =
        KafkaConsumer::subscribe(&super::config(&bootstrap_servers), "payments", &["orders"])?;
    loop {
        for order in consumer.poll(super::POLL_TIMEOUT).await? {
            let order = String::from_utf8_lossy(order.key.as_deref().unwrap_or_default());
            // The key comes from the order, so every attempt of every process has the same one.
            let key = format!("charge-{order}");
            while !cards.charge(&order, uses_keys.then_some(&key)).await {
                highwater_client::sleep(Duration::from_millis(100)).await;
            }
        }
        consumer.commit().await?;
    }
}
