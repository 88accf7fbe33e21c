//! One broker's API: a connection, opened when it is first needed, on which calls are answered in order.

use std::collections::VecDeque;
use std::io;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use bytes::Bytes;
use highwater_core::api::Request;
use highwater_core::wire::generated::{ForwardedRequest, RequestHeader, ResponseHeader};
use highwater_core::wire::{Message, Reader, Request as _, Str, WireError, Writer, frame};
use highwater_core::{Answer, CallId, Peer, mutant};
use tokio::sync::{Notify, mpsc};

use super::Event;
use super::dial::Dial;
use super::login::Connection;
use crate::io::clock;
use crate::runtime::Sender;
use crate::transport;
use crate::transport::framing::{Frames, invalid};

/// A call on its way.
#[derive(Debug)]
pub(super) struct Call {
    pub(super) peer: Peer,
    pub(super) id: CallId,
    /// By the monotonic clock: lost if it is not answered by then.
    pub(super) deadline: Duration,
    pub(super) request: Request,
}

/// A call that was sent.
#[derive(Clone, Copy, Debug)]
struct Sent {
    peer: Peer,
    id: CallId,
    deadline: Duration,
    key: i16,
    version: i16,
    correlation_id: i32,
}

/// Calls that were sent and are not answered, in order.
#[derive(Debug, Default)]
struct Unanswered {
    calls: Mutex<VecDeque<Sent>>,
    /// Told when there is a call.
    more: Notify,
    /// Told when a call is answered.
    fewer: Notify,
}

impl Unanswered {
    fn calls(&self) -> MutexGuard<'_, VecDeque<Sent>> {
        self.calls.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn push(&self, sent: Sent) {
        self.calls().push_back(sent);
        self.more.notify_one();
    }

    /// None of them is overdue before `until`.
    fn extend(&self, until: Duration) {
        for sent in self.calls().iter_mut() {
            sent.deadline = sent.deadline.max(until);
        }
    }

    /// Resolves when a call has waited for too long.
    async fn overdue(&self) -> io::Error {
        loop {
            let next = self.calls().iter().map(|sent| sent.deadline).min();
            match next {
                None => self.more.notified().await,
                Some(deadline) if clock::mono() < deadline => clock::sleep_until(deadline).await,
                Some(_) => {
                    return io::Error::new(
                        io::ErrorKind::TimedOut,
                        "a request to another broker timed out",
                    );
                }
            }
        }
    }
}

/// Carries the calls of one API to one broker.
#[derive(Debug)]
pub(super) struct Line {
    dial: Dial,
    client_id: Str,
    max_answer_bytes: u32,
    /// The longest that an answer may stand still once it has begun to arrive.
    limit: Duration,
    events: Sender<Event>,
}

impl Line {
    pub(super) fn new(
        dial: Dial,
        client_id: Str,
        max_answer_bytes: u32,
        limit: Duration,
        events: Sender<Event>,
    ) -> Self {
        Self {
            dial,
            client_id,
            max_answer_bytes,
            limit,
            events,
        }
    }

    /// Runs until nobody calls any more.
    pub(super) async fn run(mut self, mut calls: mpsc::Receiver<Call>) {
        while let Some(call) = calls.recv().await {
            // A call that meets a rest waits for its end and is then tried: were it lost at once, it would be made again
            // only when its caller has rested too, and a broker that is back would be reached later.
            self.dial.rest().await;
            match self.dial.connect().await {
                Ok(connection) => self.serve(connection, call, &mut calls).await,
                Err(error) => {
                    tracing::debug!(event = "peer_connect_failed", %error, "cannot connect to another broker");
                    self.lose(call.peer, call.id);
                    while let Ok(call) = calls.try_recv() {
                        self.lose(call.peer, call.id);
                    }
                }
            }
        }
    }

    /// Uses a connection until it breaks. What was sent and not answered is lost then; what waits is for the next.
    async fn serve(
        &mut self,
        mut connection: Connection,
        first: Call,
        calls: &mut mpsc::Receiver<Call>,
    ) {
        let unanswered = Unanswered::default();
        connection.frames.set_max_bytes(self.max_answer_bytes);
        let (mut next, mut answered) = (Some(first), false);
        let error = loop {
            let error = tokio::select! {
                biased;
                // First, so that the first call is among the unanswered whatever happens.
                sent = self.send(&mut connection.writer, connection.renew_at, &mut next, calls, &unanswered) => sent.err(),
                error = self.answer(&mut connection.frames, &unanswered, &mut answered) => Some(error),
            };
            if let Some(error) = error {
                break error;
            }
            if let Err(error) = connection.authenticate().await {
                break error;
            }
        };
        self.dial.log_if_denied(&error);
        let address = self.dial.address();
        if error.kind() == io::ErrorKind::TimedOut {
            tracing::info!(event = "peer_connection_timed_out", address, %error, "a request to another broker timed out; closing the connection");
        } else {
            tracing::debug!(event = "peer_connection_lost", address, %error, "lost the connection to another broker");
        }
        for sent in unanswered.calls().drain(..) {
            self.lose(sent.peer, sent.id);
        }
        if let Some(call) = next {
            self.lose(call.peer, call.id);
        }
        if answered {
            self.dial.worked();
        } else {
            self.dial.failed();
        }
    }

    /// Returns `Ok` once the connection must authenticate again and no response is outstanding. `next` is the waiting call then.
    async fn send(
        &self,
        writer: &mut transport::Writer,
        renew_at: Duration,
        next: &mut Option<Call>,
        calls: &mut mpsc::Receiver<Call>,
        unanswered: &Unanswered,
    ) -> io::Result<()> {
        for correlation_id in 0.. {
            let call = match next.take() {
                Some(call) => call,
                None => match calls.recv().await {
                    Some(call) => call,
                    None => return Err(io::Error::other("the node is stopping")),
                },
            };
            if call.deadline <= clock::mono() {
                // It waited for a connection for too long, which says nothing of this one.
                self.lose(call.peer, call.id);
                continue;
            }
            if clock::mono() >= renew_at {
                *next = Some(call);
                while !unanswered.calls().is_empty() {
                    unanswered.fewer.notified().await;
                }
                return Ok(());
            }
            let frame = encode(&call.request, correlation_id, &self.client_id)
                .expect("the core calls what its peers serve, in a version that has every field");
            unanswered.push(Sent {
                peer: call.peer,
                id: call.id,
                deadline: call.deadline,
                key: call.request.key(),
                version: call.request.version,
                correlation_id,
            });
            // A peer that takes nothing holds up calls until the first is overdue.
            writer.write_all(&frame, false).await?;
        }
        Err(io::Error::other(
            "the connection has used all correlation ids",
        ))
    }

    async fn answer(
        &self,
        frames: &mut Frames,
        unanswered: &Unanswered,
        answered: &mut bool,
    ) -> io::Error {
        loop {
            let frame = self.next_frame(frames, unanswered).await;
            let sent = unanswered.calls().front().copied();
            let answer = frame.and_then(|frame| {
                let sent =
                    sent.ok_or_else(|| invalid("received a response with no request pending"))?;
                Ok((sent, decode(&sent, frame)?))
            });
            match answer {
                Ok((sent, answer)) => {
                    unanswered.calls().pop_front();
                    unanswered.fewer.notify_one();
                    *answered = true;
                    let _ = self
                        .events
                        .send(Event::Answered(sent.peer, sent.id, answer));
                }
                Err(error) => return error,
            }
        }
    }

    /// The next answer, unless a call is overdue before. None is while an answer arrives: over a slow link it would be asked for again and
    /// again, and never come.
    async fn next_frame(&self, frames: &mut Frames, unanswered: &Unanswered) -> io::Result<Bytes> {
        let len = tokio::select! {
            biased;
            len = frames.next_len() => len?.ok_or(io::ErrorKind::UnexpectedEof)?,
            error = unanswered.overdue() => return Err(error),
        };
        loop {
            let error = tokio::select! {
                biased;
                frame = frames.take(len) => {
                    // The next response could not start any earlier, so its timeout counts from here.
                    unanswered.extend(clock::mono() + self.limit);
                    return frame;
                }
                error = unanswered.overdue() => error,
            };
            let until = frames.moved() + self.limit;
            let has_timed_out = until <= clock::mono();
            mutant!(SlowAnswerGivenUp => has_timed_out = true);
            if has_timed_out {
                return Err(error);
            }
            unanswered.extend(until);
        }
    }

    fn lose(&self, peer: Peer, id: CallId) {
        let _ = self.events.send(Event::CallLost(peer, id));
    }
}

/// A request's frame, with its length.
fn encode(request: &Request, correlation_id: i32, client_id: &Str) -> Result<Bytes, WireError> {
    let client = &request.client;
    if client.identity.forwarder.is_some() {
        let mut body = Writer::new();
        request.encode(&mut body)?;
        let forwarded = ForwardedRequest {
            principal: client.identity.principal.clone(),
            host: client.host.clone(),
            client_id: client.id.clone(),
            api_key: request.key(),
            api_version: request.version,
            body: body.into_parts().0,
            ..ForwardedRequest::default()
        };
        return framed(
            ForwardedRequest::API_KEY,
            0,
            correlation_id,
            client_id,
            |w| forwarded.encode(w, 0),
        );
    }
    framed(
        request.key(),
        request.version,
        correlation_id,
        client_id,
        |w| request.encode(w),
    )
}

/// A frame with its length, a request header and a body.
pub(super) fn framed(
    key: i16,
    version: i16,
    correlation_id: i32,
    client_id: &Str,
    body: impl FnOnce(&mut Writer) -> Result<(), WireError>,
) -> Result<Bytes, WireError> {
    let mut w = Writer::with_capacity(256);
    w.i32(0);
    let header = RequestHeader {
        request_api_key: key,
        request_api_version: version,
        correlation_id,
        client_id: Some(client_id.clone()),
        ..RequestHeader::default()
    };
    let header_version = frame::request_header_version(key, version).unwrap_or(2);
    header.encode(&mut w, header_version)?;
    body(&mut w)?;
    let len = i32::try_from(w.len() - 4).map_err(|_| WireError::TooLong)?;
    w.patch_i32(0, len);
    Ok(w.into_parts().0)
}

fn decode(sent: &Sent, frame: Bytes) -> io::Result<Answer> {
    let why = |error: WireError| {
        invalid(&format!(
            "invalid response for API key {}: {error}",
            sent.key
        ))
    };
    let mut r = Reader::new(frame, 4096);
    let header_version = frame::response_header_version(sent.key, sent.version).unwrap_or(0);
    let header = ResponseHeader::decode(&mut r, header_version).map_err(why)?;
    if header.correlation_id != sent.correlation_id {
        return Err(invalid("received a response with the wrong correlation id"));
    }
    let rest = r.remaining();
    let body = r.take(rest).map_err(why)?;
    Answer::decode(sent.key, sent.version, body).map_err(why)
}
