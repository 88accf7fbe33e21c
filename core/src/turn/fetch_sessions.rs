//! Fetch sessions (KIP-227): a client that fetches from many partitions names them once, then only what changes, and is told only of
//! those where something has. A session lasts as long as its connection, and there is one for each: what a client has opened cannot
//! outlive it, and one that comes back by another connection opens another.
//!
//! A partition is *idle* once the client has all its records and knows its offsets. A fetch looks only at the others, the *changed* ones.
//! So whatever can alter a partition's row in a response must mark it as changed. [`Turn::tell`] does that for every change of a replica,
//! and `invariant/waits.rs` checks that nothing is missed.

mod partitions;

use alloc::collections::BTreeMap;

use super::{Park, Turn};
use crate::error::ErrorCode;
use crate::ids::{ConnId, LogId, ReqId};
use crate::protocol::{Asked, Client, FetchReply};
use crate::wire::Str;
use crate::wire::generated::FetchRequest;
use partitions::{IdleIndex, Partitions, Rank};

pub(crate) use partitions::{CachedPartition, Coverage};

/// Partitions in all sessions together: whoever comes when there are more goes without a session.
const MOST: usize = 100_000;

/// The longest name that a topic may have. Who asks for others goes without a session: they would only take memory.
const LONGEST_NAME: usize = 249;

/// The longest rack that a Kafka client can send.
const LONGEST_RACK: usize = i16::MAX as usize;

/// The epoch of a request that opens a session.
const INITIAL: i32 = 0;

/// The epoch of a request that wants none, or closes the one that it names.
const FINAL: i32 = -1;

/// The first version of Fetch that has topic IDs instead of names.
const FIRST_WITH_IDS: i16 = 13;

/// The sessions of all connections.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct FetchSessions {
    sessions: BTreeMap<ConnId, FetchSession>,
    /// How many were opened: each has an id of its own.
    opened: i32,
    /// Partitions in all of them.
    watched: usize,
    idle: IdleIndex,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct FetchSession {
    id: i32,
    /// The epoch of its next request.
    next: i32,
    partitions: Partitions,
    view: SessionView,
    /// The latest request, until it is answered.
    current: Option<ReqId>,
}

/// The parts of a request on which the rows of all partitions depend.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct SessionView {
    pub(crate) client: Client,
    pub(crate) version: i16,
    pub(crate) isolation_level: i8,
    pub(crate) rack: Str,
    replica_id: i32,
}

impl Turn<'_> {
    /// Applies a client's request to its session, if it has or opens one.
    ///
    /// # Errors
    /// The error code, if there is no such session, or another request of it was expected.
    pub(crate) fn enter_fetch_session(
        &mut self,
        asked: &Asked,
        request: &mut FetchRequest,
    ) -> Result<(), ErrorCode> {
        if (request.session_id, request.session_epoch) == (0, FINAL) {
            return Ok(());
        }
        let (all, conn) = (&mut *self.fetch_sessions, asked.id.conn);
        if let Some(session) = all.sessions.get_mut(&conn)
            && session.current.is_some()
        {
            // An earlier request still waits. It continues on its own, with all the partitions that the session has now.
            session.mark_all(&mut all.idle, self.park);
            session.current = None;
        }
        // The session's partitions have names or IDs, and the other kind of request could neither find nor report them.
        // Kafka's Java consumer changes to names while one of its topics is deleted, and then back.
        if let Some(session) = all.sessions.get(&conn)
            && (session.id, session.next) == (request.session_id, request.session_epoch)
            && (session.view.version >= FIRST_WITH_IDS) != (asked.version >= FIRST_WITH_IDS)
        {
            return Err(ErrorCode::FetchSessionTopicIdError);
        }
        all.on_request(conn, request)?;
        if let Some(session) = all.sessions.get_mut(&conn) {
            let view = SessionView {
                client: Client {
                    id: Str::default(),
                    ..asked.client.clone()
                },
                version: asked.version,
                isolation_level: request.isolation_level,
                rack: request.rack_id.clone(),
                replica_id: request.replica_id,
            };
            if session.view != view {
                session.view = SessionView {
                    rack: view.rack.detach(),
                    ..view
                };
                session.partitions.mark_all(&mut all.idle);
            }
            session.current = Some(asked.id);
        }
        Ok(())
    }

    /// Marks a log's partition as changed in the sessions of all consumers. This wakes no fetch.
    pub(crate) fn notify_consumers(&mut self, log: LogId) {
        let FetchSessions { sessions, idle, .. } = &mut *self.fetch_sessions;
        while let Some(&entry @ (found, conn, rank)) = idle.range((log, ConnId(0), 0)..).next()
            && found == log
        {
            idle.remove(&entry);
            if let Some(session) = sessions.get_mut(&conn) {
                session.mark(idle, self.park, rank);
            }
        }
    }

    /// As [`Self::notify_consumers`], for all logs.
    pub(crate) fn notify_all_consumers(&mut self) {
        self.notify_consumers_with(|_| true);
    }

    /// As [`Self::notify_all_consumers`], for those that have named their rack (KIP-392).
    pub(crate) fn notify_rack_consumers(&mut self) {
        self.notify_consumers_with(|view| !view.rack.is_empty());
    }

    fn notify_consumers_with(&mut self, is_concerned: fn(&SessionView) -> bool) {
        let FetchSessions { sessions, idle, .. } = &mut *self.fetch_sessions;
        for session in sessions.values_mut().filter(|one| is_concerned(&one.view)) {
            session.mark_all(idle, self.park);
        }
    }
}

impl FetchSessions {
    /// Opens, continues or closes a session. An incremental request is left without partitions, because [`Self::changed`] has them.
    ///
    /// # Errors
    /// If there is no such session, or another request of it was expected.
    fn on_request(&mut self, conn: ConnId, request: &mut FetchRequest) -> Result<(), ErrorCode> {
        let (id, epoch) = (request.session_id, request.session_epoch);
        if epoch == FINAL || epoch == INITIAL {
            if id != 0 || epoch == INITIAL {
                self.close(conn);
            }
            if epoch == INITIAL && has_short_names(request) {
                self.open(conn, request);
            }
            return Ok(());
        }
        let session = self.sessions.get_mut(&conn).filter(|one| one.id == id);
        let session = session.ok_or(ErrorCode::FetchSessionIdNotFound)?;
        if session.next != epoch {
            return Err(ErrorCode::InvalidFetchSessionEpoch);
        }
        session.next = if epoch == i32::MAX { 1 } else { epoch + 1 };
        let before = session.partitions.len();
        let is_modest = has_short_names(request);
        session.partitions.on_request(&mut self.idle, request);
        self.watched = self.watched + session.partitions.len() - before;
        request.topics.clear();
        if self.watched > MOST || !is_modest {
            // The answer is for all that it fetches, and its next request is told that the session is gone.
            session.partitions.mark_all(&mut self.idle);
            for one in session.partitions.changed() {
                one.add_to(&mut request.topics);
            }
            self.close(conn);
        }
        Ok(())
    }

    fn open(&mut self, conn: ConnId, request: &mut FetchRequest) {
        let mut session = FetchSession {
            id: 0,
            next: 1,
            partitions: Partitions::new(conn),
            view: SessionView::default(),
            current: None,
        };
        session.partitions.on_request(&mut self.idle, request);
        let len = session.partitions.len();
        if self.watched + len > MOST || len == 0 {
            return;
        }
        self.opened = if self.opened == i32::MAX {
            1
        } else {
            self.opened + 1
        };
        session.id = self.opened;
        request.session_id = session.id;
        self.watched += len;
        self.sessions.insert(conn, session);
    }

    /// The connection is gone, or its session.
    pub(crate) fn close(&mut self, conn: ConnId) {
        if let Some(mut session) = self.sessions.remove(&conn) {
            // That takes them out of the index.
            session.partitions.mark_all(&mut self.idle);
            self.watched -= session.partitions.len();
        }
    }

    /// Handles a response whose records were not sent.
    pub(crate) fn on_throttled(&mut self, conn: ConnId) {
        if let Some(session) = self.sessions.get_mut(&conn) {
            session.partitions.on_throttled();
        }
    }

    fn of(&self, id: ReqId) -> Option<&Partitions> {
        let session = self.sessions.get(&id.conn)?;
        (session.current == Some(id)).then_some(&session.partitions)
    }

    /// Returns the partitions that an incremental fetch must look at, in order, or `None` if the request itself names them.
    pub(crate) fn changed(
        &self,
        id: ReqId,
        epoch: i32,
    ) -> Option<impl Iterator<Item = &CachedPartition>> {
        Some(self.of(id).filter(|_| epoch != INITIAL)?.changed())
    }

    /// Returns the sum of `partition_max_bytes` in a request's session, if it has one with partitions.
    pub(crate) fn capacity(&self, id: ReqId) -> Option<i32> {
        Some(self.of(id).filter(|all| all.len() > 0)?.capacity())
    }

    /// Returns the idle partitions of all sessions.
    pub(crate) fn idle(&self) -> impl Iterator<Item = (&SessionView, LogId, &CachedPartition)> {
        self.sessions.values().flat_map(|session| {
            (session.partitions.idle()).map(|(log, one)| (&session.view, log, one))
        })
    }

    /// Removes the rows that the client knows from a response.
    pub(super) fn on_reply(&mut self, id: ReqId, reply: &mut FetchReply, mut coverage: Coverage) {
        let session = self.sessions.get_mut(&id.conn);
        let Some(session) = session.filter(|one| one.id == reply.response.session_id) else {
            // There is none, or it was closed by a later request.
            reply.response.session_id = 0;
            return;
        };
        if session.current.take_if(|current| *current == id).is_none() {
            // A later request may have changed the fetch offsets.
            coverage.caught_up.clear();
        }
        (session.partitions).on_response(&mut self.idle, &mut reply.response, &coverage);
    }
}

impl FetchSession {
    /// Marks a partition as changed. A fetch that waits watches its log from now on.
    fn mark(&mut self, index: &mut IdleIndex, park: &mut Park, rank: Rank) {
        if let Some((log, one)) = self.partitions.mark(index, rank)
            && let Some(id) = self.current
        {
            park.extend_fetch(id, log, |request| one.add_to(&mut request.topics));
        }
    }

    fn mark_all(&mut self, index: &mut IdleIndex, park: &mut Park) {
        while let Some(rank) = self.partitions.first_idle() {
            self.mark(index, park, rank);
        }
    }
}

/// Returns true if the names in a request are short enough for a session to keep.
fn has_short_names(request: &FetchRequest) -> bool {
    let mut topics = request.topics.iter();
    request.rack_id.len() <= LONGEST_RACK && topics.all(|topic| topic.topic.len() <= LONGEST_NAME)
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;
    use crate::wire::generated::fetch_request::{FetchPartition, FetchTopic};

    /// A request for so many partitions.
    fn request(partitions: usize, session_id: i32, session_epoch: i32) -> FetchRequest {
        let partition = |partition| FetchPartition {
            partition,
            ..FetchPartition::default()
        };
        FetchRequest {
            session_id,
            session_epoch,
            topics: Vec::from([FetchTopic {
                partitions: (0..partitions as i32).map(partition).collect(),
                ..FetchTopic::default()
            }]),
            ..FetchRequest::default()
        }
    }

    /// The session that a connection opens for so many partitions.
    fn open(sessions: &mut FetchSessions, conn: u64, partitions: usize) -> i32 {
        let request = &mut request(partitions, 0, INITIAL);
        assert_eq!(sessions.on_request(ConnId(conn), request), Ok(()));
        request.session_id
    }

    #[test]
    fn who_comes_when_there_are_enough_goes_without_a_session() {
        let mut sessions = FetchSessions::default();
        // Who opens another gives up the one before.
        assert_eq!(open(&mut sessions, 1, MOST), 1);
        assert_eq!(open(&mut sessions, 1, MOST - 1), 2);
        assert_eq!(open(&mut sessions, 2, 2), 0);
        assert_eq!(open(&mut sessions, 2, 1), 3);
        // Nor may one grow beyond that.
        let more = &mut request(2, 3, 1);
        assert_eq!(sessions.on_request(ConnId(2), more), Ok(()));
        let gone = sessions.on_request(ConnId(2), &mut request(1, 3, 2));
        assert_eq!(gone, Err(ErrorCode::FetchSessionIdNotFound));
        sessions.close(ConnId(1));
        assert_eq!(open(&mut sessions, 2, MOST), 4);
    }

    #[test]
    fn numbers_begin_anew_after_the_last() {
        let mut sessions = FetchSessions {
            opened: i32::MAX - 1,
            ..FetchSessions::default()
        };
        assert_eq!(open(&mut sessions, 1, 1), i32::MAX);
        assert_eq!(open(&mut sessions, 2, 1), 1);
        let session = sessions.sessions.get_mut(&ConnId(2));
        session.expect("it was opened").next = i32::MAX;
        for epoch in [i32::MAX, 1] {
            let next = &mut request(1, 1, epoch);
            assert_eq!(sessions.on_request(ConnId(2), next), Ok(()));
        }
    }
}
