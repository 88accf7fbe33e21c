//! An application on `highwater-client`: a producer, and two transactional processors that copy its records.
//!
//! The other workloads send raw requests, to choose their versions and check every response. This one tests the client's routing,
//! retries and error recovery.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_client::{Config, ConsumerRecord, Error, KafkaConsumer, KafkaProducer};
use highwater_io_sim::clock;
use madsim::runtime::NodeHandle;

use super::Signal;
use crate::events::{self, Kind};
use crate::library::cluster::TopicReader;
use crate::library::delivery::{Delivery, Guarantee};
use crate::library::{draw, timeline};
use crate::plan::Feature;
use crate::world::World;

const INPUT: &str = "application-input";
const OUTPUT: &str = "application-output";
const BACKOFF: Duration = Duration::from_millis(100);

/// Creates a topic, with as many attempts as that takes. A replication factor of -1 selects the default.
pub(crate) async fn create_topic(
    config: &Config,
    name: &str,
    partitions: i32,
    replication_factor: i16,
    configs: &[(&str, &str)],
) {
    let mut client = config.client().expect("the nodes' addresses are valid");
    while let Err(error) = client
        .create_topic(name, partitions, replication_factor, configs)
        .await
    {
        timeline::note(format_args!("cannot create {error}"));
        clock::sleep(BACKOFF).await;
    }
}

pub(crate) async fn run(
    world: World,
    mut config: Config,
    machines: Vec<NodeHandle>,
    finish: Signal,
) {
    config.session_timeout = Duration::from_secs(6);
    config.transaction_timeout = Duration::from_secs(draw::pick(&[2, 10]));
    config.max_poll_records = draw::pick(&[1, 5, 500]);
    for topic in [INPUT, OUTPUT] {
        create_topic(&config, topic, 2, -1, &[]).await;
    }
    let processors = machines.iter().enumerate();
    let processors = Vec::from_iter(
        processors.map(|(index, machine)| machine.spawn(supervise(config.clone(), index))),
    );
    let acknowledged = produce(&config, &finish).await;
    let delivery = Delivery::new(Guarantee::ExactlyOnce, INPUT, OUTPUT);
    let mut readers = [INPUT, OUTPUT].map(|topic| {
        TopicReader::new(
            config.client().expect("the nodes' addresses are valid"),
            topic,
        )
    });
    // If the output never completes, the check for progress fails the seed.
    loop {
        let before = readers[1].records.len();
        let is_read = readers[0].catch_up().await.is_ok() && readers[1].catch_up().await.is_ok();
        if is_read && delivery.is_complete(&readers[0].records, &readers[1].records) {
            break;
        }
        if readers[1].records.len() > before {
            world.got_on();
        }
        clock::sleep(BACKOFF).await;
    }
    processors.iter().for_each(|processor| processor.abort());
    let [input, output] = readers.map(|reader| reader.records);
    let checked = check_input(&acknowledged, &input).and_then(|()| {
        delivery
            .check(&input, &output)
            .map_err(|violation| violation.what)
    });
    if let Err(what) = checked {
        world.violate("application", what);
    }
}

/// Sends each key once, and returns the keys that were acknowledged. The last send succeeds.
async fn produce(config: &Config, finish: &Signal) -> Vec<String> {
    let mut producer = KafkaProducer::new(config).expect("the nodes' addresses are valid");
    let mut acknowledged = Vec::new();
    for number in 0.. {
        let (key, is_last) = (format!("key-{number}"), finish.is_told());
        match producer.send(INPUT, key.clone(), "value").await {
            Ok(_) => acknowledged.push(key),
            Err(error) => {
                timeline::note(format_args!("cannot send {key}: {error}"));
                events::cover(Kind::ApplicationSendFailed);
                clock::sleep(BACKOFF).await;
                continue;
            }
        }
        if is_last {
            break;
        }
        clock::sleep(draw::ms(1..600)).await;
    }
    acknowledged
}

fn check_input(acknowledged: &[String], input: &[ConsumerRecord]) -> Result<(), String> {
    let mut keys = BTreeSet::new();
    if let Some(record) = input
        .iter()
        .find(|record| !keys.insert(record.key.as_deref()))
    {
        return Err(format!(
            "the idempotent producer wrote a record twice: {record:?}"
        ));
    }
    let lost = acknowledged
        .iter()
        .find(|key| !keys.contains(&Some(key.as_bytes())));
    lost.map_or(Ok(()), |key| {
        Err(format!("{key} was acknowledged, but is not in {INPUT}"))
    })
}

async fn supervise(mut config: Config, index: usize) {
    loop {
        let Err(error) = process(&config, index).await;
        timeline::note(format_args!("processor {index} starts again: {error}"));
        // The backlog may be more than one transaction can copy before its timeout.
        config.max_poll_records = (config.max_poll_records / 10).max(1);
        clock::sleep(BACKOFF).await;
    }
}

async fn process(config: &Config, index: usize) -> Result<std::convert::Infallible, Error> {
    let mut producer = KafkaProducer::transactional(config, &format!("processor-{index}")).await?;
    let mut consumer = KafkaConsumer::subscribe(config, "processors", &[INPUT])?;
    loop {
        let records = match consumer.poll(Duration::from_secs(1)).await {
            Ok(records) if records.is_empty() => continue,
            Ok(records) => records,
            Err(error) => {
                timeline::note(format_args!("processor {index} cannot poll: {error}"));
                clock::sleep(BACKOFF).await;
                continue;
            }
        };
        producer.begin_transaction().await?;
        let written = async {
            for record in records {
                producer
                    .send(OUTPUT, record.key.unwrap_or_default(), "copied")
                    .await?;
            }
            Ok::<_, Error>(())
        };
        let written = match written.await {
            Ok(()) => producer.send_offsets_to_transaction(&consumer).await,
            failed => failed,
        };
        if written.is_ok() && draw::percent(95) {
            producer.commit_transaction().await?;
            events::effect(Feature::Application);
        } else {
            timeline::note(format_args!("processor {index} aborts: {written:?}"));
            producer.abort_transaction().await?;
            consumer.rewind();
            events::cover(Kind::ApplicationAborted);
        }
    }
}
