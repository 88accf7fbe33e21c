//! Today's messages. Unstable, for Highwater's own crates: a struct here may get new fields in any release.
//!
//! Generated from `core/schemas` by `ci/tools/codegen`; do not edit.

pub use crate::generated::*;

pub mod apis;
pub mod bookmark_record;
pub mod broker_heartbeat_request;
pub mod broker_heartbeat_response;
pub mod broker_record;
pub mod broker_registration_request;
pub mod cluster_record;
pub mod describe_findings_request;
pub mod describe_findings_response;
pub mod describe_share_group_offsets_request;
pub mod describe_share_group_offsets_response;
pub mod discard_findings_request;
pub mod discard_findings_response;
pub mod elected_end_record;
pub mod image_extension;
pub mod last_copy_lost_record;
pub mod later_metadata_record;
pub mod list_share_records_request;
pub mod list_share_records_response;
pub mod log_checkpoint;
pub mod mirror_append_request;
pub mod mirror_append_response;
pub mod raft_fork_record;
pub mod raft_history;
pub mod raft_introduction;
pub mod raft_join_request;
pub mod raft_join_response;
pub mod share_partition_value;
pub mod share_state_request;
pub mod transaction_log_value;
pub mod write_txn_markers_request;
pub mod write_txn_markers_response;

pub use bookmark_record::BookmarkRecord;
pub use broker_heartbeat_request::BrokerHeartbeatRequest;
pub use broker_heartbeat_response::BrokerHeartbeatResponse;
pub use broker_record::BrokerRecord;
pub use broker_registration_request::BrokerRegistrationRequest;
pub use cluster_record::ClusterRecord;
pub use describe_findings_request::DescribeFindingsRequest;
pub use describe_findings_response::DescribeFindingsResponse;
pub use describe_share_group_offsets_request::DescribeShareGroupOffsetsRequest;
pub use describe_share_group_offsets_response::DescribeShareGroupOffsetsResponse;
pub use discard_findings_request::DiscardFindingsRequest;
pub use discard_findings_response::DiscardFindingsResponse;
pub use elected_end_record::ElectedEndRecord;
pub use image_extension::ImageExtension;
pub use last_copy_lost_record::LastCopyLostRecord;
pub use later_metadata_record::LaterMetadataRecord;
pub use list_share_records_request::ListShareRecordsRequest;
pub use list_share_records_response::ListShareRecordsResponse;
pub use log_checkpoint::LogCheckpoint;
pub use mirror_append_request::MirrorAppendRequest;
pub use mirror_append_response::MirrorAppendResponse;
pub use raft_fork_record::RaftForkRecord;
pub use raft_history::RaftHistory;
pub use raft_introduction::RaftIntroduction;
pub use raft_join_request::RaftJoinRequest;
pub use raft_join_response::RaftJoinResponse;
pub use share_partition_value::SharePartitionValue;
pub use share_state_request::ShareStateRequest;
pub use transaction_log_value::TransactionLogValue;
pub use write_txn_markers_request::WriteTxnMarkersRequest;
pub use write_txn_markers_response::WriteTxnMarkersResponse;

/// Expands to the items in the braces only if the message before them is not the type of release 0.3.0.
#[doc(hidden)]
#[macro_export]
macro_rules! if_changed {
(BookmarkRecord { $($item:item)* }) => { $($item)* };
(BrokerHeartbeatRequest { $($item:item)* }) => { $($item)* };
(BrokerHeartbeatResponse { $($item:item)* }) => { $($item)* };
(BrokerRecord { $($item:item)* }) => { $($item)* };
(BrokerRegistrationRequest { $($item:item)* }) => { $($item)* };
(ClusterRecord { $($item:item)* }) => { $($item)* };
(DescribeFindingsRequest { $($item:item)* }) => { $($item)* };
(DescribeFindingsResponse { $($item:item)* }) => { $($item)* };
(DescribeShareGroupOffsetsRequest { $($item:item)* }) => { $($item)* };
(DescribeShareGroupOffsetsResponse { $($item:item)* }) => { $($item)* };
(DiscardFindingsRequest { $($item:item)* }) => { $($item)* };
(DiscardFindingsResponse { $($item:item)* }) => { $($item)* };
(ElectedEndRecord { $($item:item)* }) => { $($item)* };
(ImageExtension { $($item:item)* }) => { $($item)* };
(LastCopyLostRecord { $($item:item)* }) => { $($item)* };
(LaterMetadataRecord { $($item:item)* }) => { $($item)* };
(ListShareRecordsRequest { $($item:item)* }) => { $($item)* };
(ListShareRecordsResponse { $($item:item)* }) => { $($item)* };
(LogCheckpoint { $($item:item)* }) => { $($item)* };
(MirrorAppendRequest { $($item:item)* }) => { $($item)* };
(MirrorAppendResponse { $($item:item)* }) => { $($item)* };
(RaftForkRecord { $($item:item)* }) => { $($item)* };
(RaftHistory { $($item:item)* }) => { $($item)* };
(RaftIntroduction { $($item:item)* }) => { $($item)* };
(RaftJoinRequest { $($item:item)* }) => { $($item)* };
(RaftJoinResponse { $($item:item)* }) => { $($item)* };
(SharePartitionValue { $($item:item)* }) => { $($item)* };
(ShareStateRequest { $($item:item)* }) => { $($item)* };
(TransactionLogValue { $($item:item)* }) => { $($item)* };
(WriteTxnMarkersRequest { $($item:item)* }) => { $($item)* };
(WriteTxnMarkersResponse { $($item:item)* }) => { $($item)* };
($same:ident { $($item:item)* }) => {};
}
