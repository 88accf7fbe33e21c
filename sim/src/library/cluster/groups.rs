//! The test's view of the application's groups.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use highwater_client::{Committed, Error, Whom};
use highwater_core::wire::generated::describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup;
use highwater_core::wire::generated::{
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse,
};
use highwater_io_sim::clock;
use highwater_testkit::Protocol;

use super::{Cluster, lock};

const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// Longer than a consumer's default session timeout, for which a rebalance can stop a group.
const QUIET_TIME: Duration = Duration::from_secs(60);

/// Longer than the default `max.poll.interval.ms`.
const STUCK_TIME: Duration = Duration::from_secs(600);

impl Cluster {
    /// Sets a config of a group, such as `share.auto.offset.reset`. The group need not exist yet.
    ///
    /// # Panics
    /// If the cluster rejects the name or the value.
    pub async fn set_group_config(&self, group: &str, name: &str, value: &str) {
        let result = self
            .client()
            .set_group_configs(group, &[(name, value)])
            .await;
        result.unwrap_or_else(|error| panic!("cannot set {name}: {error}"));
        // The other brokers learn of it with their next metadata.
        clock::sleep(Duration::from_millis(500)).await;
    }

    /// Waits for the random faults to end, [undoes all faults](Self::recover), and waits until the application is idle: its groups
    /// have committed every record of their topics, and no process has read, written or committed a record for 60 s. Call it before an
    /// assertion of your own.
    ///
    /// # Panics
    /// If a group still has lag after ten minutes without progress.
    pub async fn wait_until_idle(&self) {
        self.random_faults_ended().await;
        self.recover();
        let progress = || lock(&self.shared.observer).application.progress();
        let (mut count, mut changed) = (progress(), clock::mono());
        loop {
            clock::sleep(POLL_INTERVAL).await;
            if progress() != count {
                (count, changed) = (progress(), clock::mono());
            }
            if clock::mono()
                >= changed
                    + if self.has_silent_group() {
                        STUCK_TIME
                    } else {
                        QUIET_TIME
                    }
            {
                let Some(lag) = self
                    .find_lag()
                    .await
                    .unwrap_or_else(|error| Some(error.to_string()))
                else {
                    return;
                };
                assert!(
                    clock::mono() < changed + STUCK_TIME,
                    "the application has stopped, but is not idle: {lag}"
                );
            }
        }
    }

    /// Returns true if a group has never committed. It may still be working on its first records, or keep its offsets elsewhere.
    fn has_silent_group(&self) -> bool {
        let application = &lock(&self.shared.observer).application;
        application
            .groups()
            .keys()
            .any(|group| !application.committed().contains_key(group))
    }

    /// Describes a record that a group has not committed.
    async fn find_lag(&self) -> Result<Option<String>, Error> {
        let (seen, protocols) = {
            let application = &lock(&self.shared.observer).application;
            (
                application.committed().clone(),
                application.groups().clone(),
            )
        };
        for (group, offsets) in &seen {
            let committed = match protocols.get(group) {
                Some(Protocol::Share) => self.share_offsets(group).await?,
                _ => self.client().committed(group).await?,
            };
            for topic in BTreeSet::from_iter(offsets.keys().map(|(topic, _)| topic)) {
                let next = |partition| {
                    committed
                        .get(topic)
                        .and_then(|offsets| offsets.get(&partition))
                        .copied()
                        .unwrap_or(0)
                };
                if let Some(record) = self
                    .records(topic)
                    .await
                    .iter()
                    .find(|record| record.offset >= next(record.partition))
                {
                    return Ok(Some(format!(
                        "group {group} has not committed {topic}-{} offset {}",
                        record.partition, record.offset
                    )));
                }
            }
        }
        Ok(None)
    }

    async fn share_offsets(&self, group: &str) -> Result<Committed, Error> {
        let request = DescribeShareGroupOffsetsRequest {
            groups: vec![DescribeShareGroupOffsetsRequestGroup {
                group_id: group.into(),
                topics: None,
            }],
        };
        let verdict = |response: &DescribeShareGroupOffsetsResponse| {
            (
                response.groups.first().map_or(-1, |group| group.error_code),
                None,
            )
        };
        let response = self
            .client()
            .ask(Whom::Coordinator(group), group, &request, verdict)
            .await?;
        let topics = response
            .groups
            .into_iter()
            .flat_map(|group| group.topics)
            .map(|topic| {
                let offsets = BTreeMap::from_iter(
                    topic
                        .partitions
                        .iter()
                        .map(|one| (one.partition_index, one.start_offset)),
                );
                (topic.topic_name.to_string(), offsets)
            });
        Ok(topics.collect())
    }
}
