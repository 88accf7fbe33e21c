//! The log line of each [`Notice`].

use std::collections::BTreeMap;
use std::time::Duration;

use highwater_core::Notice;

use crate::io::clock;
use crate::network::security::Audit;

/// Equal notices are logged at most this often.
const INTERVAL: Duration = Duration::from_secs(30);

/// Limits the lines of one interval, because a peer chooses some of their fields.
const MAX_RECENT: usize = 100;

/// The notices that were logged within the last interval, and when.
#[derive(Debug, Default)]
pub(crate) struct Notices(BTreeMap<Notice, Duration>);

impl Notices {
    pub(crate) fn log(&mut self, notice: Notice) {
        if let Notice::TopicsRequested {
            topics,
            principal,
            host,
            client_id,
            ..
        } = &notice
        {
            return Audit::log_implicit(topics, principal, host, client_id);
        }
        let now = clock::mono();
        self.0.retain(|_, at| now < *at + INTERVAL);
        if self.0.len() < MAX_RECENT && !self.0.contains_key(&notice) {
            write(&notice);
            self.0.insert(notice, now);
        }
    }
}

fn write(notice: &Notice) {
    match notice {
        Notice::DuplicateBroker {
            broker,
            running,
            rejected,
            ..
        } => tracing::warn!(
            event = "duplicate_broker",
            %broker,
            running = running.as_str(),
            rejected = rejected.as_str(),
            "rejected a second process with the node.id of a running broker; see docs/troubleshooting.md#duplicate-node"
        ),
        Notice::InternalTopicWaits {
            topic,
            replication_factor,
            brokers,
            ..
        } => tracing::warn!(
            event = "internal_topic_waiting",
            topic = topic.as_str(),
            replication_factor,
            brokers,
            "cannot create an internal topic, because too few brokers are registered and not cordoned; see docs/reference/configuration.md#internal-topics"
        ),
        Notice::MixedRacks => tracing::warn!(
            event = "racks_mixed",
            "replicas are not balanced automatically, because only some brokers set broker.rack"
        ),
        Notice::UncleanElection {
            partition, outcome, ..
        } => tracing::warn!(
            event = "unclean_election",
            folder = partition.as_str(),
            outcome = outcome.as_str(),
            "elected a leader outside the ISR, because unclean.leader.election.enable is true; see docs/troubleshooting.md#offline-partitions"
        ),
        Notice::OutdatedDirectory { broker, .. } => tracing::warn!(
            event = "directory_outdated",
            %broker,
            "a broker has started on an old copy of its data directory, which counts as a replaced disk; see docs/troubleshooting.md#duplicate-node"
        ),
        Notice::WrongStore {
            expected, found, ..
        } => tracing::error!(
            event = "remote_store_wrong",
            expected = expected.as_str(),
            found = found.as_str(),
            "this broker's object store is not the cluster's, so it uploads and deletes nothing; see docs/troubleshooting.md#the-wrong-object-store"
        ),
        Notice::GapHandedOver {
            partition,
            follower,
            ..
        } => tracing::warn!(
            event = "remote_gap_handed_over",
            partition = partition.as_str(),
            follower = follower.0,
            "stepping down, because a follower has records that neither this replica nor the object store has"
        ),
        Notice::DeletionCompleted {
            partition, start, ..
        } => tracing::warn!(
            event = "remote_gap_deleted",
            partition = partition.as_str(),
            start,
            "completing a deletion that had reached only this replica before the topic was tiered"
        ),
        Notice::CorruptRange {
            partition,
            start,
            end,
            ..
        } => tracing::error!(
            event = "offsets_unreadable",
            partition = partition.as_str(),
            first_offset = start,
            next_offset = end,
            "this replica cannot serve these offsets, but serves the later ones; see docs/troubleshooting.md#corrupt-replicas"
        ),
        Notice::LogRolledBack {
            partition,
            leader_end,
            committed_end,
            ..
        } => tracing::error!(
            event = "log_rolled_back",
            folder = partition.as_str(),
            leader_end,
            committed_end,
            "the leader's log went back in time, so acknowledged records may be lost; see docs/troubleshooting.md#unrecovered-replicas"
        ),
        Notice::BrokerRolledBack {
            broker, partition, ..
        } => tracing::error!(
            event = "broker_rolled_back",
            broker = broker.0,
            folder = partition.as_str(),
            "a broker has restarted with less than it had fsynced, so the partitions that rely on it may have lost records; see docs/troubleshooting.md#unrecovered-replicas"
        ),
        Notice::OtherHistory { marker, .. } => tracing::warn!(
            event = "remote_store_shared",
            marker = marker.as_str(),
            "a copy of this cluster, or another cluster, uses this cluster's objects, so none is deleted; see docs/tiered-storage.md#copies-of-a-cluster"
        ),
        Notice::ShareBudgetReached { group, .. } => tracing::warn!(
            event = "share_budget_reached",
            group = group.as_str(),
            "share groups have reached group.share.max.state.bytes, so later records wait; see docs/queues.md#limits"
        ),
        Notice::ShareReadsFail {
            group,
            partition,
            offset,
            ..
        } => tracing::warn!(
            event = "share_reads_failing",
            group = group.as_str(),
            folder = partition.as_str(),
            offset,
            "a share group cannot read a partition; retrying"
        ),
        _ => {}
    }
}
