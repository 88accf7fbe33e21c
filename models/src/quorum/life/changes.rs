//! Steps of the model of voter changes.

use highwater_core::{BrokerId, ProposalId, VoterChange};
use highwater_raft::Event;

use super::{Life, SPREAD, STEP, Voter};
use crate::quorum::changes::{Action, Step};
use crate::quorum::{Loss, RECOVERS};

impl Life {
    /// Starts nodes 1 to `nodes`, of which the first `founders` vote, and waits until all have joined.
    pub(in crate::quorum) fn with_observers(founders: i32, nodes: i32, snapshots: bool) -> Self {
        let mut life = Self {
            snapshots,
            founders: Some((1..=founders).map(BrokerId).collect()),
            ..Self::default()
        };
        for id in (1..=nodes).map(BrokerId) {
            life.voters.insert(id, Voter::default());
            life.start(id);
        }
        if !life.gets_on(&life.ids()) {
            life.broken.get_or_insert(RECOVERS);
        }
        life
    }

    /// Returns the committed voters.
    pub(in crate::quorum) fn voter_ids(&self) -> Vec<BrokerId> {
        self.members
            .iter()
            .filter(|member| member.is_voter)
            .map(|member| member.id)
            .collect()
    }

    pub(in crate::quorum) fn change_step(&mut self, step: Step) {
        let company = Vec::from_iter(
            self.ids()
                .into_iter()
                .filter(|id| step.cut_off & (1 << id.0) == 0),
        );
        self.network.weather = step.weather;
        match step.action {
            Action::Propose => {
                self.pass(STEP, &company, None, |life| {
                    life.controller(&company).is_some()
                });
                if let Some((term, id)) = self.controller(&company) {
                    self.propose(id, term);
                }
                self.pass(SPREAD, &company, None, |_| false);
            }
            Action::Change(id, should_vote) => {
                self.pass(STEP, &company, None, |life| {
                    life.controller(&company).is_some()
                });
                if let Some((_, leader)) = self.controller(&company) {
                    self.proposed += 1;
                    let (proposal, changes) = (
                        ProposalId {
                            broker: leader,
                            boot: 0,
                            seq: self.proposed,
                        },
                        self.changes,
                    );
                    self.tell(
                        leader,
                        Event::ChangeVoters(
                            proposal,
                            VoterChange {
                                id,
                                should_vote,
                                timeout_ms: 50,
                            },
                        ),
                    );
                    // The next step may separate the nodes that know of the change from the others.
                    self.pass(SPREAD, &company, None, |life| life.changes > changes);
                }
            }
            Action::Wait => self.pass(STEP, &company, None, |_| false),
            Action::ReplaceDisk(id) | Action::RestoreDisk(id) | Action::LoseJournal(id) => {
                self.swap_disk(id, step.action)
            }
        }
    }

    fn swap_disk(&mut self, id: BrokerId, action: Action) {
        let Some(voter) = self.voters.get_mut(&id) else {
            return;
        };
        let journal = std::mem::take(&mut voter.journal);
        match (action, voter.former_disk.take()) {
            (Action::RestoreDisk(_), Some(former)) => (voter.directory, voter.journal) = former,
            (Action::LoseJournal(_), _) => {}
            _ => {
                voter.former_disk = Some((voter.directory, journal));
                voter.directory = voter.runs as u8;
            }
        }
        self.forget(id, Loss::Unanswered(0));
    }

    /// Returns true if all nodes apply a new command, and no node is left waiting to vote.
    pub(in crate::quorum) fn converges(&mut self) -> bool {
        self.network.weather = Default::default();
        let all = self.ids();
        let is_settled = |life: &Self| !life.members.iter().any(|member| member.is_pending_voter);
        self.gets_on(&all) && {
            self.pass(STEP, &all, None, is_settled);
            is_settled(self)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quorum::Weather;

    /// The replaced voter responds, but has not reported its new directory yet. So the first change pins it to its former one.
    #[test]
    fn a_removal_right_after_a_replaced_disk_does_not_block_a_static_quorum() {
        let mut life = Life::with_observers(3, 3, false);
        let all = life.ids();
        life.pass(STEP, &all, None, |_| false);
        let (_, leader) = life.controller(&all).expect("a leader");
        let [replaced, removed] = [leader.0 % 3 + 1, (leader.0 + 1) % 3 + 1].map(BrokerId);
        life.swap_disk(replaced, Action::ReplaceDisk(replaced));
        life.pass(STEP, &all, None, |life| {
            life.voters[&replaced].applied() == life.history.len()
        });
        for action in [Action::Change(removed, false), Action::Wait, Action::Wait] {
            life.change_step(Step {
                action,
                cut_off: 0,
                weather: Weather::Fair,
            });
        }
        assert!(life.converges());
        assert_eq!(life.broken, None);
        let mut expected = [leader, replaced];
        expected.sort();
        assert_eq!(life.voter_ids(), expected);
    }
}
