//! The follower's side of replication: one fetch for each leader, over all logs that follow it.
//!
//! A fetch asks from the log's end and tells how much of the log is on stable storage. What it asks stands until the leader has something
//! to say of that log ([`super::asks`]), so the next names only those logs of which something was said. The leader holds a fetch until there is
//! something to read. When a sync ends meanwhile, a second fetch that asks for nothing tells so: the high watermark waits
//! for a sync, never for the next record.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::time::Duration;

use super::asks::{FIRST, NEXT, name};
use super::replicas::Replicas;
use crate::api::{Body, Request};
use crate::calls::{Call, Fetched};
use crate::error::ErrorCode;
use crate::ids::{BrokerId, CallId, LogId};
use crate::input::Lack;
use crate::mutant::{self, Mutant};
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::Uuid;
use crate::wire::generated::FetchRequest;
use crate::wire::generated::fetch_request::{FetchPartition, FetchTopic, ReplicaState};

/// Version of a follower's fetch: topics by id, the follower's broker epoch (KIP-903), the high watermark that it knows (KIP-1166).
const FETCH: i16 = 18;

/// How long a follower waits before it asks again what went wrong.
const BACKOFF: Duration = Duration::from_millis(50);

/// What this broker fetches from one leader.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Fetcher {
    /// Logs that follow this leader.
    logs: BTreeSet<LogId>,
    /// Of these, the ones that the leader refused: asked for again after a while.
    refused: BTreeSet<LogId>,
    /// Logs of which more is stored than the leader was told.
    stored: BTreeSet<LogId>,
    /// Logs that the next fetch is to name: the leader has said something of them, or was never asked.
    due: BTreeSet<LogId>,
    /// The leader knows what was asked before.
    goes_on: bool,
    /// The fetch that the leader holds. An answer to an earlier one is taken in, and asks for nothing.
    waiting: Option<CallId>,
}

impl Replicas {
    /// `log` follows `leader` from now on.
    pub(super) fn fetch_from(&mut self, turn: &mut Turn<'_>, log: LogId, leader: BrokerId) {
        self.fetch_no_more(turn, log);
        let fetcher = self.fetchers.entry(leader).or_default();
        fetcher.logs.insert(log);
        fetcher.due.insert(log);
        turn.arm(TimerId::Fetch(leader), Duration::ZERO);
    }

    /// `log` follows nobody.
    pub(super) fn fetch_no_more(&mut self, turn: &mut Turn<'_>, log: LogId) {
        self.fetchers.retain(|&leader, fetcher| {
            fetcher.logs.remove(&log);
            fetcher.refused.remove(&log);
            fetcher.stored.remove(&log);
            fetcher.due.remove(&log);
            let idle = fetcher.logs.is_empty();
            if idle {
                turn.timers.disarm(&TimerId::Fetch(leader));
                turn.timers.disarm(&TimerId::Stored(leader));
            }
            !idle
        });
    }

    /// Asks `leader` for everything that follows it.
    pub(crate) fn send_fetch(&mut self, turn: &mut Turn<'_>, leader: BrokerId) {
        if let Some(fetcher) = self.fetchers.get_mut(&leader)
            && !mutant::is(Mutant::RefusedFetchRests)
        {
            fetcher.refused.clear();
        }
        self.fetch_again(turn, leader);
    }

    fn fetch_again(&mut self, turn: &mut Turn<'_>, leader: BrokerId) {
        let Some(fetcher) = self.fetchers.get_mut(&leader) else {
            return;
        };
        if !fetcher.goes_on {
            fetcher.due.clone_from(&fetcher.logs);
        }
        // What is stored is told with it.
        fetcher.due.append(&mut fetcher.stored);
        fetcher.waiting = None;
        turn.timers.disarm(&TimerId::Stored(leader));
        let epoch = if fetcher.goes_on { NEXT } else { FIRST };
        let logs = &fetcher.due - &fetcher.refused;
        let (named, topics) = self.rows(&logs, turn.config.replica_fetch_max_bytes);
        let Some(fetcher) = self.fetchers.get_mut(&leader) else {
            return;
        };
        let asks_nothing = named.is_empty() && fetcher.due.len() == fetcher.logs.len();
        // Whoever stops and took in more would never have all of it on stable storage; and it would be let in again where it has just left.
        if asks_nothing || turn.is_stopping() {
            return;
        }
        fetcher.due = &fetcher.due - &named;
        fetcher.goes_on = true;
        let wait_ms = turn.config.replica_fetch_wait_max_ms;
        fetcher.waiting = Some(call(turn, leader, epoch, topics, wait_ms));
    }

    /// Tells `leader` what is stored here, and asks for nothing.
    pub(crate) fn send_stored(&mut self, turn: &mut Turn<'_>, leader: BrokerId) {
        let Some(fetcher) = self.fetchers.get_mut(&leader) else {
            return;
        };
        let logs = core::mem::take(&mut fetcher.stored);
        let (named, topics) = self.rows(&logs, 0);
        if !named.is_empty() && !turn.is_stopping() {
            call(turn, leader, NEXT, topics, 0);
        }
    }

    /// What a fetch says of those of `logs` that can be fetched for now, and which these are.
    fn rows(&self, logs: &BTreeSet<LogId>, max_bytes: u32) -> (BTreeSet<LogId>, Vec<FetchTopic>) {
        let mut topics: Vec<FetchTopic> = Vec::new();
        let mut named = BTreeSet::new();
        for &log in logs {
            if let Some((topic, row)) = self.fetch_row(log, max_bytes) {
                named.insert(log);
                name(&mut topics, topic, row);
            }
        }
        (named, topics)
    }

    /// Asks from the end of a log, and tells what of it is stored. A log that has no room asks for nothing but where its leader's begins:
    /// room may come of that. Without an epoch it is not believed to follow.
    fn fetch_row(&self, log: LogId, max_bytes: u32) -> Option<(Uuid, FetchPartition)> {
        let partition = self.partition(log);
        let (follower, state) = partition.following()?;
        let (told_epoch, max_bytes) = match partition.suspension() {
            None => (follower.epoch, max_bytes),
            Some(Lack::Room) if !mutant::is(Mutant::FullNeverTrims) => (-1, 0),
            Some(_) => return None,
        };
        let row = FetchPartition {
            partition: partition.number,
            current_leader_epoch: told_epoch,
            fetch_offset: state.end(),
            last_fetched_epoch: state.last_epoch().unwrap_or(-1),
            log_start_offset: state.start(),
            partition_max_bytes: max_bytes as i32,
            high_watermark: partition.hw(),
            flushed_end: partition.stored(),
            ..FetchPartition::default()
        };
        Some((partition.topic_id, row))
    }

    /// A fetch was answered.
    pub(crate) fn on_fetched(
        &mut self,
        turn: &mut Turn<'_>,
        leader: BrokerId,
        id: CallId,
        fetched: Fetched,
    ) {
        let mut refused = BTreeSet::new();
        let mut told = BTreeSet::new();
        for part in fetched.partitions {
            let Ok(log) = self.local(turn.image, part.topic_id, part.partition) else {
                continue;
            };
            told.insert(log);
            let Some((follower, _)) = self.partition(log).following() else {
                continue;
            };
            // What was true of the leader's log in an earlier epoch need not be true in this one.
            let is_true = part.epoch == follower.epoch || mutant::is(Mutant::EarlierEpochBelieved);
            let is_refused = part.error_code != ErrorCode::None.code()
                && !(is_true && part.error_code == ErrorCode::OffsetOutOfRange.code());
            if is_refused || is_true && !self.take_fetched(turn, log, follower, part) {
                refused.insert(log);
            }
        }
        let Some(fetcher) = self.fetchers.get_mut(&leader) else {
            return;
        };
        // They are asked for no more.
        fetcher.due.extend(told.intersection(&fetcher.logs));
        let asks_too_little = fetcher.waiting.is_some()
            && told
                .difference(&refused)
                .any(|log| fetcher.logs.contains(log))
            && !mutant::is(Mutant::CrossedAnswerRests);
        let is_lost = fetched.error_code != 0;
        if is_lost {
            fetcher.goes_on = false;
        }
        let any = !refused.is_empty();
        fetcher.refused.append(&mut refused);
        if any || is_lost {
            turn.arm(TimerId::Fetch(leader), BACKOFF);
        }
        // The next one carries what is stored by now as well. It is due, too, if this answer has crossed with a fetch that names other logs.
        let was_waiting = fetcher.waiting.take_if(|waiting| *waiting == id).is_some();
        if !is_lost && (was_waiting || asks_too_little) {
            self.fetch_again(turn, leader);
        }
    }

    /// A fetch was lost: the leader is asked again after a while.
    pub(crate) fn on_fetch_lost(&mut self, turn: &mut Turn<'_>, leader: BrokerId) {
        if let Some(fetcher) = self.fetchers.get_mut(&leader) {
            fetcher.goes_on = false;
            if !mutant::is(Mutant::LostFetchRests) {
                turn.arm(TimerId::Fetch(leader), BACKOFF);
            }
        }
    }

    /// What counts as stored here has moved: the leader is told, once this turn is over.
    pub(super) fn tell_leader(&mut self, turn: &mut Turn<'_>, log: LogId) {
        let Some((follower, _)) = self.partition(log).following() else {
            return;
        };
        if let Some(fetcher) = self.fetchers.get_mut(&follower.leader)
            && !mutant::is(Mutant::SyncUntold)
        {
            fetcher.stored.insert(log);
            turn.arm(TimerId::Stored(follower.leader), Duration::ZERO);
        }
    }
}

/// Sends a fetch.
fn call(
    turn: &mut Turn<'_>,
    leader: BrokerId,
    session_epoch: i32,
    topics: Vec<FetchTopic>,
    max_wait_ms: u32,
) -> CallId {
    let request = FetchRequest {
        replica_state: ReplicaState {
            replica_id: turn.me().0,
            replica_epoch: turn.own_epoch(),
            ..ReplicaState::default()
        },
        max_wait_ms: max_wait_ms as i32,
        min_bytes: 1,
        max_bytes: turn.config.replica_fetch_response_max_bytes as i32,
        session_epoch,
        topics,
        ..FetchRequest::default()
    };
    turn.call(
        leader,
        Call::Fetch,
        Request::own(FETCH, Body::Fetch(request)),
    )
}
