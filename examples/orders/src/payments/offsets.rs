//! Finds the offsets that are safe to commit while orders finish in any order.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard};

use highwater_client::{ConsumerRecord, Error, KafkaConsumer, RebalanceContext, RebalanceListener};
use tracing::warn;

use super::Bug;

/// An order that is being paid.
pub(super) struct Work {
    assignment: u64,
    partition: i32,
    offset: i64,
}

#[derive(Default)]
struct Partition {
    unfinished: BTreeSet<i64>,
    /// The offset after the highest finished order.
    finished: i64,
    committed: i64,
}

#[derive(Default)]
struct State {
    /// Counts the rebalances. Work from an earlier assignment must not move the offsets.
    assignment: u64,
    partitions: BTreeMap<i32, Partition>,
}

#[derive(Clone, Default)]
pub(super) struct Offsets(Arc<Mutex<State>>);

impl Offsets {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().expect("no holder of the lock panics")
    }

    pub(super) fn begin(&self, order: &ConsumerRecord) -> Work {
        let (mut state, partition, offset) = (self.lock(), order.partition, order.offset);
        state
            .partitions
            .entry(partition)
            .or_default()
            .unfinished
            .insert(offset);
        Work {
            assignment: state.assignment,
            partition,
            offset,
        }
    }

    pub(super) fn finish(&self, work: Work) {
        let mut state = self.lock();
        if state.assignment == work.assignment {
            let partition = state.partitions.entry(work.partition).or_default();
            partition.unfinished.remove(&work.offset);
            partition.finished = partition.finished.max(work.offset + 1);
        }
    }

    /// After an error, the next call tries again.
    pub(super) async fn commit(&self, consumer: &KafkaConsumer, bug: Bug) {
        let mut due = BTreeMap::new();
        for (index, partition) in &self.lock().partitions {
            let offset = match partition.unfinished.first() {
                Some(oldest) if bug != Bug::HighestOffset => partition.finished.min(*oldest),
                _ => partition.finished,
            };
            if offset > partition.committed {
                due.insert(*index, offset);
            }
        }
        if let Err(error) = consumer
            .commit_offsets(&[("orders".to_owned(), due.clone())].into())
            .await
        {
            return warn!(%error, "cannot commit");
        }
        for (index, partition) in &mut self.lock().partitions {
            partition.committed = due.get(index).copied().unwrap_or(partition.committed);
        }
    }

    fn reset(&self) -> Result<(), Error> {
        let mut state = self.lock();
        state.assignment += 1;
        state.partitions.clear();
        Ok(())
    }
}

impl RebalanceListener for Offsets {
    async fn revoked(&mut self, _: &RebalanceContext, _: &[(String, i32)]) -> Result<(), Error> {
        self.reset()
    }

    async fn lost(&mut self, _: &RebalanceContext, _: &[(String, i32)]) -> Result<(), Error> {
        self.reset()
    }
}
