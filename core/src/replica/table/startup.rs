//! The opening of the logs at a broker's start.
//!
//! A broker with more than `log.lazy.open.threshold` replicas accepts clients before all its logs are open. A request then has the logs
//! that it names opened next, and waits for them as for the logs of a new topic.

use core::ops::Range;

use super::ReplicaTable;
use crate::effect::{Effect, SegmentOp};
use crate::ids::LogId;
use crate::image::Image;
use crate::names::{OFFSETS_TOPIC, TRANSACTIONS_TOPIC};
use crate::replica::partition::Partition;
use crate::turn::Turn;
use crate::wire::Uuid;

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct Startup {
    /// The slots from the first log that has yet to open, up to the last log that the broker had at its registration.
    unopened: Range<usize>,
    /// The broker has registered, so any further log is new.
    has_begun: bool,
    /// The broker had too many logs at its registration to wait for all of them.
    is_lazy: bool,
}

impl ReplicaTable {
    /// Starts to track the logs that the broker has at its registration.
    pub(in crate::replica) fn begin_startup(&mut self, turn: &mut Turn<'_>) {
        self.startup.unopened = 0..self.slots.len();
        self.startup.has_begun = true;
        self.advance_startup();
        self.startup.is_lazy = self.iter().count() > turn.config.lazy_open_threshold as usize;
        if self.startup.is_lazy {
            for log in self.coordinator_logs(turn.image) {
                self.hurry(turn, log);
            }
        }
    }

    /// Must be called when a log has opened, failed, or was suspended or removed. Returns true if that ends the startup.
    pub(crate) fn advance_startup(&mut self) -> bool {
        if !self.is_starting() {
            return false;
        }
        let partitions = &self.slots;
        let is_pending = |at: &usize| {
            partitions[*at]
                .as_deref()
                .is_some_and(Partition::opens_soon)
        };
        let first = self.startup.unopened.clone().find(is_pending);
        self.startup.unopened = first.map_or(0..0, |first| first..self.startup.unopened.end);
        first.is_none()
    }

    /// Returns true while a log that the broker had at its registration is still being opened.
    pub(crate) fn is_starting(&self) -> bool {
        !self.startup.unopened.is_empty()
    }

    /// Returns true once the logs that the broker had at its registration are open.
    pub(in crate::replica) fn has_started(&self) -> bool {
        self.startup.has_begun && !self.is_starting()
    }

    /// Returns true while the broker may be serving although it is still starting.
    pub(crate) fn is_starting_lazily(&self) -> bool {
        self.startup.is_lazy && self.is_starting()
    }

    /// Returns true if the logs are open that must be open before the broker accepts clients.
    pub(crate) fn are_ready(&self, image: &Image) -> bool {
        if !self.startup.is_lazy {
            return self.are_open();
        }
        let mut logs = self.coordinator_logs(image);
        !logs.any(|log| self.partition(log).opens_soon())
    }

    /// Has the log of a partition opened before the others, if it is here and not open yet.
    pub(crate) fn hurry_partition(&self, turn: &mut Turn<'_>, topic: Uuid, number: i32) {
        if let Some(log) = self.find(topic, number) {
            self.hurry(turn, log);
        }
    }

    fn hurry(&self, turn: &mut Turn<'_>, log: LogId) {
        if self.partition(log).opens_soon() {
            turn.push(Effect::Segment(log, SegmentOp::Hurry));
        }
    }

    fn coordinator_logs<'a>(&'a self, image: &'a Image) -> impl Iterator<Item = LogId> + 'a {
        [OFFSETS_TOPIC, TRANSACTIONS_TOPIC]
            .into_iter()
            .filter_map(|name| self.logs.get(&image.topics.get(&name)?.id))
            .flat_map(|logs| logs.values().copied())
    }
}
