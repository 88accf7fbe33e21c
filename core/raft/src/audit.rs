//! What a voter promises with its responses, so that the simulator can compare that with its disk.

use std::collections::BTreeMap;

use bytes::Bytes;
use highwater_core::BrokerId;

use crate::codec::vote_parts;
use crate::frame::{Correlation, Frame, Request, Response};
use crate::journal::Saved;
use crate::types::{AppendResponse, LogId, Vote, last_log_id};

/// What a voter must not forget once it has accepted a request.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Commitment {
    /// The candidate or the leader.
    vote: Vote,
    /// The last entry that the voter has acknowledged.
    entry: Option<LogId>,
}

impl Commitment {
    /// Returns true if a voter that starts from `saved` is still bound by it.
    pub fn is_kept_by(&self, saved: &Saved) -> bool {
        let Some((term, candidate, has_leader)) = saved.vote.as_ref().map(vote_parts) else {
            return false;
        };
        let (promised_term, promised_candidate, _) = vote_parts(&self.vote);
        let has_entry = |entry: LogId| {
            let snapshot = saved.snapshot.as_ref().and_then(|it| it.meta.last_log_id);
            snapshot >= Some(entry)
                || (saved.log.get(&entry.index)).is_some_and(|stored| stored.log_id == entry)
        };
        // The leader of a later term may have replaced the entry.
        term > promised_term
            || term == promised_term
                && (candidate == promised_candidate || has_leader)
                && self.entry.is_none_or(has_entry)
    }
}

/// Matches the responses of one voter with the requests that it has received.
#[derive(Debug, Default)]
pub struct Audit {
    /// `None` if two runs of the sender have used the same correlation id.
    unanswered: BTreeMap<(BrokerId, Correlation), Option<Commitment>>,
}

impl Audit {
    /// Notes a frame that the voter receives.
    pub fn on_received(&mut self, from: BrokerId, frame: Bytes) {
        let Ok(Frame::Request(id, request) | Frame::Routed(_, id, request)) =
            Frame::decode(from, frame)
        else {
            return;
        };
        let commitment = match request {
            Request::Vote(request) if vote_parts(&request.vote).0 > 0 => Some((request.vote, None)),
            Request::Append(request) => Some((request.vote, last_log_id(&request))),
            Request::Snapshot(vote, snapshot) => Some((vote, snapshot.meta.last_log_id)),
            Request::Vote(_) | Request::PreVote(_) => None,
            Request::Stand(..) => return,
        };
        let commitment = commitment.map(|(vote, entry)| Commitment { vote, entry });
        (self.unanswered.entry((from, id)))
            .and_modify(|earlier| *earlier = None)
            .or_insert(commitment);
    }

    /// Returns what the voter `me` promises with a frame that it sends.
    pub fn on_sent(&mut self, me: BrokerId, to: BrokerId, frame: Bytes) -> Option<Commitment> {
        let Frame::Response(id, response) = Frame::decode(me, frame).ok()? else {
            return None;
        };
        let asked = self.unanswered.remove(&(to, id))??;
        match response {
            Response::Vote(response) => response.vote_granted.then_some(asked),
            Response::Append(AppendResponse::Success) => Some(asked),
            Response::Append(AppendResponse::PartialSuccess(entry)) => {
                Some(Commitment { entry, ..asked })
            }
            Response::Append(_) | Response::HistoryNeeded => None,
            Response::Snapshot(response) => (response.vote == asked.vote).then_some(asked),
        }
    }
}
