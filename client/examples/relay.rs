//! Copies a topic, with the settings that let it run beside rdkafka instances of the same service: `relay HOST:PORT GROUP INPUT OUTPUT`.
//!
//! It prints its number of partitions after each poll, and stops when its standard input closes.

use std::time::Duration;

use highwater_client::{
    Assignor, Config, KafkaConsumer, KafkaProducer, Partitioner, ProducerRecord,
};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn std::error::Error>> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [servers, group, input, output] = &arguments[..] else {
        return Err("usage: relay HOST:PORT GROUP INPUT OUTPUT".into());
    };
    let mut config = Config::new(servers);
    config.partitioner = Partitioner::Librdkafka;
    config.assignor = Assignor::CooperativeSticky;
    config.session_timeout = Duration::from_secs(6);
    let mut consumer = KafkaConsumer::subscribe(&config, group, &[input])?;
    let mut producer = KafkaProducer::new(&config)?;
    let stdin = std::thread::spawn(|| std::io::stdin().lines().count());
    while !stdin.is_finished() {
        for record in consumer.poll(Duration::from_millis(200)).await? {
            let copy = ProducerRecord::new(output, record.value.unwrap_or_default());
            producer
                .enqueue(copy.key(record.key.unwrap_or_default()))
                .await?;
        }
        producer.flush().await?;
        // If the group has moved on, the next poll continues from the committed offsets.
        if let Err(error) = consumer.commit().await {
            eprintln!("{error}");
        }
        println!("{}", consumer.assignment().count());
    }
    Ok(consumer.close().await?)
}
