//! The metadata quorum: `highwater cluster add-voter` and `remove-voter`, and its part of `describe`.

use highwater_client::{Client, Whom};
use highwater_core::ErrorCode;
use highwater_core::wire::generated::{AddRaftVoterRequest, RemoveRaftVoterRequest};
use highwater_core::wire::{Str, Uuid};
use serde_json::{Value, json};

use crate::ops::quorum::{Progress, describe};
use crate::out::{Failure, Out};

/// How long the controller waits for a new voter to catch up, per attempt.
const CATCH_UP_MS: i32 = 5_000;

/// Returns the node's directory id. For an unknown node it is zero, and the controller explains what is wrong.
async fn directory(client: &mut Client, id: i32) -> Result<Uuid, Failure> {
    let quorum = describe(client).await?;
    let node = quorum
        .voters
        .iter()
        .chain(&quorum.observers)
        .find(|node| node.replica_id == id);
    Ok(node.map_or(Uuid::ZERO, |node| node.replica_directory_id))
}

pub(super) async fn add_voter(client: &mut Client, out: &mut Out, id: i32) -> Result<(), Failure> {
    let request = AddRaftVoterRequest {
        cluster_id: None,
        timeout_ms: CATCH_UP_MS,
        voter_id: id,
        voter_directory_id: directory(client, id).await?,
        ..AddRaftVoterRequest::default()
    };
    let what = format!("cannot add voter {id}");
    let asked = client.ask(Whom::Anyone, &what, &request, |response| {
        unless_done(
            response.error_code,
            &response.error_message,
            ErrorCode::DuplicateVoter,
        )
    });
    asked.await?;
    show_voters(client, out).await
}

pub(super) async fn remove_voter(
    client: &mut Client,
    out: &mut Out,
    id: i32,
) -> Result<(), Failure> {
    let request = RemoveRaftVoterRequest {
        cluster_id: None,
        voter_id: id,
        voter_directory_id: directory(client, id).await?,
    };
    let what = format!("cannot remove voter {id}");
    let was_voter = describe(client)
        .await?
        .voters
        .iter()
        .any(|voter| voter.replica_id == id);
    let done = if was_voter {
        ErrorCode::VoterNotFound
    } else {
        ErrorCode::None
    };
    let asked = client.ask(Whom::Anyone, &what, &request, |response| {
        unless_done(response.error_code, &response.error_message, done)
    });
    asked.await?;
    show_voters(client, out).await
}

/// Treats the error `done` as success: a retry gets it if an earlier attempt took effect.
fn unless_done(code: i16, message: &Option<Str>, done: ErrorCode) -> (i16, Option<Str>) {
    if code == done.code() {
        (0, None)
    } else {
        (code, message.clone())
    }
}

async fn show_voters(client: &mut Client, out: &mut Out) -> Result<(), Failure> {
    let voters = Vec::from_iter(
        describe(client)
            .await?
            .voters
            .iter()
            .map(|voter| voter.replica_id),
    );
    let listed = Vec::from_iter(voters.iter().map(i32::to_string)).join(", ");
    out.say(
        &format!("the voters are {listed}"),
        &json!({"voters": voters}),
    )?;
    out.flush()
}

/// Returns a row for each node, with its ID under `key`.
pub(super) fn rows(key: &str, nodes: &[Progress]) -> Vec<Value> {
    let row = |it: &Progress| {
        json!({
            key: it.node,
            "log_end": it.log_end,
            "behind": it.behind,
            "last_contact_ms": it.last_contact_ms,
            "directory": it.directory,
        })
    };
    nodes.iter().map(row).collect()
}
