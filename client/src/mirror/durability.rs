//! Chooses the replication factor and `min.insync.replicas` of a mirror or a restored topic.

use std::fmt;

use highwater_core::ErrorCode;
use highwater_core::wire::generated::create_topics_request::CreatableTopic;
use highwater_core::wire::generated::{CreateTopicsRequest, DescribeClusterRequest};

use super::cluster::Cluster;
use super::configs::{Configs, MIN_ISR, TopicConfigs};
use super::error::{Error, Result, check};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Durability {
    pub replicas: i16,
    pub min_isr: i16,
}

impl Durability {
    /// Returns a phrase without a subject if this copy is less durable or less available than its `source`.
    pub fn reduction_from(self, source: Self) -> Option<String> {
        if self.replicas < source.replicas || self.min_isr < source.min_isr {
            return Some(format!("{self}, down from {source} in the source"));
        }
        (self.min_isr >= self.replicas && source.min_isr < source.replicas).then(|| {
            format!("{self}, so unlike its source it rejects acks=all while one broker is down")
        })
    }
}

impl fmt::Display for Durability {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let plural = if self.replicas == 1 { "" } else { "s" };
        write!(
            f,
            "{} replica{plural} and {MIN_ISR}={}",
            self.replicas, self.min_isr
        )
    }
}

/// What the operator has asked for.
#[derive(Clone, Copy, Default, Debug)]
pub struct Overrides {
    pub replicas: Option<i16>,
    pub min_isr: Option<i16>,
}

/// What a destination offers to a new topic.
#[derive(Clone, Debug)]
pub struct Capacity {
    /// The brokers that can take a replica, including those that are down.
    pub brokers: i16,
    default: Durability,
}

impl Capacity {
    /// Returns the higher of the source's values and the defaults, capped by the brokers. An old backup has no `source`.
    pub fn choose(&self, source: Option<Durability>, overrides: Overrides) -> Durability {
        let source = source.unwrap_or(self.default);
        let wanted = source.replicas.max(self.default.replicas);
        let replicas = overrides
            .replicas
            .unwrap_or_else(|| wanted.min(self.brokers));
        // A capped topic stays writable with one broker down if its source was.
        let spare = i16::from(replicas < wanted && source.min_isr < source.replicas);
        let min_isr = source
            .min_isr
            .max(self.default.min_isr)
            .min(replicas - spare)
            .max(1);
        Durability {
            replicas,
            min_isr: overrides.min_isr.unwrap_or(min_isr),
        }
    }

    /// Returns the factor for CreateTopics. A topic that takes the default gets more replicas as brokers join.
    pub fn factor(&self, chosen: Durability, overrides: Overrides) -> i16 {
        match overrides.replicas.is_none() && chosen.replicas == self.default.replicas {
            true => -1,
            false => chosen.replicas,
        }
    }

    /// Adds `min.insync.replicas` to a new topic's configs, unless it is the default.
    pub fn configure(&self, chosen: Durability, configs: &mut Configs) {
        if chosen.min_isr != self.default.min_isr {
            configs.insert(MIN_ISR.to_owned(), chosen.min_isr.to_string());
        }
    }
}

fn min_isr(value: Option<&str>) -> i16 {
    value
        .and_then(|value| value.trim().parse().ok())
        .unwrap_or(1)
}

impl Cluster {
    /// Returns a listed topic's durability. As in Kafka, the minimum counts only up to the number of replicas.
    pub fn durability(&self, topic: &str, configs: &TopicConfigs) -> Durability {
        let replicas = self.topics.get(topic).map_or(1, |topic| topic.replicas);
        Durability {
            replicas,
            min_isr: min_isr(configs.get(MIN_ISR)).min(replicas),
        }
    }

    /// Finds the defaults by validating the creation of `missing_topic`, which needs no right beyond creating it.
    pub async fn capacity(&mut self, missing_topic: &str) -> Result<Capacity> {
        // A broker's restart must not cost a topic a replica for good.
        let request = DescribeClusterRequest {
            include_fenced_brokers: true,
            ..Default::default()
        };
        let described = self.call(None, &request, None).await?;
        check(described.error_code, None, || self.role.to_owned())?;
        let default = self.validate(missing_topic, -1).await?;
        // A cordoned broker is listed, but takes no replica.
        for brokers in (1..=i16::try_from(described.brokers.len()).unwrap_or(i16::MAX)).rev() {
            if let Some((_, configs)) = self.validate(missing_topic, brokers).await? {
                let default = Durability {
                    replicas: default
                        .map_or_else(|| brokers.saturating_add(1), |(replicas, _)| replicas),
                    min_isr: min_isr(configs.get(MIN_ISR).map(String::as_str)),
                };
                return Ok(Capacity { brokers, default });
            }
        }
        Err(Error::retriable(format!(
            "no broker of {} can take a replica",
            self.role
        )))
    }

    /// Returns the replicas and configs that a topic would get, or `None` if there are too few brokers.
    async fn validate(&mut self, topic: &str, replicas: i16) -> Result<Option<(i16, Configs)>> {
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: self.prefixed(topic),
                num_partitions: 1,
                replication_factor: replicas,
                ..Default::default()
            }],
            timeout_ms: self.timeout_ms(),
            validate_only: true,
        };
        let row = self.call(None, &request, None).await?.topics.pop();
        let Some(row) = row.filter(|row| row.error_code != ErrorCode::TopicAlreadyExists.code())
        else {
            return Err(Error::retriable(format!(
                "{} is creating {topic}",
                self.role
            )));
        };
        if row.error_code == ErrorCode::InvalidReplicationFactor.code() {
            return Ok(None);
        }
        check(row.error_code, row.error_message.as_deref(), || {
            format!("cannot create {} in {}", row.name, self.role)
        })?;
        check(row.topic_config_error_code, None, || {
            format!("the configs of {} in {}", row.name, self.role)
        })?;
        let configs = row.configs.iter().flatten();
        let configs = configs
            .filter_map(|one| Some((one.name.to_string(), one.value.as_deref()?.to_owned())));
        Ok(Some((row.replication_factor, configs.collect())))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_copy_gets_the_higher_values_that_the_brokers_allow() {
        let of = |(replicas, min_isr)| Durability { replicas, min_isr };
        for (source, default, brokers, (replicas, min_isr), expected, is_reduced) in [
            ((3, 2), (1, 1), 3, (None, None), (3, 2), false),
            ((1, 1), (3, 2), 5, (None, None), (3, 2), false),
            ((2, 1), (1, 2), 3, (None, None), (2, 2), true),
            ((3, 2), (1, 1), 2, (None, None), (2, 1), true),
            ((5, 3), (3, 2), 3, (None, None), (3, 2), true),
            ((3, 3), (1, 1), 2, (None, None), (2, 2), true),
            ((3, 2), (1, 1), 1, (None, None), (1, 1), true),
            ((3, 2), (3, 2), 3, (Some(2), None), (2, 1), true),
            ((3, 2), (3, 2), 3, (None, Some(1)), (3, 1), true),
        ] {
            let capacity = Capacity {
                brokers,
                default: of(default),
            };
            let chosen = capacity.choose(Some(of(source)), Overrides { replicas, min_isr });
            assert_eq!(chosen, of(expected), "{source:?} to {capacity:?}");
            assert_eq!(chosen.reduction_from(of(source)).is_some(), is_reduced);
        }
    }

    #[test]
    fn a_copy_follows_the_default_unless_it_needs_another_count() {
        let of = |replicas| Durability {
            replicas,
            min_isr: 1,
        };
        for (source, default, brokers, replicas, expected) in [
            (3, 1, 1, None, -1),
            (1, 3, 3, None, -1),
            (5, 3, 5, None, 5),
            (3, 1, 1, Some(1), 1),
        ] {
            let capacity = Capacity {
                brokers,
                default: of(default),
            };
            let overrides = Overrides {
                replicas,
                min_isr: None,
            };
            let chosen = capacity.choose(Some(of(source)), overrides);
            assert_eq!(capacity.factor(chosen, overrides), expected);
        }
    }
}
