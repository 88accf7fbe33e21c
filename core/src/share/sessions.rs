//! Share sessions: which partitions a member fetches from this broker, and the order of its requests.

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::group::Group;
use super::{Context, ShareRequest, SharedPartition};
use crate::error::ErrorCode;
use crate::ids::{ConnId, LogId};
use crate::protocol::LONG_LOCK_MS;
use crate::turn::Holder;
use crate::wire::{Str, Uuid};

/// The session epochs that open and close a session.
pub(super) const OPEN: i32 = 0;
pub(super) const CLOSE: i32 = -1;

/// A client needs one session per connection. The limit keeps one connection from using up the broker's sessions.
const MAX_PER_CONNECTION: usize = 64;

/// The partitions that one session may fetch from one broker.
const MAX_PARTITIONS: usize = 16_384;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Session {
    pub(super) holder: Holder,
    /// The session ends with this connection.
    conn: ConnId,
    /// The epoch of the next request.
    next_epoch: i32,
    pub(super) partitions: BTreeSet<(Uuid, i32)>,
    /// Their logs in order, if the last fetch could use them all and nothing has changed since. An idle fetch then checks none.
    pub(super) attached: Option<Arc<[LogId]>>,
}

impl Group {
    /// Checks a request's session epoch, and updates the session's partitions.
    ///
    /// # Errors
    /// The error code for the whole request.
    pub(super) fn enter_session(
        &mut self,
        cx: &mut Context<'_, '_>,
        request: &ShareRequest<'_>,
    ) -> Result<Holder, ErrorCode> {
        let (member, conn) = (request.member.detach(), request.id.conn);
        if request.epoch == OPEN && self.config.policy.lock_ms > LONG_LOCK_MS {
            // The member may never have received its last response.
            self.close_session(cx, &member);
        }
        if request.epoch == OPEN && !self.sessions.contains_key(&member) {
            let from = cx
                .index
                .sessions
                .range((conn, Str::default(), Str::default())..);
            if from.take_while(|(other, ..)| *other == conn).count() >= MAX_PER_CONNECTION
                || cx.index.sessions.len()
                    >= cx.turn.config.share_groups.max_share_sessions as usize
            {
                return Err(ErrorCode::ShareSessionLimitReached);
            }
            let holder = self.next_number() as Holder;
            cx.index
                .sessions
                .insert((conn, self.name.clone(), member.clone()));
            self.sessions.insert(
                member.clone(),
                Session {
                    holder,
                    conn,
                    next_epoch: OPEN,
                    partitions: BTreeSet::new(),
                    attached: None,
                },
            );
        }
        let session = self
            .sessions
            .get_mut(&member)
            .ok_or(ErrorCode::ShareSessionNotFound)?;
        if ![OPEN, CLOSE, session.next_epoch].contains(&request.epoch) {
            return Err(ErrorCode::InvalidShareSessionEpoch);
        }
        let adds = |one: &SharedPartition| !session.partitions.contains(&one.key);
        if request.epoch == OPEN
            || session.conn != conn
            || !request.forgotten.is_empty()
            || request.partitions.iter().any(adds)
        {
            session.attached = None;
        }
        if session.conn != conn {
            cx.index
                .sessions
                .remove(&(session.conn, self.name.clone(), member.clone()));
            cx.index
                .sessions
                .insert((conn, self.name.clone(), member.clone()));
            session.conn = conn;
        }
        session.next_epoch = request.epoch.checked_add(1).unwrap_or(1);
        let mut removed = request.forgotten.clone();
        if request.epoch == OPEN {
            // A member that opens its session again keeps its short locks.
            removed.extend(core::mem::take(&mut session.partitions));
        }
        let named = request
            .partitions
            .iter()
            .filter(|_| request.fetch.is_some())
            .map(|one| one.key);
        session.partitions.extend(named);
        for key in &request.forgotten {
            session.partitions.remove(key);
        }
        if session.partitions.len() > MAX_PARTITIONS {
            self.close_session(cx, &member);
            return Err(ErrorCode::InvalidRequest);
        }
        removed.retain(|key| !session.partitions.contains(key));
        let holder = session.holder;
        for (topic, number) in removed {
            if let Ok(log) = cx.replicas.local(cx.turn.image, topic, number)
                && let Some(partition) = self.partitions.get_mut(&log)
            {
                partition.sessions.remove(&holder);
                self.touch(log);
            }
        }
        Ok(holder)
    }

    /// Makes each session's next fetch check its partitions and its ACLs again.
    pub(super) fn detach_sessions(&mut self) {
        for session in self.sessions.values_mut() {
            session.attached = None;
        }
    }

    /// Ends a session, and releases the records that it holds.
    pub(super) fn close_session(&mut self, cx: &mut Context<'_, '_>, member: &Str) {
        let Some((member, session)) = self.sessions.remove_entry(member) else {
            return;
        };
        cx.index
            .sessions
            .remove(&(session.conn, self.name.clone(), member));
        self.end_fetches_of(cx, session.holder);
        for log in Vec::from_iter(self.partitions.keys().copied()) {
            if let Some(partition) = self.partitions.get_mut(&log) {
                partition.sessions.remove(&session.holder);
                partition
                    .deliveries
                    .release_all(session.holder, &self.config.policy, cx.now);
            }
            self.touch(log);
        }
    }
}
