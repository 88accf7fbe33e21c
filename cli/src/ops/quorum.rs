//! The state of the metadata quorum.

pub(crate) use highwater_client::admin::quorum::{Quorum, describe};
use highwater_core::wire::Uuid;
use highwater_core::wire::generated::describe_quorum_response::ReplicaState;
use serde::Serialize;

/// How far a voter or an observer has replicated the metadata log.
#[derive(Serialize)]
pub(crate) struct Progress {
    pub(crate) node: i32,
    pub(crate) log_end: i64,
    pub(crate) behind: i64,
    pub(crate) last_contact_ms: Option<i64>,
    pub(crate) directory: Option<String>,
}

pub(crate) fn progress(quorum: &Quorum, nodes: &[ReplicaState]) -> Vec<Progress> {
    let end = quorum
        .voters
        .iter()
        .map(|voter| voter.log_end_offset)
        .max()
        .unwrap_or(0);
    let row = |node: &ReplicaState| Progress {
        node: node.replica_id,
        log_end: node.log_end_offset,
        behind: end - node.log_end_offset,
        last_contact_ms: quorum.last_contact_ms(node),
        directory: (node.replica_directory_id != Uuid::ZERO)
            .then(|| node.replica_directory_id.to_string()),
    };
    nodes.iter().map(row).collect()
}
