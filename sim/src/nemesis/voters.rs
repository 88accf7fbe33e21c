//! Changes the voters of the metadata quorum. A removed voter goes on as a broker, and observes the metadata log.

use std::time::Duration;

use highwater_core::wire::generated::{AddRaftVoterRequest, RemoveRaftVoterRequest};
use highwater_core::{BrokerId, QuorumMember};

use super::Nemesis;
use crate::cluster::Machine;
use crate::{inside, rest, timeline};

impl Nemesis<'_> {
    /// Removes a voter, or adds an observer. It does not wait long for the result, so the next faults may hit the change.
    pub(super) async fn change_voter(&self, node: &Machine) {
        if self.cluster.nodes.len() < 3 {
            return;
        }
        if let Some(member) = members(node)
            .await
            .iter()
            .find(|member| member.id == BrokerId(node.broker))
        {
            self.has_changed_voters.set(true);
            self.request_change(member).await;
        }
    }

    /// Makes every node a voter again, for the checks that count on it. All nodes must be healthy. Returns false if that fails.
    pub(super) async fn restore_voters(&self) -> bool {
        if !self.has_changed_voters.get() {
            return true;
        }
        let restored = rest::comes_about(async || {
            let nodes = inside::look(&self.all()).await?;
            let is_complete = nodes.iter().all(|node| node.members().len() == nodes.len());
            match nodes
                .iter()
                .flat_map(|node| node.members())
                .find(|member| !member.is_voter)
            {
                Some(observer) => {
                    self.request_change(observer).await;
                    Err(format!("node {} does not become a voter", observer.id))
                }
                None => is_complete
                    .then_some(())
                    .ok_or_else(|| "a node has not joined".to_owned()),
            }
        });
        restored
            .await
            .map_err(|what| self.world.violate("settles", what))
            .is_ok()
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
        });
        sent.await.expect("no fault hits a client's machine");
    }
}

/// Returns the membership that a node knows, or none if it does not run.
async fn members(node: &Machine) -> Vec<QuorumMember> {
    let seen = madsim::time::timeout(Duration::from_millis(500), inside::look(&[node])).await;
    seen.ok()
        .and_then(Result::ok)
        .map(|nodes| nodes[0].members().to_vec())
        .unwrap_or_default()
}
