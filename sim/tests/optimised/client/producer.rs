//! Batching, compression, pipelining, backpressure and failed records.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{RefUnwindSafe, UnwindSafe};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use highwater_client_sim::{
    Acks, Compression, Config, DeliveryFuture, Error, KafkaConsumer, KafkaProducer,
    KafkaShareConsumer, ProducerRecord,
};
use highwater_core::ErrorCode;
use highwater_core::records::Header;
use highwater_sim::{Cluster, Fault, now, random, sleep};

use super::{MILLISECOND, SECOND, config, number, simulation, within};

fn producer(cluster: &Cluster, change: impl FnOnce(&mut Config)) -> KafkaProducer {
    let mut config = config(&cluster.bootstrap_servers());
    change(&mut config);
    KafkaProducer::new(&config).unwrap()
}

fn record(topic: &str, key: u64, size: usize) -> ProducerRecord {
    ProducerRecord::new(topic, vec![7; size]).key(key.to_string())
}

async fn enqueue(producer: &KafkaProducer, topic: &str, count: u64) -> Vec<DeliveryFuture> {
    let mut deliveries = Vec::new();
    for key in 0..count {
        deliveries.push(producer.enqueue(record(topic, key, 100)).await.unwrap());
    }
    deliveries
}

/// Returns the headers of the stored batches of partition 0, from offset `from` on.
async fn batches(cluster: &Cluster, topic: &str, from: i64) -> Vec<Header> {
    let mut client = config(&cluster.bootstrap_servers()).client().unwrap();
    let from = BTreeMap::from([(0, from)]);
    let fetched = client.fetch(topic, &from, SECOND).await.unwrap();
    let (mut rest, mut headers) = (&fetched[0].batches[..], Vec::new());
    while let Some(header) = Header::parse(rest) {
        rest = &rest[header.len as usize..];
        headers.push(header);
    }
    headers
}

#[test]
fn clients_are_created_without_a_runtime_and_can_move_between_threads() {
    fn shared<T: Send + Sync + Unpin + UnwindSafe + RefUnwindSafe>(_: &T) {}
    fn sendable(_: impl Send) {}
    let config = Config::new("localhost:9092");
    let mut producer = KafkaProducer::new(&config).unwrap();
    let mut consumer = KafkaConsumer::subscribe(&config, "group", &["in"]).unwrap();
    let mut worker = KafkaShareConsumer::subscribe(&config, "workers", &["in"]).unwrap();
    shared(&producer);
    sendable(producer.send("out", "", ""));
    sendable(producer.enqueue(record("out", 0, 0)));
    sendable(producer.flush());
    sendable(producer.send_offsets_to_transaction(&consumer));
    sendable(async {
        producer.begin_transaction().await?;
        producer.partition_for("out", b"").await?;
        producer.commit_transaction().await?;
        consumer.poll(SECOND).await?;
        consumer.commit().await?;
        consumer.close().await?;
        worker.poll(SECOND).await?;
        worker.drain().await?;
        worker.close().await
    });
}

#[test]
fn a_batch_is_sent_when_it_is_full_has_lingered_or_is_flushed() {
    simulation(1).nodes(1).run(async |cluster| {
        let mut producer = producer(&cluster, |config| {
            (config.linger, config.batch_size) = (5 * SECOND, 1_400);
        });
        let start = now();
        for (offset, delivery) in (0..).zip(enqueue(&producer, "in", 25).await) {
            assert_eq!(delivery.await.unwrap().offset, Some(offset));
            assert_eq!(now() - start >= 5 * SECOND, offset >= 20, "offset {offset}");
        }
        enqueue(&producer.clone(), "in", 2).await;
        within(SECOND, producer.flush()).await.unwrap().unwrap();
        let stored = batches(&cluster, "in", 0).await;
        assert_eq!(
            Vec::from_iter(stored.iter().map(|one| one.count)),
            [10, 10, 5, 2]
        );
    });
}

#[test]
fn batches_are_compressed_and_use_the_chosen_guarantees() {
    simulation(1).nodes(1).run(async |cluster| {
        let settings = [
            (Compression::Gzip, Acks::All, true),
            (Compression::Snappy, Acks::All, false),
            (Compression::Lz4, Acks::Leader, true),
            (Compression::Zstd, Acks::None, true),
        ];
        for (round, (codec, acks, is_idempotent)) in (0..).zip(settings) {
            let producer = producer(&cluster, |config| {
                (config.compression, config.acks) = (codec, acks);
                config.enable_idempotence = is_idempotent;
            });
            let last = enqueue(&producer, "in", 50).await.pop().unwrap();
            assert_eq!(last.await.unwrap().offset.is_none(), acks == Acks::None);
            let [batch] = batches(&cluster, "in", round * 50).await[..] else {
                panic!("the records form one batch");
            };
            assert_eq!(batch.compression(), Some(codec));
            assert!(batch.len < 1_000, "{batch:?}");
            assert_eq!(batch.has_producer(), round == 0);
        }
        assert_eq!(cluster.records("in").await.len(), 200);
    });
}

#[test]
fn records_keep_their_fields_and_those_without_a_key_use_all_partitions() {
    simulation(3).nodes(1).run(async |cluster| {
        let producer = producer(&cluster, |_| {});
        let tombstone = ProducerRecord::tombstone("out", "key").header("name", "value");
        let tombstone = tombstone.partition(2).timestamp(1_000);
        producer.send_record(tombstone.clone()).await.unwrap();
        let stored = cluster.records("out").await.remove(0);
        assert_eq!((stored.partition, stored.timestamp), (2, 1_000));
        assert_eq!((stored.value, stored.headers), (None, tombstone.headers));
        let mut partitions = BTreeSet::new();
        for _ in 0..3 {
            let sent = producer.send_record(ProducerRecord::new("in", "")).await;
            partitions.insert(sent.unwrap().partition);
        }
        assert_eq!(partitions.len(), 3);
    });
}

#[test]
fn pipelining_saves_round_trips() {
    simulation(1).run(async |cluster| {
        let mut times = Vec::new();
        for max in [1, 5] {
            let mut producer = producer(&cluster, |config| {
                (config.max_in_flight, config.batch_size) = (max, 0);
            });
            let start = now();
            enqueue(&producer, "in", 100).await;
            producer.flush().await.unwrap();
            times.push(now() - start);
        }
        assert!(times[1] * 2 < times[0], "{times:?}");
    });
}

#[test]
fn a_full_buffer_blocks_and_dropping_the_producer_fails_its_records() {
    simulation(1).nodes(1).run(async |cluster| {
        let producer = producer(&cluster, |config| config.buffer_memory = 1_400);
        producer.send_record(record("in", 0, 5_000)).await.unwrap();
        cluster.pause(1);
        enqueue(&producer, "in", 10).await;
        let blocked = producer.enqueue(record("in", 10, 100));
        assert!(within(3 * SECOND, blocked).await.is_none());
        cluster.resume(1);
        producer.send_record(record("in", 11, 100)).await.unwrap();
        let unsent = producer.enqueue(record("in", 12, 100)).await.unwrap();
        drop(producer);
        assert!(unsent.await.is_err());
        let keys = Vec::from_iter(cluster.records("in").await.iter().map(number));
        assert_eq!(keys, [0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 11]);
    });
}

#[test]
fn a_rejected_record_fails_alone_and_every_clone_learns_of_it() {
    simulation(1).nodes(1).run(async |cluster| {
        let configs = [("max.message.bytes", "1000")];
        cluster.create_topic("small", 1, &configs).await;
        let producer = producer(&cluster, |config| config.batch_size = 0);
        let clone = producer.clone();
        for key in 0..10 {
            let size = if key % 4 == 1 { 2_000 } else { 10 };
            producer.enqueue(record("small", key, size)).await.unwrap();
        }
        for mut producer in [producer, clone] {
            let code = producer.flush().await.unwrap_err().code();
            assert_eq!(code, Some(ErrorCode::MessageTooLarge.code()));
            producer.flush().await.unwrap();
        }
        let keys = Vec::from_iter(cluster.records("small").await.iter().map(number));
        assert_eq!(keys, [0, 2, 3, 4, 6, 7, 8]);
    });
}

#[test]
fn a_commit_flushes_and_fails_if_a_record_has_failed() {
    simulation(1).nodes(1).run(async |cluster| {
        let mut config = config(&cluster.bootstrap_servers());
        config.linger = 60 * SECOND;
        let mut producer = KafkaProducer::transactional(&config, "id").await.unwrap();
        for size in [2 << 20, 10] {
            producer.begin_transaction().await.unwrap();
            enqueue(&producer, "out", 3).await;
            producer.enqueue(record("in", 0, size)).await.unwrap();
            if let Err(error) = producer.commit_transaction().await {
                assert!(error.to_string().contains("MESSAGE_TOO_LARGE"), "{error}");
                producer.abort_transaction().await.unwrap();
            }
        }
        producer.flush().await.unwrap();
        sleep(SECOND).await;
        assert_eq!(cluster.records("out").await.len(), 3);
    });
}

#[test]
fn records_fail_after_the_retry_timeout_and_the_producer_recovers() {
    simulation(1).nodes(1).run(async |cluster| {
        let mut producer = producer(&cluster, |config| {
            (config.retry_timeout, config.batch_size) = (3 * SECOND, 0);
        });
        producer.send("in", "0", "").await.unwrap();
        cluster.power_loss(1);
        let start = now();
        for delivery in enqueue(&producer, "in", 20).await {
            delivery.await.unwrap_err();
        }
        assert!((3..8).contains(&(now() - start).as_secs()));
        cluster.restart(1);
        cluster.ready().await;
        producer.send("in", "1", "").await.unwrap();
        assert_eq!(cluster.records("in").await.len(), 2);
    });
}

/// Sends increasing keys in bursts of small batches. Returns the keys that were acknowledged, and the number of failures.
async fn send_bursts(servers: &str, retry_timeout: Duration) -> Result<(Vec<u64>, usize), Error> {
    let mut config = config(servers);
    (config.retry_timeout, config.batch_size) = (retry_timeout, 100);
    let (producer, mut deliveries) = (KafkaProducer::new(&config)?, Vec::new());
    for key in 0..1_000 {
        deliveries.push(producer.enqueue(record("out", key, 10)).await?);
        if random(0..20) == 0 {
            sleep(random(0..320) as u32 * MILLISECOND).await;
        }
    }
    let (mut acknowledged, mut failures) = (Vec::new(), 0);
    for (key, delivery) in (0..).zip(deliveries) {
        match delivery.await {
            Ok(_) => acknowledged.push(key),
            Err(_) => failures += 1,
        }
    }
    Ok((acknowledged, failures))
}

#[test]
fn pipelined_records_are_written_once_and_in_order_under_faults() {
    let is_survivable = |fault: &Fault| !matches!(fault, Fault::ProcessCrash | Fault::Aimed);
    let faults = Vec::from_iter(Fault::ALL.iter().copied().filter(is_survivable));
    for retry_timeout in [120 * SECOND, SECOND / 2] {
        let simulation = simulation(2).seeds(4).random_faults(&faults, 8 * SECOND);
        simulation.run(async move |cluster| {
            let result = Arc::new(Mutex::new(None));
            let shared = Arc::clone(&result);
            cluster.spawn("producer", move |servers| {
                let shared = Arc::clone(&shared);
                async move {
                    let sent = send_bursts(&servers, retry_timeout).await?;
                    *shared.lock().unwrap() = Some(sent);
                    Ok::<_, Error>(())
                }
            });
            cluster.random_faults_ended().await;
            while cluster.exit_status("producer").is_none() {
                sleep(SECOND).await;
            }
            let (acknowledged, failures) = result.lock().unwrap().take().unwrap();
            assert!(failures == 0 || retry_timeout < SECOND);
            let mut stored = cluster.records("out").await;
            let keys = BTreeSet::from_iter(stored.iter().map(number));
            assert_eq!(keys.len(), stored.len(), "a record was written twice");
            stored.retain(|record| acknowledged.binary_search(&number(record)).is_ok());
            assert_eq!(stored.len(), acknowledged.len(), "a record was lost");
            assert!(stored.is_sorted_by_key(|record| (record.partition, number(record))));
        });
    }
}

#[test]
fn a_send_that_is_repeated_after_timeouts_queues_no_copies() {
    simulation(1).nodes(1).run(async |cluster| {
        let mut producer = producer(&cluster, |_| {});
        producer.send("in", "0", "").await.unwrap();
        cluster.pause(1);
        for _ in 0..20 {
            assert!(within(SECOND, producer.send("in", "1", "")).await.is_none());
        }
        cluster.resume(1);
        producer.send("in", "1", "").await.unwrap();
        // Attempts that were on the wire may be written, and one connection has at most five.
        assert!(cluster.records("in").await.len() <= 1 + 5 + 1);
    });
}
