//! Membership in a share group: heartbeats and the assignment.

use std::collections::BTreeSet;
use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::wire::generated::{ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse};
use highwater_core::wire::{Str, Uuid};

use super::PartitionId;
use crate::client::{Client, Whom};
use crate::error::Error;
use crate::io::{clock, entropy};

const JOIN_EPOCH: i32 = 0;
const LEAVE_EPOCH: i32 = -1;

/// The heartbeat interval of a member without partitions. Kafka assigns them only in a later heartbeat than the first.
const UNASSIGNED_INTERVAL: Duration = Duration::from_millis(250);

/// The ids that every request of a member carries.
#[derive(Clone, Debug)]
pub(super) struct Identity {
    pub(super) group: Str,
    pub(super) member: Str,
}

#[derive(Debug)]
pub(super) struct Membership {
    identity: Identity,
    pub(super) topics: Vec<Str>,
    epoch: i32,
    assignment: BTreeSet<PartitionId>,
    /// `None` until the first heartbeat is sent.
    next_heartbeat: Option<Duration>,
}

impl Membership {
    pub(super) fn new(group: &str, topics: &[&str]) -> Self {
        Self {
            identity: Identity {
                group: group.into(),
                member: Uuid(entropy::bytes16()).to_string().into(),
            },
            topics: topics.iter().map(|topic| (*topic).into()).collect(),
            epoch: JOIN_EPOCH,
            assignment: BTreeSet::new(),
            next_heartbeat: None,
        }
    }

    pub(super) fn identity(&self) -> Identity {
        self.identity.clone()
    }

    pub(super) fn assignment(&self) -> &BTreeSet<PartitionId> {
        &self.assignment
    }

    pub(super) fn next_heartbeat(&self) -> Duration {
        self.next_heartbeat.unwrap_or_default()
    }

    /// Joins the group or confirms the membership, and updates the assignment.
    pub(super) async fn heartbeat_if_due(&mut self, client: &mut Client) -> Result<(), Error> {
        if clock::mono() < *self.next_heartbeat.get_or_insert_default() {
            return Ok(());
        }
        let response = match self.send(client, self.epoch).await {
            Err(error) if is_removed(&error) => {
                self.epoch = JOIN_EPOCH;
                self.assignment.clear();
                self.send(client, JOIN_EPOCH).await?
            }
            other => other?,
        };
        self.epoch = response.member_epoch;
        if let Some(assignment) = response.assignment {
            let topics = assignment.topic_partitions.iter();
            self.assignment = topics
                .flat_map(|topic| topic.partitions.iter().map(|at| (topic.topic_id, *at)))
                .collect();
        }
        let mut interval = Duration::from_millis(response.heartbeat_interval_ms.max(1) as u64);
        if self.assignment.is_empty() {
            interval = interval.min(UNASSIGNED_INTERVAL);
        }
        self.next_heartbeat = Some(clock::mono() + interval);
        Ok(())
    }

    pub(super) async fn leave(&self, client: &mut Client) -> Result<(), Error> {
        if self.next_heartbeat.is_none() {
            return Ok(());
        }
        match self.send(client, LEAVE_EPOCH).await {
            Err(error) if is_removed(&error) => Ok(()),
            Err(error) if error.code() == Some(ErrorCode::GroupIdNotFound.code()) => Ok(()),
            other => other.map(drop),
        }
    }

    async fn send(
        &self,
        client: &mut Client,
        member_epoch: i32,
    ) -> Result<ShareGroupHeartbeatResponse, Error> {
        let Identity { group, member } = &self.identity;
        let request = ShareGroupHeartbeatRequest {
            group_id: group.clone(),
            member_id: member.clone(),
            member_epoch,
            // With the subscription, the response has the whole assignment, so a lost response needs no special handling.
            subscribed_topic_names: (member_epoch != LEAVE_EPOCH).then(|| self.topics.clone()),
            ..ShareGroupHeartbeatRequest::default()
        };
        let what = format!("share group {group}");
        client
            .ask(Whom::Coordinator(group), &what, &request, |response| {
                (response.error_code, response.error_message.clone())
            })
            .await
    }
}

/// Returns true if the coordinator no longer counts the sender as a member.
fn is_removed(error: &Error) -> bool {
    [ErrorCode::UnknownMemberId, ErrorCode::FencedMemberEpoch]
        .iter()
        .any(|code| error.code() == Some(code.code()))
}
