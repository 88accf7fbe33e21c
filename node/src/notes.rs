//! What the core notes, for people: the log on stderr.

use highwater_core::wire::Request as _;
use highwater_core::wire::generated::AlterPartitionRequest;
use highwater_core::{Fault, Lack, Note, Output, SegmentOp};
use highwater_raft::Newcomer;
use tracing::{error, info, warn};

pub(crate) fn write(note: &Note) {
    match note {
        Note::Registered { broker_epoch } => info!(broker_epoch, "registered"),
        Note::LeaderStarted {
            topic_id,
            folder,
            epoch,
            end,
        } => {
            tracing::debug!(%topic_id, folder, epoch, end, "leads")
        }
        Note::LogOpened {
            folder,
            start,
            end,
            cut_bytes: 0,
            ..
        } => {
            tracing::debug!(folder, start, end, "log is open");
        }
        Note::LogOpened {
            folder,
            start,
            end,
            cut_bytes,
            ..
        } => {
            warn!(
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
                folder,
                leader_end,
                end,
                "a replica was elected that was not in sync, as an administrator asked for, and lacks what is here: this log is set aside, \
                 and the leader's fetched"
            );
        }
        Note::LeaderDamaged {
            folder,
            leader,
            offset,
        } => error!(
            folder,
            %leader,
            offset,
            "the leader's log is damaged here, and this replica gets no further: while others are in sync, stop that node, remove \
             the folder there, and start it again, and it fetches the log anew"
        ),
        Note::CoordinatorLoads { folder } => {
            tracing::debug!(folder, "a coordinator reads its log back")
        }
        Note::FollowerAwaited { folder, follower } => warn!(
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
        } => warn!(folder, "the log makes way for replicas that are sound"),
        Note::LogRefilled { folder, .. } => warn!(
            folder,
            "the log is of no use here, and another leads without it: it is fetched anew from there"
        ),
        Note::DiskHangs { logs } => warn!(
            logs,
            "a sync does not end, the disk is slow or hangs: partitions here take in nothing for now, and others lead if they can"
        ),
        Note::DiskGoesOn => info!("syncs end again: partitions here take in records again"),
        Note::LogSuspended { folder, lack, .. } => warn!(
            folder,
            lack = what(*lack),
            "the partition takes in nothing for now: what is appended is refused, and others lead if they can"
        ),
        Note::LogResumed { folder, .. } => info!(folder, "the partition takes in records again"),
        Note::LogCompacted {
            folder,
            upto,
            bytes,
            ..
        } => info!(folder, upto, bytes, "the log was compacted"),
        Note::LogTruncated {
            folder, from, to, ..
        } => info!(
            folder,
            from, to, "the log's end was cut where it parts from the leader's"
        ),
        Note::BrokerFenced { broker } => {
            warn!(%broker, "a broker was not heard of: others lead in its place, where they are in sync");
        }
        Note::DataLost { broker } => error!(
            %broker,
            "the broker came back with another data folder, and nobody is known to have all that it held: some \
             partitions have no leader; bring its old data folder back, or accept the loss: `highwater topics elect --unclean` has \
             others lead with what they have"
        ),
        Note::RegistrationRefused { code } => warn!(
            code,
            "the controller refuses this broker for now: its id is in use by another one, or it was until a moment ago with another data folder"
        ),
        Note::TopicCreated { name, partitions } => {
            info!(topic = name.as_str(), partitions, "topic created")
        }
        Note::TopicRemoved { name } => info!(topic = name.as_str(), "topic removed"),
        Note::CommandRefused { proposal } => warn!(?proposal, "a command was void"),
    }
}

/// Something begins that leaves much undecided until it ends.
pub(crate) fn begins(output: &Output) {
    match output {
        Output::Call(_, _, request) if request.key() == AlterPartitionRequest::API_KEY => {
            tracing::debug!("asks for another in-sync set");
        }
        Output::Segment(log, SegmentOp::Checkpoint(_) | SegmentOp::Trim { .. }) => {
            tracing::debug!(log = log.0, "a checkpoint is begun");
        }
        _ => {}
    }
}

/// A segment was read once more, and has changed.
pub(crate) fn rot(file: &std::path::Path, position: u64) {
    warn!(file = %file.display(), position, "a batch is not what was written");
}

/// A snapshot takes the place of entries.
pub(crate) fn journal_replaced(bytes: usize) {
    tracing::debug!(bytes, "the metadata log is written anew");
}

/// The metadata log was damaged, and begins anew.
pub(crate) fn journal_set_aside(error: &std::io::Error, aside: &std::path::Path) {
    warn!(%error, aside = %aside.display(), "the metadata log is damaged and set aside: this node gets it from the others");
}

/// The metadata log finds no room, or no descriptor.
pub(crate) fn journal_waits(error: &std::io::Error) {
    warn!(
        %error,
        "the metadata log takes in nothing for now: this node agrees to no change of the cluster until it can be written"
    );
}

/// The metadata log is written again.
pub(crate) fn journal_goes_on() {
    info!("the metadata log takes in more again");
}

/// A voter came without a metadata log: how far it is.
pub(crate) fn newcomer(news: &Newcomer) {
    match news {
        Newcomer::Knows => info!("this node takes part in decisions about the cluster"),
        Newcomer::Waits { silent, .. } if !silent.is_empty() => warn!(
            silent = ?Vec::from_iter(silent.iter().map(|id| id.0)),
            "there is no metadata log here yet, and some voters do not answer: they may know what this node agreed to \
             before, and a new cluster needs all of them once: start them"
        ),
        Newcomer::Waits { most, .. } => {
            let holder = most.map(|(voter, _)| voter.0);
            error!(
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
