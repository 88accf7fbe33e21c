//! Decides at which addresses this node contacts the others.
//!
//! A node whose own address is not the recorded one has moved, or is a copy of a member that still runs. A copy that used the recorded
//! addresses would reach the original cluster. So such a node uses only the addresses from which others have contacted it, until a
//! leader has recorded its own. Nodes that have all moved find each other through their settings.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Duration;

use highwater_core::BrokerId;

use crate::config::RaftConfig;
use crate::membership::Roster;
use crate::runtime::Instant;

#[derive(Clone)]
pub(crate) struct Routes {
    me: BrokerId,
    /// This node's address. Empty if it has none.
    own: Rc<str>,
    state: Rc<RefCell<State>>,
}

#[derive(Default)]
struct State {
    /// The address that each member has last given for itself.
    learned: BTreeMap<BrokerId, String>,
    /// When each member last sent a request from its recorded address.
    heard_at_home: BTreeMap<BrokerId, Instant>,
    /// The leader reaches this node at the recorded address, so that is only another name.
    is_alias: bool,
}

impl Routes {
    pub(crate) fn new(config: &RaftConfig) -> Self {
        Self {
            me: config.id,
            own: config.identity.as_ref().map_or("", |me| &me.address).into(),
            state: Rc::default(),
        }
    }

    pub(crate) fn own(&self) -> &str {
        &self.own
    }

    /// Returns true if this node may use the addresses of a membership that records this address for it.
    pub(crate) fn is_home(&self, recorded: &str) -> bool {
        recorded.is_empty()
            || self.own.is_empty()
            || recorded == &*self.own
            || self.state.borrow().is_alias
    }

    pub(crate) fn has_moved(&self, roster: &Roster) -> bool {
        !self.is_home(roster.address(self.me))
    }

    /// Returns the address at which to contact a node, or an empty one.
    pub(crate) fn address(&self, roster: &Roster, id: BrokerId) -> String {
        match self.has_moved(roster) {
            true => (self.state.borrow().learned.get(&id).cloned()).unwrap_or_default(),
            false => roster.address(id).to_owned(),
        }
    }

    /// Notes the address that a node has given for itself.
    pub(crate) fn learn(&self, roster: &Roster, id: BrokerId, address: &str, now: Instant) {
        let state = &mut *self.state.borrow_mut();
        if roster.get(id).is_none() || id == self.me || address.is_empty() {
            return;
        }
        if roster.address(id) == address {
            state.heard_at_home.insert(id, now);
        }
        address.clone_into(state.learned.entry(id).or_default());
    }

    pub(crate) fn on_alias(&self) {
        self.state.borrow_mut().is_alias = true;
    }

    /// Returns true if a candidate at `address` may be a copy of a voter that has been heard within `window`. Both would win the
    /// votes for their id. This node has listened since `started`.
    pub(crate) fn may_be_twin(
        &self,
        roster: &Roster,
        (id, address): (BrokerId, &str),
        (started, now): (Instant, Instant),
        window: Duration,
    ) -> bool {
        let (recorded, state) = (roster.address(id), self.state.borrow());
        let heard = state.heard_at_home.get(&id).copied().unwrap_or(started);
        let is_elsewhere = !recorded.is_empty() && !address.is_empty() && recorded != address;
        is_elsewhere && !self.has_moved(roster) && now < heard + window
    }
}
