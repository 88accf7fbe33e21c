//! Share groups (KIP-932) on the partition leader: sessions, record locks, retries, delays and dead letters.
//!
//! The group's coordinator stores the delivery state ([`crate::coordinator`]), and the leader works on a copy ([`Deliveries`]). A response
//! is sent only after the changes that it reports are committed there, acquisitions included. `docs/internals/share-groups.md` has the
//! protocol and its reasons.

mod acquire;
mod admit;
mod block;
mod budget;
mod dead_letters;
mod default_topic;
mod deliveries;
mod group;
mod partition;
mod progress;
mod reads;
mod requests;
mod responses;
mod routing;
mod sessions;
mod settings;
#[cfg(test)]
mod tests;
mod window;
mod writer;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use crate::ids::{ConnId, LogId, ReqId};
use crate::limit_cap::LimitCap;
use crate::protocol::Response;
use crate::replica::ReplicaTable;
use crate::time::TimerId;
use crate::turn::{Chunk, Park, ShareCall, Turn, Waiting};
use crate::wire::Str;
use budget::Budget;
use group::Group;

pub(crate) use block::{decode_progress, encode_progress, list_unfinished};
pub use deliveries::{AckType, Admitted, Clocks, DeadRecord, Deliveries, Policy};
pub(crate) use requests::{ShareRequest, SharedPartition};
pub(crate) use responses::share_refused;
pub(crate) use settings::GroupConfig;
pub use settings::MAX_DELIVERY_LIMIT;
pub(crate) use writer::STATE_BYTES;

pub use crate::config::{Bounded, ShareGroupSettings};
pub use crate::scan::{Scan, Scanned};
pub use crate::turn::Holder;

/// The longest group id and member id. The group id is repeated in the key of every stored block.
pub(crate) const MAX_ID_LEN: usize = 1024;

/// The share groups that read from this broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Shares {
    groups: BTreeMap<Str, Group>,
    index: Index,
    budget: Budget,
}

/// Finds the group that an input is for.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Index {
    partitions: BTreeSet<(LogId, Str)>,
    /// The connection, the group and the member of each session.
    sessions: BTreeSet<(ConnId, Str, Str)>,
}

/// What a group works with besides its own state.
struct Context<'a, 't> {
    turn: &'a mut Turn<'t>,
    replicas: &'a ReplicaTable,
    index: &'a mut Index,
    budget: &'a mut Budget,
    now: Clocks,
}

impl Shares {
    /// Runs `step` on a group, if it exists, and then does everything that has become possible.
    fn with_group(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        name: &Str,
        step: impl FnOnce(&mut Group, &mut Context<'_, '_>),
    ) {
        let Some(group) = self.groups.get_mut(name) else {
            return;
        };
        let now = Clocks {
            mono: (turn.now.mono.as_micros() / 1000) as i64,
            wall: turn.now.wall.0,
        };
        let cx = &mut Context {
            turn,
            replicas,
            index: &mut self.index,
            budget: &mut self.budget,
            now,
        };
        group.refresh_config(cx.turn);
        step(group, cx);
        group.advance(cx);
        if group.is_unused() {
            turn.timers.disarm(&TimerId::ShareGroup(name.clone()));
            self.groups.remove(name);
        }
    }

    /// Handles a ShareFetch or a ShareAcknowledge whose fields have been validated.
    pub(crate) fn on_request(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        request: ShareRequest<'_>,
    ) {
        let name = request.group;
        if !self.groups.contains_key(name) {
            let name = name.detach();
            self.groups.insert(name.clone(), Group::new(name, turn));
        }
        self.with_group(turn, replicas, name, |group, cx| {
            group.on_request(cx, request)
        });
    }

    fn groups_of(&self, log: LogId) -> Vec<Str> {
        let from = self.index.partitions.range((log, Str::default())..);
        from.take_while(|(other, _)| *other == log)
            .map(|(_, group)| group.clone())
            .collect()
    }

    /// The high watermark, the start or the leader epoch of a log has changed.
    pub(crate) fn on_log_changed(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        log: LogId,
    ) {
        for name in self.groups_of(log) {
            self.with_group(turn, replicas, &name, |group, _| group.touch(log));
        }
    }

    /// Takes back the records of a request whose connection has closed.
    pub(crate) fn on_request_dropped(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        id: ReqId,
        waiting: &Waiting,
    ) {
        self.with_group(turn, replicas, &waiting.group, |group, cx| {
            group.forget_request(cx, id, waiting)
        });
    }

    /// Ends the sessions of a closed connection, which releases their records.
    pub(crate) fn close_sessions(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        conn: ConnId,
    ) {
        let from = self
            .index
            .sessions
            .range((conn, Str::default(), Str::default())..);
        for (_, name, member) in
            Vec::from_iter(from.take_while(|(other, ..)| *other == conn).cloned())
        {
            self.with_group(turn, replicas, &name, |group, cx| {
                group.close_session(cx, &member)
            });
        }
    }

    /// Ends a pending request without records, if it is a share fetch that could still get some.
    pub(crate) fn end_fetch(&mut self, turn: &mut Turn<'_>, replicas: &ReplicaTable, id: ReqId) {
        if let Some(waiting) = turn.park.share(id).filter(|waiting| waiting.may_deliver()) {
            let name = waiting.group.clone();
            self.with_group(turn, replicas, &name, |group, cx| group.end_fetch(cx, id));
        }
    }

    /// Handles the response to a call, or its loss.
    pub(crate) fn on_response(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        name: &Str,
        call: &ShareCall,
        response: Option<Response>,
    ) {
        self.with_group(turn, replicas, name, |group, cx| match *call {
            ShareCall::State => group.on_state_response(cx, response),
            ShareCall::Start { log, token } => group.on_start_offset(cx, log, token, response),
            ShareCall::CreateTopic { log, token } => {
                group.on_topic_created(cx, log, token, response)
            }
            ShareCall::DeadLetters { log, token } => {
                group.on_dead_letters_written(cx, log, token, response)
            }
        });
    }

    pub(crate) fn on_chunk(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        name: &Str,
        chunk: &Chunk,
    ) {
        self.with_group(turn, replicas, name, |group, cx| group.on_chunk(cx, chunk));
    }

    pub(crate) fn on_group_timer(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        name: &Str,
    ) {
        if name.is_empty() {
            self.budget.free_slice(turn);
        }
        self.with_group(turn, replicas, name, |group, _| {
            group.writer.is_backing_off = false
        });
    }

    pub(crate) fn on_partition_timer(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &ReplicaTable,
        name: &Str,
        log: LogId,
    ) {
        self.with_group(turn, replicas, name, |group, cx| {
            group.on_partition_timer(cx, log)
        });
    }

    pub(crate) fn on_deadline(&mut self, turn: &mut Turn<'_>, replicas: &ReplicaTable, id: ReqId) {
        if let Some(name) = turn.park.share(id).map(|waiting| waiting.group.clone()) {
            self.with_group(turn, replicas, &name, |group, cx| group.on_deadline(cx, id));
        }
    }

    /// Checks that no fetch waits for a record that it could acquire, or for a read that has not been started.
    pub(crate) fn check_fetches(
        &self,
        park: &Park,
        replicas: &ReplicaTable,
        limit_cap: LimitCap,
    ) -> Result<(), String> {
        for (id, waiting) in park.requests().filter_map(|id| Some((id, park.share(id)?))) {
            let group = self
                .groups
                .get(&waiting.group)
                .filter(|group| group.requests.contains(&id));
            let group = group.ok_or_else(|| format!("{id:?} is not known to its share group"))?;
            let wants_any = waiting.fetch.is_some_and(|limits| limits.min_bytes <= 1);
            let is_forgotten = |log: &&LogId| {
                (group.partitions.get(log))
                    .filter(|one| one.sessions.contains(&waiting.holder))
                    .is_some_and(|partition| {
                        wants_any && group.first_ready(replicas, partition).is_some()
                            || group.next_window(replicas, limit_cap, partition).is_some()
                                && !group.writer.paces_admission(partition.log, limit_cap)
                    })
            };
            if let Some(log) = waiting.logs.iter().find(is_forgotten) {
                return Err(format!(
                    "{id:?} waits for {log:?}, which has records for it"
                ));
            }
        }
        Ok(())
    }
}
