//! Passes the requests of connections to the core, and its responses back.

use std::collections::BTreeMap;

use highwater_core::api::{FetchReply, Origin, RecordsResponse, Request};
use highwater_core::security::QuotaKind;
use highwater_core::{Event as CoreEvent, Lost, ReqId};

use super::Shard;
use super::backlog::{Class, Queued};
use crate::io::{buggify, clock};
use crate::network::fetch_files::Files;
use crate::network::response::{Answer, Asked};
use crate::network::{AnswerSender, Event, Holds};

/// A connection, as the shard knows it.
#[derive(Debug)]
pub(super) struct Connection {
    origin: Origin,
    answers: AnswerSender,
    /// Requests whose answers may be large, by their numbers: they are encoded here, so that it is known what they take.
    asked: BTreeMap<u64, Asked>,
}

impl Shard {
    pub(super) fn on_network(&mut self, event: Event) {
        match event {
            Event::Connected(conn, origin, answers) => {
                let connection = Connection {
                    origin,
                    answers,
                    asked: BTreeMap::new(),
                };
                self.connections.insert(conn, connection);
            }
            Event::Request(id, asked, request, holds) => self.on_request(id, asked, request, holds),
            Event::Closed(conn) => {
                self.connections.remove(&conn);
                if !self.backlog.on_closed(conn) {
                    self.handle(CoreEvent::Lost(Lost::Connection(conn)));
                }
            }
            Event::FetchThrottled(conn) => self.handle(CoreEvent::FetchThrottled(conn)),
            Event::Unreadable(unreadable) => self.on_storage(unreadable.event()),
        }
    }

    /// Handles a request at once, or adds it to the backlog.
    fn on_request(&mut self, id: ReqId, asked: Asked, request: Request, holds: Holds) {
        let may_be_large = asked.may_tell_all();
        if request.client.origin == Origin::Client || may_be_large {
            if !self.backlog.is_empty()
                || !self.budget.has_client_time(clock::mono())
                || may_be_large && !self.unsent.has_room()
            {
                let class = Class::of(asked, &request, self.node.image());
                self.budget.queued += 1;
                return self.backlog.push(Queued {
                    class,
                    id,
                    asked,
                    request,
                    holds,
                });
            }
            self.budget.on_client_request(may_be_large);
        }
        self.storage.hold_until_written(holds.unwritten);
        self.ask(id, asked, request);
    }

    pub(super) fn ask(&mut self, id: ReqId, asked: Asked, request: Request) {
        if asked.may_tell_all()
            && let Some(connection) = self.connections.get_mut(&id.conn)
        {
            connection.asked.insert(id.seq, asked);
        }
        let timed = self
            .policy
            .quota(QuotaKind::Request, &request.client)
            .map(|quota| (quota, clock::mono()));
        self.handle(CoreEvent::Request(id, request));
        // The client's next response reports the throttle.
        if let Some((quota, start)) = timed {
            self.policy.charge_time(&quota, start);
        }
    }

    pub(super) fn answer(&mut self, id: ReqId, mut answer: Answer) {
        if buggify("closed-before-response") {
            self.connections.remove(&id.conn);
        }
        // A connection that is gone wants no answer.
        let Some(connection) = self.connections.get_mut(&id.conn) else {
            return;
        };
        if let Some(asked) = connection.asked.remove(&id.seq)
            && let Answer::Body(response) = &mut answer
        {
            match asked.encode(response) {
                Ok((bytes, errors)) => {
                    self.counts.on_errors(asked.key, &errors);
                    let held = self.unsent.hold(bytes.len());
                    if let Some(shareable) = self.budget.shareable.take_if(|one| one.id == id) {
                        return self.share(&shareable, (bytes, held), &errors);
                    }
                    answer = Answer::Ready(bytes, held);
                }
                Err(error) => {
                    tracing::error!(event = "response_encoding_failed", %error, "failed to encode a response; closing connection");
                    self.connections.remove(&id.conn);
                    return;
                }
            }
        }
        let _ = connection
            .answers
            .unbounded_send((id.seq, Box::new(answer)));
    }

    pub(super) fn answer_fetch<R: RecordsResponse>(
        &mut self,
        id: ReqId,
        mut reply: FetchReply<R>,
        answer: fn(FetchReply<R>, Files) -> Answer,
    ) {
        let Some(origin) = self.connections.get(&id.conn).map(|conn| conn.origin) else {
            return;
        };
        match Files::pin(&self.storage, &mut reply, origin, &self.unsent) {
            Some(mut files) => {
                let lookups = reply.plans.iter().enumerate().filter_map(|(at, plan)| {
                    Some((at, self.storage.lookup_for_fetch(plan, &self.node)?))
                });
                files.lookups.extend(lookups);
                self.answer(id, answer(reply, files));
            }
            None => drop(self.connections.remove(&id.conn)),
        }
    }
}
