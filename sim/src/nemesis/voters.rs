//! Changes the voters of the metadata quorum. A removed voter goes on as a broker, and observes the metadata log.

use std::time::Duration;

use highwater_core::QuorumMember;
use highwater_core::wire::generated::{AddRaftVoterRequest, RemoveRaftVoterRequest};

use super::Nemesis;
use crate::events::{self, Kind};
use crate::inside::membership;
use crate::library::cluster::Machine;
use crate::library::{draw, timeline};
use crate::plan::Feature;
use crate::rest;

impl Nemesis<'_> {
    /// Removes a voter, or adds an observer. It does not wait long for the result, so the next faults may hit the change.
    pub(super) async fn change_voter(&self, node: &Machine) {
        let node = if self.plan.is_controller(node.broker) {
            node
        } else {
            draw::pick(&self.controllers())
        };
        if let Some(member) = membership::member(node, node) {
            self.request_change(&member).await;
        }
    }

    fn controllers(&self) -> Vec<&Machine> {
        self.cluster
            .nodes
            .iter()
            .filter(|node| self.plan.is_controller(node.broker))
            .collect()
    }

    /// Returns true if `nodes` are a majority of every set of voters that may be in force.
    pub(super) fn is_majority(&self, nodes: &[&Machine]) -> bool {
        let (controllers, mut margin) = (self.controllers(), 0);
        for node in &controllers {
            let is_certainly = |is_voter| {
                !self.uncertain_voters.borrow().contains(&node.broker)
                    && controllers.iter().all(|observer| {
                        membership::member(observer, node).is_some_and(|member| {
                            member.is_voter == is_voter && !member.is_pending_voter
                        })
                    })
            };
            if nodes.iter().any(|other| other.id() == node.id()) {
                margin += i32::from(is_certainly(true));
            } else {
                margin -= i32::from(!is_certainly(false));
            }
        }
        // A voter with an empty disk may need all the others before it votes.
        margin > 0 && controllers.iter().all(|node| events::may_vote(node.id()))
    }

    /// Makes every controller a voter again, for the checks that count on it. All nodes must be healthy. Returns false if that fails.
    pub(super) async fn restore_voters(&self) -> bool {
        let controllers = self.controllers();
        let restored = rest::comes_about(async || {
            for node in &controllers {
                for observer in &controllers {
                    let member = membership::member(observer, node)
                        .ok_or_else(|| format!("{} has not joined", node.name))?;
                    if !member.is_voter {
                        // Without an operator's change, a node with a new disk must return by itself.
                        if self.plan.has(Feature::VoterChanges) {
                            self.request_change(&member).await;
                        }
                        return Err(format!("{} does not become a voter", node.name));
                    }
                }
            }
            Ok(())
        });
        restored
            .await
            .map_err(|what| self.world.violate("settles", what))
            .is_ok()
    }

    /// Checks that a voter of a dynamic quorum that has lost its journal is removed before it votes again. `removals` is from before.
    pub(super) async fn check_rejoins(&self, node: &Machine, removals: usize) {
        if !self.plan.is_controller(node.broker) || !events::effects().has(Feature::VoterChanges) {
            return;
        }
        let removed = rest::comes_about(async || {
            (membership::removals(node) > removals)
                .then_some(())
                .ok_or_else(|| format!("{} has lost its journal, and stays a voter", node.name))
        });
        if let Err(what) = removed.await {
            self.world.violate("voter-rejoins", what);
        }
    }

    async fn request_change(&self, member: &QuorumMember) {
        let (voter_id, voter_directory_id, is_voter) =
            (member.id.0, member.directory, member.is_voter);
        let mut client = rest::client(
            &self.world,
            "administrator".to_owned(),
            &self.all(),
            Duration::from_secs(1),
        );
        let sent = self.asker().spawn(async move {
            let code = if is_voter {
                let request = RemoveRaftVoterRequest {
                    cluster_id: None,
                    voter_id,
                    voter_directory_id,
                };
                client
                    .call(&request)
                    .await
                    .map(|response| response.error_code)
            } else {
                let request = AddRaftVoterRequest {
                    cluster_id: None,
                    timeout_ms: 500,
                    voter_id,
                    voter_directory_id,
                    ..Default::default()
                };
                client
                    .call(&request)
                    .await
                    .map(|response| response.error_code)
            };
            timeline::note(format_args!(
                "{} voter {voter_id}: {code:?}",
                if is_voter { "remove" } else { "add" }
            ));
            code
        });
        if let Ok(0) = sent.await.expect("no fault hits a client's machine") {
            events::cover(Kind::VoterChanged);
            events::effect(Feature::VoterChanges);
        } else {
            self.uncertain_voters.borrow_mut().insert(voter_id);
        }
    }
}
