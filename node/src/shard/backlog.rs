//! The requests that wait for the main thread, and the order in which it serves them.
//!
//! Requests of one API and of about one size form a class. The class that has used the least time goes next, so a cheap request waits
//! for at most one request of each costly class. Within a class the connections take turns, and each keeps the order of its requests.
//! The memory budget of requests limits the backlog.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use highwater_core::api::{Body, Request};
use highwater_core::metadata::Image;
use highwater_core::{ConnId, ReqId};

use crate::network::Holds;
use crate::network::response::Asked;

/// The simulator's clock stands still while a request is handled.
const MIN_COST: Duration = Duration::from_micros(1);

/// A request that seems to take longer has probably met a pause of the process, for which its class must not wait.
const MAX_COST: Duration = Duration::from_millis(100);

/// The sizes within a class differ by up to this factor.
const SIZE_FACTOR: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Class {
    size: u32,
    api_key: i16,
    /// Its responses may be large, so it waits while the response budget is exhausted.
    needs_memory: bool,
}

impl Class {
    pub(super) fn of(asked: Asked, request: &Request, image: &Image) -> Self {
        Self {
            size: partitions(request, image).max(1).ilog(SIZE_FACTOR),
            api_key: asked.key,
            needs_memory: asked.may_tell_all(),
        }
    }
}

/// Estimates the partitions that a request touches, for the APIs that ordinary clients use with very different numbers.
fn partitions(request: &Request, image: &Image) -> usize {
    match &request.body {
        Body::Produce(body) => body.topics.iter().map(|one| one.partitions.len()).sum(),
        Body::Fetch(body) => body.topics.iter().map(|one| one.partitions.len()).sum(),
        Body::ListOffsets(body) => body.topics.iter().map(|one| one.partitions.len()).sum(),
        Body::OffsetCommit(body) => body.topics.iter().map(|one| one.partitions.len()).sum(),
        Body::Metadata(body) => match body.topics.as_deref() {
            Some([]) if request.version == 0 => usize::MAX,
            // Looking up a long list would itself delay the nodes' events.
            Some(topics) if topics.len() <= SIZE_FACTOR => {
                let known = topics
                    .iter()
                    .filter_map(|one| match image.topic_by_id(one.topic_id) {
                        Some((_, topic)) => Some(topic.partitions.len()),
                        None => Some(image.topics.get(one.name.as_ref()?)?.partitions.len()),
                    });
                known.sum()
            }
            Some(topics) => topics.len() * SIZE_FACTOR,
            None => usize::MAX,
        },
        _ => 0,
    }
}

#[derive(Debug)]
pub(super) struct Queued {
    pub(super) class: Class,
    pub(super) id: ReqId,
    pub(super) asked: Asked,
    pub(super) request: Request,
    pub(super) holds: Holds,
}

#[derive(Debug, Default)]
struct ConnectionQueue {
    /// Never empty.
    requests: VecDeque<Box<Queued>>,
    is_closed: bool,
}

#[derive(Debug, Default)]
struct ClassQueue {
    /// The connections whose next request is of this class, and some that have closed since.
    connections: VecDeque<ConnId>,
    used: Duration,
}

#[derive(Debug, Default)]
pub(super) struct Backlog {
    connections: BTreeMap<ConnId, ConnectionQueue>,
    classes: BTreeMap<Class, ClassQueue>,
    /// What the class that was served last had used. A class that has been idle continues from here, so that it saves up no time.
    min_used: Duration,
    /// The class of the request that is being handled, and when that began.
    current: Option<(Class, Duration)>,
}

impl Backlog {
    pub(super) fn is_empty(&self) -> bool {
        self.connections.is_empty()
    }

    /// Returns true if [`Self::pop`] may return a request.
    pub(super) fn is_ready(&self, has_memory: impl Fn() -> bool) -> bool {
        !self.is_empty() && self.next_class(&has_memory).is_some()
    }

    pub(super) fn push(&mut self, queued: Queued) {
        let (conn, class) = (queued.id.conn, queued.class);
        let requests = &mut self.connections.entry(conn).or_default().requests;
        requests.push_back(Box::new(queued));
        if requests.len() == 1 {
            self.schedule(conn, class);
        }
    }

    /// Returns true if the closed connection has requests that must still be handled, such as produces with `acks=0`. Those that wait for
    /// the response budget are dropped.
    pub(super) fn on_closed(&mut self, conn: ConnId) -> bool {
        let Some(queue) = self.connections.get_mut(&conn) else {
            return false;
        };
        queue.is_closed = true;
        let has_work = queue.requests.iter().any(|one| !one.class.needs_memory);
        if !has_work {
            self.connections.remove(&conn);
        }
        has_work
    }

    /// Returns the next request, and whether it is the last of a closed connection. Its class pays for the time until the next call, or
    /// until [`Self::charge`].
    pub(super) fn pop(
        &mut self,
        now: Duration,
        has_memory: impl Fn() -> bool,
    ) -> Option<(Box<Queued>, bool)> {
        self.charge(|| now);
        loop {
            let class = self.next_class(&has_memory)?;
            let waiting = self.classes.get_mut(&class)?;
            let conn = waiting.connections.pop_front()?;
            let Some(queue) = self.connections.get_mut(&conn) else {
                continue;
            };
            waiting.used = waiting.used.max(self.min_used);
            (self.min_used, self.current) = (waiting.used, Some((class, now)));
            let queued = queue.requests.pop_front()?;
            let is_last = queue.is_closed && queue.requests.is_empty();
            match queue.requests.front().map(|next| next.class) {
                Some(next) => self.schedule(conn, next),
                None => _ = self.connections.remove(&conn),
            }
            return Some((queued, is_last));
        }
    }

    /// Removes the matching requests of a class that are alone on their connections.
    pub(super) fn remove_if(
        &mut self,
        class: Class,
        matches: impl Fn(&Queued) -> bool,
    ) -> Vec<ReqId> {
        let mut removed = Vec::new();
        self.classes
            .entry(class)
            .or_default()
            .connections
            .retain(|conn| {
                let alone = (self.connections.get(conn))
                    .filter(|queue| queue.requests.len() == 1 && !queue.is_closed);
                let Some(queued) = alone
                    .map(|queue| &queue.requests[0])
                    .filter(|one| matches(one))
                else {
                    return true;
                };
                removed.push(queued.id);
                self.connections.remove(conn);
                false
            });
        removed
    }

    /// Ends the time of the request that was popped last.
    pub(super) fn charge(&mut self, now: impl FnOnce() -> Duration) {
        if let Some((class, start)) = self.current.take() {
            self.classes.entry(class).or_default().used +=
                now().saturating_sub(start).clamp(MIN_COST, MAX_COST);
        }
    }

    fn schedule(&mut self, conn: ConnId, class: Class) {
        self.classes
            .entry(class)
            .or_default()
            .connections
            .push_back(conn);
    }

    fn next_class(&self, has_memory: &impl Fn() -> bool) -> Option<Class> {
        let ready = (self.classes.iter()).filter(|(class, queue)| {
            !queue.connections.is_empty() && (!class.needs_memory || has_memory())
        });
        ready
            .min_by_key(|(_, queue)| queue.used)
            .map(|(class, _)| *class)
    }
}

#[cfg(test)]
pub(super) mod tests {
    use highwater_core::wire::generated::MetadataRequest;

    use super::*;

    fn push(backlog: &mut Backlog, id: (u64, u64), body: Body) {
        backlog.push(queued(id, body));
    }

    pub(in crate::shard) fn queued((conn, seq): (u64, u64), body: Body) -> Queued {
        let request = Request {
            version: 1,
            client: Default::default(),
            body,
        };
        let asked = Asked {
            key: request.key(),
            version: 1,
            correlation_id: 0,
            throttle_time_ms: 0,
        };
        let (class, id) = (
            Class::of(asked, &request, &Image::default()),
            ReqId {
                conn: ConnId(conn),
                seq,
            },
        );
        Queued {
            class,
            id,
            asked,
            request,
            holds: Holds::default(),
        }
    }

    pub(in crate::shard) fn metadata(is_for_all: bool) -> Body {
        Body::Metadata(MetadataRequest {
            topics: (!is_for_all).then(Vec::new),
            ..MetadataRequest::default()
        })
    }

    #[test]
    fn classes_share_the_time_and_an_idle_one_saves_none_up() {
        let (mut backlog, mut now) = (Backlog::default(), Duration::ZERO);
        let mut serve = |backlog: &mut Backlog| {
            let is_large = backlog.pop(now, || true).unwrap().0.id.conn.0 < 100;
            now += Duration::from_millis(if is_large { 3 } else { 1 });
            if is_large { 'L' } else { 's' }
        };
        (0..100).for_each(|conn| push(&mut backlog, (conn, 0), metadata(true)));
        (0..50).for_each(|_| _ = serve(&mut backlog));
        (100..200).for_each(|conn| push(&mut backlog, (conn, 0), metadata(false)));
        assert_eq!(
            String::from_iter((0..13).map(|_| serve(&mut backlog))),
            "ssssLsssLsssL"
        );
    }

    #[test]
    fn connections_take_turns_and_close_after_their_requests_also_without_memory() {
        let mut backlog = Backlog::default();
        push(&mut backlog, (0, 0), metadata(true));
        for id in [(1, 0), (1, 1), (1, 2), (2, 0)] {
            push(&mut backlog, id, Body::Heartbeat(Default::default()));
        }
        assert!(backlog.on_closed(ConnId(1)));
        let served = std::iter::from_fn(|| backlog.pop(Duration::ZERO, || false));
        assert_eq!(
            Vec::from_iter(served.map(|(one, is_last)| (one.id.conn.0, one.id.seq, is_last))),
            [(1, 0, false), (2, 0, false), (1, 1, false), (1, 2, true)]
        );
        assert!(backlog.is_ready(|| true) && !backlog.is_ready(|| false));
        assert!(!backlog.on_closed(ConnId(0)) && backlog.is_empty());
    }
}
