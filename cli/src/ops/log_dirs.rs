//! Log directories and the sizes of replicas.

use std::collections::BTreeMap;

use highwater_client::{Client, Error, Topic, Whom};
use highwater_core::wire::generated::DescribeLogDirsRequest;
use highwater_core::wire::generated::describe_log_dirs_request::DescribableLogDirTopic;
use highwater_core::wire::generated::describe_log_dirs_response::DescribeLogDirsResult;

use crate::out::{Failure, warn};

/// The size of each replica in bytes, by topic, partition and broker.
pub(crate) type Sizes = BTreeMap<(String, i32, i32), i64>;

pub(crate) async fn read(
    client: &mut Client,
    broker: i32,
) -> Result<Vec<DescribeLogDirsResult>, Error> {
    read_of(client, broker, None).await
}

/// Describes the log directories of a broker. If `topic` is set, they list only its partitions.
pub(crate) async fn read_of(
    client: &mut Client,
    broker: i32,
    topic: Option<&Topic>,
) -> Result<Vec<DescribeLogDirsResult>, Error> {
    let what = format!("cannot describe the log directories of broker {broker}");
    let topics = topic.map(|topic| {
        let partitions = topic.partitions.iter().map(|one| one.partition_index);
        vec![DescribableLogDirTopic {
            topic: topic.name.clone().unwrap_or_default(),
            partitions: partitions.collect(),
        }]
    });
    let request = DescribeLogDirsRequest { topics };
    let response = client
        .ask(Whom::Broker(broker), &what, &request, |response| {
            (response.error_code, None)
        })
        .await?;
    Ok(response.results)
}

/// Returns the topic, partition and size of each replica in a directory. Copies that are being moved there are omitted.
pub(crate) fn replicas(
    directory: &DescribeLogDirsResult,
) -> impl Iterator<Item = (&str, i32, i64)> {
    directory.topics.iter().flat_map(|topic| {
        let current = topic.partitions.iter().filter(|one| !one.is_future_key);
        current.map(|one| (topic.name.as_str(), one.partition_index, one.partition_size))
    })
}

/// Returns the sizes on all brokers that respond, and warns about the others.
pub(crate) async fn sizes(client: &mut Client) -> Result<Sizes, Failure> {
    sizes_of(client, None).await
}

/// Returns the sizes on all brokers that respond, and warns about the others. If `topic` is set, it covers only its partitions.
pub(crate) async fn sizes_of(client: &mut Client, topic: Option<&Topic>) -> Result<Sizes, Failure> {
    let mut sizes = Sizes::new();
    for broker in client.brokers().await? {
        match read_of(client, broker, topic).await {
            Ok(directories) => {
                let replicas = directories.iter().flat_map(replicas);
                sizes.extend(
                    replicas.map(|(topic, partition, size)| {
                        ((topic.to_owned(), partition, broker), size)
                    }),
                );
            }
            Err(error) => warn(&format!("sizes on broker {broker} are missing: {error}")),
        }
    }
    Ok(sizes)
}
