//! A member of the model's group. Each topic has one partition, so a topic id stands for a partition.

use std::collections::BTreeSet;

use highwater_core::api::Body;
use highwater_core::wire::generated::consumer_group_heartbeat_request::TopicPartitions;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, OffsetCommitRequest,
};
use highwater_core::wire::{Str, Uuid};
use highwater_core::{ConnId, ErrorCode, ReqId};

use super::streams::Thread;
use super::world::{GROUP, TOPICS};

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Client {
    pub(super) id: Str,
    pub(super) instance: Option<Str>,
    pub(super) conn: u64,
    pub(super) epoch: i32,
    /// The coordinator's latest assignment.
    pub(super) assigned: BTreeSet<Uuid>,
    /// What it consumes. It includes partitions that it has yet to revoke.
    pub(super) owned: BTreeSet<Uuid>,
    /// The epoch and the partitions of its first assignment.
    pub(super) first_commit: Option<(i32, BTreeSet<Uuid>)>,
    pub(super) is_waiting: bool,
    pub(super) is_dead: bool,
    /// Set if the group is a Streams group.
    pub(super) thread: Option<Thread>,
}

impl Client {
    pub(super) fn new(conn: u64, instance: Option<Str>) -> Self {
        Self {
            id: format!("member-{conn}").into(),
            instance,
            conn,
            ..Self::default()
        }
    }

    pub(super) fn request_id(&self) -> ReqId {
        ReqId {
            conn: ConnId(self.conn),
            seq: 0,
        }
    }

    pub(super) fn heartbeat(&self, member_epoch: i32) -> Body {
        if let Some(thread) = &self.thread {
            return thread.heartbeat(self, member_epoch);
        }
        let owned = self.owned.iter().map(|&topic_id| TopicPartitions {
            topic_id,
            partitions: vec![0],
        });
        Body::ConsumerGroupHeartbeat(Box::new(ConsumerGroupHeartbeatRequest {
            group_id: GROUP,
            member_id: self.id.clone(),
            member_epoch,
            instance_id: self.instance.clone(),
            rebalance_timeout_ms: 10_000,
            subscribed_topic_names: Some(TOPICS.map(Str::from_static).into()),
            topic_partitions: Some(owned.collect()),
            ..ConsumerGroupHeartbeatRequest::default()
        }))
    }

    pub(super) fn must_revoke(&self) -> bool {
        let mut threads = self.thread.iter();
        self.owned != self.assigned || threads.any(|thread| thread.owned != thread.assigned)
    }

    pub(super) fn revoke(&mut self) {
        self.owned.clone_from(&self.assigned);
        if let Some(thread) = &mut self.thread {
            thread.owned.clone_from(&thread.assigned);
        }
    }

    pub(super) fn commit(&self, epoch: i32, topics: &BTreeSet<Uuid>) -> Body {
        let topics = topics.iter().map(|&topic_id| OffsetCommitRequestTopic {
            topic_id,
            partitions: vec![OffsetCommitRequestPartition::default()],
            ..OffsetCommitRequestTopic::default()
        });
        Body::OffsetCommit(OffsetCommitRequest {
            group_id: GROUP,
            member_id: self.id.clone(),
            generation_id_or_member_epoch: epoch,
            topics: topics.collect(),
            ..OffsetCommitRequest::default()
        })
    }

    pub(super) fn on_response(&mut self, response: ConsumerGroupHeartbeatResponse) {
        self.is_waiting = false;
        match ErrorCode::from_code(response.error_code) {
            Some(ErrorCode::None) => {
                self.epoch = response.member_epoch;
                if let Some(assignment) = response.assignment {
                    let topics = assignment.topic_partitions.iter();
                    self.assigned = topics.map(|topic| topic.topic_id).collect();
                    self.owned.extend(&self.assigned);
                }
                if self.first_commit.is_none() && !self.owned.is_empty() {
                    self.first_commit = Some((self.epoch, self.owned.clone()));
                }
            }
            Some(ErrorCode::UnknownMemberId | ErrorCode::FencedMemberEpoch) => {
                (self.epoch, self.assigned, self.owned) = Default::default();
            }
            _ => {}
        }
    }
}
