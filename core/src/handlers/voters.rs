//! AddRaftVoter and RemoveRaftVoter (KIP-853). The controller validates the request, and Raft carries it out.

use alloc::format;
use alloc::string::String;

use crate::controller::Ruling;
use crate::effect::Effect;
use crate::error::{ErrorCode, Reject};
use crate::ids::{BrokerId, ProposalId};
use crate::protocol::{Decided, Response};
use crate::quorum::{QuorumMember, VoterChange, VoterChangeError};
use crate::turn::{Then, Turn, Until};
use crate::wire::generated::{
    AddRaftVoterRequest, AddRaftVoterResponse, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
};
use crate::wire::{Str, Uuid};

/// The longest that a change waits. It is shorter than the wait of a parked response, so that the client learns the reason.
const MAX_WAIT_MS: u32 = 8_000;

pub(crate) fn add_raft_voter(
    turn: &mut Turn<'_>,
    request: &AddRaftVoterRequest,
) -> Ruling<AddRaftVoterResponse> {
    let change = VoterChange {
        id: BrokerId(request.voter_id),
        should_vote: true,
        timeout_ms: request.timeout_ms.max(0).unsigned_abs().min(MAX_WAIT_MS),
    };
    let checked = check_cluster(turn, request.cluster_id.as_deref())
        .and_then(|()| check_add(turn, change.id, request.voter_directory_id));
    let ((error_code, error_message), id) = submit(turn, change, checked);
    (
        AddRaftVoterResponse {
            error_code,
            error_message,
            ..AddRaftVoterResponse::default()
        },
        id,
    )
}

pub(crate) fn remove_raft_voter(
    turn: &mut Turn<'_>,
    request: &RemoveRaftVoterRequest,
) -> Ruling<RemoveRaftVoterResponse> {
    let change = VoterChange {
        id: BrokerId(request.voter_id),
        should_vote: false,
        timeout_ms: MAX_WAIT_MS,
    };
    let checked = check_cluster(turn, request.cluster_id.as_deref())
        .and_then(|()| check_remove(turn, change.id, request.voter_directory_id));
    let ((error_code, error_message), id) = submit(turn, change, checked);
    (
        RemoveRaftVoterResponse {
            error_code,
            error_message,
            ..RemoveRaftVoterResponse::default()
        },
        id,
    )
}

fn submit(
    turn: &mut Turn<'_>,
    change: VoterChange,
    checked: Result<(), Reject>,
) -> Ruling<(i16, Option<Str>)> {
    if let Err(reject) = checked {
        return ((reject.code.code(), Some(Str::from(reject.message))), None);
    }
    let id = turn.next_proposal();
    turn.push(Effect::ChangeVoters(id, change));
    ((0, None), Some(id))
}

fn check_cluster(turn: &Turn<'_>, named: Option<&str>) -> Result<(), Reject> {
    let ours = turn.image.public_cluster_id().unwrap_or_default();
    if named.is_some_and(|named| named != &*ours) {
        return Err(Reject::new(
            ErrorCode::InconsistentClusterId,
            format!("the request names another cluster than {ours}"),
        ));
    }
    Ok(())
}

fn check_add(turn: &Turn<'_>, id: BrokerId, directory: Uuid) -> Result<(), Reject> {
    let invalid = |why: String| Err(Reject::new(ErrorCode::InvalidRequest, why));
    match turn.member(id) {
        Some(member) if member.is_voter => Err(Reject::new(
            ErrorCode::DuplicateVoter,
            format!("node {id} is already a voter"),
        )),
        None => invalid(format!(
            "node {id} has not joined the cluster: start it with controller.quorum.bootstrap.servers"
        )),
        Some(member) if !member.is_controller => invalid(format!(
            "node {id} lacks the controller role: add it to process.roles"
        )),
        Some(member) if member.directory != directory => {
            invalid(other_directory(member, directory))
        }
        Some(_) => Ok(()),
    }
}

fn check_remove(turn: &Turn<'_>, id: BrokerId, directory: Uuid) -> Result<(), Reject> {
    let not_found = |why: String| Err(Reject::new(ErrorCode::VoterNotFound, why));
    match turn
        .member(id)
        .filter(|member| member.is_voter || member.is_pending_voter)
    {
        None => not_found(format!("node {id} is not a voter")),
        Some(member) if member.directory != directory && member.directory != Uuid::ZERO => {
            not_found(other_directory(member, directory))
        }
        Some(_)
            if !turn
                .members
                .iter()
                .any(|other| other.is_voter && other.id != id) =>
        {
            Err(Reject::new(
                ErrorCode::InvalidRequest,
                format!("node {id} is the only voter: add another first"),
            ))
        }
        Some(_) => Ok(()),
    }
}

fn other_directory(member: &QuorumMember, named: Uuid) -> String {
    format!(
        "node {} has the directory id {}, not {named}",
        member.id, member.directory
    )
}

/// Responds to the request that started a change.
pub(crate) fn on_voters_changed(
    turn: &mut Turn<'_>,
    id: ProposalId,
    result: Result<(), VoterChangeError>,
) {
    for (request, mut then) in turn.park.on_until(&Until::Proposal(id)) {
        if let (Err(error), Then::Reply(response)) = (result, &mut then) {
            let (code, why) = explain(error);
            let (code, why) = (code.code(), Some(Str::from_static(why)));
            match response {
                Response::AddRaftVoter(body) => (body.error_code, body.error_message) = (code, why),
                Response::RemoveRaftVoter(body) => {
                    (body.error_code, body.error_message) = (code, why)
                }
                _ => {}
            }
        }
        turn.go_on(request, then);
    }
}

fn explain(error: VoterChangeError) -> (ErrorCode, &'static str) {
    let timed_out = |why| (ErrorCode::RequestTimedOut, why);
    match error {
        VoterChangeError::NotLeader => (
            ErrorCode::NotController,
            "the active controller changed, and the next one may complete the change",
        ),
        VoterChangeError::Busy => timed_out(
            "an earlier change of the membership is not committed yet, which needs a majority of the voters",
        ),
        VoterChangeError::NotCaughtUp => {
            timed_out("the node is down or has not caught up with the metadata log")
        }
        VoterChangeError::NoMajority => {
            timed_out("a majority of the resulting voters does not respond")
        }
        VoterChangeError::Unfinished => {
            timed_out("the change is recorded, and completes once enough nodes respond")
        }
    }
}

impl Decided for AddRaftVoterRequest {
    fn unanswered(&self, _: i16) -> AddRaftVoterResponse {
        AddRaftVoterResponse::default()
    }
}

impl Decided for RemoveRaftVoterRequest {
    fn unanswered(&self, _: i16) -> RemoveRaftVoterResponse {
        RemoveRaftVoterResponse::default()
    }
}
