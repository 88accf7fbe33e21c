//! Detects another broker that restarts with less than it had fsynced, as on a volume snapshot.
//!
//! Its replicated partitions catch up. But those of which it has the only copy went back too, and nothing else shows that.

use alloc::collections::BTreeMap;
use core::hash::{Hash, Hasher};

use crate::config::FlushPolicy;
use crate::ids::{BrokerId, Epoch, LogId, Offset};
use crate::image::Image;
use crate::note::Notice;
use crate::replica::leading::FollowerFetch;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::turn::Turn;

/// What each broker had stored when it was fenced. Equality and hash ignore it, because it only leads to a notice.
#[derive(Clone, Debug, Default)]
pub(super) struct PeerEnds(BTreeMap<BrokerId, BTreeMap<LogId, StoredEnd>>);

#[derive(Clone, Copy, Debug)]
struct StoredEnd {
    /// The records below it were committed, so only an unclean election truncates them.
    offset: Offset,
    last_epoch: Epoch,
    leader_epoch: Epoch,
    /// The lowest broker epoch of a later process.
    next_broker_epoch: i64,
}

impl PeerEnds {
    /// Must precede the changes of roles that the broker's fencing or registration causes.
    pub(super) fn on_broker(&mut self, turn: &Turn<'_>, table: &ReplicaTable, broker: BrokerId) {
        if turn.image.is_alive(broker) || !turn.can_quarantine() {
            return;
        }
        let stored = |partition: &Partition| {
            let offset = match partition.leading() {
                Some((leader, _)) => leader.progress(broker)?.flushed.min(partition.hw()),
                None => (partition.following()?.0.leader == broker).then(|| partition.hw())?,
            };
            let end = StoredEnd {
                offset,
                last_epoch: partition.log()?.last_epoch()?,
                leader_epoch: partition.role().epoch()?,
                next_broker_epoch: turn.image.index.0 as i64,
            };
            (partition.settings.flush == FlushPolicy::Sync).then_some((partition.id, end))
        };
        let ends = self.0.entry(broker).or_default();
        ends.retain(|log, _| table.get(*log).is_some());
        ends.extend(table.iter().filter_map(stored));
    }

    pub(super) fn on_fetch(
        &mut self,
        turn: &mut Turn<'_>,
        partition: &Partition,
        fetch: &FollowerFetch<'_>,
    ) {
        let (broker, row, image) = (fetch.follower, fetch.row, turn.image);
        // A Fetch without a high watermark probes an earlier offset.
        let names_log_end = fetch.is_registered && row.high_watermark >= 0;
        let Some(ends) = self.0.get_mut(&broker).filter(|_| names_log_end) else {
            return;
        };
        let Some(end) = ends.get_mut(&partition.id) else {
            return;
        };
        if image.broker_epoch(broker) < Some(end.next_broker_epoch) {
            end.offset = end.offset.min(row.fetch_offset);
            return;
        }
        // An empty log may have been quarantined as corrupt, and so may one that has followed another leader meanwhile.
        let went_back = row.fetch_offset < end.offset
            && row.last_fetched_epoch >= 0
            && image
                .partition(partition.topic_id, partition.number)
                .is_some_and(|placed| {
                    placed.unclean_epoch <= end.last_epoch
                        && placed.leader_epoch - 1 <= end.leader_epoch
                });
        ends.remove(&partition.id);
        if went_back {
            ends.clear();
            if has_only_copy(image, broker) {
                let partition = partition.folder().into();
                turn.notice(Notice::BrokerRolledBack { broker, partition });
            }
        }
    }
}

/// Returns true if the broker is the only complete replica of any partition.
fn has_only_copy(image: &Image, broker: BrokerId) -> bool {
    image.topics.values().any(|topic| {
        (0..).zip(&topic.partitions).any(|(number, partition)| {
            let mut complete = partition
                .isr
                .iter()
                .chain(image.eligible_leaders(topic.id, number));
            // A directory that is known to be lost or old has its own report.
            partition.last_in_sync.is_none()
                && complete.next() == Some(&broker)
                && complete.next().is_none()
        })
    })
}

impl PartialEq for PeerEnds {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for PeerEnds {}

impl Hash for PeerEnds {
    fn hash<H: Hasher>(&self, _: &mut H) {}
}
