//! Input that keeps flowing during faults.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use bytes::Bytes;
use highwater_client::{Error, Record, partition_of};
use highwater_core::records::Compression;
use highwater_io_sim::clock;

use super::{Cluster, lock};
use crate::library::replay::Failure;
use crate::library::timeline;

/// With aimed faults, one in this many records is first written in a transaction that is aborted.
const ABORT_INTERVAL: usize = 20;

/// A partition that catches up after a fault adds no record to a batch that would then exceed this size.
const MAX_BATCH_BYTES: usize = 64 << 10;
const RECORD_OVERHEAD: usize = 32;

/// A record, when it is due, and whether an aborted copy precedes it.
type Planned = (Record, Duration, bool);

impl Cluster {
    /// Writes keys and values to a topic in the background, one record in each `interval`, and each exactly once. A partition without
    /// a leader delays only its own records. The delivery assertions and [`Self::random_faults_ended`] wait for the feed's end.
    ///
    /// With [`Fault::Aimed`](crate::Fault::Aimed), some records are preceded by a copy in an aborted transaction. The seed fails if a
    /// broker rejects a record.
    #[track_caller]
    pub fn feed<K: Into<Bytes>, V: Into<Bytes>>(
        &self,
        topic: &str,
        interval: Duration,
        records: impl IntoIterator<Item = (K, V)>,
    ) {
        let records = records
            .into_iter()
            .map(|(key, value)| (key.into(), value.into()));
        self.feed_bytes(topic, interval, records.collect());
    }

    /// Not generic, so that a test's crate does not compile it.
    #[track_caller]
    fn feed_bytes(&self, topic: &str, interval: Duration, records: Vec<(Bytes, Bytes)>) {
        self.check_running();
        let (mut due, is_aiming) = (clock::mono(), lock(&self.shared.observer).is_aiming);
        let planned = records
            .into_iter()
            .enumerate()
            .map(|(number, (key, value))| {
                due = due.saturating_add(interval);
                let record = Record {
                    key: Some(key),
                    value: Some(value),
                    ..Record::default()
                };
                (record, due, is_aiming && number % ABORT_INTERVAL == 2)
            });
        let (planned, topic) = (Vec::from_iter(planned), topic.to_owned());
        self.in_background(async move |cluster: Self| {
            let count = cluster.client().partitions(&topic, &[]).await?.len().max(1);
            let mut partitions: BTreeMap<usize, VecDeque<Planned>> = BTreeMap::new();
            for one in planned {
                partitions
                    .entry(partition_of(
                        one.0.key.as_deref().unwrap_or_default(),
                        count,
                    ))
                    .or_default()
                    .push_back(one);
            }
            for (partition, planned) in partitions {
                let topic = topic.clone();
                cluster.in_background(async move |cluster: Self| {
                    cluster
                        .feed_partition(&topic, partition as i32, planned)
                        .await
                });
            }
            Ok(())
        });
    }

    fn in_background<F: Future<Output = Result<(), Error>> + Send + 'static>(
        &self,
        work: impl FnOnce(Self) -> F,
    ) {
        *lock(&self.shared.unfinished) += 1;
        let (cluster, work) = (self.clone(), work(self.clone()));
        self.shared.test_machine.spawn(async move {
            if let Err(error) = work.await {
                cluster.fail(Failure {
                    property: "feed".to_owned(),
                    what: format!("cannot write the input: {error}"),
                });
            }
            *lock(&cluster.shared.unfinished) -= 1;
        });
    }

    async fn feed_partition(
        &self,
        topic: &str,
        partition: i32,
        mut planned: VecDeque<Planned>,
    ) -> Result<(), Error> {
        let mut client = self.client();
        let mut producer = client.producer().await?;
        while let Some(&(_, due, _)) = planned.front() {
            clock::sleep_until(due).await;
            let (mut batch, mut bytes) = (Vec::new(), 0);
            while let Some((record, _, is_copied)) = planned.pop_front_if(|(record, due, _)| {
                bytes += [&record.key, &record.value]
                    .into_iter()
                    .flatten()
                    .map(Bytes::len)
                    .sum::<usize>()
                    + RECORD_OVERHEAD;
                batch.is_empty() || *due <= clock::mono() && bytes <= MAX_BATCH_BYTES
            }) {
                let (key, record) = (
                    record.key.clone().unwrap_or_default(),
                    Record {
                        timestamp: clock::wall_ms(),
                        ..record
                    },
                );
                if is_copied {
                    timeline::tell(
                        madsim::plugin::node(),
                        &key,
                        format_args!(
                            "produced to {topic}-{partition} in a transaction that is then aborted"
                        ),
                    );
                    // A failed attempt leaves nothing that a `read_committed` consumer could see.
                    let _ = self.abort_copy(topic, partition, &record).await;
                }
                timeline::tell(
                    madsim::plugin::node(),
                    &key,
                    format_args!("produced to {topic}-{partition}"),
                );
                batch.push(record);
            }
            client
                .produce(&mut producer, (topic, partition), &batch, Compression::None)
                .await?;
        }
        Ok(())
    }

    async fn abort_copy(&self, topic: &str, partition: i32, record: &Record) -> Result<(), Error> {
        let mut client = self.client();
        let mut producer = client
            .transactional_producer(
                &format!("test-feed-{topic}-{partition}"),
                Duration::from_secs(10),
            )
            .await?;
        client
            .produce(
                &mut producer,
                (topic, partition),
                std::slice::from_ref(record),
                Compression::None,
            )
            .await?;
        client.end_transaction(&mut producer, false).await
    }
}
