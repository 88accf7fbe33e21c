//! The state of the metadata quorum.

use highwater_core::health::MAX_VOTER_SILENCE_MS;
use highwater_core::wire::generated::DescribeQuorumRequest;
use highwater_core::wire::generated::describe_quorum_request::{PartitionData, TopicData};
use highwater_core::wire::generated::describe_quorum_response::ReplicaState;

use crate::{Client, Error, Whom};

/// The log that the quorum keeps.
const METADATA: &str = "__cluster_metadata";

/// Empty if the cluster has no metadata quorum, as in ZooKeeper mode.
#[derive(Clone, Default)]
pub struct Quorum {
    pub leader: Option<i32>,
    pub voters: Vec<ReplicaState>,
    pub observers: Vec<ReplicaState>,
}

impl Quorum {
    /// Returns the time of this description by the leader's clock, which the leader reports as its own last fetch.
    fn leader_time(&self) -> Option<i64> {
        let times = self.voters.iter().map(|voter| voter.last_fetch_timestamp);
        times.max()
    }

    /// Returns the milliseconds since the leader has heard from a node, by the leader's clock, or `None` if it has not in its term.
    pub fn last_contact_ms(&self, node: &ReplicaState) -> Option<i64> {
        let now = self.leader_time()?;
        (node.last_fetch_timestamp >= 0).then(|| (now - node.last_fetch_timestamp).max(0))
    }

    pub fn has_unheard_voter(&self) -> bool {
        self.voters
            .iter()
            .any(|voter| self.last_contact_ms(voter).is_none())
    }

    /// Returns the voters that seem to be down. A voter that is a broker is in `live` or in `down`, whatever its heartbeat interval.
    pub fn silent_voters(&self, live: &[i32], down: &[i32]) -> Vec<i32> {
        self.voters_down(live, down, |voter| {
            self.last_contact_ms(voter)
                .is_none_or(|ms| ms > MAX_VOTER_SILENCE_MS)
        })
    }

    /// Returns the voters that may be down, because the leader has not heard from them after the description `earlier`.
    /// Both descriptions must come from the same leader, because the times are by its clock.
    pub fn unconfirmed_voters(&self, earlier: &Self, live: &[i32], down: &[i32]) -> Vec<i32> {
        self.voters_down(live, down, |voter| {
            Some(voter.last_fetch_timestamp) <= earlier.leader_time()
        })
    }

    fn voters_down(
        &self,
        live: &[i32],
        down: &[i32],
        is_overdue: impl Fn(&ReplicaState) -> bool,
    ) -> Vec<i32> {
        let is_down = |voter: &&ReplicaState| {
            let id = voter.replica_id;
            Some(id) != self.leader
                && (down.contains(&id) || is_overdue(voter) && !live.contains(&id))
        };
        let voters = self.voters.iter().filter(is_down);
        voters.map(|voter| voter.replica_id).collect()
    }
}

pub async fn describe(client: &mut Client) -> Result<Quorum, Error> {
    let request = DescribeQuorumRequest {
        topics: vec![TopicData {
            topic_name: METADATA.into(),
            partitions: vec![PartitionData { partition_index: 0 }],
        }],
    };
    let asked = client.ask(
        Whom::Anyone,
        "cannot describe the metadata quorum",
        &request,
        |response| match response
            .topics
            .first()
            .and_then(|topic| topic.partitions.first())
        {
            _ if response.error_code != 0 => (response.error_code, response.error_message.clone()),
            Some(log) => (log.error_code, log.error_message.clone()),
            None => (-1, None),
        },
    );
    let log = match asked.await {
        Ok(mut response) => response.topics.swap_remove(0).partitions.swap_remove(0),
        Err(Error::Versions { .. }) => return Ok(Quorum::default()),
        Err(error) => return Err(error),
    };
    Ok(Quorum {
        leader: (log.leader_id >= 0).then_some(log.leader_id),
        voters: log.current_voters,
        observers: log.observers,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_voter_is_silent_if_it_is_a_dead_broker_or_has_not_reported() {
        let voter = |(replica_id, last_fetch_timestamp)| ReplicaState {
            replica_id,
            last_fetch_timestamp,
            ..ReplicaState::default()
        };
        let quorum = Quorum {
            leader: Some(1),
            voters: [
                (1, 10_000),
                (2, 9_500),
                (3, 5_000),
                (4, -1),
                (5, 5_000),
                (6, 9_900),
            ]
            .map(voter)
            .into(),
            observers: Vec::new(),
        };
        assert_eq!(quorum.silent_voters(&[5], &[6]), [3, 4, 6]);
    }

    #[test]
    fn a_voter_that_has_just_stopped_is_unconfirmed() {
        let heard_at = |times: [i64; 3]| Quorum {
            leader: Some(1),
            voters: Vec::from_iter((1..).zip(times).map(|(replica_id, time)| ReplicaState {
                replica_id,
                last_fetch_timestamp: time,
                ..ReplicaState::default()
            })),
            observers: Vec::new(),
        };
        // Voter 2 stopped just before the check began, and voter 3 reports again.
        let began = heard_at([10_000, 9_990, 9_600]);
        let later = heard_at([10_200, 9_990, 10_100]);
        assert!(later.silent_voters(&[], &[]).is_empty());
        assert_eq!(began.unconfirmed_voters(&began, &[], &[]), [2, 3]);
        assert_eq!(later.unconfirmed_voters(&began, &[], &[]), [2]);
        assert_eq!(began.unconfirmed_voters(&began, &[3], &[]), [2]);
    }
}
