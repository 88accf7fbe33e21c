//! The requests and responses between leaders, followers and the controller.

use alloc::vec::Vec;

use super::Replicas;
use crate::error::ErrorCode;
use crate::ids::{BrokerId, CallId, ConnId, LogId};
use crate::log::Log;
use crate::mutant;
use crate::notice::Notice;
use crate::protocol::{Fetched, FetchedPartition};
use crate::replica::SessionState;
use crate::replica::following::{Applied, Follower, NextStep, append_fetched, reconcile};
use crate::replica::leading::FollowerFetch;
use crate::replica::lifecycle::StepDown;
use crate::turn::Turn;
use crate::wire::Uuid;
use crate::wire::generated::{AlterPartitionResponse, FetchRequest};

/// The leader's side.
impl Replicas {
    /// Takes the positions in a follower's Fetch.
    pub(crate) fn on_follower_fetch(
        &mut self,
        turn: &mut Turn<'_>,
        follower: BrokerId,
        request: &FetchRequest,
    ) {
        let image = turn.image;
        let is_registered =
            image.broker_epoch(follower) == Some(request.replica_state.replica_epoch);
        for topic in &request.topics {
            for row in &topic.partitions {
                let log = (self.table).local_for_fetch(
                    image,
                    Ok(topic.topic_id),
                    row.partition,
                    Some(follower),
                );
                let fetch = FollowerFetch {
                    follower,
                    is_registered,
                    row,
                };
                let Ok(log) = log else {
                    continue;
                };
                let partition = self.table.partition_mut(log);
                self.peer_ends.on_fetch(
                    turn,
                    partition,
                    &fetch,
                    request.replica_state.replica_epoch,
                );
                if self.leading.on_follower_fetch(turn, partition, &fetch) {
                    self.step_down(turn, log, StepDown::ToFollow);
                }
            }
        }
    }

    /// Tells the followers' sessions that a log has changed. Returns the connections that wait for its records.
    pub(crate) fn notify_followers(&mut self, log: LogId) -> Vec<ConnId> {
        let sessions = self.leading.sessions_mut();
        (self.table.get(log)).map_or_else(Vec::new, |partition| sessions.on_changed(partition))
    }

    /// Handles the response to the AlterPartition request for the logs in `sent`, or its loss.
    pub(crate) fn on_alter_partition(
        &mut self,
        turn: &mut Turn<'_>,
        sent: &[LogId],
        response: Option<&AlterPartitionResponse>,
    ) {
        (self.leading).on_alter_partition(turn, &mut self.table, sent, response);
    }

    /// Forgets the positions of a broker that was fenced, or has registered again.
    pub(crate) fn forget_follower(&mut self, turn: &mut Turn<'_>, follower: BrokerId) {
        self.peer_ends.on_broker(turn, &self.table, follower);
        (self.leading).forget_follower(turn, &mut self.table, follower);
    }

    /// Applies the state of this broker's session to its leaders' leases.
    pub(crate) fn on_session(&mut self, turn: &mut Turn<'_>, state: SessionState) {
        self.leading.on_session(turn, &mut self.table, state);
    }

    /// Returns true if [`Self::may_be_replaced`] can be true of any partition.
    pub(crate) fn may_any_be_replaced(&self) -> bool {
        self.leading.is_session_unconfirmed() || self.offline().next().is_some()
    }

    /// Returns true if this broker does not serve a partition that it leads by its metadata, and another may have been elected. A broker
    /// that cannot write a log may be unable to store metadata too.
    pub(crate) fn may_be_replaced(&self, turn: &Turn<'_>, topic: Uuid, number: i32) -> bool {
        let image = turn.image;
        let Some((placed, log)) =
            (image.partition(topic, number)).zip(self.table.find(topic, number))
        else {
            return false;
        };
        let leading = self.table.partition(log).leading();
        let mut electable = placed
            .isr
            .iter()
            .chain(image.eligible_leaders(topic, number));
        leading.is_some_and(|(leader, _)| !leader.answers())
            || self.disk_health.is_offline(log)
                && electable.any(|id| *id != turn.me() && image.is_alive(*id))
    }
}

/// The follower's side.
impl Replicas {
    /// Applies a Fetch response to the logs, and sends the next Fetch.
    pub(crate) fn on_fetched(
        &mut self,
        turn: &mut Turn<'_>,
        leader: BrokerId,
        call: CallId,
        fetched: Fetched,
    ) {
        let mut applied = Applied::new(fetched.error_code != 0);
        for part in fetched.partitions {
            if let Some(log) = self.table.find(part.topic_id, part.partition) {
                let bytes = part.batches.iter().map(|it| u64::from(it.len())).sum();
                let (high_watermark, epoch) = (part.high_watermark, part.epoch);
                let is_applied = self.on_fetched_partition(turn, log, part);
                let partition = self.table.partition(log);
                let is_current = partition.role().epoch() == Some(epoch);
                let known = (is_applied && is_current).then_some(high_watermark);
                self.following.on_fetched(turn, partition, bytes, known);
                applied.add(log, !is_applied);
            }
        }
        (self.following).on_applied(turn, &self.table, leader, call, applied);
    }

    /// Handles the loss of a Fetch or of its response.
    pub(crate) fn on_fetch_lost(&mut self, turn: &mut Turn<'_>, leader: BrokerId) {
        self.following.on_lost(turn, leader);
    }

    /// Returns false if the log's next Fetch must wait for a backoff.
    fn on_fetched_partition(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        part: FetchedPartition,
    ) -> bool {
        let Some((follower, _)) = self.table.partition(id).following() else {
            return true;
        };
        let is = |code: ErrorCode| part.error_code == code.code();
        self.set_leaderless(turn, id, is(ErrorCode::KafkaStorageError));
        if is(ErrorCode::KafkaStorageError) {
            // The leader cannot read a probed batch, and this replica may have the only good copy.
            self.table.partition_mut(id).end_probe();
        }
        // A response from an earlier leader epoch may describe a log that the leader no longer has.
        let is_current = part.epoch == follower.epoch;
        mutant!(EarlierEpochBelieved => is_current = true);
        let is_out_of_range =
            is(ErrorCode::OffsetOutOfRange) || is(ErrorCode::OffsetMovedToTieredStorage);
        if !(is(ErrorCode::None) || is_current && is_out_of_range) {
            return false;
        }
        !is_current || self.apply_fetched(turn, id, follower, part)
    }

    /// Truncates the log, or appends to it. Returns as [`Self::on_fetched_partition`].
    fn apply_fetched(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        follower: Follower,
        part: FetchedPartition,
    ) -> bool {
        let table = &mut self.table;
        match reconcile(turn, table.partition_mut(id), &part) {
            Ok(NextStep::Append) => return self.append_fetched(turn, id, follower, part),
            Ok(NextStep::Fetch) => {}
            Ok(NextStep::Backoff) => return false,
            Ok(NextStep::DeleteBelow(start)) => {
                self.tiering.delete_local(turn, table, id, start);
                table.files(id).advance_log_start(turn);
            }
            Ok(NextStep::RestartAfterRemote) => {
                (self.tiering).restart_as_follower(turn, table, id, part.log_start);
                return false;
            }
            Err(fault) => self.fail(turn, id, fault),
        }
        true
    }

    /// Appends the batches, and takes over the leader's log start offset. Returns as [`Self::on_fetched_partition`].
    fn append_fetched(
        &mut self,
        turn: &mut Turn<'_>,
        id: LogId,
        follower: Follower,
        part: FetchedPartition,
    ) -> bool {
        let (log_start, high_watermark) = (part.log_start, part.high_watermark);
        let partition = self.table.partition_mut(id);
        let Some(is_intact) = append_fetched(turn, partition, follower, part) else {
            return true;
        };
        let end = partition.log().map_or(0, Log::end);
        if end >= high_watermark {
            self.disk_health.on_caught_up(partition);
        }
        (self.tiering).delete_local(turn, &mut self.table, id, log_start.min(end));
        self.table.files(id).maybe_checkpoint(turn);
        if !is_intact && self.table.partition_mut(id).is_stuck() {
            turn.notice(Notice::LeaderDamaged {
                folder: self.table.partition(id).folder(),
                leader: follower.leader,
                offset: end,
            });
        }
        mutant!(DamagedAtOnceAgain => is_intact = true);
        is_intact
    }
}
