//! Compares the data directory with the bookmark in the metadata, when the broker has registered and before it opens a log.

use alloc::string::String;

use super::peer_ends::PeerEnds;
use crate::finding::Cause;
use crate::ids::BrokerId;
use crate::image::Image;
use crate::names::folder;
use crate::replica::history::report_broker_rollback;
use crate::turn::Turn;
use crate::wire::Str;

/// Reports a directory with these `bookmarks` if it went back.
pub(super) fn check_directory(turn: &mut Turn<'_>, bookmarks: &[String], peer_ends: &PeerEnds) {
    let (broker, found) = (turn.me(), turn.image.index_of_bookmarks(bookmarks));
    let Some(expected) = found.and_then(|found| turn.image.bookmark_after(broker, found)) else {
        return;
    };
    // The metadata keeps one bookmark of a lost directory, without its id. It may be that of an empty one that has run in between.
    let lost = (expected.lost).filter(|index| !peer_ends.was_elsewhere_at(broker, *index));
    let went_back = !expected.is_replaced || lost > found;
    if went_back
        && let Some(partition) = dependent_partition(turn.image, broker, expected.is_replaced)
    {
        report_broker_rollback(turn, Cause::OldDirectory, broker, partition);
    }
}

/// Returns a partition that still takes the broker's replica for complete, because no other has taken over.
fn dependent_partition(image: &Image, broker: BrokerId, is_replaced: bool) -> Option<Str> {
    image.topics.iter().find_map(|(name, topic)| {
        let (number, _) = (0..).zip(&topic.partitions).find(|(number, partition)| {
            let key = (topic.id, *number);
            // The registration of another directory changes every partition whose ISR has the broker. An unchanged one was created
            // later, and has arrived in the same snapshot.
            let is_new = is_replaced && partition.partition_epoch == 0;
            // A copy that is known to be lost has its own report.
            partition.isr.contains(&broker) && partition.last_in_sync.is_none() && !is_new
                || partition.leader.is_none()
                    && image.complete_outside_isr(key).any(|id| id == broker)
                || image
                    .recovering(key)
                    .is_some_and(|known| known.complete.contains(&broker))
        })?;
        Some(folder(name, number).into())
    })
}
