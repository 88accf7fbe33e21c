//! The quorum as far as brokers see it: what becomes of proposals, and who is the active controller.

use std::sync::Arc;

use highwater_core::metadata::{Command, Image};
use highwater_core::{BrokerId, Event, MetaEvent, Node, Outcome, QuorumRole};

use super::Cluster;
use crate::disk::PowerCut;
use crate::links::FETCH;
use crate::shared::Shared;

/// Who decides, and what was decided.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Quorum {
    /// The brokers that are controllers. The first is active, until it is deposed.
    pub(super) controllers: Vec<BrokerId>,
    term: u64,
    /// Proposals take their time, and may be refused.
    slow: bool,
    /// Proposals that are neither committed nor refused yet, in order.
    held: Shared<Vec<Arc<Command>>>,
    /// Commands in the order in which they were committed.
    pub(super) commands: Shared<Vec<Arc<Command>>>,
}

impl Quorum {
    pub(super) fn new(controllers: &[BrokerId]) -> Self {
        Self {
            controllers: controllers.to_vec(),
            term: 1,
            slow: false,
            held: Shared::default(),
            commands: Shared::default(),
        }
    }

    /// What a broker is told of who is active.
    pub(super) fn role(&self, of: BrokerId) -> QuorumRole {
        let controller = self.controllers[0];
        if of == controller {
            QuorumRole::Active { term: self.term }
        } else {
            QuorumRole::Follows { controller }
        }
    }

    pub(super) fn propose(&mut self, commands: Vec<Arc<Command>>) {
        let to = if self.slow {
            &mut self.held
        } else {
            &mut self.commands
        };
        to.make_mut().extend(commands);
    }
}

impl Cluster {
    /// The broker whose controller is active.
    pub fn controller(&self) -> BrokerId {
        self.quorum.controllers[0]
    }

    /// The metadata as it is committed.
    pub fn image(&self) -> &Image {
        let node = self.rigs[&self.controller()].node.as_ref();
        node.map(Node::image).expect("some controller runs")
    }

    /// From now on a proposal is committed, or refused, in a step of its own.
    pub fn slow_proposals(&mut self) {
        self.quorum.slow = true;
    }

    /// Proposals that are neither committed nor refused.
    pub fn held(&self) -> usize {
        self.quorum.held.len()
    }

    /// The earliest proposal is committed.
    pub fn commit(&mut self) {
        if self.held() > 0 {
            let command = self.quorum.held.make_mut().remove(0);
            self.quorum.commands.make_mut().push(command);
        }
        self.after();
    }

    /// The earliest proposal is refused: it will never be committed. Those behind it go on.
    pub fn refuse(&mut self) {
        if self.held() > 0 {
            let command = self.quorum.held.make_mut().remove(0);
            let event = MetaEvent::Proposed(command.id, Outcome::Refused);
            self.rig_mut(self.controller()).tell(Event::Meta(event));
        }
        self.after();
    }

    /// True if whoever is the next controller runs.
    pub fn has_successor(&self) -> bool {
        let next = self.quorum.controllers.get(1);
        next.is_some_and(|id| self.is_up(*id))
    }

    /// The active controller loses power without a word: what was asked of it is neither answered nor lost, and what it had
    /// not got committed never will be. Another is elected, and everybody learns of it. Who followed it as a leader notices, as always.
    pub fn depose(&mut self) {
        let former = self.quorum.controllers.remove(0);
        self.quorum.held = Shared::default();
        self.quorum.term += 1;
        self.rig_mut(former).crash(PowerCut::default());
        self.forget(former, |link| link.0 == former || link.2 == FETCH);
        // The first to know is whoever was elected.
        let next = self.controller();
        let others = self.applied.keys().copied().filter(|id| *id != next);
        for id in [next].into_iter().chain(others).collect::<Vec<_>>() {
            let role = self.quorum.role(id);
            self.rig_mut(id).tell(Event::Meta(MetaEvent::Role(role)));
        }
        self.after();
    }
}
