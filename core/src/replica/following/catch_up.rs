//! Decides when a replica that is behind may fetch, and how much.
//!
//! A replica is behind if it is outside the ISR, and is not known to have reached the leader's high watermark. It needs a grant for each
//! fetch. A grant must fit into the disk's [window](super::backlog), and needs credit in the broker's [throttles](crate::replica::throttle).
//! Other replicas need no grant, because producers wait for them.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::cell::LazyCell;
use core::time::Duration;

use super::backlog::{Backlog, Scope};
use crate::ids::{BrokerId, LogId, Offset};
use crate::log::Log;
use crate::probe;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::replica::throttle::{Account, Throttle};
use crate::time::Time;
use crate::turn::Turn;

/// A grant stops counting after this time, because its leader may be unreachable or throttled.
const GRANT_TIME: Duration = Duration::from_secs(1);

/// The assumed size of a record in a log that has none yet.
const RECORD_BYTES: u64 = 1024;

/// A leader, and whether [`Throttle::Follower`] covers the replicas. Each has its own queue and share of the window, so that neither a slow
/// leader nor a paused move holds up the others.
type QueueId = (BrokerId, bool);

/// The replicas on this broker that are behind.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct CatchUp {
    logs: BTreeMap<LogId, Behind>,
    queues: BTreeMap<QueueId, Queue>,
    /// The queue that got the last grant, while logs wait.
    last_served: Option<QueueId>,
    pub(super) backlog: Backlog,
    follower_account: Account,
    catch_up_account: Account,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Behind {
    queue: QueueId,
    /// The size of its next fetch. It is `None` until the log has a grant, if the leader's high watermark is unknown.
    max_bytes: Option<u64>,
    is_waiting: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Queue {
    /// The number of its logs, with or without a grant.
    logs: usize,
    waiting: VecDeque<LogId>,
    /// The bytes of each unanswered grant, and when it expires in microseconds.
    grants: BTreeMap<LogId, (u64, u64)>,
    granted: u64,
}

impl Default for CatchUp {
    fn default() -> Self {
        Self {
            logs: BTreeMap::new(),
            queues: BTreeMap::new(),
            last_served: None,
            backlog: Backlog::new(Scope::Behind),
            follower_account: Account::default(),
            catch_up_account: Account::default(),
        }
    }
}

impl CatchUp {
    /// Queues a follower for a fetch of `max_bytes`, unless it is in the ISR or takes no records.
    pub(super) fn enqueue(
        &mut self,
        turn: &Turn<'_>,
        partition: &Partition,
        max_bytes: Option<u64>,
    ) {
        let me = turn.me();
        let Some((follower, _)) = partition.following() else {
            return;
        };
        if partition.is_suspended() || !Throttle::CatchUp.covers(turn, partition, me) {
            return;
        }
        let queue = (
            follower.leader,
            Throttle::Follower.covers(turn, partition, me),
        );
        let is_waiting = true;
        self.logs.insert(
            partition.id,
            Behind {
                queue,
                max_bytes,
                is_waiting,
            },
        );
        let queue = self.queues.entry(queue).or_default();
        queue.logs += 1;
        queue.waiting.push_back(partition.id);
    }

    /// Forgets a log's place in its queue, or its grant.
    pub(super) fn remove(&mut self, log: LogId) {
        let Some(behind) = self.logs.remove(&log) else {
            return;
        };
        let queue = self.queues.get_mut(&behind.queue).expect("it has a log");
        if behind.is_waiting {
            queue.waiting.retain(|other| *other != log);
        }
        queue.granted -= queue.grants.remove(&log).map_or(0, |(bytes, _)| bytes);
        queue.logs -= 1;
        if queue.logs == 0 {
            self.queues.remove(&behind.queue);
        }
    }

    /// Applies a change of the ISR or of the topic's configs. Returns true if the log was waiting.
    pub(super) fn requeue(&mut self, turn: &Turn<'_>, partition: &Partition) -> bool {
        let Some(behind) = self.logs.get(&partition.id).copied() else {
            return false;
        };
        let covers = |throttle: Throttle| throttle.covers(turn, partition, turn.me());
        let is_in_isr = !covers(Throttle::CatchUp);
        if is_in_isr || behind.is_waiting && behind.queue.1 != covers(Throttle::Follower) {
            self.remove(partition.id);
            self.enqueue(turn, partition, behind.max_bytes);
            return behind.is_waiting;
        }
        false
    }

    /// Forgets what was fetched at the previous rates.
    pub(super) fn reset_accounts(&mut self) {
        (self.follower_account, self.catch_up_account) = Default::default();
    }

    pub(super) fn contains(&self, log: LogId) -> bool {
        self.logs.contains_key(&log)
    }

    pub(super) fn is_waiting(&self, log: LogId) -> bool {
        self.logs.get(&log).is_some_and(|behind| behind.is_waiting)
    }

    pub(super) fn has_waiting(&self) -> bool {
        self.queues.values().any(|queue| !queue.waiting.is_empty())
    }

    /// Returns the size of a log's fetch, if a grant limits it.
    pub(super) fn max_bytes(&self, log: LogId) -> Option<u64> {
        self.logs.get(&log)?.max_bytes
    }

    /// Charges a response's `bytes`, and queues the log again if it is still behind. An error has no `high_watermark`.
    pub(super) fn on_response(
        &mut self,
        turn: &Turn<'_>,
        partition: &Partition,
        bytes: u64,
        high_watermark: Option<Offset>,
    ) {
        let asked = self.max_bytes(partition.id);
        self.remove(partition.id);
        if !Throttle::CatchUp.covers(turn, partition, turn.me()) {
            return;
        }
        for (throttle, account) in [
            (Throttle::Follower, &mut self.follower_account),
            (Throttle::CatchUp, &mut self.catch_up_account),
        ] {
            if let Some(rate) = throttle.rate(turn)
                && throttle.covers(turn, partition, turn.me())
            {
                account.charge(turn.now.mono, bytes, rate);
            }
        }
        match partition.log().zip(high_watermark) {
            None => self.enqueue(turn, partition, None),
            Some((log, high_watermark)) if log.end() < high_watermark => {
                let max_bytes = next_size(log, high_watermark, bytes, asked);
                self.enqueue(turn, partition, Some(max_bytes));
            }
            Some(_) => {}
        }
        if asked.is_some() || self.is_waiting(partition.id) {
            self.backlog.on_appended(turn, partition);
        }
    }

    /// Counts what a log has stored. The next copy measures the disk again, because its speed may have changed by then.
    pub(super) fn on_stored(&mut self, turn: &Turn<'_>, partition: &Partition) {
        self.backlog.on_stored(turn, partition);
        if self.logs.is_empty() && self.backlog.bytes() == 0 {
            self.backlog = Backlog::new(Scope::Behind);
        }
    }

    /// Returns the logs that may fetch now, with their leaders. The queues take turns.
    pub(super) fn grant(
        &mut self,
        turn: &Turn<'_>,
        table: &ReplicaTable,
    ) -> Vec<(LogId, BrokerId)> {
        let mut granted = Vec::new();
        if !self.has_waiting() {
            return granted;
        }
        let now = turn.now.mono;
        for queue in self.queues.values_mut() {
            queue
                .grants
                .retain(|_, (_, until)| *until > now.as_micros());
            queue.granted = queue.grants.values().map(|(bytes, _)| bytes).sum();
        }
        let credit = |throttle: Throttle, account: Account| {
            (throttle.rate(turn)).map_or(u64::MAX, |rate| account.credit(now, rate))
        };
        let follower_credit = credit(Throttle::Follower, self.follower_account);
        let catch_up_credit = credit(Throttle::CatchUp, self.catch_up_account);
        let window = self.backlog.window(turn.config);
        let largest = window.min(turn.config.replica_fetch_max_bytes.into());
        // Together, the first fetches of all logs are no larger than one other.
        let first_size = LazyCell::new(|| largest / table.len().max(1) as u64);
        let share = (window / self.queues.len() as u64).max(1);
        let mut total: u64 = self.queues.values().map(|queue| queue.granted).sum();
        let moves = self.queues.iter().filter(|(id, _)| id.1);
        let mut of_moves: u64 = moves.map(|(_, queue)| queue.granted).sum();
        let mut ids = Vec::from_iter(self.queues.keys().copied());
        let served = ids.partition_point(|id| Some(*id) <= self.last_served);
        ids.rotate_left(served);
        'queues: for id @ (leader, is_move) in ids {
            let queue = self.queues.get_mut(&id).expect("it was just listed");
            while let Some(&log) = queue.waiting.front()
                && queue.granted < share
                && !(is_move && of_moves >= follower_credit)
            {
                let behind = self.logs.get_mut(&log).expect("a queued log is behind");
                let bytes = behind
                    .max_bytes
                    .unwrap_or_else(|| *first_size)
                    .min(largest)
                    .max(1);
                let is_disk_busy = self.backlog.bytes() + total + bytes > window;
                probe!(CatchUpAwaitsDisk if is_disk_busy);
                if is_disk_busy || total >= catch_up_credit {
                    break 'queues;
                }
                (behind.max_bytes, behind.is_waiting) = (Some(bytes), false);
                queue.waiting.pop_front();
                (queue.grants).insert(log, (bytes, now.after(GRANT_TIME).as_micros()));
                queue.granted += bytes;
                total += bytes;
                of_moves += if is_move { bytes } else { 0 };
                self.last_served = Some(id);
                granted.push((log, leader));
            }
        }
        self.last_served = self.last_served.filter(|_| self.has_waiting());
        granted
    }

    /// Returns when the pauses of the throttles end.
    pub(super) fn pauses(&self, now: Time) -> impl Iterator<Item = Time> {
        let accounts = [self.follower_account, self.catch_up_account];
        (accounts.into_iter()).filter_map(move |account| account.paused_until(now))
    }
}

/// Estimates what a log needs to catch up, after a fetch that `asked` for some bytes has brought `bytes`. Small grants let many logs share
/// the window. Twice the gap and the last response also covers what is written until the next turn.
fn next_size(log: &Log, high_watermark: Offset, bytes: u64, asked: Option<u64>) -> u64 {
    let active = log.segments.active();
    let record_bytes =
        (active.size.checked_div(active.end.abs_diff(active.base))).unwrap_or(RECORD_BYTES);
    let gap = high_watermark
        .abs_diff(log.end())
        .saturating_mul(record_bytes.max(1));
    let estimate = gap.saturating_add(bytes).saturating_mul(2);
    match bytes == 0 && asked >= Some(estimate) {
        // The next batch is larger.
        true => u64::MAX,
        false => estimate,
    }
}
