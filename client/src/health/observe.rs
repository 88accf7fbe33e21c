//! Asks the cluster for its nodes and partitions, and finds what is wrong with those.

use std::time::Duration;

use highwater_core::ErrorCode;
use highwater_core::finding::{Cause, Kind};

use super::{Found, Reports, bootstrap};
use crate::admin::Warn;
use crate::admin::brokers::{self, Broker, Brokers};
use crate::admin::quorum::{self, Quorum};
use crate::admin::topics::{self, Adding, is_offline};
use crate::{Client, Error, Topic, Whom};

/// A new controller has heard from every standby controller after this long.
const REPORT_WAIT: Duration = Duration::from_secs(1);

/// What the checks look at.
pub struct Observed {
    pub topics: Vec<Topic>,
    pub brokers: Brokers,
    pub live: Vec<i32>,
    pub unreachable: Vec<i32>,
    pub controller: Option<i32>,
    pub quorum: Quorum,
    pub is_quorum_denied: bool,
    pub silent_voters: Vec<i32>,
    pub adding: Adding,
    pub reports: Reports,
    /// Empty until [`Observed::compare_bootstrap_addresses`] has run.
    foreign_addresses: Vec<String>,
}

pub fn ids(brokers: &[Broker]) -> Vec<i32> {
    brokers.iter().map(|broker| broker.id).collect()
}

/// Splits `brokers` into those that respond and those that do not.
///
/// Without a controller no broker is fenced, so the metadata can list brokers that are gone.
async fn probe(client: &mut Client, brokers: Vec<i32>) -> (Vec<i32>, Vec<i32>) {
    let request = brokers::api_versions_request();
    let (mut live, mut unreachable) = (Vec::new(), Vec::new());
    for broker in brokers {
        match client.once(Whom::Broker(broker), &request).await {
            Ok(_) => live.push(broker),
            Err(_) => unreachable.push(broker),
        }
    }
    (live, unreachable)
}

pub async fn observe(
    client: &mut Client,
    topics: Vec<Topic>,
    warn: Warn<'_>,
) -> Result<Observed, Error> {
    let brokers = brokers::list(client, &topics).await?;
    let (live, unreachable) = probe(client, ids(&brokers.live)).await;
    let down = [ids(&brokers.dead), unreachable.clone()].concat();
    let mut described = quorum::describe(client).await;
    if described.as_ref().is_ok_and(Quorum::has_unheard_voter) {
        crate::sleep(REPORT_WAIT).await;
        described = quorum::describe(client).await;
    }
    let denied = Some(ErrorCode::ClusterAuthorizationFailed.code());
    let is_quorum_denied = described.as_ref().is_err_and(|why| why.code() == denied);
    let (controller, quorum) = match described {
        Ok(quorum) if !quorum.voters.is_empty() => (quorum.leader, quorum),
        Ok(quorum) => (brokers.controller, quorum),
        Err(why) => {
            warn(&format!("cannot find the active controller: {why}"));
            (None, Quorum::default())
        }
    };
    let silent_voters = quorum.silent_voters(&live, &down);
    // A leader that has lost its majority may still believe that it is active.
    let has_majority = quorum.voters.is_empty() || 2 * silent_voters.len() < quorum.voters.len();
    Ok(Observed {
        adding: Adding::read(client, &topics).await,
        reports: Reports::read(client, &live, warn).await,
        controller: controller.filter(|_| has_majority),
        topics,
        brokers,
        live,
        unreachable,
        quorum,
        is_quorum_denied,
        silent_voters,
        foreign_addresses: Vec::new(),
    })
}

impl Observed {
    /// Asks each bootstrap address for its cluster id.
    pub async fn compare_bootstrap_addresses(&mut self, client: &Client, warn: Warn<'_>) {
        self.foreign_addresses = bootstrap::foreign_addresses(client, &self.brokers, warn).await;
    }

    pub(super) fn node_findings(&self) -> Vec<Found> {
        let dead = ids(&self.brokers.dead);
        let mut found = Vec::from_iter(
            self.controller
                .is_none()
                .then(|| Found::new(Kind::NoController, "")),
        );
        for (kind, nodes) in [
            (Kind::SilentVoter, &self.silent_voters),
            (Kind::DeadBroker, &dead),
            (Kind::UnreachableBroker, &self.unreachable),
        ] {
            found.extend(nodes.iter().map(|id| Found::new(kind, id.to_string())));
        }
        let foreign = self.foreign_addresses.iter();
        found.extend(foreign.map(|address| Found::new(Kind::ForeignNode, address.as_str())));
        found
    }

    pub(super) async fn partition_findings(&self, client: &mut Client) -> Vec<Found> {
        let is_short = |topic: &&Topic| {
            (topic.partitions.iter())
                .any(|one| self.adding.is_under_replicated(topics::name(topic), one))
        };
        let short = Vec::from_iter(self.topics.iter().filter(is_short).map(topics::name));
        let min_isrs = topics::numbers(client, &short, "min.insync.replicas").await;
        let mut found = Vec::new();
        for topic in &self.topics {
            let name = topics::name(topic);
            for one in &topic.partitions {
                let subject = || format!("{name}-{}", one.partition_index);
                if is_offline(one) {
                    let missing = one.replica_nodes.clone();
                    found.push(Found {
                        missing,
                        ..Found::new(Kind::OfflinePartition, subject())
                    });
                }
                if self.adding.is_under_replicated(name, one) {
                    let mut short = Found::new(Kind::UnderReplicated, subject());
                    let adding = self.adding.of(name, one.partition_index);
                    short.missing = one.replica_nodes.clone();
                    short
                        .missing
                        .retain(|id| !one.isr_nodes.contains(id) && !adding.contains(id));
                    let is_below_min = min_isrs
                        .get(name)
                        .is_some_and(|min| one.isr_nodes.len() < *min);
                    short.finding.cause = is_below_min.then_some(Cause::BelowMinIsr);
                    found.push(short);
                }
            }
        }
        found
    }
}
