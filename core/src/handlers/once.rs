//! What a request names more than once is answered once: a small request must not ask for an answer of any size.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use crate::error::{ErrorCode, Reject};
use crate::wire::generated::FetchRequest;
use crate::wire::{Str, Uuid};

/// The items whose keys did not come before, in their order.
pub(super) fn once<T, K: Ord>(
    items: impl IntoIterator<Item = T>,
    key: impl Fn(&T) -> K,
) -> impl Iterator<Item = T> {
    let mut seen = BTreeSet::new();
    let is_new = move |item: &T| seen.insert(key(item));
    items.into_iter().filter(is_new)
}

/// Takes out the partitions that a fetch names again.
pub(super) fn fetch_once(request: &mut FetchRequest) {
    let mut seen: BTreeMap<(Str, Uuid), BTreeSet<i32>> = BTreeMap::new();
    for topic in &mut request.topics {
        let seen = seen
            .entry((topic.topic.clone(), topic.topic_id))
            .or_default();
        topic
            .partitions
            .retain(|asked| seen.insert(asked.partition));
    }
    request.topics.retain(|topic| !topic.partitions.is_empty());
}

/// What is named more than once, where as in Kafka each of them is refused.
pub(super) fn repeated<K: Ord + Clone>(keys: impl Iterator<Item = K>) -> BTreeSet<K> {
    let mut seen = BTreeSet::new();
    let again = keys.filter(|key| !seen.insert(key.clone()));
    let again: Vec<K> = again.collect();
    again.into_iter().collect()
}

/// Fails for a topic that a request repeats. As in Kafka, none of its entries takes effect.
pub(super) fn refuse_repeated_topic<K: Ord>(
    repeated: &BTreeSet<K>,
    topic: &K,
) -> Result<(), Reject> {
    if repeated.contains(topic) {
        let why = "Duplicate topic name.";
        return Err(Reject::new(ErrorCode::InvalidRequest, why));
    }
    Ok(())
}
