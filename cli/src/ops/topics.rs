//! Lists, creates, deletes and trims topics.

pub(crate) mod describe;

use std::collections::BTreeSet;

pub(crate) use highwater_client::admin::topics::{every, is_offline, name, named};
use highwater_client::{Client, Error, Whom};
use highwater_core::Offset;
use highwater_core::coordinator::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use highwater_core::wire::generated::create_partitions_request::{
    CreatePartitionsAssignment, CreatePartitionsTopic,
};
use highwater_core::wire::generated::create_topics_request::{
    CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
};
use highwater_core::wire::generated::delete_records_request::{
    DeleteRecordsPartition, DeleteRecordsTopic,
};
use highwater_core::wire::generated::{
    CreatePartitionsRequest, CreateTopicsRequest, DeleteRecordsRequest, DeleteRecordsResponse,
    DeleteTopicsRequest,
};

use super::configs::{self, Pair};
use crate::out::Failure;

/// How long the broker may take before it responds with REQUEST_TIMED_OUT.
pub(crate) const TIMEOUT_MS: i32 = 30_000;

const TOPIC_ALREADY_EXISTS: i16 = 36;

/// `None` stands for the broker's default.
#[derive(Default)]
pub(crate) struct NewTopic {
    pub(crate) name: String,
    pub(crate) partitions: Option<i32>,
    pub(crate) replicas: Option<i16>,
    /// The brokers of each partition, or nothing if the controller chooses them.
    pub(crate) assignment: Vec<Vec<i32>>,
    pub(crate) configs: Vec<Pair>,
    pub(crate) if_not_exists: bool,
    /// The controller only checks the topic.
    pub(crate) validate_only: bool,
}

/// Returns false if the topic exists and the options allow that.
pub(crate) async fn create_topic(client: &mut Client, topic: NewTopic) -> Result<bool, Failure> {
    let name = &topic.name;
    let pairs = configs::in_plain_units(&topic.configs)?;
    let configs = pairs.iter().map(|(name, value)| CreatableTopicConfig {
        name: name.as_str().into(),
        value: Some(value.as_str().into()),
    });
    let assignments = (0..).zip(topic.assignment);
    let request = CreateTopicsRequest {
        topics: vec![CreatableTopic {
            name: name.as_str().into(),
            num_partitions: topic.partitions.unwrap_or(-1),
            replication_factor: topic.replicas.unwrap_or(-1),
            assignments: assignments
                .map(|(partition_index, broker_ids)| CreatableReplicaAssignment {
                    partition_index,
                    broker_ids,
                })
                .collect(),
            configs: configs.collect(),
            ..CreatableTopic::default()
        }],
        timeout_ms: TIMEOUT_MS,
        validate_only: topic.validate_only,
        ..CreateTopicsRequest::default()
    };
    let what = format!("cannot create topic {name}");
    let asked = client.ask(Whom::Anyone, &what, &request, |response| {
        response.topics.first().map_or((-1, None), |one| {
            (one.error_code, one.error_message.clone())
        })
    });
    match asked.await {
        Ok(_) => Ok(true),
        Err(error) if topic.if_not_exists && error.code() == Some(TOPIC_ALREADY_EXISTS) => {
            Ok(false)
        }
        Err(error) => {
            let names = pairs.iter().map(|(name, _)| name.as_str());
            Err(configs::explain(error, configs::TOPIC_RESOURCE, names))
        }
    }
}

/// Raises a topic's number of partitions to `count`. `assignment` has the brokers of each new partition.
pub(crate) async fn grow_topic(
    client: &mut Client,
    name: &str,
    count: i32,
    assignment: Option<Vec<Vec<i32>>>,
) -> Result<(), Error> {
    let assignments = assignment.map(|all| {
        let all = all.into_iter();
        all.map(|broker_ids| CreatePartitionsAssignment { broker_ids })
            .collect()
    });
    let request = CreatePartitionsRequest {
        topics: vec![CreatePartitionsTopic {
            name: name.into(),
            count,
            assignments,
        }],
        timeout_ms: TIMEOUT_MS,
        ..CreatePartitionsRequest::default()
    };
    let what = format!("cannot add partitions to topic {name}");
    let asked = client.ask(Whom::Anyone, &what, &request, |response| {
        response.results.first().map_or((-1, None), |one| {
            (one.error_code, one.error_message.clone())
        })
    });
    asked.await.map(drop)
}

/// Fails for a topic in which the brokers keep their own state.
pub(crate) fn refuse_to_delete_internal(topic: &str) -> Result<(), Failure> {
    // Only Apache Kafka has the third.
    if OFFSETS_TOPIC == topic || TRANSACTIONS_TOPIC == topic || topic == "__share_group_state" {
        return Err(Failure::Said(format!(
            "nothing was deleted, because the brokers keep the state of groups or transactions in {topic}; \
             `highwater topics delete {topic} --force` deletes it even so"
        )));
    }
    Ok(())
}

pub(crate) async fn delete_topic(client: &mut Client, name: &str) -> Result<(), Error> {
    let request = DeleteTopicsRequest {
        topic_names: vec![name.into()],
        timeout_ms: TIMEOUT_MS,
        ..DeleteTopicsRequest::default()
    };
    let what = format!("cannot delete topic {name}");
    let asked = client.ask(Whom::Anyone, &what, &request, |response| {
        response.responses.first().map_or((-1, None), |one| {
            (one.error_code, one.error_message.clone())
        })
    });
    asked.await.map(drop)
}

/// Deletes the topics before the first unknown one with one request, and returns those that it has deleted. It reports no topic's error.
pub(crate) async fn delete_known(
    client: &mut Client,
    names: &[String],
) -> Result<BTreeSet<String>, Error> {
    let names = Vec::from_iter(names.iter().map(String::as_str));
    let topics = named(client, &names).await?;
    let known = BTreeSet::from_iter(topics.iter().filter(|one| one.error_code == 0).map(name));
    let names = names.into_iter().take_while(|one| known.contains(one));
    let request = DeleteTopicsRequest {
        topic_names: names.map(Into::into).collect(),
        timeout_ms: TIMEOUT_MS,
        ..DeleteTopicsRequest::default()
    };
    let response = client
        .ask(Whom::Anyone, "cannot delete the topics", &request, |_| {
            (0, None)
        })
        .await?;
    let deleted = response
        .responses
        .into_iter()
        .filter(|one| one.error_code == 0);
    Ok(deleted
        .filter_map(|one| Some(one.name?.to_string()))
        .collect())
}

/// Returns the new log start offset.
pub(crate) async fn advance_log_start(
    client: &mut Client,
    topic: &str,
    partition: i32,
    offset: Offset,
) -> Result<Offset, Failure> {
    let request = DeleteRecordsRequest {
        topics: vec![DeleteRecordsTopic {
            name: topic.into(),
            partitions: vec![DeleteRecordsPartition {
                partition_index: partition,
                offset,
            }],
        }],
        timeout_ms: TIMEOUT_MS,
    };
    let result = |response: &DeleteRecordsResponse| {
        let result = response
            .topics
            .first()
            .and_then(|topic| topic.partitions.first());
        result.map_or((-1, -1), |result| (result.error_code, result.low_watermark))
    };
    let what = format!("cannot delete records from {topic}-{partition}");
    let response = client
        .ask(
            Whom::Leader(topic, partition),
            &what,
            &request,
            |response| (result(response).0, None),
        )
        .await?;
    Ok(result(&response).1)
}
