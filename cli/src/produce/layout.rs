//! The partitions of the topic that `produce` writes to.

use std::time::Duration;

use highwater_client::{Topic, partition_of};
use highwater_core::wire::Uuid;
use highwater_io_real::clock;

use crate::ops::topics::is_offline;

/// After a topic has grown, a key can go to its former partition for this long.
const MAX_AGE: Duration = Duration::from_secs(1);

pub(super) struct Layout {
    pub(super) topic_id: Uuid,
    count: usize,
    /// The partitions that have a leader, in order.
    online: Vec<i32>,
    checked_at: Duration,
}

impl Layout {
    pub(super) fn of(topic: &Topic) -> Self {
        let online = topic.partitions.iter().filter(|one| !is_offline(one));
        let mut online = Vec::from_iter(online.map(|one| one.partition_index));
        online.sort_unstable();
        Self {
            topic_id: topic.topic_id,
            count: topic.partitions.len().max(1),
            online,
            checked_at: clock::mono(),
        }
    }

    pub(super) fn is_old(&self) -> bool {
        clock::mono() > self.checked_at + MAX_AGE
    }

    /// Postpones the next lookup, after one has failed.
    pub(super) fn keep(&mut self) {
        self.checked_at = clock::mono();
    }

    pub(super) fn has(&self, partition: i32) -> bool {
        usize::try_from(partition).is_ok_and(|index| index < self.count)
    }

    /// Returns a key's partition, even if it is offline. Without a key, `turn` selects a partition that has a leader.
    pub(super) fn choose(&self, key: Option<&[u8]>, turn: usize) -> i32 {
        match key {
            Some(key) => partition_of(key, self.count) as i32,
            None if self.online.is_empty() => (turn % self.count) as i32,
            None => self.online[turn % self.online.len()],
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_records_without_a_key_avoid_an_offline_partition() {
        let layout = |online| Layout {
            topic_id: Uuid::ZERO,
            count: 3,
            online,
            checked_at: Duration::ZERO,
        };
        let chosen = |layout: Layout| [0, 1, 2].map(|round| layout.choose(None, round));
        assert_eq!(chosen(layout(vec![1, 2])), [1, 2, 1]);
        assert_eq!(chosen(layout(vec![])), [0, 1, 2]);
        assert_eq!(layout(vec![1, 2]).choose(Some(b"abc"), 0), 0);
    }
}
