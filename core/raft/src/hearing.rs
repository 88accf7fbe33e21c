//! Whom a leader hears. One that no majority answers may be cut off one way only: as long as its frames get through, the others stand
//! by it, though it can commit nothing. So it falls silent by turns, each time for so long that they can elect another, and tries in
//! between whether it is answered again. The Raft dissertation (section 6.2) has such a leader step down, which openraft does not.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use highwater_core::BrokerId;
use highwater_core::mutant;

use crate::config::RaftConfig;
use crate::membership::Roster;
use crate::runtime::Instant;

/// When the other voters answered last, as all links share it.
#[derive(Clone)]
pub(crate) struct Hearing {
    me: BrokerId,
    /// How long a voter stands by a leader that it does not hear, and the longest that it waits then before it stands for election.
    election_max: Duration,
    /// How long a healthy majority may be silent: a follower's responses may wait for its fsync.
    silence: Duration,
    answered: Rc<RefCell<BTreeMap<BrokerId, Instant>>>,
}

impl Hearing {
    pub(crate) fn new(config: &RaftConfig) -> Self {
        Self {
            me: config.id,
            election_max: config.election_max,
            silence: config.election_max + config.slowest_fsync(),
            answered: Rc::default(),
        }
    }

    /// A voter answered. That it sends requests does not count: it may hear nothing of this one.
    pub(crate) fn answered(&self, from: BrokerId, now: Instant) {
        self.answered.borrow_mut().insert(from, now);
    }

    /// Returns when a node responded last.
    pub(crate) fn last_response(&self, id: BrokerId) -> Option<Instant> {
        self.answered.borrow().get(&id).copied()
    }

    /// Returns how many other voters make a majority. A leader that has just been removed does not count itself.
    fn needed(&self, roster: &Roster) -> usize {
        roster.voters().len() / 2 + usize::from(!roster.is_voter(self.me))
    }

    /// Returns when `needed` other voters had all responded last.
    fn answered_by(&self, roster: &Roster, needed: usize) -> Option<Instant> {
        let mut answered: Vec<Instant> = roster
            .voters()
            .iter()
            .filter_map(|id| self.last_response(*id))
            .collect();
        answered.sort_unstable();
        answered.get(answered.len().checked_sub(needed)?).copied()
    }

    /// Returns when a majority had responded last.
    pub(crate) fn answered_by_majority(&self, roster: &Roster) -> Option<Instant> {
        self.answered_by(roster, self.needed(roster))
    }

    /// Whether this voter, if it leads, is to be silent for now.
    pub(crate) fn rests(&self, roster: &Roster, now: Instant) -> bool {
        let needed = self.needed(roster);
        mutant!(F28BridgeKeepsLeader => needed = 1);
        // Whoever was elected was answered by a majority.
        let Some(last) = self.answered_by(roster, needed) else {
            return false;
        };
        let unheard = (now - last).checked_sub(self.silence);
        // A follower waits for its lease, for its election timeout and for its next tick. Each of them is at most `election_max`.
        let timeout = self.election_max.as_micros().max(1);
        let rests = unheard.is_some_and(|unheard| unheard.as_micros() / timeout % 5 < 3);
        mutant!(F20DeafLeadsOn => rests = false);
        rests
    }
}
