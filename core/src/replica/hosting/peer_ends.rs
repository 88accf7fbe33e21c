//! Detects another broker that restarts with less than it had fsynced, as on a volume snapshot.
//!
//! Its replicated partitions catch up. But the others went back too, and its bookmark does not show the loss of the last seconds.
//!
//! Only the ends of one data directory are compared:
//!
//! 1. Broker 3 has offsets 0 to 9, and stops.
//! 2. Its volume is mounted late, so it starts on an empty directory, and copies offsets 0 to 19.
//! 3. It restarts on its volume, and fetches from offset 10. That is less than it had, but neither directory has lost anything.
//!
//! An end is forgotten once the broker can copy from a third one, because it may quarantine a corrupt log and copy only a part of it again.

use alloc::collections::BTreeMap;
use core::cmp::Ordering;
use core::hash::{Hash, Hasher};

use crate::config::FlushPolicy;
use crate::finding::Cause;
use crate::ids::{BrokerId, Epoch, LogId, MetaIndex, Offset};
use crate::image::{Image, PartitionImage, Registration};
use crate::replica::history::report_broker_rollback;
use crate::replica::leading::FollowerFetch;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::turn::Turn;
use crate::wire::Uuid;

/// What each broker had stored when it was fenced or the leader changed, until its next Fetch. Equality and hash ignore it, because it
/// only leads to a report.
#[derive(Clone, Debug, Default)]
pub(super) struct PeerEnds(BTreeMap<BrokerId, Peer>);

#[derive(Clone, Debug)]
struct Peer {
    /// That of its latest registration.
    directory: Directory,
    /// The one before, which may return.
    former: Option<Directory>,
    /// The index at which this broker has learned of the change.
    replaced_at: Option<MetaIndex>,
    /// The first Fetches of a process whose registration, and so whose directory, this broker has yet to learn.
    early_fetches: BTreeMap<LogId, FetchedEnd>,
}

#[derive(Clone, Debug)]
struct Directory {
    id: Uuid,
    /// The broker epoch from which the broker is known to have run on it without a break.
    since: i64,
    ends: BTreeMap<LogId, StoredEnd>,
}

/// The log end that a Fetch names.
#[derive(Clone, Copy, Debug)]
struct FetchedEnd {
    offset: Offset,
    last_epoch: Epoch,
    broker_epoch: i64,
    /// The follower is comparing its last batches, so its log may end later.
    is_probe: bool,
}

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
    pub(super) fn on_broker(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        broker: BrokerId,
    ) {
        for partition in table.iter() {
            self.record(turn, partition, broker);
            self.forget_outdated(turn, partition);
        }
        let Some(registered) = turn.image.brokers.get(&broker) else {
            return;
        };
        let peer = self.0.entry(broker).or_insert_with(|| Peer {
            directory: Directory::of(registered),
            former: None,
            replaced_at: None,
            early_fetches: BTreeMap::new(),
        });
        if peer.directory.id != registered.directory {
            let mut next = Directory::of(registered);
            if let Some(former) = peer.former.take().filter(|former| former.id == next.id) {
                next.ends = former.ends;
            }
            peer.former = Some(core::mem::replace(&mut peer.directory, next));
            peer.replaced_at = Some(turn.image.index);
        }
        for directory in peer.former.iter_mut().chain([&mut peer.directory]) {
            directory.ends.retain(|log, _| table.get(*log).is_some());
        }
        for (log, fetched) in core::mem::take(&mut peer.early_fetches) {
            match (fetched.broker_epoch.cmp(&registered.epoch), table.get(log)) {
                (Ordering::Greater, Some(_)) => _ = peer.early_fetches.insert(log, fetched),
                (Ordering::Equal, Some(partition)) => {
                    peer.compare(turn, partition, broker, fetched)
                }
                // A snapshot has skipped that process, or the replica is gone.
                _ => {}
            }
        }
    }

    /// Must precede the replica's change of role.
    pub(super) fn on_partition(
        &mut self,
        turn: &Turn<'_>,
        partition: &Partition,
        placed: &PartitionImage,
    ) {
        for (broker, peer) in &mut self.0 {
            if !placed.replicas.contains(broker) {
                for directory in peer.former.iter_mut().chain([&mut peer.directory]) {
                    directory.ends.remove(&partition.id);
                }
            }
        }
        if partition.role().epoch() != Some(placed.leader_epoch) {
            for broker in &placed.replicas {
                // The role that ends now still describes a former directory, for which `on_broker` has recorded it.
                let replaced_at = self.0.get(broker).and_then(|peer| peer.replaced_at);
                if replaced_at != Some(turn.image.index) {
                    self.record(turn, partition, *broker);
                }
            }
        }
        self.forget_outdated(turn, partition);
    }

    /// Forgets the ends of the brokers that follow a third one, and that have restarted or are outside the ISR.
    fn forget_outdated(&mut self, turn: &Turn<'_>, partition: &Partition) {
        let image = turn.image;
        let Some(placed) = image.partition(partition.topic_id, partition.number) else {
            return;
        };
        let Some(leader) = placed.leader.filter(|leader| *leader != turn.me()) else {
            return;
        };
        for broker in placed.replicas.iter().filter(|broker| **broker != leader) {
            let Some(ends) = self.0.get_mut(broker).map(|peer| &mut peer.directory.ends) else {
                continue;
            };
            let has_restarted =
                |end: &StoredEnd| image.broker_epoch(*broker) >= Some(end.next_broker_epoch);
            let is_catching_up = image.is_alive(*broker) && !placed.isr.contains(broker);
            if is_catching_up || ends.get(&partition.id).is_some_and(has_restarted) {
                ends.remove(&partition.id);
            }
        }
    }

    fn record(&mut self, turn: &Turn<'_>, partition: &Partition, broker: BrokerId) {
        let is_checked = partition.settings.flush == FlushPolicy::Sync;
        let stored = stored_by(broker, partition).filter(|_| is_checked);
        let Some(((last_epoch, offset), peer)) = stored.zip(self.0.get_mut(&broker)) else {
            return;
        };
        let end = (peer.directory.ends.entry(partition.id)).or_insert(StoredEnd {
            offset,
            last_epoch,
            next_broker_epoch: turn.image.index.0 as i64,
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
        let (broker, row) = (fetch.follower, fetch.row);
        let led =
            (partition.leading()).filter(|(leader, _)| leader.epoch == row.current_leader_epoch);
        let Some(((_, log), peer)) = led.zip(self.0.get_mut(&broker)) else {
            return;
        };
        // A probe shows what the follower has had at least, and must count:
        //
        // 1. Broker 3 has fsynced offsets 0 to 31, remembers the high watermark 31, and loses power.
        // 2. The leader compacts offset 31.
        // 3. Broker 3 probes from offset 32, finds its last batch different, truncates it, and then fetches from offset 31.
        let is_probe = row.high_watermark < 0;
        let shared = log.epochs.end_of(row.last_fetched_epoch, log.end());
        let fetched = FetchedEnd {
            is_probe,
            offset: match shared.filter(|_| is_probe) {
                Some((_, end)) => row.fetch_offset.min(end),
                None => row.fetch_offset,
            },
            last_epoch: row.last_fetched_epoch,
            broker_epoch,
        };
        if fetch.is_registered {
            peer.compare(turn, partition, broker, fetched);
        } else if Some(broker_epoch) > turn.image.broker_epoch(broker) {
            // A new process can catch up before this broker learns of its registration.
            let first = peer.early_fetches.entry(partition.id).or_insert(fetched);
            if first.is_probe {
                let offset = first.offset.max(fetched.offset);
                *first = FetchedEnd { offset, ..fetched };
            }
        }
    }

    /// Returns true if `broker` is known to have run on another directory than its present one at this index.
    pub(super) fn was_elsewhere_at(&self, broker: BrokerId, index: MetaIndex) -> bool {
        self.0.get(&broker).is_some_and(|peer| {
            let former = peer.former.as_ref();
            former.is_some_and(|former| {
                (former.since..peer.directory.since).contains(&(index.0 as i64))
            })
        })
    }
}

impl Directory {
    fn of(registered: &Registration) -> Self {
        Self {
            id: registered.directory,
            since: registered.epoch,
            ends: BTreeMap::new(),
        }
    }
}

impl Peer {
    /// Reports the broker if its first Fetch names less than its directory had stored.
    fn compare(
        &mut self,
        turn: &mut Turn<'_>,
        partition: &Partition,
        broker: BrokerId,
        fetched: FetchedEnd,
    ) {
        let end = self.directory.ends.get(&partition.id).copied();
        let Some(end) = end.filter(|end| !fetched.is_probe || fetched.offset >= end.offset) else {
            return;
        };
        self.directory.ends.remove(&partition.id);
        // An empty log may have been quarantined as corrupt.
        let went_back = fetched.offset < end.offset
            && fetched.last_epoch >= 0
            && fetched.broker_epoch >= end.next_broker_epoch
            && (turn.image.partition(partition.topic_id, partition.number))
                .is_some_and(|placed| placed.unclean_epoch <= end.last_epoch);
        if went_back {
            self.directory.ends.clear();
            if may_have_lost_records(turn.image, broker, end.next_broker_epoch) {
                report_broker_rollback(turn, Cause::BehindPeer, broker, partition.folder().into());
            }
        }
    }
}

/// Returns this replica's last epoch, and the committed offset that its leader or follower `broker` is known to have stored.
fn stored_by(broker: BrokerId, partition: &Partition) -> Option<(Epoch, Offset)> {
    // A follower that lags may begin its copy of a compacted log again, and stop in the middle of that truncation.
    let may_restart_copy = partition.settings.compaction.is_some() || partition.was_compacted();
    let offset = match partition.leading() {
        Some((leader, _)) => Some(leader.progress(broker)?.flushed.min(partition.hw()))
            .filter(|stored| *stored == partition.hw() || !may_restart_copy)?,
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
