//! Finds the broker that a request must go to, and caches the cluster's metadata.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::wire::Uuid;
use highwater_core::wire::generated::{
    FindCoordinatorRequest, MetadataRequest, MetadataResponse,
    metadata_request::MetadataRequestTopic,
};

use crate::addresses::first_success;
use crate::client::{Client, UNKNOWN_TOPIC, Whom};
use crate::codes::about;
use crate::error::{Error, Suspect};
use crate::link::{Link, unreachable_at};

const LEADERLESS: i16 = 5;

/// The destination of a request. Separate from [`Whom`] because a new variant there would break callers that match on it.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Route<'a> {
    To(Whom<'a>),
    TransactionCoordinator(&'a str),
}

impl<'a> Route<'a> {
    /// Returns the destination whose retry rules apply.
    pub(crate) fn whom(self) -> Whom<'a> {
        match self {
            Self::To(whom) => whom,
            Self::TransactionCoordinator(id) => Whom::Coordinator(id),
        }
    }
}

/// FindCoordinator's `key_type`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum CoordinatorKind {
    Group = 0,
    Transaction = 1,
}

impl Client {
    /// The address of who is to answer.
    pub(crate) async fn find(&mut self, route: Route<'_>) -> Result<String, Error> {
        let whom = match route {
            Route::To(whom) => whom,
            Route::TransactionCoordinator(id) => {
                return self.coordinator(CoordinatorKind::Transaction, id).await;
            }
        };
        match whom {
            Whom::Anyone => self.anyone().await,
            Whom::Broker(id) => {
                if !self.brokers.contains_key(&id) {
                    self.metadata(&[], false).await?;
                }
                self.brokers
                    .get(&id)
                    .cloned()
                    .ok_or_else(|| Error::Missing(format!("broker {id} is down or does not exist")))
            }
            Whom::Leader(topic, partition) => {
                let (led, failed) = self.by_leader(topic, &[partition]).await;
                let address = led.into_keys().next();
                address.ok_or_else(|| failed.expect("why nobody leads"))
            }
            Whom::Coordinator(group) => self.coordinator(CoordinatorKind::Group, group).await,
        }
    }

    /// Which of these partitions each broker leads, by its address, and what went wrong where that is not known.
    pub(crate) async fn by_leader(
        &mut self,
        topic: &str,
        partitions: &[i32],
    ) -> (BTreeMap<String, Vec<i32>>, Option<Error>) {
        let (mut led, mut failed) = (BTreeMap::<_, Vec<_>>::new(), None);
        let mut there = BTreeSet::new();
        if partitions
            .iter()
            .any(|at| self.leader(topic, *at).is_none())
        {
            match self.metadata(&[topic], false).await {
                Ok(found) => {
                    let all = found.topics.iter().flat_map(|one| &one.partitions);
                    there.extend(all.map(|one| one.partition_index));
                }
                Err(error) => failed = Some(error),
            }
        }
        for partition in partitions {
            if let Some(address) = self.leader(topic, *partition) {
                led.entry(address.clone()).or_default().push(*partition);
            } else if failed.is_none() {
                // As a broker would put it.
                let code = if there.contains(partition) {
                    LEADERLESS
                } else {
                    UNKNOWN_TOPIC
                };
                failed = Some(Error::refused(format!("{topic}-{partition}"), code, None));
            }
        }
        (led, failed)
    }

    /// The address of who leads a partition, as far as it is known.
    pub(crate) fn leader(&self, topic: &str, partition: i32) -> Option<&String> {
        self.brokers.get(self.leaders.get(topic)?.get(&partition)?)
    }

    /// Somebody who can be reached: who is connected already, else the first that answers.
    pub(crate) async fn anyone(&mut self) -> Result<String, Error> {
        if let Some(address) = self.preferred.take()
            && self.shunned.as_ref() != Some(&address)
            && self.reach(&address).await.is_ok()
        {
            self.preferred = Some(address.clone());
            return Ok(address);
        }
        let is_shunned = |address: &String| self.shunned.as_ref() == Some(address);
        if let Some(address) = self.links.keys().find(|address| !is_shunned(address)) {
            return Ok(address.clone());
        }
        let (address, link) = self.connect_to_any().await?;
        // If no other broker is up, later requests do not wait for the others again.
        self.shunned.take_if(|shunned| *shunned == address);
        self.add_link(address.clone(), link);
        Ok(address)
    }

    /// Tries the bootstrap addresses and the known brokers side by side, so that a hung broker does not cost the whole timeout.
    async fn connect_to_any(&self) -> Result<(String, Link), Error> {
        let (bootstrap, known) = (&self.bootstrap, self.known.get(&self.bootstrap));
        let others = known.iter().filter(|address| !bootstrap.contains(address));
        let mut addresses = Vec::from_iter(bootstrap.iter().chain(others).cloned());
        // A bootstrap broker that the cluster has listed is probably up. The other listed addresses may be unreachable from here.
        addresses.sort_by_key(|address| {
            let is_likely = bootstrap.contains(address) && known.contains(address);
            (self.shunned.as_ref() == Some(address), !is_likely)
        });
        let attempts = addresses.into_iter().map(|address| self.attempt(address));
        match first_success(Vec::from_iter(attempts)).await {
            Ok(outcome) => outcome,
            Err(Error::Unreachable { why, .. }) => {
                Err(unreachable_at(&bootstrap.join(","), Suspect::remove(why)))
            }
            Err(other) => Err(other),
        }
    }

    /// The inner error, such as a wrong password, ends the search, because each broker would repeat it.
    async fn attempt(&self, address: String) -> Result<Result<(String, Link), Error>, Error> {
        match Link::open(&address, &self.name, self.patience, &self.security).await {
            Err(error @ Error::Unreachable { .. }) => Err(error),
            opened => Ok(opened.map(|link| (address, link))),
        }
    }

    async fn coordinator(&mut self, kind: CoordinatorKind, key: &str) -> Result<String, Error> {
        if let Some(address) = self.coordinators.get(&(kind, key.to_owned())) {
            return Ok(address.clone());
        }
        let request = FindCoordinatorRequest {
            key: key.into(),
            key_type: kind as i8,
            ..FindCoordinatorRequest::default()
        };
        let address = self.anyone().await?;
        let pending = self.send(&address, &request).await?;
        let found = self.answer(&address, pending, self.patience).await?;
        if found.error_code != 0 {
            if about(found.error_code).passes {
                // A broker that may have been deposed ends the connection with this answer.
                self.links.remove(&address);
                self.shun(address).await;
            }
            let said = found.error_message.as_deref();
            return Err(Error::refused(
                match kind {
                    CoordinatorKind::Group => format!("group {key}"),
                    CoordinatorKind::Transaction => format!("transactional ID {key}"),
                },
                found.error_code,
                said,
            ));
        }
        let address = host_and_port(&found.host, found.port);
        self.coordinators
            .insert((kind, key.to_owned()), address.clone());
        Ok(address)
    }

    /// Asks anybody for the brokers and for some topics, and remembers who leads. `create`: topics that are missing are
    /// created, if the cluster does that.
    pub(crate) async fn metadata(
        &mut self,
        topics: &[&str],
        create: bool,
    ) -> Result<MetadataResponse, Error> {
        let topics = topics.iter().map(|topic| MetadataRequestTopic {
            name: Some((*topic).into()),
            ..MetadataRequestTopic::default()
        });
        let request = MetadataRequest {
            topics: Some(topics.collect()),
            allow_auto_topic_creation: create,
            ..MetadataRequest::default()
        };
        let address = self.anyone().await?;
        let pending = self.send(&address, &request).await?;
        let response = self.answer(&address, pending, self.patience).await?;
        if self.note(&response) {
            self.shunned = Some(address);
        }
        Ok(response)
    }

    /// Caches the brokers' addresses and the leaders. Returns true if the response is stale: it names a leader epoch lower than one
    /// seen before. Such a leader is ignored, because it may still serve its old log (KIP-320).
    fn note(&mut self, response: &MetadataResponse) -> bool {
        let brokers = response.brokers.iter();
        self.brokers = brokers
            .map(|one| (one.node_id, host_and_port(&one.host, one.port)))
            .collect();
        let addresses = self.brokers.values().cloned().collect();
        self.known.set(&self.bootstrap, addresses);
        let mut is_stale = false;
        for topic in &response.topics {
            let mut led = BTreeMap::new();
            for one in &topic.partitions {
                // Without a topic id, a lower epoch may belong to a new topic of the same name.
                if topic.topic_id != Uuid::ZERO && one.leader_epoch >= 0 {
                    let key = (topic.topic_id, one.partition_index);
                    let highest = self.leader_epochs.entry(key).or_default();
                    if one.leader_epoch < *highest {
                        is_stale = true;
                        continue;
                    }
                    *highest = one.leader_epoch;
                }
                if one.leader_id >= 0 {
                    led.insert(one.partition_index, one.leader_id);
                }
            }
            let name = topic.name.as_deref().unwrap_or_default();
            self.leaders.insert(name.to_owned(), led);
            if topic.topic_id != Uuid::ZERO {
                self.topic_ids.insert(name.to_owned(), topic.topic_id);
            }
        }
        is_stale
    }

    /// Avoids the broker at `address` from now on. Returns the controller's address, if the metadata names one.
    pub(crate) async fn shun(&mut self, address: String) -> Option<String> {
        // The cluster may have brokers that are not in the bootstrap list.
        let metadata = self.metadata(&[], false).await;
        self.shunned = Some(address);
        self.brokers.get(&metadata.ok()?.controller_id).cloned()
    }
}

/// Joins a host and a port. Brokers advertise IPv6 addresses without brackets.
pub(crate) fn host_and_port(host: &str, port: i32) -> String {
    match host.contains(':') && !host.starts_with('[') {
        true => format!("[{host}]:{port}"),
        false => format!("{host}:{port}"),
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use highwater_core::wire::generated::metadata_response::{
        MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
    };

    use super::*;

    fn led_by(leader_id: i32, leader_epoch: i32, topic_id: u8) -> MetadataResponse {
        let broker = MetadataResponseBroker {
            node_id: leader_id,
            host: "broker".into(),
            port: leader_id,
            ..Default::default()
        };
        let partition = MetadataResponsePartition {
            leader_id,
            leader_epoch,
            ..Default::default()
        };
        let topic = MetadataResponseTopic {
            name: Some("t".into()),
            topic_id: Uuid([topic_id; 16]),
            partitions: vec![partition],
            ..Default::default()
        };
        MetadataResponse {
            brokers: vec![broker],
            topics: vec![topic],
            ..Default::default()
        }
    }

    #[test]
    fn an_older_leader_epoch_is_ignored_unless_the_topic_is_new() {
        let mut client = Client::new("broker:1", "test", Duration::from_secs(1)).unwrap();
        assert!(!client.note(&led_by(2, 5, 1)));
        assert!(client.note(&led_by(1, 4, 1)));
        assert_eq!(client.leader("t", 0), None);
        assert!(!client.note(&led_by(1, 0, 2)));
        assert_eq!(client.leader("t", 0).unwrap(), "broker:1");
    }
}
