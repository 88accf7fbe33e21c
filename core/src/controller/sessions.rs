//! Brokers must be heard of (KIP-631): the active controller fences whoever falls silent, and others lead in its place.

use alloc::vec::Vec;
use core::time::Duration;

use super::{Controller, elections};
use crate::command::Record;
use crate::ids::BrokerId;
use crate::image::{Image, Registration};
use crate::mutant;
use crate::notice::Notice;
use crate::time::TimerId;
use crate::turn::{Next, Turn};
use crate::wire::generated::BrokerChangeRecord;

/// Heartbeats that a broker may miss if there are other signs that it is dead.
const LAST_HEARTBEATS: u32 = 2;

impl Controller {
    /// Every broker must be heard of within a session from now on, if this controller is the one to listen. Whoever was
    /// active before has been silent for as long as an election takes already, and if it lives it has only to find this
    /// controller.
    pub(super) fn begin_sessions(&self, turn: &mut Turn<'_>) {
        let image = turn.image;
        for &id in image.brokers.keys() {
            turn.timers.disarm(&TimerId::BrokerSession(id));
        }
        if !turn.is_controller() {
            return;
        }
        for (id, _) in image.alive() {
            heard(turn, id);
        }
        self.await_last_known(turn, &Vec::from_iter(image.brokers.keys().copied()));
        // If this broker has only just started, so may that one have: after a blackout it is worth waiting for.
        if let Some(id) = self
            .predecessor
            .filter(|_| turn.is_registered() || !turn.config.is_broker)
        {
            hasten_session(turn, id);
        }
    }

    /// A broker was not heard of for a session: it is fenced, and others lead in its place. Until the metadata says so it
    /// is tried again, for a proposal may be refused, or lost, while its broker stays silent.
    pub(crate) fn on_session_over(&mut self, turn: &mut Turn<'_>, id: BrokerId) {
        let is_fenced = |image: &Image| image.brokers.get(&id).is_none_or(|broker| broker.fenced);
        // This node's own broker has no session. Its timer is only the time that it got to return, and a heartbeat does not renew it.
        if !turn.is_controller() || turn.is_own_broker(id) || is_fenced(turn.image) {
            return;
        }
        let again = heartbeat(turn) * LAST_HEARTBEATS;
        turn.arm(TimerId::BrokerSession(id), again);
        mutant!(FenceOnce => turn.timers.disarm(&TimerId::BrokerSession(id)));
        turn.next.push_back(Next::Fences(again));
        let image = self.planned(turn.image);
        let Some(broker) = image.brokers.get(&id).filter(|broker| !broker.fenced) else {
            return;
        };
        let mut records = Vec::from([fence(id, broker, true)]);
        records.extend(elections::without(image, id));
        if self.silent.insert(id) {
            turn.notice(Notice::BrokerFenced { broker: id });
        }
        self.propose(turn, records);
    }

    /// Proposes an empty command, unless another is in flight or a fence will be retried. Only a commit shows that this controller was not
    /// deposed, and Raft may have refused the proposal that should have shown it.
    pub(crate) fn confirm_leadership(&mut self, turn: &mut Turn<'_>) {
        let retries_fence = self.silent.iter().any(|id| turn.image.is_alive(*id));
        if self.latest().is_none() && !retries_fence {
            self.propose(turn, Vec::new());
        }
    }
}

/// The metadata says something new of a broker: whoever is fenced has no session to lose, and whoever is not has one.
/// It may be let in again by a heartbeat that came before its fence was committed, and never be heard of after that.
pub(crate) fn on_broker(turn: &mut Turn<'_>, id: BrokerId) {
    let timer = TimerId::BrokerSession(id);
    if !turn.image.is_alive(id) {
        turn.timers.disarm(&timer);
    } else if turn.is_controller() && !turn.is_own_broker(id) && !turn.timers.is_armed(&timer) {
        mutant!(LetInWithoutSession => return);
        arm_session(turn, id);
    }
}

/// There are signs that a broker is dead: its listener is gone, or another was elected in its place. The rest of its
/// session would be lost time. But something on the way may refuse connections while heartbeats get through, and who
/// was deposed may live: so it may yet be heard of.
pub(crate) fn hasten_session(turn: &mut Turn<'_>, id: BrokerId) {
    // The timer of a fenced broker is the time that it gets to restart.
    if !turn.image.is_alive(id) {
        return;
    }
    let last_chance = turn.now.mono.after(heartbeat(turn) * LAST_HEARTBEATS);
    turn.timers.hasten(TimerId::BrokerSession(id), last_chance);
}

/// A broker was heard of. Whoever is the active controller itself has no session: if it were dead, it would not be active.
pub(super) fn heard(turn: &mut Turn<'_>, id: BrokerId) {
    if !turn.is_own_broker(id) {
        arm_session(turn, id);
    }
}

pub(super) fn arm_session(turn: &mut Turn<'_>, id: BrokerId) {
    let session = Duration::from_millis(turn.config.broker_session_timeout_ms.into());
    turn.arm(TimerId::BrokerSession(id), session);
}

fn heartbeat(turn: &Turn<'_>) -> Duration {
    Duration::from_millis(turn.config.broker_heartbeat_interval_ms.into())
}

/// The record that fences a broker, or lets it in.
pub(super) fn fence(id: BrokerId, broker: &Registration, fenced: bool) -> Record {
    Record::BrokerChange(BrokerChangeRecord {
        broker_id: id.0,
        broker_epoch: broker.epoch,
        fenced,
        ..BrokerChangeRecord::default()
    })
}
