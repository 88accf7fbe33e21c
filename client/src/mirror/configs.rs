//! Creates topics, and reads and changes their configs.

use std::collections::BTreeMap;

use highwater_core::ErrorCode;
use highwater_core::metadata::{is_valid_topic_config, normalize_topic_config};
use highwater_core::wire::Str;
use highwater_core::wire::generated::create_partitions_request::CreatePartitionsTopic;
use highwater_core::wire::generated::create_topics_request::{
    CreatableTopic, CreatableTopicConfig,
};
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;
use highwater_core::wire::generated::incremental_alter_configs_request::{
    AlterConfigsResource, AlterableConfig,
};
use highwater_core::wire::generated::{
    CreatePartitionsRequest, CreateTopicsRequest, DescribeConfigsRequest,
    IncrementalAlterConfigsRequest,
};

use super::cluster::Cluster;
use super::error::{Error, Result, check};

const TOPIC_RESOURCE: i8 = 2;
const SET_ON_TOPIC: i8 = 1;
const BUILT_IN_DEFAULT: i8 = 5;
pub(super) const MIN_ISR: &str = "min.insync.replicas";
const MIN_COMPACTION_LAG: &str = "min.compaction.lag.ms";
const MAX_COMPACTION_LAG: &str = "max.compaction.lag.ms";
pub(super) const TOPICS_PER_REQUEST: usize = 100;

/// These decide which records exist, so they are copied even if they have Kafka's defaults.
const ALWAYS_COPIED: [&str; 6] = [
    "cleanup.policy",
    "delete.retention.ms",
    "max.message.bytes",
    "message.timestamp.type",
    "retention.bytes",
    "retention.ms",
];

/// Configs that begin with these describe a cluster's replicas and disks, and not the records.
const NEVER_COPIED: [&str; 8] = [
    "flush.",
    "follower.replication.",
    "leader.replication.",
    "local.retention.",
    "min.insync.",
    "mirror.",
    "remote.",
    "unclean.",
];

pub type Configs = BTreeMap<String, String>;

/// New values, and `None` for a config to remove.
pub(super) type Changes = Vec<(String, Option<String>)>;

/// A topic's configs, without most of those that have their built-in defaults.
#[derive(Clone, Default, Debug)]
pub struct TopicConfigs(
    /// The name, the value, and whether it is set on the topic itself.
    Vec<(Box<str>, Box<str>, bool)>,
);

fn is_copied(name: &str, value: &str) -> bool {
    !NEVER_COPIED.iter().any(|prefix| name.starts_with(prefix))
        && is_valid_topic_config(name, value)
}

/// A topic can inherit lags that a broker refuses as a topic's own. The minimum is the one that the cleaner obeys.
pub(crate) fn reconcile_compaction_lags(configs: &mut Configs) {
    let lag = |name| configs.get(name)?.trim().parse::<i64>().ok();
    if let (Some(min), Some(max)) = (lag(MIN_COMPACTION_LAG), lag(MAX_COMPACTION_LAG))
        && min > max
    {
        configs.insert(MAX_COMPACTION_LAG.to_owned(), min.to_string());
    }
}

impl TopicConfigs {
    pub fn get(&self, name: &str) -> Option<&str> {
        self.0.iter().find(|one| *one.0 == *name).map(|one| &*one.1)
    }

    pub fn has_policy(&self, policy: &str) -> bool {
        self.get("cleanup.policy")
            .is_some_and(|list| list.contains(policy))
    }

    /// Returns the configs that a copy of this topic gets.
    pub fn copied(&self) -> Configs {
        let copied = self
            .0
            .iter()
            .filter(|(name, value, _)| is_copied(name, value));
        let mut copied: Configs = copied
            .map(|(name, value, _)| (name.to_string(), value.to_string()))
            .collect();
        reconcile_compaction_lags(&mut copied);
        copied
    }

    /// Returns the configs that are set on this topic, and that a copy does not get.
    pub fn left_out(&self) -> Configs {
        let left = self.0.iter().filter(|(name, value, is_own)| {
            *is_own && !is_copied(name, value) && !name.starts_with("mirror.") && **name != *MIN_ISR
        });
        left.map(|(name, value, _)| (name.to_string(), value.to_string()))
            .collect()
    }

    /// Returns what makes this topic's own configs equal to `wanted`.
    pub(super) fn changes_to(&self, mut wanted: Configs) -> Changes {
        let mut changes = Changes::new();
        for (name, value, _) in self
            .0
            .iter()
            .filter(|(name, value, is_own)| *is_own && is_copied(name, value))
        {
            let new = wanted.remove(&**name);
            if new.as_deref() != Some(value) {
                changes.push((name.to_string(), new));
            }
        }
        changes.extend(wanted.into_iter().map(|(name, value)| (name, Some(value))));
        changes
    }
}

impl Cluster {
    /// Returns the configs of all these topics.
    pub async fn configs(&mut self, topics: &[Str]) -> Result<BTreeMap<Str, TopicConfigs>> {
        let mut found = BTreeMap::new();
        for topics in topics.chunks(TOPICS_PER_REQUEST) {
            let resource = |topic: &Str| DescribeConfigsResource {
                resource_type: TOPIC_RESOURCE,
                resource_name: self.prefixed(topic),
                configuration_keys: None,
            };
            let request = DescribeConfigsRequest {
                resources: topics.iter().map(resource).collect(),
                ..Default::default()
            };
            for result in self.call(None, &request, None).await?.results {
                check(result.error_code, result.error_message.as_deref(), || {
                    format!("the configs of {} in {}", result.resource_name, self.role)
                })?;
                let set = result.configs.iter().filter(|one| {
                    one.config_source != BUILT_IN_DEFAULT
                        || ALWAYS_COPIED.contains(&&*one.name)
                        || one.name == MIN_ISR
                });
                let set = set.filter_map(|one| {
                    Some((
                        one.name.as_str().into(),
                        normalize_topic_config(&one.name, one.value.as_deref()?).into(),
                        one.config_source == SET_ON_TOPIC,
                    ))
                });
                found.extend(
                    self.unprefixed(&result.resource_name)
                        .zip(Some(TopicConfigs(set.collect()))),
                );
            }
        }
        match topics.iter().find(|topic| !found.contains_key(*topic)) {
            Some(topic) => Err(Error::retriable(format!(
                "{} does not have the topic {topic}",
                self.role
            ))),
            None => Ok(found),
        }
    }

    /// Changes the configs of each topic atomically. After an error, other topics may have changed.
    pub async fn alter(&mut self, topics: &[(Str, Changes)]) -> Result<()> {
        self.alter_resources(TOPIC_RESOURCE, topics).await
    }

    pub(super) async fn alter_resources(
        &mut self,
        resource_type: i8,
        resources: &[(Str, Changes)],
    ) -> Result<()> {
        let config = |(name, value): &(String, Option<String>)| AlterableConfig {
            name: name.as_str().into(),
            config_operation: value.is_none().into(),
            value: value.as_deref().map(Str::from),
        };
        for resources in resources.chunks(TOPICS_PER_REQUEST) {
            let resources = resources
                .iter()
                .map(|(name, changes)| AlterConfigsResource {
                    resource_type,
                    resource_name: self.prefixed(name),
                    configs: changes.iter().map(config).collect(),
                });
            let request = IncrementalAlterConfigsRequest {
                resources: resources.collect(),
                validate_only: false,
            };
            for row in self.call(None, &request, None).await?.responses {
                check(row.error_code, row.error_message.as_deref(), || {
                    format!(
                        "cannot change the configs of {} in {}",
                        row.resource_name, self.role
                    )
                })?;
            }
        }
        Ok(())
    }

    /// Creates the topics that do not exist, each with a number of partitions and its configs.
    pub async fn create(&mut self, topics: &[(Str, usize, Configs)], replicas: i16) -> Result<()> {
        let config = |(name, value): (&String, &String)| CreatableTopicConfig {
            name: name.as_str().into(),
            value: Some(value.as_str().into()),
        };
        let mut result = Ok(());
        // A broker limits the partitions of one request.
        for topics in topics.chunks(10) {
            let topics = topics
                .iter()
                .map(|(topic, partitions, configs)| CreatableTopic {
                    name: self.prefixed(topic),
                    num_partitions: *partitions as i32,
                    replication_factor: replicas,
                    configs: configs.iter().map(config).collect(),
                    ..Default::default()
                });
            let request = CreateTopicsRequest {
                topics: topics.collect(),
                timeout_ms: self.timeout_ms(),
                validate_only: false,
            };
            for row in self.call(None, &request, None).await?.topics {
                if row.error_code != ErrorCode::TopicAlreadyExists.code() && result.is_ok() {
                    result = check(row.error_code, row.error_message.as_deref(), || {
                        format!("cannot create {} in {}", row.name, self.role)
                    });
                }
            }
        }
        result
    }

    /// Gives a topic at least `count` partitions.
    pub(super) async fn grow(&mut self, topic: &str, count: usize) -> Result<()> {
        if self.partition_count(topic) >= count {
            return Ok(());
        }
        let topics = vec![CreatePartitionsTopic {
            name: self.prefixed(topic),
            count: count as i32,
            assignments: None,
        }];
        let request = CreatePartitionsRequest {
            topics,
            timeout_ms: self.timeout_ms(),
            validate_only: false,
        };
        for row in self.call(None, &request, None).await?.results {
            // Another copier was first.
            if row.error_code != ErrorCode::InvalidPartitions.code() {
                check(row.error_code, row.error_message.as_deref(), || {
                    format!("cannot add partitions to {} in {}", row.name, self.role)
                })?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_gets_no_maximum_compaction_lag_below_its_minimum() {
        for (max, expected) in [("100", "1000"), ("2000", "2000")] {
            let source = TopicConfigs(vec![
                (MIN_COMPACTION_LAG.into(), "1000".into(), false),
                (MAX_COMPACTION_LAG.into(), max.into(), true),
            ]);
            let copied = source.copied();
            assert_eq!(copied[MIN_COMPACTION_LAG], "1000");
            assert_eq!(copied[MAX_COMPACTION_LAG], expected);
        }
    }
}
