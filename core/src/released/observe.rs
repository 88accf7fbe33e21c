//! What a node shows to its operators.

pub use crate::monitoring::{
    ClusterSeen, Condition, LogSeen, OffsetSeen, PartitionSeen, ShareSeen, Status, TieredSizes,
    cluster,
};

use super::api::Request;
use crate::ids::Offset;
use crate::wire::Uuid;

pub use crate::node::{share_offsets, unread_remote};

/// Returns the request that asks the leader of some partitions how far they are committed, and what lies at an offset of each. The
/// answer has a row for each, in their order, and at most one batch, of the first that has any.
pub fn ask_leader(partitions: impl Iterator<Item = (Uuid, i32, Offset)>) -> Request {
    crate::live::ask_leader(partitions)
        .try_into()
        .expect("0.3.0 has Fetch")
}
