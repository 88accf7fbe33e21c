//! `highwater transactions fence`.

use std::time::Duration;

use highwater_client::Client;
use highwater_client::admin::complete;
use highwater_client::admin::transactions::writers;
use highwater_client::admin::transactions::{describe, is_hanging};
use serde_json::json;

use crate::out::{Failure, Out, warn};

/// `fence` reports its progress after this many epochs.
const PROGRESS_EPOCHS: i16 = 1_000;

/// Raises the epoch of a transactional ID above every epoch that a partition knows.
pub(super) async fn fence(client: &mut Client, out: &mut Out, id: &str) -> Result<(), Failure> {
    let mut state = describe(client, id).await?;
    let (topics, brokers) = (
        complete::topics(client, &warn).await?,
        client.brokers().await?,
    );
    let (writers, completeness) = writers(client, &brokers, &topics).await?;
    completeness?;
    let (producer_id, mut highest) = (state.producer_id, state.producer_epoch.into());
    for (topic, partition, producer) in writers
        .iter()
        .filter(|one| one.2.producer_id == producer_id)
    {
        // The next instance's commit would include its records.
        if producer.current_txn_start_offset >= 0
            && is_hanging(client, topic, *partition, producer).await?
        {
            return Err(Failure::Said(format!(
                "{id} has a hanging transaction; first run `highwater transactions abort --topic {topic} --partition {partition} --start-offset {}`",
                producer.current_txn_start_offset
            )));
        }
        highest = producer.producer_epoch.max(highest);
    }
    let timeout = Duration::from_millis(state.transaction_timeout_ms.unsigned_abs().into());
    // The protocol raises an epoch only by one. A new producer ID follows the last epoch.
    while state.producer_id == producer_id && i32::from(state.producer_epoch) <= highest {
        client.transactional_producer(id, timeout).await?;
        state = describe(client, id).await?;
        if state.producer_id == producer_id && state.producer_epoch % PROGRESS_EPOCHS == 0 {
            eprintln!("epoch {} of {}", state.producer_epoch, highest + 1);
        }
    }
    out.say(
        &format!("fenced the producers of {id}; its epoch is {}", state.producer_epoch),
        &json!({"transactional_id": id, "producer_id": state.producer_id, "producer_epoch": state.producer_epoch}),
    )
}
