//! Which partitions a topic has.

use std::collections::BTreeSet;

use highwater_core::wire::generated::metadata_response::MetadataResponseTopic;

use crate::client::REST;
use crate::client::{Client, Whom, passes};
use crate::error::Error;
use crate::io::clock;

/// A topic as the cluster describes it.
pub type Topic = MetadataResponseTopic;

impl Client {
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
            let comes = create && failed.code() == Some(3);
            if !(comes || passes(Whom::Anyone, &failed)) || !self.tries_again(&mut end) {
                return Err(failed);
            }
            clock::sleep(REST).await;
        }
    }
}
