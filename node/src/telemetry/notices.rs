//! The log line of each [`NodeEvent`].

use highwater_core::{BrokerId, Fault, Lack, Notice};
use highwater_raft::Newcomer;
use tracing::{error, info, warn};

use crate::telemetry::events::NodeEvent;

/// Bytes of a group id in a log line. A client may choose an id of 32 KiB.
const MAX_GROUP_ID: usize = 255;

pub(crate) fn write(event: NodeEvent<'_>) {
    match event {
        NodeEvent::Core(note) => write_notice(note),
        NodeEvent::IsrChangeRequested => {
            tracing::debug!(event = "isr_change_requested", "requested an ISR change")
        }
        NodeEvent::CheckpointStarted(log) => tracing::debug!(
            event = "checkpoint_started",
            log = log.0,
            "writing a checkpoint"
        ),
        NodeEvent::BatchCorrupt { file, position } => {
            warn!(event = "batch_corrupt", file = %file.display(), position, "the scrubber found a corrupt batch")
        }
        NodeEvent::JournalReplayed { file, partitions } => {
            info!(event = "write_journal_replayed", file = %file.display(), partitions, "replayed the journal")
        }
        NodeEvent::MetadataSnapshotStarted { bytes } => tracing::debug!(
            event = "metadata_snapshot_started",
            bytes,
            "writing a metadata snapshot"
        ),
        NodeEvent::MetadataLogQuarantined { error, path } => {
            warn!(event = "metadata_log_quarantined", %error, aside = %path.display(), "metadata log is corrupt; quarantined it, and replicating it from the other voters")
        }
        NodeEvent::MetadataLogSuspended(error) => warn!(
            event = "metadata_log_suspended",
            %error,
            "cannot write the metadata log; this voter acknowledges no metadata changes; see docs/troubleshooting.md#disk-full"
        ),
        NodeEvent::MetadataLogResumed => info!(
            event = "metadata_log_resumed",
            "the metadata log is writable again"
        ),
        NodeEvent::Voter(news) => newcomer(news),
    }
}

fn write_notice(note: &Notice) {
    match note {
        Notice::Registered { broker_epoch } => {
            info!(
                event = "broker_registered",
                broker_epoch, "registered with the controller"
            )
        }
        Notice::LeaderStarted {
            topic_id,
            folder,
            epoch,
            end,
        } => {
            // Epoch 0 is a new partition, not a change of leader.
            if *epoch == 0 {
                tracing::debug!(event = "leader_started", %topic_id, folder, epoch, end, "became leader");
            } else {
                info!(event = "leader_started", %topic_id, folder, epoch, end, "became leader");
            }
        }
        Notice::LogOpened {
            folder,
            start,
            end,
            cut_bytes: 0,
            ..
        } => {
            tracing::debug!(event = "log_opened", folder, start, end, "opened log");
        }
        Notice::LogOpened {
            folder,
            start,
            end,
            cut_bytes,
            ..
        } => {
            warn!(
                event = "log_tail_truncated",
                folder, start, end, cut_bytes, "truncated a torn write after the last checkpoint"
            );
        }
        Notice::LogFailed {
            folder,
            fault: Fault::Io,
            ..
        } => {
            error!(
                event = "log_io_failed",
                folder,
                "I/O error or missing files; replica is offline until the node restarts; see docs/troubleshooting.md#failed-replicas"
            );
        }
        Notice::LogFailed {
            folder,
            fault: Fault::Damaged { segment, position },
            ..
        } => {
            error!(
                event = "log_corrupt",
                folder,
                segment,
                position,
                "fsynced data is corrupt or missing; replica is offline; no action is needed if another replica is in sync, otherwise see docs/troubleshooting.md#corrupt-replicas"
            );
        }
        Notice::LogFailed {
            folder,
            fault: Fault::Ahead { epoch, known },
            ..
        } => {
            error!(
                event = "log_epoch_unknown",
                folder,
                epoch,
                known,
                "log has a leader epoch that is newer than the metadata; replica is offline; see docs/troubleshooting.md#failed-replicas"
            );
        }
        Notice::LogFailed {
            folder,
            fault:
                Fault::Diverged {
                    epoch,
                    leader_end,
                    hw,
                },
            ..
        } => {
            error!(
                event = "log_diverged",
                folder,
                epoch,
                leader_end,
                hw,
                "the leader lacks committed records that this replica has; keeping this replica unchanged and offline; see docs/troubleshooting.md#failed-replicas"
            );
        }
        Notice::LogFailed {
            folder,
            fault: Fault::Overruled { leader_end, end },
            ..
        } => {
            warn!(
                event = "log_overruled",
                folder,
                leader_end,
                end,
                "an unclean election chose a shorter log, the leader has lost records or has another batch at leader_end, or the logs start at different offsets after a recovery or a restore; quarantining this replica and copying the log from the leader; see docs/troubleshooting.md#quarantined-copies"
            );
        }
        Notice::CopyRestarted { folder, end, to } => info!(
            event = "copy_restarted",
            folder,
            end,
            to,
            "truncating partial copy of compacted log: the leader has dropped tombstones or transaction markers that it may need"
        ),
        Notice::LeaderDamaged {
            folder,
            leader,
            offset,
        } => error!(
            event = "leader_log_corrupt",
            folder,
            %leader,
            offset,
            "received a corrupt batch from the leader; replication is stuck at this offset; see docs/troubleshooting.md#corrupt-replicas"
        ),
        Notice::CoordinatorLoads { folder } => {
            tracing::debug!(
                event = "coordinator_loading",
                folder,
                "coordinator is loading its partition"
            )
        }
        Notice::FollowerAwaited { folder, follower } => warn!(
            event = "follower_awaited",
            folder,
            %follower,
            "all replicas crashed; waiting for a follower's log end offset before serving clients; see docs/troubleshooting.md#offline-partitions"
        ),
        Notice::LogShorter {
            folder,
            end,
            follower,
            follower_end,
        } => warn!(
            event = "leader_log_shorter",
            folder,
            end,
            %follower,
            follower_end,
            "another replica has a longer log after a crash; resigning leadership"
        ),
        Notice::LogRotten {
            folder,
            segment,
            position,
        } => error!(
            event = "segment_corrupt",
            folder,
            segment,
            position,
            "segment is corrupt or unreadable; see docs/troubleshooting.md#corrupt-replicas"
        ),
        Notice::LogFailed {
            folder,
            fault: Fault::Rotten,
            ..
        } => warn!(
            event = "corrupt_replica_offline",
            folder, "replica is corrupt; taking it offline to copy it from the in-sync replicas"
        ),
        Notice::LogRefilled { folder, .. } => warn!(
            event = "log_rereplicating",
            folder, "copying the failed replica again from the leader"
        ),
        Notice::DiskHangs { logs } => warn!(
            event = "fsync_stalled",
            logs,
            "fsync exceeded log.flush.timeout.ms; rejecting writes and resigning leadership; see docs/troubleshooting.md#slow-disk"
        ),
        Notice::DiskGoesOn => info!(
            event = "fsync_resumed",
            "the stalled fsync completed; accepting writes again"
        ),
        Notice::LogSuspended { folder, lack, .. } => warn!(
            event = "log_suspended",
            folder,
            lack = what(*lack),
            "partition rejects writes; an in-sync replica on another broker will take over if there is one"
        ),
        Notice::LogResumed { folder, .. } => info!(
            event = "log_resumed",
            folder, "partition accepts writes again"
        ),
        Notice::LogCompacted {
            folder,
            upto,
            bytes,
            ..
        } => info!(
            event = "log_compacted",
            folder, upto, bytes, "compacted log"
        ),
        Notice::LogTruncated {
            folder, from, to, ..
        } => info!(
            event = "log_truncated",
            folder, from, to, "truncated log: diverged from the leader"
        ),
        Notice::BrokerFenced { broker } => {
            warn!(event = "broker_fenced", %broker, "fenced a broker that has shut down or is silent; electing new leaders from the ISR");
        }
        Notice::DataLost { broker } => error!(
            event = "broker_data_lost",
            %broker,
            "broker returned with an empty or different data directory, and was the last in-sync replica of some partitions; they are offline, or start empty if they have no other replica; see docs/cluster-changes.md#replace-a-disk"
        ),
        Notice::RegistrationRefused { code } => warn!(
            event = "registration_rejected",
            code,
            "the controller rejected the registration: another broker uses this node.id, or its session has not expired yet; will retry"
        ),
        Notice::TopicCreated { name, partitions } => {
            info!(
                event = "topic_created",
                topic = name.as_str(),
                partitions,
                "topic created"
            )
        }
        Notice::TopicMigrated {
            name,
            added_configs,
        } => {
            let added = added_configs
                .iter()
                .map(|(key, value)| format!("{key}={value}"));
            warn!(
                event = "topic_migrated",
                topic = name.as_str(),
                added_configs = Vec::from_iter(added).join(","),
                "topic was created by an older release, so the broker's retention defaults do not apply to it; see docs/upgrading.md"
            );
        }
        Notice::RetentionEnforced { name, key, value } => warn!(
            event = "retention_enforced",
            topic = name.as_str(),
            config = format!("{key}={value}"),
            "this config had no effect before the upgrade, and deletes records from now on"
        ),
        Notice::IsrChanged { folder, from, to } => {
            let ids = |brokers: &[BrokerId]| Vec::from_iter(brokers.iter().map(|id| id.0));
            info!(event = "isr_changed", folder, from = ?ids(from), to = ?ids(to), "ISR changed");
        }
        Notice::BrokerStateChanged { broker, is_fenced } => {
            let state = if *is_fenced { "fenced" } else { "active" };
            info!(event = "broker_state_changed", %broker, state, "broker state changed");
        }
        Notice::GroupStateChanged {
            group,
            state,
            generation,
            members,
        } => info!(
            event = "group_state_changed",
            group = &group[..group.floor_char_boundary(MAX_GROUP_ID)],
            state = state.name(),
            generation,
            members,
            "group state changed"
        ),
        Notice::ConsumerGroupStateChanged {
            group,
            state,
            epoch,
            members,
        } => info!(
            event = "consumer_group_state_changed",
            group = &group[..group.floor_char_boundary(MAX_GROUP_ID)],
            state = state.name(),
            epoch,
            members,
            "consumer group state changed"
        ),
        Notice::GroupRecordsDeleted {
            group,
            folder,
            records,
        } => warn!(
            event = "group_records_deleted",
            group = &group[..group.floor_char_boundary(MAX_GROUP_ID)],
            partition = folder,
            records,
            "records were deleted before the consumer group had read them"
        ),
        Notice::ShareRecordsDeleted {
            group,
            folder,
            records,
        } => warn!(
            event = "share_records_deleted",
            group = &group[..group.floor_char_boundary(MAX_GROUP_ID)],
            partition = folder,
            records,
            "records were deleted from the log before the share group finished them"
        ),
        Notice::DeadLettersFailed {
            group,
            folder,
            reason,
        } => warn!(
            event = "dead_letters_failed",
            group = &group[..group.floor_char_boundary(MAX_GROUP_ID)],
            partition = folder,
            reason,
            "cannot write dead letters; keeping their records and retrying"
        ),
        Notice::StreamsGroupStateChanged {
            group,
            state,
            epoch,
            members,
        } => info!(
            event = "streams_group_state_changed",
            group = &group[..group.floor_char_boundary(MAX_GROUP_ID)],
            state = state.name(),
            epoch,
            members,
            "streams group state changed"
        ),
        Notice::ConfigIgnored {
            resource,
            key,
            value,
            consequence,
        } => warn!(
            event = "config_ignored",
            resource = resource.as_str(),
            config = format!("{key}={value}"),
            "config has no effect: {consequence}"
        ),
        Notice::LogLevelsChanged(levels) => {
            if let Some(apply) = super::APPLY_LOG_LEVELS.get() {
                apply(levels);
            }
            info!(
                event = "log_levels_changed",
                ?levels,
                "log levels changed until the next restart"
            )
        }
        Notice::AccessDenied { api, denial } => {
            info!(event = "access_denied", principal = ?denial.principal, host = denial.host.as_str(), operation = ?denial.operation, resource = ?denial.resource, name = ?denial.name, api, "denied a request")
        }
        Notice::Reassigned {
            folder,
            replicas,
            is_done,
        } => {
            let replicas = Vec::from_iter(replicas.iter().map(ToString::to_string)).join(",");
            if *is_done {
                info!(
                    event = "reassignment_ended",
                    folder, replicas, "partition reassignment completed or cancelled"
                );
            } else {
                info!(
                    event = "reassignment_started",
                    folder, replicas, "partition reassignment started"
                );
            }
        }
        Notice::ReplicaRemoved { folder } => info!(
            event = "replica_removed",
            folder, "deleting a replica that was reassigned to other brokers"
        ),
        Notice::TopicRemoved { name } => info!(
            event = "topic_deleted",
            topic = name.as_str(),
            "topic deleted"
        ),
        Notice::SegmentUploaded {
            folder,
            base,
            end,
            bytes,
        } => tracing::debug!(
            event = "segment_uploaded",
            partition = folder,
            base,
            end,
            bytes,
            "uploaded a segment"
        ),
        Notice::RestartedAtRemoteEnd { folder, from, to } => info!(
            event = "log_restarted_at_remote_end",
            partition = folder,
            from,
            to,
            "the replica lacks records that are in the object store; continuing after them"
        ),
        // The audit log has the topics that were requested.
        Notice::RemoteFetched { .. } | Notice::TopicsRequested { .. } => {}
        Notice::DuplicateBroker {
            broker,
            running,
            rejected,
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
        Notice::UncleanElection { partition, outcome } => tracing::warn!(
            event = "unclean_election",
            folder = partition.as_str(),
            outcome = outcome.as_str(),
            "elected a leader outside the ISR, because unclean.leader.election.enable is true; see docs/troubleshooting.md#offline-partitions"
        ),
        Notice::OutdatedDirectory { broker } => tracing::warn!(
            event = "directory_outdated",
            %broker,
            "a broker has started on an old copy of its data directory, which counts as a replaced disk; see docs/troubleshooting.md#duplicate-node"
        ),
        Notice::WrongStore { expected, found } => tracing::error!(
            event = "remote_store_wrong",
            expected = expected.as_str(),
            found = found.as_str(),
            "this broker's object store is not the cluster's, so it uploads and deletes nothing; see docs/troubleshooting.md#the-wrong-object-store"
        ),
        Notice::GapHandedOver {
            partition,
            follower,
        } => tracing::warn!(
            event = "remote_gap_handed_over",
            partition = partition.as_str(),
            follower = follower.0,
            "stepping down, because a follower has records that neither this replica nor the object store has"
        ),
        Notice::DeletionCompleted { partition, start } => tracing::warn!(
            event = "remote_gap_deleted",
            partition = partition.as_str(),
            start,
            "completing a deletion that had reached only this replica before the topic was tiered"
        ),
        Notice::CorruptRange {
            partition,
            start,
            end,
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
        } => tracing::error!(
            event = "log_rolled_back",
            folder = partition.as_str(),
            leader_end,
            committed_end,
            "the leader's log went back in time, so acknowledged records may be lost; see docs/troubleshooting.md#unrecovered-replicas"
        ),
        Notice::BrokerRolledBack { broker, partition } => tracing::error!(
            event = "broker_rolled_back",
            broker = broker.0,
            folder = partition.as_str(),
            "a broker has restarted with less than it had fsynced, so the partitions that rely on it may have lost records; see docs/troubleshooting.md#unrecovered-replicas"
        ),
        Notice::OtherHistory { marker } => tracing::warn!(
            event = "remote_store_shared",
            marker = marker.as_str(),
            "a copy of this cluster, or another cluster, uses this cluster's objects, so none is deleted; see docs/tiered-storage.md#copies-of-a-cluster"
        ),
        Notice::ShareBudgetReached { group } => tracing::warn!(
            event = "share_budget_reached",
            group = group.as_str(),
            "share groups have reached group.share.max.state.bytes, so later records wait; see docs/queues.md#limits"
        ),
        Notice::GroupEvicted { group } => tracing::warn!(
            event = "group_evicted",
            group = group.as_str(),
            "deleted the offsets of a long-empty group, because there are too many; see docs/reference/configuration.md#limits-of-groups"
        ),
        Notice::ProducerLimitReached { partition } => tracing::warn!(
            event = "producer_limit_reached",
            partition = partition.as_str(),
            "rejecting new idempotent producers until earlier ones have been idle for 15 minutes; reuse producers; see docs/guarantees.md#idempotence-and-transactions"
        ),
        Notice::ShareReadsFail {
            group,
            partition,
            offset,
        } => tracing::warn!(
            event = "share_reads_failing",
            group = group.as_str(),
            folder = partition.as_str(),
            offset,
            "a share group cannot read a partition; retrying"
        ),
        Notice::RemoteFailed {
            operation,
            folder,
            error,
        } => error!(
            event = "remote_store_failed",
            operation,
            cause = error.cause.name(),
            partition = folder,
            error = error.message,
            "an object store operation failed; see docs/troubleshooting.md#a-failing-object-store"
        ),
        Notice::CommandRefused { proposal } => warn!(
            event = "metadata_command_stale",
            ?proposal,
            "ignored a stale metadata change; no action is needed"
        ),
    }
}

/// A voter came without a metadata log: how far it is.
fn newcomer(news: &Newcomer) {
    match news {
        Newcomer::Knows => info!(
            event = "voter_ready",
            "this node can now vote in the controller quorum"
        ),
        Newcomer::Waits { silent, .. } if !silent.is_empty() => warn!(
            event = "voter_awaits_peers",
            silent = ?Vec::from_iter(silent.iter().map(|id| id.0)),
            "waiting for voters: a node without a metadata log needs all other voters to be up; start the listed voters; see docs/troubleshooting.md#no-active-controller"
        ),
        Newcomer::Waits { most, .. } => {
            let holder = most.map(|(voter, _)| voter.0);
            error!(
                event = "quorum_logs_lost",
                holder,
                "a majority of the voters has lost the metadata log; cannot elect a controller; see docs/troubleshooting.md#no-active-controller"
            );
        }
    }
}

/// What a log lacks, and what helps.
fn what(lack: Lack) -> &'static str {
    match lack {
        Lack::Room => "disk space (ENOSPC); see docs/troubleshooting.md#disk-full",
        Lack::Descriptors => {
            "file descriptors (EMFILE); see docs/troubleshooting.md#too-many-open-files"
        }
        Lack::Sync => "fsync is stalled; see docs/troubleshooting.md#slow-disk",
    }
}
