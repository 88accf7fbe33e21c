//! Model (d): the metadata quorum. Three voters talk in changing company, one of them may lose what it had not stored,
//! and commands are proposed. Is there one controller in a term, does everything committed stay, in one order, and does
//! whoever becomes active know all of it? Frames may be lost, late or twice, and snapshots may take the place of entries.
//!
//! openraft can be neither cloned nor compared, so a state is the sequence of steps that led there, lived through anew for
//! each of them: this model counts prefixes. A step is coarse: for a while some voters talk to each other, and to nobody
//! else, and time passes for all.

pub mod changes;
mod life;
mod network;

use std::panic::{AssertUnwindSafe, catch_unwind};

use highwater_core::BrokerId;
use stateright::{Model, Property};

use crate::shared::fingerprint;
use crate::walk::Walked;
use life::{Life, Seen};
pub use network::Weather;

const VOTERS: [BrokerId; 3] = [BrokerId(1), BrokerId(2), BrokerId(3)];

/// What must hold, whatever happens.
const ONE_LEADER: &str = "one leader in a term";
const ONE_ORDER: &str = "one order of commands";
const CAUGHT_UP: &str = "an active controller knows all that is committed";
const SAME_IMAGE: &str = "a snapshot says what its commands did";
const RECOVERS: &str = "no dead end";
const SOUND: &str = "voters read what they stored, and understand each other";

/// The companies in which voters talk.
const COMPANIES: [&[BrokerId]; 4] = [
    &VOTERS,
    &[BrokerId(1), BrokerId(2)],
    &[BrokerId(2), BrokerId(3)],
    &[BrokerId(1), BrokerId(3)],
];

/// How far the model looks.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Steps.
    pub steps: usize,
    /// Steps in which a voter forgets.
    pub forgets: usize,
    /// Of these, steps in which it forgets all. What it had may then be on one disk alone. A second disk goes when the voter
    /// of the first knows what it is bound by: what is gone with both must keep the others from electing anybody.
    pub replaced: usize,
    /// What the network may do in a step.
    pub weathers: &'static [Weather],
    /// Voters take a snapshot after every other entry, and keep none that is in it.
    pub snapshots: bool,
}

/// The model.
#[derive(Clone, Debug)]
pub struct Quorum {
    /// How far it looks.
    pub bounds: Bounds,
    /// One prefix in so many is looked at for being a dead end.
    pub rests: u64,
}

/// A step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Step {
    /// Who talks, by its place in [`COMPANIES`].
    company: usize,
    /// What befalls their frames.
    weather: Weather,
    /// Whether whoever is active among them proposes a command.
    proposes: bool,
    /// A voter that loses power at the end of this step, and what of its disk.
    forgets: Option<(BrokerId, Loss)>,
}

/// What a voter finds when it starts again.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Loss {
    /// Its disk answered no store during the step; of what was asked for, this many pieces survive.
    Unanswered(usize),
    /// Another disk, which is empty.
    Disk,
    /// The same, and the step ends as soon as whoever lost a disk before knows what it may promise: before it is filled again.
    SecondDisk,
}

/// The steps so far, and what they showed.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Prefix {
    steps: Vec<Step>,
    /// The property that does not hold.
    broken: Option<&'static str>,
    seen: Seen,
}

impl Quorum {
    /// Lives through these steps. A voter that panics breaks a property: so the exploration can tell how it came to that.
    fn live(&self, steps: Vec<Step>) -> Prefix {
        let lived = catch_unwind(AssertUnwindSafe(|| {
            let mut life = Life::new(self.bounds.snapshots);
            for step in &steps {
                life.step(*step);
            }
            // What happens on the way to rest is no example of what steps do.
            let seen = life.seen();
            if fingerprint(&steps).is_multiple_of(self.rests) && !life.recovers(&steps) {
                life.broken.get_or_insert(RECOVERS);
            }
            (life.broken, seen)
        }));
        let (broken, seen) = lived.unwrap_or_else(|_| (Some(SOUND), Seen::default()));
        Prefix {
            steps,
            broken,
            seen,
        }
    }

    /// What an exploration that looks nowhere would not see.
    fn examples(&self) -> Vec<Property<Self>> {
        let Bounds {
            forgets,
            weathers,
            snapshots,
            ..
        } = self.bounds;
        let mut examples = Vec::new();
        let mut wants = |is_possible, name, seen: fn(&Self, &Prefix) -> bool| {
            if is_possible {
                examples.push(Property::sometimes(name, seen));
            }
        };
        let may = |weather| weathers.contains(&weather);
        wants(
            true,
            "three controllers, one after the other",
            |_, prefix| prefix.seen.terms > 2,
        );
        wants(
            true,
            "commands of several terms are committed",
            |_, prefix| prefix.seen.terms > 1 && prefix.seen.committed > 2,
        );
        wants(may(Weather::Loses), "a frame is lost", |_, prefix| {
            prefix.seen.frames.lost
        });
        wants(
            may(Weather::Reorders),
            "a frame is overtaken",
            |_, prefix| prefix.seen.frames.overtaken,
        );
        wants(
            may(Weather::Repeats),
            "a frame arrives twice",
            |_, prefix| prefix.seen.frames.repeated,
        );
        wants(snapshots, "a snapshot is installed", |_, prefix| {
            prefix.seen.installed
        });
        wants(
            snapshots && forgets > 0,
            "a voter starts from a snapshot",
            |_, prefix| prefix.seen.resumed,
        );
        examples
    }
}

impl Step {
    fn replaces_disk(&self) -> bool {
        matches!(self.forgets, Some((_, Loss::Disk | Loss::SecondDisk)))
    }

    /// Faults are of interest when there is something to forget or to lose, and one way when somebody is left out.
    fn is_of_interest(&self) -> bool {
        let is_calm = self.forgets.is_none() && self.weather == Weather::Fair;
        (self.proposes || is_calm)
            && (self.weather != Weather::OneWay || COMPANIES[self.company] != VOTERS)
    }
}

impl Model for Quorum {
    type State = Prefix;
    type Action = Step;

    fn init_states(&self) -> Vec<Prefix> {
        vec![self.live(Vec::new())]
    }

    fn actions(&self, prefix: &Prefix, actions: &mut Vec<Step>) {
        if prefix.steps.len() == self.bounds.steps || prefix.broken.is_some() {
            return;
        }
        let forgotten = prefix.steps.iter().filter(|step| step.forgets.is_some());
        let may_forget = forgotten.count() < self.bounds.forgets;
        let replaced = prefix.steps.iter().filter(|step| step.replaces_disk());
        let replaced = replaced.count();
        let may_replace = may_forget && replaced < self.bounds.replaced;
        if may_replace && replaced > 0 {
            actions.extend(VOTERS.map(|id| Step {
                company: 0,
                weather: Weather::Fair,
                proposes: false,
                forgets: Some((id, Loss::SecondDisk)),
            }));
        }
        let losses = [Loss::Unanswered(0), Loss::Unanswered(1), Loss::Disk];
        let losses = &losses[..2 + usize::from(may_replace && replaced == 0)];
        for (company, voters) in COMPANIES.iter().enumerate() {
            let forgets = voters
                .iter()
                .flat_map(|id| losses.iter().map(|loss| Some((*id, *loss))));
            for forgets in std::iter::once(None).chain(forgets.filter(|_| may_forget)) {
                for &weather in self.bounds.weathers {
                    let steps = [true, false].map(|proposes| Step {
                        company,
                        weather,
                        proposes,
                        forgets,
                    });
                    actions.extend(steps.into_iter().filter(Step::is_of_interest));
                }
            }
        }
    }

    fn next_state(&self, prefix: &Prefix, step: Step) -> Option<Prefix> {
        let mut steps = prefix.steps.clone();
        steps.push(step);
        Some(self.live(steps))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        let mut properties = vec![
            Property::always(ONE_LEADER, |_, prefix: &Prefix| {
                prefix.broken != Some(ONE_LEADER)
            }),
            Property::always(ONE_ORDER, |_, prefix: &Prefix| {
                prefix.broken != Some(ONE_ORDER)
            }),
            Property::always(CAUGHT_UP, |_, prefix: &Prefix| {
                prefix.broken != Some(CAUGHT_UP)
            }),
            Property::always(SOUND, |_, prefix: &Prefix| prefix.broken != Some(SOUND)),
            Property::always(SAME_IMAGE, |_, prefix: &Prefix| {
                prefix.broken != Some(SAME_IMAGE)
            }),
            Property::always(RECOVERS, |_, prefix: &Prefix| {
                prefix.broken != Some(RECOVERS)
            }),
        ];
        properties.extend(self.examples());
        properties
    }
}

impl Walked for Quorum {
    /// Bad weather does not count: voters get on in it.
    fn is_fault(step: &Step) -> bool {
        step.forgets.is_some()
    }
}
