//! A share group's state in one partition that this broker leads, from its load until it is ready.

use alloc::collections::{BTreeSet, VecDeque};
use alloc::vec::Vec;

use bytes::Bytes;

use super::admit::MAX_DIRTY_BLOCKS;
use super::dead_letters::DeadLetters;
use super::group::Group;
use super::settings::OffsetReset;
use super::window::Window;
use super::{Clocks, Context, Deliveries, GroupConfig, Policy};
use crate::error::ErrorCode;
use crate::ids::{Epoch, LogId, Offset, ReadId};
use crate::notice::Notice;
use crate::probe;
use crate::protocol::{Body, Response, list_offsets_call};
use crate::replica::{Partition, ReplicaTable};
use crate::turn::{Call, Holder, ShareCall};
use crate::wire::{Str, Uuid};

/// The backoff after a load, a read or a search for the starting offset has failed.
pub(super) const RETRY_MS: i64 = 250;

/// The timestamps of ListOffsets that stand for the ends of the log.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Phase {
    /// The coordinator has not sent the state yet.
    Loading,
    /// The coordinator's blocks are being decoded, in slices. None has a record below `start`.
    Restoring {
        start: Offset,
    },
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
    /// The blocks that are still to be restored.
    pub(super) stored_blocks: VecDeque<(i64, Bytes)>,
    /// The offset below which deleted records have been removed from `deliveries`.
    trimmed: Offset,
    /// While a trim takes several slices: the unfinished records that it has removed so far.
    trimming: Option<i64>,
    /// The sessions that fetch from it.
    pub(super) sessions: BTreeSet<Holder>,
    pub(super) window: Option<Window>,
    /// The read for the next window.
    pub(super) read: Option<ReadId>,
    /// The next window is read with its records, although the group does not inspect them.
    pub(super) wants_records: bool,
    pub(super) failed_reads: u8,
    /// The last read has met a lost object, and no fetch has reported that yet.
    pub(super) has_unreported_loss: bool,
    pub(super) dead_letters: DeadLetters,
    /// Its share of the broker's memory budget.
    pub(super) estimate: u64,
    /// No record is admitted before this time.
    pub(super) admit_at: Option<i64>,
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
            stored_blocks: VecDeque::new(),
            trimmed: 0,
            trimming: None,
            sessions: BTreeSet::new(),
            window: None,
            read: None,
            wants_records: false,
            failed_reads: 0,
            has_unreported_loss: false,
            dead_letters: DeadLetters::default(),
            estimate: 0,
            admit_at: None,
            retry_at: None,
            timer_at: None,
        }
    }

    /// Returns the replica, if this broker still serves it.
    pub(super) fn replica<'a>(&self, replicas: &'a ReplicaTable) -> Option<&'a Partition> {
        replicas
            .get(self.log)
            .filter(|replica| replica.serving().is_some())
    }

    /// Follows the leader epoch, which also rises when a follower is removed. Returns false if the state is no longer valid.
    ///
    /// Had another broker led meanwhile, its load would have fenced this state's token. But an unclean election can replace records.
    pub(super) fn follow_epoch(&mut self, cx: &Context<'_, '_>) -> bool {
        let leader = self.replica(cx.replicas).and_then(Partition::serving);
        let Some(((leader, _), placed)) =
            leader.zip(cx.turn.image.partition(self.topic_id, self.number))
        else {
            return false;
        };
        placed.unclean_epoch <= core::mem::replace(&mut self.leader_epoch, leader.epoch)
    }

    /// Returns the state, if records may be delivered from it.
    pub(super) fn deliverable(&self) -> Option<&Deliveries> {
        self.deliveries().filter(|_| self.trimming.is_none())
    }

    /// Returns true if a fetch has nothing to get or to start: every record below `limit` is finished, locked or delayed.
    pub(super) fn is_caught_up(&self, limit: Offset) -> bool {
        self.deliverable().is_some_and(|deliveries| {
            deliveries.end() >= limit
                && deliveries.unfinished() == deliveries.in_flight() + deliveries.delayed()
        })
    }

    pub(super) fn drop_window(&mut self, cx: &mut Context<'_, '_>) {
        if let Some(read) = self.window.take().and_then(|window| window.remote) {
            cx.turn.reader.release(read);
        }
    }

    pub(super) fn memory(&self) -> u64 {
        (self.deliveries.memory() + self.window.as_ref().map_or(0, Window::memory)) as u64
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
        let times = [
            self.retry_at,
            self.admit_at,
            self.dead_letters.retry_at,
            window,
        ]
        .into_iter()
        .flatten();
        times
            .map(|at| at - now.mono)
            .chain(
                self.deliveries()
                    .and_then(|deliveries| deliveries.next_timeout(now)),
            )
            .min()
    }

    pub(super) fn on_timer(&mut self, cx: &mut Context<'_, '_>, policy: &Policy) {
        let (now, in_flight) = (cx.now, self.deliveries.in_flight());
        self.timer_at = None;
        for at in [
            &mut self.retry_at,
            &mut self.admit_at,
            &mut self.dead_letters.retry_at,
        ] {
            at.take_if(|at| *at <= now.mono);
        }
        cx.work(|work| self.deliveries.on_time_within(policy, now, work));
        // A lock also expires if its offset has no record, after a compaction or in a batch with a false count.
        let has_expired_lock = self.deliveries.in_flight() < in_flight;
        self.wants_records |= has_expired_lock;
        if has_expired_lock
            || self
                .window
                .as_ref()
                .is_some_and(|window| window.expires_at <= now.mono)
        {
            self.drop_window(cx);
        }
    }

    /// Decodes a slice of the stored blocks. After a malformed one the state is loaded again.
    fn restore(&mut self, cx: &mut Context<'_, '_>, start: Offset, policy: &Policy) {
        let now = cx.now;
        let is_valid = cx.work(|work| {
            while *work > 0
                && let Some((index, bytes)) = self.stored_blocks.pop_front()
            {
                self.deliveries
                    .load_block((index, &bytes), start, policy, now, work)?;
            }
            Some(())
        });
        (self.phase, self.retry_at) = match is_valid {
            None => (Phase::Loading, Some(now.mono + RETRY_MS)),
            Some(()) if !self.stored_blocks.is_empty() => (self.phase, Some(now.mono + 1)),
            Some(()) if self.deliveries.end() < 0 => (Phase::Starting { has_asked: false }, None),
            Some(()) => (Phase::Ready, None),
        };
        if self.phase == Phase::Loading {
            (self.token, self.deliveries, self.stored_blocks) =
                (-1, Deliveries::default(), VecDeque::new());
        }
    }

    /// Removes a slice of the records that the log no longer has. Returns true if the state has changed.
    fn trim(&mut self, cx: &mut Context<'_, '_>, group: &Str, replica: &Partition) -> bool {
        // The log ends below what was read only after an unclean election, or after a reset to an offset beyond it.
        let (start, end) = (
            replica.start(),
            replica.log().map_or(Offset::MAX, |log| log.end()),
        );
        let deliveries = &mut self.deliveries;
        let has_log_moved = self.trimmed < start && deliveries.start() < start;
        let is_released = deliveries.available(0..start).next().is_some();
        if !(has_log_moved || is_released || deliveries.end() > end || self.trimming.is_some()) {
            self.trimmed = start;
            return false;
        }
        let mut records = *self.trimming.get_or_insert(0);
        // The coordinator's commits pace the slices.
        if deliveries.dirty_blocks() >= cx.turn.limit_cap.limit(MAX_DIRTY_BLOCKS) {
            return true;
        }
        self.trimmed = cx.work(|work| deliveries.slice_end(self.trimmed..start, work));
        records += (self.trimmed - deliveries.end()).max(0);
        records += i64::from(deliveries.limit_to(self.trimmed..end, cx.now));
        self.trimming = (self.trimmed < start).then_some(records);
        if self.trimming.is_none() && records > 0 {
            probe!(ShareRecordsDeleted);
            // A queue has no retention, so this was a purge.
            if replica.settings.has_retention() {
                (cx.turn.evidence.skips).add(group, &replica.folder(), cx.turn.now.mono);
            }
            cx.turn.notice(Notice::ShareRecordsDeleted {
                group: group.clone(),
                folder: replica.folder(),
                records,
            });
        }
        true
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
        if let Phase::Restoring { start } = partition.phase
            && partition.retry_at.is_none()
        {
            partition.restore(cx, start, &self.config.policy);
            if partition.phase == Phase::Ready {
                // The coordinator's counters still include the previous leader's locks.
                self.writer.request(log);
            }
        }
        let may_start = partition.retry_at.is_none() && !partition.sessions.is_empty();
        match partition.phase {
            Phase::Loading if may_start && !self.writer.has_work_for(log) => {
                self.writer.request(log)
            }
            Phase::Starting { has_asked: false } if may_start => {
                if self.config.offset_reset == OffsetReset::Latest
                    && let Some(offset) = partition.deliveries.subscription_offset
                {
                    self.start_at(log, offset);
                    // The log may start beyond the offset, and nothing is admitted before that is trimmed.
                    return self.prepare(cx, log);
                }
                partition.phase = Phase::Starting { has_asked: true };
                let timestamp = match self.config.offset_reset {
                    OffsetReset::Earliest => EARLIEST,
                    OffsetReset::Latest => partition.deliveries.subscribed_at.unwrap_or(LATEST),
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
                if partition.trim(cx, &self.name, replica) {
                    self.writer.request(log);
                }
            }
            Phase::Loading | Phase::Restoring { .. } | Phase::Starting { .. } => {}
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
        partition.has_unreported_loss =
            row.is_some_and(|row| row.error_code == ErrorCode::UnknownServerError.code());
        if let Some(row) = row.filter(|row| row.error_code == 0) {
            // No record is as recent as the time that was asked for.
            let offset = if row.offset < 0 {
                self.config.read_limit(replica)
            } else {
                row.offset
            };
            return self.start_at(log, offset);
        }
        partition.phase = Phase::Starting { has_asked: false };
        partition.retry_at = Some(cx.now.mono + RETRY_MS);
        self.touch(log);
    }

    fn start_at(&mut self, log: LogId, offset: Offset) {
        if let Some(partition) = self.partitions.get_mut(&log) {
            partition.deliveries.start_at(offset);
            partition.phase = Phase::Ready;
            self.writer.request(log);
            self.touch(log);
        }
    }
}
