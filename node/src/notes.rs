//! The log line of each [`NodeEvent`].

use highwater_core::{BrokerId, Fault, Lack, Note};
use highwater_raft::Newcomer;
use tracing::{error, info, warn};

use crate::events::NodeEvent;

pub(crate) fn write(event: NodeEvent<'_>) {
    match event {
        NodeEvent::Core(note) => write_note(note),
        NodeEvent::IsrChangeRequested => tracing::debug!(
            event = "isr_change_requested",
            "asks for another in-sync set"
        ),
        NodeEvent::CheckpointStarted(log) => tracing::debug!(
            event = "checkpoint_started",
            log = log.0,
            "a checkpoint is begun"
        ),
        NodeEvent::BatchCorrupt { file, position } => {
            warn!(event = "batch_corrupt", file = %file.display(), position, "a batch is not what was written")
        }
        NodeEvent::MetadataSnapshotStarted { bytes } => tracing::debug!(
            event = "metadata_snapshot_started",
            bytes,
            "the metadata log is written anew"
        ),
        NodeEvent::MetadataLogQuarantined { error, path } => {
            warn!(event = "metadata_log_quarantined", %error, aside = %path.display(), "the metadata log is damaged and set aside: this node gets it from the others")
        }
        NodeEvent::MetadataLogSuspended(error) => warn!(
            event = "metadata_log_suspended",
            %error,
            "the metadata log takes in nothing for now: this node agrees to no change of the cluster until it can be written"
        ),
        NodeEvent::MetadataLogResumed => info!(
            event = "metadata_log_resumed",
            "the metadata log takes in more again"
        ),
        NodeEvent::Voter(news) => newcomer(news),
    }
}

fn write_note(note: &Note) {
    match note {
        Note::Registered { broker_epoch } => {
            info!(event = "broker_registered", broker_epoch, "registered")
        }
        Note::LeaderStarted {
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
        Note::LogOpened {
            folder,
            start,
            end,
            cut_bytes: 0,
            ..
        } => {
            tracing::debug!(event = "log_opened", folder, start, end, "log is open");
        }
        Note::LogOpened {
            folder,
            start,
            end,
            cut_bytes,
            ..
        } => {
            warn!(
                event = "log_tail_truncated",
                folder,
                start,
                end,
                cut_bytes,
                "log is open; a torn tail, which no checkpoint vouches for, was cut"
            );
        }
        Note::LogFailed {
            folder,
            fault: Fault::Io,
            ..
        } => {
            error!(
                event = "log_io_failed",
                folder,
                "the log's disk failed, or its files were taken away: this replica is out of use until the node restarts, and others lead if they can"
            );
        }
        Note::LogFailed {
            folder,
            fault: Fault::Damaged { segment, position },
            ..
        } => {
            error!(
                event = "log_corrupt",
                folder,
                segment,
                position,
                "data that was synced is damaged or gone: the log is fetched anew once others are in sync without it; if nobody else \
                 has it, the partition stays offline until its folder is replaced by a good copy, or, with this node stopped, \
                 `highwater topics elect --unclean` has another lead with what it has"
            );
        }
        Note::LogFailed {
            folder,
            fault: Fault::Ahead { epoch, known },
            ..
        } => {
            error!(
                event = "log_epoch_unknown",
                folder,
                epoch,
                known,
                "data that was synced is damaged, or the metadata is an older copy: the log has a leader epoch that it does not know. If others \
                 are in sync, the log is set aside and theirs is fetched, which may have fewer records. On a node that is alone, bring back \
                 newer metadata; or restart it until the metadata has caught up, by one epoch each time"
            );
        }
        Note::LogFailed {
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
                "the leader lacks what is known here to be committed: one of the two logs has lost data, and this one is kept as it is. \
                 To go on with it, stop the leader's node, and have another lead: `highwater topics elect --unclean`"
            );
        }
        Note::LogFailed {
            folder,
            fault: Fault::Overruled { leader_end, end },
            ..
        } => {
            warn!(
                event = "log_overruled",
                folder,
                leader_end,
                end,
                "a replica was elected that was not in sync, as an administrator asked for, and lacks what is here: this log is set aside, \
                 and the leader's fetched"
            );
        }
        Note::CopyRestarted { folder, end } => info!(
            event = "copy_restarted",
            folder,
            end,
            "copying compacted log from the start: the leader has dropped tombstones that the partial copy lacks"
        ),
        Note::LeaderDamaged {
            folder,
            leader,
            offset,
        } => error!(
            event = "leader_log_corrupt",
            folder,
            %leader,
            offset,
            "the leader's log is damaged here, and this replica gets no further: while others are in sync, stop that node, remove \
             the folder there, and start it again, and it fetches the log anew"
        ),
        Note::CoordinatorLoads { folder } => {
            tracing::debug!(
                event = "coordinator_loading",
                folder,
                "a coordinator reads its log back"
            )
        }
        Note::FollowerAwaited { folder, follower } => warn!(
            event = "follower_awaited",
            folder,
            %follower,
            "all replicas were killed, and clients wait until it is known who has most: that broker still recovers its logs, or cannot reach \
             this one. To go on without it, stop it"
        ),
        Note::LogShorter {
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
            "another replica came back with more of the log, and this one leaves the lead"
        ),
        Note::LogRotten {
            folder,
            segment,
            position,
        } => error!(
            event = "segment_corrupt",
            folder,
            segment,
            position,
            "a part of the log is damaged, or cannot be read. A scrub has it fetched anew if all other replicas are in sync, if they are two or more and as many as \
             min.insync.replicas, and if the disk has room for a second copy. Otherwise stop this node, and remove the folder if another \
             replica is in sync, or else replace the segment by a good copy"
        ),
        Note::LogFailed {
            folder,
            fault: Fault::Rotten,
            ..
        } => warn!(
            event = "corrupt_replica_offline",
            folder, "the log makes way for replicas that are sound"
        ),
        Note::LogRefilled { folder, .. } => warn!(
            event = "log_rereplicating",
            folder,
            "the log is of no use here, and another leads without it: it is fetched anew from there"
        ),
        Note::DiskHangs { logs } => warn!(
            event = "fsync_stalled",
            logs,
            "a sync does not end, the disk is slow or hangs: partitions here take in nothing for now, and others lead if they can"
        ),
        Note::DiskGoesOn => info!(
            event = "fsync_resumed",
            "syncs end again: partitions here take in records again"
        ),
        Note::LogSuspended { folder, lack, .. } => warn!(
            event = "log_suspended",
            folder,
            lack = what(*lack),
            "the partition takes in nothing for now: what is appended is refused, and others lead if they can"
        ),
        Note::LogResumed { folder, .. } => info!(
            event = "log_resumed",
            folder, "the partition takes in records again"
        ),
        Note::LogCompacted {
            folder,
            upto,
            bytes,
            ..
        } => info!(
            event = "log_compacted",
            folder, upto, bytes, "the log was compacted"
        ),
        Note::LogTruncated {
            folder, from, to, ..
        } => info!(
            event = "log_truncated",
            folder, from, to, "the log's end was cut where it parts from the leader's"
        ),
        Note::BrokerFenced { broker } => {
            warn!(event = "broker_fenced", %broker, "a broker was not heard of: others lead in its place, where they are in sync");
        }
        Note::DataLost { broker } => error!(
            event = "broker_data_lost",
            %broker,
            "the broker came back with another data folder, and nobody is known to have all that it held: some \
             partitions have no leader; bring its old data folder back, or accept the loss: `highwater topics elect --unclean` has \
             others lead with what they have"
        ),
        Note::RegistrationRefused { code } => warn!(
            event = "registration_rejected",
            code,
            "the controller refuses this broker for now: its id is in use by another one, or it was until a moment ago with another data folder"
        ),
        Note::TopicCreated { name, partitions } => {
            info!(
                event = "topic_created",
                topic = name.as_str(),
                partitions,
                "topic created"
            )
        }
        Note::TopicMigrated {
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
                "migrated topic keeps all records unless it sets its own retention; see docs/upgrading.md"
            );
        }
        Note::RetentionEnforced { name, key, value } => warn!(
            event = "retention_enforced",
            topic = name.as_str(),
            config = format!("{key}={value}"),
            "this config had no effect before the upgrade, and deletes records from now on"
        ),
        Note::IsrChanged { folder, from, to } => {
            let ids = |brokers: &[BrokerId]| Vec::from_iter(brokers.iter().map(|id| id.0));
            info!(event = "isr_changed", folder, from = ?ids(from), to = ?ids(to), "ISR changed");
        }
        Note::BrokerStateChanged { broker, is_fenced } => {
            let state = if *is_fenced { "fenced" } else { "active" };
            info!(event = "broker_state_changed", %broker, state, "broker state changed");
        }
        Note::GroupStateChanged {
            group,
            state,
            generation,
            members,
        } => info!(
            event = "group_state_changed",
            group = group.as_str(),
            state = state.name(),
            generation,
            members,
            "group state changed"
        ),
        Note::ConfigIgnored {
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
        Note::TopicRemoved { name } => info!(
            event = "topic_deleted",
            topic = name.as_str(),
            "topic removed"
        ),
        Note::CommandRefused { proposal } => warn!(
            event = "metadata_command_stale",
            ?proposal,
            "a command was void"
        ),
    }
}

/// A voter came without a metadata log: how far it is.
fn newcomer(news: &Newcomer) {
    match news {
        Newcomer::Knows => info!(
            event = "voter_ready",
            "this node takes part in decisions about the cluster"
        ),
        Newcomer::Waits { silent, .. } if !silent.is_empty() => warn!(
            event = "voter_awaits_peers",
            silent = ?Vec::from_iter(silent.iter().map(|id| id.0)),
            "there is no metadata log here yet, and some voters do not answer: they may know what this node agreed to \
             before, and a new cluster needs all of them once: start them"
        ),
        Newcomer::Waits { most, .. } => {
            let holder = most.map(|(voter, _)| voter.0);
            error!(
                event = "quorum_logs_lost",
                holder,
                "most voters came without a metadata log: what was decided last may be lost, and no controller is elected. \
                 Bring back an old data folder; or, if there is none, stop all nodes and copy the folder \
                 __cluster_metadata-0 of the voter that has most to the others: the cluster goes on from there. If that voter was away \
                 while leaders changed, records that were acknowledged since are given up with it: first keep a copy of all data folders"
            );
        }
    }
}

/// What a log lacks, and what helps.
fn what(lack: Lack) -> &'static str {
    match lack {
        Lack::Room => "room on the disk",
        Lack::Descriptors => "file descriptors: raise the hard limit of open files (ulimit -Hn)",
        Lack::Sync => "a sync that ends: the disk is slow, or hangs",
    }
}
