//! Who is in a group, by whichever of the two protocols it lives.

use highwater_client::{Client, Error, Share, Whom, share};
use highwater_core::wire::Str;
use highwater_core::wire::generated::{ConsumerGroupDescribeRequest, DescribeGroupsRequest};
use serde_json::{Value, json};

use crate::out::{Failure, Out, cell};

const GROUP_ID_NOT_FOUND: i16 = 69;

/// A group as its coordinator describes it.
#[derive(Debug)]
pub(super) struct Described {
    pub(super) state: String,
    pub(super) assignor: String,
    pub(super) members: Vec<Member>,
}

#[derive(Debug)]
pub(super) struct Member {
    pub(super) id: Str,
    pub(super) client: Str,
    pub(super) host: Str,
    pub(super) share: Share,
}

pub(super) async fn show(client: &mut Client, out: &mut Out, group: &str) -> Result<(), Failure> {
    let described = describe(client, group).await?;
    let offsets = super::lag::partitions(client, group, &described).await?;
    let total = super::lag::total(&offsets);
    let members = described.members.iter().map(|member| {
        let partitions = member.share.iter().flat_map(|(topic, partitions)| {
            partitions
                .iter()
                .map(move |partition| format!("{topic}-{partition}"))
        });
        json!({
            "member": member.id.as_str(),
            "client": member.client.as_str(),
            "host": member.host.trim_start_matches('/'),
            "partitions": partitions.collect::<Vec<_>>(),
        })
    });
    let members: Vec<Value> = members.collect();
    if out.is_json() {
        return out.json(&json!({
            "group": group,
            "state": described.state,
            "assignor": described.assignor,
            "members": members,
            "offsets": offsets,
            "total_lag": total,
        }));
    }
    out.text(&format!(
        "group {group} is {}, total lag {}",
        described.state,
        cell(&json!(total))
    ))?;
    if !members.is_empty() {
        out.line("")?;
        out.rows(&["member", "client", "host", "partitions"], &members)?;
    }
    if !offsets.is_empty() {
        out.line("")?;
        out.rows(&super::lag::COLUMNS[1..], &offsets)?;
    }
    Ok(())
}

/// Describes a group; fails if there is none of that name.
pub(super) async fn describe(client: &mut Client, group: &str) -> Result<Described, Error> {
    let request = DescribeGroupsRequest {
        groups: vec![group.into()],
        ..DescribeGroupsRequest::default()
    };
    let what = format!("group {group}");
    let asked = client.ask(Whom::Coordinator(group), &what, &request, |answer| {
        answer.groups.first().map_or((-1, None), |one| {
            // What is not there was called dead before there was an error for it, and so is what lives by the newer protocol.
            let dead = one.error_code == 0 && one.group_state == "Dead";
            (
                if dead {
                    GROUP_ID_NOT_FOUND
                } else {
                    one.error_code
                },
                one.error_message.clone(),
            )
        })
    });
    let missing = match asked.await {
        Ok(mut answer) => {
            let one = answer.groups.remove(0);
            let members = one.members.into_iter().map(|member| Member {
                id: member.member_id,
                client: member.client_id,
                host: member.client_host,
                share: share(&member.member_assignment),
            });
            return Ok(Described {
                state: one.group_state.to_lowercase(),
                assignor: one.protocol_data.to_string(),
                members: members.collect(),
            });
        }
        Err(error) if error.code() == Some(GROUP_ID_NOT_FOUND) => error,
        Err(error) => return Err(error),
    };
    let described = match newer(client, group).await {
        Err(error) if error.code() == Some(GROUP_ID_NOT_FOUND) => {
            match super::streams::describe(client, group).await {
                Err(Error::Versions { .. }) => Err(error),
                other => other,
            }
        }
        other => other,
    };
    described.map_err(|error| match error {
        Error::Versions { .. } => missing,
        other => other,
    })
}

/// A group that lives by the newer protocol (KIP-848).
async fn newer(client: &mut Client, group: &str) -> Result<Described, Error> {
    let request = ConsumerGroupDescribeRequest {
        group_ids: vec![group.into()],
        ..ConsumerGroupDescribeRequest::default()
    };
    let what = format!("group {group}");
    let mut answer = client
        .ask(Whom::Coordinator(group), &what, &request, |answer| {
            answer.groups.first().map_or((-1, None), |one| {
                (one.error_code, one.error_message.clone())
            })
        })
        .await?;
    let one = answer.groups.remove(0);
    let members = one.members.into_iter().map(|member| {
        let topics = member.assignment.topic_partitions.into_iter();
        Member {
            id: member.member_id,
            client: member.client_id,
            host: member.client_host,
            share: topics
                .map(|topic| (topic.topic_name.to_string(), topic.partitions))
                .collect(),
        }
    });
    Ok(Described {
        state: one.group_state.to_lowercase(),
        assignor: one.assignor_name.to_string(),
        members: members.collect(),
    })
}
