//! One share group on one broker, and the loop that advances it after each input.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use super::partition::SharePartition;
use super::sessions::Session;
use super::writer::StateWriter;
use super::{Context, GroupConfig};
use crate::error::ErrorCode;
use crate::ids::{LogId, MetaIndex, ReqId};
use crate::time::TimerId;
use crate::turn::{Holder, Turn};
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
    /// Its entries in the table of pending operations.
    pub(super) requests: BTreeSet<ReqId>,
    /// The fetch of each session that waits for records, and its place in the order of arrival.
    pub(super) fetching: BTreeMap<Holder, (u64, ReqId)>,
    pub(super) writer: StateWriter,
    /// The partitions that may have work. Empty between inputs.
    touched: BTreeSet<LogId>,
    /// The partitions that may have something for a fetch. The others need no attention until they are touched.
    active: BTreeSet<LogId>,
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
            requests: BTreeSet::new(),
            fetching: BTreeMap::new(),
            writer: StateWriter::default(),
            touched: BTreeSet::new(),
            active: BTreeSet::new(),
            last_number: 0,
        }
    }

    pub(super) fn refresh_config(&mut self, turn: &mut Turn<'_>) {
        if core::mem::replace(&mut self.config_index, turn.image.index) != turn.image.index {
            self.detach_sessions();
            let config = GroupConfig::of(&turn.config.share_groups, turn.image, &self.name);
            if core::mem::replace(&mut self.config, config) != self.config {
                self.touched.extend(self.partitions.keys());
                self.active.extend(self.partitions.keys());
                for partition in self.partitions.values_mut() {
                    // It was read for other rules, such as another isolation level.
                    if let Some(read) = partition.window.take().and_then(|window| window.remote) {
                        turn.reader.release(read);
                    }
                }
            }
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
        if self.partitions.contains_key(&log) {
            self.touched.insert(log);
            self.active.insert(log);
        }
    }

    /// Returns those of `logs`, which are in order, that may have something for a fetch.
    pub(super) fn active_among(&self, logs: &[LogId]) -> Vec<LogId> {
        let is_among = |log: &LogId| logs.binary_search(log).is_ok();
        self.active.iter().copied().filter(is_among).collect()
    }

    /// Does what the touched partitions allow, and sends their changes to the coordinator.
    pub(super) fn advance(&mut self, cx: &mut Context<'_, '_>) {
        while let Some(log) = self.touched.pop_first() {
            self.advance_partition(cx, log);
        }
        self.send_state(cx);
    }

    fn advance_partition(&mut self, cx: &mut Context<'_, '_>, log: LogId) {
        let Some(partition) = self.partitions.get_mut(&log) else {
            return;
        };
        if !partition.follow_epoch(cx) {
            return self.drop_partition(cx, log, ErrorCode::NotLeaderOrFollower);
        }
        self.prepare(cx, log);
        let is_admitting = self.admit(cx, log);
        self.serve_fetches(cx, log);
        // A partition that has changed again admits first.
        if !self.touched.contains(&log) {
            self.read_window(cx, log);
        }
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
        if let Some(window) = partition
            .window
            .as_mut()
            .filter(|_| cx.is_over_budget() && !is_admitting)
        {
            window.drop_records();
        }
        if !self.touched.contains(&log)
            && (cx.replicas.get(log))
                .is_some_and(|replica| partition.is_caught_up(self.config.read_limit(replica)))
        {
            self.active.remove(&log);
        }
        let memory = partition.memory();
        cx.budget.account(&mut partition.estimate, memory);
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

    pub(super) fn on_partition_timer(&mut self, cx: &mut Context<'_, '_>, log: LogId) {
        if let Some(partition) = self.partitions.get_mut(&log) {
            let delayed = partition.deliveries.delayed();
            partition.on_timer(cx, &self.config.policy);
            // The stored progress counts the delayed records.
            if partition
                .deliveries()
                .is_some_and(|deliveries| deliveries.delayed() != delayed)
            {
                self.writer.request(log);
            }
            self.touch(log);
        }
    }

    /// Forgets a partition's state, and with it all locks. Requests that depend on it end, and their fetches report `code`.
    pub(super) fn drop_partition(&mut self, cx: &mut Context<'_, '_>, log: LogId, code: ErrorCode) {
        let Some(mut partition) = self.partitions.remove(&log) else {
            return;
        };
        self.active.remove(&log);
        self.detach_sessions();
        cx.index.partitions.remove(&(log, self.name.clone()));
        cx.budget.account(&mut partition.estimate, 0);
        cx.budget.discard(cx.turn, partition.deliveries.take_keys());
        partition.drop_window(cx);
        for read in partition
            .read
            .into_iter()
            .chain(partition.dead_letters.read())
        {
            cx.turn.reader.release(read);
        }
        cx.turn.timers.disarm(&self.partition_timer(log));
        self.writer.forget(log);
        for id in self.requests.clone() {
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
