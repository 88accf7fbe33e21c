//! Compares the data directory with the bookmark in the metadata, when the broker has registered and before it opens a log.

use super::Replicas;
use crate::ids::{BrokerId, MetaIndex};
use crate::image::Image;
use crate::names::folder;
use crate::note::Notice;
use crate::turn::Turn;
use crate::wire::Str;

impl Replicas {
    /// `found` is the latest bookmark in the directory.
    pub(crate) fn check_directory(&mut self, turn: &mut Turn<'_>, found: MetaIndex) {
        let broker = turn.me();
        let Some(expected) = turn.image.bookmark_after(broker, found) else {
            return;
        };
        if expected.is_replaced {
            // If a restore was undone, its logs have records that no leader has seen.
            self.continuity.on_directory_replaced();
        }
        let went_back = !expected.is_replaced || expected.lost > Some(found);
        if went_back && let Some(partition) = dependent_partition(turn.image, broker) {
            turn.notice(Notice::BrokerRolledBack { broker, partition });
        }
    }
}

/// Returns a partition that still takes the broker's replica for complete, because no other has taken over.
fn dependent_partition(image: &Image, broker: BrokerId) -> Option<Str> {
    image.topics.iter().find_map(|(name, topic)| {
        let (number, _) = (0..).zip(&topic.partitions).find(|(number, partition)| {
            let key = (topic.id, *number);
            // A copy that is known to be lost has its own report.
            partition.isr.contains(&broker) && partition.last_in_sync.is_none()
                || partition.leader.is_none()
                    && image.complete_outside_isr(key).any(|id| id == broker)
                || image
                    .recovering(key)
                    .is_some_and(|known| known.complete.contains(&broker))
        })?;
        Some(folder(name, number).into())
    })
}
