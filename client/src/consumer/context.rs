//! The operations on an assignment, which both the consumer and its rebalance callbacks offer.

use std::collections::BTreeMap;
use std::sync::Arc;

use highwater_core::Offset;

use super::commits::{GroupMetadata, Outcome};
use super::state::State;
use crate::background::{Monitor, stopped};
use crate::commit::Committed;
use crate::error::Error;

/// The consumer, as a [`RebalanceListener`](crate::RebalanceListener) sees it.
#[derive(Debug)]
pub struct RebalanceContext {
    pub(super) shared: Arc<Monitor<State>>,
}

impl RebalanceContext {
    /// See [`KafkaConsumer::commit`](crate::KafkaConsumer::commit).
    ///
    /// # Errors
    /// If the partitions are lost, or the coordinator does not respond.
    pub async fn commit(&self) -> Result<(), Error> {
        let queued = self.shared.update(|state| {
            let (version, is_due) = (
                state.assignment.version(),
                state.assignment.has_uncommitted(),
            );
            is_due.then(|| (version, state.commit_consumed()))
        });
        let Some((version, queued)) = queued else {
            return Ok(());
        };
        let result = outcome(queued).await;
        // A failed commit stays due until this point, so that repeating a cancelled call reports the failure.
        self.shared.lock().assignment.settle(version);
        result
    }

    /// See [`KafkaConsumer::commit_offsets`](crate::KafkaConsumer::commit_offsets).
    ///
    /// # Errors
    /// If a partition is lost or not assigned, or the coordinator does not respond.
    pub async fn commit_offsets(&self, offsets: &Committed) -> Result<(), Error> {
        if offsets.values().all(BTreeMap::is_empty) {
            return Ok(());
        }
        outcome(self.shared.update(|state| state.commit_chosen(offsets))).await
    }

    /// See [`KafkaConsumer::group_metadata`](crate::KafkaConsumer::group_metadata).
    ///
    /// # Errors
    /// If the partitions are lost.
    pub fn group_metadata(&self) -> Result<GroupMetadata, Error> {
        self.shared.lock().group_metadata()
    }

    /// See [`KafkaConsumer::position`](crate::KafkaConsumer::position).
    pub fn position(&self, topic: &str, partition: i32) -> Option<Offset> {
        self.shared.lock().assignment.position(topic, partition)
    }

    /// See [`KafkaConsumer::seek`](crate::KafkaConsumer::seek).
    ///
    /// # Errors
    /// If the partition is not assigned, or the offset is negative.
    pub fn seek(&self, topic: &str, partition: i32, offset: Offset) -> Result<(), Error> {
        self.shared.update(|state| {
            state.assignment.seek(topic, partition, offset)?;
            // A fetch from the old position may have failed. Any other error occurs again.
            state.error = None;
            Ok(())
        })
    }

    /// See [`KafkaConsumer::pause`](crate::KafkaConsumer::pause).
    ///
    /// # Errors
    /// If the partition is not assigned.
    pub fn pause(&self, topic: &str, partition: i32) -> Result<(), Error> {
        self.shared
            .update(|state| state.assignment.set_paused(topic, partition, true))
    }

    /// See [`KafkaConsumer::resume`](crate::KafkaConsumer::resume).
    ///
    /// # Errors
    /// If the partition is not assigned.
    pub fn resume(&self, topic: &str, partition: i32) -> Result<(), Error> {
        self.shared
            .update(|state| state.assignment.set_paused(topic, partition, false))
    }
}

async fn outcome(queued: Result<Outcome, Error>) -> Result<(), Error> {
    queued?.await.map_err(|_| stopped())?
}
