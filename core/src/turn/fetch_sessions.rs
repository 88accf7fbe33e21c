//! Fetch sessions (KIP-227): a client that fetches from many partitions names them once, then only what changes, and is told only of
//! those where something has. A session lasts as long as its connection, and there is one for each: what a client has opened cannot
//! outlive it, and one that comes back by another connection opens another.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::error::ErrorCode;
use crate::ids::{ConnId, Offset};
use crate::mutant;
use crate::protocol::FetchReply;
use crate::wire::live::FetchRequest;
use crate::wire::live::fetch_request::{FetchPartition, FetchTopic};
use crate::wire::live::fetch_response::PartitionData;
use crate::wire::{Records, Str, Uuid};

/// Partitions in all sessions together: whoever comes when there are more goes without a session.
const MOST: usize = 100_000;

/// The longest name that a topic may have. Who asks for others goes without a session: they would only take memory.
const LONGEST_NAME: usize = 249;

/// The epoch of a request that opens a session.
const INITIAL: i32 = 0;

/// The epoch of a request that wants none, or closes the one that it names.
const FINAL: i32 = -1;

/// The sessions of all connections.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct FetchSessions {
    sessions: BTreeMap<ConnId, FetchSession>,
    /// How many were opened: each has an id of its own.
    opened: i32,
    /// Partitions in all of them.
    watched: usize,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct FetchSession {
    id: i32,
    /// The epoch of its next request.
    next: i32,
    /// What is fetched, those that were read last behind the others, so that none starves where answers are full.
    watched: Vec<CachedPartition>,
}

/// A partition, as requests name it.
type CacheKey = (Str, Uuid, i32);

/// A partition of a session.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct CachedPartition {
    place: CacheKey,
    /// What was asked last.
    asked: FetchPartition,
    /// High watermark, last stable offset and log start, as the client knows them; `None`: it knows nothing.
    told: Option<[Offset; 3]>,
}

impl FetchSessions {
    /// Takes in what a client's request says of its session. The request then names all that is fetched, and the session which the answer is part
    /// of, if there is one: see [`Self::on_reply`].
    ///
    /// # Errors
    /// If there is no such session, or another request of it was expected.
    pub(crate) fn on_request(
        &mut self,
        conn: ConnId,
        request: &mut FetchRequest,
    ) -> Result<(), ErrorCode> {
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
        let before = session.watched.len();
        let is_modest = has_short_names(request);
        session.change(request);
        self.watched = self.watched + session.watched.len() - before;
        session.name_all(request);
        if self.watched > MOST || !is_modest {
            // The answer is for all that it fetches, and its next request is told that the session is gone.
            self.close(conn);
        }
        Ok(())
    }

    fn open(&mut self, conn: ConnId, request: &mut FetchRequest) {
        let mut session = FetchSession {
            id: 0,
            next: 1,
            watched: Vec::new(),
        };
        session.change(request);
        if self.watched + session.watched.len() > MOST || session.watched.is_empty() {
            return;
        }
        self.opened = if self.opened == i32::MAX {
            1
        } else {
            self.opened + 1
        };
        session.id = self.opened;
        request.session_id = session.id;
        self.watched += session.watched.len();
        self.sessions.insert(conn, session);
    }

    /// The connection is gone, or its session.
    pub(crate) fn close(&mut self, conn: ConnId) {
        if let Some(session) = self.sessions.remove(&conn) {
            self.watched -= session.watched.len();
        }
    }

    /// Leaves out of an answer what the client knows.
    pub(crate) fn on_reply(&mut self, conn: ConnId, reply: &mut FetchReply) {
        let id = reply.response.session_id;
        let session = self.sessions.get_mut(&conn).filter(|one| one.id == id);
        let Some(session) = session else {
            // There is none, or it was closed by a later request.
            reply.response.session_id = 0;
            return;
        };
        let mut watched = session.watched.iter_mut().enumerate();
        let mut first_served = None;
        for topic in &mut reply.response.responses {
            let (name, id) = (&topic.topic, topic.topic_id);
            topic.partitions.retain(|row| {
                let is = |(_, one): &(usize, &mut CachedPartition)| {
                    one.place.2 == row.partition_index && one.place.0 == *name && one.place.1 == id
                };
                // They are in one order, unless a later request has changed something.
                watched.find(is).is_none_or(|(at, watched)| {
                    first_served = first_served.or_else(|| brings_records(row).then_some(at));
                    watched.has_news(row)
                })
            });
        }
        // The first partition with records is always served. It goes last, so that it starves no other
        // even if the client does not advance in it.
        mutant!(SameFirst => first_served = None);
        if let Some(at) = first_served {
            session.watched[at..].rotate_left(1);
        }
        reply
            .response
            .responses
            .retain(|topic| !topic.partitions.is_empty());
    }
}

impl FetchSession {
    /// Partitions are added, asked for in another way, or forgotten.
    fn change(&mut self, request: &FetchRequest) {
        let places = self.watched.iter().enumerate();
        let places: BTreeMap<CacheKey, usize> = places
            .map(|(at, watched)| (watched.place.clone(), at))
            .collect();
        let mut read = BTreeSet::new();
        for topic in &request.topics {
            // One copy for all of its partitions.
            let name = topic.topic.detach();
            for asked in &topic.partitions {
                let place = (name.clone(), topic.topic_id, asked.partition);
                match places.get(&place) {
                    Some(&at) => {
                        let before = core::mem::replace(&mut self.watched[at].asked, asked.clone());
                        if before.fetch_offset != asked.fetch_offset {
                            read.insert(place);
                        }
                    }
                    None => self.watched.push(CachedPartition {
                        place,
                        asked: asked.clone(),
                        told: None,
                    }),
                }
            }
        }
        let rotates = !read.is_empty();
        mutant!(SameFirst => rotates = false);
        if rotates {
            self.watched.sort_by_key(|one| read.contains(&one.place));
        }
        let forgotten = request.forgotten_topics_data.iter().flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.map(|&number| (topic.topic.clone(), topic.topic_id, number))
        });
        let forgotten: BTreeSet<CacheKey> = forgotten.collect();
        let forgets = !forgotten.is_empty();
        mutant!(SessionForgetsNothing => forgets = false);
        if forgets {
            self.watched.retain(|one| !forgotten.contains(&one.place));
        }
    }

    /// Has the request name all that the session fetches.
    fn name_all(&self, request: &mut FetchRequest) {
        request.topics.clear();
        for CachedPartition { place, asked, .. } in &self.watched {
            let (name, id, _) = place;
            match request.topics.last_mut() {
                Some(last) if last.topic == *name && last.topic_id == *id => {
                    last.partitions.push(asked.clone());
                }
                _ => request.topics.push(FetchTopic {
                    topic: name.clone(),
                    topic_id: *id,
                    partitions: Vec::from([asked.clone()]),
                    ..FetchTopic::default()
                }),
            }
        }
    }
}

impl CachedPartition {
    /// True if the client does not know what the row says. From now on it does.
    fn has_news(&mut self, row: &PartitionData) -> bool {
        let marks = [
            row.high_watermark,
            row.last_stable_offset,
            row.log_start_offset,
        ];
        let says_more = row.error_code != 0
            || row.diverging_epoch.epoch >= 0
            || row.preferred_read_replica >= 0;
        if says_more {
            // Whatever comes after an error is news.
            self.told = None;
            return true;
        }
        let known = self.told.replace(marks) == Some(marks);
        !known || brings_records(row)
    }
}

/// True if the names in a request may be those of topics.
fn has_short_names(request: &FetchRequest) -> bool {
    let mut topics = request.topics.iter();
    topics.all(|topic| topic.topic.len() <= LONGEST_NAME)
}

/// True if there are records to read in a partition.
fn brings_records(row: &PartitionData) -> bool {
    match &row.records {
        Some(Records::Inline(bytes)) => !bytes.is_empty(),
        records => records.is_some(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
