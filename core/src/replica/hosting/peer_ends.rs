//! Detects another broker that restarts with less than it had fsynced, as on a volume snapshot.
//!
//! Its replicated partitions catch up. But the others went back too, and its bookmark does not show the loss of the last seconds.

use alloc::collections::BTreeMap;
use core::hash::{Hash, Hasher};

use crate::config::FlushPolicy;
use crate::finding::Cause;
use crate::ids::{BrokerId, Epoch, LogId, Offset};
use crate::image::{Image, PartitionImage};
use crate::replica::history::report_broker_rollback;
use crate::replica::leading::FollowerFetch;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::turn::Turn;

/// What each broker had stored when it was fenced or the leader changed, until its next Fetch. Equality and hash ignore it, because it
/// only leads to a notice.
#[derive(Clone, Debug, Default)]
pub(super) struct PeerEnds(BTreeMap<BrokerId, BTreeMap<LogId, StoredEnd>>);

#[derive(Clone, Copy, Debug)]
struct StoredEnd {
    /// The records below it were committed, so only an unclean election truncates them.
    offset: Offset,
    last_epoch: Epoch,
    /// The lowest broker epoch of a later process.
    next_broker_epoch: i64,
}

impl PeerEnds {
    /// Must precede the changes of roles that the broker's fencing or registration causes.
    pub(super) fn on_broker(&mut self, turn: &Turn<'_>, table: &ReplicaTable, broker: BrokerId) {
        if let Some(ends) = self.0.get_mut(&broker) {
            ends.retain(|log, _| table.get(*log).is_some());
        }
        for partition in table.iter() {
            self.record(turn, partition, broker);
        }
    }

    /// Must precede the replica's change of role.
    pub(super) fn on_partition(
        &mut self,
        turn: &Turn<'_>,
        partition: &Partition,
        placed: &PartitionImage,
    ) {
        for (broker, ends) in &mut self.0 {
            let is_obsolete = |end: &StoredEnd| {
                // Another leader has seen its new process.
                let has_rejoined = placed.isr.contains(broker)
                    && placed
                        .leader
                        .is_some_and(|id| id != turn.me() && id != *broker)
                    && turn.image.broker_epoch(*broker) >= Some(end.next_broker_epoch);
                has_rejoined || !placed.replicas.contains(broker)
            };
            if ends.get(&partition.id).is_some_and(is_obsolete) {
                ends.remove(&partition.id);
            }
        }
        if partition.role().epoch() != Some(placed.leader_epoch) {
            for broker in &placed.replicas {
                self.record(turn, partition, *broker);
            }
        }
    }

    fn record(&mut self, turn: &Turn<'_>, partition: &Partition, broker: BrokerId) {
        let is_checked = turn.can_quarantine() && partition.settings.flush == FlushPolicy::Sync;
        let Some((last_epoch, offset)) = stored_by(broker, partition).filter(|_| is_checked) else {
            return;
        };
        let next_broker_epoch = turn.image.index.0 as i64;
        let entry = self.0.entry(broker).or_default().entry(partition.id);
        let end = entry.or_insert(StoredEnd {
            offset,
            last_epoch,
            next_broker_epoch,
        });
        (end.last_epoch, end.offset) = (end.last_epoch, end.offset).max((last_epoch, offset));
    }

    pub(super) fn on_fetch(
        &mut self,
        turn: &mut Turn<'_>,
        partition: &Partition,
        fetch: &FollowerFetch<'_>,
        broker_epoch: i64,
    ) {
        let (broker, row, image) = (fetch.follower, fetch.row, turn.image);
        if !fetch.is_registered {
            if Some(broker_epoch) < image.broker_epoch(broker) {
                return;
            }
            // A new process can catch up before this broker learns of its registration.
            self.record(turn, partition, broker);
        }
        // A Fetch without a high watermark probes an earlier offset.
        let names_log_end = || {
            row.high_watermark >= 0
                && partition
                    .leading()
                    .is_some_and(|(leader, _)| leader.epoch == row.current_leader_epoch)
        };
        let Some(ends) = self.0.get_mut(&broker).filter(|_| names_log_end()) else {
            return;
        };
        let Some(end) = ends.remove(&partition.id) else {
            return;
        };
        // An empty log may have been quarantined as corrupt.
        let went_back = row.fetch_offset < end.offset
            && row.last_fetched_epoch >= 0
            && broker_epoch >= end.next_broker_epoch
            && (image.partition(partition.topic_id, partition.number))
                .is_some_and(|placed| placed.unclean_epoch <= end.last_epoch);
        if went_back {
            ends.clear();
            if may_have_lost_records(image, broker, end.next_broker_epoch) {
                let partition = partition.folder().into();
                report_broker_rollback(turn, Cause::BehindPeer, broker, partition);
            }
        }
    }
}

/// Returns this replica's last epoch, and the committed offset that its leader or follower `broker` is known to have stored.
fn stored_by(broker: BrokerId, partition: &Partition) -> Option<(Epoch, Offset)> {
    let offset = match partition.leading() {
        Some((leader, _)) => leader.progress(broker)?.flushed.min(partition.hw()),
        None => (partition.following()?.0.leader == broker).then(|| partition.hw())?,
    };
    Some((partition.log()?.last_epoch()?, offset))
}

/// Returns true if the broker has a partition of which no other complete replica has been running since the metadata index `since`.
fn may_have_lost_records(image: &Image, broker: BrokerId, since: i64) -> bool {
    let has_kept_running = |id: &BrokerId| {
        *id != broker && image.is_alive(*id) && image.broker_epoch(*id) < Some(since)
    };
    image.topics.values().any(|topic| {
        (0..).zip(&topic.partitions).any(|(number, partition)| {
            let mut complete = partition
                .isr
                .iter()
                .chain(image.eligible_leaders(topic.id, number));
            // A directory that is known to be lost or old has its own report.
            partition.last_in_sync.is_none()
                && partition.replicas.contains(&broker)
                && !complete.any(has_kept_running)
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
