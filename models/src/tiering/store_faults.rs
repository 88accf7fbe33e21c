//! Does a replica keep its local copy if the object store loses an upload, or if a broker has the wrong store?

use highwater_core::records::check_stored;
use highwater_core::remote::RemoteOp;
use highwater_core::{BrokerId, Offset};
use stateright::{Model, Property};

use super::{Action, BROKERS, COMMITS, Tiering, World};
use crate::walk::Walked;

/// How often each thing may happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct StoreFaults {
    /// Firings of a tiering timer, on a leader or a follower.
    pub ticks: u8,
    /// Uploads that are lost, and brokers that get another store.
    pub faults: u8,
}

/// A step of the model.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Step {
    /// A step that the model of tiering has too.
    Usual(Action),
    /// A broker's upload succeeds, and its object vanishes.
    LoseUpload(BrokerId, usize),
    /// From now on, a broker has an empty store of its own.
    Misdirect(BrokerId),
}

/// The world, and the faults that may still happen.
type State = (World, u8);

impl StoreFaults {
    fn usual(self) -> Tiering {
        Tiering {
            timeouts: 0,
            ticks: self.ticks,
            sweeps: 0,
            deletions: 0,
        }
    }
}

impl World {
    fn has_first_record(&self, broker: BrokerId) -> bool {
        let disks = self.cluster.rig(broker).disks();
        let mut batches = disks
            .flat_map(|(_, disk)| disk.read(Offset::MAX))
            .filter_map(check_stored);
        batches.any(|batch| batch.header().base_offset == 0)
    }

    /// Returns true if the cluster's store has an object that the metadata lists.
    fn has_first_object(&self) -> bool {
        !self.listed().is_disjoint(&self.objects)
    }
}

impl Model for StoreFaults {
    type State = State;
    type Action = Step;

    fn init_states(&self) -> Vec<State> {
        vec![(World::new(self.usual()), self.faults)]
    }

    fn actions(&self, (world, faults): &State, steps: &mut Vec<Step>) {
        let mut usual = Vec::new();
        self.usual().actions(world, &mut usual);
        usual.retain(|action| *action != Action::Depose);
        steps.extend(usual.into_iter().map(Step::Usual));
        for broker in BROKERS {
            if world.left.ticks > 0 && !world.leads(broker) {
                steps.push(Step::Usual(Action::Tick(broker)));
            }
            if *faults > 0 {
                steps.extend(
                    world
                        .misdirected
                        .is_none()
                        .then_some(Step::Misdirect(broker)),
                );
                let operations = world.cluster.rig(broker).remote.iter().enumerate();
                let uploads = operations.filter(|(_, (_, op))| matches!(op, RemoteOp::Upload(_)));
                steps.extend(uploads.map(|(at, _)| Step::LoseUpload(broker, at)));
            }
        }
    }

    fn next_state(&self, state: &State, step: Step) -> Option<State> {
        let (mut world, faults) = state.clone();
        world.cluster.links.slow_down(COMMITS);
        match step {
            Step::Usual(action) => world.act(action),
            Step::LoseUpload(broker, at) => {
                let before = world.objects.clone();
                world.act(Action::Complete(broker, at));
                world.objects = before;
            }
            Step::Misdirect(broker) => world.misdirected = Some(broker),
        }
        world.finish_checks();
        Some((world, faults - u8::from(Self::is_fault(&step))))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always("no node stops", |_, (world, _): &State| {
                !world.cluster.spins && world.cluster.rigs().all(|(_, rig)| rig.is_sound())
            }),
            Property::always(
                "a replica deletes only what the store has",
                |_, (world, _): &State| {
                    world.has_first_object() || BROKERS.iter().all(|id| world.has_first_record(*id))
                },
            ),
            Property::sometimes(
                "a listed object is not in the store",
                |_, (world, _): &State| !world.listed().is_empty() && !world.has_first_object(),
            ),
            Property::sometimes("a replica deletes its copy", |_, (world, _): &State| {
                BROKERS.iter().any(|id| !world.has_first_record(*id))
            }),
        ]
    }
}

impl Walked for StoreFaults {
    fn is_fault(step: &Step) -> bool {
        !matches!(step, Step::Usual(_))
    }
}
