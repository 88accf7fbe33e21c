//! `highwater-client`'s producer and consumers, against simulated nodes.

mod cancellation;
mod consumer;
mod membership;
mod producer;
mod rebalances;

use std::time::Duration;

use highwater_client_sim::{Config, ConsumerRecord, KafkaConsumer};
use highwater_sim::{Cluster, Simulation};

const SECOND: Duration = Duration::from_secs(1);
const MILLISECOND: Duration = Duration::from_millis(1);

/// A test that hangs fails at the time limit.
fn simulation(partitions: i32) -> Simulation {
    Simulation::new()
        .topic("in", partitions)
        .topic("out", partitions)
        .seeds(1)
        .time_limit(300 * SECOND)
}

fn config(servers: &str) -> Config {
    let mut config = Config::new(servers);
    config.session_timeout = 6 * SECOND;
    config.max_poll_interval = Some(6 * SECOND);
    config.request_timeout = SECOND;
    config.transaction_timeout = 5 * SECOND;
    config
}

fn subscribe(cluster: &Cluster) -> KafkaConsumer {
    KafkaConsumer::subscribe(&config(&cluster.bootstrap_servers()), "group", &["in"]).unwrap()
}

/// Writes records to `in`, with these numbers as their keys.
async fn feed(cluster: &Cluster, numbers: std::ops::Range<u64>) {
    for number in numbers {
        cluster.produce("in", number.to_string(), "").await;
    }
}

fn number(record: &ConsumerRecord) -> u64 {
    let key = record.key.as_deref().unwrap();
    str::from_utf8(key).unwrap().parse().unwrap()
}

async fn take(consumer: &mut KafkaConsumer, count: usize) -> Vec<ConsumerRecord> {
    let mut records = Vec::new();
    while records.len() < count {
        records.extend(consumer.poll(SECOND).await.unwrap());
    }
    records
}

/// Returns the committed offset of `in-0`.
async fn committed(cluster: &Cluster) -> Option<i64> {
    let mut client = config(&cluster.bootstrap_servers()).client().unwrap();
    let offsets = client.committed("group").await.unwrap();
    offsets.get("in")?.get(&0).copied()
}

/// Runs `call`, and cancels it after `limit`.
async fn within<T>(limit: Duration, call: impl Future<Output = T>) -> Option<T> {
    tokio::select! {
        biased;
        () = highwater_sim::sleep(limit) => None,
        done = call => Some(done),
    }
}
