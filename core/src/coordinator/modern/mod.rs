//! What consumer groups (KIP-848) and Streams groups (KIP-1071) have in common. Kafka calls them modern groups.

mod edit;
mod members;

use alloc::collections::BTreeMap;

use crate::error::{ErrorCode, Reject};
use crate::wire::Str;

pub(super) use edit::{Edit, GroupChange};
pub(crate) use members::Members;
pub(super) use members::{MemberInfo, STATIC_LEAVE_EPOCH};

/// Returns the error after which a client gives up its assignment, and joins with all of its fields.
pub(crate) fn must_rejoin(why: &str) -> Reject {
    Reject::new(ErrorCode::UnknownMemberId, why)
}

/// Rejects a member whose group has expired, or was deleted or converted, while the member was paused.
/// Clients treat GROUP_ID_NOT_FOUND as fatal, although a join would succeed.
pub(super) fn check_group_exists(exists: bool, member_epoch: i32) -> Result<(), Reject> {
    if member_epoch > 0 && !exists {
        return Err(must_rejoin("the member's group no longer exists"));
    }
    Ok(())
}

/// Sets or removes a map's entry, and returns the old value.
pub(super) fn replace<V>(map: &mut BTreeMap<Str, V>, key: &Str, value: Option<V>) -> Option<V> {
    match value {
        Some(value) => map.insert(key.clone(), value),
        None => map.remove(key),
    }
}
