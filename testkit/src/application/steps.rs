//! Applies the armed faults to steps that are no Kafka requests, and keeps the outages that all instances share.

use super::Application;
use crate::schedule::{Action, Point, PointKind, Side};

/// What becomes of a step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Passage {
    /// It goes on.
    Free,
    /// It must wait for [`Operation::Release`](crate::Operation::Release) or [`Operation::Reset`](crate::Operation::Reset).
    Held,
    /// It must fail without an effect, because of this fault.
    Rejected(Action),
}

/// What a shared outage rejects.
#[derive(PartialEq, Eq, Debug)]
pub(crate) enum Scope {
    Topic(String),
    Step(Point),
    Service(String),
}

impl Application {
    /// Records that an instance has reached a point that is no Kafka request.
    pub fn reach(&mut self, instance: usize, point: &Point, side: Side) -> Passage {
        self.instances[instance].points.insert(point.clone());
        self.instances[instance].written.clear();
        let (step, service) = (
            Scope::Step(point.clone()),
            Scope::Service(point.service.clone()),
        );
        let can_fail = side == Side::Before
            && matches!(point.kind, PointKind::FallibleStore | PointKind::Remote);
        if can_fail && (self.is_out(&step) || self.is_out(&service)) {
            return Passage::Rejected(Action::StepOutage);
        }
        match self.strike(instance, point, side, |_, _| true) {
            None => Passage::Free,
            Some((action @ (Action::StepOutage | Action::ServiceOutage), _)) => {
                self.shared_outages.insert(
                    instance,
                    if action == Action::StepOutage {
                        step
                    } else {
                        service
                    },
                );
                Passage::Rejected(Action::StepOutage)
            }
            Some((action @ (Action::IsolatedError | Action::RetriableError), _)) => {
                Passage::Rejected(action)
            }
            Some(_) => Passage::Held,
        }
    }

    /// Returns true during a shared outage. All of them end early if a share record is about to use up its deliveries.
    pub(super) fn is_out(&mut self, scope: &Scope) -> bool {
        if self
            .instances
            .iter()
            .flat_map(|instance| &instance.run)
            .any(|run| run.is_spared)
        {
            self.shared_outages.clear();
        }
        self.shared_outages.values().any(|other| other == scope)
    }
}
