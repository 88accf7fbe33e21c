//! The services of a small shop. Each reads `orders`, and is correct unless it is given one of its bugs.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use bytes::Bytes;
use highwater_client_sim::{
    AcknowledgeType, Acks, Config, ConsumerRecord, Error, Isolation, KafkaConsumer, KafkaProducer,
    KafkaShareConsumer, Producer, Record,
};
use highwater_core::records::Compression;
use highwater_sim::{Remote, Store, sleep};
use madsim::time::timeout;

const POLL: Duration = Duration::from_secs(1);
const WORK: Duration = Duration::from_millis(20);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Bug {
    None,
    CommitBeforeWorker,
    IgnoredSendError,
    AcksOne,
    NoIdempotence,
    ResendAfterTimeout,
    DeduplicationInMemory,
    NewIdempotencyKey,
    CheckThenAct,
    StateAcrossRebalance,
    NoOutbox,
    OutboxDeletedFirst,
    NoRewind,
    SharedTransactionalId,
    OffsetsOutsideTransaction,
    ReadUncommitted,
    AcceptBeforeWork,
}

#[derive(Default)]
pub(crate) struct Tables {
    /// The orders that have earned loyalty points, by partition.
    pub(crate) points: BTreeMap<i32, Vec<Bytes>>,
    shipped: BTreeSet<Bytes>,
    outbox: BTreeSet<Bytes>,
}

/// What one process of a service is given.
#[derive(Clone)]
pub(crate) struct Context {
    pub(crate) config: Config,
    pub(crate) bug: Bug,
    pub(crate) number: usize,
    pub(crate) database: Store<Tables>,
    pub(crate) cards: Remote,
}

fn key(order: &ConsumerRecord) -> Bytes {
    order.key.clone().unwrap()
}

fn subscribe(context: &Context) -> Result<KafkaConsumer, Error> {
    KafkaConsumer::subscribe(&context.config, "shop", &["orders"])
}

async fn send_unsafely(config: &Config, acks: Acks, order: &ConsumerRecord) -> Result<(), Error> {
    let record = Record {
        key: order.key.clone(),
        timestamp: order.timestamp,
        ..Record::default()
    };
    let mut producer = Producer::without_idempotence(acks);
    config
        .client()?
        .produce(
            &mut producer,
            ("output", order.partition),
            &[record],
            Compression::None,
        )
        .await
        .map(drop)
}

/// At least once.
pub(crate) async fn mailer(context: Context) -> Result<(), Error> {
    let (mut consumer, mut producer) = (subscribe(&context)?, KafkaProducer::new(&context.config)?);
    let (queue, mut queued) = tokio::sync::mpsc::unbounded_channel::<Bytes>();
    let mut worker = KafkaProducer::new(&context.config)?;
    madsim::task::spawn(async move {
        while let Some(key) = queued.recv().await {
            sleep(WORK).await;
            while worker.send("output", key.clone(), "mail").await.is_err() {}
        }
    });
    loop {
        for order in consumer.poll(POLL).await? {
            match context.bug {
                Bug::CommitBeforeWorker => queue.send(key(&order)).unwrap(),
                Bug::IgnoredSendError => drop(producer.send("output", key(&order), "mail").await),
                Bug::AcksOne => send_unsafely(&context.config, Acks::Leader, &order).await?,
                _ => drop(producer.send("output", key(&order), "mail").await?),
            }
        }
        consumer.commit().await?;
    }
}

/// At most once.
pub(crate) async fn alerter(context: Context) -> Result<(), Error> {
    let (mut consumer, mut producer) = (subscribe(&context)?, KafkaProducer::new(&context.config)?);
    loop {
        let orders = consumer.poll(POLL).await?;
        consumer.commit().await?;
        for order in orders {
            match context.bug {
                Bug::NoIdempotence => send_unsafely(&context.config, Acks::All, &order).await?,
                Bug::ResendAfterTimeout => {
                    while timeout(3 * POLL, producer.send("output", key(&order), "alert"))
                        .await
                        .is_err()
                    {}
                }
                _ => drop(producer.send("output", key(&order), "alert").await?),
            }
        }
    }
}

/// Charges each card exactly once.
pub(crate) async fn payments(context: Context) -> Result<(), Error> {
    let (mut consumer, mut charged) = (subscribe(&context)?, BTreeSet::new());
    loop {
        for order in consumer.poll(POLL).await? {
            if context.bug == Bug::DeduplicationInMemory && !charged.insert(key(&order)) {
                continue;
            }
            let fresh_key = || format!("{}", highwater_sim::random(0..u64::MAX));
            let for_this_process = fresh_key();
            loop {
                let idempotency_key = match context.bug {
                    Bug::DeduplicationInMemory => for_this_process.clone(),
                    Bug::NewIdempotencyKey => fresh_key(),
                    _ => format!("charge-{}", key(&order).escape_ascii()),
                };
                if context
                    .cards
                    .call(key(&order), Some(&idempotency_key))
                    .await
                    .is_ok()
                {
                    break;
                }
            }
        }
        consumer.commit().await?;
    }
}

/// Grants points exactly once.
pub(crate) async fn loyalty(context: Context) -> Result<(), Error> {
    let (mut consumer, database) = (subscribe(&context)?, &context.database);
    let mut cache: BTreeMap<i32, Vec<Bytes>> = BTreeMap::new();
    loop {
        for order in consumer.poll(POLL).await? {
            let (id, partition) = (key(&order), order.partition);
            let rows = |tables: &mut Tables| tables.points.entry(partition).or_default().clone();
            if context.bug == Bug::CheckThenAct {
                // Without a step of the store, so that only a fault after the fetch can strike in between.
                if !database.read(|tables| {
                    tables
                        .points
                        .get(&partition)
                        .is_some_and(|rows| rows.contains(&id))
                }) {
                    sleep(WORK).await;
                    database
                        .transaction("insert", |tables| {
                            tables.points.entry(partition).or_default().push(id)
                        })
                        .await;
                }
                continue;
            }
            if context.bug == Bug::StateAcrossRebalance && !cache.contains_key(&partition) {
                cache.insert(partition, database.transaction("load", rows).await);
            }
            let grant = |tables: &mut Tables| {
                let stored = tables.points.entry(partition).or_default();
                if !stored.contains(&id) {
                    stored.push(id.clone());
                    if let Some(cached) = cache.get_mut(&partition) {
                        cached.push(id.clone());
                        stored.clone_from(cached);
                    }
                }
            };
            database.transaction("grant", grant).await;
        }
        consumer.commit().await?;
    }
}

/// Records each shipment once, and announces it at least once.
pub(crate) async fn shipping(context: Context) -> Result<(), Error> {
    let (mut consumer, mut producer) = (subscribe(&context)?, KafkaProducer::new(&context.config)?);
    let database = &context.database;
    loop {
        for order in consumer.poll(POLL).await? {
            if context.bug != Bug::NoOutbox {
                database
                    .transaction("ship", |tables| {
                        tables.shipped.insert(key(&order)) && tables.outbox.insert(key(&order))
                    })
                    .await;
            } else if database
                .transaction("ship", |tables| tables.shipped.insert(key(&order)))
                .await
            {
                producer.send("output", key(&order), "shipped").await?;
            }
        }
        consumer.commit().await?;
        for row in database.read(|tables| tables.outbox.clone()) {
            if context.bug == Bug::OutboxDeletedFirst {
                database
                    .transaction("delete", |tables| tables.outbox.remove(&row))
                    .await;
            }
            producer.send("output", row.clone(), "shipped").await?;
            database
                .transaction("delete", |tables| tables.outbox.remove(&row))
                .await;
        }
    }
}

/// Exactly once.
pub(crate) async fn invoicer(mut context: Context) -> Result<(), Error> {
    if context.bug == Bug::ReadUncommitted {
        context.config.isolation = Isolation::ReadUncommitted;
    }
    let number = if context.bug == Bug::SharedTransactionalId {
        0
    } else {
        context.number
    };
    let mut producer =
        KafkaProducer::transactional(&context.config, &format!("invoicer-{number}")).await?;
    let mut consumer = subscribe(&context)?;
    loop {
        let orders = consumer.poll(POLL).await?;
        if orders.is_empty() {
            continue;
        }
        producer.begin_transaction().await?;
        let written = async {
            for order in &orders {
                producer.send("output", key(order), "invoice").await?;
            }
            match context.bug {
                Bug::OffsetsOutsideTransaction => Ok(()),
                _ => producer.send_offsets_to_transaction(&consumer).await,
            }
        };
        if written.await.is_err() {
            producer.abort_transaction().await?;
            if context.bug != Bug::NoRewind {
                consumer.rewind();
            }
            continue;
        }
        producer.commit_transaction().await?;
        if context.bug == Bug::OffsetsOutsideTransaction {
            consumer.commit().await?;
        }
    }
}

/// At least once, as a queue.
pub(crate) async fn packer(context: Context) -> Result<(), Error> {
    let mut consumer = KafkaShareConsumer::subscribe(&context.config, "packers", &["orders"])?;
    let mut producer = KafkaProducer::new(&context.config)?;
    loop {
        for job in consumer.poll(POLL).await? {
            if context.bug == Bug::AcceptBeforeWork {
                consumer.acknowledge(&job, AcknowledgeType::Accept);
                consumer.commit().await?;
            }
            sleep(WORK).await;
            producer.send("output", key(&job.record), "packed").await?;
            if context.bug != Bug::AcceptBeforeWork {
                consumer.acknowledge(&job, AcknowledgeType::Accept);
            }
        }
        consumer.commit().await?;
    }
}
