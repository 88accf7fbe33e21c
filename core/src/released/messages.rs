//! Requests, replies and answers around the bodies in [`super::table`].

use bytes::Bytes;

use super::TooNew;
use super::table::{Body, Response};
use crate::live;
use crate::protocol::fetch::FetchReply;
use crate::protocol::{Client, Fetched};
use crate::wire::{WireError, Writer};

/// A request, decoded.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Request {
    /// Version of the API that it came in, and that its reply goes out in.
    pub version: i16,
    /// Who asks.
    pub client: Client,
    /// The request.
    pub body: Body,
}

/// What answers a request.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Reply {
    /// A response.
    Body(Response),
    /// A response with record bytes that the connection reads from the logs.
    Fetch(FetchReply),
    /// Nothing is sent (a produce with acks=0), but the request is done with.
    Nothing,
    /// As `Fetch`, for a share group.
    ShareFetch(FetchReply<crate::wire::generated::ShareFetchResponse>),
}

/// What answers a call.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Answer {
    /// A response.
    Body(Response),
    /// The answer to a fetch, its batches checked.
    Fetch(Fetched),
}

impl Request {
    /// The key of its API.
    pub fn key(&self) -> i16 {
        self.body.key()
    }

    /// Encodes the body of a call.
    ///
    /// # Errors
    /// If brokers do not call this API, or a field cannot be expressed in the request's version.
    pub fn encode(&self, w: &mut Writer) -> Result<(), WireError> {
        live::Request::from(self.clone()).encode(w)
    }
}

impl Answer {
    /// Decodes the answer to a call of this API in this version. `frame` begins after the response header.
    ///
    /// # Errors
    /// If brokers do not call this API, or the bytes are malformed.
    pub fn decode(key: i16, version: i16, frame: Bytes) -> Result<Self, WireError> {
        let answer = live::Answer::decode(key, version, frame)?;
        answer.try_into().map_err(|TooNew| WireError::Version {
            message: "answer",
            version,
        })
    }
}

impl From<Request> for live::Request {
    fn from(
        Request {
            version,
            client,
            body,
        }: Request,
    ) -> Self {
        Self {
            version,
            client,
            body: body.into(),
        }
    }
}

impl TryFrom<live::Request> for Request {
    type Error = TooNew;

    fn try_from(request: live::Request) -> Result<Self, TooNew> {
        Ok(Self {
            version: request.version,
            client: request.client,
            body: request.body.try_into()?,
        })
    }
}

impl From<Answer> for live::Answer {
    fn from(answer: Answer) -> Self {
        match answer {
            Answer::Body(response) => Self::Body(response.into()),
            Answer::Fetch(fetched) => Self::Fetch(fetched),
        }
    }
}

impl TryFrom<live::Answer> for Answer {
    type Error = TooNew;

    fn try_from(answer: live::Answer) -> Result<Self, TooNew> {
        match answer {
            live::Answer::Body(response) => response.try_into().map(Self::Body),
            live::Answer::Fetch(fetched) => Ok(Self::Fetch(fetched)),
            _ => Err(TooNew),
        }
    }
}

pub(super) fn convert_fetch<R: Into<S>, S>(reply: FetchReply<R>) -> FetchReply<S> {
    FetchReply {
        response: reply.response.into(),
        plans: reply.plans,
        max_bytes: reply.max_bytes,
    }
}

impl From<Reply> for live::Reply {
    fn from(reply: Reply) -> Self {
        match reply {
            Reply::Body(response) => Self::Body(response.into()),
            Reply::Fetch(reply) => Self::Fetch(convert_fetch(reply)),
            Reply::ShareFetch(reply) => Self::ShareFetch(convert_fetch(reply)),
            Reply::Nothing => Self::Nothing,
        }
    }
}

impl TryFrom<live::Reply> for Reply {
    type Error = TooNew;

    fn try_from(reply: live::Reply) -> Result<Self, TooNew> {
        match reply {
            live::Reply::Body(response) => response.try_into().map(Self::Body),
            live::Reply::Fetch(reply) => Ok(Self::Fetch(convert_fetch(reply))),
            live::Reply::ShareFetch(reply) => Ok(Self::ShareFetch(convert_fetch(reply))),
            live::Reply::Nothing => Ok(Self::Nothing),
            _ => Err(TooNew),
        }
    }
}

/// Implements `RecordsResponse` for a frozen response, once that is no longer the live type.
macro_rules! frozen_records_response {
    ($name:ident) => {
        crate::wire::if_changed!($name {
            impl crate::protocol::RecordsResponse for crate::wire::generated::$name {
                fn rows(&mut self) -> impl Iterator<Item = (&mut i16, &mut Option<crate::wire::Records>)> {
                    let rows = self.responses.iter_mut().flat_map(|topic| &mut topic.partitions);
                    rows.map(|row| (&mut row.error_code, &mut row.records))
                }

                fn throttle_time_ms(&mut self) -> &mut i32 {
                    &mut self.throttle_time_ms
                }

                fn finish(&mut self, version: i16) {
                    let mut live = crate::wire::live::$name::from(core::mem::take(self));
                    live.finish(version);
                    *self = live.into();
                }
            }
        });
    };
}

frozen_records_response!(FetchResponse);
frozen_records_response!(ShareFetchResponse);

crate::wire::if_changed!(FetchResponse {
    impl FetchReply {
        /// Lists aborted transactions that only files knew, by the numbers of the plans that led there.
        pub fn list(&mut self, found: &alloc::collections::BTreeMap<usize, alloc::vec::Vec<crate::log::Aborted>>) {
            let mut live: live::FetchReply = convert_fetch(self.clone());
            live.list(found);
            *self = convert_fetch(live);
        }
    }
});
