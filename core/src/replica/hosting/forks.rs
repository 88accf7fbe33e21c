//! Compares a log that may have been restored with its partition by its records.
//!
//! A backup that has run uses the same leader epochs as its original, and so can two recoveries. Two logs that have forked
//! differ at almost every later offset, so one batch is compared. A follower reads its last batch before it follows, and `epoch_check.rs` compares
//! it with the leader's. If only an object has it, `tiering/restart.rs` does. After a recovery, the elected leader of a tiered partition
//! compares the last offset that an object has too.
//!
//! That leader waits while its store fails or is the wrong one. After any other failed read the replica goes on: corruption and lost
//! objects have their own reports.

use alloc::collections::BTreeMap;

use super::Replicas;
use crate::ids::{Epoch, Gen, LogId, Offset, ReadId};
use crate::image::PartitionImage;
use crate::log::LastBatch;
use crate::replica::partition::Partition;
use crate::replica::table::ReplicaTable;
use crate::turn::{Chunk, Owner, Read, Turn};

/// The logs whose records are being compared, or have been.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Comparisons(BTreeMap<LogId, Comparison>);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Comparison {
    /// It is valid for this leader epoch and this generation of the log.
    scope: (Epoch, Gen),
    /// The read that the replica waits for.
    read: Option<ReadId>,
    /// A leader's own batch, while it reads the object.
    own: Option<LastBatch>,
    /// The store has failed that read, and the comparison starts again with the next timer.
    has_failed: bool,
}

impl Partition {
    /// Returns the offset whose batch must be read before this replica takes its role.
    fn offset_to_compare(&self, turn: &Turn<'_>, placed: &PartitionImage) -> Option<Offset> {
        let log = self.log().filter(|_| self.may_have_forked(placed))?;
        if placed.leader? != turn.me() {
            let is_due = !placed.isr.contains(&turn.me()) && log.segments.last_batch().is_none();
            return is_due.then(|| log.end() - 1);
        }
        let remote = turn.image.remote_log(self.topic_id, self.number)?;
        let last = log.end().min(self.remote_end()?) - 1;
        let is_elected = placed.leader_epoch == placed.unclean_epoch
            && self.leading().is_none()
            && placed.was_recovered_since(log.last_epoch()?);
        (is_elected && last >= log.start().max(remote.start())).then_some(last)
    }
}

impl Comparisons {
    /// Starts a comparison if one is due. Returns true if the replica must wait for it.
    pub(super) fn awaits(
        &mut self,
        turn: &mut Turn<'_>,
        table: &ReplicaTable,
        id: LogId,
        placed: &PartitionImage,
    ) -> bool {
        let partition = table.partition(id);
        let Some(offset) = partition.offset_to_compare(turn, placed) else {
            self.0.remove(&id);
            return false;
        };
        let scope = (placed.leader_epoch, partition.generation());
        if let Some(comparison) = self.0.get(&id).filter(|one| one.scope == scope) {
            return comparison.read.is_some() || comparison.has_failed;
        }
        let (read, own) = (table.read(turn, batch_at(id, offset, false)), None);
        self.0.insert(
            id,
            Comparison {
                scope,
                read,
                own,
                has_failed: false,
            },
        );
        read.is_some()
    }

    /// Forgets a comparison that has failed. Returns true if there was one.
    pub(super) fn retry(&mut self, id: LogId) -> bool {
        self.0.get(&id).is_some_and(|one| one.has_failed) && self.0.remove(&id).is_some()
    }

    pub(super) fn on_removed(&mut self, id: LogId) {
        self.0.remove(&id);
    }
}

impl Replicas {
    /// Sees every completed read. Continues a comparison, or tracks the failures of other reads.
    pub(crate) fn on_chunk(&mut self, turn: &mut Turn<'_>, chunk: &Chunk) {
        if !matches!(chunk.read.owner, Owner::Comparison { .. }) {
            return self.tiering.on_chunk(turn, &mut self.table, chunk);
        }
        let (id, offset) = (chunk.read.log, chunk.read.from);
        let (Some(partition), Some(comparison)) =
            (self.table.get_mut(id), self.comparisons.0.get_mut(&id))
        else {
            return;
        };
        let (topic, number) = (partition.topic_id, partition.number);
        if comparison.read.take_if(|read| *read == chunk.id).is_none() {
            return;
        }
        comparison.has_failed =
            (chunk.failure).is_some_and(|cause| self.tiering.maybe_retry(turn, cause));
        let Some((placed, _)) = turn.image.partition(topic, number).zip(partition.log()) else {
            return;
        };
        let is_current = comparison.scope == (placed.leader_epoch, partition.generation());
        let header = (chunk.batches().map(|batch| *batch.header()))
            .find(|header| (header.base_offset..header.end_offset()).contains(&offset));
        let batch = header.filter(|header| is_current && !header.may_be_compacted());
        match (comparison.own, batch.as_ref().map(LastBatch::of)) {
            (_, None) => {}
            (None, Some(own)) if placed.leader == Some(turn.me()) => {
                comparison.own = Some(own);
                comparison.read = self.table.read(turn, batch_at(id, offset, true));
            }
            (None, Some(own)) => {
                if let Some(log) = partition.log_mut().filter(|log| log.end() == offset + 1) {
                    log.segments.set_last_batch(own);
                }
            }
            (Some(own), Some(uploaded)) if own == uploaded => {}
            (Some(_), Some(_)) => return partition.on_leader_differs_from_objects(turn),
        }
        self.on_partition(turn, topic, number);
    }
}

fn batch_at(log: LogId, offset: Offset, is_remote: bool) -> Read {
    Read {
        owner: Owner::Comparison { is_remote },
        log,
        from: offset,
        limit: offset + 1,
    }
}
