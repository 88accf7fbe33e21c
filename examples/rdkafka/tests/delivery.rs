//! What librdkafka's producer delivers when the cluster misbehaves.

use std::time::Duration;

use highwater_sandbox::{Api, Sandbox};
use rdkafka::consumer::{BaseConsumer, Consumer};
use rdkafka::error::KafkaError;
use rdkafka::producer::{FutureProducer, FutureRecord, Producer};
use rdkafka::{ClientConfig, Message, Offset, TopicPartitionList};

const TIMEOUT: Duration = Duration::from_secs(60);

fn start() -> Sandbox {
    Sandbox::builder()
        .nodes(3)
        .topic("orders", 1)
        .start()
        .unwrap()
}

fn config(sandbox: &Sandbox) -> ClientConfig {
    let mut config = ClientConfig::new();
    config.set("bootstrap.servers", sandbox.bootstrap_servers());
    config
}

async fn send(producer: &FutureProducer, order: &str) {
    let record = FutureRecord::<(), _>::to("orders").payload(order);
    producer.send(record, TIMEOUT).await.unwrap();
}

/// Reads the first `count` committed records, and any others that precede the end of the partition.
fn read_orders(sandbox: &Sandbox, count: usize) -> Vec<String> {
    let consumer: BaseConsumer = config(sandbox)
        .set("group.id", "reader")
        .set("enable.partition.eof", "true")
        .create()
        .unwrap();
    let mut partitions = TopicPartitionList::new();
    partitions
        .add_partition_offset("orders", 0, Offset::Beginning)
        .unwrap();
    consumer.assign(&partitions).unwrap();
    let mut orders = Vec::new();
    loop {
        match consumer
            .poll(TIMEOUT)
            .expect("a record or the end of the partition")
        {
            Ok(message) => orders.push(message.payload_view::<str>().unwrap().unwrap().to_owned()),
            Err(KafkaError::PartitionEOF(_)) if orders.len() >= count => return orders,
            // Such as a refused connection to a killed node. librdkafka retries by itself.
            Err(error) => eprintln!("consumer: {error}"),
        }
    }
}

/// Sends one order. The broker writes it, but the response is lost, so the producer sends it again.
async fn send_with_lost_response(idempotence: &str) -> Vec<String> {
    let sandbox = start();
    let producer = config(&sandbox)
        .set("enable.idempotence", idempotence)
        .create()
        .unwrap();
    sandbox.drop_next_response(Api::Produce);
    send(&producer, "order-1").await;
    assert_eq!(sandbox.status().unwrap().dropped_responses, 1);
    read_orders(&sandbox, 1)
}

#[tokio::test]
async fn a_lost_response_duplicates_the_order_without_idempotence() {
    assert_eq!(
        send_with_lost_response("false").await,
        ["order-1", "order-1"]
    );
}

#[tokio::test]
async fn idempotence_prevents_the_duplicate() {
    assert_eq!(send_with_lost_response("true").await, ["order-1"]);
}

#[tokio::test]
async fn a_transaction_survives_the_death_of_the_leader_and_a_lost_commit_response() {
    let sandbox = start();
    let producer: FutureProducer = config(&sandbox)
        .set("transactional.id", "checkout")
        .create()
        .unwrap();
    producer.init_transactions(TIMEOUT).unwrap();
    producer.begin_transaction().unwrap();
    send(&producer, "order-1").await;

    sandbox.kill(sandbox.leader("orders", 0).unwrap()).unwrap();
    send(&producer, "order-2").await;

    sandbox.drop_next_response(Api::EndTxn);
    producer.commit_transaction(TIMEOUT).unwrap();
    assert_eq!(sandbox.status().unwrap().dropped_responses, 1);
    assert_eq!(read_orders(&sandbox, 2), ["order-1", "order-2"]);
}
