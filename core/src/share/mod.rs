//! Share groups (KIP-932) on the partition leader: sessions, record locks, retries, delays and dead letters.
//!
//! The group's coordinator stores the delivery state ([`crate::coordinator`]), and the leader works on a copy ([`Deliveries`]). A response
//! is sent only after the changes that it reports are committed there, acquisitions included. `docs/internals/share-groups.md` has the
//! protocol and its reasons.

mod acquire;
mod block;
mod dead_letters;
mod deliveries;
mod group;
mod partition;
mod reads;
mod requests;
mod routing;
mod sessions;
mod settings;
#[cfg(test)]
mod tests;
mod window;
mod writer;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

pub use block::Holder;
pub use deliveries::{AckType, Admitted, Clocks, DeadRecord, Deliveries, Policy};
pub use reads::{Scan, Scanned};
pub(crate) use requests::{FetchLimits, ShareRequest, SharedPartition};
pub use settings::{Bounded, MAX_DELIVERY_LIMIT, ShareGroupSettings};
pub(crate) use settings::{GroupConfig, why_unavailable};
pub(crate) use writer::STATE_BYTES;

use crate::api::Response;
use crate::error::ErrorCode;
use crate::ids::{ConnId, LogId, ReadId, ReqId};
use crate::remote::RemoteResult;
use crate::replica::Replicas;
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::Str;
use group::Group;

/// The longest group id and member id. The group id is repeated in the key of every stored block.
pub(crate) const MAX_ID_LEN: usize = 1024;

/// The share groups that read from this broker.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Shares {
    groups: BTreeMap<Str, Group>,
    index: Index,
}

/// Finds the group that an input is for.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
struct Index {
    partitions: BTreeSet<(LogId, Str)>,
    requests: BTreeMap<ReqId, Str>,
    /// The connection, the group and the member of each session.
    sessions: BTreeSet<(ConnId, Str, Str)>,
    reads: BTreeMap<ReadId, reads::Read>,
    /// The partitions that are reading, or hold, a chunk from the object store.
    remote: BTreeSet<(LogId, Str)>,
}

/// What a group works with besides its own state.
struct Context<'a, 't> {
    turn: &'a mut Turn<'t>,
    replicas: &'a Replicas,
    index: &'a mut Index,
    now: Clocks,
}

/// A request of a share group to a broker, which may be this one. A token identifies one load of a partition's state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) enum ShareCall {
    /// Loads and writes of the delivery state.
    State,
    /// The offset at which the group starts.
    Start {
        log: LogId,
        token: i64,
    },
    DeadLetters {
        log: LogId,
        token: i64,
    },
}

impl Shares {
    /// Runs `step` on a group, if it exists, and then does everything that has become possible.
    fn with_group(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &Replicas,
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
        replicas: &Replicas,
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

    /// The high watermark or the start of a log has moved.
    pub(crate) fn on_log_changed(&mut self, turn: &mut Turn<'_>, replicas: &Replicas, log: LogId) {
        for name in self.groups_of(log) {
            self.with_group(turn, replicas, &name, |group, _| group.touch(log));
        }
    }

    /// This broker no longer serves a log as its leader.
    pub(crate) fn on_log_lost(&mut self, turn: &mut Turn<'_>, replicas: &Replicas, log: LogId) {
        for name in self.groups_of(log) {
            self.with_group(turn, replicas, &name, |group, cx| {
                group.drop_partition(cx, log, ErrorCode::NotLeaderOrFollower)
            });
        }
    }

    /// Ends the sessions of a closed connection, which releases their records.
    pub(crate) fn on_connection_lost(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &Replicas,
        conn: ConnId,
    ) {
        let requests = self.index.requests.range(
            ReqId { conn, seq: 0 }..=ReqId {
                conn,
                seq: u64::MAX,
            },
        );
        for (id, name) in Vec::from_iter(requests.map(|(id, name)| (*id, name.clone()))) {
            self.with_group(turn, replicas, &name, |group, cx| {
                group.forget_request(cx, id)
            });
        }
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

    /// Ends every waiting fetch without records. A fetch is authorized when it arrives, so none may outlast a revocation.
    pub(crate) fn on_access_changed(&mut self, turn: &mut Turn<'_>, replicas: &Replicas) {
        for (id, name) in self.index.requests.clone() {
            self.with_group(turn, replicas, &name, |group, cx| {
                if group.may_deliver(id) {
                    group.end_fetch(cx, id);
                }
            });
        }
    }

    /// Handles the response to a call, or its loss.
    pub(crate) fn on_response(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &Replicas,
        name: &Str,
        call: &ShareCall,
        response: Option<Response>,
    ) {
        self.with_group(turn, replicas, name, |group, cx| match *call {
            ShareCall::State => group.on_state_response(cx, response),
            ShareCall::Start { log, token } => group.on_start_offset(cx, log, token, response),
            ShareCall::DeadLetters { log, token } => {
                group.on_dead_letters_written(cx, log, token, response)
            }
        });
    }

    pub(crate) fn is_reading(&self, read: ReadId) -> bool {
        self.index.reads.contains_key(&read)
    }

    pub(crate) fn on_scanned(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &Replicas,
        id: ReadId,
        scanned: Scanned,
    ) {
        if let Some(read) = self.index.reads.remove(&id) {
            self.with_group(turn, replicas, &read.group.clone(), |group, cx| {
                group.on_read(cx, id, read, scanned)
            });
        }
    }

    pub(crate) fn on_remote_read(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &Replicas,
        id: ReadId,
        result: RemoteResult,
    ) {
        let partition = self
            .index
            .reads
            .get(&id)
            .and_then(|read| replicas.get(read.log));
        let scanned = Scanned::of_remote(turn, partition, result);
        self.on_scanned(turn, replicas, id, scanned);
    }

    pub(crate) fn on_group_timer(&mut self, turn: &mut Turn<'_>, replicas: &Replicas, name: &Str) {
        self.with_group(turn, replicas, name, |group, _| {
            group.writer.is_backing_off = false
        });
    }

    pub(crate) fn on_partition_timer(
        &mut self,
        turn: &mut Turn<'_>,
        replicas: &Replicas,
        name: &Str,
        log: LogId,
    ) {
        self.with_group(turn, replicas, name, |group, cx| {
            group.on_partition_timer(cx, log)
        });
    }

    /// Returns the requests that wait here.
    pub(crate) fn requests(&self) -> impl Iterator<Item = ReqId> + '_ {
        self.index.requests.keys().copied()
    }

    pub(crate) fn is_waiting(&self, id: ReqId) -> bool {
        self.index.requests.contains_key(&id)
    }

    pub(crate) fn on_request_timer(&mut self, turn: &mut Turn<'_>, replicas: &Replicas, id: ReqId) {
        if let Some(name) = self.index.requests.get(&id).cloned() {
            self.with_group(turn, replicas, &name, |group, cx| {
                group.on_request_timer(cx, id)
            });
        }
    }
}
