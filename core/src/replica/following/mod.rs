//! The follower's side of replication: one Fetch for each leader, covering all logs that follow it.
//!
//! A Fetch asks for records from the log end offset, and reports how much of the log is fsynced. The leader keeps each log's
//! fetch offset in the fetch session (`leading/sessions.rs`) until it includes that log in a response. The next Fetch therefore
//! names only the logs of the last response.
//!
//! The leader holds a Fetch until it has records to send. If an fsync completes meanwhile, the follower reports it with a
//! second Fetch that asks for no records. So the high watermark waits for the fsync, but never for the next record.
//!
//! No Fetch for records is sent while too many fetched bytes wait for the disk (`backlog.rs`). A log that is behind also needs a grant for
//! each fetch (`catch_up.rs`).

mod append;
mod backlog;
mod catch_up;
mod epoch_check;
mod truncation;

pub(super) use append::append_fetched;
pub(super) use epoch_check::EpochCheck;
pub use truncation::parting;
pub(super) use truncation::{NextStep, reconcile, truncate_to};

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::time::Duration;

use self::backlog::{Backlog, Scope};
use self::catch_up::CatchUp;
use super::INCREMENTAL_FETCH;
use super::leading::{FULL_FETCH, push_row};
use super::partition::Partition;
use super::table::ReplicaTable;
use crate::error::Lack;
use crate::ids::{BrokerId, CallId, Epoch, LogId, Offset};
use crate::mutant;
use crate::protocol::{Body, Request};
use crate::time::TimerId;
use crate::turn::{Call, Turn};
use crate::wire::generated::FetchRequest;
use crate::wire::generated::fetch_request::{FetchPartition, FetchTopic, ReplicaState};

/// The version of a follower's Fetch. It has topic ids, the follower's broker epoch (KIP-903) and its high watermark (KIP-1166).
const FETCH_VERSION: i16 = 18;

/// How long a follower waits before it retries after an error.
const BACKOFF: Duration = Duration::from_millis(50);

/// How often waiting fetches are checked if no log stores anything. A grant may have expired, or a log may have been suspended.
const RECHECK: Duration = Duration::from_millis(500);

/// The state of a follower.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Follower {
    /// The partition's leader.
    pub leader: BrokerId,
    /// The leader epoch.
    pub epoch: Epoch,
}

/// The fetch state of all followers on this broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Following {
    /// Has an entry only for a leader that at least one log follows.
    by_leader: BTreeMap<BrokerId, Fetcher>,
    /// The leaders whose next Fetch waits for the disk.
    deferred: BTreeSet<BrokerId>,
    backlog: Backlog,
    catch_up: CatchUp,
}

impl Default for Following {
    fn default() -> Self {
        Self {
            by_leader: BTreeMap::new(),
            deferred: BTreeSet::new(),
            backlog: Backlog::new(Scope::All),
            catch_up: CatchUp::default(),
        }
    }
}

/// What this broker fetches from one leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Fetcher {
    /// The logs that follow this leader.
    logs: BTreeSet<LogId>,
    /// Logs whose last response was an error. They are left out until the backoff ends.
    delayed: BTreeSet<LogId>,
    /// Logs whose stored offset has advanced since it was last reported.
    unreported: BTreeSet<LogId>,
    /// Logs that the next Fetch must name, because they are new or were in the last response.
    due: BTreeSet<LogId>,
    /// The leader has a fetch session, so the next Fetch can be incremental.
    has_session: bool,
    /// The Fetch that the leader holds. The response to an earlier one is applied, but does not by itself cause a new Fetch.
    in_flight: Option<CallId>,
}

/// What a Fetch response did to the logs that it named.
#[derive(Default)]
pub(super) struct Applied {
    /// All local logs in the response.
    named: BTreeSet<LogId>,
    /// The logs that had an error, or could not append the records.
    failed: BTreeSet<LogId>,
    /// The response had a top-level error, so the next Fetch must start a new session.
    is_session_lost: bool,
}

impl Following {
    /// Starts to fetch a log from `leader`, and from no other broker.
    pub(super) fn add(&mut self, turn: &mut Turn<'_>, partition: &Partition, leader: BrokerId) {
        let log = partition.id;
        self.remove(turn, log);
        self.catch_up.enqueue(turn, partition, None);
        let fetcher = self.by_leader.entry(leader).or_default();
        fetcher.logs.insert(log);
        fetcher.due.insert(log);
        turn.arm(TimerId::Fetch(leader), Duration::ZERO);
    }

    /// Stops fetching `log`.
    pub(super) fn remove(&mut self, turn: &mut Turn<'_>, log: LogId) {
        self.backlog.remove(log);
        self.catch_up.backlog.remove(log);
        self.catch_up.remove(log);
        self.by_leader.retain(|&leader, fetcher| {
            fetcher.logs.remove(&log);
            fetcher.delayed.remove(&log);
            fetcher.unreported.remove(&log);
            fetcher.due.remove(&log);
            let is_idle = fetcher.logs.is_empty();
            if is_idle {
                turn.timers.disarm(&TimerId::Fetch(leader));
                turn.timers.disarm(&TimerId::Stored(leader));
            }
            !is_idle
        });
        turn.timers.hasten(TimerId::Backpressure, turn.now.mono);
    }

    /// Applies a change of a log's ISR or of its topic's configs, which may end its wait for a grant.
    pub(super) fn on_changed(&mut self, turn: &mut Turn<'_>, partition: &Partition) {
        if self.catch_up.requeue(turn, partition) {
            self.end_wait(turn, partition.id);
        }
    }

    /// Fetches a log that has left its queue without a grant. Its leader's session may not have it.
    fn end_wait(&mut self, turn: &mut Turn<'_>, log: LogId) {
        let mut fetchers = self.by_leader.iter_mut();
        if let Some((leader, fetcher)) = fetchers.find(|(_, it)| it.logs.contains(&log)) {
            fetcher.due.insert(log);
            turn.arm(TimerId::Fetch(*leader), Duration::ZERO);
        }
    }

    /// Forgets what was fetched at the previous rates.
    pub(super) fn reset_throttles(&mut self, turn: &mut Turn<'_>) {
        self.catch_up.reset_accounts();
        turn.timers.hasten(TimerId::Backpressure, turn.now.mono);
    }

    /// Handles the advance of a log's stored offset.
    pub(super) fn on_stored(&mut self, turn: &mut Turn<'_>, partition: &Partition) {
        if partition.following().is_some() {
            self.backlog.on_stored(turn, partition);
            self.catch_up.on_stored(turn, partition);
            turn.timers.hasten(TimerId::Backpressure, turn.now.mono);
            self.report_stored(turn, partition);
        }
    }

    /// Schedules a report to a follower's leader, for after this turn. Called when its stored offset or its log start has advanced.
    pub(super) fn report_stored(&mut self, turn: &mut Turn<'_>, partition: &Partition) {
        if let Some((Follower { leader, .. }, _)) = partition.following()
            && let Some(fetcher) = self.by_leader.get_mut(&leader)
        {
            fetcher.unreported.insert(partition.id);
            turn.arm(TimerId::Stored(leader), Duration::ZERO);
        }
    }

    /// Sends a Fetch to `leader`, including the logs whose backoff has now ended.
    pub(super) fn send_fetch(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        leader: BrokerId,
    ) {
        if let Some(fetcher) = self.by_leader.get_mut(&leader) {
            fetcher.end_backoff();
            self.deferred.insert(leader);
            self.send_deferred(turn, table);
        }
    }

    /// Reports newly stored offsets to `leader`.
    pub(super) fn send_stored(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        leader: BrokerId,
    ) {
        if let Some(fetcher) = self.by_leader.get_mut(&leader) {
            fetcher.report_stored(turn, leader, table);
        }
    }

    /// Counts a log's part of a response, once that is applied. An error or an earlier leader epoch has no `high_watermark`.
    pub(super) fn on_fetched(
        &mut self,
        turn: &mut Turn<'_>,
        partition: &Partition,
        bytes: u64,
        high_watermark: Option<Offset>,
    ) {
        if bytes > 0 {
            self.backlog.on_appended(turn, partition);
        }
        let was_waiting = self.catch_up.is_waiting(partition.id);
        (self.catch_up).on_response(turn, partition, bytes, high_watermark);
        if was_waiting && !self.catch_up.is_waiting(partition.id) {
            self.end_wait(turn, partition.id);
        }
    }

    /// Sends the next Fetch, after the response to `call` has been applied.
    pub(super) fn on_applied(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        leader: BrokerId,
        call: CallId,
        applied: Applied,
    ) {
        if let Some(fetcher) = self.by_leader.get_mut(&leader)
            && fetcher.on_response(turn, leader, call, applied)
        {
            self.deferred.insert(leader);
            self.send_deferred(turn, table);
        } else {
            self.arm_recheck(turn);
        }
    }

    /// Sends the fetches that have waited, if they may go now.
    pub(super) fn on_backpressure_timer(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable) {
        self.backlog.remove_stalled(table);
        self.catch_up.backlog.remove_stalled(table);
        self.send_deferred(turn, table);
    }

    /// Sends a Fetch to each leader that is due one, or that has a log with a new grant, unless the disk is too far behind.
    fn send_deferred(&mut self, turn: &mut Turn<'_>, table: &ReplicaTable) {
        let window = self.backlog.window(turn.config);
        if self.backlog.bytes() < window {
            for (log, leader) in self.catch_up.grant(turn, table) {
                if let Some(fetcher) = self.by_leader.get_mut(&leader) {
                    fetcher.due.insert(log);
                    self.deferred.insert(leader);
                }
            }
            while let Some(leader) = self.deferred.pop_first() {
                if let Some(fetcher) = self.by_leader.get_mut(&leader) {
                    fetcher.fetch(turn, leader, table, &self.catch_up, window);
                }
            }
        }
        self.arm_recheck(turn);
    }

    /// Returns true if a log is outside the ISR, and is not known to have reached its leader's high watermark.
    pub(super) fn is_behind(&self, log: LogId) -> bool {
        self.catch_up.contains(log)
    }

    /// Returns true if a Fetch waits for the disk or for a throttle.
    pub(super) fn is_waiting(&self) -> bool {
        !self.deferred.is_empty() || self.catch_up.has_waiting()
    }

    fn arm_recheck(&self, turn: &mut Turn<'_>) {
        if !self.is_waiting() {
            turn.timers.disarm(&TimerId::Backpressure);
            return;
        }
        if !turn.timers.is_armed(&TimerId::Backpressure) {
            turn.arm(TimerId::Backpressure, RECHECK);
        }
        for until in self.catch_up.pauses(turn.now.mono) {
            turn.timers.hasten(TimerId::Backpressure, until);
        }
    }

    /// Handles the loss of a Fetch or of its response.
    pub(super) fn on_lost(&mut self, turn: &mut Turn<'_>, leader: BrokerId) {
        if let Some(fetcher) = self.by_leader.get_mut(&leader) {
            fetcher.on_lost(turn, leader);
        }
    }
}

impl Applied {
    pub(super) fn new(is_session_lost: bool) -> Self {
        Self {
            is_session_lost,
            ..Self::default()
        }
    }

    pub(super) fn add(&mut self, log: LogId, has_failed: bool) {
        self.named.insert(log);
        if has_failed {
            self.failed.insert(log);
        }
    }
}

impl Fetcher {
    /// Sends a Fetch for the logs that are due and not delayed. The response is to fit into `window`.
    fn fetch(
        &mut self,
        turn: &mut Turn<'_>,
        leader: BrokerId,
        table: &ReplicaTable,
        catch_up: &CatchUp,
        window: u64,
    ) {
        if !self.has_session {
            self.due.clone_from(&self.logs);
        }
        // This Fetch reports the stored offsets too.
        self.due.append(&mut self.unreported);
        self.in_flight = None;
        turn.timers.disarm(&TimerId::Stored(leader));
        let session_epoch = if self.has_session {
            INCREMENTAL_FETCH
        } else {
            FULL_FETCH
        };
        // Its grant makes a waiting log due again.
        self.due.retain(|log| !catch_up.is_waiting(*log));
        let config = turn.config;
        let max_bytes = |log| {
            (catch_up.max_bytes(log)).map_or(config.replica_fetch_max_bytes, |bytes| bytes as u32)
        };
        let (named, topics) = rows(table, &(&self.due - &self.delayed), max_bytes);
        let has_nothing_to_fetch = named.is_empty() && self.due.len() == self.logs.len();
        // A broker that fetched during a controlled shutdown might never finish its fsyncs, and would rejoin the ISRs that
        // it has just left.
        if has_nothing_to_fetch || turn.is_stopping() {
            return;
        }
        self.due = &self.due - &named;
        self.has_session = true;
        let max_bytes = window.min(config.replica_fetch_response_max_bytes.into());
        let limits = (config.replica_fetch_wait_max_ms, max_bytes as u32);
        self.in_flight = Some(call(turn, leader, session_epoch, topics, limits));
    }

    fn end_backoff(&mut self) {
        mutant!(RefusedFetchRests => return);
        self.delayed.clear();
    }

    /// Sends a Fetch that reports stored offsets, and asks for no records.
    fn report_stored(&mut self, turn: &mut Turn<'_>, leader: BrokerId, table: &ReplicaTable) {
        let logs = core::mem::take(&mut self.unreported);
        let (named, topics) = rows(table, &logs, |_| 0);
        if !named.is_empty() && !turn.is_stopping() {
            call(turn, leader, INCREMENTAL_FETCH, topics, (0, 0));
        }
    }

    /// Records the response to the Fetch `id`. Returns true if the next Fetch should be sent at once.
    fn on_response(
        &mut self,
        turn: &mut Turn<'_>,
        leader: BrokerId,
        id: CallId,
        mut applied: Applied,
    ) -> bool {
        // The leader has dropped these logs from the session.
        self.due.extend(applied.named.intersection(&self.logs));
        // If the response crossed with a later Fetch, that Fetch does not cover the logs in the response.
        let mut succeeded = applied.named.difference(&applied.failed);
        let is_in_flight_incomplete =
            self.in_flight.is_some() && succeeded.any(|log| self.logs.contains(log));
        if applied.is_session_lost {
            self.has_session = false;
        }
        if !applied.failed.is_empty() || applied.is_session_lost {
            turn.arm(TimerId::Fetch(leader), BACKOFF);
        }
        self.delayed.append(&mut applied.failed);
        let was_in_flight = self.in_flight.take_if(|call| *call == id).is_some();
        !applied.is_session_lost && (was_in_flight || is_in_flight_incomplete)
    }

    /// Starts a new session after the backoff.
    fn on_lost(&mut self, turn: &mut Turn<'_>, leader: BrokerId) {
        self.has_session = false;
        mutant!(LostFetchRests => return);
        turn.arm(TimerId::Fetch(leader), BACKOFF);
    }
}

/// Returns those of `logs` that can be fetched now, and their part of the request.
fn rows(
    table: &ReplicaTable,
    logs: &BTreeSet<LogId>,
    max_bytes: impl Fn(LogId) -> u32,
) -> (BTreeSet<LogId>, Vec<FetchTopic>) {
    let mut topics: Vec<FetchTopic> = Vec::new();
    let mut named = BTreeSet::new();
    for &log in logs {
        let partition = table.get(log);
        let partition = partition.expect("a log is removed from its fetcher before it is deleted");
        if let Some(row) = row(partition, max_bytes(log)) {
            named.insert(log);
            push_row(&mut topics, partition.topic_id, row);
        }
    }
    (named, topics)
}

/// Returns a follower's part of a Fetch, or `None` if it cannot fetch now.
///
/// A follower with a full disk asks for no records. It still needs the leader's log start offset, which may let it delete
/// segments. It sends no leader epoch, so that the leader does not count the Fetch as progress.
fn row(partition: &Partition, max_bytes: u32) -> Option<FetchPartition> {
    let (follower, log) = partition.following()?;
    let (current_leader_epoch, max_bytes) = match partition.suspension() {
        None => (follower.epoch, max_bytes),
        Some(Lack::Room) => {
            mutant!(FullNeverTrims => return None);
            (-1, 0)
        }
        Some(_) => return None,
    };
    let probe = partition.next_probe();
    let (fetch_offset, last_epoch) = match probe.filter(|_| partition.epoch_check.is_probing()) {
        Some(offset) => (offset, log.epochs.at(offset - 1)),
        None => (log.end(), log.last_epoch()),
    };
    let (high_watermark, flushed_end) = match probe {
        // Without a high watermark the leader responds even if it has no news.
        Some(offset) => (-1, partition.stored().min(offset)),
        None => (partition.hw(), partition.stored()),
    };
    Some(FetchPartition {
        partition: partition.number,
        current_leader_epoch,
        fetch_offset,
        last_fetched_epoch: last_epoch.unwrap_or(-1),
        log_start_offset: partition.stored_start(),
        partition_max_bytes: max_bytes as i32,
        high_watermark,
        flushed_end,
        ..FetchPartition::default()
    })
}

/// Sends a Fetch.
fn call(
    turn: &mut Turn<'_>,
    leader: BrokerId,
    session_epoch: i32,
    topics: Vec<FetchTopic>,
    (max_wait_ms, max_bytes): (u32, u32),
) -> CallId {
    let request = FetchRequest {
        replica_state: ReplicaState {
            replica_id: turn.me().0,
            replica_epoch: turn.own_epoch(),
            ..ReplicaState::default()
        },
        max_wait_ms: max_wait_ms as i32,
        min_bytes: 1,
        max_bytes: max_bytes as i32,
        session_epoch,
        topics,
        ..FetchRequest::default()
    };
    turn.call(
        leader,
        Call::Fetch,
        Request::own(FETCH_VERSION, Body::Fetch(request)),
    )
}
