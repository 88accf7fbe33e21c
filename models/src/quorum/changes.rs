//! Model: voters are added and removed while the network splits and disks are wiped.
//!
//! It checks the same safety properties as the model of the static quorum, in the same way: a state is a sequence of steps.

use std::panic::{AssertUnwindSafe, catch_unwind};

use highwater_core::BrokerId;
use stateright::{Model, Property};

use super::life::Life;
use super::{CAUGHT_UP, ONE_LEADER, ONE_ORDER, RECOVERS, SAME_IMAGE, SOUND, Weather};
use crate::walk::Walked;

/// The model and its bounds.
#[derive(Clone, Debug)]
pub struct VoterChanges {
    /// Nodes 1 to this one vote at first.
    pub founders: i32,
    /// The others are observers.
    pub nodes: i32,
    /// Steps.
    pub steps: usize,
    /// Steps that change a disk.
    pub disks: usize,
    /// The sets of nodes that a step may cut off, with one bit per node id.
    pub cuts: &'static [u8],
    /// What the network may do in a step.
    pub weathers: &'static [Weather],
    /// Nodes take a snapshot after every other entry.
    pub snapshots: bool,
}

/// A step.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Step {
    pub(super) action: Action,
    pub(super) cut_off: u8,
    pub(super) weather: Weather,
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(super) enum Action {
    Propose,
    /// Adds the node to the voters if true, and otherwise removes it.
    Change(BrokerId, bool),
    /// Time passes: enough for a node to rejoin, and for an election.
    Wait,
    /// The node restarts with an empty disk and a new directory id.
    ReplaceDisk(BrokerId),
    /// The node restarts with the disk that was replaced.
    RestoreDisk(BrokerId),
    /// The node restarts without its journal, and with the same directory id.
    LoseJournal(BrokerId),
}

/// The steps so far, and their result.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Prefix {
    steps: Vec<Step>,
    broken: Option<&'static str>,
    voters: Vec<BrokerId>,
    /// A disk was changed while there were fewer than three voters, or the voters or another disk changed afterwards.
    may_be_stuck: bool,
}

impl Step {
    fn changes_disk(&self) -> bool {
        matches!(
            self.action,
            Action::ReplaceDisk(_) | Action::RestoreDisk(_) | Action::LoseJournal(_)
        )
    }

    fn removes(&self) -> bool {
        matches!(self.action, Action::Change(_, false))
    }
}

impl VoterChanges {
    fn run(&self, steps: Vec<Step>, may_be_stuck: bool) -> Prefix {
        let result = catch_unwind(AssertUnwindSafe(|| {
            let mut life = Life::with_observers(self.founders, self.nodes, self.snapshots);
            steps.iter().for_each(|step| life.change_step(*step));
            let voters = life.voter_ids();
            // Most faults of safety show only once all nodes talk again.
            if steps.len() == self.steps && !life.converges() && !may_be_stuck {
                life.broken.get_or_insert(RECOVERS);
            }
            (life.broken, voters)
        }));
        let (broken, voters) = result.unwrap_or((Some(SOUND), Vec::new()));
        Prefix {
            steps,
            broken,
            voters,
            may_be_stuck,
        }
    }
}

impl Model for VoterChanges {
    type State = Prefix;
    type Action = Step;

    fn init_states(&self) -> Vec<Prefix> {
        vec![self.run(Vec::new(), false)]
    }

    fn actions(&self, prefix: &Prefix, steps: &mut Vec<Step>) {
        if prefix.steps.len() == self.steps || prefix.broken.is_some() {
            return;
        }
        let ids = || (1..=self.nodes).map(BrokerId);
        let changes = ids()
            .filter(|id| prefix.voters != [*id])
            .map(|id| Action::Change(id, !prefix.voters.contains(&id)));
        for action in changes.chain([Action::Propose, Action::Wait]) {
            for &cut_off in self.cuts {
                steps.extend(self.weathers.iter().map(|&weather| Step {
                    action,
                    cut_off,
                    weather,
                }));
            }
        }
        if prefix
            .steps
            .iter()
            .filter(|step| step.changes_disk())
            .count()
            == self.disks
        {
            return;
        }
        let mut actions = Vec::from_iter(
            prefix
                .voters
                .iter()
                .flat_map(|id| [Action::ReplaceDisk(*id), Action::LoseJournal(*id)]),
        );
        // Only a dynamic quorum tells a voter's old disk from its current one.
        let is_dynamic = prefix.voters.len() != self.founders as usize;
        actions.extend(prefix.steps.iter().filter_map(|step| match step.action {
            Action::ReplaceDisk(id) if is_dynamic => Some(Action::RestoreDisk(id)),
            _ => None,
        }));
        steps.extend(actions.into_iter().map(|action| Step {
            action,
            cut_off: 0,
            weather: Weather::Fair,
        }));
    }

    fn next_state(&self, prefix: &Prefix, step: Step) -> Option<Prefix> {
        let has_lost_disk = prefix.steps.iter().any(Step::changes_disk);
        let is_fragile = prefix.voters.len() < 3 || prefix.steps.iter().any(Step::removes);
        let may_be_stuck = prefix.may_be_stuck
            || step.changes_disk() && (has_lost_disk || is_fragile)
            || has_lost_disk && step.removes();
        Some(self.run([&prefix.steps[..], &[step]].concat(), may_be_stuck))
    }

    fn properties(&self) -> Vec<Property<Self>> {
        vec![
            Property::always(ONE_LEADER, |_, prefix: &Prefix| {
                prefix.broken != Some(ONE_LEADER)
            }),
            Property::always(ONE_ORDER, |_, prefix: &Prefix| {
                prefix.broken != Some(ONE_ORDER)
            }),
            Property::always(CAUGHT_UP, |_, prefix: &Prefix| {
                prefix.broken != Some(CAUGHT_UP)
            }),
            Property::always(SAME_IMAGE, |_, prefix: &Prefix| {
                prefix.broken != Some(SAME_IMAGE)
            }),
            Property::always(SOUND, |_, prefix: &Prefix| prefix.broken != Some(SOUND)),
            Property::always(RECOVERS, |_, prefix: &Prefix| {
                prefix.broken != Some(RECOVERS)
            }),
            Property::sometimes("a voter is added", |model: &Self, prefix: &Prefix| {
                prefix.voters.len() > model.founders as usize
            }),
            Property::sometimes("node 1 stops voting", |_, prefix: &Prefix| {
                !prefix.voters.contains(&BrokerId(1))
            }),
        ]
    }
}

impl Walked for VoterChanges {
    fn is_fault(step: &Step) -> bool {
        step.changes_disk()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Nodes 1 and 3 are the other voters of node 2's `controller.quorum.voters`, and both lack the last command. If they could tell
    /// node 2 what it may promise, it would elect node 3 without that command.
    #[test]
    fn a_voter_without_a_journal_does_not_recover_from_the_former_voters() {
        let steps = [
            (Action::Propose, 0),
            (Action::Change(BrokerId(4), true), 0),
            (Action::Wait, 0),
            (Action::Change(BrokerId(1), false), 0),
            (Action::Wait, 0),
            (Action::Propose, 1 << 1 | 1 << 3),
            (Action::LoseJournal(BrokerId(2)), 0),
            (Action::Wait, 1 << 4),
            (Action::Propose, 1 << 4),
        ];
        let mut life = Life::with_observers(3, 4, false);
        for (action, cut_off) in steps {
            life.change_step(Step {
                action,
                cut_off,
                weather: Weather::Fair,
            });
        }
        assert_eq!(life.broken, None);
        assert!(life.converges());
        assert_eq!(life.broken, None);
        assert_eq!(life.voter_ids(), [2, 3, 4].map(BrokerId));
    }
}
