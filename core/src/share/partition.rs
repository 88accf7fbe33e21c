//! A share group's state in one partition that this broker leads, from its load until it is ready.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;

use super::dead_letters::DeadLetters;
use super::group::Group;
use super::settings::OffsetReset;
use super::window::Window;
use super::{Clocks, Context, Deliveries, GroupConfig, Holder, Policy, ShareCall};
use crate::api::{Body, Response, list_offsets_call};
use crate::calls::Call;
use crate::ids::{Epoch, LogId, Offset, ReadId};
use crate::output::Note;
use crate::replica::{Partition, Replicas};
use crate::wire::Uuid;

/// The backoff after a load, a read or a search for the starting offset has failed.
pub(super) const RETRY_MS: i64 = 250;

/// The timestamps of ListOffsets that stand for the ends of the log.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Phase {
    /// The coordinator has not sent the state yet.
    Loading,
    /// The group is new to the partition, and needs its starting offset.
    Starting {
        has_asked: bool,
    },
    Ready,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct SharePartition {
    pub(super) log: LogId,
    pub(super) topic_id: Uuid,
    pub(super) number: i32,
    pub(super) leader_epoch: Epoch,
    pub(super) phase: Phase,
    /// Proves to the coordinator that no other load has happened since this one. -1 while loading.
    pub(super) token: i64,
    pub(super) deliveries: Deliveries,
    /// The log start offset that `deliveries` has been limited to.
    log_start: Offset,
    /// The sessions that fetch from it.
    pub(super) sessions: BTreeSet<Holder>,
    pub(super) window: Option<Window>,
    /// The read for the next window.
    pub(super) read: Option<ReadId>,
    pub(super) dead_letters: DeadLetters,
    /// Nothing is loaded or read before this time.
    pub(super) retry_at: Option<i64>,
    /// When its timer fires.
    pub(super) timer_at: Option<i64>,
}

impl SharePartition {
    pub(super) fn new(replica: &Partition, leader_epoch: Epoch) -> Self {
        Self {
            log: replica.id,
            topic_id: replica.topic_id,
            number: replica.number,
            leader_epoch,
            phase: Phase::Loading,
            token: -1,
            deliveries: Deliveries::default(),
            log_start: 0,
            sessions: BTreeSet::new(),
            window: None,
            read: None,
            dead_letters: DeadLetters::default(),
            retry_at: None,
            timer_at: None,
        }
    }

    /// Returns the replica, if this broker still serves it in the epoch in which the state was loaded.
    pub(super) fn replica<'a>(&self, replicas: &'a Replicas) -> Option<&'a Partition> {
        let replica = replicas.get(self.log)?;
        replica
            .serving()
            .is_some_and(|(leader, _)| leader.epoch == self.leader_epoch)
            .then_some(replica)
    }

    pub(super) fn deliveries(&self) -> Option<&Deliveries> {
        (self.phase == Phase::Ready).then_some(&self.deliveries)
    }

    /// Returns true if dropping the state loses nothing. Delays and failed dead letters resume when a member fetches again.
    pub(super) fn is_unused(&self) -> bool {
        self.sessions.is_empty() && self.deliveries.in_flight() == 0 && !self.dead_letters.is_busy()
    }

    pub(super) fn next_timeout(&self, now: Clocks) -> Option<i64> {
        let window = self.window.as_ref().map(|window| window.expires_at);
        let times = [self.retry_at, self.dead_letters.retry_at, window]
            .into_iter()
            .flatten();
        times
            .map(|at| at - now.mono)
            .chain(self.deliveries.next_timeout(now))
            .min()
    }

    pub(super) fn on_timer(&mut self, policy: &Policy, now: Clocks) {
        self.timer_at = None;
        self.retry_at.take_if(|at| *at <= now.mono);
        self.dead_letters.retry_at.take_if(|at| *at <= now.mono);
        self.window.take_if(|window| window.expires_at <= now.mono);
        self.deliveries.on_time(policy, now);
    }
}

impl GroupConfig {
    /// Returns the offset below which the group may read.
    pub(super) fn read_limit(&self, replica: &Partition) -> Offset {
        if self.is_read_committed {
            replica.stable()
        } else {
            replica.hw()
        }
    }
}

impl Group {
    /// Takes the next step towards a state that is ready and agrees with the log.
    pub(super) fn prepare(&mut self, cx: &mut Context<'_, '_>, log: LogId) {
        let Some((partition, replica)) = self.partitions.get_mut(&log).zip(cx.replicas.get(log))
        else {
            return;
        };
        let may_start = partition.retry_at.is_none() && !partition.sessions.is_empty();
        match partition.phase {
            Phase::Loading if may_start && !self.writer.has_work_for(log) => {
                self.writer.request(log)
            }
            Phase::Starting { has_asked: false } if may_start => {
                partition.phase = Phase::Starting { has_asked: true };
                let timestamp = match self.config.offset_reset {
                    OffsetReset::Earliest => EARLIEST,
                    OffsetReset::Latest => LATEST,
                    OffsetReset::ByDuration(ms) => cx.now.wall.saturating_sub(ms).max(0),
                };
                let wanted = [(replica.topic.clone(), Vec::from([replica.number]))];
                let (version, request) =
                    list_offsets_call(wanted, timestamp, self.config.is_read_committed);
                let call = Call::Share(
                    self.name.clone(),
                    ShareCall::Start {
                        log,
                        token: partition.token,
                    },
                );
                cx.turn
                    .ask(cx.turn.me(), call, version, Body::ListOffsets(request));
            }
            Phase::Ready => {
                // The log ends below what was read only after an unclean election, or after a reset to an offset beyond it.
                let kept = replica.start()..replica.log().map_or(Offset::MAX, |log| log.end());
                let deliveries = &mut partition.deliveries;
                let has_log_moved =
                    core::mem::replace(&mut partition.log_start, kept.start) != kept.start;
                let is_released = deliveries.available(0..kept.start).next().is_some();
                if has_log_moved && deliveries.start() < kept.start
                    || is_released
                    || deliveries.end() > kept.end
                {
                    let unread = (kept.start - deliveries.end()).max(0);
                    let records = i64::from(deliveries.limit_to(kept, cx.now)) + unread;
                    self.writer.request(log);
                    if records > 0 {
                        cx.turn.note(Note::ShareRecordsDeleted {
                            group: self.name.clone(),
                            folder: replica.folder(),
                            records,
                        });
                    }
                }
            }
            Phase::Loading | Phase::Starting { .. } => {}
        }
    }

    pub(super) fn on_start_offset(
        &mut self,
        cx: &Context<'_, '_>,
        log: LogId,
        token: i64,
        response: Option<Response>,
    ) {
        let partition = self
            .partitions
            .get_mut(&log)
            .filter(|partition| partition.token == token);
        let Some((partition, replica)) = partition.zip(cx.replicas.get(log)) else {
            return;
        };
        let row = match &response {
            Some(Response::ListOffsets(response)) => response
                .topics
                .first()
                .and_then(|topic| topic.partitions.first()),
            _ => None,
        };
        if let Some(row) = row.filter(|row| row.error_code == 0) {
            // No record is as recent as `by_duration` asks for.
            let offset = if row.offset < 0 {
                self.config.read_limit(replica)
            } else {
                row.offset
            };
            partition.deliveries.start_at(offset);
            partition.phase = Phase::Ready;
            self.writer.request(log);
        } else {
            partition.phase = Phase::Starting { has_asked: false };
            partition.retry_at = Some(cx.now.mono + RETRY_MS);
        }
        self.touch(log);
    }
}
