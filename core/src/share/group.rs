//! One share group on one broker, and the loop that advances it after each input.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use super::partition::SharePartition;
use super::requests::Waiting;
use super::sessions::Session;
use super::writer::StateWriter;
use super::{Context, GroupConfig, Holder};
use crate::error::ErrorCode;
use crate::ids::{LogId, MetaIndex, ReqId};
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::Str;

/// A delay is checked against the wall clock at least this often, because that clock can jump.
const MAX_TIMER_MS: i64 = 10_000;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Group {
    pub(super) name: Str,
    pub(super) config: GroupConfig,
    /// The metadata that `config` was read from.
    config_index: MetaIndex,
    /// By member id.
    pub(super) sessions: BTreeMap<Str, Session>,
    pub(super) partitions: BTreeMap<LogId, SharePartition>,
    pub(super) requests: BTreeMap<ReqId, Waiting>,
    /// The fetch of each session that waits for records, and its place in the order of arrival.
    pub(super) fetching: BTreeMap<Holder, (u64, ReqId)>,
    pub(super) writer: StateWriter,
    /// The partitions that may have work. Empty between inputs.
    touched: BTreeSet<LogId>,
    last_number: u64,
}

impl Group {
    pub(super) fn new(name: Str, turn: &Turn<'_>) -> Self {
        Self {
            config: GroupConfig::of(&turn.config.share_groups, turn.image, &name),
            config_index: turn.image.index,
            name,
            sessions: BTreeMap::new(),
            partitions: BTreeMap::new(),
            requests: BTreeMap::new(),
            fetching: BTreeMap::new(),
            writer: StateWriter::default(),
            touched: BTreeSet::new(),
            last_number: 0,
        }
    }

    pub(super) fn refresh_config(&mut self, turn: &Turn<'_>) {
        if core::mem::replace(&mut self.config_index, turn.image.index) != turn.image.index {
            self.config = GroupConfig::of(&turn.config.share_groups, turn.image, &self.name);
        }
    }

    /// Returns a number that this group has not used before.
    pub(super) fn next_number(&mut self) -> u64 {
        self.last_number += 1;
        self.last_number
    }

    pub(super) fn is_unused(&self) -> bool {
        self.sessions.is_empty()
            && self.partitions.is_empty()
            && self.requests.is_empty()
            && self.writer.is_idle()
    }

    pub(super) fn touch(&mut self, log: LogId) {
        self.touched.insert(log);
    }

    /// Does what the touched partitions allow, and sends their changes to the coordinator.
    pub(super) fn advance(&mut self, cx: &mut Context<'_, '_>) {
        while let Some(log) = self.touched.pop_first() {
            self.advance_partition(cx, log);
        }
        self.send_state(cx);
    }

    fn advance_partition(&mut self, cx: &mut Context<'_, '_>, log: LogId) {
        let Some(partition) = self.partitions.get(&log) else {
            return;
        };
        if partition.replica(cx.replicas).is_none() {
            return self.drop_partition(cx, log, ErrorCode::NotLeaderOrFollower);
        }
        self.prepare(cx, log);
        self.serve_fetches(cx, log);
        self.read_ahead(cx, log);
        self.send_dead_letters(cx, log);
        let Some(partition) = self.partitions.get_mut(&log) else {
            return;
        };
        if partition
            .deliveries()
            .is_some_and(|deliveries| deliveries.dirty_blocks() > 0)
        {
            self.writer.request(log);
        }
        if partition.is_unused() && !self.writer.has_work_for(log) {
            return self.drop_partition(cx, log, ErrorCode::NotLeaderOrFollower);
        }
        // Most fetches only move the next timeout further away. The timer then fires early, which costs less than moving it.
        if let Some(wait) = partition
            .next_timeout(cx.now)
            .map(|wait| wait.clamp(1, MAX_TIMER_MS))
            && partition.timer_at.is_none_or(|at| cx.now.mono + wait < at)
        {
            partition.timer_at = Some(cx.now.mono + wait);
            cx.turn.arm(
                self.partition_timer(log),
                Duration::from_millis(wait as u64),
            );
        }
    }

    pub(super) fn on_partition_timer(&mut self, cx: &Context<'_, '_>, log: LogId) {
        if let Some(partition) = self.partitions.get_mut(&log) {
            partition.on_timer(&self.config.policy, cx.now);
            self.touch(log);
        }
    }

    /// Forgets a partition's state, and with it all locks. Requests that depend on it end, and their fetches report `code`.
    pub(super) fn drop_partition(&mut self, cx: &mut Context<'_, '_>, log: LogId, code: ErrorCode) {
        let Some(partition) = self.partitions.remove(&log) else {
            return;
        };
        let key = (log, self.name.clone());
        cx.index.partitions.remove(&key);
        cx.index.remote.remove(&key);
        cx.turn.timers.disarm(&self.partition_timer(log));
        self.writer.forget(log);
        for id in Vec::from_iter(self.requests.keys().copied()) {
            self.on_partition_dropped(cx, id, &partition, code);
        }
    }

    fn partition_timer(&self, log: LogId) -> TimerId {
        TimerId::SharePartition {
            group: self.name.clone(),
            log,
        }
    }
}
