//! The requests of a member of a consumer group (KIP-848).

use std::collections::BTreeMap;
use std::io;

use highwater_core::wire::Message;
use highwater_core::wire::generated::offset_commit_request::{
    OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use highwater_core::wire::generated::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, OffsetCommitRequest,
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
};

use super::groups::{Membership, Told, note, told};
use super::{Client, Variable};

impl Client {
    pub(crate) async fn consumer_heartbeat(
        &mut self,
        request: &ConsumerGroupHeartbeatRequest,
    ) -> io::Result<ConsumerGroupHeartbeatResponse> {
        self.call_coordinator_with_latest_version(request).await
    }

    pub(crate) async fn streams_heartbeat(
        &mut self,
        request: &StreamsGroupHeartbeatRequest,
    ) -> io::Result<StreamsGroupHeartbeatResponse> {
        self.call_coordinator_with_latest_version(request).await
    }

    /// Commits offsets by partition.
    pub(crate) async fn commit_partitions(
        &mut self,
        me: &Membership,

        partitions: &BTreeMap<i32, i64>,
    ) -> Told<()> {
        self.know_topic().await?;
        let rows =
            partitions
                .iter()
                .map(|(&partition_index, &offset)| OffsetCommitRequestPartition {
                    partition_index,
                    committed_offset: offset,
                    committed_metadata: Some(note(offset)),
                    ..OffsetCommitRequestPartition::default()
                });
        let request = OffsetCommitRequest {
            group_id: me.group.clone(),
            generation_id_or_member_epoch: me.generation,
            member_id: me.id.clone(),
            group_instance_id: me.instance.clone(),
            topics: vec![OffsetCommitRequestTopic {
                topic_id: self.topic_id(),
                partitions: rows.collect(),
                ..OffsetCommitRequestTopic::default()
            }],
            ..OffsetCommitRequest::default()
        };
        let response = self.call_coordinator_with_latest_version(&request).await?;
        let rows = response.topics.iter().flat_map(|topic| &topic.partitions);
        let code = rows.map(|row| row.error_code).find(|code| *code != 0);
        Ok(told(code.unwrap_or(0), ()))
    }

    async fn call_coordinator_with_latest_version<R: Variable>(
        &mut self,
        request: &R,
    ) -> io::Result<R::Response> {
        self.call_with_latest_version(&self.coordinator(), request)
            .await
    }

    pub(crate) async fn call_with_latest_version<R: Variable>(
        &mut self,
        address: &str,
        request: &R,
    ) -> io::Result<R::Response> {
        self.reach(address).await?;
        let pending = self
            .send_as(address, request, <R as Message>::MAX_VERSION)
            .await?;
        let limit = self.limit;
        self.answered(address, pending.answer(limit).await)
    }
}
