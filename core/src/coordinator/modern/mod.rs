//! What consumer groups (KIP-848) and Streams groups (KIP-1071) have in common. Kafka calls them modern groups.

mod edit;
mod members;

use alloc::collections::BTreeMap;

use crate::wire::Str;

pub(super) use edit::{Edit, GroupChange};
pub(crate) use members::Members;
pub(super) use members::{MemberInfo, STATIC_LEAVE_EPOCH};

/// Sets or removes a map's entry, and returns the old value.
pub(super) fn replace<V>(map: &mut BTreeMap<Str, V>, key: &Str, value: Option<V>) -> Option<V> {
    match value {
        Some(value) => map.insert(key.clone(), value),
        None => map.remove(key),
    }
}
