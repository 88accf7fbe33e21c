//! Which partitions a topic has.

use std::collections::BTreeSet;

use highwater_core::ErrorCode;
use highwater_core::wire::generated::CreateTopicsRequest;
use highwater_core::wire::generated::create_topics_request::{
    CreatableTopic, CreatableTopicConfig,
};
use highwater_core::wire::generated::metadata_response::MetadataResponseTopic;

use crate::client::REST;
use crate::client::{Client, Whom, passes};
use crate::error::Error;
use crate::io::clock;

/// A topic as the cluster describes it.
pub type Topic = MetadataResponseTopic;

impl Client {
    /// Creates a topic unless it exists, and waits until a broker's metadata has it. A `replication_factor` of -1 selects the
    /// broker's default. `configs` are topic configs such as `("cleanup.policy", "compact")`.
    ///
    /// # Errors
    /// If the controller rejects the topic, or does not respond.
    pub async fn create_topic(
        &mut self,
        name: &str,
        partitions: i32,
        replication_factor: i16,
        configs: &[(&str, &str)],
    ) -> Result<(), Error> {
        let configs = configs.iter().map(|(name, value)| CreatableTopicConfig {
            name: (*name).into(),
            value: Some((*value).into()),
        });
        let request = CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: name.into(),
                num_partitions: partitions,
                replication_factor,
                configs: configs.collect(),
                ..CreatableTopic::default()
            }],
            timeout_ms: i32::try_from(self.patience.as_millis()).unwrap_or(i32::MAX),
            ..CreateTopicsRequest::default()
        };
        self.ask(
            Whom::Anyone,
            &format!("topic {name}"),
            &request,
            |response| match response.topics.first() {
                Some(topic) if topic.error_code == ErrorCode::TopicAlreadyExists.code() => {
                    (0, None)
                }
                Some(topic) => (topic.error_code, topic.error_message.clone()),
                None => (-1, None),
            },
        )
        .await?;
        self.await_topic(name, false).await.map(drop)
    }

    /// The ids of all brokers that are up.
    ///
    /// # Errors
    /// If nobody answers.
    pub async fn brokers(&mut self) -> Result<Vec<i32>, Error> {
        let response = self.metadata(&[], false).await?;
        let mut ids: Vec<_> = response.brokers.iter().map(|one| one.node_id).collect();
        ids.sort_unstable();
        Ok(ids)
    }

    /// Returns the result of `ask` for each broker that is up. It starts again if one fails and has meanwhile been fenced, because the
    /// others have then taken over its work.
    ///
    /// # Errors
    /// The first error of a broker that is still up.
    pub async fn on_each_broker<T>(
        &mut self,
        ask: impl AsyncFn(&mut Self, i32) -> Result<T, Error>,
    ) -> Result<Vec<(i32, T)>, Error> {
        let (mut brokers, mut results) = (self.brokers().await?, Vec::new());
        while let Some(&broker) = brokers.get(results.len()) {
            match ask(self, broker).await {
                Ok(result) => results.push((broker, result)),
                Err(error) => match self.brokers().await {
                    Ok(live) if !live.contains(&broker) => (brokers, results) = (live, Vec::new()),
                    _ => return Err(error),
                },
            }
        }
        Ok(results)
    }

    /// The partitions of a topic: those that were chosen, or all if none was.
    ///
    /// # Errors
    /// If one of them does not exist, or nobody answers.
    pub async fn partitions(&mut self, topic: &str, chosen: &[i32]) -> Result<Vec<i32>, Error> {
        let described = self.topic(topic, false).await?;
        let mut there: Vec<i32> = described
            .partitions
            .iter()
            .map(|one| one.partition_index)
            .collect();
        there.sort_unstable();
        if let Some(missing) = chosen.iter().find(|one| !there.contains(one)) {
            let last = there.last().copied().unwrap_or_default();
            return Err(Error::Missing(format!(
                "topic {topic} has no partition {missing}: its partitions are 0 to {last}"
            )));
        }
        Ok(if chosen.is_empty() {
            there
        } else {
            // A broker rejects a request that names a partition twice.
            let mut seen = BTreeSet::new();
            chosen
                .iter()
                .copied()
                .filter(|one| seen.insert(*one))
                .collect()
        })
    }

    /// The topic of this name. `create`: if it is missing, the cluster is asked to create it, as it does for producers if its
    /// `auto.create.topics.enable` is true.
    ///
    /// # Errors
    /// If there is none, or nobody answers.
    pub async fn topic(&mut self, name: &str, create: bool) -> Result<Topic, Error> {
        self.look_up(name, create, create).await
    }

    /// Like [`Client::topic`], but always waits for a missing topic, because a broker's metadata can lag.
    pub(crate) async fn await_topic(&mut self, name: &str, create: bool) -> Result<Topic, Error> {
        self.look_up(name, create, true).await
    }

    async fn look_up(&mut self, name: &str, create: bool, waits: bool) -> Result<Topic, Error> {
        let mut end = None;
        loop {
            let failed = match self.metadata(&[name], create).await {
                Ok(response) => {
                    let described = response.topics.into_iter().next();
                    let described = described
                        .ok_or_else(|| Error::refused(format!("topic {name}"), 3, None))?;
                    match described.error_code {
                        0 => return Ok(described),
                        code => Error::refused(format!("topic {name}"), code, None),
                    }
                }
                Err(error) => error,
            };
            // A topic that was just asked for is unknown for a moment.
            let comes = waits && failed.code() == Some(3);
            if !(comes || passes(Whom::Anyone, &failed)) || !self.tries_again(&mut end) {
                return Err(failed);
            }
            clock::sleep(REST).await;
        }
    }
}
