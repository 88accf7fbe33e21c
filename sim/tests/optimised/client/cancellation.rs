//! Cancelled calls neither hang a client nor lose records.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_client_sim::{
    AcknowledgeType, Config, Error, KafkaConsumer, KafkaProducer, KafkaShareConsumer,
    ProducerRecord,
};
use highwater_sim::{Cluster, Fault, Simulation, random, sleep};

use super::{
    MILLISECOND, SECOND, committed, config, feed, number, simulation, subscribe, take, within,
};

/// Cancels `call` at a random moment, unless it is fast.
async fn hurried<T>(call: impl Future<Output = T>) -> Option<T> {
    let max = [5, 50, 1_000][random(0..3) as usize];
    within(Duration::from_millis(random(0..max)), call).await
}

/// Repeats a call until it is not cancelled.
async fn repeated<T>(mut call: impl AsyncFnMut() -> T) -> T {
    loop {
        if let Some(done) = hurried(call()).await {
            return done;
        }
    }
}

async fn start_workers_at_earliest(cluster: &Cluster) {
    cluster
        .set_group_config("workers", "share.auto.offset.reset", "earliest")
        .await;
}

/// The timers are shorter than the default request timeout. One of the nodes is the coordinator, and one the first bootstrap server.
#[test]
fn cancelled_polls_get_past_a_node_that_stays_down() {
    for (node, timer) in [(1, SECOND), (2, 10 * MILLISECOND), (3, 100 * MILLISECOND)] {
        simulation(3).run(async move |cluster| {
            start_workers_at_earliest(&cluster).await;
            let config = Config::new(&cluster.bootstrap_servers());
            let mut consumer = KafkaConsumer::subscribe(&config, "group", &["in"]).unwrap();
            let mut worker = KafkaShareConsumer::subscribe(&config, "workers", &["in"]).unwrap();
            let producer = KafkaProducer::new(&config).unwrap();
            let (mut consumed, mut worked) = (Vec::new(), BTreeSet::new());
            for end in [10, 20] {
                for key in end - 10..end {
                    let record = ProducerRecord::new("in", "").key(key.to_string());
                    within(timer, producer.enqueue(record).await.unwrap()).await;
                }
                while consumed.len() < end || worked.len() < end {
                    if let Some(records) = within(timer, consumer.poll(60 * SECOND)).await {
                        consumed.extend(records.unwrap().iter().map(number));
                    }
                    // Acknowledgements fail with the node that holds their locks.
                    let jobs = within(timer, worker.poll(60 * SECOND)).await;
                    for job in jobs.into_iter().flatten().flatten() {
                        worked.insert(number(&job.record));
                        worker.acknowledge(&job, AcknowledgeType::Accept);
                    }
                }
                if end == 10 {
                    consumer.commit().await.unwrap();
                    cluster.power_loss(node);
                }
            }
            consumed.sort_unstable();
            assert_eq!(consumed, Vec::from_iter(0..20));
        });
    }
}

fn faulty() -> Simulation {
    simulation(2)
        .seeds(3)
        .random_faults(Fault::ALL, 10 * SECOND)
}

async fn feed_slowly(cluster: &Cluster) {
    for key in 0..50 {
        feed(cluster, key..key + 1).await;
        sleep(SECOND / 5).await;
    }
}

async fn copy_in_transactions(servers: String, id: &str) -> Result<(), Error> {
    let mut config = config(&servers);
    config.max_poll_records = 3;
    let mut producer = repeated(async || KafkaProducer::transactional(&config, id).await).await?;
    let mut consumer = KafkaConsumer::subscribe(&config, "group", &["in"])?;
    loop {
        let records = repeated(async || consumer.poll(SECOND).await).await?;
        if records.is_empty() {
            continue;
        }
        repeated(async || producer.begin_transaction().await).await?;
        // The outcomes are ignored, because the commit must fail unless all calls have succeeded.
        let is_hurried = random(0..4) == 0;
        let limit = || if is_hurried { random(0..40) as u32 } else { 5_000 } * MILLISECOND;
        for record in records {
            within(limit(), producer.send("out", record.key.unwrap(), "")).await;
        }
        let mut offsets = Box::pin(producer.send_offsets_to_transaction(&consumer));
        tokio::select! {
            biased;
            _ = &mut offsets => {}
            () = sleep(limit()) => {}
        }
        drop(offsets);
        if repeated(async || producer.commit_transaction().await)
            .await
            .is_err()
        {
            repeated(async || producer.abort_transaction().await).await?;
            consumer.rewind();
        }
    }
}

#[test]
fn transactions_are_exactly_once_with_cancellations_and_faults() {
    faulty().run(async |cluster| {
        for id in ["first", "second"] {
            cluster.spawn(id, move |servers| copy_in_transactions(servers, id));
        }
        feed_slowly(&cluster).await;
        cluster.assert_exactly_once("in", "out").await;
    });
}

async fn copy_and_commit(servers: String) -> Result<(), Error> {
    let mut producer = KafkaProducer::new(&config(&servers))?;
    let mut consumer = KafkaConsumer::subscribe(&config(&servers), "group", &["in"])?;
    loop {
        for record in repeated(async || consumer.poll(SECOND).await).await? {
            let copy = ProducerRecord::new("out", "").key(record.key.unwrap());
            repeated(async || producer.enqueue(copy.clone()).await).await?;
        }
        repeated(async || producer.flush().await).await?;
        hurried(consumer.commit()).await;
    }
}

async fn work(servers: String) -> Result<(), Error> {
    let mut producer = KafkaProducer::new(&config(&servers))?;
    let mut worker = KafkaShareConsumer::subscribe(&config(&servers), "workers", &["in"])?;
    loop {
        let mut jobs = hurried(worker.poll(SECOND)).await.transpose()?;
        if jobs.is_none() && random(0..4) == 0 {
            jobs = hurried(worker.drain()).await.transpose()?;
        }
        for job in jobs.into_iter().flatten() {
            let key = job.record.key.clone().unwrap();
            producer.send("done", key, "").await?;
            worker.acknowledge(&job, AcknowledgeType::Accept);
        }
        hurried(worker.commit()).await;
    }
}

#[test]
fn both_consumers_are_at_least_once_with_cancellations_and_faults() {
    faulty().topic("done", 1).run(async |cluster| {
        start_workers_at_earliest(&cluster).await;
        cluster.spawn("copier", copy_and_commit);
        cluster.spawn("worker", work);
        feed_slowly(&cluster).await;
        cluster.assert_at_least_once("in", "out").await;
        cluster.assert_at_least_once("in", "done").await;
    });
}

#[test]
fn a_cancelled_commit_continues_and_its_repetition_reports_a_failure() {
    simulation(1).nodes(1).run(async |cluster| {
        let mut config = config(&cluster.bootstrap_servers());
        config.retry_timeout = SECOND;
        config.max_poll_interval = Some(60 * SECOND);
        let mut consumer = KafkaConsumer::subscribe(&config, "group", &["in"]).unwrap();
        for (key, outage) in [(0, SECOND / 2), (1, 5 * SECOND)] {
            feed(&cluster, key..key + 1).await;
            take(&mut consumer, 1).await;
            cluster.partition(1);
            assert!(within(SECOND / 10, consumer.commit()).await.is_none());
            sleep(outage).await;
            cluster.heal();
            sleep(SECOND).await;
            assert_eq!(consumer.commit().await.is_ok(), key == 0);
            assert!(committed(&cluster).await >= Some(1));
        }
    });
}

#[test]
fn polls_without_a_timeout_make_progress() {
    simulation(1).nodes(1).run(async |cluster| {
        let mut consumer = subscribe(&cluster);
        feed(&cluster, 0..1).await;
        while consumer.poll(Duration::ZERO).await.unwrap().is_empty() {}
        feed(&cluster, 1..2).await;
        assert_eq!(consumer.poll(Duration::MAX).await.unwrap().len(), 1);
    });
}
