//! The request handlers, one file for each API or family. [`crate::protocol`] lists the APIs.

mod acls;
mod admin;
mod admission;
pub mod api_versions;
mod authorize;
mod cluster;
mod configs;
mod consumer_groups;
pub(crate) mod delegation_tokens;
mod deleted_records;
mod describe_transactions;
mod epochs;
mod fetch;
mod find_coordinator;
mod findings;
mod groups;
mod hurry;
mod init_producer_id;
mod internal_topics;
mod list_offsets;
mod log_dirs;
mod log_levels;
mod metadata;
mod mirror;
mod offsets;
mod once;
mod operations;
mod produce;
mod quorum;
mod quotas;
mod reassignments;
mod records;
mod scram;
mod share_fetch;
mod share_groups;
mod share_offsets;
mod streams_groups;
mod topic_partitions;
mod topics;
mod transactions;
mod txn_markers;
mod txn_offsets;
mod voters;

pub(crate) use acls::{create_acls, delete_acls, describe_acls, unavailable};
pub(crate) use admin::{
    alter_configs, create_partitions, elect_leaders, incremental_alter_configs, unregister_broker,
    update_features,
};
pub(crate) use admission::on_admission;
pub(crate) use authorize::{admit, unanswered};
pub(crate) use cluster::describe_cluster;
pub(crate) use configs::{describe_configs, list_config_resources};
pub(crate) use consumer_groups::{consumer_group_describe, consumer_group_heartbeat};
pub(crate) use deleted_records::on_log_starts;
pub(crate) use describe_transactions::{
    describe_producers, describe_transactions, list_transactions,
};
pub(crate) use epochs::offset_for_leader_epoch;
pub(crate) use fetch::{
    check_epoch, end_fetch, fetch, is_still_idle, large_fetch_size, on_remote_chunk,
    on_remote_reads_timer, wake, wake_followers,
};
pub(crate) use find_coordinator::find_coordinator;
pub(crate) use findings::{describe_findings, discard_findings};
pub(crate) use groups::{
    delete_groups, describe_groups, heartbeat, join_group, leave_group, list_groups, sync_group,
};
pub(crate) use hurry::hurry_logs;
pub(crate) use init_producer_id::{ProducerIds, init_producer_id};
pub(crate) use list_offsets::{fail_searches, list_offsets, on_searched};
pub(crate) use log_dirs::{alter_replica_log_dirs, describe_log_dirs};
pub(crate) use log_levels::LogLevels;
pub(crate) use metadata::metadata;
pub(crate) use mirror::mirror_append;
pub(crate) use offsets::{offset_commit, offset_delete, offset_fetch};
pub(crate) use produce::produce;
pub(crate) use quorum::describe_quorum;
pub(crate) use quotas::{MutationQuota, alter_client_quotas, describe_client_quotas};
pub(crate) use reassignments::{alter_partition_reassignments, list_partition_reassignments};
pub(crate) use records::delete_records;
pub(crate) use scram::{
    alter_user_scram_credentials, describe_user_scram_credentials, unexpected_sasl_authenticate,
    unexpected_sasl_handshake,
};
pub(crate) use share_fetch::{share_acknowledge, share_fetch};
pub(crate) use share_groups::{share_group_describe, share_group_heartbeat, share_state};
pub(crate) use share_offsets::{
    alter_share_group_offsets, delete_share_group_offsets, describe_share_group_offsets,
    list_share_records, on_high_watermarks, respond_with_known_lag,
};
pub(crate) use streams_groups::{
    on_internal_topics, streams_group_describe, streams_group_heartbeat,
};
pub(crate) use topic_partitions::describe_topic_partitions;
pub(crate) use topics::{create_topics, delete_topics};
pub(crate) use transactions::{add_offsets_to_txn, add_partitions_to_txn, end_txn};
pub(crate) use txn_markers::{MarkerFences, write_txn_markers};
pub(crate) use txn_offsets::txn_offset_commit;
pub(crate) use voters::{add_raft_voter, on_voters_changed, remove_raft_voter};
