//! Brokers that seem to have died, before the controller says so. The first thing that a client does when its connection to a
//! leader breaks is to ask another broker who leads now. Were it sent back to the dead one, it would come again only when it
//! has tried that, in a second or more; told that there is no leader, it asks again at once.

use alloc::collections::{BTreeMap, BTreeSet};
use core::time::Duration;

use crate::ids::BrokerId;
use crate::quorum::QuorumMember;
use crate::time::TimerId;
use crate::turn::Turn;

/// What was seen of brokers that may have died.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(crate) struct Gone {
    /// Those at whose address nobody listened any more, and the epoch in which they were registered then.
    refused: BTreeMap<BrokerId, i64>,
    /// Leaders to which a connection broke, and that have answered nothing since.
    broken: BTreeSet<BrokerId>,
}

/// How long a broker is in doubt to which a connection broke: whether it can be reached is known sooner.
const BROKEN: Duration = Duration::from_millis(200);

impl Gone {
    /// A connection to a leader broke. If it has died, clients know it as soon as this broker does. That no other connection comes
    /// up after it is no further news: the leader may live, and be cut off from this broker alone.
    pub(crate) fn on_broken(&mut self, turn: &mut Turn<'_>, id: BrokerId) {
        if self.broken.insert(id) {
            turn.arm(TimerId::Broken(id), BROKEN);
        }
    }

    /// A leader has answered.
    pub(crate) fn on_answered(&mut self, id: BrokerId) {
        self.broken.remove(&id);
    }

    /// Connections to a broker are refused. Only once in its life does that count: if the controller does not say within a session
    /// that it is dead, it lives, and something on the way refuses connections for it.
    pub(crate) fn on_refused(&mut self, turn: &mut Turn<'_>, id: BrokerId) {
        let epoch = turn.image.broker_epoch(id).unwrap_or(-1);
        if self.refused.insert(id, epoch) != Some(epoch) {
            let session = Duration::from_millis(turn.config.broker_session_timeout_ms.into());
            turn.arm(TimerId::Gone(id), session);
        }
    }

    /// Forgets the refusals of each member whose address has changed. A restarted broker can register before the quorum has its new
    /// address, so a refusal at the old address counts against its new epoch.
    pub(crate) fn on_members(&mut self, turn: &mut Turn<'_>, before: &[QuorumMember]) {
        fn address(members: &[QuorumMember], id: BrokerId) -> Option<&str> {
            let member = members.iter().find(|member| member.id == id)?;
            Some(&member.address)
        }
        self.refused.retain(|&id, _| {
            let addresses = address(before, id).zip(address(turn.members, id));
            let has_moved = addresses.is_some_and(|(old, new)| old != new);
            if has_moved {
                turn.timers.disarm(&TimerId::Gone(id));
            }
            !has_moved
        });
    }

    /// Whether a broker seems to have died: nobody listens any more at its address.
    pub(crate) fn seems_gone(turn: &Turn<'_>, id: BrokerId) -> bool {
        turn.timers.is_armed(&TimerId::Gone(id))
    }

    /// Whether a broker seems to have died, or it is open whether it has.
    pub(crate) fn may_be_gone(turn: &Turn<'_>, id: BrokerId) -> bool {
        Self::seems_gone(turn, id) || turn.timers.is_armed(&TimerId::Broken(id))
    }

    /// The metadata says something new of a broker: if it registered again, it is there.
    pub(crate) fn on_broker(&self, turn: &mut Turn<'_>, id: BrokerId) {
        if self.refused.get(&id).copied() != turn.image.broker_epoch(id) {
            turn.timers.disarm(&TimerId::Gone(id));
        }
    }
}
