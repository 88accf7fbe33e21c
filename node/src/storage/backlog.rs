//! Logs that wait to be opened. Only a few are opened at a time, so that a log which a client needs can go first.

use std::collections::{BTreeMap, BTreeSet};

use highwater_core::LogId;
use highwater_core::wire::Uuid;

use super::assignment::Assignment;
use super::table::Ticket;

/// The number of logs that have left the backlog and are not open yet.
const IN_FLIGHT: usize = 64;

/// What opening a log needs.
#[derive(Debug)]
pub(super) struct Opening {
    pub(super) ticket: Ticket,
    pub(super) directory: String,
    pub(super) topic_id: Uuid,
    /// The directory existed when the node started.
    pub(super) was_found: bool,
    /// Set for a replica that is being added.
    pub(super) assignment: Option<Assignment>,
}

#[derive(Debug, Default)]
pub(super) struct Backlog {
    waiting: BTreeMap<LogId, Opening>,
    /// The waiting logs that go first.
    urgent: BTreeSet<LogId>,
    in_flight: BTreeSet<LogId>,
}

impl Backlog {
    pub(super) fn push(&mut self, id: LogId, opening: Opening) {
        self.waiting.insert(id, opening);
    }

    /// Lets a waiting log go first.
    pub(super) fn hurry(&mut self, id: LogId) {
        if self.waiting.contains_key(&id) {
            self.urgent.insert(id);
        }
    }

    /// Forgets a log, and frees its slot if it has one.
    pub(super) fn remove(&mut self, id: LogId) {
        self.waiting.remove(&id);
        self.urgent.remove(&id);
        self.in_flight.remove(&id);
    }

    /// Returns the log to open next, if a slot is free. It keeps the slot until [`Self::remove`].
    pub(super) fn pop(&mut self) -> Option<(LogId, Opening)> {
        if self.in_flight.len() >= IN_FLIGHT {
            return None;
        }
        let (id, opening) = match self.urgent.pop_first() {
            Some(id) => self.waiting.remove_entry(&id)?,
            None => self.waiting.pop_first()?,
        };
        self.in_flight.insert(id);
        Some((id, opening))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_urgent_log_takes_the_next_free_slot_and_a_removed_one_takes_none() {
        let mut backlog = Backlog::default();
        for id in (0..200).map(LogId) {
            let opening = Opening {
                ticket: Ticket::default(),
                directory: String::new(),
                topic_id: Uuid::default(),
                was_found: false,
                assignment: None,
            };
            backlog.push(id, opening);
        }
        assert_eq!(std::iter::from_fn(|| backlog.pop()).count(), IN_FLIGHT);
        for id in [0, 150, 199] {
            backlog.hurry(LogId(id));
        }
        for id in [0, 1, 64, 150] {
            backlog.remove(LogId(id));
        }
        let next = Vec::from_iter(std::iter::from_fn(|| Some(backlog.pop()?.0.0)));
        assert_eq!(next, [199, 65]);
    }
}
