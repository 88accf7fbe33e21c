//! How each answer says no. The compiler asks for one of every API.

use super::Refuse;
use crate::error::ErrorCode;
use crate::wire::generated::{
    AddOffsetsToTxnResponse, AddPartitionsToTxnResponse, AddRaftVoterResponse,
    AllocateProducerIdsResponse, AlterClientQuotasResponse, AlterConfigsResponse,
    AlterPartitionReassignmentsResponse, AlterPartitionResponse, AlterRemoteLogsResponse,
    AlterReplicaLogDirsResponse, AlterShareGroupOffsetsResponse, AlterUserScramCredentialsResponse,
    ApiVersionsResponse, BrokerHeartbeatResponse, BrokerRegistrationResponse,
    ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatResponse, CreateAclsResponse,
    CreateDelegationTokenResponse, CreatePartitionsResponse, CreateTopicsResponse,
    DeleteAclsResponse, DeleteGroupsResponse, DeleteRecordsResponse,
    DeleteShareGroupOffsetsResponse, DeleteTopicsResponse, DescribeAclsResponse,
    DescribeClientQuotasResponse, DescribeClusterResponse, DescribeConfigsResponse,
    DescribeDelegationTokenResponse, DescribeFindingsResponse, DescribeGroupsResponse,
    DescribeLogDirsResponse, DescribeProducersResponse, DescribeQuorumResponse,
    DescribeShareGroupOffsetsResponse, DescribeTopicPartitionsResponse,
    DescribeTransactionsResponse, DescribeUserScramCredentialsResponse, DiscardFindingsResponse,
    ElectLeadersResponse, EndTxnResponse, ExpireDelegationTokenResponse, FindCoordinatorResponse,
    HeartbeatResponse, IncrementalAlterConfigsResponse, InitProducerIdResponse, JoinGroupResponse,
    LeaveGroupResponse, ListConfigResourcesResponse, ListGroupsResponse, ListOffsetsResponse,
    ListPartitionReassignmentsResponse, ListShareRecordsResponse, ListTransactionsResponse,
    MetadataResponse, MirrorAppendResponse, OffsetCommitResponse, OffsetDeleteResponse,
    OffsetFetchResponse, OffsetForLeaderEpochResponse, ProduceResponse, RemoveRaftVoterResponse,
    RenewDelegationTokenResponse, SaslAuthenticateResponse, SaslHandshakeResponse,
    ShareAcknowledgeResponse, ShareFetchResponse, ShareGroupDescribeResponse,
    ShareGroupHeartbeatResponse, ShareStateResponse, StreamsGroupDescribeResponse,
    StreamsGroupHeartbeatResponse, SyncGroupResponse, TxnOffsetCommitResponse,
    UnregisterBrokerResponse, UpdateFeaturesResponse, WriteTxnMarkersResponse,
};

/// Answers that are refused as a whole.
macro_rules! as_a_whole {
    ($($response:ty,)+) => {
        $(impl Refuse for $response {
            fn refuse(&mut self, code: ErrorCode) {
                self.error_code = code.code();
            }
        })+
    };
}

as_a_whole! {
    AddOffsetsToTxnResponse,
    AddRaftVoterResponse,
    RemoveRaftVoterResponse,
    AllocateProducerIdsResponse,
    AlterPartitionReassignmentsResponse,
    AlterPartitionResponse,
    AlterRemoteLogsResponse,
    DescribeAclsResponse,
    ListShareRecordsResponse,
    DescribeClusterResponse,
    DescribeLogDirsResponse,
    DescribeQuorumResponse,
    ElectLeadersResponse,
    EndTxnResponse,
    ListConfigResourcesResponse,
    ListTransactionsResponse,
    ListPartitionReassignmentsResponse,
    OffsetDeleteResponse,
    UnregisterBrokerResponse,
    UpdateFeaturesResponse,
    ApiVersionsResponse,
    BrokerHeartbeatResponse,
    BrokerRegistrationResponse,
    HeartbeatResponse,
    InitProducerIdResponse,
    JoinGroupResponse,
    LeaveGroupResponse,
    ListGroupsResponse,
    MetadataResponse,
    MirrorAppendResponse,
    DescribeFindingsResponse,
    DiscardFindingsResponse,
    SyncGroupResponse,
    DescribeClientQuotasResponse,
    DescribeUserScramCredentialsResponse,
    SaslAuthenticateResponse,
    AlterShareGroupOffsetsResponse,
    DeleteShareGroupOffsetsResponse,
    ShareAcknowledgeResponse,
    ShareFetchResponse,
    ShareStateResponse,
    SaslHandshakeResponse,
    CreateDelegationTokenResponse,
    RenewDelegationTokenResponse,
    ExpireDelegationTokenResponse,
    DescribeDelegationTokenResponse,
}

/// Returns true for success, and for the errors that report a coordinator's state. If the coordinator cannot commit that state, its
/// successor may decide otherwise, so the client must retry instead.
fn is_provisional(code: i16) -> bool {
    let codes = [
        ErrorCode::None,
        ErrorCode::ProducerFenced,
        ErrorCode::InvalidProducerEpoch,
        ErrorCode::InvalidProducerIdMapping,
        ErrorCode::InvalidTxnState,
        ErrorCode::TransactionAbortable,
        ErrorCode::UnknownMemberId,
        ErrorCode::FencedInstanceId,
        ErrorCode::IllegalGeneration,
        ErrorCode::StaleMemberEpoch,
        ErrorCode::RebalanceInProgress,
        ErrorCode::GroupIdNotFound,
        ErrorCode::NonEmptyGroup,
    ];
    codes.iter().any(|one| one.code() == code)
}

/// Answers that are refused row by row.
macro_rules! by_rows {
    ($($response:ty: |$body:ident| $rows:expr;)+) => {
        $(impl Refuse for $response {
            fn refuse(&mut self, code: ErrorCode) {
                let $body = self;
                $rows.filter(|row| is_provisional(row.error_code)).for_each(|row| row.error_code = code.code());
            }
        })+
    };
}

by_rows! {
    AlterClientQuotasResponse: |body| body.entries.iter_mut();
    AlterUserScramCredentialsResponse: |body| body.results.iter_mut();
    AlterConfigsResponse: |body| body.responses.iter_mut();
    AlterReplicaLogDirsResponse: |body| body.results.iter_mut().flat_map(|topic| &mut topic.partitions);
    CreateAclsResponse: |body| body.results.iter_mut();
    CreatePartitionsResponse: |body| body.results.iter_mut();
    DeleteAclsResponse: |body| body.filter_results.iter_mut();
    DeleteRecordsResponse: |body| body.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    DescribeConfigsResponse: |body| body.results.iter_mut();
    DescribeProducersResponse: |body| body.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    DescribeTopicPartitionsResponse: |body| body.topics.iter_mut();
    DescribeTransactionsResponse: |body| body.transaction_states.iter_mut();
    IncrementalAlterConfigsResponse: |body| body.responses.iter_mut();
    OffsetForLeaderEpochResponse: |body| body.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    DeleteGroupsResponse: |body| body.results.iter_mut();
    ConsumerGroupDescribeResponse: |body| body.groups.iter_mut();
    DescribeGroupsResponse: |body| body.groups.iter_mut();
    DescribeShareGroupOffsetsResponse: |body| body.groups.iter_mut();
    ShareGroupDescribeResponse: |body| body.groups.iter_mut();
    StreamsGroupDescribeResponse: |body| body.groups.iter_mut();
    ListOffsetsResponse: |body| body.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    OffsetCommitResponse: |body| body.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    TxnOffsetCommitResponse: |body| body.topics.iter_mut().flat_map(|topic| &mut topic.partitions);
    WriteTxnMarkersResponse: |body| {
        let topics = body.markers.iter_mut().flat_map(|marker| &mut marker.topics);
        topics.flat_map(|topic| &mut topic.partitions)
    };
    ProduceResponse: |body| body.responses.iter_mut().flat_map(|topic| &mut topic.partition_responses);
}

impl Refuse for AddPartitionsToTxnResponse {
    fn refuse(&mut self, code: ErrorCode) {
        let transactions = self.results_by_transaction.iter_mut();
        let topics = transactions.flat_map(|transaction| &mut transaction.topic_results);
        let topics = topics.chain(&mut self.results_by_topic_v3_and_below);
        let rows = topics.flat_map(|topic| &mut topic.results_by_partition);
        rows.filter(|row| is_provisional(row.partition_error_code))
            .for_each(|row| row.partition_error_code = code.code());
    }
}

impl Refuse for ConsumerGroupHeartbeatResponse {
    /// Also drops the epoch and the assignment, which may never be committed.
    fn refuse(&mut self, code: ErrorCode) {
        *self = Self {
            error_code: code.code(),
            ..Self::default()
        };
    }
}

impl Refuse for StreamsGroupHeartbeatResponse {
    /// Also drops the epoch and the tasks, which may never be committed.
    fn refuse(&mut self, code: ErrorCode) {
        *self = Self {
            error_code: code.code(),
            ..Self::default()
        };
    }
}

impl Refuse for FindCoordinatorResponse {
    fn refuse(&mut self, code: ErrorCode) {
        self.error_code = code.code();
        for row in &mut self.coordinators {
            row.error_code = code.code();
        }
    }
}

impl Refuse for ShareGroupHeartbeatResponse {
    /// Also drops the epoch and the assignment, which may never be committed.
    fn refuse(&mut self, code: ErrorCode) {
        *self = Self {
            error_code: code.code(),
            ..Self::default()
        };
    }
}

impl ErrorCode {
    /// Replaces COORDINATOR_NOT_AVAILABLE, which older Java consumers treat as fatal in an OffsetFetch response.
    pub(crate) fn for_offset_fetch(self) -> Self {
        match self {
            Self::CoordinatorNotAvailable => Self::NotCoordinator,
            code => code,
        }
    }
}

impl Refuse for OffsetFetchResponse {
    fn refuse(&mut self, code: ErrorCode) {
        let code = code.for_offset_fetch();
        self.error_code = code.code();
        for group in &mut self.groups {
            group.error_code = code.code();
        }
        let rows = self.topics.iter_mut();
        for row in rows.flat_map(|topic| &mut topic.partitions) {
            row.error_code = code.code();
        }
    }
}

impl Refuse for CreateTopicsResponse {
    fn refuse(&mut self, code: ErrorCode) {
        let rows = self.topics.iter_mut();
        rows.filter(|row| rests_on_topics(row.error_code))
            .for_each(|row| row.error_code = code.code());
    }
}

impl Refuse for DeleteTopicsResponse {
    fn refuse(&mut self, code: ErrorCode) {
        let rows = self.responses.iter_mut();
        rows.filter(|row| rests_on_topics(row.error_code))
            .for_each(|row| row.error_code = code.code());
    }
}

/// True for the codes that say which topics there are: they are no truer than the commands that they were decided on.
fn rests_on_topics(code: i16) -> bool {
    let codes = [
        ErrorCode::None,
        ErrorCode::TopicAlreadyExists,
        ErrorCode::UnknownTopicOrPartition,
        ErrorCode::UnknownTopicId,
    ];
    codes.iter().any(|one| one.code() == code)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A retry gets GROUP_ID_NOT_FOUND from a deletion that is not committed, and then the coordinator is deposed.
    #[test]
    fn an_error_from_uncommitted_state_becomes_retriable() {
        let mut response = DeleteGroupsResponse::default();
        response.results.resize_with(2, Default::default);
        response.results[0].error_code = ErrorCode::GroupIdNotFound.code();
        response.results[1].error_code = ErrorCode::GroupAuthorizationFailed.code();
        response.refuse(ErrorCode::NotCoordinator);
        let codes = [0, 1].map(|row| response.results[row].error_code);
        let expected = [
            ErrorCode::NotCoordinator,
            ErrorCode::GroupAuthorizationFailed,
        ];
        assert_eq!(codes, expected.map(ErrorCode::code));
    }
}
