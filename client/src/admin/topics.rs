//! The cluster's topics, and their replicas.

use std::collections::BTreeMap;

use highwater_core::metadata::ResourceType;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::metadata_request::MetadataRequestTopic;
use highwater_core::wire::generated::metadata_response::MetadataResponsePartition as Partition;
use highwater_core::wire::generated::{
    DescribeConfigsRequest, ListPartitionReassignmentsRequest, MetadataRequest,
};

use crate::{Client, Error, Topic, Whom};

const TOPICS_PER_REQUEST: usize = 1_000;

/// Returns all topics, sorted by name, with their partitions in order.
pub async fn every(client: &mut Client) -> Result<Vec<Topic>, Error> {
    describe(client, None).await
}

/// As [`every`], for these topics. One that does not exist has an error code.
pub async fn named(client: &mut Client, names: &[&str]) -> Result<Vec<Topic>, Error> {
    let topics = names.iter().map(|name| MetadataRequestTopic {
        name: Some((*name).into()),
        ..MetadataRequestTopic::default()
    });
    describe(client, Some(topics.collect())).await
}

async fn describe(
    client: &mut Client,
    topics: Option<Vec<MetadataRequestTopic>>,
) -> Result<Vec<Topic>, Error> {
    let request = MetadataRequest {
        topics,
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    };
    let response = client
        .ask(
            Whom::Anyone,
            "cannot list the topics",
            &request,
            |response| (response.error_code, None),
        )
        .await?;
    let mut topics = response.topics;
    topics.sort_by(|a, b| a.name.cmp(&b.name));
    for topic in &mut topics {
        topic
            .partitions
            .sort_by_key(|partition| partition.partition_index);
    }
    Ok(topics)
}

pub fn name(topic: &Topic) -> &str {
    topic.name.as_deref().unwrap_or_default()
}

pub fn is_offline(partition: &Partition) -> bool {
    partition.leader_id < 0
}

/// Returns a numeric config of many topics, in few requests. A topic without a value is left out.
pub async fn numbers(
    client: &mut Client,
    topics: &[&str],
    config: &str,
) -> BTreeMap<String, usize> {
    let mut numbers = BTreeMap::new();
    for topics in topics.chunks(TOPICS_PER_REQUEST) {
        let resources = topics.iter().map(|topic| DescribeConfigsResource {
            resource_type: ResourceType::Topic as i8,
            resource_name: (*topic).into(),
            configuration_keys: Some(vec![config.into()]),
        });
        let request = DescribeConfigsRequest {
            resources: resources.collect(),
            ..DescribeConfigsRequest::default()
        };
        let response = client.ask(Whom::Anyone, config, &request, |_| (0, None));
        let results = response.await.map(|response| response.results);
        numbers.extend(results.iter().flatten().filter_map(|result| {
            let value = result.configs.first()?.value.as_ref()?;
            Some((result.resource_name.to_string(), value.parse().ok()?))
        }));
    }
    numbers
}

/// The replicas that reassignments are adding, by topic and partition.
#[derive(Default)]
pub struct Adding(BTreeMap<(String, i32), Vec<i32>>);

impl Adding {
    /// Asks only if a replica of `topics` is outside its ISR. Without a response, such as for lack of an ACL, no replica counts as added.
    pub async fn read(client: &mut Client, topics: &[Topic]) -> Self {
        let (mut adding, mut partitions) = (
            Self::default(),
            topics.iter().flat_map(|topic| &topic.partitions),
        );
        if partitions.all(|one| one.isr_nodes.len() >= one.replica_nodes.len()) {
            return adding;
        }
        let response = client
            .once(Whom::Anyone, &ListPartitionReassignmentsRequest::default())
            .await;
        for topic in response.into_iter().flat_map(|response| response.topics) {
            for row in topic.partitions {
                adding.0.insert(
                    (topic.name.to_string(), row.partition_index),
                    row.adding_replicas,
                );
            }
        }
        adding
    }

    pub fn of(&self, topic: &str, partition: i32) -> &[i32] {
        self.0
            .get(&(topic.to_owned(), partition))
            .map_or(&[], Vec::as_slice)
    }

    /// Returns true if the ISR is smaller than the partition's replicas without those that are being added, as in Kafka.
    pub fn is_under_replicated(&self, topic: &str, partition: &Partition) -> bool {
        let (isr, replicas) = (partition.isr_nodes.len(), partition.replica_nodes.len());
        isr < replicas && isr + self.of(topic, partition.partition_index).len() < replicas
    }
}
