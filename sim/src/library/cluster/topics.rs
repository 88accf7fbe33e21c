//! The test's own client: creates topics, writes input and reads output.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::Bytes;
use highwater_client::{
    Client, Config, ConsumerRecord, Error, KafkaProducer, RecordMetadata, When,
};
use highwater_core::{ErrorCode, Offset};
use highwater_io_sim::clock;

use super::Cluster;
use crate::library::timeline;

const RETRY_BACKOFF: Duration = Duration::from_millis(50);

impl Cluster {
    /// Creates a topic with the default replication factor, and waits until every node that is up knows it.
    ///
    /// `configs` are topic configs such as `("cleanup.policy", "compact")`.
    ///
    /// # Panics
    /// If the topic exists, or the controller rejects it.
    pub async fn create_topic(&self, name: &str, partitions: i32, configs: &[(&str, &str)]) {
        assert!(
            self.client().topic(name, false).await.is_err(),
            "cannot create topic {name}: it already exists"
        );
        let created = self
            .client()
            .create_topic(name, partitions, -1, configs)
            .await;
        created.unwrap_or_else(|error| panic!("cannot create {error}"));
        for node in &self.nodes {
            let mut client = Client::new(&node.address(), "test", Duration::from_secs(1))
                .expect("a node's address is valid");
            let deadline = clock::mono() + Duration::from_secs(5);
            // A node that is paused or partitioned cannot learn of the topic, so the wait has a limit.
            while node.is_ready()
                && clock::mono() < deadline
                && client.topic(name, false).await.is_err()
            {
                clock::sleep(RETRY_BACKOFF).await;
            }
        }
    }

    /// Writes one record exactly once, and returns when it is acknowledged. During a fault it retries for up to ten minutes,
    /// so a loop of these calls stalls. [`Self::feed`] does not.
    ///
    /// # Panics
    /// If a broker rejects the record, or the retries do not succeed.
    pub async fn produce(
        &self,
        topic: &str,
        key: impl Into<Bytes>,
        value: impl Into<Bytes>,
    ) -> RecordMetadata {
        self.check_running();
        let mut producer = self.shared.producer.lock().await;
        let producer = producer.get_or_insert_with(|| {
            KafkaProducer::new(&self.config()).expect("the nodes' addresses are valid")
        });
        let key = key.into();
        timeline::tell(
            madsim::plugin::node(),
            &key,
            format_args!("produced to {topic}"),
        );
        let sent = producer.send(topic, key, value).await;
        sent.unwrap_or_else(|error| panic!("cannot produce to {topic}: {error}"))
    }

    /// Returns the records that a `read_committed` consumer can see now, ordered by partition and offset.
    ///
    /// The records of a transaction become visible a moment after its commit returns.
    ///
    /// # Panics
    /// If the topic does not exist, or a partition has no leader for ten minutes.
    pub async fn records(&self, topic: &str) -> Vec<ConsumerRecord> {
        let mut reader = TopicReader::new(self.client(), topic);
        reader
            .catch_up()
            .await
            .unwrap_or_else(|error| panic!("cannot read {topic}: {error}"));
        reader
            .records
            .sort_by_key(|record| (record.partition, record.offset));
        reader.records
    }

    /// Returns the ID of a partition's leader. Waits until a node that is up serves requests as the leader.
    ///
    /// # Panics
    /// If the partition does not exist, or has no leader for ten minutes.
    pub async fn leader(&self, topic: &str, partition: i32) -> i32 {
        let mut client = self.client();
        let found = async {
            client.partitions(topic, &[partition]).await?;
            loop {
                // Metadata alone can still name a leader that has just crashed.
                client.offsets(topic, &[partition], When::End).await?;
                let partitions = client.topic(topic, false).await?.partitions;
                let leader = partitions
                    .iter()
                    .find(|one| one.partition_index == partition)
                    .map(|one| one.leader_id);
                if let Some(node) = leader
                    .and_then(|id| self.broker(id))
                    .filter(|node| !node.is_down())
                {
                    return Ok::<_, Error>(node.broker);
                }
                clock::sleep(RETRY_BACKOFF).await;
            }
        };
        found.await.unwrap_or_else(|error| {
            panic!("cannot find the leader of {topic}-{partition}: {error}")
        })
    }

    pub(crate) fn client(&self) -> Client {
        self.config()
            .client()
            .expect("the nodes' addresses are valid")
    }

    pub(super) fn config(&self) -> Config {
        self.check_running();
        let mut config = Config::new(&self.bootstrap_servers());
        "test".clone_into(&mut config.client_id);
        config.request_timeout = Duration::from_secs(2);
        config.retry_timeout = Duration::from_secs(600);
        config
    }
}

/// Reads a whole topic with `read_committed`, and continues where it stopped.
pub(crate) struct TopicReader {
    client: Client,
    topic: String,
    positions: BTreeMap<i32, Offset>,
    pub(crate) records: Vec<ConsumerRecord>,
}

impl TopicReader {
    pub(crate) fn new(client: Client, topic: &str) -> Self {
        Self {
            client,
            topic: topic.to_owned(),
            positions: BTreeMap::new(),
            records: Vec::new(),
        }
    }

    /// Reads up to the last stable offset of every partition.
    pub(crate) async fn catch_up(&mut self) -> Result<(), Error> {
        let partitions = self.client.partitions(&self.topic, &[]).await?;
        for (partition, end) in self
            .client
            .offsets(&self.topic, &partitions, When::Stable)
            .await?
        {
            while let position = *self.positions.entry(partition).or_default()
                && position < end
            {
                let from = BTreeMap::from([(partition, position)]);
                let fetched = match self.client.fetch(&self.topic, &from, RETRY_BACKOFF).await {
                    Err(error) if error.code() == Some(ErrorCode::OffsetOutOfRange.code()) => {
                        // Retention has deleted the first records.
                        let start = self
                            .client
                            .offsets(&self.topic, &[partition], When::Start)
                            .await?[&partition];
                        if start <= position {
                            return Err(error);
                        }
                        self.positions.insert(partition, start);
                        continue;
                    }
                    other => other?,
                };
                for fetched in fetched {
                    let (records, next) = fetched.records(&self.topic, position)?;
                    self.records.extend(records);
                    self.positions.insert(partition, next);
                }
            }
        }
        Ok(())
    }
}
