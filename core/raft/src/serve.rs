//! What other voters ask, and what they are answered.

use highwater_core::mutant;
use openraft::Raft;
use openraft::raft::AppendError;

use crate::frame::{Request, Response};
use crate::machine::Machine;
use crate::promise::{self, Promise};
use crate::succession;
use crate::types::{AppendResponse, Types, Vote, last_log_id};

/// What answers rest on besides openraft.
pub(crate) struct State {
    pub(crate) may: Promise,
    /// This voter's own vote.
    pub(crate) vote: Option<Vote>,
    /// This voter had a journal, and does not know yet what that bound it to.
    pub(crate) forgot: bool,
    /// A heartbeat of the leader did not come.
    pub(crate) misses_leader: bool,
    /// The sender cannot recover a lost journal as `promise.rs` describes: the quorum is dynamic, or the sender is not a voter.
    pub(crate) must_join: bool,
}

/// Answers another voter; not at all if openraft has stopped, or if this voter may not promise what is asked.
pub(crate) async fn serve(
    raft: &Raft<Types, Machine>,
    state: State,
    request: Request,
) -> Option<Response> {
    let may = state.may;
    match request {
        Request::Vote(mut request) if may.votes(&request) => {
            // The wire does not name the leader that transfers, so a transfer overrides the lease of whichever leader this voter
            // follows. That is safe because no read relies on the lease.
            // An append that is still queued may commit the stored vote, and only a committed vote has a lease.
            let leader = state.vote.map(|vote| Vote {
                committed: true,
                ..vote
            });
            request.leadership_transfer_from = request.leadership_transfer_from.and(leader);
            raft.vote(request).await.ok().map(Response::Vote)
        }
        Request::Vote(request) | Request::PreVote(request) => {
            let (votes, is_question) = (may.votes(&request), promise::is_question(&request));
            let (last, succeeds) = (
                request.last_log_id,
                request.leadership_transfer_from.is_some(),
            );
            // This changes nothing.
            let mut answer = raft.pre_vote(request).await.ok()?;
            // Two voters need not wait for an election timeout to agree that a leader is gone.
            answer.vote_granted |= succeeds && state.misses_leader && last >= answer.last_log_id;
            answer.vote_granted &= votes;
            // Who asks would take a log that is being filled again for all that this voter ever had.
            let vouches = may.is_kept_by(answer.last_log_id);
            mutant!(UnfilledVouches => vouches = vouches || may != Promise::Nothing);
            if is_question && (!vouches || state.must_join) {
                answer.last_log_id = None;
                answer.vote_granted = state.forgot || may != Promise::Nothing;
            }
            Some(Response::Vote(answer))
        }
        Request::Append(request) if !may.follows(&request.vote) => None,
        Request::Snapshot(vote, _) if !may.follows(&vote) => None,
        Request::Append(request) => {
            let last = last_log_id(&request);
            Some(Response::Append(
                match raft.append_entries(request).await.ok()? {
                    Ok(accepted) if accepted < last => AppendResponse::PartialSuccess(accepted),
                    Ok(_) => AppendResponse::Success,
                    Err(AppendError::Conflict { .. }) => AppendResponse::Conflict,
                    Err(AppendError::HigherVote(vote)) => AppendResponse::HigherVote(vote),
                },
            ))
        }
        Request::Stand(leader, last) => {
            succession::stand(raft, may, leader, last).await;
            None
        }
        Request::Snapshot(vote, snapshot) => {
            let snapshot = openraft::alias::SnapshotOf::<Types, _> {
                meta: snapshot.meta,
                snapshot: snapshot.image,
            };
            let installed = raft.install_full_snapshot(vote, snapshot).await;
            installed.ok().map(Response::Snapshot)
        }
    }
}
