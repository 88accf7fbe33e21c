//! Replies that wait, and how a wait ends: what was waited for is there, or does not come, or does not come in time.

mod marks;
mod park;
pub(crate) mod progress;
mod slots;
mod watched;

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use core::time::Duration;

use crate::effect::Effect;
use crate::error::ErrorCode;
use crate::ids::{LogId, Offset, ReqId};
use crate::mutant;
use crate::protocol::{Asked, Body, Reply, Request, Response};
use crate::time::TimerId;
use crate::turn::Turn;
use crate::wire::Str;

pub(crate) use park::{Mark, MarkKind, Park, Parked, Then, Until};
pub(crate) use slots::{Slot, Slots};
pub(crate) use watched::{Watch, Watched};

/// How long a request waits for a new partition's log. After that the partition gets a retriable error.
const NEW_LOG_WAIT_MS: i32 = 2_000;

impl Turn<'_> {
    /// Adds a pending operation that times out after `timeout`.
    pub(crate) fn park_for(&mut self, id: ReqId, parked: Parked, timeout: Duration) {
        self.park.put(id, parked);
        self.arm(TimerId::Park(id), timeout);
    }

    /// Removes a pending operation and its deadline.
    pub(crate) fn unpark(&mut self, id: ReqId) -> Option<Parked> {
        self.timers.disarm(&TimerId::Park(id));
        self.park.take(id)
    }

    /// Parks a reply until something is decided elsewhere, `wait_ms` at the longest.
    pub(crate) fn park_until(&mut self, id: ReqId, until: Until, wait_ms: i32, then: Then) {
        let wait = Duration::from_millis(wait_ms.max(1).unsigned_abs().into());
        self.park_for(id, Parked::Until { until, then }, wait);
    }

    /// What was waited for is there.
    pub(crate) fn go_on(&mut self, id: ReqId, then: Then) {
        self.timers.disarm(&TimerId::Park(id));
        match then {
            Then::Reply(response) => self.reply(id, response),
            Then::Again { request, .. } => self.request(id, *request),
        }
    }

    /// Who wants no answer is refused. Nothing but the end of its connection tells it, and it would take an answer for that to its next request.
    pub(crate) fn refuse_in_silence(&mut self, id: ReqId) {
        self.push(Effect::Reply(id, Reply::Nothing));
        mutant!(RefusedStaysConnected => return);
        self.push(Effect::Close(id.conn));
    }

    /// What was waited for will not come: a reply that was to be given says `code` instead.
    pub(crate) fn refuse(&mut self, id: ReqId, then: Then, code: ErrorCode) {
        self.timers.disarm(&TimerId::Park(id));
        match then {
            Then::Reply(mut response) => {
                response.refuse(code);
                self.reply(id, response);
            }
            Then::Again {
                request,
                otherwise: Some(response),
            } => {
                let expects_none =
                    matches!(&request.body, Body::Produce(produce) if produce.acks == 0);
                if expects_none {
                    self.refuse_in_silence(id);
                } else {
                    self.reply(id, response);
                }
            }
            Then::Again { request, .. } => self.request(id, *request),
        }
    }

    /// Whoever waits for `until` goes on.
    pub(crate) fn reached(&mut self, until: &Until) {
        for (id, then) in self.park.on_until(until) {
            self.go_on(id, then);
        }
    }

    /// Whoever waits for `until` is told `code`.
    pub(crate) fn missed(&mut self, until: &Until, code: ErrorCode) {
        for (id, then) in self.park.on_until(until) {
            self.refuse(id, then, code);
        }
    }

    /// Topics that somebody waits for will not be created.
    pub(crate) fn not_created(&mut self, names: &BTreeSet<Str>) {
        let concerned = |until: &Until| match until {
            Until::Topics { created, .. } => created.iter().any(|name| names.contains(name)),
            _ => false,
        };
        for until in self.park.topic_waits(concerned) {
            self.missed(&until, ErrorCode::RequestTimedOut);
        }
    }

    /// A log has opened or failed, or its coordinator has read it: requests that wait for it go on.
    pub(crate) fn settled(&mut self, log: LogId) {
        for (id, then) in self.park.on_opened(log) {
            self.go_on(id, then);
        }
        self.park.logs_open_slowly = false;
        self.reached(&Until::LogOpened(log));
    }

    /// Handles a request again once the log of a new partition is open, or after `NEW_LOG_WAIT_MS`.
    pub(crate) fn await_new_log(&mut self, asked: &Asked, log: LogId, body: Body) {
        let again = Then::again(asked.again(body), None);
        self.park_until(asked.id, Until::LogOpened(log), NEW_LOG_WAIT_MS, again);
    }

    /// A log's marks are here now: replies that wait for nothing more are given. Those that wait for followers alone from now
    /// on, for this broker has stored more than up to `before`, do so for their timeouts.
    pub(crate) fn release(&mut self, log: LogId, before: Offset, stored: Offset, hw: Offset) {
        // First, for what is committed as soon as it is stored may be the last of a produce that was to be stored.
        let begin = self.park.on_stored(log, before, stored);
        let mut done = self.park.release(log, MarkKind::Stored, stored);
        done.append(&mut self.park.release(log, MarkKind::Committed, hw));
        for (id, response) in done {
            self.timers.disarm(&TimerId::Park(id));
            self.reply(id, response);
        }
        for (id, wait) in begin {
            if self.park.peek(id).is_some() {
                self.arm(TimerId::Park(id), wait);
            }
        }
    }

    /// What lies below `low` is deleted on all in-sync replicas of a log.
    pub(crate) fn release_trimmed(&mut self, log: LogId, low: Offset) {
        for (id, response) in self.park.release(log, MarkKind::Deleted, low) {
            self.timers.disarm(&TimerId::Park(id));
            self.reply(id, response);
        }
    }

    /// Whoever waits for marks of `log` is told `code` for them.
    pub(crate) fn give_up_log(&mut self, log: LogId, code: ErrorCode) {
        for id in self.park.marked(log) {
            self.give_up_marks(id, Some(log), code);
        }
    }

    /// A reply will not get the marks that it waits for: answers `code` for those of `log` (of any, if none is
    /// named) that are still open, and for no other.
    pub(crate) fn give_up_marks(&mut self, id: ReqId, log: Option<LogId>, code: ErrorCode) {
        if let Some(wait) = self.park.give_up(id, log, code) {
            self.arm(TimerId::Park(id), wait);
        }
        if self.park.still_produces(id) {
            return;
        }
        let response = match self.unpark(id) {
            Some(Parked::Produce { response, .. }) => Response::Produce(response),
            Some(Parked::Marked {
                mut response,
                late,
                moved,
                ..
            }) => {
                let timed_out = code == ErrorCode::RequestTimedOut;
                response.refuse(if timed_out { late } else { moved });
                response
            }
            _ => return,
        };
        self.reply(id, response);
    }
}

impl Then {
    /// Handle `request` again; `otherwise` is the answer if what it lacks does not come.
    pub(crate) fn again(request: Request, otherwise: Option<Response>) -> Self {
        Self::Again {
            request: Box::new(request),
            otherwise,
        }
    }
}
