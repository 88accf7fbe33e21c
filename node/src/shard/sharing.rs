//! Answers all queued requests for the metadata of all topics with one response.
//!
//! The response is built after they have arrived, so it is as fresh as their own would be, and nothing is ever invalidated.

use std::sync::Arc;

use bytes::Bytes;
use highwater_core::ReqId;
use highwater_core::api::{Body, Request};

use super::Shard;
use super::backlog::{Class, Queued};
use crate::network::response::Answer;
use crate::network::response_budget::Held;

/// A request whose response also answers equal ones.
#[derive(Debug)]
pub(super) struct Shareable {
    pub(super) id: ReqId,
    class: Class,
    request: Request,
    throttle_time_ms: i32,
}

impl Shareable {
    pub(super) fn of(queued: &Queued) -> Option<Self> {
        let Body::Metadata(body) = &queued.request.body else {
            return None;
        };
        let is_for_all = (body.topics.as_ref())
            .is_none_or(|topics| topics.is_empty() && queued.request.version == 0);
        is_for_all.then(|| Self {
            id: queued.id,
            class: queued.class,
            request: queued.request.clone(),
            throttle_time_ms: queued.asked.throttle_time_ms,
        })
    }

    fn answers(&self, queued: &Queued, has_acls: bool) -> bool {
        let (own, other) = (&self.request, &queued.request);
        (own.version, &own.body, self.throttle_time_ms)
            == (other.version, &other.body, queued.asked.throttle_time_ms)
            && (own.client.origin, own.client.listener)
                == (other.client.origin, other.client.listener)
            && (!has_acls
                || (&own.client.identity, &own.client.host)
                    == (&other.client.identity, &other.client.host))
    }
}

impl Shard {
    /// Sends an encoded response to its own request, and to the equal ones in the backlog.
    pub(super) fn share(&mut self, first: &Shareable, response: (Bytes, Held), errors: &[i16]) {
        let has_acls = self.own.settings.config.authorizer.is_some();
        let response = Arc::new(response);
        self.answer(first.id, Answer::Shared(Arc::clone(&response)));
        for id in self
            .backlog
            .remove_if(first.class, |one| first.answers(one, has_acls))
        {
            self.counts.on_errors(first.request.key(), errors);
            self.answer(id, Answer::Shared(Arc::clone(&response)));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::backlog::tests::{metadata, queued};
    use super::*;

    #[test]
    fn a_response_is_shared_only_with_clients_that_would_get_the_same() {
        assert!(Shareable::of(&queued((0, 0), metadata(false))).is_none());
        let first = Shareable::of(&queued((0, 0), metadata(true))).unwrap();
        let answers = |change: fn(&mut Request)| {
            let mut other = queued((1, 0), metadata(true));
            change(&mut other.request);
            [false, true].map(|has_acls| first.answers(&other, has_acls))
        };
        assert_eq!(
            answers(|other| other.client.id = "other".into()),
            [true, true]
        );
        assert_eq!(
            answers(|other| other.client.host = "/other".into()),
            [true, false]
        );
        assert_eq!(
            answers(|other| other.client.identity.principal = "User:other".into()),
            [true, false]
        );
        assert_eq!(answers(|other| other.client.listener = 1), [false, false]);
        assert_eq!(answers(|other| other.version = 2), [false, false]);
    }
}
