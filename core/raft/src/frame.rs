//! Raft's messages between voters. A frame is a CRC-32C of what follows, the kind of message, the correlation id by
//! which a response finds its request, and the message after its version.
//!
//! openraft asserts what no voter that keeps to the protocol can break, so whatever comes from the network is checked
//! here first: a frame that lies about its sender or contradicts itself is refused, not handed on.

use bytes::Bytes;
use highwater_core::BrokerId;
use highwater_core::records::crc;
use highwater_core::wire::generated::{
    RaftAppendRequest, RaftAppendResponse, RaftIntroduction, RaftRoute, RaftSnapshotRequest,
    RaftSnapshotResponse, RaftStandRequest, RaftVoteRequest, RaftVoteResponse,
};
use highwater_core::wire::{Reader, Uuid, WireError, Writer};

use crate::codec::{self, Malformed, Snapshot};
use crate::echo::{Echo, Number};
use crate::history::History;
use crate::join::{JoinRequest, JoinResponse};
use crate::types::{
    AppendRequest, AppendResponse, Entry, LogId, SnapshotResponse, Vote, VoteRequest, VoteResponse,
};

const VOTE_REQUEST: i16 = 0;
const VOTE_RESPONSE: i16 = 1;
const APPEND_REQUEST: i16 = 2;
const APPEND_RESPONSE: i16 = 3;
const SNAPSHOT_REQUEST: i16 = 4;
const SNAPSHOT_RESPONSE: i16 = 5;
const STAND_REQUEST: i16 = 6;
const ROUTED_REQUEST: i16 = 7;
const JOIN_REQUEST: i16 = 8;
const JOIN_RESPONSE: i16 = 9;
const INTRODUCED: i16 = 10;
const HISTORY_NEEDED: i16 = 11;
const ECHO: i16 = 12;

const SUCCESS: i8 = 0;
const PARTIAL: i8 = 1;
const CONFLICT: i8 = 2;
const HIGHER_VOTE: i8 = 3;

/// Names a request among those of one run of a voter.
pub(crate) type Correlation = u64;

/// A message and the request that it is or answers.
#[derive(Debug)]
pub(crate) enum Frame {
    Request(Correlation, Request),
    Routed(Route, Correlation, Request),
    Response(Correlation, Response),
    Join(Correlation, JoinRequest),
    Joined(Correlation, JoinResponse),
}

/// Accompanies a request to a pinned member, which may not know the sender yet.
#[derive(Debug)]
pub(crate) struct Route {
    /// The receiver's directory id, according to the sender's membership. Zero if it is unknown.
    pub(crate) directory: Uuid,
    pub(crate) reply_to: String,
}

#[derive(Debug)]
pub(crate) enum Request {
    Vote(VoteRequest),
    PreVote(VoteRequest),
    Append(AppendRequest),
    Snapshot(Vote, Snapshot),
    /// The leader of this vote wants the receiver in its place, once that has its log.
    Stand(Vote, Option<LogId>),
}

impl Request {
    /// Returns the sender's vote if the request replicates its log.
    pub(crate) fn leader(&self) -> Option<Vote> {
        match self {
            Self::Append(append) => Some(append.vote),
            Self::Snapshot(vote, _) => Some(*vote),
            Self::Vote(_) | Self::PreVote(_) | Self::Stand(..) => None,
        }
    }
}

#[derive(Debug)]
pub(crate) enum Response {
    Vote(VoteResponse),
    Append(AppendResponse),
    Snapshot(SnapshotResponse),
    /// The follower accepts nothing from this leader until it has compared their histories.
    HistoryNeeded,
}

/// Accompanies a leader's requests to a follower that has asked for its history.
#[derive(Debug)]
pub(crate) struct Introduction {
    pub(crate) process: u64,
    /// Only in the request that follows [`Response::HistoryNeeded`].
    pub(crate) history: Option<History>,
}

/// Wraps the frame of a request.
pub(crate) fn introduced(introduction: &Introduction, frame: &[u8]) -> Result<Bytes, WireError> {
    let history = introduction.history.as_ref().map(History::encode);
    let head = RaftIntroduction {
        process: introduction.process as i64,
        history: history.transpose()?.unwrap_or_default(),
        ..RaftIntroduction::default()
    };
    sealed(INTRODUCED, 0, |w| {
        codec::put(w, &head)?;
        w.raw(frame);
        Ok(())
    })
}

/// Wraps a frame. Those of a join stay as they are, because their receiver may be a new process of any release.
pub(crate) fn with_echo(Echo { own, seen }: Echo, frame: Bytes) -> Bytes {
    if has_kind(&frame, JOIN_REQUEST) || has_kind(&frame, JOIN_RESPONSE) {
        return frame;
    }
    let wrapped = sealed(ECHO, 0, |w| {
        for number in [own, seen] {
            w.i64(number.process as i64);
            w.i64(number.sequence as i64);
        }
        w.raw(&frame);
        Ok(())
    });
    wrapped.unwrap_or(frame)
}

/// Undoes [`with_echo`].
pub(crate) fn split_echo(bytes: Bytes) -> Result<(Option<Echo>, Bytes), Malformed> {
    if !has_kind(&bytes, ECHO) {
        return Ok((None, bytes));
    }
    let (.., mut r) = open(bytes.clone())?;
    let mut number = || -> Result<Number, WireError> {
        let (process, sequence) = (r.i64()? as u64, r.i64()? as u64);
        Ok(Number { process, sequence })
    };
    let (own, seen) = (number()?, number()?);
    let frame = bytes.slice(bytes.len() - r.remaining()..);
    Ok((Some(Echo { own, seen }), frame))
}

fn has_kind(frame: &[u8], kind: i16) -> bool {
    frame.get(4..6) == Some(&kind.to_be_bytes())
}

/// A frame that asks.
pub(crate) fn request(
    correlation: Correlation,
    route: Option<&Route>,
    request: &Request,
) -> Result<Bytes, WireError> {
    let kind = match request {
        Request::Vote(_) | Request::PreVote(_) => VOTE_REQUEST,
        Request::Append(_) => APPEND_REQUEST,
        Request::Snapshot(..) => SNAPSHOT_REQUEST,
        Request::Stand(..) => STAND_REQUEST,
    };
    let Some(route) = route else {
        return sealed(kind, correlation, |w| put_request(w, request));
    };
    sealed(ROUTED_REQUEST, correlation, |w| {
        let route = RaftRoute {
            directory: route.directory,
            reply_to: route.reply_to.as_str().into(),
            ..RaftRoute::default()
        };
        codec::put(w, &route)?;
        w.i16(kind);
        put_request(w, request)
    })
}

pub(crate) fn join_request(
    correlation: Correlation,
    request: &JoinRequest,
) -> Result<Bytes, WireError> {
    sealed(JOIN_REQUEST, correlation, |w| {
        codec::put(w, &request.to_wire()?)
    })
}

pub(crate) fn join_response(
    correlation: Correlation,
    response: &JoinResponse,
) -> Result<Bytes, WireError> {
    sealed(JOIN_RESPONSE, correlation, |w| {
        codec::put(w, &response.to_wire()?)
    })
}

fn put_request(w: &mut Writer, request: &Request) -> Result<(), WireError> {
    match request {
        Request::Vote(vote) => put_vote_request(w, vote, false),
        Request::PreVote(vote) => put_vote_request(w, vote, true),
        Request::Append(append) => put_append_request(w, append),
        Request::Snapshot(vote, snapshot) => {
            let (term, leader, _) = codec::vote_parts(vote);
            let head = RaftSnapshotRequest {
                term,
                leader,
                ..RaftSnapshotRequest::default()
            };
            codec::put(w, &head)?;
            codec::put_snapshot(w, snapshot)
        }
        Request::Stand(vote, last) => {
            let (term, leader, _) = codec::vote_parts(vote);
            let (last_term, last_index) = codec::log_id_parts(last.as_ref());
            let body = RaftStandRequest {
                term,
                leader,
                last_term,
                last_index,
                ..RaftStandRequest::default()
            };
            codec::put(w, &body)
        }
    }
}

/// A frame that answers.
pub(crate) fn response(correlation: Correlation, response: &Response) -> Result<Bytes, WireError> {
    let kind = match response {
        Response::Vote(_) => VOTE_RESPONSE,
        Response::Append(_) => APPEND_RESPONSE,
        Response::Snapshot(_) => SNAPSHOT_RESPONSE,
        Response::HistoryNeeded => HISTORY_NEEDED,
    };
    sealed(kind, correlation, |w| match response {
        Response::HistoryNeeded => Ok(()),
        Response::Vote(vote) => put_vote_response(w, vote),
        Response::Append(append) => put_append_response(w, append),
        Response::Snapshot(snapshot) => {
            let (term, candidate, committed) = codec::vote_parts(&snapshot.vote);
            codec::put(
                w,
                &RaftSnapshotResponse {
                    term,
                    candidate,
                    committed,
                    ..RaftSnapshotResponse::default()
                },
            )
        }
    })
}

fn sealed(
    kind: i16,
    correlation: Correlation,
    body: impl FnOnce(&mut Writer) -> Result<(), WireError>,
) -> Result<Bytes, WireError> {
    let mut w = Writer::new();
    w.u32(0);
    w.i16(kind);
    w.i64(correlation as i64);
    body(&mut w)?;
    let mut bytes = Vec::from(w.into_parts().0);
    let checksum = crc(&bytes[4..]);
    bytes[..4].copy_from_slice(&checksum.to_be_bytes());
    Ok(bytes.into())
}

/// Checks a frame, and returns its kind, its correlation id and a reader of its message.
fn open(bytes: Bytes) -> Result<(i16, Correlation, Reader), Malformed> {
    let mut r = codec::reader(bytes.clone());
    if r.u32()? != crc(&bytes[4..]) {
        return Err(Malformed::Checksum);
    }
    Ok((r.i16()?, r.i64()? as Correlation, r))
}

impl Frame {
    /// Reads a frame that `from` sent.
    ///
    /// # Errors
    /// If no voter of that name sends this.
    pub(crate) fn decode(from: BrokerId, bytes: Bytes) -> Result<Self, Malformed> {
        Ok(Self::decode_introduced(from, split_echo(bytes)?.1)?.0)
    }

    /// As [`Frame::decode`] after [`split_echo`], with the sender's introduction if it has one.
    pub(crate) fn decode_introduced(
        from: BrokerId,
        bytes: Bytes,
    ) -> Result<(Self, Option<Introduction>), Malformed> {
        let (kind, correlation, mut r) = open(bytes.clone())?;
        if kind != INTRODUCED {
            return Ok((Self::take(from.0, kind, correlation, r)?, None));
        }
        let head: RaftIntroduction = codec::take(&mut r)?;
        let introduction = Introduction {
            process: head.process as u64,
            history: History::decode(&head.history)?,
        };
        let (kind, correlation, r) = open(bytes.slice(bytes.len() - r.remaining()..))?;
        Ok((
            Self::take(from.0, kind, correlation, r)?,
            Some(introduction),
        ))
    }

    fn take(
        from: i32,
        kind: i16,
        correlation: Correlation,
        mut r: Reader,
    ) -> Result<Self, Malformed> {
        let frame = match kind {
            ROUTED_REQUEST => {
                let route: RaftRoute = codec::take(&mut r)?;
                let route = Route {
                    directory: route.directory,
                    reply_to: route.reply_to.to_string(),
                };
                Self::Routed(route, correlation, take_request(r.i16()?, &mut r, from)?)
            }
            JOIN_REQUEST => Self::Join(correlation, JoinRequest::from_wire(&codec::take(&mut r)?)?),
            JOIN_RESPONSE => {
                Self::Joined(correlation, JoinResponse::from_wire(&codec::take(&mut r)?)?)
            }
            HISTORY_NEEDED => Self::Response(correlation, Response::HistoryNeeded),
            VOTE_RESPONSE => Self::Response(correlation, take_vote_response(&mut r)?),
            APPEND_RESPONSE => Self::Response(correlation, take_append_response(&mut r)?),
            SNAPSHOT_RESPONSE => {
                let body: RaftSnapshotResponse = codec::take(&mut r)?;
                let vote = codec::vote(body.term, body.candidate, body.committed)?;
                Self::Response(correlation, Response::Snapshot(SnapshotResponse::new(vote)))
            }
            kind => Self::Request(correlation, take_request(kind, &mut r, from)?),
        };
        r.finish()?;
        Ok(frame)
    }
}

/// Returns true if only a node that has a cluster's metadata log sends this frame.
pub fn is_from_member(from: BrokerId, bytes: Bytes) -> bool {
    match Frame::decode(from, bytes) {
        Ok(Frame::Join(_, request)) => request.has_log,
        Ok(Frame::Routed(..) | Frame::Request(_, Request::Append(_))) => true,
        _ => false,
    }
}

fn take_request(kind: i16, r: &mut Reader, from: i32) -> Result<Request, Malformed> {
    match kind {
        VOTE_REQUEST => take_vote_request(r, from),
        APPEND_REQUEST => take_append_request(r, from),
        SNAPSHOT_REQUEST => take_snapshot_request(r, from),
        STAND_REQUEST => {
            let body: RaftStandRequest = codec::take(r)?;
            sent_by(from, body.leader)?;
            let vote = codec::vote(body.term, body.leader, true)?;
            let last = codec::opt_log_id(body.last_term, body.last_index)?;
            not_beyond(last, &vote)?;
            Ok(Request::Stand(vote, last))
        }
        kind => Err(WireError::UnknownKind(kind).into()),
    }
}

fn put_vote_request(
    w: &mut Writer,
    request: &VoteRequest,
    pre_vote: bool,
) -> Result<(), WireError> {
    let (term, candidate, _) = codec::vote_parts(&request.vote);
    let (last_term, last_index) = codec::log_id_parts(request.last_log_id.as_ref());
    codec::put(
        w,
        &RaftVoteRequest {
            term,
            candidate,
            last_term,
            last_index,
            pre_vote,
            leadership_transfer: request.leadership_transfer_from.is_some(),
            ..RaftVoteRequest::default()
        },
    )
}

fn take_vote_request(r: &mut Reader, from: i32) -> Result<Request, Malformed> {
    let body: RaftVoteRequest = codec::take(r)?;
    sent_by(from, body.candidate)?;
    let vote = codec::vote(body.term, body.candidate, false)?;
    let request = VoteRequest {
        vote,
        last_log_id: codec::opt_log_id(body.last_term, body.last_index)?,
        // The wire has only a flag. `serve` fills in the leader's vote.
        leadership_transfer_from: body.leadership_transfer.then_some(vote),
    };
    not_beyond(request.last_log_id, &request.vote)?;
    Ok(if body.pre_vote {
        Request::PreVote(request)
    } else {
        Request::Vote(request)
    })
}

fn put_vote_response(w: &mut Writer, response: &VoteResponse) -> Result<(), WireError> {
    let (term, candidate, committed) = codec::vote_parts(&response.vote);
    let (last_term, last_index) = codec::log_id_parts(response.last_log_id.as_ref());
    codec::put(
        w,
        &RaftVoteResponse {
            term,
            candidate,
            committed,
            granted: response.vote_granted,
            last_term,
            last_index,
            ..RaftVoteResponse::default()
        },
    )
}

fn take_vote_response(r: &mut Reader) -> Result<Response, Malformed> {
    let body: RaftVoteResponse = codec::take(r)?;
    Ok(Response::Vote(VoteResponse {
        vote: codec::vote(body.term, body.candidate, body.committed)?,
        vote_granted: body.granted,
        last_log_id: codec::opt_log_id(body.last_term, body.last_index)?,
    }))
}

fn put_append_request(w: &mut Writer, request: &AppendRequest) -> Result<(), WireError> {
    let (term, leader, _) = codec::vote_parts(&request.vote);
    let (prev_term, prev_index) = codec::log_id_parts(request.prev_log_id.as_ref());
    let (commit_term, commit_index) = codec::log_id_parts(request.leader_commit.as_ref());
    let entry_count = i32::try_from(request.entries.len()).map_err(|_| WireError::TooLong)?;
    let head = RaftAppendRequest {
        term,
        leader,
        prev_term,
        prev_index,
        commit_term,
        commit_index,
        entry_count,
        ..RaftAppendRequest::default()
    };
    codec::put(w, &head)?;
    request
        .entries
        .iter()
        .try_for_each(|entry| codec::put_entry(w, entry))
}

fn take_append_request(r: &mut Reader, from: i32) -> Result<Request, Malformed> {
    let body: RaftAppendRequest = codec::take(r)?;
    sent_by(from, body.leader)?;
    let vote = codec::vote(body.term, body.leader, true)?;
    let prev = codec::opt_log_id(body.prev_term, body.prev_index)?;
    let leader_commit = codec::opt_log_id(body.commit_term, body.commit_index)?;
    not_beyond(prev, &vote)?;
    not_beyond(leader_commit, &vote)?;
    let mut entries: Vec<Entry> = Vec::new();
    let mut last = prev;
    for _ in 0..body.entry_count {
        let entry = codec::take_entry(r)?;
        let follows = match last {
            None => entry.log_id.index == 0,
            Some(last) => {
                entry.log_id.index == last.index + 1 && entry.log_id.leader_id >= last.leader_id
            }
        };
        if !follows {
            return Err(Malformed::Nonsense("the Raft entries are not consecutive"));
        }
        last = Some(entry.log_id);
        entries.push(entry);
    }
    not_beyond(last, &vote)?;
    Ok(Request::Append(AppendRequest {
        vote,
        prev_log_id: prev,
        entries,
        leader_commit,
    }))
}

fn put_append_response(w: &mut Writer, response: &AppendResponse) -> Result<(), WireError> {
    let mut body = RaftAppendResponse::default();
    match response {
        AppendResponse::Success => body.result = SUCCESS,
        AppendResponse::PartialSuccess(last) => {
            body.result = PARTIAL;
            (body.last_term, body.last_index) = codec::log_id_parts(last.as_ref());
        }
        AppendResponse::Conflict => body.result = CONFLICT,
        AppendResponse::HigherVote(vote) => {
            body.result = HIGHER_VOTE;
            (body.term, body.candidate, body.committed) = codec::vote_parts(vote);
        }
    }
    codec::put(w, &body)
}

fn take_append_response(r: &mut Reader) -> Result<Response, Malformed> {
    let body: RaftAppendResponse = codec::take(r)?;
    Ok(Response::Append(match body.result {
        SUCCESS => AppendResponse::Success,
        PARTIAL => {
            AppendResponse::PartialSuccess(codec::opt_log_id(body.last_term, body.last_index)?)
        }
        CONFLICT => AppendResponse::Conflict,
        HIGHER_VOTE => {
            AppendResponse::HigherVote(codec::vote(body.term, body.candidate, body.committed)?)
        }
        _ => {
            return Err(Malformed::Nonsense(
                "the append response has an unknown result code",
            ));
        }
    }))
}

fn take_snapshot_request(r: &mut Reader, from: i32) -> Result<Request, Malformed> {
    let body: RaftSnapshotRequest = codec::take(r)?;
    sent_by(from, body.leader)?;
    let vote = codec::vote(body.term, body.leader, true)?;
    let snapshot = codec::take_snapshot(r)?;
    if snapshot.meta.last_log_id.is_none() {
        return Err(Malformed::Nonsense("the snapshot has no last log index"));
    }
    not_beyond(snapshot.meta.last_log_id, &vote)?;
    Ok(Request::Snapshot(vote, snapshot))
}

fn sent_by(from: i32, named: i32) -> Result<(), Malformed> {
    if from == named {
        Ok(())
    } else {
        Err(Malformed::Nonsense(
            "the Raft message names a voter other than its sender",
        ))
    }
}

/// Nobody knows of entries of a later term than their own.
fn not_beyond(id: Option<LogId>, vote: &Vote) -> Result<(), Malformed> {
    if id.is_some_and(|id| id.leader_id.term > vote.leader_id().term) {
        return Err(Malformed::Nonsense(
            "a Raft entry has a later term than its sender",
        ));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
