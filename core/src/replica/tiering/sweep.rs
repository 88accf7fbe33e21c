//! Deletes the objects that the metadata does not list: those of expired segments, failed uploads and deleted topics.
//!
//! A leader lists its partition's directory after anything that may leave such an object. The live broker with the lowest id lists the
//! cluster's directory. Both also do it periodically, because an upload can complete long after it was given up.

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::time::Duration;

use super::unexpected;
use crate::ids::LogId;
use crate::metadata::Image;
use crate::output::Output;
use crate::remote::{ObjectName, RemoteDone, RemoteId, RemoteOp, RemoteResult};
use crate::replica::{Partition, Replicas};
use crate::time::TimerId;
use crate::turn::Turn;

/// The sweeps of this broker. One runs at a time. `None` stands for the cluster's directory.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Sweeps {
    requested: BTreeSet<Option<LogId>>,
    /// These are requested again when the timer fires.
    failed: BTreeSet<Option<LogId>>,
    /// The search for the next one starts after this one, so that no partition starves.
    last: Option<LogId>,
    is_running: bool,
}

impl Sweeps {
    pub(super) fn request(&mut self, log: Option<LogId>) {
        self.requested.insert(log);
    }

    pub(super) fn end_backoff(&mut self) {
        self.requested.append(&mut self.failed);
    }

    fn next(&mut self) -> Option<Option<LogId>> {
        let later = self
            .requested
            .range(self.last..)
            .find(|log| **log != self.last);
        self.last = *later.or_else(|| self.requested.first())?;
        self.requested.take(&self.last)
    }
}

impl Partition {
    fn orphans(&self, image: &Image, mut keys: Vec<String>) -> Option<Vec<String>> {
        let (topic_id, number) = (self.topic_id, self.number);
        let (directory, remote) = (
            image.remote_directory(topic_id, number)?,
            image.remote_log(topic_id, number)?,
        );
        let epoch = image.partition(topic_id, number)?.leader_epoch;
        keys.retain(|key| {
            key.strip_prefix(&directory)
                .and_then(ObjectName::parse)
                .is_some_and(|object| remote.is_orphan(object, epoch))
        });
        // The objects that the metadata does not know may be the only copy of the gap's records.
        (!self.has_gap()).then_some(keys)
    }
}

impl Replicas {
    /// Requests a sweep of every directory that this broker is responsible for.
    pub(crate) fn on_sweep_timer(&mut self, turn: &mut Turn<'_>) {
        turn.arm(
            TimerId::RemoteSweep,
            Duration::from_millis(turn.config.remote_sweep_interval_ms.into()),
        );
        let led = self
            .iter()
            .filter(|partition| partition.tier.is_some() && partition.leading().is_some());
        let directories = Vec::from_iter(led.map(|partition| Some(partition.id)).chain([None]));
        self.tiering.sweeps.requested.extend(directories);
        self.start_sweep(turn);
    }

    pub(super) fn start_sweep(&mut self, turn: &mut Turn<'_>) {
        let image = turn.image;
        while !self.tiering.sweeps.is_running
            && turn.config.has_remote_storage
            && let Some(log) = self.tiering.sweeps.next()
        {
            let directory = match log {
                Some(log) => self.get(log).and_then(|partition| {
                    image.remote_directory(partition.topic_id, partition.number)
                }),
                None => image
                    .cluster_id
                    .filter(|_| image.alive().next().is_some_and(|(id, _)| id == turn.me()))
                    .map(|id| format!("{id}/")),
            };
            if let Some(directory) = directory {
                self.tiering.sweeps.is_running = true;
                turn.push(Output::Remote(
                    RemoteId::Sweep(log),
                    RemoteOp::List(directory),
                ));
            }
        }
    }

    /// Handles the listing or the deletion of a sweep.
    pub(crate) fn on_sweep_step(
        &mut self,
        turn: &mut Turn<'_>,
        log: Option<LogId>,
        result: RemoteResult,
    ) {
        match result {
            // Only an open log can tell whether there is a gap.
            Ok(RemoteDone::Listed(_))
                if log
                    .and_then(|log| self.get(log))
                    .is_some_and(|partition| partition.log().is_none()) =>
            {
                self.tiering.sweeps.failed.insert(log);
            }
            Ok(RemoteDone::Listed(keys)) => {
                let orphans = match log {
                    Some(log) => self
                        .get(log)
                        .and_then(|partition| partition.orphans(turn.image, keys))
                        .unwrap_or_default(),
                    None => keys
                        .into_iter()
                        .filter(|key| turn.image.is_orphan_directory(key))
                        .collect(),
                };
                if !orphans.is_empty() {
                    return turn.push(Output::Remote(
                        RemoteId::Sweep(log),
                        RemoteOp::Delete(orphans),
                    ));
                }
            }
            Ok(RemoteDone::Deleted) => {}
            failed => {
                // The others would fail in the same way.
                let sweeps = &mut self.tiering.sweeps;
                sweeps.failed.extend(
                    core::mem::take(&mut sweeps.requested)
                        .into_iter()
                        .chain([log]),
                );
                self.on_remote_failure(turn, "sweep", log, failed.err().unwrap_or_else(unexpected));
            }
        }
        self.tiering.sweeps.is_running = false;
        self.start_sweep(turn);
    }
}
