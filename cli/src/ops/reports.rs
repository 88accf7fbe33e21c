//! What each Highwater broker reports about itself: see `highwater_core::health`.

use std::collections::{BTreeMap, BTreeSet};

use highwater_client::{Client, Whom};
use highwater_core::health::{
    COMMIT_MARKERS, CORRUPT_REPLICAS, DEFAULTS, FAILED_REPLICAS, FOREIGN_NODES, LAST_COMMITS,
    LATER_METADATA, LOST_OBJECTS, LOST_REPLICAS, OTHER_HISTORIES, PENDING_OFFSETS,
    QUARANTINED_REPLICAS, SHORT_INTERNAL_TOPICS, STORE, UNREADABLE_OBJECTS, UNRECOVERED,
    UNRECOVERED_OBJECTS, WENT_BACK,
};
use highwater_core::wire::generated::DescribeConfigsRequest;
use highwater_core::wire::generated::describe_configs_request::DescribeConfigsResource;

use super::brokers::BROKER_RESOURCE;
use crate::out::warn;

/// The entries of each report, with the brokers that list them. Kafka and older releases report nothing.
#[derive(Default)]
pub(crate) struct Reports {
    entries: BTreeMap<String, BTreeMap<String, BTreeSet<i32>>>,
    /// A broker has failed to respond, or has refused.
    pub(crate) is_incomplete: bool,
}

impl Reports {
    /// Asks these brokers. A failure is only a warning, because the request needs DescribeConfigs on the cluster.
    pub(crate) async fn read(client: &mut Client, brokers: &[i32]) -> Self {
        let mut reports = Self::default();
        for &broker in brokers {
            let keys = [
                CORRUPT_REPLICAS,
                DEFAULTS,
                FAILED_REPLICAS,
                FOREIGN_NODES,
                LAST_COMMITS,
                COMMIT_MARKERS,
                PENDING_OFFSETS,
                LOST_OBJECTS,
                LOST_REPLICAS,
                OTHER_HISTORIES,
                SHORT_INTERNAL_TOPICS,
                STORE,
                QUARANTINED_REPLICAS,
                UNREADABLE_OBJECTS,
                UNRECOVERED,
                UNRECOVERED_OBJECTS,
                WENT_BACK,
            ];
            let request = DescribeConfigsRequest {
                resources: vec![DescribeConfigsResource {
                    resource_type: BROKER_RESOURCE,
                    resource_name: broker.to_string().into(),
                    configuration_keys: Some(keys.map(Into::into).into()),
                }],
                ..DescribeConfigsRequest::default()
            };
            let what = format!("cannot check the replicas and defaults of broker {broker}");
            let asked = client.ask(Whom::Broker(broker), &what, &request, |response| {
                let result = response.results.first();
                result.map_or((-1, None), |one| {
                    (one.error_code, one.error_message.clone())
                })
            });
            let results = asked.await.inspect_err(|error| warn(&error.to_string()));
            reports.is_incomplete |= results.is_err();
            for config in results
                .into_iter()
                .flat_map(|response| response.results)
                .flat_map(|one| one.configs)
            {
                reports.add(
                    broker,
                    &config.name,
                    config.value.as_deref().unwrap_or_default(),
                );
            }
        }
        reports
    }

    fn add(&mut self, broker: i32, report: &str, list: &str) {
        let entries = self.entries.entry(report.to_owned()).or_default();
        for entry in list.split_terminator(',') {
            entries.entry(entry.to_owned()).or_default().insert(broker);
        }
    }

    fn entries(&self, report: &str) -> impl Iterator<Item = (&String, &BTreeSet<i32>)> {
        self.entries.get(report).into_iter().flatten()
    }

    /// Returns the replicas in a report, as `TOPIC-PARTITION@BROKER`.
    pub(crate) fn replicas(&self, report: &str) -> Vec<String> {
        self.entries(report)
            .flat_map(
                |(partition, brokers)| match partition.starts_with(LATER_METADATA) {
                    true => vec![partition.clone()],
                    false => brokers
                        .iter()
                        .map(|id| format!("{partition}@{id}"))
                        .collect(),
                },
            )
            .collect()
    }

    /// Returns true if the broker's replica of `TOPIC-PARTITION` is corrupt or has failed.
    pub(crate) fn is_faulty(&self, partition: &str, broker: i32) -> bool {
        [CORRUPT_REPLICAS, FAILED_REPLICAS].iter().any(|report| {
            let brokers = self
                .entries
                .get(*report)
                .and_then(|entries| entries.get(partition));
            brokers.is_some_and(|brokers| brokers.contains(&broker))
        })
    }

    /// Returns true if the broker's replica of `TOPIC-PARTITION` has found an object lost.
    pub(crate) fn has_lost_object(&self, partition: &str, broker: i32) -> bool {
        (self.entries(LOST_OBJECTS))
            .any(|(listed, brokers)| listed == partition && brokers.contains(&broker))
    }

    /// Returns the entries that any broker has in a report.
    pub(crate) fn listed(&self, report: &str) -> Vec<String> {
        self.entries(report)
            .map(|(entry, _)| entry.clone())
            .collect()
    }

    /// Returns the node ids that any broker has in a report.
    pub(crate) fn nodes(&self, report: &str) -> BTreeSet<i32> {
        self.entries(report)
            .filter_map(|(id, _)| id.parse().ok())
            .collect()
    }

    /// Returns the brokers whose object store is in this state, such as `failing`.
    pub(crate) fn with_store(&self, state: &str) -> BTreeSet<i32> {
        let brokers = self
            .entries
            .get(STORE)
            .and_then(|entries| entries.get(state));
        brokers.cloned().unwrap_or_default()
    }

    /// Returns the brokers that do not have the cluster's store. Before the cluster has one, that is the store of most brokers.
    pub(crate) fn with_wrong_store(&self) -> BTreeSet<i32> {
        let mut wrong = self.with_store("wrong");
        let stores = self
            .entries(STORE)
            .filter(|(entry, _)| entry.starts_with("id="));
        let mut stores = Vec::from_iter(stores.map(|(_, brokers)| brokers));
        if wrong.is_empty() {
            stores.sort_by_key(|brokers| brokers.len());
            stores.pop();
            wrong.extend(stores.into_iter().flatten());
        }
        wrong
    }

    /// Returns each value of the defaults on which the brokers differ, as `KEY=VALUE@BROKER+BROKER`.
    pub(crate) fn differing_defaults(&self) -> Vec<String> {
        let entries = Vec::from_iter(self.entries(DEFAULTS));
        let by_key =
            entries.chunk_by(|one, next| one.0.split('=').next() == next.0.split('=').next());
        let differing = by_key.filter(|values| values.len() > 1).flatten();
        differing
            .map(|(pair, brokers)| {
                format!(
                    "{pair}@{}",
                    Vec::from_iter(brokers.iter().map(i32::to_string)).join("+")
                )
            })
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_defaults_with_several_values_are_listed() {
        let mut reports = Reports::default();
        reports.add(1, DEFAULTS, "flush=sync,log.retention.ms=-1");
        reports.add(2, DEFAULTS, "flush=sync,log.retention.ms=5");
        reports.add(3, DEFAULTS, "flush=sync,log.retention.ms=-1");
        assert_eq!(
            reports.differing_defaults(),
            ["log.retention.ms=-1@1+3", "log.retention.ms=5@2"]
        );
    }

    #[test]
    fn a_store_is_wrong_if_its_broker_says_so_or_most_have_another() {
        let mut reports = Reports::default();
        for (broker, store) in [(1, "id=a"), (2, "id=b"), (3, "id=b")] {
            reports.add(broker, STORE, store);
        }
        assert_eq!(reports.with_wrong_store(), [1].into());
        reports.add(2, STORE, "wrong");
        reports.add(3, STORE, "wrong");
        assert_eq!(reports.with_wrong_store(), [2, 3].into());
    }

    #[test]
    fn a_faulty_replica_is_one_of_one_broker() {
        let mut reports = Reports::default();
        reports.add(1, CORRUPT_REPLICAS, "");
        reports.add(2, CORRUPT_REPLICAS, "t-0,t-1");
        assert_eq!(reports.replicas(CORRUPT_REPLICAS), ["t-0@2", "t-1@2"]);
        assert_eq!([1, 2].map(|id| reports.is_faulty("t-0", id)), [false, true]);
    }
}
